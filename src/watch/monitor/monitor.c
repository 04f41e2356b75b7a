#include "monitor/monitor.h"
#include "lag/outlook.h"

#include <stdlib.h>

#define UPKEEP_MS 60000
#define SETTLE_MS 15000
#define NOT_READY_MS 200
#define NOTICES_MS 10000 /* at most: the clock may be set, and notices go by it */

int64_t monitor_now_ms(struct monitor *m)
{
    return steady_ms(&m->clock, os_wall_ms(m->shard->os), os_exact_ns(m->shard->os) / 1000000);
}

/* Data about to be lost is an alarm of its own, told when it begins and when it is over. */
static void fate_tell(struct monitor *m, const struct lag_cluster *c, const struct lag_group *g,
                      const struct lag_group_topic *t, int64_t now_ms)
{
    const struct lag_minute *x = &t->minute;
    struct strbuf text = {0}, subject = {0};
    if (x->fate == x->fate_before) return;
    if (x->fate == UNREAD_LOST)
        strbuf_printf(&text, "records of %s were deleted before they were read", t->name->s);
    else if (x->fate == UNREAD_SAFE) strbuf_printf(&text, "unread records of %s are safe", t->name->s);
    else
        strbuf_printf(&text, "unread records of %s will be deleted in %lld minutes, before they are read",
                      t->name->s, (long long)max_i64(x->lost_ms - now_ms, 0) / 60000);
    strbuf_printf(&subject, "%s/%s", c->name, g->name->s);
    logline(x->fate == UNREAD_SAFE ? LOG_INFO : LOG_WARN, strbuf_cstr(&subject), "%s", strbuf_cstr(&text));
    if (m->world.decided)
        m->world.decided(m->world.arg, now_ms, "retention", strbuf_cstr(&subject), strbuf_cstr(&text));
    strbuf_fini(&text);
    strbuf_fini(&subject);
}
static void fates_tell(struct monitor *m, int64_t now_ms)
{
    for (int i = 0; i < m->store.clusters_n; i++)
        MAP_FOREACH(it, const struct lag_group, g, &m->store.clusters[i].groups)
    for (int k = 0; k < g->topics_n; k++) fate_tell(m, &m->store.clusters[i], g, &g->topics[k], now_ms);
}

/* The first minute waits a little for the clusters, so that it has their lags. */
static bool settled(const struct monitor *m)
{
    for (int i = 0; os_mono_ms(m->shard->os) < m->settled_ms && i < m->watches_n; i++)
        if (!watch_ready(m->watches[i]) && !watch_away(m->watches[i])) return false;
    return true;
}

static void upkeep(struct timer *t, struct shard *s)
{
    struct monitor *m = CONTAINER_OF(t, struct monitor, upkeep);
    if (!settled(m)) {
        timer_set_ms(s, t, NOT_READY_MS);
        return;
    }
    lag_store_expire(&m->store, monitor_now_ms(m));
    outlook_minute(&m->store, monitor_now_ms(m));
    fates_tell(m, monitor_now_ms(m));
    if (m->world.minute) m->world.minute(m->world.arg, monitor_now_ms(m));
    VERIFY((lag_store_check(&m->store), true));
    if (m->config->notifiers_n && !timer_armed(&m->notices)) timer_set(s, &m->notices, 0);
    timer_set_ms(s, t, UPKEEP_MS);
}

static void notices(struct timer *t, struct shard *s)
{
    struct monitor *m = CONTAINER_OF(t, struct monitor, notices);
    int64_t now = monitor_now_ms(m);
    struct list found;
    if (m->restoring) {
        timer_set_ms(s, t, NOT_READY_MS);
        return;
    }
    list_init(&found);
    lag_notify_tick(&m->notify, now, &found);
    int64_t next = lag_notify_deadline(&m->notify);
    for (struct list *l; (l = list_pop_front(&found));) {
        struct lag_message *x = CONTAINER_OF(l, struct lag_message, node);
        if (m->world.notice) m->world.notice(m->world.notice_arg, x);
        else lag_message_free(x);
    }
    timer_set_ms(s, t, max_i64(0, min_i64(next - now, NOTICES_MS)));
}

static const struct lag_conf_consumer *consumer_of(const struct lag_config *c, int cluster)
{
    for (int i = 0; i < c->consumers_n; i++)
        if (c->consumers[i].cluster == cluster) return &c->consumers[i];
    return NULL;
}

