/* A connection to one server.
 *
 *   CLOSED --peer_take--> PAUSED (it failed a moment ago) --> RESOLVING (on the pool; not for numbers) --.
 *     ^                                                                                                  |
 *     |              next address <-- refused -- CONNECTING <--------------------------------------------'
 *     |                                              | writable
 *     '-- peer_break: an error, the end, time --- [SHAKING] - GREETING --versions known, logged in--> READY
 *
 * With TLS, the peer is LOADING its certificates before it resolves or connects.
 *
 * 1. Answers come in the order of the requests (flights), each with its correlation id.
 * 2. A call is in the queue (not sent), in flight (sent), or not here.
 * 3. The steps that set up a connection have time limits of their own, and outlast the calls that wait for
 *    them. Otherwise each retry would start a slow step again. Only the resolver limits a lookup. */
#include "client/client_int.h"
#include "client/connection.h"
#include "auth/login.h"
#include "base/backoff.h"
#include "base/grow.h"
#include "kp/envelope.h"
#include "kp/header.h"
#include "kp/alter_partition_reassignments.h"
#include "kp/create_delegation_token.h"
#include "kp/elect_leaders.h"
#include "kp/list_groups.h"
#include "kp/update_features.h"
#include "os/lookup.h"
#include "base/version.h"

#include <stdlib.h>

#define CONNECT_MS 10000 /* to one address, as socket.connection.setup.timeout.ms */
#define CONNECT_MS_MAX 30000
#define AGAIN_MS 50 /* after the first failure, then twice as long each time */
#define AGAIN_MS_MAX 1000
#define HEDGE_MS 1000 /* of silence, until the next server is tried as well */
#define KEEP_BYTES 65536
#define CREDENTIALS_MS 120000 /* against a program that hangs; requests for tokens time out sooner */
#define PROGRESS_BYTES 16384  /* of a slow response, within each timeout */
#define NEAR_NS 2000000       /* the longest round trip to a server that counts as near */

struct resolving {
    struct os_job job;
    struct os *os;
    struct client_peer *peer; /* NULL: it is gone */
    char *host;
    char addresses[ADDRESSES_MAX][OS_ADDRESS_BYTES];
    int n;
};

static void peer_ready(struct os_sock *s, unsigned events, void *owner);

/* The time for connecting doubles with each failure. */
static int64_t connect_ms(const struct client_peer *p)
{
    const struct client_conf *c = &p->client->conf;
    int64_t first = c->connect_ms > 0 ? min_i64(c->connect_ms, INT32_MAX) : CONNECT_MS;
    int64_t most = c->connect_ms > 0 ? c->connect_ms_max : CONNECT_MS_MAX;
    return backoff_after_ms(min_i64(p->failures, 10) + 1, first, max_i64(most, first));
}

static void step_begin(struct client_peer *p)
{
    p->step_ns = os_mono_ns(p->client->shard->os);
    timer_set_ms(p->client->shard, &p->timer, connect_ms(p));
}

/* ---- sending ---- */
static void out_clear(struct client_peer *p)
{
    if (p->out_has_envelope) explicit_bzero(p->out.p, p->out.n);
    p->out_has_envelope = false;
    p->out_at = 0;
    kp_writer_reset(&p->out);
}

static void flush(struct client_peer *p)
{
    struct os *os = p->client->shard->os;
    while (p->out_at < p->out.n) {
        struct iovec v = {.iov_base = p->out.p + p->out_at, .iov_len = p->out.n - p->out_at};
        ssize_t n = p->tls ? tls_sendv(p->tls, os, &p->sock, &v, 1) : os_sendv(os, &p->sock, &v, 1, false);
        if (n < 0) {
            /* What the other side still said is read first: it may tell more than the error. */
            os_sock_interest(os, &p->sock, n == ERR_BUSY ? OS_READABLE | OS_WRITABLE : OS_READABLE);
            return;
        }
        p->out_at += (size_t)n;
    }
    bool left = p->tls && tls_flush(p->tls, os, &p->sock) == ERR_BUSY;
    os_sock_interest(os, &p->sock, left ? OS_READABLE | OS_WRITABLE : OS_READABLE);
    out_clear(p);
    if (p->out.cap > KEEP_BYTES) {
        kp_writer_fini(&p->out);
        kp_writer_init(&p->out, 512);
    }
}

