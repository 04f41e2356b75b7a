/* librdkafka reconnects without asking for metadata, so it would not see the new cluster's ID for minutes.
 * The first record after a new connection therefore waits for metadata. Records that are queued already
 * cannot be held back, so their delivery reports wait for it. Only threads that produce or poll ever wait. */
#include "rk/takeover.h"
#include "base/base.h"
#include "base/list.h"
#include "os/blocking.h"
#include "rk/trouble.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

#define INTERCEPTOR "takeover"
#define METADATA_WAIT_MS 1000
#define REPORT_WAIT_MS 30000
#define RETRY_MS 50
#define FATAL_PREFIX "test_fatal_error: "

enum { KEY_PRODUCE = 0, KEY_API_VERSIONS = 18, KEY_INIT_PRODUCER_ID = 22 };

struct takeover {
    struct list in_watched;
    rd_kafka_t *rk;
    void (*delivered_cb)(rd_kafka_t *rk, const rd_kafka_message_t *m, void *opaque);
    void (*error_cb)(rd_kafka_t *rk, int err, const char *reason, void *opaque);
    pthread_mutex_t mutex; /* for first_id */
    char *first_id;
    atomic_bool has_begun; /* it has got a producer ID, or has produced */
    atomic_bool failed;
    /* Connections opened since it has begun: all, those before a record last waited, and those before the
     * last metadata request that was answered. */
    _Atomic int64_t opened, awaited, compared;
};

/* A callback's opaque pointer is the caller's, so callbacks find their state by the client. */
static struct list watched = {&watched, &watched};
static pthread_mutex_t watched_mutex = PTHREAD_MUTEX_INITIALIZER;

static struct takeover *takeover_find(const rd_kafka_t *rk)
{
    pthread_mutex_lock(&watched_mutex);
    struct list *l = watched.next;
    while (CONTAINER_OF(l, struct takeover, in_watched)->rk != rk) l = l->next;
    pthread_mutex_unlock(&watched_mutex);
    return CONTAINER_OF(l, struct takeover, in_watched);
}

/* librdkafka has no other call that raises a fatal error. It raises only the first. */
static void takeover_fail(struct takeover *t, const char *why)
{
    atomic_store(&t->failed, true);
    rd_kafka_test_fatal_error(t->rk, RD_KAFKA_RESP_ERR__INCONSISTENT, why);
}

static void takeover_check(struct takeover *t)
{
    pthread_mutex_lock(&t->mutex);
    bool changed = rk_cluster_has_changed(t->rk, &t->first_id);
    pthread_mutex_unlock(&t->mutex);
    if (changed)
        takeover_fail(t, "another cluster has taken over the address; the last records may have been written "
                         "there, or nowhere");
}

/* Returns false if no broker has answered in time. */
static bool takeover_compare(struct takeover *t, int wait_ms)
{
    const struct rd_kafka_metadata *m;
    int64_t opened = atomic_load(&t->opened);
    if (atomic_load(&t->compared) == opened || atomic_load(&t->failed)) return true;
    if (rd_kafka_metadata(t->rk, 0, NULL, &m, wait_ms) != RD_KAFKA_RESP_ERR_NO_ERROR) return false;
    rd_kafka_metadata_destroy(m);
    takeover_check(t);
    atomic_store(&t->compared, opened);
    return true;
}

static void takeover_await(struct takeover *t)
{
    int64_t left_ms = REPORT_WAIT_MS, deadline_ms = os_now_mono_ms() + left_ms;
    while (left_ms > 0 && !takeover_compare(t, (int)left_ms)) {
        os_sleep_ms(RETRY_MS);
        left_ms = deadline_ms - os_now_mono_ms();
    }
    if (left_ms <= 0)
        takeover_fail(t,
                      "no broker has told its cluster ID since the producer reconnected, so the last records "
                      "may have gone to another cluster");
}

/* The report is changed in place, since librdkafka finds a record's other fields by its address. */
static void takeover_delivered_cb(rd_kafka_t *rk, const rd_kafka_message_t *m, void *opaque)
{
    struct takeover *t = takeover_find(rk);
    if (!m->err && atomic_load(&t->compared) != atomic_load(&t->opened)) takeover_await(t);
    if (!m->err && atomic_load(&t->failed))
        ((rd_kafka_message_t *)(uintptr_t)m)->err = RD_KAFKA_RESP_ERR__FATAL;
    t->delivered_cb(rk, m, opaque);
}

static const char *reason_trim(const char *reason)
{
    const char *prefix = strstr(reason, FATAL_PREFIX);
    return prefix ? prefix + strlen(FATAL_PREFIX) : reason;
}

static void takeover_error_cb(rd_kafka_t *rk, int err, const char *reason, void *opaque)
{
    takeover_find(rk)->error_cb(rk, err, reason_trim(reason), opaque);
}

