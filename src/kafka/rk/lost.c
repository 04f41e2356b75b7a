#include "rk/lost.h"
#include "rk/close.h"

static _Thread_local rd_kafka_t *losing;

void rk_lose(rd_kafka_t *rk, rd_kafka_topic_partition_list_t *parts, rk_rebalance_cb *callback, void *opaque)
{
    if (!parts->cnt) return;
    losing = rk;
    callback(rk, RD_KAFKA_RESP_ERR__REVOKE_PARTITIONS, parts, opaque);
    losing = NULL;
}

bool rk_rebalance_begin(rd_kafka_t *rk, rd_kafka_resp_err_t err, rd_kafka_topic_partition_list_t *parts,
                        rk_rebalance_cb *callback, void *opaque)
{
    rd_kafka_topic_partition_list_t *held = NULL;
    bool given = err == RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS;
    if (rk_is_closing(rk)) {
        if (given) rd_kafka_error_destroy(rk_rebalance(rk, false, parts));
        else rk_close_narrow(parts); /* librdkafka can revoke an assignment that was declined */
        return !given;
    }

    if (!given || rd_kafka_assignment(rk, &held) || !held) return true;
    if (held->cnt && !rk_is_cooperative(rk)) rk_lose(rk, held, callback, opaque);
    rd_kafka_topic_partition_list_destroy(held);
    return true;
}

bool rk_assignment_lost(rd_kafka_t *rk)
{
    return rk == losing || rd_kafka_assignment_lost(rk);
}
