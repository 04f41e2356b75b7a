#include "aws/aws_ask.h"
#include "base/percent.h"
#include "aws/aws_error.h"
#include "aws/aws_sign.h"
#include "base/backoff.h"
#include "base/date.h"
#include "aws/aws_xml.h"
#include "libs/jansson.h"
#include "http/http.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <time.h>

#define CONTAINER "http://169.254.170.2"
#define INSTANCE "http://169.254.169.254"
#define SCOPE_BYTES 160
#define TOKEN_BYTES_MAX 65536

/* The result refers to q and scope. */
static struct http_request request_of(const struct aws_ask *q, char scope[SCOPE_BYTES])
{
    struct http_request h = {.url = q->url, .method = q->method, .direct = q->near, .tls.trust = q->trust};
    h.connect_ms = q->connect_ms ? q->connect_ms : q->near ? 1000 : 5000;
    h.timeout_ms = h.connect_ms + (q->read_ms ? q->read_ms : q->near ? 2000 : 10000);
    if (q->form) h.body = slice_cstr(q->form);
    for (size_t i = 0; i < NELEMS(q->header); i++) {
        const char *colon = q->header[i] ? strchr(q->header[i], ':') : NULL;
        if (!colon) continue;
        char *name = xstrndup((const uint8_t *)q->header[i], (size_t)(colon - q->header[i]));
        http_header_add(&h, name, slice_cstr(colon + 1 + (colon[1] == ' ')));
        free(name);
    }
    if (q->key) {
        snprintf(scope, SCOPE_BYTES, "aws:amz:%s:%s", q->region, q->service);
        h.aws_scope = scope;
        h.user = q->key->id;
        h.password = q->key->secret;
        if (q->key->token) http_header_add(&h, "X-Amz-Security-Token", slice_cstr(q->key->token));
    }
    return h;
}

/* Adds the server's name to why if it fails. */
static bool request_run(struct http_request *h, struct strbuf *why)
{
    if (http_fetch(h) == HTTP_ANSWERED && h->status == 200) return true;
    const char *host = strstr(h->url, "//");
    host = host ? host + 2 : h->url;
    const char *end = host + strcspn(host, "/"), *login = memrchr(host, '@', (size_t)(end - host));
    strbuf_add(why, h->url, (size_t)(host - h->url));
    if (login) host = login + 1;
    strbuf_add(why, host, (size_t)(end - host));
    return false;
}

int aws_ask(const struct aws_ask *q, struct strbuf *body, struct strbuf *why)
{
    char scope[SCOPE_BYTES];
    struct http_request h = request_of(q, scope);
    int rc = request_run(&h, why) ? 0 : ERR_IO;
    if (rc && h.result == HTTP_ANSWERED) strbuf_printf(why, " returned status %d", h.status);
    else if (rc) strbuf_printf(why, ": %s", h.why);
    if (rc && h.result == HTTP_ANSWERED && backoff_status_is_transient(h.status)) rc = ERR_BUSY;
    strbuf_add_slice(body, strbuf_slice(&h.response));
    http_request_fini(&h);
    return rc;
}

int aws_ask_service(const struct aws_search *s, const struct aws_ask *q, struct strbuf *body)
{
    char scope[SCOPE_BYTES], *bundle = q->near ? NULL : aws_profile_ca_bundle(&s->files, s->profile);
    struct http_request h = request_of(q, scope);
    h.tls.extra_ca_file = bundle; /* it may be meant for a private S3 alone */
    if (s->timeout_ms) h.timeout_ms = s->timeout_ms;
    int rc = request_run(&h, s->why) ? 0 : aws_error_of(&h, s->why).rc;
    if (rc == 0) strbuf_add_slice(body, strbuf_slice(&h.response));
    else if (q->optional && !h.status) rc = ERR_NOENT;
    if (q->unsupported)
        *q->unsupported =
            h.status == 403 || h.status == 404 || h.status == 405 || (h.sent && h.result == HTTP_TIMED_OUT);
    http_request_fini(&h);
    free(bundle);
    return rc;
}

