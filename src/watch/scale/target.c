/* A consumer, which has a number, and each of its runs, which is a process group:
 *
 *   wanted --child_start--> running --it exits by itself--> resting (1 s, 2 s, … 5 min) --> child_start
 *
 *   running --run_drain: too many, or its first process has exited--> draining --run_check: all are gone-->
 * freed
 *
 *   draining --children_fit: wanted again before it was signaled--> running
 *
 * A command that brings a number about; one at a time, and each is told the newest number:
 *
 *   idle --another number: change_start--> running --exit code 0--> idle
 *                                           ^   `--another one--> resting (1 s, 2 s, … 1 min)
 *                                           `------------------------'  */
#include "scale/target.h"
#include "base/backoff.h"
#include "base/list.h"
#include "base/logline.h"
#include "os/child.h"
#include "os/exec.h"
#include "os/orphans.h"
#include "scale/post.h"

#include <stdio.h>
#include <stdlib.h>

#define REST_MS 1000
#define REST_MS_MAX 300000
#define STEADY_MS 60000          /* who ran for so long did not die at once */
#define PATIENCE_MS 60000        /* who still works after so long is told, and let work */
#define PATIENCE_MS_LAST 5000    /* the same when scale itself is to end, and somebody waits for that */
#define CHANGE_REST_MS_MAX 60000 /* a number that is late costs more than a try */
#define DRAIN_POLL_MS 200
#define EXEC_MS 2000   /* for a shell that has only just started */
#define LINGER_MS 2000 /* for the processes that follow the first one out */
#define CONSUMERS_MAX 10000
#define CONSUMER_PREFIX "MOLDAU_CONSUMER="
#define SUBJECT "scale"
#define WAITS "; waiting for it (send a second signal to exit and leave it running)"

#define SIGNAL_ADVICE                                                                                        \
    "Run the consumer directly or with exec, and replace consumer | worker by moldau listen -- worker. "     \
    "Or set signal to first or group"

extern char **environ;

const char *const target_signal_names[] = {"unless-shell", "first", "group", NULL};

struct child {
    struct target *target;
    int32_t number;  /* from 1 */
    struct run *run; /* NULL: the number is free */
    int64_t started_ns;
    int64_t rest_ms;
    struct timer again; /* the next start */
};
struct run {
    struct list link;
    struct child *child;
    struct os_child process; /* the first one */
    struct os_sock ended;    /* its end makes this readable */
    int code;                /* -1 until then */
    bool adopted;            /* from a scaler that was killed, so its exit code is unknown */
    /* ---- draining ---- */
    bool signaled;        /* or there was no first process left to signal */
    bool refused;         /* its signal is withheld, and the log has said so */
    bool dismissed;       /* it must go even if its number is wanted */
    bool draining, asked; /* asked: it did not exit by itself */
    bool lingering;       /* it was asked, others outlive its first process, and the log has said so */
    int64_t asked_ns, exited_ns;
    struct timer poll, reminder;
};
/* A command that brings a number about. One that fails may have done a part, so the next one mends all that
 * was touched since the last success: `least` and `most` are the bounds of what was true or asked for. */
struct change {
    struct os_child process;
    struct os_sock ended;
    bool running;
    char *text;                       /* the last one */
    int32_t asked, done, least, most; /* done: what the last success was asked for */
    int64_t started_ns;
    int64_t rest_ms;    /* not 0: the last one failed */
    struct timer again; /* the next try; of one that runs: the next word about it */
};
struct target {
    struct shard *shard;
    const struct target_conf *conf;
    struct child **children;
    struct list runs;
    int32_t children_n, wanted;
    struct change change;
    struct post *post;  /* NULL: none */
    struct strbuf mark; /* for the processes' environment; empty: none */
    bool assumed;       /* `wanted` has not been applied */
    bool stopping, stopped;
};

