/* A round costs one request for each broker, and one for every BATCH_GROUPS groups that have members:
 *
 *   group_survey_start -> ListGroups -> groups_listed -> a description by the group's type -> round_end
 *
 * A round builds a new list of rosters, which takes over the progress of the previous list. */
#include "console/group_survey.h"
#include "console/brokers.h"
#include "base/grow.h"
#include "base/text.h"
#include "client/streams_inputs.h"
#include "kp/consumer_group_describe.h"
#include "kp/consumer_protocol_assignment.h"
#include "kp/describe_configs.h"
#include "kp/describe_groups.h"
#include "kp/list_groups.h"
#include "kp/share_group_describe.h"

#include <stdlib.h>

#define BATCH_GROUPS 200
#define RETENTION_AGE_MS 600000
#define RESOURCE_BROKER 4
#define RETENTION_SETTING "offsets.retention.minutes"
#define NO_RESPONSE "its coordinator has not described it"

struct roster_list {
    struct arena arena;
    struct roster **v; /* by name, once the round has ended */
    size_t n, cap;
};
struct group_survey {
    struct cluster *cluster;
    group_survey_cb *surveyed;
    struct client *client;
    struct list requests;
    struct roster_list current, next;
    bool incomplete;                   /* a broker has not listed its groups in this round */
    struct roster_partition *assigned; /* of the group that is being read */
    size_t assigned_n, assigned_cap;
    int64_t retention_ms, retention_due_ms;
};
struct request {
    struct list link;
    struct client_call call;
    struct slice names[BATCH_GROUPS];
    struct roster *rosters[BATCH_GROUPS];
    int32_t n;
    union {
        struct kp_list_groups_request list;
        struct kp_describe_configs_request configs;
        struct kp_describe_groups_request classic;
        struct kp_consumer_group_describe_request consumer;
        struct kp_share_group_describe_request share;
        struct kp_streams_group_describe_request streams;
    } req;
    union {
        struct kp_list_groups_response list;
        struct kp_describe_configs_response configs;
        struct kp_describe_groups_response classic;
        struct kp_consumer_group_describe_response consumer;
        struct kp_share_group_describe_response share;
        struct kp_streams_group_describe_response streams;
    } resp;
};

/* ---- rosters ---- */
static int partition_cmp(const void *a, const void *b)
{
    const struct roster_partition *x = a, *y = b;
    int order = slice_cmp(x->topic, y->topic);
    return order ? order : (x->partition > y->partition) - (x->partition < y->partition);
}

struct roster_owners roster_owners(const struct roster *r, struct slice topic, int32_t partition)
{
    const struct roster_partition key = {topic, partition, NULL}, *p = NULL;
    if (r->partitions_n) p = bsearch(&key, r->partitions, r->partitions_n, sizeof key, partition_cmp);
    if (!p || !p->owner) return (struct roster_owners){0};

    while (p > r->partitions && partition_cmp(p - 1, &key) == 0) p--;
    struct roster_owners owners = {p->owner, 0};
    for (; p < r->partitions + r->partitions_n && partition_cmp(p, &key) == 0; p++) owners.n++;
    return owners;
}

static int roster_cmp(const void *a, const void *b)
{
    return slice_cmp((*(struct roster *const *)a)->name, (*(struct roster *const *)b)->name);
}

static struct roster *rosters_find(struct roster **v, size_t n, struct slice name)
{
    struct roster *key = &(struct roster){.name = name},
                  **found = n ? bsearch(&key, v, n, sizeof(struct roster *), roster_cmp) : NULL;
    return found ? *found : NULL;
}

static struct roster *rosters_add(struct roster_list *l, struct slice name, int16_t key)
{
    struct roster *r = arena_alloc(&l->arena, sizeof *r);
    *r = (struct roster){.name = arena_slice_dup(&l->arena, name), .key = key, .unknown = NO_RESPONSE};
    l->v = grown_z(l->v, l->n, &l->cap, sizeof(struct roster *));
    l->v[l->n++] = r;
    return r;
}

