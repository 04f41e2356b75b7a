/*
 *   token_keys_open --read--> timer --due--> look (pool) --looked (loop 0)--> each shard's keys, timer
 *                               ^ token_keys_ask: sooner, but not before EARLY_MS have passed since the last
 * look
 */
#include "server/token_keys.h"
#include "auth/jaas.h"
#include "auth/jwt.h"
#include "base/backoff.h"
#include "base/logline.h"
#include "base/percent.h"
#include "base/props.h"
#include "base/text.h"
#include "base/url.h"
#include "broker/broker.h"
#include "http/http.h"
#include "server/secure.h"

#include <stdlib.h>

#define EARLY_MS 10000
#define CONNECT_TIMEOUT_MS 5000L
#define TIMEOUT_MS 10000L
#define CLASSES "org.apache.kafka.common.security.oauthbearer."

/* ---- what a token must be ---- */
static const char *setting(const struct conf *c, const char *listener, enum conf_id id)
{
    const char *text = conf_listener_str(c, listener, "OAUTHBEARER", id);
    return text && *text ? text : NULL;
}
static int64_t number(const struct conf *c, const char *listener, enum conf_id id)
{
    return text_leading_i64(setting(c, listener, id), 0);
}
static bool is_true(const struct conf *c, const char *listener, enum conf_id id)
{
    return java_says(setting(c, listener, id), "true");
}
/* A list of words, each on the heap. */
static int words(const char *text, const char *between, char ***out)
{
    int n = 0;
    for (const char *p = text; p && *p;) {
        size_t len = strcspn(p, between);
        struct slice word = java_trim(slice_of(p, len));
        if (word.n) {
            *out = xrealloc(*out, (size_t)(n + 1) * sizeof **out);
            (*out)[n++] = xstrndup(word.p, word.n);
        }
        p += len + (p[len] != 0);
    }
    return n;
}

static int unsecured(const struct conf *c, const char *listener, struct jwt_rules *t, struct strbuf *why)
{
    const char *text = setting(c, listener, CONF_SASL_JAAS_CONFIG);
    struct jaas j = {0};
    int rc = text ? jaas_read(slice_cstr(text), &j, why) : 0;
    const char *subject = rc == 0 ? jaas_option(&j, "unsecuredValidatorPrincipalClaimName") : NULL,
               *scope = rc == 0 ? jaas_option(&j, "unsecuredValidatorScopeClaimName") : NULL,
               *skew = rc == 0 ? jaas_option(&j, "unsecuredValidatorAllowableClockSkewMs") : NULL;
    if (rc == 0) {
        t->unsecured = true;
        t->subject_claim = xstrdup(subject && *subject ? subject : "sub");
        t->scope_claim = xstrdup(scope && *scope ? scope : "scope");
        t->scopes_n = words(jaas_option(&j, "unsecuredValidatorRequiredScope"), " ", &t->scopes);
        t->skew_ms = skew && *skew ? text_i64_or(skew, -1) : 0;
    }
    if (t->skew_ms < 0 || t->skew_ms > INT32_MAX) {
        strbuf_printf(why,
                      "listener %s: unsecuredValidatorAllowableClockSkewMs is not a number of milliseconds",
                      listener);
        rc = ERR_INVALID_CONFIG;
    }
    jaas_fini(&j);
    return rc;
}

/* A provider may sign the tokens of all its tenants and applications with the same keys. */
static int claim_check(const struct conf *c, const char *listener, bool is_expected, enum conf_id expected,
                       enum conf_id waiver, struct strbuf *why)
{
    if (is_expected || is_true(c, listener, waiver)) return 0;
    strbuf_printf(why, "listener %s: tokens that were issued for others could log in; set %s, or %s=true",
                  listener, conf_def(expected)->name, conf_def(waiver)->name);
    return ERR_INVALID_CONFIG;
}

