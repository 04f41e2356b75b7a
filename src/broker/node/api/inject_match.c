/* Which topics and groups a request is about, for the filters of api/inject.h. */
#include "api/inject.h"
#include "api/api.h"
#include "fetch/session.h"
#include "kp/add_offsets_to_txn.h"
#include "kp/consumer_group_describe.h"
#include "kp/consumer_group_heartbeat.h"
#include "kp/delete_groups.h"
#include "kp/delete_records.h"
#include "kp/describe_groups.h"
#include "kp/fetch.h"
#include "kp/find_coordinator.h"
#include "kp/heartbeat.h"
#include "kp/join_group.h"
#include "kp/leave_group.h"
#include "kp/list_offsets.h"
#include "kp/offset_commit.h"
#include "kp/offset_delete.h"
#include "kp/offset_fetch.h"
#include "kp/produce.h"
#include "kp/share_acknowledge.h"
#include "kp/share_fetch.h"
#include "kp/share_group_heartbeat.h"
#include "kp/streams_group_heartbeat.h"
#include "kp/sync_group.h"
#include "kp/txn_offset_commit.h"

#define DECODE(r, name, in) (kp_##name##_request_read(api_reader(r), &(r)->arena, (r)->version, (in)) == 0)

typedef bool match_fn(const struct injection *x, struct req *r);

/* ---- topics ---- */
bool inject_covers(const struct injection *x, struct slice topic, int32_t partition)
{
    return slice_eq_cstr(topic, x->topic) && (x->partition < 0 || x->partition == partition);
}

/* Newer versions of a request have the topic's id instead of its name. */
static struct slice topic_name(struct req *r, struct slice name, struct uuid id)
{
    const struct image_topic *t = name.n ? NULL : image_topic_by_id(&req_broker(r)->image, id);
    return t ? slice_cstr(t->name) : name;
}

/* The API, its list of topics, the name of topic t, its list of partitions, and their index. */
#define WITH_PARTITIONS(X)                                                                                   \
    X(PRODUCE, produce, topic_data, topic_name(r, t->name, t->topic_id), partition_data, index)              \
    X(LIST_OFFSETS, list_offsets, topics, t->name, partitions, partition_index)                              \
    X(DELETE_RECORDS, delete_records, topics, t->name, partitions, partition_index)                          \
    X(OFFSET_COMMIT, offset_commit, topics, topic_name(r, t->name, t->topic_id), partitions,                 \
      partition_index)                                                                                       \
    X(TXN_OFFSET_COMMIT, txn_offset_commit, topics, topic_name(r, t->name, t->topic_id), partitions,         \
      partition_index)

