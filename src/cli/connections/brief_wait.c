#include "connections/brief_wait.h"
#include "client/caller.h"
#include "listen/ahead.h"

#include <stdio.h>
#include <strings.h>

#define ASK_MS 3000

/* Before 3.8, Kafka cancels a read from remote storage after the fetch's wait (KAFKA-15776), so a brief wait
 * would never return such records. DescribeTopicPartitions came with the same release. */
static bool broker_waits_for_tiers(const struct properties *p)
{
    struct client_conf conf = {.bootstrap = properties_get(p, "bootstrap.servers"),
                               .client_id = properties_get(p, "client.id"),
                               .timeout_ms = ASK_MS};
    struct caller c = {0};
    struct strbuf why = {0};
    const struct kp_api_versions_response *offered = NULL;
    bool found = false;
    int rc = caller_open(&c, &conf, &why);
    if (rc == 0) rc = caller_api_versions(&c, CALLER_ANY_NODE, &offered, &why);
    for (int32_t i = 0; rc == 0 && i < offered->api_keys_n; i++)
        found |= offered->api_keys[i].api_key == KP_API_DESCRIBE_TOPIC_PARTITIONS;

    caller_close(&c);
    strbuf_fini(&why);
    return found;
}

void brief_wait_set(struct properties *p)
{
    /* A second login could be slow, and would use up a key that is read from a pipe. */
    const char *protocol = properties_get(p, "security.protocol");
    if (protocol && strcasecmp(protocol, "PLAINTEXT") != 0) return;

    char text[8];
    snprintf(text, sizeof text, "%d", AHEAD_BRIEF_WAIT_MS);
    if (!properties_get(p, "fetch.max.wait.ms") && !properties_get(p, "fetch.wait.max.ms") &&
        !properties_get(p, "fetch.min.bytes") && broker_waits_for_tiers(p))
        properties_set(p, "fetch.max.wait.ms", text);
}
