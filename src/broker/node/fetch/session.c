/* Fetch sessions of a shard.
 *
 * Invariants
 * 1. A session that is busy belongs to the fetch that has it, on whatever shard that runs: its home neither
 *    reads nor frees it before it is back, but for `waiting` and `ending`, which are the home's alone.
 * 2. Only sessions in the list `recent`, and busy ones, are subscribed to partitions.
 * 3. Who asks for a session that is lent gets it when it is back: an answer may be with its client before the
 *    session is at home.
 *
 *   session_new --> busy --fetch_session_done--> idle --fetch_session_borrow--> busy
 *                                                 \--session_free (a full fetch, eviction)--> gone */
#include "fetch/session.h"
#include "base/hash.h"

#include <stdlib.h>

/* A slot may be taken from a session that nobody used for this long (Kafka: two minutes). */
#define EVICT_AFTER_MS 120000
/* Of all sessions of a shard, and of one: what a client asks for is remembered for it, so it has an end. */
#define PARTS_MAX 500000
#define PARTS_OF_ONE_MAX 100000
/* The same for the implicit sessions of a shard. Those beyond end with their request. */
#define IMPLICIT_MAX 2000
#define IMPLICIT_PARTS_MAX 50000
/* A session that is unused for this long, or twice as long at most, is suspended. An implicit one ends. */
#define IDLE_MS 3000

/* Followers have slots of their own, on each shard, so that consumers cannot crowd them out. */
#define FOLLOWER_SLOTS 4096

struct session_pool {
    struct list lru; /* least recently used first */
    int n, max;
    int parts_n;
};

struct fetch_session {
    struct os_msg back; /* on its way home */
    struct list lru, in_recent;
    int32_t id, epoch;
    uint64_t conn_id; /* of an implicit one */
    bool busy;
    bool ending;         /* it goes when it is back */
    struct list waiting; /* struct fetch_loan */
    struct fetch_set set;
    struct session_pool *pool; /* NULL for an implicit one */
    int counted;               /* of its parts_n */
    int64_t used_ns;
};
struct fetch_sessions {
    struct session_pool consumers, followers;
    struct map map;
    struct map implicit; /* by connection; a busy one is not in it */
    int implicit_parts_n;
    struct list recent; /* of both kinds, least recently used first */
    struct timer idle;  /* armed while there are any */
    struct shard *shard;
};

static bool eq_session(const void *v, const void *k)
{
    return ((const struct fetch_session *)v)->id == *(const int32_t *)k;
}

static bool eq_implicit(const void *v, const void *k)
{
    return ((const struct fetch_session *)v)->conn_id == *(const uint64_t *)k;
}

static void idle_fire(struct timer *t, struct shard *shard);

static struct fetch_sessions *sessions(struct broker *b)
{
    if (b->sessions) return b->sessions;
    struct fetch_sessions *s = b->sessions = xcalloc(1, sizeof *s);
    list_init(&s->consumers.lru);
    list_init(&s->followers.lru);
    list_init(&s->recent);
    s->idle.fire = idle_fire;
    s->shard = b->shard;
    map_init(&s->map);
    int64_t slots = conf_i64(&b->conf, CONF_MAX_INCREMENTAL_FETCH_SESSION_CACHE_SLOTS);
    s->followers.max = slots ? FOLLOWER_SLOTS : 0;
    s->consumers.max = slots ? (int)max_i64(slots / b->shard->n, 1) : 0;
    return s;
}

static struct fetch_session *session_alloc(struct broker *b, bool by_id)
{
    struct fetch_session *s = xcalloc(1, sizeof *s);
    list_init(&s->lru);
    list_init(&s->in_recent);
    list_init(&s->waiting);
    fetch_set_init(&s->set, b, by_id);
    return s;
}

/* An implicit one must have been taken. */
static void session_free(struct fetch_sessions *fs, struct fetch_session *s)
{
    map_del(&fs->map, hash_u64((uint64_t)s->id), &s->id, eq_session);
    if (s->pool) {
        s->pool->parts_n -= s->counted;
        s->pool->n--;
    }
    list_remove(&s->lru);
    list_remove(&s->in_recent);
    fetch_set_fini(&s->set, fs->shard);
    free(s);
}

