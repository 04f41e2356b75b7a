"""Writes the C structs, readers and writers of one message."""
from kpgen_schema import PRIMITIVES, SchemaError, meet


def condition(versions, context):
    """C text that is true in `versions`, given that the version is in `context`; '' if always."""
    low = versions[0] > context[0]
    high = versions[1] < context[1]
    if low and high:
        if versions[0] == versions[1]:
            return f'version == {versions[0]}'
        return f'version >= {versions[0]} && version <= {versions[1]}'
    return f'version >= {versions[0]}' if low else f'version <= {versions[1]}' if high else ''


def flag(name, versions, context):
    """C text of a flag that is set in `versions`."""
    versions = meet(versions, context)
    if versions is None:
        return ''
    c = condition(versions, context)
    return f'({c} ? {name} : 0u)' if c else name


class Out:
    def __init__(self):
        self.lines, self.depth = [], 0

    def __call__(self, text=''):
        self.lines.append('    ' * self.depth + text if text else '')

    def open(self, text):
        self(text + ' {' if text else '{')
        self.depth += 1

    def close(self, text='}'):
        self.depth -= 1
        self(text)

    def text(self):
        return '\n'.join(self.lines) + '\n'


class Codec:
    def __init__(self, schema, message):
        self.schema, self.m = schema, message
        self.flexible = message.flexible

    # ---- header

    def struct(self, o, s):
        o(f'struct {s.c} {{')
        o.depth += 1
        if not s.fields:
            o('char unused; /* the struct has no fields */')
        for f in s.fields:
            t = f'struct {f.struct.c}' if f.struct else PRIMITIVES[f.type][0]
            note = []
            if f.versions != s.versions:
                note.append(range_text(f.versions, s.versions))
            if f.tag is not None:
                note.append(f'tag {f.tag}')
            if f.nullable:
                note.append('may be null')
            note = f' /* {", ".join(note)} */' if note else ''
            if f.array:
                o(f'{t} *{f.c};{note}')
                o(f'int32_t {f.c}_n;')
            else:
                o(f'{t} {"*" if f.pointer else ""}{f.c};{note}')
        o.depth -= 1
        o('};')

    def header(self, o):
        m, c, upper = self.m, self.m.c, self.m.c.upper()
        o()
        o('enum {')
        o.depth += 1
        o(f'KP_{upper}_VERSION_MIN = {m.versions[0]},')
        o(f'KP_{upper}_VERSION_MAX = {m.versions[1]},')
        if self.schema.kind == 'record':
            suffix = 'KEY' if self.schema.log in ('metadata', 'remote') else 'TYPE'
            o(f'KP_{upper}_{suffix} = {m.key},')
        o.depth -= 1
        o('};')
        for s in m.all:
            self.struct(o, s)
        for s in m.all:
            o(f'void {s.c}_init(struct {s.c} *out);')
        o(f'int kp_{c}_read(struct kp_reader *r, struct arena *a, int16_t version, struct kp_{c} *out) MUST_USE;')
        o(f'void kp_{c}_write(struct kp_writer *w, int16_t version, const struct kp_{c} *in);')
        o(f'extern const struct kp_message kp_{c}_message;')
        o(f'static inline void kp_{c}_print(struct strbuf *b, int16_t version, const struct kp_{c} *in)')
        o('{')
        o(f'    kp_print(b, version, kp_{c}_message.shape, in);')
        o('}')

    # ---- defaults

    def default(self, f):
        """C text of the default, None where zero bytes are it."""
        null = f.default == 'null'
        if f.array:
            return None
        if f.struct:
            return None
        if f.type in ('string', 'bytes'):
            return None if null else 'KP_EMPTY'
        if f.type == 'records':
            return None if null or f.nullable else '{.s = KP_EMPTY}'
        if f.default in (None, '0', 'false'):
            return None
        if f.type == 'int64':
            return 'INT64_MIN' if f.default == str(-2**63) else f'INT64_C({f.default})'
        if f.default == '-2147483648':
            return 'INT32_MIN'
        return f.default

    def initializer(self, s):
        parts = []
        for f in s.fields:
            d = self.default(f)
            if d is not None:
                parts.append(f'.{f.c} = {d}')
            elif f.array and f.default == 'null':
                parts.append(f'.{f.c}_n = -1')
            elif f.struct and not f.array and not f.pointer:
                parts.append(f'.{f.c} = {self.initializer(f.struct)}')
            elif f.pointer and f.default != 'null':
                parts.append(f'.{f.c} = (struct {f.struct.c} *)(uintptr_t)&{f.struct.c}_default')
        return '{' + (', '.join(parts) or '0') + '}'

    def init(self, o, s):
        o(f'void {s.c}_init(struct {s.c} *out)')
        o.open('')
        o(f'*out = (struct {s.c}){self.initializer(s)};')
        o.close()

    # ---- shape

    def shape(self, o, s):
        name = s.c
        if s.fields:
            o(f'static const struct kp_field {name}_fields[] = {{')
            o.depth += 1
            for f in s.fields:
                flags = []
                if f.array:
                    flags.append('KP_F_ARRAY')
                if f.pointer:
                    flags.append('KP_F_POINTER')
                if f.tag is not None:
                    flags.append('KP_F_TAGGED')
                if f.default == 'null':
                    flags.append('KP_F_NULL_DEFAULT')
                parts = [f'.name = "{f.json}"', f'.offset = offsetof(struct {name}, {f.c})',
                         '.type = ' + ('KP_STRUCT' if f.struct else PRIMITIVES[f.type][2])]
                if f.array:
                    parts.append(f'.offset_n = offsetof(struct {name}, {f.c}_n)')
                if flags:
                    parts.append('.flags = ' + ' | '.join(flags))
                if f.struct:
                    parts.append(f'.sub = &{f.struct.c}_shape')
                elif f.default not in (None, 'null', 'false', '0'):
                    d = {'true': '1'}.get(f.default, self.default(f))
                    parts.append(f'.def = {d}')
                # A shape describes Kafka's message, which has an extension in no version.
                parts.append('.since = 1' if f.extension else f'.since = {f.versions[0]}, .until = {f.versions[1]}')
                if f.nullable:
                    parts.append(f'.null_since = {f.nullable[0]}, .null_until = {f.nullable[1]}')
                else:
                    parts.append('.null_since = 1')
                o('{' + ', '.join(parts) + '},')
            o.depth -= 1
            o('};')
        o(f'static void {name}_init_any(void *out) {{ {name}_init(out); }}')
        o(f'static const struct kp_shape {name}_shape = {{')
        o(f'    .name = "{s.name}", .size = sizeof(struct {name}), .init = {name}_init_any,')
        if s.fields:
            o(f'    .fields = {name}_fields, .fields_n = {len(s.fields)},')
        o('};')

    # ---- reading

    def bytes_min(self, s, context, seen=()):
        """The fewest bytes a struct takes in any version of the context."""
        if s in seen:
            return 1
        n = 0
        for f in s.fields:
            if f.tag is not None or meet(context, f.versions) is None:
                continue
            if f.versions[0] > context[0] or f.versions[1] < context[1]:
                continue
            n += self.field_bytes_min(f, context, seen + (s,))
        if self.flexible and self.flexible[0] <= context[0]:
            n += 1
        return max(n, 1)

    def field_bytes_min(self, f, context, seen):
        compact = self.flexible and self.flexible[0] <= context[1] and not f.rigid
        if f.array or f.type in ('bytes', 'records'):
            return 1 if compact else 4
        if f.struct:
            return 1 if f.pointer else self.bytes_min(f.struct, context, seen)
        if f.type == 'string':
            return 1 if compact else 2
        return PRIMITIVES[f.type][3]

    def flags(self, f, context, tagged=False):
        parts = []
        if not f.rigid and self.flexible:
            if tagged:
                parts.append('KP_COMPACT')
            else:
                parts.append(flag('KP_COMPACT', self.flexible, context))
        if f.nullable:
            parts.append(flag('KP_NULLABLE', f.nullable, context))
        parts = [p for p in parts if p]
        return parts[0].strip('()') if len(parts) == 1 else ' | '.join(parts) or '0'

    def read_field(self, o, f, context, tagged=False):
        target = f'out->{f.c}'
        flags = self.flags(f, context, tagged)
        if f.array and f.struct:
            o(f'{target}_n = kp_read_array_len(r, {flags}, {self.bytes_min(f.struct, context)});')
            o(f'{target} = kp_read_alloc(r, a, {target}_n, sizeof *{target});')
            o(f'for (int32_t i = 0; i < {target}_n && !r->err; i++)')
            o(f'    read_{f.struct.local}(r, a, version, &{target}[i]);')
        elif f.array:
            o(f'{target}_n = kp_read_{PRIMITIVES[f.type][1]}_array(r, a, {flags}, &{target});')
        elif f.pointer:
            null = meet(f.nullable, context)
            read = [f'{target} = kp_read_alloc(r, a, 1, sizeof *{target});',
                    f'if ({target}) read_{f.struct.local}(r, a, version, {target});']
            if null:
                c = condition(null, context)
                marker = 'kp_read_uvarint(r) == 0' if tagged else 'kp_read_i8(r) < 0'
                o.open(f'if ({"(" + c + ") && " if c else ""}{marker})')
                o(f'{target} = NULL;')
                o.close('} else {')
                o.depth += 1
                for line in read:
                    o(line)
                o.close()
            else:
                for line in read:
                    o(line)
        elif f.struct:
            o(f'read_{f.struct.local}(r, a, version, &{target});')
        elif f.type in ('string', 'bytes', 'records'):
            o(f'{target} = kp_read_{f.type}(r, {flags});')
        else:
            o(f'{target} = kp_read_{PRIMITIVES[f.type][1]}(r);')

    def read(self, o, s):
        context = s.versions
        o(f'static void read_{s.local}(struct kp_reader *r, struct arena *a, int16_t version, struct {s.c} *out)')
        o.open('')
        o('(void)r, (void)a, (void)version;')
        o(f'{s.c}_init(out);')
        for cond, fields in grouped([f for f in s.fields if f.tag is None], context):
            if cond:
                o.open(f'if ({cond})')
            for f in fields:
                self.read_field(o, f, meet(f.versions, context))
            if cond:
                o.close()
        flexible = meet(self.flexible, context)
        if flexible:
            c = condition(flexible, context)
            tagged = sorted((f for f in s.fields if f.tag is not None), key=lambda f: f.tag)
            if not tagged:
                o((f'if ({c}) ' if c else '') + 'kp_skip_tags(r);')
            else:
                if c:
                    o.open(f'if ({c})')
                o.open('for (uint32_t left = kp_read_uvarint(r); left > 0 && !r->err; left--)')
                o('const uint8_t *after;')
                o('uint32_t tag = kp_read_tag(r, &after);')
                for f in tagged:
                    inside = meet(f.versions, flexible)
                    fc = condition(inside, flexible)
                    o.open(f'if (tag == {f.tag}{" && " + fc if fc else ""})')
                    self.read_field(o, f, inside, tagged=True)
                    o('kp_read_tag_end(r, after);')
                    o('continue;')
                    o.close()
                o('kp_read_tag_skip(r, after);')
                o.close()
                if c:
                    o.close()
        o.close()

    # ---- writing

    def is_default(self, f, base):
        v = f'{base}->{f.c}'
        null = f.default == 'null'
        if f.array:
            return f'{v}_n {"< 0" if null else "== 0"}'
        if f.pointer:
            return f'!{v}' if null else f'({v} && default_{f.struct.local}({v}))'
        if f.struct:
            return f'default_{f.struct.local}(&{v})'
        if f.type in ('string', 'bytes'):
            return f'!{v}.p' if null else (f'({v}.p && {v}.n == 0)' if f.nullable else f'{v}.n == 0')
        if f.type == 'records':
            raise SchemaError(f'{self.schema.path}: records cannot be tagged')
        if f.type == 'uuid':
            return f'uuid_is_zero({v})'
        if f.type == 'bool':
            return v if f.default == 'true' else f'!{v}'
        return f'{v} == {self.default(f) or 0}'

    def default_test(self, o, s):
        o(f'static bool default_{s.local}(const struct {s.c} *in)')
        o.open('')
        o('return ' + (' && '.join(self.is_default(f, 'in') for f in s.fields) or 'in != NULL') + ';')
        o.close()

    def write_field(self, o, f, context, tagged=False):
        v = f'in->{f.c}'
        flags = self.flags(f, context, tagged)
        if f.array and f.struct:
            o(f'kp_write_array_len(w, {flags}, {v}_n);')
            o(f'for (int32_t i = 0; i < {v}_n; i++) write_{f.struct.local}(w, version, &{v}[i]);')
        elif f.array:
            o(f'kp_write_{PRIMITIVES[f.type][1]}_array(w, {flags}, {v}, {v}_n);')
        elif f.pointer:
            null = meet(f.nullable, context)
            write = f'write_{f.struct.local}(w, version, {v});'
            default = f'write_{f.struct.local}(w, version, &{f.struct.c}_default);'
            if null:
                c = condition(null, context)
                if c:
                    o.open(f'if ({c})')
                if tagged:
                    o(f'kp_write_uvarint(w, {v} ? 1 : 0);')
                else:
                    o(f'kp_write_i8(w, {v} ? 1 : -1);')
                o(f'if ({v}) {write}')
                if c:
                    o.close(f'}} else if ({v}) {write}')
                    o(f'else {default}')
            else:
                o(f'if ({v}) {write}')
                o(f'else {default}')
        elif f.struct:
            o(f'write_{f.struct.local}(w, version, &{v});')
        elif f.type == 'records':
            o(f'kp_write_records(w, {flags}, &{v});')
        elif f.type in ('string', 'bytes'):
            o(f'kp_write_{f.type}(w, {flags}, {v});')
        else:
            if f.c == 'throttle_time_ms':
                o('w->throttle_at = w->n;')
            o(f'kp_write_{PRIMITIVES[f.type][1]}(w, {v});')

    def write(self, o, s):
        context = s.versions
        o(f'static void write_{s.local}(struct kp_writer *w, int16_t version, const struct {s.c} *in)')
        o.open('')
        o('(void)w, (void)version, (void)in;')
        for cond, fields in grouped([f for f in s.fields if f.tag is None], context):
            if cond:
                o.open(f'if ({cond})')
            for f in fields:
                self.write_field(o, f, meet(f.versions, context))
            if cond:
                o.close()
        flexible = meet(self.flexible, context)
        if flexible:
            c = condition(flexible, context)
            tagged = sorted((f for f in s.fields if f.tag is not None), key=lambda f: f.tag)
            if not tagged:
                o((f'if ({c}) ' if c else '') + 'kp_write_uvarint(w, 0);')
            else:
                if c:
                    o.open(f'if ({c})')
                for f in tagged:
                    fc = condition(meet(f.versions, flexible), flexible)
                    test = self.is_default(f, 'in')
                    test = f'!({test})'
                    if fc:
                        test = f'{"(" + fc + ")" if "&&" in fc else fc} && {test}'
                    o(f'const bool tag{f.tag} = {test};')
                o('kp_write_uvarint(w, ' + ' + '.join(f'(uint32_t)tag{f.tag}' for f in tagged) + ');')
                for f in tagged:
                    o.open(f'if (tag{f.tag})')
                    o(f'size_t at = kp_tag_open(w, {f.tag});')
                    self.write_field(o, f, meet(f.versions, flexible), tagged=True)
                    o('kp_tag_close(w, at);')
                    o.close()
                if c:
                    o.close()
        o.close()

    def source(self, o):
        m, c = self.m, self.m.c
        for s in m.all:
            s.local = s.c[3:]
        # Structs behind a pointer whose default is not null, or which older versions cannot leave out.
        valued = {f.struct.c: f.struct for s in m.all for f in s.fields
                  if f.pointer and (f.default != 'null' or f.nullable != f.versions)}
        for s in m.all:
            if s.c in valued:
                o(f'static const struct {s.c} {s.c}_default = {self.initializer(s)};')
        for s in m.all:
            o()
            self.init(o, s)
            self.shape(o, s)
            if s.needs_default_test:
                self.default_test(o, s)
            self.read(o, s)
            self.write(o, s)
        o()
        o(f'int kp_{c}_read(struct kp_reader *r, struct arena *a, int16_t version, struct kp_{c} *out)')
        o.open('')
        o(f'if (version < KP_{c.upper()}_VERSION_MIN || version > KP_{c.upper()}_VERSION_MAX)')
        o('    kp_fail(r, ERR_UNSUPPORTED_VERSION);')
        o(f'read_{m.root.local}(r, a, version, out);')
        o('return r->err;')
        o.close()
        o(f'void kp_{c}_write(struct kp_writer *w, int16_t version, const struct kp_{c} *in)')
        o.open('')
        o(f'ASSERT(version >= KP_{c.upper()}_VERSION_MIN && version <= KP_{c.upper()}_VERSION_MAX);')
        o(f'write_{m.root.local}(w, version, in);')
        o.close()
        o('static int '
          f'{m.root.local}_read_any(struct kp_reader *r, struct arena *a, int16_t version, void *out)')
        o('{')
        o(f'    return kp_{c}_read(r, a, version, out);')
        o('}')
        o(f'static void {m.root.local}_write_any(struct kp_writer *w, int16_t version, const void *in)')
        o('{')
        o(f'    kp_{c}_write(w, version, in);')
        o('}')
        stable = m.unstable - 1 if m.unstable is not None else m.versions[1]
        o(f'const struct kp_message kp_{c}_message = {{')
        o(f'    .name = "{m.name}", .shape = &{m.root.c}_shape, .key = {m.key},')
        o(f'    .version_min = {m.versions[0]}, .version_max = {m.versions[1]}, .version_max_stable = {stable},')
        o(f'    .flexible_since = {m.flexible[0] if m.flexible else "INT16_MAX"},')
        o(f'    .read = {m.root.local}_read_any, .write = {m.root.local}_write_any,')
        o('};')


def range_text(versions, context):
    if versions[1] == context[1]:
        return f'{versions[0]}+'
    return str(versions[0]) if versions[0] == versions[1] else f'{versions[0]}-{versions[1]}'


def grouped(fields, context):
    """Runs of neighbouring fields under the same condition."""
    runs = []
    for f in fields:
        c = condition(f.versions, context)
        if runs and runs[-1][0] == c:
            runs[-1][1].append(f)
        else:
            runs.append((c, [f]))
    return runs
