/* The transaction coordinator as a pure core (KIP-98, 360, 447, 890): one struct txn_shard is the state of
 * one partition of __transaction_state. txn_step(state, event) gives effects: answers, records to append,
 * markers to write, the next deadline. No clock, no I/O; new producer ids ride in the event.
 *
 *   EMPTY, COMPLETE_* --ADD--> ONGOING --END--> PREPARE_COMMIT --markers written--> COMPLETE_COMMIT
 *        ^   |                    \--END, timeout, another INIT--> PREPARE_ABORT --> COMPLETE_ABORT
 *        +-INIT
 *
 * Each arrow is a record, and holds once that is durable: the caller appends each struct txn_append and
 * answers with TXN_APPENDED, in order. While one is under way, everybody else who asks gets
 * CONCURRENT_TRANSACTIONS and tries again; a TXN_ADD may wait for its turn instead, and all that waited make
 * one change. What is prepared will be completed, also by whoever loads this log
 * next: markers are asked for again until TXN_MARKED. */
#ifndef MOLDAU_TXN_H
#define MOLDAU_TXN_H

#include "base/arena.h"
#include "base/heap.h"
#include "base/list.h"
#include "base/map.h"
#include "kp/batch.h"
#include "kp/kp.h"

struct txn_config {
    uint64_t hash_seed;
    int32_t timeout_ms_max;  /* transaction.max.timeout.ms */
    int64_t id_expire_ms;    /* transactional.id.expiration.ms */
    int64_t expire_check_ms; /* transaction.remove.expired.transaction.cleanup.interval.ms */
    int16_t version;         /* of transactions that this side ends: the feature transaction.version */
    bool replicated;         /* another node may have become the coordinator without this one knowing yet */
};

/* The numbers of the log. */
enum txn_state {
    TXN_EMPTY,
    TXN_ONGOING,
    TXN_PREPARE_COMMIT,
    TXN_PREPARE_ABORT,
    TXN_COMPLETE_COMMIT,
    TXN_COMPLETE_ABORT,
    TXN_DEAD,
    TXN_PREPARE_EPOCH_FENCE,
    TXN_STATES_N,
};
const char *txn_state_name(enum txn_state s); /* as clients see it: PrepareCommit */

struct txn_part {
    struct slice topic;
    int32_t index;
};

/* Part of the caller's request, which lives until its answer came out of a step. */
struct txn_waiter {
    struct arena *arena; /* what the answer leads to is made here */
    int16_t error;
    int64_t producer_id;
    int16_t producer_epoch;
    int16_t *part_errors; /* of TXN_ADD with verify_only and no error: [n] */
    struct txn_view {
        struct slice id;
        enum txn_state state;
        int64_t producer_id, start_ms; /* -1: none has begun */
        int16_t producer_epoch;
        int32_t timeout_ms;
        struct txn_part *parts;
        int32_t parts_n;
    } * views; /* of TXN_DESCRIBE, one; of TXN_LIST */
    int32_t views_n;
    /* The core's, while it waits for its turn. */
    struct list turn;
    const struct txn_event *ev;
};

enum txn_event_type {
    /* Requests; each waiter is answered exactly once. */
    TXN_INIT,     /* init: a producer begins; error, producer_id, producer_epoch */
    TXN_ADD,      /* add; error, part_errors */
    TXN_END,      /* end; error, and with version 2 the producer_id and epoch for the next transaction */
    TXN_DESCRIBE, /* id; error, views */
    TXN_LIST,     /* error, views without parts */
    /* No waiter. */
    TXN_TICK,
    TXN_APPENDED,
    TXN_MARKED, /* token: of a marking */
    TXN_LOAD_RECORD,
    TXN_LOADED,
    TXN_UNLOAD,
};
struct txn_event {
    enum txn_event_type type;
    int64_t now_ms, mono_ms;
    struct txn_waiter *waiter;
    struct slice id;         /* transactional id; not empty */
    int64_t new_producer_id; /* that nobody has; -1: none is at hand, see txn_effects.wants_id */
    union {
        struct {
            int32_t timeout_ms;
            int64_t producer_id; /* what it had before, to go on with after an error; -1: nothing */
            int16_t producer_epoch;
        } init;
        struct {
            int64_t producer_id;
            int16_t producer_epoch;
            const struct txn_part *parts;
            int32_t n;
            bool verify_only; /* whether they are part of the transaction */
            int16_t version;  /* of the client's transactions: 0, or 2 with KIP-890 */
            bool waits;       /* for its turn, a second at most; the event stays until the answer */
        } add;
        struct {
            int64_t producer_id;
            int16_t producer_epoch;
            bool commit;
            int16_t version;
        } end;
        struct {
            uint64_t token;
            int error; /* 0 or ERR_* */
        } appended;
        uint64_t marked; /* token */
        struct {
            struct slice key, value; /* value.p NULL: tombstone */
        } record;
    };
};

struct txn_append {
    uint64_t token;
    struct batch_pair record; /* in the effects' arena */
};
/* The end of a transaction is to be written into each of these partitions, however long that takes. */
struct txn_marking {
    uint64_t token;
    int64_t producer_id;
    int16_t producer_epoch;
    bool commit;
    int16_t version;
    struct txn_part *parts; /* in the effects' arena */
    int32_t n;
};
struct txn_effects {
    struct txn_waiter **answered;
    size_t answered_n, answered_cap;
    struct txn_append *appends;
    size_t appends_n, appends_cap;
    struct txn_marking *markings;
    size_t markings_n, markings_cap;
    bool wants_id;       /* nothing was done: the same event again, with a new_producer_id */
    int64_t deadline_ms; /* of mono_ms: step TXN_TICK then; INT64_MAX: never */
    struct arena arena;
};
void txn_effects_init(struct txn_effects *e);
void txn_effects_fini(struct txn_effects *e);

struct txn_shard {
    struct txn_config config;
    enum { TXNS_LOADING, TXNS_ACTIVE, TXNS_UNLOADED } state;
    struct map txns;              /* struct txn by id */
    struct map changes;           /* those with a record or markers under way, by token */
    struct heap timers, patience; /* patience: of those that are held */
    struct heap_node expiry;
    uint64_t token_next;
    size_t check_at; /* where the check of invariants continues in txns */
};
void txn_init(struct txn_shard *s, const struct txn_config *config);
void txn_fini(struct txn_shard *s);
void txn_configure(struct txn_shard *s, const struct txn_config *config);
/* ERR_FORMAT: a record cannot be read. */
int txn_step(struct txn_shard *s, const struct txn_event *ev, struct txn_effects *e) MUST_USE;

#endif
