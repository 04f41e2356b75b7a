/* The metrics that Kafka dashboards query, under the lower-case names that Prometheus' JMX exporter gives
 * them with Strimzi's rules (docs/METRICS.md). Shards only copy numbers; the long text is written on the
 * pool. */
#ifndef MOLDAU_JMX_METRICS_H
#define MOLDAU_JMX_METRICS_H

#include "broker/broker.h"

struct jmx_metrics;
struct gauges;

struct jmx_metrics *jmx_metrics_new(bool with_partitions);
/* On each shard in turn. */
void jmx_metrics_visit(struct jmx_metrics *d, struct broker *b);
/* Then on shard 0: writes the metrics of the node as a whole. */
void jmx_metrics_write_node(const struct jmx_metrics *d, struct broker *b, const struct gauges *g);
/* Last, on any thread: writes the metrics of topics and partitions, and frees d. */
void jmx_metrics_finish(struct jmx_metrics *d, struct strbuf *out);

#endif
