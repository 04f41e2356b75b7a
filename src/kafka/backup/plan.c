#include "backup/plan_int.h"
#include "kp/batch.h"
#include "base/grow.h"
#include "state/state.h"

#include <stdlib.h>

#define UNWANTED_BYTES_MAX                                                                                   \
    (1 << 20) /* between two wanted chunks; more are not worth reading to save a request */

static bool part_eq(const void *value, const void *key)
{
    return ((const struct backup_part *)value)->stream == *(const int64_t *)key;
}

struct backup_part *backup_part_of(const struct backup_plan *p, int64_t stream)
{
    return map_get(&p->streams, hash_u64((uint64_t)stream), &stream, part_eq);
}

static int topic_order(const void *name, const void *topic)
{
    return slice_cmp(*(const struct slice *)name, ((const struct backup_topic *)topic)->stored->name);
}

struct backup_topic *backup_plan_topic(const struct backup_plan *p, struct slice name)
{
    return bsearch(&name, p->topics, (size_t)p->topics_n, sizeof *p->topics, topic_order);
}

struct backup_part *backup_plan_part(const struct backup_plan *p, const struct kp_backup_point_position *x)
{
    const struct backup_topic *t = backup_plan_topic(p, x->topic);
    return t && t->wanted && x->partition >= 0 && x->partition < t->parts_n ? &t->parts[x->partition] : NULL;
}

/* ---- the topics of a moment ---- */
/* Either may be NULL. The earlier one has what was deleted or compacted afterwards, and the later one
 * continues it. */
static void part_set(struct backup_part *part, const struct kp_backup_point_partition *before,
                     const struct kp_backup_point_partition *after)
{
    const struct kp_backup_point_partition *first = before ? before : after;
    bool continues =
        before && after && after->stream == before->stream && after->start_offset <= before->copied_offset;
    ASSERT(first);
    part->stream = first->stream;
    part->start = part->next = first->start_offset;
    part->certain_end = before ? before->end_offset : first->start_offset;
    part->end = continues ? max_i64(after->end_offset, before->end_offset) : first->end_offset;
    part->copied_end = continues ? after->copied_offset : first->copied_offset;
    part->indexed_end = part->start;
    part->is_new = !before;
    part->ends_early = before && !continues;
    part->oldest_ms = -1;
    part->uncut_end = part->end;
    part->has_holes = !before && part->start > 0;
    part->read_ms = continues ? after->read_ms : first->read_ms;
    part->own_offset = continues ? after->own_offset : first->own_offset;
    part->undone_from = INT64_MAX;
}

static bool is_compacted(const struct kp_backup_point_topic *t)
{
    return t && state_has_policy(t->settings, t->settings_n, "compact");
}

static void topic_add(struct backup_plan *p, const struct kp_backup_point_topic *before,
                      const struct kp_backup_point_topic *after)
{
    struct backup_topic *t = &p->topics[p->topics_n++];
    ASSERT(before || after);
    if (before && after && !uuid_eq(before->id, after->id)) after = NULL;
    int32_t before_n = before ? before->partitions_n : 0, after_n = after ? after->partitions_n : 0;
    t->stored = before ? before : after;
    t->compacted = is_compacted(before) || is_compacted(after);
    t->mirrored = after ? after->mirrored : t->stored->mirrored;
    t->parts_n = (int32_t)max_i64(before_n, after_n);
    t->parts = arena_zalloc(&p->arena, (size_t)t->parts_n, sizeof *t->parts);
    for (int32_t i = 0; i < t->parts_n; i++) {
        struct backup_part *part = &t->parts[i];
        *part =
            (struct backup_part){.topic = t, .index = i, .origin = after ? after->origin : t->stored->origin};
        part_set(part, i < before_n ? &before->partitions[i] : NULL,
                 i < after_n ? &after->partitions[i] : NULL);
        part->ends_early &= p->by_time;
        if (!backup_part_of(p, part->stream)) map_put(&p->streams, hash_u64((uint64_t)part->stream), part);
    }
}

static void topics_merge(struct backup_plan *p, const struct kp_backup_point *before,
                         const struct kp_backup_point *after)
{
    p->topics =
        arena_zalloc(&p->arena, (size_t)before->topics_n + (size_t)after->topics_n + 1, sizeof *p->topics);
    for (int32_t i = 0, k = 0; i < before->topics_n || k < after->topics_n;) {
        int order = i == before->topics_n  ? 1
                    : k == after->topics_n ? -1
                                           : slice_cmp(before->topics[i].name, after->topics[k].name);
        const struct kp_backup_point_topic *earlier = order <= 0 ? &before->topics[i++] : NULL;
        topic_add(p, earlier, order >= 0 ? &after->topics[k++] : NULL);
    }
}

