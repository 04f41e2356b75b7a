#include "auth/acl.h"
#include "auth/acl_words.h"
#include "auth/cidr.h"
#include "base/hash.h"
#include "base/ip.h"

#include <stdlib.h>
#include <strings.h>

static const char *const resource_names[] = {
    [ACL_RESOURCE_ANY] = "ANY",
    [ACL_TOPIC] = "TOPIC",
    [ACL_GROUP] = "GROUP",
    [ACL_CLUSTER] = "CLUSTER",
    [ACL_USER] = "USER",
    [ACL_TRANSACTIONAL_ID] = "TRANSACTIONAL_ID",
    [ACL_DELEGATION_TOKEN] = "DELEGATION_TOKEN",
};
static const char *const pattern_names[] = {
    [ACL_PATTERN_ANY] = "ANY", [ACL_MATCH] = "MATCH", [ACL_LITERAL] = "LITERAL", [ACL_PREFIXED] = "PREFIXED"};
static const char *const operation_names[] = {
    [ACL_OPERATION_ANY] = "ANY",
    [ACL_ALL] = "ALL",
    [ACL_READ] = "READ",
    [ACL_WRITE] = "WRITE",
    [ACL_CREATE] = "CREATE",
    [ACL_DELETE] = "DELETE",
    [ACL_ALTER] = "ALTER",
    [ACL_DESCRIBE] = "DESCRIBE",
    [ACL_CLUSTER_ACTION] = "CLUSTER_ACTION",
    [ACL_DESCRIBE_CONFIGS] = "DESCRIBE_CONFIGS",
    [ACL_ALTER_CONFIGS] = "ALTER_CONFIGS",
    [ACL_IDEMPOTENT_WRITE] = "IDEMPOTENT_WRITE",
    [ACL_CREATE_TOKENS] = "CREATE_TOKENS",
    [ACL_DESCRIBE_TOKENS] = "DESCRIBE_TOKENS",
    [ACL_TWO_PHASE_COMMIT] = "TWO_PHASE_COMMIT",
};
static const char *const permission_names[] = {
    [ACL_PERMISSION_ANY] = "ANY", [ACL_DENY] = "DENY", [ACL_ALLOW] = "ALLOW"};
#define NAME_OF(table, i) ((i) > 0 && (size_t)(i) < NELEMS(table) ? (table)[i] : NULL)
const char *acl_resource_name(int i)
{
    return NAME_OF(resource_names, i);
}
const char *acl_pattern_name(int i)
{
    return NAME_OF(pattern_names, i);
}
const char *acl_operation_name(int i)
{
    return NAME_OF(operation_names, i);
}
const char *acl_permission_name(int i)
{
    return NAME_OF(permission_names, i);
}

/* ---- where entries are found ---- */
struct acl_node {
    struct acl_id id;
    struct acl e;
    struct acl_node *next; /* of the same resource and principal */
};
/* A resource pattern with a null principal counts its entries; with a principal it holds them. */
struct acl_key {
    int8_t resource, pattern;
    struct slice name, principal;
};
struct acl_place {
    struct acl_key key;
    uint64_t hash;
    int n;
    struct acl_node *first;
};

static bool eq_id(const void *v, const void *k)
{
    return memcmp(((const struct acl_node *)v)->id.b, k, sizeof(struct acl_id)) == 0;
}
static bool eq_key(const void *v, const void *k)
{
    const struct acl_key *x = &((const struct acl_place *)v)->key, *y = k;
    return x->resource == y->resource && x->pattern == y->pattern && slice_eq(x->name, y->name) &&
           !x->principal.p == !y->principal.p && slice_eq(x->principal, y->principal);
}
static uint64_t hash_key(const struct acls *a, const struct acl_key *k)
{
    uint64_t h = hash_bytes(a->seed + (uint64_t)(k->resource * 8 + k->pattern), k->name.p, k->name.n);
    return k->principal.p ? hash_bytes(h, k->principal.p, k->principal.n) : h;
}
static struct acl_place *find(const struct acls *a, const struct acl_key *k)
{
    return map_get(&a->places, hash_key(a, k), k, eq_key);
}
static struct acl_place *find_or_make(struct acls *a, const struct acl_key *k)
{
    struct acl_place *p = find(a, k);
    if (p) return p;
    p = xcalloc(1, sizeof *p);
    p->key = *k;
    p->key.name = slice_own(k->name);
    p->key.principal = slice_own(k->principal);
    p->hash = hash_key(a, k);
    map_put(&a->places, p->hash, p);
    return p;
}
static void place_free(struct acl_place *p)
{
    slice_drop(&p->key.name);
    slice_drop(&p->key.principal);
    free(p);
}
static void unuse(struct acls *a, struct acl_place *p)
{
    if (--p->n > 0) return;
    map_del(&a->places, p->hash, &p->key, eq_key);
    place_free(p);
}

