/* An HTTP request for each record: its value is the body, the rest stands in headers, the status is the
 * acknowledgement.
 *
 *   2xx                                                    -> done
 *   no connection, a status of an outage                   -> the record waits, and loses no attempt
 *   another 4xx but 408, 425, 429                          -> dead: no other attempt
 *   any other, no answer in time or in HTTP                -> tried again, in its place in the order, and not
 *                                                             before the time that Retry-After says */
#include "listeners/listen_int.h"
#include "aws/aws_lambda.h"
#include "base/backoff.h"
#include "base/text.h"
#include "connections/rk_tool.h"
#include "cli/tools.h"
#include "os/blocking.h"
#include "http/http.h"
#include "base/version.h"
#include "schema/jsondoc.h"

#include <stdio.h>
#include <stdlib.h>

#define ANSWER_BYTES 200           /* of the body, for the log */
#define ANSWER_BYTES_MAX (1 << 20) /* more of it is not read */
#define HEADERS_MAX 256            /* of a record */
#define PAUSE_S_MAX 86400          /* of Retry-After */
#define STATUS_MAX 599
/* These concern the login, the address or the server, not the request's content (RFC 9110). */
#define OUTAGE_STATUSES "301,302,303,307,308,401,403,404,405,407,429,502,503,504"

struct request {
    struct http_request http;
    struct post *post;
    struct task *task; /* NULL: free */
    int64_t held_ms;   /* the record waits: the task is returned then. 0: it is under way */
    char answer[ANSWER_BYTES];
    size_t answer_n;
};
struct post {
    struct listener *l;
    struct http_client *client;
    struct request *requests;
    bool waits_on[STATUS_MAX + 1];
    /* When it may be logged again that there is no connection. */
    int64_t tell_ms;
};

/* An answer's body: its beginning may say why. */
static bool answer_keep(struct http_request *http, struct slice piece)
{
    struct request *q = CONTAINER_OF(http, struct request, http);
    size_t keep = min_size(piece.n, sizeof q->answer - q->answer_n);
    memcpy(q->answer + q->answer_n, piece.p, keep);
    q->answer_n += keep;
    return true;
}

/* ---- a record as a request ---- */
static const char *content_type(const struct moldau_record *m)
{
    if (!m->value) return "application/octet-stream";
    return jsondoc_is_valid(slice_of(m->value, m->value_n)) ? "application/json"
           : listen_is_utf8(m->value, m->value_n)           ? "text/plain; charset=utf-8"
                                                            : "application/octet-stream";
}

/* What a header cannot hold comes as %XX, and so does the percent sign. */
static void add_escaped(struct strbuf *b, const uint8_t *p, size_t n, bool name)
{
    for (size_t i = 0; i < n; i++) {
        uint8_t c = p[i];
        bool alnum = (c >= '0' && c <= '9') || ((c | 32) >= 'a' && (c | 32) <= 'z');
        bool plain = name ? alnum || (c && strchr("!#$&'*+-.^_`|~", c))
                          : c != '%' && ((c > ' ' && c < 127) || (c == ' ' && i && i + 1 < n));
        if (plain) strbuf_add_char(b, (char)c);
        else strbuf_printf(b, "%%%02X", c);
    }
}

static void add_header(struct request *q, const char *prefix, const char *of_record, const void *value,
                       size_t n)
{
    struct strbuf name = {0}, escaped = {0};
    strbuf_add_cstr(&name, prefix);
    if (of_record) add_escaped(&name, (const uint8_t *)of_record, strlen(of_record), true);
    add_escaped(&escaped, value, n, false);
    http_header_add(&q->http, name.s, strbuf_slice(&escaped));
    strbuf_fini(&name);
    strbuf_fini(&escaped);
}

static void add_int(struct request *q, const char *name, int64_t v)
{
    char text[24];
    int n = snprintf(text, sizeof text, "%lld", (long long)v);
    add_header(q, name, NULL, text, (size_t)n);
}

