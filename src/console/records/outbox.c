#include "records/outbox.h"
#include "kp/compress.h"
#include "os/blocking.h"

#define BATCH_BYTES (512 << 10)
#define TIMEOUT_MS 8000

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
    *o = (struct outbox){.topic = topic};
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
                                 .delivery = PRODUCER_AT_MOST_ONCE,
                                 .acks = -1,
                                 .broker_timeout_ms = TIMEOUT_MS,
                                 .batch_bytes = BATCH_BYTES,
                                 .oversize_codec = KP_CODEC_GZIP,
                                 .acknowledged = outbox_acknowledged};
    producer_init(&o->producer, c->client, &conf);
    o->producer.sticky = hash_u64((uint64_t)os_now_wall_ms());
    return 0;
}

void outbox_close(struct outbox *o)
{
    arena_fini(&o->arena);
    producer_fini(&o->producer);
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

int outbox_flush(struct outbox *o, struct strbuf *why)
{
    struct producer *p = &o->producer;
    int rc = producer_flush_wait(p);
    if (rc) failure_describe(o, why);
    producer_discard(p);
    arena_fini(&o->arena);
    arena_init(&o->arena);
    p->sticky++;
    return rc;
}
