/* Recognizes the messages of Kafka before 0.11 (kp/legacy.h), which its later versions keep in their
 * segments. moldau cannot serve them, and must not take them for a torn write. */
#ifndef MOLDAU_LOG_OLD_FORMAT_H
#define MOLDAU_LOG_OLD_FORMAT_H

#include "base/strbuf.h"
#include "os/os.h"

#define OLD_FORMAT_TEXT "messages in the format of Kafka before 0.11, which moldau cannot serve"

/* Whether such a message, with a good checksum, begins at pos. Blocks. */
bool old_format_is_at(struct os *os, int fd, int64_t pos);
/* Adds a line to out for each partition in a log directory with a segment that begins so. Blocks. */
int old_format_report(struct os *os, const char *log_dir, struct strbuf *out) MUST_USE;

#endif
