/* The objects of a backup, and their names. docs/FORMATS.md has the bytes.
 *
 *   data/N/RUN-K     a pack: chunks of record batches, as the source sent them
 *   index/N          what the packs of step N contain
 *   points/N-TIME    the cluster's state after step N, which can be restored
 *   progress/N       the same for a run that has not finished, which can only be continued
 *
 * Invariants
 * 1. No object is ever changed. A step writes its packs, then its index, then its point or progress, so
 * whatever an object refers to is durable before it.
 * 2. Only one writer can create index/N. The other objects of a step belong to that writer.
 * 3. A stream is one history of a partition. Its chunks follow each other in the order of steps and packs,
 * and cover the offsets from its start to its copied offset without a hole. */
#ifndef MOLDAU_BACKUP_FORMAT_H
#define MOLDAU_BACKUP_FORMAT_H

#include "base/i64s.h"
#include "base/map.h"
#include "kp/backup_index.h"
#include "kp/backup_point.h"
#include "kp/batch_head.h"
#include "store/store.h"

enum { BACKUP_ABORT, BACKUP_COMMIT, BACKUP_RECORDS }; /* the kinds of events */

struct backup_key {
    char text[96];
};
struct backup_key backup_key_of_index(int64_t step);
struct backup_key backup_key_of_progress(int64_t step);
struct backup_key backup_key_of_packs(int64_t step); /* their prefix */
struct backup_key backup_key_of_pack(int64_t step, int64_t run, int32_t pack);

/* A backup's steps, from the names of its objects. Zero it before the first use. */
struct backup_catalog {
    struct backup_entry {
        int64_t step, time_ms;
    } * points;
    size_t points_n;
    struct i64s indexes, progress; /* all three are sorted by step */
};
struct backup_key backup_key_of_point(struct backup_entry e);
int backup_catalog_read(struct store *s, struct backup_catalog *c, struct strbuf *why) MUST_USE;
/* The same, but a store without a point is an error. */
int backup_catalog_require(struct store *s, struct backup_catalog *c, struct strbuf *why) MUST_USE;
void backup_catalog_fini(struct backup_catalog *c);

void backup_point_encode(const struct kp_backup_point *point, struct kp_writer *out);
void backup_index_encode(const struct kp_backup_index *index, struct kp_writer *out);
/* The results point into bytes and the arena. The errors are ERR_FORMAT and ERR_UNSUPPORTED_VERSION, and
 * *problem then completes a sentence about the object. */
int backup_point_decode(struct slice bytes, struct arena *a, struct kp_backup_point *out,
                        const char **problem) MUST_USE;
int backup_index_decode(struct slice bytes, struct arena *a, struct kp_backup_index *out,
                        const char **problem) MUST_USE;

/* These read and decode into the arena. */
int backup_point_read(struct store *s, struct backup_key key, struct arena *a, struct kp_backup_point *out,
                      struct strbuf *why) MUST_USE;
int backup_index_read(struct store *s, int64_t step, struct arena *a, struct kp_backup_index *out,
                      struct strbuf *why) MUST_USE;

/* A pack, as its index describes it. */
struct backup_pack {
    int64_t step, run;
    int32_t number;
    const struct kp_backup_index_chunk *chunks;
    int32_t chunks_n;
};
typedef int backup_pack_cb(void *arg, const struct backup_pack *pack, struct strbuf *why);
/* Calls back for each pack of the steps from first to last, in order, until a call fails. An index
 * that has gone since the listing has probably expired, and is skipped: if it is needed, it leaves a hole. */
int backup_packs_visit(struct store *s, const struct backup_catalog *c, int64_t first, int64_t last,
                       backup_pack_cb *cb, void *arg, struct strbuf *why) MUST_USE;
/* Reads the chunks from first to last into out, and verifies their checksums. */
int backup_chunks_read(struct store *s, const struct backup_pack *pack, int32_t first, int32_t last,
                       struct strbuf *out, struct strbuf *why) MUST_USE;

/* Whether an error of these functions means damage. Others, such as an unreachable store, say nothing about
 * the backup. */
bool backup_error_is_damage(int rc);

struct backup_presence {
    int32_t chunks_n; /* the store has this many of the pack's first chunks */
    const char *loss; /* a clause that says why it lacks the others; NULL: it has all */
};
/* Call it after reading the catalog, so that the packs of all its indexes are listed. */
int backup_packs_list(struct store *s, struct store_listing *out, struct strbuf *why) MUST_USE;
/* Compares a pack with that listing. It reads only a pack that is too long, whose chunks may be intact. */
int backup_pack_presence(struct store *s, const struct store_listing *packs, const struct backup_pack *pack,
                         struct arena *a, struct backup_presence *out, struct strbuf *why) MUST_USE;

/* Whether compaction has removed records between this offset and the end of the batch. */
static inline bool backup_batch_has_holes(const struct batch_head *h, int64_t from_offset)
{
    return h->base_offset > from_offset || h->count <= h->last_offset - h->base_offset;
}

/* Fills an empty map with a point's partitions, for backup_stream_find. */
void backup_streams_map(const struct kp_backup_point *point, struct map *out);
struct kp_backup_point_partition *backup_stream_find(const struct map *streams, int64_t stream);

#endif
