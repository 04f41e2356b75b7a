#include "records/record_line.h"
#include "base/base64.h"
#include "base/props.h"
#include "base/text.h"
#include "base/json_text.h"
#include "registry/remote.h"
#include "schema/octets.h"

#define HEADERS_MAX 10000

struct reader {
    struct record_line_rules *rules;
    enum record_line_kind kind;
    struct arena *arena;
    struct strbuf scratch, *why;
    const char *message; /* the current part's Protobuf message; NULL: the first */
    bool framed;         /* the current part was encoded here, so it begins with its schema's ID */
    int rc; /* the first error stays */
};

static void reader_fail(struct reader *x, const char *field, const char *problem)
{
    if (x->rc == 0) strbuf_printf(x->why, "%s %s", field, problem);
    x->rc = ERR_FORMAT;
}

/* A string's content or other JSON as it is written, but on one line. It is zero-terminated in the arena;
 * null stays null. */
static struct slice content_of(struct reader *x, struct slice json)
{
    if (!json.p || slice_eq_cstr(json, "null")) return slice_of(NULL, 0);
    if (!json_text_is(json, '"') && memchr(json.p, '\n', json.n)) {
        strbuf_reset(&x->scratch);
        json_text_compact(&x->scratch, json);
        json = strbuf_slice(&x->scratch);
    } else json = json_text_content(json, &x->scratch);
    return slice_of(arena_strndup(x->arena, json.p, json.n), json.n);
}

/* ---- the members of a record or a header ---- */
/* Each is JSON, or null if it is missing. */
struct part_members {
    struct slice text, base64, subject, schema_id, format, message;
};
struct members {
    struct part_members key, value;
    struct slice name, headers, partition, timestamp;
    struct slice unknown, incomplete; /* the first name that a record cannot have; a mark of a cut record */
    struct slice ambiguous;           /* a name with two different values */
};

static bool prefix_take(struct slice *s, const char *prefix)
{
    size_t n = strlen(prefix);
    if (s->n < n || memcmp(s->p, prefix, n) != 0) return false;
    *s = slice_of(s->p + n, s->n - n);
    return true;
}

/* Returns where a member belongs, or NULL if it only describes the record. name has no quotes. */
static struct slice *member_place(struct members *m, struct slice name, bool *known)
{
    struct part_members *part = prefix_take(&name, "key")     ? &m->key
                                : prefix_take(&name, "value") ? &m->value
                                                              : NULL;
    *known = true;
    if (part) {
        if (!name.n) return &part->text;
        if (slice_eq_cstr(name, "_format")) return &part->format;
        if (slice_eq_cstr(name, "_base64")) return &part->base64;
        if (slice_eq_cstr(name, "_subject")) return &part->subject;
        if (slice_eq_cstr(name, "_schema_id")) return &part->schema_id;
        if (slice_eq_cstr(name, "_message")) return &part->message;
        *known = slice_eq_cstr(name, "_size") || slice_eq_cstr(name, "_problem");
        return NULL;
    }
    if (slice_eq_cstr(name, "headers")) return &m->headers;
    if (slice_eq_cstr(name, "partition")) return &m->partition;
    if (slice_eq_cstr(name, "timestamp")) return &m->timestamp;
    *known = slice_eq_cstr(name, "topic") || slice_eq_cstr(name, "offset");
    return slice_eq_cstr(name, "name") ? &m->name : NULL;
}

static void members_read(struct slice object, struct members *m)
{
    struct slice name, value;
    *m = (struct members){0};
    while (json_text_next(&object, &name, &value) && name.n >= 2) {
        bool known;
        struct slice *place = member_place(m, slice_of(name.p + 1, name.n - 2), &known);
        if (place && place->p && !slice_eq(*place, value)) m->ambiguous = name;
        if (place) *place = value;
        if (known) continue;
        if (slice_eq_cstr(name, "\"masked\"") || slice_eq_cstr(name, "\"truncated\"")) m->incomplete = name;
        else if (!m->unknown.p) m->unknown = name;
    }
}

static void name_refuse(struct reader *x, struct slice name, const char *problem)
{
    if (name.p) reader_fail(x, arena_strndup(x->arena, name.p, min_size(name.n, 60)), problem);
}

/* -1 if it is missing. */
static int64_t number_of(struct reader *x, struct slice text, const char *field, int64_t max)
{
    int64_t n = -1;
    if (!text.p || (text_i64(text, &n) && n >= -1 && n <= max)) return n;
    reader_fail(x, field, "must be a whole number that is not negative");
    return -1;
}

static struct slice scratch_keep(struct reader *x)
{
    return slice_of(arena_strndup(x->arena, strbuf_cstr(&x->scratch), x->scratch.n), x->scratch.n);
}

