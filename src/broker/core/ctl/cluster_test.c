/* Random lives of five brokers and one partition. Beside the controller runs what it is for: records that
 * enough replicas have acknowledged, and which broker has how many of them. */
#include "ctl/recovery.h"
#include "ctl/rig.h"
#include "kp/alter_partition.h"

TEST_MAIN

#define BROKERS 5
#define MIN_ISR 2

struct life {
    struct rig r;
    struct arena arena;
    struct elect e;
    bool elr, unclean;
    int64_t acked, has[BROKERS + 1]; /* records */
    int restarts[BROKERS + 1];       /* a repeated incarnation ID would hide a crash */
    int32_t leader, leader_epoch, partition_epoch;
};

static int32_t any(struct life *x, int32_t n)
{
    return (int32_t)prng_below(&x->r.prng, (uint64_t)n);
}
static struct ids isr_of(const struct image_part *p)
{
    return ids_of(p->isr, p->isr_n);
}
static struct ids replicas_of(const struct image_part *p)
{
    return ids_of(p->replicas, p->replicas_n);
}
static struct ids elr_of(const struct image_part *p)
{
    return ids_of(p->elr, p->elr_n);
}

/* Time for a session passes; of the brokers that live, only this one is silent. */
static void pass(struct life *x, int32_t silent)
{
    x->r.now.ms += RIG_SESSION_MS + 1;
    for (int32_t id = 1; id <= BROKERS; id++)
        if (id != silent && !image_broker(&x->r.im, id)->fenced) (void)rig_beat(&x->r, id, false, false);
}

static void apply(struct life *x)
{
    int rc = rig_apply(&x->r);
    if (rc) printf("  %s\n", x->r.why);
    ASSERT(rc == 0);
}

/* The power fails, or a process ends in order; then it comes back. */
static void restart(struct life *x, int32_t id, bool crash)
{
    int64_t epoch = image_broker(&x->r.im, id)->epoch;
    pass(x, id);
    if (crash) x->has[id] = any(x, (int32_t)x->has[id] + 1);
    int rc = rig_register(&x->r, id, 2 + x->restarts[id]++ % 100, NULL, crash ? -1 : epoch);
    ASSERT(rc == 0);
}

/* The leader proposes an ISR of replicas that have caught up, or thinks they have. */
static void propose(struct life *x)
{
    const struct image_part *p = rig_part(&x->r);
    struct kp_alter_partition_request_partition_data q;
    struct kp_alter_partition_request_broker_state s[BROKERS];
    struct elect_state out;
    int32_t from = p->leader;
    if (from < 0) return;
    kp_alter_partition_request_partition_data_init(&q);
    q.new_isr_with_epochs = s;
    for (int32_t i = 0; i < p->replicas_n; i++) {
        int32_t id = p->replicas[i];
        if (id != from && (p->recovering || !any(x, 3))) continue;
        s[q.new_isr_with_epochs_n++] =
            (struct kp_alter_partition_request_broker_state){id, image_broker(&x->r.im, id)->epoch};
        if (elect_active(&x->r.im, id)) x->has[id] = x->has[from];
    }
    q.leader_epoch = p->leader_epoch;
    q.partition_epoch = p->partition_epoch;
    int rc = ctl_alter_partition(&x->e, image_topic(&x->r.im, slice_cstr("t")), from, &q, &x->r.rs, &out);
    ASSERT(rc == 0 || rc == ERR_INELIGIBLE_REPLICA || rc == ERR_NEW_LEADER_ELECTED);
    ASSERT(rc != ERR_INELIGIBLE_REPLICA || x->r.rs.n == 0);
    apply(x);
}

static void move(struct life *x)
{
    int32_t v[BROKERS], n = 0, want = MIN_ISR + any(x, 2);
    const struct image_topic *t = image_topic(&x->r.im, slice_cstr("t"));
    while (n < want) {
        int32_t id = 1 + any(x, BROKERS);
        if (!ids_have(ids_of(v, n), id)) v[n++] = id;
    }
    int rc = any(x, 4) ? ctl_move_replicas(&x->e, t, 0, v, n, true, &x->r.rs, &x->r.text)
                       : ctl_cancel_move(&x->e, t, 0, &x->r.rs, &x->r.text);
    ASSERT(rc == 0 || x->r.rs.n == 0);
    apply(x);
}

static void step(struct life *x)
{
    const struct image_topic *t = image_topic(&x->r.im, slice_cstr("t"));
    int32_t id = 1 + any(x, BROKERS);

    switch (any(x, 10)) {
    case 0:
        if (image_broker(&x->r.im, id)->fenced) break;
        pass(x, id);
        ASSERT(ctl_fence_late(&x->r.im, &x->r.now, &x->r.rs) == id);
        apply(x);
        break;
    case 1:
        restart(x, id, x->elr && any(x, 2));
        break;
    case 2:
        (void)rig_beat(&x->r, id, false, true);
        break;
    case 3:
    case 4:
        (void)rig_beat(&x->r, id, false, false);
        break;
    case 5:
        move(x);
        break;
    case 6:
        if (elect_leader(&x->e, t, 0, x->unclean && any(x, 2) ? ELECT_UNCLEAN : ELECT_PREFERRED, &x->r.rs))
            ASSERT(x->r.rs.n == 0);
        apply(x);
        break;
    case 7:
        ASSERT(!elect_upkeep(&x->e, x->unclean ? ELECT_UNCLEAN : ELECT_PREFERRED, 9, &x->r.rs));
        apply(x);
        break;
    default:
        propose(x);
    }
}

