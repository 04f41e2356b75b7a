/* moldau streams-groups: kafka-streams-groups.sh of Apache Kafka 4.4. Unlike Kafka's tool, it exits with 1
 * whenever a change was refused, and keeps the internal topics if the offsets could not be reset. */
#include "groups/group_reset.h"
#include "groups/group_tool.h"
#include "groups/streams_state.h"
#include "cli/commands.h"
#include "kp/delete_topics.h"

#include <stdio.h>
#include <stdlib.h>

#define DESCRIPTION_ERROR 2

typedef struct kp_streams_group_describe_response_member described_member;
typedef struct kp_streams_group_describe_response_assignment described_assignment;
typedef struct kp_streams_group_describe_response_task_ids described_ids;
typedef struct kp_streams_group_describe_response_subtopology described_sub;

static const char *const state_names[] = {"Empty", "NotReady", "Stable", "Assigning", "Reconciling", "Dead"};

/* ---- describe ---- */

static void print_ids(const char *prefix, const char *role, const described_ids *v, int32_t n)
{
    if (n) printf("%s%s: ", prefix, role);
    for (int32_t i = 0; i < n; i++) {
        printf("%.*s:[", SHOWN(v[i].subtopology_id));
        for (int32_t p = 0; p < v[i].partitions_n; p++) printf("%s%d", p ? "," : "", v[i].partitions[p]);
        printf("]; ");
    }
}

static void print_tasks(const char *prefix, const described_assignment *x)
{
    print_ids(prefix, "ACTIVE", x->active_tasks, x->active_tasks_n);
    print_ids(prefix, "STANDBY", x->standby_tasks, x->standby_tasks_n);
    print_ids(prefix, "WARMUP", x->warmup_tasks, x->warmup_tasks_n);
}

static void print_members(const struct group_tool *t, const struct streams_state *s)
{
    const described_member *v = s->described.members;
    int group_w = wider(15, s->group.id), member_w = 15, process_w = 15, client_w = 15;
    if (!s->group.members_n) return;
    for (int32_t i = 0; i < s->group.members_n; i++) {
        member_w = wider(member_w, v[i].member_id);
        process_w = wider(process_w, v[i].process_id);
        client_w = wider(client_w, v[i].client_id);
    }
    printf("%-*s %s%-*s %s%-*s %-*s ASSIGNMENTS\n", group_w, "GROUP",
           t->verbose ? "TARGET-ASSIGNMENT-EPOCH   TOPOLOGY-EPOCH " : "", member_w, "MEMBER",
           t->verbose ? "MEMBER-PROTOCOL MEMBER-EPOCH    " : "", process_w, "PROCESS", client_w, "CLIENT-ID");
    for (int32_t i = 0; i < s->group.members_n; i++) {
        printf("%-*.*s ", group_w, SHOWN(s->group.id));
        if (t->verbose) printf("%-25d %-15d", s->group.target_epoch, s->described.topology->epoch);
        printf("%-*.*s ", member_w, SHOWN(v[i].member_id));
        if (t->verbose) printf("%-15s %-15d ", v[i].is_classic ? "classic" : "streams", v[i].member_epoch);
        printf("%-*.*s %-*.*s ", process_w, SHOWN(v[i].process_id), client_w, SHOWN(v[i].client_id));
        print_tasks("", &v[i].assignment);
        if (t->verbose) print_tasks("TARGET-", &v[i].target_assignment);
        putchar('\n');
    }
}

static void print_state(struct group_tool *t, const struct group_state *g)
{
    struct slice node = group_tool_node(&t->a, g->coordinator, " ");
    int group_w = wider(15, g->id), node_w = wider(25, node), assignor_w = wider(15, g->assignor);
    if (!g->members_n) printf("\nError: Streams group '%.*s' has no active members.\n", SHOWN(g->id));
    printf("%-*s %-*s %-*s %-25s %s#MEMBERS\n", group_w, "GROUP", node_w, "COORDINATOR (ID)", assignor_w,
           "ASSIGNOR", "STATE", t->verbose ? "GROUP-EPOCH     TARGET-ASSIGNMENT-EPOCH   " : "");
    printf("%-*.*s %-*.*s %-*.*s %-25.*s ", group_w, SHOWN(g->id), node_w, SHOWN(node), assignor_w,
           SHOWN(g->assignor), SHOWN(g->state));
    if (t->verbose) printf("%-15d %-25d ", g->epoch, g->target_epoch);
    printf("%d\n", g->members_n);
}

