#include "server/tiers.h"
#include "base/grow.h"
#include "base/percent.h"
#include "base/url.h"
#include "conf/conf_tiers.h"
#include "controller/stored.h"
#include "server/storage.h"
#include "tier/marker.h"
#include "tiered/ledger.h"

#include <stdlib.h>
#include <strings.h>

#define LAST_STORE ".moldau-store"
#define IDENTITY_BYTES_MAX 65536
#define CATALOG_PREFIX "remote-segments-"
#define CACHE_PREFIX "remote-cache-"
#define CACHE_DIGITS 16
#define PROBE_MS 2000
#define READ_BYTES ((size_t)8 << 20) /* more than any batch of the metadata topic */

/* ---- whether the log directories refer to remote segments ---- */
struct names {
    struct arena arena;
    const char *dir;
    const char **v; /* paths */
    size_t n, cap;
};

static void names_add(struct names *x, const char *name)
{
    x->v = grown_z(x->v, x->n, &x->cap, sizeof *x->v);
    x->v[x->n++] = arena_printf(&x->arena, "%s/%s", x->dir, name);
}

static void names_fini(struct names *x)
{
    free(x->v);
    arena_fini(&x->arena);
}

static int name_order(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static int segment_file_cb(void *arg, const char *name, bool is_dir)
{
    const char *dot = strchr(name, '.');
    if (!is_dir && dot && strcmp(dot, ".log") == 0) names_add(arg, name);
    return 0;
}

static void ledger_add_file(struct os *os, const char *path, uint8_t *buffer, struct tiered_ledger *l)
{
    int fd = os_open(os, path, OS_READ);
    if (fd < 0) return;
    for (int64_t at = 0, used = 1; used; at += used) {
        ssize_t n = os_pread(os, fd, buffer, READ_BYTES, at);
        used = n > 0 ? (int64_t)tiered_ledger_add_batches(l, slice_of(buffer, (size_t)n)) : 0;
    }
    os_close(os, fd);
}

/* dir is a partition of the metadata topic. */
static bool log_has_segments(struct os *os, const char *dir)
{
    struct names files = {.dir = dir};
    struct tiered_ledger ledger = {0};
    uint8_t *buffer = xmalloc(READ_BYTES);
    bool found = false;
    if (os_list_dir(os, dir, segment_file_cb, &files) == 0 && files.n)
        qsort(files.v, files.n, sizeof *files.v, name_order);
    for (size_t i = 0; i < files.n; i++) ledger_add_file(os, files.v[i], buffer, &ledger);
    MAP_FOREACH(it, struct tiered_event, s, &ledger.segments) found |= s->state == TIERED_COPY_FINISHED;
    free(buffer);
    tiered_ledger_fini(&ledger);
    names_fini(&files);
    return found;
}

static int evidence_cb(void *arg, const char *name, bool is_dir)
{
    const char *prefix = is_dir ? TIERED_TOPIC "-" : CATALOG_PREFIX;
    if (strncmp(name, prefix, strlen(prefix)) != 0) return 0;
    const char *rest = name + strlen(prefix);
    if (!is_dir || !rest[strspn(rest, "0123456789")]) names_add(arg, name);
    return 0;
}

/* Returns a path that refers to remote segments, or NULL. Recovery reports the files that cannot be read. */
static const char *evidence_find(struct os *os, const struct node *n, struct arena *a)
{
    struct names x = {0};
    const char *found = NULL;
    for (int i = 0; i < n->dirs_n; i++) {
        x.dir = n->dirs[i].path;
        if (n->dirs[i].online) (void)!os_list_dir(os, x.dir, evidence_cb, &x);
    }
    for (size_t i = 0; i < x.n && !found; i++)
        if (strstr(strrchr(x.v[i], '/'), CATALOG_PREFIX) || log_has_segments(os, x.v[i]))
            found = arena_printf(a, "%s", x.v[i]);
    names_fini(&x);
    return found;
}

static int evidence_refuse(const char *evidence, struct strbuf *why)
{
    if (evidence) {
        strbuf_printf(why,
                      "%s refers to segments in tiered storage, but no store is configured; set "
                      "remote.log.storage.system.enable=true and moldau.remote.storage.url",
                      evidence);
        return ERR_INVALID_CONFIG;
    }
    return 0;
}

static int without_store(struct tiers_setup *t, struct os *os, const struct conf *c, const struct node *n,
                         struct strbuf *why)
{
    int rc = evidence_refuse(evidence_find(os, n, &t->arena), why);
    if (rc) return rc;
    if (conf_store_lack(c)) {
        strbuf_add_cstr(why, conf_store_lack(c));
        return ERR_INVALID_CONFIG;
    }
    if (conf_has(c, CONF_MOLDAU_REMOTE_STORAGE_URL))
        logline(LOG_WARN, "config",
                "moldau.remote.storage.url has no effect without remote.log.storage.system.enable=true");
    return 0;
}

/* ---- the store ---- */
static int place_open(struct tiers_setup *t, struct os *os, const struct conf *c, struct store **out,
                      struct strbuf *why)
{
    struct conf_store s;
    conf_store_init(&s, c, &t->arena);
    t->place = (struct tiered_place){.store = {.url = s.url,
                                               .dots = true,
                                               .marker = TIER_MARKER,
                                               .addressing = s.path_style < 0 ? STORE_BUCKET_ANYWHERE
                                                             : s.path_style   ? STORE_BUCKET_IN_PATH
                                                                              : STORE_BUCKET_IN_HOST,
                                               .endpoint = s.endpoint,
                                               .region = s.region,
                                               .key_id = s.key_id,
                                               .secret = s.secret,
                                               .encryption = s.sse,
                                               .kms_key = s.sse_kms_key,
                                               .storage_class = s.storage_class},
                                     .key_prefix = s.key_prefix,
                                     .chunk_bytes = s.chunk_bytes,
                                     .compress = s.compress};
    return store_open(os, &t->place.store, out, why);
}

/* ---- the store of the last start ---- */
static const char *store_identity(struct tiers_setup *t)
{
    const struct store_conf *s = &t->place.store;
    return s->url ? arena_printf(&t->arena, "%s\n%s\n%s\n", s->url, s->endpoint ? s->endpoint : "",
                                 t->place.key_prefix)
                  : "none\n";
}

static const char *identity_path(struct tiers_setup *t, const struct node *n)
{
    return arena_printf(&t->arena, "%s/" LAST_STORE, n->meta_dir);
}

/* Returns an empty text if no start has recorded its store. */
static const char *identity_read(struct tiers_setup *t, struct os *os, const struct node *n)
{
    struct strbuf text = {0};
    int rc = os_read_file(os, identity_path(t, n), IDENTITY_BYTES_MAX, &text);
    const char *last = rc ? "" : arena_printf(&t->arena, "%s", strbuf_cstr(&text));
    strbuf_fini(&text);
    return last;
}

/* ---- a store in a directory ---- */
/* A topic's objects lie in a folder whose name ends with its id. A mount point may hold other folders. */
static int entry_cb(void *arg, const char *name, bool is_dir)
{
    size_t n = strlen(name), id_n = UUID_TEXT_BYTES - 1;
    struct uuid id;
    *(bool *)arg |= is_dir && n > id_n + 1 && name[n - id_n - 1] == '-' &&
                    uuid_parse(slice_cstr(name + n - id_n), &id) == 0;
    return 0;
}

static void store_id_take(void *arg, bool of_node, struct slice name, struct slice value)
{
    (void)of_node;
    if (!slice_eq_cstr(name, conf_def(CONF_MOLDAU_REMOTE_STORAGE_ID)->name)) return;
    strbuf_reset(arg);
    strbuf_add_slice(arg, value);
}

/* Returns the cluster's ID of its store, as far as this node knows, or NULL. */
static const char *store_id_find(struct tiers_setup *t, struct os *os, const struct conf *c,
                                 const struct node *n)
{
    struct strbuf stored = {0};
    if (n->meta_dir) stored_broker_settings(os, slice_cstr(n->meta_dir), n->id, &stored, store_id_take);
    const char *id =
        stored.n ? arena_printf(&t->arena, "%s", stored.s) : conf_str(c, CONF_MOLDAU_REMOTE_STORAGE_ID);
    strbuf_fini(&stored);
    return id;
}

static const char *marker_path(struct tiers_setup *t, const char *root)
{
    return arena_printf(&t->arena, "%s/" TIER_MARKER, root);
}

/* Without an ID, the segments may be those of Apache Kafka or of an earlier release, and an empty mount point
 * must not become the cluster's store. */
static int directory_check(struct tiers_setup *t, struct os *os, const char *root, const char *id,
                           const struct node *n, struct strbuf *why)
{
    const char *marker = marker_path(t, root);
    struct os_stat st;
    bool has_objects = false;
    int rc = os_stat(os, marker, &st);
    bool has_marker = rc == 0;
    if (!has_marker && (rc = os_list_dir(os, root, entry_cb, &has_objects)) != 0) {
        strbuf_printf(why, "cannot use the directory %s: %s", root, os_why());
        return rc;
    }
    if (id) return tier_marker_check(os, marker, id, why);
    if (has_marker) return 0;

    const char *prefix = t->place.key_prefix, *slash = strrchr(prefix, '/');
    if (slash) /* that folder need not exist */
        (void)!os_list_dir(os, arena_printf(&t->arena, "%s/%.*s", root, (int)(slash - prefix), prefix),
                           entry_cb, &has_objects);
    const char *evidence = has_objects ? NULL : evidence_find(os, n, &t->arena);
    if (!evidence) return 0;
    strbuf_printf(why,
                  "%s is empty, but %s refers to segments in it; is its disk mounted? To go on without "
                  "them, create the file %s",
                  root, evidence, marker);
    return ERR_INVALID_CONFIG;
}

static int directory_open(struct tiers_setup *t, struct os *os, const struct conf *c, const char *root,
                          struct node *n, struct strbuf *why)
{
    n->tier_marker = marker_path(t, root);
    int rc = directory_check(t, os, root, store_id_find(t, os, c, n), n, why);
    if (rc) return rc;
    rc = tier_marker_stamp(os, n->tier_marker, &n->tier_store_id);
    if (rc == 0) rc = os_fsync_dir(os, root);
    if (rc) strbuf_printf(why, "cannot use the directory %s: %s", root, os_why());
    return rc;
}

/* Writes, reads and deletes an object, which needs exactly the permissions that tiering does. */
static int store_probe(struct tiers_setup *t, struct store *s, int32_t node_id, struct strbuf *why)
{
    const char *key = arena_printf(&t->arena, "%smoldau-probe-%d", t->place.key_prefix, node_id);
    struct strbuf bytes = {0};
    store_hurry(s, PROBE_MS);
    /* Some servers create a bucket on the first write, which would hide a misspelt name. */
    int rc = store_get(s, key, 16, &bytes, why);
    if (rc != ERR_IO && !strstr(strbuf_cstr(why), "NoSuchBucket")) {
        strbuf_reset(why);
        rc = store_put(s, key, slice_cstr("probe"), why);
    }
    strbuf_reset(&bytes);
    if (rc == 0) rc = store_get(s, key, 16, &bytes, why);
    if (rc == 0 && !slice_eq_cstr(strbuf_slice(&bytes), "probe")) {
        strbuf_printf(why, "%s does not return what was written to it; is the endpoint right?", store_url(s));
        rc = ERR_INVALID_CONFIG;
    }
    if (rc == ERR_NOENT) rc = 0; /* a node of another cluster has deleted it */
    if (rc == 0) rc = store_delete(s, key, why);
    strbuf_fini(&bytes);
    return rc;
}

/* Apache Kafka and earlier releases record no store, so any store may be the one that they ran with. */
static bool store_is_new(struct tiers_setup *t, struct os *os, const struct node *n)
{
    const char *last = identity_read(t, os, n);
    if (*last) return strcmp(last, store_identity(t)) != 0;
    struct names segments = {.dir = arena_printf(&t->arena, "%s/__cluster_metadata-0", n->meta_dir)};
    bool has_run = os_list_dir(os, segments.dir, segment_file_cb, &segments) == 0 && segments.n;
    names_fini(&segments);
    return !has_run;
}

void tiers_record(struct tiers_setup *t, struct os *os, const struct node *n)
{
    const char *path = identity_path(t, n), *now = store_identity(t);
    if (strcmp(identity_read(t, os, n), now) == 0) return;
    /* Losing "none" in a crash only makes the next start lenient, so it is not worth a sync. */
    if ((n->tiers ? os_write_file_atomic : os_write_file_over)(os, path, now, strlen(now)) == 0) return;
    logline(LOG_WARN, "tiers", "cannot write %s: %s", path, os_why());
    (void)!os_unlink(os, path);
}

/* ---- the start ---- */
/* Only a new store can stop the start, and only with a failure that does not pass. */
static int store_try(struct tiers_setup *t, struct os *os, const struct conf *c, struct node *n,
                     struct strbuf *why)
{
    struct strbuf cause = {0};
    struct store *s = NULL;
    int rc = place_open(t, os, c, &s, &cause);
    const char *url = t->place.store.url;
    bool in_s3 = url_has_scheme(url, "s3");
    char *root = rc ? NULL : url_directory(url);
    if (root) rc = directory_open(t, os, c, root, n, &cause);
    if (rc == 0) rc = store_probe(t, s, n->id, &cause);
    if (rc == 0) logline(LOG_INFO, "tiers", "remote segments are stored in %s", url);
    else if (err_passes(rc) || (in_s3 && rc == ERR_IO) || ((in_s3 || root) && !store_is_new(t, os, n))) {
        logline(LOG_ERROR, "tiers", "the store is not available, so uploads will wait: %s", cause.s);
        rc = 0;
    }
    if (rc) strbuf_printf(why, "tiered storage: %s", strbuf_cstr(&cause));
    else n->tiers = &t->place;
    free(root);
    store_close(s);
    strbuf_fini(&cause);
    return rc;
}

static int cache_find(struct tiers_setup *t, struct os *os, const struct conf *c, struct node *n,
                      struct strbuf *why)
{
    const char *dir = conf_str(c, CONF_MOLDAU_REMOTE_CACHE_DIR);
    for (int i = 0; i < n->dirs_n && !dir && !n->tier_cache_dir; i++)
        if (n->dirs[i].online) n->tier_cache_dir = n->dirs[i].path;
    if (!dir) return 0;
    const char *probe = arena_printf(&t->arena, "%s/.probe-%d", dir, n->id);
    int rc = os_mkdir_p(os, dir);
    if (rc == 0 && (rc = os_open(os, probe, OS_WRITE | OS_CREATE)) >= 0) {
        os_close(os, rc);
        rc = os_unlink(os, probe);
    }
    if (rc) strbuf_printf(why, "cannot write to %s (moldau.remote.cache.dir): %s", dir, os_why());
    else n->tier_cache_dir = arena_printf(&t->arena, "%s", dir);
    return rc;
}

static int cache_file_cb(void *arg, const char *name, bool is_dir)
{
    size_t n = strlen(CACHE_PREFIX);
    if (!is_dir && strncmp(name, CACHE_PREFIX, n) == 0 &&
        strspn(name + n, "0123456789abcdef") == CACHE_DIGITS && !name[n + CACHE_DIGITS])
        names_add(arg, name);
    return 0;
}

/* Removes the files that a crash has left. One that stays only takes up space. */
static void cache_sweep(struct os *os, const char *dir)
{
    struct names files = {.dir = dir};
    (void)!os_list_dir(os, dir, cache_file_cb, &files);
    for (size_t i = 0; i < files.n; i++) (void)!os_unlink(os, files.v[i]);
    names_fini(&files);
}

int tiers_open(struct tiers_setup *t, struct os *os, const struct conf *c, struct node *n, struct strbuf *why)
{
    if (!c->is_broker) return 0;
    if (!n->tiers && !conf_has_store(c)) return without_store(t, os, c, n, why);
    int rc = n->tiers ? 0 : store_try(t, os, c, n, why);
    if (rc == 0) rc = cache_find(t, os, c, n, why);
    if (rc == 0) cache_sweep(os, n->tier_cache_dir);
    return rc;
}

/* ---- predicting the start ---- */
static void store_inspect(struct tiers_setup *t, struct os *os, const struct conf *c, const struct node *n,
                          bool node_is_here, const struct inspection *out)
{
    struct strbuf why = {0};
    char *root = url_directory(t->place.store.url);
    int rc = root ? directory_check(t, os, root, store_id_find(t, os, c, n), n, &why) : 0;
    /* Other errors may come from the rights of whoever runs the check. */
    bool certain = rc == ERR_NOENT || rc == ERR_INVALID_CONFIG || (rc && storage_path_is_blocked(os, root));
    if (!root) strbuf_printf(out->notes, "Not checked: whether %s can be used\n", t->place.store.url);
    else if (rc && (!certain || !node_is_here))
        strbuf_printf(out->notes, "Not checked: %s, which tiered storage needs at the start; here, %s\n",
                      root, why.s);
    else if (rc && store_is_new(t, os, n)) strbuf_printf(out->problems, "tiered storage: %s\n", why.s);
    else if (rc) strbuf_printf(out->notes, "the store is not available, so uploads will wait: %s\n", why.s);
    free(root);
    strbuf_fini(&why);
}

void tiers_inspect(struct os *os, const struct conf *c, const struct node *n, bool node_is_here,
                   const struct inspection *out)
{
    struct tiers_setup t = {0};
    struct strbuf why = {0};
    struct store *s = NULL;
    const char *cache = conf_str(c, CONF_MOLDAU_REMOTE_CACHE_DIR);
    if (!c->is_broker) return;
    if (conf_has_store(c) ? place_open(&t, os, c, &s, &why)
                          : evidence_refuse(evidence_find(os, n, &t.arena), &why))
        strbuf_printf(out->problems, "%s\n", strbuf_cstr(&why));
    else if (s) store_inspect(&t, os, c, n, node_is_here, out);
    if (s && cache && storage_path_is_blocked(os, cache))
        strbuf_printf(out->problems, "cannot write to %s (moldau.remote.cache.dir): not a directory\n",
                      cache);
    store_close(s);
    strbuf_fini(&why);
    tiers_fini(&t);
}

void tiers_fini(struct tiers_setup *t)
{
    arena_fini(&t->arena);
}
