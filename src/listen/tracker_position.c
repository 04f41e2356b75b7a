/* Compares the log that a position belongs to with the log that the leader has now, and chooses where to go
 * on. When in doubt, records are repeated. */
#include "listen/tracker_int.h"
#include "os/blocking.h"

#define CORRUPT_TRIES 3
#define MARKS_MAX 32
#define ANCHORING_MS 250 /* in one survey */
#define RK_EPOCHS_VERSION 0x02010000
#define STALL_MS 3000
#define STALL_SHARE 20 /* asking about stalls may take one part in so many of the time */

enum change { UNCHANGED, NO_OFFSET, RECREATED, TRUNCATED };

/* A log was truncated if an epoch now ends below a high watermark that was seen in it (KIP-320). */
static bool change_find(struct tracker *t, struct tracked *p, const struct stamp *was,
                        const struct survey_partition *now, enum change *out)
{
    *out = stamp_is_recreated(was, &now->stamp) ? RECREATED : UNCHANGED;
    if (*out == RECREATED || was->epoch < 0 || now->stamp.epoch <= was->epoch) return true;
    if (survey_epoch_end(t->survey, now, was->epoch, &p->epoch_end)) return false;
    if (mark_epoch_is_lost(-1, was->high, (struct mark_epoch_end){-1, p->epoch_end})) *out = TRUNCATED;
    return true;
}

/* ---- the trail ---- */
void trail_clear(struct trail *trail)
{
    trail->marks.n = 0;
    trail->last = (struct mark){.offset = -1, .epoch = -1};
    trail->asked = trail->confirmed = trail->anchored_at = -1;
}

void trail_mark(struct trail *trail)
{
    if (trail->marks.n == 2 * MARKS_MAX) trail->marks.n--; /* no survey has been answered for long */
    if (trail->last.offset >= 0) marks_add(&trail->marks, trail->last);
}

static void trail_confirm(struct trail *trail, const struct survey_partition *now)
{
    struct marks *marks = &trail->marks;
    trail->connection = now->connection;
    trail->confirmed = trail->asked;
    if (marks->n < MARKS_MAX) return;

    struct marks old = *marks;
    while (old.n && old.v[old.n - 1].offset > trail->confirmed) old.n--;
    int first_new = old.n;
    marks_thin(&old);
    for (int i = first_new; i < marks->n; i++) old.v[old.n++] = marks->v[i];
    marks->n = old.n;
}

/* Gives an empty trail the batch before the position, or an idle partition would have nothing to compare. */
static void trail_anchor(struct tracker *t, struct tracked *p, const struct survey_partition *now)
{
    struct trail *trail = &p->trail;
    struct mark mark;
    if (!now->connection || trail->last.offset >= 0 || p->next <= 0 || p->next == trail->anchored_at ||
        t->anchoring_ms >= ANCHORING_MS)
        return;

    int64_t from_ms = os_now_mono_ms();
    int rc = survey_mark_take(t->survey, now, p->next - 1, &mark);
    t->anchoring_ms += os_now_mono_ms() - from_ms;
    if (rc) return;
    trail->anchored_at = p->next;
    if (mark.offset != p->next - 1) return;
    trail->last = mark;
    trail->asked = trail->confirmed = mark.offset;
    trail_mark(trail);
}

/* The epochs show neither a broker whose directory was put back, nor the loss of records that were read since
 * the last survey. Either follows a new connection to the leader. */
static bool trail_is_doubted(const struct tracked *p, const struct survey_partition *now)
{
    if (!now->connection || now->connection == p->trail.connection || p->trail.last.offset < 0) return false;
    return now->replicas_n == 1 || now->stamp.epoch <= p->stamp.epoch ||
           (p->epoch_end >= 0 && p->epoch_end <= p->trail.last.offset);
}

/* Checks the marks from the last one back, until a confirmed one is still there. */
static bool trail_fetch(struct tracker *t, struct trail *trail, const struct survey_partition *now,
                        bool *pending)
{
    struct marks *marks = &trail->marks;
    trail_mark(trail);
    for (int i = 0; i < marks->n; i++) marks->v[i].result = MARK_UNCHECKED;
    for (int i = marks->n - 1; i >= 0; i--) {
        struct mark *m = &marks->v[i];
        if (survey_mark_check(t->survey, now, m->offsets_n ? NULL : t->compare, m)) return false;
        *pending |= m->result == MARK_DUE;
        if (m->offset <= trail->confirmed && (m->result == MARK_SAME || m->result == MARK_DUE)) break;
    }
    return true;
}

