#include "lag/pace.h"

#include "base/prng.h"
#include "base/test.h"
#include "lag/unread.h"

#define T0 1700000000000
#define S 1000
#define MINUTE (60 * S)

static int64_t seconds_behind(const struct pace *p, int64_t offset, int64_t end, int64_t now_ms)
{
    bool before;
    int64_t at = pace_time(p, 0, offset, end, now_ms, &before);
    return at < 0 ? 0 : (now_ms - at) / S;
}

TEST(an_offset_is_as_old_as_the_log_end_was_when_it_was_reached)
{
    struct pace p = {0};
    int64_t now = T0;
    for (int64_t s = 0; s <= 100000; s += 10) { /* 7 records a second for more than a day */
        now = T0 + s * S;
        pace_take(&p, now, &(int64_t){s * 7}, 1);
        if (s % 5000 == 0) pace_check(&p);
    }
    for (int64_t ago = 1; ago < 90000; ago = ago * 3 + 1)
        CHECK(llabs(seconds_behind(&p, (100000 - ago) * 7, 700000, now) - ago) <= 1);
    CHECK_INT(p.rows_n, PACE_ROWS);
    CHECK((int64_t)(pace_rate(&p, 0, MINUTE) * 10 + 0.5) == 70);
    CHECK(pace_bytes(&p) <= 72);
    pace_fini(&p);
}

TEST(nothing_unread_is_no_lag_however_long_nothing_comes)
{
    struct pace p = {0};
    int64_t now = T0;
    for (int i = 0; i < 5000; i++, now += 10 * S) pace_take(&p, now, &(int64_t){42}, 1);
    CHECK_INT(seconds_behind(&p, 42, 42, now), 0);
    CHECK_INT(seconds_behind(&p, 50, 42, now), 0);
    CHECK(pace_rate(&p, 0, MINUTE) == 0);
    /* One record after half a day: it is as old as it is, not as the silence. */
    pace_take(&p, now, &(int64_t){43}, 1);
    CHECK(seconds_behind(&p, 42, 43, now) <= 10);
    CHECK_INT(seconds_behind(&p, 43, 43, now), 0);
    pace_fini(&p);
}

TEST(a_log_that_was_cut_and_a_clock_that_was_set_do_no_harm)
{
    struct prng r;
    struct pace p = {0};
    int64_t now = T0, end = 0;
    prng_init(&r, test_seed(7));
    for (int i = 0; i < 20000; i++) {
        uint64_t dice = prng_below(&r, 100);
        now += dice == 0 ? -(int64_t)prng_below(&r, 7200 * S) : (int64_t)prng_below(&r, 20 * S);
        if (dice == 1) end = (int64_t)prng_below(&r, (uint64_t)end + 1);
        else end += (int64_t)(dice == 2 ? prng_below(&r, 1ull << 40) : prng_below(&r, 1000));
        int64_t ends[3] = {end, dice < 50 ? -1 : end / 2, 5};
        pace_take(&p, now, ends, 1 + (int32_t)prng_below(&r, 3));
        pace_check(&p);
        bool before;
        int64_t at = pace_time(&p, 0, (int64_t)prng_below(&r, (uint64_t)end + 1), end, now, &before);
        CHECK(at <= now);
        CHECK(pace_rate(&p, 0, MINUTE) >= 0 || p.rows_n < 2);
    }
    pace_fini(&p);
}

/* ---- what becomes of unread records ---- */

/* An hour and more of a topic that keeps its records for an hour and takes ten a second. The group reads
 * `speed` as fast as they come, beginning `behind` behind. Gives how long before the first unread record went
 * the risk was told; -1: neither came; -2: it was told for nothing; -3: it came unannounced. */
static int64_t warned_ms(double speed, int64_t behind_ms, int64_t hours)
{
    struct unread u;
    int64_t told = 0, retention = 60 * MINUTE;
    unread_init(&u);
    for (int64_t t = 0; t < hours * 60 * MINUTE; t += 10 * S) {
        /* Commits come each minute; what is seen is the last one. */
        int64_t commit = t / MINUTE * MINUTE;
        int64_t first = (int64_t)((double)commit * speed) - behind_ms;
        struct unread_now n = {.now_ms = T0 + t,
                               .offset = 1000000 + first / 100,
                               .time_ms = T0 + first,
                               .start = -1,
                               .retention_ms = retention};
        enum unread_fate f = unread_step(&u, &n);
        if (f == UNREAD_AT_RISK && !told) told = t;
        if (t - first > retention) return told ? t - told : -3;
    }
    return told ? -2 : -1;
}
TEST(data_about_to_be_lost_is_told_ten_minutes_before_and_never_at_steady_lag)
{
    CHECK(warned_ms(0, 0, 3) >= 10 * MINUTE); /* a group that stops */
    CHECK(warned_ms(0, 0, 3) <= 30 * MINUTE);
    CHECK(warned_ms(0.5, 0, 6) >= 10 * MINUTE); /* one that is too slow */
    CHECK(warned_ms(0.9, 20 * MINUTE, 12) >= 10 * MINUTE);
    for (int64_t behind = 0; behind < 55; behind += 5) CHECK_INT(warned_ms(1, behind * MINUTE, 24), -1);
    CHECK_INT(warned_ms(1.2, 50 * MINUTE, 4), -1); /* one that catches up */
}

/* The same by size: a segment of 6,000 records goes each ten minutes, and 36,000 stay. Returns -4 if the
 * loss is not reported, and -5 if the warning is withdrawn. */
static int64_t warned_by_size_ms(double speed, int64_t room)
{
    struct unread u;
    int64_t told = 0;
    unread_init(&u);
    for (int64_t t = 0; t < 6 * 60 * MINUTE; t += 10 * S) {
        int64_t start = t / (10 * MINUTE) * 6000, offset = room + (int64_t)((double)t / 100 * speed);
        struct unread_now n = {
            .now_ms = T0 + t, .offset = offset, .time_ms = -1, .start = start, .retention_ms = -1};
        enum unread_fate f = unread_step(&u, &n);
        if (f == UNREAD_AT_RISK && !told) told = t;
        if (f == UNREAD_SAFE && told) return -5;
        if (start > offset) return f != UNREAD_LOST ? -4 : told ? t - told : -3;
    }
    return told ? -2 : -1;
}
TEST(what_goes_by_size_is_foreseen_from_the_steps_of_the_log_start)
{
    CHECK(warned_by_size_ms(0, 36000) >= 10 * MINUTE);
    CHECK(warned_by_size_ms(0.5, 36000) >= 10 * MINUTE);
    for (int64_t room = 6500; room < 36000; room += 3000) CHECK_INT(warned_by_size_ms(1, room), -1);
}

TEST_MAIN
