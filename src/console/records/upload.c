/* A format is detected only where the file leaves no doubt. Otherwise the error names the choice to make. */
#include "records/upload.h"
#include "base/props.h"
#include "base/text.h"
#include "base/json_text.h"
#include "records/sheet.h"
#include "registry/remote.h"

#include <strings.h>

#define RECORDS_OR_VALUES "choose records (--upload-format records) or JSON values (--upload-format json)"
#define AS_LINES "to send whole lines, upload them as values (--values)"

/* One pass over the file. */
struct pass {
    struct upload *upload;
    struct slice text;
    struct outbox *to;
    bool writing;
    struct arena checked; /* the last record, unless it is written */
    const uint8_t *unsent_at; /* the place of the first record that waits in the outbox */
    struct strbuf *why;
};

bool upload_format_parse(const char *name, enum upload_format *out)
{
    static const char *const names[] = {"auto", "records", "json", "csv", "lines", "whole"};
    for (size_t i = 0; i < NELEMS(names); i++) {
        if (strcasecmp(name, names[i]) != 0) continue;
        *out = (enum upload_format)i;
        return true;
    }
    return false;
}

static bool has_ending(const char *file, const char *wanted)
{
    const char *ending = file ? strrchr(file, '.') : NULL;
    return ending && strcasecmp(ending, wanted) == 0;
}

static bool is_named_csv(const char *file)
{
    return has_ending(file, ".csv") || has_ending(file, ".tsv");
}

/* The text from this place on, without leading white space. */
static struct slice text_from(struct slice text, const uint8_t *p)
{
    while (p < text.p + text.n && *p <= ' ') p++;
    return slice_of(p, (size_t)(text.p + text.n - p));
}

static bool text_is_array(struct slice text, struct slice *array)
{
    text = java_trim(text);
    return json_text_is(text, '[') && json_text_valid(text, array);
}

static int PRINTF_LIKE(3, 4) pass_fail(struct pass *p, const uint8_t *at, const char *fmt, ...)
{
    va_list ap;
    strbuf_printf(p->why, "line %d: ", text_place(p->text, (size_t)(at - p->text.p)).line);
    va_start(ap, fmt);
    strbuf_vprintf(p->why, fmt, ap);
    va_end(ap);
    return ERR_FORMAT;
}

static void pass_note(struct pass *p, const char *sentence)
{
    if (!p->writing) strbuf_printf(&p->upload->notes, "%s\n", sentence);
}

static void sample_keep(struct strbuf *sample, enum record_line_kind kind, struct slice text)
{
    text.n = min_size(text.n, UPLOAD_SAMPLE_BYTES);
    strbuf_reset(sample);
    if (kind == RECORD_LINE_TEXT || !memchr(text.p, '\n', text.n)) strbuf_add_slice(sample, text);
    else json_text_compact(sample, text);
}

/* Waits only for what is under way: a slow broker could take minutes for all that has been read. */
static int pass_interrupt(struct pass *p, const uint8_t *at)
{
    int rc = outbox_settle(p->to, p->why);
    if (outbox_has_unsent(p->to)) at = p->unsent_at;
    return rc ? rc : pass_fail(p, at, "interrupted; only the records before this one were written");
}

static int pass_finish(struct pass *p)
{
    struct upload *u = p->upload;
    int rc = outbox_settle(p->to, p->why);
    if (rc || !outbox_has_unsent(p->to)) return rc;
    if (u->interrupted && u->interrupted(u->arg, p->to->written)) return pass_interrupt(p, p->unsent_at);
    return outbox_flush(p->to, p->why);
}

