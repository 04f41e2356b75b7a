/* Properties of plans for random clusters, and cases whose best plan is known. */
#include "balance/balance.h"
#include "base/prng.h"
#include "base/test.h"

TEST_MAIN

#define MB (1ll << 20)
#define BROKERS_MAX 12
#define PARTITIONS_MAX 400

static struct arena arena;
static struct prng prng;
static struct balance_cluster cluster;
static struct balance_plan plan;
static const struct balance_goals everything = {.relieve = true, .level = true}, only_forced = {0};

static int32_t below(int32_t n)
{
    return (int32_t)prng_below(&prng, (uint64_t)n);
}

/* racks 0: none. */
static void begin(uint64_t seed, int32_t brokers, int32_t racks, int32_t dirs)
{
    static const char names[] = "abcdefghijkl";
    static bool used;
    if (used) arena_fini(&arena);
    used = true;
    arena_init(&arena);
    prng_init(&prng, test_seed(seed));
    cluster = (struct balance_cluster){arena_zalloc(&arena, BROKERS_MAX, sizeof *cluster.brokers), brokers,
                                       arena_zalloc(&arena, PARTITIONS_MAX, sizeof *cluster.partitions), 0};
    for (int32_t i = 0; i < brokers; i++) {
        struct balance_broker *b = &cluster.brokers[i];
        *b = (struct balance_broker){.id = i + 1, .dirs_n = dirs};
        b->dirs = arena_zalloc(&arena, (size_t)dirs, sizeof *b->dirs);
        if (racks) b->rack = slice_of(names + i % racks, 1);
        for (int32_t k = 0; k < dirs; k++) b->dirs[k] = (struct balance_dir){BALANCE_OPEN, -1, -1, 0};
    }
}

/* On the first `among` brokers: in stripes if bytes is given, otherwise with random places and sizes. */
static void add_topic(int32_t partitions, int32_t factor, int32_t among, int64_t bytes)
{
    struct slice name = slice_cstr(arena_printf(&arena, "t%d", cluster.partitions_n));
    int64_t scale = 1ll << below(8);
    for (int32_t i = 0; i < partitions; i++) {
        struct balance_partition *p = &cluster.partitions[cluster.partitions_n];
        *p = (struct balance_partition){name, i, bytes ? bytes : below(20) * scale * MB, .wanted_n = factor};
        p->replicas = arena_zalloc(&arena, (size_t)factor, sizeof *p->replicas);
        while (p->replicas_n < factor) {
            int32_t b = bytes ? (cluster.partitions_n + p->replicas_n) % among : below(among);
            int32_t dir = bytes ? 0 : below(cluster.brokers[b].dirs_n);
            if (!balance_find(p->replicas, p->replicas_n, b))
                p->replicas[p->replicas_n++] = (struct balance_replica){b, dir, true};
        }
        cluster.partitions_n++;
    }
}

static void add_random_topics(int32_t among)
{
    for (int32_t n = 1 + below(12); n > 0; n--)
        add_topic(1 + below(below(2) ? 30 : 4), 1 + below((int32_t)min_i64(among, 3)), among, 0);
}

struct load {
    int64_t replicas, bytes, leaders;
};
/* dir -1: the whole broker. */
static struct load load_of(int32_t broker, int32_t dir)
{
    struct load x = {0};
    for (const struct balance_partition *p = cluster.partitions;
         p < cluster.partitions + cluster.partitions_n; p++) {
        const struct balance_replica *r = balance_find(p->replicas, p->replicas_n, broker);
        if (r && (dir < 0 || r->dir == dir))
            x = (struct load){x.replicas + 1, x.bytes + p->bytes, x.leaders + (r == p->replicas)};
    }
    return x;
}

static void set_disk(int32_t broker, int32_t dir, int64_t total)
{
    cluster.brokers[broker].dirs[dir] =
        (struct balance_dir){BALANCE_OPEN, total, total - load_of(broker, dir).bytes, 0};
}

