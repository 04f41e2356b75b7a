/* One node, whose messages come by hand: what it answers, asks for and stores at each step. Here is what goes
 * wrong too seldom for the quorums of raft_test.c to find it for certain. */
#include "raft/raft_test_rig.h"

TEST_MAIN

#define ROWS(t) (sizeof(t) / sizeof(t)[0])
struct lone {
    struct test_log log;
    struct raft *r;
    struct raft_effects e; /* of the last step */
    struct raft_status s;  /* after it */
    struct raft_asked asked;
    int64_t now;
};

static void lone_step(struct lone *l, struct raft_event ev)
{
    raft_effects_fini(&l->e);
    raft_effects_init(&l->e);
    ev.now_ms = l->now;
    raft_step(l->r, &ev, &l->e);
    raft_status(l->r, &l->s);
}
static void lone_tick(struct lone *l, int64_t now)
{
    l->now = now;
    lone_step(l, (struct raft_event){.type = RAFT_TICK});
}
static void lone_append(struct lone *l, int32_t epoch)
{
    l->log.at[l->log.end++].epoch = epoch;
    lone_step(l, (struct raft_event){.type = RAFT_LOG_MOVED, .synced = l->log.end});
}
static struct raft_point lone_mark; /* for the next one that is made */
/* One beside so many voters, or among them; log: a digit for the epoch of each record. */
static struct lone *lone_as(struct raft_voter self, int voters_n, const char *log, int64_t start,
                            struct raft_election stored, int16_t version, int32_t bootstrap_n)
{
    struct lone *l = xcalloc(1, sizeof *l);
    struct raft_voter v[NODES_MAX];
    for (int i = 0; i < voters_n; i++) {
        v[i] = (struct raft_voter){key_of(i), &places[i], 1, 0, 1};
    }
    struct raft_conf conf = {.self = self,
                             .voters = {v, voters_n},
                             .bootstrap_n = bootstrap_n,
                             .election_timeout_ms = 1000,
                             .election_backoff_max_ms = 1000,
                             .fetch_timeout_ms = 2000,
                             .request_timeout_ms = 2000,
                             .retry_backoff_ms = 20,
                             .commit_mark = lone_mark};
    struct raft_log log_asked = log_of(&l->log);
    for (; log[l->log.end]; l->log.end++) l->log.at[l->log.end].epoch = log[l->log.end] - '0';
    l->log.start = start;
    l->r = raft_new(&conf, &log_asked);
    raft_effects_init(&l->e);
    if (version > 0) {
        lone_step(l, (struct raft_event){.type = RAFT_VERSION_RECORD, .record = {.kraft_version = version}});
        lone_step(l, (struct raft_event){.type = RAFT_VOTERS_RECORD, .record = {.voters = conf.voters}});
    }
    lone_step(l, (struct raft_event){.type = RAFT_START, .start = {stored, l->log.end}});
    return l;
}
static struct lone *lone_new(int voters_n, const char *log, int64_t start, struct raft_election stored,
                             int16_t version)
{
    return lone_as((struct raft_voter){key_of(0), &places[0], 1, 0, 1}, voters_n, log, start, stored, version,
                   0);
}
static void lone_free(struct lone *l)
{
    raft_free(l->r);
    raft_effects_fini(&l->e);
    free(l);
}
/* Borrowed; NULL: it waits. */
static const struct raft_answer *lone_ask(struct lone *l, struct raft_request q)
{
    l->asked = (struct raft_asked){.request = q};
    lone_step(l, (struct raft_event){.type = RAFT_ASKED, .asked = &l->asked});
    return l->e.answered_n ? &l->e.answered[0]->answer : NULL;
}
/* To what the last step asked a node for. */
static void lone_told(struct lone *l, int32_t id, struct raft_answer a)
{
    uint64_t call = 0;
    for (size_t i = 0; i < l->e.sends_n; i++)
        if (l->e.sends[i].node_id == id) call = l->e.sends[i].id;
    lone_step(l, (struct raft_event){.type = RAFT_ANSWERED, .answered = {call, a}});
}

static const struct raft_election no_leader = {3, -1, {.id = -1}, false},
                                  led_by_1 = {6, 1, {.id = -1}, false};

