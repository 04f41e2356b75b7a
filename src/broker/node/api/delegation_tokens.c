/* CreateDelegationToken, RenewDelegationToken, ExpireDelegationToken, DescribeDelegationToken (KIP-48,
 * KIP-373). */
#include "api/handlers.h"
#include "controller/controller.h"
#include "api/seen.h"
#include "kp/create_delegation_token.h"
#include "kp/describe_delegation_token.h"
#include "kp/expire_delegation_token.h"
#include "kp/remove_delegation_token_record.h"
#include "kp/renew_delegation_token.h"

#include <stdlib.h>

#define NO_TIME (-1)
#define NAMES_BYTES_MAX KP_STRING_BYTES_MAX /* of all that one token names, together */

/* Who is known by a password, a certificate or a ticket may ask; who came by a token gets no other. */
static bool may_ask(const struct req *r)
{
    const struct conn *c = r->conn;
    if (r->origin) return !r->origin->by_token && strcmp(r->origin->principal, CONN_NOBODY) != 0;
    if (c->login && c->login->by_token) return false;
    return c->listener->logs_in || (c->tls && c->principal);
}

/* "User:alice" */
struct principal {
    struct slice type, name;
};
static struct principal principal_of(struct slice text)
{
    const uint8_t *colon = text.n ? memchr(text.p, ':', text.n) : NULL;
    size_t n = colon ? (size_t)(colon - text.p) : 0;
    return (struct principal){slice_of(text.p, n),
                              slice_of(text.p + n + (colon != NULL), text.n - n - (colon != NULL))};
}
static struct slice principal_text(struct req *r, struct slice type, struct slice name)
{
    uint8_t *p = arena_alloc(&r->arena, type.n + 1 + name.n);
    if (type.n) memcpy(p, type.p, type.n);
    p[type.n] = ':';
    if (name.n) memcpy(p + type.n + 1, name.p, name.n);
    return slice_of(p, type.n + 1 + name.n);
}

/* ---- create ---- */
struct create {
    struct ctl_op op;
    struct req *r;
    struct kp_create_delegation_token_request in;
    struct kp_create_delegation_token_response out;
    struct slice owner, requester;
    bool needs_password;
    uint8_t hmac[TOKEN_HMAC_BYTES];
};
static void create_build(struct ctl_op *op, struct broker *zero, struct ctl_now *now, struct ctl_records *rs)
{
    struct create *x = CONTAINER_OF(op, struct create, op);
    struct arena *a = &x->r->arena;
    int64_t now_ms = os_wall_ms(zero->shard->os),
            life_ms = conf_i64(now->conf, CONF_DELEGATION_TOKEN_MAX_LIFETIME_MS);
    if (x->in.max_lifetime_ms > 0) life_ms = min_i64(life_ms, x->in.max_lifetime_ms);
    life_ms = min_i64(life_ms, INT64_MAX - now_ms);
    char *id = arena_alloc(a, UUID_TEXT_BYTES);
    uuid_format(prng_uuid(now->prng), id);
    struct kp_delegation_token_record t = {
        .owner = x->owner, .requester = x->requester, .token_id = slice_cstr(id)};
    t.renewers = arena_zalloc(a, (size_t)x->in.renewers_n, sizeof *t.renewers);
    for (; t.renewers_n < x->in.renewers_n; t.renewers_n++)
        t.renewers[t.renewers_n] = principal_text(x->r, x->in.renewers[t.renewers_n].principal_type,
                                                  x->in.renewers[t.renewers_n].principal_name);
    t.needs_password = x->needs_password;
    t.issue_timestamp = now_ms;
    t.max_timestamp = now_ms + life_ms;
    t.expiration_timestamp =
        now_ms + min_i64(life_ms, conf_i64(now->conf, CONF_DELEGATION_TOKEN_EXPIRY_TIME_MS));
    ctl_put(rs, &kp_delegation_token_record_message, 0, &t);
    tokens_hmac(&zero->tokens, t.token_id, x->hmac);
    x->out.issue_timestamp_ms = t.issue_timestamp;
    x->out.expiry_timestamp_ms = t.expiration_timestamp;
    x->out.max_timestamp_ms = t.max_timestamp;
    x->out.token_id = t.token_id;
    x->out.hmac = slice_of(x->hmac, sizeof x->hmac);
}
static void create_done(struct ctl_op *op, struct shard *home)
{
    struct create *x = CONTAINER_OF(op, struct create, op);
    (void)home;
    if (api_passed_back(x->r, op)) return;
    if (op->err) {
        x->out.error_code = err_kafka(op->err);
        x->out.token_id = x->out.hmac = slice_cstr("");
    }
    API_REPLY(x->r, create_delegation_token, &x->out);
}
static int16_t wrong_creation(struct create *x)
{
    bool users_only = true;
    size_t bytes = x->owner.n + x->requester.n;
    for (int32_t i = 0; i < x->in.renewers_n; i++) {
        users_only &= slice_eq_cstr(x->in.renewers[i].principal_type, "User");
        bytes += sizeof "User:" + x->in.renewers[i].principal_name.n;
    }
    if (!may_ask(x->r)) return KERR_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED;
    /* A session's principal ends at a zero byte, so the token would belong to somebody else. */
    if (memchr(x->owner.p, 0, x->owner.n)) return KERR_INVALID_PRINCIPAL_TYPE;
    if (!slice_eq(x->owner, x->requester) && !api_authorize(x->r, ACL_CREATE_TOKENS, ACL_USER, x->owner))
        return KERR_DELEGATION_TOKEN_AUTHORIZATION_FAILED;
    return !users_only ? KERR_INVALID_PRINCIPAL_TYPE : bytes > NAMES_BYTES_MAX ? KERR_POLICY_VIOLATION : 0;
}
void api_create_delegation_token(struct req *r)
{
    struct create *x = arena_zalloc(&r->arena, 1, sizeof *x);
    x->r = r;
    if (!API_READ(r, create_delegation_token, &x->in)) return;
    kp_create_delegation_token_response_init(&x->out);
    x->owner = x->requester = slice_cstr(req_principal(r));
    if (x->in.owner_principal_name.n)
        x->owner = principal_text(r, x->in.owner_principal_type, x->in.owner_principal_name);
    struct principal owner = principal_of(x->owner), requester = principal_of(x->requester);
    x->out.principal_type = owner.type;
    x->out.principal_name = owner.name;
    x->out.token_requester_principal_type = requester.type;
    x->out.token_requester_principal_name = requester.name;
    x->out.error_code = wrong_creation(x);
    if (x->out.error_code)
        x->out.issue_timestamp_ms = x->out.expiry_timestamp_ms = x->out.max_timestamp_ms = NO_TIME;
    else if (!req_broker(r)->tokens.on) x->out.error_code = KERR_DELEGATION_TOKEN_AUTH_DISABLED;
    if (x->out.error_code) {
        API_REPLY(r, create_delegation_token, &x->out);
        return;
    }
    x->needs_password = req_by_plain(r) && slice_eq(x->owner, x->requester);
    x->op.build = create_build;
    x->op.done = create_done;
    api_submit(r, &x->op);
}

