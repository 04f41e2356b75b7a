/* One round of self-healing, without I/O: a copy of the image for the planner, the brokers' sizes, the plan,
 * and its progress. */
#ifndef MOLDAU_ROUND_H
#define MOLDAU_ROUND_H

#include "balance/balance.h"
#include "ctl/ctl.h"
#include "kp/broker_heartbeat.h"

struct round_broker {
    struct uuid *dirs; /* parallel to those in the cluster */
    bool reported;
};
struct round_topic {
    struct uuid id;
    int32_t first, parts_n; /* its partitions in the cluster */
};
struct round_partition {
    /* It has fewer replicas than min.insync.replicas, so it refuses acks=all while a new one catches up. */
    bool below_minimum;
    int64_t *copied_bytes; /* for each replica; -1 unless it is being added, and NULL if none is */
};
enum round_step { ROUND_WAITING, ROUND_RUNNING, ROUND_ENDED };
struct round {
    struct arena arena;
    struct balance_cluster cluster;
    struct round_broker *brokers;       /* parallel to those in the cluster, which are sorted by id */
    struct round_partition *partitions; /* parallel to those in the cluster */
    struct round_topic *topics;         /* sorted by id */
    int32_t topics_n;
    int32_t moving_n; /* partitions that were being reassigned at the start */
    struct balance_goals goals;
    struct balance_plan plan;
    enum round_step *steps; /* parallel to the plan's moves */
    int32_t ended_n;
};

/* Copies the image. Its brokers and every other id that a replica names become the cluster's brokers. */
void round_init(struct round *r, const struct image *im);
void round_fini(struct round *r);
/* Returns an index into the cluster's brokers, or -1. */
int32_t round_broker(const struct round *r, int32_t id);
/* Takes a broker's disks and sizes. Anything that the copy does not have is ignored. */
void round_report(struct round *r, const struct kp_broker_heartbeat_request *q);
/* Plans. This uses only r, so it may run on another thread. */
void round_plan(struct round *r);
/* Returns how many of the plan's moves interrupt writes; see below_minimum. */
int32_t round_interruptions(const struct round *r);
/* Adds the records that start moves, that cancel those onto leaving brokers, and that let the preferred
 * replicas of finished moves lead. */
void round_step(struct round *r, const struct image *im, struct ctl_now *now, struct ctl_records *rs);
/* Sets out->dir_moves to the running moves that a broker must make between its log directories. */
void round_dir_moves(const struct round *r, const struct image *im, int32_t id, struct arena *a,
                     struct kp_broker_heartbeat_response *out);

#endif
