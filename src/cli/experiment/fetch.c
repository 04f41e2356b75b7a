/* Where a consumer reads, and what it has read.
 *
 *   partitions of the topic -> committed offsets -> auto.offset.reset for those without -> records */
#include "experiment/consumer_int.h"
#include "base/grow.h"

#include <stdlib.h>

#define FETCH_BYTES (50 << 20) /* the defaults of Java's consumer */
#define PARTITION_BYTES (1 << 20)

static struct slice topic_of(const struct consumer *c)
{
    return slice_cstr(c->conf.topic);
}

/* ---- partitions ---- */
static void metadata_done(struct client_call *call, int rc)
{
    struct consumer *c = call->arg;
    struct kp_metadata_response *m = &c->metadata_resp;
    if (rc || !m->topics_n || m->topics[0].error_code || !m->topics[0].partitions_n) {
        consumer_go_later(c, c->conf.retry_ms);
        return;
    }
    client_learn(c->client, m);
    c->places_n = m->topics[0].partitions_n;
    c->places = xcalloc((size_t)c->places_n, sizeof *c->places);
    c->cursors = xcalloc((size_t)c->places_n, sizeof *c->cursors);
    c->reset_to = xcalloc((size_t)c->places_n, sizeof *c->reset_to);
    for (int32_t i = 0; i < c->places_n; i++) {
        c->places[i].position = c->places[i].committed = c->reset_to[i] = -1;
        c->cursors[i] = (struct cursor){.topic = topic_of(c), .topic_id = m->topics[0].topic_id, .index = i};
        cursors_add(&c->set, &c->cursors[i]);
    }
    cursors_learn(&c->set, m);
    consumer_go(c);
}

/* ---- positions ---- */
static bool lacks_position(const struct consumer *c, int32_t i)
{
    return c->places[i].owned && c->places[i].position < 0;
}
static int32_t lacking(const struct consumer *c, int32_t *out)
{
    int32_t n = 0;
    for (int32_t i = 0; i < c->places_n; i++)
        if (lacks_position(c, i)) out[n++] = i;
    return n;
}
static void position_reset(struct consumer *c, int32_t i)
{
    c->places[i].position = c->places[i].committed = -1;
    if (c->conf.reset != RESET_NONE)
        cursor_list(&c->cursors[i], c->conf.reset == RESET_EARLIEST ? READER_EARLIEST : READER_LATEST);
    else if (!c->stopped) consumer_fail(c, KERR_OFFSET_OUT_OF_RANGE);
}
static void lookup_done(struct client_call *call, int rc)
{
    struct consumer *c = call->arg;
    const struct kp_offset_fetch_response *m = &c->lookup_resp;
    if (rc || m->error_code) {
        consumer_go_later(c, c->conf.retry_ms);
        return;
    }
    for (int32_t t = 0; t < m->topics_n; t++)
        for (int32_t i = 0; i < m->topics[t].partitions_n; i++) {
            int32_t p = m->topics[t].partitions[i].partition_index;
            int64_t offset = m->topics[t].partitions[i].committed_offset;
            if (p < 0 || p >= c->places_n || !lacks_position(c, p) || offset < 0) continue;
            c->places[p].position = c->places[p].committed = offset;
        }
    for (int32_t i = 0; i < c->places_n; i++)
        if (lacks_position(c, i)) position_reset(c, i);
    if (!cursors_are_busy(&c->set)) consumer_go(c);
}
static void position_take(struct consumer *c, int32_t i, int64_t offset)
{
    c->places[i].position = offset;
    if (c->events.reset) c->events.reset(c->events.arg, i, offset);
    if (c->conf.reset == RESET_LATEST && c->conf.commits_position) c->reset_to[i] = offset;
}
static void positions_commit(struct consumer *c)
{
    bool any = false;
    for (int32_t i = 0; i < c->places_n; i++) any |= c->reset_to[i] >= 0;
    if (any && !c->commit.client) fetch_commit(c, c->reset_to, c->places_n, true);
    for (int32_t i = 0; i < c->places_n; i++) c->reset_to[i] = -1;
}
static void look_up(struct consumer *c)
{
    struct kp_offset_fetch_request_topic *t = arena_zalloc(&c->fetch_arena, 1, sizeof *t);
    c->lookup_req.group_id = slice_cstr(c->conf.group);
    c->lookup_req.topics = t;
    c->lookup_req.topics_n = 1;
    t->name = topic_of(c);
    t->partition_indexes = arena_alloc(&c->fetch_arena, (size_t)c->places_n * sizeof(int32_t));
    t->partition_indexes_n = lacking(c, t->partition_indexes);
    client_send(c->client, &c->lookup);
}

