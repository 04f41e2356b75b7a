#include "experiment/worker.h"
#include "base/text.h"
#include "experiment/sharer.h"

#include <stdio.h>
#include <stdlib.h>

struct job {
    int32_t partition;
    int64_t offset, work_ms;
};
struct worker {
    struct shard *shard;
    struct worker_conf conf;
    struct ledger *ledger;
    int me; /* in the ledger */
    char name[32];
    struct consumer *consumer;
    struct sharer *sharer; /* instead of the consumer, with WORKER_SHARE */
    struct job *jobs;      /* of the last poll */
    int jobs_n, at;
    int64_t poll_ms; /* when it came */
    int64_t *commit; /* by partition: the next offset; -1: none */
    struct timer work;
    bool stopping, closing, over;
    int64_t revoked_ms; /* -1: not in a rebalance */
};

static int64_t now_ms(const struct worker *w)
{
    return os_wall_ms(w->shard->os) - w->conf.epoch_ms;
}
static void tell(struct worker *w, enum ledger_cause cause, int32_t partition, int64_t n, int64_t ms)
{
    struct ledger_event e = {
        .at_ms = now_ms(w), .cause = cause, .consumer = w->me, .partition = partition, .n = n, .ms = ms};
    ledger_cause(w->ledger, &e);
}
static void go(struct worker *w);

/* ---- the end ---- */
static void ended(struct worker *w)
{
    w->over = true;
    ledger_ended(w->ledger, w->me, now_ms(w));
    timer_cancel(w->shard, &w->work);
}
static void closed(void *arg)
{
    ended(arg);
}
static void close_it(struct worker *w)
{
    w->closing = true;
    if (w->sharer) sharer_close(w->sharer);
    else consumer_close(w->consumer);
}
void worker_stop(struct worker *w)
{
    if (w->over || w->stopping) return;
    w->stopping = true;
    if (w->at == w->jobs_n)
        close_it(w); /* in a poll or a commit: what is done is committed already, or again */
}
void worker_kill(struct worker *w)
{
    if (!w->over) ended(w);
}
bool worker_over(const struct worker *w)
{
    return w->over;
}
int worker_left(const struct worker *w)
{
    return w->jobs_n - w->at;
}

/* ---- work ---- */
static void commit(struct worker *w)
{
    if (w->sharer) sharer_accept(w->sharer);
    else consumer_commit(w->consumer, w->commit, w->ledger->partitions_n);
}
static void begin(struct worker *w)
{
    const struct job *j = &w->jobs[w->at];
    ledger_begun(w->ledger, w->me, j->partition, j->offset);
    timer_set_ms(w->shard, &w->work, j->work_ms);
}
static void worked(struct timer *t, struct shard *s)
{
    struct worker *w = CONTAINER_OF(t, struct worker, work);
    const struct job *j = &w->jobs[w->at++];
    (void)s;
    ledger_done(w->ledger, w->me, j->partition, j->offset, now_ms(w), j->work_ms);
    w->commit[j->partition] = j->offset + 1;
    if (w->conf.style != WORKER_SPRING || w->at == w->jobs_n) commit(w);
    else begin(w);
}
static void committed(void *arg, int code)
{
    struct worker *w = arg;
    if (w->closing && !w->sharer) return;
    if (code) tell(w, LEDGER_COMMIT_REFUSED, -1, code, 0);
    for (int32_t i = 0; i < w->ledger->partitions_n; i++) {
        if (!code && w->commit[i] >= 0) ledger_committed(w->ledger, i, w->commit[i]);
        w->commit[i] = -1;
    }
    if (!w->closing) go(w);
}
static void go(struct worker *w)
{
    if (w->stopping) close_it(w);
    else if (w->at < w->jobs_n) begin(w);
    else if (w->sharer) sharer_poll(w->sharer);
    else consumer_poll(w->consumer);
}

static int64_t seconds_of(struct slice value)
{
    char text[16] = "";
    memcpy(text, value.p ? value.p : (const uint8_t *)"", min_size(value.n, sizeof text - 1));
    return max_i64(text_leading_i64(text, 0), 0);
}
static void polled(void *arg, const struct consumer_record *r, int n)
{
    struct worker *w = arg;
    w->jobs = xrealloc(w->jobs, (size_t)n * sizeof *w->jobs + 1);
    w->jobs_n = n;
    w->at = 0;
    w->poll_ms = now_ms(w);
    ledger_polled(w->ledger, w->me, n);
    for (int i = 0; i < n; i++)
        w->jobs[i] = (struct job){r[i].partition, r[i].offset, seconds_of(r[i].value) * 1000 / w->conf.speed};
    go(w);
}

/* ---- what happens to it ---- */
static void assigned(void *arg, const int32_t *partitions, int n)
{
    struct worker *w = arg;
    (void)partitions, (void)n;
    ledger_rebalanced(w->ledger, w->me, w->revoked_ms < 0 ? 0 : now_ms(w) - w->revoked_ms);
    w->revoked_ms = -1;
}
static void revoked(void *arg, const int32_t *partitions, int n, bool lost)
{
    struct worker *w = arg;
    (void)partitions, (void)n, (void)lost;
    if (w->revoked_ms < 0) w->revoked_ms = now_ms(w);
}
static void reset(void *arg, int32_t partition, int64_t offset)
{
    struct worker *w = arg;
    ledger_reset(w->ledger, w->me, partition, offset, w->conf.reset == RESET_LATEST, now_ms(w));
}
static void late(void *arg)
{
    struct worker *w = arg;
    tell(w, LEDGER_POLL_LATE, -1, w->jobs_n, now_ms(w) - w->poll_ms);
}
static void failed(void *arg, int code)
{
    struct worker *w = arg;
    tell(w, w->sharer ? LEDGER_SHARE_REFUSED : LEDGER_NO_OFFSET, -1, code, 0);
    ended(w);
}

struct worker *worker_new(struct shard *s, const struct worker_conf *conf, struct ledger *l)
{
    struct worker *w = xcalloc(1, sizeof *w);
    *w = (struct worker){.shard = s, .conf = *conf, .ledger = l, .revoked_ms = -1};
    w->me = ledger_consumer(l, now_ms(w));
    w->work.fire = worked;
    w->commit = xmalloc((size_t)l->partitions_n * sizeof *w->commit);
    for (int32_t i = 0; i < l->partitions_n; i++) w->commit[i] = -1;
    snprintf(w->name, sizeof w->name, "consumer-%d", conf->number ? conf->number : w->me + 1);
    bool spring = conf->style == WORKER_SPRING;
    struct consumer_conf c = {.bootstrap = conf->bootstrap,
                              .security = conf->security,
                              .group = conf->group,
                              .topic = conf->topic,
                              .client_id = w->name,
                              .session_ms = 10000,
                              .heartbeat_ms = max_i64(3000 / conf->speed, 50),
                              .poll_interval_ms = spring ? 300000 / conf->speed : INT32_MAX - 10000,
                              .poll_timeout_ms = 5000,
                              .fetch_wait_ms = max_i64(500 / conf->speed, 20),
                              .retry_ms = max_i64(100 / conf->speed, 10),
                              .poll_records_max = spring ? 500 : 1,
                              .reset = conf->reset,
                              .cooperative = !spring,
                              .commits_position = true};
    struct consumer_events events = {polled, committed, assigned, revoked, reset, late, failed, closed, w};
    if (conf->style == WORKER_SHARE) w->sharer = sharer_new(s, &c, &events);
    else w->consumer = consumer_new(s, &c, &events);
    go(w);
    return w;
}
