/* Expiring and verifying a backup. A chunk is live if some point needs it. */
#ifndef MOLDAU_BACKUP_UPKEEP_H
#define MOLDAU_BACKUP_UPKEEP_H

#include "backup/plan.h"

struct backup_tally {
    int64_t points, packs, bytes;
    int64_t gaps;         /* places between two points where backup_verify misses others */
    int64_t missing_step; /* the newest of those that it misses */
};

/* Deletes what is not needed to restore any moment from since_ms on, and counts it. The newest point always
 * stays. It can be interrupted at any time, and may run beside a writer. */
int backup_expire(struct store *s, int64_t since_ms, struct backup_tally *deleted,
                  struct strbuf *why) MUST_USE;

/* Reads every point, index and live chunk against its checksums, and checks that the chunks cover each point.
 * It goes on after damage, and passes each finding to `report`. Returns ERR_FORMAT if there was any. */
int backup_verify(struct store *s, void (*report)(void *arg, const char *finding), void *arg,
                  struct backup_tally *read, struct strbuf *why) MUST_USE;

/* Adds a warning without a full stop to out if a step after the newest point has left objects. The catalog
 * must have a point. */
int backup_tail_check(struct store *s, const struct backup_catalog *c, struct strbuf *out,
                      struct strbuf *why) MUST_USE;
/* Likewise if a point that is missing may have been closer to the open plan's moment. */
int backup_moment_check(const struct backup_plan *p, struct strbuf *out, struct strbuf *why) MUST_USE;

#endif
