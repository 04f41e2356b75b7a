#include "aws/aws_lambda.h"

#include "base/test.h"

#include <stdlib.h>

TEST(only_the_endpoints_of_aws_have_a_region)
{
    static const char *const cases[][2] = {
        {"https://lambda.eu-west-1.amazonaws.com/x", "eu-west-1"},
        {"https://LAMBDA-fips.us-gov-west-1.amazonaws.com:443/x", "us-gov-west-1"},
        {"https://lambda.cn-north-1.amazonaws.com.cn/x", "cn-north-1"},
        {"https://lambda.eu-west-1.api.aws/x", "eu-west-1"},
        {"https://vpce-0a1-b2.lambda.eu-west-1.vpce.amazonaws.com/x", "eu-west-1"},
        {"http://lambda.eu-west-1.amazonaws.com/x", ""},
        {"https://lambda.eu-west-1.amazonaws.com.example.org/x", ""},
        {"https://lambda.eu-west-1.amazonaws.com@example.org/x", ""},
        {"https://example.org/lambda.eu-west-1.amazonaws.com", ""},
        {"https://lambda.s3.amazonaws.com/x", ""},
        {"https://lambda.s3-eu-west-1.amazonaws.com/x", ""},
        {"https://vpce-1.lambda.eu-west-1.amazonaws.com/x", ""},
        {"https://lambda.eu-west-1/x", ""},
        {"https://", ""}};
    for (size_t i = 0; i < NELEMS(cases); i++) {
        char *region = aws_lambda_region(cases[i][0]);
        CHECK_STR(region ? region : "", cases[i][1]);
        free(region);
    }
}

TEST(the_invoke_path_is_recognized)
{
    CHECK(aws_lambda_is_invoke("http://h/2015-03-31/functions/f/invocations"));
    CHECK(aws_lambda_is_invoke("http://h/proxy/2015-03-31/functions/f/invocations/?Qualifier=1"));
    CHECK(!aws_lambda_is_invoke("http://h/2015-03-31/functions/invocations"));
    CHECK(!aws_lambda_is_invoke("http://h/?next=/2015-03-31/functions/f/invocations"));
    CHECK(!aws_lambda_is_invoke("http://h"));
}

static bool failed_cb(void *marked, const char *partition, int64_t offset)
{
    ++*(int *)marked;
    return strcmp(partition, "t-0") == 0 && offset == 3;
}

#define FAILURE(id) "{\"batchItemFailures\":[{\"itemIdentifier\":" id "}]}"

TEST(a_body_is_a_result_only_if_it_is_json_without_an_error)
{
    static const struct {
        const char *body;
        enum aws_lambda_body kind;
        int marked;
    } cases[] = {{"null", AWS_LAMBDA_RESULT, 0},
                 {"\"errorType\"", AWS_LAMBDA_RESULT, 0},
                 {"{\"batchItemFailures\":null,\"n\":123456789012345678901234567890}", AWS_LAMBDA_RESULT, 0},
                 {FAILURE("{\"partition\":\"t-0\",\"offset\":3}"), AWS_LAMBDA_RESULT, 1},
                 {"{\"errorType\":null}", AWS_LAMBDA_RESULT, 0},
                 {"{\"errorType\":null,\"errorMessage\":\"x\"}", AWS_LAMBDA_ERROR, 0},
                 {"{\"errorMessage\":\"x\"}", AWS_LAMBDA_ERROR, 0},
                 {"{\"errorMessage\":null}", AWS_LAMBDA_RESULT, 0},
                 {"{\"errorType\":\"Runtime.HandlerNotFound\"}", AWS_LAMBDA_UNSTARTED, 0},
                 {"", AWS_LAMBDA_INVALID, 0},
                 {"Task timed out after 1.00 seconds", AWS_LAMBDA_INVALID, 0},
                 {"{\"batchItemFailures\":{}}", AWS_LAMBDA_INVALID, 0},
                 {FAILURE("\"3\""), AWS_LAMBDA_INVALID, 0},
                 {FAILURE("{\"partition\":\"t-0\",\"offset\":3.5}"), AWS_LAMBDA_INVALID, 0},
                 {FAILURE("{\"partition\":\"t-0\",\"offset\":4}"), AWS_LAMBDA_INVALID, 1}};
    for (size_t i = 0; i < NELEMS(cases); i++) {
        struct strbuf why = {0};
        int marked = 0;
        CHECK_INT(aws_lambda_body_read(slice_cstr(cases[i].body), false, failed_cb, &marked, &why),
                  cases[i].kind);
        CHECK_INT(marked, cases[i].marked);
        strbuf_fini(&why);
    }
}

TEST(an_empty_body_from_aws_is_a_result)
{
    struct strbuf why = {0};
    CHECK_INT(aws_lambda_body_read(slice_cstr(""), true, failed_cb, NULL, &why), AWS_LAMBDA_RESULT);
    CHECK_INT(why.n, 0);
}

TEST_MAIN
