/* A round's requests to the group coordinators.
 *
 *   ListGroups of each broker -> the offsets of the groups that it names -> their members, where the offsets
 *                                                                           topic does not show them
 *
 * A list leaves out the groups that the login may not describe, and those whose coordinator is unavailable.
 * So the offsets of a known or expected group that nobody lists are requested from every broker. */
#include "client/streams_inputs.h"
#include "kp/consumer_group_describe.h"
#include "kp/describe_groups.h"
#include "kp/describe_share_group_offsets.h"
#include "kp/find_coordinator.h"
#include "kp/list_groups.h"
#include "kp/offset_fetch.h"
#include "kp/share_group_describe.h"
#include "monitor/owners.h"

#include <stdlib.h>

#define BATCH_GROUPS 50
#define OFFSET_FETCH_BATCHED 8 /* the first version that takes several groups */
#define OFFSET_FETCH_NAMED 9   /* the last that names topics */
#define LOCATE_MS 10000
#define LOADING_MS 250 /* between rounds, while new coordinators load */

enum kind { OFFSETS, SHARE_OFFSETS, SHARE_MEMBERS, MEMBERS, STREAMS_MEMBERS, NEW_MEMBERS, KINDS };
struct groups {
    struct watch *w;
    bool unbatched; /* a broker is older than Kafka 3.0 */
    bool located;   /* a coordinator has been found, so the offsets topic exists */
    int64_t awaited_ms; /* the end of the wait for the first coordinators; 0: not begun, -1: not needed */
    struct client_call locate;
    struct kp_find_coordinator_request locate_req;
    struct kp_find_coordinator_response locate_resp;
    struct slice locate_group;
};
/* The requests to one broker that still have room. */
struct batches {
    int node;
    struct round_request *open[KINDS];
    int32_t n[KINDS];
};

/* ---- offsets ---- */
static enum lag_adopt adopt_rule(const struct watch *w, bool share)
{
    if (share || w->conf.by_api) return LAG_ADOPT_ALL;
    if (watch_log_selects(w)) return LAG_ADOPT_NONE;
    return w->round.loading && !w->ready ? LAG_ADOPT_NONE : LAG_ADOPT_UNLESS_FORGOTTEN;
}

static struct lag_group_topic *topic_entry(struct watch *w, struct slice group, struct slice topic,
                                           bool share)
{
    const struct lag_fetched_topic f = {group, topic, watch_topic_need(w, topic)->partitions_n, share,
                                        adopt_rule(w, share)};
    return lag_measure_topic(w->store, w->cluster, &f);
}

static void offset_take(struct watch *w, struct lag_group_topic *t, int32_t partition, int16_t code,
                        int64_t offset, int64_t share_lag)
{
    lag_measure_offset(t, partition, code ? LAG_OFFSET_FAILED : max_i64(offset, -1), share_lag);
    w->round.needs_metadata |= t->has_new_partition && t->partitions_n;
}

static void reply_take(struct watch *w, struct slice group, int16_t code)
{
    if (!code || code == KERR_GROUP_ID_NOT_FOUND || code == KERR_INVALID_GROUP_ID)
        lag_measure_reply(w->store, w->cluster, group, LAG_GAP_NONE);
    else if (code == KERR_GROUP_AUTHORIZATION_FAILED)
        lag_measure_reply(w->store, w->cluster, group, LAG_GAP_GROUP_DENIED);
}

static void unbatched_offsets_take(struct watch *w, struct round_request *q)
{
    const struct kp_offset_fetch_request *sent = q->body;
    const struct kp_offset_fetch_response *m = q->call.resp;
    for (int32_t k = 0; !m->error_code && k < m->topics_n; k++) {
        struct lag_group_topic *t = topic_entry(w, sent->group_id, m->topics[k].name, false);
        for (int32_t i = 0; t && i < m->topics[k].partitions_n; i++) {
            const struct kp_offset_fetch_response_partition *x = &m->topics[k].partitions[i];
            offset_take(w, t, x->partition_index, x->error_code, x->committed_offset, -1);
        }
    }
    reply_take(w, sent->group_id, m->error_code);

    w->groups->unbatched = true;
    for (int32_t i = 1; i < sent->groups_n; i++)
        lag_measure_reply(w->store, w->cluster, sent->groups[i].group_id, LAG_GAP_PENDING);
    if (sent->groups_n > 1) w->round.again = w->round.loading = true;
}