const char *aws_region_domain(const char *region)
{
    static const char *const domains[][2] = {{"cn-", "amazonaws.com.cn"},    {"eusc-", "amazonaws.eu"},
                                             {"us-iso-", "c2s.ic.gov"},      {"us-isob-", "sc2s.sgov.gov"},
                                             {"eu-isoe-", "cloud.adc-e.uk"}, {"us-isof-", "csp.hci.ic.gov"}};
    for (size_t i = 0; i < NELEMS(domains); i++)
        if (strncmp(region, domains[i][0], strlen(domains[i][0])) == 0) return domains[i][1];
    return "amazonaws.com";
}

/* Of any service but S3. The dual-stack domains of the other partitions are not known here. */
static const char *service_domain(const struct aws_search *s, const char *region)
{
    const char *domain = aws_region_domain(region);
    if (!aws_profile_wants_dual_stack(&s->files, s->profile)) return domain;
    return strcmp(domain, "amazonaws.com") == 0      ? "api.aws"
           : strcmp(domain, "amazonaws.com.cn") == 0 ? "api.amazonwebservices.com.cn"
                                                     : domain;
}

int aws_service_url(const struct aws_search *s, const char *service, const char *host, const char *region,
                    struct strbuf *out)
{
    char *at = aws_profile_endpoint(&s->files, s->profile, service);
    if (!at && !aws_profile_allows_default_endpoint(&s->files, s->profile, service, s->why))
        return ERR_INVALID_CONFIG;
    int rc = at || !region[strspn(region, "abcdefghijklmnopqrstuvwxyz0123456789-")] ? 0 : ERR_INVALID_CONFIG;
    if (at) strbuf_add(out, at, strlen(at) - (at[strlen(at) - 1] == '/'));
    else if (rc) strbuf_printf(s->why, "%.60s is not the name of a region", region);
    else strbuf_printf(out, "https://%s.%s.%s", host, region, service_domain(s, region));
    free(at);
    return rc;
}

int aws_token_read(struct os *os, const char *path, struct strbuf *out, struct strbuf *why)
{
    int rc = os_read_file(os, path, TOKEN_BYTES_MAX, out);
    if (rc) strbuf_printf(why, "cannot read %s: %s", path, rc == ERR_FORMAT ? "it is too large" : os_why());
    while (out->n && strchr("\r\n ", out->s[out->n - 1])) out->s[--out->n] = 0;
    return rc == 0 ? 0 : err_passes(rc) ? AWS_PASSING : ERR_INVALID_CONFIG;
}

/* ---- answers ---- */
static char *text_of(const json_t *o, const char *name)
{
    const json_t *v = json_object_get(o, name);
    const char *s = json_is_string(v) ? json_string_value(v) : NULL;
    return s && *s ? xstrdup(s) : NULL;
}
int64_t aws_expiration(const char *text)
{
    struct slice rest = slice_cstr(text);
    struct date d;
    if (!date_take(&rest, &d) || (d.parts & DATE_LOCAL) != DATE_LOCAL) return 0;
    bool broken_zone = rest.n && (*rest.p == '+' || *rest.p == '-');
    return broken_zone ? 0 : max_i64(d.seconds * 1000, 1);
}
int aws_read_document(struct slice text, struct aws_key *out, struct strbuf *why)
{
    json_t *root = jansson_read(text, why);
    if (!root) return ERR_INVALID_CONFIG;
    char *until = text_of(root, "Expiration");
    *out = (struct aws_key){.id = text_of(root, "AccessKeyId"),
                            .secret = text_of(root, "SecretAccessKey"),
                            .token = text_of(root, "Token"),
                            .expires_ms = aws_expiration(until)};
    if (!out->token) out->token = text_of(root, "SessionToken");
    free(until);
    json_decref(root);
    if (out->id && out->secret) return 0;
    strbuf_add_cstr(why, "the response has no AccessKeyId and SecretAccessKey");
    return ERR_INVALID_CONFIG;
}

