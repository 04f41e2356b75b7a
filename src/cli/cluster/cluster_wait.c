/* A node that was killed a moment ago still looks healthy in the metadata. Two rules keep a script from
 * moving on then: a broker is ready only if it says so itself, and a node counts as running only if it has
 * fetched the metadata log since this command started. */
#include "cluster/cluster_wait.h"
#include "base/text.h"
#include "connections/admin.h"
#include "health/health.h"
#include "kp/describe_cluster.h"
#include "kp/describe_configs.h"
#include "kp/describe_log_dirs.h"
#include "kp/describe_quorum.h"
#include "kp/list_partition_reassignments.h"
#include "kp/metadata.h"
#include "options/usage.h"
#include "os/blocking.h"
#include "output/report.h"

#include <stdio.h>
#include <stdlib.h>

#define TEXT(s) (int)(s).n, (const char *)(s).p
#define POLL_MS 250
#define CALL_TIMEOUT_MS 5000
#define RECENT_MS 2000 /* the default of controller.quorum.fetch.timeout.ms */
#define TIMEOUT_S 600
enum { RESOURCE_TOPIC = 2 };

enum outcome { REACHED, PENDING, HOPELESS };
struct waiter {
    struct admin admin;
    const char *bootstrap;
    bool connected;
    enum health_goal goal;
    int32_t node;
    int32_t leader;         /* of the quorum; -1: none was seen yet */
    int64_t leader_seen_ms; /* when it was first seen, on its own clock */
    bool early;             /* some nodes may not have fetched since then */
    struct strbuf why;
};

static enum outcome waiter_failed(struct waiter *w, const char *what, int rc)
{
    bool denied = rc == ERR_SASL_AUTHENTICATION_FAILED || rc == -1000 - KERR_CLUSTER_AUTHORIZATION_FAILED ||
                  rc == -1000 - KERR_TOPIC_AUTHORIZATION_FAILED;
    strbuf_printf(&w->why, "cannot %s: %s", what, strbuf_cstr(&w->admin.why));
    return denied ? HOPELESS : PENDING;
}

static enum outcome quorum_read(struct waiter *w, struct health *h)
{
    struct kp_describe_quorum_response r;
    int rc = admin_quorum(&w->admin, &r);
    if (rc == ERR_UNSUPPORTED_VERSION) return REACHED; /* ZooKeeper, or not Apache Kafka */
    if (rc) return waiter_failed(w, "describe the quorum", rc);
    const struct kp_describe_quorum_response_partition_data *p = r.topics[0].partitions;
    int64_t now_ms = health_quorum_now_ms(p);
    if (p->leader_id != w->leader || now_ms < w->leader_seen_ms) w->leader_seen_ms = now_ms;
    w->leader = p->leader_id;
    w->early = now_ms >= 0 && now_ms - w->leader_seen_ms < RECENT_MS;
    h->quorum = health_quorum_of(p, max_i64(now_ms - RECENT_MS, w->leader_seen_ms), &w->admin.c.arena);
    for (int32_t i = 0; i < p->current_voters_n; i++)
        h->is_controller |= p->current_voters[i].replica_id == w->node;
    return REACHED;
}

/* Fenced brokers are listed since Kafka 4.0. */
static enum outcome registration_read(struct waiter *w, struct health *h)
{
    struct admin *a = &w->admin;
    struct kp_describe_cluster_response r;
    int rc = admin_cluster(a, true, &r);
    if (rc == ERR_UNSUPPORTED_VERSION || (rc == 0 && a->c.version < 2)) rc = admin_cluster(a, false, &r);
    if (rc) return waiter_failed(w, "list the brokers", rc);
    h->broker = h->is_controller ? HEALTH_NO_BROKER : HEALTH_UNREGISTERED;
    for (int32_t i = 0; i < r.brokers_n; i++)
        if (r.brokers[i].broker_id == w->node)
            h->broker = r.brokers[i].is_fenced ? HEALTH_FENCED : HEALTH_UNFENCED;
    return REACHED;
}

