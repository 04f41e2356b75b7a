/* Logs the changes of metadata that explain an incident: leaders, in-sync replicas, reassignments, topics and
 * brokers. Every node logs them for the whole cluster, so that any one log has the full sequence.
 *
 * Only shard 0 of a real server has a struct incidents. Except for incidents_new, the functions do nothing
 * if they are given NULL. */
#ifndef MOLDAU_INCIDENTS_H
#define MOLDAU_INCIDENTS_H

#include "broker/broker.h"

struct incidents *incidents_new(struct broker *zero);
/* At the end of the loop: logs what is still to be summarized. */
void incidents_free(struct incidents *x);
/* Call it before r is applied to p. */
void incidents_partition_changing(struct incidents *x, const struct image_part *p,
                                  const struct kp_partition_change_record *r);
void incidents_topic_grew(struct incidents *x, const struct image_topic *t, int32_t old_n);
void incidents_topic_removed(struct incidents *x, const struct image_topic *t);
/* Call it after each run of records. */
void incidents_applied(struct incidents *x);
/* Returns how often this node has seen a broker restart in the last half hour, or 0 if that was less than
 * three times. */
int32_t incidents_restarts(const struct incidents *x, int32_t broker_id);

#endif
