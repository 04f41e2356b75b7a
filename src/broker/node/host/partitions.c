/* Partitions of this shard come and go with the image's topics.
 *
 *   image changes -> changes -> change_some, a few a turn -> open_part | remove_part
 *                                   \--none is left--> after_changes goes home
 *
 * Making and renaming directories takes a tenth of a millisecond each, so a topic of thousands of partitions
 * is opened in slices, and others are served between. What waits for them is told when all are done. At a
 * start they are opened at once: nobody is served yet.
 *
 * Invariants
 * 1. A deleted topic's directory has its other name before a new topic needs this one. The two topics may be
 * on different shards, so all shards remove before any of them opens.
 * 2. A partition that is neither open, nor in unopened, nor in changes is not of this shard. */
#include "host/partitions.h"
#include "controller/controller.h"
#include "controller/incidents.h"
#include "host/checkpoint_write.h"
#include "host/moves.h"
#include "host/repair.h"
#include "log/inventory.h"
#include "part/snapshot.h"
#include "log/journal.h"
#include "host/strays.h"
#include "host/unopened.h"
#include "membership/cordons.h"
#include "base/hash.h"
#include "ctl/feature.h"
#include "ctl/ids.h"
#include "kp/partition_change_record.h"
#include "host/preferred_dirs.h"
#include "part/dir.h"
#include "part/purge.h"
#include "tiered/event.h"

#include <stdio.h>
#include <stdlib.h>

#define REOPEN_MS 2000
#define CHECKPOINT_SOON_MS 100 /* once for many topics */
#define CHANGES_PER_TURN 16

/* Whether this replica can begin with an empty log and lose nothing: others have what was acknowledged. */
static bool others_have(const struct broker *b, const struct image_part *p)
{
    int32_t id = b->node->id;
    return p->isr_n + p->elr_n > 0 && !ids_have(ids_of(p->isr, p->isr_n), id) &&
           !ids_have(ids_of(p->elr, p->elr_n), id) &&
           (p->leader >= 0 || !ids_have(ids_of(p->last_elr, p->last_elr_n), id));
}

/* A cordoned or failing directory is taken only if there is no other, since the controller has assigned the
 * replica. */
static int hashed_dir(const struct broker *b, const struct image_topic *t, int32_t index)
{
    const struct node *node = b->node;
    int cordoned = -1, failing = -1;
    uint64_t h = hash_bytes(1, t->name, strlen(t->name)) + (uint64_t)index;
    for (int i = 0; i < node->dirs_n; i++) {
        int k = (int)((h + (uint64_t)i) % (uint64_t)node->dirs_n);
        if (!node->dirs[k].online) continue;
        if (i64s_has(&b->failing_dirs, k)) failing = k;
        else if (!cordons_have(b, k)) return k;
        else if (cordoned < 0) cordoned = k;
    }
    return cordoned >= 0 ? cordoned : failing;
}

/* A new log goes to the directory that the metadata names, to the preferred one, or to one by its hash. */
static struct log_location locate(struct broker *b, const struct image_topic *t, int32_t index, int preferred,
                                  const struct unopened *before)
{
    const struct node *node = b->node;
    struct log_search search = controller_log_search(&b->image, t, index, node->id);
    /* A replica that is assigned while the broker runs must not take up an old log in another directory. */
    for (int i = 0; b->serving && !before && i < node->dirs_n; i++)
        if (node->dirs[i].online && search.named == NAMED_ABSENT && uuid_eq(node->dirs[i].id, search.dir_id))
            return (struct log_location){PLACE_NEW, i, -1};

    search.spare = others_have(b, &t->parts[index]);
    struct log_location at = locate_log(b->shard->os, node->dirs, node->dirs_n, &search);
    if (at.ignored >= 0 && !b->serving)
        logline(LOG_WARN, t->name, "partition %d uses its log in %s, and ignores another one in %s", index,
                node->dirs[at.dir].path, node->dirs[at.ignored].path);
    if (at.place == PLACE_MISSING && before && before->no_room) /* only because it could not be created */
        return (struct log_location){PLACE_NEW, before->dir, -1};
    if (at.place != PLACE_MISSING && at.dir < 0)
        at.dir = preferred >= 0 ? preferred : hashed_dir(b, t, index);
    return at;
}

