/* SaslHandshake and SaslAuthenticate: who a connection is.
 *
 *   UNKNOWN --SaslHandshake--> mechanism chosen --SaslAuthenticate…--> KNOWN --again, in time--> KNOWN
 *                                     \--refused, after a while--> closed
 *
 * The mechanisms are in src/kafka/auth. What KIP-152 and KIP-368 say of errors and of sessions holds here.
 *
 * Until a connection has authenticated (conn_known), net.c limits its time, requests and memory, and wipes
 * what it sent. */
#include "api/handlers.h"
#include "api/revoked.h"
#include "auth/iam.h"
#include "auth/jwks.h"
#include "auth/sasl.h"
#include "kp/sasl_authenticate.h"
#include "kp/sasl_handshake.h"
#include "kp/user_scram_credential_record.h"

#include <stdlib.h>

static struct login *login_of(struct conn *c)
{
    if (!c->login) c->login = xcalloc(1, sizeof *c->login);
    return c->login;
}

/* ---- SaslHandshake ---- */
void api_sasl_handshake(struct req *r)
{
    struct kp_sasl_handshake_request in;
    struct kp_sasl_handshake_response out;
    struct conn *c = r->conn;
    struct sasl_rules *rules = conn_sasl(c);
    if (!API_READ(r, sasl_handshake, &in)) return;
    kp_sasl_handshake_response_init(&out);
    int m = sasl_mechanism_find(in.mechanism);
    bool again = c->known && c->login && c->login->ends_ns;
    if (!rules || (c->known && !again)) out.error_code = KERR_ILLEGAL_SASL_STATE;
    else {
        out.mechanisms = arena_zalloc(&r->arena, SASL_MECHANISMS_N, sizeof *out.mechanisms);
        for (int i = 0; i < SASL_MECHANISMS_N; i++)
            if (rules->enabled[i])
                out.mechanisms[out.mechanisms_n++] = slice_cstr(sasl_mechanism_name((enum sasl_mechanism)i));
        if (m < 0 || !rules->enabled[m]) out.error_code = KERR_UNSUPPORTED_SASL_MECHANISM;
    }
    if (!out.error_code) {
        struct login *l = login_of(c);
        sasl_free(l->sasl);
        l->sasl = sasl_new(rules, (enum sasl_mechanism)m);
        l->bare = r->version == 0;
    } else if (!c->known)
        logline(LOG_WARN, c->peer, "login with %.*s refused: this listener does not offer that mechanism",
                (int)min_size(in.mechanism.n, 40), (const char *)in.mechanism.p);
    API_REPLY(r, sasl_handshake, &out);
}

/* ---- SaslAuthenticate ---- */
static bool find_credential(void *arg, enum sasl_mechanism m, struct slice user, bool token,
                            struct scram_credential *out)
{
    struct req *r = arg;
    const struct tokens *ts = &req_broker(r)->tokens;
    struct token *k = token ? login_token(req_broker(r), user) : NULL;
    if (token && !k) {
        static const uint8_t salt[TOKEN_SALT_BYTES];
        out->salt = slice_of(salt, sizeof salt); /* as long as those of tokens */
        return false;
    }
    if (token) {
        token_credential(ts, k, m, out);
        return true;
    }
    struct kp_user_scram_credential_record c;
    uint8_t *key = arena_alloc(&r->arena, user.n + 1);
    key[0] = m == SASL_SCRAM_SHA_256 ? 1 : 2;
    memcpy(key + 1, user.p, user.n);
    const struct image *im = &req_broker(r)->image;
    const struct image_fact *f = image_fact(im, IMAGE_SCRAM, slice_of(key, user.n + 1)),
                            *like = f ? f : image_fact_like(im, IMAGE_SCRAM, slice_of(key, user.n + 1));
    if (!like || scram_record_read(&r->arena, image_fact_record(like), &c)) return false;
    *out = (struct scram_credential){c.salt, c.stored_key, c.server_key, c.iterations, {0}, 0};
    return f != NULL;
}

