#include "console/reading.h"
#include "os/blocking.h"
#include "records/send_back.h"
#include "records/shortlist.h"

#define TOPICS_MAX 50
#define SLICE_MS 300
#define ROUND_MS_MAX 1000
#define RECORDS_MAX 200
#define LISTED_BYTES 2048      /* of each key and value in a list */
#define OPENED_BYTES (1 << 20) /* of a single record's */
#define DOWNLOAD_BYTES (1 << 20)
#define PROBLEMS_MAX 5

/* ---- the request ---- */
static void topics_read(struct reading *r, enum role role)
{
    struct ask *a = r->ask;
    json_t *names = json_object_get(a->body, "topics");
    size_t n = json_array_size(names);
    if (!n || n > TOPICS_MAX) ask_fail(a, 400, "choose 1 to %d topics", TOPICS_MAX);
    r->scan.topics = arena_zalloc(&a->arena, TOPICS_MAX, sizeof *r->scan.topics);
    for (size_t i = 0; i < n && !a->status; i++) {
        struct scan_topic *t = &r->scan.topics[r->scan.topics_n++];
        t->name = ask_topic(a, json_string_value(json_array_get(names, i)), role);
        t->mask = person_mask(&a->person, a->console->setup, a->cluster->setup, t->name, &a->arena);
        command_line_option(&r->command, "--topic", t->name);
    }
}

static const char *option_read(struct reading *r, const char *option, const char *otherwise)
{
    const char *text = ask_text(r->ask, option + 2, otherwise);
    if (strcmp(text, otherwise) != 0) command_line_option(&r->command, option, text);
    return text;
}

static void options_read(struct reading *r, bool forward)
{
    struct ask *a = r->ask;
    struct scan *s = &r->scan;
    const char *from = ask_text(a, "from", "newest");
    s->from = strcmp(from, "end") == 0                 ? SCAN_END
              : forward || strcmp(from, "newest") != 0 ? SCAN_OLDEST
                                                       : SCAN_NEWEST;
    s->partition =
        *option_read(r, "--partition", "") ? (int32_t)ask_number(a, "partition", -1, 0, INT32_MAX) : -1;
    if (strcmp(from, "offset") == 0 && *option_read(r, "--offset", "")) {
        s->from = SCAN_OFFSET;
        s->position = ask_number(a, "offset", 0, 0, INT64_MAX);
    } else if (strcmp(from, "time") == 0) {
        s->from = SCAN_TIME;
        if (!filter_time(option_read(r, "--time", ""), &s->position))
            ask_fail(a, 400, "choose a time to start at");
    }
    s->uncommitted = ask_flag(a, "uncommitted");
    if (s->uncommitted) command_line_words(&r->command, "--uncommitted");
    if (!record_view_format_parse(option_read(r, "--key-format", "auto"), &r->view.parts[VIEW_KEY].wanted) ||
        !record_view_format_parse(option_read(r, "--value-format", "auto"),
                                  &r->view.parts[VIEW_VALUE].wanted) ||
        !record_view_format_parse(option_read(r, "--header-format", "auto"),
                                  &r->view.parts[VIEW_HEADER].wanted))
        ask_fail(a, 400, "the formats are " VIEW_FORMAT_NAMES);
    if (!a->status) r->filter = filter_new(option_read(r, "--search", ""), &a->why);
    ask_ok(a, r->filter ? 0 : ERR_FORMAT);
}

/* ---- cursors ---- */
static void lane_resume(struct reading *r, struct scan_lane *l, json_t *range)
{
    json_int_t first = 0, end = 0; /* a partition that was added since has no range */
    if (range && (json_unpack(range, "[II]", &first, &end) || first < -1 || first > end))
        ask_fail(r->ask, 400, "the cursor is invalid");
    if (first < 0) return;
    l->first = first;
    l->end = end;
    if (l->problem && first == end && r->scan.from != SCAN_END) l->problem = NULL;
    if (l->problem || (first == end && r->scan.from != SCAN_END)) return;
    l->end = r->scan.from == SCAN_END ? l->log_end : min_i64(end, l->log_end);
    l->first = min_i64(max_i64(first, l->log_start), l->end);
    r->expired += max_i64(l->first - first, 0);
}

