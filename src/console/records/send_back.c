#include "records/send_back.h"
#include "base/text.h"
#include "base/topic_name.h"
#include "schema/octets.h"

#include <stdlib.h>

#define TARGETS_MAX 200
#define FLUSH_BYTES (4 << 20)
#define CLOCK_AHEAD_MS_MAX 3600000 /* the default of message.timestamp.after.max.ms */
#define SOURCE_HEADER "moldau-sent-back-from"

static const struct convention {
    const char *topic, *partition, *offset;
    bool binary;        /* the numbers are big-endian, not digits */
    bool drops_headers; /* a letter has none of its record's */
} conventions[] = {
    /* Spring Kafka's retry topics; Spring Kafka and moldau listen; Spring Cloud Stream */
    {"kafka_original-topic", "kafka_original-partition", "kafka_original-offset", true, false},
    {"kafka_dlt-original-topic", "kafka_dlt-original-partition", "kafka_dlt-original-offset", true, false},
    {"x-original-topic", "x-original-partition", "x-original-offset", true, false},
    /* Share groups; Kafka Connect; Kafka Streams; SmallRye and Quarkus */
    {"__dlq.errors.topic", "__dlq.errors.partition", "__dlq.errors.offset", false, true},
    {"__connect.errors.topic", "__connect.errors.partition", "__connect.errors.offset", false, false},
    {"__streams.errors.topic", "__streams.errors.partition", "__streams.errors.offset", false, false},
    {"dead-letter-topic", "dead-letter-partition", "dead-letter-offset", false, false},
};

/* Where a letter says that its record lies. What it does not say is null or -1. */
struct origin {
    struct slice topic;
    int64_t partition, offset;
    bool drops_headers;
};

/* They describe the failure. A consumer that saw them again would take its retries as used up. */
static const char *const failure_prefixes[] = {
    "kafka_original-",  "kafka_exception-",     "kafka_dlt-",        "retry_topic-",
    "x-original-topic", "x-original-partition", "x-original-offset", "x-original-timestamp",
    "x-exception-",     "__dlq.errors.",        "__connect.errors.", "__streams.errors.",
    "dead-letter-",     "moldau_dlt-",          "delayed-retry-",    "deserialization-failure-",
    SOURCE_HEADER};

const char *send_back_origin_header(size_t index)
{
    return index < NELEMS(conventions) ? conventions[index].topic : NULL;
}

const char *send_back_failure_prefix(size_t index)
{
    return index < NELEMS(failure_prefixes) ? failure_prefixes[index] : NULL;
}

static bool is_failure_header(struct slice name)
{
    for (size_t i = 0; i < NELEMS(failure_prefixes); i++)
        if (slice_eq_cstr(slice_of(name.p, min_size(name.n, strlen(failure_prefixes[i]))),
                          failure_prefixes[i]))
            return true;
    return false;
}

static int64_t header_number(const struct record *r, const char *name, size_t binary_bytes)
{
    struct slice bytes = record_view_header_bytes(r, name);
    int64_t n = -1;
    if (binary_bytes && bytes.n == binary_bytes)
        n = bytes.n == 4 ? (int32_t)load_be32(bytes.p) : (int64_t)load_be64(bytes.p);
    else if (!text_i64(bytes, &n)) n = -1;
    return max_i64(n, -1);
}

/* Returns the place of the last failure. Earlier headers may be inherited from another record. A
 * retry or dead-letter topic stands for the topic before it. The page's failureOf has the same rule. */
static struct origin origin_of(const struct record *r)
{
    const struct convention *chosen = NULL;
    struct record own = *r; /* without the inherited headers */
    struct slice rest = r->headers, topic = {0}, name, value;
    while (r->headers_n && record_header_next(&rest, &name, &value))
        for (const struct convention *c = conventions; c < conventions + NELEMS(conventions); c++) {
            if (!value.n || !slice_eq_cstr(name, c->topic) || topic_name_is_failure_of(value, topic))
                continue;
            if (chosen) own.headers = rest;
            chosen = c;
            topic = value;
        }
    if (!chosen) return (struct origin){.partition = -1, .offset = -1};
    return (struct origin){topic, header_number(&own, chosen->partition, chosen->binary ? 4 : 0),
                           header_number(&own, chosen->offset, chosen->binary ? 8 : 0),
                           chosen->drops_headers};
}

