/* Looks at groups through their coordinators: at share groups, whose offsets are not in __consumer_offsets,
 * at the members of streams groups, and at all groups where that topic may not be read.
 *
 *   watch_groups_go -> ListGroups of each broker, which names those it coordinates
 *             -> for up to ASK_GROUPS of them at a time: offsets, members
 *
 * An offset that is another one than at the last look counts as a commit of this moment. A look begins when
 * the one before it has ended. */
#include "kp/consumer_group_describe.h"
#include "kp/describe_groups.h"
#include "kp/describe_share_group_offsets.h"
#include "kp/list_groups.h"
#include "kp/offset_fetch.h"
#include "kp/share_group_describe.h"
#include "client/streams_inputs.h"
#include "monitor/owners.h"

#include <stdlib.h>

#define ASK_GROUPS 200
#define ASK_MS 10000

enum kind { LIST, OFFSETS, SHARE_OFFSETS, SHARE_MEMBERS, MEMBERS, STREAMS_MEMBERS, NEW_MEMBERS };
struct ask {
    struct list link;
    struct groups *g;
    enum kind kind;
    struct client_call call;
    struct arena arena; /* of the request */
    union {
        struct kp_list_groups_request list;
        struct kp_offset_fetch_request offsets;
        struct kp_describe_share_group_offsets_request share;
        struct kp_share_group_describe_request share_members;
        struct kp_describe_groups_request members;
        struct kp_consumer_group_describe_request new_members;
        struct kp_streams_group_describe_request streams;
    } req;
    union {
        struct kp_list_groups_response list;
        struct kp_offset_fetch_response offsets;
        struct kp_describe_share_group_offsets_response share;
        struct kp_share_group_describe_response share_members;
        struct kp_describe_groups_response members;
        struct kp_consumer_group_describe_response new_members;
        struct kp_streams_group_describe_response streams;
    } resp;
};
struct groups {
    struct watch *w;
    struct list asks;
    bool all, looked;
    uint32_t look;   /* counts the looks */
    bool incomplete; /* this look may have missed a group */
};

static void ask_free(struct ask *a)
{
    list_remove(&a->link);
    client_call_fini(&a->call);
    arena_fini(&a->arena);
    free(a);
}
static void ask_done(struct client_call *call, int rc);
static struct ask *ask_new(struct groups *g, enum kind kind, int32_t node)
{
    static const int16_t keys[] = {KP_API_LIST_GROUPS,
                                   KP_API_OFFSET_FETCH,
                                   KP_API_DESCRIBE_SHARE_GROUP_OFFSETS,
                                   KP_API_SHARE_GROUP_DESCRIBE,
                                   KP_API_DESCRIBE_GROUPS,
                                   KP_API_STREAMS_GROUP_DESCRIBE,
                                   KP_API_CONSUMER_GROUP_DESCRIBE};
    struct ask *a = xcalloc(1, sizeof *a);
    a->g = g;
    a->kind = kind;
    arena_init(&a->arena);
    client_call_init(&a->call);
    a->call.to = CLIENT_NODE;
    a->call.node = node;
    a->call.key = keys[kind];
    if (kind == OFFSETS) a->call.version_max = 9; /* topics by name */
    a->call.req = &a->req;
    a->call.resp = &a->resp;
    a->call.timeout_ms = ASK_MS;
    a->call.done = ask_done;
    a->call.arg = a;
    list_push_back(&g->asks, &a->link);
    return a;
}

/* ---- offsets ---- */
static void offset_told(struct watch *w, struct slice group, struct slice topic, int32_t partition,
                        int64_t offset)
{
    int64_t now = watch_now_ms(w);
    const struct lag_group *g = lag_store_group(w->store, w->cluster, group, now);
    const struct lag_group_topic *t = g ? lag_group_topic(g, topic) : NULL;
    const struct lag_partition *p =
        t && partition >= 0 && partition < t->partitions_n ? &t->partitions[partition] : NULL;
    if (offset < 0 || (p && p->commits_n && p->commits[p->commits_n - 1].offset == offset)) return;
    struct lag_commit_event e = {.group = group,
                                 .topic = topic,
                                 .partition = partition,
                                 .offset = offset,
                                 .order = now,
                                 .time_ms = now};
    if (lag_store_commit(w->store, w->cluster, &e, now) == LAG_TAKEN && w->events.committed)
        w->events.committed(w->events.arg, w, &e);
}
static void offsets_told(struct watch *w, const struct kp_offset_fetch_response *m)
{
    for (int32_t i = 0; i < m->groups_n; i++)
        for (int32_t t = 0; t < m->groups[i].topics_n; t++)
            for (int32_t p = 0; p < m->groups[i].topics[t].partitions_n; p++)
                if (!m->groups[i].topics[t].partitions[p].error_code)
                    offset_told(w, m->groups[i].group_id, m->groups[i].topics[t].name,
                                m->groups[i].topics[t].partitions[p].partition_index,
                                m->groups[i].topics[t].partitions[p].committed_offset);
}
/* A share group may have finished records beyond its start offset, so it reports its lag too (KIP-1226). */
static void share_topic_told(struct groups *g, struct slice group,
                             const struct kp_describe_share_group_offsets_response_topic *t)
{
    struct watch *w = g->w;
    if (!watch_topic(w, t->topic_name)) watch_look_soon(w);
    for (int32_t i = 0; i < t->partitions_n; i++) {
        const struct kp_describe_share_group_offsets_response_partition *x = &t->partitions[i];
        int32_t at = x->partition_index;
        if (!x->error_code)
            offset_told(
                w, group, t->topic_name, at,
                lag_share_position(w->store, w->cluster, group, t->topic_name, at, x->start_offset, x->lag));
        lag_store_share(w->store, w->cluster, group, t->topic_name, at, x->error_code ? -1 : x->lag, g->look);
    }
}
static void share_told(struct groups *g, const struct kp_describe_share_group_offsets_response *m)
{
    for (int32_t i = 0; i < m->groups_n; i++) {
        int16_t code = m->groups[i].error_code;
        g->incomplete |= code && code != KERR_GROUP_AUTHORIZATION_FAILED;
        for (int32_t t = 0; t < m->groups[i].topics_n; t++)
            share_topic_told(g, m->groups[i].group_id, &m->groups[i].topics[t]);
    }
}

