/* Notices leave the house: HTTP requests and mails through libcurl, on the pool, so that the loop never
 * waits.
 *
 *   sender_take -> the notifier's queue -> a job sends its first message -> gone, or tried again a little
 * later
 *
 * Each notifier has one message under way and one connection, which it keeps. A message is given up after
 * TRIES attempts, at once if it was refused for good, or when it is older than a minute. What has been given
 * up is told in the log, a line a minute. */
#ifndef MOLDAU_SEND_H
#define MOLDAU_SEND_H

#include "lag/notify.h"
#include "shard/shard.h"

struct sender;

/* NULL, with nothing in why: nobody is to be told anything. NULL and why: libcurl is not there. */
struct sender *sender_new(struct shard *s, const struct lag_config *config, struct strbuf *why);
/* Ends what waits; what is under way has a moment left, and is over when the pool has ended. */
void sender_free(struct sender *s);
/* Takes the message over. */
void sender_take(struct sender *s, struct lag_message *m);

#endif
