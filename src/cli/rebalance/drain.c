/* moldau drain: cordons a broker or one of its log directories (KIP-1066), and moves all replicas off it. */
#include "rebalance/rebalance_int.h"
#include "connections/hidden_topics.h"
#include "cli/commands.h"
#include "kp/describe_configs.h"
#include "kp/describe_log_dirs.h"
#include "kp/describe_quorum.h"
#include "options/values.h"
#include "os/blocking.h"

#include <stdio.h>

#define CORDONED_LOG_DIRS "cordoned.log.dirs"
#define CORDON_WAIT_MS 10000
#define HEARTBEAT_MS 2000 /* Kafka's default */
#define CHECK_MS 200

struct drain {
    struct job job;
    int32_t id;
    char name[12];
    const char *dir;           /* NULL: the whole broker */
    const char *what;          /* "broker 3", or "/data of broker 3" */
    int32_t broker, dir_index; /* in the latest survey */
    bool cordoned;
    bool has_begun;
};

static int drain_find(struct drain *d)
{
    const struct survey *s = &d->job.survey;
    d->broker = survey_broker(s, d->id);
    if (d->broker < 0) {
        int rc = job_fail(&d->job, "there is no broker %d; the brokers are", d->id);
        for (int32_t b = 0; b < s->cluster.brokers_n; b++)
            strbuf_printf(&d->job.admin->why, "%s %d", b ? "," : "", s->cluster.brokers[b].id);
        return rc;
    }
    if (!d->dir) return 0;
    if (!s->brokers[d->broker].live)
        return job_fail(&d->job, "broker %d is down, so its log directories are unknown", d->id);
    d->dir_index = survey_dir(s, d->broker, slice_cstr(d->dir));
    if (d->dir_index >= 0) return 0;
    int rc = job_fail(&d->job, "broker %d has no log directory %s; it has", d->id, d->dir);
    for (int32_t i = 0; i < s->cluster.brokers[d->broker].dirs_n; i++)
        strbuf_printf(&d->job.admin->why, "%s %.*s", i ? "," : "", TEXT(s->brokers[d->broker].paths[i]));
    return rc;
}

static int drain_prepare(struct job *j)
{
    struct drain *d = CONTAINER_OF(j, struct drain, job);
    /* Older clusters name a broker that is down only as a replica, and so do all for an unregistered one. */
    if (d->has_begun && !d->dir && (d->broker = survey_broker(&j->survey, d->id)) < 0) return 0;
    int rc = drain_find(d);
    if (rc) return rc;
    struct balance_broker *b = &j->survey.cluster.brokers[d->broker];
    if (!d->dir) {
        b->state = BALANCE_LEAVING;
        return 0;
    }
    if (b->dirs[d->dir_index].state == BALANCE_DOWN)
        return job_fail(j, "%s is offline, so nothing can be copied from it", d->what);
    b->dirs[d->dir_index].state = BALANCE_LEAVING;
    for (int32_t i = 0; i < b->dirs_n; i++)
        if (b->dirs[i].state == BALANCE_OPEN) return 0;
    return job_fail(j, "broker %d has no other log directory that takes replicas; drain the whole broker",
                    d->id);
}

/* ---- the cordon ---- */
/* *out is "" if the broker does not have the setting. */
static int setting_get(struct drain *d, const char *name, const char **out)
{
    struct admin *a = d->job.admin;
    struct slice key = slice_cstr(name);
    struct kp_describe_configs_request_resource broker = {ADMIN_BROKER, slice_cstr(d->name), &key, 1};
    struct kp_describe_configs_request q = {.resources = &broker, .resources_n = 1};
    struct kp_describe_configs_response r;
    *out = "";
    strbuf_reset(&a->why);
    int rc = caller_call(&a->c, d->id, KP_API_DESCRIBE_CONFIGS, -1, &q, &r, &a->why);
    if (rc == 0 && r.results_n && r.results[0].error_code)
        rc = admin_fail_code(a, r.results[0].error_code, r.results[0].error_message);
    if (rc == 0 && r.results_n && r.results[0].configs_n && r.results[0].configs[0].value.n)
        *out = arena_printf(&a->c.arena, "%.*s", TEXT(r.results[0].configs[0].value));
    return admin_context(a, rc, "cannot describe the settings of broker %d", d->id);
}

