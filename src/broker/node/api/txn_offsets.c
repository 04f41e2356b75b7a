/* TxnOffsetCommit: offsets that count once their transaction is committed. The group's partition of
 * __consumer_offsets has to be part of it; newer clients leave it to the broker to add it (KIP-890). */
#include "api/group_request.h"
#include "api/inject.h"
#include "kp/txn_offset_commit.h"

typedef struct kp_txn_offset_commit_request_topic offset_topic;
typedef struct kp_txn_offset_commit_response_topic told_topic;

struct txn_commit {
    struct group_request g;
    struct kp_txn_offset_commit_request in, known;
    struct kp_txn_offset_commit_response out;
};

/* What the transaction's coordinator said, as this client knows errors. */
static int16_t refusal(const struct req *r, int16_t error)
{
    if (error == KERR_PRODUCER_FENCED) return KERR_INVALID_PRODUCER_EPOCH;
    if (error == KERR_TRANSACTION_ABORTABLE && r->version < 4) return KERR_INVALID_TXN_STATE;
    return error == KERR_CONCURRENT_TRANSACTIONS && r->version < 5 ? KERR_COORDINATOR_LOAD_IN_PROGRESS
                                                                   : error;
}
static void refuse_rest(struct txn_commit *x, int16_t error)
{
    for (int32_t i = 0; i < x->out.topics_n; i++)
        for (int32_t p = 0; p < x->out.topics[i].partitions_n; p++)
            if (!x->out.topics[i].partitions[p].error_code) x->out.topics[i].partitions[p].error_code = error;
}
/* What the coordinator says, in the places that have no error yet. */
static void committed(struct group_request *g)
{
    struct txn_commit *x = CONTAINER_OF(g, struct txn_commit, g);
    const struct kp_txn_offset_commit_response *got = g->calls[0].c.response;
    if (!got) {
        refuse_rest(x, refusal(g->r, g->calls[0].refused));
        API_REPLY(g->r, txn_offset_commit, &x->out);
        return;
    }
    for (int32_t i = 0, k = 0; i < x->in.topics_n; i++) {
        told_topic *o = &x->out.topics[i];
        int32_t n = 0; /* of the known ones */
        bool any = false;
        for (int32_t p = 0; p < o->partitions_n; p++) any |= !o->partitions[p].error_code;
        for (int32_t p = 0; any && p < o->partitions_n; p++)
            if (!o->partitions[p].error_code)
                o->partitions[p].error_code = got->topics[k].partitions[n++].error_code;
        k += any;
    }
    API_REPLY(g->r, txn_offset_commit, &x->out);
}
/* A request has a topic's name or its id (KIP-1319); this fills in the other. */
static int16_t commit_topic_find(struct req *r, offset_topic *t, int32_t *parts_n)
{
    const struct image *im = &req_broker(r)->image;
    bool by_id = r->version >= 6;
    const struct image_topic *it = by_id ? image_topic_by_id(im, t->topic_id) : image_topic(im, t->name);
    if (by_id && !it) return KERR_UNKNOWN_TOPIC_ID;
    if (by_id) t->name = arena_slice_dup(&r->arena, slice_cstr(it->name));
    if (!api_authorize(r, ACL_READ, ACL_TOPIC, t->name)) return KERR_TOPIC_AUTHORIZATION_FAILED;
    if (!it) return KERR_UNKNOWN_TOPIC_OR_PARTITION;
    t->topic_id = it->id;
    *parts_n = it->parts_n;
    return KERR_NONE;
}
/* Fills known with what may be committed, and out with the errors of the rest; the number of partitions. */
static int32_t commit_check(struct txn_commit *x, struct req *r)
{
    int32_t good = 0;
    x->known = x->in;
    x->known.topics = arena_zalloc(&r->arena, (size_t)x->in.topics_n, sizeof *x->known.topics);
    x->known.topics_n = 0;
    x->out.topics = arena_zalloc(&r->arena, (size_t)x->in.topics_n, sizeof *x->out.topics);
    x->out.topics_n = x->in.topics_n;
    for (int32_t i = 0; i < x->in.topics_n; i++) {
        const offset_topic *t = &x->in.topics[i];
        offset_topic k = *t;
        int32_t parts_n = 0;
        int16_t error = commit_topic_find(r, &k, &parts_n);
        k.partitions = arena_zalloc(&r->arena, (size_t)t->partitions_n, sizeof *k.partitions);
        k.partitions_n = 0;
        x->out.topics[i].name = t->name;
        x->out.topics[i].topic_id = t->topic_id;
        x->out.topics[i].partitions_n = t->partitions_n;
        x->out.topics[i].partitions =
            arena_zalloc(&r->arena, (size_t)t->partitions_n, sizeof *x->out.topics[i].partitions);
        for (int32_t p = 0; p < t->partitions_n; p++) {
            int32_t index = t->partitions[p].partition_index;
            x->out.topics[i].partitions[p].partition_index = index;
            int16_t injected = inject_partition_error(r, k.name, index);
            if (injected) x->out.topics[i].partitions[p].error_code = injected;
            else if (index >= 0 && index < parts_n) k.partitions[k.partitions_n++] = t->partitions[p];
            else x->out.topics[i].partitions[p].error_code = error ? error : KERR_UNKNOWN_TOPIC_OR_PARTITION;
        }
        good += k.partitions_n;
        if (k.partitions_n) x->known.topics[x->known.topics_n++] = k;
    }
    return good;
}

void api_txn_offset_commit(struct req *r)
{
    struct txn_commit *x = arena_zalloc(&r->arena, 1, sizeof *x);
    struct broker *b = req_broker(r);
    x->g.r = r;
    if (!API_READ(r, txn_offset_commit, &x->in)) return;
    kp_txn_offset_commit_response_init(&x->out);
    int16_t error = !api_authorize(r, ACL_WRITE, ACL_TRANSACTIONAL_ID, x->in.transactional_id)
                        ? KERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED
                    : !api_authorize(r, ACL_READ, ACL_GROUP, x->in.group_id) ? KERR_GROUP_AUTHORIZATION_FAILED
                                                                             : 0;
    int32_t good = commit_check(x, r);
    if (!error && coord_partition(b, GROUPS_TOPIC, x->in.group_id) < 0)
        error = KERR_COORDINATOR_NOT_AVAILABLE;
    if (error || !good) {
        for (int32_t i = 0; error && i < x->out.topics_n; i++)
            for (int32_t p = 0; p < x->out.topics[i].partitions_n; p++)
                x->out.topics[i].partitions[p].error_code = error;
        API_REPLY(r, txn_offset_commit, &x->out);
        return;
    }
    group_request_begin(r, &x->g, 1, committed);
    x->g.calls[0].adds = r->version >= 5;
    x->g.calls[0].ev.type = GRP_TXN_OFFSET_COMMIT;
    x->g.calls[0].ev.txn_offset_commit = &x->known;
    group_request_send(&x->g, 0, x->in.group_id);
    group_request_sent(&x->g);
}
