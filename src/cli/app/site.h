/* What the applications that serve pages share: their options, their listener, and the headers that keep a
 * page to what comes from here. */
#ifndef MOLDAU_APP_SITE_H
#define MOLDAU_APP_SITE_H

#include "app/options.h"
#include "app/pages.h"
#include "connections/rk_tool.h"

/* In an application's table of options. */
#define SITE_OPTIONS(port)                                                                                   \
    USAGE_VALUE("bootstrap-server",                                                                          \
                "the servers to connect to, HOST1:PORT1,HOST2:PORT2 (default: localhost:9092)"),             \
        USAGE_VALUE("topic", "the topic (default: Topic_from_java)", .repeat = CLI_ONCE),                    \
        USAGE_VALUE("partitions", "the number of partitions, if the topic has to be created (default: 5)"),  \
        USAGE_VALUE("replication-factor",                                                                    \
                    "the number of replicas, if the topic has to be created (default: the cluster's)"),      \
        USAGE_VALUE("host", "the address to listen on; empty for every address (default: 127.0.0.1)"),       \
        USAGE_VALUE("port", "the port to listen on (default: " port ")"),                                    \
        USAGE_VALUE("allowed-hosts", "additional host names to accept, NAME1,NAME2; * accepts any"),         \
        USAGE_VALUE("command-property", "a client property, name=value", .repeat = CLI_EACH),                \
        USAGE_VALUE("command-config", "a file of client properties", .repeat = CLI_EACH), RK_CONFIG_OPTION

#define SITE_TOPIC "Topic_from_java"
#define SITE_PARTITIONS 5

/* s: what rk_settings read, where options do not say it. */
struct web *site_start(const struct cli_option *options, const struct spring_settings *s, uint16_t port,
                       const struct web_route *routes, size_t routes_n);
const char *site_topic(const struct cli_option *options, const struct spring_settings *s);
/* bootstrap.servers, and what the user says; settings: the client's, with rk_settings_override. */
void site_properties(const struct cli_option *options, const struct properties *settings,
                     struct properties *p);
/* Or a sentence and exit code 1. */
rd_kafka_conf_t *site_conf(const struct properties *p, bool producer);

/* Answers "Healthy". */
void site_healthy(void *arg, struct web_request *q);

#endif
