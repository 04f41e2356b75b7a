#include "groups/group_pace.h"
#include "groups/share_state.h"
#include "groups/streams_state.h"
#include "monitor/tail.h"
#include "os/blocking.h"

#include <stdlib.h>

/* ---- share groups ---- */

/* Describes a group of any type. */
static int pace_describe(struct admin *a, struct slice id, struct group_pace *p)
{
    int rc = streams_or_group_describe(a, id, &p->group);
    p->share = rc == ERR_GROUP_ID_NOT_FOUND;
    if (!p->share) return rc;
    struct slice why = arena_slice_dup(&a->c.arena, strbuf_slice(&a->why));
    rc = share_state_get(a, id, &p->group);
    bool missing = rc == ERR_GROUP_ID_NOT_FOUND || rc == ERR_UNSUPPORTED_VERSION;
    return missing ? admin_fail_code(a, KERR_GROUP_ID_NOT_FOUND, why) : rc;
}

/* Reads the lags after the log ends, so that records arriving in between do not count as finished. */
static int share_positions(struct admin *a, const struct group_state *g, struct pace_look *l)
{
    struct group_offsets lags;
    int rc = share_starts_get(a, g, &lags);
    for (int32_t i = 0; rc == 0 && i < l->at.n; i++) {
        const struct group_offset *o = group_offset_find(&lags, l->at.v[i].tp);
        if (o && o->answer >= 0) l->at.v[i].committed = max_i64(l->at.v[i].committed, l->end[i] - o->answer);
    }
    return rc;
}

/* ---- one look ---- */
/* What members have counts, too, where nothing is committed yet. */
static int look(struct admin *a, const struct group_pace *p, struct slice topic, struct pace_look *out)
{
    const struct group_state *g = &p->group;
    struct group_offsets committed;
    out->ms = os_now_mono_ms();
    int rc =
        p->share ? share_starts_get(a, g, &committed) : group_committed(a, g->id, g->coordinator, &committed);
    if (rc) return rc;
    /* Only the sorted offsets can be searched, and two members may name a partition during a rebalance. */
    const struct group_offsets sorted = committed;
    struct topic_part twice;
    for (int32_t i = 0; !p->share && i < g->members_n; i++)
        for (int32_t k = 0; k < g->members[i].parts_n; k++)
            if (!group_offset_find(&sorted, g->members[i].parts[k]))
                group_offset_add(a, &committed, g->members[i].parts[k]);
    group_offsets_merge(&committed, &twice);
    if (committed.n) qsort(committed.v, (size_t)committed.n, sizeof *committed.v, topic_part_cmp);
    out->at = (struct group_offsets){0};
    for (int32_t i = 0; i < committed.n; i++)
        if (!topic.p || slice_eq(topic, committed.v[i].tp.topic))
            *group_offset_add(a, &out->at, committed.v[i].tp) = committed.v[i];
    out->start = arena_alloc(&a->c.arena, (size_t)out->at.n * sizeof(int64_t));
    out->end = arena_alloc(&a->c.arena, (size_t)out->at.n * sizeof(int64_t));
    rc = offsets_of_partitions(a, &out->at, TIME_EARLIEST);
    for (int32_t i = 0; rc == 0 && i < out->at.n; i++)
        out->start[i] = out->at.v[i].error ? -1 : out->at.v[i].answer;
    if (rc == 0) rc = offsets_of_partitions(a, &out->at, TIME_LATEST);
    for (int32_t i = 0; rc == 0 && i < out->at.n; i++)
        out->end[i] = out->at.v[i].error ? -1 : out->at.v[i].answer;
    return rc == 0 && p->share ? share_positions(a, g, out) : rc;
}
static const struct group_member *owner(const struct group_state *g, struct topic_part tp)
{
    for (int32_t i = 0; i < g->members_n; i++)
        for (int32_t k = 0; k < g->members[i].parts_n; k++)
            if (topic_part_cmp(&g->members[i].parts[k], &tp) == 0) return &g->members[i];
    return NULL;
}

/* ---- markers of transactions in front of a log end are no lag ---- */
#define FETCH_BYTES 16384

