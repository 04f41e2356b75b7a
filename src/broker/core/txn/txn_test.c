/* The arrows of txn.h one by one, epochs at their end, and what a crash leaves at each step. */
#include "base/test.h"
#include "txn/txn.h"

TEST_MAIN

struct rig {
    struct txn_shard s;
    struct arena arena;
    struct txn_waiter w;
    int64_t now, next_id;
    int64_t set_ms;             /* by how much the wall clock was set */
    struct batch_pair log[200]; /* what is durable */
    int log_n;
    bool refuses; /* appends */
    bool holds;   /* markers */
    uint64_t held;
    struct txn_marking last;
    int32_t part; /* the first of it */
};

static void step(struct rig *r, struct txn_event *ev);
static void effects(struct rig *r, struct txn_effects *e)
{
    for (size_t i = 0; i < e->appends_n; i++) {
        struct batch_pair p = e->appends[i].record;
        if (!r->refuses)
            r->log[r->log_n++] = (struct batch_pair){
                arena_slice_dup(&r->arena, p.key), p.value.p ? arena_slice_dup(&r->arena, p.value) : p.value};
        struct txn_event ev = {.type = TXN_APPENDED,
                               .appended = {e->appends[i].token, r->refuses ? ERR_NOSPACE : 0}};
        step(r, &ev);
    }
    for (size_t i = 0; i < e->markings_n; i++) {
        r->last = e->markings[i];
        r->part = r->last.n ? r->last.parts[0].index : -1;
        r->held = e->markings[i].token;
        struct txn_event ev = {.type = TXN_MARKED, .marked = e->markings[i].token};
        if (!r->holds) step(r, &ev);
    }
}
static void step(struct rig *r, struct txn_event *ev)
{
    struct txn_effects e;
    ev->now_ms = r->now + r->set_ms;
    ev->mono_ms = r->now;
    ev->new_producer_id = -1;
    txn_effects_init(&e);
    int rc = txn_step(&r->s, ev, &e);
    if (e.wants_id) {
        txn_effects_fini(&e);
        txn_effects_init(&e);
        ev->new_producer_id = r->next_id++;
        rc = txn_step(&r->s, ev, &e);
        if (e.wants_id) abort();
    }
    if (rc) abort();
    effects(r, &e);
    txn_effects_fini(&e);
}
static const struct txn_config config = {.hash_seed = 1,
                                         .timeout_ms_max = 60000,
                                         .id_expire_ms = 1000000,
                                         .expire_check_ms = 100000,
                                         .version = 2};
static void start(struct rig *r)
{
    struct txn_event ev = {.type = TXN_LOADED};
    txn_init(&r->s, &config);
    for (int i = 0; i < r->log_n; i++) {
        struct txn_event one = {.type = TXN_LOAD_RECORD, .record = {r->log[i].key, r->log[i].value}};
        step(r, &one);
    }
    step(r, &ev);
}
static void again(struct rig *r) /* after a crash */
{
    txn_fini(&r->s);
    start(r);
}
static struct rig *rig(void)
{
    struct rig *r = xcalloc(1, sizeof *r);
    r->now = 1000;
    r->next_id = 7;
    arena_init(&r->arena);
    r->w.arena = &r->arena;
    start(r);
    return r;
}
static void end(struct rig *r)
{
    txn_fini(&r->s);
    arena_fini(&r->arena);
    free(r);
}

static const char *told(struct rig *r) /* "error id/epoch" */
{
    return arena_printf(&r->arena, "%d %lld/%d", r->w.error, (long long)r->w.producer_id,
                        r->w.producer_epoch);
}
static const char *init(struct rig *r, int64_t id, int epoch)
{
    struct txn_event ev = {
        .type = TXN_INIT, .waiter = &r->w, .id = slice_cstr("x"), .init = {5000, id, (int16_t)epoch}};
    r->w.error = -99;
    step(r, &ev);
    return told(r);
}
static int add(struct rig *r, int64_t id, int epoch, int part, int version)
{
    const struct txn_part p = {slice_cstr("t"), part};
    struct txn_event ev = {.type = TXN_ADD,
                           .waiter = &r->w,
                           .id = slice_cstr("x"),
                           .add = {id, (int16_t)epoch, &p, 1, false, (int16_t)version}};
    r->w.error = -99;
    step(r, &ev);
    return r->w.error;
}
/* What waits for its turn: error -99 until it is answered. */
struct adds {
    struct txn_waiter w;
    struct txn_part p;
    struct txn_event ev;
};
static void add_later(struct rig *r, struct adds *a, int64_t id, int epoch, int part)
{
    *a = (struct adds){.w = {.arena = &r->arena, .error = -99}, .p = {slice_cstr("t"), part}};
    a->ev = (struct txn_event){.type = TXN_ADD,
                               .waiter = &a->w,
                               .id = slice_cstr("x"),
                               .add = {id, (int16_t)epoch, &a->p, 1, false, 2, true}};
    step(r, &a->ev);
}
static const char *finish(struct rig *r, int64_t id, int epoch, bool commit, int version)
{
    struct txn_event ev = {.type = TXN_END,
                           .waiter = &r->w,
                           .id = slice_cstr("x"),
                           .end = {id, (int16_t)epoch, commit, (int16_t)version}};
    r->w.error = -99;
    step(r, &ev);
    return told(r);
}
static const char *state(struct rig *r)
{
    struct txn_event ev = {.type = TXN_DESCRIBE, .waiter = &r->w, .id = slice_cstr("x")};
    step(r, &ev);
    return r->w.error ? "none" : txn_state_name(r->w.views[0].state);
}

