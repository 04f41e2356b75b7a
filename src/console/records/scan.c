#include "records/scan_int.h"
#include "kp/fetch.h"
#include "os/blocking.h"

#include <stdlib.h>

#define FETCH_BYTES (2 << 20)
#define LANE_BYTES_MIN (32 << 10)
#define UNPACKED_BYTES_MAX (256 << 20)
#define WINDOW_RECORDS_MIN 16
#define WINDOWS_BYTES (64 << 20) /* of all lanes together */
#define STARVED_MAX 20
#define VISITS_PER_CLOCK 64

static bool is_backward(const struct scan *s)
{
    return s->from == SCAN_NEWEST;
}

/* ---- windows ---- */
static void window_begin(const struct scan *s, struct scan_lane *l)
{
    int64_t last = l->window_end - l->window_first, size = l->end - l->first;
    int64_t goal_bytes = max_i64(WINDOWS_BYTES / (int64_t)s->lanes_n, 4 * s->batch_bytes);
    if (is_backward(s) && last <= INT64_MAX / 4)
        size = min_i64(size, max_i64(l->window_bytes < goal_bytes / 2 ? last * 4 : last, WINDOW_RECORDS_MIN));
    l->at = l->window_first = l->end - size;
    l->window_end = l->end;
    l->window_bytes = 0;
    l->order_ms = l->window_ms = INT64_MIN;
}

static void lane_advance(const struct scan *s, struct scan_lane *l, int64_t to)
{
    if (l->at == l->window_end) return;
    l->at = min_i64(max_i64(l->at, to), l->window_end);
    if (!is_backward(s)) l->first = l->at;
    else if (l->at == l->window_end) {
        l->unsettled = 0;
        l->end = max_i64(l->window_first, l->left_end);
        if (l->window_ms != INT64_MIN) l->reached_ms = l->ceiling_ms = l->window_ms;
    }
}

/* An unfinished backward window is read again, so the smallest must finish for the scan to advance. */
static bool lane_is_cut_off(const struct scan *s, const struct scan_lane *l)
{
    return s->overdue && (!is_backward(s) || l->window_end - l->window_first > WINDOW_RECORDS_MIN);
}

static bool lane_is_due(const struct scan *s, struct scan_lane *l)
{
    bool rests = s->overdue || (s->ending && l->served);
    if (lane_is_cut_off(s, l)) return false;
    if (l->at < l->window_end) return is_backward(s) || !rests;
    if (rests || l->closed || l->first >= l->end) return false;
    window_begin(s, l);
    return true;
}

void scan_leave(const struct scan *s, struct scan_lane *l, int64_t offset)
{
    l->closed = true;
    if (is_backward(s)) {
        l->left_end = max_i64(l->left_end, offset + 1);
        l->end = max_i64(l->end, l->left_end);
    } else {
        l->first = offset;
        l->at = l->window_end;
    }
}

/* ---- aborted transactions ---- */
struct aborts {
    struct kp_fetch_response_aborted_transaction *v; /* ended ones, then open ones, then those to come */
    int32_t ended, begun, n;
};

static int abort_cmp(const void *a, const void *b)
{
    const struct kp_fetch_response_aborted_transaction *x = a, *y = b;
    return (x->first_offset > y->first_offset) - (x->first_offset < y->first_offset);
}

static bool batch_is_hidden(struct aborts *x, const struct batch_head *h)
{
    bool marker = h->attributes & BATCH_CONTROL;
    while (x->begun < x->n && x->v[x->begun].first_offset <= h->last_offset) x->begun++;
    for (int32_t i = x->ended; i < x->begun && h->attributes & BATCH_TRANSACTIONAL; i++) {
        if (x->v[i].producer_id != h->producer_id) continue;
        if (marker) x->v[i] = x->v[x->ended++];
        return true;
    }
    return marker;
}

/* ---- records ---- */
struct visitor {
    scan_visit_cb *visit;
    void *arg;
};

/* A regular expression or the registry may take milliseconds for each of a round's many thousand records. */
static void visit_count(struct scan *s)
{
    if (!s->round_ms_max || ++s->visits % VISITS_PER_CLOCK) return;
    if (s->visits == VISITS_PER_CLOCK) s->visiting_since_ms = os_now_mono_ms();
    else s->overdue |= os_now_mono_ms() - s->visiting_since_ms > s->round_ms_max;
}

static int batch_visit(struct scan *s, struct scan_lane *l, const uint8_t *batch, const struct batch_head *h,
                       struct visitor to)
{
    struct record_iter it;
    struct record r;
    struct slice body;
    kp_writer_reset(&s->scratch);
    int rc = batch_crc_ok(batch, h->bytes) ? batch_body(batch, h, UNPACKED_BYTES_MAX, &s->scratch, &body)
                                           : ERR_FORMAT;
    if (rc) return rc;
    l->window_bytes += (int64_t)body.n;
    record_iter_init(&it, h, body);
    while (l->at < l->window_end && record_next(&it, &r) && r.offset < l->window_end) {
        if (r.offset < l->at) continue;
        if (lane_is_cut_off(s, l)) {
            if (!is_backward(s)) l->first = r.offset;
            l->at = l->window_end;
            break;
        }
        l->order_ms = min_i64(max_i64(l->order_ms, r.time_ms), l->ceiling_ms);
        if (l->window_ms == INT64_MIN) l->window_ms = l->order_ms;
        if (!is_backward(s)) l->reached_ms = l->order_ms;
        to.visit(to.arg, l, &r);
        visit_count(s);
    }
    return it.err;
}

