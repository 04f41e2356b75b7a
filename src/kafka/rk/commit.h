/* Commits offsets and waits for the result. librdkafka's own call can wait for ever while the group has no
 * coordinator. */
#ifndef MOLDAU_RK_COMMIT_H
#define MOLDAU_RK_COMMIT_H

#include <librdkafka/rdkafka.h>

#define RK_COMMIT_MS 60000 /* as Java's default.api.timeout.ms */

/* Returns the first error of any partition. After a timeout, the commit may still take effect. */
rd_kafka_resp_err_t rk_commit(rd_kafka_t *rk, const rd_kafka_topic_partition_list_t *offsets, int wait_ms);
/* The same result, from the event of rd_kafka_commit_queue. */
rd_kafka_resp_err_t rk_commit_result(rd_kafka_event_t *event);

#endif
