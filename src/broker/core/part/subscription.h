/* A reader's lasting interest in a partition: it is called whenever a read could give another result. Unlike
 * a part_watch, it may outlive requests. Everything runs on the partition's shard. */
#ifndef MOLDAU_PART_SUBSCRIPTION_H
#define MOLDAU_PART_SUBSCRIPTION_H

#include "part/part.h"

/* What a read depends on, besides the records. */
struct part_view {
    int64_t log_start, high_watermark, last_stable;
    int64_t end; /* the high watermark, or for a follower the flushed offset */
    int32_t leader_epoch, partition_epoch;
    uint32_t arrivals;
    bool leads, hidden, online;
};

enum part_change {
    PART_COMMITTED, /* for a follower: only the high watermark or the last stable offset has moved */
    PART_GREW,      /* there may be more records to read */
    PART_RESET,     /* anything else; the subscription has ended */
};

/* A follower's latest request, which stands for all partitions of its session that needed no read. */
struct part_presence {
    int32_t replica;
    int64_t fetched_ns, heard_ns; /* as in struct isr_replica */
};

struct part_subscription {
    struct list link; /* initialize it once with list_init */
    bool follower;
    bool remote;                          /* the end of a download counts as a change */
    const struct part_presence *presence; /* NULL unless a follower waits at the end of a leader's log */
    const struct part *part;
    struct part_view seen;
    /* May end this subscription and post messages, but must not call anything that changes a partition. */
    void (*changed)(struct part_subscription *s, const struct part *p, enum part_change change);
};

/* p must be online, and s not subscribed. */
void part_subscribe(struct part *p, struct part_subscription *s);
/* Does nothing if s is not subscribed. */
void part_unsubscribe(struct part_subscription *s);
/* Brings the followers' times in p->isr up to date. */
void part_note_presence(const struct part *p);
/* Returns when a follower is known to have followed, if its request is being handled now, and was composed
 * no earlier than made_after_ns. */
int64_t parts_heard_ns(const struct parts *ps, int64_t made_after_ns);
/* Must be called in the same turn by whoever changes something in struct part_view. */
void part_publish(struct part *p);
/* Ends all subscriptions with PART_RESET, because the log is about to be replaced. */
void part_reset_subscriptions(struct part *p);
/* Asserts that no change is unpublished. For checked builds. */
void part_check_subscriptions(const struct part *p);

#endif
