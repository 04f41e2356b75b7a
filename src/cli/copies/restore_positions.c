/* moldau restore --group: puts a group back to its positions at a point, in topics that the cluster still
 * has. Unlike a whole restore, it replaces the present ones. */
#include "copies/pull.h"
#include "copies/restore.h"
#include "kp/describe_mirrors.h"
#include "output/table.h"

#include <stdio.h>
#include <stdlib.h>

/* Returns zeros if the topic is not known to be a copy. */
static struct kp_describe_mirrors_response_origin origin_of(struct restore *r, const struct restore_topic *t)
{
    struct kp_describe_mirrors_response resp;
    int rc = cluster_call(r->admin, CALLER_ANY_NODE, KP_API_DESCRIBE_MIRRORS, -1,
                          &(struct kp_describe_mirrors_request){.with_origins = true}, &resp);
    strbuf_reset(&r->admin->why);
    for (int32_t i = 0; rc == 0 && i < resp.origins_n; i++)
        if (slice_eq(resp.origins[i].name, t->name)) return resp.origins[i];
    return (struct kp_describe_mirrors_response_origin){0};
}

/* ---- the records that a topic shares with the backup ----
 * A log can lose its tail without a new leader epoch (mark.h). So the last batch that both should have is
 * compared, and if it differs, a binary search finds the first that does. */
struct probe {
    int64_t low, high; /* the offsets that are in doubt */
    int64_t offset;    /* the one that is being compared */
    int64_t shared;    /* the log is known to be the same below it */
    bool lost;         /* some batch differs */
    bool is_marker;
    struct mark mark; /* of the backup's batch */
};

static int probe_mark_cb(void *arg, struct backup_part *from, struct slice batches, struct strbuf *why)
{
    struct cursor *part = (struct cursor *)arg + from->index;
    struct probe *p = part->arg;
    struct batch_head h;
    (void)why;
    if (batch_head_parse(batches, &h)) return 0;
    p->mark = mark_of_copied_batch(&h);
    p->is_marker = h.attributes & BATCH_CONTROL;
    if (h.base_offset < p->high) cursor_compare(part, &p->mark);
    from->next = from->end;
    return 0;
}

static enum mark_result probe_compare_cb(const struct mark *m, const uint8_t *batch,
                                         const struct batch_head *h)
{
    struct mark stored = *m;
    (void)batch;
    /* A restore can turn a commit marker into an abort marker. */
    if (CONTAINER_OF(m, struct probe, mark)->is_marker && h->attributes & BATCH_CONTROL &&
        h->max_time_ms == m->time_ms)
        stored.crc = h->crc;
    return mark_compare_batch(&stored, h);
}

/* Compares one batch of each partition that is in doubt. */
static int probes_step(struct restore *r, struct restore_topic *t, struct pull *pull, bool *done)
{
    *done = true;
    for (size_t i = 0; i < pull->parts_n; i++) {
        struct probe *p = pull->parts[i].arg;
        p->mark.result = MARK_UNKNOWN;
        if (p->low >= p->high) continue;
        p->offset = p->lost ? p->low + (p->high - p->low) / 2 : p->high - 1;
        t->from->parts[i].next = p->offset;
        *done = false;
    }
    if (*done) return 0;

    int rc = backup_plan_replay(&r->plan, &(struct backup_visitor){probe_mark_cb, NULL, pull->parts},
                                &r->admin->why);
    if (rc == 0) rc = cursors_finish(&pull->set);
    for (size_t i = 0; rc == 0 && i < pull->parts_n; i++) {
        struct probe *p = pull->parts[i].arg;
        if (p->low >= p->high) continue;
        /* A mark that is due ends beyond the topic, although its batch begins within it. */
        p->lost |= p->mark.result == MARK_LOST || p->mark.result == MARK_DUE;
        if (!p->lost && p->mark.result != MARK_SAME)
            restore_warn(
                r,
                "%.*s-%zu cannot be compared with the backup at offset %lld, as happens after compaction. "
                "If it has lost records since the backup, the group may skip those that took their place",
                SLICE_ARGS(t->name), i, (long long)p->offset);
        if (!p->lost) p->low = p->high;
        else if (p->mark.result == MARK_SAME) p->low = p->shared = p->mark.offset + 1;
        else p->high = p->offset;
    }
    return rc;
}

