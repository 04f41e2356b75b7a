/* Who answers a call: any server, a node, the controller, a partition's leader, a coordinator. What is not
 * known is asked for, once for all who wait for it. */
#include "client/client_int.h"
#include "base/hash.h"

#include <stdlib.h>

#define SEED 0x6d6f6c646175u
/* A replaced controller has this long to tell what became of its calls. If it hangs, they go to the new one.
 */
#define SUCCESSION_MS 3000

/* ---- metadata ---- */
static bool topic_eq(const void *value, const void *key)
{
    return slice_eq(((const struct topic_leaders *)value)->name, *(const struct slice *)key);
}
static uint64_t hash_name(struct slice s)
{
    return hash_bytes(SEED, s.p, s.n);
}
static void topic_drop(struct client *c, struct slice name)
{
    struct topic_leaders *t = map_del(&c->topics, hash_name(name), &name, topic_eq);
    if (!t) return;
    slice_drop(&t->name);
    free(t->leaders);
    free(t);
}
static void topic_learn(struct client *c, const struct kp_metadata_response_topic *m)
{
    topic_drop(c, m->name);
    if (m->error_code) return;
    struct topic_leaders *t = xcalloc(1, sizeof *t);
    t->name = slice_own(m->name);
    for (int32_t i = 0; i < m->partitions_n; i++) t->n = (int32_t)max_i64(t->n, i + 1);
    t->leaders = xmalloc((size_t)t->n * sizeof *t->leaders + 1);
    for (int32_t i = 0; i < t->n; i++) t->leaders[i] = -1;
    for (int32_t i = 0; i < m->partitions_n; i++) {
        int32_t at = m->partitions[i].partition_index;
        if (at >= 0 && at < t->n && !m->partitions[i].error_code) t->leaders[at] = m->partitions[i].leader_id;
    }
    map_put(&c->topics, hash_name(t->name), t);
}
static void node_learn(struct client *c, int32_t id, struct slice host, int32_t port)
{
    struct client_peer *p = peer_of(c, id);
    if (id < 0 || port < 1 || port > 65535) return;
    if (!p) peer_new(c, id, host, (uint16_t)port);
    else if (p->port != port || !slice_eq_cstr(host, p->host)) {
        free(p->host);
        p->host = xstrndup(host.p, host.n);
        p->port = (uint16_t)port;
        peer_break(p, ERR_IO, "it has moved to another address");
    }
}
static void metadata_free(struct client *c)
{
    for (int32_t i = 0; i < c->metadata_req.topics_n; i++) slice_drop(&c->metadata_req.topics[i].name);
    free(c->metadata_req.topics);
    c->metadata_req.topics = NULL;
    c->metadata_req.topics_n = 0;
}
void client_learn(struct client *c, const struct kp_metadata_response *m)
{
    c->controller = m->controller_id;
    for (int32_t i = 0; i < m->brokers_n; i++)
        node_learn(c, m->brokers[i].node_id, m->brokers[i].host, m->brokers[i].port);
    for (int32_t i = 0; i < m->topics_n; i++) topic_learn(c, &m->topics[i]);
    LIST_FOREACH(it, &c->peers) peer_give_back(LIST_ENTRY(it, struct client_peer, link), &c->waiting);
    client_replace(c);
}
void client_teach(struct client *c, int32_t node, struct slice host, uint16_t port)
{
    node_learn(c, node, host, port);
    client_replace(c);
}
void client_redial(struct client *c, int32_t node)
{
    struct client_peer *p = peer_of(c, node);
    if (p) p->hangs_up = true;
}
static bool is_asked_as_controller(const struct client_peer *p)
{
    for (int i = 0; i < p->flights_n; i++) {
        const struct client_call *call = p->flights[(p->flights_at + i) % p->flights_cap].call;
        if (call && call->to == CLIENT_CONTROLLER) return true;
    }
    LIST_FOREACH(it, &p->queue)
    {
        if (LIST_ENTRY(it, struct client_call, link)->to == CLIENT_CONTROLLER) return true;
    }
    return false;
}
static void succession_over(struct timer *t, struct shard *s)
{
    struct client *c = CONTAINER_OF(t, struct client, succession);
    (void)s;
    LIST_FOREACH(it, &c->peers)
    {
        struct client_peer *p = LIST_ENTRY(it, struct client_peer, link);
        if (c->controller >= 0 && p->id != c->controller && is_asked_as_controller(p))
            peer_break(p, ERR_REQUEST_TIMED_OUT, "another controller has taken over");
    }
}
void client_teach_controller(struct client *c, int32_t node)
{
    if (c->controller == node) return;
    c->controller = node;
    c->succession.fire = succession_over;
    timer_set_ms(c->shard, &c->succession, SUCCESSION_MS);
    /* Calls must not wait for the reconnect backoff of the previous controller. */
    LIST_FOREACH(it, &c->peers) peer_give_back(LIST_ENTRY(it, struct client_peer, link), &c->waiting);
    client_replace(c);
}
static void metadata_done(struct client_call *call, int rc)
{
    struct client *c = call->arg;
    metadata_free(c);
    c->metadata_n++;
    if (rc == 0) client_learn(c, &c->metadata_resp);
    else client_replace(c);
}
/* Asks for the nodes and the leaders of the topics that calls wait for. A call that has seen an answer since
 * it asked rests first; false: and it will not. */
