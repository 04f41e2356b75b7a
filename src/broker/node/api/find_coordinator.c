/* FindCoordinator. */
#include "api/coordinator_topic.h"
#include "api/handlers.h"
#include "coord/groups.h"
#include "coord/shares.h"
#include "coord/txns.h"
#include "kp/find_coordinator.h"

struct finding {
    struct req *r;
    struct kp_find_coordinator_request in;
};

enum { KEY_GROUP, KEY_TRANSACTION, KEY_SHARE };

static const char *topic_of(int8_t key_type)
{
    return key_type == KEY_TRANSACTION ? TXNS_TOPIC : key_type == KEY_SHARE ? SHARES_TOPIC : GROUPS_TOPIC;
}

/* group:topic id:partition */
static bool is_share_key(struct slice key)
{
    struct slice rest = key, part[3];
    for (int i = 2; i > 0; i--) { /* the group's name may have colons */
        const uint8_t *colon = rest.n ? memrchr(rest.p, ':', rest.n) : NULL;
        if (!colon) return false;
        part[i] = slice_of(colon + 1, rest.n - (size_t)(colon - rest.p) - 1);
        rest.n -= part[i].n + 1;
    }
    part[0] = rest;
    struct uuid id;
    bool digits = part[2].n > 0 && part[2].n < 10;
    for (size_t i = 0; i < part[2].n; i++) digits &= part[2].p[i] >= '0' && part[2].p[i] <= '9';
    return part[0].n > 0 && digits && uuid_parse(part[1], &id) == 0;
}

static int16_t find_denied(struct req *r, int8_t type, struct slice key)
{
    if (type == KEY_GROUP && !api_authorize(r, ACL_DESCRIBE, ACL_GROUP, key))
        return KERR_GROUP_AUTHORIZATION_FAILED;
    if (type == KEY_TRANSACTION && !api_authorize(r, ACL_DESCRIBE, ACL_TRANSACTIONAL_ID, key))
        return KERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
    return type == KEY_SHARE && !api_authorize_cluster(r, ACL_CLUSTER_ACTION)
               ? KERR_CLUSTER_AUTHORIZATION_FAILED
               : 0;
}

/* Any replica may be the coordinator by now. The wrong ones refuse the client, which then asks again. */
static int32_t guess(struct broker *b, const char *topic, struct slice key)
{
    int32_t index = coord_partition(b, topic, key);
    if (index < 0) return -1;
    const struct image_part *p = &image_topic(&b->image, slice_cstr(topic))->parts[index];
    return p->replicas_n > 0 ? p->replicas[prng_next(&b->prng) % (uint64_t)p->replicas_n] : -1;
}

static void find_one(struct finding *f, struct slice key, struct kp_find_coordinator_response_coordinator *o)
{
    struct broker *b = req_broker(f->r);
    kp_find_coordinator_response_coordinator_init(o);
    o->key = key;
    o->node_id = -1;
    o->port = -1;
    o->error_code = find_denied(f->r, f->in.key_type, key);
    if (o->error_code) {
        if (f->r->version < 4) o->error_message = slice_cstr(kafka_error_text(o->error_code));
        return;
    }
    if (f->in.key_type == KEY_SHARE && !is_share_key(key)) {
        o->error_code = KERR_INVALID_REQUEST;
        return;
    }
    if ((uint8_t)f->in.key_type > KEY_SHARE) {
        o->error_code = KERR_INVALID_REQUEST;
        o->error_message = slice_cstr(kafka_error_text(o->error_code));
        return;
    }
    const char *topic = topic_of(f->in.key_type);
    int32_t node = api_asks_in_vain(f->r) ? guess(b, topic, key) : coord_node(b, topic, key);
    const struct image_endpoint *e = node < 0 ? NULL : broker_endpoint(b, f->r->conn, node);
    if (!e) {
        o->error_code = KERR_COORDINATOR_NOT_AVAILABLE;
        o->error_message = slice_cstr(kafka_error_text(o->error_code));
        return;
    }
    o->node_id = node;
    o->host = e->host;
    o->port = e->port;
}

static void answer_find(void *arg)
{
    struct finding *f = arg;
    struct req *r = f->r;
    struct kp_find_coordinator_response out;
    kp_find_coordinator_response_init(&out);
    if (r->version >= 4) {
        out.coordinators_n = f->in.coordinator_keys_n;
        out.coordinators = arena_zalloc(&r->arena, (size_t)out.coordinators_n, sizeof *out.coordinators);
        for (int32_t i = 0; i < out.coordinators_n; i++)
            find_one(f, f->in.coordinator_keys[i], &out.coordinators[i]);
    } else {
        struct kp_find_coordinator_response_coordinator o;
        find_one(f, f->in.key, &o);
        out.error_code = o.error_code;
        out.error_message = o.error_code ? o.error_message : slice_cstr("NONE");
        out.node_id = o.node_id;
        out.host = o.host;
        out.port = o.port;
    }
    API_REPLY(r, find_coordinator, &out);
}

/* A key that is denied or invalid does not create the coordinators' topic. */
static bool needs_topic(struct req *r, int8_t type, struct slice key)
{
    if (type == KEY_GROUP) return api_may(r, ACL_DESCRIBE, ACL_GROUP, key);
    if (type == KEY_TRANSACTION) return api_may(r, ACL_DESCRIBE, ACL_TRANSACTIONAL_ID, key);
    return type == KEY_SHARE && is_share_key(key) &&
           api_may(r, ACL_CLUSTER_ACTION, ACL_CLUSTER, slice_cstr(ACL_CLUSTER_NAME));
}

void api_find_coordinator(struct req *r)
{
    struct broker *b = req_broker(r);
    struct finding *f = arena_zalloc(&r->arena, 1, sizeof *f);
    f->r = r;
    if (!API_READ(r, find_coordinator, &f->in)) return;
    const char *topic = topic_of(f->in.key_type);
    const struct slice *keys = r->version >= 4 ? f->in.coordinator_keys : &f->in.key;
    int32_t keys_n = r->version >= 4 ? f->in.coordinator_keys_n : 1;
    bool missing = !image_topic(&b->image, slice_cstr(topic)), creates = false;
    for (int32_t i = 0; missing && !creates && i < keys_n; i++)
        creates = needs_topic(r, f->in.key_type, keys[i]);
    if (creates) coordinator_topic_create(r, topic, answer_find, f);
    else answer_find(f);
}
