/* Reports to the controller in which log directory a replica is. */
#ifndef MOLDAU_MOVES_H
#define MOLDAU_MOVES_H

#include "broker/broker.h"

/* Records in the metadata log that p is now in log directory dir, and then lets the mover go on. */
void moves_commit(struct mover *m, struct part *p, int dir);
/* Reports a partition's log directory to the controller, in a cluster of several nodes. m is the mover that
 * waits for the response, or NULL. */
void moves_tell(struct broker *b, struct uuid topic_id, int32_t index, int dir, struct mover *m);
/* Reports that this node cannot use its replica any more, so that the controller elects another leader. */
void moves_tell_lost(struct broker *b, struct uuid topic_id, int32_t index);
/* Restarts the moves that were under way when the broker last stopped. */
void moves_resume(struct broker *b);

#endif
