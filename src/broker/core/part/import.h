/* The leader of an importing partition: it appends another cluster's batches unchanged, at their own offsets.
 * Its followers copy them as they copy any others. Everything runs on the partition's shard.
 *
 * Invariants
 * 1. Every imported batch has a leader epoch below the partition's, and every batch that this cluster adds
 *    has at least cfg.own_epoch. So each replica tells the two kinds apart by itself, also after a restart.
 * 2. Of imported producers, only open transactions are remembered (producers.h). Nothing is left that could
 *    fence or deduplicate a producer of this cluster that has the same id.
 * 3. After the import, a leader aborts those transactions before it appends anything else. */
#ifndef MOLDAU_PART_IMPORT_H
#define MOLDAU_PART_IMPORT_H

#include "part/part.h"

struct part_import {
    /* The source's log start offset. If the log ends below it, the log is emptied and restarts there. */
    int64_t start_offset;
    /* The caller has already supplied everything below this offset. That tells a gap from a lost request. */
    int64_t from_offset;
    /* Whole batches, in writable memory. Those below the log's end are skipped. */
    bool unsynced; /* a later import will wait for the sync of this one */
    struct slice batches;
    /* out */
    char why[160];        /* after an error; may be empty */
    int32_t needed_epoch; /* after ERR_UNKNOWN_LEADER_EPOCH: the leader epoch must first rise above this */
};
/* Writes the batches to the log. After an error, the log may have some of them. Returns
 *   ERR_POLICY_VIOLATION      if the partition is not importing,
 *   ERR_OFFSET_OUT_OF_RANGE   if the log ends below from_offset,
 *   ERR_INVALID_RECORD        for batches that are damaged or out of order,
 *   ERR_BUSY                  if it should be called again soon (see part_truncate),
 * or an error that part_append would give with acks=all. */
int part_import(struct part *p, struct part_import *x) MUST_USE;
/* Completes a, as part_append does, when the whole log is as safe as acks=all demands. */
void part_await(struct part *p, struct part_append *a);
/* Returns whether that is so now. If not, it soon will be. */
bool part_import_safe(struct part *p);
/* Truncates the log because its source was truncated. Returns ERR_FORMAT if the offset is negative or would
 * remove nothing, ERR_OFFSET_MOVED_TO_TIERED_STORAGE if it would cut remote records, or an error of
 * part_truncate. */
int part_import_truncate(struct part *p, int64_t offset) MUST_USE;

#endif
