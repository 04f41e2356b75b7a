/* The catalog and the decisions. A number in a test's name is that of an issue of Apache Kafka. */
#include "tier/plan.h"
#include "base/prng.h"
#include "base/test.h"

TEST_MAIN

#define EPOCHS(...)                                                                                          \
    (const struct tiered_epoch[]){__VA_ARGS__}, (int32_t)NELEMS(((const struct tiered_epoch[]){__VA_ARGS__}))

static struct tier_catalog catalog;

static struct uuid id_of(int n)
{
    return (struct uuid){{(uint8_t)n, (uint8_t)(n >> 8), 1}};
}

static void become(int n, enum tiered_state state)
{
    tier_catalog_apply(&catalog, &(struct tiered_event){
                                     .kind = TIERED_EVENT_UPDATE, .id.segment = id_of(n), .state = state});
}

/* It has ten bytes for each offset, and its end offset is its newest time. */
static void start(int n, int64_t end, const struct tiered_epoch *epochs, int32_t epochs_n)
{
    tier_catalog_apply(&catalog,
                       &(struct tiered_event){.id = {.topic = slice_cstr("t"), .segment = id_of(n)},
                                              .start_offset = epochs[0].start_offset,
                                              .end_offset = end,
                                              .max_time_ms = end,
                                              .bytes = (int32_t)(10 * (end + 1 - epochs[0].start_offset)),
                                              .epochs = epochs,
                                              .epochs_n = epochs_n});
}

static void copy(int n, int64_t end, const struct tiered_epoch *epochs, int32_t epochs_n)
{
    start(n, end, epochs, epochs_n);
    become(n, TIERED_COPY_FINISHED);
}

static struct tier_view view(int64_t local_start, int64_t end, const struct tiered_epoch *epochs, int32_t n)
{
    tier_catalog_clear(&catalog);
    return (struct tier_view){&catalog, epochs, n,    0, local_start, end, 10 * (end - local_start),
                              -1,       -1,     1000, 0};
}

static bool is_due(const struct tier_view *v, int n)
{
    return tier_is_due(v, tier_catalog_find(&catalog, id_of(n)), NULL);
}

TEST(only_kafkas_transitions_count)
{
    struct tier_view v = view(0, 10, EPOCHS({0, 0}));
    become(1, TIERED_COPY_FINISHED);
    CHECK_INT(catalog.n, 0);
    start(1, 9, EPOCHS({0, 0}));
    start(1, 9, EPOCHS({0, 0}));
    become(1, TIERED_DELETE_FINISHED);
    CHECK_INT(catalog.n, 1);
    become(1, TIERED_DELETE_STARTED);
    become(1, TIERED_COPY_FINISHED);
    CHECK_INT(tier_covered_to(&v, 0), 0);
    become(1, TIERED_DELETE_FINISHED);
    CHECK_INT(catalog.n + (size_t)catalog.totals[TIERED_DELETE_STARTED].bytes, 0);
}

TEST(bytes_that_are_local_and_remote_or_in_two_segments_count_once_20732)
{
    struct tier_view v = view(25, 50, EPOCHS({0, 0}));
    copy(1, 9, EPOCHS({0, 0}));
    copy(2, 19, EPOCHS({0, 10}));
    copy(3, 22, EPOCHS({0, 12}));
    copy(4, 39, EPOCHS({0, 20}));
    v.retention_bytes = 401;
    CHECK_INT(tier_retained_start(&v), 0);
    v.retention_bytes = 350;
    CHECK_INT(tier_retained_start(&v), 10);
    v.retention_bytes = 250;
    CHECK_INT(tier_retained_start(&v), 25);
}

TEST(unfinished_copies_do_not_count_and_are_due_17062)
{
    struct tier_view v = view(20, 30, EPOCHS({0, 0}));
    const struct uuid own = id_of(3);
    copy(1, 9, EPOCHS({0, 0}));
    start(2, 19, EPOCHS({0, 10}));
    start(3, 19, EPOCHS({0, 10}));
    v.retention_bytes = 150;
    CHECK_INT(tier_retained_start(&v), 0);
    CHECK(is_due(&v, 2) && !tier_is_due(&v, tier_catalog_find(&catalog, own), &own));
}

