#include "mirror/copy_state.h"

static enum copy_step step_after(enum copy_step step, enum copy_event event)
{
    if (step == COPY_STOPPED || event == COPY_ON_STOP) return COPY_STOPPED;
    if (event == COPY_ON_BROKEN || event == COPY_ON_EPOCH_REFUSED) return COPY_RECHECKING;
    /* The source may have deleted only the last batch, so the log's end is tried before a seek. */
    if (event == COPY_ON_END_REFUSED) return step == COPY_RECHECKING ? COPY_COPYING : COPY_SEEKING;
    if (event == COPY_ON_RECHECKED && step == COPY_RECHECKING) return COPY_COPYING;
    if (event == COPY_ON_START_FOUND && step == COPY_SEEKING) return COPY_COPYING;
    return step;
}

static enum copy_topic topic_after(enum copy_topic topic, enum copy_event event)
{
    if (event == COPY_ON_TOPIC_DELETED) return COPY_TOPIC_GONE;
    if (topic == COPY_TOPIC_GONE) return event == COPY_ON_TOPIC_LISTED ? COPY_TOPIC_PRESUMED : topic;
    if (event == COPY_ON_TOPIC_DOUBTED) return COPY_TOPIC_DOUBTED;
    return event == COPY_ON_END_ACCEPTED ? COPY_TOPIC_PRESUMED : topic;
}

static enum copy_standing standing_after(enum copy_standing standing, enum copy_event event)
{
    if (event == COPY_ON_EMPTY) return COPY_FILLING;
    return event == COPY_ON_CAUGHT_UP || event == COPY_ON_PAUSE ? COPY_FOLLOWING : standing;
}

void copy_state_step(struct copy_state *s, enum copy_event event)
{
    s->step = step_after(s->step, event);
    s->topic = topic_after(s->topic, event);
    s->standing = standing_after(s->standing, event);

    if (event == COPY_ON_BROKEN || event == COPY_ON_PAUSE) s->interrupted = true;
    if (event == COPY_ON_END_ACCEPTED) s->interrupted = false;
    if (event == COPY_ON_EPOCH_UNKNOWN || event == COPY_ON_EPOCH_REFUSED) s->epochless = true;
    if (event == COPY_ON_EPOCH_KNOWN || event == COPY_ON_END_REFUSED) s->epochless = false;
    if (event == COPY_ON_HOLE && s->standing == COPY_FOLLOWING) s->has_holes = true;
}
