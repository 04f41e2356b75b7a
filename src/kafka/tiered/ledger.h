/* The remote segments that the records of the metadata topic describe, for tools and for checks at the start.
 */
#ifndef MOLDAU_TIERED_LEDGER_H
#define MOLDAU_TIERED_LEDGER_H

#include "base/map.h"
#include "tiered/event.h"

/* Zero it before the first use. */
struct tiered_ledger {
    /* Each is a struct tiered_event: the segment's TIERED_EVENT_NEW, with its latest state and custom
     * metadata, and the time of its latest event. Epochs are left out. A segment whose deletion has finished
     * is removed. */
    struct map segments;
    int64_t unreadable; /* records and batches that were skipped */
};
void tiered_ledger_fini(struct tiered_ledger *l);
/* Applies a record's value. */
void tiered_ledger_add(struct tiered_ledger *l, struct slice value);
/* Applies the whole batches at the beginning of `batches`, and returns their length. */
size_t tiered_ledger_add_batches(struct tiered_ledger *l, struct slice batches);
/* Returns NULL if there is no such segment. */
const struct tiered_event *tiered_ledger_find(const struct tiered_ledger *l, struct uuid segment);

#endif
