/* The HTTP client's transport, on libcurl's multi interface.
 *
 *   http_send -> libcurl --socket_cb, timer_cb--> http_client_run -> transfer_end -> done
 *
 * libcurl's sockets are collected in one epoll descriptor, so that any loop needs to watch only that. Inside
 * libcurl's callbacks nothing else happens, because libcurl must not be entered again from there.
 *
 * Even that interface blocks in two places: at the end of a mail, and, before libcurl 7.87, when a request
 * times out during its name lookup. Such requests get a thread and a connection of their own:
 *
 *   http_send -> transfer_perform --wake_fd--> http_client_run -> transfer_end -> done */
#include "http/http.h"
#include "base/text.h"
#include "base/url.h"
#include "libs/curl.h"
#include "os/blocking.h"
#include "os/lookup.h"
#include "base/version.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <sys/epoll.h>
#include <unistd.h>

#define RESPONSE_BYTES_MAX ((size_t)1 << 20)
#define CONNECTIONS_KEPT 4096L
#define BUNDLE_BYTES_MAX ((size_t)16 << 20)
#define EVENTS_MAX 64
#define LOOKUP_MS 30000 /* after which glibc has given up on three name servers */
#define INTERRUPT_POLL_MS 100
#define BULK_BUFFER_BYTES (256L << 10) /* libcurl's default costs a system call for each 16 KiB */
/* By number, because libcurl's header has either not introduced or already deprecated them. */
#define OPTION_PROTOCOLS ((CURLoption)181)
#define OPTION_REDIR_PROTOCOLS ((CURLoption)182)
#define OPTION_PREREQFUNCTION ((CURLoption)20312)
#define OPTION_PREREQDATA ((CURLoption)10313)
#define OPTION_QUICK_EXIT ((CURLoption)322)

struct http_client {
    struct curl curl;
    CURLM *multi;
    struct shard *shard; /* NULL: the caller drives it */
    struct os_sock poll; /* the epoll descriptor */
    int wake_fd;         /* set when a transfer's thread has finished; -1 before the first thread */
    struct timer timer;
    int64_t due_ms;      /* libcurl's timer */
    struct list running; /* struct http_transfer */
    struct list refused; /* those that libcurl did not take; the next run ends them */
};

struct http_transfer {
    struct list link;
    struct http_client *client;
    struct http_request *request;
    CURL *easy;
    struct curl_slist *headers, *recipients;
    size_t read_bytes, received_bytes;
    bool too_large;
    bool may_block;
    bool extended; /* see transfer_extend */
    bool reports_connection, connected; /* see connected_cb */
    struct strbuf bundle;               /* the system's certificates with the extra ones */
    char error[CURL_ERROR_SIZE];
    /* Until the thread sets `finished`, others may only set `cancelled`. */
    struct os_thread *thread; /* NULL: the multi interface runs it */
    atomic_bool cancelled, finished;
    CURLcode code;
};

#define SET(t, option, value) (t)->client->curl.easy_setopt((t)->easy, option, value)

/* ---- libcurl's callbacks ---- */
static int socket_cb(CURL *easy, curl_socket_t fd, int what, void *arg, void *of_socket)
{
    const struct http_client *c = arg;
    struct epoll_event e = {.events =
                                (what & CURL_POLL_IN ? EPOLLIN : 0u) | (what & CURL_POLL_OUT ? EPOLLOUT : 0u),
                            .data.fd = fd};
    (void)easy, (void)of_socket;
    if (what == CURL_POLL_REMOVE) epoll_ctl(c->poll.fd, EPOLL_CTL_DEL, fd, NULL);
    else if (epoll_ctl(c->poll.fd, EPOLL_CTL_MOD, fd, &e) && epoll_ctl(c->poll.fd, EPOLL_CTL_ADD, fd, &e))
        return -1;
    return 0;
}

static int timer_cb(CURLM *multi, long ms, void *arg)
{
    struct http_client *c = arg;
    (void)multi;
    c->due_ms = ms < 0 ? INT64_MAX : os_now_mono_ms() + ms;
    return 0;
}

