/* The mirrors of a shard follow the metadata.
 *
 *   mirrors_changed --soon--> reconcile -> link_new -> load (pool) -> clients -> copies_wake, round_start
 *                                       \-> link_kill --job and round have ended--> link_free */
#include "mirror/mirror_int.h"
#include "client/security.h"
#include "metrics/mirror_gauges.h"

#include <stdio.h>
#include <stdlib.h>

#define FILES_PREFIX ".moldau-mirror-"
#define RECONCILE_MS 10 /* once for the many changes of a large topic */
#define LOAD_AGAIN_MS 5000

struct login_job {
    struct os_job job;
    struct link *link;
    struct os *os;
    struct arena arena;
    struct kp_alter_mirror_request login;
    const char *prefix, *source;
    bool named;
    struct client_security *security;
    int rc, files_n;
    struct strbuf why;
};

struct link *link_find(const struct broker *b, struct slice name)
{
    if (!b->mirrors) return NULL;
    LIST_FOREACH(it, &b->mirrors->links)
    {
        struct link *l = LIST_ENTRY(it, struct link, in_mirrors);
        if (!l->dead && slice_eq_cstr(name, l->name)) return l;
    }
    return NULL;
}

void link_note_trouble(struct link *l, const char *text)
{
    if (text && !l->trouble.n)
        logline(LOG_WARN, "mirror", "%s cannot use its source: %s; retrying", l->name, text);
    if (!text && l->trouble.n) logline(LOG_INFO, "mirror", "%s reaches its source again", l->name);
    strbuf_reset(&l->trouble);
    if (text) strbuf_add_cstr(&l->trouble, text);
}

/* ---- the login ---- */
static const char *files_prefix(const struct link *l, struct arena *a)
{
    return arena_printf(a, "%s/" FILES_PREFIX "%s-%lld-%d-", l->b->node->meta_dir, l->name,
                        (long long)l->version, l->b->shard->id);
}

static int leftover_remove_cb(void *arg, const char *name, bool is_dir)
{
    const struct broker *b = arg;
    char path[4400];
    if (is_dir || strncmp(name, FILES_PREFIX, strlen(FILES_PREFIX)) != 0) return 0;
    snprintf(path, sizeof path, "%s/%s", b->node->meta_dir, name);
    return os_unlink(b->shard->os, path);
}

void mirrors_remove_leftovers(struct broker *b)
{
    if (os_list_dir(b->shard->os, b->node->meta_dir, leftover_remove_cb, b))
        logline(LOG_WARN, b->node->meta_dir, "cannot remove the login files of earlier mirrors: %s",
                os_why());
}

static void job_free(struct login_job *x)
{
    for (int32_t i = 0; i < x->login.settings_n; i++)
        explicit_bzero((void *)(uintptr_t)x->login.settings[i].value.p, x->login.settings[i].value.n);
    for (int32_t i = 0; i < x->login.files_n; i++)
        if (x->login.files[i].contents.n)
            explicit_bzero((void *)(uintptr_t)x->login.files[i].contents.p, x->login.files[i].contents.n);
    x->link->files_n = (int)max_i64(x->link->files_n, x->files_n);
    x->link->loading = NULL;
    client_security_free(x->security);
    arena_fini(&x->arena);
    strbuf_fini(&x->why);
    free(x);
}

static void job_run(struct os_job *j)
{
    struct login_job *x = CONTAINER_OF(j, struct login_job, job);
    if (x->rc == 0)
        x->rc = login_load(x->os, &x->login, x->named, x->prefix, &x->files_n, &x->security, &x->why);
}

static int link_connect(struct link *l, struct login_job *x)
{
    struct client_conf conf = {.bootstrap = x->source,
                               .client_id = arena_printf(&x->arena, "moldau-mirror-%s", l->name),
                               .timeout_ms = MIRROR_CALL_MS,
                               .impatient = true,
                               .response_bytes_max = 256 << 20,
                               .security = x->security};
    int rc = client_new(l->b->shard, &conf, &l->asks, &x->why);
    if (rc) return rc;
    conf.bootstrap = NULL;
    conf.awaits_slow_responses = true;
    rc = client_new(l->b->shard, &conf, &l->fetches, &x->why);
    ASSERT(rc == 0); /* no address was given that could be wrong */
    l->security = x->security;
    x->security = NULL;
    return 0;
}