static void rosters_sort(struct roster_list *l)
{
    if (l->n) qsort(l->v, l->n, sizeof(struct roster *), roster_cmp);
}

static void rosters_fini(struct roster_list *l)
{
    for (size_t i = 0; i < l->n; i++) progress_fini(&l->v[i]->progress);
    arena_fini(&l->arena);
    free(l->v);
}

/* ---- descriptions ---- */
/* Returns NULL if the description is an error, or was not requested. */
static struct roster *roster_begin(struct request *q, struct slice name, int16_t code, struct slice state,
                                   int32_t members_n)
{
    struct group_survey *s = q->call.arg;
    struct roster *r = rosters_find(q->rosters, (size_t)q->n, name);
    if (!r || !r->unknown) return NULL;
    if (code == KERR_GROUP_AUTHORIZATION_FAILED || code == KERR_TOPIC_AUTHORIZATION_FAILED)
        r->unknown = "the console's login may not describe it";
    if (code) return NULL;

    r->unknown = NULL;
    r->state = arena_slice_dup(&s->next.arena, state);
    r->members = arena_zalloc(&s->next.arena, (size_t)max_i64(members_n, 0), sizeof *r->members);
    return r;
}

static const struct diagnosis_member *member_add(struct group_survey *s, struct roster *r, struct slice id,
                                                 struct slice client_id, struct slice host)
{
    struct arena *a = &s->next.arena;
    r->members[r->members_n] = (struct diagnosis_member){
        arena_slice_dup(a, id), arena_slice_dup(a, client_id), arena_slice_dup(a, host)};
    return &r->members[r->members_n++];
}

/* The calls for one owner must follow each other. */
static void partitions_add(struct group_survey *s, const struct diagnosis_member *owner, struct slice topic,
                           const int32_t *partitions, int32_t n)
{
    bool repeated = s->assigned_n && slice_eq(s->assigned[s->assigned_n - 1].topic, topic);
    topic = repeated ? s->assigned[s->assigned_n - 1].topic : arena_slice_dup(&s->next.arena, topic);
    for (int32_t i = 0; i < n; i++) {
        s->assigned = grown_z(s->assigned, s->assigned_n, &s->assigned_cap, sizeof *s->assigned);
        s->assigned[s->assigned_n++] = (struct roster_partition){topic, partitions[i], owner};
    }
}

static void roster_end(struct group_survey *s, struct roster *r)
{
    if (!s->assigned_n) return;
    r->partitions_n = s->assigned_n;
    r->partitions = arena_zalloc(&s->next.arena, s->assigned_n, sizeof *r->partitions);
    for (size_t i = 0; i < s->assigned_n; i++) {
        r->partitions[i] = s->assigned[i];
        r->busy += s->assigned[i].owner != (i ? s->assigned[i - 1].owner : NULL);
    }
    qsort(r->partitions, r->partitions_n, sizeof *r->partitions, partition_cmp);
    s->assigned_n = 0;
}

static void classic_described(struct group_survey *s, struct request *q,
                              const struct kp_describe_groups_response_described_group *g)
{
    struct roster *r = roster_begin(q, g->group_id, g->error_code, g->group_state, g->members_n);
    if (!r) return;
    for (int32_t i = 0; i < g->members_n; i++) {
        const struct diagnosis_member *owner =
            member_add(s, r, g->members[i].member_id, g->members[i].client_id, g->members[i].client_host);
        struct kp_reader in = kp_reader_of(g->members[i].member_assignment);
        struct kp_consumer_protocol_assignment has;
        /* Later versions only append fields. */
        if (kp_read_i16(&in) < 0 || kp_consumer_protocol_assignment_read(&in, &q->call.arena, 0, &has))
            continue;
        for (int32_t t = 0; t < has.assigned_partitions_n; t++)
            partitions_add(s, owner, has.assigned_partitions[t].topic, has.assigned_partitions[t].partitions,
                           has.assigned_partitions[t].partitions_n);
    }
    roster_end(s, r);
}

