#include "client/streams_inputs.h"
#include "base/grow.h"

#include <stdlib.h>

#define INPUTS_MAX 1000000 /* topics times tasks could be far more than the response's size */

typedef struct kp_streams_group_describe_response_subtopology subtopology;

static int subtopology_cmp(const void *a, const void *b)
{
    return slice_cmp(((const subtopology *)a)->subtopology_id, ((const subtopology *)b)->subtopology_id);
}

static struct slice subtopology_input(const subtopology *s, int32_t i)
{
    return i < s->source_topics_n ? s->source_topics[i]
                                  : s->repartition_source_topics[i - s->source_topics_n].name;
}

struct streams_owned *streams_inputs(struct kp_streams_group_describe_response_described_group *g, size_t *n)
{
    struct streams_owned *v = NULL;
    *n = 0;
    if (!g->topology || g->topology->subtopologies_n <= 0) return NULL;
    size_t cap = 0, subs_n = (size_t)g->topology->subtopologies_n;
    qsort(g->topology->subtopologies, subs_n, sizeof(subtopology), subtopology_cmp);
    for (int32_t m = 0; m < g->members_n; m++)
        for (int32_t i = 0; i < g->members[m].assignment.active_tasks_n; i++) {
            const struct kp_streams_group_describe_response_task_ids *ids =
                &g->members[m].assignment.active_tasks[i];
            const subtopology key = {.subtopology_id = ids->subtopology_id};
            const subtopology *s =
                bsearch(&key, g->topology->subtopologies, subs_n, sizeof key, subtopology_cmp);
            int32_t inputs = s ? s->source_topics_n + s->repartition_source_topics_n : 0;
            for (int32_t p = 0; p < ids->partitions_n; p++)
                for (int32_t k = 0; k < inputs && *n < INPUTS_MAX; k++) {
                    v = grown_z(v, *n, &cap, sizeof *v);
                    v[(*n)++] = (struct streams_owned){subtopology_input(s, k), ids->partitions[p], m};
                }
        }
    return v;
}
