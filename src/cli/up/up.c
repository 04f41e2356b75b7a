/* moldau up: starts a cluster for development, of several nodes or one that looks like Amazon MSK, and speaks
 * to one that runs. */
#include "up/up_services.h"
#include "up/up_keys.h"
#include "up/up_share.h"
#include "options/usage.h"
#include "output/report.h"
#include "os/exec.h"

#include <stdio.h>

/* Writes env and the shared directory. They name the registry, so its port is chosen here. */
static void cluster_publish(const struct up_cluster *c, struct up_services *s, const char *share)
{
    struct up_service *registry = &s->v[UP_REGISTRY];
    struct strbuf servers = {0};
    struct arena a;
    arena_init(&a);
    const char *login = arena_printf(&a, "%s/" UP_ADMIN, c->path);
    bool secured = os_stat(NULL, login, &(struct os_stat){0}) == 0,
         has_registry = registry->state != SERVICE_OFF && (registry->requested || !secured);
    if (has_registry && !registry->port && (registry->port = os_free_port()) == 0) up_fail("a free port");
    up_bootstrap(c, &servers);

    up_env_name_cluster(c->path, &(struct up_env_cluster){
                                     .servers = strbuf_cstr(&servers),
                                     .config = secured ? login : NULL,
                                     .registry = has_registry ? up_service_url(registry, false, &a) : NULL});
    if (share)
        up_share_write(share, &(struct up_share){.home = c->path,
                                                 .host = s->reach.host,
                                                 .region = s->scaler.file ? UP_SCALER_REGION : NULL,
                                                 .services_port = s->scaler.port,
                                                 .cluster.servers = c->host ? strbuf_cstr(&servers) : NULL,
                                                 .cluster.registry = up_service_url(registry, true, &a)});
    strbuf_fini(&servers);
    arena_fini(&a);
}

static int cluster(const struct cli_option *o)
{
    static struct up_cluster c; /* some kilobytes */
    static struct up_services services;
    char self[4096];
    up_services_init(&services, o);
    if (os_self_path(self, sizeof self)) up_fail("this program's path");
    up_cluster_open(&c, o, self);
    up_reach_check_nodes(&services.reach, &c);
    c.host = services.reach.brokers ? services.reach.host : NULL;
    c.quiet = cli_given(o, "quiet");
    up_scaler_open_cluster(&services.scaler, &c, cli_given(o, "free-ports"));
    up_keys_apply(o, c.path);
    cluster_publish(&c, &services, cli_value(o, "share"));
    up_reach_print(&services.reach);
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
    if (cli_given(o, "ephemeral")) return up_ephemeral(o);
    if (cli_given(o, "bootstrap-server")) return services_alone(o);
    (void)report_wanted(cli_value(o, "output"), cli_given(o, "status"));
    up_keys_check(o);
    up_share_check(cli_value(o, "share"));
    if (cli_given(o, "msk")) return up_msk(o);
    if (cli_given(o, "status") || cli_given(o, "ready") || cli_given(o, "start") || cli_given(o, "stop") ||
        cli_given(o, "restart"))
        return up_ask(o);
    return cluster(o);
}

#define NOT_ASKING                                                                                           \
    "status ready start stop restart brokers controllers racks registry-port console-port no-registry "      \
    "no-console "                                                                                            \
    "services tiered host apply"
#define NOT_EPHEMERAL                                                                                        \
    "controllers racks dir tiered free-ports registry-port console-port no-registry no-console host "        \
    "keys-from-env credentials quiet status output ready restart start stop max-brokers name region "        \
    "account no-cluster services"
