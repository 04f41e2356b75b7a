/* ShareFetch and ShareAcknowledge (KIP-932). The latter is handled as a ShareFetch that fetches nothing.
 *
 * A request first sends its acknowledgements to their queues and waits until they are stored. A queue has
 * one write under way, so acknowledgements that arrive meanwhile share the next one. Acquired records
 * leave by sendfile. If there are none, a queue later wakes its waiting members one at a time.
 *
 *   share_begin -> session_visit -> acknowledgements, all at once -> tour_begin --records--> share_answer
 *                                                                     ^    \--none--> waiting
 *                                                                     +--a queue has some, or time is up--+
 *
 * A tour takes the request to one partition after the other, because the limits on records and bytes hold for
 * all of them together, and an acquisition cannot be taken back.
 *
 * Invariants
 * 1. While the request is on another shard, its own touches only `visitor`, `waiting` and `woken`.
 * 2. Nothing points into the request's frame once the session is found.
 * 3. An item is small, since a session may have thousands. Only acknowledgements and records add to it. */
#include "api/handlers.h"
#include "metrics/activity.h"
#include "metrics/traffic.h"
#include "api/led_by.h"
#include "api/share_session.h"
#include "limits/quotas.h"
#include "coord/shares.h"
#include "kp/share_acknowledge.h"

#include <stdlib.h>

#define LEASE_WAIT_NS 200000000ll
#define WAIT_MS_MAX 3600000
#define REPLY_BYTES_MAX (1 << 30)
#define MEMBER_ID_MAX 36
enum { EPOCH_OPEN = 0, EPOCH_CLOSE = -1 };
enum { MODE_BATCH_OPTIMIZED, MODE_RECORD_LIMIT };

/* A partition that the request names, forgets, or has in its session. */
struct share_item {
    struct share_session_part part;
    bool forgotten, in_session;
    bool news; /* new in the session: the response mentions it even without records */
    int shard;
    int err;
    const char *why;
    struct share_ack *ack;     /* NULL unless it is named */
    struct share_records *got; /* on the heap; NULL: it has given none */
};
struct share_ack {
    struct queue_ack q;
    struct os_msg msg;
    struct share_request *x;
    const struct share_item *item;
    bool twice;
};
struct share_records {
    struct queue_fetch q;
    struct req_file file;
    struct os_msg release;
};
struct share_request {
    struct req *r;
    struct kp_share_fetch_request in;
    struct share_session *session; /* to be used on its shard only */
    struct share_visitor visitor;
    struct queue_user user;
    uint64_t conn_id;
    uint32_t turn;
    int16_t error;
    struct queue_settings settings;
    bool fetches, acknowledges;
    struct share_item *items;
    int32_t items_n, acks_out;
    struct timer timer;
    int64_t deadline_ns;
    bool waiting, woken;
    struct quota_ask quota;
    struct activity_ref client;
    /* The tour. */
    struct os_msg tour;
    struct log_warm warm;
    struct share_item **stops;
    int32_t stops_n, at;
    int64_t tours, records, bytes, bytes_max;
    bool last, full, failed;
    bool awaits_lease; /* this tour has ended at its first partition, which has records but no lease */
};

/* ---- the response ---- */
static void share_refuse(struct req *r, int16_t error)
{
    if (r->key == KP_API_SHARE_FETCH)
        API_REPLY(r, share_fetch, &(struct kp_share_fetch_response){.error_code = error});
    else API_REPLY(r, share_acknowledge, &(struct kp_share_acknowledge_response){.error_code = error});
}

static void records_free(struct os_msg *m, void *owner)
{
    struct share_records *got = CONTAINER_OF(m, struct share_records, release);
    (void)owner;
    log_seg_put(got->q.range.seg);
    free(got->q.taking.ranges);
    free((void *)(uintptr_t)got->q.cut.p);
    free(got);
}

static void share_cleanup(struct req *r)
{
    const struct share_request *x = r->cleanup_arg;
    for (const struct share_item *it = x->items; it < x->items + x->items_n; it++)
        if (it->got) shard_send(r->net->shard, it->shard, &it->got->release);
}

