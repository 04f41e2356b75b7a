/* Which names Kafka's topics may have. */
#ifndef MOLDAU_TOPIC_NAME_H
#define MOLDAU_TOPIC_NAME_H

#include "base/strbuf.h"

/* ERR_INVALID_TOPIC_EXCEPTION leaves Apache Kafka's own sentence in why. */
int topic_name_check(struct slice name, struct strbuf *why) MUST_USE;
/* Whether it is one of the coordinators' topics. */
bool topic_name_is_internal(struct slice name);
/* Returns true if topic is named as a retry or dead-letter topic of base. */
bool topic_name_is_failure_of(struct slice topic, struct slice base);

#endif
