/* Certificates, users and policies that change while the broker runs.
 *
 *   tick or a written setting --look (pool): time stamps, then the files--> swap (loop 0): of new
 * connections,
 *                                                                      \--> each shard's rules for logins
 *
 * A look at a time; what is asked for during one happens after it. */
#include "server/secure.h"
#include "auth/sasl.h"
#include "base/hash.h"
#include "base/logline.h"
#include "broker/broker.h"
#include "server/listener_settings.h"
#include "server/peers.h"
#include "server/settings.h"

#include <stdlib.h>

#define RELOAD_MS 10000

struct reload {
    struct os_job job;
    struct timer timer;
    struct shard *shard;
    struct conf conf; /* the job's while it runs */
    const struct node *node;
    struct strbuf unresolved, unresolved_told; /* why the last check could not resolve the placeholders */
    bool looking, forced, again, again_forced;
    int n;
    struct reload_listener {
        struct net_listener *listener;
        uint64_t certificates, logins; /* stamps of what was read last */
        struct tls_context *fresh;
        struct sasl_rules *rules, *fresh_rules; /* rules: in use; the job reads them */
        struct strbuf why, why_logins;
        int rc, rc_logins;
        bool failed; /* the last attempt to read the certificates */
    } v[];
};

static uint64_t stamp_file(struct os *os, uint64_t h, const char *path)
{
    struct os_stat st;
    if (!path) return h;
    h = hash_bytes(h, path, strlen(path));
    if (os_stat(os, path, &st) == 0) h = (h * 31 + (uint64_t)st.mtime_ms) * 31 + (uint64_t)st.size;
    return h;
}
static uint64_t stamp_certificates(struct os *os, const struct conf *c, const char *listener)
{
    static const enum conf_id texts[] = {
        CONF_SSL_KEYSTORE_PASSWORD,   CONF_SSL_KEY_PASSWORD,            CONF_SSL_KEYSTORE_CERTIFICATE_CHAIN,
        CONF_SSL_KEYSTORE_KEY,        CONF_SSL_TRUSTSTORE_PASSWORD,     CONF_SSL_TRUSTSTORE_CERTIFICATES,
        CONF_SSL_CLIENT_AUTH,         CONF_SSL_ENABLED_PROTOCOLS,       CONF_SSL_CIPHER_SUITES};
    uint64_t h = stamp_file(os, 1, conf_listener_str(c, listener, NULL, CONF_SSL_KEYSTORE_LOCATION));
    for (size_t i = 0; i < NELEMS(texts); i++) {
        const char *text = texts[i] == CONF_SSL_CLIENT_AUTH ? listener_client_auth(c, listener)
                                                            : conf_listener_str(c, listener, NULL, texts[i]);
        if (text) h = hash_bytes(h + i, text, strlen(text));
    }
    return stamp_file(os, h, conf_listener_str(c, listener, NULL, CONF_SSL_TRUSTSTORE_LOCATION));
}
static uint64_t stamp_logins(struct os *os, const struct conf *c, const char *listener,
                             const struct sasl_rules *r)
{
    const char *texts[] = {
        conf_listener_str(c, listener, NULL, CONF_SASL_ENABLED_MECHANISMS),
        conf_listener_str(c, listener, "PLAIN", CONF_SASL_JAAS_CONFIG),
        conf_listener_str(c, listener, "GSSAPI", CONF_SASL_JAAS_CONFIG),
        conf_listener_str(c, listener, "GSSAPI", CONF_SASL_KERBEROS_SERVICE_NAME),
        conf_listener_str(c, listener, "GSSAPI", CONF_SASL_KERBEROS_PRINCIPAL_TO_LOCAL_RULES),
    };
    uint64_t h = stamp_file(os, 2, conf_str(c, CONF_MOLDAU_IAM_CREDENTIALS_FILE));
    for (size_t i = 0; i < NELEMS(texts); i++)
        if (texts[i]) h = hash_bytes(h, texts[i], strlen(texts[i]));
    for (int i = 0; i < r->keys_n; i++)
        for (int k = 0; k < r->keys[i].policy_files_n; k++) h = stamp_file(os, h, r->keys[i].policy_files[k]);
    return h;
}

static void look(struct os_job *j)
{
    struct reload *r = CONTAINER_OF(j, struct reload, job);
    struct os *os = r->shard->os;
    if (conf_has_placeholders(&r->conf) && settings_resolve(os, &r->conf, &r->unresolved)) return;
    peers_update(&r->conf, r->node->peers_security, r->node->controllers_security);
    for (int i = 0; i < r->n; i++) {
        struct reload_listener *l = &r->v[i];
        const char *name = l->listener->name;
        uint64_t stamp = stamp_certificates(os, &r->conf, name);
        if (l->listener->tls && (stamp != l->certificates || r->forced)) {
            l->certificates = stamp;
            l->rc = secure_tls(os, &r->conf, name, &l->fresh, &l->why);
        }
        if (!l->rules || (stamp = stamp_logins(os, &r->conf, name, l->rules)) == l->logins) continue;
        l->logins = stamp;
        l->rc_logins = secure_sasl(os, &r->conf, name, l->rules, &l->fresh_rules, &l->why_logins);
        if (l->fresh_rules) l->logins = stamp_logins(os, &r->conf, name, l->fresh_rules);
    }
}

