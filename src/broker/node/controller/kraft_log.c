/* The quorum's log on this node: what is appended to it, when it is on the disk, and what is committed of it,
 * which every shard's image takes in.
 *
 *   appended -> told (LOG_MOVED) -> synced on the pool -> told again -> committed -> applied
 *
 * Invariants
 * 1. applied <= the high watermark: nothing that is applied is ever cut.
 * 2. The log is cut only while no sync of it runs, and replaced by a snapshot only while no shard takes in
 *    records of it either. */
#include "controller/kraft_int.h"
#include "kp/kraft_version_record.h"
#include "kp/leader_change_message.h"
#include "kp/voters_record.h"
#include "ctl/recovery.h"
#include "controller/commit_mark.h"
#include "controller/reserve.h"

#include <stdio.h>
#include <stdlib.h>

#define APPLY_BYTES ((int64_t)1 << 20) /* at a time */
#define SNAPSHOT_MAX ((int64_t)1 << 30)

static struct log *log_of(struct kraft *k)
{
    return k->c->log;
}

/* ---- what the core asks ---- */
static struct raft_point end(void *arg)
{
    struct kraft *k = arg;
    const struct log *l = log_of(k);
    const struct controller *c = k->c;
    struct raft_point p = {log_end_offset(l), 0};
    if (log_end_offset(l) > log_start_offset(l)) p.epoch = log_epoch_of(l, log_end_offset(l) - 1);
    else if (c->snapshots_n) p.epoch = c->snapshots[c->snapshots_n - 1].epoch;
    return p;
}
static struct raft_point end_of_epoch(void *arg, int32_t epoch)
{
    struct raft_point p;
    log_end_of_epoch(log_of(arg), epoch, &p.epoch, &p.offset);
    return p;
}
static int64_t start(void *arg)
{
    return log_start_offset(log_of(arg));
}
/* The one that `storage format` writes for its voters stands at offset 0, and for no records. */
static struct raft_point first_snapshot(void *arg)
{
    const struct controller *c = ((struct kraft *)arg)->c;
    for (int i = 0; i < c->snapshots_n; i++)
        if (c->snapshots[i].end_offset)
            return (struct raft_point){c->snapshots[i].end_offset, c->snapshots[i].epoch};
    return (struct raft_point){-1, -1};
}
static struct raft_point last_snapshot(void *arg)
{
    const struct controller *c = ((struct kraft *)arg)->c;
    const struct snapshot_file *f = c->snapshots_n ? &c->snapshots[c->snapshots_n - 1] : NULL;
    return f && f->end_offset ? (struct raft_point){f->end_offset, f->epoch} : (struct raft_point){-1, -1};
}

void kraft_log_init(struct kraft *k, struct raft_log *out)
{
    *out = (struct raft_log){k, end, end_of_epoch, start, first_snapshot, last_snapshot};
    k->synced = log_end_offset(log_of(k)); /* the start has synced it */
    k->applied = k->c->zero->image.offset + 1;
    kp_writer_init(&k->batches, 4096);
    strbuf_init(&k->snapshot);
    const struct broker *zero = k->c->zero;
    k->mark_fd = -1;
    if (zero->conf.is_controller) k->mark = commit_mark_read(zero->shard->os, zero->node, COMMIT_MARK_FILE);
    if (!raft_point_reaches(end(k), k->mark))
        logline(LOG_ERROR, k->c->dir,
                "the log ends at offset %lld, but by " COMMIT_MARK_FILE
                " it had committed records up to %lld; waiting for a voter that "
                "has them. If none is left, run `moldau storage recover-quorum`",
                (long long)end(k).offset, (long long)k->mark.offset);
}

/* A failed write is repeated with the next commit. */
static void mark_advance(struct kraft *k)
{
    const struct broker *zero = k->c->zero;
    struct raft_status st;
    raft_status(k->raft, &st);
    struct raft_point mark = {.offset = min_i64(k->applied, k->synced)};
    if (mark.offset > start(k)) mark.epoch = log_epoch_of(log_of(k), mark.offset - 1);
    else mark = last_snapshot(k);
    if (st.is_voter && st.voters.n == 1) controller_mark_sole(k->c, mark);
    if (!zero->conf.is_controller || st.voters.n < 2 || mark.offset <= k->mark.offset) return;
    if (commit_mark_write(zero->shard->os, zero->node, COMMIT_MARK_FILE, &k->mark_fd, mark) == 0)
        k->mark = mark;
}

