/* A stream's start offset never falls, and a stream that has ended does not come back. So the oldest point
 * decides which chunks of the steps up to its own are live. All chunks of later steps count as live.
 *
 * The exception is a point that was stored so late that another writer had continued the one before it. The
 * state after the oldest point may therefore have streams that this has ended, and counts as well. */
#include "backup/upkeep.h"
#include "base/hash.h"

#include <stdlib.h>

#define PARTITIONS_NAMED_MAX 20 /* for each point */

struct oldest {
    struct arena arena;
    struct map streams, next_streams;
    int64_t step;
};

static int streams_read(struct store *s, struct backup_key key, struct arena *a, struct map *out,
                        struct strbuf *why)
{
    struct kp_backup_point point;
    int rc = backup_point_read(s, key, a, &point, why);
    if (rc == 0) backup_streams_map(&point, out);
    return rc;
}

/* If the point itself cannot be read, all chunks count as live. */
static int oldest_read(struct store *s, const struct backup_catalog *c, size_t i, struct oldest *o,
                       struct strbuf *why)
{
    int64_t progress = c->progress.n ? c->progress.v[c->progress.n - 1] : 0;
    int rc = streams_read(s, backup_key_of_point(c->points[i]), &o->arena, &o->streams, why);
    if (rc == 0) o->step = c->points[i].step;
    if (rc == 0 && (i + 1 < c->points_n || progress > c->points[i].step))
        rc = streams_read(
            s, i + 1 < c->points_n ? backup_key_of_point(c->points[i + 1]) : backup_key_of_progress(progress),
            &o->arena, &o->next_streams, why);
    return rc;
}

static void oldest_fini(struct oldest *o)
{
    map_fini(&o->streams);
    map_fini(&o->next_streams);
    arena_fini(&o->arena);
}

static bool pack_is_live(const struct oldest *o, int64_t step, const struct kp_backup_index_chunk *chunks,
                         int32_t n)
{
    for (int32_t i = 0; i < n; i++) {
        const struct kp_backup_point_partition *p = backup_stream_find(&o->streams, chunks[i].stream);
        if (!p) p = backup_stream_find(&o->next_streams, chunks[i].stream);
        if (step > o->step || (p && chunks[i].to_offset > p->start_offset)) return true;
    }
    return false;
}

/* ---- expiring ---- */
static int key_order(const void *a, const void *b)
{
    return strcmp(a, b);
}

static int step_expire(struct store *s, const struct oldest *o, int64_t step, bool keeps_index,
                       struct backup_tally *deleted, struct strbuf *why)
{
    struct arena a = {0};
    struct kp_backup_index index = {0};
    struct store_listing stored = {0};
    size_t live_n = 0;
    int rc = backup_index_read(s, step, &a, &index, why);
    struct backup_key *live = arena_zalloc(&a, rc ? 0 : (size_t)index.packs_n, sizeof *live);
    for (int32_t i = 0; rc == 0 && i < index.packs_n; i++)
        if (pack_is_live(o, step, index.packs[i].chunks, index.packs[i].chunks_n))
            live[live_n++] = backup_key_of_pack(step, index.run, i);
    qsort(live, live_n, sizeof *live, key_order);
    if (rc == 0) rc = store_list(s, backup_key_of_packs(step).text, &stored, why);
    for (size_t i = 0; rc == 0 && i < stored.n; i++) {
        if (bsearch(stored.v[i].key, live, live_n, sizeof *live, key_order)) continue;
        rc = store_delete(s, stored.v[i].key, why);
        deleted->packs++;
        deleted->bytes += stored.v[i].bytes;
    }
    if (rc == 0 && !live_n && !keeps_index) rc = store_delete(s, backup_key_of_index(step).text, why);
    store_listing_fini(&stored);
    arena_fini(&a);
    return rc;
}

int backup_expire(struct store *s, int64_t since_ms, struct backup_tally *deleted, struct strbuf *why)
{
    struct backup_catalog c = {0};
    struct oldest o = {0};
    size_t kept = 0;
    int rc = backup_catalog_require(s, &c, why);
    while (kept + 1 < c.points_n && c.points[kept + 1].time_ms <= since_ms) kept++;
    if (rc == 0) rc = oldest_read(s, &c, kept, &o, why);
    for (size_t i = 0; rc == 0 && i < kept; i++) {
        rc = store_delete(s, backup_key_of_point(c.points[i]).text, why);
        deleted->points++;
    }
    /* An index outlives the points before it by one expiry, so that it still stops a writer that has just
     * seen one of them (step_check_free). */
    for (int i = 0; rc == 0 && i < c.indexes.n && c.indexes.v[i] <= o.step; i++)
        rc = step_expire(s, &o, c.indexes.v[i], c.indexes.v[i] >= c.points[0].step, deleted, why);
    oldest_fini(&o);
    backup_catalog_fini(&c);
    return rc;
}

