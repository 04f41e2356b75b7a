#include "metrics/tally.h"
#include "base/test.h"

TEST_MAIN

static bool is_live(void *arg, struct slice group)
{
    (void)arg;
    return slice_eq_cstr(group, "live");
}

static void note(struct tally *t, const char *group)
{
    tally_note(t, &(struct grp_note){.kind = GRP_OFFSETS_EXPIRED, .group = slice_cstr(group), .n = 1}, 1);
}

static size_t left_at(struct tally *t, int64_t ms)
{
    tally_prune(t, ms, 100, NULL, is_live);
    return t->groups.n;
}

TEST(counters_outlast_their_group_and_its_last_note_by_the_delay)
{
    struct tally t;
    tally_init(&t, 1);
    note(&t, "live"), note(&t, "gone"), note(&t, "noisy");
    CHECK(left_at(&t, 1000) == 3 && left_at(&t, 1099) == 3);
    note(&t, "noisy");
    CHECK(left_at(&t, 1100) == 2 && left_at(&t, 1200) == 1 && left_at(&t, 9000) == 1);
    tally_fini(&t);
}
