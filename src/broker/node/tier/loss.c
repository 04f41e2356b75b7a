/* What happens when __remote_log_metadata has lost events.
 *
 * A replica has a *gap* if records below its first segment are in no remote segment, and nothing shows that
 * they were deleted. The gap stays until the old topic is put back, or retention.bytes or a request passes
 * it. Its records' age is unknown, so retention.ms does not.
 * Putting the topic back discards the events of all uploads since the loss, whichever partition they belong
 * to. So no broker deletes an uploaded local segment while there is a gap anywhere.
 *
 * Other shards and brokers learn of a gap from a *notice* in that topic: the event of a copy that never
 * finishes, with a special id. Any broker that misses a partition's segments writes one. The partition's
 * leader deletes it like any abandoned copy, once it has no gap.
 *
 * Invariants
 * 1. Local segments stay until the shard has read every partition of the topic, since any may have a notice.
 * 2. A shard that may have lost events itself gives the others time to write their notices.
 * 3. No checkpoint is written meanwhile. It has no notices, and the old one tells the next start of the loss.
 */
#include "base/grow.h"
#include "log/inventory.h"
#include "tier/tier_int.h"

#include <stdio.h>

#define DOUBT_ROUNDS 2 /* a round reads all partitions of the topic */
#define DOUBT_MS_MIN 5000
#define AGAIN_MS 200

/* ---- notices ---- */
void tier_loss_apply(struct tiers *t, const struct tiered_event *e)
{
    struct tier_loss *x = &t->loss;
    if (!tier_is_notice(e->id.segment)) return;
    for (size_t i = x->notices_n; i-- > 0;)
        if (uuid_eq(x->notices[i].id, e->id.segment)) x->notices[i] = x->notices[--x->notices_n];
    if (e->state != TIERED_COPY_STARTED) return;

    x->notices = grown_z(x->notices, x->notices_n, &x->notices_cap, sizeof *x->notices);
    x->notices[x->notices_n++] = (struct tier_notice){e->id.segment, e->id.topic_id, e->id.partition};
    struct tier_part *tp = tier_part_find(t, e->id.topic_id, e->id.partition);
    if (tp) tp->missed_below = 0;
}

static const struct image_topic *tiered_topic(const struct tiers *t, struct uuid id)
{
    const struct image_topic *topic = image_topic_by_id(&t->b->image, id);
    struct conf_topic conf;
    if (topic) broker_topic_conf(t->b, topic, &conf);
    return topic && conf.remote_storage_enable ? topic : NULL;
}

static void notice_write(struct tier_part *tp, const struct image_topic *topic, int64_t offset)
{
    struct tiers *t = tp->tiers;
    const struct tier_catalog *c = &tp->catalog;
    for (const struct tier_notice *n = t->loss.notices; n && n < t->loss.notices + t->loss.notices_n; n++)
        if (uuid_eq(n->topic_id, c->topic_id) && n->partition == c->partition) return;

    const struct uuid id = tier_notice_id(prng_uuid(&t->b->prng));
    tier_emit(tp, &(struct tiered_event){.kind = TIERED_EVENT_NEW,
                                         .id = {slice_cstr(topic->name), c->topic_id, c->partition, id},
                                         .broker = t->b->node->id,
                                         .time_ms = os_wall_ms(t->b->shard->os),
                                         .state = TIERED_COPY_STARTED,
                                         .start_offset = offset,
                                         .end_offset = offset,
                                         .max_time_ms = -1,
                                         .epochs = &(struct tiered_epoch){0, offset},
                                         .epochs_n = 1,
                                         .txn_index_empty = true});
}

/* ---- gaps ---- */
void tier_loss_suspect(struct tiers *t)
{
    t->loss.in_doubt = true;
}

void tier_loss_reset(struct tiers *t)
{
    MAP_FOREACH(it, struct tier_part, tp, &t->parts)
    {
        const struct tier_catalog *c = &tp->catalog;
        for (size_t i = 0; i < c->n && !tp->missed_below; i++)
            if (c->v[i].state == TIERED_COPY_FINISHED) tp->missed_below = c->v[i].start_offset + 1;
    }
    t->loss.notices_n = 0;
    tier_loss_suspect(t);
}