static void ranges_resume(struct reading *r, json_t *cursor)
{
    r->looked = json_integer_value(json_object_get(cursor, "looked")) & (INT64_MAX / 2);
    for (size_t i = 0; i < r->scan.topics_n; i++) {
        const struct scan_topic *t = &r->scan.topics[i];
        json_t *kept = json_array_get(json_object_get(cursor, "topics"), i);
        char id[UUID_TEXT_BYTES];
        uuid_format(t->id, id);
        if (!slice_eq_cstr(slice_cstr(json_string_value(json_object_get(kept, "id"))), id))
            ask_fail(r->ask, 409, "topic %s was deleted and created again", t->name);
        for (int32_t p = 0; p < t->lanes_n; p++)
            lane_resume(r, &t->lanes[p], json_array_get(json_object_get(kept, "ranges"), (size_t)p));
    }
}

static int64_t reading_looked(const struct reading *r)
{
    return r->looked + (r->remaining - scan_remaining(&r->scan));
}

json_t *reading_cursor(const struct reading *r)
{
    json_t *topics = json_array();
    for (size_t i = 0; i < r->scan.topics_n; i++) {
        const struct scan_topic *t = &r->scan.topics[i];
        json_t *ranges = json_array();
        char id[UUID_TEXT_BYTES];
        uuid_format(t->id, id);
        for (int32_t p = 0; p < t->lanes_n; p++)
            json_array_append_new(
                ranges, json_pack("[II]", (json_int_t)t->lanes[p].first, (json_int_t)t->lanes[p].end));
        json_array_append_new(topics, json_pack("{s:s, s:o}", "id", id, "ranges", ranges));
    }
    return json_pack("{s:I, s:o}", "looked", (json_int_t)reading_looked(r), "topics", topics);
}

/* ---- the whole ---- */
bool reading_open(struct reading *r, struct ask *a, enum role role, bool forward)
{
    json_t *cursor = json_object_get(a->body, "cursor");
    memset(r, 0, sizeof *r);
    r->ask = a;
    command_line_init(&r->command, a, "records");
    command_line_registry(&r->command);
    topics_read(r, role);
    options_read(r, forward);
    r->view.registry = link_registry(a);
    r->scan.round_ms_max = ROUND_MS_MAX;
    r->scan.caller = link_caller(a);
    int64_t began_ms = os_now_mono_ms();
    if (a->status || !ask_ok(a, scan_open(&r->scan, &a->why))) return false;
    if (json_is_object(cursor)) ranges_resume(r, cursor);
    r->remaining = scan_remaining(&r->scan);
    /* With a distant cluster, opening must not take most of the time. */
    r->until_ms = os_now_mono_ms() + SLICE_MS + min_i64(4 * (os_now_mono_ms() - began_ms), 2000);
    return !a->status;
}

bool reading_goes_on(struct reading *r)
{
    if (os_now_mono_ms() >= r->until_ms) r->scan.ending = true;
    return !ask_abandoned(r->ask);
}

static void progress_put(struct reading *r)
{
    const struct scan *s = &r->scan;
    json_t *problems = json_array();
    bool more = false;
    int unreadable = 0;
    int64_t undecided = filter_undecided(r->filter);
    for (const struct scan_lane *l = s->lanes; l < s->lanes + s->lanes_n; l++) {
        undecided -= l->unsettled; /* the next request counts them again */
        more |= !l->problem && l->first < l->end;
        if (l->problem && unreadable++ < PROBLEMS_MAX)
            json_array_append_new(
                problems, json_of_text(slice_cstr(arena_printf(&r->ask->arena, "%s-%d: %s", l->topic->name,
                                                               l->partition, l->problem))));
    }
    ask_put(r->ask, "{s:o, s:b, s:i, s:o}", "cursor", reading_cursor(r), "more", more, "unreadable",
            unreadable, "problems", problems);
    ask_put(r->ask, "{s:o, s:o, s:o}", "looked", json_of_count(reading_looked(r)), "remaining",
            json_of_count(scan_remaining(s)), "reached_ms", json_of_count(scan_reached_ms(s)));
    ask_put(r->ask, "{s:o, s:o, s:o}", "undecided", json_of_count(undecided), "withheld",
            json_of_count(s->withheld), "expired", json_of_count(r->expired));
}

