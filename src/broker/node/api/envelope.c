/* Requests that only the active controller can answer, as they travel there in an Envelope and their answers
 * back (KIP-590). Who asks and from where goes with them.
 *
 * A controller that is replaced during a change answers once the log shows whether the change was
 * committed. If it was not, the broker asks the next controller. The broker holds the response briefly until
 * it has applied the change itself, so that the client's next request finds it.
 *
 *   client -> broker: forward -> controller: api_envelope -> its handler -> seal -> broker: answered ->
 * client */
#include "api/handlers.h"
#include "controller/controller.h"
#include "api/passed.h"
#include "auth/policy.h"
#include "base/ip.h"
#include "membership/ask.h"
#include "kp/default_principal_data.h"
#include "kp/envelope.h"

#include <stdio.h>

#define APPLY_WAIT_MS 500
#define APPLY_LOOK_MS 2

/* ---- the broker's side ---- */
struct forward {
    struct controller_ask ask;
    struct req *r;
    struct kp_envelope_response out;
    struct timer timer;
    int64_t until_ms;
    int (*merge)(void *arg, struct kp_reader *in); /* NULL: the response is passed on as it is */
    void *arg;
};

static int16_t envelope_code(const struct client_call *c)
{
    int16_t code = ((const struct kp_envelope_response *)c->resp)->error_code;
    return code == KERR_NOT_CONTROLLER ? code : 0;
}

static void put_away(struct req *r)
{
    struct forward *f = r->cleanup_arg;
    struct slice copy = ((const struct kp_envelope_request *)f->ask.call.req)->request_data;
    explicit_bzero((void *)(uintptr_t)copy.p, copy.n); /* it may have a password or a token */
    timer_cancel(r->net->shard, &f->timer);
    controller_ask_fini(&f->ask);
}

static void reply_when_applied(struct timer *t, struct shard *home)
{
    struct forward *f = CONTAINER_OF(t, struct forward, timer);
    if (home->broker->image.offset >= f->out.metadata_offset || os_mono_ms(home->os) >= f->until_ms)
        req_reply(f->r);
    else timer_set_ms(home, t, APPLY_LOOK_MS);
}

static int response_write(struct forward *f)
{
    struct req *r = f->r;
    if (f->merge) {
        struct kp_reader in = kp_reader_of(f->out.response_data);
        kp_read_i32(&in); /* correlation */
        if (kp_response_header_version(kp_api_find(r->key), r->version) >= 1) kp_skip_tags(&in);
        return in.err ? in.err : f->merge(f->arg, &in);
    }
    kp_writer_init(&r->out, f->out.response_data.n + 4);
    kp_write_i32(&r->out, 0); /* length, known at the end */
    kp_write_raw(&r->out, f->out.response_data);
    return 0;
}

static void answered(struct controller_ask *x, struct shard *home)
{
    struct forward *f = CONTAINER_OF(x, struct forward, ask);
    struct req *r = f->r;
    if (x->rc) { /* There was none for long. The handler says so of each thing that was asked for: what this
                  * node submits comes to no controller either. */
        put_away(r);
        r->cleanup = NULL;
        api_answer_here(r);
        return;
    }
    if (r->key >= KP_API_OWN_FIRST && f->out.error_code == KERR_INVALID_REQUEST) {
        api_own_refused(r);
        return;
    }
    if (f->out.error_code || !f->out.response_data.n) {
        char why[200];
        snprintf(why, sizeof why, "%s could not be forwarded to the controller: %s",
                 kp_api_find(r->key)->name, kafka_error_text(f->out.error_code));
        req_kill(r, why);
        return;
    }
    if (response_write(f)) {
        req_kill(r, "the controller's response to a forwarded request is malformed");
        return;
    }
    f->timer.fire = reply_when_applied;
    f->until_ms = os_mono_ms(home->os) + APPLY_WAIT_MS;
    reply_when_applied(&f->timer, home);
}

