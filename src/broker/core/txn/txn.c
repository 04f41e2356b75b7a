/* The steps of the transaction coordinator; txn.h has the states.
 *
 * 1. A transaction is prepared exactly while its markers or its last record are outstanding.
 * 2. An ongoing transaction without a change under way has a timer, and so has an unwritten one.
 * 3. Requests wait only while a change is under way, and held ones only for a limited time.
 * 4. The partitions of a transaction are sorted, so that each can be found.
 *
 * While a transaction is completing, a request that adds to the next one waits for up to one second.
 *
 * Without KIP-890, a request does not say which transaction it belongs to. A coordinator that was replaced
 * a moment ago could mistake the next transaction for a repetition of the last. In a cluster, it therefore
 * answers a repetition only after writing the state again, which only the current one can do (must_prove).
 * The same goes for an error that ends a producer or its transaction, unless a later epoch is known. */
#include "txn/txn_int.h"
#include "base/grow.h"
#include "base/hash.h"

#include <stdlib.h>

#define EPOCH_LAST (INT16_MAX - 1) /* INT16_MAX is for the broker itself */
#define VERSION_BUMPS 2            /* of transactions: each has an epoch of its own (KIP-890) */

#define WRITE_AGAIN_MS 500
#define PATIENCE_MS 1000

struct ctx {
    struct txn_shard *s;
    const struct txn_event *ev;
    struct txn_effects *e;
    int64_t spare_id; /* the event's new_producer_id until somebody has it */
};
static int64_t take_id(struct ctx *c)
{
    int64_t id = c->spare_id;
    c->spare_id = -1;
    return id;
}

const char *txn_state_name(enum txn_state s)
{
    static const char *const names[TXN_STATES_N] = {"Empty",        "Ongoing",          "PrepareCommit",
                                                    "PrepareAbort", "CompleteCommit",   "CompleteAbort",
                                                    "Dead",         "PrepareEpochFence"};
    return names[s];
}

void txn_effects_init(struct txn_effects *e)
{
    *e = (struct txn_effects){.deadline_ms = INT64_MAX};
    arena_init(&e->arena);
}
void txn_effects_fini(struct txn_effects *e)
{
    free(e->answered);
    free(e->appends);
    free(e->markings);
    arena_fini(&e->arena);
}

/* ---- the ids ---- */
static bool eq_id(const void *v, const void *k)
{
    return slice_eq(((const struct txn *)v)->id, *(const struct slice *)k);
}
static uint64_t hash_id(const struct txn_shard *s, struct slice id)
{
    return hash_bytes(s->config.hash_seed, id.p, id.n);
}
static struct txn *find(const struct txn_shard *s, struct slice id)
{
    return map_get(&s->txns, hash_id(s, id), &id, eq_id);
}
static struct txn *make(struct txn_shard *s, struct slice id)
{
    struct txn *t = xcalloc(1, sizeof *t);
    t->id = slice_own(id);
    list_init(&t->joined);
    list_init(&t->held);
    t->now = (struct txn_meta){
        .producer_id = -1, .previous_id = -1, .next_id = -1, .epoch = -1, .last_epoch = -1, .start_ms = -1};
    map_put(&s->txns, hash_id(s, id), t);
    return t;
}
static void txn_free(struct txn_shard *s, struct txn *t)
{
    heap_cancel(&s->timers, &t->timer);
    heap_cancel(&s->patience, &t->patience);
    txn_meta_free(&t->now);
    txn_meta_free(&t->next);
    slice_drop(&t->id);
    free(t);
}
static void forget(struct txn_shard *s, struct txn *t)
{
    map_del(&s->txns, hash_id(s, t->id), &t->id, eq_id);
    txn_free(s, t);
}

void txn_init(struct txn_shard *s, const struct txn_config *config)
{
    *s = (struct txn_shard){.config = *config, .token_next = 1};
    map_init(&s->txns);
    map_init(&s->changes);
    heap_init(&s->timers);
    heap_init(&s->patience);
}
void txn_fini(struct txn_shard *s)
{
    heap_cancel(&s->timers, &s->expiry);
    MAP_FOREACH(it, struct txn, t, &s->txns) txn_free(s, t);
    map_fini(&s->txns);
    map_fini(&s->changes);
    heap_fini(&s->timers);
    heap_fini(&s->patience);
}
void txn_configure(struct txn_shard *s, const struct txn_config *config)
{
    s->config = *config;
}

