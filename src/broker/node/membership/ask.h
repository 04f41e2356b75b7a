/* Requests of this broker to the active controller, from any shard, where there are other nodes: by way of
 * shard 0, whose client knows who it is. They are sent again until one answers or their time is up. */
#ifndef MOLDAU_ASK_H
#define MOLDAU_ASK_H

#include "broker/broker.h"
#include "client/client.h"

struct controller_ask {
    struct os_msg msg;
    int home;
    /* key, req, resp, code and timeout_ms are the caller's to set, between controller_ask_init and _fini; the
     * rest is not. What req and resp lead to is left alone until done. */
    struct client_call call;
    int rc; /* 0, or ERR_* with a sentence in call.why */
    void (*done)(struct controller_ask *x, struct shard *home);
};
void controller_ask_init(struct controller_ask *x);
void controller_ask_fini(struct controller_ask *x);
void controller_ask(struct broker *b, struct controller_ask *x);

#endif
