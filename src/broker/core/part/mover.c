/* Invariants
 * 1. p->move is the newest request for p; a move that p->move is not, is to be given up.
 * 2. p->holding: the first move is p's and between HOLD and its end.
 * 3. Every move pins its part. Until it has a copy, that pin is idle; from then on, it is the part's reader.
 * 4. A move that waits has an empty directory under its copy's name, from which a start resumes it. */
#include "part/mover.h"
#include "base/logline.h"
#include "base/text.h"
#include "part/dir.h"

#include <stdio.h>
#include <stdlib.h>

#define HOLD_BYTES ((int64_t)256 << 10) /* appends wait while this much is copied */
#define PATIENCE_MS 5                   /* until a sync or a cleaning of the old log has ended */
#define PAUSE_NS_MIN 1000000

struct move {
    struct list link;
    struct part *part;
    int dir;
    const char *root;
    struct log_copy *copy; /* NULL: not begun */
    bool committing;       /* from here on the metadata log may name the copy */
    struct os_job job;
    struct mover *mover;
    int64_t slice_ns, slice_bytes;
};

static void step(struct mover *m);

static struct move *first(const struct mover *m)
{
    return list_empty(&m->moves) ? NULL : LIST_ENTRY(m->moves.next, struct move, link);
}

static void wake_after(struct mover *m, int64_t ms)
{
    timer_set_ms(m->shard, &m->timer, ms);
}

/* ---- The rate is the broker's, so the shards that have moves divide it. ---- */
struct busy_news {
    struct os_msg msg;
    struct mover *(*of)(struct shard *s);
    int change;
};

static void busy_heard(struct os_msg *m, void *owner)
{
    struct busy_news *x = CONTAINER_OF(m, struct busy_news, msg);
    x->of(owner)->busy_shards_n += x->change;
    free(x);
}

static void busy_tell(struct mover *m, int change)
{
    for (int i = 0; i < m->shard->n; i++) {
        struct busy_news *x = xmalloc(sizeof *x);
        *x = (struct busy_news){{.run = busy_heard}, m->of, change};
        shard_send(m->shard, i, &x->msg);
    }
}

/* ---- names ---- */
/* With the topic's id: there is one copy at most, and none of an earlier topic of that name is taken for it.
 */
static char *future_name(const char *root, struct uuid topic_id, const char *topic, int32_t index)
{
    struct strbuf b;
    strbuf_init(&b);
    strbuf_printf(&b, "%s/%s-%d.", root, topic, index);
    for (size_t i = 0; i < sizeof topic_id.b; i++) strbuf_printf(&b, "%02x", topic_id.b[i]);
    strbuf_add_cstr(&b, "-future");
    return b.s;
}

static void mark(const struct move *x, bool wanted)
{
    const struct part *p = x->part;
    char *name = future_name(x->root, p->topic_id, p->topic, p->index);
    /* The copy reports a failing disk itself. A directory with files is another move's, and stays. */
    (void)!(wanted ? os_mkdir : os_rmdir)(x->mover->shard->os, name);
    free(name);
}

bool mover_name(const char *name, size_t *topic_n, int32_t *index)
{
    size_t n = strlen(name);
    if (n <= PART_DIR_TAIL_BYTES || strcmp(name + n - 7, "-future") != 0) return false;
    const char *dot = name + n - PART_DIR_TAIL_BYTES, *dash = dot;
    if (*dot != '.' || strspn(dot + 1, "0123456789abcdef") != 32) return false;
    while (dash > name && dash[-1] >= '0' && dash[-1] <= '9') dash--;
    if (dash == dot || dot - dash > 9 || dash - name < 2 || dash[-1] != '-') return false;
    *topic_n = (size_t)(dash - 1 - name);
    *index = (int32_t)text_leading_i64(dash, 0);
    return true;
}

bool mover_name_has_id(const char *name, struct uuid topic_id)
{
    char *any = future_name("", topic_id, "", 0);
    bool same = strcmp(strrchr(name, '.'), strrchr(any, '.')) == 0;
    free(any);
    return same;
}

