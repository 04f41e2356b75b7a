#include "repl/isr.h"
#include "base/test.h"

#include <stdlib.h>

TEST_MAIN

#define S 1000000000LL
#define LAG (30 * S)

static const int32_t three[] = {1, 2, 3};

/* Node 1 leads; its log ends at `end`. */
static struct isr *leading(const int32_t *in_sync, int32_t n, int64_t end, int64_t now)
{
    return isr_new(NULL, 1, three, 3, in_sync, n, 5, end, now);
}

TEST(nothing_is_committed_before_all_in_sync_have_it)
{
    struct isr *s = leading(three, 3, 10, 0);
    CHECK_INT(isr_high_watermark(s, 4, 10, 0, LAG), 4);
    CHECK(isr_fetched(s, 2, 1, 10, 10, S));
    CHECK_INT(isr_high_watermark(s, 4, 10, S, LAG), 4);
    CHECK(isr_fetched(s, 3, 1, 7, 10, S));
    CHECK_INT(isr_high_watermark(s, 4, 10, S, LAG), 7);
    CHECK(!isr_fetched(s, 4, 1, 7, 10, S));
    free(s);
}

TEST(a_follower_is_stuck_only_if_it_keeps_getting_the_same_records)
{
    struct isr *s = leading(three, 3, 10, 0);
    isr_fetched(s, 3, 1, 7, 10, S);
    isr_fetched(s, 3, 1, 7, 10, 5 * S); /* a throttle has held it back so far */
    CHECK(!isr_served(s, 3, 5 * S));
    isr_fetched(s, 3, 1, 7, 10, 8 * S);
    CHECK(isr_served(s, 3, 8 * S));
    isr_fetched(s, 3, 1, 8, 10, 9 * S);
    CHECK(!isr_served(s, 3, 9 * S));
    free(s);
}

TEST(a_follower_stays_stuck_when_it_leaves_the_isr)
{
    struct isr *s = leading(three, 3, 10, 0);
    isr_fetched(s, 3, 1, 7, 10, S);
    CHECK(!isr_served(s, 3, S));
    s = isr_new(s, 1, three, 3, three, 2, 6, 10, 2 * S);
    isr_fetched(s, 3, 1, 7, 10, 4 * S);
    CHECK(isr_served(s, 3, 4 * S));
    free(s);
}

TEST(repairs_take_turns_while_the_first_makes_progress)
{
    struct isr *s = leading(three, 1, 100, 0);
    isr_fetched(s, 2, 1, 50, 100, S);
    isr_fetched(s, 3, 1, 0, 100, S);
    isr_away(s, 2, true);
    CHECK(!isr_awaits_repair(s, 3, S, LAG)); /* an ordinary follower waits for nobody */
    isr_away(s, 3, true);
    CHECK(isr_awaits_repair(s, 3, S, LAG));
    CHECK(!isr_awaits_repair(s, 2, S, LAG));

    isr_fetched(s, 2, 1, 50, 100, S + LAG);
    CHECK(!isr_awaits_repair(s, 3, S + LAG, LAG));
    isr_fetched(s, 2, 1, 60, 100, 2 * LAG);
    CHECK(isr_awaits_repair(s, 3, 2 * LAG, LAG));
    isr_fetched(s, 2, 1, 100, 100, 2 * LAG);
    CHECK(!isr_awaits_repair(s, 3, 2 * LAG, LAG));
    free(s);
}

TEST(who_falls_behind_is_put_out_and_counts_until_that_is_done)
{
    int32_t want[2];
    struct isr *s = leading(three, 3, 10, 0);
    isr_fetched(s, 2, 1, 10, 10, S);
    isr_fetched(s, 3, 1, 7, 10, S);
    CHECK_INT(isr_wanted(s, 7, 10, 20 * S, LAG, want), -1);
    isr_fetched(s, 2, 1, 10, 10, 40 * S);
    CHECK_INT(isr_wanted(s, 7, 10, 40 * S, LAG, want), 1);
    CHECK_INT(want[0], 2);
    isr_asked(s, want, 1);
    CHECK_INT(isr_wanted(s, 7, 10, 40 * S, LAG, want), -1);
    CHECK_INT(isr_high_watermark(s, 7, 10, 40 * S, LAG), 7);
    isr_answered(s);
    s = isr_new(s, 1, three, 3, (const int32_t[]){1, 2}, 2, 6, 10, 40 * S);
    CHECK_INT(s->in_sync_n, 2);
    CHECK_INT(isr_high_watermark(s, 7, 10, 40 * S, LAG), 10);
    free(s);
}

