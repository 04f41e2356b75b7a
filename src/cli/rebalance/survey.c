/* Reads what the planner needs from a cluster: brokers, replicas, sizes, moves under way and settings. */
#include "rebalance/rebalance_int.h"
#include "kp/describe_cluster.h"
#include "kp/describe_configs.h"
#include "kp/describe_log_dirs.h"
#include "kp/list_partition_reassignments.h"
#include "options/values.h"
#include "output/id_set.h"

#include <stdlib.h>

#define FENCED_VERSION 2      /* of DescribeCluster */
#define CORDONS_VERSION 5     /* of DescribeLogDirs */
#define BYTES_MAX (1ll << 56) /* larger sizes are not believed, so that sums cannot overflow */
#define PARTITION_BYTES_MAX (1ll << 46)

static int id_cmp(const void *pa, const void *pb)
{
    int32_t a = *(const int32_t *)pa, b = *(const int32_t *)pb;
    return (a > b) - (a < b);
}

static int broker_cmp(const void *key, const void *element)
{
    return id_cmp(key, &((const struct balance_broker *)element)->id);
}

int32_t survey_broker(const struct survey *s, int32_t id)
{
    const struct balance_broker *v = s->cluster.brokers;
    const struct balance_broker *b = bsearch(&id, v, (size_t)s->cluster.brokers_n, sizeof *v, broker_cmp);
    return b ? (int32_t)(b - v) : -1;
}

static int partition_cmp(const void *pa, const void *pb)
{
    const struct balance_partition *a = pa, *b = pb;
    int order = slice_cmp(a->topic, b->topic);
    return order ? order : (a->index > b->index) - (a->index < b->index);
}

int32_t survey_partition(const struct survey *s, struct slice topic, int32_t index)
{
    const struct balance_partition key = {.topic = topic, .index = index}, *v = s->cluster.partitions;
    const struct balance_partition *p =
        bsearch(&key, v, (size_t)s->cluster.partitions_n, sizeof *v, partition_cmp);
    return p ? (int32_t)(p - v) : -1;
}

int32_t survey_dir(const struct survey *s, int32_t broker, struct slice path)
{
    for (int32_t i = 0; i < s->cluster.brokers[broker].dirs_n; i++)
        if (slice_eq(s->brokers[broker].paths[i], path)) return i;
    return -1;
}

/* ---- brokers and partitions ---- */
/* A broker that is down appears in the cluster's description only since Kafka 4.0, and one that was
 * unregistered never does. So the replicas name brokers too. */
static void brokers_read(struct survey *s, const struct kp_describe_cluster_response *c, bool lists_fenced,
                         const struct kp_metadata_response *m)
{
    struct id_set ids = {0};
    for (int32_t i = 0; i < c->brokers_n; i++) id_set_add(&ids, c->brokers[i].broker_id);
    for (const struct kp_metadata_response_topic *t = m->topics; t < m->topics + m->topics_n; t++)
        for (int32_t i = 0; i < t->partitions_n; i++)
            for (int32_t k = 0; k < t->partitions[i].replica_nodes_n; k++)
                id_set_add(&ids, t->partitions[i].replica_nodes[k]);
    if (ids.n) qsort(ids.v, (size_t)ids.n, sizeof *ids.v, id_cmp);
    s->cluster.brokers_n = ids.n;
    s->cluster.brokers = arena_zalloc(&s->arena, (size_t)ids.n + 1, sizeof *s->cluster.brokers);
    s->brokers = arena_zalloc(&s->arena, (size_t)ids.n, sizeof *s->brokers);
    for (int32_t i = 0; i < ids.n; i++) {
        s->cluster.brokers[i].id = ids.v[i];
        s->cluster.brokers[i].state = lists_fenced ? BALANCE_CORDONED : BALANCE_DOWN;
        s->brokers[i].registered = !lists_fenced;
    }
    for (int32_t i = 0; i < c->brokers_n; i++) {
        int32_t b = survey_broker(s, c->brokers[i].broker_id);
        s->brokers[b] = (struct survey_broker){.live = !c->brokers[i].is_fenced, .registered = true};
        s->cluster.brokers[b].rack = arena_slice_dup(&s->arena, c->brokers[i].rack);
        s->cluster.brokers[b].state = s->brokers[b].live ? BALANCE_OPEN : BALANCE_DOWN;
    }
    free(ids.v);
}

static bool ids_contain(const int32_t *v, int32_t n, int32_t id)
{
    for (int32_t i = 0; i < n; i++)
        if (v[i] == id) return true;
    return false;
}

