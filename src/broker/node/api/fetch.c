/* Fetch: reads from the partitions' shards, long poll, sessions (KIP-227).
 *
 *   READING: the subsets that are outdated --enough---> answer
 *     ^  ^                                \--not yet--> WAITING: all subsets are armed
 *     |  +-- one has read by itself, or the connection is gone --+
 *     +----- a sweep <-- OVERDUE <-- time is up -----------------+
 *
 * A sweep reads every partition, changed or not. That notices what depends on time alone: a leader that is
 * cut off, and a lagging replica that the high watermark no longer waits for.
 *
 * Ranges that are not in the page cache are read once on the pool before the answer goes home, and so are the
 * index pages that lead to them.
 *
 * Invariants
 * 1. While a subset is away, the home shard changes neither it nor the set (subset.h).
 * 2. The answer is built when all subsets are at home.
 * 3. File ranges are referenced on the partition's shard and given back there after the reply has left. Small
 *    ones are copied there instead.
 * 4. Nothing of a fetch points into the request's frame, which is gone once it is decoded: a fetch may wait
 *    for long. */
#include "fetch/fetch.h"
#include "metrics/traffic.h"
#include "api/handlers.h"
#include "api/inject.h"
#include "api/led_by.h"
#include "kp/batch_head.h"
#include "kp/fetch.h"
#include "replica/nodes.h"

#include <stdio.h>
#include <stdlib.h>

#define WAIT_MS_MAX 3600000
#define LEADERS_TOLD 16 /* from this version on */
#define REPLY_BYTES_MAX ((int64_t)INT32_MAX - 65536)
#define REPLY_PART_BYTES 192 /* at most of what a reply says of a partition, but for records and names */

#define SWEEP_NS 5000000000ll
#define COUNTED_TOPICS_MAX 32 /* a follower with more updates their metrics only at a sweep */
#define SHORTENED_BATCHES_MAX 256
#define EXPRESS_ABOVE_BYTES (1 << 20) /* a smaller response sets no room aside for small writes */

static void read_all(struct fetch *f, const struct fetch_subset *fresh);

struct release {
    struct os_msg msg;
    struct release *next;
    int shard_id, n;
    struct log_seg *segs[];
};
static void on_release(struct os_msg *m, void *owner)
{
    (void)owner;
    struct release *rel = CONTAINER_OF(m, struct release, msg);
    for (int i = 0; i < rel->n; i++) log_seg_put(rel->segs[i]);
    free(rel);
}

/* Takes the records out of a subset. Their segments stay referenced until give_back. */
static void subset_clear(struct fetch *f, struct fetch_subset *fs)
{
    struct release *rel = NULL;
    if (fs->found.files_n) {
        rel = xmalloc(sizeof *rel + (size_t)fs->found.files_n * sizeof rel->segs[0]);
        *rel = (struct release){.msg.run = on_release, .next = f->releases, .shard_id = fs->shard_id};
        f->releases = rel;
    }
    for (int i = 0; fs->found.bytes && i < fs->parts_n; i++) {
        struct fetch_part *x = fs->parts[i];
        if (x->range.seg) rel->segs[rel->n++] = x->range.seg;
        x->range = (struct log_range){0};
        aborted_txns_fini(&x->aborted);
    }
    free(fs->copies);
    fs->copies = NULL;
    fs->found = (struct fetch_found){0};
}

static void give_back(struct fetch *f)
{
    while (f->releases) {
        struct release *rel = f->releases;
        f->releases = rel->next;
        shard_send(f->r->net->shard, rel->shard_id, &rel->msg);
    }
}

static void fetch_free(struct req *r)
{
    give_back(r->cleanup_arg);
}

static void tell_aborted(struct req *r, const struct fetch_part *x,
                         struct kp_fetch_response_partition_data *o)
{
    o->aborted_transactions_n = (int32_t)x->aborted.n;
    o->aborted_transactions = arena_zalloc(&r->arena, x->aborted.n, sizeof *o->aborted_transactions);
    for (size_t i = 0; i < x->aborted.n; i++) {
        o->aborted_transactions[i].producer_id = x->aborted.v[i].producer_id;
        o->aborted_transactions[i].first_offset = x->aborted.v[i].first_offset;
    }
}

