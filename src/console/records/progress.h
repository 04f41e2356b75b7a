/* How far the dead letters of a topic have been sent back. It is stored as the offsets of a group without
 * members, and each commit's metadata counts the letters that were skipped so far. Calls wait. */
#ifndef MOLDAU_PROGRESS_H
#define MOLDAU_PROGRESS_H

#include "records/scan.h"

struct progress {
    const char *group;
    struct progress_partition {
        int64_t offset; /* of the next letter; -1: no earlier run is known */
        int64_t skipped;
    } * partitions; /* one for each lane of the scan */
};
/* For a scan of one topic, in whose arena the result lies. Each target of `to` has its own progress. */
int progress_load(struct progress *p, struct scan *s, const char *to, struct strbuf *why) MUST_USE;
static inline bool progress_covers(const struct scan *s, const struct scan_lane *l)
{
    return l->first >= 0 && (s->partition < 0 || s->partition == l->partition);
}
/* Stores the first unread offset of each lane that it covers. */
int progress_store(struct progress *p, struct scan *s, struct strbuf *why) MUST_USE;

#endif
