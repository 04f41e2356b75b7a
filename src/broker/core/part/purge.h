/* A log's purge point: compaction has removed tombstones or transaction markers only below it.
 *
 * A follower whose log ends below its leader's purge point can never get those, so it would keep deleted
 * keys and open transactions. It has to begin again with an empty log, which inherits the purge point. The
 * leader then purges nothing ahead of it, so that the copy can finish.
 *
 * In-sync and eligible replicas are never affected, because compaction stays below the high watermark. */
#ifndef MOLDAU_PART_PURGE_H
#define MOLDAU_PART_PURGE_H

#include "part/part.h"

#define PURGE_FILE "purge-point-checkpoint"

/* Reads the purge point of a partition that has just been opened. */
void purge_load(struct part *p);
/* Writes and syncs the file in a partition's directory. Any thread may call it. */
int purge_store(struct os *os, const char *dir, struct uuid topic_id, int64_t offset) MUST_USE;
/* Sets the purge point that the file has, also in the log's inventory. */
void purge_note(struct part *p, int64_t offset);
/* Sets the purge point, and writes it without a sync. */
void purge_set(struct part *p, int64_t offset);
/* Lowers the purge point to the log's end, since new records will take the offsets beyond it. */
void purge_clamp(struct part *p);
/* Returns the first offset whose tombstone or marker a follower is still to fetch, or INT64_MAX. */
int64_t purge_limit(const struct part *p);
/* Returns whether a follower can continue its log from a leader with this purge point. */
bool purge_admit(struct part *p, int64_t leader_purge_point);

#endif
