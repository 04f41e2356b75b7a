/* A consume-transform-produce loop: each transaction writes its number into both partitions of a topic and
 * commits it as a group's offset. Who reads committed records sees all of a transaction or nothing of it, and
 * what the loop was told of its end.
 *
 *   ready --a number--> open --records, offset--> ending --told--> ready
 *     ^                   \--anything fails-----> begins anew: InitProducerId ends what was open
 *     +-- InitProducerId -----------------------/ */
#include "work_int.h"
#include "backups.h"
#include "base/logline.h"
#include "kp/add_offsets_to_txn.h"
#include "kp/add_partitions_to_txn.h"
#include "kp/end_txn.h"
#include "kp/fetch.h"
#include "kp/init_producer_id.h"
#include "kp/offset_fetch.h"
#include "kp/produce.h"
#include "kp/txn_offset_commit.h"

#define SUMS "sums"
#define SUMS_N 2
#define ID "loop"
#define GROUP "loop-group"
#define NUMBERS_MAX 200000
#define STEP_END (4 + SUMS_N) /* after two that add, the writes, and the offset */

enum fate { UNTOLD, COMMITTED, ABORTED };
static struct {
    struct caller client;
    int16_t replicas;
    int left;                          /* transactions to make in spite of the quiet */
    bool quiet, made, ready, implicit; /* implicit: the broker adds partitions (KIP-890) */
    bool forgets; /* what was sent without an answer, when it aborts, as librdkafka does: the sequences are
                     used again */
    int64_t producer_id;
    int16_t epoch;
    int32_t sequence[SUMS_N];
    int step; /* of the open transaction; 0: none is */
    bool commits;
    int32_t number; /* of the open one, or of the last */
    uint8_t fate[NUMBERS_MAX];
    /* reading */
    int partition;
    int64_t position;
    int32_t newest;
    struct {
        int64_t id, first;
        bool on;
    } aborted[64];
    int aborted_n;
    uint8_t seen[SUMS_N][NUMBERS_MAX];
    bool done;
} loop;

static void loop_go(void *arg, uint64_t tag);
static void loop_soon(int64_t ns)
{
    world_at(world.now_ns + ns, loop_go, NULL, 0);
}
/* What was begun may have to be ended by somebody: by who has the id next. */
static void begin_anew(void)
{
    loop.ready = false;
    if (loop.step) loop.fate[loop.number] = ABORTED;
    loop.step = 0;
    loop_soon(100 * SIM_MS);
}

static void loop_made(struct probe *c, const void *resp)
{
    const struct kp_create_topics_response *r = resp;
    int code = r ? r->topics[0].error_code : KERR_REQUEST_TIMED_OUT;
    (void)c;
    loop.made = code == 0 || code == KERR_TOPIC_ALREADY_EXISTS;
    loop_soon(100 * SIM_MS);
}
static void loop_ready(struct probe *c, const void *resp)
{
    const struct kp_init_producer_id_response *r = resp;
    int code = r ? r->error_code : KERR_REQUEST_TIMED_OUT;
    (void)c;
    if (code == 0) {
        if (loop.ready) world_fail("InitProducerId was not asked for");
        if (r->producer_id == loop.producer_id && r->producer_epoch <= loop.epoch)
            world_fail("a transactional id got epoch %d again", r->producer_epoch);
        loop.producer_id = r->producer_id;
        loop.epoch = r->producer_epoch;
        memset(loop.sequence, 0, sizeof loop.sequence);
        loop.ready = true;
    } else if (!may_retry(code)) world_fail("InitProducerId of a transactional id: error %d", code);
    if (code) caller_forget(&loop.client);
    loop_soon(code ? 100 * SIM_MS : pause_ns());
}

