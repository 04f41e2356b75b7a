/* Which member of a classic group has which partitions, from the bytes of its assignment. */
#ifndef MOLDAU_OWNERS_H
#define MOLDAU_OWNERS_H

#include "monitor/watch_int.h"

/* Bytes that are no assignment of the consumer protocol say nothing. */
void owners_assigned(struct watch *w, struct slice group, struct slice assignment, struct slice host,
                     struct slice client_id, struct arena *a);

#endif
