/* Certificates, users and policies that change while the node runs.
 *
 *   timer or a written setting --> reload_run (pool) --> reload_done (shard 0) --> update_take (each shard)
 *
 * 1. One check runs at a time; one that is requested meanwhile follows it.
 * 2. Each part is loaded by itself: a placeholder, an AWS identity, a listener's certificates, its logins.
 * 3. A part that fails stays as it was, except in reload_catch_up. Every check retries it, and
 *    broker.reload_fails has it until then. */
#include "server/secure.h"
#include "auth/iam.h"
#include "base/hash.h"
#include "base/logline.h"
#include "base/text.h"
#include "broker/broker.h"
#include "conf/conf_listener.h"
#include "server/listener_settings.h"
#include "server/peers.h"
#include "server/placeholders.h"
#include "server/settings.h"

#include <stdlib.h>

/* Lines for the log, from this check and from the one before. */
struct report {
    struct strbuf now, before;
};

struct reload {
    struct os_job job;
    struct timer timer;
    struct shard *shard;
    struct conf conf; /* the job's while it runs */
    const struct node *node;
    struct placeholders placeholders;
    struct iam *iam, *fresh_iam;
    struct report unresolved, removed_users, iam_faults, iam_warnings;
    bool iam_checked; /* its faults and warnings have been logged since the start */
    bool looking, forced, again, again_forced;
    const struct conf *outdated; /* during the check of reload_catch_up: what the node started with */
    struct catch_up {
        const struct conf *outdated;
        void (*then)(void *arg); /* NULL: none is due */
        void *arg;
    } catch_up;
    int n;
    struct reload_listener {
        struct net_listener *listener;
        uint64_t certificates, logins; /* stamps of what was read last */
        struct tls_context *fresh;
        struct sasl_rules *rules, *fresh_rules; /* rules: in use; the job reads them */
        struct report certificate_faults, login_faults;
    } v[];
};

/* Logs the lines that are new, and returns whether there are any lines. */
static bool report_log(struct report *r, enum log_level level, const char *subject, const char *prefix)
{
    for (struct slice rest = strbuf_slice(&r->now); rest.n;) {
        struct slice line = text_take_until(&rest, '\n');
        if (!memmem(strbuf_cstr(&r->before), r->before.n, line.p, line.n))
            logline(level, subject, "%s%.*s", prefix, (int)line.n, (const char *)line.p);
    }
    strbuf_fini(&r->before);
    *r = (struct report){.before = r->now};
    return r->before.n > 0;
}

static void report_fini(struct report *r)
{
    strbuf_fini(&r->now);
    strbuf_fini(&r->before);
}

/* ---- on the pool ---- */
static uint64_t stamp_file(struct os *os, uint64_t h, const char *path)
{
    struct os_stat st;
    if (!path) return h;
    h = hash_bytes(h, path, strlen(path));
    if (os_stat(os, path, &st) == 0) h = (h * 31 + (uint64_t)st.mtime_ms) * 31 + (uint64_t)st.size;
    return h;
}
/* Covers every setting of the family, so that a new one cannot be forgotten. */
static uint64_t stamp_settings(uint64_t h, const struct conf *c, const char *listener, const char *mechanism,
                               const char *family)
{
    for (enum conf_id id = 0; id < CONF_BROKER_COUNT; id++) {
        if (strncmp(conf_def(id)->name, family, strlen(family)) != 0 ||
            conf_prefix_of(id) != (mechanism ? CONF_PREFIX_MECHANISM : CONF_PREFIX_LISTENER))
            continue;
        const char *text = id == CONF_SSL_CLIENT_AUTH ? listener_client_auth(c, listener)
                                                      : conf_listener_str(c, listener, mechanism, id);
        if (text) h = hash_bytes(h + id, text, strlen(text));
    }
    return h;
}
uint64_t reload_stamp(struct os *os, const struct conf *c, const char *listener)
{
    uint64_t h = stamp_settings(1, c, listener, NULL, "ssl.");
    h = stamp_file(os, h, conf_listener_str(c, listener, NULL, CONF_SSL_KEYSTORE_LOCATION));
    return stamp_file(os, h, conf_listener_str(c, listener, NULL, CONF_SSL_TRUSTSTORE_LOCATION));
}
static uint64_t stamp_logins(const struct conf *c, const char *listener)
{
    uint64_t h = stamp_settings(2, c, listener, NULL, "sasl.");
    for (enum sasl_mechanism m = 0; m < SASL_MECHANISMS_N; m++)
        if (listener_enables(c, listener, sasl_mechanism_name(m)))
            h = stamp_settings(h, c, listener, sasl_mechanism_name(m), "");
    return h;
}

/* A broken key store must not keep a removed authority trusted, so this goes on with the key in use. */
static void trust_reload(struct reload *r, struct reload_listener *l)
{
    struct strbuf why = {0}, *faults = &l->certificate_faults.now;
    if (secure_tls(r->shard->os, &r->conf, l->listener->name, l->listener->tls, &l->fresh, &why) &&
        !slice_eq(strbuf_slice(&why), strbuf_slice(faults)))
        strbuf_printf(faults, "\n%s", strbuf_cstr(&why));
    strbuf_fini(&why);
}

