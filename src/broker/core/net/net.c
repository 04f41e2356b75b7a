/* Connections. Input is read into a pooled buffer and split into frames, which are referenced rather than
 * copied. A large frame is read exactly to its end, so that the next one starts a buffer. While the shard
 * holds its share of queued.max.request.bytes, 16 MiB by default, it reads no writes and no large requests of
 * clients. A request that waits deliberately, such as a fetch or a join, first releases its frame
 * (req_drop_frame), so that it does not count against that limit.
 *
 * Invariants
 * 1. conn->reqs holds requests in order of arrival; a reply is sent only when it is at the front.
 * 2. A request starts only if no other runs, or if it and all that run are produce requests, or markers.
 * 3. A connection with no unread bytes holds no input buffer: an idle one costs its struct only.
 * 4. A closed connection is freed when its last request has come home; what waits on purpose is told to come.
 * 5. held_bytes is the sum over all requests of what they hold of their frames.
 * 6. A muted connection starts no request and is not read; it is told when its client leaves.
 *
 *   OPEN --peer closes, bad frame, net_fini--> CLOSING --last request home--> freed
 *   OPEN --an answer with a throttle time (conn_mute)--> MUTED --time is up (conn_unmute)--> OPEN */
#include "net/net_int.h"
#include "auth/sasl.h"

#define FREE_REQS_MAX 64
#define STRANGERS_MAX 256

static void conn_ready(struct os_sock *sock, unsigned events, void *owner);
static void run_more(struct os_msg *m, void *owner);

void net_init(struct net *n, struct shard *s, void (*dispatch)(struct req *), size_t frame_max,
              int64_t held_max)
{
    *n = (struct net){.shard = s,
                      .dispatch = dispatch,
                      .frame_max = frame_max,
                      .held_max = held_max,
                      .stream = {.writes = 6, .span_ns = 750000}, /* Java's producer has at most five */
                      .strangers_max = STRANGERS_MAX};
    s->net = n;
    list_init(&n->parked);
    list_init(&n->conns);
    list_init(&n->closing);
    list_init(&n->dirty);
    list_init(&n->free_reqs);
    list_init(&n->more);
    list_init(&n->full);
    list_init(&n->reviewed);
    list_init(&n->unreviewed);
    n->review.fire = net_review_due;
    n->more_msg.run = run_more;
    n->trim.fire = net_trim_bufs;
    for (size_t i = 0; i < NELEMS(n->strangers); i++) strangers_init(&n->strangers[i], n);
}

/* ---- requests ---- */
/* Passwords and tokens are in these: nothing is left of them in memory that others use next. */
bool key_has_secrets(int16_t key)
{
    return key == KP_API_SASL_AUTHENTICATE || key == KP_API_ALTER_USER_SCRAM_CREDENTIALS ||
           key == KP_API_INCREMENTAL_ALTER_CONFIGS || key == KP_API_ALTER_CONFIGS ||
           key == KP_API_ALTER_MIRROR || key == KP_API_RENEW_DELEGATION_TOKEN ||
           key == KP_API_EXPIRE_DELEGATION_TOKEN || key == KP_API_ENVELOPE;
}
void net_wipe(const void *p, size_t n)
{
    if (n) explicit_bzero((void *)(uintptr_t)p, n);
}
struct req *req_new(struct net *n)
{
    struct req *r;
    struct list *l = list_pop_front(&n->free_reqs);
    if (l) {
        r = LIST_ENTRY(l, struct req, in_conn);
        n->free_reqs_n--;
    } else r = xmalloc(sizeof *r);
    memset(r, 0, offsetof(struct req, scratch));
    arena_init_with(&r->arena, r->scratch, sizeof r->scratch);
    r->net = n;
    r->magic = REQ_MAGIC;
    return r;
}

void req_unwrap(struct req *r, struct slice body)
{
    r->conn->reqs_bytes -= (int64_t)(r->body.n - body.n);
    r->body = body;
}

void req_hold(struct req *r, size_t bytes)
{
    int64_t more = (int64_t)bytes - (int64_t)r->held_bytes;
    r->net->held_bytes += more;
    if (r->key == KEY_PRODUCE) r->net->held_write_bytes += more;
    r->held_bytes = bytes;
}

void req_drop_frame(struct req *r)
{
    req_hold(r, 0);
    r->conn->reqs_bytes -= (int64_t)r->body.n;
    r->body = r->client_id = (struct slice){0};
    buf_put(r->frame);
    r->frame = NULL;
}

