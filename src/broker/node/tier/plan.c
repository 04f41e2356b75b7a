/* For retention, the leader moves the log start offset first, and deletes the objects afterwards. Where
 * segments overlap after a change of leader, retention.bytes counts too little rather than too much. */
#include "tier/plan.h"

/* ---- which records are the log's own ---- */
/* Returns where the log's history parts from that of this epoch's leader, or -1 if the log lacks the epoch.
 */
static int64_t shared_end(const struct tier_view *v, int32_t epoch)
{
    int32_t low = 0, high = v->epochs_n; /* the first later epoch lies between them */
    while (low < high) {
        int32_t middle = low + (high - low) / 2;
        if (v->epochs[middle].epoch <= epoch) low = middle + 1;
        else high = middle;
    }
    if (low && v->epochs[low - 1].epoch != epoch) return -1;
    return low < v->epochs_n ? v->epochs[low].start_offset : v->end_offset;
}

/* Where an epoch begins is not compared: after compaction, replicas differ in that. */
int64_t tier_usable_end(const struct tier_view *v, const struct tier_segment *s)
{
    int64_t end = min_i64(s->end_offset + 1, v->end_offset);
    for (int32_t i = tier_segment_epochs_n(s); s->state == TIERED_COPY_FINISHED && i-- > 0;) {
        struct tiered_epoch e = tier_segment_epoch(s, i);
        int64_t shared = shared_end(v, e.epoch);
        if (shared >= 0) return max_i64(min_i64(end, shared), s->start_offset);
        end = min_i64(end, e.start_offset);
    }
    return s->start_offset;
}

struct tier_segment *tier_segment_at(const struct tier_view *v, int64_t offset, int64_t *end)
{
    const struct tier_catalog *c = v->catalog;
    for (size_t i = tier_catalog_rank(c, offset); i-- > 0 && offset - c->v[i].start_offset < c->span_max;)
        if (c->v[i].end_offset >= offset && (*end = tier_usable_end(v, &c->v[i])) > offset) return &c->v[i];
    return NULL;
}

int64_t tier_covered_to(const struct tier_view *v, int64_t from)
{
    int64_t end;
    while (tier_segment_at(v, from, &end)) from = end;
    return from;
}

/* ---- the start offset ---- */
int64_t tier_accounted_to(const struct tier_catalog *c, int64_t from)
{
    from = max_i64(from, c->deleted_below);
    for (size_t i = 0; i < c->n && c->v[i].start_offset <= from; i++)
        if (c->v[i].state == TIERED_COPY_FINISHED) from = max_i64(from, c->v[i].end_offset + 1);
    return from;
}

/* A foreign segment counts if the raised start would destroy it, since the log's epochs could be wrong. One
 * that reaches beyond that start counts only if its usable records lead there. Otherwise they are given up,
 * since no reader would get past the deleted ones behind them. */
static bool holds_start_below(const struct tier_view *v, const struct tier_segment *s, int64_t start)
{
    if (s->state != TIERED_COPY_FINISHED || s->end_offset < v->start_offset) return false;
    return s->end_offset < start || tier_usable_end(v, s) >= start;
}

int64_t tier_recovered_start(const struct tier_view *v)
{
    const struct tier_catalog *c = v->catalog;
    int64_t start = min_i64(max_i64(c->deleted_below, v->former_start_offset), v->local_start_offset);
    for (size_t i = tier_catalog_rank(c, start - 1); i-- > 0 && start > v->start_offset;)
        if (holds_start_below(v, &c->v[i], start)) start = c->v[i].start_offset;
    return max_i64(start, v->start_offset);
}

static bool is_expired(const struct tier_view *v, const struct tier_segment *s)
{
    int64_t newest_ms = s->max_time_ms >= 0 ? s->max_time_ms : s->copied_ms;
    return v->retention_ms >= 0 && newest_ms < v->now_ms - v->retention_ms;
}

/* The usable segments below the local start offset, each of which adds records to those before it. */
struct chain {
    size_t next;
    const struct tier_segment *segment;
    int64_t end;   /* of the records so far */
    int64_t bytes; /* of the segment; 0 if it shares records with another, so that none count twice */
};

static bool chain_next(const struct tier_view *v, struct chain *x)
{
    const struct tier_catalog *c = v->catalog;
    while (x->next < c->n && c->v[x->next].start_offset < v->local_start_offset) {
        const struct tier_segment *s = &c->v[x->next++];
        int64_t end = min_i64(tier_usable_end(v, s), v->local_start_offset);
        if (end <= max_i64(x->end, s->start_offset)) continue;
        x->bytes = s->start_offset >= x->end && end == s->end_offset + 1 ? s->bytes : 0;
        x->segment = s;
        x->end = end;
        return true;
    }
    return false;
}