/* Only an Apache Kafka broker with a plug-in has a description. */
static void print_topology(struct group_tool *t, const struct streams_state *s)
{
    if (s->described.topology_description)
        printf("\nError: Use Apache Kafka's tool to print the topology description of '%.*s'.\n",
               SHOWN(s->group.id));
    else if (s->described.topology_description_status == DESCRIPTION_ERROR)
        printf("\nError: The broker failed to fetch the topology description for streams group '%.*s'. See "
               "the broker logs for details.\n",
               SHOWN(s->group.id));
    else printf("\nError: No topology description is stored for streams group '%.*s'.\n", SHOWN(s->group.id));
    t->refused = true;
}

static void print_number(int64_t n)
{
    if (n < 0) printf("%-15s ", "-");
    else printf("%-15lld ", (long long)n);
}

/* The inputs of the active tasks. Without a commit, the lag counts from the start of the log. */
static int describe_offsets(struct group_tool *t, const struct group_state *g, json_t *rows)
{
    struct admin *a = &t->a;
    struct group_offsets committed, ends = {0}, starts = {0};
    int group_w = wider(15, g->id), topic_w = 15, rc = group_committed(a, g->id, g->coordinator, &committed);
    for (int32_t i = 0; i < g->members_n; i++)
        for (int32_t k = 0; k < g->members[i].parts_n; k++)
            topic_w = wider(topic_w, group_offset_add(a, &ends, g->members[i].parts[k])->tp.topic);
    group_plan_order(&ends);
    for (int32_t i = 0; i < ends.n; i++) group_offset_add(a, &starts, ends.v[i].tp);
    if (rc == 0) rc = offsets_of_partitions(a, &starts, TIME_EARLIEST);
    if (rc == 0) rc = offsets_of_partitions(a, &ends, TIME_LATEST);
    if (rc || !g->members_n) return rc;
    if (!rows)
        printf("%-*s %-*s PARTITION  %s\n", group_w, "GROUP", topic_w, "TOPIC",
               t->verbose ? "CURRENT-OFFSET  LEADER-EPOCH    LOG-END-OFFSET  OFFSET-LAG     " : "OFFSET-LAG");
    for (int32_t i = 0; i < min_i64(ends.n, starts.n); i++) {
        const struct group_offset *end = &ends.v[i], *c = group_offset_find(&committed, end->tp);
        int64_t current = c ? c->committed : -1, epoch = c ? c->leader_epoch : -1,
                from = c ? current : starts.v[i].answer;
        int64_t lag = end->answer < 0 || from < 0 ? -1 : max_i64(end->answer - from, 0);
        if (rows) {
            report_add(rows, "{s:o, s:i, s:o, s:o, s:o, s:o}", "topic", report_text(end->tp.topic),
                       "partition", end->tp.part, "current_offset", report_number(current), "leader_epoch",
                       report_number(epoch), "log_end_offset", report_number(end->answer), "lag",
                       report_number(lag));
            continue;
        }
        printf("%-*.*s %-*.*s %-10d ", group_w, SHOWN(g->id), topic_w, SHOWN(end->tp.topic), end->tp.part);
        if (t->verbose) {
            print_number(current);
            print_number(epoch);
            print_number(end->answer);
        }
        printf("%-*s\n", t->verbose ? 15 : 0,
               lag < 0 ? "-" : arena_printf(&a->c.arena, "%lld", (long long)lag));
    }
    return 0;
}

static void report_role(json_t *rows, const char *role, const described_ids *v, int32_t n)
{
    for (int32_t i = 0; i < n; i++)
        report_add(rows, "{s:s, s:o, s:o}", "role", role, "subtopology", report_text(v[i].subtopology_id),
                   "partitions", report_ids(v[i].partitions, v[i].partitions_n));
}