static void consumer_described(struct group_survey *s, struct request *q,
                               const struct kp_consumer_group_describe_response_described_group *g)
{
    struct roster *r = roster_begin(q, g->group_id, g->error_code, g->group_state, g->members_n);
    if (!r) return;
    r->epoch = g->group_epoch;
    for (int32_t i = 0; i < g->members_n; i++) {
        const struct kp_consumer_group_describe_response_member *m = &g->members[i];
        const struct kp_consumer_group_describe_response_topic_partitions *has =
            m->assignment.topic_partitions;
        const struct diagnosis_member *owner = member_add(s, r, m->member_id, m->client_id, m->client_host);
        for (int32_t t = 0; t < m->assignment.topic_partitions_n; t++)
            partitions_add(s, owner, has[t].topic_name, has[t].partitions, has[t].partitions_n);
    }
    roster_end(s, r);
}

static void share_described(struct group_survey *s, struct request *q,
                            const struct kp_share_group_describe_response_described_group *g)
{
    struct roster *r = roster_begin(q, g->group_id, g->error_code, g->group_state, g->members_n);
    if (!r) return;
    for (int32_t i = 0; i < g->members_n; i++) {
        const struct kp_share_group_describe_response_member *m = &g->members[i];
        const struct kp_share_group_describe_response_topic_partitions *has = m->assignment.topic_partitions;
        const struct diagnosis_member *owner = member_add(s, r, m->member_id, m->client_id, m->client_host);
        for (int32_t t = 0; t < m->assignment.topic_partitions_n; t++)
            partitions_add(s, owner, has[t].topic_name, has[t].partitions, has[t].partitions_n);
    }
    roster_end(s, r);
}

static void streams_described(struct group_survey *s, struct request *q,
                              struct kp_streams_group_describe_response_described_group *g)
{
    struct roster *r = roster_begin(q, g->group_id, g->error_code, g->group_state, g->members_n);
    if (!r) return;
    r->epoch = g->group_epoch;
    for (int32_t i = 0; i < g->members_n; i++)
        member_add(s, r, g->members[i].member_id, g->members[i].client_id, g->members[i].client_host);

    size_t n;
    struct streams_owned *v = streams_inputs(g, &n);
    for (size_t i = 0; i < n; i++)
        partitions_add(s, &r->members[v[i].member], v[i].topic, &v[i].partition, 1);
    free(v);
    roster_end(s, r);
}

/* ---- requests ---- */
static void request_done(struct client_call *call, int rc);

static struct request *request_new(struct group_survey *s, int32_t node, int16_t key)
{
    struct request *q = xcalloc(1, sizeof *q);
    client_call_init(&q->call);
    q->call.to = CLIENT_NODE;
    q->call.node = node;
    q->call.key = key;
    q->call.req = &q->req;
    q->call.resp = &q->resp;
    q->call.done = request_done;
    q->call.arg = s;
    list_push_back(&s->requests, &q->link);
    return q;
}

static void request_free(struct request *q)
{
    list_remove(&q->link);
    client_call_fini(&q->call);
    free(q);
}

static void batch_send(struct group_survey *s, struct request *q)
{
    qsort(q->rosters, (size_t)q->n, sizeof(struct roster *), roster_cmp);
    for (int32_t i = 0; i < q->n; i++) q->names[i] = q->rosters[i]->name;
    if (q->call.key == KP_API_CONSUMER_GROUP_DESCRIBE)
        q->req.consumer =
            (struct kp_consumer_group_describe_request){.group_ids = q->names, .group_ids_n = q->n};
    else if (q->call.key == KP_API_SHARE_GROUP_DESCRIBE)
        q->req.share = (struct kp_share_group_describe_request){.group_ids = q->names, .group_ids_n = q->n};
    else if (q->call.key == KP_API_STREAMS_GROUP_DESCRIBE)
        q->req.streams =
            (struct kp_streams_group_describe_request){.group_ids = q->names, .group_ids_n = q->n};
    else q->req.classic = (struct kp_describe_groups_request){.groups = q->names, .groups_n = q->n};
    client_send(s->client, &q->call);
}

