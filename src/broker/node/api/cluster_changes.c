/* UnregisterBroker, UnregisterController and UpdateFeatures: decided by the controller (ctl/cluster.c). */
#include "api/handlers.h"
#include "controller/controller.h"
#include "controller/kraft.h"
#include "kp/unregister_broker.h"
#include "kp/unregister_controller.h"
#include "kp/update_features.h"

struct cluster_change {
    struct ctl_op op;
    struct req *r;
    int16_t error;
    struct slice message;
    struct kp_unregister_broker_request unregister;
    struct kp_unregister_controller_request retire;
    struct kp_update_features_request update;
    struct kraft_asked upgrade; /* of the quorum */
    bool trial;                 /* then first of all it is seen whether the features will do */
};

static void change_result(struct cluster_change *x, int rc, struct strbuf *why)
{
    x->error = err_kafka(rc);
    if (rc) x->message = why->n ? arena_slice_dup(&x->r->arena, strbuf_slice(why)) : slice_cstr(err_text(rc));
    strbuf_fini(why);
}

static struct cluster_change *change_new(struct req *r)
{
    struct cluster_change *x = arena_zalloc(&r->arena, 1, sizeof *x);
    x->r = r;
    return x;
}

/* Sends it to the controller; who may not alter the cluster gets the answer of done at once. */
static void change_submit(struct cluster_change *x)
{
    struct broker *b = req_broker(x->r);
    if (api_authorize_cluster(x->r, ACL_ALTER)) {
        api_submit(x->r, &x->op);
        return;
    }
    x->error = KERR_CLUSTER_AUTHORIZATION_FAILED;
    x->message = slice_cstr(kafka_error_text(x->error));
    x->op.done(&x->op, b->shard);
}

static void change_done(struct cluster_change *x)
{
    if (!x->op.err) return;
    x->error = err_kafka(x->op.err);
    x->message = ctl_op_why(&x->op);
}

/* ---- UnregisterBroker ---- */
static void unregister_build(struct ctl_op *op, struct broker *zero, struct ctl_now *now,
                             struct ctl_records *rs)
{
    struct cluster_change *x = CONTAINER_OF(op, struct cluster_change, op);
    struct strbuf why;
    strbuf_init(&why);
    change_result(x, ctl_unregister_broker(&zero->image, now, x->unregister.broker_id, rs, &why), &why);
}

static void unregister_done(struct ctl_op *op, struct shard *home)
{
    struct cluster_change *x = CONTAINER_OF(op, struct cluster_change, op);
    struct kp_unregister_broker_response out;
    (void)home;
    if (api_passed_back(x->r, op)) return;
    change_done(x);
    kp_unregister_broker_response_init(&out);
    out.error_code = x->error;
    out.error_message = x->message;
    API_REPLY(x->r, unregister_broker, &out);
}

void api_unregister_broker(struct req *r)
{
    struct cluster_change *x = change_new(r);
    if (!API_READ(r, unregister_broker, &x->unregister)) return;
    x->op.build = unregister_build;
    x->op.done = unregister_done;
    change_submit(x);
}

/* ---- UnregisterController ---- */
static void retire_build(struct ctl_op *op, struct broker *zero, struct ctl_now *now, struct ctl_records *rs)
{
    struct cluster_change *x = CONTAINER_OF(op, struct cluster_change, op);
    struct strbuf why;
    int rc = ERR_INVALID_REQUEST;
    strbuf_init(&why);
    if (x->retire.controller_id == now->node_id)
        strbuf_add_cstr(&why, "Controller cannot unregister itself while it is active.");
    else rc = ctl_unregister_controller(&zero->image, x->retire.controller_id, rs, &why);
    change_result(x, rc, &why);
}

static void retire_done(struct ctl_op *op, struct shard *home)
{
    struct cluster_change *x = CONTAINER_OF(op, struct cluster_change, op);
    (void)home;
    if (api_passed_back(x->r, op)) return;
    change_done(x);
    struct kp_unregister_controller_response out = {.error_code = x->error, .error_message = x->message};
    API_REPLY(x->r, unregister_controller, &out);
}

