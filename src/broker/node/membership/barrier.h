/* Waits until this broker has applied all metadata that was committed when the wait began. A client's change
 * is confirmed before every broker knows it, so a decision that cannot be undone passes a barrier first.
 *
 *   barrier_pass -> shard 0 asks the active controller for its high watermark -> applied? -> done */
#ifndef MOLDAU_BARRIER_H
#define MOLDAU_BARRIER_H

#include "broker/broker.h"

struct barrier;
/* From any shard of a node in a cluster. done runs on the same shard; `passed` is false after a few seconds
 * without success. */
struct barrier *barrier_pass(struct broker *b, void (*done)(void *arg, bool passed), void *arg);
/* In done: false if the controller would not tell this node its offset, so that nothing was waited for. */
bool barrier_is_sure(const struct barrier *x);
/* In done or later, or after all loops have ended. */
void barrier_free(struct barrier *x);

#endif
