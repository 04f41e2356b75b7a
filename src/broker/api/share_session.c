#include "api/share_session.h"

#include <stdlib.h>

#define SHARD_PARTS_MAX 1000000

struct share_sessions {
    struct map by_number;
    uint64_t numbers;
    int64_t parts_n;
};

static bool number_eq(const void *value, const void *key)
{
    return ((const struct share_session *)value)->user.session == *(const uint64_t *)key;
}

static void session_wake(struct broker *b, uint64_t number)
{
    struct share_session *s = map_get(&b->share_sessions->by_number, hash_u64(number), &number, number_eq);
    if (s && s->request) s->wake(s->request);
}

static void session_free(struct share_session *s)
{
    slice_drop(&s->user.group);
    slice_drop(&s->user.member);
    free(s->parts);
    free(s);
}

/* Takes an ended session to each shard in turn. */
struct farewell {
    struct os_msg msg;
    struct share_session *session;
};

static void farewell_visit(struct os_msg *m, void *owner)
{
    struct farewell *f = CONTAINER_OF(m, struct farewell, msg);
    struct share_session *s = f->session;
    struct shard *here = owner;
    for (int32_t i = 0; i < s->parts_n; i++)
        queue_leave(here->broker, &s->user, s->parts[i].topic, s->parts[i].index);
    int next = (here->id + 1) % here->n;
    if (next != s->user.shard) {
        shard_send(here, next, m);
        return;
    }
    session_free(s);
    free(f);
}

void share_session_end(struct broker *b, struct share_session *s)
{
    if (s->conn) {
        struct share_session **at = &s->conn->share_sessions;
        while (*at != s) at = &(*at)->next;
        *at = s->next;
    }
    map_del(&b->share_sessions->by_number, hash_u64(s->user.session), &s->user.session, number_eq);
    b->share_sessions->parts_n -= s->parts_n;
    struct farewell *f = xmalloc(sizeof *f);
    *f = (struct farewell){{.run = farewell_visit}, s};
    farewell_visit(&f->msg, b->shard);
}

static void sessions_closed(struct conn *c)
{
    struct share_session *s;
    while ((s = c->share_sessions) != NULL) {
        c->share_sessions = s->next;
        s->conn = NULL;
        if (!s->request) share_session_end(c->net->shard->broker, s);
    }
}

struct share_session *share_session_find(const struct conn *c, struct slice group, struct slice member)
{
    struct share_session *s = c->share_sessions;
    while (s && !(slice_eq(s->user.member, member) && slice_eq(s->user.group, group))) s = s->next;
    return s;
}

struct share_session *share_session_new(struct broker *b, struct conn *c, struct slice group,
                                        struct slice member)
{
    if (!b->share_sessions) {
        b->share_sessions = xcalloc(1, sizeof *b->share_sessions);
        map_init(&b->share_sessions->by_number);
        b->net.share_sessions_closed = sessions_closed;
    }
    struct share_sessions *all = b->share_sessions;
    if (c->closing || all->parts_n >= SHARD_PARTS_MAX ||
        (int64_t)all->by_number.n >= conf_i64(&b->conf, CONF_GROUP_SHARE_MAX_SHARE_SESSIONS))
        return NULL;
    struct share_session *s = xcalloc(1, sizeof *s);
    s->user =
        (struct queue_user){slice_own(group), slice_own(member), b->shard->id, ++all->numbers, session_wake};
    s->conn = c;
    s->next = c->share_sessions;
    c->share_sessions = s;
    map_put(&all->by_number, hash_u64(s->user.session), s);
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
    MAP_FOREACH(it, struct share_session, s, &b->share_sessions->by_number)
    {
        if (s->conn) s->conn->share_sessions = NULL;
        session_free(s);
    }
    map_fini(&b->share_sessions->by_number);
    free(b->share_sessions);
}
