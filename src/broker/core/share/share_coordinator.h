/* The share coordinator as a pure core: each instance has the progress that one partition of
 * __share_group_state stores. For each key the log has a snapshot followed by updates. It is not compacted:
 * idle keys get new snapshots, and the log is cut below the oldest one that is still needed.
 *
 * Invariants
 * 1. An operation changes the state at once, and is answered when the last record of its key is committed.
 * 2. After a failed append the log may lack a change, so the next record of that key is a snapshot.
 * 3. The newest committed snapshot of a key is at or above its `offset`. */
#ifndef MOLDAU_SHARE_COORDINATOR_H
#define MOLDAU_SHARE_COORDINATOR_H

#include "base/list.h"
#include "base/map.h"
#include "kp/batch.h"
#include "share/share.h"

/* In the order of their API keys. */
enum share_op_type { SHARE_INITIALIZE, SHARE_READ, SHARE_WRITE, SHARE_DELETE, SHARE_SUMMARIZE };

/* The caller's, until it comes back among the effects. */
struct share_op {
    enum share_op_type type;
    struct share_key key;
    struct share_progress in, out;
    struct arena *arena; /* for out */
    int16_t error;
    const char *why; /* static, or NULL */
    struct list link;
};

/* The circumstances of one call, and its effects. */
struct share_coordinator_step {
    int64_t now_ms;
    int64_t log_end;     /* no record of this step lands below it */
    int32_t updates_max; /* between snapshots */
    bool (*exists)(void *arg, struct uuid topic, int32_t partition);
    void *arg;
    /* Each record is appended as a batch, and reported with share_coordinator_appended. */
    struct share_coordinator_record {
        uint64_t token;
        struct batch_pair pair;
    } * records;
    size_t records_n, records_cap;
    struct list answered; /* struct share_op */
    struct arena arena;
};
void share_coordinator_step_init(struct share_coordinator_step *s);
void share_coordinator_step_fini(struct share_coordinator_step *s);

struct share_coordinator {
    int16_t refusal; /* the error of every operation; the caller sets it to 0 once the log is loaded */
    uint64_t seed, tokens;
    struct map entries;
    struct list writes;
    struct share_coordinator *replayed; /* in builds that verify: what a successor would load from the log */
    bool changed;                       /* since all keys last had nothing after their snapshots */
};
void share_coordinator_init(struct share_coordinator *k, uint64_t seed);
/* Refuses waiting and future operations, and frees everything. */
void share_coordinator_unload(struct share_coordinator *k, struct share_coordinator_step *s);
/* A record of the log at or above offset. ERR_FORMAT if it cannot be read. */
int share_coordinator_load(struct share_coordinator *k, struct batch_pair record, int64_t offset) MUST_USE;

void share_coordinator_ask(struct share_coordinator *k, struct share_coordinator_step *s,
                           struct share_op *op);
/* error: 0, or what the operations that wait for it are told. */
void share_coordinator_appended(struct share_coordinator *k, struct share_coordinator_step *s, uint64_t token,
                                int16_t error);
/* Deletes the keys of deleted topics and renews snapshots older than cold_ms. Returns the offset below which
 * the log is not needed, once it is committed up to s->log_end. */
int64_t share_coordinator_sweep(struct share_coordinator *k, struct share_coordinator_step *s,
                                int64_t cold_ms);

#endif
