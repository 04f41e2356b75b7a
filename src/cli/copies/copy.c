/* The order of a run matters:
 * 1. The groups are read before the partitions' ends, so that restored consumers may reread but never skip.
 * 2. A transaction may have its marker before the end in one partition, and behind it in another. The run
 *    therefore waits for such markers and copies them too, which lets a restore find them (backup/settle.c).
 * 3. Only afterwards does it show whether transactions or compaction were at work around the cut. If so, the
 *    run cuts a second time, when little is left to copy, and with a pause after reading the groups.
 * 4. An application may delete its input once it has consumed it. If that happens after the cut, the point
 *    would have neither those records nor their results, so the run cuts again.
 *
 * A topic that was deleted or is no longer selected is named once, and expires with the earlier points. */
#include "copies/copy_int.h"
#include "base/url.h"
#include "os/blocking.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#define SCHEMAS_TOPIC "_schemas"
#define PROGRESS_EVERY_MS 30000
#define DELETE_RETENTION_MS 86400000 /* Kafka's default */
#define LONG_RUN_MS 2000
#define CUTS_MAX 6
#define AUDIT_EVERY_MS_MAX 600000
#define AUDIT_INDEXES_MAX 200 /* in one run */

static struct kp_backup_point_partition *stored_of(const struct cursor *part)
{
    return ((const struct run_part *)part->arg)->stored;
}

/* ---- topics ---- */
bool run_selects(const struct run *r, struct slice topic, bool is_internal)
{
    const struct selection *s = &r->copy->selection;
    if (slice_eq_cstr(topic, SCHEMAS_TOPIC)) return !selection_excludes(s, topic);
    return selection_has(s, topic) && state_topic_is_copied(topic, is_internal, s->topics != NULL);
}

static void topic_continue(struct run *r, struct kp_backup_point_topic *t)
{
    const struct kp_backup_point_topic *was = run_topic_before(r, t);
    t->partitions = arena_zalloc(&r->arena, (size_t)t->partitions_n, sizeof *t->partitions);
    if (was) memcpy(t->partitions, was->partitions, (size_t)was->partitions_n * sizeof *t->partitions);
    else if (state_topic(&r->copy->point, t->name))
        say_as("backup", "%.*s was deleted and created again. Earlier points keep the old topic.",
               SLICE_ARGS(t->name));
    const struct kp_backup_point_topic *whole =
        r->copy->resumed ? state_topic(&r->copy->whole, t->name) : was;
    if (whole && !uuid_eq(whole->id, t->id)) whole = NULL;
    bool copied = false;
    for (int32_t i = 0; i < t->partitions_n; i++) copied |= t->partitions[i].copied_offset > 0;
    for (int32_t i = 0; i < t->partitions_n; i++) {
        struct run_part *x = arena_alloc(&r->arena, sizeof *x);
        *x = (struct run_part){
            .topic = t, .stored = &t->partitions[i], .is_added = was && i >= was->partitions_n};
        if (whole && i < whole->partitions_n) {
            x->is_known = whole->partitions[i].stream != 0;
            x->read_ms = whole->partitions[i].read_ms;
            if (whole->partitions[i].stream != x->stored->stream) x->replaced = whole->partitions[i];
            x->replaced.lost = 0; /* that was reported with its point */
        }
        x->stored->read_ms = 0;
        x->may_be_hidden = !copied;
        x->impatient = x->read_ms != 0;
        r->pull.parts[r->pull.parts_n++] =
            (struct cursor){.topic = t->name, .topic_id = t->id, .index = i, .arg = x};
    }
}

/* The point has the partition as far as it was copied. */
static void part_give_up(struct run *r, struct cursor *part, const char *why)
{
    struct run_part *x = part->arg;
    cursor_close(part);
    if (!x->read_ms) x->read_ms = x->is_known && r->copy->point.time_ms ? r->copy->point.time_ms : -1;
    if (x->replaced.stream) *x->stored = x->replaced;
    if (!x->stored->stream) backup_stream_start(&r->copy->writer, x->stored, 0, os_now_wall_ms());
    x->stored->end_offset = x->stored->copied_offset;
    x->stored->read_ms = x->read_ms;
    x->why = arena_printf(&r->arena, "%s", why);
    r->incomplete = true;
}

