/* Decides a request by its action and its resource, which is TYPE/CLUSTER/UUID/NAME in an ARN.
 *
 * A cluster without a configured ARN answers to any region, account, name and UUID that a policy names. Text
 * that is taken for one of those can match every NAME, so an Allow needs better evidence for that than a
 * Deny. docs/IAM.md has the table, and policies_warn reports each doubtful case. */
#include "auth/policy_int.h"
#include "base/text.h"

#include <ctype.h>

/* Only wildcards match these. The UUID is as long as MSK's. */
#define UNNAMED "\xfd"
#define UNNAMED_6 UNNAMED UNNAMED UNNAMED UNNAMED UNNAMED UNNAMED
#define UNNAMED_UUID UNNAMED_6 UNNAMED_6 UNNAMED_6 UNNAMED_6 UNNAMED_6 UNNAMED_6 UNNAMED UNNAMED

/* ---- actions ---- */
#define X(resource, op, name) SERVICE name,
static const char *const actions[] = {POLICY_ACTIONS(X) X(CLUSTER, ANY, POLICY_CONNECT)};
#undef X
_Static_assert(NELEMS(actions) <= 32, "each action needs a bit");

const char *policy_action(enum acl_resource type, enum acl_operation operation)
{
#define X(resource, op, name)                                                                                \
    if (type == ACL_##resource && operation == ACL_##op) return name;
    POLICY_ACTIONS(X)
#undef X
    return NULL;
}

uint32_t policy_actions_matching(const char *text)
{
    struct strbuf pattern = {0};
    uint32_t bits = 0;
    bool valid = policy_expand(text, NULL, true, &pattern);
    for (size_t i = 0; valid && i < NELEMS(actions); i++)
        if (policy_glob(strbuf_slice(&pattern), slice_cstr(actions[i]), true)) bits |= 1u << i;
    strbuf_fini(&pattern);
    return bits;
}

static uint32_t action_bit(const char *name)
{
    for (size_t i = 0; i < NELEMS(actions); i++)
        if (strcmp(&actions[i][strlen(SERVICE)], name) == 0) return 1u << i;
    return 0;
}

/* ---- resources ---- */
static const char *const types[ACL_RESOURCES_END] = {[ACL_CLUSTER] = "cluster",
                                                     [ACL_TOPIC] = "topic",
                                                     [ACL_GROUP] = "group",
                                                     [ACL_TRANSACTIONAL_ID] = "transactional-id"};
enum names { THIS_NAME, SOME_NAME, EVERY_NAME };

struct decision {
    const struct policy_ask *q;
    const struct policy *const *policies;
    int policies_n;
    enum names names; /* which a pattern has to match */
    bool restricts;   /* a match takes access away */
    struct strbuf pattern, arn;
};

/* An ARN, or a pattern for one. */
struct resource {
    struct slice parts[ARN_PARTS], type, cluster, uuid, name;
    int parts_n;
};

static struct resource resource_split(struct slice arn)
{
    struct resource r;
    r.parts_n = arn_split(arn, r.parts);
    r.name = r.parts[r.parts_n - 1];
    r.type = text_take_until(&r.name, '/');
    r.cluster = text_take_until(&r.name, '/');
    r.uuid = text_take_until(&r.name, '/');
    return r;
}

/* Whether the pattern matches the request's resource in this cluster. */
static bool resource_matches(struct decision *d, const struct resource *cluster)
{
    bool named = d->q->type != ACL_CLUSTER;
    const struct slice pattern = strbuf_slice(&d->pattern), path[] = {cluster->cluster, cluster->uuid};
    strbuf_reset(&d->arn);
    for (int i = 0; i < ARN_RESOURCE; i++) {
        strbuf_add_slice(&d->arn, cluster->parts[i]);
        strbuf_add_char(&d->arn, ':');
    }
    strbuf_add_cstr(&d->arn, types[d->q->type]);
    for (size_t i = 0; i < NELEMS(path) && path[i].n; i++) {
        strbuf_add_char(&d->arn, '/');
        strbuf_add_slice(&d->arn, path[i]);
    }
    if (!named) return arn_matches(pattern, strbuf_slice(&d->arn), false);

    strbuf_add_char(&d->arn, '/');
    if (d->names == THIS_NAME) strbuf_add_slice(&d->arn, d->q->name);
    if (d->names == EVERY_NAME) {
        if (!pattern.n || pattern.p[pattern.n - 1] != PATTERN_ANY) return false;
        strbuf_add_cstr(&d->arn, UNNAMED);
    }
    return arn_matches(pattern, strbuf_slice(&d->arn), d->names == SOME_NAME);
}

static bool has_star(struct slice s)
{
    return s.n && memchr(s.p, PATTERN_ANY, s.n);
}

static bool begins_with_star(struct slice s)
{
    return s.n && *s.p == PATTERN_ANY;
}

static bool is_star(struct slice s)
{
    return s.n == 1 && has_star(s);
}

/* Eight decimal digits are more likely a date, unless the rest of a UUID follows. */
static bool begins_like_uuid(struct slice s)
{
    size_t n = 0;
    bool has_letter = false;
    for (; n < s.n && isxdigit(s.p[n]); n++) has_letter |= !isdigit(s.p[n]);
    return n == 8 && s.n > n && (s.p[n] == '-' || s.p[n] == PATTERN_ANY) &&
           (has_letter || (s.n > 23 && s.p[13] == '-' && s.p[18] == '-' && s.p[23] == '-'));
}

/* Also accepts a shortened one, such as abc-1. */
static bool could_be_uuid(struct slice s)
{
    size_t n = 0;
    bool has_digit = false;
    for (; n < s.n && (isxdigit(s.p[n]) || s.p[n] == '-'); n++) has_digit |= isdigit(s.p[n]) != 0;
    return begins_like_uuid(s) || (has_digit && (n == s.n || is_star(slice_of(s.p + n, s.n - n))));
}

/* Whether the third segment of a pattern is meant for the UUID. After a star, it may be meant for the name,
 * which has slashes of its own unless it is a topic's. */
static bool pattern_names_uuid(const struct resource *p, enum acl_resource type, bool restricts)
{
    if (!p->name.n)
        return !has_star(p->cluster) && (restricts ? could_be_uuid(p->uuid) : begins_like_uuid(p->uuid));
    if (!has_star(p->cluster) && !has_star(p->uuid)) return true;
    if (type == ACL_TOPIC) return restricts || !is_star(p->name) || could_be_uuid(p->uuid);
    return begins_like_uuid(p->uuid) && p->uuid.n >= strlen(UNNAMED_UUID);
}

/* A lone segment such as shop* may be meant for a cluster or for a name. It stands for a cluster if the
 * identity's policies name a cluster that it matches. For an Allow of *orders*, that may be chance. */
static bool named_cluster_matches(struct decision *d, const struct resource *p, struct resource *cluster)
{
    for (int i = 0; i < d->policies_n; i++)
        for (int k = 0; k < d->policies[i]->clusters.n; k++) {
            const char *name = d->policies[i]->clusters.v[k];
            if (!d->restricts && begins_with_star(p->cluster) && *name != '*') continue;
            cluster->cluster = slice_cstr(name);
            if (resource_matches(d, cluster)) return true;
        }
    return false;
}

static bool policies_name_cluster(const struct decision *d)
{
    for (int i = 0; i < d->policies_n; i++)
        for (int k = 0; k < d->policies[i]->clusters.n; k++)
            if (strcmp(d->policies[i]->clusters.v[k], "*") != 0) return true;
    return false;
}

/* Whether a lone segment stands for a cluster although the policies name none that it matches. */
static bool lone_segment_is_cluster(const struct decision *d, const struct resource *p)
{
    if (begins_with_star(p->cluster)) return false;
    if (!has_star(p->type)) return d->restricts;
    return !policies_name_cluster(d) && (d->restricts || strcmp(d->q->action, POLICY_CONNECT) == 0);
}

static bool any_cluster_matches(struct decision *d)
{
    const struct resource p = resource_split(strbuf_slice(&d->pattern));
    struct resource c = resource_split(slice_cstr("arn:aws:kafka:::cluster/" UNNAMED "/" UNNAMED_UUID));
    for (int i = ARN_PARTITION; i < ARN_RESOURCE && i < p.parts_n; i++) {
        bool may_span = i == p.parts_n - 1 && (p.cluster.n || !p.type.n || *p.type.p == PATTERN_ANY);
        if (i != ARN_SERVICE && !may_span) c.parts[i] = p.parts[i];
    }
    if (d->restricts && arn_is_misnamed(strbuf_slice(&d->pattern)))
        c.parts[ARN_SERVICE] = p.parts[ARN_SERVICE];
    if (!p.cluster.n) return resource_matches(d, &c);

    bool of_cluster = d->q->type == ACL_CLUSTER && slice_eq_cstr(p.type, "cluster");
    if (of_cluster || pattern_names_uuid(&p, d->q->type, d->restricts)) c.uuid = p.uuid;
    if (of_cluster || p.uuid.n || lone_segment_is_cluster(d, &p)) c.cluster = p.cluster;
    return resource_matches(d, &c) || (!p.uuid.n && named_cluster_matches(d, &p, &c));
}

/* ---- statements ---- */
static bool statement_applies(struct decision *d, const struct statement *s, bool any)
{
    const struct resource own = resource_split(slice_cstr(d->q->cluster ? d->q->cluster : ""));
    bool matches = false;
    d->restricts = s->allows == s->not_resource;
    d->names = !any ? THIS_NAME : d->restricts ? EVERY_NAME : SOME_NAME;
    for (int i = 0; i < s->resources.n && !matches; i++)
        matches = strcmp(s->resources.v[i], "*") == 0 ||
                  (policy_expand(s->resources.v[i], d->q, true, &d->pattern) &&
                   (d->q->cluster ? resource_matches(d, &own) : any_cluster_matches(d)));

    bool applies = matches != s->not_resource;
    for (int i = 0; i < s->conditions_n && applies; i++)
        applies = policy_condition_holds(&s->conditions[i], d->q);
    return applies;
}

/* Returns true for the policy of a cluster in another account than the principal's. */
static bool is_foreign(const struct policy *p, const struct policy_ask *q)
{
    struct slice arn[ARN_PARTS] = {0};
    if (!*p->account) return false;
    arn_split(slice_cstr(q->principal), arn);
    return !slice_eq_cstr(arn[ARN_ACCOUNT], p->account);
}

static enum policy_verdict decide(const struct policy *const *v, int n, const struct policy_ask *q, bool any,
                                  int *file, int *statement)
{
    struct decision d = {.q = q, .policies = v, .policies_n = n};
    enum policy_verdict verdict = POLICY_SILENT;
    uint32_t action = action_bit(q->action);
    bool admitted = true;
    for (int i = 0; i < n; i++) {
        bool foreign = is_foreign(v[i], q), admits = false;
        for (int k = 0; k < v[i]->n && verdict != POLICY_DENIES; k++) {
            const struct statement *s = &v[i]->v[k];
            if (!(s->actions & action) || (s->allows && (foreign ? admits : verdict == POLICY_ALLOWS)) ||
                !statement_applies(&d, s, any))
                continue;
            admits = true;
            if (s->allows && foreign) continue;
            verdict = s->allows ? POLICY_ALLOWS : POLICY_DENIES;
            if (file) *file = i;
            if (statement) *statement = k + 1;
        }
        admitted &= admits || !foreign;
    }
    if (verdict == POLICY_ALLOWS && !admitted) {
        verdict = POLICY_SILENT;
        if (file) *file = -1;
    }
    strbuf_fini(&d.pattern);
    strbuf_fini(&d.arn);
    return verdict;
}

enum policy_verdict policy_decide(const struct policy *p, const struct policy_ask *q, int *statement)
{
    return decide(&p, 1, q, false, NULL, statement);
}

enum policy_verdict policy_decide_any(const struct policy *p, const struct policy_ask *q)
{
    return decide(&p, 1, q, true, NULL, NULL);
}

enum policy_verdict policies_decide(struct policy *const *v, int n, const struct policy_ask *q, bool any,
                                    int *file, int *statement)
{
    *file = -1;
    return decide((const struct policy *const *)v, n, q, any, file, statement);
}

/* ---- warnings ---- */
static bool pattern_covers(struct decision *d, enum names names, bool restricts)
{
    d->names = names;
    d->restricts = restricts;
    return any_cluster_matches(d);
}

static bool pattern_is_doubtful(struct decision *d, const struct resource *p)
{
    bool open_ended = (uint8_t)d->pattern.s[d->pattern.n - 1] == PATTERN_ANY;
    if (!pattern_covers(d, SOME_NAME, false)) return true;
    if (p->name.n) return !is_star(p->uuid) && !pattern_names_uuid(p, d->q->type, false);
    if (p->uuid.n) return open_ended && has_star(p->cluster) && could_be_uuid(p->uuid);
    return open_ended && !is_star(p->cluster) && (has_star(p->type) || begins_with_star(p->cluster));
}

/* Returns what a doubtful pattern covers without a cluster's ARN, or NULL if it is plain. Changes q. */
static const char *pattern_doubt(struct decision *d, const struct statement *s, struct policy_ask *q)
{
    static const enum acl_resource named[] = {ACL_TOPIC, ACL_GROUP, ACL_TRANSACTIONAL_ID};
    const struct resource p = resource_split(strbuf_slice(&d->pattern));
    bool restricts = s->allows == s->not_resource;
    if (!p.cluster.n) return NULL;
    for (size_t i = 0; i < NELEMS(named); i++) {
        if (!policy_glob(p.type, slice_cstr(types[named[i]]), false)) continue;
        q->type = named[i];
        q->action = policy_action(q->type, ACL_DESCRIBE);
        if (!pattern_is_doubtful(d, &p)) return NULL;
        if (pattern_covers(d, EVERY_NAME, restricts)) return "every name";
        return pattern_covers(d, SOME_NAME, restricts) ? "only matching names, not a whole cluster"
                                                       : "nothing";
    }
    return s->only_msk && !policy_glob(p.type, slice_cstr(types[ACL_CLUSTER]), false) ? "nothing" : NULL;
}

void policies_warn(struct policy *const *v, int n, int file, const char *path, const struct policy_ask *q,
                   struct strbuf *warnings)
{
    struct policy_ask probe = *q;
    struct decision d = {.q = &probe, .policies = (const struct policy *const *)v, .policies_n = n};
    for (int i = 0; i < v[file]->n; i++) {
        const struct statement *s = &v[file]->v[i];
        for (int k = 0; k < s->resources.n; k++) {
            const char *arn = s->resources.v[k], *covers = NULL;
            bool foreign = arn_is_foreign(arn);
            if (foreign && (s->only_msk || (s->actions && arn_is_misnamed(slice_cstr(arn)))))
                strbuf_printf(
                    warnings,
                    "%s, statement %d: %s covers nothing on Amazon MSK; begin it with arn:aws:kafka:\n", path,
                    i + 1, arn);
            if (!foreign && s->actions && !(q->cluster && *q->cluster) &&
                policy_expand(arn, q, true, &d.pattern))
                covers = pattern_doubt(&d, s, &probe);
            if (covers)
                strbuf_printf(
                    warnings,
                    "%s, statement %d: %s covers %s; write TYPE/CLUSTER/* for a whole cluster or "
                    "TYPE/*/*/NAME for names, or set moldau.iam.cluster.arn to decide as AWS does\n",
                    path, i + 1, arn, covers);
        }
    }
    strbuf_fini(&d.pattern);
    strbuf_fini(&d.arn);
}
