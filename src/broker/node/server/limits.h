/* Limits of connections, from the settings to the doors of loop 0. */
#ifndef MOLDAU_LIMITS_H
#define MOLDAU_LIMITS_H

#include "net/net.h"
#include "conf/conf.h"

struct limits {
    struct net *net;
    /* Resolves a list of host:count on the pool, and puts the result into the doors. */
    struct host_lookup {
        struct os_job job;
        struct os *os;
        const char *setting; /* named in a warning about a host that is not found; NULL: no warning */
        struct door_ip **result, *found;
        int *result_n, found_n;
        char *text;   /* what the job reads */
        char *wanted; /* the newest list */
        bool looking, again;
    } overrides, nodes;
    int64_t nodes_due_ms; /* the brokers' addresses are not resolved again before this time */
};
/* Shard 0: at the start, and after each change of a setting. Names of hosts count once they are looked up. */
void limits_apply(struct limits *x, struct net *n, const struct conf *c, struct net_listener *l,
                  int listeners_n);
void limits_fini(struct limits *x);

#endif
