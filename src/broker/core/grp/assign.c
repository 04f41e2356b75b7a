#include "grp/assign.h"

#include <stdlib.h>

/* A test for equality is inlined, unlike a comparison, and most members read one topic. */
static int id_cmp(const struct uuid *a, const struct uuid *b)
{
    return uuid_eq(*a, *b) ? 0 : memcmp(a->b, b->b, sizeof a->b);
}
int grp_tp_cmp(const struct grp_tp *a, const struct grp_tp *b)
{
    int c = id_cmp(&a->topic, &b->topic);
    return c ? c : (a->partition > b->partition) - (a->partition < b->partition);
}
static int by_tp(const void *a, const void *b)
{
    return grp_tp_cmp(a, b);
}
struct grp_tp *grp_tps_find(const struct grp_tps *s, const struct grp_tp *key)
{
    return s->n ? bsearch(key, s->v, s->n, sizeof *s->v, by_tp) : NULL;
}
void grp_tps_set(struct grp_tps *s, const struct grp_tps *from)
{
    struct grp_tps copy = {xcalloc(from->n + 1, sizeof *copy.v), from->n};
    if (from->n) memcpy(copy.v, from->v, from->n * sizeof *copy.v);
    grp_tps_free(s);
    *s = copy;
}

/* Every partition of every topic in one line. */
struct board {
    struct assign_member *m;
    size_t members_n;
    const struct assign_topic *t;
    size_t topics_n;
    size_t *base;   /* where a topic's partitions begin, and the end of all */
    int32_t *owner; /* by partition; -1: nobody's */
    size_t *load;   /* by member */
};
static void board_init(struct board *b, struct assign_member *m, size_t n, const struct assign_topic *t,
                       size_t topics_n)
{
    *b = (struct board){.m = m, .members_n = n, .t = t, .topics_n = topics_n};
    b->base = xcalloc(topics_n + 1, sizeof *b->base);
    for (size_t i = 0; i < topics_n; i++) b->base[i + 1] = b->base[i] + (size_t)t[i].partitions;
    b->owner = xcalloc(b->base[topics_n] + 1, sizeof *b->owner);
    for (size_t i = 0; i < b->base[topics_n]; i++) b->owner[i] = -1;
    b->load = xcalloc(n + 1, sizeof *b->load);
}
/* What was found becomes the members'. */
static void board_end(struct board *b, struct arena *a)
{
    struct grp_tp *room = arena_zalloc(a, b->base[b->topics_n] + 1, sizeof *room);
    for (size_t i = 0; i < b->members_n; i++) {
        b->m[i].gets = (struct grp_tps){room, 0};
        room += b->load[i];
    }
    for (size_t t = 0; t < b->topics_n; t++)
        for (size_t at = b->base[t]; at < b->base[t + 1]; at++) {
            if (b->owner[at] < 0) continue;
            struct grp_tps *to = &b->m[b->owner[at]].gets;
            to->v[to->n++] = (struct grp_tp){b->t[t].id, (int32_t)(at - b->base[t]), 0};
        }
    free(b->base);
    free(b->owner);
    free(b->load);
}
static void give(struct board *b, size_t at, size_t member)
{
    if (b->owner[at] >= 0) b->load[b->owner[at]]--;
    b->owner[at] = (int32_t)member;
    b->load[member]++;
}

static int by_number(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    return (x > y) - (x < y);
}
static bool subscribes(const struct assign_member *m, uint32_t topic)
{
    return m->topics_n && bsearch(&topic, m->topics, m->topics_n, sizeof topic, by_number);
}
static int topic_by_id(const void *key, const void *t)
{
    return id_cmp(key, &((const struct assign_topic *)t)->id);
}
/* Where a partition stands; SIZE_MAX: the topic, or so many partitions, are no more, or the member does not
 * subscribe to it. */
static size_t place(const struct board *b, const struct assign_member *m, const struct grp_tp *tp)
{
    const struct assign_topic *t =
        b->topics_n ? bsearch(&tp->topic, b->t, b->topics_n, sizeof *b->t, topic_by_id) : NULL;
    if (!t || tp->partition < 0 || tp->partition >= t->partitions) return SIZE_MAX;
    uint32_t topic = (uint32_t)(t - b->t);
    return subscribes(m, topic) ? b->base[topic] + (size_t)tp->partition : SIZE_MAX;
}
static bool all_alike(const struct assign_member *m, size_t n)
{
    for (size_t i = 1; i < n; i++)
        if (m[i].topics_n != m[0].topics_n ||
            (m[0].topics_n && m[i].topics != m[0].topics &&
             memcmp(m[i].topics, m[0].topics, m[0].topics_n * sizeof *m[0].topics) != 0))
            return false;
    return true;
}

