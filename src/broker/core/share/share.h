/* What a partition's leader and the share coordinator both know about a share group's progress (KIP-932). */
#ifndef MOLDAU_SHARE_H
#define MOLDAU_SHARE_H

#include "base/arena.h"
#include "base/err.h"
#include "base/hash.h"

/* As __share_group_state stores them. ARCHIVING: on its way to the dead-letter topic. */
enum { SHARE_AVAILABLE, SHARE_ACQUIRED, SHARE_ACKNOWLEDGED, SHARE_ARCHIVING, SHARE_ARCHIVED };
static inline bool share_is_complete(int state)
{
    return state == SHARE_ACKNOWLEDGED || state == SHARE_ARCHIVED;
}

/* One partition as one group consumes it. */
struct share_key {
    struct slice group;
    struct uuid topic;
    int32_t partition;
};
static inline bool share_key_eq(const struct share_key *a, const struct share_key *b)
{
    return a->partition == b->partition && uuid_eq(a->topic, b->topic) && slice_eq(a->group, b->group);
}
static inline uint64_t share_key_hash(uint64_t seed, const struct share_key *k)
{
    seed = hash_bytes(seed + (uint32_t)k->partition, k->topic.b, sizeof k->topic.b);
    return hash_bytes(seed, k->group.p, k->group.n);
}

struct share_batch {
    int64_t first_offset, last_offset;
    int8_t delivery_state;
    int16_t delivery_count;
};
#define SHARE_BATCHES_MAX 45000 /* a snapshot with more would exceed the default size of a record */

/* The fields are named as in Kafka's messages. -1 means unknown. */
struct share_progress {
    int32_t state_epoch, leader_epoch;
    int64_t start_offset;            /* every record below it is complete */
    int32_t delivery_complete_count; /* of the records from start_offset on */
    struct share_batch *state_batches;
    int32_t state_batches_n;
    /* moldau's extensions; proto/api/write_share_group_state.kp explains the two of requests. */
    int32_t writer_epoch; /* the leader epoch of the last write, or SHARE_UNREAD */
    bool with_writer;
    int64_t cut_offset;
};
/* No leader has read the progress since it was initialized. The state epoch cannot show that, because a new
 * group of the same name uses the same epochs again. */
#define SHARE_UNREAD (-2)

/* Copies the batches between structs that the generator names differently for each message. */
#define SHARE_COPY_BATCHES(arena, to, from)                                                                  \
    do {                                                                                                     \
        (to)->state_batches_n = (from)->state_batches_n;                                                     \
        (to)->state_batches =                                                                                \
            arena_zalloc(arena, (size_t)(to)->state_batches_n, sizeof *(to)->state_batches);                 \
        for (int32_t i_ = 0; i_ < (to)->state_batches_n; i_++) {                                             \
            (to)->state_batches[i_].first_offset = (from)->state_batches[i_].first_offset;                   \
            (to)->state_batches[i_].last_offset = (from)->state_batches[i_].last_offset;                     \
            (to)->state_batches[i_].delivery_state = (from)->state_batches[i_].delivery_state;               \
            (to)->state_batches[i_].delivery_count = (from)->state_batches[i_].delivery_count;               \
        }                                                                                                    \
    } while (0)

/* Adds the start offset and the batches of `more`, which may overlap and come in any order. The batches of p
 * are on the heap, ascending and disjoint. A record never moves back to an earlier state, so a write that
 * arrives late or twice does no harm. ERR_INVALID_REQUEST leaves p unchanged. */
int share_merge(struct share_progress *p, const struct share_progress *more) MUST_USE;
/* Forgets the progress from offset on. Returns true if there was any. The next share_merge corrects
 * delivery_complete_count. */
bool share_cut(struct share_progress *p, int64_t offset);

#endif
