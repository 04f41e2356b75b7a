#include "api/protected.h"
#include "conf/conf_tiers.h"

#include <stdlib.h>

#define RESOURCE_TOPIC 2

static int refuse(struct slice topic, struct strbuf *why)
{
    strbuf_printf(why,
                  "Topic %.*s is in " PROTECTED_TOPICS ", and might keep fewer records after this change.",
                  (int)topic.n, (const char *)topic.p);
    return ERR_POLICY_VIOLATION;
}

bool protected_has_tiered_topic(const struct image *im)
{
    MAP_FOREACH(it, struct image_configs, c, &im->configs)
    {
        if (c->type == RESOURCE_TOPIC &&
            conf_text_is_true(image_config(c, slice_cstr("remote.storage.enable"))))
            return true;
    }
    return false;
}

static bool has(const struct conf_override *v, size_t n, const char *name)
{
    for (size_t i = 0; i < n; i++)
        if (slice_eq_cstr(v[i].name, name)) return true;
    return false;
}

/* A controller does not know the defaults in other nodes' files, so it assumes the worst. */
static bool doubts(const struct broker *zero)
{
    return !zero->conf.is_broker || zero->image.brokers_n > 1;
}

static bool swaps_default(const struct settings_change *c, const char *name)
{
    return has(c->before, c->before_n, name) != has(c->after, c->after_n, name);
}

static void limit_doubt(const struct settings_change *c, const char *name, int64_t *was, int64_t *now)
{
    bool before = has(c->before, c->before_n, name), after = has(c->after, c->after_n, name);
    if (after && !before) *was = -1;
    if (before && !after) *now = 0;
}

/* The same for a time that compaction waits, where more keeps more. */
static void lag_doubt(const struct settings_change *c, const char *name, int64_t *was, int64_t *now)
{
    limit_doubt(c, name, was, now);
    if (*was < 0) *was = INT64_MAX;
}

int protected_topic_check(const struct broker *zero, const struct settings_change *c, struct strbuf *why)
{
    struct conf_topic was, now;
    if (!protect_has(&zero->conf, c->resource)) return 0;
    conf_topic_init(&was, &zero->conf, c->before, c->before_n);
    conf_topic_init(&now, &zero->conf, c->after, c->after_n);
    if (doubts(zero)) {
        if (swaps_default(c, "cleanup.policy")) return refuse(c->resource, why);
        limit_doubt(c, "retention.ms", &was.retention_ms, &now.retention_ms);
        limit_doubt(c, "retention.bytes", &was.retention_bytes, &now.retention_bytes);
        lag_doubt(c, "min.compaction.lag.ms", &was.min_compaction_lag_ms, &now.min_compaction_lag_ms);
        lag_doubt(c, "delete.retention.ms", &was.delete_retention_ms, &now.delete_retention_ms);
    }
    return protect_keeps_less(&was, &now) ? refuse(c->resource, why) : 0;
}

void settings_with(const struct broker *zero, struct slice resource, const struct conf_override *v, size_t n,
                   struct conf *out)
{
    enum conf_layer layer = resource.n ? CONF_LAYER_DYNAMIC_BROKER : CONF_LAYER_DYNAMIC_DEFAULT;
    struct strbuf ignored = {0}; /* the values have been checked */
    conf_copy(out, &zero->conf);
    for (int id = 0; id < CONF_BROKER_COUNT; id++) {
        struct slice name = slice_cstr(conf_def((enum conf_id)id)->name);
        (void)!conf_set(out, name, (struct slice){0}, CONF_LAYER_DYNAMIC_BROKER, &ignored);
        (void)!conf_set(out, name, (struct slice){0}, layer, &ignored);
    }
    for (size_t i = 0; i < n; i++) /* adding another name takes time in proportion to their number */
        if (conf_def_broker(v[i].name)) (void)!conf_set(out, v[i].name, v[i].value, layer, &ignored);
    strbuf_fini(&ignored);
}

static bool topic_keeps_less(const struct broker *zero, struct slice name, const struct settings_change *c,
                             const struct conf confs[2])
{
    const struct image_configs *own = image_configs(&zero->image, RESOURCE_TOPIC, name);
    size_t n = own ? (size_t)own->n : 0;
    struct conf_override *v = xcalloc(n + 1, sizeof *v);
    struct conf_topic was, now;
    for (size_t i = 0; i < n; i++) v[i] = (struct conf_override){own->v[i].name, own->v[i].value};
    conf_topic_init(&was, &confs[0], v, n);
    conf_topic_init(&now, &confs[1], v, n);
    if (doubts(zero) && !has(v, n, "retention.ms"))
        limit_doubt(c, "log.retention.ms", &was.retention_ms, &now.retention_ms);
    if (doubts(zero) && !has(v, n, "retention.bytes"))
        limit_doubt(c, "log.retention.bytes", &was.retention_bytes, &now.retention_bytes);
    if (doubts(zero) && !has(v, n, "min.compaction.lag.ms"))
        lag_doubt(c, "log.cleaner.min.compaction.lag.ms", &was.min_compaction_lag_ms,
                  &now.min_compaction_lag_ms);
    if (doubts(zero) && !has(v, n, "delete.retention.ms"))
        lag_doubt(c, "log.cleaner.delete.retention.ms", &was.delete_retention_ms, &now.delete_retention_ms);
    bool unknown = doubts(zero) && !has(v, n, "cleanup.policy") && swaps_default(c, "log.cleanup.policy");
    free(v);
    return unknown || protect_keeps_less(&was, &now);
}

int protected_broker_check(const struct broker *zero, const struct settings_change *c, struct strbuf *why)
{
    static const char *const cluster_wide[] = {PROTECTED_TOPICS, DELETE_INTERNAL_TOPICS};
    for (size_t i = 0; i < NELEMS(cluster_wide) && c->resource.n; i++) {
        if (!has(c->after, c->after_n, cluster_wide[i])) continue;
        strbuf_printf(why, "%s applies to the whole cluster. Set it with --entity-default.", cluster_wide[i]);
        return ERR_INVALID_CONFIG;
    }
    if (!protect_has_any(&zero->conf) && !has(c->after, c->after_n, PROTECTED_TOPICS)) return 0;
    struct conf *confs = xcalloc(2, sizeof *confs);
    settings_with(zero, c->resource, c->before, c->before_n, &confs[0]);
    settings_with(zero, c->resource, c->after, c->after_n, &confs[1]);
    int rc = protect_check(&confs[1], why);
    MAP_FOREACH(it, struct image_topic, t, &zero->image.by_id)
    {
        struct slice name = slice_cstr(t->name);
        if (rc == 0 && protect_has(&zero->conf, name) && topic_keeps_less(zero, name, c, confs))
            rc = refuse(name, why);
    }
    conf_fini(&confs[0]);
    conf_fini(&confs[1]);
    free(confs);
    return rc;
}
