/* moldau scale: keeps as many consumers running as their lag asks for, and raises alarms. */
#include "cli/tools.h"
#include "base/hash.h"
#include "base/logline.h"
#include "options/environment.h"
#include "watchers/scale_int.h"
#include "history/history.h"
#include "lag/outlook.h"
#include "monitor/watch.h"
#include "options/usage.h"
#include "watchers/scale_counts.h"
#include "scale/post.h"
#include "shard/alone.h"

#include <stdio.h>
#include <stdlib.h>

#define FILE_BYTES_MAX (1 << 20)
#define UNKNOWN_COUNT_MS 60000 /* before `min` may replace a count that is not known */
#define MISSING_TOLD_MS 60000

static struct cli_option options[] = {
    USAGE_VALUE("bootstrap-server", "the cluster: host:port,host:port", .yields_to = "replay"),
    USAGE_VALUE("command-config",
                "client properties file for TLS and authentication (docs/CLIENT-SECURITY.md)",
                .yields_to = "replay"),
    USAGE_VALUE("config", "a file with [alarm.NAME] and [scale.NAME] sections (docs/SCALE.md)"),
    USAGE_VALUE("group", "the group to scale", .repeat = CLI_ONCE),
    USAGE_VALUE("topic", "a topic to watch; may be given several times (default: all of the group's topics)",
                .repeat = CLI_EACH),
    USAGE_VALUE("min", "minimum number of consumers (default: 0)"),
    USAGE_VALUE("max",
                "maximum number of consumers (default: 100; one per partition, except in a share group)"),
    USAGE_VALUE("lag-threshold", "target lag per consumer, in records (default: 10)"),
    USAGE_VALUE("polling-interval", "seconds between checks (default: 30)"),
    USAGE_VALUE("cooldown-period", "seconds without lag before scaling down to zero (default: 300)"),
    USAGE_VALUE("signal",
                "for a shell or a launcher, who gets SIGTERM: its first process (first) or all (group)"),
    USAGE_FLAG("dry-run", "print the decisions without acting on them"),
    USAGE_VALUE("history",
                "a file for recording decisions, shared with `moldau lag --history`; --replay reads the lag "
                "from it"),
    USAGE_VALUE("replay", "print the decisions that would have been made over this many past hours"),
    USAGE_VALUE("cluster", "with --replay: the cluster's name in the history (default: local)",
                .applies_to = "replay"),
    USAGE_VALUE("state",
                "the file that remembers the counts of on-change, url and unit (default: CONFIG.state)",
                .yields_to = "replay"),
    {0},
};

struct program {
    struct alone loop;
    struct lag_store store;
    struct watch *watch;
    struct scale_conf conf;
    struct rule **rules;
    struct scaler **scalers;
    struct target **targets;
    struct counts *counts; /* NULL: no consumers run elsewhere */
    struct job {
        const char *name; /* identifies a scaler across restarts */
        bool unknown;     /* nothing is known yet of its consumers that run elsewhere */
    } * jobs;
    struct timer drained;
    struct history *history; /* NULL: decisions are only told */
    struct named_topic {
        const char *name;
        bool missing;
    } * topics; /* that the settings name, each once */
    int topics_n;
    int64_t minute_ms, missing_told_ms;
    bool begun;
};

static bool runs_elsewhere(const struct target_conf *t)
{
    return !t->argv && !t->dry;
}

static void decided(struct program *p, enum log_level level, const char *source, const char *name,
                    const char *text)
{
    logline(level, name, "%s", text);
    if (p->history)
        history_decide(p->history, &(struct history_decision){.time_ms = os_wall_ms(p->loop.shard.os),
                                                              .source = source,
                                                              .subject = name,
                                                              .text = text});
}
static void scaled(void *arg, const char *name, int32_t from, int32_t to, const char *why)
{
    struct program *p = arg;
    for (int i = 0; i < p->conf.scalers_n; i++)
        if (p->conf.scalers[i].scaler.name == name && runs_elsewhere(&p->conf.scalers[i].target))
            counts_set(p->counts, p->jobs[i].name, (struct count){to, target_most(p->targets[i])});
    char text[SCALE_TEXT_MAX];
    snprintf(text, sizeof text, "%d -> %d consumers: %s", from, to, why);
    decided(arg, LOG_INFO, "scale", name, text);
}
static void alarmed(void *arg, const char *name, enum alarm_state from, enum alarm_state to, const char *why)
{
    struct program *p = arg;
    char text[SCALE_TEXT_MAX];
    snprintf(text, sizeof text, "%s -> %s: %s", alarm_state_name(from), alarm_state_name(to), why);
    decided(p, to == ALARM_ALARM ? LOG_WARN : LOG_INFO, "alarm", name, text);
    for (int i = 0; i < p->conf.scalers_n; i++)
        if (scale_goes_by(&p->conf.scalers[i].scaler, name))
            scaler_at(p->scalers[i], os_wall_ms(p->loop.shard.os));
}