/* at is the record's place in the file. */
static int record_pass(struct pass *p, enum record_line_kind kind, struct slice text, const uint8_t *at)
{
    struct upload *u = p->upload;
    struct strbuf problem = {0};
    struct producer_record r;
    if (u->interrupted && u->interrupted(u->arg, p->to->written))
        return p->writing ? pass_interrupt(p, at) : pass_fail(p, at, "interrupted while checking the file");
    arena_reset(&p->checked);
    int rc = record_line_read(&u->rules, kind, text, p->writing ? &p->to->arena : &p->checked, &r, &problem);
    if (rc) rc = pass_fail(p, at, "%s", strbuf_cstr(&problem));
    else if (r.partition >= p->to->partitions_n)
        rc = pass_fail(p, at, "%s has no partition %d", p->to->topic, r.partition);
    else if (p->writing) {
        if (!outbox_has_unsent(p->to)) p->unsent_at = at;
        outbox_add(p->to, &r);
        rc = outbox_advance(p->to, p->why);
    }
    if (u->count < UPLOAD_SAMPLES) sample_keep(&u->samples[u->count], kind, text);
    u->count++;
    strbuf_fini(&problem);
    return rc;
}

/* ---- lines ---- */
static int lines_pass(struct pass *p)
{
    int rc = 0;
    for (size_t at = 0, n; rc == 0 && at < p->text.n; at += n + 1) {
        const uint8_t *first = p->text.p + at, *end = memchr(first, '\n', p->text.n - at);
        n = end ? (size_t)(end - first) : p->text.n - at;
        struct slice line = slice_of(first, n - (n && first[n - 1] == '\r'));
        if (java_trim(line).n) rc = record_pass(p, RECORD_LINE_TEXT, line, first);
    }
    return rc;
}

/* ---- JSON ---- */
/* Readings such as {"timestamp": 5, "value": 7} would lose their time as records. */
static bool is_doubtful_record(const struct upload *u, struct slice object)
{
    struct slice name, value;
    bool drops = false;
    while (json_text_next(&object, &name, &value)) {
        if (slice_eq_cstr(name, "\"timestamp\"")) drops |= !u->rules.keep_timestamps;
        else if (slice_eq_cstr(name, "\"partition\"")) drops |= !u->rules.keep_partitions;
        else if (slice_eq_cstr(name, "\"topic\"") || slice_eq_cstr(name, "\"offset\"")) drops = true;
        else if (!slice_eq_cstr(name, "\"value\"")) return false;
    }
    return drops;
}

static int array_pass(struct pass *p, struct slice array)
{
    const struct upload *u = p->upload;
    struct slice name, element;
    bool records = u->format == UPLOAD_RECORDS, detect = u->format == UPLOAD_AUTO;
    int rc = 0;
    while (rc == 0 && json_text_next(&array, &name, &element)) {
        bool record = detect && record_line_is_record(element);
        if (detect && !u->count) records = record;
        if (detect && (record != records || (record && is_doubtful_record(u, element))))
            return pass_fail(p, element.p, "the array may hold records or values; " RECORDS_OR_VALUES);
        rc = record_pass(p, records ? RECORD_LINE_RECORD : RECORD_LINE_JSON, element, element.p);
    }
    pass_note(p, records ? "Each element of the JSON array is a record."
                         : "Each element of the JSON array is a value.");
    return rc;
}

/* Names what people paste along with JSON; NULL if the text begins with nothing of the kind. */
static const char *intruder_of(struct slice text)
{
    static const char *const known[][2] = {{"```", "a Markdown fence"},
                                           {"~~~", "a Markdown fence"},
                                           {"//", "a comment"},
                                           {"/*", "a comment"},
                                           {"#", "a comment"},
                                           {"\u00a0", "a no-break space"},
                                           {"\u201c", "a typographic quote"},
                                           {"\u201d", "a typographic quote"},
                                           {"\u201e", "a typographic quote"},
                                           {"'", "a single quote"}};
    for (size_t i = 0; i < NELEMS(known); i++)
        if (json_text_is(text, *known[i][0]) &&
            slice_eq_cstr(slice_of(text.p, min_size(text.n, strlen(known[i][0]))), known[i][0]))
            return known[i][1];
    return NULL;
}

