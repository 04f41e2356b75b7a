/* The list of all topics silently omits those that the login may not describe. */
#ifndef MOLDAU_CONNECTIONS_HIDDEN_TOPICS_H
#define MOLDAU_CONNECTIONS_HIDDEN_TOPICS_H

#include "connections/admin.h"

/* Sets *out if the ACLs can hide a topic from the login. After a failure, false means unknown. */
int hidden_topics_probe(struct admin *a, bool *out) MUST_USE;

#endif
