/* What one run leaves in the log directories for the next: checkpoints, journals and the mark of a clean
 * stop. A start reads them, and server_close writes them. */
#include "server/life_int.h"
#include "base/text.h"
#include "host/checkpoint_write.h"
#include "host/unopened.h"
#include "log/reach.h"

#include <stdio.h>
#include <stdlib.h>

struct leftover {
    struct trash *trash;
    struct log_dir *dir;
};

/* TOPIC-PARTITION.HEX-delete, as moldau and Apache Kafka write it. */
static bool is_deleted_name(const char *name)
{
    const char *dot = strrchr(name, '.');
    return dot && strspn(dot + 1, "0123456789abcdef") == 32 && strcmp(dot + 33, "-delete") == 0;
}

/* Directories of deleted partitions that the last run left behind. Removing thousands can take minutes, so
 * the start does not wait for it. Copies of moves are noted for moves_resume. */
static int remove_leftover(void *arg, const char *name, bool is_dir)
{
    struct leftover *x = arg;
    size_t topic_n;
    int32_t index;
    x->dir->moves |= is_dir && mover_name(name, &topic_n, &index);
    if (!is_dir || !is_deleted_name(name)) return 0;
    char path[4200];
    snprintf(path, sizeof path, "%s/%s", x->dir->path, name);
    trash_add(x->trash, xstrdup(path), true, 0);
    return 0;
}

void last_run_note_leftovers(struct server *sv)
{
    for (struct log_dir *d = sv->node.dirs; d < sv->node.dirs + sv->node.dirs_n; d++) {
        struct leftover left = {&sv->brokers[0].parts.trash, d};
        if (d->online && os_list_dir(sv->shards[0].os, d->path, remove_leftover, &left))
            logline(LOG_WARN, "storage", "cannot list %s: %s", d->path, os_why());
    }
}

/* ---- journals ---- */
struct journals {
    const char *dir;
    struct strs files;
};
static int note_journal(void *arg, const char *name, bool is_dir)
{
    struct journals *x = arg;
    uint64_t run;
    struct strbuf b;
    if (is_dir || !journal_name(name, &run)) return 0;
    strbuf_init(&b);
    strbuf_printf(&b, "%s/%s", x->dir, name);
    x->files.v = xrealloc(x->files.v, (size_t)(x->files.n + 1) * sizeof(char *));
    x->files.v[x->files.n++] = b.s;
    return 0;
}

/* Also of a stop that was clean: what the logs have is passed over. */
int last_run_read_journals(struct server *sv, struct strbuf *why)
{
    struct os *os = sv->shards[0].os;
    struct journals x = {0};
    int rc = 0;
    for (int i = 0; i < sv->node.dirs_n && rc == 0; i++) {
        x.dir = sv->node.dirs[i].path;
        if (sv->node.dirs[i].online) rc = os_list_dir(os, x.dir, note_journal, &x);
    }
    sv->journal_files = x.files;
    for (int i = 0; i < x.files.n && rc == 0; i++) {
        uint64_t run;
        bool named = journal_name(strrchr(x.files.v[i], '/') + 1, &run);
        ASSERT(named);
        if ((rc = journal_read(os, x.files.v[i], run, &sv->journal)) != 0)
            strbuf_printf(why, "cannot read %s: %s", x.files.v[i], os_why());
    }
    journal_sort(&sv->journal);
    /* The clock stands in for the journals of offline directories. */
    uint64_t sequence = (uint64_t)max_i64(os_wall_ms(os), 0) << 10;
    if (sequence < sv->journal.sequence_max) sequence = sv->journal.sequence_max;
    for (int i = 0; i < sv->shards_n; i++) {
        sv->brokers[i].journal = &sv->journal;
        sv->brokers[i].parts.journal_sequence = sequence;
    }
    return rc;
}

/* Everything is in the logs and synced; but what partitions need that could not be opened stays. */
static int remove_journals(struct server *sv, const char *dir)
{
    struct journals x = {.dir = dir};
    int rc = os_list_dir(sv->shards[0].os, dir, note_journal, &x);
    bool some_stay = false;
    for (int i = 0; i < x.files.n; i++) {
        bool needed = false;
        for (int k = 0; k < sv->journal_files.n && sv->failed_parts; k++)
            needed |= strcmp(x.files.v[i], sv->journal_files.v[k]) == 0;
        int r = needed ? 0 : os_unlink(sv->shards[0].os, x.files.v[i]);
        if (r != ERR_NOENT && rc == 0) rc = r;
        some_stay |= needed;
        free(x.files.v[i]);
    }
    free(x.files.v);

    char guard[4200];
    snprintf(guard, sizeof guard, "%s/" JOURNAL_GUARD, dir);
    if (rc == 0 && !some_stay && (rc = os_rmdir(sv->shards[0].os, guard)) == ERR_NOENT) rc = 0;
    if (rc) logline(LOG_ERROR, "storage", "cannot remove the journals in %s: %s", dir, os_why());
    return rc;
}