static json_t *report_tasks(const described_assignment *x)
{
    json_t *rows = json_array();
    report_role(rows, "active", x->active_tasks, x->active_tasks_n);
    report_role(rows, "standby", x->standby_tasks, x->standby_tasks_n);
    report_role(rows, "warmup", x->warmup_tasks, x->warmup_tasks_n);
    return rows;
}

static int report_group(struct group_tool *t, const struct streams_state *s)
{
    const struct group_state *g = &s->group;
    bool with_offsets = !cli_given(t->o, "members") && !cli_given(t->o, "state");
    json_t *members = json_array(), *offsets = with_offsets ? json_array() : json_null();
    for (int32_t i = 0; i < g->members_n; i++) {
        const described_member *m = &s->described.members[i];
        report_add(members, "{s:o, s:o, s:o, s:o, s:o, s:i, s:o, s:o}", "member_id",
                   report_text(m->member_id), "instance_id", report_text(m->instance_id), "process_id",
                   report_text(m->process_id), "client_id", report_text(m->client_id), "host",
                   report_text(m->client_host), "epoch", m->member_epoch, "tasks",
                   report_tasks(&m->assignment), "target_tasks", report_tasks(&m->target_assignment));
    }
    report_add(t->json, "{s:o, s:o, s:i, s:o, s:i, s:i, s:i, s:o, s:o}", "group", report_text(g->id), "state",
               report_text(g->state), "coordinator", g->coordinator, "assignor",
               report_text(s->described.assignor_name), "epoch", g->epoch, "target_epoch", g->target_epoch,
               "topology_epoch", s->described.topology->epoch, "members", members, "offsets", offsets);
    return with_offsets ? describe_offsets(t, g, offsets) : 0;
}

static int groups_describe(struct group_tool *t)
{
    int rc = 0;
    for (int i = 0; rc == 0 && i < t->groups.n; i++) {
        struct streams_state s;
        rc = streams_state_get(&t->a, t->groups.v[i], cli_given(t->o, "topology"), &s);
        if (rc) break;
        if (t->json) rc = report_group(t, &s);
        else if (cli_given(t->o, "topology")) print_topology(t, &s);
        else if (cli_given(t->o, "members")) print_members(t, &s);
        else if (cli_given(t->o, "state")) print_state(t, &s.group);
        else rc = describe_offsets(t, &s.group, NULL);
    }
    return rc;
}

/* ---- the topics of a topology ---- */

static struct names topics_of(const struct streams_state *s, bool sources)
{
    struct names l = {0};
    for (int32_t i = 0; i < s->described.topology->subtopologies_n; i++) {
        const described_sub *x = &s->described.topology->subtopologies[i];
        for (int32_t k = 0; sources && k < x->source_topics_n; k++) names_add(&l, x->source_topics[k]);
        for (int32_t k = 0; !sources && k < x->repartition_source_topics_n; k++)
            names_add(&l, x->repartition_source_topics[k].name);
        for (int32_t k = 0; !sources && k < x->state_changelog_topics_n; k++)
            names_add(&l, x->state_changelog_topics[k].name);
    }
    names_sort(&l);
    return l;
}

/* Any member could call any topic internal, so only names that Streams would choose for this group count. */
static int topics_internal(struct group_tool *t, const struct streams_state *s, struct names *out)
{
    struct name_filter *filter;
    int rc = name_filter_new(&filter, STREAMS_INTERNAL_NAMES, &t->a.why);
    if (rc) return rc;
    struct names sources = topics_of(s, true), all = topics_of(s, false);
    for (int i = 0; i < all.n; i++) {
        struct slice name = all.v[i], id = s->group.id;
        if (names_have(&sources, name)) continue;
        if (name.n > id.n && slice_eq(slice_of(name.p, id.n), id) && name.p[id.n] == '-' &&
            name_filter_match(filter, name))
            names_add(out, name);
        else
            fprintf(report_remarks(),
                    "\nError: The internal topic '%.*s' is not inferred as internal and thus will not be "
                    "deleted with the group '%.*s'.\n",
                    SHOWN(name), SHOWN(id));
    }
    free(sources.v);
    free(all.v);
    name_filter_free(filter);
    return 0;
}

