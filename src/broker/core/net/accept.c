/* Accepting, on loop 0: who may come in, and to which shard.
 *
 *   LISTENING --no room, too fast, no file left--> PAUSED --a connection ended, time is up--> LISTENING
 *
 * Paused, the kernel holds those who come; a client sees a connection that does not answer yet. */
#include "net/net_int.h"
#include "base/logline.h"
#include "os/descriptors.h"

#include <stdlib.h>

#define ACCEPT_PAUSE_MS 500
#define TURN_MAX 64
#define TOLD_EVERY_MS 1000
#define LIMIT_RECENT_MS 60000
#define LATE_MAX 1000 /* held open to slow their clients down; beyond that they are closed at once */

/* Returns true if it is time to log that again. */
static bool limit_reached(struct net_listener *l, const char *limit)
{
    l->limit = limit;
    l->limit_ms = os_mono_ms(l->net->shard->os);
    if (l->limit_ms < l->limit_quiet_ms) return false;
    l->limit_quiet_ms = l->limit_ms + LIMIT_RECENT_MS;
    return true;
}
const char *net_listener_limit(const struct net_listener *l)
{
    if (!l->limit) return NULL;
    return list_linked(&l->in_full) || os_mono_ms(l->net->shard->os) - l->limit_ms < LIMIT_RECENT_MS
               ? l->limit
               : NULL;
}

static void pause_for(struct net_listener *l, struct shard *s, int64_t ms)
{
    os_sock_interest(s->os, &l->sock, 0);
    timer_set_ms(s, &l->pause, ms);
}
static void accept_again(struct timer *t, struct shard *s)
{
    struct net_listener *l = CONTAINER_OF(t, struct net_listener, pause);
    if (list_linked(&l->in_full)) return;
    os_sock_interest(s->os, &l->sock, OS_READABLE);
}

/* If the connection was a broker's, its next one is known by its address. */
static void note_refusal(const struct net_listener *l)
{
    if (l->door.users == DOOR_BROKERS) l->net->node_refused(l->net->node_refused_arg);
}

void pass_back(struct os_msg *m, void *owner)
{
    struct pass *p = CONTAINER_OF(m, struct pass, msg);
    struct shard *s = owner;
    struct doors *d = &p->listener->net->doors;
    if (p->refused) doors_refused(d, &p->listener->door, &p->ip, os_mono_ms(s->os));
    if (p->expired) note_refusal(p->listener);
    if (p->answer == DOOR_IN) doors_leave(d, &p->listener->door, &p->ip, os_mono_ms(s->os));
    else if (p->answer == DOOR_PROVISIONAL) d->provisional_n--;
    net_limits_changed(p->listener->net);
    free(p);
}
void conn_refused(struct conn *c)
{
    if (c->pass) c->pass->refused = true;
}
void conn_set_internal(struct conn *c)
{
    c->internal = true;
    c->provisional = false;
    conn_leave_strangers(c);
    if (!c->pass) return;
    struct pass *p = xmalloc(sizeof *p);
    *p = (struct pass){
        .msg.run = pass_back, .listener = c->pass->listener, .ip = c->pass->ip, .answer = c->pass->answer};
    c->pass->answer = DOOR_NODE;
    shard_send(c->net->shard, 0, &p->msg);
}
void net_limits_changed(struct net *n)
{
    for (struct list *l = n->full.next, *next; l != &n->full; l = next) {
        next = l->next;
        struct net_listener *x = LIST_ENTRY(l, struct net_listener, in_full);
        if (!doors_room(&n->doors, &x->door)) continue;
        list_remove(l);
        x->limit_ms = os_mono_ms(n->shard->os);
        if (!timer_armed(&x->pause)) os_sock_interest(n->shard->os, &x->sock, OS_READABLE);
    }
}

/* ---- those who are not let in ---- */
struct late {
    struct timer timer;
    struct os_sock sock;
    struct net *net;
};
static void late_close(struct timer *t, struct shard *s)
{
    struct late *x = CONTAINER_OF(t, struct late, timer);
    os_sock_close(s->os, &x->sock);
    x->net->late_n--;
    free(x);
}
static void turn_away(struct net_listener *l, int fd, const char *peer, enum door_answer why, int64_t wait_ms)
{
    static const char *const reasons[] = {
        [DOOR_CROWDED] = "its address has too many connections (max.connections.per.ip)",
        [DOOR_HASTY] = "its address connects too often (connection_creation_rate)",
        [DOOR_SUSPECT] = "its address was refused too often (moldau.failed.logins.per.ip)",
        [DOOR_FULL] = "there are too many connections (max.connections)",
        [DOOR_BUSY] = "there are too many new connections (max.connection.creation.rate)",
    };
    struct net *n = l->net;
    int64_t now_ms = os_mono_ms(n->shard->os);
    l->refused++;
    if (n->doors.nodes_only) wait_ms = 0; /* it would hold a descriptor; the reason has been logged */
    else if (why == DOOR_FULL ? limit_reached(l, "max.connections")
                              : !l->told_ms || now_ms - l->told_ms >= TOLD_EVERY_MS) {
        logline(LOG_WARN, peer, "closing the connection: %s (%lld refused on %s so far)", reasons[why],
                (long long)l->refused, l->name);
        l->told_ms = now_ms;
    }
    note_refusal(l);
    struct late *x = xcalloc(1, sizeof *x);
    x->timer.fire = late_close;
    x->sock.fd = fd;
    x->net = n;
    n->late_n++;
    if (wait_ms && n->late_n <= LATE_MAX) timer_set_ms(n->shard, &x->timer, wait_ms);
    else late_close(&x->timer, n->shard);
}