bool record_line_has_schema(const struct record_line_rules *rules, struct record_line_schema *s)
{
    if (!s->looked_up) {
        struct strbuf why = {0};
        s->id = -1;
        s->rc = rules->registry && s->subject ? remote_resolve(rules->registry, s->subject, &s->id, &why)
                                              : ERR_NOENT;
        s->looked_up = true;
        strbuf_fini(&why);
    }
    return s->rc == 0;
}

/* Returns false if no result is kept for this call of json_encode. */
static bool encoding_replay(struct record_line_kept *k, struct strbuf *out, int *rc)
{
    int64_t result; /* a length, or an error */
    if (!k->replaying || k->at == k->results.n) return false;
    memcpy(&result, k->results.s + k->at, sizeof result);
    size_t n = (size_t)max_i64(result, 0);
    strbuf_add(out, k->results.s + k->at + sizeof result, n);
    k->at += sizeof result + n;
    *rc = (int)min_i64(result, 0);
    return true;
}

static int json_encode(struct reader *x, const char *subject, int32_t id, struct slice json,
                       struct strbuf *why)
{
    enum schema_input input = x->rules->cells ? SCHEMA_INPUT_CELLS : SCHEMA_INPUT_TYPED;
    struct record_line_kept *k = &x->rules->kept;
    int rc;
    x->framed = true;
    strbuf_reset(&x->scratch);
    if (encoding_replay(k, &x->scratch, &rc)) return rc;

    rc = remote_encode(x->rules->registry, subject, id, x->message, input, json, &x->scratch, why);
    if (k->replaying || k->results.n >= k->bytes_max) return rc;
    int64_t result = rc ? rc : (int64_t)x->scratch.n;
    strbuf_add(&k->results, &result, sizeof result);
    if (rc == 0) strbuf_add_slice(&k->results, strbuf_slice(&x->scratch));
    return rc;
}

/* The schema may want a string, or the JSON in it. The likelier reading is tried first, and gives the reason.
 * In a file of JSON values, "null" and "7" are strings; a record's text has no other way to say null or 7. */
static int string_encode(struct reader *x, int32_t id, struct slice content, struct slice string,
                         struct strbuf *why)
{
    struct slice trimmed = java_trim(text_skip_mark(content)), value;
    struct strbuf unused = {0};
    bool holds_json = json_text_is(trimmed, '{') || json_text_is(trimmed, '[') ||
                      (x->kind == RECORD_LINE_RECORD && json_text_valid(trimmed, &value));
    int rc = json_encode(x, NULL, id, holds_json ? content : string, why);
    if (rc) rc = json_encode(x, NULL, id, holds_json ? string : content, &unused);
    strbuf_fini(&unused);
    return rc;
}

static bool format_is_binary(enum record_view_format format)
{
    return format != VIEW_AUTO && format != VIEW_JSON && format != VIEW_TEXT;
}

/* Returns the text, which no schema encodes, and fails if it stands for other bytes. */
static struct slice text_keep(struct reader *x, const char *part, struct slice text,
                              enum record_view_format format)
{
    if (text.p && format_is_binary(format))
        reader_fail(x, part,
                    "has a binary format, but neither base64 nor a schema for that format; add one, or "
                    "choose the format text");
    return text;
}

/* json is what the text came from. */
static struct slice text_encode(struct reader *x, struct record_line_schema *s, struct slice text,
                                struct slice json)
{
    struct strbuf problem = {0};
    const char *part = s == &x->rules->key ? "key" : "value";
    bool by_schema = s->wanted <= VIEW_PROTOBUF;
    if (!text.p || x->rc || !by_schema || (!record_line_has_schema(x->rules, s) && s->rc == ERR_NOENT))
        return text_keep(x, part, text, s->wanted);
    int32_t id = s->rc ? -1 : s->id;
    if (!x->message) x->message = s->message;
    strbuf_reset(&x->scratch);
    int rc = s->rc ? remote_resolve(x->rules->registry, s->subject, &id, &problem) : 0;
    if (rc == 0)
        rc = json_text_is(json, '"') ? string_encode(x, id, text, json, &problem)
                                     : json_encode(x, NULL, id, text, &problem);
    if (rc) {
        /* The reason begins with the field's path. */
        bool column = x->rules->cells && x->kind == RECORD_LINE_JSON && *strbuf_cstr(&problem) == '/';
        strbuf_printf(x->why,
                      "the %s cannot be written with the schema %s: %s%s; to write it as it is, choose "
                      "text (--%s-format text)",
                      part, s->subject, column ? "column " : "", strbuf_cstr(&problem) + column, part);
        x->rc = ERR_FORMAT;
    }
    s->encoded++;
    strbuf_fini(&problem);
    return scratch_keep(x);
}

