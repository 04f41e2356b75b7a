#include "aws/aws_error.h"
#include "base/backoff.h"
#include "aws/aws_xml.h"
#include "base/text.h"
#include "libs/jansson.h"

#include <stdio.h>

#define MESSAGE_BYTES_MAX 300

static const char *const expired_codes[] = {"ExpiredToken", "ExpiredTokenException", "TokenRefreshRequired",
                                            NULL};
static const char *const passing_codes[] = {
    /* throttling */
    "BandwidthLimitExceeded", "EC2ThrottledException", "LimitExceededException",
    "ProvisionedThroughputExceededException", "RequestLimitExceeded", "RequestThrottled",
    "RequestThrottledException", "SlowDown", "ThrottledException", "Throttling", "ThrottlingException",
    "TooManyRequestsException", "slow_down",
    /* a conflict with another request */
    "ConditionalRequestConflict", "OperationAborted", "PriorRequestNotComplete",
    "TransactionInProgressException",
    /* the network */
    "BadDigest", "IDPCommunicationError", "IncompleteBody", "RequestTimeout", "RequestTimeoutException",
    /* a clock that is not set yet, or a request that was held up */
    "RequestExpired", "RequestInTheFuture", "RequestTimeTooSkewed",
    /* a full bucket of Ceph or MinIO */
    "QuotaExceeded", "XMinioAdminBucketQuotaExceeded", NULL};

static bool code_is_in(const char *code, const char *const *codes)
{
    if (strncmp(code, "KMS.", 4) == 0) code += 4; /* S3 passes on the errors of KMS */
    while (*codes && strcmp(code, *codes) != 0) codes++;
    return *codes != NULL;
}

/* A failure with status 200 is one that the server met after it had sent its headers. */
static bool status_passes(int status)
{
    return status == 200 || status == 302 || status == 307 ||
           (backoff_status_is_transient(status) && status != 501);
}

static void member_add(const json_t *object, const char *const *names, struct strbuf *out)
{
    for (; *names && !out->n; names++) {
        const json_t *v = json_object_get(object, *names);
        if (json_is_string(v)) strbuf_add_cstr(out, json_string_value(v));
    }
}

static void body_read(struct slice body, struct strbuf *code, struct strbuf *message)
{
    static const char *const codes[] = {"__type", "Code", "code", "error", NULL};
    static const char *const messages[] = {"Message", "message", "error_description", NULL};
    struct strbuf ignored = {0}; /* the status alone still classifies the failure */
    (void)aws_xml_text(body, "Code", code);
    (void)aws_xml_text(body, "Message", message);
    if (body.n && body.p[0] == '{') {
        json_t *root = jansson_read(body, &ignored);
        member_add(root, codes, code);
        member_add(root, messages, message);
        json_decref(root);
    }
    strbuf_fini(&ignored);
}

struct aws_error aws_error_of(const struct http_request *q, struct strbuf *why)
{
    struct aws_error e = {.rc = AWS_PASSING};
    if (q->result != HTTP_ANSWERED) {
        strbuf_printf(why, ": %s", q->why);
        if (q->result == HTTP_UNTRUSTED || q->result == HTTP_INVALID || q->result == HTTP_TOO_LARGE)
            e.rc = ERR_INVALID_CONFIG;
        return e;
    }
    struct strbuf code = {0}, message = {0};
    body_read(strbuf_slice(&q->response), &code, &message);
    const char *text = strbuf_cstr(&message), *namespace_end = strrchr(strbuf_cstr(&code), '#');
    snprintf(e.code, sizeof e.code, "%s", namespace_end ? namespace_end + 1 : strbuf_cstr(&code));
    strbuf_printf(why, " returned status %d%s", q->status, *e.code ? ", " : "");
    text_add_printable(why, slice_cstr(e.code));
    strbuf_add_cstr(why, *text ? ": " : "");
    /* Later lines may quote the request with its token. */
    text_add_printable(why, slice_of(text, min_size(strcspn(text, "\n"), MESSAGE_BYTES_MAX)));
    /* STS reports a wrong clock as SignatureDoesNotMatch. */
    bool skewed = strstr(text, "Signature expired") || strstr(text, "Signature not yet current");
    e.key_expired = code_is_in(e.code, expired_codes);
    if (!status_passes(q->status) && !code_is_in(e.code, passing_codes) && !e.key_expired && !skewed)
        e.rc = ERR_INVALID_CONFIG;
    strbuf_fini(&code);
    strbuf_fini(&message);
    return e;
}
