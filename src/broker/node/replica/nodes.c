#include "replica/nodes.h"
#include "kp/write_txn_markers.h"

#include <stdlib.h>

#define CALLS_SEEN_MAX 256

struct nodes {
    struct client *clients[LANES_N];
    struct list calls;
    uint32_t seen; /* image.brokers_version */
};

static void teach(struct broker *b, struct nodes *n)
{
    struct slice listener = slice_cstr(b->conf.inter_broker_listener);
    for (int i = 0; i < b->image.brokers_n; i++) {
        const struct image_broker *ib = &b->image.brokers[i];
        for (int k = 0; k < ib->endpoints_n; k++)
            for (int lane = 0; lane < LANES_N && slice_eq(ib->endpoints[k].listener, listener); lane++)
                client_teach(n->clients[lane], ib->id, ib->endpoints[k].host, ib->endpoints[k].port);
        for (int lane = 0; lane < LANES_N && !ib->fenced; lane++) client_note_up(n->clients[lane], ib->id);
    }
    n->seen = b->image.brokers_version;
}

static struct client *make(struct broker *b, const char *id)
{
    struct client_conf conf = {.client_id = id,
                               .awaits_slow_responses = strcmp(id, NODES_FOLLOWER_ID) == 0,
                               .security = b->node->peers_security,
                               .connect_ms = conf_ms(&b->conf, CONF_SOCKET_CONNECTION_SETUP_TIMEOUT_MS),
                               .connect_ms_max =
                                   conf_ms(&b->conf, CONF_SOCKET_CONNECTION_SETUP_TIMEOUT_MAX_MS)};
    struct client *c;
    struct strbuf why;
    strbuf_init(&why);
    int rc = client_new(b->shard, &conf, &c, &why);
    ASSERT(rc == 0); /* no address was given that could be wrong */
    strbuf_fini(&why);
    return c;
}

static struct nodes *nodes_of(struct broker *b)
{
    struct nodes *n = b->nodes;
    if (!n) {
        n = b->nodes = xcalloc(1, sizeof *n);
        for (int i = 0; i < LANES_N; i++)
            n->clients[i] = make(b, i <= LANE_LAGGING ? NODES_FOLLOWER_ID : "broker");
        list_init(&n->calls);
        teach(b, n);
    } else if (n->seen != b->image.brokers_version) teach(b, n);
    return n;
}

struct client *nodes_client(struct broker *b, enum lane lane)
{
    return nodes_of(b)->clients[lane];
}

static int64_t marker_producer(const struct client_call *call)
{
    return ((const struct kp_write_txn_markers_request *)call->req)->markers->producer_id;
}

/* A marker waits for its partition's replicas, and holds up the responses behind it. So a transaction keeps
 * to one connection: an idle one, or else the one whose oldest call is the youngest. */
static enum lane marker_lane(const struct nodes *nodes, const struct client_call *call)
{
    bool busy[LANES_N] = {0};
    enum lane best = LANE_MARKERS;
    int seen = 0;
    for (struct list *l = nodes->calls.next; l != &nodes->calls && seen++ < CALLS_SEEN_MAX; l = l->next) {
        const struct node_call *other = LIST_ENTRY(l, struct node_call, link);
        if (other->lane < LANE_MARKERS || other->call.node != call->node) continue;
        if (marker_producer(&other->call) == marker_producer(call)) return other->lane;
        if (!busy[other->lane]) best = other->lane;
        busy[other->lane] = true;
    }
    for (enum lane lane = LANE_MARKERS; lane < LANES_N; lane++)
        if (!busy[lane]) return lane;
    return best;
}

static enum lane lane_of(const struct nodes *nodes, const struct client_call *call)
{
    int16_t key = call->key;
    if (key == KP_API_WRITE_TXN_MARKERS) return marker_lane(nodes, call);
    if (key == KP_API_EXCHANGE_TIER_EVENTS) return LANE_TIERS;
    bool reaches_user_topics =
        key == KP_API_PRODUCE || key == KP_API_LIST_OFFSETS || key == KP_API_MIRROR_STATUS;
    return reaches_user_topics ? LANE_OTHERS : LANE_COORDINATORS;
}

static void answered(struct client_call *c, int rc)
{
    struct node_call *n = CONTAINER_OF(c, struct node_call, call);
    n->done(n, rc);
}

static void expire_if_fenced(const struct broker *b, struct client_call *call)
{
    const struct image_broker *to = image_broker(&b->image, call->node);
    if (!to || to->fenced) client_expire(call);
}

void node_call(struct broker *b, int32_t node, struct node_call *n)
{
    struct nodes *nodes = nodes_of(b);
    struct client_call c = n->call;
    client_call_init(&n->call);
    n->call.key = c.key;
    n->call.req = c.req;
    n->call.resp = c.resp;
    n->call.to = CLIENT_NODE;
    n->call.node = node;
    n->call.once = true; /* who asks knows better whether to ask again, and whom */
    n->call.done = answered;
    n->call.timeout_ms = c.timeout_ms ? c.timeout_ms : conf_i64(&b->conf, CONF_REQUEST_TIMEOUT_MS);
    n->lane = lane_of(nodes, &n->call);
    list_push_back(&nodes->calls, &n->link);
    client_send(nodes->clients[n->lane], &n->call);
    expire_if_fenced(b, &n->call); /* the caller may have chosen the node before it was fenced */
}

void node_call_free(struct node_call *n)
{
    list_remove(&n->link);
    client_call_fini(&n->call);
    slice_drop(&n->owned);
    free(n);
}

void nodes_image_changed(struct broker *b)
{
    if (!b->nodes) return;
    if (b->nodes->seen != b->image.brokers_version) teach(b, b->nodes);
    LIST_FOREACH(l, &b->nodes->calls) expire_if_fenced(b, &LIST_ENTRY(l, struct node_call, link)->call);
}

bool nodes_awaits(const struct broker *b, int32_t node)
{
    if (!b->nodes) return false;
    LIST_FOREACH(l, &b->nodes->calls)
    {
        if (LIST_ENTRY(l, struct node_call, link)->call.node == node) return true;
    }
    return false;
}

void nodes_free(struct broker *b)
{
    if (!b->nodes) return;
    while (!list_empty(&b->nodes->calls))
        node_call_free(LIST_ENTRY(b->nodes->calls.next, struct node_call, link));
    for (int i = 0; i < LANES_N; i++) client_free(b->nodes->clients[i]);
    free(b->nodes);
    b->nodes = NULL;
}
