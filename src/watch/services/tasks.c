/* A task is one run of a consumer's command, with all its processes. The target decides when it starts and
 * ends.
 *
 *   task_start -> RUNNING --task_draining--> STOPPING --task_ended--> STOPPED, and forgotten after 100 others
 *
 * The tasks of a service share one file of output, LOGS/ecs/SERVICE/tasks.events, in the format of events.h.
 * A full file replaces the previous one, so a service uses at most twice TASKS_FILE_BYTES_MAX. The pipe of a
 * task that prints too much is not read for the rest of the second, which slows only that task. */
#include "services/services_int.h"
#include "base/grow.h"
#include "os/child.h"
#include "services/events.h"

#include <stdio.h>
#include <stdlib.h>

#define STOPPED_MAX 100
#define PORT_TRIES 100
#define PIECE_BYTES 8192
#define LAST_PIECES_MAX 128 /* more than a pipe holds; a process that the task left behind may write on */
#define LINE_BYTES_MAX 16384
#define SECOND_BYTES_MAX (1 << 20)

/* ---- output ---- */
static int log_open(struct service *v, bool rotate)
{
    struct strbuf path = {0}, old = {0};
    struct os_stat st;
    if (v->log_fd >= 0) os_close(NULL, v->log_fd);
    v->log_fd = -1;
    strbuf_printf(&path, "%s/ecs/%s", v->all->logs, v->name);
    int rc = os_mkdir_p(NULL, path.s);
    strbuf_add_cstr(&path, "/" TASKS_FILE);
    strbuf_printf(&old, "%s.1", path.s);
    if (rc == 0 && rotate) rc = os_rename(NULL, path.s, old.s);
    if (rc == 0) v->log_fd = os_open(NULL, path.s, OS_WRITE | OS_CREATE | OS_APPEND);
    if (rc == 0) rc = v->log_fd < 0 ? v->log_fd : os_fstat(NULL, v->log_fd, &st);
    v->log_bytes = rc ? 0 : st.size;
    strbuf_fini(&path);
    strbuf_fini(&old);
    return rc;
}
static void log_write(struct service *v, const struct strbuf *lines)
{
    if (!lines->n) return;
    int rc = v->log_fd < 0 || v->log_failed ? log_open(v, false) : 0;
    if (rc == 0 && v->log_bytes + (int64_t)lines->n > TASKS_FILE_BYTES_MAX) rc = log_open(v, true);
    if (rc == 0) rc = os_pwrite(NULL, v->log_fd, lines->s, lines->n, 0);
    v->log_bytes += (int64_t)lines->n;
    if (rc && !v->log_failed)
        service_event(v, LOG_ERROR, "the output of its tasks is being dropped: %s cannot be written: %s",
                      v->all->logs, os_why());
    v->log_failed = rc != 0;
}
static void event_add(struct task *t, struct slice message, struct strbuf *lines)
{
    struct service *v = t->service;
    v->log_key = max_i64(services_now_ms(v->all) * EVENT_KEYS_PER_MS, v->log_key + 1);
    strbuf_printf(lines, "%lld ecs/%s/%s ", (long long)v->log_key, v->name, t->id);
    strbuf_add_slice(lines, message);
    strbuf_add_char(lines, '\n');
}
static void task_note(struct task *t, const char *what, int number)
{
    struct strbuf lines = {0};
    char text[100];
    snprintf(text, sizeof text, "[moldau] consumer %d %s %d", t->number, what, number);
    event_add(t, slice_cstr(text), &lines);
    log_write(t->service, &lines);
    strbuf_fini(&lines);
}
/* Stores one piece of output, and returns what os_child_read does. */
static ssize_t output_read(struct task *t)
{
    char piece[PIECE_BYTES];
    struct strbuf lines = {0};
    ssize_t n = os_child_read(&(struct os_child){.out_fd = t->pipe.fd}, piece, sizeof piece);
    for (ssize_t i = 0; i < n; i++) {
        bool full = t->line.n >= LINE_BYTES_MAX;
        if (t->line.n && (piece[i] == '\n' || full)) {
            event_add(t, strbuf_slice(&t->line), &lines);
            strbuf_reset(&t->line);
        }
        if (piece[i] != '\n') strbuf_add_char(&t->line, piece[i]);
    }
    log_write(t->service, &lines);
    t->second_bytes += max_size(lines.n, n > 0 ? (size_t)n : 0);
    strbuf_fini(&lines);
    return n;
}
static void output_close(struct task *t)
{
    struct shard *s = t->service->all->shard;
    struct strbuf lines = {0};
    if (t->line.n) event_add(t, strbuf_slice(&t->line), &lines);
    log_write(t->service, &lines);
    strbuf_fini(&lines);
    strbuf_fini(&t->line);
    strbuf_init(&t->line);
    timer_cancel(s, &t->resume);
    /* A child between fork and exec shares the pipe, so closing alone would leave it in the poll set. */
    os_sock_interest(s->os, &t->pipe, 0);
    os_sock_close(s->os, &t->pipe);
}
static void output_resume(struct timer *timer, struct shard *s)
{
    os_sock_interest(s->os, &CONTAINER_OF(timer, struct task, resume)->pipe, OS_READABLE);
}
static void output_ready(struct os_sock *sock, unsigned events, void *owner)
{
    struct task *t = CONTAINER_OF(sock, struct task, pipe);
    struct shard *s = t->service->all->shard;
    int64_t now = os_mono_ms(s->os);
    (void)events, (void)owner;
    if (t->pipe.fd < 0) return;
    if (now - t->second_ms >= 1000) {
        t->second_ms = now;
        t->second_bytes = 0;
    }
    ssize_t n = output_read(t);
    if (n <= 0 && n != ERR_BUSY) output_close(t);
    if (n <= 0 || t->second_bytes < SECOND_BYTES_MAX) return;
    os_sock_interest(s->os, sock, 0);
    timer_set_ms(s, &t->resume, t->second_ms + 1000 - now);
    if (!t->flood_told)
        service_event(t->service, LOG_WARN,
                      "task %s floods its log: it is slowed to %d MiB a second, and the service's oldest "
                      "output is deleted",
                      t->id, SECOND_BYTES_MAX >> 20);
    t->flood_told = true;
}

