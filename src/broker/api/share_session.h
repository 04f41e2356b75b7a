/* Share sessions (KIP-932): the partitions that a member fetches from this broker. A session belongs to its
 * connection and lives on that shard. When either ends, the member's records are released. */
#ifndef MOLDAU_SHARE_SESSION_H
#define MOLDAU_SHARE_SESSION_H

#include "queue/queue.h"

#define SHARE_SESSION_PARTS_MAX 20000

struct share_session_part {
    struct uuid topic;
    int32_t index;
    bool wanted; /* else it is forgotten, but the member may still hold records of it */
    bool news;   /* the next response mentions it even without records */
};
static inline int share_session_part_cmp(const struct share_session_part *a,
                                         const struct share_session_part *b)
{
    int by_topic = memcmp(a->topic.b, b->topic.b, sizeof a->topic.b);
    return by_topic ? by_topic : (a->index > b->index) - (a->index < b->index);
}

struct share_session {
    struct queue_user user;
    struct conn *conn;                /* NULL: closed while a request was running */
    struct share_session *next;       /* of the connection */
    int32_t epoch;                    /* of the next request */
    struct share_session_part *parts; /* in order */
    int32_t parts_n;
    uint32_t turn; /* which of them is read first */
    /* Set while a request runs: it is told when a queue has records. */
    void (*wake)(void *request);
    void *request;
};
struct share_session *share_session_find(const struct conn *c, struct slice group, struct slice member);
/* NULL if the shard has too many sessions, or too many partitions in them. */
struct share_session *share_session_new(struct broker *b, struct conn *c, struct slice group,
                                        struct slice member);
/* Makes room for n partitions, which the caller fills in. False if that is more than it may have. */
bool share_session_resize(struct broker *b, struct share_session *s, int32_t n) MUST_USE;
void share_session_end(struct broker *b, struct share_session *s);
void share_sessions_free(struct broker *b);

#endif
