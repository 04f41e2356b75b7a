/* A segment's objects are named PREFIX TOPIC-TOPICID/PARTITION/STARTOFFSET-SEGMENTID and a suffix.
 *
 *   .log           the segment's file, or one zstd frame for each chunk of it
 *   .indexes       the indexes in the order of enum tiered_index, and then our checksum
 *   .rsm-manifest  see tiered/manifest.c */
#include "tiered/objects.h"
#include "base/hash.h"
#include "base/text.h"
#include "kp/compress.h"
#include "tiered/tiered_int.h"

#include <stdlib.h>

#define MANIFEST_BYTES_MAX ((size_t)8 << 20)
#define OFFSET_DIGITS 20
#define ID_CHARS (UUID_TEXT_BYTES - 1)
#define ZSTD_LEVEL 1
#define PIECE_BYTES ((size_t)64 << 10)

/* ---- keys ---- */
enum { CUSTOM_PREFIX = 1, CUSTOM_KEY = 2 };

/* The plug-in's metadata is a section of tagged fields. That of another plug-in changes nothing. */
static void custom_read(struct slice custom, struct slice *prefix, struct slice *key)
{
    struct kp_reader r = kp_reader_of(custom);
    struct slice found[] = {[CUSTOM_PREFIX] = *prefix, [CUSTOM_KEY] = *key};
    for (uint32_t n = kp_read_uvarint(&r); n > 0 && !r.err; n--) {
        const uint8_t *after;
        uint32_t tag = kp_read_tag(&r, &after);
        if (tag != CUSTOM_PREFIX && tag != CUSTOM_KEY) {
            kp_read_tag_skip(&r, after);
            continue;
        }
        found[tag] = kp_read_string(&r, KP_COMPACT);
        kp_read_tag_end(&r, after);
        if (found[tag].n && memchr(found[tag].p, 0, found[tag].n)) return;
    }
    if (r.err) return;
    *prefix = found[CUSTOM_PREFIX];
    *key = found[CUSTOM_KEY];
}

void tiered_key(const struct tiered_place *place, const struct tiered_id *id, int64_t start_offset,
                struct slice custom, struct strbuf *out)
{
    struct slice prefix = slice_cstr(place->key_prefix), key = {0};
    char topic_id[UUID_TEXT_BYTES], segment[UUID_TEXT_BYTES];
    custom_read(custom, &prefix, &key);
    strbuf_add_slice(out, prefix);
    strbuf_add_slice(out, key.n ? key : id->topic);
    if (key.n) return;
    uuid_format(id->topic_id, topic_id);
    uuid_format(id->segment, segment);
    strbuf_printf(out, "-%s/%d/%020lld-%s", topic_id, id->partition, (long long)start_offset, segment);
}

bool tiered_key_parse(const char *name, struct tiered_id *id, int64_t *start_offset, const char **suffix)
{
    struct slice rest = slice_cstr(name), topic = text_take_until(&rest, '/'),
                 number = text_take_until(&rest, '/');
    int64_t partition;
    if (topic.n < ID_CHARS + 2 || topic.p[topic.n - ID_CHARS - 1] != '-' ||
        rest.n <= OFFSET_DIGITS + 1 + ID_CHARS || rest.p[OFFSET_DIGITS] != '-' ||
        !text_i64(number, &partition) || partition < 0 || partition > INT32_MAX)
        return false;
    *id = (struct tiered_id){.topic = slice_of(topic.p, topic.n - ID_CHARS - 1),
                             .partition = (int32_t)partition};
    *suffix = (const char *)rest.p + OFFSET_DIGITS + 1 + ID_CHARS;
    return uuid_parse(slice_of(topic.p + topic.n - ID_CHARS, ID_CHARS), &id->topic_id) == 0 &&
           uuid_parse(slice_of(rest.p + OFFSET_DIGITS + 1, ID_CHARS), &id->segment) == 0 &&
           text_i64(slice_of(rest.p, OFFSET_DIGITS), start_offset) && tiered_id_is_valid(id) &&
           (strcmp(*suffix, TIERED_SUFFIX_LOG) == 0 || strcmp(*suffix, TIERED_SUFFIX_INDEXES) == 0 ||
            strcmp(*suffix, TIERED_SUFFIX_MANIFEST) == 0);
}

/* ---- writing ---- */
struct packing {
    struct store_chunks chunks;
    struct kp_writer frame;
    int64_t *positions;
};

