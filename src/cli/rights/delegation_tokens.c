/* moldau delegation-tokens: what kafka-delegation-tokens.sh of Apache Kafka 4.4 does. */
#include "output/report.h"
#include "base/props.h"
#include "cli/tools.h"
#include "base/base64.h"
#include "kp/create_delegation_token.h"
#include "kp/describe_delegation_token.h"
#include "kp/expire_delegation_token.h"
#include "kp/renew_delegation_token.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

/* As many blanks behind as Kafka's table has. */
#define ROW "\n%-15s %-30s %-15s %-15s %-25s %-15s %-15s %-15s\n"

/* ---- principals ---- */
struct principal {
    struct slice type, name;
};
static int read_principals(struct admin *a, const struct cli_option *o, struct principal **out, int32_t *n)
{
    *out = arena_zalloc(&a->c.arena, (size_t)o->n, sizeof **out);
    *n = 0;
    for (int i = 0; i < o->n; i++) {
        struct slice trimmed = java_trim(slice_cstr(o->values[i]));
        const char *text = arena_strndup(&a->c.arena, trimmed.p, trimmed.n), *colon = strchr(text, ':');
        if (!colon || colon == text)
            return admin_fail(a, "java.lang.IllegalArgumentException",
                              "expected a string in format principalType:principalName but got %s", text);
        (*out)[(*n)++] = (struct principal){slice_of(text, (size_t)(colon - text)), slice_cstr(colon + 1)};
    }
    return 0;
}
static void add_principal(struct strbuf *b, struct slice type, struct slice name)
{
    strbuf_add_slice(b, type);
    strbuf_add_char(b, ':');
    strbuf_add_slice(b, name);
}
/* "[User:a, User:b]" */
static void add_principals(struct strbuf *b, const struct principal *v, int32_t n)
{
    strbuf_add_char(b, '[');
    for (int32_t i = 0; i < n; i++) {
        if (i) strbuf_add_cstr(b, ", ");
        add_principal(b, v[i].type, v[i].name);
    }
    strbuf_add_char(b, ']');
}

/* ---- tokens ---- */
static void date(int64_t ms, char out[32])
{
    struct tm tm;
    time_t t = (time_t)(ms / 1000);
    strftime(out, 32, "%Y-%m-%dT%H:%M", localtime_r(&t, &tm));
}
typedef struct kp_describe_delegation_token_response_described_delegation_token described;

static void print_tokens(const described *v, int32_t n)
{
    printf(ROW, "TOKENID", "HMAC", "OWNER", "REQUESTER", "RENEWERS", "ISSUEDATE", "EXPIRYDATE", "MAXDATE");
    for (int32_t i = 0; i < n; i++) {
        struct strbuf id, hmac, owner, requester, renewers;
        char issued[32], expires[32], last[32];
        struct strbuf *all[] = {&id, &hmac, &owner, &requester, &renewers};
        for (size_t k = 0; k < NELEMS(all); k++) strbuf_init(all[k]);
        strbuf_add_slice(&id, v[i].token_id);
        base64_add(&hmac, v[i].hmac.p, v[i].hmac.n);
        add_principal(&owner, v[i].principal_type, v[i].principal_name);
        add_principal(&requester, v[i].token_requester_principal_type, v[i].token_requester_principal_name);
        strbuf_add_char(&renewers, '[');
        for (int32_t k = 0; k < v[i].renewers_n; k++) {
            if (k) strbuf_add_cstr(&renewers, ", ");
            add_principal(&renewers, v[i].renewers[k].principal_type, v[i].renewers[k].principal_name);
        }
        strbuf_add_char(&renewers, ']');
        date(v[i].issue_timestamp, issued);
        date(v[i].expiry_timestamp, expires);
        date(v[i].max_timestamp, last);
        printf(ROW, id.s, hmac.s, owner.s, requester.s, renewers.s, issued, expires, last);
        for (size_t k = 0; k < NELEMS(all); k++) strbuf_fini(all[k]);
    }
}