static void use_length(struct acls *a, int8_t resource, size_t n, int change)
{
    int *count = &a->lengths_n[resource], i = 0;
    struct acl_length **v = &a->lengths[resource];
    while (i < *count && (*v)[i].n != n) i++;
    if (i == *count) {
        *v = xrealloc(*v, (size_t)(*count + 1) * sizeof **v);
        (*v)[(*count)++] = (struct acl_length){n, 0};
    }
    (*v)[i].uses += change;
    if ((*v)[i].uses == 0) (*v)[i] = (*v)[--*count];
}

void acls_init(struct acls *a, uint64_t seed)
{
    *a = (struct acls){.seed = seed};
    map_init(&a->by_id);
    map_init(&a->places);
}
static void node_free(struct acl_node *n)
{
    slice_drop(&n->e.name);
    slice_drop(&n->e.principal);
    slice_drop(&n->e.host);
    free(n);
}
void acls_fini(struct acls *a)
{
    MAP_FOREACH(it, struct acl_node, n, &a->by_id) node_free(n);
    MAP_FOREACH(it2, struct acl_place, p, &a->places) place_free(p);
    map_fini(&a->by_id);
    map_fini(&a->places);
    for (int i = 0; i < ACL_RESOURCES_END; i++) free(a->lengths[i]);
    acls_super_users(a, NULL);
}

void acls_super_users(struct acls *a, const char *text)
{
    for (int i = 0; i < a->super_users_n; i++) free(a->super_users[i]);
    free(a->super_users);
    a->super_users = NULL;
    a->super_users_n = 0;
    for (const char *s = text; s && *s;) {
        size_t n = strcspn(s, ";"), from = 0, to = n;
        while (from < to && s[from] == ' ') from++;
        while (to > from && s[to - 1] == ' ') to--;
        if (to > from) {
            a->super_users = xrealloc(a->super_users, (size_t)(a->super_users_n + 1) * sizeof(char *));
            a->super_users[a->super_users_n++] = xstrndup(s + from, to - from);
        }
        s += n + (s[n] == ';');
    }
}

void acls_put(struct acls *a, const struct acl_id *id, const struct acl *e)
{
    acls_drop(a, id);
    if (e->resource <= 0 || e->resource >= ACL_RESOURCES_END) return; /* nobody asks about it */
    struct acl_node *n = xcalloc(1, sizeof *n);
    n->id = *id;
    n->e = *e;
    n->e.name = slice_own(e->name);
    n->e.principal = slice_own(e->principal);
    n->e.host = slice_own(e->host);
    map_put(&a->by_id, hash_bytes(a->seed, id->b, sizeof id->b), n);
    struct acl_key k = {e->resource, e->pattern, n->e.name, {0}};
    find_or_make(a, &k)->n++;
    k.principal = n->e.principal;
    struct acl_place *p = find_or_make(a, &k);
    p->n++;
    n->next = p->first;
    p->first = n;
    if (e->pattern == ACL_PREFIXED) use_length(a, e->resource, e->name.n, 1);
}
void acls_drop(struct acls *a, const struct acl_id *id)
{
    struct acl_node *n = map_del(&a->by_id, hash_bytes(a->seed, id->b, sizeof id->b), id->b, eq_id);
    if (!n) return;
    struct acl_key k = {n->e.resource, n->e.pattern, n->e.name, {0}};
    unuse(a, find(a, &k));
    k.principal = n->e.principal;
    struct acl_place *p = find(a, &k);
    struct acl_node **at = &p->first;
    while (*at != n) at = &(*at)->next;
    *at = n->next;
    unuse(a, p);
    if (n->e.pattern == ACL_PREFIXED) use_length(a, n->e.resource, n->e.name.n, -1);
    node_free(n);
}