static int by_keys(const struct conf *c, const char *listener, struct jwt_rules *t, struct strbuf *why)
{
    const char *issuer = setting(c, listener, CONF_SASL_OAUTHBEARER_EXPECTED_ISSUER);
    t->subject_claim =
        xstrdup(conf_listener_str(c, listener, "OAUTHBEARER", CONF_SASL_OAUTHBEARER_SUB_CLAIM_NAME));
    t->scope_claim =
        xstrdup(conf_listener_str(c, listener, "OAUTHBEARER", CONF_SASL_OAUTHBEARER_SCOPE_CLAIM_NAME));
    t->issuer = issuer ? xstrdup(issuer) : NULL;
    t->audiences_n = words(setting(c, listener, CONF_SASL_OAUTHBEARER_EXPECTED_AUDIENCE), ",", &t->audiences);
    t->any_audience =
        !t->audiences_n && is_true(c, listener, CONF_SASL_OAUTHBEARER_ALLOW_UNVERIFIED_AUDIENCE);
    t->skew_ms = number(c, listener, CONF_SASL_OAUTHBEARER_CLOCK_SKEW_SECONDS) * 1000;
    int rc = claim_check(c, listener, issuer != NULL, CONF_SASL_OAUTHBEARER_EXPECTED_ISSUER,
                         CONF_SASL_OAUTHBEARER_ALLOW_UNVERIFIED_ISSUER, why);
    return rc ? rc
              : claim_check(c, listener, t->audiences_n > 0, CONF_SASL_OAUTHBEARER_EXPECTED_AUDIENCE,
                            CONF_SASL_OAUTHBEARER_ALLOW_UNVERIFIED_AUDIENCE, why);
}

int token_rules(const struct conf *c, const char *listener, struct sasl_rules *r, struct strbuf *why)
{
    const char *class = setting(c, listener, CONF_SASL_SERVER_CALLBACK_HANDLER_CLASS);
    bool keys = setting(c, listener, CONF_SASL_OAUTHBEARER_JWKS_ENDPOINT_URL) != NULL;
    const char *name = class && strncmp(class, CLASSES, strlen(CLASSES)) == 0 ? class + strlen(CLASSES) : "";
    bool open = strcmp(name, "internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler") == 0;
    if (class && !open && strcmp(name, "OAuthBearerValidatorCallbackHandler") != 0) {
        strbuf_printf(why,
                      "listener %s: sasl.server.callback.handler.class=%s is a Java class, which moldau does "
                      "not load; the supported classes are " CLASSES "OAuthBearerValidatorCallbackHandler",
                      listener, class);
        return ERR_INVALID_CONFIG;
    }
    if (!open && !keys) return 0;
    r->tokens = xcalloc(1, sizeof *r->tokens);
    return open ? unsecured(c, listener, r->tokens, why) : by_keys(c, listener, r->tokens, why);
}

/* ---- the keys ---- */
struct token_keys {
    struct os_job job;
    struct timer timer;
    struct shard *shard; /* NULL until it starts */
    struct os *os;       /* of the job */
    const struct net_listener *listener;
    char *url;           /* of a file: its path */
    struct strbuf shown; /* the URL for messages, without its secrets */
    struct strbuf trust; /* PEM; empty: whom the system trusts */
    bool is_file;
    struct openssl crypto;
    int64_t refresh_ms, backoff_ms, backoff_ms_max;
    struct jwks *now;
    /* of the look under way */
    bool looking, asked;
    int64_t looked_ms;
    int failures;
    struct os_stat seen;
    struct jwks *fresh;
    int rc;
    struct strbuf why;
};

