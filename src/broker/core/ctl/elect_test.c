#include "ctl/elect.h"
#include "ctl/imports.h"
#include "ctl/rig.h"
#include "kp/register_controller_record.h"

TEST_MAIN

/* What happens to brokers, a word each: -2 is silent for too long, +2 is back with what it had, *2 is back
 * after a crash, !2 is back after an orderly end, .2 wants to stop. */
static void happen(struct rig *r, const char *what)
{
    for (; *what; what++) {
        int32_t id = what[1] - '0';
        int64_t epoch = image_broker(&r->im, id)->epoch;
        if (*what == '-') {
            r->now.ms += RIG_SESSION_MS + 1;
            for (int32_t k = 1; image_broker(&r->im, k); k++)
                if (k != id && !image_broker(&r->im, k)->fenced) (void)rig_beat(r, k, false, false);
            ASSERT(ctl_fence_late(&r->im, &r->now, &r->rs) == id);
            int rc = rig_apply(r);
            ASSERT(rc == 0);
        } else if (*what == '.') (void)rig_beat(r, id, false, true);
        else if (*what == '+') (void)rig_beat(r, id, false, false);
        else {
            r->now.ms += RIG_SESSION_MS + 1; /* or another broker of this id might be there */
            int rc = rig_register(r, id, (int)(r->now.offset & 127), NULL, *what == '!' ? epoch : -1);
            ASSERT(rc == 0);
            (void)rig_beat(r, id, false, false);
        }
        what += 1 + (what[2] == ' ');
    }
}

static void set(struct rig *r, const char *name, const char *value)
{
    ctl_alter_config(&r->im, 2, slice_cstr("t"), slice_cstr(name), slice_cstr(value), &r->rs);
    int rc = rig_apply(r);
    ASSERT(rc == 0);
}

TEST(who_was_eligible_by_another_min_isr_is_not)
{
    struct rig r;
    int32_t ids[3] = {1, 2, 3};
    rig_init(&r, 1, true);
    rig_brokers(&r, 3);
    rig_create(&r, ids, 3);
    set(&r, "min.insync.replicas", "2");
    happen(&r, "-1 -2");
    CHECK_STR(rig_state(&r), "leader 3 isr 3 elr 2 replicas 1,2,3");
    set(&r, "min.insync.replicas", "3");
    set(&r, "min.insync.replicas", "2");
    CHECK_STR(rig_state(&r), "leader 3 isr 3 elr 2 replicas 1,2,3");
    set(&r, "min.insync.replicas", "1"); /* from here on 3 acknowledges alone */
    CHECK_STR(rig_state(&r), "leader 3 isr 3 replicas 1,2,3");
    happen(&r, "-3 +2");
    CHECK_STR(rig_state(&r), "leader -1 elr 3 last 3 replicas 1,2,3");
    rig_fini(&r);
}

TEST(eligibility_ends_when_a_leader_returns_under_a_lower_min_isr)
{
    struct rig r;
    int32_t ids[2] = {1, 2};
    rig_init(&r, 1, true);
    rig_brokers(&r, 3);
    rig_create(&r, ids, 2);
    set(&r, "min.insync.replicas", "2");
    happen(&r, "-2 -1");
    set(&r, "min.insync.replicas", "1");
    CHECK_STR(rig_state(&r), "leader -1 elr 2,1 last 1 replicas 1,2");
    happen(&r, "+1");
    CHECK_STR(rig_state(&r), "leader 1 isr 1 replicas 1,2");
    happen(&r, "-1 +2");
    CHECK_STR(rig_state(&r), "leader -1 elr 1 last 1 replicas 1,2");
    rig_fini(&r);
}

TEST(a_minimum_of_one_leaves_no_candidates_for_a_controller_of_apache_kafka)
{
    for (int32_t features_n = 0; features_n <= 2; features_n += 2) {
        struct kp_register_controller_record_controller_feature features[] = {
            {slice_cstr(CTL_IMPORT_FEATURE), 0, CTL_IMPORT_LEVEL}, {slice_cstr(CTL_LOG_ENDS_FEATURE), 0, 1}};
        const struct kp_register_controller_record controller = {
            .controller_id = 9, .features = features, .features_n = features_n};
        struct rig r;
        int32_t ids[2] = {1, 2};
        rig_init(&r, 1, true);
        rig_brokers(&r, 3);
        rig_create(&r, ids, 2);
        ctl_put(&r.rs, &kp_register_controller_record_message, 0, &controller);
        set(&r, "min.insync.replicas", "2");
        happen(&r, "-2 -1");
        set(&r, "min.insync.replicas", "1");
        CHECK_STR(rig_state(&r),
                  features_n == 0 ? "leader -1 replicas 1,2" : "leader -1 elr 2,1 last 1 replicas 1,2");
        rig_fini(&r);
    }
}