/* Sets p->epoch_end to an offset up to which the log is the one that was read. It has `shared` of the marks.
 */
static bool divergence_find(struct tracker *t, struct tracked *p, const struct survey_partition *now,
                            int shared)
{
    const struct marks *marks = &p->trail.marks;
    struct mark first = marks->v[shared];
    int64_t newer = -1;
    if (now->stamp.epoch > p->stamp.epoch && p->epoch_end >= 0 && p->epoch_end <= first.offset) return true;
    if (!shared && t->policy == RESET_LATEST && p->trail.last.offset >= now->stamp.high) {
        tracker_log(t, "WARN",
                    "%s-%d: the log has none of the last records that were read. Since auto.offset.reset is "
                    "latest, any that have replaced them below offset %lld are skipped",
                    p->topic, p->index, (long long)now->end);
        p->epoch_end = now->end;
        return true;
    }
    p->epoch_end = max_i64(shared ? marks->v[shared - 1].offset + 1 : 0, now->low);
    if (shared || first.offset >= now->stamp.high) return true;

    /* If the record in the first mark's place is later than all that were read, so are the other new ones. */
    first.time_ms = p->trail.last.time_ms;
    if (survey_mark_check(t->survey, now, mark_compare_times, &first)) return false;
    if (first.result == MARK_LOST && survey_offset_after(t->survey, now, first.time_ms, &newer)) return false;
    if (newer >= 0 && newer <= first.offset) p->epoch_end = newer;
    return true;
}

/* Compares a doubted trail with the log, and confirms it or sets *out. p->epoch_end then needs a full survey.
 */
static bool trail_verify(struct tracker *t, struct tracked *p, const struct survey_partition *now,
                         enum change *out)
{
    bool doubted = trail_is_doubted(p, now), lost = false, pending = false;
    if (*out != UNCHANGED) return true;
    if (doubted && !trail_fetch(t, &p->trail, now, &pending)) return false;

    int shared = doubted ? marks_shared(&p->trail.marks, INT64_MAX, &lost) : 0;
    if (!lost && !pending) trail_confirm(&p->trail, now);
    if (lost) *out = TRUNCATED;
    return !lost || divergence_find(t, p, now, shared);
}

/* ---- positions ---- */
/* Records that were written after the last survey and vanished before the next cannot be counted. */
static void loss_report(struct tracker *t, const struct tracked *p, enum skip_reason reason,
                        int64_t unhandled, const char *event)
{
    unhandled = max_i64(unhandled, 0);
    skips_add(t->skips, reason, unhandled);
    tracker_log(t, "WARN",
                "%s-%d: %s; continuing at offset %lld. When last seen, the lost part had %lld unhandled "
                "record%s",
                p->topic, p->index, event, (long long)p->next, (long long)unhandled,
                unhandled == 1 ? "" : "s");
}

/* offset is the first unfinished one in the log `was`. */
static bool tracked_move(struct tracker *t, struct tracked *p, enum change change, struct stamp was,
                         int64_t offset, const struct survey_partition *now)
{
    const char *event =
        change == RECREATED ? "the topic was deleted and created again" : "the log was truncated";
    if (t->policy == RESET_NONE) {
        if (change == NO_OFFSET) tracker_fail(t, TRACKER_NO_OFFSET);
        else tracker_fail(t, "%s-%d: %s, and auto.offset.reset is none", p->topic, p->index, event);
        return true;
    }
    bool known = t->started || change == RECREATED;
    int64_t to = t->policy == RESET_LATEST ? now->end : now->low;
    if (change == TRUNCATED) to = offset < 0 ? p->epoch_end : min_i64(offset, p->epoch_end);
    if (!tracked_resume(t, p, to)) return false;
    if (change == TRUNCATED)
        loss_report(t, p, SKIP_TRUNCATED, was.high - max_i64(offset, p->epoch_end), event);
    else {
        if (change == RECREATED) loss_report(t, p, SKIP_RECREATED, offset < 0 ? 0 : was.high - offset, event);
        if (known) tracked_skip(t, p, SKIP_DELETED, 0, now->low, TRACKED_DELETED);
        tracked_skip(t, p, SKIP_NO_OFFSET, now->low, to,
                     "the group has no offset there, and begins at the end");
    }
    p->stamp = now->stamp;
    p->epoch_end = -1;
    trail_clear(&p->trail);
    trail_confirm(&p->trail, now);
    if (to == now->end && to > now->low) trail_anchor(t, p, now);
    t->hooks.positioned(t->hooks.arg,
                        &(struct tracker_position){p->topic, p->index, to, .uncommitted = true});
    return true;
}

