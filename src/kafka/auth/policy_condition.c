/* A request's context keys, and the conditions on them. The source is the IAM User Guide's "AWS global
 * condition context keys" and "Condition operators". */
#include "auth/policy_int.h"
#include "auth/cidr.h"
#include "base/date.h"
#include "base/hash.h"
#include "base/text.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <time.h>

#define TEXT(s) (int)(s).n, (const char *)(s).p

/* ---- keys ---- */
static bool key_is(struct slice key, const char *name)
{
    return key.n == strlen(name) && strncasecmp((const char *)key.p, name, key.n) == 0;
}

static bool value_set(struct strbuf *out, struct slice value)
{
    strbuf_add_slice(out, value);
    return value.n > 0;
}

struct principal {
    struct slice arn[ARN_PARTS];
    struct slice kind, first, last; /* of KIND/FIRST/.../LAST */
};

static struct principal principal_split(const char *arn)
{
    struct principal p = {0};
    arn_split(slice_cstr(arn), p.arn);
    struct slice rest = p.arn[ARN_RESOURCE];
    p.kind = text_take_until(&rest, '/');
    p.first = p.last = text_take_until(&rest, '/');
    while (rest.n) p.last = text_take_until(&rest, '/');
    return p;
}

static const char *principal_type(const struct principal *p)
{
    return slice_eq_cstr(p->kind, "root")                                             ? "Account"
           : slice_eq_cstr(p->kind, "federated-user")                                 ? "FederatedUser"
           : slice_eq_cstr(p->kind, "assumed-role") || slice_eq_cstr(p->kind, "role") ? "AssumedRole"
                                                                                      : "User";
}

/* AWS draws the ID of a user or role at random. This one has the same form. */
static void principal_id_add(const struct principal *p, struct strbuf *out)
{
    bool session = slice_eq_cstr(p->kind, "assumed-role"),
         federated = slice_eq_cstr(p->kind, "federated-user");
    struct slice account = p->arn[ARN_ACCOUNT], name = session ? p->first : p->last;
    if (federated || slice_eq_cstr(p->kind, "root")) strbuf_add_slice(out, account);
    else
        strbuf_printf(out, "%s%017llX", slice_eq_cstr(p->kind, "user") ? "AIDA" : "AROA",
                      (unsigned long long)hash_bytes(hash_bytes(0, account.p, account.n), name.p, name.n));
    if (session || federated) strbuf_printf(out, ":%.*s", TEXT(p->last));
}

static bool principal_value(const struct policy_ask *q, struct slice key, struct strbuf *out)
{
    const struct principal p = principal_split(q->principal);
    if (key_is(key, "aws:PrincipalAccount")) return value_set(out, p.arn[ARN_ACCOUNT]);
    if (key_is(key, "aws:PrincipalType")) return value_set(out, slice_cstr(principal_type(&p)));
    if (key_is(key, "aws:username")) return slice_eq_cstr(p.kind, "user") && value_set(out, p.last);
    if (key_is(key, "aws:userid")) principal_id_add(&p, out);
    else if (!key_is(key, "aws:PrincipalArn") && !key_is(key, POLICY_PRINCIPAL_KEY)) return false;
    else if (slice_eq_cstr(p.kind, "assumed-role"))
        strbuf_printf(out, "arn:%.*s:iam::%.*s:role/%.*s", TEXT(p.arn[ARN_PARTITION]),
                      TEXT(p.arn[ARN_ACCOUNT]), TEXT(p.first));
    else strbuf_add_cstr(out, q->principal);
    return true;
}

