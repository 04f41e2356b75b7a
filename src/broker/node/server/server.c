/* Start and stop of a broker.
 *
 *   conf -> directories -> metadata log -> image of every shard -> shards open their partitions
 *     -> listeners -> serve
 *   SIGTERM -> listeners and connections close -> partitions sync -> checkpoints -> .kafka_cleanshutdown */
#include "server/server.h"
#include "base/text.h"
#include "conf/conf_tiers.h"
#include "controller/incidents.h"
#include "metrics/gauges.h"
#include "metrics/warnings.h"
#include "mirror/mirror.h"
#include "os/abandon.h"
#include "server/guarded.h"
#include "server/ephemeral.h"
#include "server/life.h"
#include "server/listener_settings.h"
#include "server/machine.h"
#include "server/peers.h"
#include "server/probes.h"
#include "server/sandbox.h"
#include "server/scram_users.h"
#include "server/settings.h"
#include "server/storage.h"
#include "web/web.h"
#include "os/descriptors.h"
#include "base/version.h"

#include <stdio.h>
#include <stdlib.h>

#define SHARDS_MAX 64
/* Each shard syncs a journal of its own, so the threads for that must grow with the shards. Separate pools
 * also share no lock. */
#define POOL_SHARDS 2
#define POOL_THREADS 4

static void complain_lines(struct strbuf *b)
{
    char *save, *line = strtok_r(b->s ? b->s : (char[]){""}, "\n", &save);
    for (; line; line = strtok_r(NULL, "\n", &save)) server_complain(line);
}

/* Prints the errors, or the warnings if there are no errors, and frees both. */
static int conf_print(int rc, struct strbuf *errors, struct strbuf *warnings)
{
    if (rc) complain_lines(errors);
    else if (warnings->n) {
        char *save, *line = strtok_r(warnings->s, "\n", &save);
        for (; line; line = strtok_r(NULL, "\n", &save)) logline(LOG_WARN, "config", "%s", line);
    }
    strbuf_fini(errors);
    strbuf_fini(warnings);
    return rc;
}

/* unknown: gets the warnings about names that are no settings; NULL: they are logged. */
static int conf_read(struct conf *c, const char *file, char **overrides, int overrides_n,
                     struct strbuf *unknown, bool logs_version)
{
    struct strbuf errors, warnings, text;
    strbuf_init(&errors);
    strbuf_init(&warnings);
    strbuf_init(&text);
    conf_init(c);
    c->defers = true;
    int rc = 0;
    if (file) {
        rc = os_read_file(NULL, file, 16 << 20, &text);
        if (rc) strbuf_printf(&errors, "cannot read %s: %s\n", file, os_why());
        else rc = conf_load_file(c, strbuf_cstr(&text), text.n, &errors, &warnings);
    }
    for (int i = 0; i < overrides_n && rc == 0; i++) {
        struct strbuf wrong = {0};
        const char *eq = text_setting_split(overrides[i], &wrong);
        if (!eq) {
            strbuf_printf(&errors, "--override %s\n", wrong.s);
            strbuf_fini(&wrong);
            rc = ERR_INVALID_CONFIG;
            break;
        }
        struct slice name = slice_of(overrides[i], (size_t)(eq - overrides[i]));
        rc = conf_set(c, name, slice_cstr(eq + 1), CONF_LAYER_STATIC, &errors);
        conf_warn_unknown(name, &warnings);
    }
    if (rc == 0) rc = settings_resolve(NULL, c, unknown ? &warnings : NULL, &errors);
    if (rc == 0) logline_set_json(strcmp(conf_str(c, CONF_MOLDAU_LOG_FORMAT), "json") == 0);
    if (rc == 0 && logs_version) logline(LOG_INFO, "server", "%s is starting", version_text);
    if (unknown) {
        *unknown = warnings;
        strbuf_init(&warnings);
    }
    strbuf_fini(&text);
    return conf_print(rc, &errors, &warnings);
}