/* Deletes the internal topics that the options choose. Returns their number or an error. */
static int topics_delete(struct group_tool *t, const struct streams_state *s)
{
    struct names l = {0};
    struct kp_delete_topics_response resp = {0};
    int rc = 0;
    if (cli_given(t->o, "delete-all-internal-topics")) rc = topics_internal(t, s, &l);
    else names_add_option(&l, cli_each(t->o, "delete-internal-topic"));
    const struct kp_delete_topics_request req = {
        .topic_names = l.v, .topic_names_n = l.n, .timeout_ms = t->a.timeout_ms};
    if (l.n) rc = admin_call(&t->a, KP_API_DELETE_TOPICS, 5, &req, &resp); /* the last with plain names */
    for (int32_t i = 0; rc == 0 && i < resp.responses_n; i++)
        if (resp.responses[i].error_code)
            rc = admin_fail_code(&t->a, resp.responses[i].error_code, resp.responses[i].error_message);
    free(l.v);
    return rc ? rc : l.n;
}

static void inputs_committed(struct admin *a, const struct streams_state *s,
                             const struct group_offsets *committed, struct group_offsets *out)
{
    struct names sources = topics_of(s, true);
    for (int32_t i = 0; i < committed->n; i++)
        if (names_have(&sources, committed->v[i].tp.topic)) group_offset_add(a, out, committed->v[i].tp);
    free(sources.v);
}

/* ---- delete ---- */

static int delete_group(struct admin *a, struct slice id, struct streams_state *s)
{
    int rc = streams_state_get(a, id, false, s);
    if (rc == ERR_GROUP_ID_NOT_FOUND)
        return admin_fail(a, "java.lang.IllegalArgumentException",
                          "Group '%.*s' does not exist or is not a streams group.", SHOWN(id));
    if (rc) return rc;
    if (s->group.members_n)
        return admin_fail(a, "org.apache.kafka.common.errors.GroupNotEmptyException",
                          "Streams group '%.*s' is not EMPTY.", SHOWN(id));
    int16_t code = group_delete(a, id);
    return code ? admin_fail_code(a, code, slice_cstr(group_error_text(code))) : 0;
}

struct outcomes {
    struct strbuf good, bad;
};
static void outcomes_add(struct outcomes *o, const struct admin *a, const char *what, struct slice id, int rc)
{
    if (rc >= 0) strbuf_printf(&o->good, "%s%.*s", o->good.n ? "', '" : "", SHOWN(id));
    else
        strbuf_printf(&o->bad, "* %s '%.*s' could not be deleted due to: %s: %s\n", what, SHOWN(id),
                      a->exception, strbuf_cstr(&a->why));
}

static int groups_delete(struct group_tool *t)
{
    struct outcomes groups = {0}, topics = {0};
    for (int i = 0; i < t->groups.n; i++) {
        struct streams_state s;
        int rc = delete_group(&t->a, t->groups.v[i], &s);
        outcomes_add(&groups, &t->a, "Group", t->groups.v[i], rc);
        if (rc) continue;
        rc = topics_delete(t, &s);
        if (rc) outcomes_add(&topics, &t->a, "Internal topics of the streams group", t->groups.v[i], rc);
    }
    if (groups.bad.n) printf("\nError: Deletion of some streams groups failed:\n%s", groups.bad.s);
    else printf("Deletion of requested streams groups ('%s') was successful.\n", strbuf_cstr(&groups.good));
    if (groups.bad.n && groups.good.n)
        printf("\nThese streams groups were deleted successfully: '%s'.\n", groups.good.s);
    if (topics.bad.n) printf("Deletion of some associated internal topics failed:\n%s", topics.bad.s);
    else if (topics.good.n)
        printf("Deletion of associated internal topics of the streams groups ('%s') was successful.\n",
               topics.good.s);
    t->refused = groups.bad.n || topics.bad.n;
    strbuf_fini(&groups.good);
    strbuf_fini(&groups.bad);
    strbuf_fini(&topics.good);
    strbuf_fini(&topics.bad);
    return 0;
}

