/* Plans in two steps: which brokers have a partition, and then which directory of each broker. The second
 * step runs the same search, with the directories as brokers and one replica of each partition. */
#include "balance/balance.h"
#include "balance/balance_int.h"

#include <stdlib.h>

#define FORCED_PERCENT 97 /* replicas that have to move may fill a disk up to here */

const struct balance_replica *balance_find(const struct balance_replica *v, int32_t n, int32_t broker)
{
    for (int32_t i = 0; i < n; i++)
        if (v[i].broker == broker) return &v[i];
    return NULL;
}

#define SHARED_PERCENT_MIN 10 /* new disks of one size all look alike */
#define SHARED_DIVISOR 100000 /* of the size: what may be written between two measurements */

static bool disk_is_same(const struct balance_dir *a, const struct balance_dir *b)
{
    return balance_percent(a) >= SHARED_PERCENT_MIN && a->total_bytes == b->total_bytes &&
           llabs(a->usable_bytes - b->usable_bytes) <= a->total_bytes / SHARED_DIVISOR;
}

void balance_divide_disks(struct balance_broker *b)
{
    struct balance_dir *end = b->dirs + b->dirs_n;
    bool one_disk = true;
    for (struct balance_dir *d = b->dirs; d < end; d++) {
        d->others_n = 0;
        for (const struct balance_dir *other = b->dirs; other < end; other++) {
            if (other == d || other->state == BALANCE_DOWN) continue;
            one_disk &= d->state == BALANCE_DOWN || disk_is_same(d, other);
            d->others_n += other->state == BALANCE_OPEN && disk_is_same(d, other);
        }
    }
    for (struct balance_dir *d = b->dirs; d < end; d++) {
        d->total_bytes /= d->others_n + 1;
        d->usable_bytes /= d->others_n + 1;
        if (!one_disk) d->others_n = 0;
    }
}

int balance_percent(const struct balance_dir *d)
{
    if (d->total_bytes <= 0 || d->usable_bytes < 0 || d->usable_bytes > d->total_bytes) return -1;
    return (int)((double)(d->total_bytes - d->usable_bytes) * 100 / (double)d->total_bytes);
}

/* ---- replicas that have to move ---- */
static bool part_has(const struct planner *pl, const struct plan_part *p, enum balance_state state)
{
    for (int32_t s = p->first; s < p->first + p->n; s++)
        if (pl->slots[s].bin != NO_BIN && pl->bins[pl->slots[s].bin].state == state) return true;
    return false;
}

static int32_t part_racks(const struct planner *pl, const struct plan_part *p)
{
    int32_t n = 0;
    for (int32_t s = p->first; s < p->first + p->n; s++) {
        bool first = pl->slots[s].bin != NO_BIN;
        for (int32_t k = p->first; first && k < s; k++)
            first = pl->slots[k].bin == NO_BIN ||
                    pl->bins[pl->slots[k].bin].rack != pl->bins[pl->slots[s].bin].rack;
        n += first;
    }
    return n;
}

/* The replica that is missed least: one that is out of sync, shares its rack, follows, or is in a full bin.
 */
static int32_t part_spare(const struct planner *pl, const struct plan_part *p)
{
    int32_t best = -1;
    int64_t best_key[5] = {0};
    for (int32_t s = p->first; s < p->first + p->n; s++) {
        int32_t bin = pl->slots[s].bin;
        if (bin == NO_BIN) continue;
        const int64_t key[5] = {!p->in->replicas[s - p->first].in_sync, planner_rack_mates(pl, s),
                                s != p->leader, planner_topic_count(pl, p->topic, bin),
                                pl->bins[bin].slots_n};
        size_t k = 0;
        while (k < NELEMS(key) - 1 && key[k] == best_key[k]) k++;
        if (best >= 0 && key[k] < best_key[k]) continue;
        best = s;
        memcpy(best_key, key, sizeof key);
    }
    return best;
}

