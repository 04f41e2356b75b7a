/* moldau groups: what kafka-groups.sh of Apache Kafka 4.4 does: lists the groups of all types. */
#include "groups/group_state.h"
#include "output/report.h"
#include "cli/tools.h"
#include "kp/list_groups.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

struct found {
    struct kp_list_groups_response_listed_group *v;
    int32_t n;
};

static int list(struct admin *a, struct found *out)
{
    struct kp_metadata_response meta;
    strbuf_reset(&a->why);
    int rc = caller_metadata(&a->c, NULL, 0, &meta, &a->why);
    for (int32_t i = 0; rc == 0 && i < meta.brokers_n; i++) {
        struct kp_list_groups_request q;
        struct kp_list_groups_response r;
        kp_list_groups_request_init(&q);
        rc = group_call(a, meta.brokers[i].node_id, KP_API_LIST_GROUPS, -1, &q, &r);
        if (rc == 0 && r.error_code) rc = admin_fail_code(a, r.error_code, (struct slice){0});
        if (rc) break;
        out->v = xrealloc(out->v, (size_t)(out->n + r.groups_n + 1) * sizeof *out->v);
        for (int32_t k = 0; k < r.groups_n; k++) out->v[out->n++] = r.groups[k];
    }
    return rc;
}

/* Types are told in lower case, and shown with a capital. */
static const char *const types[] = {"Classic", "Consumer", "Share", "Streams"};
static const char *type_of(const struct kp_list_groups_response_listed_group *g)
{
    for (size_t i = 0; i < NELEMS(types); i++)
        if (g->group_type.n == strlen(types[i]) &&
            strncasecmp((const char *)g->group_type.p, types[i], g->group_type.n) == 0)
            return types[i];
    return g->group_type.n ? "Unknown" : "Classic"; /* brokers before 3.8 know one type */
}
static bool passes(const struct cli_option *o, const char *protocol,
                   const struct kp_list_groups_response_listed_group *g)
{
    const char *wanted = cli_value(o, "group-type"), *type = type_of(g);
    if (cli_given(o, "share")) wanted = "share";
    if (cli_given(o, "streams")) wanted = "streams";
    if (cli_given(o, "consumer"))
        return strcmp(type, "Consumer") == 0 ||
               (strcmp(type, "Classic") == 0 &&
                (!g->protocol_type.n || slice_eq_cstr(g->protocol_type, "consumer")));
    return (!wanted || strcasecmp(type, wanted) == 0) &&
           (!protocol || slice_eq_cstr(g->protocol_type, protocol));
}
static int by_id(const void *a, const void *b)
{
    const struct kp_list_groups_response_listed_group *x = a, *y = b;
    return slice_cmp(x->group_id, y->group_id);
}

static void check(const struct cli_option *o)
{
    const char *type = cli_value(o, "group-type");
    bool known = !type;
    for (size_t i = 0; type && i < NELEMS(types); i++) known |= strcasecmp(type, types[i]) == 0;
    if (!known)
        tool_usage_error("--group-type must be a valid group type: classic, consumer, share or streams.");
}

int groups_main(int argc, char **argv)
{
    struct cli_option o[] = {
        USAGE_VALUE("bootstrap-server", "host:port of a broker"),
        USAGE_VALUE("command-config", "a properties file for the client"),
        USAGE_ACTION("list", "list the groups",
                     .refusal = "Command must include exactly one action: --list."),
        USAGE_FLAG("consumer", "only consumer groups, including classic groups of consumers",
                   .excludes = "group-type share streams protocol"),
        USAGE_VALUE("group-type", "only groups of this type: classic, consumer, share or streams",
                    .excludes = "share streams"),
        USAGE_VALUE("protocol", "only groups of this protocol type"),
        USAGE_FLAG("share", "only share groups", .excludes = "streams protocol"),
        USAGE_FLAG("streams", "only streams groups", .excludes = "protocol"),
        REPORT_OPTION,
        {0},
    };
    struct admin a;
    struct found all = {0};
    cli_parse(argc, argv, "moldau groups: list the groups of all types", o, NULL, NULL);
    const char *bootstrap = cli_bootstrap(o), *protocol = cli_value(o, "protocol");
    check(o);
    json_t *json = report_begin(cli_value(o, "output"), true);
    int rc = admin_open(&a, o, bootstrap, NULL), width = 20;
    if (rc == 0) rc = list(&a, &all);
    int32_t n = 0;
    for (int32_t i = 0; i < all.n; i++)
        if (passes(o, protocol, &all.v[i])) all.v[n++] = all.v[i];
    if (n) qsort(all.v, (size_t)n, sizeof *all.v, by_id);
    for (int32_t i = 0; i < n; i++)
        if ((int)all.v[i].group_id.n > width) width = (int)all.v[i].group_id.n;
    if (rc) fprintf(stderr, "Error: the groups cannot be listed: %s\n", strbuf_cstr(&a.why));
    else if (!json) printf("%-*s %-*s %-*s\n", width, "GROUP", width, "TYPE", width, "PROTOCOL");
    for (int32_t i = 0; rc == 0 && i < n; i++)
        if (json)
            report_add(json, "{s:o, s:s, s:o, s:o}", "group", report_text(all.v[i].group_id), "type",
                       type_of(&all.v[i]), "protocol", report_text(all.v[i].protocol_type), "state",
                       report_text(all.v[i].group_state));
        else
            printf("%-*.*s %-*s %-*.*s \n", width, SHOWN(all.v[i].group_id), width, type_of(&all.v[i]), width,
                   SHOWN(all.v[i].protocol_type));
    report_end(json, "groups", rc);
    free(all.v);
    admin_close(&a);
    return rc ? 1 : 0;
}