static void partition_read(struct survey *s, struct slice topic,
                           const struct kp_metadata_response_partition *in)
{
    struct balance_partition *p = &s->cluster.partitions[s->cluster.partitions_n++];
    *p =
        (struct balance_partition){.topic = topic, .index = in->partition_index, .pinned = in->leader_id < 0};
    p->replicas = arena_zalloc(&s->arena, (size_t)in->replica_nodes_n, sizeof *p->replicas);
    for (int32_t k = 0; k < in->replica_nodes_n; k++) {
        int32_t id = in->replica_nodes[k], broker = survey_broker(s, id);
        if (balance_find(p->replicas, p->replicas_n, broker)) continue;
        p->replicas[p->replicas_n++] =
            (struct balance_replica){broker, -1, ids_contain(in->isr_nodes, in->isr_nodes_n, id)};
    }
    p->wanted_n = p->replicas_n;
}

static void partitions_read(struct survey *s, const struct kp_metadata_response *m)
{
    const struct kp_metadata_response_topic *t, *end = m->topics + m->topics_n;
    size_t n = 1;
    for (t = m->topics; t < end; t++) n += (size_t)t->partitions_n;
    s->cluster.partitions = arena_zalloc(&s->arena, n, sizeof *s->cluster.partitions);
    s->partitions = arena_zalloc(&s->arena, n, sizeof *s->partitions);
    for (t = m->topics; t < end; t++) {
        struct slice name = arena_slice_dup(&s->arena, t->name);
        for (int32_t i = 0; i < t->partitions_n; i++)
            if (t->partitions[i].replica_nodes_n > 0) partition_read(s, name, &t->partitions[i]);
    }
    qsort(s->cluster.partitions, (size_t)s->cluster.partitions_n, sizeof *s->cluster.partitions,
          partition_cmp);
    for (t = m->topics; t < end; t++)
        for (int32_t i = 0; i < t->partitions_n; i++) {
            int32_t p = survey_partition(s, t->name, t->partitions[i].partition_index);
            if (p < 0) continue;
            s->partitions[p].leader = survey_broker(s, t->partitions[i].leader_id);
            s->partitions[p].min_isr = MIN_ISR_UNKNOWN;
        }
}

/* ---- moves under way ---- */
static void partition_moving(struct survey *s, int32_t partition)
{
    struct survey_partition *p = &s->partitions[partition];
    size_t n = (size_t)s->cluster.partitions[partition].replicas_n;
    if (p->arriving) return;
    p->arriving = arena_zalloc(&s->arena, n, sizeof *p->arriving);
    p->departing = arena_zalloc(&s->arena, n, sizeof *p->departing);
    s->cluster.partitions[partition].pinned = true;
    s->moving_n++;
}

static void
reassignment_read(struct survey *s, int32_t partition,
                  const struct kp_list_partition_reassignments_response_ongoing_partition_reassignment *r)
{
    struct balance_partition *p = &s->cluster.partitions[partition];
    struct survey_partition *more = &s->partitions[partition];
    int32_t kept = 0;
    if (more->arriving) return;
    partition_moving(s, partition);
    for (int32_t k = 0; k < p->replicas_n; k++) {
        int32_t id = s->cluster.brokers[p->replicas[k].broker].id;
        if (ids_contain(r->adding_replicas, r->adding_replicas_n, id))
            more->arriving[more->arriving_n++] = p->replicas[k];
        if (ids_contain(r->removing_replicas, r->removing_replicas_n, id) && (kept || k + 1 < p->replicas_n))
            more->departing[more->departing_n++] = p->replicas[k];
        else p->replicas[kept++] = p->replicas[k];
    }
    p->replicas_n = p->wanted_n = kept;
}

/* ---- log directories ---- */
int survey_log_dirs(struct admin *a, int32_t id, struct kp_describe_log_dirs_response *out)
{
    struct kp_describe_log_dirs_request q;
    kp_describe_log_dirs_request_init(&q);
    q.topics_n = -1;
    q.with_warnings = true;
    strbuf_reset(&a->why);
    int rc = caller_call(&a->c, id, KP_API_DESCRIBE_LOG_DIRS, -1, &q, out, &a->why);
    /* Before version 3, an empty response stands for a missing permission. */
    if (rc == 0 && (out->error_code || !out->results_n))
        rc = admin_fail_code(a, out->error_code ? out->error_code : KERR_CLUSTER_AUTHORIZATION_FAILED,
                             (struct slice){0});
    return admin_context(a, rc, "cannot describe the log directories of broker %d", id);
}

