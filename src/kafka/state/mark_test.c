#include "state/mark.h"
#include "base/test.h"

#include <stdlib.h>

TEST(a_batch_is_lost_unless_compaction_explains_the_difference)
{
    static const struct batch_head read = {
        .base_offset = 10, .last_offset = 12, .leader_epoch = 3, .count = 3, .crc = 7};
    static const struct {
        struct batch_head found;
        enum mark_result result;
    } cases[] = {
        {{.base_offset = 10, .last_offset = 12, .leader_epoch = 3, .count = 3, .crc = 7}, MARK_SAME},
        {{.base_offset = 10, .last_offset = 12, .leader_epoch = 3, .count = 3, .crc = 8}, MARK_LOST},
        {{.base_offset = 10, .last_offset = 12, .leader_epoch = 4, .count = 3, .crc = 7}, MARK_LOST},
        {{.base_offset = 10, .last_offset = 13, .leader_epoch = 3, .count = 2, .crc = 8}, MARK_LOST},
        {{.base_offset = 9, .last_offset = 12, .leader_epoch = 3, .count = 2, .crc = 8}, MARK_LOST},
        {{.base_offset = 10, .last_offset = 12, .leader_epoch = 3, .count = 2, .crc = 8}, MARK_UNKNOWN},
        {{.base_offset = 10,
          .last_offset = 12,
          .leader_epoch = 3,
          .count = 3,
          .attributes = BATCH_DELETE_HORIZON},
         MARK_UNKNOWN},
        {{.base_offset = 13, .last_offset = 13, .leader_epoch = 3, .count = 1, .crc = 8}, MARK_UNKNOWN},
    };
    const struct mark m = mark_of_batch(&read);
    for (size_t i = 0; i < NELEMS(cases); i++)
        CHECK(mark_compare_batch(&m, &cases[i].found) == cases[i].result);
}

TEST(the_mark_of_a_compacted_batch_holds_in_a_replica_that_has_all_of_it)
{
    const struct batch_head whole = {.last_offset = 2, .leader_epoch = 3, .count = 3, .crc = 7};
    const struct batch_head cleaned = {.last_offset = 2, .leader_epoch = 3, .count = 1, .crc = 8};
    const struct batch_head later = {.last_offset = 2, .leader_epoch = 4, .count = 3, .crc = 7};
    const struct mark m = mark_of_batch(&cleaned);
    CHECK(mark_compare_batch(&m, &cleaned) == MARK_SAME);
    CHECK(mark_compare_batch(&m, &whole) == MARK_UNKNOWN);
    CHECK(mark_compare_batch(&m, &later) == MARK_LOST);
}

TEST(only_the_marks_before_the_first_lost_one_vouch)
{
    static const enum mark_result results[] = {MARK_UNCHECKED, MARK_SAME, MARK_UNKNOWN, MARK_LOST, MARK_SAME};
    struct marks m = {0};
    bool lost = false;
    for (size_t i = 0; i < NELEMS(results); i++)
        marks_add(&m, (struct mark){.offset = (int64_t)i, .result = results[i]});
    CHECK(marks_shared(&m, 1, &lost) == 0 && !lost);
    CHECK(marks_shared(&m, 5, &lost) == 2 && lost);
    free(m.v);
}

TEST_MAIN
