#include "store/store.h"
#include "base/backoff.h"
#include "base/grow.h"
#include "base/percent.h"
#include "base/url.h"
#include "store/backend.h"

#include <stdlib.h>
#include <strings.h>

#define ATTEMPTS 8 /* over about ten seconds */
#define BACKOFF_MS_MIN 100
#define BACKOFF_MS_MAX 5000
#define PAUSE_MS_MAX 50                 /* between two checks for a cancellation */
#define PIECE_BYTES ((size_t)256 << 10) /* it stays in the processor's cache between its read and its write  \
                                         */

static int url_refuse(const char *url, const char *problem, struct strbuf *why)
{
    if (url_split(slice_cstr(url)).scheme.p && strchr(url, '@')) url_add_shown(why, url);
    else strbuf_add_cstr(why, url);
    strbuf_printf(why, ": %s", problem);
    return ERR_INVALID_CONFIG;
}

static bool class_is_offline(const char *storage_class)
{
    return storage_class &&
           (strcasecmp(storage_class, "GLACIER") == 0 || strcasecmp(storage_class, "DEEP_ARCHIVE") == 0);
}

static int backend_open(struct os *os, const struct store_conf *conf, struct store **out, struct strbuf *why)
{
    const char *url = conf->url;
    if (conf->memory) {
        *out = store_memory_share(os, conf->memory);
        return 0;
    }
    if (url_has_scheme(url, "s3")) {
        if (strchr(url, '@') && url[5 + strcspn(url + 5, ":@/")] != '/')
            return url_refuse(url, "keys do not belong in the URL; set AWS_ACCESS_KEY_ID or AWS_PROFILE",
                              why);
        if (class_is_offline(conf->storage_class))
            return url_refuse(conf->storage_class,
                              "this storage class cannot be read at once; GLACIER_IR is the coldest that can",
                              why);
        return store_s3_open(os, conf, out, why);
    }
    char *path = url_directory(url);
    bool for_s3 = conf->endpoint || conf->region || conf->encryption || conf->kms_key || conf->storage_class;
    int rc = !path || !*path ? url_refuse(url, "a store is a directory, or s3://BUCKET/PREFIX", why)
             : for_s3        ? url_refuse(url, "the settings for S3 do not apply to a directory", why)
                             : 0;
    if (rc == 0) {
        *out = store_dir_open(os, path, conf->marker);
        (*out)->url = url;
    }
    free(path);
    return rc;
}

int store_open(struct os *os, const struct store_conf *conf, struct store **out, struct strbuf *why)
{
    int rc = backend_open(os, conf, out, why);
    if (rc == 0) (*out)->dots = conf->dots;
    return rc;
}

void store_close(struct store *s)
{
    if (s) s->backend->close(s);
}

const char *store_url(const struct store *s)
{
    return s->url;
}

void store_cancel_by(struct store *s, const atomic_bool *cancelled)
{
    s->cancelled = cancelled;
}

void store_hurry(struct store *s, int64_t ms)
{
    s->hurry_ms = ms;
}

static bool is_cancelled(const struct store *s)
{
    return s->cancelled && atomic_load(s->cancelled);
}

int store_cancel_check(const struct store *s, struct strbuf *why)
{
    if (!is_cancelled(s)) return 0;
    strbuf_add_cstr(why, "the request was cancelled");
    return ERR_IO;
}

static bool key_parts_are_valid(const struct store *s, const char *key)
{
    for (const char *end; *key; key = *end ? end + 1 : end) {
        end = strchrnul(key, '/');
        bool special = end - key <= 2 && key + strspn(key, ".") == end; /* empty, "." or ".." */
        if (special || (*key == '.' && !(s->dots && *end))) return false;
    }
    return true;
}

/* Checks that a call may begin. A key may come from a stored object, and must not lead out of the store. */
static int call_check(const struct store *s, const char *key, bool is_prefix, struct strbuf *why)
{
    size_t n = strlen(key);
    bool ends_well = is_prefix ? n == 0 || key[n - 1] == '/' : n > 0 && key[n - 1] != '/';
    if (ends_well && key_parts_are_valid(s, key) && n < 1000) return store_cancel_check(s, why);
    strbuf_printf(why, "%s: '%.200s' cannot be the name of an object", s->url, key);
    return ERR_INVALID_REQUEST;
}