/* ---- topics that are not there (yet) ---- */
static void topic_add(struct program *p, const char *name)
{
    for (int i = 0; i < p->topics_n; i++)
        if (strcmp(p->topics[i].name, name) == 0) return;
    p->topics = xrealloc(p->topics, (size_t)(p->topics_n + 1) * sizeof *p->topics);
    p->topics[p->topics_n++] = (struct named_topic){.name = name};
}
static void topics_collect(struct program *p)
{
    for (int i = 0; i < p->conf.rules_n; i++) topic_add(p, p->conf.rules[i].topic);
    for (int i = 0; i < p->conf.scalers_n; i++)
        for (int k = 0; k < p->conf.scalers[i].scaler.topics_n; k++)
            topic_add(p, p->conf.scalers[i].scaler.topics[k]);
}
/* Without a topic there is no lag, and without lag not a word: a name that is spelled wrong would never be
 * found. */
static void topics_check(struct program *p, struct watch *w, int64_t now_ms)
{
    bool tell = now_ms - p->missing_told_ms >= MISSING_TOLD_MS;
    for (int i = 0; i < p->topics_n; i++) {
        struct named_topic *t = &p->topics[i];
        const struct lag_expected *e =
            lag_store_expected(&p->store, watch_cluster(w), LAG_TOPIC, slice_cstr(t->name));
        if (e->gap) continue;
        bool was = t->missing;
        t->missing = !watch_topic(w, slice_cstr(t->name));
        if (t->missing && (tell || !was))
            logline(LOG_WARN, "scale", "there is no topic %s: ignoring it until it is created", t->name);
        if (was && !t->missing) logline(LOG_INFO, "scale", "topic %s now exists", t->name);
    }
    if (tell) p->missing_told_ms = now_ms;
}

static void names_expect(struct program *p)
{
    int cluster = watch_cluster(p->watch);
    for (int i = 0; i < p->conf.scalers_n; i++) scaler_expect(&p->conf.scalers[i].scaler, &p->store, cluster);
    for (int i = 0; i < p->conf.rules_n; i++) {
        lag_store_expect(&p->store, cluster, LAG_GROUP, slice_cstr(p->conf.rules[i].group));
        lag_store_expect(&p->store, cluster, LAG_TOPIC, slice_cstr(p->conf.rules[i].topic));
    }
}
static bool group_is_named(const void *arg, struct slice group)
{
    const struct program *p = arg;
    return lag_store_expected(&p->store, watch_cluster(p->watch), LAG_GROUP, group) != NULL;
}

/* ---- the consumers from before a restart ---- */
static void targets_begin(struct program *p, const char *servers, const char *state)
{
    for (int i = 0; i < p->conf.scalers_n; i++) {
        const struct scale_one *c = &p->conf.scalers[i];
        const char *job =
            arena_printf(&p->conf.arena, "%s: %s at %s", c->scaler.name, c->scaler.group, servers);
        p->jobs[i].name = job;
        p->targets[i] = target_new(&p->loop.shard, &c->target);
        if (runs_elsewhere(&c->target) && !p->counts) p->counts = counts_new(&p->loop.shard, state);
        if (c->target.argv && !c->target.dry) target_adopt(p->targets[i], hash_bytes(0, job, strlen(job)));
    }
    if (!p->counts && cli_given(options, "state"))
        logline(LOG_WARN, "scale", "--state is not used: no scaler acts through on-change, url or unit");
}
static void count_resume(struct program *p, int at, int64_t now_ms)
{
    struct count count;
    if (counts_get(p->counts, p->jobs[at].name, &count)) {
        logline(LOG_INFO, p->conf.scalers[at].scaler.name, "resuming from %d consumers", count.wanted);
        scaler_resume(p->scalers[at], count.wanted, count.most, now_ms);
    } else {
        p->jobs[at].unknown = true;
        scaler_wait(p->scalers[at], now_ms + UNKNOWN_COUNT_MS);
    }
}
static void count_guess(struct program *p, int at, int cluster, int64_t now_ms)
{
    const struct scaler_conf *c = &p->conf.scalers[at].scaler;
    const struct lag_expected *e = lag_store_expected(&p->store, cluster, LAG_GROUP, slice_cstr(c->group));
    if (e->gap) return;

    p->jobs[at].unknown = false;
    int32_t n = (int32_t)min_i64(e->members_n, c->most);
    if (scaler_guess(p->scalers[at], n, now_ms))
        logline(LOG_INFO, c->name, "assuming %d consumers, by the number of the group's members", n);
}

