#include "access/audit.h"
#include "base/hash.h"
#include "base/err.h"
#include "base/logline.h"
#include "os/page_cache.h"

#include <stdio.h>
#include <stdlib.h>

#define WAITING_BYTES_MAX (4u << 20)

/* A failed write can leave half a line, which would spoil the next one. */
static int end_last_line(struct os *os, int fd)
{
    struct os_stat st;
    char last = '\n';
    int rc = os_fstat(os, fd, &st);
    if (rc == 0 && st.size && os_pread(os, fd, &last, 1, st.size - 1) < 0) rc = ERR_IO;
    return rc || last == '\n' ? rc : os_pwrite(os, fd, "\n", 1, 0);
}
static void put(struct audit *a)
{
    struct os *os = a->shard->os;
    int fd = os_open(os, a->path, OS_WRITE | OS_CREATE | OS_APPEND);
    a->rc = fd < 0 ? fd : a->fails ? end_last_line(os, fd) : 0;
    if (a->rc == 0) a->rc = os_pwrite(os, fd, a->writing.s, a->writing.n, 0);
    if (a->rc == 0) a->rc = os_flush(os, fd);
    if (a->rc) snprintf(a->why, sizeof a->why, "%s", os_why());
    if (fd >= 0) os_close(os, fd);
}
static void run(struct os_job *j)
{
    put(CONTAINER_OF(j, struct audit, job));
}
static void begin(struct audit *a)
{
    struct strbuf empty = a->writing;
    a->writing = a->waiting;
    a->waiting = empty;
    a->busy = true;
    os_submit(a->shard->os, &a->job);
}
static void done(struct os_job *j, void *owner)
{
    struct audit *a = CONTAINER_OF(j, struct audit, job);
    (void)owner;
    a->busy = false;
    a->fails = a->rc != 0;
    if (a->rc)
        logline(LOG_ERROR, "audit", "%s cannot be written, so audit events are lost: %s", a->path, a->why);
    if (a->lost)
        logline(LOG_ERROR, "audit",
                "%lld audit events were dropped because they arrived faster than they could be written",
                (long long)a->lost);
    a->lost = 0;
    strbuf_reset(&a->writing);
    if (a->waiting.n) begin(a);
}

void audit_init(struct audit *a, struct shard *s, const struct conf *c, struct audit *(*of)(struct shard *s))
{
    *a = (struct audit){.shard = s, .of = of, .path = conf_str(c, CONF_MOLDAU_AUDIT_LOG)};
    if (a->path && !*a->path) a->path = NULL;
    a->all = strcmp(conf_str(c, CONF_MOLDAU_AUDIT_EVENTS), "all") == 0;
    a->job.run = run;
    a->job.done = done;
    strbuf_init(&a->waiting);
    strbuf_init(&a->writing);
}
void audit_fini(struct audit *a)
{
    if (a->waiting.n) {
        struct strbuf rest = a->waiting;
        a->waiting = a->writing;
        a->writing = rest;
        put(a);
    }
    strbuf_fini(&a->waiting);
    strbuf_fini(&a->writing);
}

static void member(struct strbuf *b, const char *name, struct slice value)
{
    if (!value.p) return;
    strbuf_printf(b, ",\"%s\":", name);
    strbuf_add_json(b, value);
}
static void tell(struct audit *a, const struct audit_event *e)
{
    char more[LOG_PACE_BYTES];
    if (log_may(&a->pace, os_mono_ns(a->shard->os), more))
        logline(LOG_INFO, "access", "%s from %.*s is denied %s%s%s %.*s: %s%s", e->principal, (int)e->host.n,
                (const char *)e->host.p, e->operation ? e->operation : e->what, e->resource ? " on " : "",
                e->resource ? e->resource : "", (int)min_size(e->name.n, 249),
                e->name.n ? (const char *)e->name.p : "", e->why, more);
}
/* Shard 0 knows who was told. */
struct hint {
    struct os_msg msg;
    struct audit *(*of)(struct shard *s);
    uint64_t client;
    char *text;
};
static void tell_hint(struct os_msg *m, void *owner)
{
    struct hint *x = CONTAINER_OF(m, struct hint, msg);
    struct audit *a = x->of(owner);
    uint64_t *known = &a->hinted[x->client % NELEMS(a->hinted)];
    if (*known != x->client) logline(LOG_WARN, "access", "%s", x->text);
    *known = x->client;
    free(x->text);
    free(x);
}
void audit_hint(struct audit *a, const char *principal, struct slice client_id, const char *hint)
{
    struct hint *x = xcalloc(1, sizeof *x);
    struct strbuf b;
    strbuf_init(&b);
    strbuf_printf(&b, "%s, client %.*s: %s", principal, (int)min_size(client_id.n, 100),
                  client_id.n ? (const char *)client_id.p : "", hint);
    *x = (struct hint){.msg.run = tell_hint, .of = a->of, .client = hash_bytes(1, b.s, b.n) | 1, .text = b.s};
    shard_send(a->shard, 0, &x->msg);
}
void audit_login(struct audit *a, const char *peer, struct slice host, const char *mechanism, const char *why)
{
    char more[LOG_PACE_BYTES];
    if (log_may(&a->pace, os_mono_ns(a->shard->os), more))
        logline(LOG_WARN, peer, "login with %s refused%s%s", mechanism, why, more);
    const struct audit_event e = {
        .host = host, .what = "login", .operation = mechanism, .why = why + strspn(why, ": ")};
    if (a->path) audit_note(a, &e);
}
void audit_note(struct audit *a, const struct audit_event *e)
{
    struct strbuf *b = &a->waiting;
    if (!a->path) {
        tell(a, e);
        return;
    }
    if (b->n > WAITING_BYTES_MAX) {
        a->lost++;
        return;
    }
    strbuf_printf(b, "{\"time\":%lld,\"allowed\":%s", (long long)os_wall_ms(a->shard->os),
                  e->allowed ? "true" : "false");
    member(b, "principal", slice_cstr(e->principal));
    member(b, "host", e->host);
    member(b, "client", e->client_id);
    member(b, "request", slice_cstr(e->what));
    member(b, "operation", slice_cstr(e->operation));
    member(b, "resource", slice_cstr(e->resource));
    member(b, "name", e->name);
    member(b, "why", slice_cstr(e->why));
    strbuf_add_cstr(b, "}\n");
    if (!a->busy) begin(a);
}
