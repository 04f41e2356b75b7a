/* Requests from anywhere, one after the other: "METHOD TARGET", a line's end, the body, a zero byte. The
 * first cluster's ARN is always ARN, and after each request its brokers are as they should be. */
#include "msk/msk.h"
#include "msk/nodes.h"

#include <stdlib.h>

#define ARN "arn:aws:kafka:r-1:1:cluster/c/00000000-0000-4000-8000-000000000000-1"
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static void check(const struct msk *m)
{
    size_t i, j;
    json_t *k, *node;
    json_array_foreach(msk_clusters(m), i, k)
    {
        struct strbuf b;
        strbuf_init(&b);
        ASSERT(msk_number(k, "info.numberOfBrokerNodes") ==
               (long)json_array_size(json_object_get(k, "nodes")));
        ASSERT(*msk_state(k) &&
               strncmp(msk_text(k, "info.clusterArn"), "arn:aws:kafka:r-1:1:cluster/", 28) == 0);
        json_array_foreach(json_object_get(k, "nodes"), j, node)
        {
            msk_node_settings(m, k, node, "/home", &b);
        }
        ASSERT(!strstr(msk_log_group(k, "brokerLogs"), ".."));
        strbuf_fini(&b);
    }
}
static void ask(struct msk *m, char *text, size_t n)
{
    const uint8_t dice[MSK_DICE] = {0};
    char *line = strsep(&text, "\n"), *method = strsep(&line, " ");
    if (!line || !text) return;
    const struct msk_request q = {.method = method,
                                  .target = line,
                                  .body = slice_of(text, n - (size_t)(text - method)),
                                  .now_ms = 1797610500000};
    struct msk_live_call live;
    struct msk_reply out;
    msk_answer(m, &q, &out, &live);
    ASSERT(!out.error || *msk_text(out.body, "message"));
    ASSERT(!out.error == (out.status < 300));
    char *answer = out.body ? json_dumps(out.body, 0) : NULL;
    ASSERT(!out.body || answer);
    free(answer);
    json_decref(out.body);
    json_decref(live.body);
    check(m);
    for (size_t i = json_array_size(msk_clusters(m)); i-- > 0;)
        if (msk_pending(json_array_get(msk_clusters(m), i)))
            msk_done(m, json_array_get(msk_clusters(m), i), n % 5 ? NULL : "why", q.now_ms, dice);
    check(m);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    static char first[] =
        "POST /v1/clusters\n{\"clusterName\":\"c\",\"kafkaVersion\":\"3.7.x\",\"numberOfBrokerNodes\":2,"
        "\"brokerNodeGroupInfo\":{\"clientSubnets\":[\"a\",\"b\"],\"instanceType\":\"t\"}}";
    struct msk m = {.brokers_max = 9};
    char *all = xstrndup((const char *)data, n), *begin = xstrdup(first);
    msk_init(&m, "r-1", "1");
    ask(&m, begin, strlen(first));
    ASSERT(strcmp(msk_text(json_array_get(msk_clusters(&m), 0), "info.clusterArn"), ARN) == 0);
    for (size_t at = 0; at < n;) {
        size_t one = strlen(all + at);
        ask(&m, all + at, one);
        at += one + 1;
    }
    msk_fini(&m);
    free(begin);
    free(all);
    return 0;
}
