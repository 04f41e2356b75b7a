/* See tracker.h.
 *
 *   RELEASED --tracker_assign--> ASSIGNED --tracked_place--> READING --tracked_suspect--> SUSPECT
 *       ^--tracker_unassign-- (any)                             ^--------tracked_resolve------'
 *
 * Invariants
 * 1. Only a READING partition's messages are admitted, in ascending order from `next`.
 * 2. A partition's stamp changes to another log only together with the consumer's position, so a commit
 *    never pairs an offset with the wrong log. Its next owner repeats the checks if this one crashes.
 * 3. A survey that decides a position began after the question arose, and before the commit was fetched. */
#include "listen/tracker_int.h"
#include "base/hash.h"
#include "listen/position.h"
#include "listen/subscription.h"
#include "os/blocking.h"
#include "rk/close.h"
#include "rk/commit.h"
#include "rk/conf.h"
#include "rk/lost.h"
#include "rk/number.h"
#include "rk/trouble.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#define TOPICS_REFRESH_MS "3000"
#define IDLE_MS 2000      /* between surveys while no record arrives */
#define RETRY_MS 500      /* while a partition waits for one */
#define FRESH_MS 200      /* a record is admitted without a new survey for this long */
#define ADMIT_WAIT_MS 250 /* and otherwise waits at most this long for it */
#define ADMIT_SHARE 20    /* which may take one part in so many of the time */
#define PAUSE_MS 20       /* no broker restarts in less */
#define SESSION_MS 45000
#define SEEK_MS 200
#define STRIKES_MAX 3
#define LINE_BYTES 900

/* ---- reporting ---- */
void tracker_log(struct tracker *t, const char *level, const char *fmt, ...)
{
    char text[LINE_BYTES];
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    t->hooks.log(t->hooks.arg, level, text);
}

void tracker_log_outage(struct tracker *t, const char *level, const char *fmt, ...)
{
    char text[LINE_BYTES];
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    if (outage_note(&t->outages, text, 0, os_now_mono_ms())) t->hooks.log(t->hooks.arg, level, text);
}

void tracker_fail(struct tracker *t, const char *fmt, ...)
{
    char text[LINE_BYTES];
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    if (!t->failure) t->failure = xstrdup(text);
}

void tracked_skip(struct tracker *t, const struct tracked *p, enum skip_reason reason, int64_t from,
                  int64_t to, const char *why)
{
    if (from >= to) return;
    skips_add(t->skips, reason, to - from);
    tracker_log(t, "WARN", "%s-%d: skipped %lld record%s, offsets %lld to %lld: %s", p->topic, p->index,
                (long long)(to - from), to - from == 1 ? "" : "s", (long long)from, (long long)to - 1, why);
}

const char *tracker_failure(const struct tracker *t)
{
    return t->failure;
}

/* ---- partitions ---- */
static bool tracked_eq(const void *value, const void *key)
{
    const struct tracked *p = value;
    const struct tracker_position *k = key;
    return p->index == k->partition && strcmp(p->topic, k->topic) == 0;
}

static uint64_t tracked_hash(const char *topic, int32_t index)
{
    return hash_bytes((uint64_t)index, topic, strlen(topic));
}

static struct tracked *tracker_find(struct tracker *t, const char *topic, int32_t index)
{
    const struct tracker_position key = {.topic = topic, .partition = index};
    if (!t->last || !tracked_eq(t->last, &key))
        t->last = map_get(&t->partitions, tracked_hash(topic, index), &key, tracked_eq);
    return t->last;
}

struct tracked *tracker_entry(struct tracker *t, const char *topic, int32_t index)
{
    struct tracked *p = tracker_find(t, topic, index);
    if (p) return p;
    p = xmalloc(sizeof *p);
    *p = (struct tracked){
        .topic = xstrdup(topic), .index = index, .next = -1, .stamp = STAMP_NONE, .met = STAMP_NONE};
    trail_clear(&p->trail);
    map_put(&t->partitions, tracked_hash(topic, index), p);
    return p;
}

static bool tracked_waits(const struct tracked *p)
{
    return p->state == TRACKED_ASSIGNED || p->state == TRACKED_SUSPECT;
}

