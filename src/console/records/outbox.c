/* Records pass through two stages, so that the caller prepares some while others are on their way:
 *
 *   outbox_add -> entries, in `arena` -> outbox_send -> the producer's queues, in `sending` -> outbox_settle
 */
#include "records/outbox.h"
#include "kp/compress.h"
#include "os/blocking.h"

#define BATCH_BYTES 990000 /* one for each round trip; below the default limit of every Kafka release */
#define TIMEOUT_MS 8000
#define LEADERS_MAX 32
#define SEND_BYTES (2 << 20) /* also what one partition gets of the records without a key */
#define SEND_BYTES_MAX (16 << 20)
#define PARTITION_BYTES (16 << 10) /* of a flush; the broker pays for each batch, however small */
#define POLL_BYTES (64 << 10)
#define RETRY_MS 100
#define ID_WAIT_MS 3000
#define TOPIC_WAIT_MS 3000 /* in which a leader learns of a new topic */

struct outbox_entry {
    struct outbox_entry *next;
    struct producer_record record;
};

static void outbox_acknowledged(struct producer *p, int32_t partition, int64_t base_offset, int32_t count)
{
    struct outbox *o = CONTAINER_OF(p, struct outbox, producer);
    o->written += count;
    o->last_partition = partition;
    o->last_offset = min_i64(base_offset, INT64_MAX - count) + (count - 1);
}

int outbox_open(struct outbox *o, struct caller *c, const char *topic, struct strbuf *why)
{
    struct slice name = slice_cstr(topic);
    struct kp_metadata_response m;
    const struct kp_metadata_response_topic *found = NULL;
    *o = (struct outbox){.topic = topic, .timeout_ms = caller_timeout_ms(c)};
    arena_init(&o->arena);
    int rc = caller_metadata(c, &name, 1, &m, why);
    if (rc == 0) rc = caller_topic_in(&m, name, &found, why);
    if (rc) return rc;
    if (found->is_internal) {
        strbuf_printf(why, "only the brokers write to the internal topic %s", topic);
        return ERR_INVALID_TOPIC_EXCEPTION;
    }
    o->partitions_n = found->partitions_n;
    struct producer_conf conf = {.topic = name,
                                 .partitions_n = o->partitions_n,
                                 .node = PRODUCER_LEADER,
                                 .delivery = PRODUCER_IDEMPOTENT,
                                 .caller_retries = true,
                                 .requests_max = LEADERS_MAX,
                                 .acks = -1,
                                 .broker_timeout_ms = (int32_t)min_i64(TIMEOUT_MS, o->timeout_ms / 2),
                                 .batch_bytes = BATCH_BYTES,
                                 .oversize_codec = KP_CODEC_GZIP,
                                 .acknowledged = outbox_acknowledged};
    producer_init(&o->producer, c->client, &conf);
    o->producer.sticky = hash_u64((uint64_t)os_now_wall_ms());
    return 0;
}

void outbox_close(struct outbox *o)
{
    producer_fini(&o->producer);
    arena_fini(&o->arena);
    arena_fini(&o->sending);
}

static void failure_describe(const struct outbox *o, struct strbuf *why)
{
    const struct producer *p = &o->producer;
    bool refused = !p->doubtful_partitions || p->doubtful_first != p->failed_partition;
    if (refused) strbuf_printf(why, "writing to %s-%d failed: %s", o->topic, p->failed_partition, p->why);
    if (!p->doubtful_partitions) return;

    strbuf_printf(why, "%s%lld records for %s-%d", refused ? "; " : "", (long long)p->doubtful_records,
                  o->topic, p->doubtful_first);
    if (p->doubtful_partitions > 1) strbuf_printf(why, " and %d more partitions", p->doubtful_partitions - 1);
    strbuf_add_cstr(why, " may or may not have been written");
    if (!refused) strbuf_printf(why, ": %s", p->error ? kafka_error_text(p->error) : p->why);
}

void outbox_add(struct outbox *o, const struct producer_record *record)
{
    struct outbox_entry *e = arena_alloc(&o->arena, sizeof *e);
    size_t bytes = sizeof *e + record->key.n + record->value.n;
    for (int32_t i = 0; i < record->headers_n; i++)
        bytes += sizeof *record->headers + record->headers[i].name.n + record->headers[i].value.n;
    *e = (struct outbox_entry){.record = *record};
    *(o->first ? &o->last->next : &o->first) = e;
    o->last = e;
    o->bytes += bytes;

    if (record->key.p || record->partition >= 0) {
        o->spreads = true;
        return;
    }
    e->record.partition =
        (int32_t)((o->producer.sticky + o->keyless_bytes / SEND_BYTES) % (uint64_t)o->partitions_n);
    o->keyless_bytes += min_size(bytes, SEND_BYTES);
}