/* environ with one or two names more; the array is the caller's, the texts are not. */
static char **environment(char *one, char *two)
{
    size_t n = 0;
    while (environ[n]) n++;
    char **env = xcalloc(n + 3, sizeof *env);
    memcpy(env, environ, n * sizeof *env);
    env[n] = one;
    env[n + 1] = two;
    return env;
}

/* Runs a program that has nothing to read; `ended` becomes readable at its end. */
static int process_start(struct os *os, struct os_child *p, struct os_sock *ended, char *const *argv,
                         char **env)
{
    int rc = os_child_start_unfed(p, argv, env);
    if (rc) return rc;
    rc = os_sock_attach(os, ended, p->pid_fd, OS_READABLE);
    ASSERT(rc == 0);
    return 0;
}
/* Its exit code. */
static int process_end(struct os *os, struct os_child *p, struct os_sock *ended)
{
    /* The handle is the child's to close. */
    os_sock_interest(os, ended, 0);
    ended->fd = -1;
    return os_child_ended(p);
}

/* ---- processes ---- */
static void child_start(struct child *c);

/* A launcher such as npm exits at the signal and leaves its consumer running. Another one with the same
 * number would add to those at each scale-out. */
static bool child_is_free(const struct child *c)
{
    if (c->run) return false;
    LIST_FOREACH(it, &c->target->runs)
    {
        const struct run *r = LIST_ENTRY(it, struct run, link);
        if (r->child == c && r->asked && r->code >= 0) return false;
    }
    return true;
}
static void child_again(struct timer *t, struct shard *s)
{
    struct child *c = CONTAINER_OF(t, struct child, again);
    (void)s;
    if (c->number <= c->target->wanted && child_is_free(c)) child_start(c);
}
static void child_rest(struct child *c, const char *why)
{
    struct shard *s = c->target->shard;
    bool steady = c->started_ns && os_mono_ns(s->os) - c->started_ns > STEADY_MS * (int64_t)1000000;
    c->rest_ms = backoff_next_ms(steady ? 0 : c->rest_ms, REST_MS, REST_MS_MAX);
    logline(LOG_WARN, SUBJECT, "consumer %d %s; restarting it in %lld s", c->number, why,
            (long long)c->rest_ms / 1000);
    timer_set_ms(s, &c->again, c->rest_ms);
}
static void run_remind(struct timer *t, struct shard *s)
{
    const struct run *r = CONTAINER_OF(t, struct run, reminder);
    logline(LOG_WARN, SUBJECT, "consumer %d %s %lld s ago and is still running (process %s%d)%s",
            r->child->number, r->asked || r->dismissed ? "was asked to finish" : "lost its first process",
            (long long)(os_mono_ns(s->os) - r->asked_ns) / 1000000000, r->code < 0 ? "" : "group ",
            r->process.pid, r->child->target->stopping ? WAITS : "");
    timer_set_ms(s, t, PATIENCE_MS);
}
static void run_free(struct run *r)
{
    struct shard *s = r->child->target->shard;
    if (r->child->run == r) r->child->run = NULL;
    timer_cancel(s, &r->poll);
    timer_cancel(s, &r->reminder);
    list_remove(&r->link);
    free(r);
}
static void run_signal(struct run *r)
{
    const struct target *t = r->child->target;
    const struct target_owner *o = t->conf->owner;
    if (r->signaled) return;
    r->signaled = os_process_group_signal(r->process.pid, t->conf->signal);
    if (r->signaled) {
        if ((o || !r->asked) && r->child->run == r) r->child->run = NULL;
        if (o && !r->adopted) o->draining(o->arg, r->process.pid, !r->asked);
    } else if (!r->refused && os_mono_ns(t->shard->os) - r->asked_ns >= EXEC_MS * (int64_t)1000000) {
        r->refused = true;
        logline(LOG_ERROR, SUBJECT,
                "consumer %d (process %d) reads a pipe, or is a shell or a launcher, so it gets no signal "
                "and keeps running. " SIGNAL_ADVICE,
                r->child->number, r->process.pid);
    }
}
static void run_check_lingering(struct run *r)
{
    const struct target *t = r->child->target;
    const struct target_owner *o = t->conf->owner;
    if (r->lingering || !r->asked || r->code < 0 || t->conf->signal == OS_SIGNAL_GROUP ||
        os_mono_ns(t->shard->os) - r->exited_ns < LINGER_MS * (int64_t)1000000)
        return;
    r->lingering = true;
    logline(LOG_WARN, SUBJECT,
            "the first process of consumer %d has exited, but the others of process group %d got no signal "
            "and keep running. Set signal to group if they do not exit on their own",
            r->child->number, r->process.pid);
    if (o && !r->adopted) o->lingering(o->arg, r->process.pid);
}
static void run_check(struct timer *t, struct shard *s)
{
    struct run *r = CONTAINER_OF(t, struct run, poll);
    struct child *c = r->child;
    const struct target_owner *o = c->target->conf->owner;
    run_signal(r);
    if (r->code >= 0 && os_process_group_is_gone(r->process.pid)) {
        if (o && !r->adopted) o->ended(o->arg, r->process.pid, r->code);
        if (r->asked) logline(LOG_INFO, SUBJECT, "consumer %d has finished and exited", c->number);
        run_free(r);
    } else {
        run_check_lingering(r);
        timer_set_ms(s, t, DRAIN_POLL_MS);
    }
    if (!timer_armed(&c->again)) child_again(&c->again, s); /* its number may be free and wanted */
}
static void run_drain(struct run *r)
{
    struct shard *s = r->child->target->shard;
    if (!r->draining) {
        r->draining = true;
        r->asked = r->code < 0;
        r->asked_ns = os_mono_ns(s->os);
        timer_set_ms(s, &r->reminder, PATIENCE_MS);
    }
    timer_set(s, &r->poll, 0);
    run_signal(r);
}
static void run_cancel_drain(struct run *r)
{
    r->draining = r->refused = false;
    timer_cancel(r->child->target->shard, &r->poll);
    timer_cancel(r->child->target->shard, &r->reminder);
}
static void run_exited(struct os_sock *s, unsigned events, void *owner)
{
    struct run *r = CONTAINER_OF(s, struct run, ended);
    struct shard *shard = r->child->target->shard;
    char why[80];
    (void)events, (void)owner;
    r->code = process_end(shard->os, &r->process, s);
    r->exited_ns = os_mono_ns(shard->os);
    run_drain(r);
    if (r->asked) return;
    snprintf(why, sizeof why, "exited unexpectedly with code %d", r->code);
    child_rest(r->child, r->adopted ? "exited unexpectedly" : why);
}
/* A command that begins with moldau means this program where the search path has none: a clone's examples
 * work before anything is installed. */
