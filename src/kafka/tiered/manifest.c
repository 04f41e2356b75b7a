/* The object .rsm-manifest: JSON that locates the chunks in .log and the indexes in .indexes.
 *
 * The plug-in rejects a manifest with an unknown field, except inside remoteLogSegmentMetadata, which it does
 * not read. The field that announces our checksum is therefore there.
 *
 * The sizes of compressed chunks are base64 of a zstd frame that holds:
 *
 *   int32  the number of chunks
 *   int32  a base          | only if there are
 *   int8   a width, 1 to 4 | two chunks or more
 *   ...    each size but the last, minus the base, big-endian in that width
 *   int32  the last size, if there is one */
#include "base/base64.h"
#include "base/text.h"
#include "kp/compress.h"
#include "libs/jansson.h"
#include "tiered/tiered_int.h"

#include <stdlib.h>

#define CHUNKS_MAX ((size_t)1 << 21) /* compressed ones: the largest segment in chunks of 1 KiB */
#define SIZES_HEAD_BYTES 9
#define CHECKSUM_FIELD "indexesChecksum"
#define CHECKSUM_NAME "crc32c"

static const char *const index_names[TIERED_INDEXES_N] = {"offset", "timestamp", "producerSnapshot",
                                                          "leaderEpoch", "transaction"};

/* ---- reading ---- */
/* The first field that is missing or out of range stays in `bad`, and reads as its least value. */
struct reading {
    struct tiered_manifest *m;
    const char *bad;
};

static void field_refuse(struct reading *r, const char *name)
{
    if (!r->bad) r->bad = name;
}

static int64_t field_number(struct reading *r, const json_t *object, const char *name, int64_t least,
                            int64_t most)
{
    const json_t *v = json_object_get(object, name);
    int64_t n = json_integer_value(v);
    if (json_is_integer(v) && n >= least && n <= most) return n;
    field_refuse(r, name);
    return least;
}

/* Returns a null slice if it is not a string. */
static struct slice field_text(const json_t *object, const char *name)
{
    const json_t *v = json_object_get(object, name);
    return slice_of(json_string_value(v), json_string_length(v));
}

static struct uuid field_uuid(struct reading *r, const json_t *object, const char *name)
{
    struct uuid id = {0};
    if (uuid_parse(field_text(object, name), &id)) field_refuse(r, name);
    return id;
}

static bool positions_decode(struct tiered_manifest *m, struct slice sizes)
{
    struct kp_reader in = kp_reader_of(sizes);
    size_t n = kp_read_u32(&in);
    int64_t base = n > 1 ? kp_read_i32(&in) : 0;
    size_t width = n > 1 ? (uint8_t)kp_read_i8(&in) : 1;
    if (in.err || n != tiered_chunks_n(m) || width < 1 || width > 4 ||
        kp_left(&in) != (n ? (n - 1) * width + 4 : 0))
        return false;
    m->positions = arena_zalloc(&m->arena, n + 1, sizeof *m->positions);
    for (size_t i = 0; i < n; i++) {
        int64_t size = 0;
        for (size_t k = 0; k < (i + 1 < n ? width : 4); k++) size = size << 8 | (uint8_t)kp_read_i8(&in);
        if (i + 1 < n) size += base;
        /* zstd adds far less to a chunk that it cannot compress. */
        if (size < 1 || size > m->chunk_bytes + m->chunk_bytes / 64 + 1024) return false;
        m->positions[i + 1] = m->positions[i] + size;
    }
    return true;
}

static bool positions_read(struct tiered_manifest *m, struct slice text)
{
    struct strbuf packed = {0};
    struct kp_writer sizes = {0};
    size_t n = tiered_chunks_n(m);
    bool valid = text.p && n <= CHUNKS_MAX && base64_read(text, &packed) &&
                 kp_decompress(KP_CODEC_ZSTD, strbuf_slice(&packed), SIZES_HEAD_BYTES + 4 * n, &sizes) == 0 &&
                 positions_decode(m, kp_writer_slice(&sizes));
    kp_writer_fini(&sizes);
    strbuf_fini(&packed);
    return valid;
}

static void chunks_read(struct reading *r, const json_t *root)
{
    struct tiered_manifest *m = r->m;
    const json_t *index = json_object_get(root, "chunkIndex"),
                 *compression = json_object_get(root, "compression");
    m->chunk_bytes = field_number(r, index, "originalChunkSize", 1, INT32_MAX);
    m->log_bytes = field_number(r, index, "originalFileSize", 0, INT32_MAX);
    if (!json_is_boolean(compression)) field_refuse(r, "compression");
    if (!slice_eq_cstr(field_text(index, "type"), json_is_true(compression) ? "variable" : "fixed"))
        field_refuse(r, "type");
    if (!json_is_true(compression))
        field_number(r, index, "transformedChunkSize", m->chunk_bytes, m->chunk_bytes);
    else if (!r->bad && !positions_read(m, field_text(index, "transformedChunks")))
        field_refuse(r, "transformedChunks");
}

