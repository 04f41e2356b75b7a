/* Requests as SDKs send them, and what follows for brokers. */
#include "msk/msk.h"
#include "base/test.h"
#include "msk/nodes.h"

TEST_MAIN

#define NOW 1797610500123 /* 2026-12-18T16:15:00.123Z */
#define CREATE(name, brokers, more)                                                                          \
    "{\"clusterName\":\"" name "\",\"kafkaVersion\":\"3.7.x\",\"numberOfBrokerNodes\":" #brokers             \
    ",\"brokerNodeGroupInfo\":{\"clientSubnets\":[\"a\",\"b\"],\"instanceType\":\"t\"}" more "}"

static struct msk_reply ask(struct msk *m, const char *method, const char *target, const char *body)
{
    static uint8_t dice; /* each event has others */
    struct msk_request q = {.method = method, .target = target, .body = slice_cstr(body), .now_ms = NOW};
    struct msk_live_call live;
    struct msk_reply out;
    memset(q.dice, ++dice, sizeof q.dice);
    msk_answer(m, &q, &out, &live);
    json_decref(live.body);
    return out;
}
/* The error, or "". */
static const char *told(struct msk *m, const char *method, const char *target, const char *body)
{
    struct msk_reply out = ask(m, method, target, body);
    json_decref(out.body);
    return out.error ? out.error : "";
}
static void done(struct msk *m, const char *why)
{
    const uint8_t dice[MSK_DICE] = {1, 2, 3};
    msk_done(m, json_array_get(msk_clusters(m), 0), why, NOW, dice);
}
/* A path below the first cluster's ARN, encoded as SDKs do it. */
static const char *below(struct msk *m, const char *tail)
{
    static char path[512];
    size_t n = (size_t)snprintf(path, sizeof path, "/v1/clusters/");
    for (const char *p = msk_text(json_array_get(msk_clusters(m), 0), "info.clusterArn"); *p; p++)
        n += (size_t)snprintf(path + n, sizeof path - n, strchr(":/", *p) ? "%%%02X" : "%c", *p);
    snprintf(path + n, sizeof path - n, "%s", tail);
    return path;
}

TEST(a_cluster_is_created_changed_and_deleted)
{
    struct msk m = {.brokers_max = 9};
    char body[200];
    msk_init(&m, "eu-central-1", "123456789012");
    CHECK(*told(&m, "POST", "/v1/clusters", CREATE("tea", 2, "")) == 0);
    const json_t *k = json_array_get(msk_clusters(&m), 0);
    CHECK(msk_pending(k) && strcmp(msk_state(k), "CREATING") == 0);
    CHECK(strcmp(msk_text(k, "info.creationTime"), "2026-12-18T16:15:00.123Z") == 0);
    CHECK(strcmp(told(&m, "PUT", below(&m, "/nodes/count"), "{}"), "BadRequestException") == 0); /* not yet */
    done(&m, NULL);
    CHECK(!msk_pending(k) && strcmp(msk_state(k), "ACTIVE") == 0);
    snprintf(body, sizeof body, "{\"currentVersion\":\"%s\",\"targetNumberOfBrokerNodes\":4}",
             msk_text(k, "info.currentVersion"));
    CHECK(*told(&m, "PUT", below(&m, "/nodes/count"), body) == 0);
    CHECK(strcmp(msk_state(k), "UPDATING") == 0 && json_array_size(json_object_get(k, "nodes")) == 4);
    done(&m, "no room");
    CHECK(msk_pending(k) && json_array_size(json_object_get(k, "nodes")) == 2); /* taken back */
    done(&m, NULL);
    CHECK(!msk_pending(k) && msk_number(k, "info.numberOfBrokerNodes") == 2);
    const json_t *op = json_array_get(json_object_get(k, "operations"), 0);
    CHECK(strcmp(msk_text(op, "operationState"), "UPDATE_FAILED") == 0);
    CHECK(strcmp(msk_text(op, "errorInfo.errorString"), "no room") == 0);
    CHECK(*told(&m, "DELETE", below(&m, ""), "") == 0);
    done(&m, NULL);
    CHECK(json_array_size(msk_clusters(&m)) == 0);
    msk_fini(&m);
}

TEST(parts_of_a_path_are_told_by_slashes_that_came_as_such)
{
    struct msk m = {.brokers_max = 9};
    msk_init(&m, "eu-central-1", "123456789012");
    CHECK(*told(&m, "POST", "/v1/clusters", CREATE("tea", 2, "")) == 0);
    CHECK(*told(&m, "GET", below(&m, ""), "") == 0);
    CHECK(*told(&m, "GET", below(&m, "?x"), "") == 0);
    CHECK(strcmp(told(&m, "GET", below(&m, "/"), ""), "NotFoundException") == 0);
    CHECK(strcmp(told(&m, "GET", "/v1/clusters/arn:x%2", ""), "NotFoundException") == 0);
    CHECK(strcmp(told(&m, "GET", "/v1/clusters%2Fx", ""), "NotFoundException") == 0);
    CHECK(strcmp(told(&m, "GET", "", ""), "NotFoundException") == 0);
    CHECK(*told(&m, "POST", below(&m, "/../../v1/tags/x"), "") != 0);
    msk_fini(&m);
}

static bool settings_have(const struct msk *m, const char *text)
{
    const json_t *k = json_array_get(msk_clusters(m), 0);
    struct strbuf b;
    strbuf_init(&b);
    msk_node_settings(m, k, json_array_get(json_object_get(k, "nodes"), 1), "/home", &b);
    bool has = strstr(strbuf_cstr(&b), text) != NULL;
    strbuf_fini(&b);
    return has;
}
TEST(brokers_have_the_ways_in_that_were_asked_for)
{
    struct msk m = {.brokers_max = 9};
    msk_init(&m, "eu-central-1", "123456789012");
    CHECK(*told(&m, "POST", "/v1/clusters",
                CREATE("tea", 2, ",\"clientAuthentication\":{\"sasl\":{\"iam\":{\"enabled\":true}}}")) == 0);
    CHECK(settings_have(&m, ",IAM://") && !settings_have(&m, "TLS://") && !settings_have(&m, "PLAINTEXT://"));
    CHECK(settings_have(&m, "\nprocess.roles=broker\nnode.id=2\nbroker.rack=eu-central-1b\n"));
    CHECK(settings_have(&m, "default.replication.factor=2\nmin.insync.replicas=1\n"));
    msk_fini(&m);
}
