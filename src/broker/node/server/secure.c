#include "server/secure.h"
#include "access/access.h"
#include "auth/iam.h"
#include "auth/jaas.h"
#include "auth/kerberos.h"
#include "auth/names.h"
#include "base/logline.h"
#include "base/text.h"
#include "conf/conf_listener.h"
#include "server/listener_settings.h"
#include "server/token_keys.h"
#include "tls/ciphers.h"

#include <stdlib.h>
#include <strings.h>

bool secure_is_unresolved(struct slice errors, const char *listener, const char *family)
{
    static const char prefix[] = "listener.name.";
    while (errors.n) {
        struct slice line = text_take_until(&errors, '\n'), name = text_take_until(&line, ':');
        if (name.n > strlen(prefix) && memcmp(name.p, prefix, strlen(prefix)) == 0) {
            const char *own = (const char *)name.p + strlen(prefix);
            size_t n = strlen(listener), left = name.n - strlen(prefix);
            if (left <= n || strncasecmp(own, listener, n) != 0 || own[n] != '.') continue;
            name = slice_of(own + n, left - n); /* the listener may be called SASL_SSL */
        }
        if (memmem(name.p, name.n, family, strlen(family))) return true;
    }
    return false;
}

/* ---- TLS ---- */
static bool given(const char *text)
{
    return text && *text;
}

static void tls_settings_warn(const char *listener, const struct tls_conf *t)
{
    if (t->client_auth != TLS_CLIENT_NONE && !t->truststore && !given(t->trusted))
        logline(
            LOG_WARN, listener,
            "without a trust store, ssl.client.auth=%s; set ssl.truststore.location, or ssl.client.auth=none",
            t->client_auth == TLS_CLIENT_REQUIRED ? "required admits no client"
                                                  : "requested admits no client that sends a certificate");
}

static int tls_settings_check(const char *listener, const struct tls_conf *t, struct strbuf *why)
{
    const char *fault = NULL;
    bool key_is_text = !t->key_from && given(t->key);
    if (given(t->truststore) && given(t->trusted))
        fault = "set either ssl.truststore.location or ssl.truststore.certificates";
    else if (key_is_text && !given(t->chain)) fault = "ssl.keystore.key needs ssl.keystore.certificate.chain";
    else if (key_is_text && given(t->keystore))
        fault = "set either ssl.keystore.location or ssl.keystore.key";
    else if (given(t->protocols) && !strstr(t->protocols, "TLSv1.3") && given(t->ciphers) &&
             !ciphers_have_tls12(t->ciphers))
        fault =
            "ssl.cipher.suites names no suite of TLS 1.2; add one, or add TLSv1.3 to ssl.enabled.protocols";
    if (fault) strbuf_printf(why, "listener %s: %s", listener, fault);
    return fault ? ERR_INVALID_CONFIG : 0;
}

static struct tls_conf tls_conf_of(const struct conf *c, const char *l, const struct tls_context *key_from)
{
#define S(id) listener_setting(c, l, NULL, CONF_SSL_##id)
    const char *wants = listener_client_auth(c, l);
    return (struct tls_conf){
        .keystore = S(KEYSTORE_LOCATION),
        .keystore_password = S(KEYSTORE_PASSWORD),
        .key_password = S(KEY_PASSWORD),
        .chain = S(KEYSTORE_CERTIFICATE_CHAIN),
        .key = S(KEYSTORE_KEY),
        .key_from = key_from,
        .truststore = S(TRUSTSTORE_LOCATION),
        .truststore_password = S(TRUSTSTORE_PASSWORD),
        .trusted = S(TRUSTSTORE_CERTIFICATES),
        .client_auth = strcmp(wants, "required") == 0    ? TLS_CLIENT_REQUIRED
                       : strcmp(wants, "requested") == 0 ? TLS_CLIENT_REQUESTED
                                                         : TLS_CLIENT_NONE,
        .protocols = S(ENABLED_PROTOCOLS),
        .ciphers = S(CIPHER_SUITES),
    };
#undef S
}

int secure_tls(struct os *os, const struct conf *c, const char *l, const struct tls_context *key_from,
               struct tls_context **out, struct strbuf *why)
{
    const struct tls_conf t = tls_conf_of(c, l, key_from);
    struct tls_context *context = NULL;
    int rc = tls_settings_check(l, &t, why);
    if (rc == 0) rc = tls_context_new(os, &t, true, &context, why);
    if (rc == 0 && !key_from) tls_settings_warn(l, &t);
    if (rc) tls_context_put(context);
    else *out = context;
    return rc;
}