static void lane_read(struct scan *s, struct scan_lane *l, const struct kp_fetch_response_partition_data *x,
                      struct visitor to)
{
    struct aborts aborts = {.v = x->aborted_transactions, .n = x->aborted_transactions_n};
    struct slice rest = x->records.s;
    struct batch_head h;
    int64_t before = l->at;
    int rc = 0;
    if (aborts.n > 1) qsort(aborts.v, (size_t)aborts.n, sizeof *aborts.v, abort_cmp);
    while (l->at < l->window_end && (rc = batch_head_parse(rest, &h)) == 0) {
        s->batch_bytes = max_i64(s->batch_bytes, min_i64(h.bytes, FETCH_BYTES));
        if (!batch_is_hidden(&aborts, &h)) rc = batch_visit(s, l, rest.p, &h, to);
        if (rc == ERR_EOF) rc = ERR_FORMAT; /* only the last batch of a response may be cut short */
        if (rc) break;
        lane_advance(s, l, min_i64(h.last_offset, l->window_end - 1) + 1);
        rest = slice_of(rest.p + h.bytes, rest.n - (size_t)h.bytes);
    }
    if (x->error_code) l->problem = kafka_error_text(x->error_code);
    else if (rc && rc != ERR_EOF)
        l->problem = arena_printf(&s->arena, "the batch at offset %lld %s", (long long)l->at,
                                  rc == ERR_MESSAGE_TOO_LARGE ? "unpacks to more than 256 MB"
                                                              : "is damaged, or older than Kafka 0.11");
    if (l->at == before) return;
    l->served++;
    l->starved = 0;
}

/* ---- fetching ---- */
static struct client_call *fetch_ask(const struct scan *s, struct arena *a, const struct scan_party *p,
                                     int64_t bytes)
{
    int64_t lane_bytes = max_i64(bytes / (int64_t)p->n, max_i64(LANE_BYTES_MIN, s->batch_bytes));
    size_t n = min_size(p->n, (size_t)(bytes / lane_bytes));
    struct kp_fetch_request *q = arena_alloc(a, sizeof *q);
    struct kp_fetch_request_partition *parts = arena_zalloc(a, n, sizeof *parts);
    if (s->batch_bytes) lane_bytes -= lane_bytes % s->batch_bytes; /* a part of a batch is of no use */
    kp_fetch_request_init(q);
    q->max_bytes = (int32_t)bytes;
    q->isolation_level = (int8_t)!s->uncommitted;
    q->topics = arena_zalloc(a, n, sizeof *q->topics);
    for (size_t i = 0; i < n; i++) {
        const struct scan_lane *l = p->lanes[i];
        kp_fetch_request_partition_init(&parts[i]);
        parts[i].partition = l->partition;
        parts[i].fetch_offset = l->at;
        parts[i].partition_max_bytes = (int32_t)lane_bytes;
        if (!i || l->topic != p->lanes[i - 1]->topic)
            q->topics[q->topics_n++] =
                (struct kp_fetch_request_topic){slice_cstr(l->topic->name), l->topic->id, &parts[i], 0};
        q->topics[q->topics_n - 1].partitions_n++;
    }
    struct client_call *call = caller_prepare(s->caller, p->lanes[0]->leader, KP_API_FETCH, q,
                                              arena_alloc(a, sizeof(struct kp_fetch_response)));
    call->version_max = 12; /* topics by name */
    return call;
}

static void party_read(struct scan *s, const struct scan_party *p, struct visitor to)
{
    const struct kp_fetch_response *r = p->call->resp;
    /* A broker always sends the first partition a whole batch, unless a quota holds it back. */
    struct scan_lane *first = p->lanes[0];
    first->starved += r->throttle_time_ms <= 0;
    for (int32_t t = 0; t < r->responses_n; t++)
        for (int32_t i = 0; i < r->responses[t].partitions_n; i++) {
            const struct kp_fetch_response_partition_data *x = &r->responses[t].partitions[i];
            struct scan_lane *l = scan_lane_of(s, r->responses[t].topic, x->partition_index);
            if (l) lane_read(s, l, x, to);
        }
    if (first->starved > STARVED_MAX)
        first->problem =
            arena_printf(&s->arena, "the broker returns no records from offset %lld", (long long)first->at);
}

bool scan_round(struct scan *s, scan_visit_cb *visit, void *arg)
{
    struct arena a;
    arena_init(&a);
    const struct scan_party *parties = scan_ask(s, &a, lane_is_due, fetch_ask, FETCH_BYTES);
    bool any = parties != NULL;
    s->visits = 0;
    for (const struct scan_party *p = parties; p; p = p->next) party_read(s, p, (struct visitor){visit, arg});
    caller_forget(s->caller);
    arena_fini(&a);
    return any;
}

int64_t scan_remaining(const struct scan *s)
{
    uint64_t n = 0;
    for (size_t i = 0; i < s->lanes_n; i++) n += (uint64_t)(s->lanes[i].end - s->lanes[i].first);
    return (int64_t)(n & INT64_MAX);
}

int64_t scan_reached_ms(const struct scan *s)
{
    bool finished = !scan_remaining(s), latest = is_backward(s) != finished;
    int64_t ms = -1;
    for (const struct scan_lane *l = s->lanes; l < s->lanes + s->lanes_n; l++)
        if (l->reached_ms >= 0 && (finished || l->first < l->end) &&
            (ms < 0 || (l->reached_ms > ms) == latest))
            ms = l->reached_ms;
    return ms;
}