static void takeover_log_cb(const rd_kafka_t *rk, int level, const char *facility, const char *text)
{
    rd_kafka_log_print(rk, level, facility, reason_trim(text));
}

rd_kafka_resp_err_t rk_fatal_error(rd_kafka_t *rk, char *why, size_t why_n)
{
    char text[512];
    rd_kafka_resp_err_t err = rd_kafka_fatal_error(rk, text, sizeof text);
    if (err) snprintf(why, why_n, "%s", reason_trim(text));
    return err;
}

static rd_kafka_resp_err_t takeover_response_cb(rd_kafka_t *rk, int fd, const char *broker, int32_t broker_id,
                                                int16_t key, int16_t version, int32_t correlation,
                                                size_t bytes, int64_t rtt_us, rd_kafka_resp_err_t err,
                                                void *arg)
{
    struct takeover *t = arg;
    (void)rk, (void)fd, (void)broker, (void)broker_id, (void)version, (void)correlation, (void)bytes,
        (void)rtt_us;
    if (err) return RD_KAFKA_RESP_ERR_NO_ERROR;
    if (key == KEY_API_VERSIONS && atomic_load(&t->has_begun)) atomic_fetch_add(&t->opened, 1);
    if (key == KEY_PRODUCE || key == KEY_INIT_PRODUCER_ID) atomic_store(&t->has_begun, true);
    takeover_check(t);
    return RD_KAFKA_RESP_ERR_NO_ERROR;
}

static rd_kafka_resp_err_t takeover_send_cb(rd_kafka_t *rk, rd_kafka_message_t *m, void *arg)
{
    struct takeover *t = arg;
    int64_t opened = atomic_load(&t->opened);
    (void)rk, (void)m;
    if (atomic_load(&t->awaited) == opened) return RD_KAFKA_RESP_ERR_NO_ERROR;
    atomic_store(&t->awaited, opened);
    takeover_compare(t, METADATA_WAIT_MS);
    return RD_KAFKA_RESP_ERR_NO_ERROR;
}

static rd_kafka_resp_err_t takeover_client_cb(rd_kafka_t *rk, const rd_kafka_conf_t *conf, void *arg,
                                              char *error, size_t error_n)
{
    struct takeover *t = arg;
    (void)conf, (void)error, (void)error_n;
    t->rk = rk;
    pthread_mutex_lock(&watched_mutex);
    list_push_back(watched.next, &t->in_watched); /* first, since a client that failed to start may be left */
    pthread_mutex_unlock(&watched_mutex);
    rd_kafka_interceptor_add_on_send(rk, INTERCEPTOR, takeover_send_cb, arg);
    return rd_kafka_interceptor_add_on_response_received(rk, INTERCEPTOR, takeover_response_cb, arg);
}

/* The client destroys its configuration after its last thread has ended. */
static rd_kafka_resp_err_t takeover_free_cb(void *arg)
{
    struct takeover *t = arg;
    pthread_mutex_lock(&watched_mutex);
    if (t->rk) list_remove(&t->in_watched);
    pthread_mutex_unlock(&watched_mutex);
    pthread_mutex_destroy(&t->mutex);
    free(t->first_id);
    free(t);
    return RD_KAFKA_RESP_ERR_NO_ERROR;
}

/* librdkafka gives a callback back only as text. `out` points to a pointer to a function. */
static bool callback_get(const rd_kafka_conf_t *conf, const char *name, void *out)
{
    char text[32];
    size_t n = sizeof text;
    void *address = NULL;
    if (rd_kafka_conf_get(conf, name, text, &n) != RD_KAFKA_CONF_OK || sscanf(text, "%p", &address) != 1)
        return false;
    memcpy(out, &address, sizeof address);
    return address != NULL;
}

void rk_takeover_watch(rd_kafka_conf_t *conf)
{
    struct takeover *t = xcalloc(1, sizeof *t);
    pthread_mutex_init(&t->mutex, NULL);
    if (callback_get(conf, "dr_msg_cb", &t->delivered_cb))
        rd_kafka_conf_set_dr_msg_cb(conf, takeover_delivered_cb);
    if (callback_get(conf, "error_cb", &t->error_cb)) rd_kafka_conf_set_error_cb(conf, takeover_error_cb);
    void (*log_cb)(const rd_kafka_t *rk, int level, const char *facility, const char *text);
    if (callback_get(conf, "log_cb", &log_cb) && log_cb == rd_kafka_log_print)
        rd_kafka_conf_set_log_cb(conf, takeover_log_cb);
    rd_kafka_conf_interceptor_add_on_conf_destroy(conf, INTERCEPTOR, takeover_free_cb, t);
    rd_kafka_conf_interceptor_add_on_new(conf, INTERCEPTOR, takeover_client_cb, t);
}
