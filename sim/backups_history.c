/* The run's own transactions come from one producer. Invented histories add what it lacks: producers that
 * interleave, old and new protocols, late markers, event times, plain records and retention. */
#include "backups_int.h"
#include "base/grow.h"

#include <stdlib.h>

#define INVENTED_HISTORIES 4
#define PRODUCERS_MAX 4
#define START_MS 1000000000

bool backups_on;
static struct history observed;

int history_find(const struct history_log *log, int64_t offset)
{
    int low = 0, high = log->n;
    while (low < high) {
        int middle = (low + high) / 2;
        if (log->v[middle].head.last_offset < offset) low = middle + 1;
        else high = middle;
    }
    return low;
}

static int txn_add(struct history *h)
{
    h->txns = grown(h->txns, h->txns_n, &h->txns_cap, sizeof *h->txns);
    h->txns[h->txns_n] = (struct history_txn){.producer_id = -1};
    return h->txns_n++;
}

static void txn_note(struct history_txn *t, int log, const struct history_batch *b)
{
    int type;
    int32_t coordinator_epoch;
    int64_t time_ms = b->head.max_time_ms;
    if (!(b->head.attributes & BATCH_CONTROL)) {
        t->producer_id = b->head.producer_id;
        t->epoch = b->head.producer_epoch;
        t->records_ms = max_i64(t->records_ms, time_ms);
        return;
    }
    ASSERT(batch_control(b->bytes.p, &b->head, &type, &coordinator_epoch) == 0);
    t->committed = type == CONTROL_COMMIT;
    t->ends_epoch = b->head.producer_epoch > t->epoch;
    t->markers[log] = b->head.base_offset;
    t->first_marker_ms = t->first_marker_ms ? min_i64(t->first_marker_ms, time_ms) : time_ms;
    t->last_marker_ms = max_i64(t->last_marker_ms, time_ms);
    t->ending_ms = t->ending_ms ? min_i64(t->ending_ms, b->at_ms) : b->at_ms;
    t->ended_ms = max_i64(t->ended_ms, b->at_ms);
}

static void history_append(struct history *h, int i, struct slice bytes, int64_t at_ms, int txn)
{
    struct history_log *log = &h->logs[i];
    struct history_batch b = {.bytes = arena_slice_dup(&h->arena, bytes),
                              .at_ms = log->n ? max_i64(at_ms, log->v[log->n - 1].at_ms) : at_ms,
                              .txn = txn};
    ASSERT(batch_head_parse(b.bytes, &b.head) == 0);
    log->v = grown(log->v, log->n, &log->cap, sizeof b);
    log->v[log->n++] = b;
    h->first_ms = h->first_ms ? min_i64(h->first_ms, b.at_ms) : b.at_ms;
    h->last_ms = max_i64(h->last_ms, b.at_ms);
    if (txn >= 0) txn_note(&h->txns[txn], i, &b);
}

static bool is_same_epoch(const struct history_txn *a, const struct history_txn *b)
{
    return a->committed && b->committed && a->producer_id == b->producer_id && a->epoch == b->epoch;
}

/* Within an epoch, only timestamps tell transactions apart (backup/settle.c). */
static void epoch_classify(struct history *h, struct history_txn *first)
{
    struct history_txn *end = h->txns + h->txns_n;
    int64_t marker_ms = 0;
    bool blurred = false;
    for (const struct history_txn *t = first; t < end; t++) {
        if (!is_same_epoch(first, t)) continue;
        blurred |= t->first_marker_ms < marker_ms || t->records_ms > t->first_marker_ms;
        marker_ms = t->last_marker_ms;
    }
    for (struct history_txn *t = first; t < end; t++)
        if (is_same_epoch(first, t)) t->classified = true, t->blurred = blurred;
}

static void history_try(struct history *h)
{
    for (int i = 0; i < h->txns_n; i++)
        if (h->txns[i].committed && !h->txns[i].ends_epoch && !h->txns[i].classified)
            epoch_classify(h, &h->txns[i]);
    if (h->first_ms && !world.failed) backups_take(h);
    for (int i = 0; i < h->logs_n; i++) free(h->logs[i].v);
    free(h->txns);
    arena_fini(&h->arena);
}

/* ---- the run's transactions ---- */
void backups_note(int partition, const uint8_t *batch, const struct batch_head *h)
{
    const struct history_log *log = &observed.logs[partition];
    struct record_iter records;
    struct record r;
    int txn = -1;
    if (!backups_on) return;
    if (!(h->attributes & BATCH_CONTROL)) {
        record_iter_init(&records, h,
                         slice_of(batch + BATCH_HEAD_BYTES, (size_t)h->bytes - BATCH_HEAD_BYTES));
        ASSERT(record_next(&records, &r));
        txn = (int)load_be32(r.value.p);
        while (observed.txns_n <= txn) txn_add(&observed);
    } else if (log->n && !(log->v[log->n - 1].head.attributes & BATCH_CONTROL)) txn = log->v[log->n - 1].txn;
    observed.logs_n = HISTORY_TOPIC_LOGS;
    history_append(&observed, partition, slice_of(batch, (size_t)h->bytes), h->max_time_ms, txn);
}