/* After a clean stop, checkpoints with another topic ID count only if this topic has a directory. */
static bool are_stale(struct broker *b, const struct checkpoints *cp, const struct unopened *u)
{
    char path[4096];
    bool marked;
    if (!checkpoints_are_stale(cp, u->topic, u->index, u->topic_id, false)) return false;
    if (checkpoints_are_stale(cp, u->topic, u->index, u->topic_id, b->node->dirs[u->dir].clean)) return true;
    snprintf(path, sizeof path, "%s/%s-%d", b->node->dirs[u->dir].path, u->topic, u->index);
    return part_dir_claim(b->shard->os, path, u->topic_id, &marked) == 0 &&
           os_stat(b->shard->os, path, &(struct os_stat){0}) != 0;
}

/* What an earlier run's checkpoints, or an earlier try, know of its files. */
static void recall(struct unopened *u, const struct checkpoints *cp, const struct unopened *before)
{
    if (cp) {
        u->recovery_point = max_i64(checkpoint_get(&cp->recovery, u->topic, u->index), 0);
        u->start_offset = checkpoint_get(&cp->start, u->topic, u->index);
        u->clean_offset = checkpoint_get(&cp->clean, u->topic, u->index);
        u->high_watermark = checkpoint_get(&cp->high, u->topic, u->index);
        const struct i64s *txns = checkpoint_txns(&cp->txns, u->topic, u->index);
        if (txns) u->txns = *txns;
    } else if (before) {
        u->recovery_point = before->recovery_point;
        u->start_offset = before->start_offset;
        u->clean_offset = before->clean_offset;
        u->high_watermark = before->high_watermark;
        u->txns = before->txns;
    }
}

/* A replica must not rejoin with a hole, since it copies only what follows its end. Our compaction keeps the
 * last batch header of each segment, so a gap between segments is a loss. Apache Kafka's can leave gaps, so
 * the rest of a log is given up only if another replica has it or the checkpoints rule those gaps out.
 * A log without replicas needs that where the journal has its records, which are restored only at its end. */
static void judge_gaps(const struct broker *b, const struct image_topic *t, int32_t index,
                       const struct unopened *u, struct log_open_opts *o)
{
    const struct image_part *p = &t->parts[index];
    size_t n = 0;
    bool spare = others_have(b, p);
    o->gaps_are_losses = spare || (p->replicas_n > 1 && u->recovery_point > 0);
    o->gaps_up_to = spare ? -1 : u->clean_offset;
    const struct journal_entry *e = b->journal ? journal_find(b->journal, t->id, index, &n) : NULL;
    if (o->gaps_are_losses || !n) return;
    o->gaps_are_losses = true;
    o->gaps_up_to = max_i64(u->clean_offset, e->first_offset);
}

static void stays_unopened(struct broker *b, struct unopened *u, const struct unopened *before,
                           const struct log_evidence *e, const char *cut)
{
    enum log_state state = verdict_state(e);
    bool explained = state == LOG_UNREADABLE || e->error == ERR_UNSUPPORTED_FOR_MESSAGE_FORMAT;
    u->no_room = state == LOG_NO_ROOM;
    u->reason = state == LOG_MISSING      ? "directory_missing"
                : state == LOG_UNREADABLE ? "damaged"
                : state == LOG_FAILED     ? "open_error"
                : e->error == ERR_NOFILES ? "no_files"
                                          : "disk_full";
    if (e->error == ERR_INVALID_CONFIG) {
        logline(LOG_ERROR, u->topic,
                "%s/%s-%d refers to segments in tiered storage, but no store is configured; set "
                "remote.log.storage.system.enable=true and moldau.remote.storage.url",
                b->node->dirs[u->dir].path, u->topic, u->index);
        b->needs_store = true;
        unopened_put(&b->unopened, u);
        return;
    }
    if (state == LOG_MISSING && !before)
        logline(LOG_ERROR, u->topic,
                "partition %d is in a missing log directory; it stays offline until the directory is "
                "restored, or until you abandon its records with `leader-election --election-type unclean`",
                u->index);
    else if (state != LOG_MISSING && (!before || before->no_room != u->no_room))
        logline(LOG_ERROR, u->topic, "cannot open partition %d in %s: %s; it stays offline%s", u->index,
                b->node->dirs[u->dir].path, explained && cut[0] ? cut : os_why(),
                u->no_room ? " until space is freed" : "");
    unopened_put(&b->unopened, u);
    if (state == LOG_MISSING) return;

    bool joined = b->serving && !b->conf.solo && b->image.brokers_n > 1;
    /* An only replica that was given up is never created again without an operator's consent. */
    bool waits = u->no_room && image_topic_by_id(&b->image, u->topic_id)->parts[u->index].replicas_n == 1;
    if (!before && !waits && (joined || !conf_alone(&b->conf))) moves_tell_lost(b, u->topic_id, u->index);
    if (u->no_room) timer_set_ms(b->shard, &b->reopen, REOPEN_MS);
    if (state == LOG_UNREADABLE) repair_schedule(b);
}