static struct raft_request vote_of(int id, int32_t epoch, struct raft_point last, bool pre_vote)
{
    return (struct raft_request){
        .api = RAFT_VOTE, .epoch = epoch, .from = key_of(id), .to = key_of(0), .vote = {last, pre_vote}};
}
TEST(a_vote_needs_a_log_that_is_no_shorter)
{
    static const struct {
        int32_t epoch;
        struct raft_point last;
        bool pre_vote;
        int16_t error;
        bool granted;
    } rows[] = {
        {4, {5, 3}, false, KERR_NONE, true},
        {4, {6, 3}, false, KERR_NONE, true},
        {4, {4, 3}, false, KERR_NONE, false},
        {4, {9, 2}, false, KERR_NONE, false}, /* longer, of an older epoch */
        {5, {1, 4}, false, KERR_NONE, true},
        {3, {5, 3}, true, KERR_NONE, true},
        {3, {4, 3}, true, KERR_NONE, false},
        {3, {5, 3}, false, KERR_INVALID_REQUEST, false}, /* records of an epoch that has no leader yet */
        {4, {-1, 3}, false, KERR_INVALID_REQUEST, false},
        {2, {9, 1}, false, KERR_FENCED_LEADER_EPOCH, false},
    };
    for (size_t i = 0; i < ROWS(rows); i++) {
        struct lone *l = lone_new(3, "11223", 0, no_leader, 0);
        const struct raft_answer *a = lone_ask(l, vote_of(1, rows[i].epoch, rows[i].last, rows[i].pre_vote));
        int16_t error = a->error;
        bool granted = a->vote_granted, stored = l->e.persists && l->e.election.voted.id == 1;
        lone_free(l);
        CHECK_INT(error, rows[i].error);
        CHECK_INT(granted, rows[i].granted);
        CHECK_INT(stored, granted && !rows[i].pre_vote);
    }
}
TEST(an_epoch_has_one_vote_also_after_a_restart)
{
    struct lone *l = lone_new(3, "11223", 0, (struct raft_election){4, -1, {.id = -1}, false}, 0);
    lone_ask(l, vote_of(1, 4, (struct raft_point){5, 3}, false));
    struct raft_election stored = l->e.election;
    bool stores = l->e.persists;
    lone_free(l);
    CHECK(stores);
    l = lone_new(3, "11223", 0, stored, 0);
    bool again = lone_ask(l, vote_of(1, 4, (struct raft_point){5, 3}, false))->vote_granted;
    bool other = lone_ask(l, vote_of(2, 4, (struct raft_point){9, 3}, false))->vote_granted;
    struct raft_request q = vote_of(2, 5, (struct raft_point){9, 3}, false);
    q.to.dir = key_of(7).dir;
    int16_t elsewhere = lone_ask(l, q)->error;
    lone_free(l);
    CHECK(again);
    CHECK(!other);
    CHECK_INT(elsewhere, KERR_INVALID_VOTER_KEY);
}
static bool lone_grants(struct lone *l, int id, struct raft_point last)
{
    return lone_ask(l, vote_of(id, 3, last, true))->vote_granted;
}
TEST(a_voter_with_an_empty_log_supports_only_the_longest_of_all)
{
    for (int16_t version = 0; version <= 1; version++) {
        const struct raft_point shorter = {5 + version, 3}, longer = {6 + version, 3};
        struct lone *l = lone_new(3, "", 0, no_leader, version);
        bool early = lone_grants(l, 1, shorter);
        int32_t awaited = l->e.awaited_id;
        bool longest = lone_grants(l, 2, longer), late = lone_grants(l, 1, shorter);
        lone_free(l);
        CHECK(!early && longest && !late);
        CHECK_INT(awaited, 2);
    }
}
TEST(a_first_election_waits_for_every_voter)
{
    const struct raft_point empty = {0, 0};
    for (int16_t version = 0; version <= 1; version++) {
        struct lone *l = lone_new(3, "", 0, no_leader, version);
        bool early = lone_grants(l, 1, empty);
        int32_t awaited = l->e.awaited_id;
        lone_tick(l, 2000);
        lone_told(l, 1, (struct raft_answer){.epoch = 3, .leader_id = -1, .vote_granted = true});
        enum raft_role without = l->s.role;
        bool last = lone_grants(l, 2, empty);
        enum raft_role with = l->s.role;
        lone_free(l);
        CHECK(!early && last);
        CHECK_INT(awaited, -1);
        CHECK_INT(without, RAFT_PROSPECTIVE);
        CHECK_INT(with, RAFT_CANDIDATE);
    }
}
TEST(a_voter_that_restarts_while_it_fills_an_empty_log_still_waits_for_all)
{
    struct lone *l = lone_new(3, "", 0, led_by_1, 0);
    const struct raft_election stored = l->e.election;
    bool persists = l->e.persists;
    lone_free(l);

    l = lone_new(3, "1122", 0, stored, 0);
    bool early = lone_ask(l, vote_of(2, 6, (struct raft_point){5, 3}, true))->vote_granted;
    int32_t awaited = l->e.awaited_id;
    bool longest = lone_ask(l, vote_of(1, 6, (struct raft_point){8, 6}, true))->vote_granted;
    lone_free(l);
    CHECK(persists && !early && longest);
    CHECK_INT(awaited, 1);
}
TEST(a_voter_with_an_empty_log_waits_for_one_that_was_added_since_its_formatting)
{
    struct lone *l = lone_new(3, "", 0, no_leader, 1);
    struct raft_request q = vote_of(1, 4, (struct raft_point){7, 3}, true);
    q.vote.voter_ids[q.vote.voter_ids_n++] = 5;
    lone_grants(l, 2, (struct raft_point){6, 3});
    bool early = lone_ask(l, q)->vote_granted;
    int32_t awaited = l->e.awaited_id;
    q.from.id = 5;
    q.vote.voter_ids_n = 0; /* as in Apache Kafka */
    q.vote.last.offset = 8;
    bool longest = lone_ask(l, q)->vote_granted;
    lone_free(l);
    CHECK(!early && longest);
    CHECK_INT(awaited, 5);
}
/* Another voter with an empty log would elect it, and the two would discard the third one's metadata. */
TEST(a_voter_with_an_empty_log_does_not_run_against_one_with_records)
{
    struct lone *l = lone_new(3, "", 0, no_leader, 0);
    lone_grants(l, 1, (struct raft_point){5, 3});
    lone_tick(l, 2000);
    lone_told(l, 2, (struct raft_answer){.epoch = 3, .leader_id = -1, .vote_granted = true});
    enum raft_role role = l->s.role;
    lone_free(l);
    CHECK_INT(role, RAFT_PROSPECTIVE);
}
/* Else it would write its epoch twice, or vote for a second leader of it. */
TEST(a_leader_that_comes_back_has_resigned)
{
    struct lone *l = lone_new(3, "11223", 0, (struct raft_election){4, 0, {.id = -1}, false}, 0);
    enum raft_role role = l->s.role;
    bool granted = lone_ask(l, vote_of(1, 4, (struct raft_point){9, 3}, false))->vote_granted;
    lone_tick(l, 2000);
    int32_t epoch = l->s.epoch;
    lone_free(l);
    CHECK_INT(role, RAFT_RESIGNED);
    CHECK(!granted);
    CHECK_INT(epoch, 5);
}
TEST(who_stands_has_its_log_on_the_disk)
{
    struct lone *l = lone_new(3, "11223", 0, no_leader, 0);
    l->log.at[l->log.end++].epoch = 3;
    lone_tick(l, 2000);
    enum raft_role before = l->s.role;
    lone_step(l, (struct raft_event){.type = RAFT_LOG_MOVED, .synced = l->log.end});
    enum raft_role after = l->s.role;
    lone_free(l);
    CHECK_INT(before, RAFT_UNATTACHED);
    CHECK_INT(after, RAFT_PROSPECTIVE);
}
TEST(who_hears_from_a_leader_grants_no_pre_vote)
{
    struct lone *l = lone_new(3, "11223", 0, led_by_1, 0);
    struct raft_request q = vote_of(2, 6, (struct raft_point){5, 3}, true);
    bool before = lone_ask(l, q)->vote_granted;
    lone_free(l);
    l = lone_new(3, "11223", 0, led_by_1, 0);
    lone_told(l, 1,
              (struct raft_answer){.epoch = 6, .leader_id = 1, .fetch = {-1, {-1, -1}, {-1, -1}, false}});
    bool after = lone_ask(l, q)->vote_granted;
    lone_free(l);
    CHECK(before);
    CHECK(!after);
}