static int32_t racks_of(const struct balance_replica *v, int32_t n)
{
    int32_t racks = 0;
    for (int32_t i = 0; i < n; i++) {
        int32_t k = 0;
        while (!slice_eq(cluster.brokers[v[k].broker].rack, cluster.brokers[v[i].broker].rack)) k++;
        racks += k == i;
    }
    return racks;
}

static void book(const struct balance_partition *p, int sign)
{
    for (int32_t i = 0; i < p->replicas_n; i++) {
        struct balance_dir *d = &cluster.brokers[p->replicas[i].broker].dirs[p->replicas[i].dir];
        if (d->total_bytes > 0) d->usable_bytes -= sign * p->bytes;
    }
}

/* Plans, checks what holds for every plan, and carries it out. */
static void plan_and_apply(const struct balance_goals *goals)
{
    int64_t bytes = 0;
    balance_plan(&cluster, goals, &arena, &plan);
    for (struct balance_move *m = plan.moves; m < plan.moves + plan.moves_n; m++) {
        struct balance_partition *p = &cluster.partitions[m->partition];
        CHECK(!p->pinned);
        CHECK(m->replicas_n == p->wanted_n || plan.unmet_n);
        CHECK(goals->fewer_racks || m->replicas_n < p->replicas_n ||
              racks_of(m->replicas, m->replicas_n) >= racks_of(p->replicas, p->replicas_n));
        for (struct balance_replica *r = m->replicas; r < m->replicas + m->replicas_n; r++) {
            const struct balance_replica *was = balance_find(p->replicas, p->replicas_n, r->broker);
            const struct balance_broker *b = &cluster.brokers[r->broker];
            CHECK(balance_find(m->replicas, m->replicas_n, r->broker) == r);
            if (b->dirs_n == 1) r->dir = 0;
            if (was && was->dir == r->dir) continue;
            CHECK(r->dir >= 0 && b->state == BALANCE_OPEN && b->dirs[r->dir].state == BALANCE_OPEN);
            bytes += p->bytes;
        }
        book(p, -1);
        p->replicas = m->replicas;
        p->replicas_n = m->replicas_n;
        book(p, 1);
    }
    CHECK_INT(plan.bytes, bytes);
}

TEST(a_second_plan_is_empty_whatever_the_cluster)
{
    for (uint64_t seed = 0; seed < 600 && !test_failures; seed++) {
        int32_t brokers = 1 + (int32_t)(seed % BROKERS_MAX);
        begin(seed, brokers, (int32_t)(seed % 5), 1 + (int32_t)(seed % 7 / 3));
        add_random_topics(1 + below(brokers));
        for (struct balance_broker *b = cluster.brokers; b < cluster.brokers + brokers; b++) {
            if (!below(6)) b->state = (enum balance_state)(1 + below(3));
            if (b->dirs_n > 1 && !below(4)) b->dirs[0].state = below(2) ? BALANCE_CORDONED : BALANCE_LEAVING;
        }
        for (int32_t i = 0; i < cluster.partitions_n; i++) cluster.partitions[i].pinned = !below(40);
        plan_and_apply(&everything);
        plan_and_apply(&everything);
        if (plan.moves_n) printf("  seed %d\n", (int)seed);
        CHECK_INT(plan.moves_n, 0);
    }
}

