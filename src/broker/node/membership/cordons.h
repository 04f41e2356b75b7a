/* Cordoned log directories (KIP-1066) take no new replicas. The setting cordoned.log.dirs belongs to the
 * broker, which reports it to the controller in its heartbeats. */
#ifndef MOLDAU_CORDONS_H
#define MOLDAU_CORDONS_H

#include "controller/controller.h"

/* Returns whether this node's log directory with this index is cordoned. */
bool cordons_have(const struct broker *b, int dir);
/* Fills in the ids of the cordoned directories, for which out has room, and returns their number. */
int32_t cordons_list(const struct broker *b, struct uuid *out);
/* Returns a number that changes with that list. */
uint64_t cordons_digest(const struct broker *b);
/* Checks a value of cordoned.log.dirs against this node's directories. Returns 0 or ERR_INVALID_REQUEST. */
int cordons_check(const struct broker *b, struct slice value, struct strbuf *why) MUST_USE;
/* Records the cordons and the store's ID in the metadata, for a broker that is its own controller and sends
 * no heartbeats. r is zero at first, and must outlive the controller. */
struct cordons_recorder {
    struct ctl_op op;
    bool busy, again;
};
void cordons_record(struct cordons_recorder *r, struct broker *zero);

#endif