static void offsets_take(struct watch *w, struct round_request *q)
{
    const struct kp_offset_fetch_response *m = q->call.resp;
    if (q->call.version < OFFSET_FETCH_BATCHED) unbatched_offsets_take(w, q);
    for (int32_t n = 0; n < m->groups_n; n++) {
        const struct kp_offset_fetch_response_group *g = &m->groups[n];
        for (int32_t k = 0; !g->error_code && k < g->topics_n; k++) {
            struct lag_group_topic *t = topic_entry(w, g->group_id, g->topics[k].name, false);
            for (int32_t i = 0; t && i < g->topics[k].partitions_n; i++) {
                const struct kp_offset_fetch_response_partitions *x = &g->topics[k].partitions[i];
                offset_take(w, t, x->partition_index, x->error_code, x->committed_offset, -1);
            }
        }
        reply_take(w, g->group_id, g->error_code);
    }
}

/* A share group may have finished records beyond its start offset, so it reports its lag too (KIP-1226). */
static void share_offsets_take(struct watch *w, struct round_request *q)
{
    const struct kp_describe_share_group_offsets_response *m = q->call.resp;
    for (int32_t n = 0; n < m->groups_n; n++) {
        const struct kp_describe_share_group_offsets_response_group *g = &m->groups[n];
        for (int32_t k = 0; !g->error_code && k < g->topics_n; k++) {
            struct lag_group_topic *t = topic_entry(w, g->group_id, g->topics[k].topic_name, true);
            for (int32_t i = 0; t && i < g->topics[k].partitions_n; i++) {
                const struct kp_describe_share_group_offsets_response_partition *x =
                    &g->topics[k].partitions[i];
                offset_take(w, t, x->partition_index, x->error_code, x->start_offset, x->lag);
            }
        }
        reply_take(w, g->group_id, g->error_code);
    }
}

