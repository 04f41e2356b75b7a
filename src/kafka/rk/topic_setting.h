/* Reads a topic's setting over the connections of a librdkafka client. */
#ifndef MOLDAU_RK_TOPIC_SETTING_H
#define MOLDAU_RK_TOPIC_SETTING_H

#include "base/err.h"

#include <librdkafka/rdkafka.h>

/* Returns false if the setting is no number, if the client may not read it, or if no response comes in time.
 */
bool rk_topic_number(rd_kafka_t *rk, const char *topic, const char *name, int wait_ms, int64_t *out) MUST_USE;

#endif
