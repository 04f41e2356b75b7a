/* The offset checkpoints: every shard tells its partitions, shard 0 writes the files on the pool. */
#include "host/checkpoint_write.h"
#include "broker/broker.h"
#include "host/checkpoint.h"
#include "host/unopened.h"
#include "log/inventory.h"
#include "log/txn_index.h"

#include <stdio.h>
#include <stdlib.h>

struct cp_gather {
    struct os_job job;
    struct os *os;
    const struct node *node;
    int waiting;
    struct strbuf *text; /* [dirs_n * CP_FILES] */
    int *lines;
    struct strbuf *moved; /* [dirs_n]: directories of logs whose start has moved, each with a zero byte */
    bool cuts;            /* a partition waits for this round */
    int rc, *dir_rcs;
    char why[300];
    struct cp_part {
        struct os_msg msg;
        struct cp_gather *g;
    } parts[];
};

#define CP_FILES 6
#define CP_IDS 5     /* written last, since it vouches for the others */
#define CP_OFFSETS 4 /* the first so many are Kafka's */
static const char *const cp_names[CP_FILES] = {
    "recovery-point-offset-checkpoint", "log-start-offset-checkpoint", "replication-offset-checkpoint",
    "cleaner-offset-checkpoint",        "txn-index-checkpoint",        "topic-id-checkpoint"};

static void cp_lines(struct cp_gather *g, int dir, const char *topic, int32_t index, struct uuid id,
                     const int64_t v[CP_OFFSETS])
{
    struct strbuf *text = g->text;
    int *lines = g->lines;
    strbuf_printf(&text[dir * CP_FILES + CP_IDS], "%s %d %lld %lld\n", topic, index,
                  (long long)checkpoint_id_part(id, 0), (long long)checkpoint_id_part(id, 1));
    lines[dir * CP_FILES + CP_IDS]++;
    for (int k = 0; k < CP_OFFSETS; k++) {
        if (v[k] < 0) continue;
        strbuf_printf(&text[dir * CP_FILES + k], "%s %d %lld\n", topic, index, (long long)v[k]);
        lines[dir * CP_FILES + k]++;
    }
}

static void cp_txns_lines(struct cp_gather *g, int dir, const char *topic, int32_t index,
                          const struct i64s *txns)
{
    int file = dir * CP_FILES + CP_OFFSETS;
    for (int i = 0; i + 1 < txns->n; i += 2, g->lines[file]++)
        strbuf_printf(&g->text[file], "%s %d %lld %lld\n", topic, index, (long long)txns->v[i],
                      (long long)txns->v[i + 1]);
}

/* True: a partition waits for what this round says. */
static bool cp_add(struct broker *b, struct cp_gather *g)
{
    bool cuts = false;
    MAP_FOREACH(it, struct part, p, &b->parts.map)
    {
        bool deletes = p->start_kept < p->start_wanted; /* the removal of files is not synced */
        bool files_say = log_segment(p->log, 0)->base_offset == log_start_offset(p->log) &&
                         !log_config(p->log)->tiered && !deletes,
             cut = p->cut_offset >= 0;
        p->claiming = log_recovery_point(p->log);
        if (part_lacks_synced(p)) p->claiming = p->missing_to; /* the next start must know of the loss, too */
        if (cut) p->claiming = min_i64(p->claiming, p->cut_offset);
        p->claimed = max_i64(p->claimed, p->claiming);
        cuts |= cut || deletes;
        if (deletes) p->start_keeping = p->start_wanted;
        int64_t v[CP_OFFSETS] = {p->claiming, files_say ? -1 : log_start_offset(p->log), p->high_watermark,
                                 p->clean_offset};
        if (v[1] >= 0 && v[1] != p->start_listed && log_has_inventory(p->log)) {
            strbuf_add(&g->moved[p->dir], log_directory(p->log), strlen(log_directory(p->log)) + 1);
            p->start_listed = v[1];
        }
        cp_lines(g, p->dir, p->topic, p->index, p->topic_id, v);
        struct i64s txns = {0};
        log_txns_list(p->log, &txns);
        cp_txns_lines(g, p->dir, p->topic, p->index, &txns);
        i64s_fini(&txns);
    }
    LIST_FOREACH(l, &b->bygones) LIST_ENTRY(l, struct bygone, link)->left_out = cuts = true;
    LIST_FOREACH(l, &b->unopened)
    {
        /* Without its recovery point a start would take damage for a torn end, and cut. */
        const struct unopened *u = LIST_ENTRY(l, struct unopened, link);
        int64_t v[CP_OFFSETS] = {u->recovery_point, u->start_offset,
                                 u->high_watermark < 0 ? u->recovery_point : u->high_watermark,
                                 u->clean_offset};
        if (u->dir < 0) continue;
        cp_lines(g, u->dir, u->topic, u->index, u->topic_id, v);
        cp_txns_lines(g, u->dir, u->topic, u->index, &u->txns);
    }
    return cuts;
}