int64_t tracked_unfinished(struct tracker *t, const struct tracked *p)
{
    int64_t offset = t->hooks.unfinished ? t->hooks.unfinished(t->hooks.arg, p->topic, p->index) : -1;
    return offset >= 0 ? offset : p->next;
}

/* After a corrupt batch, librdkafka may take any bytes for its next offset, and the reset from there says
 * nothing about the log. Fetching anew shows the truth, but discards the queued records, which may be the
 * last copies if the log's start has passed them. */
static void resets_check(struct tracker *t, rd_kafka_topic_partition_list_t *starts)
{
    /* Unlike the query for watermarks, this obeys its timeout. It can wait behind a fetch. */
    rd_kafka_resp_err_t err = rd_kafka_offsets_for_times(t->rk, starts, SURVEY_CALL_MS);
    for (int i = 0; i < starts->cnt; i++) {
        const rd_kafka_topic_partition_t *start = &starts->elems[i];
        struct tracked *p = tracker_entry(t, start->topic, start->partition);
        bool overtaken = !err && !start->err;
        for (int k = 0; k < p->resets.n; k++) overtaken &= p->resets.v[k] < start->offset;
        if (!overtaken) tracked_suspect(t, p);
    }
}

/* librdkafka reports an offset reset only as a line of its log. */
static void logs_read(struct tracker *t)
{
    const char *facility, *text;
    int level;
    struct rk_reset reset;
    rd_kafka_topic_partition_list_t *ahead = NULL;
    for (rd_kafka_event_t *e; (e = rd_kafka_queue_poll(t->logs, 0)) != NULL; rd_kafka_event_destroy(e)) {
        if (rd_kafka_event_log(e, &facility, &text, &level)) continue;
        struct tracked *p =
            rk_reset_read(facility, text, &reset) ? tracker_find(t, reset.topic, reset.partition) : NULL;
        if (level <= t->log_level) rd_kafka_log_print(t->rk, level, facility, text);
        if (rk_removal_was_ignored(facility, text) && !rk_is_closing(t->rk) && rk_is_cooperative(t->rk)) {
            tracker_log(t, "WARN", "group %s has removed this member, and librdkafka has not rejoined",
                        t->group);
            t->stuck = true;
        }
        if (!p || p->state != TRACKED_READING) continue;
        i64s_add(&p->resets, reset.offset);
        if (p->next < 0 || reset.offset <= p->next) continue;
        if (!ahead) ahead = rd_kafka_topic_partition_list_new(1);
        if (!rd_kafka_topic_partition_list_find(ahead, p->topic, p->index))
            rd_kafka_topic_partition_list_add(ahead, p->topic, p->index)->offset = RD_KAFKA_OFFSET_BEGINNING;
    }
    if (!ahead) return;
    resets_check(t, ahead);
    rd_kafka_topic_partition_list_destroy(ahead);
}

/* A waiting partition's records would be discarded. A pause would outlive the assignment. */
static void tracked_pause_update(struct tracker *t, struct tracked *p)
{
    bool stopped = p->fetching && (p->paused || tracked_waits(p));
    if (stopped == p->stopped) return;
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(1);
    rd_kafka_topic_partition_list_add(list, p->topic, p->index);
    if (stopped) rd_kafka_pause_partitions(t->rk, list);
    else position_resume(t->rk, list);
    rd_kafka_topic_partition_list_destroy(list);
    p->stopped = stopped;
}

void tracker_pause(struct tracker *t, const char *topic, int32_t partition, bool paused)
{
    struct tracked *p = tracker_entry(t, topic, partition);
    p->paused = paused;
    tracked_pause_update(t, p);
}

static void tracked_wait(struct tracker *t, struct tracked *p, enum tracked_state state)
{
    p->state = state;
    p->surveyed = p->out_of_range = false;
    p->rewound_to = p->corrupt_at = -1;
    t->idle_due_ms = 0;
    tracked_pause_update(t, p);
}

void tracked_suspect(struct tracker *t, struct tracked *p)
{
    tracked_wait(t, p, TRACKED_SUSPECT);
}

