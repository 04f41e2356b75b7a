/* AlterMirror, DescribeMirrors and MirrorStatus. */
#include "api/handlers.h"
#include "ctl/mirrors.h"
#include "mirror/mirror.h"

#define GROUPS_MAX 100000 /* of one MirrorStatus */

static bool is_from_node(struct req *r)
{
    return !r->origin && api_may(r, ACL_CLUSTER_ACTION, ACL_CLUSTER, slice_cstr(ACL_CLUSTER_NAME));
}

/* ---- AlterMirror ---- */
struct altering {
    struct ctl_op op;
    struct req *r;
    struct kp_alter_mirror_request in;
    struct kp_alter_mirror_response out;
};

void api_alter_mirror_refuse(struct req *r, int err, struct slice why)
{
    const struct kp_alter_mirror_response out = {.error_code = err_kafka(err), .error_message = why};
    API_REPLY(r, alter_mirror, &out);
}

static void alter_build(struct ctl_op *op, struct broker *zero, struct ctl_now *now, struct ctl_records *rs)
{
    struct altering *x = CONTAINER_OF(op, struct altering, op);
    ctl_alter_mirror(&zero->image, now, &x->in, &x->r->arena, rs, &x->out);
}

static void alter_done(struct ctl_op *op, struct shard *home)
{
    struct altering *x = CONTAINER_OF(op, struct altering, op);
    (void)home;
    if (api_passed_back(x->r, op)) return;
    if (op->err) api_alter_mirror_refuse(x->r, op->err, ctl_op_why(op));
    else API_REPLY(x->r, alter_mirror, &x->out);
}

void api_alter_mirror(struct req *r)
{
    struct altering *x = arena_zalloc(&r->arena, 1, sizeof *x);
    struct strbuf why = {0};
    x->r = r;
    if (!API_READ(r, alter_mirror, &x->in)) return;
    bool node = x->in.action == MIRROR_CHANGE_ACLS && r->conn->listener->controller && is_from_node(r);
    int rc = node || api_authorize_cluster(r, ACL_ALTER) ? 0 : ERR_CLUSTER_AUTHORIZATION_FAILED;
    if (rc) strbuf_add_cstr(&why, "Changing a mirror needs ALTER on the cluster.");
    else rc = mirror_check(&x->in, &why);
    x->op.build = alter_build;
    x->op.done = alter_done;
    if (rc) api_alter_mirror_refuse(r, rc, strbuf_slice(&why));
    else api_submit(r, &x->op);
    strbuf_fini(&why);
}

/* ---- DescribeMirrors ---- */
struct describing {
    struct mirror_description description;
    struct req *r;
    struct kp_describe_mirrors_request in;
};

static void described(struct mirror_description *d)
{
    API_REPLY(CONTAINER_OF(d, struct describing, description)->r, describe_mirrors, &d->out);
}

void api_describe_mirrors(struct req *r)
{
    struct describing *x = arena_zalloc(&r->arena, 1, sizeof *x);
    x->r = r;
    if (!API_READ(r, describe_mirrors, &x->in)) return;
    x->description = (struct mirror_description){.in = &x->in, .arena = &r->arena, .done = described};
    if (api_authorize_cluster(r, x->in.sync ? ACL_ALTER : ACL_DESCRIBE)) {
        mirror_describe(req_broker(r), &x->description);
        return;
    }
    x->description.out = (struct kp_describe_mirrors_response){
        .error_code = KERR_CLUSTER_AUTHORIZATION_FAILED, .coordinator_id = -1};
    described(&x->description);
}

/* ---- MirrorStatus ---- */
struct reporting {
    struct mirror_query query;
    struct req *r;
    struct kp_mirror_status_request in;
};

static void reported(struct mirror_query *q)
{
    API_REPLY(CONTAINER_OF(q, struct reporting, query)->r, mirror_status, &q->out);
}

static void report_cleanup(struct req *r)
{
    mirror_query_fini(r->cleanup_arg);
}

void api_mirror_status(struct req *r)
{
    struct reporting *x = arena_zalloc(&r->arena, 1, sizeof *x);
    x->r = r;
    if (!API_READ(r, mirror_status, &x->in)) return;
    x->query = (struct mirror_query){.in = &x->in, .arena = &r->arena, .done = reported};
    bool changes = x->in.groups_n > 0 || x->in.lagging >= 0 || x->in.flush;
    if (!is_from_node(r) && !api_authorize_cluster(r, changes ? ACL_CLUSTER_ACTION : ACL_DESCRIBE))
        x->query.out.error_code = KERR_CLUSTER_AUTHORIZATION_FAILED;
    else if (!x->in.name.n || x->in.groups_n > GROUPS_MAX) x->query.out.error_code = KERR_INVALID_REQUEST;
    if (x->query.out.error_code) {
        reported(&x->query);
        return;
    }
    r->cleanup = report_cleanup;
    r->cleanup_arg = &x->query;
    mirror_query(req_broker(r), &x->query);
}
