/* The pages and calls, and how a call reaches the loop and a worker. Calls are POSTs, which web.c refuses if
 * another site's page sends them. */
#include "console/console_int.h"
#include "console/brokers.h"
#include "console/staging.h"
#include "console/status.h"

#include <stdlib.h>

#define BODY_BYTES_MAX (4 << 20)
#define PUBLIC_BODY_BYTES_MAX 4096

#define SCRIPT(X, name) X(name, #name ".js", "text/javascript; charset=utf-8")
// clang-format off
#define FILES(X) \
    X(index, "index.html", "text/html; charset=utf-8") \
    X(style, "style.css", "text/css; charset=utf-8") \
    X(icon, "icon.svg", "image/svg+xml") \
    SCRIPT(X, access) \
    SCRIPT(X, alarms) \
    SCRIPT(X, api) \
    SCRIPT(X, attention) \
    SCRIPT(X, backups) \
    SCRIPT(X, causes) \
    SCRIPT(X, chart) \
    SCRIPT(X, cluster) \
    SCRIPT(X, connect) \
    SCRIPT(X, dialog) \
    SCRIPT(X, dom) \
    SCRIPT(X, fields) \
    SCRIPT(X, format) \
    SCRIPT(X, groups) \
    SCRIPT(X, health) \
    SCRIPT(X, losses) \
    SCRIPT(X, main) \
    SCRIPT(X, monitor) \
    SCRIPT(X, moving) \
    SCRIPT(X, msk) \
    SCRIPT(X, partitions) \
    SCRIPT(X, policies) \
    SCRIPT(X, record) \
    SCRIPT(X, records) \
    SCRIPT(X, rules) \
    SCRIPT(X, scaling) \
    SCRIPT(X, schemas) \
    SCRIPT(X, service) \
    SCRIPT(X, settings) \
    SCRIPT(X, status) \
    SCRIPT(X, table) \
    SCRIPT(X, tasks) \
    SCRIPT(X, topics) \
    SCRIPT(X, traffic) \
    SCRIPT(X, transfer)
// clang-format on

#define X(name, file, type) WEB_EMBED(console_page_##name, "src/console/page/" file)
FILES(X)
#undef X

static const struct call calls[] = {
    {"/api/session", CALL_PUBLIC, session_describe, NULL, NULL},
    {"/api/sign-in", CALL_PUBLIC, signin_admit, signin_check, signin_end},
    {"/api/sign-out", 0, session_end, NULL, NULL},
    {"/oidc/start", CALL_PUBLIC | CALL_GET, NULL, oidc_start, NULL},
    {"/oidc/callback", CALL_PUBLIC | CALL_GET, NULL, oidc_finish, session_begin},
    {"/api/audit", 0, NULL, audit_read, NULL},
    {"/api/summary", CALL_CLUSTER | CALL_LISTS, lists_summary, NULL, NULL},
    {"/api/brokers", CALL_CLUSTER, brokers_read, NULL, NULL},
    {"/api/topics", CALL_CLUSTER | CALL_LISTS, lists_topics, NULL, NULL},
    {"/api/groups", CALL_CLUSTER | CALL_LISTS, lists_groups, NULL, NULL},
    {"/api/group", CALL_CLUSTER | CALL_LISTS, status_group, NULL, NULL},
    {"/api/history", CALL_CLUSTER | CALL_LATER, lags_history, NULL, NULL},
    {"/api/run", CALL_CLUSTER, NULL, actions_run, NULL},
    {"/api/records", CALL_CLUSTER | CALL_LINK, NULL, reading_page, NULL},
    {"/api/count", CALL_CLUSTER | CALL_LINK, NULL, reading_count, NULL},
    {"/api/download", CALL_CLUSTER | CALL_LINK, NULL, reading_download, NULL},
    {"/api/upload", CALL_CLUSTER | CALL_LINK, staging_lend, writing_upload, NULL},
    {"/api/staging", CALL_CLUSTER, staging_run, NULL, NULL},
    {"/api/send-back", CALL_CLUSTER | CALL_LINK, NULL, writing_send_back, NULL},
    {"/api/settings", CALL_CLUSTER, settings_describe, NULL, NULL},
    {"/api/traffic", CALL_CLUSTER, traffic_read, NULL, NULL},
    {"/api/moving", CALL_CLUSTER, moving_read, NULL, NULL},
    {"/api/move", CALL_CLUSTER, moving_admit, moving_audit, moving_start},
    {"/api/scaling", CALL_CLUSTER, NULL, scaling_run, NULL},
    {"/api/msk", CALL_CLUSTER, NULL, msk_clusters_run, msk_clusters_forget},
    {"/api/msk-open", CALL_CLUSTER, NULL, msk_login_read, msk_open},
    {"/api/member-counts", CALL_CLUSTER | CALL_LINK, NULL, members_count, NULL},
    {"/api/connect", CALL_CLUSTER, NULL, connectors_run, NULL},
    {"/api/registry", CALL_CLUSTER | CALL_LINK, NULL, subjects_change, NULL},
    {"/api/subjects", CALL_CLUSTER | CALL_LISTS | CALL_LINK, NULL, subjects_read, subjects_add_topics},
};

/* ---- workers ---- */
static struct crew *crew_of(struct ask *a)
{
    return a->cluster ? &a->cluster->crew : &a->console->crew;
}