/* Its key may have come since the keys were read: shard 0 is told, once for each set of keys. */
struct unknown_key {
    struct os_msg msg;
    int listener;
};
static void tell_unknown_key(struct os_msg *m, void *owner)
{
    struct unknown_key *x = CONTAINER_OF(m, struct unknown_key, msg);
    const struct broker *b = ((struct shard *)owner)->broker;
    if (b->on_key_unknown) b->on_key_unknown(b->on_key_unknown_arg, x->listener);
    free(x);
}
static void ask_for_key(struct req *r)
{
    int listener = r->conn->listener->index;
    struct jwks *keys = r->net->token_keys[listener];
    if (!keys || atomic_exchange(&keys->asked, true)) return;
    struct unknown_key *x = xcalloc(1, sizeof *x);
    *x = (struct unknown_key){{.run = tell_unknown_key}, listener};
    shard_send(r->net->shard, 0, &x->msg);
}

static void answer(struct req *r, int16_t error, struct slice message, struct slice bytes, int64_t life_ms)
{
    struct kp_sasl_authenticate_response out;
    if (r->bare) { /* nothing but the bytes; an error has none */
        if (error) {
            req_kill(r, "the login is refused");
            return;
        }
        req_begin(r);
        kp_write_raw(&r->out, bytes);
        req_reply(r);
        return;
    }
    kp_sasl_authenticate_response_init(&out);
    out.error_code = error;
    out.error_message = message;
    out.auth_bytes = bytes;
    out.session_lifetime_ms = life_ms;
    API_REPLY(r, sasl_authenticate, &out);
}

/* A refusal takes its time, so that guessing does too (connection.failed.authentication.delay.ms). */
struct refusal {
    struct timer timer;
    struct req *r;
    struct slice message;
    int16_t error;
};
static void refuse_now(struct refusal *x)
{
    x->r->close_after = true;
    answer(x->r, x->error, x->message, slice_cstr(""), 0);
}
static void refusal_due(struct timer *t, struct shard *s)
{
    (void)s;
    refuse_now(CONTAINER_OF(t, struct refusal, timer));
}
static void refusal_cancel(struct req *r)
{
    struct refusal *x = r->cancel_arg;
    r->cancel = NULL;
    timer_cancel(r->net->shard, &x->timer);
    refuse_now(x);
}
static void refuse(struct req *r, int16_t error, struct slice message)
{
    struct refusal *x = arena_zalloc(&r->arena, 1, sizeof *x);
    conn_refused(r->conn);
    int64_t ms = conf_i64(&req_broker(r)->conf, CONF_CONNECTION_FAILED_AUTHENTICATION_DELAY_MS);
    *x = (struct refusal){.r = r, .error = error, .message = arena_slice_dup(&r->arena, message)};
    x->timer.fire = refusal_due;
    r->cancel = refusal_cancel;
    r->cancel_arg = x;
    timer_set_ms(r->net->shard, &x->timer, ms);
}

