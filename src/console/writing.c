/* Producing, uploading, and sending dead letters back. With "preview", each tells what it would do. */
#include "console/reading.h"
#include "console/staging.h"
#include "records/send_back.h"
#include "records/sheet.h"
#include "records/upload.h"

#define CHOSEN_MAX 2000

static void written_put(struct ask *a, const char *action, int64_t written)
{
    a->changes = true;
    ask_put(a, "{s:o}", "written", json_of_count(written));
    audit_end(a, action, arena_printf(&a->arena, "records written: %lld", (long long)written));
}

static bool flag_read(struct command_line *c, const char *option)
{
    if (ask_flag(c->ask, option + 2)) command_line_words(c, option);
    return ask_flag(c->ask, option + 2);
}

static const char *text_read(struct command_line *c, const char *option)
{
    const char *text = ask_text(c->ask, option + 2, NULL);
    command_line_option(c, option, text);
    return text;
}

bool writing_is_barred(const char *topic)
{
    static const char *const never[] = {"_schemas", "__consumer_offsets", "__transaction_state",
                                        "__share_group_state", "__remote_log_metadata"};
    for (size_t i = 0; i < NELEMS(never); i++)
        if (strcmp(topic, never[i]) == 0) return true;
    return false;
}

/* A record in such a topic changes the state of a broker, a registry or another service. */
static const char *internal_refusal(const struct ask *a, const char *topic)
{
    if (writing_is_barred(topic)) return "the console does not write to this internal topic";
    return *topic == '_' && ask_role(a, topic) < ROLE_ADMINISTER
               ? "writing to an internal topic, whose name begins with _, needs the role \"administer\""
               : NULL;
}

struct schema_rights {
    struct ask *ask;
    int32_t allowed_id; /* the last one, or -1 */
};

/* The reason why a record does not fit a schema names that schema's fields. */
static bool schema_may_use_cb(void *arg, const char *subject, int32_t id)
{
    struct schema_rights *r = arg;
    if (id < 0 || (subject && *subject == ':')) return ask_role(r->ask, id < 0 ? subject : "");
    if (id != r->allowed_id && subjects_show_id(r->ask, id)) r->allowed_id = id;
    return id == r->allowed_id;
}

static enum record_view_format format_read(struct command_line *c, const char *option)
{
    const char *name = ask_text(c->ask, option + 2, "auto");
    enum record_view_format format = VIEW_AUTO;
    if (!record_view_format_parse(name, &format)) ask_fail(c->ask, 400, "the formats are " VIEW_FORMAT_NAMES);
    if (format != VIEW_AUTO) command_line_option(c, option, name);
    return format;
}

static void upload_options_read(struct command_line *c, struct upload *u)
{
    const char *format = ask_text(c->ask, "upload-format", "auto");
    command_line_option(c, "--upload", u->file ? u->file : "/dev/stdin");
    const char *separator = text_read(c, "--separator");
    if (separator && !sheet_separator_parse(separator, &u->separator))
        ask_fail(c->ask, 400, "the separators are , ; | and tab");
    u->encoding = text_read(c, "--encoding");
    u->rules.key.message = text_read(c, "--key-message");
    u->rules.value.message = text_read(c, "--value-message");
    if (flag_read(c, "--values")) u->format = UPLOAD_LINES;
    else if (!upload_format_parse(format, &u->format))
        ask_fail(c->ask, 400, "the formats are " UPLOAD_FORMAT_NAMES);
    else if (u->format != UPLOAD_AUTO) command_line_option(c, "--upload-format", format);
    u->rules.keep_partitions = flag_read(c, "--keep-partitions");
    u->rules.keep_timestamps = flag_read(c, "--keep-timestamps");
    u->rules.key.wanted = format_read(c, "--key-format");
    u->rules.value.wanted = format_read(c, "--value-format");
}

