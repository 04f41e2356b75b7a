#include "scale/post.h"
#include "base/logline.h"
#include "base/percent.h"
#include "os/curl.h"

#include <stdlib.h>

#define AGAIN_MS 1000 /* twice as long each time */
#define AGAIN_MS_MAX 60000
#define TIMEOUT_S 10L

static struct curl curl;    /* set once, before anybody posts */
static int32_t under_way_n; /* the loop's: a program that scales has one */

struct post {
    struct shard *shard;
    const char *url;
    struct os_job job;
    bool busy, gone;
    char *sending, *next; /* next: the newest word; NULL: it has been said */
    struct timer again;
    int64_t rest_ms;
    long status;
    char why[CURL_ERROR_SIZE];
};

int post_setup(struct strbuf *why)
{
    int rc = curl_load(&curl, why);
    if (rc == 0) curl.global_init(CURL_GLOBAL_DEFAULT);
    return rc;
}

static size_t on_answer(char *p, size_t size, size_t n, void *arg)
{
    (void)p, (void)arg;
    return size * n;
}
static void post_run(struct os_job *j)
{
    struct post *p = CONTAINER_OF(j, struct post, job);
    CURL *easy = curl.easy_init();
    struct curl_slist *headers = curl.slist_append(NULL, "Content-Type: application/json");
    p->status = 0;
    p->why[0] = 0;
    curl.easy_setopt(easy, CURLOPT_PROTOCOLS_STR, "http,https");
    curl.easy_setopt(easy, CURLOPT_URL, p->url);
    curl.easy_setopt(easy, CURLOPT_POSTFIELDS, p->sending);
    curl.easy_setopt(easy, CURLOPT_HTTPHEADER, headers);
    curl.easy_setopt(easy, CURLOPT_TIMEOUT, TIMEOUT_S);
    curl.easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
    curl.easy_setopt(easy, CURLOPT_ERRORBUFFER, p->why);
    curl.easy_setopt(easy, CURLOPT_WRITEFUNCTION, on_answer);
    if (curl.easy_perform(easy) == CURLE_OK) curl.easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &p->status);
    curl.slist_free_all(headers);
    curl.easy_cleanup(easy);
}
static void send_next(struct post *p);
static void again(struct timer *t, struct shard *s)
{
    (void)s;
    send_next(CONTAINER_OF(t, struct post, again));
}
static void post_done(struct os_job *j, void *owner)
{
    struct post *p = CONTAINER_OF(j, struct post, job);
    (void)owner;
    bool well = p->status >= 200 && p->status < 300;
    under_way_n--;
    p->busy = false;
    if (p->gone) {
        post_free(p);
        return;
    }
    if (well || p->next) {
        free(p->sending);
        p->sending = NULL;
    } else {
        p->next = p->sending;
        p->sending = NULL;
    }
    if (well) {
        p->rest_ms = 0;
        if (p->next) send_next(p);
        return;
    }
    struct strbuf url = {0};
    url_add_shown(&url, p->url);
    p->rest_ms = min_i64(p->rest_ms ? p->rest_ms * 2 : AGAIN_MS, AGAIN_MS_MAX);
    if (p->status)
        logline(LOG_WARN, "scale", "%s returned %ld; retrying in %lld s", strbuf_cstr(&url), p->status,
                (long long)p->rest_ms / 1000);
    else
        logline(LOG_WARN, "scale", "%s: %s; retrying in %lld s", strbuf_cstr(&url),
                p->why[0] ? p->why : "no answer", (long long)p->rest_ms / 1000);
    strbuf_fini(&url);
    timer_set_ms(p->shard, &p->again, p->rest_ms);
}
static void send_next(struct post *p)
{
    p->sending = p->next;
    p->next = NULL;
    p->busy = true;
    under_way_n++;
    p->job.run = post_run;
    p->job.done = post_done;
    os_submit(p->shard->os, &p->job);
}

bool post_under_way(void)
{
    return under_way_n > 0;
}
struct post *post_new(struct shard *s, const char *url)
{
    struct post *p = xcalloc(1, sizeof *p);
    *p = (struct post){.shard = s, .url = url, .again = {.fire = again}};
    return p;
}
void post_set(struct post *p, char *json_take)
{
    free(p->next);
    p->next = json_take;
    if (!p->busy && !timer_armed(&p->again)) send_next(p);
}
void post_free(struct post *p)
{
    timer_cancel(p->shard, &p->again);
    if (p->busy) {
        p->gone = true;
        return;
    }
    free(p->sending);
    free(p->next);
    free(p);
}
