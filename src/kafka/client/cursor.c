/* The requests of a set of cursors to their leaders. A busy cursor is in one queue: its set's `unrouted`, or
 * one of its leader's. While a request has it, that request's partition is its slot. Whatever changes the
 * cursor meanwhile empties the slot, so a response meets only the cursor that it was requested for. */
#include "client/cursor_int.h"
#include "base/backoff.h"
#include "client/client_int.h"
#include "client/connection.h"

#include <stdlib.h>

#define BACKOFF_MS_MIN 20
#define BACKOFF_MS_MAX 500
#define REMOTE_WAIT_MS 10000
#define FETCH_BYTES (8 << 20)
#define LEADER_BYTES_MIN (1 << 20)
#define PARTITION_BYTES_MIN (4 << 20)
#define MARK_BYTES_MIN (16 << 10)
#define MARK_BYTES_MAX (4 << 20)
#define KEPT_BYTES 65536 /* a smaller response gives its memory back */

_Static_assert(CURSOR_EARLIEST == READER_EARLIEST, "both are the time of ListOffsets");

struct leader {
    struct list link;
    struct cursors *set;
    struct list asking, fetching; /* the first has the cursors whose requests do not wait for records */
    struct reader reader;
    struct arena names; /* a cursor may be freed while its request is under way */
    enum cursor_api api;
    int64_t sent_ms, connection;
    int64_t mark_bytes; /* of the last batch that was compared with a mark */
    bool responded;
};

int64_t cursors_now_ms(const struct cursors *set)
{
    return os_mono_ms((set->shard ? set->shard : set->conf.client->shard)->os);
}

void cursors_wake(struct cursors *set)
{
    if (set->shard) timer_set_ms(set->shard, &set->timer, 0);
}

/* ---- leaders ---- */
static struct leader *leader_of(struct cursors *set, int32_t node)
{
    LIST_FOREACH(it, &set->leaders)
    {
        struct leader *l = LIST_ENTRY(it, struct leader, link);
        if (l->reader.conf.node == node) return l;
    }

    struct leader *l = xcalloc(1, sizeof *l);
    l->set = set;
    list_init(&l->asking);
    list_init(&l->fetching);
    reader_init(&l->reader, set->conf.client, (struct reader_conf){.node = node});
    list_push_back(&set->leaders, &l->link);
    return l;
}

static void leader_free(struct leader *l)
{
    reader_fini(&l->reader);
    arena_fini(&l->names);
    list_remove(&l->link);
    free(l);
}

void cursors_trim(struct cursors *set)
{
    LIST_FOREACH(it, &set->leaders)
    {
        struct leader *l = LIST_ENTRY(it, struct leader, link);
        if (list_empty(&l->asking) && list_empty(&l->fetching)) leader_free(l);
    }
}

/* ---- queues ---- */
static void cursor_unslot(struct cursor *c)
{
    if (c->slot) c->slot->arg = NULL;
    c->slot = NULL;
}

/* Puts a cursor into the queue that its step and its route call for. */
static void cursor_requeue(struct cursor *c)
{
    struct cursors *set = c->set;
    struct list *queue = c->step == CURSOR_IDLE ? NULL : &set->unrouted;
    ASSERT(set);
    if (queue && c->routed) {
        struct leader *l = leader_of(set, c->leader);
        queue = cursor_step_api(c) == CURSOR_FETCH ? &l->fetching : &l->asking;
    }
    if (queue == c->queue) return;

    if (!set->busy_n) set->failing_ms = -1;
    set->busy_n += (queue != NULL) - (c->queue != NULL);
    list_remove(&c->link);
    if (queue) list_push_back(queue, &c->link);
    c->queue = queue;
}

void cursor_unroute(struct cursor *c)
{
    cursor_unslot(c);
    cursor_step_retry(c);
    c->routed = false;
    cursor_requeue(c);
}

void cursor_reroute(struct cursor *c)
{
    c->failures += c->failures < INT32_MAX;
    cursor_unroute(c);
    bool rests = c->missing == CURSOR_TOPIC_DELETED && c->set->conf.refresh_ms;
    cursors_lookup_after(c->set, rests ? c->set->conf.refresh_ms
                                       : backoff_after_ms(c->failures, BACKOFF_MS_MIN, BACKOFF_MS_MAX));
}

