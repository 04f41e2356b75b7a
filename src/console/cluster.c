/* One cluster: the lag monitor's watch, which keeps its lists, and the workers' links to it. The lists are
 * refreshed more often while somebody looks at them. */
#include "console/console_int.h"
#include "base/grow.h"
#include "base/logline.h"
#include "console/brokers.h"
#include "console/status.h"
#include "kp/list_groups.h"
#include "registry/remote.h"
#include "rk/implied_login.h"

#include <stdlib.h>

#define FRESH_MS 3000
#define PATIENCE_MS 2000 /* for the refresh after a change */
#define SILENCE_MS 4000
#define TIMEOUT_MS 10000
#define LINK_IDLE_MS 60000
#define RESPONSE_BYTES_MAX (256 << 20)

/* ---- groups ---- */
static int group_cmp(const void *a, const void *b)
{
    return strcmp(((const struct listed_group *)a)->name, ((const struct listed_group *)b)->name);
}

static void groups_add(struct group_list *l, struct slice name, struct slice type, struct slice state)
{
    l->v = grown_z(l->v, l->n, &l->cap, sizeof *l->v);
    l->v[l->n++] = (struct listed_group){arena_strndup(&l->arena, name.p, name.n),
                                         arena_strndup(&l->arena, type.p, type.n),
                                         arena_strndup(&l->arena, state.p, state.n)};
}

/* While its coordinator moves, two brokers may name a group. */
static void groups_sort(struct group_list *l)
{
    size_t n = 0;
    if (l->n) qsort(l->v, l->n, sizeof *l->v, group_cmp);
    for (size_t i = 0; i < l->n; i++)
        if (!n || group_cmp(&l->v[n - 1], &l->v[i]) != 0) l->v[n++] = l->v[i];
    l->n = n;
}

static const struct listed_group *groups_find(const struct listed_group *v, size_t n, const char *name)
{
    return n ? bsearch(&(struct listed_group){.name = name}, v, n, sizeof *v, group_cmp) : NULL;
}

static void groups_fini(struct group_list *l)
{
    arena_fini(&l->arena);
    free(l->v);
}

const struct listed_group *cluster_group(const struct cluster *c, const char *name)
{
    return groups_find(c->groups.v, c->groups.n, name);
}

/* ---- refreshes ---- */
static void waiting_release(struct timer *t, struct shard *s)
{
    struct cluster *c = CONTAINER_OF(t, struct cluster, patience);
    timer_cancel(s, t);
    c->changed = false;
    for (struct list *l; (l = list_pop_front(&c->waiting));) ask_proceed(LIST_ENTRY(l, struct ask, queued));
}

/* A mistyped prefix leaves the keys and the plain values of the topic that was meant in the clear. */
static void masks_check(const struct cluster *c)
{
    const struct setup *s = c->console->setup;
    for (const struct setup_mask *m = s->masks; m && m < s->masks + s->masks_n; m++)
        for (size_t i = 0; i < m->topics.n && setup_mask_covers(m, s, c->setup, NULL); i++) {
            const struct setup_mask one = {.topics = {m->topics.v + i, 1}};
            const struct watched_topic *t;
            size_t it = 0;
            do t = watch_next_topic(c->watch, &it);
            while (t && !setup_mask_covers(&one, s, c->setup, (const char *)t->name.p));
            if (!t)
                logline(LOG_WARN, "console", "[mask.%s]: no topic of the cluster %s begins with \"%s\"",
                        m->name, c->setup->name, m->topics.v[i]);
        }
}

static void on_listed(void *arg, const struct kp_metadata_response *m)
{
    struct cluster *c = arg;
    if (!c->heard_ms) masks_check(c);
    json_decref(c->id);
    c->id = json_of_text(m->cluster_id);
    brokers_learn(c->brokers, m);
    c->heard_ms = os_wall_ms(c->console->shard.os);
    c->wanted_ms = 0;
}

static void on_groups_listed(void *arg, const struct kp_list_groups_response *m)
{
    struct cluster *c = arg;
    for (int32_t i = 0; i < m->groups_n; i++) {
        const struct kp_list_groups_response_listed_group *g = &m->groups[i];
        bool consumes = !g->protocol_type.n || slice_eq_cstr(g->protocol_type, "consumer");
        groups_add(&c->arriving, g->group_id,
                   !consumes         ? g->protocol_type
                   : g->group_type.n ? g->group_type
                                     : slice_cstr("classic"),
                   g->group_state);
    }
}

bool cluster_hides_group(struct cluster *c, const char *name)
{
    const struct lag_group *g = lag_store_group(&c->console->store, watch_cluster(c->watch), slice_cstr(name),
                                                os_wall_ms(c->console->shard.os));
    return g && g->denied;
}

static void on_groups_looked(void *arg, bool complete)
{
    struct cluster *c = arg;
    groups_sort(&c->arriving);
    for (size_t i = 0, n = c->arriving.n; i < c->groups.n; i++) {
        const struct listed_group *g = &c->groups.v[i];
        if (!groups_find(c->arriving.v, n, g->name) && (!complete || cluster_hides_group(c, g->name)))
            groups_add(&c->arriving, slice_cstr(g->name), slice_cstr(g->type), slice_cstr(g->state));
    }
    groups_sort(&c->arriving);
    groups_fini(&c->groups);
    c->groups = c->arriving;
    memset(&c->arriving, 0, sizeof c->arriving);
    group_survey_start(c->survey);
    if (c->wanted_ms) return;
    c->refreshing = false;
    waiting_release(&c->patience, &c->console->shard);
}

