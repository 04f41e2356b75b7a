/* A replica looks for a segment in the store before it deletes its own copy. The broker that uploaded it may
 * have another store, such as a mount point without its disk. Only a segment that this broker has uploaded
 * itself may go while the store does not answer. */
#include "tier/tier_int.h"

#include <stdlib.h>

struct tier_sighting {
    struct tier_job job;
    struct tier_part *tp;
    struct uuid segment;
    char *key;
    int64_t retry_ns;
    int failures; /* of earlier attempts at this segment */
};

void tier_sighting_free(struct tier_sighting *x)
{
    if (!x) return;
    x->tp->sighting = NULL;
    tier_job_fini(&x->job);
    free(x->key);
    free(x);
}

void tier_sighting_rest(struct tier_part *tp)
{
    if (tp->sighting && !tp->sighting->job.busy) tier_sighting_free(tp->sighting);
}

static int sighting_run(struct tier_job *j)
{
    struct tiered_manifest *m = NULL;
    int rc = tiered_manifest_get(j->store, CONTAINER_OF(j, struct tier_sighting, job)->key, &m, &j->why);
    if (rc == 0) tiered_manifest_free(m);
    return rc;
}

static void sighting_done(struct tier_job *j)
{
    struct tier_sighting *x = CONTAINER_OF(j, struct tier_sighting, job);
    if (j->rc) x->retry_ns = tier_back_off(x->tp, j->rc == ERR_NOENT ? INT16_MAX : x->failures + 1);
    tier_poke(x->tp);
}

bool tier_sighting_step(struct tier_part *tp, const struct tier_segment *s)
{
    struct tier_sighting *x = tp->sighting;
    int failures = 0;
    if (x && x->job.busy) return false;
    if (x && uuid_eq(x->segment, s->id)) {
        bool missing = x->job.rc == ERR_NOENT || x->job.rc == ERR_FORMAT;
        if (x->job.rc == 0 || (s->uploaded && !missing)) return true;
        tp->local_delete = (struct tier_block){
            "store_error",
            missing ? "an uploaded segment is not in this broker's store; do all brokers share one?"
                    : "an uploaded segment cannot be read from this broker's store",
            true};
        failures = x->failures + 1;
        if (tier_now_ns(tp->tiers) < x->retry_ns) return false;
    }
    tier_sighting_free(x);
    x = tp->sighting = xcalloc(1, sizeof *x);
    *x = (struct tier_sighting){.job = {.kind = TIER_WORK_READ, .run = sighting_run, .done = sighting_done},
                                .tp = tp,
                                .segment = s->id,
                                .failures = failures,
                                .key = tier_key(tp, s)};
    tier_job_submit(&tp->tiers->workers, &x->job);
    return false;
}
