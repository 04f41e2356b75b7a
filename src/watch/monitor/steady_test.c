#include "monitor/steady.h"

#include "base/test.h"

#define T0 1700000000000
#define HOUR 3600000

TEST(a_clock_that_is_set_changes_nothing_until_brokers_agree_with_it)
{
    for (int64_t jump = -HOUR; jump <= HOUR; jump += 2 * HOUR) {
        struct steady s = {0};
        CHECK_INT(steady_ms(&s, T0, 5000), T0);
        CHECK_INT(steady_ms(&s, T0 + 1000, 6000), T0 + 1000);
        CHECK_INT(steady_ms(&s, T0 + jump + 2000, 7000), T0 + 2000);
        steady_heard(&s, T0 + jump + 3000, 8000, T0 + 2900); /* it is wrong now */
        CHECK_INT(steady_ms(&s, T0 + jump + 4000, 9000), T0 + 4000);
        steady_heard(&s, T0 + jump + 5000, 10000, T0 + jump + 4900); /* it was wrong before */
        CHECK_INT(steady_ms(&s, T0 + jump + 6000, 11000), T0 + jump + 6000);
    }
}

TEST(without_a_word_from_brokers_the_clock_is_believed_after_a_while)
{
    struct steady s = {0};
    CHECK_INT(steady_ms(&s, T0, 0), T0);
    CHECK_INT(steady_ms(&s, T0 + HOUR, 1000), T0 + 1000); /* the machine has slept */
    CHECK_INT(steady_ms(&s, T0 + HOUR + 500000, 501000), T0 + 501000);
    CHECK_INT(steady_ms(&s, T0 + HOUR + 600000, 601000), T0 + HOUR + 600000);
    CHECK_INT(steady_ms(&s, T0 + HOUR + 600100, 601100), T0 + HOUR + 600100);
}

TEST(small_corrections_are_followed)
{
    struct steady s = {0};
    for (int64_t i = 0; i < 100; i++) CHECK_INT(steady_ms(&s, T0 + i * 2500, i * 1000), T0 + i * 2500);
}

TEST_MAIN