/* How long the session lasts, 0: it never ends. */
static int64_t life_ms(struct req *r, const struct sasl *s, int64_t now_ms)
{
    int64_t life = conn_sasl(r->conn)->session_ms_max[sasl_mechanism(s)];
    if (sasl_expires_ms(s) && (life == 0 || sasl_expires_ms(s) - now_ms < life))
        life = max_i64(sasl_expires_ms(s) - now_ms, 1);
    return min_i64(life, CONF_MS_MAX);
}
static void note_refused(struct req *r, const char *why)
{
    char host[CONN_HOST_BYTES];
    audit_login(&req_broker(r)->audit, r->conn->peer, conn_host(r->conn, host),
                sasl_mechanism_name(sasl_mechanism(r->conn->login->sasl)), why);
}
static void note_let_in(struct req *r)
{
    struct audit *a = &req_broker(r)->audit;
    char host[CONN_HOST_BYTES];
    const struct audit_event e = {.principal = conn_principal(r->conn),
                                  .host = conn_host(r->conn, host),
                                  .client_id = r->client_id,
                                  .what = "login",
                                  .operation = sasl_mechanism_name(sasl_mechanism(r->conn->login->sasl)),
                                  .allowed = true};
    if (audit_wants(a, true)) audit_note(a, &e);
}
static void let_in(struct req *r, int64_t now_ms, struct strbuf *out)
{
    struct conn *c = r->conn;
    struct login *l = c->login;
    const char *name = sasl_principal(l->sasl);
    if (c->known && strcmp(conn_principal(c), name) != 0) {
        struct strbuf b;
        strbuf_init(&b);
        strbuf_printf(&b, "Cannot change principals during re-authentication from %s: %s", conn_principal(c),
                      name);
        note_refused(r, strbuf_cstr(&b));
        refuse(r, KERR_SASL_AUTHENTICATION_FAILED, strbuf_slice(&b));
        strbuf_fini(&b);
        return;
    }
    struct sasl_proof proof = {0};
    sasl_proof_take(l->sasl, &proof);
    if (strcmp(name, CONN_NOBODY) == 0 || !api_may_connect(r, name, &proof)) {
        sasl_proof_fini(&proof);
        if (strcmp(name, CONN_NOBODY) == 0)
            note_refused(r, ": the name is reserved for clients without a login");
        refuse(r, KERR_SASL_AUTHENTICATION_FAILED, slice_cstr("Access denied"));
        return;
    }
    sasl_proof_fini(&l->proof);
    l->proof = proof;
    if (!c->principal) c->principal = xstrdup(name);
    conn_known(c);
    note_let_in(r);
    if (*sasl_hint(l->sasl))
        audit_hint(&req_broker(r)->audit, conn_principal(c), r->client_id, sasl_hint(l->sasl));
    l->by_token = sasl_by_token(l->sasl);
    int64_t life = life_ms(r, l->sasl, now_ms);
    l->ends_ns = life ? os_mono_ns(r->net->shard->os) + life * 1000000 : 0;
    answer(r, 0, (struct slice){0}, strbuf_slice(out), life);
    sasl_free(l->sasl);
    l->sasl = NULL;
    l->bare = false;
}

#define LOGIN_THREADS_MAX 8 /* of a shard */
#define KEY_WAIT_MS 5000
#define KEY_POLL_MS 20

/* One message of the client. While a mechanism takes its time on the pool, the conversation is not the
 * connection's: what the client says meanwhile does not meet it. */
struct step {
    struct os_job job;
    struct req *r;
    struct sasl *sasl;
    struct sasl_world world;
    struct slice in;
    struct strbuf out, why;
    enum sasl_result got;
    struct timer key_poll;
    int64_t key_due_ms; /* 0: it has not waited for a key */
};
static void step_run(struct os_job *j)
{
    struct step *x = CONTAINER_OF(j, struct step, job);
    x->got = sasl_step(x->sasl, &x->world, x->in, &x->out, &x->why);
}
static void step_done(struct os_job *j, void *owner);

/* A provider may sign with a new key from the moment that it publishes it, and clients take a refusal for
 * final. So such a token waits for the keys to be fetched, and is then checked once more. */
static void key_wait_end(struct req *r)
{
    struct step *x = r->cancel_arg;
    r->cancel = NULL;
    timer_cancel(r->net->shard, &x->key_poll);
    sasl_step_undo(x->sasl);
    strbuf_reset(&x->out);
    strbuf_reset(&x->why);
    x->world.token_keys = r->net->token_keys[r->conn->listener->index];
    x->world.access_keys = r->net->iam ? &r->net->iam->keys : NULL;
    x->world.cluster_arn = NULL; /* only a JWT waits */
    step_run(&x->job);
    step_done(&x->job, r->net->shard);
}
static void key_poll_cb(struct timer *t, struct shard *s)
{
    struct step *x = CONTAINER_OF(t, struct step, key_poll);
    struct jwks *keys = x->r->net->token_keys[x->r->conn->listener->index];
    if (keys && atomic_load(&keys->asked) && os_mono_ms(s->os) < x->key_due_ms)
        timer_set_ms(s, t, KEY_POLL_MS);
    else key_wait_end(x->r);
}
static void key_wait_begin(struct step *x)
{
    struct req *r = x->r;
    ask_for_key(r);
    x->key_due_ms = os_mono_ms(r->net->shard->os) + KEY_WAIT_MS;
    x->key_poll.fire = key_poll_cb;
    r->cancel = key_wait_end;
    r->cancel_arg = x;
    timer_set_ms(r->net->shard, &x->key_poll, KEY_POLL_MS);
}

