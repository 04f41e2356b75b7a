/* ListOffsets: by time and by the special times -1 (end) -2 (start) -3 (newest timestamp) -4 (local start) -5
 * (last uploaded) -6 (next to upload). */
#include "api/handlers.h"
#include "api/inject.h"
#include "api/seen.h"
#include "host/hosted.h"
#include "kp/list_offsets.h"
#include "part/lookup.h"
#include "part/remote.h"
#include "replica/nodes.h"

#include <stdlib.h>

#define REPLICA_DEBUG (-2) /* may ask a follower */
#define REPLICA_CLIENT (-1)
#define CATCH_UP_LOOKS 50
#define CATCH_UP_LOOK_MS 20
#define LOOK_AGAIN_MS 500
#define WAIT_MS_MAX 3600000

enum {
    TIME_LATEST = -1,
    TIME_EARLIEST = -2,
    TIME_MAX = -3,
    TIME_EARLIEST_LOCAL = -4,
    TIME_LATEST_TIERED = -5,
    TIME_EARLIEST_PENDING_UPLOAD = -6
};

struct lo;
struct lo_part {
    struct os_msg msg;
    struct log_warm warm;
    struct part_watch watch; /* while the remote store is searched */
    struct timer timer;
    int looks; /* at a high watermark that lags */
    struct lo *lo;
    struct uuid topic_id;
    const struct kp_list_offsets_request_partition *in;
    struct kp_list_offsets_response_partition *out;
};
struct lo {
    struct req *r;
    struct kp_list_offsets_request in;
    struct kp_list_offsets_response out;
    int waiting;
    int64_t deadline_ns; /* of remote lookups */
};

static void home(struct os_msg *m, void *owner)
{
    (void)owner;
    struct lo *lo = CONTAINER_OF(m, struct lo_part, msg)->lo;
    if (--lo->waiting == 0) API_REPLY(lo->r, list_offsets, &lo->out);
}

static void lookup_tiered(struct part *p, int64_t which, struct kp_list_offsets_response_partition *o)
{
    struct log *l = p->log;
    int64_t end = part_tiered(p) ? p->home->remote->copied_end(p) : -1, start = log_start_offset(l);
    if (end >= 0) o->offset = which == TIME_LATEST_TIERED ? end - 1 : max_i64(end, start);
    else if (which == TIME_LATEST_TIERED || !part_tiered(p) || part_is_remote(p, start)) o->offset = -1;
    else o->offset = start;
    if (o->offset >= 0) o->leader_epoch = log_epoch_of(l, o->offset);
}

static int lookup(struct part *p, const struct lo_part *x, bool committed)
{
    struct kp_list_offsets_response_partition *o = x->out;
    struct log *l = p->log;
    int64_t t = x->in->timestamp, end = committed ? part_last_stable_offset(p) : p->high_watermark;
    if (x->lo->in.replica_id != -1) end = log_flushed_offset(l); /* a replica, or a tool that compares them */
    o->timestamp = -1;
    o->leader_epoch = -1;
    switch (t) {
    case TIME_LATEST:
        o->offset = end;
        o->leader_epoch = p->leader_epoch;
        return 0;
    case TIME_EARLIEST:
    case TIME_EARLIEST_LOCAL:
        o->offset = t == TIME_EARLIEST ? part_decided_start(p) : log_local_start_offset(l);
        o->leader_epoch = log_epoch_of(l, o->offset);
        if (o->leader_epoch < 0)
            o->leader_epoch = p->leader_epoch; /* no record there yet: it will have this epoch */
        return 0;
    case TIME_LATEST_TIERED:
    case TIME_EARLIEST_PENDING_UPLOAD:
        lookup_tiered(p, t, o);
        return 0;
    default:
        break;
    }
    o->offset = -1;
    int rc = t == TIME_MAX ? lookup_max_time(p, &o->offset, &o->timestamp)
                           : lookup_time(p, t, &o->offset, &o->timestamp);
    if (rc == 0 && o->offset >= end) {
        o->offset = -1;
        o->timestamp = -1;
    }
    if (o->offset >= 0) o->leader_epoch = log_epoch_of(l, o->offset);
    return rc;
}

static void visit(struct os_msg *m, void *owner);
static void visit_again(struct log_warm *w, void *owner)
{
    visit(&CONTAINER_OF(w, struct lo_part, warm)->msg, owner);
}

static void waited(struct timer *t, struct shard *s)
{
    struct lo_part *x = CONTAINER_OF(t, struct lo_part, timer);
    part_unwatch(&x->watch);
    visit(&x->msg, s);
}

