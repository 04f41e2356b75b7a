/*   IDLE --queue_fetch--> LOADING --progress_read--> ACTIVE <--progress_saved-- STARTING
 *    ^                       \--no start--> AT_BARRIER --> PLACING --queue_place--^
 *    +-- queue_reset: from any state, after a failure or under another leader epoch
 *
 * Invariants
 * 1. An acknowledgement succeeds only when every change up to its own is stored.
 * 2. No record is delivered before the start offset is stored: another leader would choose a later one.
 * 3. Stored progress never speaks of records that a power failure can take from a sole replica: their offsets
 *    would be used again, and the new records skipped.
 * 4. Events only change the queue and poke it. queue_settle, from the loop, starts all work and frees it.
 * 5. A leader that was replaced without knowing it never delivers what its successor has confirmed. A
 * replicated queue delivers only within LEASE_MS of sending a write that succeeded. The successor's read
 * makes all further writes fail, and it confirms nothing until that lease is over.
 * 6. The start offset follows a share.auto.offset.reset that was confirmed before the first fetch, however
 * late this broker learns of it.
 * 7. An earlier leader's progress counts only up to where its epoch ends in this log: after an unclean
 * election or a failback, the offsets beyond have other records. The queue is STARTING until that cut is
 * stored. */
#include "queue/queue.h"
#include "membership/barrier.h"
#include "host/hosted.h"
#include "coord/groups.h"
#include "queue/queue_int.h"

#include <stdlib.h>

#define SYNC_LOOK_MS 2
#define LEASE_MS 1000
#define LEASE_DRIFT_MS 50

/* A session that has fetched from the queue. */
struct holder {
    uint64_t member;
    uint64_t session;
    int shard; /* with ticket and wake: of its last fetch */
    uint64_t ticket;
    void (*wake)(struct broker *b, uint64_t ticket);
    struct list waiting;
    int64_t seen; /* it found too few bytes below this offset; -1: it found none */
    bool overdue; /* a fetch's time ran out without a lease, so the next read takes any number of bytes */
};

void queue_settings(const struct broker *b, struct slice group, struct queue_settings *out)
{
    struct conf_group g;
    groups_conf(b, group, &g);
    out->metadata_offset = b->image.offset;
    out->committed = g.share_read_committed;
    out->rules = (struct window_rules){.lock_ms = g.share_record_lock_duration_ms,
                                       .deliveries_max = g.share_delivery_count_limit,
                                       .locks_max = g.share_partition_max_record_locks,
                                       .renews = g.share_renew_acknowledge_enable,
                                       .dead_letters = dead_letters_topic(b, group).n > 0};
}

/* A request has the settings of its arrival, and a fetch may have waited since then. */
static void queue_configure(struct queue *q, struct queue_settings settings)
{
    if (settings.metadata_offset < q->b->image.offset) queue_settings(q->b, q->key.group, &settings);
    if (settings.metadata_offset < q->settings_offset) return;
    q->settings_offset = settings.metadata_offset;
    q->window.rules = settings.rules;
    q->committed = settings.committed;
}

void queue_poke(struct queue *q)
{
    timer_set_ms(q->b->shard, &q->timer, 0);
}

void queue_warn(struct queue *q, const char *what, const char *why)
{
    char more[LOG_PACE_BYTES];
    const struct image_topic *t = image_topic_by_id(&q->b->image, q->key.topic);
    if (!t || !log_may(&q->pace, os_mono_ns(q->b->shard->os), more)) return;
    logline(LOG_WARN, t->name, "partition %d, share group %.*s: %s: %s%s", q->key.partition,
            (int)q->key.group.n, (const char *)q->key.group.p, what, why, more);
}

struct part *queue_part(const struct queue *q)
{
    struct part *p;
    return hosted_part(q->b, q->key.topic, q->key.partition, q->leader_epoch, true, &p) ? NULL : p;
}

static bool queue_leased(const struct queue *q, const struct part *p)
{
    return !p->isr || os_mono_ms(q->b->shard->os) < q->lease_ms;
}

