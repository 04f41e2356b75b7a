/* moldau restore: shows what a backup would put into a cluster, and with --execute does it. */
#include "copies/restore.h"
#include "backup/upkeep.h"
#include "base/text.h"
#include "base/topic_name.h"
#include "cli/commands.h"
#include "connections/store_tool.h"
#include "kp/describe_cluster.h"
#include "os/blocking.h"
#include "records/filter.h"
#include "base/version.h"

#include <stdio.h>
#include <stdlib.h>

struct restore_tool {
    const struct cli_option *o;
    struct admin admin;
    struct restore restore;
    struct restore_broker broker;
    const struct restore_method *method;
};

/* ---- options ---- */
static struct backup_moment moment_of(const struct cli_option *o)
{
    struct backup_moment m = {.step = usage_number(o, "point", 0, 1, INT64_MAX)};
    const char *at = cli_value(o, "at");
    /* A small number is more likely seconds, a year or a point than a time in 1970. */
    if (at && (!filter_time(at, &m.time_ms) || m.time_ms < 100000000000))
        usage_error("--at takes a time such as 2026-05-01T12:00Z");
    return m;
}

static void options_read(struct restore_tool *t)
{
    struct restore *r = &t->restore;
    struct slice skipped = usage_joined(&r->arena, t->o, "skip"), name;
    static const char *const pairs[] = {"rename", "set"};
    r->set = cli_each(t->o, "set");
    r->regrants = cli_given(t->o, "regrant");
    r->with_groups = r->with_denials = true;
    r->is_whole = r->with_acls = r->with_quotas = !cli_given(t->o, "topic");
    while (text_take_name(&skipped, &name)) {
        bool *with = slice_eq_cstr(name, "groups")   ? &r->with_groups
                     : slice_eq_cstr(name, "acls")   ? &r->with_acls
                     : slice_eq_cstr(name, "quotas") ? &r->with_quotas
                                                     : NULL;
        if (!with) usage_error("--skip takes groups, acls or quotas, not '%.*s'", SLICE_ARGS(name));
        *with = false;
        if (with == &r->with_acls) r->with_denials = false;
    }
    for (size_t i = 0; i < NELEMS(pairs); i++) {
        const struct cli_option *x = cli_each(t->o, pairs[i]);
        for (int k = 0; k < x->n; k++)
            if (!strchr(x->values[k], '=') || *x->values[k] == '=')
                usage_error("--%s takes %s", pairs[i], i ? "NAME=VALUE" : "OLD=NEW");
    }
    if (r->regrants && !r->with_acls)
        usage_error("--regrant restores ACLs, which --topic and --skip acls leave out");
    USAGE_EXACTLY_ONE(t->o, "bootstrap-server", "config");
    usage_number(t->o, "replication-factor", 1, 1, INT16_MAX);
}

const char *restore_pair_value(const struct cli_option *option, struct slice name)
{
    for (int i = option->n - 1; i >= 0; i--) {
        const char *equals = strchr(option->values[i], '=');
        if (slice_eq(slice_of(option->values[i], (size_t)(equals - option->values[i])), name))
            return equals + 1;
    }
    return NULL;
}

/* ---- topics ---- */
static int topic_order(const void *a, const void *b)
{
    return slice_cmp(((const struct restore_topic *)a)->name, ((const struct restore_topic *)b)->name);
}

struct restore_topic *restore_topic_named(const struct restore *r, struct slice name)
{
    return bsearch(&(struct restore_topic){.name = name}, r->topics, (size_t)r->topics_n, sizeof *r->topics,
                   topic_order);
}

static int renames_check(struct restore_tool *t)
{
    const struct cli_option *rename = cli_each(t->o, "rename");
    for (int i = 0; i < rename->n; i++) {
        struct slice to = slice_cstr(rename->values[i]), from = text_take_until(&to, '=');
        const struct backup_topic *x = backup_plan_topic(&t->restore.plan, from);
        if (!x || !x->wanted)
            strbuf_printf(&t->admin.why, "--rename names %.*s, which is not among the restored topics",
                          SLICE_ARGS(from));
        if (!x || !x->wanted || topic_name_check(to, &t->admin.why)) return ERR_INVALID_TOPIC_EXCEPTION;
        if (slice_eq_cstr(to, restore_pair_value(rename, from))) continue;
        strbuf_printf(&t->admin.why, "--rename gives %.*s two names", SLICE_ARGS(from));
        return ERR_INVALID_TOPIC_EXCEPTION;
    }
    return 0;
}

