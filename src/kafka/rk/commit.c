#include "rk/commit.h"

rd_kafka_resp_err_t rk_commit_result(rd_kafka_event_t *event)
{
    rd_kafka_resp_err_t err = rd_kafka_event_error(event);
    const rd_kafka_topic_partition_list_t *results = rd_kafka_event_topic_partition_list(event);
    for (int i = 0; !err && results && i < results->cnt; i++) err = results->elems[i].err;
    return err;
}

rd_kafka_resp_err_t rk_commit(rd_kafka_t *rk, const rd_kafka_topic_partition_list_t *offsets, int wait_ms)
{
    rd_kafka_queue_t *results = rd_kafka_queue_new(rk);
    rd_kafka_resp_err_t err = rd_kafka_commit_queue(rk, offsets, results, NULL, NULL);
    rd_kafka_event_t *event = err ? NULL : rd_kafka_queue_poll(results, wait_ms);
    if (!err) err = event ? rk_commit_result(event) : RD_KAFKA_RESP_ERR__TIMED_OUT;
    rd_kafka_event_destroy(event);
    rd_kafka_queue_destroy(results);
    return err;
}
