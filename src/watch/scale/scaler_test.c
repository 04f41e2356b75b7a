#include "scale/scaler.h"
#include "base/test.h"
#include "scale/scale_conf.h"

#define GROUP "g"
#define TOPIC "t"

/* A group in a topic of three partitions, and a scaler whose decisions do nothing. */
struct stage {
    struct lag_store store;
    struct scale_one conf;
    struct target *target;
    struct scaler *scaler;
    int64_t order, now_ms;
    char why[400];
};
static void told(void *arg, const char *name, int32_t from, int32_t to, const char *why)
{
    struct stage *s = arg;
    CHECK(*name && from != to);
    snprintf(s->why, sizeof s->why, "%s", why);
}
static void stage_init(struct stage *s)
{
    static const char *const topics[] = {TOPIC};
    *s = (struct stage){0};
    lag_store_init(&s->store, &(struct lag_store_config){0});
    lag_store_add_cluster(&s->store, "c");
    scale_conf_defaults(&s->conf, "s");
    s->conf.target.dry = true;
    s->conf.scaler.group = GROUP;
    s->conf.scaler.topics = topics;
    s->conf.scaler.topics_n = 1;
}
static void stage_begin(struct stage *s)
{
    s->target = target_new(NULL, &s->conf.target);
    s->scaler = scaler_new(NULL, &s->conf.scaler, &s->store, 0, s->target, NULL, NULL, s->now_ms, told, s);
}
static void stage_fini(struct stage *s)
{
    scaler_free(s->scaler);
    target_free(s->target);
    lag_store_fini(&s->store);
}
static void ends(struct stage *s, int64_t end)
{
    for (int32_t i = 0; i < 3; i++) (void)!lag_store_log_end(&s->store, 0, slice_cstr(TOPIC), i, 3, end);
    lag_store_refreshed(&s->store, 0, s->now_ms);
}
static void commits(struct stage *s, int64_t offset)
{
    for (int32_t i = 0; i < 3; i++) {
        const struct lag_commit_event e = {.group = slice_cstr(GROUP),
                                           .topic = slice_cstr(TOPIC),
                                           .partition = i,
                                           .offset = offset,
                                           .order = s->order++,
                                           .time_ms = s->now_ms};
        (void)!lag_store_commit(&s->store, 0, &e, s->now_ms);
    }
}
/* Looks each second until there are so many consumers; how many seconds it took. */
static int64_t until(struct stage *s, int32_t wanted)
{
    int64_t from = s->now_ms;
    while (target_wanted(s->target) != wanted && s->now_ms - from < 10000000) {
        s->now_ms += 1000;
        scaler_at(s->scaler, s->now_ms);
    }
    return (s->now_ms - from) / 1000;
}

TEST(deleted_records_are_no_work)
{
    struct stage s;
    stage_init(&s);
    stage_begin(&s);
    ends(&s, 100);
    commits(&s, 0);
    for (int32_t i = 0; i < 3; i++) lag_store_log_start(&s.store, 0, slice_cstr(TOPIC), i, 98);
    until(&s, 1);
    CHECK_STR(s.why, "lag 6, 10 for each consumer");
    for (int32_t i = 0; i < 3; i++) lag_store_log_start(&s.store, 0, slice_cstr(TOPIC), i, 100);
    until(&s, 0);
    CHECK_INT(target_wanted(s.target), 0);
    stage_fini(&s);
}

TEST(above_the_least_consumers_go_after_the_stabilisation_and_the_last_one_after_the_cooldown)
{
    struct stage s;
    for (int32_t least = 0; least < 2; least++) {
        stage_init(&s);
        s.conf.scaler.least = least;
        s.conf.scaler.hpa.down_window_ms = 10000;
        s.conf.scaler.cooldown_ms = 100000;
        stage_begin(&s);
        ends(&s, 100);
        commits(&s, 0);
        until(&s, 3);
        commits(&s, 100);
        CHECK_INT(until(&s, 1), 11);
        if (!least) {
            CHECK_INT(until(&s, 0), 89);
            CHECK_STR(s.why, "no lag for 100 s");
        }
        stage_fini(&s);
    }
}

TEST(the_stabilisation_window_is_a_time_however_often_the_lag_is_looked_at)
{
    struct stage s;
    stage_init(&s);
    s.conf.scaler.least = 1;
    s.conf.scaler.hpa.down_window_ms = 120000;
    stage_begin(&s);
    ends(&s, 100);
    commits(&s, 0);
    until(&s, 3);
    commits(&s, 100);
    CHECK_INT(until(&s, 1), 121);
    stage_fini(&s);
}

