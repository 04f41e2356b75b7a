/* Requests about the whole cluster: to brokers, or to its controllers themselves (KIP-919). */
#include "output/id_set.h"
#include "connections/admin.h"
#include "kp/describe_cluster.h"
#include "kp/describe_quorum.h"
#include "os/blocking.h"

#include <stdio.h>
#include <stdlib.h>

#define AGAIN_MS 100
enum { ENDPOINT_BROKER = 1, ENDPOINT_CONTROLLER = 2 };

/* Kafka's client keeps nodes in a HashMap by id. */
static void sort_nodes(struct kp_describe_cluster_response *r)
{
    typedef struct kp_describe_cluster_response_broker node;
    node *v = xcalloc((size_t)r->brokers_n + 1, sizeof *v);
    struct id_set ids = {0};
    for (int32_t i = 0; i < r->brokers_n; i++) id_set_add(&ids, r->brokers[i].broker_id);
    id_set_sort(&ids);
    for (int32_t i = 0; i < ids.n; i++)
        for (int32_t k = 0; k < r->brokers_n; k++)
            if (r->brokers[k].broker_id == ids.v[i]) v[i] = r->brokers[k];
    r->brokers_n = ids.n;
    if (ids.n) memcpy(r->brokers, v, (size_t)ids.n * sizeof *v);
    free(ids.v);
    free(v);
}

/* Before Kafka 2.8 there is only Metadata. */
static int by_metadata(struct admin *a, struct kp_describe_cluster_response *out)
{
    struct kp_metadata_response m;
    strbuf_reset(&a->why);
    int rc = caller_metadata(&a->c, NULL, 0, &m, &a->why);
    if (rc) return rc;
    kp_describe_cluster_response_init(out);
    out->cluster_id = m.cluster_id;
    out->controller_id = m.controller_id;
    out->brokers = arena_zalloc(&a->c.arena, (size_t)m.brokers_n, sizeof *out->brokers);
    for (int32_t i = 0; i < m.brokers_n; i++)
        out->brokers[out->brokers_n++] =
            (struct kp_describe_cluster_response_broker){.broker_id = m.brokers[i].node_id,
                                                         .host = m.brokers[i].host,
                                                         .port = m.brokers[i].port,
                                                         .rack = m.brokers[i].rack};
    sort_nodes(out);
    return 0;
}

int admin_cluster(struct admin *a, bool fenced, struct kp_describe_cluster_response *out)
{
    struct kp_describe_cluster_request q;
    kp_describe_cluster_request_init(&q);
    q.endpoint_type = a->controllers ? ENDPOINT_CONTROLLER : ENDPOINT_BROKER;
    q.include_fenced_brokers = fenced;
    int rc = admin_call(a, KP_API_DESCRIBE_CLUSTER, -1, &q, out);
    if (rc == ERR_UNSUPPORTED_VERSION && !fenced && !a->controllers) return by_metadata(a, out);
    if (rc) return rc;
    if (out->error_code) return admin_fail_code(a, out->error_code, out->error_message);
    sort_nodes(out);
    for (int32_t i = 0; i < out->brokers_n; i++)
        client_teach(a->c.client, out->brokers[i].broker_id, out->brokers[i].host,
                     (uint16_t)out->brokers[i].port);
    return 0;
}

static int find_decider(struct admin *a, int32_t *node)
{
    struct kp_describe_cluster_response r;
    *node = CALLER_ANY_NODE;
    if (!a->controllers) return 0;
    int rc = admin_cluster(a, false, &r);
    if (rc == 0) *node = r.controller_id;
    return rc;
}

int admin_decide(struct admin *a, int16_t key, const void *req, void *resp, int16_t (*code)(const void *resp))
{
    int64_t until = os_now_mono_ms() + a->timeout_ms;
    for (;; os_sleep_ms(AGAIN_MS)) {
        int32_t node;
        bool late = os_now_mono_ms() >= until;
        int rc = find_decider(a, &node);
        if (rc) return rc;
        if (a->controllers && node < 0) {
            if (!late) continue;
            return admin_fail(a, "org.apache.kafka.common.errors.TimeoutException",
                              "Timed out waiting for a node assignment. Call: %s", kp_api_find(key)->name);
        }
        strbuf_reset(&a->why);
        rc = caller_call(&a->c, node, key, -1, req, resp, &a->why);
        if (rc) {
            admin_note_failure(a, rc);
            return rc;
        }
        int16_t error = code(resp);
        if (late || (error != KERR_NOT_CONTROLLER && error != KERR_NOT_LEADER_OR_FOLLOWER)) return 0;
    }
}

static int16_t quorum_code(const void *resp)
{
    const struct kp_describe_quorum_response *r = resp;
    if (r->error_code || !r->topics_n || !r->topics[0].partitions_n) return r->error_code;
    return r->topics[0].partitions[0].error_code;
}

int admin_quorum(struct admin *a, struct kp_describe_quorum_response *out)
{
    struct kp_describe_quorum_request q;
    struct kp_describe_quorum_request_topic_data topic;
    struct kp_describe_quorum_request_partition_data part = {0};
    kp_describe_quorum_request_init(&q);
    kp_describe_quorum_request_topic_data_init(&topic);
    topic.topic_name = slice_cstr("__cluster_metadata");
    topic.partitions = &part, topic.partitions_n = 1;
    q.topics = &topic, q.topics_n = 1;
    int rc = admin_decide(a, KP_API_DESCRIBE_QUORUM, &q, out, quorum_code);
    if (rc) return rc;
    if (out->error_code) return admin_fail_code(a, out->error_code, out->error_message);
    if (out->topics_n != 1 || out->topics[0].partitions_n != 1)
        return admin_fail_code(a, KERR_UNKNOWN_SERVER_ERROR, (struct slice){0});
    const struct kp_describe_quorum_response_partition_data *p = out->topics[0].partitions;
    return p->error_code ? admin_fail_code(a, p->error_code, p->error_message) : 0;
}
