/* With --tiers, the brokers of a cluster have a remote store that fails, and the run's topics are tiered. */
#ifndef MOLDAU_SIM_TIERS_H
#define MOLDAU_SIM_TIERS_H

#include "world.h"

struct sim_tiers {
    bool on;
    bool alone; /* --aging: the aging topic is the only load, with tiny segments and many more faults */
    unsigned long long store_faults;
    int64_t away_until_ns; /* the store refuses everything until then */
};
extern struct sim_tiers tiers;

/* ---- tiers_store.c ---- */
/* Before the nodes are configured. *quiet: no more faults. */
void tiers_start(const bool *quiet);
void tiers_settings(struct conf *c);
/* At the end: waits until the store has exactly the objects that the leaders need, and all of those. */
void tiers_finish(void);
/* Returns the replica that leads in the highest epoch, or NULL. */
struct part *tiers_leader(const char *topic, int32_t index);

/* ---- tiers_aging.c: a topic with retention, whose leaders may be elected uncleanly ---- */
void aging_start(struct machine *const *brokers);
void aging_turned(struct machine *m);
/* After the faults: reads what is left of it. */
void aging_finish(void);
bool aging_owns(const struct part *p);
/* Returns true if this topic was deleted, and every broker has since started from a snapshot without it. */
bool aging_is_forgotten(const char *name);
/* Tells the brokers to delete the objects of such topics, as the manual tells an operator to. */
void aging_delete_unclaimed(void);
/* Stops writing and deleting, which would hide a gap at the start of a log. */
void aging_rest(void);

#endif