static void replica_read(struct survey *s, int32_t broker, int32_t dir, struct slice topic,
                         const struct kp_describe_log_dirs_response_partition *in)
{
    int32_t partition = survey_partition(s, topic, in->partition_index);
    s->brokers[broker].hidden_n += partition < 0;
    s->brokers[broker].hidden[dir] += partition < 0;
    s->hidden_moves_n += partition < 0 && in->is_future_key;
    if (partition < 0) return;
    struct balance_partition *p = &s->cluster.partitions[partition];
    struct survey_partition *more = &s->partitions[partition];
    p->bytes = max_i64(p->bytes, min_i64(in->partition_size, PARTITION_BYTES_MAX));
    for (struct balance_replica *r = p->replicas; r < p->replicas + p->replicas_n; r++) {
        if (r->broker != broker) continue;
        if (!in->is_future_key) r->dir = dir;
        else if (!balance_find(more->arriving, more->arriving_n, broker)) {
            partition_moving(s, partition);
            more->arriving[more->arriving_n++] = (struct balance_replica){broker, dir, r->in_sync};
        }
    }
}

/* A damaged replica counts as out of sync, so that a plan drops it before a sound one. */
static void damage_read(struct survey *s, int32_t broker,
                        const struct kp_describe_log_dirs_response_replica_fault *in)
{
    int32_t partition = survey_partition(s, in->name, in->partition_index);
    if (partition < 0 || !slice_eq_cstr(in->reason, "damaged")) return;
    struct balance_partition *p = &s->cluster.partitions[partition];
    for (struct balance_replica *r = p->replicas; r < p->replicas + p->replicas_n; r++)
        r->in_sync &= r->broker != broker;
}

static int dirs_read(struct admin *a, struct survey *s, int32_t broker)
{
    struct balance_broker *b = &s->cluster.brokers[broker];
    struct kp_describe_log_dirs_response r;
    bool open = false, cordoned = false;
    int rc = survey_log_dirs(a, b->id, &r);
    if (rc) return rc;
    s->brokers[broker].knows_cordons = a->c.version >= CORDONS_VERSION;
    s->brokers[broker].paths = arena_zalloc(&s->arena, (size_t)r.results_n, sizeof(struct slice));
    b->dirs = arena_zalloc(&s->arena, (size_t)r.results_n, sizeof *b->dirs);
    s->brokers[broker].hidden = arena_zalloc(&s->arena, (size_t)r.results_n, sizeof(int32_t));
    b->dirs_n = r.results_n;
    for (int32_t d = 0; d < r.results_n; d++) {
        const struct kp_describe_log_dirs_response_result *in = &r.results[d];
        s->brokers[broker].paths[d] = arena_slice_dup(&s->arena, in->log_dir);
        b->dirs[d] = (struct balance_dir){in->error_code    ? BALANCE_DOWN
                                          : in->is_cordoned ? BALANCE_CORDONED
                                                            : BALANCE_OPEN,
                                          -1, -1, 0};
        if (in->total_bytes >= 0 && in->total_bytes < BYTES_MAX && in->usable_bytes >= 0 &&
            in->usable_bytes <= in->total_bytes) {
            b->dirs[d].total_bytes = in->total_bytes;
            b->dirs[d].usable_bytes = in->usable_bytes;
        }
        open |= b->dirs[d].state == BALANCE_OPEN;
        cordoned |= in->is_cordoned;
        for (int32_t t = 0; t < in->topics_n; t++)
            for (int32_t i = 0; i < in->topics[t].partitions_n; i++)
                replica_read(s, broker, d, in->topics[t].name, &in->topics[t].partitions[i]);
    }
    balance_divide_disks(b);
    for (int32_t i = 0; i < r.replica_faults_n; i++) damage_read(s, broker, &r.replica_faults[i]);
    if (!open) b->state = cordoned ? BALANCE_CORDONED : BALANCE_DOWN;
    return 0;
}

