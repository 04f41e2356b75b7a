#include "log/inventory.h"
#include "base/hash.h"
#include "base/logline.h"
#include "base/text.h"
#include "log/log_int.h"

#include <stdio.h>
#include <stdlib.h>

#define NAME_BYTES 320

/* ---- the name ---- */
#define FIELDS_OF(x)                                                                                         \
    {                                                                                                        \
        &(x)->start, &(x)->clean, &(x)->suspect, &(x)->adopted, &(x)->first, &(x)->end, &(x)->segments_sum,  \
            &(x)->swapped_sum, &(x)->txns_sum, &(x)->epochs_from, &(x)->epoch, &(x)->epochs_sum,             \
            &(x)->purged, &(x)->next_epoch, &(x)->last_epoch_from                                            \
    }

static void name_format(const struct log_inventory *x, char name[NAME_BYTES])
{
    const int64_t *const fields[] = FIELDS_OF(x);
    int n = snprintf(name, NAME_BYTES, LOG_INVENTORY_PREFIX);
    for (size_t i = 0; i < NELEMS(fields); i++)
        n += snprintf(name + n, (size_t)(NAME_BYTES - n), "_%lld", (long long)*fields[i]);
    snprintf(name + n, (size_t)(NAME_BYTES - n), "_%08x.deleted", crc32c(0, name, (size_t)n));
}

static bool name_parse(const char *name, struct log_inventory *x)
{
    int64_t *const fields[] = FIELDS_OF(x);
    char again[NAME_BYTES];
    if (strncmp(name, LOG_INVENTORY_PREFIX, strlen(LOG_INVENTORY_PREFIX)) != 0) return false;
    const char *at = name + strlen(LOG_INVENTORY_PREFIX);
    for (size_t i = 0; i < NELEMS(fields); i++) {
        if (*at++ != '_') return false;
        *fields[i] = text_take_i64(&at, 0);
    }
    name_format(x, again);
    return strcmp(name, again) == 0 && x->start >= 0 && x->start < INT64_MAX;
}

static void path_format(const struct log *l, const struct log_inventory *x, char path[LOG_PATH_MAX])
{
    char name[NAME_BYTES];
    name_format(x, name);
    snprintf(path, LOG_PATH_MAX, "%s/%s", l->dir, name);
}

bool log_inventory_is_named(const struct log *l, const char *name)
{
    struct log_inventory x;
    return l->has_inventory && name_parse(name, &x) && memcmp(&x, &l->inventory, sizeof x) == 0;
}

/* There are several if an older copy of the directory was restored into it. */
int log_inventory_note_file(void *log, const char *name, bool is_dir)
{
    struct log *l = log;
    struct log_inventory x;
    if (is_dir || !name_parse(name, &x)) return 0;
    const struct log_inventory *best = &l->inventory;
    bool same_range = x.end == best->end && x.start == best->start;
    bool newer = same_range ? x.next_epoch > best->next_epoch : x.end > best->end || x.start > best->start;
    if (!l->has_inventory || newer) l->inventory = x;
    l->has_inventory = true;
    return 0;
}

/* ---- checksums ---- */
static uint32_t pair_sum(int64_t a, int64_t b)
{
    uint8_t bytes[16];
    store_be64(bytes, (uint64_t)a);
    store_be64(bytes + 8, (uint64_t)b);
    return crc32c(0, bytes, sizeof bytes);
}

/* Covers the base offsets and sizes of the segments that begin at or after `from`, and before `to`. */
static uint32_t segments_sum(const struct log *l, int64_t from, int64_t to)
{
    uint32_t sum = 0;
    for (int i = 0; i < l->segs_n && l->segs[i]->base_offset < to; i++)
        if (l->segs[i]->base_offset >= from) sum += pair_sum(l->segs[i]->base_offset, l->segs[i]->size);
    return sum;
}

static uint32_t txns_sum(const struct log *l, const struct log_inventory *x)
{
    uint32_t sum = 0;
    for (int i = 0; i < l->segs_n && l->segs[i]->base_offset < x->end; i++)
        if (l->segs[i]->base_offset >= x->first && l->segs[i]->txn_n)
            sum += pair_sum(l->segs[i]->base_offset, l->segs[i]->txn_crc);
    return sum;
}

/* The file may still have epochs that ended below epochs_from, and already have later ones. */
static uint32_t epochs_sum(const struct log *l, const struct log_inventory *x)
{
    uint32_t sum = 0;
    for (int i = 0; i < l->epochs_n && l->epochs[i].epoch <= x->epoch; i++) {
        const struct log_epoch *e = &l->epochs[i];
        bool ended = e->epoch < x->epoch && i + 1 < l->epochs_n && e[1].start_offset <= x->epochs_from;
        if (!ended) sum += pair_sum(e->epoch, max_i64(e->start_offset, x->epochs_from));
    }
    return sum;
}

