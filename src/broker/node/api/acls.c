/* DescribeAcls, CreateAcls, DeleteAcls: the entries are facts of the metadata; src/kafka/auth/acl.h judges by
 * them.
 */
#include "api/handlers.h"
#include "controller/controller.h"
#include "controller/kraft.h"
#include "api/seen.h"
#include "auth/cidr.h"
#include "ctl/feature.h"
#include "ctl/mirrors.h"
#include "kp/access_control_entry_record.h"
#include "kp/create_acls.h"
#include "kp/delete_acls.h"
#include "kp/describe_acls.h"
#include "kp/remove_access_control_entry_record.h"

#include <stdlib.h>

#define CHANGES_MAX 10000  /* of one request, as in Kafka */
#define LOOKS_MAX 20000000 /* filters of a request times entries: some tenths of a second */

static const char NO_AUTHORIZER[] = "No Authorizer is configured.";

/* Kafka takes its own word for "unknown", which is 0, for a broken request. */
static bool words_known(int8_t resource, int8_t pattern, int8_t operation, int8_t permission)
{
    return resource && pattern && operation && permission;
}
static const char UNKNOWN_WORDS[] =
    "an ACL request contains an unknown resource type, pattern type, operation or permission";

/* Why the lists are closed to this request, 0 if they are not. */
static int16_t lists_closed(struct req *r, enum acl_operation operation, struct slice *message)
{
    int16_t error = !api_authorize_cluster(r, operation) ? KERR_CLUSTER_AUTHORIZATION_FAILED
                    : !req_broker(r)->access.on          ? KERR_SECURITY_DISABLED
                                                         : 0;
    if (error)
        *message = slice_cstr(error == KERR_SECURITY_DISABLED ? NO_AUTHORIZER : kafka_error_text(error));
    return error;
}

/* ---- DescribeAcls ---- */
#define DESCRIBED kp_describe_acls_response_resource
struct listing {
    const struct acl **v;
    size_t n, cap;
};
static bool list_one(void *arg, const struct acl_id *id, const struct acl *e)
{
    struct listing *l = arg;
    (void)id;
    if (l->n == l->cap) {
        l->cap = l->cap ? l->cap * 2 : 64;
        l->v = xrealloc(l->v, l->cap * sizeof *l->v);
    }
    l->v[l->n++] = e;
    return true;
}
static int cmp_place(const struct acl *x, const struct acl *y)
{
    int d = x->resource - y->resource;
    if (!d) d = x->pattern - y->pattern;
    return d ? d : slice_cmp(x->name, y->name);
}
static int cmp_entry(const void *a, const void *b)
{
    const struct acl *x = *(const struct acl *const *)a, *y = *(const struct acl *const *)b;
    int d = cmp_place(x, y);
    if (!d) d = slice_cmp(x->principal, y->principal);
    if (!d) d = x->operation - y->operation;
    return d ? d : slice_cmp(x->host, y->host);
}

void api_describe_acls(struct req *r)
{
    struct kp_describe_acls_request in;
    struct kp_describe_acls_response out;
    struct listing l = {0};
    if (!API_READ(r, describe_acls, &in)) return;
    if (!words_known(in.resource_type_filter, in.pattern_type_filter, in.operation, in.permission_type)) {
        req_kill(r, UNKNOWN_WORDS);
        return;
    }
    kp_describe_acls_response_init(&out);
    out.error_code = lists_closed(r, ACL_DESCRIBE, &out.error_message);
    const struct acl filter = {in.resource_type_filter, in.pattern_type_filter,  in.operation,
                               in.permission_type,      in.resource_name_filter, in.principal_filter,
                               in.host_filter};
    if (!out.error_code) acls_each(&req_broker(r)->access.acls, &filter, list_one, &l);
    if (l.n) qsort(l.v, l.n, sizeof *l.v, cmp_entry);
    out.resources = arena_zalloc(&r->arena, l.n, sizeof *out.resources);
    struct kp_describe_acls_response_acl_description *d = arena_zalloc(&r->arena, l.n, sizeof *d);
    for (size_t i = 0; i < l.n; i++) {
        const struct acl *e = l.v[i];
        if (i == 0 || cmp_place(e, l.v[i - 1]) != 0)
            out.resources[out.resources_n++] = (struct DESCRIBED){.resource_type = e->resource,
                                                                  .resource_name = e->name,
                                                                  .pattern_type = e->pattern,
                                                                  .acls = d};
        out.resources[out.resources_n - 1].acls_n++;
        *d++ = (struct kp_describe_acls_response_acl_description){e->principal, e->host, e->operation,
                                                                  e->permission};
    }
    API_REPLY(r, describe_acls, &out);
    free(l.v);
}

