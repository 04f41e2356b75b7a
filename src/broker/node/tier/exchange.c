#include "tier/exchange.h"
#include "host/hosted.h"
#include "part/read.h"
#include "tiered/event.h"

#include <stdlib.h>

#define APPEND_MS 5000
#define READ_BYTES (1 << 20)

static void came_home(struct os_msg *m, void *owner)
{
    struct tier_exchange *x = CONTAINER_OF(m, struct tier_exchange, msg);
    (void)owner;
    x->done(x);
}

static void finish(struct tier_exchange *x, struct shard *s, int rc)
{
    x->out->error_code = err_kafka(rc);
    x->msg.run = came_home;
    shard_send(s, x->home, &x->msg);
}

/* A leader that may have been replaced could lack events. */
static int leader_of(struct broker *b, const struct tier_exchange *x, struct part **p)
{
    int rc = hosted_part(b, x->in->topic_id, x->in->index, -1, true, p);
    return rc ? rc : part_confirmed(*p) ? 0 : ERR_NOT_LEADER_OR_FOLLOWER;
}

static int read_records(struct tier_exchange *x, struct part *p)
{
    struct log_range range;
    const struct part_read read = {.offset = max_i64(x->in->offset, log_start_offset(p->log)),
                                   .isolation = PART_READ_UNCOMMITTED,
                                   .max_bytes = READ_BYTES,
                                   .at_least_one = true};
    if (max_i64(x->in->offset, part_decided_start(p)) < read.offset)
        return ERR_KAFKA_STORAGE_ERROR; /* those events are lost here, not deleted */
    x->out->end_offset = log_start_offset(p->log) < log_end_offset(p->log) ? log_end_offset(p->log) : 0;
    if (read.offset >= p->high_watermark || !part_durable_to(p, p->high_watermark)) return 0;
    int rc = part_read(p, &read, &range);
    if (rc || !range.seg) return rc;
    x->records = xrealloc(x->records, (size_t)range.bytes);
    rc = log_read_verified(&range, x->records);
    log_seg_put(range.seg);
    if (rc == 0) x->out->records.s = slice_of(x->records, (size_t)range.bytes);
    return rc;
}

static void read_on(struct log_warm *w, void *owner)
{
    struct tier_exchange *x = CONTAINER_OF(w, struct tier_exchange, warm);
    struct shard *s = owner;
    struct part *p;
    int rc = leader_of(s->broker, x, &p);
    if (rc == 0 && p->leader_epoch != x->leader_epoch) rc = ERR_NOT_LEADER_OR_FOLLOWER;
    if (rc == 0) {
        part_read_begin(p, w->tries >= LOG_WARM_TRIES);
        rc = read_records(x, p);
        part_read_end(p, rc);
    }
    if (rc == ERR_BUSY) log_warm(p->log, w);
    else finish(x, s, rc);
}

static void after_append(struct os_msg *m, void *owner)
{
    struct tier_exchange *x = CONTAINER_OF(m, struct tier_exchange, msg);
    if (x->append.err) finish(x, owner, x->append.err);
    else read_on(&x->warm, owner);
}

/* This runs while the partition walks its lists, so the rest waits for the next turn. */
static void appended(struct part_append *a, struct shard *s)
{
    struct tier_exchange *x = CONTAINER_OF(a, struct tier_exchange, append);
    free(a->bad_records);
    x->msg.run = after_append;
    os_post(s->os, s->os, &x->msg);
}

/* Whether the log still has what the caller has read, and all that follows it. */
static bool continues(const struct log *l, int64_t offset, int32_t last_epoch)
{
    if (offset == 0) return true;
    if (offset < log_start_offset(l) || offset > log_end_offset(l)) return false;
    return offset == log_start_offset(l) || log_epoch_of(l, offset - 1) == last_epoch;
}

static void arrived(struct os_msg *m, void *owner)
{
    struct tier_exchange *x = CONTAINER_OF(m, struct tier_exchange, msg);
    struct shard *s = owner;
    struct part *p;
    int rc = leader_of(s->broker, x, &p);
    if (rc == 0 && !continues(p->log, x->in->offset, x->in->last_epoch)) rc = ERR_OFFSET_OUT_OF_RANGE;
    if (rc == 0 && x->in->records.s.n && p->holding) rc = ERR_REPLICA_NOT_AVAILABLE;
    if (rc) {
        finish(x, s, rc);
        return;
    }
    x->leader_epoch = p->leader_epoch;
    x->warm.again = read_on;
    x->append = (struct part_append){
        .records = x->in->records.s, .acks_all = true, .timeout_ms = APPEND_MS, .done = appended};
    bool at_end = max_i64(x->in->offset, log_start_offset(p->log)) == log_end_offset(p->log);
    if (x->in->records.s.n && at_end) part_append(p, &x->append);
    else read_on(&x->warm, s);
}

void tier_exchange(struct broker *b, struct tier_exchange *x)
{
    const struct image_topic *t = image_topic(&b->image, slice_cstr(TIERED_TOPIC));
    kp_exchange_tier_events_response_init(x->out);
    x->home = b->shard->id;
    x->msg.run = arrived;
    if (!t || !uuid_eq(t->id, x->in->topic_id)) finish(x, b->shard, ERR_UNKNOWN_TOPIC_ID);
    else if (x->in->index < 0 || x->in->index >= t->parts_n)
        finish(x, b->shard, ERR_UNKNOWN_TOPIC_OR_PARTITION);
    else shard_send(b->shard, broker_part_shard(b, t->id, x->in->index), &x->msg);
}
