/* Finds the records that a writer counts as copied, but whose packs or indexes something else has removed. It
 * compares the indexes with a listing of the packs, and can be spread over many runs. */
#ifndef MOLDAU_BACKUP_AUDIT_H
#define MOLDAU_BACKUP_AUDIT_H

#include "backup/format.h"

/* Zero it before the first use. */
struct backup_audit {
    bool running; /* it has begun, and has not finished */
    /* ---- private ---- */
    struct store *store;
    struct backup_catalog catalog;
    struct store_listing packs;
    int indexes_done;
    struct map streams;
    struct arena arena;
};

/* Forgets earlier findings, and lists the store. All that the point has copied must have been committed. */
int backup_audit_begin(struct backup_audit *a, struct store *s, const struct kp_backup_point *point,
                       struct strbuf *why) MUST_USE;
/* Reads at most indexes_max more indexes. Returns ERR_FORMAT if one is damaged. After any error, the next
 * call tries the same index again. The backup may grow and expire between calls. */
int backup_audit_continue(struct backup_audit *a, int indexes_max, struct strbuf *why) MUST_USE;
/* Returns why the stream lacks records at or above the offset, or NULL if no such loss has been found. */
const char *backup_audit_loss(const struct backup_audit *a, int64_t stream, int64_t offset);
void backup_audit_fini(struct backup_audit *a);

#endif
