#include "lag/outlook.h"

#include "base/test.h"

#define T0 1700000000000
#define MINUTE 60000

static struct slice group = {(const uint8_t *)"g", 1}, topic = {(const uint8_t *)"t", 1};

static struct outlook at(struct lag_store *s, int64_t offset, int64_t end, int64_t ms)
{
    static int64_t order;
    struct outlook o;
    struct lag_commit_event e = {
        .group = group, .topic = topic, .offset = offset, .order = ++order, .time_ms = T0 + ms};
    lag_store_log_end(s, 0, topic, 0, 1, end);
    ASSERT(lag_store_commit(s, 0, &e, T0 + ms) == LAG_TAKEN);
    lag_store_refreshed(s, 0, T0 + ms);
    const struct lag_partition *p =
        &lag_group_topic(lag_store_group(s, 0, group, T0 + ms), topic)->partitions[0];
    outlook_of(s, lag_store_topic(s, 0, topic), p, 0, T0 + ms, &o);
    return o;
}

/* A monitor that has just begun knows nothing of the time before, and a group works through that. */
TEST(what_was_unread_before_the_start_is_not_as_young_as_the_monitor)
{
    struct lag_store s;
    lag_store_init(&s, &(struct lag_store_config){.min_distance_ms = 1});
    lag_store_add_cluster(&s, "c");
    struct outlook o = at(&s, 100, 1000, 0);
    CHECK_INT(o.how, OUTLOOK_UNKNOWN);
    CHECK_INT(o.behind_ms, -1);
    o = at(&s, 110, 1000, 2 * MINUTE); /* nobody could look */
    CHECK_INT(o.how, OUTLOOK_AT_LEAST);
    CHECK_INT(o.behind_ms, 2 * MINUTE);

    /* A look: record 110 was 60 minutes old when the monitor began, so 555 was 30 minutes old. */
    lag_store_looked(&s, 0, group, topic, 0, 110, T0 - 60 * MINUTE, 0, T0 + 2 * MINUTE);
    o = at(&s, 110, 1000, 3 * MINUTE);
    CHECK_INT(o.how, OUTLOOK_MEASURED);
    CHECK_INT(o.behind_ms, 63 * MINUTE);
    o = at(&s, 555, 1000, 4 * MINUTE);
    CHECK_INT(o.how, OUTLOOK_ESTIMATED);
    CHECK_INT(o.behind_ms, 34 * MINUTE);
    CHECK_INT(at(&s, 50, 1000, 5 * MINUTE).how, OUTLOOK_AT_LEAST); /* it was reset to before that look */
    lag_store_check(&s);
    lag_store_fini(&s);
}

static struct outlook at_start(struct lag_store *s, int64_t start, int64_t offset, int64_t end, int64_t ms)
{
    lag_store_log_end(s, 0, topic, 0, 1, end);
    lag_store_log_start(s, 0, topic, 0, start);
    return at(s, offset, end, ms);
}

static void store_init(struct lag_store *s)
{
    lag_store_init(s, &(struct lag_store_config){0});
    lag_store_add_cluster(s, "c");
}

TEST(an_expired_offset_that_may_have_been_a_marker_is_not_lost)
{
    struct lag_store s;
    store_init(&s);
    struct outlook o = at_start(&s, 21, 20, 21, 0);
    CHECK_INT(o.fate, UNREAD_SAFE);
    CHECK(o.fate_unknown);
    CHECK_INT(o.lag.records, 0);
    CHECK_INT(at_start(&s, 21, 20, 25, MINUTE).fate, UNREAD_SAFE);
    CHECK_INT(at_start(&s, 25, 20, 25, 2 * MINUTE).fate, UNREAD_LOST);
    lag_store_fini(&s);
}

