#include "client/caller.h"
#include "kp/find_coordinator.h"
#include "shard/alone.h"
#include "base/version.h"

#include <stdlib.h>

/* An answer lives as long as the caller. */
struct kept {
    struct kept *next;
    struct client_call call;
    bool sent;
    int rc;
};
struct caller_loop {
    struct alone alone;
    struct kept *kept;
    int waiting;
};

static void answered(struct client_call *call, int rc)
{
    struct caller_loop *l = call->arg;
    CONTAINER_OF(call, struct kept, call)->rc = rc;
    l->waiting--;
}

struct client_call *caller_prepare(struct caller *c, int32_t node, int16_t key, const void *req, void *resp)
{
    struct kept *k = xcalloc(1, sizeof *k);
    client_call_init(&k->call);
    k->next = c->loop->kept;
    c->loop->kept = k;
    k->call.to = node == CALLER_ANY_NODE ? CLIENT_ANY : CLIENT_NODE;
    k->call.node = node;
    k->call.key = key;
    k->call.timeout_ms = c->timeout_ms;
    k->call.req = req;
    k->call.resp = resp;
    k->call.done = answered;
    k->call.arg = c->loop;
    return &k->call;
}

void caller_wait(struct caller *c)
{
    struct caller_loop *l = c->loop;
    /* A connection that ended meanwhile is noticed before it is used; and the clock is set. */
    shard_turn(&l->alone.shard, 0);
    for (struct kept *k = l->kept; k && !k->sent; k = k->next) {
        k->sent = true;
        l->waiting++;
        client_send(c->client, &k->call);
    }
    while (l->waiting) shard_turn(&l->alone.shard, INT64_MAX);
}

int caller_result(const struct client_call *call)
{
    return CONTAINER_OF(call, struct kept, call)->rc;
}

static int call_wait(struct caller *c, struct client_call *call, struct strbuf *why)
{
    caller_wait(c);
    c->version = call->version;
    if (caller_result(call)) strbuf_add_slice(why, strbuf_slice(&call->why));
    return caller_result(call);
}

int caller_open(struct caller *c, const struct client_conf *conf, struct strbuf *why)
{
    struct client_conf mine = *conf;
    struct kp_api_versions_request req;
    struct kp_api_versions_response resp;
    *c = (struct caller){.loop = xcalloc(1, sizeof *c->loop)};
    mine.impatient = true;
    arena_init(&c->arena);
    alone_init(&c->loop->alone);
    int rc = client_new(&c->loop->alone.shard, &mine, &c->client, why);
    if (rc) return rc;
    kp_api_versions_request_init(&req);
    req.client_software_name = slice_cstr("moldau");
    req.client_software_version = slice_cstr(version_number);
    return call_wait(c, caller_prepare(c, CALLER_ANY_NODE, KP_API_API_VERSIONS, &req, &resp), why);
}

void caller_forget(struct caller *c)
{
    for (struct kept *k = c->loop->kept, *next; k; k = next) {
        next = k->next;
        client_call_fini(&k->call);
        free(k);
    }
    c->loop->kept = NULL;
}

void caller_hand_over(struct caller *c)
{
    caller_forget(c);
    arena_fini(&c->arena);
    os_linux_hand_over(c->loop->alone.shard.os);
}

void caller_close(struct caller *c)
{
    if (!c->loop) return;
    caller_forget(c);
    if (c->client) client_free(c->client);
    alone_fini(&c->loop->alone);
    free(c->loop);
    arena_fini(&c->arena);
    *c = (struct caller){0};
}

int caller_call(struct caller *c, int32_t node, int16_t key, int16_t version_max, const void *req, void *resp,
                struct strbuf *why)
{
    struct client_call *call = caller_prepare(c, node, key, req, resp);
    call->version_max = version_max;
    return call_wait(c, call, why);
}

