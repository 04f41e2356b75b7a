/* Moves of partitions to other brokers: AlterPartitionReassignments begins them, changes them and takes them
 * back, which ctl/replicas.c decides; ListPartitionReassignments tells of those under way. */
#include "api/handlers.h"
#include "controller/controller.h"
#include "api/seen.h"
#include "ctl/replicas.h"
#include "kp/alter_partition_reassignments.h"
#include "kp/list_partition_reassignments.h"

/* ---- AlterPartitionReassignments ---- */
#define TOPIC_MOVES(f) kp_alter_partition_reassignments_response_reassignable_topic##f
#define PART_MOVE(f) kp_alter_partition_reassignments_response_reassignable_partition##f

struct reassign {
    struct ctl_op op;
    struct req *r;
    struct kp_alter_partition_reassignments_request in;
    struct kp_alter_partition_reassignments_response out;
    struct seen seen;
};

static int reassign_part(struct reassign *x, const struct elect *e, const struct image_topic *t,
                         const struct kp_alter_partition_reassignments_request_reassignable_topic *q,
                         const struct kp_alter_partition_reassignments_request_reassignable_partition *p,
                         struct ctl_records *rs, struct strbuf *why)
{
    if (!t) {
        strbuf_add_cstr(why, "Unable to find a topic named ");
        strbuf_add_slice(why, q->name);
        strbuf_add_cstr(why, ".");
        return ERR_UNKNOWN_TOPIC_OR_PARTITION;
    }
    if (p->partition_index < 0 || p->partition_index >= t->parts_n) {
        strbuf_printf(why, "Unable to find partition %s:%d.", t->name, p->partition_index);
        return ERR_UNKNOWN_TOPIC_OR_PARTITION;
    }
    if (seen_note(&x->seen, q->name, p->partition_index, 0) >= 0) {
        strbuf_printf(why, "The request names partition %s:%d twice.", t->name, p->partition_index);
        return ERR_INVALID_REQUEST;
    }
    if (p->replicas_n < 0) return ctl_cancel_move(e, t, p->partition_index, rs, why);
    return ctl_move_replicas(e, t, p->partition_index, p->replicas, p->replicas_n,
                             x->in.allow_replication_factor_change, rs, why);
}

static void reassign_build(struct ctl_op *op, struct broker *zero, struct ctl_now *now,
                           struct ctl_records *rs)
{
    struct reassign *x = CONTAINER_OF(op, struct reassign, op);
    struct strbuf why;
    struct elect e;
    strbuf_init(&why);
    elect_init(&e, &zero->image, now, &x->r->arena);
    for (int32_t i = 0; i < x->in.topics_n; i++) {
        const struct image_topic *t = image_topic(&zero->image, x->in.topics[i].name);
        for (int32_t k = 0; k < x->in.topics[i].partitions_n; k++) {
            struct PART_MOVE() *o = &x->out.responses[i].partitions[k];
            strbuf_reset(&why);
            int rc = reassign_part(x, &e, t, &x->in.topics[i], &x->in.topics[i].partitions[k], rs, &why);
            if (!rc) continue;
            o->error_code = err_kafka(rc);
            o->error_message = why.n ? arena_slice_dup(&x->r->arena, strbuf_slice(&why))
                                     : slice_cstr(kafka_error_text(o->error_code));
        }
    }
    strbuf_fini(&why);
}

/* Everything that was asked for has come to this. */
static void reassign_fail(struct reassign *x, int16_t error, struct slice message)
{
    x->out.error_code = error;
    x->out.error_message = message;
    for (int32_t i = 0; i < x->out.responses_n; i++)
        for (int32_t k = 0; k < x->out.responses[i].partitions_n; k++) {
            x->out.responses[i].partitions[k].error_code = error;
            x->out.responses[i].partitions[k].error_message = message;
        }
}

static void reassign_done(struct ctl_op *op, struct shard *home)
{
    struct reassign *x = CONTAINER_OF(op, struct reassign, op);
    (void)home;
    if (api_passed_back(x->r, op)) return;
    if (op->err) reassign_fail(x, err_kafka(op->err), ctl_op_why(op));
    API_REPLY(x->r, alter_partition_reassignments, &x->out);
}

