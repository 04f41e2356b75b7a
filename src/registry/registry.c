/* Carries requests from the HTTP thread to the shard, and decides when each is answered.
 *
 *   job_admit ---> arrived --a read begins--> covered --it ends: job_decide--> job_reply
 *                                                          | the request changes something
 *                       job_reply <--it is read back-- writers <--another registry was first: decide again
 *
 * A request with many versions to check leaves any of these lists for `checking`. It gets a few milliseconds
 * at a time there, and arrives again when its checks are done. A large deletion stays among the writers for
 * several batches.
 *
 * Invariants:
 * 1. A response reflects all changes that any registry had acknowledged when the request arrived, unless the
 *    cluster is unavailable. Requests that change nothing and find what they ask for are then answered
 *    from memory.
 * 2. A change is acknowledged only after it has been read back from the topic.
 * 3. One change is in flight at a time. */
#include "registry/registry.h"
#include "base/logline.h"
#include "registry/authenticator.h"
#include "registry/backing.h"
#include "registry/rest.h"
#include "web/web.h"

#include <stdlib.h>

#define BODY_BYTES_MAX (4 << 20)
#define CONNECTIONS_MAX 256
#define IDLE_READ_MS 5000
#define DELETIONS_MAX 5000 /* in one batch */
#define RETRY_MS 100
#define PATIENCE_MS 1000 /* after this time, a silent cluster counts as unavailable */

struct job {
    struct os_msg msg;
    struct registry *registry;
    struct web_request *request;
    struct authentication login;
    struct rest_response response;
    struct rest_progress progress;
    size_t deletions_max, sent_n;
    struct strbuf whole_text; /* the response to a change whose first part has been written */
    struct list link;
    struct timer deadline;
    bool sent; /* its records may reach the topic, whatever the response says */
};
struct registry {
    struct registry_conf conf;
    struct shard *shard;
    struct client *client;
    struct backing *backing;
    struct authenticator *authenticator; /* NULL: there are no logins */
    struct web *web;
    struct web_probe live, ready;
    struct catalog catalog;
    struct list arrived, covered, writers, checking;
    struct timer check_timer;
    struct job *writing; /* the owner of the last append, or NULL */
    int64_t tried_offset;
    int tries;          /* appends at that offset since the last pause */
    struct timer timer; /* while busy, the end of patience; otherwise the next read */
    bool busy;
    bool silent;           /* the cluster has exhausted our patience, and has not responded since */
    bool failed;           /* the last operation */
    struct strbuf trouble; /* the last failure, until a read succeeds and no change waits */
};

/* ---- one request ---- */

static void job_reply(struct job *j)
{
    struct registry *r = j->registry;
    if (r->writing == j) r->writing = NULL;
    list_remove(&j->link);
    timer_cancel(r->shard, &j->deadline);
    j->request->status = j->response.status;
    j->request->content_type = j->response.content_type;
    struct strbuf *text = j->whole_text.n && !j->response.error ? &j->whole_text : &j->response.text;
    j->request->text = *text;
    strbuf_init(text);
    strbuf_fini(&j->whole_text);
    web_reply(j->request);
    rest_response_fini(&j->response);
    rights_fini(&j->login.rights);
    strbuf_fini(&j->login.why);
    free(j);
}

static void job_refuse(struct job *j, enum rest_error code, const char *why)
{
    struct strbuf message = {0};
    strbuf_printf(&message, "The registry %s%s", why,
                  code == REST_TIMED_OUT && j->sent ? " (the change may still take effect)" : "");
    rest_refuse(&j->response, j->request->target, code, message.s);
    strbuf_fini(&message);
    job_reply(j);
}

static struct job *jobs_pop(struct list *jobs)
{
    struct list *first = list_pop_front(jobs);
    ASSERT(jobs->next != first); /* the static analyzer cannot infer this */
    return first ? LIST_ENTRY(first, struct job, link) : NULL;
}

static void jobs_refuse(struct list *jobs, enum rest_error code, const char *why)
{
    for (struct job *j; (j = jobs_pop(jobs)) != NULL;) job_refuse(j, code, why);
}

