#include "ctl/placement.h"
#include "ctl/rig.h"

TEST_MAIN

#define BROKERS_MAX 16
struct cluster {
    struct rig r;
    struct placement p;
};
/* racks: a letter for each broker from 1 on, '-' without a rack, upper case: fenced. */
static void cluster_init(struct cluster *c, const char *racks, uint64_t seed)
{
    rig_init(&c->r, seed, false);
    for (int32_t id = 1; racks[id - 1]; id++) {
        char rack[2] = {(char)(racks[id - 1] | 0x20), 0};
        int rc = rig_register(&c->r, id, 1, racks[id - 1] == '-' ? NULL : rack, -1);
        ASSERT(rc == 0);
        if (racks[id - 1] >= 'a' || racks[id - 1] == '-') (void)rig_beat(&c->r, id, false, false);
    }
    placement_init(&c->p, &c->r.im, &c->r.prng);
}
static void cluster_fini(struct cluster *c)
{
    placement_fini(&c->p);
    rig_fini(&c->r);
}

TEST(replicas_lie_in_as_many_racks_as_there_are)
{
    static const struct {
        const char *racks;
        int32_t replicas_n, racks_min;
    } cases[] = {{"aabbcc", 3, 3}, {"aabbcc", 2, 2}, {"aaaabc", 3, 3}, {"aaab--", 3, 3},
                 {"aabb", 3, 2},   {"----", 3, 1},   {"a", 1, 1},      {"aaaaabC", 3, 3}};
    for (size_t i = 0; i < NELEMS(cases); i++)
        for (uint64_t seed = 1; seed <= 20; seed++) {
            struct cluster c;
            cluster_init(&c, cases[i].racks, test_seed(seed));
            for (int k = 0; k < 30; k++) {
                int32_t v[BROKERS_MAX], n = 0;
                bool seen[256] = {false}, twice[BROKERS_MAX + 1] = {false};
                placement_next(&c.p, cases[i].replicas_n, v);
                for (int32_t b = 0; b < cases[i].replicas_n; b++) {
                    uint8_t rack = (uint8_t)(cases[i].racks[v[b] - 1] | 0x20);
                    n += !seen[rack];
                    seen[rack] = true;
                    CHECK(!twice[v[b]]);
                    twice[v[b]] = true;
                }
                CHECK_INT(n, cases[i].racks_min);
            }
            cluster_fini(&c);
        }
}

TEST(leaders_and_replicas_are_spread_evenly)
{
    static const char *const racks[] = {"----", "aabbcc", "abcd", "aaabbb"};
    for (size_t i = 0; i < NELEMS(racks); i++) {
        struct cluster c;
        int32_t n = (int32_t)strlen(racks[i]), leads[BROKERS_MAX] = {0}, has[BROKERS_MAX] = {0}, v[3];
        cluster_init(&c, racks[i], 7);
        for (int k = 0; k < 10 * n; k++) {
            placement_next(&c.p, 3, v);
            leads[v[0]]++;
            for (int b = 0; b < 3; b++) has[v[b]]++;
        }
        for (int32_t id = 1; id <= n; id++) {
            CHECK_INT(leads[id], 10);
            CHECK(has[id] >= 20 && has[id] <= 40);
        }
        cluster_fini(&c);
    }
}

TEST(the_leaders_of_small_topics_pass_to_many_brokers)
{
    static const char *const racks[] = {"----------", "abcdefghij", "aaabbbccc"};
    for (size_t i = 0; i < NELEMS(racks); i++) {
        struct cluster c;
        int32_t led = 0, inherits[BROKERS_MAX] = {0}, v[3];
        cluster_init(&c, racks[i], 7);
        for (int topic = 0; topic < 2000; topic++) {
            placement_fini(&c.p);
            placement_init(&c.p, &c.r.im, &c.r.prng);
            for (int k = 0; k < 3; k++) {
                placement_next(&c.p, 3, v);
                led += v[0] == 1;
                inherits[v[1]] += v[0] == 1;
            }
        }
        for (int id = 0; id < BROKERS_MAX; id++) CHECK(inherits[id] < led / 4);
        cluster_fini(&c);
    }
}

TEST(a_fenced_broker_is_taken_last_and_never_leads)
{
    struct cluster c;
    int32_t v[4];
    cluster_init(&c, "aAbB", 3);
    for (int k = 0; k < 20; k++) {
        placement_next(&c.p, 2, v);
        CHECK(v[0] % 2 && v[1] % 2); /* 1 and 3 live */
        placement_next(&c.p, 4, v);
        CHECK(v[0] % 2);
    }
    cluster_fini(&c);
}

TEST(what_cannot_be_placed_is_told_as_kafka_does)
{
    static const struct {
        const char *racks;
        int32_t replicas_n;
        const char *why;
    } cases[] = {
        {"--", 0, "Invalid replication factor 0: the replication factor must be positive."},
        {"AB", 1, "All brokers are currently fenced, or have all their log directories cordoned."},
        {"", 1, "All brokers are currently fenced, or have all their log directories cordoned."},
        {"-A", 3,
         "The target replication factor of 3 cannot be reached because only 2 broker(s) are registered or "
         "some brokers have all their log directories cordoned."},
    };
    for (size_t i = 0; i < NELEMS(cases); i++) {
        struct cluster c;
        struct strbuf why;
        strbuf_init(&why);
        cluster_init(&c, cases[i].racks, 1);
        CHECK_INT(placement_check(&c.p, cases[i].replicas_n, &why), ERR_INVALID_REPLICATION_FACTOR);
        CHECK_STR(strbuf_cstr(&why), cases[i].why);
        strbuf_fini(&why);
        cluster_fini(&c);
    }
}

TEST(cordoned_and_stopping_brokers_get_nothing)
{
    struct rig r;
    struct uuid dir = rig_id(2, 200);
    struct kp_broker_registration_change_record x;
    rig_init(&r, 1, false);
    rig_brokers(&r, 3);
    CHECK(placement_usable(image_broker(&r.im, 2)) && placement_usable(image_broker(&r.im, 3)));
    kp_broker_registration_change_record_init(&x);
    x.broker_id = 2;
    x.cordoned_log_dirs = &dir;
    x.cordoned_log_dirs_n = 1;
    ctl_put(&r.rs, &kp_broker_registration_change_record_message, 3, &x);
    kp_broker_registration_change_record_init(&x);
    x.broker_id = 3;
    x.in_controlled_shutdown = 1;
    ctl_put(&r.rs, &kp_broker_registration_change_record_message, 1, &x);
    CHECK_INT(rig_apply(&r), 0);
    CHECK(placement_usable(image_broker(&r.im, 1)));
    CHECK(!placement_usable(image_broker(&r.im, 2)) && !placement_usable(image_broker(&r.im, 3)));
    CHECK(uuid_eq(placement_dir(&r.im, &r.now, 1), rig_id(1, 200)));
    rig_fini(&r);
}