static rd_kafka_error_t *tracked_seek(struct tracker *t, struct tracked *p, int64_t offset, int64_t wait_ms)
{
    logs_read(t);
    rd_kafka_error_t *e = p->fetching ? position_seek(t->rk, p->topic, p->index, offset, wait_ms) : NULL;
    if (e) return e;
    if (p->state == TRACKED_ASSIGNED || offset != p->next) trail_clear(&p->trail);
    p->state = TRACKED_READING;
    p->next = max_i64(offset, -1);
    p->resets.n = 0;
    p->sought = p->heard = false;
    p->seeks_n++;
    tracked_pause_update(t, p);
    return NULL;
}

bool tracked_resume(struct tracker *t, struct tracked *p, int64_t offset)
{
    rd_kafka_error_t *e = tracked_seek(t, p, offset, SEEK_MS);
    if (!e) return true;
    tracker_log_outage(t, "WARN", "%s: a seek failed: %s; retrying", p->topic, rd_kafka_error_string(e));
    rd_kafka_error_destroy(e);
    return false;
}

void tracker_seek(struct tracker *t, const char *topic, int32_t partition, int64_t offset)
{
    struct tracked *p = tracker_entry(t, topic, partition);
    if (offset == RD_KAFKA_OFFSET_STORED) {
        tracked_wait(t, p, TRACKED_ASSIGNED);
        p->next = -1;
        return;
    }
    if (p->state != TRACKED_READING) p->stamp = STAMP_NONE;
    rd_kafka_error_t *e = tracked_seek(t, p, offset, POSITION_WAIT_MS);
    if (e) tracker_fail(t, "%s-%d: the seek failed: %s", topic, partition, rd_kafka_error_string(e));
    rd_kafka_error_destroy(e);
    p->sought = true;
}

/* ---- surveys ---- */
bool tracker_reads_committed(const struct tracker *t)
{
    char level[32];
    size_t n = sizeof level;
    return rd_kafka_conf_get(rd_kafka_conf(t->rk), "isolation.level", level, &n) == RD_KAFKA_CONF_OK &&
           strcmp(level, "read_committed") == 0;
}

void tracker_survey_note(struct tracker *t, const struct survey_result *r)
{
    const struct rd_kafka_metadata *m;
    if (!r->failure) {
        t->reached = true;
        t->strikes = 0;
        return;
    }
    if (t->strikes == STRIKES_MAX || rd_kafka_metadata(t->rk, 0, NULL, &m, ADMIT_WAIT_MS)) return;

    t->strikes += m->broker_cnt > 0;
    rd_kafka_metadata_destroy(m);
    if (t->strikes < STRIKES_MAX) return;
    if (survey_is_usable(t->survey))
        tracker_log(t, "WARN", "cannot read topic IDs and leader epochs (%s); new partitions wait until then",
                    r->failure);
    else
        tracker_fail(
            t,
            "cannot read topic IDs and leader epochs, so a replaced log would go unnoticed: %s. Give "
            "the servers and the login as Java's client takes them",
            r->failure);
}

/* After a fatal error, calls only say that there was one. */
static void fail_with_cause(struct tracker *t, const char *what, rd_kafka_resp_err_t err)
{
    char cause[512];
    bool is_fatal = t->rk && rd_kafka_fatal_error(t->rk, cause, sizeof cause);
    tracker_fail(t, "%s: %s", what, is_fatal ? cause : rd_kafka_err2str(err));
}

/* Returns NULL if there is nothing to fetch, or on an error. */
static rd_kafka_topic_partition_list_t *commits_fetch(struct tracker *t, const struct survey_result *r)
{
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(8);
    for (int i = 0; i < r->n; i++) {
        const struct tracked *p = tracker_entry(t, r->v[i].topic, r->v[i].index);
        if (r->v[i].answered && p->state == TRACKED_ASSIGNED && p->surveyed)
            rd_kafka_topic_partition_list_add(list, p->topic, p->index)->opaque = &r->v[i];
    }
    rd_kafka_resp_err_t err = list->cnt ? rd_kafka_committed(t->rk, list, SURVEY_CALL_MS) : 0;
    for (int i = 0; !err && i < list->cnt; i++) err = list->elems[i].err;
    if (rk_ends_consumer(err)) fail_with_cause(t, "cannot fetch committed offsets", err);
    else if (err)
        tracker_log_outage(t, "WARN", "cannot fetch committed offsets: %s; retrying", rd_kafka_err2str(err));
    if (list->cnt && !err) return list;
    rd_kafka_topic_partition_list_destroy(list);
    return NULL;
}

