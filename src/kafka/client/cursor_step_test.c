/* A cursor against a model of one partition's leader, in single cases and in generated histories. */
#include "client/cursor_step.h"
#include "base/err.h"
#include "base/prng.h"
#include "base/test.h"

#define BATCHES_MAX 400
#define STEPS 300

/* It keeps the batches that were deleted or compacted, as the leader keeps their epochs. */
static struct model {
    struct model_batch {
        struct batch_head head;
        bool compacted;
    } v[BATCHES_MAX];
    int n;
    int64_t start, high_watermark, connection;
    int32_t epoch;
    uint32_t crc; /* each batch has another */
    bool by_name;
} model;
static struct cursor cursor;
static struct cursor_event event;

static int64_t model_end(void)
{
    return model.n ? model.v[model.n - 1].head.last_offset + 1 : 0;
}

static void model_append(int32_t count)
{
    int64_t base = model_end();
    model.v[model.n++] = (struct model_batch){.head = {.base_offset = base,
                                                       .last_offset = base + count - 1,
                                                       .count = count,
                                                       .leader_epoch = model.epoch,
                                                       .crc = ++model.crc}};
    model.high_watermark = model_end();
}

static void model_truncate(int batches)
{
    for (; batches > 0 && model.n && model.v[model.n - 1].head.base_offset >= model.start; batches--)
        model.n--;
    model.high_watermark = min_i64(model.high_watermark, model_end());
}

static void model_elect(void)
{
    cursor.leader_epoch = ++model.epoch;
    cursor_step_retry(&cursor);
    cursor_doubt(&cursor);
}

static struct mark_epoch_end model_epoch_end(int32_t epoch)
{
    struct mark_epoch_end end = {epoch, model_end()};
    for (int i = 0; i < model.n && epoch < model.epoch; i++) {
        if (model.v[i].head.leader_epoch > epoch)
            return (struct mark_epoch_end){end.epoch, model.v[i].head.base_offset};
        end.epoch = model.v[i].head.leader_epoch;
    }
    return end;
}

static bool model_has(const struct batch_head *h)
{
    for (int i = 0; i < model.n; i++)
        if (model.v[i].head.crc == h->crc) return true;
    return false;
}

static struct cursor_response model_respond(enum cursor_api api, struct cursor_request q)
{
    struct cursor_response r = {.connection = model.connection,
                                .by_name = model.by_name && api == CURSOR_FETCH,
                                .log_start = model.start,
                                .high_watermark = model.high_watermark,
                                .end = model.high_watermark,
                                .listed = model.start,
                                .epoch_end = {-1, -1}};
    const struct mark_epoch_end end = model_epoch_end(q.epoch);
    if (api == CURSOR_EPOCH_END) r.epoch_end = end;
    if (api != CURSOR_FETCH) return r;

    bool diverges = q.epoch >= 0 && (end.epoch < q.epoch || end.offset < q.offset);
    if (q.offset < model.start || (!diverges && q.offset > model_end())) r.error = KERR_OFFSET_OUT_OF_RANGE;
    else if (diverges) r.epoch_end = end;
    for (int i = 0; i < model.n && !r.error && !diverges && !r.batch; i++) {
        const struct model_batch *b = &model.v[i];
        if (b->compacted || b->head.last_offset < q.offset || b->head.last_offset >= r.end) continue;
        r.batch = (const uint8_t *)b;
        r.head = b->head;
    }
    return r;
}

static void start(void)
{
    model = (struct model){.connection = 1};
    cursor = (struct cursor){.limit = INT64_MAX, .replicas_n = 3, .topic_id.b = {1}};
    cursor_step_init(&cursor);
    cursor_step_begin(&cursor, CURSOR_READING);
}

