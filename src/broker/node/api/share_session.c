#include "api/share_session.h"

#include <stdlib.h>

#define SHARD_PARTS_MAX 1000000

struct share_sessions {
    struct map by_name, visitors;
    uint64_t numbers;
    int64_t parts_n;
};
/* A message that its receiver frees. */
struct note {
    struct os_msg msg;
    struct share_session *session;
    int from;
    uint64_t number;
};

static void note_send(struct shard *from, int to, struct note n)
{
    struct note *copy = xmalloc(sizeof n);
    *copy = n;
    copy->from = from->id;
    os_post(from->os, from->peers[to]->os, &copy->msg);
}

static struct note note_take(struct os_msg *m)
{
    struct note *at = CONTAINER_OF(m, struct note, msg), n = *at;
    free(at);
    return n;
}

static struct share_sessions *sessions_of(struct broker *b)
{
    if (b->share_sessions) return b->share_sessions;
    b->share_sessions = xcalloc(1, sizeof *b->share_sessions);
    map_init(&b->share_sessions->by_name);
    map_init(&b->share_sessions->visitors);
    return b->share_sessions;
}

/* ---- connections ---- */
static void connection_gone(struct os_msg *m, void *owner)
{
    struct broker *b = ((struct shard *)owner)->broker;
    const struct note n = note_take(m);
    const struct map *all = &sessions_of(b)->by_name;
    struct share_session **its = xcalloc(all->n + 1, sizeof(struct share_session *));
    size_t count = 0;
    MAP_FOREACH(it, struct share_session, s, all)
    {
        if (s->conn_shard == n.from && s->conn_id == n.number) its[count++] = s;
    }
    for (size_t i = 0; i < count; i++) share_session_end(b, its[i]);
    free(its);
}

static void connection_closed(struct conn *c)
{
    struct shard *s = c->net->shard;
    for (int i = 0; i < s->n; i++)
        note_send(s, i, (struct note){.msg.run = connection_gone, .number = c->id});
}

/* ---- visitors ---- */
static bool ticket_eq(const void *value, const void *key)
{
    return ((const struct share_visitor *)value)->ticket == *(const uint64_t *)key;
}

static struct share_visitor *visitor_find(struct broker *b, uint64_t ticket)
{
    return map_get(&sessions_of(b)->visitors, hash_u64(ticket), &ticket, ticket_eq);
}

static void visitor_wake(struct broker *b, uint64_t ticket)
{
    struct share_visitor *v = visitor_find(b, ticket);
    if (v) v->wake(v);
}

static void visitor_dismiss(struct os_msg *m, void *owner)
{
    struct share_visitor *v = visitor_find(((struct shard *)owner)->broker, note_take(m).number);
    if (!v) return;
    v->dismissed = true;
    v->wake(v);
}

void share_visitor_begin(struct broker *b, struct share_visitor *v, struct queue_user *u)
{
    struct share_sessions *all = sessions_of(b);
    b->net.share_sessions_closed = connection_closed;
    u->shard = b->shard->id;
    u->ticket = v->ticket = ++all->numbers;
    u->wake = visitor_wake;
    map_put(&all->visitors, hash_u64(v->ticket), v);
}

void share_visitor_end(struct broker *b, struct share_visitor *v)
{
    map_del(&b->share_sessions->visitors, hash_u64(v->ticket), &v->ticket, ticket_eq);
}

/* ---- sessions ---- */
static uint64_t names_hash(uint64_t seed, const struct queue_user *u)
{
    return hash_bytes(hash_bytes(seed, u->group.p, u->group.n), u->member.p, u->member.n);
}

static bool names_eq(const void *value, const void *key)
{
    const struct queue_user *a = &((const struct share_session *)value)->user, *b = key;
    return slice_eq(a->member, b->member) && slice_eq(a->group, b->group);
}

int share_session_shard(const struct broker *b, const struct queue_user *u)
{
    /* A limit that was set is exact, because one shard counts all sessions. */
    if (conf_source(&b->conf, CONF_GROUP_SHARE_MAX_SHARE_SESSIONS) != CONF_SOURCE_DEFAULT) return 0;
    return (int)(names_hash(0, u) % (uint64_t)b->shard->n);
}

static void session_free(struct share_session *s)
{
    slice_drop(&s->user.group);
    slice_drop(&s->user.member);
    free(s->parts);
    free(s);
}

/* Takes an ended session to each shard in turn. */
static void farewell_visit(struct os_msg *m, void *owner)
{
    struct share_session *s = CONTAINER_OF(m, struct share_session, farewell);
    struct shard *here = owner;
    for (int32_t i = 0; i < s->parts_n; i++)
        queue_leave(here->broker, &s->user, s->parts[i].topic, s->parts[i].index);
    int next = (here->id + 1) % here->n;
    if (next != s->shard) shard_send(here, next, m);
    else session_free(s);
}

void share_session_end(struct broker *b, struct share_session *s)
{
    map_del(&b->share_sessions->by_name, names_hash(b->hash_seed, &s->user), &s->user, names_eq);
    b->share_sessions->parts_n -= s->parts_n;
    s->ended = true;
    if (!s->requests) farewell_visit(&s->farewell, b->shard);
    else
        note_send(b->shard, s->user.shard,
                  (struct note){.msg.run = visitor_dismiss, .number = s->user.ticket});
}

static void request_left(struct os_msg *m, void *owner)
{
    struct share_session *s = note_take(m).session;
    if (--s->requests == 0 && s->ended) farewell_visit(&s->farewell, owner);
}

void share_session_leave(struct broker *b, struct share_session *s)
{
    note_send(b->shard, s->shard, (struct note){.msg.run = request_left, .session = s});
}

struct share_session *share_session_find(struct broker *b, const struct queue_user *u)
{
    return map_get(&sessions_of(b)->by_name, names_hash(b->hash_seed, u), u, names_eq);
}

struct share_session *share_session_new(struct broker *b, const struct queue_user *u)
{
    struct share_sessions *all = sessions_of(b);
    if (all->parts_n >= SHARD_PARTS_MAX ||
        (int64_t)all->by_name.n >= conf_i64(&b->conf, CONF_GROUP_SHARE_MAX_SHARE_SESSIONS))
        return NULL;
    struct share_session *s = xcalloc(1, sizeof *s);
    s->user = (struct queue_user){
        .group = slice_own(u->group), .member = slice_own(u->member), .session = ++all->numbers};
    s->shard = b->shard->id;
    s->farewell.run = farewell_visit;
    map_put(&all->by_name, names_hash(b->hash_seed, u), s);
    return s;
}

bool share_session_resize(struct broker *b, struct share_session *s, int32_t n)
{
    if (n == s->parts_n) return true;
    if (n > s->parts_n && (n > SHARE_SESSION_PARTS_MAX || b->share_sessions->parts_n >= SHARD_PARTS_MAX))
        return false;
    b->share_sessions->parts_n += n - s->parts_n;
    s->parts = xrealloc(s->parts, ((size_t)n + 1) * sizeof *s->parts);
    s->parts_n = n;
    return true;
}

void share_sessions_free(struct broker *b)
{
    if (!b->share_sessions) return;
    MAP_FOREACH(it, struct share_session, s, &b->share_sessions->by_name) session_free(s);
    map_fini(&b->share_sessions->by_name);
    map_fini(&b->share_sessions->visitors);
    free(b->share_sessions);
}
