#include "lag/measure.h"

#include "base/test.h"
#include "lag/judge.h"

#define T0 1700000000000
#define GROUP slice_cstr("g")
#define TOPIC slice_cstr("t")
#define ABSENT (-1)

/* One group in one partition. The fields say what the next round finds. */
struct stage {
    struct lag_store store;
    int64_t now_ms, order, share_lag;
    enum lag_source source;
    enum lag_gap reply, leader;
    bool share;
};
static void stage_init(struct stage *s, struct lag_store_config config)
{
    *s = (struct stage){.now_ms = T0};
    lag_store_init(&s->store, &config);
    lag_measure_watch(&s->store, lag_store_add_cluster(&s->store, "c"));
}
static enum lag_source source_state(const void *arg, int32_t source)
{
    (void)source;
    return ((const struct stage *)arg)->source;
}
static struct lag_observation observe(struct stage *s)
{
    lag_store_check(&s->store);
    return lag_observe(&s->store, 0, GROUP, TOPIC, s->now_ms);
}
static struct lag_observation measure(struct stage *s, int64_t offset, int64_t end)
{
    const struct lag_fetched_topic f = {GROUP, TOPIC, 1, s->share, LAG_ADOPT_UNLESS_FORGOTTEN};
    s->now_ms += 10000;
    lag_measure_begin(&s->store, 0);
    struct lag_group_topic *t = offset == ABSENT ? NULL : lag_measure_topic(&s->store, 0, &f);
    if (t) lag_measure_offset(t, 0, offset, s->share_lag);
    if (s->reply != LAG_GAP_COORDINATOR) lag_measure_reply(&s->store, 0, GROUP, s->reply);

    if (s->leader) lag_store_log_gap(&s->store, 0, TOPIC, 0, 1, s->leader);
    else lag_store_log_end(&s->store, 0, TOPIC, 0, 1, end);
    lag_measure_end(&s->store, 0,
                    &(struct lag_round){s->now_ms, s->now_ms + 45000, LAG_GAP_NONE, source_state, s});
    return observe(s);
}
static void commit(struct stage *s, int64_t offset)
{
    const struct lag_commit_event e = {GROUP, TOPIC, 0, offset, s->order++, s->now_ms, 0};
    CHECK_INT(lag_store_commit(&s->store, 0, &e, s->now_ms), LAG_TAKEN);
}
static const struct lag_partition *partition(struct stage *s)
{
    const struct lag_group *g = lag_store_group(&s->store, 0, GROUP, s->now_ms);
    return g ? g->topics[0].partitions : NULL;
}
static enum judge_status status(struct stage *s)
{
    struct judge_group g = {0};
    judge_group(&(struct judge_config){0}, &s->store, 0, GROUP, s->now_ms, &g);
    enum judge_status result = g.status;
    judge_group_fini(&g);
    return result;
}

TEST(a_commit_is_never_subtracted_from_an_older_log_end)
{
    struct stage s;
    stage_init(&s, (struct lag_store_config){0});
    CHECK_INT(observe(&s).gap, LAG_GAP_PENDING);
    measure(&s, 100, 500);
    commit(&s, 900);
    CHECK_INT(lag_measured(observe(&s)), 400);
    s.now_ms += 46000;
    CHECK_INT(observe(&s).gap, LAG_GAP_STALE);
    CHECK_INT(measure(&s, 900, 800).gap, LAG_GAP_PAST_END);
    lag_store_fini(&s.store);
}

TEST(reconciling_is_no_commit)
{
    struct stage s;
    stage_init(&s, (struct lag_store_config){0});
    measure(&s, 10, 100);
    commit(&s, 10);
    for (int i = 0; i < 20; i++) measure(&s, 10, 100);
    CHECK_INT(partition(&s)->commits_n, 1);
    CHECK_INT(status(&s), JUDGE_ERR);
    measure(&s, 20, 100); /* before the offsets topic has it */
    commit(&s, 15);
    commit(&s, 20);
    CHECK_INT(partition(&s)->commits_n, 3);
    CHECK_INT(status(&s), JUDGE_OK);
    lag_store_fini(&s.store);
}

