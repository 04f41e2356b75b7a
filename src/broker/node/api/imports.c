/* AlterImports and ImportRecords: topics that get another cluster's batches at their own offsets. The
 * decisions are in ctl/imports.h and part/import.h. */
#include "api/handlers.h"
#include "ctl/imports.h"
#include "host/checkpoint_write.h"
#include "host/hosted.h"
#include "kp/import_records.h"
#include "part/import.h"

#include <stdio.h>

#define IMPORT_PARTITIONS_MAX 10000 /* of one request */

/* ---- AlterImports ---- */
struct altering {
    struct ctl_op op;
    struct req *r;
    struct kp_alter_imports_request in;
    struct kp_alter_imports_response out;
};

static void alter_refuse(struct req *r, int err, struct slice why)
{
    const struct kp_alter_imports_response out = {.error_code = err_kafka(err), .error_message = why};
    API_REPLY(r, alter_imports, &out);
}

void api_own_refused(struct req *r)
{
    struct slice why = slice_cstr("The active controller runs Apache Kafka, which cannot "
                                  "keep another cluster's offsets. Upgrade the controllers.");
    if (r->key == KP_API_ALTER_MIRROR) api_alter_mirror_refuse(r, ERR_UNSUPPORTED_VERSION, why);
    else alter_refuse(r, ERR_UNSUPPORTED_VERSION, why);
}

static void alter_build(struct ctl_op *op, struct broker *zero, struct ctl_now *now, struct ctl_records *rs)
{
    struct altering *x = CONTAINER_OF(op, struct altering, op);
    ctl_alter_imports(&zero->image, now, &x->in, &x->r->arena, rs, &x->out);
}

static void alter_done(struct ctl_op *op, struct shard *home)
{
    struct altering *x = CONTAINER_OF(op, struct altering, op);
    (void)home;
    if (api_passed_back(x->r, op)) return;
    if (op->err) alter_refuse(x->r, op->err, ctl_op_why(op));
    else API_REPLY(x->r, alter_imports, &x->out);
}

void api_alter_imports(struct req *r)
{
    struct altering *x = arena_zalloc(&r->arena, 1, sizeof *x);
    x->r = r;
    if (!API_READ(r, alter_imports, &x->in)) return;
    /* Brokers send it for their mirrors. */
    bool node = r->conn->listener->controller && !r->origin &&
                api_may(r, ACL_CLUSTER_ACTION, ACL_CLUSTER, slice_cstr(ACL_CLUSTER_NAME));
    if (!node && !api_authorize_cluster(r, ACL_ALTER)) {
        alter_refuse(r, ERR_CLUSTER_AUTHORIZATION_FAILED,
                     slice_cstr("An import needs ALTER on the cluster."));
        return;
    }
    x->op.build = alter_build;
    x->op.done = alter_done;
    api_submit(r, &x->op);
}

/* ---- ImportRecords ---- */
struct importing {
    struct req *r;
    struct kp_import_records_request in;
    struct kp_import_records_response out;
    int waiting;
};
/* One partition. It belongs to the partition's shard until it comes home. */
struct piece {
    struct os_msg msg;
    struct importing *request;
    const struct kp_import_records_request_partition *in;
    struct kp_import_records_response_partition_result *out;
    struct part_import import;
    struct part_append append;
};

static void importing_release(struct importing *x)
{
    if (--x->waiting == 0) API_REPLY(x->r, import_records, &x->out);
}

static void piece_home(struct os_msg *m, void *owner)
{
    (void)owner;
    importing_release(CONTAINER_OF(m, struct piece, msg)->request);
}

static void piece_done(struct part_append *a, struct shard *s)
{
    struct piece *x = CONTAINER_OF(a, struct piece, append);
    x->out->error_code = err_kafka(a->err);
    if (a->err && x->import.why[0]) x->out->error_message = slice_cstr(x->import.why);
    x->msg.run = piece_home;
    shard_send(s, x->request->r->net->shard->id, &x->msg);
}

static int piece_import(struct piece *x, struct broker *b, struct part *p)
{
    const struct import state = import_of(&b->image, p->topic_id);
    bool ours = slice_eq(state.owner, x->request->in.owner);
    if (!import_runs(&state) || !ours) {
        snprintf(x->import.why, sizeof x->import.why, "%s",
                 ours ? "the import has finished" : "the topic is not part of this import");
        return ERR_POLICY_VIOLATION;
    }
    int rc = part_import(p, &x->import);
    if (p->cut_offset >= 0) broker_ask_checkpoints(b);
    x->out->start_offset = log_start_offset(p->log);
    x->out->end_offset = log_end_offset(p->log);
    return rc == ERR_BUSY ? ERR_REPLICA_NOT_AVAILABLE : rc;
}

static void piece_there(struct os_msg *m, void *owner)
{
    struct piece *x = CONTAINER_OF(m, struct piece, msg);
    struct shard *s = owner;
    struct part *p;
    x->append.err = hosted_part(s->broker, x->in->topic_id, x->in->index, -1, true, &p);
    if (x->append.err == 0) x->append.err = piece_import(x, s->broker, p);
    if (x->append.err) piece_done(&x->append, s);
    else part_await(p, &x->append);
}

void api_import_records(struct req *r)
{
    struct broker *b = req_broker(r);
    struct importing *x = arena_zalloc(&r->arena, 1, sizeof *x);
    x->r = r;
    if (!API_READ(r, import_records, &x->in)) return;
    if (x->in.partitions_n > IMPORT_PARTITIONS_MAX) {
        req_kill(r, "an ImportRecords request names more than 10,000 partitions");
        return;
    }
    bool may = api_authorize_cluster(r, ACL_ALTER);
    x->out.partitions = arena_zalloc(&r->arena, (size_t)x->in.partitions_n, sizeof *x->out.partitions);
    x->out.partitions_n = x->in.partitions_n;
    x->waiting = 1;
    for (int32_t i = 0; i < x->in.partitions_n; i++) {
        const struct kp_import_records_request_partition *in = &x->in.partitions[i];
        struct kp_import_records_response_partition_result *out = &x->out.partitions[i];
        const struct image_topic *t = image_topic_by_id(&b->image, in->topic_id);
        kp_import_records_response_partition_result_init(out);
        if (!may) out->error_code = KERR_CLUSTER_AUTHORIZATION_FAILED;
        else if (!t) out->error_code = KERR_UNKNOWN_TOPIC_ID;
        else if (in->index < 0 || in->index >= t->parts_n) out->error_code = KERR_UNKNOWN_TOPIC_OR_PARTITION;
        if (out->error_code) continue;
        struct piece *piece = arena_alloc(&r->arena, sizeof *piece);
        *piece = (struct piece){
            .msg.run = piece_there,
            .request = x,
            .in = in,
            .out = out,
            .import = {.start_offset = in->start_offset,
                       .from_offset = in->from_offset,
                       .unsynced = x->in.unsynced,
                       .batches = in->records.s},
            .append = {.timeout_ms = (int32_t)max_i64(x->in.timeout_ms, 1),
                       .unsynced = x->in.unsynced,
                       .done = piece_done},
        };
        x->waiting++;
        shard_send(b->shard, broker_part_shard(b, t->id, in->index), &piece->msg);
    }
    importing_release(x);
}
