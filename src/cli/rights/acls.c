/* moldau acls: what kafka-acls.sh of Apache Kafka 4.4 does. Entries come sorted, where Kafka's tool has them
 * in the order of a hash table. moldau acl explain says what the entries of a cluster decide, and which one.
 */
#include "rights/acls_int.h"
#include "base/props.h"
#include "output/report.h"
#include "kp/create_acls.h"
#include "kp/delete_acls.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#define ILLEGAL "java.lang.IllegalArgumentException"

/* ---- what the options ask for ---- */
struct resource {
    int type, pattern;
    const char *name;
};
struct entry {
    const char *principal, *host;
    int operation, permission;
};
struct command {
    struct cli_option *o;
    struct resource *resources;
    int resources_n;
    int pattern;
    struct arena arena;
    struct admin a;
    json_t *json;
};

const struct acl_kind acl_kinds[6] = {
    {"topic", ACL_TOPIC},
    {"group", ACL_GROUP},
    {"cluster", ACL_CLUSTER},
    {"transactional-id", ACL_TRANSACTIONAL_ID},
    {"delegation-token", ACL_DELEGATION_TOKEN},
    {"user-principal", ACL_USER},
};
static struct cli_option *option(const struct command *c, const char *name)
{
    return &c->o[cli_each(c->o, name) - c->o];
}
/* Kafka's tool trims these names. A list shows both spellings, and for a removal, filter_trim decides. */
static void names_trim(struct command *c)
{
    static const char *const names[] = {
        "topic",          "group",     "delegation-token", "user-principal", "allow-principal",
        "deny-principal", "principal", "allow-host",       "deny-host",      "operation"};
    for (size_t k = 0; k < NELEMS(names); k++) {
        struct cli_option *o = option(c, names[k]);
        if (cli_given(c->o, "remove") && strcmp(o->name, "operation") != 0) continue;
        for (int i = 0, n = o->n; i < n; i++) {
            struct slice trimmed = java_trim(slice_cstr(o->values[i]));
            if (cli_given(c->o, "list") && trimmed.n != strlen(o->values[i])) cli_add(o, o->values[i]);
            o->values[i] = arena_strndup(&c->arena, trimmed.p, trimmed.n);
        }
    }
}
static void read_resources(struct command *c)
{
    for (size_t k = 0; k < NELEMS(acl_kinds); k++) {
        const struct cli_option *o = option(c, acl_kinds[k].option);
        for (int i = 0; i < o->n; i++) {
            const char *name = o->values[i] ? o->values[i] : ACL_CLUSTER_NAME;
            bool twice = false;
            for (int r = 0; r < c->resources_n; r++)
                twice |=
                    c->resources[r].type == (int)acl_kinds[k].type && strcmp(c->resources[r].name, name) == 0;
            if (twice) continue;
            c->resources = xrealloc(c->resources, (size_t)(c->resources_n + 1) * sizeof *c->resources);
            c->resources[c->resources_n++] = (struct resource){(int)acl_kinds[k].type, c->pattern, name};
        }
    }
}

static void check_operations(const struct command *c, unsigned operations)
{
    for (int i = 0; i < c->resources_n; i++) {
        int type = c->resources[i].type;
        struct strbuf names;
        if (!(operations & ~acl_operations_of(type))) continue;
        strbuf_init(&names);
        for (int op = ACL_ALL; op < ACL_OPERATIONS_END; op++)
            if (acl_operations_of(type) & 1u << op)
                strbuf_printf(&names, "%s%s", names.n ? ", " : "", acl_operation_name(op));
        tool_usage_error("ResourceType %s only supports operations [%s]", acl_resource_name(type),
                         strbuf_cstr(&names));
    }
}
/* --producer and --consumer stand for some rights of each resource. */
static unsigned role_operations(const struct command *c, int type)
{
    unsigned v = 0;
    if (cli_given(c->o, "producer")) {
        if (type == ACL_TOPIC) v |= ACL_BIT(WRITE) | ACL_BIT(DESCRIBE) | ACL_BIT(CREATE);
        if (type == ACL_TRANSACTIONAL_ID) v |= ACL_BIT(WRITE) | ACL_BIT(DESCRIBE);
        if (type == ACL_CLUSTER && cli_given(c->o, "idempotent")) v |= ACL_BIT(IDEMPOTENT_WRITE);
    }
    if (cli_given(c->o, "consumer")) {
        if (type == ACL_TOPIC) v |= ACL_BIT(READ) | ACL_BIT(DESCRIBE);
        if (type == ACL_GROUP) v |= ACL_BIT(READ);
    }
    return v;
}
static bool has_principal(const struct command *c)
{
    return cli_given(c->o, "allow-principal") || cli_given(c->o, "deny-principal");
}
static bool has_role(const struct command *c)
{
    return cli_given(c->o, "producer") || cli_given(c->o, "consumer");
}