/* ---- CreateAcls ---- */
struct acl_creation {
    struct ctl_op op;
    struct req *r;
    struct kp_create_acls_request in;
    struct kp_create_acls_response out;
};

static struct acl asked_entry(const struct kp_create_acls_request_acl_creation *c)
{
    return (struct acl){c->resource_type, c->resource_pattern_type,
                        c->operation,     c->permission_type,
                        c->resource_name, c->principal,
                        c->host};
}
/* What is wrong with an entry; NULL: nothing. */
static const char *entry_fault(const struct acl *e)
{
    const uint8_t *colon = e->principal.n ? memchr(e->principal.p, ':', e->principal.n) : NULL;
    if (e->resource == ACL_CLUSTER && !slice_eq_cstr(e->name, ACL_CLUSTER_NAME))
        return "The only valid name for the CLUSTER resource is kafka-cluster";
    if (e->name.n == 0) return "Invalid empty resource name";
    if (e->resource < ACL_TOPIC || e->resource >= ACL_RESOURCES_END) return "Invalid resourceType";
    if (e->pattern != ACL_LITERAL && e->pattern != ACL_PREFIXED) return "Invalid patternType";
    if (e->operation < ACL_ALL || e->operation >= ACL_OPERATIONS_END) return "Invalid operation";
    if (e->permission != ACL_DENY && e->permission != ACL_ALLOW) return "Invalid permissionType";
    if (!colon || colon == e->principal.p)
        return "expected a string in format principalType:principalName, such as User:alice";
    return e->host.n ? NULL : "Host pattern cannot be null or empty";
}

/* A host with a slash is a range of addresses, which older brokers would ignore. */
static int16_t range_error(const struct image *im, struct slice host, struct slice *message)
{
    if (!memchr(host.p, '/', host.n)) return KERR_NONE;
    if (image_metadata_version(im) < MV_CIDR) {
        *message = slice_cstr("CIDR-based ACL host patterns require metadata version 4.4-IV1 or higher.");
        return KERR_UNSUPPORTED_VERSION;
    }
    if (cidr_valid(host)) return KERR_NONE;
    *message = slice_cstr("Invalid CIDR notation: expected a range such as 10.0.0.0/8 or 2001:db8::/32");
    return KERR_INVALID_REQUEST;
}

static bool found_one(void *arg, const struct acl_id *id, const struct acl *e)
{
    (void)id, (void)e;
    *(bool *)arg = true;
    return false;
}