static int child_process_start(struct child *c, char *const *argv, char **env)
{
    struct os *os = c->target->shard->os;
    const struct target_owner *o = c->target->conf->owner;
    struct strbuf why;
    if (o) {
        int rc = o->start(o->arg, c->number, &c->run->process, env);
        if (rc) return rc;
        rc = os_sock_attach(os, &c->run->ended, c->run->process.pid_fd, OS_READABLE);
        ASSERT(rc == 0);
        return 0;
    }
    int n = 0, rc = process_start(os, &c->run->process, &c->run->ended, argv, env);
    if (!rc || strcmp(argv[0], "moldau") != 0) return rc;
    strbuf_init(&why);
    char *self = os_find_beside("moldau", &why);
    while (argv[n]) n++;
    char **ours = xcalloc((size_t)n + 1, sizeof *ours);
    memcpy(ours, argv, (size_t)n * sizeof *ours);
    ours[0] = self;
    if (self) rc = process_start(os, &c->run->process, &c->run->ended, ours, env);
    free(ours);
    free(self);
    strbuf_fini(&why);
    return rc;
}
static void run_new(struct child *c)
{
    c->run = xmalloc(sizeof *c->run);
    *c->run = (struct run){.child = c,
                           .ended = {.fd = -1, .ready = run_exited},
                           .code = -1,
                           .poll = {.fire = run_check},
                           .reminder = {.fire = run_remind}};
    list_push_back(&c->target->runs, &c->run->link);
}
static void child_start(struct child *c)
{
    struct target *t = c->target;
    struct os *os = t->shard->os;
    char name[40];
    snprintf(name, sizeof name, CONSUMER_PREFIX "%d", c->number);
    char **env = environment(name, t->mark.s);
    run_new(c);
    int rc = child_process_start(c, t->conf->argv, env);
    free(env);
    c->started_ns = os_mono_ns(os);
    if (rc) {
        char why[200];
        snprintf(why, sizeof why, "cannot be started (%s: %s)", t->conf->argv[0], os_why());
        run_free(c->run);
        child_rest(c, why);
    }
}
static void children_grow(struct target *t, int32_t n)
{
    if (n <= t->children_n) return;
    t->children = xrealloc(t->children, (size_t)n * sizeof(struct child *));
    for (; t->children_n < n; t->children_n++) {
        struct child *c = t->children[t->children_n] = xcalloc(1, sizeof *c);
        *c = (struct child){.target = t, .number = t->children_n + 1};
        c->again.fire = child_again;
    }
}
static void children_fit(struct target *t)
{
    children_grow(t, t->wanted);
    for (int32_t i = 0; i < t->children_n; i++) {
        struct child *c = t->children[i];
        if (i < t->wanted && child_is_free(c) && !timer_armed(&c->again)) child_start(c);
        if (i < t->wanted && c->run && !c->run->signaled && !c->run->dismissed) run_cancel_drain(c->run);
        if (i < t->wanted) continue;
        timer_cancel(t->shard, &c->again);
        if (c->run) run_drain(c->run);
    }
}
void target_replace(struct target *t, int32_t number)
{
    ASSERT(number >= 1 && number <= t->children_n);
    struct child *c = t->children[number - 1];
    if (!c->run) return;
    c->run->dismissed = true;
    run_drain(c->run);
    children_fit(t);
}
static void target_adopt_cb(void *arg, int pid, int end_fd, long number)
{
    struct target *t = arg;
    if (number >= 1 && number <= CONSUMERS_MAX) children_grow(t, (int32_t)number);
    struct child *c = number >= 1 && number <= t->children_n ? t->children[number - 1] : NULL;
    if (!c || c->run) {
        os_close(NULL, end_fd);
        return;
    }

    run_new(c);
    c->run->adopted = true;
    c->run->process = (struct os_child){.pid = pid, .pid_fd = end_fd, .in_fd = -1, .out_fd = -1};
    int rc = os_sock_attach(t->shard->os, &c->run->ended, end_fd, OS_READABLE);
    ASSERT(rc == 0);
    t->wanted++;
    t->assumed = true;
    logline(LOG_INFO, SUBJECT, "taking over consumer %ld (process %d) from an earlier scaler", number, pid);
}
void target_adopt(struct target *t, uint64_t job)
{
    char text[40];
    snprintf(text, sizeof text, "MOLDAU_SCALER=%016llx", (unsigned long long)job);
    os_orphans_mark(text, &t->mark);
    os_orphans_find(text, CONSUMER_PREFIX, true, t, target_adopt_cb);
}
static void target_drain_orphan_cb(void *arg, int group, int end_fd, long number)
{
    struct target *t = arg;
    os_close(NULL, end_fd);
    if (number < 1 || number > CONSUMERS_MAX) return;
    LIST_FOREACH(it, &t->runs)
    if (LIST_ENTRY(it, struct run, link)->process.pid == group) return;

    children_grow(t, (int32_t)number);
    struct child *c = t->children[number - 1];
    run_new(c);
    c->run->adopted = c->run->dismissed = true;
    c->run->process.pid = group;
    c->run->code = 0; /* there is no first process to wait for */
    run_drain(c->run);
    logline(LOG_WARN, SUBJECT,
            "draining consumer %ld (process group %d), which an earlier monitor left behind", number, group);
}
void target_drain_orphans(struct target *t, uint64_t job)
{
    char text[40];
    snprintf(text, sizeof text, "MOLDAU_MONITOR=%016llx", (unsigned long long)job);
    os_orphans_mark(text, &t->mark);
    os_orphans_find(text, CONSUMER_PREFIX, false, t, target_drain_orphan_cb);
}