int mover_finish(struct os *os, const char *root, struct uuid topic_id, const char *topic, int32_t index)
{
    char *from = future_name(root, topic_id, topic, index), to[4200];
    snprintf(to, sizeof to, "%s/%s-%d", root, topic, index);
    int rc = os_rename(os, from, to);
    free(from);
    return rc ? rc : os_fsync_dir(os, root);
}

static int batch_skip_cb(void *arg, const uint8_t *batch, const struct batch_head *h)
{
    (void)arg, (void)batch, (void)h;
    return 0;
}

int mover_examine(struct os *os, const char *root, const char *source_root, struct uuid topic_id,
                  const char *topic, int32_t index, enum move_copy *out)
{
    char *copy = future_name(root, topic_id, topic, index), source[4200];
    int64_t start, copy_end, source_end = -1;
    struct log_peek_bad bad;
    int rc = log_peek(os, copy, INT64_MAX, batch_skip_cb, NULL, &start, &copy_end, &bad);
    bool exists = os_stat(os, copy, &(struct os_stat){0}) == 0;
    free(copy);
    if (rc == 0 && copy_end >= 0 && source_root) {
        snprintf(source, sizeof source, "%s/%s-%d", source_root, topic, index);
        rc = log_peek(os, source, INT64_MAX, batch_skip_cb, NULL, &start, &source_end, &bad);
    }

    *out = !exists ? COPY_NONE : copy_end > source_end ? COPY_LONGER : COPY_NOT_LONGER;
    return rc;
}

/* ---- the end of a move ---- */
static void release(struct part *p)
{
    struct list held, *l;
    list_init(&held);
    list_splice(&held, &p->held);
    p->holding = false;
    while ((l = list_pop_front(&held)) != NULL) part_append(p, LIST_ENTRY(l, struct part_append, link));
}

static void copy_release(struct move *x)
{
    struct part *p = x->part;
    if (!x->copy) return;
    log_copy_free(x->copy);
    x->copy = NULL;
    p->idle_pins++;
    if (p->holding && !p->doomed) release(p);
    part_reader_left(p);
}

/* Takes the first move out; its part goes on, with the log it has now. */
static void end(struct mover *m)
{
    struct move *x = first(m);
    struct part *p = x->part;
    list_remove(&x->link);
    if (p->move == x && !x->copy) mark(x, false);
    if (p->move == x) p->move = NULL;
    copy_release(x);
    free(x);
    p->idle_pins--;
    part_unpin(p);
    if (list_empty(&m->moves)) busy_tell(m, -1);
    else wake_after(m, 0);
}

/* A name that nothing waits for, before the pool removes what is there. */
static void drop_copy(struct mover *m, const char *dir)
{
    char *name = part_dir_other_name(m->shard->os, dir, strlen(dir) - PART_DIR_TAIL_BYTES, "delete");
    int rc = part_dir_retire(m->shard->os, dir, name, false);
    if (rc == 0) {
        trash_add(&m->home->trash, name, true, 0);
        return;
    }
    if (rc != ERR_NOENT) logline(LOG_WARN, "storage", "cannot rename %s: %s", dir, os_why());
    free(name);
}

static void give_up(struct mover *m, const char *why)
{
    struct move *x = first(m);
    if (why)
        logline(LOG_ERROR, log_directory(x->part->log),
                "moving it to %s failed: %s; the partition stays where it is", x->root, why);
    if (x->copy) drop_copy(m, log_copy_dir(x->copy));
    if (x->part->move && x->part->move != x) mark(x->part->move, true); /* it may have had the same name */
    end(m);
}

