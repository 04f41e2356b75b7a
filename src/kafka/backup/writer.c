#include "backup/writer.h"
#include "base/grow.h"
#include "base/prng.h"
#include "kp/batch.h"

#include <stdlib.h>

#define PACK_BYTES ((size_t)8 << 20)
#define STEP_PACKS_MAX 256
#define STEP_ENTRIES_MAX 50000 /* chunks and events */
#define EVENTS_SEARCHED 64     /* for the run that a batch continues; missing it only costs an event */
#define OFFSET_MAX (INT64_MAX / 4)

static int64_t random_id(struct backup_writer *w)
{
    uint64_t x;
    os_entropy(w->os, &x, sizeof x);
    return (int64_t)(x >> 1);
}

/* ---- streams ---- */
void backup_stream_start(struct backup_writer *w, struct kp_backup_point_partition *p, int64_t offset,
                         int64_t now_ms)
{
    *p = (struct kp_backup_point_partition){.stream = random_id(w),
                                            .started_ms = now_ms,
                                            .start_offset = offset,
                                            .end_offset = offset,
                                            .copied_offset = offset,
                                            .last_epoch = -1};
}

void backup_stream_trim(struct kp_backup_point_partition *p, int64_t start_offset)
{
    p->lost += max_i64(start_offset - p->copied_offset, 0);
    p->start_offset = max_i64(p->start_offset, start_offset);
    p->end_offset = max_i64(p->end_offset, p->start_offset);
    p->copied_offset = max_i64(p->copied_offset, p->start_offset);
}

/* ---- opening ---- */
/* A run that died between its index and its point has left chunks that the state does not count yet. */
static int pack_adopt(void *streams, const struct backup_pack *pack, struct strbuf *why)
{
    (void)why;
    for (const struct kp_backup_index_chunk *c = pack->chunks; c < pack->chunks + pack->chunks_n; c++) {
        struct kp_backup_point_partition *p = backup_stream_find(streams, c->stream);
        if (!p || c->to_offset <= p->copied_offset) continue;
        if (c->from_offset > p->copied_offset) backup_stream_trim(p, c->from_offset);
        p->copied_offset = c->to_offset;
        p->last_epoch = c->last_epoch;
        p->last_crc = 0;
    }
    return 0;
}

/* Sets *step to that of the state, or 0 for a new backup. */
static int state_read(struct backup_writer *w, const struct backup_catalog *c, struct arena *a,
                      struct kp_backup_point *point, int64_t *step, struct strbuf *why)
{
    int64_t finished = c->points_n ? c->points[c->points_n - 1].step : 0;
    *step = max_i64(finished, c->progress.n ? c->progress.v[c->progress.n - 1] : 0);
    if (*step > finished) return backup_point_read(w->store, backup_key_of_progress(*step), a, point, why);
    if (!c->points_n) {
        struct prng prng;
        prng_init(&prng, (uint64_t)random_id(w));
        kp_backup_point_init(point);
        point->backup_id = prng_uuid(&prng);
        return 0;
    }
    int rc = backup_point_read(w->store, backup_key_of_point(c->points[c->points_n - 1]), a, point, why);
    for (int32_t i = 0; rc == 0 && i < point->topics_n; i++)
        for (int32_t k = 0; k < point->topics[i].partitions_n; k++) point->topics[i].partitions[k].lost = 0;
    return rc;
}

int backup_writer_open(struct backup_writer *w, struct arena *a, struct kp_backup_point *point,
                       struct strbuf *why)
{
    struct backup_catalog c = {0};
    struct map streams = {0};
    int64_t step = 0;
    int rc = backup_catalog_read(w->store, &c, why);
    if (rc == 0) rc = state_read(w, &c, a, point, &step, why);
    if (rc == 0) backup_streams_map(point, &streams);
    if (rc == 0) rc = backup_packs_visit(w->store, &c, step + 1, INT64_MAX, pack_adopt, &streams, why);
    w->step = max_i64(step, c.indexes.n ? c.indexes.v[c.indexes.n - 1] : 0) + 1;
    w->index.run = random_id(w);
    if (c.points_n) w->newest = c.points[c.points_n - 1];
    for (int i = 0; i < c.progress.n; i++) i64s_add(&w->progress, c.progress.v[i]);
    map_fini(&streams);
    backup_catalog_fini(&c);
    return rc;
}

