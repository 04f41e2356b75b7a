/*   share_ask -> ask_route --this node--> share_call_send ----------> ask_answered -> done
 *                  ^   \--another one--> waiting -> parcel_send --------^    |
 *                  +--------------------- an error that may pass ------------+ */
#include "coord/share_ask.h"
#include "membership/create.h"
#include "replica/nodes.h"
#include "coord/share_wire.h"

#include <stdlib.h>

#define PARCEL_OPS 100
#define RETRY_MS_MAX 250
#define CREATE_AGAIN_MS 5000

struct share_asks {
    struct list waiting, parcels;
    struct auto_create create;
    struct slice topic;
    int64_t create_ms; /* the topic is not asked for again before */
};
/* The request under way to one node. */
struct parcel {
    struct node_call call;
    struct list link;
    struct broker *b;
    int32_t node, n;
    struct arena arena;
    struct share_op *ops[PARCEL_OPS];
};

static void ask_route(struct timer *t, struct shard *s);

static int64_t patience_ms(const struct broker *b)
{
    return conf_i64(&b->conf, CONF_SHARE_COORDINATOR_WRITE_TIMEOUT_MS);
}

static void ask_done(struct timer *t, struct shard *s)
{
    struct share_ask *x = CONTAINER_OF(t, struct share_ask, timer);
    struct arena answer = x->call.c.arena;
    (void)s;
    arena_init(&x->call.c.arena);
    x->done(x);
    arena_fini(&answer);
}

static void ask_answered(struct share_ask *x)
{
    struct share_op *op = &x->call.op;
    int64_t waited_ms = os_mono_ms(x->b->shard->os) - x->since_ms;
    /* The coordinator may not have heard of a new topic yet. */
    bool passes =
        op->error == KERR_UNKNOWN_TOPIC_OR_PARTITION
            ? image_topic_by_id(&x->b->image, op->key.topic) != NULL
            : op->error && op->error != KERR_FENCED_LEADER_EPOCH && kafka_error_retriable(op->error);
    bool again = passes && waited_ms < patience_ms(x->b);
    if (passes) op->error = KERR_COORDINATOR_NOT_AVAILABLE;
    x->timer.fire = again ? ask_route : ask_done;
    timer_set_ms(x->b->shard, &x->timer, again ? min_i64(5 + waited_ms / 4, RETRY_MS_MAX) : 0);
}

static void call_done(struct coord_call *c)
{
    ask_answered(CONTAINER_OF(c, struct share_ask, call.c));
}

/* ---- to other nodes ---- */
static void parcel_send(struct broker *b, int32_t node);

static void parcel_done(struct node_call *n, int rc)
{
    struct parcel *p = CONTAINER_OF(n, struct parcel, call);
    if (rc == 0) share_wires[p->ops[0]->type].results(n->call.resp, p->ops, p->n);
    for (int32_t i = 0; i < p->n; i++) ask_answered(CONTAINER_OF(p->ops[i], struct share_ask, call.op));
    list_remove(&p->link);
    parcel_send(p->b, p->node);
    arena_fini(&p->arena);
    node_call_free(n);
}

static bool parcel_admits(const struct parcel *p, const struct share_op *op)
{
    if (p->n && (op->type != p->ops[0]->type || !slice_eq(op->key.group, p->ops[0]->key.group))) return false;
    for (int32_t i = 0; i < p->n; i++)
        if (share_key_eq(&op->key, &p->ops[i]->key)) return false;
    return true;
}