/* The attempts of one call. */
struct attempts {
    struct store *store;
    const char *verb, *key;
    struct strbuf cause, *why;
    int n;
};

/* Returns false if the call is cancelled meanwhile. */
static bool attempt_pause(const struct store *s, int64_t ms)
{
    for (; ms > 0 && !is_cancelled(s); ms -= PAUSE_MS_MAX) s->backend->pause(min_i64(ms, PAUSE_MS_MAX));
    return !is_cancelled(s);
}

/* Returns true if another attempt is due, after waiting. Otherwise it describes a failure in why. */
static bool attempt_again(struct attempts *a, int *rc)
{
    struct store *s = a->store;
    if (*rc == STORE_RETRY && ++a->n < ATTEMPTS && !s->hurry_ms) {
        uint16_t jitter;
        os_entropy(s->os, &jitter, sizeof jitter);
        int64_t ms = backoff_after_ms(a->n, BACKOFF_MS_MIN, BACKOFF_MS_MAX);
        if (attempt_pause(s, ms / 2 + jitter % (ms / 2))) {
            strbuf_reset(&a->cause);
            return true;
        }
    }
    bool slash = *a->key && s->url[strlen(s->url) - 1] != '/';
    if (*rc)
        strbuf_printf(a->why, "cannot %s %s%s%s: %s", a->verb, s->url, slash ? "/" : "", a->key,
                      strbuf_cstr(&a->cause));
    if (*rc == STORE_RETRY) {
        if (a->n > 1) strbuf_printf(a->why, " (%d attempts)", a->n);
        *rc = ERR_IO;
    }
    strbuf_fini(&a->cause);
    return false;
}

int store_put(struct store *s, const char *key, struct slice bytes, struct strbuf *why)
{
    struct attempts a = {.store = s, .verb = "write", .key = key, .why = why};
    int rc = call_check(s, key, false, why);
    if (rc) return rc;
    do rc = s->backend->put(s, key, bytes, false, &a.cause);
    while (attempt_again(&a, &rc));
    return rc;
}

int store_stream_next(struct store_stream *in, struct slice *piece, struct strbuf *why)
{
    size_t n = (size_t)min_i64(in->file_bytes - in->at, (int64_t)in->piece_bytes);
    int rc = store_cancel_check(in->store, why);
    *piece = (struct slice){0};
    if (rc || n == 0) return rc;
    if (!in->buffer) in->buffer = xmalloc((size_t)min_i64(in->file_bytes, (int64_t)in->piece_bytes));
    ssize_t got = os_pread(in->store->os, in->fd, in->buffer, n, in->at);
    if (got != (ssize_t)n) {
        strbuf_printf(why, "the local file cannot be read: %s", got < 0 ? os_why() : "it is too short");
        return ERR_IO;
    }
    *piece = slice_of(in->buffer, n);
    if (in->chunks) rc = in->chunks->transform(in->chunks, (size_t)in->at / in->piece_bytes, *piece, piece);
    if (rc) strbuf_add_cstr(why, err_text(rc));
    in->at += (int64_t)n;
    return rc;
}

int store_put_chunks(struct store *s, const char *key, int fd, int64_t bytes, struct store_chunks *chunks,
                     struct strbuf *why)
{
    struct attempts a = {.store = s, .verb = "write", .key = key, .why = why};
    struct store_stream in = {.store = s,
                              .fd = fd,
                              .file_bytes = bytes,
                              .chunks = chunks,
                              .piece_bytes = chunks ? chunks->chunk_bytes : PIECE_BYTES};
    int rc = call_check(s, key, false, why);
    if (rc) return rc;
    do {
        in.at = 0;
        rc = s->backend->put_stream(s, key, &in, &a.cause);
    } while (attempt_again(&a, &rc));
    free(in.buffer);
    return rc;
}

int store_put_file(struct store *s, const char *key, int fd, int64_t bytes, struct strbuf *why)
{
    return store_put_chunks(s, key, fd, bytes, NULL, why);
}