static void fly(struct client_peer *p, struct client_call *call, const struct kp_api *api, int16_t version)
{
    if (p->flights_n == p->flights_cap) {
        struct flight *v = xmalloc((size_t)(p->flights_cap * 2 + 4) * sizeof *v);
        for (int i = 0; i < p->flights_n; i++) v[i] = p->flights[(p->flights_at + i) % p->flights_cap];
        free(p->flights);
        p->flights = v;
        p->flights_at = 0;
        p->flights_cap = p->flights_cap * 2 + 4;
    }
    struct flight *f = &p->flights[(p->flights_at + p->flights_n++) % p->flights_cap];
    *f = (struct flight){.call = call, .api = api, .version = version, .correlation = p->client->correlation};
    if (!p->near) f->sent_ns = os_exact_ns(p->client->shard->os);
}
static void write_call(struct client_peer *p, struct client_call *call, const struct kp_api *api,
                       int16_t version)
{
    struct client *c = p->client;
    struct kp_request_header h;
    size_t at = p->out.n;
    c->correlation++;
    if (!call->silent) fly(p, call, api, version);
    arena_reset(&call->arena);
    call->version = version;
    call->answered = false;
    call->peer = p;
    kp_write_i32(&p->out, 0);
    kp_request_header_init(&h);
    h.request_api_key = api->key;
    h.request_api_version = version;
    h.correlation_id = c->correlation;
    h.client_id = slice_cstr(c->conf.client_id);
    kp_request_header_put(&p->out, &h);
    if (call->complete) call->complete(call);
    if (api->key == KP_API_ENVELOPE) { /* A buffer that grew halfway would leave a copy behind. */
        const struct kp_envelope_request *q = call->req;
        kp_writer_reserve(&p->out, q->request_data.n + q->request_principal.n + 64);
        p->out_has_envelope = true;
    }
    api->request->write(&p->out, version, call->req);
    ASSERT(!p->out.exts_n);
    kp_writer_patch_i32(&p->out, at, (int32_t)(p->out.n - at - 4));
}

/* The newest that both sides know, up to top; -1: there is none. */
static int16_t version_of(const struct client_peer *p, const struct kp_api *api, int16_t top)
{
    if (top < 0 || top > api->version_max_stable) top = api->version_max_stable;
    for (int32_t i = 0; i < p->versions.api_keys_n; i++) {
        const struct kp_api_versions_response_version *v = &p->versions.api_keys[i];
        if (v->api_key != api->key) continue;
        int16_t use = v->max_version < top ? v->max_version : top;
        return use < v->min_version || use < api->version_min ? -1 : use;
    }
    return -1;
}
/* An older version has no field for some options, so the node would do something other than what was asked.
 */
static int16_t version_needed(const struct client_call *call)
{
    const void *req = call->req;
    switch (call->key) {
    case KP_API_ALTER_PARTITION_REASSIGNMENTS:
        return !((const struct kp_alter_partition_reassignments_request *)req)
                    ->allow_replication_factor_change;
    case KP_API_CREATE_DELEGATION_TOKEN:
        return ((const struct kp_create_delegation_token_request *)req)->owner_principal_name.n ? 3 : 0;
    case KP_API_ELECT_LEADERS:
        return ((const struct kp_elect_leaders_request *)req)->election_type != 0;
    case KP_API_LIST_GROUPS:
        return ((const struct kp_list_groups_request *)req)->states_filter_n > 0 ? 4 : 0;
    case KP_API_UPDATE_FEATURES:
        return ((const struct kp_update_features_request *)req)->validate_only;
    default:
        return 0;
    }
}
static void send_call(struct client_peer *p, struct client_call *call)
{
    const struct kp_api *api = kp_api_find(call->key);
    int16_t version = version_of(p, api, call->version_max);
    list_remove(&call->link);
    if (version >= version_needed(call)) {
        write_call(p, call, api, version);
        if (call->silent) call_taken(call);
        return;
    }
    call->peer = NULL;
    strbuf_reset(&call->why);
    strbuf_printf(&call->why, "The node does not support %s%s", api->name,
                  version < 0 ? "" : " with these options");
    call_refuse(call, ERR_UNSUPPORTED_VERSION);
}

/* ---- the end of a connection ---- */
static void close_peer(struct client_peer *p)
{
    struct shard *s = p->client->shard;
    if (p->resolving) p->resolving->peer = NULL;
    p->resolving = NULL;
    timer_cancel(s, &p->timer);
    if (p->tls) {
        if (p->state > PEER_SHAKING) tls_bye(p->tls, s->os, &p->sock);
        tls_free(p->tls);
        p->tls = NULL;
    }
    login_run_free(p->login);
    p->login = NULL;
    credentials_cancel(p);
    tls_context_put(p->context);
    p->context = NULL;
    os_sock_close(s->os, &p->sock);
    p->state = PEER_CLOSED;
    p->told_metadata = p->near = p->hangs_up = false;
    p->head_n = 0;
    p->body = NULL;
    out_clear(p);
}

