#include "log/log_int.h"

static int drop_segment(struct log *l, int64_t base_offset)
{
    static const char *const suffixes[] = {"log", "index", "timeindex", "txnindex", "snapshot"};
    int rc = 0;
    for (size_t k = 0; k < NELEMS(suffixes) && rc == 0; k++) rc = log_drop_file(l, base_offset, suffixes[k]);
    return rc;
}

int log_cut(struct log *l, int64_t offset)
{
    struct log_range r;
    int last = l->segs_n - 1, n = last;
    int rc = log_read(l, offset, l->end_offset, 1, true, &r);
    if (rc) return rc;
    /* An empty segment goes, too, if it begins behind the cut: its name says where the log ends. The newest
     * first, so what a crash leaves is a log without a gap. */
    for (; rc == 0 && n > 0 && l->segs[n]->base_offset > offset; n--)
        rc = drop_segment(l, l->segs[n]->base_offset);
    /* Other records will stand there. A loss of power must not leave a mixture of both, which could pass for
     * a sound log. */
    if (rc == 0 && r.seg == l->segs[n]) rc = log_seg_truncate(r.seg, r.pos);
    if (rc == 0 && n < last) rc = os_fsync_dir(l->os, l->dir);
    if (r.seg) log_seg_put(r.seg);
    return rc;
}
