/* The commands that move replicas. They may run for hours, so they outlive their request; a cluster has one
 * at a time.
 *
 *   moving_admit (loop) --> moving_audit (worker) --> moving_start (loop) --> RUNNING
 *   RUNNING --it exits: moving_upkeep--> its outcome is audited on the pool
 *
 * When the console stops, the command is interrupted, and cancels its unfinished moves. */
#include "console/editing.h"
#include "base/text.h"
#include "os/child.h"

#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#define OUTPUT_BYTES_MAX 16384

struct moving {
    struct cluster *cluster;
    struct ask *origin; /* stands for the request that began the command; NULL: none runs */
    struct os_child child;
    int code;
    bool interrupted;
    json_t *command; /* of the last one */
    struct strbuf output;
};

static bool is_action(struct ask *a, const char *name)
{
    return strcmp(ask_text(a, "action", ""), name) == 0;
}

static void command_build(struct command_line *c, struct ask *a)
{
    bool replicas = is_action(a, "change-replicas"), drain = is_action(a, "drain");
    command_line_init(c, a, replicas ? "topics" : drain ? "drain" : "balance");
    if (replicas) {
        command_line_words(c, "--alter");
        command_line_factor(c, ROLE_ADMINISTER);
    } else if (drain) command_line_drained(c);
    else if (!is_action(a, "balance")) ask_fail(a, 400, "there is no such action");
    if (!replicas) command_line_words(c, "--execute");
    with_throttle(c);
}

/* ---- the running command ---- */
/* Returns true at the output's end, which is the command's. */
static bool output_read(struct moving *m)
{
    char piece[4096];
    ssize_t n;
    while ((n = os_child_read(&m->child, piece, sizeof piece)) > 0) {
        strbuf_add(&m->output, piece, (size_t)n);
        if (m->output.n <= OUTPUT_BYTES_MAX) continue;
        struct strbuf rest = {0};
        struct slice tail = slice_of(m->output.s + m->output.n - OUTPUT_BYTES_MAX / 2, OUTPUT_BYTES_MAX / 2);
        (void)text_take_until(&tail, '\n');
        strbuf_add_slice(&rest, tail);
        strbuf_fini(&m->output);
        m->output = rest;
    }
    return n != ERR_BUSY;
}

static void outcome_audit(struct os_job *j)
{
    audit_changed(CONTAINER_OF(j, struct ask, job), "");
}

static void outcome_audited(struct os_job *j, void *owner)
{
    struct ask *a = CONTAINER_OF(j, struct ask, job);
    (void)owner;
    a->console->background--;
    json_decref(a->body);
    strbuf_fini(&a->why);
    arena_fini(&a->arena);
    free(a);
}

/* The outcome of an ask whose response has gone. */
static struct ask *origin_new(const struct ask *a)
{
    struct ask *origin = xcalloc(1, sizeof *origin);
    *origin = (struct ask){.job = {.run = outcome_audit, .done = outcome_audited},
                           .console = a->console,
                           .cluster = a->cluster,
                           .person = a->person,
                           .body = json_deep_copy(a->body)};
    a->console->background++;
    return origin;
}

static void moving_interrupt(struct moving *m)
{
    if (m->origin && !m->interrupted)
        os_child_signal(&m->child, SIGTERM); /* a second one would end it at once */
    m->interrupted = true;
}

void moving_upkeep(struct moving *m)
{
    if (!m->origin) return;
    if (atomic_load(&m->cluster->console->stopping)) moving_interrupt(m);
    if (!output_read(m)) return;
    m->code = os_child_ended(&m->child);
    if (m->code) ask_fail(m->origin, 422, "%s ended with code %d", json_string_value(m->command), m->code);
    os_submit(m->cluster->console->shard.os, &m->origin->job);
    m->origin = NULL;
}

/* ---- requests ---- */
void moving_read(struct ask *a)
{
    struct moving *m = a->cluster->moving;
    if (!ask_needs(a, ROLE_SEE, "")) return;
    moving_upkeep(m);
    ask_put(a, "{s:O?, s:b, s:o, s:o}", "command", m->command, "running", m->origin != NULL, "code",
            json_of_count(m->origin || !m->command ? -1 : m->code), "output",
            json_of_text(slice_cstr(strbuf_cstr(&m->output))));
}

void moving_admit(struct ask *a)
{
    struct moving *m = a->cluster->moving;
    moving_upkeep(m);
    a->moving_pid = m->origin ? m->child.pid : 0;
}

void moving_audit(struct ask *a)
{
    struct command_line c;
    if (!ask_needs(a, ROLE_ADMINISTER, "")) return;
    if (is_action(a, "stop-moving")) {
        if (!a->moving_pid) ask_fail(a, 409, "the command has ended");
        if (audit_change(a, arena_printf(&a->arena, "kill %d", a->moving_pid))) audit_changed(a, "");
        return;
    }
    command_build(&c, a);
    if (a->moving_pid) ask_fail(a, 409, "replicas are being moved already; wait for that, or stop it");
    (void)!audit_change(a, command_line_show(&c)); /* moving_start follows unless the ask has failed */
}

void moving_start(struct ask *a)
{
    struct moving *m = a->cluster->moving;
    struct command_line c;
    if (ask_flag(a, "preview")) return;
    if (is_action(a, "stop-moving")) {
        if (m->child.pid == a->moving_pid) moving_interrupt(m);
        return;
    }
    struct ask *origin = origin_new(a);
    int output_fd = -1;
    command_build(&c, a);
    if (m->origin) ask_fail(a, 409, "replicas are being moved already; wait for that, or stop it");
    else if (os_child_start_captured(&m->child, c.argv, environ, &output_fd))
        ask_fail(a, 500, "the command cannot be started: %s", os_why());
    if (a->status) {
        ask_fail(origin, a->status, "%s", strbuf_cstr(&a->why));
        os_submit(a->console->shard.os, &origin->job);
        return;
    }
    m->child.out_fd = output_fd;
    m->origin = origin;
    m->interrupted = false;
    json_decref(m->command);
    m->command = json_of_text(slice_cstr(command_line_show(&c)));
    strbuf_reset(&m->output);
}

struct moving *moving_new(struct cluster *c)
{
    struct moving *m = xcalloc(1, sizeof *m);
    m->cluster = c;
    return m;
}

void moving_free(struct moving *m)
{
    json_decref(m->command);
    strbuf_fini(&m->output);
    free(m);
}