/* The text is an object or array that lacks its end. Returns the start of the record that is incomplete, or
 * NULL if an array ends between its elements. */
static const uint8_t *cut_record_start(struct slice text)
{
    struct slice rest = text, element;
    if (!json_text_is(text, '[')) return text.p;
    do rest = text_from(text, rest.p + 1);
    while (json_text_take(&rest, &element) && json_text_is(rest, ','));
    return rest.n ? rest.p : NULL;
}

static int json_refuse(struct pass *p, struct slice rest)
{
    const uint8_t *end = memchr(rest.p, '\n', rest.n);
    struct slice line = slice_of(rest.p, end ? (size_t)(end - rest.p) : rest.n);
    struct slice after = rest, value;
    if (json_text_is(rest, '{') || json_text_is(rest, '[')) {
        const uint8_t *at = json_text_take(&after, &value) ? after.p : rest.p + json_text_fault(rest);
        if (!text_from(p->text, at).n) {
            at = cut_record_start(rest);
            if (!at)
                return pass_fail(p, rest.p + java_trim(rest).n - 1,
                                 "the file ends here, without the ] that closes its array");
            return pass_fail(p, at, "the file ends within the JSON that begins at column %d",
                             text_place(p->text, (size_t)(at - p->text.p)).column);
        }
        const char *cause = intruder_of(text_from(p->text, at));
        return pass_fail(p, at, "the JSON is broken at column %d%s%s",
                         text_place(p->text, (size_t)(at - p->text.p)).column, cause ? " by " : "",
                         cause ? cause : "");
    }
    if (intruder_of(rest) && (memchr(p->text.p, '{', p->text.n) || memchr(p->text.p, '[', p->text.n)))
        return pass_fail(p, rest.p, "JSON cannot have %s; remove it", intruder_of(rest));
    for (const char *separator = ",;\t"; *separator && !p->upload->count; separator++)
        if (memchr(line.p, *separator, line.n))
            return pass_fail(
                p, rest.p, "the file is not JSON; if it is CSV, choose CSV (--upload-format csv); " AS_LINES);
    return pass_fail(p, rest.p, "the line is not one JSON object; " AS_LINES);
}

static int json_pass(struct pass *p)
{
    struct slice rest = text_from(p->text, p->text.p), value;
    bool values = p->upload->format == UPLOAD_JSON;
    bool detect = p->upload->format == UPLOAD_AUTO && !p->writing;
    int rc = 0;
    if (text_is_array(p->text, &value)) return array_pass(p, value);
    while (rc == 0 && rest.n) {
        struct slice after = rest;
        if (!json_text_take(&after, &value)) return json_refuse(p, rest);
        /* 2026-05-01 and "a","b" begin with a value, too. */
        bool alone = !after.n || memchr(value.p + value.n, '\n', (size_t)(after.p - value.p) - value.n);
        if (!alone && !json_text_is(value, '{')) return json_refuse(p, rest);
        if (intruder_of(after)) return json_refuse(p, after);
        if (detect && is_doubtful_record(p->upload, value) && record_line_is_record(value))
            return pass_fail(p, value.p, "the line may be a record or a value; " RECORDS_OR_VALUES);
        rc = record_pass(p, values ? RECORD_LINE_JSON : RECORD_LINE_RECORD, value, value.p);
        rest = text_from(p->text, after.p);
    }
    return rc;
}

/* ---- CSV ---- */
static void column_warn(const struct sheet_column *c, struct strbuf *warnings)
{
    if (sheet_column_is_open(c) && c->text_line && c->has_digits)
        strbuf_printf(warnings,
                      "The column \"%.*s\" is text, because its cell in line %d is not a plain number.\n",
                      (int)c->name.n, (const char *)c->name.p, c->text_line);
    if (c->takes & SCHEMA_TAKES_TIME && c->has_digits)
        strbuf_printf(warnings,
                      "The column \"%.*s\" holds dates or times, so its numbers count the schema's unit from "
                      "1970 or from midnight.\n",
                      (int)c->name.n, (const char *)c->name.p);
    if (c->takes & (SCHEMA_TAKES_BASE64 | SCHEMA_TAKES_LATIN1))
        strbuf_printf(warnings, "The column \"%.*s\" holds bytes, so its cells are read as %s.\n",
                      (int)c->name.n, (const char *)c->name.p,
                      c->takes & SCHEMA_TAKES_BASE64 ? "base64" : "one byte for each character");
}