/* ---- records ---- */
static void records_take(struct consumer *c, struct cursor *p)
{
    for (struct reader_batch b; cursor_next_batch(p, &b);)
        for (struct record r; reader_next_record(&b, &r);) {
            c->records = grown(c->records, c->records_n, &c->records_cap, sizeof *c->records);
            c->records[c->records_n++] =
                (struct consumer_record){.partition = p->index,
                                         .offset = r.offset,
                                         .time_ms = r.time_ms,
                                         .key = arena_slice_dup(&c->records_arena, r.key),
                                         .value = arena_slice_dup(&c->records_arena, r.value)};
        }
}
/* The records of the last poll are the application's until it polls again. */
static void records_forget(struct consumer *c)
{
    free(c->records);
    c->records = NULL;
    c->records_n = c->records_at = c->records_cap = 0;
    arena_fini(&c->records_arena);
}
static int partition_event_cb(struct cursors *set, struct cursor *p, const struct cursor_event *e)
{
    struct consumer *c = CONTAINER_OF(set, struct consumer, set);
    if (e->kind == CURSOR_BATCHES) records_take(c, p);
    cursor_stop(p);
    if (e->kind == CURSOR_UNREADABLE) consumer_go_later(c, c->conf.retry_ms);
    else if (e->kind == CURSOR_DELETED || e->kind == CURSOR_DIVERGED) position_reset(c, p->index);
    else if (lacks_position(c, p->index)) position_take(c, p->index, p->listed);
    return 0;
}
static void responded_cb(struct cursors *set)
{
    struct consumer *c = CONTAINER_OF(set, struct consumer, set);
    positions_commit(c);
    if (!cursors_are_busy(set) && !timer_armed(&c->again)) consumer_go(c);
}
static void fetch(struct consumer *c)
{
    int64_t left = (c->polled_until_ns - os_mono_ns(c->shard->os)) / 1000000;
    c->set.conf.wait_ms = (int32_t)max_i64(min_i64(left, c->conf.fetch_wait_ms), 0);
    records_forget(c);
    for (int32_t i = 0; i < c->places_n; i++) {
        if (!c->places[i].owned) continue;
        cursor_move(&c->cursors[i], c->places[i].position);
        cursor_read(&c->cursors[i], INT64_MAX);
    }
    /* Without partitions the poll just waits. */
    if (!cursors_are_busy(&c->set)) consumer_go_later(c, max_i64(c->set.conf.wait_ms, 1));
}

void fetch_forget(struct consumer *c)
{
    cursors_cancel(&c->set);
    records_forget(c);
}

bool fetch_need(struct consumer *c)
{
    if (c->records_at < c->records_n) return false;
    if (c->metadata.client || c->lookup.client || cursors_are_busy(&c->set)) return true;
    arena_fini(&c->fetch_arena);
    arena_init(&c->fetch_arena);
    bool missing = false;
    for (int32_t i = 0; i < c->places_n; i++) missing |= lacks_position(c, i);
    if (!c->places_n) client_send(c->client, &c->metadata);
    else if (missing) look_up(c);
    else fetch(c);
    return true;
}

