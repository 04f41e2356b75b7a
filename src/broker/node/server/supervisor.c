/* The process that the user starts only supervises. Each broker is a fork of it.
 *
 *   DOWN --member_start--> RUNNING --member_pause--> PAUSED --member_start--> RUNNING
 *   RUNNING, PAUSED --member_end--> DOWN
 *
 * Invariants:
 * 1. Orders are carried out one at a time, each to its end.
 * 2. Every wait goes through supervisor_wait, so a stop signal or an exit that nobody asked for always ends
 *    the cluster. Functions that wait return false from then on. */
#include "server/supervisor.h"
#include "os/blocking.h"
#include "server/ephemeral.h"
#include "server/server.h"

#include <signal.h>
#include <stdio.h>

#define HTTP_CHILD EPHEMERAL_BROKERS_MAX
#define LOOK_MS 2
#define CHECK_MS 10
#define SETTLE_MS 50000 /* the fixtures wait for a minute */

_Static_assert(HTTP_CHILD < OS_FAMILY_MAX, "the family has room for the HTTP process");

/* ---- in a child ---- */
static void member_look_cb(struct timer *t, struct shard *s)
{
    struct member *m = CONTAINER_OF(t, struct member, look);
    const struct image *im = &m->server.brokers[0].image;
    int serving = 0;
    for (int i = 0; i < im->brokers_n; i++) serving += !im->brokers[i].fenced;
    if (!m->cluster->announced && serving < m->cluster->members_n) {
        timer_set_ms(s, t, LOOK_MS);
        return;
    }
    const struct conf_listener *l = &m->server.conf.advertised[0];
    struct order o = {.kind = ORDER_READY};
    order_print(&o, strchr(l->host, ':') ? "[%s]:%d" : "%s:%d", l->host, l->port);
    os_channel_send(m->channel, &o, sizeof o);
}

static void member_ready_cb(struct server *sv)
{
    struct member *m = CONTAINER_OF(sv, struct member, server);
    if (m->cluster->control && control_start(&m->control, sv, m->channel)) {
        logline(LOG_ERROR, "server", "cannot watch the control channel: %s", os_why());
        os_exit(1);
    }
    m->look.fire = member_look_cb;
    member_look_cb(&m->look, &sv->shards[0]);
}

static int member_main(void *arg, int channel)
{
    struct member *m = arg;
    m->channel = channel;
    m->server.on_ready = member_ready_cb;
    m->server.advanced_ms = m->cluster->advanced_ms;
    m->server.controller_fd = m->cluster->controller_fd >= 0 ? &m->cluster->controller_fd : NULL;
    logline_set_level(logline_level_of(slice_cstr(conf_str(&m->server.conf, CONF_MOLDAU_LOG_LEVEL))));
    return server_run(&m->server);
}

static int http_main(void *arg, int channel)
{
    return control_http_run(((const struct ephemeral *)arg)->members_n, channel);
}

/* ---- waiting ---- */
static void child_exited(struct ephemeral *e, int child, int code)
{
    bool asked = child != HTTP_CHILD && e->members[child].state == MEMBER_DOWN;
    if (asked && (code == 0 || code == 128 + SIGKILL)) return;
    e->ended = true;
    e->failed = code != 0;
    if (code <= 128) return; /* the child has printed the reason */
    if (child == HTTP_CHILD) strbuf_add_cstr(&e->why, "the process of --control");
    else strbuf_printf(&e->why, "broker %d", child + 1);
    strbuf_printf(&e->why, " was killed by signal %d", code - 128);
}

/* Waits for a message from child (-1: none), an exit, or the deadline. */
static bool supervisor_wait(struct ephemeral *e, int child, int64_t deadline_ms)
{
    if (e->ended) return false;
    struct os_family_event event = os_family_wait(&e->family, child, deadline_ms);
    e->ended = event.kind == OS_FAMILY_STOP || event.kind == OS_FAMILY_ORPHANED;
    if (event.kind == OS_FAMILY_EXIT) child_exited(e, event.member, event.code);
    if (event.kind == OS_FAMILY_ORPHANED)
        strbuf_add_cstr(&e->why, "shutting down because the parent process has exited");
    return !e->ended;
}

static bool child_receive(struct ephemeral *e, int child, struct order *o)
{
    while (supervisor_wait(e, child, INT64_MAX))
        if (os_channel_receive(e->family.channels[child], o, sizeof *o)) return true;
    return false;
}

static bool member_call(struct ephemeral *e, int i, struct order *o)
{
    if (!e->ended) os_channel_send(e->family.channels[i], o, sizeof *o);
    return child_receive(e, i, o);
}

/* The controller is asked first, and the others must know at least as much as it does. */
static bool cluster_is_settled(struct ephemeral *e)
{
    int64_t running = 0, offset = 0;
    for (int i = 0; i < e->members_n; i++) running |= (int64_t)(e->members[i].state == MEMBER_RUNNING) << i;
    for (int i = 0; i < e->members_n; i++) {
        if (e->members[i].state != MEMBER_RUNNING) continue;
        struct order check = {.kind = ORDER_CHECK, .number = running};
        if (!member_call(e, i, &check) || check.number < offset) return false;
        if (i == 0) offset = check.number;
    }
    return true;
}