static int take_copy(struct mover *m, struct move *x)
{
    struct os *os = m->shard->os;
    struct part *p = x->part;
    struct log *old = p->log, *new;
    struct log_open_opts o = {.clean = true, .start_offset = log_start_offset(old), .replay_from = INT64_MAX};
    char path[4200];
    snprintf(path, sizeof path, "%s/%s-%d", x->root, p->topic, p->index);
    int rc = os_rename(os, log_copy_dir(x->copy), path);
    if (rc == 0) rc = log_open(os, &p->home->files, path, log_config(old), &o, &new);
    if (rc) return rc;
    if (log_end_offset(new) != log_end_offset(old) || log_start_offset(new) != log_start_offset(old)) {
        log_free(new);
        return ERR_FORMAT;
    }
    log_continue(new, old);
    /* The copy may hold segments that were deleted meanwhile, and a crash would bring their records back. */
    if (!log_config(new)->tiered && log_drop_below(new, log_start_offset(new)))
        logline(LOG_WARN, path, "cannot remove the segments below its start: %s", os_why());
    logline(LOG_INFO, path, "moved here from %s: %lld bytes", p->root,
            (long long)log_copy_done_bytes(x->copy));
    part_take_log(p, new, x->dir, x->root);
    return 0;
}

static void take_over(struct mover *m)
{
    struct move *x = first(m);
    struct part *p = x->part;
    if (p->doomed) {
        give_up(m, NULL);
        return;
    }
    /* Upkeep may have begun a sync of the old log meanwhile, which has its files. */
    if (p->syncer || p->committing) {
        wake_after(m, PATIENCE_MS);
        return;
    }
    if (!log_faulted(p->log) && take_copy(m, x))
        part_fault(p, "move_failed", "switching to its copy", os_why());
    end(m);
}

void mover_committed(struct mover *m, int err)
{
    struct move *x = first(m);
    m->away = false;
    if (err) {
        x->committing = false;
        give_up(m, x->part->doomed ? NULL : err_text(err));
        return;
    }
    take_over(m);
}

/* ---- copying ---- */
static void slice_run(struct os_job *j)
{
    log_copy_run(CONTAINER_OF(j, struct move, job)->copy);
}

static void slice_done(struct os_job *j, void *owner)
{
    (void)owner;
    struct move *x = CONTAINER_OF(j, struct move, job);
    struct mover *m = x->mover;
    double bytes = (double)(log_copy_done_bytes(x->copy) - x->slice_bytes);
    double ns =
        bytes * m->busy_shards_n / m->bytes_per_s * 1e9 - (double)(os_mono_ns(m->shard->os) - x->slice_ns);
    m->away = false;
    if (ns < PAUSE_NS_MIN || x->part->holding || x->part->files_wanted) step(m);
    else wake_after(m, ns > 1e15 ? 1000000000 : (int64_t)(ns / 1e6));
}

/* What a loss of power brought back after an earlier move must be out of the way, and durably so, before the
 * metadata log names the directory: the copy's last slice syncs the names. Returns NULL, or why it cannot. */
static const char *clear_place(const struct mover *m, const struct move *x)
{
    char path[4200];
    snprintf(path, sizeof path, "%s/%s-%d", x->root, x->part->topic, x->part->index);
    if (part_dir_links_to(log_directory(x->part->log), path))
        return "it is a link to that place, so its target must first be moved out of that log directory";
    return part_dir_set_aside(m->shard->os, path, PART_DIR_IN_THE_WAY) ? os_why() : NULL;
}

