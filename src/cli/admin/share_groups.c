/* moldau share-groups: kafka-share-groups.sh of Apache Kafka 4.4. Unlike Kafka's tool, it exits with 1 after
 * any failure. */
#include "admin/group_reset.h"
#include "base/text.h"
#include "cli/commands.h"
#include "cli/report.h"
#include "cli/usage.h"
#include "kp/alter_share_group_offsets.h"
#include "kp/delete_share_group_offsets.h"
#include "kp/describe_share_group_offsets.h"
#include "kp/share_group_describe.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#define COLUMN 15

static const char *const state_names[] = {"Stable", "Dead", "Empty"};

struct tool {
    struct admin a;
    const struct cli_option *o;
    json_t *json;
    struct slice *groups, *topics, states[NELEMS(state_names)];
    int32_t groups_n, topics_n, states_n;
    bool verbose, refused;
};

static void *tool_array(struct tool *t, int32_t n, size_t size)
{
    return arena_zalloc(&t->a.c.arena, (size_t)n + 1, size);
}

/* An option's distinct values, sorted. */
static struct slice *tool_values(struct tool *t, const char *name, int32_t *n)
{
    const struct cli_option *o = t->o;
    while (strcmp(o->name, name) != 0) o++;
    struct slice *v = tool_array(t, o->n, sizeof *v);
    for (int i = 0; i < o->n; i++) v[i] = slice_cstr(o->values[i]);
    qsort(v, (size_t)o->n, sizeof *v, slice_qsort_cmp);
    *n = 0;
    for (int i = 0; i < o->n; i++)
        if (!*n || !slice_eq(v[*n - 1], v[i])) v[(*n)++] = v[i];
    return v;
}

/* Kafka's sentence, unless the broker has more to say than the code does. */
static struct slice error_text(int16_t code, struct slice message)
{
    return message.n && !slice_eq_cstr(message, kafka_error_text(code)) ? message
                                                                        : slice_cstr(group_error_text(code));
}

static int tool_check(struct tool *t, int16_t code, struct slice message)
{
    return code ? admin_fail_code(&t->a, code, error_text(code, message)) : 0;
}

static int wider(int width, struct slice s)
{
    return (int)max_size((size_t)width, s.n);
}

/* ---- asking ---- */

static int coordinator_find(struct tool *t, struct slice id, int32_t *node)
{
    strbuf_reset(&t->a.why);
    int rc = caller_group_coordinator(&t->a.c, id, node, &t->a.why);
    if (rc) exception_of(err_kafka(rc), t->a.exception);
    return rc;
}

static struct group_member member_of(struct tool *t, const struct kp_share_group_describe_response_member *in)
{
    const struct kp_share_group_describe_response_topic_partitions *v = in->assignment.topic_partitions;
    struct group_member m = {
        .id = in->member_id, .host = in->client_host, .client_id = in->client_id, .epoch = in->member_epoch};
    for (int32_t i = 0; i < in->assignment.topic_partitions_n; i++) m.parts_n += v[i].partitions_n;
    m.parts = tool_array(t, m.parts_n, sizeof *m.parts);
    for (int32_t i = 0, at = 0; i < in->assignment.topic_partitions_n; i++)
        for (int32_t k = 0; k < v[i].partitions_n; k++)
            m.parts[at++] = (struct topic_part){v[i].topic_name, v[i].partitions[k]};
    qsort(m.parts, (size_t)m.parts_n, sizeof *m.parts, topic_part_cmp);
    return m;
}

static int state_get(struct tool *t, struct slice id, struct group_state *g)
{
    const struct kp_share_group_describe_request req = {.group_ids = &id, .group_ids_n = 1};
    struct kp_share_group_describe_response resp;
    *g = (struct group_state){.id = id};
    int rc = coordinator_find(t, id, &g->coordinator);
    if (rc == 0) rc = group_call(&t->a, g->coordinator, KP_API_SHARE_GROUP_DESCRIBE, -1, &req, &resp);
    if (rc) return rc;
    if (resp.groups_n != 1) return tool_check(t, KERR_UNKNOWN_SERVER_ERROR, KP_EMPTY);
    g->state = resp.groups->group_state;
    g->assignor = resp.groups->assignor_name;
    g->epoch = resp.groups->group_epoch;
    g->target_epoch = resp.groups->assignment_epoch;
    g->members_n = resp.groups->members_n;
    g->members = tool_array(t, g->members_n, sizeof *g->members);
    for (int32_t i = 0; i < g->members_n; i++) g->members[i] = member_of(t, &resp.groups->members[i]);
    qsort(g->members, (size_t)g->members_n, sizeof *g->members, slice_qsort_cmp);
    return tool_check(t, resp.groups->error_code, resp.groups->error_message);
}

