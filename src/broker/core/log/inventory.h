/* A log's inventory records what should be in its directory. Without it, a lost first segment looks like
 * retention's work, a lost later one like compaction's, and a wrong checkpoint like a decision.
 *
 * The inventory is the name of an empty file, so keeping it takes one rename, and neither a sync nor free
 * space. The name ends in .deleted. Apache Kafka and earlier releases therefore remove the file when they
 * open the log, and no inventory survives a broker that does not maintain it.
 *
 * Invariants
 * 1. The inventory is renamed before the files that it lists are changed. A directory's changes reach the
 *    disk in order, so it also holds after a power loss.
 * 2. It lists only what is synced. Later segments are checked for gaps instead.
 * 3. While the files dispute it, it keeps its lists, so that the next start finds the same damage.
 * 4. If it cannot be renamed, it is removed. It never delays a deletion.
 * 5. It names a leader epoch before the first batch of that epoch is written, and the sync of that batch
 *    includes the directory. A batch that contradicts it is therefore damaged, or was never synced. No
 *    checksum covers an epoch, and a raised one would win the election after a crash. */
#ifndef MOLDAU_LOG_INVENTORY_H
#define MOLDAU_LOG_INVENTORY_H

#include "log/log.h"

#define LOG_INVENTORY_PREFIX "99999999999999999999.inventory"

/* What log_open has found. It has also fenced the segments that lack records. */
struct log_findings {
    int64_t lost_start;   /* the start offset, if the first segments are missing; otherwise -1 */
    bool disputed;        /* the files are not those of the inventory */
    bool lacks_epochs;    /* that includes the leader epochs of remote records */
    int64_t misfit_below; /* a batch below this offset has the wrong leader epoch; 0: none has */
};
const struct log_findings *log_findings(const struct log *l);

/* Writes the first inventory of a log that has records, and was opened without finding one. A sole replica
 * gets none while it has just its first segment, since no election and no loss of a segment depend on it. */
void log_inventory_begin(struct log *l, bool is_sole);
/* Makes the file as new as the last record, so that a deletion of old files by their age spares it. */
void log_inventory_touch(struct log *l);
/* Ends a dispute: the present files are what the log should have. */
void log_inventory_accept(struct log *l);
/* Returns whether the log has an inventory, whose start offset then overrides the checkpoint's. */
bool log_has_inventory(const struct log *l);
/* A tiered log can open below the start offset of its inventory, since a broker that took it for not tiered
 * has raised that offset without deleting anything. This returns it, up to the first segment, or else 0. The
 * inventory keeps it until it is dropped. */
int64_t log_inventory_former_start(const struct log *l);
void log_inventory_drop_former_start(struct log *l);
/* Returns a checkpoint's cleaner offset, lowered to that of the inventory. */
int64_t log_inventory_limit_clean(const struct log *l, int64_t offset);
/* The inventory has a second copy of the purge point (part/purge.h), which is 0 until one is noted. */
int64_t log_inventory_purge_point(const struct log *l);
void log_inventory_note_purge(struct log *l, int64_t purge_point);

#endif