static void trouble_note(struct client_peer *p, const char *why)
{
    /* While it waits for its next attempt, the last one's reason holds, whatever ends the wait. */
    if (p->state == PEER_PAUSED && p->trouble.n) return;
    strbuf_reset(&p->trouble);
    strbuf_printf(&p->trouble, "cannot connect to %s:%d: %s", p->host, p->port, why);
}

void peer_break(struct client_peer *p, int rc, const char *why)
{
    struct list sent, unsent;
    bool stood = p->state == PEER_READY;
    /* A broker that is cut off from its cluster hangs up after a Metadata answer, and runs no later request.
     */
    bool dismissed = p->told_metadata && (rc == ERR_EOF || rc == ERR_IO);
    /* An address that this machine cannot use at all, such as ::1 without IPv6, says nothing. */
    bool refused = p->state == PEER_CONNECTING && p->address == p->addresses_n && p->refusals &&
                   p->refusals == p->dialed_n;
    if (!stood) trouble_note(p, why);
    list_init(&sent);
    list_init(&unsent);
    for (; p->flights_n; p->flights_n--, p->flights_at = (p->flights_at + 1) % p->flights_cap) {
        struct flight *f = &p->flights[p->flights_at];
        if (f->call && f->call != &p->hello && f->call != &p->login_call)
            list_push_back(&sent, &f->call->link);
    }
    list_splice(&unsent, &p->queue);
    /* A node now asks another one. A marker that arrived after all could end the next transaction. */
    if (stood && p->client->taught && rc == ERR_REQUEST_TIMED_OUT)
        os_sock_discard_on_close(p->client->shard->os, &p->sock);
    close_peer(p);
    if (!stood) {
        p->again_ns = os_mono_ns(p->client->shard->os) +
                      backoff_after_ms(p->failures + 1, AGAIN_MS, AGAIN_MS_MAX) * 1000000;
        p->failures++;
    }
    /* Whoever is told may end others of these calls. */
    while (!list_empty(&sent) || !list_empty(&unsent)) {
        bool was = !list_empty(&sent);
        struct client_call *call =
            LIST_ENTRY(list_pop_front(was ? &sent : &unsent), struct client_call, link);
        call->peer = NULL;
        call->connection_refused = refused;
        strbuf_reset(&call->why);
        if (was)
            strbuf_printf(&call->why, "%s:%d did not answer %s: %s", p->host, p->port,
                          kp_api_find(call->key)->name, why);
        else if (p->trouble.n) strbuf_add_slice(&call->why, strbuf_slice(&p->trouble));
        else strbuf_printf(&call->why, "cannot connect to %s:%d: %s", p->host, p->port, why);
        if (dismissed && !call->once) call_rest(call);
        else call_failed(call, rc, was);
    }
}

static const char *timeout_reason(const struct client_peer *p)
{
    if (p->resolving) return "timed out while looking up its name; check the name servers";
    return p->credentials ? "timed out while getting the credentials" : "timed out";
}

/* Never prolongs the attempt. */
static void connect_shorten(struct client_peer *p, int64_t ns)
{
    int64_t due_ns = p->step_ns + ns;
    if (!timer_armed(&p->timer) || due_ns < p->timer.node.key) timer_set(p->client->shard, &p->timer, due_ns);
}

/* Fails a call that is still in the queue (invariant 3). */
static void setup_outlasts(struct client_peer *p, struct client_call *call)
{
    /* Connecting takes one round trip, so an address that needs longer for it is of no use to such calls. A
     * handshake may be slow or dead, and gets twice as long after each one that timed out. */
    bool shakes = (p->state == PEER_SHAKING || p->state == PEER_GREETING) && !p->credentials;
    if (shakes || p->state == PEER_CONNECTING) {
        int64_t most_ns = min_i64(connect_ms(p), INT32_MAX) * 1000000;
        int64_t ns = min_i64(call_timeout_ns(call), most_ns) << (shakes ? min_i64(1 + p->stalls, 10) : 0);
        if (shakes) timer_set(p->client->shard, &p->timer, p->step_ns + min_i64(ns, most_ns));
        else connect_shorten(p, ns);
    }

    trouble_note(p, timeout_reason(p));
    peer_forget(p, call);
    strbuf_reset(&call->why);
    strbuf_add_slice(&call->why, strbuf_slice(&p->trouble));
    call_failed(call, ERR_REQUEST_TIMED_OUT, false);
}

static bool response_is_arriving(const struct client_peer *p, const struct client_call *call)
{
    return p->body && p->flights[p->flights_at].call == call && p->body_got - p->body_seen >= PROGRESS_BYTES;
}