TEST(a_follower_that_is_always_a_little_behind_stays_in_sync)
{
    int32_t want[2];
    struct isr *s = leading(three, 3, 0, 0);
    for (int64_t t = 1; t < 100; t++) { /* each fetch asks for the end that the one before saw */
        isr_fetched(s, 2, 1, t * 10, t * 10 + 10, t * S);
        isr_fetched(s, 3, 1, t * 10, t * 10 + 10, t * S);
        CHECK_INT(isr_wanted(s, t * 10, t * 10 + 10, t * S, LAG, want), -1);
    }
    free(s);
}

TEST(who_comes_back_has_what_counts_and_what_the_epoch_began_with)
{
    int32_t want[2];
    struct isr *s = leading((const int32_t[]){1, 2}, 2, 100, 0);
    isr_fetched(s, 2, 1, 100, 100, S);
    isr_fetched(s, 3, 1, 90, 100, S);
    CHECK_INT(isr_wanted(s, 80, 100, S, LAG, want), -1); /* the epoch began at 100 */
    isr_fetched(s, 3, 1, 100, 100, 2 * S);
    CHECK_INT(isr_wanted(s, 100, 100, 2 * S, LAG, want), 2);
    isr_asked(s, want, 2); /* from here on both sets count */
    isr_fetched(s, 2, 1, 120, 120, 3 * S);
    CHECK_INT(isr_high_watermark(s, 100, 120, 3 * S, LAG), 100);
    free(s);
}

TEST(the_high_watermark_never_goes_back)
{
    struct isr *s = leading(three, 3, 10, 0);
    isr_fetched(s, 2, 1, 2, 10, S);
    isr_fetched(s, 3, 1, 2, 10, S);
    CHECK_INT(isr_high_watermark(s, 6, 10, S, LAG), 6);
    free(s);
}

TEST(nobody_waits_for_who_is_gone)
{
    int32_t want[2];
    struct isr *s = leading(three, 3, 10, 0);
    isr_fetched(s, 2, 1, 10, 10, S);
    isr_fetched(s, 3, 1, 10, 10, S);
    s = isr_new(s, 1, three, 3, (const int32_t[]){1, 2}, 2, 6, 10, 2 * S); /* its broker is fenced */
    isr_away(s, 3, true);
    isr_fetched(s, 2, 1, 20, 20, 3 * S);
    CHECK_INT(isr_high_watermark(s, 10, 20, 3 * S, LAG), 20);
    isr_fetched(s, 3, 2, 20, 20, 4 * S); /* it is back, and the controller has not said so yet */
    CHECK_INT(isr_wanted(s, 20, 20, 4 * S, LAG, want), -1);
    isr_away(s, 3, false);
    CHECK_INT(isr_wanted(s, 20, 20, 4 * S, LAG, want), 2);
    free(s);
}

TEST(a_follower_that_was_asked_for_has_to_be_heard_too)
{
    struct isr *s = leading(three, 2, 10, 0);
    CHECK(!isr_heard_since(s, 0));
    isr_heard(s, 2, 5 * S);
    isr_heard(s, 2, S); /* a request that was held up */
    CHECK(isr_heard_since(s, 5 * S));
    CHECK(!isr_heard_since(s, 6 * S));
    isr_asked(s, (const int32_t[]){2, 3}, 2); /* the controller may elect it before this leader is told */
    CHECK(!isr_heard_since(s, 5 * S));
    isr_heard(s, 3, 5 * S);
    CHECK(isr_heard_since(s, 5 * S));
    free(s);
}
