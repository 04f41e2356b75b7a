/* Whether a log is still the one that was read. A log can lose its tail and give those offsets to other
 * records: with a new leader epoch after an unclean election, and without one after a power loss or if a
 * broker's directory is put back. Backups, archives, mirrors and listeners therefore keep marks of what they
 * have read, and fetch those offsets again. A mark that is still there vouches for all before it. Pure. */
#ifndef MOLDAU_STATE_MARK_H
#define MOLDAU_STATE_MARK_H

#include "kp/batch_head.h"

enum mark_result {
    MARK_UNCHECKED,
    MARK_DUE,     /* its owner has yet to fetch it */
    MARK_SAME,    /* or below the log's start, where nothing is left to miss */
    MARK_UNKNOWN, /* as when compaction has removed it, or has removed what took its place */
    MARK_LOST,
};

/* A batch; or a record, for a reader that sees no batches. */
struct mark {
    int64_t offset;    /* of the record, or the batch's last */
    int64_t time_ms;   /* the latest timestamp in the batch, or among all records that were read */
    int32_t epoch;     /* -1: unknown */
    uint32_t crc;      /* 0: unknown */
    int32_t offsets_n; /* that the batch covers; 0: unknown */
    enum mark_result result;
    bool cleaned; /* compaction had changed the batch, so another replica may have it with another checksum */
};

struct mark mark_of_batch(const struct batch_head *h);
/* Whether compaction has changed the batch, and with it the checksum. */
bool mark_batch_is_cleaned(const struct batch_head *h);
/* A mark that also holds in other replicas and copies, which may be compacted less. */
struct mark mark_of_copied_batch(const struct batch_head *h);
/* h is the first batch that a fetch at the mark's offset returns. */
enum mark_result mark_compare_batch(const struct mark *m, const struct batch_head *h);

uint32_t mark_record_crc(int64_t time_ms, struct slice key, struct slice value);
/* These compare a record's mark with such a batch, which must be whole. mark_compare_record needs the codecs.
 * mark_compare_times does not, and takes new records for the old ones unless their timestamps are later. */
typedef enum mark_result mark_compare_cb(const struct mark *m, const uint8_t *batch,
                                         const struct batch_head *h);
mark_compare_cb mark_compare_record, mark_compare_times;

/* A leader's response to OffsetForLeaderEpoch. Either member is -1 if it does not know. */
struct mark_epoch_end {
    int32_t epoch;
    int64_t offset;
};
/* Whether the leader lacks a part of the log up to `end`, which was seen in `epoch` (KIP-320). That is -1 if
 * it may have no records. */
bool mark_epoch_is_lost(int32_t epoch, int64_t end, struct mark_epoch_end leader);

/* Those of one partition, by rising offsets. */
struct marks {
    struct mark *v;
    int n, cap;
};
/* Does nothing unless it lies behind the last one. */
void marks_add(struct marks *m, struct mark mark);
/* Drops marks so that their number grows only with the logarithm of the partition's length. */
void marks_thin(struct marks *m);
/* Returns the number of leading marks that are known to be in a log with this end, and sets *lost if a later
 * one is known not to be. */
int marks_shared(const struct marks *m, int64_t end, bool *lost);

#endif
