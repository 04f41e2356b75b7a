/* Tiered storage (docs/TIERED-STORAGE.md): what the rest of a broker calls. Partitions reach it through
 * part/remote.h. Every function does nothing on a broker without a store.
 *
 * Each shard keeps the catalogs of all partitions that hash to it, whether or not this node hosts them.
 *
 *   catalog.h, plan.h   the pure core
 *   feed.c              reads and appends to __remote_log_metadata, through channel.h
 *   checkpoint_file.c   saves the catalogs, so that a start reads only the end of that topic
 *   loss.c              notices that the topic has lost events, and pauses local retention
 *   step.c              what a partition does next: retention, upload.c, removal.c
 *   reader.c, cache.c   remote reads; seed.c begins a new replica
 *   worker.c, scan.c    calls to the store, on threads
 *   marker.h            whether a directory is the store of this cluster */
#ifndef MOLDAU_TIER_H
#define MOLDAU_TIER_H

#include "broker/broker.h"

/* Before the shard's partitions are opened. Blocking: it reads the checkpoint. */
void tiering_open(struct broker *b);
/* A topic's settings have changed, perhaps in the stored metadata that a start reads. */
void tiering_topic_configured(struct broker *b, const struct image_topic *t);
/* p was opened, or its role or settings have changed. */
void tiering_partition_changed(struct broker *b, struct part *p);
void tiering_topic_removed(struct broker *b, const struct image_topic *t);
/* Ends the calls to the store that are under way, so that the pool can stop. */
void tiering_stop(struct broker *b);
/* After the pool has stopped and before the partitions are freed. */
void tiering_free(struct broker *b);

#endif
