#include "share/window.h"
#include "base/grow.h"

#include <stdlib.h>

/* A batch is acquired to its end even beyond the limit of locks, but not further than this. */
#define OVERSHOOT_MAX 30000

/* ---- runs ---- */
static int64_t run_size(const struct window_run *r)
{
    return r->last - r->first + 1;
}

static void run_push(struct window *w, struct window_run r)
{
    w->runs = grown_z(w->runs, w->n, &w->cap, sizeof r);
    w->runs[w->n++] = r;
    w->end = r.last + 1;
}

/* The index of the first run that ends at or after offset. */
static size_t run_find(const struct window *w, int64_t offset)
{
    size_t low = 0, high = w->n;
    while (low < high) {
        size_t mid = low + (high - low) / 2;
        if (w->runs[mid].last < offset) low = mid + 1;
        else high = mid;
    }
    return low;
}

/* Makes a run begin at offset, and returns its index. */
static size_t run_split(struct window *w, int64_t offset)
{
    size_t i = run_find(w, offset);
    if (i == w->n || w->runs[i].first >= offset) return i;
    w->runs = grown_z(w->runs, w->n, &w->cap, sizeof *w->runs);
    memmove(w->runs + i + 1, w->runs + i, (w->n++ - i) * sizeof *w->runs);
    w->runs[i].last = offset - 1;
    w->runs[i + 1].first = offset;
    return i + 1;
}

static void run_move(struct window *w, struct window_run *r, int8_t to)
{
    ASSERT(!share_is_complete(r->state));
    if (to == SHARE_AVAILABLE && r->deliveries >= w->rules.deliveries_max) to = SHARE_ARCHIVING;
    if (to == SHARE_ARCHIVING && !w->rules.dead_letters) to = SHARE_ARCHIVED;
    if (to != SHARE_AVAILABLE) r->company = 0;
    r->state = to;
    r->member = 0;
    r->until_ms = 0;
    r->change = ++w->changes;
}

static bool run_is_free(const struct window *w, const struct window_run *r)
{
    return r->state == SHARE_AVAILABLE && r->change <= w->saved;
}

static bool runs_alike(const struct window_run *a, const struct window_run *b)
{
    return a->state == b->state && a->deliveries == b->deliveries && a->member == b->member &&
           a->until_ms == b->until_ms && a->company == b->company && a->change == b->change;
}

/* Drops complete runs at the start, and joins neighbours that no longer differ. */
static void window_tidy(struct window *w)
{
    size_t kept = 0;
    for (size_t i = 0; i < w->n; i++) {
        struct window_run r = w->runs[i];
        ASSERT(r.first == (kept ? w->runs[kept - 1].last + 1 : w->start)); /* 1 */
        ASSERT(r.first <= r.last);
        if (r.change <= w->saved && r.state != SHARE_ARCHIVING) r.change = 0;
        if (!kept && share_is_complete(r.state)) w->start = r.last + 1;
        else if (kept && runs_alike(&w->runs[kept - 1], &r)) w->runs[kept - 1].last = r.last;
        else w->runs[kept++] = r;
    }
    w->n = kept;
    ASSERT(w->end == (kept ? w->runs[kept - 1].last + 1 : w->start));
}

static void window_extend(struct window *w, int64_t end)
{
    if (end > w->end) run_push(w, (struct window_run){.first = w->end, .last = end - 1});
}

/* ---- stored progress ---- */
void window_clear(struct window *w)
{
    const struct window empty = {.rules = w->rules};
    free(w->runs);
    memcpy(w, &empty, sizeof empty);
}

int window_load(struct window *w, const struct share_progress *p)
{
    struct share_progress sorted = {0};
    int rc = share_merge(&sorted, p);
    if (rc) return rc;
    window_clear(w);
    w->start = w->end = sorted.start_offset;
    for (int32_t i = 0; i < sorted.state_batches_n; i++) {
        const struct share_batch *b = &sorted.state_batches[i];
        struct window_run r = {
            .first = b->first_offset, .last = b->last_offset, .deliveries = b->delivery_count};
        if (b->delivery_state != SHARE_ACQUIRED) r.state = b->delivery_state;
        window_extend(w, r.first); /* the previous leader had these out for their first delivery */
        run_push(w, r);
    }
    free(sorted.state_batches);
    window_tidy(w);
    return 0;
}

void window_unsaved(const struct window *w, struct arena *a, struct share_progress *out)
{
    int64_t complete = 0;
    out->start_offset = w->start;
    out->state_batches = arena_alloc(a, w->n * sizeof *out->state_batches);
    out->state_batches_n = 0;
    for (size_t i = 0; i < w->n; i++) {
        const struct window_run *r = &w->runs[i];
        if (share_is_complete(r->state)) complete += run_size(r);
        if (r->change <= w->saved) continue;
        out->state_batches[out->state_batches_n++] =
            (struct share_batch){r->first, r->last, r->state, r->deliveries};
    }
    out->delivery_complete_count = (int32_t)min_i64(complete, INT32_MAX);
}

