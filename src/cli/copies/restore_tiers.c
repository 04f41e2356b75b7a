/* A restore from the objects of tiered storage alone. Each manifest repeats its segment's metadata, and is
 * written last and deleted first, so the manifests are the catalog. They are turned into the topics of a
 * backup's plan.
 *
 * Where segments overlap, the leader epochs of the newest decide, so records that an unclean election
 * discarded stay discarded. */
#include "copies/restore.h"
#include "base/grow.h"
#include "base/text.h"
#include "kp/batch.h"
#include "kp/producer_snapshot.h"
#include "tiered/lineage.h"
#include "tiered/objects.h"

#include <stdio.h>
#include <stdlib.h>

#define PARTITIONS_MAX 100000
#define READ_BYTES ((size_t)16 << 20)
#define APPEND_BYTES ((size_t)2 << 20)
#define REPLICAS 3
#define SEGMENT_ADVICE "; to go on without that segment, move its manifest away and run this again"

struct segment {
    struct tiered_event event;
    const char *key;
};
struct partition {
    struct backup_part *part;
    struct tiered_piece *pieces;
    size_t pieces_n;
};
struct restore_tiers {
    struct store *store;
    struct arena *arena;
    struct segment *segments; /* by topic name, topic id and partition, and then the newest first */
    size_t segments_n, segments_cap;
    struct partition *partitions;
    size_t partitions_n, partitions_cap;
    struct strbuf warnings; /* a line for each */
    int64_t unreadable_n;   /* segments whose manifest was listed */
};

static PRINTF_LIKE(2, 3) void warn(struct restore_tiers *t, const char *fmt, ...)
{
    struct strbuf text = {0};
    va_list ap;
    va_start(ap, fmt);
    strbuf_vprintf(&text, fmt, ap);
    va_end(ap);
    strbuf_add_cstr(&t->warnings, "Warning: ");
    text_add_printable(&t->warnings, strbuf_slice(&text));
    strbuf_add_cstr(&t->warnings, ".\n");
    strbuf_fini(&text);
}

/* A damaged object costs only its own segment. Returns any other error. */
static int damage_skip(struct restore_tiers *t, int rc, struct strbuf *why)
{
    if (rc != ERR_NOENT && rc != ERR_FORMAT) return rc;
    warn(t, "%s", strbuf_cstr(why));
    t->unreadable_n++;
    strbuf_fini(why); /* opening the cluster overwrites it */
    return 0;
}

/* ---- the catalog ---- */
static void segment_add(struct restore_tiers *t, const char *key, const struct tiered_event *e)
{
    struct tiered_epoch *epochs = arena_zalloc(t->arena, (size_t)e->epochs_n, sizeof *epochs);
    memcpy(epochs, e->epochs, (size_t)e->epochs_n * sizeof *epochs);
    t->segments = grown_z(t->segments, t->segments_n, &t->segments_cap, sizeof *t->segments);
    struct segment *s = &t->segments[t->segments_n++];
    *s = (struct segment){*e, key};
    s->event.id.topic = arena_slice_dup(t->arena, e->id.topic);
    s->event.epochs = epochs;
}

/* *wanted is cleared if the segment's topic is not selected. */
static int manifest_add(struct restore_tiers *t, const struct store_listing *all, const char *key,
                        const struct selection *selection, bool *wanted, struct strbuf *why)
{
    struct tiered_manifest *m;
    int rc = tiered_manifest_get(t->store, key, &m, why);
    if (rc) return damage_skip(t, rc, why);
    const struct tiered_event *e = tiered_manifest_event(m);
    const struct store_entry *log =
        store_listing_find(all, arena_printf(t->arena, "%s" TIERED_SUFFIX_LOG, key));
    size_t had_n = t->segments_n;
    if (!e || e->id.partition >= PARTITIONS_MAX)
        warn(t, "%s" TIERED_SUFFIX_MANIFEST " does not describe its segment", key);
    else if (!selection_has(selection, e->id.topic)) *wanted = false;
    else if (!log || log->bytes < tiered_manifest_stored_bytes(m))
        warn(t, "%s" TIERED_SUFFIX_LOG " is %s", key, log ? "truncated" : "missing");
    else segment_add(t, key, e);
    t->unreadable_n += *wanted && t->segments_n == had_n;
    tiered_manifest_free(m);
    return 0;
}