/* The partition itself has reported damage and missing records. */
static void opening_report(const struct part *p, const struct unopened *before, const struct log_evidence *e)
{
    if (e->place == PLACE_REPLACED)
        logline(LOG_WARN, p->topic,
                "partition %d has lost its log directory; recreating it in %s from the other replicas",
                p->index, p->root);
    else if (before && before->dir < 0 && e->empty)
        logline(LOG_WARN, p->topic,
                "partition %d starts empty in %s; the records in its missing log directory are abandoned",
                p->index, p->root);
    else if (verdict_state(e) == LOG_VANISHED)
        logline(LOG_WARN, p->topic,
                "partition %d has no directory in %s and starts empty; any records that only this replica "
                "had are lost",
                p->index, p->root);
    else if (before)
        logline(LOG_INFO, p->topic, "partition %d is open%s", p->index,
                before->no_room ? ": space is available again" : " again");
}

static struct part_duty duty_of(const struct broker *b, const struct image_part *p)
{
    return (struct part_duty){.self = b->node->id,
                              .leader = p->leader,
                              .leader_epoch = p->leader_epoch,
                              .partition_epoch = p->partition_epoch,
                              .replicas = p->replicas,
                              .replicas_n = p->replicas_n,
                              .in_sync = p->isr,
                              .in_sync_n = p->isr_n};
}

static bool is_replica(const struct broker *b, const struct image_part *p)
{
    return ids_have(ids_of(p->replicas, p->replicas_n), b->node->id);
}

/* Leads or follows as the image says; whoever lives by that is told. led: it did so far. */
static void take_duty(struct broker *b, struct part *p, const struct image_part *ip, bool led)
{
    struct part_duty d = duty_of(b, ip);
    if (led && d.leader != d.self) b->hooks->resigning(b, p);
    bool lacked = part_lacks_synced(p);
    part_take_duty(p, &d);
    if (p->role != PART_FOLLOWER || ip->recovering) repair_lose_source(b, p);
    /* The checkpoint would vouch for the unsynced batches that now take the lost offsets. */
    if (lacked && part_leads(p) && b->serving) broker_ask_checkpoints(b);
    b->hooks->role_changed(b, p, led);
}

/* ---- replicas that come back ---- */
static void remember(struct broker *b, struct uuid topic_id, int32_t index, int64_t claimed)
{
    if (claimed <= 0) return;
    struct bygone *g = xcalloc(1, sizeof *g);
    *g = (struct bygone){.topic_id = topic_id, .index = index, .claimed = claimed};
    list_init(&g->link);
    list_push_back(&b->bygones, &g->link);
}
static void recall_bygone(struct broker *b, struct part *p)
{
    LIST_FOREACH(l, &b->bygones)
    {
        struct bygone *g = LIST_ENTRY(l, struct bygone, link);
        if (g->index != p->index || !uuid_eq(g->topic_id, p->topic_id)) continue;
        p->claimed = p->claiming = max_i64(p->claimed, g->claimed);
        list_remove(l);
        free(g);
    }
}

/* If such a replica has no directory, the checkpoints can only be about one that was reassigned away. */
static bool is_being_added(const struct broker *b, const struct image_part *p)
{
    return ids_have(ids_of(p->adding, p->adding_n), b->node->id) && others_have(b, p);
}

/* Chooses among the checkpoints of all directories. Another's count only for a log that has just moved: they
 * may be about an older copy. */
static const struct checkpoints *checkpoints_of(const struct broker *b, const struct checkpoints *all,
                                                const struct unopened *u)
{
    for (int i = 0; i < b->node->dirs_n; i++) {
        const struct checkpoints *cp = &all[(u->dir + i) % b->node->dirs_n];
        if (checkpoint_get(&cp->recovery, u->topic, u->index) >= 0 &&
            checkpoint_get(&cp->high, u->topic, u->index) >= 0)
            return cp;
    }
    return &all[u->dir];
}

/* Without the metadata topic, no broker of the cluster has ever had a store. */
static bool lacks_store(const struct broker *b, const struct conf_topic *cfg)
{
    return cfg->remote_storage_enable && !b->parts.remote && image_topic(&b->image, slice_cstr(TIERED_TOPIC));
}

