#include "replica/align.h"

enum align_step align_step(int16_t error, int32_t diverging_epoch)
{
    switch (error) {
    case KERR_NONE:
        return diverging_epoch >= 0 ? ALIGN_TRUNCATE : ALIGN_APPEND;
    case KERR_OFFSET_OUT_OF_RANGE:
        return ALIGN_SEEK;
    case KERR_FENCED_LEADER_EPOCH:
    case KERR_UNKNOWN_LEADER_EPOCH:
    case KERR_NOT_LEADER_OR_FOLLOWER:
    case KERR_UNKNOWN_TOPIC_ID:
    case KERR_UNKNOWN_TOPIC_OR_PARTITION:
    case KERR_OFFSET_NOT_AVAILABLE:
        return ALIGN_RETRY;
    default:
        return ALIGN_FAIL;
    }
}

int64_t align_shared_end(const struct part *p, int32_t epoch, int64_t end, int32_t *own)
{
    int64_t offset;
    log_end_of_epoch(p->log, epoch, own, &offset);
    return *own == epoch ? min_i64(end, offset) : offset;
}

int align_truncate(struct part *p, int32_t epoch, int64_t end)
{
    int32_t own;
    int64_t offset = align_shared_end(p, epoch, end, &own);
    /* Not `offset`: that is also lower if compaction has removed an epoch from one of the logs. */
    if (end >= 0) part_note_divergence(p, end);
    /* A follower that shares no epoch starts over. */
    offset = own < 0 ? log_start_offset(p->log) : min_i64(offset, log_end_offset(p->log));
    /* If this cut empties the log, no epoch is left for a further comparison. */
    return part_truncate(p, end < 0 ? offset : min_i64(offset, end));
}

bool align_is_blank(const struct part *p)
{
    return log_start_offset(p->log) == log_end_offset(p->log) && log_last_epoch(p->log) < 0;
}

bool align_restarts(const struct part *p, int64_t start)
{
    /* An import has moved this empty log forward under an earlier leader, and the present one never followed.
     */
    bool too_late = !part_leads(p) && part_own_epoch(p) && align_is_blank(p) && start >= 0 &&
                    start < log_start_offset(p->log);
    return too_late || start > log_end_offset(p->log);
}
