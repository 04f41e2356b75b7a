/* The bytes of each topic on the running brokers, all replicas together, and in tiered storage. A pool thread
 * asks for them while somebody looks at the topics, and hands a new list to the loop. */
#include "console/console_int.h"
#include "base/grow.h"
#include "kp/describe_log_dirs.h"

#include <stdlib.h>

#define FRESH_MS 4000

#define REMOTE_UNKNOWN (-2) /* the size of some partition is */

struct topic_size {
    const char *name;
    int64_t bytes;
    int64_t remote_bytes; /* -1: it is not tiered */
};
struct size_list {
    struct arena arena;
    struct topic_size *v; /* by name */
    size_t n, cap;
};
struct sizes {
    struct os_job job;
    struct cluster *cluster;
    bool measuring, measured;
    int64_t measured_ms; /* mono */
    struct size_list known, arriving;
};

static int size_cmp(const void *a, const void *b)
{
    return strcmp(((const struct topic_size *)a)->name, ((const struct topic_size *)b)->name);
}

static struct topic_size *size_find(struct topic_size *v, size_t n, const char *name)
{
    return n ? bsearch(&(struct topic_size){.name = name}, v, n, sizeof *v, size_cmp) : NULL;
}

static void size_list_clear(struct size_list *l)
{
    arena_fini(&l->arena);
    free(l->v);
    *l = (struct size_list){0};
}

static void dir_add(struct size_list *l, const struct kp_describe_log_dirs_response_result *dir,
                    struct arena *scratch)
{
    size_t sorted = l->n, merged = 0;
    for (int32_t i = 0; i < dir->topics_n; i++) {
        const char *name = arena_strndup(scratch, dir->topics[i].name.p, dir->topics[i].name.n);
        struct topic_size *s = size_find(l->v, sorted, name);
        if (!s) {
            l->v = grown_z(l->v, l->n, &l->cap, sizeof *l->v);
            s = &l->v[l->n++];
            *s = (struct topic_size){arena_strndup(&l->arena, name, strlen(name)), 0, -1};
        }
        for (int32_t k = 0; k < dir->topics[i].partitions_n; k++)
            s->bytes = min_i64(
                s->bytes + min_i64(max_i64(dir->topics[i].partitions[k].partition_size, 0), INT64_MAX / 4),
                INT64_MAX / 4);
    }
    if (l->n == sorted) return;
    qsort(l->v, l->n, sizeof *l->v, size_cmp);
    for (size_t i = 0; i < l->n; i++) /* a broker may list a topic once for each partition */
        if (merged && size_cmp(&l->v[merged - 1], &l->v[i]) == 0)
            l->v[merged - 1].bytes = min_i64(l->v[merged - 1].bytes + l->v[i].bytes, INT64_MAX / 4);
        else l->v[merged++] = l->v[i];
    l->n = merged;
}

/* The replicas share their remote segments, so only the leader counts. */
static void remote_add(struct size_list *l, const struct kp_describe_log_dirs_response_tiered_partition *p,
                       struct arena *scratch)
{
    struct topic_size *s = size_find(l->v, l->n, arena_strndup(scratch, p->name.p, p->name.n));
    if (!s || !p->is_leader || s->remote_bytes == REMOTE_UNKNOWN) return;
    if (p->remote_bytes < 0) s->remote_bytes = REMOTE_UNKNOWN;
    else
        s->remote_bytes =
            min_i64(max_i64(s->remote_bytes, 0) + min_i64(p->remote_bytes, INT64_MAX / 4), INT64_MAX / 4);
}

static bool broker_add(struct sizes *s, struct caller *c, int32_t id, struct strbuf *why)
{
    struct kp_describe_log_dirs_request q;
    struct kp_describe_log_dirs_response r;
    kp_describe_log_dirs_request_init(&q);
    q.topics_n = -1;
    q.with_tiers = true;
    caller_forget(c);
    if (caller_call(c, id, KP_API_DESCRIBE_LOG_DIRS, -1, &q, &r, why) || r.error_code) return false;
    for (int32_t i = 0; i < r.results_n; i++) {
        if (r.results[i].error_code) return false;
        dir_add(&s->arriving, &r.results[i], &c->arena);
    }
    for (int32_t i = 0; i < r.tiered_partitions_n; i++)
        remote_add(&s->arriving, &r.tiered_partitions[i], &c->arena);
    return true;
}

/* If a broker or a disk does not tell, all sizes are unknown. */
static void measure_run(struct os_job *j)
{
    struct sizes *s = CONTAINER_OF(j, struct sizes, job);
    struct caller c = {0};
    struct strbuf why = {0};
    struct kp_metadata_response m;
    bool whole = !caller_open(&c, &s->cluster->client, &why) && !caller_metadata(&c, NULL, 0, &m, &why);
    int32_t n = whole ? m.brokers_n : 0, *ids = xcalloc((size_t)n + 1, sizeof *ids);
    for (int32_t i = 0; i < n; i++) ids[i] = m.brokers[i].node_id;
    for (int32_t i = 0; whole && i < n; i++)
        whole = !atomic_load(&s->cluster->console->stopping) && broker_add(s, &c, ids[i], &why);
    if (!whole) size_list_clear(&s->arriving);
    free(ids);
    caller_close(&c);
    strbuf_fini(&why);
}

static void measure_done(struct os_job *j, void *owner)
{
    struct sizes *s = CONTAINER_OF(j, struct sizes, job);
    size_list_clear(&s->known);
    s->known = s->arriving;
    s->arriving = (struct size_list){0};
    s->measuring = false;
    s->measured = true;
    s->measured_ms = os_mono_ms(((struct shard *)owner)->os);
    s->cluster->console->background--;
}

bool sizes_refresh(struct sizes *s)
{
    struct console *c = s->cluster->console;
    if (!s->measuring && s->cluster->heard_ms && !cluster_trouble(s->cluster) && !atomic_load(&c->stopping) &&
        (!s->measured || os_mono_ms(c->shard.os) - s->measured_ms > FRESH_MS)) {
        s->measuring = true;
        s->job = (struct os_job){.run = measure_run, .done = measure_done};
        c->background++;
        os_submit(c->shard.os, &s->job);
    }
    return s->measuring;
}

int64_t sizes_of(const struct sizes *s, const char *topic)
{
    const struct topic_size *found = size_find(s->known.v, s->known.n, topic);
    return found ? found->bytes : -1;
}

int64_t sizes_remote_of(const struct sizes *s, const char *topic)
{
    const struct topic_size *found = size_find(s->known.v, s->known.n, topic);
    return found ? max_i64(found->remote_bytes, -1) : -1;
}

struct sizes *sizes_new(struct cluster *c)
{
    struct sizes *s = xcalloc(1, sizeof *s);
    s->cluster = c;
    return s;
}

void sizes_free(struct sizes *s)
{
    size_list_clear(&s->known);
    free(s);
}