/* Meets goal 1 for a partition. After an obstacle, the caller puts its replicas back. */
static enum balance_obstacle part_resettle(struct planner *pl, struct plan_part *p,
                                           const struct balance_goals *goals)
{
    int32_t racks = part_racks(pl, p), n = 0;
    if (p->pinned) return BALANCE_PINNED;
    if (p->in->wanted_n > pl->bins_n) return BALANCE_BROKERS;
    for (int32_t s = p->first; s < p->first + p->in->replicas_n; s++) {
        enum balance_state state = pl->bins[pl->slots[s].bin].state;
        if (state == BALANCE_LEAVING || state == BALANCE_CORDONED) planner_move(pl, s, NO_BIN);
        else n++;
    }
    for (; n > p->in->wanted_n; n--) planner_move(pl, part_spare(pl, p), NO_BIN);
    for (int32_t s = p->first; n < p->in->wanted_n; s++) {
        if (pl->slots[s].bin != NO_BIN) continue;
        int32_t to = planner_choose(pl, p, pl->forced_percent, INT32_MAX);
        if (to == NO_BIN)
            return planner_choose(pl, p, INT32_MAX, INT32_MAX) == NO_BIN ? BALANCE_BROKERS : BALANCE_SPACE;
        planner_move(pl, s, to);
        n++;
    }
    if (!goals->fewer_racks && p->in->wanted_n >= p->in->replicas_n && part_racks(pl, p) < racks)
        return BALANCE_RACKS;
    if (pl->slots[p->leader].bin == NO_BIN) {
        for (p->leader = p->first; pl->slots[p->leader].bin == NO_BIN;) p->leader++;
        pl->bins[pl->slots[p->leader].bin].leaders++;
    }
    return BALANCE_NONE;
}

static void plan_unmet(struct balance_plan *out, int32_t partition, enum balance_obstacle obstacle)
{
    if (out->unmet_n++ && out->obstacle != BALANCE_PINNED) return;
    out->unmet = partition;
    out->obstacle = obstacle;
}

static int larger_first(const void *pa, const void *pb)
{
    const struct plan_part *a = *(struct plan_part *const *)pa, *b = *(struct plan_part *const *)pb;
    if (a->in->bytes != b->in->bytes) return a->in->bytes < b->in->bytes ? 1 : -1;
    return (a > b) - (a < b);
}

/* The largest go first, while there is most room for them. */
static void resettle_all(struct planner *pl, const struct balance_goals *goals, struct balance_plan *out)
{
    struct plan_part **v = arena_zalloc(&pl->arena, (size_t)pl->parts_n + 1, sizeof(struct plan_part *));
    size_t n = 0;
    for (struct plan_part *p = pl->parts; p < pl->parts + pl->parts_n; p++)
        if (p->in->wanted_n != p->in->replicas_n || part_has(pl, p, BALANCE_LEAVING)) v[n++] = p;
    qsort(v, n, sizeof(struct plan_part *), larger_first);
    for (size_t i = 0; i < n; i++) {
        struct plan_part *p = v[i];
        int64_t changes = pl->changes;
        p->forced = true;
        enum balance_obstacle obstacle = part_resettle(pl, p, goals);
        if (!obstacle) continue;
        for (int32_t k = 0; k < p->n; k++)
            planner_move(pl, p->first + k, k < p->in->replicas_n ? p->in->replicas[k].broker : NO_BIN);
        pl->changes = changes;
        p->pinned = true;
        plan_unmet(out, (int32_t)(p - pl->parts), obstacle);
    }
}

static void planner_plan(struct planner *pl, const struct balance_goals *goals, bool of_dirs,
                         struct balance_plan *out)
{
    /* full_percent rises as the disks fill, so one plan after another would get past it. */
    int spared_percent = of_dirs ? pl->full_percent : BALANCE_FULL_PERCENT;
    pl->forced_percent = goals->spare_disks ? spared_percent : FORCED_PERCENT;
    resettle_all(pl, goals, out);
    for (struct plan_part *p = pl->parts; p < pl->parts + pl->parts_n; p++)
        p->pinned |= part_has(pl, p, BALANCE_CORDONED);
    for (int64_t before = -1; before != pl->changes;) {
        before = pl->changes;
        if (goals->level) level_racks(pl);
        if (goals->relieve) level_disks(pl);
        if (!goals->level) continue;
        int64_t changes = pl->changes;
        if (!of_dirs) level_topics(pl);
        level_counts(pl, pl->changes != changes);
        level_bytes(pl);
    }
    if (!of_dirs) level_leaders(pl, goals->level);
}

