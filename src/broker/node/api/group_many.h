/* A request that names many groups: one call for each, some groups at a time.
 *
 *   many_step -> [calls under way] -> many_answered -> many_step, until all are asked for and written */
#ifndef MOLDAU_GROUP_MANY_H
#define MOLDAU_GROUP_MANY_H

#include "api/group_request.h"
#include "api/pieces.h"
#include "api/turns.h"

#define GROUPS_TURN 500 /* asked for at a time */

struct many {
    struct group_request g;
    struct turns turns;
    struct pieces pieces;
    const void *in;             /* the request */
    const struct slice *groups; /* what the request names */
    int32_t groups_n;
    int32_t from, n;              /* of them, those at hand */
    int32_t written;              /* of those */
    int32_t call_of[GROUPS_TURN]; /* an entry that names the same group as one before it has the same call */
    void (*fill)(struct many *m, struct group_call *c, const struct slice *group);
    void (*write)(struct many *m, const struct slice *group,
                  const void *response); /* NULL: it was too much, or denied */
    enum acl_operation right;
    bool denied[GROUPS_TURN]; /* of those at hand */
};

/* m lives in r's arena, with fill, write and right set. empty: the response without any group. */
void many_begin(struct many *m, struct req *r, const struct slice *groups, int32_t n,
                const struct kp_message *message, const void *empty);
/* In write: the error of a group without a response. */
int16_t many_refusal(const struct many *m);

#endif
