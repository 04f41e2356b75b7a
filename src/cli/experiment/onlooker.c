#include "experiment/onlooker.h"
#include "base/text.h"
#include "kp/consumer_protocol_assignment.h"
#include "kp/describe_groups.h"
#include "kp/offset_fetch.h"

#include <stdlib.h>

struct onlooker {
    struct client *client;
    struct ledger *ledger;
    struct slice group;
    struct client_call call;
    struct kp_describe_groups_request req;
    struct kp_describe_groups_response resp;
    int members;
    int *owners; /* by partition */
    struct client_call offsets;
    struct kp_offset_fetch_request offsets_req;
    struct kp_offset_fetch_request_topic offsets_topic;
    struct kp_offset_fetch_response offsets_resp;
};

/* -1: not one of ours. */
static int consumer_of(const struct onlooker *k, struct slice client_id)
{
    static const char prefix[] = "consumer-";
    int64_t n;
    if (client_id.n < sizeof prefix || memcmp(client_id.p, prefix, sizeof prefix - 1) != 0) return -1;
    struct slice digits = slice_of(client_id.p + sizeof prefix - 1, client_id.n - (sizeof prefix - 1));
    return text_i64(digits, &n) && n > 0 && n <= k->ledger->consumers_n ? (int)n - 1 : -1;
}
static void take_member(struct onlooker *k,
                        const struct kp_describe_groups_response_described_group_member *m)
{
    struct kp_reader r = kp_reader_of(m->member_assignment);
    struct kp_consumer_protocol_assignment a;
    int16_t version = kp_read_i16(&r);
    int consumer = consumer_of(k, m->client_id);
    if (r.err || version < 0 ||
        kp_consumer_protocol_assignment_read(&r, &k->call.arena, version > 3 ? 3 : version, &a))
        return;
    for (int32_t t = 0; t < a.assigned_partitions_n; t++)
        for (int32_t i = 0; i < a.assigned_partitions[t].partitions_n; i++) {
            int32_t p = a.assigned_partitions[t].partitions[i];
            if (p >= 0 && p < k->ledger->partitions_n) k->owners[p] = consumer;
        }
}
static void look_done(struct client_call *call, int rc)
{
    struct onlooker *k = call->arg;
    if (rc || !k->resp.groups_n || k->resp.groups[0].error_code) return;
    k->members = k->resp.groups[0].members_n;
    if (!slice_eq_cstr(k->resp.groups[0].group_state, "Stable")) {
        if (k->members) k->members = -1;
        return;
    }
    for (int32_t i = 0; i < k->ledger->partitions_n; i++) k->owners[i] = -1;
    for (int32_t i = 0; i < k->resp.groups[0].members_n; i++) take_member(k, &k->resp.groups[0].members[i]);
    ledger_looked(k->ledger, k->owners);
}
static void offsets_done(struct client_call *call, int rc)
{
    struct onlooker *k = call->arg;
    const struct kp_offset_fetch_response *m = &k->offsets_resp;
    if (rc || m->error_code || !m->topics_n) return;
    for (int32_t i = 0; i < m->topics[0].partitions_n; i++) {
        int32_t p = m->topics[0].partitions[i].partition_index;
        int64_t offset = m->topics[0].partitions[i].committed_offset;
        if (p < 0 || p >= k->ledger->partitions_n) continue;
        k->ledger->partitions[p].positioned |= offset >= 0;
        /* What consumers say comes sooner, and an answer may be older than that. */
        if (offset > k->ledger->partitions[p].committed) ledger_committed(k->ledger, p, offset);
    }
}
int onlooker_members(const struct onlooker *k)
{
    return k->members;
}
void onlooker_look(struct onlooker *k)
{
    if (!k->offsets.client) client_send(k->client, &k->offsets);
    if (!k->call.client) client_send(k->client, &k->call);
}

struct onlooker *onlooker_new(struct shard *s, const struct client_conf *cluster, const char *group,
                              const char *topic, struct ledger *l)
{
    struct onlooker *k = xcalloc(1, sizeof *k);
    struct client_conf c = *cluster;
    c.client_id = "look";
    c.timeout_ms = 5000;
    struct strbuf why;
    strbuf_init(&why);
    *k = (struct onlooker){.ledger = l, .group = slice_cstr(group)};
    k->owners = xcalloc((size_t)l->partitions_n, sizeof *k->owners);
    int rc = client_new(s, &c, &k->client, &why);
    ASSERT(rc == 0); /* the producer reads the same list first */
    strbuf_fini(&why);
    client_call_init(&k->call);
    kp_describe_groups_request_init(&k->req);
    k->req.groups = &k->group;
    k->req.groups_n = 1;
    k->call.to = CLIENT_GROUP;
    k->call.name = k->group;
    k->call.key = KP_API_DESCRIBE_GROUPS;
    k->call.req = &k->req;
    k->call.resp = &k->resp;
    k->call.done = look_done;
    k->call.arg = k;
    client_call_init(&k->offsets);
    kp_offset_fetch_request_init(&k->offsets_req);
    k->offsets_topic.name = slice_cstr(topic);
    k->offsets_topic.partition_indexes = xcalloc((size_t)l->partitions_n, sizeof(int32_t));
    k->offsets_topic.partition_indexes_n = l->partitions_n;
    for (int32_t i = 0; i < l->partitions_n; i++) k->offsets_topic.partition_indexes[i] = i;
    k->offsets_req.group_id = k->group;
    k->offsets_req.topics = &k->offsets_topic;
    k->offsets_req.topics_n = 1;
    k->offsets.to = CLIENT_GROUP;
    k->offsets.name = k->group;
    k->offsets.key = KP_API_OFFSET_FETCH;
    k->offsets.version_max = 7; /* for one group, and the last that Kafka 2.8 has */
    k->offsets.req = &k->offsets_req;
    k->offsets.resp = &k->offsets_resp;
    k->offsets.done = offsets_done;
    k->offsets.arg = k;
    return k;
}
void onlooker_free(struct onlooker *k)
{
    client_call_fini(&k->call);
    client_call_fini(&k->offsets);
    free(k->offsets_topic.partition_indexes);
    client_free(k->client);
    free(k->owners);
    free(k);
}
