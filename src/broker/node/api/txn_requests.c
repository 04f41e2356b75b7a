/* AddPartitionsToTxn, AddOffsetsToTxn, EndTxn: rights and names here, the rest is the coordinator's. */
#include "api/coordinator_topic.h"
#include "api/handlers.h"
#include "coord/groups.h"
#include "coord/txns.h"
#include "kp/add_offsets_to_txn.h"
#include "kp/add_partitions_to_txn.h"
#include "kp/end_txn.h"

#define VERSION_2 2 /* of transactions (KIP-890) */

/* Clients before these errors know others. */
static int16_t error_for(const struct req *r, int16_t error, int16_t fenced_since)
{
    return error == KERR_PRODUCER_FENCED && r->version < fenced_since ? KERR_INVALID_PRODUCER_EPOCH : error;
}

/* ---- AddPartitionsToTxn: one transaction up to version 3, several from brokers ---- */
typedef struct kp_add_partitions_to_txn_request_transaction add_one;
typedef struct kp_add_partitions_to_txn_request_topic add_topic;
typedef struct kp_add_partitions_to_txn_response_topic_result added_topic;
typedef struct kp_add_partitions_to_txn_response_partition_result added_part;

struct adding;
struct adding_one {
    struct txn_call call;
    struct adding *of;
    const add_one *in;
    added_topic *topics;
    int16_t refused; /* what all of it gets without a question */
};
struct adding {
    struct req *r;
    struct kp_add_partitions_to_txn_request in;
    add_one old; /* of version 3 and below */
    struct adding_one *v;
    int32_t n, waiting;
};

static void added_answer(struct adding *a)
{
    struct req *r = a->r;
    struct kp_add_partitions_to_txn_response out;
    kp_add_partitions_to_txn_response_init(&out);
    if (r->version < 4) {
        out.results_by_topic_v3_and_below = a->v[0].topics;
        out.results_by_topic_v3_and_below_n = a->old.topics_n;
    } else {
        out.results_by_transaction =
            arena_zalloc(&r->arena, (size_t)a->n, sizeof *out.results_by_transaction);
        for (; out.results_by_transaction_n < a->n; out.results_by_transaction_n++) {
            const struct adding_one *x = &a->v[out.results_by_transaction_n];
            out.results_by_transaction[out.results_by_transaction_n] =
                (struct kp_add_partitions_to_txn_response_result){x->in->transactional_id, x->topics,
                                                                  x->in->topics_n};
        }
    }
    API_REPLY(r, add_partitions_to_txn, &out);
}
/* errors: one for each partition, in the order of the request; NULL: all get `error`. */
static void added_fill(struct adding_one *x, int16_t error, const int16_t *errors)
{
    for (int32_t i = 0, k = 0; i < x->in->topics_n; i++)
        for (int32_t p = 0; p < x->topics[i].results_by_partition_n; p++, k++) {
            added_part *o = &x->topics[i].results_by_partition[p];
            if (!o->partition_error_code) o->partition_error_code = errors ? errors[k] : error;
        }
}
static void added(struct coord_call *c)
{
    struct adding_one *x = CONTAINER_OF(c, struct adding_one, call.c);
    added_fill(x, error_for(x->of->r, x->call.w.error, 2), x->call.w.part_errors);
    arena_fini(&c->arena);
    if (--x->of->waiting == 0) added_answer(x->of);
}

