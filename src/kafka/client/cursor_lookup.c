/* Finds the leaders of a set's cursors with one Metadata request. A broker that lags can miss a new topic, or
 * still have an old one of its name. So a topic counts as deleted or replaced only when every broker says so.
 */
#include "client/cursor_int.h"

#include <stdlib.h>

/* ---- requests ---- */
void cursors_lookup_after(struct cursors *set, int64_t ms)
{
    int64_t due_ms = cursors_now_ms(set) + ms;
    if (due_ms >= set->lookup.due_ms) return;
    set->lookup.due_ms = due_ms;
    cursors_wake(set);
}

static int name_order(const void *a, const void *b)
{
    return slice_cmp(((const struct kp_metadata_request_topic *)a)->name,
                     ((const struct kp_metadata_request_topic *)b)->name);
}

static bool lookup_concerns(const struct cursors_lookup *x, const struct cursor *c)
{
    return !c->closed && (!x->confirming || c->suspected);
}

/* Returns false if no cursor needs the request. */
static bool lookup_compose(struct cursors *set)
{
    struct cursors_lookup *x = &set->lookup;
    size_t n = 0;
    LIST_FOREACH(it, &set->all) n++;
    arena_reset(&x->arena);
    struct kp_metadata_request_topic *v = arena_zalloc(&x->arena, n + 1, sizeof *v);

    n = 0;
    LIST_FOREACH(it, &set->all)
    {
        const struct cursor *c = LIST_ENTRY(it, struct cursor, in_set);
        if (lookup_concerns(x, c) && (!n || !slice_eq(v[n - 1].name, c->topic))) v[n++].name = c->topic;
    }
    qsort(v, n, sizeof *v, name_order);

    int32_t kept = 0;
    for (size_t i = 0; i < n; i++)
        if (!kept || !slice_eq(v[kept - 1].name, v[i].name))
            v[kept++].name = arena_slice_dup(&x->arena, v[i].name);
    x->request = (struct kp_metadata_request){.topics = v, .topics_n = kept};
    return kept > 0;
}

static void lookup_ask(struct cursors *set)
{
    struct cursors_lookup *x = &set->lookup;
    x->call.to = x->confirming ? CLIENT_NODE : CLIENT_ANY;
    if (x->confirming) x->call.node = x->witnesses[--x->witnesses_n];
    client_send(set->conf.lookups ? set->conf.lookups : set->conf.client, &x->call);
}

void cursors_lookup_send(struct cursors *set)
{
    struct cursors_lookup *x = &set->lookup;
    x->due_ms = INT64_MAX;
    x->sent_ms = cursors_now_ms(set);
    x->confirming = false;
    if (lookup_compose(set)) lookup_ask(set);
}

/* ---- responses ---- */
static int topic_order(const void *a, const void *b)
{
    return slice_cmp(((const struct kp_metadata_response_topic *)a)->name,
                     ((const struct kp_metadata_response_topic *)b)->name);
}

static int partition_order(const void *a, const void *b)
{
    const struct kp_metadata_response_partition *x = a, *y = b;
    return (x->partition_index > y->partition_index) - (x->partition_index < y->partition_index);
}

static void response_open(struct cursors *set, struct kp_metadata_response *m)
{
    if (m->topics_n > 1) qsort(m->topics, (size_t)m->topics_n, sizeof *m->topics, topic_order);
    for (int32_t i = 0; i < m->topics_n; i++) {
        struct kp_metadata_response_topic *t = &m->topics[i];
        if (t->partitions_n > 1)
            qsort(t->partitions, (size_t)t->partitions_n, sizeof *t->partitions, partition_order);
    }

    for (int32_t i = 0; i < m->brokers_n; i++) {
        const struct kp_metadata_response_broker *b = &m->brokers[i];
        if (b->port <= 0 || b->port > UINT16_MAX) continue;
        client_teach(set->conf.client, b->node_id, b->host, (uint16_t)b->port);
        if (set->conf.lookups) client_teach(set->conf.lookups, b->node_id, b->host, (uint16_t)b->port);
    }
}

/* Routes the cursor, and returns an event without a cause; or else returns what is in the way. */
static struct cursor_event response_route(const struct kp_metadata_response *m, struct cursor *c)
{
    const struct kp_metadata_response_topic name = {.name = c->topic};
    const struct kp_metadata_response_topic *t =
        m->topics_n > 0 ? bsearch(&name, m->topics, (size_t)m->topics_n, sizeof name, topic_order) : NULL;
    if (c->cluster_id.p && !slice_eq(c->cluster_id, m->cluster_id))
        return (struct cursor_event){.cause = CURSOR_OTHER_CLUSTER,
                                     .rc = ERR_INCONSISTENT_CLUSTER_ID,
                                     .why = "the address leads to another cluster"};
    if (!t) /* the cursor is newer than the request */
        return (struct cursor_event){.cause = CURSOR_PASSING, .rc = ERR_LEADER_NOT_AVAILABLE};
    if (t->error_code == KERR_UNKNOWN_TOPIC_OR_PARTITION)
        return (struct cursor_event){.cause = CURSOR_TOPIC_DELETED,
                                     .rc = ERR_UNKNOWN_TOPIC_OR_PARTITION,
                                     .why = "the topic was deleted"};
    if (t->error_code) return (struct cursor_event){.cause = CURSOR_ERROR, .rc = err_of_kafka(t->error_code)};
    if (!uuid_is_zero(c->topic_id) && !uuid_eq(c->topic_id, t->topic_id))
        return (struct cursor_event){.cause = CURSOR_TOPIC_REPLACED,
                                     .rc = ERR_UNKNOWN_TOPIC_ID,
                                     .why = "the topic was deleted and created again"};

