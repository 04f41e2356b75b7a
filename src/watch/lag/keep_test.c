#include "lag/keep.h"

#include "base/test.h"
#include "lag/outlook.h"

#define T0 1700000000000

static struct slice group = {(const uint8_t *)"g", 1}, topic = {(const uint8_t *)"t", 1};

static void store_init(struct lag_store *s)
{
    lag_store_init(s, &(struct lag_store_config){0});
    lag_store_add_cluster(s, "c");
}
static void commit(struct lag_store *s, int64_t offset, int64_t order)
{
    struct lag_commit_event e = {.group = group,
                                 .topic = topic,
                                 .partition = 1,
                                 .offset = offset,
                                 .order = order,
                                 .time_ms = T0 + order * 1000};
    CHECK_INT(lag_store_commit(s, 0, &e, e.time_ms + 500), LAG_TAKEN);
}

TEST(a_restart_knows_the_windows_and_the_speeds_from_before)
{
    struct lag_store a, b;
    struct strbuf windows = {0}, pace = {0};
    struct outlook before, after;
    store_init(&a);
    for (int i = 0; i <= 30; i++) {
        for (int k = 0; k < 2; k++) lag_store_log_end(&a, 0, topic, k, 2, 1000 + i * 100);
        if (i % 5 == 0) commit(&a, 1000 + i * 40, i * 10);
        lag_store_refreshed(&a, 0, T0 + i * 10000);
    }
    const struct lag_partition *p = &lag_group_topic(lag_store_group(&a, 0, group, T0), topic)->partitions[1];
    outlook_of(&a, lag_store_topic(&a, 0, topic), p, 1, T0 + 300000, &before);
    keep_windows(lag_group_topic(lag_store_group(&a, 0, group, T0), topic), &windows);
    keep_pace(lag_store_topic(&a, 0, topic), &pace);

    /* Of the offsets topic only the last commit is left. */
    store_init(&b);
    for (int k = 0; k < 2; k++) lag_store_log_end(&b, 0, topic, k, 2, 4000);
    lag_store_refreshed(&b, 0, T0 + 300000);
    commit(&b, 2200, 300);
    CHECK(keep_windows_back(&b, 0, group, topic, strbuf_slice(&windows)));
    CHECK(keep_pace_back(&b, 0, topic, strbuf_slice(&pace), T0 + 300001));
    const struct lag_partition *q = &lag_group_topic(lag_store_group(&b, 0, group, T0), topic)->partitions[1];
    CHECK_INT(q->commits_n, p->commits_n);
    CHECK_INT(memcmp(q->commits, p->commits, (size_t)(p->commits_n - 1) * sizeof *p->commits), 0);
    lag_store_refreshed(&b, 0, T0 + 300002);
    outlook_of(&b, lag_store_topic(&b, 0, topic), q, 1, T0 + 300002, &after);
    CHECK(before.behind_ms > 100000 && llabs(before.behind_ms - after.behind_ms) < 2000);
    CHECK(before.produced > 9 && after.produced > 9 && after.consumed > 3.9);
    lag_store_check(&b);
    CHECK(windows.n < 100 && pace.n < 200);

    /* A group that was deleted meanwhile stays deleted. */
    lag_store_delete_group(&b, 0, group, slice_of(NULL, 0));
    CHECK(keep_windows_back(&b, 0, group, topic, strbuf_slice(&windows)));
    CHECK(!lag_store_group(&b, 0, group, T0));
    for (size_t n = 0; n < windows.n; n++)
        CHECK(!keep_windows_back(&b, 0, group, topic, slice_of(windows.s, n)));
    for (size_t n = 0; n < pace.n; n++) CHECK(!keep_pace_back(&b, 0, topic, slice_of(pace.s, n), T0));
    strbuf_fini(&windows);
    strbuf_fini(&pace);
    lag_store_fini(&a);
    lag_store_fini(&b);
}

TEST_MAIN