static void step(struct mover *m)
{
    struct move *x = first(m);
    if (!x || m->away) return;
    if (x->committing) {
        take_over(m);
        return;
    }
    struct part *p = x->part;
    if (p->doomed || p->move != x || p->dir == x->dir || log_faulted(p->log)) {
        give_up(m, p->doomed || !log_faulted(p->log) ? NULL : "the partition is offline");
        return;
    }
    /* A truncation must not wait for the move, which begins anew afterwards. */
    if (x->copy && p->files_wanted) {
        drop_copy(m, log_copy_dir(x->copy));
        mark(x, true);
        copy_release(x);
    }
    if (!x->copy && (p->cleaning || p->files_wanted)) {
        wake_after(m, PATIENCE_MS);
        return;
    }
    const char *obstacle = x->copy ? NULL : clear_place(m, x);
    if (obstacle) {
        give_up(m, obstacle);
        return;
    }
    if (!x->copy) {
        x->copy = log_copy_new(p->log, future_name(x->root, p->topic_id, p->topic, p->index));
        p->idle_pins--;
        p->reader = &m->timer;
    }
    if (log_copy_left(x->copy, p->log) <= HOLD_BYTES) p->holding = true;
    /* What is in this turn's writes will be in the file at its end. */
    int rc = log_copy_next(x->copy, p->log, p->holding && log_pending_bytes(p->log) == 0);
    if (rc == 1) {
        x->slice_ns = os_mono_ns(m->shard->os);
        x->slice_bytes = log_copy_done_bytes(x->copy);
        x->job.run = slice_run;
        x->job.done = slice_done;
        m->away = true;
        os_submit(m->shard->os, &x->job);
    } else if (rc) give_up(m, log_copy_why(x->copy));
    else if (log_pending_bytes(p->log) || p->syncer || p->committing) wake_after(m, PATIENCE_MS);
    else {
        m->away = x->committing = true;
        m->commit(m, p, x->dir);
    }
}

static void fire(struct timer *t, struct shard *s)
{
    (void)s;
    step(CONTAINER_OF(t, struct mover, timer));
}

void mover_init(struct mover *m, struct parts *home, struct mover *(*of)(struct shard *s),
                void (*commit)(struct mover *m, struct part *p, int dir))
{
    *m = (struct mover){.home = home, .shard = home->shard, .bytes_per_s = 1e18, .of = of, .commit = commit};
    m->timer.fire = fire;
    list_init(&m->moves);
}

void mover_configure(struct mover *m, int64_t bytes_per_s)
{
    double rate = (double)max_i64(bytes_per_s, 1);
    if (rate > m->bytes_per_s && timer_armed(&m->timer)) wake_after(m, 0);
    m->bytes_per_s = rate;
}

void mover_request(struct mover *m, struct part *p, int dir, const char *root)
{
    if (p->move && p->move->dir == dir) return;
    if (p->move && p->move == first(m) && !m->away) wake_after(m, 0); /* to drop its copy */
    if (p->move && !p->move->copy) mark(p->move, false);
    p->move = NULL;
    if (p->dir == dir) return;
    struct move *x = xcalloc(1, sizeof *x);
    *x = (struct move){.part = p, .dir = dir, .root = root, .mover = m};
    p->move = x;
    part_pin(p);
    p->idle_pins++;
    mark(x, true);
    if (list_empty(&m->moves)) busy_tell(m, 1);
    list_push_back(&m->moves, &x->link);
    step(m);
}

void mover_fini(struct mover *m)
{
    LIST_FOREACH(l, &m->moves)
    {
        struct move *x = LIST_ENTRY(l, struct move, link);
        log_copy_free(x->copy);
        free(x);
    }
}

bool mover_progress(const struct part *p, int *dir, int64_t *bytes, int64_t *offset_lag)
{
    const struct move *x = p->move;
    if (!x) return false;
    *dir = x->dir;
    *bytes = x->copy ? log_copy_done_bytes(x->copy) : 0;
    *offset_lag = log_end_offset(p->log) -
                  (x->copy ? log_copy_offset(x->copy, p->log) : log_local_start_offset(p->log));
    return true;
}

void mover_stop(struct mover *m)
{
    struct os *os = m->shard->os;
    LIST_FOREACH(l, &m->moves)
    {
        struct move *x = LIST_ENTRY(l, struct move, link);
        struct part *p = x->part;
        if (x->committing || p->doomed || p->move != x) continue;
        char *name =
            x->copy ? xstrdup(log_copy_dir(x->copy)) : future_name(x->root, p->topic_id, p->topic, p->index);
        log_copy_free(x->copy);
        x->copy = NULL;
        if (os_make_empty_dir(os, name))
            logline(LOG_WARN, log_directory(p->log), "its move to %s was abandoned: %s", x->root, os_why());
        free(name);
    }
}
