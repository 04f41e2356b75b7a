/* A replica that is damaged or outdated replaces its log with a new copy of the leader's.
 *
 *   damaged --writable.c reports it lost--> neither in sync nor eligible, under a whole leader -+
 *   outdated (part/purge.h) --------------> not in sync ----------------------------------------+
 *                                                                                               |
 *   old files removed <--in sync-- an empty log follows the leader <--old files set aside <-----+
 *
 * The old files wait under a name that the topic's ID determines, so a repair continues after a restart.
 * If the disk has no room for both, a damaged replica waits, and an outdated one removes its old files first.
 */
#ifndef MOLDAU_REPAIR_H
#define MOLDAU_REPAIR_H

#include "broker/broker.h"

void repair_init(struct broker *b);
/* Has the shard examine its replicas soon, and then regularly while any needs a repair. */
void repair_schedule(struct broker *b);
/* Called for a partition that has just been opened: finds the old files of an unfinished repair. */
void repair_resume(struct broker *b, struct part *p);
/* The next leader may lack records, so the old files of an unfinished copy are left to the operator. */
void repair_lose_source(struct broker *b, struct part *p);
/* Removes the old files of a repair, if there are any. */
void repair_drop(struct broker *b, struct part *p, int64_t delay_ms);

#endif