static void arrived(struct part_watch *w, struct shard *s)
{
    timer_set_ms(s, &CONTAINER_OF(w, struct lo_part, watch)->timer, 0);
}

static void await_download(struct lo_part *x, struct part *p, struct shard *s)
{
    x->watch = (struct part_watch){.offset = INT64_MAX,
                                   .leader_epoch = p->leader_epoch,
                                   .remote = true,
                                   .arrivals = p->arrivals,
                                   .fire = arrived};
    list_init(&x->watch.link);
    x->timer.fire = waited;
    timer_set(s, &x->timer,
              min_i64(x->lo->deadline_ns, os_mono_ns(s->os) + (int64_t)LOOK_AGAIN_MS * 1000000));
    (void)!part_watch(p, &x->watch);
}

static bool may_go_back(const struct part *p, const struct lo_part *x)
{
    int64_t t = x->in->timestamp;
    if (x->lo->in.replica_id != REPLICA_CLIENT || !part_end_is_unknown(p)) return false;
    return t == TIME_LATEST || (x->out->offset < 0 && (t >= 0 || t == TIME_MAX));
}

static void look_again(struct timer *t, struct shard *s)
{
    visit(&CONTAINER_OF(t, struct lo_part, timer)->msg, s);
}

static void visit(struct os_msg *m, void *owner)
{
    struct shard *s = owner;
    struct lo_part *x = CONTAINER_OF(m, struct lo_part, msg);
    struct part *p;
    int rc = hosted_part(s->broker, x->topic_id, x->in->partition_index, x->in->current_leader_epoch,
                         x->lo->in.replica_id != REPLICA_DEBUG, &p);
    if (rc == 0 && p->cfg.hidden && x->lo->in.replica_id < 0) rc = ERR_REPLICA_NOT_AVAILABLE;
    if (rc == 0 && part_settle(p) && log_faulted(p->log)) rc = ERR_KAFKA_STORAGE_ERROR;
    if (rc == 0) {
        part_read_begin(p, x->warm.tries >= LOG_WARM_TRIES);
        rc = lookup(p, x, x->lo->in.isolation_level > 0);
        part_read_end(p, rc);
    }
    if (rc == ERR_BUSY) {
        x->warm.again = visit_again;
        log_warm(p->log, &x->warm);
        return;
    }
    if (rc == PART_PENDING && os_mono_ns(s->os) < x->lo->deadline_ns) {
        await_download(x, p, s);
        return;
    }
    if (rc == PART_PENDING) rc = ERR_REQUEST_TIMED_OUT;
    if (rc == 0 && may_go_back(p, x)) {
        if (x->looks++ < CATCH_UP_LOOKS) {
            x->timer.fire = look_again;
            timer_set_ms(s, &x->timer, CATCH_UP_LOOK_MS);
            return;
        }
        rc = x->lo->r->version >= 5 ? ERR_OFFSET_NOT_AVAILABLE : ERR_LEADER_NOT_AVAILABLE;
        x->out->leader_epoch = -1;
    }
    if (rc) {
        x->out->offset = x->out->timestamp = -1;
        x->out->error_code = err_kafka(rc);
    }
    m->run = home;
    shard_send(s, x->lo->r->net->shard->id, m);
}

static bool time_known(int64_t time, int16_t version)
{
    return time >= TIME_EARLIEST || (time == TIME_MAX && version >= 7) ||
           (time == TIME_EARLIEST_LOCAL && version >= 8) || (time == TIME_LATEST_TIERED && version >= 9) ||
           (time == TIME_EARLIEST_PENDING_UPLOAD && version >= 11);
}

static void fail(struct lo *lo, int err)
{
    struct req *r = lo->r;
    lo->out.topics_n = lo->in.topics_n;
    lo->out.topics = arena_zalloc(&r->arena, (size_t)lo->in.topics_n, sizeof *lo->out.topics);
    for (int32_t i = 0; i < lo->in.topics_n; i++) {
        const struct kp_list_offsets_request_topic *t = &lo->in.topics[i];
        struct kp_list_offsets_response_topic *to = &lo->out.topics[i];
        to->name = t->name;
        to->partitions_n = t->partitions_n;
        to->partitions = arena_zalloc(&r->arena, (size_t)t->partitions_n, sizeof *to->partitions);
        for (int32_t k = 0; k < t->partitions_n; k++) {
            kp_list_offsets_response_partition_init(&to->partitions[k]);
            to->partitions[k].partition_index = t->partitions[k].partition_index;
            to->partitions[k].error_code = err_kafka(err);
            to->partitions[k].offset = to->partitions[k].timestamp = -1;
        }
    }
    API_REPLY(r, list_offsets, &lo->out);
}

