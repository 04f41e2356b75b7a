/* Which limit applies to a client, by its user and its client id. Pure.
 *
 * The first of these that there is, in Kafka's order: user and client id; user and default client id; user;
 * default user and client id; default user and default client id; default user; client id; default client id.
 * An empty client id is none. */
#ifndef MOLDAU_QUOTA_LIMITS_H
#define MOLDAU_QUOTA_LIMITS_H

#include "base/map.h"

enum quota_kind {
    QUOTA_PRODUCE,  /* bytes a second */
    QUOTA_FETCH,    /* bytes a second */
    QUOTA_REQUEST,  /* percent of one thread's time */
    QUOTA_MUTATION, /* partitions created and deleted a second */
    QUOTA_KINDS_N,
};
/* Who a limit is for. */
struct quota_entity {
    bool by_user, by_client;
    struct slice user, client; /* null: the default of all that have none of their own */
};
struct quota_limits {
    struct map map; /* struct limit_entry */
    int n[QUOTA_KINDS_N];
    uint64_t seed; /* names are chosen by clients */
};
void quota_limits_init(struct quota_limits *l, uint64_t seed);
void quota_limits_fini(struct quota_limits *l);
/* The setting's name in a ClientQuotaRecord; QUOTA_KINDS_N: it is none of these. */
enum quota_kind quota_kind_of(struct slice key);
/* limit 0: it is taken back. */
void quota_limits_set(struct quota_limits *l, const struct quota_entity *e, enum quota_kind k, double limit);
/* The limit, 0 if there is none; *whose says over which connections it is counted: all of the user, of the
 * client id, or of both. */
double quota_limits_find(const struct quota_limits *l, enum quota_kind k, struct slice user,
                         struct slice client, struct quota_entity *whose);

#endif
