/* The controller's shell on shard 0: decisions one at a time become a record batch in __cluster_metadata-0,
 * which is synced, applied by every shard, and only then answered.
 *
 * ctl.c turns a request into KRaft records, and image_check.c validates them as a restart would. In a
 * quorum, kraft.c replicates them to a majority. The request is answered only after every shard has opened
 * its new partitions, so a topic is usable as soon as CreateTopics returns.
 *
 *   QUEUED -> build -> judge -> append -> sync (pool) -> apply on every shard -> done
 *                        |        \--no room on the disk--> done, with an error
 *                        \--the image would not take it--> done, with an error
 *
 * A failed write or sync of the metadata log ends the process: a controller that cannot remember must not
 * decide. A full disk leaves the log as it was, so a sole voter only refuses the change. Among other voters
 * it resigns, and cannot be elected until it can store its vote. */
#include "controller/controller.h"
#include "controller/commit_mark.h"
#include "controller/controller_int.h"
#include "controller/kraft_int.h"
#include "kp/abort_transaction_record.h"
#include "base/text.h"
#include "ctl/copies.h"
#include "ctl/trail.h"
#include "controller/reserve.h"

#include <stdio.h>
#include <stdlib.h>

struct apply {
    struct os_msg msg;
    struct controller *c;
    struct slice bytes; /* borrowed until the answer is back */
    int64_t
        snapshot_end; /* they are a snapshot, which stands for all records below; -1: batches of the log */
    int16_t kraft_version;
    bool caught_up; /* as in struct controller */
    bool removing;  /* as in struct broker */
};

_Noreturn void controller_die(const char *what, const char *why)
{
    logline(LOG_ERROR, "controller", "%s: %s; stopping, because the controller cannot safely continue", what,
            why);
    os_exit(1);
}

struct apply_ctx {
    struct image *im;
    char why[IMAGE_WHY_BYTES];
};
static int apply_value(void *arg, struct slice value, int64_t offset, int control)
{
    struct apply_ctx *x = arg;
    return control >= 0 ? 0 : image_apply(x->im, value, offset, x->why);
}

static void start_next(struct controller *c);

static void op_finished(struct os_msg *m, void *owner)
{
    struct ctl_op *op = CONTAINER_OF(m, struct ctl_op, msg);
    ASSERT(op->magic == CTL_OP_MAGIC);
    op->magic = 0;
    op->done(op, owner);
}

static void op_home(struct controller *c, struct ctl_op *op)
{
    op->msg.run = op_finished;
    shard_send(c->zero->shard, op->home, &op->msg);
}

static struct ctl_op *op_take(struct controller *c)
{
    c->busy = false;
    return LIST_ENTRY(list_pop_front(&c->queue), struct ctl_op, link);
}

static void trail_log(struct controller *c, const char *doubt)
{
    for (struct slice rest = strbuf_slice(&c->trail); rest.n;) {
        struct slice line = text_take_until(&rest, '\n');
        logline(LOG_INFO, "change", "%.*s%s", (int)line.n, (const char *)line.p, doubt);
    }
    strbuf_fini(&c->trail);
    strbuf_init(&c->trail);
}

static void finish(struct controller *c)
{
    trail_log(c, "");
    op_home(c, op_take(c));
    controller_sessions_watch(c);
    controller_elections_watch(c);
    if (!c->busy) start_next(c);
    if (!c->busy) controller_snapshot_maybe(c);
}

static void applied(struct os_msg *m, void *owner);

static void apply_rest(struct os_msg *m, void *owner)
{
    struct broker *b = ((struct shard *)owner)->broker;
    m->run = applied;
    b->follow_rest(b, m);
}

static void apply_send(struct controller *c, struct apply to_each)
{
    struct shard *s = c->zero->shard;
    c->applying = s->n;
    c->removing = false;
    for (int i = 0; i < s->n; i++) {
        struct apply *a = xmalloc(sizeof *a);
        *a = to_each;
        a->c = c;
        a->msg.apart = true; /* it may open some partitions */
        shard_send(s, i, &a->msg);
    }
}

static void applied(struct os_msg *m, void *owner)
{
    (void)owner;
    struct apply *a = CONTAINER_OF(m, struct apply, msg);
    struct controller *c = a->c;
    c->removing |= a->removing;
    free(a);
    if (--c->applying) return;
    if (c->removing) apply_send(c, (struct apply){.msg.run = apply_rest});
    else c->applied(c);
}