static int offsets_delete(struct group_tool *t)
{
    const char *group = cli_value(t->o, "group");
    struct group_offsets committed, parts = {0};
    if (cli_given(t->o, "all-input-topics")) {
        struct streams_state s;
        int rc = streams_state_get(&t->a, slice_cstr(group), false, &s);
        if (rc == 0) rc = group_committed(&t->a, s.group.id, s.group.coordinator, &committed);
        if (rc) return rc;
        inputs_committed(&t->a, &s, &committed, &parts);
    }
    t->refused = group_delete_offsets(&t->a, group, cli_each(t->o, "input-topic"), parts) != 0;
    return 0;
}

/* ---- reset ---- */

/* These return 1 if they have printed why the group is left as it is. */
static int reset_plan(struct group_tool *t, const struct streams_state *s, struct group_offsets *plan)
{
    struct admin *a = &t->a;
    const struct cli_option *topics = cli_each(t->o, "input-topic");
    struct group_offsets committed;
    struct topic_part twice;
    if (cli_given(t->o, "from-file")) {
        int rc = group_plan_import(a, cli_value(t->o, "from-file"), t->groups.n > 1, s->group.id, plan);
        if (rc == 0) rc = group_plan_confine(a, topics, plan);
        return rc ? rc : !plan->n;
    }
    int rc = group_committed(a, s->group.id, s->group.coordinator, &committed);
    for (int i = 0; rc == 0 && i < topics->n; i++) rc = group_topic_arg(a, topics->values[i], plan);
    if (rc) return rc;
    if (!topics->n) inputs_committed(a, s, &committed, plan);
    group_offsets_merge(plan, &twice);
    for (int32_t i = 0; i < plan->n; i++) {
        if (group_offset_find(&committed, plan->v[i].tp)) continue;
        fprintf(report_remarks(), "\nError: One or more topics are not part of the group '%.*s'.\n",
                SHOWN(s->group.id));
        plan->n = 0;
        return 1;
    }
    return group_plan_fill(a, t->o, &committed, plan);
}

static int reset_group(struct group_tool *t, struct slice id, struct group_offsets *plan)
{
    struct streams_state s;
    int rc = streams_state_get(&t->a, id, false, &s);
    if (rc) return rc;
    if (s.group.members_n) {
        fprintf(report_remarks(),
                "\nError: Assignments can only be reset if the group '%.*s' is inactive, but the current "
                "state is %.*s.\n",
                SHOWN(id), SHOWN(s.group.state));
        return 1;
    }
    rc = reset_plan(t, &s, plan);
    group_plan_order(plan);
    if (rc || !cli_given(t->o, "execute")) return rc;
    if (plan->n) rc = group_plan_commit(&t->a, t->o, &s.group, plan);
    if (rc) return rc;
    rc = topics_delete(t, &s);
    if (rc >= 0) return 0;
    fprintf(report_remarks(), "\nError: Deleting internal topics for group '%.*s' failed ", SHOWN(id));
    if (rc == ERR_UNKNOWN_TOPIC_OR_PARTITION) fprintf(report_remarks(), "because the topics do not exist.\n");
    else fprintf(report_remarks(), "due to %s: %s\n", t->a.exception, strbuf_cstr(&t->a.why));
    return 1;
}

static int offsets_reset(struct group_tool *t)
{
    struct group_offsets *plans = arena_zalloc(&t->a.c.arena, (size_t)t->groups.n, sizeof *plans);
    if (!t->groups.n) group_reset_idle(t->o);
    for (int i = 0; i < t->groups.n; i++) {
        int rc = reset_group(t, t->groups.v[i], &plans[i]);
        if (rc < 0 && t->json) group_plans_report(t->json, t->o, t->groups.v, plans, i);
        if (rc < 0) return rc;
        t->refused |= rc > 0;
    }
    if (t->json) {
        group_plans_report(t->json, t->o, t->groups.v, plans, t->groups.n);
        return 0;
    }
    if (cli_given(t->o, "export")) {
        group_plans_export(t->groups.v, plans, t->groups.n, cli_each(t->o, "group")->n != 1);
        return 0;
    }
    if (t->groups.n) printf("\n%-30s %-30s %-10s %-15s", "GROUP", "TOPIC", "PARTITION", "NEW-OFFSET");
    for (int i = 0; i < t->groups.n; i++)
        for (int32_t k = 0; k < plans[i].n; k++)
            printf("\n%-30.*s %-30.*s %-10d %-15lld", SHOWN(t->groups.v[i]), SHOWN(plans[i].v[k].tp.topic),
                   plans[i].v[k].tp.part, (long long)plans[i].v[k].committed);
    putchar('\n');
    return 0;
}

