/* Invariants
 * 1. A want is in want_map and in `order`. A topic is kept while it has a want.
 * 2. A want's part is in the subset of the partition's shard, and is listed there once the want has changed.
 * 3. These functions run only while all subsets are at home. */
#include "fetch/set.h"
#include "fetch/subset.h"
#include "base/hash.h"

#include <stdlib.h>

/* ---- topics ---- */
struct topic_key {
    bool by_id;
    struct slice name;
    struct uuid id;
};

static bool topic_eq(const void *v, const void *k)
{
    const struct fetch_topic *t = v;
    const struct topic_key *key = k;
    return key->by_id ? uuid_eq(t->id, key->id) : slice_eq(t->name, key->name);
}

static uint64_t topic_hash(const struct fetch_set *s, struct slice name, struct uuid id)
{
    return s->by_id ? hash_bytes(s->seed, id.b, sizeof id.b) : hash_bytes(s->seed, name.p, name.n);
}

static struct fetch_topic *topic_find(const struct fetch_set *s, struct slice name, struct uuid id)
{
    return map_get(&s->topic_map, topic_hash(s, name, id), &(struct topic_key){s->by_id, name, id}, topic_eq);
}

/* Returns NULL if q names no partition. */
static struct fetch_topic *topic_add(struct fetch_set *s, const struct kp_fetch_request_topic *q)
{
    if (q->partitions_n <= 0) return NULL;
    struct fetch_topic *t = topic_find(s, q->topic, q->topic_id);
    if (t) return t;
    t = xcalloc(1, sizeof *t);
    t->id = q->topic_id;
    t->counted = s->responses_n;
    t->hash = topic_hash(s, q->topic, q->topic_id);
    if (!s->by_id) t->name = slice_own(q->topic);
    list_push_back(&s->topics, &t->link);
    map_put(&s->topic_map, t->hash, t);
    return t;
}

static void topic_free(struct fetch_topic *t)
{
    slice_drop(&t->name);
    free(t);
}

/* ---- wants ---- */
struct want_key {
    const struct fetch_topic *topic;
    int32_t index;
};

static bool want_eq(const void *v, const void *k)
{
    const struct fetch_want *w = v;
    const struct want_key *key = k;
    return w->topic == key->topic && w->index == key->index;
}

static uint64_t want_hash(const struct fetch_topic *t, int32_t index)
{
    return hash_u64(t->hash + (uint32_t)index);
}

static struct fetch_want *want_at(struct list *l)
{
    return LIST_ENTRY(l, struct fetch_want, in_order);
}

static struct fetch_want *want_find(const struct fetch_set *s, const struct fetch_topic *t, int32_t index)
{
    return t ? map_get(&s->want_map, want_hash(t, index), &(struct want_key){t, index}, want_eq) : NULL;
}

void fetch_set_move_last(struct fetch_set *s, struct fetch_want *w)
{
    list_remove(&w->in_order);
    list_push_back(&s->order, &w->in_order);
    w->rank = s->next_rank++;
}

static struct fetch_want *want_add(struct fetch_set *s, struct fetch_topic *t, int32_t index)
{
    struct fetch_want *w = want_find(s, t, index);
    if (w) return w;
    w = xmalloc(sizeof *w);
    *w = (struct fetch_want){.topic = t, .index = index, .told_high_watermark = -1, .told_log_start = -1};
    list_init(&w->in_order);
    fetch_set_move_last(s, w);
    map_put(&s->want_map, want_hash(t, index), w);
    t->wants_n++;
    s->name_bytes += (int64_t)t->name.n;
    return w;
}

static void want_update(struct fetch_want *w, const struct kp_fetch_request_partition *q)
{
    bool same = w->leader_epoch == q->current_leader_epoch && w->last_epoch == q->last_fetched_epoch &&
                w->follower_start == q->log_start_offset;
    if (w->part && !same) fetch_part_invalidate(w->part);
    if (w->part && w->offset != q->fetch_offset) fetch_part_list(w->part);
    w->offset = q->fetch_offset;
    w->max_bytes = q->partition_max_bytes;
    w->leader_epoch = q->current_leader_epoch;
    w->last_epoch = q->last_fetched_epoch;
    w->follower_start = q->log_start_offset;
}

