/* A cluster's brokers, and whether each responds. Metadata lists a dead broker until its session expires, or
 * for ever without a quorum, and then drops it. So each is probed while a page asks, and one that is still
 * registered or has replicas keeps its row. A probe's result counts only for a few seconds. Everything runs
 * on the loop. */
#ifndef MOLDAU_CONSOLE_BROKERS_H
#define MOLDAU_CONSOLE_BROKERS_H

#include "console/console_int.h"

int brokers_new(struct cluster *c, struct brokers **out, struct strbuf *why) MUST_USE;
/* b may be NULL. */
void brokers_free(struct brokers *b);
void brokers_learn(struct brokers *b, const struct kp_metadata_response *m);
/* Returns the next higher ID in the last metadata, or -1. */
int32_t brokers_next_listed(struct brokers *b, int32_t after);
/* Adds their numbers to the response and, for a person who may see the whole cluster, their rows. */
void brokers_put(struct ask *a);
/* The same, and probes them again. */
void brokers_read(struct ask *a);

#endif