/* ---- the steps of a transaction ---- */
static void next_step(int code)
{
    if (code) caller_forget(&loop.client);
    if (code)
        logline(LOG_INFO, "sim", "step %d of transaction %d, epoch %d: error %d", loop.step, loop.number,
                loop.epoch, code);
    if (code == 0) loop.step++;
    else if (!may_retry(code) || (code == KERR_NOT_COORDINATOR && damage.offsets)) {
        begin_anew(); /* an error that a client aborts for; damaged offsets may never have a coordinator again
                       */
        return;
    }
    loop_soon(code ? 50 * SIM_MS : (int64_t)world_below(5) * SIM_MS);
}
static void added(struct probe *c, const void *resp)
{
    const struct kp_add_partitions_to_txn_response *r = resp;
    (void)c;
    next_step(r ? r->results_by_topic_v3_and_below[0].results_by_partition[0].partition_error_code
                : KERR_REQUEST_TIMED_OUT);
}
static void added_offsets(struct probe *c, const void *resp)
{
    const struct kp_add_offsets_to_txn_response *r = resp;
    (void)c;
    next_step(r ? r->error_code : KERR_REQUEST_TIMED_OUT);
}
static void written(struct probe *c, const void *resp)
{
    const struct kp_produce_response *r = resp;
    int code = r ? r->responses[0].partition_responses[0].error_code : KERR_REQUEST_TIMED_OUT;
    (void)c;
    if (code == 0) loop.sequence[loop.step - 3]++;
    if (!r && loop.forgets) {
        loop.commits = false;
        loop.step = STEP_END;
        loop_soon(50 * SIM_MS);
    } else next_step(code);
}
static void committed(struct probe *c, const void *resp)
{
    const struct kp_txn_offset_commit_response *r = resp;
    (void)c;
    next_step(r ? r->topics[0].partitions[0].error_code : KERR_REQUEST_TIMED_OUT);
}
static void ended(struct probe *c, const void *resp)
{
    const struct kp_end_txn_response *r = resp;
    int code = r ? r->error_code : KERR_REQUEST_TIMED_OUT;
    (void)c;
    if (code == 0) {
        loop.fate[loop.number] = loop.commits ? COMMITTED : ABORTED;
        loop.step = 0;
        if (loop.implicit) { /* the next one has an epoch of its own */
            loop.producer_id = r->producer_id;
            loop.epoch = r->producer_epoch;
            memset(loop.sequence, 0, sizeof loop.sequence);
        }
        if (loop.left > 0) loop.left--;
        if (!loop.quiet || loop.left) loop_soon(loop.quiet ? 10 * SIM_MS : pause_ns());
        return;
    }
    caller_forget(&loop.client);
    logline(LOG_INFO, "sim", "EndTxn of transaction %d: error %d", loop.number, code);
    if (may_retry(code)) loop_soon(50 * SIM_MS); /* it may have come about: asked until it is told */
    else if (code == KERR_PRODUCER_FENCED || code == KERR_INVALID_PRODUCER_EPOCH)
        begin_anew(); /* its time was over */
    else world_fail("EndTxn of transaction %d: error %d", loop.number, code);
}

