/* A cluster's own policy. Brokers know policies of identities, which name no principal: the one of a
 * statement becomes a condition there, and every key of the cluster gets the document. */
#include "auth/policy.h"
#include "base/text.h"
#include "msk/msk_int.h"

#include <stdio.h>
#include <stdlib.h>

#define NOBODY "arn:aws:iam::nobody:nobody"

struct principals {
    json_t *arns;
    const char *account; /* the cluster's */
    bool allows;
};

/* 123456789012 and arn:aws:iam::123456789012:root are everybody of that account. An Allow for the cluster's
 * own account only delegates: an identity's own policy decides. */
static void add_principal(struct principals *out, const char *p)
{
    char account[13] = "", arn[1024];
    int at = 0;
    bool bare = strspn(p, "0123456789") == 12 && !p[12];
    if (bare) snprintf(account, sizeof account, "%s", p);
    else if (sscanf(p, "arn:%*[^:]:%*[^:]::%12[0-9]:%n", account, &at) != 1 || !at) *account = 0;
    bool everybody = bare || (*account && strcmp(p + at, "root") == 0);
    bool delegates = everybody && strcmp(account, out->account) == 0;

    if (out->allows && delegates) json_array_append_new(out->arns, json_string(NOBODY));
    else if (everybody) {
        snprintf(arn, sizeof arn, "arn:aws:*::%s:*", account);
        json_array_append_new(out->arns, json_string(arn));
    } else {
        json_array_append_new(out->arns, json_string(p));
        if (!*account || strncmp(p + at, "role/", 5) != 0 || !strchr(p + at + 5, '/')) return;
        snprintf(arn, sizeof arn, "%.*srole%s", at, p, strrchr(p, '/')); /* a session shows no path */
        json_array_append_new(out->arns, json_string(arn));
    }
}

/* False: it is nobody who can be told. */
static bool principals(const json_t *v, struct principals *out)
{
    const json_t *aws = json_is_object(v) ? json_object_get(v, "AWS") : v;
    if (json_is_object(v) && json_object_size(v) != 1) return false;
    if (json_is_string(aws)) add_principal(out, json_string_value(aws));
    for (size_t i = 0; i < json_array_size(aws); i++) {
        if (!json_is_string(json_array_get(aws, i))) return false;
        add_principal(out, json_string_value(json_array_get(aws, i)));
    }
    return json_array_size(out->arns) > 0;
}

/* aws:PrincipalArn has only the role of a session. */
static const char *principal_key(const json_t *arns)
{
    for (size_t i = 0; i < json_array_size(arns); i++)
        if (strstr(json_string_value(json_array_get(arns, i)), ":assumed-role/")) return POLICY_PRINCIPAL_KEY;
    return "aws:PrincipalArn";
}

static bool translate_statement(json_t *s, const char *account)
{
    json_t *who = json_array(), *condition = json_object_get(s, "Condition");
    struct principals named = {who, account, strcmp(msk_text(s, "Effect"), "Allow") == 0};
    bool well = json_is_object(s) && principals(json_object_get(s, "Principal"), &named) &&
                (!condition || (json_is_object(condition) && !json_object_get(condition, "ArnLike")));
    if (well && !condition) {
        condition = json_object();
        json_object_set_new(s, "Condition", condition);
    }
    if (well) json_object_set_new(condition, "ArnLike", json_pack("{s:O}", principal_key(who), who));
    if (well) json_object_del(s, "Principal");
    json_decref(who);
    return well;
}

/* The same for brokers; NULL: out says what is wrong. */
static char *translate(const char *text, const char *account, struct msk_reply *out)
{
    json_error_t e;
    json_t *doc = json_loads(text, JSON_REJECT_DUPLICATES, &e), *all = json_object_get(doc, "Statement"), *s;
    size_t i;
    if (!doc) msk_refuse(out, BAD, "policy", "The policy is not valid JSON: line %d: %s", e.line, e.text);
    else if (!json_is_array(all))
        msk_refuse(out, BAD, "policy", "A policy must be an object with a list called Statement.");
    json_array_foreach(all, i, s)
    {
        if (!out->error && !translate_statement(s, account))
            msk_refuse(
                out, BAD, "policy",
                "Statement %zu needs a Principal ({\"AWS\": [...]}), and must not have an ArnLike condition.",
                i + 1);
    }
    if (!out->error) json_object_set_new(doc, POLICY_ACCOUNT_MEMBER, json_string(account));
    char *brokers = out->error ? NULL : json_dumps(doc, JSON_INDENT(2));
    json_decref(doc);
    return brokers;
}

void msk_put_policy(struct msk *m, const struct msk_call *c, struct msk_reply *out)
{
    json_t *k = msk_cluster_of(m, c, out);
    const char *version = msk_text(c->body, "currentVersion"), *text = msk_text(c->body, "policy");
    struct policy *p = NULL;
    struct strbuf why;
    if (!k) return;
    if (*version && strcmp(version, msk_text(k, "policyVersion")) != 0) {
        msk_refuse(out, BAD, "currentVersion", "The policy's current version is %s.",
                   msk_text(k, "policyVersion"));
        return;
    }
    char account[13] = "";
    sscanf(msk_text(msk_at(k, "info"), "clusterArn"), "arn:%*[^:]:kafka:%*[^:]:%12[0-9]", account);
    char *brokers = translate(text, account, out);
    strbuf_init(&why);
    if (brokers && policy_read(slice_cstr(brokers), &p, &why))
        msk_refuse(out, BAD, "policy", "The policy is not valid for Amazon MSK: %s", strbuf_cstr(&why));
    policy_put(p);
    strbuf_fini(&why);
    if (!out->error) {
        char next[24];
        snprintf(next, sizeof next, "%ld", text_i64_or(msk_text(k, "policyVersion"), 0) + 1);
        json_object_set_new(k, "policyVersion", json_string(next));
        json_object_set_new(k, "policy", json_string(text));
        json_object_set_new(k, "policyOfBrokers", json_string(brokers));
        out->body = json_pack("{s:s}", "currentVersion", next);
    }
    free(brokers);
}