/* Puts partition o of an item into out, whose types are alike in both responses. */
#define PUT_PARTITION(r, out, o, it)                                                                         \
    do {                                                                                                     \
        struct uuid id_ = (it)->part.topic;                                                                  \
        if (!(out)->responses_n || !uuid_eq((out)->responses[(out)->responses_n - 1].topic_id, id_)) {       \
            (out)->responses[(out)->responses_n].topic_id = id_;                                             \
            (out)->responses[(out)->responses_n++].partitions = (o);                                         \
        }                                                                                                    \
        (out)->responses[(out)->responses_n - 1].partitions_n++;                                             \
        (o)->partition_index = (it)->part.index;                                                             \
        if ((o)->error_code != KERR_NOT_LEADER_OR_FOLLOWER) break;                                           \
        (o)->current_leader.leader_id = (o)->current_leader.leader_epoch = -1;                               \
        PUT_LED_BY(r, image_topic_by_id(&req_broker(r)->image, id_), (it)->part.index, o, out);              \
    } while (0)

static bool item_is_fetched(const struct share_request *x, const struct share_item *it)
{
    return x->fetches && it->part.wanted;
}

static bool item_is_reported(const struct share_request *x, const struct share_item *it)
{
    return (x->acknowledges && it->ack) || (item_is_fetched(x, it) && (it->err || it->got || it->news));
}

static void fetch_response_write(struct share_request *x)
{
    struct req *r = x->r;
    struct kp_share_fetch_response out = {.acquisition_lock_timeout_ms = x->settings.rules.lock_ms};
    size_t n = 0;
    for (int32_t i = 0; i < x->items_n; i++) n += item_is_reported(x, &x->items[i]);
    struct kp_share_fetch_response_partition_data *o = arena_zalloc(&r->arena, n, sizeof *o);
    out.responses = arena_zalloc(&r->arena, n, sizeof *out.responses);
    for (const struct share_item *it = x->items; it < x->items + x->items_n; it++) {
        if (!item_is_reported(x, it)) continue;
        if (item_is_fetched(x, it)) {
            o->error_code = err_kafka(it->err);
            o->error_message = slice_cstr(it->why);
        }
        if (x->acknowledges && it->ack) {
            o->acknowledge_error_code = err_kafka(it->ack->q.err);
            o->acknowledge_error_message = slice_cstr(it->ack->q.why);
        }
        o->records.s = KP_EMPTY;
        if (it->got) {
            const struct queue_fetch *q = &it->got->q;
            o->records = q->cut.p ? (struct kp_records){.s = q->cut}
                                  : (struct kp_records){KP_EMPTY, &it->got->file, (uint32_t)q->range.bytes};
            o->acquired_records = q->taking.ranges;
            o->acquired_records_n = (int32_t)q->taking.ranges_n;
        }
        PUT_PARTITION(r, &out, o, it);
        o++;
    }
    kp_share_fetch_response_write(&r->out, r->version, &out);
}

static void acknowledge_response_write(struct share_request *x)
{
    struct req *r = x->r;
    struct kp_share_acknowledge_response out = {.acquisition_lock_timeout_ms = x->settings.rules.lock_ms};
    struct kp_share_acknowledge_response_partition_data *o =
        arena_zalloc(&r->arena, (size_t)x->items_n, sizeof *o);
    out.responses = arena_zalloc(&r->arena, (size_t)x->items_n, sizeof *out.responses);
    for (int32_t i = 0; i < x->items_n; i++) {
        const struct share_item *it = &x->items[i];
        if (!x->acknowledges && !it->ack->q.err) continue;
        o->error_code = err_kafka(it->ack->q.err);
        o->error_message = slice_cstr(it->ack->q.why);
        PUT_PARTITION(r, &out, o, it);
        o++;
    }
    kp_share_acknowledge_response_write(&r->out, r->version, &out);
}

static void share_weighed(struct quota_ask *a)
{
    a->r->throttle_ms = a->wait_ms;
    req_reply(a->r);
}

static void share_answer(struct share_request *x)
{
    struct req *r = x->r;
    struct broker *b = req_broker(r);
    timer_cancel(b->shard, &x->timer);
    r->cancel = NULL;
    r->cleanup = share_cleanup;
    r->cleanup_arg = x;
    b->bytes_out += x->bytes;
    activity_add(b->activity, x->client, 0, 0, x->bytes);
    req_begin(r);
    if (r->key == KP_API_SHARE_FETCH) fetch_response_write(x);
    else acknowledge_response_write(x);
    share_visitor_end(b, &x->visitor);
    share_session_leave(b, x->session);
    if (x->bytes && req_metered(r) && !r->conn->closing)
        quotas_ask_fetch(&x->quota, r, x->bytes, share_weighed);
    else req_reply(r);
}