void cursor_route(struct cursor *c, int32_t leader, int32_t leader_epoch, int32_t replicas_n)
{
    ASSERT(leader >= 0);
    if (c->leader >= 0 && (c->leader != leader || c->leader_epoch != leader_epoch)) {
        cursor_unslot(c);
        cursor_step_retry(c);
        cursor_doubt(c);
    }

    c->leader = leader;
    c->leader_epoch = leader_epoch;
    c->replicas_n = replicas_n;
    c->routed = true;
    cursor_requeue(c);
}

/* ---- tasks ---- */
static void cursor_begin(struct cursor *c, enum cursor_step step)
{
    if (c->closed) return;
    cursor_unslot(c);
    if (step != CURSOR_COMPARING) c->compared = NULL;
    cursor_step_begin(c, step);
    (void)cursor_step_finish(c);
    cursor_requeue(c);
    if (!c->queue) return;
    if (!c->routed) cursors_lookup_after(c->set, 0);
    cursors_wake(c->set);
}

void cursor_read(struct cursor *c, int64_t limit)
{
    c->limit = limit;
    cursor_begin(c, CURSOR_READING);
}

void cursor_list(struct cursor *c, int64_t time_ms)
{
    c->asked = time_ms;
    c->listed = -1;
    cursor_begin(c, CURSOR_LISTING);
}

void cursor_ask_epoch(struct cursor *c, int32_t epoch)
{
    c->asked = epoch;
    c->epoch_end = (struct mark_epoch_end){-1, -1};
    cursor_begin(c, CURSOR_ASKING_EPOCH);
}

void cursor_compare(struct cursor *c, struct mark *m)
{
    c->compared = m;
    c->starved_n = 0;
    m->result = MARK_DUE;
    cursor_begin(c, CURSOR_COMPARING);
}

void cursor_stop(struct cursor *c)
{
    cursor_begin(c, CURSOR_IDLE);
}

void cursor_close(struct cursor *c)
{
    cursor_stop(c);
    c->closed = true;
}

bool cursor_next_batch(struct cursor *c, struct reader_batch *b)
{
    if (!c->fetched || c->fetched->offset != c->offset || !reader_take_batch(c->fetched, b)) return false;
    cursor_step_pass(c, &b->head);
    c->set->taken_bytes += (int64_t)b->bytes.n;
    return true;
}

/* ---- requests ---- */
/* Adds the cursors of a queue that are due, and whose requests can be joined. Lowers *next_ms to the time
 * when the next of the others is due. Returns the time to list. */
static int64_t leader_gather(struct leader *l, struct list *queue, int64_t *next_ms)
{
    struct cursors *set = l->set;
    struct reader *r = &l->reader;
    int64_t now_ms = cursors_now_ms(set);
    struct slice topic = {0};
    LIST_FOREACH(it, queue)
    {
        struct cursor *c = LIST_ENTRY(it, struct cursor, link);
        int64_t due_ms = set->conf.prepare ? set->conf.prepare(set, c) : 0;
        if (due_ms > now_ms) *next_ms = min_i64(*next_ms, due_ms);
        if (due_ms > now_ms || c->queue != queue) continue;

        const struct cursor_request q = cursor_step_request(c);
        if (!r->partitions_n) l->api = cursor_step_api(c);
        else if (l->api != cursor_step_api(c) ||
                 (l->api == CURSOR_LIST_OFFSETS && q.offset != r->partitions->offset))
            continue;
        if (!topic.p || !slice_eq(topic, c->topic)) topic = arena_slice_dup(&l->names, c->topic);
        struct reader_partition *p = reader_add(r, topic, c->index, q.offset);
        p->topic_id = c->topic_id;
        p->leader_epoch = c->leader_epoch;
        p->last_epoch = q.epoch;
        p->arg = c;
        if (l->api == CURSOR_FETCH && r->partitions_n == set->conf.partitions_max) break;
    }
    return r->partitions_n ? r->partitions->offset : 0;
}

