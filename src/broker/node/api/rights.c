#include "api/rights.h"
#include "api/handlers.h"
#include "auth/iam.h"

#ifdef MOLDAU_VERIFY
static bool stands_in_table(int16_t key, enum acl_operation operation, enum acl_resource type)
{
    static const struct {
        int16_t key;
        uint8_t operation, type;
    } rights[] = {
#define X(API, op, resource) {KP_API_##API, ACL_##op, ACL_##resource},
        API_RIGHTS(X)
#undef X
    };
    for (size_t i = 0; i < NELEMS(rights); i++)
        if (rights[i].key == key && rights[i].operation == operation && rights[i].type == type) return true;
    return false;
}
#endif

/* An answer, and what led to it: an identity of AWS is judged by its policies alone, everybody else by the
 * access control lists. */
struct judgement {
    bool allowed, by_policy;
    bool lacks_authorizer; /* the request needs an ACL, and this node cannot tell whether it has one */
    struct acl_answer list;
    const struct iam_identity *identity; /* NULL: its key has gone from the file */
    const char *file;                    /* the policy that decided; NULL: none did */
    int statement;
};

static bool is_identity(const struct req *r)
{
    return strncmp(req_principal(r), "IAM:", 4) == 0;
}

static struct req_context conn_context(const struct conn *c, const struct sasl_proof *proof)
{
    return (struct req_context){.encrypted = c->tls != NULL,
                                .cluster_arn = access_cluster_arn(&c->net->shard->broker->conf),
                                .user_agent = proof ? proof->user_agent : NULL};
}

struct req_context api_context(const struct req *r)
{
    return r->origin ? r->origin->context
                     : conn_context(r->conn, r->conn->login ? &r->conn->login->proof : NULL);
}

/* action: NULL if IAM has none. */
static void ask_policies(const struct broker *b, struct req_context context, const char *action,
                         const struct acl_ask *q, bool any, struct judgement *out)
{
    const struct iam_identity *who = iam_find(b->net.iam, (const char *)q->principal.p + strlen("IAM:"));
    *out = (struct judgement){.by_policy = true, .identity = who};
    if (!who) return;
    if (!who->policies_n) {
        out->allowed = acls_is_super(&b->access.acls, q->principal);
        return;
    }
    if (!action) return;
    struct policy_ask p = {
        .action = action,
        .type = q->resource,
        .name = q->name,
        .cluster = context.cluster_arn,
        .host = q->host,
        .encrypted = context.encrypted,
        .user_agent = context.user_agent,
        .now_ms = os_wall_ms(b->shard->os),
    };
    int file;
    iam_ask_as(who, &p);
    out->allowed =
        policies_decide(who->policies, who->policies_n, &p, any, &file, &out->statement) == POLICY_ALLOWS;
    if (file >= 0) out->file = who->files[file];
}

static void judge(struct req *r, struct acl_ask *q, bool any, struct judgement *out)
{
    struct acls list = *access_list(&req_broker(r)->access), *acls = &list;
    char host[CONN_HOST_BYTES];
    *out = (struct judgement){0};
    if (r->origin && r->origin->needs_acl)
        list.allow_unlisted = false; /* as on the broker that forwarded it */
    q->host = req_host(r, host);
    q->principal = slice_cstr(req_principal(r));
    q->also = slice_cstr(req_also(r));
    if (is_identity(r))
        ask_policies(req_broker(r), api_context(r), policy_action(q->resource, q->operation), q, any, out);
    else if (!req_broker(r)->access.on) out->lacks_authorizer = true;
    else if (any) out->allowed = acls_decide_any(acls, q);
    else {
        out->list = acls_decide(acls, q);
        out->allowed = out->list.allowed;
    }
}
/* Nobody has anything to say: the common case, and the cheap one. */
static bool is_open(struct req *r)
{
    const struct access *a = &req_broker(r)->access;
    return !a->on && !access_is_unenforced(a) && !is_identity(r) && !(r->origin && r->origin->needs_acl);
}

bool api_needs_acl(struct req *r)
{
    const struct access *a = &req_broker(r)->access;
    return a->on && !a->acls.allow_unlisted && !acls_is_super(&a->acls, slice_cstr(req_principal(r))) &&
           !(req_also(r) && acls_is_super(&a->acls, slice_cstr(req_also(r))));
}

