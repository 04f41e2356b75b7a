/* The planner's working copy of a cluster. A "bin" holds replicas: it is a broker, or a log directory when
 * the directories of one broker are planned as a cluster of their own. */
#ifndef MOLDAU_BALANCE_INT_H
#define MOLDAU_BALANCE_INT_H

#include "balance/balance.h"

#define NO_BIN (-1)

struct bin {
    enum balance_state state;
    int32_t rack;
    int32_t *slots, slots_n, slots_cap;
    int32_t cursor; /* where the next search through slots begins */
    int32_t leaders;
    int64_t bytes;
    int64_t total_bytes, used_bytes; /* of its disks; total_bytes is 0 if unknown */
    const struct balance_broker *in;
};
/* One replica. */
struct slot {
    int32_t part, bin;
    int32_t at; /* its index in the bin's slots */
};
struct plan_part {
    const struct balance_partition *in;
    int32_t first, n; /* its slots */
    int32_t leader;   /* the slot of its preferred leader */
    int32_t topic;
    bool pinned, touched;
    bool forced;  /* goal 1 applies to it */
    bool dropped; /* it stays after all, because a new broker has no directory with room for it */
};
struct plan_topic {
    int32_t first_part, parts_n, first_slot, slots_n;
    int32_t *counts; /* its replicas in each bin; NULL if the topic is so small that they are counted */
};
struct planner {
    struct arena arena;
    struct bin *bins;
    struct slot *slots;
    struct plan_part *parts;
    struct plan_topic *topics;
    int32_t bins_n, slots_n, parts_n, topics_n;
    int32_t *open, open_n; /* the bins that take replicas */
    int fill_percent;      /* a bin takes replicas up to here */
    int full_percent;      /* and sheds them above this */
    int forced_percent;    /* the limit for goal 1 */
    int64_t changes;       /* counts calls of planner_move */
};

void planner_init(struct planner *pl, const struct balance_cluster *c);
void planner_fini(struct planner *pl);
/* Puts a replica into another bin. Either bin may be NO_BIN. */
void planner_move(struct planner *pl, int32_t slot, int32_t to);

static inline struct plan_part *planner_part(const struct planner *pl, int32_t slot)
{
    return &pl->parts[pl->slots[slot].part];
}
static inline int64_t planner_bytes(const struct planner *pl, int32_t slot)
{
    return planner_part(pl, slot)->in->bytes;
}
/* The replicas of a topic in a bin. */
int32_t planner_topic_count(const struct planner *pl, int32_t topic, int32_t bin);
/* The replicas of p in the rack of a bin, or -1 if that bin has one of them. */
int32_t planner_rack_count(const struct planner *pl, const struct plan_part *p, int32_t bin);
/* The replicas in the rack of this one, including itself. */
int32_t planner_rack_mates(const struct planner *pl, int32_t slot);
/* Returns whether a bin stays within percent if it gets these bytes. */
bool planner_fits(const struct planner *pl, int32_t bin, int64_t bytes, int percent);
/* The best open bin for another replica of p, or NO_BIN. It stays within percent, and p has at most
 * rack_max replicas in its rack so far. */
int32_t planner_choose(const struct planner *pl, const struct plan_part *p, int percent, int32_t rack_max);

/* ---- level.c: each function pursues one goal of balance.h ---- */
void level_racks(struct planner *pl);
void level_disks(struct planner *pl);
void level_topics(struct planner *pl);
/* exactly: also if the numbers are within 10 % of each other. */
void level_counts(struct planner *pl, bool exactly);
void level_bytes(struct planner *pl);
/* ---- leaders.c ---- */
/* all: any partition may get another leader, and not only those whose replicas have changed. */
void level_leaders(struct planner *pl, bool all);

#endif
