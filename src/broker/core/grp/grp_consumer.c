/* A consumer group as data: members, what they hold, what they read. Nothing here answers or writes a record.
 */
#include "grp/grp_consumer.h"
#include "base/grow.h"
#include "base/hash.h"

#include <stdlib.h>

/* ---- lists of names, in their order ---- */
static int by_slice(const void *a, const void *b)
{
    return slice_cmp(*(const struct slice *)a, *(const struct slice *)b);
}
void grp_names_free(struct slice **at, size_t *n)
{
    for (size_t i = 0; i < *n; i++) grp_disown(&(*at)[i]);
    free(*at);
    *at = NULL;
    *n = 0;
}
void grp_names_set(struct slice **at, size_t *n, const struct slice *from, int32_t from_n)
{
    size_t all = from_n > 0 ? (size_t)from_n : 0, kept = 0;
    struct slice *v = xcalloc(all + 1, sizeof *v);
    if (all) memcpy(v, from, all * sizeof *v);
    qsort(v, all, sizeof *v, by_slice);
    for (size_t i = 0; i < all; i++)
        if (!kept || !slice_eq(v[kept - 1], v[i])) v[kept++] = v[i];
    for (size_t i = 0; i < kept; i++) v[i] = grp_own(v[i].p ? v[i] : slice_cstr(""));
    grp_names_free(at, n);
    *at = v;
    *n = kept;
}
bool grp_names_equal(const struct slice *a, size_t n, const struct slice *b, size_t b_n)
{
    if (n != b_n) return false;
    for (size_t i = 0; i < n; i++)
        if (!slice_eq(a[i], b[i])) return false;
    return true;
}

/* ---- sets of partitions ---- */
static int by_tp(const void *a, const void *b)
{
    return grp_tp_cmp(a, b);
}
struct grp_tps grp_tps_of(struct grp_tp *v, size_t n)
{
    size_t kept = 0;
    qsort(v, n, sizeof *v, by_tp);
    for (size_t i = 0; i < n; i++)
        if (!kept || grp_tp_cmp(&v[kept - 1], &v[i]) != 0) v[kept++] = v[i];
    return (struct grp_tps){v, kept};
}
bool grp_tps_equal(const struct grp_tps *a, const struct grp_tps *b)
{
    if (a->n != b->n) return false;
    for (size_t i = 0; i < a->n; i++)
        if (grp_tp_cmp(&a->v[i], &b->v[i]) != 0) return false;
    return true;
}

/* ---- who owns what ---- */
static uint64_t tp_hash(const struct grp_group *g, const struct grp_tp *tp)
{
    return hash_bytes(g->seed ^ hash_u64((uint64_t)tp->partition + 1), tp->topic.b, sizeof tp->topic.b);
}
static bool owner_eq(const void *value, const void *key)
{
    return grp_tp_cmp(&((const struct grp_owner *)value)->tp, key) == 0;
}
const struct grp_reader *grp_owner_of(const struct grp_group *g, const struct grp_tp *tp)
{
    const struct grp_owner *o = map_get(&g->consumer->owners, tp_hash(g, tp), tp, owner_eq);
    return o ? o->member : NULL;
}
static void own(struct grp_group *g, struct grp_reader *m, const struct grp_tps *s)
{
    for (size_t i = 0; i < s->n; i++) {
        if (grp_owner_of(g, &s->v[i])) continue; /* records of a damaged log may say so */
        struct grp_owner *o = xcalloc(1, sizeof *o);
        *o = (struct grp_owner){s->v[i], m};
        map_put(&g->consumer->owners, tp_hash(g, &o->tp), o);
    }
}
static void disown(struct grp_group *g, const struct grp_reader *m, const struct grp_tps *s)
{
    for (size_t i = 0; i < s->n; i++)
        if (grp_owner_of(g, &s->v[i]) == m)
            free(map_del(&g->consumer->owners, tp_hash(g, &s->v[i]), &s->v[i], owner_eq));
}
void grp_reader_hold(struct grp_group *g, struct grp_reader *m, struct grp_tps assigned,
                     struct grp_tps revoking)
{
    disown(g, m, &m->assigned);
    disown(g, m, &m->revoking);
    grp_tps_free(&m->assigned);
    grp_tps_free(&m->revoking);
    m->assigned = assigned;
    m->revoking = revoking;
    own(g, m, &m->assigned);
    own(g, m, &m->revoking);
}
void grp_consumer_own_all(struct grp_group *g)
{
    LIST_FOREACH(l, &g->consumer->members)
    {
        struct grp_reader *m = LIST_ENTRY(l, struct grp_reader, in_group);
        own(g, m, &m->assigned);
        own(g, m, &m->revoking);
    }
}

