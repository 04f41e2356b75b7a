/* A coordinator's internal topic is created by the first request that needs it. */
#ifndef MOLDAU_COORDINATOR_TOPIC_H
#define MOLDAU_COORDINATOR_TOPIC_H

#include "api/handlers.h"

/* Starts to create the topic, whose name must outlive the request. done runs later on this shard and must
 * respond to r. The topic may still be missing then, so the client needs an error that it retries. */
void coordinator_topic_create(struct req *r, const char *topic, void (*done)(void *arg), void *arg);

#endif
