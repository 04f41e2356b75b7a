"""Parses and checks a schema file. proto/README.md describes the language."""
import os
import re

FOREVER = 32767
KEYWORDS = set('auto bool break case char const continue default do double else enum extern float for goto if inline '
               'int long register restrict return short signed sizeof static struct switch typedef union unsigned void '
               'volatile while'.split())
# schema type: C type, name in function names, KP_ constant, bytes on the wire at least, bytes in C
PRIMITIVES = {
    'bool': ('bool', 'bool', 'KP_BOOL', 1),
    'int8': ('int8_t', 'i8', 'KP_I8', 1),
    'int16': ('int16_t', 'i16', 'KP_I16', 2),
    'uint16': ('uint16_t', 'u16', 'KP_U16', 2),
    'int32': ('int32_t', 'i32', 'KP_I32', 4),
    'uint32': ('uint32_t', 'u32', 'KP_U32', 4),
    'int64': ('int64_t', 'i64', 'KP_I64', 8),
    'float64': ('double', 'f64', 'KP_F64', 8),
    'uuid': ('struct uuid', 'uuid', 'KP_UUID', 16),
    'string': ('struct slice', 'string', 'KP_STRING', 1),
    'bytes': ('struct slice', 'bytes', 'KP_BYTES', 1),
    'records': ('struct kp_records', 'records', 'KP_RECORDS', 1),
}
LISTENERS = {'broker': 'KP_ON_BROKER', 'controller': 'KP_ON_CONTROLLER'}
LOGS = ['metadata', 'group', 'txn', 'share', 'remote']


def snake(name):
    s = name.replace('KRaft', 'Kraft')
    s = re.sub(r'([a-z0-9])([A-Z])', r'\1_\2', s)
    return re.sub(r'([A-Z]+)([A-Z][a-z])', r'\1_\2', s).lower()


def camel(name):
    first, *rest = name.split('_')
    return first + ''.join(w[:1].upper() + w[1:] for w in rest)


def short_name(message: str, struct: str) -> str:
    """A struct's name without the words that repeat its message's: in offset_delete_request,
    offset_delete_request_partition is partition."""
    words = [w for w in struct.split('_') if w not in ('request', 'response')]
    for said in message.split('_'):
        if len(words) == 1 or words[0].rstrip('s') != said.rstrip('s'):
            break
        del words[0]
    return '_'.join(words)


class SchemaError(Exception):
    pass


def parse_range(text):
    m = re.fullmatch(r'(\d+)(?:(\+)|-(\d+))?', text)
    if not m:
        raise SchemaError(f'not a version range: {text}')
    low = int(m[1])
    return low, FOREVER if m[2] else int(m[3]) if m[3] else low


def meet(a, b):
    """The versions in both ranges, None if there are none."""
    if a is None or b is None:
        return None
    low, high = max(a[0], b[0]), min(a[1], b[1])
    return (low, high) if low <= high else None


class Struct:
    def __init__(self, name, versions):
        self.name, self.versions, self.fields = name, versions, []
        self.c = None  # the C name behind 'struct '
        self.needs_default_test = False


class Field:
    def __init__(self, name, type_name, array, versions, nullable):
        self.name, self.type, self.array, self.versions, self.nullable = name, type_name, array, versions, nullable
        self.json, self.c = camel(name), name + ('_' if name in KEYWORDS else '')
        self.tag, self.default, self.rigid, self.extension = None, None, False, False
        self.struct = self.entity = None  # entity: what kind of name or id it is

    @property
    def pointer(self):
        return self.struct is not None and not self.array and self.nullable is not None


class Message:
    def __init__(self, kind, name, key):
        self.kind, self.name, self.key = kind, name, key
        self.root, self.structs = None, []
        self.versions = self.flexible = self.unstable = None