/* ---- decisions ---- */
bool acls_is_super(const struct acls *a, struct slice principal)
{
    for (int i = 0; i < a->super_users_n; i++)
        if (slice_eq_cstr(principal, a->super_users[i])) return true;
    return false;
}
/* Who may do more may look: an ALLOW of these is one of DESCRIBE, too. A DENY is only what it says. */
static bool covers(const struct acl *e, enum acl_operation asked)
{
    if (e->operation == ACL_ALL || e->operation == (int8_t)asked) return true;
    if (e->permission != ACL_ALLOW) return false;
    if (asked == ACL_DESCRIBE)
        return e->operation == ACL_READ || e->operation == ACL_WRITE || e->operation == ACL_DELETE ||
               e->operation == ACL_ALTER;
    return asked == ACL_DESCRIBE_CONFIGS && e->operation == ACL_ALTER_CONFIGS;
}
static bool host_fits(const struct acl *e, struct slice host)
{
    return slice_eq_cstr(e->host, "*") || slice_eq(e->host, host) || cidr_contains(e->host, host);
}

struct search {
    const struct acls *a;
    const struct acl_ask *q;
    const struct acl *deny, *allow;
    bool listed; /* something is said of the resource */
};
/* The entries of one principal about one pattern. */
static void look_at(struct search *s, struct acl_key *k, struct slice principal)
{
    k->principal = principal;
    const struct acl_place *p = find(s->a, k);
    for (const struct acl_node *n = p ? p->first : NULL; n; n = n->next) {
        if (!host_fits(&n->e, s->q->host) || !covers(&n->e, s->q->operation)) continue;
        if (n->e.permission == ACL_DENY) s->deny = &n->e;
        else if (n->e.permission == ACL_ALLOW) s->allow = &n->e;
    }
}
static void look_up(struct search *s, enum acl_pattern pattern, struct slice name)
{
    struct acl_key k = {(int8_t)s->q->resource, (int8_t)pattern, name, {0}};
    if (s->deny || !find(s->a, &k)) return;
    s->listed = true;
    look_at(s, &k, s->q->principal);
    if (!s->deny && s->q->also.p) look_at(s, &k, s->q->also);
    if (!s->deny) look_at(s, &k, slice_cstr("User:*"));
}
static void look_up_prefixes(struct search *s)
{
    for (int i = 0; i < s->a->lengths_n[s->q->resource]; i++) {
        size_t n = s->a->lengths[s->q->resource][i].n;
        if (n <= s->q->name.n) look_up(s, ACL_PREFIXED, slice_of(s->q->name.p, n));
    }
}

struct acl_answer acls_decide(const struct acls *a, const struct acl_ask *q)
{
    struct search s = {.a = a, .q = q};
    if (acls_is_super(a, q->principal) || (q->also.p && acls_is_super(a, q->also)))
        return (struct acl_answer){true, ACL_BY_SUPER_USER, NULL};
    look_up(&s, ACL_LITERAL, q->name);
    if (!slice_eq_cstr(q->name, "*")) look_up(&s, ACL_LITERAL, slice_cstr("*"));
    look_up_prefixes(&s);
    if (s.deny) return (struct acl_answer){false, ACL_BY_ENTRY, s.deny};
    if (s.allow) return (struct acl_answer){true, ACL_BY_ENTRY, s.allow};
    if (s.listed) return (struct acl_answer){false, ACL_BY_NO_MATCH, NULL};
    return (struct acl_answer){a->allow_unlisted, ACL_BY_DEFAULT, NULL};
}

/* KIP-679: an entry that allows, and no DENY that covers all it names. */
static bool leaves_room(const struct acls *a, const struct acl_ask *q, const struct acl *allow)
{
    struct acl_ask about = *q;
    struct search s = {.a = a, .q = &about};
    about.name = allow->name;
    look_up(&s, ACL_LITERAL, slice_cstr("*"));
    if (allow->pattern == ACL_LITERAL && slice_eq_cstr(allow->name, "*")) return !s.deny;
    if (allow->pattern == ACL_LITERAL) look_up(&s, ACL_LITERAL, allow->name);
    look_up_prefixes(&s);
    return !s.deny;
}
bool acls_decide_any(const struct acls *a, const struct acl_ask *q)
{
    struct acl_ask example = *q;
    example.name = slice_cstr("hardcode"); /* Kafka's example: a super user, or a rule for all */
    if (acls_decide(a, &example).allowed) return true;
    MAP_FOREACH(it, struct acl_node, n, &a->by_id)
    {
        const struct acl *e = &n->e;
        bool mine = slice_eq(e->principal, q->principal) || slice_eq_cstr(e->principal, "User:*") ||
                    (q->also.p && slice_eq(e->principal, q->also));
        if (mine && e->resource == (int8_t)q->resource && e->permission == ACL_ALLOW &&
            host_fits(e, q->host) && (e->operation == (int8_t)q->operation || e->operation == ACL_ALL) &&
            leaves_room(a, q, e))
            return true;
    }
    return false;
}