/* With a prefix, Kafka's tool ignores --cluster. Here it counts where ignoring it would drop a DENY, the
 * right of --idempotent or the only resource. Its ACL is then literal. */
static bool cluster_counts(const struct command *c)
{
    return has_role(c) || cli_given(c->o, "deny-principal") || c->resources_n == 1;
}

/* Drops the resources for which the line names no right, since to a removal that would mean all rights. */
static void resources_narrow(struct command *c)
{
    int n = 0;
    for (int i = 0; i < c->resources_n; i++) {
        struct resource r = c->resources[i];
        if (has_role(c) && !role_operations(c, r.type)) {
            fprintf(stderr, "WARNING: --%s has no rights for a %s; ignoring it.\n",
                    cli_given(c->o, "producer") ? "producer" : "consumer", acl_resource_name(r.type));
            continue;
        }
        if (r.type == ACL_CLUSTER && r.pattern == ACL_PREFIXED && cli_given(c->o, "add")) {
            r.pattern = ACL_LITERAL;
            if (c->resources_n > 1 && cli_given(c->o, "allow-principal") && cli_given(c->o, "deny-principal"))
                tool_usage_error("With a prefix, give the ACLs for --cluster in a separate command.");
            if (!cluster_counts(c)) {
                cli_ignore(c->o, "cluster", "beside prefixed resources; grant it with a separate command");
                continue;
            }
        }
        c->resources[n++] = r;
    }
    c->resources_n = n;
}

static void add_entries(const struct command *c, const char *principals, const char *hosts, int permission,
                        unsigned operations, struct entry **v, int *n)
{
    const struct cli_option *p = option(c, principals), *h = option(c, hosts);
    static const char *any = "*";
    const char *const *host = h->n ? h->values : &any;
    for (int i = 0; i < p->n; i++)
        for (int k = 0; k < (h->n ? h->n : 1); k++)
            for (int op = ACL_ALL; op < ACL_OPERATIONS_END; op++) {
                bool twice = false;
                for (int e = 0; e < *n; e++)
                    twice |= (*v)[e].operation == op && (*v)[e].permission == permission &&
                             strcmp((*v)[e].principal, p->values[i]) == 0 &&
                             strcmp((*v)[e].host, host[k]) == 0;
                if (!(operations & 1u << op) || twice) continue;
                *v = xrealloc(*v, (size_t)(*n + 1) * sizeof **v);
                (*v)[(*n)++] = (struct entry){p->values[i], host[k], op, permission};
            }
}
/* The entries of one resource; the caller frees them. */
static struct entry *entries_of(const struct command *c, int type, unsigned operations, int *n)
{
    struct entry *v = NULL;
    if (has_role(c)) operations = role_operations(c, type);
    *n = 0;
    add_entries(c, "allow-principal", "allow-host", ACL_ALLOW, operations, &v, n);
    add_entries(c, "deny-principal", "deny-host", ACL_DENY, operations, &v, n);
    return v;
}

static void print_resource(int type, struct slice name, int pattern)
{
    printf("`ResourcePattern(resourceType=%s, name=%.*s, patternType=%s)`", acl_resource_name(type),
           SHOWN(name), acl_pattern_name(pattern));
}
static void print_entry(struct slice principal, struct slice host, int operation, int permission)
{
    printf("\t(principal=%.*s, host=%.*s, operation=%s, permissionType=%s)\n", SHOWN(principal), SHOWN(host),
           acl_operation_name(operation), acl_permission_name(permission));
}
static void print_entries(const struct entry *v, int n)
{
    for (int i = 0; i < n; i++)
        print_entry(slice_cstr(v[i].principal), slice_cstr(v[i].host), v[i].operation, v[i].permission);
}