static void job_expire(struct timer *t, struct shard *s)
{
    struct job *j = CONTAINER_OF(t, struct job, deadline);
    const struct strbuf *trouble = &j->registry->trouble;
    (void)s;
    job_refuse(j, REST_TIMED_OUT,
               trouble->n              ? trouble->s
               : j->progress.restarted ? "timed out checking the schema, because its subject kept changing"
                                       : "timed out waiting for the cluster");
}

/* Returns false if the job has moved to the checking list. Its own work does not count against its time. */
static bool job_evaluate(struct job *j)
{
    struct registry *r = j->registry;
    const struct rest_request request = {j->request->method,
                                         j->request->target,
                                         j->request->body,
                                         r->conf.default_level,
                                         backing_cluster_id(r->backing),
                                         &j->progress,
                                         j->deletions_max,
                                         r->authenticator ? &j->login.rights : NULL};
    rest_answer(&r->catalog, &request, &j->response);
    if (j->response.error != REST_UNFINISHED) return true;
    list_remove(&j->link);
    list_push_back(&r->checking, &j->link);
    if (r->writing == j) r->writing = NULL;
    if (!j->progress.restarted) timer_set_ms(r->shard, &j->deadline, r->conf.timeout_ms);
    if (!timer_armed(&r->check_timer)) timer_set_ms(r->shard, &r->check_timer, 1);
    return false;
}

/* Another registry may have added what is missing here, and consumers give up on a record whose schema is not
 * found. Errors that depend on the catalog therefore wait for the cluster, as changes do. */
static void jobs_try_memory(struct list *jobs)
{
    struct list waiting;
    list_init(&waiting);
    for (struct job *j; (j = jobs_pop(jobs)) != NULL;) {
        if (!j->response.status && !job_evaluate(j)) continue;
        bool writes = strcmp(j->request->method, "PUT") == 0 || strcmp(j->request->method, "DELETE") == 0;
        if (j->response.changes.n || j->response.error >= REST_NO_SUBJECT || (writes && !j->response.error))
            list_push_back(&waiting, &j->link);
        else job_reply(j);
    }
    list_splice(jobs, &waiting);
}

/* Returns true if the request has records to write. Otherwise it has been answered, or is being checked. */
static bool job_decide(struct job *j)
{
    if (!job_evaluate(j)) return false;
    if (j->response.changes.n) return true;
    job_reply(j);
    return false;
}

/* ---- the topic ---- */

static void operation_begin(struct registry *r)
{
    r->busy = true;
    list_splice(&r->covered, &r->arrived);
    timer_set_ms(r->shard, &r->timer, PATIENCE_MS);
}

static void registry_read(struct registry *r)
{
    operation_begin(r);
    backing_read(r->backing);
}

/* Appends twice at most without progress, as when a new topic is not visible yet. The caller then pauses. */
static void registry_write(struct registry *r)
{
    if (r->tried_offset != backing_offset(r->backing)) r->tries = 0;
    r->tried_offset = backing_offset(r->backing);
    LIST_FOREACH(it, &r->writers)
    {
        struct job *j = LIST_ENTRY(it, struct job, link);
        if (r->tries == 2) return;
        if (!job_decide(j)) continue;
        r->tries++;
        r->writing = j;
        j->sent = true;
        j->sent_n = j->response.changes.n;
        operation_begin(r);
        backing_append_take(r->backing, &j->response.changes, os_wall_ms(r->shard->os));
        return;
    }
}

static void registry_use_memory(struct registry *r)
{
    if (!backing_loaded(r->backing)) return;
    jobs_try_memory(&r->covered);
    jobs_try_memory(&r->arrived);
}

static void registry_tick(struct timer *t, struct shard *s)
{
    struct registry *r = CONTAINER_OF(t, struct registry, timer);
    (void)s;
    r->tries = 0;
    r->silent |= r->busy;
    if (r->busy) registry_use_memory(r);
    else registry_read(r);
}

static void operation_succeeded(struct registry *r)
{
    r->silent = r->failed = false;
    for (struct job *j; (j = jobs_pop(&r->covered)) != NULL;)
        if (job_decide(j)) list_push_back(&r->writers, &j->link);
    registry_write(r);
    if (r->trouble.n && list_empty(&r->writers)) {
        logline(LOG_INFO, "registry", "topic %s is readable", r->conf.topic);
        strbuf_reset(&r->trouble);
    }
    if (!r->busy && !list_empty(&r->arrived)) registry_read(r);
}

