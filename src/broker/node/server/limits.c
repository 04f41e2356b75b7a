#include "server/limits.h"
#include "base/props.h"
#include "base/logline.h"
#include "base/text.h"
#include "broker/broker.h"
#include "conf/conf_listener.h"
#include "os/lookup.h"

#include <stdlib.h>

#define HOST_ADDRESSES_MAX 8
#define NODES_AGAIN_MS 1000

/* ---- host:count,host:count ---- */
static void look_up(struct host_lookup *x, struct slice host, int64_t n)
{
    char addresses[HOST_ADDRESSES_MAX][OS_ADDRESS_BYTES], *name = xstrndup(host.p, host.n);
    struct ip ip;
    int before = x->found_n, got = 0;
    if (ip_parse(host, &ip)) x->found[x->found_n++] = (struct door_ip){ip, n};
    else got = os_resolve(x->os, name, addresses, HOST_ADDRESSES_MAX);
    for (int i = 0; i < got; i++)
        if (ip_parse(slice_cstr(addresses[i]), &ip)) x->found[x->found_n++] = (struct door_ip){ip, n};
    if (x->found_n == before && x->setting)
        logline(LOG_WARN, "config", "%s: %s cannot be resolved", x->setting, name);
    free(name);
}
static void look(struct os_job *j)
{
    struct host_lookup *x = CONTAINER_OF(j, struct host_lookup, job);
    size_t n = conf_split(slice_cstr(x->text), NULL);
    struct slice *items = xcalloc(n + 1, sizeof *items);
    conf_split(slice_cstr(x->text), items);
    x->found = xcalloc(n * HOST_ADDRESSES_MAX + 1, sizeof *x->found);
    x->found_n = 0;
    for (size_t i = 0; i < n; i++) {
        size_t colon = items[i].n;
        int64_t most;
        while (colon && items[i].p[colon - 1] != ':') colon--;
        if (colon > 1 &&
            !conf_int_parse(java_trim(slice_of(items[i].p + colon, items[i].n - colon)), 0, INT32_MAX, &most))
            look_up(x, java_trim(slice_of(items[i].p, colon - 1)), most);
    }
    free(items);
}
static bool hosts_are_addresses(struct slice list)
{
    struct ip ip;
    while (list.n) {
        struct slice item = text_take_until(&list, ',');
        while (item.n && item.p[item.n - 1] != ':') item.n--;
        if (!item.n || !ip_parse(java_trim(slice_of(item.p, item.n - 1)), &ip)) return false;
    }
    return true;
}
static void looked(struct os_job *j, void *owner);
static void begin(struct host_lookup *x)
{
    x->looking = true;
    x->again = false;
    free(x->text);
    x->text = xstrdup(x->wanted);
    x->job.run = look;
    x->job.done = looked;
    /* A limit that needs no name server holds from the first connection on. */
    if (x->setting && hosts_are_addresses(slice_cstr(x->text))) {
        look(&x->job);
        looked(&x->job, NULL);
    } else os_submit_lookup(x->os, &x->job);
}
static void looked(struct os_job *j, void *owner)
{
    struct host_lookup *x = CONTAINER_OF(j, struct host_lookup, job);
    (void)owner;
    free(*x->result);
    *x->result = x->found;
    *x->result_n = x->found_n;
    x->found = NULL;
    x->looking = false;
    if (x->again) begin(x);
}
static void lookup_start(struct host_lookup *x, const char *text)
{
    free(x->wanted);
    x->wanted = xstrdup(text);
    if (x->looking) x->again = true;
    else begin(x);
}

/* The refused connection may have been a broker's, which gets in when it tries again. */
static void nodes_update(void *arg)
{
    struct limits *x = arg;
    const struct broker *b = x->net->shard->broker;
    int64_t now_ms = os_mono_ms(b->shard->os);
    struct strbuf hosts = {0};
    if (now_ms < x->nodes_due_ms) return;
    x->nodes_due_ms = now_ms + NODES_AGAIN_MS;
    for (int i = 0; i < b->image.brokers_n; i++) {
        const struct image_broker *other = &b->image.brokers[i];
        for (int k = 0; k < other->endpoints_n && other->id != b->node->id; k++) {
            const struct image_endpoint *e = &other->endpoints[k];
            if (!slice_eq_cstr(e->listener, b->conf.inter_broker_listener)) continue;
            strbuf_printf(&hosts, "%s%.*s:0", hosts.n ? "," : "", (int)e->host.n, (const char *)e->host.p);
        }
    }
    lookup_start(&x->nodes, strbuf_cstr(&hosts));
    strbuf_fini(&hosts);
}

static void limits_init(struct limits *x, struct net *n)
{
    struct doors *d = &n->doors;
    x->net = n;
    x->overrides = (struct host_lookup){.os = n->shard->os,
                                        .setting = "max.connections.per.ip.overrides",
                                        .result = &d->exceptions,
                                        .result_n = &d->exceptions_n};
    x->nodes = (struct host_lookup){.os = n->shard->os, .result = &d->nodes, .result_n = &d->nodes_n};
    n->node_refused = nodes_update;
    n->node_refused_arg = x;
}

/* ---- numbers ---- */
void limits_apply(struct limits *x, struct net *n, const struct conf *c, struct net_listener *l,
                  int listeners_n)
{
    const char *overrides = conf_str(c, CONF_MAX_CONNECTIONS_PER_IP_OVERRIDES);
    int for_clients = 0;
    if (!x->net) limits_init(x, n);
    for (int i = 0; i < listeners_n; i++) for_clients += !l[i].controller;
    n->doors.limits = (struct door_limits){conf_i64(c, CONF_MAX_CONNECTIONS),
                                           (double)conf_i64(c, CONF_MAX_CONNECTION_CREATION_RATE)};
    n->doors.refused_rate = (double)conf_i64(c, CONF_MOLDAU_FAILED_LOGINS_PER_IP);
    n->clustered = !c->solo;
    n->doors.each_ip = conf_i64(c, CONF_MAX_CONNECTIONS_PER_IP);
    for (int i = 0; i < listeners_n; i++) {
        l[i].door.limits = (struct door_limits){
            conf_listener_i64(c, l[i].name, NULL, CONF_MAX_CONNECTIONS),
            (double)conf_listener_i64(c, l[i].name, NULL, CONF_MAX_CONNECTION_CREATION_RATE)};
        bool for_brokers = c->inter_broker_listener && strcmp(l[i].name, c->inter_broker_listener) == 0;
        l[i].door.guarded = for_brokers && for_clients > 1;
        l[i].door.users = l[i].controller           ? DOOR_ANY_NODE
                          : for_brokers && !c->solo ? DOOR_BROKERS
                                                    : DOOR_CLIENTS;
    }
    if (strcmp(x->overrides.wanted ? x->overrides.wanted : "", overrides) != 0)
        lookup_start(&x->overrides, overrides);
    net_limits_changed(n);
}

void limits_fini(struct limits *x)
{
    struct host_lookup *both[] = {&x->overrides, &x->nodes};
    for (size_t i = 0; i < NELEMS(both); i++) {
        free(both[i]->text);
        free(both[i]->wanted);
        free(both[i]->found);
    }
}
