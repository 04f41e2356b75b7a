/* Looks into the logs where groups have stopped or are slow: a fetch at the committed offset shows how old
 * the first unread record is, and whether what is unread is anything but the markers of transactions. Also
 * asks for how long the topics of such groups keep their records.
 *
 *   watch_looks_go -> up to LOOKS_MAX positions that have not been looked at -> a fetch for each leader
 *                  -> up to TOPICS_MAX topics whose retention.ms is not known, or was long ago -> one request
 *
 * A group that moves on from refresh to refresh needs no look: how the log end moved tells enough (pace.h),
 * but where it began to lag before this program did.
 */
#include "base/hash.h"
#include "base/logline.h"
#include "base/text.h"
#include "lag/outlook.h"
#include "kp/describe_configs.h"
#include "monitor/tail.h"
#include "monitor/watch_int.h"

#include <stdio.h>
#include <stdlib.h>

#define LOOKS_MAX 200
#define ROUNDS 10 /* of a refresh, while there are more */
#define TOPICS_MAX 200
#define FETCH_BYTES (1 << 20) /* of one answer */
#define PARTITION_BYTES 16384
#define SLOW_MS 60000       /* so far behind, and so long since the last look, a moving group gets one, too */
#define RETENTION_MS 600000 /* it may be changed */
#define TOPIC 2             /* as a resource */

struct look {
    struct lag_name *group, *topic;
    int32_t partition, leader;
    int64_t offset, end;
    int64_t from;    /* behind the markers that an earlier look has found at offset */
    int64_t last_ms; /* when this group's position was last looked at */
    int slot;        /* among its fetch's partitions */
};
struct looks_fetch {
    struct list link;
    struct looks *l;
    struct reader reader;
    int looks_n;
    struct look looks[];
};
struct looks {
    struct watch *w;
    struct list fetches;
    int rounds;    /* left */
    bool has_more; /* the round has left out a position, or got no answer for it */
    bool has_told; /* it has got an answer */
    size_t at;     /* in the table of groups: where the next round begins */
    struct client_call configs;
    struct kp_describe_configs_request configs_req;
    struct kp_describe_configs_response configs_resp;
    struct arena configs_arena;
    bool has_refusal; /* the settings of some topic could not be described */
    bool logged_refusal, logged_read_refusal;
};

/* ---- a fetch ---- */
static void look_drop(struct looks *l, struct look *x)
{
    lag_name_drop(l->w->store, x->group);
    lag_name_drop(l->w->store, x->topic);
}
static void looks_fetch_free(struct looks_fetch *f)
{
    list_remove(&f->link);
    for (int i = 0; i < f->looks_n; i++) look_drop(f->l, &f->looks[i]);
    reader_fini(&f->reader);
    free(f);
}

static void look_told(struct looks *l, const struct look *x, struct tail t)
{
    bool is_short = t.time_ms < 0 && t.markers_end < x->end; /* the next look goes on behind the markers */
    l->has_more |= is_short;
    if (is_short && !t.markers_end) return;
    if (!t.markers_end && x->from > x->offset) t.markers_end = x->from;
    l->has_told = true;
    lag_store_looked(l->w->store, l->w->cluster, lag_name_slice(x->group), lag_name_slice(x->topic),
                     x->partition, x->offset, t.time_ms, t.markers_end,
                     watch_now_ms(l->w));
}
static void looks_round(struct looks *l);
static void looks_over(struct looks *l)
{
    struct watch *w = l->w;
    w->store->clusters[w->cluster].starting = false;
    outlook_retime(w->store, w->cluster, watch_now_ms(w));
    if (w->events.looked) w->events.looked(w->events.arg, w, watch_now_ms(w));
}

static void looks_fetch_done(struct reader *r)
{
    struct looks_fetch *f = CONTAINER_OF(r, struct looks_fetch, reader);
    struct looks *l = f->l;
    struct tail tail = {0};
    for (const struct look *x = f->looks; x < f->looks + f->looks_n; x++) {
        if (x == f->looks || x->slot != x[-1].slot) tail = tail_of(&r->partitions[x->slot]);
        look_told(l, x, tail);
        if (r->partitions[x->slot].error != KERR_TOPIC_AUTHORIZATION_FAILED || l->logged_read_refusal)
            continue;
        logline(LOG_WARN, l->w->conf.name,
                "not authorized to read topic %s; its unread records may expire without a warning",
                x->topic->s);
        l->logged_read_refusal = true;
    }
    if (r->rc) l->rounds = 0;
    looks_fetch_free(f);
    if (l->rounds && l->has_more && l->has_told && list_empty(&l->fetches)) looks_round(l);
    if (list_empty(&l->fetches)) looks_over(l);
}