/* What a reply says of one want; it has room in pd. */
static void tell_part(struct fetch *f, struct fetch_want *w, int64_t bytes,
                      struct kp_fetch_response_partition_data *o)
{
    struct fetch_part *x = w->part;
    kp_fetch_response_partition_data_init(o);
    o->partition_index = w->index;
    o->error_code = err_kafka(x ? x->err : w->err);
    o->high_watermark = x ? x->high_watermark : -1;
    o->last_stable_offset = x ? x->last_stable : -1;
    o->log_start_offset = x ? x->log_start : -1;
    o->purge_point = x ? x->purge_point : 0;
    if (bytes) o->awaited_below = x->awaited_below;
    o->leader_damaged = x && x->damaged;
    o->diverging_epoch = x ? x->diverging : (struct kp_fetch_response_epoch_end_offset){-1, -1};
    o->aborted_transactions_n = !x || (f->reader.committed && x->err == 0) ? 0 : -1;
    if (bytes && x->aborted.n) tell_aborted(f->r, x, o);
    o->preferred_read_replica = x && x->err == 0 ? x->nearer : -1;
    o->records.s = KP_EMPTY;
    if (bytes && x->copy) o->records.s = slice_of(x->copy, (size_t)bytes);
    else if (bytes) {
        struct req_file *file = arena_alloc(&f->r->arena, sizeof *file);
        *file = (struct req_file){.fd = x->range.seg->fd, .pos = x->range.pos};
        o->records.ext = file;
        o->records.ext_n = (uint32_t)bytes;
    }
}

/* Whether an incremental response has to name it even without records. */
static bool has_news(const struct fetch_want *w)
{
    const struct fetch_part *x = w->part;
    return !x || x->err || x->damaged || x->nearer >= 0 || x->diverging.epoch != -1 ||
           x->high_watermark != w->told_high_watermark || x->log_start != w->told_log_start;
}

/* Also remembers what the client is told. */
static bool belongs(struct fetch *f, struct fetch_want *w, int64_t bytes)
{
    const struct fetch_part *x = w->part;
    if (!f->session_id || (x && x->err == 0 && x->nearer >= 0)) return true;
    if (f->incremental && !bytes && !has_news(w)) return false;
    w->told_high_watermark = x && !x->err ? x->high_watermark : -1;
    w->told_log_start = x && !x->err ? x->log_start : -1;
    /* When an answer has room for a few partitions only, the next one begins with those that waited. */
    if (bytes && f->incremental) fetch_set_move_last(f->set, w);
    return true;
}

static int want_compare(const void *a, const void *b)
{
    const struct fetch_want *const *x = a, *const *y = b;
    return ((*x)->rank > (*y)->rank) - ((*x)->rank < (*y)->rank);
}

static bool has_errors(const struct fetch *f)
{
    return f->set->parts_n < fetch_set_size(f->set);
}

static void choose_wants(struct fetch *f)
{
    if (!f->incremental || has_errors(f)) {
        f->wants = arena_alloc(&f->r->arena, (size_t)fetch_set_size(f->set) * sizeof *f->wants);
        LIST_FOREACH(l, &f->set->order) f->wants[f->wants_n++] = LIST_ENTRY(l, struct fetch_want, in_order);
        return;
    }
    size_t listed = 0;
    for (int s = 0; s < f->subsets_n; s++) listed += (size_t)f->subsets[s]->parts_n;
    f->wants = arena_alloc(&f->r->arena, listed * sizeof *f->wants);
    for (int s = 0; s < f->subsets_n; s++)
        for (int i = 0; i < f->subsets[s]->parts_n; i++) {
            const struct fetch_part *x = f->subsets[s]->parts[i];
            if (x->range.bytes || has_news(x->want)) f->wants[f->wants_n++] = x->want;
        }
    if (f->wants_n > 1) qsort(f->wants, (size_t)f->wants_n, sizeof *f->wants, want_compare);
}

