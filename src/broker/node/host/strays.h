/* Directories of partitions that this node no longer has: their topic was deleted, or the replica moved,
 * while it was away. */
#ifndef MOLDAU_STRAYS_H
#define MOLDAU_STRAYS_H

#include "broker/broker.h"

/* At the start, before any partition is opened. They are renamed, and the log says so. strays_n counts
 * them with earlier ones. If the metadata has no topics, they stay as they are, and orphans_n counts them. */
void strays_set_aside(struct broker *zero);
/* Returns whether a directory of this name has the old files of a repair that goes on, and will remove them.
 */
bool stray_is_of_repair(const struct broker *b, const char *name);

#endif