static int ranges_verify(struct restore *r, struct restore_topic *t, struct pull *pull)
{
    struct probe *probes = arena_zalloc(&r->arena, pull->parts_n, sizeof *probes);
    for (const struct restore_topic *x = r->topics; x < r->topics + r->topics_n; x++)
        for (int32_t i = 0; i < x->from->parts_n; i++) x->from->parts[i].next = x->from->parts[i].end;

    /* Usually the point's own checksum settles it, and no pack is read. */
    for (size_t i = 0; i < pull->parts_n; i++) {
        const struct restore_range range = t->ranges[i];
        const struct backup_part *from = &t->from->parts[i];
        struct probe *p = pull->parts[i].arg = &probes[i];
        *p = (struct probe){max_i64(range.start, from->start), min_i64(range.end, from->end),
                            .shared = range.start};
        p->lost = p->low >= p->high && range.end < from->end; /* and nothing is left to compare */
        if (p->low >= p->high || i >= (size_t)t->from->stored->partitions_n) continue;
        const struct kp_backup_point_partition *stored = &t->from->stored->partitions[i];
        p->mark = (struct mark){.offset = stored->copied_offset - 1, .epoch = -1, .crc = stored->last_crc};
        if (stored->copied_offset <= range.end) cursor_compare(&pull->parts[i], &p->mark);
    }
    int rc = cursors_finish(&pull->set);
    for (size_t i = 0; i < pull->parts_n; i++)
        if (probes[i].mark.result == MARK_SAME) probes[i].low = probes[i].high;

    for (bool done = false; rc == 0 && !done;) rc = probes_step(r, t, pull, &done);
    for (size_t i = 0; i < pull->parts_n; i++)
        if (probes[i].lost) t->ranges[i].end = min_i64(t->ranges[i].end, probes[i].shared);
    return rc;
}

/* Finds the offsets at which a topic has the backup's records. A log that was truncated, or copied from an
 * earlier state, has others from a new leader epoch on. epoch_max is the last that it can share. */
static int ranges_find(struct restore *r, struct restore_topic *t, int32_t epoch_max)
{
    size_t n = (size_t)t->from->parts_n;
    struct cursor *parts = arena_zalloc(&r->arena, n, sizeof *parts);
    struct pull pull = {.admin = r->admin, .parts = parts, .parts_n = n};
    t->ranges = arena_zalloc(&r->arena, n, sizeof *t->ranges);
    for (int32_t i = 0; i < t->from->parts_n; i++)
        parts[i] =
            (struct cursor){.topic = t->name, .topic_id = t->id, .index = i, .compare = probe_compare_cb};
    pull_open(&pull);
    const struct kp_backup_point_partition *stored = t->from->stored->partitions;
    size_t stored_n = min_size(n, (size_t)t->from->stored->partitions_n);
    for (size_t i = 0; i < stored_n; i++)
        if (stored[i].last_epoch >= 0)
            cursor_ask_epoch(&parts[i], (int32_t)min_i64(stored[i].last_epoch, epoch_max));

    int rc = cursors_finish(&pull.set);
    if (rc == 0) rc = pull_list(&pull, READER_EARLIEST);
    for (size_t i = 0; i < n; i++) t->ranges[i].start = parts[i].listed;
    if (rc == 0) rc = pull_list(&pull, READER_LATEST);
    for (size_t i = 0; i < n; i++) {
        t->ranges[i].end = parts[i].listed < 0 ? INT64_MAX : parts[i].listed;
        if (i < stored_n && mark_epoch_is_lost((int32_t)min_i64(stored[i].last_epoch, epoch_max),
                                               stored[i].copied_offset, parts[i].epoch_end))
            t->ranges[i].end = min_i64(t->ranges[i].end, parts[i].epoch_end.offset);
    }
    if (rc == 0) rc = ranges_verify(r, t, &pull);
    pull_close(&pull);
    return rc;
}

/* ---- positions ---- */
/* The n positions are in one topic. Offsets mean the same there, and in a copy that has kept them. */
static int positions_fit(struct restore *r, struct kp_backup_point_position *v, int32_t n)
{
    struct restore_topic *t = restore_topic_named(r, v->topic);
    const struct kp_describe_mirrors_response_origin origin = origin_of(r, t);
    struct uuid id = t->from->stored->id;
    bool has_id = uuid_eq(t->id, id), is_source = has_id && r->has_source_id;
    bool is_copy = has_id ? !uuid_is_zero(id) : origin.name.n && uuid_eq(origin.source_topic_id, id);
    if (t->existing_partitions < t->from->parts_n || !(is_source || is_copy))
        return cluster_refused(r->admin, KERR_UNKNOWN_TOPIC_ID, slice_cstr("leave it out with --exclude"),
                               "%.*s is missing, or is not the topic of the backup", SLICE_ARGS(t->name));

    int rc = ranges_find(r, t, !is_source && origin.own_epoch > 0 ? origin.own_epoch - 1 : INT32_MAX);
    for (struct kp_backup_point_position *p = v; rc == 0 && p < v + n; p++) {
        struct commit_route route = restore_route(r, t, t->ranges[p->partition]);
        int64_t stored = p->offset, backup_end = t->from->parts[p->partition].end;
        route.end = min_i64(route.end, backup_end); /* later records have not been compared */
        commit_move(&route, &r->arena, &p->offset, &p->metadata);
        if (p->offset < stored && stored > backup_end)
            restore_warn(r, "the backup of %.*s-%d ends before offset %lld, so the group goes to %lld",
                         SLICE_ARGS(p->topic), p->partition, (long long)stored, (long long)p->offset);
        else if (p->offset != stored)
            restore_warn(r, "%.*s-%d no longer has offset %lld of the backup, so the group goes to %lld",
                         SLICE_ARGS(p->topic), p->partition, (long long)stored, (long long)p->offset);
    }
    return rc;
}