void api_list_offsets(struct req *r)
{
    struct broker *b = req_broker(r);
    struct lo *lo = arena_zalloc(&r->arena, 1, sizeof *lo);
    lo->r = r;
    if (!API_READ(r, list_offsets, &lo->in)) return;
    kp_list_offsets_response_init(&lo->out);
    if (lo->in.isolation_level < 0 || lo->in.isolation_level > 1) { /* Kafka has no error of its own for it */
        fail(lo, ERR_UNKNOWN_SERVER_ERROR);
        return;
    }
    int64_t wait_ms = lo->in.timeout_ms > 0 ? lo->in.timeout_ms
                                            : conf_ms(&b->conf, CONF_REMOTE_LIST_OFFSETS_REQUEST_TIMEOUT_MS);
    lo->deadline_ns = os_mono_ns(b->shard->os) + min_i64(wait_ms, WAIT_MS_MAX) * 1000000;
    struct asked q;
    size_t n = 0;
    for (int32_t i = 0; i < lo->in.topics_n; i++) n += (size_t)lo->in.topics[i].partitions_n;
    asked_init(&q, &r->arena, (size_t)lo->in.topics_n, n, prng_next(&b->prng));
    for (int32_t i = 0; i < lo->in.topics_n; i++)
        for (int32_t k = 0; k < lo->in.topics[i].partitions_n; k++)
            asked_add(&q, lo->in.topics[i].name, i, lo->in.topics[i].partitions[k].partition_index,
                      &lo->in.topics[i].partitions[k]);
    lo->out.topics_n = q.topics_n;
    lo->out.topics = arena_zalloc(&r->arena, (size_t)q.topics_n, sizeof *lo->out.topics);
    for (int32_t i = 0; i < q.topics_n; i++) {
        lo->out.topics[i].name = lo->in.topics[q.topics[i].first].name;
        lo->out.topics[i].partitions =
            arena_zalloc(&r->arena, (size_t)q.topics[i].parts_n, sizeof *lo->out.topics[i].partitions);
    }
    /* For any other client, Kafka's rule holds. */
    bool follower = lo->in.replica_id >= 0 && slice_eq_cstr(r->client_id, NODES_FOLLOWER_ID) &&
                    api_may(r, ACL_CLUSTER_ACTION, ACL_CLUSTER, slice_cstr(ACL_CLUSTER_NAME));
    bool *may = arena_zalloc(&r->arena, (size_t)q.topics_n, sizeof *may);
    for (int32_t i = 0; i < q.topics_n; i++)
        may[i] = follower || api_authorize(r, ACL_DESCRIBE, ACL_TOPIC, lo->out.topics[i].name);
    lo->waiting = 1;
    for (int32_t i = 0; i < q.parts_n; i++) {
        struct kp_list_offsets_response_topic *to = &lo->out.topics[q.parts[i].topic];
        struct kp_list_offsets_response_partition *o = &to->partitions[to->partitions_n++];
        const struct kp_list_offsets_request_partition *in = q.parts[i].in;
        struct image_topic *topic = image_topic(&b->image, to->name);
        kp_list_offsets_response_partition_init(o);
        o->partition_index = in->partition_index;
        o->offset = o->timestamp = -1;
        o->error_code = inject_partition_error(r, to->name, in->partition_index);
        if (o->error_code) continue;
        if (!may[q.parts[i].topic]) o->error_code = KERR_TOPIC_AUTHORIZATION_FAILED;
        else if (q.parts[i].twice) o->error_code = KERR_INVALID_REQUEST;
        else if (!time_known(in->timestamp, r->version)) o->error_code = KERR_UNSUPPORTED_VERSION;
        else if (!topic || in->partition_index < 0 || in->partition_index >= topic->parts_n)
            o->error_code = KERR_UNKNOWN_TOPIC_OR_PARTITION;
        if (o->error_code) continue;
        struct lo_part *x = arena_zalloc(&r->arena, 1, sizeof *x);
        *x = (struct lo_part){.msg.run = visit, .lo = lo, .topic_id = topic->id, .in = in, .out = o};
        lo->waiting++;
        shard_send(b->shard, broker_part_shard(b, topic->id, in->partition_index), &x->msg);
    }
    if (--lo->waiting == 0) API_REPLY(r, list_offsets, &lo->out);
}