void call_renew_deadline(struct client_call *call)
{
    struct shard *s = call->client->shard;
    call->deadline_ns = os_mono_ns(s->os) + call_timeout_ns(call);
    timer_set(s, &call->timer, call->deadline_ns);
}

void peer_time_out(struct client_peer *p, struct client_call *call)
{
    if (p->state != PEER_READY) setup_outlasts(p, call);
    else if (p->client->conf.awaits_slow_responses && response_is_arriving(p, call)) {
        p->body_seen = p->body_got;
        call_renew_deadline(call);
    } else peer_break(p, ERR_REQUEST_TIMED_OUT, "timed out"); /* its other calls go elsewhere */
}

void client_note_up(struct client *c, int32_t node)
{
    struct client_peer *p = peer_of(c, node);
    if (p && p->state == PEER_CONNECTING) connect_shorten(p, HEDGE_MS * 1000000ll);
}

/* ---- connecting ---- */
#define GREETING_VERSION 4 /* 5 adds nothing that we send, and older brokers would need a second request */

static void greet(struct client_peer *p, int16_t version)
{
    static const struct kp_api_versions_request nobody;
    struct kp_api_versions_request req = nobody;
    kp_api_versions_request_init(&req);
    req.client_software_name = slice_cstr("moldau");
    req.client_software_version = slice_cstr(version_number);
    p->hello.req = &req;
    p->hello.resp = &p->versions;
    p->hello.key = KP_API_API_VERSIONS;
    write_call(p, &p->hello, kp_api_find(KP_API_API_VERSIONS), version);
    p->hello.req = NULL;
    flush(p);
}
/* Only brokers with ZooKeeper offer LeaderAndIsr. */
static bool peer_has_zookeeper(const struct client_peer *p)
{
    enum { LEADER_AND_ISR = 4 };
    for (int32_t i = 0; i < p->versions.api_keys_n; i++)
        if (p->versions.api_keys[i].api_key == LEADER_AND_ISR) return p->versions.api_keys[i].max_version > 0;
    return false;
}
static bool is_for_any_node(const struct client_call *call)
{
    return call->to == CLIENT_ANY && !route_needs_controller(call);
}
/* It has not answered the greeting yet. A slow login would be as slow anywhere else. */
static bool is_silent(const struct client_peer *p)
{
    return p->state >= PEER_RESOLVING && p->state < PEER_READY && !p->login && !p->credentials;
}
static void take_over(struct client_peer *p, struct client_peer *from)
{
    LIST_FOREACH(it, &from->queue)
    {
        struct client_call *call = LIST_ENTRY(it, struct client_call, link);
        if (!is_for_any_node(call)) continue;
        call->peer = p;
        list_remove(it);
        list_push_back(&p->queue, it);
    }
}
static void stands(struct client_peer *p)
{
    p->client->zookeeper = peer_has_zookeeper(p);
    timer_cancel(p->client->shard, &p->timer);
    p->state = PEER_READY;
    p->failures = p->stalls = 0;
    strbuf_reset(&p->trouble);
    LIST_FOREACH(it, &p->client->peers)
    {
        struct client_peer *other = LIST_ENTRY(it, struct client_peer, link);
        if (is_silent(other)) take_over(p, other);
    }
    while (!list_empty(&p->queue) && p->state == PEER_READY) {
        struct client_call *call = LIST_ENTRY(p->queue.next, struct client_call, link);
        if (p->id == BOOTSTRAP_NODE && route_needs_controller(call)) {
            call->peer = NULL;
            call_place(call);
        } else send_call(p, call);
    }
    if (p->state == PEER_READY) flush(p);
}