static void listener_reload(struct reload *r, struct reload_listener *l, struct slice errors)
{
    static const char unresolved[] = "a setting has a placeholder without a value";
    struct os *os = r->shard->os;
    const char *name = l->listener->name;
    if (l->listener->tls) {
        struct report *faults = &l->certificate_faults;
        uint64_t stamp = reload_stamp(os, &r->conf, name);
        bool due = stamp != l->certificates || r->forced || faults->before.n;
        if (secure_is_unresolved(errors, name, "ssl.")) strbuf_add_cstr(&faults->now, unresolved);
        else if (due && secure_tls(os, &r->conf, name, NULL, &l->fresh, &faults->now) == 0)
            l->certificates = stamp;
        if (faults->now.n && !secure_is_unresolved(errors, name, "ssl.truststore.")) trust_reload(r, l);
    }
    if (l->rules) {
        struct report *faults = &l->login_faults;
        uint64_t stamp = stamp_logins(&r->conf, name);
        bool due = stamp != l->logins || faults->before.n;
        if (secure_is_unresolved(errors, name, "sasl.")) strbuf_add_cstr(&faults->now, unresolved);
        else if (due && secure_sasl(os, &r->conf, name, l->rules, &l->fresh_rules, &faults->now) == 0)
            l->logins = stamp;
    }
    if (!r->outdated) return;

    const struct secure_damage damage = {.file = r->outdated, .unresolved = r->unresolved.now};
    secure_close(os, &r->conf, &damage, name, l->certificate_faults.now.n && !l->fresh ? &l->fresh : NULL,
                 l->login_faults.now.n ? &l->fresh_rules : NULL);
}

static void identities_reload(struct reload *r)
{
    struct os *os = r->shard->os;
    if (!r->iam || (r->iam_checked && !r->iam_faults.before.n && !iam_changed(os, r->iam))) return;
    r->fresh_iam = secure_iam_load(os, &r->conf, r->iam, &r->iam_faults.now);
    iam_warn(r->fresh_iam, access_cluster_arn(&r->conf), &r->iam_warnings.now);
    r->iam_checked = true;
}

static void reload_run(struct os_job *j)
{
    struct reload *r = CONTAINER_OF(j, struct reload, job);
    struct strbuf *errors = &r->unresolved.now;
    strbuf_reset(&r->placeholders.kept);
    strbuf_reset(&r->placeholders.removed);
    if (!conf_has_placeholders(&r->conf) ||
        settings_resolve_again(r->shard->os, &r->conf, &r->placeholders, errors) == 0)
        peers_update(&r->conf, r->node->peers_security, r->node->controllers_security);
    for (int i = 0; i < r->n; i++) listener_reload(r, &r->v[i], strbuf_slice(errors));
    identities_reload(r);
    strbuf_add_slice(errors, strbuf_slice(&r->placeholders.kept));
    strbuf_add_slice(&r->removed_users.now, strbuf_slice(&r->placeholders.removed));
}

/* ---- on the loops ---- */
struct update {
    struct os_msg msg;
    int listener;
    struct sasl_rules *rules; /* each is NULL if it has not changed */
    struct tls_context *trust;
    struct iam *iam;
};

static void update_take(struct os_msg *m, void *owner)
{
    struct update *x = CONTAINER_OF(m, struct update, msg);
    struct net *net = ((struct shard *)owner)->net;
    if (x->rules) net_set_sasl(net, x->listener, x->rules);
    if (x->trust) net_set_trust(net, x->listener, x->trust);
    if (x->iam) net_set_iam(net, x->iam);
    free(x);
}

static void update_send(struct reload *r, struct update u)
{
    for (int i = 0; i < r->shard->n; i++) {
        struct update *x = xmalloc(sizeof *x);
        *x = (struct update){.msg.run = update_take,
                             .listener = u.listener,
                             .rules = sasl_rules_hold(u.rules),
                             .trust = u.trust ? tls_context_get(u.trust) : NULL,
                             .iam = iam_get(u.iam)};
        shard_send(r->shard, i, &x->msg);
    }
}

static void listener_swap(struct reload *r, struct reload_listener *l)
{
    struct broker *b = r->shard->broker;
    const char *name = l->listener->name;
    int index = l->listener->index;
    if (l->fresh) {
        bool changed = !tls_context_same(l->fresh, l->listener->tls);
        bool old_key = l->certificate_faults.now.n > 0;
        if (old_key && changed && !r->outdated)
            logline(LOG_INFO, name, "reloaded the trust store, and kept the previous key");
        if (!old_key && (changed || l->certificate_faults.before.n))
            logline(LOG_INFO, name, "reloaded the certificates for new connections");
        if (changed) update_send(r, (struct update){.listener = index, .trust = l->fresh});
        tls_context_put(l->listener->tls);
        l->listener->tls = l->fresh;
        l->fresh = NULL;
    }
    if (l->fresh_rules) {
        update_send(r, (struct update){.listener = index, .rules = l->fresh_rules});
        if (!l->login_faults.now.n) logline(LOG_INFO, name, "reloaded users, keys and policies");
        sasl_rules_put(l->rules);
        l->rules = l->fresh_rules;
        l->fresh_rules = NULL;
    }
    b->reload_fails[RELOADED_CERTIFICATES][index] =
        report_log(&l->certificate_faults, LOG_ERROR, name, "cannot reload certificates: ");
    b->reload_fails[RELOADED_LOGINS][index] =
        report_log(&l->login_faults, LOG_ERROR, name, "cannot reload users and policies: ");
}