/* Returns the length of the first whole batches of x's range that fit into the room. */
static int64_t range_shortened(struct os *os, const struct fetch_part *x, int64_t room)
{
    int64_t at = 0;
    for (int i = 0; i < SHORTENED_BATCHES_MAX && room - at >= BATCH_HEAD_BYTES; i++) {
        uint8_t prefix[BATCH_PREFIX_BYTES];
        if (x->copy) memcpy(prefix, x->copy + at, sizeof prefix);
        else if (os_pread_cached(os, x->range.seg->fd, prefix, sizeof prefix, x->range.pos + at) !=
                 sizeof prefix)
            break;
        int64_t bytes = (int64_t)load_be32(prefix + BATCH_AT_LENGTH) + BATCH_PREFIX_BYTES;
        if (bytes > room - at) break;
        at += bytes;
    }
    return at;
}

/* How much of what was read for w the answer has room for; called in their order, with what is left of
 * max_bytes. */
static int64_t bytes_granted(const struct fetch *f, const struct fetch_want *w, int64_t *left, bool *first)
{
    const struct fetch_part *x = w->part;
    int64_t room = min_i64(*left, w->max_bytes), bytes = x ? x->range.bytes : 0;
    if (!bytes) return 0;
    if (bytes > room && !*first && !x->express) bytes = range_shortened(f->r->net->shard->os, x, room);
    if (!x->express) *left -= bytes;
    *first = false;
    return bytes;
}

static void fetch_count(const struct fetch *f, const struct fetch_want *w, int64_t bytes)
{
    const struct fetch_part *x = w->part;
    struct broker *b = req_broker(f->r);
    int64_t *counts = traffic_of(b->traffic, &b->image, w->topic->id);
    counts[TRAFFIC_FAILED_FETCHES] += traffic_is_failure(x->err);
    if (f->reader.replica >= 0) b->traffic->replication_bytes_out += bytes;
    else if (bytes) {
        traffic_add(b->traffic, &b->image, w->topic->id, w->index,
                    (struct partition_traffic){.bytes_out = bytes});
        activity_add(b->activity, f->client, 0, 0, bytes);
    }
    b->bytes_out += bytes;
}

static void fetch_count_topics(const struct fetch *f)
{
    struct broker *b = req_broker(f->r);
    LIST_FOREACH(l, &f->set->topics)
    {
        struct fetch_topic *t = LIST_ENTRY(l, struct fetch_topic, link);
        int64_t fetches = t->parts_n * (f->set->responses_n - t->counted);
        if (fetches) traffic_of(b->traffic, &b->image, t->id)[TRAFFIC_FETCHES] += fetches;
        t->counted = f->set->responses_n;
    }
}

static void fill(struct fetch *f, struct kp_fetch_response *out)
{
    struct req *r = f->r;
    out->session_id = f->session_id;
    f->set->responses_n++;
    if (f->reader.replica < 0 || f->set->topic_map.n <= COUNTED_TOPICS_MAX) fetch_count_topics(f);
    out->responses = arena_alloc(&r->arena, (size_t)f->wants_n * sizeof *out->responses);
    struct kp_fetch_response_partition_data *pd = arena_alloc(&r->arena, (size_t)f->wants_n * sizeof *pd);
    struct kp_fetch_response_fetchable_topic *t = NULL;
    const struct fetch_topic *topic = NULL;
    int64_t left = f->max_bytes;
    bool first = true;
    for (int i = 0; i < f->wants_n; i++) {
        struct fetch_want *w = f->wants[i];
        int64_t bytes = bytes_granted(f, w, &left, &first);
        if (w->part && (bytes || w->part->err)) fetch_count(f, w, bytes);
        if (!belongs(f, w, bytes)) continue;
        if (w->topic != topic) {
            topic = w->topic;
            t = &out->responses[out->responses_n++];
            *t = (struct kp_fetch_response_fetchable_topic){
                .topic = topic->name, .topic_id = w->topic->id, .partitions = pd};
        }
        t->partitions_n++;
        tell_part(f, w, bytes, pd);
        bool moved =
            pd->error_code == KERR_NOT_LEADER_OR_FOLLOWER || pd->error_code == KERR_FENCED_LEADER_EPOCH;
        if (moved && w->part && r->version >= LEADERS_TOLD)
            PUT_LED_BY(r, image_topic_by_id(&req_broker(r)->image, w->topic->id), w->index, pd, out);
        pd++;
    }
}

