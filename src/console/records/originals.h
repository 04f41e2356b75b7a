/* Fetches the records that dead letters name. Each fetch brings one batch, which is kept for the next letter.
 * Calls wait. */
#ifndef MOLDAU_ORIGINALS_H
#define MOLDAU_ORIGINALS_H

#include "client/caller.h"
#include "client/cursor.h"
#include "schema/lookup.h"

/* Zero it, then set the caller. */
struct originals {
    struct caller *caller;
    /* ---- private ---- */
    struct cursors set;
    struct lookup partitions;
    struct original_partition *current; /* the one whose batch is kept */
    struct arena bytes;
    struct record *records;
    int records_n, records_cap;
    int64_t first, end; /* the offsets that the batch answers for */
    struct strbuf *why;
};
/* Sets *out to the committed record at this offset, which is valid until the next call, or to NULL if it does
 * not exist or may not be read. Fails if that cannot be found out. */
int originals_get(struct originals *o, struct slice topic, int32_t partition, int64_t offset,
                  const struct record **out, struct strbuf *why) MUST_USE;
void originals_fini(struct originals *o);

#endif