TEST(a_lag_is_averaged_over_its_time_however_often_it_is_looked_at)
{
    struct stage s;
    stage_init(&s);
    s.conf.scaler.policy = SCALER_TARGET;
    s.conf.scaler.average_ms = 600000;
    s.conf.scaler.cooldown_ms = 0;
    s.conf.scaler.target_lag = 10;
    stage_begin(&s);
    ends(&s, 10);
    commits(&s, 0);
    for (; s.now_ms < 600000; s.now_ms += 1000) scaler_at(s.scaler, s.now_ms);
    CHECK_INT(target_wanted(s.target), 3);
    commits(&s, 10);
    /* A third of the time without lag: a third less. */
    CHECK(until(&s, 2) > 60);
    stage_fini(&s);
}

TEST(the_tolerance_does_not_keep_the_last_partitions_waiting)
{
    struct stage s;
    stage_init(&s);
    s.conf.scaler.keda.earliest = true;
    stage_begin(&s);
    for (int32_t i = 0; i < 24; i++) (void)!lag_store_log_end(&s.store, 0, slice_cstr(TOPIC), i, 24, 4000);
    scaler_resume(s.scaler, 22, 22, s.now_ms);
    scaler_at(s.scaler, s.now_ms);
    CHECK_INT(target_wanted(s.target), 24);
    stage_fini(&s);
}

TEST(time_without_a_measurement_does_not_count_toward_scaling_in)
{
    struct stage s;
    stage_init(&s);
    stage_begin(&s);
    ends(&s, 100);
    commits(&s, 0);
    until(&s, 3);
    commits(&s, 100);
    lag_store_log_gap(&s.store, 0, slice_cstr(TOPIC), 2, 3, LAG_GAP_LEADER);
    for (int i = 0; i < 1000; i++) scaler_at(s.scaler, s.now_ms += 1000);
    CHECK_INT(target_wanted(s.target), 3);
    ends(&s, 100);
    scaler_at(s.scaler, s.now_ms);
    CHECK_INT(target_wanted(s.target), 3);
    CHECK_INT(until(&s, 0), 300);
    stage_fini(&s);
}

TEST(the_reason_has_the_whole_lag)
{
    struct stage s;
    stage_init(&s);
    stage_begin(&s);
    ends(&s, 50);
    commits(&s, 0);
    until(&s, 1);
    CHECK_STR(s.why, "lag 150, 10 for each consumer");
    stage_fini(&s);
}

TEST(records_that_were_deleted_are_no_lag_of_a_group_that_begins_with_the_earliest)
{
    struct stage s;
    stage_init(&s);
    s.conf.scaler.keda.earliest = true;
    s.conf.scaler.keda.lag_threshold = 1;
    s.conf.scaler.keda.allow_idle_consumers = true;
    stage_begin(&s);
    ends(&s, 100);
    for (int32_t i = 0; i < 3; i++) lag_store_log_start(&s.store, 0, slice_cstr(TOPIC), i, 98);
    until(&s, 1);
    CHECK_STR(s.why, "lag 6, 1 for each consumer");
    stage_fini(&s);
}

TEST(markers_of_transactions_are_no_lag)
{
    struct stage s;
    stage_init(&s);
    s.conf.scaler.least = 0;
    s.conf.scaler.cooldown_ms = 5000;
    stage_begin(&s);
    ends(&s, 4);
    commits(&s, 0);
    until(&s, 1);
    commits(&s, 3);
    ends(&s, 4); /* the log rests, so it is looked at what is left */
    for (int32_t i = 0; i < 3; i++)
        lag_store_looked(&s.store, 0, slice_cstr(GROUP), slice_cstr(TOPIC), i, 3, -1, 4, s.now_ms);
    CHECK_INT(until(&s, 0), 5);
    stage_fini(&s);
}

static void rang(void *arg, const char *name, enum alarm_state from, enum alarm_state to, const char *why)
{
    CHECK(arg && *name && from != to && *why);
}
/* Records wait for 13 s; the alarms have periods of 10 s, and the scaler looks each 30 s. */
TEST(steps_go_by_the_alarms_as_they_are_now)
{
    const struct rule_conf
        up = {.name = "up",
              .group = GROUP,
              .topic = TOPIC,
              .alarm = {.threshold = 1, .period_ms = 10000, .periods = 1, .datapoints = 1}},
        down = {.name = "down",
                .group = GROUP,
                .topic = TOPIC,
                .alarm = {.comparison = ALARM_LESS_EQUAL, .period_ms = 10000, .periods = 1, .datapoints = 1}};
    struct stage s;
    stage_init(&s);
    s.conf.scaler.policy = SCALER_STEPS;
    s.conf.scaler.up = &up;
    s.conf.scaler.down = &down;
    s.conf.scaler.cooldown_ms = 0;
    struct rule *more = rule_new(NULL, &up, &s.store, 0, 0, rang, &s),
                *less = rule_new(NULL, &down, &s.store, 0, 0, rang, &s);
    s.target = target_new(NULL, &s.conf.target);
    s.scaler = scaler_new(NULL, &s.conf.scaler, &s.store, 0, s.target, more, less, 0, told, &s);
    ends(&s, 5);
    commits(&s, 0);
    for (; s.now_ms <= 60000; s.now_ms += 1000) {
        if (s.now_ms == 13000) commits(&s, 5);
        if (s.now_ms % rule_every_ms(&up) == 0) {
            rule_at(more, s.now_ms);
            rule_at(less, s.now_ms);
        }
        if (s.now_ms % 30000 == 0) scaler_at(s.scaler, s.now_ms);
        CHECK_INT(target_wanted(s.target), 0);
    }
    rule_resume(more, ALARM_ALARM);
    scaler_at(s.scaler, s.now_ms);
    CHECK_INT(target_wanted(s.target), 8);
    rule_free(more);
    rule_free(less);
    stage_fini(&s);
}