static int topic_cmp(const void *a, const void *b)
{
    return slice_cmp(((const struct kp_metadata_response_topic *)a)->name,
                     ((const struct kp_metadata_response_topic *)b)->name);
}

static struct kp_metadata_response_topic *topic_find(const struct kp_metadata_response *m, struct slice name)
{
    const struct kp_metadata_response_topic key = {.name = name};
    return m->topics_n ? bsearch(&key, m->topics, (size_t)m->topics_n, sizeof key, topic_cmp) : NULL;
}

static bool node_is_replica(const struct kp_metadata_response_topic *t, int32_t node)
{
    for (int32_t i = 0; i < t->partitions_n; i++)
        for (int32_t k = 0; k < t->partitions[i].replica_nodes_n; k++)
            if (t->partitions[i].replica_nodes[k] == node) return true;
    return false;
}

/* Sorts the topics by name. */
static enum outcome topics_read(struct waiter *w, struct health *h, struct kp_metadata_response *m)
{
    struct admin *a = &w->admin;
    struct kp_metadata_request q;
    bool itself = w->goal == HEALTH_READY && h->broker == HEALTH_UNFENCED, listed = false;
    kp_metadata_request_init(&q);
    q.topics_n = -1;
    strbuf_reset(&a->why);
    int rc = caller_call(&a->c, itself ? w->node : CALLER_ANY_NODE, KP_API_METADATA, -1, &q, m, &a->why);
    if (rc) return waiter_failed(w, itself ? "reach the broker" : "list the topics", rc);
    if (m->topics_n) qsort(m->topics, (size_t)m->topics_n, sizeof *m->topics, topic_cmp);
    for (int32_t i = 0; i < m->brokers_n; i++) listed |= m->brokers[i].node_id == w->node;
    if (itself && !listed) h->broker = HEALTH_FENCED;
    for (int32_t i = 0; i < m->topics_n && h->broker < HEALTH_FENCED; i++)
        if (node_is_replica(&m->topics[i], w->node)) h->broker = HEALTH_FENCED;
    return REACHED;
}

/* Metadata silently leaves out the topics that the user may not describe. A broker's directories do not. */
static enum outcome topics_check_complete(struct waiter *w, const struct kp_metadata_response *m)
{
    struct admin *a = &w->admin;
    struct kp_describe_log_dirs_request q;
    struct kp_describe_log_dirs_response r;
    kp_describe_log_dirs_request_init(&q);
    q.topics_n = -1;
    strbuf_reset(&a->why);
    int rc = caller_call(&a->c, w->node, KP_API_DESCRIBE_LOG_DIRS, -1, &q, &r, &a->why);
    if (rc == ERR_UNSUPPORTED_VERSION) return REACHED;
    if (rc == 0 && r.error_code) rc = admin_fail_code(a, r.error_code, (struct slice){0});
    if (rc) return waiter_failed(w, "list the broker's partitions", rc);
    for (int32_t d = 0; d < r.results_n; d++)
        for (int32_t i = 0; i < r.results[d].topics_n; i++) {
            const struct kp_describe_log_dirs_response_topic *t = &r.results[d].topics[i];
            if (!t->partitions_n || topic_find(m, t->name)) continue;
            strbuf_printf(&w->why,
                          "broker %d has topic %.*s, which is being deleted or which you may not describe",
                          w->node, TEXT(t->name));
            return PENDING;
        }
    return REACHED;
}

