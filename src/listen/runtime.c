/* See runtime.h.
 *
 *   rebalanced (librdkafka) -- assign: each partition is ASSIGNED, and again whenever the tracker moves it
 *                           \- revoke: each is REVOKED; once all are DRAINED: commit, give back
 *                           \- lost:   each is LOST at once; nothing may be committed
 *
 * Invariants
 * 1. Nothing is committed beyond a record that is not done: offsets come from the core only.
 * 2. A rebalance that takes partitions away is answered when nothing of them runs any more and what is done
 * is committed, in librdkafka's callback: a commit after it may belong to another generation. */
#include "listen/runtime_int.h"
#include "listen/own_letters.h"
#include "listen/subscription.h"
#include "base/grow.h"
#include "base/text.h"
#include "os/blocking.h"
#include "rk/close.h"
#include "rk/conf.h"
#include "rk/lost.h"
#include "rk/trouble.h"

#define FULL_MS 100           /* a partition may be full so long before it is paused */
#define POLL_MESSAGES 256     /* a step: handlers' ends are looked at between */
#define AHEAD_MS 100          /* of the handlers' work, which a feeder may ask for ahead */
#define AHEAD_MS_MAX 1000     /* the same from a distant broker */
#define AHEAD_PER_SUCCESS 4
#define CLOSE_FLUSH_MS 5000
#define CLIENT_WAIT_MS 100  /* librdkafka's own timers, where no event tells of them */

void runtime_say(struct runtime *r, const char *level, const char *fmt, ...)
{
    char text[600];
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    r->o.say(r->o.arg, level, text);
}

/* Returns true if a lasting fault is to be logged now. */
bool runtime_is_news(struct runtime *r, const char *reason)
{
    return outage_note(&r->outages, reason, 0, os_now_mono_ms());
}

void runtime_tell(struct runtime *r, enum runtime_event event, const rd_kafka_topic_partition_list_t *parts,
                  const char *why)
{
    if (r->o.event) r->o.event(r->o.arg, event, parts, why);
}

static void fatal(struct runtime *r, const char *why)
{
    if (!r->fatal) r->fatal = xstrdup(why);
}

/* ---- partitions by number ---- */
struct place_key {
    const struct place *places;
    const char *topic;
    int32_t partition;
};

static bool place_has_key(const void *number, const void *arg)
{
    const struct place_key *key = arg;
    const struct place *p = &key->places[(uintptr_t)number - 1];
    return p->partition == key->partition && strcmp(p->topic, key->topic) == 0;
}

int32_t runtime_place_of(struct runtime *r, const char *topic, int32_t partition)
{
    uint64_t hash = hash_bytes((uint64_t)partition, topic, strlen(topic));
    void *number =
        map_get(&r->numbers, hash, &(struct place_key){r->places, topic, partition}, place_has_key);
    if (number) return (int32_t)((uintptr_t)number - 1);
    map_put(&r->numbers, hash, (void *)((uintptr_t)r->places_n + 1));
    r->places = grown(r->places, r->places_n, &r->places_cap, sizeof *r->places);
    r->places[r->places_n] = (struct place){.topic = xstrdup(topic), .partition = partition};
    return r->places_n++;
}

/* ---- the core ---- */

static void update_stopped(struct runtime *r, int32_t place)
{
    const struct place *p = &r->places[place];
    if (p->held)
        tracker_pause(r->o.tracker, p->topic, p->partition, r->paused || p->paused || p->stuck || p->seeking);
}

static void set_full(struct runtime *r, int32_t place, bool full)
{
    struct place *p = &r->places[place];
    if (p->full == full) return;
    p->full = full;
    p->full_ms = os_now_mono_ms();
    if (!p->stuck) r->full_n += full ? 1 : -1;
    if (!full) r->more = true; /* what was not polled waits without another event */
    r->may_unpark |= p->stuck && !full;
}

/* The partition's records are void, so it has room again. */
static void set_empty(struct runtime *r, int32_t place)
{
    struct place *p = &r->places[place];
    parked_discard(&p->parked, &r->parked_bytes);
    set_full(r, place, false);
    if (!p->stuck) return;
    p->stuck = false;
    update_stopped(r, place);
}

void task_view(struct task *t)
{
    if (t->view.topic) return;
    message_record(t->message, rd_kafka_topic_name(t->message->rkt), &t->headers, &t->view);
    message_point(&t->headers, &t->view, 1);
}

static void task_free(struct task *t)
{
    struct runtime *r = t->runtime;
    rd_kafka_message_t *m;
    memcpy(&m, &t->message, sizeof m);
    if (m) rd_kafka_message_destroy(m);
    else {
        r->fed_n--;
        runtime_withdraw(t);
        r->o.returned(r->o.arg, t);
    }
    message_headers_fini(&t->headers);
    strbuf_fini(&t->key_json);
    strbuf_fini(&t->value_json);
    strbuf_fini(&t->stderr_line);
    strbuf_fini(&t->why);
    free(t);
}