/* ---- the target's owner ---- */
static struct task *task_of_process(const struct service *v, int pid)
{
    int i = v->tasks_n - 1;
    while (v->tasks[i]->pid != pid || v->tasks[i]->stopped_ms) i--;
    return v->tasks[i];
}
int32_t tasks_running(const struct service *v)
{
    int32_t n = 0;
    for (int i = 0; i < v->tasks_n; i++) n += !v->tasks[i]->stopping_ms;
    return n;
}
static void tasks_forget_oldest(struct service *v)
{
    int i = 0, stopped = 0;
    for (int k = 0; k < v->tasks_n; k++) stopped += v->tasks[k]->stopped_ms != 0;
    if (stopped < STOPPED_MAX) return;
    while (!v->tasks[i]->stopped_ms) i++;
    free(v->tasks[i]);
    memmove(v->tasks + i, v->tasks + i + 1, (size_t)(--v->tasks_n - i) * sizeof(struct task *));
}
static bool port_is_given(const struct services *s, uint16_t port)
{
    for (const struct service *v = s->v; v < s->v + s->n; v++)
        for (int i = 0; i < v->tasks_n; i++)
            if (v->tasks[i]->port == port && !v->tasks[i]->stopped_ms) return true;
    return false;
}
/* A port looks free until its task listens on it. Returns 0 if there is none. os_free_port would leave
 * the port in TIME_WAIT, where a task could bind it only with SO_REUSEADDR. */
static uint16_t port_choose(const struct services *s)
{
    for (int i = 0; i < PORT_TRIES; i++) {
        uint16_t port;
        int fd = os_listen_plain("127.0.0.1", 0, &port);
        if (fd < 0) return 0;
        os_close(NULL, fd);
        if (!port_is_given(s, port)) return port;
    }
    return 0;
}
static int task_start(void *arg, int32_t number, struct os_child *process, char *const env[])
{
    struct service *v = arg;
    struct launch launch;
    uint16_t port = 0;
    if (v->conf->task.port_variable && (port = port_choose(v->all)) == 0) return ERR_IO;
    launch_init(&launch, v, env, port);
    int fd, rc = os_child_start_captured(process, launch.argv, launch.env, &fd);
    launch_fini(&launch);
    if (rc) return rc;

    struct task *t = xcalloc(1, sizeof *t);
    *t = (struct task){.service = v,
                       .number = number,
                       .pid = process->pid,
                       .port = port,
                       .started_ms = services_now_ms(v->all),
                       .pipe = {.fd = -1, .ready = output_ready},
                       .resume = {.fire = output_resume}};
    services_new_id(v->all, t->id);
    rc = os_sock_attach(v->all->shard->os, &t->pipe, fd, OS_READABLE);
    ASSERT(rc == 0);
    tasks_forget_oldest(v);
    v->tasks = grown(v->tasks, v->tasks_n, &v->tasks_cap, sizeof(struct task *));
    v->tasks[v->tasks_n++] = t;
    task_note(t, "started as process", t->pid);
    service_settle(v);
    return 0;
}
static void task_stopping(struct task *t, const char *code, const char *reason)
{
    t->stopping_ms = services_now_ms(t->service->all);
    if (t->stop_code) return; /* StopTask has given its own */
    t->stop_code = code;
    snprintf(t->stop_reason, sizeof t->stop_reason, "%s", reason);
}
static void task_draining(void *arg, int pid, bool exited)
{
    struct task *t = task_of_process(arg, pid);
    t->exited = exited;
    if (exited) task_stopping(t, "EssentialContainerExited", "The consumer exited by itself");
    else task_stopping(t, "ServiceSchedulerInitiated", "The service needs fewer tasks");
}
static void task_lingering(void *arg, int pid)
{
    service_event(arg, LOG_WARN,
                  "task %s: other processes have outlived its first one, and no further task gets its "
                  "number until they exit; set signal to group to stop them",
                  task_of_process(arg, pid)->id);
}
static void task_ended(void *arg, int pid, int code)
{
    struct service *v = arg;
    struct task *t = task_of_process(v, pid);
    for (int i = 0; i < LAST_PIECES_MAX && t->pipe.fd >= 0 && output_read(t) > 0;) i++;
    output_close(t);
    task_note(t, "exited with code", code);
    t->code = code;
    t->stopped_ms = services_now_ms(v->all);
    if (t->exited)
        service_event(v, LOG_WARN, "task %s exited with code %d; its output is in the log group /ecs/%s",
                      t->id, code, v->name);
    service_settle(v);
}

void tasks_init(struct service *v)
{
    v->owner = (struct target_owner){task_start, task_draining, task_lingering, task_ended, v};
    v->log_fd = -1;
    if (log_open(v, false)) /* so that the log group exists before the first task */
        logline(LOG_WARN, v->name, "%s cannot be written: %s", v->all->logs, os_why());
}
void tasks_fini(struct service *v)
{
    for (int i = 0; i < v->tasks_n; i++) free(v->tasks[i]);
    free(v->tasks);
    if (v->log_fd >= 0) os_close(NULL, v->log_fd);
}