static void add_record_headers(struct request *q, const struct moldau_record *m)
{
    for (size_t i = 0; i < m->headers_n; i++) {
        const struct moldau_header *h = &m->headers[i];
        add_header(q, "X-Moldau-Header-", h->name, h->value, h->value ? h->value_n : 0);
    }
}

static void add_headers(struct request *q, const struct task *t)
{
    const struct moldau_record shown = listen_shown(t), *m = &shown;
    const char *topic = m->topic, *type = content_type(m);
    strbuf_reset(&q->http.headers);
    http_header_add(&q->http, "User-Agent", slice_cstr(version_listen_agent));
    add_header(q, "Content-Type", NULL, type, strlen(type));
    add_header(q, "X-Moldau-Topic", NULL, topic, strlen(topic));
    add_int(q, "X-Moldau-Partition", m->partition);
    add_int(q, "X-Moldau-Offset", m->offset);
    if (m->key) add_header(q, "X-Moldau-Key", NULL, m->key, m->key_n);
    if (!m->value) add_header(q, "X-Moldau-Tombstone", NULL, "1", 1);
    add_int(q, "X-Moldau-Timestamp", m->timestamp_ms);
    add_int(q, "X-Moldau-Attempt", t->attempt);
    add_record_headers(q, m);
    const struct listen_trace trace = listen_trace_of(m);
    if (trace.parent.n) http_header_add(&q->http, "traceparent", trace.parent);
    if (trace.state.n) http_header_add(&q->http, "tracestate", trace.state);
}

static void begin(void *state, struct task *t)
{
    struct post *p = state;
    struct request *q = p->requests;
    if (t->view.headers_n > HEADERS_MAX) {
        task_done(t, LISTEN_DEAD, "it has too many headers for an HTTP request");
        return;
    }
    while (q < p->requests + p->l->workers_n && q->task) q++;
    ASSERT(q < p->requests + p->l->workers_n); /* the core begins no more than there are places */
    q->task = t;
    q->answer_n = 0;
    add_headers(q, t);
    const struct moldau_record shown = listen_shown(t);
    q->http.body = shown.value ? slice_of(shown.value, shown.value_n) : slice_cstr("");
    http_send(p->client, &q->http);
}

/* ---- its end ---- */
/* The first line of the answer's body, if it has one that can be shown. */
static void add_answer(const struct request *q, struct strbuf *why)
{
    size_t n = 0;
    while (n < q->answer_n && (uint8_t)q->answer[n] >= ' ' && q->answer[n] != 127) n++;
    while (n && !listen_is_utf8(q->answer, n)) n--;
    if (n) strbuf_printf(why, ": %.*s", (int)n, q->answer);
}

int64_t listen_outage_ms(int64_t *tell_ms, int64_t retry_after_s, const char *why)
{
    int64_t now = os_now_mono_ms();
    if (now >= *tell_ms) {
        *tell_ms = now + LISTEN_TELL_MS;
        rk_say("ERROR", "%s; retrying %s while records wait", why,
               retry_after_s > 1 ? "as Retry-After asks" : "every second");
    }
    return now + max_i64(LISTEN_START_PAUSE_MS, 1000 * min_i64(retry_after_s, PAUSE_S_MAX));
}

/* For a failure that the record is not to blame for. */
static void request_hold(struct post *p, struct request *q, struct task *t, const char *why)
{
    q->task = t;
    q->held_ms = listen_outage_ms(&p->tell_ms, q->http.retry_after_s, why);
}

static void requests_release(struct post *p)
{
    int64_t now = os_now_mono_ms();
    for (struct request *q = p->requests; q < p->requests + p->l->workers_n; q++) {
        struct task *t = q->task;
        if (!q->held_ms || (now < q->held_ms && !p->l->stopping)) continue;
        q->held_ms = 0;
        q->task = NULL;
        task_done(t, LISTEN_AGAIN, NULL);
    }
}