/* min_isr has an element for each topic. It stays 0 for those that are not on the node. */
static enum outcome min_isr_read(struct waiter *w, const struct kp_metadata_response *m, int32_t *min_isr)
{
    struct admin *a = &w->admin;
    struct slice key = slice_cstr("min.insync.replicas");
    struct kp_describe_configs_request q = {
        .resources = arena_zalloc(&a->c.arena, (size_t)m->topics_n, sizeof *q.resources)};
    struct kp_describe_configs_response r;
    for (int32_t i = 0; i < m->topics_n; i++)
        if (node_is_replica(&m->topics[i], w->node))
            q.resources[q.resources_n++] =
                (struct kp_describe_configs_request_resource){RESOURCE_TOPIC, m->topics[i].name, &key, 1};
    if (!q.resources_n) return REACHED;
    int rc = admin_call(a, KP_API_DESCRIBE_CONFIGS, -1, &q, &r);
    if (rc) return waiter_failed(w, "read min.insync.replicas", rc);
    for (int32_t i = 0; i < r.results_n; i++) {
        const struct kp_describe_configs_response_result *x = &r.results[i];
        const struct kp_metadata_response_topic *t = topic_find(m, x->resource_name);
        int64_t n;
        if (x->error_code)
            return waiter_failed(
                w, arena_printf(&a->c.arena, "read min.insync.replicas of %.*s", TEXT(x->resource_name)),
                admin_fail_code(a, x->error_code, x->error_message));
        for (int32_t k = 0; t && k < x->configs_n; k++)
            if (slice_eq(x->configs[k].name, key) && text_i64(x->configs[k].value, &n) && n > 0)
                min_isr[t - m->topics] = (int32_t)min_i64(n, INT32_MAX);
    }
    for (int32_t i = 0; i < m->topics_n; i++)
        if (!min_isr[i] && node_is_replica(&m->topics[i], w->node)) {
            strbuf_printf(&w->why, "the cluster does not report min.insync.replicas of %.*s",
                          TEXT(m->topics[i].name));
            return HOPELESS;
        }
    return REACHED;
}

static int16_t moves_code(const void *resp)
{
    return ((const struct kp_list_partition_reassignments_response *)resp)->error_code;
}

/* If the moves are not known, replicas that are being added count as lagging, which is the safe side. */
static void moves_read(struct admin *a, struct kp_list_partition_reassignments_response *r)
{
    struct kp_list_partition_reassignments_request q;
    kp_list_partition_reassignments_request_init(&q);
    q.topics_n = -1;
    if (admin_decide(a, KP_API_LIST_PARTITION_REASSIGNMENTS, &q, r, moves_code) || r->error_code)
        r->topics_n = 0;
}

static void partitions_add(struct health *h, const struct kp_metadata_response_topic *t, int32_t min_isr,
                           const struct kp_list_partition_reassignments_response *moves)
{
    int32_t at = 0;
    while (at < moves->topics_n && !slice_eq(moves->topics[at].name, t->name)) at++;
    for (int32_t i = 0; i < t->partitions_n; i++) {
        const struct kp_metadata_response_partition *p = &t->partitions[i];
        struct health_partition x = {.topic = t->name,
                                     .index = p->partition_index,
                                     .leader = p->leader_id,
                                     .min_isr = min_isr,
                                     .replicas = p->replica_nodes,
                                     .replicas_n = p->replica_nodes_n,
                                     .isr = p->isr_nodes,
                                     .isr_n = p->isr_nodes_n};
        for (int32_t k = 0; at < moves->topics_n && k < moves->topics[at].partitions_n; k++) {
            if (moves->topics[at].partitions[k].partition_index != x.index) continue;
            x.adding = moves->topics[at].partitions[k].adding_replicas;
            x.adding_n = moves->topics[at].partitions[k].adding_replicas_n;
        }
        health_add_partition(h, &x);
    }
}

static enum outcome partitions_read(struct waiter *w, struct health *h, const struct kp_metadata_response *m)
{
    struct kp_list_partition_reassignments_response moves = {0};
    int32_t *min_isr = arena_zalloc(&w->admin.c.arena, (size_t)m->topics_n, sizeof *min_isr);
    enum outcome o = topics_check_complete(w, m);
    if (o == REACHED && w->goal == HEALTH_STOPPABLE) o = min_isr_read(w, m, min_isr);
    if (o == REACHED && w->goal == HEALTH_READY) moves_read(&w->admin, &moves);
    for (int32_t i = 0; o == REACHED && i < m->topics_n; i++)
        partitions_add(h, &m->topics[i], min_isr[i], &moves);
    return o;
}

