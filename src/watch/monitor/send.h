/* Sends notifications as HTTP requests and mails.
 *
 *   sender_take -> the notifier's queue -> its first message is sent -> gone, or retried a little later
 *
 * Each notifier has one message under way. A message is given up after
 * TRIES attempts, at once if it was refused for good, or when it is older than a minute. What has been given
 * up is told in the log, a line a minute, and to the owner, who may send it again. */
#ifndef MOLDAU_SEND_H
#define MOLDAU_SEND_H

#include "lag/notify.h"
#include "shard/shard.h"

struct sender;
/* May be called inside sender_take, but not once sender_free has begun. */
typedef void sender_done_cb(void *arg, const struct lag_message *m, enum lag_delivery delivery);

/* NULL, with nothing in why: nobody is to be told anything. NULL and why: libcurl is not there. */
struct sender *sender_new(struct shard *s, const struct lag_config *config, sender_done_cb *done, void *arg,
                          struct strbuf *why);
/* Drops the queued messages, and waits up to two seconds for those under way. */
void sender_free(struct sender *s);
/* Takes the message over. */
void sender_take(struct sender *s, struct lag_message *m);

#endif