TEST(replicas_and_topics_end_up_even)
{
    for (uint64_t seed = 0; seed < 300 && !test_failures; seed++) {
        int32_t brokers = 2 + (int32_t)(seed % 9);
        int64_t low = INT64_MAX, high = 0, sum = 0;
        begin(seed, brokers, 0, 1);
        add_random_topics(1 + below(brokers));
        plan_and_apply(&everything);
        for (int32_t b = 0; b < brokers; b++) {
            int64_t n = load_of(b, -1).replicas;
            low = min_i64(low, n), high = max_i64(high, n), sum += n;
        }
        CHECK(high - low <= max_i64(1, sum / brokers / 10));
        for (int32_t i = 0, end = 0; i < cluster.partitions_n; i = end) {
            int32_t counts[BROKERS_MAX] = {0}, factor = cluster.partitions[i].replicas_n;
            for (; end < cluster.partitions_n && (end == i || cluster.partitions[end].index); end++)
                for (int32_t k = 0; k < factor; k++) counts[cluster.partitions[end].replicas[k].broker]++;
            for (int32_t a = 0; a < brokers * brokers; a++)
                CHECK(counts[a / brokers] - counts[a % brokers] <=
                      max_i64(1, min_i64(factor, brokers - factor)));
        }
    }
}

TEST(bytes_and_leaders_end_up_within_a_tenth_of_the_mean)
{
    for (uint64_t seed = 0; seed < 100 && !test_failures; seed++) {
        int32_t brokers = 4 + (int32_t)(seed % 5);
        int64_t bytes = 0;
        begin(seed, brokers, 0, 1);
        for (int i = 0; i < 6; i++) add_topic(60, 2, brokers - 1, 0);
        plan_and_apply(&everything);
        for (int32_t b = 0; b < brokers; b++) bytes += load_of(b, -1).bytes;
        for (int32_t b = 0; b < brokers; b++) {
            CHECK(llabs(load_of(b, -1).bytes * brokers - bytes) <= bytes / 10);
            CHECK(llabs(load_of(b, -1).leaders * brokers - 360) < brokers);
        }
    }
}

TEST(every_partition_gets_into_as_many_racks_as_it_can)
{
    for (uint64_t seed = 0; seed < 200 && !test_failures; seed++) {
        int32_t racks = 2 + (int32_t)(seed % 3);
        begin(seed, racks + (int32_t)(seed % 7), racks, 1);
        add_random_topics(cluster.brokers_n);
        plan_and_apply(&everything);
        for (const struct balance_partition *p = cluster.partitions;
             p < cluster.partitions + cluster.partitions_n; p++)
            CHECK_INT(racks_of(p->replicas, p->replicas_n), min_i64(racks, p->replicas_n));
    }
}

TEST(a_new_cluster_needs_no_plan_and_a_new_broker_gets_only_its_share)
{
    begin(1, 3, 0, 1);
    add_topic(12, 3, 3, 10 * MB);
    add_topic(24, 2, 3, 50 * MB);
    plan_and_apply(&everything);
    CHECK_INT(plan.moves_n, 0);
    cluster.brokers[cluster.brokers_n++] = cluster.brokers[0];
    plan_and_apply(&everything);
    CHECK_INT(plan.bytes, 9 * 10 * MB + 12 * 50 * MB);
    for (int32_t b = 0; b < 4; b++) CHECK_INT(load_of(b, -1).leaders, 9);
}

TEST(leaders_are_passed_along_a_chain_without_copying)
{
    static const int32_t pairs[][2] = {{0, 1}, {0, 3}, {1, 2}, {3, 2}};
    begin(1, 4, 0, 1);
    for (size_t i = 0; i < NELEMS(pairs); i++) {
        add_topic(1, 2, 4, MB);
        for (int k = 0; k < 2; k++) cluster.partitions[i].replicas[k].broker = pairs[i][k];
    }
    plan_and_apply(&everything);
    CHECK_INT(plan.bytes, 0);
    for (int32_t b = 0; b < 4; b++) CHECK_INT(load_of(b, -1).leaders, 1);
}

TEST(a_drain_copies_exactly_what_the_broker_has)
{
    for (uint64_t seed = 0; seed < 200 && !test_failures; seed++) {
        begin(seed, 4 + (int32_t)(seed % 8), 0, 1 + (int32_t)(seed % 2));
        add_random_topics(cluster.brokers_n);
        struct load before = load_of(1, -1);
        cluster.brokers[1].state = BALANCE_LEAVING;
        plan_and_apply(&only_forced);
        CHECK_INT(plan.unmet_n, 0);
        CHECK_INT(plan.moves_n, before.replicas);
        CHECK_INT(plan.bytes, before.bytes);
        CHECK_INT(load_of(1, -1).replicas, 0);
    }
}