static void create_acls_build(struct ctl_op *op, struct broker *zero, struct ctl_now *now,
                              struct ctl_records *rs)
{
    struct acl_creation *x = CONTAINER_OF(op, struct acl_creation, op);
    struct seen seen;
    struct strbuf key;
    const char *obstacle = kraft_acl_obstacle(zero, &x->r->arena);
    strbuf_init(&key);
    seen_init(&seen, &x->r->arena, (size_t)x->in.creations_n, prng_next(&zero->prng));
    for (int32_t i = 0; i < x->in.creations_n; i++) {
        const struct acl e = asked_entry(&x->in.creations[i]);
        bool there = false;
        if (obstacle && !x->out.results[i].error_code) {
            x->out.results[i].error_code = KERR_SECURITY_DISABLED;
            x->out.results[i].error_message = slice_cstr(obstacle);
        }
        if (!x->out.results[i].error_code)
            x->out.results[i].error_code =
                range_error(&zero->image, e.host, &x->out.results[i].error_message);
        if (x->out.results[i].error_code) continue;
        strbuf_reset(&key);
        strbuf_printf(&key, "%d %d %d %d %zu %zu ", e.resource, e.pattern, e.operation, e.permission,
                      e.name.n, e.principal.n);
        strbuf_add_slice(&key, e.name);
        strbuf_add_slice(&key, e.principal);
        strbuf_add_slice(&key, e.host);
        if (seen_note(&seen, arena_slice_dup(&x->r->arena, strbuf_slice(&key)), 0, i) >= 0) continue;
        acls_each(&zero->access.acls, &e, found_one, &there);
        if (there) continue;
        const struct kp_access_control_entry_record record = {
            .id = prng_uuid(now->prng),
            .resource_type = e.resource,
            .resource_name = e.name,
            .pattern_type = e.pattern,
            .principal = e.principal,
            .host = e.host,
            .operation = e.operation,
            .permission_type = e.permission,
        };
        ctl_put(rs, &kp_access_control_entry_record_message, 0, &record);
    }
    strbuf_fini(&key);
}
static void create_acls_done(struct ctl_op *op, struct shard *home)
{
    struct acl_creation *x = CONTAINER_OF(op, struct acl_creation, op);
    (void)home;
    if (api_passed_back(x->r, op)) return;
    for (int32_t i = 0; op->err && i < x->out.results_n; i++) {
        if (x->out.results[i].error_code) continue;
        x->out.results[i].error_code = err_kafka(op->err);
        x->out.results[i].error_message = ctl_op_why(op);
    }
    API_REPLY(x->r, create_acls, &x->out);
}

void api_create_acls(struct req *r)
{
    struct acl_creation *x = arena_zalloc(&r->arena, 1, sizeof *x);
    struct slice message = KP_EMPTY;
    x->r = r;
    if (!API_READ(r, create_acls, &x->in)) return;
    kp_create_acls_response_init(&x->out);
    x->out.results_n = x->in.creations_n;
    x->out.results = arena_zalloc(&r->arena, (size_t)x->in.creations_n, sizeof *x->out.results);
    int16_t closed = lists_closed(r, ACL_ALTER, &message);
    if (!closed && x->in.creations_n > CHANGES_MAX) {
        closed = KERR_POLICY_VIOLATION;
        message = slice_cstr("Unable to perform excessively large batch operation.");
    }
    for (int32_t i = 0; i < x->in.creations_n; i++) {
        const struct acl e = asked_entry(&x->in.creations[i]);
        if (!words_known(e.resource, e.pattern, e.operation, e.permission)) {
            req_kill(r, UNKNOWN_WORDS);
            return;
        }
        const char *fault = closed ? NULL : entry_fault(&e);
        x->out.results[i].error_code = fault ? KERR_INVALID_REQUEST : closed;
        x->out.results[i].error_message = fault ? slice_cstr(fault) : message;
    }
    x->op.build = create_acls_build;
    x->op.done = create_acls_done;
    if (closed) create_acls_done(&x->op, r->net->shard);
    else api_submit(r, &x->op);
}

/* ---- DeleteAcls ---- */
#define DELETED kp_delete_acls_response_matching_acl
struct acl_deletion {
    struct ctl_op op;
    const struct image *image;
    struct req *r;
    struct kp_delete_acls_request in;
    struct kp_delete_acls_response out;
    /* while build runs: */
    struct ctl_records *rs;
    struct seen seen;
    struct kp_delete_acls_response_filter_result *o;
    int32_t n, cap; /* entries of all filters; room in o */
};

