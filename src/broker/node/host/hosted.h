/* The partition that a request is for, as this node has it, or what its client is told instead. */
#ifndef MOLDAU_HOSTED_H
#define MOLDAU_HOSTED_H

#include "broker/broker.h"

/* On the partition's shard. epoch: the client's idea of the leader's, -1 for none; leader: a follower will
 * not do. 0, or the error: ERR_KAFKA_STORAGE_ERROR where its files have failed, ERR_NOT_LEADER_OR_FOLLOWER
 * where it lives on other nodes, ERR_UNKNOWN_TOPIC_OR_PARTITION, or one of the two about epochs. */
int hosted_part(struct broker *b, struct uuid topic_id, int32_t index, int32_t epoch, bool leader,
                struct part **out) MUST_USE;

#endif