int server_conf_finish(struct conf *c)
{
    struct strbuf errors = {0}, warnings = {0};
    int rc = conf_finish(c, &errors);
    if (rc == 0) rc = listeners_take_jaas_file(c, &warnings, &errors);
    return conf_print(rc, &errors, &warnings);
}

int server_conf(struct conf *c, const char *file, char **overrides, int overrides_n)
{
    int rc = conf_read(c, file, overrides, overrides_n, NULL, false);
    return rc ? rc : server_conf_finish(c);
}

/* ---- metrics ---- */
struct page {
    struct gauges gauges;
    struct web_request *request;
};
static void page_made(struct gauges *g)
{
    struct page *p = CONTAINER_OF(g, struct page, gauges);
    web_reply(p->request);
    free(p);
}
static void make_page(void *arg, struct web_request *q)
{
    struct server *sv = arg;
    if (atomic_load(&sv->recovering)) { /* waiting scrapes would take the connections that probes need */
        web_probe_reply(q, "the broker is opening its partitions");
        return;
    }
    struct page *p = xcalloc(1, sizeof *p);
    q->content_type = "text/plain; version=0.0.4; charset=utf-8";
    p->request = q;
    p->gauges.text = &q->text;
    p->gauges.with_partitions = !slice_eq_cstr(slice_cstr(web_query(q, "partitions")), "false");
    p->gauges.done = page_made;
    gauges_ask(sv->shards[0].os, &p->gauges);
}
/* After the directories are known to be good, before the shards run: their loops take what is posted. */
static int start_metrics(struct server *sv, struct os *zero, struct web **out, struct strbuf *why)
{
    const struct conf *c = &sv->conf;
    struct slice host;
    int32_t port;
    uint16_t got;
    if (!conf_has(c, CONF_MOLDAU_METRICS_LISTENER)) return 0;
    int rc = conf_host_port_parse(slice_cstr(conf_str(c, CONF_MOLDAU_METRICS_LISTENER)), &host, &port);
    ASSERT(rc == 0); /* conf_finish has looked */
    char *name = xstrndup(host.p, host.n);
    const char *cluster = conf_str(c, CONF_MOLDAU_IAM_CLUSTER_ARN);
    struct web_route routes[1 + PROBES_ROUTES + MACHINE_ROUTES] = {{"GET", "/metrics", 0, make_page, sv}};
    probes_start(sv, zero, routes + 1);
    if (cluster) machine_routes(cluster, routes + 1 + PROBES_ROUTES);
    const struct web_config at = {.setting = "moldau.metrics.listener",
                                  .host = name,
                                  .port = (uint16_t)port,
                                  .routes = routes,
                                  .routes_n = cluster ? NELEMS(routes) : 1 + PROBES_ROUTES,
                                  .metrics = "/metrics"};
    rc = web_start(&at, &got, out, why);
    if (rc == 0) logline(LOG_INFO, "server", "metrics on http://%s:%u/metrics", *name ? name : "*", got);
    free(name);
    return rc;
}

static void shard_main(void *arg)
{
    struct boot *k = arg;
    struct server *sv = k->server;
    struct broker *b = k->shard->broker;
    if (k->shard->id == 0) {
        b->incidents = incidents_new(b);
        b->warnings = warnings_new(b, sv->listeners, sv->listeners_n);
        b->warnings->files_max = os_files_max();
        b->warnings->connections_max = sv->connections_max;
    }
    server_open_shard(sv, k->shard->id);
    shard_run(k->shard);
    if (k->shard->id == 0) probes_end(sv->probes);
    incidents_free(b->incidents);
    b->incidents = NULL;
    server_end_shard(k->server, k->shard->id);
}

static int shards_wanted(const struct conf *c)
{
    int64_t n = conf_i64(c, CONF_MOLDAU_SHARDS);
    if (n > SHARDS_MAX)
        logline(LOG_WARN, "server", "moldau.shards is %lld, but at most %d shards are used", (long long)n,
                SHARDS_MAX);
    return (int)min_i64(n > 0 ? n : os_cpu_count(), SHARDS_MAX);
}