int64_t tier_retained_start(const struct tier_view *v)
{
    int64_t start = v->start_offset, bytes = v->local_bytes;
    bool limited = v->retention_bytes >= 0;
    if (limited && bytes >= v->retention_bytes) return v->local_start_offset;
    for (struct chain x = {.end = v->start_offset}; limited && chain_next(v, &x);) bytes += x.bytes;
    for (struct chain x = {.end = v->start_offset}; chain_next(v, &x); start = x.end) {
        bytes -= x.bytes;
        if (!is_expired(v, x.segment) && !(limited && bytes >= v->retention_bytes)) break;
    }
    return start;
}

int64_t tier_uploaded_since(const struct tier_catalog *c, int32_t epoch)
{
    int64_t end = 0;
    for (size_t i = 0; c->epoch_max >= epoch && i < c->n; i++)
        if (c->v[i].state == TIERED_COPY_FINISHED && c->v[i].epoch >= epoch)
            end = max_i64(end, c->v[i].end_offset + 1);
    return end;
}

int64_t tier_time_floor(const struct tier_view *v, int64_t time_ms)
{
    const struct tier_catalog *c = v->catalog;
    size_t i = 0;
    while (i < c->n && (c->v[i].max_time_ms < time_ms || c->v[i].state != TIERED_COPY_FINISHED)) i++;
    return max_i64(i < c->n ? min_i64(c->v[i].start_offset, v->local_start_offset) : v->local_start_offset,
                   v->start_offset);
}

int64_t tier_max_time(const struct tier_view *v)
{
    const struct tier_catalog *c = v->catalog;
    int64_t time_ms = -1;
    for (size_t i = tier_catalog_rank(c, v->local_start_offset - 1); i-- > 0;) {
        const struct tier_segment *s = &c->v[i];
        if (s->max_time_ms > time_ms && tier_usable_end(v, s) > max_i64(s->start_offset, v->start_offset))
            time_ms = s->max_time_ms;
    }
    return time_ms;
}

/* ---- deleting ---- */
bool tier_is_due(const struct tier_view *v, const struct tier_segment *s, const struct uuid *own)
{
    if (s->state == TIERED_COPY_STARTED) return !own || !uuid_eq(*own, s->id);
    if (s->state != TIERED_COPY_FINISHED) return false;
    if (s->end_offset < v->start_offset) return true;
    return is_expired(v, s) && tier_usable_end(v, s) <= max_i64(s->start_offset, v->start_offset);
}

void tier_check_unneeded(const struct tier_view *v, const struct tier_segment *s)
{
    ASSERT(tier_usable_end(v, s) <= max_i64(s->start_offset, v->start_offset));
}

bool tier_start_pending(const struct tier_view *v)
{
    const struct tier_catalog *c = v->catalog;
    for (size_t i = 0; i < c->n && c->v[i].start_offset < v->start_offset; i++)
        if (c->v[i].state == TIERED_COPY_FINISHED && c->v[i].end_offset < v->start_offset) return true;
    return false;
}

bool tier_is_settled(const struct tier_segment *s, int64_t now_ms)
{
    return s->copied_ms < now_ms - TIER_LATE_MS;
}

/* ---- a new replica ---- */
static bool may_precede(const struct tier_segment *base, const struct tier_segment *last, int64_t offset)
{
    if (base->end_offset >= offset || base->end_offset + 1 < last->start_offset) return false;
    int32_t epoch = tier_segment_epoch_at(last, base->end_offset);
    return base->end_offset < last->start_offset ? base->epoch <= epoch : base->epoch == epoch;
}

struct tier_seed tier_seed_for(const struct tier_catalog *c, int64_t offset, int32_t epoch)
{
    struct tier_seed seed = {0};
    size_t n = tier_catalog_rank(c, offset);
    for (size_t i = n; i-- > 0 && offset - c->v[i].start_offset < c->span_max;) {
        const struct tier_segment *s = &c->v[i];
        if (s->state != TIERED_COPY_FINISHED || s->end_offset < offset) continue;
        if (tier_segment_epoch_at(s, offset) != epoch) continue;
        if (s->end_offset == offset) return (struct tier_seed){s, s};
        seed.last = s;
    }
    for (size_t i = n; seed.last && !seed.base && i-- > 0;)
        if (c->v[i].state == TIERED_COPY_FINISHED && may_precede(&c->v[i], seed.last, offset))
            seed.base = &c->v[i];
    return seed;
}
