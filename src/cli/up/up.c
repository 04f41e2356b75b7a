/* moldau up: starts a cluster for development, of several nodes or one that looks like Amazon MSK, and speaks
 * to one that runs. */
#include "up/up_int.h"
#include "os/exec.h"

#include <stdio.h>

static int cluster(const struct cli_option *o)
{
    static struct up_cluster c; /* some kilobytes */
    char self[4096];
    if (os_self_path(self, sizeof self)) up_fail("this program's path");
    up_cluster_open(&c, o, self);
    c.quiet = cli_given(o, "quiet");
    return up_run(&c);
}

/* Options of one kind with those of another one. */
static void check(const struct cli_option *o)
{
    static const char *const msk_only[] = {"name", "region", "account", "max-brokers"},
                             *const cluster_only[] = {"quiet",   "controllers", "status", "stop",
                                                      "restart", "start",       "only"};
    bool msk = cli_given(o, "msk");
    int asks =
        cli_given(o, "status") + cli_given(o, "start") + cli_given(o, "stop") + cli_given(o, "restart");
    for (size_t i = 0; msk && i < NELEMS(cluster_only); i++)
        if (cli_given(o, cluster_only[i])) tool_usage_error("--%s is not for --msk.", cluster_only[i]);
    for (size_t i = 0; !msk && i < NELEMS(msk_only); i++)
        if (cli_given(o, msk_only[i])) tool_usage_error("--%s is only for --msk.", msk_only[i]);
    if (cli_given(o, "only") && !cli_given(o, "restart")) tool_usage_error("--only is for --restart.");
    if (asks > 1 ||
        (asks && (cli_given(o, "brokers") || cli_given(o, "controllers") || cli_given(o, "racks"))))
        tool_usage_error("--status, --start, --stop and --restart stand alone, but for --dir.");
}

int up_main(int argc, char **argv)
{
    struct cli_option o[] = {
        {.name = "brokers", .takes_value = true, .help = "a cluster of so many brokers"},
        {.name = "controllers",
         .takes_value = true,
         .help = "so many nodes that only are controllers (default: brokers are)"},
        {.name = "racks",
         .takes_value = true,
         .help = "names with commas between: the brokers' racks in turn"},
        {.name = "dir",
         .takes_value = true,
         .help = "where everything is kept (default: ./" UP_DIR ", or ./msk)"},
        {.name = "free-ports", .help = "ports that are free, instead of those from 9092 on"},
        {.name = "quiet", .help = "leave what nodes say in their own files, node-N/log"},
        {.name = "status", .help = "tell how the nodes of a cluster that runs are"},
        {.name = "restart", .help = "restart them one by one, each when all partitions are in sync"},
        {.name = "only",
         .takes_value = true,
         .help = "of --restart: numbers of nodes with commas between (default: all)"},
        {.name = "start", .help = "start nodes that were added to its folder; ends when all are ready"},
        {.name = "stop", .help = "stop them"},
        {.name = "msk",
         .help = "as Amazon MSK: its control plane, and IAM, SCRAM, TLS and plain listeners on its ports"},
        {.name = "max-brokers", .takes_value = true, .help = "that a cluster may have (default: 9)"},
        {.name = "name", .takes_value = true, .help = "of the cluster (default: MSKTutorialCluster)"},
        {.name = "region", .takes_value = true, .help = "of AWS (default: ap-northeast-1)"},
        {.name = "account", .takes_value = true, .help = "of AWS (default: 123456789012)"},
        {0},
    };
    cli_parse(argc, argv,
              "usage: moldau up --brokers N [--controllers N] [--racks A,B,...] [--dir DIR] [--free-ports] "
              "[--quiet]\n"
              "       moldau up --status | --restart [--only N,...] | --start | --stop [--dir DIR]\n"
              "       moldau up --msk [OPTION]...\n"
              "Starts a cluster for development.",
              o, NULL, NULL);
    check(o);
    if (cli_given(o, "msk")) return up_msk(o);
    if (cli_given(o, "status") || cli_given(o, "start") || cli_given(o, "stop") || cli_given(o, "restart"))
        return up_ask(o);
    return cluster(o);
}