static const struct rule *rule_of(const struct program *p, const struct rule_conf *c)
{
    return c ? p->rules[c - p->conf.rules] : NULL;
}
static void begin(struct program *p, int64_t now_ms)
{
    struct shard *s = &p->loop.shard;
    int cluster = watch_cluster(p->watch);
    p->begun = true;
    for (int i = 0; i < p->conf.rules_n; i++)
        p->rules[i] = rule_new(s, &p->conf.rules[i], &p->store, cluster, now_ms, alarmed, p);
    for (int i = 0; i < p->conf.scalers_n; i++) {
        const struct scaler_conf *c = &p->conf.scalers[i].scaler;
        p->scalers[i] = scaler_new(s, c, &p->store, cluster, p->targets[i], rule_of(p, c->up),
                                   rule_of(p, c->down), now_ms, scaled, p);
        if (runs_elsewhere(&p->conf.scalers[i].target)) count_resume(p, i, now_ms);
    }
}
static void refreshed(void *arg, struct watch *w, int64_t now_ms)
{
    struct program *p = arg;
    topics_check(p, w, now_ms);
    if (watch_ready(w) && now_ms - p->minute_ms >= 60000) {
        p->minute_ms = now_ms;
        outlook_minute(&p->store, now_ms);
    }
}
/* Decisions begin after the first round, even if it has failed. */
static void looked(void *arg, struct watch *w, int64_t now_ms)
{
    struct program *p = arg;
    if (!p->begun) begin(p, now_ms);
    for (int i = 0; i < p->conf.scalers_n; i++)
        if (p->jobs[i].unknown) count_guess(p, i, watch_cluster(w), now_ms);
}

/* ---- the end: consumers finish what they do ---- */
static void drained(struct timer *t, struct shard *s)
{
    struct program *p = CONTAINER_OF(t, struct program, drained);
    bool all = true;
    for (int i = 0; i < p->conf.scalers_n; i++)
        if (p->targets[i]) all &= target_stop(p->targets[i]);
    all &= !post_under_way() && !counts_busy(p->counts) && !(p->history && history_busy(p->history));
    if (all) s->stopping = true;
    else timer_set_ms(s, t, 100);
}
static void stop(struct os_msg *m, void *owner)
{
    struct shard *s = owner;
    struct program *p = CONTAINER_OF(CONTAINER_OF(s, struct alone, shard), struct program, loop);
    (void)m;
    p->begun = true;
    for (int i = 0; i < p->conf.scalers_n; i++) p->jobs[i].unknown = false;
    for (int i = 0; i < p->conf.rules_n; i++)
        if (p->rules[i]) rule_free(p->rules[i]);
    for (int i = 0; i < p->conf.scalers_n; i++)
        if (p->scalers[i]) scaler_free(p->scalers[i]);
    drained(&p->drained, s);
}
/* Work is never killed: who does not want to wait hears what goes on without us. */
static void leave(struct os_msg *m, void *owner)
{
    struct shard *s = owner;
    struct program *p = CONTAINER_OF(CONTAINER_OF(s, struct alone, shard), struct program, loop);
    struct strbuf pids;
    (void)m;
    strbuf_init(&pids);
    for (int i = 0; i < p->conf.scalers_n; i++)
        if (p->targets[i]) target_processes(p->targets[i], &pids);
    if (pids.n)
        logline(LOG_WARN, "scale", "exiting without waiting; still running: process %s", strbuf_cstr(&pids));
    os_exit(1);
}

