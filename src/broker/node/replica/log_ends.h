/* Collects the log ends of this broker's leaderless partitions. They travel in its heartbeats, so that the
 * controller can elect the longest log after all eligible replicas have crashed (ctl/elect.c).
 *
 * One message visits each shard in turn and returns to shard 0. */
#ifndef MOLDAU_LOG_ENDS_H
#define MOLDAU_LOG_ENDS_H

#include "broker/broker.h"

struct log_ends {
    struct os_msg msg;
    struct kp_broker_heartbeat_request_log_end *v; /* valid from done until the next collection */
    int n, cap;
    void (*done)(struct log_ends *e);
};
/* On shard 0, one at a time. Calls e->done there, at once if every partition has a leader. */
void log_ends_collect(struct log_ends *e, struct broker *zero);
void log_ends_fini(struct log_ends *e);

#endif
