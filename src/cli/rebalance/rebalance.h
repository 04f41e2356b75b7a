/* The commands that move replicas by the planner (balance/balance.h), on any Kafka cluster:
 *
 *   survey.c --> the planner --> show.c
 *                    \--> execute.c, slowed by throttles.c
 *
 * The commands keep no state of their own. A run that was killed leaves reassignments that finish by
 * themselves, and perhaps a throttle. The next run finds both in the cluster. */
#ifndef MOLDAU_REBALANCE_H
#define MOLDAU_REBALANCE_H

#include "connections/admin.h"
#include "options/usage.h"

#define REBALANCE_THROTTLE_OPTION(rule)                                                                      \
    USAGE_VALUE("throttle", "bytes a second that each broker may copy, such as 50MB (default: no limit)",    \
                rule)

/* `topics --alter --replication-factor`: gives these topics, sorted by name, that many replicas, and waits
 * until they have them. options has "dry-run", "throttle" and "output". Returns the exit code. */
int rebalance_factor(struct admin *a, const struct cli_option *options, const struct slice *topics,
                     int32_t topics_n, int32_t factor);

#endif