/* ---- who has something under way ---- */
static bool eq_token(const void *v, const void *k)
{
    return ((const struct txn *)v)->token == *(const uint64_t *)k;
}
static void put_token(struct txn_shard *s, struct txn *t)
{
    t->token = s->token_next++;
    map_put(&s->changes, hash_u64(t->token), t);
}
static struct txn *take_token(struct txn_shard *s, uint64_t token)
{
    return map_del(&s->changes, hash_u64(token), &token, eq_token);
}

/* An id without a producer exists only while its tombstone is written, as the proof that it is unknown. */
static bool is_known(const struct txn *t)
{
    return t && t->now.producer_id >= 0;
}

/* ---- answers and changes ---- */
static void answer(struct ctx *c, struct txn_waiter *w, int16_t error)
{
    struct txn_effects *e = c->e;
    if (!w) return;
    w->error = error;
    if (error) w->part_errors = NULL;
    e->answered = grown_z(e->answered, e->answered_n, &e->answered_cap, sizeof(struct txn_waiter *));
    e->answered[e->answered_n++] = w;
}
static void refuse(struct ctx *c, int16_t error)
{
    c->ev->waiter->producer_id = -1;
    c->ev->waiter->producer_epoch = -1;
    answer(c, c->ev->waiter, error);
}

/* next, which is taken over, holds once its record is durable. */
static void change(struct ctx *c, struct txn *t, struct txn_meta *next, struct txn_waiter *w)
{
    struct txn_effects *e = c->e;
    ASSERT(t->step != CHANGING && t->step != COMPLETING);
    txn_meta_free(&t->next);
    t->next = *next;
    t->next.update_ms = c->ev->now_ms;
    if (t->step == IDLE) t->busy_since_ms = c->ev->mono_ms;
    t->step = t->step == IDLE ? CHANGING : COMPLETING;
    put_token(c->s, t);
    t->waiter = w;
    e->appends = grown_z(e->appends, e->appends_n, &e->appends_cap, sizeof *e->appends);
    e->appends[e->appends_n++] = (struct txn_append){
        t->token, txn_record(&e->arena, t->id, is_known(t) ? &t->next : NULL, c->s->config.version)};
}

/* Answers once the state has been written again. A replaced coordinator may have missed what makes the
 * request valid, and its write fails. t is NULL for an unknown id. */
static void answer_proven(struct ctx *c, struct txn *t, int16_t error)
{
    if (!c->s->config.replicated) refuse(c, error);
    else if (t && t->step != IDLE) refuse(c, KERR_CONCURRENT_TRANSACTIONS);
    else {
        if (!t) t = make(c->s, c->ev->id);
        struct txn_meta n = txn_meta_copy(&t->now);
        t->refusal = error;
        change(c, t, &n, c->ev->waiter);
    }
}

/* Refuses a request with another producer id or epoch. Epochs only grow, so one below a written epoch needs
 * no proof. */
static void refuse_producer(struct ctx *c, struct txn *t, int64_t id, int16_t epoch, int16_t error)
{
    bool is_written = t && !t->fences && !t->fence_failed;
    if (is_written && t->now.producer_id == id && epoch < t->now.epoch) refuse(c, error);
    else answer_proven(c, t, error);
}

/* Whether "that is done already" must be written again before it is said. Before version 2 a request does not
 * tell which transaction it means, so a replaced coordinator would take the producer's next one for the one
 * it knows. Only the real coordinator can commit a record. */
static bool must_prove(const struct ctx *c, int16_t version)
{
    return c->s->config.replicated && version < VERSION_BUMPS;
}

