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
 *   OPEN --an answer with a throttle time (conn_mute)--> MUTED --time is up (unmute)--> OPEN */
#include "net/net_int.h"
#include "auth/sasl.h"
#include "kp/kp_api.h"
#include "base/logline.h"

#include <stdio.h>
#include <stdlib.h>

#define READ_BYTES BUF_POOL_MIN
#define TRIM_MS 1000
#define COPY_BYTES ((size_t)16 << 10)
#define PIPELINE_MAX 64
#define PIPELINE_BYTES ((int64_t)64 << 20)
#define FREE_REQS_MAX 64
#define KEY_PRODUCE 0
#define STRANGERS_MAX 256
/* Before it is known who sends: so many requests. */
#define LOGIN_REQUESTS_MAX 100
#define ALONE_STARTS 2
#define PEEK_BYTES 6 /* a frame's size and API key */

static void conn_ready(struct os_sock *sock, unsigned events, void *owner);
static void run_more(struct os_msg *m, void *owner);
static void trim_bufs(struct timer *t, struct shard *s);

void net_init(struct net *n, struct shard *s, void (*dispatch)(struct req *), size_t frame_max,
              int64_t held_max)
{
    *n = (struct net){.shard = s,
                      .dispatch = dispatch,
                      .frame_max = frame_max,
                      .held_max = held_max,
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
    n->trim.fire = trim_bufs;
    for (size_t i = 0; i < NELEMS(n->strangers); i++) strangers_init(&n->strangers[i], n);
}

/* ---- requests ---- */
/* Passwords and tokens are in these: nothing is left of them in memory that others use next. */
static bool has_secrets(int16_t key)
{
    return key == KP_API_SASL_AUTHENTICATE || key == KP_API_ALTER_USER_SCRAM_CREDENTIALS ||
           key == KP_API_INCREMENTAL_ALTER_CONFIGS || key == KP_API_ALTER_CONFIGS ||
           key == KP_API_ALTER_MIRROR || key == KP_API_RENEW_DELEGATION_TOKEN ||
           key == KP_API_EXPIRE_DELEGATION_TOKEN;
}
static void wipe(const void *p, size_t n)
{
    if (n) explicit_bzero((void *)(uintptr_t)p, n);
}
static struct req *req_new(struct net *n)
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

static void req_hold(struct req *r, size_t bytes)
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

static void req_free(struct req *r)
{
    struct net *n = r->net;
    ASSERT(r->magic == REQ_MAGIC);
    if (n->running == r) n->running = NULL;
    req_hold(r, 0);
    r->magic = 0;
    if (r->cleanup) r->cleanup(r);
    if (has_secrets(r->key)) wipe(r->body.p, r->body.n);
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

/* ---- the transport: a socket, or TLS over it ---- */
static ssize_t conn_recv(struct conn *c, void *p, size_t n)
{
    struct os *os = c->net->shard->os;
    return c->tls ? tls_recv(c->tls, os, &c->sock, p, n) : os_recv(os, &c->sock, p, n);
}
static ssize_t conn_sendv(struct conn *c, const struct iovec *iov, int n, bool more)
{
    struct os *os = c->net->shard->os;
    return c->tls ? tls_sendv(c->tls, os, &c->sock, iov, n) : os_sendv(os, &c->sock, iov, n, more);
}
static ssize_t conn_sendfile(struct conn *c, const struct req_file *f, size_t at, size_t n)
{
    struct os *os = c->net->shard->os;
    int64_t pos = f->pos + (int64_t)at;
    return c->tls ? tls_sendfile(c->tls, os, &c->sock, f->fd, pos, n)
                  : os_sendfile(os, &c->sock, f->fd, pos, n);
}
/* Bytes came that the socket will not tell of again. */
static bool has_input(const struct conn *c)
{
    return c->tls && tls_has_input(c->tls);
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

static void mark_dirty(struct conn *c)
{
    if (c->in_dirty_list || c->closing) return;
    c->in_dirty_list = true;
    list_push_back(&c->net->dirty, &c->in_dirty);
}

static void touch(struct conn *c)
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
static void req_ran(struct req *r)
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
    mark_dirty(c);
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
    mark_dirty(c);
}

/* ---- input ---- */
static bool is_bare(const struct conn *c)
{
    return c->login && c->login->bare;
}
static bool is_append(int16_t key)
{
    return key == KEY_PRODUCE || key == KP_API_WRITE_TXN_MARKERS;
}
static bool may_start(const struct conn *c, int16_t key)
{
    if (c->muted) return false;
    if (c->reqs_n == 0) return true;
    if (!is_append(key) || c->reqs_n >= PIPELINE_MAX || c->reqs_bytes > PIPELINE_BYTES) return false;
    return LIST_ENTRY(c->reqs.prev, struct req, in_conn)->key == key;
}

static void conn_hurry(struct conn *c)
{
    if (list_empty(&c->reqs)) return;
    struct req *r = LIST_ENTRY(c->reqs.next, struct req, in_conn);
    r->hurried = true;
    if (r->may_hurry && r->cancel) r->cancel(r);
}

static void run_request(struct req *r)
{
    struct net *n = r->net;
    if (!n->metered) {
        n->dispatch(r);
        return;
    }
    r->client = r->client_id.n ? arena_slice_dup(&r->arena, r->client_id) : KP_EMPTY;
    r->frame_bytes = (uint32_t)r->held_bytes;
    r->ran_ns = r->conn->owed_ns;
    r->conn->owed_ns = 0;
    n->running = r;
    n->running_since_ns = os_exact_ns(n->shard->os);
    n->dispatch(r);
    if (n->running) req_ran(n->running);
}
/* Starts the request in frame[0..n) of buffer b. False if it cannot be parsed at all. */
static bool start_request(struct conn *c, struct buf *b, const uint8_t *frame, size_t n)
{
    struct req *r = req_new(c->net);
    r->conn = c;
    r->bare = is_bare(c);
    if (r->bare || (load_be16(frame) != KEY_PRODUCE && n <= COPY_BYTES)) {
        /* It may wait for long: not with a large buffer. */
        r->frame = buf_new(n);
        const uint8_t *came = frame;
        frame = memcpy(r->frame->data, frame, n);
        if (r->bare || has_secrets((int16_t)load_be16(frame))) wipe(came, n);
    } else r->frame = buf_get(b);
    struct kp_reader in = kp_reader_of(slice_of(frame, n));
    const struct kp_api *api = NULL;
    if (r->bare) r->key = KP_API_SASL_AUTHENTICATE;
    else {
        r->key = kp_read_i16(&in);
        r->version = kp_read_i16(&in);
        r->correlation = kp_read_i32(&in);
        api = kp_api_find(r->key);
        r->client_id = kp_read_string(&in, KP_NULLABLE);
    }
    if (api && kp_request_header_version(api, r->version) >= 2) kp_skip_tags(&in);
    if (in.err) {
        conn_tell(c, "a request header is truncated or malformed");
        r->answered = true;
        req_free(r);
        return false;
    }
    r->body = slice_of(in.p, (size_t)(in.end - in.p));
    r->started_ns = os_mono_ns(c->net->shard->os);
    r->rights_version = c->net->rights_version;
    list_push_back(&c->reqs, &r->in_conn);
    c->reqs_n++;
    c->reqs_bytes += (int64_t)r->body.n;
    req_hold(r, n);
    run_request(r);
    return true;
}

/* Runs whole frames of b[off..n). Gives the new offset, or SIZE_MAX if the connection must close. */
static size_t run_frames(struct conn *c, struct buf *b, size_t off, size_t n)
{
    while (n - off >= 4 && !c->closing) {
        uint32_t len = load_be32(b->data + off);
        const struct sasl_rules *login = c->known ? NULL : conn_sasl(c);
        size_t most = login ? login->frame_max : c->net->frame_max;
        if (len > most || (len < 8 && !is_bare(c))) {
            conn_tell(c, "a frame of %u bytes (allowed: 8 to %zu, %s)", len, most,
                      login ? "sasl.server.max.receive.size" : "socket.request.max.bytes");
            return SIZE_MAX;
        }
        if (!c->known && !conn_login_fits(c, len)) return SIZE_MAX;
        if (n - off - 4 < len) break;
        if (!may_start(c, is_bare(c) ? KP_API_SASL_AUTHENTICATE : (int16_t)load_be16(b->data + off + 4))) {
            conn_hurry(c);
            break;
        }
        if (c->net->alone && c->net->starts >= ALONE_STARTS) {
            if (!list_linked(&c->in_more)) list_push_back(&c->net->more, &c->in_more);
            break;
        }
        if (!c->known && ++c->asked > LOGIN_REQUESTS_MAX) {
            conn_tell(c, "%d requests without a login", c->asked);
            return SIZE_MAX;
        }
        c->net->starts++;
        c->expect = len + 4;
        if (!start_request(c, b, b->data + off + 4, len)) return SIZE_MAX;
        off += 4 + len;
    }
    return off;
}

/* True if a whole frame waits in the input for earlier requests to end. */
static bool frame_waits(const struct conn *c)
{
    size_t n = c->in_n - c->in_off;
    return c->in && n >= 4 && n - 4 >= load_be32(c->in->data + c->in_off);
}

static void trim_bufs(struct timer *t, struct shard *s)
{
    struct net *n = CONTAINER_OF(t, struct net, trim);
    if (buf_pool_trim(&n->bufs)) timer_set_ms(s, t, TRIM_MS);
}

/* Keeps in->data[off..n) for later: where it is, or in a buffer of the frame's size. */
static void keep_rest(struct conn *c, size_t off, size_t n)
{
    struct buf *b = c->in;
    size_t rest = n - off, want = 256;
    if (rest == 0) {
        buf_put(b);
        c->in = NULL;
        c->in_off = c->in_n = 0;
        return;
    }
    if (c->peeks) want = max_size(want, rest);
    else if (rest >= 4) want = max_size(rest, (size_t)load_be32(b->data + off) + 4);
    bool fits = b->cap - off >= want && b->cap <= 2 * want;
    if (fits || list_linked(&c->in_more)) { /* in_more: whole frames, which run at once */
        c->in_off = off;
        c->in_n = n;
        return;
    }
    /* A frame's memory is taken when its first bytes came; its length was checked against frame_max. */
    c->in = want < BUF_POOL_MIN ? buf_new(want) : buf_pool_new(&c->net->bufs, want);
    memcpy(c->in->data, b->data + off, rest);
    if (!c->known) wipe(b->data + off, rest);
    c->in_off = 0;
    c->in_n = rest;
    buf_put(b);
}

/* How many bytes to ask the socket for. A large frame is read to its end and no further, so that nothing has
 * to be moved; who sends such frames is expected to go on. */
static size_t input_room(const struct conn *c)
{
    size_t n = c->in_n - c->in_off, room = c->in->cap - c->in_n;
    if (c->peeks && n < PEEK_BYTES) return PEEK_BYTES - n;
    if (n == 0) return c->expect > READ_BYTES ? min_size(room, c->expect) : room;
    if (n < 4) return room;
    size_t whole = (size_t)load_be32(c->in->data + c->in_off) + 4;
    return n < whole ? min_size(room, whole - n) : room;
}

/* From here to conn_owes the loop reads or writes for this connection. */
static int64_t conn_clock(const struct conn *c)
{
    return c->net->metered ? os_exact_ns(c->net->shard->os) : 0;
}
static void conn_owes(struct conn *c, int64_t since_ns)
{
    if (since_ns) c->owed_ns += os_exact_ns(c->net->shard->os) - since_ns;
}
/* Room for what comes next. */
static void input_begin(struct conn *c)
{
    struct net *n = c->net;
    if (c->in) return;
    c->in = buf_pool_new(&n->bufs, max_size(READ_BYTES, c->expect));
    if (!timer_armed(&n->trim)) timer_set_ms(n->shard, &n->trim, TRIM_MS);
}
/* Reads behind the input so far. The part of the room that stays empty is poisoned. */
static ssize_t input_recv(struct conn *c, size_t room)
{
    unpoison(c->in->data, c->in_n, room);
    ssize_t got = conn_recv(c, c->in->data + c->in_n, room);
    size_t filled = got > 0 ? (size_t)got : 0;
    poison(c->in->data, c->in_n + filled, room - filled);
    return got;
}
/* The writes that fill the shard wait for followers, and for the quorum to fence a failed one. So nodes are
 * always heard, and so are the small requests with which they introduce themselves, and with which clients
 * keep their sessions and find new leaders. Larger ones share a further quarter of the budget. */
static bool passes_full_queue(const struct conn *c, const uint8_t *frame)
{
    uint32_t bytes = load_be32(frame);
    uint16_t key = load_be16(frame + 4);
    int64_t room = c->net->held_max / 4 - (c->net->held_bytes - c->net->held_write_bytes);
    return key != KEY_PRODUCE && (c->internal || bytes <= COPY_BYTES || bytes <= room);
}

static bool input_must_wait(struct conn *c)
{
    bool full = c->net->held_bytes >= c->net->held_max;
    if (!c->in) c->peeks = full && c->known;
    if (!c->in || !c->peeks || c->in_n - c->in_off < PEEK_BYTES) return false;
    if (full && !passes_full_queue(c, c->in->data + c->in_off)) return true;
    c->peeks = false;
    keep_rest(c, c->in_off, c->in_n);
    return false;
}

/* One read, and what it completes. True: the socket may have more of a frame that is not whole yet. */
static bool read_some(struct conn *c)
{
    struct net *n = c->net;
    struct os *os = n->shard->os;
    if (input_must_wait(c)) {
        if (!list_linked(&c->in_parked)) list_push_back(&n->parked, &c->in_parked);
        os_sock_interest(os, &c->sock, (c->sock.interest & ~(unsigned)OS_READABLE) | OS_CLOSED);
        return false;
    }
    input_begin(c);
    size_t room = input_room(c), rest = c->in_n - c->in_off;
    if (room == 0) { /* full of frames that wait, for the next turn or for earlier requests */
        if (!list_linked(&c->in_more)) os_sock_interest(os, &c->sock, c->sock.interest & ~(unsigned)OS_READABLE);
        return false;
    }
    int64_t since = conn_clock(c);
    ssize_t got = input_recv(c, room);
    conn_owes(c, since);
    if (got == ERR_BUSY) {
        if (rest == 0) keep_rest(c, 0, 0);
        return false;
    }
    if (got == 0 && frame_waits(c)) { /* what came before the end is run first: acks=0 has no other answer */
        if (!list_linked(&c->in_more))
            os_sock_interest(os, &c->sock, c->sock.interest & ~(unsigned)OS_READABLE);
        return false;
    }
    if (got <= 0) {
        conn_close(c);
        return false;
    }
    n->turn_bytes += (size_t)got;
    if (n->turn_bytes >= SHARD_TURN_BYTES) os_cut_turn(os);
    touch(c);
    size_t have = c->in_n + (size_t)got, off = run_frames(c, c->in, c->in_off, have);
    if (c->closing) return false; /* a handler closed it; it may be freed once its requests are home */
    if (off == SIZE_MAX) {
        conn_close(c);
        return false;
    }
    keep_rest(c, off, have);
    if (list_linked(&c->in_more)) return false;
    if (frame_waits(c)) {
        os_sock_interest(os, &c->sock, c->sock.interest & ~(unsigned)OS_READABLE);
        return false;
    }
    return (c->in && (size_t)got == room) || has_input(c);
}

static void conn_input(struct conn *c)
{
    c->net->inputs++;
    while (read_some(c)) {
    }
}

/* Earlier requests have ended: what waits may run. What TLS holds back is read now or in the next turn. */
static void conn_resume(struct conn *c, bool read)
{
    if (c->muted) return;
    if (c->in) {
        size_t off = run_frames(c, c->in, c->in_off, c->in_n);
        if (c->closing) return;
        if (off == SIZE_MAX) {
            conn_close(c);
            return;
        }
        keep_rest(c, off, c->in_n);
        if (list_linked(&c->in_more)) return;
    }
    if (frame_waits(c) || list_linked(&c->in_parked)) return;
    os_sock_interest(c->net->shard->os, &c->sock, (c->sock.interest & ~(unsigned)OS_CLOSED) | OS_READABLE);
    if (!has_input(c)) return;
    if (read) conn_input(c);
    else if (!list_linked(&c->in_more)) list_push_back(&c->net->more, &c->in_more);
}

static void unmute(struct timer *t, struct shard *s)
{
    (void)s;
    struct conn *c = CONTAINER_OF(t, struct conn, unmute);
    c->muted = false;
    conn_resume(c, true);
}
/* The client of a connection that is not being read has left. Its requests still start later, because an
 * acks=0 producer may leave after sending. A muted connection without any ends now. */
static void conn_left(struct conn *c)
{
    c->left = true;
    os_sock_interest(c->net->shard->os, &c->sock, c->sock.interest & ~(unsigned)OS_CLOSED);
    if (!c->muted) return;
    input_begin(c);
    size_t room = input_room(c);
    ssize_t got = room ? input_recv(c, room) : 1;
    if (got < 0 || (got == 0 && !frame_waits(c))) {
        conn_close(c);
        return;
    }
    if (room) c->in_n += (size_t)got;
}

/* Reads so many of them again as there is room for, if their next requests are like their last. */
static void read_parked(struct net *n)
{
    int64_t room = n->held_max - n->held_bytes;
    while (room > 0 && !list_empty(&n->parked)) {
        struct conn *c = LIST_ENTRY(list_pop_front(&n->parked), struct conn, in_parked);
        room -= c->expect;
        if (!c->closing) conn_resume(c, false);
    }
}

/* ---- output ---- */
#define IOV_MAX_TURN 64
#define OUTPUT_TURN_BYTES ((size_t)1 << 20) /* of one connection: the others' turn comes, too */

/* Sends ready replies in order. 1: all sent; 0: the socket is full, or had its share of a turn; negative:
 * gone. */
static int conn_send(struct conn *c)
{
    size_t turn = 0;
    for (;;) {
        struct iovec iov[IOV_MAX_TURN];
        int iov_n = 0;
        struct kp_ext *file = NULL;
        struct req *file_req = NULL;
        /* Gather memory up to the first file part. */
        for (struct list *l = c->reqs.next; l != &c->reqs && iov_n < IOV_MAX_TURN && !file; l = l->next) {
            struct req *r = LIST_ENTRY(l, struct req, in_conn);
            if (!r->answered) break;
            if (r->close_after && r->no_reply && l == c->reqs.next) return ERR_IO;
            if (r->no_reply) continue;
            size_t at = r->out_at, x = r->ext_i;
            if (x < r->out.exts_n && at == r->out.exts[x].at) {
                if (iov_n == 0) {
                    file = &r->out.exts[x];
                    file_req = r;
                }
                break;
            }
            size_t end = x < r->out.exts_n ? r->out.exts[x].at : r->out.n;
            iov[iov_n++] = (struct iovec){r->out.p + at, end - at};
            if (x < r->out.exts_n) break;
        }
        ssize_t sent = 0;
        if (file) {
            sent = conn_sendfile(c, file->ext, file_req->ext_at,
                                 min_size(file->n - file_req->ext_at, OUTPUT_TURN_BYTES));
            if (sent > 0 && (file_req->ext_at += (uint32_t)sent) == file->n) {
                file_req->ext_at = 0;
                file_req->ext_i++;
            }
        } else if (iov_n) {
            struct req *first = LIST_ENTRY(c->reqs.next, struct req, in_conn);
            sent = conn_sendv(c, iov, iov_n, first->ext_i < first->out.exts_n);
        }
        if (sent == ERR_BUSY) return 0;
        if (sent < 0) return (int)sent;
        if (sent > 0) touch(c);
        turn += (size_t)sent;
        /* Book what left, drop replies that are done. */
        size_t left = file ? 0 : (size_t)sent;
        while (!list_empty(&c->reqs)) {
            struct req *r = LIST_ENTRY(c->reqs.next, struct req, in_conn);
            if (!r->answered) return 1;
            if (!r->no_reply) {
                size_t end = r->ext_i < r->out.exts_n ? r->out.exts[r->ext_i].at : r->out.n;
                size_t take = min_size(left, end - r->out_at);
                r->out_at += take;
                left -= take;
                if (r->out_at < r->out.n || r->ext_i < r->out.exts_n) break;
            }
            list_remove(&r->in_conn);
            c->reqs_n--;
            c->reqs_bytes -= (int64_t)r->body.n;
            bool bye = r->close_after;
            req_free(r);
            if (bye) return ERR_IO;
        }
        if (list_empty(&c->reqs)) {
            c->reqs_bytes = 0;
            return 1;
        }
        if (turn >= OUTPUT_TURN_BYTES) return 0;
    }
}

static void conn_flush(struct conn *c)
{
    int64_t since = conn_clock(c);
    int rc = conn_send(c);
    if (c->tls && rc >= 0) { /* what TLS took has not left by that */
        int left = tls_flush(c->tls, c->net->shard->os, &c->sock);
        if (left) rc = left == ERR_BUSY ? 0 : left;
        if (rc == 1) tls_rest(c->tls);
    }
    conn_owes(c, since);
    if (rc < 0) {
        conn_close(c);
        return;
    }
    unsigned want = c->sock.interest & ~(unsigned)OS_WRITABLE;
    os_sock_interest(c->net->shard->os, &c->sock, rc == 0 ? want | OS_WRITABLE : want);
    if (rc == 1) conn_resume(c, false);
}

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
    read_parked(n);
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
        produce += is_append(r->key);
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
    if (events & OS_WRITABLE) mark_dirty(c);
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
    c->unmute.fire = unmute;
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