/* ---- those who are ---- */
/* "10.0.0.1:9092"; what is no address counts as one. */
static struct ip ip_of(const char *peer)
{
    struct ip ip = {{0}};
    const char *colon = strrchr(peer, ':');
    if (colon) (void)ip_parse(slice_of(peer, (size_t)(colon - peer)), &ip);
    return ip;
}
static bool ip_is_loopback(const struct ip *ip)
{
    static const struct ip four = {{[10] = 0xff, 0xff, 127}}, six = {{[15] = 1}};
    return memcmp(ip->b, four.b, 13) == 0 || ip_eq(ip, &six);
}
static void let_in(struct net_listener *l, struct shard *s, int fd, const char *peer, const struct ip *ip,
                   enum door_answer answer)
{
    struct pass *p = xcalloc(1, sizeof *p);
    p->msg.run = conn_adopt;
    p->fd = fd;
    p->listener = l;
    p->ip = *ip;
    p->answer = answer;
    p->may_be_node = doors_may_be_node(&l->net->doors, &l->door, ip);
    if (l->tls) p->tls = tls_context_get(l->tls);
    memcpy(p->peer, peer, sizeof p->peer);
    if (ip_is_loopback(ip)) os_sock_buffers(s->os, fd, l->loopback_send_bytes, -1);
    int to = l->controller ? 0 : l->next_shard;
    l->next_shard = (to + 1) % s->n;
    shard_send(s, to, &p->msg);
}
static void listener_ready(struct os_sock *sock, unsigned events, void *owner)
{
    (void)events;
    struct net_listener *l = CONTAINER_OF(sock, struct net_listener, sock);
    struct shard *s = owner;
    struct doors *d = &l->net->doors;
    for (int i = 0; i < TURN_MAX; i++) {
        char peer[64];
        int64_t wait_ms, pause_ms;
        if (!doors_room(d, &l->door)) {
            if (limit_reached(l, "max.connections"))
                logline(LOG_WARN, l->name, "new connections wait until others close; raise max.connections");
            os_sock_interest(s->os, sock, 0);
            list_push_back(&l->net->full, &l->in_full);
            return;
        }
        d->nodes_only = l->net->clustered && os_connections_are_scarce(s->os);
        bool waits = d->nodes_only && l->door.users == DOOR_CLIENTS;
        if (waits && i) return; /* perhaps nobody else has come */
        int fd = waits ? ERR_NOMEM : os_accept(s->os, sock, peer, sizeof peer);
        if (fd == ERR_BUSY) return;
        if ((fd < 0 || d->nodes_only) && limit_reached(l, "the limit of open files"))
            logline(LOG_ERROR, l->name,
                    "cannot accept a connection: %s; raise the limit of open files with LimitNOFILE or "
                    "ulimit -n",
                    fd < 0 && !waits ? os_why() : "the last descriptors are kept for other nodes");
        if (fd < 0) {
            pause_for(l, s, ACCEPT_PAUSE_MS);
            return;
        }
        struct ip ip = ip_of(peer);
        enum door_answer a = doors_enter(d, &l->door, &ip, os_mono_ms(s->os), &wait_ms, &pause_ms);
        if (a == DOOR_IN || a == DOOR_PROVISIONAL) let_in(l, s, fd, peer, &ip, a);
        else turn_away(l, fd, peer, a, wait_ms);
        if (!pause_ms) continue;
        pause_for(l, s, pause_ms);
        return;
    }
}

int net_listen(struct net *n, struct net_listener *l)
{
    l->net = n;
    l->sock.ready = listener_ready;
    l->pause.fire = accept_again;
    list_init(&l->in_full);
    int rc = 0;
    if (l->sock.fd >= 0) os_sock_interest(n->shard->os, &l->sock, OS_READABLE);
    else rc = os_listen(n->shard->os, &l->sock, l->host, l->port, &l->port);
    if (rc == 0) os_sock_buffers(n->shard->os, l->sock.fd, l->send_bytes, l->receive_bytes);
    return rc;
}

void net_unlisten(struct os *os, struct net_listener *l)
{
    if (l->net) {
        timer_cancel(l->net->shard, &l->pause);
        list_remove(&l->in_full);
    }
    os_sock_close(os, &l->sock);
}