TEST(steps_remove_nobody_while_another_topic_is_unknown)
{
    static const char *const topics[] = {TOPIC, "other"};
    const struct rule_conf down = {
        .name = "down",
        .group = GROUP,
        .topic = TOPIC,
        .alarm = {.comparison = ALARM_LESS_EQUAL, .period_ms = 10000, .periods = 1, .datapoints = 1}};
    struct rule_conf up = down;
    up.alarm.comparison = ALARM_GREATER;
    struct stage s;
    stage_init(&s);
    s.conf.scaler.policy = SCALER_STEPS;
    s.conf.scaler.up = &up;
    s.conf.scaler.down = &down;
    s.conf.scaler.cooldown_ms = 0;
    s.conf.scaler.topics = topics;
    s.conf.scaler.topics_n = 2;
    struct rule *more = rule_new(NULL, &up, &s.store, 0, 0, rang, &s),
                *less = rule_new(NULL, &down, &s.store, 0, 0, rang, &s);
    s.target = target_new(NULL, &s.conf.target);
    s.scaler = scaler_new(NULL, &s.conf.scaler, &s.store, 0, s.target, more, less, 0, told, &s);
    ends(&s, 5);
    commits(&s, 0);
    lag_store_log_gap(&s.store, 0, slice_cstr("other"), 0, 1, LAG_GAP_LEADER);
    for (; s.now_ms < 100000; s.now_ms += 1000) {
        if (s.now_ms == 29000) commits(&s, 5);
        if (s.now_ms % rule_every_ms(&up) == 0) {
            rule_at(more, s.now_ms);
            rule_at(less, s.now_ms);
        }
        scaler_at(s.scaler, s.now_ms);
    }
    CHECK_INT(rule_alarm(less)->state, ALARM_ALARM);
    CHECK_INT(target_wanted(s.target), 8);
    rule_free(more);
    rule_free(less);
    stage_fini(&s);
}

TEST(zeros_from_before_an_outage_do_not_scale_in)
{
    struct rule_conf up = {.name = "up", .group = GROUP, .topic = TOPIC}, down = up;
    up.alarm = (struct alarm_conf){
        .statistic = ALARM_MAXIMUM, .threshold = 1, .period_ms = 10000, .periods = 1, .datapoints = 1};
    down.alarm = (struct alarm_conf){.statistic = ALARM_MAXIMUM,
                                     .comparison = ALARM_LESS_EQUAL,
                                     .period_ms = 10000,
                                     .periods = 5,
                                     .datapoints = 5};
    for (int64_t end_ms = 51000; end_ms < 150000; end_ms += 5000) {
        struct stage s;
        stage_init(&s);
        s.conf.scaler.policy = SCALER_STEPS;
        s.conf.scaler.up = &up;
        s.conf.scaler.down = &down;
        s.conf.scaler.cooldown_ms = 0;
        struct rule *more = rule_new(NULL, &up, &s.store, 0, 0, rang, &s),
                    *less = rule_new(NULL, &down, &s.store, 0, 0, rang, &s);
        s.target = target_new(NULL, &s.conf.target);
        s.scaler = scaler_new(NULL, &s.conf.scaler, &s.store, 0, s.target, more, less, 0, told, &s);
        ends(&s, 5);
        commits(&s, 0);

        for (; s.now_ms < 200000; s.now_ms += 1000) {
            if (s.now_ms == 29000) commits(&s, 5);
            if (s.now_ms == 49000) lag_store_log_gap(&s.store, 0, slice_cstr(TOPIC), 0, 3, LAG_GAP_LEADER);
            if (s.now_ms == end_ms) ends(&s, 5000);
            if (s.now_ms % rule_every_ms(&up) == 0) {
                rule_at(more, s.now_ms);
                rule_at(less, s.now_ms);
            }
            scaler_at(s.scaler, s.now_ms);
            CHECK(rule_alarm(less)->state != ALARM_ALARM);
            CHECK_INT(target_wanted(s.target), s.now_ms < 10000 ? 0 : 8);
        }
        rule_free(more);
        rule_free(less);
        stage_fini(&s);
    }
}

TEST_MAIN
