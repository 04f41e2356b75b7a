/* libmoldau (moldau/broker.h): one broker with one shard, whose whole life takes place on its own thread.
 *
 *   embedded_main: server_open -> serve -> embedded_drain -> server_close -> server_fini
 *
 * The process goes on afterwards, so every descriptor, thread and byte is given back. */
#include "moldau/broker.h"
#include "os/family.h"
#include "server/ephemeral.h"
#include "os/lookup.h"
#include "server/life.h"
#include "server/settings.h"

#include <locale.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>

#define POOL_THREADS 3
#define LOG_FILES_MAX 128 /* the host and other brokers need descriptors, too */
#define YEAR_10000_MS INT64_C(253402300800000)

struct moldau_broker {
    struct server server;
    struct os *loop;
    struct os_thread *thread;
    locale_t locale; /* C, since the host's may write numbers with a decimal comma */
    sem_t started;   /* posted when it is ready, or has failed */
    int rc;
    struct strbuf why, address, temp_dir;
};

static void await(sem_t *s)
{
    while (sem_wait(s) != 0) continue; /* interrupted by a signal */
    sem_destroy(s);
}

/* ---- on the broker's thread ---- */
static void embedded_ready_cb(struct server *sv)
{
    struct moldau_broker *b = CONTAINER_OF(sv, struct moldau_broker, server);
    const struct conf_listener *l = &sv->conf.advertised[0];
    strbuf_printf(&b->address, strchr(l->host, ':') ? "[%s]:%d" : "%s:%d", l->host, l->port);
    sem_post(&b->started);
}

/* Runs the loop until nothing refers to a request or a job any more. */
static void embedded_drain(struct shard *s)
{
    net_close_all(s->net);
    do shard_turn(s, os_mono_ns(s->os) + 1000000);
    while (!list_empty(&s->net->closing) || s->net->late_n || os_linux_busy(s->os));
}

static void embedded_main(void *arg)
{
    struct moldau_broker *b = arg;
    struct server *sv = &b->server;
    uselocale(b->locale);
    struct os_pool *pool = os_linux_pool_new(POOL_THREADS);
    b->loop = os_linux_new(pool);
    sv->log_files_max = (int)min_i64(os_log_files_max(pool), LOG_FILES_MAX);
    sv->listen_early = true;
    sv->on_ready = embedded_ready_cb;
    b->rc = server_open(sv, &b->loop, 1, &b->why);
    bool opened = b->rc == 0;
    struct shard *s = sv->shards;
    if (opened) {
        server_open_shard(sv, 0);
        shard_run(s);
    }
    for (int i = 0; i < sv->listeners_n; i++) net_unlisten(b->loop, &sv->listeners[i]);
    if (opened) {
        os_linux_pool_interrupt(pool);
        embedded_drain(s);
        server_end_shard(sv, 0);
    }
    os_linux_pool_free(pool);
    while (s && heap_first(&s->timers)) heap_cancel(&s->timers, heap_first(&s->timers));
    if (opened && server_close(sv)) b->rc = ERR_IO;
    server_fini(sv, b->loop);
    if (!opened) sem_post(&b->started);
}

struct clock_change {
    struct os_msg msg;
    struct timer after; /* fires behind the timers that the change made due */
    struct moldau_broker *broker;
    int64_t ms;
    bool advance;
    int rc;
    sem_t done;
};

static void clock_change_done(struct timer *t, struct shard *s)
{
    (void)s;
    sem_post(&CONTAINER_OF(t, struct clock_change, after)->done);
}

static void clock_change_run(struct os_msg *m, void *owner)
{
    struct clock_change *c = CONTAINER_OF(m, struct clock_change, msg);
    struct shard *s = owner;
    if (!c->advance) os_linux_shift_clocks(s->os, c->ms - os_wall_ms(s->os), 0);
    else if (c->ms > ADVANCE_MS_MAX - c->broker->server.advanced_ms) c->rc = -1;
    else {
        c->broker->server.advanced_ms += c->ms;
        os_linux_shift_clocks(s->os, c->ms, c->ms);
    }
    timer_set_ms(s, &c->after, 1);
}

