#include "client/cursor_step.h"
#include "base/err.h"

#define NO_MARK ((struct mark){.offset = -1, .epoch = -1})

static bool cursor_has_mark(const struct cursor *c)
{
    return c->mark.offset >= 0;
}

static bool cursor_follows_mark(const struct cursor *c)
{
    return cursor_has_mark(c) && c->offset - 1 == c->mark.offset;
}

static bool cursor_reads(const struct cursor *c)
{
    return c->step == CURSOR_CHECKING || c->step == CURSOR_READING || c->step == CURSOR_SEEKING;
}

/* ---- the position ---- */
void cursor_step_init(struct cursor *c)
{
    c->mark = NO_MARK;
    c->epoch = -1;
    c->listed = -1;
    c->epoch_end = (struct mark_epoch_end){-1, -1};
}

void cursor_move(struct cursor *c, int64_t offset)
{
    if (offset != c->offset) c->epoch = -1;
    c->offset = offset;
}

void cursor_doubt(struct cursor *c)
{
    c->doubted = true;
    if (cursor_follows_mark(c)) c->epoch = c->mark.epoch;
    if (cursor_reads(c)) c->step = CURSOR_CHECKING;
}

void cursor_resume(struct cursor *c, struct mark mark)
{
    cursor_place(c, mark.offset + 1, c->doubted ? mark.epoch : -1, mark);
    c->doubted = true;
}

void cursor_place(struct cursor *c, int64_t offset, int32_t epoch, struct mark mark)
{
    c->offset = offset;
    c->epoch = epoch;
    c->mark = mark;
}

void cursor_step_pass(struct cursor *c, const struct batch_head *h)
{
    cursor_place(c, h->last_offset + 1, -1, mark_of_batch(h));
    c->epochless = h->leader_epoch < 0;
}

/* ---- tasks and their requests ---- */
void cursor_step_begin(struct cursor *c, enum cursor_step step)
{
    c->step = step == CURSOR_READING && c->doubted ? CURSOR_CHECKING : step;
}

bool cursor_step_finish(struct cursor *c)
{
    if (c->step != CURSOR_READING || c->offset < c->limit) return false;
    c->step = CURSOR_IDLE;
    return true;
}

void cursor_step_retry(struct cursor *c)
{
    if (cursor_reads(c)) c->step = c->doubted ? CURSOR_CHECKING : CURSOR_READING;
    if (c->step == CURSOR_COMPARING_START || c->step == CURSOR_COMPARING_EPOCH) c->step = CURSOR_COMPARING;
}

enum cursor_api cursor_step_api(const struct cursor *c)
{
    if (c->step == CURSOR_SEEKING || c->step == CURSOR_LISTING || c->step == CURSOR_COMPARING_START)
        return CURSOR_LIST_OFFSETS;
    return c->step == CURSOR_ASKING_EPOCH || c->step == CURSOR_COMPARING_EPOCH ? CURSOR_EPOCH_END
                                                                               : CURSOR_FETCH;
}

struct cursor_request cursor_step_request(struct cursor *c)
{
    if (cursor_reads(c) && !cursor_has_mark(c)) c->doubted = false;
    if (c->step == CURSOR_CHECKING && !c->doubted) c->step = CURSOR_READING;

    int32_t epoch = c->epochless || c->leader_epoch < 0 ? -1 : c->epoch;
    switch (c->step) {
    case CURSOR_CHECKING:
        return (struct cursor_request){c->mark.offset, epoch};
    case CURSOR_READING:
        return (struct cursor_request){c->offset, epoch};
    case CURSOR_LISTING:
        return (struct cursor_request){c->asked, -1};
    case CURSOR_ASKING_EPOCH:
        return (struct cursor_request){-1, (int32_t)c->asked};
    case CURSOR_COMPARING:
        return (struct cursor_request){c->compared->offset, -1};
    case CURSOR_COMPARING_EPOCH:
        return (struct cursor_request){-1, c->compared->epoch};
    default:
        return (struct cursor_request){CURSOR_EARLIEST, -1};
    }
}

/* ---- outcomes ---- */
bool cursor_cause_lasts(enum cursor_cause cause)
{
    return cause >= CURSOR_DAMAGED;
}

static enum cursor_outcome cursor_goes(struct cursor *c, enum cursor_step step)
{
    c->step = step;
    return CURSOR_STEPPED;
}

static enum cursor_outcome cursor_ends(struct cursor *c, struct cursor_event *e)
{
    c->step = CURSOR_IDLE;
    e->kind = CURSOR_END;
    return CURSOR_YIELDS;
}