/* ---- lists ---- */
static bool name_fits(const struct acl *f, const struct acl *e)
{
    if (f->pattern == ACL_LITERAL || f->pattern == ACL_PREFIXED || f->pattern == ACL_PATTERN_ANY)
        return (f->pattern == ACL_PATTERN_ANY || f->pattern == e->pattern) &&
               (!f->name.p || slice_eq(f->name, e->name));
    if (!f->name.p) return true; /* MATCH */
    if (e->pattern == ACL_PREFIXED)
        return f->name.n >= e->name.n && slice_eq(slice_of(f->name.p, e->name.n), e->name);
    return slice_eq(f->name, e->name) || slice_eq_cstr(e->name, "*");
}
bool acl_fits(const struct acl *f, const struct acl *e)
{
    return (f->resource == ACL_RESOURCE_ANY || f->resource == e->resource) && name_fits(f, e) &&
           (!f->principal.p || slice_eq(f->principal, e->principal)) &&
           (!f->host.p || slice_eq(f->host, e->host)) &&
           (f->operation == ACL_OPERATION_ANY || f->operation == e->operation) &&
           (f->permission == ACL_PERMISSION_ANY || f->permission == e->permission);
}
void acls_each(const struct acls *a, const struct acl *f, acl_cb *cb, void *arg)
{
    if (f->resource != ACL_RESOURCE_ANY && f->name.p && f->principal.p &&
        (f->pattern == ACL_LITERAL || f->pattern == ACL_PREFIXED)) {
        const struct acl_key k = {f->resource, f->pattern, f->name, f->principal};
        const struct acl_place *p = find(a, &k);
        for (const struct acl_node *n = p ? p->first : NULL; n; n = n->next)
            if (acl_fits(f, &n->e) && !cb(arg, &n->id, &n->e)) return;
        return;
    }
    MAP_FOREACH(it, struct acl_node, n, &a->by_id)
    if (acl_fits(f, &n->e) && !cb(arg, &n->id, &n->e)) return;
}

void acl_answer_say(const struct acl_answer *v, struct strbuf *out)
{
    const struct acl *e = v->entry;
    switch (v->why) {
    case ACL_BY_SUPER_USER:
        strbuf_add_cstr(out, "it is listed in super.users");
        return;
    case ACL_BY_NO_MATCH:
        strbuf_add_cstr(out, "the resource has ACLs, but none allows this");
        return;
    case ACL_BY_DEFAULT:
        strbuf_printf(out, "the resource has no ACLs, and allow.everyone.if.no.acl.found=%s",
                      v->allowed ? "true" : "false");
        return;
    case ACL_BY_ENTRY:
        break;
    }
    strbuf_printf(out, "%s %s on %s:%s:", acl_permission_name(e->permission),
                  acl_operation_name(e->operation), acl_resource_name(e->resource),
                  acl_pattern_name(e->pattern));
    strbuf_add_slice(out, e->name);
    strbuf_add_cstr(out, " for ");
    strbuf_add_slice(out, e->principal);
    strbuf_add_cstr(out, " from host ");
    strbuf_add_slice(out, e->host);
}

static bool has_only(struct slice text, const char *characters)
{
    for (size_t i = 0; i < text.n; i++)
        if (!strchr(characters, text.p[i])) return false;
    return true;
}

const char *acl_flaw(const struct acl *e)
{
    const char *principal = (const char *)e->principal.p;
    size_t n = e->principal.n;
    struct ip ip;
    bool is_wildcard = e->pattern == ACL_LITERAL && slice_eq_cstr(e->name, "*");
    if (n >= 5 && strncasecmp(principal, "User:", 5) == 0) {
        if (memcmp(principal, "User:", 5) != 0) return "a principal's type is written User, in this case";
        if (n == 5 || principal[5] == ' ') return "a principal's name follows User: without a space";
    }
    if (!is_wildcard && e->name.n && e->name.p[e->name.n - 1] == '*')
        return "* stands for all only as the whole name; for names that begin alike, use a prefix without it";
    if (!is_wildcard && e->resource == ACL_TOPIC &&
        !has_only(e->name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"))
        return "an ACL names one topic, and a topic's name has only letters, digits, '.', '_' and '-'";
    if (e->operation >= ACL_ALL && !(acl_operations_of(e->resource) & 1u << e->operation))
        return "this type of resource has no such operation";
    if (e->host.n && !slice_eq_cstr(e->host, "*") && !ip_parse(e->host, &ip) && !cidr_valid(e->host))
        return "the host must be an IP address or a range such as 10.0.0.0/8, without a name or a port";
    return NULL;
}