static void sync_end(struct kraft *k)
{
    for (int i = 0; i < k->sync.segs_n; i++) log_seg_put(k->sync.segs[i]);
    free(k->sync.segs);
    k->sync.segs = NULL;
    k->sync.segs_n = 0;
}

void kraft_log_fini(struct kraft *k)
{
    sync_end(k);
    if (k->mark_fd >= 0) os_close(k->c->zero->shard->os, k->mark_fd);
    kp_writer_fini(&k->batches);
    strbuf_fini(&k->snapshot);
}

/* ---- control records ---- */
static void tell_voters(struct kraft *k, int64_t offset, struct slice value)
{
    struct kraft_event *e = kraft_post(k, RAFT_VOTERS_RECORD);
    struct kp_voters_record r;
    struct kp_reader in = kp_reader_of(arena_slice_dup(&e->arena, value));
    in.mem_max = 64 * value.n + 65536;
    if (kp_voters_record_read(&in, &e->arena, 0, &r))
        controller_die("a voters record is malformed", k->c->dir);
    struct raft_voter *v = arena_zalloc(&e->arena, (size_t)r.voters_n, sizeof *v);
    for (int32_t i = 0; i < r.voters_n; i++) {
        const struct kp_voters_record_voter *from = &r.voters[i];
        struct raft_endpoint *at = arena_zalloc(&e->arena, (size_t)from->endpoints_n, sizeof *at);
        for (int32_t n = 0; n < from->endpoints_n; n++)
            at[n] = (struct raft_endpoint){from->endpoints[n].name, from->endpoints[n].host,
                                           from->endpoints[n].port};
        v[i] = (struct raft_voter){.key = {from->voter_id, from->voter_directory_id},
                                   .endpoints = at,
                                   .endpoints_n = from->endpoints_n,
                                   .version_min = from->k_raft_version_feature.min_supported_version,
                                   .version_max = from->k_raft_version_feature.max_supported_version};
    }
    e->ev.record.offset = offset;
    e->ev.record.voters = (struct raft_voters){v, r.voters_n};
}

static int tell_record(void *arg, struct slice value, int64_t offset, int control)
{
    struct kraft *k = arg;
    struct kp_kraft_version_record r;
    struct kp_reader in = kp_reader_of(value);
    struct arena a;
    if (control == CONTROL_VOTERS) tell_voters(k, offset, value);
    if (control != CONTROL_KRAFT_VERSION) return 0;
    arena_init(&a);
    int rc = kp_kraft_version_record_read(&in, &a, 0, &r);
    arena_fini(&a);
    if (rc) return rc;
    struct kraft_event *e = kraft_post(k, RAFT_VERSION_RECORD);
    e->ev.record.offset = offset;
    e->ev.record.kraft_version = r.k_raft_version;
    return 0;
}

/* Those of the control batches among these. */
static void tell_batches(struct kraft *k, struct slice batches)
{
    struct batch_head h;
    while (batches.n && batch_head_parse(batches, &h) == 0) {
        if ((h.attributes & BATCH_CONTROL) && ctl_each(slice_of(batches.p, (size_t)h.bytes), tell_record, k))
            controller_die("a control record of the metadata log is malformed", k->c->dir);
        batches = slice_of(batches.p + h.bytes, batches.n - (size_t)h.bytes);
    }
}

/* A piece of the log, from a batch's start; at most max bytes, but a whole batch. The offset behind it. */
static int64_t read_piece(struct kraft *k, int64_t from, int64_t limit, int64_t max, struct kp_writer *out)
{
    struct log_range r;
    int rc = log_read(log_of(k), from, limit, max, true, &r);
    if (rc == 0 && !r.seg) return from;
    if (rc == 0) {
        uint8_t *to = kp_put(out, (size_t)r.bytes);
        ssize_t n = os_pread(k->c->zero->shard->os, r.seg->fd, to, (size_t)r.bytes, r.pos);
        if (n != r.bytes) rc = n < 0 ? (int)n : ERR_EOF;
        log_seg_put(r.seg);
    }
    if (rc) controller_die("reading the metadata log failed", rc == ERR_EOF ? "it is truncated" : os_why());
    return r.next_offset;
}

