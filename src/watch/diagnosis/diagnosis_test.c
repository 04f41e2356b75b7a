/* Histories of one group with three partitions, sampled every ten seconds. */
#include "diagnosis/progress.h"
#include "base/test.h"

TEST_MAIN

#define DAY_MS INT64_C(86400000)
#define CHECK_TITLE(title) CHECK(strcmp(sample(), title) == 0)

static struct diagnosis_member member;
static struct diagnosis_partition v[3];
static struct diagnosis_group group;
static struct progress progress;
static struct diagnosis d; /* of the last sample, without the problems */
static int64_t now_ms;

/* NULL: the only member leaves. */
static void owner_set(const char *id)
{
    member.id = slice_cstr(id);
    group.members_n = group.busy = id != NULL;
    group.state = slice_cstr(id ? "Stable" : "Empty");
    for (int i = 0; i < 3; i++) v[i].owner = id ? &member : NULL;
}

static void group_begin(int64_t committed, int64_t end)
{
    progress_fini(&progress);
    group = (struct diagnosis_group){.members = &member, .v = v, .n = 3, .patience_ms = 60000};
    for (int i = 0; i < 3; i++)
        v[i] = (struct diagnosis_partition){
            .topic = slice_cstr("t"), .partition = i, .end = end, .committed = committed};
    owner_set("a");
}

static const char *sample(void)
{
    struct arena arena = {0};
    now_ms += 10000;
    progress_step(&progress, &group, 60000, now_ms);
    progress_fill(&progress, &group, now_ms);
    diagnosis_run(&group, &arena, &d);
    arena_fini(&arena);
    return d.n && d.v[0].level > DIAGNOSIS_DETAIL ? d.v[0].title : "OK";
}

static bool found(const char *title)
{
    for (int i = 0; i < d.n; i++)
        if (strcmp(d.v[i].title, title) == 0) return true;
    return false;
}

TEST(two_dropouts_are_a_loop_until_an_offset_moves)
{
    group_begin(0, 20);
    CHECK_TITLE("Awaiting a commit");
    owner_set("b");
    CHECK_TITLE("Awaiting a commit");
    owner_set(NULL);
    CHECK_TITLE("Redelivery loop");
    owner_set("c");
    CHECK_TITLE("Redelivery loop");
    v[0].committed++;
    CHECK_TITLE("Catching up");
}

TEST(a_member_that_keeps_its_id_loops_too_and_an_abandoned_loop_ends)
{
    group_begin(-1, 20);
    for (int i = 0; i < 2; i++, group.epoch += 2) CHECK_TITLE("No commit yet");
    CHECK_TITLE("Possible redelivery loop");
    CHECK(found("No commit yet"));
    owner_set(NULL);
    sample();
    now_ms += 60000;
    CHECK_TITLE("Missing commits");
}

TEST(restarts_are_no_loop_if_members_commit_or_have_nothing_to_do)
{
    for (int work = 0; work < 2; work++) {
        group_begin(0, work ? 50 : 0);
        sample();
        for (int i = 0; i < 5; i++) {
            v[0].committed += work;
            owner_set(i % 2 ? "a" : "b");
            CHECK_TITLE(work ? "Catching up" : "OK");
        }
    }
}

TEST(a_stall_counts_only_the_time_in_which_records_were_seen_waiting)
{
    group_begin(5, 5);
    CHECK_TITLE("OK");
    now_ms += DAY_MS;
    v[1].end++;
    for (int i = 0; i < 6; i++) CHECK_TITLE("Awaiting a commit");
    CHECK_TITLE("Stalled");
    group.unknown = "no broker responds";
    CHECK_TITLE("Unknown");
    group.unknown = NULL;
    CHECK_TITLE("Awaiting a commit");
}

TEST(a_partition_may_wait_while_its_owner_works_off_another)
{
    group_begin(0, 90);
    sample();
    while (v[0].committed < v[0].end) {
        v[0].committed += 10;
        CHECK_TITLE("Catching up");
    }

    for (int i = 0; i < 12; i++) {
        v[0].committed = v[0].end += 10;
        sample();
    }
    CHECK_TITLE("Partly stalled");
}

TEST(a_loop_is_found_although_its_owners_commit_another_partition)
{
    group_begin(0, 0);
    v[0].end = 20;
    for (int i = 0; i < 20; i++) {
        owner_set(i / 2 % 2 ? "a" : "b");
        v[1].committed = v[1].end += 10;
        sample();
        CHECK(found("Redelivery loop") == (i >= 8));
        CHECK(found("Partly stalled") == (i == 6 || i == 7));
    }
    v[0].committed = 20;
    CHECK_TITLE("OK");
}

TEST(restarts_during_one_backlog_after_another_are_no_trouble)
{
    group_begin(0, 90);
    sample();
    for (int i = 0; i < 54; i++) {
        owner_set(i / 2 % 2 ? "a" : "b");
        v[i / 18].committed += 5;
        v[i / 18].end += i % 18 == 3;
        if (i % 18 == 17) v[i / 18].committed++;
        sample();
        CHECK(!d.n || d.v[0].level <= DIAGNOSIS_NOTE);
    }
}

