/* A process for each record: its value on standard input, the rest in the environment.
 *
 *   exits 0                                                 -> done
 *   exits 65 (EX_DATAERR)                                   -> dead: no other attempt
 *   exits otherwise, dies, or is ended after its time limit -> tried again, in its place in the order
 *   fails while standard output cannot be written           -> the listener stops, and the record stays
 *   exits 75 (EX_TEMPFAIL)                                  -> the record waits, and loses no attempt
 *   cannot be started, also by a shell (126, 127)           -> the record waits until it can */
#include "listeners/listen_int.h"
#include "connections/rk_tool.h"
#include "os/blocking.h"
#include "os/child.h"
#include "os/whole.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#define EXIT_DEAD 65 /* EX_DATAERR of <sysexits.h> */
#define EXIT_WAIT 75 /* EX_TEMPFAIL */

extern char **environ;

struct worker {
    struct os_child child;
    struct listen_stderr errors;
    struct task *task; /* NULL: the place is free */
    int64_t starts_ms; /* its program could not be started, and is tried again then; 0: it runs */
    int64_t ends_ms;   /* when it is ended; -1: never */
    bool told_to_end;
};
struct exec {
    struct listener *l;
    struct worker *workers;
    int64_t tell_ms; /* when it may be said again that the program cannot be started */
};

/* ---- a handler's environment ---- */
void listen_env_init(struct listen_env *e)
{
    *e = (struct listen_env){0};
    for (char **v = environ; *v; v++)
        if (strncmp(*v, "MOLDAU_", 7) != 0 || strncmp(*v, "MOLDAU_HANDLER_", 15) == 0) {
            e->v = xrealloc(e->v, (size_t)(e->n + 2) * sizeof *e->v);
            e->v[e->n++] = xstrdup(*v);
            e->v[e->n] = NULL;
        }
}

void listen_env_add(struct listen_env *e, const char *name, const void *p, size_t n)
{
    size_t name_n = strlen(name);
    char *s = xmalloc(name_n + n + 2);
    memcpy(s, name, name_n);
    s[name_n] = '=';
    if (n) memcpy(s + name_n + 1, p, n);
    s[name_n + 1 + n] = 0;
    e->v = xrealloc(e->v, (size_t)(e->n + 2) * sizeof *e->v);
    e->v[e->n++] = s;
    e->v[e->n] = NULL;
}

static void env_int(struct listen_env *e, const char *name, int64_t v)
{
    char text[24];
    listen_env_add(e, name, text, (size_t)snprintf(text, sizeof text, "%lld", (long long)v));
}

/* For bytes that a variable cannot hold. */
static void env_base64(struct listen_env *e, const char *name, const void *p, size_t n)
{
    struct strbuf quoted = {0};
    strbuf_add_base64(&quoted, slice_of(p, n));
    listen_env_add(e, name, quoted.s + 1, quoted.n - 2);
    strbuf_fini(&quoted);
}

/* MOLDAU_HEADER_ and the header's name, in which all but letters and digits are underscores. */
static void env_headers(struct listen_env *e, const struct moldau_record *m)
{
    for (size_t i = 0; i < m->headers_n; i++) {
        const char *name = m->headers[i].name;
        const void *value = m->headers[i].value;
        size_t n = m->headers[i].value_n;
        struct strbuf full;
        strbuf_init(&full);
        bool binary = value && memchr(value, 0, n);
        strbuf_add_cstr(&full, binary ? "MOLDAU_BASE64_HEADER_" : "MOLDAU_HEADER_");
        for (const char *c = name; *c; c++) {
            char x = isalnum((unsigned char)*c) ? *c : '_';
            strbuf_add(&full, &x, 1);
        }
        if (binary) env_base64(e, strbuf_cstr(&full), value, n);
        else if (value) listen_env_add(e, strbuf_cstr(&full), value, n);
        strbuf_fini(&full);
    }
}

static void env_remove(struct listen_env *e, const char *prefix)
{
    int kept_n = 0;
    for (int i = 0; i < e->n; i++)
        if (strncmp(e->v[i], prefix, strlen(prefix)) == 0) free(e->v[i]);
        else e->v[kept_n++] = e->v[i];
    e->n = kept_n;
    e->v[e->n] = NULL;
}