/* Makes one request. Returns whether there is an event; its batch, if any, is in *taken. */
static bool request(struct batch_head *taken)
{
    const struct cursor_request q = cursor_step_request(&cursor);
    struct cursor_response r = model_respond(cursor_step_api(&cursor), q);
    enum cursor_outcome outcome = cursor_step(&cursor, &r, &event);
    if (outcome == CURSOR_RESUMES) {
        r = model_respond(CURSOR_FETCH, (struct cursor_request){cursor.offset, -1});
        outcome = cursor_step(&cursor, &r, &event);
    }
    *taken = (struct batch_head){0};
    if (outcome != CURSOR_YIELDS) return false;
    if (event.kind == CURSOR_UNREADABLE) cursor_step_retry(&cursor);
    if (event.kind == CURSOR_BATCHES && r.batch) {
        *taken = r.head;
        cursor_step_pass(&cursor, taken);
    }
    return true;
}

/* Runs until an event that is neither batches nor a retry. Returns false if none comes. */
static bool run(void)
{
    struct batch_head taken;
    for (int i = 0; i < 3 * BATCHES_MAX; i++)
        if (request(&taken) && event.kind != CURSOR_BATCHES && event.cause != CURSOR_PASSING) return true;
    return false;
}

static bool read_three(void)
{
    start();
    for (int i = 0; i < 3; i++) model_append(2);
    return run() && event.kind == CURSOR_END && cursor.offset == 6;
}

TEST(a_new_connection_shows_a_batch_that_was_rewritten_in_the_same_epoch)
{
    CHECK(read_three());
    model_truncate(1);
    model_append(2);
    model_append(2);
    model.connection++;
    CHECK(run());
    CHECK_INT(event.cause, CURSOR_REWRITTEN);
    CHECK_INT(cursor.offset, 6);
}

TEST(a_doubt_lasts_until_the_leader_has_committed_the_mark)
{
    CHECK(read_three());
    model_truncate(1);
    model_append(2);
    model_append(2);
    model.high_watermark = 4;
    model.connection++;
    CHECK(run());
    CHECK_INT(event.kind, CURSOR_END);
    model.high_watermark = 8;
    CHECK(run());
    CHECK_INT(event.cause, CURSOR_REWRITTEN);
}

TEST(an_election_shows_where_the_logs_diverge)
{
    CHECK(read_three());
    model_truncate(2);
    model_elect();
    for (int i = 0; i < 5; i++) model_append(1);
    CHECK(run());
    CHECK_INT(event.cause, CURSOR_NEW_EPOCH);
    CHECK_INT(event.offset, 2);
}

TEST(a_log_that_starts_right_after_the_mark_has_deleted_nothing_unread)
{
    CHECK(read_three());
    model_append(2);
    model.start = 6;
    model.connection++;
    CHECK(run());
    CHECK_INT(event.kind, CURSOR_END);

    model_append(2);
    model_append(2);
    model.start = 10;
    CHECK(run());
    CHECK_INT(event.kind, CURSOR_DELETED);
    CHECK_INT(event.offset, 8);
    CHECK_INT(cursor.offset, 10);
}

TEST(a_fetch_by_name_shows_a_divergence_only_after_a_lookup)
{
    struct batch_head taken;
    CHECK(read_three());
    model.by_name = true;
    model_truncate(2);
    model_elect();
    CHECK(request(&taken));
    CHECK_INT(event.cause, CURSOR_PASSING);
    model_elect();
    CHECK(request(&taken));
    CHECK_INT(event.cause, CURSOR_NEW_EPOCH);
}

TEST(an_epoch_is_sent_only_after_a_doubt)
{
    CHECK(read_three());
    CHECK_INT(cursor_step_request(&cursor).epoch, -1);
    model_elect();
    CHECK_INT(cursor_step_request(&cursor).epoch, 0);
    CHECK_INT(cursor_step_request(&cursor).offset, 5);
}

static enum mark_result compared(struct mark m)
{
    cursor.compared = &m;
    cursor_step_begin(&cursor, CURSOR_COMPARING);
    bool ended = run() && event.kind == CURSOR_END;
    cursor.compared = NULL;
    return ended ? m.result : MARK_UNCHECKED;
}