struct new_rules {
    struct os_msg msg;
    int listener;
    struct sasl_rules *rules;
};
static void take_rules(struct os_msg *m, void *owner)
{
    struct new_rules *x = CONTAINER_OF(m, struct new_rules, msg);
    net_set_sasl(((struct shard *)owner)->net, x->listener, x->rules);
    free(x);
}
static void swap_rules(struct reload *r, struct reload_listener *l)
{
    for (int i = 0; i < r->shard->n; i++) {
        struct new_rules *x = xcalloc(1, sizeof *x);
        *x = (struct new_rules){{.run = take_rules}, l->listener->index, sasl_rules_hold(l->fresh_rules)};
        shard_send(r->shard, i, &x->msg);
    }
    sasl_rules_put(l->rules);
    l->rules = l->fresh_rules;
    l->fresh_rules = NULL;
}
static void looked(struct os_job *j, void *owner)
{
    struct reload *r = CONTAINER_OF(j, struct reload, job);
    (void)owner;
    for (int i = 0; i < r->n; i++) {
        struct reload_listener *l = &r->v[i];
        const char *name = l->listener->name;
        if (l->rc) logline(LOG_ERROR, name, "cannot reload certificates: %s", strbuf_cstr(&l->why));
        if (l->rc_logins)
            logline(LOG_ERROR, name, "cannot reload users and policies: %s", strbuf_cstr(&l->why_logins));
        if (l->fresh) {
            if (l->failed || !tls_context_same(l->fresh, l->listener->tls))
                logline(LOG_INFO, name, "reloaded the certificates for new connections");
            tls_context_put(l->listener->tls);
            l->listener->tls = l->fresh;
        }
        if (l->fresh_rules) {
            logline(LOG_INFO, name, "reloaded users, keys and policies");
            swap_rules(r, l);
        }
        if (l->rc || l->fresh) l->failed = l->rc != 0;
        l->fresh = NULL;
        l->rc = l->rc_logins = 0;
        strbuf_reset(&l->why);
        strbuf_reset(&l->why_logins);
    }
    const char *cause = strbuf_cstr(&r->unresolved);
    if (*cause && strcmp(cause, strbuf_cstr(&r->unresolved_told)) != 0)
        logline(LOG_ERROR, "config", "keeping the previous certificates and logins: %.*s", (int)strcspn(cause, "\n"), cause);
    strbuf_fini(&r->unresolved_told);
    r->unresolved_told = r->unresolved;
    strbuf_init(&r->unresolved);
    r->looking = false;
    if (r->again) reload_now(r, &r->shard->broker->conf, r->again_forced);
    else timer_set_ms(r->shard, &r->timer, RELOAD_MS);
}
static void begin(struct reload *r, bool forced)
{
    r->looking = true;
    r->forced = forced;
    r->again = r->again_forced = false;
    os_submit(r->shard->os, &r->job);
}
static void due(struct timer *t, struct shard *s)
{
    struct reload *r = CONTAINER_OF(t, struct reload, timer);
    (void)s;
    if (!r->looking) begin(r, false);
}
void reload_now(struct reload *r, const struct conf *c, bool forced)
{
    if (r->looking) {
        r->again = true;
        r->again_forced |= forced;
        return;
    }
    timer_cancel(r->shard, &r->timer);
    conf_fini(&r->conf);
    conf_copy(&r->conf, c);
    begin(r, forced);
}

struct reload *reload_new(struct shard *s, const struct conf *c, const struct node *node, struct net_listener *l,
                          int n)
{
    struct reload *r = xcalloc(1, sizeof *r + (size_t)n * sizeof r->v[0]);
    for (int i = 0; i < n; i++) {
        struct sasl_rules *rules = s->net->sasl[l[i].index];
        if (!l[i].tls && !rules) continue;
        struct reload_listener *to = &r->v[r->n++];
        to->listener = &l[i];
        to->rules = sasl_rules_hold(rules);
        to->certificates = stamp_certificates(s->os, c, l[i].name);
        if (rules) to->logins = stamp_logins(s->os, c, l[i].name, rules);
        strbuf_init(&to->why);
        strbuf_init(&to->why_logins);
    }
    if (!r->n && !node->controllers_security) {
        free(r);
        return NULL;
    }
    r->shard = s;
    r->node = node;
    conf_copy(&r->conf, c);
    r->job.run = look;
    r->job.done = looked;
    r->timer.fire = due;
    timer_set_ms(s, &r->timer, RELOAD_MS);
    return r;
}

void reload_free(struct reload *r)
{
    if (!r) return;
    for (int i = 0; i < r->n; i++) {
        sasl_rules_put(r->v[i].rules);
        strbuf_fini(&r->v[i].why);
        strbuf_fini(&r->v[i].why_logins);
    }
    strbuf_fini(&r->unresolved);
    strbuf_fini(&r->unresolved_told);
    conf_fini(&r->conf);
    free(r);
}
