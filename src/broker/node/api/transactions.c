/* ListTransactions and DescribeTransactions: what the coordinators know. */
#include "api/handlers.h"
#include "api/pieces.h"
#include "api/seen.h"
#include "api/turns.h"
#include "libs/pattern.h"
#include "coord/txns.h"
#include "kp/describe_transactions.h"
#include "kp/list_transactions.h"

/* One question each to some coordinators; over runs when all have answered. */
struct txn_asking {
    struct req *r;
    struct txn_call *calls;
    int32_t n, waiting;
    void (*over)(struct txn_asking *a);
};
static void asked_one(struct txn_asking *a)
{
    if (--a->waiting) return;
    a->over(a);
}
static void one_told(struct coord_call *c)
{
    asked_one(c->arg);
}
static void ask_init(struct txn_asking *a, struct req *r, int32_t n, void (*over)(struct txn_asking *a))
{
    *a = (struct txn_asking){.r = r, .n = n, .waiting = 1, .over = over};
    a->calls = arena_zalloc(&r->arena, (size_t)n, sizeof *a->calls);
    for (int32_t i = 0; i < n; i++) {
        a->calls[i].c.done = one_told;
        a->calls[i].c.arg = a;
    }
}
static void ask_fini(struct txn_asking *a)
{
    for (int32_t i = 0; i < a->n; i++) arena_fini(&a->calls[i].c.arena);
}

/* ---- ListTransactions ---- */
struct txn_listing {
    struct txn_asking a;
    struct kp_list_transactions_request in;
    struct kp_list_transactions_response out;
    struct pattern *pattern;
    bool states[TXN_STATES_N], any_state;
    struct seen producers;
};

static bool is_wanted(struct txn_listing *x, const struct txn_view *v, int64_t now_ms)
{
    const int64_t id = v->producer_id;
    if (!x->any_state && !x->states[v->state]) return false;
    if (x->in.producer_id_filters_n > 0 && seen_find(&x->producers, KP_EMPTY, id) < 0) return false;
    if (x->in.duration_filter >= 0 && now_ms - v->start_ms <= x->in.duration_filter) return false;
    enum pattern_result found = x->pattern ? pattern_match(x->pattern, v->id) : PATTERN_YES;
    if (found == PATTERN_TOO_COMPLEX) x->out.error_code = KERR_INVALID_REGULAR_EXPRESSION;
    return found == PATTERN_YES && api_may(x->a.r, ACL_DESCRIBE, ACL_TRANSACTIONAL_ID, v->id);
}
static void listed(struct txn_asking *a)
{
    struct txn_listing *x = CONTAINER_OF(a, struct txn_listing, a);
    struct req *r = a->r;
    int64_t now = os_wall_ms(r->net->shard->os);
    int32_t n = 0;
    for (int32_t i = 0; i < a->n; i++) {
        if (a->calls[i].w.error) x->out.error_code = a->calls[i].w.error;
        n += a->calls[i].w.views_n;
    }
    x->out.transaction_states = arena_zalloc(&r->arena, (size_t)n, sizeof *x->out.transaction_states);
    for (int32_t i = 0; i < a->n && !x->out.error_code; i++)
        for (int32_t k = 0; k < a->calls[i].w.views_n && !x->out.error_code; k++) {
            const struct txn_view *v = &a->calls[i].w.views[k];
            if (is_wanted(x, v, now))
                x->out.transaction_states[x->out.transaction_states_n++] =
                    (struct kp_list_transactions_response_transaction_state){
                        v->id, v->producer_id, slice_cstr(txn_state_name(v->state))};
        }
    pattern_free(x->pattern);
    req_begin(r);
    kp_list_transactions_response_write(&r->out, r->version, &x->out);
    ask_fini(a);
    req_reply(r);
}

void api_list_transactions(struct req *r)
{
    struct txn_listing *x = arena_zalloc(&r->arena, 1, sizeof *x);
    struct broker *b = req_broker(r);
    struct seen seen;
    if (!API_READ(r, list_transactions, &x->in)) return;
    kp_list_transactions_response_init(&x->out);
    if (x->in.transactional_id_pattern.n)
        x->out.error_code = err_kafka(pattern_new(x->in.transactional_id_pattern, &x->pattern));
    if (x->out.error_code) {
        API_REPLY(r, list_transactions, &x->out);
        return;
    }
    x->any_state = x->in.state_filters_n <= 0;
    /* Many more names than this are so short that most of them must be repeats. */
    seen_init(&seen, &r->arena, min_size((size_t)max_i64(x->in.state_filters_n, 0), r->body.n / 6),
              prng_next(&b->prng));
    x->out.unknown_state_filters = arena_zalloc(&r->arena, (size_t)max_i64(x->in.state_filters_n, 0),
                                                sizeof *x->out.unknown_state_filters);
    for (int32_t i = 0; i < x->in.state_filters_n; i++) {
        bool known = false;
        if (seen_note(&seen, x->in.state_filters[i], 0, i) >= 0) continue;
        for (int s = 0; s < TXN_STATES_N; s++)
            if (slice_eq_cstr(x->in.state_filters[i], txn_state_name((enum txn_state)s)))
                known = x->states[s] = true;
        if (!known) x->out.unknown_state_filters[x->out.unknown_state_filters_n++] = x->in.state_filters[i];
    }
    seen_init(&x->producers, &r->arena, (size_t)max_i64(x->in.producer_id_filters_n, 0), prng_next(&b->prng));
    for (int32_t i = 0; i < x->in.producer_id_filters_n; i++)
        seen_note(&x->producers, KP_EMPTY, x->in.producer_id_filters[i], i);
    int32_t *here, n = coords_here(b, TXNS_TOPIC, &r->arena, &here);
    ask_init(&x->a, r, n, listed);
    for (int32_t i = 0; i < x->a.n; i++) {
        x->a.calls[i].ev = (struct txn_event){.type = TXN_LIST};
        x->a.waiting++;
        txn_call_send_to(b, &x->a.calls[i], here[i]);
    }
    asked_one(&x->a);
}

