#include "client/caller.h"
#include "client/client_int.h"
#include "kp/find_coordinator.h"
#include "shard/alone.h"
#include "base/hash.h"
#include "base/map.h"
#include "base/version.h"

#include <stdlib.h>

/* A broker serves a connection's requests in turn, and all of a batch must fit into one timeout. */
#define PREFETCH_BATCH 128
#define FIND_ONE_COORDINATOR 3 /* the last version with one key a request */

/* An answer lives as long as the caller. */
struct kept {
    struct kept *next;
    struct client_call call;
    bool sent;
    int rc;
    /* Only a prefetched call has these. */
    struct list link;
    struct slice signature;
    max_align_t response[];
};
struct caller_loop {
    struct alone alone;
    struct kept *kept;
    int waiting;
    struct list unsent;    /* prefetches */
    struct map prefetched; /* unused results, by signature */
};

static void answered(struct client_call *call, int rc)
{
    struct caller_loop *l = call->arg;
    CONTAINER_OF(call, struct kept, call)->rc = rc;
    l->waiting--;
}

static void kept_add(struct caller_loop *l, struct kept *k)
{
    k->next = l->kept;
    l->kept = k;
}

static struct kept *kept_new(struct caller *c, int32_t node, int16_t key, const void *req,
                             size_t response_bytes)
{
    struct kept *k = xcalloc(1, sizeof *k + response_bytes);
    client_call_init(&k->call);
    k->call.to = node == CALLER_ANY_NODE ? CLIENT_ANY : CLIENT_NODE;
    k->call.node = node;
    k->call.key = key;
    k->call.timeout_ms = c->timeout_ms;
    k->call.req = req;
    k->call.done = answered;
    k->call.arg = c->loop;
    return k;
}