/* ---- uniform ---- */
/* Members keep what they have, up to most; one more than least only as long as there is one over. */
static void keep(struct board *b, size_t least, size_t *over)
{
    for (size_t i = 0; i < b->members_n; i++) {
        const struct grp_tps *has = b->m[i].has;
        size_t most = least;
        for (size_t k = 0; k < has->n; k++) {
            size_t at = place(b, &b->m[i], &has->v[k]);
            if (at == SIZE_MAX || b->owner[at] >= 0) continue;
            if (b->load[i] == most) {
                if (most > least || !*over) break;
                most++;
                --*over;
            }
            give(b, at, i);
        }
    }
}
static void uniform_alike(struct board *b)
{
    size_t all = 0, i = 0;
    for (size_t k = 0; k < b->m[0].topics_n; k++) all += (size_t)b->t[b->m[0].topics[k]].partitions;
    size_t least = all / b->members_n, over = all % b->members_n;
    keep(b, least, &over);
    for (size_t k = 0; k < b->m[0].topics_n; k++) {
        uint32_t t = b->m[0].topics[k];
        for (size_t at = b->base[t]; at < b->base[t + 1]; at++) {
            if (b->owner[at] >= 0) continue;
            while (b->load[i] >= least && !(b->load[i] == least && over)) i++;
            if (b->load[i] == least) over--;
            give(b, at, i);
        }
    }
}
/* Of those who read a topic, the one with fewest partitions. */
static size_t idlest(const struct board *b, const size_t *readers, size_t n)
{
    size_t best = readers[0];
    for (size_t i = 1; i < n; i++)
        if (b->load[readers[i]] < b->load[best]) best = readers[i];
    return best;
}
static size_t readers_of(const struct board *b, uint32_t topic, size_t *readers)
{
    size_t n = 0;
    for (size_t i = 0; i < b->members_n; i++)
        if (subscribes(&b->m[i], topic)) readers[n++] = i;
    return n;
}
/* Where subscriptions differ: partitions move from who has more to who has less until none can; each move
 * makes the sum of the squares smaller, so it ends. */
static void uniform_mixed(struct board *b)
{
    size_t over = 0, *readers = xcalloc(b->members_n, sizeof *readers);
    keep(b, SIZE_MAX, &over);
    for (bool moved = true; moved;) {
        moved = false;
        for (uint32_t t = 0; t < b->topics_n; t++) {
            size_t n = readers_of(b, t, readers), to = n ? idlest(b, readers, n) : 0;
            for (size_t at = b->base[t]; n && at < b->base[t + 1]; at++) {
                if (b->owner[at] >= 0 && b->load[b->owner[at]] <= b->load[to] + 1) continue;
                give(b, at, to);
                to = idlest(b, readers, n);
                moved = true;
            }
        }
    }
    free(readers);
}
void grp_assign_uniform(struct arena *a, struct assign_member *m, size_t n, const struct assign_topic *t,
                        size_t topics_n)
{
    struct board b;
    if (!n) return;
    board_init(&b, m, n, t, topics_n);
    if (all_alike(m, n)) uniform_alike(&b);
    else uniform_mixed(&b);
    board_end(&b, a);
}

/* ---- range ---- */
/* Static members first, by their instance ids: they come back with another id, and get the same again. */
static int by_name(const void *a, const void *b)
{
    const struct assign_member *x = *(struct assign_member *const *)a, *y = *(struct assign_member *const *)b;
    if (x->instance_id.p && y->instance_id.p) return slice_cmp(x->instance_id, y->instance_id);
    if (x->instance_id.p || y->instance_id.p) return x->instance_id.p ? -1 : 1;
    return slice_cmp(x->id, y->id);
}
void grp_assign_range(struct arena *a, struct assign_member *m, size_t n, const struct assign_topic *t,
                      size_t topics_n)
{
    struct board b;
    if (!n) return;
    board_init(&b, m, n, t, topics_n);
    struct assign_member **order = xcalloc(n, sizeof(struct assign_member *));
    for (size_t i = 0; i < n; i++) order[i] = &m[i];
    qsort(order, n, sizeof(struct assign_member *), by_name);
    for (uint32_t k = 0; k < topics_n; k++) {
        size_t readers = 0, at = b.base[k];
        for (size_t i = 0; i < n; i++) readers += subscribes(&m[i], k);
        if (!readers) continue;
        size_t least = (size_t)t[k].partitions / readers, over = (size_t)t[k].partitions % readers;
        for (size_t i = 0; i < n; i++) {
            if (!subscribes(order[i], k)) continue;
            size_t end = at + least + (over > 0);
            if (over) over--;
            while (at < end) give(&b, at++, (size_t)(order[i] - m));
        }
    }
    free(order);
    board_end(&b, a);
}