static int apply_all(struct apply *a, struct apply_ctx *x)
{
    struct slice left = a->bytes;
    struct batch_head h;
    int64_t last_ms;
    int rc = 0;
    if (a->snapshot_end >= 0) {
        struct image whole;
        struct apply_ctx to = {.im = &whole};
        image_init(&whole);
        rc = snapshot_read(left, &last_ms, apply_value, &to, x->why);
        if (rc == 0) rc = image_become(x->im, &whole, a->snapshot_end - 1, x->why);
        image_fini(&whole);
        return rc;
    }
    while (rc == 0 && left.n && (rc = batch_head_parse(left, &h)) == 0) {
        rc = ctl_each(slice_of(left.p, (size_t)h.bytes), apply_value, x);
        left = slice_of(left.p + h.bytes, left.n - (size_t)h.bytes);
    }
    return rc;
}

static void apply_here(struct os_msg *m, void *owner)
{
    struct apply *a = CONTAINER_OF(m, struct apply, msg);
    struct shard *s = owner;
    struct apply_ctx x = {.im = &s->broker->image};
    image_batch_begin(x.im);
    if (apply_all(a, &x)) controller_die("cannot apply metadata", x.why);
    image_batch_end(x.im);
    x.im->kraft_version = a->kraft_version;
    if (a->caught_up) {
        access_forget_stored(&s->broker->access);
        access_follow_nodes(&s->broker->access, x.im, s->broker->node->id, s->broker->conf.is_broker);
    }
    a->removing = s->broker->removing;
    a->msg.run = applied;
    s->broker->follow_image(s->broker, &a->msg);
}

void controller_apply(struct controller *c, struct slice bytes, int64_t snapshot_end,
                      void (*then)(struct controller *c))
{
    c->applied = then;
    apply_send(c, (struct apply){.msg.run = apply_here,
                                 .bytes = bytes,
                                 .snapshot_end = snapshot_end,
                                 .caught_up = c->caught_up || snapshot_end >= 0,
                                 .kraft_version = c->quorum.kraft_version});
}

static void sync_run(struct os_job *j)
{
    struct controller *c = CONTAINER_OF(j, struct controller, sync);
    struct os *os = c->zero->shard->os;
    reserve_records(os, c->sync_fd, c->reserve.bytes);
    c->sync_rc = os_fdatasync(os, c->sync_fd);
    if (c->sync_rc == 0 && c->sync_names) c->sync_rc = os_fsync_dir(os, c->dir);
    if (c->sync_rc) snprintf(c->sync_why, sizeof c->sync_why, "%s", os_why());
    if (c->sync_rc && !err_passes(c->sync_rc)) os_mark_unsettled(os, c->zero->node->meta_dir);
}

#define SYNC_AGAIN_MS 100

static void sync_again(struct timer *t, struct shard *s)
{
    os_submit(s->os, &CONTAINER_OF(t, struct controller, sync_again)->sync);
}

void controller_mark_sole(struct controller *c, struct raft_point mark)
{
    if (mark.offset > c->sole_mark && commit_mark_write(c->zero->shard->os, c->zero->node,
                                                        COMMIT_MARK_SOLE_FILE, &c->sole_mark_fd, mark) == 0)
        c->sole_mark = mark.offset;
}

static void sync_done(struct os_job *j, void *owner)
{
    (void)owner;
    struct controller *c = CONTAINER_OF(j, struct controller, sync);
    struct shard *s = c->zero->shard;
    if (err_passes(c->sync_rc)) { /* the records are on the disk, the names of their files not yet */
        c->sync_again.fire = sync_again;
        timer_set_ms(s, &c->sync_again, SYNC_AGAIN_MS);
        return;
    }
    log_seg_put(c->sync_seg);
    c->sync_seg = NULL;
    if (c->sync_rc) controller_die("syncing the metadata log failed", c->sync_why);
    c->names_synced = c->names_syncing;
    controller_mark_sole(c, (struct raft_point){log_end_offset(c->log), c->epoch});
    controller_apply(c, kp_writer_slice(&c->batch), -1, finish);
}

int controller_append(struct controller *c)
{
    struct batch_head h;
    int64_t now = os_wall_ms(c->zero->shard->os);
    int rc = batch_head_parse(kp_writer_slice(&c->batch), &h);
    ASSERT(rc == 0);
    if ((rc = log_append(c->log, c->batch.p, &h, now)) != 0) return rc;
    if ((rc = log_flush(c->log)) != 0) return rc;
    c->bytes_since_snapshot += h.bytes;
    c->last_ms = h.max_time_ms;
    return 0;
}

