/* moldau cluster: what kafka-cluster.sh of Apache Kafka 4.4 does: tells a cluster's id and where its nodes
 * are, and has it forget a node that is gone. */
#include "cluster/cluster_wait.h"
#include "cluster/nodes.h"
#include "options/args.h"
#include "output/report.h"
#include "cli/tools.h"
#include "kp/describe_cluster.h"
#include "kp/metadata.h"
#include "kp/unregister_broker.h"
#include "kp/unregister_controller.h"

#include <stdio.h>
#include <stdlib.h>

#define PROGRAM "kafka-cluster"
#define TEXT(s) (int)(s).n, (const char *)(s).p

static bool wants_json(const struct arg_command *c)
{
    return (strcmp(c->name, "cluster-id") == 0 || strcmp(c->name, "list-endpoints") == 0) &&
           report_wanted(args_value(c, "output"), true);
}

static int cluster_id(struct admin *a, const struct arg_command *c)
{
    struct kp_describe_cluster_response r;

    if (admin_cluster(a, false, &r)) return admin_uncaught(a);
    if (wants_json(c)) report_print("{s:o}", "cluster_id", report_text(r.cluster_id));
    else if (r.cluster_id.n) printf("Cluster ID: %.*s\n", TEXT(r.cluster_id));
    else printf("No cluster ID found. The Kafka version is probably too old.\n");
    return 0;
}

static int16_t unregistered_code(const void *resp)
{
    return ((const struct kp_unregister_broker_response *)resp)->error_code;
}

/* Controllers do not describe topics. */
static void warn_of_replicas(struct admin *a, int32_t id)
{
    struct kp_metadata_response m;
    long long n = 0;
    if (a->controllers || caller_metadata(&a->c, NULL, -1, &m, &a->why)) {
        fprintf(stderr,
                "Warning: could not check whether broker %d still has replicas; `moldau drain --broker %d` "
                "shows them.\n",
                id, id);
        return;
    }
    for (int32_t t = 0; t < m.topics_n; t++)
        for (int32_t i = 0; i < m.topics[t].partitions_n; i++)
            for (int32_t k = 0; k < m.topics[t].partitions[i].replica_nodes_n; k++)
                n += m.topics[t].partitions[i].replica_nodes[k] == id;
    if (n)
        fprintf(stderr,
                "Warning: broker %d still has %lld replica%s. Move them with `moldau drain --broker %d`, or "
                "their partitions stay under-replicated.\n",
                id, n, n == 1 ? "" : "s", id);
}

static int unregister(struct admin *a, const struct arg_command *c)
{
    struct kp_unregister_broker_request q = {.broker_id = args_int(PROGRAM, c, "id", 0)};
    struct kp_unregister_broker_response r;
    int rc = admin_decide(a, KP_API_UNREGISTER_BROKER, &q, &r, unregistered_code);
    if (rc == ERR_UNSUPPORTED_VERSION || (rc == 0 && r.error_code == KERR_UNSUPPORTED_VERSION)) {
        printf("The target cluster does not support the broker unregistration API.\n");
        return 0;
    }
    if (rc == 0 && r.error_code) rc = admin_fail_code(a, r.error_code, r.error_message);
    if (rc) return admin_uncaught(a);
    printf("Broker %d is no longer registered.\n", q.broker_id);
    fflush(stdout);
    warn_of_replicas(a, q.broker_id);
    return 0;
}

static int16_t controller_code(const void *resp)
{
    return ((const struct kp_unregister_controller_response *)resp)->error_code;
}

int nodes_unregister_controller(struct admin *a, int32_t id)
{
    struct kp_unregister_controller_request q = {.controller_id = id};
    struct kp_unregister_controller_response r;
    int rc = admin_decide(a, KP_API_UNREGISTER_CONTROLLER, &q, &r, controller_code);
    return rc == 0 && r.error_code ? admin_fail_code(a, r.error_code, r.error_message) : rc;
}

static int unregister_controller(struct admin *a, const struct arg_command *c)
{
    int32_t id = args_int(PROGRAM, c, "id", 0);
    int rc = nodes_unregister_controller(a, id);
    if (rc == ERR_UNSUPPORTED_VERSION)
        printf("The target cluster does not support the controller unregistration API.\n");
    else if (rc) return admin_uncaught(a);
    else printf("Controller %d is no longer registered.\n", id);
    return 0;
}