static void looks_fetch_send(struct looks *l, int32_t node, const struct look *looks, int n)
{
    struct looks_fetch *f = xcalloc(1, sizeof *f + (size_t)n * sizeof *looks);
    f->l = l;
    struct reader_conf conf = {.node = node,
                               .bytes_max = FETCH_BYTES,
                               .partition_bytes_max = PARTITION_BYTES,
                               .timeout_ms = l->w->conf.ends_ms};
    reader_init(&f->reader, l->w->looker, conf);
    for (const struct look *x = looks; x < looks + n; x++) {
        if (x->leader != node) continue;
        if (x == looks || x->topic != x[-1].topic || x->partition != x[-1].partition)
            reader_add(&f->reader, lag_name_slice(x->topic), x->partition, x->from);
        f->looks[f->looks_n] = *x;
        f->looks[f->looks_n++].slot = f->reader.partitions_n - 1;
        lag_name_hold(x->group);
        lag_name_hold(x->topic);
    }
    list_push_back(&l->fetches, &f->link);
    reader_fetch(&f->reader, looks_fetch_done);
}

/* ---- who is looked at ---- */
static bool worth_a_look(const struct lag_partition *p, int64_t offset, int64_t end, int64_t now_ms)
{
    const struct unread *u = p->unread;
    if (u->looked_at == offset) return u->time_ms < 0 && u->markers_end && u->markers_end < end;
    if (!u->look_ms && !u->places_n) return true; /* it is older than all that is known */
    /* It has stood there since the last refresh, or is far behind. */
    bool slow = u->places_n && now_ms - u->places[u->places_n - 1].time_ms > SLOW_MS;
    return u->stands || (slow && now_ms - u->look_ms > SLOW_MS);
}
static int by_place(const void *a, const void *b)
{
    const struct look *x = a, *y = b;
    int c = x->topic == y->topic ? 0 : slice_cmp(lag_name_slice(x->topic), lag_name_slice(y->topic));
    return c ? c : (x->partition > y->partition) - (x->partition < y->partition);
}
static int by_turn(const void *a, const void *b)
{
    const struct look *x = a, *y = b;
    return x->last_ms != y->last_ms ? (x->last_ms > y->last_ms) - (x->last_ms < y->last_ms) : by_place(a, b);
}
static int by_place_and_turn(const void *a, const void *b)
{
    return by_place(a, b) ? by_place(a, b) : by_turn(a, b);
}
static int group_looks(struct looks *l, const struct lag_group *g, struct look *out, int room)
{
    int64_t now = watch_now_ms(l->w);
    int n = 0;
    for (int i = 0; i < g->topics_n; i++) {
        const struct watched_topic *t = watch_topic(l->w, lag_name_slice(g->topics[i].name));
        for (int32_t k = 0; t && n < room && k < g->topics[i].partitions_n && k < t->partitions_n; k++) {
            const struct lag_partition *p = &g->topics[i].partitions[k];
            if (!p->unread || !p->commits_n || p->gap) continue;
            int64_t offset = p->commits[p->commits_n - 1].offset;
            if (offset < t->partitions[k].start || offset >= t->partitions[k].end) continue;
            int64_t from = p->unread->looked_at == offset && !p->unread->presumed
                               ? max_i64(offset, p->unread->markers_end)
                               : offset;
            if (worth_a_look(p, offset, t->partitions[k].end, now))
                out[n++] = (struct look){g->name, g->topics[i].name,    k,    t->partitions[k].leader,
                                         offset,  t->partitions[k].end, from, p->unread->look_ms,
                                         0};
        }
    }
    return n;
}
/* A fetch names a partition once, so only the groups at one offset of it are kept. Only its first partition
 * may exceed PARTITION_BYTES, so those that have waited longest come first. */
static int looks_order(struct look *looks, int n)
{
    int kept = 0;
    qsort(looks, (size_t)n, sizeof *looks, by_place_and_turn);
    for (int i = 0; i < n; i++) {
        bool repeated = kept && by_place(&looks[kept - 1], &looks[i]) == 0;
        if (repeated && looks[kept - 1].offset != looks[i].offset) continue;
        if (repeated) looks[i].last_ms = looks[kept - 1].last_ms;
        looks[kept++] = looks[i];
    }
    qsort(looks, (size_t)kept, sizeof *looks, by_turn);
    return kept;
}

