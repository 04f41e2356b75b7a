/* The producer against three brokers that share the logs of three partitions. Each record is one letter. */
#include "client/producer.h"
#include "client/fake_test.h"

struct fake_log {
    char letters[64];
    int64_t producer_id, last_base_offset;
    int32_t last_sequence, next_sequence;
};
static struct cluster {
    int leaders[SERVERS], named_leaders[SERVERS]; /* metadata names the second, until a batch is refused */
    struct fake_log logs[SERVERS];
    int requests_n, ids_n;
    int responses_to_lose;
    int32_t count_max; /* of a batch; 0: no limit */
    int16_t error;     /* for every batch and producer ID */
} cluster;
static struct producer producer;
static struct strbuf acknowledged; /* "partition:offset+count " for each batch */

static int16_t log_append(struct fake_log *l, struct slice batch, int64_t *base_offset)
{
    struct batch_head h;
    struct record_iter it;
    ASSERT(batch_head_parse(batch, &h) == 0 && (size_t)h.bytes == batch.n && batch_crc_ok(batch.p, h.bytes));
    if (cluster.count_max && h.count > cluster.count_max) return KERR_MESSAGE_TOO_LARGE;
    bool known = h.producer_id >= 0 && h.producer_id == l->producer_id;
    *base_offset = l->last_base_offset;
    if (known && h.base_sequence == l->last_sequence) return 0;
    if (known && h.base_sequence != l->next_sequence) return KERR_OUT_OF_ORDER_SEQUENCE_NUMBER;
    *base_offset = l->last_base_offset = (int64_t)strlen(l->letters);
    l->producer_id = h.producer_id;
    l->last_sequence = h.base_sequence;
    l->next_sequence = (int32_t)(((int64_t)h.base_sequence + h.count) & INT32_MAX);
    record_iter_init(&it, &h, slice_of(batch.p + BATCH_HEAD_BYTES, batch.n - BATCH_HEAD_BYTES));
    for (struct record r; record_next(&it, &r);) l->letters[strlen(l->letters)] = (char)r.value.p[0];
    return 0;
}

static enum fate produce_serve(struct fake *f, int16_t version, const struct kp_produce_request *q,
                               struct kp_writer *w)
{
    struct kp_produce_response_partition_produce results[SERVERS];
    struct kp_produce_response_topic_produce t = {q->topic_data->name, q->topic_data->topic_id, results,
                                                  q->topic_data->partition_data_n};
    cluster.requests_n++;
    for (int32_t i = 0; i < t.partition_responses_n; i++) {
        const struct kp_produce_request_partition_produce_data *d = &q->topic_data->partition_data[i];
        struct kp_produce_response_partition_produce *x = &results[i];
        kp_produce_response_partition_produce_init(x);
        x->index = d->index;
        x->error_code = cluster.error;
        if (cluster.error) x->error_message = slice_cstr("the broker's words");
        else if (f == &fakes[cluster.leaders[d->index]])
            x->error_code = log_append(&cluster.logs[d->index], d->records.s, &x->base_offset);
        else {
            x->error_code = KERR_NOT_LEADER_OR_FOLLOWER;
            cluster.named_leaders[d->index] = cluster.leaders[d->index];
        }
    }
    kp_produce_response_write(w, version, &(struct kp_produce_response){.responses = &t, .responses_n = 1});
    return !q->acks ? SILENCE : cluster.responses_to_lose-- > 0 ? HANG_UP : ANSWER;
}

static enum fate broker_serve(struct fake *f, const struct kp_request_header *h, struct kp_reader *r,
                              struct kp_writer *w)
{
    struct kp_produce_request q;
    struct arena a;
    enum fate fate = ANSWER;
    arena_init(&a);
    if (h->request_api_key == KP_API_METADATA) fake_metadata(h, w, cluster.named_leaders, SERVERS);
    else if (h->request_api_key == KP_API_INIT_PRODUCER_ID) {
        struct kp_init_producer_id_response id = {.error_code = cluster.error,
                                                  .producer_id = ++cluster.ids_n};
        kp_init_producer_id_response_write(w, h->request_api_version, &id);
    } else {
        ASSERT(kp_produce_request_read(r, &a, h->request_api_version, &q) == 0);
        fate = produce_serve(f, h->request_api_version, &q, w);
    }
    arena_fini(&a);
    return fate;
}

