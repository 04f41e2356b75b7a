/* Producer ids that nobody has: they come in blocks from the controller, so that most calls cost nothing. */
#ifndef MOLDAU_PRODUCER_IDS_H
#define MOLDAU_PRODUCER_IDS_H

#include "broker/broker.h"

struct pid_waiter {
    struct list link;
    void (*got)(struct pid_waiter *w, struct broker *b, int64_t id); /* -1: none could be had now */
};
/* got runs on this shard, perhaps before the call returns. */
void producer_id_take(struct broker *b, struct pid_waiter *w);

#endif