static enum cursor_outcome cursor_fails(struct cursor_event *e, enum cursor_cause cause, int rc,
                                        const char *why)
{
    e->kind = CURSOR_UNREADABLE;
    e->cause = cause;
    e->rc = rc;
    e->why = why ? why : err_text(rc);
    return CURSOR_YIELDS;
}

/* Whether the code only says that the cursor or the broker has not heard of the newest leader yet. */
static bool error_is_of_routing(int16_t error)
{
    return error == KERR_NOT_LEADER_OR_FOLLOWER || error == KERR_FENCED_LEADER_EPOCH ||
           error == KERR_UNKNOWN_LEADER_EPOCH || error == KERR_OFFSET_NOT_AVAILABLE ||
           error == KERR_UNKNOWN_TOPIC_OR_PARTITION || error == KERR_UNKNOWN_TOPIC_ID ||
           error == KERR_INCONSISTENT_TOPIC_ID;
}

/* Returns true if the event now asks for a lookup instead (invariant 3). */
static bool topic_is_doubted(struct cursor *c, const struct cursor_response *r, struct cursor_event *e)
{
    if (!r->by_name || uuid_is_zero(c->topic_id) || c->topic_doubted) return false;
    c->topic_doubted = true;
    cursor_fails(e, CURSOR_PASSING, ERR_OFFSET_NOT_AVAILABLE, "its log has changed");
    return true;
}

static enum cursor_outcome cursor_diverges(struct cursor *c, const struct cursor_response *r,
                                           struct cursor_event *e, enum cursor_cause cause)
{
    if (topic_is_doubted(c, r, e)) return CURSOR_YIELDS;
    cursor_place(c, c->offset, -1, NO_MARK);
    c->step = CURSOR_IDLE;
    e->kind = CURSOR_DIVERGED;
    e->cause = cause;
    return CURSOR_YIELDS;
}

static enum mark_result batch_compare(const struct cursor *c, const struct mark *m,
                                      const struct cursor_response *r)
{
    struct mark seen = *m;
    if (r->head.leader_epoch < 0) seen.epoch = -1;
    return c->compare ? c->compare(m, r->batch, &r->head) : mark_compare_batch(&seen, &r->head);
}

/* ---- reading ---- */
static enum cursor_outcome check_step(struct cursor *c, const struct cursor_response *r,
                                      struct cursor_event *e)
{
    c->connection = r->connection;
    if (!r->batch) {
        c->epochless = false;
        /* The leader may refuse the offset, or else commit the mark later. The doubt stays for that case. */
        if (r->end <= c->mark.offset) return cursor_goes(c, CURSOR_READING);
        if (!r->malformed && !c->compacted) return CURSOR_STARVED;
        c->doubted = false;
        return cursor_goes(c, CURSOR_READING);
    }

    c->epochless = r->head.leader_epoch < 0;
    enum mark_result result = batch_compare(c, &c->mark, r);
    if (result == MARK_LOST) {
        e->epoch = c->mark.epoch;
        e->offset = r->head.base_offset;
        bool is_newer = c->mark.epoch >= 0 && r->head.leader_epoch > c->mark.epoch;
        return cursor_diverges(c, r, e, is_newer ? CURSOR_NEW_EPOCH : CURSOR_REWRITTEN);
    }
    c->doubted = false;
    c->step = CURSOR_READING;
    return result == MARK_SAME && cursor_follows_mark(c) ? CURSOR_RESUMES : CURSOR_STEPPED;
}

static enum cursor_outcome read_step(struct cursor *c, const struct cursor_response *r,
                                     struct cursor_event *e)
{
    ASSERT(c->step == CURSOR_READING);                          /* 1 */
    if (cursor_has_mark(c) && r->connection != c->connection) { /* 1 */
        cursor_doubt(c);
        return cursor_fails(e, CURSOR_PASSING, ERR_IO, "the connection to its leader keeps breaking");
    }
    c->connection = r->connection;
    if (c->doubted && r->end > c->mark.offset) { /* 1 */
        if (r->log_start >= 0 && r->log_start <= c->mark.offset) return cursor_goes(c, CURSOR_CHECKING);
        c->doubted = false;
    }

    c->epoch = -1; /* 2 */
    c->topic_doubted = false;
    if (!r->batch && r->malformed) return cursor_fails(e, CURSOR_DAMAGED, ERR_CORRUPT_MESSAGE, NULL);
    bool is_at_end = !r->batch && c->limit == INT64_MAX && c->offset >= r->end;
    e->kind = is_at_end ? CURSOR_END : CURSOR_BATCHES;
    return CURSOR_YIELDS;
}

