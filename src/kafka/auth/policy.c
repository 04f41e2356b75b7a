#include "auth/policy.h"
#include "base/text.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <time.h>

#define SERVICE "kafka-cluster:"
#define STATEMENTS_MAX 1000
#define STRINGS_MAX 10000

const char *policy_action(enum acl_resource type, enum acl_operation operation)
{
#define X(resource, op, name)                                                                                \
    if (type == ACL_##resource && operation == ACL_##op) return name;
    POLICY_ACTIONS(X)
#undef X
    return NULL;
}

struct strings {
    char **v;
    int n;
};
enum how { STRING, STRING_CASELESS, LIKE, ADDRESS, BOOLEAN, DATE };
struct condition {
    enum how how;
    int order; /* of DATE: -1 before, 0 the same, 1 after */
    bool not, or_same, if_exists;
    char *key;
    struct strings values;
};
struct statement {
    bool allows, not_action, not_resource;
    struct strings actions, resources;
    struct condition *conditions;
    int conditions_n;
};
struct policy {
    struct statement *v;
    int n;
};

static void strings_free(struct strings *s)
{
    for (int i = 0; i < s->n; i++) free(s->v[i]);
    free(s->v);
}
void policy_free(struct policy *p)
{
    for (int i = 0; p && i < p->n; i++) {
        struct statement *s = &p->v[i];
        strings_free(&s->actions);
        strings_free(&s->resources);
        for (int k = 0; k < s->conditions_n; k++) {
            free(s->conditions[k].key);
            strings_free(&s->conditions[k].values);
        }
        free(s->conditions);
    }
    if (p) free(p->v);
    free(p);
}

/* ---- reading ---- */
struct reading {
    const struct jansson *j;
    struct slice text;
    struct strbuf *why;
};
/* jansson does not tell where a value stands, so it is looked for. */
static int line_of(const struct reading *r, const char *value)
{
    size_t n = strlen(value);
    int line = 1;
    for (size_t i = 0; i + n <= r->text.n; i++) {
        if (memcmp(r->text.p + i, value, n) == 0) return line;
        line += r->text.p[i] == '\n';
    }
    return 1;
}
static int refuse(const struct reading *r, const char *value, const char *fmt, ...) PRINTF_LIKE(3, 4);
static int refuse(const struct reading *r, const char *value, const char *fmt, ...)
{
    va_list ap;
    strbuf_printf(r->why, "line %d: ", line_of(r, value));
    va_start(ap, fmt);
    strbuf_vprintf(r->why, fmt, ap);
    va_end(ap);
    return ERR_INVALID_CONFIG;
}

/* A text, or several. */
static int read_strings(const struct reading *r, const char *name, const json_t *v, struct strings *out)
{
    size_t n = json_is_array(v) ? r->j->array_size(v) : 1;
    if (n > STRINGS_MAX) return refuse(r, name, "%s has more than %d entries", name, STRINGS_MAX);
    out->v = xcalloc(n, sizeof *out->v);
    for (size_t i = 0; i < n; i++) {
        const json_t *e = json_is_array(v) ? r->j->array_get(v, i) : v;
        if (json_is_true(e) || json_is_false(e))
            out->v[out->n++] = xstrdup(json_is_true(e) ? "true" : "false");
        else if (json_is_string(e)) out->v[out->n++] = xstrdup(r->j->string_value(e));
        else return refuse(r, name, "%s must be a string, or a list of strings", name);
    }
    return n ? 0 : refuse(r, name, "%s is empty", name);
}

static bool is_wild(const char *s, size_t n)
{
    return memchr(s, '*', n) || memchr(s, '?', n);
}
/* arn:aws:kafka:REGION:ACCOUNT:TYPE/…; what is still to be filled in would fit no resource, and nobody would
 * know why. */
static int check_arn(const struct reading *r, const char *arn)
{
    static const char *const parts[] = {"arn", "partition", "service", "region", "account"};
    const char *at = arn;
    if (strcmp(arn, "*") == 0) return 0;
    if (strstr(arn, "${"))
        return refuse(r, arn, "%s: policy variables are not supported; use a literal value", arn);
    for (size_t i = 0; i < NELEMS(parts); i++) {
        size_t n = strcspn(at, ":");
        bool wild = is_wild(at, n), digits = n == 12, last = at[n] == 0;
        if (wild && last) return 0;
        if (last || (i == 0 && (n != 3 || memcmp(at, "arn", 3) != 0)))
            return refuse(r, arn, "%s is not an ARN: arn:aws:kafka:REGION:ACCOUNT:topic/CLUSTER/UUID/TOPIC",
                          arn);
        for (size_t k = 0; k < n; k++) digits &= at[k] >= '0' && at[k] <= '9';
        if (i == 3 && !wild && !memchr(at, '-', n))
            return refuse(r, arn, "`%.*s` is not a region, such as ap-northeast-1", (int)n, at);
        if (i == 4 && !wild && !digits)
            return refuse(r, arn, "`%.*s` is not a 12-digit account id", (int)n, at);
        at += n + 1;
    }
    return 0;
}

static const struct {
    const char *name;
    enum how how;
    int order;
    bool not, or_same;
} operators[] = {
    {"StringEquals", STRING, 0, false, false},
    {"StringNotEquals", STRING, 0, true, false},
    {"StringEqualsIgnoreCase", STRING_CASELESS, 0, false, false},
    {"StringNotEqualsIgnoreCase", STRING_CASELESS, 0, true, false},
    {"StringLike", LIKE, 0, false, false},
    {"StringNotLike", LIKE, 0, true, false},
    {"ArnEquals", LIKE, 0, false, false},
    {"ArnLike", LIKE, 0, false, false},
    {"ArnNotEquals", LIKE, 0, true, false},
    {"ArnNotLike", LIKE, 0, true, false},
    {"IpAddress", ADDRESS, 0, false, false},
    {"NotIpAddress", ADDRESS, 0, true, false},
    {"Bool", BOOLEAN, 0, false, false},
    {"DateEquals", DATE, 0, false, false},
    {"DateNotEquals", DATE, 0, true, false},
    {"DateLessThan", DATE, -1, false, false},
    {"DateLessThanEquals", DATE, -1, false, true},
    {"DateGreaterThan", DATE, 1, false, false},
    {"DateGreaterThanEquals", DATE, 1, false, true},
};
static int64_t date_ms(const char *s)
{
    struct tm t = {0};
    const char *end = strptime(s, "%Y-%m-%dT%H:%M:%SZ", &t);
    if (!end) end = strptime(s, "%Y-%m-%d", &t);
    return end && !*end ? (int64_t)timegm(&t) * 1000 : -1;
}
/* 10.0.0.0/8; of version 6 only an address by itself, as Java writes it. */
static bool read_network(const char *s, uint32_t *address, int *bits)
{
    unsigned a, b, c, d;
    int n = 0, m = 0;
    *bits = 32;
    if (sscanf(s, "%3u.%3u.%3u.%3u%n", &a, &b, &c, &d, &n) != 4 || a > 255 || b > 255 || c > 255 || d > 255)
        return false;
    *address = a << 24 | b << 16 | c << 8 | d;
    if (!s[n]) return true;
    return sscanf(s + n, "/%2d%n", bits, &m) == 1 && !s[n + m] && *bits >= 0 && *bits <= 32;
}
static int read_condition(const struct reading *r, const char *operator, const char * key,
                          const json_t *values, struct statement *s)
{
    size_t n = strlen(operator), tail = strlen("IfExists");
    bool if_exists = n > tail && strcmp(operator+ n - tail, "IfExists") == 0;
    if (if_exists) n -= tail;
    size_t i = 0;
    while (i < NELEMS(operators) &&
           (strlen(operators[i].name) != n || strncmp(operators[i].name, operator, n) != 0))
        i++;
    if (i == NELEMS(operators))
        return refuse(r, operator, "the condition operator %s is not supported", operator);
    s->conditions = xrealloc(s->conditions, (size_t)(s->conditions_n + 1) * sizeof *s->conditions);
    struct condition *c = &s->conditions[s->conditions_n++];
    *c = (struct condition){.how = operators[i].how,
                            .order = operators[i].order,
                            .not = operators[i].not,
                            .or_same = operators[i].or_same,
                            .if_exists = if_exists,
                            .key = xstrdup(key)};
    int rc = read_strings(r, key, values, &c->values);
    for (int k = 0; rc == 0 && k < c->values.n; k++) {
        uint32_t address;
        int bits;
        const char *v = c->values.v[k];
        if (strstr(v, "${"))
            rc = refuse(r, v, "%s: policy variables are not supported; use a literal value", v);
        else if (c->how == ADDRESS && !read_network(v, &address, &bits) && !strchr(v, ':'))
            rc = refuse(r, v, "%s is not an address or network, such as 10.1.0.0/16", v);
        else if (c->how == DATE && date_ms(v) < 0)
            rc = refuse(r, v, "%s is not a date, such as 2026-01-31T12:00:00Z", v);
    }
    return rc;
}
static int read_conditions(const struct reading *r, json_t *v, struct statement *s)
{
    const struct jansson *j = r->j;
    int rc = json_is_object(v) ? 0 : refuse(r, "Condition", "Condition must be an object");
    for (void *o = rc ? NULL : j->object_iter(v); o && rc == 0; o = j->object_iter_next(v, o)) {
        json_t *keys = j->object_iter_value(o);
        if (!json_is_object(keys))
            return refuse(r, j->object_iter_key(o), "%s must be an object", j->object_iter_key(o));
        for (void *k = j->object_iter(keys); k && rc == 0; k = j->object_iter_next(keys, k))
            rc = read_condition(r, j->object_iter_key(o), j->object_iter_key(k), j->object_iter_value(k), s);
    }
    return rc;
}

static int read_statement(const struct reading *r, json_t *v, struct statement *s)
{
    const struct jansson *j = r->j;
    const char *effect = NULL;
    int rc = json_is_object(v) ? 0 : refuse(r, "Statement", "a statement must be an object");
    for (void *o = rc ? NULL : j->object_iter(v); o && rc == 0; o = j->object_iter_next(v, o)) {
        const char *name = j->object_iter_key(o);
        json_t *value = j->object_iter_value(o);
        if (strcmp(name, "Effect") == 0 && json_is_string(value)) effect = j->string_value(value);
        else if (strcmp(name, "Action") == 0 || strcmp(name, "NotAction") == 0) {
            if (s->actions.n) return refuse(r, name, "a statement may have Action or NotAction, not both");
            s->not_action = *name == 'N';
            rc = read_strings(r, name, value, &s->actions);
        } else if (strcmp(name, "Resource") == 0 || strcmp(name, "NotResource") == 0) {
            if (s->resources.n)
                return refuse(r, name, "a statement may have Resource or NotResource, not both");
            s->not_resource = *name == 'N';
            rc = read_strings(r, name, value, &s->resources);
        } else if (strcmp(name, "Condition") == 0) rc = read_conditions(r, value, s);
        else if (strcmp(name, "Sid") != 0)
            rc = refuse(r, name, "%s is not a supported statement element", name);
    }
    if (rc) return rc;
    if (!effect || (strcmp(effect, "Allow") != 0 && strcmp(effect, "Deny") != 0))
        return refuse(r, effect ? effect : "Statement", "the Effect of a statement must be Allow or Deny");
    s->allows = *effect == 'A';
    if (!s->actions.n) return refuse(r, "Statement", "a statement has no Action");
    if (!s->resources.n) return refuse(r, "Statement", "a statement has no Resource");
    for (int i = 0; rc == 0 && i < s->resources.n; i++) rc = check_arn(r, s->resources.v[i]);
    return rc;
}

int policy_read(const struct jansson *j, struct slice text, struct policy **out, struct strbuf *why)
{
    const struct reading r = {j, text, why};
    struct policy *p = xcalloc(1, sizeof *p);
    text = text_skip_mark(text);
    json_t *root = jansson_read(j, text, why), *v = NULL;
    int rc = root ? 0 : ERR_INVALID_CONFIG;
    if (rc == 0 && (!json_is_object(root) || !(v = j->object_get(root, "Statement"))))
        rc = refuse(&r, "", "a policy must be an object with a Statement");
    size_t n = json_is_array(v) ? j->array_size(v) : v ? 1 : 0;
    if (rc == 0 && n > STATEMENTS_MAX) rc = refuse(&r, "", "it has more than %d statements", STATEMENTS_MAX);
    if (rc == 0) p->v = xcalloc(n, sizeof *p->v);
    for (size_t i = 0; i < n && rc == 0; i++)
        rc = read_statement(&r, json_is_array(v) ? j->array_get(v, i) : v, &p->v[p->n++]);
    jansson_free(j, root);
    if (rc == 0) *out = p;
    else policy_free(p);
    return rc;
}

/* ---- deciding ---- */
/* * is any text and ? one character. */
static bool glob(const char *p, size_t pn, const char *s, size_t sn, bool caseless)
{
    size_t pi = 0, si = 0, star = SIZE_MAX, from = 0;
    while (si < sn) {
        bool same = pi < pn && (p[pi] == '?' || p[pi] == s[si] ||
                                (caseless && (p[pi] | 0x20) == (s[si] | 0x20) && (p[pi] | 0x20) >= 'a' &&
                                 (p[pi] | 0x20) <= 'z'));
        if (pi < pn && p[pi] == '*') star = pi++, from = si;
        else if (same) pi++, si++;
        else if (star != SIZE_MAX) pi = star + 1, si = ++from;
        else return false;
    }
    while (pi < pn && p[pi] == '*') pi++;
    return pi == pn;
}

static const char *const kinds[ACL_RESOURCES_END] = {[ACL_CLUSTER] = "cluster",
                                                     [ACL_TOPIC] = "topic",
                                                     [ACL_GROUP] = "group",
                                                     [ACL_TRANSACTIONAL_ID] = "transactional-id"};

/* The ARN of what is asked about. Where the cluster's own is not known, region, account, name and id are
 * those of the pattern. */
static void write_arn(const struct policy_ask *q, const char *pattern, struct strbuf *out)
{
    const char *from = q->cluster ? q->cluster : pattern;
    size_t head = 0;
    strbuf_reset(out);
    for (int i = 0; i < 5 && from[head]; i++)
        head += strcspn(from + head, ":") + (from[head + strcspn(from + head, ":")] == ':');
    const char *rest = from + head, *name = strchr(rest, '/');
    size_t n = 0;
    if (name) {
        n = 1 + strcspn(name + 1, "/");                          /* /NAME */
        if (name[n] == '/') n += 1 + strcspn(name + n + 1, "/"); /* /UUID */
    }
    strbuf_add(out, from, head);
    strbuf_add_cstr(out, kinds[q->type]);
    if (name) strbuf_add(out, name, n);
    if (q->type == ACL_CLUSTER) return;
    strbuf_add_char(out, '/');
    strbuf_add_slice(out, q->name);
}
static bool resource_fits(const struct statement *s, const struct policy_ask *q)
{
    struct strbuf arn;
    bool fits = false;
    strbuf_init(&arn);
    for (int i = 0; i < s->resources.n && !fits; i++) {
        const char *p = s->resources.v[i];
        if (strcmp(p, "*") == 0) fits = true;
        else {
            write_arn(q, p, &arn);
            fits = glob(p, strlen(p), strbuf_cstr(&arn), arn.n, false);
        }
    }
    strbuf_fini(&arn);
    return fits != s->not_resource;
}
static bool action_fits(const struct statement *s, const char *action)
{
    char whole[80];
    int n = snprintf(whole, sizeof whole, SERVICE "%s", action);
    bool fits = false;
    ASSERT(n > 0 && (size_t)n < sizeof whole);
    for (int i = 0; i < s->actions.n && !fits; i++)
        fits = glob(s->actions.v[i], strlen(s->actions.v[i]), whole, (size_t)n, true);
    return fits != s->not_action;
}

/* False: nobody knows such a thing of a request here. */
static bool value_of(const struct policy_ask *q, const char *key, char out[512])
{
    if (strcasecmp(key, "aws:SourceIp") == 0)
        snprintf(out, 512, "%.*s", (int)q->host.n, (const char *)q->host.p);
    else if (strcasecmp(key, "aws:PrincipalArn") == 0) snprintf(out, 512, "%s", q->principal);
    else if (strcasecmp(key, "aws:username") == 0) {
        const char *user = strstr(q->principal, ":user/");
        if (!user) return false;
        snprintf(out, 512, "%s", strrchr(user, '/') + 1);
    } else if (strcasecmp(key, "aws:SecureTransport") == 0)
        snprintf(out, 512, "%s", q->encrypted ? "true" : "false");
    else if (strcasecmp(key, "aws:CurrentTime") == 0) snprintf(out, 512, "%lld", (long long)q->now_ms);
    else return false;
    return true;
}
static bool in_network(const char *network, const char *host)
{
    uint32_t a, b;
    int bits, all;
    if (!read_network(network, &a, &bits) || !read_network(host, &b, &all)) return strcmp(network, host) == 0;
    return bits == 0 || a >> (32 - bits) == b >> (32 - bits);
}
static bool value_fits(const struct condition *c, const char *want, const char *is)
{
    int64_t d;
    switch (c->how) {
    case STRING:
        return strcmp(want, is) == 0;
    case STRING_CASELESS:
    case BOOLEAN:
        return strcasecmp(want, is) == 0;
    case LIKE:
        return glob(want, strlen(want), is, strlen(is), false);
    case ADDRESS:
        return in_network(want, is);
    case DATE:
        d = strtoll(is, NULL, 10) / 1000 - date_ms(want) / 1000;
        return c->order < 0   ? d < 0 || (c->or_same && d == 0)
               : c->order > 0 ? d > 0 || (c->or_same && d == 0)
                              : d == 0;
    }
    return false;
}
static bool conditions_fit(const struct statement *s, const struct policy_ask *q)
{
    char is[512];
    for (int i = 0; i < s->conditions_n; i++) {
        const struct condition *c = &s->conditions[i];
        bool any = false;
        if (!value_of(q, c->key, is)) {
            if (c->if_exists || c->not ) continue;
            return false;
        }
        for (int k = 0; k < c->values.n && !any; k++) any = value_fits(c, c->values.v[k], is);
        if (any == c->not ) return false;
    }
    return true;
}

enum policy_verdict policy_decide(const struct policy *p, const struct policy_ask *q, int *statement)
{
    enum policy_verdict v = POLICY_SILENT;
    for (int i = 0; i < p->n && v != POLICY_DENIES; i++) {
        const struct statement *s = &p->v[i];
        if ((s->allows && v == POLICY_ALLOWS) || !action_fits(s, q->action) || !resource_fits(s, q) ||
            !conditions_fit(s, q))
            continue;
        v = s->allows ? POLICY_ALLOWS : POLICY_DENIES;
        if (statement) *statement = i + 1;
    }
    return v;
}

/* A statement names something of the type, or all of it. */
static bool names_type(const struct statement *s, const struct policy_ask *q, bool all)
{
    if (s->not_resource) return !all;
    for (int i = 0; i < s->resources.n; i++) {
        const char *p = s->resources.v[i], *slash = strchr(p, '/'), *colon;
        if (strcmp(p, "*") == 0) return true;
        for (colon = slash ? slash : p + strlen(p); colon > p && *colon != ':'; colon--) {
        }
        const char *type = colon + (*colon == ':');
        size_t n = slash ? (size_t)(slash - type) : strlen(type), end = strlen(p);
        if (!glob(type, n, kinds[q->type], strlen(kinds[q->type]), false) && !(type[0] == '*' && n == 1))
            continue;
        if (!all || (end > 2 && p[end - 1] == '*' && (p[end - 2] == '/' || p[end - 2] == ':'))) return true;
    }
    return false;
}
enum policy_verdict policy_decide_any(const struct policy *p, const struct policy_ask *q)
{
    enum policy_verdict v = POLICY_SILENT;
    for (int i = 0; i < p->n; i++) {
        const struct statement *s = &p->v[i];
        if (!action_fits(s, q->action) || !names_type(s, q, !s->allows) || !conditions_fit(s, q)) continue;
        if (!s->allows) return POLICY_DENIES;
        v = POLICY_ALLOWS;
    }
    return v;
}

enum policy_verdict policies_decide(struct policy *const *v, int n, const struct policy_ask *q, bool any,
                                    int *file, int *statement)
{
    enum policy_verdict all = POLICY_SILENT;
    *file = -1;
    for (int i = 0; i < n && all != POLICY_DENIES; i++) {
        int at = 0;
        enum policy_verdict one = any ? policy_decide_any(v[i], q) : policy_decide(v[i], q, &at);
        if (one == POLICY_SILENT || one == all) continue;
        all = one;
        *file = i;
        *statement = at;
    }
    return all;
}
