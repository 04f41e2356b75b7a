/* moldau records --from: reads the committed records of a backup's point, without a cluster. */
#ifndef MOLDAU_BROWSE_RECORDS_BACKUP_H
#define MOLDAU_BROWSE_RECORDS_BACKUP_H

#include "records/scan.h"
#include "store/store.h"

/* Returns false to end the reading. */
typedef bool records_backup_cb(void *arg, const char *topic, int32_t partition, const struct record *r);
/* Of the scan, only the topics, the partition, the start and `uncommitted` count. step 0 is the newest point.
 */
int records_backup_read(const struct store_conf *conf, int64_t step, const struct scan *what,
                        records_backup_cb *cb, void *arg, struct strbuf *why) MUST_USE;

#endif
