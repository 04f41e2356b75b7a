/* Directories of partitions that this node no longer has: their topic was deleted, or the replica moved,
 * while it was away. */
#ifndef MOLDAU_STRAYS_H
#define MOLDAU_STRAYS_H

#include "broker/broker.h"

/* At the start, before any partition is opened. They are renamed, and the log says so. strays_n counts
 * them with earlier ones. If the metadata has no topics, they stay as they are, and orphans_n counts them. */
void strays_set_aside(struct broker *zero);

#endif