/* Each partition's start offset in `committed` and its lag in `answer`, sorted. */
static int starts_get(struct tool *t, const struct group_state *g, struct group_offsets *out)
{
    struct kp_describe_share_group_offsets_request_group all = {.group_id = g->id, .topics_n = -1};
    const struct kp_describe_share_group_offsets_request req = {&all, 1};
    struct kp_describe_share_group_offsets_response resp;
    int rc = group_call(&t->a, g->coordinator, KP_API_DESCRIBE_SHARE_GROUP_OFFSETS, -1, &req, &resp);
    if (rc) return rc;
    if (resp.groups_n != 1) return tool_check(t, KERR_UNKNOWN_SERVER_ERROR, KP_EMPTY);
    for (int32_t i = 0; i < resp.groups->topics_n; i++)
        for (int32_t k = 0; k < resp.groups->topics[i].partitions_n; k++) {
            const struct kp_describe_share_group_offsets_response_partition *p =
                &resp.groups->topics[i].partitions[k];
            struct group_offset *x = group_offset_add(
                &t->a, out, (struct topic_part){resp.groups->topics[i].topic_name, p->partition_index});
            bool known = !p->error_code && p->start_offset >= 0;
            x->error = p->error_code;
            x->committed = known ? p->start_offset : -1;
            x->leader_epoch = known ? p->leader_epoch : -1;
            x->answer = known ? p->lag : -1;
        }
    if (out->n) qsort(out->v, (size_t)out->n, sizeof *out->v, topic_part_cmp);
    return tool_check(t, resp.groups->error_code, resp.groups->error_message);
}

/* ---- list and describe ---- */

static void print_list(struct tool *t, const struct group_listed *v, int32_t n)
{
    int width = COLUMN;
    bool states = cli_given(t->o, "state");
    for (int32_t i = 0; i < n; i++) width = wider(width, v[i].id);
    if (states && !t->json) printf("%-*s STATE\n", width, "GROUP");
    for (int32_t i = 0; i < n; i++)
        if (t->json)
            report_add(t->json, "{s:o, s:o}", "group", report_text(v[i].id), "state",
                       report_text(v[i].state));
        else if (states) printf("%-*.*s %.*s\n", width, SHOWN(v[i].id), SHOWN(v[i].state));
        else printf("%.*s\n", SHOWN(v[i].id));
}

static void print_members(const struct tool *t, const struct group_state *g)
{
    int group_w = wider(COLUMN, g->id), id_w = COLUMN, host_w = COLUMN, client_w = COLUMN;
    for (int32_t i = 0; i < g->members_n; i++) {
        id_w = wider(id_w, g->members[i].id);
        host_w = wider(host_w, g->members[i].host);
        client_w = wider(client_w, g->members[i].client_id);
    }
    printf("\n%-*s %-*s %-*s %-*s #PARTITIONS  %sASSIGNMENT\n", group_w, "GROUP", id_w, "CONSUMER-ID", host_w,
           "HOST", client_w, "CLIENT-ID", t->verbose ? "MEMBER-EPOCH  " : "");
    for (int32_t i = 0; i < g->members_n; i++) {
        const struct group_member *m = &g->members[i];
        printf("%-*.*s %-*.*s ", group_w, SHOWN(g->id), id_w, SHOWN(m->id));
        printf("%-*.*s %-*.*s %-12d ", host_w, SHOWN(m->host), client_w, SHOWN(m->client_id), m->parts_n);
        if (t->verbose) printf("%-13d ", m->epoch);
        for (int32_t k = 0; k < m->parts_n; k++)
            if (k && slice_eq(m->parts[k].topic, m->parts[k - 1].topic)) printf(",%d", m->parts[k].part);
            else printf("%s%.*s:%d", k ? ";" : "", SHOWN(m->parts[k].topic), m->parts[k].part);
        putchar('\n');
    }
}

