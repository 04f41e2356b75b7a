/* The tiered partitions of a shard, and the round that gives each of them a step. */
#include "tier/cache.h"
#include "base/backoff.h"
#include "base/grow.h"
#include "log/inventory.h"
#include "tier/tier_int.h"

#include <stdlib.h>

#define FIRST_ROUND_MS 100

/* ---- partitions ---- */
struct part_id {
    struct uuid topic_id;
    int32_t index;
};

static uint64_t hash_of(struct part_id id)
{
    return hash_bytes((uint64_t)id.index, id.topic_id.b, sizeof id.topic_id.b);
}

static bool has_id(const void *value, const void *key)
{
    const struct tier_catalog *c = &((const struct tier_part *)value)->catalog;
    const struct part_id *id = key;
    return c->partition == id->index && uuid_eq(c->topic_id, id->topic_id);
}

struct tier_part *tier_part_find(const struct tiers *t, struct uuid topic_id, int32_t index)
{
    const struct part_id id = {topic_id, index};
    return map_get(&t->parts, hash_of(id), &id, has_id);
}

static void poke_now(struct timer *t, struct shard *s)
{
    (void)s;
    tier_poke(CONTAINER_OF(t, struct tier_part, again));
}

struct tier_part *tier_part_of(struct tiers *t, struct uuid topic_id, int32_t index)
{
    struct tier_part *tp = tier_part_find(t, topic_id, index);
    if (tp) return tp;
    tp = xcalloc(1, sizeof *tp);
    tp->tiers = t;
    tp->again.fire = poke_now;
    tp->opened_end = -1;
    tier_catalog_init(&tp->catalog, topic_id, index);
    list_init(&tp->in_due);
    list_init(&tp->in_uploaders);
    map_put(&t->parts, hash_of((struct part_id){topic_id, index}), tp);
    return tp;
}

static void part_free(struct tier_part *tp)
{
    timer_cancel(tp->tiers->b->shard, &tp->again);
    tier_anchor_free(tp->anchor);
    tier_sighting_free(tp->sighting);
    tier_upload_free(tp->upload);
    tier_removal_free(tp->removal);
    tier_purge_free(tp->purge);
    tier_seeding_free(tp->seeding);
    list_remove(&tp->in_due);
    list_remove(&tp->in_uploaders);
    tier_catalog_clear(&tp->catalog);
    strbuf_fini(&tp->gap_why);
    free(tp);
}

void tier_part_release(struct tier_part *tp)
{
    const struct part_id id = {tp->catalog.topic_id, tp->catalog.partition};
    if (tp->catalog.n || tp->anchor || tp->sighting || tp->upload || tp->removal || tp->purge || tp->seeding)
        return;
    if (tp->missed_below) return;
    if (tp->catalog.deleted_below && image_topic_by_id(&tp->tiers->b->image, id.topic_id)) return;
    map_del(&tp->tiers->parts, hash_of(id), &id, has_id);
    part_free(tp);
}

struct part *tier_hosted(const struct tier_part *tp)
{
    struct part *p = parts_find(&tp->tiers->b->parts, tp->catalog.topic_id, tp->catalog.partition);
    return p && part_tiered(p) && !log_faulted(p->log) ? p : NULL;
}

struct tier_view tier_view(struct tier_part *tp, const struct part *p)
{
    struct tiers *t = tp->tiers;
    int n;
    const struct log_epoch *epochs = log_epochs(p->log, &n);
    if (n > t->epochs_cap)
        t->epochs = xrealloc(t->epochs, (size_t)(t->epochs_cap = 2 * n) * sizeof *t->epochs);
    for (int i = 0; i < n; i++) t->epochs[i] = (struct tiered_epoch){epochs[i].epoch, epochs[i].start_offset};
    return (struct tier_view){.catalog = &tp->catalog,
                              .epochs = t->epochs,
                              .epochs_n = n,
                              .start_offset = log_start_offset(p->log),
                              .local_start_offset = log_local_start_offset(p->log),
                              .end_offset = log_flushed_offset(p->log),
                              .local_bytes = log_bytes(p->log),
                              .retention_ms = p->cfg.cleanup_delete ? p->cfg.retention_ms : -1,
                              .retention_bytes = p->cfg.cleanup_delete ? p->cfg.retention_bytes : -1,
                              .now_ms = os_wall_ms(t->b->shard->os),
                              .former_start_offset = log_inventory_former_start(p->log)};
}

