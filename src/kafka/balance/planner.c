#include "balance/balance_int.h"

#include <stdlib.h>

#define FILL_PERCENT 75
#define FILL_PERCENT_MAX 95

static void bins_init(struct planner *pl, const struct balance_cluster *c)
{
    int emptiest = 100;
    for (int32_t i = 0; i < c->brokers_n; i++) {
        const struct balance_broker *in = &c->brokers[i];
        struct bin *b = &pl->bins[i];
        bool known = true;
        *b = (struct bin){.state = in->state, .in = in};
        while (!slice_eq(c->brokers[b->rack].rack, in->rack)) b->rack++;
        for (int32_t k = 0; k < in->dirs_n; k++) {
            if (in->dirs[k].state != BALANCE_OPEN) continue;
            known &= balance_percent(&in->dirs[k]) >= 0;
            b->total_bytes += in->dirs[k].total_bytes;
            b->used_bytes += in->dirs[k].total_bytes - in->dirs[k].usable_bytes;
        }
        if (!known) b->total_bytes = 0;
        if (b->state != BALANCE_OPEN) continue;
        pl->open[pl->open_n++] = i;
        int percent = balance_percent(&(struct balance_dir){.total_bytes = b->total_bytes,
                                                            .usable_bytes = b->total_bytes - b->used_bytes});
        if (percent < emptiest) emptiest = percent;
    }
    /* If even the emptiest disk is nearly full, the usual limits would forbid every move. */
    pl->fill_percent = (int)min_i64(max_i64(emptiest + 3, FILL_PERCENT), FILL_PERCENT_MAX);
    pl->full_percent = (int)max_i64(pl->fill_percent + 2, BALANCE_FULL_PERCENT);
}

static void topics_init(struct planner *pl, const struct balance_cluster *c)
{
    for (int32_t i = 0; i < c->partitions_n; i++) {
        const struct balance_partition *in = &c->partitions[i];
        int32_t room = (int32_t)max_i64(in->replicas_n, min_i64(in->wanted_n, c->brokers_n));
        if (!i || !slice_eq(in->topic, in[-1].topic))
            pl->topics[pl->topics_n++] = (struct plan_topic){.first_part = i, .first_slot = pl->slots_n};
        pl->parts[i] = (struct plan_part){.in = in,
                                          .first = pl->slots_n,
                                          .n = room,
                                          .leader = pl->slots_n,
                                          .topic = pl->topics_n - 1,
                                          .pinned = in->pinned};
        pl->topics[pl->topics_n - 1].parts_n++;
        pl->topics[pl->topics_n - 1].slots_n += room;
        pl->slots_n += room;
    }
    for (struct plan_topic *t = pl->topics; t < pl->topics + pl->topics_n; t++)
        if (t->slots_n >= pl->bins_n / 8)
            t->counts = arena_zalloc(&pl->arena, (size_t)pl->bins_n, sizeof *t->counts);
}

/* Enters a replica in its bin, or takes it out if sign is -1. */
static void slot_account(struct planner *pl, int32_t slot, int sign)
{
    struct slot *s = &pl->slots[slot];
    if (s->bin == NO_BIN) return;
    const struct plan_part *p = &pl->parts[s->part];
    struct bin *b = &pl->bins[s->bin];
    if (pl->topics[p->topic].counts) pl->topics[p->topic].counts[s->bin] += sign;
    if (p->leader == slot) b->leaders += sign;
    b->bytes += sign * p->in->bytes;
    if (sign < 0) {
        b->slots[s->at] = b->slots[--b->slots_n];
        pl->slots[b->slots[s->at]].at = s->at;
        return;
    }
    if (b->slots_n == b->slots_cap) {
        b->slots_cap = b->slots_cap * 2 + 16;
        b->slots = xrealloc(b->slots, (size_t)b->slots_cap * sizeof *b->slots);
    }
    s->at = b->slots_n++;
    b->slots[s->at] = slot;
}