static void finish(struct http_request *http)
{
    struct request *q = CONTAINER_OF(http, struct request, http);
    struct task *t = q->task;
    struct strbuf why = {0};
    int status = t->status = http->status;
    q->task = NULL;
    bool answered = http->result == HTTP_ANSWERED || http->result == HTTP_TOO_LARGE;
    if (answered && status >= 200 && status < 300) task_done(t, LISTEN_OK, NULL);
    else if (answered) {
        strbuf_printf(&why, "the handler returned %d", status);
        add_answer(q, &why);
        bool proxy_wants_login = status == 407 && http_proxy_variable(http);
        if (proxy_wants_login || (status <= STATUS_MAX && q->post->waits_on[status]))
            request_hold(q->post, q, t, why.s);
        else {
            if (http->retry_after_s > 0) t->pause_ms = 1000 * min_i64(http->retry_after_s, PAUSE_S_MAX);
            task_done(t, backoff_status_is_final(status) ? LISTEN_DEAD : LISTEN_RETRY, why.s);
        }
    } else {
        if (http->result == HTTP_TIMED_OUT) strbuf_add_cstr(&why, "the handler timed out");
        else strbuf_printf(&why, "no response from the handler: %s", http->why);
        /* libcurl reconnects if a kept connection breaks, which this very record may have caused. */
        if (!http->sent) request_hold(q->post, q, t, why.s);
        else task_done(t, LISTEN_RETRY, why.s);
    }
    strbuf_fini(&why);
}

/* ---- the listener's side ---- */
static int fds(void *state, struct pollfd *v)
{
    const struct post *p = state;
    v[0] = (struct pollfd){.fd = http_client_fd(p->client), .events = POLLIN};
    return 1;
}

static void ready(void *state, const struct pollfd *v)
{
    struct post *p = state;
    if (v[0].revents || http_client_due_ms(p->client) <= os_now_mono_ms()) http_client_run(p->client);
    requests_release(p);
}

static int64_t due_ms(const void *state)
{
    const struct post *p = state;
    int64_t due = http_client_due_ms(p->client);
    for (int i = 0; i < p->l->workers_n; i++)
        if (p->requests[i].held_ms) due = min_i64(due, p->requests[i].held_ms);
    return due;
}

static void kill_all(void *state)
{
    (void)state; /* the end of the process ends its connections */
}

static void statuses_parse(const char *list, bool chosen[STATUS_MAX + 1])
{
    for (const char *at = list; at;) {
        const char *end = at;
        int64_t status = text_take_i64(&end, 0);
        if (status < 300 || status > STATUS_MAX || (*end && *end != ','))
            tool_usage_error("--wait-on-status takes comma-separated statuses from 300 to %d, not '%s'",
                             STATUS_MAX, list);
        chosen[status] = true;
        at = *end ? end + 1 : NULL;
    }
}

void listen_post_check(const struct listener *l)
{
    if (aws_lambda_is_invoke(l->url))
        tool_usage_error("--post cannot call a Lambda function, which answers 200 even if it fails; use "
                         "--lambda with this URL");
    statuses_parse(l->wait_on_status, (bool[STATUS_MAX + 1]){0});
}

static void *open_post(struct listener *l)
{
    struct post *p = xcalloc(1, sizeof *p);
    struct strbuf why = {0};
    if (http_client_new(NULL, &p->client, &why)) tool_usage_error("--post: %s", why.s);
    p->l = l;
    statuses_parse(l->wait_on_status ? l->wait_on_status : OUTAGE_STATUSES, p->waits_on);
    p->requests = xcalloc((size_t)l->workers_n, sizeof *p->requests);
    for (int i = 0; i < l->workers_n; i++) {
        p->requests[i].post = p;
        p->requests[i].http =
            (struct http_request){.url = l->url,
                                  .timeout_ms = l->timeout_ms < 0 ? 0 : max_i64(l->timeout_ms, 1),
                                  .write = answer_keep,
                                  .response_bytes_max = ANSWER_BYTES_MAX,
                                  .done = finish};
    }
    return p;
}

static void close_post(void *state)
{
    struct post *p = state;
    http_client_free(p->client);
    for (int i = 0; i < p->l->workers_n; i++) http_request_fini(&p->requests[i].http);
    free(p->requests);
    free(p);
}

const struct handlers listen_post = {open_post, begin, fds, ready, due_ms, kill_all, close_post};