static void fetch_size(struct leader *l, int64_t next_ms)
{
    const struct cursors_conf *conf = &l->set->conf;
    struct reader *r = &l->reader;
    int leaders_n = 0;
    LIST_FOREACH(it, &l->set->leaders)
    leaders_n += !list_empty(&LIST_ENTRY(it, struct leader, link)->fetching);

    r->conf.bytes_min = conf->waits;
    r->conf.wait_ms = conf->waits ? (int32_t)min_i64(conf->wait_ms, next_ms - l->sent_ms) : 0;
    r->conf.bytes_max = (int32_t)max_i64(
        (conf->bytes_max ? conf->bytes_max : FETCH_BYTES) / max_i64(leaders_n, 1), LEADER_BYTES_MIN);
    r->conf.partition_bytes_max =
        conf->partition_bytes_max
            ? conf->partition_bytes_max
            : (int32_t)max_i64(PARTITION_BYTES_MIN, r->conf.bytes_max / r->partitions_n);

    /* A mark needs one batch. Only the first partition is sure to get one that exceeds its limit. The limits
     * fit the response, so an empty answer means that a limit was too low. */
    int64_t first_bytes = max_i64(l->mark_bytes + l->mark_bytes / 4, MARK_BYTES_MIN), total_bytes = 0;
    for (int i = 0; i < r->partitions_n; i++) {
        const struct cursor *c = r->partitions[i].arg;
        if (c->step != CURSOR_COMPARING) continue;
        int64_t bytes = backoff_after_ms(2 * (int64_t)c->starved_n + 1, first_bytes, MARK_BYTES_MAX);
        r->partitions[i].bytes_max = i ? (int32_t)bytes : 1;
        if ((total_bytes += bytes) > r->conf.bytes_max) r->partitions_n = (int)max_i64(i, 1);
    }
    if (conf->adjust) conf->adjust(l->set, r);
}

static void leader_responded_cb(struct reader *r);

/* Lowers *next_ms as leader_gather does. */
static void leader_send(struct leader *l, int64_t *next_ms)
{
    const struct cursors_conf *conf = &l->set->conf;
    struct reader *r = &l->reader;
    int64_t own_next_ms = INT64_MAX;
    r->partitions_n = 0;
    arena_reset(&l->names);
    int64_t time_ms = leader_gather(l, &l->asking, &own_next_ms);
    if (!r->partitions_n) (void)leader_gather(l, &l->fetching, &own_next_ms);
    if (!r->partitions_n) {
        *next_ms = min_i64(*next_ms, own_next_ms);
        return;
    }

    int64_t timeout_ms = conf->timeout_ms ? conf->timeout_ms : conf->client->conf.timeout_ms;
    l->sent_ms = cursors_now_ms(l->set);
    r->conf = (struct reader_conf){.node = r->conf.node,
                                   .read_committed = conf->read_committed,
                                   .incremental = conf->incremental,
                                   .wait_ms = (int32_t)min_i64(timeout_ms / 2, REMOTE_WAIT_MS),
                                   .timeout_ms = timeout_ms};
    if (l->api == CURSOR_FETCH) fetch_size(l, own_next_ms);
    for (struct reader_partition *p = r->partitions; p < r->partitions + r->partitions_n; p++)
        ((struct cursor *)p->arg)->slot = p;

    if (l->api == CURSOR_FETCH) reader_fetch(r, leader_responded_cb);
    else if (l->api == CURSOR_LIST_OFFSETS) reader_seek(r, time_ms, leader_responded_cb);
    else reader_ask_epochs(r, leader_responded_cb);
}

/* Returns when the next cursor is due that is now waiting for its time. */
static int64_t leaders_send(struct cursors *set)
{
    int64_t next_ms = INT64_MAX;
    LIST_FOREACH(it, &set->leaders)
    {
        struct leader *l = LIST_ENTRY(it, struct leader, link);
        if (!reader_busy(&l->reader)) leader_send(l, &next_ms);
    }
    return next_ms;
}

/* ---- responses ---- */
int cursor_fail(struct cursor *c, struct cursor_event e, int64_t since_ms)
{
    struct cursors *set = c->set;
    int64_t patience_ms = set->conf.patience_ms;
    bool lasts = cursor_cause_lasts(e.cause) || !client_error_passes(e.rc);
    if (!lasts && set->failing_ms < 0) set->failing_ms = since_ms;
    bool expired = !patience_ms || (c->failures && cursors_now_ms(set) - set->failing_ms >= patience_ms);

    e.kind = CURSOR_UNREADABLE;
    e.log_start = e.high_watermark = -1;
    e.final = patience_ms != CURSORS_ENDLESS && (lasts || expired);
    if (e.final) {
        cursor_stop(c);
        cursor_unroute(c);
        c->failures = 0;
    } else cursor_reroute(c);
    return e.final || e.cause != CURSOR_PASSING ? set->conf.event(set, c, &e) : 0;
}

