#include "admin/group_tool.h"
#include "base/text.h"

#include <stdio.h>
#include <strings.h>

static void needs_check(const struct cli_option *o, const struct option_need *v, size_t n)
{
    for (const struct option_need *x = v; x < v + n; x++) {
        if (!cli_given(o, x->option) || cli_given(o, x->needs)) continue;
        if (!x->or_needs) usage_error("--%s needs --%s", x->option, x->needs);
        if (!cli_given(o, x->or_needs))
            usage_error("--%s needs --%s or --%s", x->option, x->needs, x->or_needs);
    }
}

void group_tool_check(const struct cli_option *o, const struct option_need *needs, size_t n)
{
    static const struct option_need common[] = {
        {"members", "describe", NULL}, {"offsets", "describe", NULL},      {"verbose", "describe", NULL},
        {"state", "describe", "list"}, {"dry-run", "reset-offsets", NULL},
    };
    usage_required(o, "bootstrap-server");
    USAGE_EXACTLY_ONE(o, "list", "describe", "delete", "reset-offsets", "delete-offsets");
    USAGE_AT_MOST_ONE(o, "members", "offsets", "state", "topology");
    USAGE_AT_MOST_ONE(o, "list", "group");
    needs_check(o, common, NELEMS(common));
    needs_check(o, needs, n);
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

int32_t group_tool_states(const struct cli_option *o, const char *const *known, size_t known_n,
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

void group_tool_print_list(const struct cli_option *o, json_t *json, const struct group_listed *v, int32_t n)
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