/* ---- the login: SaslHandshake, then SaslAuthenticate until both sides are content ---- */
static void login_send(struct client_peer *p, int16_t key, const void *req, void *resp)
{
    const struct kp_api *api = kp_api_find(key);
    int16_t version = version_of(p, api, -1);
    if (version < 0) {
        peer_break(p, ERR_UNSUPPORTED_VERSION, "it does not support SASL");
        return;
    }
    step_begin(p);
    p->login_call.key = key;
    p->login_call.req = req;
    p->login_call.resp = resp;
    write_call(p, &p->login_call, api, version);
    p->login_call.req = NULL;
    flush(p);
}
static void login_step(struct client_peer *p, struct slice in)
{
    struct os *os = p->client->shard->os;
    struct kp_sasl_authenticate_request req;
    struct sasl_world w = {.now_ms = os_wall_ms(os)};
    struct strbuf out, why;
    os_entropy(os, w.nonce, sizeof w.nonce);
    strbuf_init(&out);
    strbuf_init(&why);
    if (login_run_step(p->login, &w, in, &out, &why))
        peer_break(p, ERR_SASL_AUTHENTICATION_FAILED, strbuf_cstr(&why));
    else if (login_run_over(p->login)) stands(p);
    else {
        kp_sasl_authenticate_request_init(&req);
        req.auth_bytes = strbuf_slice(&out);
        login_send(p, KP_API_SASL_AUTHENTICATE, &req, &p->login_resp.authenticate);
    }
    if (out.n) explicit_bzero(out.s, out.n);
    strbuf_fini(&out);
    strbuf_fini(&why);
}
void peer_has_login(struct client_peer *p, struct login_conf *login)
{
    struct kp_sasl_handshake_request req;
    p->login = login_run_new(login, p->host);
    kp_sasl_handshake_request_init(&req);
    req.mechanism = slice_cstr(sasl_mechanism_name(login_run_mechanism(p->login)));
    login_send(p, KP_API_SASL_HANDSHAKE, &req, &p->login_resp.handshake);
}
static void login_begin(struct client_peer *p)
{
    timer_set_ms(p->client->shard, &p->timer, CREDENTIALS_MS);
    credentials_begin(p, true);
}
/* KIP-368: a broker closes a connection that sends a request after its session has expired. */
static void login_renew_if_due(struct client_peer *p)
{
    struct shard *s = p->client->shard;
    if (!p->renew_ms || os_mono_ms(s->os) < p->renew_ms || p->flights_n) return;
    login_run_free(p->login);
    p->login = NULL;
    p->state = PEER_GREETING;
    login_begin(p);
}
static void login_answered(struct client_peer *p)
{
    struct strbuf why;
    strbuf_init(&why);
    if (p->login_call.key == KP_API_SASL_HANDSHAKE) {
        const struct kp_sasl_handshake_response *r = &p->login_resp.handshake;
        if (r->error_code && !r->mechanisms_n)
            strbuf_add_cstr(&why, "the listener does not use SASL; check security.protocol");
        else if (r->error_code) {
            strbuf_printf(&why, "it does not offer %s, only",
                          sasl_mechanism_name(login_run_mechanism(p->login)));
            for (int32_t i = 0; i < r->mechanisms_n; i++)
                strbuf_printf(&why, "%s %.*s", i ? "," : "", (int)r->mechanisms[i].n,
                              (const char *)r->mechanisms[i].p);
        } else login_step(p, slice_cstr(""));
    } else {
        const struct kp_sasl_authenticate_response *r = &p->login_resp.authenticate;
        if (r->error_code) {
            client_security_refused(p->client->conf.security);
            if (r->error_message.n) strbuf_add_slice(&why, r->error_message);
            else strbuf_add_cstr(&why, kafka_error_text(r->error_code));
        } else {
            int64_t life_ms = min_i64(r->session_lifetime_ms, INT32_MAX);
            p->renew_ms = life_ms > 0 ? os_mono_ms(p->client->shard->os) + life_ms * 3 / 4 : 0;
            login_step(p, r->auth_bytes);
        }
    }
    if (why.n) peer_break(p, ERR_SASL_AUTHENTICATION_FAILED, strbuf_cstr(&why));
    strbuf_fini(&why);
}

static void greeted(struct client_peer *p)
{
    if (p->versions.error_code == KERR_UNSUPPORTED_VERSION && p->hello.version > 0) {
        greet(p, 0);
        return;
    }
    p->connection_id = ++p->client->connections_n;
    if (p->versions.error_code) peer_break(p, ERR_IO, kafka_error_text(p->versions.error_code));
    else if (client_security_has_login(p->client->conf.security)) login_begin(p);
    else stands(p);
}