/* A download names the format of each text, and so keeps its bytes. s is NULL for a header. */
static struct slice part_read(struct reader *x, const struct part_members *m, struct record_line_schema *s)
{
    const char *part = s == &x->rules->key ? "key" : "value";
    struct slice text = content_of(x, m->text), base64 = content_of(x, m->base64);
    const char *subject = (const char *)content_of(x, m->subject).p;
    int64_t id = number_of(x, content_of(x, m->schema_id), "a schema id", INT32_MAX);
    const char *format_name = (const char *)content_of(x, m->format).p;
    enum record_view_format format;
    if (!format_name || !record_view_format_parse(format_name, &format)) format = VIEW_TEXT;
    x->message = (const char *)content_of(x, m->message).p;
    if (!x->message && subject && s) x->message = s->message;
    x->framed = false;
    strbuf_reset(&x->scratch);
    if (base64.p) {
        if (base64.n && !base64_read(base64, &x->scratch)) reader_fail(x, part, "is not valid base64");
    } else if (!text.p || (!subject && id < 0))
        return s && !format_name ? text_encode(x, s, text, m->text) : text_keep(x, part, text, format);
    else if (!x->rules->registry)
        reader_fail(x, part, "names a schema, but no schema registry is configured");
    else if (x->rules->may_use && !x->rules->may_use(x->rules->arg, subject, (int32_t)id))
        reader_fail(x, part, "names a schema that your role does not let you see");
    else if (x->rc == 0 &&
             (json_encode(x, subject, (int32_t)id, text, x->why) ||
              ((!subject || *subject != ':') && s && s->subject &&
               remote_check_context(x->rules->registry, s->subject,
                                    (int32_t)load_be32((const uint8_t *)x->scratch.s + 1), x->why))))
        x->rc = ERR_FORMAT;
    return scratch_keep(x);
}

/* ---- a part that is given both as text and as bytes ---- */
static bool part_reads_as(struct reader *x, struct record_view *v, enum record_view_which which,
                          struct slice text, int64_t id)
{
    const struct record_view_part *p = which == VIEW_HEADER
                                           ? record_view_header(v, KP_EMPTY, v->record->value)
                                           : record_view_part(v, which, v->spelling);
    struct strbuf printed = {0};
    record_view_print_text(p, SIZE_MAX, &printed);
    bool same = slice_eq(json_text_content(strbuf_slice(&printed), &x->scratch), text);
    strbuf_fini(&printed);
    return same && (id < 0 || id == p->schema_id);
}

/* Nothing tells which of the two was edited, so they must agree. r has the headers that may name a schema. */
static void copies_compare(struct reader *x, const struct part_members *m, enum record_view_which which,
                           struct slice bytes, const struct producer_record *r)
{
    const char *part = which == VIEW_KEY ? "key" : "value";
    if (x->rc || !x->rules->topic || !m->text.p || !content_of(x, m->base64).p) return;
    struct slice text = content_of(x, m->text);
    const char *format = (const char *)content_of(x, m->format).p;
    int64_t id = number_of(x, content_of(x, m->schema_id), "a schema id", INT32_MAX);

    struct strbuf headers = {0};
    for (int32_t i = 0; r && i < r->headers_n; i++) {
        octets_add_zigzag(&headers, (int64_t)r->headers[i].name.n);
        strbuf_add_slice(&headers, r->headers[i].name);
        octets_add_zigzag(&headers, r->headers[i].value.p ? (int64_t)r->headers[i].value.n : -1);
        strbuf_add_slice(&headers, r->headers[i].value);
    }
    const struct record record = {
        .key = bytes, .value = bytes, .headers = strbuf_slice(&headers), .headers_n = r ? r->headers_n : 0};

    /* The text may come from a download or from the page, and with or without a registry. */
    struct record_view v = {0};
    if (format) (void)record_view_format_parse(format, &v.parts[which].wanted);
    bool agree = false;
    for (int way = 0; way < 3 && !agree && text.p; way++) {
        v.registry = way < 2 ? x->rules->registry : NULL;
        v.spelling = way == 1 ? SCHEMA_AS_SHOWN : SCHEMA_AS_STORED;
        record_view_set(&v, x->rules->topic, 0, &record, NULL);
        agree = part_reads_as(x, &v, which, text, id);
    }
    record_view_fini(&v);
    strbuf_fini(&headers);
    if (agree) return;

    strbuf_printf(x->why,
                  "%s\"%s\" is not what \"%s_base64\" means in this topic%s; remove \"%s_base64\" to write "
                  "the text, or \"%s\" to write the bytes",
                  which == VIEW_HEADER ? "a header's " : "", part, part,
                  id >= 0 && !x->rules->registry ? " without a schema registry" : "", part, part);
    x->rc = ERR_FORMAT;
}

