/* Private to the core: what is known of a transactional id, and its records. */
#ifndef MOLDAU_TXN_INT_H
#define MOLDAU_TXN_INT_H

#include "txn/txn.h"

/* What a record says. */
struct txn_meta {
    enum txn_state state;
    int64_t producer_id, previous_id, next_id; /* -1: none */
    int16_t epoch, last_epoch; /* last_epoch: before the newest bump, for who asks again; -1 */
    int32_t timeout_ms;
    int64_t start_ms, update_ms;
    int16_t version;
    struct txn_part *parts; /* ascending; topics are owned */
    int32_t parts_n, parts_cap;
};
struct txn {
    struct slice id;
    struct txn_meta now;
    /* The change under way: what holds once it is durable. */
    enum {
        IDLE,
        CHANGING,
        MARKING,
        COMPLETING,
        UNWRITTEN /* the last step's record: again after a while */
    } step;
    int64_t busy_since_ms; /* when `step` left IDLE */
    struct txn_meta next;
    uint64_t token;
    struct txn_waiter *waiter; /* NULL: nobody asked for it */
    struct list joined;        /* struct txn_waiter: their partitions are part of this change, too */
    struct list held;          /* struct txn_waiter: TXN_ADD until the change is over */
    struct heap_node patience; /* of who is held */
    int16_t refusal;           /* it only proves the state for which the waiter gets this error */
    bool fences;               /* it ends a transaction that somebody else has begun */
    bool fence_failed;         /* the epoch was bumped for a fence that was not written */
    struct heap_node timer;    /* of its transaction, or until UNWRITTEN is tried again */
};

void txn_meta_free(struct txn_meta *m);
struct txn_meta txn_meta_copy(const struct txn_meta *m);
bool txn_meta_has(const struct txn_meta *m, const struct txn_part *p);
void txn_meta_add(struct txn_meta *m, const struct txn_part *p);

/* value NULL: a tombstone. */
struct batch_pair txn_record(struct arena *a, struct slice id, const struct txn_meta *m, int16_t feature);
/* ERR_FORMAT. gone: it is a tombstone. Strings lie in a, but for those of out, which are owned. */
int txn_record_read(struct arena *a, const struct batch_pair *r, struct slice *id, struct txn_meta *out,
                    bool *gone) MUST_USE;

#endif