static void ask_add(struct probe *to)
{
    int32_t parts[SUMS_N] = {0, 1};
    struct kp_add_partitions_to_txn_request_topic t = {slice_cstr(SUMS), parts, SUMS_N};
    struct kp_add_partitions_to_txn_request q;
    kp_add_partitions_to_txn_request_init(&q);
    q.v3_and_below_transactional_id = slice_cstr(ID);
    q.v3_and_below_producer_id = loop.producer_id;
    q.v3_and_below_producer_epoch = loop.epoch;
    q.v3_and_below_topics = &t;
    q.v3_and_below_topics_n = 1;
    probe_call(to, KP_API_ADD_PARTITIONS_TO_TXN, 3, &q, added);
}
static void ask_add_offsets(struct probe *to)
{
    struct kp_add_offsets_to_txn_request q;
    kp_add_offsets_to_txn_request_init(&q);
    q.transactional_id = slice_cstr(ID);
    q.producer_id = loop.producer_id;
    q.producer_epoch = loop.epoch;
    q.group_id = slice_cstr(GROUP);
    probe_call(to, KP_API_ADD_OFFSETS_TO_TXN, 3, &q, added_offsets);
}
static void ask_write(struct probe *to, int32_t partition)
{
    uint8_t value[4];
    struct batch_builder b;
    struct kp_writer w;
    struct kp_produce_request q;
    struct kp_produce_request_topic_produce_data t;
    struct kp_produce_request_partition_produce_data d;
    batch_builder_init(&b);
    store_be32(value, (uint32_t)loop.number);
    b.attributes = BATCH_TRANSACTIONAL;
    b.producer_id = loop.producer_id;
    b.producer_epoch = loop.epoch;
    b.base_sequence = loop.sequence[partition];
    batch_add(&b, os_wall_ms(NULL), (struct slice){0}, slice_of(value, 4), NULL, 0);
    kp_writer_init(&w, 256);
    ASSERT(batch_finish(&b, &w) == 0);
    kp_produce_request_init(&q);
    kp_produce_request_topic_produce_data_init(&t);
    kp_produce_request_partition_produce_data_init(&d);
    q.transactional_id = slice_cstr(ID);
    q.acks = -1;
    q.timeout_ms = 30000;
    q.topic_data = &t, q.topic_data_n = 1;
    t.name = slice_cstr(SUMS);
    t.partition_data = &d, t.partition_data_n = 1;
    d.index = partition;
    d.records.s = kp_writer_slice(&w);
    probe_call(to, KP_API_PRODUCE, loop.implicit ? 12 : 9, &q, written);
    kp_writer_fini(&w);
    batch_builder_fini(&b);
}
static void ask_offset(struct probe *to)
{
    struct kp_txn_offset_commit_request_partition p = {0, loop.number, -1, slice_cstr("")};
    struct kp_txn_offset_commit_request_topic t = {
        .name = slice_cstr(SUMS), .partitions = &p, .partitions_n = 1};
    struct kp_txn_offset_commit_request q;
    kp_txn_offset_commit_request_init(&q);
    q.transactional_id = slice_cstr(ID);
    q.group_id = slice_cstr(GROUP);
    q.producer_id = loop.producer_id;
    q.producer_epoch = loop.epoch;
    q.topics = &t, q.topics_n = 1;
    probe_call(to, KP_API_TXN_OFFSET_COMMIT, loop.implicit ? 5 : 3, &q, committed);
}
static void ask_end(struct probe *to)
{
    struct kp_end_txn_request q;
    kp_end_txn_request_init(&q);
    q.transactional_id = slice_cstr(ID);
    q.producer_id = loop.producer_id;
    q.producer_epoch = loop.epoch;
    q.committed = loop.commits;
    probe_call(to, KP_API_END_TXN, loop.implicit ? 5 : 3, &q, ended);
}

static void ask_ready(struct probe *to)
{
    struct kp_init_producer_id_request q;
    kp_init_producer_id_request_init(&q);
    q.transactional_id = slice_cstr(ID);
    q.transaction_timeout_ms = 20000;
    probe_call(to, KP_API_INIT_PRODUCER_ID, 4, &q, loop_ready);
}
/* A partition's leader, the group's coordinator, or that of the transactional id; NULL: it is asked for. */
static struct probe *whom(int step)
{
    if (step >= 3 && step < 3 + SUMS_N) return caller_leader(&loop.client, step - 3, loop_go);
    if (step == 3 + SUMS_N) return caller_coordinator(&loop.client, GROUP, 0, loop_go);
    return caller_coordinator(&loop.client, ID, 1, loop_go);
}
static void loop_go(void *arg, uint64_t tag)
{
    (void)arg, (void)tag;
    if (caller_busy(&loop.client) || world.failed || (loop.quiet && !loop.step && !loop.left)) return;
    if (!loop.made) {
        ask_create_topic(caller_any(&loop.client), SUMS, SUMS_N, loop.replicas, NULL, 0, loop_made);
        return;
    }
    if (loop.ready && !loop.step) {
        if (loop.number + 1 >= NUMBERS_MAX) return;
        loop.number++;
        loop.commits = world_below(4) > 0;
        loop.step = loop.implicit ? 3 : 1;
    }
    struct probe *to = whom(loop.step);
    if (!to) return;
    if (!loop.ready) ask_ready(to);
    else if (loop.step == 1) ask_add(to);
    else if (loop.step == 2) ask_add_offsets(to);
    else if (loop.step < 3 + SUMS_N) ask_write(to, loop.step - 3);
    else if (loop.step == 3 + SUMS_N) ask_offset(to);
    else ask_end(to);
}

