/* Makes every transaction whole or absent after the partitions have been cut.
 *
 * A piece is one partition's part of a transaction: its batches and its marker. The log does not say which
 * pieces belong together, but a producer finishes writing one transaction's markers before it starts the
 * next. So its committed pieces, ordered by epoch and by the time of their markers, are its transactions one
 * after another.
 *
 * If a commit marker lies beyond its partition's cut, that piece is the producer's first excluded one. The
 * pieces before it are then excluded too, back to a boundary between two transactions. Markers of the same
 * millisecond have no order, so a boundary never separates them. There is known to be one between two
 * neighbouring milliseconds if
 * 1. the epochs differ, which is always so with version 2 of the transaction protocol (KIP-890),
 * 2. each has one marker, and both are in the same partition, or
 * 3. each piece of the later one has a record that was created after the earlier one.
 * Without such a boundary nearby, the longest pause between two markers counts as one. Only the first rule is
 * independent of the clocks of brokers and producers, so the plan names a producer that needs another one.
 *
 * The positions that a transaction committed are a piece too, which the point holds instead of a partition.
 *
 * A producer is an id together with the origin of its batches. Imported batches may in turn have several
 * origins, and older points record none. There, a piece whose time contradicts its epoch is another
 * producer's.
 *
 * A piece without a marker never shares a transaction with an included one, because a backup copies beyond
 * its cut until the markers that were being written at the cut are complete.
 *
 * A moment between two points may lack a partition's latest pieces altogether, if the later point does not
 * continue it. If that partition has had transactions, the markers after the earlier point are all excluded.
 */
#include "backup/plan_int.h"
#include "base/grow.h"

#include <stdlib.h>

#define PIECES_KEPT 8192      /* of a producer, before its first excluded one */
#define SEARCHED_MS 2000      /* a boundary is not looked for further back */
#define PAUSE_ENOUGH_MS 30000 /* a marker is seldom this late */

struct piece {
    struct backup_part *part;
    struct kp_backup_point_commit *commit; /* instead of a partition */
    int64_t producer_id;
    int16_t epoch;
    bool committed;
    bool ends_epoch;       /* its marker has the next epoch (KIP-890) */
    int64_t first, marker; /* offsets; marker is INT64_MAX while there is none */
    int64_t records_ms, marker_ms;
};
/* A producer that the cuts may have split a transaction of. */
struct cut_producer {
    struct piece excluded;
    struct piece *before; /* its committed pieces up to that one, and those that tie with it */
    int before_n, before_cap;
    bool trimmed;
    bool spans;  /* the excluded piece's epoch has pieces in other partitions */
    bool shared; /* it is not certain which of the pieces with this id are its own */
};
struct settling {
    struct backup_plan *plan;
    struct map open, producers;
    void (*piece_ended)(struct settling *s, const struct piece *x);
};

static int compare(int64_t a, int64_t b)
{
    return (a > b) - (a < b);
}

/* Only one transaction can end an epoch, so its pieces all tie, whatever the brokers' clocks say. */
static int64_t piece_time_ms(const struct piece *x)
{
    return x->ends_epoch ? INT64_MAX : x->marker_ms;
}

static int piece_order(const void *a, const void *b)
{
    const struct piece *x = a, *y = b;
    return x->epoch != y->epoch ? compare(x->epoch, y->epoch) : compare(piece_time_ms(x), piece_time_ms(y));
}

/* Empty for the source cluster itself. */
static struct slice piece_origin(const struct piece *x)
{
    return x->part && x->first < x->part->own_offset ? x->part->origin : KP_EMPTY;
}

static bool pieces_share_log(const struct piece *x, const struct piece *y)
{
    return x->commit && y->commit ? x->commit->partition == y->commit->partition : x->part == y->part;
}

/* Whether they may be of different producers, and their markers are too far apart to blame the clocks. */
static bool pieces_are_distant(const struct backup_plan *p, const struct piece *x, const struct piece *y)
{
    bool known = p->by_time ? p->later.knows_origins : p->point.knows_origins;
    return (!known || piece_origin(x).n) && llabs(x->marker_ms - y->marker_ms) > SEARCHED_MS;
}

