/* Carries an exchange (exchange.h) to the leader of its partition, on this node or another.
 *
 * A leader that runs Apache Kafka knows no exchanges. It is read with Fetch instead,
 * which cannot append, and does not prove that the reader has everything. */
#ifndef MOLDAU_TIER_CHANNEL_H
#define MOLDAU_TIER_CHANNEL_H

#include "tier/exchange.h"

/* Caller-owned, for one exchange at a time. Zero it before the first use. */
struct tier_channel {
    struct kp_exchange_tier_events_request request;
    void (*done)(struct tier_channel *c); /* perhaps at once */
    /* The outcome: */
    int rc;
    struct kp_exchange_tier_events_response response; /* with whole batches, valid until tier_channel_clear */
    bool fetched;                                     /* it came from Fetch */
    /* Private. */
    struct broker *b;
    struct tier_exchange local;
};

void tier_channel_send(struct broker *b, struct tier_channel *c);
/* Frees the records of the response. */
void tier_channel_clear(struct tier_channel *c);

#endif