void kraft_tell_records(struct kraft *k)
{
    struct controller *c = k->c;
    int64_t at = max_i64(k->applied, log_start_offset(log_of(k)));
    if (c->quorum.kraft_version) {
        struct kraft_event *e = kraft_post(k, RAFT_VERSION_RECORD);
        e->ev.record.offset = at - 1;
        e->ev.record.kraft_version = c->quorum.kraft_version;
    }
    if (c->quorum.voters) tell_voters(k, at - 1, slice_of(c->quorum.voters, c->quorum.voters_n));
    while (at < log_end_offset(log_of(k))) {
        kp_writer_reset(&k->batches);
        at = read_piece(k, at, log_end_offset(log_of(k)), APPLY_BYTES, &k->batches);
        tell_batches(k, kp_writer_slice(&k->batches));
    }
}

/* ---- syncs ---- */
static void sync_run(struct os_job *j)
{
    struct kraft_sync *x = CONTAINER_OF(j, struct kraft_sync, job);
    struct kraft *k = CONTAINER_OF(x, struct kraft, sync);
    struct os *os = k->c->zero->shard->os;
    x->rc = 0;
    reserve_records(os, x->segs[0]->fd, k->c->reserve.bytes);
    for (int i = 0; i < x->segs_n && x->rc == 0; i++) x->rc = os_fdatasync(os, x->segs[i]->fd);
    if (x->rc == 0 && x->sync_names) x->rc = os_fsync_dir(os, k->c->dir);
    if (x->rc) snprintf(x->why, sizeof x->why, "%s", os_why());
    if (x->rc && !err_passes(x->rc)) os_mark_unsettled(os, k->c->zero->node->meta_dir);
}

static void sync_start(struct kraft *k);

/* Effects may have waited for what has just ended. */
static bool resume(struct kraft *k)
{
    if (!k->rests) return false;
    k->rests = false;
    kraft_resume(k);
    return true;
}

static void sync_done(struct os_job *j, void *owner)
{
    struct kraft_sync *x = CONTAINER_OF(j, struct kraft_sync, job);
    struct kraft *k = CONTAINER_OF(x, struct kraft, sync);
    (void)owner;
    sync_end(k);
    k->syncing = false;
    if (x->rc && !err_passes(x->rc)) controller_die("syncing the metadata log failed", x->why);
    if (x->rc == 0) {
        k->synced = x->target;
        if (x->sync_names) k->c->names_synced = x->names;
        mark_advance(k);
    }
    if (!resume(k)) {
        kraft_post(k, RAFT_LOG_MOVED)->ev.synced = k->synced;
        kraft_run(k);
    }
    sync_start(k);
}

static void sync_start(struct kraft *k)
{
    struct log *l = log_of(k);
    struct kraft_sync *x = &k->sync;
    if (k->syncing || k->rests || k->synced >= log_flushed_offset(l)) return;
    x->segs = xcalloc((size_t)log_segments_n(l), sizeof(struct log_seg *));
    for (int i = log_segments_n(l) - 1; i >= 0; i--) {
        if (log_seg_open(log_segment(l, i))) controller_die("opening the metadata log failed", os_why());
        log_seg_get(log_segment(l, i));
        x->segs[x->segs_n++] = log_segment(l, i);
        if (log_segment(l, i)->base_offset <= k->synced) break;
    }
    reserve_size(&k->c->reserve, &k->c->zero->image, l);
    x->target = log_flushed_offset(l);
    x->names = log_names_made(l);
    x->sync_names = k->c->names_synced < x->names;
    x->job.run = sync_run;
    x->job.done = sync_done;
    x->job.durability = x->job.lengthy = true; /* fencing must not queue behind the logs' syncs */
    x->began_ms = os_mono_ms(k->c->zero->shard->os);
    k->syncing = true;
    os_submit(k->c->zero->shard->os, &x->job);
}

