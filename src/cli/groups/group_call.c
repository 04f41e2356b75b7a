/* Requests to group and transaction coordinators, repeated while a coordinator is loading or moving. */
#include "groups/group_state.h"
#include "kp/alter_share_group_offsets.h"
#include "kp/consumer_group_describe.h"
#include "kp/delete_groups.h"
#include "kp/delete_share_group_offsets.h"
#include "kp/describe_groups.h"
#include "kp/describe_share_group_offsets.h"
#include "kp/describe_transactions.h"
#include "kp/init_producer_id.h"
#include "kp/leave_group.h"
#include "kp/list_groups.h"
#include "kp/list_transactions.h"
#include "kp/offset_commit.h"
#include "kp/offset_delete.h"
#include "kp/offset_fetch.h"
#include "kp/share_group_describe.h"
#include "kp/streams_group_describe.h"
#include "os/blocking.h"

#define LOAD_MS_MAX 30000 /* a coordinator gets this long to load, even with a shorter timeout */
#define RETRY_MS 100

#define FIRST_CODE(v) (v##_n > 0 ? (v)[0].error_code : 0)
#define FIRST_PARTITION_CODE(v) (v##_n > 0 ? FIRST_CODE((v)[0].partitions) : 0)
#define NO_NAME ((void)q, (struct slice){0})

/* The API, its structs, whether a transaction coordinator serves it, the group or transactional id in request
 * q, and the coordinator's error in response r. */
#define COORDINATED(X)                                                                                       \
    X(DESCRIBE_GROUPS, describe_groups, false, q->groups[0], FIRST_CODE(r->groups))                          \
    X(CONSUMER_GROUP_DESCRIBE, consumer_group_describe, false, q->group_ids[0], FIRST_CODE(r->groups))       \
    X(SHARE_GROUP_DESCRIBE, share_group_describe, false, q->group_ids[0], FIRST_CODE(r->groups))             \
    X(STREAMS_GROUP_DESCRIBE, streams_group_describe, false, q->group_ids[0], FIRST_CODE(r->groups))         \
    X(DELETE_GROUPS, delete_groups, false, q->groups_names[0], FIRST_CODE(r->results))                       \
    X(LEAVE_GROUP, leave_group, false, q->group_id, r->error_code)                                           \
    X(OFFSET_FETCH, offset_fetch, false, q->group_id, r->error_code ? r->error_code : FIRST_CODE(r->groups)) \
    X(OFFSET_COMMIT, offset_commit, false, q->group_id, FIRST_PARTITION_CODE(r->topics))                     \
    X(OFFSET_DELETE, offset_delete, false, q->group_id, r->error_code)                                       \
    X(DESCRIBE_SHARE_GROUP_OFFSETS, describe_share_group_offsets, false, q->groups[0].group_id,              \
      FIRST_CODE(r->groups))                                                                                 \
    X(ALTER_SHARE_GROUP_OFFSETS, alter_share_group_offsets, false, q->group_id,                              \
      r->error_code ? r->error_code : FIRST_PARTITION_CODE(r->responses))                                    \
    X(DELETE_SHARE_GROUP_OFFSETS, delete_share_group_offsets, false, q->group_id, r->error_code)             \
    X(LIST_GROUPS, list_groups, false, NO_NAME, r->error_code)                                               \
    X(DESCRIBE_TRANSACTIONS, describe_transactions, true, q->transactional_ids[0],                           \
      FIRST_CODE(r->transaction_states))                                                                     \
    X(INIT_PRODUCER_ID, init_producer_id, true, q->transactional_id, r->error_code)                          \
    X(LIST_TRANSACTIONS, list_transactions, true, NO_NAME, r->error_code)

struct subject {
    struct slice name; /* null: the request is for the node itself */
    bool transactional;
};

static struct subject request_subject(int16_t key, const void *req)
{
#define X(api, type, transactional, name, code)                                                              \
    if (key == KP_API_##api) {                                                                               \
        const struct kp_##type##_request *q = req;                                                           \
        return (struct subject){name, transactional};                                                        \
    }
    COORDINATED(X)
#undef X
    return (struct subject){0};
}

static int response_code(int16_t key, const void *resp)
{
#define X(api, type, transactional, name, code)                                                              \
    if (key == KP_API_##api) {                                                                               \
        const struct kp_##type##_response *r = resp;                                                         \
        return code;                                                                                         \
    }
    COORDINATED(X)
#undef X
    return 0;
}

static bool code_is_transient(int code)
{
    return code == KERR_COORDINATOR_LOAD_IN_PROGRESS || code == KERR_COORDINATOR_NOT_AVAILABLE ||
           code == KERR_NOT_COORDINATOR || code == KERR_CONCURRENT_TRANSACTIONS;
}

static int coordinator_find(struct admin *a, const struct subject *s)
{
    strbuf_reset(&a->why);
    return s->transactional ? caller_txn_coordinator(&a->c, s->name, &a->node, &a->why)
                            : caller_group_coordinator(&a->c, s->name, &a->node, &a->why);
}

int group_call(struct admin *a, int32_t node, int16_t key, int16_t version_max, const void *req, void *resp)
{
    const struct subject s = request_subject(key, req);
    int64_t start_ms = os_now_mono_ms();
    int rc;
    a->node = node;
    for (int attempt = 0;; attempt++) {
        if (attempt > 1) os_sleep_ms(RETRY_MS); /* the first may have been prefetched long ago */
        strbuf_reset(&a->why);
        rc = caller_call(&a->c, a->node, key, version_max, req, resp, &a->why);
        int64_t waited_ms = os_now_mono_ms() - start_ms;
        /* The cluster names a broker that has died until its session ends. */
        bool gone = s.name.p && (rc == ERR_IO || rc == ERR_EOF || rc == ERR_BROKER_NOT_AVAILABLE);
        a->out_of_reach |= gone && waited_ms >= a->timeout_ms;
        if (rc && (!gone || a->out_of_reach)) break;
        if (rc == 0 && !code_is_transient(response_code(key, resp))) break;
        if (rc == 0 && waited_ms >= max_i64(a->timeout_ms, LOAD_MS_MAX)) break;
        rc = s.name.p ? coordinator_find(a, &s) : 0;
        if (rc) break;
    }
    if (rc) admin_note_failure(a, rc);
    return rc;
}
