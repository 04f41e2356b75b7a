/* DescribeUserScramCredentials: who has credentials, never what they are. AlterUserScramCredentials. */
#include "api/handlers.h"
#include "controller/controller.h"
#include "api/seen.h"
#include "auth/sasl.h"
#include "base/text.h"
#include "kp/alter_user_scram_credentials.h"
#include "kp/describe_user_scram_credentials.h"
#include "kp/remove_delegation_token_record.h"
#include "kp/remove_user_scram_credential_record.h"
#include "kp/user_scram_credential_record.h"

#include <stdlib.h>

enum { MECHANISMS_N = 2 }; /* SCRAM-SHA-256 is 1, SCRAM-SHA-512 is 2 */

#define RESULT(f) kp_describe_user_scram_credentials_response_result##f

int scram_record_read(struct arena *a, struct slice record, struct kp_user_scram_credential_record *c)
{
    struct kp_reader in = kp_reader_of(record);
    (void)kp_read_uvarint(&in), (void)kp_read_uvarint(&in);
    int16_t version = (int16_t)kp_read_uvarint(&in);
    return kp_user_scram_credential_record_read(&in, a, version, c);
}

static void describe_user(struct req *r, struct slice user, bool twice, struct RESULT() * o)
{
    struct broker *b = req_broker(r);
    struct strbuf why;
    RESULT(_init)(o);
    o->user = user;
    o->credential_infos = arena_zalloc(&r->arena, MECHANISMS_N, sizeof *o->credential_infos);
    uint8_t *key = arena_alloc(&r->arena, user.n + 1);
    if (user.n) memcpy(key + 1, user.p, user.n);
    for (int8_t m = 1; m <= MECHANISMS_N && !twice; m++) {
        struct kp_user_scram_credential_record c;
        key[0] = (uint8_t)m;
        const struct image_fact *f = image_fact(&b->image, IMAGE_SCRAM, slice_of(key, user.n + 1));
        if (f && scram_record_read(&r->arena, image_fact_record(f), &c) == 0)
            o->credential_infos[o->credential_infos_n++] =
                (struct kp_describe_user_scram_credentials_response_credential_info){m, c.iterations};
    }
    if (o->credential_infos_n) return;
    o->error_code = twice ? KERR_DUPLICATE_RESOURCE : KERR_RESOURCE_NOT_FOUND;
    strbuf_init(&why);
    strbuf_add_cstr(&why,
                    twice ? "Cannot describe SCRAM credentials for the same user twice in a single request: "
                          : "Attempt to describe a user credential that does not exist: ");
    strbuf_add(&why, user.p, user.n);
    o->error_message = arena_slice_dup(&r->arena, strbuf_slice(&why));
    strbuf_fini(&why);
}

void api_describe_user_scram_credentials(struct req *r)
{
    struct broker *b = req_broker(r);
    struct kp_describe_user_scram_credentials_request in;
    struct kp_describe_user_scram_credentials_response out;
    struct image_fact **facts = NULL;
    struct seen seen;
    int n;
    if (!API_READ(r, describe_user_scram_credentials, &in)) return;
    kp_describe_user_scram_credentials_response_init(&out);
    if (!api_authorize_cluster(r, ACL_DESCRIBE)) {
        out.error_code = KERR_CLUSTER_AUTHORIZATION_FAILED;
        out.error_message = (struct slice){0};
        out.results = arena_zalloc(&r->arena, (size_t)max_i64(in.users_n, 0), sizeof *out.results);
        for (; out.results_n < in.users_n; out.results_n++) {
            RESULT(_init)(&out.results[out.results_n]);
            out.results[out.results_n].user = in.users[out.results_n].name;
            out.results[out.results_n].error_code = out.error_code;
            out.results[out.results_n].error_message = (struct slice){0};
        }
        API_REPLY(r, describe_user_scram_credentials, &out);
        return;
    }
    if (in.users_n > 0) n = in.users_n;
    else facts = image_facts(&b->image, IMAGE_SCRAM, &n);
    struct slice *users = arena_zalloc(&r->arena, (size_t)n, sizeof *users);
    bool *twice = arena_zalloc(&r->arena, (size_t)n, sizeof *twice);
    int users_n = 0;
    seen_init(&seen, &r->arena, (size_t)n, prng_next(&b->prng));
    for (int i = 0; i < n; i++) {
        struct slice user = facts ? slice_of(facts[i]->bytes + 1, facts[i]->key_n - 1) : in.users[i].name;
        int32_t first = seen_note(&seen, user, 0, users_n);
        if (first < 0) users[users_n++] = user;
        else twice[first] = !facts;
    }
    out.results = arena_zalloc(&r->arena, (size_t)users_n, sizeof *out.results);
    for (int i = 0; i < users_n; i++) describe_user(r, users[i], twice[i], &out.results[out.results_n++]);
    API_REPLY(r, describe_user_scram_credentials, &out);
    free(facts);
}

