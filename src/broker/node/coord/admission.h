/* Records of a transaction are taken only while their partition is part of it (KIP-890): the first batch
 * waits until the coordinator has said so, or has added the partition itself. Those behind it keep their
 * order. */
#ifndef MOLDAU_ADMISSION_H
#define MOLDAU_ADMISSION_H

#include "broker/broker.h"

struct admission_ask {
    struct uuid topic_id;
    int32_t index;
    struct slice topic, transactional_id; /* the latter lives until done */
    int64_t producer_id;
    int16_t producer_epoch;
    bool adds; /* the client leaves it to the broker to add partitions */
    void (*done)(void *arg, struct broker *b, int16_t error); /* 0 or Kafka's code */
    void *arg;
};
/* On the partition's shard; done runs there, perhaps before this returns. */
void admission_begin(struct broker *b, const struct admission_ask *q);

#endif