static void print_state(struct tool *t, const struct group_state *g)
{
    int port = 0;
    const char *host = caller_node_host(&t->a.c, g->coordinator, &port);
    struct slice node =
        slice_cstr(arena_printf(&t->a.c.arena, "%s:%d  (%d)", host ? host : "-", port, g->coordinator));
    int group_w = wider(COLUMN, g->id), node_w = wider(25, node);
    printf("\n%-*s %-*s %-15s %s#MEMBERS\n", group_w, "GROUP", node_w, "COORDINATOR (ID)", "STATE",
           t->verbose ? "GROUP-EPOCH  ASSIGNMENT-EPOCH  " : "");
    printf("%-*.*s %-*.*s %-15.*s ", group_w, SHOWN(g->id), node_w, SHOWN(node), SHOWN(g->state));
    if (t->verbose) printf("%-12d %-17d ", g->epoch, g->target_epoch);
    printf("%d\n", g->members_n);
}

static const char *number_text(struct tool *t, int64_t n)
{
    return n < 0 ? "-" : arena_printf(&t->a.c.arena, "%lld", (long long)n);
}

static void print_starts(struct tool *t, struct slice id, const struct group_offsets *starts)
{
    int group_w = wider(COLUMN, id), topic_w = COLUMN;
    for (int32_t i = 0; i < starts->n; i++) topic_w = wider(topic_w, starts->v[i].tp.topic);
    if (!starts->n) printf("\nShare group '%.*s' has no offset information.\n", SHOWN(id));
    else
        printf("\n%-*s %-*s PARTITION  %sSTART-OFFSET  LAG\n", group_w, "GROUP", topic_w, "TOPIC",
               t->verbose ? "LEADER-EPOCH  " : "");
    for (int32_t i = 0; i < starts->n; i++) {
        const struct group_offset *x = &starts->v[i];
        printf("%-*.*s %-*.*s %-10d ", group_w, SHOWN(id), topic_w, SHOWN(x->tp.topic), x->tp.part);
        if (t->verbose) printf("%-13s ", number_text(t, x->leader_epoch));
        printf("%-13s %s\n", number_text(t, x->committed), number_text(t, x->answer));
    }
}

static void report_group(struct tool *t, const struct group_state *g, const struct group_offsets *starts)
{
    json_t *members = json_array(), *offsets = starts ? json_array() : json_null();
    for (int32_t i = 0; i < g->members_n; i++) {
        const struct group_member *m = &g->members[i];
        json_t *parts = json_array();
        for (int32_t k = 0; k < m->parts_n; k++)
            report_add(parts, "{s:o, s:i}", "topic", report_text(m->parts[k].topic), "partition",
                       m->parts[k].part);
        report_add(members, "{s:o, s:o, s:o, s:i, s:o}", "member_id", report_text(m->id), "client_id",
                   report_text(m->client_id), "host", report_text(m->host), "epoch", m->epoch, "assignment",
                   parts);
    }
    for (int32_t i = 0; starts && i < starts->n; i++) {
        const struct group_offset *x = &starts->v[i];
        report_add(offsets, "{s:o, s:i, s:o, s:o, s:o}", "topic", report_text(x->tp.topic), "partition",
                   x->tp.part, "start_offset", report_number(x->committed), "leader_epoch",
                   report_number(x->leader_epoch), "lag", report_number(x->answer));
    }
    report_add(t->json, "{s:o, s:o, s:i, s:o, s:i, s:i, s:o, s:o}", "group", report_text(g->id), "state",
               report_text(g->state), "coordinator", g->coordinator, "assignor", report_text(g->assignor),
               "epoch", g->epoch, "target_epoch", g->target_epoch, "members", members, "offsets", offsets);
}

