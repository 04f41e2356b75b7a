/* While any quota exists, net.c measures each request. The throttle time is obtained before the response
 * leaves, and the connection is then muted. A fetch obtains it before its response is built, because a
 * throttled one carries no records. Connection limits are kept on shard 0 (net/accept.c).
 *
 * A client's total is discarded after an hour of inactivity. If a shard holds more than 20,000 totals, it
 * discards the least recently used. The controller counts partition changes. */
#include "limits/quotas.h"
#include "kp/client_quota_record.h"

#include <stdlib.h>

#define LOG_AGAIN_MS 60000 /* about a client that stays throttled */

/* ---- limits ---- */
static void address_changed(struct broker *b, const struct kp_client_quota_record *r)
{
    struct slice name = r->entity[0].entity_name;
    struct ip ip;
    if (b->shard->id != 0 || !slice_eq_cstr(r->key, "connection_creation_rate")) return;
    if (name.p && !ip_parse(name, &ip))
        logline(LOG_WARN, "quotas",
                "the quota for %.*s is stored but has no effect: use a numeric IP address", (int)name.n,
                (const char *)name.p);
    else doors_limit_ip(&b->net.doors, name.p ? &ip : NULL, r->remove ? 0 : r->value);
}
static void quota_changed(void *arg, const struct kp_client_quota_record *r)
{
    struct broker *b = arg;
    if (r->entity_n == 1 && slice_eq_cstr(r->entity[0].entity_type, "ip")) {
        address_changed(b, r);
        return;
    }
    struct quota_entity e = {0};
    enum quota_kind k = quota_kind_of(r->key);
    for (int32_t i = 0; i < r->entity_n; i++) {
        bool user = slice_eq_cstr(r->entity[i].entity_type, "user");
        if (!user && !slice_eq_cstr(r->entity[i].entity_type, "client-id")) return;
        if (user) e.by_user = true, e.user = r->entity[i].entity_name;
        else e.by_client = true, e.client = r->entity[i].entity_name;
    }
    if (k == QUOTA_KINDS_N || !r->entity_n) return;
    struct quota_limits *l = &b->quotas->limits;
    quota_limits_set(l, &e, k, r->remove ? 0 : r->value);
    b->net.metered = l->map.n > 0;
}

static struct quota_window window_of(const struct conf *c, enum conf_id seconds, enum conf_id num)
{
    return (struct quota_window){conf_i64(c, seconds) * 1000, (int)min_i64(conf_i64(c, num), INT32_MAX - 1)};
}
static bool settle(struct req *r);
struct quotas *quotas_new(struct broker *b)
{
    const struct conf *c = &b->conf;
    struct quotas *q = xcalloc(1, sizeof *q);
    quota_limits_init(&q->limits, b->hash_seed);
    quota_accounts_init(
        &q->accounts, b->hash_seed, window_of(c, CONF_QUOTA_WINDOW_SIZE_SECONDS, CONF_QUOTA_WINDOW_NUM),
        window_of(c, CONF_CONTROLLER_QUOTA_WINDOW_SIZE_SECONDS, CONF_CONTROLLER_QUOTA_WINDOW_NUM));
    b->image.quota_changed = quota_changed;
    b->net.settle = settle;
    doors_init(&b->net.doors, q->accounts.window, b->hash_seed);
    return q;
}
void quotas_free(struct quotas *q)
{
    if (!q) return;
    quota_limits_fini(&q->limits);
    quota_accounts_fini(&q->accounts);
    free(q);
}

/* ---- accounts ---- */
static struct slice user_of(const struct req *r)
{
    const char *principal = req_principal(r), *colon = strchr(principal, ':');
    return slice_cstr(colon ? colon + 1 : principal);
}
/* By its old name, where only that has a quota. */
static double limit_of(struct req *r, enum quota_kind k, struct quota_entity *whose)
{
    const struct quota_limits *l = &req_broker(r)->quotas->limits;
    double limit = quota_limits_find(l, k, user_of(r), r->client, whose);
    const char *also = req_also(r), *colon = also ? strchr(also, ':') : NULL;
    struct quota_entity old;
    if (!colon || (whose->by_user && whose->user.p && limit > 0)) return limit;
    double before = quota_limits_find(l, k, slice_cstr(colon + 1), r->client, &old);
    if (!(before > 0) || !old.by_user || !old.user.p) return limit;
    *whose = old;
    return before;
}
static void add_item(struct quota_ask *a, enum quota_kind k, double n)
{
    struct req *r = a->r;
    struct quota_item *x = &a->v[a->n];
    x->limit = limit_of(r, k, &x->whose);
    if (!(x->limit > 0)) return;
    x->kind = k;
    x->n = n;
    /* A connection may get another name while the question is on its way. */
    x->whose.user = arena_slice_dup(&r->arena, x->whose.user);
    a->n++;
}