/* ---- add, remove ---- */
static int check_principals(struct command *c)
{
    static const char *const options[] = {"allow-principal", "deny-principal", "principal"};
    for (size_t k = 0; k < NELEMS(options); k++) {
        const struct cli_option *o = option(c, options[k]);
        for (int i = 0; i < o->n; i++) {
            const char *colon = strchr(o->values[i], ':');
            if (!colon || colon == o->values[i])
                return admin_fail(&c->a, ILLEGAL,
                                  "expected a string in format principalType:principalName but got %s",
                                  o->values[i]);
        }
    }
    return 0;
}

static bool is_listed(const struct kp_describe_acls_response *known, const struct entry *e)
{
    for (int32_t i = 0; i < known->resources_n; i++)
        for (int32_t k = 0; k < known->resources[i].acls_n; k++) {
            const struct kp_describe_acls_response_acl_description *d = &known->resources[i].acls[k];
            if (d->operation == e->operation && d->permission_type == e->permission &&
                slice_eq_cstr(d->principal, e->principal) && slice_eq_cstr(d->host, e->host))
                return true;
        }
    return false;
}
/* Tells of the entries that are there, and leaves the others; the number of those. */
static int drop_listed(struct command *c, const struct resource *r, struct entry *v, int n, int *rc)
{
    struct kp_describe_acls_response known;
    int kept = 0;
    *rc = acls_describe(&c->a, r->type, r->name, r->pattern, NULL, &known);
    for (int i = 0; i < n && *rc == 0; i++) {
        if (!is_listed(&known, &v[i])) {
            v[kept++] = v[i];
            continue;
        }
        printf("Acl (pattern=ResourcePattern(resourceType=%s, name=%s, patternType=%s), entry=(principal=%s, "
               "host=%s, "
               "operation=%s, permissionType=%s)) already exists.\n",
               acl_resource_name(r->type), r->name, acl_pattern_name(r->pattern), v[i].principal, v[i].host,
               acl_operation_name(v[i].operation), acl_permission_name(v[i].permission));
    }
    return kept;
}

static int16_t added_code(const void *resp)
{
    const struct kp_create_acls_response *r = resp;
    return r->results_n > 0 ? r->results[0].error_code : 0;
}

static void flaws_warn(const struct resource *r, const struct entry *v, int n)
{
    const char *flaw = NULL;
    for (int i = 0; i < n && !flaw; i++)
        flaw = acl_flaw(&(struct acl){.resource = (int8_t)r->type,
                                      .pattern = (int8_t)r->pattern,
                                      .name = slice_cstr(r->name),
                                      .principal = slice_cstr(v[i].principal),
                                      .host = slice_cstr(v[i].host)});
    if (flaw) fprintf(stderr, "WARNING: An ACL for %s may never apply: %s.\n", r->name, flaw);
}

static int add(struct command *c, unsigned operations)
{
    struct kp_create_acls_request req;
    struct kp_create_acls_response resp;
    struct arena *mem = &c->a.c.arena;
    int rc = 0;
    kp_create_acls_request_init(&req);
    for (int i = 0; i < c->resources_n && rc == 0; i++) {
        int n;
        struct entry *v = entries_of(c, c->resources[i].type, operations, &n);
        struct slice name = slice_cstr(c->resources[i].name);
        flaws_warn(&c->resources[i], v, n);
        n = drop_listed(c, &c->resources[i], v, n, &rc);
        if (n) {
            printf("Adding ACLs for resource ");
            print_resource(c->resources[i].type, name, c->resources[i].pattern);
            printf(": \n ");
            print_entries(v, n);
            printf("\n");
        }
        struct kp_create_acls_request_acl_creation *grown =
            arena_zalloc(mem, (size_t)(req.creations_n + n), sizeof *grown);
        if (req.creations_n) memcpy(grown, req.creations, (size_t)req.creations_n * sizeof *grown);
        req.creations = grown;
        for (int k = 0; k < n; k++)
            req.creations[req.creations_n++] = (struct kp_create_acls_request_acl_creation){
                .resource_type = (int8_t)c->resources[i].type,
                .resource_name = name,
                .resource_pattern_type = (int8_t)c->resources[i].pattern,
                .principal = slice_cstr(v[k].principal),
                .host = slice_cstr(v[k].host),
                .operation = (int8_t)v[k].operation,
                .permission_type = (int8_t)v[k].permission};
        free(v);
    }
    if (rc == 0 && req.creations_n) rc = admin_decide(&c->a, KP_API_CREATE_ACLS, &req, &resp, added_code);
    for (int32_t i = 0; rc == 0 && req.creations_n && i < resp.results_n; i++)
        if (resp.results[i].error_code)
            rc = admin_fail_code(&c->a, resp.results[i].error_code, resp.results[i].error_message);
    return rc;
}

