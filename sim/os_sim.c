/* Loops, mailboxes and the pool of simulated machines.
 *
 * A loop runs one turn when it has something to do; which loop is next, how long a message, a job or a byte
 * takes, and how much a socket accepts (wire.c) are drawn from the seed. Order is kept where the real world
 * keeps it: messages between two loops, bytes of a connection. */
#include "world.h"
#include "sim_int.h"
#include "os/lookup.h"
#include "shard/shard.h"

#include <stdio.h>
#include <stdlib.h>

/* ---- clock, entropy ---- */
int64_t os_wall_ms(struct os *os)
{
    const struct machine *m = os ? os->machine : world.machine;
    return SIM_EPOCH_MS + world.now_ns / SIM_MS + world.wall_offset_ms + (m ? m->wall_offset_ms : 0);
}
int64_t os_boot_wall_ms(void)
{
    return os_wall_ms(NULL);
}
int64_t os_mono_ns(struct os *os)
{
    return os ? os->mono_ns : world.now_ns;
}
/* No work takes time here. */
int64_t os_exact_ns(struct os *os)
{
    return os_mono_ns(os);
}
void os_entropy(struct os *os, void *p, size_t n)
{
    (void)os;
    for (size_t i = 0; i < n; i++) ((uint8_t *)p)[i] = (uint8_t)world_below(256);
}
int os_cpu_count(void)
{
    return 2;
}
int64_t os_resident_bytes(void)
{
    return 0;
}
struct os_usage os_process_usage(void)
{
    return (struct os_usage){0};
}
int os_open_files(void)
{
    return 0;
}
void os_tune_heap(void) {}
void os_yield(void) {}
void os_exit(int code)
{
    (void)code;
    ASSERT(world.may_exit);
    longjmp(world.exit_to, 1);
}
void os_write_stderr(const char *p, size_t n)
{
    if (world.line) world.line(p, n);
    if (!world.verbose) return;
    if (world.turned && world.machine) fprintf(stderr, "%-5s ", world.machine->name); /* which of many */
    fwrite(p, 1, n, stderr);
}

/* ---- messages ---- */
bool sim_os_has(const struct os *os, const struct os_msg *m)
{
    const struct os_msg *q = os->inbox;
    while (q && q != m) q = q->next;
    return q != NULL;
}
void os_post(struct os *from, struct os *to, struct os_msg *m)
{
    int i = 0;
    while (i < from->out_n && from->out[i].to != to) i++;
    if (i == from->out_n) {
        ASSERT(i < LOOPS_MAX);
        from->out[from->out_n++] = (struct chain){.to = to, .tail = NULL};
    }
    struct chain *c = &from->out[i];
    ASSERT(!sim_os_has(to, m));
    for (const struct os_msg *q = c->tail ? c->head : NULL; q; q = q->next) ASSERT(q != m);
    m->next = NULL;
    if (c->tail) c->tail->next = m;
    else c->head = m;
    c->tail = m;
}
static void deliver(struct os *to, struct os_msg *head, struct os_msg *tail)
{
    if (to->inbox_tail) to->inbox_tail->next = head;
    else to->inbox = head;
    to->inbox_tail = tail;
}
void os_post_any(struct os *to, struct os_msg *m)
{
    ASSERT(!sim_os_has(to, m));
    m->next = NULL;
    deliver(to, m, m);
}
static void drain(struct os *os, void *owner)
{
    struct os_msg *last = os->inbox_tail; /* what comes meanwhile is for the next turn */
    os->cut = false;
    while (last && !os->cut) {
        struct os_msg *m = os->inbox;
        if (!(os->inbox = m->next)) os->inbox_tail = NULL;
        if (m == last) last = NULL;
        m->run(m, owner);
        /* Also while a deadline is due: it then comes before the messages that are left. */
        if (world_below(os->due_ns <= world.now_ns ? 3 : 32) == 0) os->cut = true;
    }
}
static void flush(struct os *os, bool may_visit)
{
    for (int i = 0; i < os->out_n; i++) {
        struct chain c = os->out[i];
        if (!c.head) continue;
        os->out[i].head = os->out[i].tail = NULL;
        deliver(c.to, c.head, c.tail);
        if (!may_visit || c.to == os || !c.to->visit || world_below(2)) continue;
        /* As on Linux: the sender runs the sleeping receiver's messages. */
        c.to->mono_ns = world.now_ns;
        drain(c.to, c.to->visit_owner);
        c.to->due_ns = c.to->visit(c.to->visit_owner);
        flush(c.to, false);
    }
}
void os_flush_posts(struct os *os)
{
    flush(os, true);
}
void os_on_visit(struct os *os, int64_t (*visit)(void *owner), void *owner)
{
    os->visit = visit;
    os->visit_owner = owner;
}