/* ---- directories ---- */
/* The directory that a partition's replica on this broker is in now; -1 if that is unknown, or it has none.
 */
static int32_t dir_before(const struct balance_partition *p, int32_t broker)
{
    const struct balance_replica *r = balance_find(p->replicas, p->replicas_n, broker);
    return r ? r->dir : -1;
}

/* The directories of a broker as a cluster, after the replicas that leave have left. */
static void dirs_as_cluster(struct planner *pl, const struct balance_broker *broker, int32_t bin,
                            const int64_t *freed, struct balance_cluster *out)
{
    const struct bin *b = &pl->bins[bin];
    *out = (struct balance_cluster){arena_zalloc(&pl->arena, (size_t)broker->dirs_n, sizeof *out->brokers),
                                    broker->dirs_n,
                                    arena_zalloc(&pl->arena, (size_t)b->slots_n, sizeof *out->partitions), 0};
    for (int32_t i = 0; i < broker->dirs_n; i++) {
        struct balance_dir *d = arena_alloc(&pl->arena, sizeof *d);
        *d = broker->dirs[i];
        d->total_bytes *= d->others_n + 1;
        d->usable_bytes *= d->others_n + 1;
        if (d->usable_bytes >= 0) d->usable_bytes = min_i64(d->usable_bytes + freed[i], d->total_bytes);
        out->brokers[i] = (struct balance_broker){.state = d->state, .dirs = d, .dirs_n = 1};
    }
    for (int32_t i = 0; i < b->slots_n; i++) {
        const struct balance_partition *p = planner_part(pl, b->slots[i])->in;
        struct balance_replica *r = arena_alloc(&pl->arena, sizeof *r);
        *r = (struct balance_replica){.broker = dir_before(p, bin)};
        if (r->broker < 0 && balance_find(p->replicas, p->replicas_n, bin)) continue;
        out->partitions[out->partitions_n++] = (struct balance_partition){.index = b->slots[i],
                                                                          .bytes = p->bytes,
                                                                          .replicas = r,
                                                                          .replicas_n = r->broker >= 0,
                                                                          .wanted_n = 1,
                                                                          .pinned = p->pinned};
    }
}

/* Returns the directory of each slot. */
static int32_t *dirs_plan(struct planner *pl, const struct balance_cluster *c,
                          const struct balance_goals *goals, struct balance_plan *out)
{
    int32_t *dirs = arena_zalloc(&pl->arena, (size_t)pl->slots_n, sizeof *dirs);
    int64_t **freed = arena_zalloc(&pl->arena, (size_t)pl->bins_n, sizeof *freed);
    for (int32_t s = 0; s < pl->slots_n; s++) dirs[s] = dir_before(planner_part(pl, s)->in, pl->slots[s].bin);
    for (int32_t i = 0; i < pl->bins_n; i++)
        freed[i] = arena_zalloc(&pl->arena, (size_t)c->brokers[i].dirs_n, sizeof **freed);
    for (const struct plan_part *p = pl->parts; p < pl->parts + pl->parts_n; p++)
        for (const struct balance_replica *r = p->in->replicas; r < p->in->replicas + p->in->replicas_n; r++)
            if (r->dir >= 0 && planner_rack_count(pl, p, r->broker) >= 0)
                freed[r->broker][r->dir] += p->in->bytes;
    for (int32_t i = 0; i < pl->open_n; i++) {
        int32_t bin = pl->open[i];
        struct balance_cluster of_dirs;
        struct balance_plan found = {0};
        struct planner sub;
        if (c->brokers[bin].dirs_n < 2) continue;
        dirs_as_cluster(pl, &c->brokers[bin], bin, freed[bin], &of_dirs);
        planner_init(&sub, &of_dirs);
        planner_plan(&sub, goals, true, &found);
        for (int32_t k = 0; k < sub.parts_n; k++) {
            int32_t slot = of_dirs.partitions[k].index, dir = dirs[slot] = sub.slots[sub.parts[k].first].bin;
            struct plan_part *p = planner_part(pl, slot);
            bool stuck = dir != NO_BIN && sub.bins[dir].state == BALANCE_LEAVING;
            if (stuck || (dir == NO_BIN && p->forced && !p->dropped))
                plan_unmet(out, pl->slots[slot].part,
                           stuck && p->in->pinned ? BALANCE_PINNED : BALANCE_SPACE);
            p->dropped |= dir == NO_BIN;
        }
        planner_fini(&sub);
    }
    return dirs;
}

