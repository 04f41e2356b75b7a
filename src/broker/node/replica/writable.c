/*   written --no room, others are in sync--> lost --there is room, or nobody leads--> written
 *           --a write or sync failed-------> lost until the broker restarts
 *           --damage, enough others in sync--> lost --too few are in sync--> written
 *                                          --host/repair.h has copied it again--> written
 *
 * Where no other replica is in sync, a partition on a full disk stays where it is: what it has can be read.
 * A disk that keeps appends waiting for longer than a follower may lag counts as full.
 */
#include "replica/writable.h"
#include "host/moves.h"
#include "host/repair.h"
#include "broker/broker.h"
#include "replica/followers.h"
#include "ctl/elect.h"
#include "ctl/feature.h"
#include "ctl/ids.h"

#define TELL_AGAIN_NS 1000000000ll /* many appends may fail before the answer */
#define STALLED_NS_MIN 10000000000ll
#define ROOM_BYTES ((int64_t)1 << 20)

static bool is_stalled(const struct part *p)
{
    return p->awaited_ns &&
           os_mono_ns(p->home->shard->os) - p->awaited_ns > max_i64(p->home->lag_max_ns, STALLED_NS_MIN);
}

static void stall_watch(struct part *p)
{
    if (p->awaited_ns && (part_durable(p) != p->awaited_offset || part_durable(p) >= log_end_offset(p->log)))
        p->awaited_ns = 0;
    if (p->awaited_ns || list_empty(&p->wait_sync)) return;
    p->awaited_ns = os_mono_ns(p->home->shard->os);
    p->awaited_offset = part_durable(p);
}

/* A damaged replica should not be elected. But it can still take new records, so it stays while they need
 * it for min.insync.replicas, or for a second copy if no repair is in sight. */
static bool is_dispensable(const struct part *p, const struct image_part *ip, int32_t self)
{
    int32_t others = ip->isr_n - ids_have(ids_of(ip->isr, ip->isr_n), self);
    bool repairable =
        p->damaged_below && ip->leader != self && p->leader_health != LEADER_DAMAGED && !p->obstacle.reason;
    return (p->fenced || p->damaged_below) && ip->leader >= 0 &&
           others >= max_i64(p->cfg.min_insync_replicas, repairable ? 1 : 2);
}

/* Damage among the uncommitted records can keep an eligible replica out of the ISR for ever. It first gets
 * time to catch up, because its election drops those records, of which some may be acknowledged with acks=1.
 */
static bool blocks_eligible(struct part *p, const struct image_part *ip)
{
    const struct image *im = &p->home->shard->broker->image;
    int64_t now = os_mono_ns(p->home->shard->os);
    bool waits = false;
    for (int32_t i = 0; part_leads(p) && p->damaged_below > p->high_watermark && i < ip->elr_n; i++)
        waits |= elect_active(im, ip->elr[i]) &&
                 elect_dir_online(image_broker(im, ip->elr[i]), image_dir(ip, ip->elr[i]));
    if (!waits || !p->blocking_ns) p->blocking_ns = waits ? now : 0;
    return waits && now - p->blocking_ns >= p->home->lag_max_ns;
}

/* A damaged leader that has to stay in sync is reported lost just until another replica leads. */
static bool hands_over(struct part *p, const struct image_part *ip, int32_t self)
{
    bool has_successor = blocks_eligible(p, ip) || ip->isr_n > 1;
    return p->health == REPLICA_DAMAGED && ip->leader == self && has_successor && part_confirmed(p);
}

/* Until the new log has caught up, the leader may still credit it with the old one's records. It also
 * learns this way which replicas are being repaired, and serves them in turn. */
static bool is_refilling(const struct part *p, const struct image_part *ip, int32_t self)
{
    bool in_sync = ids_have(ids_of(ip->isr, ip->isr_n), self);
    return p->old_files && !p->caught_up && ip->leader >= 0 && !in_sync;
}

/* Two damaged replicas must not count on each other and leave together. The leader goes at once, and each
 * follower waits in proportion to its place among the replicas. */
static bool gives_way(struct part *p, const struct image_part *ip, int32_t self)
{
    if (!is_dispensable(p, ip, self)) {
        p->dispensable_ns = 0;
        return false;
    }
    int64_t now = os_mono_ns(p->home->shard->os);
    if (!p->dispensable_ns) p->dispensable_ns = now;
    if (ip->leader == self || !ids_have(ids_of(ip->isr, ip->isr_n), self)) return true;
    int32_t place = 1;
    while (place < ip->replicas_n && ip->replicas[place - 1] != self) place++;
    return (now - p->dispensable_ns) / place >= p->home->lag_max_ns / 2; /* the interval of writable_look */
}

/* Whether others shall go on without this replica. */
static bool is_lost(const struct part *p, const struct image_part *ip, int32_t self)
{
    if (log_faulted(p->log)) return true;
    if (!p->full && !is_stalled(p)) return false;
    if (uuid_eq(image_dir(ip, self), DIR_LOST)) return ip->leader >= 0;
    return ip->isr_n > 1 && ids_have(ids_of(ip->isr, ip->isr_n), self);
}

/* The controller may apply a move's request after the move has given up. If the log's directory were then
 * offline at a start, the partition would begin empty in the one that the metadata names. */
static bool is_misplaced(const struct broker *b, const struct part *p, const struct image_part *ip)
{
    bool just_told = p->found_told_ns && os_mono_ns(b->shard->os) - p->found_told_ns < TELL_AGAIN_NS;
    return ip->dirs && !p->holding && !just_told &&
           !uuid_eq(image_dir(ip, b->node->id), b->node->dirs[p->dir].id);
}

void writable_check(struct part *p)
{
    struct broker *b = p->home->shard->broker;
    const struct image_topic *t = image_topic_by_id(&b->image, p->topic_id);
    int64_t now = os_mono_ns(b->shard->os);
    if (!t || p->index >= t->parts_n || image_metadata_version(&b->image) < MV_DIRECTORIES) return;
    const struct image_part *ip = &t->parts[p->index];
    bool lost = is_lost(p, ip, b->node->id) || gives_way(p, ip, b->node->id) ||
                hands_over(p, ip, b->node->id) || is_refilling(p, ip, b->node->id);
    if (p->damaged_below) repair_schedule(b);
    if (lost == uuid_eq(image_dir(ip, b->node->id), DIR_LOST) && (lost || !is_misplaced(b, p, ip))) return;
    if (!lost) {
        p->found_told_ns = now;
        moves_tell(b, p->topic_id, p->index, p->dir, NULL);
    } else if (!p->lost_told_ns || now - p->lost_told_ns >= TELL_AGAIN_NS) {
        if (is_stalled(p) && p->lost_told_ns < p->awaited_ns)
            logline(LOG_ERROR, log_directory(p->log),
                    "a sync to disk does not finish; another replica is asked to lead");
        p->lost_told_ns = now;
        moves_tell_lost(b, p->topic_id, p->index);
    }
}

void writable_look(struct part *p)
{
    int64_t total, left;
    stall_watch(p);
    if (part_reopen(p)) followers_changed(p->home->shard->broker, p);
    else if (p->full && !part_leads(p) && !log_faulted(p->log) &&
             os_disk_usage(p->home->shard->os, p->root, &total, &left) == 0 && left >= ROOM_BYTES)
        part_room_again(p);
    else writable_check(p);
}
