#include "rk/lost.h"
#include "rk/close.h"

static _Thread_local rd_kafka_t *losing;

void rk_lose_replaced(rd_kafka_t *rk, rd_kafka_resp_err_t err, rk_rebalance_cb *callback, void *opaque)
{
    rd_kafka_topic_partition_list_t *held = NULL;
    if (err != RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS || rk_is_closing(rk)) return;
    if (rd_kafka_assignment(rk, &held) || !held) return;
    if (held->cnt && !rk_is_cooperative(rk)) {
        losing = rk;
        callback(rk, RD_KAFKA_RESP_ERR__REVOKE_PARTITIONS, held, opaque);
        losing = NULL;
    }
    rd_kafka_topic_partition_list_destroy(held);
}

bool rk_assignment_lost(rd_kafka_t *rk)
{
    return rk == losing || rd_kafka_assignment_lost(rk);
}
