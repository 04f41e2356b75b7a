/* A member's partitions: rebalances, commits, pauses, where to begin and to go on. */
#include "listen/member_int.h"
#include "listen/position.h"
#include "base/err.h"
#include "os/blocking.h"
#include "rk/close.h"
#include "rk/commit.h"
#include "rk/lost.h"

#include <stdio.h>
#include <stdlib.h>

#define COMMIT_RETRIES 3 /* Spring's */
#define ASK_AGAIN_MS 1000
#define FIRST_TRY_MS 2000 /* for which a container's start waits for each response */

/* ---- commits ---- */
static rd_kafka_topic_partition_list_t *list_of_commits(struct member *m, const struct container_commit *c,
                                                        int n)
{
    rd_kafka_topic_partition_list_t *l = rd_kafka_topic_partition_list_new(n);
    for (int i = 0; i < n; i++) {
        const struct place *p = &m->places[c[i].place];
        rd_kafka_topic_partition_list_add(l, p->topic, p->partition)->offset = c[i].offset;
    }
    if (m->tracker) tracker_stamp(m->tracker, l);
    return l;
}

static void committed(struct member *m, const rd_kafka_topic_partition_list_t *l)
{
    for (int i = 0; m->reset_latest && i < m->places_n; i++) {
        struct place *p = &m->places[i];
        if (!p->start_unsaved) continue;
        const rd_kafka_topic_partition_t *e = rd_kafka_topic_partition_list_find(l, p->topic, p->partition);
        p->start_unsaved = !e || e->err; /* a commit can fail for single partitions */
    }
    member_tell(m, MOLDAU_COMMITTED, l, NULL, NULL);
}

static void not_committed(struct member *m, const rd_kafka_topic_partition_list_t *l, rd_kafka_resp_err_t err)
{
    const char *why = rd_kafka_err2str(err);
    if (m->tracker) tracker_commit_failed(m->tracker, err);
    member_log(m, "WARN", "commit failed: %s", why);
    member_tell(m, MOLDAU_COMMIT_FAILED, l, NULL, why);
    for (int i = 0; i < l->cnt; i++) {
        struct container_event ev = {.type = CONTAINER_UNCOMMITTED,
                                     .place = member_place(m, l->elems[i].topic, l->elems[i].partition),
                                     .offset = l->elems[i].offset};
        member_step(m, &ev);
    }
}

static void committed_later(rd_kafka_t *rk, rd_kafka_resp_err_t err, rd_kafka_topic_partition_list_t *l,
                            void *opaque)
{
    struct member *m = opaque;
    (void)rk;
    if (!l) return;
    if (err) not_committed(m, l, err);
    else committed(m, l);
}

static bool passes(rd_kafka_resp_err_t err)
{
    return err == RD_KAFKA_RESP_ERR_COORDINATOR_LOAD_IN_PROGRESS ||
           err == RD_KAFKA_RESP_ERR_NOT_COORDINATOR || err == RD_KAFKA_RESP_ERR_COORDINATOR_NOT_AVAILABLE ||
           err == RD_KAFKA_RESP_ERR__TIMED_OUT || err == RD_KAFKA_RESP_ERR__TRANSPORT ||
           err == RD_KAFKA_RESP_ERR__WAIT_COORD || err == RD_KAFKA_RESP_ERR_REQUEST_TIMED_OUT;
}

static rd_kafka_resp_err_t commit_now(struct member *m, const rd_kafka_topic_partition_list_t *l)
{
    rd_kafka_resp_err_t err = 0;
    for (int i = 0; i <= COMMIT_RETRIES; i++)
        if (!(err = rk_commit(m->rk, l, RK_COMMIT_MS)) || !passes(err)) break;
    return err;
}

static void commit_in_transaction(struct member *m, rd_kafka_topic_partition_list_t *l)
{
    struct strbuf why = {0};
    if (m->rewind) { /* these offsets lie beyond work that was aborted */
        if (template_in_transaction(m->dead_letters)) template_abort(m->dead_letters);
        return;
    }
    int rc = template_in_transaction(m->dead_letters) ? 0 : template_begin(m->dead_letters, &why);
    if (rc == 0) rc = template_commit(m->dead_letters, l, m->rk, &why);
    if (rc) {
        member_log(m, "WARN", "%s; the records will be redelivered", strbuf_cstr(&why));
        member_tell(m, MOLDAU_COMMIT_FAILED, l, NULL, strbuf_cstr(&why));
        if (template_fatal(m->dead_letters)) member_fatal(m, strbuf_cstr(&why));
        m->rewind = true;
    } else committed(m, l);
    strbuf_fini(&why);
}

