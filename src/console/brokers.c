#include "console/brokers.h"
#include "kp/describe_cluster.h"

#include <stdlib.h>

#define PROBE_MS 2500
#define PROBE_AGE_MS_MAX 5000 /* while a page asks, a probe ends more often than this */
#define BROKERS_MAX 1000

struct known_broker {
    struct list link;
    int32_t id;
    json_t *address; /* host, port and rack, as last listed; empty if it never was */
    int64_t leaders, replicas;
    bool is_listed, is_registered;
    int64_t probed_ms;       /* when the last probe ended */
    int64_t silent_since_ms; /* on the wall clock; 0: it responded to the last probe */
    struct client_call probe;
    struct kp_metadata_response response;
};
struct brokers {
    struct cluster *cluster;
    struct client *client;
    struct kp_metadata_request request; /* for no topics */
    struct client_call registrations;
    struct kp_describe_cluster_request registrations_request;
    struct kp_describe_cluster_response registrations_response;
    bool knows_registrations;
    struct list all;
    int n;
};

static void probe_done(struct client_call *call, int rc)
{
    struct known_broker *x = CONTAINER_OF(call, struct known_broker, probe);
    const struct brokers *b = call->arg;
    x->probed_ms = os_mono_ms(b->cluster->console->shard.os);
    if (rc == 0) x->silent_since_ms = 0;
    else if (!x->silent_since_ms) x->silent_since_ms = os_wall_ms(b->cluster->console->shard.os) - PROBE_MS;
}

/* Returns NULL if there are too many. */
static struct known_broker *broker_need(struct brokers *b, int32_t id)
{
    LIST_FOREACH(it, &b->all)
    {
        if (LIST_ENTRY(it, struct known_broker, link)->id == id)
            return LIST_ENTRY(it, struct known_broker, link);
    }
    if (id < 0 || b->n == BROKERS_MAX) return NULL;

    struct known_broker *x = xcalloc(1, sizeof *x);
    x->id = id;
    x->address = json_object();
    client_call_init(&x->probe);
    x->probe.to = CLIENT_NODE;
    x->probe.node = id;
    x->probe.key = KP_API_METADATA;
    x->probe.req = &b->request;
    x->probe.resp = &x->response;
    x->probe.timeout_ms = PROBE_MS;
    x->probe.done = probe_done;
    x->probe.arg = b;
    list_push_back(&b->all, &x->link);
    b->n++;
    return x;
}

static void broker_free(struct brokers *b, struct known_broker *x)
{
    list_remove(&x->link);
    b->n--;
    client_call_fini(&x->probe);
    json_decref(x->address);
    free(x);
}

static void address_set(struct known_broker *x, struct slice host, int32_t port, struct slice rack)
{
    json_object_update_new(x->address, json_pack("{s:o, s:i, s:o}", "host", json_of_text(host), "port", port,
                                                 "rack", json_of_text(rack)));
}

/* Returns true if a broker that metadata does not list is left. */
static bool brokers_prune(struct brokers *b)
{
    bool is_missing = false;
    LIST_FOREACH(it, &b->all)
    {
        struct known_broker *x = LIST_ENTRY(it, struct known_broker, link);
        if (x->is_listed) continue;
        if (x->replicas || x->is_registered) is_missing = true;
        else broker_free(b, x);
    }
    return is_missing;
}

/* Before Kafka 4.0, the response has no fenced brokers, or the request is not supported. */
static void registrations_done(struct client_call *call, int rc)
{
    struct brokers *b = call->arg;
    const struct kp_describe_cluster_response *r = &b->registrations_response;
    if (rc && rc != ERR_UNSUPPORTED_VERSION) return;

    b->knows_registrations = true;
    LIST_FOREACH(it, &b->all)
    {
        struct known_broker *x = LIST_ENTRY(it, struct known_broker, link);
        x->is_registered = x->is_listed;
    }
    for (int32_t i = 0; rc == 0 && i < r->brokers_n; i++) {
        struct known_broker *x = broker_need(b, r->brokers[i].broker_id);
        if (!x) continue;
        x->is_registered = true;
        address_set(x, r->brokers[i].host, r->brokers[i].port, r->brokers[i].rack);
    }
    brokers_prune(b);
}

