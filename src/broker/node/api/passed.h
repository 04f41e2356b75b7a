/* Requests that brokers pass on to the controller are carried out once, however often they come: when a
 * connection breaks, its broker cannot know whether the controller has had the request, and sends it again.
 * The second one gets the answer of the first. On shard 0, where the connections of controllers are. */
#ifndef MOLDAU_PASSED_H
#define MOLDAU_PASSED_H

#include "broker/broker.h"

struct passed;
struct passed_waiter {
    struct list link;
    struct req *r;
    /* bytes: the answer to the request within; null: this node does not decide any more. */
    void (*answer)(struct req *r, struct slice bytes);
};
/* The request of this id is to be carried out: its own place, for passed_done. NULL: it has been, or is
 * being; w is answered at once or later. */
struct passed *passed_begin(struct broker *zero, struct uuid id, struct passed_waiter *w);
void passed_done(struct broker *zero, struct passed *o, struct slice bytes);

#endif
