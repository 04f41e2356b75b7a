/* Settings that slow down what a reassignment copies: a rate of each broker that takes part, and which
 * replicas it is for. */
#include "topics/reassign_int.h"
#include "connections/admin_calls.h"
#include "kp/describe_cluster.h"
#include "kp/list_partition_reassignments.h"

#include <stdlib.h>

#define TEXT(s) (int)(s).n, (const char *)(s).p

static const char leader_rate[] = "leader.replication.throttled.rate";
static const char follower_rate[] = "follower.replication.throttled.rate";
static const char dirs_rate[] = "replica.alter.log.dirs.io.max.bytes.per.second";
static const char leader_replicas[] = "leader.replication.throttled.replicas";
static const char follower_replicas[] = "follower.replication.throttled.replicas";

/* ---- settings ---- */
/* node CALLER_ANY_NODE: whoever decides. */
static void put_settings(struct admin *a, enum admin_resource type, struct slice resource, int32_t node,
                         const struct admin_setting *v, int n)
{
    if (admin_configure(a, type, resource, node, v, n)) reassign_die_of(a);
}

/* Kafka's brokers take their own settings only; one that is away cannot be asked, and any other says so. */
static void put_broker_settings(struct admin *a, const struct kp_describe_cluster_response *cluster,
                                int32_t id, const struct admin_setting *v, int n)
{
    bool there = false;
    for (int32_t i = 0; i < cluster->brokers_n; i++) there |= cluster->brokers[i].broker_id == id;
    put_settings(a, ADMIN_BROKER, slice_cstr(arena_printf(&a->c.arena, "%d", id)),
                 there && !a->controllers ? id : CALLER_ANY_NODE, v, n);
}

static void cluster_of(struct admin *a, struct kp_describe_cluster_response *out)
{
    if (admin_cluster(a, false, out)) reassign_die_of(a);
}

/* ---- which replicas are copied from and to ---- */
struct moving {
    struct topic_part tp; /* first, for topic_part_cmp */
    struct id_set from, to;
};
struct movings {
    struct moving *v;
    int32_t n;
};

static struct moving *moving_of(struct movings *m, struct topic_part tp)
{
    for (int32_t i = 0; i < m->n; i++)
        if (topic_part_cmp(&m->v[i], &tp) == 0) return &m->v[i];
    m->v = xrealloc(m->v, ((size_t)m->n + 1) * sizeof *m->v);
    m->v[m->n++] = (struct moving){.tp = tp};
    return &m->v[m->n - 1];
}

static void add_under_way(struct movings *m, const struct kp_list_partition_reassignments_response *r)
{
    for (int32_t t = 0; t < r->topics_n; t++)
        for (int32_t i = 0; i < r->topics[t].partitions_n; i++) {
            const struct kp_list_partition_reassignments_response_ongoing_partition_reassignment *p =
                &r->topics[t].partitions[i];
            struct moving *x = moving_of(m, (struct topic_part){r->topics[t].name, p->partition_index});
            for (int32_t k = 0; k < p->adding_replicas_n; k++) id_set_add(&x->to, p->adding_replicas[k]);
            for (int32_t k = 0; k < p->replicas_n; k++)
                if (!id_set_has(&x->to, p->replicas[k])) id_set_add(&x->from, p->replicas[k]);
        }
}

static void add_proposed(struct movings *m, const struct layout *proposed, const struct layout *current)
{
    for (int32_t i = 0; i < proposed->n; i++) {
        struct moving *x = moving_of(m, proposed->v[i].tp);
        const struct placed *now = layout_find(current, proposed->v[i].tp);
        bool moves = x->from.n > 0;
        for (int32_t k = 0; now && !moves && k < now->replicas_n; k++) id_set_add(&x->from, now->replicas[k]);
        x->to.n = 0;
        for (int32_t k = 0; k < proposed->v[i].replicas_n; k++)
            if (!id_set_has(&x->from, proposed->v[i].replicas[k]))
                id_set_add(&x->to, proposed->v[i].replicas[k]);
    }
}

/* "partition:broker,..." of a topic, in the order of that text. */
static const char *replicas_text(struct arena *a, const struct movings *m, struct slice topic, bool to)
{
    struct slice *v = NULL;
    int32_t n = 0;
    struct strbuf b;
    for (int32_t i = 0; i < m->n; i++) {
        const struct id_set *s = to ? &m->v[i].to : &m->v[i].from;
        if (!slice_eq(m->v[i].tp.topic, topic)) continue;
        v = xrealloc(v, (size_t)(n + s->n + 1) * sizeof *v);
        for (int32_t k = 0; k < s->n; k++)
            v[n++] = slice_cstr(arena_printf(a, "%d:%d", m->v[i].tp.part, s->v[k]));
    }
    if (n) qsort(v, (size_t)n, sizeof *v, slice_qsort_cmp);
    strbuf_init(&b);
    for (int32_t i = 0; i < n; i++) strbuf_printf(&b, "%s%.*s", i ? "," : "", TEXT(v[i]));
    const char *text = arena_strndup(a, strbuf_cstr(&b), b.n);
    strbuf_fini(&b);
    free(v);
    return text;
}

