#include "server/settings.h"
#include "auth/iam.h"
#include "auth/names.h"
#include "auth/providers.h"
#include "auth/sasl.h"
#include "client/security.h"
#include "controller/stored.h"
#include "server/listener_settings.h"
#include "server/peers.h"
#include "server/placeholders.h"
#include "server/secure.h"
#include "server/token_keys.h"

#include <stdio.h>

/* ---- placeholders ---- */
/* If the file configures providers, settings made at run time can neither add others nor lift their limits.
 */
static const char *provider_setting(const void *arg, const char *name)
{
    const struct conf *c = arg;
    const char *in_file = (const char *)c->settings[CONF_CONFIG_PROVIDERS].text[CONF_LAYER_STATIC].p;
    bool of_list = strcmp(name, "config.providers") == 0;
    if (!in_file || !*in_file) return of_list ? conf_str(c, CONF_CONFIG_PROVIDERS) : conf_extra(c, name);
    for (size_t i = 0; i < c->extras_n; i++)
        if (strcmp(c->extras[i].name, name) == 0) return (const char *)c->extras[i].text[CONF_LAYER_STATIC].p;
    return of_list ? in_file : NULL;
}

struct resolver {
    struct os *os;
    struct setting_source providers;
    struct placeholders *placeholders;
};
static int resolve(void *arg, const char *text, struct strbuf *out, struct strbuf *why)
{
    const struct resolver *r = arg;
    return providers_resolve_each(r->os, &r->providers, text, out, why, r->placeholders, placeholders_review);
}

int settings_resolve_again(struct os *os, struct conf *c, struct placeholders *known, struct strbuf *errors)
{
    struct resolver r = {os, {provider_setting, c}, known};
    return conf_resolve(c, resolve, &r, errors);
}

int settings_resolve(struct os *os, struct conf *c, struct strbuf *warnings, struct strbuf *errors)
{
    struct placeholders known = {0};
    int rc = settings_resolve_again(os, c, &known, errors);
    if (warnings) strbuf_add_slice(warnings, strbuf_slice(&known.removed));
    placeholders_fini(&known);
    return rc;
}

void settings_provider_paths(const struct conf *c, void *arg,
                             void (*found)(void *arg, const char *path, bool is_dir))
{
    static const char prefix[] = "config.providers.", suffix[] = ".param.allowed.paths";
    const struct setting_source providers = {provider_setting, c};
    for (size_t i = 0; i < c->placeholders_n; i++)
        providers_paths(&providers, c->placeholders[i].text, arg, found);
    for (size_t i = 0; i < c->extras_n; i++) {
        const char *name = c->extras[i].name, *end = strstr(name, suffix), *list = provider_setting(c, name);
        for (int l = CONF_LAYER_DYNAMIC_DEFAULT; l < CONF_LAYERS; l++)
            if (c->extras[i].written[l].p)
                providers_paths(&providers, (const char *)c->extras[i].written[l].p, arg, found);
        if (strncmp(name, prefix, sizeof prefix - 1) != 0 || !end || end[sizeof suffix - 1] || !list)
            continue;
        size_t n = conf_split(slice_cstr(list), NULL);
        struct slice *paths = xcalloc(n + 1, sizeof *paths);
        conf_split(slice_cstr(list), paths);
        for (size_t k = 0; k < n; k++) {
            char *path = xstrndup(paths[k].p, paths[k].n);
            if (*path == '/') found(arg, path, true);
            free(path);
        }
        free(paths);
    }
}

/* ---- stored settings ---- */
struct stored {
    struct conf *conf;
    bool any;
};
static void stored_take(void *arg, bool of_node, struct slice name, struct slice value)
{
    struct stored *x = arg;
    struct strbuf ignored = {0}; /* the broker reports it when it applies the record */
    if (!memmem(name.p, name.n, "ssl.", 4) && !memmem(name.p, name.n, "sasl.", 5) &&
        !memmem(name.p, name.n, "max.reauth.ms", 13) && !memmem(name.p, name.n, "config.providers", 16))
        return;
    enum conf_layer layer = of_node ? CONF_LAYER_DYNAMIC_BROKER : CONF_LAYER_DYNAMIC_DEFAULT;
    x->any |= conf_set(x->conf, name, value, layer, &ignored) == 0;
    strbuf_fini(&ignored);
}