/* ---- the tour ---- */
static void tour_begin(struct share_request *x);

static void tour_home(struct os_msg *m, void *owner)
{
    struct share_request *x = CONTAINER_OF(m, struct share_request, tour);
    if (x->records || x->failed || x->last || x->r->conn->closing) share_answer(x);
    else if (x->woken) tour_begin(x);
    else {
        x->waiting = true;
        int64_t lease_ns = os_mono_ns(((struct shard *)owner)->os) + LEASE_WAIT_NS;
        timer_set(owner, &x->timer, x->awaits_lease ? min_i64(lease_ns, x->deadline_ns) : x->deadline_ns);
    }
}

static int tour_stop(struct share_request *x, struct share_item *it, struct broker *b)
{
    struct queue_fetch q = {
        .taking = {.records_max = x->in.max_records - x->records,
                   .batch_size = x->in.batch_size,
                   .exact = x->in.share_acquire_mode == MODE_RECORD_LIMIT,
                   .crowded = x->records > 0},
        .bytes_min = x->last      ? 0
                     : x->records ? 1
                                  : max_i64(min_i64(x->in.min_bytes, x->bytes_max) / x->stops_n, 1),
        .bytes_max = x->bytes_max - x->bytes,
        .first = !x->records,
        .may_block = x->warm.tries >= LOG_WARM_TRIES,
    };
    int rc = queue_fetch(b, &x->user, it->part.topic, it->part.index, &x->settings, &q);
    it->why = q.why;
    /* If the others answered meanwhile, a slow member would find this lease expired at every turn. */
    if (rc == 0 && q.awaits_lease && x->at == 0 && x->tours == 1 && !x->last) x->awaits_lease = true;
    if (rc || !q.range.seg) return rc;
    it->got = xmalloc(sizeof *it->got);
    *it->got = (struct share_records){q, {q.range.seg->fd, q.range.pos}, {.run = records_free}};
    x->records += q.taking.records;
    int64_t bytes = q.cut.p ? (int64_t)q.cut.n : q.range.bytes;
    x->bytes += bytes;
    traffic_add(b->traffic, &b->image, it->part.topic, it->part.index,
                (struct partition_traffic){.bytes_out = bytes});
    x->full = q.taking.suspect || x->records >= x->in.max_records || x->bytes >= x->bytes_max;
    /* A member that had to wait gets the first records at once: the other partitions just had none. */
    x->full |= x->tours > 1 && x->bytes >= x->in.min_bytes;
    return 0;
}

static void tour_on(struct os_msg *m, void *owner)
{
    struct share_request *x = CONTAINER_OF(m, struct share_request, tour);
    struct shard *s = owner;
    for (; x->at < x->stops_n && !x->full && !x->awaits_lease; x->at++, x->warm.tries = 0) {
        struct share_item *it = x->stops[x->at];
        if (it->shard != s->id) {
            shard_send(s, it->shard, m);
            return;
        }
        it->err = tour_stop(x, it, s->broker);
        if (it->err == ERR_BUSY) {
            log_warm(parts_find(&s->broker->parts, it->part.topic, it->part.index)->log, &x->warm);
            return;
        }
        x->failed |= it->err != 0;
    }
    m->run = tour_home;
    shard_send(s, x->user.shard, m);
}

static void tour_warmed(struct log_warm *w, void *owner)
{
    tour_on(&CONTAINER_OF(w, struct share_request, warm)->tour, owner);
}

/* The response to a fetch that has lost a right is empty, and the client's next request gets the error. */
static bool share_is_forbidden(struct share_request *x)
{
    if (!req_rights_outdated(x->r)) return false;
    bool forbidden = !api_may(x->r, ACL_READ, ACL_GROUP, x->user.group);
    for (int32_t i = 0; i < x->stops_n && !forbidden; i++) {
        const struct image_topic *t = image_topic_by_id(&req_broker(x->r)->image, x->stops[i]->part.topic);
        forbidden = t && !api_may(x->r, ACL_READ, ACL_TOPIC, slice_cstr(t->name));
    }
    return forbidden;
}

