#include "base/test.h"
#include "quota/accounts.h"

TEST_MAIN

#define S slice_cstr
static const struct quota_window second = {1000, 11}; /* quota.window.num and .size.seconds as they are */

/* O * W / (W + X) = T, solved for X: the wait is (O - T) / T * W. W is ten whole windows and what has passed
 * of the last. */
TEST(a_rate_is_measured_over_all_windows_and_its_wait_brings_it_down_to_the_limit)
{
    struct quota_rate r = {0};
    quota_rate_add(&r, &second, 1000, 0);
    CHECK(quota_rate_get(&r, &second, 0) == 100);
    CHECK_INT(quota_rate_wait_ms(&r, &second, 100, 0), 0);
    CHECK_INT(quota_rate_wait_ms(&r, &second, 50, 0), 10000);
    CHECK_INT(quota_rate_wait_ms(&r, &second, 50, 500), 9500); /* 1000 / 10.5 s; half a second is over */
    quota_rate_add(&r, &second, 1000, 1200);
    CHECK_INT(quota_rate_sum(&r, &second, 1200), 2000);
    CHECK_INT(quota_rate_wait_ms(&r, &second, 100, 1200), 9800); /* 2000 in 10.2 s */
    quota_rate_fini(&r);
}

TEST(a_sample_counts_until_its_last_event_is_as_old_as_all_windows)
{
    struct quota_rate r = {0};
    quota_rate_add(&r, &second, 7, 0);
    quota_rate_add(&r, &second, 3, 900);
    CHECK_INT(quota_rate_sum(&r, &second, 11899), 10);
    CHECK_INT(quota_rate_sum(&r, &second, 11900), 0);
    quota_rate_fini(&r);
}

TEST(a_rate_that_goes_on_for_long_takes_bounded_memory_and_forgets_what_is_old)
{
    struct quota_rate r = {0};
    for (int64_t t = 0; t < 100000; t += 100) quota_rate_add(&r, &second, 10, t);
    CHECK_INT(r.n, second.samples + 1);
    double now = quota_rate_get(&r, &second, 99900);
    CHECK(now > 95 && now < 105);
    quota_rate_fini(&r);
}

/* The example of KIP-599: 5 a second, 100 windows of a second, and 560 at once. */
TEST(a_bucket_lends_a_burst_and_waits_until_it_is_paid_back)
{
    const struct quota_window w = {1000, 100};
    struct quota_bucket b = {0};
    CHECK(quota_bucket_get(&b, &w, 5, 77) == 500);
    quota_bucket_take(&b, &w, 5, 560, 77);
    CHECK_INT(quota_bucket_wait_ms(&b, &w, 5, 77), 12000);
    CHECK_INT(quota_bucket_wait_ms(&b, &w, 5, 10077), 2000);
    CHECK_INT(quota_bucket_wait_ms(&b, &w, 5, 12077), 0);
    CHECK(quota_bucket_get(&b, &w, 5, 1000000) == 500);
}

TEST(the_most_special_limit_applies_in_kafkas_order)
{
    static const struct quota_entity order[] = {
        {true, true, {(const uint8_t *)"u", 1}, {(const uint8_t *)"c", 1}},
        {true, true, {(const uint8_t *)"u", 1}, {0}},
        {true, false, {(const uint8_t *)"u", 1}, {0}},
        {true, true, {0}, {(const uint8_t *)"c", 1}},
        {true, true, {0}, {0}},
        {true, false, {0}, {0}},
        {false, true, {0}, {(const uint8_t *)"c", 1}},
        {false, true, {0}, {0}},
    };
    struct quota_limits l;
    struct quota_entity whose;
    quota_limits_init(&l, 1);
    for (size_t i = 0; i < NELEMS(order); i++) quota_limits_set(&l, &order[i], QUOTA_FETCH, (double)i + 1);
    for (size_t i = 0; i < NELEMS(order); i++) {
        CHECK(quota_limits_find(&l, QUOTA_FETCH, S("u"), S("c"), &whose) == (double)i + 1);
        CHECK(whose.by_user == order[i].by_user && whose.by_client == order[i].by_client);
        CHECK_INT(whose.user.n, order[i].by_user); /* of a default each client has its own account */
        CHECK_INT(whose.client.n, order[i].by_client);
        CHECK(quota_limits_find(&l, QUOTA_PRODUCE, S("u"), S("c"), &whose) == 0);
        if (i == 0) CHECK(quota_limits_find(&l, QUOTA_FETCH, S("u"), S(""), &whose) == 3);
        quota_limits_set(&l, &order[i], QUOTA_FETCH, 0);
    }
    CHECK_INT(l.map.n, 0);
    CHECK_INT(l.n[QUOTA_FETCH], 0);
    quota_limits_fini(&l);
}

