/* moldau metadata-quorum: what kafka-metadata-quorum.sh of Apache Kafka 4.4 does: tells who votes and who
 * follows in the metadata quorum, and changes its voters. */
#include "cluster/metadata_quorum_int.h"
#include "base/text.h"
#include "base/url.h"
#include "cluster/nodes.h"
#include "options/args.h"
#include "output/report.h"
#include "output/table.h"
#include "cli/tools.h"
#include "kp/add_raft_voter.h"
#include "kp/describe_cluster.h"
#include "kp/describe_quorum.h"
#include "kp/remove_raft_voter.h"
#include "os/blocking.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#define TEXT(s) (int)(s).n, (const char *)(s).p

typedef struct kp_describe_quorum_response_replica_state replica_state;

/* ---- describe ---- */
static void quorum_of(struct admin *a, struct kp_describe_quorum_response *out)
{
    if (admin_quorum(a, out)) exit(admin_uncaught(a));
}

static const replica_state *leader_of(const struct kp_describe_quorum_response_partition_data *p)
{
    for (int32_t i = 0; i < p->current_voters_n; i++)
        if (p->current_voters[i].replica_id == p->leader_id) return &p->current_voters[i];
    fflush(stdout);
    fprintf(stderr, "No value present\njava.util.NoSuchElementException: No value present\n\n");
    exit(1);
}

static void put_time(struct table *t, int64_t ms, bool human, const char *what)
{
    int64_t now = os_now_wall_ms();
    if (ms < 0 || !human) {
        table_cell(t, "%lld", (long long)ms);
        return;
    }
    if (ms == 0 || ms > now)
        cli_die("Error while computing relative time, possible drift in system clock.\nCurrent timestamp is "
                "%lld, %s timestamp is %lld",
                (long long)now, what, (long long)ms);
    table_cell(t, "%lld ms ago", (long long)(now - ms));
}

static void put_replica(struct table *t, const replica_state *r, int64_t end, bool human, const char *status)
{
    char dir[UUID_TEXT_BYTES];
    uuid_format(r->replica_directory_id, dir);
    table_cell(t, "%d", r->replica_id);
    table_cell(t, "%s", dir);
    table_cell(t, "%lld", (long long)r->log_end_offset);
    table_cell(t, "%lld", (long long)(end - r->log_end_offset));
    put_time(t, r->last_fetch_timestamp, human, "last fetch");
    put_time(t, r->last_caught_up_timestamp, human, "last caught up");
    table_cell(t, "%s", status);
}

static int describe_replication(struct admin *a, bool human)
{
    struct kp_describe_quorum_response r;
    quorum_of(a, &r);
    const struct kp_describe_quorum_response_partition_data *p = r.topics[0].partitions;
    const replica_state *leader = leader_of(p);
    struct table t = TABLE("NodeId", "DirectoryId", "LogEndOffset", "Lag", "LastFetchTimestamp",
                           "LastCaughtUpTimestamp", "Status");
    put_replica(&t, leader, leader->log_end_offset, human, "Leader");
    for (int32_t i = 0; i < p->current_voters_n; i++)
        if (p->current_voters[i].replica_id != p->leader_id)
            put_replica(&t, &p->current_voters[i], leader->log_end_offset, human, "Follower");
    for (int32_t i = 0; i < p->observers_n; i++)
        put_replica(&t, &p->observers[i], leader->log_end_offset, human, "Observer");
    table_print(&t);
    return 0;
}

static void print_endpoint(const char *between, struct slice name, struct slice host, int port)
{
    bool v6 = memchr(host.p, ':', host.n) != NULL;
    printf("%s%.*s://%s%.*s%s:%d", between, TEXT(name), v6 ? "[" : "", TEXT(host), v6 ? "]" : "", port);
}

static void print_nodes(const char *title, const replica_state *v, int32_t n,
                        const struct kp_describe_quorum_response *r)
{
    printf("%-24s[", title);
    for (int32_t i = 0; i < n; i++) {
        char dir[UUID_TEXT_BYTES];
        uuid_format(v[i].replica_directory_id, dir);
        printf("%s{\"id\": %d", i ? ", " : "", v[i].replica_id);
        if (!uuid_is_zero(v[i].replica_directory_id)) printf(", \"directoryId\": \"%s\"", dir);
        for (int32_t k = 0; k < r->nodes_n; k++) {
            if (r->nodes[k].node_id != v[i].replica_id || !r->nodes[k].listeners_n) continue;
            printf(", \"endpoints\": [");
            for (int32_t e = 0; e < r->nodes[k].listeners_n; e++) {
                print_endpoint(e ? "\", \"" : "\"", r->nodes[k].listeners[e].name,
                               r->nodes[k].listeners[e].host, r->nodes[k].listeners[e].port);
            }
            printf("\"]");
        }
        printf("}");
    }
    printf("]\n");
}