/* ---- SASL ---- */
static int plain_users(const struct conf *c, const char *l, struct sasl_rules *r, struct strbuf *why)
{
    const char *text = conf_listener_str(c, l, "PLAIN", CONF_SASL_JAAS_CONFIG);
    struct jaas j;
    if (!text) {
        strbuf_add_cstr(why, "PLAIN has no users: set ");
        listener_setting_name(why, l, "PLAIN", CONF_SASL_JAAS_CONFIG);
        strbuf_add_cstr(
            why, "=org.apache.kafka.common.security.plain.PlainLoginModule required user_NAME=\"PASSWORD\";");
        return ERR_INVALID_CONFIG;
    }
    int rc = jaas_read(slice_cstr(text), &j, why);
    for (int i = 0; rc == 0 && i < j.options_n; i++) {
        const struct jaas_option *o = &j.options[i];
        if (strncmp(o->name, "user_", 5) != 0) continue; /* the others say who the broker itself is */
        r->users = xrealloc(r->users, (size_t)(r->users_n + 1) * sizeof *r->users);
        r->users[r->users_n++] = (struct plain_user){xstrdup(o->name + 5), xstrdup(o->value)};
    }
    jaas_fini(&j);
    return rc;
}
static int aws_keys_check(const struct conf *c, const char *l, const struct sasl_rules *r, struct strbuf *why)
{
    if (conf_has(c, CONF_MOLDAU_IAM_CREDENTIALS_FILE)) return 0;
    if (r->enabled[SASL_AWS_MSK_IAM])
        strbuf_printf(
            why, "listener %s: AWS_MSK_IAM has no credentials to check: set moldau.iam.credentials.file", l);
    else if (r->tokens || listener_skips_tokens(c, l)) return 0;
    else listener_advise_tokens(why, l);
    return ERR_INVALID_CONFIG;
}
static int kerberos(const struct conf *c, const char *l, struct sasl_rules *r, struct strbuf *why)
{
    size_t dirs_n;
    /* The node can lose any other directory and still run. */
    const char *meta = conf_str(c, CONF_METADATA_LOG_DIR);
    const struct slice dir = meta ? slice_cstr(meta) : conf_log_dirs(c, &dirs_n)[0];
    const char *text = conf_listener_str(c, l, "GSSAPI", CONF_SASL_JAAS_CONFIG);
    struct jaas j = {0};
    struct strbuf fault, replays;
    strbuf_init(&fault);
    strbuf_init(&replays);
    strbuf_printf(&replays, "%.*s/.moldau-tickets", (int)dir.n, (const char *)dir.p);
    int rc = text ? jaas_read(slice_cstr(text), &j, &fault) : 0;
    if (rc == 0) {
        const char *principal = jaas_option(&j, "principal"), *service = jaas_option(&j, "serviceName");
        const struct kerberos_conf k = {
            .keytab = jaas_option(&j, "keyTab"),
            .principal = principal && strcmp(principal, "*") != 0 ? principal : NULL,
            .service = service ? service : conf_listener_str(c, l, "GSSAPI", CONF_SASL_KERBEROS_SERVICE_NAME),
            .rules = conf_listener_str(c, l, "GSSAPI", CONF_SASL_KERBEROS_PRINCIPAL_TO_LOCAL_RULES),
            .replays = replays.s,
        };
        rc = kerberos_new(&k, &r->kerberos, &fault);
    }
    if (rc) {
        strbuf_printf(why, "listener %s: GSSAPI: %s (", l, strbuf_cstr(&fault));
        listener_setting_name(why, l, "GSSAPI", CONF_SASL_JAAS_CONFIG);
        strbuf_add_cstr(why, "=com.sun.security.auth.module.Krb5LoginModule required keyTab=\"FILE\" "
                             "principal=\"SERVICE/HOST@REALM\";)");
    }
    jaas_fini(&j);
    strbuf_fini(&fault);
    strbuf_fini(&replays);
    return rc;
}
static int enable(const char *l, struct slice name, struct sasl_rules *r, struct strbuf *why)
{
    int m = sasl_mechanism_find(name);
    if (m >= 0) r->enabled[m] = true;
    else
        strbuf_printf(why,
                      "listener %s: the SASL mechanism %.*s is not supported; sasl.enabled.mechanisms "
                      "accepts PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, GSSAPI, AWS_MSK_IAM, OAUTHBEARER",
                      l, (int)name.n, (const char *)name.p);
    return m >= 0 ? 0 : ERR_INVALID_CONFIG;
}

