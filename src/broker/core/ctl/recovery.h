/* Turns one copy of the metadata into the start of a new quorum. Pure.
 *
 * The copy may lack the old quorum's last decisions. So every number that those could have used leaps far
 * ahead, and no list of in-sync replicas is trusted: each partition waits for its replicas' log ends, and the
 * longest log leads (elect.c). The offset leaps too, so every other node finds its log too old and fetches
 * the new snapshot, however far it had come. */
#ifndef MOLDAU_CTL_RECOVERY_H
#define MOLDAU_CTL_RECOVERY_H

#include "ctl/ctl.h"
#include "ctl/ids.h"

#define RECOVERY_OFFSET_BITS 40
#define RECOVERY_EPOCH_LEAP 1000000

/* Returns how often the quorum was recovered before a log reached this end offset. */
static inline int64_t recoveries_before(int64_t end_offset)
{
    return end_offset >> RECOVERY_OFFSET_BITS;
}

/* Adds the records that the image needs. No partition waits for a broker in `lost`. Returns ERR_FORMAT if a
 * number has no room to leap. */
int ctl_recover(const struct image *im, struct ids lost, struct ctl_records *rs) MUST_USE;
/* Whether the longest log will lead. Otherwise, the copy's in-sync and eligible replicas are all there is to
 * go by. */
bool recovery_compares_logs(const struct image *im, const struct image_part *p, struct ids lost);
/* Whether only brokers in `lost` are known to have had all acknowledged records. */
bool recovery_may_lose(const struct image_part *p, struct ids lost);

#endif