void api_unregister_controller(struct req *r)
{
    struct cluster_change *x = change_new(r);
    if (!API_READ(r, unregister_controller, &x->retire)) return;
    x->op.build = retire_build;
    x->op.done = retire_done;
    change_submit(x);
}

/* ---- UpdateFeatures ---- */
/* kraft.version is no metadata record: the quorum itself changes. */
static bool upgrades_quorum(const struct cluster_change *x)
{
    bool yes = false;
    for (int32_t i = 0; i < x->update.feature_updates_n; i++)
        yes |= slice_eq_cstr(x->update.feature_updates[i].feature, "kraft.version") &&
               x->update.feature_updates[i].max_version_level > req_broker(x->r)->image.kraft_version;
    return yes && !x->update.validate_only;
}

static void features_build(struct ctl_op *op, struct broker *zero, struct ctl_now *now,
                           struct ctl_records *rs)
{
    struct cluster_change *x = CONTAINER_OF(op, struct cluster_change, op);
    struct strbuf why;
    strbuf_init(&why);
    int rc = ERR_INVALID_UPDATE_VERSION;
    struct raft_status quorum = {0};
    if (!conf_alone(&zero->conf)) kraft_status(zero, &quorum);
    for (int32_t i = 0; i < quorum.voters.n; i++) i64s_add(&now->voters, quorum.voters.v[i].key.id);
    if (upgrades_quorum(x) && conf_alone(&zero->conf))
        strbuf_add_cstr(&why, "This is a standalone node; its quorum type was fixed when it was formatted.");
    else rc = ctl_update_features(&zero->image, now, &x->update, rs, &why);
    i64s_fini(&now->voters);
    if (rc || x->update.validate_only || x->trial) ctl_records_cut(rs, 0);
    change_result(x, rc, &why);
    /* A new metadata.version can put cordons into effect. Without heartbeats, a node records them by an
     * operation that queues behind this one. */
    if (rs->n && conf_alone(&zero->conf) && zero->on_limits) zero->on_limits(zero->on_settings_arg);
}

static void features_tell(struct cluster_change *x)
{
    struct kp_update_features_response out;
    struct req *r = x->r;
    kp_update_features_response_init(&out);
    out.error_code = x->error;
    out.error_message = x->message;
    if (r->version < 2 && !x->error) { /* all features fare alike; an error is told once */
        out.results = arena_zalloc(&r->arena, (size_t)x->update.feature_updates_n, sizeof *out.results);
        for (int32_t i = 0; i < x->update.feature_updates_n; i++)
            out.results[out.results_n++] = (struct kp_update_features_response_updatable_feature_result){
                x->update.feature_updates[i].feature, 0, slice_cstr("NONE")};
    }
    API_REPLY(r, update_features, &out);
}

static void upgraded(struct kraft_asked *a, struct shard *zero)
{
    struct cluster_change *x = CONTAINER_OF(a, struct cluster_change, upgrade);
    const struct raft_answer *w = &a->asked.answer;
    (void)zero;
    x->error = w->error;
    x->trial = false;
    if (!w->error) {
        api_submit(x->r, &x->op);
        return;
    }
    x->message = slice_cstr(w->why ? w->why : kafka_error_text(w->error));
    features_tell(x);
}

static void features_done(struct ctl_op *op, struct shard *home)
{
    struct cluster_change *x = CONTAINER_OF(op, struct cluster_change, op);
    (void)home;
    if (api_passed_back(x->r, op)) return;
    change_done(x);
    if (x->error || !x->trial) features_tell(x);
    else {
        x->upgrade.asked.request =
            (struct raft_request){.api = RAFT_UPGRADE, .epoch = -1, .from = {.id = -1}};
        x->upgrade.done = upgraded;
        kraft_ask(req_broker(x->r), &x->upgrade);
    }
}

void api_update_features(struct req *r)
{
    struct cluster_change *x = change_new(r);
    if (!API_READ(r, update_features, &x->update)) return;
    x->trial = upgrades_quorum(x);
    x->op.build = features_build;
    x->op.done = features_done;
    change_submit(x);
}
