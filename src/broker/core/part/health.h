/* A replica's health: what stands between its log and being a full copy of the partition. It has one state
 * from part_open to part_remove, and only part_health_set changes it.
 *
 *   REPLICA_WHOLE      Nothing is known to be missing.
 *   REPLICA_BLANK      It found no files, and the partition has had no leader since. Its directory stays
 *                      without partition.metadata, so that the next start finds it blank, too.
 *   REPLICA_SHORT      It ends below its recovery point, and the partition has had no leader since.
 *   REPLICA_DAMAGED    Some records below part.damaged_below are corrupt or missing. It serves the others.
 *   REPLICA_YIELDED    It is damaged, has given up leading, and has not heard of a whole leader since.
 *   REPLICA_OUTDATED   It ends below its leader's purge point (purge.h), and copies nothing.
 *   REPLICA_REPAIRING  It is a new copy of the leader's log, and the old files are set aside (host/repair.h).
 *
 *   BLANK, SHORT --a leader is elected--+          +--the leader changes-- OUTDATED <--+
 *                                       v          v                                   | the leader has
 *                                   WHOLE or REPAIRING --------------------------------+ purged too much
 *                                       |          ^                                   |
 *                       damage is found v          | it is deleted or cut off          |
 *               YIELDED <-------------> DAMAGED ---+-----------------------------------+
 *
 * A repair replaces a damaged or outdated replica by a new one, which goes from WHOLE to REPAIRING, and back
 * once it is in sync. A blank, short or outdated replica can have damage too, and becomes DAMAGED when that
 * state ends.
 *
 * A disk that is full or has failed can meet a replica in any state; see part_fenced. */
#ifndef MOLDAU_PART_HEALTH_H
#define MOLDAU_PART_HEALTH_H

#include "base/base.h"

struct part;

enum replica_health {
    REPLICA_WHOLE,
    REPLICA_BLANK,
    REPLICA_SHORT,
    REPLICA_DAMAGED,
    REPLICA_YIELDED,
    REPLICA_OUTDATED,
    REPLICA_REPAIRING,
    REPLICA_HEALTHS_N
};

/* What keeps a damaged or outdated replica from being copied again. */
struct repair_obstacle {
    const char *reason; /* static, in snake_case; NULL: there is none */
    int64_t seen_ns;
};

/* Asserts that the step is allowed. */
void part_health_set(struct part *p, enum replica_health to);
/* The cause of the present state has ended: goes to DAMAGED, REPAIRING or WHOLE, whichever applies. */
void part_health_resume(struct part *p);
/* Called after part.damaged_below or part.old_files has changed. */
void part_health_update(struct part *p);

#endif