static bool pieces_contradict(const struct backup_plan *p, const struct piece *x, const struct piece *y)
{
    return pieces_are_distant(p, x, y) && piece_order(x, y) == compare(y->marker_ms, x->marker_ms);
}

static void piece_drop(struct settling *s, const struct piece *x)
{
    struct backup_part *part = x->part;
    if (x->commit) {
        x->commit->groups_n = 0;
        return;
    }
    if (x->committed) part->undone_from = min_i64(part->undone_from, x->first);
    bool rewritten = x->committed && x->marker < part->end;
    if (!part->topic->wanted || x->first >= part->end || (!rewritten && !s->plan->tells_committed)) return;
    part->dropped = grown(part->dropped, part->dropped_n, &part->dropped_cap, sizeof *part->dropped);
    part->dropped[part->dropped_n++] = (struct backup_dropped){x->producer_id, x->first, x->marker};
    s->plan->aborted += rewritten;
}

/* ---- from events to pieces ---- */
static bool piece_eq(const void *value, const void *key)
{
    const struct piece *x = value, *y = key;
    return x->part == y->part && x->producer_id == y->producer_id;
}

static void event_apply(struct settling *s, struct backup_part *part, const struct kp_backup_index_event *e)
{
    const struct piece key = {.part = part,
                              .producer_id = e->producer_id,
                              .epoch = e->producer_epoch,
                              .first = e->offset,
                              .marker = INT64_MAX};
    uint64_t hash = hash_u64(hash_u64((uint64_t)part->stream) ^ (uint64_t)e->producer_id);
    struct piece *x = e->kind == BACKUP_RECORDS ? map_get(&s->open, hash, &key, piece_eq)
                                                : map_del(&s->open, hash, &key, piece_eq);
    if (e->kind == BACKUP_RECORDS) {
        if (!x) {
            x = memcpy(xmalloc(sizeof key), &key, sizeof key);
            map_put(&s->open, hash, x);
        }
        x->records_ms = max_i64(x->records_ms, e->time_ms);
    } else if (x) {
        x->committed = e->kind == BACKUP_COMMIT;
        x->ends_epoch = e->producer_epoch > x->epoch;
        x->marker = e->offset;
        x->marker_ms = e->time_ms;
        s->piece_ended(s, x);
        free(x);
    }
}

static int pack_apply(void *arg, const struct backup_pack *pack, struct strbuf *why)
{
    struct settling *s = arg;
    (void)why;
    for (const struct kp_backup_index_chunk *c = pack->chunks; c < pack->chunks + pack->chunks_n; c++) {
        struct backup_part *part = backup_part_of(s->plan, c->stream);
        /* A marker in a hole between two chunks is missed, which would join two transactions in one piece. */
        if (!part || c->to_offset <= part->start || c->from_offset > part->indexed_end) continue;
        for (int32_t i = 0; i < c->events_n; i++) event_apply(s, part, &c->events[i]);
    }
    return 0;
}

static int pieces_visit(struct settling *s, void (*piece_ended)(struct settling *s, const struct piece *x),
                        struct strbuf *why)
{
    struct backup_plan *p = s->plan;
    s->piece_ended = piece_ended;
    int rc = backup_packs_visit(p->store, &p->catalog, 0, p->last_step, pack_apply, s, why);
    MAP_FOREACH(it, struct piece, x, &s->open)
    {
        piece_ended(s, x);
        free(x);
    }
    map_fini(&s->open);
    map_init(&s->open);
    for (int32_t i = 0; i < p->point.commits_n; i++) {
        struct kp_backup_point_commit *c = &p->point.commits[i];
        if (c->beyond_cut && p->by_time && !p->held_back) continue; /* the moment has another cut */
        piece_ended(s, &(struct piece){.commit = c,
                                       .producer_id = c->producer_id,
                                       .epoch = c->producer_epoch,
                                       .committed = true,
                                       .ends_epoch = c->ends_epoch,
                                       .records_ms = c->records_ms,
                                       .marker_ms = c->marker_ms});
    }
    return rc;
}

