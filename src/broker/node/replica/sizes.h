/* The broker's part in self-healing (heal/healer.h): it measures its replicas and disks for the controller,
 * and moves replicas between its log directories as the controller says. Both are called on shard 0. */
#ifndef MOLDAU_SIZES_H
#define MOLDAU_SIZES_H

#include "broker/broker.h"

struct sizes {
    struct os_msg msg; /* visits each shard in turn */
    bool busy;
    /* Valid from done until the next collection. */
    struct kp_broker_heartbeat_request_disk *disks;
    struct kp_broker_heartbeat_request_size *v;
    int disks_n, n, cap;
    void (*done)(struct sizes *s);
};
/* Does nothing while a collection is under way. */
void sizes_collect(struct sizes *s, struct broker *zero);
void sizes_fini(struct sizes *s);

/* Starts each move unless it is under way already, or its replica or directory is not there. */
struct kp_broker_heartbeat_response_dir_move;
void sizes_move(struct broker *zero, const struct kp_broker_heartbeat_response_dir_move *v, int32_t n);

#endif
