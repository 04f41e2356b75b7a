/* Clients send their login with every request, and hashing a password takes a good part of a second. So the
 * pool hashes one password at a time, which also limits guessing, and the verdicts are remembered. Failures
 * never lock an account, or anybody could stop its applications.
 *
 * Tokens are checked on the shard. One that names an unknown key waits for the provider's current keys. */
#include "registry/authenticator.h"
#include "accounts/issuer.h"
#include "accounts/password.h"
#include "auth/jwt.h"
#include "base/base64.h"
#include "base/logline.h"
#include "http/http.h"

#include <ctype.h>
#include <stdlib.h>
#include <strings.h>

#define REFUSALS_KEPT 64
#define KEYS_REFRESH_MS 300000
#define KEYS_PAUSE_MS 2000 /* between fetches that tokens cause */

struct basic_login {
    const struct rights_account *user; /* NULL: unknown */
    char *password;
    char digest[TOKEN_BYTES]; /* of the salt, the name and the password */
};
struct authenticator {
    struct shard *shard;
    const struct rights_file *file;
    struct list waiting; /* for either job */
    struct log_pace refusals_pace;
    bool stopping;

    char salt[TOKEN_BYTES];
    char (*accepted)[TOKEN_BYTES]; /* a digest for each user */
    char refused[REFUSALS_KEPT][TOKEN_BYTES];
    size_t refused_n;
    struct os_job hash_job;
    struct basic_login hashed;
    bool hashing, matches;

    struct openssl crypto;
    struct jwt_rules rules;
    char *audience;
    struct jwks *keys, *fetched;
    struct os_job fetch_job;
    struct timer fetch_timer;
    struct strbuf fetch_why;
    int64_t fetch_allowed_ms;
    bool fetching;
};

static void login_refuse(struct authentication *x, enum rest_error error, const char *why)
{
    x->error = error;
    strbuf_add_cstr(&x->why, why);
}

static void waiting_retry(struct authenticator *a)
{
    struct list all;
    list_init(&all);
    list_splice(&all, &a->waiting);
    for (struct list *it; (it = list_pop_front(&all)) != NULL;)
        authenticator_check(a, LIST_ENTRY(it, struct authentication, link));
}

/* ---- passwords (RFC 7617) ---- */

static bool basic_read(const struct authenticator *a, const char *encoded, struct basic_login *out)
{
    struct strbuf text = {0};
    strbuf_add_cstr(&text, a->salt);
    bool valid = base64_read(slice_cstr(encoded), &text) && strlen(text.s) == text.n;
    char *colon = valid ? strchr(text.s, ':') : NULL;
    if (colon) {
        char *name = text.s + strlen(a->salt);
        for (char *p = name; p < colon; p++) *p = (char)tolower((uint8_t)*p);
        token_digest(text.s, out->digest);
        *colon = 0;
        out->user = rights_find(a->file->users, a->file->users_n, name);
        out->password = xstrdup(colon + 1);
    }
    valid = colon != NULL;
    explicit_bzero(text.s, text.n);
    strbuf_fini(&text);
    return valid;
}

static void basic_fini(struct basic_login *b)
{
    explicit_bzero(b->password, strlen(b->password));
    free(b->password);
}

static void hash_run(struct os_job *j)
{
    struct authenticator *a = CONTAINER_OF(j, struct authenticator, hash_job);
    a->matches = password_matches(a->hashed.user ? a->hashed.user->password : NULL, a->hashed.password);
}

static void hash_done(struct os_job *j, void *owner)
{
    struct authenticator *a = CONTAINER_OF(j, struct authenticator, hash_job);
    const struct rights_account *user = a->hashed.user;
    char more[LOG_PACE_BYTES];
    (void)owner;
    memcpy(a->matches ? a->accepted[user - a->file->users] : a->refused[a->refused_n++ % REFUSALS_KEPT],
           a->hashed.digest, TOKEN_BYTES);
    if (!a->matches && log_may(&a->refusals_pace, os_mono_ns(a->shard->os), more))
        logline(LOG_WARN, "registry", "refused the password of %s%s", user ? user->name : "an unknown user",
                more);
    basic_fini(&a->hashed);
    a->hashing = false;
    waiting_retry(a);
}