static void topic_add(struct run *r, const struct kp_metadata_response_topic *x)
{
    int32_t replicas = INT16_MAX; /* a partition that is being moved has more */
    for (int32_t i = 0; i < x->partitions_n; i++) {
        replicas = (int32_t)min_i64(replicas, max_i64(x->partitions[i].replica_nodes_n, 1));
        r->highest_epoch = (int32_t)max_i64(r->highest_epoch, x->partitions[i].leader_epoch);
    }
    r->point.topics[r->point.topics_n++] =
        (struct kp_backup_point_topic){.name = arena_slice_dup(&r->arena, x->name),
                                       .id = x->topic_id,
                                       .replication_factor = (int16_t)replicas,
                                       .partitions_n = x->partitions_n,
                                       .origin = KP_EMPTY};
}

static int topics_choose(struct run *r, const struct kp_metadata_response *m)
{
    const struct selection *s = &r->copy->selection;
    struct kp_backup_point *p = &r->point;
    bool matched = !s->topics;
    p->topics =
        arena_zalloc(&r->arena, (size_t)m->topics_n + (size_t)r->copy->point.topics_n, sizeof *p->topics);
    for (int32_t i = 0; i < m->topics_n; i++) {
        const struct kp_metadata_response_topic *x = &m->topics[i];
        if (!run_selects(r, x->name, x->is_internal)) continue;
        matched |= selection_has(s, x->name);
        if (!x->error_code && x->partitions_n > 0) topic_add(r, x);
        else {
            run_warn(r, "topic %.*s could not be described: %s", SLICE_ARGS(x->name),
                     kafka_error_text(x->error_code ? x->error_code : KERR_LEADER_NOT_AVAILABLE));
            r->incomplete = true;
        }
    }
    if (!matched) {
        strbuf_add_cstr(&r->admin->why, "no topic that this login can see matches --topic");
        return ERR_NOENT;
    }
    qsort(p->topics, (size_t)p->topics_n, sizeof *p->topics, state_topic_order);
    run_topics_keep(r);
    if (!m->topics_n)
        run_warn(r, "the cluster listed no topic: it has none, or the login may not describe them");
    return 0;
}

static int topics_find(struct run *r)
{
    const struct kp_backup_point *last = &r->copy->point;
    struct kp_metadata_response m;
    int rc = cluster_metadata(r->admin, true, &m);
    if (rc) return rc;
    r->point = (struct kp_backup_point){
        .backup_id = last->backup_id,
        .time_ms = last->time_ms,
        .cluster_id = m.cluster_id.n ? arena_slice_dup(&r->arena, m.cluster_id) : KP_EMPTY};
    if (last->cluster_id.n && !slice_eq(last->cluster_id, r->point.cluster_id)) {
        strbuf_printf(
            &r->admin->why,
            "%s holds the backup of cluster %.*s, but this is cluster %.*s; use another directory or prefix",
            store_url(r->copy->writer.store), SLICE_ARGS(last->cluster_id), SLICE_ARGS(r->point.cluster_id));
        return ERR_INCONSISTENT_CLUSTER_ID;
    }
    if ((rc = topics_choose(r, &m)) != 0) return rc;
    size_t n = 0;
    for (int32_t i = 0; i < r->point.topics_n; i++) n += (size_t)r->point.topics[i].partitions_n;
    r->pull.parts = arena_zalloc(&r->arena, n, sizeof *r->pull.parts);
    for (int32_t i = 0; i < r->point.topics_n; i++) topic_continue(r, &r->point.topics[i]);
    run_offsets_find(r, &m);
    pull_open(&r->pull);
    return 0;
}

/* ---- streams ---- */
#define STARTED_TOO_EARLY 0    /* as started_ms: the stream may have missed a tombstone while it caught up */
#define CLEANER_PAUSE_MS 15000 /* a tombstone goes only in a second cleaning */

