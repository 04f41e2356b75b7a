/* The control address of an ephemeral broker: HTTP on 127.0.0.1, where a test asks for faults
 * (docs/TESTING.md). */
#ifndef MOLDAU_CONTROL_H
#define MOLDAU_CONTROL_H

#include "api/inject.h"

struct control {
    struct injections injections;
    struct os *loop;
    struct web *web;
    uint16_t port;
};

/* Called on the broker's only shard. The listener lasts as long as the process. */
int control_start(struct control *c, struct broker *b, struct strbuf *why) MUST_USE;

#endif