static void partition_count(struct brokers *b, const struct kp_metadata_response_partition *p)
{
    for (int32_t i = 0; i < p->replica_nodes_n; i++) {
        struct known_broker *x = broker_need(b, p->replica_nodes[i]);
        if (!x) continue;
        x->replicas++;
        x->leaders += p->leader_id == x->id;
    }
}

void brokers_learn(struct brokers *b, const struct kp_metadata_response *m)
{
    LIST_FOREACH(it, &b->all)
    {
        struct known_broker *x = LIST_ENTRY(it, struct known_broker, link);
        x->leaders = x->replicas = 0;
        x->is_listed = false;
    }
    client_learn(b->client, &(struct kp_metadata_response){.brokers = m->brokers, .brokers_n = m->brokers_n});
    for (int32_t i = 0; i < m->brokers_n; i++) {
        const struct kp_metadata_response_broker *listed = &m->brokers[i];
        struct known_broker *x = broker_need(b, listed->node_id);
        if (!x) continue;
        x->is_listed = x->is_registered = true;
        address_set(x, listed->host, listed->port, listed->rack);
    }

    for (int32_t t = 0; t < m->topics_n; t++)
        for (int32_t i = 0; i < m->topics[t].partitions_n; i++)
            partition_count(b, &m->topics[t].partitions[i]);
    if ((brokers_prune(b) || !b->knows_registrations) && !b->registrations.client)
        client_send(b->client, &b->registrations);
}

int32_t brokers_next_listed(struct brokers *b, int32_t after)
{
    int32_t next = -1;
    LIST_FOREACH(it, &b->all)
    {
        const struct known_broker *x = LIST_ENTRY(it, struct known_broker, link);
        if (x->is_listed && x->id > after && (next < 0 || x->id < next)) next = x->id;
    }
    return next;
}

void brokers_put(struct ask *a)
{
    struct brokers *b = a->cluster->brokers;
    json_t *rows = json_array();
    int64_t now_ms = os_mono_ms(a->console->shard.os);
    int up = 0;
    LIST_FOREACH(it, &b->all)
    {
        struct known_broker *x = LIST_ENTRY(it, struct known_broker, link);
        if (x->is_listed && now_ms - x->probed_ms > PROBE_AGE_MS_MAX) x->silent_since_ms = 0;
        bool is_up = x->is_listed && !x->silent_since_ms;
        json_t *row =
            json_pack("{s:i, s:I, s:I, s:b, s:b, s:o}", "id", x->id, "leaders", (json_int_t)x->leaders,
                      "replicas", (json_int_t)x->replicas, "listed", x->is_listed, "up", is_up,
                      "silent_since_ms", json_of_count(x->silent_since_ms ? x->silent_since_ms : -1));
        json_object_update(row, x->address);
        json_array_append_new(rows, row);
        up += is_up;
    }
    if (ask_role(a, "")) ask_put(a, "{s:O?, s:O}", "id", a->cluster->id, "brokers", rows);
    ask_put(a, "{s:i, s:i}", "broker_count", b->n, "brokers_up", up);
    json_decref(rows);
}

void brokers_read(struct ask *a)
{
    struct brokers *b = a->cluster->brokers;
    LIST_FOREACH(it, &b->all)
    {
        struct known_broker *x = LIST_ENTRY(it, struct known_broker, link);
        if (x->is_listed && !x->probe.client) client_send(b->client, &x->probe);
    }
    brokers_put(a);
}

int brokers_new(struct cluster *c, struct brokers **out, struct strbuf *why)
{
    struct brokers *b = *out = xcalloc(1, sizeof *b);
    b->cluster = c;
    list_init(&b->all);
    kp_metadata_request_init(&b->request);
    b->request.topics_n = 0;

    kp_describe_cluster_request_init(&b->registrations_request);
    b->registrations_request.include_fenced_brokers = true;
    client_call_init(&b->registrations);
    b->registrations.key = KP_API_DESCRIBE_CLUSTER;
    b->registrations.req = &b->registrations_request;
    b->registrations.resp = &b->registrations_response;
    b->registrations.done = registrations_done;
    b->registrations.arg = b;
    return client_new(&c->console->shard, &c->client, &b->client, why);
}

void brokers_free(struct brokers *b)
{
    if (!b) return;
    LIST_FOREACH(it, &b->all) broker_free(b, LIST_ENTRY(it, struct known_broker, link));
    client_call_fini(&b->registrations);
    if (b->client) client_free(b->client);
    free(b);
}
