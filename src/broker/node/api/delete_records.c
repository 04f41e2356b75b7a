/* DeleteRecords. The response waits until neither a crash nor a failover brings the records back: the new
 * start is in the leader's checkpoint, and the in-sync followers have reported it. Requests are rare, so the
 * partitions are polled. On a full disk, whole segments still go, but the rest is reported as an error. */
#include "api/handlers.h"
#include "api/inject.h"
#include "api/protected.h"
#include "api/seen.h"
#include "api/spread.h"
#include "base/topic_name.h"
#include "host/checkpoint_write.h"
#include "host/hosted.h"
#include "kp/delete_records.h"
#include "tiered/event.h"

#define PAUSE_MS_MAX 100
#define CATCH_UP_MS 1000
#define WAIT_MS_MAX 600000

struct target {
    struct uuid topic_id;
    struct slice topic;
    int shard; /* which owns the rest during a round */
    int64_t offset;
    uint32_t failures; /* the partition's start_failures before */
    bool deleted, advances, decided;
    struct kp_delete_records_response_partition_result *result;
};

struct deletion {
    struct spread spread;
    struct kp_delete_records_request in;
    struct kp_delete_records_response out;
    struct target *targets;
    int32_t targets_n;
    struct timer timer;
    int64_t began_ms, waited_ms, pause_ms;
    bool keeps_tier_events;
};

static int target_delete(struct target *t, struct part *p)
{
    if (t->offset == -1) t->offset = p->high_watermark;
    t->advances = t->offset > log_start_offset(p->log);
    int rc = part_delete_records(p, t->offset);
    if (rc) return rc;
    t->deleted = true;
    t->failures = p->start_failures;
    return 0;
}

static void target_visit(const struct deletion *d, struct target *t, struct broker *there)
{
    struct part *p;
    int rc = hosted_part(there, t->topic_id, t->result->partition_index, -1, true, &p);
    if (rc == 0 && !t->deleted && (t->offset == -1 || t->offset > p->high_watermark) &&
        part_end_is_unknown(p)) {
        if (d->waited_ms < min_i64(d->in.timeout_ms, CATCH_UP_MS)) return;
        rc = ERR_OFFSET_NOT_AVAILABLE;
    }
    if (rc == 0 && !t->deleted) rc = target_delete(t, p);
    if (rc == 0 && log_start_offset(p->log) < t->offset)
        rc = ERR_NOT_LEADER_OR_FOLLOWER; /* it was, meanwhile */
    bool unkept = rc == 0 && p->start_kept < t->offset;
    if (unkept && p->start_failures != t->failures) {
        if (log_config(p->log)->tiered || log_segment(p->log, 0)->base_offset < t->offset)
            rc = ERR_KAFKA_STORAGE_ERROR;
    } else if (unkept) {
        p->start_wanted = max_i64(p->start_wanted, t->offset);
        if (p->start_keeping < t->offset) broker_ask_checkpoints(there);
        if (d->waited_ms < WAIT_MS_MAX) return;
        rc = ERR_REQUEST_TIMED_OUT;
    }
    int64_t low = rc ? -1 : isr_low_watermark(p->isr, log_start_offset(p->log));
    if (rc == 0 && low < t->offset) {
        if (d->waited_ms < min_i64(d->in.timeout_ms, WAIT_MS_MAX)) return;
        rc = ERR_REQUEST_TIMED_OUT;
    }
    /* A replica that is out of sync may then be elected, with its old start. */
    if (rc == 0 && t->offset > 0 && part_under_min(p)) rc = ERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND;
    t->decided = true;
    t->result->error_code = err_kafka(rc);
    t->result->low_watermark = low;
}

static void shard_visit(struct spread_part *x, struct broker *there)
{
    const struct deletion *d = x->out;
    for (struct target *t = d->targets; t < d->targets + d->targets_n; t++)
        if (t->shard == there->shard->id && !t->decided) target_visit(d, t, there);
}

static void target_log(struct req *r, const struct target *t)
{
    const struct slice purged = slice_cstr("-repartition"); /* Kafka Streams does that all the time */
    if (t->topic.n >= purged.n && memcmp(t->topic.p + t->topic.n - purged.n, purged.p, purged.n) == 0) return;
    if (t->deleted && t->advances)
        logline(LOG_INFO, "change", "%s deleted the records of %.*s-%d below offset %lld", api_who(r),
                (int)t->topic.n, (const char *)t->topic.p, t->result->partition_index, (long long)t->offset);
}