static void tour_begin(struct share_request *x)
{
    struct shard *home = x->r->net->shard;
    x->waiting = x->woken = x->awaits_lease = false;
    if (!x->stops_n || x->visitor.dismissed || x->r->conn->closing || share_is_forbidden(x)) {
        share_answer(x);
        return;
    }
    x->last = os_mono_ns(home->os) >= x->deadline_ns;
    x->at = 0;
    x->tours++;
    x->tour.run = tour_on;
    tour_on(&x->tour, home);
}

/* Each partition comes first in its turn; the others follow shard by shard. */
static void tour_plan(struct share_request *x)
{
    struct share_item **open = arena_alloc(&x->r->arena, (size_t)x->items_n * sizeof(struct share_item *));
    uint32_t n = 0;
    for (int32_t i = 0; i < x->items_n; i++)
        if (x->items[i].part.wanted && !x->items[i].err) open[n++] = &x->items[i];
    if (!n) return;
    uint32_t first = x->turn % n;
    int shards = x->r->net->shard->n;
    x->stops = arena_alloc(&x->r->arena, n * sizeof(struct share_item *));
    for (int s = 0; s < shards; s++) {
        int shard = (open[first]->shard + s) % shards;
        for (uint32_t i = first; i < first + n; i++) {
            struct share_item *it = open[i < n ? i : i - n];
            if (it->shard == shard) x->stops[x->stops_n++] = it;
        }
    }
}

static void share_wake(struct share_visitor *v)
{
    struct share_request *x = CONTAINER_OF(v, struct share_request, visitor);
    if (x->waiting) tour_begin(x);
    else x->woken = true;
}

static void share_time_up(struct timer *t, struct shard *s)
{
    (void)s;
    share_wake(&CONTAINER_OF(t, struct share_request, timer)->visitor);
}

static void share_cancel(struct req *r)
{
    share_wake(r->cancel_arg);
}

/* ---- acknowledgements ---- */
static void ack_home(struct os_msg *m, void *owner)
{
    struct share_request *x = CONTAINER_OF(m, struct share_ack, msg)->x;
    (void)owner;
    if (--x->acks_out == 0) tour_begin(x);
}

/* Posted even at home: the tour must not begin inside the queue. */
static void ack_done(struct queue_ack *q, struct shard *s)
{
    struct share_ack *a = CONTAINER_OF(q, struct share_ack, q);
    a->msg.run = ack_home;
    os_post(s->os, s->peers[a->x->user.shard]->os, &a->msg);
}

static void ack_there(struct os_msg *m, void *owner)
{
    struct share_ack *a = CONTAINER_OF(m, struct share_ack, msg);
    const struct share_session_part *p = &a->item->part;
    queue_acknowledge(((struct shard *)owner)->broker, &a->x->user, p->topic, p->index, &a->x->settings,
                      &a->q);
}

static void acks_send(struct share_request *x)
{
    for (const struct share_item *it = x->items; it < x->items + x->items_n; it++) {
        struct share_ack *a = it->ack;
        if (!a) continue;
        a->q.err = it->err;
        if (it->err != ERR_UNKNOWN_TOPIC_ID &&
            (a->twice || !window_acks_valid(a->q.acks, x->in.is_renew_ack)))
            a->q.err = ERR_INVALID_REQUEST;
        if (a->q.err || !a->q.acks.n) continue;
        x->acks_out++;
        a->x = x;
        a->item = it;
        a->q.done = ack_done;
        a->msg.run = ack_there;
        shard_send(x->r->net->shard, it->shard, &a->msg);
    }
    if (!x->acks_out) tour_begin(x);
}

/* ---- the partitions ---- */
/* One place where the request names or forgets a partition. */
struct mention {
    struct share_session_part part;
    struct window_acks acks;
    bool forgets;
};

static int mention_cmp(const void *a, const void *b)
{
    return share_session_part_cmp(&((const struct mention *)a)->part, &((const struct mention *)b)->part);
}