static struct quota_account *account(struct quota_accounts *as, enum quota_kind k, const char *user,
                                     int64_t now)
{
    const struct quota_entity whose = {.by_user = true, .user = S(user)};
    return quota_account(as, k, &whose, now);
}

TEST(an_answer_beyond_the_limit_is_held_and_not_counted_but_a_large_one_leaves_alone)
{
    struct quota_accounts as;
    bool held;
    quota_accounts_init(&as, 1, second, second);
    struct quota_account *a = account(&as, QUOTA_FETCH, "u", 0);
    CHECK_INT(quota_charge_answer(&as, a, 100, 900, 0, &held), 0);
    CHECK(!held);
    CHECK_INT(quota_charge_answer(&as, a, 100, 300, 0, &held), 2000);
    CHECK(held);
    CHECK_INT(quota_rate_sum(&a->rate, &second, 0), 900);
    CHECK_INT(quota_charge_answer(&as, a, 100, 1500, 20000, &held), 5000); /* the windows are empty again */
    CHECK(!held);
    quota_accounts_fini(&as);
}

TEST(mutations_are_refused_or_only_throttled_while_tokens_are_owed)
{
    struct quota_accounts as;
    bool refused;
    quota_accounts_init(&as, 1, second, second);
    struct quota_account *a = account(&as, QUOTA_MUTATION, "u", 0);
    CHECK_INT(quota_charge_mutations(&as, a, 1, 13, true, 0, &refused), 0); /* 11 there were */
    CHECK(!refused);
    CHECK_INT(quota_charge_mutations(&as, a, 1, 1, true, 0, &refused), 2000);
    CHECK(refused);
    CHECK_INT(quota_charge_mutations(&as, a, 1, 1, false, 0, &refused), 3000);
    CHECK(!refused);
    CHECK_INT(quota_charge_mutations(&as, a, 1, 1, true, 3000, &refused), 0);
    quota_accounts_fini(&as);
}

TEST(time_is_held_back_for_one_window_at_most)
{
    struct quota_accounts as;
    quota_accounts_init(&as, 1, second, second);
    CHECK_INT(quota_charge(&as, account(&as, QUOTA_REQUEST, "u", 0), 1, 500, 0), 1000);
    CHECK_INT(quota_charge(&as, account(&as, QUOTA_PRODUCE, "u", 0), 1, 500, 0), 490000);
    quota_accounts_fini(&as);
}

TEST(accounts_have_an_end)
{
    struct quota_accounts as;
    char name[32];
    quota_accounts_init(&as, 1, second, second);
    for (int i = 0; i < QUOTA_ACCOUNTS_MAX + 10; i++) {
        snprintf(name, sizeof name, "u%d", i);
        quota_charge(&as, account(&as, QUOTA_PRODUCE, name, i), 10, 1, i);
    }
    CHECK_INT(as.map.n, QUOTA_ACCOUNTS_MAX);
    CHECK_INT(quota_rate_sum(&account(&as, QUOTA_PRODUCE, name, 20010)->rate, &second, 20010), 1);
    account(&as, QUOTA_PRODUCE, "new", QUOTA_UNUSED_MS + 20011);
    CHECK_INT(as.map.n, 1);
    quota_accounts_fini(&as);
}
