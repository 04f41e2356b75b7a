#include "scale/post.h"
#include "base/backoff.h"
#include "base/logline.h"
#include "base/percent.h"
#include "http/http.h"

#include <stdio.h>
#include <stdlib.h>

#define AGAIN_MS 1000 /* twice as long each time */
#define AGAIN_MS_MAX 60000
#define QUEUE_MAX 100
#define TIMEOUT_MS 10000

static int32_t under_way_n; /* the loop's: a program that scales has one */

struct post {
    struct shard *shard;
    const char *url;
    struct http_client *client; /* NULL: nothing was sent yet */
    struct http_request request;
    bool busy, gone;
    bool replaced;          /* the message under way is not retried */
    char *queue[QUEUE_MAX]; /* while busy, the first is under way */
    int queue_n;
    struct timer again;
    int64_t rest_ms;
    void (*ended)(void *arg); /* or NULL */
    void *arg;
};

int post_setup(struct strbuf *why)
{
    return http_load(why);
}

/* why_lost is NULL if the message is no longer needed. */
static void post_drop(struct post *p, int i, const char *why_lost)
{
    if (why_lost) {
        struct strbuf url = {0};
        url_add_shown(&url, p->url);
        logline(LOG_ERROR, "scale", "dropped a notification to %s: %s", strbuf_cstr(&url), why_lost);
        strbuf_fini(&url);
    }
    free(p->queue[i]);
    p->queue_n--;
    memmove(p->queue + i, p->queue + i + 1, (size_t)(p->queue_n - i) * sizeof *p->queue);
}

static void send_next(struct post *p);
static void again(struct timer *t, struct shard *s)
{
    struct post *p = CONTAINER_OF(t, struct post, again);
    (void)s;
    if (!p->gone) {
        send_next(p);
        return;
    }
    under_way_n--;
    post_free(p);
}
static void post_done(struct http_request *q)
{
    struct post *p = CONTAINER_OF(q, struct post, request);
    int status = q->result == HTTP_ANSWERED || q->result == HTTP_TOO_LARGE ? q->status : 0;
    bool well = status >= 200 && status < 300;
    p->busy = false;
    if (p->gone) {
        timer_set_ms(p->shard, &p->again, 0); /* the client cannot be freed from its own callback */
        return;
    }
    under_way_n--;
    int before_n = p->queue_n;
    bool refused = backoff_status_is_final(status);
    if (!well && !p->replaced && refused && p->queue_n > 1) post_drop(p, 0, "the server refuses it");
    else if (well || p->replaced) post_drop(p, 0, NULL);
    p->replaced = false;
    if (p->ended && p->queue_n < before_n) p->ended(p->arg);
    if (well) {
        p->rest_ms = 0;
        if (p->queue_n) send_next(p);
        return;
    }
    struct strbuf url = {0};
    url_add_shown(&url, p->url);
    p->rest_ms = backoff_next_ms(p->rest_ms, AGAIN_MS, AGAIN_MS_MAX);
    if (status)
        logline(LOG_WARN, "scale", "%s returned %d; retrying in %lld s", strbuf_cstr(&url), status,
                (long long)p->rest_ms / 1000);
    else
        logline(LOG_WARN, "scale", "%s: %s; retrying in %lld s", strbuf_cstr(&url), q->why,
                (long long)p->rest_ms / 1000);
    strbuf_fini(&url);
    timer_set_ms(p->shard, &p->again, p->rest_ms);
}
static void send_next(struct post *p)
{
    p->busy = true;
    under_way_n++;
    p->request.body = slice_cstr(p->queue[0]);
    struct strbuf why = {0};
    if (p->client || http_client_new(p->shard, &p->client, &why) == 0) http_send(p->client, &p->request);
    else {
        p->request.result = HTTP_BROKEN;
        snprintf(p->request.why, sizeof p->request.why, "%s", strbuf_cstr(&why));
        post_done(&p->request);
    }
    strbuf_fini(&why);
}

bool post_under_way(void)
{
    return under_way_n > 0;
}
struct post *post_new(struct shard *s, const char *url)
{
    struct post *p = xcalloc(1, sizeof *p);
    *p = (struct post){.shard = s, .url = url, .again = {.fire = again}};
    p->request = (struct http_request){.url = url, .timeout_ms = TIMEOUT_MS, .done = post_done};
    http_header_add(&p->request, "Content-Type", slice_cstr("application/json"));
    return p;
}
void post_add(struct post *p, char *json_take)
{
    if (p->queue_n == QUEUE_MAX) post_drop(p, p->busy, "too many are queued");
    p->queue[p->queue_n++] = json_take;
    if (!p->busy && !timer_armed(&p->again)) send_next(p);
}
void post_watch(struct post *p, void (*ended)(void *arg), void *arg)
{
    p->ended = ended;
    p->arg = arg;
}
const char *post_waiting(const struct post *p, int i)
{
    return i < p->queue_n ? p->queue[i] : NULL;
}
void post_set(struct post *p, char *json_take)
{
    while (p->queue_n > (int)p->busy) post_drop(p, p->queue_n - 1, NULL);
    p->replaced = p->busy;
    post_add(p, json_take);
}
void post_free(struct post *p)
{
    timer_cancel(p->shard, &p->again);
    if (p->busy) {
        p->gone = true;
        return;
    }
    http_client_free(p->client);
    http_request_fini(&p->request);
    while (p->queue_n) post_drop(p, 0, NULL);
    free(p);
}