static void acknowledged_note(struct producer *p, int32_t partition, int64_t base_offset, int32_t count)
{
    (void)p;
    strbuf_printf(&acknowledged, "%d:%lld+%d ", partition, (long long)base_offset, count);
}

static void done_count(struct producer *p)
{
    (void)p;
    done_n++;
}

static int32_t requests_max;

/* An impatient client does not retry after a broken connection. */
static void setup(enum producer_delivery delivery, bool impatient)
{
    struct producer_conf conf = {.topic = slice_cstr("t"),
                                 .partitions_n = SERVERS,
                                 .node = PRODUCER_LEADER,
                                 .delivery = delivery,
                                 .requests_max = requests_max,
                                 .acks = -1,
                                 .acknowledged = acknowledged_note,
                                 .done = done_count};
    cluster = (struct cluster){0};
    strbuf_init(&acknowledged);
    start(SERVERS, impatient, 0);
    for (int i = 0; i < SERVERS; i++) fakes[i].act = broker_serve;
    producer_init(&producer, client, &conf);
}

static void teardown(void)
{
    producer_fini(&producer);
    strbuf_fini(&acknowledged);
    requests_max = 0;
    stop();
}

static void letters_add(int32_t partition, const char *letters)
{
    for (const char *c = letters; *c; c++)
        producer_add(&producer, &(struct producer_record){.partition = partition, .value = slice_of(c, 1)});
}

static int letters_write(int32_t partition, const char *letters)
{
    letters_add(partition, letters);
    return producer_flush_wait(&producer);
}

TEST(one_request_carries_a_batch_for_each_partition_of_a_leader)
{
    setup(PRODUCER_AT_LEAST_ONCE, false);
    CHECK(!producer_flush(&producer));
    letters_add(2, "xy");
    letters_add(0, "abc");
    CHECK(producer_flush(&producer) && done_n == 0);
    letters_add(0, "d"); /* joins the running flush */
    turn_until(&done_n, 1);
    CHECK(producer.rc == 0 && cluster.requests_n == 2 && cluster.ids_n == 0);
    CHECK_STR(strbuf_cstr(&acknowledged), "0:0+3 2:0+2 0:3+1 ");
    CHECK_STR(cluster.logs[0].letters, "abcd");
    teardown();
}

TEST(keys_choose_partitions_as_in_java_and_other_records_stick_to_one)
{
    setup(PRODUCER_AT_LEAST_ONCE, false);
    /* The hash of "foobar" is -790332482, which is 1357151166 without its sign bit. */
    producer_add(&producer, &(struct producer_record){
                                .partition = -1, .key = slice_cstr("foobar"), .value = slice_cstr("k")});
    producer.sticky = 5;
    CHECK_INT(letters_write(-1, "ab"), 0);
    CHECK_STR(cluster.logs[1357151166 % SERVERS].letters, "k");
    CHECK_STR(cluster.logs[2].letters, "ab");
    teardown();
}

TEST(batches_reach_their_own_leaders_also_after_these_change)
{
    setup(PRODUCER_IDEMPOTENT, false);
    for (int round = 0; round < 3; round++) {
        cluster.requests_n = 0;
        for (int i = 0; i < SERVERS; i++) {
            cluster.leaders[i] = (i + (round > 0)) % SERVERS;
            letters_add(i, round == 0 ? "a" : round == 1 ? "bc" : "d");
        }
        CHECK_INT(producer_flush_wait(&producer), 0);
    }
    CHECK_INT(cluster.requests_n, SERVERS); /* the last round knew all leaders */
    fake_close(&fakes[1]);
    cluster.leaders[0] = cluster.named_leaders[0] = 2;
    CHECK_INT(letters_write(0, "e"), 0);
    for (int i = 0; i < SERVERS; i++) CHECK_STR(cluster.logs[i].letters, i ? "abcd" : "abcde");
    CHECK_INT(cluster.ids_n, 1);
    teardown();
}

