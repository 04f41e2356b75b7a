/* DescribeCluster and DescribeTopicPartitions: the image, page by page. */
#include "api/handlers.h"
#include "base/topic_name.h"
#include "controller/kraft.h"
#include "ctl/feature.h"
#include "kp/describe_cluster.h"
#include "kp/describe_topic_partitions.h"

#include <stdlib.h>

typedef struct kp_describe_cluster_response_broker described_node;
enum { ENDPOINT_BROKER = 1, ENDPOINT_CONTROLLER = 2 };

static void describe_brokers(struct req *r, const struct kp_describe_cluster_request *in,
                             struct kp_describe_cluster_response *out)
{
    struct broker *b = req_broker(r);
    out->controller_id = b->node->id;
    out->brokers = arena_zalloc(&r->arena, (size_t)b->image.brokers_n, sizeof *out->brokers);
    for (int i = 0; i < b->image.brokers_n; i++) {
        const struct image_broker *ib = &b->image.brokers[i];
        const struct image_endpoint *e = broker_endpoint(b, r->conn, ib->id);
        if (!e || (ib->fenced && !in->include_fenced_brokers)) continue;
        out->brokers[out->brokers_n++] = (described_node){ib->id, e->host, e->port, ib->rack, ib->fenced};
    }
}

/* Where each voter is at the listener that the client came by, for clients that know controllers only
 * (KIP-919). Such connections are on shard 0. */
static void describe_controllers(struct req *r, struct kp_describe_cluster_response *out)
{
    struct raft_status st;
    kraft_status(req_broker(r), &st);
    out->endpoint_type = ENDPOINT_CONTROLLER;
    out->controller_id = -1;
    out->brokers = arena_zalloc(&r->arena, (size_t)st.voters.n, sizeof *out->brokers);
    for (int32_t i = 0; i < st.voters.n; i++) {
        const struct raft_voter *v = &st.voters.v[i];
        int32_t k = 0;
        while (k < v->endpoints_n && v->endpoints[k].name.n &&
               !slice_eq_cstr(v->endpoints[k].name, r->conn->listener->name))
            k++;
        if (k == v->endpoints_n) continue;
        out->brokers[out->brokers_n++] = (described_node){
            .broker_id = v->key.id, .host = v->endpoints[k].host, .port = v->endpoints[k].port};
        if (v->key.id == st.leader_id) out->controller_id = st.leader_id;
    }
}

/* 0, or why nothing is told. Controllers tell of themselves only to who may change the cluster. */
static int16_t describe_refused(struct req *r, int8_t wanted, int8_t here)
{
    if (wanted != ENDPOINT_BROKER && wanted != ENDPOINT_CONTROLLER) return KERR_UNSUPPORTED_ENDPOINT_TYPE;
    if (wanted != here) return KERR_MISMATCHED_ENDPOINT_TYPE;
    if (here == ENDPOINT_BROKER) return 0;
    if (image_metadata_version(&req_broker(r)->image) < MV_CONTROLLERS) return KERR_UNSUPPORTED_VERSION;
    return api_authorize_cluster(r, ACL_ALTER) ? 0 : KERR_CLUSTER_AUTHORIZATION_FAILED;
}

void api_describe_cluster(struct req *r)
{
    struct kp_describe_cluster_request in;
    struct kp_describe_cluster_response out;
    int8_t here = r->conn->listener->controller ? ENDPOINT_CONTROLLER : ENDPOINT_BROKER;
    if (!API_READ(r, describe_cluster, &in)) return;
    kp_describe_cluster_response_init(&out);
    out.error_code = describe_refused(r, in.endpoint_type, here);
    if (out.error_code == KERR_MISMATCHED_ENDPOINT_TYPE)
        out.error_message = slice_cstr(arena_printf(
            &r->arena, "The request was sent to an endpoint of type %s, but we wanted an endpoint of type %s",
            here == ENDPOINT_BROKER ? "BROKER" : "CONTROLLER",
            here == ENDPOINT_BROKER ? "CONTROLLER" : "BROKER"));
    else if (out.error_code) out.error_message = slice_cstr(kafka_error_text(out.error_code));
    else {
        if (in.include_cluster_authorized_operations)
            out.cluster_authorized_operations = api_cluster_operations(r);
        out.cluster_id = slice_cstr(req_broker(r)->node->cluster_id);
        if (here == ENDPOINT_BROKER) describe_brokers(r, &in, &out);
        else describe_controllers(r, &out);
    }
    API_REPLY(r, describe_cluster, &out);
}

