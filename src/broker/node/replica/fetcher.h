/* A fetcher copies a set of partitions from their leader, over one connection and in one fetch session. It
 * appends what arrives, truncates a log that has diverged (KIP-595), starts a log anew that has fallen below
 * the leader's log start offset, and backs off after errors. An idle partition costs it nothing. Everything
 * runs on the shard of the partitions. */
#ifndef MOLDAU_FETCHER_H
#define MOLDAU_FETCHER_H

#include "client/session.h"
#include "part/subscription.h"
#include "replica/nodes.h"

struct follow;

/* Returns the fetcher that is to go on with a partition, after a response has brought it so many bytes. */
typedef struct fetcher *fetcher_route_cb(struct follow *x, int64_t bytes);

struct fetcher {
    struct broker *b;
    int32_t node;
    enum lane lane;
    int parts_n;
    int64_t response_bytes; /* of the records in the last response */
    int64_t served_n;       /* counts each partition that got records, in each response */
    int64_t failed_ns;      /* when two requests in a row last failed; 0: never */
    struct list in_synced;  /* for the user of fetcher_synced */
    /* Private. */
    fetcher_route_cb *route;
    int lent_n;        /* see follow.lender */
    bool has_progress; /* the last response brought records that need no sync */
    bool is_counted; /* the last response, by part_count_waiters */
    bool waits_for_sync;
    struct list due;   /* struct follow: those that the next request has to look at */
    struct client_session session;
    struct client_call call, nudge;
    struct kp_fetch_request req;
    struct kp_fetch_response resp;
    struct kp_api_versions_request nudge_req;
    struct kp_api_versions_response nudge_resp;
    struct arena arena; /* of req */
    struct timer again;
    bool told; /* the current series of failed requests has been logged */
};

/* A partition's membership in a fetcher: part.follow. */
struct follow {
    struct part *part;
    struct fetcher *fetcher;
    bool behind;          /* the last response showed that the leader has more committed records */
    bool probing;         /* it is out of sync, and asks for little until it knows whether it is behind */
    int64_t turn_ends_at; /* by this fetcher.served_n, the leader has surely had room for it */
    int64_t full_since_ns, awaited_until_ns; /* for the route's use */
    /* Private. */
    struct fetcher *lender; /* which it left while in sync, so writes may wait for its return; or NULL */
    struct list in_due;
    struct part_subscription subscription;
    int64_t rests_until_ns;
    int64_t copied_ns; /* when it last got records */
    int32_t epoch;     /* of the last fetcher_follow */
    bool unplaced;     /* the leader's start offset must be known before the first fetch */
    struct offset_ask *offsets;
    bool told; /* the reason for backing off has been logged */
};

void fetcher_init(struct fetcher *f, struct broker *b, int32_t node, enum lane lane, fetcher_route_cb *route);
/* Cancels the request under way. f must have no partitions. */
void fetcher_fini(struct fetcher *f);
/* Starts copying p with f. If p has a fetcher for the same node, it stays there, ends any back-off, and goes
 * on in its current leader epoch. */
void fetcher_follow(struct fetcher *f, struct part *p);
/* Some of the partitions have been synced: sends the request, if that was all that it waited for. */
void fetcher_synced(struct fetcher *f);
/* Stops copying p, if any fetcher does. */
void fetcher_unfollow(struct part *p);

#endif