static void session_used(struct fetch_sessions *fs, struct fetch_session *s)
{
    s->used_ns = os_mono_ns(fs->shard->os);
    list_remove(&s->in_recent);
    list_push_back(&fs->recent, &s->in_recent);
    if (!timer_armed(&fs->idle)) timer_set_ms(fs->shard, &fs->idle, IDLE_MS);
}

static struct fetch_session *implicit_take(struct fetch_sessions *fs, uint64_t conn_id)
{
    struct fetch_session *s = map_del(&fs->implicit, hash_u64(conn_id), &conn_id, eq_implicit);
    if (!s) return NULL;
    fs->implicit_parts_n -= fetch_set_size(&s->set);
    list_remove(&s->in_recent);
    return s;
}

/* A set that has unknown partitions, or was once far larger, may hold more memory than its size tells. */
static void implicit_keep(struct fetch_sessions *fs, struct fetch_session *s)
{
    int size = fetch_set_size(&s->set);
    bool plain = s->set.parts_n == size && s->set.want_map.cap <= 8 * (size_t)size + 512;
    if (!plain || fs->implicit.n >= IMPLICIT_MAX || size > IMPLICIT_PARTS_MAX - fs->implicit_parts_n) {
        session_free(fs, s);
        return;
    }
    map_put(&fs->implicit, hash_u64(s->conn_id), s);
    fs->implicit_parts_n += size;
    session_used(fs, s);
}

static void idle_fire(struct timer *t, struct shard *shard)
{
    struct fetch_sessions *fs = CONTAINER_OF(t, struct fetch_sessions, idle);
    LIST_FOREACH(l, &fs->recent)
    {
        struct fetch_session *s = LIST_ENTRY(l, struct fetch_session, in_recent);
        if ((os_mono_ns(shard->os) - s->used_ns) / 1000000 < IDLE_MS) break;
        list_remove(l);
        if (!s->id) session_free(fs, implicit_take(fs, s->conn_id));
        else if (!s->busy) fetch_set_suspend(&s->set, shard);
    }
    if (!list_empty(&fs->recent)) timer_set_ms(shard, t, IDLE_MS);
}

void fetch_sessions_free(struct fetch_sessions *s)
{
    if (!s) return;
    LIST_FOREACH(l, &s->consumers.lru) session_free(s, LIST_ENTRY(l, struct fetch_session, lru));
    LIST_FOREACH(l, &s->followers.lru) session_free(s, LIST_ENTRY(l, struct fetch_session, lru));
    LIST_FOREACH(l, &s->recent) session_free(s, LIST_ENTRY(l, struct fetch_session, in_recent));
    timer_cancel(s->shard, &s->idle);
    map_fini(&s->map);
    map_fini(&s->implicit);
    free(s);
}

static struct fetch_session *find(struct fetch_sessions *fs, int32_t id)
{
    return map_get(&fs->map, hash_u64((uint64_t)id), &id, eq_session);
}

/* ---- partitions of a session ---- */
struct part_key {
    bool by_id;
    struct slice topic;
    struct uuid id;
    int32_t index;
};

static bool is_forgotten(const struct kp_fetch_request *in, const struct part_key *key)
{
    for (int32_t i = 0; i < in->forgotten_topics_data_n; i++) {
        const struct kp_fetch_request_forgotten_topic *t = &in->forgotten_topics_data[i];
        if (key->by_id ? !uuid_eq(t->topic_id, key->id) : !slice_eq(t->topic, key->topic)) continue;
        for (int32_t k = 0; k < t->partitions_n; k++)
            if (t->partitions[k] == key->index) return true;
    }
    return false;
}

