#include "rk/close.h"
#include "base/test.h"

#include <librdkafka/rdkafka_mock.h>
#include <poll.h>
#include <stdatomic.h>
#include <string.h>

TEST_MAIN

static void rebalance_cb(rd_kafka_t *rk, rd_kafka_resp_err_t err, rd_kafka_topic_partition_list_t *parts,
                         void *calls_n)
{
    bool given = err == RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS;
    ++*(int *)calls_n;
    rd_kafka_error_destroy(rk_rebalance(rk, given, parts));
}

/* Before version 2.4, librdkafka's own close never returns here. */
TEST(a_consumer_with_a_pending_assignment_ends)
{
    int calls_n = 0;
    char error[200];
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    rd_kafka_conf_set(conf, "test.mock.num.brokers", "1", NULL, 0);
    rd_kafka_conf_set(conf, "group.id", "g", NULL, 0);
    rd_kafka_conf_set(conf, "partition.assignment.strategy", "cooperative-sticky", NULL, 0);
    rd_kafka_conf_set_log_cb(conf, NULL);
    rd_kafka_conf_set_rebalance_cb(conf, rebalance_cb);
    rd_kafka_conf_set_opaque(conf, &calls_n);
    rd_kafka_t *rk = rd_kafka_new(RD_KAFKA_CONSUMER, conf, error, sizeof error);
    rd_kafka_mock_topic_create(rd_kafka_handle_mock_cluster(rk), "t", 1, 1);
    rd_kafka_topic_partition_list_t *topics = rd_kafka_topic_partition_list_new(1);
    rd_kafka_topic_partition_list_add(topics, "t", RD_KAFKA_PARTITION_UA);
    rd_kafka_subscribe(rk, topics);
    rd_kafka_topic_partition_list_destroy(topics);
    rd_kafka_queue_t *q = rd_kafka_queue_get_consumer(rk);
    while (!rd_kafka_queue_length(q)) poll(NULL, 0, 10);
    rd_kafka_queue_destroy(q);

    CHECK(rk_consumer_close(rk, RK_CLOSE_MS));
    rk_client_free(rk);
    CHECK(calls_n == 2);
}

struct holder {
    rd_kafka_t *rk;
    rd_kafka_conf_t *conf;
    int held_n, lost_n, assignments_n;
    atomic_int joins_n, offers_n; /* an offer is a rebalance that waits for the callback */
};

static void holder_log_cb(const rd_kafka_t *rk, int level, const char *facility, const char *text)
{
    struct holder *h = rd_kafka_opaque(rk);
    (void)level, (void)facility;
    if (strstr(text, "-> wait-join")) h->joins_n++;
    if (strstr(text, "-> wait-assign-call") || strstr(text, "-> wait-unassign-call")) h->offers_n++;
}

static void holder_cb(rd_kafka_t *rk, rd_kafka_resp_err_t err, rd_kafka_topic_partition_list_t *parts,
                      void *arg)
{
    struct holder *h = arg;
    bool given = err == RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS;
    if (!rk_rebalance_begin(rk, err, parts, holder_cb, h)) return;
    h->held_n += given ? parts->cnt : -parts->cnt;
    h->assignments_n += given;
    if (!given && rk_assignment_lost(rk)) h->lost_n += parts->cnt;
    rd_kafka_error_destroy(rk_rebalance(rk, given, parts));
}