TEST(nothing_usable_is_due_before_the_start_has_passed_it_15351_15168)
{
    struct tier_view v = view(30, 40, EPOCHS({0, 0}));
    copy(1, 19, EPOCHS({0, 0}));
    copy(2, 14, EPOCHS({0, 5}));
    copy(3, 29, EPOCHS({0, 15}));
    v.retention_ms = 975;
    CHECK(!is_due(&v, 1) && !is_due(&v, 2));
    CHECK_INT(v.start_offset = tier_retained_start(&v), 20);
    CHECK(is_due(&v, 1) && is_due(&v, 2) && !is_due(&v, 3) && tier_start_pending(&v));
    become(1, TIERED_DELETE_STARTED);
    become(2, TIERED_DELETE_STARTED);
    CHECK_INT(tier_recovered_start(&v), 20);
    v.start_offset = 0;
    CHECK_INT(tier_recovered_start(&v), 15);
    become(3, TIERED_DELETE_STARTED);
    CHECK_INT(tier_recovered_start(&v), 30);
}

TEST(a_segment_is_usable_up_to_where_an_unclean_election_cut_it)
{
    struct tier_view v = view(15, 40, EPOCHS({0, 0}, {1, 8}, {4, 15}));
    copy(1, 19, EPOCHS({0, 0}, {1, 8}, {2, 17}));
    copy(2, 29, EPOCHS({2, 20}));
    CHECK_INT(tier_covered_to(&v, 0), 15);
    CHECK(!is_due(&v, 2));
    v.retention_ms = 1;
    CHECK(is_due(&v, 2) && !is_due(&v, 1));
    struct tier_seed seed = tier_seed_for(&catalog, 14, 1);
    CHECK(seed.last == catalog.v && !seed.base && !tier_seed_for(&catalog, 25, 4).last);
    copy(3, 9, EPOCHS({0, 2}, {1, 8}));
    CHECK_INT(tier_seed_for(&catalog, 14, 1).base->end_offset, 9);
}

TEST(compaction_may_move_the_start_of_an_epoch)
{
    struct tier_view v = view(30, 40, EPOCHS({0, 0}, {1, 5}, {2, 19}, {3, 22}));
    copy(1, 9, EPOCHS({0, 0}, {1, 8}));
    copy(2, 19, EPOCHS({1, 10}, {2, 15}));
    copy(3, 29, EPOCHS({3, 20}));
    CHECK_INT(tier_covered_to(&v, 0), 30);
    CHECK_INT(tier_time_floor(&v, 12), 10);
    CHECK_INT(tier_max_time(&v), 29);
}

TEST(a_forgotten_start_comes_back_only_as_far_as_deletions_are_known)
{
    struct tier_view v = view(40, 50, EPOCHS({0, 0}));
    copy(1, 39, EPOCHS({0, 30}));
    start(2, 29, EPOCHS({0, 0}));
    become(2, TIERED_DELETE_STARTED); /* an abandoned copy */
    CHECK_INT(tier_recovered_start(&v), 0);
    CHECK_INT(tier_accounted_to(&catalog, 0), 0);

    copy(3, 9, EPOCHS({0, 0}));
    become(3, TIERED_DELETE_STARTED);
    become(3, TIERED_DELETE_FINISHED);
    CHECK_INT(tier_recovered_start(&v), 10);
    CHECK_INT(tier_accounted_to(&catalog, 0), 10);

    v.former_start_offset = 35;
    CHECK_INT(tier_recovered_start(&v), 30);
    CHECK_INT(tier_accounted_to(&catalog, 30), 40);
}

TEST(the_start_passes_what_a_rival_leader_has_deleted)
{
    struct tier_view v = view(40, 50, EPOCHS({0, 0}, {2, 5}));
    copy(1, 19, EPOCHS({0, 0}, {2, 5}));
    copy(2, 39, EPOCHS({2, 20}));
    copy(3, 24, EPOCHS({1, 15}));
    copy(4, 29, EPOCHS({0, 2}, {1, 5}));
    become(1, TIERED_DELETE_STARTED);
    CHECK_INT(tier_recovered_start(&v), 20);
    CHECK_INT(tier_covered_to(&v, 20), 40);
}