/* ---- invented histories ---- */
struct invented_producer {
    int64_t id; /* -1: it writes plain records */
    int16_t epoch;
    bool bumps_epoch; /* after each transaction (KIP-890) */
    int64_t lag_ms;   /* of its records' timestamps */
    int64_t pace_ms, next_ms;
    int txn;       /* -1: none is open */
    unsigned logs; /* a bit for each that awaits a marker */
    bool ending, commits;
};
struct invention {
    struct history history;
    struct invented_producer producers[PRODUCERS_MAX];
    int producers_n;
    int64_t skew_ms[HISTORY_LOGS_MAX]; /* of each leader's clock */
    bool late_markers;
};

static void producer_write(struct invention *x, const struct invented_producer *p, int i)
{
    const struct history_log *log = &x->history.logs[i];
    uint8_t value[6] = {0};
    struct batch_builder b;
    struct kp_writer w = {0};
    batch_builder_init(&b);
    b.base_offset = log->n ? log->v[log->n - 1].head.last_offset + 1 : 0;
    if (p->id >= 0) {
        b.attributes = BATCH_TRANSACTIONAL;
        b.producer_id = p->id;
        b.producer_epoch = (int16_t)(p->epoch + (p->ending && p->bumps_epoch));
    }
    if (p->ending)
        batch_add_control(&b, p->next_ms + x->skew_ms[i], p->commits ? CONTROL_COMMIT : CONTROL_ABORT,
                          slice_of(value, sizeof value));
    for (uint64_t n = p->ending ? 0 : 1 + world_below(3); n; n--) {
        store_be32(value, (uint32_t)world_below(UINT32_MAX));
        batch_add(&b, p->next_ms - p->lag_ms, (struct slice){0}, slice_of(value, sizeof value), NULL, 0);
    }
    ASSERT(batch_finish(&b, &w) == 0);
    history_append(&x->history, i, kp_writer_slice(&w), p->next_ms, p->txn);
    kp_writer_fini(&w);
    batch_builder_fini(&b);
}

static void producer_step(struct invention *x, struct invented_producer *p)
{
    int i;
    do i = (int)world_below((uint64_t)x->history.logs_n);
    while (p->ending && !(p->logs >> i & 1));
    if (p->id >= 0 && p->txn < 0) p->txn = txn_add(&x->history);
    producer_write(x, p, i);
    p->logs = p->ending ? p->logs & ~(1u << i) : p->logs | 1u << i;
    if (p->ending && !p->logs) {
        p->ending = false;
        p->txn = -1;
        if (p->bumps_epoch || world_below(40) == 0) p->epoch++;
    } else if (!p->ending && p->id >= 0 && world_below(3) == 0) {
        p->ending = true;
        p->commits = world_below(5) > 0;
    }
    bool late = p->ending && x->late_markers && world_below(20) == 0;
    p->next_ms += (int64_t)world_below((uint64_t)(late ? 20 * p->pace_ms : p->ending ? 2 : p->pace_ms));
}

static void history_invent(void)
{
    static const int64_t paces_ms[] = {2, 5, 50, 1000};
    struct invention x = {.producers_n = 1 + (int)world_below(PRODUCERS_MAX), .late_markers = world_below(2)};
    struct history *h = &x.history;
    int64_t pace_ms = paces_ms[world_below(NELEMS(paces_ms))];
    bool skewed = world_below(4) == 0;
    h->logs_n = HISTORY_TOPIC_LOGS * (1 + (int)world_below(HISTORY_TOPICS_MAX));
    for (int i = 0; i < h->logs_n; i++) {
        x.skew_ms[i] = skewed ? (int64_t)world_below(400) - 200 : 0;
        h->logs[i].retention_ms = world_below(2) ? pace_ms * (int64_t)(5 + world_below(60)) : 0;
    }
    for (int i = 0; i < x.producers_n; i++) {
        struct invented_producer *p = &x.producers[i];
        *p = (struct invented_producer){.txn = -1, .next_ms = START_MS};
        p->id = i && world_below(3) == 0 ? -1 : 1000 + i;
        p->bumps_epoch = world_below(2);
        p->lag_ms = world_below(3) ? 0 : 3600000;
        p->pace_ms = pace_ms * (int64_t)(1 + world_below(3));
    }
    /* Transactions may stay open, but one that is ending gets all of its markers. */
    for (int steps = 200 + (int)world_below(1500);; steps--) {
        struct invented_producer *next = NULL;
        for (struct invented_producer *p = x.producers; p < x.producers + x.producers_n; p++)
            if ((steps > 0 || p->ending) && (!next || p->next_ms < next->next_ms)) next = p;
        if (!next) break;
        producer_step(&x, next);
    }
    history_try(h);
}

void backups_run(void)
{
    history_try(&observed);
    for (int i = 0; i < INVENTED_HISTORIES; i++) history_invent();
}
