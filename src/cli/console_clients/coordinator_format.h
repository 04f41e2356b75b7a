/* Records of the coordinators' topics as JSON, the way Kafka's OffsetsMessageFormatter and its like print
 * them. */
#ifndef MOLDAU_COORDINATOR_FORMAT_H
#define MOLDAU_COORDINATOR_FORMAT_H

#include "options/cli.h"
#include "listen/message.h"

struct coordinator_format;
/* The formatter with the name of a Java class, of any release; NULL if it is none of these. */
const struct coordinator_format *coordinator_format_find(const char *class);
/* Adds a record and `end`, or nothing if this formatter leaves records of its type out. ERR_FORMAT with a
 * sentence in why if the record cannot be read. */
int coordinator_format_add(const struct coordinator_format *f, const struct moldau_record *m, const char *end,
                           struct strbuf *out, struct strbuf *why) MUST_USE;

#endif