static void step_done(struct os_job *j, void *owner)
{
    struct step *x = CONTAINER_OF(j, struct step, job);
    struct req *r = x->r;
    struct login *l = r->conn->login;
    (void)owner;
    if (sasl_key_unknown(x->sasl) && !x->key_due_ms && !r->conn->closing) {
        key_wait_begin(x);
        return;
    }
    r->net->login_threads_n -= j->lengthy;
    if (r->conn->closing || l->sasl) {
        sasl_free(x->sasl);
        r->close_after = true;
        answer(r, KERR_ILLEGAL_SASL_STATE, slice_cstr("Only one SASL message may be in flight at a time"),
               slice_cstr(""), 0);
    } else {
        l->sasl = x->sasl;
        if (x->got == SASL_DONE) let_in(r, x->world.now_ms, &x->out);
        else if (x->got == SASL_MORE) {
            if (*sasl_complaint(l->sasl)) {
                note_refused(r, sasl_complaint(l->sasl));
                conn_refused(r->conn);
            }
            answer(r, 0, (struct slice){0}, strbuf_slice(&x->out), 0);
        } else {
            if (!*sasl_complaint(l->sasl)) note_refused(r, strbuf_cstr(&x->why));
            refuse(r, KERR_SASL_AUTHENTICATION_FAILED, strbuf_slice(&x->out));
        }
    }
    strbuf_fini(&x->out);
    strbuf_fini(&x->why);
    free(x);
}

void api_sasl_authenticate(struct req *r)
{
    struct kp_sasl_authenticate_request in = {.auth_bytes = r->body};
    struct conn *c = r->conn;
    struct os *os = r->net->shard->os;
    if (!r->bare && !API_READ(r, sasl_authenticate, &in)) return;
    if (!c->login || !c->login->sasl) {
        if (c->known)
            answer(r, KERR_ILLEGAL_SASL_STATE,
                   slice_cstr("SaslAuthenticate request received after successful authentication"),
                   slice_cstr(""), 0);
        else
            refuse(r, KERR_ILLEGAL_SASL_STATE,
                   slice_cstr("SaslAuthenticate must follow a SaslHandshake that names a mechanism"));
        return;
    }
    struct step *x = xcalloc(1, sizeof *x);
    *x = (struct step){.job = {.run = step_run, .done = step_done}, .r = r, .in = in.auth_bytes};
    x->world = (struct sasl_world){.credential = find_credential, .arg = r, .now_ms = os_wall_ms(os)};
    x->world.token_keys = r->net->token_keys[c->listener->index];
    x->world.access_keys = r->net->iam ? &r->net->iam->keys : NULL;
    x->world.cluster_arn = conf_str(&req_broker(r)->conf, CONF_MOLDAU_IAM_CLUSTER_ARN);
    os_entropy(os, x->world.nonce, sizeof x->world.nonce);
    strbuf_init(&x->out);
    strbuf_init(&x->why);
    x->sasl = c->login->sasl;
    c->login->sasl = NULL;
    if (sasl_blocks(x->sasl)) {
        /* Votes and heartbeats must not wait for the pool's reads and copies. */
        x->job.lengthy = conn_may_be_node(c) && r->net->login_threads_n < LOGIN_THREADS_MAX;
        r->net->login_threads_n += x->job.lengthy;
        os_submit(os, &x->job);
    } else {
        step_run(&x->job);
        step_done(&x->job, r->net->shard);
    }
}

bool login_allows(struct req *r)
{
    const struct conn *c = r->conn;
    if (r->key == KP_API_SASL_HANDSHAKE || r->key == KP_API_SASL_AUTHENTICATE) return true;
    if (!c->known) {
        if (r->key == KP_API_API_VERSIONS) return true;
        req_kill(r, "the client sent a request before logging in (is sasl.mechanism set?)");
        return false;
    }
    if (c->login && c->login->ends_ns && os_mono_ns(r->net->shard->os) > c->login->ends_ns) {
        req_kill(r, "the session expired and the client did not reauthenticate (connections.max.reauth.ms)");
        return false;
    }
    return true;
}