/* ---- DescribeTopicPartitions (KIP-966) ---- */
typedef struct kp_describe_topic_partitions_response_topic described_topic;
typedef struct kp_describe_topic_partitions_response_partition described_partition;

static int cmp_slice(const void *a, const void *b)
{
    return slice_cmp(*(const struct slice *)a, *(const struct slice *)b);
}

/* A cursor that this request cannot have got: every topic is told so. */
static bool cursor_fits(const struct kp_describe_topic_partitions_request *in)
{
    bool listed = in->topics_n == 0;
    for (int32_t i = 0; in->cursor && i < in->topics_n; i++)
        listed |= slice_eq(in->topics[i].name, in->cursor->topic_name);
    return !in->cursor || (in->cursor->partition_index >= 0 && listed);
}

static void refuse_cursor(struct req *r, const struct kp_describe_topic_partitions_request *in,
                          struct kp_describe_topic_partitions_response *out)
{
    out->topics = arena_zalloc(&r->arena, (size_t)in->topics_n, sizeof *out->topics);
    for (; out->topics_n < in->topics_n; out->topics_n++) {
        described_topic *o = &out->topics[out->topics_n];
        kp_describe_topic_partitions_response_topic_init(o);
        o->name = in->topics[out->topics_n].name;
        o->error_code = KERR_INVALID_REQUEST;
    }
}

/* The topics that are asked for, in the order of their names; all there are if none is named. */
static struct slice *names_of(struct req *r, const struct kp_describe_topic_partitions_request *in, int *n)
{
    struct slice *names;
    *n = in->topics_n;
    if (*n) {
        names = arena_zalloc(&r->arena, (size_t)*n, sizeof *names);
        for (int i = 0; i < *n; i++) names[i] = in->topics[i].name;
        qsort(names, (size_t)*n, sizeof *names, cmp_slice);
        return names;
    }
    struct image_topic **t = image_sorted(&req_broker(r)->image, n);
    names = arena_zalloc(&r->arena, (size_t)*n, sizeof *names);
    for (int i = 0; i < *n; i++) names[i] = slice_cstr(t[i]->name);
    return names;
}

static int16_t unknown_topic(struct slice name)
{
    struct strbuf why;
    strbuf_init(&why);
    int rc = topic_name_check(name, &why);
    strbuf_fini(&why);
    return rc ? KERR_INVALID_TOPIC_EXCEPTION : KERR_UNKNOWN_TOPIC_OR_PARTITION;
}

static void describe_partition(struct req *r, const struct image_part *p, int32_t index,
                               described_partition *q)
{
    kp_describe_topic_partitions_response_partition_init(q);
    q->partition_index = index;
    q->leader_id = broker_endpoint(req_broker(r), r->conn, p->leader) ? p->leader : -1;
    q->offline_replicas = api_offline_replicas(r, p, &q->offline_replicas_n);
    q->leader_epoch = p->leader_epoch;
    q->replica_nodes = p->replicas;
    q->replica_nodes_n = p->replicas_n;
    q->isr_nodes = p->isr;
    q->isr_nodes_n = p->isr_n;
    q->eligible_leader_replicas = p->elr;
    q->eligible_leader_replicas_n = p->elr_n;
    q->last_known_elr = p->last_elr;
    q->last_known_elr_n = p->last_elr_n;
}