/* ---- producers ---- */
static bool producer_eq(const void *value, const void *key)
{
    const struct piece *x = &((const struct cut_producer *)value)->excluded, *y = key;
    return x->producer_id == y->producer_id && slice_eq(piece_origin(x), piece_origin(y));
}

/* A failback, or a move by two routes, gives one producer's batches several origins. */
static bool namesake_eq(const void *value, const void *key)
{
    const struct piece *x = &((const struct cut_producer *)value)->excluded, *y = key;
    return x->producer_id == y->producer_id && x->epoch == y->epoch && !producer_eq(value, key) &&
           llabs(x->marker_ms - y->marker_ms) < PAUSE_ENOUGH_MS;
}

static struct cut_producer *producer_of(const struct settling *s, const struct piece *x)
{
    return map_get(&s->producers, hash_u64((uint64_t)x->producer_id), x, producer_eq);
}

static bool marker_is_excluded(const struct backup_plan *p, const struct piece *x)
{
    if (x->commit) return x->commit->beyond_cut;
    if (x->marker >= x->part->end) return true;
    if (!p->held_back) return false;
    return x->part->is_new ? x->marker_ms > p->point.time_ms - SEARCHED_MS
                           : x->marker >= x->part->certain_end;
}

static void excluded_note(struct settling *s, const struct piece *x)
{
    if (!x->committed || !marker_is_excluded(s->plan, x)) return;
    struct cut_producer *c = producer_of(s, x);
    if (c && (piece_order(x, &c->excluded) >= 0) != pieces_contradict(s->plan, x, &c->excluded)) return;
    if (!c) map_put(&s->producers, hash_u64((uint64_t)x->producer_id), c = xcalloc(1, sizeof *c));
    c->excluded = *x;
}

static void producer_sort(struct cut_producer *c)
{
    if (c->before_n) qsort(c->before, (size_t)c->before_n, sizeof *c->before, piece_order);
    if (c->before_n <= PIECES_KEPT) return;
    memmove(c->before, c->before + c->before_n - PIECES_KEPT, PIECES_KEPT * sizeof *c->before);
    c->before_n = PIECES_KEPT;
    c->trimmed = true;
}

/* No transaction straddles a quiet point, so what it has is whole at any later moment. */
static bool piece_is_certain(const struct backup_plan *p, const struct piece *x)
{
    return p->point.quiet && (x->commit || (!x->part->is_new && x->marker < x->part->certain_end));
}

static void piece_classify(struct settling *s, const struct piece *x)
{
    struct cut_producer *c = producer_of(s, x),
                        *namesake =
                            map_get(&s->producers, hash_u64((uint64_t)x->producer_id), x, namesake_eq);
    if (x->committed && piece_is_certain(s->plan, x)) return;
    if (namesake) namesake->shared = true;
    if (c && x->committed && pieces_contradict(s->plan, x, &c->excluded)) {
        c->shared = true;
        if (marker_is_excluded(s->plan, x)) piece_drop(s, x);
        return;
    }
    if (c) c->spans |= x->epoch == c->excluded.epoch && !pieces_share_log(x, &c->excluded);
    if (!x->committed || (c && piece_order(x, &c->excluded) > 0)) piece_drop(s, x);
    else if (c) {
        if (c->before_n == 2 * PIECES_KEPT) producer_sort(c);
        c->before = grown(c->before, c->before_n, &c->before_cap, sizeof *c->before);
        c->before[c->before_n++] = *x;
    }
}

/* Returns the first of the pieces that have the same epoch and millisecond as the one at `last`. */
static int ties_first(const struct cut_producer *c, int last)
{
    while (last > 0 && piece_order(&c->before[last - 1], &c->before[last]) == 0) last--;
    return last;
}