void req_free(struct req *r)
{
    struct net *n = r->net;
    ASSERT(r->magic == REQ_MAGIC);
    if (n->running == r) n->running = NULL;
    req_hold(r, 0);
    r->magic = 0;
    if (r->cleanup) r->cleanup(r);
    if (key_has_secrets(r->key)) net_wipe(r->body.p, r->body.n);
    kp_writer_fini(&r->out);
    buf_put(r->frame);
    arena_fini(&r->arena);
#ifdef MOLDAU_VERIFY
    memset(r, 0xdb, sizeof *r); /* who still leads here shall notice */
#endif
    /* ASan reports a late use only until the memory is reused, which its own allocator delays. */
    if (!POISONING && n->free_reqs_n < FREE_REQS_MAX) {
        list_push_front(&n->free_reqs, &r->in_conn);
        n->free_reqs_n++;
    } else free(r);
}

static void conn_free_if_done(struct conn *c)
{
    if (!c->closing || c->pins || !list_empty(&c->reqs)) return;
    list_remove(&c->in_net);
    if (c->in_dirty_list) list_remove(&c->in_dirty);
    list_remove(&c->in_more);
    list_remove(&c->in_parked);
    buf_put(c->in);
    free(c->software_name);
    free(c->software_version);
    free(c->principal);
    free(c->also);
    if (c->login) {
        sasl_free(c->login->sasl);
        sasl_proof_fini(&c->login->proof);
    }
    free(c->login);
    free(c);
}

/* ---- why a connection ends ---- */
/* Of strangers not every one is told: there may be thousands. */
void conn_tell(struct conn *c, const char *fmt, ...)
{
    char more[LOG_PACE_BYTES] = "", why[400];
    va_list ap;
    if ((!c->known || c->provisional) && !log_may(&c->net->pace, os_mono_ns(c->net->shard->os), more)) return;
    va_start(ap, fmt);
    vsnprintf(why, sizeof why, fmt, ap);
    va_end(ap);
    logline(LOG_WARN, c->peer, "closing the connection: %s%s", why, more);
}

void conn_close(struct conn *c)
{
    if (c->closing) return;
    c->closing = true;
    list_remove(&c->in_review);
    conn_leave_strangers(c);
    timer_cancel(c->net->shard, &c->unmute);
    if (c->tls) {
        if (!c->shaking) tls_bye(c->tls, c->net->shard->os, &c->sock);
        tls_free(c->tls);
        c->tls = NULL;
    }
    os_sock_close(c->net->shard->os, &c->sock);
    c->pass->msg.run = pass_back;
    shard_send(c->net->shard, 0, &c->pass->msg);
    c->pass = NULL;
    list_remove(&c->in_net);
    list_push_back(&c->net->closing, &c->in_net);
    c->net->conns_n--;
    if (c->share_sessions) c->net->share_sessions_closed(c);
    if (c->of_node && c->net->node_gone) c->net->node_gone(c->net, c->node_id);
    LIST_FOREACH(l, &c->reqs)
    {
        struct req *r = LIST_ENTRY(l, struct req, in_conn);
        if (!r->answered) continue;
        list_remove(l);
        c->reqs_n--;
        req_free(r);
    }
    c->pins++;
    LIST_FOREACH(l, &c->reqs)
    {
        struct req *r = LIST_ENTRY(l, struct req, in_conn);
        if (r->cancel) r->cancel(r);
    }
    c->pins--;
    conn_free_if_done(c);
}

static void conn_mark_dirty(struct conn *c)
{
    if (c->in_dirty_list || c->closing) return;
    c->in_dirty_list = true;
    list_push_back(&c->net->dirty, &c->in_dirty);
}

void conn_touch(struct conn *c)
{
    c->active_ns = os_mono_ns(c->net->shard->os);
    list_remove(&c->in_net);
    list_push_back(&c->net->conns, &c->in_net);
}

void net_close_idle(struct net *n, int64_t max_idle_ms)
{
    int64_t before = os_mono_ns(n->shard->os) - max_idle_ms * 1000000;
    LIST_FOREACH(l, &n->conns)
    {
        struct conn *c = LIST_ENTRY(l, struct conn, in_net);
        if (c->active_ns > before) return;
        if (c->reqs_n == 0 || LIST_ENTRY(c->reqs.next, struct req, in_conn)->answered) conn_close(c);
    }
}

void req_begin(struct req *r)
{
    kp_writer_init(&r->out, 256);
    kp_write_i32(&r->out, 0); /* length, known at the end */
    if (r->bare) return;
    kp_write_i32(&r->out, r->correlation);
    if (kp_response_header_version(kp_api_find(r->key), r->version) >= 1) kp_write_uvarint(&r->out, 0);
}