static bool uses_security(const struct conf *c)
{
    size_t n;
    const struct slice *names = conf_list(c, CONF_CONTROLLER_LISTENER_NAMES, &n);
    enum conf_security security = CONF_PLAINTEXT;
    char *name = n ? xstrndup(names[0].p, names[0].n) : NULL;
    bool uses = name && conf_security_of(c, name, true, &security) == 0 && security != CONF_PLAINTEXT;
    free(name);
    for (size_t i = 0; i < c->listeners_n; i++) uses |= c->listeners[i].security != CONF_PLAINTEXT;
    return uses;
}

static int security_try(struct os *os, const struct conf *c, enum peers_refusal refusal,
                        struct strbuf *warnings, struct strbuf *why)
{
    struct client_security *brokers, *controllers;
    int rc = peers_security(os, c, refusal, &brokers, &controllers, why);
    client_security_free(brokers);
    client_security_free(controllers);
    for (size_t i = 0; i < c->listeners_n && rc == 0; i++) {
        struct net_listener l = {.name = c->listeners[i].name};
        struct sasl_rules *rules = NULL;
        rc = secure_open(os, c, NULL, c->listeners[i].security, &l, &rules, why);
        if (rc == 0) rc = token_keys_check(os, c, &l, rules, why);
        tls_context_put(l.tls);
        name_rules_free(l.names);
        sasl_rules_put(rules);
    }
    struct iam *iam = NULL;
    if (rc == 0) rc = secure_iam(os, c, &iam, warnings, why);
    if (iam && warnings) iam_warn(iam, access_cluster_arn(c), warnings);
    iam_put(iam);
    return rc;
}

int settings_try_security(struct os *os, const struct conf *c, struct strbuf *warnings, struct strbuf *why)
{
    return security_try(os, c, PEERS_FAILS, warnings, why);
}

/* Whether the file alone fails in the same way. That stops the start, whatever is stored. */
static bool file_is_to_blame(struct os *os, const struct conf *c, const struct strbuf *why)
{
    struct strbuf own = {0};
    bool is =
        security_try(os, c, PEERS_UNASKED, NULL, &own) && slice_eq(strbuf_slice(&own), strbuf_slice(why));
    strbuf_fini(&own);
    return is;
}

/* Initializes out with the stored settings above those of c, and returns whether there are any. */
static bool stored_lay(struct os *os, const struct conf *c, struct conf *out)
{
    struct stored x = {.conf = out};
    size_t n;
    conf_copy(out, c);
    const char *meta = conf_str(c, CONF_METADATA_LOG_DIR);
    struct slice dir = meta ? slice_cstr(meta) : conf_log_dirs(c, &n)[0];
    if (uses_security(c))
        stored_broker_settings(os, dir, (int32_t)conf_i64(c, CONF_NODE_ID), &x, stored_take);
    return x.any;
}

struct stored_name {
    const char *name;
    enum conf_layer layer;
};

/* Returns the names of c's stored settings, on the heap. */
static struct stored_name *stored_names(const struct conf *c, size_t *n)
{
    struct stored_name *v = xcalloc((CONF_BROKER_COUNT + c->extras_n) * CONF_LAYERS, sizeof *v);
    *n = 0;
    for (enum conf_layer layer = CONF_LAYER_DYNAMIC_DEFAULT; layer < CONF_LAYERS; layer++) {
        for (enum conf_id id = 0; id < CONF_BROKER_COUNT; id++)
            if (c->settings[id].text[layer].p) v[(*n)++] = (struct stored_name){conf_def(id)->name, layer};
        for (size_t i = 0; i < c->extras_n; i++)
            if (c->extras[i].text[layer].p) v[(*n)++] = (struct stored_name){c->extras[i].name, layer};
    }
    return v;
}

/* Tries the settings of c, without one of the stored ones unless that is NULL. */
static int stored_try(struct os *os, const struct conf *c, const struct stored_name *without,
                      struct strbuf *why)
{
    struct conf *copy = xmalloc(sizeof *copy);
    conf_copy(copy, c);
    int rc = without ? conf_set(copy, slice_cstr(without->name), (struct slice){0}, without->layer, why) : 0;
    if (rc == 0) rc = settings_resolve(os, copy, NULL, why);
    if (rc == 0) rc = security_try(os, copy, PEERS_UNASKED, NULL, why);
    conf_fini(copy);
    free(copy);
    return rc;
}