/* In order, with repeats. NULL if there are more than `most`. */
static struct mention *mentions_of(struct share_request *x, size_t most, size_t *count)
{
    const struct kp_share_fetch_request *q = &x->in;
    size_t n = 0;
    for (int32_t t = 0; t < q->topics_n; t++) n += (size_t)q->topics[t].partitions_n;
    for (int32_t t = 0; t < q->forgotten_topics_data_n; t++)
        n += (size_t)q->forgotten_topics_data[t].partitions_n;
    if (n > most) return NULL;
    struct mention *v = arena_alloc(&x->r->arena, (n + 1) * sizeof *v), *m = v;
    for (int32_t t = 0; t < q->topics_n; t++)
        for (int32_t i = 0; i < q->topics[t].partitions_n; i++) {
            const struct kp_share_fetch_request_fetch_partition *p = &q->topics[t].partitions[i];
            *m++ = (struct mention){.part = {.topic = q->topics[t].topic_id, .index = p->partition_index},
                                    .acks = {p->acknowledgement_batches, p->acknowledgement_batches_n}};
        }
    for (int32_t t = 0; t < q->forgotten_topics_data_n; t++) {
        const struct kp_share_fetch_request_forgotten_topic *f = &q->forgotten_topics_data[t];
        for (int32_t i = 0; i < f->partitions_n; i++)
            *m++ =
                (struct mention){.part = {.topic = f->topic_id, .index = f->partitions[i]}, .forgets = true};
    }
    qsort(v, n, sizeof *v, mention_cmp);
    *count = n;
    return v;
}

static void item_mention(struct arena *arena, struct share_item *it, const struct mention *m)
{
    it->forgotten |= m->forgets;
    if (m->forgets) return;
    if (!it->ack) it->ack = arena_zalloc(arena, 1, sizeof *it->ack);
    it->ack->twice |= it->ack->q.acks.n && m->acks.n;
    if (m->acks.n) it->ack->q.acks = m->acks;
}

/* Merges the request's partitions with the session's, which are in order already. */
static bool items_make(struct share_request *x, bool with_session)
{
    size_t n, kept_n = with_session ? (size_t)x->session->parts_n : 0, kept = 0;
    const struct mention *m = mentions_of(x, 2 * (size_t)SHARE_SESSION_PARTS_MAX - kept_n, &n);
    if (!m) return false;
    const struct share_session_part *parts = x->session->parts;
    x->items = arena_alloc(&x->r->arena, (n + kept_n) * sizeof *x->items);
    for (const struct mention *end = m + n; m < end || kept < kept_n;) {
        bool is_kept = kept < kept_n && (m == end || share_session_part_cmp(&parts[kept], &m->part) <= 0);
        struct share_item *it = &x->items[x->items_n++];
        *it = (struct share_item){.part = is_kept ? parts[kept++] : m->part, .in_session = is_kept};
        for (; m < end && share_session_part_cmp(&it->part, &m->part) == 0; m++)
            item_mention(&x->r->arena, it, m);
    }
    return true;
}

static void items_locate(struct share_request *x)
{
    struct broker *b = req_broker(x->r);
    const struct image_topic *t = NULL;
    bool may = false;
    for (int32_t i = 0; i < x->items_n; i++) {
        struct share_item *it = &x->items[i];
        const struct share_session_part *p = &it->part;
        if (!t || !uuid_eq(t->id, p->topic)) {
            t = image_topic_by_id(&b->image, p->topic);
            may = t && api_authorize(x->r, ACL_READ, ACL_TOPIC, slice_cstr(t->name));
        }
        if (!t) it->err = ERR_UNKNOWN_TOPIC_ID;
        else if (!may) it->err = ERR_TOPIC_AUTHORIZATION_FAILED;
        else if (p->index < 0 || p->index >= t->parts_n) it->err = ERR_UNKNOWN_TOPIC_OR_PARTITION;
        else it->shard = broker_part_shard(b, p->topic, p->index);
    }
}

static bool session_update(struct broker *b, struct share_request *x)
{
    int32_t n = 0;
    for (int32_t i = 0; i < x->items_n; i++) {
        struct share_item *it = &x->items[i];
        bool wanted = it->part.wanted && x->in.share_session_epoch != EPOCH_OPEN;
        it->news = !wanted;
        it->part.wanted = (wanted || it->ack) && !it->forgotten;
        it->in_session = it->part.wanted || (it->in_session && image_topic_by_id(&b->image, it->part.topic));
        n += it->in_session;
    }
    if (!share_session_resize(b, x->session, n)) return false;
    n = 0;
    for (int32_t i = 0; i < x->items_n; i++)
        if (x->items[i].in_session) x->session->parts[n++] = x->items[i].part;
    return true;
}