char *tier_key(const struct tier_part *tp, const struct tier_segment *s)
{
    const struct tiered_id id = tier_catalog_id(&tp->catalog, s->id);
    struct strbuf key = {0};
    tiered_key(tp->tiers->b->node->tiers, &id, s->start_offset, tier_segment_custom(s), &key);
    return key.s;
}

void tier_poke_in(struct tier_part *tp, int64_t ms)
{
    int64_t at = tier_now_ns(tp->tiers) + ms * 1000000;
    if (!timer_armed(&tp->again) || at < tp->again.node.key) timer_set(tp->tiers->b->shard, &tp->again, at);
}

int64_t tier_back_off(struct tier_part *tp, int failures)
{
    struct broker *b = tp->tiers->b;
    int64_t most = min_i64(conf_ms(&b->conf, CONF_REMOTE_LOG_MANAGER_TASK_RETRY_BACKOFF_MAX_MS), INT32_MAX);
    int64_t first = min_i64(conf_ms(&b->conf, CONF_REMOTE_LOG_MANAGER_TASK_RETRY_BACKOFF_MS), most);
    int64_t ms = backoff_after_ms(failures, first, most);
    ms -= (int64_t)prng_below(&b->prng, (uint64_t)ms / 5 + 1);
    tier_poke_in(tp, ms);
    return tier_now_ns(tp->tiers) + ms * 1000000;
}

/* ---- the shard ---- */
static void round_begin(struct timer *timer, struct shard *s)
{
    struct tiers *t = CONTAINER_OF(timer, struct tiers, round);
    tier_cache_trim(t->cache);
    tier_workers_trim(&t->workers);
    tier_checkpoint_consider(t);
    MAP_FOREACH(it, struct tier_part, tp, &t->parts) tier_poke(tp);
    tier_feed_sync_all(t->feed);
    timer_set_ms(s, timer, conf_ms(&t->b->conf, CONF_REMOTE_LOG_MANAGER_TASK_INTERVAL_MS));
}

void tiering_topic_configured(struct broker *b, const struct image_topic *t)
{
    struct conf_topic conf;
    if (!b->node->tiers || b->tiers || b->image.reverting) return;
    broker_topic_conf(b, t, &conf);
    if (!conf.remote_storage_enable) return;
    b->tiered_before =
        grown_z(b->tiered_before, b->tiered_before_n, &b->tiered_before_cap, sizeof *b->tiered_before);
    b->tiered_before[b->tiered_before_n++] = (struct tiered_before){t->id, max_i64(b->image.offset, 1)};
}

/* A switch-off in the stored metadata counts as seen, as its deletions may not have been recorded. */
static void tiered_before_take(struct tiers *t)
{
    struct broker *b = t->b;
    for (size_t k = 0; k < b->tiered_before_n; k++) {
        const struct image_topic *topic = image_topic_by_id(&b->image, b->tiered_before[k].id);
        for (int32_t i = 0; topic && i < topic->parts_n; i++)
            if (broker_part_shard(b, topic->id, i) == b->shard->id)
                tier_part_of(t, topic->id, i)->tiered_offset = b->tiered_before[k].offset;
    }
}

void tiering_open(struct broker *b)
{
    if (!b->node->tiers) return;
    struct tiers *t = b->tiers = xcalloc(1, sizeof *t);
    t->b = b;
    map_init(&t->parts);
    list_init(&t->uploaders);
    tier_workers_init(&t->workers, b);
    t->cache = tier_cache_new(t);
    struct tier_positions at = tier_checkpoint_load(t);
    if (!at.n && b->tiered_before_n) tier_loss_suspect(t); /* only a checkpoint would tell */
    t->feed = tier_feed_new(t, at);
    tiered_before_take(t);
    t->round.fire = round_begin;
    timer_set_ms(b->shard, &t->round, FIRST_ROUND_MS);
    b->parts.remote = &tier_remote;
}