void kraft_log_grew(struct kraft *k)
{
    k->full_ms = 0;
    kraft_post(k, RAFT_LOG_MOVED)->ev.synced = k->synced;
    sync_start(k);
}

/* ---- effects ---- */
static void refuse(struct kraft *k, int rc, const char *what)
{
    if (rc != ERR_FORMAT && !err_passes(rc)) controller_die(what, os_why());
    if (rc != ERR_FORMAT && !k->full_ms) {
        logline(LOG_WARN, k->c->dir, "%s: %s; retrying", what, os_why());
        k->full_ms = max_i64(os_mono_ms(k->c->zero->shard->os), 1);
    }
    kraft_post(k, RAFT_REFUSED);
}

static void cut(struct kraft *k, int64_t to)
{
    struct log *l = log_of(k);
    int64_t from = log_end_offset(l);
    ASSERT(to >= k->applied);
    int rc = reserve_close_log(k->c->zero->shard->os, l, false);
    if (rc == 0) rc = log_cut(l, to);
    if (rc == 0) rc = controller_reopen_log(k->c, log_start_offset(l));
    if (rc) controller_die("truncating the metadata log failed", os_why());
    ASSERT(log_end_offset(log_of(k)) == to);
    k->synced = min_i64(k->synced, to);
    kraft_post(k, RAFT_LOG_MOVED)->ev.synced = k->synced; /* a sync may have ended while the cut waited */
    logline(LOG_INFO, k->c->dir, "truncated from offset %lld to %lld, where the leader's log diverges",
            (long long)from, (long long)to);
}

/* What stands in the log is read again at each start, so nothing that is malformed comes there. */
static int check_record(void *arg, struct slice value, int64_t offset, int control)
{
    struct quorum q = {0};
    int rc = control < 0 ? 0 : quorum_apply(&q, control, value, offset, arg);
    quorum_fini(&q);
    return rc;
}
/* NULL: it may follow what the log has. */
static const char *wrong_with(struct kraft *k, const uint8_t *batch, const struct batch_head *h,
                              char why[IMAGE_WHY_BYTES])
{
    struct raft_status st;
    if (!batch_crc_ok(batch, h->bytes)) return "sends records that fail their checksum";
    if (h->attributes & BATCH_CODEC_MASK)
        return "sends compressed records, which are not valid in the metadata log";
    if (h->base_offset != log_end_offset(log_of(k)))
        return "sends records at offsets that were not requested";
    if (h->leader_epoch < end(k).epoch) return "sends records with an older epoch than the preceding ones";
    raft_status(k->raft, &st);
    if (h->leader_epoch > st.epoch) return "sends records from a future epoch";
    if (ctl_each(slice_of(batch, (size_t)h->bytes), check_record, why)) return "sends malformed records";
    return NULL;
}
static int append_one(struct kraft *k, struct slice *batches)
{
    struct batch_head h;
    struct log *l = log_of(k);
    char why[IMAGE_WHY_BYTES] = "";
    int rc = batch_head_parse(*batches, &h);
    if (rc == ERR_EOF) return rc;
    const char *wrong = rc ? "sends bytes that are not records" : wrong_with(k, batches->p, &h, why);
    if (wrong) {
        kraft_blame(k, kraft_leader(k), wrong, *why ? why : NULL);
        return ERR_FORMAT;
    }
    rc = log_append(l, batches->p, &h, os_wall_ms(k->c->zero->shard->os));
    *batches = slice_of(batches->p + h.bytes, batches->n - (size_t)h.bytes);
    return rc;
}

static void append_fetched(struct kraft *k)
{
    struct slice all = kraft_answer_bytes(k->at->call), left = all;
    int64_t before = log_end_offset(log_of(k));
    int rc = 0;
    while (rc == 0 && left.n) rc = append_one(k, &left);
    if (rc == ERR_EOF) rc = 0; /* the answer had no room for the whole of the last one */
    if (rc == 0 || rc == ERR_FORMAT) {
        int flushed = log_flush(log_of(k));
        if (flushed) rc = flushed;
    }
    if (log_faulted(log_of(k))) controller_die("writing the metadata log failed", os_why());
    if (log_end_offset(log_of(k)) == before) {
        if (!rc) /* ERR_EOF at the first one */
            kraft_blame(k, kraft_leader(k), "sends an incomplete record batch", NULL);
        refuse(k, rc ? rc : ERR_FORMAT, "cannot copy the leader's metadata log");
        return;
    }
    tell_batches(k, slice_of(all.p, all.n - left.n));
    kraft_log_grew(k);
}

