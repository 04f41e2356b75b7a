/* AlterClientQuotas: judged by the controller against its image, as Kafka does it.
 *
 *   request --an address by name--> looked up (pool) --> ctl_submit -> build -> answer */
#include "api/handlers.h"
#include "controller/controller.h"
#include "api/rights.h"
#include "api/seen.h"
#include "base/ip.h"
#include "kp/alter_client_quotas.h"
#include "kp/client_quota_record.h"
#include "os/lookup.h"

#include <stdlib.h>

#define RECORDS_MAX 10000 /* of one request, as Kafka's controller writes */
#define HOSTS_MAX 64      /* of one request that are looked up */

typedef struct kp_alter_client_quotas_request_entry_data asked_quota;
typedef struct kp_alter_client_quotas_response_entry_data altered_quota;
typedef struct kp_client_quota_record_entity_data entity_part;

/* What may be set, for addresses and for the others. */
static const struct {
    const char *key;
    bool of_ip, whole;
    double most; /* beyond it: too large */
    const char *type;
} settings[] = {
    {"producer_byte_rate", false, true, 9223372036854775808.0, "a LONG"},
    {"consumer_byte_rate", false, true, 9223372036854775808.0, "a LONG"},
    {"request_percentage", false, false, 0, NULL},
    {"controller_mutation_rate", false, false, 0, NULL},
    {"connection_creation_rate", true, true, 2147483647.0, "an INT"},
};

struct alter_quotas {
    struct ctl_op op;
    struct req *r;
    struct kp_alter_client_quotas_request in;
    struct kp_alter_client_quotas_response out;
    struct kp_client_quota_record *entities; /* [in.entries_n] each entry's, its parts in order */
    int32_t *answers;                        /* [in.entries_n] in out.entries */
    struct seen seen;
    struct os_job lookup;
    struct host {
        const char *name;
        bool found;
    } hosts[HOSTS_MAX];
    int hosts_n;
};

static void refuse(struct alter_quotas *x, altered_quota *o, int16_t error, struct strbuf *why)
{
    o->error_code = error;
    o->error_message = arena_slice_dup(&x->r->arena, strbuf_slice(why));
}

/* ---- entities ---- */
static int cmp_parts(const void *a, const void *b)
{
    const entity_part *x = a, *y = b;
    return slice_cmp(x->entity_type, y->entity_type);
}
/* Of a type that is named twice the last one counts. */
static void entity_read(struct alter_quotas *x, const asked_quota *in, struct kp_client_quota_record *to)
{
    struct arena *a = &x->r->arena;
    struct seen types;
    seen_init(&types, a, (size_t)in->entity_n, x->seen.seed);
    to->entity = arena_zalloc(a, (size_t)in->entity_n, sizeof *to->entity);
    to->entity_n = 0;
    for (int32_t i = 0; i < in->entity_n; i++) {
        int32_t at = seen_note(&types, in->entity[i].entity_type, 0, to->entity_n);
        if (at < 0) at = to->entity_n++;
        to->entity[at] = (entity_part){in->entity[i].entity_type, in->entity[i].entity_name};
    }
    if (to->entity_n > 1) qsort(to->entity, (size_t)to->entity_n, sizeof *to->entity, cmp_parts);
}
static void entity_text(const struct kp_client_quota_record *e, struct strbuf *out)
{
    strbuf_add_cstr(out, "ClientQuotaEntity(entries={");
    for (int32_t i = 0; i < e->entity_n; i++) {
        if (i) strbuf_add_cstr(out, ", ");
        strbuf_add_slice(out, e->entity[i].entity_type);
        strbuf_add_char(out, '=');
        if (e->entity[i].entity_name.p) strbuf_add_slice(out, e->entity[i].entity_name);
        else strbuf_add_cstr(out, "null");
    }
    strbuf_add_cstr(out, "})");
}
static bool host_known(const struct alter_quotas *x, struct slice name)
{
    for (int i = 0; i < x->hosts_n; i++)
        if (slice_eq_cstr(name, x->hosts[i].name)) return x->hosts[i].found;
    return false;
}
/* What a number adds to the whole one below it. */
static double fraction(double v)
{
    return v < 9007199254740992.0 ? v - (double)(int64_t)v : 0; /* from there on a double has none */
}
/* False: such an entity has no quotas; why tells. */
static bool entity_check(const struct alter_quotas *x, const struct kp_client_quota_record *e, bool *of_ip,
                         struct strbuf *why)
{
    struct slice ip = {0};
    struct ip address;
    *of_ip = false;
    if (e->entity_n == 0) strbuf_add_cstr(why, "Invalid empty client quota entity");
    for (int32_t i = 0; i < e->entity_n && !why->n; i++) {
        struct slice type = e->entity[i].entity_type, name = e->entity[i].entity_name;
        bool is_ip = slice_eq_cstr(type, "ip");
        if (!is_ip && !slice_eq_cstr(type, "user") && !slice_eq_cstr(type, "client-id"))
            strbuf_printf(why, "Unhandled client quota entity type: %.*s", (int)type.n, (const char *)type.p);
        else if (name.p && !name.n)
            strbuf_printf(why, "Empty %.*s not supported", (int)type.n, (const char *)type.p);
        if (is_ip) ip = name;
        *of_ip |= is_ip;
    }
    if (why->n) return false;
    if (*of_ip && e->entity_n > 1)
        strbuf_add_cstr(why, "Invalid quota entity combination, IP entity should"
                             "not be combined with User or ClientId");
    else if (ip.p && !ip_parse(ip, &address) && !host_known(x, ip))
        strbuf_printf(why, "%.*s is not a valid IP or resolvable host.", (int)ip.n, (const char *)ip.p);
    return !why->n;
}