/* An earlier attempt may have succeeded although its response was lost. */
static int put_new_once(struct store *s, const char *key, struct slice bytes, struct strbuf *cause)
{
    struct strbuf there = {0};
    int rc = s->backend->put(s, key, bytes, true, cause);
    if (rc != ERR_EXISTS) return rc;
    strbuf_reset(cause);
    rc = s->backend->get(s, &(struct store_get){key, -1, bytes.n}, &there, cause);
    if (rc == ERR_MESSAGE_TOO_LARGE || (rc == 0 && !slice_eq(strbuf_slice(&there), bytes))) {
        strbuf_reset(cause);
        strbuf_add_cstr(cause, "it exists already");
        rc = ERR_EXISTS;
    }
    strbuf_fini(&there);
    return rc == ERR_NOENT ? STORE_RETRY : rc;
}

int store_put_new(struct store *s, const char *key, struct slice bytes, struct strbuf *why)
{
    struct attempts a = {.store = s, .verb = "write", .key = key, .why = why};
    int rc = call_check(s, key, false, why);
    if (rc) return rc;
    do rc = put_new_once(s, key, bytes, &a.cause);
    while (attempt_again(&a, &rc));
    return rc;
}

static int get(struct store *s, const struct store_get *g, struct strbuf *out, struct strbuf *why)
{
    struct attempts a = {.store = s, .verb = "read", .key = g->key, .why = why};
    int rc = call_check(s, g->key, false, why);
    if (rc) return rc;
    do {
        strbuf_reset(out);
        rc = s->backend->get(s, g, out, &a.cause);
        if (rc == 0 && g->from >= 0 && out->n != g->bytes) rc = ERR_EOF;
        if (rc == ERR_EOF || rc == ERR_NOENT || rc == ERR_MESSAGE_TOO_LARGE) {
            strbuf_reset(&a.cause);
            strbuf_add_cstr(&a.cause, rc == ERR_EOF     ? "it is truncated"
                                      : rc == ERR_NOENT ? "it is missing"
                                                        : "it is too large");
        }
    } while (attempt_again(&a, &rc));
    return rc;
}

int store_get(struct store *s, const char *key, size_t bytes_max, struct strbuf *out, struct strbuf *why)
{
    return get(s, &(struct store_get){key, -1, bytes_max}, out, why);
}

int store_get_range(struct store *s, const char *key, int64_t from, size_t bytes, struct strbuf *out,
                    struct strbuf *why)
{
    ASSERT(from >= 0 && bytes > 0);
    return get(s, &(struct store_get){key, from, bytes}, out, why);
}

int store_delete(struct store *s, const char *key, struct strbuf *why)
{
    struct attempts a = {.store = s, .verb = "delete", .key = key, .why = why};
    int rc = call_check(s, key, false, why);
    if (rc) return rc;
    do rc = s->backend->remove(s, key, &a.cause);
    while (attempt_again(&a, &rc));
    return rc;
}

void store_listing_add(struct store_listing *l, struct slice key, int64_t bytes)
{
    l->v = grown_z(l->v, l->n, &l->cap, sizeof *l->v);
    l->v[l->n++] = (struct store_entry){arena_strndup(&l->arena, key.p, key.n), bytes};
}

static int entry_order(const void *a, const void *b)
{
    return strcmp(((const struct store_entry *)a)->key, ((const struct store_entry *)b)->key);
}

int store_list(struct store *s, const char *prefix, struct store_listing *out, struct strbuf *why)
{
    struct strbuf cursor = {0};
    store_listing_fini(out);
    int rc = call_check(s, prefix, true, why);
    for (bool more = true; rc == 0 && more; more = cursor.n > 0) {
        struct attempts a = {.store = s, .verb = "list", .key = prefix, .why = why};
        size_t before = out->n;
        do {
            out->n = before;
            rc = s->backend->list(s, prefix, &cursor, out, &a.cause);
        } while (attempt_again(&a, &rc));
    }
    if (out->n) qsort(out->v, out->n, sizeof *out->v, entry_order);
    strbuf_fini(&cursor);
    return rc;
}

const struct store_entry *store_listing_find(const struct store_listing *l, const char *key)
{
    return l->n ? bsearch(&(struct store_entry){.key = key}, l->v, l->n, sizeof *l->v, entry_order) : NULL;
}

void store_listing_fini(struct store_listing *l)
{
    free(l->v);
    arena_fini(&l->arena);
    *l = (struct store_listing){0};
}

void store_sweep(struct store *s, const char *prefix)
{
    if (s->backend->sweep) s->backend->sweep(s, prefix);
}