/* What this image would not take is not written: no start would get past it. */
static int judge(struct controller *c, const struct ctl_records *rs, char why[IMAGE_WHY_BYTES])
{
    struct image_draft d;
    int rc = 0;
    image_draft_init(&d, &c->zero->image);
    for (int i = 0; i < rs->n && rc == 0; i++)
        rc = image_draft_put(&d, ctl_record(rs, i), log_end_offset(c->log) + i, why);
    image_draft_fini(&d);
    return rc;
}

int controller_write(struct controller *c, const struct ctl_records *rs, char why[IMAGE_WHY_BYTES])
{
    int rc = judge(c, rs, why);
    if (rc) return rc;
    kp_writer_reset(&c->batch);
    ctl_seal(rs, log_end_offset(c->log), c->epoch, os_wall_ms(c->zero->shard->os), -1, &c->batch);
    return controller_append(c);
}

struct ctl_now controller_now(struct controller *c)
{
    struct broker *b = c->zero;
    for (int i = 0, k = 0; i < b->node->dirs_n && k < c->dirs_n; i++)
        if (b->node->dirs[i].online) c->dirs[k++].failing = i64s_has(&b->failing_dirs, i);
    struct ctl_now now = {.prng = &b->prng,
                          .conf = &b->conf,
                          .node_id = b->node->id,
                          .controller_only = !b->conf.is_broker,
                          .incarnation = b->node->incarnation,
                          .dirs = c->dirs,
                          .dirs_n = c->dirs_n,
                          .ms = os_mono_ns(b->shard->os) / 1000000,
                          .offset = log_end_offset(c->log),
                          .sessions = &c->sessions};
    struct raft_status quorum = {0};
    if (c->kraft) kraft_status(b, &quorum);
    now.voters_n = quorum.voters.n;
    for (int32_t i = 0; i < quorum.voters.n && !now.awaits_broker; i++) {
        now.awaited_broker = quorum.voters.v[i].key.id;
        now.awaits_broker = copies_await(&b->image, &b->conf, now.awaited_broker);
    }
    return now;
}

static void sync_batch(struct controller *c)
{
    struct log_seg *seg = log_active_segment(c->log);
    if (log_seg_open(seg)) controller_die("opening the metadata log failed", os_why());
    log_seg_get(seg);
    c->sync_seg = seg;
    c->sync_fd = seg->fd;
    reserve_size(&c->reserve, &c->zero->image, c->log);
    c->names_syncing = log_names_made(c->log); /* a roll made files */
    c->sync_names = c->names_synced < c->names_syncing;
    c->sync.run = sync_run;
    c->sync.durability = true;
    c->sync.done = sync_done;
    os_submit(c->zero->shard->os, &c->sync);
}

/* An error: the log is as it was. */
static int write_records(struct controller *c, const struct ctl_records *rs)
{
    char why[IMAGE_WHY_BYTES] = "";
    int rc = controller_write(c, rs, why);
    if (rc && why[0]) {
        logline(LOG_ERROR, "controller",
                "a metadata change was rejected because it could not be read back: %s", why);
        return ERR_UNKNOWN_SERVER_ERROR;
    }
    if (rc && !err_passes(rc)) controller_die("writing the metadata log failed", os_why());
    if (rc && c->kraft && kraft_give_way(c->kraft, os_why())) return ERR_NOT_CONTROLLER;
    if (rc && !c->full)
        logline(LOG_ERROR, c->dir,
                "no space to write (%s); metadata changes are refused until space is freed", os_why());
    if (!rc && c->full) logline(LOG_INFO, c->dir, "space is available again; metadata changes resume");
    c->full = rc;
    return rc ? ERR_KAFKA_STORAGE_ERROR : 0;
}

/* ---- among other controllers ---- */
/* What was written waits for a majority; controller_role_changed goes on. */
static void commit_batch(struct controller *c)
{
    c->op_end = log_end_offset(c->log);
    c->op_epoch = c->epoch;
    kraft_log_grew(c->kraft);
    kraft_run(c->kraft);
}

static void first_build(struct ctl_op *op, struct broker *zero, struct ctl_now *now, struct ctl_records *rs)
{
    (void)op;
    if (zero->image.in_transaction) { /* the controller that began it ended before it did */
        struct kp_abort_transaction_record r;
        kp_abort_transaction_record_init(&r);
        r.reason = slice_cstr("a new controller began");
        ctl_put(rs, &kp_abort_transaction_record_message, 0, &r);
    }
    if (!zero->image.features_n) ctl_bootstrap(&zero->ctl->bootstrap, now, rs);
}
static void first_done(struct ctl_op *op, struct shard *s)
{
    if (op->err && op->err != ERR_NOT_CONTROLLER)
        logline(LOG_ERROR, "controller", "the first records of a new leader were refused: %s",
                err_text(op->err));
    (void)s;
}

