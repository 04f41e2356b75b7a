/* No API reports that records were delivered twice, so a redelivery loop is inferred from dropouts. A dropout
 * is a member that owned a partition with unread records, and left the group without having moved any offset.
 * A departure is the same, except that the member may have moved other offsets. A partition counts both until
 * its offset moves.
 *
 * An owner that commits other partitions may not have come to this one yet, or may be passing it over. The
 * age of the records that it commits tells which. A probe measures that age: it is a log end and the time at
 * which it was seen, and is renewed when the committed offset passes it.
 *
 * A classic member rejoins under a new ID. In the newer protocols it keeps its ID, and may leave and return
 * between two samples; the group's epoch has then risen by two, although the members are the same.
 *
 * The lag rises between two commits and falls with each, so a trend compares only samples that saw a commit.
 * After a burst, it counts from the peak.
 *
 * Members and partitions are remembered by a hash of their names, their key. */
#include "diagnosis/progress.h"
#include "base/hash.h"

#include <stdlib.h>

#define DROPOUT_GAP_MS_MIN 20000
#define DROPOUT_GAP_MS_MAX 3600000 /* dropouts that lie further apart are unrelated */
#define DROPOUT_GAPS 3             /* a loop is over when it has missed so many rounds */
#define ADVANCES_MIN 2             /* one may be a reset, or the last commit of a member */
#define BRIEF_MS 30000             /* a shorter observation may see only one commit */
#define PEAK_PASSED_MS 20000       /* a lag that has fallen for so long is not just wavering */
#define COMMIT_MS_MAX 300000       /* a longer wait was a stall, and not the group's habit */

struct progress_member {
    uint64_t key;
    bool worked;                   /* it has moved an offset since it joined */
    int64_t worked_ms, reached_ms; /* when it last did, and the earliest reached_ms of those partitions */
};
struct progress_partition {
    uint64_t key;
    uint64_t owner; /* while records wait, and also during a rebalance; 0: none */
    int64_t committed, end;
    int64_t left, commit_ms;
    int64_t stalled_since_ms; /* valid if there is an owner */
    int64_t waiting_since_ms; /* 0: no records wait */
    int64_t probe_end, probe_ms;
    int64_t reached_ms; /* the last committed record arrived after this time; 0: unknown */
    int64_t first_departure_ms, departure_ms, departure_gap_ms;
    int32_t departures, dropouts;
    bool passed_over;
    struct progress_mark {
        int64_t end, committed;
    } marks[2];
};

/* ---- keys ---- */
static int key_cmp(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}

static uint64_t member_key(const struct diagnosis_member *m)
{
    return m ? hash_bytes(0, m->id.p, m->id.n) | 1 : 0;
}

static uint64_t partition_key(const struct diagnosis_partition *x)
{
    return hash_bytes(0, x->topic.p, x->topic.n) + (uint64_t)x->partition;
}

static struct progress_member *member_find(const struct progress *p, uint64_t key)
{
    return p->members_n ? bsearch(&key, p->members, (size_t)p->members_n, sizeof *p->members, key_cmp) : NULL;
}

static bool member_worked(const struct progress *p, uint64_t key)
{
    const struct progress_member *m = member_find(p, key);
    return m && m->worked;
}

static const struct progress_partition *partition_find(const struct progress *p, uint64_t key)
{
    if (!p->partitions) return NULL;
    return bsearch(&key, p->partitions, (size_t)p->partitions_n, sizeof *p->partitions, key_cmp);
}

/* ---- a sample ---- */
/* Returns whether a member has left and returned unseen. */
static bool members_step(const struct progress *old, struct progress *next, const struct diagnosis_group *g)
{
    bool rejoined = g->members_n == old->members_n && (int64_t)g->epoch - old->epoch >= 2;
    for (int32_t i = 0; i < g->members_n; i++)
        rejoined &= member_find(old, member_key(&g->members[i])) != NULL;

    next->members = xcalloc((size_t)g->members_n + 1, sizeof *next->members);
    next->members_n = g->members_n;
    for (int32_t i = 0; i < g->members_n; i++) {
        uint64_t key = member_key(&g->members[i]);
        const struct progress_member *was = rejoined ? NULL : member_find(old, key);
        next->members[i] = was ? *was : (struct progress_member){.key = key};
    }
    qsort(next->members, (size_t)next->members_n, sizeof *next->members, key_cmp);
    return rejoined;
}

static int64_t probe_reached_ms(const struct progress_partition *p, int64_t committed)
{
    return committed > p->probe_end ? p->probe_ms : committed < p->committed ? 0 : p->reached_ms;
}

static void probe_step(struct progress_partition *p, const struct diagnosis_partition *x, int64_t now_ms)
{
    p->reached_ms = probe_reached_ms(p, x->committed);
    if (x->end < 0 || (p->probe_ms && x->committed <= p->probe_end && x->end >= p->probe_end)) return;
    p->probe_end = x->end;
    p->probe_ms = now_ms;
}