static int ask_server(const struct token_keys *k, struct strbuf *out, struct strbuf *why)
{
    struct http_request q = {.url = k->url,
                             .connect_ms = CONNECT_TIMEOUT_MS,
                             .timeout_ms = TIMEOUT_MS,
                             .response_bytes_max = JWKS_BYTES_MAX,
                             .tls.trust = strbuf_slice(&k->trust)};
    int rc = ERR_IO;
    if (http_fetch(&q) != HTTP_ANSWERED) strbuf_add_cstr(why, q.why);
    else if (q.status != 200) strbuf_printf(why, "the server returned status %d", q.status);
    else rc = 0;
    strbuf_add_slice(out, strbuf_slice(&q.response));
    http_request_fini(&q);
    return rc;
}
/* Any thread but a loop's. fresh stays NULL if a file has not changed. */
static void read_keys(struct token_keys *k)
{
    struct strbuf text;
    struct os_stat st = {0};
    strbuf_init(&text);
    k->rc = 0;
    if (k->is_file) {
        k->rc = os_stat(k->os, k->url, &st);
        if (k->rc == 0 && k->now && st.mtime_ms == k->seen.mtime_ms && st.size == k->seen.size) return;
        k->seen = st;
        if (k->rc == 0) k->rc = os_read_file(k->os, k->url, JWKS_BYTES_MAX, &text);
        if (k->rc) strbuf_add_cstr(&k->why, os_why());
    } else k->rc = ask_server(k, &text, &k->why);
    if (k->rc == 0) k->rc = jwks_read(&k->crypto, strbuf_slice(&text), &k->fresh, &k->why);
    if (k->rc) k->seen = (struct os_stat){0};
    else if (k->why.n) {
        logline(LOG_WARN, k->listener->name, "skipping keys from %s: %s", strbuf_cstr(&k->shown),
                strbuf_cstr(&k->why));
        strbuf_reset(&k->why);
    }
    strbuf_fini(&text);
}
static void complain(struct token_keys *k)
{
    logline(LOG_ERROR, k->listener->name, "cannot read token signing keys from %s: %s%s",
            strbuf_cstr(&k->shown), strbuf_cstr(&k->why),
            k->now ? "; keeping the current keys" : "; nobody can log in with a token");
}

/* Whom the server of the keys is trusted by, and where the rest of its settings are. */
static int trust(struct token_keys *k, const struct conf *c, struct strbuf *why)
{
    const char *text = setting(c, k->listener->name, CONF_SASL_JAAS_CONFIG), *store;
    struct jaas j = {0};
    int rc = text ? jaas_read(slice_cstr(text), &j, why) : 0;
    if (rc == 0 && (store = jaas_option(&j, "ssl.truststore.location")) != NULL)
        rc = tls_trusted_pem(k->os, store, jaas_option(&j, "ssl.truststore.password"), &k->trust, why);
    jaas_fini(&j);
    return rc ? rc : http_load(why);
}
static int keys_open(struct os *os, const struct conf *c, const struct net_listener *l,
                     const struct sasl_rules *r, bool fetch, struct token_keys **out, struct strbuf *why)
{
    if (!r || !r->enabled[SASL_OAUTHBEARER] || !r->tokens || r->tokens->unsecured) return 0;
    const char *url = setting(c, l->name, CONF_SASL_OAUTHBEARER_JWKS_ENDPOINT_URL);
    struct token_keys *k = *out = xcalloc(1, sizeof *k);
    bool http = url_is_web(url);
    k->os = os;
    k->listener = l;
    k->crypto = r->crypto;
    strbuf_init(&k->trust);
    strbuf_init(&k->why);
    k->url = percent_file_path(url);
    k->is_file = k->url != NULL;
    if (k->is_file) strbuf_add_cstr(&k->shown, k->url);
    else url_add_shown(&k->shown, url);
    if (!k->is_file && !http) {
        strbuf_printf(
            why,
            "listener %s: sasl.oauthbearer.jwks.endpoint.url=%s must start with file:, http:// or https://",
            l->name, strbuf_cstr(&k->shown));
        return ERR_INVALID_CONFIG;
    }
    if (http) k->url = xstrdup(url);
    k->refresh_ms =
        k->is_file ? SECURE_RELOAD_MS : number(c, l->name, CONF_SASL_OAUTHBEARER_JWKS_ENDPOINT_REFRESH_MS);
    k->backoff_ms = max_i64(number(c, l->name, CONF_SASL_OAUTHBEARER_JWKS_ENDPOINT_RETRY_BACKOFF_MS), 1);
    k->backoff_ms_max = number(c, l->name, CONF_SASL_OAUTHBEARER_JWKS_ENDPOINT_RETRY_BACKOFF_MAX_MS);
    int rc = http ? trust(k, c, why) : 0;
    if (rc || (http && !fetch)) return rc;
    read_keys(k);
    k->now = k->fresh;
    k->fresh = NULL;
    if (k->rc && k->is_file) {
        strbuf_printf(why, "listener %s: cannot read token signing keys from %s: %s", l->name,
                      strbuf_cstr(&k->shown), strbuf_cstr(&k->why));
        return k->rc;
    }
    if (k->rc) complain(k);
    k->failures = k->rc != 0;
    strbuf_reset(&k->why);
    return 0;
}
int token_keys_open(struct os *os, const struct conf *c, const struct net_listener *l,
                    const struct sasl_rules *r, struct token_keys **out, struct strbuf *why)
{
    return keys_open(os, c, l, r, true, out, why);
}
int token_keys_check(struct os *os, const struct conf *c, const struct net_listener *l,
                     const struct sasl_rules *r, struct strbuf *why)
{
    struct token_keys *k = NULL;
    int rc = keys_open(os, c, l, r, false, &k, why);
    token_keys_free(k);
    return rc;
}
struct jwks *token_keys_now(const struct token_keys *k)
{
    return k ? jwks_hold(k->now) : NULL;
}

