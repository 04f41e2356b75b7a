/* Fetches a round's log ends, and now and then the log starts.
 *
 * Metadata leaves out the topics that a login may not describe. For a topic that is needed but not listed,
 * the error of ListOffsets tells whether it is hidden, deleted or new. */
#include "kp/list_offsets.h"
#include "monitor/watch_int.h"

#define REQUEST_PARTITIONS 5000
#define REQUEST_TOPICS 500
#define STARTS_NS (60 * (int64_t)1000000000)

enum ends_kind { ENDS_LATEST, ENDS_EARLIEST, ENDS_UNLISTED };

/* ---- responses ---- */
static void unlisted_take(struct watch *w, struct watched_topic *t, int16_t code)
{
    t->gone = code == KERR_UNKNOWN_TOPIC_OR_PARTITION || code == KERR_INVALID_TOPIC_EXCEPTION;
    t->gap = code == KERR_TOPIC_AUTHORIZATION_FAILED ? LAG_GAP_TOPIC_DENIED : LAG_GAP_PENDING;
    w->round.needs_metadata |= !t->gone && t->gap == LAG_GAP_PENDING;
}

static void partition_take(struct watch *w, struct watched_topic *t, enum ends_kind kind,
                           const struct kp_list_offsets_response_partition *x)
{
    if (x->partition_index < 0 || x->partition_index >= t->partitions_n) return;
    struct watched_partition *p = &t->partitions[x->partition_index];
    if (x->error_code == KERR_TOPIC_AUTHORIZATION_FAILED) t->gap = LAG_GAP_TOPIC_DENIED;
    if (x->error_code || x->offset < 0) return;

    if (kind == ENDS_EARLIEST) {
        p->start = x->offset;
        lag_store_log_start(w->store, w->cluster, t->name, x->partition_index, x->offset);
        return;
    }
    w->ends_new |= p->end < 0;
    if (p->start < 0 || p->start > x->offset) w->starts_due_ns = 0;
    p->end = x->offset;
    p->round = w->round.number;
    lag_store_log_end(w->store, w->cluster, t->name, x->partition_index, t->partitions_n, x->offset);
}

static void ends_take(struct watch *w, struct round_request *q)
{
    const struct kp_list_offsets_response *m = q->call.resp;
    for (int32_t i = 0; i < m->topics_n; i++) {
        struct watched_topic *t = watch_topic_find(w, m->topics[i].name);
        for (int32_t k = 0; t && k < m->topics[i].partitions_n; k++)
            if (q->kind != ENDS_UNLISTED)
                partition_take(w, t, (enum ends_kind)q->kind, &m->topics[i].partitions[k]);
            else if (!t->listed) unlisted_take(w, t, m->topics[i].partitions[k].error_code);
    }
}

/* ---- requests ---- */
static int32_t partitions_wanted(const struct watched_topic *t, enum ends_kind kind, int32_t leader)
{
    if (kind == ENDS_UNLISTED) return !t->listed;
    int32_t n = 0;
    for (int32_t i = 0; t->listed && i < t->partitions_n; i++) n += t->partitions[i].leader == leader;
    return n;
}

static void topic_add(struct round_request *q, const struct watched_topic *t, int32_t n)
{
    struct kp_list_offsets_request *m = q->body;
    struct kp_list_offsets_request_topic *to = &m->topics[m->topics_n++];
    to->name = arena_slice_dup(&q->arena, t->name); /* the topic may go meanwhile */
    to->partitions = arena_zalloc(&q->arena, (size_t)n, sizeof *to->partitions);
    for (int32_t i = 0; to->partitions_n < n; i++)
        if (!t->listed || t->partitions[i].leader == q->call.node)
            to->partitions[to->partitions_n++] =
                (struct kp_list_offsets_request_partition){.partition_index = i,
                                                           .current_leader_epoch = -1,
                                                           .timestamp = q->kind == ENDS_EARLIEST ? -2 : -1};
}

static void node_request(struct watch *w, int node, enum ends_kind kind)
{
    struct round_request *q = NULL;
    struct kp_list_offsets_request *m = NULL;
    int32_t partitions_n = 0;
    MAP_FOREACH(it, const struct watched_topic, t, &w->topics)
    {
        int32_t n = partitions_wanted(t, kind, round_node_id(w, node));
        if (!n) continue;
        if (!m || m->topics_n == REQUEST_TOPICS || partitions_n + n > REQUEST_PARTITIONS) {
            q = round_request(w, ROUND_ENDS, node, KP_API_LIST_OFFSETS, ends_take);
            q->kind = (int)kind;
            m = q->body;
            m->replica_id = -1;
            m->topics = arena_zalloc(&q->arena, min_size(w->topics.n, REQUEST_TOPICS), sizeof *m->topics);
            partitions_n = 0;
        }
        topic_add(q, t, n);
        partitions_n += n;
    }
}

void watch_ends_request(struct watch *w)
{
    MAP_FOREACH(it, const struct lag_expected, e, &w->store->clusters[w->cluster].expected[LAG_TOPIC])
    {
        if (e->name->n <= INT16_MAX) watch_topic_need(w, lag_name_slice(e->name));
    }
    MAP_FOREACH(it, struct watched_topic, t, &w->topics) t->gap = LAG_GAP_LEADER;

    int64_t now = os_mono_ns(w->shard->os);
    bool probed = false;
    /* A consumer resets within seconds of a loss, and only a fresh log start shows what it has skipped. */
    w->round.has_starts = now >= w->starts_due_ns || w->store->clusters[w->cluster].at_risk;
    if (w->round.has_starts && w->ready) w->starts_due_ns = now + STARTS_NS;
    for (int i = 0; i < w->round.nodes_n; i++) {
        if (round_node_id(w, i) < 0) continue;
        node_request(w, i, ENDS_LATEST);
        if (w->round.has_starts) node_request(w, i, ENDS_EARLIEST);
        if (!probed) node_request(w, i, ENDS_UNLISTED);
        probed = true;
    }
}

void watch_ends_finish(struct watch *w)
{
    watch_topics_drop_gone(w);
    MAP_FOREACH(it, const struct watched_topic, t, &w->topics)
    {
        for (int32_t i = 0; i < t->partitions_n; i++) {
            if (t->partitions[i].round == w->round.number) continue;
            lag_store_log_gap(w->store, w->cluster, t->name, i, t->partitions_n, t->gap);
            w->round.needs_metadata |= t->listed;
        }
    }
    MAP_FOREACH(it, struct lag_expected, e, &w->store->clusters[w->cluster].expected[LAG_TOPIC])
    {
        const struct watched_topic *t = watch_topic_find(w, lag_name_slice(e->name));
        e->gap = t && !t->listed ? t->gap : LAG_GAP_NONE;
    }
}