TEST(a_group_that_cannot_be_seen_neither_stops_nor_expires_nor_disappears)
{
    for (int hidden_topic = 0; hidden_topic < 2; hidden_topic++) {
        struct stage s;
        stage_init(&s, (struct lag_store_config){.expire_group_ms = 100000});
        measure(&s, 10, 100);
        enum lag_gap gap = hidden_topic ? (s.leader = LAG_GAP_TOPIC_DENIED) : (s.reply = LAG_GAP_COORDINATOR);
        for (int i = 0; i < 20; i++) {
            const struct lag_observation o = measure(&s, ABSENT, 100);
            CHECK(o.state == LAG_STATE_UNKNOWN && o.gap == gap && o.records == -1);
            CHECK_INT(status(&s), JUDGE_OK);
        }
        s.leader = s.reply = LAG_GAP_NONE;
        CHECK_INT(measure(&s, ABSENT, 100).gap, LAG_GAP_PENDING);
        CHECK_INT(lag_measured(measure(&s, 30, 100)), 70);
        lag_store_fini(&s.store);
    }
}

TEST(the_offsets_topic_speaks_for_a_group_that_may_not_be_described)
{
    struct stage s;
    stage_init(&s, (struct lag_store_config){0});
    s.reply = LAG_GAP_GROUP_DENIED;
    measure(&s, ABSENT, 100);
    s.order = 50;
    commit(&s, 90);
    CHECK_INT(lag_measured(measure(&s, ABSENT, 100)), 10);
    s.source = LAG_SOURCE_BEHIND;
    CHECK_INT(measure(&s, ABSENT, 100).gap, LAG_GAP_GROUP_DENIED);

    lag_measure_rewound(&s.store, 0, 0);
    s.source = LAG_SOURCE_CURRENT;
    s.order = 0;
    commit(&s, 5);
    CHECK_INT(lag_measured(measure(&s, ABSENT, 100)), 95);
    lag_store_fini(&s.store);
}

TEST(a_forgotten_group_returns_with_its_next_commit)
{
    struct stage s;
    stage_init(&s, (struct lag_store_config){0});
    measure(&s, 10, 100);
    lag_store_forget(&s.store, 0, GROUP, (struct slice){0});
    measure(&s, 10, 100);
    CHECK(!partition(&s));
    commit(&s, 10);
    CHECK_INT(lag_measured(measure(&s, 10, 100)), 90);
    lag_store_fini(&s.store);
}

TEST(a_saved_order_does_not_freeze_the_window)
{
    struct stage s;
    const struct lag_commit saved = {.offset = 100, .order = T0, .time_ms = T0};
    stage_init(&s, (struct lag_store_config){0});
    measure(&s, 100, 100);
    commit(&s, 100);
    lag_store_restore(&s.store, 0, GROUP, TOPIC, 0, &saved, 1);
    commit(&s, 0);
    CHECK_INT(partition(&s)->commits[partition(&s)->commits_n - 1].offset, 0);
    lag_store_fini(&s.store);
}

/* Restores two commits of offset 100, made 10 s apart, and returns the status 100 s after the group's last
 * commit. That one has `offset`, and came gap_ms after them. */
static enum judge_status status_restored(uint64_t lag, int64_t gap_ms, int64_t offset, bool polled)
{
    struct stage s;
    const struct lag_commit saved[] = {{.offset = 100, .order = 1, .time_ms = T0 - 10000, .lag = lag},
                                       {.offset = 100, .order = 2, .time_ms = T0, .lag = lag}};
    stage_init(&s, (struct lag_store_config){0});
    s.now_ms += gap_ms - 10000;
    s.order = 1000;
    measure(&s, offset, 900);
    if (!polled) commit(&s, offset);
    lag_store_restore(&s.store, 0, GROUP, TOPIC, 0, saved, 2);
    bool skipped = partition(&s)->commits[0].time_ms > T0;
    ASSERT(!skipped || (gap_ms > 60000 && lag == 0)); /* a short downtime or a stall keeps the window */

