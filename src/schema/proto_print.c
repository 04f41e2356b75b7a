/* Prints a file in the layout of Confluent's registry, which compares schemas by this text. Declarations are
 * gathered by kind, and comments are gone. The normalized form also sorts them and spells out type names.
 * Where Confluent's text would change the schema's meaning or not compile, only the identity follows it.
 *
 * The differences from Confluent's text:
 * - A normalized enum keeps its default first; Confluent sorts all constants.
 * - (f).s.min = 1, (f).s.max = 3 gives s one message unless it is repeated; Confluent gives it a list.
 * - default = 0.0001 keeps its number; Confluent rounds to three digits after the point.
 * - A descriptor's group or delimited field gets the comment "encoded as a group", and is encoded so. */
#include "schema/proto.h"
#include "base/base64.h"

#include <ctype.h>
#include <math.h>
#include <stdlib.h>

struct printer {
    const struct schema *schema;
    bool normalize, identity;
    int indent;
    struct arena arena;
    struct strbuf *out;
};

struct nodes {
    const struct proto_node **v;
    size_t n, cap;
};

static void node_print(struct printer *p, const struct proto_node *n);
static void value_print(struct printer *p, const struct proto_node *option);

void proto_add_quoted(struct strbuf *out, struct slice text)
{
    static const char special[] = "\a\b\f\n\r\t\v\\'\"";
    strbuf_add_char(out, '"');
    for (size_t i = 0; i < text.n; i++) {
        const char *at = strchr(special, text.p[i]);
        if (!text.p[i]) strbuf_add_cstr(out, "\\000");
        else if (at) strbuf_printf(out, "\\%c", "abfnrtv\\'\""[at - special]);
        else strbuf_add_char(out, (char)text.p[i]);
    }
    strbuf_add_char(out, '"');
}

/* Indents at the start of a line, even an empty one. */
static void PRINTF_LIKE(2, 3) put(struct printer *p, const char *fmt, ...)
{
    va_list ap;
    if (p->indent && p->out->s[p->out->n - 1] == '\n') strbuf_printf(p->out, "%*s", 2 * p->indent, "");
    va_start(ap, fmt);
    strbuf_vprintf(p->out, fmt, ap);
    va_end(ap);
}

static void quoted_print(struct printer *p, struct slice text)
{
    put(p, "%s", "");
    proto_add_quoted(p->out, text);
}

/* ---- lists of nodes ---- */
static void nodes_add(struct printer *p, struct nodes *list, const struct proto_node *n)
{
    if (list->n == list->cap) {
        list->cap = 2 * list->cap + 2;
        const struct proto_node **v = arena_zalloc(&p->arena, list->cap, sizeof(struct proto_node *));
        for (size_t i = 0; i < list->n; i++) v[i] = list->v[i];
        list->v = v;
    }
    list->v[list->n++] = n;
}

static void nodes_add_children(struct printer *p, struct nodes *list, const struct proto_node *parent,
                               enum proto_kind kind)
{
    PROTO_FOREACH (n, parent, kind) {
        if (!p->normalize || !n->map_entry) nodes_add(p, list, n);
    }
}

static struct nodes nodes_of(struct printer *p, const struct proto_node *parent, enum proto_kind kind)
{
    struct nodes list = {0};
    nodes_add_children(p, &list, parent, kind);
    return list;
}

static struct proto_node *node_copy(struct printer *p, const struct proto_node *n)
{
    return memcpy(arena_alloc(&p->arena, sizeof *n), n, sizeof *n);
}

/* Appends copies of one node's children to another, whose own must be copies too. */
static void children_copy(struct printer *p, struct proto_node *to, const struct proto_node *first)
{
    for (const struct proto_node *n = first; n; n = n->next) {
        struct proto_node *copy = node_copy(p, n);
        *(to->child ? &to->last->next : &to->child) = copy;
        to->last = copy;
    }
}

static const char *sort_name(const struct proto_node *n)
{
    if (n->kind != PROTO_OPTION || !n->target) return n->name;
    return n->custom ? n->target->full : n->target->json_name;
}

static int normal_cmp(const void *a, const void *b)
{
    const struct proto_node *x = *(struct proto_node *const *)a, *y = *(struct proto_node *const *)b;
    int names = x->kind == PROTO_OPTION || x->number == y->number ? strcmp(sort_name(x), sort_name(y)) : 0;
    return names ? names : proto_number_cmp(a, b);
}