/* Returns -1 for a group that reads no topics, such as Kafka Connect's workers. */
static int16_t describe_key(const struct kp_list_groups_response_listed_group *g)
{
    if (slice_eq_cstr(g->protocol_type, "share")) return KP_API_SHARE_GROUP_DESCRIBE;
    if (slice_eq_cstr(g->protocol_type, "streams")) return KP_API_STREAMS_GROUP_DESCRIBE;
    if (g->protocol_type.n && !slice_eq_cstr(g->protocol_type, "consumer")) return -1;
    if (slice_eq_cstr(g->group_type, "consumer") || slice_eq_cstr(g->group_type, "Consumer"))
        return KP_API_CONSUMER_GROUP_DESCRIBE;
    return KP_API_DESCRIBE_GROUPS;
}

static void groups_listed(struct group_survey *s, int32_t node, const struct kp_list_groups_response *m)
{
    static const int16_t keys[] = {KP_API_DESCRIBE_GROUPS, KP_API_CONSUMER_GROUP_DESCRIBE,
                                   KP_API_SHARE_GROUP_DESCRIBE, KP_API_STREAMS_GROUP_DESCRIBE};
    for (size_t k = 0; k < NELEMS(keys); k++) {
        struct request *q = NULL;
        for (int32_t i = 0; i < m->groups_n; i++) {
            if (describe_key(&m->groups[i]) != keys[k]) continue;
            struct roster *r = rosters_add(&s->next, m->groups[i].group_id, keys[k]);
            if (slice_eq_cstr(m->groups[i].group_state, "Empty")) {
                r->state = slice_cstr("Empty");
                r->unknown = NULL;
                continue;
            }

            if (!q) q = request_new(s, node, keys[k]);
            q->rosters[q->n++] = r;
            if (q->n < BATCH_GROUPS) continue;
            batch_send(s, q);
            q = NULL;
        }
        if (q) batch_send(s, q);
    }
}

static void retention_request(struct group_survey *s, int32_t node)
{
    struct request *q = request_new(s, node, KP_API_DESCRIBE_CONFIGS);
    struct kp_describe_configs_request_resource *broker = arena_alloc(&s->next.arena, sizeof *broker);
    q->names[0] = slice_cstr(RETENTION_SETTING);
    *broker = (struct kp_describe_configs_request_resource){
        .resource_type = RESOURCE_BROKER,
        .resource_name = slice_cstr(arena_printf(&s->next.arena, "%d", node)),
        .configuration_keys = q->names,
        .configuration_keys_n = 1};
    q->req.configs = (struct kp_describe_configs_request){.resources = broker, .resources_n = 1};
    s->retention_due_ms = os_mono_ms(s->cluster->console->shard.os) + RETENTION_AGE_MS;
    client_send(s->client, &q->call);
}

static void retention_described(struct group_survey *s, const struct kp_describe_configs_response_result *r)
{
    int64_t minutes;
    for (int32_t i = 0; i < r->configs_n; i++)
        if (slice_eq_cstr(r->configs[i].name, RETENTION_SETTING) && text_i64(r->configs[i].value, &minutes) &&
            minutes > 0 && minutes <= INT32_MAX)
            s->retention_ms = minutes * 60000;
}

/* ---- a round ---- */
static void roster_inherit(struct group_survey *s, struct roster *r, struct roster *old)
{
    r->occupied_ms = old->occupied_ms;
    r->progress = old->progress;
    old->progress = (struct progress){0};

    /* Between two owners, nothing else says what a group without commits reads. */
    if (r->partitions_n || slice_eq_cstr(r->state, "Stable")) return;
    for (size_t i = 0; i < old->partitions_n; i++)
        partitions_add(s, NULL, old->partitions[i].topic, &old->partitions[i].partition, 1);
    roster_end(s, r);
}