static void reassign_prepare(struct reassign *x)
{
    struct arena *a = &x->r->arena;
    size_t parts = 0;
    kp_alter_partition_reassignments_response_init(&x->out);
    x->out.error_message = (struct slice){0};
    x->out.allow_replication_factor_change = x->in.allow_replication_factor_change;
    x->out.responses = arena_zalloc(a, (size_t)x->in.topics_n, sizeof *x->out.responses);
    for (int32_t i = 0; i < x->in.topics_n; i++) {
        struct TOPIC_MOVES() *to = &x->out.responses[x->out.responses_n++];
        int32_t n = x->in.topics[i].partitions_n;
        TOPIC_MOVES(_init)(to);
        to->name = x->in.topics[i].name;
        to->partitions = arena_zalloc(a, (size_t)n, sizeof *to->partitions);
        for (int32_t k = 0; k < n; k++)
            to->partitions[to->partitions_n++].partition_index =
                x->in.topics[i].partitions[k].partition_index;
        parts += (size_t)n;
    }
    seen_init(&x->seen, a, parts, prng_next(&req_broker(x->r)->prng));
}

void api_alter_partition_reassignments(struct req *r)
{
    struct reassign *x = arena_zalloc(&r->arena, 1, sizeof *x);
    x->r = r;
    if (!API_READ(r, alter_partition_reassignments, &x->in)) return;
    reassign_prepare(x);
    if (!api_authorize_cluster(r, ACL_ALTER)) {
        reassign_fail(x, KERR_CLUSTER_AUTHORIZATION_FAILED,
                      slice_cstr(kafka_error_text(KERR_CLUSTER_AUTHORIZATION_FAILED)));
        API_REPLY(r, alter_partition_reassignments, &x->out);
        return;
    }
    x->op.build = reassign_build;
    x->op.done = reassign_done;
    api_submit(r, &x->op);
}

/* ---- ListPartitionReassignments ---- */
#define MOVING(f) kp_list_partition_reassignments_response_ongoing_topic_reassignment##f
#define MOVE(f) kp_list_partition_reassignments_response_ongoing_partition_reassignment##f

static bool moves(const struct image_part *p)
{
    return p->adding_n > 0 || p->removing_n > 0;
}

static void add_part(struct MOVING() * to, const struct image_topic *t, int32_t index)
{
    const struct image_part *p = &t->parts[index];
    struct MOVE() *m = &to->partitions[to->partitions_n++];
    MOVE(_init)(m);
    m->partition_index = index;
    m->replicas = p->replicas, m->replicas_n = p->replicas_n;
    m->adding_replicas = p->adding, m->adding_replicas_n = p->adding_n;
    m->removing_replicas = p->removing, m->removing_replicas_n = p->removing_n;
}

/* indexes NULL: every partition. */
static void add_topic(struct req *r, struct kp_list_partition_reassignments_response *out,
                      const struct image_topic *t, const int32_t *indexes, int32_t n)
{
    int32_t moving = 0;
    if (!indexes) n = t->parts_n;
    for (int32_t i = 0; i < n; i++) {
        int32_t index = indexes ? indexes[i] : i;
        moving += index >= 0 && index < t->parts_n && moves(&t->parts[index]);
    }
    if (!moving) return;
    struct MOVING() *to = &out->topics[out->topics_n++];
    MOVING(_init)(to);
    to->name = slice_cstr(t->name);
    to->partitions = arena_zalloc(&r->arena, (size_t)moving, sizeof *to->partitions);
    for (int32_t i = 0; i < n; i++) {
        int32_t index = indexes ? indexes[i] : i;
        if (index >= 0 && index < t->parts_n && moves(&t->parts[index])) add_part(to, t, index);
    }
}

void api_list_partition_reassignments(struct req *r)
{
    struct broker *b = req_broker(r);
    struct kp_list_partition_reassignments_request in;
    struct kp_list_partition_reassignments_response out;
    int n = 0;
    if (!API_READ(r, list_partition_reassignments, &in)) return;
    kp_list_partition_reassignments_response_init(&out);
    out.error_message = (struct slice){0};
    if (!api_authorize_cluster(r, ACL_DESCRIBE)) {
        out.error_code = KERR_CLUSTER_AUTHORIZATION_FAILED;
        out.error_message = slice_cstr(kafka_error_text(out.error_code));
        API_REPLY(r, list_partition_reassignments, &out);
        return;
    }
    if (in.topics_n < 0) {
        struct image_topic **t = image_sorted(&b->image, &n);
        out.topics = arena_zalloc(&r->arena, (size_t)n, sizeof *out.topics);
        for (int i = 0; i < n; i++) add_topic(r, &out, t[i], NULL, 0);
    } else {
        out.topics = arena_zalloc(&r->arena, (size_t)in.topics_n, sizeof *out.topics);
        for (int32_t i = 0; i < in.topics_n; i++) {
            const struct image_topic *t = image_topic(&b->image, in.topics[i].name);
            static const int32_t none;
            const int32_t *v = in.topics[i].partition_indexes_n ? in.topics[i].partition_indexes : &none;
            if (t) add_topic(r, &out, t, v, in.topics[i].partition_indexes_n);
        }
    }
    API_REPLY(r, list_partition_reassignments, &out);
}
