/* FileStreamSource: read a chunk, send its complete lines, wait for the broker, save the position. */
#include "connect/connect_int.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <unistd.h>

#define CHUNK_BYTES (1 << 20)
#define LINE_MB_MAX 64
#define STOP_WAIT_MS 5000

struct source {
    struct connector *c;
    const char *topic;
    int fd;
    int64_t position; /* of the first byte of unsent */
    struct strbuf unsent, value;
};

static bool source_open(struct source *s)
{
    struct connector *c = s->c;
    for (bool warned = false; (s->fd = os_open(NULL, c->file, OS_READ)) == ERR_NOENT; warned = true) {
        if (*c->stopping) return false;
        if (!warned) rk_say("WARN", "[%s] Waiting for %s to be created", c->name, c->file);
        os_sleep_ms(CONNECT_POLL_MS);
    }
    if (s->fd < 0) connector_fail(c, "Cannot open %s: %s", c->file, os_why());
    s->position = connect_offsets_get(c);
    return s->fd >= 0;
}

/* The number of bytes read, 0 if there are none yet, or a negative number. */
static ssize_t source_read(struct source *s, char *chunk)
{
    if (!s->c->file) {
        if (poll(&(struct pollfd){.fd = 0, .events = POLLIN}, 1, 0) <= 0) return 0;
        ssize_t n = read(0, chunk, CHUNK_BYTES);
        return n < 0 && (errno == EINTR || errno == EAGAIN) ? 0 : n;
    }
    struct os_stat st;
    if (os_fstat(NULL, s->fd, &st)) return ERR_IO;
    if (st.size - (int64_t)s->unsent.n < s->position) {
        rk_say("WARN", "[%s] %s was truncated; reading it from the beginning", s->c->name, s->c->file);
        strbuf_reset(&s->unsent);
        s->position = 0;
        connect_offsets_set(s->c, 0);
    }
    return os_pread(NULL, s->fd, chunk, CHUNK_BYTES, s->position + (int64_t)s->unsent.n);
}

/* Whether the broker has acknowledged everything. */
static bool source_flush(struct source *s)
{
    for (int waited_ms = 0; rd_kafka_flush(s->c->rk, CONNECT_POLL_MS);) {
        if (*s->c->stopping) waited_ms += CONNECT_POLL_MS;
        if (waited_ms > STOP_WAIT_MS) return false;
    }
    return !s->c->failed;
}

static rd_kafka_resp_err_t source_produce(struct source *s)
{
    return rd_kafka_producev(s->c->rk, RD_KAFKA_V_TOPIC(s->topic), RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY),
                             RD_KAFKA_V_VALUE(s->value.s ? s->value.s : (char[]){""}, s->value.n),
                             RD_KAFKA_V_END);
}

static bool source_send(struct source *s, struct slice line)
{
    bool schema = s->c->converter == CONVERT_JSON_SCHEMA;
    strbuf_reset(&s->value);
    if (schema)
        strbuf_add_cstr(&s->value, "{\"schema\":{\"type\":\"string\",\"optional\":false},\"payload\":");
    if (s->c->converter == CONVERT_STRING) strbuf_add_slice(&s->value, line);
    else strbuf_add_json(&s->value, line);
    if (schema) strbuf_add_char(&s->value, '}');
    rd_kafka_resp_err_t err = source_produce(s);
    if (err == RD_KAFKA_RESP_ERR__QUEUE_FULL) {
        if (!source_flush(s)) return false;
        err = source_produce(s);
    }
    if (err)
        connector_fail(s->c, "Cannot send a line of %zu bytes to %s: %s", line.n, s->topic,
                       rd_kafka_err2str(err));
    return !err;
}

/* A line ends with LF, CR LF or CR. A final CR waits for the next byte, which may be LF. */
static void source_send_lines(struct source *s)
{
    char *p = s->unsent.s;
    size_t n = s->unsent.n, start = 0;
    for (size_t i = 0; i < n; i++) {
        if (p[i] != '\n' && (p[i] != '\r' || i + 1 == n)) continue;
        if (!source_send(s, slice_of(p + start, i - start))) return;
        if (p[i] == '\r' && p[i + 1] == '\n') i++;
        start = i + 1;
    }
    if (!start && n > LINE_MB_MAX << 20) connector_fail(s->c, "A line is longer than %d MB", LINE_MB_MAX);
    if (!start || !source_flush(s)) return;
    memmove(p, p + start, n - start + 1);
    s->unsent.n -= start;
    s->position += (int64_t)start;
    if (s->c->file) connect_offsets_set(s->c, s->position);
}

void file_source_run(void *arg)
{
    struct connector *c = arg;
    struct source s = {.c = c, .topic = properties_get(&c->settings, "topic")};
    if (c->file && !source_open(&s)) return;
    char *chunk = xmalloc(CHUNK_BYTES);
    while (!*c->stopping) {
        ssize_t n = source_read(&s, chunk);
        if (n < 0) connector_fail(c, "Cannot read %s: %s", c->file ? c->file : "standard input", os_why());
        else if (n == 0) rd_kafka_poll(c->rk, CONNECT_POLL_MS);
        else {
            strbuf_add(&s.unsent, chunk, (size_t)n);
            source_send_lines(&s);
        }
    }
    free(chunk);
    strbuf_fini(&s.unsent);
    strbuf_fini(&s.value);
    if (c->file) os_close(NULL, s.fd);
}