TEST(the_only_voter_leads_at_once)
{
    struct lone *l = lone_new(1, "11223", 0, no_leader, 0);
    struct raft_status first = l->s;
    bool begins = l->e.append_control && l->e.control.leader_change && !l->e.sends_n;
    lone_append(l, 4);
    struct raft_status then = l->s;
    lone_free(l);
    CHECK_INT(first.role, RAFT_LEADER);
    CHECK_INT(first.epoch, 4);
    CHECK(begins && !first.ready);
    CHECK_INT(first.epoch_start, 5);
    CHECK(then.ready);
    CHECK_INT(then.high_watermark, 6);
}
TEST(a_fetch_is_told_where_the_logs_part)
{
    static const struct {
        int32_t epoch;
        struct raft_point at;
        int16_t error;
        struct raft_point diverging, snapshot;
    } rows[] = {
        {4, {6, 4}, KERR_NONE, {-1, -1}, {-1, -1}},
        {4, {5, 3}, KERR_NONE, {-1, -1}, {-1, -1}},
        {4, {2, 1}, KERR_NONE, {-1, -1}, {-1, -1}},
        {4, {5, 2}, KERR_NONE, {4, 2}, {-1, -1}},
        {4, {9, 3}, KERR_NONE, {5, 3}, {-1, -1}},
        {4, {1, 1}, KERR_NONE, {-1, -1}, {2, 1}},
        {4, {0, 0}, KERR_NONE, {-1, -1}, {2, 1}},
        {4, {5, 5}, KERR_INVALID_REQUEST, {-1, -1}, {-1, -1}},
        {3, {5, 3}, KERR_FENCED_LEADER_EPOCH, {-1, -1}, {-1, -1}},
        {5, {5, 3}, KERR_UNKNOWN_LEADER_EPOCH, {-1, -1}, {-1, -1}},
    };
    struct lone *l = lone_new(1, "11223", 2, no_leader, 0);
    lone_append(l, 4);
    size_t right = 0;
    for (; right < ROWS(rows); right++) {
        const struct raft_answer *a = lone_ask(l, (struct raft_request){.api = RAFT_FETCH,
                                                                        .epoch = rows[right].epoch,
                                                                        .from = key_of(1),
                                                                        .fetch = {rows[right].at, -1, 0}});
        if (a->error != rows[right].error || a->fetch.diverging.offset != rows[right].diverging.offset ||
            a->fetch.diverging.epoch != rows[right].diverging.epoch ||
            a->fetch.snapshot.offset != rows[right].snapshot.offset)
            break;
    }
    lone_free(l);
    CHECK_INT(right, ROWS(rows));
}
TEST(a_fetch_waits_for_records_or_a_higher_watermark)
{
    struct lone *l = lone_new(1, "11223", 0, no_leader, 0);
    lone_append(l, 4);
    struct raft_request q = {.api = RAFT_FETCH, .epoch = 4, .from = key_of(1), .fetch = {{6, 4}, 5, 500}};
    bool higher = lone_ask(l, q) != NULL;
    q.fetch.high_watermark = 6;
    bool waits = !lone_ask(l, q);
    lone_append(l, 4);
    bool records = l->e.answered_n == 1;
    q.fetch.at.offset = q.fetch.high_watermark = 7;
    waits &= !lone_ask(l, q);
    lone_tick(l, 499);
    waits &= !l->e.answered_n;
    lone_tick(l, 500);
    bool late = l->e.answered_n == 1;
    lone_free(l);
    CHECK(higher && waits && records && late);
}