void window_start_at(struct window *w, int64_t offset)
{
    if (offset <= w->start) return;
    window_extend(w, offset);
    for (size_t i = run_split(w, offset); i > 0; i--) w->runs[i - 1].state = SHARE_ARCHIVED;
    w->changes++;
    window_tidy(w);
}

/* ---- acquiring ---- */
int64_t window_next(const struct window *w, int64_t from)
{
    for (size_t i = run_find(w, from); i < w->n; i++)
        if (run_is_free(w, &w->runs[i])) return max_i64(from, w->runs[i].first);
    return w->end - w->start < w->rules.locks_max ? max_i64(from, w->end) : INT64_MAX;
}

/* How many records may be delivered together with those of r; 0: any number. A record that crashes its
 * consumer uses up the deliveries of the others, too. So their number is halved from the third delivery on,
 * and each record gets its last delivery alone. */
static int64_t company_max(const struct window *w, const struct window_run *r)
{
    if (r->deliveries && r->deliveries + 1 >= w->rules.deliveries_max) return 1;
    if (r->deliveries < 2) return 0;
    return max_i64(1, (r->company ? r->company : run_size(r)) / 2);
}

static void taking_add(struct window_taking *t, const struct window_run *r, bool begins_batch)
{
    struct kp_share_fetch_response_acquired_records *last = t->ranges_n ? &t->ranges[t->ranges_n - 1] : NULL;
    t->records += run_size(r);
    if (last && last->last_offset + 1 == r->first && last->delivery_count == r->deliveries &&
        (t->exact || !begins_batch || r->first - last->first_offset < t->batch_size)) {
        last->last_offset = r->last;
        return;
    }
    t->ranges = grown_z(t->ranges, t->ranges_n, &t->ranges_cap, sizeof *t->ranges);
    t->ranges[t->ranges_n++] =
        (struct kp_share_fetch_response_acquired_records){r->first, r->last, r->deliveries};
}

/* Whether r may join what t has; a suspect run sets the limits of t. */
static bool taking_admits(const struct window *w, struct window_taking *t, const struct window_run *r)
{
    int64_t most = company_max(w, r);
    if (t->records) return t->suspect ? r->deliveries + 1 == t->ranges[0].delivery_count : !most;
    if (!most || t->crowded) return !most;
    t->records_max = t->exact ? min_i64(t->records_max, most) : most;
    t->suspect = t->exact = true;
    return true;
}

void window_take(struct window *w, struct window_taking *t, int64_t first, int64_t last)
{
    int64_t room = w->rules.locks_max - (w->end - w->start);
    if (room > 0) {
        room = t->exact ? min_i64(room, t->records_max - t->records) : room + OVERSHOOT_MAX;
        window_extend(w, w->end + min_i64(room, last + 1 - w->end));
    }
    for (size_t i = run_find(w, first); i < w->n && w->runs[i].first <= last && !t->full; i++) {
        if (!run_is_free(w, &w->runs[i])) continue;
        t->full = !taking_admits(w, t, &w->runs[i]);
        if (t->full) break;
        int64_t from = max_i64(first, w->runs[i].first), n = min_i64(last, w->runs[i].last) + 1 - from;
        if (t->exact) n = min_i64(n, t->records_max - t->records);
        i = run_split(w, from);
        run_split(w, from + n);
        struct window_run *r = &w->runs[i];
        r->state = SHARE_ACQUIRED;
        r->member = t->member;
        r->until_ms = t->now_ms + w->rules.lock_ms;
        r->company = 0; /* until window_taken */
        if (r->deliveries < INT16_MAX) r->deliveries++;
        taking_add(t, r, from == first);
        t->full = t->exact && t->records >= t->records_max;
    }
    t->full |= t->records >= t->records_max || w->end <= last;
}

void window_skip(struct window *w, int64_t first, int64_t last)
{
    if (first > last) return;
    window_extend(w, last + 1);
    size_t i = run_split(w, first), end = run_split(w, last + 1);
    for (; i < end; i++)
        if (w->runs[i].state == SHARE_AVAILABLE) run_move(w, &w->runs[i], SHARE_ARCHIVED);
}

void window_taken(struct window *w, const struct window_taking *t)
{
    for (size_t i = 0; i < w->n; i++)
        if (w->runs[i].state == SHARE_ACQUIRED && !w->runs[i].company)
            w->runs[i].company = (int32_t)min_i64(t->records, INT32_MAX);
    window_tidy(w);
}

/* ---- acknowledging ---- */
bool window_acks_valid(struct window_acks acks, bool may_renew)
{
    int64_t previous = -1;
    for (int32_t i = 0; i < acks.n; i++) {
        const struct kp_share_fetch_request_acknowledgement_batch *b = &acks.v[i];
        int32_t n = b->acknowledge_types_n;
        if (b->first_offset <= previous || b->first_offset > b->last_offset || n < 1) return false;
        if (n > 1 && b->last_offset - b->first_offset != n - 1) return false;
        for (int32_t k = 0; k < n; k++)
            if ((uint8_t)b->acknowledge_types[k] > (may_renew ? SHARE_ACK_RENEW : SHARE_ACK_REJECT))
                return false;
        previous = b->last_offset;
    }
    return true;
}

