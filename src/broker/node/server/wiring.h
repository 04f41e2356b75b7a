/* Assembles one shard's broker from its parts, applies its dynamic settings, and takes it apart. */
#ifndef MOLDAU_WIRING_H
#define MOLDAU_WIRING_H

#include "broker/broker.h"
#include "host/checkpoint.h"

/* Sets up b on shard s with a copy of conf. dispatch is called for each request of this shard's connections.
 */
void broker_init(struct broker *b, struct shard *s, const struct node *node, const struct conf *conf,
                 int files_max, void (*dispatch)(struct req *r));
void broker_fini(struct broker *b);
/* Opens this shard's partitions, and returns how many could not be opened. From then on, changes of the image
 * open and remove partitions. Blocks. */
int broker_open_partitions(struct broker *b, const struct checkpoints *cp) MUST_USE;
/* Writes all of this shard's partitions at shutdown, without syncing. Returns how many failed. Blocks. */
int broker_close_partitions(struct broker *b);
/* Takes the image's overrides of a broker (resource: its id, or "" for all) into conf's dynamic layer. */
void broker_apply_dynamic(struct broker *b, struct slice resource);
/* Syncs all log directories at shutdown, when no loop runs any more. Returns how many failed. */
int brokers_sync(struct broker **all, int n) MUST_USE;

#endif
