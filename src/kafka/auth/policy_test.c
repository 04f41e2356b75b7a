/* What AWS's documentation of IAM and of Amazon MSK says, as a table; and documents that are refused. */
#include "auth/policy.h"
#include "base/test.h"

TEST_MAIN

#define REGION "arn:aws:kafka:ap-northeast-1:123456789012:"
#define CLUSTER REGION "cluster/Tutorial/0d1e-3"

static struct policy *policy_of(const char *text, char why[300])
{
    struct policy *p = NULL;
    struct strbuf b;
    strbuf_init(&b);
    *why = 0;
    if (policy_read(slice_cstr(text), &p, &b)) snprintf(why, 300, "%s", strbuf_cstr(&b));
    strbuf_fini(&b);
    return p;
}
static const struct policy_ask ask = {.principal = "arn:aws:iam::123456789012:user/alice",
                                      .cluster = CLUSTER,
                                      .host = {(const uint8_t *)"10.1.2.3", 8},
                                      .encrypted = true,
                                      .now_ms = 1767225600000}; /* 2026-01-01 */
static const char *verdict(const char *text, const char *action, enum acl_resource type, const char *name)
{
    static char why[300];
    struct policy *p = policy_of(text, why);
    struct policy_ask q = ask;
    if (!p) return why;
    q.action = action;
    q.type = type;
    q.name = slice_cstr(name);
    enum policy_verdict v = policy_decide(p, &q, NULL);
    policy_put(p);
    return v == POLICY_ALLOWS ? "allow" : v == POLICY_DENIES ? "deny" : "silent";
}

/* The one of Amazon MSK's guide for developers, with its cluster filled in. */
static const char guide[] =
    "{\"Version\": \"2012-10-17\", \"Statement\": ["
    "{\"Effect\": \"Allow\", \"Action\": [\"kafka-cluster:Connect\", \"kafka-cluster:AlterCluster\", "
    "\"kafka-cluster:DescribeCluster\"], \"Resource\": [\"" REGION "cluster/Tutorial/*\"]},"
    "{\"Effect\": \"Allow\", \"Action\": [\"kafka-cluster:*Topic*\", \"kafka-cluster:WriteData\", "
    "\"kafka-cluster:ReadData\"], \"Resource\": [\"" REGION "topic/Tutorial/*\"]},"
    "{\"Effect\": \"Allow\", \"Action\": [\"kafka-cluster:AlterGroup\", \"kafka-cluster:DescribeGroup\"], "
    "\"Resource\": [\"" REGION "group/Tutorial/*\"]}]}";

TEST(the_policy_of_the_guide_does_what_it_says)
{
    CHECK_STR(verdict(guide, "Connect", ACL_CLUSTER, ""), "allow");
    CHECK_STR(verdict(guide, "WriteDataIdempotently", ACL_CLUSTER, ""), "silent");
    CHECK_STR(verdict(guide, "CreateTopic", ACL_TOPIC, "orders"), "allow");
    CHECK_STR(verdict(guide, "AlterTopicDynamicConfiguration", ACL_TOPIC, "orders"), "allow");
    CHECK_STR(verdict(guide, "ReadData", ACL_TOPIC, "a/b"), "allow");
    CHECK_STR(verdict(guide, "AlterGroup", ACL_GROUP, "g"), "allow");
    CHECK_STR(verdict(guide, "DeleteGroup", ACL_GROUP, "g"), "silent");
    CHECK_STR(verdict(guide, "AlterTransactionalId", ACL_TRANSACTIONAL_ID, "x"), "silent");
}

#define ONE(effect, action, resource, more)                                                                  \
    "{\"Effect\":\"" effect "\",\"Action\":" action ",\"Resource\":" resource more "}"
#define DOCUMENT(statements) "{\"Statement\":[" statements "]}"

