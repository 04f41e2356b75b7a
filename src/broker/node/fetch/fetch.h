/* A Fetch request under way. api/fetch.c runs it on its connection's shard, which is called home, and read.c
 * on the shards of the partitions. */
#ifndef MOLDAU_FETCH_FETCH_H
#define MOLDAU_FETCH_FETCH_H

#include "fetch/session.h"
#include "fetch/subset.h"
#include "limits/quotas.h"
#include "metrics/activity.h"

#define FETCH_MAGIC 0x46455443u

struct fetch {
    uint32_t magic;
    struct req *r;
    struct activity_ref client;
    int32_t max_wait_ms, min_bytes;
    int64_t max_bytes;
    int64_t express_bytes; /* beside max_bytes: for short backlogs, which need not await their turn */
    int64_t room;          /* for records in a reply, whatever was asked for */
    struct fetch_reader reader;
    int64_t made_after_ns; /* a follower composes a request only after the answer to its last one */
    struct slice rack;     /* of a consumer that is to be sent to a replica near it; null: none */
    struct fetch_session *session;
    struct fetch_set *set; /* the session's */
    bool incremental;
    bool forbidden;     /* its client has lost a right since it arrived, and gets no records */
    int32_t session_id; /* 0: the client has no session */
    struct fetch_subset **subsets;
    int subsets_n;
    int away_n; /* subsets and their recalls */
    enum { READING, WAITING, OVERDUE } state;
    struct fetch_want **wants; /* those that the response may have to name, in its order */
    int wants_n;
    struct release *releases; /* the segments that the response holds */
    struct timer timer;
    int64_t deadline_ns;
    int64_t remote_deadline_ns; /* for a fetch that has nothing but downloads under way */
    int64_t wake_ns;            /* whichever of the two applies after the last READ */
    struct quota_ask quota;
    void (*read_done)(struct os_msg *m, void *owner);
    void (*recall_missed)(struct os_msg *m, void *owner);
};

/* The message READ, on a subset's shard: reads its parts that are not settled. Then read_done runs at home.
 */
void fetch_on_read(struct os_msg *m, void *owner);

#endif
