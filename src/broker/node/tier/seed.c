/* Beginning a follower's log after the records that are uploaded. It takes the leader epochs and the
 * producers from the indexes of the last remote segment. */
#include "tier/scan.h"
#include "tier/tier_int.h"

#include <stdlib.h>

#define SCAN_BYTES (4 << 20)
#define KEPT_MS 10000

struct tier_seeding {
    struct tier_job job;
    struct tier_part *tp;
    int64_t offset; /* of the last record to skip */
    int32_t leader_epoch, own_epoch;
    struct uuid last_id;
    char *base_key, *last_key; /* see struct tier_seed */
    bool whole;                /* they are the same */
    int64_t replay_from;
    struct tier_scan scan;
    struct producers producers;
    struct strbuf epochs, snapshot;
    int64_t asked_ns, retry_ns;
};

void tier_seeding_free(struct tier_seeding *x)
{
    if (!x) return;
    x->tp->seeding = NULL;
    tier_job_fini(&x->job);
    producers_fini(&x->producers);
    strbuf_fini(&x->epochs);
    strbuf_fini(&x->snapshot);
    free(x->base_key);
    free(x->last_key);
    free(x);
}

void tier_seeding_rest(struct tier_part *tp)
{
    struct tier_seeding *x = tp->seeding;
    if (x && !x->job.busy && tier_now_ns(tp->tiers) - x->asked_ns > (int64_t)KEPT_MS * 1000000)
        tier_seeding_free(x);
}

/* ---- on the thread ---- */
static int replay_batch(struct tier_scan *s, const uint8_t *batch, const struct batch_head *h)
{
    struct tier_seeding *x = CONTAINER_OF(s, struct tier_seeding, scan);
    struct aborted_txn aborted;
    if (h->base_offset > x->offset) return TIER_SCAN_STOP;
    if (h->base_offset >= x->replay_from) (void)!producers_note(&x->producers, batch, h, &aborted);
    producers_committed(&x->producers, INT64_MAX);
    return 0;
}

/* A segment that was uploaded without a usable snapshot leaves the producers unknown, as in Kafka. */
static void take_producers(struct tier_seeding *x, struct slice snapshot)
{
    if (producers_load(&x->producers, snapshot) == 0) return;
    producers_fini(&x->producers);
    producers_init(&x->producers);
}

static int segment_take(struct tier_seeding *x, const char *key, bool last)
{
    struct tier_job *j = &x->job;
    struct tiered_manifest *m = NULL;
    struct tiered_indexes indexes = {0};
    int rc = tiered_manifest_get(j->store, key, &m, &j->why);
    if (rc == 0) rc = tiered_indexes_get(j->store, key, m, &indexes, &j->why);
    if (rc == 0 && (x->whole || !last)) take_producers(x, indexes.v[TIERED_INDEX_PRODUCERS]);
    if (rc == 0 && last) strbuf_add_slice(&x->epochs, indexes.v[TIERED_INDEX_EPOCHS]);
    if (rc == 0 && last && !x->whole) {
        producers_set_own_epoch(&x->producers, x->own_epoch);
        x->scan = (struct tier_scan){.job = j,
                                     .name = key,
                                     .manifest = m,
                                     .end_pos = tiered_manifest_log_bytes(m),
                                     .piece_bytes = SCAN_BYTES,
                                     .end_offset = INT64_MAX - 1,
                                     .batch = replay_batch};
        rc = tier_scan(&x->scan);
    }
    strbuf_fini(&indexes.bytes);
    tiered_manifest_free(m);
    return rc;
}

static int seeding_run(struct tier_job *j)
{
    struct tier_seeding *x = CONTAINER_OF(j, struct tier_seeding, job);
    int rc = x->base_key && !x->whole ? segment_take(x, x->base_key, false) : 0;
    if (rc == 0) rc = segment_take(x, x->last_key, true);
    if (rc == 0) producers_save(&x->producers, &x->snapshot);
    return rc;
}

