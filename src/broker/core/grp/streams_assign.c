/* The sticky task assignor. A member has a claim to each task that it ran, had as a standby, or has state of
 * on its disk, in that order. Claims are granted while the member has room, and the remaining tasks go to the
 * least loaded members. This runs for active tasks first, then for standbys.
 *
 * 1. Every task is active on one member, and the members' numbers of active tasks differ by at most one.
 * 2. No process has two copies of a task.
 * 3. A task with a changelog has as many standbys as were asked for, or as there are other processes. */
#include "grp/streams_int.h"

#include <stdlib.h>

struct process {
    struct heap_node node; /* in the assignor's heap */
    struct heap workers;   /* by load */
    size_t load;
};
struct worker {
    struct heap_node node;
    struct streams_seat *seat;
    struct process *process;
};
struct job { /* a task and its copies, of which the first is active */
    int32_t sub, partition;
    struct process **copies;
    size_t copies_n, copies_wanted;
};
struct claim {
    struct job *job;
    struct worker *worker;
    enum streams_role role; /* STREAMS_WARMUP: it only has state */
    int64_t offset;
};
struct assignor {
    struct arena arena;
    const struct streams_topology *topology;
    struct worker *workers;
    struct process *processes;
    struct heap idlest; /* processes */
    struct job *jobs, **jobs_of_sub;
    struct claim *claims;
    size_t workers_n, processes_n, jobs_n, copies_n, claims_n;
};

/* By the load of its idlest member, and then by its average load. */
static void process_rank(struct assignor *x, struct process *p)
{
    int64_t average = (int64_t)(p->load * 1024 / p->workers.n);
    heap_set(&x->idlest, &p->node, (heap_first_key(&p->workers) << 32) + average);
}

static int worker_cmp(const void *pa, const void *pb)
{
    const struct worker *a = pa, *b = pb;
    int order = slice_cmp(a->seat->process, b->seat->process);
    return order ? order : (a->seat > b->seat) - (a->seat < b->seat);
}

static void assignor_workers(struct assignor *x, struct streams_seat *seats)
{
    x->workers = arena_zalloc(&x->arena, x->workers_n, sizeof *x->workers);
    x->processes = arena_zalloc(&x->arena, x->workers_n, sizeof *x->processes);
    for (size_t i = 0; i < x->workers_n; i++) x->workers[i].seat = &seats[i];
    qsort(x->workers, x->workers_n, sizeof *x->workers, worker_cmp);
    for (size_t i = 0; i < x->workers_n; i++) {
        struct worker *w = &x->workers[i];
        if (!i || !slice_eq(w->seat->process, w[-1].seat->process))
            heap_init(&x->processes[x->processes_n++].workers);
        w->process = &x->processes[x->processes_n - 1];
        heap_set(&w->process->workers, &w->node, 0);
        process_rank(x, w->process);
    }
}

static void assignor_jobs(struct assignor *x, size_t standbys)
{
    const struct streams_topology *t = x->topology;
    for (int32_t s = 0; s < t->spec.subtopologies_n; s++) x->jobs_n += (size_t)t->subs[s].tasks;
    struct job *j = x->jobs = arena_zalloc(&x->arena, x->jobs_n, sizeof *j);
    x->jobs_of_sub = arena_zalloc(&x->arena, (size_t)t->spec.subtopologies_n, sizeof(struct job *));
    for (int32_t s = 0; s < t->spec.subtopologies_n; s++) {
        size_t copies =
            t->subs[s].spec->state_changelog_topics_n ? min_size(standbys + 1, x->processes_n) : 1;
        x->jobs_of_sub[s] = j;
        x->copies_n += copies * (size_t)t->subs[s].tasks;
        for (int32_t p = 0; p < t->subs[s].tasks; p++)
            *j++ = (struct job){s, p, arena_zalloc(&x->arena, copies, sizeof(struct process *)), 0, copies};
    }
}

/* Partitions come before subtopologies, so that a member with too many tasks keeps some of each kind. */
static int claim_cmp(const void *pa, const void *pb)
{
    const struct claim *a = pa, *b = pb;
    if (a->role != b->role) return a->role < b->role ? -1 : 1;
    if (a->job->partition != b->job->partition) return a->job->partition < b->job->partition ? -1 : 1;
    if (a->job != b->job) return a->job < b->job ? -1 : 1;
    if (a->offset != b->offset) return a->offset > b->offset ? -1 : 1;
    return (a->worker > b->worker) - (a->worker < b->worker);
}