/* ---- the requests ---- */
static int16_t share_check(struct share_request *x)
{
    const struct kp_share_fetch_request *q = &x->in;
    if (!shares_served(req_broker(x->r))) return KERR_UNSUPPORTED_VERSION;
    if (!q->group_id.p) return KERR_INVALID_REQUEST;
    if (!api_authorize(x->r, ACL_READ, ACL_GROUP, q->group_id)) return KERR_GROUP_AUTHORIZATION_FAILED;
    if (!q->member_id.n || q->member_id.n > MEMBER_ID_MAX) return KERR_INVALID_REQUEST;
    if (q->is_renew_ack && (q->max_bytes || q->min_bytes || q->max_records || q->max_wait_ms))
        return KERR_INVALID_REQUEST;
    if ((uint8_t)q->share_acquire_mode > MODE_RECORD_LIMIT) return KERR_INVALID_REQUEST;
    for (int32_t t = 0; t < q->topics_n; t++)
        for (int32_t i = 0; i < q->topics[t].partitions_n; i++)
            x->acknowledges |= q->topics[t].partitions[i].acknowledgement_batches_n > 0;
    return KERR_NONE;
}

static int16_t session_enter(struct broker *b, struct share_request *x)
{
    const struct kp_share_fetch_request *q = &x->in;
    int32_t epoch = q->share_session_epoch;
    bool changes = x->r->key == KP_API_SHARE_FETCH && epoch != EPOCH_CLOSE;
    x->session = share_session_find(b, &x->user);
    if (epoch == EPOCH_OPEN) {
        if (!changes) return KERR_INVALID_SHARE_SESSION_EPOCH;
        if (x->acknowledges) return KERR_INVALID_REQUEST;
        if (!x->session) x->session = share_session_new(b, &x->user);
        if (!x->session) return KERR_SHARE_SESSION_LIMIT_REACHED;
        x->session->conn_shard = x->user.shard;
        x->session->conn_id = x->conn_id;
    } else if (!x->session) return KERR_SHARE_SESSION_NOT_FOUND;
    else if (epoch != EPOCH_CLOSE && epoch != x->session->epoch) return KERR_INVALID_SHARE_SESSION_EPOCH;
    if (!items_make(x, changes) || (changes && !session_update(b, x)))
        return KERR_SHARE_SESSION_LIMIT_REACHED;
    x->session->epoch = epoch == INT32_MAX ? 1 : epoch + 1;
    x->fetches = changes && !q->is_renew_ack;
    x->session->requests++;
    x->user.group = x->session->user.group;
    x->user.member = x->session->user.member;
    x->user.session = x->session->user.session;
    if (x->fetches) {
        x->session->user = x->user;
        x->turn = x->session->turn;
        /* Java also sends fetches that only acknowledge. They would use up every other turn. */
        x->session->turn += q->max_records > 0 && q->max_bytes > 0;
    }
    if (epoch == EPOCH_CLOSE) share_session_end(b, x->session);
    return KERR_NONE;
}

/* Clients retry this error at once, so it comes late. */
static void limit_tell(struct timer *t, struct shard *s)
{
    (void)s;
    share_refuse(CONTAINER_OF(t, struct share_request, timer)->r, KERR_SHARE_SESSION_LIMIT_REACHED);
}