static void apply(struct runtime *r, const struct listen_effect *x)
{
    struct task *t = x->cookie;
    switch (x->type) {
    case LISTEN_BEGIN:
        t->record = x->record;
        t->attempt = x->attempt;
        if (!r->consumer || r->o.counts) t->began_ms = os_now_mono_ms();
        strbuf_reset(&t->stderr_line);
        r->o.begin(r->o.arg, t);
        break;
    case LISTEN_BURY:
        t->record = x->record;
        runtime_send_dead_letter(r, t);
        break;
    case LISTEN_FORGET:
        if (r->commit_due_ms < 0) r->commit_due_ms = os_now_mono_ms() + r->o.commit_ms;
        if (r->consumer && x->partition >= 0) r->places[x->partition].progressed = true;
        r->since_commit++;
        if (r->o.commit_records && r->since_commit >= r->o.commit_records) r->commit_due_ms = 0;
        if (x->attempt) r->done_n++;
        if (t) task_free(t);
        break;
    case LISTEN_PAUSE:
        set_full(r, x->partition, true);
        break;
    case LISTEN_RESUME:
        set_full(r, x->partition, false);
        break;
    case LISTEN_DRAINED:
        if (r->places[x->partition].leaving && !r->places[x->partition].drained) r->leaving_n--;
        r->places[x->partition].drained = true;
        break;
    }
}

void runtime_core_step(struct runtime *r, struct listen_event *ev)
{
    struct listen_effects e;
    uint64_t random = hash_u64(++r->seed);
    listen_effects_init(&e);
    ev->now_ms = os_now_mono_ms();
    ev->random = (double)(random >> 11) / (double)(1ull << 53);
    listen_step(&r->core, ev, &e);
    r->deadline_ms = e.deadline_ms;
    bool nested = r->due_n > 0;
    for (int i = 0; i < e.n; i++) {
        r->due = grown(r->due, r->due_n, &r->due_cap, sizeof *r->due);
        r->due[r->due_n++] = e.v[i];
    }
    listen_effects_fini(&e);
    /* An effect may lead to another step, as each duplicate of a backlog does. Its effects come
     * after these.
     */
    if (nested) return;
    for (int i = 0; i < r->due_n; i++) {
        const struct listen_effect x = r->due[i];
        apply(r, &x);
    }
    r->due_n = 0;
}

static void failure_log(struct runtime *r, struct task *t)
{
    struct strbuf shown = {0}; /* a handler may have made it of the record */
    task_view(t);
    uint64_t record = hash_u64((uint64_t)t->view.offset) ^
                      hash_bytes((uint64_t)t->view.partition, t->view.topic, strlen(t->view.topic));
    text_add_printable(&shown, strbuf_slice(&t->why));
    if (t->own_fault || outage_note(&r->failures, strbuf_cstr(&shown), record, os_now_mono_ms()))
        runtime_say(r, "WARN", "%s-%d at offset %lld, attempt %d: %s", t->view.topic, t->view.partition,
                    (long long)t->view.offset, t->attempt, strbuf_cstr(&shown));
    strbuf_fini(&shown);
}

static void failures_sum_up(struct runtime *r, int64_t now_ms)
{
    const char *reason;
    for (int64_t n; (n = outage_take_hidden(&r->failures, now_ms, &reason)) > 0;)
        runtime_say(r, "WARN", "%lld more attempt%s failed: %s", (long long)n, n == 1 ? "" : "s", reason);
}

bool task_is_last_attempt(const struct task *t)
{
    return t->attempt >= t->runtime->o.listen.attempts_max;
}

bool task_is_leaving(const struct task *t)
{
    return listen_is_leaving(&t->runtime->core, t->record);
}

void runtime_forget_pace(struct runtime *r)
{
    r->pace.successes_n = 0;
}

static void pace_note(struct runtime *r, const struct task *t, enum listen_result result)
{
    r->pace.last_ms = os_now_mono_ms();
    r->pace.successes_n = result == LISTEN_OK ? r->pace.successes_n + 1 : 0;
    double weight = 1.0 / (double)max_i64(min_i64(r->pace.successes_n, 8), 1);
    r->pace.handler_ms += weight * ((double)(r->pace.last_ms - t->began_ms) - r->pace.handler_ms);
}

static void attempt_count(struct counts *c, const struct task *t, enum count_result result)
{
    counts_add(c, result, 1);
    if (result != COUNT_DUPLICATE) counts_time(c, os_now_mono_ms() - t->began_ms);
}

