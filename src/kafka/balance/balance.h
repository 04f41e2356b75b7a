/* The planner: decides which replicas move, given where they are. It is a pure function, shared by `moldau
 * balance`, `moldau drain`, `moldau topics --alter --replication-factor` and the controller.
 *
 * The goals, of which a later one never undoes an earlier one:
 * 1. Leaving brokers and directories lose their replicas, and partitions get the wanted number.
 * 2. The replicas of a partition are in as many racks as possible.
 * 3. No disk is more than BALANCE_FULL_PERCENT full.
 * 4. Each topic is spread at least as evenly as a new topic would be.
 * 5. Brokers have the same number of replicas, then of bytes, then of preferred leaders. So do the
 *    directories of each broker. Differences of up to 10 % cause no move.
 *
 * Planning again after a plan has been carried out gives an empty plan. */
#ifndef MOLDAU_BALANCE_H
#define MOLDAU_BALANCE_H

#include "base/arena.h"

#define BALANCE_FULL_PERCENT 80
/* Whoever carries out a plan copies at most this many replicas at once to or from each broker. */
#define BALANCE_MOVES_PER_BROKER 10

enum balance_state {
    BALANCE_OPEN,
    BALANCE_DOWN, /* keeps its replicas and gets no new ones */
    /* The same, but a controller refuses every new assignment that names such a broker. Its partitions are
     * therefore left alone, and a partition that has to change also gives up that replica. */
    BALANCE_CORDONED,
    BALANCE_LEAVING, /* loses all its replicas */
};

struct balance_dir {
    enum balance_state state;
    int64_t total_bytes, usable_bytes; /* of its file system; -1: unknown */
    int32_t others_n; /* the directories whose shares this one may use too: see balance_divide_disks */
};
struct balance_broker {
    int32_t id;
    struct slice rack; /* brokers without one count as one rack */
    enum balance_state state;
    struct balance_dir *dirs;
    int32_t dirs_n; /* 0: unknown */
};
struct balance_replica {
    int32_t broker; /* an index into the cluster's brokers */
    int32_t dir;    /* an index into that broker's dirs; -1: unknown */
    bool in_sync;
};
struct balance_partition {
    struct slice topic;
    int32_t index;
    int64_t bytes;                    /* of one replica */
    struct balance_replica *replicas; /* on different brokers, the preferred leader first */
    int32_t replicas_n;
    int32_t wanted_n; /* the number of replicas afterwards, at least 1 */
    bool pinned;      /* it cannot move now, for example because it has no leader */
};
struct balance_cluster {
    struct balance_broker *brokers;
    int32_t brokers_n;
    struct balance_partition *partitions; /* those of one topic are adjacent */
    int32_t partitions_n;
};

/* Goal 1 always applies. */
struct balance_goals {
    bool relieve;     /* goal 3 */
    bool level;       /* goals 2, 4 and 5 for all partitions, not only for those that move anyway */
    bool fewer_racks; /* goal 1 may leave a partition in fewer racks than it is in now */
    bool spare_disks; /* goal 1 stays unmet rather than fill a broker beyond BALANCE_FULL_PERCENT */
};

struct balance_move {
    int32_t partition;                /* an index into the cluster's partitions */
    struct balance_replica *replicas; /* the new assignment; in_sync is false for the new brokers */
    int32_t replicas_n;
    int64_t bytes; /* to copy, between brokers and between directories */
};
enum balance_obstacle { BALANCE_NONE, BALANCE_PINNED, BALANCE_BROKERS, BALANCE_RACKS, BALANCE_SPACE };
struct balance_plan {
    struct balance_move *moves; /* in the order of the partitions */
    int32_t moves_n;
    int64_t bytes;
    int32_t unmet_n;                /* partitions for which goal 1 cannot be met */
    int32_t unmet;                  /* one of them; a pinned one only if all are */
    enum balance_obstacle obstacle; /* its reason */
};

/* Allocates the plan from a. The same input always gives the same plan. */
void balance_plan(const struct balance_cluster *c, const struct balance_goals *goals, struct arena *a,
                  struct balance_plan *out);
/* Returns a sentence without a period that names plan->unmet and its obstacle. */
const char *balance_why(const struct balance_cluster *c, const struct balance_plan *plan, struct arena *a);
/* Returns the replica of v that is on this broker, or NULL. */
const struct balance_replica *balance_find(const struct balance_replica *v, int32_t n, int32_t broker);
/* Directories on one file system each report all of it. This gives each its share; call it once. If the
 * broker has just one disk, a directory may exceed its share, since the broker's total is checked as well. */
void balance_divide_disks(struct balance_broker *b);
/* Returns how full a file system is, rounded down, or -1 if that is unknown. */
int balance_percent(const struct balance_dir *d);

#endif
