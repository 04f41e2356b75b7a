#include "monitor/steady.h"

#define JUMP_MS 2000       /* less is a clock that is kept right */
#define PATIENCE_MS 600000 /* nobody says that the clock is wrong */

static int64_t apart(int64_t a, int64_t b)
{
    return a > b ? a - b : b - a;
}

int64_t steady_ms(struct steady *s, int64_t wall_ms, int64_t mono_ms)
{
    int64_t jump = apart(wall_ms - mono_ms, s->ahead_ms);
    if (jump >= JUMP_MS && !s->since_ms) s->since_ms = mono_ms;
    if (!s->begun || jump < JUMP_MS || mono_ms - s->since_ms >= PATIENCE_MS) {
        s->ahead_ms = wall_ms - mono_ms;
        s->since_ms = 0;
        s->begun = true;
    }
    return mono_ms + s->ahead_ms;
}

void steady_heard(struct steady *s, int64_t wall_ms, int64_t mono_ms, int64_t told_ms)
{
    int64_t now_ms = steady_ms(s, wall_ms, mono_ms);
    if (!s->since_ms || told_ms < 0) return;
    if (apart(told_ms, wall_ms) < apart(told_ms, now_ms)) s->begun = false; /* it has been put right */
    else s->since_ms = mono_ms;
}
