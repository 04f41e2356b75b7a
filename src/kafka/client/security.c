/* Invariants
 * 1. `in_use`, `renewal` and the file's fields belong to the thread that has set `busy`.
 * 2. `in_use` is replaced only by credentials that could be loaded and have the same security.protocol. */
#include "client/security.h"
#include "auth/login.h"
#include "auth/aws_login.h"
#include "auth/kerberos_client.h"
#include "auth/oauth.h"
#include "base/backoff.h"
#include "base/hash.h"
#include "base/logline.h"

#include <stdatomic.h>
#include <strings.h>

#define RELOAD_RETRY_MS 1000
#define FILE_AGAIN_MS 500
#define REFUSED_AGAIN_MS 1000
#define PEM_BYTES_MAX (1 << 20)

static const char *const names[] = {
    "security.protocol",
    CLIENT_SECURITY_VERIFY,
    CLIENT_SECURITY_REGION,
    CLIENT_SECURITY_CHAIN_FILE,
    CLIENT_SECURITY_KEY_FILE,
    "ssl.ca.location",
    "ssl.keystore.location",
    "ssl.keystore.password",
    "ssl.key.password",
    "ssl.keystore.certificate.chain",
    "ssl.keystore.key",
    "ssl.truststore.location",
    "ssl.truststore.password",
    "ssl.truststore.certificates",
    "ssl.enabled.protocols",
    "ssl.cipher.suites",
    "ssl.endpoint.identification.algorithm",
    "sasl.mechanism",
    "sasl.jaas.config",
    "sasl.username",
    "sasl.password",
    "sasl.login.callback.handler.class",
    "sasl.login.connect.timeout.ms",
    "sasl.login.read.timeout.ms",
    "sasl.login.refresh.window.factor",
    "sasl.login.refresh.window.jitter",
    "sasl.login.refresh.min.period.seconds",
    "sasl.login.refresh.buffer.seconds",
    "sasl.login.retry.backoff.ms",
    "sasl.login.retry.backoff.max.ms",
    "sasl.kerberos.service.name",
    "sasl.kerberos.min.time.before.relogin",
    "sasl.kerberos.ticket.renew.jitter",
    "sasl.kerberos.ticket.renew.window.factor",
    "sasl.oauthbearer.token.endpoint.url",
    "sasl.oauthbearer.jwt.retriever.class",
    "sasl.oauthbearer.scope",
    "sasl.oauthbearer.header.urlencode",
    "sasl.oauthbearer.client.credentials.client.id",
    "sasl.oauthbearer.client.credentials.client.secret",
    "sasl.oauthbearer.assertion.algorithm",
    "sasl.oauthbearer.assertion.claim.aud",
    "sasl.oauthbearer.assertion.claim.exp.seconds",
    "sasl.oauthbearer.assertion.claim.iss",
    "sasl.oauthbearer.assertion.claim.jti.include",
    "sasl.oauthbearer.assertion.claim.nbf.seconds",
    "sasl.oauthbearer.assertion.claim.sub",
    "sasl.oauthbearer.assertion.file",
    "sasl.oauthbearer.assertion.private.key.file",
    "sasl.oauthbearer.assertion.private.key.passphrase",
    "sasl.oauthbearer.assertion.template.file",
};
/* Java's names, and librdkafka's for the same. */
static const char *const synonyms[][2] = {
    {"sasl.mechanism", "sasl.mechanisms"},
    {"sasl.oauthbearer.client.credentials.client.id", "sasl.oauthbearer.client.id"},
    {"sasl.oauthbearer.client.credentials.client.secret", "sasl.oauthbearer.client.secret"},
    {"ssl.keystore.certificate.chain", "ssl.certificate.pem"},
    {"ssl.keystore.key", "ssl.key.pem"},
    {"ssl.truststore.certificates", "ssl.ca.pem"},
};
struct values {
    char *v[NELEMS(names)];
};