static bool metadata_ask(struct client_call *call)
{
    struct client *c = call->client;
    if (c->taught) {
        call_rest(call);
        return true;
    }
    if (call->asked_at && c->metadata_n >= call->asked_at) {
        call->asked_at = 0;
        if (c->conf.impatient) return false;
        call_rest(call);
        return true;
    }
    if (c->metadata.client) { /* under way, perhaps without its topic */
        if (!call->asked_at) call->asked_at = c->metadata_n + (call->to == CLIENT_LEADER ? 2 : 1);
        return true;
    }
    struct kp_metadata_request *q = &c->metadata_req;
    kp_metadata_request_init(q);
    q->allow_auto_topic_creation = false;
    int32_t n = 0;
    LIST_FOREACH(it, &c->waiting) n += LIST_ENTRY(it, struct client_call, link)->to == CLIENT_LEADER;
    q->topics = xcalloc((size_t)n + 1, sizeof *q->topics);
    LIST_FOREACH(it, &c->waiting)
    {
        struct client_call *other = LIST_ENTRY(it, struct client_call, link);
        bool twice = false;
        if (other->resting) continue;
        other->asked_at = c->metadata_n + 1;
        for (int32_t i = 0; i < q->topics_n && !twice; i++) twice = slice_eq(q->topics[i].name, other->name);
        if (other->to == CLIENT_LEADER && !twice) q->topics[q->topics_n++].name = slice_own(other->name);
    }
    c->metadata.to = CLIENT_ANY;
    c->metadata.key = KP_API_METADATA;
    c->metadata.req = q;
    c->metadata.resp = &c->metadata_resp;
    c->metadata.done = metadata_done;
    c->metadata.arg = c;
    client_send(c, &c->metadata);
    return true;
}

/* ---- coordinators ---- */
struct coordinator_key {
    enum client_to type;
    struct slice name;
};
static bool coordinator_eq(const void *value, const void *key)
{
    const struct coordinator *x = value;
    const struct coordinator_key *k = key;
    return x->type == k->type && slice_eq(x->name, k->name);
}
static uint64_t coordinator_hash(const struct coordinator_key *k)
{
    return hash_name(k->name) ^ (uint64_t)k->type;
}
static void coordinator_free(struct coordinator *x)
{
    client_call_fini(&x->find);
    slice_drop(&x->name);
    free(x);
}
static int16_t find_code(const struct client_call *call)
{
    return ((const struct coordinator *)call->arg)->resp.error_code;
}
static bool waits_for(const struct client_call *call, const struct coordinator *x)
{
    return call->to == x->type && !call->resting && slice_eq(call->name, x->name);
}
/* All who wait for a coordinator that cannot be had are told. */
static void coordinator_lost(struct coordinator *x, int rc, const char *why)
{
    struct client *c = x->client;
    struct list lost;
    list_init(&lost);
    LIST_FOREACH(it, &c->waiting)
    {
        if (!waits_for(LIST_ENTRY(it, struct client_call, link), x)) continue;
        list_remove(it);
        list_push_back(&lost, it);
    }
    struct strbuf text; /* why may be x's */
    strbuf_init(&text);
    strbuf_add_cstr(&text, why);
    struct coordinator_key k = {x->type, x->name};
    map_del(&c->coordinators, coordinator_hash(&k), &k, coordinator_eq);
    coordinator_free(x);
    while (!list_empty(&lost)) {
        struct client_call *call = LIST_ENTRY(list_pop_front(&lost), struct client_call, link);
        strbuf_reset(&call->why);
        strbuf_add_slice(&call->why, strbuf_slice(&text));
        call_done(call, rc);
    }
    strbuf_fini(&text);
}
static void find_done(struct client_call *call, int rc)
{
    struct coordinator *x = call->arg;
    struct client *c = x->client;
    if (rc) coordinator_lost(x, rc, strbuf_cstr(&call->why));
    else if (x->resp.error_code)
        coordinator_lost(x, -1000 - x->resp.error_code, kafka_error_text(x->resp.error_code));
    else {
        node_learn(c, x->resp.node_id, x->resp.host, x->resp.port);
        x->node = x->resp.node_id;
        client_replace(c);
    }
}
static struct coordinator *coordinator_of(struct client_call *call)
{
    struct client *c = call->client;
    struct coordinator_key k = {call->to, call->name};
    struct coordinator *x = map_get(&c->coordinators, coordinator_hash(&k), &k, coordinator_eq);
    if (x) return x;
    x = xcalloc(1, sizeof *x);
    *x = (struct coordinator){.client = c, .type = call->to, .name = slice_own(call->name), .node = -1};
    map_put(&c->coordinators, coordinator_hash(&k), x);
    kp_find_coordinator_request_init(&x->req);
    x->req.key = x->name;
    x->req.key_type = call->to == CLIENT_TXN;
    client_call_init(&x->find);
    x->find.key = KP_API_FIND_COORDINATOR;
    x->find.version_max = 3; /* one key a request */
    x->find.req = &x->req;
    x->find.resp = &x->resp;
    x->find.code = find_code;
    x->find.done = find_done;
    x->find.arg = x;
    client_send(c, &x->find);
    return x;
}