static int describe_status(struct admin *a)
{
    struct kp_describe_cluster_response cluster;
    struct kp_describe_quorum_response r;
    if (admin_cluster(a, false, &cluster)) return admin_uncaught(a);
    quorum_of(a, &r);
    const struct kp_describe_quorum_response_partition_data *p = r.topics[0].partitions;
    const replica_state *leader = leader_of(p), *last = &p->current_voters[0];
    for (int32_t i = 1; i < p->current_voters_n; i++)
        if (p->current_voters[i].log_end_offset < last->log_end_offset) last = &p->current_voters[i];
    int64_t lag_ms = 0;
    if (last != leader)
        lag_ms = leader->last_caught_up_timestamp < 0 || last->last_caught_up_timestamp < 0
                     ? -1
                     : leader->last_caught_up_timestamp - last->last_caught_up_timestamp;
    printf("ClusterId:              %.*s\nLeaderId:               %d\nLeaderEpoch:            %d\n"
           "HighWatermark:          %lld\nMaxFollowerLag:         %lld\nMaxFollowerLagTimeMs:   %lld\n",
           TEXT(cluster.cluster_id), p->leader_id, p->leader_epoch, (long long)p->high_watermark,
           (long long)(leader->log_end_offset - last->log_end_offset), (long long)lag_ms);
    print_nodes("CurrentVoters:", p->current_voters, p->current_voters_n, &r);
    print_nodes("CurrentObservers:", p->observers, p->observers_n, &r);
    return 0;
}

static json_t *report_listeners(const struct kp_describe_quorum_response *r, int32_t id)
{
    json_t *list = json_array();
    for (int32_t k = 0; k < r->nodes_n; k++)
        for (int32_t e = 0; r->nodes[k].node_id == id && e < r->nodes[k].listeners_n; e++)
            report_add(list, "{s:o, s:o, s:i}", "name", report_text(r->nodes[k].listeners[e].name), "host",
                       report_text(r->nodes[k].listeners[e].host), "port", r->nodes[k].listeners[e].port);
    return list;
}

static int report_quorum(struct admin *a)
{
    struct kp_describe_cluster_response cluster;
    struct kp_describe_quorum_response r;
    if (admin_cluster(a, false, &cluster)) return admin_uncaught(a);
    quorum_of(a, &r);
    const struct kp_describe_quorum_response_partition_data *p = r.topics[0].partitions;
    const replica_state *leader = leader_of(p);
    json_t *nodes = json_array();
    for (int32_t i = 0; i < p->current_voters_n + p->observers_n; i++) {
        bool votes = i < p->current_voters_n;
        const replica_state *x = votes ? &p->current_voters[i] : &p->observers[i - p->current_voters_n];
        const char *status = x == leader ? "Leader" : votes ? "Follower" : "Observer";
        report_add(nodes, "{s:i, s:o, s:s, s:o, s:o, s:o, s:o, s:o}", "id", x->replica_id, "directory_id",
                   report_uuid(x->replica_directory_id), "status", status, "log_end_offset",
                   report_number(x->log_end_offset), "lag",
                   report_number(leader->log_end_offset - x->log_end_offset), "last_fetch_time_ms",
                   report_number(x->last_fetch_timestamp), "last_caught_up_time_ms",
                   report_number(x->last_caught_up_timestamp), "endpoints",
                   report_listeners(&r, x->replica_id));
    }
    report_print("{s:o, s:i, s:i, s:o, s:o}", "cluster_id", report_text(cluster.cluster_id), "leader",
                 p->leader_id, "leader_epoch", p->leader_epoch, "high_watermark",
                 report_number(p->high_watermark), "nodes", nodes);
    return 0;
}

