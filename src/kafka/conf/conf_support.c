/* Which settings moldau honours, and why it does not honour the others. */
#include "conf/conf_int.h"
#include "base/err.h"

#include <stdlib.h>
#include <strings.h>

static const struct {
    enum conf_support support;
    const char *text;
} reasons[] = {
#define X(id, support, text) [CONF_REASON_##id] = {CONF_##support, text},
    CONF_REASONS(X)
#undef X
};

/* Settings that name an implementation. moldau has these built in; a class may be given with its package. */
static const struct {
    enum conf_id id;
    const char *names;
} built_in[] = {
    {CONF_GROUP_CONSUMER_ASSIGNORS, "uniform, range, UniformAssignor, RangeAssignor"},
    {CONF_GROUP_SHARE_ASSIGNORS, "simple, SimpleAssignor"},
    {CONF_GROUP_STREAMS_ASSIGNORS, "sticky, StickyTaskAssignor"},
    {CONF_REPLICA_SELECTOR_CLASS, "RackAwareReplicaSelector"},
    {CONF_REMOTE_LOG_STORAGE_MANAGER_CLASS_NAME, "io.aiven.kafka.tieredstorage.RemoteStorageManager"},
    {CONF_REMOTE_LOG_METADATA_MANAGER_CLASS_NAME, "TopicBasedRemoteLogMetadataManager"},
    {CONF_SSL_KEYSTORE_TYPE, "JKS, PKCS12, PEM"},
    {CONF_SSL_TRUSTSTORE_TYPE, "JKS, PKCS12, PEM"},
    {CONF_SSL_PROVIDER, "SunJSSE"},
    {CONF_SSL_ENGINE_FACTORY_CLASS, "DefaultSslEngineFactory"},
    {CONF_SASL_LOGIN_CLASS, "DefaultLogin, KerberosLogin"},
    {CONF_SASL_SERVER_CALLBACK_HANDLER_CLASS,
     "OAuthBearerValidatorCallbackHandler, OAuthBearerUnsecuredValidatorCallbackHandler, "
     "PlainServerCallbackHandler, ScramServerCallbackHandler"},
    {CONF_SASL_CLIENT_CALLBACK_HANDLER_CLASS,
     "SaslClientCallbackHandler, IAMClientCallbackHandler, IAMOAuthBearerLoginCallbackHandler"},
    {CONF_SASL_LOGIN_CALLBACK_HANDLER_CLASS,
     "OAuthBearerLoginCallbackHandler, OAuthBearerUnsecuredLoginCallbackHandler, "
     "IAMOAuthBearerLoginCallbackHandler"},
    {CONF_SASL_OAUTHBEARER_JWT_RETRIEVER_CLASS,
     "DefaultJwtRetriever, ClientCredentialsJwtRetriever, JwtBearerJwtRetriever, FileJwtRetriever"},
    {CONF_SASL_OAUTHBEARER_JWT_VALIDATOR_CLASS,
     "DefaultJwtValidator, BrokerJwtValidator, ClientJwtValidator"},
};
#define PROVIDERS "EnvVarConfigProvider, FileConfigProvider, DirectoryConfigProvider"

enum conf_support conf_def_support(const struct conf_def *d)
{
    return reasons[d->flags >> CONF_REASON_SHIFT].support;
}

const char *conf_def_reason(const struct conf_def *d)
{
    return reasons[d->flags >> CONF_REASON_SHIFT].text;
}

const char *conf_def_built_in(const struct conf_def *d)
{
    for (size_t i = 0; i < NELEMS(built_in); i++)
        if (built_in[i].id == d->id) return built_in[i].names;
    return NULL;
}

static bool name_is_built_in(struct slice name, const char *names)
{
    static const char *const packages[] = {"org.apache.kafka.", "software.amazon.msk."};
    struct slice known[8];
    for (size_t i = 0; i < NELEMS(packages); i++) {
        if (name.n <= strlen(packages[i]) || memcmp(name.p, packages[i], strlen(packages[i])) != 0) continue;
        const uint8_t *last = (const uint8_t *)memrchr(name.p, '.', name.n) + 1;
        name = slice_of(last, name.n - (size_t)(last - name.p));
    }
    for (size_t i = 0, n = conf_split(slice_cstr(names), known); i < n; i++)
        if (known[i].n == name.n && strncasecmp((const char *)known[i].p, (const char *)name.p, name.n) == 0)
            return true;
    return false;
}

static bool all_are_built_in(struct slice value, const char *names)
{
    size_t n = conf_split(value, NULL);
    struct slice *items = xcalloc(n + 1, sizeof *items);
    bool all = true;
    conf_split(value, items);
    for (size_t i = 0; i < n; i++) all &= name_is_built_in(items[i], names);
    free(items);
    return all;
}