static void sheet_report(struct upload *u, const struct sheet *s, bool records)
{
    for (int i = 0; i < s->columns_n; i++)
        if (s->columns[i].name.n) column_warn(&s->columns[i], &u->warnings);
    strbuf_add_cstr(&u->notes,
                    records ? "Each row of the CSV file is a key and a value.\n"
                            : "Each row of the CSV file is a JSON object with the names in the first row.\n");
    if (s->columns_n > 1)
        strbuf_printf(&u->notes, "Its cells are separated by %s.\n", sheet_separator_name(s->csv.separator));
    else strbuf_add_cstr(&u->notes, "It has one column.\n");
    if (s->index)
        strbuf_printf(&u->notes, "The first column has no name, and %s.\n",
                      s->index == SHEET_INDEX ? "is called \"" SHEET_INDEX_NAME "\""
                                              : "is left out since it only counts the rows");
}

static const struct schema *schema_of(const struct record_line_rules *rules, struct record_line_schema *s)
{
    return s->wanted != VIEW_TEXT && record_line_has_schema(rules, s) ? remote_schema(rules->registry, s->id)
                                                                      : NULL;
}

static int csv_pass(struct pass *p)
{
    struct upload *u = p->upload;
    struct strbuf row = {0};
    struct sheet s;
    int rc = sheet_init(&s, p->text, u->separator, has_ending(u->file, ".tsv") ? '\t' : 0, p->why);
    const struct schema *schema = rc ? NULL : schema_of(&u->rules, &u->rules.value);
    for (int i = 0; schema && i < s.columns_n; i++) {
        struct sheet_column *c = &s.columns[i];
        c->takes =
            schema_field_takes(schema, u->rules.value.message, arena_strndup(&s.arena, c->name.p, c->name.n));
    }
    bool records = sheet_use_as_records(&s);
    if (rc == 0) rc = sheet_check_cells(&s, p->why);
    if (rc == 0 && !p->writing) sheet_report(u, &s, records);

    while (rc == 0 && sheet_next(&s, &row))
        rc = record_pass(p, records ? RECORD_LINE_RECORD : RECORD_LINE_JSON, strbuf_slice(&row), s.csv.row.p);
    sheet_fini(&s);
    strbuf_fini(&row);
    return rc;
}

/* ---- the whole ---- */
static int file_pass(struct upload *u, bool writing, struct outbox *to, struct strbuf *why)
{
    struct slice text = u->text;
    struct pass p = {.upload = u, .text = text, .to = to, .writing = writing, .why = why};
    bool csv = u->format == UPLOAD_CSV || (u->format == UPLOAD_AUTO && u->separator) ||
               (u->format == UPLOAD_AUTO && is_named_csv(u->file) && !json_text_is(java_trim(text), '{'));
    u->count = 0;
    u->rules.cells = csv;
    u->rules.topic = writing ? NULL : to->topic;
    u->rules.kept.bytes_max = text.n;
    u->rules.kept.replaying = writing;
    int rc = u->separator && !csv        ? pass_fail(&p, text.p, "only CSV has a separator")
             : u->format == UPLOAD_WHOLE ? record_pass(&p, RECORD_LINE_TEXT, text, text.p)
             : u->format == UPLOAD_LINES ? lines_pass(&p)
             : csv                       ? csv_pass(&p)
                                         : json_pass(&p);
    if (rc == 0 && writing) rc = pass_finish(&p);
    arena_fini(&p.checked);
    return rc;
}

