/* Shared by plan.c and settle.c. */
#ifndef MOLDAU_BACKUP_PLAN_INT_H
#define MOLDAU_BACKUP_PLAN_INT_H

#include "backup/plan.h"

/* One partition's part of a transaction that does not count as committed. */
struct backup_dropped {
    int64_t producer_id;
    int64_t first, last; /* the offsets of its first batch and its marker */
};

/* Returns NULL if the stream is not part of the plan. */
struct backup_part *backup_part_of(const struct backup_plan *p, int64_t stream);
/* Once the partitions are cut, fills their `dropped`. */
int backup_settle(struct backup_plan *p, struct strbuf *why) MUST_USE;
/* Whether a transactional batch, which may be a marker, lies in one of those. */
bool backup_batch_is_dropped(const struct backup_part *part, const struct batch_head *h);

#endif