/* How a prepared transaction ends: where its epochs have run out, with the id that was chosen for it. */
static struct txn_meta completed(const struct txn_meta *m)
{
    struct txn_meta n = *m;
    n.parts = NULL;
    n.parts_n = n.parts_cap = 0;
    n.state = m->state == TXN_PREPARE_COMMIT ? TXN_COMPLETE_COMMIT : TXN_COMPLETE_ABORT;
    if (m->next_id >= 0) {
        n.previous_id = m->producer_id;
        n.producer_id = m->next_id;
        n.epoch = 0;
        n.next_id = -1;
    }
    return n;
}

/* Asks for the markers; TXN_MARKED goes on. */
static void mark(struct ctx *c, struct txn *t)
{
    struct txn_effects *e = c->e;
    put_token(c->s, t);
    struct txn_marking m = {
        .token = t->token,
        .producer_id = t->now.producer_id,
        .producer_epoch = t->now.epoch,
        .commit = t->now.state == TXN_PREPARE_COMMIT,
        .version = t->now.version,
        .n = t->now.parts_n,
    };
    t->step = MARKING;
    m.parts = arena_zalloc(&e->arena, (size_t)m.n, sizeof *m.parts);
    for (int32_t i = 0; i < m.n; i++)
        m.parts[i] =
            (struct txn_part){arena_slice_dup(&e->arena, t->now.parts[i].topic), t->now.parts[i].index};
    e->markings = grown_z(e->markings, e->markings_n, &e->markings_cap, sizeof *e->markings);
    e->markings[e->markings_n++] = m;
}

/* An open transaction ends by itself after its time, by the wall clock that its record names; when that has
 * been set back since, no later than one that begins now. */
static void watch_time(struct ctx *c, struct txn *t)
{
    int64_t left = t->now.start_ms + t->now.timeout_ms - c->ev->now_ms;
    if (t->now.state != TXN_ONGOING || t->step != IDLE) heap_cancel(&c->s->timers, &t->timer);
    else if (!heap_has(&t->timer))
        heap_set(&c->s->timers, &t->timer, c->ev->mono_ms + max_i64(min_i64(left, t->now.timeout_ms), 0));
}

/* ---- InitProducerId ---- */
/* Who says what it had before goes on with it, or asks again after it lost an answer. */
static bool may_go_on(const struct txn *t, int64_t id, int16_t epoch)
{
    return t->now.epoch == -1 || id == t->now.producer_id ||
           (id == t->now.previous_id && epoch >= EPOCH_LAST);
}
static void end_ongoing(struct ctx *c, struct txn *t, bool commit, int16_t version, struct txn_waiter *w);

/* Whether a fence uses up the epochs, and there is no new id at hand. */
static bool needs_id(const struct ctx *c, const struct txn *t)
{
    return c->s->config.version >= VERSION_BUMPS && t->now.epoch >= EPOCH_LAST && c->spare_id < 0;
}
/* Somebody else is to have the id: what it has begun ends, under an epoch that nobody was given. Where each
 * end has a new one, that is it. */
static void fence(struct ctx *c, struct txn *t, struct txn_waiter *w)
{
    bool bumps = c->s->config.version >= VERSION_BUMPS;
    if (!bumps && !t->fence_failed && t->now.epoch < INT16_MAX) t->now.epoch++;
    t->now.last_epoch = -1;
    t->fences = true;
    end_ongoing(c, t, false, c->s->config.version, w);
}

