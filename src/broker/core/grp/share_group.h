/* Share groups (KIP-932) at the group coordinator: members, their partitions, and which partitions have state
 * at a share coordinator. These are the handlers for GRP_REQUEST. */
#ifndef MOLDAU_SHARE_GROUP_H
#define MOLDAU_SHARE_GROUP_H

#include "grp/assign.h"
#include "grp/grp.h"

/* Work for share coordinators. A reply whose waiter has state operations that are not done is not final: the
 * caller does them, sets their errors and `done`, and steps the same event again. */
struct grp_state_ops {
    struct slice group;
    bool deletes; /* else they initialize */
    bool done;
    int32_t state_epoch;
    struct grp_state_op {
        struct grp_tp tp;
        int64_t start_offset; /* -1: the partition's leader chooses */
        bool keeps_progress;  /* start_offset applies only if none is stored */
        int16_t error;
        int64_t old_offset; /* set by the caller of a reset, for the log; -1: there was none */
    } * v;
    size_t n;
};

/* kp_share_group_heartbeat_request -> kp_share_group_heartbeat_response */
extern const struct grp_api grp_share_heartbeat;
/* struct slice, the group -> kp_share_group_describe_response_described_group */
extern const struct grp_api grp_share_describe;

struct grp_share_outcome {
    int16_t error;
    struct slice why;
    struct grp_tps partitions; /* of grp_share_partitions, in the waiter's arena */
};
/* struct slice, the group -> struct grp_share_outcome with the partitions that may have state */
extern const struct grp_api grp_share_partitions;
/* struct grp_state_ops -> struct grp_share_outcome. Sets the start offsets of an empty group's partitions,
 * which come in order and once each. If `deletes` is set, it deletes the state of all partitions of their
 * topics. The waiter's state operations then tell what was done, in order. */
extern const struct grp_api grp_share_offsets;

#endif