static void cp_fail(struct cp_gather *g, int dir, int rc, const char *path)
{
    g->dir_rcs[dir] = rc;
    if (g->rc) return;
    g->rc = rc;
    snprintf(g->why, sizeof g->why, "%.200s: %s", path, os_why());
}

/* A log's inventory overrides the checkpoint's start offset, so it must be on the disk first. */
static void cp_sync_inventories(struct cp_gather *g, int dir)
{
    const struct strbuf *paths = &g->moved[dir];
    for (size_t at = 0; at < paths->n && !g->dir_rcs[dir]; at += strlen(paths->s + at) + 1) {
        int rc = os_fsync_dir(g->os, paths->s + at);
        if (rc == 0 || rc == ERR_NOENT) continue; /* the log has been deleted or moved */
        cp_fail(g, dir, rc, paths->s + at);
        if (!err_passes(rc)) os_mark_unsettled(g->os, g->node->dirs[dir].path);
    }
}

/* Every directory gets its files, whatever became of the others; the first failure is told. */
static void cp_write(struct cp_gather *g)
{
    for (int i = 0; i < g->node->dirs_n * CP_FILES; i++) {
        char path[4200];
        struct strbuf b;
        int dir = i / CP_FILES;
        if (!g->node->dirs[dir].online || (i % CP_FILES == CP_IDS && g->dir_rcs[dir])) continue;
        strbuf_init(&b);
        strbuf_printf(&b, "0\n%d\n%s", g->lines[i], strbuf_cstr(&g->text[i]));
        snprintf(path, sizeof path, "%s/%s", g->node->dirs[dir].path, cp_names[i % CP_FILES]);
        int rc = os_write_file_atomic(g->os, path, b.s, b.n);
        if (rc) cp_fail(g, dir, rc, path);
        strbuf_fini(&b);
    }
}

static struct cp_gather *cp_new(const struct broker *b, int shards)
{
    struct cp_gather *g = xcalloc(1, sizeof *g + (size_t)shards * sizeof g->parts[0]);
    g->os = b->shard->os;
    g->node = b->node;
    g->text = xcalloc((size_t)b->node->dirs_n * CP_FILES, sizeof *g->text);
    g->moved = xcalloc((size_t)b->node->dirs_n, sizeof *g->moved);
    g->lines = xcalloc((size_t)b->node->dirs_n * CP_FILES, sizeof *g->lines);
    g->dir_rcs = xcalloc((size_t)b->node->dirs_n, sizeof *g->dir_rcs);
    return g;
}

static void cp_free(struct cp_gather *g)
{
    for (int i = 0; i < g->node->dirs_n * CP_FILES; i++) strbuf_fini(&g->text[i]);
    for (int i = 0; i < g->node->dirs_n; i++) strbuf_fini(&g->moved[i]);
    free(g->moved);
    free(g->text);
    free(g->lines);
    free(g->dir_rcs);
    free(g);
}

