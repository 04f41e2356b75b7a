/* The end of a transaction, written into one of its partitions where that lives. */
#ifndef MOLDAU_MARKERS_H
#define MOLDAU_MARKERS_H

#include "broker/broker.h"

/* Caller-owned until done, which runs on the shard that sent it. */
struct marker {
    struct uuid topic_id;
    int32_t index, coordinator_epoch;
    int64_t producer_id;
    int16_t producer_epoch;
    int8_t version; /* of the transaction */
    bool commit;
    int err; /* when done: 0 or ERR_* */
    void (*done)(struct marker *m);
    void *arg;
    /* its own: */
    struct os_msg msg;
    struct part_append append;
    struct kp_writer batch;
    int home;
};
/* Of a partition that this node leads; else it fails with ERR_NOT_LEADER_OR_FOLLOWER. */
void marker_write(struct broker *b, struct marker *m);
/* Wherever it is led. done may run before this returns. */
void marker_send(struct broker *b, struct marker *m);

#endif
