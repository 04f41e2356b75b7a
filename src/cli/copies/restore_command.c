/* moldau restore: shows what a backup would put into a cluster, and with --execute does it. */
#include "copies/restore.h"
#include "copies/state.h"
#include "base/text.h"
#include "base/topic_name.h"
#include "cli/commands.h"
#include "connections/store_tool.h"
#include "kp/describe_cluster.h"
#include "os/blocking.h"
#include "output/table.h"
#include "records/filter.h"

#include <stdio.h>
#include <stdlib.h>

#define RETENTION_MS (7 * 86400000ll) /* Kafka's default */
#define TOPICS_TABLE TABLE("TOPIC", "PARTITIONS", "REPLICAS", "OFFSETS", "SIZE", "ACTION")

struct restore_tool {
    const struct cli_option *o;
    struct admin admin;
    struct restore restore;
    struct restore_broker broker;
    const struct restore_method *method;
    bool with_acls, with_quotas;
};

/* ---- options ---- */
static struct backup_moment moment_of(const struct cli_option *o)
{
    struct backup_moment m = {.step = usage_number(o, "point", 0, 1, INT64_MAX)};
    const char *at = USAGE_AT_MOST_ONE(o, "at", "point") ? cli_value(o, "at") : NULL;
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
    static const char *const of_backups[] = {"from", "at", "point", "skip", "produce"};
    r->with_groups = true;
    r->is_whole = t->with_acls = t->with_quotas = !cli_given(t->o, "topic");
    while (text_take_name(&skipped, &name)) {
        bool *with = slice_eq_cstr(name, "groups")   ? &r->with_groups
                     : slice_eq_cstr(name, "acls")   ? &t->with_acls
                     : slice_eq_cstr(name, "quotas") ? &t->with_quotas
                                                     : NULL;
        if (!with) usage_error("--skip takes groups, acls or quotas, not '%.*s'", SLICE_ARGS(name));
        *with = false;
    }
    for (size_t i = 0; i < NELEMS(pairs); i++) {
        const struct cli_option *x = option_named(t->o, pairs[i]);
        for (int k = 0; k < x->n; k++)
            if (!strchr(x->values[k], '=') || *x->values[k] == '=')
                usage_error("--%s takes %s", pairs[i], i ? "NAME=VALUE" : "OLD=NEW");
    }
    USAGE_EXACTLY_ONE(t->o, "bootstrap-server", "config");
    USAGE_AT_MOST_ONE(t->o, "config", "command-config");
    USAGE_AT_MOST_ONE(t->o, "config", "produce");
    for (size_t i = 0; i < NELEMS(of_backups); i++) USAGE_AT_MOST_ONE(t->o, "from-tiers", of_backups[i]);
    usage_number(t->o, "replication-factor", 1, 1, INT16_MAX);
}

/* Returns the last VALUE of NAME=VALUE among an option's values, or NULL. */
static const char *pair_value(const struct cli_option *option, struct slice name)
{
    for (int i = option->n - 1; i >= 0; i--) {
        const char *equals = strchr(option->values[i], '=');
        if (slice_eq(slice_of(option->values[i], (size_t)(equals - option->values[i])), name))
            return equals + 1;
    }
    return NULL;
}

/* ---- topics ---- */
/* A setting from the source's brokers is restored only if records would otherwise be lost or refused. */
static bool setting_applies(const struct kp_backup_point_setting *s, int16_t replicas)
{
    static const char *const vital[] = {"cleanup.policy", "retention.ms", "retention.bytes",
                                        "max.message.bytes"};
    int64_t n;
    for (size_t i = 0; i < NELEMS(vital); i++)
        if (slice_eq_cstr(s->name, vital[i])) return true;
    if (slice_eq_cstr(s->name, "min.insync.replicas") && text_i64(s->value, &n) && n > replicas) return false;
    return !s->inherited && !slice_eq_cstr(s->name, "leader.replication.throttled.replicas") &&
           !slice_eq_cstr(s->name, "follower.replication.throttled.replicas");
}

static void settings_choose(struct restore_tool *t, struct restore_topic *x)
{
    const struct kp_backup_point_topic *stored = x->from->stored;
    const struct cli_option *set = option_named(t->o, "set");
    x->replicas = (int16_t)usage_number(
        t->o, "replication-factor", min_i64(stored->replication_factor, t->restore.brokers), 1, INT16_MAX);
    x->settings =
        arena_zalloc(&t->restore.arena, (size_t)stored->settings_n + (size_t)set->n, sizeof *x->settings);
    for (int32_t i = 0; i < stored->settings_n; i++)
        if (setting_applies(&stored->settings[i], x->replicas) && !pair_value(set, stored->settings[i].name))
            x->settings[x->settings_n++] = stored->settings[i];
    for (int i = 0; i < set->n; i++) {
        struct slice value = slice_cstr(set->values[i]), name = text_take_until(&value, '=');
        if (value.n && (const char *)value.p == pair_value(set, name))
            x->settings[x->settings_n++] = (struct kp_backup_point_setting){name, value, false};
    }
}

