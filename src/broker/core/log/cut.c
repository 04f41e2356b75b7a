#include "log/log_int.h"

static int drop_segment(struct log *l, int64_t base_offset)
{
    static const char *const suffixes[] = {"log", "index", "timeindex", "txnindex", "snapshot"};
    int rc = 0;
    for (size_t k = 0; k < NELEMS(suffixes) && rc == 0; k++) rc = log_drop_file(l, base_offset, suffixes[k]);
    return rc;
}

/* A log that is cut leaves the journal, so the records that stay must be durable without it. Unless the log
 * has rolled since its last sync, the cut itself sees to that. */
static int sync_journaled(struct log *l)
{
    if (l->journal_offset <= l->synced_offset || log_active(l)->base_offset < l->synced_offset) return 0;
    int64_t from = log_seg_of(l, l->synced_offset)->base_offset;
    for (int i = 0; i < l->segs_n && l->segs[i]->base_offset < l->journal_offset; i++) {
        struct log_seg *s = l->segs[i];
        if (s->base_offset >= from && (log_seg_open(s) || log_seg_sync(s))) return ERR_IO;
    }
    return os_fsync_dir(l->os, l->dir) ? ERR_IO : 0; /* after a passing error, the log would be reopened */
}

int log_cut(struct log *l, int64_t offset)
{
    struct log_range r;
    int last = l->segs_n - 1, n = last;
    int rc = sync_journaled(l);
    if (rc == 0) rc = log_read(l, offset, l->end_offset, 1, true, &r);
    if (rc) return rc;
    /* The cut takes a whole batch, so the last epoch before the offset may lose all its records too. */
    l->epoch_kept = (int32_t)min_i64(l->epoch_kept, log_epoch_of(l, offset - 1) - 1);
    log_inventory_narrow(l, 0, offset);
    /* An empty segment goes, too, if it begins behind the cut: its name says where the log ends. The newest
     * first, so what a crash leaves is a log without a gap. */
    for (; rc == 0 && n > 0 && l->segs[n]->base_offset > offset; n--)
        rc = drop_segment(l, l->segs[n]->base_offset);
    /* Other records will stand there. A loss of power must not leave a mixture of both, which could pass for
     * a sound log. */
    if (rc == 0 && r.seg == l->segs[n]) rc = log_seg_truncate(r.seg, r.pos);
    if (rc == 0 && (n < last || l->keeps_inventory)) rc = os_fsync_dir(l->os, l->dir);
    if (r.seg) log_seg_put(r.seg);
    return rc;
}