/* Returns false if the login must wait. */
static bool basic_check(struct authenticator *a, struct authentication *x, const char *encoded)
{
    struct basic_login b;
    if (!basic_read(a, encoded, &b)) {
        login_refuse(x, REST_UNAUTHORIZED, "expects NAME:PASSWORD in base64 after Basic");
        return true;
    }
    bool accepted = b.user && token_equal(b.digest, slice_cstr(a->accepted[b.user - a->file->users])),
         refused = false;
    for (size_t i = 0; i < REFUSALS_KEPT; i++) refused |= token_equal(b.digest, slice_cstr(a->refused[i]));
    if (accepted) rights_add(&x->rights, b.user);
    else if (refused)
        login_refuse(x, REST_UNAUTHORIZED, "refused the login: the name or the password is wrong");
    else if (!a->hashing && !a->stopping) {
        a->hashing = true;
        a->hashed = b;
        os_submit(a->shard->os, &a->hash_job);
        return false;
    }
    basic_fini(&b);
    return accepted || refused;
}

/* ---- tokens (RFC 6750) ---- */

static void fetch_run(struct os_job *j)
{
    struct authenticator *a = CONTAINER_OF(j, struct authenticator, fetch_job);
    const struct rights_oidc *o = &a->file->oidc;
    json_t *provider = issuer_discover(o->issuer, o->ca_file, &a->fetch_why);
    const char *url = member_text(provider, "jwks_uri");
    if (provider && !url) strbuf_add_cstr(&a->fetch_why, "the provider names no jwks_uri");
    json_t *set = url ? issuer_request(url, o->ca_file, NULL, NULL, &a->fetch_why) : NULL;
    char *text = set ? json_dumps(set, 0) : NULL;
    if (!text || jwks_read(&a->crypto, slice_cstr(text), &a->fetched, &a->fetch_why)) a->fetched = NULL;
    free(text);
    json_decref(set);
    json_decref(provider);
}

static void fetch_done(struct os_job *j, void *owner)
{
    struct authenticator *a = CONTAINER_OF(j, struct authenticator, fetch_job);
    (void)owner;
    if (a->fetch_why.n)
        logline(LOG_WARN, "registry", "%s token signing keys: %s",
                a->fetched ? "skipping some" : "cannot read the", a->fetch_why.s);
    strbuf_reset(&a->fetch_why);
    if (a->fetched) {
        jwks_put(a->keys);
        a->keys = a->fetched;
    }
    a->fetching = false;
    a->fetch_allowed_ms = os_mono_ms(a->shard->os) + KEYS_PAUSE_MS;
    timer_set_ms(a->shard, &a->fetch_timer, KEYS_REFRESH_MS);
    waiting_retry(a);
}

static void fetch_begin(struct timer *t, struct shard *s)
{
    struct authenticator *a = CONTAINER_OF(t, struct authenticator, fetch_timer);
    if (a->fetching || a->stopping) return;
    a->fetching = true;
    a->fetch_job.lengthy = true;
    os_submit(s->os, &a->fetch_job);
}

static void bearer_grant(const struct rights_file *f, struct authentication *x, const json_t *claims)
{
    const json_t *groups = json_object_get(claims, f->oidc.groups_claim);
    const struct rights_account *user =
        rights_find(f->users, f->users_n, member_text(claims, f->oidc.name_claim));
    if (user && !user->password && issuer_vouches(claims, f->oidc.name_claim)) rights_add(&x->rights, user);
    for (size_t i = 0; i < (json_is_array(groups) ? json_array_size(groups) : 1); i++) {
        const char *name = json_string_value(json_is_array(groups) ? json_array_get(groups, i) : groups);
        const struct rights_account *group = rights_find(f->groups, f->groups_n, name);
        if (!group && name && *name == '/')
            group = rights_find(f->groups, f->groups_n, name + 1); /* Keycloak */
        if (group) rights_add(&x->rights, group);
    }
    if (x->rights.n || f->anonymous.rights.n) return;
    x->error = REST_FORBIDDEN;
    strbuf_printf(&x->why, "has no account for the token's claims \"%s\" and \"%s\"", f->oidc.name_claim,
                  f->oidc.groups_claim);
}