static int mechanism_load(const struct conf *c, const char *l, enum sasl_mechanism m, struct sasl_rules *r,
                          struct strbuf *why)
{
    if (m == SASL_PLAIN) return plain_users(c, l, r, why);
    if (m == SASL_GSSAPI) return kerberos(c, l, r, why);
    int rc = m == SASL_OAUTHBEARER ? token_rules(c, l, r, why) : 0;
    return rc == 0 && (m == SASL_OAUTHBEARER || m == SASL_AWS_MSK_IAM) ? aws_keys_check(c, l, r, why) : rc;
}

/* A setting without a mechanism in its name concerns all that have settings. */
static bool mechanism_is_unresolved(struct slice errors, const char *l, enum sasl_mechanism m)
{
    bool is = false;
    while (errors.n && (m == SASL_PLAIN || m == SASL_GSSAPI || m == SASL_OAUTHBEARER)) {
        struct slice line = text_take_until(&errors, '\n');
        bool others = (m != SASL_PLAIN && secure_is_unresolved(line, l, ".plain.sasl.")) ||
                      (m != SASL_GSSAPI && secure_is_unresolved(line, l, ".gssapi.sasl."));
        is |= !others && secure_is_unresolved(line, l, "sasl.");
    }
    return is;
}

/* With `damaged`, a mechanism that cannot be loaded is switched off instead. */
static int sasl_load(struct os *os, const struct conf *c, const char *l, const struct secure_damage *damaged,
                     struct sasl_rules **out, struct strbuf *why)
{
    struct sasl_rules *r = xcalloc(1, sizeof *r);
    r->refs = 1;
    r->frame_max = (size_t)max_i64(conf_listener_i64(c, l, NULL, CONF_SASL_SERVER_MAX_RECEIVE_SIZE), 8);
    for (enum sasl_mechanism m = 0; m < SASL_MECHANISMS_N; m++)
        r->session_ms_max[m] =
            max_i64(conf_listener_i64(c, l, sasl_mechanism_name(m), CONF_CONNECTIONS_MAX_REAUTH_MS), 0);

    int rc = openssl_load(&r->crypto, why);
    const char *names = conf_listener_str(c, l, NULL, CONF_SASL_ENABLED_MECHANISMS);
    for (const char *p = names; p && *p && rc == 0;) {
        size_t n = strcspn(p, ", ");
        if (n && enable(l, slice_of(p, n), r, why) && !damaged) rc = ERR_INVALID_CONFIG;
        p += n + (p[n] != 0);
    }

    for (enum sasl_mechanism m = 0; m < SASL_MECHANISMS_N && rc == 0; m++) {
        if (!r->enabled[m]) continue;
        rc = damaged && mechanism_is_unresolved(strbuf_slice(&damaged->unresolved), l, m)
                 ? ERR_INVALID_CONFIG
                 : mechanism_load(c, l, m, r, why);
        if (rc == 0 || !damaged) continue;
        logline(LOG_ERROR, l, "nobody can log in with %s until its stored settings are corrected%s",
                sasl_mechanism_name(m), m == SASL_OAUTHBEARER ? ", and the node is restarted" : "");
        r->enabled[m] = false;
        rc = 0;
    }
    os_entropy(os, r->decoy, sizeof r->decoy);
    if (rc == 0) *out = r;
    else sasl_rules_put(r);
    return rc;
}

int secure_sasl(struct os *os, const struct conf *c, const char *l, const struct sasl_rules *before,
                struct sasl_rules **out, struct strbuf *why)
{
    int rc = sasl_load(os, c, l, NULL, out, why);
    /* With another decoy, a client could tell that a user does not exist. */
    if (rc == 0) memcpy((*out)->decoy, before->decoy, sizeof before->decoy);
    return rc;
}

static bool listeners_use_iam(const struct conf *c)
{
    for (size_t i = 0; i < c->listeners_n; i++) {
        const struct conf_listener *l = &c->listeners[i];
        if ((l->security == CONF_SASL_PLAINTEXT || l->security == CONF_SASL_SSL) &&
            (listener_enables(c, l->name, "AWS_MSK_IAM") || listener_enables(c, l->name, "OAUTHBEARER")))
            return true;
    }
    return false;
}

struct iam *secure_iam_load(struct os *os, const struct conf *c, const struct iam *before,
                            struct strbuf *faults)
{
    struct iam *iam = iam_load(os, conf_str(c, CONF_MOLDAU_IAM_CREDENTIALS_FILE), before, faults);
    /* A controller without such a listener gets the ARN with each request that a broker forwards. */
    if (listeners_use_iam(c)) iam_check_cluster(iam, access_cluster_arn(c), faults);
    return iam;
}