/* The second text is unused. */
static void context_write(struct kp_writer *w, struct req_context c)
{
    const char *texts[] = {c.cluster_arn, NULL, c.user_agent};
    kp_write_i8(w, c.encrypted);
    for (size_t i = 0; i < NELEMS(texts); i++)
        kp_write_string(w, 0,
                        texts[i] ? slice_of(texts[i], strnlen(texts[i], KP_STRING_BYTES_MAX)) : KP_EMPTY);
}

static struct slice principal_data(struct req *r)
{
    struct kp_default_principal_data p;
    struct kp_writer w;
    const char *who = req_principal(r), *colon = strchr(who, ':');
    kp_default_principal_data_init(&p);
    p.type = slice_of(who, colon ? (size_t)(colon - who) : 0);
    p.name = slice_cstr(colon ? colon + 1 : who);
    p.token_authenticated = r->conn->login && r->conn->login->by_token;
    kp_writer_init(&w, 64);
    kp_write_i16(&w, 0);
    kp_default_principal_data_write(&w, 0, &p);
    struct uuid id; /* Apache Kafka looks no further */
    os_entropy(r->net->shard->os, &id, sizeof id);
    kp_write_string(&w, 0, slice_cstr(req_also(r) ? req_also(r) : ""));
    kp_write_uuid(&w, id);
    context_write(&w, api_context(r));
    kp_write_i8(&w, req_by_plain(r));
    kp_write_i8(&w, api_needs_acl(r));
    struct slice s = arena_slice_dup(&r->arena, kp_writer_slice(&w));
    kp_writer_fini(&w);
    return s;
}

/* A request with its header. */
static struct slice request_data(struct req *r, int16_t key, int16_t version, struct slice body)
{
    struct kp_writer w;
    kp_writer_init(&w, r->client_id.n + body.n + 64);
    kp_write_i16(&w, key);
    kp_write_i16(&w, version);
    kp_write_i32(&w, r->correlation);
    kp_write_string(&w, KP_NULLABLE, r->client_id);
    if (kp_request_header_version(kp_api_find(key), version) >= 2) kp_write_uvarint(&w, 0);
    kp_write_raw(&w, body);
    struct slice s = arena_slice_dup(&r->arena, kp_writer_slice(&w));
    explicit_bzero(w.p, w.n);
    kp_writer_fini(&w);
    return s;
}

void api_envelope_ask(struct req *r, int16_t key, int16_t version, struct slice body,
                      struct controller_ask *ask)
{
    struct kp_envelope_request *in = arena_alloc(&r->arena, sizeof *in);
    char host[CONN_HOST_BYTES];
    struct ip ip;
    struct slice from = req_host(r, host);
    bool v4 = memchr(from.p, ':', from.n) == NULL;
    kp_envelope_request_init(in);
    if (!ip_parse(from, &ip)) memset(&ip, 0, sizeof ip);
    in->client_host_address = arena_slice_dup(&r->arena, slice_of(v4 ? ip.b + 12 : ip.b, v4 ? 4 : 16));
    in->request_principal = principal_data(r);
    in->request_data = request_data(r, key, version, body);
    controller_ask_init(ask);
    ask->call.key = KP_API_ENVELOPE;
    ask->call.req = in;
    ask->call.code = envelope_code;
}

void api_forward(struct req *r)
{
    api_forward_part(r, r->body, NULL, NULL);
}

void api_forward_part(struct req *r, struct slice body, int (*merge)(void *arg, struct kp_reader *in),
                      void *arg)
{
    struct forward *f = arena_zalloc(&r->arena, 1, sizeof *f);
    f->r = r;
    f->merge = merge;
    f->arg = arg;
    api_envelope_ask(r, r->key, r->version, body, &f->ask);
    r->cleanup = put_away;
    r->cleanup_arg = f;
    f->ask.call.resp = &f->out;
    f->ask.done = answered;
    controller_ask(req_broker(r), &f->ask);
}