/* Returns -1 if the cluster has none. */
static int64_t present_offset(const struct restore *r, struct slice group,
                              const struct kp_backup_point_position *p)
{
    const struct kp_backup_point_group *g = state_group(&r->present, group);
    p = g ? bsearch(p, g->positions, (size_t)g->positions_n, sizeof *p, state_position_order) : NULL;
    return p ? p->offset : -1;
}

static void plan_print(struct restore *r, const struct kp_backup_point_group *g)
{
    struct table table = TABLE("TOPIC", "PARTITION", "CURRENT-OFFSET", "NEW-OFFSET");
    printf("The positions of group %.*s at point %lld of %s.\n\n", SLICE_ARGS(g->name),
           (long long)r->plan.step, text_of_time(r->plan.point.time_ms).text);
    for (const struct kp_backup_point_position *p = g->positions; p < g->positions + g->positions_n; p++) {
        int64_t present = present_offset(r, g->name, p);
        table_cell(&table, "%.*s", SLICE_ARGS(p->topic));
        table_cell(&table, "%d", p->partition);
        table_cell(&table, "%s", present < 0 ? "-" : arena_printf(&r->arena, "%lld", (long long)present));
        table_cell(&table, "%lld", (long long)p->offset);
    }
    table_print(&table);
    for (int32_t i = 0; i < r->plan.point.warnings_n; i++)
        restore_warn(r, "at that point, %.*s", SLICE_ARGS(r->plan.point.warnings[i]));
    if (r->plan.point.time_ms > r->plan.time_ms)
        restore_warn(r, "no point is that old, so the group may be further than it was then");
    const struct kp_backup_point_group *present = state_group(&r->present, g->name);
    for (int32_t i = 0; present && i < present->positions_n; i++)
        if (!bsearch(&present->positions[i], g->positions, (size_t)g->positions_n, sizeof *g->positions,
                     state_position_order))
            restore_warn(r, "the group had no position in %.*s-%d, and keeps its present one",
                         SLICE_ARGS(present->positions[i].topic), present->positions[i].partition);
    restore_warnings_print(r);
}

int restore_positions(struct restore *r, struct slice group, bool executes)
{
    const struct kp_backup_point_group *stored = state_group(&r->plan.point, group);
    int32_t n = stored ? stored->positions_n : 0;
    struct kp_backup_point_group g = {.name = group,
                                      .share = stored && stored->share,
                                      .positions = arena_zalloc(&r->arena, (size_t)n, sizeof *g.positions)};
    for (int32_t i = 0; i < n; i++) {
        struct kp_backup_point_position p = stored->positions[i];
        if (backup_plan_part(&r->plan, &p)) g.positions[g.positions_n++] = p;
    }
    if (!g.positions_n)
        return cluster_refused(r->admin, KERR_GROUP_ID_NOT_FOUND, slice_cstr("try another --point"),
                               "point %lld has no positions of group %.*s in these topics",
                               (long long)r->plan.step, SLICE_ARGS(group));
    int rc = 0;
    r->present.topics = arena_zalloc(&r->arena, (size_t)r->topics_n, sizeof *r->present.topics);
    for (; r->present.topics_n < r->topics_n; r->present.topics_n++)
        r->present.topics[r->present.topics_n].name = r->topics[r->present.topics_n].name;
    for (int32_t first = 0, i = 1; rc == 0 && i <= g.positions_n; i++) {
        if (i < g.positions_n && slice_eq(g.positions[i].topic, g.positions[first].topic)) continue;
        rc = positions_fit(r, &g.positions[first], i - first);
        first = i;
    }
    if (rc == 0) rc = state_check_positions(r->admin, &g);
    if (rc == 0) rc = state_read_groups(r->admin, &r->present, &r->arena);
    if (rc == 0) plan_print(r, &g);
    return rc == 0 && executes ? state_write_group(r->admin, &g) : rc;
}
