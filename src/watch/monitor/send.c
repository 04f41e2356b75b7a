#include "monitor/send.h"
#include "base/logline.h"
#include "os/blocking.h"
#include "os/curl.h"

#include <stdatomic.h>
#include <stdlib.h>

#define TRIES 3
#define AGAIN_MS 1000 /* after the first attempt; five times as long after the next one */
#define OLD_NS (60 * (int64_t)1000000000)
#define TELL_NS (60 * (int64_t)1000000000)
#define QUEUE_MAX 1000
#define MAIL_S 60 /* servers make strangers wait */
#define PARTING_MS 2000
#define ANSWER_BYTES_MAX (1 << 20)

/* A notifier and what it has to say. The job has easy, answer and error while it runs, the loop the rest. */
struct outlet {
    struct sender *sender;
    const struct lag_conf_notifier *to;
    struct list waiting; /* struct lag_message */
    int waiting_n, tries;
    int64_t since_ns; /* when the first one's attempts began */
    struct timer again;
    int lost_n; /* given up and not told yet */
    int64_t told_ns;
    struct os_job job;
    bool busy;
    struct lag_message *sent; /* by the job */
    CURL *easy;
    struct slice unsent; /* of a mail */
    size_t answer_n;
    bool again_helps;
    struct strbuf why; /* "": it has gone */
};
struct sender {
    struct shard *shard;
    struct curl curl;
    int busy_n;
    _Atomic int64_t end_ms; /* mono: what is under way ends then; INT64_MAX: there is no hurry */
    int outlets_n;
    struct outlet outlets[];
};

/* ---- on the pool ---- */
static size_t on_answer(char *s, size_t size, size_t n, void *arg)
{
    struct outlet *o = arg;
    (void)s;
    o->answer_n += size * n;
    return o->answer_n > ANSWER_BYTES_MAX ? 0 : size * n;
}
static size_t on_mail(char *to, size_t size, size_t n, void *arg)
{
    struct outlet *o = arg;
    n = min_size(size * n, o->unsent.n);
    if (n) memcpy(to, o->unsent.p, n);
    o->unsent = slice_of(o->unsent.p + n, o->unsent.n - n);
    return n;
}
static int on_progress(void *arg, curl_off_t a, curl_off_t b, curl_off_t c, curl_off_t d)
{
    const struct outlet *o = arg;
    (void)a, (void)b, (void)c, (void)d;
    return os_now_mono_ms() > atomic_load(&o->sender->end_ms);
}

static struct curl_slist *set_http(struct outlet *o, const struct lag_message *m)
{
    const struct curl *c = &o->sender->curl;
    const struct lag_conf_notifier *to = o->to;
    struct curl_slist *headers = c->slist_append(NULL, "Content-Type: application/json");
    struct strbuf line;
    strbuf_init(&line);
    for (int i = 0; i + 1 < to->headers.n; i += 2) {
        /* One that is given twice would be sent twice. */
        if (strcasecmp(to->headers.v[i], "content-type") == 0) {
            c->slist_free_all(headers);
            headers = NULL;
        }
    }
    for (int i = 0; i + 1 < to->headers.n; i += 2) {
        const char *value = to->headers.v[i + 1];
        strbuf_reset(&line);
        strbuf_printf(&line, *value ? "%s: %s" : "%s;", to->headers.v[i], value);
        headers = c->slist_append(headers, strbuf_cstr(&line));
    }
    strbuf_fini(&line);
    c->easy_setopt(o->easy, CURLOPT_PROTOCOLS_STR, "http,https");
    c->easy_setopt(o->easy, CURLOPT_URL, strbuf_cstr(&m->url));
    if (m->text.n || strcmp(m->method, "GET") != 0) {
        c->easy_setopt(o->easy, CURLOPT_POSTFIELDSIZE, (long)m->text.n);
        c->easy_setopt(o->easy, CURLOPT_POSTFIELDS, strbuf_cstr(&m->text));
    }
    c->easy_setopt(o->easy, CURLOPT_CUSTOMREQUEST, m->method);
    c->easy_setopt(o->easy, CURLOPT_HTTPHEADER, headers);
    c->easy_setopt(o->easy, CURLOPT_HTTPAUTH, CURLAUTH_BASIC);
    c->easy_setopt(o->easy, CURLOPT_FOLLOWLOCATION, 1L);
    c->easy_setopt(o->easy, CURLOPT_MAXREDIRS, 10L);
    c->easy_setopt(o->easy, CURLOPT_REDIR_PROTOCOLS_STR, "http,https");
    c->easy_setopt(o->easy, CURLOPT_TIMEOUT, (long)to->timeout_s);
    c->easy_setopt(o->easy, CURLOPT_TCP_KEEPALIVE, to->keepalive_s > 0 ? 1L : 0L);
    if (to->keepalive_s > 0) c->easy_setopt(o->easy, CURLOPT_TCP_KEEPIDLE, (long)to->keepalive_s);
    c->easy_setopt(o->easy, CURLOPT_FORBID_REUSE, to->disable_http_keepalive ? 1L : 0L);
    return headers;
}