void backup_writer_close(struct backup_writer *w)
{
    struct strbuf why = {0};
    if (w->uploader) (void)w->uploader->finish(w->uploader, &why); /* no index will name these packs */
    strbuf_fini(&why);
    free(w->index.packs);
    free(w->pack.chunks);
    free(w->events);
    arena_fini(&w->arena);
    strbuf_fini(&w->pack_data);
    i64s_fini(&w->progress);
    *w = (struct backup_writer){
        .store = w->store, .os = w->os, .uploader = w->uploader, .pack_bytes = w->pack_bytes};
}

/* ---- chunks ---- */
static void *array_keep(struct backup_writer *w, const void *v, int32_t n, size_t size)
{
    return n ? memcpy(arena_alloc(&w->arena, (size_t)n * size), v, (size_t)n * size) : NULL;
}

int backup_writer_end_pack(struct backup_writer *w, struct strbuf *why)
{
    if (!w->pack.chunks_n) return 0;
    struct backup_key key = backup_key_of_pack(w->step, w->index.run, w->index.packs_n);
    w->index.packs = grown(w->index.packs, w->index.packs_n, &w->packs_cap, sizeof *w->index.packs);
    w->index.packs[w->index.packs_n++] = (struct kp_backup_index_pack){
        array_keep(w, w->pack.chunks, w->pack.chunks_n, sizeof *w->pack.chunks), w->pack.chunks_n};
    w->pack.chunks_n = 0;
    int rc = w->uploader ? w->uploader->start(w->uploader, key, &w->pack_data, why)
                         : store_put(w->store, key.text, strbuf_slice(&w->pack_data), why);
    strbuf_reset(&w->pack_data);
    return rc;
}

/* Returns false for a control batch that is malformed. */
static bool event_note(struct backup_writer *w, struct kp_backup_index_chunk *c, const uint8_t *batch,
                       const struct batch_head *h)
{
    int kind = BACKUP_RECORDS;
    int32_t coordinator_epoch;
    int64_t time_ms = min_i64(max_i64(h->max_time_ms, 0), OFFSET_MAX);
    if (h->attributes & BATCH_CONTROL) {
        if (batch_control(batch, h, &kind, &coordinator_epoch)) return false;
        if (kind != CONTROL_ABORT && kind != CONTROL_COMMIT) return true;
    }
    for (int32_t i = c->events_n - 1; kind == BACKUP_RECORDS && i >= 0 && i >= c->events_n - EVENTS_SEARCHED;
         i--) {
        struct kp_backup_index_event *e = &w->events[i];
        if (e->producer_id != h->producer_id) continue;
        if (e->kind != BACKUP_RECORDS) break;
        e->time_ms = max_i64(e->time_ms, time_ms);
        return true;
    }
    w->events = grown(w->events, c->events_n, &w->events_cap, sizeof *w->events);
    w->events[c->events_n++] = (struct kp_backup_index_event){(int8_t)kind, h->producer_id, h->producer_epoch,
                                                              h->base_offset, time_ms};
    return true;
}

static bool chunk_describe(struct backup_writer *w, struct kp_backup_index_chunk *c, struct slice batches)
{
    struct batch_head h;
    for (struct slice in = batches; in.n; in = slice_of(in.p + h.bytes, in.n - (size_t)h.bytes)) {
        if (batch_head_parse(in, &h) || !batch_crc_ok(in.p, h.bytes)) return false;
        /* The first batch may begin below the offset that was fetched. */
        if ((in.p == batches.p ? h.last_offset : h.base_offset) < c->to_offset || h.last_offset >= OFFSET_MAX)
            return false;
        if (h.attributes & BATCH_TRANSACTIONAL && !event_note(w, c, in.p, &h)) return false;
        c->to_offset = h.last_offset + 1;
        c->last_epoch = h.leader_epoch;
        c->batch_bytes = (int32_t)max_i64(c->batch_bytes, h.bytes);
        c->max_time_ms = max_i64(c->max_time_ms, h.max_time_ms);
    }
    c->bytes = (int32_t)batches.n;
    c->crc = crc32c(0, batches.p, batches.n);
    c->events = array_keep(w, w->events, c->events_n, sizeof *w->events);
    return true;
}

