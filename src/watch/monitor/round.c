/* One refresh of a cluster. Each phase ends before the next begins, which lag/measure.h relies on.
 *
 *   round_begin -> LIST -> OFFSETS -> ENDS -> round_measure -> MEMBERS -> round_end
 *
 * 1. A broker has one request under way, so that no response takes much memory or time.
 * 2. A broker that fails gets no more requests in this round. One that is down therefore costs its timeout
 *    while the groups are listed, and not between the offsets and the log ends. */
#include "base/logline.h"
#include "lag/observe.h"
#include "monitor/watch_int.h"

#include <stdlib.h>

#define REQUEST_MS 10000
#define GRACE_MS 25000 /* beyond two refreshes, until a measurement is too old */

struct round_node {
    int32_t id;
    bool failed;
    struct list requests[ROUND_PHASES];
};

/* ---- requests ---- */
static void request_free(struct round_request *q)
{
    list_remove(&q->link);
    client_call_fini(&q->call);
    arena_fini(&q->arena);
    free(q);
}

static void node_drop_requests(struct round_node *node)
{
    for (int i = 0; i < ROUND_PHASES; i++)
        LIST_FOREACH(it, &node->requests[i]) request_free(LIST_ENTRY(it, struct round_request, link));
}

static void node_send(struct watch *w, struct round_node *node)
{
    struct list *queue = &node->requests[w->round.phase];
    if (list_empty(queue)) return;
    w->round.under_way++;
    client_send(w->client, &LIST_ENTRY(queue->next, struct round_request, link)->call);
}

static void round_advance(struct watch *w);
static void request_done(struct client_call *call, int rc)
{
    struct round_request *q = CONTAINER_OF(call, struct round_request, call);
    struct watch *w = call->arg;
    struct round *r = &w->round;
    struct round_node *node = &r->nodes[q->node];
    if (rc == 0) q->take(w, q);
    if (rc && rc != ERR_UNSUPPORTED_VERSION) {
        if (!r->failure.n) strbuf_add_slice(&r->failure, strbuf_slice(&call->why));
        r->refused |= rc == ERR_SASL_AUTHENTICATION_FAILED;
        r->groups_missed |= r->phase <= ROUND_OFFSETS;
        node->failed = true;
        node_drop_requests(node);
    } else request_free(q);

    r->under_way--;
    node_send(w, node);
    round_advance(w);
}

struct round_request *round_request(struct watch *w, enum round_phase phase, int node, int16_t key,
                                    round_take_cb *take)
{
    const struct kp_api *api = kp_api_find(key);
    struct round_request *q = xcalloc(1, sizeof *q);
    arena_init(&q->arena);
    q->node = node;
    q->take = take;
    q->body = arena_zalloc(&q->arena, 1, api->request->shape->size);
    api->request->shape->init(q->body);

    client_call_init(&q->call);
    q->call.to = CLIENT_NODE;
    q->call.node = w->round.nodes[node].id;
    q->call.key = key;
    q->call.req = q->body;
    q->call.resp = arena_zalloc(&q->arena, 1, api->response->shape->size);
    q->call.timeout_ms = max_i64(w->conf.ends_ms, REQUEST_MS);
    q->call.done = request_done;
    q->call.arg = w;
    list_push_back(&w->round.nodes[node].requests[phase], &q->link);
    return q;
}

int32_t round_node_id(const struct watch *w, int node)
{
    return w->round.nodes[node].failed ? -1 : w->round.nodes[node].id;
}

/* ---- phases ---- */
static enum lag_source source_state(const void *arg, int32_t source)
{
    return watch_commits_state(arg, source);
}

static enum lag_gap round_gap(const struct watch *w)
{
    const struct round *r = &w->round;
    bool reached = false;
    for (int i = 0; i < r->nodes_n; i++) reached |= !r->nodes[i].failed;
    if (!reached)
        return r->refused || w->metadata_rc == ERR_SASL_AUTHENTICATION_FAILED ? LAG_GAP_LOGIN
                                                                              : LAG_GAP_UNREACHABLE;

    const struct watched_topic *offsets = watch_topic(w, slice_cstr(w->conf.offsets_topic));
    for (int32_t i = 0; offsets && i < offsets->partitions_n; i++)
        if (offsets->partitions[i].leader < 0) return LAG_GAP_COORDINATOR;
    if (r->groups_missed) return LAG_GAP_COORDINATOR;
    if (watch_commits_overdue(w->commits)) return LAG_GAP_OFFSETS_TOPIC;
    return r->loading && !w->ready ? LAG_GAP_PENDING : LAG_GAP_NONE;
}