void task_done(struct task *t, enum listen_result result, const char *why)
{
    struct runtime *r = t->runtime;
    struct listen_event ev = {.type = LISTEN_RESULT, .record = t->record, .pause_ms = t->pause_ms};
    t->pause_ms = 0; /* of this attempt alone */
    if (!r->consumer) pace_note(r, t, result);
    strbuf_reset(&t->why);
    if (why) strbuf_add_cstr(&t->why, why);
    enum count_result success = t->is_repeat ? COUNT_DUPLICATE : COUNT_HANDLED;
    if (r->o.ended && !r->o.ended(r->o.arg, t, result)) return;
    if (result == LISTEN_RETRY || result == LISTEN_DEAD) failure_log(r, t);
    ev.result = result;
    bool over = result == LISTEN_DEAD || (result == LISTEN_RETRY && task_is_last_attempt(t));
    if (r->o.counts && result != LISTEN_AGAIN)
        attempt_count(r->o.counts, t, result == LISTEN_OK ? success : over ? COUNT_DEAD : COUNT_RETRIED);
    if (over) r->o.given_up(r->o.arg, t);
    if (result == LISTEN_OK) t->fate = TASK_HANDLED;
    else if (over && !r->o.listen.dead_letters) t->fate = TASK_GIVEN_UP;
    runtime_core_step(r, &ev);
}

void task_wait(struct task *t, const char *why)
{
    struct strbuf shown = {0};
    text_add_printable(&shown, slice_cstr(why));
    if (runtime_is_news(t->runtime, strbuf_cstr(&shown)))
        runtime_say(t->runtime, "ERROR", "%.500s; retrying every second while records wait",
                    strbuf_cstr(&shown));
    strbuf_fini(&shown);
    t->pause_ms = LISTEN_WAIT_MS;
    task_done(t, LISTEN_AGAIN, why);
}

/* ---- rebalances ---- */
static void runtime_log_cb(void *arg, const char *level, const char *text)
{
    struct runtime *r = arg;
    r->o.say(r->o.arg, level, text);
}

static void runtime_positioned_cb(void *arg, const struct tracker_position *at)
{
    struct runtime *r = arg;
    int32_t place = runtime_place_of(r, at->topic, at->partition);
    runtime_core_step(r, &(struct listen_event){.type = LISTEN_LOST, .partition = place});
    runtime_core_step(r, &(struct listen_event){.type = LISTEN_ASSIGNED,
                                                .partition = place,
                                                .offset = at->offset,
                                                .done = at->metadata,
                                                .uncommitted = at->uncommitted});
    set_empty(r, place);
    r->places[place].drained = r->places[place].seeking;
    if (at->uncommitted) r->commit_due_ms = 0;
}

static int64_t runtime_unfinished_cb(void *arg, const char *topic, int32_t partition)
{
    struct runtime *r = arg;
    return listen_unfinished(&r->core, runtime_place_of(r, topic, partition));
}

static void assign(struct runtime *r, rd_kafka_topic_partition_list_t *parts)
{
    for (int i = 0; i < parts->cnt; i++) {
        int32_t place = runtime_place_of(r, parts->elems[i].topic, parts->elems[i].partition);
        if (r->places[place].held) continue;
        r->places[place].held = true;
        runtime_core_step(r,
                          &(struct listen_event){.type = LISTEN_ASSIGNED, .partition = place, .offset = -1});
    }
    tracker_assign(r->o.tracker, parts);
    for (int i = 0; i < parts->cnt; i++)
        runtime_say(r, "INFO", "assigned %s-%d", parts->elems[i].topic, parts->elems[i].partition);
    runtime_tell(r, RUNTIME_ASSIGNED, parts, NULL);
    for (int i = 0; i < parts->cnt; i++)
        update_stopped(r, runtime_place_of(r, parts->elems[i].topic, parts->elems[i].partition));
}

static void drop(struct runtime *r, int32_t place)
{
    struct listen_event ev = {.type = LISTEN_LOST, .partition = place};
    struct place *p = &r->places[place];
    if (p->seeking) r->seeking_n--;
    p->held = p->leaving = p->drained = p->seeking = false;
    set_empty(r, place);
    runtime_core_step(r, &ev);
}

static void give_back(struct runtime *r, rd_kafka_topic_partition_list_t *parts)
{
    r->leaving_n = 0;
    tracker_unassign(r->o.tracker, parts);
    for (int i = 0; i < parts->cnt; i++)
        drop(r, runtime_place_of(r, parts->elems[i].topic, parts->elems[i].partition));
}

#define DRAIN_WAIT_MS 100
#define TOPICS_ASK_MS 5000

