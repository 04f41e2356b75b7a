/* The options, output and course of a run that share-groups and streams-groups have in common. */
#ifndef MOLDAU_GROUP_TOOL_H
#define MOLDAU_GROUP_TOOL_H

#include "groups/group_state.h"
#include "output/report.h"
#include "options/usage.h"

#define GROUP_TOOL_CONNECTION_OPTIONS                                                                        \
    USAGE_VALUE("bootstrap-server", "REQUIRED: the servers to connect to"),                                  \
        USAGE_VALUE("command-config", "a file of client properties"),                                        \
        USAGE_VALUE("timeout", "milliseconds to wait for a response (default: 30000)")
#define GROUP_TOOL_RESET_OPTIONS(current)                                                                    \
    USAGE_FLAG("dry-run", "with --reset-offsets: only show the plan", .excludes = "delete delete-offsets",   \
               .applies_to = "reset-offsets"),                                                               \
        USAGE_FLAG("execute", "with --reset-offsets: apply the plan", .yields_to = "list describe"),         \
        USAGE_FLAG("export", "with --reset-offsets: print the plan as CSV", .applies_to = "reset-offsets"),  \
        USAGE_FLAG("to-earliest", "to the earliest offset", .applies_to = "reset-offsets"),                  \
        USAGE_FLAG("to-latest", "to the latest offset", .applies_to = "reset-offsets"),                      \
        USAGE_FLAG("to-current", "to the " current, .applies_to = "reset-offsets"),                          \
        USAGE_VALUE("to-offset", "to this offset", .applies_to = "reset-offsets", .repeat = CLI_ONCE),       \
        USAGE_VALUE("to-datetime", "to the first record since YYYY-MM-DDThh:mm:ss.sss",                      \
                    .applies_to = "reset-offsets", .repeat = CLI_ONCE),                                      \
        USAGE_VALUE("by-duration", "to the first record of the last PnDTnHnMnS",                             \
                    .applies_to = "reset-offsets", .repeat = CLI_ONCE),                                      \
        USAGE_VALUE("shift-by", "by this many records; negative moves back", .applies_to = "reset-offsets",  \
                    .repeat = CLI_ONCE),                                                                     \
        USAGE_VALUE("from-file", "to the offsets in a CSV file: topic,partition,offset",                     \
                    .applies_to = "reset-offsets")

#define GROUP_TOOL_STATES_MAX 8

/* A list of names that borrows their texts. Starts zeroed; the owner frees v. */
struct names {
    struct slice *v;
    int n, cap;
};
void names_add(struct names *l, struct slice name);
void names_add_option(struct names *l, const struct cli_option *o);
/* Sorts the names and removes duplicates. */
void names_sort(struct names *l);
/* The list must be sorted. */
bool names_have(const struct names *l, struct slice name);

/* One run of a tool. */
struct group_tool {
    struct admin a;
    const struct cli_option *o;
    json_t *json;        /* NULL: the output is text */
    struct names groups; /* the groups that --group or --all-groups chose */
    bool verbose;
    bool refused; /* a failure has been printed, so the exit code is 1 */
};

struct group_tool_kind {
    const char *type;          /* the group type, as ListGroups names it */
    const char *const *states; /* the values that --state accepts */
    size_t states_n;
    bool plain_reset_errors; /* Kafka's tool prints the failure of a reset without its exception */
    void (*check)(const struct group_tool *t); /* exits after a usage error */
    int (*run)(struct group_tool *t);          /* any action but --list */
};
/* Parses the arguments into o, connects, runs the action and reports its failure. Returns the exit code. */
int group_tool_main(const struct group_tool_kind *kind, int argc, char **argv, struct cli_option *o);

/* "host:port", the gap and "(id)", in the admin's arena. */
struct slice group_tool_node(struct admin *a, int32_t node, const char *gap);

static inline int wider(int width, struct slice s)
{
    return (int)max_size((size_t)width, s.n);
}

#endif
