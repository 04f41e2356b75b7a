/* Chooses the remote segments that make up a partition's newest history. No I/O.
 *
 * Replicas roll at different offsets, so segments overlap. After an unclean election, they also disagree. A
 * leader epoch and an offset identify a record, so the epochs of the newest segment's leader decide which
 * ones count. */
#ifndef MOLDAU_TIERED_LINEAGE_H
#define MOLDAU_TIERED_LINEAGE_H

#include "tiered/event.h"

struct tiered_history {
    const struct tiered_epoch *v; /* by rising epoch; the first offset is the log start offset */
    size_t n;                     /* at least 1 */
    int64_t end;                  /* exclusive */
};
/* Reads the index TIERED_INDEX_EPOCHS of a segment. The epochs live in a. Returns ERR_FORMAT if they are
 * damaged. */
int tiered_history_read(struct slice text, const struct tiered_event *segment, struct arena *a,
                        struct tiered_history *out) MUST_USE;
/* Returns true if a's leader came later than b's, or the same leader wrote it later. */
bool tiered_is_newer(const struct tiered_event *a, const struct tiered_event *b);
/* Returns the first offset of a segment that is not part of the history, or -1. */
int64_t tiered_diverges_at(const struct tiered_history *h, const struct tiered_event *segment);

struct tiered_piece {
    const struct tiered_event *segment;
    int64_t start, end; /* the offsets to take from it; the end is exclusive */
};
/* Takes pieces of which only `segment` is set, and moves the chosen ones to the front, in the order of their
 * offsets. Returns their number. They do not overlap, and leave gaps only where no segment has the records.
 */
size_t tiered_pieces_choose(const struct tiered_history *h, struct tiered_piece *v, size_t n);

#endif
