#include "copies/pull.h"
#include "base/grow.h"
#include "kp/offset_for_leader_epoch.h"
#include "state/mark.h"

#include <stdlib.h>

#define ROUND_BYTES (8 << 20)
#define LEADER_BYTES_MIN (1 << 20)
#define PARTITION_BYTES (4 << 20)
#define ROUND_PARTITIONS_MAX 2000
#define LIST_WAIT_MS 10000
#define FETCH_WAIT_MS 10000 /* before 3.8, Kafka cancels a remote read after the request's own wait */

/* ---- leaders ---- */
static int topic_order(const void *a, const void *b)
{
    return slice_cmp(((const struct kp_metadata_response_topic *)a)->name,
                     ((const struct kp_metadata_response_topic *)b)->name);
}

static size_t topic_width(const struct pull *p, const struct pull_part *first)
{
    size_t n = 1;
    while (first + n < p->parts + p->parts_n && slice_eq(first[n].topic, first->topic)) n++;
    return n;
}

/* Sets the leaders of the n partitions of one topic. Returns false if the broker does not know that topic. */
static bool leaders_take(struct pull_part *first, size_t n, const struct kp_metadata_response_topic *t)
{
    for (size_t i = 0; i < n; i++) first[i].leader = -1;
    if (!t || t->error_code == KERR_UNKNOWN_TOPIC_OR_PARTITION ||
        (!t->error_code && !uuid_eq(t->topic_id, first->topic_id)))
        return false;
    for (const struct kp_metadata_response_partition *m = t->partitions; m < t->partitions + t->partitions_n;
         m++)
        if (m->partition_index >= 0 && (size_t)m->partition_index < n)
            first[m->partition_index].leader = m->leader_id;
    return true;
}

/* A broker that lags can miss a new topic, so one counts as deleted only when every broker says so. */
static int topic_check_gone(struct pull *p, const struct kp_metadata_response *cluster,
                            struct pull_part *first, size_t n)
{
    struct kp_metadata_request_topic named = {.name = first->topic};
    const struct kp_metadata_request req = {.topics = &named, .topics_n = 1};
    for (int32_t i = 0; i < cluster->brokers_n; i++) {
        struct kp_metadata_response m;
        int rc = cluster_call(p->admin, cluster->brokers[i].node_id, KP_API_METADATA, -1, &req, &m);
        bool denied = rc == 0 && m.topics_n && m.topics->error_code == KERR_TOPIC_AUTHORIZATION_FAILED;
        for (size_t k = 0; denied && p->given_up && k < n; k++)
            pull_give_up(p, &first[k], err_text(ERR_TOPIC_AUTHORIZATION_FAILED));
        if (rc || leaders_take(first, n, m.topics_n ? m.topics : NULL)) return rc;
    }
    for (size_t i = 0; i < n; i++) first[i].gone = true;
    return 0;
}

static int leaders_find(struct pull *p)
{
    struct kp_metadata_response m;
    int rc = cluster_metadata(p->admin, true, &m);
    if (rc == 0 && m.topics_n) qsort(m.topics, (size_t)m.topics_n, sizeof *m.topics, topic_order);
    for (size_t i = 0, n; rc == 0 && i < p->parts_n; i += n) {
        struct pull_part *first = &p->parts[i];
        const struct kp_metadata_response_topic key = {.name = first->topic};
        const void *found =
            m.topics_n ? bsearch(&key, m.topics, (size_t)m.topics_n, sizeof key, topic_order) : NULL;
        n = topic_width(p, first);
        /* If a broker cannot be asked, the topic has no leaders until the next attempt. */
        if ((!first->gone || first->unreadable) && !leaders_take(first, n, found))
            (void)topic_check_gone(p, &m, first, n);
    }
    cluster_forget(p->admin);
    return rc;
}

int pull_open(struct pull *p)
{
    list_init(&p->queue);
    p->stalled_ms = 0;
    for (size_t i = 0; i < p->parts_n; i++) list_init(&p->parts[i].link);
    int rc = leaders_find(p);
    for (size_t i = 0; rc == 0 && i < p->parts_n; i++)
        if (p->parts[i].impatient && p->parts[i].leader < 0)
            pull_give_up(p, &p->parts[i], err_text(ERR_LEADER_NOT_AVAILABLE));
    return rc;
}

/* The first failure of an attempt. The others are tried again with it. */
struct failure {
    int rc;
    struct strbuf why;
};

