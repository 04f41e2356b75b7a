/* Does the work that a share group's coordinator leaves for share coordinators (grp/share_group.h). */
#ifndef MOLDAU_CHORES_H
#define MOLDAU_CHORES_H

#include "broker/broker.h"
#include "grp/share_group.h"

/* done_cb runs from the loop, when every chore has its outcome. a lives until then. */
void chores_do(struct broker *b, struct grp_chores *chores, struct arena *a, void *arg,
               void (*done_cb)(struct broker *b, void *arg));

#endif