static enum outcome waiter_check(struct waiter *w)
{
    struct health h = {.goal = w->goal, .node = w->node};
    struct kp_metadata_response m;
    enum outcome o = quorum_read(w, &h);
    if (o == REACHED) o = registration_read(w, &h);
    if (o == REACHED) o = topics_read(w, &h, &m);
    if (o == REACHED && h.broker == HEALTH_UNFENCED) o = partitions_read(w, &h, &m);
    if (o != REACHED) return o;
    if (w->goal == HEALTH_STOPPABLE && h.broker == HEALTH_UNREGISTERED) {
        strbuf_printf(&w->why, "the cluster has no broker or voter with the id %d", w->node);
        return HOPELESS;
    }
    return health_verdict(&h, &w->why) ? REACHED : PENDING;
}

/* rc: the result of connecting, for the first attempt. */
static enum outcome waiter_poll(struct waiter *w, int *rc)
{
    struct admin *a = &w->admin;
    strbuf_reset(&w->why);
    w->early = false;
    a->timeout_ms = (int32_t)min_i64(a->timeout_ms, CALL_TIMEOUT_MS);
    if (!w->connected && !*rc) {
        const struct client_conf conf = {.bootstrap = w->bootstrap,
                                         .client_id = properties_get(&a->props, "client.id"),
                                         .timeout_ms = a->timeout_ms,
                                         .security = a->security};
        caller_close(&a->c);
        strbuf_reset(&a->why);
        *rc = caller_open(&a->c, &conf, &a->why);
    }
    w->connected = *rc == 0;
    if (!w->connected) {
        enum outcome o = waiter_failed(w, "connect", *rc);
        if (*rc == ERR_INVALID_CONFIG) o = HOPELESS;
        *rc = 0;
        return o;
    }
    caller_hand_over(&a->c);
    a->c.timeout_ms = a->timeout_ms;
    return waiter_check(w);
}

int cluster_wait(const char *program, const struct arg_command *c)
{
    const char *goal = args_value(c, "for");
    int32_t timeout_s = args_int(program, c, "timeout", TIMEOUT_S);
    bool json = report_wanted(args_value(c, "output"), true);
    struct waiter w = {.bootstrap = args_value(c, "bootstrap-server"),
                       .goal = strcmp(goal, "ready") == 0 ? HEALTH_READY : HEALTH_STOPPABLE,
                       .node = args_int(program, c, "id", 0),
                       .leader = -1};
    struct strbuf told = {0};
    if (w.goal != HEALTH_READY && strcmp(goal, "stoppable") != 0)
        usage_error("--for must be ready or stoppable");
    if (w.node < 0) usage_error("--id must not be negative");
    if (timeout_s < 0) usage_error("--timeout must not be negative");
    int64_t start_ms = os_now_mono_ms(), end_ms = start_ms + (int64_t)timeout_s * 1000;
    int rc = admin_open_args(&w.admin, c);
    enum outcome o;
    w.connected = rc == 0;
    while ((o = waiter_poll(&w, &rc)) == PENDING) {
        if (os_now_mono_ms() >= end_ms + (w.early ? 2 * RECENT_MS : 0)) break;
        if (!w.early && !slice_eq(strbuf_slice(&w.why), strbuf_slice(&told))) {
            fprintf(stderr, "Waiting: %s\n", strbuf_cstr(&w.why));
            strbuf_reset(&told);
            strbuf_add_slice(&told, strbuf_slice(&w.why));
        }
        os_sleep_ms(POLL_MS);
    }
    if (o != REACHED) fprintf(stderr, "Node %d is not %s: %s\n", w.node, goal, strbuf_cstr(&w.why));
    else if (json)
        report_print("{s:i, s:s, s:o}", "id", w.node, "state", goal, "waited_ms",
                     report_number(os_now_mono_ms() - start_ms));
    else printf("Node %d is %s.\n", w.node, goal);
    strbuf_fini(&told);
    strbuf_fini(&w.why);
    admin_close(&w.admin);
    return o != REACHED;
}
