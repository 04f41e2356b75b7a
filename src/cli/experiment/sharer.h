/* The counterpart of consumer.h for a share group. It makes the group start at the earliest offset, asks for
 * one record per poll, and renews its locks while the application works. Of the events it uses polled,
 * committed, failed and closed. One broker must lead all partitions. */
#ifndef MOLDAU_EXPERIMENT_SHARER_H
#define MOLDAU_EXPERIMENT_SHARER_H

#include "experiment/consumer.h"

struct sharer;
struct sharer *sharer_new(struct shard *s, const struct consumer_conf *conf,
                          const struct consumer_events *events);
/* Calls polled when there are records. All of the previous poll must have been accepted. */
void sharer_poll(struct sharer *c);
/* Accepts the next record of the poll, and calls committed. */
void sharer_accept(struct sharer *c);
/* Finishes a pending acceptance, leaves the group and calls closed. */
void sharer_close(struct sharer *c);

#endif
