/* A first look at a node's copy of the metadata, for decisions that come before it is loaded. Blocks, changes
 * no file and passes over damage, which loading reports. */
#ifndef MOLDAU_CONTROLLER_STORED_H
#define MOLDAU_CONTROLLER_STORED_H

#include "ctl/ctl.h"
#include "os/os.h"

#define SNAPSHOT_BYTES_MAX ((size_t)1 << 30)
/* A start writes its first batches with one sync, so the power may leave any of them; later ones are synced
 * one by one. */
#define UNSYNCED_BATCHES_MAX 8

struct stored_snapshot {
    int64_t end_offset; /* 0: there is none with records */
    int32_t epoch;
    int64_t skipped_offset; /* the end of a newer one that is damaged, which the log must reach; or 0 */
};
/* Finds the newest valid snapshot. */
int stored_newest_snapshot(struct os *os, const char *dir, struct stored_snapshot *out) MUST_USE;
enum stored_extent {
    STORED_NOTHING, /* beyond what formatting leaves */
    STORED_PARTLY,  /* some records are only in a snapshot that is damaged or missing */
    STORED_ALL,
};
/* Calls cb with the records of the newest valid snapshot in dir, and then with those of the log behind it,
 * committed or not. */
enum stored_extent stored_scan(struct os *os, const char *dir, void *arg, ctl_record_cb *cb);

/* Calls take, in order, with each change to a setting of this node or of all brokers. A null value removes
 * the setting. log_dir: the directory that holds __cluster_metadata-0. */
void stored_broker_settings(struct os *os, struct slice log_dir, int32_t node_id, void *arg,
                            void (*take)(void *arg, bool of_node, struct slice name, struct slice value));

#endif
