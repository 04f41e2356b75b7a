/* Invariants
 * 1. While the epoch is positive, the broker has exactly the parts that are `sent`, and has last told each
 *    one's high_watermark and log_start_offset.
 * 2. A part that is changed or dropped is in the list `touched`. Only session_compose frees parts. */
#include "client/session.h"
#include "base/hash.h"

#include <stdlib.h>

struct part_key {
    struct uuid topic_id;
    int32_t index;
};

struct session_part {
    struct part_key key;
    struct list in_order, in_touched, in_awaited;
    struct kp_fetch_request_partition asked;
    int64_t high_watermark, log_start_offset; /* -1: not told, or an error was */
    int64_t purge_point;                      /* as last told */
    bool leader_damaged;
    void *arg;
    bool sent, changed, dropped;
};

static uint64_t key_hash(struct part_key k)
{
    return hash_bytes((uint64_t)k.index, k.topic_id.b, sizeof k.topic_id.b);
}

static bool key_eq(const void *value, const void *key)
{
    const struct part_key *a = &((const struct session_part *)value)->key, *b = key;
    return a->index == b->index && uuid_eq(a->topic_id, b->topic_id);
}

static struct session_part *part_find(const struct client_session *s, struct uuid topic_id, int32_t index)
{
    const struct part_key k = {topic_id, index};
    return map_get(&s->parts, key_hash(k), &k, key_eq);
}

static void part_touch(struct client_session *s, struct session_part *x, bool dropped)
{
    x->dropped = dropped;
    if (!list_linked(&x->in_touched)) list_push_back(&s->touched, &x->in_touched);
    list_remove(&x->in_awaited);
    if (!dropped) list_push_back(&s->awaited, &x->in_awaited);
}

void session_init(struct client_session *s)
{
    *s = (struct client_session){0};
    list_init(&s->order);
    list_init(&s->touched);
    list_init(&s->awaited);
}

void session_fini(struct client_session *s)
{
    MAP_FOREACH(it, struct session_part, x, &s->parts) free(x);
    map_fini(&s->parts);
}

void session_want(struct client_session *s, struct uuid topic_id, const struct kp_fetch_request_partition *q,
                  void *arg)
{
    struct session_part *x = part_find(s, topic_id, q->partition);
    if (!x) {
        x = xmalloc(sizeof *x);
        *x = (struct session_part){.key = {topic_id, q->partition}, .high_watermark = -1, .changed = true};
        list_init(&x->in_touched);
        list_init(&x->in_awaited);
        list_push_back(&s->order, &x->in_order);
        map_put(&s->parts, key_hash(x->key), x);
    }
    x->changed |= q->fetch_offset != x->asked.fetch_offset ||
                  q->current_leader_epoch != x->asked.current_leader_epoch ||
                  q->last_fetched_epoch != x->asked.last_fetched_epoch ||
                  q->log_start_offset != x->asked.log_start_offset ||
                  q->partition_max_bytes != x->asked.partition_max_bytes;
    x->asked = *q;
    x->arg = arg;
    part_touch(s, x, false);
}

void session_drop(struct client_session *s, struct uuid topic_id, int32_t index)
{
    struct session_part *x = part_find(s, topic_id, index);
    if (x) part_touch(s, x, true);
}

void session_drop_others(struct client_session *s)
{
    LIST_FOREACH(l, &s->order)
    {
        struct session_part *x = LIST_ENTRY(l, struct session_part, in_order);
        if (!list_linked(&x->in_touched)) part_touch(s, x, true);
    }
}

/* ---- requests ---- */
static void request_name(struct kp_fetch_request *q, struct kp_fetch_request_partition *slot,
                         struct session_part *x)
{
    if (!q->topics_n || !uuid_eq(q->topics[q->topics_n - 1].topic_id, x->key.topic_id))
        q->topics[q->topics_n++] = (struct kp_fetch_request_topic){KP_EMPTY, x->key.topic_id, slot, 0};
    q->topics[q->topics_n - 1].partitions_n++;
    *slot = x->asked;
    x->sent = true;
    x->changed = false;
}

static void request_forget(struct kp_fetch_request *q, int32_t *slot, const struct session_part *x)
{
    struct kp_fetch_request_forgotten_topic *topics = q->forgotten_topics_data;
    int32_t *n = &q->forgotten_topics_data_n;
    if (!*n || !uuid_eq(topics[*n - 1].topic_id, x->key.topic_id))
        topics[(*n)++] = (struct kp_fetch_request_forgotten_topic){KP_EMPTY, x->key.topic_id, slot, 0};
    topics[*n - 1].partitions_n++;
    *slot = x->key.index;
}

