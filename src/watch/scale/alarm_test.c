#include "scale/alarm.h"
#include "base/test.h"

/* A row of the guide's tables: five periods, the oldest first; 0 within the threshold, X beyond it, -
 * missing. */
static enum alarm_state after(const char *points, int periods, int datapoints, enum alarm_missing missing,
                              enum alarm_state before)
{
    struct alarm_conf c = {.comparison = ALARM_GREATER,
                           .threshold = 10,
                           .period_ms = 60000,
                           .periods = periods,
                           .datapoints = datapoints,
                           .missing = missing};
    struct alarm a;
    alarm_init(&a, &c, 0);
    int64_t now = 0;
    for (const char *p = points; *p; p++) {
        if (*p != '-') alarm_sample(&a, *p == 'X' ? 11 : 10);
        if (!p[1]) a.state = before;
        alarm_tick(&a, now += 60000);
    }
    alarm_fini(&a);
    return a.state;
}
static const struct row {
    const char *points;
    int datapoints;                                     /* of 3 */
    enum alarm_state missing, breaching, not_breaching; /* KEEP: as it was */
    enum alarm_state ignore;
} rows[] = {
#define KEEP ((enum alarm_state)9)
    {"0-X-X", 3, ALARM_OK, ALARM_OK, ALARM_OK, ALARM_OK},
    {"0----", 3, ALARM_OK, ALARM_OK, ALARM_OK, ALARM_OK},
    {"-----", 3, ALARM_INSUFFICIENT_DATA, ALARM_ALARM, ALARM_OK, KEEP},
    {"0XX-X", 3, ALARM_ALARM, ALARM_ALARM, ALARM_ALARM, ALARM_ALARM},
    {"--X--", 3, ALARM_ALARM, ALARM_ALARM, ALARM_OK, KEEP},
    {"0-X-X", 2, ALARM_ALARM, ALARM_ALARM, ALARM_ALARM, ALARM_ALARM},
    {"00X0X", 2, ALARM_ALARM, ALARM_ALARM, ALARM_ALARM, ALARM_ALARM},
    {"0-X--", 2, ALARM_OK, ALARM_ALARM, ALARM_OK, ALARM_OK},
    {"----0", 2, ALARM_OK, ALARM_ALARM, ALARM_OK, ALARM_OK},
    {"---X-", 2, ALARM_ALARM, ALARM_ALARM, ALARM_OK, KEEP},
};

TEST(missing_periods_are_treated_as_the_guides_tables_say)
{
    for (size_t i = 0; i < NELEMS(rows); i++)
        for (enum alarm_state was = ALARM_INSUFFICIENT_DATA; was <= ALARM_ALARM; was++) {
            const struct row *r = &rows[i];
            CHECK_INT(after(r->points, 3, r->datapoints, ALARM_MISSING, was), r->missing);
            CHECK_INT(after(r->points, 3, r->datapoints, ALARM_BREACHING, was), r->breaching);
            CHECK_INT(after(r->points, 3, r->datapoints, ALARM_NOT_BREACHING, was), r->not_breaching);
            CHECK_INT(after(r->points, 3, r->datapoints, ALARM_IGNORE, was),
                      r->ignore == KEEP ? was : r->ignore);
        }
}

TEST(the_time_before_the_start_does_not_breach)
{
    CHECK_INT(after("0", 5, 3, ALARM_BREACHING, ALARM_INSUFFICIENT_DATA), ALARM_INSUFFICIENT_DATA);
    CHECK_INT(after("000", 5, 3, ALARM_BREACHING, ALARM_INSUFFICIENT_DATA), ALARM_OK);
    CHECK_INT(after("---", 5, 3, ALARM_BREACHING, ALARM_INSUFFICIENT_DATA), ALARM_ALARM);
}