static void spans_read(struct reading *r, const json_t *indexes)
{
    for (int i = 0; i < TIERED_INDEXES_N; i++) {
        const json_t *index = json_object_get(indexes, index_names[i]);
        struct tiered_span *span = &r->m->indexes[i];
        *span = (struct tiered_span){0, -1};
        if (i == TIERED_INDEX_TXNS && (!index || json_is_null(index))) continue;
        span->position = field_number(r, index, "position", 0, INT32_MAX);
        span->bytes = field_number(r, index, "size", 0, INT32_MAX - span->position);
    }
}

static void epochs_read(struct reading *r, json_t *object, struct tiered_event *e)
{
    size_t n = 0;
    for (void *at = json_object_iter(object); at; at = json_object_iter_next(object, at)) n++;
    struct tiered_epoch *epochs = arena_zalloc(&r->m->arena, n, sizeof *epochs);
    for (void *at = json_object_iter(object); at; at = json_object_iter_next(object, at)) {
        const char *key = json_object_iter_key(at);
        int64_t epoch = 0;
        if (!text_i64(slice_cstr(key), &epoch) || epoch < INT32_MIN || epoch > INT32_MAX)
            field_refuse(r, "epoch");
        epochs[e->epochs_n++] =
            (struct tiered_epoch){(int32_t)epoch, field_number(r, object, key, 0, INT64_MAX)};
    }
    e->epochs = epochs;
}

/* A broker has the event from the metadata topic, so a segment stays readable without it. */
static const struct tiered_event *event_read(struct reading r, const json_t *metadata)
{
    const json_t *id = json_object_get(metadata, "remoteLogSegmentId"),
                 *owner = json_object_get(id, "topicIdPartition"),
                 *partition = json_object_get(owner, "topicPartition");
    struct tiered_event *e = arena_zalloc(&r.m->arena, 1, sizeof *e);
    e->kind = TIERED_EVENT_NEW;
    e->id.topic = arena_slice_dup(&r.m->arena, field_text(partition, "topic"));
    e->id.topic_id = field_uuid(&r, owner, "topicId");
    e->id.partition = (int32_t)field_number(&r, partition, "partition", 0, INT32_MAX);
    e->id.segment = field_uuid(&r, id, "id");
    e->broker = (int32_t)field_number(&r, metadata, "brokerId", INT32_MIN, INT32_MAX);
    e->time_ms = field_number(&r, metadata, "eventTimestampMs", INT64_MIN, INT64_MAX);
    e->start_offset = field_number(&r, metadata, "startOffset", 0, INT64_MAX);
    e->end_offset = field_number(&r, metadata, "endOffset", 0, INT64_MAX);
    e->max_time_ms = field_number(&r, metadata, "maxTimestampMs", INT64_MIN, INT64_MAX);
    e->bytes = (int32_t)r.m->log_bytes;
    e->txn_index_empty = r.m->indexes[TIERED_INDEX_TXNS].bytes <= 0;
    epochs_read(&r, json_object_get(metadata, "segmentLeaderEpochs"), e);
    return !r.bad && tiered_event_is_valid(e) ? e : NULL;
}

static int root_read(struct reading *r, const json_t *root, struct strbuf *why)
{
    const json_t *encryption = json_object_get(root, "encryption");
    const json_t *metadata = json_object_get(root, "remoteLogSegmentMetadata");
    if (encryption && !json_is_null(encryption)) {
        strbuf_add_cstr(
            why, "the segment is encrypted (rsm.config.encryption.enabled), which moldau does not support");
        return ERR_FORMAT;
    }
    if (!slice_eq_cstr(field_text(root, "version"), "1")) field_refuse(r, "version");
    chunks_read(r, root);
    spans_read(r, json_object_get(root, "segmentIndexes"));
    if (r->bad) {
        strbuf_printf(why, "its field %s is missing or not valid", r->bad);
        return ERR_FORMAT;
    }
    r->m->has_checksum = slice_eq_cstr(field_text(metadata, CHECKSUM_FIELD), CHECKSUM_NAME);
    r->m->event = event_read(*r, metadata);
    return 0;
}

int tiered_manifest_read(struct slice text, struct tiered_manifest **out, struct strbuf *why)
{
    struct reading r = {0};
    struct strbuf syntax = {0}; /* it quotes the object, so it is not shown */
    json_t *root = jansson_read(text, &syntax);
    strbuf_fini(&syntax);
    if (!root) {
        strbuf_add_cstr(why, "it is not JSON");
        return ERR_FORMAT;
    }
    r.m = xcalloc(1, sizeof *r.m);
    int rc = root_read(&r, root, why);
    json_decref(root);
    if (rc) tiered_manifest_free(r.m);
    else *out = r.m;
    return rc;
}

