/* The partitions that the members of a streams group read, which follow from its topology and their tasks. */
#ifndef MOLDAU_STREAMS_INPUTS_H
#define MOLDAU_STREAMS_INPUTS_H

#include "kp/streams_group_describe.h"

struct streams_owned {
    struct slice topic;
    int32_t partition; /* may not exist, if the task's other topics are wider */
    int32_t member;    /* an index into the group's members */
};
/* In the order of the members; the caller frees the array. Sorts g's subtopologies. */
struct streams_owned *streams_inputs(struct kp_streams_group_describe_response_described_group *g, size_t *n);

#endif