static void gap_log(struct watch *w, enum lag_gap gap, const struct lag_name *group)
{
    if (gap == w->round.gap_logged || gap == LAG_GAP_PENDING) return;
    w->round.gap_logged = gap;
    if (!gap) logline(LOG_INFO, w->conf.name, "all lags are measured again");
    else if (group)
        logline(LOG_WARN, w->conf.name, "some lags are unknown, such as that of %s: %s", group->s,
                lag_gap_text(gap));
    else
        logline(LOG_WARN, w->conf.name, "%s lags are unknown: %s", gap >= LAG_GAP_STALE ? "all" : "some",
                lag_gap_text(gap));
}

static void round_measure(struct watch *w)
{
    struct round *r = &w->round;
    int64_t now_ms = watch_now_ms(w);
    watch_ends_finish(w);
    r->measured = r->number;
    enum lag_gap gap = round_gap(w);
    /* Readers go by the monitor's steady time or by the machine's. */
    int64_t expires_ms = max_i64(now_ms, os_wall_ms(w->shard->os)) + 2 * w->conf.ends_ms + GRACE_MS;
    lag_measure_end(w->store, w->cluster,
                    &(struct lag_round){now_ms, expires_ms, gap, source_state, w->commits});
    if (gap < LAG_GAP_STALE) {
        w->ends_known = true;
        w->ready |= !r->loading;
        lag_store_refreshed(w->store, w->cluster, now_ms);
        watch_commits_measured(w->commits);
    }

    const struct lag_name *group;
    if (r->failure.n || !w->metadata_rc) watch_tell(w, strbuf_cstr(&r->failure));
    r->gap = lag_cluster_gap(w->store, w->cluster, NULL, NULL, now_ms, &group);
    bool awaits = w->store->clusters[w->cluster].awaits_coordinator = watch_groups_await(w->groups, r->gap);
    if (!awaits) gap_log(w, r->gap, group);
    r->needs_metadata |= lag_gap_hides_commits(r->gap); /* the coordinator may be a new broker */
    if (r->needs_metadata && gap != LAG_GAP_LOGIN) watch_look(w);
}

static void round_end(struct watch *w)
{
    struct round *r = &w->round;
    r->busy = false;
    if (r->again) watch_round_hurry(w);
    if (w->events.groups_looked) w->events.groups_looked(w->events.arg, !r->groups_missed && r->nodes_n);
    if (w->events.refreshed) w->events.refreshed(w->events.arg, w, watch_now_ms(w));
    watch_looks_go(w->looks);
}

static void round_advance(struct watch *w)
{
    struct round *r = &w->round;
    while (!r->under_way) {
        if (r->phase == ROUND_MEMBERS) {
            round_end(w);
            return;
        }

        if (r->phase == ROUND_LIST) {
            r->loading = watch_commits_state(w->commits, -1) == LAG_SOURCE_LOADING;
            lag_measure_begin(w->store, w->cluster);
            watch_groups_request_unlisted(w->groups);
        } else if (r->phase == ROUND_OFFSETS) {
            watch_groups_locate(w->groups);
            watch_ends_request(w);
        } else round_measure(w);

        r->phase++;
        for (int i = 0; i < r->nodes_n; i++) node_send(w, &r->nodes[i]);
    }
}

static void round_begin(struct timer *t, struct shard *s)
{
    struct watch *w = CONTAINER_OF(t, struct watch, round.timer);
    struct round *r = &w->round;
    timer_set_ms(s, t, w->conf.ends_ms);
    r->again = r->busy;
    if (r->busy) return;

    r->busy = true;
    r->number++;
    r->phase = ROUND_LIST;
    r->refused = r->groups_missed = r->needs_metadata = false;
    strbuf_reset(&r->failure);
    r->nodes = xrealloc(r->nodes, (size_t)w->nodes_n * sizeof *r->nodes + 1);
    r->nodes_n = w->nodes_n;
    for (int i = 0; i < r->nodes_n; i++) {
        r->nodes[i] = (struct round_node){.id = w->nodes[i]};
        for (int k = 0; k < ROUND_PHASES; k++) list_init(&r->nodes[i].requests[k]);
        watch_groups_request_list(w->groups, i);
        node_send(w, &r->nodes[i]);
    }
    round_advance(w);
}

void watch_round_hurry(struct watch *w)
{
    w->round.timer.fire = round_begin;
    timer_set(w->shard, &w->round.timer, 0);
}

void watch_round_fini(struct watch *w)
{
    timer_cancel(w->shard, &w->round.timer);
    for (int i = 0; i < w->round.nodes_n; i++) node_drop_requests(&w->round.nodes[i]);
    free(w->round.nodes);
    strbuf_fini(&w->round.failure);
}
