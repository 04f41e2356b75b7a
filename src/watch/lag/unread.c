#include "lag/unread.h"

#define PLACE_MS 60000  /* between two places that are kept */
#define JUDGE_MS 120000 /* nothing is said of a group that has been watched for less */
#define AHEAD_MS 900000 /* risk is told so long before, at least */
#define AHEAD_PART 10   /* or this part of retention.ms */
#define SPURT 2         /* a group may read this many times faster than usual */

const char *unread_fate_name(enum unread_fate f)
{
    static const char *const names[] = {"safe", "at risk", "lost"};
    return names[f];
}

void unread_init(struct unread *u)
{
    *u = (struct unread){.looked_at = -1, .offset = -1, .time_ms = -1, .start = -1, .lost_ms = INT64_MAX};
}

static void place_add(struct unread *u, const struct unread_now *n)
{
    /* The clock was set back: speeds over that moment are none. */
    if (u->places_n && n->now_ms < u->places[u->places_n - 1].at_ms) u->places_n = 0;
    if (n->time_ms < 0 || (u->places_n && n->now_ms - u->places[u->places_n - 1].at_ms < PLACE_MS)) return;
    if (u->places_n == UNREAD_PLACES)
        memmove(u->places, u->places + 1, (size_t)--u->places_n * sizeof *u->places);
    u->places[u->places_n].at_ms = n->now_ms;
    u->places[u->places_n++].time_ms = n->time_ms;
}

static bool speed_is_known(const struct unread *u, int64_t now_ms)
{
    return u->places_n && now_ms - u->places[0].at_ms >= JUDGE_MS;
}

/* When age takes the first unread record away, if the group goes on as it did. */
static int64_t lost_by_age(const struct unread *u, const struct unread_now *n)
{
    if (n->retention_ms < 0 || n->time_ms < 0 || !speed_is_known(u, n->now_ms)) return INT64_MAX;
    int64_t span = n->now_ms - u->places[0].at_ms, left = n->time_ms + n->retention_ms - n->now_ms;
    double speed = (double)(n->time_ms - u->places[0].time_ms) / (double)span;
    if (speed >= 1) return INT64_MAX;
    double in = (double)max_i64(left, 0) / (1 - speed);
    return in < 1e15 ? n->now_ms + (int64_t)in : INT64_MAX;
}

static void start_moved(struct unread *u, const struct unread_now *n)
{
    if (n->start < 0 || n->start == u->start) return;
    if (u->start >= 0 && n->start > u->start) {
        if (u->start_ms && n->now_ms > u->start_ms) {
            u->step = n->start - u->start;
            u->step_read = n->offset - (u->start + u->room);
            u->step_ms = n->now_ms - u->start_ms;
        }
        u->start_ms = n->now_ms; /* the first step's beginning is not known, so it takes two */
    }
    u->start = n->start;
    u->room = n->offset - n->start;
}

bool unread_forecasts_steps(const struct unread *u, int64_t now_ms)
{
    return u->step_ms && now_ms - u->start_ms <= 2 * u->step_ms;
}

/* When a step of the log start passes the group: each takes `step` records, and the group reads on meanwhile.
 */
static int64_t lost_by_steps(const struct unread *u, const struct unread_now *n)
{
    /* Without retention, the steps are an application's: Kafka Streams purges what it has committed. */
    if (!unread_forecasts_steps(u, n->now_ms) || n->unlimited) return INT64_MAX;
    int64_t since = n->now_ms - u->start_ms, read = n->offset - (u->start + u->room);
    /* Less than half a step says little of how fast the group reads, so the last step stands in. */
    double a_step = since >= u->step_ms / 2 && since > 0 ? (double)read / (double)since * (double)u->step_ms
                                                         : (double)max_i64(read, u->step_read);
    double closer = (double)u->step - a_step;
    if (closer <= 0) return INT64_MAX;
    double steps = (double)u->room / closer;
    steps = steps < 1 ? 1 : (double)(int64_t)steps + (steps > (double)(int64_t)steps);
    double in = steps * (double)u->step_ms - (double)since;
    return in < 1e15 ? n->now_ms + max_i64((int64_t)in, 0) : INT64_MAX;
}

bool unread_has_skipped(const struct unread *u, int64_t offset, int64_t start, int64_t now_ms)
{
    if (u->fate == UNREAD_SAFE || start <= u->offset || offset < start) return false;
    /* The consumer may have been a whole commit ahead of its committed offset. */
    double read = u->stride + u->rate * (double)max_i64(now_ms - u->offset_ms, 0);
    return (double)start - (double)u->offset > SPURT * read;
}

enum unread_fate unread_step(struct unread *u, const struct unread_now *n)
{
    u->stands = u->offset == n->offset;
    u->offset = n->offset;
    u->offset_ms = n->now_ms;
    u->stride = n->stride;
    u->rate = n->rate;
    place_add(u, n);
    start_moved(u, n);
    int64_t ahead = max_i64(AHEAD_MS, n->retention_ms / AHEAD_PART);
    /* Where little is kept, little is far: half of it has to be gone, too. */
    bool old = n->time_ms >= 0 && n->retention_ms >= 0 && n->now_ms - n->time_ms > n->retention_ms / 2;
    int64_t by_age = lost_by_age(u, n), by_steps = lost_by_steps(u, n);
    u->lost_ms = min_i64(by_age, by_steps);
    u->too_early = old && !speed_is_known(u, n->now_ms);
    if (u->fate == UNREAD_AT_RISK) ahead += ahead / 2; /* not to and fro */
    bool soon = (old && by_age - n->now_ms <= ahead) || by_steps - n->now_ms <= ahead;
    if (n->start > n->offset && u->fate != UNREAD_LOST) {
        u->lost_since_ms = n->now_ms;
        u->sudden = u->fate == UNREAD_SAFE;
    }
    u->fate = n->start > n->offset ? UNREAD_LOST : soon ? UNREAD_AT_RISK : UNREAD_SAFE;
    return u->fate;
}