/* Tries the next address, if one is left. */
static void connect_next(struct client_peer *p, const char *why)
{
    struct client *c = p->client;
    while (p->address < p->addresses_n) {
        os_sock_close(c->shard->os, &p->sock);
        p->sock.ready = peer_ready;
        p->state = PEER_CONNECTING;
        step_begin(p);
        if (os_connect(c->shard->os, &p->sock, p->addresses[p->address++], p->port) == 0) {
            p->dialed_n++;
            return;
        }
        why = os_why();
    }
    peer_break(p, ERR_IO, why);
}
static void resolve_run(struct os_job *j)
{
    struct resolving *r = CONTAINER_OF(j, struct resolving, job);
    r->n = os_resolve(r->os, r->host, r->addresses, ADDRESSES_MAX);
}
static void resolve_done(struct os_job *j, void *owner)
{
    struct resolving *r = CONTAINER_OF(j, struct resolving, job);
    struct client_peer *p = r->peer;
    (void)owner;
    if (p) {
        p->resolving = NULL;
        p->addresses_n = r->n < 0 ? 0 : r->n;
        p->address = 0;
        for (int i = 0; i < r->n; i++)
            memcpy(p->addresses[i], r->addresses[((unsigned)i + p->redials) % (unsigned)r->n],
                   OS_ADDRESS_BYTES);
        connect_next(p, "its name cannot be resolved");
    }
    free(r->host);
    free(r);
}
static void dial(struct client_peer *p)
{
    struct shard *s = p->client->shard;
    p->sock.ready = peer_ready;
    int rc = os_connect(s->os, &p->sock, p->host, p->port);
    p->refusals = 0;
    p->dialed_n = rc == 0;
    if (rc == ERR_FORMAT) {
        struct resolving *r = xcalloc(1, sizeof *r);
        *r = (struct resolving){.job = {.run = resolve_run, .done = resolve_done},
                                .os = s->os,
                                .peer = p,
                                .host = xstrdup(p->host)};
        p->state = PEER_RESOLVING;
        p->resolving = r;
        timer_cancel(s, &p->timer);
        os_submit_lookup(s->os, &r->job);
        return;
    }
    p->state = PEER_CONNECTING;
    p->step_ns = os_mono_ns(s->os);
    p->address = p->addresses_n = 0;
    /* A refusal at once is told on the next turn too: nobody is called back inside client_send. */
    timer_set_ms(s, &p->timer, rc ? 0 : connect_ms(p));
}
void peer_has_tls(struct client_peer *p, struct tls_context *context)
{
    p->context = tls_context_get(context);
    dial(p);
}
static void connect_now(struct client_peer *p)
{
    if (!client_security_has_tls(p->client->conf.security)) {
        dial(p);
        return;
    }
    p->state = PEER_LOADING;
    timer_set_ms(p->client->shard, &p->timer, CREDENTIALS_MS);
    credentials_begin(p, false);
}
static void connect_peer(struct client_peer *p)
{
    struct shard *s = p->client->shard;
    if (p->client->conf.impatient || p->again_ns <= os_mono_ns(s->os)) {
        connect_now(p);
        return;
    }
    p->state = PEER_PAUSED;
    timer_set(s, &p->timer, p->again_ns);
}
static void connect_late(struct timer *t, struct shard *s)
{
    struct client_peer *p = CONTAINER_OF(t, struct client_peer, timer);
    (void)s;
    if (p->state == PEER_PAUSED) connect_now(p);
    else if (p->state == PEER_CONNECTING)
        connect_next(p, p->sock.fd < 0 ? "it cannot be reached" : "timed out");
    else {
        p->stalls++;
        peer_break(p, ERR_IO, timeout_reason(p));
    }
}

/* ---- answers ---- */
static void flight_over(struct client_peer *p)
{
    p->flights_at = (p->flights_at + 1) % p->flights_cap;
    p->flights_n--;
    p->head_n = 0;
    p->body = NULL;
}
static void answer(struct client_peer *p)
{
    struct flight f = p->flights[p->flights_at];
    struct client_call *call = f.call;
    uint8_t *body = p->body;
    if (!call) {
        flight_over(p);
        return;
    }
    struct kp_reader in = kp_reader_of(slice_of(body, p->body_n));
    struct kp_response_header h;
    int rc = kp_response_header_parse(&in, f.api, f.version, &h);
    /* An ApiVersions error comes in version 0, whatever was asked (KIP-511). */
    int16_t version = f.version;
    if (f.api->key == KP_API_API_VERSIONS && p->body_n >= 6 &&
        load_be16(body + 4) == KERR_UNSUPPORTED_VERSION)
        version = 0;
    if (rc == 0) rc = f.api->response->read(&in, &call->arena, version, call->resp);
    if (rc) {
        peer_break(p, ERR_FORMAT, "with bytes that do not follow the protocol");
        return;
    }
    flight_over(p);
    bool own = call == &p->hello || call == &p->login_call;
    call->peer = own ? p : NULL;
    call->answered_by = p->id;
    p->told_metadata = call->key == KP_API_METADATA;
    p->client->served |= !own && call->key != KP_API_API_VERSIONS;
    if (call == &p->hello) greeted(p);
    else if (own) login_answered(p);
    else call_answered(call);
}

