#include "part/health.h"
#include "part/part.h"

#define TO(state) (1u << REPLICA_##state)
#define TO_RESUMED (TO(WHOLE) | TO(DAMAGED) | TO(REPAIRING))

static const unsigned health_steps[REPLICA_HEALTHS_N] = {
    [REPLICA_WHOLE] = TO_RESUMED | TO(BLANK) | TO(SHORT) | TO(OUTDATED),
    [REPLICA_BLANK] = TO_RESUMED,
    [REPLICA_SHORT] = TO_RESUMED,
    [REPLICA_DAMAGED] = TO_RESUMED | TO(YIELDED) | TO(OUTDATED),
    [REPLICA_YIELDED] = TO_RESUMED,
    [REPLICA_OUTDATED] = TO_RESUMED | TO(OUTDATED),
    [REPLICA_REPAIRING] = TO_RESUMED | TO(OUTDATED),
};

void part_health_set(struct part *p, enum replica_health to)
{
    ASSERT(health_steps[p->health] & 1u << to);
    ASSERT((to != REPLICA_BLANK && to != REPLICA_SHORT) || p->leader < 0);
    ASSERT((to != REPLICA_DAMAGED && to != REPLICA_YIELDED) || p->damaged_below);
    ASSERT(to != REPLICA_REPAIRING || p->old_files);
    p->health = to;
}

void part_health_resume(struct part *p)
{
    part_health_set(p, p->damaged_below ? REPLICA_DAMAGED : p->old_files ? REPLICA_REPAIRING : REPLICA_WHOLE);
}

void part_health_update(struct part *p)
{
    bool lasts = p->health == REPLICA_YIELDED ? p->damaged_below > 0 : !(1u << p->health & TO_RESUMED);
    if (!lasts) part_health_resume(p);
}