/* The broker's cordoned directories as they should be. */
static const char *cordon_value(struct drain *d, bool on)
{
    const struct survey *s = &d->job.survey;
    const struct balance_broker *b = &s->cluster.brokers[d->broker];
    const char *value = "";
    if (!d->dir) return on ? "*" : "";
    for (int32_t i = 0; i < b->dirs_n; i++)
        if (i == d->dir_index ? on : b->dirs[i].state == BALANCE_CORDONED)
            value = arena_printf(&d->job.admin->c.arena, "%s%s%.*s", value, *value ? "," : "",
                                 TEXT(s->brokers[d->broker].paths[i]));
    return value;
}

/* Sets *shown if the broker comes to describe its directories as cordoned, or as not cordoned. */
static int cordon_put(struct drain *d, bool on, bool *shown)
{
    struct admin *a = d->job.admin;
    const char *value = cordon_value(d, on);
    const struct admin_setting setting = {CORDONED_LOG_DIRS, *value ? value : NULL};
    int rc = admin_configure(a, ADMIN_BROKER, slice_cstr(d->name), d->id, &setting, 1);
    if (rc) return admin_context(a, rc, "cannot change " CORDONED_LOG_DIRS " of broker %d", d->id);
    for (int64_t until = os_now_mono_ms() + CORDON_WAIT_MS;; os_sleep_ms(CHECK_MS / 4)) {
        struct kp_describe_log_dirs_response r;
        if ((rc = survey_log_dirs(a, d->id, &r)) != 0) return rc;
        *shown = true;
        for (const struct kp_describe_log_dirs_response_result *x = r.results; x < r.results + r.results_n;
             x++)
            if (!x->error_code && (!d->dir || slice_eq_cstr(x->log_dir, d->dir)))
                *shown &= x->is_cordoned == on;
        if (*shown || os_now_mono_ms() >= until) return 0;
    }
}

/* A change of the cordon reaches the controller in a heartbeat. */
static int64_t cordon_delay_ms(struct drain *d)
{
    const char *interval = "";
    int64_t interval_ms = HEARTBEAT_MS;
    if (setting_get(d, "broker.heartbeat.interval.ms", &interval) == 0)
        (void)parse_i64(interval, &interval_ms);
    return min_i64(interval_ms, CORDON_WAIT_MS) + CHECK_MS;
}

/* Returns in *settled_ms when the controller has heard of the cordon. */
static int drain_cordon(struct drain *d, int64_t *settled_ms)
{
    const struct survey_broker *b = &d->job.survey.brokers[d->broker];
    int rc = b->knows_cordons ? cordon_put(d, true, &d->cordoned) : 0;
    *settled_ms = 0;
    if (rc == ERR_INVALID_CONFIG || rc == ERR_INVALID_REQUEST || rc == ERR_UNSUPPORTED_VERSION) {
        job_say(&d->job, "Warning: %s.", strbuf_cstr(&d->job.admin->why));
        rc = 0;
    }
    if (rc) return rc;
    if (!d->cordoned) {
        if (b->registered)
            job_say(&d->job,
                    "Warning: %s cannot be cordoned, because %s. New topics may get replicas on it until it "
                    "is removed.",
                    d->what, b->live ? "this cluster has no cordons" : "it is down");
        return 0;
    }
    job_say(&d->job, "Cordoned %s: it gets no new replicas.", d->what);
    *settled_ms = os_now_mono_ms() + cordon_delay_ms(d);
    return 0;
}

static int drain_undo(struct drain *d)
{
    bool lifted = true;
    int rc = survey_take(d->job.admin, &d->job.survey);
    if (rc || (rc = drain_find(d)) != 0) return rc;
    const struct survey_broker *b = &d->job.survey.brokers[d->broker];
    if (!b->live) return job_fail(&d->job, "broker %d is down; start it first", d->id);
    if (b->knows_cordons && (rc = cordon_put(d, false, &lifted)) != 0) return rc;
    if (!lifted)
        return job_fail(&d->job,
                        "%s is still cordoned; remove " CORDONED_LOG_DIRS " from its configuration file",
                        d->what);
    const struct balance_broker *before = &d->job.survey.cluster.brokers[d->broker];
    bool was_cordoned = false;
    for (int32_t i = 0; i < before->dirs_n; i++) was_cordoned |= before->dirs[i].state == BALANCE_CORDONED;
    if (was_cordoned) os_sleep_ms(cordon_delay_ms(d));
    job_say(&d->job, "Lifted the cordon of %s. `moldau balance` gives it replicas again.", d->what);
    d->job.execute = true;
    return 0;
}