static void revoke(struct runtime *r, rd_kafka_topic_partition_list_t *parts, bool lost)
{
    for (int i = 0; i < parts->cnt; i++) {
        int32_t place = runtime_place_of(r, parts->elems[i].topic, parts->elems[i].partition);
        struct listen_event ev = {.type = LISTEN_REVOKED, .partition = place};
        if (!r->places[place].held) continue;
        runtime_say(r, lost ? "WARN" : "INFO", "%s %s-%d", lost ? "lost" : "revoked", parts->elems[i].topic,
                    parts->elems[i].partition);
        if (lost) continue; /* somebody else may have it: what is done is not ours to commit */
        r->places[place].leaving = true;
        r->places[place].drained = false; /* a seek may have waited for that */
        r->leaving_n++;
        runtime_core_step(r, &ev);
    }
    while (r->leaving_n > 0) {
        r->o.wait(r->o.arg, DRAIN_WAIT_MS);
        runtime_letters_poll(r);
    }
    runtime_tell(r, lost ? RUNTIME_LOST : RUNTIME_REVOKED_BEFORE_COMMIT, parts, NULL);
    if (!lost && !(r->closed && r->unanswered)) runtime_commit(r, true);
    if (!lost) runtime_tell(r, RUNTIME_REVOKED_AFTER_COMMIT, parts, NULL);
    give_back(r, parts);
}

static void rebalanced(rd_kafka_t *rk, rd_kafka_resp_err_t err, rd_kafka_topic_partition_list_t *parts,
                       void *opaque)
{
    struct runtime *r = opaque;
    struct strbuf why = {0};
    bool given = err == RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS;
    if (!rk_rebalance_begin(rk, err, parts, rebalanced, r)) return;
    if (given && !parts->cnt && subscription_is_too_wide(rk, TOPICS_ASK_MS, &why))
        runtime_say(r, "ERROR", "%s", why.s);
    strbuf_fini(&why);
    if (given) assign(r, parts);
    else revoke(r, parts, rk_assignment_lost(rk));
}

bool runtime_away(int err)
{
    return err == RD_KAFKA_RESP_ERR__TRANSPORT || err == RD_KAFKA_RESP_ERR__RESOLVE ||
           err == RD_KAFKA_RESP_ERR__TIMED_OUT;
}

static void on_error(rd_kafka_t *rk, int err, const char *reason, void *opaque)
{
    struct runtime *r = opaque;
    char detail[256];
    err = rk_error_code(err, reason);
    /* A broker gives a producer ID only to a principal that may write to some topic. */
    if (rk == r->producer &&
        rd_kafka_fatal_error(rk, detail, sizeof detail) == RD_KAFKA_RESP_ERR_CLUSTER_AUTHORIZATION_FAILED)
        fatal(r, "not authorized to write dead letters; grant the Write permission on the dead-letter topic, "
                 "or turn dead letters off");
    else if (err == RD_KAFKA_RESP_ERR__AUTHENTICATION || err == RD_KAFKA_RESP_ERR__FATAL ||
             err == RD_KAFKA_RESP_ERR_FENCED_INSTANCE_ID)
        fatal(r, reason);
    else if (runtime_away(err)) { /* librdkafka tells each attempt */
        if (os_now_mono_ms() < r->away_ms) return;
        r->away_ms = os_now_mono_ms() + RUNTIME_AWAY_MS;
        runtime_say(r, "WARN", "%s; retrying", reason);
    } else if (err != RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN && runtime_is_news(r, reason))
        runtime_say(r, "WARN", "%s", reason);
}

/* ---- seeks ---- */
void runtime_seek(struct runtime *r, const char *topic, int32_t partition, int64_t offset)
{
    int32_t place = runtime_place_of(r, topic, partition);
    struct place *p = &r->places[place];
    struct listen_event ev = {.type = LISTEN_REVOKED, .partition = place};
    if (!p->held) return;
    p->seek_to = offset;
    if (p->seeking) return;
    p->seeking = true;
    p->drained = false;
    r->seeking_n++;
    update_stopped(r, place);
    runtime_core_step(r, &ev);
}

/* Nothing of it runs any more: what is done is committed, then it begins anew. */
static void finish_seek(struct runtime *r, int32_t place)
{
    struct place *p = &r->places[place];
    struct listen_event gone = {.type = LISTEN_LOST, .partition = place},
                        again = {.type = LISTEN_ASSIGNED, .partition = place, .offset = -1};
    runtime_commit(r, false);
    runtime_core_step(r, &gone);
    runtime_core_step(r, &again);
    tracker_seek(r->o.tracker, p->topic, p->partition, p->seek_to);
    p->seeking = p->drained = false;
    r->seeking_n--;
    set_empty(r, place);
    update_stopped(r, place);
}

static void finish_seeks(struct runtime *r)
{
    for (int i = 0; r->seeking_n && i < r->places_n; i++)
        if (r->places[i].seeking && r->places[i].drained) finish_seek(r, i);
}

bool runtime_holds(struct runtime *r, const char *topic, int32_t partition)
{
    int32_t place = runtime_place_of(r, topic, partition); /* which may move them */
    return r->places[place].held;
}