void reading_close(struct reading *r)
{
    if (!r->ask->status) progress_put(r);
    filter_free(r->filter);
    record_view_fini(&r->view);
    for (size_t i = 0; i < r->scan.topics_n; i++) mask_fini(r->scan.topics[i].mask);
    scan_close(&r->scan);
}

/* To the record at the offset that was asked for. */
static void reading_narrow(struct reading *r)
{
    for (struct scan_lane *l = r->scan.lanes; l < r->scan.lanes + r->scan.lanes_n; l++)
        if (l->first < l->end) l->end = l->first + (l->first == r->scan.position);
    r->remaining = scan_remaining(&r->scan);
    command_line_words(&r->command, "--max-records 1");
}

/* ---- a page of records ---- */
static json_t *names_of(const char *(*name)(size_t index))
{
    json_t *names = json_array();
    for (size_t i = 0; name(i); i++) json_array_append_new(names, json_string(name(i)));
    return names;
}

void reading_page(struct ask *a)
{
    struct reading r;
    bool one = ask_flag(a, "one");
    size_t limit = one ? 1 : (size_t)ask_number(a, "limit", 50, 1, RECORDS_MAX);
    if (reading_open(&r, a, ROLE_SEE, false)) {
        struct shortlist list = {.scan = &r.scan,
                                 .filter = r.filter,
                                 .view = &r.view,
                                 .limit = limit,
                                 .part_bytes_max = one ? OPENED_BYTES : LISTED_BYTES};
        r.view.spelling = SCHEMA_AS_SHOWN;
        if (one) reading_narrow(&r);
        while (reading_goes_on(&r) && scan_round(&r.scan, shortlist_visit, &list)) continue;
        shortlist_end(&list);
        strbuf_add_char(&a->data, '[');
        for (size_t i = 0; i < list.n; i++) strbuf_printf(&a->data, "%s%s", i ? "," : "", list.v[i].json.s);
        strbuf_add_char(&a->data, ']');
        shortlist_fini(&list);
        ask_put(a, "{s:o, s:o}", "origin_headers", names_of(send_back_origin_header), "failure_prefixes",
                names_of(send_back_failure_prefix));
    }
    reading_close(&r);
}

/* ---- the number of matches ---- */
struct counting {
    struct reading reading;
    int64_t found;
};

static void count_visit(void *arg, struct scan_lane *lane, const struct record *record)
{
    struct counting *c = arg;
    record_view_set(&c->reading.view, lane->topic->name, lane->partition, record, lane->topic->mask);
    c->found += filter_passes(c->reading.filter, &c->reading.view);
}

void reading_count(struct ask *a)
{
    struct counting c = {0};
    if (reading_open(&c.reading, a, ROLE_SEE, true)) {
        while (reading_goes_on(&c.reading) && scan_round(&c.reading.scan, count_visit, &c)) continue;
        ask_put(a, "{s:o}", "found", json_of_count(c.found));
    }
    reading_close(&c.reading);
}

/* ---- whole records, in no order across partitions ---- */
static void download_visit(void *arg, struct scan_lane *lane, const struct record *record)
{
    struct reading *r = arg;
    struct strbuf *out = &r->ask->data;
    record_view_set(&r->view, lane->topic->name, lane->partition, record, lane->topic->mask);
    if (out->n > DOWNLOAD_BYTES) scan_leave(&r->scan, lane, record->offset);
    else if (filter_passes(r->filter, &r->view)) {
        if (out->n > 1) strbuf_add_char(out, ',');
        record_view_print(&r->view, SIZE_MAX, out);
    }
}

void reading_download(struct ask *a)
{
    struct reading r;
    if (reading_open(&r, a, ROLE_SEE, true)) {
        if (ask_flag(a, "one")) reading_narrow(&r);
        const char *command = command_line_show(&r.command);
        bool begins = !json_is_object(json_object_get(a->body, "cursor"));
        bool wanted = !ask_flag(a, "preview") && (!begins || audit_begin(a, "download", command));
        strbuf_add_char(&a->data, '[');
        while (wanted && a->data.n <= DOWNLOAD_BYTES && reading_goes_on(&r))
            wanted = scan_round(&r.scan, download_visit, &r);
        strbuf_add_char(&a->data, ']');
    }
    reading_close(&r);
}