/* A stamp's scope depends only on the topic's name and the cluster's ID. */
static bool cluster_is_same(struct tracker *t, const struct survey_result *r)
{
    for (int i = 0; i < r->n; i++) {
        const struct tracked *p = tracker_entry(t, r->v[i].topic, r->v[i].index);
        if (!r->v[i].answered || !p->stamp.scope || p->stamp.scope == r->v[i].stamp.scope) continue;
        tracker_fail(t, RK_OTHER_CLUSTER);
        return false;
    }
    return true;
}

/* After a failed request, the leader's other partitions are left for the next survey: each could block. */
static void result_apply(struct tracker *t, const struct survey_result *r)
{
    struct i64s failed = {0};
    for (int i = 0; i < r->n; i++) {
        const struct survey_partition *now = &r->v[i];
        struct tracked *p = tracker_entry(t, now->topic, now->index);
        if (!now->answered) continue;
        if (!p->met.topic) p->met.topic = now->stamp.topic;
        if (now->stamp.epoch > p->met.epoch) p->met.epoch = now->stamp.epoch;
        if (i64s_has(&failed, now->leader)) continue;
        bool ok = true;
        if (p->state == TRACKED_READING) ok = tracked_verify(t, p, now);
        else if (p->state == TRACKED_SUSPECT && p->surveyed) ok = tracked_resolve(t, p, now);
        if (!ok) i64s_add(&failed, now->leader);
    }
    rd_kafka_topic_partition_list_t *commits = commits_fetch(t, r);
    for (int i = 0; commits && i < commits->cnt; i++) {
        const struct survey_partition *now = commits->elems[i].opaque;
        if (!tracked_place(t, tracker_entry(t, now->topic, now->index), now, &commits->elems[i])) break;
    }
    if (commits) rd_kafka_topic_partition_list_destroy(commits);
    i64s_fini(&failed);
}

static bool tracker_holds(void *arg, const char *topic, int32_t index)
{
    const struct tracked *p = tracker_find(arg, topic, index);
    return p && p->state != TRACKED_RELEASED;
}

static void tracker_survey_begin(struct tracker *t)
{
    rd_kafka_topic_partition_list_t *held = rd_kafka_topic_partition_list_new((int)t->partitions.n);
    struct survey_query q = {held, false, tracker_reads_committed(t), tracker_holds, t};
    MAP_FOREACH(it, struct tracked, p, &t->partitions)
    {
        if (p->state != TRACKED_RELEASED) rd_kafka_topic_partition_list_add(held, p->topic, p->index);
        p->surveyed = tracked_waits(p);
        trail_mark(&p->trail);
        p->trail.asked = p->trail.last.offset;
        q.full |= p->surveyed;
    }
    t->surveying = true;
    t->began_ms = os_now_mono_ms();
    t->anchoring_ms = 0;
    survey_begin(t->survey, &q);
    rd_kafka_topic_partition_list_destroy(held);
}

static void tracker_survey_wait(struct tracker *t, int64_t wait_ms)
{
    const struct survey_result *r = t->surveying ? survey_wait(t->survey, wait_ms) : NULL;
    if (!r) return;
    t->surveying = false;
    bool waiting = false, reading = false;
    tracker_survey_note(t, r);
    if (cluster_is_same(t, r)) result_apply(t, r);
    if (!r->failure && !r->n && t->policy == RESET_UNSET) tracker_keep_group(t);
    if (!r->failure && audit_is_due(&t->audit) && audit_run(&t->audit, t->rk, t->survey, t->group)) {
        tracker_log(t, "WARN", AUDIT_WARNING, t->group);
        t->subscribed = false;
    }
    int64_t pause_ms = IDLE_MS;
    MAP_FOREACH(it, struct tracked, p, &t->partitions)
    {
        if (tracked_waits(p)) pause_ms = min_i64(pause_ms, p->surveyed ? RETRY_MS : 0);
        waiting |= tracked_waits(p);
        reading |= p->state == TRACKED_READING;
    }
    t->started |= reading && !waiting;
    t->idle_due_ms = os_now_mono_ms() + pause_ms;
    if (r->failure) t->admit_due_ms = t->idle_due_ms;
}

