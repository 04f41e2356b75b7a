#include "backup/format.h"
#include "base/hash.h"
#include "base/text.h"
#include "base/topic_name.h"

#include <stdio.h>
#include <stdlib.h>

#define POINT_MAGIC "moldauBP"
#define INDEX_MAGIC "moldauBI"
#define VERSION 0
enum { AT_VERSION = 8, AT_CRC = 12, HEAD_BYTES = 16 };
#define OBJECT_BYTES_MAX ((size_t)1 << 30)
#define NUMBER_MAX (INT64_MAX / 4) /* of steps, offsets and times, so that sums do not overflow */

/* ---- names ---- */
static struct backup_key key_printf(const char *fmt, ...) PRINTF_LIKE(1, 2);
static struct backup_key key_printf(const char *fmt, ...)
{
    struct backup_key key;
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(key.text, sizeof key.text, fmt, ap);
    va_end(ap);
    return key;
}

struct backup_key backup_key_of_index(int64_t step)
{
    return key_printf("index/%012lld", (long long)step);
}

struct backup_key backup_key_of_progress(int64_t step)
{
    return key_printf("progress/%012lld", (long long)step);
}

struct backup_key backup_key_of_point(struct backup_entry e)
{
    return key_printf("points/%012lld-%lld", (long long)e.step, (long long)e.time_ms);
}

struct backup_key backup_key_of_packs(int64_t step)
{
    return key_printf("data/%012lld/", (long long)step);
}

struct backup_key backup_key_of_pack(int64_t step, int64_t run, int32_t pack)
{
    return key_printf("%s%016llx-%d", backup_key_of_packs(step).text, (unsigned long long)run, pack);
}

static bool in_range(int64_t n)
{
    return n >= 0 && n <= NUMBER_MAX;
}

/* Callers compare the key with the one that the numbers give, which leaves out files that others have added.
 */
static struct backup_entry entry_of(const char *key)
{
    struct slice rest = slice_cstr(key);
    struct backup_entry e = {0};
    text_take_until(&rest, '/');
    if (!text_i64(text_take_until(&rest, '-'), &e.step) || !in_range(e.step)) e.step = 0;
    if (!text_i64(rest, &e.time_ms) || !in_range(e.time_ms)) e.time_ms = 0;
    return e;
}

static int steps_list(struct store *s, const char *prefix, struct backup_key (*key_of)(int64_t),
                      struct i64s *out, struct strbuf *why)
{
    struct store_listing l = {0};
    int rc = store_list(s, prefix, &l, why);
    for (size_t i = 0; rc == 0 && i < l.n; i++) {
        int64_t step = entry_of(l.v[i].key).step;
        if (strcmp(key_of(step).text, l.v[i].key) == 0) i64s_add(out, step);
    }
    store_listing_fini(&l);
    return rc;
}

int backup_catalog_read(struct store *s, struct backup_catalog *c, struct strbuf *why)
{
    struct store_listing l = {0};
    backup_catalog_fini(c);
    /* Indexes come last, so that those of every listed point are listed even while a backup runs. */
    int rc = store_list(s, "points/", &l, why);
    c->points = xcalloc(l.n + 1, sizeof *c->points);
    for (size_t i = 0; rc == 0 && i < l.n; i++) {
        struct backup_entry e = entry_of(l.v[i].key);
        if (strcmp(backup_key_of_point(e).text, l.v[i].key) == 0) c->points[c->points_n++] = e;
    }
    store_listing_fini(&l);
    if (rc == 0) rc = steps_list(s, "progress/", backup_key_of_progress, &c->progress, why);
    return rc ? rc : steps_list(s, "index/", backup_key_of_index, &c->indexes, why);
}

int backup_catalog_require(struct store *s, struct backup_catalog *c, struct strbuf *why)
{
    int rc = backup_catalog_read(s, c, why);
    if (rc || c->points_n) return rc;
    strbuf_printf(why,
                  c->indexes.n ? "the first backup to %s has not finished; run it again"
                               : "there is no backup in %s",
                  store_url(s));
    return ERR_NOENT;
}

void backup_catalog_fini(struct backup_catalog *c)
{
    free(c->points);
    i64s_fini(&c->indexes);
    i64s_fini(&c->progress);
    *c = (struct backup_catalog){0};
}

/* ---- encoding ---- */
static void head_write(const char *magic, struct kp_writer *out)
{
    kp_writer_reset(out);
    kp_write_raw(out, slice_cstr(magic));
    kp_write_i32(out, VERSION);
    kp_write_i32(out, 0);
}

static uint32_t checksum_of(struct slice bytes)
{
    return crc32c(crc32c(0, bytes.p, AT_CRC), bytes.p + HEAD_BYTES, bytes.n - HEAD_BYTES);
}

void backup_point_encode(const struct kp_backup_point *point, struct kp_writer *out)
{
    head_write(POINT_MAGIC, out);
    kp_backup_point_write(out, VERSION, point);
    store_be32(out->p + AT_CRC, checksum_of(kp_writer_slice(out)));
}

