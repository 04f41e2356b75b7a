/* How a group moves: two looks at its partitions, some seconds apart. */
#ifndef MOLDAU_GROUP_PACE_H
#define MOLDAU_GROUP_PACE_H

#include "groups/group_state.h"

struct pace_partition {
    struct topic_part tp;
    int64_t start, end, committed; /* at the second look; committed -1: none. end: that of what can be read,
                                      markers of transactions behind it do not count */
    int64_t arrived, done;         /* records between the two */
    const struct group_member *member; /* NULL: nobody has it */
};
struct pace_look {
    struct group_offsets at; /* committed, by partition */
    int64_t *start, *end;
    int64_t ms; /* when it began */
};
struct group_pace {
    struct pace_look first;
    struct group_state group; /* at the second look */
    struct pace_partition *v;
    int32_t n;
    double seconds;
    int64_t lag, arrived, done;
    int32_t busy; /* members that have a partition */
    bool share;   /* a share group: `committed` is the log end less its lag */
};
/* The first look. topic.p NULL: all topics of the group. ERR_GROUP_ID_NOT_FOUND, … as group_describe. */
int group_pace_begin(struct admin *a, struct slice group, struct slice topic,
                     struct group_pace *out) MUST_USE;
/* The second one, of the same group and topic, and what happened since the first. */
int group_pace_end(struct admin *a, struct slice group, struct slice topic, struct group_pace *p) MUST_USE;
/* A single look at all its topics, so `arrived` and `done` are 0. */
int group_pace_sample(struct admin *a, struct slice group, struct group_pace *out) MUST_USE;

#endif