TEST(a_transaction_begins_and_is_committed)
{
    struct rig *r = rig();
    CHECK_STR(state(r), "none");
    CHECK_STR(init(r, -1, -1), "0 7/0");
    CHECK_STR(state(r), "Empty");
    CHECK_INT(add(r, 7, 0, 1, 0), 0);
    CHECK_INT(add(r, 7, 0, 0, 0), 0);
    CHECK_STR(state(r), "Ongoing");
    r->holds = true;
    CHECK_STR(finish(r, 7, 0, true, 0), "0 7/0");
    CHECK_STR(state(r), "PrepareCommit");
    CHECK_INT(r->last.n, 2);
    CHECK(r->last.commit);
    CHECK_INT(add(r, 7, 0, 0, 0), KERR_CONCURRENT_TRANSACTIONS);
    CHECK_STR(init(r, -1, -1), "51 -1/-1");
    struct txn_event ev = {.type = TXN_MARKED, .marked = r->held};
    step(r, &ev);
    CHECK_STR(state(r), "CompleteCommit");
    CHECK_STR(finish(r, 7, 0, true, 0), "0 7/0"); /* asked again */
    CHECK_STR(finish(r, 7, 0, false, 0), "48 -1/-1");
    CHECK_STR(init(r, -1, -1), "0 7/1");
    CHECK_INT(add(r, 7, 0, 0, 0), KERR_PRODUCER_FENCED);
    CHECK_INT(add(r, 8, 1, 0, 0), KERR_INVALID_PRODUCER_ID_MAPPING);
    end(r);
}
TEST(a_coordinator_that_may_be_replaced_confirms_only_what_it_can_write)
{
    struct rig *r = rig();
    r->s.config.replicated = true;
    CHECK_STR(init(r, -1, -1), "0 7/0");
    CHECK_INT(add(r, 7, 0, 0, 0), 0);
    r->refuses = true;
    CHECK_INT(add(r, 7, 0, 0, 0), KERR_COORDINATOR_NOT_AVAILABLE);
    CHECK_INT(add(r, 7, 0, 0, 2), 0); /* its epoch tells which transaction it means */
    r->refuses = false;
    CHECK_INT(add(r, 7, 0, 0, 0), 0);
    CHECK_STR(finish(r, 7, 0, true, 0), "0 7/0");
    r->refuses = true;
    CHECK_STR(finish(r, 7, 0, true, 0), "15 -1/-1");
    r->refuses = false;
    r->last.n = -1;
    CHECK_STR(finish(r, 7, 0, true, 0), "0 7/0");
    again(r);
    CHECK_STR(state(r), "CompleteCommit");
    CHECK_INT(r->last.n, -1); /* no markers were written again */
    end(r);
}
TEST(a_coordinator_that_may_be_replaced_proves_that_nothing_was_begun)
{
    struct rig *r = rig();
    r->s.config.replicated = true;
    init(r, -1, -1);
    add(r, 7, 0, 0, 2);
    CHECK_STR(finish(r, 7, 0, false, 2), "0 7/1");
    r->refuses = true;
    CHECK_STR(finish(r, 7, 1, true, 2), "15 -1/-1");
    r->refuses = false;
    CHECK_INT(add(r, 7, 1, 0, 2), 0);
    CHECK_STR(finish(r, 7, 1, true, 2), "0 7/2");
    CHECK_STR(finish(r, 7, 2, true, 2), "48 -1/-1");
    CHECK_STR(state(r), "CompleteCommit");
    CHECK_INT(add(r, 7, 2, 0, 2), 0);
    end(r);
}
TEST(a_coordinator_that_may_be_replaced_proves_that_it_has_missed_no_epoch_or_id)
{
    struct rig *r = rig();
    r->s.config.replicated = true;
    init(r, -1, -1);
    CHECK_STR(init(r, -1, -1), "0 7/1");
    for (int replaced = 1; replaced >= 0; replaced--) {
        r->refuses = replaced;
        CHECK_INT(add(r, 7, 2, 0, 2), replaced ? KERR_COORDINATOR_NOT_AVAILABLE : KERR_PRODUCER_FENCED);
        CHECK_INT(add(r, 8, 0, 0, 2),
                  replaced ? KERR_COORDINATOR_NOT_AVAILABLE : KERR_INVALID_PRODUCER_ID_MAPPING);
        CHECK_STR(finish(r, 7, 2, true, 2), replaced ? "15 -1/-1" : "90 -1/-1");
        CHECK_STR(finish(r, 8, 0, true, 2), replaced ? "15 -1/-1" : "49 -1/-1");
        CHECK_STR(init(r, 7, 2), replaced ? "15 -1/-1" : "90 -1/-1");
        CHECK_STR(init(r, 8, 0), replaced ? "15 -1/-1" : "90 -1/-1");
    }

    int written_n = r->log_n;
    CHECK_INT(add(r, 7, 0, 0, 2), KERR_PRODUCER_FENCED);
    CHECK_STR(finish(r, 7, 0, true, 2), "90 -1/-1");
    CHECK_INT(r->log_n, written_n);
    again(r);
    CHECK_INT(add(r, 7, 1, 0, 2), 0);
    end(r);
}
TEST(a_timeout_that_was_not_written_fences_nobody)
{
    struct rig *r = rig();
    r->s.config.replicated = true;
    r->s.config.version = 0;
    init(r, -1, -1);
    add(r, 7, 0, 0, 0);
    r->refuses = true;
    r->now += 5000;
    step(r, &(struct txn_event){.type = TXN_TICK});
    CHECK_INT(add(r, 7, 0, 0, 0), KERR_COORDINATOR_NOT_AVAILABLE);
    r->refuses = false;
    CHECK_INT(add(r, 7, 0, 0, 0), KERR_PRODUCER_FENCED);
    r->now += 500;
    step(r, &(struct txn_event){.type = TXN_TICK});
    CHECK_STR(state(r), "CompleteAbort");
    end(r);
}
TEST(a_coordinator_that_may_be_replaced_proves_that_an_id_is_unknown)
{
    struct rig *r = rig();
    struct adds held;
    r->s.config.replicated = true;
    r->refuses = true;
    CHECK_INT(add(r, 7, 0, 0, 2), KERR_COORDINATOR_NOT_AVAILABLE);
    CHECK_STR(finish(r, 7, 0, true, 2), "15 -1/-1");
    r->refuses = false;
    CHECK_INT(add(r, 7, 0, 0, 2), KERR_INVALID_PRODUCER_ID_MAPPING);
    CHECK_STR(finish(r, -1, -1, false, 2), "49 -1/-1");
    CHECK_INT(r->s.txns.n, 0);

    /* While the tombstone is written. */
    struct txn_waiter w = {.arena = &r->arena};
    struct txn_event ev = {.type = TXN_END, .waiter = &w, .id = slice_cstr("x"), .end = {7, 0, true, 2}};
    struct txn_effects e;
    ev.mono_ms = r->now;
    txn_effects_init(&e);
    CHECK_INT(txn_step(&r->s, &ev, &e), 0);
    CHECK_STR(state(r), "none");
    CHECK_STR(init(r, -1, -1), "51 -1/-1");
    add_later(r, &held, -1, -1, 0);
    CHECK_INT(held.w.error, -99);
    r->refuses = true;
    effects(r, &e);
    txn_effects_fini(&e);
    CHECK_INT(held.w.error, KERR_COORDINATOR_NOT_AVAILABLE);
    CHECK_INT(r->s.txns.n, 0);

    r->refuses = false;
    again(r);
    CHECK_STR(state(r), "none");
    CHECK_STR(init(r, -1, -1), "0 7/0");
    end(r);
}
TEST(a_coordinator_that_may_be_replaced_proves_that_a_partition_was_not_added)
{
    struct rig *r = rig();
    const struct txn_part parts[] = {{slice_cstr("t"), 0}, {slice_cstr("t"), 1}};
    struct txn_event ev = {
        .type = TXN_ADD, .waiter = &r->w, .id = slice_cstr("x"), .add = {7, 0, parts, 2, true, 0}};
    r->s.config.replicated = true;
    init(r, -1, -1);
    add(r, 7, 0, 0, 0);
    r->refuses = true;
    step(r, &ev);
    CHECK_INT(r->w.error, KERR_COORDINATOR_NOT_AVAILABLE);
    CHECK(!r->w.part_errors);
    r->refuses = false;
    step(r, &ev);
    CHECK_INT(r->w.error, 0);
    CHECK_INT(r->w.part_errors[0], 0);
    CHECK_INT(r->w.part_errors[1], KERR_TRANSACTION_ABORTABLE);
    end(r);
}
TEST(with_version_2_each_transaction_has_an_epoch)
{
    struct rig *r = rig();
    init(r, -1, -1);
    add(r, 7, 0, 0, 2);
    CHECK_STR(finish(r, 7, 0, true, 2), "0 7/1");
    CHECK_INT(r->last.producer_epoch, 1);
    CHECK_STR(finish(r, 7, 0, true, 2), "0 7/1");    /* the answer was lost */
    CHECK_STR(finish(r, 7, 1, true, 2), "48 -1/-1"); /* nothing was begun */
    CHECK_STR(finish(r, 7, 1, false, 2), "0 7/2");   /* which may be given up */
    CHECK_INT(add(r, 7, 0, 0, 2), KERR_PRODUCER_FENCED);
    CHECK_INT(add(r, 7, 2, 0, 2), 0);
    CHECK_STR(finish(r, 7, 1, false, 2), "90 -1/-1"); /* late: it was about the one before */
    CHECK_STR(state(r), "Ongoing");
    end(r);
}
TEST(another_producer_ends_what_was_begun)
{
    struct rig *r = rig();
    init(r, -1, -1);
    add(r, 7, 0, 0, 0);
    CHECK_STR(init(r, -1, -1), "51 -1/-1");
    CHECK_STR(state(r), "CompleteAbort");
    CHECK(!r->last.commit && r->last.producer_epoch > 0);
    init(r, -1, -1);
    CHECK_INT(r->w.error, 0);
    CHECK(r->w.producer_epoch > 1);
    CHECK_INT(add(r, 7, 0, 0, 0), KERR_PRODUCER_FENCED);
    end(r);
}
TEST(time_ends_what_nobody_ends)
{
    struct rig *r = rig();
    struct txn_event ev = {.type = TXN_TICK};
    init(r, -1, -1);
    add(r, 7, 0, 0, 0);
    r->now += 4999;
    step(r, &ev);
    CHECK_STR(state(r), "Ongoing");
    again(r); /* the record says since when */
    r->now++;
    step(r, &ev);
    CHECK_STR(state(r), "CompleteAbort");
    r->now += 2000000;
    step(r, &ev);
    CHECK_STR(state(r), "none");
    again(r);
    CHECK_STR(state(r), "none");
    end(r);
}
TEST(time_ends_it_though_the_clock_was_set_back)
{
    struct rig *r = rig();
    init(r, -1, -1);
    CHECK_INT(add(r, 7, 0, 0, 2), 0);
    r->set_ms = -1800000;
    again(r);
    r->now += 5000;
    struct txn_event ev = {.type = TXN_TICK};
    step(r, &ev);
    CHECK_STR(state(r), "CompleteAbort");
    CHECK_STR(finish(r, 7, 0, true, 2), "90 -1/-1");
    end(r);
}
TEST(who_goes_on_after_an_error_keeps_its_place)
{
    struct rig *r = rig();
    CHECK_STR(init(r, -1, -1), "0 7/0");
    CHECK_STR(init(r, 7, 0), "0 7/1");
    CHECK_STR(init(r, 7, 0), "0 7/1"); /* asked again */
    again(r);
    CHECK_STR(init(r, 7, 0), "0 7/1");
    CHECK_STR(init(r, -1, -1), "0 7/2"); /* somebody else */
    CHECK_STR(init(r, 7, 1), "90 -1/-1");
    again(r);
    CHECK_STR(init(r, 7, 1), "90 -1/-1");
    CHECK_STR(init(r, 9, 2), "90 -1/-1");
    end(r);
}
TEST(epochs_run_out_and_a_new_id_goes_on)
{
    struct rig *r = rig();
    init(r, -1, -1);
    for (int i = 1; i < INT16_MAX; i++) {
        r->log_n = 0;
        init(r, -1, -1);
    }
    CHECK_STR(told(r), "0 7/32766");
    struct txn_shard *s = &r->s;
    CHECK_INT(s->txns.n, 1);
    add(r, 7, 32766, 0, 2);
    CHECK_STR(finish(r, 7, 32766, true, 2), "0 8/0");
    CHECK_INT(r->last.producer_epoch, 32767);
    CHECK_STR(finish(r, 7, 32766, true, 2), "0 8/0");
    CHECK_STR(init(r, 7, 32766), "0 8/0"); /* it may not know yet */
    CHECK_STR(init(r, 8, 0), "0 8/1");
    end(r);
}
TEST(what_is_prepared_is_completed_after_a_crash)
{
    for (int commit = 0; commit < 2; commit++) {
        struct rig *r = rig();
        init(r, -1, -1);
        add(r, 7, 0, 3, 0);
        r->holds = true;
        finish(r, 7, 0, commit, 0);
        again(r);
        CHECK_STR(state(r), commit ? "PrepareCommit" : "PrepareAbort");
        CHECK_INT(r->last.n, 1);
        CHECK_INT(r->part, 3);
        r->holds = false;
        again(r);
        CHECK_STR(state(r), commit ? "CompleteCommit" : "CompleteAbort");
        end(r);
    }
}
TEST(a_full_disk_is_not_asked_again_at_once)
{
    struct rig *r = rig();
    struct txn_event ev = {.type = TXN_TICK};
    init(r, -1, -1);
    add(r, 7, 0, 0, 0);
    r->refuses = true;
    r->now += 5000;
    step(r, &ev);
    CHECK_STR(state(r), "Ongoing");
    CHECK(heap_first_key(&r->s.timers) > r->now);
    r->refuses = false;
    r->now += 500;
    step(r, &ev);
    CHECK_STR(state(r), "CompleteAbort");
    end(r);
}
TEST(a_record_that_cannot_be_written_changes_nothing)
{
    struct rig *r = rig();
    struct txn_event ev = {.type = TXN_TICK};
    init(r, -1, -1);
    r->refuses = true;
    CHECK_INT(add(r, 7, 0, 0, 0), KERR_COORDINATOR_NOT_AVAILABLE);
    CHECK_STR(state(r), "Empty");
    r->refuses = false;
    add(r, 7, 0, 0, 0);
    r->holds = true;
    finish(r, 7, 0, true, 0);
    r->refuses = true;
    struct txn_event marked = {.type = TXN_MARKED, .marked = r->held};
    step(r, &marked);
    CHECK_STR(state(r), "PrepareCommit");
    r->refuses = false;
    r->now += 500;
    step(r, &ev);
    CHECK_STR(state(r), "CompleteCommit");
    end(r);
}