/* The response to a fetch that has lost a right is empty, and the client's next request gets the error. */
static bool fetch_is_forbidden(struct fetch *f)
{
    struct req *r = f->r;
    if (f->forbidden || !req_rights_outdated(r)) return f->forbidden;
    if (f->reader.replica >= 0) return f->forbidden = f->set->parts_n && !api_is_node(r);
    LIST_FOREACH(l, &f->set->topics)
    {
        const struct fetch_topic *t = LIST_ENTRY(l, struct fetch_topic, link);
        const struct image_topic *now = t->parts_n ? image_topic_by_id(&req_broker(r)->image, t->id) : NULL;
        f->forbidden |= now && !api_may(r, ACL_READ, ACL_TOPIC, slice_cstr(now->name));
    }
    return f->forbidden;
}

/* held: a quota keeps the records back, and what the session has told stays as it was. */
static void tell(struct fetch *f, bool held)
{
    struct req *r = f->r;
    struct kp_fetch_response out;
    held |= fetch_is_forbidden(f);
    bool heard = !r->conn->closing, unmade = held && f->session_id && !f->incremental;
    kp_fetch_response_init(&out);
    if (heard && !held) fill(f, &out);
    else f->set->sweep_ns = 0; /* what was read is still news */
    if (held && f->incremental) out.session_id = f->session_id;
    r->conn->fetched_ns = os_mono_ns(r->net->shard->os);
    r->cancel = NULL;
    r->cleanup = fetch_free;
    r->cleanup_arg = f;
    if (heard) {
        req_begin(r);
        kp_fetch_response_write(&r->out, r->version, &out);
    }
    for (int s = 0; s < f->subsets_n; s++) subset_clear(f, f->subsets[s]);
    if (unmade) fetch_session_unmake(req_broker(r), f->session);
    else fetch_session_done(req_broker(r), f->session);
    req_reply(r);
}

static void weighed(struct quota_ask *a)
{
    struct fetch *f = CONTAINER_OF(a, struct fetch, quota);
    f->r->throttle_ms = a->wait_ms;
    tell(f, a->held);
}

static bool is_local(const struct fetch *f, const struct fetch_subset *fs)
{
    return fs->shard_id == f->r->net->shard->id;
}

static void answer(struct fetch *f)
{
    struct req *r = f->r;
    int64_t left = f->max_bytes, bytes = 0;
    bool first = true;
    for (int s = 0; s < f->subsets_n; s++) {
        ASSERT(!f->subsets[s]->away);
        if (is_local(f, f->subsets[s]) && !r->conn->closing)
            fetch_subset_confirm(f->subsets[s], r->net->shard);
    }
    choose_wants(f);
    timer_cancel(r->net->shard, &f->timer);
    if (!req_metered(r) || r->conn->closing) {
        tell(f, false);
        return;
    }
    for (int i = 0; i < f->wants_n; i++) bytes += bytes_granted(f, f->wants[i], &left, &first);
    quotas_ask_fetch(&f->quota, r, bytes, weighed);
}

static void cancel(struct req *r)
{
    struct fetch *f = r->cancel_arg;
    if (f->state == WAITING) read_all(f, NULL); /* otherwise it is on its way to an answer */
}

/* While no subset has gained its part of the bytes that are lacking, all together have not enough. */
static void wait_more(struct fetch *f, int64_t lacking)
{
    int64_t each = max_i64((lacking + f->subsets_n - 1) / f->subsets_n, 1);
    f->state = WAITING;
    f->r->cancel = cancel;
    f->r->may_hurry = f->reader.replica >= 0;
    f->r->reviews = true;
    f->r->cancel_arg = f;
    timer_set(f->r->net->shard, &f->timer, f->wake_ns);
    f->away_n = f->subsets_n;
    for (int s = 0; s < f->subsets_n; s++) fetch_subset_arm(f->subsets[s], f->r->net->shard, each);
}

static bool enough(struct fetch *f, int64_t total)
{
    bool pending = false;
    if (f->r->conn->closing || f->set->parts_n == 0 || has_errors(f) || fetch_is_forbidden(f)) return true;
    if (f->state == OVERDUE) return false;
    if (f->r->hurried && f->reader.replica >= 0) return true;
    for (int s = 0; s < f->subsets_n; s++) {
        if (f->subsets[s]->found.urgent) return true;
        pending |= f->subsets[s]->found.pending;
    }
    int64_t now = os_mono_ns(f->r->net->shard->os);
    f->wake_ns = !pending ? f->deadline_ns
                 : total  ? min_i64(f->deadline_ns, f->remote_deadline_ns)
                          : f->remote_deadline_ns;
    return now >= f->wake_ns || (total >= f->min_bytes && (total || !pending));
}

