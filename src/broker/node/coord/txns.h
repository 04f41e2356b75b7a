/* Transaction coordinators: the cores of src/broker/core/txn in the shell of coord.h, one for each partition
 * of
 * __transaction_state. */
#ifndef MOLDAU_TXNS_H
#define MOLDAU_TXNS_H

#include "coord/coord.h"
#include "membership/producer_ids.h"
#include "txn/txn.h"

#define TXNS_TOPIC "__transaction_state"

extern const struct coord_kind txns_kind;
/* Settings or features changed at run time. */
void txns_configure(struct broker *b);

/* One question to the coordinator of a transactional id, from any shard; the caller's until c.done. */
struct txn_call {
    struct coord_call c;
    struct txn_waiter w; /* the answer */
    struct txn_event ev; /* type, id and what belongs to it are set; the latter must live until done */
    struct pid_waiter pid;
    struct coord *at;
};
void txn_call_send(struct broker *b, struct txn_call *c);
void txn_call_send_to(struct broker *b, struct txn_call *c, int32_t partition);

#endif