static void identities_swap(struct reload *r)
{
    update_send(r, (struct update){.iam = r->fresh_iam});
    if (!r->iam_faults.now.n && (r->iam_faults.before.n || r->fresh_iam->stamp != r->iam->stamp))
        logline(LOG_INFO, "iam", "reloaded users, keys and policies");
    r->shard->broker->reload_fails[RELOADED_IAM][0] =
        report_log(&r->iam_faults, LOG_ERROR, "iam", "cannot reload users and policies: ");
    report_log(&r->iam_warnings, LOG_WARN, "iam", "");
    iam_put(r->iam);
    r->iam = r->fresh_iam;
    r->fresh_iam = NULL;
}

static void reload_done(struct os_job *j, void *owner)
{
    struct reload *r = CONTAINER_OF(j, struct reload, job);
    struct broker *b = r->shard->broker;
    (void)owner;
    for (int i = 0; i < r->n; i++) listener_swap(r, &r->v[i]);
    if (r->fresh_iam) identities_swap(r);
    b->reload_fails[RELOADED_PLACEHOLDERS][0] =
        report_log(&r->unresolved, LOG_ERROR, "config", "keeping the previous value: ");
    report_log(&r->removed_users, LOG_WARN, "config", "");
    r->looking = false;
    const struct catch_up done = r->outdated ? r->catch_up : (struct catch_up){0};
    if (done.then) r->catch_up = (struct catch_up){0};
    if (r->again) reload_now(r, &b->conf, r->again_forced);
    else timer_set_ms(r->shard, &r->timer, SECURE_RELOAD_MS);
    if (done.then) done.then(done.arg);
}
static void begin(struct reload *r, bool forced)
{
    r->looking = true;
    r->forced = forced;
    r->outdated = r->catch_up.outdated;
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

void reload_catch_up(struct reload *r, const struct conf *c, const struct conf *outdated,
                     void (*then)(void *arg), void *arg)
{
    bool differs = false;
    for (int i = 0; r && i < r->n; i++) {
        const char *name = r->v[i].listener->name;
        differs |=
            stamp_settings(1, c, name, NULL, "ssl.") != stamp_settings(1, outdated, name, NULL, "ssl.") ||
            stamp_logins(c, name) != stamp_logins(outdated, name);
    }
    if (!differs) {
        then(arg);
        return;
    }
    r->catch_up = (struct catch_up){outdated, then, arg};
    reload_now(r, c, false);
}

struct reload *reload_new(struct shard *s, const struct conf *c, bool damaged, const struct node *node,
                          struct net_listener *l, const uint64_t *stamps, int n)
{
    struct reload *r = xcalloc(1, sizeof *r + (size_t)n * sizeof r->v[0]);
    for (int i = 0; i < n; i++) {
        struct sasl_rules *rules = s->net->sasl[l[i].index];
        if (!l[i].tls && !rules) continue;
        struct reload_listener *to = &r->v[r->n++];
        to->listener = &l[i];
        to->rules = sasl_rules_hold(rules);
        if (damaged) continue; /* the first check then loads everything, and reports what fails */
        to->certificates = stamps[l[i].index];
        if (rules) to->logins = stamp_logins(c, l[i].name);
    }
    if (!r->n && !node->controllers_security && !s->net->iam) {
        free(r);
        return NULL;
    }
    r->shard = s;
    r->node = node;
    conf_copy(&r->conf, c);
    r->iam = iam_get(s->net->iam);
    r->job.run = reload_run;
    r->job.done = reload_done;
    /* A removal has a deadline, and must not wait behind a slow disk. */
    r->job.lengthy = true;
    r->timer.fire = due;
    /* The first check notes the placeholders' values, and logs the warnings. */
    timer_set_ms(s, &r->timer, damaged || r->iam || conf_has_placeholders(c) ? 0 : SECURE_RELOAD_MS);
    return r;
}

void reload_free(struct reload *r)
{
    if (!r) return;
    for (int i = 0; i < r->n; i++) {
        sasl_rules_put(r->v[i].rules);
        sasl_rules_put(r->v[i].fresh_rules);
        tls_context_put(r->v[i].fresh);
        report_fini(&r->v[i].certificate_faults);
        report_fini(&r->v[i].login_faults);
    }
    report_fini(&r->unresolved);
    report_fini(&r->removed_users);
    report_fini(&r->iam_faults);
    report_fini(&r->iam_warnings);
    placeholders_fini(&r->placeholders);
    iam_put(r->iam);
    iam_put(r->fresh_iam);
    conf_fini(&r->conf);
    free(r);
}
