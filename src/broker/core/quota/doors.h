/* Who may connect: how many at a time and how many a second, over all listeners, by each, and from one
 * address. Pure; for the loop that accepts. */
#ifndef MOLDAU_QUOTA_DOORS_H
#define MOLDAU_QUOTA_DOORS_H

#include "base/ip.h"
#include "base/list.h"
#include "base/map.h"
#include "quota/rate.h"

#define DOOR_ANY INT32_MAX /* no limit, as Kafka's settings write it */

struct door_limits {
    int64_t most; /* open at a time: max.connections */
    double rate;  /* new ones a second: max.connection.creation.rate */
};
/* One listener. */
struct door {
    struct door_limits limits;
    int64_t n;
    struct quota_rate rate;
    /* The one that brokers use among themselves, beside others: the limits over all do not hold it up. */
    bool guarded;
    /* The nodes that also use this listener. It then never stops accepting, since a node would wait behind
     * the clients; it closes connections over a limit after a delay instead. */
    enum { DOOR_CLIENTS, DOOR_BROKERS, DOOR_ANY_NODE } users;
};
struct door_ip {
    struct ip ip;
    int64_t n;
};
struct doors {
    struct quota_window window;
    struct door_limits limits;
    int64_t n;
    struct quota_rate rate;
    int64_t each_ip;            /* max.connections.per.ip */
    struct door_ip *exceptions; /* max.connections.per.ip.overrides; owned */
    int exceptions_n;
    double refused_rate; /* refusals a second that an address may have; 0: any number */
    double ip_rate;      /* of addresses without one of their own; 0: none */
    struct map by_ip;    /* struct visitor */
    struct list idle;    /* those without a connection, the longest idle first */
    uint64_t seed;
    struct door_ip *nodes; /* the addresses of the other brokers; owned */
    int nodes_n;
    bool nodes_only;   /* the remaining descriptors are for them; set by the caller */
    int provisional_n; /* the caller decrements it when such a connection ends or proves to be a node's */
};
void doors_init(struct doors *d, struct quota_window w, uint64_t seed);
void doors_fini(struct doors *d);
void door_fini(struct door *o);
/* connection_creation_rate of an address, NULL: of all that have none; 0 takes it back. */
void doors_limit_ip(struct doors *d, const struct ip *ip, double rate);

/* Whether to accept one more. If not, there may be after doors_leave. */
bool doors_room(const struct doors *d, const struct door *o);
/* Returns true if only nodes use the listener, or if they also use it and this is one's address. */
bool doors_may_be_node(const struct doors *d, const struct door *o, const struct ip *ip);
enum door_answer {
    DOOR_IN,          /* it counts until doors_leave */
    DOOR_CROWDED,     /* its address has as many as it may: it is closed */
    DOOR_HASTY,       /* its address comes too fast: it is closed after *wait_ms */
    DOOR_SUSPECT,     /* those of its address were refused too often: the same */
    DOOR_FULL,        /* the listener or the broker has as many as it may: the same */
    DOOR_BUSY,        /* the listener or the broker gets new ones too fast: the same */
    DOOR_PROVISIONAL, /* it is over a limit, but may be a node's, which its first request has to show */
    DOOR_NODE,        /* it has shown that, and counts nowhere */
};
/* Somebody has come. *pause_ms: nobody else shall be let in for so long. */
enum door_answer doors_enter(struct doors *d, struct door *o, const struct ip *ip, int64_t now_ms,
                             int64_t *wait_ms, int64_t *pause_ms);
/* Somebody who was let in was not who it said. */
void doors_refused(struct doors *d, const struct door *o, const struct ip *ip, int64_t now_ms);
void doors_leave(struct doors *d, struct door *o, const struct ip *ip, int64_t now_ms);

#endif