/* "Name <address>" or an address. */
static struct slice address_of(struct slice s)
{
    const char *open = memchr(s.p, '<', s.n), *end = (const char *)s.p + s.n;
    const char *close = open ? memchr(open, '>', (size_t)(end - open)) : NULL;
    if (close) return slice_of(open + 1, (size_t)(close - open - 1));
    while (s.n && (*s.p == ' ' || *s.p == '\t')) s = slice_of(s.p + 1, s.n - 1);
    while (s.n && (s.p[s.n - 1] == ' ' || s.p[s.n - 1] == '\t')) s.n--;
    return s;
}
static bool is_here(const char *host)
{
    return strcasecmp(host, "localhost") == 0 || strcmp(host, "127.0.0.1") == 0 || strcmp(host, "[::1]") == 0;
}

/* As Burrow: TLS from the first byte on port 465, elsewhere STARTTLS where it is offered. A password leaves
 * this machine through TLS only. */
static struct curl_slist *set_mail(struct outlet *o, const struct lag_message *m)
{
    const struct curl *c = &o->sender->curl;
    const struct lag_conf_notifier *to = o->to;
    struct curl_slist *recipients = NULL;
    struct strbuf b;
    strbuf_init(&b);
    strbuf_printf(&b, "%s://%s:%lld", to->port == 465 ? "smtps" : "smtp", to->server, (long long)to->port);
    c->easy_setopt(o->easy, CURLOPT_PROTOCOLS_STR, "smtp,smtps");
    c->easy_setopt(o->easy, CURLOPT_URL, strbuf_cstr(&b));
    c->easy_setopt(o->easy, CURLOPT_USE_SSL,
                   (long)(*to->username && !is_here(to->server) ? CURLUSESSL_ALL : CURLUSESSL_TRY));
    if (*to->username)
        c->easy_setopt(o->easy, CURLOPT_LOGIN_OPTIONS,
                       strcasecmp(to->auth_type, "crammd5") == 0 ? "AUTH=CRAM-MD5" : "AUTH=PLAIN;AUTH=LOGIN");
    struct slice from = address_of(slice_cstr(to->from));
    strbuf_reset(&b);
    strbuf_printf(&b, "<%.*s>", (int)from.n, (const char *)from.p);
    c->easy_setopt(o->easy, CURLOPT_MAIL_FROM, strbuf_cstr(&b));
    for (const char *at = to->to; *at; at += *at == ',') {
        struct slice one = address_of(slice_of(at, strcspn(at, ",")));
        at += strcspn(at, ",");
        if (!one.n) continue;
        strbuf_reset(&b);
        strbuf_printf(&b, "<%.*s>", (int)one.n, (const char *)one.p);
        recipients = c->slist_append(recipients, strbuf_cstr(&b));
    }
    strbuf_fini(&b);
    o->unsent = strbuf_slice(&m->text);
    c->easy_setopt(o->easy, CURLOPT_MAIL_RCPT, recipients);
    c->easy_setopt(o->easy, CURLOPT_READFUNCTION, on_mail);
    c->easy_setopt(o->easy, CURLOPT_READDATA, o);
    c->easy_setopt(o->easy, CURLOPT_UPLOAD, 1L);
    c->easy_setopt(o->easy, CURLOPT_TIMEOUT, (long)MAIL_S);
    return recipients;
}

