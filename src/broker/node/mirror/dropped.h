/* Saves the records that a copy is about to drop because its source has lost them, since nobody else may have
 * them. They go into segment files in a -stray directory beside the log. */
#ifndef MOLDAU_MIRROR_DROPPED_H
#define MOLDAU_MIRROR_DROPPED_H

#include "part/part.h"

struct dropped;
/* Returns 0 once the local records from this offset on are on the disk, and ERR_BUSY while it should be
 * called again. After ERR_IO it must not be. Other errors may pass. *d is NULL at first; `running` counts the
 * shard's jobs, and must outlive them. */
int dropped_save(struct dropped **d, struct part *p, int64_t from, int *running) MUST_USE;
const char *dropped_directory(const struct dropped *d);
/* Returns the cause of the last error. */
const char *dropped_why(const struct dropped *d);
void dropped_free(struct dropped *d);

#endif