static void round_end(struct group_survey *s)
{
    rosters_sort(&s->next);
    for (size_t i = 0, listed = s->next.n; i < s->current.n; i++) {
        struct roster *old = s->current.v[i], *r = rosters_find(s->next.v, listed, old->name);
        if (!r && s->incomplete) r = rosters_add(&s->next, old->name, old->key);
        if (r) roster_inherit(s, r, old);
    }
    if (s->incomplete) rosters_sort(&s->next);
    rosters_fini(&s->current);
    s->current = s->next;
    memset(&s->next, 0, sizeof s->next);

    int64_t now_ms = os_wall_ms(s->cluster->console->shard.os);
    for (size_t i = 0; i < s->current.n; i++) {
        if (s->current.v[i]->members_n) s->current.v[i]->occupied_ms = now_ms;
        s->surveyed(s->cluster, s->current.v[i]);
    }
}

static void response_read(struct group_survey *s, struct request *q)
{
    switch (q->call.key) {
    case KP_API_LIST_GROUPS:
        groups_listed(s, q->call.node, &q->resp.list);
        if (os_mono_ms(s->cluster->console->shard.os) >= s->retention_due_ms)
            retention_request(s, q->call.node);
        break;
    case KP_API_DESCRIBE_CONFIGS:
        if (q->resp.configs.results_n > 0) retention_described(s, q->resp.configs.results);
        break;
    case KP_API_CONSUMER_GROUP_DESCRIBE:
        for (int32_t i = 0; i < q->resp.consumer.groups_n; i++)
            consumer_described(s, q, &q->resp.consumer.groups[i]);
        break;
    case KP_API_SHARE_GROUP_DESCRIBE:
        for (int32_t i = 0; i < q->resp.share.groups_n; i++) share_described(s, q, &q->resp.share.groups[i]);
        break;
    case KP_API_STREAMS_GROUP_DESCRIBE:
        for (int32_t i = 0; i < q->resp.streams.groups_n; i++)
            streams_described(s, q, &q->resp.streams.groups[i]);
        break;
    default:
        for (int32_t i = 0; i < q->resp.classic.groups_n; i++)
            classic_described(s, q, &q->resp.classic.groups[i]);
    }
}

static void request_done(struct client_call *call, int rc)
{
    struct request *q = CONTAINER_OF(call, struct request, call);
    struct group_survey *s = call->arg;
    if (call->key == KP_API_LIST_GROUPS) s->incomplete |= rc || q->resp.list.error_code;
    if (call->key == KP_API_DESCRIBE_CONFIGS && rc) s->retention_due_ms = 0;
    if (rc == 0) response_read(s, q);
    request_free(q);
    if (!group_survey_busy(s)) round_end(s);
}

void group_survey_start(struct group_survey *s)
{
    if (group_survey_busy(s)) return;
    s->incomplete = false;
    for (int32_t id = -1; (id = brokers_next_listed(s->cluster->brokers, id)) >= 0;) {
        struct request *q = request_new(s, id, KP_API_LIST_GROUPS);
        kp_list_groups_request_init(&q->req.list);
        client_send(s->client, &q->call);
    }
}

/* ---- the whole ---- */
bool group_survey_busy(const struct group_survey *s)
{
    return !list_empty(&s->requests);
}

const struct roster *group_survey_roster(const struct group_survey *s, const char *group)
{
    return rosters_find(s->current.v, s->current.n, slice_cstr(group));
}

int64_t group_survey_retention_ms(const struct group_survey *s)
{
    return s->retention_ms;
}

int group_survey_new(struct cluster *c, struct group_survey **out, struct strbuf *why,
                     group_survey_cb *surveyed)
{
    struct client *client;
    int rc = client_new(&c->console->shard, &c->client, &client, why);
    if (rc) return rc;
    struct group_survey *s = xmalloc(sizeof *s);
    *s = (struct group_survey){.cluster = c, .surveyed = surveyed, .client = client};
    list_init(&s->requests);
    *out = s;
    return 0;
}

void group_survey_free(struct group_survey *s)
{
    if (!s) return;
    LIST_FOREACH(it, &s->requests) request_free(LIST_ENTRY(it, struct request, link));
    client_free(s->client);
    rosters_fini(&s->current);
    rosters_fini(&s->next);
    free(s->assigned);
    free(s);
}