/* librdkafka fetches by name, so a record can come from a topic that has replaced the one being read. A later
 * survey would notice that too, but only after records were handled out of order. */
static void tracker_refresh(struct tracker *t)
{
    int64_t from_ms = os_now_mono_ms();
    tracker_survey_wait(t, ADMIT_WAIT_MS);
    if (!t->surveying) {
        tracker_survey_begin(t);
        tracker_survey_wait(t, ADMIT_WAIT_MS);
    }
    int64_t now_ms = os_now_mono_ms(), took_ms = min_i64(now_ms - from_ms, ADMIT_WAIT_MS);
    t->admit_due_ms = max_i64(t->admit_due_ms, now_ms + max_i64(FRESH_MS, took_ms * ADMIT_SHARE));
}

/* An invalid pattern is reported before the group's start is stored. */
static void tracker_join(struct tracker *t)
{
    struct strbuf why = {0};
    int rc = subscription_check(t->topics, &why);
    t->subscribed = rc == 0 && (t->policy != RESET_UNSET || t->started || tracker_start(t));
    t->idle_due_ms = os_now_mono_ms() + RETRY_MS;
    if (t->subscribed) rc = subscription_set(t->rk, t->topics, &why);
    if (rc) tracker_fail(t, "cannot subscribe to the topics: %s", why.s);
    strbuf_fini(&why);
}

void tracker_poll(struct tracker *t)
{
    int64_t now_ms = os_now_mono_ms();
    bool due = now_ms >= t->idle_due_ms, urgent = t->idle_due_ms <= t->began_ms + RETRY_MS;
    logs_read(t);
    if (t->failure || !t->topics) return;
    if (t->subscribed) {
        bool begins = due && !t->surveying;
        if (begins) tracker_survey_begin(t);
        tracker_survey_wait(t, begins && urgent ? ADMIT_WAIT_MS : 0);
    } else if (due) tracker_join(t);
}

/* ---- the group ---- */
void tracker_subscribe(struct tracker *t, const rd_kafka_topic_partition_list_t *topics)
{
    if (t->topics) rd_kafka_topic_partition_list_destroy(t->topics);
    t->topics = rd_kafka_topic_partition_list_copy(topics);
    t->subscribed = false;
    t->idle_due_ms = 0;
    strbuf_reset(&t->subscription);
    for (int i = 0; topics->cnt <= STAMP_NAMES_MAX && i < topics->cnt; i++)
        stamp_subscription_add(&t->subscription, topics->elems[i].topic);
}

void tracker_assign(struct tracker *t, const rd_kafka_topic_partition_list_t *parts)
{
    rd_kafka_topic_partition_list_t *starts = rd_kafka_topic_partition_list_copy(parts);
    audit_schedule(&t->audit);
    for (int i = 0; i < parts->cnt; i++) {
        struct tracked *p = tracker_entry(t, parts->elems[i].topic, parts->elems[i].partition);
        tracked_wait(t, p, TRACKED_ASSIGNED);
    }
    if (parts->cnt) {
        tracker_survey_begin(t);
        tracker_survey_wait(t, SURVEY_CALL_MS);
    }
    for (int i = 0; i < parts->cnt; i++) {
        struct tracked *p = tracker_entry(t, parts->elems[i].topic, parts->elems[i].partition);
        /* Not the end: librdkafka can finish looking that up after a later seek, and jump there. */
        starts->elems[i].offset = p->state == TRACKED_READING ? p->next : RD_KAFKA_OFFSET_BEGINNING;
        p->fetching = true;
    }
    rd_kafka_error_t *e = rk_rebalance(t->rk, true, starts);
    if (e) tracker_fail(t, "assigning failed: %s", rd_kafka_error_string(e));
    rd_kafka_error_destroy(e);
    rd_kafka_topic_partition_list_destroy(starts);
    MAP_FOREACH(it, struct tracked, p, &t->partitions) tracked_pause_update(t, p);
}

