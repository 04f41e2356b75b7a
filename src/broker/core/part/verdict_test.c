#include "part/verdict.h"
#include "base/err.h"
#include "base/test.h"

TEST_MAIN

enum { FLAGS_N = 5, PLACINGS_N = NAMED_DIRS_N * MOVE_COPIES_N << FLAGS_N };

/* Returns false for evidence that cannot be: only a directory that is online has files. */
static bool placing(int i, struct place_evidence *e)
{
    *e = (struct place_evidence){.named = (enum named_dir)((i >> FLAGS_N) % NAMED_DIRS_N),
                                 .copy = (enum move_copy)((i >> FLAGS_N) / NAMED_DIRS_N),
                                 .in_named = i & 1,
                                 .in_other = i & 2,
                                 .some_offline = i & 4,
                                 .alone = i & 8,
                                 .spare = i & 16};
    return e->named == NAMED_ONLINE || (!e->in_named && e->copy == COPY_NONE);
}

#define EACH_PLACING(e)                                                                                      \
    for (int i = 0; i < PLACINGS_N; i++)                                                                     \
        if (placing(i, &(e)))

static bool creates(const struct place_evidence *e)
{
    return verdict_place(e) == PLACE_NEW || verdict_place(e) == PLACE_REPLACED;
}

TEST(a_log_that_was_found_is_never_replaced)
{
    struct place_evidence e;
    EACH_PLACING(e)
    {
        CHECK_INT(verdict_place(&e) == PLACE_NAMED, e.in_named);
        CHECK(!e.in_other || !creates(&e));
        CHECK(e.in_other || verdict_place(&e) != PLACE_ELSEWHERE);
        CHECK(e.copy != COPY_LONGER || e.spare || !creates(&e));
    }
}

TEST(a_missing_directory_is_replaced_only_if_others_have_the_records)
{
    struct place_evidence e;
    EACH_PLACING(e)
    {
        CHECK(e.spare || verdict_place(&e) != PLACE_REPLACED);
        if (e.named == NAMED_ABSENT) CHECK(verdict_place(&e) != PLACE_NEW);
        if (e.named == NAMED_ABSENT && e.some_offline) CHECK_INT(verdict_place(&e), PLACE_MISSING);
        if (e.named == NAMED_LOST) CHECK(verdict_place(&e) != PLACE_NEW);
        if (e.named == NAMED_LOST && e.some_offline) CHECK(!creates(&e));
        if (e.named == NAMED_NONE && e.some_offline && e.alone) CHECK(!creates(&e));
    }
}

TEST(a_copy_is_taken_only_if_it_is_longer_than_its_source)
{
    struct place_evidence e;
    EACH_PLACING(e)
    {
        bool source_known = e.in_other || !e.some_offline;
        bool whole = e.copy == COPY_LONGER && source_known;
        CHECK_INT(verdict_place(&e) == PLACE_MOVED, whole && !e.in_named);
    }
}

TEST(a_replica_stays_offline_only_while_a_directory_may_have_its_records)
{
    struct place_evidence e;
    EACH_PLACING(e)
    {
        bool given_up = e.named == NAMED_ABSENT || e.named == NAMED_LOST;
        if (!e.some_offline)
            CHECK_INT(verdict_place(&e) == PLACE_MISSING, given_up && !e.in_other && !e.spare);
        if (e.named == NAMED_NONE && !e.alone) CHECK(verdict_place(&e) != PLACE_MISSING);
        if (e.named == NAMED_ONLINE && e.copy == COPY_NONE) CHECK(verdict_place(&e) != PLACE_MISSING);
    }
}

TEST(the_worst_evidence_names_the_state)
{
    static const struct {
        int error;
        enum log_state state;
    } errors[] = {{0, LOG_WHOLE},
                  {ERR_NOSPACE, LOG_NO_ROOM},
                  {ERR_NOFILES, LOG_NO_ROOM},
                  {ERR_FORMAT, LOG_UNREADABLE},
                  {ERR_IO, LOG_FAILED}};
    for (int place = PLACE_NAMED; place <= PLACE_MISSING; place++)
        for (size_t i = 0; i < NELEMS(errors) * 16; i++) {
            const struct log_evidence e = {
                (enum log_place_verdict)place, errors[i / 16].error, i & 1, i & 2, i & 4, i & 8};
            enum log_state state = verdict_state(&e);
            bool blank = e.empty && (place == PLACE_NEW || place == PLACE_REPLACED);
            if (place == PLACE_MISSING) CHECK_INT(state, LOG_MISSING);
            else if (e.error) CHECK_INT(state, errors[i / 16].state);
            else if (e.damaged || e.lacks_synced) CHECK_INT(state, e.damaged ? LOG_DAMAGED : LOG_SHORT);
            else if (blank) CHECK_INT(state, e.expected && place == PLACE_NEW ? LOG_VANISHED : LOG_NEW);
            else CHECK_INT(state, LOG_WHOLE);
        }
}
