/* Deleting remote segments: DELETE_STARTED, then the objects, then DELETE_FINISHED.
 *
 * A partition's leader deletes what retention has passed, and copies that were given up. When a topic is
 * deleted or no longer tiered, any broker that has seen that request starts the deletion, and the leader of
 * the metadata partition carries it out. Absence alone deletes nothing: the metadata may be an older copy.
 *
 * Objects that a late request could still bring back are removed twice: at once, and after TIER_LATE_MS. Only
 * then is the segment forgotten. */
#include "ctl/recovery.h"
#include "membership/barrier.h"
#include "tier/tier_int.h"

#include <stdlib.h>

#define EVENTS_MAX 256 /* of one step */
#define REMOVALS_MAX 64
#define BACKLOG_MAX 1024 /* a catalog is slow to change far from its ends */
#define BARRIER_AGAIN_MS 1000
/* If the controller does not say how current this broker's metadata is, a topic must be gone for this long.
 */
#define UNSURE_MS 600000

struct tier_removal {
    struct tier_job job;
    struct tier_part *tp;
    struct doomed {
        struct uuid id;
        char *key;
        bool settled; /* before its objects were removed */
    } v[REMOVALS_MAX];
    int n, removed_n;
    int failures;
    int passed_n; /* segments that have failed in this pass, and must not keep the later ones */
    int64_t retry_ns;
    struct strbuf why; /* of the last failure */
};

static void removal_clear(struct tier_removal *r)
{
    while (r->n > 0) free(r->v[--r->n].key);
    r->removed_n = 0;
}

void tier_removal_free(struct tier_removal *r)
{
    if (!r) return;
    r->tp->removal = NULL;
    removal_clear(r);
    tier_job_fini(&r->job);
    strbuf_fini(&r->why);
    free(r);
}

void tier_removal_rest(struct tier_part *tp)
{
    tp->unremoved = (struct tier_total){0};
    if (tp->removal && !tp->removal->job.busy) tier_removal_free(tp->removal);
}

static int removal_run(struct tier_job *j)
{
    struct tier_removal *r = CONTAINER_OF(j, struct tier_removal, job);
    int rc = 0;
    while (r->removed_n < r->n && (rc = tiered_delete(j->store, r->v[r->removed_n].key, &j->why)) == 0)
        r->removed_n++;
    return rc;
}

static void removal_done(struct tier_job *j)
{
    struct tier_removal *r = CONTAINER_OF(j, struct tier_removal, job);
    struct tier_part *tp = r->tp;
    for (int i = 0; i < r->removed_n; i++) {
        struct tier_segment *s = tier_catalog_find(&tp->catalog, r->v[i].id);
        if (!s) continue;
        tp->tiers->counts.deletes += !s->swept;
        s->swept = true;
        s->gone = r->v[i].settled;
    }
    removal_clear(r);
    r->failures = j->rc ? r->failures + 1 : 0;
    r->passed_n += j->rc != 0;
    strbuf_reset(&r->why);
    strbuf_add_slice(&r->why, strbuf_slice(&j->why));
    tp->tiers->counts.delete_errors += j->rc != 0;
    if (j->rc) r->retry_ns = tier_back_off(tp, r->failures);
    tier_poke(tp);
}

static void removal_add(struct tier_part *tp, const struct tier_segment *s, bool settled)
{
    struct tier_removal *r = tp->removal;
    ASSERT(s->state == TIERED_DELETE_STARTED);
    if (!r) {
        r = tp->removal = xcalloc(1, sizeof *r);
        r->tp = tp;
        r->job = (struct tier_job){.kind = TIER_WORK_DELETE, .run = removal_run, .done = removal_done};
    }
    if (r->job.busy || r->n == REMOVALS_MAX || tier_now_ns(tp->tiers) < r->retry_ns) return;
    r->v[r->n++] = (struct doomed){s->id, tier_key(tp, s), settled};
}

static int room_beside(int64_t backlog)
{
    return (int)min_i64(EVENTS_MAX, max_i64(BACKLOG_MAX - backlog, 0));
}

/* Carries on with the segments whose deletion has started. Returns how many more may start now. */
static int remove_started(struct tier_part *tp)
{
    const struct tier_catalog *c = &tp->catalog;
    int64_t now_ms = os_wall_ms(tp->tiers->b->shard->os), left = c->totals[TIERED_DELETE_STARTED].segments;
    int events = 0, wanted = 0, passed_n = tp->removal ? tp->removal->passed_n : 0;
    tp->unremoved = (struct tier_total){0};
    for (const struct tier_segment *s = c->v; left > 0; s++) {
        if (s->state != TIERED_DELETE_STARTED) continue;
        left--;
        tp->unremoved.segments += !s->swept;
        tp->unremoved.bytes += s->swept ? 0 : s->bytes;
        bool settled = tier_is_settled(s, now_ms);
        if (s->gone && events++ < EVENTS_MAX) tier_emit_state(tp, s->id, TIERED_DELETE_FINISHED);
        if (s->gone || (s->swept && !settled)) continue;
        if (wanted++ >= passed_n) removal_add(tp, s, settled);
    }
    struct tier_removal *r = tp->removal;
    int room = room_beside(tp->unremoved.segments);
    if (!r) return room;
    if (wanted && wanted <= passed_n && !r->job.busy) {
        r->passed_n = 0;
        tier_poke(tp);
    }
    if (r->n && !r->job.busy) tier_job_submit(&tp->tiers->workers, &r->job);
    if (!wanted && !r->job.busy) tier_removal_free(r);
    else if (r->failures) tp->remote_delete = (struct tier_block){"store_error", strbuf_cstr(&r->why), true};
    return room;
}

