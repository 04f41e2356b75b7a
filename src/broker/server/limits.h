/* Limits of connections, from the settings to the doors of loop 0. */
#ifndef MOLDAU_LIMITS_H
#define MOLDAU_LIMITS_H

#include "net/net.h"
#include "conf/conf.h"

struct limits {
    struct os_job job; /* looks up the hosts of max.connections.per.ip.overrides */
    struct net *net;
    char *text; /* what the job reads */
    struct door_ip *found;
    int found_n;
    bool looking, again;
    char *wanted; /* the setting as it is now */
};
/* Shard 0: at the start, and after each change of a setting. Names of hosts count once they are looked up. */
void limits_apply(struct limits *x, struct net *n, const struct conf *c, struct net_listener *l,
                  int listeners_n);
void limits_fini(struct limits *x);

#endif