/* ---- keeping it ---- */
static int64_t epoch_after_last(const struct log *l)
{
    return l->epochs_fell ? 0 : (int64_t)log_last_epoch(l) + 1;
}

static void lists_make(const struct log *l, int64_t from, int64_t to, struct log_inventory *x)
{
    int64_t synced = min_i64(max_i64(l->synced_offset, l->inventory.end), to);
    x->first = log_seg_of(l, max_i64(from, l->start_offset))->base_offset;
    x->end = max_i64(x->first, log_seg_of(l, synced)->base_offset);
    uint32_t sum = segments_sum(l, x->first, x->end);
    x->segments_sum = sum;
    if (l->swap.to) sum -= segments_sum(l, max_i64(l->swap.from, x->first), min_i64(l->swap.to, x->end));
    if (l->swap.to && l->swap.from >= x->first) sum += pair_sum(l->swap.from, l->swap.size);
    x->swapped_sum = sum;
    x->txns_sum = txns_sum(l, x);

    x->epoch = -1;
    for (int i = 0; i < l->epochs_n && l->epochs[i].epoch <= l->epoch_kept; i++)
        if (l->epochs[i].start_offset < synced) x->epoch = l->epochs[i].epoch;
    x->epochs_from = x->epoch < 0 ? 0 : l->epochs[0].start_offset;
    x->epochs_sum = epochs_sum(l, x);
}

int log_inventory_remove(struct log *l)
{
    if (!l->has_inventory) return 0;
    char path[LOG_PATH_MAX]; /* not before: the build zeroes it, and every append comes here */
    path_format(l, &l->inventory, path);
    int rc = os_unlink(l->os, path);
    if (rc && rc != ERR_NOENT) {
        logline(LOG_WARN, path, "cannot remove it: %s; the next start may report damage", os_why());
        return rc;
    }
    l->has_inventory = false;
    l->names_made++; /* invariant 5: it must not come back beside synced batches of a later epoch */
    return 0;
}

static void inventory_store(struct log *l, const struct log_inventory *x)
{
    char from[LOG_PATH_MAX], to[LOG_PATH_MAX];
    path_format(l, &l->inventory, from);
    path_format(l, x, to);
    if (l->has_inventory && x->next_epoch != l->inventory.next_epoch) l->names_made++; /* invariant 5 */
    if (!l->has_inventory || os_rename(l->os, from, to)) {
        if (log_inventory_remove(l)) return;
        int fd = os_open(l->os, to, OS_WRITE | OS_CREATE); /* after a failure, the next update tries again */
        if (fd >= 0) os_close(l->os, fd);
        l->has_inventory = fd >= 0;
    }
    l->inventory = *x;
}

static bool is_deferred(const struct log *l)
{
    return !l->has_inventory && l->is_sole && l->segs_n == 1 && l->segs[0]->base_offset == 0 &&
           l->start_offset == 0;
}

void log_inventory_narrow(struct log *l, int64_t from, int64_t to)
{
    struct log_inventory x = l->inventory;
    if (!l->keeps_inventory || l->faulted || (!l->has_inventory && !l->end_offset) || is_deferred(l)) return;
    if (l->findings.lost_start < 0) x.start = max_i64(l->start_offset, log_inventory_former_start(l));
    x.clean = min_i64(l->clean_offset, to);
    x.purged = l->purge_point;
    x.next_epoch = epoch_after_last(l);
    x.last_epoch_from = l->epochs_n ? l->epochs[l->epochs_n - 1].start_offset : 0;
    x.suspect = -1;
    for (int i = l->segs_n - 1; i >= 0; i--)
        if (l->segs[i]->bad_pos >= 0) x.suspect = l->segs[i]->base_offset;
    if (!l->findings.disputed) lists_make(l, from, to, &x);
    else if (to < x.end) x.end = to;
    if (!l->has_inventory || memcmp(&x, &l->inventory, sizeof x) != 0) inventory_store(l, &x);
}

void log_inventory_update(struct log *l)
{
    log_inventory_narrow(l, 0, INT64_MAX);
}

int log_inventory_admit_epoch(struct log *l)
{
    if (!l->keeps_inventory) return log_inventory_remove(l);
    if (is_deferred(l) || l->inventory.next_epoch == epoch_after_last(l)) return 0;
    log_inventory_update(l);
    return l->inventory.next_epoch == epoch_after_last(l) ? 0 : ERR_IO;
}

