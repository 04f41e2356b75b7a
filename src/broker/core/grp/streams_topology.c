/* A topology is a graph of subtopologies, which repartition topics connect. Its plan follows from the source
 * topics: a repartition topic gets as many partitions as its writer's widest input, topics that are joined
 * must agree, and a subtopology has one task, and one changelog partition, for each partition of its widest
 * input. The sentences are Apache Kafka's, where it has one. */
#include "grp/streams_int.h"
#include "base/hash.h"
#include "base/xxh3.h"

#include <stdlib.h>

#define TOPICS_NAMED 3      /* in a status about missing topics */
#define MISMATCHES_NAMED 50 /* in a status about partition counts */

typedef struct kp_streams_group_topology_value_subtopology sub_spec;
typedef struct kp_streams_group_topology_value_topic_info topic_spec;
typedef struct kp_streams_group_topology_value_copartition_group join_spec;

/* For structs that begin with a name. */
static int name_cmp(const void *a, const void *b)
{
    return slice_cmp(*(const struct slice *)a, *(const struct slice *)b);
}

int32_t streams_sub_find(const struct streams_topology *t, struct slice id)
{
    size_t n = (size_t)t->spec.subtopologies_n;
    const sub_spec *s = n ? bsearch(&id, t->spec.subtopologies, n, sizeof *s, name_cmp) : NULL;
    return s ? (int32_t)(s - t->spec.subtopologies) : -1;
}

struct streams_topic *streams_topic_find(const struct streams_topology *t, struct slice name)
{
    return bsearch(&name, t->topics, t->topics_n, sizeof *t->topics, name_cmp);
}

/* ---- partition counts ---- */

/* Kafka sweeps over a Java HashMap of the subtopologies until all counts are known, and a topic's first
 * writer decides. Internal topics must suit either broker, so this is the position in such a sweep. */
static int64_t sub_position(const struct streams_topology *t, const struct streams_sub *s)
{
    uint32_t buckets = 16, h = (uint32_t)java_string_hash(s->spec->subtopology_id);
    while (buckets / 4 * 3 < (uint32_t)t->spec.subtopologies_n) buckets *= 2;
    return (int64_t)((h ^ h >> 16) & (buckets - 1)) * STREAMS_NAMES_MAX + (s - t->subs) + 1;
}

/* A topic's count became known in the turn `now`: its readers follow in this sweep or the next. */
static void topic_wake_readers(const struct streams_topology *t, const struct streams_topic *topic,
                               struct heap *turns, int64_t now)
{
    const int64_t sweep = (int64_t)1 << 32;
    for (struct streams_input *in = topic->inputs; in; in = in->next) {
        if (in->sub->turn.key) continue;
        int64_t at = now - now % sweep + sub_position(t, in->sub);
        heap_set(turns, &in->sub->turn, at < now ? at + sweep : at);
    }
}

/* Missing source topics count as one partition, so that a topology can be checked without them. */
static void plan_repartitions(struct streams_topology *t)
{
    struct heap turns;
    heap_init(&turns);
    for (int32_t i = 0; i < t->spec.subtopologies_n; i++) t->subs[i].turn = (struct heap_node){0};
    for (size_t i = 0; i < t->topics_n; i++) {
        t->topics[i].wanted = t->topics[i].fixed;
        if (t->topics[i].source || t->topics[i].fixed) topic_wake_readers(t, &t->topics[i], &turns, 0);
    }
    while (turns.n) {
        struct streams_sub *s = CONTAINER_OF(heap_first(&turns), struct streams_sub, turn);
        int64_t widest = 1;
        heap_cancel(&turns, &s->turn);
        for (int32_t i = 0; i < s->inputs_n; i++) {
            const struct streams_topic *in = s->inputs[i].topic;
            widest = max_i64(widest, in->source ? in->found : in->wanted);
        }
        for (int32_t i = 0; i < s->spec->repartition_sink_topics_n; i++) {
            struct streams_topic *out = streams_topic_find(t, s->spec->repartition_sink_topics[i]);
            if (!out || out->wanted) continue;
            out->wanted = (int32_t)widest;
            topic_wake_readers(t, out, &turns, s->turn.key);
        }
    }
    heap_fini(&turns);
}

static int32_t topic_count(const struct streams_topic *topic)
{
    return topic->found ? topic->found : topic->wanted;
}