bool tracked_place(struct tracker *t, struct tracked *p, const struct survey_partition *now,
                   const rd_kafka_topic_partition_t *committed)
{
    struct tracker_position at = {p->topic, p->index, p->next, .uncommitted = true};
    struct stamp was = p->stamp;
    enum change change = NO_OFFSET;
    if (committed->offset >= 0) {
        struct slice metadata = slice_of(committed->metadata, committed->metadata_size);
        struct slice subscription, rest = stamp_read(metadata, &was, &subscription);
        at.offset = committed->offset;
        if (stamp_vouches(metadata, &now->stamp)) at.metadata = rest;
        if (was.scope != now->stamp.scope) was = STAMP_NONE;
        at.uncommitted =
            was.topic != now->stamp.topic || !slice_eq_cstr(subscription, strbuf_cstr(&t->subscription));
    }
    p->epoch_end = -1;
    if (at.offset >= 0 && !change_find(t, p, &was, now, &change)) return false;
    if (!stamp_is_recreated(&p->stamp, &now->stamp) && !trail_verify(t, p, now, &change)) return false;
    /* Without topic IDs, a vanished commit is the only sign of a deleted topic. */
    if (committed->offset < 0 && change == UNCHANGED && p->seeks_n && !now->stamp.topic) change = NO_OFFSET;
    if (change != UNCHANGED) return tracked_move(t, p, change, was, at.offset, now);
    if (!tracked_resume(t, p, at.offset)) return false;
    p->stamp = now->stamp;
    trail_confirm(&p->trail, now);
    if (p->next == now->end && p->next > now->low) trail_anchor(t, p, now);
    t->hooks.positioned(t->hooks.arg, &at);
    return true;
}

/* From version 2.1 on, librdkafka ignores a leader epoch below the highest that it has seen, even in a topic
 * that was created again. Leaders refuse its fetches, and no call makes it forget. It has seen the epochs of
 * all partitions of a topic, also of those that it was never given. */
static bool epoch_may_be_stale(struct tracker *t, const struct tracked *p, const struct survey_partition *now)
{
    if (p->heard || rd_kafka_version() < RK_EPOCHS_VERSION) return false;
    MAP_FOREACH(it, struct tracked, other, &t->partitions)
    {
        if (strcmp(other->topic, p->topic) == 0 && stamp_is_recreated(&other->met, &now->stamp)) return true;
    }
    return now->stamp.epoch >= 0 && now->stamp.epoch < p->met.epoch;
}

/* librdkafka retries a fetch without a word while a disk or a tier lacks the records, or while the leader
 * refuses its epoch. */
static bool stall_explain(struct tracker *t, struct tracked *p, const struct survey_partition *now)
{
    int64_t now_ms = os_now_mono_ms();
    int16_t code;
    if (p->stopped || p->next < 0 || p->next >= now->stamp.high || p->next != p->stalled_at ||
        !p->stall_due_ms) {
        p->stalled_at = p->next;
        p->stall_due_ms = now_ms + STALL_MS;
    }
    if (now_ms < max_i64(p->stall_due_ms, t->stall_due_ms)) return true;

    int rc = survey_fetch_error(t->survey, now, p->next, &code);
    p->stall_due_ms = now_ms + OUTAGE_QUIET_MS;
    t->stall_due_ms = now_ms + max_i64(STALL_MS, (os_now_mono_ms() - now_ms) * STALL_SHARE);
    if (rc == 0 && code == KERR_KAFKA_STORAGE_ERROR)
        tracker_log(t, "WARN",
                    "%s-%d: broker %d cannot read offset %lld from its storage, so the partition waits; see "
                    "that broker's log",
                    p->topic, p->index, now->leader, (long long)p->next);
    else if (rc == 0 && epoch_may_be_stale(t, p, now)) {
        t->stuck = true;
        tracker_log(
            t, "WARN",
            "%s-%d: nothing arrives from offset %lld on; librdkafka may have kept the leader epoch of "
            "an earlier log, which only a new client forgets",
            p->topic, p->index, (long long)p->next);
    } else if (rc == 0 && !code) t->stranded.alerted = true;
    return rc == 0;
}