static void retractions_commit(struct tracker *t, rd_kafka_topic_partition_list_t *commits)
{
    tracker_stamp(t, commits);
    rd_kafka_resp_err_t err = rk_commit(t->rk, commits, SURVEY_CALL_MS);
    if (err)
        tracker_log(
            t, "ERROR",
            "cannot commit the offsets of truncated logs: %s; reset them, or the group may skip records",
            rd_kafka_err2str(err));
}

static bool tracker_hands_over(void *arg, const char *topic, int32_t index)
{
    const struct tracked *p = tracker_find(arg, topic, index);
    return p && p->leaving;
}

/* The last commit may have gone to a broker that has lost records since the last survey. */
static void trails_hand_over(struct tracker *t, const rd_kafka_topic_partition_list_t *parts)
{
    const struct survey_query q = {parts, true, tracker_reads_committed(t), tracker_hands_over, t};
    rd_kafka_topic_partition_list_t *commits = rd_kafka_topic_partition_list_new(1);
    survey_begin(t->survey, &q);
    const struct survey_result *r = survey_wait(t->survey, IDLE_MS);
    if (r && !cluster_is_same(t, r)) r = NULL;
    for (int i = 0; r && i < r->n; i++) {
        const struct survey_partition *now = &r->v[i];
        if (now->answered && !tracked_retract(t, tracker_entry(t, now->topic, now->index), now, commits))
            break;
    }
    if (commits->cnt) retractions_commit(t, commits);
    rd_kafka_topic_partition_list_destroy(commits);
    t->surveying = false; /* that one was replaced */
    t->idle_due_ms = 0;
}

void tracker_unassign(struct tracker *t, const rd_kafka_topic_partition_list_t *parts)
{
    bool has_trails = false;
    for (int i = 0; i < parts->cnt; i++) {
        struct tracked *p = tracker_entry(t, parts->elems[i].topic, parts->elems[i].partition);
        p->next = tracked_unfinished(t, p);
        p->leaving = p->trail.last.offset >= 0;
        has_trails |= p->leaving;
        p->state = TRACKED_RELEASED;
        p->fetching = p->paused = false;
        tracked_pause_update(t, p);
    }
    if (has_trails && t->reached && !rk_assignment_lost(t->rk)) trails_hand_over(t, parts);
    MAP_FOREACH(it, struct tracked, p, &t->partitions) p->leaving = false;
    rd_kafka_error_t *e = rk_rebalance(t->rk, false, parts);
    if (e) tracker_log(t, "ERROR", "revoking partitions failed: %s", rd_kafka_error_string(e));
    rd_kafka_error_destroy(e);
}

void tracker_stamp(struct tracker *t, rd_kafka_topic_partition_list_t *offsets)
{
    for (int i = 0; i < offsets->cnt; i++) {
        rd_kafka_topic_partition_t *to = &offsets->elems[i];
        struct strbuf text = {0};
        if (!t->unstamped) {
            const struct tracked *p = tracker_entry(t, to->topic, to->partition);
            struct stamp stamp = p->stamp;
            /* Records since the last survey count as this epoch's. If they are the next one's, they repeat.
             */
            stamp.high = max_i64(stamp.high, p->trail.last.offset + 1);
            stamp_write(&stamp, strbuf_slice(&t->subscription), &text);
            if (to->metadata_size) strbuf_add(&text, to->metadata, to->metadata_size);
        }
        free(to->metadata);
        to->metadata = text.s; /* librdkafka frees it */
        to->metadata_size = text.n;
    }
}

void tracker_commit_failed(struct tracker *t, rd_kafka_resp_err_t err)
{
    if (rk_ends_consumer(err)) fail_with_cause(t, "cannot commit offsets", err);
    if (err != RD_KAFKA_RESP_ERR_OFFSET_METADATA_TOO_LARGE || t->unstamped) return;
    t->unstamped = true;
    tracker_log(t, "WARN",
                "the brokers' offset.metadata.max.bytes is too small, so commits have no metadata; after a "
                "restart, finished records may be repeated, and a truncated log may go unnoticed");
}

