/* Runs of whole clusters: several brokers and controllers, each on a machine of its own. */
#ifndef MOLDAU_SIM_CLUSTER_H
#define MOLDAU_SIM_CLUSTER_H

#include "base/base.h"

/* The faults of the run are those of a history with this name; false: there is none. */
bool doom_named(const char *name);
/* One run in a fresh world: so many seconds under faults, then none; world.failed says how it went. */
/* Whether the run has moldau.balance.enable, more brokers than replicas, and two log directories on each. */
extern bool cluster_healing;
extern bool cluster_recovers; /* its quorum, in the end */
extern bool cluster_endures;  /* a fault that lasts, in the end */
void cluster_run(int64_t seconds);
/* Instead of faults, data crowds the links and queues of three nodes. */
extern bool cluster_congested;
/* Instead of faults, one of three nodes after the other loses files or stays away for long. */
extern bool cluster_damaged;
/* Three nodes whose files only say where they are. Any of them lose power, also all at once, and in the end
 * one stays away. */
extern bool cluster_defaults;

#endif