static int32_t leader_of(const struct kp_metadata_response *m, struct topic_part tp)
{
    for (int32_t i = 0; i < m->topics_n; i++)
        for (int32_t k = 0; slice_eq(m->topics[i].name, tp.topic) && k < m->topics[i].partitions_n; k++)
            if (m->topics[i].partitions[k].partition_index == tp.part)
                return m->topics[i].partitions[k].leader_id;
    return -1;
}
/* Who may not read the records is told the difference of the offsets. */
static bool only_markers(struct admin *a, int32_t leader, const struct pace_partition *x)
{
    struct reader r;
    reader_init(&r, a->c.client,
                (struct reader_conf){
                    .node = leader, .partition_bytes_max = FETCH_BYTES, .timeout_ms = a->c.timeout_ms});
    struct reader_partition *p = reader_add(&r, x->tp.topic, x->tp.part, x->committed);
    reader_fetch(&r, NULL);
    reader_wait(&r);
    struct tail t = tail_of(p);
    reader_fini(&r);
    return t.time_ms < 0 && t.markers_end >= x->end;
}
static bool may_be_markers(const struct pace_partition *x)
{
    return x->committed >= 0 && x->end > x->committed && x->end - x->committed <= TAIL_MARKERS_MAX;
}
static void leave_out_markers(struct admin *a, struct group_pace *g)
{
    struct kp_metadata_response m;
    struct strbuf why = {0};
    struct slice *names = arena_zalloc(&a->c.arena, (size_t)g->n + 1, sizeof *names);
    int32_t n = 0;
    for (int32_t i = 0; i < g->n; i++)
        if (may_be_markers(&g->v[i]) && (!n || !slice_eq(names[n - 1], g->v[i].tp.topic)))
            names[n++] = g->v[i].tp.topic;
    bool well = n && caller_metadata(&a->c, names, n, &m, &why) == 0;
    for (int32_t i = 0; well && i < g->n; i++) {
        struct pace_partition *x = &g->v[i];
        int32_t leader = may_be_markers(x) ? leader_of(&m, x->tp) : -1;
        if (leader >= 0 && only_markers(a, leader, x)) x->end = x->committed;
    }
    strbuf_fini(&why);
}

int group_pace_begin(struct admin *a, struct slice group, struct slice topic, struct group_pace *out)
{
    *out = (struct group_pace){0};
    int rc = pace_describe(a, group, out);
    return rc ? rc : look(a, out, topic, &out->first);
}
static void looks_compare(struct admin *a, struct group_pace *out, struct pace_look second)
{
    const struct pace_look *first = &out->first;
    out->seconds = (double)max_i64(second.ms - first->ms, 1) / 1000;
    out->v = arena_zalloc(&a->c.arena, (size_t)second.at.n + 1, sizeof *out->v);
    for (int32_t i = 0; i < second.at.n; i++) {
        const struct group_offset *now = &second.at.v[i], *was = group_offset_find(&first->at, now->tp);
        int64_t end_before = was ? first->end[was - first->at.v] : -1;
        struct pace_partition *p = &out->v[out->n++];
        *p = (struct pace_partition){.tp = now->tp,
                                     .start = second.start[i],
                                     .end = second.end[i],
                                     .committed = now->committed,
                                     .member = owner(&out->group, now->tp)};
        if (p->end >= 0 && end_before >= 0) p->arrived = max_i64(p->end - end_before, 0);
        if (was && was->committed >= 0 && p->committed >= 0)
            p->done = max_i64(p->committed - was->committed, 0);
        out->arrived += p->arrived;
        out->done += p->done;
    }
    if (!out->share) leave_out_markers(a, out);
    for (int32_t i = 0; i < out->n; i++)
        if (out->v[i].committed >= 0) out->lag += max_i64(out->v[i].end - out->v[i].committed, 0);
    for (int32_t i = 0; i < out->group.members_n; i++) out->busy += out->group.members[i].parts_n > 0;
}
int group_pace_end(struct admin *a, struct slice group, struct slice topic, struct group_pace *out)
{
    struct pace_look second;
    int rc = pace_describe(a, group, out);
    if (rc == 0) rc = look(a, out, topic, &second);
    if (rc == 0) looks_compare(a, out, second);
    return rc;
}
int group_pace_sample(struct admin *a, struct slice group, struct group_pace *out)
{
    int rc = group_pace_begin(a, group, (struct slice){0}, out);
    if (rc == 0) looks_compare(a, out, out->first);
    return rc;
}