static int topics_choose(struct restore_tool *t)
{
    struct restore *r = &t->restore;
    struct selection selection = selection_of(t->o);
    r->topics = arena_zalloc(&r->arena, (size_t)r->plan.topics_n, sizeof *r->topics);
    for (struct backup_topic *x = r->plan.topics; x < r->plan.topics + r->plan.topics_n; x++) {
        const char *renamed = restore_pair_value(cli_each(t->o, "rename"), x->stored->name);
        x->wanted = selection_has(&selection, x->stored->name);
        if (x->wanted)
            r->topics[r->topics_n++] = (struct restore_topic){
                .from = x,
                .name = renamed ? slice_cstr(renamed) : x->stored->name,
                .ranges = arena_zalloc(&r->arena, (size_t)x->parts_n, sizeof(struct restore_range))};
    }
    selection_fini(&selection);
    qsort(r->topics, (size_t)r->topics_n, sizeof *r->topics, topic_order);
    for (int32_t i = 0; i < r->topics_n; i++) {
        r->topics[i].from->arg = &r->topics[i];
        if (!i || topic_order(&r->topics[i - 1], &r->topics[i])) continue;
        strbuf_printf(&t->admin.why, "two topics would be named %.*s", SLICE_ARGS(r->topics[i].name));
        return ERR_TOPIC_ALREADY_EXISTS;
    }
    if (r->topics_n || r->is_whole) return renames_check(t);
    strbuf_printf(&t->admin.why,
                  "no topic of point %lld matches --topic; to find a deleted one, use --at or --point",
                  (long long)r->plan.step);
    return ERR_NOENT;
}

/* ---- the cluster ---- */
static int method_choose(struct restore_tool *t)
{
    struct kp_api_versions_response resp;
    struct kp_api_versions_request req;
    kp_api_versions_request_init(&req);
    req.client_software_name = slice_cstr("moldau"); /* only then does a broker list its own APIs */
    req.client_software_version = slice_cstr(version_number);
    t->method = &restore_by_producing;
    int rc = cluster_call(&t->admin, CALLER_ANY_NODE, KP_API_API_VERSIONS, -1, &req, &resp);
    if (rc == 0 && resp.error_code)
        rc = cluster_refused(&t->admin, resp.error_code, (struct slice){0},
                             "the cluster's APIs cannot be listed");
    for (int32_t i = 0; rc == 0 && i < resp.api_keys_n; i++) {
        int16_t key = resp.api_keys[i].api_key;
        if (key == KP_API_IMPORT_RECORDS && !cli_given(t->o, "produce")) t->method = &restore_by_import;
        t->restore.has_share_groups |= key == KP_API_ALTER_SHARE_GROUP_OFFSETS;
    }
    return rc;
}

/* A broker that is down for the moment must not cost the topics a replica. Older clusters do not list it. */
static int32_t brokers_count(struct admin *a, int32_t running)
{
    struct kp_describe_cluster_request req;
    struct kp_describe_cluster_response resp;
    kp_describe_cluster_request_init(&req);
    req.include_fenced_brokers = true;
    bool told =
        cluster_call(a, CALLER_ANY_NODE, KP_API_DESCRIBE_CLUSTER, -1, &req, &resp) == 0 && !resp.error_code;
    strbuf_reset(&a->why);
    return (int32_t)max_i64(max_i64(running, told ? resp.brokers_n : 0), 1);
}