static json_t *messages_of(struct upload *u, struct record_line_schema *s)
{
    struct strbuf names = {0};
    (void)upload_messages(u, s, &names);
    json_t *text = json_of_text(slice_cstr(strbuf_cstr(&names)));
    strbuf_fini(&names);
    return text;
}

/* The schemas that encode the records. A preview holds only while they stay the same. */
static const char *plan_of(struct ask *a, const struct upload *u)
{
    const struct record_line_schema *key = &u->rules.key, *value = &u->rules.value;
    return arena_printf(&a->arena, "%d %d", key->encoded ? key->id : -1, value->encoded ? value->id : -1);
}

static void upload_put(struct ask *a, struct upload *u, const struct outbox *to)
{
    json_t *samples = json_array();
    for (int64_t i = 0; i < min_i64(u->count, UPLOAD_SAMPLES); i++)
        json_array_append_new(samples, json_of_text(strbuf_slice(&u->samples[i])));
    ask_put(a, "{s:o, s:i, s:o}", "count", json_of_count(u->count), "partition", to->last_partition, "offset",
            json_of_count(to->last_offset));
    ask_put(a, "{s:o, s:o, s:o}", "samples", samples, "notes", json_of_text(strbuf_slice(&u->notes)),
            "warnings", json_of_text(strbuf_slice(&u->warnings)));
    ask_put(a, "{s:s, s:{s:o, s:o}}", "plan", plan_of(a, u), "messages", "key", messages_of(u, &u->rules.key),
            "value", messages_of(u, &u->rules.value));
}

static bool upload_interrupted_cb(void *arg, int64_t written)
{
    const struct ask *a = arg;
    if (a->staged) atomic_store_explicit(&a->staged->written, written, memory_order_relaxed);
    return a->staged && (a->staged->dropped || ask_abandoned(a));
}

/* The records are a staged file, or the request's "lines". */
void writing_upload(struct ask *a)
{
    const char *topic = ask_topic(a, ask_text(a, "topic", ""), ROLE_WORK), *lines = ask_text(a, "lines", "");
    const char *planned = ask_text(a, "plan", NULL);
    bool preview = ask_flag(a, "preview");
    struct schema_rights rights = {a, -1};
    struct upload u = {.rules = {.registry = link_registry(a), .may_use = schema_may_use_cb, .arg = &rights},
                       .file = ask_text(a, "file", NULL),
                       .interrupted = upload_interrupted_cb,
                       .arg = a};
    struct command_line c;
    struct outbox to;
    if (internal_refusal(a, topic)) ask_fail(a, 403, "%s", internal_refusal(a, topic));
    command_line_init(&c, a, "records");
    command_line_registry(&c);
    command_line_option(&c, "--topic", topic);
    upload_options_read(&c, &u);
    if (preview && !u.file) c.input = lines;
    const char *command = command_line_show(&c);
    struct caller *caller = link_caller(a);
    if (!caller || (!preview && !audit_begin(a, "produce", command))) return;

    struct slice file = a->staged && a->staged->bytes.n ? strbuf_slice(&a->staged->bytes) : slice_cstr(lines);
    if (ask_ok(a, outbox_open(&to, caller, topic, &a->why)) && ask_ok(a, upload_decode(&u, file, &a->why)) &&
        ask_ok(a, upload_check(&u, &to, &a->why))) {
        if (planned && strcmp(planned, plan_of(a, &u)) != 0)
            ask_fail(a, 409, "the topic's schema has changed since the preview");
        else if (!preview) ask_ok(a, upload_write(&u, &to, &a->why));
    }
    upload_put(a, &u, &to);
    if (!preview) written_put(a, "produce", to.written);
    outbox_close(&to);
    upload_fini(&u);
}

/* The masks of a cluster's topics have the same fields. */
static bool mask_is_weaker(const struct mask *m, const struct mask *than)
{
    return than && (!m || (than->key && !m->key) || (than->nameless && !m->nameless));
}