static struct cursor_response response_of(const struct leader *l, struct reader_partition *p)
{
    const struct reader *r = &l->reader;
    bool has_bounds = l->api == CURSOR_FETCH && !p->error;
    struct cursor_response x = {
        .error = p->error,
        .connection = l->connection,
        .by_name = l->api == CURSOR_FETCH && r->call.version <= READER_VERSION_WITH_NAMES,
        .log_start = has_bounds ? p->log_start_offset : -1,
        .high_watermark = has_bounds ? p->high_watermark : -1,
        .end = r->conf.read_committed ? p->last_stable_offset : p->high_watermark,
        .listed = p->offset,
        .epoch_end = {p->diverging_epoch, p->diverging_offset},
    };

    struct reader_batch b;
    if (has_bounds && l->set->conf.convert) l->set->conf.convert(p);
    if (has_bounds && reader_peek_batch(p, &b)) {
        x.batch = b.bytes.p;
        x.head = b.head;
    }
    x.malformed = p->malformed;
    return x;
}

/* Ends a read that has reached its limit. */
static int cursor_settle(struct cursor *c)
{
    const struct cursor_event end = {.kind = CURSOR_END, .log_start = -1, .high_watermark = -1};
    bool ends = cursor_step_finish(c);
    if (ends) cursor_unslot(c);
    cursor_requeue(c);
    return ends ? c->set->conf.event(c->set, c, &end) : 0;
}

/* A cursor that has got nothing keeps its slot. Any other sets *moved. */
static int cursor_receive(struct leader *l, struct cursor *c, struct reader_partition *p, bool *moved)
{
    struct cursors *set = l->set;
    struct cursor_response x = response_of(l, p);
    struct cursor_event e;
    struct reader_batch mark;
    if (c->step == CURSOR_COMPARING && x.batch) l->mark_bytes = x.head.bytes;
    enum cursor_outcome outcome = cursor_step(c, &x, &e);
    bool resumes = outcome == CURSOR_RESUMES && reader_take_batch(p, &mark);
    if (resumes) {
        x = response_of(l, p);
        outcome = cursor_step(c, &x, &e);
    }

    bool is_empty =
        outcome == CURSOR_STARVED || (outcome == CURSOR_YIELDS && e.kind == CURSOR_BATCHES && !x.batch);
    c->starved_n = is_empty ? c->starved_n + (c->starved_n < INT32_MAX) : 0;
    if (!is_empty || resumes) {
        *moved = true;
        cursor_unslot(c);
    }
    if (outcome != CURSOR_YIELDS) return cursor_settle(c);
    if (e.kind == CURSOR_UNREADABLE) return cursor_fail(c, e, l->sent_ms);

    if (!is_empty) {
        set->failing_ms = -1;
        c->failures = 0;
    }
    cursor_requeue(c);
    if (x.batch && c->queue) { /* the others come first in the next request */
        list_remove(&c->link);
        list_push_back(c->queue, &c->link);
    }
    c->fetched = e.kind == CURSOR_BATCHES ? p : NULL;
    int rc = set->conf.event(set, c, &e);
    c->fetched = NULL;
    return rc ? rc : cursor_settle(c);
}

/* The leader may have restarted. */
static int request_fail(const struct leader *l, struct cursor *c)
{
    const struct reader *r = &l->reader;
    cursor_unslot(c);
    cursor_doubt(c);
    if (session_is_lost(r->error) && ((const struct kp_fetch_request *)r->call.req)->session_epoch > 0)
        return 0;

    const struct cursor_event e = {.cause = CURSOR_UNREACHABLE,
                                   .rc = r->rc ? r->rc : err_of_kafka(r->error),
                                   .why = r->rc ? r->why : kafka_error_text(r->error)};
    return cursor_fail(c, e, l->sent_ms);
}

/* Passes the response on, unless rc is an error already. */
static int leader_receive(struct leader *l, int rc)
{
    struct reader *r = &l->reader;
    const struct reader_partition *end = r->partitions + r->partitions_n;
    bool moved = (r->throttled && l->set->conf.patience_ms) || (l->api == CURSOR_FETCH && r->conf.bytes_min);
    if (r->throttled) l->set->failing_ms = -1;
    for (struct reader_partition *p = r->partitions; rc == 0 && p < end; p++) {
        if (!p->arg) moved = true;
        else if (r->rc || r->error) rc = request_fail(l, p->arg);
        else if (p->received) rc = cursor_receive(l, p->arg, p, &moved);
    }

    const struct cursor_event stall = {
        .cause = CURSOR_PASSING, .rc = ERR_REQUEST_TIMED_OUT, .why = "its leader returns no records"};
    for (struct reader_partition *p = r->partitions; p < end; p++) {
        struct cursor *c = p->arg;
        if (c) cursor_unslot(c);
        if (c && rc == 0 && !moved) rc = cursor_fail(c, stall, l->sent_ms);
    }
    l->responded = false;
    return rc;
}

