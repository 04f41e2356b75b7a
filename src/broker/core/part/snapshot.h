/* The .snapshot files of a partition: its producers as of an offset, so that a start need not read the log
 * before it. One is written at each roll, as of the new segment's base offset, and lives as long as the
 * segment; others while the segment grows (part_wants_snapshot) and at a clean stop, of which two are kept.
 */
#ifndef MOLDAU_PART_SNAPSHOT_H
#define MOLDAU_PART_SNAPSHOT_H

#include "part/part.h"

/* Opens p->log and brings p->producers to its end. Blocking. */
int part_open_log(struct part *p, const char *dir, const struct log_cfg *cfg,
                  struct log_open_opts *o) MUST_USE;
/* After part_open_log and part_note_compacted. A snapshot lists the transactions that were open at its
 * offset, also those whose marker compaction has removed since. This ends them: a marker is removed only
 * after all the batches of its transaction. Blocking. */
void part_end_compacted_txns(struct part *p);
/* Writes the producers as they are now, which must be as of offset `at`. Not synced: its checksum tells when
 * a crash spoiled it, and the one before will do then. The exception is the snapshot at the start of a tiered
 * log's first segment, which alone knows the producers of the remote records. */
int part_snapshot(struct part *p, int64_t at) MUST_USE;
/* Writes the snapshot for an empty active segment. A failure is only logged, unless the snapshot had to be
 * synced: then this returns ERR_IO, and the caller must fault the partition. */
int part_snapshot_new_segment(struct part *p) MUST_USE;
/* Starts a new segment without an append, and writes the snapshot for it. */
int part_roll(struct part *p, int64_t now_ms) MUST_USE;
/* If a deletion has emptied the log, replaces the snapshot that this made void. Fails as
 * part_snapshot_new_segment does, and so only for a tiered log. */
int part_renew_snapshot(struct part *p);
/* Replaces out with the snapshot at the last of these base offsets, which are those of a log's first
 * segments. If its file is missing or damaged, it is rebuilt from the records, and *rebuilt is set. Any
 * thread. */
int part_snapshot_get(struct os *os, const char *dir, const struct i64s *bases, int32_t own_epoch,
                      struct strbuf *out, bool *rebuilt) MUST_USE;
void part_snapshot_path(const char *dir, int64_t offset, char *out, size_t n);
/* The one to remove when the next is written; 0: none. */
int64_t part_obsolete_snapshot(const struct part *p);
/* The next one was written, as of offset `at`, which is at `pos` in the active segment or, if that is not
 * known, behind it; and the obsolete one was removed. */
void part_note_snapshot(struct part *p, int64_t at, int64_t pos);
/* Whether a start after a crash would read much that another one spares it. */
bool part_wants_snapshot(const struct part *p);

#endif
