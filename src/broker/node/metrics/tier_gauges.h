/* The metrics of tiered storage. A broker without a store has none. */
#ifndef MOLDAU_TIER_GAUGES_H
#define MOLDAU_TIER_GAUGES_H

#include "broker/broker.h"

struct tier_gauges;
/* Adds a shard's numbers to *g, which starts as NULL. */
void tier_gauges_visit(struct tier_gauges **g, const struct broker *b);
/* Adds the series to out, and frees g, which may be NULL. Any thread. */
void tier_gauges_take(struct tier_gauges *g, bool with_partitions, struct strbuf *out);

#endif