static size_t write_cb(char *p, size_t size, size_t n, void *arg)
{
    struct http_transfer *t = arg;
    struct http_request *q = t->request;
    size_t most = q->response_bytes_max ? q->response_bytes_max : q->write ? SIZE_MAX : RESPONSE_BYTES_MAX;
    n *= size;
    t->too_large = n > most - t->received_bytes || (q->write && !q->write(q, slice_of(p, n)));
    if (t->too_large) return 0;
    if (!q->write) strbuf_add(&q->response, p, n);
    t->received_bytes += n;
    return n;
}

static size_t header_cb(char *p, size_t size, size_t n, void *arg)
{
    struct http_request *q = ((struct http_transfer *)arg)->request;
    struct slice value = slice_of(p, size * n), name = text_take_until(&value, ':');
    if (name.n == strlen(q->wanted_header) && strncasecmp(p, q->wanted_header, name.n) == 0) {
        while (value.n && value.p[0] == ' ') value = slice_of(value.p + 1, value.n - 1);
        snprintf(q->header_value, sizeof q->header_value, "%.*s", (int)value.n, (const char *)value.p);
        q->header_value[strcspn(q->header_value, " \r\n")] = 0;
    }
    return size * n;
}

static size_t read_cb(char *to, size_t size, size_t n, void *arg)
{
    struct http_transfer *t = arg;
    struct http_request *q = t->request;
    n = min_size(size * n, (q->read ? (size_t)q->upload_bytes : q->body.n) - t->read_bytes);
    if (n == 0) return 0;
    if (!q->read) memcpy(to, q->body.p + t->read_bytes, n);
    else if ((n = q->read(q, to, n)) == 0) return CURL_READFUNC_ABORT;
    t->read_bytes += n;
    return n;
}

/* Called, since libcurl 7.80, when the connection, a proxy's tunnel and TLS are all set up. */
static int connected_cb(void *arg, const char *peer, const char *local, int peer_port, int local_port)
{
    (void)peer, (void)local, (void)peer_port, (void)local_port;
    ((struct http_transfer *)arg)->connected = true;
    return 0;
}

/* Called at least once a second, also while libcurl blocks for a mail server. */
static int progress_cb(void *arg, curl_off_t down_total, curl_off_t down, curl_off_t up_total, curl_off_t up)
{
    (void)down_total, (void)down, (void)up_total, (void)up;
    return atomic_load(&((struct http_transfer *)arg)->cancelled);
}

/* ---- a request as libcurl's options ---- */
static struct curl_slist *lines_add(const struct curl *curl, struct curl_slist *list, struct slice lines)
{
    while (lines.n) {
        struct slice line = text_take_until(&lines, '\n');
        char *text = xstrndup(line.p, line.n);
        list = curl->slist_append(list, text);
        ASSERT(list);
        free(text);
    }
    return list;
}

static void upload_set(struct http_transfer *t)
{
    SET(t, CURLOPT_UPLOAD, 1L);
    SET(t, CURLOPT_READFUNCTION, read_cb);
    SET(t, CURLOPT_READDATA, t);
}