static const char *target_refusal(void *arg, const char *topic)
{
    const struct reading *r = arg;
    struct ask *a = r->ask;
    if (ask_role(a, topic) < ROLE_WORK) return "you do not have the role \"work\" for that topic";
    if (internal_refusal(a, topic)) return internal_refusal(a, topic);
    const struct mask *there =
        person_mask(&a->person, a->console->setup, a->cluster->setup, topic, &a->arena);
    bool reveals = mask_is_weaker(there, r->scan.topics[0].mask);
    mask_fini(there);
    return reveals ? "what is masked here could be visible in that topic" : NULL;
}

static bool original_may_read_cb(void *arg, const char *topic)
{
    const struct ask *a = ((const struct reading *)arg)->ask;
    return ask_role(a, topic) >= ROLE_SEE &&
           !person_is_masked(&a->person, a->console->setup, a->cluster->setup);
}

static void chosen_read(struct reading *r, struct send_back *b)
{
    json_t *given = json_object_get(r->ask->body, "records");
    if (!given) return;
    if (json_array_size(given) > CHOSEN_MAX)
        ask_fail(r->ask, 400, "at most %d records can be selected", CHOSEN_MAX);
    b->chosen = arena_zalloc(&r->ask->arena, CHOSEN_MAX, sizeof *b->chosen);
    for (; b->chosen_n < json_array_size(given) && !r->ask->status; b->chosen_n++) {
        const char *text = json_string_value(json_array_get(given, b->chosen_n));
        if (!text || !send_back_choice_parse(text, &b->chosen[b->chosen_n]))
            ask_fail(r->ask, 400, "a record is named as PARTITION:OFFSET");
        command_line_option(&r->command, "--record", text);
    }
}

/* "plan" is the cursor of the records that the preview counts. With it, later ones are not sent back. */
static void letters_send(struct reading *r, struct send_back *b)
{
    struct ask *a = r->ask;
    json_t *targets = json_array();
    struct strbuf progress = {0};
    int rc = send_back_begin(b, &a->why);
    if (rc == ERR_BUSY) a->status = 409;
    send_back_describe_progress(b, &progress);
    ask_put(a, "{s:s}", "progress", strbuf_cstr(&progress));
    strbuf_fini(&progress);
    rc = rc ? rc : 1;
    r->remaining = scan_remaining(&r->scan);
    ask_put(a, "{s:o}", "plan", reading_cursor(r));
    while (rc > 0 && reading_goes_on(r)) rc = send_back_round(b, &a->why);
    ask_ok(a, rc < 0 ? rc : 0);
    for (const struct send_back_target *t = b->targets; t; t = t->next)
        json_array_append_new(targets, json_pack("{s:s, s:o, s:o}", "topic", t->topic, "count",
                                                 json_of_count(t->count), "problem",
                                                 json_of_text(slice_cstr(t->problem))));
    ask_put(a, "{s:o}", "targets", targets);
    if (b->execute) written_put(a, "send-back", b->written);
    send_back_fini(b);
}

void writing_send_back(struct ask *a)
{
    struct reading r;
    if (reading_open(&r, a, ROLE_WORK, true)) {
        struct send_back b = {.scan = &r.scan,
                              .filter = r.filter,
                              .view = &r.view,
                              .to = ask_text(a, "to", NULL),
                              .execute = !ask_flag(a, "preview"),
                              .is_selection = *ask_text(a, "search", "") || r.scan.from != SCAN_OLDEST,
                              .is_planned = json_is_object(json_object_get(a->body, "cursor")),
                              .refuse = target_refusal,
                              .may_read = original_may_read_cb,
                              .arg = &r};
        if (r.scan.topics_n != 1) ask_fail(a, 400, "records are sent back from one topic at a time");
        command_line_words(&r.command, "--send-back --execute");
        command_line_option(&r.command, "--to", b.to);
        chosen_read(&r, &b);
        const char *command = command_line_show(&r.command);
        if (!a->status && (!b.execute || audit_begin(a, "send-back", command))) letters_send(&r, &b);
    }
    reading_close(&r);
}