/* ---- options ---- */

static void options_check(const struct group_tool *t)
{
    const struct cli_option *o = t->o;
    if (cli_given(o, "reset-offsets"))
        USAGE_EXACTLY_ONE(o, "to-earliest", "to-latest", "to-current", "to-offset", "to-datetime",
                          "by-duration", "shift-by", "from-file");
    if (cli_given(o, "delete-offsets") || (cli_given(o, "reset-offsets") && !cli_given(o, "from-file")))
        USAGE_EXACTLY_ONE(o, "input-topic", "all-input-topics");
    if (cli_given(o, "delete-offsets") && cli_each(t->o, "group")->n != 1)
        usage_error("--delete-offsets needs exactly one --group");
}

static int tool_run(struct group_tool *t)
{
    if (cli_given(t->o, "describe")) return groups_describe(t);
    if (cli_given(t->o, "delete-offsets")) return offsets_delete(t);
    names_sort(&t->groups);
    if (t->groups.n) java_map_sort(t->groups.v, t->groups.n, 16);
    return cli_given(t->o, "delete") ? groups_delete(t) : offsets_reset(t);
}

int streams_groups_main(int argc, char **argv)
{
    struct cli_option o[] = {
        GROUP_TOOL_CONNECTION_OPTIONS,
        USAGE_ACTION("list", "list the streams groups"),
        USAGE_ACTION("describe", "show the lag of groups, or their --members or --state"),
        USAGE_ACTION("delete", "delete groups that have no members"),
        USAGE_ACTION("delete-offsets", "delete a group's offsets of input topics"),
        USAGE_ACTION("reset-offsets", "set the offsets of groups that have no members"),
        USAGE_VALUE("group", "a streams group; may be given several times", .repeat = CLI_EACH,
                    .excludes = "list"),
        USAGE_FLAG("all-groups", "all streams groups"),
        USAGE_VALUE("input-topic", "a topic, or topic:0,1,2; may be given several times", .repeat = CLI_EACH,
                    .excludes = "delete", .applies_to = "reset-offsets delete-offsets"),
        USAGE_FLAG("all-input-topics", "all source topics for which the group has offsets",
                   .excludes = "delete", .applies_to = "reset-offsets delete-offsets"),
        USAGE_FLAG("members", "with --describe: the members and their tasks", .applies_to = "describe",
                   .excludes = "offsets state delete"),
        USAGE_FLAG("offsets", "with --describe: the lag (the default)", .applies_to = "describe",
                   .excludes = "offsets state delete"),
        USAGE_FLAG("topology", "with --describe: whether the broker has a description of the topology",
                   .applies_to = "describe", .excludes = "members offsets state delete"),
        USAGE_VALUE("state", "with --describe: the state; with --list: states to show, stable,empty,...",
                    .if_bare = "", .excludes = "delete all-groups+reset-offsets",
                    .applies_to = "describe list"),
        USAGE_FLAG("verbose", "with --describe: also epochs, offsets and target tasks",
                   .applies_to = "describe"),
        GROUP_TOOL_RESET_OPTIONS("committed offset"),
        USAGE_VALUE("delete-internal-topic", "with --execute: also delete this topic", .repeat = CLI_EACH,
                    .needs = "reset-offsets+execute", .excludes = "delete-all-internal-topics"),
        USAGE_FLAG("delete-all-internal-topics",
                   "with --execute or --delete: also delete the internal topics",
                   .needs = "reset-offsets+execute delete"),
        REPORT_OPTION,
        {0},
    };
    static const struct group_tool_kind kind = {.type = "streams",
                                                .states = state_names,
                                                .states_n = NELEMS(state_names),
                                                .check = options_check,
                                                .run = tool_run};
    return group_tool_main(&kind, argc, argv, o);
}
