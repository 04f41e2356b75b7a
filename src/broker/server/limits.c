#include "server/limits.h"
#include "base/logline.h"

#include <stdlib.h>

/* ---- max.connections.per.ip.overrides: host:count,host:count ---- */
static void look_up(struct limits *x, struct slice host, int64_t n)
{
    char address[1][OS_ADDRESS_BYTES], *name = xstrndup(host.p, host.n);
    struct ip ip;
    bool found = ip_parse(host, &ip) || (os_resolve(x->net->shard->os, name, address, 1) > 0 &&
                                         ip_parse(slice_cstr(address[0]), &ip));
    if (found) x->found[x->found_n++] = (struct door_ip){ip, n};
    else logline(LOG_WARN, "config", "max.connections.per.ip.overrides: %s cannot be resolved", name);
    free(name);
}
static void look(struct os_job *j)
{
    struct limits *x = CONTAINER_OF(j, struct limits, job);
    size_t n = conf_split(slice_cstr(x->text), NULL);
    struct slice *items = xcalloc(n + 1, sizeof *items);
    conf_split(slice_cstr(x->text), items);
    x->found = xcalloc(n + 1, sizeof *x->found);
    x->found_n = 0;
    for (size_t i = 0; i < n; i++) {
        size_t colon = items[i].n;
        int64_t most;
        while (colon && items[i].p[colon - 1] != ':') colon--;
        if (colon > 1 &&
            !conf_int_parse(slice_of(items[i].p + colon, items[i].n - colon), 0, INT32_MAX, &most))
            look_up(x, slice_of(items[i].p, colon - 1), most);
    }
    free(items);
}
static void looked(struct os_job *j, void *owner);
static void begin(struct limits *x)
{
    x->looking = true;
    x->again = false;
    free(x->text);
    x->text = xstrdup(x->wanted);
    x->job.run = look;
    x->job.done = looked;
    os_submit(x->net->shard->os, &x->job);
}
static void looked(struct os_job *j, void *owner)
{
    struct limits *x = CONTAINER_OF(j, struct limits, job);
    (void)owner;
    free(x->net->doors.exceptions);
    x->net->doors.exceptions = x->found;
    x->net->doors.exceptions_n = x->found_n;
    x->looking = false;
    if (x->again) begin(x);
}
static void apply_exceptions(struct limits *x, const char *text)
{
    if (strcmp(x->wanted ? x->wanted : "", text) == 0) return;
    free(x->wanted);
    x->wanted = xstrdup(text);
    if (x->looking) x->again = true;
    else begin(x);
}

/* ---- numbers ---- */
static int64_t number(const struct conf *c, const char *listener, enum conf_id id)
{
    int64_t v;
    return conf_int_parse(slice_cstr(conf_listener_str(c, listener, NULL, id)), 0, INT32_MAX, &v) ? DOOR_ANY
                                                                                                  : v;
}
void limits_apply(struct limits *x, struct net *n, const struct conf *c, struct net_listener *l,
                  int listeners_n)
{
    const char *guarded = listeners_n > 1 ? c->inter_broker_listener : NULL;
    x->net = n;
    n->doors.limits = (struct door_limits){conf_i64(c, CONF_MAX_CONNECTIONS),
                                           (double)conf_i64(c, CONF_MAX_CONNECTION_CREATION_RATE)};
    n->doors.refused_rate = (double)conf_i64(c, CONF_MOLDAU_FAILED_LOGINS_PER_IP);
    n->doors.each_ip = conf_i64(c, CONF_MAX_CONNECTIONS_PER_IP);
    for (int i = 0; i < listeners_n; i++) {
        l[i].door.limits =
            (struct door_limits){number(c, l[i].name, CONF_MAX_CONNECTIONS),
                                 (double)number(c, l[i].name, CONF_MAX_CONNECTION_CREATION_RATE)};
        l[i].door.guarded = guarded && strcmp(l[i].name, guarded) == 0;
    }
    apply_exceptions(x, conf_str(c, CONF_MAX_CONNECTIONS_PER_IP_OVERRIDES));
    net_limits_changed(n);
}

void limits_fini(struct limits *x)
{
    free(x->text);
    free(x->wanted);
}