void runtime_pause(struct runtime *r, const char *topic, int32_t partition, bool paused)
{
    int32_t place = runtime_place_of(r, topic, partition);
    r->places[place].paused = paused;
    r->may_unpark = true;
    update_stopped(r, place);
}

/* ---- polling ---- */
static void take_end(struct runtime *r, int32_t place, const rd_kafka_message_t *m)
{
    runtime_core_step(r, &(struct listen_event){.type = LISTEN_END, .partition = place, .offset = m->offset});
    if (r->commit_due_ms < 0 && listen_commit_offset(&r->core, place) == m->offset)
        r->commit_due_ms = os_now_mono_ms() + min_i64(r->o.commit_ms, END_COMMIT_MS_MAX);
}

/* The commit passes such a record as it passes a transaction's marker. */
static bool skips_own_letter(struct runtime *r, const rd_kafka_message_t *m)
{
    const struct own_letters own = {r->o.topics, (size_t)r->o.topics_n, r->o.group, r->o.dead_topic,
                                    r->o.dead_suffix};
    rd_kafka_headers_t *headers;
    const void *group;
    size_t n;
    if (m->err || !r->producer || rd_kafka_message_headers(m, &headers) ||
        rd_kafka_header_get_last(headers, OWN_LETTERS_GROUP_HEADER, &group, &n))
        return false;

    struct task t = {.message = m};
    task_view(&t);
    bool skips = own_letters_include(&own, &t.view);
    if (skips && !r->logged_own_letters) runtime_say(r, "WARN", OWN_LETTERS_NOTICE, t.view.topic);
    r->logged_own_letters |= skips;
    message_headers_fini(&t.headers);
    return skips;
}

/* m is a record, or the end of its partition. */
static void deliver(struct runtime *r, int32_t place, rd_kafka_message_t *m)
{
    if (m->err) {
        take_end(r, place, m);
        rd_kafka_message_destroy(m);
        return;
    }
    struct task *t = xcalloc(1, sizeof *t);
    t->message = m;
    t->runtime = r;
    strbuf_init(&t->why);
    struct listen_event ev = {.type = LISTEN_RECORD,
                              .partition = place,
                              .offset = m->offset,
                              .key = m->key ? slice_of(m->key, m->key_len) : (struct slice){0},
                              .cookie = t};
    runtime_core_step(r, &ev);
}

static void take(struct runtime *r, rd_kafka_message_t *m)
{
    if (!tracker_admit(r->o.tracker, m) || skips_own_letter(r, m)) {
        rd_kafka_message_destroy(m);
        return;
    }
    if (m->err && m->err != RD_KAFKA_RESP_ERR__PARTITION_EOF) {
        if (rk_ends_consumer(m->err)) fatal(r, rd_kafka_message_errstr(m));
        else if (runtime_is_news(r, rd_kafka_message_errstr(m)))
            runtime_say(r, "WARN", "%s", rd_kafka_message_errstr(m));
        rd_kafka_message_destroy(m);
        return;
    }
    int32_t place = runtime_place_of(r, rd_kafka_topic_name(m->rkt), m->partition);
    struct place *p = &r->places[place];
    if (p->full || p->parked.n) parked_add(&p->parked, m, &r->parked_bytes);
    else deliver(r, place, m);
}

/* A partition that is full for a moment only stops the polling. One that stays full is paused, so that others
 * go on. librdkafka would then discard what it has fetched ahead, so that is polled and parked first. */
static void stop_full(struct runtime *r)
{
    int64_t now = os_now_mono_ms();
    bool is_due = false;
    for (int i = 0; r->full_n && !is_due && i < r->places_n; i++)
        is_due = r->places[i].full && !r->places[i].stuck && now - r->places[i].full_ms >= FULL_MS;
    if (!is_due) return;

    rd_kafka_message_t *m;
    for (size_t n = rd_kafka_queue_length(r->queue);
         n && r->parked_bytes < r->ahead.bytes_max && (m = rd_kafka_consumer_poll(r->consumer, 0)) != NULL;
         n--)
        take(r, m);
    for (int i = 0; i < r->places_n; i++) {
        struct place *p = &r->places[i];
        if (p->stuck || (!p->full && !p->parked.n)) continue;
        p->stuck = true;
        r->full_n -= p->full;
        r->may_unpark |= !p->full;
        update_stopped(r, i);
    }
}

static bool takes_parked(const struct runtime *r, const struct place *p)
{
    return p->parked.n && !p->full && !p->paused && !p->seeking && !r->paused;
}