void throttle_moves(struct admin *a, const struct kp_list_partition_reassignments_response *under_way,
                    const struct layout *proposed, const struct layout *current, int64_t bytes_per_second)
{
    struct kp_describe_cluster_response cluster;
    struct movings m = {0};
    struct id_set brokers = {0};
    const char *rate = arena_printf(&a->c.arena, "%lld", (long long)bytes_per_second);
    add_under_way(&m, under_way);
    add_proposed(&m, proposed, current);
    cluster_of(a, &cluster);
    for (int32_t i = 0; i < m.n; i++) {
        bool told = false;
        for (int32_t k = 0; k < i; k++) told |= slice_eq(m.v[k].tp.topic, m.v[i].tp.topic);
        for (int32_t k = 0; k < m.v[i].from.n; k++) id_set_add(&brokers, m.v[i].from.v[k]);
        for (int32_t k = 0; k < m.v[i].to.n; k++) id_set_add(&brokers, m.v[i].to.v[k]);
        struct slice topic = m.v[i].tp.topic;
        if (told) continue;
        const struct admin_setting v[] = {{leader_replicas, replicas_text(&a->c.arena, &m, topic, false)},
                                          {follower_replicas, replicas_text(&a->c.arena, &m, topic, true)}};
        put_settings(a, ADMIN_TOPIC, topic, CALLER_ANY_NODE, v, 2);
    }
    const struct admin_setting v[] = {{leader_rate, rate}, {follower_rate, rate}};
    for (int32_t i = 0; i < brokers.n; i++) put_broker_settings(a, &cluster, brokers.v[i], v, 2);
    printf("The inter-broker throttle limit was set to %s B/s\n", rate);
    for (int32_t i = 0; i < m.n; i++) {
        free(m.v[i].from.v);
        free(m.v[i].to.v);
    }
    free(m.v);
    free(brokers.v);
}

void throttle_dirs(struct admin *a, const struct layout *proposed, int64_t bytes_per_second)
{
    struct kp_describe_cluster_response cluster;
    struct id_set brokers = {0};
    const char *rate = arena_printf(&a->c.arena, "%lld", (long long)bytes_per_second);
    cluster_of(a, &cluster);
    for (int32_t i = 0; i < proposed->dirs_n; i++) id_set_add(&brokers, proposed->dirs[i].broker);
    for (int32_t i = 0; i < brokers.n; i++)
        put_broker_settings(a, &cluster, brokers.v[i], &(struct admin_setting){dirs_rate, rate}, 1);
    printf("The replica-alter-dir throttle limit was set to %s B/s\n", rate);
    free(brokers.v);
}

/* Of all brokers: nobody knows any more which ones took part. */
void throttles_clear(struct admin *a, const struct layout *p)
{
    static const struct admin_setting of_broker[] = {{leader_rate, NULL},
                                                     {follower_rate, NULL},
                                                     {dirs_rate, NULL}},
                                      of_topic[] = {{leader_replicas, NULL}, {follower_replicas, NULL}};
    struct kp_describe_cluster_response cluster;
    struct id_set brokers = {0};
    struct slice *topics = xcalloc((size_t)p->n + 1, sizeof *topics);
    int32_t topics_n = 0;
    cluster_of(a, &cluster);
    for (int32_t i = 0; i < cluster.brokers_n; i++) id_set_add(&brokers, cluster.brokers[i].broker_id);
    for (int32_t i = 0; i < p->n; i++) {
        int32_t k = 0;
        for (int32_t r = 0; r < p->v[i].replicas_n; r++) id_set_add(&brokers, p->v[i].replicas[r]);
        while (k < topics_n && !slice_eq(topics[k], p->v[i].tp.topic)) k++;
        if (k == topics_n) topics[topics_n++] = p->v[i].tp.topic;
    }
    id_set_sort(&brokers);
    java_map_sort(topics, topics_n, 16);
    printf("Clearing broker-level throttles on broker%s ", brokers.n == 1 ? "" : "s");
    id_set_print(stdout, &brokers);
    printf("\n");
    for (int32_t i = 0; i < brokers.n; i++)
        put_broker_settings(a, &cluster, brokers.v[i], of_broker, (int)NELEMS(of_broker));
    printf("Clearing topic-level throttles on topic%s ", topics_n == 1 ? "" : "s");
    for (int32_t i = 0; i < topics_n; i++) printf("%s%.*s", i ? "," : "", TEXT(topics[i]));
    printf("\n");
    for (int32_t i = 0; i < topics_n; i++)
        put_settings(a, ADMIN_TOPIC, topics[i], CALLER_ANY_NODE, of_topic, (int)NELEMS(of_topic));
    free(brokers.v);
    free(topics);
}
