#include "part/purge.h"
#include "base/hash.h"
#include "base/logline.h"
#include "log/inventory.h"

#include <stdio.h>

enum { CRC_AT = 8, FILE_BYTES = 12, PATH_BYTES = 4200 };

#define THROTTLED_NS (600 * 1000000000ll) /* a throttled follower can pause for longer than it may lag */

static uint32_t file_crc(struct uuid topic_id, const uint8_t *file)
{
    return crc32c(crc32c(0, topic_id.b, sizeof topic_id.b), file, CRC_AT);
}

void purge_load(struct part *p)
{
    char path[PATH_BYTES];
    struct strbuf b = {0};
    int64_t listed = log_inventory_purge_point(p->log);
    snprintf(path, sizeof path, "%s/" PURGE_FILE, log_directory(p->log));
    int rc = os_read_file(p->home->shard->os, path, PATH_BYTES, &b);
    struct slice file = strbuf_slice(&b);
    if (rc == 0 && file.n == FILE_BYTES && load_be32(file.p + CRC_AT) == file_crc(p->topic_id, file.p)) {
        p->purge_point = (int64_t)load_be64(file.p);
    } else if (rc != ERR_NOENT) {
        logline(LOG_WARN, path, "cannot read it; assuming that compaction has removed all that it could");
        purge_set(p, max_i64(p->high_watermark, listed));
    }
    if (listed > p->purge_point) purge_set(p, listed); /* the file is missing, or an older copy */
    else purge_note(p, p->purge_point);
    strbuf_fini(&b);
}

static int file_write(struct os *os, const char *dir, struct uuid topic_id, int64_t offset, bool sync)
{
    char path[PATH_BYTES];
    uint8_t file[FILE_BYTES];
    snprintf(path, sizeof path, "%s/" PURGE_FILE, dir);
    store_be64(file, (uint64_t)offset);
    store_be32(file + CRC_AT, file_crc(topic_id, file));
    return (sync ? os_write_file_atomic : os_write_file_over)(os, path, file, sizeof file);
}

int purge_store(struct os *os, const char *dir, struct uuid topic_id, int64_t offset)
{
    return file_write(os, dir, topic_id, offset, true);
}

void purge_note(struct part *p, int64_t offset)
{
    p->purge_point = offset;
    log_inventory_note_purge(p->log, offset);
}

void purge_set(struct part *p, int64_t offset)
{
    purge_note(p, offset);
    if (file_write(p->home->shard->os, log_directory(p->log), p->topic_id, offset, false))
        logline(LOG_WARN, log_directory(p->log), "cannot write " PURGE_FILE ": %s", os_why());
}

void purge_clamp(struct part *p)
{
    if (p->purge_point > log_end_offset(p->log) && !log_faulted(p->log)) purge_set(p, log_end_offset(p->log));
    else purge_note(p, p->purge_point); /* a wipe has removed the inventory */
}

int64_t purge_limit(const struct part *p)
{
    int64_t limit = INT64_MAX, now_ns = os_mono_ns(p->home->shard->os);
    for (int i = 0; p->isr && i < p->isr->n; i++) {
        const struct isr_replica *r = &p->isr->v[i];
        bool gone = r->away && r->end_offset >= p->purge_point; /* purge_admit relies on the others */
        if (r->end_offset >= 0 && now_ns - r->fetched_ns < (gone ? p->home->lag_max_ns : THROTTLED_NS))
            limit = min_i64(limit, r->end_offset);
    }
    return limit;
}

/* Below an inherited purge point, the values that a tombstone deletes were gone before the copy began. But a
 * marker there can still expire, unless the same leader has been waiting for this follower all the time. */
bool purge_admit(struct part *p, int64_t leader_purge_point)
{
    int64_t end = log_end_offset(p->log), now_ns = os_mono_ns(p->home->shard->os);
    if (leader_purge_point > end && log_local_start_offset(p->log) < end) {
        bool awaited = p->admitted_ns && now_ns - p->admitted_ns < THROTTLED_NS / 2;
        if (leader_purge_point > p->purge_point) return false;
        if (!awaited && producers_first_unstable(&p->producers) < end) return false;
    }
    p->admitted_ns = now_ns;
    int64_t inherited = max_i64(leader_purge_point, end);
    if (inherited != max_i64(p->purge_point, end)) purge_set(p, inherited);
    return true;
}