static bool confirmed(const struct command *c)
{
    char line[16] = "";
    if (cli_given(c->o, "force")) return true;
    printf("? (y/n)\n");
    fflush(stdout);
    if (!fgets(line, sizeof line, stdin))
        cli_die(
            "The input ended without an answer, so no ACL was removed. Use --force to skip the question.");
    line[strcspn(line, "\r\n")] = 0;
    return strcasecmp(line, "y") == 0;
}
/* Trims the filter's names, unless an ACL was stored with these very blanks and must stay removable. */
static int filter_trim(struct command *c, struct kp_delete_acls_request_filter *f)
{
    struct kp_delete_acls_request_filter t = *f;
    if (t.resource_type_filter != ACL_TRANSACTIONAL_ID)
        t.resource_name_filter = java_trim(t.resource_name_filter);
    if (t.principal_filter.p) t.principal_filter = java_trim(t.principal_filter);
    if (t.host_filter.p) t.host_filter = java_trim(t.host_filter);
    if (t.resource_name_filter.n == f->resource_name_filter.n &&
        t.principal_filter.n == f->principal_filter.n && t.host_filter.n == f->host_filter.n)
        return 0;

    const struct entry e = {(const char *)f->principal_filter.p, (const char *)f->host_filter.p, f->operation,
                            f->permission_type};
    struct kp_describe_acls_response known;
    int pattern = f->pattern_type_filter == ACL_MATCH && t.resource_name_filter.n != f->resource_name_filter.n
                      ? ACL_PATTERN_ANY
                      : f->pattern_type_filter;
    int rc = acls_describe(&c->a, f->resource_type_filter, (const char *)f->resource_name_filter.p, pattern,
                           NULL, &known);
    if (rc) return rc;

    if (e.principal ? is_listed(&known, &e) : known.resources_n > 0)
        fprintf(stderr, "WARNING: Removing an ACL that was stored with blanks around a name. If there is one "
                        "without them, it stays; repeat the command to remove it.\n");
    else *f = t;
    return 0;
}

/* With a prefix, a removal takes a prefixed ACL on the cluster, and also the literal grant that --add makes
 * of the same line. */
static void cluster_pattern_widen(const struct command *c, struct resource *r)
{
    if (r->type == ACL_CLUSTER && r->pattern == ACL_PREFIXED &&
        (has_role(c) || (c->resources_n == 1 && !cli_given(c->o, "deny-principal"))))
        r->pattern = ACL_PATTERN_ANY;
}

/* Names each resource and principal for which nothing was removed. Their filters are adjacent. */
static void unmatched_warn(const struct kp_delete_acls_request *q, const struct kp_delete_acls_response *r)
{
    bool matched = false;
    for (int32_t i = 0; i < q->filters_n; i++) {
        const struct kp_delete_acls_request_filter *f = &q->filters[i];
        matched |= i < r->filter_results_n && r->filter_results[i].matching_acls_n > 0;
        if (i + 1 < q->filters_n && f[1].resource_type_filter == f->resource_type_filter &&
            slice_eq(f[1].resource_name_filter, f->resource_name_filter) &&
            slice_eq(f[1].principal_filter, f->principal_filter))
            continue;

        struct slice whose = f->principal_filter.p ? f->principal_filter : slice_cstr("any principal");
        if (!matched)
            fprintf(stderr, "WARNING: No ACL matched %.*s on %s %.*s, so none was removed there.\n",
                    SHOWN(whose), acl_resource_name(f->resource_type_filter), SHOWN(f->resource_name_filter));
        matched = false;
    }
}