static int64_t tombstones_stay_ms(const struct kp_backup_point_topic *t)
{
    return state_setting_number(t->settings, t->settings_n, "delete.retention.ms", DELETE_RETENTION_MS);
}

/* A stream keeps what compaction removes, so it is replaced after --keep. It is also replaced if it may have
 * missed a tombstone, or else old values would come back with a restore. Once it has caught up, a hole shows
 * that (fetched_add); until then holes are usual, and only its age does. */
static bool stream_is_stale(const struct run *r, const struct run_part *x)
{
    const struct kp_backup_point_topic *t = x->topic;
    const struct kp_backup_point_partition *p = x->stored;
    int64_t age_ms = os_now_wall_ms() - p->started_ms, keep_ms = r->copy->keep_ms;
    if (p->started_ms == STARTED_TOO_EARLY) return true;
    if (!state_has_policy(t->settings, t->settings_n, "compact") || p->copied_offset == p->start_offset)
        return false;
    if (keep_ms >= 0 && age_ms > max_i64(keep_ms, DELETE_RETENTION_MS)) return true;
    return p->end_offset == p->start_offset && age_ms > tombstones_stay_ms(t);
}

static void stream_replace(struct run *r, struct run_part *x, int64_t offset)
{
    if (!x->replaced.stream) x->replaced = *x->stored;
    backup_stream_start(&r->copy->writer, x->stored, offset, os_now_wall_ms());
}

static void truncation_say(const struct cursor *part)
{
    say_as("backup",
           "the source has truncated %.*s-%d, so it is copied anew. Earlier points keep the old records.",
           SLICE_ARGS(part->topic), part->index);
}

/* A point starts where the source's log does, so the source still has every lost record that it needs. */
static bool stream_loss_report(struct run *r, const struct cursor *part)
{
    const struct kp_backup_point_partition *p = stored_of(part);
    const char *loss = backup_audit_loss(&r->copy->audit, p->stream, max_i64(p->start_offset, part->listed));
    if (!loss || part->closed) return false;
    say_as("backup", "%.*s-%d is copied anew, because %s.", SLICE_ARGS(part->topic), part->index, loss);
    r->copy->recopied = true;
    return true;
}

/* Each partition's limit is its end, and `listed` its start. */
static int streams_prepare(struct run *r)
{
    struct cursor *end = r->pull.parts + r->pull.parts_n;
    for (struct cursor *part = r->pull.parts; part < end; part++) {
        const struct kp_backup_point_partition *p = stored_of(part);
        if (p->stream && p->copied_offset > part->listed && p->last_epoch >= 0)
            cursor_ask_epoch(part, p->last_epoch);
    }
    int rc = cursors_finish(&r->pull.set);
    for (struct cursor *part = r->pull.parts; rc == 0 && part < end; part++) {
        struct kp_backup_point_partition *p = stored_of(part);
        if (((const struct run_part *)part->arg)->why) continue;
        bool truncated = p->stream && !part->closed &&
                         (mark_epoch_is_lost(p->last_epoch, p->copied_offset, part->epoch_end) ||
                          part->limit < p->copied_offset);
        r->transactional |= p->end_offset < p->copied_offset;
        if (truncated) truncation_say(part);
        bool damaged = stream_loss_report(r, part);
        /* An empty stream has no batch by which its cursor could notice a source that was rolled back. */
        bool regrown = !part->closed && p->copied_offset == p->start_offset && part->listed < p->start_offset;
        if (!p->stream || truncated || damaged || regrown || stream_is_stale(r, part->arg))
            stream_replace(r, part->arg,
                           ((struct run_part *)part->arg)->is_added ? 0 : max_i64(part->listed, 0));
        backup_stream_trim(p, part->listed);
        /* A source can lose records and go on in the same epoch, as a single broker does after a power loss,
         * or one whose disk is restored from a snapshot. */
        cursor_move(part, p->copied_offset);
        if (p->copied_offset > p->start_offset)
            cursor_resume(
                part,
                (struct mark){.offset = p->copied_offset - 1, .epoch = p->last_epoch, .crc = p->last_crc});
    }
    return rc;
}