/* ---- records ---- */
static void header_read(struct reader *x, struct slice object, struct record_header *h)
{
    struct members m;
    members_read(object, &m);
    name_refuse(x, m.ambiguous, "has two values in a header");
    h->name = content_of(x, m.name);
    h->value = part_read(x, &m.value, NULL);
    copies_compare(x, &m.value, VIEW_HEADER, h->value, NULL);
    if (!h->name.p) reader_fail(x, "a header", "has no \"name\"");
}

/* [{"name": N, "value": V}, ...] or {N: V, ...} */
static void headers_read(struct reader *x, struct slice json, struct producer_record *out)
{
    struct slice rest = json, name, value;
    size_t n = 0;
    if (!json.p || slice_eq_cstr(json, "null")) return;
    while (json_text_next(&rest, &name, &value)) n++;
    if (n > HEADERS_MAX || !(json_text_is(json, '[') || json_text_is(json, '{'))) {
        reader_fail(x, "headers", "must be a list or an object with at most 10,000 entries");
        return;
    }
    out->headers = arena_zalloc(x->arena, n + 1, sizeof *out->headers);
    while (json_text_next(&json, &name, &value)) {
        struct record_header *h = &out->headers[out->headers_n++];
        if (name.p) *h = (struct record_header){.name = content_of(x, name), .value = content_of(x, value)};
        else header_read(x, value, h);
    }
}

bool record_line_is_record(struct slice json)
{
    struct members m;
    members_read(json, &m);
    return (m.value.text.p || m.value.base64.p) && !m.unknown.p;
}

static void members_check(struct reader *x, const struct members *m)
{
    if (m->incomplete.p)
        reader_fail(x, "the record", "is masked or truncated, so it cannot be written again");
    /* The object is somebody's value, of which a part would be dropped. */
    name_refuse(x, m->unknown,
                "is not a field of a record; if each object is a value, choose JSON values "
                "(--upload-format json)");
    name_refuse(x, m->ambiguous, "has two values");
}

static void header_remove(struct producer_record *r, const char *name)
{
    int32_t kept = 0;
    for (int32_t i = 0; i < r->headers_n; i++)
        if (!slice_eq_cstr(r->headers[i].name, name)) r->headers[kept++] = r->headers[i];
    r->headers_n = kept;
}

static void record_read(struct reader *x, struct slice object, struct producer_record *out)
{
    struct members m;
    members_read(object, &m);
    members_check(x, &m);
    headers_read(x, m.headers, out);
    /* A consumer that finds a schema's header expects no ID in front of the payload. */
    out->key = part_read(x, &m.key, &x->rules->key);
    if (x->framed) header_remove(out, REMOTE_KEY_HEADER);
    out->value = part_read(x, &m.value, &x->rules->value);
    if (x->framed) header_remove(out, REMOTE_VALUE_HEADER);
    copies_compare(x, &m.key, VIEW_KEY, out->key, out);
    copies_compare(x, &m.value, VIEW_VALUE, out->value, out);
    if (!out->value.p && !m.value.text.p)
        reader_fail(x, "\"value\"", "is missing; write null for a tombstone");
    if (x->rules->keep_partitions)
        out->partition = (int32_t)number_of(x, content_of(x, m.partition), "partition", INT32_MAX);
    if (x->rules->keep_timestamps)
        out->time_ms = number_of(x, content_of(x, m.timestamp), "timestamp", INT64_MAX);
}

static bool is_bare(const struct producer_record *r, struct slice part, const char *id_header)
{
    for (int32_t i = 0; i < r->headers_n; i++)
        if (slice_eq_cstr(r->headers[i].name, id_header)) return false;
    return part.p && !remote_is_framed(part, slice_of(NULL, 0));
}

int record_line_read(struct record_line_rules *rules, enum record_line_kind kind, struct slice text,
                     struct arena *a, struct producer_record *out, struct strbuf *why)
{
    struct reader x = {.rules = rules, .kind = kind, .arena = a, .why = why};
    *out = (struct producer_record){.partition = -1, .time_ms = -1};
    if (kind == RECORD_LINE_TEXT)
        out->value = text_encode(&x, &rules->value, arena_slice_dup(a, text), KP_EMPTY);
    else if (!text_is_utf8(text, NULL)) reader_fail(&x, "the line", "is not UTF-8");
    else if (kind == RECORD_LINE_JSON)
        out->value = text_encode(&x, &rules->value, content_of(&x, text), text);
    else if (json_text_is(text, '{')) record_read(&x, text, out);
    else
        reader_fail(&x, "the line",
                    "is not one JSON object; if it is a value, choose JSON values (--upload-format json)");
    rules->key.bare += is_bare(out, out->key, REMOTE_KEY_HEADER);
    rules->value.bare += is_bare(out, out->value, REMOTE_VALUE_HEADER);
    strbuf_fini(&x.scratch);
    return x.rc;
}