TEST(an_outage_ends_no_alarm)
{
    for (enum alarm_missing missing = ALARM_MISSING; missing <= ALARM_NOT_BREACHING; missing++) {
        const struct alarm_conf c = {
            .threshold = 10, .period_ms = 60000, .periods = 1, .datapoints = 1, .missing = missing};
        struct alarm a;
        int64_t now = 0;
        alarm_init(&a, &c, now);
        alarm_sample(&a, 11);
        for (int i = 0; i < 10; i++) {
            alarm_tick(&a, now += 60000);
            CHECK_INT(a.state, ALARM_ALARM);
            alarm_sample_failed(&a);
        }
        alarm_sample(&a, 0);
        alarm_tick(&a, now + 60000);
        CHECK_INT(a.state, ALARM_OK);
        alarm_fini(&a);
    }
}

TEST(a_total_that_an_outage_has_cut_short_changes_no_state)
{
    static const struct {
        enum alarm_statistic statistic;
        enum alarm_comparison comparison;
        enum alarm_state state, after;
    } cases[] = {{ALARM_SUM, ALARM_GREATER_EQUAL, ALARM_ALARM, ALARM_OK},
                 {ALARM_SAMPLES, ALARM_GREATER_EQUAL, ALARM_ALARM, ALARM_OK},
                 {ALARM_SUM, ALARM_LESS, ALARM_OK, ALARM_ALARM}};
    for (size_t i = 0; i < NELEMS(cases); i++) {
        const struct alarm_conf c = {.statistic = cases[i].statistic,
                                     .comparison = cases[i].comparison,
                                     .threshold = 2,
                                     .period_ms = 60000,
                                     .periods = 1,
                                     .datapoints = 1};
        struct alarm a;
        int64_t now = 0;
        alarm_init(&a, &c, now);
        for (const char *p = "XXX--XXX"; *p; p += 2) {
            for (int k = 0; k < 2; k++)
                if (p[k] == 'X') alarm_sample(&a, 1);
                else alarm_sample_failed(&a);
            alarm_tick(&a, now += 60000);
            CHECK_INT(a.state, cases[i].state);
        }
        alarm_sample(&a, 1);
        alarm_tick(&a, now + 60000);
        CHECK_INT(a.state, cases[i].after);
        alarm_fini(&a);
    }
}

TEST(late_timers_move_no_sample_into_another_period)
{
    const struct alarm_conf c = {.period_ms = 70000, .periods = 1, .datapoints = 1};
    struct alarm a;
    int samples[100] = {0};
    alarm_init(&a, &c, 0);
    for (int64_t now = 0; now < 100 * c.period_ms; now = alarm_sample_due_ms(&a, now, 30000) + 700)
        samples[now / c.period_ms]++;
    for (size_t i = 0; i < NELEMS(samples); i++) CHECK_INT(samples[i], 3);
    alarm_fini(&a);
}

TEST(a_period_is_what_its_statistic_says)
{
    static const struct {
        enum alarm_statistic statistic;
        double value;
    } cases[] = {
        {ALARM_AVERAGE, 4}, {ALARM_MINIMUM, 1}, {ALARM_MAXIMUM, 9}, {ALARM_SUM, 12}, {ALARM_SAMPLES, 3}};
    for (size_t i = 0; i < NELEMS(cases); i++)
        for (int more = 0; more < 2; more++) {
            struct alarm_conf c = {.statistic = cases[i].statistic,
                                   .comparison = ALARM_GREATER,
                                   .threshold = cases[i].value - more,
                                   .period_ms = 60000,
                                   .periods = 1,
                                   .datapoints = 1};
            struct alarm a;
            alarm_init(&a, &c, 30000);
            alarm_sample(&a, 9);
            alarm_sample(&a, 1);
            alarm_sample(&a, 2);
            CHECK(!alarm_tick(&a, 59999));
            CHECK_INT(alarm_due_ms(&a), 60000);
            CHECK(alarm_tick(&a, 60000));
            CHECK_INT(a.state, more ? ALARM_ALARM : ALARM_OK);
            alarm_fini(&a);
        }
}