static void cluster_refresh(struct cluster *c)
{
    if (c->wanted_ms) return;
    c->refreshed_ms = c->wanted_ms = os_mono_ms(c->console->shard.os);
    c->refreshing = true;
    watch_refresh(c->watch);
}

/* Requests for the lists wait for this refresh. */
static void cluster_outdate(struct cluster *c)
{
    c->changed = true;
    cluster_refresh(c);
    if (!timer_armed(&c->patience)) timer_set_ms(&c->console->shard, &c->patience, PATIENCE_MS);
}

void cluster_changed(struct cluster *c)
{
    cluster_outdate(c);
    c->refreshed_ms -= FRESH_MS; /* the broker that answers may not know of the change yet */
}

void cluster_consult(struct cluster *c, struct ask *a)
{
    if (ask_flag(a, "fresh")) cluster_outdate(c);
    else if (os_mono_ms(c->console->shard.os) - c->refreshed_ms > FRESH_MS) cluster_refresh(c);
    if (c->changed) list_push_back(&c->waiting, &a->queued);
    else ask_proceed(a);
}

const char *cluster_trouble(const struct cluster *c)
{
    if (*watch_trouble(c->watch)) return watch_trouble(c->watch);
    return c->wanted_ms && os_mono_ms(c->console->shard.os) - c->wanted_ms > SILENCE_MS ? "no broker responds"
                                                                                        : NULL;
}

/* ---- links ---- */
static int registry_open(struct cluster *c, struct remote **out, struct strbuf *why)
{
    return c->registry ? remote_new(NULL, c->registry, properties_setting, &c->properties, out, why) : 0;
}

struct remote *link_registry(struct ask *a)
{
    if (!a->link->registry && !a->status) ask_ok(a, registry_open(a->cluster, &a->link->registry, &a->why));
    return a->link->registry;
}

struct caller *link_caller(struct ask *a)
{
    struct caller *c = &a->link->caller;
    if (!a->status && !c->loop && !ask_ok(a, caller_open(c, &a->cluster->client, &a->why))) caller_close(c);
    return a->status ? NULL : c;
}

static void links_close(struct cluster *c, int64_t used_before_ms)
{
    struct link **old = &c->links;
    while (*old && (*old)->used_ms >= used_before_ms) old = &(*old)->next;
    while (*old) {
        struct link *l = *old;
        *old = l->next;
        caller_close(&l->caller);
        remote_free(l->registry);
        free(l);
    }
}

void cluster_upkeep(struct cluster *c)
{
    links_close(c, os_mono_ms(c->console->shard.os) - LINK_IDLE_MS);
    traffic_upkeep(c->traffic);
    moving_upkeep(c->moving);
}

/* ---- the whole ---- */
struct cluster *cluster_find(const struct console *c, const char *name)
{
    for (size_t i = 0; i < c->clusters_n; i++)
        if (!c->clusters[i].is_deleted && strcasecmp(c->clusters[i].setup->name, name) == 0)
            return &c->clusters[i];
    return NULL;
}

int cluster_init(struct cluster *c, struct strbuf *why)
{
    const struct watch_events events = {
        .listed = on_listed, .groups_listed = on_groups_listed, .groups_looked = on_groups_looked, .arg = c};
    c->crew.free = CLUSTER_WORKERS;
    c->traffic = traffic_new(c);
    c->sizes = sizes_new(c);
    c->moving = moving_new(c);
    c->patience.fire = waiting_release;
    c->links = xcalloc(1, sizeof *c->links);
    list_init(&c->crew.queue);
    list_init(&c->waiting);
    int rc = c->setup->command_config ? properties_file(&c->properties, c->setup->command_config, why) : 0;
    if (rc == 0) rc = implied_login_add(&c->properties, why);
    if (rc == 0) rc = client_security_new(NULL, properties_setting, &c->properties, &c->security, why);
    if (rc == 0 && c->properties.file)
        client_security_follow(c->security, c->properties.file, properties_pass);
    c->registry =
        c->setup->registry ? c->setup->registry : properties_get(&c->properties, REMOTE_URL_SETTING);
    if (rc == 0) rc = registry_open(c, &c->links->registry, why);
    c->client = (struct client_conf){.bootstrap = c->setup->bootstrap,
                                     .client_id = "moldau-console",
                                     .timeout_ms = TIMEOUT_MS,
                                     .response_bytes_max = RESPONSE_BYTES_MAX,
                                     .security = c->security};
    const char *name = c->setup->name; /* a deleted cluster keeps its name in the store */
    while (lag_store_cluster(&c->console->store, slice_cstr(name)) >= 0)
        name = arena_printf(&c->console->opened, "%s'", name);
    const struct watch_conf conf = {.name = name, .client = c->client, .on_demand = true};
    if (rc == 0) rc = brokers_new(c, &c->brokers, why);
    if (rc == 0) rc = group_survey_new(c, &c->survey, why, status_sample);
    if (rc == 0) rc = watch_new(&c->console->shard, &c->console->store, &conf, &events, &c->watch, why);
    if (rc == 0) cluster_changed(c);
    return rc;
}

void cluster_fini(struct cluster *c)
{
    timer_cancel(&c->console->shard, &c->patience);
    links_close(c, INT64_MAX);
    if (c->watch) watch_free(c->watch);
    group_survey_free(c->survey);
    brokers_free(c->brokers);
    traffic_free(c->traffic);
    sizes_free(c->sizes);
    moving_free(c->moving);
    groups_fini(&c->groups);
    groups_fini(&c->arriving);
    json_decref(c->id);
    client_security_free(c->security);
    properties_free(&c->properties);
}