/* ---- renew, expire ---- */
struct change {
    struct ctl_op op;
    struct req *r;
    struct slice hmac;
    int64_t period_ms;
    bool expire;
    bool any_owner; /* an administrator ends the token at once */
    int16_t error;
    int64_t expires_ms;
};
static bool may_renew(const struct token *k, struct slice who)
{
    bool may = slice_eq(k->is.owner, who);
    for (int32_t i = 0; i < k->is.renewers_n; i++) may |= slice_eq(k->is.renewers[i], who);
    return may;
}
static void change_build(struct ctl_op *op, struct broker *zero, struct ctl_now *now, struct ctl_records *rs)
{
    struct change *x = CONTAINER_OF(op, struct change, op);
    int64_t now_ms = os_wall_ms(zero->shard->os),
            usual = conf_i64(now->conf, CONF_DELEGATION_TOKEN_EXPIRY_TIME_MS);
    const struct token *k = tokens_by_hmac(&zero->tokens, x->hmac);
    bool removes = x->expire && x->period_ms < 0;
    x->error = !k                                     ? KERR_DELEGATION_TOKEN_NOT_FOUND
               : token_expired(k, now_ms) && !removes ? KERR_DELEGATION_TOKEN_EXPIRED
               : !x->any_owner && !may_renew(k, slice_cstr(req_principal(x->r)))
                   ? KERR_DELEGATION_TOKEN_OWNER_MISMATCH
                   : 0;
    if (x->error) return;
    if (removes) {
        const struct kp_remove_delegation_token_record gone = {.token_id = k->is.token_id};
        ctl_put(rs, &kp_remove_delegation_token_record_message, 0, &gone);
        x->expires_ms = x->period_ms;
        return;
    }
    struct kp_delegation_token_record t = k->is;
    int64_t period_ms = x->expire || (x->period_ms > 0 && x->period_ms < usual) ? x->period_ms : usual;
    t.expiration_timestamp = x->expires_ms =
        period_ms < t.max_timestamp - now_ms ? now_ms + period_ms : t.max_timestamp;
    ctl_put(rs, &kp_delegation_token_record_message, 0, &t);
}
static void change_answer(struct change *x)
{
    if (x->expire) {
        struct kp_expire_delegation_token_response out;
        kp_expire_delegation_token_response_init(&out);
        out.error_code = x->error;
        out.expiry_timestamp_ms = x->expires_ms;
        API_REPLY(x->r, expire_delegation_token, &out);
    } else {
        struct kp_renew_delegation_token_response out;
        kp_renew_delegation_token_response_init(&out);
        out.error_code = x->error;
        out.expiry_timestamp_ms = x->expires_ms;
        API_REPLY(x->r, renew_delegation_token, &out);
    }
}
static void change_done(struct ctl_op *op, struct shard *home)
{
    struct change *x = CONTAINER_OF(op, struct change, op);
    (void)home;
    if (api_passed_back(x->r, op)) return;
    if (op->err) {
        x->error = err_kafka(op->err);
        x->expires_ms = 0;
    }
    change_answer(x);
}
static void change_begin(struct req *r, bool expire, struct slice hmac, int64_t period_ms)
{
    struct change *x = arena_zalloc(&r->arena, 1, sizeof *x);
    *x = (struct change){.r = r, .hmac = hmac, .period_ms = period_ms, .expire = expire};
    if (!may_ask(r)) {
        x->error = KERR_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED;
        x->expires_ms = NO_TIME;
    } else if (!req_broker(r)->tokens.on) x->error = KERR_DELEGATION_TOKEN_AUTH_DISABLED;
    if (x->error) {
        change_answer(x);
        return;
    }
    x->any_owner =
        expire && period_ms < 0 && api_may(r, ACL_ALTER, ACL_CLUSTER, slice_cstr(ACL_CLUSTER_NAME));
    x->op.build = change_build;
    x->op.done = change_done;
    api_submit(r, &x->op);
}
void api_renew_delegation_token(struct req *r)
{
    struct kp_renew_delegation_token_request in;
    if (API_READ(r, renew_delegation_token, &in)) change_begin(r, false, in.hmac, in.renew_period_ms);
}
void api_expire_delegation_token(struct req *r)
{
    struct kp_expire_delegation_token_request in;
    if (API_READ(r, expire_delegation_token, &in)) change_begin(r, true, in.hmac, in.expiry_time_period_ms);
}