void tiered_manifest_free(struct tiered_manifest *m)
{
    if (m) arena_fini(&m->arena);
    free(m);
}

int64_t tiered_manifest_log_bytes(const struct tiered_manifest *m)
{
    return m->log_bytes;
}

int64_t tiered_manifest_stored_bytes(const struct tiered_manifest *m)
{
    return m->positions ? m->positions[tiered_chunks_n(m)] : m->log_bytes;
}

const struct tiered_event *tiered_manifest_event(const struct tiered_manifest *m)
{
    return m->event;
}

/* ---- writing ---- */
/* The base is 0 and the width 4: zstd removes most of what a narrower one would. */
static int positions_write(const struct tiered_manifest *m, struct strbuf *out)
{
    struct kp_writer sizes = {0}, packed = {0};
    size_t n = tiered_chunks_n(m);
    kp_write_u32(&sizes, (uint32_t)n);
    if (n > 1) {
        kp_write_i32(&sizes, 0);
        kp_write_i8(&sizes, 4);
    }
    for (size_t i = 0; i < n; i++) kp_write_u32(&sizes, (uint32_t)(m->positions[i + 1] - m->positions[i]));
    int rc = kp_compress(KP_CODEC_ZSTD, KP_LEVEL_DEFAULT, kp_writer_slice(&sizes), &packed);
    strbuf_add_cstr(out, "\"transformedChunks\":");
    strbuf_add_base64(out, kp_writer_slice(&packed));
    kp_writer_fini(&sizes);
    kp_writer_fini(&packed);
    return rc;
}

static void event_write(const struct tiered_event *e, struct strbuf *out)
{
    char topic_id[UUID_TEXT_BYTES], segment[UUID_TEXT_BYTES];
    uuid_format(e->id.topic_id, topic_id);
    uuid_format(e->id.segment, segment);
    strbuf_printf(
        out,
        "\"remoteLogSegmentId\":{\"topicIdPartition\":{\"topicId\":\"%s\",\"topicPartition\":{\"topic\":",
        topic_id);
    strbuf_add_json(out, e->id.topic);
    strbuf_printf(out, ",\"partition\":%d}},\"id\":\"%s\"},\"startOffset\":%lld,\"endOffset\":%lld",
                  e->id.partition, segment, (long long)e->start_offset, (long long)e->end_offset);
    strbuf_printf(
        out, ",\"maxTimestampMs\":%lld,\"brokerId\":%d,\"eventTimestampMs\":%lld,\"segmentLeaderEpochs\":{",
        (long long)e->max_time_ms, e->broker, (long long)e->time_ms);
    for (int32_t i = 0; i < e->epochs_n; i++)
        strbuf_printf(out, "%s\"%d\":%lld", i ? "," : "", e->epochs[i].epoch,
                      (long long)e->epochs[i].start_offset);
    strbuf_printf(out, "},\"txnIdxEmpty\":%s", e->txn_index_empty ? "true" : "false");
}

int tiered_manifest_write(const struct tiered_manifest *m, struct strbuf *out)
{
    int rc = 0;
    strbuf_printf(out, "{\"version\":\"1\",\"chunkIndex\":{\"type\":\"%s\",",
                  m->positions ? "variable" : "fixed");
    strbuf_printf(out, "\"originalChunkSize\":%lld,\"originalFileSize\":%lld,", (long long)m->chunk_bytes,
                  (long long)m->log_bytes);
    if (m->positions) rc = positions_write(m, out);
    else
        strbuf_printf(out, "\"transformedChunkSize\":%lld,\"finalTransformedChunkSize\":%lld",
                      (long long)m->chunk_bytes,
                      (long long)(m->log_bytes ? (m->log_bytes - 1) % m->chunk_bytes + 1 : 0));
    strbuf_add_cstr(out, "},\"segmentIndexes\":{");
    for (int i = 0; i < TIERED_INDEXES_N; i++) {
        const struct tiered_span *span = &m->indexes[i];
        strbuf_printf(out, "%s\"%s\":", i ? "," : "", index_names[i]);
        if (span->bytes < 0) strbuf_add_cstr(out, "null");
        else
            strbuf_printf(out, "{\"position\":%lld,\"size\":%lld}", (long long)span->position,
                          (long long)span->bytes);
    }
    strbuf_printf(out, "},\"compression\":%s,\"remoteLogSegmentMetadata\":{",
                  m->positions ? "true" : "false");
    event_write(m->event, out);
    strbuf_add_cstr(out, m->has_checksum ? ",\"" CHECKSUM_FIELD "\":\"" CHECKSUM_NAME "\"}}" : "}}");
    return rc;
}
