/* The log directories that AlterReplicaLogDirs asked for before the replicas existed. Every shard keeps them,
 * in memory, because a future topic's shard is unknown. */
#ifndef MOLDAU_PREFERRED_DIRS_H
#define MOLDAU_PREFERRED_DIRS_H

#include "broker/broker.h"

/* Further ones are not kept; such a replica is moved when the request is repeated. */
#define PREFERRED_DIRS_MAX 10000

void preferred_dir_set(struct broker *b, struct slice topic, int32_t index, int dir);
/* Returns the directory and forgets it; -1 if there is none. */
int preferred_dir_take(struct broker *b, struct slice topic, int32_t index);
void preferred_dirs_fini(struct broker *b);

#endif
