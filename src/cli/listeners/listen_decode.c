/* moldau listen --registry: handlers get JSON, while dead letters keep the original bytes. An unavailable
 * registry is not a record's fault, so the record waits for it without using up an attempt. A lookup blocks,
 * so a thread decodes. */
#include "listeners/listen_int.h"
#include "connections/rk_tool.h"
#include "connections/serde.h"
#include "os/blocking.h"

#include <stdlib.h>

struct moldau_record listen_shown(const struct task *t)
{
    struct moldau_record r = t->view;
    if (t->key_json.n) {
        r.key = t->key_json.s;
        r.key_n = t->key_json.n;
    }
    if (t->value_json.n) {
        r.value = t->value_json.s;
        r.value_n = t->value_json.n;
    }
    return r;
}

static void decoder_hold(struct listen_decoder *d, struct task *t, const char *why)
{
    int64_t now = os_now_mono_ms();
    if (now >= d->warn_ms) {
        rk_say("WARN", "%s; waiting for it", why);
        d->warn_ms = now + LISTEN_TELL_MS;
    }
    if (!d->held.n) d->retry_ms = now + LISTEN_START_PAUSE_MS;
    listen_tasks_add(&d->held, t);
}

/* Leaves each task's result in its status and why. */
static void batch_decode(struct listen_decoder *d)
{
    const struct schema_view *view = &(struct schema_view){0}; /* with a view, decimals are numbers */
    for (int i = 0; i < d->batch.n; i++) {
        struct task *t = d->batch.v[i];
        strbuf_reset(&t->key_json);
        strbuf_reset(&t->value_json);
        strbuf_reset(&t->why);
        int rc = serde_decode(d->registry, &t->view, true, false, view, NULL, &t->key_json, &t->why);
        if (rc == 0)
            rc = serde_decode(d->registry, &t->view, false, false, view, NULL, &t->value_json, &t->why);
        t->status = rc;
    }
}

/* An empty batch ends it. */
static void decoder_run(void *arg)
{
    struct listen_decoder *d = arg;
    for (;;) {
        os_event_wait(d->work_fd, LISTEN_TELL_MS);
        os_event_clear(d->work_fd);
        if (!d->working) continue;
        if (!d->batch.n) return;
        batch_decode(d);
        d->working = false;
        os_event_set(d->done_fd);
    }
}

void listen_decode(struct listener *l, struct task *t)
{
    struct listen_decoder *d = &l->decoder;
    listen_tasks_add(&d->queued, t);
    if (d->thread) return;
    d->work_fd = os_event_new();
    d->done_fd = os_event_new();
    if (d->work_fd < 0 || d->done_fd < 0) cli_die("no file descriptor is left");
    d->thread = os_thread_start_masked(decoder_run, d);
}

int listen_decode_fd(struct listener *l)
{
    struct listen_decoder *d = &l->decoder;
    if (d->queued.n && !d->batch.n) {
        struct listen_tasks empty = d->batch;
        d->batch = d->queued;
        d->queued = empty;
        d->working = true;
        os_event_set(d->work_fd);
    }
    return d->batch.n ? d->done_fd : -1;
}

int64_t listen_decode_due_ms(const struct listener *l)
{
    return !l->decoder.held.n ? INT64_MAX : l->stopping ? 0 : l->decoder.retry_ms;
}

static void decoded_take(struct listener *l, struct task *t)
{
    struct strbuf why = t->why;
    t->why = (struct strbuf){0};
    if (t->status == 0) l->handlers->begin(l->state, t);
    else if (t->status == ERR_IO) decoder_hold(&l->decoder, t, strbuf_cstr(&why));
    else task_done(t, t->status == ERR_NOENT ? LISTEN_RETRY : LISTEN_DEAD, why.s);
    strbuf_fini(&why);
}

void listen_decode_step(struct listener *l)
{
    struct listen_decoder *d = &l->decoder;
    if (d->batch.n) os_event_clear(d->done_fd);
    if (!d->working) {
        for (int i = 0; i < d->batch.n; i++) decoded_take(l, d->batch.v[i]);
        d->batch.n = 0;
    }
    if (!d->held.n || os_now_mono_ms() < listen_decode_due_ms(l)) return;
    for (int i = 0; i < d->held.n; i++) task_done(d->held.v[i], LISTEN_AGAIN, NULL);
    d->held.n = 0;
}

void listen_decode_fini(struct listener *l)
{
    struct listen_decoder *d = &l->decoder;
    if (d->thread) {
        d->working = true;
        os_event_set(d->work_fd);
        os_thread_join(d->thread);
        os_event_free(d->work_fd);
        os_event_free(d->done_fd);
    }
    free((void *)d->queued.v);
    free((void *)d->batch.v);
    free((void *)d->held.v);
    remote_free(d->registry);
}
