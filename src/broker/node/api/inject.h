/* Faults that a test has asked for (server/control.h): requests are refused, their responses delayed, or
 * their connections closed. Only a broker with a control address has this step in front of api_dispatch. */
#ifndef MOLDAU_INJECT_H
#define MOLDAU_INJECT_H

#include "broker/broker.h"

#define INJECTIONS_MAX 64

enum inject_kind { INJECT_REFUSE, INJECT_DELAY, INJECT_DROP_BEFORE, INJECT_DROP_AFTER };
struct injection {
    enum inject_kind kind;
    int16_t key, error;
    int64_t delay_ms;
    int64_t left;                /* requests that it still applies to; -1: all */
    char client[256];            /* client id; empty: any */
    char topic[256], group[256]; /* empty: any */
    int32_t partition;           /* of topic; -1: any */
};
/* The oldest one that matches a request applies. */
struct injections {
    struct injection v[INJECTIONS_MAX];
    int n;
};

/* From now on, requests to this shard are matched against all, which is borrowed. */
void inject_enable(struct broker *b, struct injections *all);
bool inject_can_refuse(int16_t key);
/* The error with which a test refuses this partition of r, or 0. The handlers of all APIs that can be
 * filtered by topic call it, and serve the other partitions as usual. */
int16_t inject_partition_error(const struct req *r, struct slice topic, int32_t partition);

/* inject_match.c */
bool inject_can_match_topic(int16_t key);
bool inject_can_match_group(int16_t key);
bool inject_covers(const struct injection *x, struct slice topic, int32_t partition);
/* Whether r passes the filters of x, which is for its API. A malformed request has no topic or group. */
bool inject_matches(const struct injection *x, struct req *r);

#endif