/* ---- settings of topics ---- */
static void settings_read(struct survey *s, const struct kp_describe_configs_response_result *in,
                          int32_t first)
{
    int64_t min_isr = 1;
    bool throttled = false;
    for (int32_t i = 0; i < in->configs_n; i++) {
        const struct kp_describe_configs_response_resource_result *c = &in->configs[i];
        const char *value = c->value.n ? arena_strndup(&s->arena, c->value.p, c->value.n) : "";
        if (slice_eq_cstr(c->name, "min.insync.replicas")) (void)parse_i64(value, &min_isr);
        if (!slice_eq_cstr(c->name, LEADER_THROTTLED_REPLICAS) &&
            !slice_eq_cstr(c->name, FOLLOWER_THROTTLED_REPLICAS))
            continue;
        throttled |= *value && strcmp(value, "*") != 0;
        s->own_throttle |= strstr(value, THROTTLE_MARK) != NULL;
    }
    const struct balance_partition *v = s->cluster.partitions;
    if (throttled) s->throttled[s->throttled_n++] = v[first].topic;
    for (int32_t p = first; p < s->cluster.partitions_n && slice_eq(v[p].topic, v[first].topic); p++)
        s->partitions[p].min_isr = (int32_t)min_i64(max_i64(min_isr, 1), MIN_ISR_UNKNOWN - 1);
}

static int topics_read(struct admin *a, struct survey *s)
{
    struct slice keys[] = {slice_cstr("min.insync.replicas"), slice_cstr(LEADER_THROTTLED_REPLICAS),
                           slice_cstr(FOLLOWER_THROTTLED_REPLICAS)};
    const struct balance_partition *v = s->cluster.partitions;
    struct kp_describe_configs_request q;
    struct kp_describe_configs_response r;
    kp_describe_configs_request_init(&q);
    q.resources = arena_zalloc(&s->arena, (size_t)s->cluster.partitions_n, sizeof *q.resources);
    for (int32_t p = 0; p < s->cluster.partitions_n; p++)
        if (!p || !slice_eq(v[p].topic, v[p - 1].topic))
            q.resources[q.resources_n++] = (struct kp_describe_configs_request_resource){
                ADMIN_TOPIC, v[p].topic, keys, (int32_t)NELEMS(keys)};
    if (!q.resources_n) return 0;
    int rc = admin_call(a, KP_API_DESCRIBE_CONFIGS, -1, &q, &r);
    if (rc) return admin_context(a, rc, "cannot describe the settings of the topics");
    /* throttles.c adds the topics that it throttles. */
    s->throttled = arena_zalloc(&s->arena, (size_t)r.results_n + (size_t)q.resources_n, sizeof *s->throttled);
    for (const struct kp_describe_configs_response_result *x = r.results; x < r.results + r.results_n; x++) {
        int32_t first = survey_partition(s, x->resource_name, 0);
        if (first < 0 || x->error_code == KERR_UNKNOWN_TOPIC_OR_PARTITION ||
            x->error_code == KERR_TOPIC_AUTHORIZATION_FAILED)
            continue;
        if (x->error_code)
            return admin_context(a, admin_fail_code(a, x->error_code, x->error_message),
                                 "cannot describe the settings of topic %.*s", TEXT(x->resource_name));
        settings_read(s, x, first);
    }
    return 0;
}

int survey_take(struct admin *a, struct survey *s)
{
    struct kp_describe_cluster_response cluster;
    struct kp_list_partition_reassignments_response moves;
    struct kp_metadata_response m;
    survey_fini(s);
    arena_init(&s->arena);
    caller_forget(&a->c);
    int rc = admin_cluster(a, true, &cluster);
    bool lists_fenced = rc == 0 && a->c.version >= FENCED_VERSION;
    if (rc == ERR_UNSUPPORTED_VERSION) rc = admin_cluster(a, false, &cluster);
    if (rc) return admin_context(a, rc, "cannot describe the cluster");
    if ((rc = admin_reassignments(a, &moves)) != 0)
        return admin_context(a, rc, "cannot list the reassignments");
    strbuf_reset(&a->why);
    if ((rc = caller_metadata(&a->c, NULL, -1, &m, &a->why)) != 0)
        return admin_context(a, rc, "cannot list the topics");
    brokers_read(s, &cluster, lists_fenced, &m);
    partitions_read(s, &m);
    for (int32_t t = 0; t < moves.topics_n; t++)
        for (int32_t i = 0; i < moves.topics[t].partitions_n; i++) {
            int32_t p =
                survey_partition(s, moves.topics[t].name, moves.topics[t].partitions[i].partition_index);
            if (p >= 0) reassignment_read(s, p, &moves.topics[t].partitions[i]);
            else s->hidden_moves_n++;
        }
    for (int32_t b = 0; rc == 0 && b < s->cluster.brokers_n; b++)
        if (s->brokers[b].live) rc = dirs_read(a, s, b);
    return rc ? rc : topics_read(a, s);
}

void survey_fini(struct survey *s)
{
    if (s->cluster.brokers) arena_fini(&s->arena);
    *s = (struct survey){0};
}