/* ---- the result ---- */
static void move_add(struct balance_move *m, const struct balance_partition *p, int32_t broker, int32_t dir)
{
    const struct balance_replica *was = balance_find(p->replicas, p->replicas_n, broker);
    m->replicas[m->replicas_n++] = (struct balance_replica){broker, dir, was && was->in_sync};
    if (!was || was->dir != dir) m->bytes += p->bytes;
}

/* Returns false if the partition stays as it is. The order of followers alone is no change. */
static bool move_of(const struct planner *pl, const struct plan_part *p, const int32_t *dirs, struct arena *a,
                    struct balance_move *out)
{
    int32_t n = 0;
    bool changed = pl->slots[p->leader].bin != p->in->replicas[0].broker;
    for (int32_t s = p->first; s < p->first + p->n; s++) {
        const struct balance_replica *was =
            balance_find(p->in->replicas, p->in->replicas_n, pl->slots[s].bin);
        if (pl->slots[s].bin == NO_BIN) continue;
        changed |= !was || was->dir != dirs[s];
        n++;
    }
    if (p->dropped || (!changed && n == p->in->replicas_n)) return false;
    *out = (struct balance_move){.partition = (int32_t)(p - pl->parts),
                                 .replicas = arena_zalloc(a, (size_t)n, sizeof *out->replicas)};
    move_add(out, p->in, pl->slots[p->leader].bin, dirs[p->leader]);
    for (int32_t s = p->first; s < p->first + p->n; s++)
        if (s != p->leader && pl->slots[s].bin != NO_BIN) move_add(out, p->in, pl->slots[s].bin, dirs[s]);
    return true;
}

void balance_plan(const struct balance_cluster *c, const struct balance_goals *goals, struct arena *a,
                  struct balance_plan *out)
{
    struct planner pl;
    *out = (struct balance_plan){.moves = arena_zalloc(a, (size_t)c->partitions_n, sizeof *out->moves)};
    planner_init(&pl, c);
    planner_plan(&pl, goals, false, out);
    const int32_t *dirs = dirs_plan(&pl, c, goals, out);
    for (const struct plan_part *p = pl.parts; p < pl.parts + pl.parts_n; p++)
        if (move_of(&pl, p, dirs, a, &out->moves[out->moves_n]))
            out->bytes += out->moves[out->moves_n++].bytes;
    planner_fini(&pl);
}

const char *balance_why(const struct balance_cluster *c, const struct balance_plan *plan, struct arena *a)
{
    const struct balance_partition *p = &c->partitions[plan->unmet];
    const char *name = arena_printf(a, "%.*s-%d", (int)p->topic.n, (const char *)p->topic.p, p->index);
    int32_t usable = 0;
    for (int32_t i = 0; i < c->brokers_n; i++)
        usable += c->brokers[i].state == BALANCE_OPEN ||
                  (c->brokers[i].state == BALANCE_DOWN && balance_find(p->replicas, p->replicas_n, i));
    switch (plan->obstacle) {
    case BALANCE_BROKERS:
        return arena_printf(a, "too few brokers: %s needs %d replica%s, but only %d broker%s can hold one",
                            name, p->wanted_n, p->wanted_n == 1 ? "" : "s", usable, usable == 1 ? "" : "s");
    case BALANCE_RACKS:
        return arena_printf(a, "too few racks: %s would be in fewer racks than it is now", name);
    case BALANCE_SPACE:
        return arena_printf(a, "too little space: no disk that could hold %s has room for its %lld bytes",
                            name, (long long)p->bytes);
    default:
        return arena_printf(a, "%s cannot move, because it has no leader or is already being moved", name);
    }
}