/* ---- holders ---- */
struct wake {
    struct os_msg msg;
    void (*wake)(struct broker *b, uint64_t ticket);
    uint64_t ticket;
    struct queue *queue; /* which waits for the message to return; or NULL */
    int home;
};

static void wake_back(struct os_msg *m, void *owner)
{
    struct wake *w = CONTAINER_OF(m, struct wake, msg);
    (void)owner;
    w->queue->waking = false;
    queue_poke(w->queue);
    free(w);
}

static void wake_there(struct os_msg *m, void *owner)
{
    struct wake *w = CONTAINER_OF(m, struct wake, msg);
    struct shard *s = owner;
    w->wake(s->broker, w->ticket);
    m->run = wake_back;
    if (w->queue) shard_send(s, w->home, m);
    else free(w);
}

static void holder_wake(struct queue *q, struct holder *h, bool returns)
{
    struct shard *s = q->b->shard;
    struct wake *w = xmalloc(sizeof *w);
    *w = (struct wake){{.run = wake_there}, h->wake, h->ticket, returns ? q : NULL, s->id};
    q->waking |= returns;
    list_remove(&h->waiting);
    os_post(s->os, s->peers[h->shard]->os, &w->msg);
}

static void holders_wake_all(struct queue *q)
{
    LIST_FOREACH(l, &q->waiting) holder_wake(q, LIST_ENTRY(l, struct holder, waiting), false);
}

/* One at a time, so that a single record does not wake a whole group. */
static void holders_wake_next(struct queue *q, struct part *p)
{
    int64_t limit = queue_limit(q, p);
    if (q->waking || window_next(&q->window, 0) >= limit) return;
    LIST_FOREACH(l, &q->waiting)
    {
        struct holder *h = LIST_ENTRY(l, struct holder, waiting);
        if (h->seen >= limit) continue;
        if (queue_leased(q, p)) holder_wake(q, h, true);
        else if (q->window.saved == q->window.changes) q->window.changes++; /* an empty write renews it */
        return;
    }
}

static void holders_clear(struct queue *q)
{
    MAP_FOREACH(it, struct holder, h, &q->holders) free(h);
    map_fini(&q->holders);
    map_init(&q->holders);
    list_init(&q->waiting);
}

static uint64_t member_of(const struct broker *b, const struct queue_user *u)
{
    return hash_bytes(b->hash_seed, u->member.p, u->member.n) | UINT64_C(1) << 63;
}

static bool holder_eq(const void *value, const void *key)
{
    return ((const struct holder *)value)->member == *(const uint64_t *)key;
}

static struct holder *holder_of(struct queue *q, const struct queue_user *u)
{
    uint64_t member = member_of(q->b, u);
    struct holder *h = map_get(&q->holders, member, &member, holder_eq);
    if (h && h->session == u->session) return h;
    if (h) list_remove(&h->waiting);
    else map_put(&q->holders, member, h = xmalloc(sizeof *h));
    *h = (struct holder){.member = member, .session = u->session, .wake = u->wake};
    list_init(&h->waiting);
    q->doubted |= q->state == QUEUE_ACTIVE;
    return h;
}

/* ---- stored progress ---- */
static void ack_end(struct queue *q, struct queue_ack *a)
{
    VERIFY(a->err || (q->state == QUEUE_ACTIVE && a->change <= q->window.saved)); /* 1 */
    a->done(a, q->b->shard);
}

static void acks_end(struct queue *q, uint64_t up_to, int err)
{
    LIST_FOREACH(l, &q->acks)
    {
        struct queue_ack *a = LIST_ENTRY(l, struct queue_ack, link);
        if (a->change > up_to) return;
        list_remove(l);
        a->err = err;
        ack_end(q, a);
    }
}

/* Forgets all that is not stored, locks included. Waiting acknowledgements get err. */
static void queue_reset(struct queue *q, int err)
{
    q->state = QUEUE_IDLE;
    q->doubted = q->start_stored = q->passed_barrier = false;
    q->lease_ms = q->placed_ms = q->letters_singly_end = 0;
    q->generation++;
    if (q->asking == QUEUE_ASK_HELD) q->asking = QUEUE_ASK_NONE;
    window_clear(&q->window);
    acks_end(q, UINT64_MAX, err);
    holders_wake_all(q);
}