bool fetch_session_keeps(struct broker *b, const struct kp_fetch_request *in, const struct image_topic *t,
                         int32_t partition)
{
    ASSERT(b->shard->n == 1); /* invariant 1 */
    struct fetch_session *s = in->session_epoch > 0 ? find(sessions(b), in->session_id) : NULL;
    for (int32_t i = 0; s && i < t->parts_n; i++) {
        const struct part_key key = {s->set.by_id, slice_cstr(t->name), t->id, i};
        if ((partition < 0 || partition == i) && fetch_set_has(&s->set, t, i) && !is_forgotten(in, &key))
            return true;
    }
    return false;
}

/* ---- life ---- */
static int64_t parts_of(const struct kp_fetch_request *in)
{
    int64_t n = 0;
    for (int32_t i = 0; i < in->topics_n; i++) n += in->topics[i].partitions_n;
    return n;
}

static bool pool_has_room(const struct session_pool *pool, int64_t parts)
{
    return pool->n < pool->max && parts <= PARTS_MAX - pool->parts_n;
}

/* A fresh session, or NULL when every slot is in use. */
static struct fetch_session *session_new(struct req *r, const struct kp_fetch_request *in, bool by_id)
{
    struct broker *b = req_broker(r);
    struct fetch_sessions *fs = sessions(b);
    struct session_pool *pool = r->conn->internal ? &fs->followers : &fs->consumers;
    int32_t n = b->shard->n;
    int64_t parts = parts_of(in);
    LIST_FOREACH(l, &pool->lru)
    {
        struct fetch_session *old = LIST_ENTRY(l, struct fetch_session, lru);
        bool stale = !old->busy && (os_mono_ns(b->shard->os) - old->used_ns) / 1000000 >= EVICT_AFTER_MS;
        if (!stale || (pool == &fs->consumers && pool_has_room(pool, parts))) break;
        session_free(fs, old);
    }
    if (parts > PARTS_OF_ONE_MAX || !pool_has_room(pool, parts)) return NULL;

    struct fetch_session *s = session_alloc(b, by_id);
    s->pool = pool;
    pool->n++;
    do s->id = (int32_t)(1 + prng_below(&b->prng, (uint64_t)(INT32_MAX / n - 1))) * n + b->shard->id;
    while (find(fs, s->id));
    list_push_back(&s->pool->lru, &s->lru);
    map_put(&fs->map, hash_u64((uint64_t)s->id), s);
    fetch_set_replace(&s->set, in);
    s->counted = fetch_set_size(&s->set);
    s->pool->parts_n += s->counted;
    s->epoch = 1;
    s->busy = true;
    return s;
}

static int home_of(const struct broker *b, int32_t id)
{
    return (int)((uint32_t)id % (uint32_t)b->shard->n);
}

static void loan_home(struct os_msg *m, void *owner)
{
    (void)owner;
    struct fetch_loan *l = CONTAINER_OF(m, struct fetch_loan, msg);
    l->done(l);
}

static void lend_to(struct shard *s, struct fetch_loan *l, struct fetch_session *x)
{
    if (x) x->busy = true;
    l->session = x;
    l->msg.run = loan_home;
    os_post(s->os, s->peers[l->r->net->shard->id]->os, &l->msg);
}

static void lend(struct os_msg *m, void *owner)
{
    struct shard *s = owner;
    struct fetch_loan *l = CONTAINER_OF(m, struct fetch_loan, msg);
    struct fetch_session *x = find(sessions(s->broker), l->id);
    if (x && x->ending) x = NULL;
    if (x && x->busy) list_push_back(&x->waiting, &l->in_session);
    else {
        if (x) x->busy = true;
        l->session = x;
        m->run = loan_home;
        shard_send(s, l->r->net->shard->id, m);
    }
}

void fetch_session_borrow(struct broker *b, struct fetch_loan *l)
{
    l->session = NULL;
    list_init(&l->in_session);
    l->msg.run = lend;
    shard_send(b->shard, home_of(b, l->id), &l->msg);
}