struct new_keys {
    struct os_msg msg;
    int listener;
    struct jwks *keys;
};
static void take_keys(struct os_msg *m, void *owner)
{
    struct new_keys *x = CONTAINER_OF(m, struct new_keys, msg);
    net_set_token_keys(((struct shard *)owner)->net, x->listener, x->keys);
    free(x);
}
static void look(struct os_job *j)
{
    read_keys(CONTAINER_OF(j, struct token_keys, job));
}
static void plan(struct token_keys *k)
{
    int64_t now_ms = os_mono_ms(k->shard->os), after = k->refresh_ms;
    if (k->failures) after = backoff_after_ms(k->failures, k->backoff_ms, k->backoff_ms_max);
    if (k->is_file) after = min_i64(after, k->refresh_ms);
    k->shard->broker->reload_fails[RELOADED_TOKEN_KEYS][k->listener->index] = k->failures > 0;
    if (k->asked) after = min_i64(after, k->looked_ms + EARLY_MS - now_ms);
    timer_cancel(k->shard, &k->timer);
    timer_set_ms(k->shard, &k->timer, max_i64(after, 0));
}
static void looked(struct os_job *j, void *owner)
{
    struct token_keys *k = CONTAINER_OF(j, struct token_keys, job);
    (void)owner;
    if (k->rc && !k->failures) complain(k);
    if (k->rc == 0 && k->failures)
        logline(LOG_INFO, k->listener->name, "token signing keys can be read again");
    k->failures = k->rc ? k->failures + 1 : 0;
    strbuf_reset(&k->why);
    for (int i = 0; k->fresh && i < k->shard->n; i++) {
        struct new_keys *x = xcalloc(1, sizeof *x);
        *x = (struct new_keys){{.run = take_keys}, k->listener->index, jwks_hold(k->fresh)};
        shard_send(k->shard, i, &x->msg);
    }
    if (k->fresh) {
        jwks_put(k->now);
        k->now = k->fresh;
        k->fresh = NULL;
    } else if (k->now) atomic_store(&k->now->asked, false);
    k->looking = k->asked = false;
    k->looked_ms = os_mono_ms(k->shard->os);
    plan(k);
}
static void due(struct timer *t, struct shard *s)
{
    struct token_keys *k = CONTAINER_OF(t, struct token_keys, timer);
    k->looking = true;
    os_submit(s->os, &k->job);
}
void token_keys_start(struct token_keys *k, struct shard *s)
{
    if (!k) return;
    k->shard = s;
    k->os = s->os;
    k->job.lengthy = !k->is_file;
    k->job.run = look;
    k->job.done = looked;
    k->timer.fire = due;
    k->looked_ms = os_mono_ms(s->os) - EARLY_MS;
    plan(k);
}
void token_keys_ask(struct token_keys *k)
{
    if (!k || k->looking || k->asked) return;
    k->asked = true;
    plan(k);
}

void token_keys_free(struct token_keys *k)
{
    if (!k) return;
    jwks_put(k->now);
    strbuf_fini(&k->trust);
    strbuf_fini(&k->why);
    strbuf_fini(&k->shown);
    free(k->url);
    free(k);
}