static void want_detach(struct fetch_set *s, struct fetch_want *w)
{
    if (!w->part) return;
    fetch_part_drop(w->part);
    w->part = NULL;
    w->topic->parts_n--;
    s->parts_n--;
}

static void want_remove(struct fetch_set *s, struct fetch_want *w)
{
    struct fetch_topic *t = w->topic;
    want_detach(s, w);
    map_del(&s->want_map, want_hash(t, w->index), &(struct want_key){t, w->index}, want_eq);
    list_remove(&w->in_order);
    free(w);
    s->name_bytes -= (int64_t)t->name.n;
    if (--t->wants_n) return;
    map_del(&s->topic_map, t->hash, &(struct topic_key){s->by_id, t->name, t->id}, topic_eq);
    list_remove(&t->link);
    topic_free(t);
}

/* ---- the set ---- */
void fetch_set_init(struct fetch_set *s, struct broker *b, bool by_id)
{
    *s = (struct fetch_set){.by_id = by_id, .seed = prng_next(&b->prng), .subsets_n = b->shard->n};
    s->subsets = xcalloc((size_t)s->subsets_n, sizeof(struct fetch_subset *));
    list_init(&s->topics);
    list_init(&s->order);
}

void fetch_set_suspend(struct fetch_set *s, struct shard *here)
{
    LIST_FOREACH(l, &s->order) want_detach(s, want_at(l));
    for (int i = 0; i < s->subsets_n; i++) {
        if (s->subsets[i]) fetch_subset_free(s->subsets[i], here);
        s->subsets[i] = NULL;
    }
}

void fetch_set_fini(struct fetch_set *s, struct shard *here)
{
    fetch_set_suspend(s, here);
    LIST_FOREACH(l, &s->order) free(want_at(l));
    LIST_FOREACH(l, &s->topics) topic_free(LIST_ENTRY(l, struct fetch_topic, link));
    map_fini(&s->want_map);
    map_fini(&s->topic_map);
    free(s->subsets);
}

/* Clients repeat their last request, perhaps rotated. So a partition is usually the one that followed its
 * predecessor then, and needs no lookup. */
void fetch_set_replace(struct fetch_set *s, const struct kp_fetch_request *in)
{
    uint64_t first_rank = s->next_rank;
    struct list *guess = s->order.next;
    for (int32_t i = 0; i < in->topics_n; i++) {
        struct fetch_topic *t = topic_add(s, &in->topics[i]);
        for (int32_t k = 0; t && k < in->topics[i].partitions_n; k++) {
            const struct kp_fetch_request_partition *q = &in->topics[i].partitions[k];
            bool guessed = guess != &s->order && want_eq(want_at(guess), &(struct want_key){t, q->partition});
            struct fetch_want *w = guessed ? want_at(guess) : want_add(s, t, q->partition);
            want_update(w, q);
            if (w->rank >= first_rank) continue;
            guess = w->in_order.next;
            fetch_set_move_last(s, w);
        }
    }
    LIST_FOREACH(l, &s->order)
    {
        if (want_at(l)->rank >= first_rank) break;
        want_remove(s, want_at(l));
    }
}

bool fetch_set_amend(struct fetch_set *s, const struct kp_fetch_request *in, int size_max)
{
    for (int32_t i = 0; i < in->topics_n; i++) {
        struct fetch_topic *t = topic_add(s, &in->topics[i]);
        for (int32_t k = 0; t && k < in->topics[i].partitions_n; k++) {
            const struct kp_fetch_request_partition *q = &in->topics[i].partitions[k];
            struct fetch_want *w = want_add(s, t, q->partition);
            if (fetch_set_size(s) > size_max) {
                want_remove(s, w);
                return false;
            }
            want_update(w, q);
        }
    }
    for (int32_t i = 0; i < in->forgotten_topics_data_n; i++) {
        const struct kp_fetch_request_forgotten_topic *q = &in->forgotten_topics_data[i];
        struct fetch_topic *t = topic_find(s, q->topic, q->topic_id);
        for (int32_t k = 0; t && k < q->partitions_n; k++) {
            struct fetch_want *w = want_find(s, t, q->partitions[k]);
            if (!w) continue;
            if (t->wants_n == 1) t = NULL; /* it goes with its last want */
            want_remove(s, w);
        }
    }
    return true;
}