/* Returns false if the login must wait. */
static bool bearer_check(struct authenticator *a, struct authentication *x, const char *token)
{
    struct jwt_bearer bearer = {0};
    struct strbuf why = {0};
    enum jwt_result result = a->keys ? jwt_check(&a->crypto, &a->rules, a->keys, slice_cstr(token),
                                                 os_wall_ms(a->shard->os), &bearer, &why)
                                     : JWT_KEY_UNKNOWN;
    bool waits = result == JWT_KEY_UNKNOWN && os_mono_ms(a->shard->os) >= a->fetch_allowed_ms;
    json_t *claims = result == JWT_GOOD ? issuer_claims(token) : NULL;
    if (waits) fetch_begin(&a->fetch_timer, a->shard);
    else if (claims) bearer_grant(a->file, x, claims);
    else if (!a->keys) login_refuse(x, REST_UNAVAILABLE, "cannot read the token signing keys; see its log");
    else {
        x->error = REST_UNAUTHORIZED;
        strbuf_printf(&x->why, "refused the token: %s", strbuf_cstr(&why));
    }
    json_decref(claims);
    free(bearer.name);
    strbuf_fini(&why);
    return !waits;
}

/* ---- both ---- */

/* Returns what follows the scheme, or NULL if the header has another. */
static const char *header_credentials(const char *header, const char *scheme)
{
    size_t n = strlen(scheme);
    return header && strncasecmp(header, scheme, n) == 0 ? header + n + strspn(header + n, " ") : NULL;
}

void authenticator_check(struct authenticator *a, struct authentication *x)
{
    const char *basic = header_credentials(x->header, "Basic "),
               *token = header_credentials(x->header, "Bearer ");
    bool decided = true;
    if (basic) decided = basic_check(a, x, basic);
    else if (token && a->file->oidc.issuer) decided = bearer_check(a, x, token);
    else if (x->header) login_refuse(x, REST_UNAUTHORIZED, "does not accept this kind of login");
    else if (!a->file->anonymous.rights.n)
        login_refuse(x, REST_UNAUTHORIZED, "requires a login, such as basic.auth.user.info");
    if (!decided && !a->stopping) {
        list_push_back(&a->waiting, &x->link);
        return;
    }
    if (!decided) login_refuse(x, REST_TIMED_OUT, "is shutting down");
    if (!x->error) rights_add(&x->rights, &a->file->anonymous);
    x->done(x);
}

int authenticator_new(struct shard *shard, const struct rights_file *file, struct authenticator **out,
                      struct strbuf *why)
{
    struct authenticator *a = xmalloc(sizeof *a);
    *a = (struct authenticator){.shard = shard,
                                .file = file,
                                .accepted = xcalloc(file->users_n + 1, sizeof *a->accepted),
                                .hash_job = {.run = hash_run, .done = hash_done},
                                .fetch_job = {.run = fetch_run, .done = fetch_done},
                                .fetch_timer.fire = fetch_begin,
                                .audience = (char *)file->oidc.audience};
    a->rules = (struct jwt_rules){.subject_claim = "sub",
                                  .scope_claim = "",
                                  .issuer = (char *)file->oidc.issuer,
                                  .wrong_issuer = "its iss is not the issuer in [oidc]",
                                  .wrong_audience = "its aud is not the audience in [oidc]",
                                  .audiences = &a->audience,
                                  .audiences_n = 1,
                                  .skew_ms = ISSUER_SKEW_MS};
    list_init(&a->waiting);
    token_new(a->salt);
    if (file->oidc.issuer && (http_load(why) || openssl_load(&a->crypto, why))) {
        authenticator_free(a);
        return ERR_NOENT;
    }
    if (file->oidc.issuer) timer_set_ms(shard, &a->fetch_timer, 0);
    *out = a;
    return 0;
}

void authenticator_stop(struct authenticator *a)
{
    a->stopping = true;
}

void authenticator_free(struct authenticator *a)
{
    while (a->hashing || a->fetching) shard_turn(a->shard, os_mono_ns(a->shard->os) + 1000000);
    timer_cancel(a->shard, &a->fetch_timer);
    jwks_put(a->keys);
    strbuf_fini(&a->fetch_why);
    free(a->accepted);
    free(a);
}