/* ---- who ---- */
/* A server whose connection stands, else one that is being connected to, else the next that may be tried. */
static struct client_peer *any_peer(struct client *c)
{
    struct client_peer *best = NULL, *coming = NULL, *next = NULL;
    int at = 0, next_at = 0;
    LIST_FOREACH(it, &c->peers)
    {
        struct client_peer *p = LIST_ENTRY(it, struct client_peer, link);
        if (p->state == PEER_READY && (!best || p->flights_n < best->flights_n)) best = p;
        else if (p->state > PEER_PAUSED && p->state < PEER_READY) coming = p;
        else if (p->state <= PEER_PAUSED) {
            /* From where the last attempt was, in turn; those that failed come last. */
            int place = (at - c->turn + c->peers_n) % c->peers_n + (p->failures ? c->peers_n : 0);
            if (!next || place < next_at) {
                next = p;
                next_at = place;
            }
        }
        at++;
    }
    if (best || coming) return best ? best : coming;
    c->turn = (c->turn + next_at + 1) % c->peers_n;
    return next;
}

static struct client_peer *node_peer(struct client_call *call, int32_t node, int *rc)
{
    struct client_peer *p = node >= 0 ? peer_of(call->client, node) : NULL;
    if (p || metadata_ask(call)) return p;
    strbuf_reset(&call->why);
    if (call->to == CLIENT_NODE) strbuf_printf(&call->why, "node %d is not known", node);
    else if (call->to == CLIENT_CONTROLLER || call->to == CLIENT_ANY)
        strbuf_add_cstr(&call->why, "the cluster has no controller");
    else
        strbuf_printf(&call->why, "partition %.*s-%d has no leader", (int)call->name.n,
                      (const char *)call->name.p, call->partition);
    *rc = call->to == CLIENT_LEADER ? ERR_LEADER_NOT_AVAILABLE : ERR_BROKER_NOT_AVAILABLE;
    return NULL;
}

int32_t route_leader(const struct client *c, struct slice topic, int32_t partition)
{
    const struct topic_leaders *t = map_get(&c->topics, hash_name(topic), &topic, topic_eq);
    return t && partition < t->n ? t->leaders[partition] : -1;
}

bool route_needs_controller(const struct client_call *call)
{
    if (call->to != CLIENT_ANY || !call->client->zookeeper) return false;
    switch (call->key) {
    case KP_API_CREATE_TOPICS:
    case KP_API_DELETE_TOPICS:
    case KP_API_CREATE_PARTITIONS:
    case KP_API_ELECT_LEADERS:
    case KP_API_ALTER_PARTITION_REASSIGNMENTS:
    case KP_API_LIST_PARTITION_REASSIGNMENTS:
    case KP_API_ALTER_USER_SCRAM_CREDENTIALS:
    case KP_API_UPDATE_FEATURES:
        return true;
    default:
        return false;
    }
}

struct client_peer *route_of(struct client_call *call, int *rc)
{
    struct client *c = call->client;
    struct coordinator *x;
    switch (call->to) {
    case CLIENT_ANY:
        return route_needs_controller(call) ? node_peer(call, c->controller, rc) : any_peer(c);
    case CLIENT_NODE:
        return node_peer(call, call->node, rc);
    case CLIENT_CONTROLLER:
        return node_peer(call, c->controller, rc);
    case CLIENT_LEADER:
        return node_peer(call, route_leader(c, call->name, call->partition), rc);
    case CLIENT_GROUP:
    case CLIENT_TXN:
        x = coordinator_of(call);
        return x->node < 0 ? NULL : node_peer(call, x->node, rc);
    }
    return NULL;
}

void route_forget(struct client *c, const struct client_call *call)
{
    if (call->to == CLIENT_LEADER) topic_drop(c, call->name);
    if ((call->to == CLIENT_CONTROLLER || route_needs_controller(call)) && !c->taught) c->controller = -1;
    if (call->to != CLIENT_GROUP && call->to != CLIENT_TXN) return;
    struct coordinator_key k = {call->to, call->name};
    struct coordinator *x = map_get(&c->coordinators, coordinator_hash(&k), &k, coordinator_eq);
    if (!x || x->node < 0) return;
    map_del(&c->coordinators, coordinator_hash(&k), &k, coordinator_eq);
    coordinator_free(x);
}

void route_free(struct client *c)
{
    timer_cancel(c->shard, &c->succession);
    timer_cancel(c->shard, &c->hedge);
    client_call_fini(&c->metadata);
    metadata_free(c);
    MAP_FOREACH(it, struct topic_leaders, t, &c->topics)
    {
        slice_drop(&t->name);
        free(t->leaders);
        free(t);
    }
    MAP_FOREACH(at, struct coordinator, x, &c->coordinators) coordinator_free(x);
    map_fini(&c->topics);
    map_fini(&c->coordinators);
}