/* ---- roles ---- */
/* The text of the element, on the heap; NULL if it is missing or empty. */
static char *element(const struct strbuf *xml, const char *name)
{
    struct strbuf text = {0};
    (void)aws_xml_text(strbuf_slice(xml), name, &text);
    return text.s;
}
static void add(struct strbuf *url, const char *name, const char *value)
{
    if (!value) return;
    strbuf_printf(url, "&%s=", name);
    percent_add(url, slice_cstr(value));
}
int aws_assume_role(const struct aws_search *s, const struct aws_role *r, const struct aws_key *by,
                    struct aws_key *out)
{
    struct strbuf url = {0}, body = {0};
    char *of_profile = aws_profile_get(&s->files, s->profile, "region");
    const char *region = r->region ? r->region : aws_variable("AWS_REGION");
    if (!region) region = aws_variable("AWS_DEFAULT_REGION");
    if (!region) region = of_profile ? of_profile : "us-east-1";
    int rc = aws_service_url(s, "sts", "sts", region, &url);
    /* In the order of their names: that is how the request is signed. */
    strbuf_printf(&url, "/?Action=%s", r->web_token ? "AssumeRoleWithWebIdentity" : "AssumeRole");
    add(&url, "ExternalId", r->external_id);
    add(&url, "RoleArn", r->arn);
    add(&url, "RoleSessionName", r->session ? r->session : "aws-msk-iam-auth");
    add(&url, "Version", "2011-06-15");
    add(&url, "WebIdentityToken", r->web_token);
    const struct aws_ask q = {
        .method = "GET", .url = url.s, .key = r->web_token ? NULL : by, .service = "sts", .region = region};
    if (rc == 0) rc = aws_ask_service(s, &q, &body);
    if (rc == 0) {
        char *until = element(&body, "Expiration");
        *out = (struct aws_key){.id = element(&body, "AccessKeyId"),
                                .secret = element(&body, "SecretAccessKey"),
                                .token = element(&body, "SessionToken"),
                                .expires_ms = aws_expiration(until)};
        free(until);
        if (!out->id || !out->secret) rc = ERR_FORMAT;
    }
    if (rc)
        strbuf_printf(s->why, "%s, so the role %s cannot be assumed",
                      rc == ERR_FORMAT ? "STS returned no key" : "", r->arn);
    explicit_bzero(url.s, url.n);
    if (body.n) explicit_bzero(body.s, body.n);
    strbuf_fini(&url);
    strbuf_fini(&body);
    free(of_profile);
    return rc == ERR_FORMAT ? AWS_PASSING : rc;
}

/* ---- where the program runs ---- */
/* These services also respond with 200 while they have no key yet. */
static int document_take(struct strbuf *body, struct aws_key *out, struct strbuf *why)
{
    int rc = aws_read_document(strbuf_slice(body), out, why);
    if (body->n) explicit_bzero(body->s, body->n);
    return rc ? AWS_PASSING : 0;
}

int aws_ask_container(const struct aws_search *s, struct aws_key *out)
{
    const char *part = aws_variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"),
               *full = aws_variable("AWS_CONTAINER_CREDENTIALS_FULL_URI"),
               *token = aws_variable("AWS_CONTAINER_AUTHORIZATION_TOKEN"),
               *file = aws_variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
    struct strbuf url = {0}, header = {0}, body = {0}, text = {0};
    if (!part && !full) return ERR_NOENT;
    strbuf_printf(&url, "%s%s", part ? CONTAINER : "", part ? part : full);
    int rc = file ? aws_token_read(s->os, file, &text, s->why) : 0;
    if (file) token = strbuf_cstr(&text); /* EKS writes it anew: it goes first */
    if (token) strbuf_printf(&header, "Authorization: %s", token);
    const struct aws_ask q = {.method = "GET", .url = url.s, .header = {header.s}, .near = true};
    if (rc == 0) rc = aws_ask_service(s, &q, &body);
    if (rc == 0) rc = document_take(&body, out, s->why);
    strbuf_fini(&url);
    strbuf_fini(&header);
    strbuf_fini(&body);
    strbuf_fini(&text);
    return rc;
}