/* ---- members ---- */
static uint64_t id_hash(const struct grp_group *g, struct slice id)
{
    return hash_bytes(g->seed, id.p, id.n);
}
static bool id_eq(const void *value, const void *key)
{
    return slice_eq(((const struct grp_reader *)value)->id, *(const struct slice *)key);
}
static bool instance_eq(const void *value, const void *key)
{
    return slice_eq(((const struct grp_reader *)value)->instance_id, *(const struct slice *)key);
}
struct grp_reader *grp_reader_find(const struct grp_group *g, struct slice id)
{
    return map_get(&g->consumer->by_id, id_hash(g, id), &id, id_eq);
}
struct grp_reader *grp_reader_static(const struct grp_group *g, struct slice instance_id)
{
    return map_get(&g->consumer->by_instance, id_hash(g, instance_id), &instance_id, instance_eq);
}
bool grp_consumer_is_full(const struct grp_shard *s, const struct grp_group *g, struct slice id,
                          struct slice instance_id)
{
    if (g->consumer->members_n < (size_t)s->config.consumer_size_max) return false;
    return !grp_reader_find(g, id) && !(instance_id.p && grp_reader_static(g, instance_id));
}
void grp_reader_instance(struct grp_group *g, struct grp_reader *m, struct slice instance_id)
{
    struct grp_consumer *k = g->consumer;
    if (m->instance_id.p && grp_reader_static(g, m->instance_id) == m)
        map_del(&k->by_instance, id_hash(g, m->instance_id), &m->instance_id, instance_eq);
    grp_replace(&m->instance_id, instance_id);
    if (m->instance_id.p && !grp_reader_static(g, m->instance_id))
        map_put(&k->by_instance, id_hash(g, m->instance_id), m);
}
struct grp_reader *grp_reader_new(struct grp_group *g, struct slice id, struct slice instance_id)
{
    struct grp_consumer *k = g->consumer;
    struct grp_reader *m = xcalloc(1, sizeof *m);
    m->id = grp_own(id.p ? id : slice_cstr(""));
    m->client_id = grp_own(slice_cstr(""));
    m->client_host = grp_own(slice_cstr(""));
    m->session = (struct grp_timer){.kind = GRP_TIMER_SESSION, .group = g, .owner = m};
    m->rebalance = (struct grp_timer){.kind = GRP_TIMER_REBALANCE, .group = g, .owner = m};
    list_init(&m->in_changed);
    list_push_back(&k->members, &m->in_group);
    k->members_n++;
    map_put(&k->by_id, id_hash(g, m->id), m);
    grp_reader_instance(g, m, instance_id);
    return m;
}
static void reader_free(struct grp_shard *s, struct grp_reader *m)
{
    list_remove(&m->in_changed);
    grp_timer_cancel(s, &m->session);
    grp_timer_cancel(s, &m->rebalance);
    grp_disown(&m->id);
    grp_disown(&m->client_id);
    grp_disown(&m->client_host);
    grp_disown(&m->instance_id);
    grp_disown(&m->rack_id);
    grp_disown(&m->regex);
    grp_disown(&m->assignor);
    grp_names_free(&m->topics, &m->topics_n);
    grp_tps_free(&m->assigned);
    grp_tps_free(&m->revoking);
    grp_tps_free(&m->target);
    grp_protocols_free(m->protocols, m->protocols_n);
    free(m);
}
void grp_reader_forget(struct grp_shard *s, struct grp_group *g, struct grp_reader *m)
{
    struct grp_consumer *k = g->consumer;
    disown(g, m, &m->assigned);
    disown(g, m, &m->revoking);
    map_del(&k->by_id, id_hash(g, m->id), &m->id, id_eq);
    if (m->instance_id.p && grp_reader_static(g, m->instance_id) == m)
        map_del(&k->by_instance, id_hash(g, m->instance_id), &m->instance_id, instance_eq);
    list_remove(&m->in_group);
    k->members_n--;
    reader_free(s, m);
}
void grp_reader_remove(struct grp_shard *s, struct grp_group *g, struct grp_reader *m)
{
    g->gone = grown_z(g->gone, g->gone_n, &g->gone_cap, sizeof *g->gone);
    g->gone[g->gone_n++] = (struct grp_gone){grp_own(m->id), 0};
    grp_reader_forget(s, g, m);
}

