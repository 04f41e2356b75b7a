/* StreamsGroupDescribe. The description goes to another shard, so it copies everything. */
#include "grp/streams_int.h"

#include <stdlib.h>

typedef struct kp_streams_group_describe_response_described_group described_group;
typedef struct kp_streams_group_describe_response_topic_info described_topic;
typedef struct kp_streams_group_describe_response_task_offset described_offset;

/* For structs that begin with a name. */
static int name_cmp(const void *a, const void *b)
{
    return slice_cmp(*(const struct slice *)a, *(const struct slice *)b);
}

static struct slice *describe_names(struct arena *a, const struct slice *names, int32_t n)
{
    struct slice *v = arena_zalloc(a, (size_t)n + 1, sizeof *v);
    for (int32_t i = 0; i < n; i++) v[i] = arena_slice_dup(a, names[i]);
    qsort(v, (size_t)n, sizeof *v, name_cmp);
    return v;
}

static described_topic *describe_topics(struct arena *a, const struct streams_topology *t,
                                        const struct kp_streams_group_topology_value_topic_info *from,
                                        int32_t n)
{
    described_topic *v = arena_zalloc(a, (size_t)n + 1, sizeof *v);
    for (int32_t i = 0; i < n; i++) {
        v[i].name = arena_slice_dup(a, from[i].name);
        v[i].partitions = t->ready ? streams_topic_find(t, from[i].name)->wanted : from[i].partitions;
        v[i].replication_factor = from[i].replication_factor;
        v[i].topic_configs_n = from[i].topic_configs_n;
        v[i].topic_configs = arena_zalloc(a, (size_t)from[i].topic_configs_n, sizeof *v->topic_configs);
        for (int32_t k = 0; k < from[i].topic_configs_n; k++) {
            v[i].topic_configs[k].key = arena_slice_dup(a, from[i].topic_configs[k].key);
            v[i].topic_configs[k].value = arena_slice_dup(a, from[i].topic_configs[k].value);
        }
    }
    qsort(v, (size_t)n, sizeof *v, name_cmp);
    return v;
}

static void describe_topology(struct arena *a, const struct streams_topology *t,
                              struct kp_streams_group_describe_response_topology *to)
{
    to->epoch = t->spec.epoch;
    to->subtopologies_n = t->spec.subtopologies_n;
    to->subtopologies = arena_zalloc(a, (size_t)to->subtopologies_n, sizeof *to->subtopologies);
    for (int32_t i = 0; i < to->subtopologies_n; i++) {
        const struct kp_streams_group_topology_value_subtopology *s = t->subs[i].spec;
        to->subtopologies[i] = (struct kp_streams_group_describe_response_subtopology){
            .subtopology_id = arena_slice_dup(a, s->subtopology_id),
            .source_topics = describe_names(a, s->source_topics, s->source_topics_n),
            .source_topics_n = s->source_topics_n,
            .repartition_sink_topics =
                describe_names(a, s->repartition_sink_topics, s->repartition_sink_topics_n),
            .repartition_sink_topics_n = s->repartition_sink_topics_n,
            .state_changelog_topics =
                describe_topics(a, t, s->state_changelog_topics, s->state_changelog_topics_n),
            .state_changelog_topics_n = s->state_changelog_topics_n,
            .repartition_source_topics =
                describe_topics(a, t, s->repartition_source_topics, s->repartition_source_topics_n),
            .repartition_source_topics_n = s->repartition_source_topics_n,
        };
    }
}

static described_offset *describe_offsets(struct arena *a, const struct streams_topology *t,
                                          const struct streams_tasks *s, int32_t *n)
{
    described_offset *v = arena_zalloc(a, s->n, sizeof *v);
    for (size_t i = 0; i < s->n; i++)
        v[i] = (described_offset){arena_slice_dup(a, t->subs[s->v[i].sub].spec->subtopology_id),
                                  s->v[i].partition, s->v[i].offset};
    *n = (int32_t)s->n;
    return v;
}

