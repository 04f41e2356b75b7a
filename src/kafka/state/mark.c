#include "state/mark.h"
#include "base/grow.h"

#define SPACING 16 /* the factor by which the distance from the last mark grows */

/* ---- batches ---- */
struct mark mark_of_batch(const struct batch_head *h)
{
    return (struct mark){.offset = h->last_offset,
                         .time_ms = h->max_time_ms,
                         .epoch = h->leader_epoch,
                         .crc = h->crc,
                         .offsets_n = (int32_t)min_i64(h->last_offset - h->base_offset + 1, INT32_MAX),
                         .cleaned = mark_batch_is_cleaned(h)};
}

bool mark_batch_is_cleaned(const struct batch_head *h)
{
    return h->count <= h->last_offset - h->base_offset || h->attributes & BATCH_DELETE_HORIZON;
}

struct mark mark_of_copied_batch(const struct batch_head *h)
{
    struct mark m = mark_of_batch(h);
    m.epoch = -1;
    if (m.cleaned) m.crc = 0;
    return m;
}

/* Compaction keeps a batch's offsets and its epoch. */
enum mark_result mark_compare_batch(const struct mark *m, const struct batch_head *h)
{
    const struct mark is = mark_of_batch(h);
    if (h->base_offset > m->offset) return MARK_UNKNOWN;
    if (is.offset != m->offset || (m->offsets_n && is.offsets_n != m->offsets_n)) return MARK_LOST;
    if (m->epoch >= 0 && is.epoch != m->epoch) return MARK_LOST;
    if (is.crc == m->crc) return MARK_SAME;
    return !m->crc || m->cleaned || is.cleaned ? MARK_UNKNOWN : MARK_LOST;
}

/* ---- records ---- */
uint32_t mark_record_crc(int64_t time_ms, struct slice key, struct slice value)
{
    uint32_t crc = (uint32_t)hash_u64((uint64_t)time_ms + ((uint64_t)key.n << 44));
    return crc32c(crc32c(crc, key.p, key.n), value.p, value.n);
}

/* Compaction can leave another time in a batch's header. */
enum mark_result mark_compare_times(const struct mark *m, const uint8_t *batch, const struct batch_head *h)
{
    (void)batch;
    if (h->base_offset > m->offset) return MARK_UNKNOWN;
    if (h->attributes & BATCH_CONTROL) return MARK_LOST;
    if (mark_batch_is_cleaned(h) || m->time_ms <= 0) return MARK_UNKNOWN;
    if (h->max_time_ms <= m->time_ms) return MARK_SAME;
    return h->attributes & BATCH_LOG_APPEND_TIME || h->base_time_ms > m->time_ms ? MARK_LOST : MARK_UNKNOWN;
}

/* ---- epochs ---- */
bool mark_epoch_is_lost(int32_t epoch, int64_t end, struct mark_epoch_end leader)
{
    return leader.offset >= 0 && (leader.offset < end || (leader.epoch >= 0 && leader.epoch < epoch));
}

/* ---- a partition's marks ---- */
void marks_add(struct marks *m, struct mark mark)
{
    if (m->n && m->v[m->n - 1].offset >= mark.offset) return;
    m->v = grown(m->v, m->n, &m->cap, sizeof *m->v);
    m->v[m->n++] = mark;
}

void marks_thin(struct marks *m)
{
    int kept = 0;
    for (int i = 0; i < m->n; i++) {
        int64_t last = m->v[m->n - 1].offset;
        if (i == 0 || i == m->n - 1 || (last - m->v[kept - 1].offset) / SPACING >= last - m->v[i + 1].offset)
            m->v[kept++] = m->v[i];
    }
    m->n = kept;
}

int marks_shared(const struct marks *m, int64_t end, bool *lost)
{
    int shared = 0;
    for (int i = 0; i < m->n; i++) {
        *lost |= m->v[i].result == MARK_LOST;
        if (m->v[i].result == MARK_LOST || m->v[i].offset >= end) break;
        if (m->v[i].result == MARK_SAME) shared = i + 1;
    }
    return shared;
}