static int topic_order(const void *a, const void *b)
{
    return slice_cmp(((const struct restore_topic *)a)->name, ((const struct restore_topic *)b)->name);
}

static int renames_check(struct restore_tool *t)
{
    const struct cli_option *rename = option_named(t->o, "rename");
    for (int i = 0; i < rename->n; i++) {
        struct slice to = slice_cstr(rename->values[i]), from = text_take_until(&to, '=');
        const struct backup_topic *x = backup_plan_topic(&t->restore.plan, from);
        if (!x || !x->wanted)
            strbuf_printf(&t->admin.why, "--rename names %.*s, which is not among the restored topics",
                          SLICE_ARGS(from));
        if (!x || !x->wanted || topic_name_check(to, &t->admin.why)) return ERR_INVALID_TOPIC_EXCEPTION;
    }
    return 0;
}

static int topics_choose(struct restore_tool *t)
{
    struct restore *r = &t->restore;
    struct selection selection = selection_of(t->o);
    r->topics = arena_zalloc(&r->arena, (size_t)r->plan.topics_n, sizeof *r->topics);
    for (struct backup_topic *x = r->plan.topics; x < r->plan.topics + r->plan.topics_n; x++) {
        const char *renamed = pair_value(option_named(t->o, "rename"), x->stored->name);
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
    req.client_software_version = slice_cstr(MOLDAU_VERSION);
    t->method = &restore_by_producing;
    int rc = cluster_call(&t->admin, CALLER_ANY_NODE, KP_API_API_VERSIONS, -1, &req, &resp);
    if (rc == 0 && resp.error_code)
        rc = cluster_refused(&t->admin, resp.error_code, (struct slice){0},
                             "the cluster's APIs cannot be listed");
    for (int32_t i = 0; rc == 0 && i < resp.api_keys_n && !cli_given(t->o, "produce"); i++)
        if (resp.api_keys[i].api_key == KP_API_IMPORT_RECORDS) t->method = &restore_by_import;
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
        const struct cli_option login[] = {
            {"command-config", true, NULL, (const char *[]){t->broker.client_config}, 1}, {0}};
        strbuf_fini(&t->admin.why);
        rc = admin_open(&t->admin, login, t->broker.bootstrap, NULL);
    } else rc = admin_open(&t->admin, t->o, cli_value(t->o, "bootstrap-server"), NULL);
    if (rc == 0) rc = method_choose(t);
    if (rc == 0) rc = cluster_metadata(&t->admin, true, &m);
    if (rc) return rc;
    r->brokers = brokers_count(&t->admin, m.brokers_n);
    for (int32_t i = 0; i < m.topics_n; i++) {
        struct restore_topic *x = bsearch(&(struct restore_topic){.name = m.topics[i].name}, r->topics,
                                          (size_t)r->topics_n, sizeof *x, topic_order);
        if (!x) continue;
        x->existing_partitions = (int32_t)max_i64(m.topics[i].partitions_n, 1);
        x->id = m.topics[i].topic_id;
    }
    return 0;
}

/* ---- the plan ---- */
static void topic_row(struct table *table, const struct restore_topic *x)
{
    int64_t offsets = 0, bytes = 0;
    for (const struct backup_part *p = x->from->parts; p < x->from->parts + x->from->parts_n; p++) {
        offsets += p->end - p->start;
        bytes += p->bytes;
    }
    table_cell(table, "%.*s", SLICE_ARGS(x->name));
    table_cell(table, "%d", x->from->parts_n);
    table_cell(table, "%d", x->replicas);
    table_cell(table, "%lld", (long long)offsets);
    table_cell(table, "%s", text_of_bytes(bytes).text);
    const char *state = x->finished ? "restored already" : x->existing_partitions ? "continue" : "create";
    if (slice_eq(x->name, x->from->stored->name)) table_cell(table, "%s", state);
    else table_cell(table, "%s, from %.*s", state, SLICE_ARGS(x->from->stored->name));
}

static void retention_warn(const struct restore_topic *x)
{
    int64_t retention_ms = state_setting_number(x->settings, x->settings_n, "retention.ms", RETENTION_MS),
            oldest_ms = INT64_MAX;
    for (const struct backup_part *p = x->from->parts; p < x->from->parts + x->from->parts_n; p++)
        if (p->oldest_ms >= 0) oldest_ms = min_i64(oldest_ms, p->oldest_ms);
    if (!x->finished && retention_ms >= 0 && state_has_policy(x->settings, x->settings_n, "delete") &&
        os_now_wall_ms() - oldest_ms > retention_ms)
        printf("Warning: %.*s has records from %s, which retention will delete within minutes. To keep them, "
               "add --set retention.ms=-1.\n",
               SLICE_ARGS(x->name), text_of_time(oldest_ms).text);
}