/* ---- draining ---- */
static bool drain_is_voter(struct drain *d)
{
    struct kp_describe_quorum_response r;
    if (admin_quorum(d->job.admin, &r)) return false;
    const struct kp_describe_quorum_response_partition_data *p = r.topics[0].partitions;
    for (int32_t i = 0; i < p->current_voters_n; i++)
        if (p->current_voters[i].replica_id == d->id) return true;
    return false;
}

/* A broker that is down cannot list its replicas, so any hidden replica may have a copy there. */
static int32_t drain_hidden(const struct drain *d)
{
    const struct survey *s = &d->job.survey;
    int32_t n = 0;
    if (d->dir) return s->brokers[d->broker].hidden[d->dir_index];
    for (int32_t b = 0; b < s->cluster.brokers_n; b++)
        if (d->broker < 0 || b == d->broker || !s->brokers[d->broker].live) n += s->brokers[b].hidden_n;
    return n;
}

/* Nobody lists a hidden partition whose only replicas are on brokers that are down. */
static int drain_check_absent(struct drain *d)
{
    struct job *j = &d->job;
    bool hidden;
    if (d->broker >= 0 && j->survey.brokers[d->broker].live) return 0;
    int rc = hidden_topics_probe(j->admin, &hidden);
    if (rc == 0 && !hidden) return 0;
    return job_fail(j, "%s is down, and may have replicas of topics that you may not describe%s", d->what,
                    rc ? ": the ACLs cannot be listed" : "");
}

/* A broker does not list a replica whose files it cannot use, so that one may be in any directory. Returns a
 * sentence about such replicas, or NULL. */
static const char *drain_unlisted(const struct drain *d)
{
    const struct balance_cluster *c = &d->job.survey.cluster;
    const struct balance_partition *last = NULL;
    int32_t n = 0;
    for (const struct balance_partition *p = c->partitions; d->dir && p < c->partitions + c->partitions_n;
         p++) {
        const struct balance_replica *r = balance_find(p->replicas, p->replicas_n, d->broker);
        if (!r || r->dir >= 0) continue;
        last = p;
        n++;
    }
    if (!last) return NULL;
    return arena_printf(
        &d->job.admin->c.arena,
        "broker %d does not say where it keeps %d replica%s, including %.*s-%d, so %s may not be "
        "empty; see `moldau doctor`",
        d->id, n, n == 1 ? "" : "s", TEXT(last->topic), last->index, d->dir);
}

/* Says how to remove the directory. Only the broker's machine knows whether two paths share a disk. */
static void drain_conclude_dir(struct drain *d)
{
    const char *set = "", *dirs = "";
    bool has_log =
        admin_quorum(d->job.admin, &(struct kp_describe_quorum_response){0}) != ERR_UNSUPPORTED_VERSION;
    int rc = setting_get(d, "metadata.log.dir", &set);
    if (rc == 0 && !*set) rc = setting_get(d, "log.dirs", &dirs);
    if (rc == 0 && !*set && !*dirs) (void)setting_get(d, "log.dir", &dirs);
    const char *path = *set ? set : arena_strndup(&d->job.admin->c.arena, dirs, strcspn(dirs, ","));
    bool is_here = strcmp(path, d->dir) == 0;
    /* The log is in another log directory if the broker describes one under that name. */
    if (!has_log || (!is_here && survey_dir(&d->job.survey, d->broker, slice_cstr(path)) >= 0))
        job_say(&d->job,
                "%s has no replicas. Remove it from log.dirs, restart the broker, and run `moldau drain "
                "--broker %d --undo`.",
                d->what, d->id);
    else
        job_say(
            &d->job,
            "%s has no replicas, but the metadata log is in %s. %s the broker, copy __cluster_metadata-0 and "
            "meta.properties from there to a new directory, and name that in metadata.log.dir. Then "
            "remove %s from log.dirs, restart the broker, and run `moldau drain --broker %d --undo`.",
            d->what, *path ? path : "metadata.log.dir, or else the first of log.dirs",
            is_here ? "Stop" : "If that is on the same disk, stop", d->dir, d->id);
}