static int segment_order(const void *a, const void *b)
{
    const struct tiered_event *x = &((const struct segment *)a)->event,
                              *y = &((const struct segment *)b)->event;
    int order = slice_cmp(x->id.topic, y->id.topic);
    if (!order) order = memcmp(&x->id.topic_id, &y->id.topic_id, sizeof x->id.topic_id);
    if (!order) order = x->id.partition - y->id.partition;
    return order ? order : tiered_is_newer(y, x) - tiered_is_newer(x, y);
}

static int catalog_read(struct restore_tiers *t, const struct selection *selection, struct strbuf *why)
{
    const size_t suffix_n = strlen(TIERED_SUFFIX_MANIFEST);
    struct store_listing all = {0};
    struct slice unwanted = {0}; /* a partition's folder */
    int rc = store_list(t->store, "", &all, why);
    for (size_t i = 0; i < all.n && rc == 0; i++) {
        const char *name = all.v[i].key, *slash = strrchr(name, '/');
        size_t n = strlen(name);
        bool wanted = true;
        if (!slash || n <= suffix_n || strcmp(name + n - suffix_n, TIERED_SUFFIX_MANIFEST) != 0) continue;
        if (slice_eq(unwanted, slice_of(name, (size_t)(slash - name)))) continue;
        rc = manifest_add(t, &all, arena_strndup(t->arena, name, n - suffix_n), selection, &wanted, why);
        if (!wanted) unwanted = slice_of(name, (size_t)(slash - name));
    }
    store_listing_fini(&all);
    if (t->segments_n) qsort(t->segments, t->segments_n, sizeof *t->segments, segment_order);
    return rc;
}

/* ---- the plan ---- */
static int indexes_get(struct restore_tiers *t, const struct segment *s, struct tiered_indexes *out,
                       struct strbuf *why)
{
    struct tiered_manifest *m = NULL;
    int rc = tiered_manifest_get(t->store, s->key, &m, why);
    if (rc == 0) rc = tiered_indexes_get(t->store, s->key, m, out, why);
    tiered_manifest_free(m);
    return rc;
}

static int history_get(struct restore_tiers *t, const struct segment *s, struct tiered_history *out,
                       struct strbuf *why)
{
    struct tiered_indexes indexes = {0};
    int rc = indexes_get(t, s, &indexes, why);
    if (rc == 0 && (rc = tiered_history_read(indexes.v[TIERED_INDEX_EPOCHS], &s->event, t->arena, out)) != 0)
        strbuf_printf(why, "the leader epochs in %s" TIERED_SUFFIX_INDEXES " are damaged", s->key);
    strbuf_fini(&indexes.bytes);
    return rc;
}

static void gap_warn(struct restore_tiers *t, const struct backup_part *part, int64_t start, int64_t end)
{
    if (start < end)
        warn(t, "%.*s-%d has a gap: no segment holds the offsets %lld to %lld",
             SLICE_ARGS(part->topic->stored->name), part->index, (long long)start, (long long)end - 1);
}

/* Two clusters upload one topic id if one mirrors the other. */
static void divergence_warn(struct restore_tiers *t, const struct backup_part *part,
                            const struct tiered_history *h, const struct segment *v, size_t n)
{
    int64_t first = INT64_MAX, last = -1;
    for (size_t i = 0; i < n; i++) {
        int64_t at = tiered_diverges_at(h, &v[i].event);
        if (at < 0) continue;
        first = min_i64(first, at);
        last = max_i64(last, v[i].event.end_offset);
    }
    if (last >= 0)
        warn(t,
             "%.*s-%d has a second history at the offsets %lld to %lld, from an unclean election or from "
             "another "
             "cluster that shares this store; only the one with the highest leader epoch is restored",
             SLICE_ARGS(part->topic->stored->name), part->index, (long long)first, (long long)last);
}

