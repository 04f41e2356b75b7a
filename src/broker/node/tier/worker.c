/*   tier_job_submit -> queued --a thread is free, and the quota allows it--> running -> done
 *
 * A quota is a debt of bytes that shard 0 pays off at the current rate. A job starts when there is no debt,
 * and adds its own bytes, so that a changed rate applies at once. */
#include "tier/worker.h"
#include "tier/marker.h"

#include <stdlib.h>

#define LOCAL_JOBS_MAX 2
#define THREADS_MAX 64
#define QUOTA_LOOK_MS 250
#define TELL_EVERY_NS (60 * 1000000000ll)

/* What one thread needs. A store's handle keeps its connection open. */
struct tier_tools {
    struct list link;
    struct store *store;
    struct strbuf buffer;
    struct strbuf store_id; /* that a directory must have; empty while the cluster has none */
    bool used;
};

static void tools_free(struct tier_tools *x)
{
    list_remove(&x->link);
    store_close(x->store);
    strbuf_fini(&x->buffer);
    strbuf_fini(&x->store_id);
    free(x);
}

/* ---- quotas ---- */
static enum tier_work kind_of(const struct tier_line *line)
{
    return (enum tier_work)(line - line->workers->lines);
}

static int64_t rate_of(const struct broker *b, enum tier_work kind)
{
    return conf_i64(&b->conf, kind == TIER_WORK_READ ? CONF_REMOTE_LOG_MANAGER_FETCH_MAX_BYTES_PER_SECOND
                                                     : CONF_REMOTE_LOG_MANAGER_COPY_MAX_BYTES_PER_SECOND);
}

static void line_advance(struct tier_line *line);

static void quota_waited(struct timer *t, struct shard *s)
{
    struct tier_line *line = CONTAINER_OF(t, struct tier_line, again);
    (void)s;
    line->asking = false;
    line_advance(line);
}

static void quota_answered(struct os_msg *m, void *owner)
{
    struct tier_line *line = CONTAINER_OF(m, struct tier_line, ask);
    line->granted = line->wait_ms == 0;
    timer_set_ms(owner, &line->again, line->wait_ms);
}

static void quota_asked(struct os_msg *m, void *owner)
{
    struct tier_line *line = CONTAINER_OF(m, struct tier_line, ask);
    struct shard *zero = owner;
    struct remote_debt *debt = &zero->broker->remote_debts[kind_of(line) == TIER_WORK_COPY];
    double rate = (double)rate_of(zero->broker, kind_of(line)), now_s = (double)os_mono_ns(zero->os) / 1e9;
    debt->bytes -= rate * (now_s - debt->at_s);
    debt->at_s = now_s;
    line->wait_ms = debt->bytes <= 0                            ? 0
                    : debt->bytes * 1000 > rate * QUOTA_LOOK_MS ? QUOTA_LOOK_MS
                                                                : 1 + (int64_t)(debt->bytes * 1000 / rate);
    if (line->wait_ms == 0) debt->bytes = (double)line->bytes;
    m->run = quota_answered;
    shard_send(zero, line->home, m);
}

static bool quota_allows(struct tier_line *line, const struct tier_job *j)
{
    struct broker *b = line->workers->b;
    if (!j->charge || rate_of(b, j->kind) == INT64_MAX) return true;
    if (line->asking) return false;
    if (line->granted) {
        line->granted = false;
        return true;
    }
    line->asking = true;
    line->bytes = j->charge;
    line->ask.run = quota_asked;
    shard_send(b->shard, 0, &line->ask);
    return false;
}

/* ---- jobs ---- */
static void job_run(struct os_job *job)
{
    struct tier_job *j = CONTAINER_OF(job, struct tier_job, job);
    bool remote = j->kind != TIER_WORK_LOCAL;
    j->rc = remote && !j->tools->store ? store_open(j->os, &j->place->store, &j->tools->store, &j->why) : 0;
    if (j->rc == 0 && remote && j->tools->store_id.n &&
        tier_marker_check(j->os, j->workers->b->node->tier_marker, j->tools->store_id.s, &j->why))
        j->rc = ERR_IO;
    if (j->rc) return;
    j->store = remote ? j->tools->store : NULL;
    if (remote) store_cancel_by(j->store, &j->cancelled);
    j->rc = j->run(j);
    if (remote) store_cancel_by(j->store, NULL);
}

/* An outage takes two lines, however many calls fail. */
static void note_outcome(struct tier_workers *w, const struct tier_job *j)
{
    bool away = j->rc && !tier_is_damage(j->rc);
    if (j->kind == TIER_WORK_LOCAL || atomic_load(&j->cancelled)) return;
    int64_t now = os_mono_ns(j->os);
    w->store_away = away;
    if (away && !w->told && now >= w->tell_ns) {
        logline(LOG_ERROR, "tiers", "%s; retrying", strbuf_cstr(&j->why));
        w->tell_ns = now + TELL_EVERY_NS;
        w->told = true;
    } else if (!away && w->told) {
        logline(LOG_INFO, "tiers", "the remote store works again");
        w->told = false;
    }
}