/* ---- reading committed records ---- */
static bool is_aborted(int64_t producer_id, int64_t offset)
{
    for (int i = 0; i < loop.aborted_n; i++)
        if (loop.aborted[i].on && loop.aborted[i].id == producer_id && loop.aborted[i].first <= offset)
            return true;
    return false;
}
static void read_batch(const uint8_t *b, const struct batch_head *h)
{
    struct kp_writer scratch;
    struct slice body;
    struct record_iter it;
    struct record rec;
    int type;
    int32_t epoch;
    kp_writer_init(&scratch, 0);
    if (h->attributes & BATCH_CONTROL) {
        if (batch_control(b, h, &type, &epoch)) world_fail("a marker that cannot be read");
        for (int i = 0; i < loop.aborted_n && type == CONTROL_ABORT; i++)
            if (loop.aborted[i].id == h->producer_id && loop.aborted[i].first <= h->base_offset)
                loop.aborted[i].on = false;
    } else if (is_aborted(h->producer_id, h->base_offset)) {
    } else if (batch_body(b, h, 1 << 20, &scratch, &body))
        world_fail("%s serves a batch that is not sound", SUMS);
    else {
        record_iter_init(&it, h, body);
        while (record_next(&it, &rec)) {
            uint32_t n = rec.value.n == 4 ? load_be32(rec.value.p) : NUMBERS_MAX;
            if (n >= NUMBERS_MAX || (int32_t)n <= loop.newest)
                world_fail("%s-%d: transaction %u after %d", SUMS, loop.partition, n, loop.newest);
            else loop.seen[loop.partition][n]++;
            loop.newest = (int32_t)n;
        }
    }
    if (!world.failed) backups_note(loop.partition, b, h);
    loop.position = h->last_offset + 1;
    kp_writer_fini(&scratch);
}
static void read_go(void *arg, uint64_t tag);
static void fetched(struct probe *c, const void *resp)
{
    const struct kp_fetch_response *f = resp;
    (void)c;
    if (f && f->error_code == 0 && f->responses_n == 1 && f->responses[0].partitions[0].error_code == 0) {
        const struct kp_fetch_response_partition_data *d = &f->responses[0].partitions[0];
        struct slice s = d->records.s;
        struct batch_head h;
        loop.aborted_n = 0;
        for (int32_t i = 0; i < d->aborted_transactions_n && i < (int32_t)NELEMS(loop.aborted);
             i++, loop.aborted_n++) {
            loop.aborted[i].id = d->aborted_transactions[i].producer_id;
            loop.aborted[i].first = d->aborted_transactions[i].first_offset;
            loop.aborted[i].on = true;
        }
        while (s.n && !world.failed && batch_head_parse(s, &h) == 0 && (int64_t)s.n >= h.bytes) {
            if (h.last_offset >= loop.position) read_batch(s.p, &h);
            s = slice_of((const uint8_t *)s.p + h.bytes, s.n - (size_t)h.bytes);
        }
        if (loop.position >= d->high_watermark) {
            loop.position = 0;
            loop.newest = 0;
            if (++loop.partition == SUMS_N) {
                loop.done = true;
                return;
            }
        }
    } else caller_forget(&loop.client);
    world_at(world.now_ns + 10 * SIM_MS, read_go, NULL, 0);
}
static void read_go(void *arg, uint64_t tag)
{
    struct kp_fetch_request q;
    struct kp_fetch_request_topic t;
    struct kp_fetch_request_partition p;
    (void)arg, (void)tag;
    struct probe *to = caller_leader(&loop.client, loop.partition, read_go);
    if (!to) return;
    kp_fetch_request_init(&q);
    memset(&t, 0, sizeof t);
    memset(&p, 0, sizeof p);
    q.replica_id = -1;
    q.max_wait_ms = 100;
    q.min_bytes = 1;
    q.max_bytes = 4000; /* few transactions in an answer: the list of aborted ones holds them */
    q.isolation_level = 1;
    q.session_epoch = -1;
    q.topics = &t, q.topics_n = 1;
    t.topic = slice_cstr(SUMS);
    t.partitions = &p, t.partitions_n = 1;
    p.partition = loop.partition;
    p.current_leader_epoch = -1;
    p.fetch_offset = loop.position;
    p.log_start_offset = -1;
    p.partition_max_bytes = 4000;
    probe_call(to, KP_API_FETCH, 11, &q, fetched);
}

