#include "aws/aws_lambda.h"
#include "aws/aws.h"
#include "base/text.h"
#include "base/url.h"
#include "libs/jansson.h"

#include <ctype.h>
#include <stdlib.h>

#define SHOWN_BYTES 300   /* of a function's text */
#define OFFSET_MAX 0x1p53 /* a double is exact up to here */

bool aws_lambda_is_invoke(const char *url)
{
    static const char head[] = "/2015-03-31/functions/", tail[] = "/invocations";
    const char *path = (const char *)url_split(slice_cstr(url)).rest.p;
    const char *end = path + strcspn(path, "?#"), *at = strstr(path, head);
    while (end > path && end[-1] == '/') end--;
    return at && end - at > (ptrdiff_t)(strlen(head) + strlen(tail)) &&
           memcmp(end - strlen(tail), tail, strlen(tail)) == 0;
}

/* Digits come only at the end. That keeps out lambda.s3-eu-west-1.amazonaws.com, which is anyone's bucket. */
bool aws_lambda_is_region(struct slice name)
{
    size_t at = 0, dashes_n = 0;
    for (; at < name.n && (islower(name.p[at]) || name.p[at] == '-'); at++) dashes_n += name.p[at] == '-';
    if (dashes_n < 2 || at == name.n || name.p[at - 1] != '-') return false;
    while (at < name.n && isdigit(name.p[at])) at++;
    return at == name.n;
}

/* Cuts the first label off a host's name. */
static const char *label_take(char **name)
{
    const char *label = strsep(name, ".");
    return label ? label : "";
}

char *aws_lambda_region(const char *url)
{
    struct url u = url_split(slice_cstr(url));
    if (!url_has_scheme(url, "https") || u.login.p || !u.host.n) return NULL;
    char *host = xstrndup(u.host.p, u.host.n), *domain = host;
    for (char *c = host; *c; c++) *c = (char)tolower((unsigned char)*c);
    bool is_plain = !host[strspn(host, "abcdefghijklmnopqrstuvwxyz0123456789-.")];

    /* lambda.REGION.DOMAIN, or PrivateLink's vpce-ID.lambda.REGION.vpce.DOMAIN */
    bool is_private = strncmp(host, "vpce-", 5) == 0;
    if (is_private) label_take(&domain);
    const char *service = label_take(&domain), *region = label_take(&domain);
    bool is_own = is_plain && (strcmp(service, "lambda") == 0 || strcmp(service, "lambda-fips") == 0) &&
                  aws_lambda_is_region(slice_cstr(region)) &&
                  (!is_private || strcmp(label_take(&domain), "vpce") == 0) && domain &&
                  (strcmp(domain, aws_region_domain(region)) == 0 || strcmp(domain, "api.aws") == 0);
    char *found = is_own ? xstrdup(region) : NULL;
    free(host);
    return found;
}

static void shown_add(struct strbuf *why, struct slice text)
{
    if (!text.n) return;
    strbuf_add_cstr(why, ": ");
    text_add_printable(why, slice_of(text.p, min_size(text.n, SHOWN_BYTES)));
}

static void member_show(struct strbuf *why, const json_t *member)
{
    shown_add(why, slice_of(json_string_value(member), json_string_length(member)));
}

static bool failures_read(const json_t *list, aws_lambda_failed_cb *failed, void *arg)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *id = json_object_get(json_array_get(list, i), "itemIdentifier");
        const json_t *name = json_object_get(id, "partition"), *number = json_object_get(id, "offset");
        const char *partition = json_string_value(name);
        double offset = json_is_number(number) ? json_number_value(number) : -1;
        if (!partition || strlen(partition) != json_string_length(name) || offset < 0 ||
            offset > OFFSET_MAX || offset > (double)(int64_t)offset ||
            !failed(arg, partition, (int64_t)offset))
            return false;
    }
    return !list || json_is_null(list) || json_is_array(list);
}

static bool error_is_of_start(const char *type)
{
    static const char *const types[] = {"Runtime.ImportModuleError", "Runtime.HandlerNotFound",
                                        "Runtime.UserCodeSyntaxError", "Runtime.InvalidEntrypoint"};
    for (size_t i = 0; type && i < NELEMS(types); i++)
        if (strcmp(type, types[i]) == 0) return true;
    return false;
}

enum aws_lambda_body aws_lambda_body_read(struct slice body, bool is_from_aws, aws_lambda_failed_cb *failed,
                                          void *arg, struct strbuf *why)
{
    if (!body.n && is_from_aws) return AWS_LAMBDA_RESULT;
    enum aws_lambda_body kind = AWS_LAMBDA_INVALID;
    json_t *root = json_loadb(body.n ? (const char *)body.p : "", body.n,
                              JSON_DECODE_ANY | JSON_DECODE_INT_AS_REAL | JSON_ALLOW_NUL, NULL);
    const json_t *type = json_object_get(root, "errorType"), *message = json_object_get(root, "errorMessage");
    if (!body.n) strbuf_add_cstr(why, "the response is empty; return null or {}");
    else if (!root) {
        strbuf_add_cstr(why, "the function's response is not JSON");
        shown_add(why, body);
    } else if ((type && !json_is_null(type)) || (message && !json_is_null(message))) {
        kind = error_is_of_start(json_string_value(type)) ? AWS_LAMBDA_UNSTARTED : AWS_LAMBDA_ERROR;
        strbuf_add_cstr(why, kind == AWS_LAMBDA_ERROR ? "the function failed" : "the function cannot start");
        member_show(why, type);
        member_show(why, message);
    } else if (failures_read(json_object_get(root, "batchItemFailures"), failed, arg))
        kind = AWS_LAMBDA_RESULT;
    else
        strbuf_add_cstr(why, "the function's batchItemFailures must list records of the batch, each as "
                             "{\"itemIdentifier\":{\"partition\":\"TOPIC-0\",\"offset\":0}}");
    json_decref(root);
    return kind;
}