static int groups_describe(struct tool *t)
{
    bool state = cli_given(t->o, "state"), offsets = !state && !cli_given(t->o, "members");
    for (int32_t i = 0; i < t->groups_n; i++) {
        struct group_state g;
        struct group_offsets starts = {0};
        int rc = state_get(t, t->groups[i], &g);
        if (rc == 0 && offsets) rc = starts_get(t, &g, &starts);
        if (rc) return rc;
        if (!t->json && !offsets && !g.members_n)
            fprintf(stderr, "\nShare group '%.*s' has no active members.\n", SHOWN(g.id));
        if (t->json) report_group(t, &g, offsets ? &starts : NULL);
        else if (offsets) print_starts(t, g.id, &starts);
        else if (state) print_state(t, &g);
        else if (g.members_n) print_members(t, &g);
    }
    return 0;
}

/* ---- delete ---- */

static int delete_group(struct tool *t, struct slice id)
{
    struct group_state g;
    int rc = state_get(t, id, &g);
    if (rc == ERR_GROUP_ID_NOT_FOUND)
        return admin_fail(&t->a, "org.apache.kafka.common.errors.GroupIdNotFoundException",
                          "Group '%.*s' is not a share group.", SHOWN(id));
    if (rc) return rc;
    if (g.members_n)
        return admin_fail(&t->a, "org.apache.kafka.common.errors.GroupNotEmptyException",
                          "Share group '%.*s' is not EMPTY.", SHOWN(id));
    return tool_check(t, group_delete(&t->a, id), KP_EMPTY);
}

static void groups_delete(struct tool *t)
{
    struct strbuf good = {0};
    if (t->groups_n) java_map_sort(t->groups, t->groups_n, 16);
    for (int32_t i = 0; i < t->groups_n; i++) {
        if (delete_group(t, t->groups[i]) == 0) {
            strbuf_printf(&good, "%s'%.*s'", good.n ? ", " : "", SHOWN(t->groups[i]));
            continue;
        }
        if (!t->refused) printf("\nError: Deletion of some share groups failed:\n");
        printf("* Group '%.*s' could not be deleted due to: %s: %s\n", SHOWN(t->groups[i]), t->a.exception,
               strbuf_cstr(&t->a.why));
        t->refused = true;
    }
    if (!t->refused) printf("Deletion of requested share groups (%s) was successful.\n", strbuf_cstr(&good));
    else if (good.n) printf("\nThese share groups were deleted successfully: %s\n", good.s);
    strbuf_fini(&good);
}

static int offsets_delete(struct tool *t)
{
    struct kp_delete_share_group_offsets_request req = {
        t->groups[0], tool_array(t, t->topics_n, sizeof *req.topics), t->topics_n};
    struct kp_delete_share_group_offsets_response resp;
    int32_t node;
    int width = COLUMN, rc = coordinator_find(t, req.group_id, &node);
    for (int32_t i = 0; i < t->topics_n; i++) {
        req.topics[i].topic_name = t->topics[i];
        width = wider(width, t->topics[i]);
    }
    if (rc == 0) rc = group_call(&t->a, node, KP_API_DELETE_SHARE_GROUP_OFFSETS, -1, &req, &resp);
    if (rc) return rc;
    struct slice why = error_text(resp.error_code, resp.error_message);
    t->refused = resp.error_code != 0;
    if (resp.error_code) printf("\nError: %.*s\n", SHOWN(why));
    printf("\n%-*s STATUS\n", width, "TOPIC");
    for (int32_t i = 0; resp.error_code && i < t->topics_n; i++)
        printf("%-*.*s Error: %.*s\n", width, SHOWN(t->topics[i]), SHOWN(why));
    if (resp.error_code || !resp.responses_n) return 0;
    qsort(resp.responses, (size_t)resp.responses_n, sizeof *resp.responses, slice_qsort_cmp);
    for (int32_t i = 0; i < resp.responses_n; i++) {
        const struct kp_delete_share_group_offsets_response_topic *x = &resp.responses[i];
        why = x->error_code ? error_text(x->error_code, x->error_message) : KP_EMPTY;
        printf("%-*.*s %s%.*s\n", width, SHOWN(x->topic_name), x->error_code ? "Error: " : "Successful",
               SHOWN(why));
        t->refused |= x->error_code != 0;
    }
    return 0;
}

/* ---- reset ---- */

