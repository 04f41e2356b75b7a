/* The lanes of a scan, and where each begins and ends. */
#include "records/scan.h"

#define LATEST_UNCOMMITTED (-100) /* a time of our own, for the end beyond open transactions */

/* Returns NULL if the scan has no such partition. */
static struct scan_lane *scan_lane_of(const struct scan *s, struct slice topic, int32_t partition)
{
    for (size_t i = 0; i < s->topics_n; i++) {
        const struct scan_topic *t = &s->topics[i];
        if (partition >= 0 && partition < t->lanes_n && slice_eq_cstr(topic, t->name))
            return &t->lanes[partition];
    }
    return NULL;
}

/* ---- offsets ---- */
/* Sets `listed` in each lane's cursor. */
static void offsets_list(struct scan *s, int64_t time_ms)
{
    s->cursors.conf.read_committed = !s->uncommitted && time_ms != LATEST_UNCOMMITTED;
    for (size_t i = 0; i < s->lanes_n; i++)
        cursor_list(&s->lanes[i].cursor, time_ms == LATEST_UNCOMMITTED ? READER_LATEST : time_ms);
    int rc = cursors_finish(&s->cursors);
    ASSERT(rc == 0);
}

static void ranges_find(struct scan *s)
{
    struct scan_lane *end = s->lanes + s->lanes_n;
    offsets_list(s, READER_EARLIEST);
    for (struct scan_lane *l = s->lanes; l < end; l++) l->log_start = max_i64(l->cursor.listed, 0);
    /* In this order, records that arrive between the two requests are not taken for withheld ones. */
    offsets_list(s, LATEST_UNCOMMITTED);
    for (struct scan_lane *l = s->lanes; l < end; l++) l->log_end = l->cursor.listed;
    if (!s->uncommitted) offsets_list(s, READER_LATEST);
    for (struct scan_lane *l = s->lanes; l < end; l++) {
        if (l->cursor.listed >= 0) s->withheld += max_i64(l->log_end - l->cursor.listed, 0);
        l->log_end = max_i64(l->cursor.listed, l->log_start);
    }
    if (s->from == SCAN_TIME) offsets_list(s, s->position);
    for (struct scan_lane *l = s->lanes; l < end; l++) {
        int64_t first = s->from == SCAN_OFFSET ? s->position : s->from == SCAN_TIME ? l->cursor.listed : 0;
        if (s->from == SCAN_END || first < 0) first = l->log_end;
        l->first = l->problem ? -1 : min_i64(max_i64(first, l->log_start), l->log_end);
        l->end = l->problem ? -1 : l->log_end;
    }
}

/* ---- topics ---- */
static void lanes_add(struct scan *s, struct scan_topic *t, const struct kp_metadata_response_topic *m)
{
    t->id = m->topic_id;
    t->lanes = s->lanes + s->lanes_n;
    t->lanes_n = m->partitions_n;
    s->lanes_n += (size_t)m->partitions_n;
    for (int32_t i = 0; i < t->lanes_n; i++) {
        struct scan_lane *l = &t->lanes[i];
        *l = (struct scan_lane){.topic = t,
                                .partition = i,
                                .reached_ms = -1,
                                .ceiling_ms = INT64_MAX,
                                .cursor = {.topic = slice_cstr(t->name), .topic_id = t->id, .index = i}};
        cursors_add(&s->cursors, &l->cursor);
        if (s->partition >= 0 && i != s->partition) cursor_close(&l->cursor);
    }
}

static int lanes_find(struct scan *s, const struct kp_metadata_response *m, struct strbuf *why)
{
    size_t n = 0;
    int32_t widest = 0;
    for (int32_t i = 0; i < m->topics_n; i++) n += (size_t)m->topics[i].partitions_n;
    if (n > SCAN_LANES_MAX) {
        strbuf_printf(why, "at most %d partitions can be read at once", SCAN_LANES_MAX);
        return ERR_INVALID_REQUEST;
    }
    s->lanes = arena_zalloc(&s->arena, n + 1, sizeof *s->lanes);
    for (struct scan_topic *t = s->topics; t < s->topics + s->topics_n; t++) {
        const struct kp_metadata_response_topic *found;
        int rc = caller_topic_in(m, slice_cstr(t->name), &found, why);
        if (rc) return rc;
        if (!scan_lane_of(s, found->name, 0)) lanes_add(s, t, found); /* it may be named twice */
        widest = (int32_t)max_i64(widest, t->lanes_n);
    }
    if (s->partition < widest) return 0;
    strbuf_printf(why, "there is no partition %d; the last one is %d", s->partition, widest - 1);
    return ERR_INVALID_REQUEST;
}

int scan_open(struct scan *s, struct strbuf *why)
{
    struct kp_metadata_response m;
    arena_init(&s->arena);
    scan_cursors_init(s);
    struct slice *names = arena_zalloc(&s->arena, s->topics_n, sizeof *names);
    for (size_t i = 0; i < s->topics_n; i++) names[i] = slice_cstr(s->topics[i].name);
    int rc = caller_metadata(s->caller, names, (int32_t)s->topics_n, &m, why);
    if (rc == 0) rc = lanes_find(s, &m, why);
    if (rc) return rc;
    cursors_learn(&s->cursors, &m);
    ranges_find(s);
    return 0;
}

void scan_close(struct scan *s)
{
    if (s->cursors.conf.client) cursors_fini(&s->cursors);
    arena_fini(&s->arena);
}
