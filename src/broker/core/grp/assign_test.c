/* What every assignment must have, on random groups: each partition that somebody reads has one reader;
 * shares differ by one at most where all subscribe alike; who stays keeps what it may keep. */
#include "grp/assign.h"
#include "base/prng.h"
#include "base/test.h"

#include <stdio.h>

TEST_MAIN

#define MEMBERS 12
#define TOPICS 5

static struct {
    struct assign_topic topics[TOPICS];
    size_t topics_n;
    struct assign_member m[MEMBERS];
    char names[MEMBERS][24];
    uint32_t subscribed[MEMBERS][TOPICS];
    struct grp_tps has[MEMBERS];
    size_t n;
    struct arena arena;
} g;

static void make(struct prng *r, bool alike)
{
    g.topics_n = prng_below(r, TOPICS + 1);
    g.n = 1 + prng_below(r, MEMBERS);
    for (size_t i = 0; i < g.topics_n; i++) {
        g.topics[i] = (struct assign_topic){.partitions = (int32_t)prng_below(r, 20)};
        g.topics[i].id.b[0] = (uint8_t)(i + 1);
    }
    for (size_t i = 0; i < g.n; i++) {
        snprintf(g.names[i], sizeof g.names[i], "m%02zu", i);
        g.m[i] =
            (struct assign_member){.id = slice_cstr(g.names[i]), .topics = g.subscribed[i], .has = &g.has[i]};
        for (uint32_t t = 0; t < g.topics_n; t++)
            if (alike || prng_below(r, 2)) g.subscribed[i][g.m[i].topics_n++] = t;
    }
}
static bool reads(size_t member, uint32_t topic)
{
    for (size_t i = 0; i < g.m[member].topics_n; i++)
        if (g.subscribed[member][i] == topic) return true;
    return false;
}
static void check(bool alike, bool uniform)
{
    size_t least = SIZE_MAX, most = 0;
    for (size_t i = 0; i < g.n; i++) {
        const struct grp_tps *x = &g.m[i].gets;
        for (size_t k = 1; k < x->n; k++) CHECK(grp_tp_cmp(&x->v[k - 1], &x->v[k]) < 0);
        least = min_size(least, x->n);
        most = max_size(most, x->n);
    }
    if (alike && uniform) CHECK(most - least <= 1);
    for (uint32_t t = 0; t < g.topics_n; t++)
        for (int32_t p = 0; p < g.topics[t].partitions; p++) {
            struct grp_tp key = {g.topics[t].id, p, 0};
            int owners = 0, readers = 0;
            for (size_t i = 0; i < g.n; i++) {
                bool has = grp_tps_find(&g.m[i].gets, &key) != NULL;
                owners += has;
                readers += reads(i, t);
                CHECK(!has || reads(i, t));
                for (size_t k = 0; uniform && has && k < g.n;
                     k++) /* nobody could take one and be better off */
                    CHECK(!reads(k, t) || g.m[i].gets.n <= g.m[k].gets.n + 1);
            }
            CHECK_INT(owners, readers > 0);
        }
}
static void take(void)
{
    for (size_t i = 0; i < g.n; i++) {
        grp_tps_set(&g.has[i], &g.m[i].gets);
        g.m[i].gets = (struct grp_tps){0};
    }
    arena_reset(&g.arena);
}

TEST(assignments_are_whole_and_even)
{
    struct prng r;
    prng_init(&r, test_seed(17));
    for (int i = 0; i < 3000; i++) {
        bool alike = i % 2;
        make(&r, alike);
        grp_assign_uniform(&g.arena, g.m, g.n, g.topics, g.topics_n);
        check(alike, true);
        take();
        grp_assign_range(&g.arena, g.m, g.n, g.topics, g.topics_n);
        check(alike, false);
        arena_reset(&g.arena);
    }
    for (size_t i = 0; i < MEMBERS; i++) grp_tps_free(&g.has[i]);
}

TEST(uniform_moves_as_little_as_it_can)
{
    static const uint32_t all[] = {0};
    g.topics[0] = (struct assign_topic){.partitions = 12};
    for (size_t i = 0; i < 4; i++)
        g.m[i] = (struct assign_member){.topics = all, .topics_n = 1, .has = &g.has[i]};
    g.n = 3;
    grp_assign_uniform(&g.arena, g.m, 3, g.topics, 1);
    take();
    g.n = 4; /* one more comes: three partitions move */
    grp_assign_uniform(&g.arena, g.m, 4, g.topics, 1);
    for (size_t i = 0; i < 4; i++) CHECK_INT(g.m[i].gets.n, 3);
    for (size_t i = 0; i < 3; i++)
        for (size_t k = 0; k < 3; k++) CHECK(grp_tps_find(&g.has[i], &g.m[i].gets.v[k]));
    take();
    grp_assign_uniform(&g.arena, g.m, 4, g.topics, 1); /* and then nothing */
    for (size_t i = 0; i < 4; i++)
        for (size_t k = 0; k < 3; k++) CHECK(grp_tps_find(&g.has[i], &g.m[i].gets.v[k]));
    take();
    for (size_t i = 0; i < 4; i++) grp_tps_free(&g.has[i]);
}

TEST(range_is_apache_kafkas)
{
    static const uint32_t both[] = {0, 1};
    g.topics[0] = (struct assign_topic){.id = {{1}}, .partitions = 5};
    g.topics[1] = (struct assign_topic){.id = {{2}}, .partitions = 3};
    static const char *const id[] = {"b", "c", "a"}, *const instance[] = {NULL, "i", NULL};
    for (size_t i = 0; i < 3; i++)
        g.m[i] = (struct assign_member){.id = slice_cstr(id[i]),
                                        .instance_id = slice_cstr(instance[i]),
                                        .topics = both,
                                        .topics_n = 2,
                                        .has = &g.has[i]};
    grp_assign_range(&g.arena, g.m, 3, g.topics, 2);
    /* the static one first, then a, then b: 2 2 1 and 1 1 1 */
    CHECK_INT(g.m[1].gets.n, 3);
    CHECK_INT(g.m[1].gets.v[0].partition, 0);
    CHECK_INT(g.m[2].gets.n, 3);
    CHECK_INT(g.m[2].gets.v[0].partition, 2);
    CHECK_INT(g.m[0].gets.n, 2);
    CHECK_INT(g.m[0].gets.v[0].partition, 4);
    CHECK_INT(g.m[0].gets.v[1].partition, 2);
    arena_fini(&g.arena);
}