TEST(a_lost_response_duplicates_fails_or_does_no_harm_as_the_delivery_says)
{
    static const char *const logs[] = {
        [PRODUCER_AT_LEAST_ONCE] = "ababc", [PRODUCER_AT_MOST_ONCE] = "abc", [PRODUCER_IDEMPOTENT] = "abc"};
    for (enum producer_delivery d = 0; d < NELEMS(logs); d++) {
        setup(d, false);
        cluster.responses_to_lose = 1;
        CHECK_INT(letters_write(1, "ab"), d == PRODUCER_AT_MOST_ONCE ? ERR_EOF : 0);
        if (d == PRODUCER_AT_MOST_ONCE) {
            CHECK(!producer.error && producer.failed_partition == 1 && producer.doubtful_records == 2);
            CHECK(strstr(producer.why, "did not answer Produce"));
            producer_discard(&producer);
        }
        CHECK_INT(letters_write(1, "c"), 0);
        CHECK_STR(cluster.logs[1].letters, logs[d]);
        if (d == PRODUCER_IDEMPOTENT) CHECK_STR(strbuf_cstr(&acknowledged), "1:0+2 1:2+1 ");
        teardown();
    }
}

TEST(a_failed_idempotent_flush_can_be_repeated_or_discarded)
{
    setup(PRODUCER_IDEMPOTENT, true);
    cluster.responses_to_lose = 1;
    CHECK_INT(letters_write(0, "ab"), ERR_EOF);
    CHECK_INT(letters_write(0, "c"), 0); /* must not join the batch that was sent */
    cluster.responses_to_lose = 1;
    CHECK_INT(letters_write(0, "d"), ERR_EOF);
    producer_discard(&producer);
    CHECK_INT(letters_write(0, "e"), 0); /* must not pass for a duplicate of "d" */
    CHECK_STR(cluster.logs[0].letters, "abcde");
    CHECK(cluster.ids_n == 2 && cluster.logs[0].last_sequence == 0);
    teardown();
}

TEST(a_resumed_producer_requests_no_id_and_its_sequence_wraps)
{
    setup(PRODUCER_IDEMPOTENT, false);
    producer_resume(&producer, 77, 0, INT32_MAX);
    CHECK(letters_write(0, "ab") == 0 && letters_write(0, "c") == 0);
    CHECK(cluster.ids_n == 0 && cluster.logs[0].producer_id == 77 && cluster.logs[0].last_sequence == 1);
    producer_resume(&producer, 77, 0, 9);
    CHECK_INT(letters_write(0, "x"), ERR_OUT_OF_ORDER_SEQUENCE_NUMBER);
    teardown();
}

TEST(batches_are_closed_at_their_size_and_halved_if_too_large_unless_they_are_atomic)
{
    setup(PRODUCER_IDEMPOTENT, false);
    cluster.count_max = 3;
    CHECK_INT(letters_write(0, "abcde"), ERR_MESSAGE_TOO_LARGE);
    producer_discard(&producer);
    producer.conf.batch_bytes = BATCH_HEAD_BYTES + 3 * 8; /* a record takes 8 bytes */
    CHECK_INT(letters_write(0, "abcde"), 0);
    producer.conf.batch_bytes = 1000;
    CHECK_INT(letters_write(0, "fghij"), 0);
    CHECK_STR(strbuf_cstr(&acknowledged), "0:0+3 0:3+2 0:5+2 0:7+2 0:9+1 ");
    CHECK_STR(cluster.logs[0].letters, "abcdefghij");
    teardown();
}

TEST(a_batch_ends_before_a_record_that_does_not_fit)
{
    static char large[1000];
    memset(large, 'c', sizeof large);
    setup(PRODUCER_AT_LEAST_ONCE, false);
    producer.conf.batch_bytes = sizeof large;
    letters_add(0, "ab");
    producer_add(&producer, &(struct producer_record){.time_ms = -1, .value = slice_of(large, sizeof large)});
    CHECK_INT(letters_write(0, "de"), 0);
    CHECK_STR(strbuf_cstr(&acknowledged), "0:0+2 0:2+1 0:3+2 ");
    teardown();
}

TEST(a_change_of_leader_ends_the_flush_at_most_once_or_with_a_fixed_broker)
{
    for (int fixed = 0; fixed < 2; fixed++) {
        setup(fixed ? PRODUCER_AT_LEAST_ONCE : PRODUCER_AT_MOST_ONCE, false);
        if (fixed) producer.conf.node = 0;
        cluster.leaders[0] = 1;
        letters_add(1, "x");
        CHECK_INT(letters_write(0, "a"), ERR_NOT_LEADER_OR_FOLLOWER);
        CHECK(cluster.requests_n == 1 && producer.failed_partition == 0);
        CHECK_STR(cluster.logs[1].letters, "x");
        CHECK(producer.doubtful_partitions == 1 && producer.doubtful_records == 1);
        teardown();
    }
}

