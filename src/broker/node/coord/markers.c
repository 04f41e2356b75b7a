#include "coord/markers.h"
#include "coord/coord.h"
#include "host/hosted.h"
#include "replica/nodes.h"
#include "kp/batch.h"
#include "kp/write_txn_markers.h"

#include <stdlib.h>

static void home(struct os_msg *msg, void *owner)
{
    struct marker *m = CONTAINER_OF(msg, struct marker, msg);
    (void)owner;
    m->err = m->append.err;
    kp_writer_fini(&m->batch);
    m->done(m);
}
static void written(struct part_append *a, struct shard *s)
{
    struct marker *m = CONTAINER_OF(a, struct marker, append);
    if (a->err == 0)
        coords_transaction_ended(s->broker->coords, m->topic_id, m->index, m->producer_id, m->commit);
    m->msg.run = home;
    shard_send(s, m->home, &m->msg);
}

static void build(struct marker *m, int64_t now_ms)
{
    struct batch_builder b;
    batch_builder_init(&b);
    batch_add_marker(&b, now_ms, m->producer_id, m->producer_epoch, m->commit, m->coordinator_epoch);
    int rc = batch_finish(&b, &m->batch);
    ASSERT(rc == 0); /* small, and not compressed */
    batch_builder_fini(&b);
}
static void there(struct os_msg *msg, void *owner)
{
    struct shard *s = owner;
    struct marker *m = CONTAINER_OF(msg, struct marker, msg);
    struct part *p;
    m->append.err = hosted_part(s->broker, m->topic_id, m->index, -1, true, &p);
    if (m->append.err) {
        written(&m->append, s);
        return;
    }
    build(m, os_wall_ms(s->os));
    m->append.records = kp_writer_slice(&m->batch);
    part_append(p, &m->append);
}

void marker_write(struct broker *b, struct marker *m)
{
    m->append = (struct part_append){
        .acks_all = true, .internal = true, .done = written, .transaction_version = m->version};
    kp_writer_init(&m->batch, 0);
    m->home = b->shard->id;
    m->msg.run = there;
    shard_send(b->shard, broker_part_shard(b, m->topic_id, m->index), &m->msg);
}

/* ---- of another node's partitions ---- */
struct marker_call {
    struct node_call node;
    struct marker *m;
    struct kp_write_txn_markers_request req;
    struct kp_write_txn_markers_request_writable_txn_marker marker;
    struct kp_write_txn_markers_request_writable_txn_marker_topic topic;
    struct kp_write_txn_markers_response resp;
};

static void call_answered(struct node_call *n, int rc)
{
    struct marker_call *x = CONTAINER_OF(n, struct marker_call, node);
    struct marker *m = x->m;
    const struct kp_write_txn_markers_response *r = &x->resp;
    bool whole = rc == 0 && r->markers_n == 1 && r->markers[0].topics_n == 1 &&
                 r->markers[0].topics[0].partitions_n == 1;
    m->err = rc      ? rc
             : whole ? err_of_kafka(r->markers[0].topics[0].partitions[0].error_code)
                     : ERR_UNKNOWN_SERVER_ERROR;
    node_call_free(n);
    m->done(m);
}

void marker_send(struct broker *b, struct marker *m)
{
    int32_t leader = broker_leader(b, m->topic_id, m->index);
    const struct image_topic *t = image_topic_by_id(&b->image, m->topic_id);
    if (leader == b->node->id || !t) {
        marker_write(b, m);
        return;
    }
    if (leader < 0) {
        m->err = ERR_LEADER_NOT_AVAILABLE;
        m->done(m);
        return;
    }
    struct marker_call *x = xcalloc(1, sizeof *x);
    x->m = m;
    kp_write_txn_markers_request_init(&x->req);
    x->req.markers = &x->marker, x->req.markers_n = 1;
    x->marker = (struct kp_write_txn_markers_request_writable_txn_marker){
        .producer_id = m->producer_id,
        .producer_epoch = m->producer_epoch,
        .transaction_result = m->commit,
        .topics = &x->topic,
        .topics_n = 1,
        .coordinator_epoch = m->coordinator_epoch,
        .transaction_version = m->version,
    };
    x->topic = (struct kp_write_txn_markers_request_writable_txn_marker_topic){
        .name = slice_own(slice_cstr(t->name)), .partition_indexes = &m->index, .partition_indexes_n = 1};
    x->node.owned = x->topic.name;
    x->node.call.key = KP_API_WRITE_TXN_MARKERS;
    x->node.call.req = &x->req;
    x->node.call.resp = &x->resp;
    x->node.done = call_answered;
    node_call(b, leader, &x->node);
}
