/* Self-healing (moldau.balance.enable): the active controller runs the planner (balance/balance.h) and
 * carries out its plans. It evens out the cluster after a broker has joined, relieves disks that are too
 * full, and recreates the replicas of brokers that have been away for too long.
 *
 * The healer keeps nothing on disk. Reassignments are in the metadata and finish under any controller, and a
 * new controller plans again. All functions run on shard 0. */
#ifndef MOLDAU_HEALER_H
#define MOLDAU_HEALER_H

#include "broker/broker.h"

/* Call at the start and after a change of settings. Creates zero->healer when it is first enabled. */
void healer_configure(struct broker *zero);
/* Takes the sizes in a heartbeat, and sets the extensions of its response. They are allocated from a. */
struct kp_broker_heartbeat_request;
struct kp_broker_heartbeat_response;
void healer_heartbeat(struct healer *h, const struct kp_broker_heartbeat_request *q, struct arena *a,
                      struct kp_broker_heartbeat_response *out);
/* Call when the loop ends, and healer_free after the pool has ended too. h may be NULL for both. */
void healer_stop(struct healer *h);
void healer_free(struct healer *h);

#endif