    for (int i = 0; i < 10; i++) measure(&s, offset, 900);
    enum judge_status result = status(&s);
    lag_store_fini(&s.store);
    return result;
}

TEST(a_restored_window_does_not_span_the_monitor_s_downtime)
{
    const int64_t days_ms = 2 * 86400000;
    for (int polled = 0; polled < 2; polled++) {
        CHECK_INT(status_restored(0, days_ms, 500, polled), JUDGE_ERR);
        CHECK_INT(status_restored(0, days_ms, 100, polled), JUDGE_ERR);
        CHECK_INT(status_restored(0, 50000, 500, polled), JUDGE_ERR);
    }
    CHECK_INT(status_restored(800, days_ms, 100, false), JUDGE_ERR);
}

TEST(records_that_arrive_between_looks_neither_inflate_nor_rewind_a_share_group)
{
    struct stage s;
    stage_init(&s, (struct lag_store_config){0});
    s.share = true;
    s.share_lag = 40;
    CHECK_INT(lag_measured(measure(&s, 900, 1000)), 40);
    s.share_lag = 145;
    CHECK_INT(lag_measured(measure(&s, 900, 1100)), 145);
    CHECK_INT(lag_position(partition(&s)), 960);
    s.share_lag = 1105;
    measure(&s, 0, 1105); /* a reset */
    CHECK_INT(lag_position(partition(&s)), 0);

    s.reply = LAG_GAP_COORDINATOR;
    CHECK_INT(measure(&s, ABSENT, 1200).state, LAG_STATE_UNKNOWN);
    s.reply = LAG_GAP_NONE;
    measure(&s, ABSENT, 1200);
    measure(&s, ABSENT, 1200);
    CHECK_INT(s.store.groups_n, 0);
    lag_store_fini(&s.store);
}

/* The log grows by 1,000 records a round, of which `late` arrive between the two responses. */
static enum judge_status share_round(struct stage *s, int64_t start, int64_t finished, int64_t late)
{
    int64_t end = 5000 + (s->now_ms - T0) / 10;
    s->share = true;
    s->share_lag = end - late - finished;
    measure(s, start, end);
    return status(s);
}

TEST(a_dead_share_group_on_a_busy_topic_stays_stopped_until_it_resumes)
{
    for (int64_t start_moves = 0; start_moves < 2; start_moves++) {
        struct stage s;
        stage_init(&s, (struct lag_store_config){0});
        for (int64_t i = 0; i < 20; i++) share_round(&s, i * 1000, i * 1000 + 4500, i % 2 * 5);
        for (int i = 0; i < 20; i++) share_round(&s, 19000, 23500, i % 5);
        for (int i = 0; i < 200; i++) CHECK_INT(share_round(&s, 19000, 23500, i % 2 * i), JUDGE_ERR);
        CHECK_INT(partition(&s)->commits[partition(&s)->commits_n - 1].time_ms, T0 + 20 * 10000);
        CHECK(share_round(&s, 19000 + start_moves, start_moves ? 23600 : 26000, 0) != JUDGE_ERR);
        lag_store_fini(&s.store);
    }
}

TEST(a_share_group_whose_start_offset_is_held_by_one_record_is_not_stopped)
{
    for (int64_t speed = 10; speed <= 1000; speed *= 10) {
        struct stage s;
        stage_init(&s, (struct lag_store_config){0});
        for (int64_t i = 0; i < 200; i++) CHECK(share_round(&s, 0, i * speed, i % 2 * 15) != JUDGE_ERR);
        lag_store_fini(&s.store);
    }
}

TEST_MAIN