/* ---- what an alarm orders ---- */
struct order {
    struct os_job job;
    char *text, *now, *before;
    int code;
    struct order *next;
    struct order **last; /* the owner's pointer to it, while it is the last one */
};
static void order_run(struct os_job *j)
{
    struct order *o = CONTAINER_OF(j, struct order, job);
    char *argv[] = {"/bin/sh", "-c", o->text, NULL}, **env = environment(o->now, o->before);
    struct os_child c;
    o->code = os_child_start(&c, argv, env, false);
    free(env);
    if (o->code) return;
    os_child_close_input(&c);
    o->code = os_child_ended(&c);
}
static void order_done(struct os_job *j, void *owner)
{
    struct order *o = CONTAINER_OF(j, struct order, job);
    struct shard *s = owner;
    if (o->code) logline(LOG_ERROR, SUBJECT, "%s exited with code %d", o->text, o->code);
    if (o->next && s->stopping) { /* the pool may be gone */
        order_run(&o->next->job);
        order_done(&o->next->job, s);
    } else if (o->next) os_submit(s->os, &o->next->job);
    if (o->last) *o->last = NULL;
    free(o->text);
    free(o->now);
    free(o->before);
    free(o);
}
void target_forget_order(struct order *last)
{
    if (last) last->last = NULL;
}
void target_order(struct shard *s, struct order **last, const char *command, char *one_take, char *two_take)
{
    struct order *o = xcalloc(1, sizeof *o);
    *o = (struct order){.job = {.run = order_run, .done = order_done, .lengthy = true},
                        .text = xstrdup(command),
                        .now = one_take,
                        .before = two_take,
                        .last = last};
    if (*last) {
        logline(LOG_WARN, SUBJECT, "%s waits until %s has ended", command, (*last)->text);
        (*last)->next = o;
        target_forget_order(*last);
    } else os_submit(s->os, &o->job);
    *last = o;
}