bool session_compose(struct client_session *s, struct arena *a, struct kp_fetch_request *q)
{
    bool full = s->epoch == 0;
    size_t touched_n = 0;
    LIST_FOREACH(l, &s->touched) touched_n++;
    size_t named_max = full ? s->parts.n : touched_n;
    struct kp_fetch_request_partition *named = arena_alloc(a, named_max * sizeof *named);
    int32_t *forgotten = arena_alloc(a, touched_n * sizeof *forgotten);
    q->topics = arena_alloc(a, named_max * sizeof *q->topics);
    q->forgotten_topics_data = arena_alloc(a, touched_n * sizeof *q->forgotten_topics_data);
    q->session_id = s->id;
    q->session_epoch = s->epoch;

    LIST_FOREACH(l, &s->touched)
    {
        struct session_part *x = LIST_ENTRY(l, struct session_part, in_touched);
        list_remove(l);
        if (x->dropped) {
            if (x->sent && !full) request_forget(q, forgotten++, x);
            list_remove(&x->in_order);
            free(map_del(&s->parts, key_hash(x->key), &x->key, key_eq));
        } else if (x->changed && !full) request_name(q, named++, x);
    }
    for (struct list *l = s->order.next; full && l != &s->order; l = l->next)
        request_name(q, named++, LIST_ENTRY(l, struct session_part, in_order));
    if (!s->parts.n) session_reset(s);
    return s->parts.n > 0;
}

/* ---- responses ---- */
static void part_receive(struct client_session *s, struct session_part *x,
                         const struct kp_fetch_response_partition_data *d, session_result_cb *result)
{
    bool news = d->error_code || d->records.s.n || d->diverging_epoch.epoch >= 0 ||
                d->high_watermark != x->high_watermark || d->log_start_offset != x->log_start_offset ||
                d->leader_damaged != x->leader_damaged;
    bool awaited = list_linked(&x->in_awaited);
    list_remove(&x->in_awaited);
    x->high_watermark = d->error_code ? -1 : d->high_watermark;
    x->log_start_offset = d->log_start_offset;
    x->purge_point = d->purge_point;
    x->leader_damaged = d->leader_damaged;
    if (d->records.s.n) { /* KIP-74 */
        list_remove(&x->in_order);
        list_push_back(&s->order, &x->in_order);
    }
    if (!x->dropped && (news || awaited)) result(x->arg, &x->asked, d);
}

static void omitted_receive(struct client_session *s, session_result_cb *result)
{
    for (struct list *l; (l = list_pop_front(&s->awaited)) != NULL;) {
        struct session_part *x = LIST_ENTRY(l, struct session_part, in_awaited);
        struct kp_fetch_response_partition_data same;
        kp_fetch_response_partition_data_init(&same);
        same.partition_index = x->key.index;
        same.high_watermark = x->high_watermark;
        same.log_start_offset = x->log_start_offset;
        same.purge_point = x->purge_point;
        x->leader_damaged = false; /* a leader never omits a damaged partition */
        if (x->high_watermark >= 0) result(x->arg, &x->asked, &same);
    }
}

void session_receive(struct client_session *s, const struct kp_fetch_response *r, session_result_cb *result)
{
    bool full = s->epoch == 0, emptied = r->throttle_time_ms > 0 && !r->responses_n;
    size_t told_n = 0;
    if (r->error_code == KERR_FETCH_SESSION_ID_NOT_FOUND) s->id = 0;
    if (r->error_code) {
        session_reset(s);
        return;
    }

    for (int32_t i = 0; i < r->responses_n; i++)
        for (int32_t k = 0; k < r->responses[i].partitions_n; k++) {
            const struct kp_fetch_response_partition_data *d = &r->responses[i].partitions[k];
            struct session_part *x = part_find(s, r->responses[i].topic_id, d->partition_index);
            told_n += x != NULL;
            if (x) part_receive(s, x, d, result);
        }
    bool continues = full ? r->session_id && told_n == s->parts.n : r->session_id == s->id;
    if (continues && !full && !emptied) omitted_receive(s, result);
    s->id = r->session_id;
    s->epoch = continues ? s->epoch % INT32_MAX + 1 : 0;
}

void session_reset(struct client_session *s)
{
    s->epoch = 0;
}

bool session_is_lost(int16_t error)
{
    return error == KERR_FETCH_SESSION_ID_NOT_FOUND || error == KERR_INVALID_FETCH_SESSION_EPOCH;
}
