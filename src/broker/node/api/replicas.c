/* What brokers tell the active controller of their replicas: AlterPartition, a leader's new ISR, and
 * AssignReplicasToDirs, where they lie. Decided in ctl/replicas.c. */
#include "api/handlers.h"
#include "controller/controller.h"
#include "api/seen.h"
#include "ctl/brokers.h"
#include "ctl/feature.h"
#include "ctl/replicas.h"
#include "kp/alter_partition.h"
#include "kp/assign_replicas_to_dirs.h"

static struct slice id_bytes(const struct uuid *id)
{
    return slice_of(id->b, sizeof id->b);
}

/* ---- AlterPartition ---- */
struct alter {
    struct ctl_op op;
    struct req *r;
    struct kp_alter_partition_request in;
    struct kp_alter_partition_response out;
    struct seen seen;
};
typedef struct kp_alter_partition_response_partition_data altered;

/* The lists of how it stands are the image's, which changes before the answer is written. */
static void alter_tell(struct req *r, const struct elect_state *s, altered *o)
{
    o->leader_id = s->leader;
    o->leader_epoch = s->leader_epoch;
    o->partition_epoch = s->partition_epoch;
    o->leader_recovery_state = s->recovering;
    o->isr = arena_alloc(&r->arena, (size_t)s->isr.n * sizeof *o->isr);
    memcpy(o->isr, s->isr.v, (size_t)s->isr.n * sizeof *o->isr);
    o->isr_n = s->isr.n;
}

static void alter_topic(struct alter *x, const struct elect *e, int32_t at, struct ctl_records *rs)
{
    const struct kp_alter_partition_request_topic_data *q = &x->in.topics[at];
    struct kp_alter_partition_response_topic_data *to = &x->out.topics[at];
    const struct image_topic *t = image_topic_by_id(e->im, q->topic_id);
    for (int32_t i = 0; i < q->partitions_n; i++) {
        altered *o = &to->partitions[i];
        struct elect_state s;
        int rc = t ? 0 : ERR_UNKNOWN_TOPIC_ID;
        if (!rc && seen_note(&x->seen, id_bytes(&q->topic_id), q->partitions[i].partition_index, 0) >= 0)
            rc = ERR_INVALID_REQUEST;
        if (!rc) rc = ctl_alter_partition(e, t, x->in.broker_id, &q->partitions[i], rs, &s);
        o->error_code = err_kafka(rc);
        if (!rc) alter_tell(x->r, &s, o);
    }
}

static void alter_build(struct ctl_op *op, struct broker *zero, struct ctl_now *now, struct ctl_records *rs)
{
    struct alter *x = CONTAINER_OF(op, struct alter, op);
    struct elect e;
    x->out.error_code = err_kafka(ctl_broker_epoch_check(&zero->image, x->in.broker_id, x->in.broker_epoch));
    if (x->out.error_code) return;
    elect_init(&e, &zero->image, now, &x->r->arena);
    for (int32_t i = 0; i < x->in.topics_n; i++) alter_topic(x, &e, i, rs);
}

static void alter_done(struct ctl_op *op, struct shard *home)
{
    struct alter *x = CONTAINER_OF(op, struct alter, op);
    (void)home;
    if (op->err) x->out.error_code = err_kafka(op->err);
    if (x->out.error_code) x->out.topics_n = 0;
    API_REPLY(x->r, alter_partition, &x->out);
}

static void alter_prepare(struct alter *x)
{
    struct arena *a = &x->r->arena;
    size_t parts = 0;
    x->out.topics = arena_zalloc(a, (size_t)x->in.topics_n, sizeof *x->out.topics);
    for (int32_t i = 0; i < x->in.topics_n; i++) {
        const struct kp_alter_partition_request_topic_data *q = &x->in.topics[i];
        struct kp_alter_partition_response_topic_data *to = &x->out.topics[x->out.topics_n++];
        kp_alter_partition_response_topic_data_init(to);
        to->topic_id = q->topic_id;
        to->partitions = arena_zalloc(a, (size_t)q->partitions_n, sizeof *to->partitions);
        for (int32_t k = 0; k < q->partitions_n; k++) {
            altered *o = &to->partitions[to->partitions_n++];
            kp_alter_partition_response_partition_data_init(o);
            o->partition_index = q->partitions[k].partition_index;
        }
        parts += (size_t)q->partitions_n;
    }
    seen_init(&x->seen, a, parts, prng_next(&req_broker(x->r)->prng));
}

void api_alter_partition(struct req *r)
{
    struct alter *x = arena_zalloc(&r->arena, 1, sizeof *x);
    x->r = r;
    if (!API_READ(r, alter_partition, &x->in)) return;
    kp_alter_partition_response_init(&x->out);
    if (!api_authorize_cluster(r, ACL_CLUSTER_ACTION)) {
        x->out.error_code = KERR_CLUSTER_AUTHORIZATION_FAILED;
        API_REPLY(r, alter_partition, &x->out);
        return;
    }
    alter_prepare(x);
    x->op.build = alter_build;
    x->op.done = alter_done;
    ctl_submit(req_broker(r), &x->op);
}