/* ---- on the shard ---- */
static void seeding_done(struct tier_job *j)
{
    struct tier_seeding *x = CONTAINER_OF(j, struct tier_seeding, job);
    struct tier_segment *s = tier_catalog_find(&x->tp->catalog, x->last_id);
    if (j->rc == 0) return;
    x->tp->tiers->counts.seed_errors++;
    x->retry_ns = tier_back_off(x->tp, 2);
    if (s && !s->told && tier_is_damage(j->rc))
        logline(LOG_ERROR, x->tp->catalog.topic, "cannot begin a replica of partition %d: %s",
                x->tp->catalog.partition, strbuf_cstr(&j->why));
    if (s) s->told |= tier_is_damage(j->rc);
}

static void seeding_begin(struct tier_part *tp, const struct part *p, struct tier_seed seed, int64_t offset)
{
    struct tier_seeding *x = tp->seeding = xcalloc(1, sizeof *x);
    x->job = (struct tier_job){.kind = TIER_WORK_READ, .run = seeding_run, .done = seeding_done};
    x->tp = tp;
    x->offset = offset;
    x->leader_epoch = p->leader_epoch;
    x->own_epoch = part_own_epoch(p);
    x->base_key = seed.base ? tier_key(tp, seed.base) : NULL;
    x->last_key = tier_key(tp, seed.last);
    x->last_id = seed.last->id;
    x->whole = seed.base == seed.last;
    x->replay_from = seed.base ? seed.base->end_offset + 1 : 0;
    x->asked_ns = tier_now_ns(tp->tiers);
    producers_init(&x->producers);
    tier_job_submit(&tp->tiers->workers, &x->job);
}

/* The catalog may never have the leader's newest upload, but it soon has one that the leader named earlier.
 */
static struct tier_seed seed_choose(struct tier_part *tp, const struct part *p, int64_t *offset,
                                    int32_t epoch)
{
    struct tier_seed seed = tier_seed_for(&tp->catalog, *offset, epoch);
    struct tier_seed_wish *w = &tp->seed_wish;
    int64_t now = tier_now_ns(tp->tiers);
    if (seed.last) return seed;
    if (now >= w->until_ns || w->leader_epoch != p->leader_epoch || w->offset < log_end_offset(p->log) ||
        w->offset > *offset)
        *w = (struct tier_seed_wish){*offset, now + (int64_t)KEPT_MS * 1000000, epoch, p->leader_epoch};
    *offset = w->offset;
    return tier_seed_for(&tp->catalog, w->offset, w->epoch);
}

/* While the leader uploads quickly, it names a later offset each time. One that was downloaded for the same
 * leader is as good, if it is still ahead of this log. */
int tier_seed(struct part *p, int64_t offset, int32_t epoch)
{
    struct tier_part *tp = tier_part_of(p->home->shard->broker->tiers, p->topic_id, p->index);
    struct tier_seeding *x = tp->seeding;
    int64_t now = tier_now_ns(tp->tiers);
    if (x && x->job.busy) return PART_PENDING;
    if (x && x->job.rc && now < x->retry_ns) return ERR_KAFKA_STORAGE_ERROR;
    if (x && x->job.rc == 0 && x->leader_epoch == p->leader_epoch && x->offset >= log_end_offset(p->log) &&
        x->offset <= offset) {
        x->asked_ns = now;
        int rc = part_restart_tiered(p, x->offset + 1, strbuf_slice(&x->epochs), strbuf_slice(&x->snapshot));
        tp->tiers->counts.seeds += rc == 0;
        if (rc != ERR_BUSY) tier_seeding_free(x);
        return rc;
    }
    tier_seeding_free(x);
    struct tier_seed seed = seed_choose(tp, p, &offset, epoch);
    if (seed.last) seeding_begin(tp, p, seed, offset);
    else if (!list_linked(&tp->in_due)) tier_poke(tp);
    return PART_PENDING;
}