static int limits_find(struct run *r)
{
    int rc = pull_list(&r->pull, READER_LATEST);
    for (struct cursor *part = r->pull.parts; part < r->pull.parts + r->pull.parts_n; part++) {
        part->limit = part->listed;
        ((struct run_part *)part->arg)->impatient = false;
    }
    return rc;
}

/* ---- copying ---- */
static int store_result(struct run *r, int rc)
{
    r->store_failed |= rc && rc != ERR_CORRUPT_MESSAGE;
    return rc;
}

/* The source's log may start earlier than it did. */
static void stream_restart(struct run *r, struct cursor *part, int64_t log_start)
{
    int64_t start = stored_of(part)->start_offset;
    if (log_start >= 0) start = min_i64(start, log_start);
    stream_replace(r, part->arg, start);
    pull_range(part, start, part->limit);
}

/* The point's ends are those of the source's present log only if that was truncated before they were listed.
 */
static int divergence_take(struct run *r, struct cursor *part, const struct cursor_event *e)
{
    if (((const struct run_part *)part->arg)->has_copied || e->high_watermark < part->limit)
        return cluster_refused(r->admin, KERR_OFFSET_OUT_OF_RANGE, slice_cstr("run the backup again"),
                               "the source has just truncated %.*s-%d", SLICE_ARGS(part->topic), part->index);
    truncation_say(part);
    stream_restart(r, part, e->log_start);
    return 0;
}

static int batches_take(struct run *r, struct cursor *part, const struct cursor_event *e)
{
    struct run_part *x = part->arg;
    struct kp_backup_point_partition *p = x->stored;
    struct reader_batch first, b;
    struct strbuf why = {0};
    if (!cursor_next_batch(part, &first)) return 0;

    struct slice batches = first.bytes;
    uint32_t last_crc;
    int64_t from = p->copied_offset;
    bool has_holes = false;
    b = first;
    do {
        bool transactional = b.head.attributes & BATCH_TRANSACTIONAL;
        r->transactional |= transactional;
        r->busy |= transactional && b.head.base_offset >= x->cut;
        has_holes |= backup_batch_has_holes(&b.head, from);
        from = b.head.last_offset + 1;
        last_crc = b.head.crc;
        batches.n = (size_t)(b.bytes.p - batches.p) + b.bytes.n;
    } while (cursor_next_batch(part, &b));
    if (has_holes && p->end_offset > p->start_offset) {
        stream_restart(r, part, e->log_start);
        return 0;
    }
    int64_t now_ms = os_now_wall_ms();
    if (p->copied_offset == p->start_offset) p->started_ms = now_ms;
    else if (has_holes && state_has_policy(x->topic->settings, x->topic->settings_n, "compact") &&
             now_ms - p->started_ms > max_i64(tombstones_stay_ms(x->topic), CLEANER_PAUSE_MS))
        p->started_ms = STARTED_TOO_EARLY;
    x->overtaken |= has_holes && e->high_watermark > x->cut;
    r->recuts |= x->overtaken;
    x->has_copied = true;
    int rc = store_result(r, backup_writer_add(&r->copy->writer, p, batches, &why));
    if (rc == 0) p->last_crc = last_crc;
    strbuf_reset(&r->admin->why);
    strbuf_add_slice(&r->admin->why, strbuf_slice(&why));
    strbuf_fini(&why);
    return rc;
}

static void topic_hide(struct cursor *part)
{
    struct cursor *first = part - part->index;
    for (int32_t i = 0; i < ((const struct run_part *)part->arg)->topic->partitions_n; i++) {
        ((struct run_part *)first[i].arg)->hidden = true;
        cursor_close(&first[i]);
    }
}

/* One partition that cannot be read must not keep the others out of the backup. */
static int failure_take(struct run *r, struct cursor *part, const struct cursor_event *e)
{
    const struct run_part *x = part->arg;
    bool concerns_part = e->cause != CURSOR_NO_CLUSTER && e->cause != CURSOR_DAMAGED && !part->missing;
    if (e->rc == ERR_REPLICA_NOT_AVAILABLE && x->may_be_hidden && part->listed < 0) topic_hide(part);
    else if (!concerns_part) return pull_event(&r->pull, part, e);
    else if (e->final || (x->impatient && e->cause == CURSOR_NO_LEADER)) part_give_up(r, part, e->why);
    return 0;
}

