/*   fetcher_follow -> ask -> answered -> part_copy | align_truncate -> ask ...
 *                              \-> its log begins above our end: ListOffsets -> part_restart_at
 *                              \-> what we lack is remote: ListOffsets -> part_remote.seed
 *                              \-> refused: the partition backs off
 *
 * Invariants
 * 1. A response counts for a partition only if the partition still belongs to the fetcher that asked, in the
 *    leader epoch and at the offset that it was asked with.
 * 2. The leader takes every request as a report on all partitions of the session. So one that is not due is
 *    subscribed to its log, and one that must not be fetched is dropped from the session. */
#include "replica/fetcher.h"
#include "part/snapshot.h"
#include "host/checkpoint_write.h"
#include "kp/list_offsets.h"
#include "host/repair.h"
#include "part/purge.h"
#include "part/remote.h"
#include "replica/writable.h"
#include "replica/throttle.h"
#include "replica/align.h"
#include "ctl/ids.h"
#include "client/connection.h"

#include <stdlib.h>

#define KEPT_BYTES 65536
#define LOOK_AGAIN_NS 1000000000ll          /* a throttle may have been lifted */
#define BUSY_MS 20                          /* work on its files is under way */
#define SYNC_MS 1                           /* so is a sync of what was copied */
#define SYNC_HOLD_NS 25000000ll             /* other partitions wait so long for that sync */
#define INTERNAL_RESPONSE_BYTES (256 << 10) /* even a slow link carries this within a second */

#define LENT_WAIT_NS 10000000ll /* for leaders that ignore a nudge */
#define SEED_MS 50              /* so is a download */
#define TIME_EARLIEST (-2)
#define TIME_LATEST_TIERED (-5)

/* Where the leader's log begins, or where its uploaded part ends. */
struct offset_ask {
    struct client_call call;
    struct follow *follow;
    struct kp_list_offsets_request req;
    struct kp_list_offsets_request_topic topic;
    struct kp_list_offsets_request_partition partition;
    struct kp_list_offsets_response resp;
};

static void ask(struct fetcher *f);
static void ask_offset(struct follow *x, int64_t which);

/* A request that waits at the leader lacks the partitions that have joined since. A moldau answers it as soon
 * as another request arrives behind it; Apache Kafka lets its time run out. */
static void again(struct timer *t, struct shard *s)
{
    struct fetcher *f = CONTAINER_OF(t, struct fetcher, again);
    (void)s;
    if (!f->call.client) ask(f);
    else if (!f->nudge.client) client_send(f->call.client, &f->nudge);
}

static void nudged(struct client_call *call, int rc)
{
    (void)rc;
    client_call_forget(call);
}

/* Once for all partitions that change in this turn. */
static void wake(struct fetcher *f)
{
    timer_set_ms(f->b->shard, &f->again, 0);
}

static void make_due(struct follow *x)
{
    part_unsubscribe(&x->subscription);
    if (!list_linked(&x->in_due)) list_push_back(&x->fetcher->due, &x->in_due);
}

static void log_changed(struct part_subscription *s, const struct part *p, enum part_change change)
{
    (void)p;
    if (change != PART_COMMITTED) make_due(CONTAINER_OF(s, struct follow, subscription));
}

static void join(struct fetcher *f, struct follow *x)
{
    x->fetcher = f;
    f->parts_n++;
    x->turn_ends_at = 0;
    make_due(x);
    wake(f);
}

static void leave(struct follow *x)
{
    part_unsubscribe(&x->subscription);
    list_remove(&x->in_due);
    session_drop(&x->fetcher->session, x->part->topic_id, x->part->index);
    x->fetcher->parts_n--;
    if (x->lender) x->lender->lent_n--;
    x->lender = NULL;
}

static void rest(struct follow *x, int64_t ms)
{
    x->rests_until_ns = os_mono_ns(x->fetcher->b->shard->os) + ms * 1000000;
    make_due(x);
}
static void rest_after(struct follow *x, int rc, const char *why)
{
    if (!x->told)
        logline(LOG_WARN, log_directory(x->part->log), "cannot follow broker %d: %s; retrying",
                x->fetcher->node, why ? why : err_text(rc));
    x->told = true;
    rest(x, conf_i64(&x->fetcher->b->conf, CONF_REPLICA_FETCH_BACKOFF_MS));
}