/* The pieces from i to end are those of one millisecond, and i is not 0. */
static bool is_boundary(const struct cut_producer *c, int i, int end)
{
    const struct piece *x = &c->before[i - 1], *next = x + 1;
    if (x->epoch != next->epoch || next->ends_epoch) return true;
    if (pieces_share_log(x, next) && end == i + 1 && ties_first(c, i - 1) == i - 1) return true;
    /* A record that is newer than its own marker shows only that the producer's clock is ahead. */
    for (; next < c->before + end; next++)
        if (next->records_ms <= x->marker_ms || next->records_ms > next->marker_ms) return false;
    return true;
}

/* Whether a long pause ends the search. After a broker's failure, a marker can be that late; its records then
 * date from shortly before the other markers. */
static bool pause_is_enough(const struct piece *x, const struct piece *next)
{
    bool late = next->records_ms <= x->marker_ms && next->records_ms > x->marker_ms - PAUSE_ENOUGH_MS;
    return !late && next->marker_ms - x->marker_ms >= PAUSE_ENOUGH_MS;
}

/* Returns how many pieces stay committed. */
static int boundary_find(struct settling *s, const struct cut_producer *c)
{
    int end = c->before_n, excluded = end ? ties_first(c, end - 1) : 0, widest = excluded, i = excluded;
    int64_t widest_ms = 0;
    bool paused = false;
    for (; i > 0 && !paused; end = i, i = ties_first(c, i - 1)) {
        const struct piece *x = &c->before[i - 1];
        if (is_boundary(c, i, end)) return i;
        paused = pause_is_enough(x, x + 1);
        if (paused || x[1].marker_ms - x->marker_ms > widest_ms) {
            widest_ms = x[1].marker_ms - x->marker_ms;
            widest = i;
        }
        if (c->before[excluded - 1].marker_ms - x->marker_ms > SEARCHED_MS) break;
    }
    if (i == 0 && !paused && !c->trimmed) return 0;
    s->plan->estimated++;
    return widest;
}

static void producer_settle(struct settling *s, struct cut_producer *c)
{
    const struct piece *cut = &c->excluded;
    producer_sort(c);
    int kept = boundary_find(s, c);
    for (int i = kept; i < c->before_n; i++) {
        const struct piece *x = &c->before[i];
        /* Another producer with this id may have had the very same epoch. */
        bool foreign = x->ends_epoch && pieces_are_distant(s->plan, x, cut) &&
                       !marker_is_excluded(s->plan, x) && (c->shared || x->marker_ms < cut->records_ms);
        c->shared |= foreign;
        if (!foreign) piece_drop(s, x);
    }
    bool by_clocks =
        c->spans && !cut->ends_epoch && (kept ? c->before[kept - 1].epoch == cut->epoch : c->trimmed);
    if (by_clocks || c->shared) i64s_add(&s->plan->doubtful, cut->producer_id);
}

/* ---- the result ---- */
static int dropped_order(const void *a, const void *b)
{
    const struct backup_dropped *x = a, *y = b;
    if (x->producer_id != y->producer_id) return compare(x->producer_id, y->producer_id);
    return x->last < y->first ? -1 : x->first > y->last;
}

bool backup_batch_is_dropped(const struct backup_part *part, const struct batch_head *h)
{
    const struct backup_dropped key = {h->producer_id, h->base_offset, h->base_offset};
    return h->attributes & BATCH_TRANSACTIONAL && part->dropped_n &&
           bsearch(&key, part->dropped, (size_t)part->dropped_n, sizeof key, dropped_order);
}

int backup_settle(struct backup_plan *p, struct strbuf *why)
{
    struct settling s = {.plan = p};
    int rc = pieces_visit(&s, excluded_note, why);
    if (rc == 0 && (s.producers.n || p->tells_committed)) rc = pieces_visit(&s, piece_classify, why);
    MAP_FOREACH(it, struct cut_producer, c, &s.producers)
    {
        producer_settle(&s, c);
        free(c->before);
        free(c);
    }
    map_fini(&s.producers);
    i64s_sort(&p->doubtful);
    MAP_FOREACH(it, struct backup_part, part, &p->streams)
    {
        if (part->dropped_n)
            qsort(part->dropped, (size_t)part->dropped_n, sizeof *part->dropped, dropped_order);
    }
    return rc;
}