/* The credentials that were loaded from one version of the settings and their files. */
struct credentials {
    struct tls_context *tls;
    struct values values;
    struct jaas jaas;
    enum sasl_mechanism mechanism;
    enum oauth_source source;
    struct oauth_token token;
    struct kerberos_client *kerberos;
    /* The token or the Kerberos tickets, by the wall clock. */
    struct renewal {
        int64_t got_ms, due_ms, expires_ms;
        int64_t retry_ms, backoff_ms; /* after a failure, which why describes */
        struct strbuf why;
    } renewal;
};

struct client_security {
    atomic_int refs;
    atomic_flag busy;
    atomic_bool refused;
    _Atomic(struct values *) update;
    bool tls, sasl;
    struct values wanted;
    uint64_t stamp; /* of wanted and its files, when they were last loaded */
    uint64_t failed_stamp; /* the same, when that last failed */
    int64_t retry_ms;      /* not before then is it tried again */
    struct credentials in_use;
    char *file;
    client_file_cb *file_read;
    struct values in_file;
    int64_t file_read_ms;
};

/* ---- values ---- */
static void secret_free(char *s)
{
    if (s) explicit_bzero(s, strlen(s));
    free(s);
}
static char *copy(const char *s)
{
    return s ? xstrdup(s) : NULL;
}
static bool same(const char *a, const char *b)
{
    return a && b ? strcmp(a, b) == 0 : a == b;
}

static const char *value(const void *values, const char *name)
{
    size_t i = 0;
    while (i < NELEMS(names) && strcmp(names[i], name) != 0) i++;
    ASSERT(i < NELEMS(names));
    return ((const struct values *)values)->v[i];
}
static void values_take(void *values, const struct setting_source *from)
{
    for (size_t i = 0; i < NELEMS(names); i++) {
        const char *text = settings_text(from, names[i]);
        for (size_t k = 0; !text && k < NELEMS(synonyms); k++)
            if (strcmp(synonyms[k][0], names[i]) == 0) text = settings_text(from, synonyms[k][1]);
        ((struct values *)values)->v[i] = copy(text);
    }
}
static void values_fini(struct values *x)
{
    for (size_t i = 0; i < NELEMS(names); i++) secret_free(x->v[i]);
    *x = (struct values){0};
}

static uint64_t values_stamp(struct os *os, const struct values *x)
{
    const char *files[] = {value(x, "ssl.keystore.location"), value(x, "ssl.truststore.location"),
                           value(x, CLIENT_SECURITY_CHAIN_FILE), value(x, CLIENT_SECURITY_KEY_FILE),
                           value(x, "ssl.ca.location")};
    uint64_t h = 0;
    struct os_stat st;
    for (size_t i = 0; i < NELEMS(names); i++)
        h = x->v[i] ? hash_bytes(h, x->v[i], strlen(x->v[i])) : h * 31 + 1;
    for (size_t i = 0; i < NELEMS(files); i++)
        if (files[i] && os_stat(os, files[i], &st) == 0)
            h = (h * 31 + (uint64_t)st.mtime_ms) * 31 + (uint64_t)st.size;
    return h;
}

/* ---- loading ---- */
static int refuse(struct strbuf *why, const char *text)
{
    strbuf_add_cstr(why, text);
    return ERR_INVALID_CONFIG;
}

static int pem_read(struct os *os, const char *path, struct strbuf *out, struct strbuf *why)
{
    int rc = path ? os_read_file(os, path, PEM_BYTES_MAX, out) : 0;
    if (rc) strbuf_printf(why, "%s cannot be read: %s", path, os_why());
    return rc;
}

struct authorities {
    struct os *os;
    const char *dir;
    struct strbuf *pem;
};

/* As OpenSSL does, this takes the files that are named by a hash, and passes over those that it cannot read.
 */