TEST(the_deletion_of_a_foreign_segment_does_not_move_the_start)
{
    struct tier_view v = view(40, 50, EPOCHS({0, 0}, {2, 5}));
    copy(1, 29, EPOCHS({0, 0}, {1, 5}));
    copy(2, 39, EPOCHS({2, 5}));
    copy(3, 19, EPOCHS({1, 10}));
    become(3, TIERED_DELETE_STARTED);
    CHECK_INT(tier_recovered_start(&v), 0);
}

TEST(a_checkpoint_remembers_deletions_that_left_no_segment)
{
    struct tier_catalog read;
    struct kp_writer w;
    tier_catalog_clear(&catalog);
    copy(1, 9, EPOCHS({0, 0}));
    become(1, TIERED_DELETE_STARTED);
    become(1, TIERED_DELETE_FINISHED);
    kp_writer_init(&w, 0);
    tier_catalog_write(&catalog, 0, 0, &w);
    struct kp_reader in = kp_reader_of(kp_writer_slice(&w));
    CHECK_INT(tier_catalog_read(&read, &in, TIER_CATALOG_VERSION), 0);
    CHECK_INT(tier_accounted_to(&read, 0), 10);
    tier_catalog_clear(&read);
    kp_writer_fini(&w);
}

TEST(lost_epochs_make_nothing_foreign)
{
    struct tier_view v = view(20, 30, EPOCHS({3, 20}));
    copy(1, 9, EPOCHS({0, 0}));
    copy(2, 24, EPOCHS({1, 10}, {3, 18}));
    CHECK_INT(tier_covered_to(&v, 0), 25);
}

static void check_same(const struct tier_catalog *a, const struct tier_catalog *b)
{
    CHECK_INT(a->n, b->n);
    for (size_t i = 0; i < min_size(a->n, b->n); i++) {
        CHECK(uuid_eq(a->v[i].id, b->v[i].id) && a->v[i].state == b->v[i].state &&
              a->v[i].bytes == b->v[i].bytes);
        for (int64_t at = a->v[i].start_offset; at <= a->v[i].end_offset; at++)
            CHECK_INT(tier_segment_epoch_at(&a->v[i], at), tier_segment_epoch_at(&b->v[i], at));
    }
}

TEST(lookups_and_checkpoints_agree_with_a_plain_list)
{
    struct prng r;
    struct tier_view v = view(300, 300, EPOCHS({0, 0}, {2, 100}));
    struct {
        int64_t from, to;
        int state;
    } plain[400];
    prng_init(&r, test_seed(1));
    for (int n = 0; n < (int)NELEMS(plain); n++) {
        int64_t from = (int64_t)prng_below(&r, 280), end = from + (int64_t)prng_below(&r, 12), usable;
        int32_t late = 1 + (int32_t)prng_below(&r, 2);
        if (from < 100 && end >= 100) start(n, end, EPOCHS({0, from}, {late, 100}));
        else start(n, end, EPOCHS({from < 100 ? 0 : late, from}));
        plain[n].from = from;
        plain[n].to = late == 1 ? min_i64(end + 1, 100) : end + 1;
        plain[n].state = TIERED_COPY_STARTED;
        for (int k = 0; k < 3; k++) {
            int old = (int)prng_below(&r, (uint64_t)n + 1);
            if (plain[old].state < TIERED_DELETE_FINISHED)
                become(old, (enum tiered_state)++ plain[old].state);
        }
        for (int64_t at = 0; at < 300; at++) {
            bool has = false;
            for (int k = 0; k <= n; k++)
                has |= plain[k].state == TIERED_COPY_FINISHED && plain[k].from <= at && at < plain[k].to;
            CHECK_INT(tier_segment_at(&v, at, &usable) != NULL, has);
        }
    }
    struct kp_writer w;
    struct tier_catalog read;
    kp_writer_init(&w, 0);
    tier_catalog_write(&catalog, 0, 7, &w);
    tier_catalog_write(&catalog, 7, catalog.n, &w);
    struct kp_reader in = kp_reader_of(kp_writer_slice(&w));
    CHECK_INT(tier_catalog_read(&read, &in, TIER_CATALOG_VERSION), 0);
    check_same(&catalog, &read);
    tier_catalog_clear(&read);
    tier_catalog_clear(&catalog);
    kp_writer_fini(&w);
}
