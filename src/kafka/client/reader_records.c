/* The part of the reader that needs the codecs, which the listener library does not link. */
#include "client/reader.h"
#include "kp/legacy.h"

#define UNPACKED_BYTES_MAX (64 << 20)

static size_t unpacked_bytes_max(const struct reader *r)
{
    return r->conf.unpacked_bytes_max ? r->conf.unpacked_bytes_max : UNPACKED_BYTES_MAX;
}

/* Replaces all fetched bytes at once, so that the batches stay contiguous. */
void reader_convert(struct reader_partition *p)
{
    bool is_old = !p->opened && legacy_is_in(p->rest);
    p->opened = true;
    if (!is_old) return;

    struct kp_writer batches = {0};
    p->inconvertible = legacy_convert(p->rest, unpacked_bytes_max(p->reader), &batches) != 0;
    p->rest = arena_slice_dup(&p->reader->arena, kp_writer_slice(&batches));
    kp_writer_fini(&batches);
}

bool reader_next_batch(struct reader_partition *p, struct reader_batch *b)
{
    reader_convert(p);
    return reader_take_batch(p, b);
}

static int batch_open(struct reader_batch *b)
{
    struct reader *r = b->reader;
    if (!batch_crc_ok(b->bytes.p, b->head.bytes)) return ERR_FORMAT;
    if (b->head.count == 0) return 0; /* compaction left only the head, which may still name a codec */
    kp_writer_reset(&r->scratch);
    int rc = batch_body(b->bytes.p, &b->head, unpacked_bytes_max(r), &r->scratch, &b->body);
    if (rc == 0) record_iter_init(&b->records, &b->head, b->body);
    return rc;
}

bool reader_next_record(struct reader_batch *b, struct record *out)
{
    if (!b->opened && !b->hidden) b->err = batch_open(b);
    b->opened = true;
    if (b->err) return false;
    while (record_next(&b->records, out))
        if (out->offset >= b->first_offset) return true;
    b->err = b->records.err;
    return false;
}