static void refusals_forget(struct member *m, const struct container_commit *c)
{
    int kept = 0;
    for (int i = 0; i < m->refused_n; i++)
        if (m->refused[i].place != c->place || m->refused[i].offset >= c->offset)
            m->refused[kept++] = m->refused[i];
    m->refused_n = kept;
}

void member_commit(struct member *m, const struct container_commit *c, int n, bool wait)
{
    rd_kafka_topic_partition_list_t *l = list_of_commits(m, c, n);
    if (m->o->transactional_id) commit_in_transaction(m, l);
    else if (!wait) {
        rd_kafka_resp_err_t err = rd_kafka_commit_queue(m->rk, l, m->queue, committed_later, m);
        if (err) not_committed(m, l, err);
    } else {
        rd_kafka_resp_err_t err = commit_now(m, l);
        if (err) not_committed(m, l, err);
        else committed(m, l);
    }
    for (int i = 0; !m->rewind && i < n; i++) {
        refusals_forget(m, &c[i]);
        m->places[c[i].place].open_from = c[i].offset;
    }
    rd_kafka_topic_partition_list_destroy(l);
}

/* ---- pauses ---- */
/* Only changes are sent: before 2.4, librdkafka rewinds a partition that is resumed without being paused. */
static void apply_pauses(struct member *m)
{
    bool all = m->core_paused || m->waiting_paused || m->paused;
    rd_kafka_topic_partition_list_t *stop = rd_kafka_topic_partition_list_new(m->places_n),
                                    *go = rd_kafka_topic_partition_list_new(m->places_n);
    for (struct place *p = m->places; m->places_n && p < m->places + m->places_n; p++) {
        bool stopped = p->held && (all || p->paused);
        if (stopped != p->stopped && m->tracker) tracker_pause(m->tracker, p->topic, p->partition, stopped);
        else if (stopped != p->stopped)
            rd_kafka_topic_partition_list_add(stopped ? stop : go, p->topic, p->partition);
        p->stopped = stopped;
    }
    if (stop->cnt) rd_kafka_pause_partitions(m->rk, stop);
    if (go->cnt) position_resume(m->rk, go);
    rd_kafka_topic_partition_list_destroy(stop);
    rd_kafka_topic_partition_list_destroy(go);
    m->is_paused = all;
}

void member_pauses_changed(struct member *m)
{
    bool all = m->core_paused || m->waiting_paused || m->paused;
    if (all != m->is_paused) apply_pauses(m);
}

/* ---- what leaves ---- */
static void drop_polled(struct member *m)
{
    int to = 0;
    for (int i = 0; i < m->polled_n; i++)
        if (m->places[m->polled[i].place].held) m->polled[to++] = m->polled[i];
        else rd_kafka_message_destroy(m->polled[i].cookie);
    m->polled_n = to;
}

static void take_away(struct member *m, const int32_t *places, int n, bool lost)
{
    struct container_record *v = xcalloc((size_t)n + 1, sizeof *v);
    struct container_event ev = {.type = lost ? CONTAINER_LOST : CONTAINER_REVOKED, .records = v, .n = n};
    m->polled_rkt = NULL;
    for (int i = 0; i < n; i++) v[i].place = places[i];
    for (int i = 0; i < n; i++) m->places[places[i]].held = false;
    member_step(m, &ev);
    member_carry_out(m, true);
    free(v);
    drop_polled(m);
}

/* ---- where to begin and to go on ---- */
/* The caller has dropped records, which going on without the seek would pass over. */
static void seek_or_fail(struct member *m, const struct place *p, int64_t offset)
{
    char why[600];
    if (m->tracker) {
        tracker_seek(m->tracker, p->topic, p->partition, offset);
        if (tracker_failure(m->tracker)) member_fatal(m, tracker_failure(m->tracker));
        return;
    }
    rd_kafka_error_t *e = position_seek(m->rk, p->topic, p->partition, offset, POSITION_WAIT_MS);
    if (!e) return;
    snprintf(why, sizeof why, "%s-%d: the seek failed: %s", p->topic, p->partition, rd_kafka_error_string(e));
    member_fatal(m, why);
    rd_kafka_error_destroy(e);
}

