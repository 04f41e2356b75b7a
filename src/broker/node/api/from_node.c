/* Tells the connections of other nodes from those of clients, because quotas and connection limits are for
 * clients only. A connection belongs to a node once it has sent a request that identifies a node, from a
 * principal with CLUSTER_ACTION. */
#include "api/handlers.h"

static bool key_is_internal(const struct req *r)
{
    switch (r->key) {
    case KP_API_ALLOCATE_PRODUCER_IDS:
    case KP_API_ALTER_PARTITION:
    case KP_API_ASSIGN_REPLICAS_TO_DIRS:
    case KP_API_BEGIN_QUORUM_EPOCH:
    case KP_API_BROKER_HEARTBEAT:
    case KP_API_BROKER_REGISTRATION:
    case KP_API_CONTROLLER_REGISTRATION:
    case KP_API_DELETE_SHARE_GROUP_STATE:
    case KP_API_END_QUORUM_EPOCH:
    case KP_API_ENVELOPE:
    case KP_API_FETCH_SNAPSHOT:
    case KP_API_INITIALIZE_SHARE_GROUP_STATE:
    case KP_API_READ_SHARE_GROUP_STATE:
    case KP_API_READ_SHARE_GROUP_STATE_SUMMARY:
    case KP_API_UPDATE_RAFT_VOTER:
    case KP_API_VOTE:
    case KP_API_WRITE_SHARE_GROUP_STATE:
    case KP_API_WRITE_TXN_MARKERS:
        return true;
    case KP_API_ADD_PARTITIONS_TO_TXN:
        return r->version >= 4;
    case KP_API_FETCH:
        return r->conn->listener->controller;
    case KP_API_OFFSET_FOR_LEADER_EPOCH: /* the body begins with the replica's id */
        return r->version >= 3 && r->body.n >= 4 && (int32_t)load_be32(r->body.p) >= 0;
    case KP_API_LIST_OFFSETS:
        return r->body.n >= 4 && (int32_t)load_be32(r->body.p) >= 0;
    default:
        return false;
    }
}

/* A node also sends requests that clients send, such as Produce for a dead letter. */
static bool client_id_is_internal(struct slice id)
{
    return slice_eq_cstr(id, "broker") || slice_eq_cstr(id, "follower") || slice_eq_cstr(id, "kraft");
}

bool api_classify(struct req *r, bool claims_node)
{
    struct conn *c = r->conn;
    if (c->internal) return true;
    if (claims_node && !req_broker(r)->conf.solo && api_is_node(r)) conn_set_internal(c);
    if (!c->provisional) return true;
    req_kill(r, "a connection limit is reached, and only other nodes may exceed it");
    return false;
}

bool api_admit(struct req *r)
{
    struct conn *c = r->conn;
    if (c->internal || !c->known) return true;
    bool claims = key_is_internal(r) || client_id_is_internal(r->client_id);
    /* Apache Kafka's nodes begin like any client, and a Fetch names its replica only once it is decoded. */
    if (!claims && (r->key == KP_API_API_VERSIONS || r->key == KP_API_FETCH)) return true;
    return api_classify(r, claims);
}