static void reason_is(const struct alarm *a, const char *text)
{
    struct strbuf b;
    strbuf_init(&b);
    alarm_reason(a, &b);
    CHECK_STR(b.s, text);
    strbuf_fini(&b);
}
TEST(a_reason_names_the_values_that_there_were)
{
    struct alarm_conf c = {
        .statistic = ALARM_MAXIMUM, .threshold = 5, .period_ms = 10000, .periods = 5, .datapoints = 3};
    struct alarm a;
    alarm_init(&a, &c, 0);
    alarm_sample(&a, 2);
    CHECK(!alarm_tick(&a, 10000));
    reason_is(&a, "0 of the last 1 datapoints of 10 s [2] were at or above the threshold 5 (3 needed for "
                  "ALARM); 4 not observed");
    for (int i = 1; i < 4; i++) {
        alarm_sample(&a, 12345678 + i);
        CHECK_INT(alarm_tick(&a, 10000 * (i + 1)), i == 3);
    }
    reason_is(&a, "3 of the last 4 datapoints of 10 s [12345681, 12345680, 12345679, 2] were at or above the "
                  "threshold 5 (3 needed for ALARM); 1 not observed");
    alarm_tick(&a, 50000);
    reason_is(&a, "3 of the last 4 datapoints of 10 s [12345681, 12345680, 12345679, 2] were at or above the "
                  "threshold 5 (3 needed for ALARM); 1 missing");
    alarm_tick(&a, 150000);
    CHECK_INT(a.state, ALARM_INSUFFICIENT_DATA);
    reason_is(&a, "no datapoint in 5 periods of 10 s");
    alarm_fini(&a);
    c.missing = ALARM_BREACHING;
    alarm_init(&a, &c, 0);
    alarm_sample(&a, 7);
    CHECK(alarm_tick(&a, 50000));
    reason_is(&a,
              "1 of the last 1 datapoints of 10 s [7] was at or above the threshold 5 (3 needed for ALARM); "
              "4 missing count as breaching");
    alarm_fini(&a);
}

TEST(weeks_without_a_tick_and_clocks_set_back_are_survived)
{
    struct alarm_conf c = {.comparison = ALARM_LESS_EQUAL, .period_ms = 60000, .periods = 5, .datapoints = 5};
    struct alarm a;
    alarm_init(&a, &c, 1000000);
    alarm_sample(&a, 0);
    alarm_tick(&a, 1000000 + 14ll * 86400000);
    CHECK_INT(a.state, ALARM_INSUFFICIENT_DATA);
    CHECK(!alarm_tick(&a, 5));
    alarm_sample(&a, 0);
    CHECK_INT(a.state, ALARM_INSUFFICIENT_DATA);
    alarm_fini(&a);
}

TEST(a_long_period_is_judged_each_minute_over_its_last_length)
{
    /* Half an hour: what the eighth minute has is seen at its end, and counts for the next thirty. */
    struct alarm_conf c = {
        .statistic = ALARM_MAXIMUM, .threshold = 10, .period_ms = 1800000, .periods = 1, .datapoints = 1};
    struct alarm a;
    int64_t begun = 0, over = 0;
    alarm_init(&a, &c, 0);
    for (int64_t minute = 1; minute <= 60; minute++) {
        alarm_sample(&a, minute == 8 ? 12 : 0);
        if (!alarm_tick(&a, minute * 60000)) continue;
        if (a.state == ALARM_ALARM) begun = minute;
        else if (begun) over = minute;
    }
    CHECK_INT(begun, 8);
    CHECK_INT(over, 38);
    alarm_fini(&a);
    /* Three days, looked at each hour. */
    c.period_ms = 86400000;
    c.periods = c.datapoints = 3;
    alarm_init(&a, &c, 0);
    CHECK_INT(alarm_due_ms(&a), 3600000);
    alarm_fini(&a);
}

TEST_MAIN