/* Drops the partition's records and acknowledgements. lost: what is done is not committed either. */
static void place_restart(struct member *m, int32_t place, int64_t offset, bool lost)
{
    struct place *p = &m->places[place];
    int epoch = p->epoch;
    take_away(m, &place, 1, lost);
    struct container_event ev = {.type = CONTAINER_ASSIGNED, .place = place};
    p->held = true;
    p->epoch = epoch + 1;
    p->first_offset = -1;
    p->owed_below = 0;
    p->open_from = max_i64(offset, -1);
    member_step(m, &ev);
}

static void seek_to(struct member *m, int32_t place, int64_t offset)
{
    place_restart(m, place, offset, false);
    seek_or_fail(m, &m->places[place], offset);
}

static void member_positioned_cb(void *arg, const struct tracker_position *at)
{
    struct member *m = arg;
    const struct container_commit start = {member_place(m, at->topic, at->partition), at->offset};
    place_restart(m, start.place, at->offset, true);
    if (!at->uncommitted) return;

    rd_kafka_topic_partition_list_t *l = list_of_commits(m, &start, 1);
    rd_kafka_resp_err_t err = commit_now(m, l);
    if (err) not_committed(m, l, err);
    else committed(m, l);
    rd_kafka_topic_partition_list_destroy(l);
}

/* Only a commit proves that a record is finished in every mode. */
static int64_t member_unfinished_cb(void *arg, const char *topic, int32_t partition)
{
    struct member *m = arg;
    int32_t place = member_place(m, topic, partition); /* which may move the places */
    return m->places[place].open_from;
}

static void member_tracker_log_cb(void *arg, const char *level, const char *text)
{
    member_log(arg, level, "%s", text);
}

void member_track(struct member *m)
{
    tracker_attach(
        m->tracker, m->rk,
        &(struct tracker_hooks){member_tracker_log_cb, member_positioned_cb, member_unfinished_cb, m});
}

void member_pause_again(struct member *m, struct place *p, int64_t offset)
{
    p->stopped = false;
    apply_pauses(m);
    seek_or_fail(m, p, offset);
}

/* For a given partition with neither a commit nor auto.offset.reset. An expired group looks like a new one,
 * so only the user can let it pass records. The start is committed, so that the next run need not ask. */
static rd_kafka_resp_err_t start_choose(struct member *m, rd_kafka_topic_partition_list_t *l, int wait_ms)
{
    rd_kafka_topic_partition_t *p = l->elems;
    int64_t low, high;
    char why[900];
    rd_kafka_resp_err_t err =
        rd_kafka_query_watermark_offsets(m->rk, p->topic, p->partition, &low, &high, wait_ms);
    p->offset = RD_KAFKA_OFFSET_BEGINNING;
    if (err == RD_KAFKA_RESP_ERR__UNKNOWN_PARTITION && m->o->from_end) {
        snprintf(why, sizeof why,
                 "%s-%d does not exist, so its start cannot be committed, and with from_end the next run "
                 "would skip its records. Create it first, or choose from_beginning",
                 p->topic, p->partition);
        member_fatal(m, why);
    }
    if (err)
        return err == RD_KAFKA_RESP_ERR__UNKNOWN_PARTITION ? 0 : err; /* all of its records will be new */
    if (high > low && !m->o->from_end) {
        snprintf(why, sizeof why,
                 "%s-%d has records, but group %s has no offset in it: the group is new to it, or its "
                 "offsets have expired. Choose its start with from_beginning or from_end",
                 p->topic, p->partition, m->o->group);
        member_fatal(m, why);
        return 0;
    }

    p->offset = high;
    if ((err = commit_now(m, l)) != 0) member_log(m, "WARN", "commit failed: %s", rd_kafka_err2str(err));
    if (high > low)
        member_log(
            m, "WARN",
            "%s-%d: skipped %lld existing records: group %s has no offset there, so it begins at the end",
            p->topic, p->partition, (long long)(high - low), m->o->group);
    return 0;
}