static int16_t removed_code(const void *resp)
{
    const struct kp_delete_acls_response *r = resp;
    return r->filter_results_n > 0 ? r->filter_results[0].error_code : 0;
}

static int remove_some(struct command *c, unsigned operations)
{
    struct kp_delete_acls_request req;
    struct kp_delete_acls_response resp;
    kp_delete_acls_request_init(&req);
    for (int i = 0; i < c->resources_n; i++) {
        int n;
        struct entry *v = entries_of(c, c->resources[i].type, operations, &n);
        struct slice name = slice_cstr(c->resources[i].name);
        if (n) cluster_pattern_widen(c, &c->resources[i]);
        if (!cli_given(c->o, "force")) {
            printf(n ? "Are you sure you want to remove ACLs: \n "
                     : "Are you sure you want to delete all ACLs for");
            print_entries(v, n);
            printf(n ? " from resource filter " : " resource filter ");
            print_resource(c->resources[i].type, name, c->resources[i].pattern);
        }
        if (confirmed(c)) {
            struct kp_delete_acls_request_filter *grown =
                arena_zalloc(&c->a.c.arena, (size_t)(req.filters_n + n + 1), sizeof *grown);
            if (req.filters_n) memcpy(grown, req.filters, (size_t)req.filters_n * sizeof *grown);
            req.filters = grown;
            for (int k = 0; k < (n ? n : 1); k++)
                req.filters[req.filters_n++] = (struct kp_delete_acls_request_filter){
                    .resource_type_filter = (int8_t)c->resources[i].type,
                    .resource_name_filter = name,
                    .pattern_type_filter = (int8_t)c->resources[i].pattern,
                    .principal_filter = n ? slice_cstr(v[k].principal) : (struct slice){0},
                    .host_filter = n ? slice_cstr(v[k].host) : (struct slice){0},
                    .operation = (int8_t)(n ? v[k].operation : ACL_OPERATION_ANY),
                    .permission_type = (int8_t)(n ? v[k].permission : ACL_PERMISSION_ANY)};
        }
        free(v);
    }

    int rc = 0;
    for (int32_t i = 0; i < req.filters_n && rc == 0; i++) rc = filter_trim(c, &req.filters[i]);
    if (rc == 0 && req.filters_n) rc = admin_decide(&c->a, KP_API_DELETE_ACLS, &req, &resp, removed_code);

    for (int32_t i = 0; rc == 0 && req.filters_n && i < resp.filter_results_n; i++) {
        const struct kp_delete_acls_response_filter_result *r = &resp.filter_results[i];
        if (r->error_code) rc = admin_fail_code(&c->a, r->error_code, r->error_message);
        for (int32_t k = 0; rc == 0 && k < r->matching_acls_n; k++)
            if (r->matching_acls[k].error_code)
                rc =
                    admin_fail_code(&c->a, r->matching_acls[k].error_code, r->matching_acls[k].error_message);
    }
    if (rc == 0) unmatched_warn(&req, &resp);
    if (rc == 0 && req.filters_n) acls_opened_warn(&c->a, &resp);
    return rc;
}

/* ---- list ---- */
typedef struct kp_describe_acls_response_resource listed;