static void on_init(struct ctx *c)
{
    const struct txn_event *ev = c->ev;
    struct txn *t = find(c->s, ev->id);
    int16_t expected = ev->init.producer_epoch;
    bool goes_on = ev->init.producer_id >= 0;
    bool spent = t && t->now.epoch >= EPOCH_LAST && (!goes_on || expected == t->now.epoch);
    if (ev->init.timeout_ms <= 0 || ev->init.timeout_ms > c->s->config.timeout_ms_max) {
        refuse(c, KERR_INVALID_TRANSACTION_TIMEOUT);
        return;
    }
    bool fences = t && t->step == IDLE && t->now.state == TXN_ONGOING;
    if ((!t || (spent && t->step == IDLE) || (fences && needs_id(c, t))) && c->spare_id < 0) {
        c->e->wants_id = true;
        return;
    }
    if (!t) {
        t = make(c->s, ev->id);
        t->now.producer_id = take_id(c);
    }
    if (t->step != IDLE) refuse(c, KERR_CONCURRENT_TRANSACTIONS);
    else if (goes_on && !may_go_on(t, ev->init.producer_id, expected))
        answer_proven(c, t, KERR_PRODUCER_FENCED);
    else if (t->now.state == TXN_ONGOING) fence(c, t, ev->waiter);
    else {
        struct txn_meta n = t->now;
        n.parts = NULL;
        n.parts_n = n.parts_cap = 0;
        n.state = TXN_EMPTY;
        n.timeout_ms = ev->init.timeout_ms;
        n.start_ms = -1;
        if (spent) {
            n.previous_id = n.producer_id;
            n.producer_id = take_id(c);
            n.last_epoch = goes_on ? n.epoch : -1;
            n.epoch = 0;
        } else if (!goes_on || n.epoch == -1 || expected == n.epoch) {
            n.last_epoch = goes_on ? n.epoch : -1;
            n.epoch++;
        } else if (expected != n.last_epoch) { /* else it asks again, and has it */
            refuse_producer(c, t, ev->init.producer_id, expected, KERR_PRODUCER_FENCED);
            return;
        }
        change(c, t, &n, ev->waiter);
    }
}

/* ---- AddPartitionsToTxn, AddOffsetsToTxn ---- */
static void verify(struct ctx *c, struct txn *t)
{
    struct txn_waiter *w = c->ev->waiter;
    bool lacks = false;
    w->part_errors = arena_zalloc(w->arena, (size_t)c->ev->add.n, sizeof *w->part_errors);
    for (int32_t i = 0; i < c->ev->add.n; i++) {
        w->part_errors[i] = txn_meta_has(&t->now, &c->ev->add.parts[i]) ? 0 : KERR_TRANSACTION_ABORTABLE;
        lacks |= w->part_errors[i] != 0;
    }
    if (lacks) answer_proven(c, t, 0);
    else answer(c, w, 0);
}
static int16_t add_error(const struct txn *t, const struct txn_event *ev)
{
    if (!is_known(t) || t->now.producer_id != ev->add.producer_id) return KERR_INVALID_PRODUCER_ID_MAPPING;
    if (t->now.epoch != ev->add.producer_epoch) return KERR_PRODUCER_FENCED;
    bool ends = t->now.state == TXN_PREPARE_COMMIT || t->now.state == TXN_PREPARE_ABORT;
    return ends ? KERR_CONCURRENT_TRANSACTIONS : 0;
}
static bool has_all(const struct txn *t, const struct txn_event *ev)
{
    bool all = t->now.state == TXN_ONGOING;
    for (int32_t i = 0; all && i < ev->add.n; i++) all = txn_meta_has(&t->now, &ev->add.parts[i]);
    return all;
}
static void add_to(const struct ctx *c, struct txn_meta *n, const struct txn_event *ev)
{
    for (int32_t i = 0; i < ev->add.n; i++) txn_meta_add(n, &ev->add.parts[i]);
    if (n->state != TXN_ONGOING) n->start_ms = c->ev->now_ms;
    n->state = TXN_ONGOING;
    n->version = ev->add.version;
}
static void hold(struct ctx *c, struct txn *t)
{
    c->ev->waiter->ev = c->ev;
    list_push_back(&t->held, &c->ev->waiter->turn);
    if (!heap_has(&t->patience)) heap_set(&c->s->patience, &t->patience, t->busy_since_ms + PATIENCE_MS);
}
static void on_add(struct ctx *c)
{
    const struct txn_event *ev = c->ev;
    struct txn *t = find(c->s, ev->id);
    bool busy = t && t->step != IDLE && !ev->add.verify_only;
    int16_t error = busy ? KERR_CONCURRENT_TRANSACTIONS : add_error(t, ev);
    /* Brokers send the requests of all producers on one connection, so none waits long for another's change.
     */
    if (busy && ev->add.waits && ev->mono_ms < t->busy_since_ms + PATIENCE_MS) hold(c, t);
    else if (error == KERR_CONCURRENT_TRANSACTIONS) refuse(c, error);
    else if (error) refuse_producer(c, t, ev->add.producer_id, ev->add.producer_epoch, error);
    else if (ev->add.verify_only) verify(c, t);
    else if (has_all(t, ev) && !must_prove(c, ev->add.version)) answer(c, ev->waiter, 0);
    else {
        struct txn_meta n = txn_meta_copy(&t->now);
        add_to(c, &n, ev);
        change(c, t, &n, ev->waiter);
    }
}
static void answer_all(struct ctx *c, struct list *l, int16_t error)
{
    while (!list_empty(l)) answer(c, LIST_ENTRY(list_pop_front(l), struct txn_waiter, turn), error);
}
/* Those that were held, in one record. `failure` is the error of the change that they have waited for. */
static void add_held(struct ctx *c, struct txn *t, int16_t failure)
{
    struct txn_meta n = txn_meta_copy(&t->now);
    heap_cancel(&c->s->patience, &t->patience);
    while (!list_empty(&t->held)) {
        struct txn_waiter *w = LIST_ENTRY(list_pop_front(&t->held), struct txn_waiter, turn);
        int16_t error = add_error(t, w->ev);
        if (error && failure && c->s->config.replicated) error = failure; /* nothing was proven */
        if (error || (has_all(t, w->ev) && !must_prove(c, w->ev->add.version))) {
            answer(c, w, error);
            continue;
        }
        add_to(c, &n, w->ev);
        list_push_back(&t->joined, &w->turn);
    }
    if (list_empty(&t->joined)) txn_meta_free(&n);
    else change(c, t, &n, NULL);
    if (!is_known(t)) forget(c->s, t);
}

