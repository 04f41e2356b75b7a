/* Opens and removes this shard's partitions as the metadata image changes. */
#ifndef MOLDAU_PARTITIONS_H
#define MOLDAU_PARTITIONS_H

#include "broker/broker.h"
#include "host/checkpoint.h"

/* How the rooms above this one learn about partitions. Every function must be set. All are called on the
 * partition's shard. */
struct partition_hooks {
    /* p has been opened, and is about to get its first role. */
    void (*opened)(struct broker *b, struct part *p);
    /* p is about to stop leading. */
    void (*resigning)(struct broker *b, struct part *p);
    /* p's leader, epochs or replicas may have changed. led: it was the leader before. */
    void (*role_changed)(struct broker *b, struct part *p, bool led);
    /* p is about to be removed. */
    void (*closing)(struct broker *b, struct part *p);
    /* t is about to leave the image. Called on every shard, also while the metadata log is replayed. */
    void (*topic_removed)(struct broker *b, struct image_topic *t);
    /* A batch of metadata has been applied to the image. Its partitions have not been changed yet. */
    void (*image_changed)(struct broker *b);
};

/* Subscribes to b's image. hooks must outlive b. */
void broker_init_partitions(struct broker *b, const struct partition_hooks *hooks);
/* Opens the partitions that the image has, and returns how many could not be opened. Blocks. */
int broker_open_all(struct broker *b, const struct checkpoints *cp);
/* Replaces a replica whose directory has just been renamed with an empty one in the same log directory. */
void broker_renew_part(struct broker *b, struct image_topic *t, int32_t index, int dir);

#endif
