/* What the group tools ask a cluster: groups, members, committed offsets, the ends of partitions. Everything
 * lives in the client's arena until admin_close. Failures are noted in the admin (exception, why) and
 * returned as ERR_*. */
#ifndef MOLDAU_GROUP_STATE_H
#define MOLDAU_GROUP_STATE_H

#include "cli/tools.h"

struct group_member {
    struct slice id, instance_id, host, client_id; /* instance_id.p NULL: none */
    struct topic_part *parts, *target;             /* by topic and partition */
    int32_t parts_n, target_n, epoch;
    bool classic; /* in a group of the consumer protocol: speaks the older one */
};
struct group_state {
    struct slice id, state, assignor;
    struct group_member *members;
    int32_t members_n, coordinator, epoch, target_epoch;
    bool modern; /* consumer protocol of KIP-848: the epochs mean something */
};
/* A partition and what was found out about it; -1: not known. */
struct group_offset {
    struct topic_part tp;
    int64_t committed, answer; /* answer: of the last offsets_of_partitions */
    int32_t leader_epoch;
    int16_t error;         /* of the same */
    struct slice metadata; /* of the commit; only group_committed sets it */
};
struct group_offsets {
    struct group_offset *v;
    int32_t n;
};

#define TIME_LATEST (-1)
#define TIME_EARLIEST (-2)

/* One request to a node; a failure is noted as admin_call does. A request about one group or transactional id
 * follows its coordinator, and is repeated while that is loading or moving. Sets a->node. */
int group_call(struct admin *a, int32_t node, int16_t key, int16_t version_max, const void *req,
               void *resp) MUST_USE;
/* ERR_GROUP_ID_NOT_FOUND if there is no such group. */
int group_describe(struct admin *a, struct slice id, struct group_state *out) MUST_USE;
/* Committed offsets, by topic and partition. coordinator as group_describe found it. */
int group_committed(struct admin *a, struct slice id, int32_t coordinator,
                    struct group_offsets *out) MUST_USE;
/* Looks each partition's offset up at its leader: TIME_* or milliseconds. Partitions without an answer have
 * an error. */
int offsets_of_partitions(struct admin *a, struct group_offsets *o, int64_t time) MUST_USE;
struct group_offset *group_offset_add(struct admin *a, struct group_offsets *o, struct topic_part tp);
/* Makes one of partitions that stand there more than once: the last one's committed offset, at the first
 * one's place. Whether there were any; *twice is one of them. */
bool group_offsets_merge(struct group_offsets *o, struct topic_part *twice);
/* Of offsets that are by topic and partition, as group_committed gives them. */
struct group_offset *group_offset_find(const struct group_offsets *o, struct topic_part tp);
/* The cluster's groups of consumers, from every broker: those of the states and types given (none: all).
 * Other kinds of groups are listed if theirs is the only type, in lower case. */
struct group_listed {
    struct slice id, state, type;
};
int group_list(struct admin *a, const struct slice *states, int32_t states_n, const struct slice *types,
               int32_t types_n, struct group_listed **out, int32_t *n) MUST_USE;
/* Their names, sorted. */
int group_list_ids(struct admin *a, struct slice **out, int *n) MUST_USE;

/* Names on standard error the consumer groups that have offsets in the topic, as far as the login sees them.
 */
void group_readers_print(struct admin *a, const char *topic);

/* A loop over many groups. While it lasts, group_describe and group_committed find their responses
 * prefetched, and the groups share their lookups of topics and offsets. */
struct group_batch {
    /* The first offsets_of_partitions for a time also looks up these partitions, for the groups that follow.
     */
    struct group_offsets expected;
    struct {
        int64_t time;
        struct group_offsets found;
    } lookups[2];
    int lookups_n;
    bool outdated;               /* for the current group, whose commits were fetched later */
    struct group_offsets topics; /* that were looked up; tp.part is their number of partitions */
    int64_t began_ms;            /* on the wall clock */
};
/* Sets a->batch if there are several groups. With offsets, it expects the groups' assigned and committed
 * partitions. */
void group_batch_begin(struct admin *a, const struct slice *ids, int n, bool with_offsets);
void group_batch_end(struct admin *a);
/* caller_prefetch for group_committed. */
struct client_call *group_committed_prefetch(struct admin *a, struct slice id, int32_t coordinator);

/* Kafka's sentence for a code where the group tools print it. */
const char *group_error_text(int16_t code);

#endif
