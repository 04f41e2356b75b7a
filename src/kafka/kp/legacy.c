/* See legacy.h. KIP-31 defines the offsets in a wrapper, and KIP-32 the timestamps. */
#include "kp/legacy.h"
#include "kp/batch.h"

#include <zlib.h>

#define MESSAGE_BYTES_MIN 14 /* behind the length */
#define MESSAGE_BYTES_MAX (1 << 30)
#define UNPACKED_BYTES_PER_CALL (8 << 20)

struct message {
    int64_t offset, time_ms;
    int8_t magic;
    int codec;
    bool append_time;
    struct slice key, value;
};

struct converter {
    struct batch_builder batch;
    struct kp_writer unpacked, frame;
    size_t unpacked_bytes, unpacked_bytes_max;
};

/* Takes a message or a batch off the front of *rest. Both have their length and magic at the same place. */
static int entry_take(struct slice *rest, struct slice *entry)
{
    if (rest->n < BATCH_PREFIX_BYTES) return ERR_EOF;
    int32_t length = (int32_t)load_be32(rest->p + BATCH_AT_LENGTH);
    if (length < MESSAGE_BYTES_MIN) return ERR_FORMAT;
    if ((size_t)length > rest->n - BATCH_PREFIX_BYTES) return ERR_EOF;
    *entry = slice_of(rest->p, BATCH_PREFIX_BYTES + (size_t)length);
    *rest = slice_of(rest->p + entry->n, rest->n - entry->n);
    return 0;
}

uint32_t legacy_crc(uint32_t crc, struct slice bytes)
{
    return (uint32_t)crc32(crc, bytes.p, (unsigned)bytes.n);
}

bool legacy_is_in(struct slice records)
{
    for (struct slice entry; entry_take(&records, &entry) == 0;)
        if (entry.p[BATCH_AT_MAGIC] < 2) return true;
    return false;
}

static int message_parse(struct slice entry, struct message *m)
{
    struct kp_reader r = kp_reader_of(entry);
    m->offset = kp_read_i64(&r);
    kp_read_i32(&r);
    uint32_t crc = kp_read_u32(&r);
    if (entry.n > MESSAGE_BYTES_MAX || crc != crc32(0, r.p, (unsigned)kp_left(&r))) return ERR_FORMAT;
    m->magic = kp_read_i8(&r);
    uint8_t attributes = (uint8_t)kp_read_i8(&r);
    m->codec = attributes & BATCH_CODEC_MASK;
    m->append_time = m->magic == 1 && attributes & BATCH_LOG_APPEND_TIME;
    m->time_ms = m->magic == 1 ? kp_read_i64(&r) : -1;
    m->key = kp_read_bytes(&r, KP_NULLABLE);
    m->value = kp_read_bytes(&r, KP_NULLABLE);
    bool known = (m->magic == 0 || m->magic == 1) && m->codec <= KP_CODEC_LZ4;
    return known && !r.err && !kp_left(&r) && m->offset >= 0 && m->offset < INT64_MAX ? 0 : ERR_FORMAT;
}

/* The second byte of the XXH32 of a frame descriptor of two bytes (LZ4 frame format, "Header Checksum"). */
static uint8_t lz4_descriptor_checksum(const uint8_t descriptor[2])
{
    uint32_t h = 374761393u + 2;
    for (int i = 0; i < 2; i++) {
        h += descriptor[i] * 374761393u;
        h = (h << 11 | h >> 21) * 2654435761u;
    }
    h = (h ^ h >> 15) * 2246822519u;
    h = (h ^ h >> 13) * 3266489917u;
    return (uint8_t)((h ^ h >> 16) >> 8);
}

/* With magic 0, Kafka computes the checksum of an LZ4 frame's header wrongly (KIP-57). Returns the frame with
 * a correct header, which omits the optional content size. */
