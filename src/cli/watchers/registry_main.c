/* moldau registry: the schema registry's command line. */
#include "base/logline.h"
#include "base/topic_name.h"
#include "cli/commands.h"
#include "cli/tools.h"
#include "options/usage.h"
#include "conf/conf.h"
#include "registry/registry.h"
#include "registry/rest.h"
#include "shard/alone.h"
#include "web/foreign.h"

#include <stdio.h>
#include <stdlib.h>

#define FILE_BYTES_MAX (1 << 20)

static void stop_cb(struct os_msg *m, void *shard)
{
    (void)m;
    ((struct shard *)shard)->stopping = true;
}

/* Returns the host of HOST:PORT or [ADDRESS]:PORT, on the heap. */
static char *split_address(const char *address, uint16_t *port_out)
{
    struct slice host;
    int32_t port;
    if (conf_host_port_parse(slice_cstr(address), &host, &port) || port < 0 || port > UINT16_MAX)
        usage_error("--listen takes HOST:PORT, such as localhost:8081, not '%s'.", address);
    *port_out = (uint16_t)port;
    return host.n ? xstrndup(host.p, host.n) : xstrdup("");
}

/* Returns the text of the file that an option names, or NULL without that option. */
static const char *option_file(const struct cli_option *o, const char *name, struct strbuf *text)
{
    const char *path = cli_value(o, name);
    int rc = path ? os_read_file(NULL, path, FILE_BYTES_MAX, text) : 0;
    if (rc)
        cli_die("moldau registry: %s cannot be read: %s", path,
                rc == ERR_FORMAT ? "it is larger than 1 MB" : os_why());
    return path ? strbuf_cstr(text) : NULL;
}

static int serve(const struct registry_conf *conf)
{
    struct os_msg stop = {.run = stop_cb};
    struct strbuf why = {0};
    struct registry *registry;
    struct alone loop;
    uint16_t port;
    logline_setup(LOG_INFO, os_write_stderr, os_boot_wall_ms);
    os_block_stop_signals();
    os_tune_heap();
    alone_init(&loop);
    int rc = registry_new(&loop.shard, conf, &port, &registry, &why);
    if (rc == 0) {
        bool v6 = strchr(conf->host, ':');
        if (conf->accounts && !conf->key && foreign_can_reach(conf->host))
            logline(LOG_WARN, "registry", "logins arrive unencrypted; set --certificate and --key");
        printf("The schema registry is listening on http%s://%s%s%s:%u\n", conf->key ? "s" : "",
               v6 ? "[" : "", *conf->host ? conf->host : "localhost", v6 ? "]" : "", port);
        fflush(stdout);
        os_on_stop_signal(loop.shard.os, &stop);
        shard_run(&loop.shard);
        registry_free(registry);
    } else fprintf(stderr, "moldau registry: %s\n", strbuf_cstr(&why));
    alone_fini(&loop);
    strbuf_fini(&why);
    return rc != 0;
}

int registry_main(int argc, char **argv)
{
    struct cli_option o[] = {
        USAGE_VALUE("bootstrap-server", "the cluster that stores the schemas (required)"),
        USAGE_VALUE("command-config", "a file of client properties for TLS and logins"),
        USAGE_VALUE("listen", "the address to serve; port 0 picks a free one (default: localhost:8081)"),
        USAGE_VALUE("allowed-hosts", "comma-separated public host names of this server, or *"),
        USAGE_VALUE("topic", "the topic that stores the schemas (default: _schemas)"),
        USAGE_VALUE("compatibility", "the compatibility level if none is configured (default: BACKWARD)"),
        USAGE_VALUE("timeout-ms", "how long a request waits for the cluster (default: 10000)"),
        USAGE_VALUE("accounts", "require logins: a file of users and their rights"),
        USAGE_VALUE("certificate", "serve HTTPS with this PEM certificate chain", .needs = "key"),
        USAGE_VALUE("key", "the certificate's private key, a PEM file", .needs = "certificate"),
        USAGE_FLAG("no-login", "serve other machines although there are no --accounts"),
        {0},
    };
    usage_parse(argc, argv,
                "usage: moldau registry --bootstrap-server HOST:PORT [OPTION]...\n"
                "Serves a schema registry with Confluent's REST API.",
                o, NULL, NULL);
    struct registry_conf conf = {.bootstrap = usage_required(o, "bootstrap-server"),
                                 .topic = usage_value(o, "topic", "_schemas"),
                                 .default_level = rest_level(usage_value(o, "compatibility", "BACKWARD")),
                                 .allowed_hosts = cli_value(o, "allowed-hosts"),
                                 .timeout_ms = usage_number(o, "timeout-ms", 10000, 1, INT32_MAX)};
    if (!conf.default_level)
        usage_error(
            "--compatibility takes NONE, BACKWARD, FORWARD or FULL; the last three may end in _TRANSITIVE.");
    if (conf.allowed_hosts && !foreign_names_are_valid(conf.allowed_hosts))
        usage_error("--allowed-hosts " FOREIGN_NAMES_RULE ".");
    struct strbuf why = {0};
    if (topic_name_check(slice_cstr(conf.topic), &why)) usage_error("%s", strbuf_cstr(&why));
    struct strbuf certificate = {0}, key = {0}, text = {0};
    struct rights_file accounts = {0};
    conf.certificate = option_file(o, "certificate", &certificate);
    conf.key = option_file(o, "key", &key);
    if (option_file(o, "accounts", &text)) {
        if (rights_read(&accounts, cli_value(o, "accounts"), strbuf_slice(&text), &why))
            cli_die("moldau registry: %s", strbuf_cstr(&why));
        conf.accounts = &accounts;
    }
    char *host = split_address(usage_value(o, "listen", "localhost:8081"), &conf.port);
    if (!cli_given(o, "no-login") && !conf.accounts && foreign_can_reach(host))
        usage_error("Anybody who can reach %s could change schemas; add logins with --accounts, or accept "
                    "that with --no-login.",
                    cli_value(o, "listen"));
    struct client_security *security = tool_security(cli_value(o, "command-config"));
    conf.host = host;
    conf.security = security;
    cli_check_used();
    int code = serve(&conf);
    client_security_free(security);
    arena_fini(&accounts.arena);
    strbuf_fini(&certificate);
    strbuf_fini(&key);
    strbuf_fini(&text);
    free(host);
    return code;
}