/* ---- values ---- */
static bool value_check(struct slice key, double value, bool of_ip, struct strbuf *why)
{
    size_t i = 0;
    while (i < NELEMS(settings) && (settings[i].of_ip != of_ip || !slice_eq_cstr(key, settings[i].key))) i++;
    int n = (int)key.n;
    const char *name = (const char *)key.p;
    if (i == NELEMS(settings)) strbuf_printf(why, "Invalid configuration key %.*s", n, name);
    else if (!__builtin_isfinite(value)) strbuf_printf(why, "Quota %.*s must be a finite number", n, name);
    else if (!(value > 0)) strbuf_printf(why, "Quota %.*s must be greater than 0", n, name);
    else if (settings[i].whole && value > settings[i].most)
        strbuf_printf(why, "Proposed value for %.*s is too large for %s.", n, name, settings[i].type);
    else if (settings[i].whole && fraction(value) > 1e-6)
        strbuf_printf(why, "%.*s cannot be a fractional value.", n, name);
    return !why->n;
}
static const struct image_fact *quota_now(const struct image *im, struct kp_client_quota_record *q)
{
    struct kp_writer key;
    kp_writer_init(&key, 64);
    image_quota_key(q, &key);
    const struct image_fact *f = image_fact(im, IMAGE_QUOTA, kp_writer_slice(&key));
    kp_writer_fini(&key);
    return f;
}
/* One entry's records, all or none. */
static void entry_build(struct alter_quotas *x, const struct image *im, int32_t at, struct ctl_records *rs,
                        struct strbuf *why)
{
    const asked_quota *in = &x->in.entries[at];
    altered_quota *o = &x->out.entries[x->answers[at]];
    struct kp_client_quota_record q = x->entities[at];
    bool of_ip;
    int before = rs->n;
    if (!entity_check(x, &q, &of_ip, why)) {
        refuse(x, o, KERR_INVALID_REQUEST, why);
        return;
    }
    for (int32_t i = 0; i < in->ops_n; i++) {
        struct kp_client_quota_record now;
        q.key = in->ops[i].key;
        q.remove = in->ops[i].remove;
        q.value = q.remove ? 0 : in->ops[i].value;
        if (!q.remove && !value_check(q.key, q.value, of_ip, why)) {
            refuse(x, o, KERR_INVALID_REQUEST, why);
            ctl_records_cut(rs, before);
            return;
        }
        const struct image_fact *f = quota_now(im, &q);
        bool same = f && !q.remove && image_quota_read(&x->r->arena, f, &now) == 0 && now.value == q.value;
        if (q.remove ? f != NULL : !same) ctl_put(rs, &kp_client_quota_record_message, 0, &q);
    }
}

static bool ops_repeat(struct alter_quotas *x, const asked_quota *in)
{
    struct seen keys;
    seen_init(&keys, &x->r->arena, (size_t)in->ops_n, x->seen.seed);
    for (int32_t i = 0; i < in->ops_n; i++)
        if (seen_note(&keys, in->ops[i].key, 0, i) >= 0) return true;
    return false;
}