/* Its connection is closing: nobody reads the answer. */
static void req_drop(struct req *r)
{
    struct conn *c = r->conn;
    list_remove(&r->in_conn);
    c->reqs_n--;
    req_free(r);
    conn_free_if_done(c);
}

static void count_time(struct req *r)
{
    if (r->key < 0 || r->key > KP_API_KEY_MAX) return;
    struct net_times **t = &r->net->times[r->key];
    if (!*t) *t = xcalloc(1, sizeof **t);
    net_times_note(*t, (os_mono_ns(r->net->shard->os) - r->started_ns) / 1000);
}
/* The loop is done with it for now. */
void req_ran(struct req *r)
{
    struct net *n = r->net;
    if (n->running != r) return;
    r->ran_ns += os_exact_ns(n->shard->os) - n->running_since_ns;
    n->running = NULL;
}
/* It is heard again when the time is up, whatever it sends until then. */
static void conn_mute(struct conn *c, int64_t ms)
{
    struct shard *s = c->net->shard;
    int64_t until = os_mono_ns(s->os) + ms * 1000000;
    if (c->muted && c->unmute.node.key >= until) return;
    c->muted = true;
    timer_set(s, &c->unmute, until);
    os_sock_interest(s->os, &c->sock, (c->sock.interest & ~(unsigned)OS_READABLE) | OS_CLOSED);
}
void req_settled(struct req *r, int64_t throttle_ms)
{
    r->settled = true;
    r->throttle_ms = max_i64(r->throttle_ms, throttle_ms);
    req_reply(r);
}
void req_reply(struct req *r)
{
    struct conn *c = r->conn;
    ASSERT(r->magic == REQ_MAGIC && !r->answered);
    req_ran(r);
    r->cancel = NULL;
    if (r->intercept && !c->closing) {
        void (*intercept)(struct req *) = r->intercept;
        r->intercept = NULL;
        intercept(r);
        return;
    }
    if (req_metered(r) && !r->settled && !c->closing && r->net->settle(r)) return;
    r->answered = true;
    count_time(r);
    if (c->closing) {
        if (r->origin) r->origin->lost(r);
        req_drop(r);
        return;
    }
    if (r->throttle_ms > 0 && !r->no_reply && r->out.throttle_at)
        kp_writer_patch_i32(&r->out, r->out.throttle_at, (int32_t)min_i64(r->throttle_ms, INT32_MAX));
    if (r->origin) r->origin->seal(r);
    size_t n = r->no_reply ? 4 : kp_writer_total(&r->out);
    if (n - 4 > INT32_MAX) {
        conn_tell(c, "a response of %zu bytes exceeds the maximum frame size", n);
        r->no_reply = true;
        r->close_after = true;
    } else if (!r->no_reply) kp_writer_patch_i32(&r->out, 0, (int32_t)(n - 4));
    if (r->throttle_ms > 0 && !r->origin) conn_mute(c, r->throttle_ms);
    conn_mark_dirty(c);
}

void req_kill(struct req *r, const char *why)
{
    struct conn *c = r->conn;
    if (!c->closing) conn_tell(c, "%s", why);
    if (r->origin) r->origin->lost(r);
    r->answered = true;
    r->no_reply = true;
    if (c->closing) {
        req_drop(r);
        return;
    }
    r->close_after = true;
    conn_mark_dirty(c);
}

/* ---- turns ---- */
static bool has_bulk(const struct conn *c)
{
    if (list_empty(&c->reqs)) return false;
    const struct req *r = LIST_ENTRY(c->reqs.next, struct req, in_conn);
    return r->answered && r->out.exts_bytes >= NET_BULK_BYTES;
}

void net_end_of_turn(struct net *n)
{
    struct list *l;
    while ((l = list_pop_front(&n->dirty)) != NULL) {
        struct conn *c = LIST_ENTRY(l, struct conn, in_dirty);
        c->in_dirty_list = false;
        if (has_bulk(c)) os_flush_posts(n->shard->os); /* other shards work on them meanwhile */
        conn_flush(c);
    }
    net_read_parked(n);
    if (n->inputs) n->alone = n->inputs == 1;
    n->inputs = 0;
    n->starts = 0;
    n->turn_bytes = 0;
    if (list_empty(&n->more) || n->more_posted) return;
    n->more_posted = true;
    os_post(n->shard->os, n->shard->os, &n->more_msg);
}

