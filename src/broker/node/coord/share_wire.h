/* Operations for a share coordinator as the five requests that carry them between brokers. A request has one
 * type and one group. Its operations are passed as an array of pointers. */
#ifndef MOLDAU_SHARE_WIRE_H
#define MOLDAU_SHARE_WIRE_H

#include "kp/kp_api.h"
#include "share/share_coordinator.h"

struct share_wire {
    int16_t key;
    size_t request_bytes, response_bytes; /* of their structs */
    /* The sender. An operation that the response does not mention keeps its error. */
    void *(*request)(struct arena *a, struct share_op *const *ops, int32_t n);
    void (*results)(const void *response, struct share_op *const *ops, int32_t n);
    /* The receiver. `operations` returns their number, and fills them in unless ops is NULL. */
    int32_t (*operations)(struct arena *a, const void *request, struct share_op *const *ops);
    void *(*response)(struct arena *a, struct share_op *const *ops, int32_t n);
};
extern const struct share_wire share_wires[SHARE_SUMMARIZE + 1];

#endif