bool outbox_has_unsent(const struct outbox *o)
{
    return o->first != NULL;
}

/* The producer must be idle and empty. */
static void outbox_send(struct outbox *o)
{
    for (const struct outbox_entry *e = o->first; e; e = e->next) producer_add(&o->producer, &e->record);
    o->sending = o->arena;
    arena_init(&o->arena);
    o->first = NULL;
    o->bytes = o->polled_bytes = 0;
    o->spreads = false;
    producer_poll(&o->producer);
    producer_flush(&o->producer);
}

/* Whether an election or a restart may end this error. Too few replicas, or a deleted topic, need a person.
 */
static bool error_passes(int rc)
{
    return client_error_passes(rc) && rc != ERR_NOT_ENOUGH_REPLICAS && rc != ERR_CORRUPT_MESSAGE &&
           rc != ERR_UNKNOWN_TOPIC_OR_PARTITION;
}

/* Decides whether to repeat a flush, and backs off if so. It has been failing for failing_ms, and with its
 * present error for error_ms. */
static bool retry_prepare(struct outbox *o, int64_t failing_ms, int64_t error_ms)
{
    struct producer *p = &o->producer;
    if (o->interrupted && o->interrupted(o->arg, o->written)) return false;
    /* An ID may need a right of its own, and it needs a controller, which a write does not. */
    if (producer_lacks_id(p) &&
        (!error_passes(p->rc) || (p->error && failing_ms >= min_i64(ID_WAIT_MS, o->timeout_ms)))) {
        p->conf.delivery = PRODUCER_AT_MOST_ONCE;
        return true;
    }
    bool passes = p->rc == ERR_UNKNOWN_TOPIC_OR_PARTITION ? error_ms < TOPIC_WAIT_MS : error_passes(p->rc);
    if (!passes || failing_ms >= o->timeout_ms ||
        (p->doubtful_partitions && p->conf.delivery != PRODUCER_IDEMPOTENT))
        return false;
    os_sleep_ms(RETRY_MS);
    return true;
}

int outbox_settle(struct outbox *o, struct strbuf *why)
{
    struct producer *p = &o->producer;
    if (!o->sending.total_bytes) return 0;
    int rc = producer_wait(p);
    int64_t now_ms = os_now_mono_ms(), failing_since_ms = now_ms, error_since_ms = now_ms;
    while (rc && retry_prepare(o, now_ms - failing_since_ms, now_ms - error_since_ms)) {
        int64_t written = o->written;
        int last_rc = rc;
        rc = producer_flush_wait(p);
        now_ms = os_now_mono_ms();
        if (o->written > written) failing_since_ms = now_ms;
        if (o->written > written || rc != last_rc) error_since_ms = now_ms;
    }
    if (rc) {
        failure_describe(o, why);
        producer_discard(p);
        o->first = NULL; /* they must not overtake the records that failed */
    }
    arena_fini(&o->sending);
    return rc;
}

int outbox_advance(struct outbox *o, struct strbuf *why)
{
    struct producer *p = &o->producer;
    if (o->bytes < o->polled_bytes + POLL_BYTES) return 0;
    o->polled_bytes = o->bytes;
    if (producer_busy(p)) producer_poll(p);

    /* The slower the brokers respond, the more each flush carries. */
    size_t wanted = producer_busy(p) ? SEND_BYTES_MAX
                    : o->spreads     ? max_size((size_t)o->partitions_n * PARTITION_BYTES, SEND_BYTES)
                                     : SEND_BYTES;
    if (o->bytes < min_size(wanted, SEND_BYTES_MAX)) return 0;
    int rc = outbox_settle(o, why);
    if (rc == 0) outbox_send(o);
    return rc;
}

int outbox_flush(struct outbox *o, struct strbuf *why)
{
    int rc = outbox_settle(o, why);
    if (rc || !o->first) return rc;
    outbox_send(o);
    o->producer.sticky++;
    return outbox_settle(o, why);
}
