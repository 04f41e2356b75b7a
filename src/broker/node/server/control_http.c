/* The listeners' threads pass requests to the supervisor, and the main thread passes its responses back. */
#include "server/control.h"
#include "base/text.h"
#include "os/family.h"
#include "server/ephemeral.h"
#include "web/web.h"

#include <stdio.h>

#define FILTERS "api", "count", "client", "topic", "partition", "group"

static const struct action {
    const char *method, *path;
    const char *parameters[8];
} actions[] = {
    [ORDER_REFUSE] = {"POST", "/refuse", {FILTERS, "error"}},
    [ORDER_DELAY] = {"POST", "/delay", {FILTERS, "ms"}},
    [ORDER_DROP] = {"POST", "/drop", {FILTERS, "when"}},
    [ORDER_PENDING] = {"GET", "/pending", {NULL}},
    [ORDER_CLEAR] = {"POST", "/clear", {NULL}},
    [ORDER_EXPIRE_GROUP] = {"POST", "/expire-group", {"group"}},
    [ORDER_MOVE_LEADER] = {"POST", "/move-leader", {"topic", "partition", "to"}},
    [ORDER_STOP] = {"POST", "/stop", {NULL}},
    [ORDER_KILL] = {"POST", "/kill", {NULL}},
    [ORDER_PAUSE] = {"POST", "/pause", {NULL}},
    [ORDER_START] = {"POST", "/start", {NULL}},
    [ORDER_ADVANCE_CLOCK] = {"POST", "/advance-clock", {"ms"}},
};

struct address {
    int broker, channel;
    struct web *web;
};

/* A misspelled parameter would silently make a test check something else. */
static void parameters_check(struct order *o)
{
    for (struct slice rest = slice_cstr(o->query); rest.n;) {
        struct slice pair = text_take_until(&rest, '&'), name = text_take_until(&pair, '=');
        const char *const *known = actions[o->kind].parameters;
        while (*known && !slice_eq_cstr(name, *known)) known++;
        if (name.n && !*known)
            order_fail(o, 400, "%s has no parameter \"%.*s\"", actions[o->kind].path, (int)name.n,
                       (const char *)name.p);
    }
}

static void order_reply(const struct order *o)
{
    struct web_request *q = o->request;
    if (!order_ok(o)) q->status = o->status;
    else if (o->kind == ORDER_PENDING) q->content_type = "application/json";
    strbuf_add_cstr(&q->text, o->text);
    web_reply(q);
}

static void address_request_cb(void *arg, struct web_request *q)
{
    const struct address *a = arg;
    const char *mark = strchr(q->target, '?');
    struct order o = {.broker = a->broker, .request = q};
    while (strcmp(actions[o.kind].path, q->path) != 0) o.kind++;
    if (mark && snprintf(o.query, sizeof o.query, "%s", mark + 1) >= (int)sizeof o.query)
        order_fail(&o, 414, "the query is too long");
    parameters_check(&o);
    if (order_ok(&o)) os_channel_send(a->channel, &o, sizeof o);
    else order_reply(&o);
}

static int address_listen(struct address *a, uint16_t *port)
{
    struct strbuf why = {0};
    struct web_route routes[NELEMS(actions)];
    for (size_t i = 0; i < NELEMS(actions); i++)
        routes[i] = (struct web_route){actions[i].method, actions[i].path, 0, address_request_cb, a};
    const struct web_config at = {
        .setting = "--control", .host = "127.0.0.1", .routes = routes, .routes_n = NELEMS(routes)};
    int rc = web_start(&at, port, &a->web, &why);
    if (rc) server_complain(why.s);
    strbuf_fini(&why);
    return rc;
}

int control_http_run(int brokers, int channel)
{
    struct address addresses[EPHEMERAL_BROKERS_MAX];
    struct order o = {.kind = ORDER_READY};
    for (int i = 0; i < brokers; i++) {
        uint16_t port;
        addresses[i] = (struct address){.broker = i, .channel = channel};
        if (address_listen(&addresses[i], &port)) return 1;
        order_print(&o, "%shttp://127.0.0.1:%u", i ? "," : "", port);
    }
    os_channel_send(channel, &o, sizeof o);
    while (os_channel_receive(channel, &o, sizeof o)) order_reply(&o);
    return 0;
}