TEST(a_new_owner_gets_time_for_its_first_commit)
{
    group_begin(0, 20);
    for (int i = 0; i < 10; i++) {
        owner_set(i < 5 ? "a" : "b");
        CHECK_TITLE("Awaiting a commit");
        CHECK(found("Waiting partitions") == (i >= 6));
    }
}

TEST(a_steady_lag_or_rare_commits_elsewhere_do_not_hide_a_stall)
{
    for (int rare = 0; rare < 2; rare++) {
        group_begin(0, 0);
        v[0].end = v[1].end = 30;
        for (int i = 0; i < 30; i++) {
            v[1].end += 10;
            if (!rare || i % 3 == 0) v[1].committed = v[1].end - (rare ? 0 : 30);
            sample();
            CHECK(i < 6 || found("Partly stalled") || (i < 8 && found("Waiting partitions")));
        }
    }
}

TEST(a_consumer_that_stops_is_stalled_and_not_catching_up)
{
    group_begin(0, 90);
    group.n = 1;
    for (int i = 0; i < 8; i++) {
        v[0].committed += i < 3;
        sample();
    }
    CHECK_TITLE("Stalled");
    CHECK(!found("Catching up"));
}

TEST(a_consumer_may_commit_without_joining)
{
    group_begin(0, 0);
    owner_set(NULL);
    for (int i = 0; i < 9; i++) {
        v[0].committed = v[0].end;
        v[0].end += 10;
        CHECK_TITLE(i < 2 ? "No consumers" : "Commits without members");
    }
    now_ms += 60000;
    CHECK_TITLE("No consumers");
}

TEST(a_partition_is_hot_only_if_it_gets_most_records_and_does_not_keep_up)
{
    group_begin(1000, 1000);
    v[2].committed = 0;
    CHECK_TITLE("Awaiting a commit");
    v[2].end = 9000;
    CHECK_TITLE("Hot partition");
    v[2].committed = 8500;
    CHECK_TITLE("OK");
}

TEST(offsets_of_an_empty_group_expire)
{
    group_begin(5, 5);
    group.unused_ms = 6 * DAY_MS;
    CHECK_TITLE("OK");
    owner_set(NULL);
    CHECK_TITLE("Offsets expiring");
    group.retention_ms = 30 * DAY_MS;
    CHECK_TITLE("No consumers");
}

TEST(an_offset_outside_the_log_or_an_unknown_end_is_never_ok)
{
    group_begin(5, 5);
    v[0].end = -1;
    CHECK_TITLE("Partly unknown");
    v[1].end = 4;
    CHECK_TITLE("Offset past the end");
    v[2].start = v[2].end = INT64_MAX;
    CHECK_TITLE("Records lost");
}

TEST(a_lag_that_falls_after_a_burst_is_catching_up)
{
    for (int before = 0; before <= 5000; before += 5000) {
        group_begin(0, before);
        group.n = 1;
        for (int i = 0; i < 30; i++) {
            v[0].end += i == 10 ? 700 : i == 11 ? 300 : 0;
            v[0].committed = min_i64(v[0].committed + 30, v[0].end);
            const char *title = sample();
            CHECK(i < 12 + !!before || strcmp(title, "Catching up") == 0);
        }
    }
}

TEST(a_group_that_keeps_up_is_ok_however_rarely_it_commits)
{
    for (int every = 3; every <= 12; every += 3) {
        group_begin(0, 0);
        for (int i = 0; i < 60; i++) {
            for (int k = 0; k < 3; k++) {
                if ((i + k) % every == 0) v[k].committed = v[k].end + i % 4;
                v[k].end += 100;
            }
            const char *title = sample();
            CHECK(i < 2 * every || (strcmp(title, "OK") == 0 && found("Keeping up")));
        }
    }
}

TEST(a_slow_group_falls_behind_however_rarely_it_commits)
{
    for (int every = 1; every <= 5; every += 2) {
        group_begin(0, 0);
        group.n = 1;
        for (int i = 1; i < 60; i++) {
            v[0].end += 100;
            if (i % every == 0) v[0].committed = 50 * i;
            const char *title = sample();
            CHECK(i < 12 || (strcmp(title, "Falling behind") == 0 && d.v[0].level == DIAGNOSIS_WARNING));
        }
    }
}

TEST(the_forecast_counts_partitions_without_a_commit)
{
    struct arena arena = {0};
    group_begin(-1, 300);
    v[0].committed = 0;
    sample();
    v[0].committed = 100;
    sample();
    diagnosis_run(&group, &arena, &d);
    CHECK(d.n == 2 && strstr(d.v[1].problem, "gone in 80 s, if it also reads"));
    arena_fini(&arena);
}

TEST(the_place_of_send_back_needs_no_consumers)
{
    group_begin(0, 5);
    owner_set(NULL);
    group.name = slice_cstr("moldau-send-back.orders");
    CHECK_TITLE("Send back's place");
    group.name = slice_cstr("moldau-send-backup");
    CHECK_TITLE("No consumers");
}