static void http_set(struct http_transfer *t)
{
    const struct http_request *q = t->request;
    bool strict = q->redirects == HTTP_REDIRECTS_STRICT, tls = url_has_scheme(q->url, "https");
    t->headers = lines_add(&t->client->curl, NULL, strbuf_slice(&q->headers));
    /* This sends a large body without asking first. libcurl would sign the header that it then leaves out. */
    if (!q->aws_scope) t->headers = lines_add(&t->client->curl, t->headers, slice_cstr("Expect:"));
    SET(t, CURLOPT_HTTPHEADER, t->headers);
    SET(t, OPTION_PROTOCOLS, (long)(CURLPROTO_HTTP | CURLPROTO_HTTPS));
    SET(t, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    SET(t, CURLOPT_USERAGENT, version_agent);
    SET(t, CURLOPT_CUSTOMREQUEST, q->method);
    SET(t, CURLOPT_PATH_AS_IS, (long)q->path_as_is);
    if (q->wanted_header) {
        SET(t, CURLOPT_HEADERFUNCTION, header_cb);
        SET(t, CURLOPT_HEADERDATA, t);
    }
    if (q->read) {
        upload_set(t);
        SET(t, CURLOPT_UPLOAD_BUFFERSIZE, BULK_BUFFER_BYTES);
        SET(t, CURLOPT_INFILESIZE_LARGE, (curl_off_t)q->upload_bytes);
    } else if (q->body.p) {
        SET(t, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)q->body.n);
        SET(t, CURLOPT_POSTFIELDS, q->body.p);
    }
    if (q->range_bytes) {
        char range[48];
        snprintf(range, sizeof range, "%lld-%lld", (long long)q->range_from,
                 (long long)(q->range_from + q->range_bytes - 1));
        SET(t, CURLOPT_RANGE, range);
        if (q->range_bytes >= BULK_BUFFER_BYTES) SET(t, CURLOPT_BUFFERSIZE, BULK_BUFFER_BYTES);
    }
    if (q->aws_scope) SET(t, CURLOPT_AWS_SIGV4, q->aws_scope);
    if (q->redirects == HTTP_REDIRECTS_NONE) return;
    SET(t, CURLOPT_FOLLOWLOCATION, 1L);
    SET(t, CURLOPT_MAXREDIRS, strict ? 5L : 10L);
    SET(t, OPTION_REDIR_PROTOCOLS,
        (long)(strict && tls ? CURLPROTO_HTTPS : CURLPROTO_HTTP | CURLPROTO_HTTPS));
    SET(t, CURLOPT_POSTREDIR, (long)CURL_REDIR_POST_ALL);
}

static void mail_set(struct http_transfer *t)
{
    const struct http_mail *m = t->request->mail;
    t->recipients = lines_add(&t->client->curl, NULL, strbuf_slice(&m->recipients));
    SET(t, OPTION_PROTOCOLS, (long)(CURLPROTO_SMTP | CURLPROTO_SMTPS));
    SET(t, CURLOPT_USE_SSL, (long)(m->needs_tls ? CURLUSESSL_ALL : CURLUSESSL_TRY));
    SET(t, CURLOPT_LOGIN_OPTIONS, m->mechanisms);
    SET(t, CURLOPT_MAIL_FROM, m->from);
    SET(t, CURLOPT_MAIL_RCPT, t->recipients);
    upload_set(t);
}

/* libcurl takes only one bundle, so the two are joined. If that fails it gets the file alone, and reports
 * any problem with it when a connection needs TLS. */
static void extra_ca_set(struct http_transfer *t, const char *file)
{
    const curl_version_info_data *built = t->client->curl.version_info(CURLVERSION_NOW);
    struct strbuf system = {0};
    SET(t, CURLOPT_CAINFO, file);
    if (built->age >= CURLVERSION_SEVENTH && built->cainfo &&
        os_read_file(NULL, file, BUNDLE_BYTES_MAX, &t->bundle) == 0 &&
        os_read_file(NULL, built->cainfo, BUNDLE_BYTES_MAX, &system) == 0) {
        strbuf_add_char(&t->bundle, '\n');
        strbuf_add_slice(&t->bundle, strbuf_slice(&system));
        struct curl_blob both = {t->bundle.s, t->bundle.n, CURL_BLOB_NOCOPY};
        SET(t, CURLOPT_CAINFO_BLOB, &both);
    }
    strbuf_fini(&system);
}

/* Returns false if this libcurl cannot use the given certificates. */
static bool tls_set(struct http_transfer *t)
{
    const struct http_tls *tls = &t->request->tls;
    struct curl_blob trust = {.len = tls->trust.n, .flags = CURL_BLOB_NOCOPY};
    memcpy(&trust.data, &tls->trust.p, sizeof trust.data); /* the blob has no const */
    if (tls->ca_file) SET(t, CURLOPT_CAINFO, tls->ca_file);
    if (tls->ca_file || trust.len) SET(t, CURLOPT_CAPATH, NULL);
    if (tls->extra_ca_file) extra_ca_set(t, tls->extra_ca_file);
    if (tls->any_name || tls->any_issuer) SET(t, CURLOPT_SSL_VERIFYHOST, 0L);
    if (tls->any_issuer) SET(t, CURLOPT_SSL_VERIFYPEER, 0L);
    if (tls->key_file) {
        SET(t, CURLOPT_SSLCERT, tls->key_file);
        SET(t, CURLOPT_SSLCERTTYPE, tls->key_is_pem ? "PEM" : "P12");
        SET(t, CURLOPT_KEYPASSWD, tls->key_password);
    }
    return !trust.len || SET(t, CURLOPT_CAINFO_BLOB, &trust) == CURLE_OK;
}

