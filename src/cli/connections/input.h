/* The lines of standard input, for a producer. A last line without a line break counts only if the input has
 * really ended, and not after a signal or an error. */
#ifndef MOLDAU_CLI_INPUT_H
#define MOLDAU_CLI_INPUT_H

#include "base/strbuf.h"

#include <librdkafka/rdkafka.h>

/* Zero it, and set the first two members. */
struct input {
    rd_kafka_t *producer; /* its reports are served during a wait */
    bool cr_ends_line;    /* as in Java; otherwise only LF and CR LF do */
    bool failed;          /* a read has failed, which was logged */
    /* ---- private ---- */
    bool ended, after_cr;
    uint8_t *chunk;
    struct slice rest; /* of the chunk */
    const uint8_t *newline; /* the next one in the chunk, or its end; NULL: not searched yet */
    struct strbuf line;
};
/* Returns false if there are no more lines. The line is valid until the next call. */
bool input_next(struct input *in, struct slice *line);
void input_fini(struct input *in);

#endif
