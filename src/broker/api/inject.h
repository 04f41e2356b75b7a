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
    int64_t left;     /* requests that it still applies to; -1: all */
    char client[256]; /* client id; empty: any */
};
/* The oldest one that matches a request applies. */
struct injections {
    struct injection v[INJECTIONS_MAX];
    int n;
};

/* From now on, requests to this shard are matched against all, which is borrowed. */
void inject_enable(struct broker *b, struct injections *all);
bool inject_can_refuse(int16_t key);

#endif