/* ---- asking ---- */
static int64_t partition_bytes_max(const struct follow *x)
{
    const struct fetcher *f = x->fetcher;
    const struct conf *c = &f->b->conf;
    int64_t usual = conf_i64(c, CONF_REPLICA_FETCH_MAX_BYTES);
    if (x->probing) return 1;
    if (f->lane != LANE_LAGGING || x->part->throttled[THROTTLE_FOLLOWER] ||
        x->part->cfg.leader_throttled_replicas.n ||
        conf_source(c, CONF_REPLICA_FETCH_MAX_BYTES) != CONF_SOURCE_DEFAULT ||
        !client_is_distant(nodes_client(f->b, f->lane), f->node))
        return usual;
    /* At a distance, a few partitions need the whole response to fill the link. */
    return max_i64(usual, conf_i64(c, CONF_REPLICA_FETCH_RESPONSE_MAX_BYTES) / f->parts_n);
}

static void want(struct follow *x)
{
    struct part *p = x->part;
    struct kp_fetch_request_partition q;
    kp_fetch_request_partition_init(&q);
    q.partition = p->index;
    q.current_leader_epoch = p->leader_epoch;
    q.fetch_offset = log_end_offset(p->log);
    q.last_fetched_epoch = log_last_epoch(p->log);
    q.log_start_offset = log_start_offset(p->log);
    q.partition_max_bytes = (int32_t)partition_bytes_max(x);
    if (!x->turn_ends_at) x->turn_ends_at = x->fetcher->served_n + 2ll * x->fetcher->parts_n;
    session_want(&x->fetcher->session, p->topic_id, &q, x);
    if (x->probing || x->behind || x->fetcher->lane == LANE_LAGGING) return;
    list_remove(&x->in_due);
    part_subscribe(p, &x->subscription);
}

/* Returns when the partition may be fetched, or INT64_MAX if that depends on an event. */
static int64_t ready_ns(struct follow *x, int64_t now_ns)
{
    int64_t throttled_until_ns;
    if (x->offsets || log_faulted(x->part->log) || x->part->health == REPLICA_OUTDATED) return INT64_MAX;
    if (x->rests_until_ns > now_ns) return x->rests_until_ns;
    if (x->unplaced) {
        ask_offset(x, TIME_EARLIEST);
        return INT64_MAX;
    }
    /* The next fetch says that all before it is here, and may be what an acknowledgement waits for. */
    if (!part_copied(x->part)) return now_ns + SYNC_MS * 1000000ll;
    if (x->behind && throttle_holds(x->fetcher->b, x->part, THROTTLE_FOLLOWER, &throttled_until_ns))
        return min_i64(throttled_until_ns, now_ns + LOOK_AGAIN_NS);
    return now_ns;
}

/* A request without the partition would delay its acknowledgement by a round trip. Returns until when it
 * waits for syncs, or 0. */
static int64_t held_until_ns(struct fetcher *f, int64_t now_ns)
{
    int64_t until_ns = 0;
    LIST_FOREACH(l, &f->due)
    {
        struct follow *x = LIST_ENTRY(l, struct follow, in_due);
        if (now_ns - x->copied_ns < SYNC_HOLD_NS && !log_faulted(x->part->log) && !part_copied(x->part))
            until_ns = max_i64(until_ns, x->copied_ns + SYNC_HOLD_NS);
    }
    return until_ns;
}

/* Returns when the first of the partitions that are left out may be fetched. */
static int64_t session_update(struct fetcher *f, int64_t now_ns)
{
    int64_t next_ns = INT64_MAX, slowed_left = throttle_parts_per_fetch(f->b);
    LIST_FOREACH(l, &f->due)
    {
        struct follow *x = LIST_ENTRY(l, struct follow, in_due);
        const struct part *p = x->part;
        VERIFY(p->follow == x && x->fetcher == f && p->role == PART_FOLLOWER && p->leader == f->node);
        int64_t at_ns = ready_ns(x, now_ns);
        bool slowed = x->behind && p->throttled[THROTTLE_FOLLOWER];
        if (at_ns > now_ns) next_ns = min_i64(next_ns, at_ns);
        if (at_ns <= now_ns && (!slowed || slowed_left-- > 0)) want(x);
        else session_drop(&f->session, p->topic_id, p->index);
    }
    return next_ns;
}