static int authority_add(void *arg, const char *name, bool is_dir)
{
    struct authorities *x = arg;
    struct strbuf path = {0}, pem = {0};
    bool hashed = !is_dir && strspn(name, "0123456789abcdef") == 8 && name[8] == '.' && name[9] != 'r';
    strbuf_printf(&path, "%s/%s", x->dir, name);
    if (hashed && os_read_file(x->os, path.s, PEM_BYTES_MAX, &pem) == 0)
        strbuf_printf(x->pem, "%s\n", strbuf_cstr(&pem));
    strbuf_fini(&path);
    strbuf_fini(&pem);
    return 0;
}

bool client_authorities_read(struct os *os, const char *dir, struct strbuf *pem)
{
    return os_list_dir(os, dir, authority_add, &(struct authorities){os, dir, pem}) == 0;
}

static int tls_load(struct os *os, struct credentials *c, struct strbuf *why)
{
    const struct values *x = &c->values;
    const char *chain_file = value(x, CLIENT_SECURITY_CHAIN_FILE),
               *key_file = value(x, CLIENT_SECURITY_KEY_FILE);
    struct strbuf chain = {0}, key = {0};
    int rc = pem_read(os, chain_file, &chain, why);
    if (rc == 0) rc = pem_read(os, key_file, &key, why);
    /* librdkafka takes a file, a directory, or "probe" for the system's authorities. */
    const char *store = value(x, "ssl.truststore.location"),
               *trusted = value(x, "ssl.truststore.certificates"),
               *identification = value(x, "ssl.endpoint.identification.algorithm");
    const char *location = value(x, "ssl.ca.location");
    struct strbuf listed = {0};
    if (!store && !trusted && location && *location && !same(location, "probe")) {
        store = location;
        if (client_authorities_read(os, location, &listed)) trusted = listed.s;
    }
    const struct tls_conf t = {
        .keystore = value(x, "ssl.keystore.location"),
        .keystore_password = value(x, "ssl.keystore.password"),
        .key_password = value(x, "ssl.key.password"),
        .chain = chain_file ? strbuf_cstr(&chain) : value(x, "ssl.keystore.certificate.chain"),
        .key = key_file ? strbuf_cstr(&key) : value(x, "ssl.keystore.key"),
        .truststore = store,
        .truststore_password = value(x, "ssl.truststore.password"),
        .trusted = trusted,
        .protocols = value(x, "ssl.enabled.protocols"),
        .ciphers = value(x, "ssl.cipher.suites"),
        .any_host = same(identification, "") || same(identification, "none"),
        .any_server = same(value(x, CLIENT_SECURITY_VERIFY), "false"),
    };
    if (rc == 0) rc = tls_context_new(os, &t, false, &c->tls, why);
    if (key.n) explicit_bzero(key.s, key.n);
    strbuf_fini(&key);
    strbuf_fini(&chain);
    strbuf_fini(&listed);
    return rc;
}

static const char *option_or_value(const struct credentials *c, const char *option, const char *name)
{
    const char *v = jaas_option(&c->jaas, option);
    return v ? v : value(&c->values, name);
}

static bool uses_aws(const struct credentials *c)
{
    return c->mechanism == SASL_AWS_MSK_IAM || (c->mechanism == SASL_OAUTHBEARER && c->source == OAUTH_AWS);
}

static int mechanism_load(struct credentials *c, struct strbuf *why)
{
    const struct setting_source s = {value, &c->values};
    const char *name = value(&c->values, "sasl.mechanism"), *text = value(&c->values, "sasl.jaas.config");
    int m = sasl_mechanism_find(slice_cstr(name ? name : "GSSAPI"));
    if (m < 0) {
        strbuf_printf(why,
                      "sasl.mechanism=%s is not supported; use PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, GSSAPI, "
                      "OAUTHBEARER or AWS_MSK_IAM",
                      name);
        return ERR_INVALID_CONFIG;
    }
    c->mechanism = (enum sasl_mechanism)m;
    int rc = text ? jaas_read(slice_cstr(text), &c->jaas, why) : 0;
    if (rc == 0 && m == SASL_OAUTHBEARER) rc = oauth_source_find(&s, &c->jaas, &c->source, why);
    if (rc == 0 && uses_aws(c) && !aws_wish_read(&c->jaas, &(struct aws_wish){0}, why))
        rc = ERR_INVALID_CONFIG;
    return rc;
}