struct client_call *caller_prepare(struct caller *c, int32_t node, int16_t key, const void *req, void *resp)
{
    struct kept *k = kept_new(c, node, key, req, 0);
    k->call.resp = resp;
    kept_add(c->loop, k);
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

const void *caller_response(const struct client_call *call)
{
    return call && caller_result(call) == 0 ? call->resp : NULL;
}

/* ---- prefetching ---- */
/* Returns bytes on the heap that are equal for equal calls. */
static struct slice call_signature(const struct client_call *call)
{
    const struct kp_api *api = kp_api_find(call->key);
    int16_t version = call->version_max < 0 ? api->version_max_stable : call->version_max;
    struct kp_writer w;
    kp_writer_init(&w, 256);
    kp_write_i32(&w, call->node);
    kp_write_i16(&w, call->key);
    kp_write_i16(&w, version);
    api->request->write(&w, version, call->req);
    struct slice signature = slice_own(slice_of(w.p, w.n));
    kp_writer_fini(&w);
    return signature;
}

static bool kept_has_signature(const void *k, const void *signature)
{
    return slice_eq(((const struct kept *)k)->signature, *(const struct slice *)signature);
}

/* Moves an unused result to those that caller_forget frees. Returns NULL if there is none. */
static struct kept *prefetched_take(struct caller_loop *l, struct slice signature)
{
    struct kept *k =
        map_del(&l->prefetched, hash_bytes(0, signature.p, signature.n), &signature, kept_has_signature);
    if (k) kept_add(l, k);
    return k;
}

struct client_call *caller_prefetch(struct caller *c, int32_t node, int16_t key, int16_t version_max,
                                    const void *req)
{
    struct kept *k = kept_new(c, node, key, req, kp_api_find(key)->response->shape->size);
    k->call.resp = k->response;
    k->call.version_max = version_max;
    k->signature = call_signature(&k->call);
    k->sent = true; /* caller_wait must not send it */
    k->rc = ERR_BUSY;
    list_push_back(&c->loop->unsent, &k->link);
    return &k->call;
}

/* Returns false if a node has failed to respond. */
static bool prefetch_send_batch(struct caller *c)
{
    struct caller_loop *l = c->loop;
    struct kept *batch[PREFETCH_BATCH];
    int n = 0;
    bool responded = true;
    caller_wait(c);
    for (; n < PREFETCH_BATCH && !list_empty(&l->unsent); n++) {
        batch[n] = LIST_ENTRY(list_pop_front(&l->unsent), struct kept, link);
        l->waiting++;
        client_send(c->client, &batch[n]->call);
    }
    /* A node handles them in turn, so the timeout is for the next response and not for all. */
    for (int before; (before = l->waiting) > 0;) {
        shard_turn(c->client->shard, INT64_MAX);
        for (int i = 0; i < n && l->waiting < before; i++)
            if (batch[i]->call.client && batch[i]->call.peer) call_renew_deadline(&batch[i]->call);
    }

    for (int i = 0; i < n; i++) {
        struct kept *k = batch[i];
        (void)prefetched_take(l, k->signature); /* the newer result replaces it */
        map_put(&l->prefetched, hash_bytes(0, k->signature.p, k->signature.n), k);
        bool retried_in_vain = k->call.answered;
        responded &= (k->rc == 0 && !retried_in_vain) || k->rc == ERR_UNSUPPORTED_VERSION;
    }
    return responded;
}

void caller_prefetch_wait(struct caller *c)
{
    struct caller_loop *l = c->loop;
    for (bool responded = true; !list_empty(&l->unsent);)
        if (responded) responded = prefetch_send_batch(c);
        else kept_add(l, LIST_ENTRY(list_pop_front(&l->unsent), struct kept, link));
}

void caller_prefetch_end(struct caller *c)
{
    ASSERT(list_empty(&c->loop->unsent));
    MAP_FOREACH(it, struct kept, k, &c->loop->prefetched) kept_add(c->loop, k);
    map_fini(&c->loop->prefetched);
    map_init(&c->loop->prefetched);
}

/* Returns the prefetched call whose result this one gets, or NULL. */
static struct client_call *call_take_prefetched(struct caller_loop *l, struct client_call *call)
{
    if (!l->prefetched.n) return NULL;
    struct slice signature = call_signature(call);
    struct kept *k = prefetched_take(l, signature);
    slice_drop(&signature);
    if (!k) return NULL;
    CONTAINER_OF(call, struct kept, call)->sent = true;
    if (k->rc == 0) memcpy(call->resp, k->response, kp_api_find(call->key)->response->shape->size);
    return &k->call;
}

/* ---- blocking calls ---- */
static int call_wait(struct caller *c, struct client_call *call, struct strbuf *why)
{
    struct client_call *prefetched = call_take_prefetched(c->loop, call);
    if (prefetched) call = prefetched;
    else caller_wait(c);
    c->version = call->version;
    c->was_prefetched = prefetched != NULL;
    if (caller_result(call)) strbuf_add_slice(why, strbuf_slice(&call->why));
    return caller_result(call);
}

int64_t caller_timeout_ms(const struct caller *c)
{
    return c->timeout_ms > 0 ? c->timeout_ms : c->client->conf.timeout_ms;
}

int caller_open(struct caller *c, const struct client_conf *conf, struct strbuf *why)
{
    struct client_conf mine = *conf;
    struct kp_api_versions_request req;
    struct kp_api_versions_response resp;
    *c = (struct caller){.loop = xcalloc(1, sizeof *c->loop)};
    mine.impatient = true;
    list_init(&c->loop->unsent);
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
        slice_drop(&k->signature);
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
    caller_prefetch_end(c);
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
    struct kp_find_coordinator_response resp = {0};
    kp_find_coordinator_request_init(&req);
    req.key = name;
    req.key_type = type;
    struct client_call *call = caller_prepare(c, CALLER_ANY_NODE, KP_API_FIND_COORDINATOR, &req, &resp);
    call->version_max = FIND_ONE_COORDINATOR;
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

int32_t *caller_prefetch_coordinators(struct caller *c, const struct slice *groups, int n)
{
    int32_t *nodes = arena_zalloc(&c->arena, (size_t)n, sizeof *nodes);
    struct {
        struct kp_find_coordinator_request req;
        struct client_call *call;
    } *v = arena_zalloc(&c->arena, (size_t)n, sizeof *v);
    for (int i = 0; i < n; i++) {
        v[i].req.key = groups[i];
        v[i].call =
            caller_prefetch(c, CALLER_ANY_NODE, KP_API_FIND_COORDINATOR, FIND_ONE_COORDINATOR, &v[i].req);
        v[i].call->code = coordinator_code;
    }
    caller_prefetch_wait(c);

    for (int i = 0; i < n; i++) {
        const struct kp_find_coordinator_response *resp = caller_response(v[i].call);
        nodes[i] = resp && !resp->error_code ? resp->node_id : -1;
    }
    return nodes;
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