/* ---- messages ---- */
/* Most gaps are transaction markers or compacted records. Only one that spans a reset is a loss. */
static void gap_check(struct tracker *t, struct tracked *p, int64_t offset)
{
    int64_t from = offset;
    int kept = 0;
    for (int i = 0; i < p->resets.n; i++)
        if (p->resets.v[i] >= offset) p->resets.v[kept++] = p->resets.v[i];
        else if (p->resets.v[i] >= p->next) from = min_i64(from, p->resets.v[i]);
    p->resets.n = kept;
    tracked_skip(t, p, SKIP_DELETED, from, offset,
                 t->policy == RESET_LATEST ? "the first is deleted, and auto.offset.reset is latest"
                                           : TRACKED_DELETED);
}

static void rewind_note(struct tracker *t, struct tracked *p, int64_t offset)
{
    tracked_suspect(t, p);
    p->rewound_to = offset;
    p->out_of_range = p->resets.n > 0;
}

static void trail_extend(struct trail *trail, const rd_kafka_message_t *m, int64_t now_ms)
{
    int64_t time_ms = rd_kafka_message_timestamp(m, NULL);
    if (now_ms - trail->last_ms >= PAUSE_MS) trail_mark(trail);
    trail->last_ms = now_ms;
    trail->last.offset = m->offset;
    trail->last.offsets_n = 0;
    trail->last.time_ms = max_i64(trail->last.time_ms, time_ms);
    trail->last.crc = mark_record_crc(time_ms, slice_of(m->key, m->key_len), slice_of(m->payload, m->len));
}

bool tracker_admit(struct tracker *t, const rd_kafka_message_t *m)
{
    bool corrupt = rk_is_corrupt(m);
    if (m->err == RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET)
        tracker_fail(t, "%s-%d: offset %lld is out of range, and auto.offset.reset is none",
                     m->rkt ? rd_kafka_topic_name(m->rkt) : "", m->partition, (long long)m->offset);
    if (t->failure) return false;
    if (m->err && m->err != RD_KAFKA_RESP_ERR__PARTITION_EOF && !corrupt) return true;
    struct tracked *p = tracker_find(t, rd_kafka_topic_name(m->rkt), m->partition);
    if (!p || p->state != TRACKED_READING) return false;
    if (p->stopped && !m->err) { /* librdkafka drops a pause that one of its own operations overtakes */
        p->stopped = false;
        if (p->next < 0) p->next = m->offset;
        tracked_suspect(t, p);
        return false;
    }
    int64_t now_ms = os_now_mono_rough_ms();
    if (!m->err && now_ms >= t->admit_due_ms) {
        int seeks_n = p->seeks_n;
        tracker_refresh(t);
        if (t->failure || p->state != TRACKED_READING || p->seeks_n != seeks_n) return false;
    }
    if (m->offset != p->next) logs_read(t);
    if (p->state != TRACKED_READING) return false;
    p->heard = true;
    if (p->next >= 0 && m->offset > p->next) gap_check(t, p, m->offset);
    if (corrupt) {
        tracked_suspect(t, p);
        p->next = p->corrupt_at = max_i64(max_i64(p->next, m->offset), 0);
        p->corrupt_n++;
    } else if (m->offset < p->next) rewind_note(t, p, m->offset);
    else {
        p->next = m->offset + (!m->err && m->offset < INT64_MAX);
        p->sought = false;
        p->corrupt_n = 0;
        if (!m->err) trail_extend(&p->trail, m, now_ms);
    }
    return p->state == TRACKED_READING;
}

/* ---- life ---- */
static enum reset_policy policy_of(const char *name)
{
    if (!name) return RESET_UNSET;
    if (rk_reset_is_latest(name)) return RESET_LATEST;
    /* librdkafka refuses the names that are neither. */
    return strcasecmp(name, "none") == 0 || strcasecmp(name, "error") == 0 ? RESET_NONE : RESET_EARLIEST;
}

static bool tracker_reads(void *arg, const char *topic, int32_t index)
{
    const struct tracked *p = tracker_find(arg, topic, index);
    return p && p->state == TRACKED_READING && !p->stopped;
}