/* ---- commands that bring a number about ---- */
static char *variable(const char *name, int32_t n)
{
    struct strbuf b;
    strbuf_init(&b);
    strbuf_printf(&b, "%s=%d", name, n);
    return b.s;
}
/* consumer@3.service consumer@4.service …: those above `from`, up to `to`. */
static void units_add(struct strbuf *b, const char *unit, int32_t from, int32_t to)
{
    for (int32_t i = from; i < to; i++) {
        strbuf_add_cstr(b, " '");
        for (const char *p = unit; *p; p++) {
            if (p[0] == '%' && p[1] == 'i') {
                strbuf_printf(b, "%d", i + 1);
                p++;
            } else if (*p != '\'') strbuf_add_char(b, *p);
        }
        strbuf_add_char(b, '\'');
    }
}
/* What a shell has to do for the number that is wanted now; on the heap. */
static char *change_text(const struct target *t)
{
    const struct change *c = &t->change;
    struct strbuf b;
    if (!t->conf->unit) return xstrdup(t->conf->command);
    strbuf_init(&b);
    if (c->most > t->wanted) {
        strbuf_add_cstr(&b, "systemctl stop --no-block");
        units_add(&b, t->conf->unit, t->wanted, c->most);
    }
    if (c->least < t->wanted) {
        strbuf_printf(&b, "%ssystemctl start", b.n ? " && " : "");
        units_add(&b, t->conf->unit, c->least, t->wanted);
    }
    return b.s;
}
static void change_start(struct target *t);