/* What the file of a clean stop tells; -1: it does not. */
static int64_t marker_number(struct os *os, const char *path, const char *key)
{
    struct strbuf b;
    strbuf_init(&b);
    int rc = os_read_file(os, path, 4096, &b);
    const char *at = rc == 0 ? strstr(strbuf_cstr(&b), key) : NULL;
    int64_t n = at ? text_leading_i64(at + strlen(key), -1) : -1;
    strbuf_fini(&b);
    return n;
}

/* The epoch of a clean stop keeps this broker's replicas eligible to lead. If one of them had lost its end,
 * the others would then be truncated to match. */
static bool log_is_complete(void *arg, const char *topic, int32_t index, int64_t synced)
{
    const struct server *sv = arg;
    if (synced <= 0) return true;
    for (int i = 0; i < sv->node.dirs_n; i++) {
        char path[4200];
        snprintf(path, sizeof path, "%s/%s-%d", sv->node.dirs[i].path, topic, index);
        if (sv->node.dirs[i].online && log_reaches(sv->shards[0].os, path, synced)) return true;
    }
    logline(LOG_WARN, topic,
            "partition %d has changed since the clean stop; this broker rejoins as after a crash", index);
    return false;
}

/* The topic IDs are written after the offsets. If they are older, Apache Kafka or a release before 0.5.0 has
 * run here since. Its clean stop left current offsets, which those IDs would discredit after a crash. */
static void drop_outdated_ids(struct os *os, const char *dir, const char *ids_path)
{
    char path[4200];
    struct os_stat ids, offsets;
    snprintf(path, sizeof path, "%s/log-start-offset-checkpoint", dir);
    if (os_stat(os, ids_path, &ids) || os_stat(os, path, &offsets) || ids.mtime_ms >= offsets.mtime_ms)
        return;
    logline(LOG_INFO, "storage", "removing %s, which is older than the offsets beside it", ids_path);
    if (os_unlink(os, ids_path)) logline(LOG_WARN, "storage", "cannot remove %s: %s", ids_path, os_why());
}

int last_run_read_checkpoints(struct server *sv, struct strbuf *why)
{
    int rc = 0;
    bool epoch_known = false;
    struct os *os = sv->shards[0].os;
    sv->checkpoints = xcalloc((size_t)sv->node.dirs_n, sizeof *sv->checkpoints);
    for (int i = 0; i < sv->node.dirs_n; i++) checkpoints_init(&sv->checkpoints[i]);
    for (int i = 0; i < sv->node.dirs_n && rc == 0; i++) {
        char path[4200];
        struct log_dir *d = &sv->node.dirs[i];
        if (!d->online) continue;
        snprintf(path, sizeof path, "%s/recovery-point-offset-checkpoint", d->path);
        rc = checkpoint_read(os, path, &sv->checkpoints[i].recovery);
        if (sv->conf.others && (rc || os_stat(os, path, &(struct os_stat){0})))
            sv->node.broker_epoch = -1; /* nothing shows that its logs are complete */
        if (rc == ERR_FORMAT) {
            logline(LOG_WARN, "storage", "%s is damaged and ignored%s", path,
                    d->clean ? "" : "; recovery reads all segments");
            rc = 0;
        }
        if (rc) {
            strbuf_printf(why, "cannot read %s: %s", path, os_why());
            return rc;
        }
        snprintf(path, sizeof path, "%s/log-start-offset-checkpoint", d->path);
        int r = checkpoint_read(os, path, &sv->checkpoints[i].start);
        if (r == ERR_FORMAT) {
            logline(LOG_WARN, "storage", "%s is damaged; log starts fall back to the first segments", path);
            r = 0;
        }
        rc = r;
        if (rc) strbuf_printf(why, "cannot read %s: %s", path, os_why());
        snprintf(path, sizeof path, "%s/cleaner-offset-checkpoint", d->path);
        if (checkpoint_read(os, path, &sv->checkpoints[i].clean)) /* compaction does some of its work again */
            logline(LOG_WARN, "storage", "%s is damaged and ignored; compaction starts over", path);
        snprintf(path, sizeof path, "%s/replication-offset-checkpoint", d->path);
        if (checkpoint_read(os, path,
                            &sv->checkpoints[i].high)) /* the leaders tell how far all replicas are */
            logline(LOG_WARN, "storage", "%s is damaged and ignored", path);
        snprintf(path, sizeof path, "%s/txn-index-checkpoint", d->path);
        if (checkpoint_read_txns(os, path, &sv->checkpoints[i].txns))
            logline(LOG_WARN, "storage",
                    "%s is damaged and ignored; transaction indexes that are missing will not be noticed",
                    path);
        snprintf(path, sizeof path, "%s/topic-id-checkpoint", d->path);
        if (checkpoint_read_txns(os, path, &sv->checkpoints[i].ids))
            logline(LOG_WARN, "storage", "%s is damaged and ignored", path);
        if (d->clean) drop_outdated_ids(os, d->path, path);
        snprintf(path, sizeof path, "%s/.kafka_cleanshutdown", d->path);
        /* -1: it may lack what it had acknowledged. A disk with another epoch has missed a run. */
        if (sv->conf.others && sv->node.broker_epoch >= 0) {
            int64_t epoch = d->clean ? marker_number(os, path, "\"brokerEpoch\":") : -1;
            sv->node.broker_epoch = !epoch_known || epoch == sv->node.broker_epoch ? epoch : -1;
            epoch_known = true;
        }
        /* From here on a crash is a crash. */
        r = rc == 0 && d->clean ? os_unlink(os, path) : 0;
        if (r == 0 && rc == 0 && d->clean) r = os_fsync_dir(os, d->path);
        if (r && rc == 0) {
            rc = r;
            strbuf_printf(why, "cannot remove %s: %s", path, os_why());
        }
        if (rc == 0) os_prepare_mark(os, d->path);
    }
    for (int i = 0; i < sv->node.dirs_n && sv->conf.others && sv->node.broker_epoch >= 0; i++)
        if (!checkpoint_all(&sv->checkpoints[i].recovery, log_is_complete, sv)) sv->node.broker_epoch = -1;
    return rc;
}