/* ---- EndTxn ---- */
static void end_ongoing(struct ctx *c, struct txn *t, bool commit, int16_t version, struct txn_waiter *w)
{
    struct txn_meta n = txn_meta_copy(&t->now);
    n.state = commit ? TXN_PREPARE_COMMIT : TXN_PREPARE_ABORT;
    n.version = version;
    if (t->now.state != TXN_ONGOING) n.start_ms = c->ev->now_ms; /* nothing was added to it */
    if (version >= VERSION_BUMPS) {
        if (n.epoch >= EPOCH_LAST) n.next_id = take_id(c);
        n.last_epoch = n.epoch;
        n.epoch = (int16_t)min_i64(n.epoch + 1, INT16_MAX);
    }
    change(c, t, &n, w);
}

/* What a client with version 2 is told about an end that has been. 0: it is none; else the answer. */
static bool asks_again(const struct txn *t, const struct txn_event *ev)
{
    bool bumped = t->now.producer_id == ev->end.producer_id && t->now.epoch == ev->end.producer_epoch + 1;
    bool turned = t->now.previous_id == ev->end.producer_id && ev->end.producer_epoch == EPOCH_LAST &&
                  t->now.epoch == 0;
    return ev->end.version >= VERSION_BUMPS && (bumped || turned);
}
static bool has_ended(const struct txn *t)
{
    return t->now.state != TXN_ONGOING && t->now.state != TXN_EMPTY;
}
static void on_end(struct ctx *c)
{
    const struct txn_event *ev = c->ev;
    struct txn *t = find(c->s, ev->id);
    bool again = t && asks_again(t, ev), bumps = ev->end.version >= VERSION_BUMPS;
    if (t && t->step != IDLE) refuse(c, KERR_CONCURRENT_TRANSACTIONS);
    else if (!t || (t->now.producer_id != ev->end.producer_id && !again))
        answer_proven(c, t, KERR_INVALID_PRODUCER_ID_MAPPING);
    else if (t->now.epoch != ev->end.producer_epoch && !(again && has_ended(t)))
        /* Late ones too, which would end the next transaction. */
        refuse_producer(c, t, ev->end.producer_id, ev->end.producer_epoch, KERR_PRODUCER_FENCED);
    else {
        enum txn_state s = t->now.state, same = ev->end.commit ? TXN_COMPLETE_COMMIT : TXN_COMPLETE_ABORT;
        bool open = s == TXN_ONGOING && !again,
             empty = !ev->end.commit && bumps && !again; /* an end of nothing */
        if (open || (empty && (s == TXN_EMPTY || s == TXN_COMPLETE_COMMIT || s == TXN_COMPLETE_ABORT))) {
            if (bumps && t->now.epoch >= EPOCH_LAST && c->spare_id < 0) c->e->wants_id = true;
            else end_ongoing(c, t, ev->end.commit, ev->end.version, ev->waiter);
        } else if (s == same && must_prove(c, ev->end.version)) {
            struct txn_meta n = txn_meta_copy(&t->now);
            change(c, t, &n, ev->waiter);
        } else if (s == same && (again || !bumps)) {
            ev->waiter->producer_id = t->now.producer_id;
            ev->waiter->producer_epoch = t->now.epoch;
            answer(c, ev->waiter, 0);
        } else if (again && s == TXN_COMPLETE_ABORT) {
            refuse(c, KERR_PRODUCER_FENCED); /* its time was up; clients can recover from this error */
        } else answer_proven(c, t, KERR_INVALID_TXN_STATE);
    }
}

