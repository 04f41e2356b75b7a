#include "monitor/send.h"
#include "base/backoff.h"
#include "base/logline.h"
#include "http/http.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#define TRIES 3
#define AGAIN_MS 1000 /* after the first attempt; five times as long after the next one */
#define OLD_NS (60 * (int64_t)1000000000)
#define TELL_NS (60 * (int64_t)1000000000)
#define QUEUE_MAX 1000
#define MAIL_S 60 /* servers make strangers wait */
#define PARTING_MS 2000

/* A notifier and what it has to say. */
struct outlet {
    struct sender *sender;
    const struct lag_conf_notifier *to;
    struct list waiting; /* struct lag_message; the first one may be under way */
    int waiting_n, tries;
    int64_t since_ns; /* when the first one's attempts began */
    struct timer again;
    int lost_n; /* given up and not told yet */
    int64_t told_ns;
    bool busy;
    struct http_request request;
    struct http_mail mail;
    struct strbuf server, from; /* of a mail */
};
struct sender {
    struct shard *shard;
    struct http_client *client;
    sender_done_cb *done;
    void *arg;
    bool ending;
    int outlets_n;
    struct outlet outlets[];
};

static void webhook_compose(struct outlet *o, const struct lag_message *m)
{
    const struct lag_conf_notifier *to = o->to;
    struct http_request *q = &o->request;
    bool typed = false;
    for (int i = 0; i + 1 < to->headers.n; i += 2) {
        typed |= strcasecmp(to->headers.v[i], "content-type") == 0;
        http_header_add(q, to->headers.v[i], slice_cstr(to->headers.v[i + 1]));
    }
    if (!typed) http_header_add(q, "Content-Type", slice_cstr("application/json"));
    q->url = strbuf_cstr(&m->url);
    q->method = m->method;
    if (m->text.n || strcmp(m->method, "GET") != 0) q->body = slice_of(strbuf_cstr(&m->text), m->text.n);
    q->redirects = HTTP_REDIRECTS_LAX;
    q->timeout_ms = min_i64(max_i64(to->timeout_s, 0), INT32_MAX) * 1000;
    q->keepalive_s = to->keepalive_s;
    q->no_reuse = to->disable_http_keepalive;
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
static void mail_compose(struct outlet *o, const struct lag_message *m)
{
    const struct lag_conf_notifier *to = o->to;
    struct slice from = address_of(slice_cstr(to->from));
    strbuf_reset(&o->server);
    strbuf_reset(&o->from);
    strbuf_reset(&o->mail.recipients);
    strbuf_printf(&o->server, "%s://%s:%lld", to->port == 465 ? "smtps" : "smtp", to->server,
                  (long long)to->port);
    strbuf_printf(&o->from, "<%.*s>", (int)from.n, (const char *)from.p);
    for (const char *at = to->to; *at; at += *at == ',') {
        struct slice one = address_of(slice_of(at, strcspn(at, ",")));
        at += strcspn(at, ",");
        if (one.n) strbuf_printf(&o->mail.recipients, "<%.*s>\n", (int)one.n, (const char *)one.p);
    }
    o->mail.from = o->from.s;
    o->mail.needs_tls = *to->username && !is_here(to->server);
    if (*to->username)
        o->mail.mechanisms =
            strcasecmp(to->auth_type, "crammd5") == 0 ? "AUTH=CRAM-MD5" : "AUTH=PLAIN;AUTH=LOGIN";
    o->request.url = o->server.s;
    o->request.mail = &o->mail;
    o->request.body = strbuf_slice(&m->text);
    o->request.timeout_ms = (int64_t)MAIL_S * 1000;
}

static void outlet_sent(struct http_request *q);

static void outlet_next(struct outlet *o)
{
    const struct lag_conf_notifier *to = o->to;
    if (o->busy || list_empty(&o->waiting) || timer_armed(&o->again)) return;
    const struct lag_message *m = LIST_ENTRY(o->waiting.next, struct lag_message, node);
    if (!o->tries++) o->since_ns = os_mono_ns(o->sender->shard->os);
    o->busy = true;
    o->request = (struct http_request){
        .user = *to->username ? to->username : NULL,
        .password = to->password,
        .tls = {.any_issuer = to->noverify,
                .extra_ca_file = !to->noverify && *to->extra_ca ? to->extra_ca : NULL},
        .done = outlet_sent};
    if (strcmp(to->class_name, "http") == 0) webhook_compose(o, m);
    else mail_compose(o, m);
    http_send(o->sender->client, &o->request);
}
static void message_end(struct sender *s, struct lag_message *m, enum lag_delivery delivery)
{
    if (!s->ending) s->done(s->arg, m, delivery);
    lag_message_free(m);
}
static void outlet_drop_first(struct outlet *o, enum lag_delivery delivery)
{
    message_end(o->sender, LIST_ENTRY(list_pop_front(&o->waiting), struct lag_message, node), delivery);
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

static bool retry_helps(const struct http_request *q)
{
    if (q->result == HTTP_INVALID || q->result == HTTP_UNTRUSTED) return false;
    /* A mail server says it the other way round: 4xx passes, and 5xx does not. */
    if (q->mail) return q->status < 500;
    return !backoff_status_is_final(q->status);
}

/* An expired login, for one, is not the message's fault. */
static bool message_is_at_fault(const struct http_request *q)
{
    return !retry_helps(q) && q->status != 401 && q->status != 403 && q->status != 407;
}

static void outlet_sent(struct http_request *q)
{
    struct outlet *o = CONTAINER_OF(q, struct outlet, request);
    struct shard *shard = o->sender->shard;
    const char *id = LIST_ENTRY(o->waiting.next, struct lag_message, node)->id;
    o->busy = false;
    http_request_fini(q);
    if (o->sender->ending) return;
    bool answered = q->result == HTTP_ANSWERED || q->result == HTTP_TOO_LARGE; /* the status says enough */
    if (answered) snprintf(q->why, sizeof q->why, "the server returned %d", q->status);
    if (answered && (q->mail || q->status / 100 == 2)) {
        logline(LOG_DEBUG, o->to->name, "reported incident %s", id);
        outlet_drop_first(o, LAG_DELIVERED);
    } else if (!retry_helps(q) || o->tries >= TRIES || os_mono_ns(shard->os) - o->since_ns > OLD_NS) {
        outlet_lost(o, id, q->why);
        outlet_drop_first(o, answered && message_is_at_fault(q) ? LAG_REFUSED : LAG_LOST);
    } else timer_set_ms(shard, &o->again, o->tries == 1 ? AGAIN_MS : 5 * AGAIN_MS);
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
        message_end(s, m, LAG_LOST);
        return;
    }
    list_push_back(&o->waiting, &m->node);
    o->waiting_n++;
    outlet_next(o);
}

struct sender *sender_new(struct shard *shard, const struct lag_config *config, sender_done_cb *done,
                          void *arg, struct strbuf *why)
{
    int n = config->notifiers_n, speaking = 0;
    for (int i = 0; i < n; i++) speaking += strcmp(config->notifiers[i].class_name, "null") != 0;
    if (!speaking) return NULL;
    struct sender *s = xcalloc(1, sizeof *s + (size_t)n * sizeof *s->outlets);
    if (http_client_new(shard, &s->client, why)) {
        free(s);
        return NULL;
    }
    s->shard = shard;
    s->done = done;
    s->arg = arg;
    s->outlets_n = n;
    for (int i = 0; i < n; i++) {
        struct outlet *o = &s->outlets[i];
        *o = (struct outlet){.sender = s, .to = &config->notifiers[i], .again = {.fire = outlet_again}};
        list_init(&o->waiting);
    }
    return s;
}

void sender_free(struct sender *s)
{
    if (!s) return;
    s->ending = true;
    http_wait(s->client, PARTING_MS);
    http_client_free(s->client);
    for (struct outlet *o = s->outlets; o < s->outlets + s->outlets_n; o++) {
        timer_cancel(s->shard, &o->again);
        while (o->waiting_n) outlet_drop_first(o, LAG_LOST);
        http_request_fini(&o->request);
        strbuf_fini(&o->server);
        strbuf_fini(&o->from);
        strbuf_fini(&o->mail.recipients);
    }
    free(s);
}