static int describe(struct admin *a, const struct arg_command *c)
{
    bool status = args_given(c, "status"), human = args_given(c, "human-readable");
    if (report_wanted(args_value(c, "output"), true)) return report_quorum(a);
    if (status && args_given(c, "replication"))
        cli_die("Only one of --status or --replication should be specified with describe sub-command");
    if (args_given(c, "replication")) return describe_replication(a, human);
    if (!status) cli_die("One of --status or --replication must be specified with describe sub-command");
    if (human) cli_die("The option --human-readable is only supported along with --replication");
    return describe_status(a);
}

/* ---- add-controller: of the node whose settings are those of --command-config ---- */
int32_t quorum_controller_id(const struct properties *props)
{
    const char *id = properties_get(props, "node.id"), *roles = properties_get(props, "process.roles");
    int64_t v;
    if (!id)
        cli_die("node.id not found in configuration file. Is this a valid controller configuration file?");
    if (!parse_i64(id, &v) || v > INT32_MAX) cli_die("For input string: \"%s\"", id);
    if (v < 0)
        cli_die("node.id was negative in configuration file. Is this a valid controller configuration file?");
    if (!roles || !strstr(roles, "controller"))
        cli_die("process.roles did not contain 'controller' in configuration file. Is this a valid "
                "controller configuration file?");
    return (int32_t)v;
}

static struct uuid directory_id(const struct properties *props)
{
    const char *dir = properties_get(props, "metadata.log.dir"), *dirs = properties_get(props, "log.dirs");
    struct properties meta = {0};
    struct strbuf path, why;
    struct uuid id;
    if (!dir && !dirs)
        cli_die("Neither metadata.log.dir nor log.dirs were found. Is this a valid controller configuration "
                "file?");
    strbuf_init(&path);
    strbuf_init(&why);
    if (!dir) dirs += strspn(dirs, " ");
    strbuf_printf(&path, "%.*s", dir ? (int)strlen(dir) : (int)strcspn(dirs, ","), dir ? dir : dirs);
    size_t dir_n = path.n;
    strbuf_add_cstr(&path, "/meta.properties");
    if (properties_file(&meta, strbuf_cstr(&path), &why))
        cli_die("Unable to read meta.properties from %.*s", (int)dir_n, path.s);
    const char *text = properties_get(&meta, "directory.id");
    if (!text || uuid_parse(slice_cstr(text), &id))
        cli_die("No directory id found in %.*s", (int)dir_n, path.s);
    properties_free(&meta);
    strbuf_fini(&path);
    strbuf_fini(&why);
    return id;
}

/* NAME://HOST:PORT,... : that of a listener. */
static bool find_listener(const char *list, struct slice name, struct kp_add_raft_voter_request_listener *out)
{
    for (struct slice rest = slice_cstr(list), one; text_take_name(&rest, &one);) {
        const struct url u = url_split(one);
        if (u.scheme.n != name.n || !name.n || url_port(&u) < 0 ||
            strncasecmp((const char *)u.scheme.p, (const char *)name.p, name.n) != 0)
            continue;
        *out =
            (struct kp_add_raft_voter_request_listener){.name = name,
                                                        .host = u.host.n ? u.host : slice_cstr("localhost"),
                                                        .port = (uint16_t)url_port(&u)};
        return true;
    }
    return false;
}

void quorum_listeners(struct admin *a, const struct properties *props, struct kp_add_raft_voter_request *q)
{
    const char *names = properties_get(props, "controller.listener.names");
    if (!names)
        cli_die("controller.listener.names was not found. Is this a valid controller configuration file?");
    q->listeners = arena_zalloc(&a->c.arena, strlen(names) + 1, sizeof *q->listeners);
    for (const char *p = names; *p;) {
        size_t n = strcspn(p, ",");
        char *name = arena_strndup(&a->c.arena, p, n);
        for (char *c = name; *c; c++) *c = (char)(*c >= 'a' && *c <= 'z' ? *c - 32 : *c);
        struct kp_add_raft_voter_request_listener *l = &q->listeners[q->listeners_n++];
        if (!find_listener(properties_get(props, "advertised.listeners"), slice_cstr(name), l) &&
            !find_listener(properties_get(props, "listeners"), slice_cstr(name), l))
            cli_die("Cannot find information about controller listener name: %s", name);
        p += n + (p[n] == ',');
    }
}

static int16_t added_code(const void *resp)
{
    return ((const struct kp_add_raft_voter_response *)resp)->error_code;
}

