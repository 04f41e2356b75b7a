/* A share group, on one broker or on a cluster. */
#ifndef MOLDAU_SIM_WORK_SHARE_H
#define MOLDAU_SIM_WORK_SHARE_H

#include "world.h"

extern struct sharing {
    bool on; /* this run has the group instead of the usual clients */
    unsigned long long deliveries, machine_faults, member_faults;
} sharing;

void share_settings(struct conf *c);
/* Creates the topic and sets *made. Once *quiet is set, nothing is written and members behave. */
void share_start(struct machine *const *brokers, int n, const char *topic, bool *made, const bool *quiet);
/* After the last fault: runs until the group has no lag, then accounts for every record. */
void share_finish(void);

#endif