TEST(a_log_is_cut_where_it_parts_from_the_leaders)
{
    static const struct {
        struct raft_point diverging;
        int64_t committed, to;
    } rows[] = {
        {{4, 2}, -1, 4}, {{3, 2}, -1, 3}, {{9, 2}, -1, 4}, /* this log has fewer of that epoch */
        {{7, 4}, -1, 5},                                   /* or none */
        {{0, 0}, -1, 0}, {{4, 2}, 4, 4},  {{3, 2}, 4, -1}, /* what is committed stays */
    };
    for (size_t i = 0; i < ROWS(rows); i++) {
        struct lone *l = lone_new(3, "112235", 0, led_by_1, 0);
        struct raft_answer a = {
            .epoch = 6, .leader_id = 1, .fetch = {rows[i].committed, {-1, -1}, {-1, -1}, false}};
        lone_told(l, 1, a);
        a.fetch.diverging = rows[i].diverging;
        lone_told(l, 1, a);
        int64_t to = l->e.truncate_to;
        l->log.end = to < 0 ? l->log.end : to;
        lone_free(l);
        CHECK_INT(to, rows[i].to);
    }
}

TEST(a_log_is_not_cut_below_its_snapshot)
{
    for (int64_t snapshot = 3; snapshot <= 4; snapshot++) {
        struct lone *l = lone_new(3, "112235", 0, led_by_1, 0);
        l->log.snapshot = snapshot;
        lone_told(l, 1,
                  (struct raft_answer){.epoch = 6, .leader_id = 1, .fetch = {-1, {3, 2}, {-1, -1}, false}});
        int64_t to = l->e.truncate_to;
        l->log.end = to < 0 ? l->log.end : to;
        lone_free(l);
        CHECK_INT(to, snapshot == 3 ? 3 : -1);
    }
}

/* In a quiet cluster, nothing else shows this node that it has caught up. */
TEST(the_leaders_high_watermark_is_a_change_after_a_snapshot_that_reaches_it)
{
    const struct raft_point id = {9, 6}, none = {-1, -1};
    struct lone *l = lone_new(3, "11223", 0, led_by_1, 0);
    lone_told(l, 1, (struct raft_answer){.epoch = 6, .leader_id = 1, .fetch = {9, none, id, false}});
    lone_told(l, 1, (struct raft_answer){.epoch = 6, .leader_id = 1, .snapshot = {id, 100, 0, 100}});
    l->log.start = l->log.end = id.offset;
    l->log.at[id.offset - 1].epoch = id.epoch;
    lone_step(l, (struct raft_event){.type = RAFT_INSTALLED, .synced = id.offset});
    struct raft_status installed = l->s;

    const struct raft_answer quiet = {.epoch = 6, .leader_id = 1, .fetch = {9, none, none, false}};
    lone_told(l, 1, quiet);
    int64_t told = l->s.leader_high_watermark;
    bool first = l->e.changed;
    lone_told(l, 1, quiet);
    bool second = l->e.changed;
    lone_free(l);
    CHECK_INT(installed.high_watermark, 9);
    CHECK_INT(installed.leader_high_watermark, -1);
    CHECK_INT(told, 9);
    CHECK(first);
    CHECK(!second);
}