static int node_id_cmp(const void *a, const void *b)
{
    const struct kp_describe_cluster_response_broker *x = a, *y = b;
    return (x->broker_id > y->broker_id) - (x->broker_id < y->broker_id);
}

static int api_versions(struct admin *a, const struct arg_command *c)
{
    struct kp_describe_cluster_response r;
    (void)c;
    if (admin_cluster(a, false, &r)) return admin_uncaught(a);
    if (r.brokers_n > 1) qsort(r.brokers, (size_t)r.brokers_n, sizeof *r.brokers, node_id_cmp);
    for (int32_t i = 0; i < r.brokers_n; i++) {
        const struct kp_describe_cluster_response_broker *b = &r.brokers[i];
        struct kp_metadata_response_broker node = {
            .node_id = b->broker_id, .host = b->host, .port = b->port, .rack = b->rack};
        nodes_print_versions(a, &node);
    }
    return 0;
}

static int report_endpoints(const struct admin *a, const struct kp_describe_cluster_response *r)
{
    json_t *rows = json_array();
    for (int32_t i = 0; i < r->brokers_n; i++) {
        const struct kp_describe_cluster_response_broker *b = &r->brokers[i];
        report_add(rows, "{s:i, s:o, s:i, s:o, s:b, s:s}", "id", b->broker_id, "host", report_text(b->host),
                   "port", b->port, "rack", report_text(b->rack), "fenced", b->is_fenced, "type",
                   a->controllers ? "controller" : "broker");
    }
    report_end(rows, "nodes", 0);
    return 0;
}

static int list_endpoints(struct admin *a, const struct arg_command *c)
{
    struct kp_describe_cluster_response r;
    bool fenced = args_given(c, "include-fenced-brokers");
    if (fenced && a->controllers) {
        const char *why =
            "The option --include-fenced-brokers is only supported with --bootstrap-server option";
        fprintf(stderr, "%s\njava.lang.IllegalArgumentException: %s\n\n", why, why);
        return 1;
    }
    int rc = admin_cluster(a, fenced, &r);
    if (wants_json(c)) return rc ? admin_uncaught(a) : report_endpoints(a, &r);
    if (rc == ERR_UNSUPPORTED_VERSION) {
        printf("%s\n", strbuf_cstr(&a->why));
        return 0;
    }
    if (rc) return admin_uncaught(a);
    size_t host = 0, rack = 0;
    for (int32_t i = 0; i < r.brokers_n; i++) {
        if (r.brokers[i].host.n > host) host = r.brokers[i].host.n;
        if (r.brokers[i].rack.n > rack) rack = r.brokers[i].rack.n;
    }
    if (!r.brokers_n) host = 100;
    if (!rack) rack = 10;
    printf("%-10s %-*s %-10s %-*s ", "ID", (int)host, "HOST", "PORT", (int)rack, "RACK");
    if (!a->controllers) printf("%-10s ", "STATE");
    printf("%-15s\n", "ENDPOINT_TYPE");
    for (int32_t i = 0; i < r.brokers_n; i++) {
        const struct kp_describe_cluster_response_broker *b = &r.brokers[i];
        struct slice in = b->rack.p ? b->rack : slice_cstr("null");
        printf("%-10d %-*.*s %-10d %-*.*s ", b->broker_id, (int)host, TEXT(b->host), b->port, (int)rack,
               TEXT(in));
        if (!a->controllers) printf("%-10s ", b->is_fenced ? "fenced" : "unfenced");
        printf("%-15s\n", a->controllers ? "controller" : "broker");
    }
    return 0;
}

/* ---- options ---- */
#define TO                                                                                                   \
    USAGE_VALUE("bootstrap-server", "comma-separated broker addresses, as host:port", .letter = 'b',         \
                .required = true, .exclusive = true),                                                        \
        USAGE_VALUE("bootstrap-controller", "comma-separated controller addresses, as host:port",            \
                    .letter = 'C', .required = true, .exclusive = true)
#define CONFIG                                                                                               \
    USAGE_VALUE("command-config", "properties file for the client", .letter = 'c'),                          \
        USAGE_VALUE("config", "deprecated: use --command-config")