static struct streams_topic *join_topic(const struct streams_sub *s, const join_spec *j, int32_t i)
{
    if (i < j->source_topics_n) return s->inputs[j->source_topics[i]].topic;
    return s->inputs[s->spec->source_topics_n + j->repartition_source_topics[i - j->source_topics_n]].topic;
}

/* Names the first n topics of a join. */
static void join_mismatch(struct streams_topology *t, const struct streams_sub *s, const join_spec *j,
                          int32_t n)
{
    struct streams_topic v[MISMATCHES_NAMED];
    if (n > MISMATCHES_NAMED) n = MISMATCHES_NAMED;
    for (int32_t i = 0; i < n; i++) v[i] = *join_topic(s, j, i);
    qsort(v, (size_t)n, sizeof *v, name_cmp);
    strbuf_add_cstr(&t->detail, "Following topics do not have the same number of partitions: [{");
    for (int32_t i = 0; i < n; i++)
        strbuf_printf(&t->detail, "%s%.*s=%d", i ? ", " : "", STREAMS_TEXT(v[i].name), topic_count(&v[i]));
    strbuf_add_cstr(&t->detail, "}]");
}

/* Source topics set the count; without them fixed repartition topics do, and otherwise the widest. */
static bool plan_join(struct streams_topology *t, const struct streams_sub *s, const join_spec *j)
{
    int32_t n = j->source_topics_n + j->repartition_source_topics_n, count = 0, widest = 0;
    int32_t deciders = j->source_topics_n ? j->source_topics_n : n;
    for (int32_t i = 0; i < deciders; i++) {
        const struct streams_topic *x = join_topic(s, j, i);
        if (topic_count(x) > widest) widest = topic_count(x);
        if (!x->source && !x->fixed) continue;
        if (count && count != topic_count(x)) {
            join_mismatch(t, s, j, deciders);
            return false;
        }
        count = topic_count(x);
    }
    if (!count) count = widest;
    for (int32_t i = j->source_topics_n; i < n; i++) {
        struct streams_topic *x = join_topic(s, j, i);
        if (!x->fixed) x->wanted = count;
        else if (topic_count(x) != count) {
            strbuf_printf(&t->detail,
                          "Number of partitions [%d] of repartition topic [%.*s] doesn't match number of "
                          "partitions [%d] of the source topic.",
                          topic_count(x), STREAMS_TEXT(x->name), count);
            return false;
        }
    }
    return true;
}

static bool plan_tasks(struct streams_topology *t)
{
    int64_t all = 0;
    for (int32_t i = 0; i < t->spec.subtopologies_n; i++) {
        struct streams_sub *s = &t->subs[i];
        s->tasks = 0;
        for (int32_t k = 0; k < s->inputs_n; k++) {
            int32_t n = topic_count(s->inputs[k].topic);
            if (n > s->tasks) s->tasks = n;
            all += n;
        }
        for (int32_t k = 0; k < s->spec->state_changelog_topics_n; k++)
            streams_topic_find(t, s->spec->state_changelog_topics[k].name)->wanted = s->tasks;
    }
    if (all <= STREAMS_TASKS_MAX) return true;
    strbuf_printf(&t->detail, "The topology reads %lld partitions, but the limit is %d.", (long long)all,
                  STREAMS_TASKS_MAX);
    return false;
}

static bool plan_counts(struct streams_topology *t)
{
    plan_repartitions(t);
    for (int32_t i = 0; i < t->spec.subtopologies_n; i++)
        for (int32_t k = 0; k < t->subs[i].spec->copartition_groups_n; k++)
            if (!plan_join(t, &t->subs[i], &t->subs[i].spec->copartition_groups[k])) return false;
    if (!plan_tasks(t)) return false;
    for (size_t i = 0; i < t->topics_n; i++) {
        const struct streams_topic *x = &t->topics[i];
        if (!x->internal || !x->found || x->found == x->wanted) continue;
        strbuf_printf(&t->detail,
                      "Existing topic %.*s has different number of partitions: expected %d, found %d",
                      STREAMS_TEXT(x->name), x->wanted, x->found);
        return false;
    }
    return true;
}

/* Returns whether any of these topics are missing, and names them between two texts. */
static bool plan_lacks(struct streams_topology *t, bool sources, const char *before, const char *after)
{
    int n = 0;
    for (size_t i = 0; i < t->topics_n; i++) {
        const struct streams_topic *x = &t->topics[i];
        if (x->found || x->source != sources || ++n > TOPICS_NAMED) continue;
        strbuf_printf(&t->detail, "%s%.*s", n == 1 ? before : ", ", STREAMS_TEXT(x->name));
    }
    if (n > TOPICS_NAMED) strbuf_printf(&t->detail, " and %d additional topics", n - TOPICS_NAMED);
    if (n) strbuf_add_cstr(&t->detail, after);
    return n > 0;
}

