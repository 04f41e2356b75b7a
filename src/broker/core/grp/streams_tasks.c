/* Sets of tasks. */
#include "grp/streams_int.h"
#include "base/grow.h"

#include <stdlib.h>

static int task_cmp(const void *pa, const void *pb)
{
    const struct streams_task *a = pa, *b = pb;
    if (a->role != b->role) return a->role < b->role ? -1 : 1;
    if (a->sub != b->sub) return a->sub < b->sub ? -1 : 1;
    return (a->partition > b->partition) - (a->partition < b->partition);
}

void streams_tasks_add(struct streams_tasks *s, struct streams_task task)
{
    s->v = grown_z(s->v, s->n, &s->cap, sizeof *s->v);
    s->v[s->n++] = task;
}

/* Tasks of an unknown subtopology are left out. */
void streams_tasks_add_all(struct streams_tasks *s, enum streams_role role, int32_t sub,
                           const int32_t *partitions, int32_t n)
{
    for (int32_t i = 0; sub >= 0 && i < n; i++)
        streams_tasks_add(s, (struct streams_task){.role = role, .sub = sub, .partition = partitions[i]});
}

const struct streams_task *streams_tasks_sort(struct streams_tasks *s)
{
    const struct streams_task *twice = NULL;
    size_t kept = 0;
    if (s->n) qsort(s->v, s->n, sizeof *s->v, task_cmp);
    for (size_t i = 0; i < s->n; i++)
        if (kept && task_cmp(&s->v[kept - 1], &s->v[i]) == 0) twice = &s->v[kept - 1];
        else s->v[kept++] = s->v[i];
    s->n = kept;
    return twice;
}

void streams_tasks_clear(struct streams_tasks *s)
{
    free(s->v);
    *s = (struct streams_tasks){0};
}

const struct streams_task *streams_tasks_find(const struct streams_tasks *s, enum streams_role role,
                                              const struct streams_task *task)
{
    const struct streams_task key = {.role = role, .sub = task->sub, .partition = task->partition};
    return s->n ? bsearch(&key, s->v, s->n, sizeof key, task_cmp) : NULL;
}

size_t streams_tasks_common(const struct streams_tasks *a, const struct streams_tasks *b)
{
    size_t n = 0;
    for (size_t i = 0, k = 0; i < a->n && k < b->n;) {
        int order = task_cmp(&a->v[i], &b->v[k]);
        n += order == 0;
        i += order <= 0;
        k += order >= 0;
    }
    return n;
}

bool streams_tasks_equal(const struct streams_tasks *a, const struct streams_tasks *b)
{
    return a->n == b->n && streams_tasks_common(a, b) == a->n;
}

struct streams_run *streams_runs(struct arena *a, const struct streams_topology *t,
                                 const struct streams_tasks *s, enum streams_role role, int32_t *n)
{
    struct streams_run *runs = arena_zalloc(a, min_size(s->n, (size_t)t->spec.subtopologies_n), sizeof *runs);
    *n = 0;
    for (size_t i = 0, end = 0; i < s->n; i = end) {
        while (end < s->n && s->v[end].role == s->v[i].role && s->v[end].sub == s->v[i].sub) end++;
        if (s->v[i].role != role) continue;
        struct streams_run *r = &runs[(*n)++];
        r->sub = s->v[i].sub;
        r->id = arena_slice_dup(a, t->subs[r->sub].spec->subtopology_id);
        r->partitions = arena_zalloc(a, end - i, sizeof *r->partitions);
        r->epochs = arena_zalloc(a, end - i, sizeof *r->epochs);
        for (size_t k = i; k < end; k++) {
            r->partitions[r->n] = s->v[k].partition;
            r->epochs[r->n++] = s->v[k].epoch;
        }
    }
    return runs;
}