static void crew_dispatch(struct crew *crew)
{
    for (; crew->free && !list_empty(&crew->queue); crew->free--) {
        struct ask *a = LIST_ENTRY(list_pop_front(&crew->queue), struct ask, queued);
        if (a->call->flags & CALL_LINK) {
            a->link = a->cluster->links ? a->cluster->links : xcalloc(1, sizeof *a->link);
            a->cluster->links = a->link->next;
        }
        os_submit(a->console->shard.os, &a->job);
    }
}

static void ask_work(struct os_job *j)
{
    struct ask *a = CONTAINER_OF(j, struct ask, job);
    if (ask_abandoned(a)) ask_fail(a, 503, "the console is shutting down");
    else a->call->work(a);
    if (a->status == 403 && a->cluster && !ask_flag(a, "preview"))
        audit_end(a, ask_text(a, "action", a->call->path + strlen("/api/")), "");
    if (a->link && a->link->caller.loop) caller_hand_over(&a->link->caller);
}

static void ask_worked(struct os_job *j, void *owner)
{
    struct ask *a = CONTAINER_OF(j, struct ask, job);
    struct crew *crew = crew_of(a);
    if (a->cluster && a->link) {
        a->link->used_ms = os_mono_ms(((struct shard *)owner)->os);
        a->link->next = a->cluster->links;
        a->cluster->links = a->link;
    }
    staging_return(a);
    if (a->changes) cluster_changed(a->cluster);
    if (!a->status && a->call->end) a->call->end(a);
    ask_reply(a);
    crew->free++;
    crew_dispatch(crew);
}

/* ---- the loop ---- */
void ask_proceed(struct ask *a)
{
    const struct call *call = a->call;
    if (call->begin) call->begin(a);
    if (call->flags & CALL_LATER) return;
    if (a->status || !call->work) {
        ask_reply(a);
        return;
    }
    a->job = (struct os_job){.run = ask_work, .done = ask_worked};
    list_push_back(&crew_of(a)->queue, &a->queued);
    crew_dispatch(crew_of(a));
}

static void ask_arrived(struct os_msg *m, void *owner)
{
    struct ask *a = CONTAINER_OF(m, struct ask, job.msg);
    const struct setup *s = a->console->setup;
    unsigned flags = a->call->flags;
    (void)owner;
    a->result = json_object();
    if (!(flags & CALL_PUBLIC) && !session_find(a)) ask_fail(a, 401, "your session has ended; sign in again");
    if (!a->status && !(flags & CALL_GET)) {
        a->body = json_loadb((const char *)a->request->body.p, a->request->body.n, 0, NULL);
        if (!json_is_object(a->body))
            ask_fail(a, 400, "the request must be a JSON object without zero bytes");
    }
    if (flags & CALL_CLUSTER) {
        struct cluster *c = cluster_find(a->console, ask_text(a, "cluster", ""));
        if (c && person_role(&a->person, s, c->setup, NULL)) a->cluster = c;
        else ask_fail(a, 404, "there is no such cluster");
    }
    if (a->status) ask_reply(a);
    else if (flags & CALL_LISTS) cluster_consult(a->cluster, a);
    else ask_proceed(a);
}

/* ---- the HTTP thread ---- */
static void call_received(void *console, struct web_request *q)
{
    struct ask *a = xcalloc(1, sizeof *a);
    a->console = console;
    a->request = q;
    a->call = calls;
    while (strcmp(a->call->path, q->path) != 0) a->call++;
    a->job.msg.run = ask_arrived;
    os_post_any(a->console->shard.os, &a->job.msg);
}

/* The console stays ready when a cluster fails later, so that it can show the failure. */
static const char *console_why_unready(void *arg)
{
    const struct console *c = arg;
    for (size_t i = 0; i < c->clusters_n; i++)
        if (c->clusters[i].heard_ms) return NULL;
    return "no cluster has responded yet";
}

struct web_route *console_routes(struct console *c, struct arena *a, size_t *n)
{
    const struct {
        const char *path;
        struct web_page page;
    } files[] = {
#define X(name, file, type) {"/" file, {type, WEB_EMBEDDED(console_page_##name)}},
        FILES(X)
#undef X
    };
    struct web_route *v = arena_zalloc(a, NELEMS(files) + NELEMS(calls) + 2, sizeof *v);
    struct web_probe *probes = arena_zalloc(a, 2, sizeof *probes);
    struct web_page *pages = arena_zalloc(a, NELEMS(files), sizeof *pages);
    probes[0] = (struct web_probe){.loop = c->shard.os};
    probes[1] = (struct web_probe){c->shard.os, console_why_unready, c};
    *n = 0;
    v[(*n)++] = (struct web_route){"GET", WEB_LIVE, 0, web_probe, &probes[0]};
    v[(*n)++] = (struct web_route){"GET", WEB_READY, 0, web_probe, &probes[1]};
    for (size_t i = 0; i < NELEMS(files); i++) {
        pages[i] = files[i].page;
        v[(*n)++] = (struct web_route){"GET", i ? files[i].path : "/", 0, web_page, &pages[i]};
    }
    for (const struct call *x = calls; x < calls + NELEMS(calls); x++)
        v[(*n)++] = (struct web_route){x->flags & CALL_GET ? "GET" : "POST", x->path,
                                       x->flags & CALL_PUBLIC ? PUBLIC_BODY_BYTES_MAX : BODY_BYTES_MAX,
                                       call_received, c};
    return v;
}