static void holder_init(struct holder *h, const char *strategy)
{
    char error[200];
    *h = (struct holder){.conf = rd_kafka_conf_new()};
    rd_kafka_conf_set(h->conf, "test.mock.num.brokers", "1", NULL, 0);
    rd_kafka_conf_set(h->conf, "group.id", "g", NULL, 0);
    rd_kafka_conf_set(h->conf, "enable.auto.commit", "false", NULL, 0);
    rd_kafka_conf_set(h->conf, "session.timeout.ms", "6000", NULL, 0); /* about as long as a rebalance */
    rd_kafka_conf_set(h->conf, "partition.assignment.strategy", strategy, NULL, 0);
    /* The mock ends a join after whole seconds, when no metadata should arrive. */
    rd_kafka_conf_set(h->conf, "topic.metadata.refresh.interval.ms", "1300", NULL, 0);
    rd_kafka_conf_set(h->conf, "debug", "cgrp", NULL, 0);
    rd_kafka_conf_set_log_cb(h->conf, holder_log_cb);
    rd_kafka_conf_set_rebalance_cb(h->conf, holder_cb);
    rd_kafka_conf_set_opaque(h->conf, h);
    h->rk = rd_kafka_new(RD_KAFKA_CONSUMER, rd_kafka_conf_dup(h->conf), error, sizeof error);
    rd_kafka_mock_topic_create(rd_kafka_handle_mock_cluster(h->rk), "a", 2, 1);
    rd_kafka_mock_topic_create(rd_kafka_handle_mock_cluster(h->rk), "b", 1, 1);
}

static void holder_subscribe(struct holder *h, const char *pattern)
{
    rd_kafka_topic_partition_list_t *topics = rd_kafka_topic_partition_list_new(1);
    rd_kafka_topic_partition_list_add(topics, pattern, RD_KAFKA_PARTITION_UA);
    rd_kafka_subscribe(h->rk, topics);
    rd_kafka_topic_partition_list_destroy(topics);
}

static void holder_await_assignment(struct holder *h)
{
    while (!h->assignments_n) CHECK(!rd_kafka_consumer_poll(h->rk, 10));
}

static void yield_cb(rd_kafka_t *rk, rd_kafka_resp_err_t err, rd_kafka_topic_partition_list_t *l, void *arg)
{
    (void)err, (void)l, (void)arg;
    rd_kafka_yield(rk);
}

static void holder_await_offers(struct holder *h, int n)
{
    while (h->offers_n < n) poll(NULL, 0, 10);
}

/* Queues a callback that ends its poll, so that the next one runs in the close. The call for the assignment
 * returns only after the commit, which has nothing to send, is answered. */
static void holder_queue_yield(struct holder *h)
{
    rd_kafka_topic_partition_list_t *held;
    rd_kafka_queue_t *q = rd_kafka_queue_get_consumer(h->rk);
    rd_kafka_commit_queue(h->rk, NULL, q, yield_cb, NULL);
    rd_kafka_queue_destroy(q);
    if (!rd_kafka_assignment(h->rk, &held)) rd_kafka_topic_partition_list_destroy(held);
}

static void holder_replace(struct holder *h)
{
    char error[200];
    rd_kafka_t *fresh = rk_consumer_replace(h->rk, h->conf, holder_cb, error, sizeof error);
    CHECK(fresh);
    CHECK_INT(h->held_n, 0);
    rk_client_free(fresh);
    rk_client_free(h->rk);
    rd_kafka_conf_destroy(h->conf);
}

TEST(a_replaced_consumer_revokes_its_partitions_once)
{
    struct holder h;
    holder_init(&h, "range");
    holder_subscribe(&h, "a");
    holder_await_assignment(&h);

    holder_replace(&h);
    CHECK_INT(h.lost_n, 0);
}

TEST(a_replaced_consumer_declines_an_assignment)
{
    struct holder h;
    holder_init(&h, "range");
    holder_queue_yield(&h);
    holder_subscribe(&h, "a");
    holder_await_offers(&h, 1);

    holder_replace(&h);
    CHECK_INT(h.assignments_n, 0);
}

TEST(a_replaced_consumer_gives_up_only_what_it_has_taken)
{
    struct holder h;
    holder_init(&h, "cooperative-sticky");
    holder_subscribe(&h, "a");
    holder_await_assignment(&h);
    holder_queue_yield(&h);
    holder_subscribe(&h, "^[ab]");
    holder_await_offers(&h, 2);

    holder_replace(&h);
    CHECK_INT(h.assignments_n, 1);
}

