/* Keys that expire are shared by all threads, since each connection and each request to S3 needs one.
 *
 * Invariants
 * 1. A key is handed out until its successor has arrived, it has expired, or a server has called it expired.
 * 2. While a key is usable, its source gets one request at a time, and at most one a second. */
#include "aws/aws_ask.h"
#include "base/backoff.h"
#include "os/blocking.h"

#include <pthread.h>
#include <stdlib.h>

#define EARLY_MS 300000 /* a key is renewed so long before it expires, or halfway if it is short-lived */
#define AGAIN_MS 30000  /* after a renewal that has failed */
#define PAUSE_MS 1000
#define ATTEMPTS 3
#define BACKOFF_MS 100
#define RETRIES_MS_MAX 3000

struct entry {
    char *name;
    struct aws_key key;
    int64_t requested_ms, renew_ms;
};

static struct {
    pthread_mutex_t lock;
    struct entry v[32];
    size_t next;
} cache = {.lock = PTHREAD_MUTEX_INITIALIZER};

static char *entry_name(const struct aws_wish *w)
{
    const char *parts[] = {w->profile, w->role_arn, w->role_session,      w->role_external_id,
                           w->key_id,  w->secret,   aws_profile_default()};
    struct strbuf name = {0};
    /* A mirror's login chooses these, and must not be able to spell the name of the broker's own entry. */
    for (size_t i = 0; i < NELEMS(parts); i++)
        strbuf_printf(&name, "%zu:%s", parts[i] ? strlen(parts[i]) + 1 : 0, parts[i] ? parts[i] : "");
    return name.s;
}

static void name_free(char *name)
{
    if (name) explicit_bzero(name, strlen(name));
    free(name);
}

static struct entry *entry_find(const char *name)
{
    for (struct entry *e = cache.v; e < cache.v + NELEMS(cache.v); e++)
        if (e->name && strcmp(e->name, name) == 0) return e;
    return NULL;
}

static struct aws_key key_copy(const struct aws_key *k)
{
    return (struct aws_key){.id = xstrdup(k->id),
                            .secret = xstrdup(k->secret),
                            .token = k->token ? xstrdup(k->token) : NULL,
                            .expires_ms = k->expires_ms};
}

static void renewal_schedule(struct entry *e, int64_t now_ms, int64_t in_ms)
{
    e->requested_ms = now_ms;
    e->renew_ms = now_ms + max_i64(in_ms, PAUSE_MS);
}

/* Copies the last key, if there is one. Returns true if the caller is to look for a new one. */
static bool cache_get(const char *name, struct aws_key *out)
{
    pthread_mutex_lock(&cache.lock);
    int64_t now_ms = os_now_wall_ms();
    struct entry *e = entry_find(name);
    bool due = !e || now_ms >= e->renew_ms;
    if (e) *out = key_copy(&e->key);
    if (e && due && e->key.expires_ms > now_ms)
        renewal_schedule(e, now_ms, min_i64(AGAIN_MS, (e->key.expires_ms - now_ms) / 2));
    pthread_mutex_unlock(&cache.lock);
    return due;
}

/* A key that does not expire only removes its predecessor: its file may change at any time. */
static void cache_put(const char *name, const struct aws_key *k)
{
    pthread_mutex_lock(&cache.lock);
    struct entry *e = entry_find(name);
    if (!e && k->expires_ms) e = &cache.v[cache.next++ % NELEMS(cache.v)];
    if (e) {
        aws_credentials_fini(&e->key);
        name_free(e->name);
        e->name = NULL;
    }
    if (k->expires_ms) {
        int64_t now_ms = os_now_wall_ms(), life_ms = max_i64(k->expires_ms, now_ms) - now_ms;
        *e = (struct entry){.name = xstrdup(name), .key = key_copy(k)};
        renewal_schedule(e, now_ms, max_i64(life_ms - EARLY_MS, life_ms / 2));
    }
    pthread_mutex_unlock(&cache.lock);
}

void aws_credentials_refused(const struct aws_key *k, bool expired)
{
    pthread_mutex_lock(&cache.lock);
    for (struct entry *e = cache.v; e < cache.v + NELEMS(cache.v); e++) {
        if (!e->name || strcmp(e->key.id, k->id) != 0) continue;
        if (expired) e->key.expires_ms = 1;
        e->renew_ms = min_i64(e->renew_ms, expired ? 0 : e->requested_ms + PAUSE_MS);
    }
    pthread_mutex_unlock(&cache.lock);
}

static int chain_retry(struct os *os, const struct aws_wish *w, int attempts, struct aws_key *out,
                       struct strbuf *why)
{
    int64_t until_ms = os_now_mono_ms() + RETRIES_MS_MAX;
    for (int64_t pause_ms = BACKOFF_MS;; pause_ms = backoff_next_ms(pause_ms, BACKOFF_MS, RETRIES_MS_MAX)) {
        int rc = aws_chain_search(os, w, out, why);
        if (rc) aws_credentials_fini(out);
        if (rc != AWS_PASSING || --attempts == 0 || os_now_mono_ms() > until_ms) return rc;
        strbuf_reset(why);
        os_sleep_ms(pause_ms);
    }
}

int aws_credentials_find(struct os *os, const struct aws_wish *w, struct aws_key *out, struct strbuf *why)
{
    struct aws_key next = {0};
    struct strbuf cause = {0};
    char *name = entry_name(w);
    *out = (struct aws_key){0};
    bool due = cache_get(name, out);
    int rc = due ? chain_retry(os, w, w->once ? 1 : ATTEMPTS, &next, &cause) : 0;
    if (due && rc == 0) {
        cache_put(name, &next);
        aws_credentials_fini(out);
        *out = next;
    }
    if (rc == ERR_NOENT) rc = out->id ? AWS_PASSING : ERR_INVALID_CONFIG; /* a source was there before */
    if (out->expires_ms > os_now_wall_ms()) rc = 0;
    if (rc) {
        aws_credentials_fini(out);
        strbuf_add_slice(why, strbuf_slice(&cause));
    }
    strbuf_fini(&cause);
    name_free(name);
    return rc;
}