/* ---- for how long records are kept ---- */
/* Warns once, and only about a topic that a watched group reads. */
static void retention_refusal_report(struct looks *l)
{
    const struct watch *w = l->w;
    if (!l->has_refusal || l->logged_refusal) return;
    MAP_FOREACH(it, struct lag_group, g, &w->store->clusters[w->cluster].groups)
    {
        for (int i = 0; i < g->topics_n; i++) {
            struct slice name = lag_name_slice(g->topics[i].name);
            const struct lag_topic *t = lag_store_topic(w->store, w->cluster, name);
            if (!t || t->retention_ms != LAG_RETENTION_REFUSED) continue;
            logline(LOG_WARN, w->conf.name,
                    "not authorized to describe the settings of topic %.*s; its unread records may expire "
                    "without a warning",
                    (int)name.n, (const char *)name.p);
            l->logged_refusal = true;
            return;
        }
    }
}
static void retention_told(struct client_call *call, int rc)
{
    struct looks *l = call->arg;
    for (int32_t i = 0; rc == 0 && i < l->configs_resp.results_n; i++) {
        const struct kp_describe_configs_response_result *r = &l->configs_resp.results[i];
        bool deletes = false;
        int64_t ms = -1, bytes = 0;
        for (int32_t k = 0; !r->error_code && k < r->configs_n; k++) {
            char text[64];
            struct slice v = r->configs[k].value;
            snprintf(text, sizeof text, "%.*s", (int)min_size(v.n, sizeof text - 1), (const char *)v.p);
            if (slice_eq_cstr(r->configs[k].name, "retention.ms")) ms = text_leading_i64(text, -1);
            if (slice_eq_cstr(r->configs[k].name, "retention.bytes")) bytes = text_leading_i64(text, -1);
            if (slice_eq_cstr(r->configs[k].name, "cleanup.policy")) deletes = strstr(text, "delete");
        }
        bool refused = r->error_code == KERR_TOPIC_AUTHORIZATION_FAILED;
        struct watched_topic *t = watch_topic_find(l->w, r->resource_name);
        if (t)
            t->retention_due_ns = os_mono_ns(l->w->shard->os) +
                                  (!r->error_code || refused ? RETENTION_MS : SLOW_MS) * (int64_t)1000000;
        l->has_refusal |= refused;
        if (!r->error_code || refused)
            lag_store_retention(l->w->store, l->w->cluster, r->resource_name,
                                refused   ? LAG_RETENTION_REFUSED
                                : deletes ? ms
                                          : -1,
                                !refused && (!deletes || (ms < 0 && bytes < 0)), deletes && bytes >= 0);
    }
    retention_refusal_report(l);
    client_call_forget(call);
}
static void retention_ask(struct looks *l)
{
    static const struct slice keys[] = {{(const uint8_t *)"retention.ms", 12},
                                        {(const uint8_t *)"retention.bytes", 15},
                                        {(const uint8_t *)"cleanup.policy", 14}};
    struct watch *w = l->w;
    int64_t now = os_mono_ns(w->shard->os);
    if (l->configs.client) return;
    arena_fini(&l->configs_arena);
    arena_init(&l->configs_arena);
    kp_describe_configs_request_init(&l->configs_req);
    l->configs_req.resources = arena_zalloc(&l->configs_arena, TOPICS_MAX, sizeof *l->configs_req.resources);
    size_t it = 0;
    int32_t n = 0;
    for (const struct watched_topic *t; n < TOPICS_MAX && (t = watch_next_topic(w, &it));) {
        if (t->retention_due_ns > now || !lag_store_topic(w->store, w->cluster, t->name)) continue;
        struct kp_describe_configs_request_resource *r = &l->configs_req.resources[n++];
        kp_describe_configs_request_resource_init(r);
        r->resource_type = TOPIC;
        r->resource_name = arena_slice_dup(&l->configs_arena, t->name);
        r->configuration_keys = (struct slice *)keys;
        r->configuration_keys_n = NELEMS(keys);
    }
    l->configs_req.resources_n = n;
    if (n) client_send(w->looker, &l->configs);
}

/* ---- the whole ---- */
static void looks_round(struct looks *l)
{
    struct watch *w = l->w;
    const struct map *groups = &w->store->clusters[w->cluster].groups;
    struct look looks[LOOKS_MAX];
    int n = 0;
    l->rounds--;
    for (size_t seen = 0; seen < groups->n && n < LOOKS_MAX; seen++) {
        const struct lag_group *g = map_next(groups, &l->at);
        if (!g) {
            l->at = 0;
            g = map_next(groups, &l->at);
        }
        n += group_looks(l, g, looks + n, LOOKS_MAX - n);
    }
    int found = n;
    n = looks_order(looks, n);
    l->has_more = found == LOOKS_MAX || n < found;
    l->has_told = false;
    for (int32_t i = 0; i < w->nodes_n; i++) {
        int at = 0;
        while (at < n && looks[at].leader != w->nodes[i]) at++;
        if (at < n) looks_fetch_send(l, w->nodes[i], looks, n);
    }
}
void watch_looks_go(struct looks *l)
{
    if (l->w->round.gap < LAG_GAP_STALE) retention_ask(l);
    retention_refusal_report(l);
    if (!list_empty(&l->fetches)) return;
    l->rounds = ROUNDS;
    if (!l->w->conf.no_looks) looks_round(l);
    if (list_empty(&l->fetches)) looks_over(l);
}

struct looks *watch_looks_new(struct watch *w)
{
    struct looks *l = xcalloc(1, sizeof *l);
    l->w = w;
    list_init(&l->fetches);
    arena_init(&l->configs_arena);
    client_call_init(&l->configs);
    l->configs.key = KP_API_DESCRIBE_CONFIGS;
    l->configs.req = &l->configs_req;
    l->configs.resp = &l->configs_resp;
    l->configs.done = retention_told;
    l->configs.arg = l;
    return l;
}
void watch_looks_free(struct looks *l)
{
    LIST_FOREACH(it, &l->fetches) looks_fetch_free(LIST_ENTRY(it, struct looks_fetch, link));
    client_call_fini(&l->configs);
    arena_fini(&l->configs_arena);
    free(l);
}