static int ack_error(const struct window *w, uint64_t member,
                     const struct kp_share_fetch_request_acknowledgement_batch *b, const char **why)
{
    *why = NULL;
    if (b->last_offset < w->start) return 0;
    if (w->n && b->last_offset >= w->end) {
        *why = "The offsets are past the acquired records.";
        return ERR_INVALID_REQUEST;
    }
    if (!w->n) *why = "No record of this partition is acquired.";
    for (size_t i = run_find(w, b->first_offset); i < w->n && w->runs[i].first <= b->last_offset; i++) {
        if (w->runs[i].state != SHARE_ACQUIRED)
            *why = "The record is not acquired; its lock may have expired.";
        else if (w->runs[i].member != member) *why = "Another member has acquired the record.";
    }
    if (!w->rules.renews && memchr(b->acknowledge_types, SHARE_ACK_RENEW, (size_t)b->acknowledge_types_n))
        *why = "Renewing acquisition locks is not enabled for the group.";
    return *why ? ERR_INVALID_RECORD_STATE : 0;
}

/* Shortens r to the offsets that have the type of its first one, and returns that; -1: not acknowledged. */
static int acks_cut(struct window_acks *acks, struct window_run *r)
{
    while (acks->n && acks->v->last_offset < r->first) acks->v++, acks->n--;
    if (!acks->n) return -1;
    const struct kp_share_fetch_request_acknowledgement_batch *b = acks->v;
    bool inside = b->first_offset <= r->first;
    r->last = min_i64(r->last, inside ? b->last_offset : b->first_offset - 1);
    if (!inside) return -1;
    if (b->acknowledge_types_n == 1) return b->acknowledge_types[0];
    const int8_t *types = b->acknowledge_types + (r->first - b->first_offset);
    int64_t n = 1;
    while (n < run_size(r) && types[n] == types[0]) n++;
    r->last = r->first + n - 1;
    return types[0];
}

int window_acknowledge(struct window *w, uint64_t member, struct window_acks acks, int64_t now_ms,
                       const char **why)
{
    static const int8_t state_of[] = {[SHARE_ACK_GAP] = SHARE_ARCHIVED,
                                      [SHARE_ACK_ACCEPT] = SHARE_ACKNOWLEDGED,
                                      [SHARE_ACK_RELEASE] = SHARE_AVAILABLE,
                                      [SHARE_ACK_REJECT] = SHARE_ARCHIVING};
    for (int32_t i = 0; i < acks.n; i++) {
        int rc = ack_error(w, member, &acks.v[i], why);
        if (rc) return rc;
    }
    /* Into a new array: splitting runs in place would take quadratic time. */
    struct window_run *old = w->runs;
    size_t n = w->n;
    w->cap = n + 2;
    w->runs = xmalloc(w->cap * sizeof *old);
    w->n = 0;
    for (size_t i = 0; i < n; i++)
        while (old[i].first <= old[i].last) {
            struct window_run r = old[i];
            int type = acks_cut(&acks, &r);
            if (type == SHARE_ACK_RENEW) r.until_ms = now_ms + w->rules.lock_ms;
            else if (type >= 0) run_move(w, &r, state_of[type]);
            run_push(w, r);
            old[i].first = r.last + 1;
        }
    free(old);
    window_tidy(w);
    return 0;
}

void window_release(struct window *w, uint64_t member, int64_t now_ms)
{
    for (size_t i = 0; i < w->n; i++) {
        struct window_run *r = &w->runs[i];
        if (r->state == SHARE_ACQUIRED && (r->member == member || r->until_ms <= now_ms))
            run_move(w, r, SHARE_AVAILABLE);
    }
    window_tidy(w);
}

int64_t window_deadline(const struct window *w)
{
    int64_t first = INT64_MAX;
    for (size_t i = 0; i < w->n; i++)
        if (w->runs[i].state == SHARE_ACQUIRED) first = min_i64(first, w->runs[i].until_ms);
    return first;
}

/* ---- dead letters ---- */
const struct window_run *window_dead(const struct window *w, int64_t from)
{
    for (size_t i = run_find(w, from); i < w->n; i++)
        if (w->runs[i].state == SHARE_ARCHIVING && w->runs[i].change <= w->saved) return &w->runs[i];
    return NULL;
}

void window_archive(struct window *w, int64_t end, uint64_t saved)
{
    for (size_t i = 0, n = run_split(w, end); i < n; i++)
        if (w->runs[i].state == SHARE_ARCHIVING && w->runs[i].change <= saved)
            run_move(w, &w->runs[i], SHARE_ARCHIVED);
    window_tidy(w);
}