static int partition_plan(struct restore_tiers *t, struct backup_part *part, const struct segment *v,
                          size_t n, struct strbuf *why)
{
    struct partition p = {part, arena_zalloc(t->arena, n, sizeof *p.pieces), 0};
    struct tiered_history history = {0};
    int64_t end = v->event.end_offset + 1;
    int rc = 0;
    size_t tried = 0;
    while (tried < n && rc == 0 && !history.n)
        rc = damage_skip(t, history_get(t, &v[tried++], &history, why), why);
    if (rc) return rc;
    if (history.n) divergence_warn(t, part, &history, v + tried, n - tried);
    for (size_t i = 0; i < n; i++) p.pieces[i].segment = &v[i].event;
    if (history.n) p.pieces_n = tiered_pieces_choose(&history, p.pieces, n);
    for (const struct tiered_piece *x = p.pieces; x < p.pieces + p.pieces_n; x++) {
        if (x == p.pieces) part->start = part->next = x->start;
        else gap_warn(t, part, part->end, x->start);
        if (x == p.pieces) part->oldest_ms = x->segment->max_time_ms;
        part->end = x->end;
        part->bytes += x->segment->bytes;
    }
    gap_warn(t, part, part->end, end);
    t->partitions = grown_z(t->partitions, t->partitions_n, &t->partitions_cap, sizeof p);
    t->partitions[t->partitions_n++] = p;
    return 0;
}

static struct kp_backup_point_topic *topic_describe(struct restore_tiers *t, const struct tiered_event *e)
{
    struct kp_backup_point_topic *stored = arena_zalloc(t->arena, 1, sizeof *stored);
    *stored = (struct kp_backup_point_topic){.name = e->id.topic,
                                             .id = e->id.topic_id,
                                             .replication_factor = REPLICAS,
                                             .settings_n = 1,
                                             .settings = arena_alloc(t->arena, sizeof *stored->settings)};
    /* The store does not know the topic's retention, and the default might delete all that was restored. */
    *stored->settings = (struct kp_backup_point_setting){slice_cstr("retention.ms"), slice_cstr("-1"), false};
    return stored;
}

/* v has the segments of one topic id. */
static int topic_plan(struct restore_tiers *t, struct backup_topic *topic, const struct segment *v, size_t n,
                      struct strbuf *why)
{
    topic->stored = topic_describe(t, &v->event);
    topic->parts_n = v[n - 1].event.id.partition + 1;
    topic->parts = arena_zalloc(t->arena, (size_t)topic->parts_n, sizeof *topic->parts);
    for (int32_t i = 0; i < topic->parts_n; i++)
        topic->parts[i] = (struct backup_part){.topic = topic, .index = i, .oldest_ms = -1};
    int rc = 0;
    for (size_t i = 0, k = 0; i < n && rc == 0; i = k) {
        while (k < n && v[k].event.id.partition == v[i].event.id.partition) k++;
        rc = partition_plan(t, &topic->parts[v[i].event.id.partition], v + i, k - i, why);
    }
    return rc;
}

/* v has the segments of one name. If the topic was created again, the id with the latest upload is chosen.
 * That is not the id of the destination, which may have been uploading to this store since an earlier run. */
static int name_plan(struct restore_tiers *t, struct backup_topic *topic, const struct segment *v, size_t n,
                     struct strbuf *why)
{
    const struct restore_topic *to = topic->arg;
    size_t first = 0, sources_n = 0;
    for (size_t i = 0; i < n; i++) {
        if (uuid_eq(v[i].event.id.topic_id, to->id)) continue;
        if (sources_n++ == 0 || v[i].event.time_ms > v[first].event.time_ms) first = i;
    }
    struct uuid id = v[first].event.id.topic_id;
    size_t end = first;
    while (first > 0 && uuid_eq(v[first - 1].event.id.topic_id, id)) first--;
    while (end < n && uuid_eq(v[end].event.id.topic_id, id)) end++;
    if (end - first < sources_n)
        warn(t,
             "an earlier topic named %.*s has %s, which will not be restored unless the URL names its folder",
             SLICE_ARGS(v->event.id.topic),
             text_of_count((int64_t)(sources_n - (end - first)), "segment").text);
    return topic_plan(t, topic, v + first, end - first, why);
}

/* Returns the first segment after `at` whose topic has another name. */
static size_t name_end(const struct restore_tiers *t, size_t at)
{
    struct slice name = t->segments[at].event.id.topic;
    while (at < t->segments_n && slice_eq(t->segments[at].event.id.topic, name)) at++;
    return at;
}

