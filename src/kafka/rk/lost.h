/* Tells a consumer's rebalance callback of every partition that it has lost. With an eager assignor,
 * librdkafka rejoins without revoking if the subscribed topics change before the callback has taken an
 * assignment. The next assignment then replaces one that was never given up. If that assignment meets a
 * close, the partitions are dropped without a callback. */
#ifndef MOLDAU_RK_LOST_H
#define MOLDAU_RK_LOST_H

#include "base/base.h"

#include <librdkafka/rdkafka.h>
#include <stdbool.h>

typedef void rk_rebalance_cb(rd_kafka_t *rk, rd_kafka_resp_err_t err, rd_kafka_topic_partition_list_t *parts,
                             void *opaque);

/* A callback that keeps state for its partitions calls this first, with itself and its arguments. If its
 * assignment replaces another, the callback runs once more inside, and loses that one. Returns false for an
 * assignment in a close: it has been declined, and the callback must return at once. */
bool rk_rebalance_begin(rd_kafka_t *rk, rd_kafka_resp_err_t err, rd_kafka_topic_partition_list_t *parts,
                        rk_rebalance_cb *callback, void *opaque) MUST_USE;
/* Runs the callback for the loss of these partitions, if there are any. */
void rk_lose(rd_kafka_t *rk, rd_kafka_topic_partition_list_t *parts, rk_rebalance_cb *callback, void *opaque);
/* rd_kafka_assignment_lost(), which does not know of those losses. */
bool rk_assignment_lost(rd_kafka_t *rk);

#endif