static rd_kafka_resp_err_t committed_offset(struct member *m, const char *topic, int32_t partition,
                                            int wait_ms, int64_t *out)
{
    rd_kafka_topic_partition_list_t *l = rd_kafka_topic_partition_list_new(1);
    const rd_kafka_topic_partition_t *p = rd_kafka_topic_partition_list_add(l, topic, partition);
    rd_kafka_resp_err_t err = rd_kafka_committed(m->rk, l, wait_ms);
    if (!err) err = p->err;
    if (!err && p->offset < 0 && !properties_get(&m->properties, "auto.offset.reset"))
        err = start_choose(m, l, wait_ms);
    *out = p->offset >= 0 ? p->offset : m->reset_latest ? RD_KAFKA_OFFSET_END : RD_KAFKA_OFFSET_BEGINNING;
    rd_kafka_topic_partition_list_destroy(l);
    return err;
}

void member_apply_order(struct member *m, const struct order *o)
{
    int64_t offset;
    if (o->what == ORDER_ACK) {
        member_apply_ack(m, o);
        return;
    }
    int32_t place = member_place(m, o->topic, o->partition);
    if (o->what != ORDER_SEEK) {
        m->places[place].paused = o->what == ORDER_PAUSE;
        apply_pauses(m);
        return;
    }
    if (!m->places[place].held) return;
    rd_kafka_resp_err_t err = position_of(m->rk, o->topic, o->partition, o->start, o->value, &offset);
    if (!err && offset == RD_KAFKA_OFFSET_STORED && !m->tracker)
        err = committed_offset(m, o->topic, o->partition, MEMBER_CALL_MS, &offset);
    if (err)
        member_log(m, "WARN", "%s-%d: the seek failed: %s", o->topic, o->partition, rd_kafka_err2str(err));
    else if (!m->fatal) seek_to(m, place, offset);
}

/* ---- rebalances ---- */
static void member_rebalance(struct member *m, bool given, const rd_kafka_topic_partition_list_t *parts)
{
    if (m->tracker) {
        (given ? tracker_assign : tracker_unassign)(m->tracker, parts);
        return;
    }
    rd_kafka_error_t *e = rk_rebalance(m->rk, given, parts);
    if (e)
        member_log(m, "ERROR", "%s failed: %s", given ? "assigning" : "revoking partitions",
                   rd_kafka_error_string(e));
    rd_kafka_error_destroy(e);
}

static bool lookup_passes(rd_kafka_resp_err_t err)
{
    return passes(err) || err == RD_KAFKA_RESP_ERR__TIMED_OUT_QUEUE ||
           err == RD_KAFKA_RESP_ERR_UNSTABLE_OFFSET_COMMIT;
}

/* Retries through an outage. A refusal hides whether another member has committed beyond a start that is
 * remembered, so neither that start nor the end is safe then. */
static rd_kafka_resp_err_t commits_fetch(struct member *m, rd_kafka_topic_partition_list_t *known)
{
    for (;;) {
        rd_kafka_resp_err_t err = rd_kafka_committed(m->rk, known, MEMBER_CALL_MS), passing = 0;
        for (int i = 0; i < known->cnt; i++) {
            const rd_kafka_topic_partition_t *p = &known->elems[i];
            int32_t number = member_place(m, p->topic, p->partition);
            const struct place *place = &m->places[number];
            rd_kafka_resp_err_t failure = err ? err : p->err;
            if (lookup_passes(failure)) passing = failure;
            else if (failure && place->start_unsaved && place->start >= 0) {
                char why[300];
                snprintf(why, sizeof why, "cannot fetch committed offsets: %s", rd_kafka_err2str(failure));
                member_fatal_unsaved(m, place, why);
            }
        }
        if (!passing || m->stop || m->fatal) return err;

        member_log(m, "WARN", "cannot fetch committed offsets: %s; retrying", rd_kafka_err2str(passing));
        os_sleep_ms(ASK_AGAIN_MS);
    }
}

/* A partition without a commit that begins at its end: the end is committed, so that what comes before the
 * first commit is not passed over after a restart (Spring's AssignmentCommitOption). */