void backup_index_encode(const struct kp_backup_index *index, struct kp_writer *out)
{
    head_write(INDEX_MAGIC, out);
    kp_backup_index_write(out, VERSION, index);
    store_be32(out->p + AT_CRC, checksum_of(kp_writer_slice(out)));
}

/* ---- decoding ---- */
static int head_read(const char *magic, struct slice bytes, struct kp_reader *body, const char **problem)
{
    *problem = "is damaged: it fails its checksum";
    if (bytes.n < HEAD_BYTES || load_be32(bytes.p + AT_CRC) != checksum_of(bytes)) return ERR_FORMAT;
    *problem = "was written by a newer moldau; upgrade this one";
    if (load_be32(bytes.p + AT_VERSION) != VERSION) return ERR_UNSUPPORTED_VERSION;
    *problem = "is damaged: its contents are not valid";
    *body = kp_reader_of(slice_of(bytes.p + HEAD_BYTES, bytes.n - HEAD_BYTES));
    return memcmp(bytes.p, magic, AT_VERSION) == 0 ? 0 : ERR_FORMAT;
}

static bool topic_is_valid(const struct kp_backup_point_topic *t)
{
    struct strbuf why = {0};
    bool valid = topic_name_check(t->name, &why) == 0 && t->partitions_n > 0 && t->replication_factor > 0;
    strbuf_fini(&why);
    for (const struct kp_backup_point_partition *p = t->partitions;
         valid && p < t->partitions + t->partitions_n; p++)
        valid = in_range(p->start_offset) && in_range(p->copied_offset) && in_range(p->lost) &&
                in_range(p->started_ms) && (p->read_ms == -1 || in_range(p->read_ms)) &&
                p->start_offset <= p->end_offset && p->end_offset <= p->copied_offset;
    return valid;
}

int backup_point_decode(struct slice bytes, struct arena *a, struct kp_backup_point *out,
                        const char **problem)
{
    struct kp_reader body;
    struct map streams = {0};
    size_t partitions = 0;
    int rc = head_read(POINT_MAGIC, bytes, &body, problem);
    if (rc) return rc;
    if (kp_backup_point_read(&body, a, VERSION, out) || kp_left(&body) || !in_range(out->time_ms))
        return ERR_FORMAT;
    for (int32_t i = 0; i < out->topics_n; i++) {
        if (!topic_is_valid(&out->topics[i])) return ERR_FORMAT;
        if (i && slice_cmp(out->topics[i - 1].name, out->topics[i].name) >= 0) return ERR_FORMAT;
        partitions += (size_t)out->topics[i].partitions_n;
    }
    for (int32_t i = 0; i < out->commits_n; i++)
        if (!in_range(out->commits[i].marker_ms) || out->commits[i].partition < 0) return ERR_FORMAT;
    backup_streams_map(out, &streams);
    rc = streams.n == partitions ? 0 : ERR_FORMAT;
    map_fini(&streams);
    return rc;
}

static bool chunk_is_valid(const struct kp_backup_index_chunk *c)
{
    bool valid = in_range(c->from_offset) && in_range(c->to_offset) && c->from_offset < c->to_offset &&
                 c->bytes > 0 && c->max_time_ms >= -1;
    for (int32_t i = 0; valid && i < c->events_n; i++)
        valid = c->events[i].kind >= BACKUP_ABORT && c->events[i].kind <= BACKUP_RECORDS &&
                in_range(c->events[i].offset) && in_range(c->events[i].time_ms);
    return valid;
}

int backup_index_decode(struct slice bytes, struct arena *a, struct kp_backup_index *out,
                        const char **problem)
{
    struct kp_reader body;
    int rc = head_read(INDEX_MAGIC, bytes, &body, problem);
    if (rc) return rc;
    if (kp_backup_index_read(&body, a, VERSION, out) || kp_left(&body)) return ERR_FORMAT;
    for (int32_t i = 0; i < out->packs_n; i++)
        for (int32_t k = 0; k < out->packs[i].chunks_n; k++)
            if (!chunk_is_valid(&out->packs[i].chunks[k])) return ERR_FORMAT;
    return 0;
}

/* ---- reading ---- */
static int object_read(struct store *s, struct backup_key key, struct arena *a, struct slice *out,
                       struct strbuf *why)
{
    struct strbuf bytes = {0};
    int rc = store_get(s, key.text, OBJECT_BYTES_MAX, &bytes, why);
    if (rc == 0) *out = arena_slice_dup(a, strbuf_slice(&bytes));
    strbuf_fini(&bytes);
    return rc;
}

static int object_refuse(struct store *s, struct backup_key key, int rc, const char *problem,
                         struct strbuf *why)
{
    if (rc) strbuf_printf(why, "%s in %s %s", key.text, store_url(s), problem);
    return rc;
}