static struct nodes nodes_sorted(const struct printer *p, struct nodes list)
{
    if (p->normalize && list.n) qsort(list.v, list.n, sizeof(struct proto_node *), normal_cmp);
    return list;
}

/* ---- options ---- */
/* One item on each line, between brackets or braces. */
static void items_print(struct printer *p, struct nodes items, const char *pair,
                        void (*print)(struct printer *, const struct proto_node *))
{
    put(p, "%c\n", pair[0]);
    p->indent++;
    for (size_t i = 0; i < items.n; i++) {
        print(p, items.v[i]);
        put(p, i + 1 < items.n ? ",\n" : "\n");
    }
    p->indent--;
    put(p, "%c", pair[1]);
}

static void brackets_print(struct printer *p, struct nodes items,
                           void (*print)(struct printer *, const struct proto_node *))
{
    if (items.n != 1) {
        items_print(p, items, "[]", print);
        return;
    }
    put(p, "[");
    print(p, items.v[0]);
    put(p, "]");
}

static void entry_print(struct printer *p, const struct proto_node *entry)
{
    put(p, "%s: ", p->normalize ? sort_name(entry) : entry->name);
    value_print(p, entry);
}

/* Turns the entries with one key into a single entry whose value is a list. */
static const struct proto_node *entries_join(struct printer *p, const struct proto_node **v, size_t n)
{
    struct proto_node *list = node_copy(p, v[0]);
    list->shape = PS_LIST;
    list->child = NULL;
    for (size_t i = 0; i < n; i++) {
        struct proto_node alone = *v[i];
        alone.next = NULL;
        children_copy(p, list, alone.shape == PS_LIST ? alone.child : &alone);
    }
    return list;
}

/* The settings of a single message, such as s.min and s.max, become one value. */
static void entry_merge(struct printer *p, struct proto_node *entry)
{
    struct proto_node merged = *entry;
    merged.shape = PS_MAP;
    merged.child = NULL;
    for (const struct proto_node *part = entry->child; part; part = part->next) {
        if (part->shape != PS_MAP && part->shape != PS_PATH) return;
        children_copy(p, &merged, part->child);
    }
    *entry = merged;
}

static const struct proto_node *field_of(const struct proto_node *option)
{
    return option->field ? option->field : option->target;
}

/* Returns a copy that knows its field. */
static const struct proto_node *entry_resolve(struct printer *p, const struct proto_node *map,
                                              const struct proto_node *entry)
{
    const struct proto_node *type = field_of(map) ? field_of(map)->target : NULL;
    struct proto_node *copy = node_copy(p, entry);
    copy->field =
        type && type->kind == PROTO_MESSAGE ? proto_by_name(p->schema, type, slice_cstr(entry->name)) : NULL;
    if (copy->shape == PS_LIST && field_of(copy) && field_of(copy)->label != PL_REPEATED)
        entry_merge(p, copy);
    return copy;
}

static void map_print(struct printer *p, const struct proto_node *map, struct nodes all)
{
    struct nodes entries = {0};
    if (all.n) qsort(all.v, all.n, sizeof(struct proto_node *), p->normalize ? normal_cmp : proto_number_cmp);
    for (size_t i = 0, end; i < all.n; i = end) {
        for (end = i + 1; end < all.n && strcmp(all.v[end]->name, all.v[i]->name) == 0;) end++;
        const struct proto_node *entry = end - i > 1 ? entries_join(p, all.v + i, end - i) : all.v[i];
        if (p->normalize && entry->shape == PS_LIST && !entry->child) continue;
        nodes_add(p, &entries, p->normalize && !p->identity ? entry_resolve(p, map, entry) : entry);
    }
    items_print(p, entries, "{}", entry_print);
}

/* Normalized numbers are decimal, with three digits after the point unless they need more. */
static void word_print(struct printer *p, const char *word)
{
    const char *digits = word + (*word == '-');
    char *integer_end, *real_end;
    unsigned long long integer = strtoull(digits, &integer_end, 0);
    double real = strtod(word, &real_end);
    if (!p->normalize || !isdigit(*digits) || *real_end || !isfinite(real)) put(p, "%s", word);
    else if (!*integer_end && integer < UINT64_MAX) put(p, "%s%llu", digits > word ? "-" : "", integer);
    else if (!strpbrk(word, ".eE") ||
             (!p->identity && strtod(arena_printf(&p->arena, "%.3f", real), NULL) != real))
        put(p, "%s", word);
    else {
        put(p, "%.3f", real);
        size_t n = p->out->n;
        while (p->out->s[n - 1] == '0') n--;
        octets_truncate(p->out, n - (p->out->s[n - 1] == '.'));
    }
}