/* Returns the number of points up to the moment. */
static size_t points_until(const struct backup_catalog *c, struct backup_moment m)
{
    size_t n = 0;
    while (n < c->points_n && (!m.step || c->points[n].step <= m.step) &&
           (!m.time_ms || c->points[n].time_ms <= m.time_ms))
        n++;
    return n;
}

int backup_plan_open(struct backup_plan *p, struct store *s, struct backup_moment moment, struct strbuf *why)
{
    const struct backup_catalog *c = &p->catalog;
    struct kp_backup_point before = {0}, after = {0};
    p->store = s;
    int rc = backup_catalog_require(s, &p->catalog, why);
    if (rc) return rc;
    size_t n = points_until(c, moment);
    if (moment.step && (!n || c->points[n - 1].step != moment.step)) {
        strbuf_printf(why, "%s has no point %lld; `moldau backup --list` shows its points", store_url(s),
                      (long long)moment.step);
        return ERR_NOENT;
    }
    p->by_time = moment.time_ms && n < c->points_n && (!n || c->points[n - 1].time_ms < moment.time_ms);
    if (n) rc = backup_point_read(s, backup_key_of_point(c->points[n - 1]), &p->arena, &before, why);
    if (rc == 0 && p->by_time)
        rc = backup_point_read(s, backup_key_of_point(c->points[n]), &p->arena, &after, why);
    if (rc) return rc;
    p->point = n ? before : after;
    p->later = after;
    if (!n) p->point.commits_n = 0;
    p->step = c->points[n ? n - 1 : 0].step;
    p->last_step = p->by_time ? c->points[n].step : p->step;
    p->time_ms = p->by_time ? moment.time_ms : p->point.time_ms;
    topics_merge(p, &before, &after);
    return 0;
}

void backup_plan_close(struct backup_plan *p)
{
    MAP_FOREACH(it, struct backup_part, part, &p->streams) free(part->dropped);
    map_fini(&p->streams);
    i64s_fini(&p->doubtful);
    backup_catalog_fini(&p->catalog);
    arena_fini(&p->arena);
}

/* ---- cutting ---- */
struct pass {
    struct backup_plan *plan;
    const struct backup_visitor *visitor;
    struct strbuf bytes;
    struct store_listing packs;
    bool visitor_failed;
};

static bool batch_take(struct slice *in, struct batch_head *h, struct slice *batch)
{
    if (batch_head_parse(*in, h)) return false;
    *batch = slice_of(in->p, (size_t)h->bytes);
    *in = slice_of(in->p + h->bytes, in->n - (size_t)h->bytes);
    return true;
}

/* Timestamps are not ordered, so the partition ends before its first batch that is too late. */
static int part_cut(struct pass *x, struct backup_part *part, const struct backup_pack *pack, int32_t i,
                    struct strbuf *why)
{
    struct batch_head h;
    struct slice batch;
    int rc = backup_chunks_read(x->plan->store, pack, i, i, &x->bytes, why);
    int64_t from = pack->chunks[i].from_offset;
    part->was_cut = false;
    for (struct slice in = strbuf_slice(&x->bytes); rc == 0 && batch_take(&in, &h, &batch);
         from = h.last_offset + 1) {
        bool late = h.max_time_ms > x->plan->time_ms;
        if (h.last_offset < part->certain_end || from >= part->uncut_end) continue;
        if (from >= part->end) {
            part->hides_older |= !late;
            continue;
        }
        part->has_holes |= backup_batch_has_holes(&h, max_i64(from, part->certain_end));
        if (late) part->end = min_i64(part->end, max_i64(h.base_offset, part->certain_end));
        part->was_cut = late;
    }
    return rc;
}

static int part_lacks(const struct backup_plan *p, const struct backup_part *part, int64_t from, int64_t to,
                      struct strbuf *why)
{
    struct slice name = part->topic->stored->name;
    strbuf_printf(why, "%s is damaged: no index has offsets %lld to %lld of %.*s-%d", store_url(p->store),
                  (long long)from, (long long)to - 1, (int)name.n, (const char *)name.p, part->index);
    return ERR_FORMAT;
}

static bool chunk_is_next(const struct backup_part *part, const struct kp_backup_index_chunk *c)
{
    return part && part->next < part->end && c->to_offset > part->next;
}