static void round_done(struct spread *s)
{
    struct deletion *d = CONTAINER_OF(s, struct deletion, spread);
    bool decided = true;
    for (const struct target *t = d->targets; t < d->targets + d->targets_n; t++) {
        if (!d->pause_ms) target_log(s->r, t);
        decided &= t->decided;
    }
    d->pause_ms = min_i64(d->pause_ms + 2, PAUSE_MS_MAX);
    if (decided || s->r->conn->closing) API_REPLY(s->r, delete_records, &d->out);
    else timer_set_ms(s->r->net->shard, &d->timer, d->pause_ms);
}

static void round_begin(struct timer *timer, struct shard *s)
{
    struct deletion *d = CONTAINER_OF(timer, struct deletion, timer);
    d->waited_ms = os_mono_ms(s->os) - d->began_ms;
    spread_begin(&d->spread, d->spread.r, round_done);
    for (int i = 0; i < s->n && d->targets_n; i++) spread_to_shard(&d->spread, i, shard_visit, d);
    spread_end(&d->spread);
}

static int16_t refusal(const struct deletion *d, struct image_topic *topic, struct slice name, int32_t index,
                       bool may)
{
    struct req *r = d->spread.r;
    struct conf_topic cfg;
    int16_t injected = inject_partition_error(r, name, index);
    if (injected) return injected;
    if (!may) return KERR_TOPIC_AUTHORIZATION_FAILED;
    if (!topic || index < 0 || index >= topic->parts_n) return KERR_UNKNOWN_TOPIC_OR_PARTITION;
    if (topic_is_internal(name)) return KERR_INVALID_TOPIC_EXCEPTION;
    broker_topic_conf(req_broker(r), topic, &cfg);
    bool kept = cfg.importing || (d->keeps_tier_events && slice_eq_cstr(name, TIERED_TOPIC)) ||
                protect_has(&req_broker(r)->conf, name) || (!cfg.cleanup_delete && cfg.cleanup_compact);
    return kept ? KERR_POLICY_VIOLATION : KERR_NONE;
}

static void target_add(struct deletion *d, struct kp_delete_records_response_topic_result *to,
                       const struct kp_delete_records_request_partition *q, bool may)
{
    struct req *r = d->spread.r;
    struct kp_delete_records_response_partition_result *o = &to->partitions[to->partitions_n++];
    struct image_topic *topic = image_topic(&req_broker(r)->image, to->name);
    o->partition_index = q->partition_index;
    o->low_watermark = -1;
    o->error_code = refusal(d, topic, to->name, q->partition_index, may);
    if (o->error_code) return;
    o->error_code = KERR_REQUEST_TIMED_OUT;
    d->targets[d->targets_n++] =
        (struct target){.topic_id = topic->id,
                        .topic = to->name,
                        .shard = broker_part_shard(req_broker(r), topic->id, q->partition_index),
                        .offset = q->offset,
                        .result = o};
}

void api_delete_records(struct req *r)
{
    struct deletion *d = arena_zalloc(&r->arena, 1, sizeof *d);
    if (!API_READ(r, delete_records, &d->in)) return;
    kp_delete_records_response_init(&d->out);
    struct asked q;
    size_t n = 0;
    for (int32_t i = 0; i < d->in.topics_n; i++) n += (size_t)d->in.topics[i].partitions_n;
    asked_init(&q, &r->arena, (size_t)d->in.topics_n, n, prng_next(&req_broker(r)->prng));
    for (int32_t i = 0; i < d->in.topics_n; i++)
        for (int32_t k = 0; k < d->in.topics[i].partitions_n; k++)
            asked_add(&q, d->in.topics[i].name, i, d->in.topics[i].partitions[k].partition_index,
                      &d->in.topics[i].partitions[k]);
    d->out.topics_n = q.topics_n;
    d->out.topics = arena_zalloc(&r->arena, (size_t)q.topics_n, sizeof *d->out.topics);
    for (int32_t i = 0; i < q.topics_n; i++) {
        d->out.topics[i].name = d->in.topics[q.topics[i].first].name;
        d->out.topics[i].partitions =
            arena_zalloc(&r->arena, (size_t)q.topics[i].parts_n, sizeof *d->out.topics[i].partitions);
    }
    bool *may = arena_zalloc(&r->arena, (size_t)q.topics_n, sizeof *may);
    for (int32_t i = 0; i < q.topics_n; i++)
        may[i] = api_authorize(r, ACL_DELETE, ACL_TOPIC, d->out.topics[i].name);
    d->spread.r = r;
    d->keeps_tier_events = protected_has_tiered_topic(&req_broker(r)->image);
    d->targets = arena_zalloc(&r->arena, (size_t)q.parts_n, sizeof *d->targets);
    for (int32_t i = 0; i < q.parts_n; i++)
        target_add(d, &d->out.topics[q.parts[i].topic], q.parts[i].in, may[q.parts[i].topic]);
    d->began_ms = os_mono_ms(r->net->shard->os);
    d->timer.fire = round_begin;
    round_begin(&d->timer, r->net->shard);
}
