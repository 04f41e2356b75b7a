/* An hour of traffic for the charts. A pool thread runs moldau top once a minute, and more often while
 * somebody looks. The samples belong to the loop. */
#include "console/console_int.h"
#include "base/hash.h"
#include "os/blocking.h"
#include "os/child.h"

#include <stdlib.h>

#define IDLE_EVERY_MS 60000
#define WATCHED_EVERY_MS 5000
#define WATCHED_FOR_MS 30000
#define KEPT_MS 3600000
#define PATIENCE_MS 30000
#define OUTPUT_BYTES_MAX (1 << 20)
#define TOPICS_MAX 100
#define TOPICS_MAX_TEXT "100"
#define BUSIEST_MAX 20
#define MEASURES 3

static const char *const measures[MEASURES] = {"records_in_per_s", "bytes_in_per_s", "bytes_out_per_s"};

struct rates {
    uint64_t of;       /* a broker's id, or the hash of a topic's name */
    float v[MEASURES]; /* negative: unknown */
};
struct sample {
    struct list link;
    int64_t at_ms;
    struct rates cluster;
    size_t brokers_n, topics_n;
    struct rates rows[]; /* the brokers, then the topics that were not idle */
};
struct traffic {
    struct os_job job;
    struct cluster *cluster;
    bool measuring;
    int64_t began_ms, watched_until_ms; /* mono */
    struct list samples;                /* the oldest first */
    json_t *last;                       /* top's newest report, or NULL */
    struct strbuf problem;              /* why there is none */
    /* ---- the thread's while it measures ---- */
    int64_t until_ms;
    json_t *report;
    struct strbuf why;
};

/* ---- measuring ---- */
static bool measure_is_over(void *arg)
{
    const struct traffic *t = arg;
    return atomic_load(&t->cluster->console->stopping) || os_now_mono_ms() > t->until_ms;
}

static void measure_run(struct os_job *j)
{
    struct traffic *t = CONTAINER_OF(j, struct traffic, job);
    const struct setup_cluster *s = t->cluster->setup;
    char *argv[] = {t->cluster->console->program,
                    "top",
                    "--output=json",
                    "--limit",
                    TOPICS_MAX_TEXT,
                    "--bootstrap-server",
                    (char *)s->bootstrap,
                    s->command_config ? "--command-config" : NULL,
                    (char *)s->command_config,
                    NULL};
    struct os_child_run r = {
        .argv = argv, .bytes_max = OUTPUT_BYTES_MAX, .give_up = measure_is_over, .arg = t};
    t->until_ms = os_now_mono_ms() + PATIENCE_MS;
    int rc = os_child_run(&r);
    t->report = rc || r.code ? NULL : json_loadb(strbuf_cstr(&r.out), r.out.n, 0, NULL);
    strbuf_reset(&t->why);
    if (!t->report) strbuf_printf(&t->why, "%.500s", r.err.n ? r.err.s : "moldau top did not finish");
    strbuf_fini(&r.out);
    strbuf_fini(&r.err);
}

static uint64_t topic_hash(const struct traffic *t, const char *name)
{
    return name ? hash_bytes(t->cluster->console->store.config.seed, name, strlen(name)) : 0;
}

static struct rates rates_of(uint64_t of, const json_t *row)
{
    struct rates r = {.of = of};
    for (int m = 0; m < MEASURES; m++) {
        const json_t *value = json_object_get(row, measures[m]);
        r.v[m] = json_is_number(value) ? (float)json_number_value(value) : -1;
    }
    return r;
}

static void sample_add(struct traffic *t, int64_t now_ms)
{
    const json_t *brokers = json_object_get(t->last, "brokers"), *topics = json_object_get(t->last, "topics");
    size_t brokers_n = json_array_size(brokers), topics_n = json_array_size(topics);
    struct sample *s = xcalloc(1, sizeof *s + (brokers_n + topics_n) * sizeof *s->rows);
    s->at_ms = now_ms;
    s->brokers_n = brokers_n;
    s->topics_n = topics_n;
    for (size_t i = 0; i < brokers_n; i++) {
        const json_t *row = json_array_get(brokers, i);
        s->rows[i] = rates_of((uint64_t)json_integer_value(json_object_get(row, "id")), row);
        for (int m = 0; m < MEASURES; m++)
            s->cluster.v[m] =
                s->cluster.v[m] < 0 || s->rows[i].v[m] < 0 ? -1 : s->cluster.v[m] + s->rows[i].v[m];
    }
    for (size_t i = 0; i < topics_n; i++) {
        const json_t *row = json_array_get(topics, i);
        s->rows[brokers_n + i] =
            rates_of(topic_hash(t, json_string_value(json_object_get(row, "topic"))), row);
    }
    list_push_back(&t->samples, &s->link);
}