#define X(KEY, api, topics, name, partitions, index)                                                         \
    static bool api##_has_topic(const struct injection *x, struct req *r)                                    \
    {                                                                                                        \
        struct kp_##api##_request in;                                                                        \
        if (!DECODE(r, api, &in)) return false;                                                              \
        for (int32_t i = 0; i < in.topics##_n; i++) {                                                        \
            __typeof__(in.topics) t = &in.topics[i];                                                         \
            for (int32_t k = 0; k < t->partitions##_n; k++)                                                  \
                if (inject_covers(x, name, t->partitions[k].index)) return true;                             \
        }                                                                                                    \
        return false;                                                                                        \
    }
WITH_PARTITIONS(X)
#undef X

static bool fetch_has_topic(const struct injection *x, struct req *r)
{
    struct kp_fetch_request in;
    if (!DECODE(r, fetch, &in)) return false;
    for (int32_t i = 0; i < in.topics_n; i++) {
        const struct kp_fetch_request_topic *t = &in.topics[i];
        for (int32_t k = 0; k < t->partitions_n; k++)
            if (inject_covers(x, topic_name(r, t->topic, t->topic_id), t->partitions[k].partition))
                return true;
    }
    const struct image_topic *t = image_topic(&req_broker(r)->image, slice_cstr(x->topic));
    return t && fetch_session_keeps(req_broker(r), &in, t, x->partition);
}

static match_fn *const topic_matchers[KP_API_KEY_MAX + 1] = {[KP_API_FETCH] = fetch_has_topic,
#define X(KEY, api, ...) [KP_API_##KEY] = api##_has_topic,
                                                             WITH_PARTITIONS(X)
#undef X
};

/* ---- groups ---- */
static bool groups_include(const struct injection *x, const struct slice *groups, int32_t n)
{
    for (int32_t i = 0; i < n; i++)
        if (slice_eq_cstr(groups[i], x->group)) return true;
    return false;
}

#define WITH_GROUPS(X)                                                                                       \
    X(JOIN_GROUP, join_group, &in.group_id, 1)                                                               \
    X(SYNC_GROUP, sync_group, &in.group_id, 1)                                                               \
    X(HEARTBEAT, heartbeat, &in.group_id, 1)                                                                 \
    X(LEAVE_GROUP, leave_group, &in.group_id, 1)                                                             \
    X(CONSUMER_GROUP_HEARTBEAT, consumer_group_heartbeat, &in.group_id, 1)                                   \
    X(SHARE_GROUP_HEARTBEAT, share_group_heartbeat, &in.group_id, 1)                                         \
    X(STREAMS_GROUP_HEARTBEAT, streams_group_heartbeat, &in.group_id, 1)                                     \
    X(SHARE_FETCH, share_fetch, &in.group_id, 1)                                                             \
    X(SHARE_ACKNOWLEDGE, share_acknowledge, &in.group_id, 1)                                                 \
    X(OFFSET_COMMIT, offset_commit, &in.group_id, 1)                                                         \
    X(OFFSET_DELETE, offset_delete, &in.group_id, 1)                                                         \
    X(ADD_OFFSETS_TO_TXN, add_offsets_to_txn, &in.group_id, 1)                                               \
    X(TXN_OFFSET_COMMIT, txn_offset_commit, &in.group_id, 1)                                                 \
    X(DESCRIBE_GROUPS, describe_groups, in.groups, in.groups_n)                                              \
    X(CONSUMER_GROUP_DESCRIBE, consumer_group_describe, in.group_ids, in.group_ids_n)                        \
    X(DELETE_GROUPS, delete_groups, in.groups_names, in.groups_names_n)

#define X(KEY, api, groups, n)                                                                               \
    static bool api##_has_group(const struct injection *x, struct req *r)                                    \
    {                                                                                                        \
        struct kp_##api##_request in;                                                                        \
        return DECODE(r, api, &in) && groups_include(x, groups, n);                                          \
    }
WITH_GROUPS(X)
#undef X

static bool find_coordinator_has_group(const struct injection *x, struct req *r)
{
    struct kp_find_coordinator_request in;
    return DECODE(r, find_coordinator, &in) && in.key_type == 0 &&
           (slice_eq_cstr(in.key, x->group) || groups_include(x, in.coordinator_keys, in.coordinator_keys_n));
}

static bool offset_fetch_has_group(const struct injection *x, struct req *r)
{
    struct kp_offset_fetch_request in;
    if (!DECODE(r, offset_fetch, &in)) return false;
    for (int32_t i = 0; i < in.groups_n; i++)
        if (slice_eq_cstr(in.groups[i].group_id, x->group)) return true;
    return slice_eq_cstr(in.group_id, x->group);
}

static match_fn *const group_matchers[KP_API_KEY_MAX + 1] = {[KP_API_FIND_COORDINATOR] =
                                                                 find_coordinator_has_group,
                                                             [KP_API_OFFSET_FETCH] = offset_fetch_has_group,
#define X(KEY, api, ...) [KP_API_##KEY] = api##_has_group,
                                                             WITH_GROUPS(X)
#undef X
};

/* ---- all filters ---- */
bool inject_can_match_topic(int16_t key)
{
    return topic_matchers[key] != NULL;
}

bool inject_can_match_group(int16_t key)
{
    return group_matchers[key] != NULL;
}

bool inject_matches(const struct injection *x, struct req *r)
{
    return (!*x->client || slice_eq_cstr(r->client_id, x->client)) &&
           (!*x->group || group_matchers[x->key](x, r)) && (!*x->topic || topic_matchers[x->key](x, r));
}