static void job_done(struct os_job *job, void *owner)
{
    struct tier_job *j = CONTAINER_OF(job, struct tier_job, job);
    struct tier_workers *w = j->workers;
    struct tier_line *line = &w->lines[j->kind];
    (void)owner;
    list_remove(&j->link);
    line->running_n--;
    list_push_front(&w->idle, &j->tools->link);
    j->tools = NULL;
    j->busy = false;
    note_outcome(w, j);
    j->done(j);
    line_advance(line);
}

static void job_start(struct tier_line *line, struct tier_job *j)
{
    const struct broker *b = line->workers->b;
    const char *store_id = b->node->tier_marker ? conf_str(&b->conf, CONF_MOLDAU_REMOTE_STORAGE_ID) : NULL;
    struct list *idle = list_pop_front(&line->workers->idle);
    j->tools = idle ? LIST_ENTRY(idle, struct tier_tools, link) : xcalloc(1, sizeof *j->tools);
    list_init(&j->tools->link);
    j->tools->used = true;
    strbuf_reset(&j->tools->store_id);
    if (store_id) strbuf_add_cstr(&j->tools->store_id, store_id);
    j->buffer = &j->tools->buffer;
    list_remove(&j->link);
    line->queued_n--;
    list_push_back(&line->running, &j->link);
    line->running_n++;
    j->job = (struct os_job){.lengthy = true, .run = job_run, .done = job_done};
    os_submit(j->os, &j->job);
}

static void line_advance(struct tier_line *line)
{
    while (line->queued_n && line->running_n < tier_workers_max(line->workers, kind_of(line))) {
        struct tier_job *j = LIST_ENTRY(line->queued.next, struct tier_job, link);
        if (!quota_allows(line, j)) return;
        job_start(line, j);
    }
}

void tier_job_submit(struct tier_workers *w, struct tier_job *j)
{
    struct tier_line *line = &w->lines[j->kind];
    ASSERT(!j->busy);
    j->busy = true;
    j->workers = w;
    j->os = w->b->shard->os;
    j->place = w->b->node->tiers;
    atomic_store(&j->cancelled, false);
    strbuf_reset(&j->why);
    struct list *before = &line->queued;
    while (!j->ahead && before->prev != &line->queued &&
           LIST_ENTRY(before->prev, struct tier_job, link)->ahead)
        before = before->prev;
    list_insert_before(before, &j->link);
    line->queued_n++;
    line_advance(line);
}

void tier_job_cancel(struct tier_job *j)
{
    atomic_store(&j->cancelled, true);
    if (!j->busy || j->tools) return;
    list_remove(&j->link);
    j->workers->lines[j->kind].queued_n--;
    j->busy = false;
}

bool tier_job_throttled(const struct tier_job *j)
{
    return j->busy && !j->tools && j->workers->lines[j->kind].asking;
}

void tier_job_fini(struct tier_job *j)
{
    if (j->busy) list_remove(&j->link);
    if (j->tools) tools_free(j->tools);
    strbuf_fini(&j->why);
}

/* ---- all of them ---- */
void tier_workers_init(struct tier_workers *w, struct broker *b)
{
    *w = (struct tier_workers){.b = b};
    list_init(&w->idle);
    for (struct tier_line *line = w->lines; line < w->lines + TIER_WORKS_N; line++) {
        line->workers = w;
        line->home = b->shard->id;
        line->again.fire = quota_waited;
        list_init(&line->queued);
        list_init(&line->running);
    }
}

int tier_workers_max(const struct tier_workers *w, enum tier_work kind)
{
    static const enum conf_id settings[] = {
        [TIER_WORK_READ] = CONF_REMOTE_LOG_READER_THREADS,
        [TIER_WORK_COPY] = CONF_REMOTE_LOG_MANAGER_COPIER_THREAD_POOL_SIZE,
        [TIER_WORK_DELETE] = CONF_REMOTE_LOG_MANAGER_EXPIRATION_THREAD_POOL_SIZE,
    };
    if (kind == TIER_WORK_LOCAL) return LOCAL_JOBS_MAX;
    return (int)min_i64(conf_i64(&w->b->conf, settings[kind]), THREADS_MAX);
}

bool tier_workers_have_room(const struct tier_workers *w, enum tier_work kind)
{
    return !w->lines[kind].asking && w->lines[kind].queued_n < tier_workers_max(w, kind);
}

void tier_workers_trim(struct tier_workers *w)
{
    LIST_FOREACH(l, &w->idle)
    {
        struct tier_tools *x = LIST_ENTRY(l, struct tier_tools, link);
        if (x->used) x->used = false;
        else tools_free(x);
    }
}

void tier_workers_stop(struct tier_workers *w)
{
    for (int kind = 0; kind < TIER_WORKS_N; kind++)
        LIST_FOREACH(l, &w->lines[kind].running) tier_job_cancel(LIST_ENTRY(l, struct tier_job, link));
}

void tier_workers_fini(struct tier_workers *w)
{
    LIST_FOREACH(l, &w->idle) tools_free(LIST_ENTRY(l, struct tier_tools, link));
}