static void sweep(struct fetch *f)
{
    const struct broker *b = req_broker(f->r);
    fetch_set_sweep(f->set);
    f->set->sweep_ns = os_mono_ns(b->shard->os) +
                       min_i64(SWEEP_NS, f->reader.replica < 0 ? SWEEP_NS : b->parts.lag_max_ns / 4);
    if (f->reader.replica >= 0) fetch_count_topics(f);
}

/* Asks the shards that this request has not heard from. Returns true if they have answered already. */
static bool read_rest(struct fetch *f)
{
    f->away_n++;
    for (int s = 0; s < f->subsets_n && !f->r->conn->closing; s++) {
        if (f->subsets[s]->current) continue;
        f->away_n++;
        fetch_subset_send(f->subsets[s], f->r->net->shard);
    }
    return --f->away_n == 0;
}

static void all_read(struct fetch *f)
{
    int64_t total = 0;
    for (int s = 0; s < f->subsets_n; s++)
        total += f->subsets[s]->found.bytes + f->subsets[s]->found.unread_bytes;
    if (enough(f, total)) {
        if (read_rest(f)) answer(f);
        return;
    }
    /* Not enough: hold no files while waiting. */
    for (int s = 0; s < f->subsets_n; s++) subset_clear(f, f->subsets[s]);
    give_back(f);
    if (f->state == OVERDUE) {
        if (f->reader.replica < 0) sweep(f);
        /* A new high watermark has not ended a follower's wait. */
        for (int s = 0; s < f->subsets_n; s++) f->subsets[s]->current = is_local(f, f->subsets[s]);
        read_all(f, NULL);
    } else wait_more(f, f->min_bytes - total);
}

static void on_read_done(struct os_msg *m, void *owner)
{
    (void)owner;
    struct fetch_subset *fs = CONTAINER_OF(m, struct fetch_subset, read);
    struct fetch *f = fs->fetch;
    ASSERT(f->magic == FETCH_MAGIC && fs->away);
    fs->away = false;
    f->away_n -= 1 + fs->recalled;
    if (f->state == WAITING) read_all(f, fs);
    else if (f->away_n == 0) all_read(f);
}

static void on_recall_missed(struct os_msg *m, void *owner)
{
    (void)owner;
    struct fetch *f = CONTAINER_OF(m, struct fetch_subset, recall)->fetch;
    if (--f->away_n == 0) all_read(f);
}

/* Returns true if the subset is at home and has not been read. */
static bool stop_waiting(struct fetch *f, struct fetch_subset *fs)
{
    struct shard *home = f->r->net->shard;
    if (!fs->away) return true;
    if (fs->shard_id == home->id) {
        f->away_n -= fetch_subset_disarm(fs);
        return !fs->away;
    }
    f->away_n++;
    /* A sweep would drop the records, after a throttle has counted them. */
    fetch_subset_recall(fs, home, f->state != OVERDUE);
    return false;
}

/* fresh: a subset that has just read, or NULL. */
static void read_all(struct fetch *f, const struct fetch_subset *fresh)
{
    struct shard *home = f->r->net->shard;
    f->state = READING;
    f->away_n++; /* until all are on their way */
    for (int s = 0; s < f->subsets_n; s++) {
        struct fetch_subset *fs = f->subsets[s];
        if (fs == fresh || !stop_waiting(f, fs) || f->r->conn->closing || !fetch_subset_outdated(fs, home))
            continue;
        f->away_n++;
        fetch_subset_send(fs, home);
    }
    if (--f->away_n == 0) all_read(f);
}

static void time_up(struct timer *t, struct shard *s)
{
    (void)s;
    struct fetch *f = CONTAINER_OF(t, struct fetch, timer);
    if (f->state != WAITING) return;
    f->state = OVERDUE;
    f->away_n++;
    for (int i = 0; i < f->subsets_n; i++) stop_waiting(f, f->subsets[i]);
    if (--f->away_n == 0) all_read(f);
}

