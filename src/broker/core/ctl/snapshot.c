#include "ctl/snapshot.h"
#include "base/text.h"
#include "kp/batch.h"
#include "kp/snapshot_footer_record.h"
#include "kp/snapshot_header_record.h"

#include <stdio.h>
#include <stdlib.h>

/* Bounds of one batch, as Kafka's writer has them. */
#define BATCH_RECORDS_MAX 1024
#define BATCH_BYTES_MAX ((size_t)4 << 20)

/* ---- snapshots ---- */
static void seal(struct batch_builder *b, int32_t epoch, int64_t *offset, struct kp_writer *out)
{
    if (!b->count) return;
    b->base_offset = *offset;
    b->leader_epoch = epoch;
    int rc = batch_finish(b, out);
    ASSERT(rc == 0); /* nothing is compressed */
    *offset += b->count;
    batch_builder_reset(b);
}

void snapshot_write(const struct ctl_records *rs, const struct quorum *q, int32_t epoch, int64_t last_ms,
                    int64_t now_ms, struct kp_writer *out)
{
    struct batch_builder b;
    int64_t offset = 0;
    struct kp_snapshot_header_record header = {.last_contained_log_timestamp = last_ms};
    struct kp_snapshot_footer_record footer = {0};
    batch_builder_init(&b);
    batch_add_record(&b, now_ms, CONTROL_HEADER, &kp_snapshot_header_record_message, &header);
    quorum_put(q, now_ms, &b);
    seal(&b, epoch, &offset, out);
    for (int i = 0; i < rs->n; i++) {
        batch_add(&b, now_ms, (struct slice){0}, ctl_record(rs, i), NULL, 0);
        if (b.count == BATCH_RECORDS_MAX || batch_builder_bytes(&b) >= BATCH_BYTES_MAX)
            seal(&b, epoch, &offset, out);
    }
    seal(&b, epoch, &offset, out);
    batch_add_record(&b, now_ms, CONTROL_FOOTER, &kp_snapshot_footer_record_message, &footer);
    seal(&b, epoch, &offset, out);
    batch_builder_fini(&b);
}

struct check {
    int64_t n, last_ms;
    bool footer;
};
static int check_record(void *arg, struct slice value, int64_t offset, int control)
{
    struct check *x = arg;
    struct kp_reader in = kp_reader_of(value);
    (void)offset;
    if ((x->n == 0) != (control == CONTROL_HEADER) || x->footer) return ERR_FORMAT;
    if (control == CONTROL_HEADER) {
        (void)kp_read_i16(&in);
        x->last_ms = kp_read_i64(&in);
        if (in.err) return in.err;
    }
    x->footer = control == CONTROL_FOOTER;
    x->n++;
    return 0;
}

int snapshot_read(struct slice bytes, int64_t *last_ms, ctl_record_cb *cb, void *arg,
                  char why[IMAGE_WHY_BYTES])
{
    struct check x = {.last_ms = -1};
    const char *wrong = NULL;
    struct batch_head h;
    size_t at = 0;
    for (; at < bytes.n && !wrong; at += (size_t)h.bytes) {
        struct slice rest = slice_of(bytes.p + at, bytes.n - at);
        int rc = batch_head_parse(rest, &h);
        if (rc == ERR_EOF) wrong = "it is truncated";
        else if (rc) wrong = "it contains bytes that are not a record batch";
        else if (!batch_crc_ok(rest.p, h.bytes)) wrong = "a batch fails its checksum";
        else if (ctl_each(slice_of(rest.p, (size_t)h.bytes), check_record, &x))
            wrong = "its records are malformed";
        if (wrong) break;
    }
    if (!wrong && !x.footer) wrong = "it has no footer";
    if (wrong) {
        snprintf(why, IMAGE_WHY_BYTES, "%s (at position %zu)", wrong, at);
        return ERR_FORMAT;
    }
    *last_ms = x.last_ms;
    int rc = 0;
    for (at = 0; at < bytes.n && rc == 0; at += (size_t)h.bytes) {
        rc = batch_head_parse(slice_of(bytes.p + at, bytes.n - at), &h);
        if (rc == 0) rc = ctl_each(slice_of(bytes.p + at, (size_t)h.bytes), cb, arg);
    }
    return rc;
}

/* ---- names ---- */
void snapshot_name(int64_t end_offset, int32_t epoch, char out[SNAPSHOT_NAME_BYTES])
{
    snprintf(out, SNAPSHOT_NAME_BYTES, "%020lld-%010d.checkpoint", (long long)end_offset, epoch);
}

bool snapshot_name_parse(const char *name, int64_t *end_offset, int32_t *epoch)
{
    if (strlen(name) != 42 || strspn(name, "0123456789") != 20 || name[20] != '-' ||
        strspn(name + 21, "0123456789") != 10 || strcmp(name + 31, ".checkpoint") != 0)
        return false;
    long long a = text_leading_i64(name, INT64_MAX), b = text_leading_i64(name + 21, INT64_MAX);
    if (a == INT64_MAX || b > INT32_MAX) return false; /* too large for their types */
    *end_offset = a;
    *epoch = (int32_t)b;
    return true;
}