static void value_print(struct printer *p, const struct proto_node *option)
{
    struct nodes parts = nodes_of(p, option, PROTO_OPTION);
    for (size_t i = 0; option->shape == PS_LIST && i < parts.n; i++) {
        struct proto_node *element = node_copy(p, parts.v[i]);
        element->field = field_of(option);
        parts.v[i] = element;
    }
    if (option->shape == PS_WORD) word_print(p, (const char *)option->text.p);
    else if (option->shape == PS_STRING) quoted_print(p, option->text);
    else if (option->shape != PS_LIST) map_print(p, option, parts);
    else if (p->normalize && parts.n == 1) value_print(p, parts.v[0]);
    else items_print(p, parts, "[]", value_print);
}

static void option_print(struct printer *p, const struct proto_node *option)
{
    put(p, option->custom ? "(%s)" : "%s", p->normalize ? sort_name(option) : option->name);
    put(p, option->shape == PS_PATH ? "." : " = ");
    if (option->shape == PS_PATH) option_print(p, option->child);
    else if (option->shape == PS_LIST) brackets_print(p, nodes_of(p, option, PROTO_OPTION), value_print);
    else value_print(p, option);
}

/* All settings of one known extension become a single one, unless it is repeated. */
static struct nodes options_merge(struct printer *p, struct nodes all)
{
    struct nodes merged = {0};
    struct proto_node *last = NULL;
    for (size_t i = 0; i < all.n; i++) {
        const struct proto_node *n = all.v[i];
        bool again = last && n->target && last->target == n->target && n->target->label != PL_REPEATED;
        enum proto_shape shape = n->target && n->shape == PS_PATH ? PS_MAP : n->shape;
        if (!again || shape != PS_MAP || last->shape != PS_MAP) {
            merged.n -= again;
            nodes_add(p, &merged, last = node_copy(p, n));
            last->shape = shape;
            last->child = NULL;
        }
        children_copy(p, last, n->child);
    }
    return merged;
}

static struct nodes options_of(struct printer *p, const struct proto_node *n)
{
    static const char *const last[] = {"default", "json_name"};
    struct nodes list = {0};
    PROTO_FOREACH (option, n, PROTO_OPTION) {
        if (option->custom || !option->text.p || !schema_listed("default json_name", option->name))
            nodes_add(p, &list, option);
    }
    for (size_t i = 0; i < NELEMS(last); i++)
        if (proto_option(n, last[i])) nodes_add(p, &list, proto_option(n, last[i]));
    return p->normalize ? options_merge(p, nodes_sorted(p, list)) : list;
}

static void statement_end(struct printer *p, const struct proto_node *n)
{
    struct nodes options = options_of(p, n);
    if (options.n) {
        put(p, " ");
        brackets_print(p, options, option_print);
    }
    put(p, ";%s\n",
        n->kind == PROTO_FIELD && !p->identity && proto_is_delimited(n) ? PROTO_DELIMITED_MARK : "");
}

/* ---- what normalizing regroups ---- */
static struct nodes imports_of(struct printer *p, const struct proto_node *file)
{
    struct nodes all = nodes_sorted(p, nodes_of(p, file, PROTO_IMPORT)), list = {0};
    for (int pass = 0; pass < 2; pass++) {
        const char *before = NULL;
        for (size_t i = 0; i < all.n; i++) {
            if (all.v[i]->label != (pass ? PL_PUBLIC : PL_NONE)) continue;
            if (!p->normalize || !before || strcmp(before, all.v[i]->name) != 0)
                nodes_add(p, &list, all.v[i]);
            before = all.v[i]->name;
        }
    }
    return list;
}

/* Each range gets a statement of its own. */
static struct nodes ranges_of(struct printer *p, const struct proto_node *parent, enum proto_kind kind)
{
    struct nodes list = {0};
    if (!p->normalize) return nodes_of(p, parent, kind);
    PROTO_FOREACH (n, parent, kind) {
        struct proto_node *options = proto_skip_to(n->child, PROTO_OPTION);
        PROTO_FOREACH (range, n, PROTO_RANGE) {
            struct proto_node *statement = node_copy(p, range);
            statement->kind = kind;
            statement->child = node_copy(p, range);
            statement->child->next = options;
            nodes_add(p, &list, statement);
        }
    }
    return nodes_sorted(p, list);
}

