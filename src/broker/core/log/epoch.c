/* The leader epochs of a log (KIP-101): where each begins, in memory and in its checkpoint file.
 *
 * Invariants
 * 1. Epochs and their start offsets grow.
 * 2. epochs_dirty: the file does not say what the memory does. What it surely says is told by epoch_kept. */
#include "log/log_int.h"
#include "base/grow.h"
#include "base/strbuf.h"

#include <stdio.h>

void log_note_epoch(struct log *l, int32_t epoch, int64_t start_offset)
{
    if (epoch <= (l->epochs_n ? l->epochs[l->epochs_n - 1].epoch : -1)) return;
    l->epochs = grown(l->epochs, l->epochs_n, &l->epochs_cap, sizeof *l->epochs);
    l->epochs[l->epochs_n++] = (struct log_epoch){epoch, start_offset};
    l->epochs_dirty = true;
}

static void epochs_drop_last(struct log *l)
{
    l->epochs_n--;
    l->epochs_dirty = true;
    l->epoch_kept = (int32_t)min_i64(l->epoch_kept, l->epochs_n ? l->epochs[l->epochs_n - 1].epoch : -1);
}

void log_cut_epochs(struct log *l, int64_t offset)
{
    while (l->epochs_n && l->epochs[l->epochs_n - 1].start_offset >= offset) epochs_drop_last(l);
}

bool log_epoch_is_unrecorded(const struct log *l, const struct batch_head *h)
{
    if (!l->last_epoch_sure || h->leader_epoch < 0 || h->base_offset < l->start_offset) return false;
    int64_t last = l->inventory.next_epoch - 1;
    if (h->leader_epoch < last) return h->base_offset >= l->inventory.last_epoch_from;
    /* The checkpoint has a later epoch if the inventory is an older copy. */
    return h->leader_epoch > last && log_epoch_of(l, h->base_offset) != h->leader_epoch;
}

/* The file lacks the epochs that began since it was written, and still has those that were cut since. Where
 * the inventory confirms it, the batch is wrong instead: its checksum does not cover the epoch. */
void log_fit_epochs(struct log *l, const struct batch_head *h)
{
    bool trimmed =
        l->epochs_n && h->base_offset < l->epochs[0].start_offset && h->leader_epoch <= l->epochs[0].epoch;
    /* No deletion has moved the first epoch's start past a batch that is still part of the log. */
    if (trimmed && !l->epochs_sure && h->leader_epoch == l->epochs[0].epoch &&
        h->base_offset >= l->start_offset)
        trimmed = false;
    if (h->leader_epoch < 0 || trimmed || log_epoch_of(l, h->base_offset) == h->leader_epoch) return;
    bool listed =
        h->leader_epoch <= l->inventory.epoch || log_epoch_of(l, h->base_offset) < l->inventory.epoch;
    if (l->epochs_sure == EPOCHS_ALL || (l->epochs_sure == EPOCHS_LISTED && listed) ||
        log_epoch_is_unrecorded(l, h)) {
        l->findings.misfit_below = max_i64(l->findings.misfit_below, h->last_offset + 1);
        return;
    }
    log_cut_epochs(l, h->base_offset);
    while (l->epochs_n && l->epochs[l->epochs_n - 1].epoch > h->leader_epoch) epochs_drop_last(l);
    if (log_epoch_of(l, h->base_offset) == h->leader_epoch) return;
    log_note_epoch(l, h->leader_epoch, h->base_offset);
    if (h->last_offset >= l->start_offset) l->epochs_missed = min_i64(l->epochs_missed, h->base_offset);
}

void log_trim_epochs(struct log *l, int64_t start_offset)
{
    int gone = 0;
    while (gone + 1 < l->epochs_n && l->epochs[gone + 1].start_offset <= start_offset) gone++;
    if (gone) memmove(l->epochs, l->epochs + gone, (size_t)(l->epochs_n - gone) * sizeof *l->epochs);
    l->epochs_n -= gone;
    if (l->epochs_n && l->epochs[0].start_offset < start_offset) l->epochs[0].start_offset = start_offset;
    l->epochs_dirty = true;
}

const struct log_epoch *log_epochs(const struct log *l, int *n)
{
    *n = l->epochs_n;
    return l->epochs;
}

void log_epochs_below(const struct log *l, int64_t offset, struct strbuf *out)
{
    int n = l->epochs_n;
    while (n > 0 && l->epochs[n - 1].start_offset >= offset) n--;
    strbuf_printf(out, "0\n%d\n", n);
    for (int i = 0; i < n; i++)
        strbuf_printf(out, "%d %lld\n", l->epochs[i].epoch, (long long)l->epochs[i].start_offset);
}

void log_epochs_take(struct log *l, struct strbuf *out)
{
    log_epochs_below(l, INT64_MAX, out);
    l->epochs_dirty = false;
}

int log_write_epochs(struct log *l, int (*write)(struct os *os, const char *path, const void *p, size_t n))
{
    if (!l->epochs_dirty) return 0;
    struct strbuf b;
    char path[LOG_PATH_MAX];
    strbuf_init(&b);
    log_epochs_take(l, &b);
    snprintf(path, sizeof path, "%s/" LOG_EPOCHS_FILE, l->dir);
    int rc = write(l->os, path, b.s, b.n);
    strbuf_fini(&b);
    if (rc) l->epochs_dirty = true;
    else l->epoch_kept = l->epochs_n ? l->epochs[l->epochs_n - 1].epoch : -1;
    return rc;
}

void log_end_of_epoch(const struct log *l, int32_t epoch, int32_t *epoch_out, int64_t *end_offset)
{
    *epoch_out = -1;
    *end_offset = -1;
    if (l->epochs_n == 0 || epoch == -1) return;
    if (epoch == l->epochs[l->epochs_n - 1].epoch) {
        *epoch_out = epoch;
        *end_offset = l->end_offset;
        return;
    }
    if (epoch > l->epochs[l->epochs_n - 1].epoch) return;
    int i = 0; /* the first known epoch above the asked one: its start is the end */
    while (l->epochs[i].epoch <= epoch) i++;
    *epoch_out = i ? l->epochs[i - 1].epoch : epoch;
    *end_offset = l->epochs[i].start_offset;
}

int32_t log_epoch_of(const struct log *l, int64_t offset)
{
    int low = 0, high = l->epochs_n; /* the first epoch that begins after offset lies between them */
    while (low < high) {
        int middle = low + (high - low) / 2;
        if (l->epochs[middle].start_offset <= offset) low = middle + 1;
        else high = middle;
    }
    return low ? l->epochs[low - 1].epoch : -1;
}
