#include "base/test.h"
#include "quota/doors.h"

TEST_MAIN

static const struct quota_window second = {1000, 11};

static struct ip ip_of(const char *s)
{
    struct ip ip = {{0}};
    if (!ip_parse(slice_cstr(s), &ip)) abort();
    return ip;
}
struct stage {
    struct doors d;
    struct door a, b;
    int64_t wait_ms, pause_ms;
};
static void stage_init(struct stage *t)
{
    const struct door_limits any = {DOOR_ANY, DOOR_ANY};
    *t = (struct stage){.a.limits = any, .b.limits = any};
    doors_init(&t->d, second, 7);
}
static void stage_fini(struct stage *t)
{
    door_fini(&t->a);
    door_fini(&t->b);
    doors_fini(&t->d);
}
static enum door_answer enter(struct stage *t, struct door *o, const char *ip, int64_t now)
{
    struct ip x = ip_of(ip);
    return doors_enter(&t->d, o, &x, now, &t->wait_ms, &t->pause_ms);
}
static void leave(struct stage *t, struct door *o, const char *ip, int64_t now)
{
    struct ip x = ip_of(ip);
    doors_leave(&t->d, o, &x, now);
}

TEST(an_address_has_one_form)
{
    struct ip a = ip_of("10.0.0.1"), b = ip_of("::ffff:10.0.0.1"), c = ip_of("fe80::1%eth0"),
              d = ip_of("fe80::1");
    CHECK(ip_eq(&a, &b) && ip_eq(&c, &d) && !ip_eq(&a, &c));
    CHECK(!ip_parse(slice_cstr("localhost"), &a) && !ip_parse(slice_cstr(""), &a));
    CHECK(!ip_parse(slice_of("1.1.1.1\0x", 9), &a));
}

TEST(there_is_room_until_a_listener_or_all_are_full_and_a_guarded_one_is_only_held_up_by_itself)
{
    struct stage t;
    stage_init(&t);
    t.d.limits.most = 2;
    t.a.limits.most = 1;
    CHECK_INT(enter(&t, &t.a, "1.1.1.1", 0), DOOR_IN);
    CHECK(!doors_room(&t.d, &t.a) && doors_room(&t.d, &t.b));
    CHECK_INT(enter(&t, &t.b, "1.1.1.1", 0), DOOR_IN);
    CHECK(!doors_room(&t.d, &t.b));
    t.b.guarded = true;
    CHECK(doors_room(&t.d, &t.b));
    leave(&t, &t.a, "1.1.1.1", 0);
    CHECK(doors_room(&t.d, &t.a));
    leave(&t, &t.b, "1.1.1.1", 0);
    CHECK_INT(t.d.by_ip.n, 0);
    stage_fini(&t);
}

TEST(an_address_has_as_many_as_it_may_and_exceptions_have_their_own)
{
    struct stage t;
    stage_init(&t);
    t.d.each_ip = 1;
    t.d.exceptions = xcalloc(1, sizeof *t.d.exceptions);
    t.d.exceptions[t.d.exceptions_n++] = (struct door_ip){ip_of("::1"), 2};
    CHECK_INT(enter(&t, &t.a, "1.1.1.1", 0), DOOR_IN);
    CHECK_INT(enter(&t, &t.a, "1.1.1.1", 0), DOOR_CROWDED);
    CHECK_INT(enter(&t, &t.a, "::1", 0), DOOR_IN);
    CHECK_INT(enter(&t, &t.b, "::1", 0), DOOR_IN);
    CHECK_INT(enter(&t, &t.b, "::1", 0), DOOR_CROWDED);
    CHECK_INT(t.d.n, 3);
    leave(&t, &t.a, "1.1.1.1", 0);
    CHECK_INT(enter(&t, &t.a, "1.1.1.1", 0), DOOR_IN);
    stage_fini(&t);
}

/* 10 s are looked at: 20 in them are the 2 a second that are allowed. */
TEST(who_comes_too_fast_pauses_the_listener_or_is_sent_away_if_it_is_one_address)
{
    struct stage t;
    stage_init(&t);
    t.a.limits.rate = 2;
    for (int i = 0; i < 20; i++) {
        CHECK_INT(enter(&t, &t.a, "1.1.1.1", 0), DOOR_IN);
        CHECK_INT(t.pause_ms, 0);
    }
    CHECK_INT(enter(&t, &t.a, "1.1.1.1", 0), DOOR_IN);
    CHECK_INT(t.pause_ms, 500); /* 2.1 a second: 0.1 / 2 * 10 s */
    for (int i = 0; i < 9; i++) enter(&t, &t.a, "1.1.1.1", 0);
    CHECK_INT(t.pause_ms, 1000); /* a window at most */
    struct ip one = ip_of("2.2.2.2");
    doors_limit_ip(&t.d, NULL, 2);
    doors_limit_ip(&t.d, &one, 1);
    for (int i = 0; i < 10; i++) CHECK_INT(enter(&t, &t.b, "2.2.2.2", 0), DOOR_IN);
    CHECK_INT(enter(&t, &t.b, "2.2.2.2", 0), DOOR_HASTY);
    CHECK_INT(t.wait_ms, 1000);
    CHECK_INT(enter(&t, &t.b, "2.2.2.2", 0), DOOR_HASTY); /* those that were sent away do not count */
    CHECK_INT(t.wait_ms, 1000);
    CHECK_INT(enter(&t, &t.b, "3.3.3.3", 0), DOOR_IN);
    CHECK_INT(enter(&t, &t.b, "2.2.2.2", 11000), DOOR_IN); /* all windows are over */
    stage_fini(&t);
}

