/* An operation for the share coordinator of its key, on whichever node that is. It is retried for
 * share.coordinator.write.timeout.ms. Operations that wait for the same node leave in one request. */
#ifndef MOLDAU_SHARE_ASK_H
#define MOLDAU_SHARE_ASK_H

#include "coord/shares.h"

/* Zero it, then set call.op (type, key, in) and done. */
struct share_ask {
    struct share_call call;
    /* Runs once, from the loop of the sending shard. call.op.out is valid during it; x may be freed or sent
     * again. */
    void (*done)(struct share_ask *x);
    void *arg;
    struct broker *b;
    struct timer timer;
    struct list waiting;
    int32_t node;
    int64_t since_ms;
};
void share_ask(struct broker *b, struct share_ask *x);
void share_asks_free(struct broker *b);

#endif