static struct send_back_target *target_of(struct send_back *b, struct slice topic, const char *problem);

static void letter_count(struct send_back *b, struct send_back_target *t, struct send_back_choice letter)
{
    if (!t->count++) t->first = letter;
    if (t->problem && !b->is_selection) b->progress.partitions[letter.partition].skipped++;
}

/* If such a letter ended the run, each further run would repeat the letters before it, and end there too. */
static void letter_refused_cb(struct producer *p, const struct producer_record *copy, int16_t error)
{
    struct send_back_target *t = CONTAINER_OF(p, struct send_back_target, outbox.producer);
    const char *source = (const char *)copy->headers[copy->headers_n - 1].value.p;
    const char *problem = error == KERR_MESSAGE_TOO_LARGE || error == KERR_RECORD_LIST_TOO_LARGE
                              ? "they are too large for their topic"
                              : "their topic refuses them, as a compacted one does without a key";
    struct send_back_choice letter;
    bool parsed = send_back_choice_parse(strchr(source, ':') + 1, &letter);
    ASSERT(parsed);
    t->count--;
    letter_count(t->owner, target_of(t->owner, (struct slice){0}, problem), letter);
}

static const char *target_open(struct send_back *b, struct send_back_target *t)
{
    struct strbuf why = {0};
    const char *problem = b->refuse ? b->refuse(b->arg, t->topic) : NULL;
    if (strcmp(t->topic, b->scan->topics[0].name) == 0) problem = "this is the topic that they are in";
    if (problem) return problem;
    int rc = outbox_open(&t->outbox, b->scan->caller, t->topic, &why);
    t->owner = b;
    t->outbox.producer.conf.refused = letter_refused_cb;
    if (rc) problem = arena_printf(&b->scan->arena, "%s", strbuf_cstr(&why));
    if (rc && rc != ERR_UNKNOWN_TOPIC_OR_PARTITION && rc != ERR_TOPIC_AUTHORIZATION_FAILED &&
        rc != ERR_INVALID_TOPIC_EXCEPTION) {
        strbuf_add_cstr(b->why, problem);
        b->rc = rc;
    }
    strbuf_fini(&why);
    return problem;
}

/* Records without a target are counted by their problem. */
static struct send_back_target *target_of(struct send_back *b, struct slice topic, const char *problem)
{
    struct send_back_target **to = &b->targets;
    for (; *to; to = &(*to)->next)
        if (problem ? (*to)->problem == problem : slice_eq_cstr(topic, (*to)->topic)) return *to;
    if (!problem) {
        struct strbuf why = {0};
        int rc = topic_name_check(topic, &why);
        strbuf_fini(&why);
        if (rc) return target_of(b, topic, "the name of their topic is invalid");
        if (b->targets_n >= TARGETS_MAX) return target_of(b, topic, "they come from more than 200 topics");
    }
    struct send_back_target *t = *to = arena_zalloc(&b->scan->arena, 1, sizeof *t);
    b->targets_n++;
    t->first.partition = -1;
    t->topic = problem ? "" : arena_strndup(&b->scan->arena, topic.p, topic.n);
    t->problem = problem ? problem : target_open(b, t);
    return t;
}

static void letter_post(struct outbox *o, const struct scan_lane *lane, int64_t letter_offset,
                        const struct record *r, int64_t partition)
{
    struct arena *a = &o->arena;
    struct slice rest = r->headers, name, value;
    struct producer_record copy = {
        .partition = partition >= 0 && partition < o->partitions_n ? (int32_t)partition : -1,
        .time_ms = -1,
        .key = arena_slice_dup(a, r->key),
        .value = arena_slice_dup(a, r->value),
        .headers = arena_zalloc(a, (size_t)r->headers_n + 1, sizeof *copy.headers)};
    while (r->headers_n && record_header_next(&rest, &name, &value))
        if (!is_failure_header(name))
            copy.headers[copy.headers_n++] =
                (struct record_header){arena_slice_dup(a, name), arena_slice_dup(a, value)};
    const char *source =
        arena_printf(a, "%s:%d:%lld", lane->topic->name, lane->partition, (long long)letter_offset);
    copy.headers[copy.headers_n++] = (struct record_header){slice_cstr(SOURCE_HEADER), slice_cstr(source)};
    outbox_add(o, &copy);
}