/* ---- commits ---- */
static void commit_done(struct client_call *call, int rc)
{
    struct consumer *c = call->arg;
    const struct kp_offset_commit_response *m = &c->commit_resp;
    int code = rc ? KERR_REQUEST_TIMED_OUT : 0;
    for (int32_t i = 0; rc == 0 && i < (m->topics_n ? m->topics[0].partitions_n : 0); i++)
        if (m->topics[0].partitions[i].error_code) code = m->topics[0].partitions[i].error_code;
    if (code == KERR_UNKNOWN_MEMBER_ID || code == KERR_ILLEGAL_GENERATION)
        if (c->generation >= 0) group_lost(c, code == KERR_UNKNOWN_MEMBER_ID);
    if (!c->commit_quiet) c->events.committed(c->events.arg, code);
}
void fetch_commit(struct consumer *c, const int64_t *offsets, int32_t n, bool quiet)
{
    struct kp_offset_commit_request_topic *t;
    client_cancel(&c->commit); /* a quiet one that is under way is overtaken */
    arena_fini(&c->commit_arena);
    arena_init(&c->commit_arena);
    t = arena_zalloc(&c->commit_arena, 1, sizeof *t);
    kp_offset_commit_request_topic_init(t);
    t->name = topic_of(c);
    t->partitions = arena_zalloc(&c->commit_arena, (size_t)n, sizeof *t->partitions);
    for (int32_t i = 0; i < n; i++) {
        if (offsets[i] < 0) continue;
        struct kp_offset_commit_request_partition *p = &t->partitions[t->partitions_n++];
        kp_offset_commit_request_partition_init(p);
        p->partition_index = i;
        p->committed_offset = offsets[i];
        p->committed_metadata = KP_EMPTY;
    }
    /* Who was put out says so, and is refused. */
    c->commit_req.generation_id_or_member_epoch = c->generation < 0 ? 0 : c->generation;
    c->commit_req.member_id = slice_cstr(*c->id ? c->id : "gone");
    c->commit_req.topics = t;
    c->commit_req.topics_n = 1;
    c->commit_quiet = quiet;
    client_send(c->client, &c->commit);
}

/* ---- the calls ---- */
static void call_init(struct consumer *c, struct client_call *call, enum client_to to, int16_t key,
                      int16_t version_max, const void *req, void *resp,
                      void (*done)(struct client_call *call, int rc))
{
    client_call_init(call);
    call->to = to;
    call->name = to == CLIENT_GROUP ? slice_cstr(c->conf.group) : topic_of(c);
    call->key = key;
    call->version_max = version_max;
    call->req = req;
    call->resp = resp;
    call->done = done;
    call->arg = c;
}
void fetch_init(struct consumer *c)
{
    arena_init(&c->fetch_arena);
    arena_init(&c->commit_arena);
    arena_init(&c->records_arena);
    kp_metadata_request_init(&c->metadata_req);
    c->metadata_topic.name = topic_of(c);
    c->metadata_req.topics = &c->metadata_topic;
    c->metadata_req.topics_n = 1;
    call_init(c, &c->metadata, CLIENT_ANY, KP_API_METADATA, -1, &c->metadata_req, &c->metadata_resp,
              metadata_done);
    call_init(c, &c->lookup, CLIENT_GROUP, KP_API_OFFSET_FETCH, 7, &c->lookup_req, &c->lookup_resp,
              lookup_done);
    call_init(c, &c->commit, CLIENT_GROUP, KP_API_OFFSET_COMMIT, 9, &c->commit_req, &c->commit_resp,
              commit_done);
    kp_offset_fetch_request_init(&c->lookup_req);
    cursors_init(&c->set, c->shard,
                 &(struct cursors_conf){.client = c->client,
                                        .convert = reader_convert,
                                        .waits = true,
                                        .bytes_max = FETCH_BYTES,
                                        .partition_bytes_max = PARTITION_BYTES,
                                        .patience_ms = CURSORS_ENDLESS,
                                        .event = partition_event_cb,
                                        .responded = responded_cb});
    kp_offset_commit_request_init(&c->commit_req);
    c->commit_req.group_id = slice_cstr(c->conf.group);
}
