#include "server/recover.h"
#include "controller/stored.h"
#include "ctl/snapshot.h"
#include "log/log.h"
#include "part/dir.h"
#include "controller/commit_mark.h"

#include <stdio.h>

struct reading {
    struct recover_copy *copy;
    int64_t from; /* the snapshot has the records below */
    char why[IMAGE_WHY_BYTES];
};

static int record_apply(void *arg, struct slice value, int64_t offset, int control)
{
    struct reading *x = arg;
    return control >= 0 || offset < x->from ? 0 : image_apply(&x->copy->image, value, offset, x->why);
}

static int batch_apply(void *arg, const uint8_t *batch, const struct batch_head *h)
{
    struct reading *x = arg;
    x->copy->end_offset = h->last_offset + 1;
    x->copy->epoch = h->leader_epoch;
    x->copy->last_ms = h->max_time_ms;
    return ctl_each(slice_of(batch, (size_t)h->bytes), record_apply, x);
}

static const char *snapshot_path(struct arena *a, const char *dir, int64_t end_offset, int32_t epoch)
{
    char name[SNAPSHOT_NAME_BYTES];
    snapshot_name(end_offset, epoch, name);
    return arena_printf(a, "%s/%s", dir, name);
}

int recover_read(struct os *os, const char *dir, struct recover_copy *out, struct strbuf *why)
{
    struct reading x = {.copy = out};
    struct log_peek_bad bad = {0};
    struct strbuf bytes = {0};
    struct arena a = {0};
    int64_t start = -1, end;
    *out = (struct recover_copy){0};
    image_init(&out->image);
    struct stored_snapshot snapshot;
    int rc = stored_newest_snapshot(os, dir, &snapshot);
    out->end_offset = snapshot.end_offset;
    out->epoch = snapshot.epoch;
    if (rc == 0 && out->end_offset)
        rc =
            os_read_file(os, snapshot_path(&a, dir, out->end_offset, out->epoch), SNAPSHOT_BYTES_MAX, &bytes);
    if (rc == 0 && out->end_offset)
        rc = snapshot_read(strbuf_slice(&bytes), &out->last_ms, record_apply, &x, x.why);
    x.from = out->end_offset;
    if (rc == 0) rc = log_peek(os, dir, x.from, batch_apply, &x, &start, &end, &bad);
    strbuf_fini(&bytes);
    arena_fini(&a);
    const char *problem = rc               ? (x.why[0] ? x.why : os_why())
                          : start > x.from ? "the log's first records are missing"
                          : out->end_offset < snapshot.skipped_offset
                              ? "its newest snapshot is damaged, and the log ends before it"
                          : bad.why && bad.sound_behind > UNSYNCED_BATCHES_MAX
                              ? "the log is damaged before its end"
                              : NULL;
    if (!problem) return 0;
    strbuf_printf(why, "cannot read %s: %s", dir, problem);
    return rc ? rc : ERR_FORMAT;
}

int64_t recover_committed_offset(struct os *os, const char *log_dir, const char *cluster_id)
{
    struct node node = {.meta_dir = (char *)(uintptr_t)log_dir};
    snprintf(node.cluster_id, sizeof node.cluster_id, "%s", cluster_id);
    return commit_mark_read(os, &node, COMMIT_MARK_FILE).offset;
}

struct saving {
    struct os *os;
    const char *from, *to;
    struct arena arena;
};

static int file_save(void *arg, const char *name, bool is_dir)
{
    struct saving *x = arg;
    struct strbuf bytes = {0};
    if (is_dir) return 0;
    int rc = os_read_file(x->os, arena_printf(&x->arena, "%s/%s", x->from, name), INT32_MAX, &bytes);
    if (rc == 0)
        rc = os_write_file_atomic(x->os, arena_printf(&x->arena, "%s/%s", x->to, name), bytes.s, bytes.n);
    strbuf_fini(&bytes);
    return rc;
}

int recover_save(struct os *os, const char *dir, char **saved)
{
    *saved = part_dir_other_name(os, dir, strlen(dir), "stray"); /* a name that Apache Kafka tolerates */
    struct saving x = {.os = os, .from = dir, .to = *saved};
    int rc = os_mkdir_p(os, dir);
    if (rc == 0) rc = os_mkdir_p(os, x.to);
    if (rc == 0) rc = os_list_dir(os, dir, file_save, &x);
    if (rc == 0) rc = os_fsync_dir(os, arena_printf(&x.arena, "%s/..", x.to));
    arena_fini(&x.arena);
    return rc;
}

static int image_recover(struct recover_copy *copy, struct ids lost, struct ctl_records *out,
                         struct strbuf *why)
{
    char problem[IMAGE_WHY_BYTES] = "its epochs, offsets or producer ids are used up";
    bool has_room = copy->epoch < INT32_MAX - 2 * RECOVERY_EPOCH_LEAP && copy->end_offset < INT64_MAX / 8;
    int rc = has_room ? ctl_recover(&copy->image, lost, out) : ERR_FORMAT;
    for (int i = 0; rc == 0 && i < out->n; i++)
        rc = image_apply(&copy->image, ctl_record(out, i), copy->end_offset + i, problem);
    if (rc) strbuf_printf(why, "cannot recover the metadata: %s", problem);
    ctl_records_cut(out, 0);
    if (rc == 0) image_write(&copy->image, out);
    return rc;
}

int recover_write(struct os *os, const char *dir, struct recover_copy *copy, const struct quorum *voters,
                  struct ids lost, struct strbuf *why)
{
    struct ctl_records rs;
    struct kp_writer bytes = {0};
    struct arena a = {0};
    ctl_records_init(&rs);
    int rc = image_recover(copy, lost, &rs, why);
    if (rc == 0) {
        int32_t epoch = copy->epoch + RECOVERY_EPOCH_LEAP;
        int64_t end_offset = (recoveries_before(copy->end_offset) + 1) << RECOVERY_OFFSET_BITS;
        snapshot_write(&rs, voters, epoch, copy->last_ms, copy->last_ms, &bytes);
        /* A start prefers this snapshot to the log and to quorum-state, so it alone is the switch. */
        rc = os_write_file_atomic(os, snapshot_path(&a, dir, end_offset, epoch), bytes.p, bytes.n);
        if (rc == 0) rc = log_wipe(os, dir);
        if (rc == 0) rc = os_fsync_dir(os, dir);
        static const char *const marks[] = {COMMIT_MARK_FILE, COMMIT_MARK_SOLE_FILE};
        for (size_t i = 0; i < NELEMS(marks) && rc == 0; i++)
            if ((rc = os_unlink(os, arena_printf(&a, "%s/../%s", dir, marks[i]))) == ERR_NOENT) rc = 0;
        if (rc) strbuf_printf(why, "cannot write to %s: %s", dir, os_why());
    }
    ctl_records_fini(&rs);
    kp_writer_fini(&bytes);
    arena_fini(&a);
    return rc;
}