/* ---- descriptions ---- */
static void view(struct txn_waiter *w, const struct txn *t, bool parts, struct txn_view *v)
{
    *v = (struct txn_view){.id = arena_slice_dup(w->arena, t->id),
                           .state = t->now.state,
                           .producer_id = t->now.producer_id,
                           .producer_epoch = t->now.epoch,
                           .start_ms = t->now.start_ms,
                           .timeout_ms = t->now.timeout_ms};
    if (!parts) return;
    v->parts = arena_zalloc(w->arena, (size_t)t->now.parts_n, sizeof *v->parts);
    for (; v->parts_n < t->now.parts_n; v->parts_n++)
        v->parts[v->parts_n] = (struct txn_part){arena_slice_dup(w->arena, t->now.parts[v->parts_n].topic),
                                                 t->now.parts[v->parts_n].index};
}
static void on_describe(struct ctx *c)
{
    struct txn_waiter *w = c->ev->waiter;
    const struct txn *t = find(c->s, c->ev->id);
    if (!is_known(t)) {
        refuse(c, KERR_TRANSACTIONAL_ID_NOT_FOUND);
        return;
    }
    w->views = arena_zalloc(w->arena, 1, sizeof *w->views);
    w->views_n = 1;
    view(w, t, true, w->views);
    answer(c, w, 0);
}
static void on_list(struct ctx *c)
{
    struct txn_waiter *w = c->ev->waiter;
    w->views = arena_zalloc(w->arena, c->s->txns.n, sizeof *w->views);
    MAP_FOREACH(it, struct txn, t, &c->s->txns)
    if (is_known(t)) view(w, t, false, &w->views[w->views_n++]);
    answer(c, w, 0);
}