TEST(a_mark_is_compared_by_its_batch_or_else_by_the_start_or_the_epoch)
{
    CHECK(read_three());
    const struct mark first = mark_of_batch(&model.v[0].head), second = mark_of_batch(&model.v[1].head),
                      third = mark_of_batch(&model.v[2].head);
    CHECK_INT(compared(third), MARK_SAME);
    model.v[1].compacted = true;
    CHECK_INT(compared(second), MARK_UNKNOWN);
    model.high_watermark = 4;
    CHECK_INT(compared(third), MARK_DUE);

    model_truncate(2);
    CHECK_INT(compared(third), MARK_LOST);
    model_elect();
    model_append(2);
    model_append(2);
    model.v[1].compacted = true;
    CHECK_INT(compared(second), MARK_LOST);
    model.start = 2;
    CHECK_INT(compared(first), MARK_SAME);
}

/* Nothing can show a loss within an epoch once compaction has removed its place, so a history has only one of
 * the two. */
static void model_change(struct prng *r, bool compacts)
{
    uint64_t kind = prng_below(r, 12), some = prng_below(r, (uint64_t)model.n + 1);
    if (kind < 5) model_append(1 + (int32_t)prng_below(r, 3));
    else if (kind == 5) model.connection++;
    else if (kind == 6) {
        model_truncate((int)prng_below(r, 4));
        model_elect();
    } else if (kind == 7 && !compacts) {
        model_truncate((int)prng_below(r, 4));
        model.connection++;
    } else if (kind == 7 && (int)some < model.n - 1) model.v[some].compacted = true;
    else if (kind == 8 && (int)some < model.n && model.v[some].head.base_offset <= model.high_watermark)
        model.start = max_i64(model.start, model.v[some].head.base_offset);
    else if (kind == 9 && (int)some < model.n)
        model.high_watermark = max_i64(model.start, model.v[some].head.base_offset);
}

/* Returns what went wrong, or NULL. */
static const char *history_play(uint64_t seed, int *divergences)
{
    struct prng r;
    struct batch_head last = {0}, taken;
    prng_init(&r, test_seed(seed));
    start();
    model.by_name = seed % 3 == 0;
    for (int i = 0; i < STEPS; i++) {
        for (uint64_t n = prng_below(&r, 3); n > 0 && model.n < BATCHES_MAX - 1; n--)
            model_change(&r, seed % 2);
        int64_t offset = cursor.offset;
        bool is_lost = last.crc && !model_has(&last);
        if (!request(&taken)) continue;

        if (event.kind == CURSOR_DIVERGED && !is_lost) return "a log that is the same has diverged";
        if (event.kind == CURSOR_DELETED && (event.offset != offset || cursor.offset != model.start))
            return "other offsets were deleted";
        if (taken.crc && is_lost && last.last_offset >= model.start) return "a lost batch was continued";
        if (taken.crc || event.kind == CURSOR_DELETED || event.kind == CURSOR_DIVERGED) last = taken;
        if (event.kind != CURSOR_DIVERGED) continue;
        ++*divergences;
        cursor_move(&cursor, model.start);
        cursor_step_begin(&cursor, CURSOR_READING);
    }

    model_append(1);
    for (int i = 0; i < 3 && run() && event.kind != CURSOR_END; i++) {
        if (event.kind == CURSOR_DIVERGED) cursor_move(&cursor, model.start);
        cursor_step_begin(&cursor, CURSOR_READING);
    }
    return event.kind == CURSOR_END && cursor.offset == model_end() ? NULL
                                                                    : "the cursor does not reach the end";
}

TEST(batches_continue_only_the_log_that_was_read)
{
    int divergences = 0;
    for (uint64_t seed = 1; seed <= 600; seed++) {
        const char *problem = history_play(seed, &divergences);
        if (problem) printf("seed %llu\n", (unsigned long long)seed);
        CHECK_STR(problem ? problem : "", "");
    }
    CHECK(divergences > 100);
}

TEST_MAIN