/* The hash is formed like grp_topics_hash, but includes the changelogs. */
static void plan_look(struct streams_topology *t, const struct grp_world *w)
{
    uint8_t *hashes = xcalloc(t->topics_n + 1, 8);
    size_t n = 0;
    for (size_t i = 0; i < t->topics_n; i++) {
        struct streams_topic *x = &t->topics[i];
        struct grp_topic found;
        x->found = w->by_name(w->arg, x->name, &found) ? found.partitions : 0;
        if (x->found) store_be64(hashes + 8 * n++, __builtin_bswap64((uint64_t)w->hash(w->arg, x->name)));
    }
    t->hash = n ? (int64_t)xxh3_64(hashes, 8 * n) : 0;
    free(hashes);
}

void streams_topology_plan(struct streams_topology *t, const struct grp_world *w)
{
    if (t->planned && t->version == w->version) return;
    t->planned = true;
    t->version = w->version;
    t->ready = false;
    strbuf_reset(&t->detail);
    plan_look(t, w);
    if (plan_lacks(t, true, "Source topics ", " are missing.")) t->status = STREAMS_MISSING_SOURCE_TOPICS;
    else if (!plan_counts(t)) t->status = STREAMS_INCORRECTLY_PARTITIONED_TOPICS;
    else if (plan_lacks(t, false, "Internal topics are missing: ", ""))
        t->status = STREAMS_MISSING_INTERNAL_TOPICS;
    else t->ready = true;
}

void streams_topology_missing(const struct streams_topology *t, struct arena *a, struct streams_reply *r)
{
    r->missing = arena_zalloc(a, t->topics_n, sizeof *r->missing);
    for (size_t i = 0; i < t->topics_n; i++) {
        const topic_spec *from = t->topics[i].internal;
        if (!from || t->topics[i].found) continue;
        struct kp_create_topics_request_creatable_topic *to = &r->missing[r->missing_n++];
        to->name = arena_slice_dup(a, from->name);
        to->num_partitions = t->topics[i].wanted;
        to->replication_factor = (int16_t)(from->replication_factor ? from->replication_factor : -1);
        to->configs_n = from->topic_configs_n;
        to->configs = arena_zalloc(a, (size_t)to->configs_n, sizeof *to->configs);
        for (int32_t k = 0; k < to->configs_n; k++) {
            to->configs[k].name = arena_slice_dup(a, from->topic_configs[k].key);
            to->configs[k].value = arena_slice_dup(a, from->topic_configs[k].value);
        }
    }
}

/* ---- building and checking the graph ---- */

static size_t spec_names(const struct kp_streams_group_topology_value *spec)
{
    size_t n = (size_t)spec->subtopologies_n;
    for (int32_t i = 0; i < spec->subtopologies_n; i++) {
        const sub_spec *s = &spec->subtopologies[i];
        n += (size_t)s->source_topics_n + (size_t)s->repartition_source_topics_n +
             (size_t)s->repartition_sink_topics_n + (size_t)s->state_changelog_topics_n;
    }
    return n;
}

static void topology_collect(struct streams_topology *t)
{
    struct streams_topic *v = t->topics = arena_zalloc(&t->arena, spec_names(&t->spec) + 1, sizeof *v);
    size_t n = 0;
    for (int32_t i = 0; i < t->spec.subtopologies_n; i++) {
        const sub_spec *s = &t->spec.subtopologies[i];
        for (int32_t k = 0; k < s->source_topics_n; k++) v[n++].name = s->source_topics[k];
        for (int32_t k = 0; k < s->repartition_source_topics_n; k++)
            v[n++].name = s->repartition_source_topics[k].name;
        for (int32_t k = 0; k < s->state_changelog_topics_n; k++)
            v[n++].name = s->state_changelog_topics[k].name;
    }
    qsort(v, n, sizeof *v, name_cmp);
    for (size_t i = 0; i < n; i++)
        if (!t->topics_n || !slice_eq(v[t->topics_n - 1].name, v[i].name)) v[t->topics_n++] = v[i];
}

static struct streams_topic *sub_connect(struct streams_topology *t, struct streams_sub *s, struct slice name)
{
    struct streams_topic *topic = streams_topic_find(t, name);
    s->inputs[s->inputs_n] = (struct streams_input){topic, s, topic->inputs};
    topic->inputs = &s->inputs[s->inputs_n++];
    return topic;
}

