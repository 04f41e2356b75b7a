/* Each program serves 500 connections at a time; further connections wait. Request headers are limited to
 * 8 KB and bodies to 4 KB. Receiving a request and sending a response each time out after 10 s. */
#include "app/site.h"
#include "cli/tools.h"
#include "options/usage.h"
#include "web/foreign.h"

#include <stdio.h>
#include <stdlib.h>

/* Places for connections: whoever holds them without a word loses them after SECONDS. */
#define CONNECTIONS_MAX 500
#define HEAD_BYTES_MAX (8 << 10)
#define SECONDS_MAX 10
#define POLICY                                                                                               \
    "default-src 'none'; style-src 'self'; script-src 'self'; img-src 'self'; connect-src 'self'; "          \
    "form-action 'self'; base-uri 'none'; frame-ancestors 'none'"

struct web *site_start(const struct cli_option *options, const struct spring_settings *s, uint16_t port,
                       const struct web_route *routes, size_t routes_n)
{
    /* Without any referrer a browser hides whose the form is, and it would pass for a page's from elsewhere.
     */
    static const char *const headers[] = {
        "Content-Security-Policy", POLICY,        "X-Content-Type-Options", "nosniff",
        "Referrer-Policy",         "same-origin", "Cache-Control",          "no-cache"};
    const char *host = usage_value(options, "host", "127.0.0.1"),
               *allowed = cli_value(options, "allowed-hosts");
    char own[256];
    struct web *web;
    struct strbuf why, names = {0};
    uint16_t got;
    if (allowed && !foreign_names_are_valid(allowed)) usage_error("--allowed-hosts " FOREIGN_NAMES_RULE ".");
    os_host_name(NULL, own, sizeof own);
    strbuf_printf(&names, "%s,%s", own, allowed ? allowed : "");
    if (spring_use(s, server_port) >= 0) port = (uint16_t)s->server_port;
    strbuf_init(&why);
    const struct web_config c = {.setting = "--port",
                                 .host = host,
                                 .port = (uint16_t)tool_number(options, "port", port, 0, UINT16_MAX),
                                 .routes = routes,
                                 .routes_n = routes_n,
                                 .connections_max = CONNECTIONS_MAX,
                                 .head_bytes_max = HEAD_BYTES_MAX,
                                 .seconds_max = SECONDS_MAX,
                                 .headers = headers,
                                 .headers_n = NELEMS(headers),
                                 .names = strbuf_cstr(&names)};
    cli_check_used();
    if (web_start(&c, &got, &web, &why)) {
        rk_say("ERROR", "%s", strbuf_cstr(&why));
        exit(1);
    }
    rk_say("INFO", "listening on port %u of %s", got, *host ? host : "every address");
    strbuf_fini(&names);
    strbuf_fini(&why);
    return web;
}

const char *site_topic(const struct cli_option *options, const struct spring_settings *s)
{
    const char *topic = cli_value(options, "topic");
    if (topic && !*topic) tool_usage_error("--topic takes a name");
    if (!topic) topic = spring_use(s, default_topic);
    return topic ? topic : SITE_TOPIC;
}

void site_properties(const struct cli_option *options, const struct properties *settings,
                     struct properties *p)
{
    rk_default_properties(p, settings);
    options_bootstrap(p, options);
    properties_set(p, "log_level", "2");
}

rd_kafka_conf_t *site_conf(const struct properties *p, bool producer)
{
    rd_kafka_conf_t *conf;
    struct strbuf why;
    strbuf_init(&why);
    if (rk_tool_conf(p, producer, &conf, &why)) tool_usage_error("%s", strbuf_cstr(&why));
    strbuf_fini(&why);
    return conf;
}

void site_healthy(void *arg, struct web_request *q)
{
    (void)arg;
    strbuf_add_cstr(&q->text, "Healthy");
    web_reply(q);
}
