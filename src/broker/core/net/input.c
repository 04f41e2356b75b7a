/* Reads a connection, splits its bytes into frames, and starts their requests. net.c has the invariants. */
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
/* Before it is known who sends: so many requests. */
#define LOGIN_REQUESTS_MAX 100
#define ALONE_STARTS 2
#define PEEK_BYTES 6 /* a frame's size and API key */

static ssize_t conn_recv(struct conn *c, void *p, size_t n)
{
    struct os *os = c->net->shard->os;
    return c->tls ? tls_recv(c->tls, os, &c->sock, p, n) : os_recv(os, &c->sock, p, n);
}
/* Bytes came that the socket will not tell of again. */
static bool has_input(const struct conn *c)
{
    return c->tls && tls_has_input(c->tls);
}

/* ---- input ---- */
static bool is_bare(const struct conn *c)
{
    return c->login && c->login->bare;
}
bool key_is_append(int16_t key)
{
    return key == KEY_PRODUCE || key == KP_API_WRITE_TXN_MARKERS;
}
static bool may_start(const struct conn *c, int16_t key)
{
    if (c->muted) return false;
    if (c->reqs_n == 0) return true;
    if (!key_is_append(key) || c->reqs_n >= PIPELINE_MAX || c->reqs_bytes > PIPELINE_BYTES) return false;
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
        if (r->bare || key_has_secrets((int16_t)load_be16(frame))) net_wipe(came, n);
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

void net_trim_bufs(struct timer *t, struct shard *s)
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
    if (!c->known) net_wipe(b->data + off, rest);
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
int64_t conn_clock(const struct conn *c)
{
    return c->net->metered ? os_exact_ns(c->net->shard->os) : 0;
}
void conn_owes(struct conn *c, int64_t since_ns)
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
        if (!list_linked(&c->in_more))
            os_sock_interest(os, &c->sock, c->sock.interest & ~(unsigned)OS_READABLE);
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
    conn_touch(c);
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

void conn_input(struct conn *c)
{
    c->net->inputs++;
    while (read_some(c)) {
    }
}

/* Earlier requests have ended: what waits may run. What TLS holds back is read now or in the next turn. */
void conn_resume(struct conn *c, bool read)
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

void conn_unmute(struct timer *t, struct shard *s)
{
    (void)s;
    struct conn *c = CONTAINER_OF(t, struct conn, unmute);
    c->muted = false;
    conn_resume(c, true);
}
/* The client of a connection that is not being read has left. Its requests still start later, because an
 * acks=0 producer may leave after sending. A muted connection without any ends now. */
void conn_left(struct conn *c)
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
void net_read_parked(struct net *n)
{
    int64_t room = n->held_max - n->held_bytes;
    while (room > 0 && !list_empty(&n->parked)) {
        struct conn *c = LIST_ENTRY(list_pop_front(&n->parked), struct conn, in_parked);
        room -= c->expect;
        if (!c->closing) conn_resume(c, false);
    }
}