int quorum_add(struct admin *a, const struct kp_add_raft_voter_request *q)
{
    struct kp_add_raft_voter_response r;
    int rc = admin_decide(a, KP_API_ADD_RAFT_VOTER, q, &r, added_code);
    return rc == 0 && r.error_code ? admin_fail_code(a, r.error_code, r.error_message) : rc;
}

static int add_controller(struct admin *a, const struct arg_command *c)
{
    struct kp_add_raft_voter_request q;
    char dir[UUID_TEXT_BYTES];
    bool dry = args_given(c, "dry-run");
    if (!a->props.n)
        cli_die("You must supply the configuration file of the controller you are adding when using "
                "add-controller.");
    kp_add_raft_voter_request_init(&q);
    q.cluster_id = (struct slice){0}; /* not told */
    q.timeout_ms = a->timeout_ms;
    q.voter_id = quorum_controller_id(&a->props);
    q.voter_directory_id = directory_id(&a->props);
    quorum_listeners(a, &a->props, &q);
    if (!dry && quorum_add(a, &q)) return admin_uncaught(a);
    uuid_format(q.voter_directory_id, dir);
    printf("%s controller %d with directory id %s and endpoints: ", dry ? "DRY RUN of adding" : "Added",
           q.voter_id, dir);
    for (int32_t i = 0; i < q.listeners_n; i++)
        print_endpoint(i ? ", " : "", q.listeners[i].name, q.listeners[i].host, q.listeners[i].port);
    printf("\n");
    return 0;
}

/* ---- remove-controller ---- */
static int16_t removed_code(const void *resp)
{
    return ((const struct kp_remove_raft_voter_response *)resp)->error_code;
}

int quorum_remove(struct admin *a, int32_t id, struct uuid directory)
{
    const struct kp_remove_raft_voter_request q = {.voter_id = id, .voter_directory_id = directory};
    struct kp_remove_raft_voter_response r;
    int rc = admin_decide(a, KP_API_REMOVE_RAFT_VOTER, &q, &r, removed_code);
    return rc == 0 && r.error_code ? admin_fail_code(a, r.error_code, r.error_message) : rc;
}

static struct uuid parse_directory(const char *text)
{
    struct uuid id;
    size_t n = strlen(text);
    if (n > 24)
        cli_die("Failed to parse --controller-directory-id: Input string with prefix `%.24s` is too long to "
                "be decoded as a base64 UUID",
                text);
    if (n * 3 / 4 != 16)
        cli_die("Failed to parse --controller-directory-id: Input string `%s` decoded as %zu bytes, which is "
                "not equal to the expected 16 bytes of a base64-encoded UUID",
                text, n * 3 / 4);
    if (uuid_parse(slice_cstr(text), &id))
        cli_die("Failed to parse --controller-directory-id: `%s` is not a base64-encoded UUID", text);
    return id;
}

static int unregister_failed(struct admin *a, const char *step, int32_t id)
{
    fprintf(stderr,
            "Failed to %s %d: %s. To unregister the controller from the cluster, run `kafka-cluster.sh "
            "unregister-controller --id %d`.\n",
            step, id, strbuf_cstr(&a->why), id);
    return 1;
}

static int remove_controller(struct admin *a, const struct arg_command *c)
{
    struct kp_remove_raft_voter_request q;
    char dir[UUID_TEXT_BYTES];
    bool dry = args_given(c, "dry-run"), unregister = args_given(c, "unregister");
    kp_remove_raft_voter_request_init(&q);
    q.voter_id = args_int(PROGRAM, c, "controller-id", 0);
    if (q.voter_id < 0) cli_die("Invalid negative --controller-id: %d", q.voter_id);
    q.voter_directory_id = parse_directory(args_value(c, "controller-directory-id"));
    if (!dry) {
        int rc = quorum_remove(a, q.voter_id, q.voter_directory_id);
        if (unregister && (rc == ERR_UNSUPPORTED_VERSION || rc == ERR_VOTER_NOT_FOUND))
            return unregister_failed(a, "remove KRaft voter", q.voter_id);
        if (rc) return admin_uncaught(a);
    }
    uuid_format(q.voter_directory_id, dir);
    printf("%s KRaft controller %d with directory id %s\n", dry ? "DRY RUN of removing" : "Removed",
           q.voter_id, dir);
    if (!unregister) return 0;
    if (!dry && nodes_unregister_controller(a, q.voter_id))
        return unregister_failed(a, "unregister controller", q.voter_id);
    printf("%s KRaft controller %d\n", dry ? "DRY RUN of unregistering" : "Unregistered", q.voter_id);
    return 0;
}

