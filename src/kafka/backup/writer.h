/* Adds to a backup. The caller owns the point, and changes it to follow the cluster:
 *
 *     backup_writer_open(&w, &arena, &point, why);          where the last run has left it
 *     backup_writer_add(&w, &partition, batches, why);      for each fetch
 *     backup_writer_commit(&w, &point, true, why);
 *
 * After an error, the point is ahead of the store. Close the writer, and open it again. */
#ifndef MOLDAU_BACKUP_WRITER_H
#define MOLDAU_BACKUP_WRITER_H

#include "backup/format.h"

/* Stores packs while the writer goes on. */
struct backup_uploader {
    /* Takes the contents of pack, and leaves it empty. It may return the error of an earlier pack. */
    int (*start)(struct backup_uploader *u, struct backup_key key, struct strbuf *pack, struct strbuf *why);
    /* Returns when no pack is under way. */
    int (*finish)(struct backup_uploader *u, struct strbuf *why);
};

struct backup_writer {
    /* ---- set by the caller; zero the rest ---- */
    struct store *store;
    struct os *os;                    /* for entropy; may be NULL outside the simulator */
    struct backup_uploader *uploader; /* NULL: each pack is stored before the writer goes on */
    size_t pack_bytes;                /* 0 means 8 MiB */
    /* ---- may be read ---- */
    int64_t step;  /* the next one */
    int64_t bytes; /* of all batches added */
    struct i64s progress;       /* the steps whose progress objects may exist */
    struct backup_entry newest; /* of the points; its step is 0 if there is none */
    /* ---- private ---- */
    struct kp_backup_index index;
    struct kp_backup_index_pack pack;
    struct kp_backup_index_event *events;
    int packs_cap, chunks_cap, events_cap;
    int64_t entries;
    struct arena arena;
    struct strbuf pack_data;
    bool swept;
};

/* Fills point with the newest state, in the arena. For a new backup, that has a new id and no topics. */
int backup_writer_open(struct backup_writer *w, struct arena *a, struct kp_backup_point *point,
                       struct strbuf *why) MUST_USE;
void backup_writer_close(struct backup_writer *w);
/* Starts a new, empty history for a partition. */
void backup_stream_start(struct backup_writer *w, struct kp_backup_point_partition *p, int64_t offset,
                         int64_t now_ms);
/* Follows the source's log start offset, and counts what it removed before it was copied. */
void backup_stream_trim(struct kp_backup_point_partition *p, int64_t start_offset);
/* Adds the whole batches that a fetch at p->copied_offset has returned, and advances that offset. Returns
 * ERR_CORRUPT_MESSAGE, and adds nothing, if one is damaged or out of order. */
int backup_writer_add(struct backup_writer *w, struct kp_backup_point_partition *p, struct slice batches,
                      struct strbuf *why) MUST_USE;
/* Ends the current pack. A pack is deleted only as a whole, so it should hold records that expire together.
 */
int backup_writer_end_pack(struct backup_writer *w, struct strbuf *why) MUST_USE;
/* Whether so much has been added that it is time to commit the progress. */
bool backup_writer_is_full(const struct backup_writer *w);
/* Makes everything durable, as a point if `finished` and otherwise as progress. The topics must be sorted by
 * name. Returns ERR_EXISTS if another process is writing to this backup. */
int backup_writer_commit(struct backup_writer *w, const struct kp_backup_point *point, bool finished,
                         struct strbuf *why) MUST_USE;

#endif