TEST(a_log_is_not_cut_below_the_commit_mark_that_it_contains)
{
    static const struct {
        struct raft_point mark;
        int64_t to;
    } rows[] = {{{3, 2}, 3}, {{4, 2}, -1}, {{6, 2}, 3}, {{5, 4}, 3}};
    for (size_t i = 0; i < ROWS(rows); i++) {
        lone_mark = rows[i].mark;
        struct lone *l = lone_new(3, "112235", 0, led_by_1, 0);
        lone_mark = (struct raft_point){0};
        lone_told(l, 1,
                  (struct raft_answer){.epoch = 6, .leader_id = 1, .fetch = {-1, {3, 2}, {-1, -1}, false}});
        int64_t to = l->e.truncate_to;
        l->log.end = to < 0 ? l->log.end : to;
        lone_free(l);
        CHECK_INT(to, rows[i].to);
    }
}

TEST(the_founder_of_a_second_quorum_hides_its_epoch_from_the_first)
{
    for (int32_t epoch = 1; epoch <= 9; epoch += 4) {
        struct lone *l = lone_new(1, "11223", 0, (struct raft_election){4, -1, {.id = -1}, false}, 1);
        struct raft_request q = vote_of(1, epoch, (struct raft_point){0}, false);
        q.to.dir = key_of(7).dir;
        const struct raft_answer a = *lone_ask(l, q);
        int32_t after_vote = l->e.rival_id;
        lone_ask(l, (struct raft_request){
                        .api = RAFT_BEGIN_QUORUM_EPOCH, .epoch = epoch, .from = q.from, .to = q.to});
        int32_t after_begin = l->e.rival_id;
        lone_free(l);
        CHECK(a.error == KERR_INVALID_VOTER_KEY && a.epoch == epoch && a.leader_id < 0);
        CHECK(after_vote == -1 && after_begin == 1);
    }
}

static const struct raft_answer nothing_new = {
    .epoch = 6, .leader_id = 1, .fetch = {.diverging = {.offset = -1}, .snapshot = {.offset = -1}}};
