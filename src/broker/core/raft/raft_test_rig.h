/* For the tests of src/broker/core/raft: a metadata log in memory, and where the nodes live. */
#ifndef MOLDAU_RAFT_TEST_RIG_H
#define MOLDAU_RAFT_TEST_RIG_H

#include "base/err.h"
#include "base/test.h"
#include "raft/raft.h"

#define NODES_MAX 8
#define LOG_MAX 4096

struct record {
    int32_t epoch;
    enum { NONE, DATA, LEADER_CHANGE, VERSION, VOTERS } kind;
    uint32_t value; /* of VOTERS: index of its set */
};
struct test_log {
    struct record at[LOG_MAX];
    int64_t start, end; /* start: a snapshot stands for what is before */
    int64_t snapshot;   /* the end of a newer one, or 0 */
};

static struct raft_point log_point(const struct test_log *l, int64_t offset)
{
    return (struct raft_point){offset, offset ? l->at[offset - 1].epoch : 0};
}
static struct raft_point log_end(void *arg)
{
    const struct test_log *l = arg;
    return log_point(l, l->end);
}
static struct raft_point log_end_of_epoch(void *arg, int32_t epoch)
{
    const struct test_log *l = arg;
    int64_t i = l->end;
    while (i > l->start && l->at[i - 1].epoch > epoch) i--;
    return i > l->start ? log_point(l, i) : (struct raft_point){.offset = -1};
}
static int64_t log_start(void *arg)
{
    return ((const struct test_log *)arg)->start;
}
static struct raft_point log_snapshot(void *arg)
{
    const struct test_log *l = arg;
    return l->start ? log_point(l, l->start) : (struct raft_point){.offset = -1};
}
static struct raft_point log_last_snapshot(void *arg)
{
    const struct test_log *l = arg;
    return l->snapshot ? log_point(l, l->snapshot) : log_snapshot(arg);
}
static inline struct raft_log log_of(struct test_log *l)
{
    return (struct raft_log){l, log_end, log_end_of_epoch, log_start, log_snapshot, log_last_snapshot};
}

static inline struct raft_key key_of(int id)
{
    return (struct raft_key){id, {{(uint8_t)(id + 1)}}};
}
#define HERE(port)                                                                                           \
    {                                                                                                        \
        {(const uint8_t *)"CONTROLLER", 10}, {(const uint8_t *)"here", 4}, port                              \
    }
static const struct raft_endpoint places[NODES_MAX] = {HERE(0), HERE(1), HERE(2), HERE(3),
                                                       HERE(4), HERE(5), HERE(6), HERE(7)};
#undef HERE

#endif
