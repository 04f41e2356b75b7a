#include "cluster/top_int.h"
#include "base/test.h"

#include <stdlib.h>

TEST_MAIN

static const struct uuid FIRST = {{1}}, SECOND = {{2}}, FOREIGN = {{0}};
static struct top_rows lists[TOP_LISTS_N];

static struct top_reading partition(int32_t index, int64_t records, int64_t bytes, int64_t out)
{
    return (struct top_reading){
        .name = slice_cstr("t"), .partition = index, .values = {records, bytes, out, -1}};
}

static struct top_reading client(int64_t serial, const char *user, int64_t bytes)
{
    return (struct top_reading){.is_client = true,
                                .name = slice_cstr(user),
                                .client_id = slice_cstr("c"),
                                .serial = serial,
                                .values = {0, bytes, 0, 0}};
}

/* The samples are two seconds apart. Returns whether there is a note. */
static bool compare(struct uuid was, struct top_reading *a, size_t a_n, struct uuid is, struct top_reading *b,
                    size_t b_n)
{
    struct top_broker brokers[] = {{1, 1000, was, a, a_n, a_n}, {1, 3000, is, b, b_n, b_n}};
    struct top_sample before = {.brokers = brokers, .brokers_n = 1},
                      now = {.brokers = brokers + 1, .brokers_n = 1};
    for (int l = 0; l < TOP_LISTS_N; l++) lists[l].n = 0;
    top_rates(&before, &now, lists);
    bool noted = now.notes.n > 0;
    strbuf_fini(&now.notes);
    return noted;
}

TEST(rates_are_added_up_and_ordered)
{
    struct top_reading a[] = {partition(0, 10, 100, 0), partition(1, 5, 50, 0)};
    struct top_reading b[] = {partition(0, 20, 200, 0), partition(1, 5, 50, 0), partition(2, 2, 20, 400)};
    CHECK(!compare(FIRST, a, 2, FIRST, b, 3));
    CHECK(lists[TOP_PARTITIONS].n == 2 && lists[TOP_PARTITIONS].v[0].partition == 2);
    CHECK(lists[TOP_TOPICS].n == 1 && lists[TOP_TOPICS].v[0].rates[TOP_BYTES_IN] == 60);
    CHECK(compare(FIRST, a, 2, SECOND, b, 3) && lists[TOP_TOPICS].n == 0);
}

TEST(retention_and_new_leaders_make_rates_unknown)
{
    struct top_reading a[] = {partition(0, 10, 900, -1)};
    struct top_reading b[] = {partition(0, 20, 100, -1), partition(1, 5000, 5000, -1)};
    CHECK(!compare(FOREIGN, a, 1, FOREIGN, b, 2) && lists[TOP_PARTITIONS].n == 1);
    const double *rates = lists[TOP_PARTITIONS].v[0].rates;
    CHECK(rates[TOP_RECORDS_IN] == 5 && rates[TOP_BYTES_IN] < 0 && rates[TOP_BYTES_OUT] < 0);
}

TEST(evicted_clients_remain_in_the_total)
{
    struct top_reading a[] = {client(0, NULL, 100), client(1, "alice", 60), client(2, "bob", 40)};
    struct top_reading b[] = {client(0, NULL, 200), client(1, "alice", 120), client(3, "alice", 10)};
    CHECK(!compare(FIRST, a, 3, FIRST, b, 3) && lists[TOP_USERS].n == 2);
    CHECK(lists[TOP_USERS].v[0].rates[TOP_BYTES_IN] == 35);
    CHECK(!lists[TOP_USERS].v[1].name.p && lists[TOP_USERS].v[1].rates[TOP_BYTES_IN] == 15);
}

TEST(a_broker_is_idle_only_if_it_was_measured)
{
    struct top_reading a[] = {partition(0, 10, 100, 0)},
                       b[] = {partition(0, 20, 100, 0), partition(1, 2, 0, 0)};
    struct top_broker was = {1, 1000, FIRST, a, 1, 1}, is = {1, 3000, FIRST, b, 2, 2};
    const struct top_sample before = {.brokers = &was, .brokers_n = 1};
    double rates[TOP_MEASURES_N];
    top_broker_rates(&before, &is, rates);
    CHECK(rates[TOP_RECORDS_IN] == 6 && rates[TOP_BYTES_OUT] == 0);
    is.incarnation = SECOND;
    top_broker_rates(&before, &is, rates);
    CHECK(rates[TOP_RECORDS_IN] < 0 && rates[TOP_BYTES_OUT] < 0);
}