static int part_event_cb(struct pull *pull, struct cursor *part, const struct cursor_event *e)
{
    struct run *r = pull->arg;
    int rc = 0;
    if (e->kind == CURSOR_BATCHES) rc = batches_take(r, part, e);
    else if (e->kind == CURSOR_DELETED) backup_stream_trim(stored_of(part), part->offset);
    else if (e->kind == CURSOR_DIVERGED) rc = divergence_take(r, part, e);
    else if (e->kind == CURSOR_UNREADABLE) rc = failure_take(r, part, e);
    if (rc != ERR_CORRUPT_MESSAGE) return rc;
    part_give_up(r, part, strbuf_cstr(&r->admin->why));
    return 0;
}

static int progress_commit(struct run *r, struct strbuf *why)
{
    struct kp_backup_point progress = r->point;
    progress.time_ms = r->copy->point.time_ms; /* no partition is known to be further than that */
    r->progress_ms = os_now_mono_ms();
    return store_result(r, backup_writer_commit(&r->copy->writer, &progress, false, why));
}

static int queue_drain(struct run *r)
{
    struct backup_writer *w = &r->copy->writer;
    int rc = 0;
    while (rc == 0 && cursors_are_busy(&r->pull.set)) {
        rc = pull_round(&r->pull);
        if (rc == 0 && (backup_writer_is_full(w) || os_now_mono_ms() - r->progress_ms > PROGRESS_EVERY_MS))
            rc = progress_commit(r, &r->admin->why);
    }
    return rc ? rc : store_result(r, backup_writer_end_pack(w, &r->admin->why));
}

struct lifetime {
    int64_t ms, bytes;
    size_t first; /* the topic's first partition in the pull */
};

static int lifetime_order(const void *a, const void *b)
{
    const struct lifetime *x = a, *y = b;
    return x->ms != y->ms ? (x->ms > y->ms) - (x->ms < y->ms) : (x->bytes > y->bytes) - (x->bytes < y->bytes);
}

/* Topics share packs only if their records expire alike. The shortest retention comes first. A topic that
 * keeps its records for ever shares none, or it would keep those of a deleted topic, too. */
static int partitions_copy(struct run *r)
{
    size_t n = (size_t)r->point.topics_n, first = 0;
    struct lifetime *v = xcalloc(n + 1, sizeof *v);
    int rc = 0;
    for (size_t i = 0; i < n; i++) {
        const struct kp_backup_point_topic *t = &r->point.topics[i];
        int64_t ms = state_setting_number(t->settings, t->settings_n, "retention.ms",
                                          7 * (int64_t)DELETE_RETENTION_MS);
        if (ms < 0) ms = INT64_MAX;
        if (state_has_policy(t->settings, t->settings_n, "compact")) ms = INT64_MAX - 1;
        v[i] = (struct lifetime){ms, state_setting_number(t->settings, t->settings_n, "retention.bytes", -1),
                                 first};
        first += (size_t)t->partitions_n;
    }
    qsort(v, n, sizeof *v, lifetime_order);
    for (size_t i = 0; rc == 0 && i < n; i++) {
        const struct run_part *x = r->pull.parts[v[i].first].arg;
        for (int32_t k = 0; k < x->topic->partitions_n; k++) {
            struct cursor *part = &r->pull.parts[v[i].first + (size_t)k];
            bool is_checked = ((const struct run_part *)part->arg)->doubted && part->mark.offset >= 0;
            if (part->offset < part->limit || is_checked) cursor_read(part, part->limit);
        }
        if (i + 1 == n || (v[i].ms >= INT64_MAX - 1 && v[i].bytes < 0) || lifetime_order(&v[i], &v[i + 1]))
            rc = queue_drain(r);
    }
    free(v);
    return rc;
}