static int sasl_load(struct credentials *c, struct strbuf *why)
{
    int rc = mechanism_load(c, why);
    const char *name = value(&c->values, "sasl.mechanism");
    enum sasl_mechanism m = c->mechanism;
    if (rc || m == SASL_AWS_MSK_IAM || m == SASL_OAUTHBEARER) return rc;
    if (m == SASL_GSSAPI && !option_or_value(c, "serviceName", "sasl.kerberos.service.name"))
        return refuse(
            why,
            name ? "GSSAPI needs sasl.kerberos.service.name"
                 : "sasl.mechanism is not set, and its default, GSSAPI, needs sasl.kerberos.service.name");
    if (m == SASL_GSSAPI) return kerberos_client_new(&c->jaas, &c->kerberos, why);
    if (option_or_value(c, "username", "sasl.username") && option_or_value(c, "password", "sasl.password"))
        return 0;
    return refuse(why,
                  "sasl.jaas.config has no username and password: … required username=\"…\" password=\"…\";");
}

static void credentials_fini(struct credentials *c)
{
    tls_context_put(c->tls);
    values_fini(&c->values);
    jaas_fini(&c->jaas);
    oauth_token_fini(&c->token);
    kerberos_client_free(c->kerberos);
    strbuf_fini(&c->renewal.why);
}

bool client_settings_use_own_aws(settings_cb *get, const void *arg)
{
    struct credentials c = {0};
    struct strbuf why = {0};
    struct aws_wish w;
    values_take(&c.values, &(struct setting_source){get, arg});
    bool own = mechanism_load(&c, &why) == 0 && uses_aws(&c) && aws_wish_read(&c.jaas, &w, &why) &&
               !(w.key_id && w.secret);
    credentials_fini(&c);
    strbuf_fini(&why);
    return own;
}

static int credentials_load(struct client_security *s, struct os *os, struct strbuf *why)
{
    const char *protocol = value(&s->in_use.values, "security.protocol");
    struct credentials c = {0};
    for (size_t i = 0; i < NELEMS(names); i++) c.values.v[i] = copy(s->wanted.v[i]);
    int rc = protocol && !same(protocol, value(&c.values, "security.protocol"))
                 ? refuse(why, "a change of security.protocol needs a restart")
                 : 0;
    if (rc == 0 && s->tls) rc = tls_load(os, &c, why);
    if (rc == 0 && s->sasl) rc = sasl_load(&c, why);
    credentials_fini(rc ? &c : &s->in_use);
    if (rc == 0) s->in_use = c;
    return rc;
}

static int aws_key_find(struct os *os, const struct jaas *j, const char *host, struct login_conf *out,
                        struct strbuf *why)
{
    struct aws_key k;
    struct aws_wish w;
    if (!aws_wish_read(j, &w, why)) return ERR_INVALID_CONFIG;
    int rc = aws_credentials_find(os, &w, &k, why);
    if (rc) return rc;
    out->user = copy(k.id);
    out->password = copy(k.secret);
    out->token = copy(k.token);
    if (host && !out->region) out->region = aws_region_find(os, host, w.profile);
    aws_credentials_fini(&k);
    return 0;
}