int acls_describe(struct admin *a, int type, const char *name, int pattern, const char *principal,
                  struct kp_describe_acls_response *resp)
{
    struct kp_describe_acls_request req;
    kp_describe_acls_request_init(&req);
    req.resource_type_filter = (int8_t)type;
    req.resource_name_filter = name ? slice_cstr(name) : (struct slice){0};
    req.pattern_type_filter = (int8_t)pattern;
    req.principal_filter = principal ? slice_cstr(principal) : (struct slice){0};
    req.host_filter = (struct slice){0};
    req.operation = ACL_OPERATION_ANY;
    req.permission_type = ACL_PERMISSION_ANY;
    int rc = admin_call(a, KP_API_DESCRIBE_ACLS, -1, &req, resp);
    return rc == 0 && resp->error_code ? admin_fail_code(a, resp->error_code, resp->error_message) : rc;
}
static int cmp_listed(const void *a, const void *b)
{
    const listed *x = a, *y = b;
    int d = x->resource_type - y->resource_type;
    if (!d) d = slice_cmp(x->resource_name, y->resource_name);
    return d ? d : x->pattern_type - y->pattern_type;
}
static int cmp_description(const void *a, const void *b)
{
    const struct kp_describe_acls_response_acl_description *x = a, *y = b;
    int d = slice_cmp(x->principal, y->principal);
    if (!d) d = slice_cmp(x->host, y->host);
    return d ? d : x->operation - y->operation;
}
static int list_for(struct command *c, const char *principal)
{
    struct kp_describe_acls_response resp;
    int n = c->resources_n ? c->resources_n : 1, rc = 0;
    for (int i = 0; i < n && rc == 0; i++) {
        const struct resource *r = c->resources_n ? &c->resources[i] : NULL;
        /* Without a resource every pattern is of interest. */
        rc = acls_describe(&c->a, r ? r->type : ACL_RESOURCE_ANY, r ? r->name : NULL,
                           r ? c->pattern : ACL_PATTERN_ANY, principal, &resp);
        if (rc) break;
        if (resp.resources_n)
            qsort(resp.resources, (size_t)resp.resources_n, sizeof *resp.resources, cmp_listed);
        for (int32_t k = 0; k < resp.resources_n; k++) {
            listed *l = &resp.resources[k];
            if (l->acls_n) qsort(l->acls, (size_t)l->acls_n, sizeof *l->acls, cmp_description);
            for (int32_t e = 0; c->json && e < l->acls_n; e++)
                report_add(c->json, "{s:s?, s:o, s:s?, s:o, s:o, s:s?, s:s?}", "resource_type",
                           acl_resource_name(l->resource_type), "resource_name",
                           report_text(l->resource_name), "pattern_type", acl_pattern_name(l->pattern_type),
                           "principal", report_text(l->acls[e].principal), "host",
                           report_text(l->acls[e].host), "operation",
                           acl_operation_name(l->acls[e].operation), "permission",
                           acl_permission_name(l->acls[e].permission_type));
            if (c->json) continue;
            printf("Current ACLs for resource ");
            print_resource(l->resource_type, l->resource_name, l->pattern_type);
            printf(":\n");
            for (int32_t e = 0; e < l->acls_n; e++)
                print_entry(l->acls[e].principal, l->acls[e].host, l->acls[e].operation,
                            l->acls[e].permission_type);
            printf("\n");
        }
    }
    return rc;
}
static int list(struct command *c)
{
    const struct cli_option *p = option(c, "principal");
    int rc = p->n ? 0 : list_for(c, NULL);
    for (int i = 0; i < p->n && rc == 0; i++) {
        if (!c->json) printf("ACLs for principal `%s`\n", p->values[i]);
        rc = list_for(c, p->values[i]);
    }
    return rc;
}

