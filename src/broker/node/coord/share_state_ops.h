/* Does the work that a share group's coordinator leaves for share coordinators (grp/share_group.h). */
#ifndef MOLDAU_SHARE_STATE_OPS_H
#define MOLDAU_SHARE_STATE_OPS_H

#include "broker/broker.h"
#include "grp/share_group.h"

/* done_cb runs from the loop, when every state operation has its outcome. a lives until then. With
 * reads_old, each one that succeeds also gets its old_offset. */
void share_state_ops_run(struct broker *b, struct grp_state_ops *state_ops, bool reads_old, struct arena *a,
                         void *arg, void (*done_cb)(struct broker *b, void *arg));

#endif