static void timestamps_warn(const struct restore_topic *x)
{
    if (slice_eq_cstr(state_setting(x->settings, x->settings_n, "message.timestamp.type"), "LogAppendTime"))
        printf("Warning: the records of %.*s get the time of the restore. To keep theirs, add --set "
               "message.timestamp.type=CreateTime.\n",
               SLICE_ARGS(x->name));
}

static int64_t groups_count(const struct restore *r)
{
    const struct kp_backup_point *point = &r->plan.point;
    int64_t n = 0;
    for (int32_t i = 0; r->with_groups && i < point->groups_n; i++) {
        int32_t k = 0;
        while (k < point->groups[i].positions_n && !restore_part_of(r, &point->groups[i].positions[k])) k++;
        n += k < point->groups[i].positions_n;
    }
    return n;
}

static void plan_print(const struct restore_tool *t)
{
    const struct restore *r = &t->restore;
    const struct backup_plan *p = &r->plan;
    struct table table = TOPICS_TABLE;
    if (p->by_time)
        printf("The records up to %s, and the rest from point %lld of %s.\n", text_of_time(p->time_ms).text,
               (long long)p->step, text_of_time(p->point.time_ms).text);
    else printf("Point %lld of %s.\n", (long long)p->step, text_of_time(p->time_ms).text);
    puts(t->method == &restore_by_import ? "Offsets stay the same.\n"
                                         : "The committed records are produced again, so offsets change. The "
                                           "groups' positions are translated.\n");
    for (int32_t i = 0; i < r->topics_n; i++) topic_row(&table, &r->topics[i]);
    table_print(&table);
    printf("\nAlso: the positions of %s, %s and %s.\n", text_of_count(groups_count(r), "group").text,
           text_of_count(t->with_acls ? p->point.acls_n : 0, "ACL").text,
           text_of_count(t->with_quotas ? p->point.quotas_n : 0, "quota").text);
    for (int32_t i = 0; r->is_whole && i < p->point.omissions_n; i++) {
        struct strbuf line = {0};
        text_add_printable(&line, p->point.omissions[i]);
        printf("%s%s%s", i ? "; " : "Not in the backup: ", strbuf_cstr(&line),
               i + 1 == p->point.omissions_n ? ".\n" : "");
        strbuf_fini(&line);
    }
    if (p->aborted)
        printf("Transactions that were not complete in all their partitions are aborted: %s.\n",
               text_of_count(p->aborted, "marker").text);
    if (p->held_back)
        printf("Warning: a partition was deleted or copied anew after point %lld, so all later transactions "
               "are aborted.\n",
               (long long)p->step);
    if (p->estimated)
        printf("Warning: the last transaction of %s was told from the next only by a pause, because their "
               "timestamps are not those of sending. It may be split, or a group may be past its input.\n",
               text_of_count(p->estimated, "producer").text);
    if (p->point.time_ms > p->time_ms && groups_count(r))
        puts("Warning: no point is that old, so the groups may be further than they were then.");
    for (int32_t i = 0; i < r->topics_n; i++) retention_warn(&r->topics[i]);
    for (int32_t i = 0; t->method == &restore_by_producing && i < r->topics_n; i++)
        timestamps_warn(&r->topics[i]);
    fflush(stdout);
}

static int execute(struct restore_tool *t)
{
    struct restore *r = &t->restore;
    /* The ACLs come first, so that no record is visible without them. The quotas would slow the restore. */
    int rc = t->with_acls ? state_write_acls(&t->admin, &r->plan.point) : 0;
    if (rc == 0) rc = t->method->run(r);
    if (rc == 0 && t->with_quotas) rc = state_write_quotas(&t->admin, &r->plan.point);
    if (rc == ERR_CLUSTER_AUTHORIZATION_FAILED || rc == ERR_UNSUPPORTED_VERSION)
        say_as("restore", "keeping offsets needs ALTER on the cluster, and today's moldau on every broker; "
                          "--produce works without");
    return rc;
}

