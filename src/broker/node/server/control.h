/* The two ends of a control address, where a test asks for faults. server/order.h shows the way between them.
 */
#ifndef MOLDAU_CONTROL_H
#define MOLDAU_CONTROL_H

#include "api/inject.h"
#include "controller/controller.h"
#include "server/life.h"
#include "server/order.h"

/* A broker's end. The supervisor sends one order at a time. */
struct control {
    struct server *server;
    struct os_sock channel;
    struct injections injections;
    struct order order;
    struct arena arena; /* of the order */
    struct ctl_op op;
    struct timer clock_set;
};

/* Called on the broker's only shard. It takes orders for as long as that runs. */
int control_start(struct control *c, struct server *sv, int channel) MUST_USE;
/* The HTTP process, with a listener on 127.0.0.1 for each broker. Returns its exit code. */
int control_http_run(int brokers, int channel);

#endif