/* Names a single setting if the others work without it, and otherwise all. */
static void stored_advise(struct os *os, const struct conf *c, struct strbuf *out)
{
    struct strbuf ignored = {0};
    size_t n, first = 0;
    struct stored_name *v = stored_names(c, &n);
    while (first < n && stored_try(os, c, &v[first], &ignored)) first++;
    if (first < n) n = first + 1;
    else first = 0;

    for (size_t i = first; i < n; i++) {
        if (i > first && v[i].layer == v[i - 1].layer) strbuf_add_char(out, ',');
        else {
            strbuf_printf(out, "%s`moldau configs --alter ", i > first ? "` and " : "");
            if (v[i].layer == CONF_LAYER_DYNAMIC_DEFAULT) strbuf_add_cstr(out, "--broker-defaults");
            else strbuf_printf(out, "--broker %lld", (long long)conf_i64(c, CONF_NODE_ID));
            strbuf_add_cstr(out, " --delete-config ");
        }
        strbuf_add_cstr(out, v[i].name);
    }
    strbuf_add_char(out, '`');
    strbuf_fini(&ignored);
    free(v);
}

int settings_check_stored(struct os *os, const struct conf *c, struct strbuf *why)
{
    struct conf *stored = xmalloc(sizeof *stored);
    struct strbuf cause = {0};
    int rc = stored_lay(os, c, stored) ? stored_try(os, stored, NULL, &cause) : 0;
    if (rc) {
        strbuf_printf(
            why,
            "the stored settings for TLS and SASL cannot all be used, so a listener may admit nobody: %.*s. "
            "Before you restart the node, correct them with --add-config, or return to the file's values "
            "with ",
            (int)strcspn(strbuf_cstr(&cause), "\n"), strbuf_cstr(&cause));
        stored_advise(os, stored, why);
    }
    strbuf_fini(&cause);
    conf_fini(stored);
    free(stored);
    return rc;
}

void settings_for_start(struct os *os, const struct conf *c, struct conf *out, struct secure_damage *damage)
{
    struct strbuf why = {0};
    if (stored_lay(os, c, out) &&
        (settings_resolve(os, out, NULL, &damage->unresolved) ||
         (security_try(os, out, PEERS_UNASKED, NULL, &why) && !file_is_to_blame(os, c, &why)))) {
        const char *cause = strbuf_cstr(why.n ? &why : &damage->unresolved);
        logline(
            LOG_ERROR, "config",
            "the stored settings for TLS and SASL cannot all be used; correct them with moldau configs, if "
            "necessary through a further listener: %.*s",
            (int)strcspn(cause, "\n"), cause);
        damage->file = c;
    }
    strbuf_reset(&why);
    listeners_warn(out, &why);
    peers_check_mechanisms(out, &why);
    peers_check_scram(os, out, &why, &why);
    for (const char *p = strbuf_cstr(&why); *p; p += strcspn(p, "\n") + 1)
        logline(LOG_WARN, "config", "%.*s", (int)strcspn(p, "\n"), p);
    strbuf_fini(&why);
}

/* ---- settings without effect ---- */
void settings_log_file(const struct conf *c)
{
    struct conf_report r;
    conf_report_init(&r, c);
    if (r.unneeded_names.n)
        logline(LOG_INFO, "config", "moldau has no need of %s; `moldau settings` says why",
                r.unneeded_names.s);
    conf_report_fini(&r);
}

void settings_log_stored(const struct broker *b)
{
    enum { BROKER = 4 };
    struct strbuf why = {0};
    char self[16];
    snprintf(self, sizeof self, "%d", b->node->id);
    const char *const resources[] = {"", self};
    for (size_t r = 0; r < NELEMS(resources); r++) {
        const struct image_configs *c = image_configs(&b->image, BROKER, slice_cstr(resources[r]));
        for (int i = 0; c && i < c->n; i++) {
            const struct conf_def *d = conf_def_of_resource(BROKER, c->v[i].name);
            if (d && (d->id == CONF_LISTENERS || d->id == CONF_LISTENER_SECURITY_PROTOCOL_MAP))
                logline(LOG_ERROR, "config", "the stored value of %s has no effect; that of the file applies",
                        d->name);
            strbuf_reset(&why);
            if (conf_value_support(d, c->v[i].name, c->v[i].value, &why) == CONF_UNSUPPORTED)
                logline(LOG_ERROR, "config", "%s (set for %s%s)", why.s, r ? "broker " : "all brokers",
                        resources[r]);
        }
    }
    strbuf_fini(&why);
}
