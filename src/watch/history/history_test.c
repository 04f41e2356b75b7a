/* The history's file from outside: what was written comes back, finer or coarser, and what is broken costs
 * one line. */
#include "history/history.h"
#include "base/logline.h"
#include "base/test.h"
#include "history/datapoints.h"
#include "os/blocking.h"

#include <stdio.h>
#include <stdlib.h>

TEST_MAIN

static char dir[64], path[96];
static struct strbuf log_text;
static struct os_pool *pool;
static struct os *os;

static void log_line(const char *p, size_t n)
{
    strbuf_add(&log_text, p, n);
}
static struct history *begin(void)
{
    int64_t now = os_now_wall_ms();
    if (!os) {
        pool = os_linux_pool_new(2);
        os = os_linux_new(pool);
        logline_setup(LOG_INFO, log_line, os_now_wall_ms);
    }
    strbuf_reset(&log_text);
    snprintf(dir, sizeof dir, "/tmp/moldau-history-%lld", (long long)now);
    snprintf(path, sizeof path, "%s/lag.db", dir);
    return history_new(os, &(struct history_conf){path, 6 * 3600, 86400, 864000});
}
static void settle(struct history *h)
{
    while (history_busy(h)) os_turn(os, os_mono_ns(os) + 1000000, NULL);
}
static void end(struct history *h)
{
    settle(h);
    history_free(h);
    (void)!os_remove_tree(os, dir);
}

static struct strbuf answer;
static int status;
static void answered(void *arg, int code, struct strbuf *json)
{
    (void)arg;
    status = code;
    strbuf_reset(&answer);
    strbuf_add_slice(&answer, strbuf_slice(json));
}
static int count(const char *what)
{
    int n = 0;
    for (const char *p = strbuf_cstr(&answer); (p = strstr(p, what)); p++) n++;
    return n;
}
static void ask(struct history *h, const char *topic, int64_t from_s, int64_t to_s, int64_t step_s)
{
    history_ask_points(
        h,
        &(struct history_question){
            .cluster = "c", .group = "g", .topic = topic, .from_s = from_s, .to_s = to_s, .step_s = step_s},
        answered, NULL);
    settle(h);
}
static void write_minute(struct history *h, int64_t time_s, int64_t lag)
{
    struct history_batch *b = history_batch_new(time_s * 1000);
    struct strbuf lags = {0};
    for (int i = -1; i < 300; i += 100) history_pack(&lags, i);
    for (int i = 0; i < 2; i++)
        history_batch_add(b, &(struct history_point){.cluster = slice_cstr("c"),
                                                     .group = slice_cstr("g"),
                                                     .topic = slice_cstr(i ? "b" : "a"),
                                                     .lag = lag,
                                                     .lag_max = lag / 2,
                                                     .behind_ms = 1500,
                                                     .produced = 120,
                                                     .consumed = 60,
                                                     .partitions = strbuf_slice(&lags)});
    history_write(h, b);
    strbuf_fini(&lags);
    settle(h);
}

TEST(a_minute_with_an_unknown_topic_has_no_sum)
{
    struct history *h = begin();
    int64_t first = os_now_wall_ms() / 60000 * 60 - 180;
    CHECK_INT(os_mkdir(os, dir), 0);
    write_minute(h, first, 7);
    write_minute(h, first + 60, 7);
    struct history_batch *b = history_batch_new(first * 1000);
    history_batch_add(b, &(struct history_point){slice_cstr("c"), slice_cstr("g"), slice_cstr("b"), -1, -1,
                                                 -1, -1, -1, slice_cstr("")});
    history_write(h, b);

    ask(h, NULL, first, first + 120, 0);
    CHECK_INT(count("\"time\""), 1);
    ask(h, "a", first, first + 120, 0);
    CHECK_INT(count("\"time\""), 2);
    end(h);
}

TEST(a_minute_that_has_only_samples_is_on_the_chart)
{
    struct history *h = begin();
    int64_t first = os_now_wall_ms() / 60000 * 60 - 180;
    struct history_minute m = {slice_cstr("c"), slice_cstr("g"), slice_cstr("a"), first - 60, {{0}}};
    CHECK_INT(os_mkdir(os, dir), 0);
    memset(m.samples, -1, sizeof m.samples);
    history_write_minutes(h, &m, 1); /* without a sample, which is not a lag of 0 */
    m.time_s = first;
    m.samples[0][4] = 982;
    m.samples[0][5] = 18;
    m.samples[1][4] = 130;
    history_write_minutes(h, &m, 1);
    m.time_s = first + 60;
    m.samples[0][4] = 51;
    history_write_minutes(h, &m, 1);
    write_minute(h, first + 60, 7);

    ask(h, "a", first - 600, first + 120, 0);
    CHECK_INT(count("\"time\""), 2);
    CHECK_INT(count("\"lag\":500,\"max_lag\":130,\"behind_seconds\":null"), 1);
    CHECK_INT(count("\"peak_lag\":982}"), 1);
    CHECK_INT(count("\"peak_lag\":51}"), 1);
    end(h);
}