static void session_visited(struct os_msg *m, void *owner)
{
    struct share_request *x = CONTAINER_OF(m, struct share_request, tour);
    struct req *r = x->r;
    struct broker *b = ((struct shard *)owner)->broker;
    int64_t wait_ms = min_i64(max_i64(x->in.max_wait_ms, 0), WAIT_MS_MAX);
    int16_t error = x->error;
    if (!error) items_locate(x);
    req_drop_frame(r);
    x->timer.fire = error ? limit_tell : share_time_up;
    if (error) {
        share_visitor_end(b, &x->visitor);
        if (error == KERR_SHARE_SESSION_LIMIT_REACHED)
            timer_set_ms(b->shard, &x->timer, min_i64(wait_ms, 500));
        else share_refuse(r, error);
        return;
    }
    queue_settings(b, x->user.group, &x->settings);
    r->cancel_arg = &x->visitor;
    r->cancel = share_cancel;
    r->reviews = true;
    x->warm.again = tour_warmed;
    x->deadline_ns = os_mono_ns(b->shard->os) + wait_ms * 1000000;
    x->bytes_max =
        min_i64(min_i64(x->in.max_bytes, conf_i64(&b->conf, CONF_FETCH_MAX_BYTES)), REPLY_BYTES_MAX);
    if (req_metered(r)) x->bytes_max = min_i64(x->bytes_max, quotas_fetch_max(r));
    x->full = x->in.max_records <= 0 || x->in.max_bytes <= 0; /* it only waits */
    if (x->fetches) tour_plan(x);
    acks_send(x);
}

static void session_visit(struct os_msg *m, void *owner)
{
    struct share_request *x = CONTAINER_OF(m, struct share_request, tour);
    struct shard *s = owner;
    x->error = session_enter(s->broker, x);
    m->run = session_visited;
    shard_send(s, x->user.shard, m);
}

static void share_begin(struct share_request *x)
{
    struct broker *b = req_broker(x->r);
    struct conn *c = x->r->conn;
    x->error = share_check(x);
    if (x->error || c->closing) {
        share_refuse(x->r, x->error);
        return;
    }
    c->share_sessions |= x->in.share_session_epoch == EPOCH_OPEN;
    x->conn_id = c->id;
    x->user = (struct queue_user){.group = x->in.group_id, .member = x->in.member_id};
    x->visitor.wake = share_wake;
    share_visitor_begin(b, &x->visitor, &x->user);
    x->tour.run = session_visit;
    shard_send(b->shard, share_session_shard(b, &x->user), &x->tour);
}

void api_share_fetch(struct req *r)
{
    struct share_request *x = arena_zalloc(&r->arena, 1, sizeof *x);
    x->r = r;
    if (!API_READ(r, share_fetch, &x->in)) return;
    x->client = activity_request(req_broker(r)->activity, req_principal(r), r->client_id);
    share_begin(x);
}

static void partition_convert(struct arena *a, struct kp_share_fetch_request_fetch_partition *to,
                              const struct kp_share_acknowledge_request_acknowledge_partition *from)
{
    to->partition_index = from->partition_index;
    to->acknowledgement_batches_n = from->acknowledgement_batches_n;
    to->acknowledgement_batches =
        arena_zalloc(a, (size_t)to->acknowledgement_batches_n, sizeof *to->acknowledgement_batches);
    for (int32_t i = 0; i < to->acknowledgement_batches_n; i++) {
        const struct kp_share_acknowledge_request_acknowledgement_batch *b =
            &from->acknowledgement_batches[i];
        to->acknowledgement_batches[i] = (struct kp_share_fetch_request_acknowledgement_batch){
            b->first_offset, b->last_offset, b->acknowledge_types, b->acknowledge_types_n};
    }
}

void api_share_acknowledge(struct req *r)
{
    struct kp_share_acknowledge_request in;
    if (!API_READ(r, share_acknowledge, &in)) return;
    struct share_request *x = arena_zalloc(&r->arena, 1, sizeof *x);
    x->r = r;
    x->in = (struct kp_share_fetch_request){
        .group_id = in.group_id,
        .member_id = in.member_id,
        .share_session_epoch = in.share_session_epoch,
        .is_renew_ack = in.is_renew_ack,
        .topics = arena_zalloc(&r->arena, (size_t)in.topics_n, sizeof *x->in.topics),
        .topics_n = in.topics_n};
    for (int32_t t = 0; t < in.topics_n; t++) {
        struct kp_share_fetch_request_fetch_topic *to = &x->in.topics[t];
        to->topic_id = in.topics[t].topic_id;
        to->partitions_n = in.topics[t].partitions_n;
        to->partitions = arena_zalloc(&r->arena, (size_t)to->partitions_n, sizeof *to->partitions);
        for (int32_t i = 0; i < to->partitions_n; i++)
            partition_convert(&r->arena, &to->partitions[i], &in.topics[t].partitions[i]);
    }
    share_begin(x);
}