static struct nodes fields_of(struct printer *p, const struct proto_node *parent, bool groups)
{
    struct nodes list = {0};
    PROTO_FOREACH (n, parent, PROTO_FIELD) {
        if ((n->type == PT_GROUP) == groups) nodes_add(p, &list, n);
    }
    return nodes_sorted(p, list);
}

/* Ordered by their lowest field number. */
static struct nodes oneofs_of(struct printer *p, const struct proto_node *message)
{
    struct nodes list = {0};
    PROTO_FOREACH (n, message, PROTO_ONEOF) {
        struct nodes fields = nodes_sorted(p, nodes_of(p, n, PROTO_FIELD));
        struct proto_node *copy = node_copy(p, n);
        if (fields.n) copy->number = fields.v[0]->number;
        if (fields.n || !p->normalize) nodes_add(p, &list, copy);
    }
    return nodes_sorted(p, list);
}

/* One block for each extended message. */
static struct nodes extends_of(struct printer *p, const struct proto_node *parent)
{
    struct nodes list = {0};
    struct lookup blocks = {0};
    if (!p->normalize) return nodes_of(p, parent, PROTO_EXTEND);
    PROTO_FOREACH (n, parent, PROTO_EXTEND) {
        if (!n->child) continue;
        struct proto_node *block = lookup_get(&blocks, n->target, slice_cstr(""));
        if (!block) {
            nodes_add(p, &list, block = node_copy(p, n));
            lookup_put(&blocks, n->target, slice_cstr(""), block);
            block->child = NULL;
        }
        children_copy(p, block, n->child);
    }
    lookup_fini(&blocks);
    return list;
}

/* The first constant is the default, and in proto3 it must be zero. */
static struct nodes constants_of(struct printer *p, const struct proto_node *parent)
{
    struct nodes list = nodes_sorted(p, nodes_of(p, parent, PROTO_CONSTANT));
    size_t at = 0;
    if (!p->normalize || p->identity || !list.n) return list;
    int32_t number = parent->file->proto3 ? 0 : proto_skip_to(parent->child, PROTO_CONSTANT)->number;
    while (at < list.n && list.v[at]->number != number) at++;
    for (; at < list.n && at; at--) {
        const struct proto_node *before = list.v[at - 1];
        list.v[at - 1] = list.v[at];
        list.v[at] = before;
    }
    return list;
}

static struct nodes types_of(struct printer *p, const struct proto_node *parent)
{
    struct nodes list = nodes_of(p, parent, PROTO_MESSAGE);
    nodes_add_children(p, &list, parent, PROTO_ENUM);
    return list;
}

/* ---- declarations ---- */
/* An empty line separates sections, except in an enum. */
static void sections_print(struct printer *p, const struct proto_node *n, const struct nodes *sections,
                           size_t count)
{
    for (size_t i = 0, printed = 0; i < count; i++) {
        if (!sections[i].n) continue;
        if (!printed++ || n->kind != PROTO_ENUM) put(p, "\n");
        p->indent += n->kind != PROTO_FILE;
        for (size_t k = 0; k < sections[i].n; k++) node_print(p, sections[i].v[k]);
        p->indent -= n->kind != PROTO_FILE;
    }
}

static void body_print(struct printer *p, const struct proto_node *n)
{
    const struct nodes sections[] = {
        ranges_of(p, n, PROTO_RESERVED),
        options_of(p, n),
        constants_of(p, n),
        fields_of(p, n, false),
        oneofs_of(p, n),
        fields_of(p, n, true),
        ranges_of(p, n, PROTO_EXTENSIONS),
        extends_of(p, n),
        types_of(p, n),
        nodes_of(p, n, PROTO_RPC),
    };
    put(p, " {");
    sections_print(p, n, sections, NELEMS(sections));
    put(p, n->kind == PROTO_RPC ? "};\n" : "}\n");
}

static void type_print(struct printer *p, const struct proto_node *n)
{
    if (p->normalize && n->target && n->type != PT_GROUP) put(p, ".%s", n->target->full);
    else put(p, "%s", n->type_name);
}