int restore_tiers_open(struct restore *r, struct store *store, const struct selection *selection)
{
    struct restore_tiers *t = r->tiers = arena_zalloc(&r->arena, 1, sizeof *t);
    struct strbuf *why = &r->admin->why;
    *t = (struct restore_tiers){.store = store, .arena = &r->arena};
    int rc = catalog_read(t, selection, why);
    const struct segment *v = t->segments;
    size_t n = t->segments_n, names = 0;
    for (size_t i = 0; i < n; i = name_end(t, i)) names++;
    r->plan.topics = arena_zalloc(t->arena, names, sizeof *r->plan.topics);
    for (size_t i = 0; i < n; i = name_end(t, i))
        r->plan.topics[r->plan.topics_n++].stored = topic_describe(t, &v[i].event);
    if (rc || names) return rc;
    fputs(strbuf_cstr(&t->warnings), stdout);
    strbuf_printf(why, "%s has no readable segment%s", store_url(store),
                  selection->topics ? " of such a topic" : "");
    return ERR_NOENT;
}

int restore_tiers_plan(struct restore *r)
{
    struct restore_tiers *t = r->tiers;
    struct backup_topic *topic = r->plan.topics;
    int rc = 0;
    for (size_t i = 0, end; i < t->segments_n && rc == 0; i = end, topic++) {
        struct restore_topic *to = topic->arg;
        end = name_end(t, i);
        rc = name_plan(t, topic, t->segments + i, end - i, &r->admin->why);
        to->ranges = arena_zalloc(t->arena, (size_t)topic->parts_n, sizeof *to->ranges);
    }
    strbuf_add_cstr(&t->warnings, "The store does not know where a log started: records that delete-records "
                                  "removed come back if their segment is still there.\n");
    return rc;
}

const char *restore_tiers_warnings(const struct restore_tiers *t)
{
    return strbuf_cstr(&t->warnings);
}

int restore_tiers_check_whole(const struct restore_tiers *t, struct strbuf *why)
{
    if (!t->unreadable_n) return 0;
    strbuf_reset(why);
    strbuf_printf(why,
                  "the restore is incomplete, because %s in %s cannot be read. Put back the objects that the "
                  "plan names, and restore into new topics; or move their manifests away to accept the loss",
                  text_of_count(t->unreadable_n, "segment").text, store_url(t->store));
    return ERR_FORMAT;
}

void restore_tiers_close(struct restore_tiers *t)
{
    if (!t) return;
    free(t->segments);
    free(t->partitions);
    strbuf_fini(&t->warnings);
}

/* ---- the batches ---- */
struct replay {
    const struct backup_visitor *visitor;
    struct backup_part *part;
    const struct tiered_piece *piece;
    int64_t position; /* in the segment */
    size_t needed;    /* by the batch at that position, if it is known */
};

/* Visits the piece's whole batches in a range of its segment. Returns ERR_FORMAT without a sentence for a
 * damaged one. */
static int range_replay(struct replay *x, struct slice range, struct strbuf *why)
{
    const struct backup_visitor *v = x->visitor;
    struct slice run = slice_of(range.p, 0);
    struct batch_head h = {.bytes = 0};
    int rc = 0, parsed = 0;
    while (rc == 0 && x->part->next < x->piece->end && (parsed = batch_head_parse(range, &h)) == 0) {
        if (!batch_crc_ok(range.p, h.bytes)) return ERR_FORMAT;
        bool wanted = h.last_offset >= x->part->next && h.base_offset < x->piece->end;
        if (run.n && (!wanted || run.n + (size_t)h.bytes > APPEND_BYTES)) {
            rc = v->batches(v->arg, x->part, run, why);
            run.n = 0;
        }
        if (wanted) run = slice_of(run.n ? run.p : range.p, run.n + (size_t)h.bytes);
        x->part->next = max_i64(x->part->next, min_i64(h.last_offset + 1, x->piece->end));
        x->position += h.bytes;
        range = slice_of(range.p + h.bytes, range.n - (size_t)h.bytes);
    }
    x->needed = range.n < BATCH_HEAD_BYTES ? range.n + !!range.n : (size_t)h.bytes;
    if (rc == 0 && run.n) rc = v->batches(v->arg, x->part, run, why);
    if (rc == 0) rc = v->release(v->arg, why);
    return rc == 0 && parsed == ERR_FORMAT ? ERR_FORMAT : rc;
}