static void change_failed(struct target *t, const char *how)
{
    struct change *c = &t->change;
    char then[60] = "not retrying";
    c->rest_ms = backoff_next_ms(c->rest_ms, REST_MS, CHANGE_REST_MS_MAX);
    if (!t->stopping) {
        snprintf(then, sizeof then, "retrying in %lld s", (long long)c->rest_ms / 1000);
        timer_set_ms(t->shard, &c->again, c->rest_ms);
    }
    logline(LOG_ERROR, SUBJECT, "%s %s: %d consumers wanted, %d assumed running; %s", c->text, how, t->wanted,
            c->done, then);
}
static void change_ended(struct os_sock *s, unsigned events, void *owner)
{
    struct target *t = CONTAINER_OF(s, struct target, change.ended);
    struct change *c = &t->change;
    char how[60];
    (void)events, (void)owner;
    int code = process_end(t->shard->os, &c->process, s);
    timer_cancel(t->shard, &c->again);
    c->running = false;
    if (code) {
        snprintf(how, sizeof how, "exited with code %d", code);
        change_failed(t, how);
        return;
    }
    c->done = c->least = c->most = c->asked;
    c->rest_ms = 0;
    if (c->done != t->wanted && !t->stopping) change_start(t);
}
static void change_start(struct target *t)
{
    struct change *c = &t->change;
    char *now = variable("MOLDAU_CONSUMERS", t->wanted),
         *before = variable("MOLDAU_CONSUMERS_BEFORE", c->done), **env = environment(now, before);
    free(c->text);
    c->text = change_text(t);
    c->asked = t->wanted;
    c->least = (int32_t)min_i64(c->least, c->asked);
    c->most = (int32_t)max_i64(c->most, c->asked);
    c->started_ns = os_mono_ns(t->shard->os);
    c->ended.ready = change_ended;
    char *argv[] = {"/bin/sh", "-c", c->text, NULL};
    int rc = process_start(t->shard->os, &c->process, &c->ended, argv, env);
    c->running = rc == 0;
    if (rc) change_failed(t, "cannot be started");
    else timer_set_ms(t->shard, &c->again, PATIENCE_MS);
    free(env);
    free(now);
    free(before);
}
static void change_again(struct timer *timer, struct shard *s)
{
    struct target *t = CONTAINER_OF(timer, struct target, change.again);
    const struct change *c = &t->change;
    if (!c->running) {
        change_start(t);
        return;
    }
    logline(LOG_WARN, SUBJECT, "%s has run for %lld s (process %d)%s", c->text,
            (long long)(os_mono_ns(s->os) - c->started_ns) / 1000000000, c->process.pid,
            t->stopping ? WAITS : "; further changes wait until it exits");
    timer_set_ms(s, timer, PATIENCE_MS);
}

