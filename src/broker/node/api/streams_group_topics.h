/* Creates the internal topics of a streams group on behalf of a member. */
#ifndef MOLDAU_STREAMS_GROUP_TOPICS_H
#define MOLDAU_STREAMS_GROUP_TOPICS_H

#include "api/api.h"
#include "grp/streams.h"

/* Tries to create reply->missing with the client's rights and quota, adds any failure to the status, and
 * answers r. */
void streams_topics_create(struct req *r, const struct streams_reply *reply);

#endif
