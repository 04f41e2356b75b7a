/* The metrics that Kafka dashboards query, under the lower-case names that Prometheus' JMX exporter gives
 * them with Strimzi's rules (docs/METRICS.md). Shards only copy numbers; the long text is written on the
 * pool. */
#ifndef MOLDAU_BOARDS_H
#define MOLDAU_BOARDS_H

#include "broker/broker.h"

struct boards;
struct gauges;

struct boards *boards_new(bool with_partitions);
/* On each shard in turn. */
void boards_visit(struct boards *d, struct broker *b);
/* Then on shard 0: writes the metrics of the node as a whole. */
void boards_write_node(const struct boards *d, struct broker *b, const struct gauges *g);
/* Last, on any thread: writes the metrics of topics and partitions, and frees d. */
void boards_finish(struct boards *d, struct strbuf *out);

#endif
