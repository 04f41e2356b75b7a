/* Pure core: whether the next sync of a journal or a partition should wait for the senders that the last one
 * has answered.
 *
 * Senders that wait for their responses fall into two groups. While one is synced, the other waits, so each
 * write takes two syncs. If the next sync waits until the first group has sent again, one sync serves both.
 * That pays if they return sooner than a sync takes, so the wait is limited to that time. After waits in
 * vain, it is tried more and more rarely.
 *
 * A *waiter* is an append that is not patient, or a follower's response with records. */
#ifndef MOLDAU_PART_GATHER_H
#define MOLDAU_PART_GATHER_H

#include "base/base.h"

#define GATHER_NS_MAX 5000000

/* Starts zeroed. */
struct gather {
    int64_t until_ns; /* the end of the wait; 0: there is none */
    /* Private. */
    int64_t usual_ns;           /* a moving mean of the syncs' times */
    int64_t began_ns, ended_ns; /* of the last sync */
    int64_t served_n;           /* its waiters */
    int64_t missing_n;          /* those of them that have not returned */
    int distrust;               /* grows with each wait in vain */
    int skipped_n;              /* so many more syncs that closely follow another start without a wait */
    int lenient_n;              /* so many more waits end once most have returned */
    bool delayed;               /* this wait has held somebody up */
};

void gather_sync_began(struct gather *g, int64_t now_ns, int64_t waiters_n);
/* Call it after the waiters that came during the sync were counted, and before its own are answered. */
void gather_sync_ended(struct gather *g, int64_t now_ns);
void gather_count(struct gather *g, int64_t now_ns, int64_t new_waiters_n);
/* Somebody wants a sync. Returns true if it has to wait for more waiters, at most until until_ns. */
bool gather_holds(struct gather *g, int64_t now_ns);
/* Returns false if no wait will follow the next sync, so that waiters need not be counted promptly. */
bool gather_is_planned(const struct gather *g);

#endif