static void label_print(struct printer *p, const struct proto_node *n)
{
    if (n->label) put(p, "%s ", proto_labels[n->label]);
}

static void field_print(struct printer *p, const struct proto_node *n)
{
    if (proto_is_map(n) && (p->normalize || proto_inline_type(n))) {
        put(p, "map<%s, ", n->target->fields[0]->type_name);
        type_print(p, n->target->fields[1]);
        put(p, ">");
    } else {
        label_print(p, n);
        type_print(p, n);
    }
    const struct proto_node *group = n->type == PT_GROUP ? n->target : NULL;
    put(p, " %s = %d", group ? group->name : n->name, n->number);
    if (group) body_print(p, group);
    else statement_end(p, n);
}

static void ranges_print(struct printer *p, const struct proto_node *n)
{
    PROTO_FOREACH (range, n, PROTO_RANGE) {
        if (range != n->child) put(p, ", ");
        if (range->shape == PS_STRING) quoted_print(p, slice_cstr(range->name));
        else if (!range->text.p || (p->normalize && range->number == range->end)) put(p, "%d", range->number);
        else if (range->end < PROTO_NUMBER_MAX) put(p, "%d to %d", range->number, range->end);
        else put(p, "%d to max", range->number);
    }
    statement_end(p, n);
}

static void rpc_print(struct printer *p, const struct proto_node *n)
{
    PROTO_FOREACH (argument, n, PROTO_ARGUMENT) {
        put(p, "%s (", argument == n->child ? n->name : " returns");
        label_print(p, argument);
        type_print(p, argument);
        put(p, ")");
    }
    if (proto_skip_to(n->child, PROTO_OPTION)) body_print(p, n);
    else put(p, ";\n");
}

static void node_print(struct printer *p, const struct proto_node *n)
{
    static const char *const keywords[PROTO_ARGUMENT + 1] = {[PROTO_IMPORT] = "import",
                                                             [PROTO_OPTION] = "option",
                                                             [PROTO_MESSAGE] = "message",
                                                             [PROTO_ONEOF] = "oneof",
                                                             [PROTO_ENUM] = "enum",
                                                             [PROTO_RESERVED] = "reserved",
                                                             [PROTO_EXTENSIONS] = "extensions",
                                                             [PROTO_EXTEND] = "extend",
                                                             [PROTO_SERVICE] = "service",
                                                             [PROTO_RPC] = "rpc"};
    if (keywords[n->kind]) put(p, "%s ", keywords[n->kind]);
    switch (n->kind) {
    case PROTO_IMPORT:
        label_print(p, n);
        quoted_print(p, slice_cstr(n->name));
        put(p, ";\n");
        break;
    case PROTO_OPTION:
        option_print(p, n);
        put(p, ";\n");
        break;
    case PROTO_CONSTANT:
        put(p, "%s = %d", n->name, n->number);
        statement_end(p, n);
        break;
    case PROTO_FIELD:
        field_print(p, n);
        break;
    case PROTO_RESERVED:
    case PROTO_EXTENSIONS:
        ranges_print(p, n);
        break;
    case PROTO_RPC:
        rpc_print(p, n);
        break;
    default:
        if (n->kind == PROTO_EXTEND) type_print(p, n);
        else put(p, "%s", n->name);
        body_print(p, n);
    }
}

static void file_print(struct printer *p, const struct proto_node *file)
{
    const struct nodes sections[] = {imports_of(p, file), options_of(p, file), types_of(p, file),
                                     extends_of(p, file), nodes_of(p, file, PROTO_SERVICE)};
    if (file->proto3 || (file->text.p && !p->normalize))
        put(p, "syntax = \"proto%d\";\n", file->proto3 ? 3 : 2);
    if (*file->name) put(p, "package %s;\n", file->name);
    sections_print(p, file, sections, NELEMS(sections));
}

void proto_print(const struct schema *s, enum schema_form form, bool identity, struct strbuf *out)
{
    struct printer p = {
        .schema = s, .normalize = form == SCHEMA_NORMALIZED, .identity = identity, .out = out};
    struct strbuf bytes = {0};
    if (form == SCHEMA_SERIALIZED) {
        proto_to_descriptor(s->proto, &bytes);
        base64_add(out, bytes.s, bytes.n);
    } else file_print(&p, s->proto);
    strbuf_fini(&bytes);
    arena_fini(&p.arena);
}