/* What enough replicas have is acknowledged. */
static void produce(struct life *x)
{
    const struct image_part *p = rig_part(&x->r);
    if (p->leader < 0 || p->isr_n < MIN_ISR) return;
    x->acked++;
    for (int32_t i = 0; i < p->isr_n; i++) x->has[p->isr[i]] = x->acked;
}

static bool once(struct ids s)
{
    for (int32_t i = 0; i < s.n; i++)
        if (ids_have(ids_of(s.v, i), s.v[i])) return false;
    return true;
}

static void check_lists(const struct life *x, const struct image_part *p)
{
    struct ids isr = isr_of(p), all = replicas_of(p), elr = elr_of(p);
    CHECK(all.n >= MIN_ISR && once(all) && once(isr) && once(elr));
    CHECK(ids_cover(all, isr) && ids_cover(all, elr));
    CHECK(ids_cover(all, ids_of(p->adding, p->adding_n)) &&
          ids_cover(all, ids_of(p->removing, p->removing_n)));
    for (int32_t i = 0; i < elr.n; i++) CHECK(!ids_have(isr, elr.v[i]));
    CHECK(x->elr ? elr.n == 0 || isr.n < MIN_ISR : elr.n == 0 && isr.n > 0);
    for (int32_t i = 0; i < isr.n; i++) /* the last one stays where nothing else tells who has the records */
        CHECK(elect_active(&x->r.im, isr.v[i]) || (!x->elr && isr.n == 1 && p->leader < 0));
    CHECK(p->leader == -1 || (ids_have(isr, p->leader) && elect_active(&x->r.im, p->leader)));
}

static void check_epochs(struct life *x, const struct image_part *p)
{
    CHECK(p->leader_epoch >= x->leader_epoch && p->partition_epoch >= x->partition_epoch);
    CHECK(p->leader == x->leader || p->leader_epoch > x->leader_epoch);
    CHECK(p->leader_epoch == x->leader_epoch || p->partition_epoch > x->partition_epoch);
    x->leader = p->leader;
    x->leader_epoch = p->leader_epoch;
    x->partition_epoch = p->partition_epoch;
}

/* Nothing acknowledged is lost, but by a leader that is known for it. */
static void check_records(struct life *x, const struct image_part *p)
{
    if (p->leader < 0) return;
    if (x->has[p->leader] < x->acked) {
        CHECK(p->recovering || x->unclean);
        x->acked = x->has[p->leader];
    }
    for (int32_t id = 1; id <= BROKERS; id++) x->has[id] = min_i64(x->has[id], x->acked);
}

static void live(uint64_t seed)
{
    struct life x = {.elr = seed & 1, .unclean = (seed & 6) == 0, .leader = 1};
    int32_t ids[3] = {1, 2, 3};
    rig_init(&x.r, seed, x.elr);
    rig_brokers(&x.r, BROKERS);
    rig_create(&x.r, ids, 3);
    ctl_set_config(2, slice_cstr("t"), slice_cstr("min.insync.replicas"), slice_cstr("2"), &x.r.rs);
    ctl_set_config(2, slice_cstr("t"), slice_cstr("unclean.leader.election.enable"),
                   slice_cstr(x.unclean ? "true" : "false"), &x.r.rs);
    apply(&x);
    for (int i = 0; i < 400 && !test_failures; i++) {
        arena_init(&x.arena);
        elect_init(&x.e, &x.r.im, &x.r.now, &x.arena);
        produce(&x);
        step(&x);
        const struct image_part *p = rig_part(&x.r);
        check_lists(&x, p);
        check_epochs(&x, p);
        check_records(&x, p);
        arena_fini(&x.arena);
        if (test_failures) printf("  seed %llu, step %d: %s\n", (unsigned long long)seed, i, rig_state(&x.r));
    }
    rig_fini(&x.r);
}

TEST(whatever_happens_to_brokers_no_acknowledged_record_is_lost)
{
    for (uint64_t seed = 0; seed < 300 && !test_failures; seed++) live(test_seed(seed));
}

TEST(two_recoveries_from_one_copy_give_out_different_producer_ids)
{
    int64_t first[2];
    for (int i = 0; i < 2; i++) {
        struct image im;
        struct ctl_records rs;
        char why[IMAGE_WHY_BYTES];
        image_init(&im);
        ctl_records_init(&rs);
        im.next_producer_id = 5000;
        CHECK_INT(ctl_recover(&im, ids_of(NULL, 0), &rs), 0);
        CHECK_INT(image_apply(&im, ctl_record(&rs, 0), 0, why), 0);
        ctl_producer_ids(&im, 1, 1, (struct uuid){.b[15] = (uint8_t)i}, &rs, &first[i]);
        CHECK(first[i] > (int64_t)1 << 32);
        ctl_records_fini(&rs);
        image_fini(&im);
    }
    CHECK(first[0] != first[1]);
}