static void progress_failed(struct queue *q, const struct share_op *op)
{
    int err = ERR_UNKNOWN_SERVER_ERROR;
    if (op->error == KERR_FENCED_LEADER_EPOCH || op->error == KERR_FENCED_STATE_EPOCH)
        err = ERR_NOT_LEADER_OR_FOLLOWER;
    else if (op->error == KERR_COORDINATOR_NOT_AVAILABLE || op->error == KERR_UNKNOWN_TOPIC_OR_PARTITION)
        err = err_of_kafka(op->error);
    bool unknown = op->type == SHARE_READ && op->error == KERR_INVALID_REQUEST;
    if (!unknown && err != ERR_NOT_LEADER_OR_FOLLOWER)
        queue_warn(q, "cannot use " SHARES_TOPIC, kafka_error_text(op->error));
    queue_reset(q, err);
    /* While the coordinator is away, fetches only wait. */
    q->err = op->type == SHARE_READ && err != ERR_COORDINATOR_NOT_AVAILABLE ? err : 0;
    q->why = unknown ? "The share group was never assigned this partition." : NULL;
}

/* Applies invariant 7. Returns the offset at which it has cut the progress, or -1. */
static int64_t progress_cut(const struct queue *q, struct share_progress *stored)
{
    const struct part *p = queue_part(q);
    bool elected = stored->writer_epoch >= 0 && stored->writer_epoch < q->leader_epoch;
    int32_t epoch;
    int64_t end;
    if (!p || !elected || (conf_alone(&q->b->conf) && !part_own_epoch(p))) return -1;
    log_end_of_epoch(p->log, stored->writer_epoch, &epoch, &end);
    if (end < 0) end = log_end_offset(p->log); /* the log has no later epoch */
    if (!share_cut(stored, end)) return -1;
    logline(LOG_WARN, log_directory(p->log),
            "share group %.*s goes back to offset %lld: the log has lost the records that it had read from "
            "there on",
            (int)q->key.group.n, (const char *)q->key.group.p, (long long)end);
    return end;
}

static void progress_read(struct queue *q, struct share_progress *stored)
{
    q->cut_offset = progress_cut(q, stored);
    bool successor = q->leader_epoch > 0 && stored->start_offset >= 0;
    q->confirms_ms = successor ? os_mono_ms(q->b->shard->os) + LEASE_MS + LEASE_DRIFT_MS : 0;
    q->state_epoch = stored->state_epoch;
    q->start_stored = stored->start_offset >= 0;
    if (stored->start_offset < 0) {
        const struct part *p = queue_part(q);
        q->latest = p ? p->high_watermark : 0;
        q->state = conf_alone(&q->b->conf) ? QUEUE_PLACING : QUEUE_AT_BARRIER;
        holders_wake_all(q);
    } else if (window_load(&q->window, stored) != 0)
        progress_failed(q, &(struct share_op){.type = SHARE_READ, .error = KERR_CORRUPT_MESSAGE});
    else if (q->cut_offset >= 0) {
        q->window.changes++;
        q->state = QUEUE_STARTING;
    } else q->state = QUEUE_ACTIVE;
}

static void progress_saved(struct queue *q)
{
    q->state = QUEUE_ACTIVE;
    q->start_stored = q->ask.call.op.in.start_offset >= 0;
    q->cut_offset = -1;
    q->window.saved = q->ask_changes;
    q->lease_ms = q->ask_ms + LEASE_MS;
}

static void progress_answered(struct share_ask *x)
{
    struct queue *q = CONTAINER_OF(x, struct queue, ask);
    struct share_op *op = &x->call.op;
    q->asking = QUEUE_ASK_NONE;
    queue_poke(q);
    if (q->ask_generation != q->generation) return;
    if (op->error) progress_failed(q, op);
    else if (op->type == SHARE_READ) progress_read(q, &op->out);
    else if (op->type == SHARE_WRITE) progress_saved(q);
    else if (op->out.state_epoch == q->state_epoch && op->out.start_offset >= 0 &&
             op->out.writer_epoch != SHARE_UNREAD)
        q->doubted = false;
    else queue_reset(q, ERR_INVALID_RECORD_STATE);
}