static void drain_conclude(struct drain *d)
{
    struct job *j = &d->job;
    if (d->dir) drain_conclude_dir(d);
    else if (d->broker < 0)
        job_say(j, "Broker %d has no replicas, and the cluster does not list it any more.", d->id);
    else if (!j->survey.brokers[d->broker].registered)
        job_say(j, "Broker %d has no replicas, and is not registered any more.", d->id);
    else if (admin_quorum(j->admin, &(struct kp_describe_quorum_response){0}) == ERR_UNSUPPORTED_VERSION)
        job_say(j, "Broker %d has no replicas and can be stopped.", d->id); /* ZooKeeper forgets it */
    else
        job_say(j,
                "Broker %d has no replicas and can be removed: stop it, and run `moldau cluster unregister "
                "--id %d`.",
                d->id, d->id);
    if (!d->dir && drain_is_voter(d))
        job_say(j,
                "Node %d is also a controller. Replace or remove it with `moldau metadata-quorum` before you "
                "stop it. A static quorum must be made dynamic first.",
                d->id);
}

static int drain_execute(struct drain *d)
{
    struct job *j = &d->job;
    int64_t settled_ms;
    int32_t cancelled = 0;
    d->has_begun = true;
    int rc = drain_cordon(d, &settled_ms);
    if (rc == 0 && !d->dir) rc = execute_cancel(j, d->broker, &cancelled);
    if (cancelled)
        job_say(j, "Cancelled %d move%s onto broker %d.", cancelled, cancelled == 1 ? "" : "s", d->id);
    if (rc == 0) rc = job_plan(j);
    if (rc == 0) rc = job_run(j);
    /* Topics may have been created before the cordon took effect. */
    for (int64_t until = os_now_mono_ms() + CORDON_WAIT_MS; rc == 0;) {
        os_sleep_ms(max_i64(settled_ms - os_now_mono_ms(), CHECK_MS));
        if (job_interrupted()) return job_fail(j, "interrupted");
        if ((rc = job_plan(j)) != 0) break;
        int32_t hidden = drain_hidden(d);
        const char *unlisted = drain_unlisted(d);
        if (j->plan.moves_n || j->survey.moving_n) rc = job_run(j);
        else if (!hidden && !unlisted) {
            rc = drain_check_absent(d);
            break;
        } else if (os_now_mono_ms() < until) continue;
        else if (unlisted) rc = job_fail(j, "%s", unlisted);
        else
            rc = job_fail(j, "%s %s %d replicas of topics that you may not describe", d->what,
                          d->broker >= 0 && j->survey.brokers[d->broker].live ? "still has"
                                                                              : "may share partitions with",
                          hidden);
    }
    if (rc == 0) drain_conclude(d);
    return rc;
}

static int drain_preview(struct drain *d)
{
    const char *unlisted = drain_unlisted(d);
    if (unlisted) job_say(&d->job, "Warning: %s.", unlisted);
    return job_run(&d->job);
}

int drain_main(int argc, char **argv)
{
    struct cli_option o[] = {
        JOB_OPTIONS,
        USAGE_VALUE("broker", "the id of the broker", .repeat = CLI_ONCE),
        USAGE_VALUE("log-dir", "only empty this log directory, into the broker's others", .repeat = CLI_ONCE),
        USAGE_FLAG("allow-fewer-racks", "go on even if partitions end up in fewer racks",
                   .yields_to = "undo"),
        USAGE_FLAG("undo", "lift the cordon", .excludes = "throttle"),
        {0}};
    struct admin a;
    struct drain d = {0};
    usage_parse(argc, argv, "moldau drain: move all replicas off a broker, so that it can be removed", o,
                NULL, NULL);
    (void)usage_required(o, "broker");
    d.id = (int32_t)usage_number(o, "broker", 0, 0, INT32_MAX);
    d.dir = cli_value(o, "log-dir");
    snprintf(d.name, sizeof d.name, "%d", d.id);
    int rc = job_open(&d.job, &a, "drain", o);
    d.job.goals.fewer_racks = cli_given(o, "allow-fewer-racks");
    d.job.plans_again = d.job.execute;
    d.job.prepare = drain_prepare;
    if (rc == 0)
        d.what = arena_printf(&a.c.arena, "%s%sbroker %d", d.dir ? d.dir : "", d.dir ? " of " : "", d.id);
    if (rc == 0 && cli_given(o, "undo")) rc = drain_undo(&d);
    else if (rc == 0 && (rc = job_plan(&d.job)) == 0)
        rc = d.job.execute ? drain_execute(&d) : drain_preview(&d);
    rc = job_end(&d.job, rc);
    admin_close(&a);
    return rc;
}
