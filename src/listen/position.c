#include "listen/position.h"
#include "base/base.h"
#include "os/blocking.h"

#define ASK_AGAIN_MS 10

rd_kafka_resp_err_t position_of(rd_kafka_t *rk, const char *topic, int32_t partition,
                                enum moldau_start_at start, int64_t value, int64_t *out)
{
    int64_t low, high;
    rd_kafka_resp_err_t err = 0;
    switch (start) {
    case MOLDAU_START_COMMITTED:
        *out = RD_KAFKA_OFFSET_STORED;
        break;
    case MOLDAU_START_BEGINNING:
        *out = RD_KAFKA_OFFSET_BEGINNING;
        break;
    case MOLDAU_START_END:
        *out = RD_KAFKA_OFFSET_END;
        break;
    case MOLDAU_START_OFFSET:
        *out = value;
        if (value >= 0) break;
        err = rd_kafka_query_watermark_offsets(rk, topic, partition, &low, &high, POSITION_WAIT_MS);
        if (!err) *out = max_i64(low, high + value);
        break;
    case MOLDAU_START_TIME: {
        rd_kafka_topic_partition_list_t *l = rd_kafka_topic_partition_list_new(1);
        rd_kafka_topic_partition_list_add(l, topic, partition)->offset = value;
        err = rd_kafka_offsets_for_times(rk, l, POSITION_WAIT_MS);
        if (!err) err = l->elems[0].err;
        if (!err) *out = l->elems[0].offset;
        rd_kafka_topic_partition_list_destroy(l);
        break;
    }
    }
    return err;
}

/* A partition that was given just now may not have begun yet. Before version 2.1, librdkafka waits only a
 * thousandth of a seek's timeout. It discards a seek that one of its own operations overtakes. */
static bool passes(rd_kafka_resp_err_t err)
{
    return err == RD_KAFKA_RESP_ERR__STATE || err == RD_KAFKA_RESP_ERR__PREV_IN_PROGRESS ||
           err == RD_KAFKA_RESP_ERR__IN_PROGRESS || err == RD_KAFKA_RESP_ERR__TIMED_OUT ||
           err == RD_KAFKA_RESP_ERR__OUTDATED;
}

rd_kafka_error_t *position_seek(rd_kafka_t *rk, const char *topic, int32_t partition, int64_t offset,
                                int64_t wait_ms)
{
    /* librdkafka would look a logical offset up in the background, and go there even after a later seek. */
    int64_t low, high;
    if ((offset == RD_KAFKA_OFFSET_BEGINNING || offset == RD_KAFKA_OFFSET_END) &&
        rd_kafka_query_watermark_offsets(rk, topic, partition, &low, &high, (int)wait_ms) == 0)
        offset = offset == RD_KAFKA_OFFSET_END ? high : low;
    int64_t end = os_now_mono_ms() + wait_ms;
    for (;;) {
        rd_kafka_topic_partition_list_t *l = rd_kafka_topic_partition_list_new(1);
        rd_kafka_topic_partition_list_add(l, topic, partition)->offset = offset;
        rd_kafka_error_t *e = rd_kafka_seek_partitions(rk, l, POSITION_WAIT_MS);
        rd_kafka_resp_err_t err = e ? rd_kafka_error_code(e) : l->elems[0].err;
        rd_kafka_topic_partition_list_destroy(l);
        rd_kafka_error_destroy(e);
        if (!err) return NULL;
        if (!passes(err) || os_now_mono_ms() >= end)
            return rd_kafka_error_new(err, "%s", rd_kafka_err2str(err));
        os_sleep_ms(ASK_AGAIN_MS);
    }
}

/* librdkafka silently discards a resume that one of its own operations overtakes, and the partition would
 * stay paused for good. Before version 2.4, a needless resume returns to the position of the pause, which is
 * harmless only until the next poll. */
void position_resume(rd_kafka_t *rk, rd_kafka_topic_partition_list_t *partitions)
{
    rd_kafka_resume_partitions(rk, partitions);
    rd_kafka_resume_partitions(rk, partitions);
}