static void ask(struct fetcher *f)
{
    struct broker *b = f->b;
    struct kp_fetch_request *q = &f->req;
    int64_t now_ns = os_mono_ns(b->shard->os);
    timer_cancel(b->shard, &f->again);
    int64_t until_ns = f->has_progress ? 0 : held_until_ns(f, now_ns);
    f->waits_for_sync = until_ns;
    if (until_ns) {
        timer_set(b->shard, &f->again, until_ns);
        return;
    }

    int64_t next_ns = session_update(f, now_ns);
    kp_fetch_request_init(q);
    arena_fini(&f->arena);
    arena_init(&f->arena);
    if (!session_compose(&f->session, &f->arena, q)) {
        if (next_ns != INT64_MAX) timer_set(b->shard, &f->again, next_ns);
        if (!f->parts_n) client_call_forget(&f->call);
        return;
    }

    q->replica_id = q->replica_state.replica_id = b->node->id;
    q->replica_state.replica_epoch = b->node->broker_epoch;
    if (f->lent_n) next_ns = min_i64(next_ns, now_ns + LENT_WAIT_NS);
    /* A partition that rests must not wait for the records of others. */
    q->max_wait_ms = (int32_t)min_i64(conf_i64(&b->conf, CONF_REPLICA_FETCH_WAIT_MAX_MS),
                                      max_i64(1, (next_ns - now_ns) / 1000000));
    q->min_bytes = (int32_t)conf_i64(&b->conf, CONF_REPLICA_FETCH_MIN_BYTES);
    q->max_bytes = (int32_t)min_i64(conf_i64(&b->conf, CONF_REPLICA_FETCH_RESPONSE_MAX_BYTES),
                                    f->lane == LANE_INTERNAL ? INTERNAL_RESPONSE_BYTES : INT32_MAX);
    f->call.timeout_ms = conf_i64(&b->conf, CONF_REPLICA_SOCKET_TIMEOUT_MS);
    client_send(nodes_client(b, f->lane), &f->call);
}

void fetcher_synced(struct fetcher *f)
{
    if (f->waits_for_sync) ask(f);
}

/* ---- where the leader's log begins ---- */
static void offsets_free(struct follow *x)
{
    if (!x->offsets) return;
    client_call_fini(&x->offsets->call);
    free(x->offsets);
    x->offsets = NULL;
}

static void skip_uploaded(struct follow *x, const struct kp_list_offsets_response_partition *last)
{
    struct part *p = x->part;
    if (!part_tiered(p)) {
        rest_after(x, 0,
                   p->home->remote ? "the topic is not tiered here yet"
                                   : "its first records are in tiered storage, and this broker has no store");
        return;
    }
    int rc = last->offset >= log_end_offset(p->log) && last->offset < INT64_MAX
                 ? p->home->remote->seed(p, last->offset, last->leader_epoch)
                 : PART_PENDING;
    if (p->cut_offset >= 0) broker_ask_checkpoints(x->fetcher->b);
    if (rc == PART_PENDING || rc == ERR_BUSY) rest(x, SEED_MS);
    else if (rc == ERR_KAFKA_STORAGE_ERROR) rest_after(x, rc, "the remote store cannot be read");
    else if (rc) {
        (void)part_failed(p, rc, "restarting the log");
        rest_after(x, rc, NULL);
    }
}

/* A blank log that starts later than the leader's comes here only if it is unplaced, or beyond the leader's
 * end. */
static void start_heard(struct follow *x, int64_t start)
{
    struct part *p = x->part;
    int rc = 0;
    if (align_restarts(p, start) || (align_is_blank(p) && start < log_start_offset(p->log)))
        rc = part_restart_at(p, start);
    else if (!x->unplaced) rest(x, BUSY_MS); /* its log has moved meanwhile */
    if (p->cut_offset >= 0) broker_ask_checkpoints(x->fetcher->b);
    if (rc == 0) x->unplaced = false;
    else if (rc == ERR_BUSY) rest(x, BUSY_MS);
    else {
        (void)part_failed(p, rc, "restarting the log");
        rest_after(x, rc, NULL);
    }
}