static void set_trust(struct outlet *o)
{
    const struct curl *c = &o->sender->curl;
    const struct lag_conf_notifier *to = o->to;
    if (*to->username) {
        c->easy_setopt(o->easy, CURLOPT_USERNAME, to->username);
        c->easy_setopt(o->easy, CURLOPT_PASSWORD, to->password);
    }
    if (to->noverify) {
        c->easy_setopt(o->easy, CURLOPT_SSL_VERIFYPEER, 0L);
        c->easy_setopt(o->easy, CURLOPT_SSL_VERIFYHOST, 0L);
    } else if (*to->extra_ca) /* beside the system's, which are found in their directory */
        c->easy_setopt(o->easy, CURLOPT_CAINFO, to->extra_ca);
}

static void outlet_send(struct os_job *j)
{
    struct outlet *o = CONTAINER_OF(j, struct outlet, job);
    const struct curl *c = &o->sender->curl;
    bool http = strcmp(o->to->class_name, "http") == 0;
    char error[CURL_ERROR_SIZE] = "";
    long status = 0;
    if (!o->easy) o->easy = c->easy_init();
    strbuf_reset(&o->why);
    o->again_helps = true;
    o->answer_n = 0;
    if (!o->easy) {
        strbuf_add_cstr(&o->why, "out of memory");
        return;
    }
    c->easy_reset(o->easy); /* its connection stays */
    struct curl_slist *list = http ? set_http(o, o->sent) : set_mail(o, o->sent);
    set_trust(o);
    c->easy_setopt(o->easy, CURLOPT_NOSIGNAL, 1L);
    c->easy_setopt(o->easy, CURLOPT_ERRORBUFFER, error);
    c->easy_setopt(o->easy, CURLOPT_WRITEFUNCTION, on_answer);
    c->easy_setopt(o->easy, CURLOPT_WRITEDATA, o);
    c->easy_setopt(o->easy, CURLOPT_NOPROGRESS, 0L);
    c->easy_setopt(o->easy, CURLOPT_XFERINFOFUNCTION, on_progress);
    c->easy_setopt(o->easy, CURLOPT_XFERINFODATA, o);
    CURLcode rc = c->easy_perform(o->easy);
    c->easy_getinfo(o->easy, CURLINFO_RESPONSE_CODE, &status);
    if (rc == CURLE_WRITE_ERROR && http) rc = CURLE_OK; /* a long answer: its beginning says enough */
    if (rc) strbuf_add_cstr(&o->why, *error ? error : c->easy_strerror(rc));
    else if (http && (status < 200 || status > 299))
        strbuf_printf(&o->why, "the server returned %ld", status);
    bool refused = status >= 400 && status < 500 && status != 408 && status != 425 && status != 429;
    bool hopeless = rc == CURLE_URL_MALFORMAT || rc == CURLE_UNSUPPORTED_PROTOCOL ||
                    rc == CURLE_LOGIN_DENIED || rc == CURLE_PEER_FAILED_VERIFICATION ||
                    rc == CURLE_SSL_CACERT_BADFILE;
    /* A mail server says it the other way round: what passes is 4xx, what does not 5xx. */
    o->again_helps = !hopeless && !(http ? refused : status >= 500);
    c->slist_free_all(list);
}

/* ---- on the loop ---- */
static void outlet_fini(struct outlet *o)
{
    const struct curl *c = &o->sender->curl;
    LIST_FOREACH(it, &o->waiting)
    {
        list_remove(it);
        lag_message_free(LIST_ENTRY(it, struct lag_message, node));
    }
    if (o->easy) c->easy_cleanup(o->easy);
    strbuf_fini(&o->why);
}
static bool ending(const struct sender *s)
{
    return atomic_load(&s->end_ms) != INT64_MAX;
}
static void sender_end(struct sender *s)
{
    if (s->busy_n) return;
    for (int i = 0; i < s->outlets_n; i++) outlet_fini(&s->outlets[i]);
    free(s);
}

