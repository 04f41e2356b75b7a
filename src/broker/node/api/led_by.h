/* Answers that say who leads now (KIP-951), so that clients need not ask for metadata first. */
#ifndef MOLDAU_LED_BY_H
#define MOLDAU_LED_BY_H

#include "broker/broker.h"

/* The partition where it has a leader that this connection's client can reach, at e. t may be NULL. */
static inline const struct image_part *led_by(struct req *r, const struct image_topic *t, int32_t index,
                                              const struct image_endpoint **e)
{
    const struct image_part *p = t && index >= 0 && index < t->parts_n ? &t->parts[index] : NULL;
    *e = p && p->leader >= 0 ? broker_endpoint(req_broker(r), r->conn, p->leader) : NULL;
    return *e ? p : NULL;
}

/* o: the partition's part of the answer out, which points into the image from here on. The generated types of
 * Fetch and Produce are alike. */
#define PUT_LED_BY(r, topic, index, o, out)                                                                  \
    do {                                                                                                     \
        const struct image *im_ = &req_broker(r)->image;                                                     \
        const struct image_endpoint *e_;                                                                     \
        const struct image_part *p_ = led_by(r, topic, index, &e_);                                          \
        int32_t at_ = 0;                                                                                     \
        if (!p_) break;                                                                                      \
        (o)->current_leader.leader_id = p_->leader;                                                          \
        (o)->current_leader.leader_epoch = p_->leader_epoch;                                                 \
        while (at_ < (out)->node_endpoints_n && (out)->node_endpoints[at_].node_id != p_->leader) at_++;     \
        if (at_ < (out)->node_endpoints_n) break;                                                            \
        if (!at_)                                                                                            \
            (out)->node_endpoints =                                                                          \
                arena_zalloc(&(r)->arena, (size_t)im_->brokers_n, sizeof *(out)->node_endpoints);            \
        (out)->node_endpoints[at_].node_id = p_->leader;                                                     \
        (out)->node_endpoints[at_].host = e_->host;                                                          \
        (out)->node_endpoints[at_].port = e_->port;                                                          \
        (out)->node_endpoints[at_].rack = image_broker(im_, p_->leader)->rack;                               \
        (out)->node_endpoints_n = at_ + 1;                                                                   \
    } while (0)

#endif
