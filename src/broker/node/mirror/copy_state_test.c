#include "mirror/copy_state.h"
#include "base/test.h"

static struct copy_state after(struct copy_state s, enum copy_event event)
{
    copy_state_step(&s, event);
    return s;
}

TEST(no_event_restarts_a_stopped_copy)
{
    const struct copy_state stopped = after((struct copy_state){0}, COPY_ON_STOP);
    for (enum copy_event e = COPY_ON_BROKEN; e <= COPY_ON_HOLE; e++) CHECK(after(stopped, e).stopped);
}

TEST(only_an_accepted_end_ends_an_interruption)
{
    const struct copy_state broken = after((struct copy_state){0}, COPY_ON_BROKEN);
    for (enum copy_event e = COPY_ON_BROKEN; e <= COPY_ON_HOLE; e++)
        CHECK(after(broken, e).interrupted == (e != COPY_ON_END_ACCEPTED));
}

TEST(a_hole_counts_unless_the_first_copy_is_under_way)
{
    const struct copy_state filling = after((struct copy_state){0}, COPY_ON_EMPTY);
    CHECK(!after(filling, COPY_ON_HOLE).has_holes);
    CHECK(after(after(filling, COPY_ON_PAUSE), COPY_ON_HOLE).has_holes);
    CHECK(after(after(filling, COPY_ON_CAUGHT_UP), COPY_ON_HOLE).has_holes);
}

TEST_MAIN