int client_security_load(struct os *os, settings_cb *get, const void *arg, struct client_security **out,
                         struct strbuf *why)
{
    const char *protocol = get(arg, "security.protocol");
    *out = NULL;
    if (!protocol || strcasecmp(protocol, "PLAINTEXT") == 0) return 0;
    if (strcasecmp(protocol, "SSL") != 0 && strcasecmp(protocol, "SASL_SSL") != 0 &&
        strcasecmp(protocol, "SASL_PLAINTEXT") != 0) {
        strbuf_printf(why, "security.protocol=%s: it must be one of PLAINTEXT, SSL, SASL_PLAINTEXT, SASL_SSL",
                      protocol);
        return ERR_INVALID_CONFIG;
    }
    struct client_security *s = xcalloc(1, sizeof *s);
    s->refs = 1;
    s->tls = strcasestr(protocol, "SSL") != NULL;
    s->sasl = strncasecmp(protocol, "SASL_", 5) == 0;
    values_take(&s->wanted, &(struct setting_source){get, arg});
    s->stamp = values_stamp(os, &s->wanted);
    int rc = credentials_load(s, os, why);
    if (rc) client_security_free(s);
    else *out = s;
    return rc;
}

int client_security_probe(const struct client_security *s, struct os *os, struct strbuf *why)
{
    struct login_conf found = {0};
    int rc = s && s->sasl && uses_aws(&s->in_use) ? aws_key_find(os, &s->in_use.jaas, NULL, &found, why) : 0;
    login_conf_fini(&found);
    return rc;
}

int client_security_new(struct os *os, settings_cb *get, const void *arg, struct client_security **out,
                        struct strbuf *why)
{
    int rc = client_security_load(os, get, arg, out, why);
    if (rc || (rc = client_security_probe(*out, os, why)) == 0) return rc;
    if (rc == AWS_PASSING) { /* each login tries again */
        strbuf_reset(why);
        return 0;
    }
    client_security_free(*out);
    *out = NULL;
    return rc;
}

struct client_security *client_security_hold(struct client_security *s)
{
    atomic_fetch_add(&s->refs, 1);
    return s;
}

static void update_free(struct values *x)
{
    if (x) values_fini(x);
    free(x);
}

void client_security_free(struct client_security *s)
{
    if (!s || atomic_fetch_sub(&s->refs, 1) > 1) return;
    credentials_fini(&s->in_use);
    values_fini(&s->wanted);
    values_fini(&s->in_file);
    update_free(s->update);
    free(s->file);
    free(s);
}

bool client_security_has_tls(const struct client_security *s)
{
    return s && s->tls;
}
bool client_security_has_login(const struct client_security *s)
{
    return s && s->sasl;
}

/* ---- changes ---- */
void client_security_update(struct client_security *s, settings_cb *get, const void *arg)
{
    if (!s) return;
    struct values *x = xcalloc(1, sizeof *x);
    values_take(x, &(struct setting_source){get, arg});
    update_free(atomic_exchange(&s->update, x));
}

void client_security_follow(struct client_security *s, const char *path, client_file_cb *read)
{
    struct os_stat st;
    struct strbuf ignored = {0};
    /* A pipe has no size, and can be read only once. */
    if (s && os_stat(NULL, path, &st) == 0 && st.size > 0 &&
        read(path, values_take, &s->in_file, &ignored) == 0) {
        s->file = xstrdup(path);
        s->file_read = read;
    }
    strbuf_fini(&ignored);
}

/* A value that was not the file's, such as one from the command line, stays. A file that cannot be read is
 * probably being replaced. */
static void file_check(struct client_security *s, int64_t now_ms)
{
    struct values now = {0};
    struct strbuf ignored = {0};
    if (!s->file || (now_ms >= s->file_read_ms && now_ms < s->file_read_ms + FILE_AGAIN_MS)) return;
    s->file_read_ms = now_ms;
    int rc = s->file_read(s->file, values_take, &now, &ignored);
    strbuf_fini(&ignored);
    if (rc) return;
    for (size_t i = 0; i < NELEMS(names); i++) {
        if (!same(s->wanted.v[i], s->in_file.v[i])) continue;
        secret_free(s->wanted.v[i]);
        s->wanted.v[i] = copy(now.v[i]);
    }
    values_fini(&s->in_file);
    s->in_file = now;
}