static void take_office(struct controller *c, int32_t epoch)
{
    ASSERT(!c->undecided); /* all of earlier epochs is committed or gone */
    c->active = true;
    c->epoch = epoch;
    logline(LOG_INFO, "controller", "node %d is the active controller in epoch %d", c->zero->node->id, epoch);
    controller_sessions_begin(c);
    if (os_mono_ms(c->zero->shard->os) < c->kraft->ended.until_ms)
        controller_sessions_knocked(c, c->kraft->ended.id, false);
    c->kraft->ended.until_ms = 0;
    controller_elections_watch(c);
    kraft_announce(c->kraft);
    if (c->first.magic) return; /* of an earlier term, on its way home */
    c->first.build = first_build;
    c->first.done = first_done;
    ctl_submit(c->zero, &c->first);
}

static void undecided_home(struct controller *c, int err)
{
    struct ctl_op *op = c->undecided;
    timer_cancel(c->zero->shard, &c->undecided_timer);
    c->undecided = NULL;
    op->err = err;
    op_home(c, op);
}
/* The others may not be in reach, and decide without this node. */
#define UNDECIDED_MS 5000
static void undecided_over(struct timer *t, struct shard *s)
{
    (void)s;
    undecided_home(CONTAINER_OF(t, struct controller, undecided_timer), ERR_NOT_CONTROLLER);
}

/* Whether what was written is committed after all, the next leader knows. Clients hear it from the log; who
 * else waits would rather ask again. */
static void leave_office(struct controller *c)
{
    c->active = false;
    logline(LOG_INFO, "controller", "node %d is no longer the active controller", c->zero->node->id);
    controller_sessions_end(c);
    controller_elections_end(c);
    if (!c->busy) return;
    trail_log(c, ", unless the next controller discards that");
    struct ctl_op *op = op_take(c);
    if (op->patient) {
        c->undecided = op;
        c->undecided_timer.fire = undecided_over;
        timer_set_ms(c->zero->shard, &c->undecided_timer, UNDECIDED_MS);
    } else {
        op->err = ERR_NOT_CONTROLLER;
        op_home(c, op);
    }
    start_next(c);
}
static void decide(struct controller *c, int64_t applied)
{
    const struct log *l = c->log;
    bool there = log_start_offset(l) < c->op_end && c->op_end <= log_end_offset(l) &&
                 log_epoch_of(l, c->op_end - 1) == c->op_epoch;
    if (!there || applied >= c->op_end) undecided_home(c, there ? 0 : ERR_NOT_CONTROLLER);
}

void controller_role_changed(struct controller *c)
{
    struct raft_status st;
    kraft_status(c->zero, &st);
    int64_t applied = kraft_applied(c->zero);
    bool leads = st.role == RAFT_LEADER && st.ready && applied >= st.high_watermark;
    if (c->active && (st.role != RAFT_LEADER || st.epoch != c->epoch)) leave_office(c);
    if (c->undecided) decide(c, applied);
    if (!c->active && leads) take_office(c, st.epoch);
    if (c->active && c->busy && applied >= c->op_end) finish(c);
    controller_snapshot_maybe(c);
    if (c->zero->on_caught_up && st.leader_high_watermark > 0 && applied >= st.leader_high_watermark)
        c->zero->on_caught_up(c->zero->on_caught_up_arg);
    if (c->zero->on_metadata) c->zero->on_metadata(c->zero->on_metadata_arg);
}

/* The quorum's core may know another leader before this one has left its office: that waits for the disk.
 * What it appended then would stand where the other's records belong. */
static bool decides(const struct controller *c)
{
    struct raft_status st;
    if (!c->kraft) return true;
    kraft_status(c->zero, &st);
    return c->active && st.role == RAFT_LEADER && st.epoch == c->epoch;
}

static void start_next(struct controller *c)
{
    while (!c->busy && !list_empty(&c->queue)) {
        struct ctl_op *op = LIST_ENTRY(c->queue.next, struct ctl_op, link);
        ASSERT(op->magic == CTL_OP_MAGIC);
        struct broker *b = c->zero;
        struct ctl_now now = controller_now(c);
        ctl_count_dirs(&b->image, &now);
        struct ctl_records rs;
        ctl_records_init(&rs);
        c->busy = true;
        bool may = decides(c);
        if (may) op->build(op, b, &now, &rs);
        int rc = !may ? ERR_NOT_CONTROLLER : rs.n ? write_records(c, &rs) : 0;
        if (rc) op->err = rc;
        else if (b->incidents && op != &c->first && logline_level() <= LOG_INFO)
            trail_describe(&b->image, &rs, op->who ? op->who : "this node", &c->trail);
        if (!rs.n || rc) op_home(c, op_take(c));
        else if (c->kraft) commit_batch(c);
        else sync_batch(c);
        ctl_records_fini(&rs);
    }
}