static int choice_cmp(const void *a, const void *b)
{
    const struct send_back_choice *x = a, *y = b;
    if (x->partition != y->partition) return x->partition < y->partition ? -1 : 1;
    return (x->offset > y->offset) - (x->offset < y->offset);
}

/* Returns why the letter cannot stand for its record, or NULL if it can. */
static const char *letter_flaw(const struct send_back *b, const struct record *r, const struct origin *from)
{
    if (!r->key.p && !r->value.p)
        return "they have neither key nor value, and their originals cannot be read";
    if (!r->value.p && (from->drops_headers || record_view_header_bytes(r, "moldau_dlt-value-too-large").p ||
                        record_view_header_bytes(r, "deserialization-failure-data").p ||
                        record_view_header_bytes(r, "deserialization-failure-value-data").p))
        return "their values may have been dropped and their originals cannot be read, so the copies would "
               "be "
               "tombstones";
    return from->drops_headers && !b->to
               ? "a share group keeps no headers and their originals cannot be read; to "
                 "send just their keys and values, name the topic (--to)"
               : NULL;
}

static bool part_matches(struct slice kept, struct slice original)
{
    return !kept.p || (original.p && slice_eq(kept, original));
}

/* Anybody can write a letter's headers, and the topic may have been created again. So a record counts as the
 * original only if it has all that the letter has kept. If that is nothing, it must be the older of the two,
 * unless a person has chosen the letter and a clock can explain the difference. */
static const struct record *original_of(struct send_back *b, const struct record *letter,
                                        const struct origin *from, const char **flaw)
{
    struct strbuf name = {0};
    const struct record *r = NULL;
    bool is_named = from->partition >= 0 && from->partition <= INT32_MAX && from->offset >= 0 &&
                    from->offset < INT64_MAX && topic_name_check(from->topic, &name) == 0;
    strbuf_add_slice(&name, from->topic);
    if (is_named && (!b->may_read || b->may_read(b->arg, strbuf_cstr(&name))))
        b->rc = originals_get(&b->originals, from->topic, (int32_t)from->partition, from->offset, &r, b->why);
    strbuf_fini(&name);

    if (!r || !part_matches(letter->key, r->key) || !part_matches(letter->value, r->value)) return NULL;
    if (letter->key.p || letter->value.p || r->time_ms <= letter->time_ms) return r;
    if (r->time_ms - CLOCK_AHEAD_MS_MAX > letter->time_ms) return NULL;
    *flaw = "they have neither key nor value, and are older than the records that they name; if a "
            "producer's clock was ahead, choose them (--record)";
    return b->chosen ? r : NULL;
}

static void letter_visit(void *arg, struct scan_lane *lane, const struct record *r)
{
    struct send_back *b = arg;
    const struct send_back_choice here = {lane->partition, r->offset};
    if (b->rc || (b->chosen && !bsearch(&here, b->chosen, b->chosen_n, sizeof here, choice_cmp))) return;
    b->found_n++;
    record_view_set(b->view, lane->topic->name, lane->partition, r, lane->topic->mask);
    if (!filter_passes(b->filter, b->view)) return;

    const struct origin from = origin_of(r);
    struct slice topic = b->to ? slice_cstr(b->to) : from.topic;
    const char *flaw = letter_flaw(b, r, &from);
    const struct record *original = flaw || from.drops_headers ? original_of(b, r, &from, &flaw) : NULL;
    const char *problem = flaw && !original ? flaw : !topic.n ? "no header says where they came from" : NULL;
    bool needs_to = from.drops_headers && !original;
    if (!problem && !needs_to && b->plain.partitions && slice_eq(topic, from.topic) &&
        r->offset < b->plain.partitions[lane->partition].offset)
        problem = "a run without a named topic has passed them; to send them again, choose them (--record)";
    struct send_back_target *t = target_of(b, topic, problem);
    letter_count(b, t, here);
    if (!b->execute || t->problem || b->rc) return;

    letter_post(&t->outbox, lane, r->offset, original ? original : r, b->to ? -1 : from.partition);
    /* Small letters can stand for large originals. */
    if (t->outbox.arena.total_bytes > FLUSH_BYTES) b->rc = outbox_flush(&t->outbox, b->why);
}

bool send_back_choice_parse(const char *text, struct send_back_choice *out)
{
    size_t n = strcspn(text, ":");
    return text[n] && text_i64(slice_of(text, n), &out->partition) &&
           text_i64(slice_cstr(text + n + 1), &out->offset) && out->partition >= 0 && out->offset >= 0 &&
           out->offset < INT64_MAX;
}