struct tracker *tracker_new(struct properties *p, struct skips *skips, survey_security_cb *security_new)
{
    struct tracker *t = xcalloc(1, sizeof *t);
    t->skips = skips;
    t->group = xstrdup(properties_get(p, "group.id"));
    t->blacklist = xstrdup(properties_get(p, "topic.blacklist") ? properties_get(p, "topic.blacklist") : "");
    t->policy = policy_of(properties_get(p, "auto.offset.reset"));
    t->log_level = properties_get(p, "debug") ? RK_LOG_DEBUG : (int)rk_number_get(p, "log_level", -1);
    t->session_ms = (int32_t)rk_number_get(p, "session.timeout.ms", SESSION_MS);
    t->survey = survey_new(p, security_new);
    for (int i = 0; i < p->n; i++) properties_set(&t->properties, p->names[i], p->values[i]);
    properties_inherit_file(&t->properties, p);
    t->stranded = (struct stranded){
        .properties = &t->properties, .security_new = security_new, .is_read = tracker_reads, .arg = t};
    t->compare = mark_compare_times;
    map_init(&t->partitions);
    if (t->policy == RESET_UNSET) properties_set(p, "auto.offset.reset", "earliest");
    if (t->policy == RESET_NONE) properties_set(p, "auto.offset.reset", "error");
    if (t->log_level < RK_LOG_WARNING) properties_set(p, "log_level", "4");
    properties_set(p, "log.queue", "true");
    properties_set(p, "enable.partition.eof", "true");
    if (!properties_get(p, "metadata.max.age.ms") && !properties_get(p, "topic.metadata.refresh.interval.ms"))
        properties_set(p, "topic.metadata.refresh.interval.ms", TOPICS_REFRESH_MS);
    return t;
}

void tracker_allow_end(struct tracker *t)
{
    t->from_end = true;
}

void tracker_compare_with(struct tracker *t, mark_compare_cb *compare)
{
    t->compare = compare;
}

static void client_attach(struct tracker *t, rd_kafka_t *consumer)
{
    t->rk = consumer;
    t->logs = rd_kafka_queue_new(consumer);
    rd_kafka_set_log_queue(consumer, t->logs);
}

static void client_detach(struct tracker *t)
{
    rd_kafka_set_log_queue(t->rk, NULL);
    rd_kafka_queue_destroy(t->logs);
}

void tracker_attach(struct tracker *t, rd_kafka_t *consumer, const struct tracker_hooks *hooks)
{
    t->hooks = *hooks;
    client_attach(t, consumer);
}

void tracker_polled(struct tracker *t)
{
    const char *why = t->stuck || t->failure ? NULL : stranded_find(&t->stranded, t->rk);
    if (why) {
        tracker_log(t, "WARN", "%s", why);
        t->stuck = true;
    }
}

bool tracker_client_is_stuck(const struct tracker *t)
{
    return t->stuck && !t->failure;
}

rd_kafka_t *tracker_client_replace(struct tracker *t, const rd_kafka_conf_t *conf, rk_rebalance_cb *callback)
{
    char error[512];
    tracker_log(t, "INFO", "rejoining group %s with a new client", t->group);
    rd_kafka_t *rk = rk_consumer_replace(t->rk, conf, callback, error, sizeof error);
    if (!rk) {
        tracker_fail(t, "%s", error);
        return NULL;
    }

    stranded_clear(&t->stranded);
    client_detach(t);
    client_attach(t, rk);
    t->stuck = t->subscribed = false;
    t->idle_due_ms = 0;
    MAP_FOREACH(it, struct tracked, p, &t->partitions)
    {
        p->met = STAMP_NONE;
        p->stall_due_ms = 0;
    }
    return rk;
}

void tracker_free(struct tracker *t)
{
    if (!t) return;
    if (t->logs) client_detach(t);
    MAP_FOREACH(it, struct tracked, p, &t->partitions)
    {
        i64s_fini(&p->resets);
        free(p->trail.marks.v);
        free(p->topic);
        free(p);
    }
    map_fini(&t->partitions);
    if (t->topics) rd_kafka_topic_partition_list_destroy(t->topics);
    survey_free(t->survey);
    stranded_fini(&t->stranded);
    properties_free(&t->properties);
    first_ends_free(t->first_ends);
    strbuf_fini(&t->subscription);
    free(t->group);
    free(t->blacklist);
    free(t->failure);
    free(t);
}
