#include "records/record_line.h"
#include "base/base64.h"
#include "base/props.h"
#include "base/text.h"
#include "records/json_text.h"
#include "registry/remote.h"

#include <stdio.h>

#define HEADERS_MAX 10000
#define FLUSH_BYTES (2 << 20)

struct reader {
    const struct record_line_rules *rules;
    struct arena *arena;
    struct strbuf scratch, *why;
    int rc; /* the first error stays */
};

static void reader_fail(struct reader *x, const char *field, const char *problem)
{
    if (x->rc == 0) strbuf_printf(x->why, "%s %s", field, problem);
    x->rc = ERR_FORMAT;
}

/* A string's content or other JSON as it is written, zero-terminated in the arena; null stays null. */
static struct slice content_of(struct reader *x, struct slice json)
{
    if (!json.p || slice_eq_cstr(json, "null")) return slice_of(NULL, 0);
    json = json_text_content(json, &x->scratch);
    return slice_of(arena_strndup(x->arena, json.p, json.n), json.n);
}

static struct slice field_of(struct reader *x, struct slice object, const char *part, const char *ending)
{
    char name[32];
    snprintf(name, sizeof name, "%s%s", part, ending);
    return content_of(x, json_text_member(object, name));
}

/* -1 if it is missing. */
static int64_t number_of(struct reader *x, struct slice text, const char *field, int64_t max)
{
    int64_t n = -1;
    if (!text.p || (text_i64(text, &n) && n >= -1 && n <= max)) return n;
    reader_fail(x, field, "must be a whole number that is not negative");
    return -1;
}

static struct slice part_read(struct reader *x, struct slice object, const char *part)
{
    struct slice text = field_of(x, object, part, ""), base64 = field_of(x, object, part, "_base64");
    const char *subject = (const char *)field_of(x, object, part, "_subject").p;
    int64_t id = number_of(x, field_of(x, object, part, "_schema_id"), "a schema id", INT32_MAX);
    strbuf_reset(&x->scratch);
    if (base64.p) {
        if (base64.n && !base64_read(base64, &x->scratch)) reader_fail(x, part, "is not valid base64");
    } else if (!text.p || (!subject && id < 0)) return text;
    else if (!x->rules->registry)
        reader_fail(x, part, "names a schema, but no schema registry is configured");
    else if (x->rc == 0 && remote_encode(x->rules->registry, subject, (int32_t)id, text, &x->scratch, x->why))
        x->rc = ERR_FORMAT;
    return slice_of(arena_strndup(x->arena, strbuf_cstr(&x->scratch), x->scratch.n), x->scratch.n);
}

/* [{"name": N, "value": V}, ...] or {N: V, ...} */
static void headers_read(struct reader *x, struct slice json, struct outgoing *out)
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
        h->name = name.p ? content_of(x, name) : field_of(x, value, "name", "");
        h->value = name.p ? content_of(x, value) : part_read(x, value, "value");
        if (!h->name.p) reader_fail(x, "a header", "has no \"name\"");
    }
}

/* Any other field means that the line is somebody's value, of which a part would be dropped. */
static void fields_check(struct reader *x, struct slice object)
{
    static const char known[] =
        "\"topic\"partition\"offset\"timestamp\"headers\""
        "key\"key_format\"key_size\"key_base64\"key_schema_id\"key_subject\"key_problem\""
        "value\"value_format\"value_size\"value_base64\"value_schema_id\"value_subject\"value_problem\"";
    struct slice name, value;
    while (x->rc == 0 && json_text_next(&object, &name, &value)) {
        if (slice_eq_cstr(name, "\"masked\"") || slice_eq_cstr(name, "\"truncated\""))
            reader_fail(x, "the record", "is masked or truncated, so it cannot be written again");
        else if (!memmem(known, sizeof known, name.p, name.n))
            reader_fail(x, arena_strndup(x->arena, name.p, min_size(name.n, 60)),
                        "is not a field of a record; to send whole lines, upload them as values");
    }
}

int record_line_read(const struct record_line_rules *rules, struct slice line, struct arena *a,
                     struct outgoing *out, struct strbuf *why)
{
    struct reader x = {.rules = rules, .arena = a, .why = why};
    struct slice object = {0};
    *out = (struct outgoing){.partition = -1, .time_ms = -1};
    if (rules->values) out->value = arena_slice_dup(a, line);
    else if (!text_is_utf8(line, NULL)) reader_fail(&x, "the line", "is not UTF-8");
    else if (!json_text_valid(line, &object) || !json_text_is(object, '{'))
        reader_fail(&x, "the line", "is not one JSON object; to send whole lines, upload them as values");
    if (rules->values || x.rc) return x.rc;
    fields_check(&x, object);
    out->key = part_read(&x, object, "key");
    out->value = part_read(&x, object, "value");
    if (!out->value.p && !json_text_member(object, "value").p)
        reader_fail(&x, "\"value\"", "is missing; write null for a tombstone");
    headers_read(&x, json_text_member(object, "headers"), out);
    if (rules->keep_partitions)
        out->partition =
            (int32_t)number_of(&x, field_of(&x, object, "partition", ""), "partition", INT32_MAX);
    if (rules->keep_timestamps)
        out->time_ms = number_of(&x, field_of(&x, object, "timestamp", ""), "timestamp", INT64_MAX);
    strbuf_fini(&x.scratch);
    return x.rc;
}

static struct slice line_take(struct slice *text)
{
    const uint8_t *end = memchr(text->p, '\n', text->n);
    struct slice line = slice_of(text->p, end ? (size_t)(end - text->p) : text->n);
    size_t taken = line.n + (end != NULL);
    *text = slice_of(text->p + taken, text->n - taken);
    line.n -= line.n && line.p[line.n - 1] == '\r';
    return line;
}

static int lines_pass(const struct record_line_rules *rules, struct slice text, int64_t number, bool write,
                      struct outbox *to, int64_t *count, struct strbuf *why)
{
    struct strbuf problem = {0};
    struct outgoing r;
    int rc = 0;
    for (*count = 0; rc == 0 && text.n; number++) {
        struct slice line = line_take(&text);
        if (!java_trim(line).n) continue;
        rc = record_line_read(rules, line, &to->arena, &r, &problem);
        if (rc == 0 && r.partition >= to->partitions_n) {
            strbuf_printf(&problem, "%s has no partition %d", to->topic, r.partition);
            rc = ERR_FORMAT;
        }
        if (rc) strbuf_printf(why, "line %lld: %s", (long long)number, strbuf_cstr(&problem));
        else if (write) outbox_add(to, &r);
        if (rc == 0 && to->arena.total_bytes > FLUSH_BYTES) rc = outbox_flush(to, why);
        ++*count;
    }
    strbuf_fini(&problem);
    return rc ? rc : outbox_flush(to, why);
}

int record_lines_upload(const struct record_line_rules *rules, struct slice text, int64_t first_line,
                        bool dry_run, struct outbox *to, int64_t *count, struct strbuf *why)
{
    int rc = lines_pass(rules, text, first_line, false, to, count, why);
    return rc || dry_run ? rc : lines_pass(rules, text, first_line, true, to, count, why);
}