static void parcel_send(struct broker *b, int32_t node)
{
    struct share_asks *all = b->share_asks;
    LIST_FOREACH(l, &all->parcels)
    {
        if (LIST_ENTRY(l, struct parcel, link)->node == node) return;
    }
    struct parcel *p = xcalloc(1, sizeof *p);
    LIST_FOREACH(l, &all->waiting)
    {
        struct share_ask *x = LIST_ENTRY(l, struct share_ask, waiting);
        if (x->node != node || !parcel_admits(p, &x->call.op)) continue;
        list_remove(l);
        timer_cancel(b->shard, &x->timer);
        p->ops[p->n++] = &x->call.op;
        if (p->n == PARCEL_OPS) break;
    }
    if (!p->n) {
        free(p);
        return;
    }
    const struct share_wire *wire = &share_wires[p->ops[0]->type];
    p->b = b;
    p->node = node;
    arena_init(&p->arena);
    p->call.call.key = wire->key;
    p->call.call.req = wire->request(&p->arena, p->ops, p->n);
    p->call.call.resp = arena_zalloc(&p->arena, 1, wire->response_bytes);
    p->call.call.timeout_ms = patience_ms(b);
    p->call.done = parcel_done;
    list_push_back(&all->parcels, &p->link);
    node_call(b, node, &p->call);
}

/* ---- finding the coordinator ---- */
static void topic_created(struct auto_create *c, struct shard *home)
{
    CONTAINER_OF(c, struct share_asks, create)->create_ms = os_mono_ms(home->os) + CREATE_AGAIN_MS;
}

static void topic_create(struct broker *b)
{
    struct share_asks *all = b->share_asks;
    if (os_mono_ms(b->shard->os) < all->create_ms) return;
    all->create_ms = INT64_MAX;
    all->topic = slice_cstr(SHARES_TOPIC);
    all->create = (struct auto_create){.names = &all->topic, .names_n = 1, .done = topic_created};
    auto_create_topics(b, &all->create);
}

static void ask_route(struct timer *t, struct shard *s)
{
    struct share_ask *x = CONTAINER_OF(t, struct share_ask, timer);
    struct broker *b = x->b;
    struct share_op *op = &x->call.op;
    const struct image_topic *topic = image_topic(&b->image, slice_cstr(SHARES_TOPIC));
    int32_t partition = shares_partition(b, &op->key);
    arena_fini(&x->call.c.arena);
    x->call.c = (struct coord_call){.done = call_done};
    op->arena = &x->call.c.arena;
    op->out = (struct share_progress){.start_offset = -1, .delivery_complete_count = -1, .writer_epoch = -1};
    op->error = KERR_COORDINATOR_NOT_AVAILABLE;
    x->node = partition < 0 ? -1 : topic->parts[partition].leader;
    if (!topic && op->type == SHARE_INITIALIZE) topic_create(b);
    if (!topic && (op->type == SHARE_DELETE || op->type == SHARE_SUMMARIZE)) op->error = KERR_NONE;
    if (x->node >= 0 && x->node != b->node->id && os_mono_ms(s->os) - x->since_ms <= patience_ms(b)) {
        if (!list_linked(&x->waiting)) list_push_back(&b->share_asks->waiting, &x->waiting);
        timer_set_ms(s, t, RETRY_MS_MAX); /* another node may take over meanwhile */
        parcel_send(b, x->node);
        return;
    }
    list_remove(&x->waiting);
    if (x->node == b->node->id) share_call_send(b, &x->call, partition);
    else ask_answered(x);
}

void share_ask(struct broker *b, struct share_ask *x)
{
    if (!b->share_asks) {
        b->share_asks = xcalloc(1, sizeof *b->share_asks);
        list_init(&b->share_asks->waiting);
        list_init(&b->share_asks->parcels);
    }
    x->b = b;
    x->since_ms = os_mono_ms(b->shard->os);
    list_init(&x->waiting);
    /* From the loop, since the caller may be inside a partition's flush. */
    x->timer.fire = ask_route;
    timer_set_ms(b->shard, &x->timer, 0);
}

void share_asks_free(struct broker *b)
{
    if (!b->share_asks) return;
    LIST_FOREACH(l, &b->share_asks->parcels) arena_fini(&LIST_ENTRY(l, struct parcel, link)->arena);
    free(b->share_asks);
}
