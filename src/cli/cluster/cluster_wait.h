/* moldau cluster wait: polls any Kafka cluster until a node is ready, or can be stopped. */
#ifndef MOLDAU_CLUSTER_WAIT_H
#define MOLDAU_CLUSTER_WAIT_H

#include "options/args.h"

/* Connects by itself, since the cluster may not be up yet. Returns the exit code. */
int cluster_wait(const char *program, const struct arg_command *c);

#endif
