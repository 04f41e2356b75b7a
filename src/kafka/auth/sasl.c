#include "auth/sasl.h"
#include "auth/jwt.h"
#include "auth/kerberos.h"
#include "auth/sasl_int.h"

#include <stdlib.h>

static const struct {
    const char *name;
    enum sasl_result (*step)(struct sasl *, const struct sasl_world *, struct slice, struct strbuf *,
                             struct strbuf *);
} mechanisms[SASL_MECHANISMS_N] = {
    [SASL_PLAIN] = {"PLAIN", plain_step},
    [SASL_SCRAM_SHA_256] = {"SCRAM-SHA-256", scram_step},
    [SASL_SCRAM_SHA_512] = {"SCRAM-SHA-512", scram_step},
    [SASL_AWS_MSK_IAM] = {"AWS_MSK_IAM", aws_step},
    [SASL_OAUTHBEARER] = {"OAUTHBEARER", bearer_step},
    [SASL_GSSAPI] = {"GSSAPI", kerberos_step},
};

const char *sasl_mechanism_name(enum sasl_mechanism m)
{
    return mechanisms[m].name;
}
int sasl_mechanism_find(struct slice name)
{
    for (int i = 0; i < SASL_MECHANISMS_N; i++)
        if (slice_eq_cstr(name, mechanisms[i].name)) return i;
    return -1;
}

static void drop_secret(const struct openssl *o, char *s)
{
    if (s) o->OPENSSL_cleanse(s, strlen(s));
    free(s);
}
void sasl_rules_fini(struct sasl_rules *r)
{
    for (int i = 0; i < r->users_n; i++) {
        free(r->users[i].name);
        drop_secret(&r->crypto, r->users[i].password);
    }
    for (int i = 0; i < r->keys_n; i++) {
        free(r->keys[i].id);
        free(r->keys[i].arn);
        drop_secret(&r->crypto, r->keys[i].secret);
        drop_secret(&r->crypto, r->keys[i].token);
        for (int k = 0; k < r->keys[i].policy_files_n; k++) free(r->keys[i].policy_files[k]);
        for (int k = 0; k < r->keys[i].context_n; k++) free(r->keys[i].context[k]);
        free(r->keys[i].policy_files);
        free(r->keys[i].context);
        free(r->keys[i].fault);
    }
    free(r->users);
    free(r->keys);
    if (r->tokens) jwt_rules_fini(r->tokens);
    free(r->tokens);
    kerberos_free(r->kerberos);
    memset(r, 0, sizeof *r);
}
struct sasl_rules *sasl_rules_hold(struct sasl_rules *r)
{
    if (r) atomic_fetch_add_explicit(&r->refs, 1, memory_order_relaxed);
    return r;
}
void sasl_rules_put(struct sasl_rules *r)
{
    if (!r || atomic_fetch_sub_explicit(&r->refs, 1, memory_order_acq_rel) > 1) return;
    if (r->crypto.OPENSSL_cleanse) sasl_rules_fini(r);
    free(r);
}

struct sasl *sasl_new(struct sasl_rules *rules, enum sasl_mechanism m)
{
    struct sasl *s = xcalloc(1, sizeof *s);
    s->rules = sasl_rules_hold(rules);
    s->mechanism = m;
    strbuf_init(&s->header);
    strbuf_init(&s->client_first);
    strbuf_init(&s->server_first);
    strbuf_init(&s->nonce);
    strbuf_init(&s->complaint);
    return s;
}
void sasl_free(struct sasl *s)
{
    if (!s) return;
    strbuf_fini(&s->header);
    strbuf_fini(&s->client_first);
    strbuf_fini(&s->server_first);
    strbuf_fini(&s->nonce);
    strbuf_fini(&s->complaint);
    free(s->principal);
    sasl_proof_fini(&s->proof);
    kerberos_end(s);
    struct sasl_rules *rules = s->rules;
    rules->crypto.OPENSSL_cleanse(s, sizeof *s);
    free(s);
    sasl_rules_put(rules);
}
bool sasl_blocks(const struct sasl *s)
{
    return s->mechanism == SASL_GSSAPI;
}
SASL_STEP(sasl_step)
{
    s->key_unknown = false;
    enum sasl_result r = mechanisms[s->mechanism].step(s, w, in, out, why);
    s->step++;
    return r;
}
const char *sasl_hint(const struct sasl *s)
{
    return s->hint;
}
const char *sasl_principal(const struct sasl *s)
{
    return s->principal;
}
int64_t sasl_expires_ms(const struct sasl *s)
{
    return s->expires_ms;
}
enum sasl_mechanism sasl_mechanism(const struct sasl *s)
{
    return s->mechanism;
}
void sasl_proof_take(struct sasl *s, struct sasl_proof *out)
{
    sasl_proof_fini(out);
    *out = s->proof;
    out->mechanism = s->mechanism;
    s->proof = (struct sasl_proof){0};
}
void sasl_proof_fini(struct sasl_proof *p)
{
    free(p->id);
    free(p->user_agent);
}
bool sasl_has_user(const struct sasl_rules *r, const char *name)
{
    for (int i = r->users_n - 1; i >= 0; i--)
        if (strcmp(r->users[i].name, name) == 0) return *r->users[i].password != 0;
    return false;
}
bool sasl_by_token(const struct sasl *s)
{
    return s->by_token;
}
const char *sasl_complaint(const struct sasl *s)
{
    return strbuf_cstr(&s->complaint);
}
bool sasl_key_unknown(const struct sasl *s)
{
    return s->key_unknown;
}

void sasl_step_undo(struct sasl *s)
{
    ASSERT(s->key_unknown);
    s->key_unknown = false;
    s->step = 0;
    strbuf_reset(&s->complaint);
}

bool secret_eq(const struct openssl *o, struct slice a, struct slice b)
{
    return a.n == b.n && (a.n == 0 || o->CRYPTO_memcmp(a.p, b.p, a.n) == 0);
}

/* ---- PLAIN: who to act for, who it is, its password; a zero byte between them ---- */
SASL_STEP(plain_step)
{
    const struct sasl_rules *r = s->rules;
    bool well = false;
    (void)w;
    if (in.n < 2 || in.n > INT32_MAX) {
        strbuf_add_cstr(out, "Invalid SASL/PLAIN response: expected 3 tokens, got 1");
        return SASL_REFUSED;
    }
    struct slice act = text_take_until(&in, 0), user = text_take_until(&in, 0), password = in;
    for (int i = 0; i < r->users_n; i++)
        if (slice_eq_cstr(user, r->users[i].name))
            well = password.n && secret_eq(&r->crypto, password, slice_cstr(r->users[i].password));
    if (!well) {
        strbuf_add_cstr(out, "Authentication failed: Invalid username or password");
        /* If a field is missing, the password stands in the user's place. */
        if (password.n)
            strbuf_printf(why, " for user %.*s", (int)min_size(user.n, 100), (const char *)user.p);
        return SASL_REFUSED;
    }
    if (act.n && !slice_eq(act, user)) {
        strbuf_add_cstr(out, "Authentication failed: Client requested an authorization id that is different "
                             "from username");
        return SASL_REFUSED;
    }
    struct strbuf p;
    strbuf_init(&p);
    strbuf_printf(&p, "User:%.*s", (int)user.n, (const char *)user.p);
    s->principal = p.s;
    return SASL_DONE;
}
