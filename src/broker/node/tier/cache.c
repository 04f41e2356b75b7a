#include "tier/cache.h"
#include "tier/tier_int.h"

#include <stdlib.h>

#define NOTES_MAX 1024  /* entries without a file */
#define UNREAD_MS 10000 /* a download waits so long for the reader that asked for it (KAFKA-15776) */
#define CURRENT_MS 5000 /* reading ahead does not displace what was used so lately */
#define IDLE_MS 300000
#define FAILURE_KEPT_MS 1000
#define DAMAGE_KEPT_MS 5000

struct tier_cache {
    struct tiers *tiers;
    struct map entries;
    struct list lru[2]; /* of notes and of windows */
    int n[2];
    struct list closing;
    const char *dir; /* for new windows */
};

static bool is_window(const struct tier_entry *e)
{
    return e->key.kind == TIER_WINDOW;
}

static uint64_t hash_of(const struct tier_key *k)
{
    return hash_bytes((uint64_t)k->which * 4 + k->kind, k->segment.b, sizeof k->segment.b);
}

static bool has_key(const void *value, const void *key)
{
    const struct tier_key *a = &((const struct tier_entry *)value)->key, *b = key;
    return uuid_eq(a->segment, b->segment) && a->kind == b->kind && a->which == b->which &&
           a->from == b->from && a->to == b->to;
}

static int64_t age_ms(const struct tier_cache *c, int64_t ns)
{
    return (tier_now_ns(c->tiers) - ns) / 1000000;
}

/* ---- dropping ---- */
static void entry_free(struct tier_entry *e)
{
    list_remove(&e->lru);
    if (e->window.file.fd >= 0) os_close(e->window.file.os, e->window.file.fd);
    tier_job_fini(&e->job);
    tiered_manifest_free(e->outline.manifest);
    aborted_txns_fini(&e->outline.aborted);
    free(e->outline.spans);
    free(e->window.marks);
    free(e->name);
    free(e);
}

static void close_run(struct os_job *j)
{
    struct log_seg *file = &CONTAINER_OF(j, struct tier_entry, close)->window.file;
    os_close(file->os, file->fd);
    file->fd = -1;
}

static void close_done(struct os_job *j, void *owner)
{
    (void)owner;
    entry_free(CONTAINER_OF(j, struct tier_entry, close));
}

/* Closing the file frees its blocks, which may wait for the disk. */
static void drop(struct tier_cache *c, struct tier_entry *e)
{
    map_del(&c->entries, hash_of(&e->key), &e->key, has_key);
    c->n[is_window(e)]--;
    if (is_window(e)) c->tiers->counts.cache_bytes -= e->bytes;
    if (e->window.file.fd < 0) {
        entry_free(e);
        return;
    }
    list_remove(&e->lru);
    list_push_back(&c->closing, &e->lru);
    e->close = (struct os_job){.run = close_run, .done = close_done};
    os_submit(e->window.file.os, &e->close);
}

static bool is_held(const struct tier_entry *e)
{
    return e->job.busy || e->users || e->window.file.refs;
}

static bool may_displace(const struct tier_cache *c, const struct tier_entry *e, bool ahead)
{
    if (is_held(e)) return false;
    if (ahead) return e->consumed || age_ms(c, e->used_ns) >= CURRENT_MS;
    return e->read || e->ahead || age_ms(c, e->loaded_ns) >= UNREAD_MS;
}

/* A window that is larger than the whole cache may have it to itself. */
static bool has_room(const struct tier_cache *c, const struct tier_entry *e)
{
    const struct broker *b = c->tiers->b;
    if (!is_window(e)) return c->n[0] < NOTES_MAX;
    int64_t bytes_max = conf_i64(&b->conf, CONF_MOLDAU_REMOTE_CACHE_BYTES) / b->shard->n;
    if (c->n[1] == 0) return true;
    return c->n[1] < b->parts.files.open_max / 4 && c->tiers->counts.cache_bytes + e->bytes <= bytes_max;
}

static bool make_room(struct tier_cache *c, const struct tier_entry *model)
{
    LIST_FOREACH(l, &c->lru[is_window(model)])
    {
        struct tier_entry *e = LIST_ENTRY(l, struct tier_entry, lru);
        if (has_room(c, model)) break;
        if (e != model->outlined && may_displace(c, e, model->ahead)) drop(c, e);
    }
    return has_room(c, model);
}

void tier_cache_trim(struct tier_cache *c)
{
    for (size_t i = 0; i < NELEMS(c->lru); i++) LIST_FOREACH(l, &c->lru[i])
        {
            struct tier_entry *e = LIST_ENTRY(l, struct tier_entry, lru);
            if (!is_held(e) && age_ms(c, e->used_ns) >= IDLE_MS) drop(c, e);
        }
}