/* ---- DescribeTransactions: some ids at a time ----
 *
 *   describe_step -> [questions under way] -> described -> describe_step, until all are asked for and written
 */
#define IDS_TURN 500
#define IDS_TURN_BYTES (1u << 20) /* and written of the answer */

typedef struct kp_describe_transactions_response_transaction_state described_state;
struct txn_describing {
    struct txn_asking a;
    struct turns turns;
    struct pieces pieces;
    struct kp_describe_transactions_request in;
    struct txn_call *calls;
    int16_t errors[IDS_TURN]; /* of those at hand; 0: its call has the answer */
    int32_t from, n;          /* those at hand */
    int32_t written;          /* of them */
};

static void describe_view(struct req *r, struct arena *arena, const struct txn_view *v, described_state *o)
{
    struct slice last = {0};
    bool may = false;
    o->transaction_state = slice_cstr(txn_state_name(v->state));
    o->transaction_timeout_ms = v->timeout_ms;
    o->transaction_start_time_ms = v->start_ms;
    o->producer_id = v->producer_id;
    o->producer_epoch = v->producer_epoch;
    o->topics = arena_zalloc(arena, (size_t)v->parts_n, sizeof *o->topics);
    for (int32_t i = 0; i < v->parts_n; i++) {
        if (!last.p || !slice_eq(last, v->parts[i].topic)) {
            last = v->parts[i].topic;
            may = api_may(r, ACL_DESCRIBE, ACL_TOPIC, last);
            if (may) {
                o->topics[o->topics_n].topic = last;
                o->topics[o->topics_n++].partitions =
                    arena_zalloc(arena, (size_t)(v->parts_n - i), sizeof(int32_t));
            }
        }
        if (may)
            o->topics[o->topics_n - 1].partitions[o->topics[o->topics_n - 1].partitions_n++] =
                v->parts[i].index;
    }
}
static void write_state(struct txn_describing *x, int32_t i)
{
    struct txn_call *c = &x->calls[i];
    struct kp_describe_transactions_response one;
    described_state o;
    kp_describe_transactions_response_init(&one);
    kp_describe_transactions_response_transaction_state_init(&o);
    o.transactional_id = x->in.transactional_ids[x->from + i];
    o.error_code = x->errors[i] ? x->errors[i] : c->w.error;
    if (!o.error_code) describe_view(x->a.r, &c->c.arena, c->w.views, &o);
    one.transaction_states = &o;
    one.transaction_states_n = 1;
    pieces_add(&x->pieces, &one);
    arena_fini(&c->c.arena);
}
static void described(struct txn_asking *a)
{
    turns_go_on(&CONTAINER_OF(a, struct txn_describing, a)->turns);
}
static void describe_send(struct txn_describing *x)
{
    struct req *r = x->a.r;
    x->a.waiting = 1;
    memset(x->calls, 0, (size_t)x->n * sizeof *x->calls);
    for (int32_t i = 0; i < x->n; i++) {
        struct slice id = x->in.transactional_ids[x->from + i];
        arena_init(&x->calls[i].c.arena);
        x->errors[i] = !api_authorize(r, ACL_DESCRIBE, ACL_TRANSACTIONAL_ID, id)
                           ? KERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED
                       : !id.n ? KERR_INVALID_REQUEST
                               : 0;
        if (x->errors[i]) continue;
        x->calls[i].c.done = one_told;
        x->calls[i].c.arg = &x->a;
        x->calls[i].ev = (struct txn_event){.type = TXN_DESCRIBE, .id = id};
        x->a.waiting++;
        txn_call_send(req_broker(r), &x->calls[i]);
    }
    asked_one(&x->a);
}
static bool describe_step(struct turns *t)
{
    struct txn_describing *x = CONTAINER_OF(t, struct txn_describing, turns);
    size_t from = t->r->out.n;
    for (; x->written < x->n && t->r->out.n - from < IDS_TURN_BYTES; x->written++) {
        if (pieces_full(&x->pieces)) x->errors[x->written] = KERR_POLICY_VIOLATION;
        write_state(x, x->written);
    }
    if (x->written < x->n) return true;
    x->from += x->n;
    x->written = 0;
    x->n = x->in.transactional_ids_n - x->from < IDS_TURN ? x->in.transactional_ids_n - x->from : IDS_TURN;
    if (x->n <= 0) {
        pieces_end(&x->pieces);
        return false;
    }
    describe_send(x);
    return false;
}

void api_describe_transactions(struct req *r)
{
    struct txn_describing *x = arena_zalloc(&r->arena, 1, sizeof *x);
    struct kp_describe_transactions_response empty;
    if (!API_READ(r, describe_transactions, &x->in)) return;
    int32_t n = x->in.transactional_ids_n;
    x->a = (struct txn_asking){.r = r, .over = described};
    x->calls = arena_zalloc(&r->arena, (size_t)(n < IDS_TURN ? n : IDS_TURN), sizeof *x->calls);
    kp_describe_transactions_response_init(&empty);
    pieces_begin(&x->pieces, r, &kp_describe_transactions_response_message, &empty, n);
    turns_begin(&x->turns, r, describe_step);
}