static bool delete_one(void *arg, const struct acl_id *id, const struct acl *e)
{
    struct acl_deletion *x = arg;
    struct kp_remove_access_control_entry_record gone;
    struct arena *a = &x->r->arena;
    if (x->n == CHANGES_MAX) {
        x->o->error_code = KERR_INVALID_REQUEST;
        x->o->error_message = slice_cstr("Cannot remove more than 10000 acls in a single delete operation.");
        return false;
    }
    if (x->o->matching_acls_n == x->cap) {
        x->cap = x->cap ? x->cap * 2 : 8;
        struct DELETED *more = arena_zalloc(a, (size_t)x->cap, sizeof *more);
        if (x->o->matching_acls_n)
            memcpy(more, x->o->matching_acls, (size_t)x->o->matching_acls_n * sizeof *more);
        x->o->matching_acls = more;
    }
    x->o->matching_acls[x->o->matching_acls_n++] = (struct DELETED){
        .resource_type = e->resource,
        .resource_name = arena_slice_dup(a, e->name),
        .pattern_type = e->pattern,
        .principal = arena_slice_dup(a, e->principal),
        .host = arena_slice_dup(a, e->host),
        .operation = e->operation,
        .permission_type = e->permission,
    };
    x->n++;
    memcpy(gone.id.b, id->b, sizeof gone.id.b);
    if (seen_note(&x->seen, arena_slice_dup(a, slice_of(id->b, sizeof id->b)), 0, 0) >= 0) return true;
    ctl_put(x->rs, &kp_remove_access_control_entry_record_message, 0, &gone);
    if (e->permission == ACL_ALLOW) ctl_note_revoked(gone.id, x->rs);
    return true;
}
static void delete_acls_build(struct ctl_op *op, struct broker *zero, struct ctl_now *now,
                              struct ctl_records *rs)
{
    struct acl_deletion *x = CONTAINER_OF(op, struct acl_deletion, op);
    const struct acls *acls = &zero->access.acls;
    (void)now;
    x->rs = rs;
    x->image = &zero->image;
    seen_init(&x->seen, &x->r->arena, CHANGES_MAX, prng_next(&zero->prng));
    for (int32_t i = 0; i < x->in.filters_n; i++) {
        const struct kp_delete_acls_request_filter *f = &x->in.filters[i];
        const struct acl filter = {f->resource_type_filter, f->pattern_type_filter,  f->operation,
                                   f->permission_type,      f->resource_name_filter, f->principal_filter,
                                   f->host_filter};
        int before = rs->n;
        x->o = &x->out.filter_results[i];
        x->cap = 0;
        if ((uint64_t)i * acls->by_id.n > LOOKS_MAX) {
            x->o->error_code = KERR_POLICY_VIOLATION;
            x->o->error_message =
                slice_cstr("Too many filters for this number of ACLs: send fewer at a time.");
            continue;
        }
        acls_each(acls, &filter, delete_one, x);
        if (!x->o->error_code) continue;
        ctl_records_cut(rs, before); /* all that fits a filter, or nothing */
        x->o->matching_acls_n = 0;
    }
}
static void delete_acls_done(struct ctl_op *op, struct shard *home)
{
    struct acl_deletion *x = CONTAINER_OF(op, struct acl_deletion, op);
    (void)home;
    if (api_passed_back(x->r, op)) return;
    for (int32_t i = 0; op->err && i < x->out.filter_results_n; i++) {
        if (x->out.filter_results[i].error_code) continue;
        x->out.filter_results[i].error_code = err_kafka(op->err);
        x->out.filter_results[i].error_message = ctl_op_why(op);
        x->out.filter_results[i].matching_acls_n = 0;
    }
    API_REPLY(x->r, delete_acls, &x->out);
}

void api_delete_acls(struct req *r)
{
    struct acl_deletion *x = arena_zalloc(&r->arena, 1, sizeof *x);
    struct slice message = {0};
    x->r = r;
    if (!API_READ(r, delete_acls, &x->in)) return;
    kp_delete_acls_response_init(&x->out);
    x->out.filter_results_n = x->in.filters_n;
    x->out.filter_results = arena_zalloc(&r->arena, (size_t)x->in.filters_n, sizeof *x->out.filter_results);
    int16_t closed = lists_closed(r, ACL_ALTER, &message);
    for (int32_t i = 0; i < x->in.filters_n; i++) {
        const struct kp_delete_acls_request_filter *f = &x->in.filters[i];
        if (!words_known(f->resource_type_filter, f->pattern_type_filter, f->operation, f->permission_type)) {
            req_kill(r, UNKNOWN_WORDS);
            return;
        }
        kp_delete_acls_response_filter_result_init(&x->out.filter_results[i]);
        x->out.filter_results[i].error_code = closed;
        x->out.filter_results[i].error_message = message;
    }
    x->op.build = delete_acls_build;
    x->op.done = delete_acls_done;
    if (closed) delete_acls_done(&x->op, r->net->shard);
    else api_submit(r, &x->op);
}
