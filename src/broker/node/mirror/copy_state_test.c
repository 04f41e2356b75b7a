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
    for (enum copy_event e = COPY_ON_BROKEN; e <= COPY_ON_TOPIC_DELETED; e++)
        CHECK(after(stopped, e).step == COPY_STOPPED);
}

TEST(after_a_broken_request_only_an_answer_on_the_last_batch_resumes_copying)
{
    for (enum copy_step step = COPY_RECHECKING; step < COPY_STOPPED; step++) {
        const struct copy_state broken = after((struct copy_state){.step = step}, COPY_ON_BROKEN);
        CHECK(broken.interrupted);
        for (enum copy_event e = COPY_ON_BROKEN; e <= COPY_ON_TOPIC_DELETED; e++)
            CHECK((after(broken, e).step == COPY_COPYING) ==
                  (e == COPY_ON_RECHECKED || e == COPY_ON_END_REFUSED));
    }
}

TEST(a_doubt_outlasts_the_lookup_that_it_causes)
{
    struct copy_state s = after(after((struct copy_state){0}, COPY_ON_TOPIC_DOUBTED), COPY_ON_TOPIC_LISTED);
    CHECK(s.topic == COPY_TOPIC_DOUBTED);
    CHECK(after(s, COPY_ON_END_ACCEPTED).topic == COPY_TOPIC_PRESUMED);
}

TEST(a_hole_counts_unless_the_first_copy_is_under_way)
{
    const struct copy_state filling = after((struct copy_state){0}, COPY_ON_EMPTY);
    CHECK(!after(filling, COPY_ON_HOLE).has_holes);
    CHECK(after(after(filling, COPY_ON_PAUSE), COPY_ON_HOLE).has_holes);
    CHECK(after(after(filling, COPY_ON_CAUGHT_UP), COPY_ON_HOLE).has_holes);
}

TEST_MAIN