static long timeout_of(const struct http_transfer *t, int64_t ms)
{
    return (long)min_i64(ms, INT32_MAX - LOOKUP_MS) + (ms && t->extended ? LOOKUP_MS : 0);
}

static void timeouts_set(struct http_transfer *t)
{
    SET(t, CURLOPT_TIMEOUT_MS, timeout_of(t, t->request->timeout_ms));
    SET(t, CURLOPT_CONNECTTIMEOUT_MS, timeout_of(t, t->request->connect_ms));
}

/* Returns NULL, or why the request cannot be sent. */
static const char *transfer_set(struct http_transfer *t)
{
    const struct http_request *q = t->request;
    if (SET(t, CURLOPT_URL, q->url)) return "libcurl rejects the URL";
    SET(t, CURLOPT_PRIVATE, t);
    SET(t, CURLOPT_NOSIGNAL, 1L);
    bool waits_for_lookup = SET(t, OPTION_QUICK_EXIT, 1L) != CURLE_OK;
    /* `read` and `write` must be called on the client's thread. */
    t->may_block = q->mail || (waits_for_lookup && t->client->shard && !q->read && !q->write);
    t->reports_connection = SET(t, OPTION_PREREQFUNCTION, connected_cb) == CURLE_OK;
    SET(t, OPTION_PREREQDATA, t);
    SET(t, CURLOPT_ERRORBUFFER, t->error);
    SET(t, CURLOPT_WRITEFUNCTION, write_cb);
    SET(t, CURLOPT_WRITEDATA, t);
    timeouts_set(t);
    SET(t, CURLOPT_FORBID_REUSE, (long)q->no_reuse);
    SET(t, CURLOPT_TCP_KEEPALIVE, (long)(q->keepalive_s > 0));
    if (q->keepalive_s > 0) SET(t, CURLOPT_TCP_KEEPIDLE, (long)q->keepalive_s);
    if (http_is_direct(q)) SET(t, CURLOPT_PROXY, "");
    if (q->user) SET(t, q->password ? CURLOPT_USERNAME : CURLOPT_USERPWD, q->user);
    if (q->user && q->password) SET(t, CURLOPT_PASSWORD, q->password);
    if (q->mail) mail_set(t);
    else http_set(t);
    return tls_set(t) ? NULL : "a trust store needs libcurl 7.77 or later";
}

/* ---- a request's life ---- */
static void client_arm(struct http_client *c)
{
    if (!c->shard) return;
    int64_t due = http_client_due_ms(c);
    if (due == INT64_MAX) timer_cancel(c->shard, &c->timer);
    else timer_set_ms(c->shard, &c->timer, max_i64(due - os_now_mono_ms(), 0));
}

/* Returns true if the transfer has timed out in its name lookup, and is to run again with time for that.
 * libcurl has no separate limit for a lookup, and discards its late result. */
static bool transfer_extend(struct http_transfer *t, CURLcode code)
{
    curl_off_t lookup_us = 0;
    if (code != CURLE_OPERATION_TIMEDOUT || t->extended || t->connected) return false;
    t->client->curl.easy_getinfo(t->easy, CURLINFO_NAMELOOKUP_TIME_T, &lookup_us);
    t->extended = lookup_us == 0;
    timeouts_set(t);
    return t->extended;
}

static void transfer_perform(void *arg)
{
    struct http_transfer *t = arg;
    do t->code = t->client->curl.easy_perform(t->easy);
    while (transfer_extend(t, t->code));
    atomic_store(&t->finished, true);
    os_event_set(t->client->wake_fd);
}