static int records_copy(struct run *r, bool is_final)
{
    int rc = partitions_copy(r);
    /* The commits since the cut would be too many to store. */
    r->recuts |= r->transactional && os_now_wall_ms() - r->point.time_ms > LONG_RUN_MS;
    if (rc == 0 && r->transactional && (is_final || !r->recuts)) {
        rc = run_markers_await(r);
        if (rc == 0) rc = limits_find(r);
        if (rc == 0) rc = run_commits_read(r);
        if (rc == 0) rc = partitions_copy(r);
    } else r->busy = r->transactional;
    for (size_t i = 0; rc == 0 && i < r->pull.parts_n; i++) {
        const struct run_part *x = r->pull.parts[i].arg;
        if (!r->pull.parts[i].closed) x->stored->end_offset = max_i64(x->cut, x->stored->start_offset);
    }
    r->recuts |= r->busy && !r->copy->pauses;
    return rc;
}

/* ---- the run ---- */
static bool part_was_purged(const struct cursor *part) /* 4 */
{
    const struct run_part *x = part->arg;
    return !part->closed && x->start < min_i64(x->stored->start_offset, x->cut);
}

/* Returns whether the point has the topic. */
static bool topic_report(struct run *r, const struct cursor *first)
{
    const struct kp_backup_point_topic *t = ((const struct run_part *)first->arg)->topic;
    int64_t lost = 0;
    if (((const struct run_part *)first->arg)->hidden)
        run_warn(r, "%.*s is left out, because its restore has not finished", SLICE_ARGS(t->name));
    for (const struct cursor *part = first; part < first + t->partitions_n; part++) {
        const struct run_part *x = part->arg;
        if (part->closed && !x->why) {
            if (x->is_known)
                say_as("backup", "%.*s was deleted. Only earlier points have it.", SLICE_ARGS(t->name));
            return false;
        }
        if (x->why) say_as("backup", "%.*s-%d cannot be read: %s", SLICE_ARGS(t->name), part->index, x->why);
        if (x->overtaken)
            run_warn(r, "%.*s-%d was being compacted, and may lack keys that changed just after the point",
                     SLICE_ARGS(t->name), part->index);
        if (!x->why && x->stored->started_ms == STARTED_TOO_EARLY) {
            run_warn(r,
                     "copying %.*s-%d took longer than its delete.retention.ms, so it may keep deleted keys",
                     SLICE_ARGS(t->name), part->index);
            r->incomplete = true;
        }
        if (part_was_purged(part))
            run_warn(r,
                     "offsets %lld to %lld of %.*s-%d were deleted just after the point, so its consumers "
                     "may skip them",
                     (long long)x->start, (long long)min_i64(x->stored->start_offset, x->cut) - 1,
                     SLICE_ARGS(t->name), part->index);
        lost += x->stored->lost;
    }
    if (lost)
        say_as("backup",
               "the source deleted %s of %.*s before they were copied. Back it up more often, or raise its "
               "retention.",
               text_of_count(lost, "offset").text, SLICE_ARGS(t->name));
    r->copy->lost += lost;
    r->copy->overtaken |= lost && !state_topic_is_transient(t->name);
    r->copy->partitions += t->partitions_n;
    return true;
}

static int point_finish(struct run *r)
{
    struct copy *c = r->copy;
    struct kp_backup_point *p = &r->point;
    const struct cursor *first = r->pull.parts;
    int32_t kept = 0;
    int rc = run_origins_read(r);
    if (rc) return rc;
    c->lost = c->partitions = 0;
    c->overtaken = false;
    for (int32_t i = 0; i < p->topics_n; first += p->topics[i++].partitions_n)
        if (topic_report(r, first)) p->topics[kept++] = p->topics[i];
    p->topics_n = kept;
    p->follows_commits = true;
    p->quiet = !r->busy && !r->incomplete;
    for (int32_t i = 0; i < p->warnings_n; i++) say_as("backup", "%.*s.", SLICE_ARGS(p->warnings[i]));
    c->step = c->writer.step;
    c->incomplete = r->incomplete;
    strbuf_reset(&r->admin->why);
    return backup_writer_commit(&c->writer, p, true, &r->admin->why);
}