int server_run(struct server *sv)
{
    struct strbuf why;
    strbuf_init(&why);
    int n = shards_wanted(&sv->conf), pools_n = (n + POOL_SHARDS - 1) / POOL_SHARDS;
    /* The signal mask and the sandbox are inherited, so they come before any thread. */
    server_prepare(sv, NULL);
    if (sandbox_enter(&sv->secure_conf, &why)) {
        server_complain(strbuf_cstr(&why));
        strbuf_fini(&why);
        return 1;
    }
    os_block_stop_signals();
    os_files_private();
    os_tune_heap();
    os_reserve_descriptors();
    struct os_pool *pools[SHARDS_MAX / POOL_SHARDS] = {os_linux_pool_new(POOL_THREADS)};
    for (int i = 1; i < pools_n; i++) pools[i] = os_linux_pool_beside(pools[0]);
    struct os *loops[SHARDS_MAX] = {0};
    for (int i = 0; i < n; i++) loops[i] = os_linux_new(pools[i / POOL_SHARDS]);
    for (int i = 0; i < n; i++) os_linux_shift_clocks(loops[i], sv->advanced_ms, sv->advanced_ms);
    sv->connections_max = os_connections_max(pools[0]);
    sv->log_files_max = os_log_files_max(pools[0]);
    if (server_open(sv, loops, n, &why)) {
        for (int i = 0; i < n && !sv->shards; i++) os_linux_free(loops[i]); /* no shard has taken them */
        while (pools_n > 0 && !sv->shards) os_linux_pool_free(pools[--pools_n]);
        server_complain(strbuf_cstr(&why));
        strbuf_fini(&why);
        return 1;
    }
    struct web *web = NULL;
    if (start_metrics(sv, loops[0], &web, &why)) {
        server_complain(strbuf_cstr(&why));
        strbuf_fini(&why);
        return 1;
    }
    strbuf_fini(&why);
    if (sv->conf.is_broker) tiers_record(&sv->tiers, loops[0], &sv->node);
    os_on_stop_signal(loops[0], &sv->stop);
    struct os_thread **threads = xcalloc((size_t)n, sizeof(struct os_thread *));
    for (int i = 1; i < n; i++) threads[i] = os_thread_start(shard_main, &sv->boots[i]);
    shard_main(&sv->boots[0]);
    for (int i = 1; i < n; i++) os_thread_join(threads[i]);
    web_stop(web);
    free(threads);
    while (pools_n > 0) os_linux_pool_free(pools[--pools_n]); /* syncs that run come to their end */
    for (int i = 0; i < n; i++) os_linux_abandon_mail(loops[i]);
    warnings_free(sv->brokers[0].warnings);
    sv->brokers[0].warnings = NULL;
    if (server_close(sv)) {
        logline(LOG_ERROR, "server", "not everything could be written; the next start will recover");
        return 1;
    }
    logline(LOG_INFO, "server", "stopped, all data synced");
    return sv->failed ? 1 : 0;
}

/* The lines by which scripts and Testcontainers recognize that Apache Kafka has started. */
static void print_kafka_lines(struct server *sv)
{
    int id = sv->node.id;
    if (sv->conf.is_broker)
        printf("[BrokerLifecycleManager id=%d] Transitioning from RECOVERY to RUNNING.\n"
               "[KafkaServer id=%d] started\n",
               id, id);
    printf("[KafkaRaftServer nodeId=%d] Kafka Server started\n", id);
    fflush(stdout);
}