static void fail(struct req *r, int err)
{
    struct kp_fetch_response out;
    kp_fetch_response_init(&out);
    out.error_code = err_kafka(err);
    API_REPLY(r, fetch, &out);
}

/* Before version 13 an error of the request is told for each partition, too. */
static void fail_parts(struct req *r, const struct kp_fetch_request *in, int err)
{
    struct kp_fetch_response out;
    kp_fetch_response_init(&out);
    out.error_code = err_kafka(err);
    out.session_id = in->session_id;
    out.responses = arena_zalloc(&r->arena, (size_t)in->topics_n, sizeof *out.responses);
    for (int32_t i = 0; i < in->topics_n && r->version < 13; i++) {
        const struct kp_fetch_request_topic *t = &in->topics[i];
        struct kp_fetch_response_fetchable_topic *o = &out.responses[out.responses_n++];
        o->topic = t->topic;
        o->partitions_n = t->partitions_n;
        o->partitions = arena_zalloc(&r->arena, (size_t)t->partitions_n, sizeof *o->partitions);
        for (int32_t k = 0; k < t->partitions_n; k++) {
            kp_fetch_response_partition_data_init(&o->partitions[k]);
            o->partitions[k].partition_index = t->partitions[k].partition;
            o->partitions[k].error_code = err_kafka(err);
            o->partitions[k].high_watermark = -1;
            o->partitions[k].preferred_read_replica = -1;
            o->partitions[k].records.s = KP_EMPTY;
        }
    }
    API_REPLY(r, fetch, &out);
}

static bool reader_eq(const struct fetch_reader *a, const struct fetch_reader *b)
{
    return a->replica == b->replica && a->replica_epoch == b->replica_epoch && a->version == b->version &&
           a->committed == b->committed && a->may_skip == b->may_skip;
}

static bool consumer_may_read(struct req *r, struct slice topic)
{
    return api_authorize(r, ACL_READ, ACL_TOPIC, topic);
}

static bool nobody_may_read(struct req *r, struct slice topic)
{
    (void)r, (void)topic;
    return false;
}

/* Finds the partitions, and those of them that have to be read. */
static void find_parts(struct fetch *f)
{
    struct fetch_set *set = f->set;
    int64_t now = os_mono_ns(f->r->net->shard->os);
    bool follower = f->reader.replica >= 0;
    struct fetch_access access = {consumer_may_read, inject_partition_error};
    if (follower) access.may_read = api_authorize_cluster(f->r, ACL_CLUSTER_ACTION) ? NULL : nobody_may_read;
    fetch_set_resolve(set, f->r, &access);
    f->room -= (int64_t)fetch_set_size(set) * REPLY_PART_BYTES + set->name_bytes;
    f->subsets = arena_alloc(&f->r->arena, (size_t)set->subsets_n * sizeof *f->subsets);
    for (int s = 0; s < set->subsets_n; s++) {
        struct fetch_subset *fs = set->subsets[s];
        if (!fs || (!fs->members_n && !fs->dropped)) continue;
        fetch_subset_begin(fs, f);
        f->subsets[f->subsets_n++] = fs;
    }
    bool undated = follower && now - f->made_after_ns > req_broker(f->r)->parts.confirm_ns;
    /* The nearest replica depends on the followers' progress, which no subscription reports. */
    if (now >= min_i64(set->sweep_ns, f->deadline_ns) || f->rack.p || undated ||
        !reader_eq(&set->reader, &f->reader))
        sweep(f);
    set->reader = f->reader;
}

/* Consumers are sent to replicas in their own rack (KIP-392). */
static bool near_ones_serve(const struct conf *c)
{
    const char *selector = conf_str(c, CONF_REPLICA_SELECTOR_CLASS);
    return selector && strstr(selector, "RackAwareReplicaSelector");
}

static int32_t fetch_replica_id(const struct req *r, const struct kp_fetch_request *in)
{
    return r->version >= 15 ? in->replica_state.replica_id : in->replica_id;
}

