/* Sends the dead letters of a runtime, and reports the outcome of each to its core. */
#include "listen/runtime_int.h"
#include "listen/own_letters.h"
#include "os/blocking.h"
#include "rk/conf.h"

#define LETTERS_STOP_MS                                                                                      \
    10000 /* a stop waits so long for dead letters; their records are then redelivered                       \
           */

static void header_int(rd_kafka_headers_t *h, const char *name, uint64_t v, size_t n)
{
    uint8_t b[8];
    store_be64(b, v);
    rd_kafka_header_add(h, name, -1, b + 8 - n, (ssize_t)n);
}

/* Spring's names; numbers as Java's ByteBuffer writes them. */
static rd_kafka_headers_t *dead_headers(const struct moldau_record *m, const char *group, const char *why)
{
    rd_kafka_headers_t *h = m->headers_n ? message_headers_of(m) : rd_kafka_headers_new(12);
    rd_kafka_header_add(h, "kafka_dlt-original-topic", -1, m->topic, -1);
    header_int(h, "kafka_dlt-original-partition", (uint32_t)m->partition, 4);
    header_int(h, "kafka_dlt-original-offset", (uint64_t)m->offset, 8);
    header_int(h, "kafka_dlt-original-timestamp", (uint64_t)m->timestamp_ms, 8);
    rd_kafka_header_add(h, "kafka_dlt-original-timestamp-type", -1,
                        m->timestamp_type == MOLDAU_TIMESTAMP_LOG_APPEND ? "LogAppendTime" : "CreateTime",
                        -1);
    rd_kafka_header_add(h, OWN_LETTERS_GROUP_HEADER, -1, group, -1);
    rd_kafka_header_add(h, "kafka_dlt-exception-fqcn", -1, "moldau.listen.HandlerFailed", -1);
    rd_kafka_header_add(h, "kafka_dlt-exception-message", -1, why, -1);
    return h;
}

rd_kafka_headers_t *runtime_dead_headers(const rd_kafka_message_t *m, const char *group, const char *why)
{
    struct task t = {.message = m};
    task_view(&t);
    rd_kafka_headers_t *h = dead_headers(&t.view, group, why);
    message_headers_fini(&t.headers);
    return h;
}

static void sent(struct runtime *r, struct task *t, bool ok)
{
    struct listen_event ev = {.type = LISTEN_SENT, .record = t->record, .ok = ok};
    if (ok) t->fate = TASK_GIVEN_UP;
    if (t->record) runtime_core_step(r, &ev);
}

static rd_kafka_resp_err_t produce(struct runtime *r, struct task *t, const char *topic, int32_t partition)
{
    const struct moldau_record *m = &t->view;
    if (!t->too_large && (int64_t)m->value_n > rk_queue_bytes(r->producer))
        return RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE;
    rd_kafka_headers_t *h = dead_headers(m, r->o.group, strbuf_cstr(&t->why));
    if (own_letters_need_topic_header(topic)) rd_kafka_header_add(h, OWN_LETTERS_TOPIC_HEADER, -1, topic, -1);
    if (t->stderr_line.n) rd_kafka_header_add(h, "moldau_dlt-stderr", -1, t->stderr_line.s, -1);
    if (t->too_large) header_int(h, RUNTIME_TOO_LARGE_HEADER, m->value_n, 8);
    rd_kafka_resp_err_t err = rd_kafka_producev(
        r->producer, RD_KAFKA_V_TOPIC(topic), RD_KAFKA_V_PARTITION(partition),
        RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY), RD_KAFKA_V_KEY(m->key, m->key_n),
        RD_KAFKA_V_VALUE(t->too_large ? NULL : (void *)m->value, t->too_large ? 0 : m->value_n),
        RD_KAFKA_V_HEADERS(h), RD_KAFKA_V_OPAQUE(t), RD_KAFKA_V_END);
    if (err) rd_kafka_headers_destroy(h);
    return err;
}

/* To the same partition where the topic has it, as Spring does. */
void runtime_send_dead_letter(struct runtime *r, struct task *t)
{
    struct strbuf topic;
    strbuf_init(&topic);
    task_view(t);
    r->letters_due_ms = os_now_mono_ms() + LETTERS_STOP_MS;
    if (r->o.dead_topic) strbuf_add_cstr(&topic, r->o.dead_topic);
    else strbuf_printf(&topic, "%s%s", t->view.topic, r->o.dead_suffix);
    rd_kafka_resp_err_t err = produce(r, t, strbuf_cstr(&topic), t->view.partition);
    if (err == RD_KAFKA_RESP_ERR__UNKNOWN_PARTITION)
        err = produce(r, t, strbuf_cstr(&topic), RD_KAFKA_PARTITION_UA);
    if (err == RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE && !t->too_large) {
        t->too_large = true; /* where it lies is said; it can be read there */
        err = produce(r, t, strbuf_cstr(&topic), RD_KAFKA_PARTITION_UA);
    }
    if (err && runtime_is_news(r, rd_kafka_err2str(err)))
        runtime_say(r, "ERROR", "the dead letter for %s cannot be sent: %s; retrying", strbuf_cstr(&topic),
                    rd_kafka_err2str(err));
    if (err) sent(r, t, false);
    strbuf_fini(&topic);
}

void runtime_delivered_cb(rd_kafka_t *rk, const rd_kafka_message_t *m, void *opaque)
{
    struct runtime *r = opaque;
    (void)rk;
    if (m->err == RD_KAFKA_RESP_ERR__UNKNOWN_PARTITION && m->partition != RD_KAFKA_PARTITION_UA &&
        produce(r, m->_private, rd_kafka_topic_name(m->rkt), RD_KAFKA_PARTITION_UA) == 0)
        return;
    if (m->err == RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE && !((struct task *)m->_private)->too_large) {
        ((struct task *)m->_private)->too_large = true;
        if (produce(r, m->_private, rd_kafka_topic_name(m->rkt), m->partition) == 0) return;
    }
    if (m->err && runtime_is_news(r, rd_kafka_err2str(m->err)))
        runtime_say(r, "ERROR", "a dead letter for %s was not accepted: %s; retrying",
                    rd_kafka_topic_name(m->rkt), rd_kafka_err2str(m->err));
    sent(r, m->_private, m->err == 0);
}
