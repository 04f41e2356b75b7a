/* Makes, binds and opens the listeners of a node. */
#include "server/life_int.h"
#include "server/secure.h"
#include "server/token_keys.h"

#include <stdlib.h>

static void why_not_listening(const struct net_listener *l, int rc, struct strbuf *why)
{
    if (rc == ERR_NOENT)
        strbuf_printf(why, "cannot listen: %s cannot be resolved (listener %s)", l->host, l->name);
    else
        strbuf_printf(why, "cannot listen on %s:%u (listener %s): %s", *l->host ? l->host : "*", l->port,
                      l->name, os_why());
}

/* Before the loops run, since a lookup may take seconds. Like os_listen, it prefers IPv4. */
static void listener_resolve(struct server *sv, struct os *os, const struct net_listener *l)
{
    char found[16][OS_ADDRESS_BYTES];
    int n = *l->host ? os_resolve(os, l->host, found, NELEMS(found)) : 0, i = 0;
    while (i < n && strchr(found[i], ':')) i++;
    if (n > 0) memcpy(sv->listen_addresses[l->index], found[i % n], OS_ADDRESS_BYTES);
}

static int listener_bind(struct server *sv, struct os *os, struct net_listener *l)
{
    const char *address = sv->listen_addresses[l->index];
    return l->sock.fd >= 0 ? 0 : os_listen(os, &l->sock, *address ? address : l->host, l->port, &l->port);
}

/* Those for controllers, or those for everybody else. A node that is alone can do without the former. */
bool listeners_open(struct server *sv, bool controllers)
{
    struct broker *b = &sv->brokers[0];
    for (int i = 0; i < sv->listeners_n; i++) {
        struct net_listener *l = &sv->listeners[i];
        if (l->controller != controllers) continue;
        int rc = listener_bind(sv, b->shard->os, l);
        if (rc == 0) rc = net_listen(&b->net, l);
        if (rc) {
            struct strbuf why;
            strbuf_init(&why);
            why_not_listening(l, rc, &why);
            if (controllers && conf_alone(&sv->conf)) {
                logline(LOG_WARN, "server", "no other node can join this one: %s", strbuf_cstr(&why));
                strbuf_fini(&why);
                continue;
            }
            server_complain(strbuf_cstr(&why));
            strbuf_fini(&why);
            sv->failed = true;
            server_stop(&sv->stop, b->shard);
            return false;
        }
        logline(LOG_INFO, "server", "listening on %s:%u (%s)", *l->host ? l->host : "*", l->port, l->name);
    }
    return true;
}

/* Of cached records to 4 and 64 connections: the kernel's own growth puts megabytes between sendfile and the
 * reader, which have left the processor's cache by then (0.25 CPU seconds a GB; 0.16 with this). For what
 * comes in no fixed size was faster than the kernel's choice. Peers on other hosts need that growth. */
#define SEND_BYTES 262144

/* What was set, else what is best here. */
static int64_t chosen(const struct conf *c, enum conf_id id, int64_t best)
{
    return conf_source(c, id) == CONF_SOURCE_DEFAULT ? best : conf_i64(c, id);
}

int listeners_make(struct server *sv, struct os *os, struct strbuf *why)
{
    const struct secure_damage *damaged = sv->damage.file ? &sv->damage : NULL;
    int rc = secure_iam(os, damaged ? damaged->file : &sv->secure_conf, &sv->iam, NULL, why);
    sv->listeners = xcalloc(sv->conf.listeners_n, sizeof *sv->listeners);
    for (size_t i = 0; i < sv->conf.listeners_n && rc == 0; i++) {
        const struct conf_listener *l = &sv->conf.listeners[i];
        if (l->controller && sv->conf.solo) continue; /* nobody else can know of this node */
        struct net_listener *n = &sv->listeners[sv->listeners_n++];
        *n =
            (struct net_listener){.sock.fd = -1, .name = l->name, .host = l->host, .port = (uint16_t)l->port};
        n->send_bytes = chosen(&sv->conf, CONF_SOCKET_SEND_BUFFER_BYTES, -1);
        n->loopback_send_bytes = chosen(&sv->conf, CONF_SOCKET_SEND_BUFFER_BYTES, SEND_BYTES);
        n->receive_bytes = chosen(&sv->conf, CONF_SOCKET_RECEIVE_BUFFER_BYTES, -1);
        n->index = sv->listeners_n - 1;
        n->controller = l->controller;
        if (n->index == NET_LISTENERS_MAX) {
            strbuf_printf(why, "listeners: at most %d are allowed", NET_LISTENERS_MAX);
            return ERR_INVALID_CONFIG;
        }
        sv->tls_stamps[n->index] = reload_stamp(os, &sv->secure_conf, n->name);
        rc = secure_open(os, &sv->secure_conf, damaged, l->security, n, &sv->logins[n->index], why);
        if (rc) return rc;

        struct token_keys **keys = &sv->token_keys[n->index];
        rc = token_keys_open(os, &sv->secure_conf, n, sv->logins[n->index], keys, why);
        if (rc && damaged) {
            logline(LOG_ERROR, n->name, "nobody can log in with a token until the next start: %s",
                    strbuf_cstr(why));
            strbuf_reset(why);
            token_keys_free(*keys);
            *keys = NULL;
            rc = 0;
        }
    }
    return rc;
}

/* What clients are told, settled before it is written down: a port that the system picks is picked now, and a
 * listener without a host has the machine's name. */
int listeners_advertise(struct server *sv, struct os *os, struct strbuf *why)
{
    for (int i = 0; i < sv->listeners_n; i++) {
        struct net_listener *l = &sv->listeners[i];
        bool inherited = l->controller && sv->controller_fd;
        listener_resolve(sv, os, l);
        if (l->port && !inherited && !sv->listen_early) continue;
        int rc = inherited ? os_sock_attach(os, &l->sock, *sv->controller_fd, OS_READABLE)
                           : listener_bind(sv, os, l);
        if (rc) {
            why_not_listening(l, rc, why);
            return rc;
        }
        os_sock_interest(os, &l->sock, 0);
    }
    if (conf_needs_host_name(&sv->conf)) os_host_name(os, sv->conf.host_name, sizeof sv->conf.host_name);
    for (size_t k = 0; k < sv->conf.advertised_n; k++) {
        struct conf_listener *a = &sv->conf.advertised[k];
        if (!*a->host) {
            free(a->host);
            a->host = xstrdup(sv->conf.host_name);
        }
        for (int i = 0; i < sv->listeners_n && !a->port; i++)
            if (strcmp(sv->listeners[i].name, a->name) == 0) a->port = sv->listeners[i].port;
    }
    return 0;
}
