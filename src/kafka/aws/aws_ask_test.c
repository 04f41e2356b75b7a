#include "aws/aws_ask.h"

#include "base/test.h"

#include <stdlib.h>

TEST(an_expiration_has_its_zone)
{
    const int64_t noon = 1777636800000;
    CHECK_INT(aws_expiration("2026-05-01T12:00:00Z"), noon);
    CHECK_INT(aws_expiration("2026-05-01T12:00:00UTC"), noon);
    CHECK_INT(aws_expiration("2026-05-01T17:30:00.123456+05:30"), noon);
    CHECK_INT(aws_expiration("2026-05-01T04:00:00-0800"), noon);
    CHECK_INT(aws_expiration("2026-05-01 14:00:00+02"), noon);
    CHECK_INT(aws_expiration("2026-05-01T12:00:00+"), 0);
    CHECK_INT(aws_expiration("soon"), 0);
}

TEST(a_service_is_at_its_configured_endpoint_or_in_the_domain_of_its_region)
{
    static const char *const cases[][3] = {
        {"", "cn-north-1", "https://sts.cn-north-1.amazonaws.com.cn"},
        {"", "example.org/", ""},
        {"[default]\nuse_dualstack_endpoint = true\n", "eu-west-1", "https://sts.eu-west-1.api.aws"},
        {"[default]\nuse_dualstack_endpoint = true\n", "cn-north-1",
         "https://sts.cn-north-1.api.amazonwebservices.com.cn"},
        {"[default]\nuse_fips_endpoint = true\n", "us-east-1", ""},
        {"[default]\nuse_fips_endpoint = true\nendpoint_url = http://fips\n", "us-east-1", "http://fips"},
        {"[default]\ns3 =\n  endpoint_url = http://s3\n", "eu-west-1", "https://sts.eu-west-1.amazonaws.com"},
        {"[default]\ns3 =\n  a = b\nendpoint_url = http://all/\n", "r", "http://all"},
        {"[default]\nendpoint_url = http://all\nservices = x\n[services x]\nsts =\n  endpoint_url = "
         "http://sts\n"
         "s3 =\n  endpoint_url = http://s3\n",
         "r", "http://sts"},
    };
    unsetenv("AWS_USE_FIPS_ENDPOINT");
    unsetenv("AWS_USE_DUALSTACK_ENDPOINT");
    unsetenv("AWS_ENDPOINT_URL");
    unsetenv("AWS_ENDPOINT_URL_STS");
    for (size_t i = 0; i < NELEMS(cases); i++) {
        struct strbuf url = {0}, why = {0};
        struct aws_search s = {.profile = "default", .why = &why};
        strbuf_add_cstr(&s.files.config, cases[i][0]);
        CHECK_INT(aws_service_url(&s, "sts", "sts", cases[i][1], &url),
                  *cases[i][2] ? 0 : ERR_INVALID_CONFIG);
        CHECK_STR(strbuf_cstr(&url), cases[i][2]);
        aws_profiles_fini(&s.files);
        strbuf_fini(&url);
        strbuf_fini(&why);
    }
}

TEST_MAIN