/* Those that are denied or not there have their error; the number of them. */
static int32_t added_check(struct adding_one *x)
{
    struct req *r = x->of->r;
    int32_t bad = 0;
    x->topics = arena_zalloc(&r->arena, (size_t)x->in->topics_n, sizeof *x->topics);
    for (int32_t i = 0; i < x->in->topics_n; i++) {
        const add_topic *t = &x->in->topics[i];
        const struct image_topic *it = image_topic(&req_broker(r)->image, t->name);
        bool may = r->version >= 4 || api_authorize(r, ACL_WRITE, ACL_TOPIC, t->name);
        x->topics[i].name = t->name;
        x->topics[i].results_by_partition_n = t->partitions_n;
        x->topics[i].results_by_partition =
            arena_zalloc(&r->arena, (size_t)t->partitions_n, sizeof *x->topics[i].results_by_partition);
        for (int32_t p = 0; p < t->partitions_n; p++) {
            bool there = it && t->partitions[p] >= 0 && t->partitions[p] < it->parts_n;
            int16_t error = !may     ? KERR_TOPIC_AUTHORIZATION_FAILED
                            : !there ? KERR_UNKNOWN_TOPIC_OR_PARTITION
                                     : 0;
            x->topics[i].results_by_partition[p] = (added_part){t->partitions[p], error};
            bad += error != 0;
        }
    }
    return bad;
}
static void added_ask(struct adding_one *x)
{
    struct req *r = x->of->r;
    int32_t n = 0;
    for (int32_t i = 0; i < x->in->topics_n; i++) n += x->in->topics[i].partitions_n;
    struct txn_part *parts = arena_zalloc(&r->arena, (size_t)n, sizeof *parts);
    n = 0;
    for (int32_t i = 0; i < x->in->topics_n; i++)
        for (int32_t p = 0; p < x->in->topics[i].partitions_n; p++)
            parts[n++] = (struct txn_part){x->in->topics[i].name, x->in->topics[i].partitions[p]};
    x->call.c.done = added;
    x->call.ev = (struct txn_event){.type = TXN_ADD,
                                    .id = x->in->transactional_id,
                                    .add = {x->in->producer_id, x->in->producer_epoch, parts, n,
                                            x->in->verify_only, r->version >= 4 ? VERSION_2 : 0, true}};
    x->of->waiting++;
    txn_call_send(req_broker(r), &x->call);
}

void api_add_partitions_to_txn(struct req *r)
{
    struct adding *a = arena_zalloc(&r->arena, 1, sizeof *a);
    a->r = r;
    if (!API_READ(r, add_partitions_to_txn, &a->in)) return;
    if (r->version >= 4 && !api_authorize_cluster(r, ACL_CLUSTER_ACTION)) {
        struct kp_add_partitions_to_txn_response out;
        kp_add_partitions_to_txn_response_init(&out);
        out.error_code = KERR_CLUSTER_AUTHORIZATION_FAILED;
        API_REPLY(r, add_partitions_to_txn, &out);
        return;
    }
    a->old = (add_one){a->in.v3_and_below_transactional_id, a->in.v3_and_below_producer_id,
                       a->in.v3_and_below_producer_epoch,   false,
                       a->in.v3_and_below_topics,           a->in.v3_and_below_topics_n};
    a->n = r->version < 4 ? 1 : a->in.transactions_n;
    a->v = arena_zalloc(&r->arena, (size_t)a->n, sizeof *a->v);
    a->waiting = 1;
    for (int32_t i = 0; i < a->n; i++) {
        struct adding_one *x = &a->v[i];
        x->of = a;
        x->in = r->version < 4 ? &a->old : &a->in.transactions[i];
        bool bad = added_check(x) > 0;
        bool may =
            r->version >= 4 || api_authorize(r, ACL_WRITE, ACL_TRANSACTIONAL_ID, x->in->transactional_id);
        if (!may) {
            for (int32_t t = 0; t < x->in->topics_n; t++)
                for (int32_t p = 0; p < x->topics[t].results_by_partition_n; p++)
                    x->topics[t].results_by_partition[p].partition_error_code =
                        KERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
        } else if (bad) added_fill(x, KERR_OPERATION_NOT_ATTEMPTED, NULL); /* all of them, or none */
        else if (!x->in->transactional_id.n) added_fill(x, KERR_INVALID_REQUEST, NULL);
        else added_ask(x);
    }
    if (--a->waiting == 0) added_answer(a);
}