/* ---- what was asked for ---- */
/* The command line overrides a file. */
static void options_apply(struct scale_one *s)
{
    struct scaler_conf *c = &s->scaler;
    c->least = (int32_t)tool_number(options, "min", c->least, 0, 10000);
    c->most = (int32_t)tool_number(options, "max", c->most, 1, 10000);
    c->keda.lag_threshold = tool_number(options, "lag-threshold", c->keda.lag_threshold, 1, INT32_MAX);
    if (cli_given(options, "lag-threshold")) c->target_lag = (double)c->keda.lag_threshold;
    if (cli_given(options, "polling-interval"))
        c->poll_ms = tool_number(options, "polling-interval", 0, 1, 86400) * 1000;
    if (cli_given(options, "cooldown-period"))
        c->cooldown_ms = tool_number(options, "cooldown-period", 0, 0, 86400) * 1000;
    const char *signal = cli_value(options, "signal");
    if (signal && strcmp(signal, "first") != 0 && strcmp(signal, "group") != 0)
        tool_usage_error("--signal must be first or group.");
    if (signal) s->target.signal = strcmp(signal, "first") == 0 ? OS_SIGNAL_FIRST : OS_SIGNAL_GROUP;
    s->target.dry |= cli_given(options, "dry-run");
    if (c->most < c->least) tool_usage_error("--max must be at least --min.");
}
static void read_file(struct program *p, const char *path, char **argv)
{
    struct strbuf text, why;
    strbuf_init(&text);
    strbuf_init(&why);
    if (os_read_file(NULL, path, FILE_BYTES_MAX, &text))
        tool_usage_error("%s cannot be read: %s", path, os_why());
    if (scale_conf_read(&p->conf, path, strbuf_slice(&text), &why)) tool_usage_error("%s", strbuf_cstr(&why));
    strbuf_fini(&text);
    strbuf_fini(&why);

    if (cli_given(options, "group") || cli_given(options, "topic") || (argv && *argv))
        tool_usage_error("With --config, set the group, the topics and the consumer command in %s.", path);
    for (int i = 0; i < p->conf.scalers_n; i++) {
        struct scale_one *s = &p->conf.scalers[i];
        if (s->task.identity || s->task.no_identity || s->task.port_variable)
            tool_usage_error("%s:%d: identity and port-variable are only for services", path, s->line);
        options_apply(s);
    }
    static const char *const of_scalers[] = {
        "min", "max", "lag-threshold", "polling-interval", "cooldown-period", "signal"};
    for (size_t i = 0; !p->conf.scalers_n && i < NELEMS(of_scalers); i++)
        cli_ignore(options, of_scalers[i], "on a file without a scaler");
    for (int i = 0; cli_given(options, "dry-run") && i < p->conf.rules_n; i++) {
        memset(p->conf.rules[i].on, 0, sizeof p->conf.rules[i].on);
        p->conf.rules[i].url = NULL;
    }
}
static void read_options(struct program *p, char **argv)
{
    struct scale_one *s = xcalloc(1, sizeof *s);
    scale_conf_defaults(s, "scale");
    arena_init(&p->conf.arena);
    s->scaler.group = cli_value(options, "group");
    const struct cli_option *topics = cli_each(options, "topic");
    s->scaler.topics = topics->values;
    s->scaler.topics_n = topics->n;
    options_apply(s);
    s->target.argv = argv;
    if (!s->scaler.group) tool_usage_error("Specify a --group to scale, or a --config file.");
    if ((!argv || !*argv) && !s->target.dry)
        tool_usage_error(
            "Specify the consumer command after --, such as -- moldau app consumer, or use --dry-run.");
    p->conf.scalers = s;
    p->conf.scalers_n = 1;
}