#define ONLY_DIR "--status, --ready, --start, --stop and --restart can be combined only with --dir."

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
                   .yields_to = "status ready start stop restart"),
        USAGE_VALUE("registry-port",
                    "the schema registry's port (default: any, or 8081 with --no-login registry)",
                    .excludes = "no-registry"),
        USAGE_VALUE("console-port", "the console's port (default: any, or 8080 with --no-login console)",
                    .excludes = "no-console"),
        USAGE_FLAG("no-registry", "do not start the schema registry"),
        USAGE_FLAG("no-console", "do not start the console"),
        USAGE_VALUE("host", "serve other machines, which reach this one by this name (docs/MSK.md)"),
        USAGE_VALUE("no-login",
                    "with --host: also open these parts, which have no login: brokers, registry, console",
                    .repeat = CLI_EACH, .needs = "host"),
        USAGE_VALUE("share", "with --host: write env, certificates and a key for clients into this directory",
                    .needs = "host"),
        USAGE_FLAG("keys-from-env", "use AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY instead of a random key",
                   .needs = "msk services", .excludes = "credentials"),
        USAGE_VALUE("credentials",
                    "with --msk: take the AWS identities, their keys and policies from this file",
                    .needs = "msk"),
        USAGE_VALUE(
            "apply",
            "be ready only when the topics and schemas of this file or directory exist (docs/APPLY.md)",
            .repeat = CLI_EACH),
        USAGE_FLAG("ephemeral",
                   "for tests: use free ports, print the clients' settings, exit with the parent process, "
                   "and remove all data",
                   .excludes = NOT_EPHEMERAL),
        USAGE_FLAG("registry", "with --ephemeral: start a schema registry", .needs = "ephemeral"),
        USAGE_FLAG("control", "with --ephemeral: serve requests for faults (docs/FIXTURES.md)",
                   .needs = "ephemeral", .excludes = "msk"),
        USAGE_VALUE("override", "with --ephemeral or --msk: a broker setting, as name=value",
                    .repeat = CLI_EACH, .needs = "ephemeral msk"),
        USAGE_FLAG("quiet", "write node logs only to node-N/log",
                   .yields_to = "status ready start stop restart"),
        USAGE_FLAG("status", "show the state of a running cluster's nodes", .excludes = NOT_ASKING,
                   .refusal = ONLY_DIR),
        REPORT_OPTION,
        USAGE_FLAG("ready", "exit with 0 if the nodes and services are ready, and otherwise with 1",
                   .excludes = NOT_ASKING, .refusal = ONLY_DIR),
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
            .excludes = "quiet controllers status ready stop restart start only"),
        USAGE_VALUE("max-brokers", "maximum brokers per cluster (default: 9)", .needs = "msk"),
        USAGE_VALUE("name", "the cluster name (default: MSKTutorialCluster)", .needs = "msk"),
        USAGE_VALUE("region", "the AWS region (default: ap-northeast-1)", .needs = "msk"),
        USAGE_VALUE("account", "the AWS account id (default: 123456789012)", .needs = "msk"),
        USAGE_FLAG("no-cluster", "with --msk: leave creating the first cluster to the API, as with Terraform",
                   .needs = "msk", .excludes = "brokers name racks tiered apply override"),
        USAGE_VALUE("services",
                    "also run the consumers that this file defines, with AWS's APIs to scale them "
                    "(docs/SERVICES.md)"),
        USAGE_VALUE("bootstrap-server", "with --services: use this cluster instead of starting one",
                    .needs = "services",
                    .excludes = "brokers controllers racks tiered registry-port console-port no-registry "
                                "no-console quiet output msk host keys-from-env apply"),
        USAGE_VALUE(
            "command-config",
            "with --bootstrap-server: the monitor's client properties file for TLS and authentication",
            .needs = "bootstrap-server"),
        {0},
    };
    cli_parse(
        argc, argv,
        "usage: moldau up --brokers N [--controllers N] [--racks A,B,...] [--dir DIR] [--free-ports] "
        "[--tiered] [--quiet]\n"
        "       moldau up --status | --ready | --restart [--only N,...] | --start | --stop [--dir DIR]\n"
        "       moldau up --msk [OPTION]...\n"
        "       moldau up --ephemeral [--brokers N] [--msk] [--registry] [--apply PATH]...\n"
        "       moldau up --services FILE --bootstrap-server HOST:PORT [--dir DIR]\n"
        "Starts a cluster for development, with a schema registry and a console.",
        o, NULL, NULL);
    return run(o);
}