static void progress_prepare(struct queue *q, enum share_op_type type, const struct part *p)
{
    struct share_op *op = &q->ask.call.op;
    *op = (struct share_op){.type = type,
                            .key = q->key,
                            .in = {.state_epoch = q->state_epoch,
                                   .leader_epoch = q->leader_epoch,
                                   .with_writer = true,
                                   .cut_offset = q->cut_offset}};
    q->asking = QUEUE_ASK_HELD;
    q->ask_generation = q->generation;
    q->ask_changes = q->window.changes;
    q->ask_end = 0;
    if (type != SHARE_WRITE) return;
    arena_reset(&q->ask_arena);
    window_unsaved(&q->window, &q->ask_arena, &op->in);
    int32_t n = op->in.state_batches_n;
    q->ask_end =
        min_i64(n ? op->in.state_batches[n - 1].last_offset + 1 : op->in.start_offset, p->high_watermark);
}

static void barrier_left(void *arg, bool passed)
{
    struct queue *q = arg;
    barrier_free(q->barrier);
    q->barrier = NULL;
    q->asking = QUEUE_ASK_NONE;
    queue_poke(q);
    if (q->state != QUEUE_AT_BARRIER) return;
    q->passed_barrier = passed;
    if (passed) {
        q->state = QUEUE_PLACING;
        holders_wake_all(q);
    } else queue_warn(q, "cannot start yet", "waiting for its current settings from the controller");
}

static void progress_ask(struct queue *q, struct part *p)
{
    VERIFY(q->settling); /* 4 */
    if (q->asking == QUEUE_ASK_NONE && q->state == QUEUE_AT_BARRIER && q->holders.n) {
        q->asking = QUEUE_ASK_SENT;
        q->barrier = barrier_pass(q->b, barrier_left, q);
    } else if (q->asking == QUEUE_ASK_NONE) {
        if (q->state == QUEUE_LOADING) progress_prepare(q, SHARE_READ, p);
        else if (q->doubted) progress_prepare(q, SHARE_SUMMARIZE, p);
        else if (q->window.saved < q->window.changes) progress_prepare(q, SHARE_WRITE, p);
    }
    if (q->asking != QUEUE_ASK_HELD) return;
    if (!p->isr && p->home->sync != PART_SYNC_NEVER && !part_durable_to(p, q->ask_end)) return; /* 3 */
    VERIFY(p->isr || p->home->sync == PART_SYNC_NEVER || q->ask_end <= part_durable(p));        /* 3 */
    q->asking = QUEUE_ASK_SENT;
    q->ask_ms = os_mono_ms(q->b->shard->os);
    share_ask(q->b, &q->ask);
}

/* ---- life ---- */
static bool queue_eq(const void *value, const void *key)
{
    return share_key_eq(&((const struct queue *)value)->key, key);
}

static void queue_free(struct queue *q)
{
    timer_cancel(q->b->shard, &q->timer);
    timer_cancel(q->b->shard, &q->ask.timer);
    barrier_free(q->barrier);
    part_unwatch(&q->watch);
    holders_clear(q);
    window_clear(&q->window);
    if (q->letters) dead_letters_free(q->letters);
    arena_fini(&q->ask_arena);
    arena_fini(&q->ask.call.c.arena);
    slice_drop(&q->key.group);
    free(q);
}

void queue_skip_deleted(struct queue *q, struct part *p)
{
    long long from = q->window.start, to = log_start_offset(p->log);
    if (to <= from) return;
    q->b->queues_skipped += to - from;
    logline(LOG_WARN, log_directory(p->log),
            "skipped %lld record%s, offsets %lld to %lld: deleted before share group %.*s had finished them",
            to - from, to - from == 1 ? "" : "s", from, to - 1, (int)q->key.group.n,
            (const char *)q->key.group.p);
    window_start_at(&q->window, to);
}