static void begins(struct client_call *call, int rc)
{
    struct offset_ask *a = call->arg;
    struct follow *x = a->follow;
    struct part *p = x->part;
    const struct kp_list_offsets_response_partition *o =
        rc == 0 && a->resp.topics_n == 1 && a->resp.topics[0].partitions_n == 1 ? a->resp.topics[0].partitions
                                                                                : NULL;
    bool outdated = a->partition.current_leader_epoch != p->leader_epoch || log_faulted(p->log);
    if (outdated || (o && align_step(o->error_code, -1) == ALIGN_RETRY)) rest(x, BUSY_MS);
    else if (o && !o->error_code && a->partition.timestamp == TIME_LATEST_TIERED) skip_uploaded(x, o);
    else if (!o || o->error_code || o->offset < 0) rest_after(x, rc, rc ? strbuf_cstr(&call->why) : NULL);
    else start_heard(x, o->offset);
    struct fetcher *f = x->fetcher;
    offsets_free(x);
    wake(f);
}

static void ask_offset(struct follow *x, int64_t which)
{
    struct offset_ask *a = x->offsets = xcalloc(1, sizeof *a);
    struct part *p = x->part;
    a->follow = x;
    make_due(x);
    kp_list_offsets_request_init(&a->req);
    a->req.replica_id = x->fetcher->b->node->id;
    a->req.topics = &a->topic, a->req.topics_n = 1;
    a->topic.name = slice_cstr(p->topic);
    a->topic.partitions = &a->partition, a->topic.partitions_n = 1;
    kp_list_offsets_request_partition_init(&a->partition);
    a->partition.partition_index = p->index;
    a->partition.current_leader_epoch = p->leader_epoch;
    a->partition.timestamp = which;
    client_call_init(&a->call);
    a->call.to = CLIENT_NODE;
    a->call.node = x->fetcher->node;
    a->call.key = KP_API_LIST_OFFSETS;
    a->call.req = &a->req;
    a->call.resp = &a->resp;
    a->call.done = begins;
    a->call.arg = a;
    client_send(nodes_client(x->fetcher->b, x->fetcher->lane), &a->call);
}

/* ---- answers ---- */
static int note_outdated(struct follow *x, const struct kp_fetch_response_partition_data *d)
{
    struct part *p = x->part;
    if (d->leader_damaged) return ERR_CORRUPT_MESSAGE; /* this log may have what the leader has lost */
    logline(LOG_WARN, log_directory(p->log),
            "this replica ends at offset %lld, but the leader has removed tombstones or markers up to %lld",
            (long long)log_end_offset(p->log), (long long)d->purge_point - 1);
    part_health_set(p, REPLICA_OUTDATED);
    repair_schedule(x->fetcher->b);
    return ERR_BUSY;
}

/* Also without records: this replica's own damage may keep it from getting any. */
static void note_health(struct part *p, const struct kp_fetch_response_partition_data *d)
{
    enum leader_health was = p->leader_health;
    if (d->error_code && d->error_code != KERR_OFFSET_OUT_OF_RANGE) return;
    p->leader_health = d->leader_damaged ? LEADER_DAMAGED : LEADER_WHOLE;
    if (p->health == REPLICA_YIELDED && !d->leader_damaged) part_health_resume(p);
    if (p->leader_health != was && (p->damaged_below || p->old_files)) writable_check(p);
}

static void note_leader(struct follow *x, const struct kp_fetch_response_partition_data *d)
{
    struct part *p = x->part;
    bool is_news = !p->caught_up && !x->behind;
    p->caught_up |= !x->behind;
    if (p->old_files && !p->repair_end) p->repair_end = d->high_watermark;
    if (p->old_files) throttle_configure(x->fetcher->b, p);
    part_note_deleted(p, min_i64(d->log_start_offset, p->high_watermark));
    if (is_news && (p->damaged_below || p->old_files)) writable_check(p);
}

static int follow_start(struct follow *x, int64_t leader_start)
{
    struct part *p = x->part;
    int64_t start = min_i64(leader_start, p->high_watermark);
    if (start <= log_start_offset(p->log)) return 0;
    int rc = log_advance_start(p->log, start, os_wall_ms(p->home->shard->os));
    part_publish(p);
    if (rc == 0) rc = part_renew_snapshot(p);
    /* Within a segment, or among the remote ones, only the checkpoint keeps it. */
    if (rc == 0 && (log_segment(p->log, 0)->base_offset < start || part_tiered(p)))
        broker_ask_checkpoints(x->fetcher->b);
    return rc;
}

