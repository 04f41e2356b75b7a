/* From a request's key to its handler. */
#include "api/api.h"
#include "api/handlers.h"
#include "api/protected.h"
#include "kp/kp_api.h"

#include <stdio.h>

#define IN_VAIN_NS 1000000000 /* a command that asks several times in a row is done by then */

static const struct api_handler handlers[] = {
#define X(KEY, fn, min, max) {KP_API_##KEY, min, max, fn},
    API_HANDLERS(X)
#undef X
};

const struct api_handler *api_handlers(int *n)
{
    *n = (int)NELEMS(handlers);
    return handlers;
}

bool api_served(const struct req *r, int16_t key)
{
    const struct broker *b = r->net->shard->broker;
    bool telemetry = key == KP_API_GET_TELEMETRY_SUBSCRIPTIONS || key == KP_API_PUSH_TELEMETRY;
    if (telemetry && !conf_bool(&b->conf, CONF_MOLDAU_METRICS_CLIENTS_ENABLE)) return false;
    return kp_api_find(key)->on & (r->conn->listener->controller ? KP_ON_CONTROLLER : KP_ON_BROKER);
}

bool api_asks_in_vain(struct req *r)
{
    struct conn *c = r->conn;
    int64_t now = os_mono_ns(r->net->shard->os);
    if (!req_broker(r)->isolated || c->of_node) c->asked_way_ns = 0;
    else if (!c->asked_way_ns) c->asked_way_ns = now;
    return c->asked_way_ns && now - c->asked_way_ns >= IN_VAIN_NS;
}

static void kill_unsupported(struct req *r)
{
    const struct kp_api *known = kp_api_find(r->key);
    char why[160], here[48] = "no version is";
    for (size_t i = 0; i < NELEMS(handlers); i++)
        if (handlers[i].key == r->key && api_served(r, r->key))
            snprintf(here, sizeof here, "%d to %d are", handlers[i].min, handlers[i].max);
    snprintf(why, sizeof why, "version %d of API key %d (%s) is not supported: %s", r->version, r->key,
             known ? known->name : "unknown", known ? here : "Kafka has no such key");
    req_kill(r, why);
}

/* The quorum's core is on one shard, that of the controller listeners. */
static bool changes_voters(const struct req *r)
{
    return r->key == KP_API_ADD_RAFT_VOTER || r->key == KP_API_REMOVE_RAFT_VOTER;
}

static bool only_controllers_answer(struct req *r)
{
    const struct conf *c = &req_broker(r)->conf;
    if (r->conn->listener->controller || (conf_alone(c) && (c->solo || !changes_voters(r)))) return false;
    return kp_api_find(r->key)->forwardable;
}

/* The first message of a ZooKeeper client looks like Produce 0. Its protocol version, 0, and the last
 * transaction it has seen, none, stand where the header of a request does; what is left are a timeout, a
 * session and its password of 16 bytes. */
static bool is_of_zookeeper(const struct req *r)
{
    return r->key == KP_API_PRODUCE && r->version == 0 && r->correlation == 0 && !r->client_id.n &&
           (r->body.n == 34 || r->body.n == 35) && load_be32(r->body.p + 14) == 16;
}

void api_handle(struct req *r)
{
    for (size_t i = 0; i < NELEMS(handlers); i++) {
        const struct api_handler *h = &handlers[i];
        if (h->key != r->key) continue;
        if (!r->origin && !api_served(r, r->key)) break;
        if (r->key == KP_API_API_VERSIONS) { /* any version gets an answer (KIP-511) */
            h->handle(r);
            return;
        }
        /* Produce lists 0 because librdkafka looks for it, and refuses what has no schema any more. */
        int16_t least = r->key == KP_API_PRODUCE ? KP_PRODUCE_FIRST : h->min;
        if (r->version >= least && r->version <= h->max) {
            if (!only_controllers_answer(r)) h->handle(r);
            else if (!protected_refuse_deletion(r) && !protected_refuse_settings(r) && !api_configs_split(r))
                api_forward(r);
            return;
        }
        if (is_of_zookeeper(r)) {
            req_kill(r, "the client uses the ZooKeeper protocol, which brokers do not support: pass this "
                        "address to --bootstrap-server instead of --zookeeper");
            return;
        }
        if (r->key == KP_API_PRODUCE && r->version >= 0 && r->version < KP_PRODUCE_FIRST) {
            produce_refuse_old(r);
            return;
        }
        break;
    }
    kill_unsupported(r);
}

void api_answer_here(struct req *r)
{
    size_t i = 0;
    while (handlers[i].key != r->key) i++;
    handlers[i].handle(r);
}

static bool is_transactional(const struct req *r)
{
    if (r->key == KP_API_PRODUCE && r->version >= 3) { /* it begins with the transactional id */
        struct kp_reader in = kp_reader_of(r->body);
        return kp_read_string(&in, KP_NULLABLE | (r->version >= 9 ? KP_COMPACT : 0)).p != NULL;
    }
    return r->key == KP_API_TXN_OFFSET_COMMIT || r->key == KP_API_END_TXN ||
           r->key == KP_API_ADD_PARTITIONS_TO_TXN || r->key == KP_API_ADD_OFFSETS_TO_TXN;
}

void api_dispatch(struct req *r)
{
    if (!login_allows(r) || !api_admit(r)) return;
    if (r->bare) api_sasl_authenticate(r);
    /* Without KIP-890, a late request could become a part of the client's next transaction. */
    else if (r->conn->left && is_transactional(r))
        req_kill(r, "the client left before its transactional request was read; the request is dropped");
    else api_handle(r);
}