/* Returns where the replica's gap begins, or -1. */
static int64_t gap_find(struct tier_part *tp, struct part *p)
{
    const struct tier_view v = tier_view(tp, p);
    int64_t at = tier_accounted_to(v.catalog, v.start_offset);
    if (at >= v.local_start_offset) {
        log_inventory_drop_former_start(p->log);
        return -1;
    }
    at = tier_accounted_to(v.catalog, max_i64(at, v.former_start_offset));
    return at < v.local_start_offset ? at : -1;
}

static void gap_report(struct tier_part *tp, const struct part *p, int64_t from)
{
    const struct tier_catalog *c = &tp->catalog;
    int64_t end = log_local_start_offset(p->log);
    for (size_t i = 0; i < c->n; i++)
        if (c->v[i].state == TIERED_COPY_FINISHED && c->v[i].start_offset > from)
            end = min_i64(end, c->v[i].start_offset);

    strbuf_reset(&tp->gap_why);
    strbuf_printf(&tp->gap_why,
                  TIERED_TOPIC
                  " has lost the events of offsets %lld to %lld; put that topic back, or give up "
                  "all records below %lld with delete-records",
                  (long long)from, (long long)end - 1, (long long)end);
    tp->remote_delete = (struct tier_block){"metadata_unavailable", strbuf_cstr(&tp->gap_why), true};
}

void tier_loss_step(struct tier_part *tp, struct part *p)
{
    struct tier_loss *x = &tp->tiers->loss;
    int64_t gap = p ? gap_find(tp, p) : -1;
    x->gaps_n -= tp->has_gap;
    x->gaps_n += tp->has_gap = gap >= 0;
    if (tp->has_gap) gap_report(tp, p, gap);

    /* The leader knows best, but it may be down. */
    bool leads = p && part_leads(p);
    int64_t missed = tp->missed_below - 1, offset = leads ? gap : missed;
    if (!leads && missed >= 0 && tier_accounted_to(&tp->catalog, missed) > missed) offset = -1;
    const struct image_topic *topic = offset >= 0 ? tiered_topic(tp->tiers, tp->catalog.topic_id) : NULL;
    if (topic) notice_write(tp, topic, offset);
    else tp->missed_below = 0;
}

/* ---- the pause ---- */
static bool is_in_doubt(struct tiers *t)
{
    struct tier_loss *x = &t->loss;
    if (x->in_doubt && tier_feed_has_read_all(t->feed, NULL)) {
        int64_t round_ms = min_i64(conf_ms(&t->b->conf, CONF_REMOTE_LOG_MANAGER_TASK_INTERVAL_MS), INT32_MAX);
        x->doubt_until_ns = tier_now_ns(t) + max_i64(DOUBT_ROUNDS * round_ms, DOUBT_MS_MIN) * 1000000;
        x->in_doubt = false;
    }
    return x->in_doubt || tier_now_ns(t) < x->doubt_until_ns;
}

/* A notice of a topic that is gone, or no longer tiered, has no leader to delete it. */
static const struct tier_notice *notice_find(const struct tiers *t)
{
    for (size_t i = 0; i < t->loss.notices_n; i++)
        if (tiered_topic(t, t->loss.notices[i].topic_id)) return &t->loss.notices[i];
    return NULL;
}

bool tier_loss_is_open(struct tiers *t)
{
    return is_in_doubt(t) || t->loss.gaps_n || notice_find(t);
}

bool tier_loss_holds(struct tier_part *tp)
{
    struct tiers *t = tp->tiers;
    const struct tier_notice *n = notice_find(t);
    struct tier_block block = {.code = "metadata_unavailable", .fault = true};
    if (n) {
        snprintf(t->loss.why, sizeof t->loss.why,
                 "local segments stay until the events of %s-%d that " TIERED_TOPIC
                 " has lost are put back or given up",
                 tiered_topic(t, n->topic_id)->name, n->partition);
        block.why = t->loss.why;
    } else if (t->loss.gaps_n)
        block.why =
            "local segments stay until the events that " TIERED_TOPIC " has lost are put back or given up";
    else if (!tier_feed_has_read_all(t->feed, &block.fault)) {
        block.why = "local segments stay until all partitions of " TIERED_TOPIC " have been read";
        if (!block.fault) tier_poke_in(tp, AGAIN_MS);
    } else if (is_in_doubt(t)) {
        block.why = "local segments stay a moment, while the brokers check " TIERED_TOPIC " for lost events";
        block.fault = false;
    } else return false;
    tp->local_delete = block;
    return true;
}