/* ---- what became of a record ---- */
static int16_t append_error(int err)
{
    return err == ERR_KAFKA_STORAGE_ERROR ? KERR_NOT_COORDINATOR : KERR_COORDINATOR_NOT_AVAILABLE;
}
static void failed(struct ctx *c, struct txn *t, int err)
{
    struct txn_waiter *w = t->waiter;
    t->waiter = NULL;
    if (t->step == COMPLETING) { /* the markers are there: it is written again */
        t->step = UNWRITTEN;
        heap_set(&c->s->timers, &t->timer, c->ev->mono_ms + WRITE_AGAIN_MS);
        return;
    }
    t->fence_failed |= t->fences;
    t->fences = false;
    t->refusal = 0;
    txn_meta_free(&t->next);
    t->step = IDLE;
    if (w) w->producer_id = w->producer_epoch = -1;
    answer(c, w, append_error(err));
    answer_all(c, &t->joined, append_error(err));
    watch_time(c, t);
    if (heap_has(&t->timer) && t->timer.key < c->ev->mono_ms + WRITE_AGAIN_MS)
        heap_set(&c->s->timers, &t->timer, c->ev->mono_ms + WRITE_AGAIN_MS);
}
static void on_appended(struct ctx *c)
{
    struct txn *t = take_token(c->s, c->ev->appended.token);
    if (!t) return; /* a tombstone's */
    if (c->ev->appended.error) {
        failed(c, t, c->ev->appended.error);
        if (t->step == IDLE) add_held(c, t, append_error(c->ev->appended.error));
        return;
    }
    struct txn_waiter *w = t->waiter;
    /* After a fence, the client asks again, and has its turn then. */
    int16_t error = t->fences ? KERR_CONCURRENT_TRANSACTIONS : t->refusal;
    txn_meta_free(&t->now);
    t->now = t->next;
    t->next = (struct txn_meta){0};
    t->waiter = NULL;
    t->step = IDLE;
    t->fences = t->fence_failed = false;
    t->refusal = 0;
    watch_time(c, t);
    struct txn_meta told = t->now;
    if (t->now.state == TXN_PREPARE_COMMIT || t->now.state == TXN_PREPARE_ABORT) {
        told = completed(&t->now);
        mark(c, t);
    }
    answer_all(c, &t->joined, 0);
    if (w) {
        w->producer_id = error ? -1 : told.producer_id;
        w->producer_epoch = error ? -1 : told.epoch;
        answer(c, w, error);
    }
    if (t->step == IDLE) add_held(c, t, 0);
}
static void on_marked(struct ctx *c)
{
    struct txn *t = take_token(c->s, c->ev->marked);
    if (!t) return; /* of an earlier life of this log */
    struct txn_meta n = completed(&t->now);
    change(c, t, &n, NULL);
}

/* ---- time ---- */
static void expire(struct ctx *c)
{
    struct txn_shard *s = c->s;
    struct txn **old = arena_zalloc(&c->e->arena, s->txns.n, sizeof(struct txn *));
    size_t n = 0;
    MAP_FOREACH(it, struct txn, t, &s->txns)
    if (t->step == IDLE &&
        (t->now.state == TXN_EMPTY || t->now.state == TXN_COMPLETE_COMMIT ||
         t->now.state == TXN_COMPLETE_ABORT) &&
        t->now.update_ms + s->config.id_expire_ms <= c->ev->now_ms)
        old[n++] = t;
    for (size_t i = 0; i < n; i++) {
        struct txn_effects *e = c->e;
        e->appends = grown_z(e->appends, e->appends_n, &e->appends_cap, sizeof *e->appends);
        e->appends[e->appends_n++] =
            (struct txn_append){s->token_next++, txn_record(&e->arena, old[i]->id, NULL, 0)};
        forget(s, old[i]);
    }
    heap_set(&s->timers, &s->expiry, c->ev->mono_ms + s->config.expire_check_ms);
}
static void on_tick(struct ctx *c)
{
    struct txn_shard *s = c->s;
    while (heap_first_key(&s->patience) <= c->ev->mono_ms) {
        struct heap_node *h = heap_first(&s->patience);
        heap_cancel(&s->patience, h);
        answer_all(c, &CONTAINER_OF(h, struct txn, patience)->held, KERR_CONCURRENT_TRANSACTIONS);
    }
    while (heap_first_key(&s->timers) <= c->ev->mono_ms) {
        struct heap_node *h = heap_first(&s->timers);
        heap_cancel(&s->timers, h);
        if (h == &s->expiry) {
            expire(c);
            continue;
        }
        struct txn *t = CONTAINER_OF(h, struct txn, timer);
        if (t->step == UNWRITTEN) {
            struct txn_meta n = completed(&t->now);
            change(c, t, &n, NULL);
        } else if (t->step == IDLE && t->now.state == TXN_ONGOING) {
            if (!needs_id(c, t)) fence(c, t, NULL);
            else { /* the next step has one */ heap_set(&s->timers, h, c->ev->mono_ms);
                c->e->wants_id = true;
                return;
            }
        }
    }
}

