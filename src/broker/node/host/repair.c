#include "host/repair.h"
#include "ctl/ids.h"
#include "host/partitions.h"
#include "host/strays.h"
#include "host/unopened.h"
#include "os/confine.h"
#include "part/dir.h"

#include <stdio.h>
#include <stdlib.h>

#define SOON_MS 20
#define AGAIN_MS 1000
#define RETRY_NS (10 * 1000000000ll)

/* A replica to be repaired, open or not. */
struct candidate {
    struct image_topic *topic;
    int32_t index;
    int dir;
    struct repair_obstacle *obstacle;
    bool outdated;
    bool unfinished; /* its log is a copy that never caught up, and is not worth keeping */
};

static char *old_files_path(const char *path, struct uuid topic_id)
{
    return part_dir_name_with(path, strlen(path), topic_id, "stray");
}

static void old_files_set(struct part *p, char *path_take)
{
    free(p->old_files);
    p->old_files = path_take;
    part_health_update(p);
}

void repair_resume(struct broker *b, struct part *p)
{
    if (!p->replicated) return;
    char *old = old_files_path(log_directory(p->log), p->topic_id);
    if (os_stat(b->shard->os, old, &(struct os_stat){0}) != 0) {
        free(old);
        return;
    }
    old_files_set(p, old);
    repair_schedule(b);
}

void repair_drop(struct broker *b, struct part *p, int64_t delay_ms)
{
    if (!p->old_files) return;
    /* Removing takes time, during which the old name would still mean an unfinished repair. */
    size_t n = (size_t)(strrchr(p->old_files, '.') - p->old_files);
    char *name = part_dir_other_name(b->shard->os, p->old_files, n, "delete");
    bool renamed = os_rename(b->shard->os, p->old_files, name) == 0;
    if (!renamed) logline(LOG_WARN, p->old_files, "cannot rename it before it is removed: %s", os_why());
    trash_add(&b->parts.trash, xstrdup(renamed ? name : p->old_files), true, delay_ms);
    free(name);
    old_files_set(p, NULL);
}

void repair_lose_source(struct broker *b, struct part *p)
{
    if (!p->old_files || p->caught_up) return;
    const char *path = log_directory(p->log);
    char *name = part_dir_other_name(b->shard->os, path, strlen(path), "stray");
    int rc = os_rename(b->shard->os, p->old_files, name);
    logline(LOG_WARN, path,
            "its repair was interrupted; the old files stay in %s, which you should inspect and remove",
            rc ? p->old_files : name);
    old_files_set(p, NULL);
    free(name);
}

static void repair_finish(struct broker *b, struct part *p)
{
    repair_drop(b, p, 0);
    logline(LOG_INFO, log_directory(p->log), "the new copy is in sync; removing the old files");
}

/* ---- setting the old files aside ---- */
struct weighing {
    const struct broker *b;
    const char *dir;
    int64_t bytes;
};

static int file_weigh_cb(void *arg, const char *name, bool is_dir)
{
    struct weighing *w = arg;
    char path[4500];
    struct os_stat st;
    snprintf(path, sizeof path, "%s/%s", w->dir, name);
    if (!is_dir && os_stat(w->b->shard->os, path, &st) == 0) w->bytes += st.size;
    return 0;
}

/* The repairs under way, on all shards, will each take about as much as their old files. */
static int stray_weigh_cb(void *arg, const char *name, bool is_dir)
{
    struct weighing *all = arg;
    char path[4400];
    const char *ending = strrchr(name, '-');
    if (!is_dir || !ending || strcmp(ending, "-stray") != 0 || !stray_is_of_repair(all->b, name)) return 0;
    snprintf(path, sizeof path, "%s/%s", all->dir, name);
    struct weighing one = {all->b, path, 0};
    if (os_list_dir(all->b->shard->os, path, file_weigh_cb, &one) == 0) all->bytes += one.bytes;
    return 0;
}

/* Sets *fits if the disk has room for a new copy beside the old files. */
static int copy_weigh(const struct broker *b, const char *root, const char *path, bool *fits)
{
    struct os *os = b->shard->os;
    struct weighing w = {b, path, 0}, others = {b, root, 0};
    int64_t total, left;
    int rc = os_list_dir(os, path, file_weigh_cb, &w);
    if (rc == 0) rc = os_list_dir(os, root, stray_weigh_cb, &others);
    if (rc == 0) rc = os_disk_usage(os, root, &total, &left);
    if (rc == 0) *fits = left / 2 >= w.bytes + others.bytes;
    return rc;
}

/* If a repair has to start over, the first set of old files is the one to keep. */
static int files_set_aside(struct broker *b, const struct candidate *x, const char *path, bool fits)
{
    struct os *os = b->shard->os;
    char *name = old_files_path(path, x->topic->id);
    bool again = x->unfinished || os_stat(os, name, &(struct os_stat){0}) == 0;
    bool keeps = fits && !again;
    if (!keeps) {
        free(name);
        name = part_dir_other_name(os, path, strlen(path), "delete");
    }
    int rc = keeps ? os_rename(os, path, name) : part_dir_retire(os, path, name, false);
    if (rc == 0 && keeps)
        logline(LOG_WARN, path, "copying this replica again; its old files stay in %s until then", name);
    else if (rc == 0 && !again)
        logline(LOG_WARN, path, "copying this replica again; the disk has no room to keep its old files");
    if (rc == 0 && !keeps) trash_add(&b->parts.trash, name, true, 0);
    else free(name);
    return rc;
}