/* ---- the controller's side ---- */
struct opened {
    struct req_origin origin;
    struct uuid id;        /* which the broker gives a request, and each repetition of it; zero: none */
    struct passed *passed; /* NULL: it has no id */
    struct passed_waiter waiter;
    int16_t version;
    int32_t correlation;
};

static void lost(struct req *r)
{
    const struct opened *o = CONTAINER_OF(r->origin, struct opened, origin);
    bool whole = r->out.n > 4;
    if (o->passed)
        passed_done(req_broker(r), o->passed,
                    whole ? slice_of(r->out.p + 4, r->out.n - 4) : (struct slice){0});
}
static void seal(struct req *r)
{
    const struct opened *o = CONTAINER_OF(r->origin, struct opened, origin);
    lost(r); /* it may be, on its way */
    struct kp_envelope_response out;
    struct kp_writer inner = r->out;
    ASSERT(inner.exts_n == 0);
    kp_envelope_response_init(&out);
    out.response_data = slice_of(inner.p + 4, inner.n - 4);
    out.metadata_offset = req_broker(r)->image.offset;
    r->key = KP_API_ENVELOPE;
    r->version = o->version;
    r->correlation = o->correlation;
    req_begin(r);
    kp_envelope_response_write(&r->out, r->version, &out);
    kp_writer_fini(&inner);
}

static void refuse(struct req *r, int16_t error)
{
    struct kp_envelope_response out;
    kp_envelope_response_init(&out);
    out.error_code = error;
    API_REPLY(r, envelope, &out);
}

const char *api_who(struct req *r)
{
    char text[CONN_HOST_BYTES];
    struct slice host = req_host(r, text);
    return arena_printf(&r->arena, "%s at %.*s", req_principal(r), (int)host.n, (const char *)host.p);
}

void api_submit(struct req *r, struct ctl_op *op)
{
    op->who = api_who(r);
    op->patient = true;
    ctl_submit(req_broker(r), op);
}

bool api_passed_back(struct req *r, const struct ctl_op *op)
{
    if (op->err != ERR_NOT_CONTROLLER || !r->origin) return false;
    const struct opened *o = CONTAINER_OF(r->origin, struct opened, origin);
    if (o->passed) passed_done(req_broker(r), o->passed, (struct slice){0});
    r->origin = NULL;
    r->key = KP_API_ENVELOPE;
    r->version = o->version;
    r->correlation = o->correlation;
    refuse(r, KERR_NOT_CONTROLLER);
    return true;
}

/* A repetition, of which nothing was unwrapped. */
static void answer_again(struct req *r, struct slice bytes)
{
    struct kp_envelope_response out;
    if (!bytes.p) {
        refuse(r, KERR_NOT_CONTROLLER);
        return;
    }
    kp_envelope_response_init(&out);
    out.response_data = bytes;
    out.metadata_offset = req_broker(r)->image.offset;
    API_REPLY(r, envelope, &out);
}

static bool context_read(struct req *r, struct kp_reader *in, struct req_context *c)
{
    const char **texts[] = {&c->cluster_arn, NULL, &c->user_agent};
    *c = (struct req_context){.encrypted = kp_read_i8(in) != 0};
    for (size_t i = 0; i < NELEMS(texts); i++) {
        struct slice text = kp_read_string(in, 0);
        if (text.n && texts[i]) *texts[i] = arena_strndup(&r->arena, text.p, text.n);
    }
    if (c->cluster_arn && !policy_cluster_arn_is_valid(c->cluster_arn)) c->cluster_arn = NULL;
    return !in->err;
}

/* Behind Kafka's data: the principal's old name, the request's id, the context of an AWS identity, and
 * a byte each for by_plain and needs_acl. */