static void unpark(struct runtime *r)
{
    if (!r->may_unpark || r->stopping) return;
    r->may_unpark = false;
    for (int i = 0; i < r->places_n; i++) {
        while (takes_parked(r, &r->places[i]))
            deliver(r, i, parked_take(&r->places[i].parked, &r->parked_bytes));
        if (!r->places[i].full && !r->places[i].parked.n) set_empty(r, i);
    }
}

static void tick(struct runtime *r)
{
    struct listen_event ev = {.type = LISTEN_TICK};
    if (r->deadline_ms <= os_now_mono_ms()) runtime_core_step(r, &ev);
}

static void wake(struct runtime *r)
{
    rd_kafka_topic_partition_list_t *l = rd_kafka_topic_partition_list_new(r->places_n);
    for (int i = 0; i < r->places_n; i++)
        if (r->places[i].held)
            rd_kafka_topic_partition_list_add(l, r->places[i].topic, r->places[i].partition);
    ahead_wake(&r->ahead, r->consumer, l, (int64_t)rd_kafka_queue_length(r->queue), os_now_mono_ms());
    rd_kafka_topic_partition_list_destroy(l);
}

static void queues_open(struct runtime *r)
{
    static const uint64_t one = 1;
    r->queue = rd_kafka_queue_get_consumer(r->consumer);
    r->commits = rd_kafka_queue_new(r->consumer);
    rd_kafka_queue_io_event_enable(r->queue, r->event, &one, sizeof one);
}

static void consumer_announce(struct runtime *r, rd_kafka_t *consumer)
{
    if (r->o.replaced) r->o.replaced(r->o.arg, consumer);
}

static void consumer_replace(struct runtime *r)
{
    consumer_announce(r, NULL);
    rd_kafka_t *old = r->consumer,
               *fresh = tracker_client_replace(r->o.tracker, r->consumer_conf, rebalanced);
    if (!fresh) return;
    while (listen_busy(&r->core)) { /* the handlers of lost partitions may still use the old one */
        r->o.wait(r->o.arg, DRAIN_WAIT_MS);
        runtime_letters_poll(r);
    }
    rd_kafka_queue_io_event_enable(r->queue, -1, NULL, 0);
    rd_kafka_queue_destroy(r->queue);
    rd_kafka_queue_destroy(r->commits);
    r->consumer = fresh;
    queues_open(r);
    consumer_announce(r, fresh);
    rk_client_free(old);
}

static void poll_consumer(struct runtime *r)
{
    int n = 0;
    int64_t bytes = 0;
    rd_kafka_message_t *m;
    if (!r->stopping && tracker_client_is_stuck(r->o.tracker)) consumer_replace(r);
    if (!r->stopping) tracker_poll(r->o.tracker);
    finish_seeks(r);
    stop_full(r);
    unpark(r);
    while (n < POLL_MESSAGES && !r->full_n && (m = rd_kafka_consumer_poll(r->consumer, 0)) != NULL) {
        bytes += (int64_t)m->len;
        take(r, m);
        n++;
    }
    if (ahead_is_low(&r->ahead, (int64_t)rd_kafka_queue_length(r->queue), n, bytes, os_now_mono_ms()))
        wake(r);
    if (!r->stopping) tracker_polled(r->o.tracker);
    r->more = n == POLL_MESSAGES || (r->may_unpark && !r->stopping);
}

void runtime_start(struct runtime *r)
{
    tracker_poll(r->o.tracker);
}

void runtime_step(struct runtime *r)
{
    tick(r);
    failures_sum_up(r, os_now_mono_rough_ms());
    if (r->consumer) poll_consumer(r);
    if (r->producer && r->stopping && os_now_mono_ms() > r->letters_due_ms) {
        rd_kafka_purge(r->producer, RD_KAFKA_PURGE_F_QUEUE | RD_KAFKA_PURGE_F_INFLIGHT);
        if (r->compressor) rd_kafka_purge(r->compressor, RD_KAFKA_PURGE_F_QUEUE | RD_KAFKA_PURGE_F_INFLIGHT);
    }
    runtime_letters_poll(r);
    if (r->commit_due_ms >= 0 && r->commit_due_ms <= os_now_mono_ms()) runtime_commit(r, false);
}

int64_t runtime_wait_ms(const struct runtime *r)
{
    int64_t now = os_now_mono_ms(), due = now + CLIENT_WAIT_MS;
    if (r->more) return 0;
    due = min_i64(due, r->deadline_ms);
    for (int i = 0; r->full_n && i < r->places_n; i++)
        if (r->places[i].full && !r->places[i].stuck) due = min_i64(due, r->places[i].full_ms + FULL_MS);
    if (r->commit_due_ms >= 0) due = min_i64(due, r->commit_due_ms);
    return max_i64(due - now, 0);
}

/* ---- records that are fed: each is a partition of its own to the core, since each can be lost alone ---- */
int64_t runtime_records_left(const struct runtime *r)
{
    return r->o.listen.records_max ? r->o.listen.records_max - r->done_n - r->fed_n : INT64_MAX;
}