static int create(struct admin *a, const struct cli_option *o, int64_t life_ms)
{
    struct kp_create_delegation_token_request req;
    struct kp_create_delegation_token_response resp;
    struct principal *renewers, *owners;
    struct strbuf names;
    int32_t n, owners_n;
    int rc = read_principals(a, cli_each(o, "renewer-principal"), &renewers, &n);
    if (rc) return rc;
    strbuf_init(&names);
    add_principals(&names, renewers, n);
    printf("Calling create token operation with renewers :%s , max-life-time-period :%lld\n", names.s,
           (long long)life_ms);
    strbuf_fini(&names);
    if ((rc = read_principals(a, cli_each(o, "owner-principal"), &owners, &owners_n)) != 0) return rc;
    kp_create_delegation_token_request_init(&req);
    req.max_lifetime_ms = life_ms;
    req.owner_principal_type = owners_n ? owners[0].type : (struct slice){0};
    req.owner_principal_name = owners_n ? owners[0].name : (struct slice){0};
    req.renewers = arena_zalloc(&a->c.arena, (size_t)n, sizeof *req.renewers);
    described t;
    kp_describe_delegation_token_response_described_delegation_token_init(&t);
    t.renewers = arena_zalloc(&a->c.arena, (size_t)n, sizeof *t.renewers);
    for (int32_t i = 0; i < n; i++) {
        req.renewers[req.renewers_n++] = (struct kp_create_delegation_token_request_creatable_renewers){
            renewers[i].type, renewers[i].name};
        t.renewers[t.renewers_n++] =
            (struct kp_describe_delegation_token_response_described_delegation_token_renewer){
                renewers[i].type, renewers[i].name};
    }
    rc = admin_call(a, KP_API_CREATE_DELEGATION_TOKEN, -1, &req, &resp);
    if (rc == 0 && resp.error_code) rc = admin_fail_code(a, resp.error_code, (struct slice){0});
    if (rc) return rc;
    t.principal_type = resp.principal_type;
    t.principal_name = resp.principal_name;
    t.token_requester_principal_type = resp.token_requester_principal_type;
    t.token_requester_principal_name = resp.token_requester_principal_name;
    t.issue_timestamp = resp.issue_timestamp_ms;
    t.expiry_timestamp = resp.expiry_timestamp_ms;
    t.max_timestamp = resp.max_timestamp_ms;
    t.token_id = resp.token_id;
    t.hmac = resp.hmac;
    printf("Created delegation token with tokenId : %.*s\n", (int)t.token_id.n, (const char *)t.token_id.p);
    print_tokens(&t, 1);
    return 0;
}

static int read_hmac(struct admin *a, const char *text, struct strbuf *out)
{
    return base64_read(slice_cstr(text), out)
               ? 0
               : admin_fail(a, "java.lang.IllegalArgumentException", "--hmac is not valid base64");
}
static int change(struct admin *a, bool expire, const char *text, int64_t period_ms)
{
    const char *what = expire ? "expire" : "renew";
    struct strbuf hmac;
    int64_t ends_ms = 0;
    int16_t error = 0;
    char when[32];
    strbuf_init(&hmac);
    printf("Calling %s token operation with hmac :%s , %s-time-period :%lld\n", what, text,
           expire ? "expire" : "renew", (long long)period_ms);
    int rc = read_hmac(a, text, &hmac);
    if (rc == 0 && expire) {
        const struct kp_expire_delegation_token_request req = {strbuf_slice(&hmac), period_ms};
        struct kp_expire_delegation_token_response resp;
        rc = admin_call(a, KP_API_EXPIRE_DELEGATION_TOKEN, -1, &req, &resp);
        if (rc == 0) error = resp.error_code, ends_ms = resp.expiry_timestamp_ms;
    } else if (rc == 0) {
        const struct kp_renew_delegation_token_request req = {strbuf_slice(&hmac), period_ms};
        struct kp_renew_delegation_token_response resp;
        rc = admin_call(a, KP_API_RENEW_DELEGATION_TOKEN, -1, &req, &resp);
        if (rc == 0) error = resp.error_code, ends_ms = resp.expiry_timestamp_ms;
    }
    strbuf_fini(&hmac);
    if (error) rc = admin_fail_code(a, error, (struct slice){0});
    if (rc) return rc;
    date(ends_ms, when);
    printf("Completed %s operation. New expiry date : %s", what, when);
    return 0;
}

static json_t *report_principal(struct slice type, struct slice name)
{
    struct strbuf b = {0};
    add_principal(&b, type, name);
    json_t *text = report_text(strbuf_slice(&b));
    strbuf_fini(&b);
    return text;
}

static void report_token(json_t *rows, const described *t)
{
    struct strbuf hmac = {0};
    json_t *renewers = json_array();
    base64_add(&hmac, t->hmac.p, t->hmac.n);
    for (int32_t k = 0; k < t->renewers_n; k++)
        report_add(renewers, "o",
                   report_principal(t->renewers[k].principal_type, t->renewers[k].principal_name));
    report_add(rows, "{s:o, s:s, s:o, s:o, s:o, s:o, s:o, s:o}", "id", report_text(t->token_id), "hmac",
               strbuf_cstr(&hmac), "owner", report_principal(t->principal_type, t->principal_name),
               "requester",
               report_principal(t->token_requester_principal_type, t->token_requester_principal_name),
               "renewers", renewers, "issue_time_ms", report_number(t->issue_timestamp), "expiry_time_ms",
               report_number(t->expiry_timestamp), "max_time_ms", report_number(t->max_timestamp));
    strbuf_fini(&hmac);
}