int scale_main(int argc, char **argv)
{
    static struct program p; /* the loop's messages lead here */
    struct strbuf why;
    struct os_msg stopped = {.run = stop}, left = {.run = leave};
    int options_n = 0;
    while (options_n < argc && strcmp(argv[options_n], "--") != 0) options_n++;
    char **program = options_n < argc ? argv + options_n + 1 : NULL;
    cli_parse(options_n, argv,
              "usage: moldau scale --bootstrap-server HOST:PORT --group GROUP [OPTION]... -- PROGRAM "
              "[ARGUMENT]...\n"
              "       moldau scale --config FILE\n"
              "Keeps as many consumers running as the group's lag requires.",
              options, NULL, NULL);
    const char *path = cli_value(options, "config"), *history = cli_value(options, "history"),
               *cluster = cli_value(options, "cluster");
    if (path) read_file(&p, path, program);
    else read_options(&p, program);
    if (!history) history = p.conf.history;
    strbuf_init(&why);
    if (history && history_check(NULL, history, &why)) tool_usage_error("%s", strbuf_cstr(&why));
    if (cli_given(options, "replay")) {
        if (!history) tool_usage_error("--replay needs --history FILE, written by `moldau lag --history`.");
        return scale_replay(&p.conf, history, cluster ? cluster : "local",
                            tool_number(options, "replay", 24, 1, 24 * 366));
    }
    for (int i = 0; i < p.conf.scalers_n; i++)
        if (target_check(&p.conf.scalers[i].target, p.conf.scalers[i].scaler.name, &why))
            tool_usage_error("%s.", strbuf_cstr(&why));
    if (!p.conf.servers) environment_accept();
    const char *servers = cli_value(options, "bootstrap-server");
    if (!servers) servers = p.conf.servers;
    if (!servers) tool_usage_error("--bootstrap-server is missing.");
    struct client_security *security = tool_security(cli_value(options, "command-config"));
    if (history) os_make_private(history);
    logline_setup(LOG_INFO, os_write_stderr, os_boot_wall_ms);
    os_block_stop_signals();
    alone_init(&p.loop);
    struct lag_store_config store = {.intervals = 10};
    os_entropy(p.loop.shard.os, &store.seed, sizeof store.seed);
    lag_store_init(&p.store, &store);
    p.rules = xcalloc((size_t)p.conf.rules_n + 1, sizeof(struct rule *));
    p.scalers = xcalloc((size_t)p.conf.scalers_n + 1, sizeof(struct scaler *));
    p.targets = xcalloc((size_t)p.conf.scalers_n + 1, sizeof(struct target *));
    p.jobs = xcalloc((size_t)p.conf.scalers_n + 1, sizeof *p.jobs);
    p.drained.fire = drained;
    topics_collect(&p);
    if (history)
        p.history = history_new(p.loop.shard.os, &(struct history_conf){.path = history,
                                                                        .minutes_s = 86400,
                                                                        .tens_s = 14 * 86400,
                                                                        .hours_s = 366 * 86400});
    int64_t poll = 10000;
    for (int i = 0; i < p.conf.scalers_n; i++) poll = min_i64(poll, p.conf.scalers[i].scaler.poll_ms);
    struct watch_conf w = {
        .name = "scale",
        .client = {.bootstrap = servers, .client_id = "moldau-scale", .security = security},
        .ends_ms = poll,
        .wants = group_is_named,
        .wants_arg = &p};
    struct watch_events events = {.refreshed = refreshed, .looked = looked, .arg = &p};
    bool posts = false;
    for (int i = 0; i < p.conf.rules_n; i++) posts |= p.conf.rules[i].url != NULL;
    for (int i = 0; i < p.conf.scalers_n; i++) posts |= p.conf.scalers[i].target.url != NULL;
    int rc = posts ? post_setup(&why) : 0;
    if (rc == 0) rc = watch_new(&p.loop.shard, &p.store, &w, &events, &p.watch, &why);
    if (rc == 0) {
        const char *state = cli_value(options, "state");
        targets_begin(&p, servers, state || !path ? state : arena_printf(&p.conf.arena, "%s.state", path));
        names_expect(&p);
        os_on_stop_signals(p.loop.shard.os, &stopped, &left);
        cli_check_used();
        shard_run(&p.loop.shard);
        watch_free(p.watch);
    } else fprintf(stderr, "moldau scale: %s\n", strbuf_cstr(&why));
    for (int i = 0; i < p.conf.scalers_n; i++)
        if (p.targets[i]) {
            if (target_has_processes(p.targets[i])) rc = ERR_BUSY;
            target_free(p.targets[i]);
        }
    free(p.topics);
    counts_free(p.counts);
    lag_store_fini(&p.store);
    if (p.history) history_free(p.history);
    alone_fini(&p.loop);
    client_security_free(security);
    strbuf_fini(&why);
    return rc ? 1 : 0;
}