/* Fetching the last batch of every idle partition would cost too much. But records that have replaced copied
 * ones are usually later than the last point. */
static void idle_parts_doubt(struct run *r)
{
    const struct cursor *end = r->pull.parts + r->pull.parts_n;
    bool any = false;
    for (const struct cursor *part = r->pull.parts; part < end; part++)
        any |= part->limit > 0 && part->limit == stored_of(part)->copied_offset;
    if (!any) return;
    pull_list_since(&r->pull, r->copy->point.time_ms);
    for (const struct cursor *part = r->pull.parts; part < end; part++)
        ((struct run_part *)part->arg)->doubted = part->listed < stored_of(part)->copied_offset;
}

static int run_prepare(struct run *r)
{
    int rc = topics_find(r);
    /* Waiting for a leader must not stretch the cut. */
    if (rc == 0) rc = limits_find(r);
    if (rc == 0) rc = run_settings_read(r);
    if (rc == 0) rc = run_access_read(r);
    if (rc == 0) rc = run_groups_read(r);
    if (rc == 0) rc = run_starts_read(r);
    if (rc) return rc;
    r->point.time_ms = max_i64(os_now_wall_ms(), r->point.time_ms + 1);
    run_offsets_cut(r);
    rc = limits_find(r);
    for (size_t i = 0; i < r->pull.parts_n; i++)
        ((struct run_part *)r->pull.parts[i].arg)->cut = r->pull.parts[i].limit;
    if (rc == 0) idle_parts_doubt(r);
    if (rc == 0) rc = pull_list(&r->pull, READER_EARLIEST);
    return rc ? rc : streams_prepare(r);
}

/* The point may borrow from the last one, so it is copied before that is freed. */
static int point_adopt(struct copy *c, const struct kp_backup_point *point)
{
    struct kp_writer bytes = {0};
    const char *problem;
    backup_point_encode(point, &bytes);
    arena_fini(&c->arena);
    int rc = backup_point_decode(arena_slice_dup(&c->arena, kp_writer_slice(&bytes)), &c->arena, &c->point,
                                 &problem);
    if (rc) strbuf_printf(&c->admin->why, "the cluster's description %s", problem);
    kp_writer_fini(&bytes);
    return rc;
}

/* It may leave the point to another call. `cut` counts them from 1. */
static int cut_and_copy(struct copy *c, int cut, bool *finished)
{
    struct run r = {.copy = c,
                    .admin = c->admin,
                    .pull = {.admin = c->admin, .event = part_event_cb, .arg = &r},
                    .offsets.admin = c->admin,
                    .progress_ms = os_now_mono_ms(),
                    .transactional = c->pauses};
    int64_t bytes_before = c->writer.bytes;
    int rc = run_prepare(&r);
    if (rc == 0) rc = records_copy(&r, cut > 1);
    c->bytes += c->writer.bytes - bytes_before;
    c->pauses = r.busy;
    *finished = cut > 1 || !r.recuts;
    for (size_t i = 0; rc == 0 && cut < CUTS_MAX && i < r.pull.parts_n; i++)
        if (part_was_purged(&r.pull.parts[i])) *finished = false;
    if (rc && !r.store_failed && c->writer.bytes > bytes_before) { /* the next run need not copy them again */
        struct strbuf why = {0};
        if (progress_commit(&r, &why)) say_as("backup", "%s", strbuf_cstr(&why));
        strbuf_fini(&why);
    }
    if (rc == 0 && *finished) rc = point_finish(&r);
    else r.point.time_ms = c->point.time_ms;
    if (rc == 0) rc = point_adopt(c, &r.point);
    pull_close(&r.pull);
    pull_close(&r.offsets);
    arena_fini(&r.arena);
    return rc;
}

/* The first audit is done at once. Later ones are spread over runs, which would otherwise take longer as the
 * backup ages. If one fails, the run goes on, since the source may not keep its new records for long. */