/* Returns NULL, or why the request cannot be sent. */
static const char *transfer_start(struct http_transfer *t)
{
    struct http_client *c = t->client;
    if (!t->may_block)
        return c->curl.multi_add_handle(c->multi, t->easy) ? "libcurl refuses the request" : NULL;
    if (c->wake_fd < 0) c->wake_fd = os_event_new();
    if (c->wake_fd < 0 || socket_cb(NULL, c->wake_fd, CURL_POLL_IN, c, NULL))
        return "no file descriptor is available";
    SET(t, CURLOPT_FORBID_REUSE, 1L); /* closing a connection later would wait for the reply to QUIT */
    SET(t, CURLOPT_NOPROGRESS, 0L);
    SET(t, CURLOPT_XFERINFOFUNCTION, progress_cb);
    SET(t, CURLOPT_XFERINFODATA, t);
    t->thread = os_thread_start_masked(transfer_perform, t);
    return NULL;
}

void http_send(struct http_client *c, struct http_request *q)
{
    ASSERT(!q->transfer);
    struct http_transfer *t = q->transfer = xcalloc(1, sizeof *t);
    *t = (struct http_transfer){.client = c, .request = q, .easy = c->curl.easy_init()};
    strbuf_reset(&q->response);
    q->status = 0;
    q->sent = false;
    q->retry_after_s = 0;
    q->why[0] = q->header_value[0] = 0;
    q->cause = t->easy ? transfer_set(t) : "cannot initialize libcurl";
    if (!q->cause) q->cause = transfer_start(t);
    list_push_back(q->cause ? &c->refused : &c->running, &t->link);
    client_arm(c);
}

static void transfer_free(struct http_transfer *t)
{
    const struct http_client *c = t->client;
    atomic_store(&t->cancelled, true);
    if (t->thread) os_thread_join(t->thread);
    else if (t->easy) c->curl.multi_remove_handle(c->multi, t->easy);
    if (t->easy) c->curl.easy_cleanup(t->easy);
    strbuf_fini(&t->bundle);
    c->curl.slist_free_all(t->headers);
    c->curl.slist_free_all(t->recipients);
    list_remove(&t->link);
    t->request->transfer = NULL;
    free(t);
}

void http_cancel(struct http_request *q)
{
    if (!q->transfer) return;
    struct http_client *c = q->transfer->client;
    transfer_free(q->transfer);
    client_arm(c);
}

static enum http_result result_of(CURLcode code)
{
    switch (code) {
    case CURLE_OK:
        return HTTP_ANSWERED;
    case CURLE_COULDNT_CONNECT:
    case CURLE_COULDNT_RESOLVE_HOST:
    case CURLE_COULDNT_RESOLVE_PROXY:
    case CURLE_SSL_CONNECT_ERROR:
        return HTTP_UNREACHABLE;
    case CURLE_PEER_FAILED_VERIFICATION:
        return HTTP_UNTRUSTED;
    case CURLE_OPERATION_TIMEDOUT:
        return HTTP_TIMED_OUT;
    case CURLE_URL_MALFORMAT:
    case CURLE_UNSUPPORTED_PROTOCOL:
    case CURLE_LOGIN_DENIED:
    case CURLE_SSL_CACERT_BADFILE:
        return HTTP_INVALID;
    default:
        return HTTP_BROKEN;
    }
}

/* libcurl's count of request bytes cannot tell, because it includes the CONNECT to a proxy. */
static bool transfer_connected(const struct http_transfer *t, CURLcode code)
{
    curl_off_t setup_us = 0;
    if (t->reports_connection) return t->connected;
    t->client->curl.easy_getinfo(t->easy, CURLINFO_PRETRANSFER_TIME_T, &setup_us);
    return setup_us > 0 || code == CURLE_OUT_OF_MEMORY; /* the latter: the headers are too long */
}

