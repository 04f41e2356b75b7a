#include "coord/share_wire.h"
#include "kp/delete_share_group_state.h"
#include "kp/initialize_share_group_state.h"
#include "kp/read_share_group_state.h"
#include "kp/read_share_group_state_summary.h"
#include "kp/write_share_group_state.h"

/* The fields of a partition in each message, copied in either direction. */
#define FIELD(to, from, name) (to)->name = (from)->name
#define NOTHING(a, to, from) (void)(a)
#define LEADER(a, to, from) (void)(a), FIELD(to, from, leader_epoch), FIELD(to, from, with_writer)
#define START(a, to, from) (void)(a), FIELD(to, from, state_epoch), FIELD(to, from, start_offset)
#define COUNTED(a, to, from) START(a, to, from), FIELD(to, from, delivery_complete_count)
#define SUMMARY(a, to, from)                                                                                 \
    COUNTED(a, to, from), FIELD(to, from, leader_epoch), FIELD(to, from, writer_epoch)
#define STORED(a, to, from)                                                                                  \
    START(a, to, from), FIELD(to, from, writer_epoch);                                                       \
    SHARE_COPY_BATCHES(a, to, from)
#define CHANGES(a, to, from)                                                                                 \
    COUNTED(a, to, from), LEADER(a, to, from), FIELD(to, from, cut_offset);                                  \
    SHARE_COPY_BATCHES(a, to, from)

/* Name, API, type of its operations, fields of the request, fields of the response. */
#define WIRES(X)                                                                                             \
    X(initialize_share_group_state, INITIALIZE_SHARE_GROUP_STATE, SHARE_INITIALIZE, START, NOTHING)          \
    X(read_share_group_state, READ_SHARE_GROUP_STATE, SHARE_READ, LEADER, STORED)                            \
    X(write_share_group_state, WRITE_SHARE_GROUP_STATE, SHARE_WRITE, CHANGES, NOTHING)                       \
    X(delete_share_group_state, DELETE_SHARE_GROUP_STATE, SHARE_DELETE, NOTHING, NOTHING)                    \
    X(read_share_group_state_summary, READ_SHARE_GROUP_STATE_SUMMARY, SHARE_SUMMARIZE, LEADER, SUMMARY)

/* Makes the topics of message m lead to parts, which has an element for each operation. */
#define BY_TOPIC(m, topics)                                                                                  \
    (m)->topics = arena_zalloc(a, (size_t)n, sizeof *(m)->topics);                                           \
    for (int32_t i = 0; i < n; i++) {                                                                        \
        if (!i || !uuid_eq(ops[i]->key.topic, ops[i - 1]->key.topic)) {                                      \
            (m)->topics[(m)->topics##_n].topic_id = ops[i]->key.topic;                                       \
            (m)->topics[(m)->topics##_n++].partitions = parts + i;                                           \
        }                                                                                                    \
        (m)->topics[(m)->topics##_n - 1].partitions_n++;                                                     \
        parts[i].partition = ops[i]->key.partition;                                                          \
    }

static struct share_op *op_find(struct share_op *const *ops, int32_t n, struct uuid topic, int32_t partition)
{
    for (int32_t i = 0; i < n; i++)
        if (ops[i]->key.partition == partition && uuid_eq(ops[i]->key.topic, topic)) return ops[i];
    return NULL;
}

static struct slice op_message(const struct share_op *op)
{
    return op->error ? slice_cstr(op->why ? op->why : kafka_error_text(op->error)) : (struct slice){0};
}

#define SENDER(name, API, TYPE, IN, OUT)                                                                     \
    static void *name##_request(struct arena *a, struct share_op *const *ops, int32_t n)                     \
    {                                                                                                        \
        struct kp_##name##_request *q = arena_zalloc(a, 1, sizeof *q);                                       \
        struct kp_##name##_request_partition_data *parts = arena_zalloc(a, (size_t)n, sizeof *parts);        \
        q->group_id = ops[0]->key.group;                                                                     \
        BY_TOPIC(q, topics);                                                                                 \
        for (int32_t i = 0; i < n; i++) {                                                                    \
            IN(a, &parts[i], &ops[i]->in);                                                                   \
        }                                                                                                    \
        return q;                                                                                            \
    }                                                                                                        \
    static void name##_results(const void *response, struct share_op *const *ops, int32_t n)                 \
    {                                                                                                        \
        const struct kp_##name##_response *r = response;                                                     \
        for (int32_t t = 0; t < r->results_n; t++)                                                           \
            for (int32_t i = 0; i < r->results[t].partitions_n; i++) {                                       \
                const struct kp_##name##_response_partition_result *p = &r->results[t].partitions[i];        \
                struct share_op *op = op_find(ops, n, r->results[t].topic_id, p->partition);                 \
                if (!op) continue;                                                                           \
                op->error = p->error_code;                                                                   \
                OUT(op->arena, &op->out, p);                                                                 \
            }                                                                                                \
    }
WIRES(SENDER)

#define RECEIVER(name, API, TYPE, IN, OUT)                                                                   \
    static int32_t name##_operations(struct arena *a, const void *request, struct share_op *const *ops)      \
    {                                                                                                        \
        const struct kp_##name##_request *q = request;                                                       \
        int32_t n = 0;                                                                                       \
        for (int32_t t = 0; t < q->topics_n; t++)                                                            \
            for (int32_t i = 0; i < q->topics[t].partitions_n; i++, n++) {                                   \
                const struct kp_##name##_request_partition_data *p = &q->topics[t].partitions[i];            \
                if (!ops) continue;                                                                          \
                ops[n]->type = TYPE;                                                                         \
                ops[n]->key = (struct share_key){q->group_id, q->topics[t].topic_id, p->partition};          \
                IN(a, &ops[n]->in, p);                                                                       \
            }                                                                                                \
        return n;                                                                                            \
    }                                                                                                        \
    static void *name##_response(struct arena *a, struct share_op *const *ops, int32_t n)                    \
    {                                                                                                        \
        struct kp_##name##_response *r = arena_zalloc(a, 1, sizeof *r);                                      \
        struct kp_##name##_response_partition_result *parts = arena_zalloc(a, (size_t)n, sizeof *parts);     \
        for (int32_t i = 0; i < n; i++) {                                                                    \
            kp_##name##_response_partition_result_init(&parts[i]);                                           \
            parts[i].error_code = ops[i]->error;                                                             \
            parts[i].error_message = op_message(ops[i]);                                                     \
            if (ops[i]->error) continue;                                                                     \
            OUT(a, &parts[i], &ops[i]->out);                                                                 \
        }                                                                                                    \
        BY_TOPIC(r, results);                                                                                \
        return r;                                                                                            \
    }
WIRES(RECEIVER)

#define ROW(name, API, TYPE, IN, OUT)                                                                        \
    [TYPE] = {KP_API_##API,                                                                                  \
              sizeof(struct kp_##name##_request),                                                            \
              sizeof(struct kp_##name##_response),                                                           \
              name##_request,                                                                                \
              name##_results,                                                                                \
              name##_operations,                                                                             \
              name##_response},
const struct share_wire share_wires[] = {WIRES(ROW)};