void tier_removal_step(struct tier_part *tp, const struct tier_view *v)
{
    const struct tier_catalog *c = &tp->catalog;
    int room = remove_started(tp);
    for (size_t i = 0; i < c->n && room > 0; i++) {
        if (!tier_is_due(v, &c->v[i], tier_upload_id(tp))) continue;
        /* The event that finished a copy may be among the lost ones. Notices stay for the same time. */
        if (tp->has_gap && c->v[i].state == TIERED_COPY_STARTED) continue;
        tier_check_unneeded(v, &c->v[i]); /* invariant 1 of step.c */
        tier_emit_state(tp, c->v[i].id, TIERED_DELETE_STARTED);
        room--;
    }
}

/* ---- a topic that is gone, or no longer tiered ---- */
/* Another broker may have uploaded for a topic of which this one has not heard yet. So the image decides only
 * after a barrier that began when the catalog was already as it is. */
struct tier_purge {
    struct tier_part *tp;
    struct barrier *barrier; /* under way */
    uint64_t version;        /* of the catalog */
    bool passed, told;
    int64_t since_ns, again_ns;
};

void tier_purge_free(struct tier_purge *x)
{
    if (!x) return;
    x->tp->purge = NULL;
    barrier_free(x->barrier);
    free(x);
}

static void barrier_left(void *arg, bool passed)
{
    struct tier_purge *x = arg;
    int64_t now = tier_now_ns(x->tp->tiers);
    x->passed = passed && (barrier_is_sure(x->barrier) || now - x->since_ns >= (int64_t)UNSURE_MS * 1000000);
    barrier_free(x->barrier);
    x->barrier = NULL;
    x->again_ns = x->passed ? 0 : now + (int64_t)BARRIER_AGAIN_MS * 1000000;
    if (x->passed) tier_poke(x->tp);
}

static bool is_unwanted(const struct tier_part *tp)
{
    struct broker *b = tp->tiers->b;
    const struct image_topic *t = image_topic_by_id(&b->image, tp->catalog.topic_id);
    struct conf_topic conf;
    if (t) broker_topic_conf(b, t, &conf);
    return !t || !conf.remote_storage_enable;
}

static bool purge_was_requested(const struct tier_part *tp)
{
    struct broker *b = tp->tiers->b;
    const struct image_topic *t = image_topic_by_id(&b->image, tp->catalog.topic_id);
    struct conf_topic conf;
    if (conf_bool(&b->conf, CONF_MOLDAU_REMOTE_DELETE_UNCLAIMED)) return true;
    for (size_t i = b->tiered_deleted_n; !t && i > 0; i--)
        if (uuid_eq(b->tiered_deleted[i - 1], tp->catalog.topic_id)) return true;
    if (t) broker_topic_conf(b, t, &conf);
    /* Tiering that ended with the recovery of the quorum was not switched off. */
    return t && conf.remote_log_delete_on_disable && tp->tiered_offset &&
           recoveries_before(tp->tiered_offset + 1) == recoveries_before(b->image.offset + 1);
}

static void unclaimed_report(struct tier_part *tp)
{
    tp->purge->told = true;
    logline(LOG_WARN, tp->catalog.topic,
            "partition %d has remote segments, but its topic is unknown or not tiered, and no deletion was "
            "seen; they stay for `moldau restore --from-tiers` until moldau.remote.delete.unclaimed is set",
            tp->catalog.partition);
}

static bool purge_is_sure(struct tier_part *tp)
{
    struct broker *b = tp->tiers->b;
    struct tier_purge *x = tp->purge;
    if (!x) {
        x = tp->purge = xcalloc(1, sizeof *x);
        *x = (struct tier_purge){.tp = tp, .since_ns = tier_now_ns(tp->tiers)};
    }
    if (conf_alone(&b->conf)) return true;
    if (x->barrier || tier_now_ns(tp->tiers) < x->again_ns) return false;
    bool sure = x->passed && x->version == tp->catalog.version;
    x->passed = false;
    x->version = tp->catalog.version;
    if (!sure) x->barrier = barrier_pass(b, barrier_left, x);
    return sure;
}

void tier_purge_step(struct tier_part *tp)
{
    const struct tier_catalog *c = &tp->catalog;
    bool purges = c->n && is_unwanted(tp), leads = purges && tier_feed_leads(tp);
    bool alive = purges && (int64_t)c->n > c->totals[TIERED_DELETE_STARTED].segments;
    if (c->n && !purges) tp->tiered_offset = tp->tiers->b->image.offset;
    if (!alive && tp->purge && !tp->purge->barrier) tier_purge_free(tp->purge);
    if (!leads) tier_removal_rest(tp);
    int room = leads ? remove_started(tp) : room_beside(c->totals[TIERED_DELETE_STARTED].segments);
    if (!alive || !room) return;
    if (!purge_was_requested(tp)) {
        if (leads && !(tp->purge && tp->purge->told) && purge_is_sure(tp)) unclaimed_report(tp);
        return;
    }
    if (!purge_is_sure(tp)) return;
    for (size_t i = 0; i < c->n && room > 0; i++) {
        if (c->v[i].state == TIERED_DELETE_STARTED) continue;
        tier_emit_state(tp, c->v[i].id, TIERED_DELETE_STARTED);
        room--;
    }
}
