/* Quotas of users and client ids (src/broker/core/quota) on the shards.
 *
 * Every shard knows the limits, from its image. What a client uses is counted on one shard, which its name
 * says: before a limited client's answer leaves, a message goes there and comes back with the throttle time.
 * So it does not matter over which connections, and on which shards, a client is served. Who has no limit
 * costs no message; without any quota nothing is looked at. */
#ifndef MOLDAU_QUOTAS_H
#define MOLDAU_QUOTAS_H

#include "broker/broker.h"
#include "quota/accounts.h"

struct quotas {
    struct quota_limits limits;
    struct quota_accounts accounts;
    struct log_pace pace; /* of lines about throttled clients */
};
/* The families of the metrics page: Kafka's sensors of client quotas, as the JMX exporter names them. */
#define QUOTA_GAUGES_N 9
struct quota_gauge {
    const char *name, *help;
    enum quota_kind kind;
    enum { QUOTA_RATE, QUOTA_WAIT, QUOTA_TOKENS } what;
};
extern const struct quota_gauge quota_gauges[QUOTA_GAUGES_N];
/* The samples of one family that this shard has. */
void quotas_write(struct broker *b, const struct quota_gauge *g, struct strbuf *out);
struct quotas *quotas_new(struct broker *b);
void quotas_free(struct quotas *q);

/* A question to the accounts of a request's client. Caller-owned until done, which runs on the shard of r,
 * perhaps before the call returns. */
struct quota_ask {
    struct os_msg msg;
    struct req *r;
    struct quota_item {
        enum quota_kind kind;
        struct quota_entity whose;
        double limit, n;
    } v[2];
    int n, at;
    int64_t wait_ms; /* the throttle time */
    bool held;       /* an answer to a fetch shall go without records */
    void (*done)(struct quota_ask *a);
};
/* For so many bytes of records and for the time that the request took; it is settled by that. */
void quotas_ask_fetch(struct quota_ask *a, struct req *r, int64_t bytes, void (*done)(struct quota_ask *a));
/* More than this a fetch is never given at once; INT64_MAX: no limit. */
int64_t quotas_fetch_max(struct req *r);

/* Changes to partitions by one request (KIP-599). */
struct quota_changes {
    struct slice user, client; /* null: it is not looked at */
    bool strict;               /* refused, not only throttled */
    int64_t wait_ms;           /* the throttle time, for r->throttle_ms */
};
/* Clients that speak strict_since or newer know the error. */
void quota_changes_init(struct quota_changes *x, struct req *r, int16_t strict_since);
/* Shard 0: whether n partitions more may be created or deleted; false: THROTTLING_QUOTA_EXCEEDED. */
bool quota_changes_allow(struct quota_changes *x, struct broker *zero, int64_t n) MUST_USE;

#endif