static enum cursor_outcome range_step(struct cursor *c, const struct cursor_response *r,
                                      struct cursor_event *e)
{
    if (topic_is_doubted(c, r, e)) return CURSOR_YIELDS;
    c->connection = r->connection;
    c->epochless = false;
    /* The log may start right after the mark. */
    return cursor_goes(c, c->step == CURSOR_CHECKING ? CURSOR_READING : CURSOR_SEEKING);
}

static enum cursor_outcome seek_step(struct cursor *c, const struct cursor_response *r,
                                     struct cursor_event *e)
{
    e->log_start = r->listed;
    if (r->listed > c->offset) {
        e->kind = CURSOR_DELETED;
        e->offset = c->offset;
        cursor_place(c, r->listed, -1, NO_MARK);
        c->step = CURSOR_READING;
        return CURSOR_YIELDS;
    }

    /* A copy gives epoch 0 to batches that have none, and their source refuses that. The mark will tell. */
    if (c->epoch == 0) c->epochless = c->doubted = true;
    return cursor_diverges(c, r, e, CURSOR_REFUSED);
}

/* ---- comparing ---- */
static enum cursor_outcome compare_ends(struct cursor *c, struct cursor_event *e, enum mark_result result)
{
    c->compared->result = result;
    return cursor_ends(c, e);
}

static enum cursor_outcome compare_step(struct cursor *c, const struct cursor_response *r,
                                        struct cursor_event *e)
{
    const struct mark *m = c->compared;
    if (!r->batch && r->malformed) return cursor_fails(e, CURSOR_DAMAGED, ERR_CORRUPT_MESSAGE, NULL);
    if (!r->batch && r->high_watermark > m->offset) return CURSOR_STARVED;
    if (!r->batch) return compare_ends(c, e, c->replicas_n == 1 ? MARK_LOST : MARK_DUE);

    enum mark_result result = batch_compare(c, m, r);
    /* The leader remembers where each epoch ended, even if compaction has removed its batches. */
    if (result == MARK_UNKNOWN && m->epoch >= 0) return cursor_goes(c, CURSOR_COMPARING_EPOCH);
    if (result == MARK_SAME && !c->compare && m->offset >= c->mark.offset) {
        cursor_place(c, c->offset, -1, mark_of_batch(&r->head));
        c->connection = r->connection;
        c->doubted = false;
    }
    return compare_ends(c, e, result);
}

/* ---- any response ---- */
static enum cursor_outcome answer_step(struct cursor *c, const struct cursor_response *r,
                                       struct cursor_event *e)
{
    bool has_time = c->step == CURSOR_LISTING && c->asked >= 0;
    if (cursor_step_api(c) == CURSOR_LIST_OFFSETS && r->listed < 0 && !has_time)
        return cursor_fails(e, CURSOR_PASSING, ERR_OFFSET_NOT_AVAILABLE, NULL);

    if (c->step == CURSOR_SEEKING) return seek_step(c, r, e);
    if (c->step == CURSOR_COMPARING_START)
        return compare_ends(c, e, r->listed > c->compared->offset ? MARK_SAME : MARK_LOST);
    if (c->step == CURSOR_COMPARING_EPOCH) {
        bool lost = mark_epoch_is_lost(c->compared->epoch, c->compared->offset + 1, r->epoch_end);
        return compare_ends(c, e, lost ? MARK_LOST : MARK_UNKNOWN);
    }
    if (c->step == CURSOR_LISTING) c->listed = r->listed < 0 ? INT64_MAX : r->listed;
    else c->epoch_end = r->epoch_end;
    return cursor_ends(c, e);
}

enum cursor_outcome cursor_step(struct cursor *c, const struct cursor_response *r, struct cursor_event *e)
{
    ASSERT(c->step != CURSOR_IDLE);
    *e = (struct cursor_event){.log_start = r->log_start, .high_watermark = r->high_watermark};
    bool is_fetch = cursor_step_api(c) == CURSOR_FETCH;
    if (is_fetch && r->error == KERR_OFFSET_OUT_OF_RANGE)
        return c->step == CURSOR_COMPARING ? cursor_goes(c, CURSOR_COMPARING_START) : range_step(c, r, e);
    if (r->error)
        return cursor_fails(e, error_is_of_routing(r->error) ? CURSOR_PASSING : CURSOR_ERROR,
                            err_of_kafka(r->error), kafka_error_text(r->error));
    if (!is_fetch) return answer_step(c, r, e);
    if (c->step == CURSOR_COMPARING) return compare_step(c, r, e);

    if (r->epoch_end.epoch >= 0) {
        e->epoch = r->epoch_end.epoch;
        e->offset = r->epoch_end.offset;
        return cursor_diverges(c, r, e, CURSOR_NEW_EPOCH);
    }
    return c->step == CURSOR_CHECKING ? check_step(c, r, e) : read_step(c, r, e);
}