TEST(an_impossible_drain_names_its_obstacle)
{
    begin(1, 3, 0, 1);
    add_topic(2, 3, 3, MB);
    cluster.brokers[0].state = BALANCE_LEAVING;
    plan_and_apply(&only_forced);
    CHECK(plan.unmet_n == 2 && !plan.moves_n);
    CHECK_STR(balance_why(&cluster, &plan, &arena),
              "too few brokers: t0-0 needs 3 replicas, but only 2 brokers can hold one");

    begin(1, 4, 3, 1);
    add_topic(1, 3, 3, MB);
    cluster.brokers[1].state = BALANCE_LEAVING;
    plan_and_apply(&only_forced);
    CHECK_INT(plan.obstacle, BALANCE_RACKS);
    cluster.partitions[0].pinned = true;
    plan_and_apply(&(struct balance_goals){.fewer_racks = true});
    CHECK_INT(plan.obstacle, BALANCE_PINNED);
    cluster.partitions[0].pinned = false;
    set_disk(3, 0, MB);
    plan_and_apply(&(struct balance_goals){.fewer_racks = true});
    CHECK_INT(plan.obstacle, BALANCE_SPACE);
    set_disk(3, 0, 2 * MB);
    plan_and_apply(&(struct balance_goals){.fewer_racks = true});
    CHECK(!plan.unmet_n && load_of(3, -1).replicas == 1);
}

TEST(a_partition_that_has_to_move_also_leaves_a_cordoned_broker)
{
    begin(1, 4, 0, 1);
    add_topic(1, 2, 4, MB);
    cluster.brokers[0].state = BALANCE_LEAVING;
    cluster.brokers[1].state = BALANCE_CORDONED;
    plan_and_apply(&only_forced);
    CHECK(load_of(2, -1).replicas == 1 && load_of(3, -1).replicas == 1);
}

TEST(a_smaller_replication_factor_keeps_the_replicas_that_are_in_sync)
{
    begin(1, 3, 0, 1);
    add_topic(6, 3, 3, MB);
    for (struct balance_partition *p = cluster.partitions; p < cluster.partitions + 6; p++) {
        p->wanted_n = 2;
        for (int k = 0; k < 3; k++) p->replicas[k].in_sync = p->replicas[k].broker != 0;
    }
    plan_and_apply(&only_forced);
    CHECK(!plan.bytes && load_of(0, -1).replicas == 0 && load_of(1, -1).leaders == 3);
    for (int i = 0; i < 6; i++) cluster.partitions[i].wanted_n = 3;
    plan_and_apply(&only_forced);
    CHECK(plan.bytes == 6 * MB && load_of(0, -1).leaders == 2);
    cluster.partitions[0].wanted_n = INT32_MAX;
    plan_and_apply(&only_forced);
    CHECK_INT(plan.obstacle, BALANCE_BROKERS);
}

TEST(a_full_disk_is_relieved_and_not_filled_again)
{
    begin(1, 3, 0, 1);
    add_topic(60, 1, 3, 10 * MB);
    for (int32_t b = 0; b < 3; b++) set_disk(b, 0, b ? 1000 * MB : 240 * MB);
    plan_and_apply(&(struct balance_goals){.relieve = true});
    CHECK(plan.bytes == 20 * MB && balance_percent(cluster.brokers[0].dirs) == 75);
    plan_and_apply(&everything);
    CHECK_INT(plan.bytes, 0);
}

