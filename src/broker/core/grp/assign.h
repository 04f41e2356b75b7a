/* Who reads which partition: Kafka's assignors of consumer groups (KIP-848), on plain arrays.
 *
 *   uniform  every member has as many partitions as the others, give or take one, and keeps what it has
 *   range    of each topic a run of neighbouring partitions; topics of equal size go together */
#ifndef MOLDAU_ASSIGN_H
#define MOLDAU_ASSIGN_H

#include "base/arena.h"

#include <stdlib.h>

/* A partition of a topic, and the member epoch since which somebody has it. */
struct grp_tp {
    struct uuid topic;
    int32_t partition, epoch;
};
/* In the order of topic and partition, each once. */
struct grp_tps {
    struct grp_tp *v;
    size_t n;
};
int grp_tp_cmp(const struct grp_tp *a, const struct grp_tp *b);
struct grp_tp *grp_tps_find(const struct grp_tps *s, const struct grp_tp *key);
static inline void grp_tps_free(struct grp_tps *s)
{
    free(s->v);
    *s = (struct grp_tps){0};
}
/* Replaces a set on the heap with a copy of another. */
void grp_tps_set(struct grp_tps *s, const struct grp_tps *from);

struct assign_topic {
    struct uuid id;
    int32_t partitions;
};
struct assign_member {
    struct slice id, instance_id; /* instance_id.p == NULL: dynamic */
    const uint32_t *topics;       /* it subscribes to, as numbers of struct assign_topic, ascending */
    size_t topics_n;
    const struct grp_tps *has; /* from the assignment before */
    struct grp_tps gets;       /* the result, in the arena */
};
/* Topics are in the order of their ids. */
void grp_assign_uniform(struct arena *a, struct assign_member *m, size_t n, const struct assign_topic *t,
                        size_t topics_n);
void grp_assign_range(struct arena *a, struct assign_member *m, size_t n, const struct assign_topic *t,
                      size_t topics_n);

#endif