/* ---- AlterUserScramCredentials (KIP-554) ---- */
#define ITERATIONS_MIN 4096
#define ITERATIONS_MAX 16384
#define CHANGES_MAX 10000 /* of one request: each takes the loop's time for its keys */
static const char no_such[] = "Attempt to delete a user credential that does not exist";

typedef struct kp_alter_user_scram_credentials_response_result altered;
struct alter {
    struct ctl_op op;
    struct req *r; /* NULL in scram_alter_own */
    struct arena *arena;
    struct kp_alter_user_scram_credentials_request in;
    struct kp_alter_user_scram_credentials_response out;
    struct seen users;                               /* to their results */
    struct kp_user_scram_credential_record *records; /* as many as upsertions; no keys: refused */
};

static const struct image_fact *credential_of(struct alter *x, const struct image *im, int8_t mechanism,
                                              struct slice user)
{
    uint8_t *key = arena_alloc(x->arena, user.n + 1);
    key[0] = (uint8_t)mechanism;
    if (user.n) memcpy(key + 1, user.p, user.n);
    return image_fact(im, IMAGE_SCRAM, slice_of(key, user.n + 1));
}
/* One result a user, in the order in which they are named first. */
static altered *result_of(struct alter *x, struct slice user)
{
    int32_t at = seen_note(&x->users, user, 0, x->out.results_n);
    if (at >= 0) return &x->out.results[at];
    altered *o = &x->out.results[x->out.results_n++];
    kp_alter_user_scram_credentials_response_result_init(o);
    o->user = user;
    o->error_message = (struct slice){0};
    return o;
}
static void refuse(altered *o, int16_t error, const char *message)
{
    if (o->error_code) return;
    o->error_code = error;
    o->error_message = slice_cstr(message);
}
/* What is wrong with the request by itself. */
static void judge(struct alter *x, struct broker *b, bool may)
{
    struct seen seen;
    const struct kp_alter_user_scram_credentials_request *in = &x->in;
    int32_t n = in->deletions_n + in->upsertions_n;
    seen_init(&x->users, x->arena, 0, prng_next(&b->prng));
    seen_init(&seen, x->arena, 0, prng_next(&b->prng));
    for (int32_t i = 0; i < n; i++) {
        bool up = i >= in->deletions_n;
        int32_t k = up ? i - in->deletions_n : i, iterations = up ? in->upsertions[k].iterations : 0;
        struct slice user = up ? in->upsertions[k].name : in->deletions[k].name;
        int8_t m = up ? in->upsertions[k].mechanism : in->deletions[k].mechanism;
        altered *o = result_of(x, user);
        if (!may)
            refuse(o, KERR_CLUSTER_AUTHORIZATION_FAILED, kafka_error_text(KERR_CLUSTER_AUTHORIZATION_FAILED));
        else if (n > CHANGES_MAX)
            refuse(o, KERR_POLICY_VIOLATION, "Unable to perform excessively large batch operation.");
        else if (user.n == 0) refuse(o, KERR_UNACCEPTABLE_CREDENTIAL, "Username must not be empty");
        else if (up && memchr(user.p, 0, user.n))
            refuse(o, KERR_UNACCEPTABLE_CREDENTIAL, "Username must not contain a zero byte");
        else if (m < 1 || m > MECHANISMS_N)
            refuse(o, KERR_UNSUPPORTED_SASL_MECHANISM, "Unknown SCRAM mechanism");
        else if (up && iterations < ITERATIONS_MIN)
            refuse(o, KERR_UNACCEPTABLE_CREDENTIAL, "Too few iterations");
        else if (up && iterations > ITERATIONS_MAX)
            refuse(o, KERR_UNACCEPTABLE_CREDENTIAL, "Too many iterations");
        else if (!up && !credential_of(x, &b->image, m, user)) refuse(o, KERR_RESOURCE_NOT_FOUND, no_such);
        if (!o->error_code && seen_note(&seen, user, m, i) >= 0)
            refuse(o, KERR_DUPLICATE_RESOURCE,
                   "A user credential cannot be altered twice in the same request");
    }
}
static bool make_keys(struct alter *x)
{
    struct openssl o;
    struct strbuf why;
    strbuf_init(&why);
    bool well = x->in.upsertions_n == 0 || openssl_load(&o, &why) == 0;
    if (!well) logline(LOG_ERROR, "api", "SCRAM credentials cannot be created: %s", strbuf_cstr(&why));
    strbuf_fini(&why);
    for (int32_t i = 0; i < x->in.upsertions_n && well; i++) {
        const struct kp_alter_user_scram_credentials_request_scram_credential_upsertion *u =
            &x->in.upsertions[i];
        if (result_of(x, u->name)->error_code) continue;
        uint8_t *keys = arena_alloc(x->arena, 128);
        size_t n = scram_keys(&o, u->mechanism == 1 ? SASL_SCRAM_SHA_256 : SASL_SCRAM_SHA_512,
                              u->salted_password, keys, keys + 64);
        x->records[i] = (struct kp_user_scram_credential_record){
            .name = u->name,
            .mechanism = u->mechanism,
            .salt = u->salt,
            .stored_key = slice_of(keys, n),
            .server_key = slice_of(keys + 64, n),
            .iterations = u->iterations,
        };
    }
    return well;
}