static int take(struct follow *x, const struct kp_fetch_response_partition_data *d)
{
    struct part *p = x->part;
    if (d->diverging_epoch.epoch >= 0)
        return align_truncate(p, d->diverging_epoch.epoch, d->diverging_epoch.end_offset);
    if (align_is_blank(p) && align_restarts(p, d->log_start_offset))
        return part_restart_at(p, d->log_start_offset);
    /* The leader's log start offset may lie within its first batch. */
    struct batch_head first;
    bool within = align_is_blank(p) && batch_head_parse(d->records.s, &first) == 0 &&
                  first.base_offset < log_end_offset(p->log) && first.last_offset >= log_end_offset(p->log);
    int rc = within ? part_restart_at(p, first.base_offset) : 0;
    if (rc == 0 && !purge_admit(p, d->purge_point)) rc = note_outdated(x, d);
    if (rc == 0) rc = part_copy(p, d->records.s, d->high_watermark);
    throttle_count(x->fetcher->b, p, THROTTLE_FOLLOWER, (int64_t)d->records.s.n);
    /* Deleting what the leader has deleted may make room for the next attempt. */
    if (err_passes(rc) && !log_faulted(p->log) && follow_start(x, d->log_start_offset) == ERR_IO) rc = ERR_IO;
    if (rc) {
        p->awaited_below = INT64_MAX; /* some of the batches may have been appended */
        return rc;
    }
    x->behind = d->high_watermark > log_end_offset(p->log);
    /* No acknowledgement counts on a replica below the high watermark, so it syncs once it has caught up. */
    if (x->behind) p->awaited_below = 0;
    else if (d->records.s.n) p->awaited_below = d->awaited_below;
    p->leader_start_offset = d->log_start_offset;
    note_leader(x, d);
    return follow_start(x, d->log_start_offset);
}

static void reroute(struct follow *x, int64_t bytes)
{
    struct fetcher *from = x->fetcher, *to = from->route(x, bytes);
    if (to == from) return;
    leave(x);
    join(to, x);
    if (to->lane != LANE_LAGGING || x->behind) return;
    x->lender = from;
    from->lent_n++;
}

static void note_success(struct follow *x, int64_t bytes)
{
    struct fetcher *f = x->fetcher;
    if (bytes) {
        x->copied_ns = os_mono_ns(f->b->shard->os);
        x->turn_ends_at = 0;
        f->served_n++;
        f->has_progress |= part_copied(x->part);
        if (!f->has_progress && !f->is_counted) f->is_counted = part_count_waiters(x->part, 1);
    }
    if (bytes || x->behind) {
        list_remove(&x->in_due); /* throttled partitions take turns in that order */
        make_due(x);
    }
    reroute(x, bytes);
    x->told = x->probing = false;
}

static void take_answer(void *arg, const struct kp_fetch_request_partition *asked,
                        const struct kp_fetch_response_partition_data *d)
{
    struct follow *x = arg;
    struct part *p = x->part;
    if (asked->current_leader_epoch != p->leader_epoch || log_faulted(p->log) ||
        asked->fetch_offset != log_end_offset(p->log) || x->offsets) {
        VERIFY(list_linked(&x->in_due));
        return;
    }
    note_health(p, d);
    switch (align_step(d->error_code, d->diverging_epoch.epoch)) {
    case ALIGN_APPEND:
    case ALIGN_TRUNCATE:
        break;
    case ALIGN_SEEK:
        ask_offset(x, TIME_EARLIEST);
        return;
    case ALIGN_RETRY:
        rest(x, BUSY_MS);
        return;
    case ALIGN_FAIL:
        if (d->error_code == KERR_OFFSET_MOVED_TO_TIERED_STORAGE) ask_offset(x, TIME_LATEST_TIERED);
        else rest_after(x, 0, kafka_error_text(d->error_code));
        return;
    }
    int rc = take(x, d);
    if (p->cut_offset >= 0) broker_ask_checkpoints(x->fetcher->b);
    if (rc == ERR_BUSY) rest(x, BUSY_MS);
    else if (rc == ERR_CORRUPT_MESSAGE && d->leader_damaged)
        rest_after(x, rc, "this replica has to be copied again, but the leader's log is damaged");
    else if (rc == ERR_FORMAT) rest_after(x, rc, "it sent records that do not continue the local log");
    else if (rc) {
        (void)part_failed(p, rc, "copying from its leader");
        rest_after(x, rc, err_text(rc));
    } else if (d->diverging_epoch.epoch < 0) note_success(x, (int64_t)d->records.s.n);
}

