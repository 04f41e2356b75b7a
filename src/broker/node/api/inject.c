#include "api/inject.h"
#include "api/api.h"
#include "kp/add_offsets_to_txn.h"
#include "kp/consumer_group_describe.h"
#include "kp/consumer_group_heartbeat.h"
#include "kp/create_partitions.h"
#include "kp/create_topics.h"
#include "kp/delete_groups.h"
#include "kp/delete_records.h"
#include "kp/describe_groups.h"
#include "kp/end_txn.h"
#include "kp/fetch.h"
#include "kp/find_coordinator.h"
#include "kp/heartbeat.h"
#include "kp/init_producer_id.h"
#include "kp/join_group.h"
#include "kp/leave_group.h"
#include "kp/list_groups.h"
#include "kp/list_offsets.h"
#include "kp/offset_commit.h"
#include "kp/offset_delete.h"
#include "kp/offset_fetch.h"
#include "kp/produce.h"
#include "kp/share_acknowledge.h"
#include "kp/share_fetch.h"
#include "kp/share_group_heartbeat.h"
#include "kp/sync_group.h"
#include "kp/txn_offset_commit.h"

/* APIs whose response has one error code, and those that have one for each element of the request. */
#define REFUSED_WHOLE(X)                                                                                     \
    X(JOIN_GROUP, join_group)                                                                                \
    X(SYNC_GROUP, sync_group)                                                                                \
    X(HEARTBEAT, heartbeat)                                                                                  \
    X(LEAVE_GROUP, leave_group)                                                                              \
    X(CONSUMER_GROUP_HEARTBEAT, consumer_group_heartbeat)                                                    \
    X(LIST_GROUPS, list_groups)                                                                              \
    X(OFFSET_DELETE, offset_delete)                                                                          \
    X(INIT_PRODUCER_ID, init_producer_id)                                                                    \
    X(ADD_OFFSETS_TO_TXN, add_offsets_to_txn)                                                                \
    X(END_TXN, end_txn)
#define REFUSED_EACH(X)                                                                                      \
    X(LIST_OFFSETS, list_offsets)                                                                            \
    X(OFFSET_COMMIT, offset_commit)                                                                          \
    X(TXN_OFFSET_COMMIT, txn_offset_commit)                                                                  \
    X(DESCRIBE_GROUPS, describe_groups)                                                                      \
    X(CONSUMER_GROUP_DESCRIBE, consumer_group_describe)                                                      \
    X(DELETE_GROUPS, delete_groups)                                                                          \
    X(CREATE_TOPICS, create_topics)                                                                          \
    X(CREATE_PARTITIONS, create_partitions)                                                                  \
    X(DELETE_RECORDS, delete_records)