/* The plan holds the partitions of --topic, if any. Those without a commit are left as they are. */
static int plan_adopt(struct tool *t, struct slice from, struct group_offsets *plan)
{
    struct group_offsets committed;
    int32_t node, kept = 0;
    int rc = coordinator_find(t, from, &node);
    if (rc == 0) rc = group_committed(&t->a, from, node, &committed);
    if (rc) return rc;
    for (int32_t i = 0; i < plan->n; i++) {
        const struct group_offset *x = group_offset_find(&committed, plan->v[i].tp);
        if (x) plan->v[kept++] = *x;
    }
    plan->n = kept;
    if (!t->topics_n) *plan = committed;
    if (plan->n) return group_plan_bound(&t->a, plan);
    return admin_fail(&t->a, "java.lang.IllegalArgumentException",
                      "Consumer group '%.*s' has no committed offsets to copy.", SHOWN(from));
}

static int plan_make(struct tool *t, const struct group_state *g, bool exists, struct group_offsets *plan)
{
    struct group_offsets starts = {0}, known = {0};
    struct topic_part twice;
    int rc = 0;
    if (cli_given(t->o, "from-file"))
        return group_plan_import(&t->a, cli_value(t->o, "from-file"), false, g->id, plan);
    for (int32_t i = 0; rc == 0 && i < t->topics_n; i++)
        rc = group_topic_arg(&t->a, (const char *)t->topics[i].p, plan);
    if (rc) return rc;
    group_offsets_merge(plan, &twice);
    if (cli_given(t->o, "from-consumer-group"))
        return plan_adopt(t, slice_cstr(cli_value(t->o, "from-consumer-group")), plan);
    if (exists) rc = starts_get(t, g, &starts);
    for (int32_t i = 0; rc == 0 && i < starts.n; i++) {
        if (cli_given(t->o, "to-current")) rc = tool_check(t, starts.v[i].error, KP_EMPTY);
        if (!t->topics_n) group_offset_add(&t->a, plan, starts.v[i].tp);
        if (starts.v[i].committed >= 0) *group_offset_add(&t->a, &known, starts.v[i].tp) = starts.v[i];
    }
    return rc ? rc : group_plan_fill(&t->a, t->o, &known, plan);
}

static int plan_apply(struct tool *t, const struct group_state *g, struct group_offsets *plan)
{
    struct kp_alter_share_group_offsets_request req = {g->id, tool_array(t, plan->n, sizeof *req.topics), 0};
    struct kp_alter_share_group_offsets_request_partition *parts = tool_array(t, plan->n, sizeof *parts);
    struct kp_alter_share_group_offsets_response resp;
    qsort(plan->v, (size_t)plan->n, sizeof *plan->v, topic_part_cmp);
    for (int32_t i = 0; i < plan->n; i++) {
        const struct group_offset *x = &plan->v[i];
        if (!i || !slice_eq(x->tp.topic, x[-1].tp.topic))
            req.topics[req.topics_n++] =
                (struct kp_alter_share_group_offsets_request_topic){x->tp.topic, parts + i, 0};
        req.topics[req.topics_n - 1].partitions_n++;
        parts[i] = (struct kp_alter_share_group_offsets_request_partition){x->tp.part, x->committed};
    }
    int rc = group_call(&t->a, g->coordinator, KP_API_ALTER_SHARE_GROUP_OFFSETS, -1, &req, &resp);
    if (rc == 0) rc = tool_check(t, resp.error_code, resp.error_message);
    for (int32_t i = 0; rc == 0 && i < resp.responses_n; i++)
        for (int32_t k = 0; rc == 0 && k < resp.responses[i].partitions_n; k++)
            rc = tool_check(t, resp.responses[i].partitions[k].error_code,
                            resp.responses[i].partitions[k].error_message);
    return rc;
}