int upload_messages(struct upload *u, struct record_line_schema *s, struct strbuf *out)
{
    const struct schema *schema = s->looked_up ? schema_of(&u->rules, s) : NULL;
    return schema ? schema_list_messages(schema, out) : 0;
}

static int schema_report(struct upload *u, struct record_line_schema *s, const char *part, struct strbuf *why)
{
    struct strbuf names = {0};
    int messages_n = upload_messages(u, s, &names);
    if (s->encoded) strbuf_printf(&u->notes, "The schema %s encodes the %ss", s->subject, part);
    if (s->encoded && s->message) strbuf_printf(&u->notes, " as the message %s", s->message);
    else if (s->encoded && messages_n > 1)
        strbuf_printf(&u->notes, " as its first message, %.*s, unless you choose another (--%s-message)",
                      (int)strcspn(names.s, "\n"), names.s, part);
    if (s->encoded) strbuf_add_cstr(&u->notes, ".\n");
    strbuf_fini(&names);

    if (s->bare && record_line_has_schema(&u->rules, s))
        strbuf_printf(
            &u->warnings,
            "The topic has the schema %s. Consumers that expect it will fail on %ss without a schema.\n",
            s->subject, part);
    if (!s->message || !u->count || (s->encoded && messages_n)) return 0;
    strbuf_printf(why,
                  "a message is chosen (--%s-message), but no Protobuf schema of the topic encodes the %ss",
                  part, part);
    return ERR_FORMAT;
}

static int upload_report(struct upload *u, struct strbuf *why)
{
    struct slice array;
    bool csv = is_named_csv(u->file);
    if (u->format == UPLOAD_LINES && (csv || text_is_array(u->text, &array)))
        strbuf_printf(&u->warnings,
                      "Each line is a value, although the file is %s. To read its %s, have the format "
                      "detected (--upload-format auto).\n",
                      csv ? "CSV" : "a JSON array", csv ? "rows" : "elements");
    int rc = schema_report(u, &u->rules.key, "key", why);
    return rc ? rc : schema_report(u, &u->rules.value, "value", why);
}

int upload_decode(struct upload *u, struct slice file, struct strbuf *why)
{
    struct strbuf problem = {0};
    const char *encoding = u->encoding ? u->encoding : text_marked_encoding(file);
    int rc = text_decode_in_place(file, u->encoding, &u->converted, &u->text, &problem);
    if (rc) strbuf_printf(why, "line %s, or choose its encoding (--encoding)", strbuf_cstr(&problem));
    else if (u->file) strbuf_printf(&u->notes, "The file is read as %s.\n", encoding ? encoding : "UTF-8");
    strbuf_fini(&problem);
    return rc;
}

int upload_check(struct upload *u, struct outbox *to, struct strbuf *why)
{
    u->rules.key.subject = arena_printf(&u->arena, "%s-key", to->topic);
    u->rules.value.subject = arena_printf(&u->arena, "%s-value", to->topic);
    int rc = file_pass(u, false, to, why);
    if (rc == 0) rc = upload_report(u, why);
    if (rc) strbuf_reset(&u->notes);
    return rc;
}

int upload_write(struct upload *u, struct outbox *to, struct strbuf *why)
{
    to->interrupted = u->interrupted;
    to->arg = u->arg;
    int rc = file_pass(u, true, to, why);
    if (rc == 0) return 0;

    struct strbuf problem = {0};
    if (outbox_settle(to, &problem)) strbuf_printf(why, "; %s", strbuf_cstr(&problem));
    strbuf_fini(&problem);
    return rc;
}

void upload_fini(struct upload *u)
{
    for (size_t i = 0; i < UPLOAD_SAMPLES; i++) strbuf_fini(&u->samples[i]);
    strbuf_fini(&u->converted);
    strbuf_fini(&u->rules.kept.results);
    strbuf_fini(&u->notes);
    strbuf_fini(&u->warnings);
    arena_fini(&u->arena);
}