static void commit_beginnings(struct member *m, rd_kafka_topic_partition_list_t *parts)
{
    if (!m->reset_latest || !parts->cnt) return;
    rd_kafka_topic_partition_list_t *known = rd_kafka_topic_partition_list_copy(parts),
                                    *begin = rd_kafka_topic_partition_list_new(parts->cnt);
    rd_kafka_resp_err_t err = commits_fetch(m, known);
    for (int i = 0; i < known->cnt; i++) {
        const rd_kafka_topic_partition_t *p = &known->elems[i];
        int32_t number = member_place(m, p->topic, p->partition);
        struct place *place = &m->places[number];
        if (!place->start_unsaved) place->start = -1;
        place->start_unsaved = err || p->err || p->offset < 0;
        if (!place->start_unsaved) continue;
        if (place->start >= 0)
            rd_kafka_topic_partition_list_set_offset(parts, p->topic, p->partition, place->start);
        if (err) continue;

        int64_t low, high = 0;
        rd_kafka_resp_err_t unknown = p->err ? p->err
                                             : rd_kafka_query_watermark_offsets(m->rk, p->topic, p->partition,
                                                                                &low, &high, MEMBER_CALL_MS);
        if (unknown) {
            member_log(m, "WARN", "%s-%d: cannot commit its start: %s", p->topic, p->partition,
                       rd_kafka_err2str(unknown));
            continue;
        }
        if (place->start < 0 || place->start > high) place->start = high; /* or the log has been replaced */
        rd_kafka_topic_partition_list_add(begin, p->topic, p->partition)->offset = place->start;
        rd_kafka_topic_partition_list_set_offset(parts, p->topic, p->partition, place->start);
    }
    if (err) member_log(m, "WARN", "cannot commit the start of new partitions: %s", rd_kafka_err2str(err));
    if (begin->cnt) {
        err = commit_now(m, begin);
        if (err) member_log(m, "WARN", "commit failed: %s", rd_kafka_err2str(err));
        else committed(m, begin);
    }
    rd_kafka_topic_partition_list_destroy(known);
    rd_kafka_topic_partition_list_destroy(begin);
}

static void hold(struct member *m, const rd_kafka_topic_partition_list_t *parts)
{
    m->polled_rkt = NULL;
    for (int i = 0; i < parts->cnt; i++) {
        int32_t place = member_place(m, parts->elems[i].topic, parts->elems[i].partition);
        struct container_event ev = {.type = CONTAINER_ASSIGNED, .place = place};
        m->places[place].held = true;
        m->places[place].epoch++;
        m->places[place].first_offset = m->places[place].open_from = -1;
        m->places[place].owed_below = 0;
        member_step(m, &ev);
    }
}

static void assigned(struct member *m, rd_kafka_topic_partition_list_t *parts)
{
    commit_beginnings(m, parts);
    hold(m, parts);
    member_rebalance(m, true, parts);
    member_tell(m, MOLDAU_ASSIGNED, parts, NULL, NULL);
    apply_pauses(m);
}

static void revoked(struct member *m, rd_kafka_topic_partition_list_t *parts, bool lost)
{
    int32_t *places = xcalloc((size_t)parts->cnt + 1, sizeof *places);
    for (int i = 0; i < parts->cnt; i++)
        places[i] = member_place(m, parts->elems[i].topic, parts->elems[i].partition);
    member_tell(m, lost ? MOLDAU_LOST : MOLDAU_REVOKED_BEFORE_COMMIT, parts, NULL, NULL);
    take_away(m, places, parts->cnt, lost);
    if (!lost) member_tell(m, MOLDAU_REVOKED_AFTER_COMMIT, parts, NULL, NULL);
    apply_pauses(m); /* librdkafka's pause would outlive the assignment */
    member_rebalance(m, false, parts);
    free(places);
}

void member_rebalanced(rd_kafka_t *rk, rd_kafka_resp_err_t err, rd_kafka_topic_partition_list_t *parts,
                       void *opaque)
{
    struct member *m = opaque;
    if (!rk_rebalance_begin(rk, err, parts, member_rebalanced, m)) return;
    if (err == RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS) {
        if (!m->tracker) audit_schedule(&m->audit); /* a tracker has its own */
        assigned(m, parts);
    } else revoked(m, parts, rk_assignment_lost(rk));
}

/* After a transaction that was not committed: everything from the committed offsets on comes again. */
void member_rewind(struct member *m)
{
    rd_kafka_topic_partition_list_t *l = rd_kafka_topic_partition_list_new(m->places_n);
    for (int i = 0; i < m->places_n; i++)
        if (m->places[i].held)
            rd_kafka_topic_partition_list_add(l, m->places[i].topic, m->places[i].partition);
    rd_kafka_resp_err_t err = l->cnt ? rd_kafka_committed(m->rk, l, MEMBER_CALL_MS) : 0;
    for (int i = 0; !err && i < l->cnt; i++) {
        int32_t place = member_place(m, l->elems[i].topic, l->elems[i].partition);
        int64_t to = l->elems[i].offset >= 0 ? l->elems[i].offset : m->places[place].first_offset;
        if (m->tracker) seek_to(m, place, RD_KAFKA_OFFSET_STORED); /* the commit may be of a replaced log */
        else if (to >= 0) seek_to(m, place, to);
    }
    if (!err) m->rewind = false; /* else with the next poll */
    rd_kafka_topic_partition_list_destroy(l);
}