/* OpenTelemetry's names. The record's context replaces the whole of the listener's own. */
static void env_trace(struct listen_env *e, const struct moldau_record *m)
{
    const struct listen_trace trace = listen_trace_of(m);
    if (!trace.parent.n) return;
    env_remove(e, "TRACEPARENT=");
    env_remove(e, "TRACESTATE=");
    listen_env_add(e, "TRACEPARENT", trace.parent.p, trace.parent.n);
    if (trace.state.n) listen_env_add(e, "TRACESTATE", trace.state.p, trace.state.n);
}

static void env_of(struct listen_env *e, const struct task *t)
{
    const struct moldau_record shown = listen_shown(t), *m = &shown;
    listen_env_init(e);
    listen_env_add(e, "MOLDAU_TOPIC", m->topic, strlen(m->topic));
    env_int(e, "MOLDAU_PARTITION", m->partition);
    env_int(e, "MOLDAU_OFFSET", m->offset);
    env_int(e, "MOLDAU_TIMESTAMP", m->timestamp_ms);
    env_int(e, "MOLDAU_ATTEMPT", t->attempt);
    if (m->key && !memchr(m->key, 0, m->key_n)) listen_env_add(e, "MOLDAU_KEY", m->key, m->key_n);
    else if (m->key) env_base64(e, "MOLDAU_KEY_BASE64", m->key, m->key_n);
    if (!m->value) listen_env_add(e, "MOLDAU_TOMBSTONE", "1", 1);
    env_headers(e, m);
    env_trace(e, m);
}

void listen_env_fini(struct listen_env *e)
{
    for (int i = 0; i < e->n; i++) free(e->v[i]);
    free(e->v);
}

/* ---- workers ---- */
static struct worker *free_worker(struct exec *x)
{
    for (int i = 0; i < x->l->workers_n; i++)
        if (!x->workers[i].task) return &x->workers[i];
    return NULL;
}

/* No record is to blame for that. */
static void start_later(struct exec *x, struct worker *w, const char *what, const char *why)
{
    int64_t now = os_now_mono_ms();
    w->child = (struct os_child){.pid = -1, .pid_fd = -1, .in_fd = -1, .out_fd = -1};
    w->ends_ms = -1;
    w->starts_ms = now + LISTEN_START_PAUSE_MS;
    if (now < x->tell_ms) return;
    x->tell_ms = now + LISTEN_TELL_MS;
    rk_say("ERROR", "%s %.200s: %s; retrying every second while records wait", what, x->l->argv[0], why);
}

static void start(struct exec *x, struct worker *w)
{
    struct listener *l = x->l;
    struct listen_env e;
    env_of(&e, w->task);
    w->errors = (struct listen_stderr){.fd = -1};
    const struct moldau_record shown = listen_shown(w->task);
    int rc = os_child_start_fed(&w->child, l->argv, e.v, slice_of(shown.value, shown.value_n), &w->errors.fd);
    bool too_large = rc && errno == E2BIG;
    listen_env_fini(&e);
    w->starts_ms = 0;
    w->told_to_end = false;
    w->ends_ms = l->timeout_ms < 0 ? -1 : os_now_mono_ms() + l->timeout_ms;
    if (too_large) {
        struct task *t = w->task;
        w->task = NULL;
        task_done(t, LISTEN_DEAD, "its key or headers are too large for the handler's environment");
    } else if (rc) start_later(x, w, "cannot run", os_why());
}

static void begin(void *state, struct task *t)
{
    struct exec *x = state;
    struct worker *w = free_worker(x);
    ASSERT(w); /* the core begins no more than there are places */
    w->task = t;
    start(x, w);
}

/* Hands back a task whose program could not be started. It begins again unless its partition is leaving. */
static void start_again(struct exec *x, struct worker *w, int64_t now)
{
    struct task *t = w->task;
    if (!t || !w->starts_ms || (!x->l->stopping && now < w->starts_ms)) return;
    w->task = NULL;
    w->starts_ms = 0;
    task_done(t, LISTEN_AGAIN, NULL);
}

