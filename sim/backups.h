/* Backups of a history of partitions into a faulty store, and the restores from them.
 *
 *   backups_history.c   histories: the logs of the run's transactions, and invented ones
 *   backups_take.c      two writers, which crash, stall and expire points
 *   backups_check.c     what a restore must give
 *
 * The writers block, so they run after the brokers have finished, on a clock of their own. */
#ifndef MOLDAU_SIM_BACKUPS_H
#define MOLDAU_SIM_BACKUPS_H

#include "kp/batch.h"

extern bool backups_on;

/* Notes the next batch of a partition of the run's transactions. Each has one record: its number. */
void backups_note(int partition, const uint8_t *batch, const struct batch_head *h);
/* Backs up and restores those partitions, and some invented ones. */
void backups_run(void);

#endif