static void claim_add(struct assignor *x, struct worker *w, const struct streams_task *task,
                      enum streams_role role)
{
    if (task->partition < 0 || task->partition >= x->topology->subs[task->sub].tasks) return;
    const struct streams_task *state = streams_tasks_find(w->seat->offsets, STREAMS_ACTIVE, task);
    x->claims[x->claims_n++] =
        (struct claim){&x->jobs_of_sub[task->sub][task->partition], w, role, state ? state->offset : 0};
}

static void assignor_claims(struct assignor *x)
{
    size_t n = 1;
    for (size_t i = 0; i < x->workers_n; i++)
        n += x->workers[i].seat->before->n + x->workers[i].seat->offsets->n;
    x->claims = arena_zalloc(&x->arena, n, sizeof *x->claims);
    for (size_t i = 0; i < x->workers_n; i++) {
        struct worker *w = &x->workers[i];
        const struct streams_tasks *before = w->seat->before, *offsets = w->seat->offsets;
        for (size_t k = 0; k < before->n; k++) claim_add(x, w, &before->v[k], before->v[k].role);
        for (size_t k = 0; k < offsets->n; k++) claim_add(x, w, &offsets->v[k], STREAMS_WARMUP);
    }
    qsort(x->claims, x->claims_n, sizeof *x->claims, claim_cmp);
}

static void job_give(struct assignor *x, struct job *j, struct worker *w)
{
    enum streams_role role = j->copies_n ? STREAMS_STANDBY : STREAMS_ACTIVE;
    streams_tasks_add(&w->seat->after,
                      (struct streams_task){.role = role, .sub = j->sub, .partition = j->partition});
    j->copies[j->copies_n++] = w->process;
    w->process->load++;
    heap_set(&w->process->workers, &w->node, (int64_t)w->seat->after.n);
    process_rank(x, w->process);
}

static void job_give_to_idlest(struct assignor *x, struct job *j)
{
    size_t taken = j->copies_n;
    for (size_t i = 0; i < taken; i++) heap_cancel(&x->idlest, &j->copies[i]->node);
    struct process *p = CONTAINER_OF(heap_first(&x->idlest), struct process, node);
    job_give(x, j, CONTAINER_OF(heap_first(&p->workers), struct worker, node));
    for (size_t i = 0; i < taken; i++) process_rank(x, j->copies[i]);
}

static void assign_active(struct assignor *x)
{
    size_t share = x->jobs_n / x->workers_n, spare = x->jobs_n % x->workers_n;
    for (size_t i = 0; i < x->claims_n; i++) {
        const struct claim *c = &x->claims[i];
        size_t load = c->worker->seat->after.n;
        if (c->job->copies_n || load >= share + (spare > 0)) continue;
        spare -= load == share;
        job_give(x, c->job, c->worker);
    }
    for (size_t i = 0; i < x->jobs_n; i++)
        if (!x->jobs[i].copies_n) job_give_to_idlest(x, &x->jobs[i]);
}

static void assign_standbys(struct assignor *x)
{
    size_t share = (x->copies_n + x->workers_n - 1) / x->workers_n;
    for (size_t i = 0; i < x->claims_n; i++) {
        const struct claim *c = &x->claims[i];
        bool fits = c->job->copies_n < c->job->copies_wanted && c->worker->seat->after.n < share;
        for (size_t k = 0; fits && k < c->job->copies_n; k++) fits = c->job->copies[k] != c->worker->process;
        if (fits) job_give(x, c->job, c->worker);
    }
    for (size_t i = 0; i < x->jobs_n; i++)
        while (x->jobs[i].copies_n < x->jobs[i].copies_wanted) job_give_to_idlest(x, &x->jobs[i]);
}

void streams_assign(const struct streams_topology *t, int32_t standbys, struct streams_seat *seats, size_t n)
{
    struct assignor x = {.topology = t, .workers_n = n};
    ASSERT(t->ready);
    ASSERT(n > 0);
    arena_init(&x.arena);
    heap_init(&x.idlest);
    assignor_workers(&x, seats);
    assignor_jobs(&x, (size_t)max_i64(standbys, 0));
    assignor_claims(&x);
    assign_active(&x);
    assign_standbys(&x);
    for (size_t i = 0; i < n; i++) streams_tasks_sort(&seats[i].after);
    for (size_t i = 0; i < x.processes_n; i++) heap_fini(&x.processes[i].workers);
    heap_fini(&x.idlest);
    arena_fini(&x.arena);
}