static void samples_expire(struct traffic *t, int64_t before_ms)
{
    LIST_FOREACH(it, &t->samples)
    {
        struct sample *s = LIST_ENTRY(it, struct sample, link);
        if (s->at_ms >= before_ms) break;
        list_remove(it);
        free(s);
    }
}

static void measure_done(struct os_job *j, void *owner)
{
    struct traffic *t = CONTAINER_OF(j, struct traffic, job);
    int64_t now_ms = os_wall_ms(((struct shard *)owner)->os);
    t->measuring = false;
    t->cluster->console->background--;
    json_decref(t->last);
    t->last = t->report;
    strbuf_reset(&t->problem);
    strbuf_add_slice(&t->problem, strbuf_slice(&t->why));
    samples_expire(t, now_ms - KEPT_MS);
    if (t->last) sample_add(t, now_ms);
}

void traffic_upkeep(struct traffic *t)
{
    struct console *c = t->cluster->console;
    int64_t now_ms = os_mono_ms(c->shard.os);
    if (t->measuring || atomic_load(&c->stopping) ||
        now_ms - t->began_ms < (now_ms < t->watched_until_ms ? WATCHED_EVERY_MS : IDLE_EVERY_MS))
        return;
    t->measuring = true;
    t->began_ms = now_ms;
    t->job = (struct os_job){.run = measure_run, .done = measure_done};
    c->background++;
    os_submit(c->shard.os, &t->job);
}

/* ---- the charts ---- */
static const struct rates *rates_find(const struct rates *v, size_t n, uint64_t of)
{
    for (size_t i = 0; i < n; i++)
        if (v[i].of == of) return &v[i];
    return NULL;
}

/* A topic that is not listed was idle, unless the list is full. What the cluster's sum lacks, its may lack.
 */
static float topic_rate(const struct sample *s, uint64_t hash, int m)
{
    const struct rates *r = rates_find(s->rows + s->brokers_n, s->topics_n, hash);
    if (s->cluster.v[0] < 0) return -1;
    return r ? r->v[m] : s->topics_n >= TOPICS_MAX || s->cluster.v[m] < 0 ? -1 : 0;
}

static json_t *busiest(const struct traffic *t, const char *list)
{
    const json_t *all = json_object_get(t->last, list);
    json_t *first = json_is_array(all) ? json_array() : json_null();
    for (size_t i = 0; i < min_size(json_array_size(all), BUSIEST_MAX); i++)
        json_array_append(first, json_array_get(all, i));
    return first;
}

void traffic_read(struct ask *a)
{
    struct traffic *t = a->cluster->traffic;
    const char *topic = ask_text(a, "topic", NULL);
    int64_t broker = ask_number(a, "broker", -1, 0, INT32_MAX);
    if (!ask_needs(a, ROLE_SEE, topic ? topic : "")) return;
    uint64_t hash = topic_hash(t, topic);
    json_t *points = json_array();
    t->watched_until_ms = os_mono_ms(a->console->shard.os) + WATCHED_FOR_MS;
    traffic_upkeep(t);
    LIST_FOREACH(it, &t->samples)
    {
        const struct sample *s = LIST_ENTRY(it, struct sample, link);
        const struct rates *r =
            broker < 0 ? &s->cluster : rates_find(s->rows, s->brokers_n, (uint64_t)broker);
        json_t *point = json_pack("[I]", (json_int_t)s->at_ms);
        for (int m = 0; m < MEASURES; m++) {
            float rate = topic ? topic_rate(s, hash, m) : r ? r->v[m] : -1;
            json_array_append_new(point, rate < 0 ? json_null() : json_real(rate));
        }
        json_array_append_new(points, point);
    }
    ask_put(a, "{s:o, s:O?, s:o}", "points", points, "notes", json_object_get(t->last, "notes"), "problem",
            json_of_text(slice_cstr(t->problem.n ? t->problem.s : NULL)));
    ask_put(a, "{s:b}", "measuring", !t->last && !t->problem.n);
    if (!topic && broker < 0)
        ask_put(a, "{s:o, s:o, s:O?}", "topics", busiest(t, "topics"), "clients", busiest(t, "clients"),
                "brokers", json_object_get(t->last, "brokers"));
}

struct traffic *traffic_new(struct cluster *c)
{
    struct traffic *t = xcalloc(1, sizeof *t);
    t->cluster = c;
    t->began_ms = os_mono_ms(c->console->shard.os);
    list_init(&t->samples);
    return t;
}

void traffic_free(struct traffic *t)
{
    samples_expire(t, INT64_MAX);
    json_decref(t->last);
    strbuf_fini(&t->problem);
    strbuf_fini(&t->why);
    free(t);
}