/* ---- finding and loading ---- */
struct tier_entry *tier_cache_find(struct tier_cache *c, const struct tier_key *key, bool ahead)
{
    struct tier_entry *e = map_get(&c->entries, hash_of(key), key, has_key);
    if (!e || ahead) return e;
    /* A failure is kept until the reader that waited for it has seen it. */
    bool outdated = !is_held(e) && e->job.rc &&
                    age_ms(c, e->loaded_ns) >= (!e->read && !e->ahead       ? UNREAD_MS
                                                : tier_is_damage(e->job.rc) ? DAMAGE_KEPT_MS
                                                                            : FAILURE_KEPT_MS);
    if (outdated) {
        drop(c, e);
        return NULL;
    }
    e->ahead = e->job.ahead = false;
    e->read = !e->job.busy;
    e->used_ns = tier_now_ns(c->tiers);
    list_remove(&e->lru);
    list_push_back(&c->lru[is_window(e)], &e->lru);
    return e;
}

/* Without moldau.remote.cache.dir, a failed disk must not stop the remote reads of the other disks. */
static void dir_replace(struct tier_cache *c, const char *failed)
{
    const struct node *n = c->tiers->b->node;
    for (int i = 0; i < n->dirs_n; i++)
        for (int k = n->dirs_n - 1; n->dirs[i].path == failed && k > 0; k--)
            if (n->dirs[(i + k) % n->dirs_n].online) c->dir = n->dirs[(i + k) % n->dirs_n].path;
}

static void loaded(struct tier_job *j)
{
    struct tier_entry *e = CONTAINER_OF(j, struct tier_entry, job);
    struct tiers *t = e->cache->tiers;
    struct part *p = parts_find(&t->b->parts, e->topic_id, e->partition);
    if (e->outlined) e->outlined->users--;
    e->outlined = NULL;
    e->used_ns = e->loaded_ns = tier_now_ns(t);
    if (e->dir_failed) dir_replace(e->cache, e->dir);
    t->counts.fetches++;
    t->counts.fetch_errors += j->rc != 0;
    if (is_window(e)) t->counts.fetch_bytes += e->window.file.size;
    if (p && !e->ahead) part_remote_arrived(p);
}

bool tier_cache_load(struct tier_cache *c, const struct tier_entry *model)
{
    struct broker *b = c->tiers->b;
    struct tier_workers *w = &c->tiers->workers;
    int64_t queued = w->lines[TIER_WORK_READ].queued_n;
    int64_t queued_max = conf_i64(&b->conf, CONF_REMOTE_LOG_READER_MAX_PENDING_TASKS);
    bool may = model->ahead ? 2 * queued < queued_max && tier_workers_have_room(w, TIER_WORK_READ)
                            : queued < queued_max;
    if (!may || !make_room(c, model)) {
        free(model->name);
        return false;
    }
    struct tier_entry *e = memcpy(xmalloc(sizeof *e), model, sizeof *e);
    e->job = (struct tier_job){.kind = TIER_WORK_READ,
                               .ahead = e->ahead,
                               .charge = is_window(e) ? e->bytes : 0,
                               .run = tier_entry_run,
                               .done = loaded};
    e->cache = c;
    e->dir = c->dir ? c->dir : b->node->tier_cache_dir;
    e->used_ns = tier_now_ns(c->tiers);
    e->window.file = (struct log_seg){.base_offset = -1,
                                      .fd = -1,
                                      .bad_pos = -1,
                                      .os = b->shard->os,
                                      .files = &b->parts.files,
                                      .cached = true};
    if (e->outlined) e->outlined->users++;
    if (is_window(e)) c->tiers->counts.cache_bytes += e->bytes;
    c->n[is_window(e)]++;
    list_push_back(&c->lru[is_window(e)], &e->lru);
    map_put(&c->entries, hash_of(&e->key), e);
    tier_job_submit(w, &e->job);
    return true;
}

/* ---- life ---- */
struct tier_cache *tier_cache_new(struct tiers *t)
{
    struct tier_cache *c = xcalloc(1, sizeof *c);
    c->tiers = t;
    map_init(&c->entries);
    list_init(&c->lru[0]);
    list_init(&c->lru[1]);
    list_init(&c->closing);
    return c;
}

void tier_cache_free(struct tier_cache *c)
{
    list_splice(&c->closing, &c->lru[0]);
    list_splice(&c->closing, &c->lru[1]);
    LIST_FOREACH(l, &c->closing) entry_free(LIST_ENTRY(l, struct tier_entry, lru));
    map_fini(&c->entries);
    free(c);
}
