/* A share group's state. Private to src/broker/core/grp.
 *
 * Invariants
 * 1. A partition is in `partitions`, and that is committed, before it gets state at a share coordinator. It
 *    stays there until the state is deleted, so deleting the group leaves nothing behind.
 * 2. Only ready partitions are assigned.
 * 3. Members do not hand partitions over, so each gets its new assignment at its own next heartbeat. A write
 *    has the records of one member at most. */
#ifndef MOLDAU_SHARE_INT_H
#define MOLDAU_SHARE_INT_H

#include "grp/grp_consumer.h"
#include "grp/grp_kind.h"
#include "grp/share_group.h"

/* The `epoch` of an element of `partitions`. SHARE_ADDED is stored as pending: the partition was added to a
 * topic that the group knew, so it starts at offset 0, whatever share.auto.offset.reset says. */
enum { SHARE_PENDING, SHARE_READY, SHARE_ADDED };

struct share_member {
    struct slice id, rack_id, client_id, client_host;
    struct slice *topics; /* in order */
    size_t topics_n;
    int32_t epoch, previous_epoch;
    struct grp_tps assigned;
    struct grp_timer session;
    bool dirty;
};
struct share_group {
    int32_t epoch;
    int32_t assignment_epoch; /* the last one that members were brought to; 0 after loading */
    int64_t assigned_ms;      /* when that began */
    int64_t hash;             /* of the subscribed topics */
    uint64_t version; /* of the world when all their partitions were last found ready; 0: some are not */
    struct map members;
    struct grp_tps partitions;
    int64_t busy_ms;  /* state operations are under way, until then at most */
    int64_t retry_ms; /* some failed: heartbeats do not try again before */
    bool epoch_dirty, partitions_dirty;
};

/* share_group.c */
extern const struct grp_kind share_kind;
/* The group as a share group; g is NULL or of any kind. */
struct grp_group *share_group_make(struct grp_ctx *c, struct grp_group *g, struct slice id);
/* NULL: there is no such share group; then *why has Kafka's sentence. */
struct grp_group *share_group_find(const struct grp_ctx *c, struct slice id, struct slice *why);
void share_next_epoch(struct share_group *k);
struct share_member *share_member_find(const struct grp_group *g, struct slice id);
struct share_member *share_member_get(struct grp_group *g, struct slice id);
void share_member_remove(struct grp_shard *s, struct grp_group *g, struct share_member *m);

/* share_state_changes.c */
/* Looks for subscribed partitions without state. True: the waiter has state operations for some. */
bool share_state_ops_for_topics(struct grp_ctx *c, struct grp_group *g);
/* Takes in the outcome of the waiter's state operations. */
void share_state_ops_end(struct grp_ctx *c, struct grp_group *g);
/* DeleteGroups: the error, or 0 if the group may go. It may leave state operations. */
int16_t share_before_delete(struct grp_ctx *c, struct grp_group *g);

/* share_record.c */
/* Writes what is dirty of the group, and of m unless that is NULL. */
void share_log(struct grp_ctx *c, struct grp_group *g, struct share_member *m);
void share_log_tombstones(struct grp_ctx *c, struct grp_group *g);
/* Ignores records of other kinds of groups. */
int share_load(struct grp_ctx *c, int16_t type, struct kp_reader *key, struct slice value, struct arena *a);

/* Sets the array `to` and its count to_n to the partitions of tps by topic. Its type differs for each
 * message. */
#define SHARE_BY_TOPIC(arena, tps, to)                                                                       \
    do {                                                                                                     \
        int32_t *numbers_ = arena_zalloc(arena, (tps)->n, sizeof *numbers_);                                 \
        (to) = arena_zalloc(arena, (tps)->n, sizeof *(to));                                                  \
        for (size_t i_ = 0; i_ < (tps)->n; i_++) {                                                           \
            if (!i_ || !uuid_eq((tps)->v[i_].topic, (tps)->v[i_ - 1].topic)) {                               \
                (to)[to##_n].topic_id = (tps)->v[i_].topic;                                                  \
                (to)[to##_n++].partitions = numbers_ + i_;                                                   \
            }                                                                                                \
            numbers_[i_] = (tps)->v[i_].partition;                                                           \
            (to)[to##_n - 1].partitions_n++;                                                                 \
        }                                                                                                    \
    } while (0)

#endif