TEST(successors_stand_one_after_the_other)
{
    static const struct {
        int order[3];
        int32_t n;
        int64_t ms;
    } rows[] = {
        {{0, 2}, 2, 0}, {{2, 0}, 2, 500}, {{2, 3, 0}, 3, 500}, {{2, 0, 3}, 3, 250}, {{2}, 1, 1000},
    };
    for (size_t i = 0; i < ROWS(rows); i++) {
        struct lone *l = lone_new(3, "11223", 0, led_by_1, 0);
        lone_told(l, 1, nothing_new);
        struct raft_key order[3];
        for (int32_t j = 0; j < rows[i].n; j++) order[j] = key_of(rows[i].order[j]);
        lone_ask(l, (struct raft_request){.api = RAFT_END_QUORUM_EPOCH,
                                          .epoch = 6,
                                          .from = key_of(1),
                                          .to = {.id = -1},
                                          .leader = {&places[1], 1, order, rows[i].n}});
        bool early = false;
        if (rows[i].ms) {
            lone_tick(l, rows[i].ms - 1);
            early = l->s.role != RAFT_FOLLOWER;
            lone_tick(l, rows[i].ms);
        }
        enum raft_role role = l->s.role;
        lone_free(l);
        CHECK(!early);
        CHECK_INT(role, RAFT_PROSPECTIVE);
    }
}
TEST(a_follower_learns_of_a_resignation_from_a_refused_fetch)
{
    struct lone *l = lone_new(3, "11223", 0, led_by_1, 0);
    lone_told(l, 1, (struct raft_answer){.error = KERR_NOT_LEADER_OR_FOLLOWER, .epoch = 6, .leader_id = 1});
    lone_tick(l, 1000); /* half of the fetch timeout */
    enum raft_role role = l->s.role;
    lone_free(l);
    CHECK_INT(role, RAFT_PROSPECTIVE);
}
TEST(a_follower_that_has_just_started_waits_for_no_successor)
{
    for (int heard = 0; heard < 2; heard++) {
        struct lone *l = lone_new(3, "11223", 0, led_by_1, 0);
        if (heard) lone_told(l, 1, nothing_new);
        lone_told(l, 1,
                  (struct raft_answer){.error = KERR_NOT_LEADER_OR_FOLLOWER, .epoch = 6, .leader_id = 1});
        lone_tick(l, 40);
        enum raft_role soon = l->s.role;
        lone_tick(l, 1000);
        enum raft_role later = l->s.role;
        lone_free(l);
        CHECK_INT(soon, heard ? RAFT_FOLLOWER : RAFT_PROSPECTIVE);
        if (heard) CHECK_INT(later, RAFT_PROSPECTIVE);
    }
}
TEST(a_follower_stands_soon_if_a_leader_that_it_has_heard_refuses_connections)
{
    for (int heard = 0; heard < 2; heard++) {
        struct lone *l = lone_new(3, "11223", 0, led_by_1, 0);
        if (heard) lone_told(l, 1, nothing_new);
        lone_told(
            l, 1,
            (struct raft_answer){
                .error = KERR_NETWORK_EXCEPTION, .epoch = -1, .leader_id = -1, .connection_refused = true});
        int32_t ended = l->e.ended_id;
        lone_tick(l, 100);
        enum raft_role role = l->s.role;
        lone_free(l);
        CHECK_INT(ended, heard ? 1 : -1);
        CHECK_INT(role, heard ? RAFT_PROSPECTIVE : RAFT_FOLLOWER);
    }
}
TEST(a_follower_does_not_blame_the_leader_for_its_own_slow_disk)
{
    struct lone *l = lone_new(3, "11223", 0, led_by_1, 0);
    struct raft_answer records = nothing_new;
    records.fetch.has_records = true;
    lone_told(l, 1, records);
    l->log.at[l->log.end++].epoch = 6;
    lone_tick(l, 2500);
    lone_step(l, (struct raft_event){.type = RAFT_LOG_MOVED, .synced = l->log.end});
    enum raft_role synced = l->s.role;
    lone_tick(l, 4500);
    enum raft_role later = l->s.role;
    lone_free(l);
    CHECK_INT(synced, RAFT_FOLLOWER);
    CHECK_INT(later, RAFT_PROSPECTIVE);
}
/* Node 0 of three, in epoch 4. */
static struct lone *lone_leader(int16_t version)
{
    struct lone *l = lone_new(3, "11223", 0, no_leader, version);
    lone_tick(l, 2000);
    lone_told(l, 1, (struct raft_answer){.epoch = 3, .leader_id = -1, .vote_granted = true});
    lone_told(l, 1, (struct raft_answer){.epoch = 4, .leader_id = -1, .vote_granted = true});
    lone_append(l, 4);
    return l;
}
static const struct raft_answer *lone_fetched(struct lone *l, int id, struct raft_point at)
{
    return lone_ask(l, (struct raft_request){
                           .api = RAFT_FETCH, .epoch = 4, .from = key_of(id), .fetch = {at, INT64_MAX, 0}});
}
/* A later leader could lack it all the same (Raft, figure 8). */
TEST(what_older_epochs_wrote_is_not_committed_by_counting)
{
    struct lone *l = lone_leader(0);
    int64_t told = lone_fetched(l, 1, (struct raft_point){5, 3})->fetch.high_watermark;
    int64_t before = l->s.high_watermark;
    lone_fetched(l, 1, (struct raft_point){6, 4});
    int64_t after = l->s.high_watermark;
    lone_free(l);
    CHECK_INT(told, -1);
    CHECK_INT(before, -1);
    CHECK_INT(after, 6);
}
TEST(a_new_observer_takes_the_place_of_silent_ones)
{
    struct lone *l = lone_new(1, "11223", 0, no_leader, 0);
    struct arena a;
    struct raft_replica *v;
    arena_init(&a);
    lone_append(l, 4);
    for (int id = 1; id <= 10000; id++) lone_fetched(l, id, (struct raft_point){5, 3});
    int32_t full = raft_replicas(l->r, l->now, &a, &v);
    l->now = 300000;
    lone_fetched(l, 1, (struct raft_point){5, 3});
    lone_fetched(l, 20000, (struct raft_point){5, 3});
    int32_t later = raft_replicas(l->r, l->now, &a, &v);
    bool right = later == 3 && v[0].is_voter && v[1].key.id == 1 && v[2].key.id == 20000;
    arena_fini(&a);
    lone_free(l);
    CHECK_INT(full, 10000);
    CHECK(right);
}
/* Records that this node has as a leader, {1, 2} being the voters from the second on. */
TEST(a_leader_that_is_removed_does_not_count_itself_and_then_goes)
{
    struct lone *l = lone_leader(1);
    struct raft_voter v[] = {
        {key_of(0), 0, 0, 0, 0}, {key_of(1), &places[1], 1, 0, 1}, {key_of(2), &places[2], 1, 0, 1}};
    struct raft_request q = {
        .api = RAFT_REMOVE_VOTER, .epoch = -1, .from = {.id = -1}, .change = {v[0], true}};
    bool early = lone_ask(l, q)->error == KERR_REQUEST_TIMED_OUT; /* nothing of its epoch is committed */
    lone_fetched(l, 1, (struct raft_point){6, 4});
    struct raft_asked removal = {.request = q};
    lone_step(l, (struct raft_event){.type = RAFT_ASKED, .asked = &removal});
    bool appends = l->e.append_control && l->e.control.voters.n == 2 && !l->e.answered_n;
    l->log.at[l->log.end++].epoch = 4;
    lone_step(l,
              (struct raft_event){.type = RAFT_VOTERS_RECORD, .record = {.offset = 6, .voters = {v + 1, 2}}});
    lone_step(l, (struct raft_event){.type = RAFT_LOG_MOVED, .synced = 7});
    lone_fetched(l, 1, (struct raft_point){7, 4});
    int64_t one = l->s.high_watermark;
    lone_fetched(l, 2, (struct raft_point){7, 4});
    int64_t both = l->s.high_watermark;
    enum raft_role role = l->s.role;
    bool answered = l->e.answered_n == 2 && removal.answer.error == KERR_NONE;
    lone_free(l);
    CHECK(early && appends && answered);
    CHECK_INT(one, 6);
    CHECK_INT(both, 7);
    CHECK_INT(role, RAFT_RESIGNED);
}
/* What an earlier leader changed may come to count yet: any two majorities must have met in this epoch. */
TEST(voters_stay_until_the_leader_has_committed)
{
    struct lone *l = lone_new(3, "11223", 0, led_by_1, 1);
    lone_told(l, 1,
              (struct raft_answer){.epoch = 6, .leader_id = 1, .fetch = {5, {-1, -1}, {-1, -1}, false}});
    int64_t committed = l->s.high_watermark;
    lone_tick(l, 2000);
    lone_told(l, 2, (struct raft_answer){.epoch = 6, .leader_id = -1, .vote_granted = true});
    lone_told(l, 2, (struct raft_answer){.epoch = 7, .leader_id = -1, .vote_granted = true});
    enum raft_role role = l->s.role;
    lone_append(l, 7);
    struct raft_request q = {.api = RAFT_REMOVE_VOTER, .epoch = -1, .from = {.id = -1}};
    q.change.voter.key = key_of(1);
    const struct raft_answer *a = lone_ask(l, q);
    int16_t error = a ? a->error : KERR_NONE;
    lone_free(l);
    CHECK_INT(committed, 5);
    CHECK_INT(role, RAFT_LEADER);
    CHECK_INT(error, KERR_REQUEST_TIMED_OUT);
}
TEST(a_paused_leader_stays_but_is_unsure_until_a_majority_fetches)
{
    struct lone *l = lone_leader(0);
    l->now += 60000;
    lone_step(l, (struct raft_event){.type = RAFT_TICK, .paused_ms = 59500});
    bool stays = l->s.role == RAFT_LEADER, unsure = l->s.sure_until_ms <= l->now;
    lone_fetched(l, 1, (struct raft_point){6, 4});
    bool sure = l->s.sure_until_ms > l->now;
    lone_free(l);
    CHECK(stays && unsure && sure);
}
TEST(a_leader_whom_no_majority_fetches_from_resigns)
{
    struct lone *l = lone_leader(0);
    enum raft_role first = l->s.role;
    l->now = 4000;
    lone_ask(
        l, (struct raft_request){.api = RAFT_FETCH, .epoch = 4, .from = key_of(1), .fetch = {{6, 4}, -1, 0}});
    int64_t committed = l->s.high_watermark;
    lone_tick(l, 6999);
    enum raft_role then = l->s.role;
    lone_tick(l, 7000);
    enum raft_role last = l->s.role;
    bool tells = l->e.sends_n == 2 && l->e.sends[0].request.api == RAFT_END_QUORUM_EPOCH;
    int32_t successor = tells ? l->e.sends[0].request.leader.candidates[0].id : -1;
    lone_free(l);
    CHECK_INT(first, RAFT_LEADER);
    CHECK_INT(committed, 6);
    CHECK_INT(then, RAFT_LEADER);
    CHECK_INT(last, RAFT_RESIGNED);
    CHECK_INT(successor, 1);
}