/* ---- members ---- */
/* A partition has room for one owner, so the last of its members stands for all. */
static void share_members_told(struct watch *w, const struct kp_share_group_describe_response *m)
{
    int64_t now = watch_now_ms(w);
    for (int32_t i = 0; i < m->groups_n; i++) {
        struct slice id = m->groups[i].group_id;
        const struct lag_group *known = lag_store_group(w->store, w->cluster, id, now);
        if (m->groups[i].error_code || !known) continue;
        lag_store_clear_owners(w->store, w->cluster, id);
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
static void members_told(struct watch *w, const struct kp_describe_groups_response *m, struct arena *arena)
{
    for (int32_t i = 0; i < m->groups_n; i++) {
        if (m->groups[i].error_code) continue;
        lag_store_clear_owners(w->store, w->cluster, m->groups[i].group_id);
        for (int32_t k = 0; k < m->groups[i].members_n; k++)
            owners_assigned(w, m->groups[i].group_id, m->groups[i].members[k].member_assignment,
                            m->groups[i].members[k].client_host, m->groups[i].members[k].client_id, arena);
    }
}
static void new_members_told(struct watch *w, const struct kp_consumer_group_describe_response *m)
{
    for (int32_t i = 0; i < m->groups_n; i++) {
        if (m->groups[i].error_code) continue;
        lag_store_clear_owners(w->store, w->cluster, m->groups[i].group_id);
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
static void streams_members_told(struct watch *w, const struct kp_streams_group_describe_response *m)
{
    for (int32_t i = 0; i < m->groups_n; i++) {
        struct kp_streams_group_describe_response_described_group *g = &m->groups[i];
        if (g->error_code) continue;
        size_t n;
        struct streams_owned *v = streams_inputs(g, &n);
        lag_store_clear_owners(w->store, w->cluster, g->group_id);
        for (size_t k = 0; k < n; k++)
            lag_store_owner(w->store, w->cluster, g->group_id, v[k].topic, v[k].partition,
                            g->members[v[k].member].client_host, g->members[v[k].member].client_id,
                            watch_now_ms(w));
        free(v);
    }
}

/* ---- which groups ---- */
static bool wanted(const struct groups *g, const struct kp_list_groups_response_listed_group *x,
                   enum kind kind)
{
    bool share = slice_eq_cstr(x->group_type, "share") || slice_eq_cstr(x->group_type, "Share");
    bool newer = slice_eq_cstr(x->group_type, "consumer") || slice_eq_cstr(x->group_type, "Consumer");
    if (kind == SHARE_OFFSETS || kind == SHARE_MEMBERS) return share;
    if (kind == STREAMS_MEMBERS) return slice_eq_cstr(x->protocol_type, "streams");
    if (!g->all || share) return false;
    if (kind == OFFSETS) return true;
    return kind == NEW_MEMBERS ? newer : !newer && slice_eq_cstr(x->protocol_type, "consumer");
}
/* The request of one kind for the groups from *at on, up to ASK_GROUPS of them; *at is behind the last. */
static void groups_ask(struct groups *g, enum kind kind, int32_t node,
                       const struct kp_list_groups_response *m, int32_t *at)
{
    struct slice ids[ASK_GROUPS];
    int32_t n = 0;
    for (; *at < m->groups_n && n < ASK_GROUPS; ++*at)
        if (wanted(g, &m->groups[*at], kind) && watch_wants(g->w, m->groups[*at].group_id))
            ids[n++] = m->groups[*at].group_id;
    if (!n) return;
    struct ask *a = ask_new(g, kind, node);
    struct slice *own = arena_zalloc(&a->arena, (size_t)n, sizeof *own);
    for (int32_t i = 0; i < n; i++) own[i] = arena_slice_dup(&a->arena, ids[i]);
    if (kind == OFFSETS) {
        kp_offset_fetch_request_init(&a->req.offsets);
        a->req.offsets.groups = arena_zalloc(&a->arena, (size_t)n, sizeof *a->req.offsets.groups);
        a->req.offsets.groups_n = n;
        for (int32_t i = 0; i < n; i++) {
            kp_offset_fetch_request_group_init(&a->req.offsets.groups[i]);
            a->req.offsets.groups[i].group_id = own[i];
            a->req.offsets.groups[i].topics_n = -1; /* all */
        }
    } else if (kind == SHARE_OFFSETS) {
        kp_describe_share_group_offsets_request_init(&a->req.share);
        a->req.share.groups = arena_zalloc(&a->arena, (size_t)n, sizeof *a->req.share.groups);
        a->req.share.groups_n = n;
        for (int32_t i = 0; i < n; i++) {
            a->req.share.groups[i].group_id = own[i];
            a->req.share.groups[i].topics_n = -1;
        }
    } else if (kind == SHARE_MEMBERS) {
        a->req.share_members = (struct kp_share_group_describe_request){.group_ids = own, .group_ids_n = n};
    } else if (kind == STREAMS_MEMBERS) {
        a->req.streams = (struct kp_streams_group_describe_request){.group_ids = own, .group_ids_n = n};
    } else if (kind == MEMBERS) {
        kp_describe_groups_request_init(&a->req.members);
        a->req.members.groups = own;
        a->req.members.groups_n = n;
    } else {
        kp_consumer_group_describe_request_init(&a->req.new_members);
        a->req.new_members.group_ids = own;
        a->req.new_members.group_ids_n = n;
    }
    client_send(g->w->client, &a->call);
}

static void groups_told(struct groups *g, int32_t node, const struct kp_list_groups_response *m)
{
    struct watch *w = g->w;
    if (w->events.groups_listed) w->events.groups_listed(w->events.arg, m);
    if (m->groups_n > 0 && !w->hidden && watch_lacks_offsets_topic(w)) {
        w->hidden = 1;
        watch_look(w);
    }
    for (enum kind kind = OFFSETS; kind <= NEW_MEMBERS; kind++)
        for (int32_t at = 0; at < m->groups_n;) groups_ask(g, kind, node, m, &at);
}

static void ask_done(struct client_call *call, int rc)
{
    struct ask *a = call->arg;
    struct groups *g = a->g;
    struct watch *w = g->w;
    /* A broker that knows no share groups has none. */
    if (rc && rc != ERR_UNSUPPORTED_VERSION) watch_tell(w, strbuf_cstr(&call->why));
    g->incomplete |= rc || (a->kind == LIST && a->resp.list.error_code);
    if (rc == 0 && a->kind == LIST) groups_told(g, call->node, &a->resp.list);
    else if (rc == 0 && a->kind == OFFSETS) offsets_told(w, &a->resp.offsets);
    else if (rc == 0 && a->kind == SHARE_OFFSETS) share_told(g, &a->resp.share);
    else if (rc == 0 && a->kind == SHARE_MEMBERS) share_members_told(w, &a->resp.share_members);
    else if (rc == 0 && a->kind == MEMBERS) members_told(w, &a->resp.members, &a->arena);
    else if (rc == 0 && a->kind == STREAMS_MEMBERS) streams_members_told(w, &a->resp.streams);
    else if (rc == 0) new_members_told(w, &a->resp.new_members);
    ask_free(a);
    if (!list_empty(&g->asks)) return;
    g->looked = true;
    if (!g->incomplete) lag_store_share_sweep(w->store, w->cluster, g->look);
    if (w->events.groups_looked) w->events.groups_looked(w->events.arg, !g->incomplete);
}

void watch_groups_go(struct groups *g, bool all)
{
    if (!list_empty(&g->asks)) return;
    g->all = all;
    g->look++;
    g->incomplete = false;
    for (int32_t i = 0; i < g->w->nodes_n; i++) {
        struct ask *a = ask_new(g, LIST, g->w->nodes[i]);
        kp_list_groups_request_init(&a->req.list);
        if (!all && !g->w->events.groups_listed &&
            !watch_lacks_offsets_topic(g->w)) { /* brokers that cannot choose tell of all */
            a->req.list.types_filter = arena_zalloc(&a->arena, 2, sizeof(struct slice));
            a->req.list.types_filter[0] = slice_cstr("share");
            a->req.list.types_filter[1] = slice_cstr("streams");
            a->req.list.types_filter_n = 2;
        }
        client_send(g->w->client, &a->call);
    }
}
bool watch_groups_looked(const struct groups *g)
{
    return g->looked;
}

struct groups *watch_groups_new(struct watch *w)
{
    struct groups *g = xcalloc(1, sizeof *g);
    g->w = w;
    list_init(&g->asks);
    return g;
}
void watch_groups_free(struct groups *g)
{
    LIST_FOREACH(it, &g->asks) ask_free(LIST_ENTRY(it, struct ask, link));
    free(g);
}