static void leader_responded_cb(struct reader *r)
{
    struct leader *l = CONTAINER_OF(r, struct leader, reader);
    struct cursors *set = l->set;
    l->responded = true;
    l->connection = client_connection_id(set->conf.client, r->conf.node);
    if (!set->shard) return;

    int64_t taken_bytes = set->taken_bytes;
    int rc = leader_receive(l, 0);
    ASSERT(rc == 0);
    if (set->taken_bytes - taken_bytes < KEPT_BYTES) client_call_forget(&r->call);
    cursors_wake(set);
    if (set->conf.responded) set->conf.responded(set);
}

/* ---- a set on a loop ---- */
static void cursors_timer_cb(struct timer *t, struct shard *s)
{
    struct cursors *set = CONTAINER_OF(t, struct cursors, timer);
    if (set->paused) return;
    int64_t next_ms = leaders_send(set), now_ms = cursors_now_ms(set);
    if (!cursors_lookup_is_busy(set) && set->lookup.due_ms <= now_ms) cursors_lookup_send(set);
    if (!cursors_lookup_is_busy(set)) next_ms = min_i64(next_ms, set->lookup.due_ms);
    if (next_ms != INT64_MAX && !timer_armed(t)) timer_set_ms(s, t, next_ms - now_ms);
}

/* ---- a set that blocks ---- */
static int lookup_run(struct cursors *set)
{
    struct shard *shard = set->conf.client->shard;
    bool has_work = false;
    LIST_FOREACH(it, &set->leaders)
    {
        const struct leader *l = LIST_ENTRY(it, struct leader, link);
        has_work |= !list_empty(&l->asking) || !list_empty(&l->fetching);
    }
    while (!has_work && cursors_now_ms(set) < set->lookup.due_ms)
        shard_turn(shard, set->lookup.due_ms * 1000000);
    if (cursors_now_ms(set) < set->lookup.due_ms) return 0;

    int rc = 0;
    for (cursors_lookup_send(set); cursors_lookup_is_busy(set); rc = cursors_lookup_receive(set))
        while (cursors_lookup_is_busy(set)) shard_turn(shard, INT64_MAX);
    return rc;
}

int cursors_round(struct cursors *set)
{
    ASSERT(!set->shard);
    ASSERT(!set->conf.prepare);
    struct shard *shard = set->conf.client->shard;
    shard_turn(shard, 0); /* an idle loop has a stale clock and closed connections */
    int rc = list_empty(&set->unrouted) && !set->conf.refresh_ms ? 0 : lookup_run(set);
    if (rc) return rc;

    (void)leaders_send(set);
    LIST_FOREACH(it, &set->leaders)(void) reader_wait(&LIST_ENTRY(it, struct leader, link)->reader);
    LIST_FOREACH(it, &set->leaders)
    {
        struct leader *l = LIST_ENTRY(it, struct leader, link);
        if (l->responded) rc = leader_receive(l, rc);
        reader_forget(&l->reader);
    }
    return rc;
}

int cursors_finish(struct cursors *set)
{
    int rc = 0;
    while (rc == 0 && cursors_are_busy(set)) rc = cursors_round(set);
    return rc;
}

/* ---- life ---- */
void cursors_init(struct cursors *set, struct shard *shard, const struct cursors_conf *conf)
{
    *set = (struct cursors){.conf = *conf, .shard = shard, .failing_ms = -1, .timer.fire = cursors_timer_cb};
    list_init(&set->all);
    list_init(&set->unrouted);
    list_init(&set->leaders);
    cursors_lookup_init(set);
}

void cursors_add(struct cursors *set, struct cursor *c)
{
    c->set = set;
    c->leader = c->leader_epoch = c->replicas_n = -1;
    cursor_step_init(c);
    list_init(&c->link);
    list_push_back(&set->all, &c->in_set);
}

void cursors_remove(struct cursor *c)
{
    cursor_stop(c);
    list_remove(&c->in_set);
}

void cursors_cancel(struct cursors *set)
{
    LIST_FOREACH(it, &set->all) cursor_stop(LIST_ENTRY(it, struct cursor, in_set));
    cursors_trim(set);
}

void cursors_fini(struct cursors *set)
{
    cursors_cancel(set);
    if (set->shard) timer_cancel(set->shard, &set->timer);
    cursors_lookup_fini(set);
}