/* Every further record would fail in the same way, and become a dead letter. */
static void stop_without_output(struct listener *l)
{
    if (!l->failed)
        rk_say("ERROR", "a handler failed, and standard output cannot be written; stopping, so that its "
                        "record is redelivered");
    l->stopping = true;
    l->failed = true;
    runtime_stop(l->runtime);
}

static void reap(struct exec *x, struct worker *w)
{
    struct task *t = w->task;
    bool timed_out = w->told_to_end;
    int status = os_child_ended(&w->child);
    char why[160];
    listen_stderr_note(&w->errors, t);
    listen_stderr_end(x->l, &w->errors);
    if ((LISTEN_NOT_STARTED(status) || status == EXIT_WAIT) && !timed_out) {
        snprintf(why, sizeof why, "its exit code is %d", status);
        start_later(x, w, status == EXIT_WAIT ? "an outage is reported by" : "cannot run", why);
        return;
    }
    t->status = status;
    w->task = NULL;
    if (status == 0 && !timed_out) {
        task_done(t, LISTEN_OK, NULL);
        return;
    }
    bool hopeless = status == 128 + SIGPIPE || task_is_last_attempt(t);
    if (hopeless && status != EXIT_DEAD && !timed_out && os_output_is_lost(fileno(stdout))) {
        stop_without_output(x->l);
        task_done(t, LISTEN_AGAIN, NULL);
        return;
    }
    if (timed_out) snprintf(why, sizeof why, "the handler timed out");
    else if (status > 128) snprintf(why, sizeof why, "the handler was killed by signal %d", status - 128);
    else snprintf(why, sizeof why, "the handler's exit code is %d", status);
    task_done(t, status == EXIT_DEAD && !timed_out ? LISTEN_DEAD : LISTEN_RETRY, why);
}

/* Those whose time is over: asked first, then made to. */
static void end_late(struct exec *x, int64_t now)
{
    for (int i = 0; i < x->l->workers_n; i++) {
        struct worker *w = &x->workers[i];
        if (!w->task || w->ends_ms < 0 || now < w->ends_ms) continue;
        os_child_signal(&w->child, w->told_to_end ? SIGKILL : SIGTERM);
        w->told_to_end = true;
        w->ends_ms = now + LISTEN_KILL_AFTER_MS;
    }
}

static int fds(void *state, struct pollfd *v)
{
    const struct exec *x = state;
    for (int i = 0; i < x->l->workers_n; i++) {
        const struct worker *w = &x->workers[i];
        v[2 * i] = (struct pollfd){.fd = w->task ? w->child.pid_fd : -1, .events = POLLIN};
        v[2 * i + 1] = (struct pollfd){.fd = w->task ? w->errors.fd : -1, .events = POLLIN};
    }
    return 2 * x->l->workers_n;
}

static void ready(void *state, const struct pollfd *v)
{
    struct exec *x = state;
    for (int i = 0; i < x->l->workers_n; i++) {
        struct worker *w = &x->workers[i];
        if (v[2 * i + 1].revents && w->task) listen_stderr_read(&w->errors);
        if (v[2 * i].revents && w->task) reap(x, w);
        start_again(x, w, os_now_mono_ms());
    }
    end_late(x, os_now_mono_ms());
}

static int64_t due_ms(const void *state)
{
    const struct exec *x = state;
    int64_t due = INT64_MAX;
    for (int i = 0; i < x->l->workers_n; i++) {
        const struct worker *w = &x->workers[i];
        if (w->task && w->starts_ms) due = min_i64(due, w->starts_ms);
        else if (w->task && w->ends_ms >= 0) due = min_i64(due, w->ends_ms);
    }
    return due;
}

static void kill_all(void *state)
{
    struct exec *x = state;
    for (int i = 0; i < x->l->workers_n; i++)
        if (x->workers[i].task && !x->workers[i].starts_ms) os_child_signal(&x->workers[i].child, SIGKILL);
}

static void *open_exec(struct listener *l)
{
    struct exec *x = xcalloc(1, sizeof *x);
    x->l = l;
    x->workers = xcalloc((size_t)l->workers_n, sizeof *x->workers);
    return x;
}

static void close_exec(void *state)
{
    struct exec *x = state;
    free(x->workers);
    free(x);
}

const struct handlers listen_exec = {open_exec, begin, fds, ready, due_ms, kill_all, close_exec};