static int describe(struct admin *a, const struct cli_option *o, json_t *json)
{
    struct kp_describe_delegation_token_request req;
    struct kp_describe_delegation_token_response resp;
    struct principal *owners;
    struct strbuf names;
    int32_t n;
    int rc = read_principals(a, cli_each(o, "owner-principal"), &owners, &n);
    if (rc) return rc;
    strbuf_init(&names);
    add_principals(&names, owners, n);
    if (n && !json) printf("Calling describe token operation for owners: %s\n", names.s);
    else if (!json) printf("Calling describe token operation for current user.\n");
    strbuf_fini(&names);
    kp_describe_delegation_token_request_init(&req);
    req.owners = arena_zalloc(&a->c.arena, (size_t)n, sizeof *req.owners);
    for (req.owners_n = 0; req.owners_n < n; req.owners_n++)
        req.owners[req.owners_n] = (struct kp_describe_delegation_token_request_owner){
            owners[req.owners_n].type, owners[req.owners_n].name};
    if (!n) req.owners_n = -1;
    rc = admin_call(a, KP_API_DESCRIBE_DELEGATION_TOKEN, -1, &req, &resp);
    if (rc == 0 && resp.error_code) rc = admin_fail_code(a, resp.error_code, (struct slice){0});
    if (rc) return rc;
    for (int32_t i = 0; json && i < resp.tokens_n; i++) report_token(json, &resp.tokens[i]);
    if (json) return 0;
    printf("Total number of tokens : %d", resp.tokens_n);
    print_tokens(resp.tokens, resp.tokens_n);
    return 0;
}

/* ---- options ---- */
static void check_options(const struct cli_option *o)
{
    static const char *const needs[][2] = {{NULL, "bootstrap-server"},         {NULL, "command-config"},
                                           {"create", "max-life-time-period"}, {"renew", "hmac"},
                                           {"renew", "renew-time-period"},     {"expire", "hmac"},
                                           {"expire", "expiry-time-period"}};
    for (size_t i = 0; i < NELEMS(needs); i++)
        if ((!needs[i][0] || cli_given(o, needs[i][0])) && !cli_given(o, needs[i][1]))
            tool_usage_error("Missing required argument \"[%s]\"", needs[i][1]);
    if (cli_given(o, "create") && cli_each(o, "owner-principal")->n > 1)
        fprintf(stderr, "WARNING: A token has one owner; only the first --owner-principal is used.\n");
}
static int64_t period(const struct cli_option *o, const char *name)
{
    return tool_number(o, name, -1, INT64_MIN, INT64_MAX);
}

int delegation_tokens_main(int argc, char **argv)
{
    struct cli_option o[] = {
        USAGE_VALUE("bootstrap-server", "host:port of a broker"),
        USAGE_VALUE("command-config",
                    "a client properties file with credentials; authentication is required"),
        USAGE_ACTION(
            "create", "create a token", .excludes = "hmac renew-time-period expiry-time-period",
            .refusal = "Command must include exactly one action: --create, --renew, --expire or --describe"),
        USAGE_ACTION("renew", "renew a token",
                     .excludes = "renewer-principal max-life-time-period expiry-time-period owner-principal"),
        USAGE_ACTION("expire", "expire a token, now or later",
                     .excludes = "max-life-time-period renew-time-period owner-principal"),
        USAGE_ACTION("describe", "list your tokens and any others that you may see",
                     .excludes = "renew-time-period max-life-time-period hmac expiry-time-period"),
        USAGE_VALUE("owner-principal", "the token's owner, such as User:alice (default: the caller)",
                    .repeat = CLI_EACH),
        USAGE_VALUE("renewer-principal", "another principal that may renew and expire the token",
                    .repeat = CLI_EACH, .applies_to = "create"),
        USAGE_VALUE("max-life-time-period",
                    "maximum lifetime in milliseconds; -1: delegation.token.max.lifetime.ms"),
        USAGE_VALUE("renew-time-period", "milliseconds from now; -1: delegation.token.expiry.time.ms"),
        USAGE_VALUE("expiry-time-period", "milliseconds from now; -1: immediately"),
        USAGE_VALUE("hmac", "the token's HMAC, as it was printed", .repeat = CLI_ONCE),
        REPORT_OPTION,
        {0},
    };
    struct admin a;
    cli_parse(argc, argv, "moldau delegation-tokens: create, renew, expire and list delegation tokens", o,
              NULL, NULL);
    check_options(o);
    int64_t life_ms = period(o, "max-life-time-period"), renew_ms = period(o, "renew-time-period"),
            expire_ms = period(o, "expiry-time-period");
    json_t *json = report_begin(cli_value(o, "output"), cli_given(o, "describe"));
    int rc = admin_open(&a, o, cli_value(o, "bootstrap-server"), NULL);
    if (rc == 0)
        rc = cli_given(o, "create")   ? create(&a, o, life_ms)
             : cli_given(o, "renew")  ? change(&a, false, cli_value(o, "hmac"), renew_ms)
             : cli_given(o, "expire") ? change(&a, true, cli_value(o, "hmac"), expire_ms)
                                      : describe(&a, o, json);
    report_end(json, "tokens", rc);
    if (rc) fprintf(stderr, "%s: %s\n", a.exception, strbuf_cstr(&a.why));
    admin_close(&a);
    return rc ? 1 : 0;
}
