/* DescribeShareGroupOffsets: start offsets and lag, one group after the other and some partitions at a time.
 *
 *   group_begin --all partitions--> the group's coordinator --+
 *        +----------------------------------------------------+--> for each partition: its share coordinator,
 *                                                                  then its leader for the high watermark */
#include "api/group_request.h"
#include "api/pieces.h"
#include "api/turns.h"
#include "host/hosted.h"
#include "replica/nodes.h"
#include "coord/share_ask.h"
#include "grp/share_group.h"
#include "kp/describe_share_group_offsets.h"
#include "kp/list_offsets.h"

#define AT_ONCE 100
#define GROUPS_TURN 200
#define NAMED_MAX 100000 /* topics and partitions that one request names */
#define LEADER_MS 5000

struct look {
    struct share_ask ask;
    struct os_msg msg;
    struct kp_describe_share_group_offsets_response_partition *out;
    int64_t end;
    int32_t complete;
    int err;
};
struct survey {
    struct group_request g;
    struct turns turns;
    struct pieces pieces;
    struct kp_describe_share_group_offsets_request in;
    int32_t group, topic, partition; /* the next one to look at */
    bool begun;                      /* `out` is that group's */
    int64_t named;
    struct kp_describe_share_group_offsets_response_group out; /* in g.decoded */
    struct look looks[AT_ONCE];
    int looking;
};

/* ---- one partition ---- */
static void look_end(struct os_msg *m, void *owner)
{
    struct look *l = CONTAINER_OF(m, struct look, msg);
    struct survey *x = l->ask.arg;
    (void)owner;
    l->out->error_code = err_kafka(l->err);
    if (l->err) l->out->error_message = slice_cstr(kafka_error_text(l->out->error_code));
    else if (l->end >= 0) l->out->lag = max_i64(max_i64(l->end - l->out->start_offset, 0) - l->complete, 0);
    if (--x->looking == 0) turns_go_on(&x->turns);
}

static void look_here(struct os_msg *m, void *owner)
{
    struct look *l = CONTAINER_OF(m, struct look, msg);
    struct shard *s = owner;
    struct part *p;
    l->err = hosted_part(s->broker, l->ask.call.op.key.topic, l->out->partition_index, -1, true, &p);
    if (!l->err) l->end = p->high_watermark;
    m->run = look_end;
    shard_send(s, l->ask.b->shard->id, m);
}

struct leader_call {
    struct node_call node;
    struct look *look;
    struct kp_list_offsets_request request;
    struct kp_list_offsets_request_topic topic;
    struct kp_list_offsets_request_partition partition;
    struct kp_list_offsets_response response;
};

static void leader_answered(struct node_call *n, int rc)
{
    struct leader_call *x = CONTAINER_OF(n, struct leader_call, node);
    struct look *l = x->look;
    if (rc || x->response.topics_n != 1 || x->response.topics[0].partitions_n != 1)
        l->err = ERR_LEADER_NOT_AVAILABLE;
    else {
        int16_t code = x->response.topics[0].partitions[0].error_code;
        bool hidden =
            code == KERR_REPLICA_NOT_AVAILABLE; /* by a restore, which needs the start offset to go on */
        l->err = hidden ? 0 : err_of_kafka(code);
        l->end = hidden ? -1 : x->response.topics[0].partitions[0].offset;
    }
    node_call_free(n);
    look_end(&l->msg, NULL);
}

static void look_elsewhere(struct broker *b, struct look *l, int32_t leader)
{
    struct leader_call *x = xcalloc(1, sizeof *x);
    x->look = l;
    x->node.owned = slice_own(slice_cstr(image_topic_by_id(&b->image, l->ask.call.op.key.topic)->name));
    x->partition = (struct kp_list_offsets_request_partition){l->out->partition_index, -1, -1};
    x->topic = (struct kp_list_offsets_request_topic){x->node.owned, &x->partition, 1};
    x->request = (struct kp_list_offsets_request){.replica_id = -1, .topics = &x->topic, .topics_n = 1};
    x->node.call.key = KP_API_LIST_OFFSETS;
    x->node.call.req = &x->request;
    x->node.call.resp = &x->response;
    x->node.call.timeout_ms = LEADER_MS;
    x->node.done = leader_answered;
    node_call(b, leader, &x->node);
}

static void look_summarized(struct share_ask *ask)
{
    struct look *l = CONTAINER_OF(ask, struct look, ask);
    const struct share_op *op = &ask->call.op;
    struct broker *b = ask->b;
    int32_t leader = broker_leader(b, op->key.topic, op->key.partition);
    l->err = err_of_kafka(op->error);
    if (!l->err) {
        l->out->start_offset = op->out.start_offset;
        l->out->leader_epoch = op->out.leader_epoch;
        l->complete = op->out.delivery_complete_count;
    }
    l->msg.run = look_here;
    if (l->out->start_offset < 0 || l->complete < 0 || leader < 0) look_end(&l->msg, NULL);
    else if (leader != b->node->id) look_elsewhere(b, l, leader);
    else shard_send(b->shard, broker_part_shard(b, op->key.topic, op->key.partition), &l->msg);
}

static void looks_send(struct survey *x)
{
    struct broker *b = req_broker(x->g.r);
    for (; x->topic < x->out.topics_n; x->topic++, x->partition = 0) {
        struct kp_describe_share_group_offsets_response_topic *to = &x->out.topics[x->topic];
        const struct image_topic *t = image_topic_by_id(&b->image, to->topic_id);
        for (; t && x->partition < to->partitions_n; x->partition++) {
            struct kp_describe_share_group_offsets_response_partition *o = &to->partitions[x->partition];
            if (o->partition_index < 0 || o->partition_index >= t->parts_n) continue;
            if (x->looking == AT_ONCE) return;
            struct look *l = &x->looks[x->looking++];
            *l = (struct look){.ask = {.done = look_summarized, .arg = x}, .out = o, .end = -1};
            l->ask.call.op = (struct share_op){.type = SHARE_SUMMARIZE,
                                               .key = {x->out.group_id, t->id, o->partition_index}};
            share_ask(b, &l->ask);
        }
    }
}

