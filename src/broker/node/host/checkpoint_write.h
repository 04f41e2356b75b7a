/* Writes the offset checkpoints of all shards. */
#ifndef MOLDAU_CHECKPOINT_WRITE_H
#define MOLDAU_CHECKPOINT_WRITE_H

#include "broker/broker.h"

/* Gathers offsets from all shards and writes the checkpoint files on the pool; only shard 0 acts. */
void broker_write_checkpoints(struct broker *b);
/* Asks shard 0 to write the checkpoints soon. Any shard may call it. */
void broker_ask_checkpoints(struct broker *b);
/* Writes the checkpoints at shutdown, after brokers_sync. Blocks. Returns 0 on success. */
int brokers_write_checkpoints_now(struct broker **all, int n) MUST_USE;

#endif