/* ---- control batches of a leader ---- */
static void put_voters(struct batch_builder *b, int64_t now, const struct raft_voters *v)
{
    struct arena a;
    struct kp_voters_record r = {0};
    arena_init(&a);
    r.voters = arena_zalloc(&a, (size_t)v->n, sizeof *r.voters);
    r.voters_n = v->n;
    for (int32_t i = 0; i < v->n; i++) {
        const struct raft_voter *from = &v->v[i];
        struct kp_voters_record_voter *to = &r.voters[i];
        to->voter_id = from->key.id;
        to->voter_directory_id = from->key.dir;
        to->k_raft_version_feature.min_supported_version = from->version_min;
        to->k_raft_version_feature.max_supported_version = from->version_max;
        to->endpoints = arena_zalloc(&a, (size_t)from->endpoints_n, sizeof *to->endpoints);
        to->endpoints_n = from->endpoints_n;
        for (int32_t n = 0; n < from->endpoints_n; n++)
            to->endpoints[n] = (struct kp_voters_record_endpoint){
                from->endpoints[n].name, from->endpoints[n].host, from->endpoints[n].port};
    }
    batch_add_record(b, now, CONTROL_VOTERS, &kp_voters_record_message, &r);
    arena_fini(&a);
}

static void put_leader(struct batch_builder *b, int64_t now, const struct raft_effects *fx, int32_t self)
{
    struct arena a;
    struct kp_leader_change_message m;
    arena_init(&a);
    kp_leader_change_message_init(&m);
    m.leader_id = self;
    m.voters = arena_zalloc(&a, (size_t)fx->control.all_n, sizeof *m.voters);
    m.granting_voters = arena_zalloc(&a, (size_t)fx->control.granting_n, sizeof *m.granting_voters);
    m.voters_n = fx->control.all_n;
    m.granting_voters_n = fx->control.granting_n;
    for (int32_t i = 0; i < m.voters_n; i++) m.voters[i].voter_id = fx->control.all[i].id;
    for (int32_t i = 0; i < m.granting_voters_n; i++)
        m.granting_voters[i].voter_id = fx->control.granting[i].id;
    batch_add_record(b, now, CONTROL_LEADER_CHANGE, &kp_leader_change_message_message, &m);
    arena_fini(&a);
}

static void append_control(struct kraft *k)
{
    struct controller *c = k->c;
    const struct raft_effects *fx = &k->effects;
    int64_t now = os_wall_ms(c->zero->shard->os);
    struct raft_status st;
    struct batch_builder b;
    raft_status(k->raft, &st);
    batch_builder_init(&b);
    b.base_offset = log_end_offset(c->log);
    b.leader_epoch = st.epoch;
    if (fx->control.leader_change) put_leader(&b, now, fx, c->zero->node->id);
    if (fx->control.kraft_version >= 0) {
        struct kp_kraft_version_record r = {.k_raft_version = fx->control.kraft_version};
        batch_add_record(&b, now, CONTROL_KRAFT_VERSION, &kp_kraft_version_record_message, &r);
    }
    if (fx->control.voters.n) put_voters(&b, now, &fx->control.voters);
    kp_writer_reset(&c->batch);
    int rc = batch_finish(&b, &c->batch);
    ASSERT(rc == 0); /* nothing is compressed */
    batch_builder_fini(&b);
    rc = controller_append(c);
    if (rc) {
        refuse(k, rc, "cannot write to the metadata log");
        return;
    }
    tell_batches(k, kp_writer_slice(&c->batch));
    kraft_log_grew(k);
}