static void transfer_note(const struct http_transfer *t, CURLcode code)
{
    const struct curl *curl = &t->client->curl;
    struct http_request *q = t->request;
    long status = 0, system = 0;
    curl_off_t retry_after_s = 0;
    curl->easy_getinfo(t->easy, CURLINFO_RESPONSE_CODE, &status);
    curl->easy_getinfo(t->easy, CURLINFO_OS_ERRNO, &system);
    curl->easy_getinfo(t->easy, CURLINFO_RETRY_AFTER, &retry_after_s);
    q->result = t->too_large ? HTTP_TOO_LARGE : result_of(code);
    q->status = (int)status;
    q->sent = transfer_connected(t, code);
    q->retry_after_s = retry_after_s;
    if (q->result == HTTP_ANSWERED) return;
    q->cause = t->too_large ? "the response is too large" : curl->easy_strerror(code);
    bool has_errno = code == CURLE_COULDNT_CONNECT && system;
    snprintf(q->why, sizeof q->why, "%s%s%.60s", t->error[0] && !t->too_large ? t->error : q->cause,
             has_errno ? ": " : "", has_errno ? strerror((int)system) : "");
}

static void transfer_end(struct http_transfer *t)
{
    struct http_request *q = t->request;
    transfer_free(t);
    if (q->done) q->done(q);
}

static void transfer_collect(struct http_transfer *t, CURLcode code)
{
    const struct http_client *c = t->client;
    if (transfer_extend(t, code)) {
        c->curl.multi_remove_handle(c->multi, t->easy);
        if (!transfer_start(t)) return;
    }
    transfer_note(t, code);
    transfer_end(t);
}

/* ---- the client ---- */
/* It ends one transfer in each run, because `done` may cancel others. */
static void threads_collect(struct http_client *c)
{
    os_event_clear(c->wake_fd);
    LIST_FOREACH(l, &c->running)
    {
        struct http_transfer *t = LIST_ENTRY(l, struct http_transfer, link);
        if (!atomic_load(&t->finished)) continue;
        os_event_set(c->wake_fd);
        transfer_note(t, t->code);
        transfer_end(t);
        return;
    }
}

void http_client_run(struct http_client *c)
{
    struct epoll_event events[EVENTS_MAX];
    int n = epoll_wait(c->poll.fd, events, EVENTS_MAX, 0), left;
    for (int i = 0; i < n; i++) {
        uint32_t e = events[i].events;
        int bits = (e & (EPOLLIN | EPOLLHUP) ? CURL_CSELECT_IN : 0) | (e & EPOLLOUT ? CURL_CSELECT_OUT : 0) |
                   (e & EPOLLERR ? CURL_CSELECT_ERR : 0);
        if (events[i].data.fd != c->wake_fd)
            c->curl.multi_socket_action(c->multi, events[i].data.fd, bits, &left);
    }
    if (c->due_ms <= os_now_mono_ms()) {
        long ms = -1;
        c->curl.multi_socket_action(c->multi, CURL_SOCKET_TIMEOUT, 0, &left);
        /* libcurl does not call timer_cb if its deadline is unchanged, as it is when this call came a little
         * early. */
        c->curl.multi_timeout(c->multi, &ms);
        timer_cb(c->multi, ms, c);
    }
    for (const CURLMsg *m; (m = c->curl.multi_info_read(c->multi, &left)) != NULL;) {
        char *transfer = NULL;
        if (m->msg != CURLMSG_DONE) continue;
        c->curl.easy_getinfo(m->easy_handle, CURLINFO_PRIVATE, &transfer);
        transfer_collect((struct http_transfer *)(void *)transfer, m->data.result);
    }
    if (c->wake_fd >= 0) threads_collect(c);
    struct list *first = list_pop_front(&c->refused);
    if (first) {
        struct http_transfer *t = LIST_ENTRY(first, struct http_transfer, link);
        t->request->result = HTTP_INVALID;
        snprintf(t->request->why, sizeof t->request->why, "%s", t->request->cause);
        transfer_end(t);
    }
    client_arm(c);
}

int http_client_fd(const struct http_client *c)
{
    return c->poll.fd;
}

int64_t http_client_due_ms(const struct http_client *c)
{
    return list_empty(&c->refused) ? c->due_ms : 0;
}

void http_poll(struct http_client *c, int64_t ms)
{
    os_event_wait(c->poll.fd, max_i64(min_i64(http_client_due_ms(c) - os_now_mono_ms(), ms), 0));
    http_client_run(c);
}

