/* The one operation on a partition of __remote_log_metadata: append if nothing has been appended since the
 * caller last read, then read on. Every decision is thereby made on the catalog that it changes, whichever
 * brokers believe that they lead. Only records that are committed and synced are returned. */
#ifndef MOLDAU_TIER_EXCHANGE_H
#define MOLDAU_TIER_EXCHANGE_H

#include "broker/broker.h"
#include "kp/exchange_tier_events.h"

/* The caller's until done, and zeroed except for the first three fields. */
struct tier_exchange {
    const struct kp_exchange_tier_events_request *in; /* its records are changed in place */
    struct kp_exchange_tier_events_response *out;
    void (*done)(struct tier_exchange *x); /* on the caller's shard; perhaps at once */
    uint8_t *records;                      /* of out; the caller frees them */
    /* Private. */
    struct os_msg msg;
    struct part_append append;
    struct log_warm warm;
    int home;
    int32_t leader_epoch;
};
/* From any shard of the node that leads the partition. It needs no store. */
void tier_exchange(struct broker *b, struct tier_exchange *x);

#endif