static const char usage[] =
    "usage: moldau server [FILE] [--override name=value]... [OPTION]...\n"
    "Runs a broker. FILE is a server.properties; without it the broker listens on "
    "localhost:9092 and keeps its data in\n"
    "./moldau-data.\n\n"
    "  --override name=value  set a setting, overriding FILE\n"
    "  --check                start nothing: list what would differ from Apache Kafka, and exit\n"
    "                         with 1 if a setting cannot be honoured\n"
    "  --kafka-log-lines      when ready, print the lines that Apache Kafka logs at that point\n"
    "  --ephemeral            for tests: listen on a free port, print the address, exit with the\n"
    "                         parent process, and remove all data on exit\n"
    "  --brokers N            with --ephemeral: run a cluster of N brokers\n"
    "  --control              with --ephemeral: print a second line, the URL for requesting faults\n"
    "  --temp-dir DIR         with --ephemeral: keep the data under DIR instead of in memory\n";

struct options {
    char *file, *brokers, *temp_dir, **overrides;
    int overrides_n;
    bool help, check, control, ephemeral, kafka_lines;
    struct strbuf why;
};

/* Whether argv[*i] is "NAME VALUE" or "NAME=VALUE". argv ends with NULL. */
static bool option_value(struct options *o, char **argv, int *i, const char *name, const char *what,
                         char **out)
{
    size_t n = strlen(name);
    char *arg = argv[*i];
    if (strncmp(arg, name, n) != 0 || (arg[n] && arg[n] != '=')) return false;
    if (*out) fprintf(stderr, "WARNING: %s is given more than once; only its last value is used.\n", name);
    *out = arg[n] ? arg + n + 1 : argv[++*i];
    if (!*out) strbuf_printf(&o->why, "%s needs %s", name, what);
    return true;
}

/* This precedes all else: after `--override NAME VALUE`, the value would be taken for the file, and printed.
 */
static void override_check(struct options *o, const char *text)
{
    struct strbuf wrong = {0};
    if (text && !text_setting_split(text, &wrong)) strbuf_printf(&o->why, "--override %s", wrong.s);
    strbuf_fini(&wrong);
}

static void options_parse(struct options *o, int argc, char **argv)
{
    for (int i = 0; i < argc && !o->why.n && !o->help; i++) {
        if (option_value(o, argv, &i, "--brokers", "a number", &o->brokers)) continue;
        if (option_value(o, argv, &i, "--temp-dir", "a directory", &o->temp_dir)) continue;
        if (option_value(o, argv, &i, "--override", "name=value", &o->overrides[o->overrides_n]))
            override_check(o, o->overrides[o->overrides_n++]);
        else if (strcmp(argv[i], "--help") == 0 || strcmp(argv[i], "-h") == 0) o->help = true;
        else if (strcmp(argv[i], "--check") == 0) o->check = true;
        else if (strcmp(argv[i], "--control") == 0) o->control = true;
        else if (strcmp(argv[i], "--ephemeral") == 0) o->ephemeral = true;
        else if (strcmp(argv[i], "--kafka-log-lines") == 0) o->kafka_lines = true;
        else if (argv[i][0] == '-')
            strbuf_printf(&o->why, "unknown option %.*s; see moldau server --help",
                          (int)strcspn(argv[i], "="), argv[i]);
        else if (o->file)
            strbuf_add_cstr(&o->why, "only one configuration file is allowed; see moldau server --help");
        else o->file = argv[i];
    }
}

/* The broker starts without its audit log, but then loses the events. */
static void audit_inspect(const struct conf *c, bool node_is_here, const struct inspection *out)
{
    const char *path = conf_str(c, CONF_MOLDAU_AUDIT_LOG), *slash = path ? strrchr(path, '/') : NULL;
    struct os_stat s;
    if (!slash) return;
    char *folder = xstrndup(path, (size_t)(slash - path) + 1);
    if (os_stat(NULL, folder, &s) == ERR_NOENT || storage_path_is_blocked(NULL, folder))
        strbuf_printf(node_is_here ? out->problems : out->notes,
                      "%smoldau.audit.log needs the directory %s, which does not exist here\n",
                      node_is_here ? "" : "Not checked: ", folder);
    else if (os_stat(NULL, path, &s) == 0 && s.is_dir)
        strbuf_printf(out->problems, "moldau.audit.log must name a file, but %s is a directory\n", path);
    free(folder);
}

