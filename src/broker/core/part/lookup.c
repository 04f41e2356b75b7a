#include "part/lookup.h"
#include "part/remote.h"

#include <stdlib.h>

#define BODY_MAX ((size_t)512 << 20) /* what a compressed batch may grow to */

int lookup_batch_init(struct lookup_batch *b, struct part *p, const struct log_range *range)
{
    struct slice body;
    *b = (struct lookup_batch){.bytes = xmalloc((size_t)range->bytes)};
    kp_writer_init(&b->scratch, 0);
    struct log_range sound = *range;
    int rc = log_read_verified(&sound, b->bytes);
    if (rc == ERR_CORRUPT_MESSAGE) part_note_read(p, rc, NULL);
    if (rc == 0) rc = batch_head_parse(slice_of(b->bytes, (size_t)sound.bytes), &b->head);
    if (rc) return rc;
    rc = batch_body(b->bytes, &b->head, BODY_MAX, &b->scratch, &body);
    if (rc == 0 && batch_has_large_record(&b->head, body, p->cfg.max_decompressed_message_bytes))
        rc = ERR_INVALID_RECORD;
    if (rc == 0) record_iter_init(&b->records, &b->head, body);
    return rc;
}

void lookup_batch_fini(struct lookup_batch *b)
{
    kp_writer_fini(&b->scratch);
    free(b->bytes);
}

/* Releases the range. */
static int time_in_batch(struct part *p, const struct log_range *range, int64_t time_ms, int64_t *offset,
                         int64_t *found_ms)
{
    struct lookup_batch b;
    struct record rec;
    int rc = lookup_batch_init(&b, p, range);
    while (rc == 0 && record_next(&b.records, &rec)) {
        if (rec.time_ms < time_ms || rec.offset < log_start_offset(p->log)) continue;
        *offset = rec.offset;
        *found_ms = rec.time_ms;
        break;
    }
    if (rc == 0) rc = b.records.err;
    lookup_batch_fini(&b);
    log_seg_put(range->seg);
    return rc;
}

int lookup_time(struct part *p, int64_t time_ms, int64_t *offset, int64_t *found_ms)
{
    struct log_range range = {0};
    int64_t found = -1;
    int rc = part_is_remote(p, log_start_offset(p->log))
                 ? p->home->remote->find_time(p, time_ms, &found, found_ms)
                 : 0;
    while (rc == 0 && found < 0 && (rc = log_find_time(p->log, time_ms, range.next_offset, &range)) == 0 &&
           range.seg)
        rc = time_in_batch(p, &range, time_ms, &found, found_ms);
    if (found >= 0) *offset = found;
    return rc;
}

int lookup_max_time(struct part *p, int64_t *offset, int64_t *found_ms)
{
    int64_t time_ms = part_is_remote(p, log_start_offset(p->log)) ? p->home->remote->max_time(p) : -1;
    time_ms = max_i64(time_ms, log_max_time(p->log));
    return time_ms < 0 && !part_tiered(p) ? 0 : lookup_time(p, max_i64(time_ms, 0), offset, found_ms);
}