TEST(leaders_and_isr_follow_what_happens_to_brokers)
{
    static const struct {
        bool elr, unclean;
        const char *min_isr, *what, *then;
    } cases[] = {
        /* Without eligible replicas the last one in sync stays, and nobody else may lead. */
        {false, false, "1", "", "leader 1 isr 1,2,3"},
        {false, false, "1", "-1", "leader 2 isr 2,3"},
        {false, false, "1", "-1 +1", "leader 2 isr 2,3"},
        {false, false, "1", "-3", "leader 1 isr 1,2"},
        {false, false, "1", "-1 -2 -3", "leader -1 isr 3"},
        {false, false, "1", "-1 -2 -3 +1 +2", "leader -1 isr 3"},
        {false, false, "1", "-1 -2 -3 +1 +3", "leader 3 isr 3"},
        {false, false, "1", "-1 -2 -3 +1 *3", "leader 3 isr 3"},
        {false, true, "1", "-1 -2 -3 +1", "leader 1 isr 1 recovering"},
        {false, true, "1", "-1 -2 -3", "leader -1 isr 3"},
        {false, false, "1", ".1", "leader 2 isr 2,3"},
        {false, false, "1", ".1 .2 .3", "leader -1 isr 3"},
        /* With them, who was in sync when there were enough stays eligible, and the ISR may be empty. */
        {true, false, "1", "-1 -2", "leader 3 isr 3"},
        {true, false, "1", "-1 -2 -3", "leader -1 elr 3 last 3"},
        {true, false, "1", "-1 -2 -3 +1", "leader -1 elr 3 last 3"},
        {true, false, "1", "-1 -2 -3 +3", "leader 3 isr 3"},
        {true, false, "2", "-1", "leader 2 isr 2,3"},
        {true, false, "2", "-1 -2", "leader 3 isr 3 elr 2"},
        {true, false, "2", "-1 -2 -3", "leader -1 elr 2,3 last 3"},
        {true, false, "2", "-1 -2 -3 +1", "leader -1 elr 2,3 last 3"},
        {true, false, "2", "-1 -2 -3 +2", "leader 2 isr 2 elr 3"},
        {true, false, "2", "-1 -2 -3 !2", "leader 2 isr 2 elr 3"},
        {true, false, "2", "-1 -2 -3 *2", "leader -1 elr 3 last 3"},
        {true, false, "2", "-1 -2 -3 *2 *3", "leader 3 isr 3 recovering"},
        {true, false, "2", "-1 -2 -3 *2 *1", "leader -1 elr 3 last 3"},
        {true, true, "2", "-1 -2 -3 *2", "leader 2 isr 2 recovering"},
        {true, false, "2", "-1 -2 .3", "leader -1 elr 2,3 last 3"},
        {true, false, "2", "-1 *2", "leader 3 isr 3"}, /* its log may lack what was acknowledged */
        {true, false, "2", "-1 !2", "leader 3 isr 3 elr 2"},
    };
    for (size_t i = 0; i < NELEMS(cases); i++) {
        struct rig r;
        int32_t ids[3] = {1, 2, 3};
        char want[120];
        rig_init(&r, 1, cases[i].elr);
        rig_brokers(&r, 3);
        rig_create(&r, ids, 3);
        set(&r, "min.insync.replicas", cases[i].min_isr);
        set(&r, "unclean.leader.election.enable", cases[i].unclean ? "true" : "false");
        happen(&r, cases[i].what);
        const char *got = rig_state(&r), *all = strstr(got, " replicas 1,2,3");
        CHECK(all != NULL);
        snprintf(want, sizeof want, "%.*s%s", (int)(all - got), got, all + 15);
        if (strcmp(want, cases[i].then) != 0) printf("  after \"%s\" (%zu)\n", cases[i].what, i);
        CHECK_STR(want, cases[i].then);
        rig_fini(&r);
    }
}

typedef struct kp_broker_heartbeat_request_log_end log_end;

