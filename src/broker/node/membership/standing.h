/* This node's own state, for the probes and the metrics. Everything here runs on shard 0. */
#ifndef MOLDAU_STANDING_H
#define MOLDAU_STANDING_H

#include "broker/broker.h"
#include "health/health.h"

/* Why the node does not serve, as far as its phase and its session show; NULL if it does. */
const char *standing_why_idle(const struct broker *zero);
/* Describes this node and adds its partitions. The caller has set the goal and the quorum. */
void standing_examine(const struct broker *zero, struct health *h);

#endif
