/* Share sessions (KIP-932): the partitions that a member fetches from this broker. A session lives on the
 * shard that its names hash to, since some clients acknowledge over a second connection. It ends on request
 * or with the connection that opened it; the member's records are then released. */
#ifndef MOLDAU_SHARE_SESSION_H
#define MOLDAU_SHARE_SESSION_H

#include "queue/queue.h"

#define SHARE_SESSION_PARTS_MAX 20000

struct share_session_part {
    struct uuid topic;
    int32_t index;
    bool wanted; /* else it is forgotten, but the member may still hold records of it */
};
static inline int share_session_part_cmp(const struct share_session_part *a,
                                         const struct share_session_part *b)
{
    int by_topic = memcmp(a->topic.b, b->topic.b, sizeof a->topic.b);
    return by_topic ? by_topic : (a->index > b->index) - (a->index < b->index);
}

/* A running request, on the shard of its connection. Other shards know it by its ticket. */
struct share_visitor {
    uint64_t ticket;
    bool dismissed; /* its session has ended */
    void (*wake)(struct share_visitor *v);
};
/* Sets v->ticket, and the fields of u that lead to v. */
void share_visitor_begin(struct broker *b, struct share_visitor *v, struct queue_user *u);
void share_visitor_end(struct broker *b, struct share_visitor *v);

struct share_session {
    struct queue_user user; /* with its newest fetch */
    int conn_shard;
    uint64_t conn_id;
    int32_t epoch;                    /* of the next request */
    struct share_session_part *parts; /* in order */
    int32_t parts_n;
    uint32_t turn; /* which of them is read first */
    int requests;  /* running; it is not freed before they have left */
    bool ended;
    struct os_msg farewell;
    int shard;
};
int share_session_shard(const struct broker *b, const struct queue_user *u);
/* From any shard: a request that was counted in `requests` is over. */
void share_session_leave(struct broker *b, struct share_session *s);

/* ---- on the session's shard ---- */
struct share_session *share_session_find(struct broker *b, const struct queue_user *u);
/* NULL if the shard has too many sessions, or too many partitions in them. */
struct share_session *share_session_new(struct broker *b, const struct queue_user *u);
/* Makes room for n partitions, which the caller fills in. False if that is more than it may have. */
bool share_session_resize(struct broker *b, struct share_session *s, int32_t n) MUST_USE;
void share_session_end(struct broker *b, struct share_session *s);
void share_sessions_free(struct broker *b);

#endif