static int cluster_open(struct restore_tool *t)
{
    struct restore *r = &t->restore;
    struct kp_metadata_response m;
    int rc = 0;
    if (cli_given(t->o, "config")) {
        if ((rc = restore_broker_start(&t->broker, cli_value(t->o, "config"), &t->admin.why)) != 0) return rc;
        strbuf_fini(&t->admin.why);
        rc = admin_connect(&t->admin, t->broker.bootstrap, t->broker.client_config);
    } else rc = admin_open(&t->admin, t->o, cli_value(t->o, "bootstrap-server"), NULL);
    if (rc == 0) rc = method_choose(t);
    if (rc == 0) rc = cluster_metadata(&t->admin, true, &m);
    if (rc) return rc;
    r->cluster_id = arena_slice_dup(&r->arena, m.cluster_id);
    r->has_source_id = slice_eq(m.cluster_id, r->plan.point.cluster_id);
    r->brokers = brokers_count(&t->admin, m.brokers_n);
    r->access = state_read_default_access(&t->admin);
    r->own_topics = arena_zalloc(&r->arena, (size_t)m.topics_n, sizeof *r->own_topics);
    for (int32_t i = 0; i < m.topics_n; i++) {
        struct restore_topic *x = restore_topic_named(r, m.topics[i].name);
        const struct backup_topic *stored = x ? NULL : backup_plan_topic(&r->plan, m.topics[i].name);
        r->has_copies |= stored != NULL;
        r->is_source |=
            stored && !uuid_is_zero(stored->stored->id) && uuid_eq(stored->stored->id, m.topics[i].topic_id);
        if (!x && !stored && state_topic_is_copied(m.topics[i].name, m.topics[i].is_internal, false))
            r->own_topics[r->own_topics_n++] = arena_slice_dup(&r->arena, m.topics[i].name);
        if (!x) continue;
        x->existing_partitions = (int32_t)max_i64(m.topics[i].partitions_n, 1);
        x->id = m.topics[i].topic_id;
    }
    state_names_sort(r->own_topics, r->own_topics_n);
    return 0;
}

/* ---- the steps ---- */
/* An import that is under way may already have the lost records, which only continuing it shows. */
static int packs_check(struct restore *r)
{
    int64_t lacking = 0;
    for (const struct restore_topic *t = r->topics; t < r->topics + r->topics_n; t++) {
        const char *loss = NULL;
        int32_t n = 0;
        for (int32_t i = 0; !t->finished && i < t->from->parts_n; i++) {
            if (!loss) loss = t->from->parts[i].loss;
            n += t->from->parts[i].loss != NULL;
        }
        if (!loss) continue;
        const char *text =
            arena_printf(&r->arena, "the backup lacks records in %s of %.*s: %s",
                         text_of_count(n, "partition").text, SLICE_ARGS(t->from->stored->name), loss);
        if (t->existing_partitions && !r->produces)
            restore_warn(r, "%s. This restore fails unless an earlier one has written them", text);
        else {
            say_as("restore", "%s", text);
            lacking++;
        }
    }
    if (!lacking) return 0;
    strbuf_reset(&r->admin->why);
    strbuf_printf(&r->admin->why, "%s is damaged, so %s cannot be restored", store_url(r->plan.store),
                  text_of_count(lacking, "topic").text);
    r->plan.damaged = true;
    return ERR_FORMAT;
}

/* Everything that could make the restore fail halfway is asked first. */
static int plan_check(struct restore_tool *t)
{
    struct restore *r = &t->restore;
    int32_t least = r->connected ? state_read_default_replicas(r->admin) : 1;
    for (struct restore_topic *x = r->topics; x < r->topics + r->topics_n; x++) {
        int64_t replicas = min_i64(max_i64(x->from->stored->replication_factor, least), r->brokers);
        x->replicas = (int16_t)usage_number(t->o, "replication-factor", replicas, 1, INT16_MAX);
    }
    int rc = r->connected ? t->method->check(r) : 0;
    if (!r->produces && (rc == ERR_CLUSTER_AUTHORIZATION_FAILED || rc == ERR_UNSUPPORTED_VERSION))
        say_as("restore", "keeping offsets needs ALTER on the cluster, and today's moldau on every broker; "
                          "--produce works without");
    if (rc == 0) rc = packs_check(r);
    if (rc == 0) rc = restore_settings_plan(r);
    if (rc == 0) rc = r->tiers ? restore_denials_plan(r) : restore_state_plan(r);
    return rc == 0 && r->produces ? restore_produce_check_records(r) : rc;
}

