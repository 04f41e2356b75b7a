/* Counts the traffic of each client, whether or not it has a quota. Each shard counts its own requests,
 * in a table of fixed size; `moldau top` adds the shards up. */
#ifndef MOLDAU_ACTIVITY_H
#define MOLDAU_ACTIVITY_H

#include "base/map.h"

#define ACTIVITY_CLIENTS_MAX 1024 /* on one shard */
#define ACTIVITY_NAME_BYTES 200   /* longer names are cut */

struct activity_counts {
    int64_t requests, records_in, bytes_in, bytes_out;
};
/* One pair of a user and a client id. */
struct activity_client {
    int64_t serial; /* from 1; a client that was evicted gets a new one */
    uint32_t slot;
    uint64_t hash;
    int64_t weight; /* recent bytes; the lightest clients make room for new ones */
    struct activity_counts counts;
    struct slice user, client_id;
    uint8_t names[];
};
/* Starts zeroed, except for the seed. */
struct activity {
    uint64_t seed;
    struct map by_name;
    struct activity_client **slots;
    uint32_t n, hand;
    int64_t serial;
    struct activity_counts total; /* includes evicted clients */
};
/* Stays safe to use after its client was evicted. A zeroed one names no client. */
struct activity_ref {
    uint32_t slot;
    int64_t serial;
};

/* Counts a request. */
struct activity_ref activity_request(struct activity *a, const char *principal, struct slice client_id);
void activity_add(struct activity *a, struct activity_ref ref, int64_t records_in, int64_t bytes_in,
                  int64_t bytes_out);
void activity_fini(struct activity *a);

#endif
