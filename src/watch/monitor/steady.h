/* The monitor's time of day. Commits bear the time of the brokers, and groups are judged by how old that is:
 * if this machine's clock is set, all of them would seem to have stopped, or to be from tomorrow. So it goes
 * on from where it was, and follows the clock only when brokers agree with it, or say nothing for a while.
 * Pure; milliseconds. */
#ifndef MOLDAU_STEADY_H
#define MOLDAU_STEADY_H

#include "base/base.h"

struct steady {
    int64_t ahead_ms; /* of the monotonic clock */
    int64_t since_ms; /* mono: since when the clock says something else; 0: it does not */
    bool begun;
};
/* What time it is, when the machine's two clocks say this. */
int64_t steady_ms(struct steady *s, int64_t wall_ms, int64_t mono_ms);
/* A broker has just said what time it is there. */
void steady_heard(struct steady *s, int64_t wall_ms, int64_t mono_ms, int64_t told_ms);

#endif
