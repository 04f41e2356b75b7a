/* How an experiment with acknowledgements goes: makes the topics, writes to all of them, has the fault
 * happen, waits until the cluster is whole again and counts what is there. On a loop of its own, so that
 * simulated and real clusters see the same. */
#ifndef MOLDAU_EXPERIMENT_ACKS_RUN_H
#define MOLDAU_EXPERIMENT_ACKS_RUN_H

#include "experiment/acks.h"
#include "shard/shard.h"

struct acks_run;
struct acks_run_conf {
    const char *bootstrap; /* nodes 1 to 3, which run */
    /* Does something to a node (0: to all), before it returns or soon after. */
    void (*act)(void *arg, enum acks_act act, int node);
    void *arg;
};
/* out says which fault. */
struct acks_run *acks_run_new(struct shard *s, const struct acks_run_conf *conf, struct acks_outcome *out);
/* out is complete, or says why it is not. */
bool acks_run_over(const struct acks_run *r);
void acks_run_free(struct acks_run *r);

#endif
