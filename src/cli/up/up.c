/* moldau up: starts a cluster for development, of several nodes or one that looks like Amazon MSK, and speaks
 * to one that runs. */
#include "up/up_services.h"
#include "options/usage.h"
#include "output/report.h"
#include "os/exec.h"

#include <stdio.h>

static int cluster(const struct cli_option *o)
{
    static struct up_cluster c; /* some kilobytes */
    static struct up_services services;
    char self[4096];
    up_services_init(&services, o);
    if (os_self_path(self, sizeof self)) up_fail("this program's path");
    up_cluster_open(&c, o, self);
    c.quiet = cli_given(o, "quiet");
    up_scaler_open_cluster(&services.scaler, &c, cli_given(o, "free-ports"));
    cli_check_used();
    return up_run(&c, &services);
}

/* Services on a cluster that runs elsewhere. */
static int services_alone(const struct cli_option *o)
{
    static struct up_scaler scaler; /* as long as the process */
    up_scaler_init(&scaler, o);
    return up_scaler_run(&scaler, o);
}

/* Options of one kind with those of another one. */
static int run(const struct cli_option *o)
{
    if (cli_given(o, "bootstrap-server")) return services_alone(o);
    (void)report_wanted(cli_value(o, "output"), cli_given(o, "status"));
    if (cli_given(o, "msk")) return up_msk(o);
    if (cli_given(o, "status") || cli_given(o, "start") || cli_given(o, "stop") || cli_given(o, "restart"))
        return up_ask(o);
    return cluster(o);
}

#define NOT_ASKING                                                                                           \
    "status start stop restart brokers controllers racks registry-port console-port no-registry no-console " \
    "services tiered"
#define ONLY_DIR "--status, --start, --stop and --restart can be combined only with --dir."

int up_main(int argc, char **argv)
{
    struct cli_option o[] = {
        USAGE_VALUE("brokers", "the number of brokers"),
        USAGE_VALUE("controllers",
                    "the number of dedicated controllers (default: the brokers are also controllers)"),
        USAGE_VALUE("racks", "comma-separated rack names, assigned to the brokers in turn"),
        USAGE_VALUE("dir", "the cluster's directory (default: ./" UP_DIR ", or ./msk)"),
        USAGE_FLAG("tiered", "enable tiered storage, with the directory tiers as its store"),
        USAGE_FLAG("free-ports", "use any available ports instead of 9092 and up",
                   .yields_to = "status start stop restart"),
        USAGE_VALUE("registry-port", "the schema registry's port (default: 0, any available port)",
                    .excludes = "no-registry"),
        USAGE_VALUE("console-port", "the console's port (default: 0, any available port)",
                    .excludes = "no-console"),
        USAGE_FLAG("no-registry", "do not start the schema registry"),
        USAGE_FLAG("no-console", "do not start the console"),
        USAGE_FLAG("quiet", "write node logs only to node-N/log", .yields_to = "status start stop restart"),
        USAGE_FLAG("status", "show the state of a running cluster's nodes", .excludes = NOT_ASKING,
                   .refusal = ONLY_DIR),
        REPORT_OPTION,
        USAGE_FLAG("restart", "restart the nodes one at a time, waiting until all partitions are in sync",
                   .excludes = NOT_ASKING, .refusal = ONLY_DIR),
        USAGE_VALUE("only", "with --restart: comma-separated node numbers (default: all)", .repeat = CLI_ONCE,
                    .needs = "restart"),
        USAGE_FLAG("start", "start nodes added to the cluster's directory, and wait until they are ready",
                   .excludes = NOT_ASKING, .refusal = ONLY_DIR),
        USAGE_FLAG("stop", "stop the cluster", .excludes = NOT_ASKING, .refusal = ONLY_DIR),
        USAGE_FLAG(
            "msk",
            "emulate Amazon MSK: its control plane, and IAM, SCRAM, TLS and plaintext listeners on its "
            "ports",
            .excludes = "quiet controllers status stop restart start only"),
        USAGE_VALUE("max-brokers", "maximum brokers per cluster (default: 9)", .needs = "msk"),
        USAGE_VALUE("name", "the cluster name (default: MSKTutorialCluster)", .needs = "msk"),
        USAGE_VALUE("region", "the AWS region (default: ap-northeast-1)", .needs = "msk"),
        USAGE_VALUE("account", "the AWS account id (default: 123456789012)", .needs = "msk"),
        USAGE_FLAG("no-cluster", "with --msk: leave creating the first cluster to the API, as with Terraform",
                   .needs = "msk", .excludes = "brokers name racks tiered"),
        USAGE_VALUE("services",
                    "also run the consumers that this file defines, with AWS's APIs to scale them "
                    "(docs/SERVICES.md)"),
        USAGE_VALUE("bootstrap-server", "with --services: use this cluster instead of starting one",
                    .needs = "services",
                    .excludes = "brokers controllers racks tiered registry-port console-port no-registry "
                                "no-console quiet output msk"),
        USAGE_VALUE(
            "command-config",
            "with --bootstrap-server: the monitor's client properties file for TLS and authentication",
            .needs = "bootstrap-server"),
        {0},
    };
    cli_parse(argc, argv,
              "usage: moldau up --brokers N [--controllers N] [--racks A,B,...] [--dir DIR] [--free-ports] "
              "[--tiered] [--quiet]\n"
              "       moldau up --status | --restart [--only N,...] | --start | --stop [--dir DIR]\n"
              "       moldau up --msk [OPTION]...\n"
              "       moldau up --services FILE --bootstrap-server HOST:PORT [--dir DIR]\n"
              "Starts a cluster for development, with a schema registry and a console.",
              o, NULL, NULL);
    return run(o);
}
