/* ElectLeaders: an administrator wants the preferred leaders back, or any leader at all. Who may lead is
 * decided in ctl/elect.c. */
#include "api/handlers.h"
#include "controller/controller.h"
#include "api/seen.h"
#include "ctl/elect.h"
#include "kp/elect_leaders.h"

enum { TYPE_PREFERRED = 0, TYPE_UNCLEAN = 1, TYPE_DENIED = INT8_MIN };

#define ELECTED(f) kp_elect_leaders_response_replica_election_result##f
#define ELECTED_PART kp_elect_leaders_response_partition_result

struct election {
    struct ctl_op op;
    struct req *r;
    int8_t type;
    struct kp_elect_leaders_request in;
    struct kp_elect_leaders_response out;
    struct seen seen;
};

static bool election_known(const struct election *x)
{
    return x->type == TYPE_PREFERRED || x->type == TYPE_UNCLEAN;
}

static int16_t elect_part(struct election *x, const struct elect *e, const struct image_topic *t,
                          int32_t index, struct ctl_records *rs)
{
    int before = rs->n;
    int rc = elect_leader(e, t, index, x->type == TYPE_UNCLEAN ? ELECT_ANEW : ELECT_PREFERRED, rs);
    if (rs->n > before && seen_note(&x->seen, slice_of(t->id.b, sizeof t->id.b), index, 0) >= 0)
        ctl_records_cut(rs, before); /* named twice, elected once */
    return err_kafka(rc);
}

/* e is NULL where nothing is elected. */
static struct ELECTED_PART elect(struct election *x, const struct elect *e, const struct image_topic *t,
                                 struct slice name, int32_t index, struct ctl_records *rs)
{
    struct ELECTED_PART o = {.partition_id = index};
    struct strbuf why;
    strbuf_init(&why);
    if (x->type == TYPE_DENIED) {
        o.error_code = KERR_CLUSTER_AUTHORIZATION_FAILED;
        strbuf_add_cstr(&why, kafka_error_text(o.error_code));
    } else if (!election_known(x)) {
        o.error_code = KERR_INVALID_REQUEST;
        strbuf_printf(&why, "Unknown election type %d", x->type);
    } else if (!t || index < 0 || index >= t->parts_n) {
        o.error_code = KERR_UNKNOWN_TOPIC_OR_PARTITION;
        strbuf_add_cstr(&why, t ? "No such partition as " : "No such topic as ");
        strbuf_add(&why, name.p, name.n);
        if (t) strbuf_printf(&why, "-%d", index);
    } else {
        o.error_code = elect_part(x, e, t, index, rs);
        if (o.error_code == KERR_PREFERRED_LEADER_NOT_AVAILABLE)
            strbuf_add_cstr(&why, "The preferred leader was not available.");
        else if (o.error_code) strbuf_add_cstr(&why, kafka_error_text(o.error_code));
    }
    if (o.error_code) o.error_message = arena_slice_dup(&x->r->arena, strbuf_slice(&why));
    strbuf_fini(&why);
    return o;
}

/* Every partition of the cluster; those that need no election are not told. */
static void elect_everywhere(struct election *x, const struct elect *e, struct broker *zero,
                             struct ctl_records *rs)
{
    struct arena *a = &x->r->arena;
    int n;
    struct image_topic **t = image_sorted(&zero->image, &n);
    x->out.replica_election_results = arena_zalloc(a, (size_t)n, sizeof *x->out.replica_election_results);
    for (int i = 0; i < n; i++) {
        struct ELECTED() *to = &x->out.replica_election_results[x->out.replica_election_results_n++];
        ELECTED(_init)(to);
        to->topic = arena_slice_dup(a, slice_cstr(t[i]->name));
        to->partition_result = arena_zalloc(a, (size_t)t[i]->parts_n, sizeof *to->partition_result);
        for (int32_t k = 0; k < t[i]->parts_n; k++) {
            struct ELECTED_PART o = elect(x, e, t[i], to->topic, k, rs);
            if (o.error_code != KERR_ELECTION_NOT_NEEDED) to->partition_result[to->partition_result_n++] = o;
        }
    }
}

static void elect_named(struct election *x, const struct elect *e, struct ctl_records *rs)
{
    struct arena *a = &x->r->arena;
    x->out.replica_election_results =
        arena_zalloc(a, (size_t)x->in.topic_partitions_n, sizeof *x->out.replica_election_results);
    for (int32_t i = 0; i < x->in.topic_partitions_n; i++) {
        const struct kp_elect_leaders_request_topic_partitions *q = &x->in.topic_partitions[i];
        const struct image_topic *t = e ? image_topic(e->im, q->topic) : NULL;
        struct ELECTED() *to = &x->out.replica_election_results[x->out.replica_election_results_n++];
        ELECTED(_init)(to);
        to->topic = q->topic;
        to->partition_result = arena_zalloc(a, (size_t)q->partitions_n, sizeof *to->partition_result);
        for (int32_t k = 0; k < q->partitions_n; k++)
            to->partition_result[to->partition_result_n++] = elect(x, e, t, q->topic, q->partitions[k], rs);
    }
}

static void election_build(struct ctl_op *op, struct broker *zero, struct ctl_now *now,
                           struct ctl_records *rs)
{
    struct election *x = CONTAINER_OF(op, struct election, op);
    struct elect e;
    elect_init(&e, &zero->image, now, &x->r->arena);
    if (x->in.topic_partitions_n < 0) elect_everywhere(x, &e, zero, rs);
    else elect_named(x, &e, rs);
}

static void election_done(struct ctl_op *op, struct shard *home)
{
    struct election *x = CONTAINER_OF(op, struct election, op);
    (void)home;
    if (api_passed_back(x->r, op)) return;
    if (op->err && x->r->version == 0) { /* it has no field for this error */
        req_kill(x->r, "the controller could not carry out ElectLeaders");
        return;
    }
    if (op->err) {
        x->out.error_code = err_kafka(op->err);
        x->out.replica_election_results_n = 0;
    }
    API_REPLY(x->r, elect_leaders, &x->out);
}

void api_elect_leaders(struct req *r)
{
    struct election *x = arena_zalloc(&r->arena, 1, sizeof *x);
    size_t parts = 0;
    x->r = r;
    if (!API_READ(r, elect_leaders, &x->in)) return;
    kp_elect_leaders_response_init(&x->out);
    x->type = r->version == 0 ? TYPE_PREFERRED : x->in.election_type;
    if (!election_known(x) && x->in.topic_partitions_n != 0) x->out.error_code = KERR_INVALID_REQUEST;
    if (!api_authorize_cluster(r, ACL_ALTER)) {
        x->out.error_code = KERR_CLUSTER_AUTHORIZATION_FAILED;
        x->type = TYPE_DENIED;
    }
    if (!election_known(x)) {
        if (x->in.topic_partitions_n > 0) elect_named(x, NULL, NULL);
        API_REPLY(r, elect_leaders, &x->out);
        return;
    }
    for (int32_t i = 0; i < x->in.topic_partitions_n; i++)
        parts += (size_t)x->in.topic_partitions[i].partitions_n;
    seen_init(&x->seen, &r->arena, parts, prng_next(&req_broker(r)->prng));
    x->op.build = election_build;
    x->op.done = election_done;
    api_submit(r, &x->op);
}