static void enqueue(struct os_msg *m, void *owner)
{
    struct shard *s = owner;
    struct ctl_op *op = CONTAINER_OF(m, struct ctl_op, msg);
    struct controller *c = s->broker->ctl;
    struct ctl_now now = controller_now(c);
    if (c->busy && op->aside && decides(c) && op->aside(op, s->broker, &now)) {
        op_home(c, op);
        return;
    }
    list_init(&op->link);
    list_push_back(&c->queue, &op->link);
    start_next(c);
}

struct slice ctl_op_why(const struct ctl_op *op)
{
    return slice_cstr(
        op->err == ERR_KAFKA_STORAGE_ERROR ? "The controller has no disk space to store the change."
        : op->err == ERR_NOT_CONTROLLER ? "No active controller responds: a majority of the controllers must "
                                          "be running and able to reach each other."
                                        : err_text(op->err));
}

void ctl_submit(struct broker *b, struct ctl_op *op)
{
    op->magic = CTL_OP_MAGIC;
    op->home = b->shard->id;
    op->err = 0;
    op->msg.run = enqueue;
    shard_send(b->shard, 0, &op->msg);
}

void controller_progress(const struct broker *zero, struct controller_progress *out)
{
    const struct controller *c = zero->ctl;
    *out = (struct controller_progress){log_end_offset(c->log), c->epoch,
                                        slice_of(c->quorum.voters, c->quorum.voters_n)};
}

bool controller_decides(const struct broker *zero)
{
    return !zero->ctl->kraft || zero->ctl->active;
}

bool controller_is_sure(const struct broker *zero)
{
    struct raft_status st;
    if (!zero->ctl->kraft) return true;
    kraft_status(zero, &st);
    return os_mono_ms(zero->shard->os) < st.sure_until_ms;
}

bool controller_changing(const struct broker *zero)
{
    return zero->ctl && zero->ctl->busy && controller_decides(zero);
}

int64_t controller_status(const struct broker *zero, struct raft_status *out)
{
    const struct controller *c = zero->ctl;
    if (c->kraft) kraft_status(zero, out);
    else
        *out = (struct raft_status){.role = RAFT_LEADER,
                                    .epoch = c->epoch,
                                    .leader_id = zero->node->id,
                                    .high_watermark = zero->image.offset + 1};
    return log_end_offset(c->log);
}

#define TELL_MS 60000
bool controller_tells(struct broker *zero, int32_t broker_id)
{
    struct told *t = &zero->ctl->told[(uint32_t)broker_id % NELEMS(zero->ctl->told)];
    int64_t now = os_mono_ms(zero->shard->os);
    if (t->broker == broker_id && now < t->again_ms) return false;
    *t = (struct told){broker_id, now + TELL_MS};
    return true;
}

bool controller_has_voter(const struct broker *zero, int32_t node_id)
{
    struct raft_status st;
    if (!zero->ctl->kraft) return node_id == zero->node->id;
    kraft_status(zero, &st);
    for (int32_t i = 0; i < st.voters.n; i++)
        if (st.voters.v[i].key.id == node_id) return true;
    return false;
}

bool controller_joins(const struct broker *zero)
{
    return zero->ctl->joins;
}

void controller_leave(struct controller *c)
{
    controller_knocks_end(c);
    if (c->kraft) kraft_hang_up(c->kraft);
}

int controller_close(struct controller *c)
{
    int rc = c->sync_rc || !c->log ? ERR_IO
                                   : reserve_close_log(c->zero->shard->os, c->log, true); /* as part_close */
    kraft_free(c->kraft);
    if (c->sole_mark_fd >= 0) os_close(c->zero->shard->os, c->sole_mark_fd);
    timer_cancel(c->zero->shard, &c->undecided_timer);
    LIST_FOREACH(l, &c->queue) list_remove(l);
    if (c->sync_seg) log_seg_put(c->sync_seg);
    log_free(c->log);
    kp_writer_fini(&c->batch);
    strbuf_fini(&c->trail);
    ctl_records_fini(&c->bootstrap);
    quorum_fini(&c->quorum);
    controller_snapshots_fini(c);
    controller_sessions_end(c);
    controller_elections_end(c);
    sessions_fini(&c->sessions);
    free(c->dirs);
    free(c->dir);
    free(c);
    return rc;
}