/* At most max partitions of a topic from `from` on. Gives the first that is not told, -1 if all are. */
static int32_t describe_topic(struct req *r, struct slice name, int32_t from, int64_t max, described_topic *o)
{
    kp_describe_topic_partitions_response_topic_init(o);
    o->name = name;
    o->topic_authorized_operations = api_operations(r, ACL_TOPIC, name);
    struct image_topic *t = image_topic(&req_broker(r)->image, name);
    if (!t) {
        o->error_code = unknown_topic(name);
        return -1;
    }
    o->topic_id = t->id;
    o->is_internal = topic_is_internal(name);
    int32_t to = (int32_t)min_i64(t->parts_n, from + max);
    o->partitions = arena_zalloc(&r->arena, (size_t)max_i64(to - from, 0), sizeof *o->partitions);
    for (int32_t k = from; k < to; k++)
        describe_partition(r, &t->parts[k], k, &o->partitions[o->partitions_n++]);
    return to < t->parts_n ? to : -1;
}

static void set_cursor(struct req *r, struct slice name, int32_t index,
                       struct kp_describe_topic_partitions_response *out)
{
    out->next_cursor = arena_zalloc(&r->arena, 1, sizeof *out->next_cursor);
    *out->next_cursor = (struct kp_describe_topic_partitions_response_cursor){name, index};
}

/* Takes out of names (sorted, n) those that this client may not see. Where all topics are asked for they are
 * passed over, else told at the end of the answer, which has room for them. */
static int drop_denied(struct req *r, const struct kp_describe_topic_partitions_request *in,
                       struct slice *names, int n, described_topic *denied, int *denied_n)
{
    int kept = 0;
    for (int i = 0; i < n; i++) {
        bool over = in->cursor && slice_cmp(names[i], in->cursor->topic_name) < 0;
        if (over || (i && slice_eq(names[i], names[i - 1]))) continue;
        if (in->topics_n ? api_authorize(r, ACL_DESCRIBE, ACL_TOPIC, names[i])
                         : api_may(r, ACL_DESCRIBE, ACL_TOPIC, names[i])) {
            names[kept++] = names[i];
            continue;
        }
        if (!in->topics_n) continue;
        described_topic *o = &denied[(*denied_n)++];
        kp_describe_topic_partitions_response_topic_init(o);
        o->name = names[i];
        o->error_code = KERR_TOPIC_AUTHORIZATION_FAILED;
    }
    return kept;
}

void api_describe_topic_partitions(struct req *r)
{
    struct kp_describe_topic_partitions_request in;
    struct kp_describe_topic_partitions_response out;
    int n;
    if (!API_READ(r, describe_topic_partitions, &in)) return;
    kp_describe_topic_partitions_response_init(&out);
    if (!cursor_fits(&in)) {
        refuse_cursor(r, &in, &out);
        API_REPLY(r, describe_topic_partitions, &out);
        return;
    }
    struct slice *names = names_of(r, &in, &n);
    int64_t left = max_i64(1, min_i64(in.response_partition_limit,
                                      conf_i64(&req_broker(r)->conf, CONF_MAX_REQUEST_PARTITION_SIZE_LIMIT)));
    out.topics = arena_zalloc(&r->arena, (size_t)n, sizeof *out.topics);
    int denied_n = 0;
    described_topic *denied = arena_zalloc(&r->arena, (size_t)n, sizeof *denied);
    n = drop_denied(r, &in, names, n, denied, &denied_n);
    for (int i = 0; i < n && !out.next_cursor; i++) {
        int d = in.cursor ? slice_cmp(names[i], in.cursor->topic_name) : 1;
        int32_t from = d == 0 ? in.cursor->partition_index : 0;
        if (left == 0) {
            set_cursor(r, names[i], from, &out);
            break;
        }
        described_topic *o = &out.topics[out.topics_n++];
        int32_t next = describe_topic(r, names[i], from, left, o);
        left -= o->partitions_n;
        if (next >= 0) set_cursor(r, names[i], next, &out);
    }
    if (denied_n) memcpy(out.topics + out.topics_n, denied, (size_t)denied_n * sizeof *denied);
    out.topics_n += denied_n;
    API_REPLY(r, describe_topic_partitions, &out);
}