static bool variable_is_true(const char *name)
{
    const char *value = getenv(name);
    return value && strcasecmp(value, "true") == 0;
}

/* Version 2 of the machine's service wants a token first. Its response may not reach a container, and a proxy
 * may not know it. Then version 1 is tried, as by the SDKs. */
static int instance_get(const struct aws_search *s, const char *path, struct strbuf *body)
{
    const char *given = aws_variable("AWS_EC2_METADATA_SERVICE_ENDPOINT"), *at = given ? given : INSTANCE;
    struct strbuf url = {0}, token = {0};
    int at_n = (int)(strlen(at) - (at[strlen(at) - 1] == '/'));
    bool unsupported = false;
    strbuf_add_cstr(&token, "X-aws-ec2-metadata-token: ");
    strbuf_printf(&url, "%.*s/latest/api/token", at_n, at);
    const struct aws_ask first = {
        .method = "PUT",
        .url = url.s,
        .header = {"X-aws-ec2-metadata-token-ttl-seconds: 300", "Content-Length: 0"},
        .near = true,
        .unsupported = &unsupported,
        .optional = !given}; /* most machines are not Amazon's */
    int rc = aws_ask_service(s, &first, &token);
    strbuf_reset(&url);
    strbuf_printf(&url, "%.*s/latest/%s", at_n, at, path);
    bool version_1 = unsupported && !variable_is_true("AWS_EC2_METADATA_V1_DISABLED");
    if (version_1) {
        strbuf_add_cstr(s->why, "; without a token, ");
        rc = 0;
    }
    const struct aws_ask second = {.method = "GET",
                                   .url = url.s,
                                   .header = {version_1 ? NULL : token.s},
                                   .near = true,
                                   .optional = version_1 && !given};
    if (rc == 0) rc = aws_ask_service(s, &second, body);
    strbuf_fini(&url);
    strbuf_fini(&token);
    return rc;
}
/* Makes two attempts, because one lost packet must not look like a machine without the service. */
static int ask_instance(const struct aws_search *s, const char *path, struct strbuf *body)
{
    if (variable_is_true("AWS_EC2_METADATA_DISABLED")) return ERR_NOENT;
    struct strbuf cause = {0};
    struct aws_search quiet = *s;
    quiet.why = &cause;
    int rc = instance_get(&quiet, path, body);
    strbuf_reset(&cause);
    if (rc && (rc = instance_get(&quiet, path, body)) != 0) strbuf_add_slice(s->why, strbuf_slice(&cause));
    strbuf_fini(&cause);
    return rc == ERR_INVALID_CONFIG ? ERR_NOENT : rc;
}
int aws_ask_instance(const struct aws_search *s, struct aws_key *out)
{
    static const char path[] = "meta-data/iam/security-credentials/";
    struct strbuf role = {0}, body = {0};
    strbuf_add_cstr(&role, path);
    int rc = ask_instance(s, path, &role);
    role.s[strcspn(role.s, "\r\n")] = 0;
    if (rc == 0) rc = ask_instance(s, role.s, &body);
    if (rc == 0) rc = document_take(&body, out, s->why);
    strbuf_fini(&role);
    strbuf_fini(&body);
    return rc;
}
int aws_instance_region(char **out, struct strbuf *why)
{
    struct strbuf body = {0};
    int rc = ask_instance(&(struct aws_search){.why = why}, "meta-data/placement/region", &body);
    if (rc == 0 && !body.n) rc = ERR_NOENT;
    if (rc == 0) *out = xstrndup(body.s, strcspn(body.s, "\r\n"));
    strbuf_fini(&body);
    return rc;
}