/* ---- snapshots that are fetched ---- */
/* The images and the quorum will take it in, so both have to be able to. */
struct trial {
    struct image image;
    struct quorum quorum;
    char *why;
};
static int try_record(void *arg, struct slice value, int64_t offset, int control)
{
    struct trial *x = arg;
    return control < 0 ? image_apply(&x->image, value, offset, x->why)
                       : quorum_apply(&x->quorum, control, value, offset, x->why);
}
static int try_snapshot(struct slice bytes, int64_t *last_ms, char why[IMAGE_WHY_BYTES])
{
    struct trial x = {.why = why};
    image_init(&x.image);
    int rc = snapshot_read(bytes, last_ms, try_record, &x, why);
    image_fini(&x.image);
    quorum_fini(&x.quorum);
    return rc;
}
static void refuse_snapshot(struct kraft *k, const char *why)
{
    kraft_blame(k, kraft_leader(k), "sends a snapshot that cannot be used", why);
    strbuf_fini(&k->snapshot);
    strbuf_init(&k->snapshot);
    kraft_post(k, RAFT_REFUSED);
}

static int take_quorum(void *arg, struct slice value, int64_t offset, int control)
{
    struct kraft *k = arg;
    char why[IMAGE_WHY_BYTES];
    return control < 0 ? 0 : quorum_apply(&k->c->quorum, control, value, offset, why);
}

static void installed(struct controller *c)
{
    struct kraft *k = c->kraft;
    const struct snapshot_file *f = &c->snapshots[c->snapshots_n - 1];
    k->applying = false;
    k->applied = k->synced = f->end_offset;
    k->full_ms = 0;
    strbuf_fini(&k->snapshot);
    strbuf_init(&k->snapshot);
    kraft_tell_records(k);
    kraft_post(k, RAFT_INSTALLED)->ev.synced = k->synced;
    kraft_run(k);
    mark_advance(k);
    controller_role_changed(c);
}

/* The snapshot stands for all records below it. */
static void install(struct kraft *k)
{
    struct controller *c = k->c;
    struct os *os = c->zero->shard->os;
    struct snapshot_file f = {.end_offset = k->effects.snapshot.offset,
                              .epoch = k->effects.snapshot.epoch,
                              .bytes = (int64_t)k->snapshot.n};
    char why[IMAGE_WHY_BYTES] = "", name[SNAPSHOT_NAME_BYTES], path[4200];
    struct slice bytes = strbuf_slice(&k->snapshot);
    if (try_snapshot(bytes, &f.last_ms, why)) {
        refuse_snapshot(k, why);
        return;
    }
    snapshot_name(f.end_offset, f.epoch, name);
    snprintf(path, sizeof path, "%s/%s", c->dir, name);
    int rc = os_write_file_atomic(os, path, bytes.p, bytes.n);
    /* A running broker would delete the partitions that the recovered metadata lacks. A start sets them
     * aside. */
    if (rc == 0 && c->zero->serving && recoveries_before(f.end_offset) != recoveries_before(k->applied))
        controller_die("the quorum was recovered while this broker was running", "start it again");
    if (rc == 0) rc = reserve_close_log(os, c->log, false);
    if (rc == 0) rc = log_wipe(os, c->dir);
    if (rc == 0) rc = controller_reopen_log(c, f.end_offset);
    if (rc) controller_die("replacing the metadata log with a snapshot failed", os_why());
    k->synced = f.end_offset;
    controller_snapshot_fetched(c, &f);
    rc = snapshot_read(bytes, &f.last_ms, take_quorum, k, why);
    if (rc) controller_die("cannot install the leader's snapshot", why);
    k->applying = true;
    controller_apply(c, bytes, f.end_offset, installed);
}

static void write_snapshot(struct kraft *k)
{
    struct slice piece = kraft_answer_bytes(k->at->call);
    if (k->at->ev.answered.answer.snapshot.position == 0) strbuf_reset(&k->snapshot);
    if (k->at->ev.answered.answer.snapshot.size > SNAPSHOT_MAX) {
        refuse_snapshot(k, "it is larger than 1 GiB");
        return;
    }
    strbuf_add(&k->snapshot, piece.p, piece.n);
    if (k->effects.snapshot_complete) install(k);
}