TEST(addresses_without_connections_are_forgotten_when_their_rate_does_not_matter_any_more)
{
    struct stage t;
    stage_init(&t);
    doors_limit_ip(&t.d, NULL, 5);
    CHECK_INT(enter(&t, &t.a, "1.1.1.1", 0), DOOR_IN);
    leave(&t, &t.a, "1.1.1.1", 1);
    CHECK_INT(t.d.by_ip.n, 1);
    CHECK_INT(enter(&t, &t.a, "2.2.2.2", 20000), DOOR_IN);
    leave(&t, &t.a, "2.2.2.2", 20000);
    CHECK_INT(t.d.by_ip.n, 1);
    stage_fini(&t);
}

TEST(an_address_that_is_refused_too_often_waits_and_others_do_not)
{
    struct stage t;
    struct ip bad = ip_of("1.1.1.1");
    stage_init(&t);
    t.d.refused_rate = 10;
    for (int i = 0; i < 110; i++) { /* as many as all windows have */
        CHECK_INT(enter(&t, &t.a, "1.1.1.1", 0), DOOR_IN);
        doors_refused(&t.d, &t.a, &bad, 0);
        leave(&t, &t.a, "1.1.1.1", 0);
    }
    CHECK_INT(enter(&t, &t.a, "1.1.1.1", 0), DOOR_IN);
    doors_refused(&t.d, &t.a, &bad, 0);
    CHECK_INT(enter(&t, &t.b, "1.1.1.1", 0), DOOR_SUSPECT);
    CHECK_INT(t.wait_ms, 100);
    CHECK_INT(enter(&t, &t.a, "1.1.1.2", 0), DOOR_IN);
    CHECK_INT(t.wait_ms, 0);
    CHECK_INT(enter(&t, &t.b, "1.1.1.1", 100), DOOR_IN);
    t.d.refused_rate = 0;
    doors_refused(&t.d, &t.a, &bad, 100);
    CHECK_INT(enter(&t, &t.b, "1.1.1.1", 100), DOOR_IN);
    stage_fini(&t);
}

TEST(a_node_gets_in_provisionally_where_a_client_is_over_a_limit)
{
    struct stage t;
    struct ip node = ip_of("1.1.1.9");
    stage_init(&t);
    t.a.users = DOOR_BROKERS;
    t.d.nodes = xcalloc(1, sizeof *t.d.nodes);
    t.d.nodes[t.d.nodes_n++].ip = node;
    t.d.limits.most = 1;
    CHECK_INT(enter(&t, &t.a, "1.1.1.1", 0), DOOR_IN);
    CHECK(doors_room(&t.d, &t.a) && !doors_room(&t.d, &t.b));
    CHECK_INT(enter(&t, &t.a, "1.1.1.2", 0), DOOR_FULL);
    CHECK_INT(enter(&t, &t.a, "1.1.1.9", 0), DOOR_PROVISIONAL);
    CHECK_INT(t.d.n, 1);
    t.d.limits.most = DOOR_ANY;
    t.d.each_ip = 0;
    CHECK_INT(enter(&t, &t.a, "1.1.1.9", 0), DOOR_PROVISIONAL);
    CHECK_INT(enter(&t, &t.b, "1.1.1.9", 0), DOOR_CROWDED);
    t.d.each_ip = DOOR_ANY;
    t.d.refused_rate = 1;
    for (int i = 0; i < 20; i++) doors_refused(&t.d, &t.b, &node, 0);
    CHECK_INT(enter(&t, &t.b, "1.1.1.9", 0), DOOR_SUSPECT);
    CHECK_INT(enter(&t, &t.a, "1.1.1.9", 0), DOOR_IN);
    for (int i = 0; i < 20; i++) doors_refused(&t.d, &t.a, &node, 0);
    CHECK_INT(enter(&t, &t.a, "1.1.1.9", 0), DOOR_SUSPECT);
    stage_fini(&t);
}
