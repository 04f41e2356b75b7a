/* librdkafka reconnects without asking for metadata, so it would not see the new cluster's ID for minutes.
 * The first record after a new connection therefore waits for metadata. Records that are queued already
 * cannot be held back; their response only starts the request. */
#include "rk/takeover.h"
#include "base/base.h"
#include "rk/trouble.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

#define INTERCEPTOR "takeover"
#define METADATA_WAIT_MS 1000
#define FATAL_PREFIX "test_fatal_error: "

enum { KEY_PRODUCE = 0, KEY_API_VERSIONS = 18 };

struct takeover {
    pthread_mutex_t mutex; /* for first_id */
    char *first_id;
    atomic_bool has_produced;
    atomic_bool unchecked; /* a connection was opened since then, and no metadata was requested yet */
};

/* librdkafka has no other call that raises a fatal error. It raises only the first. */
static void takeover_check(struct takeover *t, rd_kafka_t *rk)
{
    pthread_mutex_lock(&t->mutex);
    bool changed = rk_cluster_has_changed(rk, &t->first_id);
    pthread_mutex_unlock(&t->mutex);
    if (changed)
        rd_kafka_test_fatal_error(
            rk, RD_KAFKA_RESP_ERR__INCONSISTENT,
            "another cluster has taken over the address, and may have got the last records");
}

rd_kafka_resp_err_t rk_fatal_error(rd_kafka_t *rk, char *why, size_t why_n)
{
    char text[512];
    rd_kafka_resp_err_t err = rd_kafka_fatal_error(rk, text, sizeof text);
    if (!err) return err;
    const char *prefix = strstr(text, FATAL_PREFIX);
    snprintf(why, why_n, "%s", prefix ? prefix + strlen(FATAL_PREFIX) : text);
    return err;
}

/* librdkafka also applies a response that comes after wait_ms. */
static void metadata_request(struct takeover *t, rd_kafka_t *rk, int wait_ms)
{
    const struct rd_kafka_metadata *m;
    if (!atomic_exchange(&t->unchecked, false)) return;
    if (rd_kafka_metadata(rk, 0, NULL, &m, wait_ms) == RD_KAFKA_RESP_ERR_NO_ERROR)
        rd_kafka_metadata_destroy(m);
}

static rd_kafka_resp_err_t takeover_response_cb(rd_kafka_t *rk, int fd, const char *broker, int32_t broker_id,
                                                int16_t key, int16_t version, int32_t correlation,
                                                size_t bytes, int64_t rtt_us, rd_kafka_resp_err_t err,
                                                void *arg)
{
    struct takeover *t = arg;
    (void)fd, (void)broker, (void)broker_id, (void)version, (void)correlation, (void)bytes, (void)rtt_us;
    if (err) return RD_KAFKA_RESP_ERR_NO_ERROR;
    if (key == KEY_API_VERSIONS && atomic_load(&t->has_produced)) atomic_store(&t->unchecked, true);
    if (key == KEY_PRODUCE) {
        atomic_store(&t->has_produced, true);
        metadata_request(t, rk, 0);
    }
    takeover_check(t, rk);
    return RD_KAFKA_RESP_ERR_NO_ERROR;
}

static rd_kafka_resp_err_t takeover_send_cb(rd_kafka_t *rk, rd_kafka_message_t *m, void *arg)
{
    struct takeover *t = arg;
    (void)m;
    if (!atomic_load_explicit(&t->unchecked, memory_order_relaxed)) return RD_KAFKA_RESP_ERR_NO_ERROR;
    metadata_request(t, rk, METADATA_WAIT_MS);
    takeover_check(t, rk);
    return RD_KAFKA_RESP_ERR_NO_ERROR;
}

static rd_kafka_resp_err_t takeover_client_cb(rd_kafka_t *rk, const rd_kafka_conf_t *conf, void *arg,
                                              char *error, size_t error_n)
{
    (void)conf, (void)error, (void)error_n;
    rd_kafka_interceptor_add_on_send(rk, INTERCEPTOR, takeover_send_cb, arg);
    return rd_kafka_interceptor_add_on_response_received(rk, INTERCEPTOR, takeover_response_cb, arg);
}

/* The client destroys its configuration after its last thread has ended. */
static rd_kafka_resp_err_t takeover_free_cb(void *arg)
{
    struct takeover *t = arg;
    pthread_mutex_destroy(&t->mutex);
    free(t->first_id);
    free(t);
    return RD_KAFKA_RESP_ERR_NO_ERROR;
}

void rk_takeover_watch(rd_kafka_conf_t *conf)
{
    struct takeover *t = xcalloc(1, sizeof *t);
    pthread_mutex_init(&t->mutex, NULL);
    rd_kafka_conf_interceptor_add_on_conf_destroy(conf, INTERCEPTOR, takeover_free_cb, t);
    rd_kafka_conf_interceptor_add_on_new(conf, INTERCEPTOR, takeover_client_cb, t);
}