static int plan_and_run(struct restore_tool *t, struct store *store, struct backup_moment moment)
{
    struct restore *r = &t->restore;
    bool executes = cli_given(t->o, "execute"), connects = executes || !cli_given(t->o, "config");
    int rc = backup_plan_open(&r->plan, store, moment, &t->admin.why);
    if (rc == 0) rc = topics_choose(t);
    if (rc == 0 && connects) rc = cluster_open(t);
    if (rc) return rc;
    for (int32_t i = 0; i < r->topics_n; i++) settings_choose(t, &r->topics[i]);
    r->plan.tells_committed = t->method == &restore_by_producing;
    rc = backup_plan_make(&r->plan, &t->admin.why);
    if (rc == 0 && connects) rc = t->method->check(r);
    if (rc) return rc;
    plan_print(t);
    if (!executes) puts("Nothing was changed; add --execute to restore.");
    else if ((rc = execute(t)) != 0 && !r->plan.by_time)
        strbuf_printf(&t->admin.why, " (to go on, run this again with --point %lld)",
                      (long long)r->plan.step);
    return rc;
}

static int tiers_plan_and_run(struct restore_tool *t, struct store *store)
{
    struct restore *r = &t->restore;
    struct selection selection = selection_of(t->o);
    bool executes = cli_given(t->o, "execute"), connects = executes || !cli_given(t->o, "config");
    r->with_groups = t->with_acls = t->with_quotas = false;
    int rc = restore_tiers_open(r, store, &selection);
    selection_fini(&selection);
    if (rc == 0) rc = topics_choose(t);
    if (rc == 0 && connects) rc = cluster_open(t);
    if (rc == 0 && t->method != &restore_by_import) {
        strbuf_add_cstr(&t->admin.why, "--from-tiers needs a moldau cluster, because it keeps the offsets");
        rc = ERR_UNSUPPORTED_VERSION;
    }
    if (rc == 0) rc = restore_tiers_plan(r);
    for (int32_t i = 0; rc == 0 && i < r->topics_n; i++) settings_choose(t, &r->topics[i]);
    if (rc == 0 && connects) rc = t->method->check(r);
    if (rc) return rc;
    struct table table = TOPICS_TABLE;
    puts("The records in tiered storage. Offsets stay the same.\n");
    for (int32_t i = 0; i < r->topics_n; i++) topic_row(&table, &r->topics[i]);
    table_print(&table);
    printf("\nNot in tiered storage: the newest records, partitions without an uploaded segment, settings, "
           "groups and ACLs.\n%s",
           restore_tiers_warnings(r->tiers));
    for (int32_t i = 0; i < r->topics_n; i++) retention_warn(&r->topics[i]);
    if (!executes) puts("Nothing was changed; add --execute to restore.");
    fflush(stdout);
    return executes ? t->method->run(r) : 0;
}

int restore_main(int argc, char **argv)
{
    struct cli_option o[] = {
        USAGE_VALUE("from", "the backup: a directory, or s3://BUCKET/PREFIX"),
        USAGE_VALUE("bootstrap-server", "the cluster to restore into: host:port,host:port"),
        USAGE_VALUE("command-config", "a file of client properties"),
        USAGE_VALUE("config",
                    "instead of a running cluster: the server.properties of a single, stopped node"),
        USAGE_VALUE("at", "restore the moment at this time, such as 2026-05-01T12:00Z"),
        USAGE_VALUE("point", "restore this point instead of the newest"),
        USAGE_VALUE("topic", "only the topics that match this regular expression, and no ACLs or quotas"),
        USAGE_VALUE("exclude", "not the topics that match this regular expression"),
        USAGE_VALUE("rename", "OLD=NEW: restore a topic under another name; may be given several times"),
        USAGE_VALUE("set", "NAME=VALUE: a setting for the restored topics; NAME= leaves one out"),
        USAGE_VALUE("replication-factor",
                    "instead of the source's, which is limited to the number of brokers"),
        USAGE_VALUE("skip", "leave out some of: groups, acls, quotas"),
        USAGE_FLAG("produce", "produce the records again, even if the cluster could keep their offsets"),
        USAGE_FLAG("execute", "restore, instead of only showing the plan"),
        STORE_READ_OPTIONS,
        USAGE_ADDED,
        USAGE_VALUE("from-tiers", "instead of a backup: the store of a lost cluster's tiered storage"),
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
    if (rc == 0)
        rc = cli_given(o, "from-tiers") ? tiers_plan_and_run(&t, store) : plan_and_run(&t, store, moment);
    int stopped = restore_broker_stop(&t.broker, rc ? NULL : &t.admin.why);
    if (rc == 0) rc = stopped;
    if (rc) say_as("restore", "%s", strbuf_cstr(&t.admin.why));
    else if (cli_given(o, "execute"))
        printf("Restored %s.\n", text_of_count(t.restore.topics_n, "topic").text);
    restore_tiers_close(t.restore.tiers);
    backup_plan_close(&t.restore.plan);
    arena_fini(&t.restore.arena);
    store_close(store);
    admin_close(&t.admin);
    cli_options_free(o);
    return rc != 0;
}