TEST(minutes_come_back_and_become_tens_and_hours)
{
    struct history *h = begin();
    int64_t now = os_now_wall_ms() / 1000 / 3600 * 3600, from = now - 12 * 3600;
    CHECK_INT(os_mkdir(os, dir), 0);
    for (int64_t t = from; t <= now; t += 60) write_minute(h, t, (t - from) / 60);
    ask(h, "a", now - 3600, now, 0);
    CHECK_INT(status, 200);
    CHECK_INT(count("\"time\""), 60);
    CHECK(strstr(
        answer.s,
        "\"lag\":660,\"max_lag\":330,\"behind_seconds\":1.500,\"produced_per_second\":2.000,\"consumed_"
        "per_second\":1.000,\"peak_lag\":660}"));
    ask(h, NULL, now - 3600, now, 600); /* both topics together */
    CHECK_INT(count("\"time\""), 6);
    CHECK(strstr(answer.s, "\"produced_per_second\":4.000"));
    ask(h, "a", from, now, 0); /* its beginning is kept in tens only */
    CHECK_INT(count("\"time\""), 72);
    CHECK(strstr(answer.s, "\"step\":600,"));
    ask(h, "a", from, now, 7200);
    CHECK_INT(count("\"time\""), 6 + (from % 7200 != 0));
    history_ask_points(
        h,
        &(struct history_question){
            .cluster = "c", .group = "g", .topic = "a", .from_s = now, .to_s = now + 1, .partitions = true},
        answered, NULL);
    settle(h);
    CHECK(strstr(answer.s, "\"lag\":[null,99,199,299]"));
    CHECK_INT(log_text.n, 0);
    end(h);
}

TEST(a_long_span_has_the_peaks_and_the_newest_minutes)
{
    struct history *h = begin();
    int64_t now = os_now_wall_ms() / 60000 * 60, from = now - 12 * 3600;
    CHECK_INT(os_mkdir(os, dir), 0);
    for (int64_t t = from; t <= now; t += 60) write_minute(h, t, t == now ? 649 : t == from + 3600 ? 777 : 0);
    for (int64_t step = 600; step <= 3600; step += 3000) {
        ask(h, "a", from, now + 1, step);
        CHECK_INT(count("\"peak_lag\":649}"), 1);
        CHECK_INT(count("\"peak_lag\":777}"), 1);
    }
    end(h);
}

TEST(the_last_hour_of_a_series_keeps_its_value_while_its_sources_expire)
{
    static const int64_t upkeeps_s[] = {2 * 3600, 6 * 3600 + 3300, 8 * 3600, 24 * 3600 + 1800, 26 * 3600};
    struct history *h = begin();
    int64_t hour = (os_now_wall_ms() / 3600000 - 48) * 3600;
    CHECK_INT(os_mkdir(os, dir), 0);
    write_minute(h, hour, 900);
    write_minute(h, hour + 540, 900);
    write_minute(h, hour + 3000, 200);
    write_minute(h, hour + 3540, 0);

    for (size_t i = 0; i < NELEMS(upkeeps_s); i++) {
        history_write(h, history_batch_new((hour + upkeeps_s[i]) * 1000));
        ask(h, "a", hour, hour + 3600, 3600);
        CHECK_INT(count("\"lag\":500,"), 1);
    }
    end(h);
}

static int states;
static void state_back(void *arg, const struct history_state *s)
{
    (void)arg;
    if (slice_eq_cstr(s->cluster, "c") && s->bytes.n == 1000 && s->id.n == 2) states++;
}
TEST(state_and_decisions_survive_a_restart)
{
    struct history *h = begin();
    CHECK_INT(os_mkdir(os, dir), 0);
    char bytes[1000] = {1}, names[1000][8];
    struct history_state v[1000];
    for (int i = 0; i < 1000; i++) {
        snprintf(names[i], sizeof names[i], "%d", i % 100);
        v[i] = (struct history_state){.cluster = slice_cstr("c"),
                                      .group = slice_cstr(names[i / 100]),
                                      .topic = slice_cstr(names[i]),
                                      .id = slice_of("\0\1", 2),
                                      .bytes = slice_of(bytes, sizeof bytes)};
    }
    history_save(h, 1, v, 1000, NULL, NULL);
    history_save(h, 2, v, 700, NULL, NULL);
    history_save_end(h, slice_cstr("c"), 2);
    history_decide(h, &(struct history_decision){5000, "scale", "c/g", "from 1 to 8: \"lag\"", "{\"to\":8}"});
    settle(h);
    history_free(h);
    h = history_new(os, &(struct history_conf){path, 3600, 3600, 3600});
    states = 0;
    history_load(h, slice_cstr("c"), state_back, NULL, NULL);
    settle(h);
    CHECK_INT(states, 700);
    history_ask_decisions(h, &(struct history_question){.source = "scale", .to_s = 10}, answered, NULL);
    settle(h);
    CHECK_STR(strbuf_cstr(&answer),
              "{\"decisions\":[{\"time\":5.000,\"source\":\"scale\",\"subject\":\"c/g\",\"text\":\"from 1 "
              "to 8: \\\"lag\\\"\",\"more\":{\"to\":8}}]}");
    end(h);
}