/* Starts what is due. Returns when to look again. */
static int64_t queue_work(struct queue *q, struct part *p)
{
    int64_t now_ms = os_mono_ms(q->b->shard->os), next_ms = INT64_MAX;
    if (q->watch.remote && q->watch.arrivals != p->arrivals) {
        q->watch.remote = false;
        holders_wake_all(q);
    }
    if (q->state == QUEUE_ACTIVE) {
        queue_skip_deleted(q, p);
        window_release(&q->window, 0, now_ms);
        next_ms = window_deadline(&q->window);
        if (!q->doubted) holders_wake_next(q, p);
        if (!p->isr || now_ms >= q->confirms_ms) acks_end(q, q->window.saved, 0);
        else next_ms = min_i64(next_ms, q->confirms_ms);
    }
    if (!q->letters && window_dead(&q->window, 0)) {
        if (now_ms >= q->letters_ms) dead_letters_send(q);
        else next_ms = min_i64(next_ms, q->letters_ms);
    }
    progress_ask(q, p);
    /* The watch also tells when the partition goes away or gets another leader. */
    q->watch.offset = list_empty(&q->waiting) ? INT64_MAX : p->high_watermark;
    q->watch.leader_epoch = q->leader_epoch;
    if (!part_watch(p, &q->watch)) return now_ms;
    return q->asking == QUEUE_ASK_HELD ? now_ms + SYNC_LOOK_MS : next_ms;
}

static void queue_settle(struct timer *t, struct shard *s)
{
    struct queue *q = CONTAINER_OF(t, struct queue, timer);
    struct part *p = queue_part(q);
    int64_t next_ms = INT64_MAX;
    part_unwatch(&q->watch);
    q->settling = true;
    if (p) next_ms = queue_work(q, p);
    else {
        queue_reset(q, ERR_NOT_LEADER_OR_FOLLOWER);
        holders_clear(q);
    }
    q->settling = false;
    if (timer_armed(t)) return;
    if (next_ms != INT64_MAX) timer_set(s, t, next_ms * 1000000);
    else if (!q->holders.n && !q->asking && !q->waking && !q->letters) {
        map_del(&q->b->queues, share_key_hash(q->b->hash_seed, &q->key), &q->key, queue_eq);
        queue_free(q);
    }
}

static void queue_watch_fired(struct part_watch *w, struct shard *s)
{
    (void)s;
    queue_poke(CONTAINER_OF(w, struct queue, watch));
}

static struct queue *queue_find(struct broker *b, const struct share_key *key)
{
    return map_get(&b->queues, share_key_hash(b->hash_seed, key), key, queue_eq);
}

static struct queue *queue_new(struct broker *b, const struct share_key *key)
{
    struct queue *q = xcalloc(1, sizeof *q);
    q->b = b;
    q->key = (struct share_key){slice_own(key->group), key->topic, key->partition};
    map_init(&q->holders);
    list_init(&q->waiting);
    list_init(&q->acks);
    list_init(&q->watch.link);
    arena_init(&q->ask_arena);
    q->watch.fire = queue_watch_fired;
    q->timer.fire = queue_settle;
    q->ask.done = progress_answered;
    map_put(&b->queues, share_key_hash(b->hash_seed, key), q);
    return q;
}

void queues_free(struct broker *b)
{
    MAP_FOREACH(it, struct queue, q, &b->queues) queue_free(q);
    map_fini(&b->queues);
}

/* ---- what members do ---- */
static int queue_place(struct queue *q, struct part *p)
{
    int64_t offset;
    VERIFY(q->passed_barrier || conf_alone(&q->b->conf)); /* 6 */
    int rc = queue_first_offset(q, p, &offset);
    if (rc) return rc;
    window_start_at(&q->window, offset);
    q->window.changes++;
    q->state = QUEUE_STARTING;
    return 0;
}

