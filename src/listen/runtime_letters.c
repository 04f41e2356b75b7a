/* Sends the dead letters of a runtime, and reports the outcome of each to its core. */
#include "listen/runtime_int.h"
#include "listen/own_letters.h"
#include "os/blocking.h"
#include "rk/close.h"
#include "rk/conf.h"

#define LETTERS_STOP_MS                                                                                      \
    10000 /* a stop waits so long for dead letters; their records are then redelivered                       \
           */

#define HEADER_FRAMING_BYTES 10
#define LETTER_EXTRA_BYTES 4096 /* for the batch's header, and the headers that a dead letter gets */

void runtime_letter_limit_explain(const struct moldau_record *r, const char *why_failed, struct strbuf *out)
{
    size_t bytes = r->key_n + r->value_n + strlen(why_failed) + LETTER_EXTRA_BYTES;
    for (size_t i = 0; i < r->headers_n; i++)
        bytes += strlen(r->headers[i].name) + r->headers[i].value_n + HEADER_FRAMING_BYTES;
    strbuf_printf(out, "it is too large even when compressed; raise the topic's max.message.bytes to %zu",
                  bytes);
}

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

static bool compressor_open(struct runtime *r)
{
    char error[512];
    if (r->compressor) return true;
    rd_kafka_conf_t *conf = rd_kafka_conf_dup(r->compressor_conf);
    if (rd_kafka_conf_set(conf, "compression.codec", RUNTIME_LETTER_CODEC, error, sizeof error) ==
        RD_KAFKA_CONF_OK)
        r->compressor = rk_client_new(RD_KAFKA_PRODUCER, conf, error, sizeof error);
    if (r->compressor) return true;
    rd_kafka_conf_destroy(conf);
    if (runtime_is_news(r, error)) runtime_say(r, "ERROR", "cannot compress a dead letter: %s", error);
    return false;
}

static rd_kafka_resp_err_t produce(struct runtime *r, struct task *t, const char *topic, int32_t partition)
{
    const struct moldau_record *m = &t->view;
    rd_kafka_headers_t *h = dead_headers(m, r->o.group, strbuf_cstr(&t->why));
    if (own_letters_need_topic_header(topic)) rd_kafka_header_add(h, OWN_LETTERS_TOPIC_HEADER, -1, topic, -1);
    if (t->stderr_line.n) rd_kafka_header_add(h, "moldau_dlt-stderr", -1, t->stderr_line.s, -1);
    rd_kafka_resp_err_t err =
        rd_kafka_producev(t->compressed ? r->compressor : r->producer, RD_KAFKA_V_TOPIC(topic),
                          RD_KAFKA_V_PARTITION(partition), RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY),
                          RD_KAFKA_V_KEY(m->key, m->key_n), RD_KAFKA_V_VALUE((void *)m->value, m->value_n),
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
    if (err && runtime_is_news(r, rd_kafka_err2str(err)))
        runtime_say(r, "ERROR", "the dead letter for %s cannot be sent: %s; retrying", strbuf_cstr(&topic),
                    rd_kafka_err2str(err));
    if (err) sent(r, t, false);
    strbuf_fini(&topic);
}

static void refusal_log(struct runtime *r, struct task *t, const rd_kafka_message_t *m)
{
    struct strbuf why = {0};
    if (m->err == RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE && t->compressed)
        runtime_letter_limit_explain(&t->view, strbuf_cstr(&t->why), &why);
    else strbuf_add_cstr(&why, rd_kafka_err2str(m->err));
    if (runtime_is_news(r, why.s))
        runtime_say(r, "ERROR", "a dead letter for %s was not accepted: %s; retrying",
                    rd_kafka_topic_name(m->rkt), why.s);
    strbuf_fini(&why);
}

void runtime_delivered_cb(rd_kafka_t *rk, const rd_kafka_message_t *m, void *opaque)
{
    struct runtime *r = opaque;
    struct task *t = m->_private;
    (void)rk;
    if (m->err == RD_KAFKA_RESP_ERR__UNKNOWN_PARTITION && m->partition != RD_KAFKA_PARTITION_UA &&
        produce(r, t, rd_kafka_topic_name(m->rkt), RD_KAFKA_PARTITION_UA) == 0)
        return;
    if (m->err == RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE && !t->compressed && compressor_open(r)) {
        t->compressed = true;
        if (produce(r, t, rd_kafka_topic_name(m->rkt), m->partition) == 0) return;
    }
    if (m->err) refusal_log(r, t, m);
    sent(r, t, m->err == 0);
}

void runtime_letters_poll(struct runtime *r)
{
    if (r->producer) rd_kafka_poll(r->producer, 0);
    if (r->compressor) rd_kafka_poll(r->compressor, 0);
}
