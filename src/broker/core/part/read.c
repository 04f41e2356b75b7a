#include "part/read.h"
#include "part/remote.h"

int64_t part_read_limit(const struct part *p, enum part_isolation isolation)
{
    if (isolation == PART_READ_REPLICA) return log_flushed_offset(p->log);
    return isolation == PART_READ_COMMITTED ? part_last_stable_offset(p) : p->high_watermark;
}

void part_read_begin(struct part *p, bool may_block)
{
    p->read_found = false;
    log_set_nowait(p->log, !may_block);
}

int part_aborted(struct part *p, int64_t from, int64_t to, struct aborted_txns *out)
{
    return part_is_remote(p, from) ? p->home->remote->aborted(p, from, to, out)
                                   : log_aborted(p->log, from, to, out);
}

static int find_range(struct part *p, struct part_read r, struct log_range *out)
{
    int64_t limit = part_read_limit(p, r.isolation);
    *out = (struct log_range){0};
    while (part_is_remote(p, r.offset)) {
        if (r.offset >= limit || (r.max_bytes <= 0 && !r.at_least_one)) return 0;
        int rc = p->home->remote->read(p, &r, out);
        if (rc || out->seg || out->next_offset <= r.offset) return rc;
        r.offset = out->next_offset;
    }
    return log_read(p->log, r.offset, limit, r.max_bytes, r.at_least_one, out);
}

int part_read(struct part *p, const struct part_read *r, struct log_range *out)
{
    struct part_read bounded = *r;
    /* Each range holds a file open until it is sent. */
    if (!r->at_least_one && log_files_scarce(&p->home->files, r->awaited)) bounded.max_bytes = 0;
    int rc = find_range(p, bounded, out);
    if (rc || !out->seg) return rc;
    if (r->aborted && (rc = part_aborted(p, r->offset, out->next_offset, r->aborted)) != 0) {
        log_seg_put(out->seg);
        *out = (struct log_range){0};
        return rc;
    }
    p->read_found = true;
    return 0;
}

void part_read_end(struct part *p, int rc)
{
    log_set_nowait(p->log, false);
    if (rc == PART_PENDING || rc == ERR_KAFKA_STORAGE_ERROR) return; /* not about its files */
    if (rc) part_note_read(p, rc, os_why());
    else if (p->read_found) part_note_read(p, 0, NULL);
}