TEST(a_statement_fits_as_the_documentation_says)
{
    static const struct {
        const char *statements, *action, *topic, *verdict;
    } table[] = {
        {ONE("Allow", "\"kafka-cluster:ReadData\"", "\"*\"", ""), "ReadData", "t", "allow"},
        {ONE("Allow", "\"*\"", "\"*\"", ""), "ReadData", "t", "allow"},
        {ONE("Allow", "\"kafka:*\"", "\"*\"", ""), "ReadData", "t", "silent"},
        {ONE("Allow", "\"KAFKA-CLUSTER:readdata\"", "\"*\"", ""), "ReadData", "t", "allow"},
        {ONE("Allow", "\"kafka-cluster:*Topic\"", "\"*\"", ""), "DescribeTopic", "t", "allow"},
        {ONE("Allow", "\"kafka-cluster:*Topic\"", "\"*\"", ""), "DescribeTopicDynamicConfiguration", "t",
         "silent"},
        {ONE("Allow", "\"kafka-cluster:Write????\"", "\"*\"", ""), "WriteData", "t", "allow"},
        {ONE("Allow", "\"*\"", "\"" REGION "topic/Tutorial/*/t\"", ""), "ReadData", "t", "allow"},
        {ONE("Allow", "\"*\"", "\"" REGION "topic/Tutorial/*/t\"", ""), "ReadData", "T", "silent"},
        {ONE("Allow", "\"*\"", "\"" REGION "topic/Tutorial/*/t?\"", ""), "ReadData", "t", "silent"},
        {ONE("Allow", "\"*\"", "\"" REGION "topic/Other/*\"", ""), "ReadData", "t", "silent"},
        {ONE("Allow", "\"*\"", "\"" REGION "group/Tutorial/*\"", ""), "ReadData", "t", "silent"},
        {ONE("Allow", "\"*\"", "\"arn:aws:kafka:us-east-1:123456789012:topic/*\"", ""), "ReadData", "t",
         "silent"},
        {ONE("Allow", "\"*\"", "\"*\"", "") "," ONE("Deny", "\"*\"", "\"" REGION "topic/*/pay-*\"", ""),
         "ReadData", "pay-1", "deny"},
        {ONE("Deny", "\"*\"", "\"" REGION "topic/*/pay-*\"", "") "," ONE("Allow", "\"*\"", "\"*\"", ""),
         "ReadData", "pay", "allow"},
        {"{\"Effect\":\"Allow\",\"NotAction\":\"kafka-cluster:Delete*\",\"Resource\":\"*\"}", "DeleteTopic",
         "t", "silent"},
        {"{\"Effect\":\"Allow\",\"NotAction\":\"kafka-cluster:Delete*\",\"Resource\":\"*\"}", "AlterTopic",
         "t", "allow"},
        {"{\"Effect\":\"Deny\",\"Action\":\"*\",\"NotResource\":\"" REGION "topic/*/t\"}", "AlterTopic", "u",
         "deny"},
        {"{\"Effect\":\"Deny\",\"Action\":\"*\",\"NotResource\":\"" REGION "topic/*/t\"}", "AlterTopic", "t",
         "silent"},
    };
    char text[2000];
    for (size_t i = 0; i < NELEMS(table); i++) {
        snprintf(text, sizeof text, DOCUMENT("%s"), table[i].statements);
        CHECK_STR(verdict(text, table[i].action, ACL_TOPIC, table[i].topic), table[i].verdict);
    }
}
TEST(conditions_hold_or_the_statement_does_not_count)
{
    static const struct {
        const char *condition, *verdict;
    } table[] = {
        {"\"IpAddress\":{\"aws:SourceIp\":[\"192.168.0.0/16\",\"10.1.0.0/16\"]}", "allow"},
        {"\"IpAddress\":{\"aws:SourceIp\":\"10.1.2.4\"}", "silent"},
        {"\"NotIpAddress\":{\"aws:SourceIp\":\"10.0.0.0/8\"}", "silent"},
        {"\"StringEquals\":{\"aws:username\":\"alice\"}", "allow"},
        {"\"StringLike\":{\"aws:PrincipalArn\":\"*:user/a*\"},\"Bool\":{\"aws:SecureTransport\":\"true\"}",
         "allow"},
        {"\"StringLike\":{\"aws:PrincipalArn\":\"*:user/a*\"},\"Bool\":{\"aws:SecureTransport\":false}",
         "silent"},
        {"\"DateLessThan\":{\"aws:CurrentTime\":\"2026-01-01T00:00:01Z\"}", "allow"},
        {"\"DateGreaterThan\":{\"aws:CurrentTime\":\"2026-01-01T00:00:00Z\"}", "silent"},
        {"\"DateGreaterThanEquals\":{\"aws:CurrentTime\":\"2026-01-01T00:00:00Z\"}", "allow"},
        {"\"DateEquals\":{\"aws:CurrentTime\":\"2026-01-01T09:00:00+09:00\"}", "allow"},
        {"\"DateEquals\":{\"aws:EpochTime\":\"2026-01\"}", "allow"},
        {"\"NumericEquals\":{\"aws:EpochTime\":\"1767225600\"}", "allow"},
        {"\"IpAddress\":{\"aws:SourceIp\":\"::/0\"}", "silent"},
        {"\"StringLike\":{\"aws:userid\":\"AIDA*\"}", "allow"},
        {"\"StringEquals\":{\"aws:ResourceTag/team\":\"a\"}", "silent"},
        {"\"StringEqualsIfExists\":{\"aws:ResourceTag/team\":\"a\"}", "allow"},
        {"\"StringNotEquals\":{\"aws:ResourceTag/team\":\"a\"}", "allow"},
    };
    char text[2000];
    for (size_t i = 0; i < NELEMS(table); i++) {
        snprintf(text, sizeof text, DOCUMENT(ONE("Allow", "\"*\"", "\"*\"", ",\"Condition\":{%s}")),
                 table[i].condition);
        CHECK_STR(verdict(text, "ReadData", ACL_TOPIC, "t"), table[i].verdict);
    }
}
TEST(any_topic_will_do_for_who_produces_without_an_id)
{
    static const struct {
        const char *statements;
        enum policy_verdict verdict;
    } table[] = {
        {ONE("Allow", "\"kafka-cluster:*\"", "\"" REGION "topic/Tutorial/*/t\"", ""), POLICY_ALLOWS},
        {ONE("Allow", "\"kafka-cluster:*\"", "\"" REGION "group/Tutorial/*\"", ""), POLICY_SILENT},
        {ONE("Allow", "\"kafka-cluster:ReadData\"", "\"*\"", ""), POLICY_SILENT},
        {ONE("Allow", "\"*\"", "\"*\"", "") "," ONE("Deny", "\"*\"", "\"" REGION "topic/Tutorial/*/t\"", ""),
         POLICY_ALLOWS},
        {ONE("Allow", "\"*\"", "\"*\"", "") "," ONE("Deny", "\"*\"", "\"" REGION "topic/*\"", ""),
         POLICY_DENIES},
        {ONE("Allow", "\"*\"", "\"*\"", "") "," ONE("Deny", "\"*\"", "\"" REGION "topic/prod/*\"", ""),
         POLICY_ALLOWS},
        {ONE("Allow", "\"*\"", "\"" REGION "topic/prod/*\"", ""), POLICY_SILENT},
    };
    char text[2000], why[300];
    for (size_t i = 0; i < NELEMS(table); i++) {
        struct policy_ask q = ask;
        snprintf(text, sizeof text, DOCUMENT("%s"), table[i].statements);
        struct policy *p = policy_of(text, why);
        CHECK_STR(why, "");
        q.action = "WriteData";
        q.type = ACL_TOPIC;
        CHECK_INT(policy_decide_any(p, &q), table[i].verdict);
        policy_put(p);
    }
}
static enum policy_verdict verdict_without_arn(const char *text)
{
    char why[300];
    struct policy *p = policy_of(text, why);
    struct policy_ask q = ask;
    q.cluster = NULL;
    q.action = "ReadData";
    q.type = ACL_TOPIC;
    q.name = slice_cstr("t");
    enum policy_verdict v = policy_decide(p, &q, NULL);
    policy_put(p);
    return v;
}
#define EVERYTHING ONE("Allow", "\"*\"", "\"*\"", "")
TEST(without_the_clusters_arn_a_policy_that_depends_on_it_allows_nothing)
{
    CHECK_INT(verdict_without_arn(DOCUMENT(EVERYTHING)), POLICY_ALLOWS);
    CHECK_INT(verdict_without_arn(DOCUMENT(EVERYTHING "," ONE("Deny", "\"*\"", "\"arn:aws:s3:::b\"", ""))),
              POLICY_ALLOWS);
    CHECK_INT(verdict_without_arn(guide), POLICY_SILENT);
    CHECK_INT(verdict_without_arn(DOCUMENT(EVERYTHING "," ONE("Deny", "\"*\"", "\"" REGION "topic/*\"", ""))),
              POLICY_SILENT);
    CHECK_INT(
        verdict_without_arn(DOCUMENT(EVERYTHING "," ONE(
            "Deny", "\"*\"", "\"*\"", ",\"Condition\":{\"StringLike\":{\"aws:RequestedRegion\":\"*\"}}"))),
        POLICY_SILENT);
}
TEST(a_clusters_arn_has_every_part)
{
    static const char *const wrong[] = {"",
                                        "Tutorial",
                                        REGION "cluster/Tutorial",
                                        REGION "cluster//0d1e-3",
                                        REGION "cluster/Tutorial/*",
                                        REGION "cluster/Tutorial/0d1e-3/x",
                                        REGION "topic/Tutorial/0d1e-3",
                                        "arn:aws:kafka:REGION:123456789012:cluster/a/b",
                                        "arn:aws:kafka:us-east-1:ACCOUNT:cluster/a/b",
                                        "arn:aws:kafka-cluster:us-east-1:123456789012:cluster/a/b"};
    CHECK(policy_cluster_arn_is_valid(CLUSTER));
    for (size_t i = 0; i < NELEMS(wrong); i++)
        CHECK_STR(policy_cluster_arn_is_valid(wrong[i]) ? wrong[i] : "-", "-");
}
TEST(what_would_not_mean_what_it_says_is_refused_by_line)
{
    static const struct {
        const char *text, *why;
    } table[] = {
        {"{\n\"Statement\": {\"Effect\":\"Allow\", "
         "\"Action\":\"*\",\n\"Resource\":\"arn:aws:kafka:region:Account-ID:topic/T/*\"}}",
         "line 3: `region` is not a region, such as ap-northeast-1"},
        {"{\"Statement\": {\"Effect\":\"Allow\", "
         "\"Action\":\"*\",\n\"Resource\":\"arn:aws:kafka:us-east-1:Account-ID:topic/T/*\"}}",
         "line 2: `Account-ID` is not a 12-digit account id"},
        {DOCUMENT(ONE("Allow", "\"*\"", "\"topic/t\"", "")),
         "line 1: topic/t is not an ARN: arn:aws:kafka:REGION:ACCOUNT:topic/CLUSTER/UUID/TOPIC"},
        {DOCUMENT(ONE("Maybe", "\"*\"", "\"*\"", "")),
         "line 1: the Effect of a statement must be Allow or Deny"},
        {DOCUMENT("\n{\"Effect\":\"Allow\",\"Resource\":\"*\"}"), "line 1: a statement has no Action"},
        {DOCUMENT("{\"Effect\":\"Allow\",\"Actions\":\"*\",\"Resource\":\"*\"}"),
         "line 1: Actions is not a supported statement element"},
        {DOCUMENT(ONE("Allow", "\"*\"", "\"*\"", ",\n\"Condition\":{\"NumberEquals\":{\"a\":\"1\"}}")),
         "line 2: NumberEquals is not a condition operator"},
        {DOCUMENT(ONE("Allow", "\"*\"", "\"arn:aws:kafka:*:*:topic/*/${aws:username}\"", "")),
         "line 1: arn:aws:kafka:*:*:topic/*/${aws:username}: policy variables need \"Version\": "
         "\"2012-10-17\""},
        {DOCUMENT(ONE("Allow", "\"*\"", "\"arn:aws:kafka:*:*:topic/${name}/*\"", "")),
         "line 1: arn:aws:kafka:*:*:topic/${name}/* has a placeholder that is not a policy variable, such as "
         "${aws:username}"},
        {DOCUMENT(ONE("Deny", "\"*\"", "\"arn:aws:kafka-cluster:*:*:topic/*\"", "")),
         "line 1: arn:aws:kafka-cluster:*:*:topic/* would restrict nothing; begin it with arn:aws:kafka:"},
        {DOCUMENT(ONE("Deny", "\"*\"", "\"*\"",
                      ",\"Condition\":{\"IpAddress\":{\"aws:SourceIp\":\"2001:db8::/320\"}}")),
         "line 1: 2001:db8::/320 is not an address or network, such as 10.1.0.0/16"},
        {DOCUMENT(ONE("Deny", "\"*\"", "\"*\"",
                      ",\"Condition\":{\"DateLessThan\":{\"aws:CurrentTime\":\"2026-06-31\"}}")),
         "line 1: 2026-06-31 is not a date, such as 2026-01-31T12:00:00Z"},
        {"{\"Statement\":[]", "line 1: '}' expected near end of file"},
        {"[]", "line 1: a policy must be an object with a Statement"},
    };
    char why[300];
    for (size_t i = 0; i < NELEMS(table); i++) {
        CHECK(!policy_of(table[i].text, why));
        CHECK_STR(why, table[i].why);
    }
}