TEST(at_most_once_a_request_has_the_batches_of_its_leader_and_no_others)
{
    setup(PRODUCER_AT_MOST_ONCE, false);
    cluster.leaders[1] = cluster.named_leaders[1] = 1;
    letters_add(1, "x");
    letters_add(2, "yz");
    CHECK_INT(letters_write(0, "a"), 0);
    CHECK_STR(strbuf_cstr(&acknowledged), "0:0+1 2:0+2 1:0+1 ");
    CHECK_INT(cluster.requests_n, 2);

    cluster.responses_to_lose = 1;
    letters_add(1, "x");
    letters_add(2, "yz");
    CHECK_INT(letters_write(0, "b"), ERR_EOF);
    CHECK(producer.doubtful_partitions == 2 && producer.doubtful_records == 3);
    CHECK_STR(cluster.logs[1].letters, "x");
    teardown();
}

TEST(leaders_are_written_to_at_once_and_a_failed_flush_waits_for_all_of_them)
{
    requests_max = SERVERS;
    setup(PRODUCER_IDEMPOTENT, false);
    producer.conf.caller_retries = true;
    for (int i = 0; i < SERVERS; i++) cluster.leaders[i] = cluster.named_leaders[i] = i;
    CHECK_INT(letters_write(0, "a"), 0);
    letters_add(1, "a");
    letters_add(2, "a");
    CHECK_INT(producer_flush_wait(&producer), 0);

    cluster.responses_to_lose = SERVERS - 1;
    for (int i = 0; i < SERVERS; i++) letters_add(i, "bc");
    CHECK_INT(producer_flush_wait(&producer), ERR_EOF);
    CHECK(cluster.requests_n == 2 * SERVERS && producer.doubtful_partitions == 2 && done_n == 3);
    for (int i = 0; i < SERVERS; i++) letters_add(i, "d");
    CHECK_INT(producer_flush_wait(&producer), 0);
    CHECK_INT(producer.doubtful_partitions, 0);
    for (int i = 0; i < SERVERS; i++) CHECK_STR(cluster.logs[i].letters, "abcd");
    teardown();
}

TEST(a_batch_stays_doubtful_when_its_repetition_is_refused)
{
    setup(PRODUCER_IDEMPOTENT, false);
    producer.conf.caller_retries = true;
    cluster.responses_to_lose = 1;
    CHECK_INT(letters_write(0, "ab"), ERR_EOF);
    cluster.error = KERR_NOT_ENOUGH_REPLICAS;
    CHECK_INT(letters_write(1, "x"), ERR_NOT_ENOUGH_REPLICAS);
    CHECK(producer.doubtful_partitions == 1 && producer.doubtful_first == 0 &&
          producer.doubtful_records == 2);
    teardown();
}

TEST(a_refusal_is_reported_in_the_words_of_the_broker)
{
    setup(PRODUCER_IDEMPOTENT, false);
    cluster.error = KERR_CLUSTER_AUTHORIZATION_FAILED;
    CHECK_INT(letters_write(0, "a"), ERR_CLUSTER_AUTHORIZATION_FAILED);
    CHECK_INT(cluster.requests_n, 0);
    cluster.error = 0;
    CHECK_INT(producer_flush_wait(&producer), 0);
    cluster.error = KERR_INVALID_RECORD;
    CHECK_INT(letters_write(0, "b"), ERR_INVALID_RECORD);
    CHECK_STR(producer.why, "the broker's words");
    teardown();
}

TEST(acks_0_waits_for_no_response)
{
    setup(PRODUCER_AT_MOST_ONCE, false);
    producer.conf.acks = 0;
    CHECK_INT(letters_write(0, "ab"), 0);
    CHECK_STR(strbuf_cstr(&acknowledged), "0:-1+2 ");
    turn_until(&cluster.requests_n, 1);
    CHECK_STR(cluster.logs[0].letters, "ab");
    teardown();
}

TEST_MAIN