TEST(plan_after_plan_spares_the_disks)
{
    begin(1, 4, 0, 1);
    add_topic(288, 1, 4, 10 * MB);
    for (int32_t b = 0; b < 4; b++) set_disk(b, 0, 1000 * MB);
    cluster.brokers[3].state = BALANCE_LEAVING;
    for (int i = 0; i < 5; i++) plan_and_apply(&(struct balance_goals){.spare_disks = true});
    for (int32_t b = 0; b < 3; b++) CHECK_INT(balance_percent(cluster.brokers[b].dirs), BALANCE_FULL_PERCENT);
}

TEST(directories_on_one_disk_share_its_space)
{
    for (int shared = 0; shared < 2; shared++) {
        begin(1, 2, 0, 2);
        add_topic(45, 1, 1, 10 * MB);
        for (int32_t d = 0; d < 2; d++)
            cluster.brokers[1].dirs[d] =
                (struct balance_dir){BALANCE_OPEN, 1000 * MB, (300 + d * !shared) * MB, 0};
        balance_divide_disks(&cluster.brokers[1]);
        cluster.brokers[0].state = BALANCE_LEAVING;
        plan_and_apply(&only_forced);
        CHECK_INT(plan.obstacle, shared ? BALANCE_SPACE : BALANCE_NONE);
    }
}

TEST(a_replica_may_be_larger_than_its_directorys_share_of_a_disk)
{
    begin(1, 2, 0, 4);
    add_topic(1, 1, 1, 150 * MB);
    for (int32_t d = 0; d < 4; d++)
        cluster.brokers[1].dirs[d] = (struct balance_dir){BALANCE_OPEN, 1000 * MB, 400 * MB, 0};
    balance_divide_disks(&cluster.brokers[1]);
    cluster.brokers[0].state = BALANCE_LEAVING;
    plan_and_apply(&only_forced);
    CHECK(!plan.unmet_n && load_of(1, -1).replicas == 1);
}

TEST(a_directory_is_drained_within_its_disk_but_overfills_no_other)
{
    for (int shared = 0; shared < 2; shared++) {
        begin(1, 1, 0, 3);
        add_topic(2, 1, 1, 150 * MB);
        struct balance_broker *b = &cluster.brokers[0];
        for (int32_t d = 0; d < 3; d++)
            b->dirs[d] = (struct balance_dir){BALANCE_OPEN, 1000 * MB, (280 + (!d && !shared)) * MB, 0};
        balance_divide_disks(b);
        b->dirs[0].state = BALANCE_LEAVING;
        plan_and_apply(&only_forced);
        CHECK_INT(plan.unmet_n > 0, !shared);
    }
}

TEST(a_replica_has_to_fit_into_one_directory)
{
    begin(1, 3, 0, 2);
    add_topic(1, 1, 1, 100 * MB);
    for (int32_t d = 0; d < 2; d++) set_disk(1, d, 90 * MB), set_disk(2, d, 200 * MB);
    cluster.brokers[0].state = BALANCE_LEAVING;
    plan_and_apply(&only_forced);
    CHECK(!plan.unmet_n && load_of(2, -1).replicas == 1);
}

TEST(brokers_that_share_one_nearly_full_disk_are_balanced_too)
{
    begin(1, 2, 0, 1);
    add_topic(10, 1, 1, MB);
    for (int32_t b = 0; b < 2; b++)
        cluster.brokers[b].dirs[0] = (struct balance_dir){BALANCE_OPEN, 10000 * MB, 1000 * MB, 0};
    plan_and_apply(&everything);
    CHECK_INT(load_of(1, -1).replicas, 5);
}

TEST(directories_are_evened_out_and_emptied)
{
    begin(1, 1, 0, 3);
    add_topic(9, 1, 1, 10 * MB);
    plan_and_apply(&everything);
    CHECK(plan.bytes == 60 * MB && load_of(0, 1).replicas == 3);
    cluster.brokers[0].dirs[1].state = BALANCE_LEAVING;
    cluster.brokers[0].dirs[2].state = BALANCE_CORDONED;
    plan_and_apply(&only_forced);
    CHECK(plan.bytes == 30 * MB && load_of(0, 0).replicas == 6);
}
