/* JSON that has to arrive at a URL: the newest word counts, so a new one takes the place of one that has not
 * got through yet, and the last one is tried again until it is accepted. */
#ifndef MOLDAU_SCALE_POST_H
#define MOLDAU_SCALE_POST_H

#include "shard/shard.h"

/* Loads libcurl; once, before the first post_new. */
int post_setup(struct strbuf *why) MUST_USE;
struct post;
/* url must outlive it. */
struct post *post_new(struct shard *s, const char *url);
void post_set(struct post *p, char *json_take);
/* What is under way ends by itself, on the loop: post_under_way says whether there is any. */
void post_free(struct post *p);
bool post_under_way(void);

#endif