TEST(changes_of_voters_are_refused_as_kafka_does)
{
    static const struct {
        int voters_n;
        int16_t version;
        bool committed;
        enum raft_api api;
        int id, endpoints_n;
        int16_t error;
    } rows[] = {
        {1, 0, true, RAFT_ADD_VOTER, 1, 1, KERR_UNSUPPORTED_VERSION},
        {1, 1, false, RAFT_ADD_VOTER, 1, 1, KERR_REQUEST_TIMED_OUT},
        {1, 1, true, RAFT_ADD_VOTER, 1, 0, KERR_INVALID_REQUEST},
        {1, 1, true, RAFT_ADD_VOTER, 0, 1, KERR_DUPLICATE_VOTER},
        {1, 1, true, RAFT_REMOVE_VOTER, 1, 0, KERR_VOTER_NOT_FOUND},
        {1, 1, true, RAFT_REMOVE_VOTER, 0, 0, KERR_VOTER_NOT_FOUND}, /* nobody would be left */
        {3, 1, true, RAFT_REMOVE_VOTER, 0, 0, KERR_NOT_LEADER_OR_FOLLOWER},
    };
    for (size_t i = 0; i < ROWS(rows); i++) {
        struct lone *l = lone_new(rows[i].voters_n, "11223", 0, no_leader, rows[i].version);
        if (rows[i].committed && l->s.role == RAFT_LEADER) lone_append(l, 4);
        const struct raft_voter v = {key_of(rows[i].id), &places[1], rows[i].endpoints_n, 0, 1};
        const struct raft_answer *a = lone_ask(
            l,
            (struct raft_request){.api = rows[i].api, .epoch = -1, .from = {.id = -1}, .change = {v, true}});
        int16_t error = a ? a->error : -1;
        lone_free(l);
        CHECK_INT(error, rows[i].error);
    }
}