/* ---- members ---- */
static void members_begin(struct watch *w, struct slice group, int32_t members_n)
{
    struct lag_expected *e = lag_store_expected(w->store, w->cluster, LAG_GROUP, group);
    if (e) e->members_n = members_n;
    lag_store_clear_owners(w->store, w->cluster, group);
}
/* A partition has room for one owner, so the last of its members stands for all. */
static void share_members_told(struct watch *w, struct round_request *q)
{
    const struct kp_share_group_describe_response *m = q->call.resp;
    int64_t now = watch_now_ms(w);
    for (int32_t i = 0; i < m->groups_n; i++) {
        struct slice id = m->groups[i].group_id;
        const struct lag_group *known = lag_store_group(w->store, w->cluster, id, now);
        if (m->groups[i].error_code || !known) continue;
        members_begin(w, id, m->groups[i].members_n);
        for (int32_t k = 0; k < m->groups[i].members_n; k++) {
            const struct kp_share_group_describe_response_member *x = &m->groups[i].members[k];
            for (int32_t t = 0; t < x->assignment.topic_partitions_n; t++) {
                const struct kp_share_group_describe_response_topic_partitions *has =
                    &x->assignment.topic_partitions[t];
                if (!lag_group_topic(known, has->topic_name)) continue;
                for (int32_t p = 0; p < has->partitions_n; p++)
                    lag_store_owner(w->store, w->cluster, id, has->topic_name, has->partitions[p],
                                    x->client_host, x->client_id, now);
            }
        }
    }
}
static void members_told(struct watch *w, struct round_request *q)
{
    const struct kp_describe_groups_response *m = q->call.resp;
    for (int32_t i = 0; i < m->groups_n; i++) {
        if (m->groups[i].error_code) continue;
        members_begin(w, m->groups[i].group_id, m->groups[i].members_n);
        for (int32_t k = 0; k < m->groups[i].members_n; k++)
            owners_assigned(w, m->groups[i].group_id, m->groups[i].members[k].member_assignment,
                            m->groups[i].members[k].client_host, m->groups[i].members[k].client_id,
                            &q->arena);
    }
}
static void new_members_told(struct watch *w, struct round_request *q)
{
    const struct kp_consumer_group_describe_response *m = q->call.resp;
    for (int32_t i = 0; i < m->groups_n; i++) {
        if (m->groups[i].error_code) continue;
        members_begin(w, m->groups[i].group_id, m->groups[i].members_n);
        for (int32_t k = 0; k < m->groups[i].members_n; k++) {
            const struct kp_consumer_group_describe_response_member *x = &m->groups[i].members[k];
            for (int32_t t = 0; t < x->assignment.topic_partitions_n; t++)
                for (int32_t p = 0; p < x->assignment.topic_partitions[t].partitions_n; p++)
                    lag_store_owner(w->store, w->cluster, m->groups[i].group_id,
                                    x->assignment.topic_partitions[t].topic_name,
                                    x->assignment.topic_partitions[t].partitions[p], x->client_host,
                                    x->client_id, watch_now_ms(w));
        }
    }
}
static void streams_members_told(struct watch *w, struct round_request *q)
{
    const struct kp_streams_group_describe_response *m = q->call.resp;
    for (int32_t i = 0; i < m->groups_n; i++) {
        struct kp_streams_group_describe_response_described_group *g = &m->groups[i];
        if (g->error_code) continue;
        size_t n;
        struct streams_owned *v = streams_inputs(g, &n);
        members_begin(w, g->group_id, g->members_n);
        for (size_t k = 0; k < n; k++)
            lag_store_owner(w->store, w->cluster, g->group_id, v[k].topic, v[k].partition,
                            g->members[v[k].member].client_host, g->members[v[k].member].client_id,
                            watch_now_ms(w));
        free(v);
    }
}

/* ---- requests ---- */
static void *batch_array(struct round_request *q, void *array, int32_t room, size_t size)
{
    return array ? array : arena_zalloc(&q->arena, (size_t)room, size);
}

static void batch_add_id(struct round_request *q, struct slice **ids, int32_t *ids_n, struct slice id)
{
    *ids = batch_array(q, *ids, BATCH_GROUPS, sizeof **ids);
    (*ids)[(*ids_n)++] = id;
}

static void batch_add(struct groups *g, struct batches *b, enum kind kind, struct slice group)
{
    static const struct {
        enum round_phase phase;
        int16_t key;
        round_take_cb *take;
    } kinds[KINDS] = {
        [OFFSETS] = {ROUND_OFFSETS, KP_API_OFFSET_FETCH, offsets_take},
        [SHARE_OFFSETS] = {ROUND_OFFSETS, KP_API_DESCRIBE_SHARE_GROUP_OFFSETS, share_offsets_take},
        [SHARE_MEMBERS] = {ROUND_MEMBERS, KP_API_SHARE_GROUP_DESCRIBE, share_members_told},
        [MEMBERS] = {ROUND_MEMBERS, KP_API_DESCRIBE_GROUPS, members_told},
        [STREAMS_MEMBERS] = {ROUND_MEMBERS, KP_API_STREAMS_GROUP_DESCRIBE, streams_members_told},
        [NEW_MEMBERS] = {ROUND_MEMBERS, KP_API_CONSUMER_GROUP_DESCRIBE, new_members_told}};
    int32_t room = kind == OFFSETS && g->unbatched ? 1 : BATCH_GROUPS;
    if (b->n[kind]++ % room == 0)
        b->open[kind] = round_request(g->w, kinds[kind].phase, b->node, kinds[kind].key, kinds[kind].take);
    struct round_request *q = b->open[kind];
    struct slice id = arena_slice_dup(&q->arena, group);

    if (kind == OFFSETS) {
        struct kp_offset_fetch_request *m = q->body;
        q->call.version_max = OFFSET_FETCH_NAMED;
        m->groups = batch_array(q, m->groups, room, sizeof *m->groups);
        struct kp_offset_fetch_request_group *x = &m->groups[m->groups_n++];
        kp_offset_fetch_request_group_init(x);
        x->group_id = id;
        x->topics_n = m->topics_n = -1; /* all */
        m->group_id = m->groups[0].group_id;
    } else if (kind == SHARE_OFFSETS) {
        struct kp_describe_share_group_offsets_request *m = q->body;
        m->groups = batch_array(q, m->groups, room, sizeof *m->groups);
        m->groups[m->groups_n].group_id = id;
        m->groups[m->groups_n++].topics_n = -1;
    } else if (kind == SHARE_MEMBERS) {
        struct kp_share_group_describe_request *m = q->body;
        batch_add_id(q, &m->group_ids, &m->group_ids_n, id);
    } else if (kind == STREAMS_MEMBERS) {
        struct kp_streams_group_describe_request *m = q->body;
        batch_add_id(q, &m->group_ids, &m->group_ids_n, id);
    } else if (kind == MEMBERS) {
        struct kp_describe_groups_request *m = q->body;
        batch_add_id(q, &m->groups, &m->groups_n, id);
    } else {
        struct kp_consumer_group_describe_request *m = q->body;
        batch_add_id(q, &m->group_ids, &m->group_ids_n, id);
    }
}