void planner_init(struct planner *pl, const struct balance_cluster *c)
{
    *pl = (struct planner){.bins_n = c->brokers_n, .parts_n = c->partitions_n};
    arena_init(&pl->arena);
    pl->bins = arena_zalloc(&pl->arena, (size_t)pl->bins_n, sizeof *pl->bins);
    pl->open = arena_zalloc(&pl->arena, (size_t)pl->bins_n, sizeof *pl->open);
    pl->parts = arena_zalloc(&pl->arena, (size_t)pl->parts_n, sizeof *pl->parts);
    pl->topics = arena_zalloc(&pl->arena, (size_t)pl->parts_n, sizeof *pl->topics);
    bins_init(pl, c);
    topics_init(pl, c);
    pl->slots = arena_zalloc(&pl->arena, (size_t)pl->slots_n, sizeof *pl->slots);
    for (int32_t i = 0; i < pl->parts_n; i++) {
        struct plan_part *p = &pl->parts[i];
        for (int32_t k = 0; k < p->n; k++) {
            int32_t bin = k < p->in->replicas_n ? p->in->replicas[k].broker : NO_BIN;
            pl->slots[p->first + k] = (struct slot){.part = i, .bin = bin};
            slot_account(pl, p->first + k, 1);
        }
    }
}

void planner_fini(struct planner *pl)
{
    for (int32_t i = 0; i < pl->bins_n; i++) free(pl->bins[i].slots);
    arena_fini(&pl->arena);
}

void planner_move(struct planner *pl, int32_t slot, int32_t to)
{
    struct slot *s = &pl->slots[slot];
    if (s->bin != NO_BIN) pl->bins[s->bin].used_bytes -= planner_bytes(pl, slot);
    if (to != NO_BIN) pl->bins[to].used_bytes += planner_bytes(pl, slot);
    slot_account(pl, slot, -1);
    s->bin = to;
    slot_account(pl, slot, 1);
    pl->parts[s->part].touched = true;
    pl->changes++;
}

int32_t planner_topic_count(const struct planner *pl, int32_t topic, int32_t bin)
{
    const struct plan_topic *t = &pl->topics[topic];
    if (t->counts) return t->counts[bin];
    int32_t n = 0;
    for (int32_t i = 0; i < t->slots_n; i++) n += pl->slots[t->first_slot + i].bin == bin;
    return n;
}

int32_t planner_rack_count(const struct planner *pl, const struct plan_part *p, int32_t bin)
{
    int32_t n = 0;
    for (const struct slot *s = &pl->slots[p->first]; s < &pl->slots[p->first + p->n]; s++) {
        if (s->bin == bin) return -1;
        n += s->bin != NO_BIN && pl->bins[s->bin].rack == pl->bins[bin].rack;
    }
    return n;
}

int32_t planner_rack_mates(const struct planner *pl, int32_t slot)
{
    const struct plan_part *p = planner_part(pl, slot);
    int32_t n = 0, rack = pl->bins[pl->slots[slot].bin].rack;
    for (const struct slot *s = &pl->slots[p->first]; s < &pl->slots[p->first + p->n]; s++)
        n += s->bin != NO_BIN && pl->bins[s->bin].rack == rack;
    return n;
}

static bool room_for(int64_t used_bytes, int64_t total_bytes, int percent)
{
    return (double)used_bytes * 100 <= (double)total_bytes * percent;
}

bool planner_fits(const struct planner *pl, int32_t bin, int64_t bytes, int percent)
{
    const struct bin *b = &pl->bins[bin];
    if (!b->total_bytes) return true;
    bool one_dir_fits = b->in->dirs_n < 2 || bytes <= 0;
    for (const struct balance_dir *d = b->in->dirs; !one_dir_fits && d < b->in->dirs + b->in->dirs_n; d++)
        one_dir_fits =
            d->state == BALANCE_OPEN &&
            room_for(d->total_bytes - d->usable_bytes + bytes / (d->others_n + 1), d->total_bytes, percent);
    return one_dir_fits && room_for(b->used_bytes + bytes, b->total_bytes, percent);
}

int32_t planner_choose(const struct planner *pl, const struct plan_part *p, int percent, int32_t rack_max)
{
    int32_t best = NO_BIN;
    int64_t best_key[5] = {0};
    for (int32_t i = 0; i < pl->open_n; i++) {
        int32_t bin = pl->open[i], rack = planner_rack_count(pl, p, bin);
        if (rack < 0 || rack > rack_max || !planner_fits(pl, bin, p->in->bytes, percent)) continue;
        const int64_t key[5] = {rack, !planner_fits(pl, bin, p->in->bytes, pl->fill_percent),
                                planner_topic_count(pl, p->topic, bin), pl->bins[bin].slots_n,
                                pl->bins[bin].bytes};
        size_t k = 0;
        while (k < NELEMS(key) - 1 && key[k] == best_key[k]) k++;
        if (best != NO_BIN && key[k] >= best_key[k]) continue;
        best = bin;
        memcpy(best_key, key, sizeof key);
    }
    return best;
}