void member_wake(struct member *m)
{
    rd_kafka_topic_partition_list_t *l = rd_kafka_topic_partition_list_new(m->places_n);
    for (int i = 0; i < m->places_n; i++)
        if (m->places[i].held)
            rd_kafka_topic_partition_list_add(l, m->places[i].topic, m->places[i].partition);
    ahead_wake(&m->ahead, m->rk, l, (int64_t)rd_kafka_queue_length(m->queue), os_now_mono_ms());
    rd_kafka_topic_partition_list_destroy(l);
}

/* librdkafka has been told `earliest` if auto.offset.reset is unset, so it cannot find this start itself. */
static rd_kafka_resp_err_t given_start(struct member *m, const struct moldau_partition *p, int64_t *out)
{
    rd_kafka_resp_err_t err = position_of(m->rk, p->topic, p->partition, p->start, p->value, out);
    if (err || *out != RD_KAFKA_OFFSET_STORED || properties_get(&m->properties, "auto.offset.reset"))
        return err;
    return committed_offset(m, p->topic, p->partition, MEMBER_CALL_MS, out);
}

void member_store_starts(struct member *m)
{
    int64_t offset;
    if (properties_get(&m->properties, "auto.offset.reset")) return;
    for (size_t i = (size_t)m->c.index; i < m->o->partitions_n && !m->fatal; i += (size_t)m->o->concurrency) {
        const struct moldau_partition *p = &m->o->partitions[i];
        if (p->start == MOLDAU_START_COMMITTED &&
            committed_offset(m, p->topic, p->partition, FIRST_TRY_MS, &offset))
            return;
    }
}

/* Partitions that are given: those of this member, from where they say. Waits for brokers. */
void member_assign_given(struct member *m)
{
    rd_kafka_topic_partition_list_t *l = rd_kafka_topic_partition_list_new((int)m->o->partitions_n);
    for (size_t i = 0; i < m->o->partitions_n; i++) {
        const struct moldau_partition *p = &m->o->partitions[i];
        int64_t offset;
        rd_kafka_resp_err_t err;
        if ((int)(i % (size_t)m->o->concurrency) != m->c.index) continue;
        while ((err = given_start(m, p, &offset)) != 0 && !m->stop) {
            member_log(m, "WARN", "%s-%d: cannot determine the start offset: %s; retrying", p->topic,
                       p->partition, rd_kafka_err2str(err));
            os_sleep_ms(ASK_AGAIN_MS);
        }
        rd_kafka_topic_partition_list_add(l, p->topic, p->partition)->offset = offset;
    }
    if (!m->fatal) {
        hold(m, l);
        rd_kafka_assign(m->rk, l);
    }
    rd_kafka_topic_partition_list_destroy(l);
}

static void assign_given_again(struct member *m)
{
    rd_kafka_topic_partition_list_t *l = rd_kafka_topic_partition_list_new(1);
    for (size_t i = (size_t)m->c.index; i < m->o->partitions_n; i += (size_t)m->o->concurrency) {
        const struct moldau_partition *p = &m->o->partitions[i];
        if (p->start == MOLDAU_START_COMMITTED) rd_kafka_topic_partition_list_add(l, p->topic, p->partition);
    }

    rd_kafka_error_t *e = rk_assign_again(m->rk, l);
    if (e) member_fatal(m, rd_kafka_error_string(e));
    rd_kafka_error_destroy(e);
    rd_kafka_topic_partition_list_destroy(l);
}

void member_lookup_repeat(struct member *m, const rd_kafka_message_t *error)
{
    const char *why = rd_kafka_message_errstr(error);
    if (!lookup_passes(error->err)) {
        member_fatal(m, why);
        return;
    }

    os_sleep_ms(ASK_AGAIN_MS); /* librdkafka finds the coordinator meanwhile */
    if (m->o->partitions_n && !m->c.topics) {
        member_log(m, "WARN", "%s; retrying", why);
        assign_given_again(m);
    } else member_strand(m, why);
}