/* Takes the lock and brings in_use up to date. Returns false if another thread has the lock. */
static bool enter(struct client_security *s, struct os *os, int64_t now_ms)
{
    if (atomic_flag_test_and_set(&s->busy)) return false;
    struct values *update = atomic_exchange(&s->update, NULL);
    struct strbuf why = {0};
    if (update) {
        values_fini(&s->wanted);
        s->wanted = *update;
        free(update);
    }
    file_check(s, now_ms);
    uint64_t stamp = values_stamp(os, &s->wanted);
    /* A file can become readable without a change of its stamp. */
    if (stamp != s->stamp && (stamp != s->failed_stamp || now_ms >= s->retry_ms)) {
        if (credentials_load(s, os, &why) == 0) s->stamp = stamp;
        else if (stamp != s->failed_stamp)
            logline(LOG_ERROR, "client", "outgoing connections keep their previous credentials: %s",
                    strbuf_cstr(&why));
        s->failed_stamp = s->stamp == stamp ? 0 : stamp;
        s->retry_ms = now_ms + RELOAD_RETRY_MS;
    }
    strbuf_fini(&why);
    return true;
}

int client_security_tls(struct client_security *s, struct os *os, int64_t now_ms, struct tls_context **out)
{
    if (!enter(s, os, now_ms)) return ERR_BUSY;
    *out = tls_context_get(s->in_use.tls);
    atomic_flag_clear(&s->busy);
    return 0;
}

/* ---- tokens and tickets ---- */
void client_security_refused(struct client_security *s)
{
    atomic_store(&s->refused, true);
}

/* How long after now_ms a credential is renewed, by the rules of Apache Kafka. */
static int64_t renewal_delay_ms(struct os *os, const struct credentials *c, int64_t life_ms)
{
    const struct setting_source s = {value, &c->values};
    bool ticket = c->mechanism == SASL_GSSAPI;
    uint16_t random;
    os_entropy(os, &random, sizeof random);
    double factor = settings_number(
        &s, ticket ? "sasl.kerberos.ticket.renew.window.factor" : "sasl.login.refresh.window.factor", 0.8);
    double jitter = settings_number(
        &s, ticket ? "sasl.kerberos.ticket.renew.jitter" : "sasl.login.refresh.window.jitter", 0.05);
    double part = factor + jitter * random / UINT16_MAX;
    int64_t delay_ms = part < 1 ? (int64_t)((double)life_ms * part) : life_ms;
    int64_t least_ms =
        (int64_t)(ticket ? settings_number(&s, "sasl.kerberos.min.time.before.relogin", 60000)
                         : settings_number(&s, "sasl.login.refresh.min.period.seconds", 60) * 1000);
    int64_t buffer_ms =
        ticket ? 0 : (int64_t)settings_number(&s, "sasl.login.refresh.buffer.seconds", 300) * 1000;
    if (least_ms + buffer_ms > life_ms) return delay_ms;
    return max_i64(least_ms, min_i64(delay_ms, life_ms - buffer_ms));
}

static int renew(struct os *os, struct credentials *c, int64_t now_ms, int64_t *life_ms)
{
    const struct setting_source s = {value, &c->values};
    struct oauth_token t;
    if (c->kerberos) {
        c->renewal.expires_ms = 0;
        return kerberos_client_renew(c->kerberos, life_ms, &c->renewal.why);
    }
    int rc = oauth_token_get(os, &s, &c->jaas, c->source, now_ms, &t, &c->renewal.why);
    if (rc) return rc;
    oauth_token_fini(&c->token);
    c->token = t;
    *life_ms = max_i64(t.expires_ms - now_ms, 0);
    return 0;
}