/* A topic appears while the first assignment waits, and the second meets the close. librdkafka does revoke if
 * metadata arrives while it assigns, or if the first is taken after the second was offered. */
static int unrevoked_lose(void)
{
    struct holder h;
    holder_init(&h, "range");
    holder_subscribe(&h, "^[ac]");
    holder_await_offers(&h, 1);
    int joins_n = h.joins_n;
    rd_kafka_mock_topic_create(rd_kafka_handle_mock_cluster(h.rk), "c", 1, 1);
    while (h.joins_n == joins_n) poll(NULL, 0, 10);
    holder_await_assignment(&h);
    holder_queue_yield(&h);
    holder_await_offers(&h, 2);

    holder_replace(&h);
    return h.lost_n;
}

TEST(a_replaced_consumer_loses_what_librdkafka_does_not_revoke)
{
    int lost_n = 0;
    for (int i = 0; i < 20 && !lost_n; i++) lost_n = unrevoked_lose();
    CHECK_INT(lost_n, 2);
}

TEST(a_fenced_consumer_is_not_replaced)
{
    struct holder h;
    char error[200];
    holder_init(&h, "range");
    rd_kafka_test_fatal_error(h.rk, RD_KAFKA_RESP_ERR_FENCED_INSTANCE_ID, "fenced");

    CHECK(!rk_consumer_replace(h.rk, h.conf, holder_cb, error, sizeof error));
    CHECK(strstr(error, "fenced"));
    rk_client_free(h.rk);
    rd_kafka_conf_destroy(h.conf);
}

struct failing {
    bool is_armed;
    int purged_n;
};

/* Runs after a record has passed the check for a fatal error, and before it is queued. */
static rd_kafka_resp_err_t fail_on_send(rd_kafka_t *rk, rd_kafka_message_t *m, void *arg)
{
    struct failing *f = arg;
    (void)m;
    if (!f->is_armed) return RD_KAFKA_RESP_ERR_NO_ERROR;
    rd_kafka_test_fatal_error(rk, RD_KAFKA_RESP_ERR_CLUSTER_AUTHORIZATION_FAILED, "refused");
    while (!f->purged_n) rd_kafka_poll(rk, 10);
    return RD_KAFKA_RESP_ERR_NO_ERROR;
}

static rd_kafka_resp_err_t intercept(rd_kafka_t *rk, const rd_kafka_conf_t *conf, void *f, char *error,
                                     size_t error_n)
{
    (void)conf, (void)error, (void)error_n;
    return rd_kafka_interceptor_add_on_send(rk, "failing", fail_on_send, f);
}

static void delivered_cb(rd_kafka_t *rk, const rd_kafka_message_t *m, void *f)
{
    (void)rk;
    ((struct failing *)f)->purged_n += m->err == RD_KAFKA_RESP_ERR__PURGE_QUEUE;
}

TEST(a_record_that_meets_a_fatal_error_is_reported)
{
    struct failing f = {0};
    char error[200];
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    rd_kafka_conf_set_log_cb(conf, NULL);
    rd_kafka_conf_set_dr_msg_cb(conf, delivered_cb);
    rd_kafka_conf_set_opaque(conf, &f);
    rd_kafka_conf_interceptor_add_on_new(conf, "failing", intercept, &f);
    rd_kafka_t *rk = rd_kafka_new(RD_KAFKA_PRODUCER, conf, error, sizeof error);
    CHECK(!rd_kafka_producev(rk, RD_KAFKA_V_TOPIC("t"), RD_KAFKA_V_END));
    f.is_armed = true;
    CHECK(!rd_kafka_producev(rk, RD_KAFKA_V_TOPIC("t"), RD_KAFKA_V_END));

    CHECK_INT(rk_flush(rk, RK_CLOSE_MS), RD_KAFKA_RESP_ERR_NO_ERROR);
    CHECK_INT(f.purged_n, 2);
    rk_client_free(rk);
}