/* ---- options ---- */
static void check_options(struct command *c)
{
    const struct cli_option *o = c->o;
    bool adds = cli_given(o, "add");
    bool topic = cli_given(o, "topic"), group = cli_given(o, "group");
    if (cli_given(o, "producer") && !topic) tool_usage_error("With --producer you must specify a --topic");
    if (cli_given(o, "consumer") &&
        (!topic || !group ||
         (!cli_given(o, "producer") && (cli_given(o, "cluster") || cli_given(o, "transactional-id")))))
        tool_usage_error("With --consumer you must specify a --topic and a --group and no --cluster or "
                         "--transactional-id option should be specified.");
    if (adds && !has_principal(c))
        tool_usage_error(
            "You must specify one of: --allow-principal, --deny-principal when trying to add ACLs.");
    if (cli_given(o, "principal") && !cli_given(o, "list")) {
        const char *allowed = cli_value(o, "allow-principal");
        if (option(c, "principal")->n > 1 || !allowed || strcmp(allowed, cli_value(o, "principal")) != 0)
            tool_usage_error("The --principal option is only available if --list is set");
    }
    static const char *const selectors[] = {"operation", "producer", "consumer"};
    for (size_t i = 0; i < NELEMS(selectors); i++)
        if (cli_given(o, "remove") && cli_given(o, selectors[i]) && !has_principal(c))
            tool_usage_error("--remove would delete every ACL of the resource, not only those for --%s: "
                             "add --allow-principal or --deny-principal, or omit --%s",
                             selectors[i], selectors[i]);
    if (!c->resources_n && !cli_given(o, "list"))
        tool_usage_error(
            "You must provide at least one resource: --topic <topic> or --cluster or --group <group> or "
            "--delegation-token <Delegation Token ID>");
    for (int i = 0; !cli_given(o, "list") && i < c->resources_n; i++)
        if (!*c->resources[i].name) tool_usage_error("The name of a resource must not be empty.");
    if (adds && c->pattern != ACL_LITERAL && c->pattern != ACL_PREFIXED)
        tool_usage_error("A '--resource-pattern-type' value of '%s' is not valid when adding acls.",
                         acl_pattern_name(c->pattern));
}
static unsigned read_operations(const struct command *c)
{
    const struct cli_option *o = option(c, "operation");
    unsigned v = o->n ? 0 : ACL_BIT(ALL);
    for (int i = 0; i < o->n; i++) {
        int op = acl_number_of(o->values[i], acl_operation_name, ACL_OPERATIONS_END);
        if (op < ACL_ALL) tool_usage_error("%s is not an operation; see moldau acls --help", o->values[i]);
        v |= 1u << op;
    }
    return v;
}

/* Many scripts put a name after --cluster, and Kafka's tool ignores it. */
static void cluster_name_drop(int argc, char **argv)
{
    static char flag[] = "--cluster";
    for (int i = argc - 1; i >= 0; i--) {
        bool joined = strncmp(argv[i], "--cluster=", sizeof flag) == 0;
        if (!joined && !(i && strcmp(argv[i - 1], flag) == 0 && argv[i][0] != '-')) continue;
        const char *name = argv[i] + (joined ? sizeof flag : 0);
        if (!*name || strcasecmp(name, "false") == 0) continue; /* the parser refuses it */
        if (strcmp(name, ACL_CLUSTER_NAME) != 0)
            fprintf(stderr, "WARNING: Ignoring the name after --cluster, which always means this cluster.\n");
        argv[i] = flag;
    }
}