int secure_iam(struct os *os, const struct conf *c, struct iam **out, struct strbuf *faults,
               struct strbuf *why)
{
    const char *path = conf_str(c, CONF_MOLDAU_IAM_CREDENTIALS_FILE);
    struct strbuf found = {0};
    bool needed = listeners_use_iam(c);
    *out = path && (*path || needed) ? secure_iam_load(os, c, NULL, &found) : NULL;
    int rc = found.n && needed ? ERR_INVALID_CONFIG : 0;
    if (rc) strbuf_add(why, found.s, found.n - 1);
    else if (faults) strbuf_add_slice(faults, strbuf_slice(&found));
    strbuf_fini(&found);
    return rc;
}

/* The file's key may stand in for a stored one. Its trust store may not, since the stored one may have
 * retired an authority. */
static int tls_load_damaged(struct os *os, const struct conf *c, const struct secure_damage *damaged,
                            const char *name, struct tls_context **out, struct strbuf *why)
{
    struct slice unresolved = strbuf_slice(&damaged->unresolved);
    if (!secure_is_unresolved(unresolved, name, "ssl.") && secure_tls(os, c, name, NULL, out, why) == 0)
        return 0;
    strbuf_reset(why);

    struct tls_context *key = NULL;
    int rc = secure_tls(os, damaged->file, name, NULL, &key, why);
    if (rc) return rc;
    logline(LOG_ERROR, name, "using the key of the file until the stored settings are corrected");
    if (secure_is_unresolved(unresolved, name, "ssl.truststore.") || secure_tls(os, c, name, key, out, why)) {
        struct tls_conf t = tls_conf_of(damaged->file, name, key);
        t.truststore = t.trusted = NULL;
        t.client_auth = tls_conf_of(c, name, key).client_auth;
        if (t.client_auth != TLS_CLIENT_NONE)
            logline(LOG_ERROR, name,
                    "no client certificate is trusted until the stored settings are corrected");
        strbuf_reset(why);
        rc = tls_context_new(os, &t, true, out, why);
    }
    tls_context_put(key);
    return rc;
}

void secure_close(struct os *os, const struct conf *c, const struct secure_damage *damaged,
                  const char *listener, struct tls_context **tls, struct sasl_rules **rules)
{
    struct strbuf why = {0};
    if (tls && tls_load_damaged(os, c, damaged, listener, tls, &why))
        logline(LOG_ERROR, listener, "%s", strbuf_cstr(&why));
    strbuf_reset(&why);
    if (rules && sasl_load(os, c, listener, damaged, rules, &why))
        logline(LOG_ERROR, listener, "%s", strbuf_cstr(&why));
    strbuf_fini(&why);
}

static int names_load(const struct conf *c, const struct secure_damage *damaged, struct net_listener *l,
                      struct strbuf *why)
{
    const char *names = conf_listener_str(c, l->name, NULL, CONF_SSL_PRINCIPAL_MAPPING_RULES);
    struct strbuf what = {0};
    int rc = strcmp(names, "DEFAULT") == 0 ? 0 : name_rules_new(names, &l->names, &what);
    if (rc && damaged) {
        logline(LOG_ERROR, l->name,
                "no client certificate is accepted until ssl.principal.mapping.rules is corrected and the "
                "node restarts");
        rc = name_rules_new("RULE:(?!)//", &l->names, &what);
    }
    if (rc) strbuf_printf(why, "ssl.principal.mapping.rules: %s", strbuf_cstr(&what));
    strbuf_fini(&what);
    return rc;
}

int secure_open(struct os *os, const struct conf *c, const struct secure_damage *damaged,
                enum conf_security security, struct net_listener *l, struct sasl_rules **rules,
                struct strbuf *why)
{
    int rc = 0;
    if (security == CONF_SSL || security == CONF_SASL_SSL)
        rc = damaged ? tls_load_damaged(os, c, damaged, l->name, &l->tls, why)
                     : secure_tls(os, c, l->name, NULL, &l->tls, why);
    if (rc == 0 && l->tls) rc = names_load(c, damaged, l, why);
    l->logs_in = security == CONF_SASL_PLAINTEXT || security == CONF_SASL_SSL;
    if (rc == 0 && l->logs_in) rc = sasl_load(os, c, l->name, damaged, rules, why);
    if (rc == 0) strbuf_reset(why);
    return rc;
}