static int watch_cluster_of(struct monitor *m, int at, struct strbuf *why)
{
    const struct lag_conf_cluster *c = &m->config->clusters[at];
    const struct lag_conf_consumer *reads = consumer_of(m->config, at);
    struct strbuf servers;
    strbuf_init(&servers);
    for (int i = 0; i < c->servers.n; i++) strbuf_printf(&servers, "%s%s", i ? "," : "", c->servers.v[i]);
    struct watch_conf conf = {.name = c->name,
                              .client = {.bootstrap = strbuf_cstr(&servers),
                                         .client_id = c->profile.client_id,
                                         .security = m->world.security ? m->world.security[at] : NULL},
                              .topics_ms = c->topic_refresh_s * 1000,
                              .ends_ms = c->offset_refresh_s * 1000,
                              .offsets_topic = reads ? reads->offsets_topic : NULL,
                              .latest = reads && reads->start_latest && !reads->backfill_earliest,
                              .wants = reads ? lag_lists_want : NULL,
                              .wants_arg = reads ? &reads->lists : NULL,
                              .no_looks = m->api.judge.burrow,
                              .clock = &m->clock};
    int rc = watch_new(m->shard, &m->store, &conf, NULL, &m->watches[at], why);
    if (rc == 0) m->watches_n++;
    strbuf_fini(&servers);
    return rc;
}

int monitor_init(struct monitor *m, struct shard *s, const struct lag_config *config,
                 const struct monitor_world *world, struct strbuf *why)
{
    const struct lag_conf_storage *kept = &config->storage;
    bool burrow = strcmp(config->evaluator.judge, "burrow") == 0;
    bool expires = burrow || kept->expire_group_given;
    struct lag_store_config store = {.intervals = (int)kept->intervals,
                                     .min_distance_ms = kept->min_distance_s * 1000,
                                     .expire_group_ms = expires ? kept->expire_group_s * 1000 : 0,
                                     .patience_ms = config->evaluator.patience_s * 1000,
                                     .wants = lag_lists_want,
                                     .wants_arg = &kept->lists,
                                     .burrow = burrow};
    int rc = 0;
    *m = (struct monitor){.shard = s, .config = config, .settled_ms = os_mono_ms(s->os) + SETTLE_MS};
    if (world) m->world = *world;
    os_entropy(s->os, &store.seed, sizeof store.seed);
    os_host_name(s->os, m->host, sizeof m->host);
    lag_store_init(&m->store, &store);
    lag_api_init(&m->api, &m->store, config, m->host);
    m->watches = xcalloc((size_t)config->clusters_n, sizeof(struct watch *));
    for (int i = 0; i < config->clusters_n && rc == 0; i++) rc = watch_cluster_of(m, i, why);
    m->upkeep.fire = upkeep;
    timer_set_ms(s, &m->upkeep, NOT_READY_MS);
    lag_notify_init(&m->notify, &m->api, store.seed + 1, monitor_now_ms(m));
    if (config->notifiers_n) m->store.config.notice_ms = m->notify.interval_ms;
    m->notices.fire = notices;
    if (rc) monitor_fini(m);
    return rc;
}

void monitor_fini(struct monitor *m)
{
    timer_cancel(m->shard, &m->upkeep);
    timer_cancel(m->shard, &m->notices);
    for (int i = 0; i < m->watches_n; i++) watch_free(m->watches[i]);
    free(m->watches);
    lag_notify_fini(&m->notify);
    lag_api_fini(&m->api);
    lag_store_fini(&m->store);
}

bool monitor_ready(const struct monitor *m)
{
    for (int i = 0; i < m->watches_n; i++)
        if (!watch_ready(m->watches[i])) return false;
    return true;
}

enum log_level monitor_level_of(const char *name)
{
    static const char *const names[] = {"debug", "info", "warn", "error", "panic", "fatal"};
    for (size_t i = 0; i < NELEMS(names); i++)
        if (strcasecmp(name, names[i]) == 0) return i < LOG_NONE ? (enum log_level)i : LOG_NONE;
    return LOG_INFO;
}
enum log_level monitor_log_level(const struct monitor *m)
{
    return monitor_level_of(m->api.log_level);
}

void monitor_answer(struct monitor *m, const char *method, const char *path, struct slice body,
                    struct lag_answer *out)
{
    const char *level = m->api.log_level;
    if (!m->api.ready) m->api.ready = monitor_ready(m);
    lag_answer(&m->api, method, path, body, monitor_now_ms(m), out);
    if (m->api.log_level != level) logline_set_level(monitor_log_level(m));
}