static void report_end(struct rig *r, int32_t id, log_end end)
{
    end.topic_id = image_topic(&r->im, slice_cstr("t"))->id;
    end.leader_epoch = rig_part(r)->leader_epoch;
    r->end = &end;
    (void)rig_beat(r, id, false, false);
}

static void report(struct rig *r, int32_t id, int32_t last_epoch, int64_t end_offset)
{
    report_end(r, id, (log_end){.last_epoch = last_epoch, .end_offset = end_offset});
}

static void report_loss(struct rig *r, int32_t id)
{
    report_end(r, id, (log_end){.last_epoch = -1, .lacks_synced = true});
}

static void begin_reporting(struct rig *r, uint64_t reporters, const char *what)
{
    int32_t ids[3] = {1, 2, 3};
    rig_init(r, 1, true);
    r->reporters = reporters;
    rig_brokers(r, 3);
    rig_create(r, ids, 3);
    set(r, "min.insync.replicas", "2");
    happen(r, what);
}

TEST(the_longest_log_leads_after_all_have_crashed)
{
    static const char *const orders[] = {"-1 -2 -3 *2 *3", "-1 -2 -3 *3 *2", "-1 *2 -3 *3", "-1 *2 *3"};
    /* Broker 3, the last leader, ends at offset 100 in epoch 1. */
    static const struct {
        int32_t epoch, offset, leader;
    } others[] = {{1, 101, 2}, {1, 100, 3}, {1, 99, 3}, {2, 90, 2}, {0, 200, 3}, {-1, 200, 2}, {-1, -1, 3}};
    for (size_t i = 0; i < NELEMS(orders); i++)
        for (size_t k = 0; k < NELEMS(others); k++) {
            struct rig r;
            begin_reporting(&r, UINT64_MAX, orders[i]);
            report(&r, 3, 1, 100);
            CHECK_STR(rig_state(&r), "leader -1 last 3,2 replicas 1,2,3");
            report(&r, 2, others[k].epoch, others[k].offset);
            CHECK(rig_part(&r)->leader == others[k].leader);
            rig_fini(&r);
        }
}

TEST(a_report_counts_neither_after_a_crash_nor_in_another_epoch)
{
    struct rig r;
    begin_reporting(&r, UINT64_MAX, "-1 -2 -3 *2");
    report(&r, 2, 1, 200);
    happen(&r, "*2 *3");
    report(&r, 3, 1, 100);
    CHECK(rig_part(&r)->leader == -1);
    report(&r, 2, 1, 50);
    CHECK_STR(rig_state(&r), "leader 3 isr 3 last 2 replicas 1,2,3 recovering");
    happen(&r, "*3");
    report(&r, 3, 1, 60);
    CHECK(rig_part(&r)->leader == -1);
    rig_fini(&r);
}

TEST(the_last_eligible_replica_is_awaited_after_it_registers)
{
    struct rig r;
    begin_reporting(&r, UINT64_MAX, "-1 -2 -3 *3");
    report(&r, 3, 1, 100);
    happen(&r, "*2");
    CHECK(rig_part(&r)->leader == -1);
    set(&r, "unclean.leader.election.enable", "true");
    report(&r, 3, 1, 100);
    CHECK_STR(rig_state(&r), "leader 3 isr 3 replicas 1,2,3 recovering");
    rig_fini(&r);
}

TEST(a_running_replica_is_awaited_until_it_reports_or_is_fenced)
{
    for (int reports = 0; reports < 2; reports++) {
        struct rig r;
        begin_reporting(&r, UINT64_MAX, "-1 -2 -3 *2 *3 +1");
        report(&r, 2, 1, 100);
        report(&r, 3, 1, 100);
        CHECK(rig_part(&r)->leader == -1);
        if (reports) report(&r, 1, 1, 101);
        else happen(&r, "-1");
        report(&r, 2, 1, 100);
        report(&r, 3, 1, 100);
        CHECK(rig_part(&r)->leader == (reports ? 1 : 3));
        rig_fini(&r);
    }
}