static void note(struct req *r, const char *action, const struct acl_ask *q, const struct judgement *j)
{
    struct strbuf why;
    char host[CONN_HOST_BYTES];
    const struct kp_api *api = kp_api_find(r->key);
    strbuf_init(&why);
    if (j->lacks_authorizer)
        strbuf_add_cstr(&why, "the cluster has authorization, but this node has no authorizer");
    else if (!j->by_policy) acl_answer_say(&j->list, &why);
    else if (!r->net->iam) strbuf_add_cstr(&why, "moldau.iam.credentials.file is not set on this node");
    else if (!j->identity)
        strbuf_add_cstr(
            &why,
            "its access key is no longer in moldau.iam.credentials.file, or its policies cannot be loaded");
    else if (!j->identity->policies_n)
        strbuf_add_cstr(&why, j->allowed ? "it is listed in super.users" : "its access key has no policy");
    else {
        if (j->file) strbuf_printf(&why, "statement %d of %s applies", j->statement, j->file);
        else if (action)
            strbuf_printf(&why, "none of its policies allows kafka-cluster:%s%s", action,
                          api_context(r).cluster_arn ? "" : ", and moldau.iam.cluster.arn is not set");
        else strbuf_add_cstr(&why, "IAM has no action for it");
    }
    const struct audit_event e = {
        .principal = (const char *)q->principal.p,
        .host = req_host(r, host),
        .client_id = r->client_id,
        .what = api ? api->name : "?",
        .operation = acl_operation_name((int)q->operation),
        .resource = acl_resource_name((int)q->resource),
        .name = q->name,
        .allowed = j->allowed,
        .why = strbuf_cstr(&why),
    };
    audit_note(&req_broker(r)->audit, &e);
    strbuf_fini(&why);
}

bool api_may(struct req *r, enum acl_operation operation, enum acl_resource type, struct slice name)
{
    struct acl_ask q = {.operation = operation, .resource = type, .name = name};
    struct judgement j;
    VERIFY(stands_in_table(r->key, operation, type));
    if (is_open(r)) return true;
    judge(r, &q, false, &j);
    return j.allowed;
}
bool api_is_node(struct req *r)
{
    struct acl_ask q = {
        .operation = ACL_CLUSTER_ACTION, .resource = ACL_CLUSTER, .name = slice_cstr(ACL_CLUSTER_NAME)};
    struct judgement j;
    if (is_open(r)) return true;
    judge(r, &q, false, &j);
    return j.allowed;
}
bool api_may_any(struct req *r, enum acl_operation operation, enum acl_resource type)
{
    struct acl_ask q = {.operation = operation, .resource = type};
    struct judgement j;
    VERIFY(stands_in_table(r->key, operation, type));
    if (is_open(r)) return true;
    judge(r, &q, true, &j);
    return j.allowed;
}
bool api_authorize(struct req *r, enum acl_operation operation, enum acl_resource type, struct slice name)
{
    struct acl_ask q = {.operation = operation, .resource = type, .name = name};
    struct judgement j;
    VERIFY(stands_in_table(r->key, operation, type));
    if (is_open(r)) return true;
    judge(r, &q, false, &j);
    if (audit_wants(&req_broker(r)->audit, j.allowed)) note(r, policy_action(type, operation), &q, &j);
    return j.allowed;
}
/* r is the login to audit, or NULL. */
static bool connect_allowed(const struct conn *c, const char *principal, const struct sasl_proof *proof,
                            struct req *r)
{
    if (strncmp(principal, "IAM:", 4) != 0) return true;
    char host[CONN_HOST_BYTES];
    const bool *enabled = conn_sasl(c)->enabled;
    struct judgement j = {.by_policy = true};
    struct acl_ask q = {.resource = ACL_CLUSTER,
                        .name = slice_cstr(ACL_CLUSTER_NAME),
                        .principal = slice_cstr(principal),
                        .host = conn_host(c, host)};
    /* A delegation token does not bring an AWS identity to a listener without IAM. */
    if (enabled[SASL_AWS_MSK_IAM] || enabled[SASL_OAUTHBEARER])
        ask_policies(c->net->shard->broker, conn_context(c, proof), POLICY_CONNECT, &q, false, &j);
    if (r && !j.allowed) note(r, POLICY_CONNECT, &q, &j);
    return j.allowed;
}
bool api_may_connect(struct req *r, const char *principal, const struct sasl_proof *proof)
{
    return connect_allowed(r->conn, principal, proof, r);
}
bool api_may_stay(const struct conn *c)
{
    return connect_allowed(c, conn_principal(c), &c->login->proof, NULL);
}

int32_t api_operations(struct req *r, enum acl_resource type, struct slice name)
{
    int32_t all = type == ACL_TOPIC     ? OPERATIONS_TOPIC
                  : type == ACL_GROUP   ? OPERATIONS_GROUP
                  : type == ACL_CLUSTER ? OPERATIONS_CLUSTER
                                        : 0;
    if (is_open(r)) return all;
    int32_t may = 0;
    for (int op = ACL_READ; op < ACL_OPERATIONS_END; op++) {
        struct acl_ask q = {.operation = (enum acl_operation)op, .resource = type, .name = name};
        struct judgement j;
        if (!(all & 1 << op)) continue;
        judge(r, &q, false, &j);
        if (j.allowed) may |= 1 << op;
    }
    return may;
}
int32_t api_cluster_operations(struct req *r)
{
    return api_authorize_cluster(r, ACL_DESCRIBE)
               ? api_operations(r, ACL_CLUSTER, slice_cstr(ACL_CLUSTER_NAME))
               : 0;
}
