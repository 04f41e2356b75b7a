/* The latest metrics that each client instance has pushed (KIP-714), for the metrics page. Shard 0 only. */
#ifndef MOLDAU_TELEMETRY_H
#define MOLDAU_TELEMETRY_H

#include "broker/broker.h"

struct telemetry_push {
    struct uuid instance_id;
    const char *principal;
    int32_t subscription_id, interval_ms;
    bool terminating;
    struct slice text; /* from otlp_to_text */
};
/* Copies the push over the instance's previous one. Returns the response's error code. */
int16_t telemetry_store(struct broker *zero, const struct telemetry_push *push);
void telemetry_write(struct broker *zero, struct strbuf *page);
void telemetry_free(struct telemetry *t);

#endif