static bool is_default(const struct conf_def *d, struct slice value)
{
    struct conf_value v;
    struct strbuf ignored = {0};
    bool valid = conf_value_parse(d, value, &v, &ignored) == 0;
    bool same = !java_trim(value).n || (valid && d->def && slice_eq_cstr(conf_value_slice(&v), d->def));
    if (valid) conf_value_fini(&v);
    strbuf_fini(&ignored);
    return same;
}

static bool is_provider_class(struct slice name)
{
    static const char prefix[] = "config.providers.", suffix[] = ".class";
    return name.n > sizeof prefix + sizeof suffix - 2 && memcmp(name.p, prefix, sizeof prefix - 1) == 0 &&
           memcmp(name.p + name.n - (sizeof suffix - 1), suffix, sizeof suffix - 1) == 0 &&
           !memmem(name.p, name.n, ".param.", 7);
}

static const char *support_verb(enum conf_support support)
{
    return support == CONF_UNNEEDED ? " is not needed: " : " cannot be honoured: ";
}

/* Assignors and replica selectors only spread the load. Any other class may protect something. */
static enum conf_support other_class_support(const struct conf_def *d)
{
    return d && (strstr(d->name, ".assignors") || d->id == CONF_REPLICA_SELECTOR_CLASS) ? CONF_UNNEEDED
                                                                                        : CONF_UNSUPPORTED;
}

enum conf_support conf_value_support(const struct conf_def *d, struct slice name, struct slice value,
                                     struct strbuf *why)
{
    const char *names = d ? conf_def_built_in(d) : is_provider_class(name) ? PROVIDERS : NULL;
    enum conf_support support = names ? other_class_support(d) : d ? conf_def_support(d) : CONF_WORKS;
    if (support == CONF_WORKS || !value.p || (names ? all_are_built_in(value, names) : is_default(d, value)))
        return CONF_WORKS;
    /* A request's placeholder is resolved later. A store's format is detected, whatever that yields. */
    if (d && strstr(d->name, "store.type") && memmem(value.p, value.n, "${", 2)) return CONF_WORKS;
    strbuf_add_slice(why, name);
    strbuf_add_cstr(why, support_verb(support));
    if (names) strbuf_printf(why, "moldau loads no Java classes, and has only %s", names);
    else strbuf_add_cstr(why, conf_def_reason(d));
    return support;
}

const struct conf_def *conf_def_of_resource(int8_t resource_type, struct slice name)
{
    enum { TOPIC = 2, BROKER = 4, GROUP = 32 };
    if (resource_type == TOPIC) return conf_def_topic(name);
    if (resource_type == GROUP) return conf_def_group(name);
    if (resource_type != BROKER) return NULL;
    const struct conf_def *d = conf_def_broker(name);
    return d ? d : conf_def_prefixed(name);
}

static void report_one(const struct conf *c, const struct conf_def *d, const char *name, struct slice value,
                       struct conf_report *out)
{
    struct strbuf why = {0};
    const char *reason;
    enum conf_support support = conf_value_support(d, slice_cstr(name), value, &why);
    bool of_tiers = d && strncmp(d->name, "remote.log.", strlen("remote.log.")) == 0;
    if (support == CONF_WORKS && !d && value.p &&
        (support = conf_plugin_support(c, name, value, &reason)) != CONF_WORKS) {
        strbuf_printf(&why, "%s%s%s", name, support_verb(support), reason);
        of_tiers = true;
    }
    if (support == CONF_UNSUPPORTED && of_tiers && !conf_bool(c, CONF_REMOTE_LOG_STORAGE_SYSTEM_ENABLE)) {
        support = CONF_UNNEEDED;
        strbuf_reset(&why);
        strbuf_printf(&why, "%s%stiered storage is not enabled", name, support_verb(support));
    }
    if (support == CONF_UNSUPPORTED) strbuf_printf(&out->unsupported, "%s; remove the line\n", why.s);
    if (support == CONF_UNNEEDED) {
        strbuf_printf(&out->unneeded, "%s\n", why.s);
        strbuf_printf(&out->unneeded_names, "%s%s", out->unneeded_names.n ? ", " : "", name);
    }
    strbuf_fini(&why);
}

void conf_report_init(struct conf_report *out, const struct conf *c)
{
    *out = (struct conf_report){0};
    for (enum conf_id id = 0; id < CONF_BROKER_COUNT; id++)
        report_one(c, conf_def(id), conf_def(id)->name, c->settings[id].text[CONF_LAYER_STATIC], out);
    for (size_t i = 0; i < c->extras_n; i++)
        report_one(c, conf_def_prefixed(slice_cstr(c->extras[i].name)), c->extras[i].name,
                   c->extras[i].text[CONF_LAYER_STATIC], out);
}

void conf_report_fini(struct conf_report *r)
{
    strbuf_fini(&r->unsupported);
    strbuf_fini(&r->unneeded);
    strbuf_fini(&r->unneeded_names);
}