/* in goes with this call. */
static void begin(struct req *r, const struct kp_fetch_request *in, struct fetch_session *session)
{
    struct broker *b = req_broker(r);
    struct fetch *f = arena_zalloc(&r->arena, 1, sizeof *f);
    f->magic = FETCH_MAGIC;
    f->r = r;
    f->timer.fire = time_up;
    f->read_done = on_read_done;
    f->recall_missed = on_recall_missed;
    f->reader.replica = fetch_replica_id(r, in);
    f->reader.replica_epoch = r->version >= 15 ? in->replica_state.replica_epoch : -1;
    f->reader.version = r->version;
    f->reader.may_skip = f->reader.replica >= 0 && slice_eq_cstr(r->client_id, NODES_FOLLOWER_ID);
    if (f->reader.replica < 0) f->client = activity_request(b->activity, req_principal(r), r->client_id);
    f->made_after_ns = r->conn->fetched_ns;
    if (f->reader.replica < 0 && in->rack_id.n && near_ones_serve(&req_broker(r)->conf))
        f->rack = arena_slice_dup(&r->arena, in->rack_id);
    f->reader.committed = in->isolation_level == 1 && f->reader.replica < 0;
    f->max_wait_ms = in->max_wait_ms;
    f->max_bytes = min_i64(in->max_bytes, conf_i64(&b->conf, CONF_FETCH_MAX_BYTES));
    if (req_metered(r)) f->max_bytes = min_i64(f->max_bytes, quotas_fetch_max(r));
    f->min_bytes = (int32_t)min_i64(in->min_bytes, f->max_bytes);
    f->room = REPLY_BYTES_MAX;
    f->deadline_ns = os_mono_ns(b->shard->os) + min_i64(max_i64(in->max_wait_ms, 0), WAIT_MS_MAX) * 1000000;
    f->remote_deadline_ns =
        os_mono_ns(b->shard->os) + conf_i64(&b->conf, CONF_REMOTE_FETCH_MAX_WAIT_MS) * 1000000;
    f->incremental = session != NULL;
    int rc = fetch_session_open(b, r, in, session, &f->session);
    if (rc) {
        fail(r, rc);
        return;
    }
    f->session_id = fetch_session_id(f->session);
    f->set = fetch_session_set(f->session);
    find_parts(f);
    f->max_bytes = min_i64(f->max_bytes, max_i64(f->room, 0));
    if (f->reader.replica >= 0 && f->min_bytes <= 1 && f->max_bytes > EXPRESS_ABOVE_BYTES)
        f->express_bytes = f->max_bytes / 8;
    f->max_bytes -= f->express_bytes;
    req_drop_frame(r);
    read_all(f, NULL);
}

/* A request is decoded into memory of its own, most of which is on the stack: what has to wait keeps less. */
struct decoded {
    struct arena arena;
    struct kp_fetch_request in;
    uint8_t memory[4096];
};

static bool decode(struct req *r, struct decoded *d)
{
    arena_init_with(&d->arena, d->memory, sizeof d->memory);
    if (api_read_done(r, kp_fetch_request_read(api_reader(r), &d->arena, r->version, &d->in))) return true;
    arena_fini(&d->arena);
    return false;
}

/* The session was found, or not, on its own shard. */
static void lent(struct fetch_loan *l)
{
    struct req *r = l->r;
    struct decoded d;
    if (!decode(r, &d)) ASSERT(false); /* it was decoded before */
    if (l->session) begin(r, &d.in, l->session);
    else fail(r, ERR_FETCH_SESSION_ID_NOT_FOUND);
    arena_fini(&d.arena);
}

void api_fetch(struct req *r)
{
    struct broker *b = req_broker(r);
    struct decoded d;
    if (r->conn->listener->controller) {
        api_fetch_metadata(r);
        return;
    }
    if (!decode(r, &d)) return;
    if (!api_classify(r, fetch_replica_id(r, &d.in) >= 0)) {
        arena_fini(&d.arena);
        return;
    }
    if (d.in.isolation_level < 0 || d.in.isolation_level > 1) fail_parts(r, &d.in, ERR_UNKNOWN_SERVER_ERROR);
    else if (r->version >= 7 && d.in.session_epoch > 0) {
        struct fetch_loan *l = arena_zalloc(&r->arena, 1, sizeof *l);
        *l = (struct fetch_loan){.r = r, .id = d.in.session_id, .done = lent};
        fetch_session_borrow(b, l);
    } else begin(r, &d.in, NULL);
    arena_fini(&d.arena);
}
