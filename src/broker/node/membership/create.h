/* Topics that come into being because somebody mentioned them: auto.create.topics.enable and internal topics.
 */
#ifndef MOLDAU_CREATE_H
#define MOLDAU_CREATE_H

#include "broker/broker.h"
#include "controller/controller.h"

struct auto_create {
    struct ctl_op op;
    struct slice *names; /* invalid and existing ones are passed over */
    int names_n;
    bool dead_letters; /* they are dead-letter topics of share groups */
    /* A client's other requests wait behind this one. So `done` runs after a second at most, and at once
     * while the controller owes an answer. The client asks again. */
    bool holds_connection;
    void (*done)(struct auto_create *c, struct shard *home);
};
/* Creates with the broker's defaults (internal topics with theirs); done runs on this shard when all shards
 * know. */
void auto_create_topics(struct broker *b, struct auto_create *c);

#endif
