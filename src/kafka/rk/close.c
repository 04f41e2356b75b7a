#include "rk/close.h"
#include "os/timed_call.h"
#include "rk/conf.h"

#include <stdio.h>
#include <string.h>

#define CALL_S 5
#define POLL_MS 10

static _Thread_local rd_kafka_t *closing;
static _Thread_local rd_kafka_topic_partition_list_t *unrevoked; /* of that client */

static void *consumer_unassign(void *rk)
{
    rd_kafka_assign(rk, NULL);
    return NULL;
}

bool rk_is_closing(const rd_kafka_t *rk)
{
    return rk == closing;
}

void rk_close_narrow(rd_kafka_topic_partition_list_t *revoked)
{
    for (int i = revoked->cnt - 1; i >= 0; i--) {
        const rd_kafka_topic_partition_t *p = &revoked->elems[i];
        if (!rd_kafka_topic_partition_list_del(unrevoked, p->topic, p->partition))
            rd_kafka_topic_partition_list_del_by_idx(revoked, i);
    }
}

bool rk_is_cooperative(rd_kafka_t *rk)
{
    const char *protocol = rd_kafka_rebalance_protocol(rk);
    return protocol && strcmp(protocol, "COOPERATIVE") == 0;
}

rd_kafka_error_t *rk_rebalance(rd_kafka_t *rk, bool assigned, const rd_kafka_topic_partition_list_t *parts)
{
    if (rk == closing) { /* every kind of call then unassigns, and may never return */
        if (!rd_kafka_consumer_closed(rk)) os_run_at_most(CALL_S, consumer_unassign, rk);
        return NULL;
    }
    if (rk_is_cooperative(rk))
        return assigned ? rd_kafka_incremental_assign(rk, parts) : rd_kafka_incremental_unassign(rk, parts);
    rd_kafka_resp_err_t err = rd_kafka_assign(rk, assigned ? parts : NULL);
    return err ? rd_kafka_error_new(err, NULL) : NULL;
}

rd_kafka_error_t *rk_assign_again(rd_kafka_t *rk, const rd_kafka_topic_partition_list_t *parts)
{
    rd_kafka_error_t *error = rd_kafka_incremental_unassign(rk, parts);
    return error ? error : rd_kafka_incremental_assign(rk, parts);
}

/* A pause discards the queue. Polling it would store its offsets for the last automatic commit, and even
 * librdkafka's own close does so for transaction markers. The caller destroys the list of partitions. */
static rd_kafka_topic_partition_list_t *consumer_pause(rd_kafka_t *rk)
{
    rd_kafka_topic_partition_list_t *held = NULL;
    if (rd_kafka_assignment(rk, &held) || !held) return rd_kafka_topic_partition_list_new(0);
    rd_kafka_pause_partitions(rk, held);
    return held;
}

static void consumer_run_callbacks(rd_kafka_t *rk, int wait_ms)
{
    for (rd_kafka_message_t *m; (m = rd_kafka_consumer_poll(rk, wait_ms)) != NULL; wait_ms = 0)
        rd_kafka_message_destroy(m);
}

/* The callback, unless it is NULL, loses the partitions that the close has not revoked. */
static bool consumer_close(rd_kafka_t *rk, int64_t wait_ms, rk_rebalance_cb *callback)
{
    rd_kafka_queue_t *q = rd_kafka_queue_get_consumer(rk);
    if (!q) return true; /* it has no group */

    /* The close does not wait for the callback of an earlier rebalance, which then could not commit. */
    rd_kafka_topic_partition_list_destroy(consumer_pause(rk));
    consumer_run_callbacks(rk, 0);
    unrevoked = consumer_pause(rk);

    closing = rk;
    rd_kafka_error_t *error = rd_kafka_consumer_close_queue(rk, q);
    bool over = error != NULL; /* after a fatal error, there is nothing to wait for */
    for (; !over && wait_ms > 0; wait_ms -= POLL_MS) {
        over = rd_kafka_consumer_closed(rk);
        consumer_run_callbacks(rk, over ? 0 : POLL_MS);
    }
    over = over || rd_kafka_consumer_closed(rk);

    if (over && callback) {
        rd_kafka_topic_partition_list_t *lost = rd_kafka_topic_partition_list_copy(unrevoked);
        rk_lose(rk, lost, callback, rd_kafka_opaque(rk));
        rd_kafka_topic_partition_list_destroy(lost);
    }
    closing = NULL;
    rd_kafka_topic_partition_list_destroy(unrevoked);
    rd_kafka_error_destroy(error);
    rd_kafka_queue_destroy(q);
    return over;
}

bool rk_consumer_close(rd_kafka_t *rk, int64_t wait_ms)
{
    return consumer_close(rk, wait_ms, NULL);
}

rd_kafka_t *rk_consumer_replace(rd_kafka_t *old, const rd_kafka_conf_t *conf, rk_rebalance_cb *callback,
                                char *error, size_t error_n)
{
    char why[400] = "it did not leave the group in time";
    /* After a fatal error, partitions go without a callback, and a fenced member must not come back. */
    bool closed = consumer_close(old, RK_CLOSE_MS, callback) && !rd_kafka_fatal_error(old, why, sizeof why);
    rd_kafka_conf_t *copy = closed ? rd_kafka_conf_dup(conf) : NULL;
    rd_kafka_t *rk = copy ? rk_client_new(RD_KAFKA_CONSUMER, copy, why, sizeof why) : NULL;
    if (rk) rd_kafka_poll_set_consumer(rk);
    else snprintf(error, error_n, "cannot replace the client: %s", why);
    if (copy && !rk) rd_kafka_conf_destroy(copy);
    return rk;
}

void rk_purge_if_fatal(rd_kafka_t *rk)
{
    if (rd_kafka_fatal_error(rk, (char[1]){0}, 1))
        rd_kafka_purge(rk, RD_KAFKA_PURGE_F_QUEUE | RD_KAFKA_PURGE_F_NON_BLOCKING);
}

rd_kafka_resp_err_t rk_flush(rd_kafka_t *rk, int wait_ms)
{
    rk_purge_if_fatal(rk);
    return rd_kafka_flush(rk, wait_ms);
}

static void *client_destroy(void *rk)
{
    rd_kafka_destroy_flags(rk, RD_KAFKA_DESTROY_F_NO_CONSUMER_CLOSE);
    return NULL;
}

void rk_client_free(rd_kafka_t *rk)
{
    os_run_at_most(CALL_S, client_destroy, rk);
}
