/* WriteTxnMarkers: a transaction's end is written into each of its partitions. Transaction coordinators ask
 * for it, and whoever ends by hand what was left open (Admin.abortTransaction). */
#include "api/handlers.h"
#include "api/turns.h"
#include "coord/markers.h"
#include "kp/write_txn_markers.h"

struct markers;
struct marker_part {
    struct marker m;
    struct markers *markers;
    struct kp_write_txn_markers_response_writable_txn_marker_partition_result *out;
};
#define MARKERS_TURN 500 /* partitions in a turn */

struct markers {
    struct turns turns;
    struct req *r;
    int32_t marker, topic, part; /* the partition of the request that is next */
    struct kp_write_txn_markers_request in;
    struct kp_write_txn_markers_response out;
    int waiting;
    bool denied;
};

static void finish(struct markers *m)
{
    if (--m->waiting == 0) API_REPLY(m->r, write_txn_markers, &m->out);
}

static void written(struct marker *m)
{
    struct marker_part *x = CONTAINER_OF(m, struct marker_part, m);
    x->out->error_code = err_kafka(m->err);
    finish(x->markers);
}

static void send(struct markers *m, const struct kp_write_txn_markers_request_writable_txn_marker *in,
                 const struct image_topic *t, int32_t index,
                 struct kp_write_txn_markers_response_writable_txn_marker_partition_result *out)
{
    struct marker_part *x = arena_zalloc(&m->r->arena, 1, sizeof *x);
    *x = (struct marker_part){.m = {.topic_id = t->id,
                                    .index = index,
                                    .coordinator_epoch = in->coordinator_epoch,
                                    .producer_id = in->producer_id,
                                    .producer_epoch = in->producer_epoch,
                                    .version = in->transaction_version,
                                    .commit = in->transaction_result,
                                    .done = written},
                              .markers = m,
                              .out = out};
    m->waiting++;
    marker_write(req_broker(m->r), &x->m);
}

static void markers_topic_begin(struct markers *m)
{
    const struct kp_write_txn_markers_request_writable_txn_marker *in = &m->in.markers[m->marker];
    struct kp_write_txn_markers_response_writable_txn_marker_result *out = &m->out.markers[m->marker];
    struct arena *a = &m->r->arena;
    if (m->topic == 0) {
        out->producer_id = in->producer_id;
        out->topics = arena_zalloc(a, (size_t)in->topics_n, sizeof *out->topics);
        out->topics_n = in->topics_n;
    }
    if (in->topics_n <= 0) return;
    int32_t n = in->topics[m->topic].partition_indexes_n;
    out->topics[m->topic].name = in->topics[m->topic].name;
    out->topics[m->topic].partitions = arena_zalloc(a, (size_t)n, sizeof *out->topics[m->topic].partitions);
    out->topics[m->topic].partitions_n = n;
}

static void markers_part(struct markers *m)
{
    const struct kp_write_txn_markers_request_writable_txn_marker *in = &m->in.markers[m->marker];
    struct image_topic *t = image_topic(&req_broker(m->r)->image, in->topics[m->topic].name);
    struct kp_write_txn_markers_response_writable_txn_marker_partition_result *o =
        &m->out.markers[m->marker].topics[m->topic].partitions[m->part];
    int32_t index = in->topics[m->topic].partition_indexes[m->part];
    o->partition_index = index;
    if (m->denied) o->error_code = KERR_CLUSTER_AUTHORIZATION_FAILED;
    else if (!t || index < 0 || index >= t->parts_n) o->error_code = KERR_UNKNOWN_TOPIC_OR_PARTITION;
    else if (in->producer_id < 0 || in->producer_epoch < 0) /* Kafka has no error of its own for it */
        o->error_code = KERR_UNKNOWN_SERVER_ERROR;
    else send(m, in, t, index, o);
}

static bool markers_step(struct turns *turns)
{
    struct markers *m = CONTAINER_OF(turns, struct markers, turns);
    for (int n = 0; m->marker < m->in.markers_n; n++) {
        const struct kp_write_txn_markers_request_writable_txn_marker *in = &m->in.markers[m->marker];
        if (n == MARKERS_TURN) return true;
        if (m->part == 0) markers_topic_begin(m);
        if (m->topic < in->topics_n && m->part < in->topics[m->topic].partition_indexes_n) {
            markers_part(m);
            m->part++;
        }
        if (m->topic < in->topics_n && m->part < in->topics[m->topic].partition_indexes_n) continue;
        m->part = 0;
        if (++m->topic < in->topics_n) continue;
        m->topic = 0;
        m->marker++;
    }
    finish(m);
    return false;
}

void api_write_txn_markers(struct req *r)
{
    struct markers *m = arena_zalloc(&r->arena, 1, sizeof *m);
    m->r = r;
    if (!API_READ(r, write_txn_markers, &m->in)) return;
    kp_write_txn_markers_response_init(&m->out);
    m->out.markers = arena_zalloc(&r->arena, (size_t)m->in.markers_n, sizeof *m->out.markers);
    m->out.markers_n = m->in.markers_n;
    m->waiting = 1;
    m->denied = !api_may(r, ACL_ALTER, ACL_CLUSTER, slice_cstr(ACL_CLUSTER_NAME)) &&
                !api_authorize_cluster(r, ACL_CLUSTER_ACTION);
    turns_begin(&m->turns, r, markers_step);
}