static void failure_note(struct failure *f, struct pull_part *part, int rc, const char *why)
{
    part->rc = rc;
    if (f->rc && (kafka_error_retriable(err_kafka(rc)) || !kafka_error_retriable(err_kafka(f->rc)))) return;
    f->rc = rc;
    strbuf_reset(&f->why);
    strbuf_printf(&f->why, "%.*s-%d cannot be read: %s", SLICE_ARGS(part->topic), part->index,
                  why ? why : err_text(rc));
}

void pull_give_up(struct pull *p, struct pull_part *part, const char *why)
{
    if (part->gone) return;
    part->gone = part->unreadable = true;
    p->given_up(p, part, why);
}

/* Returns 0 if there was no failure, or if another attempt is due. */
static int failure_settle(struct pull *p, struct failure *f, int64_t *since_ms)
{
    int rc = f->rc;
    if (rc && cluster_retries(p->admin, rc, since_ms)) rc = leaders_find(p);
    else if (rc && p->given_up) {
        for (struct pull_part *part = p->parts; part < p->parts + p->parts_n; part++)
            if (part->rc == rc) pull_give_up(p, part, err_text(rc));
        rc = leaders_find(p);
    } else if (rc) {
        strbuf_reset(&p->admin->why);
        strbuf_add_slice(&p->admin->why, strbuf_slice(&f->why));
    }
    for (size_t i = 0; f->rc && i < p->parts_n; i++) p->parts[i].rc = 0;
    strbuf_fini(&f->why);
    return rc;
}

/* ---- one reader for each leader ---- */
struct readers {
    struct reader **v;
    int n, cap;
};

static void readers_add(struct readers *rs, const struct pull *p, struct pull_part *part)
{
    int i = 0;
    while (i < rs->n && rs->v[i]->conf.node != part->leader) i++;
    if (i == rs->n) {
        rs->v = grown(rs->v, rs->n, &rs->cap, sizeof(struct reader *));
        rs->v[rs->n++] = xmalloc(sizeof(struct reader));
        reader_init(rs->v[i], p->admin->c.client,
                    (struct reader_conf){.node = part->leader, .read_committed = p->read_committed});
    }
    struct reader_partition *x = reader_add(rs->v[i], part->topic, part->index, part->offset);
    x->topic_id = part->topic_id;
    x->arg = part;
}

static void readers_wait(struct readers *rs)
{
    for (int i = 0; i < rs->n; i++) (void)reader_wait(rs->v[i]);
}

/* Returns the error of one partition's request, and notes it. */
static int reader_error(const struct reader *r, const struct reader_partition *x, struct failure *f)
{
    int rc = r->rc ? r->rc : err_of_kafka(r->error ? r->error : x->error);
    if (rc) failure_note(f, x->arg, rc, r->rc ? r->why : NULL);
    return rc;
}

static void readers_fini(struct readers *rs)
{
    for (int i = 0; i < rs->n; i++) {
        reader_fini(rs->v[i]);
        free(rs->v[i]);
    }
    free(rs->v);
}

/* ---- offsets and epochs ---- */
static void topic_hide(const struct pull *p, struct pull_part *part)
{
    struct pull_part *first = part - part->index;
    for (size_t i = 0, n = first->hidden ? 0 : topic_width(p, first); i < n; i++)
        first[i].gone = first[i].hidden = true;
}

static void list_once(struct pull *p, struct pull_part *first, size_t n, int64_t time_ms, struct failure *f)
{
    struct readers rs = {0};
    for (struct pull_part *part = first; part < first + n; part++) {
        if (part->gone || part->listed >= 0) continue;
        if (part->leader < 0) failure_note(f, part, ERR_LEADER_NOT_AVAILABLE, NULL);
        else readers_add(&rs, p, part);
    }
    for (int i = 0; i < rs.n; i++) {
        rs.v[i]->conf.wait_ms = LIST_WAIT_MS;
        reader_seek(rs.v[i], time_ms, NULL);
    }
    readers_wait(&rs);
    for (int i = 0; i < rs.n; i++)
        for (const struct reader_partition *x = rs.v[i]->partitions;
             x < rs.v[i]->partitions + rs.v[i]->partitions_n; x++) {
            struct pull_part *part = x->arg;
            /* Kafka gives this code to a lookup by time while it loads its remote metadata. */
            if (x->error == KERR_REPLICA_NOT_AVAILABLE && part->may_be_hidden && time_ms < 0)
                topic_hide(p, part);
            if (part->gone || reader_error(rs.v[i], x, f)) continue;
            if (x->received && x->offset >= 0) part->listed = x->offset;
            else if (x->received && time_ms >= 0) part->listed = INT64_MAX;
            else failure_note(f, x->arg, ERR_OFFSET_NOT_AVAILABLE, NULL);
        }
    readers_fini(&rs);
}

