/* What the sources of a partition share. */
#ifndef MOLDAU_PART_INT_H
#define MOLDAU_PART_INT_H

#include "part/part.h"
#include "part/subscription.h"

/* ---- part.c: those who wait ---- */
/* Takes an append out of the list it waits in and calls done. */
void part_complete(struct part *p, struct part_append *a, int err);
/* The same for every append that waits for anything. */
void part_fail_all(struct part *p, int err);
/* Fires the watches that the high watermark has passed; all of them once the partition is on its way out.
 * Includes part_publish. */
void part_fire_watches(struct part *p);

/* Into a list that is in the order of offsets. */
void part_wait_in_order(struct list *l, struct part_append *a);
/* Whether a sync has more to keep than the records: see part.upkeep. */
bool part_upkeep_due(const struct part *p);
/* Hands a batch to the log, with a snapshot of the producers where that rolls. */
int part_append_to_log(struct part *p, const uint8_t *batch, const struct batch_head *h,
                       int64_t now) MUST_USE;

/* ---- replicas.c ---- */
/* No other replica is in sync: what is acknowledged is safe on this disk or nowhere. */
bool part_alone(const struct part *p);
/* The records below this offset must be on the disk before a follower reports that it has them. */
int64_t part_copied_due(const struct part *p);
/* An append that is as safe as this node can make it: done, or it waits for the followers. */
void part_wait_replicas(struct part *p, struct part_append *a);

/* A leader that has lost synced records fills their offsets with empty batches. A group may have committed
 * beyond its end, and would skip new records there. Errors are part_append's. */
int part_skip_lost(struct part *p) MUST_USE;

/* ---- import.c ---- */
/* Aborts the transactions that a finished import has left open, if p leads. Errors are part_append's. */
int part_abort_imported(struct part *p) MUST_USE;
/* Whether a partition with imported batches takes an append of this cluster. 1: it succeeds without a write.
 */
int part_admit_own(struct part *p, struct part_append *a) MUST_USE;

/* ---- sync.c ---- */
void parts_init_syncs(struct parts *ps);
/* Its directory's name is one that the root has to have on the disk; also when it was there, because a crash
 * may have come before its sync. */
void part_name_in_root(struct part *p);
/* Syncs what is flushed, or queues for it; nothing if a sync runs or there is nothing to sync. */
void part_start_sync(struct part *p);
/* Starts a sync if many records have piled up that nobody waits for. Left to the next checkpoint, they would
 * occupy the disk for seconds, and with it the syncs that acknowledgements wait for. */
void part_write_behind(struct part *p);
/* At a stop, when the pool is at rest: accounts for a sync that never ran, or whose result was not collected.
 */
void part_abandon_sync(struct part *p);
/* Whether flush.messages requires the records below end to be synced before they are acknowledged. */
bool part_flush_due(const struct part *p, int64_t end);
/* Called after records were written or the settings changed: starts the time of flush.ms. */
void part_flush_schedule(struct part *p);
/* Completes the appends that are on the disk. */
void part_release_synced(struct part *p);
/* Removes the deleted segments that log_may_drop_below has kept. */
void part_drop_below_start(struct part *p);
/* Whether a start after a power loss would find its directory and its first segment. */
bool part_is_anchored(const struct part *p);
/* Returns true if the partition first waits for more appends (gather.h). part_make_durable then follows. */
bool part_sync_gathers(struct part *p);
/* Whether a sync of its files takes a single call, and so does the one that is running. */
bool part_sync_is_single(const struct part *p);
/* Returns how many bytes of a segment lie beyond the last sync, whether or not the journal has them. */
int64_t part_unsynced_bytes(const struct part *p, const struct log_seg *s);
/* Its files are synced below offset, which is position pos of the segment seg (-1: not known). */
void part_note_synced(struct part *p, int64_t offset, int64_t seg, int64_t pos);

/* ---- commit.c ---- */
/* For those in wait_sync: by the journal, or by a sync of its own. */
void part_make_durable(struct part *p);
/* Everything below offset is on the disk; that is position pos of the segment seg (-1: not known). */
void part_note_durable(struct part *p, int64_t offset, int64_t seg, int64_t pos);
/* After a sync: gives up the halves of the journal that it no longer needs. */
void part_release_halves(struct part *p);
/* Whether acknowledgements wait until syncs have freed a half of the journal. */
bool part_journal_is_full(const struct part *p);
/* Whether the journal wants its files synced now. */
bool part_journal_wants_sync(const struct part *p);
/* Whether this append may be acknowledged only from the disk. */
bool part_wants_sync(const struct part *p, const struct part_append *a);
/* Whether that holds for every append with acks=all. */
bool part_syncs_acks_all(const struct part *p);
/* What it has in the journal is not needed any more. */
void part_leave_journal(struct part *p);
/* What the journal has may be the only copy. */
void part_stop_journal(struct part *p);
/* Its files were synced, or are of no matter any more: whether it still needs an earlier run's journal. */
void part_pay(struct part *p, bool gone);
/* Asserts its invariants, and its part of p's. */
void part_commit_check(const struct part *p);
void parts_commit_check(const struct parts *ps);
/* At the end of a turn: begins rounds. */
void parts_commit(struct parts *ps);

/* ---- fault.c ---- */
/* To be told when the log took back what it could not write: those appends are refused. */
void part_no_room(struct part *p, int rc, const char *why);
/* The log has been opened again: damage that was known in `old` stays fenced. */
void part_keep_fences(struct part *p, const struct log *old);
/* The log no longer has the range in which it was damaged. */
void part_forget_damage(struct part *p);
void commit_free(struct commit *c);

#define CACHE_TRIM_MS 2000

#endif