static void audit_advance(struct copy *c)
{
    struct strbuf why = {0};
    int64_t every_ms = c->keep_ms < 0 ? AUDIT_EVERY_MS_MAX : min_i64(c->keep_ms / 10, AUDIT_EVERY_MS_MAX);
    if (c->audited_ms && os_now_mono_ms() - c->audited_ms < every_ms) return;
    int rc = c->audit.running ? 0 : backup_audit_begin(&c->audit, c->writer.store, &c->point, &why);
    if (rc == 0) rc = backup_audit_continue(&c->audit, c->audited_ms ? AUDIT_INDEXES_MAX : INT_MAX, &why);
    if (rc == 0 && !c->audit.running) c->audited_ms = os_now_mono_ms();
    if (rc)
        say_as("backup", "%s%s", strbuf_cstr(&why),
               backup_error_is_damage(rc)
                   ? ". Put back a sound copy, or remove it to have its partitions copied anew."
                   : "");
    c->unchecked = rc != 0;
    strbuf_fini(&why);
}

/* Progress may hold a stream that is half copied. A partition that cannot be read falls back on the last
 * point. */
static int copy_open(struct copy *c)
{
    struct backup_writer *w = &c->writer;
    arena_fini(&c->arena);
    c->whole = (struct kp_backup_point){0};
    int rc = backup_writer_open(w, &c->arena, &c->point, &c->admin->why);
    c->resumed = w->progress.n > 0;
    if (rc || !c->resumed || !w->newest.step) return rc;
    rc = backup_point_read(w->store, backup_key_of_point(w->newest), &c->whole_arena, &c->whole,
                           &c->admin->why);
    if (!backup_error_is_damage(rc)) return rc;
    c->whole = (struct kp_backup_point){0};
    strbuf_reset(&c->admin->why);
    return 0;
}

int copy_run(struct copy *c)
{
    bool finished = false;
    int rc = 0;
    strbuf_reset(&c->admin->why);
    c->bytes = 0;
    c->incomplete = c->unchecked = c->recopied = false;
    if (c->open)
        for (int32_t i = 0; i < c->point.topics_n; i++)
            for (int32_t k = 0; k < c->point.topics[i].partitions_n; k++)
                c->point.topics[i].partitions[k].lost = 0;
    else rc = copy_open(c);
    if (rc == 0) audit_advance(c);
    for (int cut = 1; rc == 0 && !finished; cut++) rc = cut_and_copy(c, cut, &finished);
    c->open = rc == 0;
    c->resumed = false;
    arena_fini(&c->whole_arena);
    if (rc) {
        c->unchecked = c->recopied = false;
        backup_writer_close(&c->writer);
    }
    return rc;
}

int copy_publish(struct copy *c, const char *group)
{
    struct arena a = {0};
    struct kp_backup_point_group g = {
        .name = slice_cstr(group), .positions = arena_zalloc(&a, (size_t)c->partitions, sizeof *g.positions)};
    const char *url = store_url(c->writer.store);
    char *path = url_split(slice_cstr(url)).scheme.p ? NULL : os_real_path(url);
    const char *mark =
        arena_printf(&a, STATE_BACKUP_MARK "%lld %.200s", (long long)c->point.time_ms, path ? path : url);
    free(path);
    for (const struct kp_backup_point_topic *t = c->point.topics; t < c->point.topics + c->point.topics_n;
         t++)
        for (int32_t i = 0; i < t->partitions_n; i++)
            g.positions[g.positions_n++] =
                (struct kp_backup_point_position){t->name, i, t->partitions[i].end_offset, slice_cstr(mark)};
    int32_t timeout_ms = c->admin->timeout_ms;
    c->admin->timeout_ms =
        (int32_t)min_i64(timeout_ms, 5000); /* a topic that was just deleted would be retried */
    int rc = state_write_group(c->admin, &g);
    c->admin->timeout_ms = timeout_ms;
    arena_fini(&a);
    return rc;
}

void copy_fini(struct copy *c)
{
    backup_audit_fini(&c->audit);
    backup_writer_close(&c->writer);
    arena_fini(&c->arena);
}