TEST(what_waits_for_the_end_of_a_transaction_is_one_change)
{
    struct rig *r = rig();
    struct adds a[3], late;
    CHECK_STR(init(r, -1, -1), "0 7/0");
    CHECK_INT(add(r, 7, 0, 0, 2), 0);
    r->holds = true;
    CHECK_STR(finish(r, 7, 0, true, 2), "0 7/1");
    for (int i = 0; i < 3; i++) add_later(r, &a[i], 7, i == 2 ? 0 : 1, i); /* the last is of the past */
    for (int i = 0; i < 3; i++) CHECK_INT(a[i].w.error, -99);
    int before = r->log_n;
    struct txn_event ev = {.type = TXN_MARKED, .marked = r->held};
    step(r, &ev);
    CHECK_INT(a[0].w.error, 0);
    CHECK_INT(a[1].w.error, 0);
    CHECK_INT(a[2].w.error, KERR_PRODUCER_FENCED);
    CHECK_INT(r->log_n, before + 2); /* the end, and the two */
    CHECK_STR(state(r), "Ongoing");
    CHECK_INT(r->w.views->parts_n, 2);
    CHECK_STR(finish(r, 7, 1, true, 2), "0 7/2");
    add_later(r, &late, 7, 2, 5); /* these markers take too long */
    r->now += 1000;
    ev = (struct txn_event){.type = TXN_TICK};
    step(r, &ev);
    CHECK_INT(late.w.error, KERR_CONCURRENT_TRANSACTIONS);
    add_later(r, &late, 7, 2, 6); /* the next one does not hold up its connection again */
    CHECK_INT(late.w.error, KERR_CONCURRENT_TRANSACTIONS);
    end(r);
}