void tiering_partition_changed(struct broker *b, struct part *p)
{
    if (!b->tiers) return;
    struct tier_part *tp = part_tiered(p) ? tier_part_of(b->tiers, p->topic_id, p->index)
                                          : tier_part_find(b->tiers, p->topic_id, p->index);
    if (!tp) return;
    tp->was_off |= !part_tiered(p);
    if (part_tiered(p) && !b->image.reverting) tp->tiered_offset = b->image.offset;
    if (!b->serving && conf_alone(&b->conf) && part_tiered(p) && !log_faulted(p->log)) {
        tp->opened_end = log_end_offset(p->log);
        /* Only a mirror truncates here, and a log without any epoch has lost imported records, too. */
        tp->opened_epoch = p->cfg.importing ? p->leader_epoch
                           : log_last_epoch(p->log) < 0
                               ? 0
                               : (int32_t)max_i64(log_last_epoch(p->log), part_own_epoch(p));
        tier_check_end(tp, p);
    }
    tier_poke(tp);
}

void tiering_topic_removed(struct broker *b, const struct image_topic *t)
{
    if (!b->node->tiers) return;
    struct conf_topic conf;
    broker_topic_conf(b, t, &conf);
    if (!b->image.reverting && (conf.remote_storage_enable || conf.remote_log_delete_on_disable)) {
        b->tiered_deleted =
            grown_z(b->tiered_deleted, b->tiered_deleted_n, &b->tiered_deleted_cap, sizeof t->id);
        b->tiered_deleted[b->tiered_deleted_n++] = t->id;
    }
    for (int32_t i = 0; b->tiers && i < t->parts_n; i++) {
        struct tier_part *tp = tier_part_find(b->tiers, t->id, i);
        if (tp) tier_poke(tp);
    }
}

void tiering_stop(struct broker *b)
{
    if (b->tiers) tier_workers_stop(&b->tiers->workers);
}

void tiering_free(struct broker *b)
{
    struct tiers *t = b->tiers;
    free(b->tiered_deleted);
    free(b->tiered_before);
    if (!t) return;
    MAP_FOREACH(it, struct tier_part, tp, &t->parts) part_free(tp);
    map_fini(&t->parts);
    tier_checkpoint_free(t->checkpoint);
    tier_cache_free(t->cache);
    tier_feed_free(t->feed);
    tier_workers_fini(&t->workers);
    free(t->loss.notices);
    free(t->epochs);
    free(t);
    b->tiers = NULL;
}

/* ---- status ---- */
const struct tier_counts *tier_counts(const struct broker *b)
{
    return b->tiers ? &b->tiers->counts : NULL;
}

bool tier_status(const struct part *p, struct tier_status *out)
{
    struct tiers *t = p->home->shard->broker->tiers;
    struct tier_part *tp = part_tiered(p) ? tier_part_find(t, p->topic_id, p->index) : NULL;
    *out = (struct tier_status){0};
    if (!tp) return part_tiered(p);
    const struct tier_total *totals = tp->catalog.totals;
    *out = (struct tier_status){.known = tp->known,
                                .remote_bytes = totals[TIERED_COPY_FINISHED].bytes,
                                .remote_segments = totals[TIERED_COPY_FINISHED].segments,
                                .delete_lag_bytes = tp->unremoved.bytes,
                                .delete_lag_segments = tp->unremoved.segments,
                                .copy = tp->copy,
                                .local_delete = tp->local_delete,
                                .remote_delete = tp->remote_delete};
    const struct tier_block metadata = {"metadata_unavailable", tier_feed_why(tp), true};
    if (metadata.why) out->local_delete = metadata;
    if (metadata.why && part_leads(p)) out->copy = out->remote_delete = metadata;
    const struct tier_view v = tier_view(tp, p);
    int64_t covered = tier_covered_to(&v, v.local_start_offset);
    for (int i = log_segments_n(p->log) - 2; i >= 0 && log_segment(p->log, i + 1)->base_offset > covered;
         i--) {
        out->copy_lag_segments++;
        out->copy_lag_bytes += log_segment(p->log, i)->size;
    }
    return true;
}