/* ---- loading ---- */
static int on_record(struct ctx *c)
{
    const struct batch_pair r = {c->ev->record.key, c->ev->record.value};
    struct slice id;
    struct txn_meta m = {0};
    bool gone;
    int rc = txn_record_read(&c->e->arena, &r, &id, &m, &gone);
    struct txn *t = rc ? NULL : find(c->s, id);
    if (rc) return rc;
    if (gone) {
        if (t) forget(c->s, t);
        return 0;
    }
    if (!t) t = make(c->s, id);
    txn_meta_free(&t->now);
    t->now = m;
    return 0;
}
static void on_loaded(struct ctx *c)
{
    c->s->state = TXNS_ACTIVE;
    heap_set(&c->s->timers, &c->s->expiry, c->ev->mono_ms + c->s->config.expire_check_ms);
    MAP_FOREACH(it, struct txn, t, &c->s->txns)
    {
        if (t->now.state == TXN_PREPARE_COMMIT || t->now.state == TXN_PREPARE_ABORT) mark(c, t);
        watch_time(c, t);
    }
}
static void on_unload(struct ctx *c)
{
    struct txn_config config = c->s->config;
    MAP_FOREACH(it, struct txn, t, &c->s->txns)
    {
        if (t->waiter) t->waiter->producer_id = t->waiter->producer_epoch = -1;
        answer(c, t->waiter, KERR_NOT_COORDINATOR);
        answer_all(c, &t->joined, KERR_NOT_COORDINATOR);
        answer_all(c, &t->held, KERR_NOT_COORDINATOR);
    }
    txn_fini(c->s);
    txn_init(c->s, &config);
    c->s->state = TXNS_UNLOADED;
}

#ifdef MOLDAU_VERIFY
#define CHECKS 4 /* transactions after each step, in turn */

static void txn_check(const struct txn *t)
{
    bool prepared = t->now.state == TXN_PREPARE_COMMIT || t->now.state == TXN_PREPARE_ABORT;
    ASSERT(prepared == (t->step != IDLE && t->step != CHANGING)); /* 1 */
    if (t->step == UNWRITTEN || (t->step == IDLE && t->now.state == TXN_ONGOING))
        ASSERT(heap_has(&t->timer));                                       /* 2 */
    ASSERT(t->step == CHANGING || (!t->waiter && list_empty(&t->joined))); /* 3 */
    ASSERT(list_empty(&t->held) || (t->step != IDLE && heap_has(&t->patience)));
    for (int32_t i = 0; i < t->now.parts_n; i += 1 + t->now.parts_n / 16)
        ASSERT(txn_meta_has(&t->now, &t->now.parts[i])); /* 4 */
}

static void txn_check_some(struct txn_shard *s)
{
    const struct txn *t;
    for (int i = 0; i < CHECKS && (t = map_next(&s->txns, &s->check_at)) != NULL; i++) txn_check(t);
    if (s->check_at >= s->txns.cap) s->check_at = 0;
}
#endif

int txn_step(struct txn_shard *s, const struct txn_event *ev, struct txn_effects *e)
{
    struct ctx c = {s, ev, e, ev->new_producer_id};
    int rc = 0;
    if (ev->waiter && s->state != TXNS_ACTIVE) {
        refuse(&c, s->state == TXNS_LOADING ? KERR_COORDINATOR_LOAD_IN_PROGRESS : KERR_NOT_COORDINATOR);
        return 0;
    }
    switch (ev->type) {
    case TXN_INIT:
        on_init(&c);
        break;
    case TXN_ADD:
        on_add(&c);
        break;
    case TXN_END:
        on_end(&c);
        break;
    case TXN_DESCRIBE:
        on_describe(&c);
        break;
    case TXN_LIST:
        on_list(&c);
        break;
    case TXN_TICK:
        on_tick(&c);
        break;
    case TXN_APPENDED:
        on_appended(&c);
        break;
    case TXN_MARKED:
        on_marked(&c);
        break;
    case TXN_LOAD_RECORD:
        rc = on_record(&c);
        break;
    case TXN_LOADED:
        on_loaded(&c);
        break;
    case TXN_UNLOAD:
        on_unload(&c);
        break;
    }
    e->deadline_ms = min_i64(heap_first_key(&s->timers), heap_first_key(&s->patience));
#ifdef MOLDAU_VERIFY
    if (s->state == TXNS_ACTIVE) txn_check_some(s);
#endif
    return rc;
}