/* ---- pool ---- */
static void job_home(struct os_msg *m, void *owner)
{
    struct os_job *j = CONTAINER_OF(m, struct os_job, msg);
    j->done(j, owner);
}
static void job_run(void *arg, uint64_t tag)
{
    struct os_job *j = arg;
    struct machine *m = machine_of_life(tag);
    if (!m) return; /* the process died with its job */
    if (m->paused_until_ns > world.now_ns) { /* a pause may be ended early */
        world_at(min_i64(m->paused_until_ns, world.now_ns + SIM_S), job_run, arg, tag);
        return;
    }
    world.machine = m;
    j->run(j);
    world_trace(2, (uint64_t)j->home->id);
    j->msg.run = job_home;
    os_post_any(j->home, &j->msg);
}
static void job_due(void *arg, uint64_t tag)
{
    const struct machine *m = machine_of_life(tag);
    if (m && (arg == world.held_job || m->stalled_until_ns > world.now_ns))
        world_at(world.now_ns + SIM_S, job_due, arg, tag);
    else job_run(arg, tag);
}
static int64_t job_ns(void)
{
    return 1000 + (int64_t)world_below(world_below(20) ? 3 * SIM_MS : 200 * SIM_MS);
}
void os_submit(struct os *os, struct os_job *j)
{
    j->home = os;
    int64_t takes = job_ns();
    if (os->machine->slow_until_ns > world.now_ns) takes += (int64_t)world_below(2 * SIM_S);
    /* Beside the calls to a store, this stalls long background syncs and removals, as a slow disk would. */
    if (j->lengthy && !j->durability && world.stall_ns) takes += world.stall_ns();
    world_at(world.now_ns + takes, job_due, j, os->machine->life);
}
/* The times are glibc's with two name servers. Unlike on Linux, no result is kept for the next lookup. */
void os_submit_lookup(struct os *os, struct os_job *j)
{
    const struct machine *m = os->machine;
    int64_t takes = job_ns();
    if (m->no_names_until_ns > world.now_ns) takes += world_below(2) ? 20 * SIM_S : 0;
    else if (m->slow_names_until_ns > world.now_ns) takes += 5 * SIM_S;
    j->home = os;
    world_at(world.now_ns + takes, job_run, j, m->life);
}

/* ---- loops ---- */
bool sim_os_ready(struct os *os)
{
    if (os->inbox || os->due_ns <= world.now_ns) return true;
    for (int i = 0; i < os->out_n; i++)
        if (os->out[i].head) return true;
    return wires_ready(os);
}
void os_cut_turn(struct os *os)
{
    os->cut = true;
}
void os_turn(struct os *os, int64_t deadline_ns, void *owner)
{
    (void)deadline_ns;
    os_flush_posts(os);
    os->mono_ns = world.now_ns;
    os->cut = false;
    wires_turn(os, owner);
    drain(os, owner);
}
struct os *sim_os_new(struct machine *m, int id)
{
    struct os *os = xcalloc(1, sizeof *os);
    os->machine = m;
    os->id = id;
    os->mono_ns = world.now_ns;
    return os;
}

/* File by file: what a single call does in the real world. */
struct sync_walk {
    struct os *os;
    const char *dir;
};
static int sync_entry(void *arg, const char *name, bool is_dir)
{
    const struct sync_walk *x = arg;
    char path[4200];
    snprintf(path, sizeof path, "%s/%s", x->dir, name);
    if (is_dir) return os_sync_tree(x->os, path);
    int fd = os_open(x->os, path, OS_WRITE);
    if (fd < 0) return fd;
    int rc = os_fdatasync(x->os, fd);
    os_close(x->os, fd);
    return rc;
}
int os_sync_tree(struct os *os, const char *path)
{
    struct sync_walk x = {os, path};
    int rc = os_list_dir(os, path, sync_entry, &x);
    return rc ? rc : os_fsync_dir(os, path);
}