#define X(KEY, name)                                                                                         \
    static void refuse_##name(struct req *r, int16_t error)                                                  \
    {                                                                                                        \
        API_REPLY(r, name, kp_##name##_response_error(&r->arena, error));                                    \
    }
REFUSED_WHOLE(X)
#undef X
#define X(KEY, name)                                                                                         \
    static void refuse_##name(struct req *r, int16_t error)                                                  \
    {                                                                                                        \
        struct kp_##name##_request in;                                                                       \
        if (API_READ(r, name, &in)) API_REPLY(r, name, kp_##name##_response_error(&r->arena, &in, error));   \
    }
REFUSED_EACH(X)
#undef X

/* These have one error code too, but no generated function that makes such a response. */
#define REFUSED_SHARE(X)                                                                                     \
    X(SHARE_GROUP_HEARTBEAT, share_group_heartbeat)                                                          \
    X(SHARE_FETCH, share_fetch)                                                                              \
    X(SHARE_ACKNOWLEDGE, share_acknowledge)
#define X(KEY, name)                                                                                         \
    static void refuse_##name(struct req *r, int16_t error)                                                  \
    {                                                                                                        \
        const struct kp_##name##_response out = {.error_code = error};                                       \
        API_REPLY(r, name, &out);                                                                            \
    }
REFUSED_SHARE(X)
#undef X

/* Version 1 has errors only for partitions, and version 8 moved the error into the groups. */
static void refuse_offset_fetch(struct req *r, int16_t error)
{
    struct kp_offset_fetch_request in;
    if (!API_READ(r, offset_fetch, &in)) return;
    struct kp_offset_fetch_response out = {
        .error_code = error, .groups_n = in.groups_n, .topics_n = r->version < 2 ? in.topics_n : 0};
    out.groups = arena_zalloc(&r->arena, (size_t)out.groups_n, sizeof *out.groups);
    out.topics = arena_zalloc(&r->arena, (size_t)out.topics_n, sizeof *out.topics);
    for (int32_t i = 0; i < out.groups_n; i++)
        out.groups[i] =
            (struct kp_offset_fetch_response_group){.group_id = in.groups[i].group_id, .error_code = error};
    for (int32_t i = 0; i < out.topics_n; i++) {
        const struct kp_offset_fetch_request_topic *t = &in.topics[i];
        struct kp_offset_fetch_response_partition *v =
            arena_zalloc(&r->arena, (size_t)t->partition_indexes_n, sizeof *v);
        for (int32_t p = 0; p < t->partition_indexes_n; p++)
            v[p] =
                (struct kp_offset_fetch_response_partition){t->partition_indexes[p], -1, -1, KP_EMPTY, error};
        out.topics[i] = (struct kp_offset_fetch_response_topic){t->name, v, t->partition_indexes_n};
    }
    API_REPLY(r, offset_fetch, &out);
}

static void refuse_produce(struct req *r, int16_t error)
{
    struct kp_produce_request in;
    if (!API_READ(r, produce, &in)) return;
    if (in.acks == 0) req_kill(r, "a test refused a Produce request with acks=0, which has no response");
    else API_REPLY(r, produce, kp_produce_response_error(&r->arena, &in, error));
}

static void refuse_fetch(struct req *r, int16_t error)
{
    struct kp_fetch_request in;
    if (!API_READ(r, fetch, &in)) return;
    struct kp_fetch_response out = {.responses_n = in.topics_n};
    out.responses = arena_zalloc(&r->arena, (size_t)in.topics_n, sizeof *out.responses);
    for (int32_t t = 0; t < in.topics_n; t++) {
        const struct kp_fetch_request_topic *asked = &in.topics[t];
        struct kp_fetch_response_partition_data *v =
            arena_zalloc(&r->arena, (size_t)asked->partitions_n, sizeof *v);
        for (int32_t p = 0; p < asked->partitions_n; p++) {
            kp_fetch_response_partition_data_init(&v[p]);
            v[p].partition_index = asked->partitions[p].partition;
            v[p].error_code = error;
            v[p].high_watermark = -1;
            v[p].records.s = KP_EMPTY;
        }
        out.responses[t] =
            (struct kp_fetch_response_fetchable_topic){asked->topic, asked->topic_id, v, asked->partitions_n};
    }
    API_REPLY(r, fetch, &out);
}

static void refuse_find_coordinator(struct req *r, int16_t error)
{
    struct kp_find_coordinator_request in;
    if (!API_READ(r, find_coordinator, &in)) return;
    struct kp_find_coordinator_response out = {
        .error_code = error, .node_id = -1, .host = KP_EMPTY, .port = -1};
    out.coordinators_n = in.coordinator_keys_n;
    out.coordinators = arena_zalloc(&r->arena, (size_t)out.coordinators_n, sizeof *out.coordinators);
    for (int32_t i = 0; i < out.coordinators_n; i++)
        out.coordinators[i] = (struct kp_find_coordinator_response_coordinator){
            .key = in.coordinator_keys[i], .node_id = -1, .host = KP_EMPTY, .port = -1, .error_code = error};
    API_REPLY(r, find_coordinator, &out);
}

static void (*const refusals[KP_API_KEY_MAX + 1])(struct req *r, int16_t error) = {
    [KP_API_PRODUCE] = refuse_produce,
    [KP_API_OFFSET_FETCH] = refuse_offset_fetch,
    [KP_API_FETCH] = refuse_fetch,
    [KP_API_FIND_COORDINATOR] = refuse_find_coordinator,
#define X(KEY, name) [KP_API_##KEY] = refuse_##name,
    REFUSED_WHOLE(X) REFUSED_EACH(X) REFUSED_SHARE(X)
#undef X
};

bool inject_can_refuse(int16_t key)
{
    return refusals[key] != NULL;
}

/* ---- once the response is complete ---- */
struct delay {
    struct timer timer;
    struct req *req;
    int64_t ms;
};

static void delay_over(struct timer *t, struct shard *s)
{
    (void)s;
    req_reply(CONTAINER_OF(t, struct delay, timer)->req);
}

static void delay_cancel(struct req *r)
{
    struct delay *d = r->intercept_arg;
    timer_set_ms(r->net->shard, &d->timer, 0);
}

static void delay_begin(struct req *r)
{
    struct delay *d = r->intercept_arg;
    r->cancel = delay_cancel;
    timer_set_ms(r->net->shard, &d->timer, d->ms);
}

static void drop_connection(struct req *r)
{
    req_kill(r, "a test asked for it");
}

/* It marks a request of which only some partitions are refused; intercept_arg is the injection. */
static void partial_refusal_end(struct req *r)
{
    req_reply(r);
}

int16_t inject_partition_error(const struct req *r, struct slice topic, int32_t partition)
{
    const struct injection *x = r->intercept_arg;
    if (r->intercept != partial_refusal_end || !inject_covers(x, topic, partition)) return 0;
    return x->error;
}

/* ---- choosing ---- */
static struct injection *inject_find(struct injections *all, struct req *r)
{
    if (!r->conn->known || r->bare || r->conn->listener->controller) return NULL;
    for (struct injection *x = all->v; x < all->v + all->n; x++)
        if (x->key == r->key && kp_api_supports(kp_api_find(r->key), r->version) && inject_matches(x, r))
            return x;
    return NULL;
}

/* Handles the fetches that x cannot apply to; returns false for the others. */
static bool fetch_is_exempt(struct req *r, const struct injection *x)
{
    struct kp_fetch_request in;
    if (!API_READ(r, fetch, &in)) return true;
    if (in.replica_id >= 0 || in.replica_state.replica_id >= 0) {
        api_dispatch(r);
        return true;
    }
    if (x->kind != INJECT_REFUSE || *x->topic || in.session_epoch <= 0) return false;
    /* An incremental fetch does not name its partitions. This makes the client send a full one. */
    const struct kp_fetch_response out = {.error_code = KERR_FETCH_SESSION_ID_NOT_FOUND};
    API_REPLY(r, fetch, &out);
    return true;
}

static void inject_apply(struct req *r, const struct injection *x)
{
    switch (x->kind) {
    case INJECT_REFUSE:
        if (!*x->topic) {
            refusals[r->key](r, x->error);
            return;
        }
        r->intercept = partial_refusal_end;
        r->intercept_arg = memcpy(arena_alloc(&r->arena, sizeof *x), x, sizeof *x);
        break;
    case INJECT_DROP_BEFORE:
        drop_connection(r);
        return;
    case INJECT_DROP_AFTER:
        r->intercept = drop_connection;
        break;
    case INJECT_DELAY: {
        struct delay *d = r->intercept_arg = arena_alloc(&r->arena, sizeof *d);
        *d = (struct delay){.timer.fire = delay_over, .req = r, .ms = x->delay_ms};
        r->intercept = delay_begin;
        break;
    }
    }
    api_dispatch(r);
}

static void inject_dispatch(struct req *r)
{
    struct injections *all = req_broker(r)->injections;
    struct injection *x = inject_find(all, r);
    if (!x) {
        api_dispatch(r);
        return;
    }
    if (r->key == KP_API_FETCH && fetch_is_exempt(r, x)) return;
    const struct injection chosen = *x;
    if (x->left > 0 && --x->left == 0) {
        all->n--;
        memmove(x, x + 1, (size_t)(all->v + all->n - x) * sizeof *x);
    }
    inject_apply(r, &chosen);
}

void inject_enable(struct broker *b, struct injections *all)
{
    b->injections = all;
    b->net.dispatch = inject_dispatch;
}