static void answered(struct client_call *call, int rc)
{
    struct fetcher *f = call->arg;
    int16_t error = rc ? 0 : f->resp.error_code;
    bool failed = rc || (error && !(f->req.session_epoch && session_is_lost(error)));
    if (failed && !f->told)
        logline(LOG_WARN, "broker", "cannot copy from broker %d: %s; retrying", f->node,
                rc ? strbuf_cstr(&call->why) : kafka_error_text(error));
    bool unreachable = rc && f->told;
    f->told = failed;
    client_cancel(&f->nudge);

    f->response_bytes = 0;
    f->has_progress = f->is_counted = false;
    for (int32_t i = 0; rc == 0 && i < f->resp.responses_n; i++)
        for (int32_t k = 0; k < f->resp.responses[i].partitions_n; k++)
            f->response_bytes += (int64_t)f->resp.responses[i].partitions[k].records.s.n;
    if (rc) session_reset(&f->session);
    else session_receive(&f->session, &f->resp, take_answer);
    if (unreachable && f->lane == LANE_LAGGING) {
        f->failed_ns = os_mono_ns(f->b->shard->os);
        LIST_FOREACH(l, &f->due) reroute(LIST_ENTRY(l, struct follow, in_due), 0);
    }
    /* Page faults would cost a quarter of the copying; who has little to copy holds no memory for it. */
    if (f->response_bytes < KEPT_BYTES) client_call_forget(call);
    /* The connection comes back, or the partitions get another leader. */
    if (failed) timer_set_ms(f->b->shard, &f->again, 100);
    else ask(f);
}

/* ---- its partitions ---- */
static void call_prepare(struct fetcher *f, struct client_call *call, int16_t key, const void *req,
                         void *resp)
{
    client_call_init(call);
    call->to = CLIENT_NODE;
    call->node = f->node;
    call->key = key;
    call->req = req;
    call->resp = resp;
    call->arg = f;
    call->once = true;
}

void fetcher_init(struct fetcher *f, struct broker *b, int32_t node, enum lane lane, fetcher_route_cb *route)
{
    *f = (struct fetcher){.b = b, .node = node, .lane = lane, .route = route, .again.fire = again};
    list_init(&f->due);
    list_init(&f->in_synced);
    session_init(&f->session);
    arena_init(&f->arena);
    call_prepare(f, &f->call, KP_API_FETCH, &f->req, &f->resp);
    f->call.done = answered;
    call_prepare(f, &f->nudge, KP_API_API_VERSIONS, &f->nudge_req, &f->nudge_resp);
    f->nudge.done = nudged;
    f->nudge.version_max = 0;
    f->nudge.timeout_ms = INT32_MAX; /* it ends with the fetch */
}

void fetcher_fini(struct fetcher *f)
{
    ASSERT(!f->parts_n);
    client_call_fini(&f->call);
    client_call_fini(&f->nudge);
    session_fini(&f->session);
    list_remove(&f->in_synced);
    timer_cancel(f->b->shard, &f->again);
    arena_fini(&f->arena);
}

void fetcher_follow(struct fetcher *f, struct part *p)
{
    const struct image_topic *t = image_topic_by_id(&f->b->image, p->topic_id);
    const struct image_part *ip = t && p->index < t->parts_n ? &t->parts[p->index] : NULL;
    bool out_of_sync = ip && !ids_have(ids_of(ip->isr, ip->isr_n), f->b->node->id);
    struct follow *x = p->follow;
    if (!x) {
        x = p->follow = xmalloc(sizeof *x);
        *x = (struct follow){.part = p,
                             .epoch = -1,
                             .probing = out_of_sync && f->lane != LANE_INTERNAL,
                             .subscription = {.follower = true, .changed = log_changed}};
        list_init(&x->in_due);
        list_init(&x->subscription.link);
        join(f, x);
    }
    /* A log whose records are all deleted has no epoch by which the leader could notice that an unclean
     * election has reused its offsets. A replica that may be elected has missed no such election, and must
     * keep its end. */
    if (x->epoch != p->leader_epoch)
        x->unplaced = align_is_blank(p) && log_start_offset(p->log) > 0 && out_of_sync &&
                      !ids_have(ids_of(ip->elr, ip->elr_n), f->b->node->id);
    x->epoch = p->leader_epoch;
    x->rests_until_ns = 0;
    if (list_linked(&x->in_due)) wake(x->fetcher);
}

void fetcher_unfollow(struct part *p)
{
    if (!p->follow) return;
    offsets_free(p->follow);
    leave(p->follow);
    free(p->follow);
    p->follow = NULL;
}
