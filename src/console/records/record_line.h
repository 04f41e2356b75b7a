/* Reads records from JSON lines, as lens_print writes them or as people write them by hand. */
#ifndef MOLDAU_RECORD_LINE_H
#define MOLDAU_RECORD_LINE_H

#include "records/outbox.h"

struct record_line_rules {
    struct remote *registry; /* may be NULL */
    bool values;             /* each line is a value, not a record */
    bool keep_partitions, keep_timestamps;
};
int record_line_read(const struct record_line_rules *rules, struct slice line, struct arena *a,
                     struct outgoing *out, struct strbuf *why) MUST_USE;

/* Checks all lines and then, unless dry_run, writes them. Blank lines are skipped. first_line is the number
 * of the first one in messages. */
int record_lines_upload(const struct record_line_rules *rules, struct slice text, int64_t first_line,
                        bool dry_run, struct outbox *to, int64_t *count, struct strbuf *why) MUST_USE;

#endif