static void alter_build(struct ctl_op *op, struct broker *zero, struct ctl_now *now, struct ctl_records *rs)
{
    struct alter_quotas *x = CONTAINER_OF(op, struct alter_quotas, op);
    struct strbuf why;
    (void)now;
    strbuf_init(&why);
    bool *done = arena_zalloc(&x->r->arena, (size_t)x->out.entries_n, sizeof *done);
    for (int32_t i = 0; i < x->in.entries_n && rs->n <= RECORDS_MAX; i++) {
        int32_t to = x->answers[i];
        strbuf_reset(&why);
        if (done[to] || ops_repeat(x, &x->in.entries[i])) { /* what came before of it stays, as in Kafka */
            strbuf_add_cstr(&why, "Ignoring duplicate entity ");
            entity_text(&x->entities[i], &why);
            refuse(x, &x->out.entries[to], KERR_INVALID_REQUEST, &why);
        } else entry_build(x, &zero->image, i, rs, &why);
        done[to] = true;
    }
    if (rs->n > RECORDS_MAX) {
        strbuf_reset(&why);
        strbuf_add_cstr(&why, "Unable to perform excessively large batch operation.");
        for (int32_t i = 0; i < x->out.entries_n; i++)
            refuse(x, &x->out.entries[i], KERR_POLICY_VIOLATION, &why);
        ctl_records_cut(rs, 0);
    }
    if (x->in.validate_only) ctl_records_cut(rs, 0);
    strbuf_fini(&why);
}
static void alter_done(struct ctl_op *op, struct shard *home)
{
    struct alter_quotas *x = CONTAINER_OF(op, struct alter_quotas, op);
    (void)home;
    if (api_passed_back(x->r, op)) return;
    for (int32_t i = 0; i < x->out.entries_n && op->err; i++) {
        if (x->out.entries[i].error_code) continue;
        x->out.entries[i].error_code = err_kafka(op->err);
        x->out.entries[i].error_message = ctl_op_why(op);
    }
    API_REPLY(x->r, alter_client_quotas, &x->out);
}

/* ---- addresses ---- */
static void lookup_run(struct os_job *j)
{
    struct alter_quotas *x = CONTAINER_OF(j, struct alter_quotas, lookup);
    char address[1][OS_ADDRESS_BYTES];
    for (int i = 0; i < x->hosts_n; i++)
        x->hosts[i].found = os_resolve(x->r->net->shard->os, x->hosts[i].name, address, 1) > 0;
}
static void lookup_done(struct os_job *j, void *owner)
{
    struct alter_quotas *x = CONTAINER_OF(j, struct alter_quotas, lookup);
    (void)owner;
    api_submit(x->r, &x->op);
}
static void note_host(struct alter_quotas *x, const struct kp_client_quota_record *e)
{
    struct slice name = e->entity_n == 1 ? e->entity[0].entity_name : (struct slice){0};
    struct ip address;
    if (!name.n || !slice_eq_cstr(e->entity[0].entity_type, "ip") || ip_parse(name, &address)) return;
    if (x->hosts_n < HOSTS_MAX && !host_known(x, name))
        x->hosts[x->hosts_n++].name = arena_strndup(&x->r->arena, name.p, name.n);
}

void api_alter_client_quotas(struct req *r)
{
    struct alter_quotas *x = arena_zalloc(&r->arena, 1, sizeof *x);
    x->r = r;
    if (!API_READ(r, alter_client_quotas, &x->in)) return;
    size_t n = (size_t)x->in.entries_n;
    kp_alter_client_quotas_response_init(&x->out);
    seen_init(&x->seen, &r->arena, n, prng_next(&req_broker(r)->prng));
    x->out.entries = arena_zalloc(&r->arena, n, sizeof *x->out.entries);
    x->entities = arena_zalloc(&r->arena, n, sizeof *x->entities);
    x->answers = arena_zalloc(&r->arena, n, sizeof *x->answers);
    for (int32_t i = 0; i < x->in.entries_n; i++) {
        struct kp_client_quota_record *e = &x->entities[i];
        struct kp_writer key;
        entity_read(x, &x->in.entries[i], e);
        kp_writer_init(&key, 64);
        image_quota_key(e, &key);
        x->answers[i] =
            seen_note(&x->seen, arena_slice_dup(&r->arena, kp_writer_slice(&key)), 0, x->out.entries_n);
        kp_writer_fini(&key);
        if (x->answers[i] >= 0) continue;
        x->answers[i] = x->out.entries_n;
        altered_quota *o = &x->out.entries[x->out.entries_n++];
        o->error_message = (struct slice){0};
        o->entity_n = e->entity_n;
        o->entity = arena_zalloc(&r->arena, (size_t)e->entity_n, sizeof *o->entity);
        for (int32_t k = 0; k < e->entity_n; k++)
            o->entity[k] = (struct kp_alter_client_quotas_response_entity_data){e->entity[k].entity_type,
                                                                                e->entity[k].entity_name};
        note_host(x, e);
    }
    if (!api_authorize_cluster(r, ACL_ALTER_CONFIGS)) {
        for (int32_t i = 0; i < x->out.entries_n; i++) {
            x->out.entries[i].error_code = KERR_CLUSTER_AUTHORIZATION_FAILED;
            x->out.entries[i].error_message = slice_cstr("Cluster authorization failed.");
        }
        alter_done(&x->op, r->net->shard);
        return;
    }
    x->op.build = alter_build;
    x->op.done = alter_done;
    if (!x->hosts_n) {
        api_submit(r, &x->op);
        return;
    }
    x->lookup.run = lookup_run;
    x->lookup.done = lookup_done;
    os_submit_lookup(r->net->shard->os, &x->lookup);
}
