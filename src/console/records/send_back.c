#include "records/send_back.h"
#include "base/text.h"
#include "base/topic_name.h"

#include <stdlib.h>

#define TARGETS_MAX 200
#define SOURCE_HEADER "moldau-sent-back-from"

static const struct convention {
    const char *topic, *partition;
    bool binary; /* the partition is four bytes, not digits */
} conventions[] = {
    {"kafka_original-topic", "kafka_original-partition", true},         /* Spring Kafka's retry topics */
    {"kafka_dlt-original-topic", "kafka_dlt-original-partition", true}, /* Spring Kafka, moldau listen */
    {"x-original-topic", "x-original-partition", true},                 /* Spring Cloud Stream */
    {"__dlq.errors.topic", "__dlq.errors.partition", false},            /* share groups */
    {"__connect.errors.topic", "__connect.errors.partition", false},
    {"__streams.errors.topic", "__streams.errors.partition", false},
    {"dead-letter-topic", "dead-letter-partition", false}, /* SmallRye, Quarkus */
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

/* Returns the topic of the last failure, or null. Earlier headers may be inherited from another record. A
 * retry or dead-letter topic stands for the topic before it. The page's failureOf has the same rule. */
static struct slice origin_of(const struct record *r, int64_t *partition)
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
    if (!chosen) return topic;

    struct slice number = record_view_header_bytes(&own, chosen->partition);
    if (chosen->binary && number.n == 4) *partition = load_be32(number.p);
    else if (!text_i64(number, partition)) *partition = -1;
    return topic;
}

static const char *target_open(struct send_back *b, struct send_back_target *t)
{
    struct strbuf why = {0};
    const char *problem = b->refuse ? b->refuse(b->arg, t->topic) : NULL;
    if (strcmp(t->topic, b->scan->topics[0].name) == 0) problem = "this is the topic that they are in";
    if (problem) return problem;
    int rc = outbox_open(&t->outbox, b->scan->caller, t->topic, &why);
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
    t->topic = problem ? "" : arena_strndup(&b->scan->arena, topic.p, topic.n);
    t->problem = problem ? problem : target_open(b, t);
    return t;
}

static void letter_post(struct outbox *o, const struct scan_lane *lane, const struct record *r,
                        int64_t partition)
{
    struct arena *a = &o->arena;
    struct slice rest = r->headers, name, value;
    struct producer_record copy = {
        .partition = partition >= 0 && partition < o->partitions_n ? (int32_t)partition : -1,
        .time_ms = -1,
        .key = arena_slice_dup(a, r->key),
        .value = arena_slice_dup(a, r->value),
        .headers = arena_zalloc(a, (size_t)r->headers_n + 1, sizeof *copy.headers)};
    while (record_header_next(&rest, &name, &value))
        if (!is_failure_header(name))
            copy.headers[copy.headers_n++] =
                (struct record_header){arena_slice_dup(a, name), arena_slice_dup(a, value)};
    const char *source =
        arena_printf(a, "%s:%d:%lld", lane->topic->name, lane->partition, (long long)r->offset);
    copy.headers[copy.headers_n++] = (struct record_header){slice_cstr(SOURCE_HEADER), slice_cstr(source)};
    producer_add(&o->producer, &copy);
}

static int choice_cmp(const void *a, const void *b)
{
    const struct send_back_choice *x = a, *y = b;
    if (x->partition != y->partition) return x->partition < y->partition ? -1 : 1;
    return (x->offset > y->offset) - (x->offset < y->offset);
}

static void letter_visit(void *arg, struct scan_lane *lane, const struct record *r)
{
    struct send_back *b = arg;
    const struct send_back_choice here = {lane->partition, r->offset};
    int64_t partition = -1;
    if (b->rc || (b->chosen && !bsearch(&here, b->chosen, b->chosen_n, sizeof here, choice_cmp))) return;
    b->found_n++;
    record_view_set(b->view, lane->topic->name, lane->partition, r, lane->topic->mask);
    if (!filter_passes(b->filter, b->view)) return;
    struct slice topic = b->to ? slice_cstr(b->to) : origin_of(r, &partition);
    const char *problem = !topic.n ? "no header says where they came from" : NULL;
    if (!r->key.p && !r->value.p)
        problem = "they have neither key nor value, so they hold no copy of the original";
    else if (!r->value.p && record_view_header_bytes(r, "moldau_dlt-value-too-large").p)
        problem = "their value was too large to be kept, so the copies would be tombstones";
    else if (!r->value.p && (record_view_header_bytes(r, "deserialization-failure-data").p ||
                             record_view_header_bytes(r, "deserialization-failure-value-data").p))
        problem = "their value could not be deserialized and was dropped, so the copies would be tombstones";
    struct send_back_target *t = target_of(b, topic, problem);
    t->count++;
    if (b->execute && !t->problem) letter_post(&t->outbox, lane, r, partition);
}

bool send_back_choice_parse(const char *text, struct send_back_choice *out)
{
    size_t n = strcspn(text, ":");
    return text[n] && text_i64(slice_of(text, n), &out->partition) &&
           text_i64(slice_cstr(text + n + 1), &out->offset) && out->partition >= 0 && out->offset >= 0 &&
           out->offset < INT64_MAX;
}

void send_back_begin(struct send_back *b)
{
    if (!b->chosen) return;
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
    b->written = 0;
    for (struct send_back_target *t = b->targets; t; t = t->next) {
        if (b->rc == 0 && !t->problem) b->rc = outbox_flush(&t->outbox, why);
        b->written += t->outbox.written;
    }
    return b->rc ? b->rc : more;
}

void send_back_fini(struct send_back *b)
{
    for (struct send_back_target *t = b->targets; t; t = t->next) outbox_close(&t->outbox);
}