static void cp_run(struct os_job *j)
{
    struct cp_gather *g = CONTAINER_OF(j, struct cp_gather, job);
    for (int i = 0; i < g->node->dirs_n; i++) cp_sync_inventories(g, i);
    cp_write(g);
}
static void cp_end(struct broker *b, struct cp_gather *g)
{
    cp_free(g);
    b->checkpointing = false;
    if (b->checkpoint_again) broker_write_checkpoints(b);
}
static void cp_told(struct os_msg *m, void *owner)
{
    cp_end(((struct shard *)owner)->broker, CONTAINER_OF(m, struct cp_part, msg)->g);
}
/* From shard to shard: what this round says is all that is claimed now. */
static void cp_tell(struct os_msg *m, void *owner)
{
    struct shard *s = owner;
    const struct cp_gather *round = CONTAINER_OF(m, struct cp_part, msg)->g;
    s->broker->failing_dirs.n = 0;
    for (int dir = 0; dir < round->node->dirs_n; dir++)
        if (round->dir_rcs[dir] && !err_passes(round->dir_rcs[dir])) i64s_add(&s->broker->failing_dirs, dir);
    MAP_FOREACH(it, struct part, p, &s->broker->parts.map)
    {
        bool written = round->dir_rcs[p->dir] == 0;
        if (round->dir_rcs[p->dir] == ERR_NOENT && !log_faulted(p->log))
            part_fault(p, "write_error", "a checkpoint", "the log directory has disappeared");
        if (written) p->claimed = p->claiming;
        else p->start_listed = -1;
        if (written) p->start_kept = p->start_keeping;
        else if (p->start_keeping > p->start_kept) p->start_failures++;
        p->start_keeping = p->start_kept;
    }
    LIST_FOREACH(l, &s->broker->bygones)
    {
        struct bygone *g = LIST_ENTRY(l, struct bygone, link);
        if (round->rc || !g->left_out) continue;
        list_remove(l);
        free(g);
    }
    if (s->id + 1 < s->n) {
        shard_send(s, s->id + 1, m);
        return;
    }
    m->run = cp_told;
    shard_send(s, 0, m);
}
static void cp_done(struct os_job *j, void *owner)
{
    struct shard *s = owner;
    struct broker *b = s->broker;
    struct cp_gather *g = CONTAINER_OF(j, struct cp_gather, job);
    if (g->rc && !b->checkpoint_failed)
        logline(LOG_ERROR, "checkpoints",
                "cannot write the offset checkpoints: %s; a restart after a crash will read more", g->why);
    if (!g->rc && b->checkpoint_failed)
        logline(LOG_INFO, "checkpoints", "the offset checkpoints can be written again");
    b->checkpoint_failed = g->rc;
    if (!g->cuts && !g->rc && !b->failing_dirs.n) {
        cp_end(b, g);
        return;
    }
    g->parts[0].msg.run = cp_tell;
    shard_send(s, 0, &g->parts[0].msg);
}
static void cp_back(struct os_msg *m, void *owner)
{
    struct shard *s = owner;
    struct cp_gather *g = CONTAINER_OF(m, struct cp_part, msg)->g;
    if (--g->waiting) return;
    g->job.run = cp_run;
    g->job.done = cp_done;
    os_submit(s->os, &g->job);
}
static void cp_visit(struct os_msg *m, void *owner)
{
    struct shard *s = owner;
    struct cp_gather *g = CONTAINER_OF(m, struct cp_part, msg)->g;
    int next = s->id + 1;
    /* One shard after the other: the gatherer is never shared. */
    g->cuts |= cp_add(s->broker, g);
    if (next < s->n) {
        shard_send(s, next, m);
        return;
    }
    m->run = cp_back;
    shard_send(s, 0, m);
}

void broker_write_checkpoints(struct broker *b)
{
    if (b->shard->id != 0) return;
    b->checkpoint_again = b->checkpointing;
    if (b->checkpointing) return;
    b->checkpointing = true;
    struct cp_gather *g = cp_new(b, 1);
    g->waiting = 1;
    g->parts[0].g = g;
    g->parts[0].msg.run = cp_visit;
    shard_send(b->shard, 0, &g->parts[0].msg);
}

static void cp_heard(struct os_msg *m, void *owner)
{
    (void)owner;
    CONTAINER_OF(m, struct broker, checkpoint_msg)->checkpoint_asked = false;
}
static void cp_asked(struct os_msg *m, void *owner)
{
    struct shard *s = owner;
    broker_write_checkpoints(s->broker);
    m->run = cp_heard;
    shard_send(s, CONTAINER_OF(m, struct broker, checkpoint_msg)->shard->id, m);
}

void broker_ask_checkpoints(struct broker *b)
{
    if (b->checkpoint_asked) return;
    b->checkpoint_asked = true;
    b->checkpoint_msg.run = cp_asked;
    shard_send(b->shard, 0, &b->checkpoint_msg);
}

int brokers_write_checkpoints_now(struct broker **all, int n)
{
    struct cp_gather *g = cp_new(all[0], 0);
    for (int i = 0; i < n; i++) (void)cp_add(all[i], g);
    cp_write(g); /* a stop has synced everything */
    int rc = g->rc;
    if (rc) logline(LOG_ERROR, "checkpoints", "cannot write the offset checkpoints: %s", g->why);
    cp_free(g);
    return rc;
}