static int moment_check(struct restore *r)
{
    struct strbuf warning = {0};
    int rc = r->tiers ? 0 : backup_moment_check(&r->plan, &warning, &r->admin->why);
    if (warning.n) restore_warn(r, "%s", warning.s);
    strbuf_fini(&warning);
    return rc;
}

static int plan_make(struct restore_tool *t, struct store *store, struct backup_moment moment)
{
    struct restore *r = &t->restore;
    struct selection selection = selection_of(t->o);
    int rc = cli_given(t->o, "from-tiers") ? restore_tiers_open(r, store, &selection)
                                           : backup_plan_open(&r->plan, store, moment, &t->admin.why);
    selection_fini(&selection);
    r->connected = cli_given(t->o, "execute") || !cli_given(t->o, "config");
    if (rc == 0) rc = moment_check(r);
    if (rc == 0) rc = topics_choose(t);
    if (!r->connected) cli_ignore(t->o, "config", "on the plan; the node is examined only with --execute");
    if (rc == 0 && r->connected) rc = cluster_open(t);
    if (rc) return rc;
    r->plan.tells_committed = r->produces = t->method == &restore_by_producing;
    r->plan.lists_packs = !cli_given(t->o, "group");
    if (r->tiers && r->produces) {
        strbuf_add_cstr(&t->admin.why, "--from-tiers needs a moldau cluster, because it keeps the offsets");
        return ERR_UNSUPPORTED_VERSION;
    }
    if (moment.time_ms > r->plan.time_ms)
        restore_warn(r, "the backup ends before %s", text_of_time(moment.time_ms).text);
    rc = r->tiers ? restore_tiers_plan(r) : backup_plan_make(&r->plan, &t->admin.why);
    return rc;
}

static int execute(struct restore_tool *t)
{
    struct restore *r = &t->restore;
    strbuf_reset(&t->admin.why);
    /* The ACLs come first, so that no record is visible without them. The quotas would slow the restore. */
    int rc = state_write_acls(&t->admin, &r->changes);
    if (rc == 0) rc = restore_settings_change(r);
    if (rc == 0) rc = t->method->run(r);
    if (rc == 0) rc = state_write_quotas(&t->admin, &r->changes);
    if (rc == 0) rc = restore_confirm(r);
    if (rc && !r->tiers && !r->plan.by_time && !r->plan.damaged)
        strbuf_printf(&t->admin.why, " (to go on, run this again with --point %lld)",
                      (long long)r->plan.step);
    return rc;
}

static int check_and_run(struct restore_tool *t)
{
    int rc = plan_check(t);
    if (rc == 0) restore_plan_print(&t->restore);
    if (rc == 0 && cli_given(t->o, "execute")) rc = execute(t);
    if (rc == 0 && t->restore.refused_n) {
        strbuf_reset(&t->admin.why);
        strbuf_printf(&t->admin.why,
                      "the cluster cannot take the groups or settings that are named above; everything else "
                      "%s restored",
                      cli_given(t->o, "execute") ? "is" : "can be");
        return ERR_UNSUPPORTED_VERSION;
    }
    return rc == 0 && t->restore.tiers ? restore_tiers_check_whole(t->restore.tiers, &t->admin.why) : rc;
}

static void damage_advise(struct restore *r)
{
    strbuf_add_cstr(&r->admin->why, ". `moldau backup --verify` names what is affected. Put back sound "
                                    "copies, or leave those topics out with --exclude, and run this again");
    if (!r->plan.by_time) strbuf_printf(&r->admin->why, " with --point %lld", (long long)r->plan.step);
    strbuf_add_cstr(&r->admin->why, "; or delete any unfinished topics, and restore another point");
}

static void result_print(const struct restore *r)
{
    int32_t finished = 0;
    for (int32_t i = 0; i < r->topics_n; i++) finished += r->topics[i].finished;
    printf("Restored %s", text_of_count(r->topics_n - finished, "topic").text);
    if (finished) printf(", and left the records of %s as they were", text_of_count(finished, "topic").text);
    puts(".");
}