/* ---- AssignReplicasToDirs ---- */
struct assign {
    struct ctl_op op;
    struct req *r;
    struct kp_assign_replicas_to_dirs_request in;
    struct kp_assign_replicas_to_dirs_response out;
    struct seen seen;
};

static void assign_topic(struct assign *x, const struct elect *e, struct uuid dir,
                         struct kp_assign_replicas_to_dirs_response_topic_data *to, struct ctl_records *rs)
{
    const struct image_topic *t = image_topic_by_id(e->im, to->topic_id);
    for (int32_t i = 0; i < to->partitions_n; i++) {
        struct kp_assign_replicas_to_dirs_response_partition_data *o = &to->partitions[i];
        int rc = t ? 0 : ERR_UNKNOWN_TOPIC_ID;
        if (!rc && seen_note(&x->seen, id_bytes(&to->topic_id), o->partition_index, 0) >= 0)
            rc = ERR_INVALID_REQUEST; /* it lies in one directory */
        if (!rc) rc = ctl_replica_dir(e, t, o->partition_index, x->in.broker_id, dir, rs);
        o->error_code = err_kafka(rc);
    }
}

static void assign_build(struct ctl_op *op, struct broker *zero, struct ctl_now *now, struct ctl_records *rs)
{
    struct assign *x = CONTAINER_OF(op, struct assign, op);
    struct elect e;
    int rc = image_metadata_version(&zero->image) < MV_DIRECTORIES
                 ? ERR_UNSUPPORTED_VERSION
                 : ctl_broker_epoch_check(&zero->image, x->in.broker_id, x->in.broker_epoch);
    x->out.error_code = err_kafka(rc);
    if (rc) return;
    elect_init(&e, &zero->image, now, &x->r->arena);
    for (int32_t i = 0; i < x->out.directories_n; i++)
        for (int32_t k = 0; k < x->out.directories[i].topics_n; k++)
            assign_topic(x, &e, x->out.directories[i].id, &x->out.directories[i].topics[k], rs);
}

static void assign_done(struct ctl_op *op, struct shard *home)
{
    struct assign *x = CONTAINER_OF(op, struct assign, op);
    (void)home;
    if (op->err) x->out.error_code = err_kafka(op->err);
    if (x->out.error_code) x->out.directories_n = 0;
    API_REPLY(x->r, assign_replicas_to_dirs, &x->out);
}

/* The answer has the request's form. */
static void assign_prepare(struct assign *x)
{
    struct arena *a = &x->r->arena;
    size_t parts = 0;
    x->out.directories = arena_zalloc(a, (size_t)x->in.directories_n, sizeof *x->out.directories);
    for (int32_t i = 0; i < x->in.directories_n; i++) {
        const struct kp_assign_replicas_to_dirs_request_directory_data *d = &x->in.directories[i];
        struct kp_assign_replicas_to_dirs_response_directory_data *to =
            &x->out.directories[x->out.directories_n++];
        to->id = d->id;
        to->topics = arena_zalloc(a, (size_t)d->topics_n, sizeof *to->topics);
        for (int32_t k = 0; k < d->topics_n; k++) {
            const struct kp_assign_replicas_to_dirs_request_topic_data *t = &d->topics[k];
            struct kp_assign_replicas_to_dirs_response_topic_data *o = &to->topics[to->topics_n++];
            o->topic_id = t->topic_id;
            o->partitions = arena_zalloc(a, (size_t)t->partitions_n, sizeof *o->partitions);
            for (int32_t p = 0; p < t->partitions_n; p++)
                o->partitions[o->partitions_n++].partition_index = t->partitions[p].partition_index;
            parts += (size_t)t->partitions_n;
        }
    }
    seen_init(&x->seen, a, parts, prng_next(&req_broker(x->r)->prng));
}

void api_assign_replicas_to_dirs(struct req *r)
{
    struct assign *x = arena_zalloc(&r->arena, 1, sizeof *x);
    x->r = r;
    if (!API_READ(r, assign_replicas_to_dirs, &x->in)) return;
    kp_assign_replicas_to_dirs_response_init(&x->out);
    if (!api_authorize_cluster(r, ACL_CLUSTER_ACTION)) {
        x->out.error_code = KERR_CLUSTER_AUTHORIZATION_FAILED;
        API_REPLY(r, assign_replicas_to_dirs, &x->out);
        return;
    }
    assign_prepare(x);
    x->op.build = assign_build;
    x->op.done = assign_done;
    ctl_submit(req_broker(r), &x->op);
}