/* Opens the log with what u knows of it, and restores its end from the journal. */
static int log_load(struct broker *b, const struct image_topic *t, const struct conf_topic *cfg,
                    bool restores, struct unopened *u, struct log_open_opts *o, struct part **out)
{
    const struct image_part *ip = &t->parts[u->index];
    *o = (struct log_open_opts){.clean = b->node->dirs[u->dir].clean,
                                .recovery_point = u->recovery_point,
                                .start_offset = u->start_offset,
                                .inventory = true,
                                .is_sole = ip->replicas_n == 1,
                                .lacks_store = lacks_store(b, cfg),
                                .txns = &u->txns};
    judge_gaps(b, t, u->index, u, o);
    int rc = part_open(&b->parts, b->node->dirs[u->dir].path, u->dir, t->id, t->name, u->index, cfg,
                       ip->leader_epoch, ip->leader < 0, o, out);
    if (rc) return rc;

    struct part *p = *out;
    u->clean_offset = log_inventory_limit_clean(p->log, u->clean_offset);
    /* The journal may bring back a truncated end, which only the leader can tell from committed records. */
    u->high_watermark = min_i64(u->high_watermark, p->high_watermark);
    if (restores && (rc = part_restore(p, b->journal, o->start_offset)) != 0) {
        part_remove(p, 0, -1);
        return rc;
    }

    part_note_compacted(p, u->clean_offset);
    part_end_compacted_txns(p);
    p->replicated = ip->replicas_n > 1;
    /* What is committed of a log with replicas only they know; this node remembers how far it was. */
    if (p->replicated)
        p->high_watermark =
            max_i64(log_local_start_offset(p->log), min_i64(u->high_watermark, p->high_watermark));
    bool compacted = cfg->cleanup_compact || u->clean_offset >= 0 || log_inventory_purge_point(p->log);
    if (b->parts.isr_wanted && compacted) purge_load(p);
    return 0;
}

static int open_at(struct broker *b, struct image_topic *t, int32_t index, const struct conf_topic *cfg,
                   const struct checkpoints *cp, struct log_location at)
{
    const struct image_part *ip = &t->parts[index];
    struct unopened *before = unopened_find(&b->unopened, t->id, index);
    struct unopened u = {.topic_id = t->id,
                         .topic = t->name,
                         .index = index,
                         .dir = at.dir,
                         .start_offset = -1,
                         .clean_offset = -1,
                         .high_watermark = -1};
    struct log_evidence e = {.place = at.place, .error = ERR_IO, .expected = cp && !others_have(b, ip)};
    struct log_open_opts o = {0};
    struct part *p = NULL;
    if (at.place != PLACE_MISSING) {
        bool continues = at.place != PLACE_REPLACED && (cp || before);
        if (cp) cp = checkpoints_of(b, cp, &u);
        if (cp && at.place == PLACE_NEW && is_being_added(b, ip))
            remember(b, t->id, index, checkpoint_get(&cp->recovery, t->name, index));
        else if (continues && !(cp && are_stale(b, cp, &u))) recall(&u, cp, before);
        e.error = log_load(b, t, cfg, continues, &u, &o, &p);
    }
    if (e.error) {
        stays_unopened(b, &u, before, &e, o.cut);
        return e.error;
    }

    struct uuid told = image_dir(ip, b->node->id);
    bool moved = ip->dirs && !uuid_eq(told, b->node->dirs[u.dir].id) && !uuid_eq(told, DIR_LOST);
    if (moved && !conf_alone(&b->conf)) {
        p->found_told_ns = os_mono_ns(b->shard->os);
        moves_tell(b, t->id, index, u.dir, NULL);
    }
    recall_bygone(b, p);
    repair_resume(b, p);
    part_note_findings(p);

    e.empty = log_end_offset(p->log) == 0;
    e.lacks_synced = p->missing_to > 0;
    e.damaged = p->damaged_below > 0;
    opening_report(p, before, &e);
    if (before) unopened_free(before);
    b->hooks->opened(b, p);
    take_duty(b, p, ip, false);
    return 0;
}

