#include "rk/close.h"
#include "base/test.h"

#include <librdkafka/rdkafka_mock.h>
#include <poll.h>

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