void grp_reader_rename(struct grp_group *g, struct grp_reader *m, struct slice id)
{
    struct grp_consumer *k = g->consumer;
    g->gone = grown_z(g->gone, g->gone_n, &g->gone_cap, sizeof *g->gone);
    g->gone[g->gone_n++] = (struct grp_gone){grp_own(m->id), 0};
    map_del(&k->by_id, id_hash(g, m->id), &m->id, id_eq);
    grp_replace(&m->id, id);
    map_put(&k->by_id, id_hash(g, m->id), m);
}

/* ---- regular expressions ---- */
struct grp_regex *grp_regex_find(const struct grp_group *g, struct slice text)
{
    LIST_FOREACH(l, &g->consumer->regexes) /* few, as a rule one */
    {
        struct grp_regex *x = LIST_ENTRY(l, struct grp_regex, in_group);
        if (slice_eq(x->text, text)) return x;
    }
    return NULL;
}
void grp_regex_free(struct grp_regex *x)
{
    list_remove(&x->in_group);
    grp_disown(&x->text);
    grp_names_free(&x->topics, &x->topics_n);
    free(x);
}
void grp_regex_set(struct grp_group *g, struct slice text, const struct slice *topics, int32_t n)
{
    struct grp_regex *x = grp_regex_find(g, text);
    if (!x) {
        x = xcalloc(1, sizeof *x);
        x->text = grp_own(text);
        list_push_back(&g->consumer->regexes, &x->in_group);
    }
    grp_names_set(&x->topics, &x->topics_n, topics, n);
}
void grp_regex_drop_unused(struct grp_group *g)
{
    LIST_FOREACH(l, &g->consumer->regexes)
    {
        struct grp_regex *x = LIST_ENTRY(l, struct grp_regex, in_group);
        bool used = false;
        LIST_FOREACH(k, &g->consumer->members)
        {
            struct slice regex = LIST_ENTRY(k, struct grp_reader, in_group)->regex;
            used |= regex.p && slice_eq(regex, x->text);
        }
        if (!used) grp_regex_free(x);
    }
}

/* ---- the group ---- */
struct grp_consumer *grp_consumer_new(struct grp_group *g)
{
    struct grp_consumer *k = xcalloc(1, sizeof *k);
    k->assignment_epoch = -1;
    list_init(&k->members);
    list_init(&k->regexes);
    list_init(&k->changed);
    map_init(&k->by_id);
    map_init(&k->by_instance);
    map_init(&k->owners);
    g->consumer = k;
    g->topics_known = true;
    return k;
}
void grp_consumer_free(struct grp_shard *s, struct grp_group *g)
{
    struct grp_consumer *k = g->consumer;
    if (!k) return;
    LIST_FOREACH(l, &k->members) reader_free(s, LIST_ENTRY(l, struct grp_reader, in_group));
    LIST_FOREACH(l, &k->regexes) grp_regex_free(LIST_ENTRY(l, struct grp_regex, in_group));
    MAP_FOREACH(it, struct grp_owner, o, &k->owners) free(o);
    map_fini(&k->by_id);
    map_fini(&k->by_instance);
    map_fini(&k->owners);
    free(k);
    g->consumer = NULL;
    g->topics_known = false;
    grp_names_clear(&g->topics);
}

bool grp_reads_alike(const struct grp_reader *a, const struct grp_reader *b)
{
    if (!a) return false;
    bool same_regex = a->regex.p && b->regex.p ? slice_eq(a->regex, b->regex) : a->regex.p == b->regex.p;
    return same_regex && grp_names_equal(a->topics, a->topics_n, b->topics, b->topics_n);
}
void grp_consumer_subscriptions(struct grp_group *g)
{
    const struct grp_reader *counted = NULL;
    grp_names_clear(&g->topics);
    LIST_FOREACH(l, &g->consumer->members)
    {
        const struct grp_reader *m = LIST_ENTRY(l, struct grp_reader, in_group);
        if (grp_reads_alike(counted, m)) continue;
        counted = m;
        const struct grp_regex *x = m->regex.p ? grp_regex_find(g, m->regex) : NULL;
        g->topics.stamp++;
        for (size_t i = 0; i < m->topics_n; i++) grp_names_count(&g->topics, m->topics[i]);
        for (size_t i = 0; x && i < x->topics_n; i++) grp_names_count(&g->topics, x->topics[i]);
    }
}