static void cluster_settle(struct ephemeral *e, struct order *o)
{
    if (e->members_n == 1 || e->members[0].state != MEMBER_RUNNING) return;
    int64_t end_ms = os_now_mono_ms() + SETTLE_MS;
    while (order_ok(o) && !cluster_is_settled(e) && supervisor_wait(e, -1, os_now_mono_ms() + CHECK_MS))
        if (os_now_mono_ms() > end_ms)
            order_fail(o, 504, "the running brokers are not in sync after %d seconds", SETTLE_MS / 1000);
}

/* ---- outages ---- */
static void child_fork(struct ephemeral *e, int child, int (*run)(void *arg, int channel), void *arg)
{
    if (e->ended || os_family_fork(&e->family, child, run, arg) == 0) return;
    strbuf_printf(&e->why, "cannot start a process: %s", os_why());
    e->ended = e->failed = true;
}

static void member_fork(struct ephemeral *e, int i)
{
    child_fork(e, i, member_main, &e->members[i]);
    e->members[i].state = MEMBER_RUNNING;
    /* Only broker 1 may keep this socket, or it would accept connections while that broker is down. */
    if (e->controller_fd >= 0) os_close(NULL, e->controller_fd);
    e->controller_fd = -1;
}

static void member_end(struct ephemeral *e, int i, int signal)
{
    if (e->members[i].state == MEMBER_DOWN) return;
    os_family_signal(&e->family, i, signal);
    if (e->members[i].state == MEMBER_PAUSED) os_family_signal(&e->family, i, SIGCONT);
    e->members[i].state = MEMBER_DOWN;
    supervisor_wait(e, -1, INT64_MAX);
}

static void member_pause(struct ephemeral *e, int i, struct order *o)
{
    if (e->members[i].state == MEMBER_DOWN) order_fail(o, 409, "broker %d is down", i + 1);
    if (e->members[i].state != MEMBER_RUNNING) return;
    os_family_signal(&e->family, i, SIGSTOP);
    e->members[i].state = MEMBER_PAUSED;
}

static void member_set_clock(struct ephemeral *e, int i)
{
    struct order o = {.kind = ORDER_SET_CLOCK, .number = e->advanced_ms};
    member_call(e, i, &o);
}

static void member_start(struct ephemeral *e, int i, struct order *o)
{
    struct member *m = &e->members[i];
    if (m->state == MEMBER_PAUSED) {
        os_family_signal(&e->family, i, SIGCONT);
        m->state = MEMBER_RUNNING;
        member_set_clock(e, i);
    } else if (m->state == MEMBER_DOWN && i > 0 && e->members[0].state != MEMBER_RUNNING) {
        order_fail(o, 409, "broker %d cannot start without the controller; start broker 1 first", i + 1);
    } else if (m->state == MEMBER_DOWN) {
        struct order ready;
        member_fork(e, i);
        child_receive(e, i, &ready);
    }
    cluster_settle(e, o);
}

static void cluster_advance_clock(struct ephemeral *e, struct order *o)
{
    int64_t ms = order_number(o, "ms", NULL, 0, ADVANCE_MS_MAX - e->advanced_ms);
    if (!order_ok(o)) return;
    e->advanced_ms += ms;
    for (int i = 0; i < e->members_n; i++)
        if (e->members[i].state == MEMBER_RUNNING) member_set_clock(e, i);
    cluster_settle(e, o);
}

static void order_run(struct ephemeral *e, struct order *o)
{
    int i = o->broker;
    if (o->kind == ORDER_STOP) member_end(e, i, SIGTERM);
    else if (o->kind == ORDER_KILL) member_end(e, i, SIGKILL);
    else if (o->kind == ORDER_PAUSE) member_pause(e, i, o);
    else if (o->kind == ORDER_START) member_start(e, i, o);
    else if (o->kind == ORDER_ADVANCE_CLOCK) cluster_advance_clock(e, o);
    else if (e->members[i].state == MEMBER_RUNNING) member_call(e, i, o);
    else order_fail(o, 409, "broker %d is %s", i + 1, e->members[i].state == MEMBER_DOWN ? "down" : "paused");
}

/* ---- the cluster's life ---- */
static void cluster_announce(struct ephemeral *e)
{
    struct strbuf lines = {0};
    struct order ready;
    for (int i = 0; i < e->members_n && child_receive(e, i, &ready); i++)
        strbuf_printf(&lines, "%s%c", ready.text, i + 1 < e->members_n ? ',' : '\n');
    if (e->control && child_receive(e, HTTP_CHILD, &ready)) strbuf_printf(&lines, "%s\n", ready.text);
    if (!e->ended && (fputs(strbuf_cstr(&lines), stdout) < 0 || fflush(stdout))) {
        strbuf_printf(&e->why, "cannot write the address to standard output: %s", os_why());
        e->ended = e->failed = true;
    }
    e->announced = true;
    strbuf_fini(&lines);
}

int supervisor_run(struct ephemeral *e)
{
    struct order o;
    for (int i = 0; i < e->members_n; i++) member_fork(e, i);
    if (e->control) child_fork(e, HTTP_CHILD, http_main, e);
    cluster_announce(e);
    while (child_receive(e, HTTP_CHILD, &o)) { /* without --control, this only waits for the end */
        order_run(e, &o);
        if (!e->ended) os_channel_send(e->family.channels[HTTP_CHILD], &o, sizeof o);
    }
    return e->failed ? ERR_IO : 0;
}