/* ---- AddOffsetsToTxn: the group's partition of __consumer_offsets joins ---- */
struct add_offsets {
    struct txn_call call;
    struct req *r;
    struct kp_add_offsets_to_txn_request in;
    struct txn_part part;
};
static void offsets_answer(struct req *r, int16_t error)
{
    struct kp_add_offsets_to_txn_response out;
    kp_add_offsets_to_txn_response_init(&out);
    out.error_code = error_for(r, error, 2);
    API_REPLY(r, add_offsets_to_txn, &out);
}
static void offsets_added(struct coord_call *c)
{
    struct add_offsets *x = CONTAINER_OF(c, struct add_offsets, call.c);
    arena_fini(&c->arena);
    offsets_answer(x->r, x->call.w.error);
}
static void offsets_unavailable(void *request)
{
    offsets_answer(request, KERR_COORDINATOR_NOT_AVAILABLE);
}
void api_add_offsets_to_txn(struct req *r)
{
    struct add_offsets *x = arena_zalloc(&r->arena, 1, sizeof *x);
    x->r = r;
    if (!API_READ(r, add_offsets_to_txn, &x->in)) return;
    int16_t error = !api_authorize(r, ACL_WRITE, ACL_TRANSACTIONAL_ID, x->in.transactional_id)
                        ? KERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED
                    : !api_authorize(r, ACL_READ, ACL_GROUP, x->in.group_id) ? KERR_GROUP_AUTHORIZATION_FAILED
                                                                             : 0;
    x->part = (struct txn_part){slice_cstr(GROUPS_TOPIC),
                                coord_partition(req_broker(r), GROUPS_TOPIC, x->in.group_id)};
    if (!error && !x->in.transactional_id.n) error = KERR_INVALID_REQUEST;
    if (error) {
        offsets_answer(r, error);
        return;
    }
    if (x->part.index < 0) { /* clients look for the group's coordinator only after this request succeeds */
        coordinator_topic_create(r, GROUPS_TOPIC, offsets_unavailable, r);
        return;
    }
    x->call.c.done = offsets_added;
    x->call.ev =
        (struct txn_event){.type = TXN_ADD,
                           .id = x->in.transactional_id,
                           .add = {x->in.producer_id, x->in.producer_epoch, &x->part, 1, false, 0, true}};
    txn_call_send(req_broker(r), &x->call);
}

/* ---- EndTxn ---- */
struct ending {
    struct txn_call call;
    struct req *r;
    struct kp_end_txn_request in;
};
static void end_answer(struct req *r, int16_t error, int64_t producer_id, int16_t producer_epoch)
{
    struct kp_end_txn_response out;
    kp_end_txn_response_init(&out);
    out.error_code = error_for(r, error, 2);
    out.producer_id = producer_id;
    out.producer_epoch = producer_epoch;
    API_REPLY(r, end_txn, &out);
}
static void ended(struct coord_call *c)
{
    struct ending *x = CONTAINER_OF(c, struct ending, call.c);
    arena_fini(&c->arena);
    end_answer(x->r, x->call.w.error, x->call.w.producer_id, x->call.w.producer_epoch);
}
void api_end_txn(struct req *r)
{
    struct ending *x = arena_zalloc(&r->arena, 1, sizeof *x);
    x->r = r;
    if (!API_READ(r, end_txn, &x->in)) return;
    int16_t error = !api_authorize(r, ACL_WRITE, ACL_TRANSACTIONAL_ID, x->in.transactional_id)
                        ? KERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED
                    : !x->in.transactional_id.n ? KERR_INVALID_REQUEST
                                                : 0;
    if (error) {
        end_answer(r, error, -1, -1);
        return;
    }
    x->call.c.done = ended;
    x->call.ev = (struct txn_event){
        .type = TXN_END,
        .id = x->in.transactional_id,
        .end = {x->in.producer_id, x->in.producer_epoch, x->in.committed, r->version >= 5 ? VERSION_2 : 0}};
    txn_call_send(req_broker(r), &x->call);
}