static void member_credit(struct progress_member *m, int64_t reached_ms, int64_t now_ms)
{
    if (!m) return;
    m->reached_ms = m->worked_ms == now_ms ? min_i64(m->reached_ms, reached_ms) : reached_ms;
    m->worked_ms = now_ms;
    m->worked = true;
}

/* Credits each moved offset to the partition's former owner, which may have committed as it left.
 * Returns whether there was one. */
static bool members_credit(struct progress *old, struct progress *next, const struct diagnosis_group *g,
                           int64_t now_ms)
{
    bool advanced = false;
    for (int32_t i = 0; i < g->n; i++) {
        const struct progress_partition *was = partition_find(old, partition_key(&g->v[i]));
        if (!was || g->v[i].committed <= max_i64(was->committed, g->v[i].start)) continue;
        uint64_t key = was->owner ? was->owner : member_key(g->v[i].owner);
        int64_t reached_ms = probe_reached_ms(was, g->v[i].committed);
        member_credit(member_find(old, key), reached_ms, now_ms);
        member_credit(member_find(next, key), reached_ms, now_ms);
        advanced = true;
    }
    return advanced;
}

static void departure_add(struct progress_partition *p, const struct progress_member *m, int64_t now_ms)
{
    p->departure_gap_ms = now_ms - p->departure_ms;
    p->departure_ms = now_ms;
    if (p->departure_gap_ms > DROPOUT_GAP_MS_MAX) p->departures = p->dropouts = 0;
    if (!p->departures++) {
        p->first_departure_ms = now_ms;
        p->passed_over = false;
    }

    if (m && m->worked) {
        p->dropouts = 0;
        p->passed_over = m->reached_ms > p->first_departure_ms;
    } else p->dropouts++;
}

static void marks_step(struct progress_partition *p, const struct diagnosis_partition *x, bool rotate)
{
    if (rotate) {
        p->marks[0] = p->marks[1];
        p->marks[1] = (struct progress_mark){x->end, x->committed};
    }
    for (struct progress_mark *m = p->marks; m < p->marks + 2; m++) {
        if (m->end < 0 || m->end > x->end) m->end = x->end;
        if (m->committed < 0 || m->committed > x->committed) m->committed = x->committed;
    }
}

static int64_t offset_growth(int64_t from, int64_t to)
{
    return from >= 0 && to > from ? to - from : 0;
}

/* A commit came at some time since the last sample, so only that sample's records were surely there. */
static void commit_step(struct progress_partition *p, const struct diagnosis_partition *x, int64_t now_ms)
{
    if (p->committed == x->committed) return;
    int64_t waited_ms = p->waiting_since_ms ? now_ms - p->waiting_since_ms : 0;
    p->left = offset_growth(x->committed, p->end);
    p->commit_ms = p->left || waited_ms > COMMIT_MS_MAX ? 0 : waited_ms;
}

static void partitions_step(const struct progress *old, struct progress *next,
                            const struct diagnosis_group *g, bool rejoined, int64_t now_ms)
{
    next->partitions = xcalloc((size_t)g->n + 1, sizeof *next->partitions);
    next->partitions_n = g->n;
    for (int32_t i = 0; i < g->n; i++) {
        const struct diagnosis_partition *x = &g->v[i];
        const struct progress_partition *was = partition_find(old, partition_key(x));
        struct progress_partition *p = &next->partitions[i];
        *p = was ? *was : (struct progress_partition){.key = partition_key(x), .marks = {{-1, -1}, {-1, -1}}};
        marks_step(p, x, next->marks_ms[1] != old->marks_ms[1]);
        probe_step(p, x, now_ms);
        if (was && was->committed >= 0) {
            next->total.arrived += (double)offset_growth(was->end, x->end);
            next->total.done += (double)offset_growth(was->committed, x->committed);
            commit_step(p, x, now_ms);
        }

        if (p->committed != x->committed || !diagnosis_unread(x)) {
            p->owner = 0;
            p->departures = p->dropouts = 0;
            p->waiting_since_ms = 0;
        } else if (p->owner && (rejoined || !member_find(next, p->owner))) {
            departure_add(p, member_find(old, p->owner), now_ms);
            p->owner = 0;
        }

        if (!p->waiting_since_ms && diagnosis_unread(x)) p->waiting_since_ms = now_ms;
        if (!p->owner) p->stalled_since_ms = now_ms;
        if (x->owner && diagnosis_unread(x)) p->owner = member_key(x->owner);
        p->committed = x->committed;
        p->end = x->end;
    }
    qsort(next->partitions, (size_t)next->partitions_n, sizeof *next->partitions, key_cmp);
}

