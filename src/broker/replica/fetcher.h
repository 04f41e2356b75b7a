/* A fetcher copies a set of partitions from one node, with one Fetch request under way at a time. It appends
 * what arrives, truncates a log that has diverged (KIP-595), starts a log anew that has fallen below the
 * other node's log start offset, and backs off after errors.
 *
 * A fetcher does not know why the partitions are copied. Its source says how the node is reached, under which
 * identity and limits to fetch, and when to slow down. Everything runs on the shard of the partitions.
 *
 * The other node must know each partition by the topic id and leader epoch that it has here. */
#ifndef MOLDAU_FETCHER_H
#define MOLDAU_FETCHER_H

#include "broker/broker.h"
#include "client/client.h"
#include "kp/fetch.h"

struct fetcher;

struct fetch_source {
    /* Returns the client through which f->node is reached. */
    struct client *(*client)(const struct fetcher *f);
    /* Called before each request is composed. Sets the fields of q that do not depend on a partition: replica
     * id, wait and sizes. It may move partitions between fetchers. */
    void (*begin)(struct fetcher *f, struct kp_fetch_request *q);
    /* Returns the max_wait_ms of a request whose partitions have no uncommitted records. */
    int64_t (*idle_wait_ms)(const struct fetcher *f);
    /* Returns true if p, which lags, must be left out of requests until *until_ns on the monotonic clock. */
    bool (*throttled)(const struct fetcher *f, const struct part *p, int64_t *until_ns);
    /* Returns how many throttled partitions that are behind one fetch may ask for; at least 1. */
    int64_t (*throttled_max)(const struct fetcher *f);
    /* Called with the size of the records that have arrived for p. */
    void (*received)(const struct fetcher *f, const struct part *p, int64_t bytes);
};

struct fetcher {
    /* Readable by the source. */
    struct broker *b;
    int32_t node;
    struct list parts; /* struct follow */
    /* Private. */
    const struct fetch_source *source;
    struct client_call call;
    struct kp_fetch_request req;
    struct kp_fetch_response resp;
    struct arena arena; /* of req */
    bool *idle;         /* for each partition of req: its log matched the leader's last response */
    struct timer again;
    bool told; /* the current series of failed requests has been logged */
};

/* A partition's membership in a fetcher: part.follow. */
struct follow {
    /* Readable by the source. */
    struct list link; /* fetcher.parts */
    struct part *part;
    struct fetcher *fetcher;
    int64_t changed_ns; /* of the last fetcher_follow */
    /* Private. */
    int64_t rests_until_ns;
    int32_t asked_epoch; /* of the request under way; -1 if the partition is not in it */
    bool caught_up;      /* the last response reported no committed records beyond the local log */
    bool behind;         /* the last response showed that the leader has more */
    int32_t epoch;       /* of the last fetcher_follow */
    bool unplaced;       /* the leader's start offset must be known before the first fetch */
    struct offset_ask *offsets;
    bool told; /* the reason for backing off has been logged */
};

/* source must outlive f. */
void fetcher_init(struct fetcher *f, struct broker *b, int32_t node, const struct fetch_source *source);
/* Stops copying all of f's partitions, and cancels the request under way. */
void fetcher_fini(struct fetcher *f);
/* Starts copying p with f, or goes on after p's leader epoch has changed. Ends any back-off. If another
 * fetcher has p, it must be one for the same node. */
void fetcher_follow(struct fetcher *f, struct part *p);
/* Stops copying p, if any fetcher does. */
void fetcher_unfollow(struct part *p);
/* Moves a partition to f from another fetcher for the same node. A response that is under way no longer
 * counts for it. */
void fetcher_adopt(struct fetcher *f, struct follow *x);
/* Makes an idle fetcher send its next request at the end of this turn. */
void fetcher_wake(struct fetcher *f);
/* Returns true if the partition had all committed records at the last response, and no ListOffsets request is
 * under way for it. */
bool fetcher_caught_up(const struct follow *x);

#endif