static void describe_tasks(struct arena *a, const struct streams_topology *t, const struct streams_tasks *s,
                           struct kp_streams_group_describe_response_assignment *to)
{
    STREAMS_LIST_FILL(to->active_tasks, a, t, s, STREAMS_ACTIVE);
    STREAMS_LIST_FILL(to->standby_tasks, a, t, s, STREAMS_STANDBY);
}

static void describe_member(struct arena *a, const struct streams_topology *t, const struct streams_member *m,
                            struct kp_streams_group_describe_response_member *to)
{
    to->member_id = arena_slice_dup(a, m->id);
    to->member_epoch = m->epoch;
    to->instance_id = arena_slice_dup(a, m->meta.instance_id);
    to->rack_id = arena_slice_dup(a, m->meta.rack_id);
    to->client_id = arena_slice_dup(a, m->meta.client_id);
    to->client_host = arena_slice_dup(a, m->meta.client_host);
    to->topology_epoch = m->meta.topology_epoch;
    to->process_id = arena_slice_dup(a, m->meta.process_id);
    if (m->meta.user_endpoint) {
        to->user_endpoint = arena_alloc(a, sizeof *to->user_endpoint);
        to->user_endpoint->host = arena_slice_dup(a, m->meta.user_endpoint->host);
        to->user_endpoint->port = m->meta.user_endpoint->port;
    }
    to->client_tags_n = m->meta.client_tags_n;
    to->client_tags = arena_zalloc(a, (size_t)to->client_tags_n, sizeof *to->client_tags);
    for (int32_t i = 0; i < to->client_tags_n; i++) {
        to->client_tags[i].key = arena_slice_dup(a, m->meta.client_tags[i].key);
        to->client_tags[i].value = arena_slice_dup(a, m->meta.client_tags[i].value);
    }
    to->task_offsets = describe_offsets(a, t, &m->offsets, &to->task_offsets_n);
    to->task_end_offsets = describe_offsets(a, t, &m->end_offsets, &to->task_end_offsets_n);
    describe_tasks(a, t, &m->assigned, &to->assignment);
    describe_tasks(a, t, &m->target, &to->target_assignment);
}

static void *describe_refusal(struct arena *a, const void *in, int16_t error)
{
    described_group *to = arena_alloc(a, sizeof *to);
    kp_streams_group_describe_response_described_group_init(to);
    to->group_id = arena_slice_dup(a, *(const struct slice *)in);
    to->error_code = error;
    return to;
}

static void describe_handle(struct grp_ctx *c)
{
    struct grp_waiter *w = c->ev->waiter;
    struct arena *a = w->arena;
    described_group *to = describe_refusal(a, w->in, KERR_NONE);
    struct grp_group *g = grp_find(c->s, to->group_id);
    const struct streams_group *k = streams_of(g);
    if (!k) {
        to->error_code = KERR_GROUP_ID_NOT_FOUND;
        to->error_message = slice_cstr(arena_printf(a, "Group %.*s %s.", STREAMS_TEXT(to->group_id),
                                                    g ? "is not a streams group" : "not found"));
        grp_reply(c, w, to);
        return;
    }
    to->group_state = slice_cstr(streams_kind.state(g));
    to->group_epoch = k->epoch;
    to->assignment_epoch = k->assignment_epoch;
    to->assignor_name = slice_cstr("sticky");
    to->topology = arena_zalloc(a, 1, sizeof *to->topology);
    if (k->topology) {
        if (!k->topology->planned) streams_topology_plan(k->topology, c->ev->world);
        describe_topology(a, k->topology, to->topology);
        to->members = arena_zalloc(a, k->by_id.n, sizeof *to->members);
        LIST_FOREACH(l, &k->members)
        describe_member(a, k->topology, LIST_ENTRY(l, struct streams_member, in_group),
                        &to->members[to->members_n++]);
    }
    grp_reply(c, w, to);
}

const struct grp_api streams_describe_api = {describe_handle, describe_refusal};
