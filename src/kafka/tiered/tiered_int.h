/* What the files of this room share. */
#ifndef MOLDAU_TIERED_INT_H
#define MOLDAU_TIERED_INT_H

#include "tiered/objects.h"

#define TIERED_CHECKSUM_BYTES 4 /* a CRC-32C of all that precedes it in .indexes */

/* These check the conditions that event.h states. */
bool tiered_id_is_valid(const struct tiered_id *id);
bool tiered_event_is_valid(const struct tiered_event *e);

struct tiered_span {
    int64_t position, bytes; /* bytes is -1 if there is no such index */
};
struct tiered_manifest {
    int64_t log_bytes, chunk_bytes;
    /* Where each compressed chunk begins in .log, and then where the last one ends. NULL: .log is the
     * segment. */
    int64_t *positions;
    struct tiered_span indexes[TIERED_INDEXES_N];
    bool has_checksum;
    const struct tiered_event *event; /* may be NULL */
    struct arena arena;
};

static inline size_t tiered_chunks_n(const struct tiered_manifest *m)
{
    return (size_t)((m->log_bytes + m->chunk_bytes - 1) / m->chunk_bytes);
}
/* Returns ERR_FORMAT with a clause in why, or ERR_INVALID_CONFIG if Jansson cannot be loaded. */
int tiered_manifest_read(struct slice text, struct tiered_manifest **out, struct strbuf *why) MUST_USE;
/* m must have an event. */
int tiered_manifest_write(const struct tiered_manifest *m, struct strbuf *out) MUST_USE;

#endif
