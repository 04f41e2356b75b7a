#include "mirror/copy_state.h"

void copy_state_step(struct copy_state *s, enum copy_event event)
{
    if (event == COPY_ON_EMPTY) s->standing = COPY_FILLING;
    if (event == COPY_ON_CAUGHT_UP || event == COPY_ON_PAUSE) s->standing = COPY_FOLLOWING;

    if (event == COPY_ON_STOP) s->stopped = true;
    if (event == COPY_ON_BROKEN || event == COPY_ON_PAUSE) s->interrupted = true;
    if (event == COPY_ON_END_ACCEPTED) s->interrupted = false;
    if (event == COPY_ON_HOLE && s->standing == COPY_FOLLOWING) s->has_holes = true;
}
