/* Streams groups, as the tools see them. Memory and failures are handled as in group_state.h. */
#ifndef MOLDAU_STREAMS_STATE_H
#define MOLDAU_STREAMS_STATE_H

#include "groups/group_state.h"
#include "kp/streams_group_describe.h"

/* Matches the names that Kafka Streams gives to internal topics. */
#define STREAMS_INTERNAL_NAMES                                                                               \
    ".*-(changelog|repartition|subscription-(registration|response)-topic|KTABLE-FK-JOIN-SUBSCRIPTION-("     \
    "REGISTRATION|RESPONSE)-[0-9]+-topic)"

struct streams_state {
    struct group_state group; /* a member's partitions are the inputs of its active tasks */
    struct kp_streams_group_describe_response_described_group described; /* its topology is not NULL */
};
int streams_state_get(struct admin *a, struct slice id, bool with_description,
                      struct streams_state *out) MUST_USE;
/* Like group_describe, but also finds a streams group. */
int streams_or_group_describe(struct admin *a, struct slice id, struct group_state *out) MUST_USE;

#endif