TEST(a_broker_gives_up_what_it_cannot_use_and_asks_for_it_again)
{
    struct lone *l = lone_as((struct raft_voter){.key = key_of(7)}, 1, "3333", 0,
                             (struct raft_election){3, 0, {.id = -1}, false}, 0, 0);
    struct raft_answer ok = {.epoch = 3, .leader_id = 0};
    ok.fetch.high_watermark = 4;
    ok.fetch.diverging.offset = ok.fetch.snapshot.offset = -1;
    lone_told(l, 0, ok);
    int64_t committed = l->s.high_watermark;
    lone_step(l, (struct raft_event){.type = RAFT_UNSOUND, .unsound = 2});
    int64_t cut = l->e.truncate_to, left = l->s.high_watermark;
    size_t asked = l->e.sends_n;
    l->log.end = 2;
    lone_step(l, (struct raft_event){.type = RAFT_LOG_MOVED, .synced = 2});
    asked += l->e.sends_n;
    lone_tick(l, l->e.deadline_ms);
    int64_t again = l->e.sends_n ? l->e.sends[0].request.fetch.at.offset : -1;
    lone_free(l);
    CHECK_INT(committed, 4);
    CHECK_INT(cut, 2);
    CHECK_INT(left, 2);
    CHECK_INT(asked, 0); /* not at once */
    CHECK_INT(again, 2);
}
TEST(a_broker_forgets_an_epoch_in_which_nobody_leads)
{
    struct lone *l = lone_as((struct raft_voter){.key = key_of(7)}, 1, "33", 0,
                             (struct raft_election){900, 0, {.id = -1}, false}, 0, 0);
    struct raft_answer real = {.epoch = 3, .leader_id = 0, .error = KERR_UNKNOWN_LEADER_EPOCH};
    int32_t followed = l->s.epoch, tries = 0;
    for (; l->s.epoch == 900 && tries < 1000; tries++) {
        if (l->e.sends_n) lone_told(l, 0, real);
        else lone_tick(l, l->e.deadline_ms);
    }
    int32_t then = l->s.epoch;
    bool told = l->e.disbelief, stored = l->e.persists && l->e.election.epoch == 3;
    real.error = KERR_NONE;
    real.fetch.diverging.offset = real.fetch.snapshot.offset = -1;
    lone_told(l, 0, real);
    int32_t leader = l->s.leader_id;
    lone_free(l);
    CHECK_INT(followed, 900);
    CHECK_INT(then, 3);
    CHECK(told && stored);
    CHECK_INT(leader, 0);
    CHECK(tries < 1000);
}
TEST(a_broker_asks_both_its_bootstrap_servers_and_the_voters)
{
    struct lone *l = lone_as((struct raft_voter){.key = key_of(7)}, 1, "33", 0, no_leader, 1, 1);
    int32_t first = l->e.sends[0].node_id;
    lone_told(l, first, (struct raft_answer){.error = KERR_NETWORK_EXCEPTION, .epoch = -1, .leader_id = -1});
    int32_t second = l->e.sends_n ? l->e.sends[0].node_id : first;
    lone_free(l);
    CHECK_INT(min_i64(first, second), -1);
    CHECK_INT(max_i64(first, second), 0);
}

static bool follows_recovered(struct lone *l)
{
    lone_ask(l, (struct raft_request){.api = RAFT_BEGIN_QUORUM_EPOCH,
                                      .epoch = 2 * RAFT_LEAP_MIN,
                                      .from = key_of(2),
                                      .to = {.id = -1},
                                      .leader = {.endpoints = &places[2], .endpoints_n = 1}});
    return l->s.leader_id == 2;
}
TEST(only_a_node_without_a_working_quorum_follows_a_recovered_one)
{
    struct lone *l = lone_leader(1);
    lone_fetched(l, 1, (struct raft_point){6, 4});
    bool leading = follows_recovered(l);
    lone_free(l);
    l = lone_new(3, "11223", 0, led_by_1, 1);
    bool restarted = follows_recovered(l);
    lone_free(l);
    l = lone_new(3, "11223", 0, led_by_1, 1);
    lone_told(l, 1,
              (struct raft_answer){.epoch = 6, .leader_id = 1, .fetch = {5, {-1, -1}, {-1, -1}, false}});
    bool following = follows_recovered(l);
    l->now = 2000;
    bool abandoned = follows_recovered(l);
    lone_free(l);
    CHECK(!leading && !following);
    CHECK(restarted && abandoned);
}
