/* Other brokers as this shard reaches them: at the endpoints that the image has for
 * inter.broker.listener.name. Connections of each shard are opened when
 * they are first needed. */
#ifndef MOLDAU_NODES_H
#define MOLDAU_NODES_H

#include "broker/broker.h"
#include "client/client.h"

#define NODES_FOLLOWER_ID "follower" /* the client id of their requests */

/* The requests of a connection run one after the other, so each kind that others wait for has its own. */
enum lane {
    LANE_INTERNAL,     /* followers of internal topics */
    LANE_CURRENT,      /* other followers that keep up */
    LANE_LAGGING,      /* followers with a backlog */
    LANE_COORDINATORS, /* requests that end in an internal topic */
    LANE_TIERS,        /* the same for tiered storage, whose appends may wait for seconds */
    LANE_OTHERS,
    LANE_MARKERS, /* WriteTxnMarkers takes this one, or if it is busy, a later one */
    LANES_N = LANE_MARKERS + 4
};

/* For calls with to = CLIENT_NODE. One to a broker that is not registered waits until it is, or its time is
 * up. */
struct client *nodes_client(struct broker *b, enum lane lane);
/* One question to another broker: the first field of the caller's own struct on the heap. key, req and resp
 * of call are set, perhaps its timeout_ms, and done, which frees it. Those that are under way at the end are
 * freed with the client.
 */
struct node_call {
    struct list link;
    struct client_call call;
    enum lane lane;
    struct slice owned; /* slice_own: dropped with it */
    void (*done)(struct node_call *n, int rc);
};
void node_call(struct broker *b, int32_t node, struct node_call *n);
void node_call_free(struct node_call *n);
/* Ends the calls to fenced brokers, so that their callers turn to the new leaders, and renews the attempts to
 * connect to those that are back. */
void nodes_image_changed(struct broker *b);
bool nodes_awaits(const struct broker *b, int32_t node);
void nodes_free(struct broker *b);

#endif
