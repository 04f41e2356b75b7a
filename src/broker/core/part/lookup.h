/* Looks at the records inside one batch of a partition's log, as one step of a read (part/read.h). */
#ifndef MOLDAU_LOOKUP_H
#define MOLDAU_LOOKUP_H

#include "part/part.h"

struct lookup_batch {
    struct batch_head head;
    struct record_iter records;
    uint8_t *bytes;
    struct kp_writer scratch;
};
/* Reads and decompresses the batch that range covers. lookup_batch_fini is due after an error, too. */
int lookup_batch_init(struct lookup_batch *b, struct part *p, const struct log_range *range) MUST_USE;
void lookup_batch_fini(struct lookup_batch *b);
/* The first record at or after a time, local or remote. Without one, offset and found_ms stay unchanged. */
int lookup_time(struct part *p, int64_t time_ms, int64_t *offset, int64_t *found_ms) MUST_USE;
/* The same for the largest timestamp. */
int lookup_max_time(struct part *p, int64_t *offset, int64_t *found_ms) MUST_USE;

#endif
