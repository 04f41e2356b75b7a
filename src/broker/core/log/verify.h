/* Checksums of batches that are about to be sent. Many clients verify none, so a changed bit would reach
 * them.
 *
 * A batch is *verified* if this run has checked it, on its arrival or here, and nothing has been loaded from
 * its segment's file since. The kernel reads ahead, so one load casts doubt on the whole segment. */
#ifndef MOLDAU_LOG_VERIFY_H
#define MOLDAU_LOG_VERIFY_H

#include "log/log.h"

#define LOG_BAD_BATCH "a batch is truncated or fails its checksum"

/* For whole batches from pos on. */
bool log_is_verified(const struct log_seg *s, int64_t pos, int64_t bytes);
/* Some of the segment comes from the disk instead of the page cache. */
void log_note_loaded(struct log_seg *s);
void log_note_verified(struct log_seg *s, int64_t pos, int64_t bytes);

/* Returns the length of the sound batches at the start of `bytes`. If there are some, sets *next_offset. */
int64_t log_sound_bytes(struct slice bytes, int64_t *next_offset);

struct log_check {
    int64_t sound_bytes;
    int64_t next_offset; /* after those; the segment's base offset if there are none */
};
/* Reads and checks the whole batches of a range. Returns ERR_CORRUPT_MESSAGE if one is damaged, ERR_EOF if
 * the file ends early, or a read's error. Blocks; any thread may call it for a referenced segment. */
int log_check_range(const struct log_range *r, struct log_check *out) MUST_USE;

/* For a reader that goes from batch to batch: returns 0 if the batch at pos is verified. Otherwise it checks
 * that batch and the next ones, up to about ahead_bytes. Under log_set_nowait it returns ERR_BUSY instead,
 * and leaves that to log_warm. Errors as log_read. */
int log_verify_batch(struct log_seg *s, int64_t pos, int64_t bytes, int64_t ahead_bytes) MUST_USE;

#endif