TEST(an_expired_offset_that_was_fetched_is_lost_only_if_it_was_a_record)
{
    for (int marker = 0; marker < 2; marker++) {
        struct lag_store s;
        store_init(&s);
        at_start(&s, 0, 20, 21, 0);
        lag_store_looked(&s, 0, group, topic, 0, 20, marker ? -1 : T0, marker ? 21 : 0, T0);
        for (int64_t end = 21; end < 23; end++) {
            struct outlook o = at_start(&s, 21, 20, end, end * 1000);
            CHECK_INT(o.fate, marker ? UNREAD_SAFE : UNREAD_LOST);
            CHECK(!o.fate_unknown);
        }
        lag_store_fini(&s);
    }
}

/* The group reads 100 records per refresh, and each minute retention deletes 6,000. Returns the time of the
 * last refresh before the log start reaches 24,000. The group is then at risk, at `offset`. */
static int64_t fall_behind(struct lag_store *s, int64_t offset)
{
    struct outlook o;
    store_init(s);
    for (int i = 0; i < 24; i++) o = at_start(s, i / 6 * 6000, offset - (23 - i) * 100, 90000, i * 10000);
    ASSERT(o.fate == UNREAD_AT_RISK);
    return 230000;
}

TEST(a_consumer_that_resets_past_deleted_records_has_lost_them)
{
    const int64_t resets[] = {24000, 90000}; /* to the earliest offset, and to the latest */
    for (int i = 0; i < 4; i++) {
        struct lag_store s;
        int64_t ms = fall_behind(&s, 21000), offset = resets[i % 2];
        if (i >= 2) CHECK_INT(at_start(&s, 24000, 21000, 90000, ms += 10000).fate, UNREAD_LOST);
        for (int k = 0; k < 12; k++)
            CHECK_INT(at_start(&s, 24000, offset, 90000, ms += 10000).fate, UNREAD_LOST);
        outlook_minute(&s, T0 + ms);
        CHECK_INT(lag_store_group(&s, 0, group, T0 + ms)->topics[0].minute.fate, UNREAD_LOST);
        CHECK_INT(at_start(&s, 24000, 90000, 90000, ms + 5 * MINUTE).fate, UNREAD_SAFE);
        CHECK_INT(s.unread_n, 0);
        lag_store_fini(&s);
    }
}

TEST(a_consumer_that_reads_records_before_their_deletion_has_lost_none)
{
    struct lag_store s;
    int64_t ms = fall_behind(&s, 23950); /* it passes the new log start at its usual rate */
    CHECK(at_start(&s, 24000, 24050, 90000, ms + 10000).fate != UNREAD_LOST);
    lag_store_fini(&s);

    ms = fall_behind(&s, 21000); /* it does so while the monitor is blind */
    CHECK(at_start(&s, 24000, 27000, 90000, ms + 10 * MINUTE).fate != UNREAD_LOST);
    lag_store_fini(&s);

    ms = fall_behind(&s, 21000); /* it catches up just in time */
    CHECK_INT(at_start(&s, 18000, 90000, 90000, ms + 10000).fate, UNREAD_SAFE);
    CHECK_INT(at_start(&s, 24000, 90000, 90000, ms + 20000).fate, UNREAD_SAFE);
    lag_store_fini(&s);

    store_init(&s); /* a batch job reads everything at once, and purges it */
    at_start(&s, 0, 0, 90000, 0);
    CHECK_INT(at_start(&s, 90000, 90000, 90000, 10000).fate, UNREAD_SAFE);
    lag_store_fini(&s);
}

TEST(a_risk_outlasts_the_absence_of_the_leader)
{
    struct lag_store s;
    int64_t ms = fall_behind(&s, 21000);
    struct lag_commit_event reset = {group, topic, 0, 90000, INT32_MAX, T0 + ms + 5000, 0};
    lag_store_log_gap(&s, 0, topic, 0, 1, LAG_GAP_LEADER);
    CHECK_INT(lag_store_commit(&s, 0, &reset, reset.time_ms), LAG_TAKEN);
    lag_store_refreshed(&s, 0, T0 + ms + 10000);
    CHECK(s.clusters[0].at_risk); /* so the next round fetches the log starts */
    CHECK_INT(at_start(&s, 24000, 90000, 90000, ms + 20000).fate, UNREAD_LOST);
    lag_store_fini(&s);
}

TEST_MAIN