void target_set(struct target *t, int32_t n)
{
    int32_t before = t->wanted;
    t->wanted = n;
    if (t->conf->dry || (n == before && !t->assumed)) return;
    t->assumed = false;
    if (t->conf->argv) children_fit(t);
    else if (t->post) {
        struct strbuf b;
        strbuf_init(&b);
        strbuf_printf(&b, "{\"consumers\":%d,\"before\":%d}", n, before);
        post_set(t->post, b.s);
    } else if (!t->change.running && !timer_armed(&t->change.again)) change_start(t);
}
int32_t target_most(const struct target *t)
{
    return t->change.most;
}
void target_assume(struct target *t, int32_t n, int32_t most)
{
    ASSERT(!t->conf->argv);
    t->wanted = t->change.done = (int32_t)min_i64(n, CONSUMERS_MAX);
    t->change.most = (int32_t)min_i64(max_i64(n, most), CONSUMERS_MAX);
    t->change.least = 0; /* after a reboot, none of the units runs */
    t->assumed = !t->conf->unit || t->change.most > 0;
}
int32_t target_wanted(const struct target *t)
{
    return t->wanted;
}
int32_t target_running(const struct target *t)
{
    return t->change.rest_ms ? t->change.done : t->wanted;
}
void target_processes(const struct target *t, struct strbuf *out)
{
    LIST_FOREACH(it, &t->runs)
    {
        const struct run *r = LIST_ENTRY(it, struct run, link);
        strbuf_printf(out, "%s%s%d", out->n ? ", " : "", r->code < 0 ? "" : "group ", r->process.pid);
    }
    if (t->change.running) strbuf_printf(out, "%s%d", out->n ? ", " : "", t->change.process.pid);
}
static void stop_begin(struct target *t)
{
    t->stopping = true;
    if (t->conf->argv && !t->conf->dry) target_set(t, 0);
    LIST_FOREACH(it, &t->runs)
    {
        timer_set_ms(t->shard, &LIST_ENTRY(it, struct run, link)->reminder, PATIENCE_MS_LAST);
    }
    if (t->change.running) {
        timer_set_ms(t->shard, &t->change.again, PATIENCE_MS_LAST);
        return;
    }
    timer_cancel(t->shard, &t->change.again);
    if (t->change.rest_ms)
        logline(LOG_WARN, SUBJECT, "exiting before %s has succeeded: %d consumers wanted, %d assumed running",
                t->change.text, t->wanted, t->change.done);
}
bool target_stop(struct target *t)
{
    if (!t->stopping) stop_begin(t);
    if (t->stopped) return true;
    LIST_FOREACH(it, &t->runs)
    {
        const struct run *r = LIST_ENTRY(it, struct run, link);
        if (r->signaled || !r->refused || (t->conf->owner && !r->adopted)) return false;
    }
    if (t->change.running) return false;
    LIST_FOREACH(it, &t->runs) timer_cancel(t->shard, &LIST_ENTRY(it, struct run, link)->poll);
    t->stopped = true;
    return true;
}
bool target_has_processes(const struct target *t)
{
    return !list_empty(&t->runs);
}

int target_check(const struct target_conf *conf, const char *name, struct strbuf *why)
{
    if (!conf->argv || conf->dry || conf->signal != OS_SIGNAL_UNLESS_SHELL ||
        !os_program_is_launcher(conf->argv[0]))
        return 0;
    strbuf_printf(why, "%s: %s may pass SIGTERM to all of the consumer's processes. " SIGNAL_ADVICE, name,
                  conf->argv[0]);
    return ERR_INVALID_CONFIG;
}

struct target *target_new(struct shard *s, const struct target_conf *conf)
{
    struct target *t = xcalloc(1, sizeof *t);
    *t = (struct target){
        .shard = s, .conf = conf, .change = {.ended = {.fd = -1}, .again = {.fire = change_again}}};
    list_init(&t->runs);
    if (conf->url && !conf->dry) t->post = post_new(s, conf->url);
    return t;
}
void target_free(struct target *t)
{
    LIST_FOREACH(it, &t->runs)
    {
        struct run *r = LIST_ENTRY(it, struct run, link);
        if (r->ended.fd >= 0) os_sock_interest(t->shard->os, &r->ended, 0);
        run_free(r);
    }
    for (int32_t i = 0; i < t->children_n; i++) {
        timer_cancel(t->shard, &t->children[i]->again);
        free(t->children[i]);
    }
    free(t->children);
    strbuf_fini(&t->mark);
    free(t->change.text);
    if (t->shard) timer_cancel(t->shard, &t->change.again);
    if (t->post) post_free(t->post);
    free(t);
}
