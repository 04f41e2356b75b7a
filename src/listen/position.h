/* Where a partition is read from, as an offset for librdkafka. */
#ifndef MOLDAU_LISTEN_POSITION_H
#define MOLDAU_LISTEN_POSITION_H

#include "moldau/listen.h"

#include <librdkafka/rdkafka.h>

#define POSITION_WAIT_MS 10000
/* 0, or librdkafka's error; asks the brokers where it must. MOLDAU_START_COMMITTED is RD_KAFKA_OFFSET_STORED.
 */
rd_kafka_resp_err_t position_of(rd_kafka_t *rk, const char *topic, int32_t partition,
                                enum moldau_start_at start, int64_t value, int64_t *out);

/* Goes on at an offset. NULL, or what went wrong, which the caller destroys: then it goes on where it was,
 * and who has dropped records of it must not. */
rd_kafka_error_t *position_seek(rd_kafka_t *rk, const char *topic, int32_t partition, int64_t offset,
                                int64_t wait_ms);

/* Resumes partitions that are paused. No other thread may poll the consumer meanwhile. */
void position_resume(rd_kafka_t *rk, rd_kafka_topic_partition_list_t *partitions);

#endif
