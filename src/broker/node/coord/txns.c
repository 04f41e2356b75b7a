#include "coord/txns.h"
#include "coord/markers.h"

#include <stdlib.h>

#define MARK_AGAIN_MS 1000 /* for a partition that takes no records now */

struct txn_coord {
    struct coord c;
    struct txn_shard core;
    struct pid_waiter pid; /* for a deadline */
    bool wants_id, pid_waits;
    struct list markings;
};

static void config_of(const struct broker *b, struct txn_config *c)
{
    const struct conf *f = &b->conf;
    *c = (struct txn_config){
        .hash_seed = b->hash_seed,
        .timeout_ms_max = (int32_t)conf_i64(f, CONF_TRANSACTION_MAX_TIMEOUT_MS),
        .id_expire_ms = conf_i64(f, CONF_TRANSACTIONAL_ID_EXPIRATION_MS),
        .expire_check_ms = conf_i64(f, CONF_TRANSACTION_REMOVE_EXPIRED_TRANSACTION_CLEANUP_INTERVAL_MS),
        .version = image_feature(&b->image, "transaction.version"),
    };
}

static int step(struct coord *c, struct txn_event *ev);

/* ---- markers ---- */
/* One for each partition of a transaction; those that fail are tried again until they succeed or their topic
 * is gone. The coordinator is kept until all have come home. */
struct marking {
    struct list link;
    struct coord *c;
    uint64_t token;
    struct timer again;
    int32_t n, left, waiting;
    struct marking_part {
        struct marker m;
        struct slice topic;
        struct marking *of;
        bool done;
    } v[];
};

static void mark_some(struct marking *k);
static void marking_free(struct marking *k)
{
    list_remove(&k->link);
    for (int32_t i = 0; i < k->n; i++) slice_drop(&k->v[i].topic);
    free(k);
}
static void marking_end(struct marking *k)
{
    struct coord *c = k->c;
    struct txn_event ev = {.type = TXN_MARKED, .marked = k->token};
    marking_free(k);
    c->appends--;
    if (!c->gone) (void)!step(c, &ev);
    else if (c->appends == 0) coord_close(c);
}
static void mark_again(struct timer *t, struct shard *s)
{
    (void)s;
    mark_some(CONTAINER_OF(t, struct marking, again));
}
static void marking_checked(struct marking *k)
{
    if (k->waiting) return;
    if (k->left == 0 || k->c->gone) marking_end(k);
    else timer_set_ms(k->c->b->shard, &k->again, MARK_AGAIN_MS);
}
static void marked(struct marker *m)
{
    struct marking_part *x = CONTAINER_OF(m, struct marking_part, m);
    struct marking *k = x->of;
    /* A fenced marker was written by somebody who came later. */
    x->done =
        m->err == 0 || m->err == ERR_INVALID_PRODUCER_EPOCH || m->err == ERR_TRANSACTION_COORDINATOR_FENCED;
    k->left -= x->done;
    k->waiting--;
    marking_checked(k);
}
static void mark_some(struct marking *k)
{
    struct broker *b = k->c->b;
    k->waiting = 1;
    for (int32_t i = 0; i < k->n; i++) {
        struct marking_part *x = &k->v[i];
        if (x->done) continue;
        const struct image_topic *t = image_topic(&b->image, x->topic);
        if (!t || x->m.index >= t->parts_n || k->c->gone) {
            x->done = true;
            k->left--;
            continue;
        }
        x->m.topic_id = t->id;
        k->waiting++;
        marker_send(b, &x->m);
    }
    k->waiting--;
    marking_checked(k);
}
static void mark(struct coord *c, const struct txn_marking *m)
{
    struct marking *k = xcalloc(1, sizeof *k + (size_t)m->n * sizeof k->v[0]);
    list_push_back(&CONTAINER_OF(c, struct txn_coord, c)->markings, &k->link);
    k->c = c;
    k->token = m->token;
    k->n = k->left = m->n;
    k->again.fire = mark_again;
    for (int32_t i = 0; i < m->n; i++) {
        k->v[i].topic = slice_own(m->parts[i].topic);
        k->v[i].of = k;
        k->v[i].m = (struct marker){.index = m->parts[i].index,
                                    .coordinator_epoch = c->part->leader_epoch,
                                    .producer_id = m->producer_id,
                                    .producer_epoch = m->producer_epoch,
                                    .version = (int8_t)m->version,
                                    .commit = m->commit,
                                    .done = marked};
    }
    c->appends++;
    mark_some(k);
}

/* ---- steps ---- */
static int step(struct coord *c, struct txn_event *ev)
{
    struct shard *s = c->b->shard;
    struct txn_coord *t = CONTAINER_OF(c, struct txn_coord, c);
    struct txn_effects e;
    ev->mono_ms = os_mono_ns(s->os) / 1000000;
    ev->now_ms = os_wall_ms(s->os);
    txn_effects_init(&e);
    t->core.config.version = image_feature(&c->b->image, "transaction.version"); /* changed while it runs */
    t->core.config.replicated = c->part && c->part->isr;
    int rc = txn_step(&t->core, ev, &e);
    for (size_t i = 0; i < e.appends_n; i++) {
        const struct coord_batch as = {e.appends[i].token, -1, -1};
        coord_append(c, &as, ev->now_ms, &e.appends[i].record, 1);
    }
    for (size_t i = 0; i < e.answered_n; i++) {
        struct txn_call *call = CONTAINER_OF(e.answered[i], struct txn_call, w);
        coord_call_answer(&call->c, s, &call->w);
    }
    bool wants_id = e.wants_id;
    coord_deadline(c, e.wants_id ? os_mono_ms(s->os) + MARK_AGAIN_MS : e.deadline_ms);
    for (size_t i = 0; i < e.markings_n; i++) mark(c, &e.markings[i]);
    txn_effects_fini(&e);
    coord_flush(c); /* which may step it again */
    t->wants_id = wants_id;
    return rc;
}