/* Returns true if only the offsets topic can speak for the group: the login may not describe the group, or
 * the topic is not the coordinators' own. */
static bool is_left_to_the_log(const struct watch *w, const struct lag_group *known)
{
    if (known && known->share) return false;
    if (!w->conf.by_api && strcmp(w->conf.offsets_topic, WATCH_OFFSETS_TOPIC) != 0) return true;
    return known && known->denied && !known->gap && w->round.number % DENIED_ROUNDS;
}

static bool type_is(struct slice type, const char *name)
{
    return type.n == strlen(name) && strncasecmp((const char *)type.p, name, type.n) == 0;
}

static void listed_add(struct groups *g, struct batches *b,
                       const struct kp_list_groups_response_listed_group *x)
{
    struct watch *w = g->w;
    struct slice id = x->group_id;
    bool share = type_is(x->group_type, "share");
    if (!watch_wants(w, id)) return;
    if (!share && is_left_to_the_log(w, lag_store_group(w->store, w->cluster, id, watch_now_ms(w)))) return;
    lag_measure_listed(w->store, w->cluster, id);
    batch_add(g, b, share ? SHARE_OFFSETS : OFFSETS, id);

    bool described = w->conf.by_api || lag_store_expected(w->store, w->cluster, LAG_GROUP, id);
    if (share) batch_add(g, b, SHARE_MEMBERS, id);
    else if (type_is(x->protocol_type, "streams")) batch_add(g, b, STREAMS_MEMBERS, id);
    else if (described && type_is(x->group_type, "consumer")) batch_add(g, b, NEW_MEMBERS, id);
    else if (described && type_is(x->protocol_type, "consumer")) batch_add(g, b, MEMBERS, id);
}

static void list_take(struct watch *w, struct round_request *q)
{
    const struct kp_list_groups_response *m = q->call.resp;
    struct batches b = {.node = q->node};
    w->round.groups_missed |= m->error_code && m->error_code != KERR_CLUSTER_AUTHORIZATION_FAILED;
    if (w->events.groups_listed) w->events.groups_listed(w->events.arg, m);
    if (m->groups_n > 0 && !w->hidden && watch_lacks_offsets_topic(w)) {
        w->hidden = 1;
        watch_look(w);
    }
    for (int32_t i = 0; i < m->groups_n; i++) listed_add(w->groups, &b, &m->groups[i]);
}

void watch_groups_request_list(struct groups *g, int node)
{
    round_request(g->w, ROUND_LIST, node, KP_API_LIST_GROUPS, list_take);
}