int acls_main(int argc, char **argv)
{
    struct cli_option o[] = {
        USAGE_VALUE("bootstrap-server", "host:port of a broker"),
        USAGE_VALUE("bootstrap-controller", "host:port of a controller", .excludes = "bootstrap-server"),
        USAGE_VALUE("command-config", "a properties file for the client"),
        USAGE_ACTION("add", "add ACLs",
                     .refusal = "Command must include exactly one action: --list, --add, --remove. "),
        USAGE_ACTION("remove", "remove ACLs"),
        USAGE_ACTION("list", "list all ACLs, or those of a resource",
                     .excludes = "producer consumer allow-host allow-principal deny-host deny-principal"),
        USAGE_VALUE("topic", "a topic; * for all", .repeat = CLI_EACH),
        USAGE_VALUE("group", "a consumer group; * for all", .repeat = CLI_EACH),
        USAGE_FLAG("cluster", "the cluster"),
        USAGE_VALUE("transactional-id", "a transactional id; * for all", .repeat = CLI_EACH),
        USAGE_VALUE("delegation-token", "a delegation token; * for all", .repeat = CLI_EACH),
        USAGE_VALUE("user-principal", "a user, as the resource for token operations", .repeat = CLI_EACH),
        USAGE_VALUE("resource-pattern-type",
                    "literal (default) or prefixed; --list and --remove also accept any and match",
                    .repeat = CLI_EACH),
        USAGE_VALUE(
            "operation",
            "Read, Write, Create, Delete, Alter, Describe, ClusterAction, DescribeConfigs, AlterConfigs, "
            "IdempotentWrite, CreateTokens, DescribeTokens, TwoPhaseCommit; All is the default",
            .repeat = CLI_EACH, .yields_to = "list"),
        USAGE_VALUE("allow-principal", "the principal to allow, such as User:alice; User:* for all",
                    .repeat = CLI_EACH),
        USAGE_VALUE("allow-host", "the client's IP address (default: *)", .repeat = CLI_EACH,
                    .needs = "add list allow-principal deny-principal",
                    .refusal = "--remove would delete every ACL of the resource, not only those of the host: "
                               "add a principal",
                    .applies_to = "allow-principal"),
        USAGE_VALUE("deny-principal", "the principal to deny; overrides any allow", .repeat = CLI_EACH),
        USAGE_VALUE("deny-host", "the client's IP address (default: *)", .repeat = CLI_EACH,
                    .needs = "add list allow-principal deny-principal",
                    .refusal = "--remove would delete every ACL of the resource, not only those of the host: "
                               "add a principal",
                    .applies_to = "deny-principal"),
        USAGE_FLAG("producer", "producer permissions: Write, Describe, Create on the topic",
                   .excludes = "operation deny-principal deny-host"),
        USAGE_FLAG("idempotent", "with --producer: IdempotentWrite on the cluster", .needs = "producer",
                   .refusal = "The --idempotent option is only available if --producer is set"),
        USAGE_FLAG("consumer", "consumer permissions: Read, Describe on the topic, Read on the group",
                   .excludes = "operation deny-principal deny-host"),
        USAGE_VALUE("principal", "list the ACLs of this principal", .repeat = CLI_EACH),
        USAGE_FLAG("force", "do not ask before ACLs are removed"),
        REPORT_OPTION,
        {0},
    };
    struct command c = {.o = o, .pattern = ACL_LITERAL};
    cluster_name_drop(argc, argv);
    cli_parse(argc, argv, "moldau acls: list and change access control lists", o, NULL, NULL);
    const char *bootstrap = cli_value(o, "bootstrap-server"),
               *pattern = cli_value(o, "resource-pattern-type");
    if (!bootstrap && !cli_given(o, "bootstrap-controller"))
        tool_usage_error("One of --bootstrap-server or --bootstrap-controller must be specified");
    if (pattern) c.pattern = acl_number_of(pattern, acl_pattern_name, ACL_PATTERNS_END);
    if (!c.pattern) tool_usage_error("Cannot parse argument '%s' of option resource-pattern-type", pattern);
    const struct cli_option *types = option(&c, "resource-pattern-type");
    for (int i = 0; i < types->n; i++)
        if (acl_number_of(types->values[i], acl_pattern_name, ACL_PATTERNS_END) != c.pattern)
            tool_usage_error("Found multiple arguments for option %s, but it takes only one", types->name);
    names_trim(&c);
    read_resources(&c);
    if (cli_given(o, "producer") && cli_given(o, "idempotent") && !cli_given(o, "cluster")) {
        c.resources = xrealloc(c.resources, (size_t)(c.resources_n + 1) * sizeof *c.resources);
        c.resources[c.resources_n++] = (struct resource){ACL_CLUSTER, c.pattern, ACL_CLUSTER_NAME};
    }
    check_options(&c);
    if (!c.resources_n) cli_ignore(o, "resource-pattern-type", "without a resource");
    resources_narrow(&c);
    unsigned operations = read_operations(&c);
    if (!cli_given(o, "list") && !has_role(&c)) check_operations(&c, operations);
    c.json = report_begin(cli_value(o, "output"), cli_given(o, "list"));
    int rc = admin_open(&c.a, o, bootstrap, NULL);
    if (rc == 0) rc = check_principals(&c);
    if (rc == 0)
        rc = cli_given(o, "add")      ? add(&c, operations)
             : cli_given(o, "remove") ? remove_some(&c, operations)
                                      : list(&c);
    if (rc)
        fprintf(c.json ? stderr : stdout, "Error while executing ACL command: %s\n", strbuf_cstr(&c.a.why));
    report_end(c.json, "acls", rc);
    admin_close(&c.a);
    free(c.resources);
    arena_fini(&c.arena);
    return rc ? 1 : 0;
}