class Schema:
    """One file: an api with request and response, a record with key and value, or data."""

    def __init__(self, path):
        self.path, self.base = path, os.path.splitext(os.path.basename(path))[0]
        self.messages, self.kind, self.key, self.name, self.log = [], None, -1, None, None
        self.on, self.advertise, self.options = [], None, []
        self.parse()

    def parse(self):
        message, stack = None, []
        with open(self.path) as f:
            for number, line in enumerate(f, 1):
                text = line.split('#')[0].rstrip()
                if not text:
                    continue
                indent, words = len(text) - len(text.lstrip()), text.split()
                try:
                    if indent == 0 and words[0] in ('api', 'record', 'data'):
                        self.parse_head(words)
                    elif indent == 0:
                        message = self.parse_message(words)
                        stack = [(4, message.root)]
                    elif indent == 2 and words[0] == 'struct':
                        s = Struct(words[1], meet(parse_range(words[2]), message.versions) if words[2:]
                                   else message.versions)
                        message.structs.append(s)
                        stack = [(4, s)]
                    else:
                        self.parse_field(message, stack, indent, words)
                except (SchemaError, IndexError) as e:
                    raise SchemaError(f'{self.path}:{number}: {e}') from None
        for m in self.messages:
            self.resolve(m)

    def parse_head(self, words):
        self.kind = words[0]
        if self.kind == 'api':
            self.key, self.name = int(words[1]), words[2]
            rest = iter(words[3:])
            for w in rest:
                if w in LISTENERS:
                    self.on.append(w)
                elif w == 'advertise':
                    self.advertise = parse_range(next(rest))
                elif w in ('cluster-action', 'forwardable', 'refusable'):
                    self.options.append(w)
                elif w != 'on':
                    raise SchemaError(f'unknown word {w}')
        elif self.kind == 'record':
            self.log, self.key, self.name = words[1], int(words[2]), words[3]
            if self.log not in LOGS:
                raise SchemaError(f'unknown log {self.log}')
        else:
            self.name = words[1]

    def parse_message(self, words):
        kind = words[0]
        suffix = {'request': 'Request', 'response': 'Response', 'key': 'Key', 'value': 'Value'}[kind]
        lone = self.kind == 'data' or self.log in ('metadata', 'remote')
        m = Message(kind, self.name + ('' if lone else suffix), self.key)
        m.versions = parse_range(words[1])
        rest = iter(words[2:])
        for w in rest:
            if w == 'flexible':
                since = next(rest)
                m.flexible = m.versions if since == 'all' else meet(parse_range(since), m.versions)
            elif w == 'unstable':
                m.unstable = int(next(rest))
            else:
                raise SchemaError(f'unknown word {w}')
        m.root = Struct(m.name, m.versions)
        self.messages.append(m)
        return m

    def parse_field(self, message, stack, indent, words):
        while stack and stack[-1][0] > indent:
            stack.pop()
        if not stack or stack[-1][0] != indent:
            raise SchemaError('indentation fits no struct')
        within = stack[-1][1]
        m = re.fullmatch(r'(\[?)(\w+)\]?(?:(\?)(\S+)?)?', words[1])
        if not m:
            raise SchemaError(f'not a type: {words[1]}')
        rest = words[2:]
        versions = within.versions
        if rest and rest[0][0].isdigit():
            versions = meet(parse_range(rest.pop(0)), versions)
        if versions is None:
            raise SchemaError('no version of the message has this field')
        nullable = None
        if m[3]:
            nullable = meet(parse_range(m[4]), versions) if m[4] else versions
        f = Field(words[0], m[2], bool(m[1]), versions, nullable)
        rest = iter(rest)
        for w in rest:
            if w == '=':
                f.default = next(rest)
            elif w == 'tag':
                f.tag = int(next(rest))
            elif w == 'json':
                f.json = next(rest)
            elif w == 'is':
                f.entity = next(rest)
            elif w == 'rigid':
                f.rigid = True
            elif w == 'extension' and f.tag is not None:
                f.extension = True
            elif w not in ('key', 'ignorable'):
                raise SchemaError(f'unknown word {w}')
        within.fields.append(f)
        if f.type not in PRIMITIVES:
            # Fields further in make this struct; without any it is one of the message's common structs.
            s = Struct(f.type, versions)
            f.struct = s
            stack.append((indent + 4, s))

    def resolve(self, m):
        """Bind struct types to their definitions, order them so that each comes after those it holds."""
        common = {s.name: s for s in m.structs}
        ordered, under_way = [], []

        def walk(s):
            if s in under_way:
                raise SchemaError(f'{self.path}: {s.name} is used within itself')
            under_way.append(s)
            for f in s.fields:
                if f.struct is None:
                    continue
                if not f.struct.fields:
                    if f.type not in common:
                        raise SchemaError(f'{self.path}: nothing says what {f.type} is')
                    f.struct = common[f.type]
                if f.struct not in ordered:
                    walk(f.struct)
                if f.tag is not None and not f.array:
                    mark(f.struct)
            under_way.pop()
            ordered.append(s)

        def mark(s):
            s.needs_default_test = True
            for f in s.fields:
                if f.struct is not None and not f.array:
                    mark(f.struct)

        walk(m.root)
        m.all = ordered
        m.c = snake(m.name)
        for s in ordered:
            s.c = 'kp_' + m.c + ('' if s is m.root else '_' + short_name(m.c, snake(s.name)))
        if len({s.c for s in ordered}) < len(ordered):
            raise SchemaError(f'{self.path}: two structs of {m.name} get the same C name')
