#include "coord/admission.h"
#include "replica/nodes.h"
#include "coord/txns.h"
#include "kp/add_partitions_to_txn.h"

#include <stdlib.h>

#define AGAIN_MS 20 /* while the transaction that is to be looked at ends */
#define TRIES_MAX 50

struct admission {
    struct list link;
    struct broker *b;
    struct admission_ask q;
    struct txn_call call;
    struct txn_part part;
    struct timer again;
    int tries;
    int64_t marker_end; /* of the producer, when the coordinator was asked */
    char topic[];
};

static bool same_line(const struct admission *a, const struct admission_ask *q)
{
    return a->q.index == q->index && a->q.producer_id == q->producer_id &&
           uuid_eq(a->q.topic_id, q->topic_id);
}
/* While appends are held back, a marker may be among them. */
static bool is_open(struct broker *b, const struct admission_ask *q)
{
    const struct part *p = parts_find(&b->parts, q->topic_id, q->index);
    const struct producer *x = p ? producers_find(&p->producers, q->producer_id) : NULL;
    return !p || (!p->holding && x && x->epoch == q->producer_epoch && x->txn_first_offset >= 0);
}
static bool asks(const struct broker *b, const struct admission_ask *q)
{
    return !is_open((struct broker *)(uintptr_t)b, q) &&
           (q->adds || conf_bool(&b->conf, CONF_TRANSACTION_PARTITION_VERIFICATION_ENABLE));
}

/* Returns -1 while appends are held back, since a marker may be among them. */
static int64_t marker_end_of(const struct admission *a)
{
    const struct part *p = parts_find(&a->b->parts, a->q.topic_id, a->q.index);
    const struct producer *x = p ? producers_find(&p->producers, a->q.producer_id) : NULL;
    return p && p->holding ? -1 : x ? x->marker_end : 0;
}

static void ask(struct admission *a);
/* The first of its line is done; the next may not need to ask any more. */
static void end(struct admission *a, int16_t error)
{
    struct broker *b = a->b;
    const struct admission_ask q = a->q;
    list_remove(&a->link);
    free(a);
    q.done(q.arg, b, error);
    LIST_FOREACH(l, &b->admissions)
    {
        struct admission *next = LIST_ENTRY(l, struct admission, link);
        if (!same_line(next, &q)) continue;
        if (asks(b, &next->q)) ask(next);
        else end(next, 0);
        return;
    }
}
static void ask_again(struct timer *t, struct shard *s)
{
    (void)s;
    ask(CONTAINER_OF(t, struct admission, again));
}
static void decided(struct admission *a, int16_t error);
static void answered(struct coord_call *c)
{
    struct admission *a = CONTAINER_OF(c, struct admission, call.c);
    int16_t error = a->call.w.error;
    if (!error && a->call.w.part_errors) error = a->call.w.part_errors[0];
    arena_fini(&c->arena);
    decided(a, error);
}
static void decided(struct admission *a, int16_t error)
{
    /* A marker can overtake the verdict. A client that has partitions added gets a new epoch with it. */
    if (!error && !a->q.adds && (a->marker_end < 0 || a->marker_end != marker_end_of(a)))
        error = KERR_CONCURRENT_TRANSACTIONS;
    if (error == KERR_CONCURRENT_TRANSACTIONS && !a->q.adds && ++a->tries < TRIES_MAX)
        timer_set_ms(a->b->shard, &a->again, AGAIN_MS);
    else end(a, error);
}
/* ---- a coordinator on another node ---- */
struct admission_call {
    struct node_call node;
    struct admission *a;
    struct kp_add_partitions_to_txn_request req;
    struct kp_add_partitions_to_txn_request_transaction txn;
    struct kp_add_partitions_to_txn_request_topic topic;
    struct kp_add_partitions_to_txn_response resp;
};

static int16_t error_in(const struct kp_add_partitions_to_txn_response *r)
{
    const struct kp_add_partitions_to_txn_response_result *t = r->results_by_transaction;
    if (r->error_code) return r->error_code;
    bool whole = r->results_by_transaction_n == 1 && t->topic_results_n == 1 &&
                 t->topic_results[0].results_by_partition_n == 1;
    return whole ? t->topic_results[0].results_by_partition[0].partition_error_code
                 : KERR_UNKNOWN_SERVER_ERROR;
}

static void node_answered(struct node_call *n, int rc)
{
    struct admission_call *x = CONTAINER_OF(n, struct admission_call, node);
    struct admission *a = x->a;
    int16_t error = rc ? KERR_COORDINATOR_NOT_AVAILABLE : error_in(&x->resp);
    node_call_free(n);
    decided(a, error);
}

static void ask_node(struct admission *a, int32_t node)
{
    struct admission_call *x = xcalloc(1, sizeof *x);
    x->a = a;
    kp_add_partitions_to_txn_request_init(&x->req);
    x->req.transactions = &x->txn, x->req.transactions_n = 1;
    x->txn.transactional_id = x->node.owned = slice_own(a->q.transactional_id);
    x->txn.producer_id = a->q.producer_id;
    x->txn.producer_epoch = a->q.producer_epoch;
    x->txn.verify_only = !a->q.adds;
    x->txn.topics = &x->topic, x->txn.topics_n = 1;
    x->topic.name = a->q.topic;
    x->topic.partitions = &a->q.index, x->topic.partitions_n = 1;
    x->node.call.key = KP_API_ADD_PARTITIONS_TO_TXN;
    x->node.call.req = &x->req;
    x->node.call.resp = &x->resp;
    x->node.done = node_answered;
    node_call(a->b, node, &x->node);
}

static void ask(struct admission *a)
{
    int32_t node = coord_node(a->b, TXNS_TOPIC, a->q.transactional_id);
    a->marker_end = marker_end_of(a);
    if (node != a->b->node->id && node >= 0) {
        ask_node(a, node);
        return;
    }
    a->part = (struct txn_part){a->q.topic, a->q.index};
    a->call = (struct txn_call){.c.done = answered};
    a->call.ev = (struct txn_event){
        .type = TXN_ADD,
        .id = a->q.transactional_id,
        .add = {a->q.producer_id, a->q.producer_epoch, &a->part, 1, !a->q.adds, a->q.adds ? 2 : 0, true}};
    txn_call_send(a->b, &a->call);
}

void admission_begin(struct broker *b, const struct admission_ask *q)
{
    bool behind = false;
    LIST_FOREACH(l, &b->admissions) behind |= same_line(LIST_ENTRY(l, struct admission, link), q);
    if (!behind && !asks(b, q)) {
        q->done(q->arg, b, 0);
        return;
    }
    struct admission *a = xcalloc(1, sizeof *a + q->topic.n);
    a->b = b;
    a->q = *q;
    a->q.topic = slice_of(memcpy(a->topic, q->topic.p, q->topic.n), q->topic.n);
    a->again.fire = ask_again;
    list_push_back(&b->admissions, &a->link);
    if (!behind) ask(a);
}