/* A token that has not expired is used on while its successor cannot be had. */
static int renew_if_due(struct client_security *s, struct os *os, int64_t now_ms, struct strbuf *why)
{
    struct credentials *c = &s->in_use;
    struct renewal *r = &c->renewal;
    const struct setting_source settings = {value, &c->values};
    int64_t life_ms = 0;
    if (now_ms < r->got_ms || (now_ms >= r->got_ms + REFUSED_AGAIN_MS && atomic_exchange(&s->refused, false)))
        r->due_ms = 0;
    if (now_ms < r->due_ms) return 0;
    if (now_ms >= r->retry_ms || now_ms < r->retry_ms - r->backoff_ms) {
        strbuf_reset(&r->why);
        if (renew(os, c, now_ms, &life_ms) == 0) {
            bool cached = c->kerberos || c->source == OAUTH_SERVER;
            r->got_ms = now_ms;
            r->due_ms = cached ? now_ms + renewal_delay_ms(os, c, life_ms) : 0;
            r->expires_ms = now_ms + life_ms;
            r->retry_ms = r->backoff_ms = 0;
            return 0;
        }
        r->backoff_ms = backoff_next_ms(
            r->backoff_ms, (int64_t)settings_number(&settings, "sasl.login.retry.backoff.ms", 100),
            (int64_t)settings_number(&settings, "sasl.login.retry.backoff.max.ms", 10000));
        r->retry_ms = now_ms + r->backoff_ms;
    }
    if (now_ms < r->expires_ms) return 0;
    strbuf_add_slice(why, strbuf_slice(&r->why));
    return ERR_SASL_AUTHENTICATION_FAILED;
}

/* The options extension_NAME="VALUE", as a message of OAUTHBEARER has them. */
static char *extensions_of(const struct jaas *j)
{
    static const char prefix[] = "extension_";
    struct strbuf b = {0};
    for (int i = 0; i < j->options_n; i++)
        if (strncmp(j->options[i].name, prefix, sizeof prefix - 1) == 0)
            strbuf_printf(&b, "%s=%s\1", j->options[i].name + sizeof prefix - 1, j->options[i].value);
    return b.s;
}

static int login_prepare(struct client_security *s, struct os *os, int64_t now_ms, const char *host,
                         struct login_conf *out, struct strbuf *why)
{
    struct credentials *c = &s->in_use;
    if (c->mechanism != SASL_OAUTHBEARER && c->mechanism != SASL_GSSAPI) {
        const char *by_token = jaas_option(&c->jaas, "tokenauth");
        out->by_token = by_token && strcasecmp(by_token, "true") == 0;
        out->user = copy(option_or_value(c, "username", "sasl.username"));
        out->password = copy(option_or_value(c, "password", "sasl.password"));
        return 0;
    }
    int rc = renew_if_due(s, os, now_ms, why);
    if (rc) return rc;
    if (c->kerberos)
        return kerberos_login_new(c->kerberos,
                                  option_or_value(c, "serviceName", "sasl.kerberos.service.name"), host,
                                  &out->kerberos, why);
    out->token = copy(c->token.text.s);
    out->extensions = extensions_of(&c->jaas);
    return 0;
}

int client_security_login(struct client_security *s, struct os *os, int64_t now_ms, const char *host,
                          struct login_conf *out, struct strbuf *why)
{
    if (!enter(s, os, now_ms)) return ERR_BUSY;
    struct login_conf l = {.mechanism = s->in_use.mechanism};
    struct jaas aws = {0};
    const char *text = value(&s->in_use.values, "sasl.jaas.config");
    bool by_aws = uses_aws(&s->in_use);
    int rc = openssl_load(&l.crypto, why);
    if (rc == 0 && by_aws && text) rc = jaas_read(slice_cstr(text), &aws, why);
    if (rc == 0 && !by_aws) rc = login_prepare(s, os, now_ms, host, &l, why);
    l.region = copy(value(&s->in_use.values, CLIENT_SECURITY_REGION));
    atomic_flag_clear(&s->busy);
    /* AWS's servers may be slow, and nothing of their answer is kept. */
    if (rc == 0 && by_aws) rc = aws_key_find(os, &aws, host, &l, why);
    jaas_fini(&aws);
    if (rc) login_conf_fini(&l);
    else *out = l;
    return rc;
}
