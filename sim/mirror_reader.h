/* Follows the source of a mirror's run with plain cursors, as a backup or a search does. It starts a
 * partition over whenever its log has diverged, so it must end up with the source's bytes. */
#ifndef MOLDAU_SIM_MIRROR_READER_H
#define MOLDAU_SIM_MIRROR_READER_H

#include "world.h"

struct mirror_reader;
struct mirror_reader *mirror_reader_start(const char *bootstrap, const char *topic, int32_t partitions);
/* Returns the batches that it has read of a partition. */
struct slice mirror_reader_log(const struct mirror_reader *r, int32_t index);
void mirror_reader_stop(struct mirror_reader *r);

#endif
