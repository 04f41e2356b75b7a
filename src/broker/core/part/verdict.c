#include "part/verdict.h"
#include "base/err.h"

static enum log_place_verdict place_with_dir(const struct place_evidence *e)
{
    if (e->in_named) return PLACE_NAMED;

    /* Without its source, nothing shows that a move's copy is whole. */
    if (e->copy != COPY_NONE && !e->in_other && e->some_offline) return e->spare ? PLACE_NEW : PLACE_MISSING;
    if (e->copy == COPY_LONGER) return PLACE_MOVED;
    return e->in_other ? PLACE_ELSEWHERE : PLACE_NEW;
}

enum log_place_verdict verdict_place(const struct place_evidence *e)
{
    if (e->named == NAMED_ONLINE) return place_with_dir(e);

    /* Another directory may have an old log that a power loss has brought back. */
    if (e->named == NAMED_ABSENT && e->some_offline) return PLACE_MISSING;
    if (e->in_other) return PLACE_ELSEWHERE;

    /* In a cluster, a replica without a directory is new, or an operator has abandoned its records. */
    if (e->some_offline && (e->named == NAMED_LOST || e->alone)) return PLACE_MISSING;
    if (e->named == NAMED_NONE) return PLACE_NEW;
    return e->spare ? PLACE_REPLACED : PLACE_MISSING;
}

enum log_state verdict_state(const struct log_evidence *e)
{
    if (e->place == PLACE_MISSING) return LOG_MISSING;
    if (e->error)
        return err_passes(e->error) ? LOG_NO_ROOM : e->error == ERR_FORMAT ? LOG_UNREADABLE : LOG_FAILED;
    if (e->damaged) return LOG_DAMAGED;
    if (e->lacks_synced) return LOG_SHORT;

    /* The journal may have filled a new log. */
    if (!e->empty || (e->place != PLACE_NEW && e->place != PLACE_REPLACED)) return LOG_WHOLE;
    return e->place == PLACE_NEW && e->expected ? LOG_VANISHED : LOG_NEW;
}
