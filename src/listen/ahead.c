#include "listen/ahead.h"
#include "os/blocking.h"
#include "rk/number.h"

#include <stdlib.h>

#define ANSWER_MS 200
#define ASK_AGAIN_MS 2000
#define DOUBTFUL_MAX 64    /* partitions, which is enough to reach each broker */
#define LOOK_MESSAGES 1000 /* after so many it is seen whether librdkafka should fetch more */

void ahead_init(struct ahead *a, const rd_kafka_conf_t *conf)
{
    *a = (struct ahead){.messages_max = rk_number_of(conf, "queued.min.messages"),
                        .bytes_max = rk_number_of(conf, "queued.max.messages.kbytes") * 1024,
                        .waits_briefly = rk_number_of(conf, "fetch.wait.max.ms") <= AHEAD_BRIEF_WAIT_MS};
}

bool ahead_is_low(struct ahead *a, int64_t queued, int64_t polled_n, int64_t polled_bytes, int64_t now_ms)
{
    /* Librdkafka does not tell. None were polled: they may have been of an assignment, or a pause, before. */
    int64_t bytes = polled_n ? queued * (polled_bytes / polled_n) : 0;
    if (queued + polled_n >= a->messages_max || bytes + polled_bytes >= a->bytes_max) a->full = true;
    if (!a->full || queued > a->messages_max / 2 || bytes > a->bytes_max / 2 || now_ms < a->not_before_ms)
        return false;
    a->full = false;
    return true;
}

void ahead_wake(struct ahead *a, rd_kafka_t *rk, rd_kafka_topic_partition_list_t *partitions, int64_t queued,
                int64_t now_ms)
{
    int64_t low, high, doubtful_n = 0;
    rd_kafka_position(rk, partitions);
    for (int i = partitions->cnt - 1; i >= 0; i--) {
        rd_kafka_topic_partition_t *p = &partitions->elems[i];
        bool known = rd_kafka_get_watermark_offsets(rk, p->topic, p->partition, &low, &high) == 0;
        bool more = known && p->offset >= 0 && high > p->offset + queued;
        if (!more && known && a->waits_briefly && high > max_i64(p->offset, low))
            more = doubtful_n++ < DOUBTFUL_MAX;
        p->offset = RD_KAFKA_OFFSET_END;
        if (!more) rd_kafka_topic_partition_list_del_by_idx(partitions, i);
    }
    if (partitions->cnt && rd_kafka_offsets_for_times(rk, partitions, ANSWER_MS))
        a->not_before_ms = now_ms + ASK_AGAIN_MS;
}

void ahead_polled(struct ahead *a, rd_kafka_t *rk, const rd_kafka_message_t *m)
{
    a->polled_bytes += (int64_t)(m->len + m->key_len);
    if (++a->polled_n < LOOK_MESSAGES) return;
    rd_kafka_queue_t *q = rd_kafka_queue_get_consumer(rk);
    int64_t queued = (int64_t)rd_kafka_queue_length(q), now = os_now_mono_ms();
    rd_kafka_topic_partition_list_t *l;
    rd_kafka_queue_destroy(q);
    if (ahead_is_low(a, queued, a->polled_n, a->polled_bytes, now) &&
        rd_kafka_assignment(rk, &l) == RD_KAFKA_RESP_ERR_NO_ERROR) {
        ahead_wake(a, rk, l, queued, now);
        rd_kafka_topic_partition_list_destroy(l);
    }
    a->polled_n = a->polled_bytes = 0;
}