static int pack_survey(void *arg, const struct backup_pack *pack, struct strbuf *why)
{
    struct pass *x = arg;
    struct backup_plan *p = x->plan;
    struct backup_presence presence = {.chunks_n = pack->chunks_n};
    int rc = p->lists_packs ? backup_pack_presence(p->store, &x->packs, pack, &p->arena, &presence, why) : 0;
    for (int32_t i = 0; rc == 0 && i < pack->chunks_n; i++) {
        const struct kp_backup_index_chunk *c = &pack->chunks[i];
        struct backup_part *part = backup_part_of(p, c->stream);
        if (!part) continue;
        p->transactional |= c->events_n > 0;
        part->transactional |= c->events_n > 0;
        p->held_back |= c->events_n && part->ends_early && part->topic->wanted;
        if (c->from_offset <= part->indexed_end) part->indexed_end = max_i64(part->indexed_end, c->to_offset);
        if (c->from_offset >= part->end && c->from_offset < part->uncut_end) {
            part->hides_older |= c->max_time_ms <= p->time_ms;
            if (part->was_cut && !part->hides_older && part->topic->wanted)
                rc = part_cut(x, part, pack, i, why);
        }
        if (rc || !chunk_is_next(part, c)) continue;
        if (c->from_offset > part->next && part->topic->wanted)
            return part_lacks(p, part, part->next, min_i64(c->from_offset, part->end), why);
        bool seeks_holes = part->topic->wanted && part->topic->compacted && !part->has_holes;
        if (p->by_time && c->to_offset > part->certain_end && (c->max_time_ms > p->time_ms || seeks_holes))
            rc = part_cut(x, part, pack, i, why);
        if (part->next >= part->end) continue;
        if (!part->loss && i >= presence.chunks_n) part->loss = presence.loss;
        if (!part->bytes) part->oldest_ms = c->max_time_ms;
        part->newest_ms = max_i64(part->newest_ms, c->max_time_ms);
        part->batch_bytes = (int32_t)max_i64(part->batch_bytes, c->batch_bytes ? c->batch_bytes : c->bytes);
        part->bytes += c->bytes;
        part->next = c->to_offset;
    }
    return rc;
}

static int parts_check_covered(const struct backup_plan *p, struct strbuf *why)
{
    for (const struct backup_topic *t = p->topics; t < p->topics + p->topics_n; t++)
        for (const struct backup_part *part = t->parts; t->wanted && part < t->parts + t->parts_n; part++) {
            if (part->next < part->end) return part_lacks(p, part, part->next, part->end, why);
            if (part->indexed_end < part->copied_end)
                return part_lacks(p, part, part->indexed_end, part->copied_end, why);
        }
    return 0;
}

/* A transaction may also have read what another one wrote, which the restore aborts. */
static bool group_is_past_its_input(const struct backup_plan *p, const struct kp_backup_point_group *g)
{
    for (int32_t i = 0; i < g->positions_n; i++) {
        const struct backup_part *part = backup_plan_part(p, &g->positions[i]);
        if (part && g->positions[i].offset > min_i64(part->end, part->undone_from)) return true;
    }
    return false;
}

static void commits_apply(struct backup_plan *p)
{
    struct kp_backup_point_group *v = NULL;
    int n = 0, cap = 0;
    for (int32_t i = 0; i < p->point.commits_n; i++) {
        const struct kp_backup_point_commit *c = &p->point.commits[i];
        for (int32_t k = 0; !c->beyond_cut && k < c->groups_n; k++) {
            v = grown(v, n, &cap, sizeof *v);
            v[n] = c->groups[k];
            v[n++].unsettled = group_is_past_its_input(p, &c->groups[k]);
        }
    }
    state_groups_overlay(&p->point, v, n, &p->arena);
    free(v);
}

int backup_plan_make(struct backup_plan *p, struct strbuf *why)
{
    struct pass x = {.plan = p};
    int rc = p->lists_packs ? backup_packs_list(p->store, &x.packs, why) : 0;
    if (rc == 0) rc = backup_packs_visit(p->store, &p->catalog, 0, p->last_step, pack_survey, &x, why);
    store_listing_fini(&x.packs);
    strbuf_fini(&x.bytes);
    if (rc == 0) rc = parts_check_covered(p, why);
    MAP_FOREACH(it, struct backup_part, part, &p->streams) part->next = part->start;
    rc = rc == 0 && p->transactional ? backup_settle(p, why) : rc;
    if (rc == 0) commits_apply(p);
    p->damaged = backup_error_is_damage(rc);
    return rc;
}

/* ---- replaying ---- */
bool backup_batch_is_committed(const struct backup_part *part, const struct batch_head *h)
{
    return !(h->attributes & BATCH_CONTROL) && !backup_batch_is_dropped(part, h);
}