static void operation_failed(struct registry *r, enum backing_result result, const char *why)
{
    if (!r->trouble.n) logline(LOG_WARN, "registry", "%s", why);
    strbuf_reset(&r->trouble);
    strbuf_add_cstr(&r->trouble, why);
    /* A single failure usually means that the leader has moved, which the retry finds out. */
    if (r->failed || result == BACKING_REFUSED) registry_use_memory(r);
    r->failed = true;
    if (result != BACKING_REFUSED) return;
    jobs_refuse(&r->covered, REST_STORE_FAILED, why);
    jobs_refuse(&r->writers, REST_STORE_FAILED, why);
}

static void job_appended(struct job *j)
{
    struct registry *r = j->registry;
    if (!j->response.partial) {
        job_reply(j);
        return;
    }
    if (!j->whole_text.n) strbuf_add_slice(&j->whole_text, strbuf_slice(&j->response.text));
    r->writing = NULL;
    timer_set_ms(r->shard, &j->deadline, r->conf.timeout_ms);
}

/* Only deletions can be split. The job stays among the writers if fewer of them may help. */
static void job_too_large(struct job *j, const char *why)
{
    size_t fewer = min_size(j->deletions_max, j->sent_n) / 2;
    if (fewer && j->response.deletes) j->deletions_max = fewer;
    else job_refuse(j, REST_TOO_LARGE, why);
}

static void operation_done_cb(void *arg, enum backing_result result, const char *why)
{
    struct registry *r = arg;
    r->busy = false;
    if (r->writing && backing_appended(r->backing)) job_appended(r->writing);
    else if (r->writing && result == BACKING_TOO_LARGE) job_too_large(r->writing, why);
    if (result == BACKING_CURRENT) operation_succeeded(r);
    else if (result == BACKING_TOO_LARGE) registry_read(r);
    else operation_failed(r, result, why);
    bool waited_for = !list_empty(&r->arrived) || !list_empty(&r->covered) || !list_empty(&r->writers);
    if (!r->busy) timer_set_ms(r->shard, &r->timer, waited_for ? RETRY_MS : IDLE_READ_MS);
}

/* ---- HTTP ---- */

static void job_queue(struct job *j)
{
    struct registry *r = j->registry;
    list_push_back(&r->arrived, &j->link);
    if (!r->busy) registry_read(r);
    if (r->silent) registry_use_memory(r);
}

static void job_admit(struct authentication *login)
{
    struct job *j = CONTAINER_OF(login, struct job, login);
    if (login->error == REST_UNAUTHORIZED)
        web_reply_header(j->request, "WWW-Authenticate",
                         "Basic realm=\"moldau registry\", charset=\"UTF-8\"");
    if (login->error) {
        job_refuse(j, login->error, strbuf_cstr(&login->why));
        return;
    }
    timer_set_ms(j->registry->shard, &j->deadline, j->registry->conf.timeout_ms);
    job_queue(j);
}

static void job_arrive(struct os_msg *m, void *owner)
{
    struct job *j = CONTAINER_OF(m, struct job, msg);
    (void)owner;
    j->login = (struct authentication){.header = web_header(j->request, "Authorization"), .done = job_admit};
    if (j->registry->authenticator) authenticator_check(j->registry->authenticator, &j->login);
    else job_admit(&j->login);
}

static void check_tick(struct timer *t, struct shard *s)
{
    struct registry *r = CONTAINER_OF(t, struct registry, check_timer);
    struct job *j = jobs_pop(&r->checking);
    if (j && job_evaluate(j)) {
        rest_response_fini(&j->response);
        job_queue(j);
    }
    if (!list_empty(&r->checking)) timer_set_ms(s, t, 1);
}

/* The listener refuses some requests by itself. */
static void refusal_cb(struct web_request *q)
{
    struct rest_response response = {0};
    while (q->text.n && q->text.s[q->text.n - 1] == '\n') q->text.s[--q->text.n] = 0;
    rest_refuse(&response, q->target ? q->target : "", (enum rest_error)q->status, strbuf_cstr(&q->text));
    strbuf_reset(&q->text);
    strbuf_add_slice(&q->text, strbuf_slice(&response.text));
    q->content_type = response.content_type;
    rest_response_fini(&response);
}