int restore_main(int argc, char **argv)
{
    struct cli_option o[] = {
        USAGE_VALUE("from", "the backup: a directory, or s3://BUCKET/PREFIX"),
        USAGE_VALUE("bootstrap-server", "the cluster to restore into: host:port,host:port"),
        USAGE_VALUE("command-config", "a file of client properties"),
        USAGE_VALUE("config", "instead of a running cluster: the server.properties of a single, stopped node",
                    .excludes = "command-config produce"),
        USAGE_VALUE("at", "restore the moment at this time, such as 2026-05-01T12:00Z", .repeat = CLI_ONCE,
                    .excludes = "point"),
        USAGE_VALUE("point", "restore this point instead of the newest", .repeat = CLI_ONCE),
        USAGE_VALUE("topic", "only the topics that match this regular expression, and no grants or quotas",
                    .repeat = CLI_EACH),
        USAGE_VALUE("exclude", "not the topics that match this regular expression", .repeat = CLI_EACH),
        USAGE_VALUE("rename", "OLD=NEW: restore a topic under another name; may be given several times",
                    .repeat = CLI_EACH),
        USAGE_VALUE("set", "NAME=VALUE: a setting for the restored topics; NAME= leaves one out",
                    .repeat = CLI_EACH),
        USAGE_VALUE("replication-factor",
                    "instead of the source's or the target's default, whichever is more"),
        USAGE_VALUE("skip", "leave out some of: groups, acls, quotas", .repeat = CLI_EACH),
        USAGE_FLAG("produce", "produce the records again, even if the cluster could keep their offsets"),
        USAGE_FLAG("execute", "restore, instead of only showing the plan"),
        STORE_READ_OPTIONS(),
        USAGE_VALUE("from-tiers", "instead of a backup: the store of a lost cluster's tiered storage",
                    .excludes = "from at point skip produce regrant"),
        USAGE_FLAG("regrant", "also restore the ACLs that this cluster may have had and revoked"),
        USAGE_VALUE("group", "restore only this group's positions, in topics that the cluster still has",
                    .repeat = CLI_ONCE,
                    .excludes = "from-tiers config rename set replication-factor skip produce regrant"),
        {0},
    };
    struct restore_tool t = {
        .o = o, .restore = {.admin = &t.admin, .brokers = 1}, .method = &restore_by_import};
    struct store *store = NULL;
    usage_parse(argc, argv,
                "usage: moldau restore --from DIR|s3://BUCKET/PREFIX --bootstrap-server HOST:PORT|--config "
                "FILE [OPTION]...\n"
                "       moldau restore --from-tiers DIR|s3://BUCKET/PREFIX --bootstrap-server "
                "HOST:PORT|--config FILE [OPTION]...\n"
                "Restores a backup. It never overwrites a topic that has records, and can be run again after "
                "an interruption.",
                o, NULL, NULL);
    struct store_conf conf = store_tool_conf(o, cli_given(o, "from-tiers") ? "from-tiers" : "from", false);
    conf.dots = cli_given(o, "from-tiers");
    const struct backup_moment moment = moment_of(o);
    options_read(&t);
    os_share_heap();
    int rc = store_open(NULL, &conf, &store, &t.admin.why);
    if (rc == 0) rc = plan_make(&t, store, moment);
    const char *group = cli_value(o, "group");
    if (rc == 0)
        rc = group ? restore_positions(&t.restore, slice_cstr(group), cli_given(o, "execute"))
                   : check_and_run(&t);
    if (rc && t.restore.plan.damaged) damage_advise(&t.restore);
    int stopped = restore_broker_stop(&t.broker, rc ? NULL : &t.admin.why);
    if (rc == 0) rc = stopped;
    if (rc) say_as("restore", "%s", strbuf_cstr(&t.admin.why));
    else if (cli_given(o, "execute") && group) printf("Restored the positions of group %s.\n", group);
    else if (cli_given(o, "execute")) result_print(&t.restore);
    else puts("Nothing was changed; add --execute to restore.");
    strbuf_fini(&t.restore.warnings);
    restore_tiers_close(t.restore.tiers);
    backup_plan_close(&t.restore.plan);
    arena_fini(&t.restore.arena);
    store_close(store);
    admin_close(&t.admin);
    return rc != 0;
}