bool kraft_log_effects(struct kraft *k)
{
    struct raft_effects *fx = &k->effects;
    bool cuts = fx->truncate_to >= 0, replaces = fx->write_snapshot && fx->snapshot_complete;
    if ((k->syncing && (cuts || replaces)) || (k->applying && replaces)) {
        k->rests = true;
        return false;
    }
    if (cuts) {
        cut(k, fx->truncate_to);
        fx->truncate_to = -1;
    }
    if (fx->append_fetched) append_fetched(k);
    if (fx->write_snapshot) write_snapshot(k);
    if (fx->append_control) append_control(k);
    return true;
}

/* ---- what is committed ---- */
static void applied(struct controller *c)
{
    struct kraft *k = c->kraft;
    k->applying = false;
    k->applied = k->applying_to;
    mark_advance(k);
    controller_role_changed(c);
    if (resume(k)) sync_start(k);
    if (!k->rests) kraft_apply(k);
}

static void note_applied(struct kraft *k, struct slice batches)
{
    struct batch_head h;
    struct controller *c = k->c;
    while (batches.n && batch_head_parse(batches, &h) == 0) {
        struct slice one = slice_of(batches.p, (size_t)h.bytes);
        if ((h.attributes & BATCH_CONTROL) && ctl_each(one, take_quorum, k))
            controller_die("a control record of the metadata log is malformed", c->dir);
        c->last_ms = h.max_time_ms;
        if (!c->active) { /* who decides has counted them as it wrote them */
            c->bytes_since_snapshot += h.bytes;
            c->epoch = h.leader_epoch;
        }
        batches = slice_of(batches.p + h.bytes, batches.n - (size_t)h.bytes);
    }
}

/* ---- records that the image does not take ---- */
struct judge {
    struct image_draft draft;
    char why[IMAGE_WHY_BYTES];
};
static int judge_record(void *arg, struct slice value, int64_t offset, int control)
{
    struct judge *x = arg;
    return control < 0 ? image_draft_put(&x->draft, value, offset, x->why) : 0;
}
/* How many bytes of these batches every image can take in. None is compressed (wrong_with): the draft points
 * to the records. */
static size_t judge(struct kraft *k, struct slice batches, char why[IMAGE_WHY_BYTES])
{
    struct judge x = {.why = ""};
    struct batch_head h;
    size_t at = 0;
    image_draft_init(&x.draft, &k->c->zero->image);
    while (at < batches.n && batch_head_parse(slice_of(batches.p + at, batches.n - at), &h) == 0 &&
           ctl_each(slice_of(batches.p + at, (size_t)h.bytes), judge_record, &x) == 0)
        at += (size_t)h.bytes;
    image_draft_fini(&x.draft);
    snprintf(why, IMAGE_WHY_BYTES, "%s", x.why);
    return at;
}
/* A broker has only a copy: it drops what it cannot use, and asks again. What a controller has counts in the
 * majority that committed it, and stays. */
static void cannot_apply(struct kraft *k, const char *why)
{
    if (k->c->zero->conf.is_controller) controller_die("cannot apply metadata", why);
    kraft_blame(k, kraft_leader(k), "sends metadata that cannot be used", why);
    kraft_post(k, RAFT_UNSOUND)->ev.unsound = k->applied;
    kraft_run(k);
}

void kraft_apply(struct kraft *k)
{
    struct raft_status st;
    raft_status(k->raft, &st);
    int64_t to = min_i64(st.high_watermark, log_flushed_offset(log_of(k)));
    if (k->applying || to <= k->applied) return;
    kp_writer_reset(&k->batches);
    k->applying_to = read_piece(k, k->applied, to, APPLY_BYTES, &k->batches);
    if (k->applying_to == k->applied) return;
    struct slice batches = kp_writer_slice(&k->batches);
    char why[IMAGE_WHY_BYTES];
    size_t sound = k->c->active ? batches.n : judge(k, batches, why); /* who decides has judged them */
    if (sound == 0) {
        cannot_apply(k, why);
        return;
    }
    if (sound < batches.n) { /* those before come first */
        k->applying_to = (int64_t)load_be64(batches.p + sound);
        batches.n = sound;
    }
    k->c->caught_up |= k->applying_to >= st.high_watermark;
    k->applying = true;
    note_applied(k, batches);
    controller_apply(k->c, batches, -1, applied);
}