/* ---- the trend ---- */
static double lag_growth(const struct progress_total *from, const struct progress_total *to)
{
    return (to->arrived - from->arrived) - (to->done - from->done);
}

static double group_lag(const struct diagnosis_group *g)
{
    double lag = 0;
    for (int32_t i = 0; i < g->n; i++) lag += g->v[i].committed >= 0 ? (double)diagnosis_unread(&g->v[i]) : 0;
    return lag;
}

static void trend_step(const struct progress *old, struct progress *next, const struct diagnosis_group *g,
                       int64_t window_ms)
{
    bool committed = next->total.done > old->total.done;
    if (!old->partitions || (!committed && group_lag(g) == 0)) {
        next->commit = next->peak = next->bases[0] = next->bases[1] = next->total;
        return;
    }

    next->commit = committed ? next->total : old->commit;
    next->peak = lag_growth(&old->commit, &next->commit) > 0 ? next->commit : old->peak;
    bool rotate = next->commit.ms - old->bases[1].ms >= window_ms;
    next->bases[0] = old->bases[rotate];
    next->bases[1] = rotate ? next->commit : old->bases[1];
}

static struct diagnosis_trend trend_of(const struct progress *p, const struct diagnosis_group *g)
{
    const struct progress_total *from = &p->bases[0], *to = &p->commit;
    bool burst = 2 * lag_growth(from, to) > group_lag(g);
    if (p->peak.ms > from->ms && lag_growth(&p->peak, to) < 0 &&
        (burst || to->ms - p->peak.ms >= PEAK_PASSED_MS))
        from = &p->peak;
    return (struct diagnosis_trend){(double)(to->ms - from->ms) / 1000, to->arrived - from->arrived,
                                    to->done - from->done};
}

void progress_step(struct progress *p, const struct diagnosis_group *g, int64_t window_ms, int64_t now_ms)
{
    if (g->unknown) {
        progress_fini(p);
        return;
    }
    /* Between two owners, a group that has never committed names no partitions. */
    if (!g->n) return;

    struct progress next = {.epoch = g->epoch, .marks_ms = {now_ms, now_ms}, .total = p->total};
    next.total.ms = now_ms;
    if (p->partitions && now_ms - p->marks_ms[1] >= window_ms) next.marks_ms[0] = p->marks_ms[1];
    else if (p->partitions) memcpy(next.marks_ms, p->marks_ms, sizeof next.marks_ms);

    bool rejoined = members_step(p, &next, g);
    bool advanced = members_credit(p, &next, g, now_ms);
    next.joined = p->joined || g->members_n;
    next.advanced_ms = advanced ? now_ms : p->advanced_ms;
    if (!p->members_n && !g->members_n)
        next.advances = p->advances + (advanced && p->advances < ADVANCES_MIN);
    partitions_step(p, &next, g, rejoined, now_ms);
    trend_step(p, &next, g, window_ms);
    progress_fini(p);
    *p = next;
}

void progress_fill(const struct progress *p, struct diagnosis_group *g, int64_t now_ms)
{
    g->seconds = p->partitions ? (double)(now_ms - p->marks_ms[0]) / 1000 : 0;
    g->trend = trend_of(p, g);
    g->standalone = !g->members_n && !g->share &&
                    p->advances >= (g->patience_ms < BRIEF_MS && !p->joined ? 1 : ADVANCES_MIN);

    for (int32_t i = 0; i < g->n; i++) {
        struct diagnosis_partition *x = &g->v[i];
        const struct progress_partition *was = partition_find(p, partition_key(x));
        if (!was) continue;
        bool stands = was->committed == x->committed,
             recent = now_ms - was->departure_ms <=
                      DROPOUT_GAPS * max_i64(was->departure_gap_ms, DROPOUT_GAP_MS_MIN);
        x->arrived = offset_growth(was->marks[0].end, x->end);
        x->done = offset_growth(was->marks[0].committed, x->committed);
        x->stalled_ms = stands && was->owner ? now_ms - was->stalled_since_ms : 0;
        x->dropouts = stands && recent && !member_worked(p, was->owner) ? was->dropouts : 0;
        x->departures = stands && recent ? was->departures : 0;
        x->passed_over = x->departures && was->passed_over;
        x->waited_ms = stands && was->waiting_since_ms ? now_ms - was->waiting_since_ms : 0;
        x->left = min_i64(was->left, diagnosis_unread(x));
        x->commit_ms = was->commit_ms;
        x->age_ms = was->reached_ms ? now_ms - was->reached_ms : INT64_MAX;
        if (x->committed >= 0 && min_i64(x->waited_ms, now_ms - p->advanced_ms) >= g->patience_ms)
            g->standalone = false;
    }
}

void progress_fini(struct progress *p)
{
    free(p->partitions);
    free(p->members);
    *p = (struct progress){0};
}