/* Removes the delegation tokens of the users who lose their last credential. */
static void tokens_remove(struct alter *x, const struct broker *zero, struct ctl_records *rs)
{
    int *left = arena_zalloc(x->arena, (size_t)x->out.results_n, sizeof *left);
    for (int32_t i = 0; i < x->out.results_n; i++)
        for (int m = 1; m <= MECHANISMS_N; m++)
            left[i] += credential_of(x, &zero->image, (int8_t)m, x->out.results[i].user) ? 1 : 0;
    for (int32_t i = 0; i < x->in.deletions_n; i++)
        left[result_of(x, x->in.deletions[i].name) - x->out.results]--;
    for (int32_t i = 0; i < x->in.upsertions_n; i++)
        left[result_of(x, x->in.upsertions[i].name) - x->out.results]++;

    MAP_FOREACH(it, const struct token, k, &zero->tokens.by_id)
    {
        const struct kp_remove_delegation_token_record gone = {.token_id = k->is.token_id};
        struct slice name = k->is.owner, type = text_take_until(&name, ':');
        int32_t at = slice_eq_cstr(type, "User") ? seen_find(&x->users, name, 0) : -1;
        if (at >= 0 && !left[at] && !x->out.results[at].error_code)
            ctl_put(rs, &kp_remove_delegation_token_record_message, 0, &gone);
    }
}

static void alter_build(struct ctl_op *op, struct broker *zero, struct ctl_now *now, struct ctl_records *rs)
{
    struct alter *x = CONTAINER_OF(op, struct alter, op);
    (void)now;
    if (x->in.deletions_n + x->in.upsertions_n > CHANGES_MAX) return; /* judge has refused them all */
    for (int32_t i = 0; i < x->in.deletions_n; i++) {
        struct slice user = x->in.deletions[i].name;
        int8_t m = x->in.deletions[i].mechanism;
        altered *o = result_of(x, user);
        if (!o->error_code && !credential_of(x, &zero->image, m, user))
            refuse(o, KERR_RESOURCE_NOT_FOUND, no_such);
        const struct kp_remove_user_scram_credential_record gone = {.name = user, .mechanism = m};
        if (!o->error_code) ctl_put(rs, &kp_remove_user_scram_credential_record_message, 0, &gone);
    }
    for (int32_t i = 0; i < x->in.upsertions_n; i++)
        if (x->records[i].salt.p && !result_of(x, x->in.upsertions[i].name)->error_code)
            ctl_put(rs, &kp_user_scram_credential_record_message, 0, &x->records[i]);
    tokens_remove(x, zero, rs);
}
static void alter_done(struct ctl_op *op, struct shard *home)
{
    struct alter *x = CONTAINER_OF(op, struct alter, op);
    (void)home;
    if (api_passed_back(x->r, op)) return;
    for (int32_t i = 0; i < x->out.results_n && op->err; i++) {
        x->out.results[i].error_code = err_kafka(op->err);
        x->out.results[i].error_message = ctl_op_why(op);
    }
    API_REPLY(x->r, alter_user_scram_credentials, &x->out);
}

/* Returns false if the keys cannot be made. */
static bool alter_prepare(struct alter *x, struct broker *b, bool may)
{
    kp_alter_user_scram_credentials_response_init(&x->out);
    x->out.results =
        arena_zalloc(x->arena, (size_t)(x->in.deletions_n + x->in.upsertions_n), sizeof *x->out.results);
    x->records = arena_zalloc(x->arena, (size_t)x->in.upsertions_n, sizeof *x->records);
    judge(x, b, may);
    return make_keys(x);
}

void scram_alter_own(struct broker *zero, struct arena *a,
                     const struct kp_alter_user_scram_credentials_request *in,
                     struct kp_alter_user_scram_credentials_response *out, struct ctl_records *rs)
{
    struct alter x = {.arena = a, .in = *in};
    if (alter_prepare(&x, zero, true)) alter_build(&x.op, zero, NULL, rs);
    else refuse(&x.out.results[0], KERR_UNKNOWN_SERVER_ERROR, NULL);
    *out = x.out;
}

void api_alter_user_scram_credentials(struct req *r)
{
    struct alter *x = arena_zalloc(&r->arena, 1, sizeof *x);
    x->r = r;
    x->arena = &r->arena;
    if (!API_READ(r, alter_user_scram_credentials, &x->in)) return;
    if (!alter_prepare(x, req_broker(r), api_authorize_cluster(r, ACL_ALTER)))
        x->op.err = ERR_UNKNOWN_SERVER_ERROR;
    if (x->op.err) {
        alter_done(&x->op, r->net->shard);
        return;
    }
    x->op.build = alter_build;
    x->op.done = alter_done;
    api_submit(r, &x->op);
}