/* ---- the group's offset: that of the last transaction that was committed ---- */
static struct {
    bool asked, told;
    int64_t offset;
} offset;
static void offset_go(void *arg, uint64_t tag);
static void offset_told(struct probe *c, const void *resp)
{
    const struct kp_offset_fetch_response *r = resp;
    (void)c;
    int code = !r              ? KERR_REQUEST_TIMED_OUT
               : r->error_code ? r->error_code
                               : r->topics[0].partitions[0].error_code;
    if (code) {
        caller_forget(&loop.client);
        world_at(world.now_ns + 50 * SIM_MS, offset_go, NULL, 0);
    } else {
        offset.told = true;
        offset.offset = r->topics[0].partitions[0].committed_offset;
    }
}
static void offset_go(void *arg, uint64_t tag)
{
    (void)arg, (void)tag;
    struct probe *to = caller_coordinator(&loop.client, GROUP, 0, offset_go);
    if (to) ask_committed(to, GROUP, SUMS, 0, offset_told);
}

/* ---- its part of a run ---- */
void txn_start(struct machine *const *brokers, int n)
{
    memset(&loop, 0, sizeof loop);
    memset(&offset, 0, sizeof offset);
    caller_init(&loop.client, brokers, n, SUMS, NULL);
    loop.replicas = (int16_t)min_i64(n, 3);
    loop.producer_id = -1;
    loop.implicit = world_below(2);
    loop.forgets = !loop.implicit && world_below(2);
    loop_soon(SIM_S);
}
void txn_quiet(void)
{
    loop.quiet = true;
    loop_soon(SIM_S);
}
void txn_more(void)
{
    loop.left = 3;
    loop_soon(SIM_S);
}
bool txn_settled(void)
{
    /* A partition of offsets that is lost to damage may keep a transaction from its end. */
    return damage.offsets || (!loop.step && !loop.left && !caller_busy(&loop.client));
}
bool txn_read(void)
{
    if (!loop.number || loop.step || caller_busy(&loop.client)) return false;
    read_go(NULL, 0);
    return true;
}
bool txn_all_read(void)
{
    if (loop.done && !offset.asked) {
        offset.asked = true;
        offset_go(NULL, 0);
    }
    return loop.done && (offset.told || damage.offsets); /* whose coordinator may be gone for good */
}
void txn_check(void)
{
    int32_t last = -1;
    for (int32_t n = 1; n <= loop.number && !world.failed; n++) {
        int seen = loop.seen[0][n], also = loop.seen[1][n];
        if (loop.fate[n] == COMMITTED) last = n;
        if (seen != also)
            world_fail("transaction %d, which was %s, is %d times in one partition and %d times in the other",
                       n, loop.fate[n] == COMMITTED ? "committed" : "aborted", seen, also);
        else if (seen != (loop.fate[n] == COMMITTED))
            world_fail("transaction %d was %s, and its records are read %d times", n,
                       loop.fate[n] == COMMITTED ? "committed" : "aborted", seen);
    }
    if (!world.failed && !damage.offsets && offset.offset != last)
        world_fail("the offset of transaction %lld is committed, but %d was the last",
                   (long long)offset.offset, last);
}