void last_run_note_stop(struct server *sv, struct os *os)
{
    for (int i = 0; i < sv->node.dirs_n; i++) {
        char path[4200];
        if (!sv->node.dirs[i].clean) continue;
        snprintf(path, sizeof path, "%s/.kafka_cleanshutdown", sv->node.dirs[i].path);
        sv->node.stopped_end_offset =
            max_i64(sv->node.stopped_end_offset, marker_number(os, path, "\"metadataEndOffset\":"));
    }
}

/* Among other nodes a stop may come before the controller has let this one open anything. */
static bool all_open(const struct server *sv)
{
    bool all = true;
    for (int i = 0; i < sv->shards_n; i++) all &= sv->boots[i].open;
    return all || !sv->conf.is_broker;
}

/* Whether the directory holds a partition that a crash left behind, and that could not be opened since. */
static bool awaits_recovery(const struct server *sv, int dir)
{
    for (int i = 0; i < sv->shards_n && !sv->node.dirs[dir].clean; i++)
        LIST_FOREACH(l, &sv->brokers[i].unopened)
        {
            if (LIST_ENTRY(l, struct unopened, link)->dir == dir) return true;
        }
    return false;
}

/* A replica that found no room may not exist. After a stop without an epoch it is no longer eligible to lead,
 * so the next start may create it. */
static int64_t epoch_to_keep(const struct server *sv)
{
    for (int i = 0; i < sv->shards_n; i++) LIST_FOREACH(l, &sv->brokers[i].unopened)
        {
            if (LIST_ENTRY(l, struct unopened, link)->no_room) return -1;
        }
    return sv->node.broker_epoch;
}

/* No loop runs any more, and the owners of timers are about to be freed. Cancelling one timer reads others
 * in the heap, so all must leave it first. */
void server_disarm_timers(struct server *sv)
{
    for (int i = 0; sv->shards && i < sv->shards_n; i++) {
        struct heap *timers = &sv->shards[i].timers;
        while (heap_first(timers)) heap_cancel(timers, heap_first(timers));
    }
}

int server_close(struct server *sv)
{
    int failed = 0;
    bool whole = all_open(sv);
    struct broker **all = xcalloc((size_t)sv->shards_n, sizeof(struct broker *));
    for (int i = 0; i < sv->shards_n; i++) {
        all[i] = &sv->brokers[i];
        failed += broker_close_partitions(all[i]);
    }
    failed += brokers_sync(all, sv->shards_n);
    if (whole && brokers_write_checkpoints_now(all, sv->shards_n)) failed++;
    server_disarm_timers(sv);
    const int64_t metadata_end = sv->brokers[0].image.offset + 1;
    if (controller_close(sv->brokers[0].ctl)) failed++;
    sv->brokers[0].ctl = NULL;
    struct os *os = sv->shards[0].os;
    /* What was not opened is as the last run left it, with its journals and checkpoints. */
    for (int i = 0; i < sv->node.dirs_n && !failed && whole; i++) {
        char path[4200], text[120];
        if (!sv->node.dirs[i].online) continue;
        if (remove_journals(sv, sv->node.dirs[i].path)) {
            failed++;
            break;
        }
        /* Without the marker, the next start raises the epochs that this one has not. */
        if (awaits_recovery(sv, i) || server_reuses_offsets(sv)) continue;
        snprintf(path, sizeof path, "%s/.kafka_cleanshutdown", sv->node.dirs[i].path);
        int n = snprintf(text, sizeof text, "{\"version\":0,\"brokerEpoch\":%lld,\"metadataEndOffset\":%lld}",
                         (long long)epoch_to_keep(sv), (long long)metadata_end);
        if (os_write_file_atomic(os, path, text, (size_t)n)) failed++;
    }
    free(all);
    return failed;
}
