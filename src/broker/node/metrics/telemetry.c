#include "metrics/telemetry.h"
#include "base/grow.h"
#include "base/hash.h"

#include <stdlib.h>

#define BYTES_MAX (16 << 20) /* of all clients; bounds the page, too */
#define CLIENT_BYTES 512     /* charged for each client beyond its text */
#define KEEP_MS_MIN 60000
#define KEEP_INTERVALS 3
#define SWEEP_MS 1000

struct telemetry_client {
    struct list link;
    struct uuid id;
    struct slice principal, text;
    int32_t subscription_id;
    bool terminated;
    int64_t pushed_ms, expires_ms;
};
struct telemetry {
    struct map by_id;
    struct list clients;
    uint64_t seed;
    size_t bytes;
    int64_t swept_ms;
};

static bool telemetry_has_id(const void *client, const void *id)
{
    return uuid_eq(((const struct telemetry_client *)client)->id, *(const struct uuid *)id);
}

static size_t telemetry_charge(const struct telemetry_client *c)
{
    return CLIENT_BYTES + c->principal.n + c->text.n;
}

static void telemetry_drop(struct telemetry *t, struct telemetry_client *c)
{
    map_del(&t->by_id, hash_bytes(t->seed, &c->id, sizeof c->id), &c->id, telemetry_has_id);
    list_remove(&c->link);
    t->bytes -= telemetry_charge(c);
    slice_drop(&c->principal);
    slice_drop(&c->text);
    free(c);
}

static void telemetry_sweep(struct telemetry *t, int64_t now_ms)
{
    LIST_FOREACH(l, &t->clients)
    {
        struct telemetry_client *c = LIST_ENTRY(l, struct telemetry_client, link);
        if (c->expires_ms <= now_ms) telemetry_drop(t, c);
    }
    t->swept_ms = now_ms;
}

int16_t telemetry_store(struct broker *zero, const struct telemetry_push *push)
{
    struct telemetry *t = zero->telemetry;
    if (!t) {
        t = zero->telemetry = xcalloc(1, sizeof *t);
        t->seed = zero->hash_seed;
        map_init(&t->by_id);
        list_init(&t->clients);
    }
    int64_t now_ms = os_mono_ms(zero->shard->os);
    if (now_ms - t->swept_ms >= SWEEP_MS) telemetry_sweep(t, now_ms);
    uint64_t hash = hash_bytes(t->seed, &push->instance_id, sizeof push->instance_id);
    struct telemetry_client *c = map_get(&t->by_id, hash, &push->instance_id, telemetry_has_id);
    if (c) {
        if (c->terminated || !slice_eq_cstr(c->principal, push->principal)) return KERR_INVALID_REQUEST;
        /* After it has subscribed again, a client may push as early as half an interval. */
        bool early = now_ms - c->pushed_ms < push->interval_ms / 2;
        if (early && !push->terminating && c->subscription_id == push->subscription_id)
            return KERR_THROTTLING_QUOTA_EXCEEDED;
        telemetry_drop(t, c);
    }
    if (t->bytes + push->text.n >= BYTES_MAX) return KERR_THROTTLING_QUOTA_EXCEEDED;
    c = xmalloc(sizeof *c);
    *c = (struct telemetry_client){
        .id = push->instance_id,
        .principal = slice_own(slice_cstr(push->principal)),
        .text = slice_own(push->text),
        .subscription_id = push->subscription_id,
        .terminated = push->terminating,
        .pushed_ms = now_ms,
        .expires_ms = now_ms + max_i64(KEEP_MS_MIN,
                                       push->terminating ? 0 : (int64_t)KEEP_INTERVALS * push->interval_ms),
    };
    map_put(&t->by_id, hash, c);
    list_init(&c->link);
    list_push_back(&t->clients, &c->link);
    t->bytes += telemetry_charge(c);
    return 0;
}

/* A line without its value. */
static struct slice telemetry_series(struct slice line)
{
    while (line.p[line.n - 1] != ' ') line.n--;
    return line;
}

static int telemetry_line_cmp(const void *a, const void *b)
{
    return slice_cmp(*(const struct slice *)a, *(const struct slice *)b);
}

/* The format requires a metric's lines to be adjacent, and each series to be unique. */
void telemetry_write(struct broker *zero, struct strbuf *page)
{
    struct slice *lines = NULL;
    size_t n = 0, cap = 0;
    if (!zero->telemetry) return;
    telemetry_sweep(zero->telemetry, os_mono_ms(zero->shard->os));
    MAP_FOREACH(it, struct telemetry_client, c, &zero->telemetry->by_id)
    {
        for (const char *p = (const char *)c->text.p; *p; p += lines[n++].n) {
            lines = grown_z(lines, n, &cap, sizeof *lines);
            lines[n] = slice_of(p, strcspn(p, "\n") + 1);
        }
    }
    if (n) qsort(lines, n, sizeof *lines, telemetry_line_cmp);
    for (size_t i = 0; i < n; i++)
        if (!i || !slice_eq(telemetry_series(lines[i]), telemetry_series(lines[i - 1])))
            strbuf_add_slice(page, lines[i]);
    free(lines);
}

void telemetry_free(struct telemetry *t)
{
    if (!t) return;
    telemetry_sweep(t, INT64_MAX);
    map_fini(&t->by_id);
    free(t);
}