static void came_back(struct os_msg *m, void *owner)
{
    struct shard *shard = owner;
    struct fetch_session *s = CONTAINER_OF(m, struct fetch_session, back);
    struct fetch_sessions *fs = sessions(shard->broker);
    s->busy = false;
    session_used(fs, s);
    s->pool->parts_n += fetch_set_size(&s->set) - s->counted;
    s->counted = fetch_set_size(&s->set);
    list_remove(&s->lru);
    list_push_back(&s->pool->lru, &s->lru);
    struct list *l;
    bool gone = s->ending || s->pool->parts_n > PARTS_MAX;
    /* The first who waits has it next; if it is gone all are told so. Posted: their fetches may end at once.
     */
    while ((l = list_pop_front(&s->waiting)) != NULL) {
        lend_to(shard, LIST_ENTRY(l, struct fetch_loan, in_session), gone ? NULL : s);
        if (!gone) return;
    }
    if (gone) session_free(fs, s);
}

static void give_back(struct broker *b, struct fetch_session *s)
{
    s->back.run = came_back;
    shard_send(b->shard, home_of(b, s->id), &s->back);
}

struct ending {
    struct os_msg msg;
    int32_t id;
};
static void end_there(struct os_msg *m, void *owner)
{
    struct shard *s = owner;
    struct ending *e = CONTAINER_OF(m, struct ending, msg);
    struct fetch_sessions *fs = sessions(s->broker);
    struct fetch_session *old = find(fs, e->id);
    if (old && old->busy) old->ending = true;
    else if (old) session_free(fs, old);
    free(e);
}

/* A full fetch ends the session before. */
static void end_session(struct broker *b, int32_t id)
{
    struct ending *e = xcalloc(1, sizeof *e);
    e->id = id;
    e->msg.run = end_there;
    shard_send(b->shard, home_of(b, id), &e->msg);
}

/* ---- requests ---- */
static struct fetch_session *implicit_open(struct req *r, const struct kp_fetch_request *in, bool by_id)
{
    struct fetch_sessions *fs = sessions(req_broker(r));
    struct fetch_session *s = implicit_take(fs, r->conn->id);
    if (!s || s->set.by_id != by_id) {
        if (s) session_free(fs, s);
        s = session_alloc(req_broker(r), by_id);
        s->conn_id = r->conn->id;
    }
    fetch_set_replace(&s->set, in);
    return s;
}

static int go_on(struct fetch_session *s, const struct kp_fetch_request *in, bool by_id)
{
    if (s->epoch != in->session_epoch) return ERR_INVALID_FETCH_SESSION_EPOCH;
    if (s->set.by_id != by_id) return ERR_FETCH_SESSION_TOPIC_ID_ERROR;
    if (!fetch_set_amend(&s->set, in, PARTS_OF_ONE_MAX))
        return ERR_FETCH_SESSION_ID_NOT_FOUND; /* it begins anew, without a session */
    s->epoch = s->epoch == INT32_MAX ? 1 : s->epoch + 1;
    return 0;
}

int fetch_session_open(struct broker *b, struct req *r, const struct kp_fetch_request *in,
                       struct fetch_session *lent, struct fetch_session **session)
{
    bool by_id = r->version >= 13;
    *session = NULL;
    if (lent) {
        int rc = go_on(lent, in, by_id);
        if (rc) {
            give_back(b, lent);
            return rc;
        }
        *session = lent;
    } else {
        if (r->version >= 7 && in->session_id) end_session(b, in->session_id);
        if (r->version >= 7 && in->session_epoch == 0) *session = session_new(r, in, by_id);
    }
    if (!*session) *session = implicit_open(r, in, by_id);
    return 0;
}

int32_t fetch_session_id(const struct fetch_session *s)
{
    return s->id;
}

struct fetch_set *fetch_session_set(struct fetch_session *s)
{
    return &s->set;
}

void fetch_session_done(struct broker *b, struct fetch_session *s)
{
    if (s->id) give_back(b, s);
    else implicit_keep(sessions(b), s);
}
void fetch_session_unmake(struct broker *b, struct fetch_session *s)
{
    s->ending = true;
    give_back(b, s);
}