    const struct kp_metadata_response_partition index = {.partition_index = c->index};
    const struct kp_metadata_response_partition *p =
        t->partitions_n > 0
            ? bsearch(&index, t->partitions, (size_t)t->partitions_n, sizeof index, partition_order)
            : NULL;
    if (!p || p->leader_id < 0)
        return (struct cursor_event){.cause = CURSOR_NO_LEADER, .rc = ERR_LEADER_NOT_AVAILABLE};
    cursor_route(c, p->leader_id, p->leader_epoch, p->replica_nodes_n);
    return (struct cursor_event){0};
}

void cursors_learn(struct cursors *set, struct kp_metadata_response *m)
{
    response_open(set, m);
    LIST_FOREACH(it, &set->all)(void) response_route(m, LIST_ENTRY(it, struct cursor, in_set));
    cursors_wake(set);
}

static void witnesses_take(struct cursors_lookup *x)
{
    const struct kp_metadata_response *m = &x->response;
    x->witnesses = xrealloc(x->witnesses, ((size_t)m->brokers_n + 1) * sizeof *x->witnesses);
    x->witnesses_n = 0;
    for (int32_t i = 0; i < m->brokers_n; i++)
        if (m->brokers[i].node_id != x->call.answered_by)
            x->witnesses[x->witnesses_n++] = m->brokers[i].node_id;
}

/* An idle cursor hears only of what no retry can cure. */
static int cursor_look_up(struct cursors_lookup *x, struct cursor *c)
{
    struct cursor_event e = {.cause = x->confirming ? CURSOR_NO_LEADER : CURSOR_NO_CLUSTER,
                             .rc = x->rc,
                             .why = strbuf_cstr(&x->call.why)};
    if (x->rc && c->routed) return 0;
    if (!x->rc) e = response_route(&x->response, c);
    if (!e.why) e.why = err_text(e.rc);

    bool is_missing = e.cause == CURSOR_TOPIC_DELETED || e.cause == CURSOR_TOPIC_REPLACED;
    c->suspected = is_missing && c->missing != e.cause && x->witnesses_n > 0;
    if (!x->rc && !c->suspected) c->missing = is_missing ? e.cause : CURSOR_NO_CAUSE;
    if (!e.cause) return 0;

    bool lasts = cursor_cause_lasts(e.cause) || (!x->rc && !client_error_passes(e.rc));
    if (!c->suspected && (lasts || c->step != CURSOR_IDLE)) return cursor_fail(c, e, x->sent_ms);
    cursor_unroute(c);
    return 0;
}

int cursors_lookup_receive(struct cursors *set)
{
    struct cursors_lookup *x = &set->lookup;
    int rc = 0;
    if (!x->rc) response_open(set, &x->response);
    if (!x->rc && !x->confirming) witnesses_take(x);
    LIST_FOREACH(it, &set->all)
    {
        struct cursor *c = LIST_ENTRY(it, struct cursor, in_set);
        if (rc == 0 && lookup_concerns(x, c)) rc = cursor_look_up(x, c);
        else c->suspected = false;
    }
    client_call_forget(&x->call);
    cursors_trim(set);

    x->confirming = true;
    if (rc == 0 && x->witnesses_n && lookup_compose(set)) lookup_ask(set);
    if (rc) cursors_lookup_after(set, 0); /* some cursors were passed over */
    if (set->conf.refresh_ms) cursors_lookup_after(set, set->conf.refresh_ms);
    return rc;
}

static void lookup_done_cb(struct client_call *call, int rc)
{
    struct cursors *set = call->arg;
    bool failed = rc && !set->lookup.confirming;
    set->lookup.rc = rc;
    if (!set->shard) return;

    rc = cursors_lookup_receive(set);
    ASSERT(rc == 0);
    cursors_wake(set);
    if (set->conf.looked_up) set->conf.looked_up(set, failed ? strbuf_cstr(&call->why) : NULL);
}

/* ---- life ---- */
void cursors_lookup_init(struct cursors *set)
{
    struct cursors_lookup *x = &set->lookup;
    client_call_init(&x->call);
    x->call.key = KP_API_METADATA;
    x->call.req = &x->request;
    x->call.resp = &x->response;
    x->call.done = lookup_done_cb;
    x->call.arg = set;
    x->due_ms = INT64_MAX;
}

void cursors_lookup_fini(struct cursors *set)
{
    client_call_fini(&set->lookup.call);
    arena_fini(&set->lookup.arena);
    free(set->lookup.witnesses);
}