static struct slice lz4_frame_repair(struct slice frame, struct kp_writer *w)
{
    enum { AT_FLAGS = 4, AT_SIZE = 6, HAS_SIZE = 8 };
    size_t header_bytes = AT_SIZE + (frame.n > AT_FLAGS && frame.p[AT_FLAGS] & HAS_SIZE ? 8u : 0u) + 1;
    if (frame.n < header_bytes) return frame;
    kp_writer_reset(w);
    kp_write_raw(w, slice_of(frame.p, AT_SIZE + 1));
    w->p[AT_FLAGS] &= (uint8_t)~HAS_SIZE;
    w->p[AT_SIZE] = lz4_descriptor_checksum(w->p + AT_FLAGS);
    kp_write_raw(w, slice_of(frame.p + header_bytes, frame.n - header_bytes));
    return kp_writer_slice(w);
}

static int wrapper_unpack(struct converter *c, const struct message *wrapper)
{
    struct slice packed = wrapper->value;
    if (wrapper->magic == 0 && wrapper->codec == KP_CODEC_LZ4) packed = lz4_frame_repair(packed, &c->frame);
    kp_writer_reset(&c->unpacked);
    int rc = kp_decompress(wrapper->codec, packed, c->unpacked_bytes_max, &c->unpacked);
    c->unpacked_bytes += c->unpacked.n;
    return rc == ERR_EOF ? ERR_FORMAT : rc;
}

/* Offsets in a wrapper are absolute with magic 0 and relative with magic 1. Compaction leaves gaps in both.
 */
static int wrapper_add(struct batch_builder *b, const struct message *wrapper, struct slice rest)
{
    int64_t first = 0;
    while (rest.n) {
        struct slice entry;
        struct message m;
        if (entry_take(&rest, &entry) || message_parse(entry, &m)) return ERR_FORMAT;
        if (!b->count) first = m.offset;
        int64_t delta = m.offset - first;
        if (m.codec || m.magic != wrapper->magic || delta <= b->last_delta || delta > INT32_MAX)
            return ERR_FORMAT;
        int64_t time_ms = wrapper->append_time ? wrapper->time_ms : m.time_ms;
        batch_add_at(b, (int32_t)delta, time_ms, m.key, m.value, NULL, 0);
    }
    if (!b->count) return ERR_FORMAT;
    b->base_offset = wrapper->offset - b->last_delta;
    return b->base_offset < 0 || (wrapper->magic == 0 && b->base_offset != first) ? ERR_FORMAT : 0;
}

static int message_convert(struct converter *c, struct slice entry, struct kp_writer *out)
{
    struct batch_builder *b = &c->batch;
    struct message m;
    int rc = message_parse(entry, &m);
    if (rc) return rc;
    batch_builder_reset(b);
    b->codec = m.codec;
    b->attributes = m.append_time ? BATCH_LOG_APPEND_TIME : 0;
    b->leader_epoch = -1;
    b->base_offset = m.offset;
    if (m.codec) {
        rc = wrapper_unpack(c, &m);
        if (rc == 0) rc = wrapper_add(b, &m, kp_writer_slice(&c->unpacked));
    } else batch_add(b, m.time_ms, m.key, m.value, NULL, 0);
    return rc ? rc : batch_finish(b, out);
}

int legacy_convert(struct slice records, size_t unpacked_bytes_max, struct kp_writer *out)
{
    struct converter c = {.unpacked_bytes_max = min_size(unpacked_bytes_max, MESSAGE_BYTES_MAX)};
    int rc = 0;
    batch_builder_init(&c.batch);
    while (rc == 0 && c.unpacked_bytes < UNPACKED_BYTES_PER_CALL) {
        struct slice entry;
        rc = entry_take(&records, &entry);
        if (rc) break;
        if (entry.p[BATCH_AT_MAGIC] == 2) kp_write_raw(out, entry);
        else rc = message_convert(&c, entry, out);
    }
    batch_builder_fini(&c.batch);
    kp_writer_fini(&c.unpacked);
    kp_writer_fini(&c.frame);
    return rc == ERR_EOF ? 0 : rc;
}