#define USAGE_TO                                                                                             \
    "                     (--bootstrap-server BOOTSTRAP_SERVER |\n"                                          \
    "                     --bootstrap-controller BOOTSTRAP_CONTROLLER)"
#define USAGE_CONFIG " [-h] [--config CONFIG]\n                     [--command-config COMMAND_CONFIG]"

int cluster_main(int argc, char **argv)
{
    struct cli_option id_args[] = {TO, CONFIG, REPORT_OPTION, {0}};
    struct cli_option unregister_args[] = {
        TO, CONFIG, USAGE_VALUE("id", "the broker to unregister", .letter = 'i', .required = true), {0}};
    struct cli_option controller_args[] = {
        TO, CONFIG, USAGE_VALUE("id", "the controller to unregister", .letter = 'i', .required = true), {0}};
    struct cli_option versions_args[] = {TO, CONFIG, {0}};
    struct cli_option list_args[] = {
        TO, CONFIG, USAGE_FLAG("include-fenced-brokers", "include fenced brokers"), REPORT_OPTION, {0}};
    struct cli_option wait_args[] = {
        USAGE_VALUE("bootstrap-server", "comma-separated broker addresses, as host:port", .letter = 'b',
                    .required = true),
        USAGE_VALUE("command-config", "properties file for the client", .letter = 'c'),
        USAGE_VALUE("id", "the broker or controller", .letter = 'i', .required = true),
        USAGE_VALUE("for", "ready or stoppable", .required = true),
        USAGE_VALUE("timeout", "seconds until it gives up (default: 600)"),
        REPORT_OPTION,
        {0}};
    struct arg_command commands[] = {
        {"cluster-id", "usage: kafka-cluster cluster-id" USAGE_CONFIG "\n" USAGE_TO, "show the cluster id",
         id_args},
        {"unregister", "usage: kafka-cluster unregister" USAGE_CONFIG " --id ID\n" USAGE_TO,
         "unregister a broker", unregister_args},
        {"unregister-controller",
         "usage: kafka-cluster unregister-controller" USAGE_CONFIG " --id ID\n" USAGE_TO,
         "unregister a controller", controller_args},
        {"list-endpoints",
         "usage: kafka-cluster list-endpoints" USAGE_CONFIG
         "\n                     [--include-fenced-brokers]\n" USAGE_TO,
         "list the endpoints of the nodes", list_args},
        {"api-versions", "usage: kafka-cluster api-versions" USAGE_CONFIG "\n" USAGE_TO,
         "show the API versions of the nodes", versions_args},
        {"wait",
         "usage: kafka-cluster wait [-h] [--command-config COMMAND_CONFIG] --id ID\n"
         "                     --for {ready,stoppable} [--timeout SECONDS]\n"
         "                     --bootstrap-server BOOTSTRAP_SERVER",
         "wait until a node is ready, or can be stopped safely", wait_args},
        {0}};
    static int (*const run[])(struct admin *, const struct arg_command *) = {
        cluster_id, unregister, unregister_controller, list_endpoints, api_versions};
    struct admin a;
    /* Errors list only Kafka's commands, as its tool does. */
    if (argc && strcmp(argv[0], "wait") != 0 && argv[0][0] != '-') commands[NELEMS(run)].name = NULL;
    const struct arg_command *c =
        args_command(PROGRAM,
                     "usage: kafka-cluster [-h]\n"
                     "                     "
                     "{cluster-id,unregister,unregister-controller,list-endpoints,api-versions}\n"
                     "                     ...",
                     commands, argc, argv);
    args_parse(PROGRAM, c, argc - 1, argv + 1);
    if (c->args == wait_args) return cluster_wait(PROGRAM, c);
    if (args_given(c, "config")) {
        if (args_given(c, "command-config"))
            cli_die("--config and --command-config cannot be specified together.");
        fprintf(wants_json(c) ? stderr : stdout,
                "Option --config has been deprecated and will be removed in a future version. Use "
                "--command-config instead.\n");
    }
    int rc = admin_open_args(&a, c) ? admin_uncaught(&a) : run[c - commands](&a, c);
    admin_close(&a);
    return rc;
}