/* The head has come: is it the answer that is due? */
static bool answer_begins(struct client_peer *p)
{
    size_t n = load_be32(p->head);
    if (!p->flights_n || n < 4 || n > p->client->conf.response_bytes_max ||
        load_be32(p->head + 4) != (uint32_t)p->flights[p->flights_at].correlation) {
        peer_break(p, ERR_FORMAT, "it sent bytes that do not follow the protocol");
        return false;
    }
    struct client_call *call = p->flights[p->flights_at].call;
    p->near = p->near || os_mono_ns(p->client->shard->os) - p->flights[p->flights_at].sent_ns < NEAR_NS;
    p->body_n = n;
    p->body_got = p->body_seen = 4;
    p->body = call ? arena_alloc(&call->arena, n) : NULL;
    if (call) memcpy(p->body, p->head + 4, 4);
    return true;
}

/* A listener with another security protocol closes or resets the connection without saying why. */
static void peer_lost(struct client_peer *p, int rc, const char *why)
{
    struct strbuf text = {0};
    strbuf_add_cstr(&text, why);
    bool suspect = p->client->conf.impatient && !p->client->served;
    if (suspect) strbuf_add_cstr(&text, " (check that security.protocol matches the listener)");
    peer_break(p, suspect ? ERR_EOF : rc, strbuf_cstr(&text));
    strbuf_fini(&text);
}

/* rc: of tls_explain. A lost connection is not a refusal: the broker may be restarting. In TLS 1.3, a
 * client's certificate is refused only after the handshake, in place of the first response. */
static void peer_tls_failed(struct client_peer *p, int rc, const char *reason)
{
    struct strbuf why = {0};
    strbuf_printf(&why, CLIENT_TLS_FAILED "%s", reason);
    if (rc == ERR_EOF) peer_lost(p, ERR_IO, why.s);
    else peer_break(p, p->state == PEER_READY ? ERR_IO : ERR_SASL_AUTHENTICATION_FAILED, why.s);
    strbuf_fini(&why);
}

static void peer_read_failed(struct client_peer *p)
{
    struct strbuf why = {0};
    if (p->tls) {
        int rc = tls_explain(p->tls, &why);
        peer_tls_failed(p, rc, strbuf_cstr(&why));
    } else peer_lost(p, ERR_IO, os_why());
    strbuf_fini(&why);
}

static void peer_read(struct client_peer *p)
{
    struct os *os = p->client->shard->os;
    uint8_t nobodys[4096];
    while (p->state >= PEER_GREETING) {
        bool head = p->head_n < sizeof p->head;
        if (!head && p->body_got == p->body_n) {
            bool was_last = p->flights_n == 1;
            answer(p);
            if (was_last && !(p->tls && tls_has_input(p->tls))) return; /* a read would find nothing */
            continue;
        }
        size_t left = head ? sizeof p->head - p->head_n : p->body_n - p->body_got;
        void *to = head ? p->head + p->head_n : p->body ? p->body + p->body_got : nobodys;
        if (!head && !p->body) left = min_size(left, sizeof nobodys);
        ssize_t n = p->tls ? tls_recv(p->tls, os, &p->sock, to, left) : os_recv(os, &p->sock, to, left);
        if (n == ERR_BUSY) return;
        if (n <= 0) {
            if (n) peer_read_failed(p);
            else peer_lost(p, ERR_EOF, "it closed the connection");
            return;
        }
        if (head) p->head_n += (size_t)n;
        else p->body_got += (size_t)n;
        if (head && p->head_n == sizeof p->head && !answer_begins(p)) return;
    }
}

static void shake_hands(struct client_peer *p)
{
    struct os *os = p->client->shard->os;
    struct strbuf why = {0};
    int rc = tls_handshake(p->tls, os, &p->sock, &why);
    if (rc == 0) {
        p->state = PEER_GREETING;
        greet(p, GREETING_VERSION);
    } else if (rc == ERR_BUSY) {
        bool full = tls_flush(p->tls, os, &p->sock) == ERR_BUSY;
        os_sock_interest(os, &p->sock, full ? OS_READABLE | OS_WRITABLE : OS_READABLE);
    } else peer_tls_failed(p, rc, strbuf_cstr(&why));
    strbuf_fini(&why);
}

static void connected_is_enough(struct client_peer *p)
{
    struct list calls;
    list_init(&calls);
    list_splice(&calls, &p->queue);
    close_peer(p);
    while (!list_empty(&calls)) call_done(LIST_ENTRY(calls.next, struct client_call, link), 0);
}

