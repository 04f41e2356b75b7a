/* AlterMirror, DescribeMirrors and MirrorStatus. */
#include "api/handlers.h"
#include "controller/kraft.h"
#include "base/text.h"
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
    const char *obstacle = NULL;
    for (int32_t i = 0; i < x->in.acls_n && !obstacle; i++)
        if (!x->in.acls[i].remove) obstacle = kraft_acl_obstacle(zero, &x->r->arena);
    if (obstacle) {
        x->out.error_code = KERR_SECURITY_DISABLED;
        x->out.error_message = slice_cstr(obstacle);
    } else ctl_alter_mirror(&zero->image, now, &x->in, &x->r->arena, rs, &x->out);
}

/* The change log gets each address that the brokers are told to log in at, also if they refuse. */
static void alter_log(const struct altering *x, int16_t error)
{
    static const char *const verbs[][2] = {[MIRROR_CREATE] = {"created", "failed to create"},
                                           [MIRROR_ALTER] = {"altered", "failed to alter"},
                                           [MIRROR_PAUSE] = {"paused"},
                                           [MIRROR_RESUME] = {"resumed"},
                                           [MIRROR_PROMOTE] = {"promoted"},
                                           [MIRROR_FAIL_OVER] = {"failed over"},
                                           [MIRROR_DELETE] = {"deleted"}};
    const char *verb =
        x->in.action >= 0 && x->in.action < (int)NELEMS(verbs) ? verbs[x->in.action][error != 0] : NULL;
    struct strbuf line = {0};
    if (!verb) return;
    text_add_printable(&line, slice_cstr(api_who(x->r)));
    strbuf_printf(&line, " %s mirror ", verb);
    text_add_printable(&line, slice_of(x->in.name.p, min_size(x->in.name.n, MIRROR_NAME_BYTES_MAX)));
    if (x->in.source.n) strbuf_add_cstr(&line, " with the source ");
    text_add_printable(&line, x->in.source);
    if (error) strbuf_printf(&line, ": %s", kafka_error_text(error));
    logline(LOG_INFO, "change", "%s", strbuf_cstr(&line));
    strbuf_fini(&line);
}

static void alter_done(struct ctl_op *op, struct shard *home)
{
    struct altering *x = CONTAINER_OF(op, struct altering, op);
    (void)home;
    if (api_passed_back(x->r, op)) return;
    alter_log(x, op->err ? err_kafka(op->err) : x->out.error_code);
    if (op->err) api_alter_mirror_refuse(x->r, op->err, ctl_op_why(op));
    else API_REPLY(x->r, alter_mirror, &x->out);
}

void api_alter_mirror(struct req *r)
{
    struct altering *x = arena_zalloc(&r->arena, 1, sizeof *x);
    struct strbuf why = {0};
    x->r = r;
    if (!API_READ(r, alter_mirror, &x->in)) return;
    bool node = x->in.action == MIRROR_STORE && r->conn->listener->controller && is_from_node(r);
    int rc = node || api_authorize_cluster(r, ACL_ALTER) ? 0 : ERR_CLUSTER_AUTHORIZATION_FAILED;
    if (rc) strbuf_add_cstr(&why, "Changing a mirror needs ALTER on the cluster.");
    else if ((rc = mirror_check(&x->in, &why)) != 0) alter_log(x, err_kafka(rc));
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

/* A line about a topic begins with "Topic NAME" (mirror/plan.h). */
static struct slice lines_conceal(struct req *r, struct slice lines)
{
    struct strbuf out = {0};
    for (struct slice line; (line = text_take_until(&lines, '\n')).n;) {
        struct slice rest = line;
        if (mirror_take_prefix(&rest, "Topic ")) {
            struct slice word = text_take_until(&rest, ' ');
            if (!api_may(r, ACL_DESCRIBE, ACL_TOPIC, text_take_until(&word, ':')))
                line = slice_cstr("It concerns a topic that this login may not describe.");
        }
        strbuf_add_slice(&out, line);
        strbuf_add_char(&out, '\n');
    }
    lines = arena_slice_dup(&r->arena, slice_of(strbuf_cstr(&out), min_size(out.n, KP_STRING_BYTES_MAX)));
    strbuf_fini(&out);
    return lines;
}

/* A topic that the login may not describe still counts for the lag, but loses its name. */
static void topics_conceal(struct req *r, struct kp_describe_mirrors_response *o)
{
    int32_t kept = 0;
    for (int32_t i = 0; i < o->origins_n; i++)
        if (api_may(r, ACL_DESCRIBE, ACL_TOPIC, o->origins[i].name)) o->origins[kept++] = o->origins[i];
    o->origins_n = kept;
    for (int32_t i = 0; i < o->mirrors_n; i++) {
        struct kp_describe_mirrors_response_description *m = &o->mirrors[i];
        m->problems = lines_conceal(r, m->problems);
        m->notes = lines_conceal(r, m->notes);
        m->shares_n = 0;
        for (int32_t k = 0; k < m->copies_n; k++) {
            if (api_may(r, ACL_DESCRIBE, ACL_TOPIC, m->copies[k].name)) continue;
            m->copies[k].name = slice_cstr(MIRROR_HIDDEN);
            if (m->topics.p) m->topics = slice_cstr(MIRROR_HIDDEN);
        }
    }
}

static void described(struct mirror_description *d)
{
    struct req *r = CONTAINER_OF(d, struct describing, description)->r;
    if (!api_may(r, ACL_ALTER, ACL_CLUSTER, slice_cstr(ACL_CLUSTER_NAME))) topics_conceal(r, &d->out);
    API_REPLY(r, describe_mirrors, &d->out);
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
    if (!is_from_node(r) && !api_authorize_cluster(r, changes                ? ACL_CLUSTER_ACTION
                                                      : x->in.with_positions ? ACL_ALTER
                                                                             : ACL_DESCRIBE))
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