static void outlet_next(struct outlet *o)
{
    if (o->busy || list_empty(&o->waiting) || timer_armed(&o->again)) return;
    o->sent = LIST_ENTRY(o->waiting.next, struct lag_message, node);
    if (!o->tries++) o->since_ns = os_mono_ns(o->sender->shard->os);
    o->busy = true;
    o->sender->busy_n++;
    os_submit(o->sender->shard->os, &o->job);
}
static void outlet_drop_first(struct outlet *o)
{
    struct list *first = o->waiting.next;
    list_remove(first);
    lag_message_free(LIST_ENTRY(first, struct lag_message, node));
    o->waiting_n--;
    o->tries = 0;
}
/* One line a minute: who is told of five hundred groups, and cannot be, fills no log. */
static void outlet_lost(struct outlet *o, const char *id, const char *why)
{
    int64_t now = os_mono_ns(o->sender->shard->os);
    o->lost_n++;
    if (o->told_ns && now - o->told_ns < TELL_NS) return;
    if (o->lost_n == 1) logline(LOG_ERROR, o->to->name, "could not report incident %s: %s", id, why);
    else
        logline(LOG_ERROR, o->to->name, "could not report incidents %d times, most recently %s: %s",
                o->lost_n, id, why);
    o->lost_n = 0;
    o->told_ns = now;
}

static void outlet_sent(struct os_job *j, void *owner)
{
    struct outlet *o = CONTAINER_OF(j, struct outlet, job);
    struct sender *s = o->sender;
    (void)owner;
    o->busy = false;
    s->busy_n--;
    if (ending(s)) {
        sender_end(s);
        return;
    }
    bool old = os_mono_ns(s->shard->os) - o->since_ns > OLD_NS;
    if (!o->why.n) {
        logline(LOG_DEBUG, o->to->name, "reported incident %s", o->sent->id);
        outlet_drop_first(o);
    } else if (!o->again_helps || o->tries >= TRIES || old) {
        outlet_lost(o, o->sent->id, strbuf_cstr(&o->why));
        outlet_drop_first(o);
    } else timer_set_ms(s->shard, &o->again, o->tries == 1 ? AGAIN_MS : 5 * AGAIN_MS);
    outlet_next(o);
}
static void outlet_again(struct timer *t, struct shard *s)
{
    (void)s;
    outlet_next(CONTAINER_OF(t, struct outlet, again));
}

void sender_take(struct sender *s, struct lag_message *m)
{
    struct outlet *o = s->outlets;
    while (o->to != m->to) o++;
    if (o->waiting_n >= QUEUE_MAX) {
        outlet_lost(o, m->id, "too many notifications are queued");
        lag_message_free(m);
        return;
    }
    list_push_back(&o->waiting, &m->node);
    o->waiting_n++;
    outlet_next(o);
}

struct sender *sender_new(struct shard *shard, const struct lag_config *config, struct strbuf *why)
{
    int n = config->notifiers_n, speaking = 0;
    for (int i = 0; i < n; i++) speaking += strcmp(config->notifiers[i].class_name, "null") != 0;
    if (!speaking) return NULL;
    struct sender *s = xcalloc(1, sizeof *s + (size_t)n * sizeof *s->outlets);
    if (curl_load(&s->curl, why) || s->curl.global_init(CURL_GLOBAL_DEFAULT)) {
        if (!why->n) strbuf_add_cstr(why, "cannot initialize libcurl");
        free(s);
        return NULL;
    }
    s->shard = shard;
    s->outlets_n = n;
    atomic_init(&s->end_ms, INT64_MAX);
    for (int i = 0; i < n; i++) {
        struct outlet *o = &s->outlets[i];
        *o = (struct outlet){.sender = s,
                             .to = &config->notifiers[i],
                             .again = {.fire = outlet_again},
                             .job = {.run = outlet_send, .done = outlet_sent}};
        list_init(&o->waiting);
    }
    return s;
}

void sender_free(struct sender *s)
{
    if (!s) return;
    atomic_store(&s->end_ms, os_now_mono_ms() + PARTING_MS);
    for (int i = 0; i < s->outlets_n; i++) timer_cancel(s->shard, &s->outlets[i].again);
    sender_end(s);
}