bool runtime_has_pace(const struct runtime *r)
{
    return r->pace.successes_n && r->pace.handler_ms < AHEAD_MS;
}

/* How many records the handlers can be expected to begin soon, beyond those that run. */
static int64_t runtime_ahead(const struct runtime *r, int64_t round_trip_ms)
{
    const struct listen_config *c = &r->o.listen;
    /* More is asked for when a quarter is left, which should last until the response. */
    int64_t ahead_ms = min_i64(max_i64(4 * round_trip_ms, AHEAD_MS), AHEAD_MS_MAX);
    if (os_now_mono_ms() - r->pace.last_ms > ahead_ms || !runtime_has_pace(r)) return 0;
    int64_t most = min_i64(c->window_max, r->pace.successes_n * AHEAD_PER_SUCCESS);
    double work_ms = (double)ahead_ms * c->workers_max;
    return r->pace.handler_ms * (double)most <= work_ms ? most : (int64_t)(work_ms / r->pace.handler_ms);
}

int64_t runtime_room(const struct runtime *r, int64_t round_trip_ms)
{
    const struct listen_config *c = &r->o.listen;
    int64_t ahead = runtime_ahead(r, round_trip_ms), waiting = r->fed_n - listen_busy(&r->core);
    int64_t room = c->workers_max - listen_busy(&r->core);
    if (ahead && waiting <= ahead / 4) room += ahead - waiting; /* in large steps */
    room = min_i64(room, c->window_max - r->fed_n);
    return r->stopping ? 0 : min_i64(room, runtime_records_left(r));
}

void runtime_feed(struct runtime *r, struct task *t)
{
    t->runtime = r;
    t->place = (int32_t)(r->fed_serial++ & INT32_MAX);
    r->fed_n++;
    runtime_core_step(r, &(struct listen_event){.type = LISTEN_ASSIGNED, .partition = t->place});
    runtime_core_step(r, &(struct listen_event){.type = LISTEN_RECORD, .partition = t->place, .cookie = t});
}

void runtime_withdraw(struct task *t)
{
    runtime_core_step(t->runtime, &(struct listen_event){.type = LISTEN_LOST, .partition = t->place});
}

void runtime_abandon(struct task *t, const char *why)
{
    struct runtime *r = t->runtime;
    t->record = NULL; /* the core does not hear of it */
    strbuf_printf(&t->why, "%s%s", t->why.n ? "; " : "", why);
    if (r->o.counts) counts_add(r->o.counts, COUNT_DEAD, 1);
    r->o.given_up(r->o.arg, t);
    if (r->producer) runtime_send_dead_letter(r, t);
    else t->fate = TASK_GIVEN_UP;
}

void runtime_flush(struct runtime *r)
{
    if (r->producer) rd_kafka_flush(r->producer, CLOSE_FLUSH_MS);
    if (r->compressor) rd_kafka_flush(r->compressor, CLOSE_FLUSH_MS);
}

/* ---- life ---- */
/* For a client that is made later. */
static rd_kafka_conf_t *conf_copy(struct runtime *r, const rd_kafka_conf_t *conf)
{
    rd_kafka_conf_t *copy = rd_kafka_conf_dup(conf);
    rd_kafka_conf_set_opaque(copy, r);
    rd_kafka_conf_set_error_cb(copy, on_error);
    return copy;
}

static rd_kafka_t *client_new(struct runtime *r, rd_kafka_type_t type, rd_kafka_conf_t *conf,
                              struct strbuf *why)
{
    char error[512];
    rd_kafka_conf_set_opaque(conf, r);
    rd_kafka_conf_set_error_cb(conf, on_error);
    rd_kafka_t *rk = rk_client_new(type, conf, error, sizeof error);
    if (!rk) {
        rd_kafka_conf_destroy(conf);
        strbuf_add_cstr(why, error);
    }
    return rk;
}