TEST(a_later_epoch_wins_only_if_it_continues_the_logs_that_were_in_sync)
{
    /* Brokers 2 and 3 have epoch 1 from offset 50 to 100. Broker 1 ends in epoch 3. */
    struct {
        struct kp_broker_heartbeat_request_epoch v[3];
        int32_t end_offset, leader;
    } cases[] = {{{{0, 0}, {1, 50}, {3, 100}}, 110, 1},  {{{1, 50}, {2, 100}, {3, 105}}, 110, 1},
                 {{{0, 0}, {1, 50}, {3, 99}}, 110, 3},   {{{0, 0}, {1, 50}, {3, 60}}, 70, 3},
                 {{{1, 50}, {2, 99}, {3, 105}}, 110, 3}, {{{0, 0}, {2, 100}, {3, 105}}, 110, 3}};
    for (size_t i = 0; i < NELEMS(cases); i++) {
        struct rig r;
        struct kp_broker_heartbeat_request_epoch theirs = {1, 50};
        begin_reporting(&r, UINT64_MAX, "-1 -2 -3 *2 *3 +1");
        for (int32_t id = 2; id <= 3; id++)
            report_end(&r, id,
                       (log_end){.last_epoch = 1, .end_offset = 100, .epochs = &theirs, .epochs_n = 1});
        report_end(
            &r, 1,
            (log_end){
                .last_epoch = 3, .end_offset = cases[i].end_offset, .epochs = cases[i].v, .epochs_n = 3});
        CHECK_INT(rig_part(&r)->leader, cases[i].leader);
        rig_fini(&r);
    }
}

TEST(every_replica_is_awaited_if_the_last_eligible_ones_all_lack_synced_records)
{
    for (int both = 0; both < 2; both++) {
        struct rig r;
        begin_reporting(&r, UINT64_MAX, "-1 -2 -3 *2 *3");
        report_loss(&r, 3);
        if (both) {
            report_loss(&r, 2);
            happen(&r, "+1");
            CHECK(rig_part(&r)->leader == -1);
        }
        report(&r, both ? 1 : 2, 1, 100);
        CHECK(rig_part(&r)->leader == (both ? 1 : 2));
        rig_fini(&r);
    }
}

TEST(a_whole_log_is_preferred_to_a_damaged_one_that_is_no_longer)
{
    for (int64_t end = 100; end <= 101; end++) {
        struct rig r;
        begin_reporting(&r, UINT64_MAX, "-1 -2 -3 *2 *3");
        report_end(&r, 3, (log_end){.last_epoch = 1, .end_offset = end, .damaged = true});
        report(&r, 2, 1, 100);
        CHECK(rig_part(&r)->leader == (end == 100 ? 2 : 3));
        rig_fini(&r);
    }
}

static void report_unusable(struct rig *r, int32_t id, bool damaged)
{
    r->now.node_id = id;
    ASSERT(ctl_assign_dir(&r->im, &r->now, image_topic(&r->im, slice_cstr("t"))->id, 0, DIR_LOST, &r->rs) ==
           0);
    ASSERT(rig_apply(r) == 0);
    report_end(r, id, (log_end){.last_epoch = -1, .end_offset = -1, .damaged = damaged});
}

TEST(a_ruined_log_is_passed_over_only_for_a_whole_one_that_had_everything)
{
    static const struct {
        const char *what;
        int32_t unusable, other;
        bool damaged, other_lacks, elects;
    } cases[] = {{"-1 -2 -3 *2 *3", 3, 2, true, false, true},
                 {"-1 -2 -3 *2 !3", 3, 2, true, false, true},
                 {"-1 -2 -3 *3 !2", 2, 3, true, false, true},
                 {"-1 -2 -3 *2 *3", 3, 2, false, false, false}, /* its disk may work again */
                 {"-1 -2 -3 *2 !3", 3, 2, false, false, false},
                 {"-1 -2 -3 *2 *3", 3, 2, true, true, false},
                 {"-1 -2 -3 *1 *3", 3, 1, true, false, false}};
    for (size_t i = 0; i < NELEMS(cases); i++) {
        struct rig r;
        begin_reporting(&r, UINT64_MAX, cases[i].what);
        report_unusable(&r, cases[i].unusable, cases[i].damaged);
        report_end(&r, cases[i].other,
                   (log_end){.last_epoch = 1, .end_offset = 100, .lacks_synced = cases[i].other_lacks});
        CHECK_INT(rig_part(&r)->leader, cases[i].elects ? cases[i].other : -1);
        rig_fini(&r);
    }
}

TEST(brokers_that_cannot_report_are_not_awaited)
{
    for (int32_t id = 2; id <= 3; id++) {
        struct rig r;
        begin_reporting(&r, 1u << id, "-1 -2 -3 *2 *3");
        report(&r, id, 1, 100);
        CHECK(rig_part(&r)->leader == 3);
        rig_fini(&r);
    }
}
