#include "ctl/replicas.h"
#include "ctl/rig.h"
#include "kp/alter_partition.h"

TEST_MAIN

/* A topic on brokers 1, 2 and 3, of five. */
static void begin(struct rig *r, struct arena *a, struct elect *e)
{
    int32_t ids[3] = {1, 2, 3};
    rig_init(r, 1, true);
    rig_brokers(r, 5);
    rig_create(r, ids, 3);
    arena_init(a);
    elect_init(e, &r->im, &r->now, a);
}
static void end(struct rig *r, struct arena *a)
{
    arena_fini(a);
    rig_fini(r);
}
static const struct image_topic *topic(struct rig *r)
{
    return image_topic(&r->im, slice_cstr("t"));
}

struct proposal {
    int32_t from;
    int32_t isr[4];                                      /* 0: the end */
    int32_t leader_epoch, partition_epoch, broker_epoch; /* relative to what they are */
    int8_t recovering;
    int expect;
};
static int propose(struct rig *r, const struct elect *e, const struct proposal *x, struct elect_state *out)
{
    const struct image_part *p = rig_part(r);
    struct kp_alter_partition_request_partition_data q;
    struct kp_alter_partition_request_broker_state s[4];
    kp_alter_partition_request_partition_data_init(&q);
    q.new_isr_with_epochs = s;
    for (int i = 0; i < 4 && x->isr[i]; i++) {
        const struct image_broker *b = image_broker(&r->im, x->isr[i]);
        s[q.new_isr_with_epochs_n++] =
            (struct kp_alter_partition_request_broker_state){x->isr[i], b ? b->epoch + x->broker_epoch : -1};
    }
    q.leader_epoch = p->leader_epoch + x->leader_epoch;
    q.partition_epoch = p->partition_epoch + x->partition_epoch;
    q.leader_recovery_state = x->recovering;
    int rc = ctl_alter_partition(e, topic(r), x->from, &q, &r->rs, out);
    int applied = rig_apply(r);
    return applied ? applied : rc;
}

TEST(an_isr_is_taken_from_the_leader_that_knows_how_things_stand)
{
    static const struct proposal cases[] = {
        {1, {1, 2}, 1, 0, 0, 0, ERR_NOT_CONTROLLER},
        {1, {1, 2}, 0, 1, 0, 0, ERR_NOT_CONTROLLER},
        {1, {1, 2}, -1, 0, 0, 0, ERR_FENCED_LEADER_EPOCH},
        {2, {1, 2}, 0, 0, 0, 0, ERR_INVALID_REQUEST}, /* it does not lead */
        {1, {1, 2}, 0, -1, 0, 0, ERR_INVALID_UPDATE_VERSION},
        {1, {1, 4}, 0, 0, 0, 0, ERR_INVALID_REQUEST}, /* no replica */
        {1, {1, 1}, 0, 0, 0, 0, ERR_INVALID_REQUEST},
        {1, {2, 3}, 0, 0, 0, 0, ERR_INVALID_REQUEST}, /* without itself */
        {1, {0}, 0, 0, 0, 0, ERR_INVALID_REQUEST},
        {1, {1, 2, 3, 4}, 0, 0, 0, 0, ERR_INVALID_REQUEST},
        {1, {1}, 0, 0, 0, 1, ERR_INVALID_REQUEST}, /* it has recovered before */
        {1, {1}, 0, 0, 0, 7, ERR_INVALID_REQUEST},
        {1, {1, 2}, 0, 0, 1, 0, ERR_INELIGIBLE_REPLICA}, /* another epoch of the broker */
        {1, {1, 2}, 0, 0, 0, 0, 0},
    };
    struct rig r;
    struct arena a;
    struct elect e;
    begin(&r, &a, &e);
    for (int i = 0; i < 2; i++) { /* epochs begin above 0, so that there are older ones */
        struct proposal x = {1, {1, 2, i ? 3 : 0}, 0, 0, 0, 0, 0};
        struct elect_state s;
        CHECK_INT(propose(&r, &e, &x, &s), 0);
        CHECK_INT(s.partition_epoch, i + 1);
        CHECK_INT(s.isr.n, 2 + i);
    }
    for (size_t i = 0; i < NELEMS(cases); i++) {
        struct elect_state s;
        int rc = propose(&r, &e, &cases[i], &s);
        if (rc != cases[i].expect) printf("  case %zu\n", i);
        CHECK_INT(rc, cases[i].expect);
        CHECK_INT(rig_part(&r)->partition_epoch, rc ? 2 : 3);
    }
    struct elect_state s;
    struct proposal same = {1, {1, 2}, 0, 0, 0, 0, 0};
    CHECK_INT(propose(&r, &e, &same, &s), 0); /* nothing changes, no epoch either */
    CHECK_INT(s.partition_epoch, 3);
    CHECK_INT(s.leader, 1);
    (void)rig_beat(&r, 3, true, false);
    struct proposal fenced = {1, {1, 2, 3}, 0, 0, 0, 0, 0};
    CHECK_INT(propose(&r, &e, &fenced, &s), ERR_INELIGIBLE_REPLICA);
    end(&r, &a);
}