int runtime_new(const struct runtime_options *o, struct runtime **out, struct strbuf *why)
{
    static const uint64_t one = 1;
    struct runtime *r = xcalloc(1, sizeof *r);
    r->o = *o;
    r->commit_due_ms = -1;
    r->deadline_ms = INT64_MAX;
    r->seed = (uint64_t)os_now_wall_ms();
    struct listen_config config = o->listen;
    if (!o->consumer) config.window_max = INT32_MAX; /* runtime_room applies it */
    listen_init(&r->core, &config, hash_u64(r->seed));
    r->event = os_event_new();
    if (o->consumer) {
        rd_kafka_conf_set_rebalance_cb(o->consumer, rebalanced);
        r->consumer_conf = conf_copy(r, o->consumer);
        r->consumer = client_new(r, RD_KAFKA_CONSUMER, o->consumer, why);
    }
    if (o->producer) {
        rd_kafka_conf_set_dr_msg_cb(o->producer, runtime_delivered_cb);
        /* A topic's size limit applies to a batch, and its error is reported for every record in it. */
        (void)rd_kafka_conf_set(o->producer, "batch.num.messages", "1", NULL, 0);
        r->compressor_conf = conf_copy(r, o->producer);
        r->producer = client_new(r, RD_KAFKA_PRODUCER, o->producer, why);
    }
    if ((o->consumer && !r->consumer) || (o->producer && !r->producer) || r->event < 0) {
        if (r->event < 0) strbuf_add_cstr(why, "no file descriptor is left");
        runtime_free(r);
        return ERR_INVALID_CONFIG;
    }
    if (r->producer) {
        r->reports = rd_kafka_queue_get_main(r->producer);
        rd_kafka_queue_io_event_enable(r->reports, r->event, &one, sizeof one);
    }
    if (!r->consumer) {
        *out = r;
        return 0;
    }
    rd_kafka_poll_set_consumer(r->consumer);
    queues_open(r);
    ahead_init(&r->ahead, rd_kafka_conf(r->consumer));
    rd_kafka_topic_partition_list_t *topics = rd_kafka_topic_partition_list_new(o->topics_n);
    for (int i = 0; i < o->topics_n; i++)
        rd_kafka_topic_partition_list_add(topics, o->topics[i], RD_KAFKA_PARTITION_UA);
    tracker_attach(o->tracker, r->consumer,
                   &(struct tracker_hooks){runtime_log_cb, runtime_positioned_cb, runtime_unfinished_cb, r});
    tracker_subscribe(o->tracker, topics);
    rd_kafka_topic_partition_list_destroy(topics);
    *out = r;
    return 0;
}

int runtime_fd(const struct runtime *r)
{
    return r->event;
}

void runtime_set_paused(struct runtime *r, bool paused)
{
    if (r->paused == paused) return;
    r->paused = paused;
    r->may_unpark = true;
    for (int i = 0; i < r->places_n; i++) update_stopped(r, i);
}

rd_kafka_t *runtime_consumer(const struct runtime *r)
{
    return r->consumer;
}

void runtime_stop(struct runtime *r)
{
    struct listen_event ev = {.type = LISTEN_STOP};
    if (r->stopping) return;
    r->stopping = true;
    runtime_core_step(r, &ev);
}

static void close_consumer(struct runtime *r)
{
    consumer_announce(r, NULL);
    r->left = !rk_consumer_close(r->consumer, r->unanswered ? COMMIT_STOP_MS : COMMIT_WAIT_MS);
    if (r->left)
        runtime_say(r, "WARN", "could not leave the group in time; it goes on after session.timeout.ms");
}

bool runtime_stopped(struct runtime *r)
{
    if (r->closed) return true;
    if (!r->stopping || listen_busy(&r->core)) return false;
    runtime_commit(r, false);
    failures_sum_up(r, os_now_mono_ms() + OUTAGE_QUIET_MS);
    r->closed = true;
    /* The close hands back what is assigned: it is committed, and nothing runs. */
    if (r->consumer) close_consumer(r);
    runtime_flush(r);
    return true;
}

const char *runtime_fatal(const struct runtime *r)
{
    return r->fatal || !r->consumer ? r->fatal : tracker_failure(r->o.tracker);
}

int64_t runtime_done_n(const struct runtime *r)
{
    return r->done_n;
}

static void free_held(void *arg, int32_t place)
{
    struct listen_event ev = {.type = LISTEN_LOST, .partition = place};
    runtime_core_step(arg, &ev);
}

void runtime_free(struct runtime *r)
{
    if (r->left) return; /* its threads know it; nobody polls, so nobody is called */
    for (int i = 0; i < r->places_n; i++) {
        parked_discard(&r->places[i].parked, &r->parked_bytes);
        if (r->places[i].held) free_held(r, i);
    }
    listen_fini(&r->core);
    if (r->queue) rd_kafka_queue_destroy(r->queue);
    if (r->reports) rd_kafka_queue_destroy(r->reports);
    if (r->commits) rd_kafka_queue_destroy(r->commits);
    tracker_free(r->o.tracker);
    if (r->consumer) rk_client_free(r->consumer);
    if (r->producer) rk_client_free(r->producer);
    if (r->compressor) rk_client_free(r->compressor);
    if (r->consumer_conf) rd_kafka_conf_destroy(r->consumer_conf);
    if (r->compressor_conf) rd_kafka_conf_destroy(r->compressor_conf);
    for (int i = 0; i < r->places_n; i++) free(r->places[i].topic);
    free(r->places);
    map_fini(&r->numbers);
    if (r->event >= 0) os_event_free(r->event);
    free(r->fatal);
    free(r->due);
    free(r);
}