static void sub_init(struct streams_topology *t, struct streams_sub *s, const sub_spec *spec)
{
    s->spec = spec;
    s->inputs =
        arena_zalloc(&t->arena, (size_t)spec->source_topics_n + (size_t)spec->repartition_source_topics_n,
                     sizeof *s->inputs);
    for (int32_t i = 0; i < spec->source_topics_n; i++)
        sub_connect(t, s, spec->source_topics[i])->source = true;
    for (int32_t i = 0; i < spec->repartition_source_topics_n; i++) {
        struct streams_topic *x = sub_connect(t, s, spec->repartition_source_topics[i].name);
        x->repartition = true;
        x->internal = &spec->repartition_source_topics[i];
        if (x->internal->partitions) x->fixed = x->internal->partitions;
    }
    for (int32_t i = 0; i < spec->state_changelog_topics_n; i++)
        streams_topic_find(t, spec->state_changelog_topics[i].name)->internal =
            &spec->state_changelog_topics[i];
}

static bool indexes_fit(const int16_t *v, int32_t n, int32_t end)
{
    for (int32_t i = 0; i < n; i++)
        if (v[i] < 0 || v[i] >= end) return false;
    return true;
}

static void sub_check(const struct streams_sub *s, struct strbuf *why)
{
    const sub_spec *spec = s->spec;
    for (int32_t i = 0; !why->n && i < spec->state_changelog_topics_n; i++) {
        const topic_spec *x = &spec->state_changelog_topics[i];
        if (x->partitions)
            strbuf_printf(why,
                          "Changelog topic %.*s must have an undefined partition count, but it is set to %d.",
                          STREAMS_TEXT(x->name), x->partitions);
    }
    for (int32_t i = 0; !why->n && i < spec->copartition_groups_n; i++) {
        const join_spec *j = &spec->copartition_groups[i];
        if (!indexes_fit(j->source_topics, j->source_topics_n, spec->source_topics_n) ||
            !indexes_fit(j->repartition_source_topics, j->repartition_source_topics_n,
                         spec->repartition_source_topics_n))
            strbuf_printf(why,
                          "A copartition group of subtopology %.*s refers to a topic that it does not read.",
                          STREAMS_TEXT(spec->subtopology_id));
    }
    if (why->n) return;
    if (!s->turn.key && spec->repartition_sink_topics_n)
        strbuf_add_cstr(why,
                        "Failed to compute number of partitions for all repartition topics. There may be "
                        "loops in the topology that cannot be resolved.");
    else if (!s->inputs_n)
        strbuf_printf(why, "No source topics found for subtopology %.*s", STREAMS_TEXT(spec->subtopology_id));
}

static void topology_check(struct streams_topology *t, struct strbuf *why)
{
    plan_repartitions(t);
    if (t->spec.epoch < 0) strbuf_add_cstr(why, "Topology epoch must be non-negative.");
    for (int32_t i = 0; !why->n && i < t->spec.subtopologies_n; i++) {
        const sub_spec *s = &t->spec.subtopologies[i];
        if (i && name_cmp(s - 1, s) == 0)
            strbuf_printf(why, "Subtopology %.*s is defined twice.", STREAMS_TEXT(s->subtopology_id));
        else sub_check(&t->subs[i], why);
    }
    for (size_t i = 0; !why->n && i < t->topics_n; i++) {
        const struct streams_topic *x = &t->topics[i];
        if (x->fixed < 0)
            strbuf_printf(why, "Repartition topic %.*s has a negative partition count.",
                          STREAMS_TEXT(x->name));
        else if (x->repartition && !x->wanted)
            strbuf_add_cstr(why,
                            "Failed to compute number of partitions for all repartition topics, because a "
                            "repartition source topic is never used as a sink topic.");
    }
}

/* Copies spec by encoding and decoding it. Returns false if it is too large. */
static bool topology_copy(struct streams_topology *t, struct kp_streams_group_topology_value *spec)
{
    struct kp_writer w;
    if (spec_names(spec) > STREAMS_NAMES_MAX) return false;
    if (spec->subtopologies_n)
        qsort(spec->subtopologies, (size_t)spec->subtopologies_n, sizeof(sub_spec), name_cmp);
    kp_writer_init(&w, 512);
    kp_streams_group_topology_value_write(&w, 0, spec);
    if (w.n <= STREAMS_TOPOLOGY_BYTES_MAX) t->bytes = arena_slice_dup(&t->arena, kp_writer_slice(&w));
    kp_writer_fini(&w);
    if (!t->bytes.p) return false;
    struct kp_reader r = kp_reader_of(t->bytes);
    return kp_streams_group_topology_value_read(&r, &t->arena, 0, &t->spec) == 0;
}