int backup_writer_add(struct backup_writer *w, struct kp_backup_point_partition *p, struct slice batches,
                      struct strbuf *why)
{
    struct kp_backup_index_chunk c = {.stream = p->stream,
                                      .from_offset = p->copied_offset,
                                      .to_offset = p->copied_offset,
                                      .max_time_ms = -1};
    size_t pack_bytes = w->pack_bytes ? w->pack_bytes : PACK_BYTES;
    ASSERT(batches.n > 0 && batches.n <= INT32_MAX);
    if (!chunk_describe(w, &c, batches)) {
        strbuf_printf(why, "the source sent a damaged batch at offset %lld", (long long)c.to_offset);
        return ERR_CORRUPT_MESSAGE;
    }
    int rc = w->pack_data.n + batches.n > pack_bytes ? backup_writer_end_pack(w, why) : 0;
    if (rc) return rc;
    if (!w->pack_data.cap) /* growing by doubling would take up to twice as much */
        w->pack_data = (struct strbuf){.s = xmalloc(pack_bytes + 1), .cap = pack_bytes + 1};
    strbuf_add_slice(&w->pack_data, batches);
    w->pack.chunks = grown(w->pack.chunks, w->pack.chunks_n, &w->chunks_cap, sizeof c);
    w->pack.chunks[w->pack.chunks_n++] = c;
    w->entries += 1 + c.events_n;
    w->bytes += c.bytes;
    p->copied_offset = c.to_offset;
    p->last_epoch = c.last_epoch;
    return 0;
}

bool backup_writer_is_full(const struct backup_writer *w)
{
    return w->index.packs_n >= STEP_PACKS_MAX || w->entries >= STEP_ENTRIES_MAX;
}

/* ---- committing ---- */
/* A run that died before its index had the same step as our first, which nobody else can finish now. */
static int strays_delete(struct backup_writer *w, struct strbuf *why)
{
    struct store_listing l = {0};
    struct backup_key ours = backup_key_of_pack(w->step, w->index.run, 0);
    store_sweep(w->store, backup_key_of_packs(w->step).text);
    int rc = store_list(w->store, backup_key_of_packs(w->step).text, &l, why);
    for (size_t i = 0; rc == 0 && i < l.n; i++)
        if (strncmp(l.v[i].key, ours.text, strlen(ours.text) - 1) != 0)
            rc = store_delete(w->store, l.v[i].key, why);
    store_listing_fini(&l);
    w->swept = true;
    return rc;
}

/* If another writer has gone ahead, its index of our step may have expired, and would not stop us. But the
 * newest point that we know expires before that index does. */
static int step_check_free(struct backup_writer *w, struct strbuf *why)
{
    struct backup_catalog c = {0};
    struct strbuf byte = {0};
    size_t why_n = why->n;
    int rc = w->newest.step ? store_get_range(w->store, backup_key_of_point(w->newest).text, 0, 1, &byte, why)
                            : backup_catalog_read(w->store, &c, why);
    if (rc == ERR_NOENT || (rc == 0 && c.points_n)) {
        why->n = why_n;
        strbuf_printf(why, "the points in %s have changed", store_url(w->store));
        rc = ERR_EXISTS;
    }
    strbuf_fini(&byte);
    backup_catalog_fini(&c);
    return rc;
}

static int index_store(struct backup_writer *w, struct kp_writer *bytes, struct strbuf *why)
{
    int rc = backup_writer_end_pack(w, why);
    if (rc == 0 && w->uploader) rc = w->uploader->finish(w->uploader, why);
    if (rc) return rc;
    backup_index_encode(&w->index, bytes);
    rc = step_check_free(w, why);
    if (rc == 0) rc = store_put_new(w->store, backup_key_of_index(w->step).text, kp_writer_slice(bytes), why);
    if (rc == ERR_EXISTS) strbuf_add_cstr(why, ", so another process is writing to this backup");
    w->index.packs_n = 0;
    w->entries = 0;
    arena_reset(&w->arena);
    return rc;
}

int backup_writer_commit(struct backup_writer *w, const struct kp_backup_point *point, bool finished,
                         struct strbuf *why)
{
    struct kp_writer bytes = {0};
    const struct backup_entry entry = {w->step, point->time_ms};
    struct backup_key key = finished ? backup_key_of_point(entry) : backup_key_of_progress(w->step);
    struct kp_backup_point linked = *point;
    linked.previous_step = w->newest.step;
    int rc = index_store(w, &bytes, why);
    if (rc == 0) backup_point_encode(&linked, &bytes);
    if (rc == 0) rc = store_put(w->store, key.text, kp_writer_slice(&bytes), why);
    kp_writer_fini(&bytes);
    if (rc == 0 && !w->swept) rc = strays_delete(w, why);
    while (rc == 0 && w->progress.n)
        rc = store_delete(w->store, backup_key_of_progress(w->progress.v[--w->progress.n]).text, why);
    if (finished) w->newest = entry;
    else i64s_add(&w->progress, w->step);
    w->step++;
    return rc;
}