int pull_list(struct pull *p, struct pull_part *first, size_t n, int64_t time_ms)
{
    int64_t since_ms = 0;
    for (size_t i = 0; i < n; i++) first[i].listed = -1;
    for (;;) {
        struct failure f = {0};
        list_once(p, first, n, time_ms, &f);
        if (!f.rc) return 0;
        int rc = failure_settle(p, &f, &since_ms);
        if (rc) return rc;
    }
}

void pull_list_since(struct pull *p, int64_t time_ms)
{
    struct failure f = {0};
    for (size_t i = 0; i < p->parts_n; i++) p->parts[i].listed = -1;
    list_once(p, p->parts, p->parts_n, time_ms, &f);
    for (size_t i = 0; i < p->parts_n; i++) p->parts[i].rc = 0;
    strbuf_fini(&f.why);
}

static void epoch_take(struct pull_part *part,
                       const struct kp_offset_for_leader_epoch_response_epoch_end_offset *e,
                       struct failure *f)
{
    if (e->error_code) failure_note(f, part, err_of_kafka(e->error_code), NULL);
    else
        part->diverged = mark_epoch_is_lost(part->epoch, part->offset,
                                            (struct mark_epoch_end){e->leader_epoch, e->end_offset});
    part->epoch_end = e->end_offset;
    if (!e->error_code) part->epoch = -1;
}

/* Asks one leader about those of its partitions that still have an epoch, from `first` on. */
static void epochs_ask(struct pull *p, struct pull_part *first, size_t n, struct failure *f)
{
    struct arena *a = &p->admin->c.arena;
    struct kp_offset_for_leader_epoch_response resp;
    struct kp_offset_for_leader_epoch_request req = {.replica_id = -1,
                                                     .topics = arena_zalloc(a, n, sizeof *req.topics)};
    struct kp_offset_for_leader_epoch_request_partition *asked = arena_zalloc(a, n, sizeof *asked);
    struct pull_part **starts =
        arena_zalloc(a, n, sizeof(struct pull_part *)); /* partition 0 of each topic */
    for (struct pull_part *part = first; part < first + n; part++) {
        if (part->gone || part->epoch < 0 || part->leader != first->leader) continue;
        if (!req.topics_n || starts[req.topics_n - 1] != part - part->index) {
            starts[req.topics_n] = part - part->index;
            req.topics[req.topics_n++] =
                (struct kp_offset_for_leader_epoch_request_topic){part->topic, asked, 0};
        }
        *asked++ = (struct kp_offset_for_leader_epoch_request_partition){part->index, -1, part->epoch};
        req.topics[req.topics_n - 1].partitions_n++;
    }
    int rc = cluster_call(p->admin, first->leader, KP_API_OFFSET_FOR_LEADER_EPOCH, -1, &req, &resp);
    for (int32_t i = 0, at = 0; rc == 0 && i < resp.topics_n; i++) {
        const struct kp_offset_for_leader_epoch_response_topic_result *t = &resp.topics[i];
        int32_t tried = 0;
        for (; tried < req.topics_n && !slice_eq(req.topics[at].topic, t->topic); tried++)
            at = (at + 1) % req.topics_n;
        size_t width = tried < req.topics_n ? topic_width(p, starts[at]) : 0;
        for (int32_t k = 0; k < t->partitions_n; k++) {
            size_t index = (size_t)t->partitions[k].partition;
            if (index < width && starts[at][index].epoch >= 0)
                epoch_take(&starts[at][index], &t->partitions[k], f);
        }
    }
    if (rc || first->epoch >= 0)
        failure_note(f, first, rc ? rc : ERR_NOT_LEADER_OR_FOLLOWER, rc ? strbuf_cstr(&p->admin->why) : NULL);
    cluster_forget(p->admin);
}

int pull_check_epochs(struct pull *p, struct pull_part *first, size_t n)
{
    int64_t since_ms = 0;
    for (size_t i = 0; i < n; i++)
        while (!first[i].gone && first[i].epoch >= 0) {
            struct failure f = {0};
            if (first[i].leader < 0) failure_note(&f, &first[i], ERR_LEADER_NOT_AVAILABLE, NULL);
            else epochs_ask(p, first + i, n - i, &f);
            int rc = failure_settle(p, &f, &since_ms);
            if (rc) return rc;
        }
    return 0;
}