static void job_done(struct os_job *j, void *owner)
{
    struct login_job *x = CONTAINER_OF(j, struct login_job, job);
    struct link *l = x->link;
    if (!l->dead) {
        int rc = x->rc ? x->rc : link_connect(l, x);
        link_note_trouble(l, rc ? strbuf_cstr(&x->why) : NULL);
        if (rc) timer_set_ms(owner, &l->load_again, LOAD_AGAIN_MS);
    }
    job_free(x);
    if (l->dead) {
        mirrors_changed(l->b);
        return;
    }
    copies_wake(l);
    round_start(l);
}

static void link_load(struct timer *t, struct shard *s)
{
    struct link *l = CONTAINER_OF(t, struct link, load_again);
    struct mirror m;
    if (!mirror_find(&l->b->image, slice_cstr(l->name), &m) || m.version != l->version || !mirror_runs(&m))
        return;
    struct login_job *x = l->loading = xcalloc(1, sizeof *x);
    *x = (struct login_job){.job = {.run = job_run, .done = job_done}, .link = l, .os = s->os};
    arena_init(&x->arena);
    x->named = mirror_source_is_named(m.source);
    struct slice address = x->named ? login_named_address(&l->b->conf, m.source) : m.source;
    if (x->named) login_named(&l->b->conf, m.source, &x->arena, &x->login);
    else mirror_login(&m, &x->arena, &x->login);
    if (!address.n) {
        x->rc = ERR_INVALID_CONFIG;
        strbuf_printf(&x->why,
                      "the source is not a list of HOST:PORT, and the file of broker %d has no "
                      "moldau.mirror.source.%s.bootstrap.servers",
                      l->b->node->id, (const char *)m.source.p);
    } else if (!x->named) x->rc = login_check_aws(&l->b->conf, &x->login, address, &x->why);
    x->prefix = files_prefix(l, &x->arena);
    x->source = arena_strndup(&x->arena, address.p, address.n);
    os_submit(s->os, &x->job);
}

/* ---- links ---- */
static void round_due(struct timer *t, struct shard *s)
{
    (void)s;
    round_start(CONTAINER_OF(t, struct link, round_timer));
}

static struct link *link_new(struct mirrors *ms, const struct mirror *m)
{
    struct link *l = xcalloc(1, sizeof *l);
    *l = (struct link){.b = ms->b,
                       .name = xstrndup(m->name.p, m->name.n),
                       .version = m->version,
                       .load_again.fire = link_load,
                       .round_timer.fire = round_due};
    list_init(&l->syncs);
    copies_init(l);
    list_push_back(&ms->links, &l->in_mirrors);
    link_load(&l->load_again, ms->b->shard);
    return l;
}

static void link_kill(struct link *l)
{
    if (l->dead) return;
    l->dead = true;
    timer_cancel(l->b->shard, &l->load_again);
    timer_cancel(l->b->shard, &l->round_timer);
    descriptions_answer(l->b, &l->syncs, NULL);
    round_cancel(l);
    copies_fini(l);
    if (l->asks) client_free(l->asks);
    if (l->fetches) client_free(l->fetches);
    l->asks = l->fetches = NULL;
}

static void link_free(struct link *l)
{
    struct arena a;
    if (l->loading) job_free(l->loading);
    round_free(l);
    arena_init(&a);
    login_remove_files(l->b->shard->os, files_prefix(l, &a), l->files_n);
    arena_fini(&a);
    client_security_free(l->security);
    if (l->reserving) change_fini(l->reserving);
    free(l->reserving);
    list_remove(&l->in_mirrors);
    strbuf_fini(&l->trouble);
    strbuf_fini(&l->summary.problems);
    strbuf_fini(&l->summary.notes);
    strbuf_fini(&l->summary.behind);
    free(l->name);
    free(l);
}

static void wait_tell(const struct image *im, const struct link *l)
{
    struct strbuf why = {0};
    (void)imports_check_nodes(im, &why);
    logline(LOG_WARN, "mirror", "mirror %s waits: %s", l->name, strbuf_cstr(&why));
    strbuf_fini(&why);
}

