/* Messages of one partition that were polled while the listener had no room for them, in their order. */
#ifndef MOLDAU_LISTEN_PARKED_H
#define MOLDAU_LISTEN_PARKED_H

#include <librdkafka/rdkafka.h>

/* Starts zeroed. */
struct parked {
    rd_kafka_message_t **v;
    int first, n, cap;
};
/* total_bytes counts the memory of several partitions' messages. */
void parked_add(struct parked *p, rd_kafka_message_t *m, int64_t *total_bytes);
/* Returns the oldest one, or NULL. */
rd_kafka_message_t *parked_take(struct parked *p, int64_t *total_bytes);
void parked_discard(struct parked *p, int64_t *total_bytes);

#endif