/* ---- fetching ---- */
void pull_enqueue(struct pull *p, struct pull_part *part)
{
    if (!part->gone && part->offset < part->limit && !list_linked(&part->link))
        list_push_back(&p->queue, &part->link);
}

int pull_skip_removed(struct pull *p, struct pull_part *part, struct reader_partition *fetched)
{
    int rc = pull_list(p, part, 1, READER_EARLIEST);
    if (rc || part->gone) return rc;
    if (part->listed <= fetched->offset)
        return cluster_refused(p->admin, KERR_OFFSET_OUT_OF_RANGE, slice_cstr("the source has truncated it"),
                               "%.*s-%d no longer has offset %lld", SLICE_ARGS(part->topic), part->index,
                               (long long)fetched->offset);
    fetched->offset = part->listed;
    return 0;
}

/* Passes one leader's response on, and queues its partitions again. Those that got nothing come first next
 * time. */
static int response_take(struct pull *p, struct reader *r, pull_cb *cb, void *arg, struct list *unserved,
                         struct failure *f)
{
    for (struct reader_partition *x = r->partitions; x < r->partitions + r->partitions_n; x++) {
        struct pull_part *part = x->arg;
        int rc = x->error == KERR_OFFSET_OUT_OF_RANGE || !reader_error(r, x, f) ? cb(arg, part, x) : 0;
        if (rc == 0 && x->malformed)
            rc = cluster_refused(p->admin, KERR_CORRUPT_MESSAGE, slice_cstr("it is damaged"),
                                 "%.*s-%d has a batch at offset %lld that cannot be read",
                                 SLICE_ARGS(part->topic), part->index, (long long)x->offset);
        if (rc == ERR_CORRUPT_MESSAGE && p->given_up) pull_give_up(p, part, strbuf_cstr(&p->admin->why));
        else if (rc) return rc;
        bool served = x->offset != part->offset || part->gone;
        part->offset = x->offset;
        if (served || r->throttled) p->stalled_ms = 0;
        if (served) pull_enqueue(p, part);
        else list_push_back(unserved, &part->link);
    }
    return 0;
}

int pull_round(struct pull *p, pull_cb *cb, void *arg)
{
    struct readers rs = {0};
    struct failure f = {0};
    struct list unserved, *l;
    int rc = 0;
    list_init(&unserved);
    for (int n = 0; n < ROUND_PARTITIONS_MAX && (l = list_pop_front(&p->queue)) != NULL; n++) {
        struct pull_part *part = LIST_ENTRY(l, struct pull_part, link);
        if (part->gone) continue;
        if (part->leader >= 0) readers_add(&rs, p, part);
        else {
            failure_note(&f, part, ERR_LEADER_NOT_AVAILABLE, NULL);
            list_push_back(&unserved, l);
        }
    }
    for (int i = 0; i < rs.n; i++) {
        rs.v[i]->conf.bytes_max = (int32_t)max_i64(ROUND_BYTES / rs.n, LEADER_BYTES_MIN);
        rs.v[i]->conf.partition_bytes_max =
            (int32_t)max_i64(PARTITION_BYTES, rs.v[i]->conf.bytes_max / rs.v[i]->partitions_n);
        rs.v[i]->conf.wait_ms = (int32_t)min_i64(FETCH_WAIT_MS, p->admin->timeout_ms / 2);
        reader_fetch(rs.v[i], NULL);
    }
    readers_wait(&rs);
    int64_t stalled_ms = p->stalled_ms;
    p->stalled_ms = -1;
    for (int i = 0; rc == 0 && i < rs.n; i++) rc = response_take(p, rs.v[i], cb, arg, &unserved, &f);
    if (p->stalled_ms < 0 && !f.rc && !list_empty(&unserved))
        failure_note(&f, LIST_ENTRY(unserved.next, struct pull_part, link), ERR_REQUEST_TIMED_OUT,
                     "its leader returns no records");
    if (p->stalled_ms < 0) p->stalled_ms = stalled_ms;
    list_splice(&unserved, &p->queue);
    list_splice(&p->queue, &unserved);
    readers_fini(&rs);
    if (rc) strbuf_fini(&f.why);
    return rc ? rc : failure_settle(p, &f, &p->stalled_ms);
}