/* ---- one group ---- */
static struct kp_describe_share_group_offsets_response_topic *topic_add(struct survey *x, struct slice name,
                                                                        int32_t partitions)
{
    struct kp_describe_share_group_offsets_response_topic *to = &x->out.topics[x->out.topics_n++];
    to->topic_name = arena_slice_dup(&x->g.decoded, name);
    to->partitions = arena_zalloc(&x->g.decoded, (size_t)partitions, sizeof *to->partitions);
    to->partitions_n = partitions;
    for (int32_t i = 0; i < partitions; i++) to->partitions[i].start_offset = to->partitions[i].lag = -1;
    return to;
}

static void partitions_listed(struct group_request *g)
{
    struct survey *x = CONTAINER_OF(g, struct survey, g);
    const struct grp_share_outcome *got = g->calls[0].c.response;
    const struct grp_tp *v = got->partitions.v;
    x->out.error_code = got->error;
    x->out.topics = arena_zalloc(&g->decoded, got->partitions.n, sizeof *x->out.topics);
    for (size_t from = 0, end = 0; from < got->partitions.n; from = end) {
        const struct image_topic *t = image_topic_by_id(&req_broker(g->r)->image, v[from].topic);
        while (end < got->partitions.n && uuid_eq(v[end].topic, v[from].topic)) end++;
        if (!t || !api_may(g->r, ACL_DESCRIBE, ACL_TOPIC, slice_cstr(t->name))) continue;
        struct kp_describe_share_group_offsets_response_topic *to =
            topic_add(x, slice_cstr(t->name), (int32_t)(end - from));
        to->topic_id = t->id;
        for (size_t i = from; i < end; i++) to->partitions[i - from].partition_index = v[i].partition;
    }
    turns_go_on(&x->turns);
}

static void partitions_named(struct survey *x, const struct kp_describe_share_group_offsets_request_topic *in)
{
    const struct image_topic *t = image_topic(&req_broker(x->g.r)->image, in->topic_name);
    struct kp_describe_share_group_offsets_response_topic *to =
        topic_add(x, in->topic_name, in->partitions_n);
    bool may = api_authorize(x->g.r, ACL_DESCRIBE, ACL_TOPIC, in->topic_name);
    if (t && may) to->topic_id = t->id;
    for (int32_t i = 0; i < in->partitions_n; i++) {
        to->partitions[i].partition_index = in->partitions[i];
        if (may) continue;
        to->partitions[i].error_code = KERR_TOPIC_AUTHORIZATION_FAILED;
        to->partitions[i].error_message = slice_cstr(kafka_error_text(KERR_TOPIC_AUTHORIZATION_FAILED));
    }
}

/* False: the group's coordinator is asked first. */
static bool group_begin(struct survey *x)
{
    const struct kp_describe_share_group_offsets_request_group *in = &x->in.groups[x->group];
    struct req *r = x->g.r;
    arena_reset(&x->g.decoded);
    x->out = (struct kp_describe_share_group_offsets_response_group){.group_id = in->group_id};
    x->topic = x->partition = 0;
    x->begun = true;
    for (int32_t t = 0; t < in->topics_n; t++) x->named += 1 + in->topics[t].partitions_n;
    if (!shares_served(req_broker(r))) x->out.error_code = KERR_UNSUPPORTED_VERSION;
    else if (!api_authorize(r, ACL_DESCRIBE, ACL_GROUP, in->group_id))
        x->out.error_code = KERR_GROUP_AUTHORIZATION_FAILED;
    else if (x->named > NAMED_MAX || pieces_full(&x->pieces) || r->conn->closing)
        x->out.error_code = KERR_POLICY_VIOLATION;
    else if (in->topics_n >= 0) {
        x->out.topics = arena_zalloc(&x->g.decoded, (size_t)in->topics_n, sizeof *x->out.topics);
        for (int32_t t = 0; t < in->topics_n; t++) partitions_named(x, &in->topics[t]);
    } else {
        group_request_again(&x->g, 1);
        group_call_request(&x->g.calls[0], &grp_share_partitions, &in->group_id);
        group_request_send(&x->g, 0, in->group_id);
        group_request_sent(&x->g);
        return false;
    }
    return true;
}

static bool survey_step(struct turns *t)
{
    struct survey *x = CONTAINER_OF(t, struct survey, turns);
    for (int i = 0; x->group < x->in.groups_n; i++, x->group++, x->begun = false) {
        if (i == GROUPS_TURN) return true;
        if (!x->begun && !group_begin(x)) return false;
        looks_send(x);
        if (x->looking) return false;
        pieces_add(&x->pieces,
                   &(struct kp_describe_share_group_offsets_response){.groups = &x->out, .groups_n = 1});
    }
    pieces_end(&x->pieces);
    return false;
}

void api_describe_share_group_offsets(struct req *r)
{
    struct survey *x = arena_zalloc(&r->arena, 1, sizeof *x);
    if (!API_READ(r, describe_share_group_offsets, &x->in)) return;
    group_request_begin(r, &x->g, 1, partitions_listed);
    pieces_begin(&x->pieces, r, &kp_describe_share_group_offsets_response_message,
                 &(struct kp_describe_share_group_offsets_response){0}, x->in.groups_n);
    turns_begin(&x->turns, r, survey_step);
}