static int offsets_reset(struct tool *t)
{
    struct group_state g;
    struct group_offsets plan = {0};
    int rc = state_get(t, t->groups[0], &g);
    if (rc && rc != ERR_GROUP_ID_NOT_FOUND) return rc;
    if (g.members_n) {
        fprintf(stderr, "Share group '%.*s' is not empty.\n", SHOWN(g.id));
        t->refused = true;
        return 0;
    }
    rc = plan_make(t, &g, rc == 0, &plan);
    if (rc == 0 && plan.n && cli_given(t->o, "execute")) rc = plan_apply(t, &g, &plan);
    if (rc) return rc;
    t->refused = !plan.n && cli_given(t->o, "from-file");
    group_plan_order(&plan);
    if (cli_given(t->o, "export")) group_plans_export(&g.id, &plan, 1);
    else if (plan.n) group_plans_print(&g.id, &plan, 1);
    else putchar('\n');
    return 0;
}

/* ---- options ---- */

static void options_states(struct tool *t)
{
    bool chosen[NELEMS(state_names)] = {0};
    for (struct slice list = slice_cstr(usage_value(t->o, "state", "")), name;
         text_take_name(&list, &name);) {
        size_t k = 0;
        while (k < NELEMS(chosen) && (strlen(state_names[k]) != name.n ||
                                      strncasecmp(state_names[k], (const char *)name.p, name.n) != 0))
            k++;
        if (k == NELEMS(chosen))
            usage_error("Invalid state list '%s'. Valid states are: Stable, Dead, Empty",
                        cli_value(t->o, "state"));
        if (!chosen[k]) t->states[t->states_n++] = slice_cstr(state_names[k]);
        chosen[k] = true;
    }
    if (t->states_n && !cli_given(t->o, "list"))
        usage_error("Option [describe] does not take a value for [state]");
}

static void options_check(const struct cli_option *o)
{
    static const char *const needs[][3] = {
        /* an option, and one or two of which it needs one */
        {"members", "describe"},
        {"offsets", "describe"},
        {"verbose", "describe"},
        {"state", "describe", "list"},
        {"dry-run", "reset-offsets"},
        {"all-topics", "reset-offsets"},
        {"topic", "reset-offsets", "delete-offsets"},
        {"delete-offsets", "topic"},
        {"delete-offsets", "group"},
        {"reset-offsets", "group"},
    };
    usage_required(o, "bootstrap-server");
    USAGE_EXACTLY_ONE(o, "list", "describe", "delete", "reset-offsets", "delete-offsets");
    USAGE_AT_MOST_ONE(o, "members", "offsets", "state");
    USAGE_AT_MOST_ONE(o, "list", "group");
    for (size_t i = 0; i < NELEMS(needs); i++) {
        const char *const *n = needs[i];
        if (cli_given(o, n[0]) && !cli_given(o, n[1]) && !(n[2] && cli_given(o, n[2])))
            usage_error("--%s needs --%s%s%s", n[0], n[1], n[2] ? " or --" : "", n[2] ? n[2] : "");
    }
    if (!cli_given(o, "list")) USAGE_EXACTLY_ONE(o, "group", "all-groups");
    if (!cli_given(o, "reset-offsets")) return;
    USAGE_EXACTLY_ONE(o, "dry-run", "execute");
    USAGE_EXACTLY_ONE(o, "to-earliest", "to-latest", "to-current", "to-offset", "to-datetime", "by-duration",
                      "shift-by", "from-file", "from-consumer-group");
    usage_choice(o, !cli_given(o, "from-consumer-group"),
                 (const char *const[]){"topic", "all-topics", "from-file", NULL});
    usage_number(o, "to-offset", 0, INT64_MIN, INT64_MAX);
    usage_number(o, "shift-by", 0, INT64_MIN / 2, INT64_MAX / 2);
}

static int tool_run(struct tool *t)
{
    t->groups = tool_values(t, "group", &t->groups_n);
    t->topics = tool_values(t, "topic", &t->topics_n);
    if (cli_given(t->o, "reset-offsets") || cli_given(t->o, "delete-offsets")) {
        if (t->groups_n != 1) usage_error("Offsets can be changed for only one --group at a time");
        return cli_given(t->o, "reset-offsets") ? offsets_reset(t) : offsets_delete(t);
    }
    if (!t->groups_n) {
        const struct slice type = slice_cstr("share");
        struct group_listed *v;
        int rc = group_list(&t->a, t->states, t->states_n, &type, 1, &v, &t->groups_n);
        if (rc) return rc;
        if (cli_given(t->o, "list")) print_list(t, v, t->groups_n);
        t->groups = tool_array(t, t->groups_n, sizeof *t->groups);
        for (int32_t i = 0; i < t->groups_n; i++) t->groups[i] = v[i].id;
        qsort(t->groups, (size_t)t->groups_n, sizeof *t->groups, slice_qsort_cmp);
    }
    if (cli_given(t->o, "delete")) groups_delete(t);
    return cli_given(t->o, "describe") ? groups_describe(t) : 0;
}