static int piece_replay(struct restore_tiers *t, struct replay *x, struct strbuf *range, struct strbuf *why)
{
    const char *key = CONTAINER_OF(x->piece->segment, struct segment, event)->key;
    struct tiered_manifest *m = NULL;
    int rc = tiered_manifest_get(t->store, key, &m, why);
    x->part->next = max_i64(x->part->next, x->piece->start);
    while (rc == 0 && x->part->next < x->piece->end && x->position < tiered_manifest_log_bytes(m)) {
        size_t left = (size_t)(tiered_manifest_log_bytes(m) - x->position);
        rc = x->needed > left ? ERR_FORMAT
                              : tiered_log_get(t->store, key, m, x->position,
                                               min_size(left, max_size(x->needed, READ_BYTES)), range, why);
        if (rc == 0) rc = range_replay(x, strbuf_slice(range), why);
    }
    if (rc == ERR_FORMAT && !why->n)
        strbuf_printf(why, "%s" TIERED_SUFFIX_LOG " is damaged at byte %lld", key, (long long)x->position);
    if (rc == ERR_FORMAT) strbuf_add_cstr(why, SEGMENT_ADVICE);
    tiered_manifest_free(m);
    return rc;
}

static void abort_add(const struct kp_producer_snapshot_entry *e, int64_t offset, int32_t leader_epoch,
                      struct kp_writer *out)
{
    struct batch_builder b;
    batch_builder_init(&b);
    b.base_offset = offset;
    b.leader_epoch = leader_epoch;
    batch_add_marker(&b, e->timestamp, e->producer_id, e->epoch, false, 0);
    int rc = batch_finish(&b, out);
    ASSERT(rc == 0); /* small, and not compressed */
    batch_builder_fini(&b);
}

/* Aborts the transactions that are open where a gap begins. Their markers may have been in it, and then the
 * next marker of each producer would decide about them. */
static int gap_replay(struct restore_tiers *t, const struct replay *x, struct strbuf *why)
{
    const struct tiered_piece *before = x->piece - 1;
    const struct segment *s = CONTAINER_OF(before->segment, struct segment, event);
    struct tiered_indexes indexes = {0};
    struct kp_producer_snapshot open = {0};
    struct kp_writer markers = {0};
    int rc = indexes_get(t, s, &indexes, why);
    struct kp_reader in = kp_reader_of(indexes.v[TIERED_INDEX_PRODUCERS]);
    if (rc == 0 && indexes.v[TIERED_INDEX_PRODUCERS].n &&
        (kp_read_i16(&in) != 1 || kp_producer_snapshot_read(&in, t->arena, 1, &open))) {
        strbuf_printf(why, "the producers in %s" TIERED_SUFFIX_INDEXES " are damaged", s->key);
        rc = ERR_FORMAT;
    }
    if (backup_error_is_damage(rc)) strbuf_add_cstr(why, SEGMENT_ADVICE);
    int64_t offset = before->end;
    for (int32_t i = 0; rc == 0 && i < open.producer_entries_n && offset < x->piece->start; i++)
        if (open.producer_entries[i].current_txn_first_offset >= 0 && offset++ >= x->part->next)
            abort_add(&open.producer_entries[i], offset - 1, s->event.epochs[s->event.epochs_n - 1].epoch,
                      &markers);
    struct slice batches = kp_writer_slice(&markers);
    if (batches.n) rc = x->visitor->batches(x->visitor->arg, x->part, batches, why);
    if (rc == 0) rc = x->visitor->release(x->visitor->arg, why);
    kp_writer_fini(&markers);
    strbuf_fini(&indexes.bytes);
    return rc;
}

int restore_tiers_replay(struct restore_tiers *t, const struct backup_visitor *v, struct strbuf *why)
{
    struct strbuf range = {0};
    int rc = 0;
    for (const struct partition *p = t->partitions; p < t->partitions + t->partitions_n; p++)
        for (size_t i = 0; i < p->pieces_n && rc == 0; i++) {
            struct replay x = {.visitor = v, .part = p->part, .piece = &p->pieces[i]};
            if (i && p->part->next < x.piece->start) rc = gap_replay(t, &x, why);
            if (rc == 0 && p->part->next < x.piece->end) rc = piece_replay(t, &x, &range, why);
        }
    strbuf_fini(&range);
    return rc;
}