/* ---- the kind ---- */
static struct coord *txn_open(struct broker *b)
{
    struct txn_coord *t = xcalloc(1, sizeof *t);
    struct txn_config cfg;
    config_of(b, &cfg);
    txn_init(&t->core, &cfg);
    list_init(&t->markings);
    return &t->c;
}
static void txn_close(struct coord *c)
{
    struct txn_coord *t = CONTAINER_OF(c, struct txn_coord, c);
    LIST_FOREACH(it, &t->markings) marking_free(LIST_ENTRY(it, struct marking, link)); /* only at a stop */
    txn_fini(&t->core);
    free(t);
}
static int txn_load(struct coord *c, struct slice key, struct slice value, int64_t producer_id)
{
    struct txn_event ev = {.type = TXN_LOAD_RECORD, .new_producer_id = -1, .record = {key, value}};
    (void)producer_id;
    return step(c, &ev);
}
static void txn_loaded(struct coord *c)
{
    struct txn_event ev = {.type = TXN_LOADED, .new_producer_id = -1};
    (void)!step(c, &ev);
}
static void txn_unload(struct coord *c)
{
    struct txn_event ev = {.type = TXN_UNLOAD, .new_producer_id = -1};
    (void)!step(c, &ev);
}
static void txn_appended(struct coord *c, uint64_t token, int err)
{
    struct txn_event ev = {.type = TXN_APPENDED, .new_producer_id = -1, .appended = {token, err}};
    (void)!step(c, &ev);
}
static void tick_with(struct pid_waiter *w, struct broker *b, int64_t id)
{
    struct txn_coord *t = CONTAINER_OF(w, struct txn_coord, pid);
    struct txn_event ev = {.type = TXN_TICK, .new_producer_id = id};
    t->pid_waits = false;
    t->c.appends--;
    if (t->c.gone) {
        if (t->c.appends == 0) coord_close(&t->c);
        return;
    }
    if (id >= 0) (void)!step(&t->c, &ev);
    else coord_deadline(&t->c, os_mono_ns(b->shard->os) / 1000000 + MARK_AGAIN_MS);
}
static void txn_tick(struct coord *c)
{
    struct txn_coord *t = CONTAINER_OF(c, struct txn_coord, c);
    struct txn_event ev = {.type = TXN_TICK, .new_producer_id = -1};
    (void)!step(c, &ev);
    if (!t->wants_id || t->pid_waits) return;
    t->pid_waits = true;
    t->pid.got = tick_with;
    c->appends++;
    producer_id_take(c->b, &t->pid);
}
const struct coord_kind txns_kind = {
    .topic = TXNS_TOPIC,
    .loads_only_committed = true,
    .open = txn_open,
    .close = txn_close,
    .load = txn_load,
    .loaded = txn_loaded,
    .unload = txn_unload,
    .appended = txn_appended,
    .tick = txn_tick,
};

static void configure(struct coord *c, void *cfg)
{
    txn_configure(&CONTAINER_OF(c, struct txn_coord, c)->core, cfg);
}
void txns_configure(struct broker *b)
{
    struct txn_config cfg;
    config_of(b, &cfg);
    coords_each(b->coords, &txns_kind, configure, &cfg);
}

/* ---- calls ---- */
static void call_again(struct pid_waiter *w, struct broker *b, int64_t id)
{
    struct txn_call *call = CONTAINER_OF(w, struct txn_call, pid);
    struct coord *c = call->at;
    c->appends--;
    call->ev.new_producer_id = id;
    if (id >= 0 && !c->gone) {
        (void)!step(c, &call->ev);
        return;
    }
    call->w.error = c->gone ? KERR_NOT_COORDINATOR
                            : KERR_COORDINATOR_LOAD_IN_PROGRESS; /* as Kafka while no block comes */
    call->w.producer_id = call->w.producer_epoch = -1;
    coord_call_answer(&call->c, b->shard, &call->w);
    if (c->gone && c->appends == 0) coord_close(c);
}
static void call_step(struct coord_call *x, struct coord *at)
{
    struct txn_call *call = CONTAINER_OF(x, struct txn_call, c);
    struct txn_coord *t = CONTAINER_OF(at, struct txn_coord, c);
    (void)!step(at, &call->ev);
    if (!t->wants_id) return;
    call->at = at;
    call->pid.got = call_again;
    at->appends++;
    producer_id_take(at->b, &call->pid);
}

void txn_call_send_to(struct broker *b, struct txn_call *c, int32_t partition)
{
    c->c.kind = &txns_kind;
    c->c.step = call_step;
    c->ev.waiter = &c->w;
    c->ev.new_producer_id = -1;
    c->w = (struct txn_waiter){.arena = &c->c.arena};
    coord_call_send(b, &c->c, partition);
}
void txn_call_send(struct broker *b, struct txn_call *c)
{
    txn_call_send_to(b, c, coord_partition(b, TXNS_TOPIC, c->ev.id));
}
