#include "membership/ask.h"
#include "controller/kraft.h"

static bool is_same(const void *value, const void *key)
{
    return value == key;
}

static void home(struct os_msg *m, void *owner)
{
    struct controller_ask *x = CONTAINER_OF(m, struct controller_ask, msg);
    map_del(&((struct shard *)owner)->broker->asks, hash_u64((uintptr_t)x), x, is_same);
    x->done(x, owner);
}

static void answered(struct client_call *c, int rc)
{
    struct controller_ask *x = CONTAINER_OF(c, struct controller_ask, call);
    struct shard *zero = c->arg;
    x->rc = rc;
    x->msg.run = home;
    shard_send(zero, x->home, &x->msg);
}

static void send(struct os_msg *m, void *owner)
{
    struct controller_ask *x = CONTAINER_OF(m, struct controller_ask, msg);
    struct shard *zero = owner;
    x->call.to = CLIENT_CONTROLLER;
    x->call.done = answered;
    x->call.arg = zero;
    client_send(x->call.key == KP_API_ENVELOPE ? kraft_forwards(zero->broker) : kraft_client(zero->broker),
                &x->call);
}

void controller_ask_init(struct controller_ask *x)
{
    client_call_init(&x->call);
}
void controller_ask_fini(struct controller_ask *x)
{
    client_call_fini(&x->call);
}

void controller_ask(struct broker *b, struct controller_ask *x)
{
    map_put(&b->asks, hash_u64((uintptr_t)x), x);
    x->home = b->shard->id;
    x->msg.run = send;
    shard_send(b->shard, 0, &x->msg);
}