static int open_part(struct broker *b, struct image_topic *t, int32_t index, const struct conf_topic *cfg,
                     const struct checkpoints *cp)
{
    if (!is_replica(b, &t->parts[index])) return 0;
    int preferred = preferred_dir_take(b, slice_cstr(t->name), index);
    if (preferred >= 0 && (!b->node->dirs[preferred].online || cordons_have(b, preferred))) preferred = -1;
    int rc = open_at(b, t, index, cfg, cp,
                     locate(b, t, index, preferred, unopened_find(&b->unopened, t->id, index)));
    /* The controller may have chosen another directory. */
    if (rc == 0 && preferred >= 0 && image_metadata_version(&b->image) >= MV_DIRECTORIES)
        mover_request(&b->mover, parts_find(&b->parts, t->id, index), preferred,
                      b->node->dirs[preferred].path);
    return rc;
}

/* A failure is logged, and leaves the partition in unopened. */
static void open_one_part(struct broker *b, struct image_topic *t, int32_t index)
{
    struct conf_topic cfg;
    broker_topic_conf(b, t, &cfg);
    (void)!open_part(b, t, index, &cfg, NULL);
}

static void reopen(struct timer *timer, struct shard *s)
{
    struct broker *b = s->broker;
    int n = 0;
    LIST_FOREACH(l, &b->unopened) n++;
    for (int i = 0; i < n; i++) { /* what fails again goes to the end */
        struct unopened *u = LIST_ENTRY(b->unopened.next, struct unopened, link);
        struct image_topic *t = u->no_room ? image_topic_by_id(&b->image, u->topic_id) : NULL;
        list_remove(&u->link);
        list_push_back(&b->unopened, &u->link);
        if (t) open_one_part(b, t, u->index);
    }
    LIST_FOREACH(l, &b->unopened)
    if (LIST_ENTRY(l, struct unopened, link)->no_room) timer_set_ms(s, timer, REOPEN_MS);
}

static void remove_part(struct broker *b, struct uuid topic_id, int32_t index)
{
    int64_t delay_ms = conf_ms(&b->conf, CONF_LOG_SEGMENT_DELETE_DELAY_MS);
    struct part *p = parts_find(&b->parts, topic_id, index);
    struct unopened *u = unopened_find(&b->unopened, topic_id, index);
    if (u && u->dir >= 0) part_discard(&b->parts, b->node->dirs[u->dir].path, u->topic, u->index, delay_ms);
    if (u) unopened_free(u);
    if (!p) return;
    if (image_topic_by_id(&b->image, topic_id)) repair_lose_source(b, p);
    repair_drop(b, p, delay_ms);
    b->hooks->closing(b, p);
    if (image_topic_by_id(&b->image, topic_id))
        remember(b, topic_id, index, max_i64(p->claimed, p->claiming));
    part_remove(p, ERR_UNKNOWN_TOPIC_OR_PARTITION, delay_ms);
}

void broker_renew_part(struct broker *b, struct image_topic *t, int32_t index, int dir)
{
    struct conf_topic cfg;
    struct part *p = parts_find(&b->parts, t->id, index);
    struct unopened *u = unopened_find(&b->unopened, t->id, index);
    /* The new log takes no record until the checkpoints have forgotten the old one. */
    remember(b, t->id, index, INT64_MAX);
    if (u) unopened_free(u);
    if (p) b->hooks->closing(b, p);
    if (p) part_remove(p, ERR_NOT_LEADER_OR_FOLLOWER, -1);

    broker_topic_conf(b, t, &cfg);
    (void)!open_at(b, t, index, &cfg, NULL, (struct log_location){PLACE_NEW, dir, -1});
}

/* ---- changes of the image ---- */
struct change {
    struct list link;
    struct uuid topic_id;
    int32_t index;
    bool remove; /* else it came, or its replicas or leader are others */
};

static void follow_change(struct broker *b, struct image_topic *t, int32_t index)
{
    struct part *p = parts_find(&b->parts, t->id, index);
    struct unopened *u = unopened_find(&b->unopened, t->id, index);
    if (!is_replica(b, &t->parts[index])) remove_part(b, t->id, index);
    else if (p) take_duty(b, p, &t->parts[index], part_leads(p));
    else if (!u || u->dir < 0) open_one_part(b, t, index); /* maybe others have its records now */
    else if (t->parts[index].leader == b->node->id && t->parts[index].replicas_n > 1)
        moves_tell_lost(b, t->id, index); /* an unclean election has chosen it */
}

static void note_change(struct broker *b, const struct image_topic *t, int32_t index, bool removed)
{
    if (broker_part_shard(b, t->id, index) != b->shard->id) {
        preferred_dir_take(b, slice_cstr(t->name), index);
        return;
    }
    struct change *c = xcalloc(1, sizeof *c);
    *c = (struct change){.topic_id = t->id, .index = index, .remove = removed};
    if (removed) list_push_front(&b->changes, &c->link);
    else list_push_back(&b->changes, &c->link);
}