/* ---- verifying ---- */
/* The newest offsets of a stream that sound chunks cover without a hole. */
struct covered {
    int64_t stream, from, to;
};
struct verifying {
    struct store *store;
    struct oldest oldest;
    struct backup_entry first; /* the point that it was read from */
    struct map covered;
    struct strbuf bytes, finding;
    void (*report)(void *arg, const char *finding);
    void *arg;
    struct backup_tally *read;
    int64_t findings;
};

/* If that point is damaged, point_verify reports it. */
static void oldest_take(struct verifying *v, const struct backup_catalog *c)
{
    struct strbuf why = {0};
    oldest_fini(&v->oldest);
    v->oldest = (struct oldest){0};
    v->first = c->points[0];
    (void)oldest_read(v->store, c, 0, &v->oldest, &why);
    strbuf_fini(&why);
}

/* Objects that a backup's --keep removes meanwhile are not damage. It removes the points first. */
static void expiry_follow(struct verifying *v)
{
    struct arena a = {0};
    struct strbuf why = {0};
    struct backup_catalog c = {0};
    if (backup_point_read(v->store, backup_key_of_point(v->first), &a, &(struct kp_backup_point){0}, &why) ==
            ERR_NOENT &&
        backup_catalog_require(v->store, &c, &why) == 0)
        oldest_take(v, &c);
    backup_catalog_fini(&c);
    strbuf_fini(&why);
    arena_fini(&a);
}

static int finding_drop(struct verifying *v)
{
    strbuf_reset(&v->finding);
    return 0;
}

static int finding_note(struct verifying *v, int rc)
{
    if (!backup_error_is_damage(rc)) return rc;
    v->report(v->arg, strbuf_cstr(&v->finding));
    v->findings++;
    return finding_drop(v);
}

static bool covered_eq(const void *value, const void *key)
{
    return ((const struct covered *)value)->stream == *(const int64_t *)key;
}

static struct covered *covered_of(struct verifying *v, int64_t stream)
{
    struct covered *x = map_get(&v->covered, hash_u64((uint64_t)stream), &stream, covered_eq);
    if (x) return x;
    x = xcalloc(1, sizeof *x);
    x->stream = stream;
    map_put(&v->covered, hash_u64((uint64_t)stream), x);
    return x;
}

static void chunk_cover(struct verifying *v, const struct kp_backup_index_chunk *c)
{
    struct covered *x = covered_of(v, c->stream);
    if (c->from_offset > x->to) x->from = c->from_offset;
    x->to = max_i64(x->to, c->to_offset);
}

/* Finds the sound chunks of a damaged pack, whose partitions must not be named. */
static int chunks_verify(struct verifying *v, const struct backup_pack *pack)
{
    for (int32_t i = 0; i < pack->chunks_n; i++) {
        int rc = backup_chunks_read(v->store, pack, i, i, &v->bytes, &v->finding);
        if (rc && !backup_error_is_damage(rc)) return rc;
        strbuf_reset(&v->finding);
        if (rc == 0) chunk_cover(v, &pack->chunks[i]);
        else if (rc != ERR_FORMAT) break; /* the rest is missing too */
    }
    return 0;
}

static int pack_verify(void *arg, const struct backup_pack *pack, struct strbuf *why)
{
    struct verifying *v = arg;
    if (!pack_is_live(&v->oldest, pack->step, pack->chunks, pack->chunks_n)) return 0;
    int rc = backup_chunks_read(v->store, pack, 0, pack->chunks_n - 1, &v->bytes, why);
    if (rc == ERR_NOENT) expiry_follow(v);
    if (!pack_is_live(&v->oldest, pack->step, pack->chunks, pack->chunks_n)) return finding_drop(v);
    if (rc) return finding_note(v, rc) ? rc : chunks_verify(v, pack);
    v->read->packs++;
    v->read->bytes += (int64_t)v->bytes.n;
    for (int32_t i = 0; i < pack->chunks_n; i++) chunk_cover(v, &pack->chunks[i]);
    return 0;
}