static int chunk_pack(struct store_chunks *c, size_t index, struct slice in, struct slice *out)
{
    struct packing *p = CONTAINER_OF(c, struct packing, chunks);
    kp_writer_reset(&p->frame);
    int rc = kp_compress(KP_CODEC_ZSTD, ZSTD_LEVEL, in, &p->frame);
    *out = kp_writer_slice(&p->frame);
    p->positions[index + 1] = p->positions[index] + (int64_t)out->n;
    return rc;
}

static int log_put_packed(struct store *s, const char *name, int fd, struct tiered_manifest *m,
                          struct strbuf *why)
{
    m->positions = arena_zalloc(&m->arena, tiered_chunks_n(m) + 1, sizeof *m->positions);
    struct packing p = {.chunks = {(size_t)m->chunk_bytes, chunk_pack}, .positions = m->positions};
    int rc = store_put_chunks(s, name, fd, m->log_bytes, &p.chunks, why);
    kp_writer_fini(&p.frame);
    return rc;
}

static void indexes_join(const struct slice indexes[TIERED_INDEXES_N], struct tiered_manifest *m,
                         struct strbuf *out)
{
    uint8_t checksum[TIERED_CHECKSUM_BYTES];
    for (int i = 0; i < TIERED_INDEXES_N; i++) {
        bool absent = i == TIERED_INDEX_TXNS && !indexes[i].p;
        m->indexes[i] = (struct tiered_span){(int64_t)out->n, absent ? -1 : (int64_t)indexes[i].n};
        strbuf_add_slice(out, indexes[i]);
    }
    store_be32(checksum, crc32c(0, strbuf_cstr(out), out->n));
    strbuf_add(out, checksum, sizeof checksum);
    m->has_checksum = true;
}

int tiered_upload(struct store *s, const struct tiered_place *place, const struct tiered_event *e, int fd,
                  const struct slice indexes[TIERED_INDEXES_N], struct strbuf *why)
{
    struct tiered_manifest m = {.log_bytes = e->bytes, .chunk_bytes = place->chunk_bytes, .event = e};
    struct strbuf key = {0}, bytes = {0};
    ASSERT(e->kind == TIERED_EVENT_NEW);
    ASSERT(place->chunk_bytes > 0);
    tiered_key(place, &e->id, e->start_offset, e->custom, &key);
    const char *log = arena_printf(&m.arena, "%s" TIERED_SUFFIX_LOG, key.s);
    int rc =
        place->compress ? log_put_packed(s, log, fd, &m, why) : store_put_file(s, log, fd, e->bytes, why);
    indexes_join(indexes, &m, &bytes);
    if (rc == 0)
        rc = store_put(s, arena_printf(&m.arena, "%s" TIERED_SUFFIX_INDEXES, key.s), strbuf_slice(&bytes),
                       why);
    strbuf_reset(&bytes);
    if (rc == 0 && (rc = tiered_manifest_write(&m, &bytes)) != 0) strbuf_add_cstr(why, err_text(rc));
    if (rc == 0)
        rc = store_put(s, arena_printf(&m.arena, "%s" TIERED_SUFFIX_MANIFEST, key.s), strbuf_slice(&bytes),
                       why);
    strbuf_fini(&bytes);
    strbuf_fini(&key);
    arena_fini(&m.arena);
    return rc;
}

int tiered_delete(struct store *s, const char *key, struct strbuf *why)
{
    static const char *const suffixes[] = {TIERED_SUFFIX_MANIFEST, TIERED_SUFFIX_INDEXES, TIERED_SUFFIX_LOG};
    struct arena a = {0};
    int rc = 0;
    for (size_t i = 0; i < NELEMS(suffixes) && rc == 0; i++)
        rc = store_delete(s, arena_printf(&a, "%s%s", key, suffixes[i]), why);
    arena_fini(&a);
    return rc;
}

/* ---- reading ---- */
struct object {
    struct store *store;
    const char *key, *suffix;
    struct strbuf *why;
};

static int object_refuse(const struct object *o, int rc, const char *cause)
{
    const char *url = store_url(o->store);
    strbuf_printf(o->why, "cannot use %s%s%s%s: %s", url, url[strlen(url) - 1] == '/' ? "" : "/", o->key,
                  o->suffix, cause);
    return rc;
}

/* If from is -1, it reads the whole object, of at most `bytes`. */
static int object_get(const struct object *o, int64_t from, size_t bytes, struct strbuf *out)
{
    struct strbuf name = {0};
    strbuf_printf(&name, "%s%s", o->key, o->suffix);
    int rc = from < 0 ? store_get(o->store, name.s, bytes, out, o->why)
                      : store_get_range(o->store, name.s, from, bytes, out, o->why);
    strbuf_fini(&name);
    return rc == ERR_EOF || rc == ERR_MESSAGE_TOO_LARGE ? ERR_FORMAT : rc;
}