int backup_point_read(struct store *s, struct backup_key key, struct arena *a, struct kp_backup_point *out,
                      struct strbuf *why)
{
    struct slice bytes;
    const char *problem;
    int rc = object_read(s, key, a, &bytes, why);
    if (rc) return rc;
    rc = backup_point_decode(bytes, a, out, &problem);
    return object_refuse(s, key, rc, problem, why);
}

int backup_index_read(struct store *s, int64_t step, struct arena *a, struct kp_backup_index *out,
                      struct strbuf *why)
{
    struct slice bytes;
    const char *problem;
    int rc = object_read(s, backup_key_of_index(step), a, &bytes, why);
    if (rc) return rc;
    rc = backup_index_decode(bytes, a, out, &problem);
    return object_refuse(s, backup_key_of_index(step), rc, problem, why);
}

int backup_packs_visit(struct store *s, const struct backup_catalog *c, int64_t first, int64_t last,
                       backup_pack_cb *cb, void *arg, struct strbuf *why)
{
    struct arena a = {0};
    struct strbuf cause = {0};
    int rc = 0;
    for (int i = 0; rc == 0 && i < c->indexes.n && c->indexes.v[i] <= last; i++) {
        struct kp_backup_index index;
        int64_t step = c->indexes.v[i];
        if (step < first) continue;
        arena_reset(&a);
        strbuf_reset(&cause);
        rc = backup_index_read(s, step, &a, &index, &cause);
        if (rc == ERR_NOENT) {
            rc = 0;
            continue;
        }
        if (rc) strbuf_add_slice(why, strbuf_slice(&cause));
        for (int32_t k = 0; rc == 0 && k < index.packs_n; k++)
            rc = cb(arg,
                    &(struct backup_pack){step, index.run, k, index.packs[k].chunks, index.packs[k].chunks_n},
                    why);
    }
    strbuf_fini(&cause);
    arena_fini(&a);
    return rc;
}

int backup_chunks_read(struct store *s, const struct backup_pack *pack, int32_t first, int32_t last,
                       struct strbuf *out, struct strbuf *why)
{
    struct backup_key key = backup_key_of_pack(pack->step, pack->run, pack->number);
    int64_t from = 0, bytes = 0;
    for (int32_t i = 0; i <= last; i++) *(i < first ? &from : &bytes) += pack->chunks[i].bytes;
    int rc = store_get_range(s, key.text, from, (size_t)bytes, out, why);
    const char *at = out->s;
    for (int32_t i = first; rc == 0 && i <= last; at += pack->chunks[i++].bytes)
        if (crc32c(0, at, (size_t)pack->chunks[i].bytes) != pack->chunks[i].crc)
            rc = object_refuse(s, key, ERR_FORMAT, "is damaged: it fails its checksum", why);
    return rc;
}

bool backup_error_is_damage(int rc)
{
    return rc == ERR_FORMAT || rc == ERR_NOENT || rc == ERR_EOF || rc == ERR_MESSAGE_TOO_LARGE;
}

/* ---- lost packs ---- */
int backup_packs_list(struct store *s, struct store_listing *out, struct strbuf *why)
{
    return store_list(s, "data/", out, why);
}

int backup_pack_presence(struct store *s, const struct store_listing *packs, const struct backup_pack *pack,
                         struct arena *a, struct backup_presence *out, struct strbuf *why)
{
    struct backup_key key = backup_key_of_pack(pack->step, pack->run, pack->number);
    const struct store_entry *stored = store_listing_find(packs, key.text);
    struct strbuf bytes = {0}, cause = {0};
    int64_t left = stored ? stored->bytes : 0;
    int32_t n = 0;
    while (n < pack->chunks_n && pack->chunks[n].bytes <= left) left -= pack->chunks[n++].bytes;
    int rc = n && n == pack->chunks_n && left ? backup_chunks_read(s, pack, 0, n - 1, &bytes, &cause) : 0;
    if (backup_error_is_damage(rc)) rc = n = 0;
    if (rc) strbuf_add_slice(why, strbuf_slice(&cause));
    strbuf_fini(&bytes);
    strbuf_fini(&cause);
    if (rc) return rc;
    *out = (struct backup_presence){.chunks_n = n};
    if (n < pack->chunks_n)
        out->loss = arena_printf(a, "%s %s", key.text, stored ? "has the wrong size" : "is missing");
    return 0;
}

/* ---- streams ---- */
static bool stream_eq(const void *value, const void *key)
{
    return ((const struct kp_backup_point_partition *)value)->stream == *(const int64_t *)key;
}

struct kp_backup_point_partition *backup_stream_find(const struct map *streams, int64_t stream)
{
    return map_get(streams, hash_u64((uint64_t)stream), &stream, stream_eq);
}

void backup_streams_map(const struct kp_backup_point *point, struct map *out)
{
    for (int32_t i = 0; i < point->topics_n; i++)
        for (int32_t k = 0; k < point->topics[i].partitions_n; k++) {
            struct kp_backup_point_partition *p = &point->topics[i].partitions[k];
            if (!backup_stream_find(out, p->stream)) map_put(out, hash_u64((uint64_t)p->stream), p);
        }
}