/* Moves the partition to these brokers; 0 ends the list. */
static int move(struct rig *r, const struct elect *e, int32_t a, int32_t b, int32_t c, bool resize)
{
    int32_t ids[3] = {a, b, c}, n = 3;
    while (n && !ids[n - 1]) n--;
    strbuf_reset(&r->text);
    int rc = ctl_move_replicas(e, topic(r), 0, ids, n, resize, &r->rs, &r->text);
    int applied = rig_apply(r);
    return applied ? applied : rc;
}

TEST(a_partition_moves_when_its_new_replicas_are_in_sync)
{
    struct rig r;
    struct arena a;
    struct elect e;
    struct elect_state s;
    begin(&r, &a, &e);
    CHECK_INT(move(&r, &e, 4, 5, 2, false), 0);
    CHECK_STR(rig_state(&r), "leader 1 isr 1,2,3 replicas 4,5,2,1,3 adding 4,5 removing 1,3");
    int32_t epoch = rig_part(&r)->leader_epoch;
    struct proposal one = {1, {1, 2, 3, 4}, 0, 0, 0, 0, 0}, all = {1, {1, 2, 4, 5}, 0, 0, 0, 0, 0};
    CHECK_INT(propose(&r, &e, &one, &s), 0);
    CHECK_STR(rig_state(&r), "leader 1 isr 1,2,3,4 replicas 4,5,2,1,3 adding 4,5 removing 1,3");
    CHECK_INT(propose(&r, &e, &all, &s), ERR_NEW_LEADER_ELECTED);
    CHECK_STR(rig_state(&r), "leader 4 isr 2,4,5 replicas 4,5,2");
    CHECK_INT(rig_part(&r)->leader_epoch, epoch + 1);
    CHECK(uuid_eq(rig_part(&r)->dirs[0], rig_id(4, 200)) && uuid_eq(rig_part(&r)->dirs[2], rig_id(2, 200)));
    end(&r, &a);
}

TEST(a_move_waits_for_who_comes_and_not_for_who_was_there)
{
    struct rig r;
    struct arena a;
    struct elect e;
    struct elect_state s;
    begin(&r, &a, &e);
    struct proposal shrink = {1, {1, 3}, 0, 0, 0, 0, 0}, one = {1, {1, 3, 4}, 0, 0, 0, 0, 0};
    CHECK_INT(propose(&r, &e, &shrink, &s), 0);
    CHECK_INT(move(&r, &e, 1, 2, 4, false), 0);
    CHECK_INT(propose(&r, &e, &one, &s), 0); /* 2 is behind, as it was before */
    CHECK_STR(rig_state(&r), "leader 1 isr 1,4 replicas 1,2,4");
    CHECK_INT(move(&r, &e, 1, 2, 0, true), 0); /* fewer than there were: all of them are to be in sync */
    CHECK_STR(rig_state(&r), "leader 1 isr 1,4 replicas 1,2,4 removing 4");
    struct proposal all = {1, {1, 2, 4}, 0, 0, 0, 0, 0};
    CHECK_INT(propose(&r, &e, &all, &s), 0);
    CHECK_STR(rig_state(&r), "leader 1 isr 1,2 replicas 1,2");
    end(&r, &a);
}

TEST(a_new_replica_that_led_last_is_never_dropped_and_elected_empty)
{
    struct rig r;
    struct arena a;
    struct elect e;
    struct elect_state s;
    begin(&r, &a, &e);
    CHECK_INT(move(&r, &e, 4, 5, 3, false), 0);
    CHECK_INT(propose(&r, &e, &(struct proposal){.from = 1, .isr = {1, 4}}, &s), 0);
    rig_beat(&r, 1, true, false);
    rig_beat(&r, 4, true, false);
    CHECK_INT(ctl_cancel_move(&e, topic(&r), 0, &r.rs, &r.text), ERR_INVALID_REPLICA_ASSIGNMENT);
    r.now.ms += RIG_SESSION_MS + 1;
    for (int32_t id = 1; id <= 4; id += 3)
        CHECK_INT(rig_register(&r, id, 2, NULL, -1), 0); /* after a crash */
    CHECK(rig_part(&r)->leader < 0 && !rig_part(&r)->elr_n && rig_part(&r)->last_elr_n == 1);
    CHECK_INT(ctl_cancel_move(&e, topic(&r), 0, &r.rs, &r.text), ERR_INVALID_REPLICA_ASSIGNMENT);
    CHECK_INT(move(&r, &e, 1, 2, 5, false), 0);
    CHECK(ids_have(ids_of(rig_part(&r)->replicas, rig_part(&r)->replicas_n), 4));

    /* An earlier version may have dropped it. */
    static const int32_t old[] = {1, 2, 3};
    struct elect_wish w = {ELECT_WISH};
    w.replicas = ids_of(old, 3);
    w.adding = w.removing = ids_of(old, 0);
    CHECK(elect_put(&e, topic(&r), 0, &w, &r.rs, NULL));
    CHECK_INT(rig_apply(&r), 0);
    CHECK_INT(move(&r, &e, 1, 2, 4, false), 0);
    rig_beat(&r, 4, false, false);
    CHECK(elect_active(&r.im, 4) && rig_part(&r)->leader < 0);
    end(&r, &a);
}