static void reconcile(struct timer *t, struct shard *s)
{
    struct mirrors *ms = CONTAINER_OF(t, struct mirrors, reconcile);
    const struct image *im = &ms->b->image;
    struct mirror m;
    LIST_FOREACH(it, &ms->links)
    {
        struct link *l = LIST_ENTRY(it, struct link, in_mirrors);
        if (!mirror_find(im, slice_cstr(l->name), &m) || !mirror_runs(&m) || m.version != l->version)
            link_kill(l);
        if (l->dead && !l->loading && !l->round && !l->reserving) link_free(l);
    }
    for (size_t it = 0; mirror_next(im, &it, &m);) {
        if (!mirror_runs(&m)) continue;
        struct link *l = link_find(ms->b, m.name);
        if (!l) l = link_new(ms, &m);
        if (l->throttle != m.throttle) l->paid_ns = 0;
        l->throttle = m.throttle;
        l->paused = !mirror_copies(im, &m);
        bool waits = l->paused && m.state == MIRROR_ACTIVE;
        if (waits && !l->waits && s->id == 0) wait_tell(im, l);
        l->waits = waits;
        if (s->id == 0 && !timer_armed(&l->round_timer)) round_start(l);
    }
    if (!list_empty(&ms->links)) copies_reconcile(ms);
}

/* ---- the shard's mirrors ---- */
static void add_gauges(struct broker *b, struct mirror_gauges *g)
{
    struct kp_mirror_status_response_progress x;
    LIST_FOREACH(it, &b->mirrors->links)
    {
        struct link *l = LIST_ENTRY(it, struct link, in_mirrors);
        if (l->dead) continue;
        struct mirror_gauge *sum = mirror_gauge_of(g, l->name);
        sum->paused = l->paused && !l->waits;
        sum->problems += l->waits && b->shard->id == 0;
        sum->copied_bytes += l->copied_bytes;
        for (size_t i = 0; i < l->summary.problems.n; i++) sum->problems += l->summary.problems.s[i] == '\n';
        if (b->shard->id == 0 && mirrors_coordinator(&b->image) == b->node->id) {
            sum->lag_unknown |= !l->summary.ended_ms || !l->summary.reached || l->summary.incomplete;
            sum->age_unknown |= l->summary.ended_ms && l->summary.incomplete;
        }
        MAP_FOREACH(at, struct part, p, &b->parts.map)
        {
            if (!copy_progress(l, p, &x)) continue;
            sum->partitions++;
            bool troubled = x.problem.p || (!l->paused && !x.throttled && x.silent_ms > MIRROR_SILENT_MS);
            sum->problems += troubled && !x.gone;
            sum->lag_unknown |= !x.gone && (x.source_end_offset < 0 || troubled || l->paused);
            sum->age_unknown |= !x.gone && x.lag_ms < 0;
            sum->lag += max_i64(x.source_end_offset - x.high_watermark, 0);
            if (!x.gone) sum->lag_ms = max_i64(sum->lag_ms, x.lag_ms);
        }
    }
}

void mirrors_changed(struct broker *b)
{
    struct mirrors *ms = b->mirrors;
    if (ms && !ms->stopped && !timer_armed(&ms->reconcile))
        timer_set_ms(b->shard, &ms->reconcile, RECONCILE_MS);
}

/* A pause cannot wait for the reconciliation, or records would be copied after it has been confirmed. */
static void links_pause(struct mirrors *ms)
{
    struct mirror m;
    LIST_FOREACH(it, &ms->links)
    {
        struct link *l = LIST_ENTRY(it, struct link, in_mirrors);
        l->paused |= mirror_find(&ms->b->image, slice_cstr(l->name), &m) && m.state == MIRROR_PAUSED;
    }
}

void mirrors_start(struct broker *b)
{
    struct mirror m;
    size_t it = 0;
    if (!b->mirrors && b->conf.is_broker && mirror_next(&b->image, &it, &m)) {
        b->mirrors = xcalloc(1, sizeof *b->mirrors);
        *b->mirrors = (struct mirrors){.b = b, .reconcile.fire = reconcile};
        list_init(&b->mirrors->links);
        b->mirror_gauges = add_gauges;
    }
    if (b->mirrors) links_pause(b->mirrors);
    mirrors_changed(b);
}

void mirrors_stop(struct broker *b)
{
    struct mirrors *ms = b->mirrors;
    if (!ms) return;
    ms->stopped = true;
    timer_cancel(b->shard, &ms->reconcile);
    LIST_FOREACH(it, &ms->links)
    {
        struct link *l = LIST_ENTRY(it, struct link, in_mirrors);
        list_init(&l->syncs); /* they end with their connections */
        link_kill(l);
    }
}

void mirrors_free(struct broker *b)
{
    if (!b->mirrors) return;
    mirrors_stop(b);
    LIST_FOREACH(it, &b->mirrors->links) link_free(LIST_ENTRY(it, struct link, in_mirrors));
    free(b->mirrors);
    b->mirrors = NULL;
    b->mirror_gauges = NULL;
}