/* ---- options ---- */
#define USAGE_TO                                                                                             \
    "(--bootstrap-server BOOTSTRAP_SERVER |\n                             --bootstrap-controller "           \
    "BOOTSTRAP_CONTROLLER)\n"

int metadata_quorum_main(int argc, char **argv)
{
    struct cli_option globals[] = {
        USAGE_VALUE("bootstrap-server", "comma-separated broker addresses, as host:port", .required = true,
                    .exclusive = true),
        USAGE_VALUE("bootstrap-controller", "comma-separated controller addresses, as host:port",
                    .required = true, .exclusive = true),
        USAGE_VALUE("command-config",
                    "client properties file; for add-controller, the controller's configuration"),
        {0}};
    struct cli_option describe_args[] = {
        USAGE_FLAG("status", "a short summary"),
        USAGE_FLAG("replication", "the progress of each replica of the metadata log"),
        USAGE_FLAG("human-readable", "show times relative to now"),
        REPORT_OPTION,
        {0}};
    struct cli_option add_args[] = {USAGE_FLAG("dry-run", "only show what would be done"), {0}};
    struct cli_option remove_args[] = {
        USAGE_VALUE("controller-id", "the controller to remove", .letter = 'i', .required = true),
        USAGE_VALUE("controller-directory-id", "the id of its log directory", .letter = 'd',
                    .required = true),
        USAGE_FLAG("dry-run", "only show what would be done"),
        USAGE_FLAG("unregister", "also remove its registration"),
        {0}};
    struct cli_option replace_args[] = {
        USAGE_VALUE("node-config", "the configuration file of the new controller, which must be running",
                    .required = true),
        USAGE_VALUE("controller-id", "the controller to replace (default: the new one's id, for a new disk)",
                    .letter = 'i'),
        USAGE_VALUE("timeout", "seconds to wait for the new controller to catch up (default: 60)"),
        USAGE_FLAG("dry-run", "only show what would be done"),
        USAGE_VALUE("output", "text (the default) or json"),
        {0}};
    struct arg_command commands[] = {
        {"describe",
         "usage: kafka-metadata-quorum " USAGE_TO
         "                             describe [-h] [--status] [--replication]\n                            "
         " [--human-readable]",
         "show the state of the metadata quorum", describe_args},
        {"add-controller",
         "usage: kafka-metadata-quorum " USAGE_TO
         "                             add-controller [-h] [--dry-run]",
         "make a controller a voter", add_args},
        {"remove-controller",
         "usage: kafka-metadata-quorum " USAGE_TO "                             remove-controller [-h]\n"
         "                             --controller-id CONTROLLER_ID\n"
         "                             --controller-directory-id CONTROLLER_DIRECTORY_ID\n"
         "                             [--dry-run] [--unregister]",
         "remove a controller from the voters", remove_args},
        {"replace-controller",
         "usage: kafka-metadata-quorum " USAGE_TO
         "                             replace-controller [-h] --node-config FILE\n"
         "                             [--controller-id CONTROLLER_ID] [--timeout SECONDS]\n"
         "                             [--dry-run]",
         "give a controller's vote to a new node or a new disk", replace_args},
        {0}};
    static int (*const run[])(struct admin *, const struct arg_command *) = {
        describe, add_controller, remove_controller, quorum_replace};
    const struct arg_command tool = {
        PROGRAM,
        "usage: kafka-metadata-quorum [-h] [--command-config COMMAND_CONFIG]\n                            "
        " " USAGE_TO "                             {describe,add-controller,remove-controller}\n"
        "                             ...",
        "Shows the state of the metadata quorum and changes its voters.", globals};
    struct admin a;
    int n = args_globals(PROGRAM, &tool, commands, argc, argv);
    /* Errors list only Kafka's commands, as its tool does. */
    if (n < argc && argv[n][0] != '-' && strcmp(argv[n], "replace-controller") != 0)
        commands[NELEMS(run) - 1].name = NULL;
    const struct arg_command *c = args_command(PROGRAM, tool.usage, commands, argc - n, argv + n);
    args_parse(PROGRAM, c, argc - n - 1, argv + n + 1);
    int rc = admin_open_args(&a, &tool) ? admin_uncaught(&a) : run[c - commands](&a, c);
    admin_close(&a);
    return rc;
}