static void directories_inspect(const struct conf *c, const struct inspection *out)
{
    struct node n = {0};
    bool node_is_here = storage_inspect(NULL, c, &n, out);
    if (node_is_here && guarded_check_stored(NULL, c, &n, out->problems))
        strbuf_add_char(out->problems, '\n');
    tiers_inspect(NULL, c, &n, node_is_here, out);
    audit_inspect(c, node_is_here, out);
    storage_unlock(NULL, &n);
}

static int options_check(const struct options *o, struct conf *c)
{
    struct strbuf unknown = {0}, why = {0};
    struct conf_report r;
    if (conf_read(c, o->file, o->overrides, o->overrides_n, &unknown, false) || server_conf_finish(c)) {
        strbuf_fini(&unknown);
        return 1;
    }
    conf_report_init(&r, c);
    if (conf_store_lack(c)) strbuf_printf(&r.unsupported, "%s\n", conf_store_lack(c));
    listeners_warn(c, &unknown);
    peers_check_mechanisms(c, conf_alone(c) ? &unknown : &r.unsupported);
    peers_check_scram(NULL, c, c->voters_n ? &r.unsupported : &unknown, &unknown);
    if (access_check(c, &why) || tokens_check(c, &why) || scram_users_check(c, &why) ||
        settings_try_security(NULL, c, &unknown, &why) || settings_check_stored(NULL, c, &why))
        strbuf_printf(&r.unsupported, "%s\n", strbuf_cstr(&why));
    mirror_sources_check(NULL, c, &r.unsupported);
    directories_inspect(c, &(struct inspection){.problems = &r.unsupported, .notes = &unknown});
    printf("%s%s%s", strbuf_cstr(&r.unsupported), strbuf_cstr(&unknown), strbuf_cstr(&r.unneeded));
    if (!r.unsupported.n) puts("moldau can run with these settings.");
    int code = r.unsupported.n > 0;
    conf_report_fini(&r);
    strbuf_fini(&unknown);
    strbuf_fini(&why);
    return code;
}

#define FILES_LOW 2048 /* leaves room for about a thousand connections */

static int options_run(struct options *o)
{
    static struct server server;
    int64_t brokers = 1;
    if (!o->ephemeral && (o->brokers || o->control || o->temp_dir))
        strbuf_printf(&o->why, "%s requires --ephemeral",
                      o->brokers   ? "--brokers"
                      : o->control ? "--control"
                                   : "--temp-dir");
    else if (o->brokers && conf_int_parse(slice_cstr(o->brokers), 1, EPHEMERAL_BROKERS_MAX, &brokers))
        strbuf_printf(&o->why, "--brokers must be a number from 1 to %d", EPHEMERAL_BROKERS_MAX);
    if (o->why.n) return 1;
    logline_setup(LOG_INFO, os_write_stderr, os_boot_wall_ms);
    if (o->check) return options_check(o, &server.conf);
    if (conf_read(&server.conf, o->file, o->overrides, o->overrides_n, NULL, !o->ephemeral)) return 1;
    if (o->ephemeral) return ephemeral_run(&server.conf, (int)brokers, o->temp_dir, o->control);
    if (os_files_max() < FILES_LOW)
        logline(LOG_WARN, "server",
                "the limit of open files is only %d, and logs take up to half of it; for more than a few "
                "clients, raise it with LimitNOFILE or ulimit -n",
                os_files_max());
    if (o->kafka_lines) server.on_ready = print_kafka_lines;
    return server_conf_finish(&server.conf) ? 1 : server_run(&server);
}

int server_main(int argc, char **argv)
{
    struct options o = {.overrides = xcalloc((size_t)argc, sizeof(char *))};
    options_parse(&o, argc, argv);
    if (o.help) fputs(usage, stdout);
    int code = o.help ? 0 : o.why.n ? 1 : options_run(&o);
    if (o.why.n) server_complain(o.why.s);
    strbuf_fini(&o.why);
    free(o.overrides);
    return code;
}