static bool change_is_due(const struct broker *b)
{
    return !list_empty(&b->changes) &&
           (!b->removing || LIST_ENTRY(b->changes.next, struct change, link)->remove);
}

static void change_some(struct os_msg *m, void *owner)
{
    struct shard *s = owner;
    struct broker *b = s->broker;
    for (int i = 0; i < CHANGES_PER_TURN && change_is_due(b); i++) {
        struct change *c = LIST_ENTRY(list_pop_front(&b->changes), struct change, link);
        struct image_topic *t = image_topic_by_id(&b->image, c->topic_id);
        if (c->remove) remove_part(b, c->topic_id, c->index);
        else if (t) follow_change(b, t, c->index);
        free(c);
    }
    if (change_is_due(b)) {
        os_cut_turn(s->os);
        os_post(s->os, s->os, m);
        return;
    }
    struct os_msg *home = b->after_changes;
    b->after_changes = NULL;
    shard_send(s, 0, home);
}

static void changes_begin(struct broker *b, struct os_msg *home)
{
    ASSERT(!b->after_changes);
    b->after_changes = home;
    b->changes_msg.run = change_some;
    change_some(&b->changes_msg, b->shard);
}

static void follow_image(struct broker *b, struct os_msg *home)
{
    incidents_applied(b->incidents);
    b->hooks->image_changed(b);
    changes_begin(b, home);
}

static void follow_rest(struct broker *b, struct os_msg *home)
{
    b->removing = false;
    changes_begin(b, home);
}

static void topic_grew(void *arg, struct image_topic *t, int32_t old_n)
{
    struct broker *b = arg;
    b->topics_version++;
    incidents_topic_grew(b->incidents, t, old_n);
    for (int32_t i = old_n; b->serving && i < t->parts_n; i++) note_change(b, t, i, false);
}

static void partition_changed(void *arg, struct image_topic *t, int32_t index)
{
    struct broker *b = arg;
    if (b->serving) note_change(b, t, index, false);
}

static void topic_removed(void *arg, struct image_topic *t)
{
    struct broker *b = arg;
    b->topics_version++;
    incidents_topic_removed(b->incidents, t);
    b->hooks->topic_removed(b, t);
    if (!b->serving) return;
    b->removing = true;
    for (int32_t i = 0; i < t->parts_n; i++) note_change(b, t, i, true);
    /* A new topic of this name must not meet the old one's offsets at the next start. */
    if (!timer_armed(&b->checkpoint_soon)) timer_set_ms(b->shard, &b->checkpoint_soon, CHECKPOINT_SOON_MS);
}

static void count_change(void *arg, const struct image_part *p, const struct kp_partition_change_record *r)
{
    struct broker *b = arg;
    if (b->shard->id != 0) return;
    incidents_partition_changing(b->incidents, p, r);
    b->unclean_elections += r->leader >= 0 && r->leader_recovery_state == 1 && controller_changing(b);
    if (!b->serving || p->leader != b->node->id || r->isr_n < 0) return;
    b->isr_shrinks += r->isr_n < p->isr_n;
    b->isr_expands += r->isr_n > p->isr_n;
}

void broker_init_partitions(struct broker *b, const struct partition_hooks *hooks)
{
    b->hooks = hooks;
    b->follow_image = follow_image;
    b->follow_rest = follow_rest;
    list_init(&b->unopened);
    list_init(&b->changes);
    list_init(&b->bygones);
    map_init(&b->preferred_dirs);
    b->reopen.fire = reopen;
    repair_init(b);
    b->image.topic_grew = topic_grew;
    b->image.partition_changed = partition_changed;
    b->image.partition_changing = count_change;
    b->image.topic_removed = topic_removed;
}

int broker_open_all(struct broker *b, const struct checkpoints *cp)
{
    int n, failed = 0;
    struct image_topic **topics = image_sorted(&b->image, &n);
    if (b->shard->id == 0) strays_set_aside(b);
    for (int i = 0; i < n; i++) {
        struct conf_topic cfg;
        broker_topic_conf(b, topics[i], &cfg);
        for (int32_t k = 0; k < topics[i]->parts_n; k++)
            if (broker_part_shard(b, topics[i]->id, k) == b->shard->id &&
                open_part(b, topics[i], k, &cfg, cp))
                failed++;
    }
    return failed;
}