int queue_fetch(struct broker *b, const struct queue_user *u, struct uuid topic, int32_t partition,
                const struct queue_settings *settings, struct queue_fetch *f)
{
    const struct share_key key = {u->group, topic, partition};
    struct part *p;
    int rc = hosted_part(b, topic, partition, -1, true, &p);
    if (rc == 0 && p->cfg.hidden) rc = ERR_NOT_LEADER_OR_FOLLOWER; /* share consumers retry on this one */
    if (rc) return rc;
    struct queue *q = queue_find(b, &key);
    if (!q) q = queue_new(b, &key);
    if (q->leader_epoch != p->leader_epoch) queue_reset(q, ERR_NOT_LEADER_OR_FOLLOWER);
    q->leader_epoch = p->leader_epoch;
    queue_configure(q, *settings);
    struct holder *h = holder_of(q, u);
    h->shard = u->shard;
    h->ticket = u->ticket;
    queue_poke(q);
    if (q->err) {
        rc = q->err;
        f->why = q->why;
        q->err = 0;
        return rc;
    }
    f->taking.member = h->member;
    f->taking.now_ms = os_mono_ms(b->shard->os);
    bool last = !f->bytes_min;
    if (h->overdue) f->bytes_min = 0;
    part_read_begin(p, f->may_block);
    if (q->state == QUEUE_IDLE) q->state = QUEUE_LOADING;
    else if (q->state == QUEUE_PLACING) rc = queue_place(q, p);
    else if (q->state == QUEUE_ACTIVE && !q->doubted && queue_leased(q, p)) rc = queue_read(q, p, f);
    else if (q->state == QUEUE_ACTIVE && !q->doubted)
        f->awaits_lease = window_next(&q->window, 0) < queue_limit(q, p);
    part_read_end(p, rc);
    if (rc != ERR_BUSY) h->overdue = f->awaits_lease && !f->bytes_min;
    if (rc == PART_PENDING) {
        q->watch.remote = true;
        q->watch.arrivals = p->arrivals;
        rc = ERR_EOF;
    }
    h->seen = rc == ERR_EOF ? queue_limit(q, p) : -1;
    if (rc == ERR_EOF) rc = 0;
    if (rc || f->range.seg) list_remove(&h->waiting);
    else if (!list_linked(&h->waiting)) list_push_back(&q->waiting, &h->waiting);
    if (rc == ERR_BUSY) return rc;
    if (rc) return ERR_KAFKA_STORAGE_ERROR;
    /* The member would wait here for ever, while producers write to another leader. */
    return !f->range.seg && last && part_cut_off(p) ? ERR_NOT_LEADER_OR_FOLLOWER : 0;
}

void queue_acknowledge(struct broker *b, const struct queue_user *u, struct uuid topic, int32_t partition,
                       const struct queue_settings *settings, struct queue_ack *a)
{
    struct queue *q = queue_find(b, &(struct share_key){u->group, topic, partition});
    struct part *p;
    a->err = hosted_part(b, topic, partition, -1, true, &p);
    if (a->err || !q || q->state != QUEUE_ACTIVE || q->leader_epoch != p->leader_epoch) {
        if (!a->err) a->err = ERR_INVALID_RECORD_STATE;
        a->done(a, b->shard);
        return;
    }
    queue_configure(q, *settings);
    a->err = window_acknowledge(&q->window, member_of(b, u), a->acks, os_mono_ms(b->shard->os), &a->why);
    a->change = q->window.changes;
    queue_poke(q);
    if (a->err || a->change <= q->window.saved) ack_end(q, a);
    else list_push_back(&q->acks, &a->link);
}

void queue_leave(struct broker *b, const struct queue_user *u, struct uuid topic, int32_t partition)
{
    struct queue *q = queue_find(b, &(struct share_key){u->group, topic, partition});
    uint64_t member = member_of(b, u);
    struct holder *h = q ? map_get(&q->holders, member, &member, holder_eq) : NULL;
    if (!h || h->session != u->session) return; /* a newer session of the member has its locks */
    list_remove(&h->waiting);
    free(map_del(&q->holders, member, &member, holder_eq));
    window_release(&q->window, member, os_mono_ms(b->shard->os));
    queue_poke(q);
}
