/* Asks a cluster about a share group. Memory and failures are handled as in group_state.h. */
#ifndef MOLDAU_SHARE_STATE_H
#define MOLDAU_SHARE_STATE_H

#include "groups/group_state.h"

/* Kafka's sentence, unless the broker has more to say than the code does. */
struct slice share_error_text(int16_t code, struct slice message);
/* Fails with that text, unless the code is 0. */
int share_check(struct admin *a, int16_t code, struct slice message) MUST_USE;
int share_coordinator(struct admin *a, struct slice id, int32_t *node) MUST_USE;
/* ERR_GROUP_ID_NOT_FOUND if the group is missing or of another type; its id and coordinator are then set. */
int share_state_get(struct admin *a, struct slice id, struct group_state *g) MUST_USE;
/* Each partition's start offset in `committed` and its lag in `answer`, sorted. */
int share_starts_get(struct admin *a, const struct group_state *g, struct group_offsets *out) MUST_USE;

#endif