/* Returns true, like an attempt that has done something. */
static bool obstacle_note(struct broker *b, const struct candidate *x, const char *path, const char *reason,
                          const char *why)
{
    if (!x->obstacle->reason) logline(LOG_ERROR, path, "cannot copy this replica again yet: %s", why);
    *x->obstacle = (struct repair_obstacle){reason, os_mono_ns(b->shard->os)};
    return true;
}

/* Looks for obstacles, and begins if the replica is ready. Returns false if there was nothing to do. */
static bool repair_attempt(struct broker *b, const struct candidate *x, bool ready)
{
    struct os *os = b->shard->os;
    const char *root = b->node->dirs[x->dir].path;
    char path[4200];
    if (x->obstacle->reason ? os_mono_ns(os) - x->obstacle->seen_ns < RETRY_NS : !ready) return false;

    snprintf(path, sizeof path, "%s/%s-%d", root, x->topic->name, x->index);
    bool fits = true;
    if (os_is_link(path))
        return obstacle_note(b, x, path, "repair_link",
                             "its directory is a link; stop the node and empty that directory");
    if (!x->unfinished && copy_weigh(b, root, path, &fits))
        return obstacle_note(b, x, path, "repair_error", os_why());
    /* An outdated log cannot catch up, and its leader was whole just now, so it gives up its files. */
    if (!fits && !x->outdated)
        return obstacle_note(b, x, path, "repair_no_room",
                             "with the other repairs, it exceeds half of the free space");
    if (ready && files_set_aside(b, x, path, fits))
        return obstacle_note(b, x, path, "repair_error", os_why());

    x->obstacle->reason = NULL;
    if (ready) broker_renew_part(b, x->topic, x->index, x->dir);
    return true;
}

/* ---- choosing ---- */
static const struct image_part *assignment_of(const struct broker *b, const struct candidate *x)
{
    const struct image_part *ip =
        x->topic && x->index < x->topic->parts_n ? &x->topic->parts[x->index] : NULL;
    return ip && ids_have(ids_of(ip->replicas, ip->replicas_n), b->node->id) ? ip : NULL;
}

static bool is_in_sync(const struct broker *b, const struct image_part *ip)
{
    return ids_have(ids_of(ip->isr, ip->isr_n), b->node->id);
}

/* While the replica is reported lost, the leader cannot admit it for the records of its old log. */
static bool is_withdrawn(const struct broker *b, const struct image_part *ip)
{
    return ip->leader >= 0 && !is_in_sync(b, ip) && !ids_have(ids_of(ip->elr, ip->elr_n), b->node->id) &&
           uuid_eq(image_dir(ip, b->node->id), DIR_LOST);
}

static bool part_is_due(const struct broker *b, const struct part *p, const struct image_part *ip)
{
    if (p->role != PART_FOLLOWER) return false;
    if (log_faulted(p->log)) return log_lacks_file(p->log) && is_withdrawn(b, ip);
    if (p->health == REPLICA_OUTDATED) return !is_in_sync(b, ip);
    /* A request to take it back may still be on its way to the controller. */
    bool offered = p->found_told_ns && os_mono_ns(b->shard->os) - p->found_told_ns < 2 * b->parts.lag_max_ns;
    return p->damaged_below && p->leader_health == LEADER_WHOLE && p->dispensable_ns && !offered &&
           is_withdrawn(b, ip);
}

/* Begins at most one repair, since that changes the lists. Returns when to look again, or 0. */
static int64_t repair_next(struct broker *b)
{
    int64_t again_ms = 0;
    MAP_FOREACH(it, struct part, p, &b->parts.map)
    {
        if (!p->replicated || p->health == REPLICA_WHOLE) continue;
        const struct candidate x = {image_topic_by_id(&b->image, p->topic_id),
                                    p->index,
                                    p->dir,
                                    &p->obstacle,
                                    p->health == REPLICA_OUTDATED,
                                    p->health == REPLICA_OUTDATED && !p->missing_to &&
                                        p->purge_point > log_end_offset(p->log)};
        const struct image_part *ip = assignment_of(b, &x);
        again_ms = AGAIN_MS;
        if (ip && p->health == REPLICA_REPAIRING && p->caught_up && is_in_sync(b, ip)) repair_finish(b, p);
        if (ip && repair_attempt(b, &x, part_is_due(b, p, ip) && part_claim_files(p))) return SOON_MS;
    }
    LIST_FOREACH(l, &b->unopened)
    {
        struct unopened *u = LIST_ENTRY(l, struct unopened, link);
        const struct candidate x = {
            image_topic_by_id(&b->image, u->topic_id), u->index, u->dir, &u->obstacle, false, false};
        const struct image_part *ip = assignment_of(b, &x);
        if (!ip || ip->replicas_n < 2 || !unopened_is_damaged(u)) continue;
        again_ms = AGAIN_MS;
        if (repair_attempt(b, &x, is_withdrawn(b, ip))) return SOON_MS;
    }
    return again_ms;
}

static void repair_fire(struct timer *t, struct shard *s)
{
    int64_t again_ms = list_empty(&s->broker->changes) ? repair_next(s->broker) : SOON_MS;
    if (again_ms) timer_set_ms(s, t, again_ms);
}

void repair_init(struct broker *b)
{
    b->repair.fire = repair_fire;
}

void repair_schedule(struct broker *b)
{
    if (!timer_armed(&b->repair)) timer_set_ms(b->shard, &b->repair, SOON_MS);
}