void http_wait(struct http_client *c, int64_t ms)
{
    int64_t end = ms < 0 ? INT64_MAX : os_now_mono_ms() + ms;
    for (int64_t now;
         (!list_empty(&c->running) || !list_empty(&c->refused)) && (now = os_now_mono_ms()) < end;) {
        http_poll(c, ms < 0 ? INTERRUPT_POLL_MS : end - now);
        if (ms >= 0 || !os_job_is_interrupted()) continue;
        LIST_FOREACH(l, &c->running)
        LIST_ENTRY(l, struct http_transfer, link)->request->cause = "the program is stopping";
        list_splice(&c->refused, &c->running);
    }
}

static void client_ready(struct os_sock *s, unsigned events, void *owner)
{
    (void)events, (void)owner;
    http_client_run(CONTAINER_OF(s, struct http_client, poll));
}

static void client_due(struct timer *t, struct shard *s)
{
    (void)s;
    http_client_run(CONTAINER_OF(t, struct http_client, timer));
}

static int curl_start(struct curl *curl, struct strbuf *why)
{
    int rc = curl_load(curl, why);
    if (rc || curl->global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK) return rc;
    strbuf_add_cstr(why, "cannot initialize libcurl");
    return ERR_NOENT;
}

int http_load(struct strbuf *why)
{
    struct curl curl;
    return curl_start(&curl, why);
}

bool http_url_is_malformed(const char *url)
{
    struct curl curl;
    struct strbuf why = {0};
    CURLU *parsed = curl_start(&curl, &why) ? NULL : curl.url();
    strbuf_fini(&why);
    if (!parsed) return false;
    bool malformed = strchr(url, ' ') || curl.url_set(parsed, CURLUPART_URL, url, 0) != CURLUE_OK;
    curl.url_cleanup(parsed);
    return malformed;
}

int http_client_new(struct shard *s, struct http_client **out, struct strbuf *why)
{
    struct curl curl;
    int rc = curl_start(&curl, why);
    if (rc) return rc;
    struct http_client *c = xcalloc(1, sizeof *c);
    *c = (struct http_client){.curl = curl,
                              .poll = {.fd = epoll_create1(EPOLL_CLOEXEC), .ready = client_ready},
                              .wake_fd = -1,
                              .timer.fire = client_due,
                              .due_ms = INT64_MAX};
    list_init(&c->running);
    list_init(&c->refused);
    if (c->poll.fd < 0 || (c->multi = curl.multi_init()) == NULL ||
        (s && os_sock_attach(s->os, &c->poll, c->poll.fd, OS_READABLE))) {
        strbuf_printf(why, "cannot start the HTTP client: %s", strerror(errno));
        http_client_free(c);
        return ERR_IO;
    }
    c->shard = s;
    curl.multi_setopt(c->multi, CURLMOPT_SOCKETFUNCTION, socket_cb);
    curl.multi_setopt(c->multi, CURLMOPT_SOCKETDATA, c);
    curl.multi_setopt(c->multi, CURLMOPT_TIMERFUNCTION, timer_cb);
    curl.multi_setopt(c->multi, CURLMOPT_TIMERDATA, c);
    curl.multi_setopt(c->multi, CURLMOPT_MAXCONNECTS, CONNECTIONS_KEPT);
    *out = c;
    return 0;
}

void http_client_free(struct http_client *c)
{
    if (!c) return;
    LIST_FOREACH(l, &c->running) atomic_store(&LIST_ENTRY(l, struct http_transfer, link)->cancelled, true);
    LIST_FOREACH(l, &c->running) transfer_free(LIST_ENTRY(l, struct http_transfer, link));
    LIST_FOREACH(l, &c->refused) transfer_free(LIST_ENTRY(l, struct http_transfer, link));
    if (c->wake_fd >= 0) os_event_free(c->wake_fd);
    if (c->multi) c->curl.multi_cleanup(c->multi);
    if (c->shard) {
        timer_cancel(c->shard, &c->timer);
        os_sock_close(c->shard->os, &c->poll);
    } else if (c->poll.fd >= 0) close(c->poll.fd);
    free(c);
}