TEST(what_cannot_be_written_is_told_once_and_so_is_its_return)
{
    struct history *h = begin(); /* there is no such directory */
    for (int i = 0; i < 5; i++) write_minute(h, 60 * i, 1);
    CHECK(strstr(strbuf_cstr(&log_text), "monitoring continues without it"));
    ask(h, "a", 0, 100, 0);
    CHECK_INT(status, 503);
    CHECK_INT(os_mkdir(os, dir), 0);
    write_minute(h, 600, 1);
    write_minute(h, 660, 1);
    CHECK(strstr(strbuf_cstr(&log_text), "can be written again"));
    int lines = 0;
    for (size_t i = 0; i < log_text.n; i++) lines += log_text.s[i] == '\n';
    CHECK_INT(lines, 2);
    end(h);
}

TEST(a_damaged_file_is_moved_aside)
{
    struct history *h = begin();
    char noise[20000];
    struct os_stat st;
    struct strbuf aside = {0};
    memset(noise, 'x', sizeof noise);
    CHECK_INT(os_mkdir(os, dir), 0);
    CHECK_INT(os_write_file_over(os, path, noise, sizeof noise), 0);
    write_minute(h, 60, 1);
    CHECK(strstr(strbuf_cstr(&log_text), "is damaged"));
    strbuf_printf(&aside, "%s.damaged", path);
    CHECK_INT(os_stat(os, strbuf_cstr(&aside), &st), 0);
    write_minute(h, os_now_wall_ms() / 60000 * 60, 1);
    ask(h, "a", os_now_wall_ms() / 1000 - 300, os_now_wall_ms() / 1000 + 60, 0);
    CHECK_INT(count("\"time\""), 1);
    strbuf_fini(&aside);
    end(h);
}

static void spoil(const char *with)
{
    CHECK_INT(os_write_file_over(os, path, with, strlen(with)), 0);
}
TEST(a_damaged_file_never_takes_the_place_of_an_earlier_one)
{
    static const char *const asides[] = {"damaged", "damaged.2", "damaged.3"};
    struct history *h = begin();
    struct strbuf name = {0}, text = {0};
    history_free(h);
    CHECK_INT(os_mkdir(os, dir), 0);
    for (int i = 0; i < 3; i++) {
        spoil(i == 0 ? "the first one" : i == 1 ? "the second one" : "the third one");
        h = history_new(os, &(struct history_conf){path, 6 * 3600, 86400, 864000});
        write_minute(h, 60, 1);
        history_free(h);
    }
    for (int i = 0; i < 3; i++) {
        strbuf_reset(&name);
        strbuf_reset(&text);
        strbuf_printf(&name, "%s.%s", path, asides[i]);
        CHECK_INT(os_read_file(os, strbuf_cstr(&name), 100, &text), 0);
        CHECK(strstr(strbuf_cstr(&text), i == 0 ? "first" : i == 1 ? "second" : "third"));
    }
    strbuf_fini(&name);
    strbuf_fini(&text);
    CHECK_INT(os_remove_tree(os, dir), 0);
}

TEST(only_what_is_no_history_is_refused)
{
    struct history *h = begin();
    struct strbuf why = {0};
    CHECK_INT(history_check(os, path, &why), 0); /* there is none yet */
    write_minute(h, 60, 1);                      /* no such directory */
    CHECK_INT(os_mkdir(os, dir), 0);
    spoil("");
    CHECK_INT(history_check(os, path, &why), 0);
    write_minute(h, 60, 1);
    CHECK_INT(history_check(os, path, &why), 0);
    spoil("[cluster.local]\nclass-name = \"kafka\"\n");
    CHECK_INT(history_check(os, path, &why), ERR_INVALID_CONFIG);
    CHECK(strstr(strbuf_cstr(&why), path));
    strbuf_fini(&why);
    end(h);
}

TEST(everything_is_given_back)
{
    os_linux_free(os);
    os_linux_pool_free(pool);
    strbuf_fini(&answer);
    strbuf_fini(&log_text);
}