int share_groups_main(int argc, char **argv)
{
    struct cli_option o[] = {
        USAGE_VALUE("bootstrap-server", "REQUIRED: the servers to connect to"),
        USAGE_VALUE("command-config", "a file of client properties"),
        USAGE_VALUE("timeout", "milliseconds to wait for a response (default: 30000)"),
        USAGE_FLAG("list", "list the share groups"),
        USAGE_FLAG("describe", "show the start offsets and lag of groups, or their --members or --state"),
        USAGE_FLAG("delete", "delete groups that have no members"),
        USAGE_FLAG("delete-offsets", "make a group that has no members forget topics"),
        USAGE_FLAG("reset-offsets", "set the start offsets of a group that is new or has no members"),
        USAGE_VALUE("group", "a share group; may be repeated with --describe and --delete"),
        USAGE_FLAG("all-groups", "all share groups"),
        USAGE_VALUE("topic", "a topic, or for a reset topic:0,1,2; may be given several times"),
        USAGE_FLAG("all-topics", "with --reset-offsets: all topics of the group"),
        USAGE_FLAG("members", "with --describe: the members and their partitions"),
        USAGE_FLAG("offsets", "with --describe: start offsets and lag (the default)"),
        USAGE_VALUE("state", "with --describe: the state; with --list: states to show, stable,empty,dead"),
        USAGE_FLAG("verbose", "with --describe: also epochs"),
        USAGE_FLAG("dry-run", "with --reset-offsets: only show the plan"),
        USAGE_FLAG("execute", "with --reset-offsets: apply the plan"),
        USAGE_FLAG("export", "with --reset-offsets: print the plan as CSV"),
        USAGE_FLAG("to-earliest", "to the earliest offset"),
        USAGE_FLAG("to-latest", "to the latest offset"),
        USAGE_FLAG("to-current", "to the current start offset"),
        USAGE_VALUE("to-offset", "to this offset"),
        USAGE_VALUE("to-datetime", "to the first record since YYYY-MM-DDThh:mm:ss.sss"),
        USAGE_VALUE("by-duration", "to the first record of the last PnDTnHnMnS"),
        USAGE_VALUE("shift-by", "by this many records; negative moves back"),
        USAGE_VALUE("from-file", "to the offsets in a CSV file: topic,partition,offset"),
        USAGE_VALUE("from-consumer-group", "to the offsets that this consumer group has committed"),
        REPORT_OPTION,
        {0},
    };
    cli_optional_value(argc, argv, "--state=");
    usage_parse(argc, argv,
                "usage: moldau share-groups --bootstrap-server HOST:PORT ACTION [OPTION]...\n"
                "Lists, describes and deletes share groups, and manages their offsets.",
                o, NULL, NULL);
    struct tool t = {.o = o, .verbose = cli_given(o, "verbose")};
    int64_t timeout_ms = usage_number(o, "timeout", 0, 1, INT32_MAX);
    options_check(o);
    options_states(&t);
    t.json = report_begin(cli_value(o, "output"), cli_given(o, "list") || cli_given(o, "describe"));
    int rc = admin_open(&t.a, o, cli_value(o, "bootstrap-server"), NULL);
    if (timeout_ms) t.a.c.timeout_ms = timeout_ms;
    if (rc == 0) rc = tool_run(&t);
    bool wrapped = !cli_given(o, "reset-offsets"); /* in Java's ExecutionException */
    if (rc && !t.json)
        printf("\nError: Executing share group command failed due to %s%s%s\n", wrapped ? t.a.exception : "",
               wrapped ? ": " : "", strbuf_cstr(&t.a.why));
    if (rc) admin_uncaught(&t.a);
    report_end(t.json, "groups", rc);
    admin_close(&t.a);
    cli_options_free(o);
    return rc || t.refused;
}