/* ---- on the caller's ---- */
static int clock_change(struct moldau_broker *b, int64_t ms, bool advance)
{
    if (ms < 0 || ms >= YEAR_10000_MS) return -1;
    struct clock_change c = {.msg.run = clock_change_run,
                             .after.fire = clock_change_done,
                             .broker = b,
                             .ms = ms,
                             .advance = advance};
    sem_init(&c.done, 0, 0);
    os_post_any(b->loop, &c.msg);
    await(&c.done);
    return c.rc;
}

int moldau_broker_set_clock(struct moldau_broker *b, int64_t unix_ms)
{
    return clock_change(b, unix_ms, false);
}

int moldau_broker_advance_clock(struct moldau_broker *b, int64_t ms)
{
    return clock_change(b, ms, true);
}

static int embedded_configure(struct moldau_broker *b, const char *properties)
{
    struct conf *c = &b->server.conf;
    struct strbuf warnings = {0};
    conf_init(c);
    c->defers = true;
    int rc = conf_load_file(c, properties, strlen(properties), &b->why, &warnings);
    if (rc == 0) rc = settings_resolve(NULL, c, NULL, &b->why);
    if (rc == 0) rc = ephemeral_defaults(c, &b->temp_dir, &b->why);
    if (rc == 0) rc = conf_finish(c, &b->why);
    if (warnings.n) logline(LOG_WARN, "config", "%.*s", (int)warnings.n - 1, warnings.s);
    strbuf_fini(&warnings);
    if (rc) return rc;
    const char *unfit = !c->solo                                    ? "process.roles or controller.quorum.*"
                        : conf_i64(c, CONF_MOLDAU_SHARDS) != 1      ? "moldau.shards"
                        : conf_has(c, CONF_MOLDAU_METRICS_LISTENER) ? "moldau.metrics.listener"
                        : strcmp(conf_str(c, CONF_MOLDAU_SANDBOX), "always") == 0 ? "moldau.sandbox=always"
                                                                                  : NULL;
    if (unfit) strbuf_printf(&b->why, "%s cannot be set for a broker inside a program", unfit);
    return unfit ? ERR_INVALID_CONFIG : 0;
}

static int embedded_free(struct moldau_broker *b)
{
    if (b->thread) os_thread_join(b->thread);
    if (b->loop) os_linux_free(b->loop);
    int rc = b->rc;
    if (b->temp_dir.n && os_remove_tree(NULL, b->temp_dir.s)) rc = ERR_IO;
    conf_fini(&b->server.conf);
    strbuf_fini(&b->why);
    strbuf_fini(&b->address);
    strbuf_fini(&b->temp_dir);
    freelocale(b->locale);
    free(b);
    return rc ? -1 : 0;
}

struct moldau_broker *moldau_broker_start(const char *properties, char *error, size_t error_bytes)
{
    struct moldau_broker *b = xcalloc(1, sizeof *b);
    b->locale = newlocale(LC_ALL_MASK, "C", NULL);
    ASSERT(b->locale);
    locale_t hosts = uselocale(b->locale);
    b->rc = embedded_configure(b, properties ? properties : "");
    uselocale(hosts);
    if (b->rc == 0) {
        sem_init(&b->started, 0, 0);
        b->thread = os_thread_start_masked(embedded_main, b);
        await(&b->started);
    }
    if (b->rc == 0) return b;
    const char *why = strbuf_cstr(&b->why);
    if (error) snprintf(error, error_bytes, "%.*s", (int)strcspn(why, "\n"), why);
    (void)embedded_free(b);
    return NULL;
}

const char *moldau_broker_address(const struct moldau_broker *b)
{
    return b->address.s;
}

int moldau_broker_stop(struct moldau_broker *b)
{
    if (!b) return 0;
    os_post_any(b->loop, &b->server.stop);
    return embedded_free(b);
}

void moldau_broker_log(void (*sink)(const char *line, size_t bytes))
{
    logline_setup(LOG_WARN, sink, os_boot_wall_ms);
}