static bool read_principal(struct req *r, struct slice data, struct req_origin *o, struct uuid *id)
{
    struct kp_reader in = kp_reader_of(data);
    struct kp_default_principal_data p;
    int16_t version = kp_read_i16(&in);
    in.mem_max = data.n + 4096;
    if (in.err || version != 0 || kp_default_principal_data_read(&in, &r->arena, version, &p)) return false;
    o->principal = arena_printf(&r->arena, "%.*s:%.*s", (int)p.type.n, (const char *)p.type.p, (int)p.name.n,
                                (const char *)p.name.p);
    o->by_token = p.token_authenticated;
    struct slice also = in.p < in.end ? kp_read_string(&in, 0) : (struct slice){0};
    if (in.p < in.end) *id = kp_read_uuid(&in);
    if (!in.err && also.n) o->also = arena_printf(&r->arena, "%.*s", (int)also.n, (const char *)also.p);
    /* Only the policies of an AWS identity need the context, and Apache Kafka has neither. */
    if (in.err || in.p == in.end) return !slice_eq_cstr(p.type, "IAM");
    if (!context_read(r, &in, &o->context)) return false;
    o->by_plain = in.p < in.end && kp_read_i8(&in);
    o->needs_acl = in.p < in.end && kp_read_i8(&in);
    return true;
}

static bool read_host(struct req *r, struct slice a, struct req_origin *o)
{
    char text[CONN_HOST_BYTES] = "";
    size_t n = 0;
    if (a.n == 4) snprintf(text, sizeof text, "%d.%d.%d.%d", a.p[0], a.p[1], a.p[2], a.p[3]);
    else if (a.n == 16)
        for (int i = 0; i < 8; i++)
            n += (size_t)snprintf(text + n, sizeof text - n, "%s%x", i ? ":" : "", load_be16(a.p + 2 * i));
    else return false;
    o->host = arena_slice_dup(&r->arena, slice_cstr(text));
    return true;
}

/* The header of the request within. */
static bool read_header(struct req *r, struct slice data)
{
    struct kp_reader in = kp_reader_of(data);
    int16_t key = kp_read_i16(&in), version = kp_read_i16(&in);
    int32_t correlation = kp_read_i32(&in);
    struct slice client_id = kp_read_string(&in, KP_NULLABLE);
    const struct kp_api *api = kp_api_find(key);
    if (in.err || !api || !api->forwardable || !kp_api_supports(api, version)) return false;
    if (kp_request_header_version(api, version) >= 2) kp_skip_tags(&in);
    if (in.err) return false;
    r->key = key;
    r->version = version;
    r->correlation = correlation;
    r->client_id = client_id;
    if (r->client.p) r->client = client_id.n ? arena_slice_dup(&r->arena, client_id) : KP_EMPTY;
    req_unwrap(r, slice_of(in.p, (size_t)(in.end - in.p)));
    return true;
}

void api_envelope(struct req *r)
{
    struct kp_envelope_request in;
    struct opened *o = arena_zalloc(&r->arena, 1, sizeof *o);
    if (!API_READ(r, envelope, &in)) return;
    if (!api_authorize_cluster(r, ACL_CLUSTER_ACTION)) {
        refuse(r, KERR_CLUSTER_AUTHORIZATION_FAILED);
        return;
    }
    o->version = r->version;
    o->correlation = r->correlation;
    o->origin.seal = seal;
    o->origin.lost = lost;
    o->waiter = (struct passed_waiter){.r = r, .answer = answer_again};
    if (!controller_decides(req_broker(r))) refuse(r, KERR_NOT_CONTROLLER);
    else if (!read_principal(r, in.request_principal, &o->origin, &o->id))
        refuse(r, KERR_PRINCIPAL_DESERIALIZATION_FAILURE);
    else if (!uuid_is_zero(o->id) && !(o->passed = passed_begin(req_broker(r), o->id, &o->waiter)))
        return; /* the first one's answer will do */
    else if (!read_host(r, in.client_host_address, &o->origin) || !read_header(r, in.request_data)) {
        if (o->passed) passed_done(req_broker(r), o->passed, (struct slice){0});
        refuse(r, KERR_INVALID_REQUEST);
    } else {
        r->origin = &o->origin;
        api_handle(r);
    }
}
