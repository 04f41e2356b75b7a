/* JSON that has to arrive at a URL. Messages are sent in order, and retried until they are accepted. */
#ifndef MOLDAU_SCALE_POST_H
#define MOLDAU_SCALE_POST_H

#include "shard/shard.h"

/* Loads libcurl; once, before the first post_new. */
int post_setup(struct strbuf *why) MUST_USE;
struct post;
/* url must outlive it. */
struct post *post_new(struct shard *s, const char *url);
/* For a state: the message replaces those that have not got through yet. */
void post_set(struct post *p, char *json_take);
/* For an event: the message is queued. One is dropped, with a log line, only if the queue is full, or if the
 * server refuses it for good while others wait. */
void post_add(struct post *p, char *json_take);
/* ended is called on the loop when a response has removed a message from the queue, until post_free. */
void post_watch(struct post *p, void (*ended)(void *arg), void *arg);
/* Returns the i-th message that has not been delivered, or NULL. */
const char *post_waiting(const struct post *p, int i);
/* What is under way ends by itself, on the loop: post_under_way says whether there is any. */
void post_free(struct post *p);
bool post_under_way(void);

#endif