static void throttle_note(struct quotas *q, struct quota_account *a, double limit, int64_t wait_ms,
                          int64_t now_ms)
{
    static const char *const settings[QUOTA_KINDS_N] = {"producer_byte_rate", "consumer_byte_rate",
                                                        "request_percentage", "controller_mutation_rate"};
    char more[LOG_PACE_BYTES];
    quota_note_wait(a, wait_ms, now_ms);
    if (a->quiet_until_ms && now_ms < a->quiet_until_ms) return;
    a->quiet_until_ms = now_ms + LOG_AGAIN_MS;
    if (!log_may(&q->pace, now_ms * 1000000, more)) return;
    struct strbuf who = {0};
    if (a->user.n) strbuf_printf(&who, "user %.*s", (int)min_size(a->user.n, 200), (const char *)a->user.p);
    if (a->client.n)
        strbuf_printf(&who, "%sclient %.*s", who.n ? " with " : "", (int)min_size(a->client.n, 200),
                      (const char *)a->client.p);
    logline(LOG_INFO, "quotas", "%s is throttled for %lld ms by %s=%.15g%s",
            who.n ? who.s : "a client without an id", (long long)wait_ms, settings[a->kind], limit, more);
    strbuf_fini(&who);
}

static void charge(struct quota_ask *a, struct quotas *q, int64_t now_ms)
{
    struct quota_accounts *as = &q->accounts;
    const struct quota_item *x = &a->v[a->at];
    struct quota_account *to = quota_account(as, x->kind, &x->whose, now_ms);
    int64_t wait = 0;
    /* Acquired records are not held back: their locks would expire and cost them a delivery. */
    if (x->kind != QUOTA_FETCH || a->r->key == KP_API_SHARE_FETCH)
        wait = quota_charge(as, to, x->limit, x->n, now_ms);
    else if (a->wait_ms) a->held = true; /* its time is used up: the records stay here, and are not counted */
    else wait = quota_charge_answer(as, to, x->limit, x->n, now_ms, &a->held);
    if (wait) throttle_note(q, to, x->limit, wait, now_ms);
    a->wait_ms = max_i64(a->wait_ms, wait);
}
static void ask_home(struct os_msg *m, void *owner)
{
    struct quota_ask *a = CONTAINER_OF(m, struct quota_ask, msg);
    (void)owner;
    a->done(a);
}
static void ask_visit(struct os_msg *m, void *owner);
static void ask_next(struct quota_ask *a, struct shard *s)
{
    int to = a->r->net->shard->id;
    if (a->at < a->n) to = quota_account_home(a->v[a->at].kind, &a->v[a->at].whose, s->n);
    a->msg.run = a->at < a->n ? ask_visit : ask_home;
    shard_send(s, to, &a->msg);
}
static void ask_visit(struct os_msg *m, void *owner)
{
    struct quota_ask *a = CONTAINER_OF(m, struct quota_ask, msg);
    struct shard *s = owner;
    charge(a, s->broker->quotas, os_mono_ms(s->os));
    a->at++;
    ask_next(a, s);
}

static double percent(int64_t ns)
{
    return (double)ns / 1e7; /* of a second of one thread */
}
static void settled(struct quota_ask *a)
{
    req_settled(a->r, a->wait_ms);
}
static bool settle(struct req *r)
{
    struct quota_ask found = {.r = r, .done = settled};
    r->settled = true;
    if (!r->client.p || r->bare) return false;
    if (r->key == KP_API_PRODUCE || r->key == KP_API_IMPORT_RECORDS)
        add_item(&found, QUOTA_PRODUCE, r->frame_bytes);
    bool exempt = r->no_reply || r->key == KP_API_SASL_HANDSHAKE || r->key == KP_API_SASL_AUTHENTICATE;
    if (!exempt) add_item(&found, QUOTA_REQUEST, percent(r->ran_ns));
    if (!found.n) return false;
    struct quota_ask *a = arena_alloc(&r->arena, sizeof *a);
    *a = found;
    ask_next(a, r->net->shard);
    return true;
}