/* previous_step is that of the point before it in the catalog, or 0. */
static int point_verify(struct verifying *v, struct backup_entry e, int64_t previous_step)
{
    struct arena a = {0};
    struct kp_backup_point point;
    int64_t lacking = 0;
    int rc = backup_point_read(v->store, backup_key_of_point(e), &a, &point, &v->finding);
    if (rc == 0 && previous_step && point.previous_step > previous_step) {
        v->read->gaps++;
        v->read->missing_step = point.previous_step;
    }
    for (int32_t i = 0; rc == 0 && i < point.topics_n; i++)
        for (int32_t k = 0; k < point.topics[i].partitions_n; k++) {
            const struct kp_backup_point_partition *p = &point.topics[i].partitions[k];
            const struct covered *x = covered_of(v, p->stream);
            if (p->start_offset == p->copied_offset ||
                (x->from <= p->start_offset && x->to >= p->copied_offset))
                continue;
            if (++lacking > PARTITIONS_NAMED_MAX) continue;
            if (lacking == 1) strbuf_printf(&v->finding, "point %lld lacks records of", (long long)e.step);
            strbuf_printf(&v->finding, "%s %.*s-%d", lacking > 1 ? "," : "", (int)point.topics[i].name.n,
                          (const char *)point.topics[i].name.p, k);
        }
    if (lacking > PARTITIONS_NAMED_MAX)
        strbuf_printf(&v->finding, " and %lld more", (long long)lacking - PARTITIONS_NAMED_MAX);
    if (lacking) rc = ERR_FORMAT;
    arena_fini(&a);
    if (backup_error_is_damage(rc)) expiry_follow(v);
    if (e.step < v->first.step) return finding_drop(v);
    v->read->points++;
    return finding_note(v, rc);
}

int backup_verify(struct store *s, void (*report)(void *arg, const char *finding), void *arg,
                  struct backup_tally *read, struct strbuf *why)
{
    struct verifying v = {.store = s, .report = report, .arg = arg, .read = read};
    struct backup_catalog c = {0};
    int rc = backup_catalog_require(s, &c, &v.finding), at = 0;
    if (rc == 0) oldest_take(&v, &c);
    for (size_t i = 0; rc == 0 && i < c.points_n; i++) {
        for (; rc == 0 && at < c.indexes.n && c.indexes.v[at] <= c.points[i].step; at++) {
            const struct backup_catalog one = {.indexes = {.v = &c.indexes.v[at], .n = 1}};
            rc = finding_note(&v, backup_packs_visit(s, &one, 0, INT64_MAX, pack_verify, &v, &v.finding));
        }
        if (rc == 0) rc = point_verify(&v, c.points[i], i ? c.points[i - 1].step : 0);
    }
    if (rc) strbuf_add_slice(why, strbuf_slice(&v.finding));
    else if (v.findings)
        strbuf_printf(why,
                      "%s is damaged. Put back sound copies of its objects, or start a new backup in another "
                      "directory or prefix. Keep this one for the points and topics that are not named",
                      store_url(s));
    MAP_FOREACH(it, struct covered, x, &v.covered) free(x);
    map_fini(&v.covered);
    strbuf_fini(&v.bytes);
    strbuf_fini(&v.finding);
    oldest_fini(&v.oldest);
    backup_catalog_fini(&c);
    return rc ? rc : v.findings ? ERR_FORMAT : 0;
}

int backup_tail_check(struct store *s, const struct backup_catalog *c, struct strbuf *out, struct strbuf *why)
{
    struct store_listing packs = {0};
    int64_t step = c->points[c->points_n - 1].step;
    bool indexed = c->indexes.n && c->indexes.v[c->indexes.n - 1] > step;
    int rc =
        indexed || step == INT64_MAX ? 0 : store_list(s, backup_key_of_packs(step + 1).text, &packs, why);
    if (rc == 0 && (indexed || packs.n))
        strbuf_printf(
            out,
            "%s has data that is newer than its newest point (%lld), and that no point can restore: a "
            "run is under way or was interrupted, or a point was removed. Let that run finish, put "
            "back the removed objects, or run the backup again if its cluster still exists",
            store_url(s), (long long)step);
    store_listing_fini(&packs);
    return rc;
}

int backup_moment_check(const struct backup_plan *p, struct strbuf *out, struct strbuf *why)
{
    const struct backup_catalog *c = &p->catalog;
    if (!p->by_time)
        return p->step == c->points[c->points_n - 1].step ? backup_tail_check(p->store, c, out, why) : 0;
    if (p->later.previous_step > p->step)
        strbuf_printf(
            out,
            "point %lld is missing from %s, so the moment may have had topics, records, settings and "
            "positions that neither point %lld nor point %lld has",
            (long long)p->later.previous_step, store_url(p->store), (long long)p->step,
            (long long)p->last_step);
    return 0;
}