static void peer_ready(struct os_sock *s, unsigned events, void *owner)
{
    struct client_peer *p = CONTAINER_OF(s, struct client_peer, sock);
    (void)owner;
    if (p->state == PEER_CONNECTING) {
        int rc = os_connected(p->client->shard->os, s);
        p->refusals += rc == ERR_REFUSED;
        if (rc) {
            connect_next(p, os_why());
            return;
        }
        if (p->client->conf.only_connects) {
            connected_is_enough(p);
            return;
        }
        step_begin(p);
        if (p->context) {
            p->state = PEER_SHAKING;
            p->tls = tls_new(p->context, p->host);
            shake_hands(p);
            return;
        }
        p->state = PEER_GREETING;
        greet(p, GREETING_VERSION);
        return;
    }
    if (p->state == PEER_SHAKING) {
        shake_hands(p);
        return;
    }
    if (events & OS_WRITABLE) flush(p);
    if (events & OS_READABLE) peer_read(p);
}

/* ---- calls ---- */
/* The kernel accepts connections for a frozen server. The first server that is ready gets the calls. */
static void hedge(struct timer *t, struct shard *s)
{
    struct client *c = CONTAINER_OF(t, struct client, hedge);
    struct client_peer *next = NULL;
    bool awaited = false;
    LIST_FOREACH(at, &c->peers)
    {
        struct client_peer *p = LIST_ENTRY(at, struct client_peer, link);
        if (p->state == PEER_CLOSED && (!next || p->failures < next->failures)) next = p;
        if (!is_silent(p)) continue;
        LIST_FOREACH(it, &p->queue) awaited |= is_for_any_node(LIST_ENTRY(it, struct client_call, link));
    }
    if (!awaited || !next) return;
    timer_set_ms(s, t, HEDGE_MS);
    connect_peer(next);
}

void peer_take(struct client_peer *p, struct client_call *call)
{
    if (p->hangs_up && p->state == PEER_READY && !p->flights_n) {
        close_peer(p);
        p->redials++;
    }
    call->peer = p;
    list_remove(&call->link);
    list_push_back(&p->queue, &call->link);
    if (p->state != PEER_READY && is_for_any_node(call) && !timer_armed(&p->client->hedge)) {
        p->client->hedge.fire = hedge;
        timer_set_ms(p->client->shard, &p->client->hedge, HEDGE_MS);
    }
    if (p->state == PEER_CLOSED) connect_peer(p);
    else if (p->state == PEER_READY) login_renew_if_due(p);
    if (p->state != PEER_READY) return;
    send_call(p, call);
    if (p->state == PEER_READY && p->out_at == 0) flush(p);
}

void peer_forget(struct client_peer *p, struct client_call *call)
{
    list_remove(&call->link);
    call->peer = NULL;
    for (int i = 0; i < p->flights_n; i++) {
        struct flight *f = &p->flights[(p->flights_at + i) % p->flights_cap];
        if (f->call != call) continue;
        f->call = NULL;
        if (i == 0) p->body = NULL; /* the rest of it is passed over */
    }
}

void peer_give_back(struct client_peer *p, struct list *to)
{
    if (p->state != PEER_PAUSED) return;
    LIST_FOREACH(it, &p->queue) LIST_ENTRY(it, struct client_call, link)->peer = NULL;
    list_splice(to, &p->queue);
}

int64_t client_connection_id(const struct client *c, int32_t node)
{
    const struct client_peer *p = peer_of(c, node);
    return p ? p->connection_id : 0;
}

bool client_is_distant(const struct client *c, int32_t node)
{
    const struct client_peer *p = peer_of(c, node);
    return p && p->state == PEER_READY && !p->near;
}

struct client_peer *peer_of(const struct client *c, int32_t id)
{
    LIST_FOREACH(it, &c->peers)
    {
        struct client_peer *p = LIST_ENTRY(it, struct client_peer, link);
        if (p->id == id) return p;
    }
    return NULL;
}
struct client_peer *peer_new(struct client *c, int32_t id, struct slice host, uint16_t port)
{
    struct client_peer *p = xcalloc(1, sizeof *p);
    *p = (struct client_peer){.client = c, .id = id, .port = port, .sock = {.fd = -1}};
    p->host = xstrndup(host.p, host.n);
    p->timer.fire = connect_late;
    list_init(&p->queue);
    list_push_back(&c->peers, &p->link);
    c->peers_n++;
    client_call_init(&p->hello);
    client_call_init(&p->login_call);
    kp_writer_init(&p->out, 512);
    strbuf_init(&p->trouble);
    return p;
}
void peer_free(struct client_peer *p)
{
    close_peer(p);
    list_remove(&p->link);
    p->client->peers_n--;
    p->hello.client = p->login_call.client = NULL;
    client_call_fini(&p->hello);
    client_call_fini(&p->login_call);
    kp_writer_fini(&p->out);
    strbuf_fini(&p->trouble);
    free(p->flights);
    free(p->host);
    free(p);
}