bool tracked_verify(struct tracker *t, struct tracked *p, const struct survey_partition *now)
{
    enum change change;
    if (!change_find(t, p, &p->stamp, now, &change)) return false;
    bool doubted = change == UNCHANGED && trail_is_doubted(p, now);
    /* Each doubt takes requests, so many are spread over several surveys. */
    if (doubted && os_now_mono_ms() - t->began_ms > SURVEY_CALL_MS) return true;
    /* The records that librdkafka has fetched ahead may be of the old log. */
    if (doubted && !tracked_resume(t, p, p->next)) return false;
    if (!trail_verify(t, p, now, &change)) return false;
    if (change != UNCHANGED) {
        tracked_suspect(t, p);
        return true;
    }
    if (now->stamp.epoch > p->stamp.epoch ||
        (now->stamp.epoch == p->stamp.epoch && now->stamp.high >= p->stamp.high))
        p->stamp = now->stamp;
    if (p->next >= now->stamp.high || p->paused) trail_anchor(t, p, now);
    return stall_explain(t, p, now);
}

/* The next owner sees what the epochs show, but does not have the trail. */
bool tracked_retract(struct tracker *t, struct tracked *p, const struct survey_partition *now,
                     rd_kafka_topic_partition_list_t *commits)
{
    enum change change;
    if (!change_find(t, p, &p->stamp, now, &change)) return false;
    if (change != UNCHANGED || t->policy == RESET_NONE) return true;
    if (!trail_verify(t, p, now, &change)) return false;
    if (change == UNCHANGED) return true;

    int64_t unhandled = p->stamp.high - max_i64(p->next, p->epoch_end);
    p->next = min_i64(p->next, p->epoch_end);
    p->stamp = now->stamp;
    trail_clear(&p->trail);
    loss_report(t, p, SKIP_TRUNCATED, unhandled, "the log was truncated");
    rd_kafka_topic_partition_list_add(commits, p->topic, p->index)->offset = p->next;
    return true;
}

/* A batch is given up only if a second read confirms the damage, and no replica can have it intact. */
static bool corruption_resolve(struct tracker *t, struct tracked *p, const struct survey_partition *now)
{
    int64_t from = p->corrupt_at, to = from;
    if (now->leader >= 0 && survey_corrupt_end(t->survey, now, from, &to)) return false;
    if (to == from && p->corrupt_n >= CORRUPT_TRIES)
        tracker_fail(t,
                     "%s-%d: the batch at offset %lld cannot be read; to skip it, use consumer-groups "
                     "--reset-offsets",
                     p->topic, p->index, (long long)from);
    else if (to > from && now->replicas_n > 1)
        tracker_log_outage(t, "ERROR",
                           "%s-%d: the batch at offset %lld is corrupt on broker %d, so the partition waits; "
                           "make another replica its leader, or reset the group's offset to %lld",
                           p->topic, p->index, (long long)from, now->leader, (long long)to);
    else if (!tracked_resume(t, p, to)) return false;
    else if (to > from) {
        p->corrupt_n = 0;
        /* A broker that is asked for that batch alone may notice the damage, and refuse what follows it. */
        p->trail.anchored_at = to;
        tracked_skip(t, p, SKIP_CORRUPT, from, to, "their batch is corrupt, and has no other replica");
    }
    return true;
}

bool tracked_resolve(struct tracker *t, struct tracked *p, const struct survey_partition *now)
{
    enum change change;
    if (!change_find(t, p, &p->stamp, now, &change)) return false;
    if (!trail_verify(t, p, now, &change)) return false;
    if (change == UNCHANGED && p->corrupt_at >= 0) return corruption_resolve(t, p, now);
    if (change == UNCHANGED && p->out_of_range && p->sought && t->policy == RESET_UNSET)
        return tracked_resume(t, p, now->end);
    /* From version 2.1 on, librdkafka finds the end of the epoch by itself. */
    bool diverged = p->epoch_end >= 0 && p->epoch_end < p->next;
    if (change == UNCHANGED && (p->out_of_range || (diverged && p->epoch_end == p->rewound_to))) {
        change = TRUNCATED;
        if (!diverged) p->epoch_end = p->rewound_to;
    }
    if (change != UNCHANGED) return tracked_move(t, p, change, p->stamp, tracked_unfinished(t, p), now);
    /* Before version 2.4, librdkafka can fetch records again after a cooperative rebalance. */
    return tracked_resume(t, p, p->next >= 0 ? p->next : now->low);
}
