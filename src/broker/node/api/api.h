/* The handlers' common ground: from a request's key to its handler, reading and answering. */
#ifndef MOLDAU_API_H
#define MOLDAU_API_H

#include "broker/broker.h"
#include "controller/controller.h"

struct api_handler {
    int16_t key;
    int16_t min, max; /* advertised and accepted */
    void (*handle)(struct req *r);
};
const struct api_handler *api_handlers(int *n);
void api_dispatch(struct req *r);
/* The same once it is known who asks. */
void api_handle(struct req *r);
/* Notes whether the request comes from another node (from_node.c). Returns false after closing a connection
 * that was admitted over a limit and turns out to be a client's. */
bool api_admit(struct req *r) MUST_USE;
/* The same for a handler that has decoded whether the request names a node as its sender. */
bool api_classify(struct req *r, bool claims_node) MUST_USE;
/* For a request that is about to be forwarded. The broker itself answers for log levels, and for the settings
 * that it refuses. If r has such a part, this forwards only the rest, responds and returns true. */
bool api_configs_split(struct req *r);
/* Hands it to the active controller, whose answer becomes its own (envelope.c). */
void api_forward(struct req *r);
/* The same with another body. `merge` reads the body of the controller's response, and writes r's own without
 * sending it. It returns an error if it cannot. */
void api_forward_part(struct req *r, struct slice body, int (*merge)(void *arg, struct kp_reader *in),
                      void *arg);
/* Initializes ask with an Envelope that holds a request in the name of r's client. The caller sets call.resp
 * and done. */
struct controller_ask;
void api_envelope_ask(struct req *r, int16_t key, int16_t version, struct slice body,
                      struct controller_ask *ask);
/* Hands the controller, which is here, the change that a client asked for. */
void api_submit(struct req *r, struct ctl_op *op);
/* An op that a controller began came to nothing because it is none any more. True: the broker that passed the
 * request on looks for the next one, and the request is answered. */
bool api_passed_back(struct req *r, const struct ctl_op *op);
/* What api_forward came to nothing with. */
void api_answer_here(struct req *r);
/* Whether the listener that r came by answers this API: what only the nodes of a cluster ask their controller
 * is nothing for clients. */
bool api_served(const struct req *r, int16_t key);
/* The sender's principal and address, for the log. */
const char *api_who(struct req *r);
/* Returns the replicas whose broker is fenced or lacks this listener, or whose log directory is offline. */
int32_t *api_offline_replicas(struct req *r, const struct image_part *p, int32_t *n);
/* For requests that ask whom to turn to: this broker is isolated, and the same connection asked a while ago.
 * Clients prefer the connection that they have, so the same answer would mislead them until the network is
 * repaired. */
bool api_asks_in_vain(struct req *r);
/* Decodes r->body; on failure closes the connection with a log line and gives false. */
#define API_READ(r, name, out)                                                                               \
    api_read_done((r), kp_##name##_request_read(api_reader(r), &(r)->arena, (r)->version, (out)))
struct kp_reader *api_reader(struct req *r);
bool api_read_done(struct req *r, int rc);
/* Begins, writes and sends a response. */
#define API_REPLY(r, name, resp)                                                                             \
    do {                                                                                                     \
        req_begin(r);                                                                                        \
        kp_##name##_response_write(&(r)->out, (r)->version, (resp));                                         \
        req_reply(r);                                                                                        \
    } while (0)

#endif