static void unlisted_add(struct groups *g, struct batches *all, struct slice id,
                         const struct lag_group *known)
{
    struct watch *w = g->w;
    if (!watch_wants(w, id) || id.n > INT16_MAX) lag_measure_reply(w->store, w->cluster, id, LAG_GAP_NONE);
    else if (is_left_to_the_log(w, known)) lag_measure_reply(w->store, w->cluster, id, LAG_GAP_GROUP_DENIED);
    else
        for (int i = 0; i < w->round.nodes_n; i++)
            if (round_node_id(w, i) >= 0)
                batch_add(g, &all[i], known && known->share ? SHARE_OFFSETS : OFFSETS, id);
}

void watch_groups_request_unlisted(struct groups *g)
{
    struct watch *w = g->w;
    const struct lag_cluster *c = &w->store->clusters[w->cluster];
    struct batches *all = xcalloc((size_t)w->round.nodes_n + 1, sizeof *all);
    for (int i = 0; i < w->round.nodes_n; i++) all[i].node = i;

    MAP_FOREACH(it, const struct lag_group, known, &c->groups)
    {
        if (!known->listed) unlisted_add(g, all, lag_name_slice(known->name), known);
    }
    MAP_FOREACH(it, const struct lag_expected, e, &c->expected[LAG_GROUP])
    {
        struct slice id = lag_name_slice(e->name);
        if (!e->listed && !lag_store_group(w->store, w->cluster, id, watch_now_ms(w)))
            unlisted_add(g, all, id, NULL);
    }
    free(all);
}

/* ---- the first coordinator ---- */
static int16_t locate_code(const struct client_call *call)
{
    return ((const struct kp_find_coordinator_response *)call->resp)->error_code;
}

static void locate_done(struct client_call *call, int rc)
{
    struct groups *g = call->arg;
    g->located = rc == 0 && !locate_code(call);
    if (g->located) watch_refresh(g->w);
}

void watch_groups_locate(struct groups *g)
{
    struct watch *w = g->w;
    MAP_FOREACH(it, struct lag_expected, e, &w->store->clusters[w->cluster].expected[LAG_GROUP])
    {
        if (e->reply != LAG_GAP_COORDINATOR) continue;
        if (g->locate.client || w->round.failure.n || !w->round.nodes_n) return;
        if (watch_topic(w, slice_cstr(WATCH_OFFSETS_TOPIC))) return;
        if (g->located && w->round.number % DENIED_ROUNDS) return;

        slice_drop(&g->locate_group);
        g->locate_req.key = g->locate_group = slice_own(lag_name_slice(e->name));
        client_send(w->client, &g->locate);
    }
}

bool watch_groups_await(struct groups *g, enum lag_gap gap)
{
    struct watch *w = g->w;
    if (gap < LAG_GAP_COORDINATOR && w->store->clusters[w->cluster].expected[LAG_GROUP].n) g->awaited_ms = -1;
    if (gap != LAG_GAP_COORDINATOR || w->round.failure.n || !(g->locate.client || g->located)) return false;

    int64_t now_ms = os_mono_ms(w->shard->os);
    if (!g->awaited_ms) g->awaited_ms = now_ms + LOCATE_MS;
    if (now_ms >= g->awaited_ms) return false;
    int64_t next_ms = g->locate.client ? g->awaited_ms - now_ms : LOADING_MS; /* success starts a round */
    timer_set_ms(w->shard, &w->round.timer, min_i64(w->conf.ends_ms, next_ms));
    return true;
}

struct groups *watch_groups_new(struct watch *w)
{
    struct groups *g = xcalloc(1, sizeof *g);
    g->w = w;
    kp_find_coordinator_request_init(&g->locate_req);
    client_call_init(&g->locate);
    g->locate.key = KP_API_FIND_COORDINATOR;
    g->locate.version_max = 3; /* one key */
    g->locate.req = &g->locate_req;
    g->locate.resp = &g->locate_resp;
    g->locate.timeout_ms = LOCATE_MS;
    g->locate.code = locate_code;
    g->locate.done = locate_done;
    g->locate.arg = g;
    return g;
}

void watch_groups_free(struct groups *g)
{
    client_call_fini(&g->locate);
    slice_drop(&g->locate_group);
    free(g);
}