bool fetch_set_has(const struct fetch_set *s, const struct image_topic *t, int32_t index)
{
    return want_find(s, topic_find(s, slice_cstr(t->name), t->id), index) != NULL;
}

/* ---- which partitions exist, and where ---- */
/* Returns true if some of its parts may no longer be valid. */
static bool topic_resolve(struct fetch_topic *t, struct req *r, bool by_id, const struct fetch_access *access)
{
    const struct image *image = &req_broker(r)->image;
    const struct image_topic *found = by_id ? image_topic_by_id(image, t->id) : image_topic(image, t->name);
    bool may = (!found && by_id) || !access->may_read ||
               access->may_read(r, found ? slice_cstr(found->name) : t->name);
    t->image = found;
    t->err = !may    ? ERR_TOPIC_AUTHORIZATION_FAILED
             : found ? 0
             : by_id ? ERR_UNKNOWN_TOPIC_ID
                     : ERR_UNKNOWN_TOPIC_OR_PARTITION;
    if (!may || !found) return t->parts_n > 0;
    bool changed = !uuid_eq(t->id, found->id) || t->partitions_n > found->parts_n;
    t->id = found->id;
    t->partitions_n = found->parts_n;
    return changed && t->parts_n > 0;
}

static void want_resolve(struct fetch_set *s, struct fetch_want *w, struct req *r,
                         const struct fetch_access *access)
{
    struct fetch_topic *t = w->topic;
    int injected = r->intercept
                       ? access->injected_error(r, t->image ? slice_cstr(t->image->name) : t->name, w->index)
                       : 0;
    w->err = injected ? -1000 - injected : t->err;
    if (!w->err && (w->index < 0 || w->index >= t->partitions_n)) w->err = ERR_UNKNOWN_TOPIC_OR_PARTITION;
    if (w->err) return;
    int shard = broker_part_shard(req_broker(r), t->id, w->index);
    if (!s->subsets[shard]) s->subsets[shard] = fetch_subset_new(shard);
    w->part = fetch_part_new(s->subsets[shard], w);
    t->parts_n++;
    s->parts_n++;
}

void fetch_set_resolve(struct fetch_set *s, struct req *r, const struct fetch_access *access)
{
    bool outdated = r->intercept != NULL;
    const struct broker *b = req_broker(r);
    bool known =
        !outdated && !access->may_read && s->resolved_by == b && s->topics_version == b->topics_version;
    s->resolved_by = access->may_read ? NULL : b;
    s->topics_version = b->topics_version;
    for (struct list *l = s->topics.next; !known && l != &s->topics; l = l->next)
        outdated |= topic_resolve(LIST_ENTRY(l, struct fetch_topic, link), r, s->by_id, access);
    if (outdated) fetch_set_suspend(s, r->net->shard);
    /* An incremental request adds its wants at the end. */
    struct list *l = &s->order;
    for (int missing = fetch_set_size(s) - s->parts_n; missing > 0; missing -= !want_at(l)->part) l = l->prev;
    for (; l != &s->order; l = l->next) {
        if (want_at(l)->part) continue;
        if (known) topic_resolve(want_at(l)->topic, r, s->by_id, access);
        want_resolve(s, want_at(l), r, access);
    }
}

void fetch_set_sweep(struct fetch_set *s)
{
    for (int i = 0; i < s->subsets_n; i++)
        if (s->subsets[i]) fetch_subset_unlist(s->subsets[i]); /* listed in order, they need no sorting */
    LIST_FOREACH(l, &s->order)
    {
        if (want_at(l)->part) fetch_part_invalidate(want_at(l)->part);
    }
}
