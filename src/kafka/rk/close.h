/* Ends librdkafka's clients. Its own calls for that have no time limit, and some versions never return from
 * them: for example if a rebalance meets the close, or if a consumed partition was deleted. */
#ifndef MOLDAU_RK_CLOSE_H
#define MOLDAU_RK_CLOSE_H

#include "rk/lost.h"

#include <librdkafka/rdkafka.h>
#include <stdbool.h>

#define RK_CLOSE_MS 30000 /* as Java's consumer */

/* True in the callbacks of a close, where a call that asks about the group may never return. */
bool rk_is_closing(const rd_kafka_t *rk);
/* For such a callback: keeps only the partitions that it took before the close and has not given up since. */
void rk_close_narrow(rd_kafka_topic_partition_list_t *revoked);
bool rk_is_cooperative(rd_kafka_t *rk);
/* Takes or gives up partitions in a rebalance callback, by either protocol, also during a close. The caller
 * destroys the error. */
rd_kafka_error_t *rk_rebalance(rd_kafka_t *rk, bool assigned, const rd_kafka_topic_partition_list_t *parts);
/* Restarts some partitions of a consumer without a subscription, which is not being closed. The others go on.
 * The caller destroys the error. */
rd_kafka_error_t *rk_assign_again(rd_kafka_t *rk, const rd_kafka_topic_partition_list_t *parts);
/* Gives up the partitions and leaves the group, and runs the callbacks for that. Records that were fetched
 * ahead do not move the position. Returns false after waiting for wait_ms, not counting the callbacks. */
bool rk_consumer_close(rd_kafka_t *rk, int64_t wait_ms);
/* Closes a consumer, and returns a new one with a copy of conf, whose poll also runs its callbacks. The
 * callback is conf's, and has given up every partition by then. Returns NULL with a sentence in error if
 * either step fails. The caller frees the old one. */
rd_kafka_t *rk_consumer_replace(rd_kafka_t *old, const rd_kafka_conf_t *conf, rk_rebalance_cb *callback,
                                char *error, size_t error_n);
/* A fatal error fails a producer's queued records, but misses one that is being added at that moment, which
 * would stay until its delivery timeout. This fails it too. A loop that waits for deliveries calls it. */
void rk_purge_if_fatal(rd_kafka_t *rk);
/* The same, followed by rd_kafka_flush(). */
rd_kafka_resp_err_t rk_flush(rd_kafka_t *rk, int wait_ms);
/* Destroys a client without closing it. After some seconds, the client is left behind. */
void rk_client_free(rd_kafka_t *rk);

#endif