/* ---- what others are sent ---- */
/* Returns how many bytes are sound. No checksum covers offsets and epochs, so they are compared with the
 * log's. */
static size_t sound_bytes(struct kraft *k, struct slice batches, int64_t from)
{
    struct batch_head h;
    size_t at = 0;
    while (batch_head_parse(slice_of(batches.p + at, batches.n - at), &h) == 0 &&
           (size_t)h.bytes <= batches.n - at && batch_crc_ok(batches.p + at, h.bytes) &&
           (at ? h.base_offset == from : h.base_offset <= from)) {
        int32_t epoch = log_epoch_of(log_of(k), from);
        if (epoch >= 0 && epoch != h.leader_epoch) break;
        at += (size_t)h.bytes;
        from = h.last_offset + 1;
    }
    return at;
}

void kraft_read_records(struct kraft *k, struct kraft_asked *a)
{
    struct kp_writer w;
    int64_t from = a->asked.request.fetch.at.offset;
    kp_writer_init(&w, 0);
    if (from < log_flushed_offset(log_of(k)))
        (void)read_piece(k, from, log_flushed_offset(log_of(k)), a->bytes_max, &w);
    size_t n;
    uint8_t *p = kp_writer_take(&w, &n);
    a->records = slice_of(p, n ? sound_bytes(k, slice_of(p, n), from) : 0);
    if (a->records.n || !n) return;
    a->asked.answer.error = KERR_KAFKA_STORAGE_ERROR;
    kraft_note_damage(k, "log", from);
}

static int record_skip_cb(void *arg, struct slice value, int64_t offset, int control)
{
    (void)arg, (void)value, (void)offset, (void)control;
    return 0;
}

/* A node that refuses a snapshot fetches it again from the start. */
static void snapshot_check(struct kraft *k, const char *path, int64_t end_offset)
{
    struct os *os = k->c->zero->shard->os;
    struct strbuf b = {0};
    char why[IMAGE_WHY_BYTES];
    int64_t last_ms;
    if (os_mono_ms(os) < k->snapshot_check_due_ms) return;
    if (os_read_file(os, path, SNAPSHOT_MAX, &b) == 0 &&
        snapshot_read(strbuf_slice(&b), &last_ms, record_skip_cb, NULL, why) == ERR_FORMAT)
        kraft_note_damage(k, "snapshot", end_offset);
    strbuf_fini(&b);
    k->snapshot_check_due_ms = os_mono_ms(os) + KRAFT_DAMAGE_AGAIN_MS;
}

void kraft_read_snapshot(struct kraft *k, struct kraft_asked *a)
{
    const struct raft_point id = a->asked.request.snapshot.id;
    struct raft_answer *to = &a->asked.answer;
    struct os *os = k->c->zero->shard->os;
    char name[SNAPSHOT_NAME_BYTES], path[4200];
    struct os_stat st;
    int64_t at = a->asked.request.snapshot.position;
    snapshot_name(id.offset, id.epoch, name);
    snprintf(path, sizeof path, "%s/%s", k->c->dir, name);
    int fd = id.offset > 0 && id.epoch >= 0 ? os_open(os, path, OS_READ) : ERR_NOENT;
    to->snapshot.id = id;
    if (fd < 0 || os_fstat(os, fd, &st)) {
        to->error = KERR_SNAPSHOT_NOT_FOUND;
        if (fd >= 0) os_close(os, fd);
        return;
    }
    if (at == 0) snapshot_check(k, path, id.offset);
    to->snapshot.size = st.size;
    to->snapshot.position = at;
    if (at < 0 || at >= st.size) to->error = KERR_POSITION_OUT_OF_RANGE;
    else {
        size_t n = (size_t)min_i64(st.size - at, max_i64(a->bytes_max, 1));
        uint8_t *p = xmalloc(n);
        ssize_t got = os_pread(os, fd, p, n, at);
        if (got < 0) to->error = KERR_KAFKA_STORAGE_ERROR;
        a->records = slice_of(p, got < 0 ? 0 : (size_t)got);
    }
    os_close(os, fd);
}