static bool request_value(const struct policy_ask *q, struct slice key, struct strbuf *out)
{
    struct slice cluster[ARN_PARTS];
    struct tm tm;
    char text[32];
    time_t now = (time_t)(q->now_ms / 1000);
    arn_split(slice_cstr(q->cluster ? q->cluster : ""), cluster);
    if (key_is(key, "aws:SourceIp")) return value_set(out, q->host);
    if (key_is(key, "aws:UserAgent")) return value_set(out, slice_cstr(q->user_agent));
    if (key_is(key, "aws:SecureTransport"))
        return value_set(out, slice_cstr(q->encrypted ? "true" : "false"));
    if (key_is(key, "aws:ViaAWSService") || key_is(key, "aws:PrincipalIsAWSService"))
        return value_set(out, slice_cstr("false"));
    if (key_is(key, "aws:RequestedRegion")) return value_set(out, cluster[ARN_REGION]);
    if (key_is(key, "aws:ResourceAccount")) return value_set(out, cluster[ARN_ACCOUNT]);
    if (key_is(key, "aws:CurrentTime"))
        return value_set(
            out, slice_of(text, strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%SZ", gmtime_r(&now, &tm))));
    if (!key_is(key, "aws:EpochTime")) return principal_value(q, key, out);
    strbuf_printf(out, "%lld", (long long)now);
    return true;
}

static struct slice given_value(const struct policy_ask *q, struct slice key, int index)
{
    for (int i = 0; i < q->context_n; i++) {
        const char *entry = q->context[i];
        if (strncasecmp(entry, (const char *)key.p, key.n) == 0 && entry[key.n] == '=' && index-- == 0)
            return slice_cstr(entry + key.n + 1);
    }
    return (struct slice){0};
}

bool policy_value(const struct policy_ask *q, struct slice key, int index, struct strbuf *out)
{
    struct slice given = given_value(q, key, index);
    strbuf_reset(out);
    strbuf_add_slice(out, given);
    if (given.p) return true;
    if (index == 1 && key_is(key, POLICY_PRINCIPAL_KEY)) return value_set(out, slice_cstr(q->principal));
    return index == 0 && request_value(q, key, out);
}

const char *policy_next_missing_key(const struct policy *p, const struct policy_ask *q, int *it)
{
    struct strbuf value = {0};
    const char *missing = NULL;
    while (!missing && *it < p->keys.n) {
        const char *name = p->keys.v[(*it)++];
        struct slice key = slice_cstr(name);
        if (key_is(key, "aws:SourceIp") || key_is(key, "aws:UserAgent") || given_value(q, key, 0).p) continue;
        if (key_is(key, "aws:userid") || !policy_value(q, key, 0, &value)) missing = name;
    }
    strbuf_fini(&value);
    return missing;
}

/* ---- conditions ---- */
/* A month, such as 2026-06, stands for its first day. */
static bool date_read(const char *text, struct date *out)
{
    char first[sizeof "2026-06-01"];
    if (strlen(text) == strlen("2026-06")) {
        snprintf(first, sizeof first, "%s-01", text);
        text = first;
    }
    return date_parse(slice_cstr(text), out) && out->parts & DATE_DAY;
}

bool policy_number(enum comparison comparison, const char *text, double *out)
{
    struct date d;
    char *end;
    *out = strtod(text, &end);
    if (end > text && !*end && !text[strspn(text, "+-.0123456789eE")]) return true;
    if (comparison != DATE || !date_read(text, &d)) return false;
    *out = (double)date_epoch_ms(&d) / 1000;
    return true;
}

static bool value_matches(const struct condition *c, const struct strbuf *wanted, const struct strbuf *value)
{
    double a, b;
    if (c->comparison == ARN) return arn_matches(strbuf_slice(wanted), strbuf_slice(value), false);
    if (c->comparison == ADDRESS) return cidr_contains(strbuf_slice(wanted), strbuf_slice(value));
    if (c->comparison != NUMBER && c->comparison != DATE)
        return policy_glob(strbuf_slice(wanted), strbuf_slice(value), c->comparison == STRING_CASELESS);
    return policy_number(c->comparison, strbuf_cstr(value), &a) &&
           policy_number(c->comparison, strbuf_cstr(wanted), &b) &&
           c->orders & (a < b   ? LESS
                        : a > b ? GREATER
                                : EQUAL);
}

static bool value_satisfies(const struct condition *c, const struct policy_ask *q, const struct strbuf *value)
{
    struct strbuf wanted = {0};
    bool matches = false, wildcards = c->comparison == LIKE || c->comparison == ARN;
    for (int i = 0; i < c->values.n && !matches; i++)
        matches = policy_expand(c->values.v[i], q, wildcards, &wanted) && value_matches(c, &wanted, value);
    strbuf_fini(&wanted);
    return matches != c->negated;
}

bool policy_condition_holds(const struct condition *c, const struct policy_ask *q)
{
    struct strbuf value = {0};
    int n = 0, satisfied = 0;
    for (; policy_value(q, slice_cstr(c->key), n, &value); n++)
        satisfied += (c->set == ALL_VALUES && !value.n) || value_satisfies(c, q, &value);
    strbuf_fini(&value);

    if (c->comparison == ABSENCE) {
        for (int i = 0; i < c->values.n; i++)
            if (strcasecmp(c->values.v[i], n ? "false" : "true") == 0) return true;
        return false;
    }
    if (!n && c->if_exists) return true;
    return c->set == ALL_VALUES || (c->set == SINGLE_VALUE && c->negated) ? satisfied == n : satisfied > 0;
}

/* The clock's keys count whole seconds, so a comparison can change at its value and one second later. */
static int64_t condition_stable_ms(const struct condition *c, int64_t now_ms)
{
    const struct slice key = slice_cstr(c->key);
    int64_t ms = INT64_MAX;
    if (!key_is(key, "aws:CurrentTime") && !key_is(key, "aws:EpochTime")) return ms;
    for (int i = 0; i < c->values.n; i++) {
        double at_s;
        if (!policy_number(DATE, c->values.v[i], &at_s) || at_s < 0 || at_s > 1e12) continue;
        int64_t left_ms = (int64_t)at_s * 1000 - now_ms;
        if (left_ms <= 0) left_ms += 1000;
        if (left_ms > 0) ms = min_i64(ms, left_ms);
    }
    return ms;
}

int64_t policy_stable_ms(const struct policy *p, int64_t now_ms)
{
    int64_t ms = INT64_MAX;
    for (int i = 0; i < p->n; i++)
        for (int k = 0; k < p->v[i].conditions_n; k++)
            ms = min_i64(ms, condition_stable_ms(&p->v[i].conditions[k], now_ms));
    return ms;
}
