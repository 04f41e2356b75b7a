/* The parts of the store that measure.c and observe.c need. */
#ifndef MOLDAU_LAG_STORE_INT_H
#define MOLDAU_LAG_STORE_INT_H

#include "lag/store.h"

static inline uint64_t lag_behind(int64_t end, int64_t offset)
{
    return end > offset ? (uint64_t)end - (uint64_t)offset : 0;
}
static inline int64_t lag_newest_offset(const struct lag_partition *p)
{
    return p->commits_n ? p->commits[p->commits_n - 1].offset : -1;
}
static inline enum lag_gap lag_topic_gap(const struct lag_topic *t, int32_t partition)
{
    return t && partition >= 0 && partition < t->partitions_n ? t->gaps[partition] : LAG_GAP_PENDING;
}

struct lag_group *lag_group_find(const struct lag_store *s, int cluster, struct slice name);
/* These two add what is missing, and return NULL if the store is full. */
struct lag_group *lag_group_make(struct lag_store *s, int cluster, struct slice name);
struct lag_group_topic *lag_group_topic_make(struct lag_store *s, int cluster, struct lag_group *g,
                                             struct slice topic, int32_t partitions_n);
void lag_group_drop_topic(struct lag_store *s, struct lag_group *g, struct slice topic);
bool lag_store_is_forgotten(const struct lag_store *s, int cluster, struct slice group, struct slice topic);
/* Removes its commits and its lag, but not its owner. */
void lag_partition_clear(struct lag_store *s, struct lag_partition *p);

/* ---- store.c ---- */
struct lag_cluster *lag_cluster_at(const struct lag_store *s, int cluster);
struct lag_topic *lag_topic_find(const struct lag_store *s, int cluster, struct slice name);
void lag_unread_drop(struct lag_store *s, struct lag_partition *p);

#endif
