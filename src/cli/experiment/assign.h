/* Who gets which partitions of one topic: what a group's leader works out. */
#ifndef MOLDAU_EXPERIMENT_ASSIGN_H
#define MOLDAU_EXPERIMENT_ASSIGN_H

#include "base/base.h"

struct assign_member {
    struct slice id;
    const int32_t *owned; /* what it has, as it says */
    int owned_n;
    int32_t *got; /* room for all partitions */
    int got_n;
};
/* Java's RangeAssignor: members by id, neighbours together, the first ones get one more. */
void assign_range(struct assign_member *m, int n, int32_t partitions);
/* As even, and everybody keeps as much as he can. With cooperative members, what changes hands goes to nobody
 * until its owner has given it up, in the next generation. */
void assign_sticky(struct assign_member *m, int n, int32_t partitions);

#endif