static void request_cb(void *arg, struct web_request *q)
{
    struct job *j = xmalloc(sizeof *j);
    *j = (struct job){.msg.run = job_arrive,
                      .deadline.fire = job_expire,
                      .registry = arg,
                      .request = q,
                      .deletions_max = DELETIONS_MAX};
    list_init(&j->link);
    os_post_any(j->registry->shard->os, &j->msg);
}

/* A loaded registry serves schemas from memory while the cluster is down, so it stays ready. */
static const char *registry_why_unready(void *arg)
{
    const struct registry *r = arg;
    return backing_loaded(r->backing) ? NULL : "the schemas have not been read from the cluster yet";
}

static int registry_listen(struct registry *r, uint16_t *port_out, struct strbuf *why)
{
    static const char *const headers[] = {"X-Content-Type-Options", "nosniff"};
    r->live = (struct web_probe){.loop = r->shard->os};
    r->ready = (struct web_probe){r->shard->os, registry_why_unready, r};
    const struct web_route routes[] = {{"GET", WEB_LIVE, 0, web_probe, &r->live},
                                       {"GET", WEB_READY, 0, web_probe, &r->ready},
                                       {.body_bytes_max = BODY_BYTES_MAX, .answer = request_cb, .arg = r}};
    /* A page under another name has no login. */
    bool locked = r->conf.accounts && !r->conf.accounts->anonymous.rights.n;
    const struct web_config config = {.setting = "--listen",
                                      .host = r->conf.host,
                                      .port = r->conf.port,
                                      .routes = routes,
                                      .routes_n = NELEMS(routes),
                                      .refusal = refusal_cb,
                                      .names = locked ? "*" : r->conf.allowed_hosts,
                                      .certificate = r->conf.certificate,
                                      .key = r->conf.key,
                                      .connections_max = CONNECTIONS_MAX,
                                      .headers = headers,
                                      .headers_n = NELEMS(headers)};
    return web_start(&config, port_out, &r->web, why);
}

int registry_new(struct shard *shard, const struct registry_conf *conf, uint16_t *port_out,
                 struct registry **out, struct strbuf *why)
{
    const struct client_conf client_conf = {.bootstrap = conf->bootstrap,
                                            .client_id = "moldau-registry",
                                            .impatient = true,
                                            .security = conf->security};
    struct client *client;
    int rc = client_new(shard, &client_conf, &client, why);
    if (rc) return rc;
    struct registry *r = xmalloc(sizeof *r);
    *r = (struct registry){.conf = *conf,
                           .shard = shard,
                           .client = client,
                           .timer.fire = registry_tick,
                           .check_timer.fire = check_tick};
    list_init(&r->arrived);
    list_init(&r->covered);
    list_init(&r->writers);
    list_init(&r->checking);
    catalog_init(&r->catalog);
    r->backing = backing_new(client, conf->topic, &r->catalog, operation_done_cb, r);
    timer_set_ms(shard, &r->timer, 0);
    if (conf->accounts) rc = authenticator_new(shard, conf->accounts, &r->authenticator, why);
    if (rc == 0) rc = registry_listen(r, port_out, why);
    if (rc) registry_free(r);
    else *out = r;
    return rc;
}

void registry_free(struct registry *r)
{
    web_stop(r->web);
    if (r->authenticator) authenticator_stop(r->authenticator);
    while (r->web && web_busy(r->web)) {
        shard_turn(r->shard, os_mono_ns(r->shard->os) + 1000000);
        jobs_refuse(&r->checking, REST_TIMED_OUT, "is shutting down");
        if (!r->silent && !r->trouble.n) continue;
        list_splice(&r->writers, &r->covered);
        list_splice(&r->writers, &r->arrived);
        jobs_refuse(&r->writers, REST_TIMED_OUT, "is shutting down");
    }
    web_free(r->web);
    if (r->authenticator) authenticator_free(r->authenticator);
    timer_cancel(r->shard, &r->timer);
    timer_cancel(r->shard, &r->check_timer);
    backing_free(r->backing);
    client_free(r->client);
    catalog_fini(&r->catalog);
    strbuf_fini(&r->trouble);
    free(r);
}