int tiered_manifest_get(struct store *s, const char *key, struct tiered_manifest **out, struct strbuf *why)
{
    const struct object o = {s, key, TIERED_SUFFIX_MANIFEST, why};
    struct strbuf text = {0}, cause = {0};
    int rc = object_get(&o, -1, MANIFEST_BYTES_MAX, &text);
    if (rc == 0 && (rc = tiered_manifest_read(strbuf_slice(&text), out, &cause)) != 0)
        object_refuse(&o, rc, strbuf_cstr(&cause));
    strbuf_fini(&cause);
    strbuf_fini(&text);
    return rc;
}

int tiered_indexes_get(struct store *s, const char *key, const struct tiered_manifest *m,
                       struct tiered_indexes *out, struct strbuf *why)
{
    const struct object o = {s, key, TIERED_SUFFIX_INDEXES, why};
    size_t end = 0;
    for (int i = 0; i < TIERED_INDEXES_N; i++) {
        out->v[i] = KP_EMPTY;
        if (m->indexes[i].bytes > 0)
            end = max_size(end, (size_t)(m->indexes[i].position + m->indexes[i].bytes));
    }
    if (end == 0) return 0;
    int rc = object_get(&o, 0, end + (m->has_checksum ? TIERED_CHECKSUM_BYTES : 0), &out->bytes);
    if (rc) return rc;
    if (m->has_checksum && load_be32(out->bytes.s + end) != crc32c(0, out->bytes.s, end))
        return object_refuse(&o, ERR_FORMAT, "it fails its checksum");
    for (int i = 0; i < TIERED_INDEXES_N; i++)
        if (m->indexes[i].bytes > 0)
            out->v[i] = slice_of(out->bytes.s + m->indexes[i].position, (size_t)m->indexes[i].bytes);
    return 0;
}

/* Appends the bytes from..to of a chunk. Its size comes from the store, so it is never held whole. */
static bool chunk_unpack(struct kp_unpack *u, struct slice frame, size_t from, size_t to, uint8_t *piece,
                         struct strbuf *out)
{
    if (kp_unpack_start(u, KP_CODEC_ZSTD, frame, INT32_MAX)) return false;
    for (size_t at = 0, n; at < to; at += n) {
        n = min_size(PIECE_BYTES, (at < from ? from : to) - at);
        if (kp_unpack_read(u, piece, n) != (int64_t)n) return false;
        if (at >= from) strbuf_add(out, piece, n);
    }
    return true;
}

static int log_get_packed(const struct object *o, const struct tiered_manifest *m, int64_t from, int64_t to,
                          struct strbuf *out)
{
    int64_t first = from / m->chunk_bytes, last = (to - 1) / m->chunk_bytes;
    const int64_t *at = m->positions;
    struct strbuf frames = {0};
    struct kp_unpack *u = kp_unpack_new();
    uint8_t *piece = xmalloc(PIECE_BYTES);
    int rc = object_get(o, at[first], (size_t)(at[last + 1] - at[first]), &frames);
    strbuf_reset(out);
    for (int64_t i = first; i <= last && rc == 0; i++) {
        int64_t start = i * m->chunk_bytes;
        if (!chunk_unpack(u, slice_of(frames.s + (at[i] - at[first]), (size_t)(at[i + 1] - at[i])),
                          (size_t)max_i64(from - start, 0), (size_t)min_i64(to - start, m->chunk_bytes),
                          piece, out))
            rc = object_refuse(o, ERR_FORMAT, "a compressed chunk is damaged");
    }
    free(piece);
    kp_unpack_free(u);
    strbuf_fini(&frames);
    return rc;
}

int tiered_log_get(struct store *s, const char *key, const struct tiered_manifest *m, int64_t from,
                   size_t bytes, struct strbuf *out, struct strbuf *why)
{
    const struct object o = {s, key, TIERED_SUFFIX_LOG, why};
    ASSERT(bytes > 0);
    if (from < 0 || from > m->log_bytes || bytes > (size_t)(m->log_bytes - from))
        return object_refuse(&o, ERR_FORMAT, "its manifest says that it ends before the wanted range");
    return m->positions ? log_get_packed(&o, m, from, from + (int64_t)bytes, out)
                        : object_get(&o, from, bytes, out);
}