void log_inventory_touch(struct log *l)
{
    char path[LOG_PATH_MAX];
    if (!l->has_inventory || l->touched_offset == l->flushed_offset) return;
    path_format(l, &l->inventory, path);
    int fd = os_open(l->os, path, OS_WRITE | OS_CREATE | OS_TRUNCATE);
    if (fd < 0) return;
    os_close(l->os, fd);
    l->touched_offset = l->flushed_offset;
}

void log_inventory_begin(struct log *l, bool is_sole)
{
    l->is_sole = is_sole;
    if (!l->has_inventory) log_inventory_update(l);
}

void log_inventory_accept(struct log *l)
{
    l->findings = (struct log_findings){.lost_start = -1};
    log_inventory_update(l);
}

const struct log_findings *log_findings(const struct log *l)
{
    return &l->findings;
}

bool log_has_inventory(const struct log *l)
{
    return l->has_inventory;
}

int64_t log_inventory_former_start(const struct log *l)
{
    return min_i64(l->former_start, l->segs[0]->base_offset);
}

void log_inventory_drop_former_start(struct log *l)
{
    if (!l->former_start) return;
    l->former_start = 0;
    log_inventory_update(l);
}

int64_t log_inventory_limit_clean(const struct log *l, int64_t offset)
{
    return l->has_inventory ? min_i64(offset, l->inventory.clean) : offset;
}

int64_t log_inventory_purge_point(const struct log *l)
{
    return l->purge_point;
}

void log_inventory_note_purge(struct log *l, int64_t purge_point)
{
    if (purge_point == l->purge_point) return;
    l->purge_point = purge_point;
    log_inventory_update(l);
}

/* ---- comparing it with the files ---- */
bool log_inventory_has_epochs(const struct log *l)
{
    return !l->has_inventory || l->inventory.epoch < 0 ||
           epochs_sum(l, &l->inventory) == l->inventory.epochs_sum;
}

bool log_inventory_has_txns(const struct log *l)
{
    return !l->has_inventory || l->findings.disputed || txns_sum(l, &l->inventory) == l->inventory.txns_sum;
}

/* Reads segment i from a position, and fences it where it is damaged or ends too early. Returns 1 if it did.
 */
static int segment_check(struct log *l, int i, int64_t pos, bool may_lack_end)
{
    struct log_seg *s = l->segs[i];
    int64_t expected = i + 1 < l->segs_n ? l->segs[i + 1]->base_offset : l->end_offset;
    int64_t end, next = s->base_offset;
    const char *why;
    int rc = log_scan(s, pos, false, 0, NULL, NULL, &end, &next, &why);
    if (rc) return rc;
    if (!why && (next == expected || (next < expected && may_lack_end))) return 0;
    if (pos) return segment_check(l, i, 0, may_lack_end); /* the index may be at fault */
    s->bad_pos = next > expected ? 0 : end;
    s->bad_offset = next > expected ? 0 : next;
    return 1;
}

int log_inventory_compare(struct log *l)
{
    const struct log_inventory *x = &l->inventory;
    if (!l->has_inventory) return 0;
    uint32_t sum = segments_sum(l, x->first, x->end);
    bool differs = sum != x->segments_sum && sum != x->swapped_sum;
    /* A start below the first listed segment was remote, even if tiering has been switched off since. */
    bool lacks_first = x->first < l->segs[0]->base_offset;
    if (lacks_first && !l->cfg.tiered && x->start < l->segs[0]->base_offset)
        l->findings.lost_start = x->start;
    l->findings.disputed |= differs || lacks_first;

    for (int i = 0; i < l->segs_n; i++) {
        struct log_seg *s = l->segs[i];
        int64_t end = i + 1 < l->segs_n ? l->segs[i + 1]->base_offset : INT64_MAX, pos = 0;
        /* An older version of a compacted segment can have the same size, but it ends earlier. */
        bool unproven = end > x->adopted && (end > x->end || s->base_offset < x->clean);
        bool gap_is_loss = end < INT64_MAX && (differs || unproven);
        if (end <= l->start_offset || !(gap_is_loss || s->base_offset == x->suspect)) continue;
        int rc = s->base_offset == x->suspect ? 0 : log_index_find(s, INT64_MAX, &pos);
        if (rc == 0) rc = segment_check(l, i, pos, !gap_is_loss && end <= x->adopted);
        if (rc < 0) return rc;
        l->findings.disputed |= rc && gap_is_loss;
    }
    return 0;
}