/* ---- describe ---- */
typedef struct kp_describe_delegation_token_response_described_delegation_token described;
typedef struct kp_describe_delegation_token_response_described_delegation_token_renewer described_renewer;

/* Whether it is, or may renew, one of those whose tokens are asked for. */
static bool concerns(const struct token *k, const struct seen *asked)
{
    bool one = seen_find(asked, k->is.owner, 0) >= 0 || seen_find(asked, k->is.requester, 0) >= 0;
    for (int32_t i = 0; i < k->is.renewers_n && !one; i++) one = seen_find(asked, k->is.renewers[i], 0) >= 0;
    return one;
}
static bool may_see(struct req *r, const struct token *k)
{
    struct slice who = slice_cstr(req_principal(r));
    return may_renew(k, who) || slice_eq(k->is.requester, who) ||
           api_may(r, ACL_DESCRIBE, ACL_DELEGATION_TOKEN, k->is.token_id) ||
           api_may(r, ACL_DESCRIBE_TOKENS, ACL_USER, k->is.owner);
}
static void describe(struct req *r, const struct token *k, described *o)
{
    struct principal owner = principal_of(k->is.owner), requester = principal_of(k->is.requester);
    kp_describe_delegation_token_response_described_delegation_token_init(o);
    o->principal_type = owner.type;
    o->principal_name = owner.name;
    o->token_requester_principal_type = requester.type;
    o->token_requester_principal_name = requester.name;
    o->issue_timestamp = k->is.issue_timestamp;
    o->expiry_timestamp = k->is.expiration_timestamp;
    o->max_timestamp = k->is.max_timestamp;
    o->token_id = k->is.token_id;
    o->hmac = slice_of(k->hmac, sizeof k->hmac);
    o->renewers = arena_zalloc(&r->arena, (size_t)k->is.renewers_n, sizeof *o->renewers);
    for (; o->renewers_n < k->is.renewers_n; o->renewers_n++) {
        struct principal p = principal_of(k->is.renewers[o->renewers_n]);
        o->renewers[o->renewers_n] = (described_renewer){p.type, p.name};
    }
}
void api_describe_delegation_token(struct req *r)
{
    const struct broker *b = req_broker(r);
    struct kp_describe_delegation_token_request in;
    struct kp_describe_delegation_token_response out;
    struct seen asked;
    int n;
    if (!API_READ(r, describe_delegation_token, &in)) return;
    kp_describe_delegation_token_response_init(&out);
    if (!may_ask(r)) out.error_code = KERR_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED;
    else if (!b->tokens.on) out.error_code = KERR_DELEGATION_TOKEN_AUTH_DISABLED;
    if (out.error_code || in.owners_n == 0) {
        API_REPLY(r, describe_delegation_token, &out);
        return;
    }
    seen_init(&asked, &r->arena, (size_t)max_i64(in.owners_n, 0), prng_next(&req_broker(r)->prng));
    for (int32_t i = 0; i < in.owners_n; i++)
        (void)seen_note(&asked, principal_text(r, in.owners[i].principal_type, in.owners[i].principal_name),
                        0, i);
    struct image_fact **facts = image_facts(&b->image, IMAGE_TOKEN, &n);
    out.tokens = arena_zalloc(&r->arena, (size_t)n, sizeof *out.tokens);
    for (int i = 0; i < n; i++) {
        const struct token *k = tokens_find(&b->tokens, slice_of(facts[i]->bytes, facts[i]->key_n));
        if (k && (in.owners_n < 0 || concerns(k, &asked)) && may_see(r, k))
            describe(r, k, &out.tokens[out.tokens_n++]);
    }
    free(facts);
    API_REPLY(r, describe_delegation_token, &out);
}