TEST(a_move_can_be_changed_and_taken_back)
{
    struct rig r;
    struct arena a;
    struct elect e;
    struct elect_state s;
    begin(&r, &a, &e);
    CHECK_INT(ctl_cancel_move(&e, topic(&r), 0, &r.rs, &r.text), ERR_NO_REASSIGNMENT_IN_PROGRESS);
    CHECK_INT(move(&r, &e, 1, 2, 4, false), 0);
    CHECK_STR(rig_state(&r), "leader 1 isr 1,2,3 replicas 1,2,4,3 adding 4 removing 3");
    CHECK_INT(move(&r, &e, 1, 2, 5, false), 0); /* elsewhere after all */
    CHECK_STR(rig_state(&r), "leader 1 isr 1,2,3 replicas 1,2,5,3 adding 5 removing 3");
    CHECK_INT(ctl_cancel_move(&e, topic(&r), 0, &r.rs, &r.text), 0);
    CHECK_INT(rig_apply(&r), 0);
    CHECK_STR(rig_state(&r), "leader 1 isr 1,2,3 replicas 1,2,3");
    end(&r, &a);
    begin(&r, &a, &e);
    CHECK_INT(move(&r, &e, 1, 2, 4, false), 0);
    CHECK_INT(move(&r, &e, 1, 2, 3, false), 0); /* back, in other words */
    CHECK_STR(rig_state(&r), "leader 1 isr 1,2,3 replicas 1,2,3");
    CHECK_INT(move(&r, &e, 1, 4, 0, false), ERR_INVALID_REPLICATION_FACTOR);
    CHECK_STR(strbuf_cstr(&r.text), "The replication factor is changed from 3 to 2");
    CHECK_INT(move(&r, &e, 3, 2, 0, true), 0); /* both are in sync: at once */
    CHECK_STR(rig_state(&r), "leader 3 isr 2,3 replicas 3,2");
    CHECK_INT(move(&r, &e, 3, 3, 0, true), ERR_INVALID_REPLICA_ASSIGNMENT);
    CHECK_INT(move(&r, &e, 3, 9, 0, true), ERR_INVALID_REPLICA_ASSIGNMENT);
    CHECK_INT(move(&r, &e, 0, 0, 0, true), ERR_INVALID_REPLICA_ASSIGNMENT);
    CHECK_INT(move(&r, &e, 4, 0, 0, true), 0);
    struct proposal only_new = {3, {3, 4}, 0, 0, 0, 0, 0};
    CHECK_INT(propose(&r, &e, &only_new, &s), ERR_NEW_LEADER_ELECTED);
    CHECK_STR(rig_state(&r), "leader 4 isr 4 replicas 4");
    end(&r, &a);
}

TEST(a_replica_lies_where_its_broker_says)
{
    struct rig r;
    struct arena a;
    struct elect e;
    begin(&r, &a, &e);
    CHECK_INT(ctl_replica_dir(&e, topic(&r), 0, 4, rig_id(4, 200), &r.rs), ERR_NOT_LEADER_OR_FOLLOWER);
    CHECK_INT(ctl_replica_dir(&e, topic(&r), 1, 1, rig_id(1, 200), &r.rs), ERR_UNKNOWN_TOPIC_OR_PARTITION);
    CHECK_INT(ctl_replica_dir(&e, topic(&r), 0, 1, rig_id(1, 200), &r.rs), 0);
    CHECK_INT(r.rs.n, 0);                                                      /* known */
    CHECK_INT(ctl_replica_dir(&e, topic(&r), 0, 1, rig_id(1, 201), &r.rs), 0); /* a directory that is lost */
    CHECK_INT(rig_apply(&r), 0);
    CHECK_STR(rig_state(&r), "leader 2 isr 2,3 replicas 1,2,3");
    CHECK(uuid_eq(rig_part(&r)->dirs[0], rig_id(1, 201)));
    end(&r, &a);
}