void quotas_ask_fetch(struct quota_ask *a, struct req *r, int64_t bytes, void (*done)(struct quota_ask *a))
{
    *a = (struct quota_ask){.r = r, .done = done};
    r->settled = true;
    if (r->client.p) {
        add_item(a, QUOTA_REQUEST, percent(r->ran_ns));
        add_item(a, QUOTA_FETCH, (double)bytes);
    }
    ask_next(a, r->net->shard);
}
int64_t quotas_fetch_max(struct req *r)
{
    struct quotas *q = req_broker(r)->quotas;
    const struct quota_window *w = &q->accounts.window;
    struct quota_entity whose;
    if (!r->client.p) return INT64_MAX;
    double limit = quota_limits_find(&q->limits, QUOTA_FETCH, user_of(r), r->client, &whose);
    double most = limit * (double)((w->samples - 1) * w->ms) / 1000;
    return limit > 0 && most < 1e18 ? (int64_t)most : INT64_MAX;
}

/* ---- changes to partitions ---- */
void quota_changes_init(struct quota_changes *x, struct req *r, int16_t strict_since)
{
    *x = (struct quota_changes){.strict = r->version >= strict_since};
    if (!r->client.p || !req_metered(r)) return;
    x->user = arena_slice_dup(&r->arena, user_of(r));
    x->client = r->client;
}
bool quota_changes_allow(struct quota_changes *x, struct broker *zero, int64_t n)
{
    struct quota_accounts *as = &zero->quotas->accounts;
    struct quota_entity whose;
    bool refused = false;
    if (!x->client.p) return true;
    double limit = quota_limits_find(&zero->quotas->limits, QUOTA_MUTATION, x->user, x->client, &whose);
    if (!(limit > 0)) return true;
    int64_t now_ms = os_mono_ms(zero->shard->os);
    struct quota_account *a = quota_account(as, QUOTA_MUTATION, &whose, now_ms);
    int64_t wait = quota_charge_mutations(as, a, limit, (double)n, x->strict, now_ms, &refused);
    if (wait) throttle_note(zero->quotas, a, limit, wait, now_ms);
    x->wait_ms = max_i64(x->wait_ms, wait);
    return !refused;
}

/* ---- metrics ---- */
const struct quota_gauge quota_gauges[QUOTA_GAUGES_N] = {
    {"kafka_server_Produce_byte_rate", "Bytes per second used by a client with a quota.", QUOTA_PRODUCE,
     QUOTA_RATE},
    {"kafka_server_Produce_throttle_time", "Mean throttle time in milliseconds.", QUOTA_PRODUCE, QUOTA_WAIT},
    {"kafka_server_Fetch_byte_rate", "Bytes per second used by a client with a quota.", QUOTA_FETCH,
     QUOTA_RATE},
    {"kafka_server_Fetch_throttle_time", "Mean throttle time in milliseconds.", QUOTA_FETCH, QUOTA_WAIT},
    {"kafka_server_Request_request_time", "Percentage of one thread used by a client with a quota.",
     QUOTA_REQUEST, QUOTA_RATE},
    {"kafka_server_Request_throttle_time", "Mean throttle time in milliseconds.", QUOTA_REQUEST, QUOTA_WAIT},
    {"kafka_server_ControllerMutation_mutation_rate",
     "Partition changes per second by a client with a quota.", QUOTA_MUTATION, QUOTA_RATE},
    {"kafka_server_ControllerMutation_throttle_time", "Mean throttle time in milliseconds.", QUOTA_MUTATION,
     QUOTA_WAIT},
    {"kafka_server_ControllerMutation_tokens", "Partition changes that the client may still make.",
     QUOTA_MUTATION, QUOTA_TOKENS},
};
void quotas_write(struct broker *b, const struct quota_gauge *g, struct strbuf *out)
{
    struct quota_accounts *as = &b->quotas->accounts;
    int64_t now_ms = os_mono_ms(b->shard->os);
    const struct quota_window *w = g->kind == QUOTA_MUTATION ? &as->mutations : &as->window;
    LIST_FOREACH(l, &as->by_use)
    {
        struct quota_account *a = LIST_ENTRY(l, struct quota_account, in_use);
        if (a->kind != g->kind) continue;
        double v = g->what == QUOTA_RATE   ? quota_rate_get(&a->rate, w, now_ms)
                   : g->what == QUOTA_WAIT ? quota_mean_wait(a, now_ms)
                                           : a->bucket.tokens;
        if (v != v) continue; /* it was not throttled lately */
        strbuf_printf(out, "%s{user=\"", g->name);
        strbuf_add_label(out, a->user);
        strbuf_add_cstr(out, "\",client_id=\"");
        strbuf_add_label(out, a->client);
        strbuf_printf(out, "\",} %.3f\n", v);
    }
}
