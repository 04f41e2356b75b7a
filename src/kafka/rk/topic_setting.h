/* Reads a topic's settings over the connections of a librdkafka client. */
#ifndef MOLDAU_RK_TOPIC_SETTING_H
#define MOLDAU_RK_TOPIC_SETTING_H

#include "base/err.h"

#include <librdkafka/rdkafka.h>

/* The size of the largest batch that the topic takes. Returns false if the client may not read its settings,
 * if they lack max.message.bytes, or if no response comes in time. */
bool rk_topic_batch_bytes_max(rd_kafka_t *rk, const char *topic, int wait_ms, int64_t *out) MUST_USE;

#endif