int caller_metadata(struct caller *c, const struct slice *topics, int32_t topics_n,
                    struct kp_metadata_response *out, struct strbuf *why)
{
    struct kp_metadata_request req;
    kp_metadata_request_init(&req);
    req.allow_auto_topic_creation = false;
    req.topics_n = topics_n < 0 ? -1 : topics_n;
    req.topics = arena_zalloc(&c->arena, (size_t)(topics_n > 0 ? topics_n : 0), sizeof *req.topics);
    for (int32_t i = 0; i < topics_n; i++) req.topics[i].name = topics[i];
    int rc = caller_call(c, CALLER_ANY_NODE, KP_API_METADATA, -1, &req, out, why);
    if (rc == 0) client_learn(c->client, out);
    return rc;
}

int caller_topic_in(const struct kp_metadata_response *m, struct slice name,
                    const struct kp_metadata_response_topic **out, struct strbuf *why)
{
    int32_t i = 0;
    while (i < m->topics_n && !slice_eq(m->topics[i].name, name)) i++;
    int rc = i < m->topics_n ? err_of_kafka(m->topics[i].error_code) : ERR_UNKNOWN_TOPIC_OR_PARTITION;
    if (rc == 0 && m->topics[i].partitions_n < 1) rc = ERR_LEADER_NOT_AVAILABLE;
    if (rc == 0) *out = &m->topics[i];
    else if (rc == ERR_UNKNOWN_TOPIC_OR_PARTITION)
        strbuf_printf(why, "topic %.*s does not exist", (int)name.n, (const char *)name.p);
    else strbuf_printf(why, "topic %.*s: %s", (int)name.n, (const char *)name.p, err_text(rc));
    return rc;
}

static int16_t coordinator_code(const struct client_call *call)
{
    return ((const struct kp_find_coordinator_response *)call->resp)->error_code;
}
static int coordinator(struct caller *c, int8_t type, struct slice name, int32_t *node, struct strbuf *why)
{
    struct kp_find_coordinator_request req;
    struct kp_find_coordinator_response resp;
    kp_find_coordinator_request_init(&req);
    req.key = name;
    req.key_type = type;
    struct client_call *call = caller_prepare(c, CALLER_ANY_NODE, KP_API_FIND_COORDINATOR, &req, &resp);
    call->version_max = 3; /* one key a request */
    call->code = coordinator_code;
    int rc = call_wait(c, call, why);
    if (rc) return rc;
    if (resp.error_code) {
        strbuf_add_cstr(why, kafka_error_text(resp.error_code));
        return -1000 - resp.error_code;
    }
    *node = resp.node_id;
    return 0;
}

int caller_group_coordinator(struct caller *c, struct slice group, int32_t *node, struct strbuf *why)
{
    return coordinator(c, 0, group, node, why);
}
int caller_txn_coordinator(struct caller *c, struct slice id, int32_t *node, struct strbuf *why)
{
    return coordinator(c, 1, id, node, why);
}

int caller_api_versions(struct caller *c, int32_t node, const struct kp_api_versions_response **out,
                        struct strbuf *why)
{
    struct kp_api_versions_request req;
    struct kp_api_versions_response *resp = arena_zalloc(&c->arena, 1, sizeof *resp);
    kp_api_versions_request_init(&req);
    req.client_software_name = slice_cstr("moldau");
    req.client_software_version = slice_cstr(version_number);
    *out = resp;
    int rc = caller_call(c, node, KP_API_API_VERSIONS, -1, &req, resp, why);
    while (rc == 0 && resp->api_keys_n > 0 &&
           resp->api_keys[resp->api_keys_n - 1].api_key >= KP_API_OWN_FIRST &&
           kp_api_find(resp->api_keys[resp->api_keys_n - 1].api_key))
        resp->api_keys_n--;
    return rc;
}

const char *caller_node_host(const struct caller *c, int32_t node, int *port)
{
    return client_node_host(c->client, node, port);
}
