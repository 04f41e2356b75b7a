#include "store/store_memory.h"
#include "base/grow.h"
#include "store/backend.h"

#include <stdlib.h>

#define PAGE_ENTRIES 7 /* so few that most listings have several pages */

struct object {
    char *key;
    struct strbuf bytes;
};
struct memory_store {
    struct store store;
    struct memory_store *owner; /* the handle that has the objects, perhaps this one */
    struct object *objects; /* sorted by key */
    size_t n, cap;
    struct object duplicate; /* its key is NULL if no put is under way */
    bool duplicate_exclusive;
    store_fault_cb *fault_cb;
    void *arg;
};

/* ---- objects ---- */
static void object_clear(struct object *o)
{
    free(o->key);
    strbuf_fini(&o->bytes);
    *o = (struct object){0};
}

/* Returns the position of the first object whose key is not below this one. */
static size_t object_position(const struct memory_store *m, const char *key)
{
    size_t low = 0, high = m->n;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (strcmp(m->objects[middle].key, key) < 0) low = middle + 1;
        else high = middle;
    }
    return low;
}

static struct object *object_find(const struct memory_store *m, const char *key)
{
    size_t i = object_position(m, key);
    return i < m->n && strcmp(m->objects[i].key, key) == 0 ? &m->objects[i] : NULL;
}

static int object_put(struct memory_store *m, const char *key, struct slice bytes, bool exclusive)
{
    struct object *o = object_find(m, key);
    if (o && exclusive) return ERR_EXISTS;
    if (!o) {
        size_t i = object_position(m, key);
        m->objects = grown_z(m->objects, m->n, &m->cap, sizeof *o);
        o = &m->objects[i];
        memmove(o + 1, o, (m->n++ - i) * sizeof *o);
        *o = (struct object){.key = xstrdup(key)};
    }
    strbuf_reset(&o->bytes);
    strbuf_add_slice(&o->bytes, bytes);
    return 0;
}

/* ---- attempts ---- */
struct attempt {
    struct memory_store *store;
    enum store_fault fault;
};

/* Returns true if the request takes effect. */
static bool attempt_begin(struct attempt *a, struct store *s, const char *key)
{
    struct memory_store *m = CONTAINER_OF(s, struct memory_store, store)->owner;
    *a = (struct attempt){m, m->fault_cb ? m->fault_cb(m->arg, key) : STORE_FAULT_NONE};
    return a->fault != STORE_FAULT_REQUEST_LOST && a->fault != STORE_FAULT_REFUSED;
}

static int attempt_end(const struct attempt *a, int rc, struct strbuf *why)
{
    struct memory_store *m = a->store;
    if (m->duplicate.key)
        (void)object_put(m, m->duplicate.key, strbuf_slice(&m->duplicate.bytes), m->duplicate_exclusive);
    object_clear(&m->duplicate);
    if (a->fault == STORE_FAULT_NONE || a->fault == STORE_FAULT_DUPLICATED) return rc;
    strbuf_add_cstr(why, "an injected fault");
    return a->fault == STORE_FAULT_REFUSED ? ERR_IO : STORE_RETRY;
}

/* ---- the backend ---- */
static int memory_put(struct store *s, const char *key, struct slice bytes, bool exclusive,
                      struct strbuf *why)
{
    struct attempt a;
    int rc = attempt_begin(&a, s, key) ? object_put(a.store, key, bytes, exclusive) : 0;
    rc = attempt_end(&a, rc, why);
    if (a.fault == STORE_FAULT_DUPLICATED) {
        a.store->duplicate.key = xstrdup(key);
        strbuf_add_slice(&a.store->duplicate.bytes, bytes);
        a.store->duplicate_exclusive = exclusive;
    }
    return rc;
}

static int memory_put_stream(struct store *s, const char *key, struct store_stream *in, struct strbuf *why)
{
    struct strbuf whole = {0};
    struct slice piece;
    int rc;
    while ((rc = store_stream_next(in, &piece, why)) == 0 && piece.n) strbuf_add_slice(&whole, piece);
    if (rc == 0) rc = memory_put(s, key, strbuf_slice(&whole), false, why);
    strbuf_fini(&whole);
    return rc;
}

static int memory_get(struct store *s, const struct store_get *g, struct strbuf *out, struct strbuf *why)
{
    struct attempt a;
    const struct object *o = attempt_begin(&a, s, g->key) ? object_find(a.store, g->key) : NULL;
    int rc = 0;
    if (!o) rc = ERR_NOENT;
    else if (g->from < 0 && o->bytes.n > g->bytes) rc = ERR_MESSAGE_TOO_LARGE;
    else if (g->from < 0) strbuf_add_slice(out, strbuf_slice(&o->bytes));
    else if ((size_t)g->from > o->bytes.n || g->bytes > o->bytes.n - (size_t)g->from) rc = ERR_EOF;
    else strbuf_add(out, o->bytes.s + g->from, g->bytes);
    return attempt_end(&a, rc, why);
}

static int memory_remove(struct store *s, const char *key, struct strbuf *why)
{
    struct attempt a;
    struct object *o = attempt_begin(&a, s, key) ? object_find(a.store, key) : NULL;
    if (o) {
        object_clear(o);
        memmove(o, o + 1, (--a.store->n - (size_t)(o - a.store->objects)) * sizeof *o);
    }
    return attempt_end(&a, 0, why);
}

/* The cursor is the first key of the next page. */
static int memory_list(struct store *s, const char *prefix, struct strbuf *cursor, struct store_listing *out,
                       struct strbuf *why)
{
    struct attempt a;
    (void)attempt_begin(&a, s, prefix);
    int rc = attempt_end(&a, 0, why);
    if (rc) return rc;
    const struct memory_store *m = a.store;
    size_t first = object_position(m, cursor->n ? cursor->s : prefix);
    strbuf_reset(cursor);
    for (size_t i = first; i < m->n && !cursor->n; i++) {
        const struct object *o = &m->objects[i];
        if (strncmp(o->key, prefix, strlen(prefix)) != 0) break;
        if (i == first + PAGE_ENTRIES) strbuf_add_cstr(cursor, o->key);
        else store_listing_add(out, slice_cstr(o->key), (int64_t)o->bytes.n);
    }
    return 0;
}

static void memory_pause(int64_t ms)
{
    (void)ms;
}

static void memory_close(struct store *s)
{
    struct memory_store *m = CONTAINER_OF(s, struct memory_store, store);
    for (size_t i = 0; i < m->n; i++) object_clear(&m->objects[i]);
    object_clear(&m->duplicate);
    free(m->objects);
    free(m);
}

struct store *store_memory_open(store_fault_cb *cb, void *arg)
{
    static const struct store_backend backend = {memory_put,    memory_put_stream, memory_get,
                                                 memory_remove, memory_list,       NULL,
                                                 memory_pause,  memory_close};
    struct memory_store *m = xcalloc(1, sizeof *m);
    *m = (struct memory_store){
        .store = {.backend = &backend, .url = "memory"}, .owner = m, .fault_cb = cb, .arg = arg};
    return &m->store;
}

struct store *store_memory_share(struct os *os, struct store *memory)
{
    struct store *s = store_memory_open(NULL, NULL);
    s->os = os;
    CONTAINER_OF(s, struct memory_store, store)->owner =
        CONTAINER_OF(memory, struct memory_store, store)->owner;
    return s;
}