/* The invariants of this file's head. Gives what its requests hold. */
static int64_t conn_check(const struct conn *c)
{
    int64_t held = 0;
    int n = 0, produce = 0;
    ASSERT(!c->closing && c->pins == 0 && c->sock.fd >= 0 && !c->in_dirty_list);
    ASSERT(c->in || (c->in_n == 0 && c->in_off == 0));
    ASSERT(!c->in || (c->in_off < c->in_n && c->in_n <= c->in->cap));
    LIST_FOREACH(l, &c->reqs)
    {
        const struct req *r = LIST_ENTRY(l, struct req, in_conn);
        ASSERT(r->magic == REQ_MAGIC && r->conn == c && r->net == c->net);
        held += (int64_t)r->held_bytes;
        produce += key_is_append(r->key);
        n++;
    }
    ASSERT(n == c->reqs_n && (n <= 1 || n == produce));
    return held;
}

#define CHECKS 64

void net_check(const struct net *n)
{
    int64_t held = 0;
    int i = 0;
    for (struct list *l = n->conns.prev; l != &n->conns && i < CHECKS; l = l->prev, i++)
        held += conn_check(LIST_ENTRY(l, struct conn, in_net)); /* the last that were busy */
    ASSERT(list_empty(&n->dirty) && held <= n->held_bytes);
}

static void run_more(struct os_msg *m, void *owner)
{
    (void)m;
    struct net *n = ((struct shard *)owner)->net;
    struct list now, *l;
    n->more_posted = false;
    list_init(&now);
    list_splice(&now, &n->more);
    while ((l = list_pop_front(&now)) != NULL) {
        struct conn *c = LIST_ENTRY(l, struct conn, in_more);
        if (!c->closing) conn_resume(c, true);
    }
}

static void conn_ready(struct os_sock *sock, unsigned events, void *owner)
{
    (void)owner;
    struct conn *c = CONTAINER_OF(sock, struct conn, sock);
    if (c->shaking) {
        conn_handshake(c);
        return;
    }
    if (events & OS_WRITABLE) conn_mark_dirty(c);
    if (events & OS_READABLE) conn_input(c);
    else if (events & OS_CLOSED) conn_left(c);
}

void conn_adopt(struct os_msg *m, void *owner)
{
    struct pass *p = CONTAINER_OF(m, struct pass, msg);
    struct shard *s = owner;
    struct net *n = s->net;
    struct conn *c = xcalloc(1, sizeof *c);
    c->net = n;
    c->pass = p;
    c->listener = p->listener;
    c->id = n->next_id++;
    c->known = !c->listener->logs_in;
    c->provisional = p->answer == DOOR_PROVISIONAL;
    memcpy(c->peer, p->peer, sizeof c->peer);
    list_init(&c->reqs);
    list_init(&c->in_dirty);
    list_init(&c->in_more);
    list_init(&c->in_parked);
    list_init(&c->in_strangers);
    list_init(&c->in_review);
    if (c->known && !p->tls) list_push_back(&n->reviewed, &c->in_review);
    if (p->tls) {
        c->tls = tls_new(p->tls, NULL);
        tls_guard(c->tls, true);
        tls_keep_chain(c->tls);
        c->shaking = true;
        tls_context_put(p->tls);
    }
    c->unmute.fire = conn_unmute;
    c->sock.ready = conn_ready;
    c->active_ns = os_mono_ns(s->os);
    list_push_back(&n->conns, &c->in_net);
    n->conns_n++;
    if (os_sock_attach(s->os, &c->sock, p->fd, OS_READABLE) < 0) {
        c->sock.fd = p->fd;
        conn_close(c);
    } else if (c->shaking || !c->known || c->provisional) conn_join_strangers(c);
}

void net_close_all(struct net *n)
{
    LIST_FOREACH(l, &n->conns) conn_close(LIST_ENTRY(l, struct conn, in_net));
}

void net_fini(struct net *n)
{
    for (size_t i = 0; i < NELEMS(n->times); i++) free(n->times[i]);
    doors_fini(&n->doors);
    struct list *l;
    while ((l = list_pop_front(&n->free_reqs)) != NULL) free(LIST_ENTRY(l, struct req, in_conn));
    timer_cancel(n->shard, &n->trim);
    for (size_t i = 0; i < NELEMS(n->strangers); i++) timer_cancel(n->shard, &n->strangers[i].due);
    buf_pool_fini(&n->bufs);
    for (int i = 0; i < NET_LISTENERS_MAX; i++) {
        net_set_sasl(n, i, NULL);
        net_set_token_keys(n, i, NULL);
        net_set_trust(n, i, NULL);
    }
    net_set_iam(n, NULL);
    timer_cancel(n->shard, &n->review);
    timer_cancel(n->shard, &n->review_again);
}
