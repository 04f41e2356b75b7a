#include "groups/group_tool.h"
#include "base/grow.h"
#include "base/text.h"
#include "groups/group_reset.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

void names_add(struct names *l, struct slice name)
{
    l->v = grown(l->v, l->n, &l->cap, sizeof *l->v);
    l->v[l->n++] = name;
}

void names_sort(struct names *l)
{
    int kept = 0;
    if (l->n) qsort(l->v, (size_t)l->n, sizeof *l->v, slice_qsort_cmp);
    for (int i = 0; i < l->n; i++)
        if (!kept || !slice_eq(l->v[kept - 1], l->v[i])) l->v[kept++] = l->v[i];
    l->n = kept;
}

bool names_have(const struct names *l, struct slice name)
{
    return l->n && bsearch(&name, l->v, (size_t)l->n, sizeof name, slice_qsort_cmp);
}

void names_add_option(struct names *l, const struct cli_option *o)
{
    for (int i = 0; i < o->n; i++) names_add(l, slice_cstr(o->values[i]));
}

static void required_check(const struct cli_option *o)
{
    usage_required(o, "bootstrap-server");
    if (!cli_given(o, "list")) USAGE_EXACTLY_ONE(o, "group", "all-groups");
    if (cli_given(o, "reset-offsets")) USAGE_EXACTLY_ONE(o, "dry-run", "execute");
    usage_number(o, "to-offset", 0, INT64_MIN, INT64_MAX);
    usage_number(o, "shift-by", 0, INT64_MIN / 2, INT64_MAX / 2);
}

static struct slice state_named(struct slice name, const char *list, const char *const *known, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (strlen(known[i]) == name.n && strncasecmp(known[i], (const char *)name.p, name.n) == 0)
            return slice_cstr(known[i]);
    fprintf(stderr, "Invalid state list '%s'. Valid states are: ", list);
    for (size_t i = 0; i + 1 < n; i++) fprintf(stderr, "%s, ", known[i]);
    usage_error("%s", known[n - 1]);
}

static int32_t states_parse(const struct cli_option *o, const char *const *known, size_t known_n,
                            struct slice *out)
{
    const char *list = usage_value(o, "state", "");
    int32_t n = 0;
    for (struct slice rest = slice_cstr(list), name; text_take_name(&rest, &name);) {
        struct slice state = state_named(name, list, known, known_n);
        int32_t at = 0;
        while (at < n && !slice_eq(out[at], state)) at++;
        if (at == n) out[n++] = state;
    }
    if (n && !cli_given(o, "list")) usage_error("Option [describe] does not take a value for [state]");
    return n;
}

static void list_print(const struct cli_option *o, json_t *json, const struct group_listed *v, int32_t n)
{
    int width = 15;
    bool states = cli_given(o, "state");
    for (int32_t i = 0; i < n; i++) width = wider(width, v[i].id);
    if (states && !json) printf("%-*s STATE\n", width, "GROUP");
    for (int32_t i = 0; i < n; i++)
        if (json)
            report_add(json, "{s:o, s:o}", "group", report_text(v[i].id), "state", report_text(v[i].state));
        else if (states) printf("%-*.*s %.*s\n", width, SHOWN(v[i].id), SHOWN(v[i].state));
        else printf("%.*s\n", SHOWN(v[i].id));
}

struct slice group_tool_node(struct admin *a, int32_t node, const char *gap)
{
    int port = 0;
    const char *host = caller_node_host(&a->c, node, &port);
    return slice_cstr(arena_printf(&a->c.arena, "%s:%d%s(%d)", host ? host : "-", port, gap, node));
}

static int tool_run(const struct group_tool_kind *kind, struct group_tool *t, struct slice *states,
                    int32_t states_n)
{
    const struct slice type = slice_cstr(kind->type);
    struct group_listed *v = NULL;
    int32_t n = 0;
    bool list = cli_given(t->o, "list");
    int rc =
        list || cli_given(t->o, "all-groups") ? group_list(&t->a, states, states_n, &type, 1, &v, &n) : 0;
    if (rc) return rc;
    if (list) {
        list_print(t->o, t->json, v, n);
        return 0;
    }
    for (int32_t i = 0; i < n; i++) names_add(&t->groups, v[i].id);
    names_add_option(&t->groups, cli_each(t->o, "group"));
    return kind->run(t);
}

int group_tool_main(const struct group_tool_kind *kind, int argc, char **argv, struct cli_option *o)
{
    char usage[200];
    struct slice states[GROUP_TOOL_STATES_MAX];
    ASSERT(kind->states_n <= NELEMS(states));
    snprintf(usage, sizeof usage,
             "usage: moldau %s-groups --bootstrap-server HOST:PORT ACTION [OPTION]...\n"
             "Lists, describes and deletes %s groups, and manages their offsets.",
             kind->type, kind->type);
    usage_parse(argc, argv, usage, o, NULL, NULL);
    struct group_tool t = {.o = o, .verbose = cli_given(o, "verbose")};
    int64_t timeout_ms = usage_number(o, "timeout", 0, 1, INT32_MAX);
    required_check(o);
    kind->check(&t);
    int32_t states_n = states_parse(o, kind->states, kind->states_n, states);
    t.json = report_begin(cli_value(o, "output"),
                          cli_given(o, "list") || (cli_given(o, "describe") && !cli_given(o, "topology")) ||
                              group_reset_reports(o));
    int rc = admin_open(&t.a, o, cli_value(o, "bootstrap-server"), NULL);
    if (timeout_ms) t.a.c.timeout_ms = timeout_ms;
    if (rc == 0) rc = tool_run(kind, &t, states, states_n);
    bool plain = kind->plain_reset_errors && cli_given(o, "reset-offsets");
    if (rc && !t.json)
        printf("\nError: Executing %s group command failed due to %s%s%s\n", kind->type,
               plain ? "" : t.a.exception, plain ? "" : ": ", strbuf_cstr(&t.a.why));
    if (rc) admin_uncaught(&t.a);
    bool failed = rc || (t.refused && group_reset_reports(o));
    report_end(t.json, "groups", failed && !group_plans_changed_any(t.json));
    admin_close(&t.a);
    free(t.groups.v);
    return rc || t.refused;
}
