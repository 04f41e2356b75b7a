/* Snapshots of the metadata log: bootstrap.checkpoint and OFFSET-EPOCH.checkpoint, as bytes. The first batch
 * begins with a header, the last is the footer; between them are record batches, and where the quorum is
 * dynamic (kraft.version 1) the first batch also holds its version and voters. */
#ifndef MOLDAU_SNAPSHOT_H
#define MOLDAU_SNAPSHOT_H

#include "ctl/quorum.h"

/* rs may be empty. last_ms: time of the last record in the log that the snapshot stands for. */
void snapshot_write(const struct ctl_records *rs, const struct quorum *q, int32_t epoch, int64_t last_ms,
                    int64_t now_ms, struct kp_writer *out);
/* Checks the whole snapshot first, then calls cb for every record between header and footer; why[] says what
 * is wrong. ERR_FORMAT: no sound snapshot, and cb was not called. Other errors are cb's. */
int snapshot_read(struct slice bytes, int64_t *last_ms, ctl_record_cb *cb, void *arg,
                  char why[IMAGE_WHY_BYTES]) MUST_USE;

/* 20 digits '-' 10 digits ".checkpoint"; false: another name. */
#define SNAPSHOT_NAME_BYTES 48
void snapshot_name(int64_t end_offset, int32_t epoch, char out[SNAPSHOT_NAME_BYTES]);
bool snapshot_name_parse(const char *name, int64_t *end_offset, int32_t *epoch);

#endif