struct streams_topology *streams_topology_new(struct kp_streams_group_topology_value *spec,
                                              struct strbuf *why)
{
    struct streams_topology *t = xcalloc(1, sizeof *t);
    arena_init(&t->arena);
    strbuf_init(&t->detail);
    strbuf_reset(why);
    if (topology_copy(t, spec)) {
        topology_collect(t);
        t->subs = arena_zalloc(&t->arena, (size_t)t->spec.subtopologies_n, sizeof *t->subs);
        for (int32_t i = 0; i < t->spec.subtopologies_n; i++)
            sub_init(t, &t->subs[i], &t->spec.subtopologies[i]);
        topology_check(t, why);
    } else
        strbuf_printf(why, "The topology has more than %d subtopologies and topics, or more than %d bytes.",
                      STREAMS_NAMES_MAX, STREAMS_TOPOLOGY_BYTES_MAX);
    if (!why->n) return t;
    streams_topology_free(t);
    return NULL;
}

void streams_topology_free(struct streams_topology *t)
{
    if (!t) return;
    arena_fini(&t->arena);
    strbuf_fini(&t->detail);
    free(t);
}

/* ---- from a request's types to the record's ---- */

static topic_spec *topics_from(struct arena *a, const struct kp_streams_group_heartbeat_request_topic_info *q,
                               int32_t n)
{
    topic_spec *v = arena_zalloc(a, (size_t)n, sizeof *v);
    for (int32_t i = 0; i < n; i++) {
        v[i] = (topic_spec){q[i].name, q[i].partitions, q[i].replication_factor, NULL, q[i].topic_configs_n};
        v[i].topic_configs = arena_zalloc(a, (size_t)q[i].topic_configs_n, sizeof *v->topic_configs);
        for (int32_t k = 0; k < q[i].topic_configs_n; k++) {
            v[i].topic_configs[k].key = q[i].topic_configs[k].key;
            v[i].topic_configs[k].value = q[i].topic_configs[k].value;
        }
    }
    return v;
}

static sub_spec sub_from(struct arena *a, const struct kp_streams_group_heartbeat_request_subtopology *q)
{
    join_spec *joins = arena_zalloc(a, (size_t)q->copartition_groups_n, sizeof *joins);
    for (int32_t i = 0; i < q->copartition_groups_n; i++) {
        const struct kp_streams_group_heartbeat_request_copartition_group *j = &q->copartition_groups[i];
        joins[i] = (join_spec){.source_topics = j->source_topics,
                               .source_topics_n = j->source_topics_n,
                               .repartition_source_topics = j->repartition_source_topics,
                               .repartition_source_topics_n = j->repartition_source_topics_n};
    }
    return (sub_spec){
        .subtopology_id = q->subtopology_id,
        .source_topics = q->source_topics,
        .source_topics_n = q->source_topics_n,
        .state_changelog_topics = topics_from(a, q->state_changelog_topics, q->state_changelog_topics_n),
        .state_changelog_topics_n = q->state_changelog_topics_n,
        .repartition_sink_topics = q->repartition_sink_topics,
        .repartition_sink_topics_n = q->repartition_sink_topics_n,
        .repartition_source_topics =
            topics_from(a, q->repartition_source_topics, q->repartition_source_topics_n),
        .repartition_source_topics_n = q->repartition_source_topics_n,
        .copartition_groups = joins,
        .copartition_groups_n = q->copartition_groups_n,
    };
}

struct streams_topology *streams_topology_from(const struct kp_streams_group_heartbeat_request_topology *q,
                                               struct strbuf *why)
{
    struct kp_streams_group_topology_value spec = {.epoch = q->epoch, .subtopologies_n = q->subtopologies_n};
    struct arena a;
    arena_init(&a);
    spec.subtopologies = arena_zalloc(&a, (size_t)q->subtopologies_n, sizeof(sub_spec));
    for (int32_t i = 0; i < q->subtopologies_n; i++)
        spec.subtopologies[i] = sub_from(&a, &q->subtopologies[i]);
    struct streams_topology *t = streams_topology_new(&spec, why);
    arena_fini(&a);
    return t;
}