static void marker_make_abort(struct slice batch, const struct batch_head *h)
{
    struct record_iter records;
    struct record r;
    record_iter_init(&records, h, slice_of(batch.p + BATCH_HEAD_BYTES, batch.n - BATCH_HEAD_BYTES));
    if (batch_codec(h) != KP_CODEC_NONE || !record_next(&records, &r) || r.key.n < 4) return;
    store_be16((uint8_t *)(uintptr_t)r.key.p + 2, CONTROL_ABORT); /* the key is a version and the type */
    batch_set_crc((uint8_t *)(uintptr_t)batch.p, batch.n);
}

/* A checksum shows only that nobody has changed the chunk by accident. */
static bool chunk_is_sound(const struct kp_backup_index_chunk *c, struct slice in)
{
    struct batch_head h;
    struct slice batch;
    int64_t next = c->from_offset;
    for (bool first = true; batch_take(&in, &h, &batch); first = false) {
        if ((first ? h.last_offset : h.base_offset) < next || h.last_offset >= c->to_offset) return false;
        next = h.last_offset + 1;
    }
    return in.n == 0 && next == c->to_offset;
}

static int visitor_result(struct pass *x, int rc)
{
    x->visitor_failed = rc != 0;
    return rc;
}

static int chunk_replay(struct pass *x, const struct kp_backup_index_chunk *c, struct slice in,
                        struct strbuf *why)
{
    struct backup_part *part = backup_part_of(x->plan, c->stream);
    struct slice run = {0}, batch;
    struct batch_head h;
    if (!chunk_is_next(part, c) || !part->topic->wanted) return 0;
    if (c->from_offset > part->next)
        return part_lacks(x->plan, part, part->next, min_i64(c->from_offset, part->end), why);
    if (!chunk_is_sound(c, in)) {
        strbuf_printf(why, "%s is damaged: the batches at offset %lld of %.*s-%d do not match their index",
                      store_url(x->plan->store), (long long)c->from_offset, (int)part->topic->stored->name.n,
                      (const char *)part->topic->stored->name.p, part->index);
        return ERR_FORMAT;
    }
    while (batch_take(&in, &h, &batch) && h.base_offset < part->end) {
        if (h.last_offset < part->next) continue;
        if (h.attributes & BATCH_CONTROL && backup_batch_is_dropped(part, &h)) marker_make_abort(batch, &h);
        run = slice_of(run.p ? run.p : batch.p, run.n + batch.n);
    }
    part->next = c->to_offset;
    return run.n ? visitor_result(x, x->visitor->batches(x->visitor->arg, part, run, why)) : 0;
}

static int chunks_replay(struct pass *x, const struct backup_pack *pack, int32_t first, int32_t last,
                         struct strbuf *why)
{
    const struct backup_visitor *v = x->visitor;
    int rc = backup_chunks_read(x->plan->store, pack, first, last, &x->bytes, why);
    const char *at = x->bytes.s;
    for (int32_t i = first; rc == 0 && i <= last; at += pack->chunks[i++].bytes)
        rc = chunk_replay(x, &pack->chunks[i], slice_of(at, (size_t)pack->chunks[i].bytes), why);
    return rc == 0 && v->release ? visitor_result(x, v->release(v->arg, why)) : rc;
}

static int pack_replay(void *arg, const struct backup_pack *pack, struct strbuf *why)
{
    struct pass *x = arg;
    int32_t first = -1, last = -1;
    int64_t unwanted_bytes = 0;
    for (int32_t i = 0; i < pack->chunks_n; i++) {
        const struct kp_backup_index_chunk *c = &pack->chunks[i];
        const struct backup_part *part = backup_part_of(x->plan, c->stream);
        if (!chunk_is_next(part, c) || !part->topic->wanted || c->from_offset >= part->end) {
            unwanted_bytes += c->bytes;
            continue;
        }
        if (first >= 0 && unwanted_bytes > UNWANTED_BYTES_MAX) {
            int rc = chunks_replay(x, pack, first, last, why);
            if (rc) return rc;
            first = -1;
        }
        if (first < 0) first = i;
        last = i;
        unwanted_bytes = 0;
    }
    return first < 0 ? 0 : chunks_replay(x, pack, first, last, why);
}

int backup_plan_replay(struct backup_plan *p, const struct backup_visitor *v, struct strbuf *why)
{
    struct pass x = {.plan = p, .visitor = v};
    int rc = backup_packs_visit(p->store, &p->catalog, 0, p->last_step, pack_replay, &x, why);
    strbuf_fini(&x.bytes);
    if (rc == 0) rc = parts_check_covered(p, why);
    p->damaged = !x.visitor_failed && backup_error_is_damage(rc);
    return rc;
}