static void lanes_choose(struct send_back *b)
{
    qsort(b->chosen, b->chosen_n, sizeof *b->chosen, choice_cmp);
    const struct send_back_choice *c = b->chosen, *end = c + b->chosen_n;
    for (struct scan_lane *l = b->scan->lanes; l < b->scan->lanes + b->scan->lanes_n; l++) {
        const struct send_back_choice *first = c;
        while (c < end && c->partition == l->partition) c++;
        if (c > first) l->end = min_i64(l->end, c[-1].offset + 1);
        else l->problem = NULL;
        l->first = c > first ? min_i64(max_i64(l->first, first->offset), l->end) : l->end;
    }
}

/* Storing the start at once shows that the login may do that, before anything is written. */
static int lanes_resume(struct send_back *b, struct strbuf *why)
{
    struct scan *s = b->scan;
    size_t start = why->n;
    int rc = b->to ? progress_load(&b->plain, s, NULL, why) : 0;
    if (rc == ERR_GROUP_AUTHORIZATION_FAILED)
        octets_truncate(why, start); /* so this login has made no such run */
    if (rc == 0 || rc == ERR_GROUP_AUTHORIZATION_FAILED) rc = progress_load(&b->progress, s, b->to, why);
    for (size_t i = 0; rc == 0 && i < s->lanes_n; i++) {
        struct scan_lane *l = &s->lanes[i];
        const struct progress_partition *p = &b->progress.partitions[i];
        if (p->offset < 0 || !progress_covers(s, l)) continue;
        b->has_earlier_run = true;
        b->earlier_skipped += p->skipped;
        if (p->offset > l->log_end) {
            strbuf_printf(
                why, "the last run ended beyond the end of %s-%d; delete the group %s, or choose the letters",
                l->topic->name, l->partition, b->progress.group);
            rc = ERR_INVALID_REQUEST;
        } else if (b->is_planned && p->offset > l->first) {
            strbuf_add_cstr(why, "another run has sent letters back since the preview");
            rc = ERR_BUSY;
        } else l->first = max_i64(l->first, p->offset);
    }
    return rc || !b->execute ? rc : progress_store(&b->progress, s, why);
}

int send_back_begin(struct send_back *b, struct strbuf *why)
{
    b->originals.caller = b->scan->caller;
    b->is_selection |= b->chosen != NULL;
    if (b->chosen) lanes_choose(b);
    return b->is_selection ? 0 : lanes_resume(b, why);
}

void send_back_describe_progress(const struct send_back *b, struct strbuf *out)
{
    if (b->is_selection) return;
    strbuf_add_cstr(out, b->has_earlier_run
                             ? "This continues where the last run ended."
                             : "No earlier run is known, so this begins with the oldest letter.");
    if (b->earlier_skipped)
        strbuf_printf(out, " Letters that earlier runs have skipped: %lld.", (long long)b->earlier_skipped);
}

int send_back_round(struct send_back *b, struct strbuf *why)
{
    b->why = why;
    bool more = scan_round(b->scan, letter_visit, b);
    size_t wanted_n = 0;
    for (size_t i = 0; !more && i < b->chosen_n; i++)
        wanted_n += !i || choice_cmp(&b->chosen[i - 1], &b->chosen[i]);
    if (b->rc == 0 && wanted_n > b->found_n) {
        target_of(b, (struct slice){0}, "they do not exist, or cannot be read")->count +=
            (int64_t)(wanted_n - b->found_n);
        b->found_n = wanted_n;
    }
    int64_t stored = b->written;
    b->written = 0;
    for (struct send_back_target *t = b->targets; t; t = t->next) {
        if (b->rc == 0 && !t->problem) b->rc = outbox_flush(&t->outbox, why);
        b->written += t->outbox.written;
    }
    if (b->rc == 0 && more && b->execute && !b->is_selection)
        b->rc = progress_store(&b->progress, b->scan, why);
    if (b->rc && !b->is_selection && b->written > stored)
        strbuf_printf(why, "; the next run repeats the last %lld letters", (long long)(b->written - stored));
    return b->rc ? b->rc : more;
}

void send_back_fini(struct send_back *b)
{
    for (struct send_back_target *t = b->targets; t; t = t->next) outbox_close(&t->outbox);
    originals_fini(&b->originals);
}
