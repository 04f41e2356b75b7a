/* Between the core's requests and Kafka's messages, as this node sends them. Those that come are read in
 * api/quorum.c. */
#include "controller/kraft_int.h"
#include "kp/add_raft_voter.h"
#include "kp/begin_quorum_epoch.h"
#include "kp/end_quorum_epoch.h"
#include "kp/fetch.h"
#include "kp/fetch_snapshot.h"
#include "kp/remove_raft_voter.h"
#include "kp/update_raft_voter.h"
#include "kp/vote.h"

#include <stdlib.h>

static struct slice cluster_id(const struct kraft *k)
{
    return slice_cstr(k->c->zero->node->cluster_id);
}

/* One topic with one partition, as all of these have it. */
#define ONE_PARTITION(a, q, name_field, topic_type, partition_type, part)                                    \
    struct topic_type *t_ = arena_zalloc(a, 1, sizeof *t_);                                                  \
    struct partition_type *part = arena_zalloc(a, 1, sizeof *part);                                          \
    topic_type##_init(t_);                                                                                   \
    partition_type##_init(part);                                                                             \
    t_->name_field = slice_cstr(METADATA_TOPIC);                                                             \
    t_->partitions = part, t_->partitions_n = 1;                                                             \
    (q)->topics = t_, (q)->topics_n = 1

/* Endpoints have the same form in all messages, under names of their own. */
#define PUT_ENDPOINTS(a, from, from_n, to, to_n)                                                             \
    do {                                                                                                     \
        (to) = arena_zalloc(a, (size_t)(from_n), sizeof *(to));                                              \
        (to_n) = (from_n);                                                                                   \
        for (int32_t i_ = 0; i_ < (from_n); i_++) {                                                          \
            (to)[i_].name = arena_slice_dup(a, (from)[i_].name);                                             \
            (to)[i_].host = arena_slice_dup(a, (from)[i_].host);                                             \
            (to)[i_].port = (from)[i_].port;                                                                 \
        }                                                                                                    \
    } while (0)

/* ---- requests ---- */
static void *vote(struct kraft *k, struct arena *a, const struct raft_request *q)
{
    struct kp_vote_request *o = arena_alloc(a, sizeof *o);
    kp_vote_request_init(o);
    ONE_PARTITION(a, o, topic_name, kp_vote_request_topic_data, kp_vote_request_partition_data, p);
    o->cluster_id = cluster_id(k);
    o->voter_id = q->to.id;
    p->replica_epoch = q->epoch;
    p->replica_id = q->from.id;
    p->replica_directory_id = q->from.dir;
    p->voter_directory_id = q->to.dir;
    p->last_offset_epoch = q->vote.last.epoch;
    p->last_offset = q->vote.last.offset;
    p->pre_vote = q->vote.pre_vote;
    p->voter_ids_n = q->vote.voter_ids_n;
    p->voter_ids =
        memcpy(arena_alloc(a, sizeof q->vote.voter_ids), q->vote.voter_ids, sizeof q->vote.voter_ids);
    return o;
}

static void *begin_epoch(struct kraft *k, struct arena *a, const struct raft_request *q)
{
    struct kp_begin_quorum_epoch_request *o = arena_alloc(a, sizeof *o);
    kp_begin_quorum_epoch_request_init(o);
    ONE_PARTITION(a, o, topic_name, kp_begin_quorum_epoch_request_topic_data,
                  kp_begin_quorum_epoch_request_partition_data, p);
    o->cluster_id = cluster_id(k);
    o->voter_id = q->to.id;
    p->voter_directory_id = q->to.dir;
    p->leader_id = q->from.id;
    p->leader_epoch = q->epoch;
    PUT_ENDPOINTS(a, q->leader.endpoints, q->leader.endpoints_n, o->leader_endpoints, o->leader_endpoints_n);
    return o;
}

static void *end_epoch(struct kraft *k, struct arena *a, const struct raft_request *q)
{
    struct kp_end_quorum_epoch_request *o = arena_alloc(a, sizeof *o);
    kp_end_quorum_epoch_request_init(o);
    ONE_PARTITION(a, o, topic_name, kp_end_quorum_epoch_request_topic_data,
                  kp_end_quorum_epoch_request_partition_data, p);
    size_t n = (size_t)q->leader.candidates_n;
    o->cluster_id = cluster_id(k);
    p->leader_id = q->from.id;
    p->leader_epoch = q->epoch;
    p->preferred_successors = arena_zalloc(a, n, sizeof *p->preferred_successors);
    p->preferred_candidates = arena_zalloc(a, n, sizeof *p->preferred_candidates);
    p->preferred_successors_n = p->preferred_candidates_n = (int32_t)n;
    for (size_t i = 0; i < n; i++) {
        p->preferred_successors[i] = p->preferred_candidates[i].candidate_id = q->leader.candidates[i].id;
        p->preferred_candidates[i].candidate_directory_id = q->leader.candidates[i].dir;
    }
    PUT_ENDPOINTS(a, q->leader.endpoints, q->leader.endpoints_n, o->leader_endpoints, o->leader_endpoints_n);
    return o;
}

static int32_t fetch_bytes(const struct kraft *k, enum conf_id setting)
{
    return (int32_t)max_i64(conf_i64(&k->c->zero->conf, setting) >> k->fetch_halvings, 1);
}

static bool reload_fails(const struct broker *zero)
{
    for (int kind = 0; kind < RELOADED_N; kind++)
        for (int i = 0; i < NET_LISTENERS_MAX; i++)
            if (zero->reload_fails[kind][i]) return true;
    return false;
}

static void *fetch(struct kraft *k, struct arena *a, const struct raft_request *q)
{
    struct kp_fetch_request *o = arena_alloc(a, sizeof *o);
    int32_t bytes = fetch_bytes(k, CONF_CONTROLLER_QUORUM_FETCH_MAX_BYTES);
    kp_fetch_request_init(o);
    ONE_PARTITION(a, o, topic, kp_fetch_request_topic, kp_fetch_request_partition, p);
    t_->topic_id = METADATA_TOPIC_ID;
    o->cluster_id = cluster_id(k);
    o->replica_id = o->replica_state.replica_id = q->from.id;
    o->replica_state.replica_epoch = -1;
    o->max_wait_ms = q->fetch.wait_ms;
    o->max_bytes = bytes;
    o->session_epoch = -1;
    o->reload_fails = !k->c->zero->conf.is_broker && reload_fails(k->c->zero);
    o->lacks_authorizer = !k->c->zero->access.on;
    p->current_leader_epoch = q->epoch;
    p->fetch_offset = q->fetch.at.offset;
    p->last_fetched_epoch = q->fetch.at.epoch;
    p->log_start_offset = log_start_offset(k->c->log);
    p->partition_max_bytes = bytes;
    p->replica_directory_id = q->from.dir;
    p->high_watermark = q->fetch.high_watermark;
    return o;
}

static void *fetch_snapshot(struct kraft *k, struct arena *a, const struct raft_request *q)
{
    struct kp_fetch_snapshot_request *o = arena_alloc(a, sizeof *o);
    kp_fetch_snapshot_request_init(o);
    ONE_PARTITION(a, o, name, kp_fetch_snapshot_request_topic_snapshot,
                  kp_fetch_snapshot_request_partition_snapshot, p);
    o->cluster_id = cluster_id(k);
    o->replica_id = q->from.id;
    o->max_bytes = fetch_bytes(k, CONF_CONTROLLER_QUORUM_FETCH_SNAPSHOT_MAX_BYTES);
    p->current_leader_epoch = q->epoch;
    p->snapshot_id.end_offset = q->snapshot.id.offset;
    p->snapshot_id.epoch = q->snapshot.id.epoch;
    p->position = q->snapshot.position;
    p->replica_directory_id = q->from.dir;
    return o;
}

static void *add_voter(struct kraft *k, struct arena *a, const struct raft_request *q)
{
    struct kp_add_raft_voter_request *o = arena_alloc(a, sizeof *o);
    const struct raft_voter *v = &q->change.voter;
    kp_add_raft_voter_request_init(o);
    o->cluster_id = cluster_id(k);
    o->timeout_ms = (int32_t)conf_i64(&k->c->zero->conf, CONF_CONTROLLER_QUORUM_REQUEST_TIMEOUT_MS);
    o->voter_id = v->key.id;
    o->voter_directory_id = v->key.dir;
    o->ack_when_committed = q->change.ack_when_committed;
    PUT_ENDPOINTS(a, v->endpoints, v->endpoints_n, o->listeners, o->listeners_n);
    return o;
}

static void *remove_voter(struct kraft *k, struct arena *a, const struct raft_request *q)
{
    struct kp_remove_raft_voter_request *o = arena_alloc(a, sizeof *o);
    kp_remove_raft_voter_request_init(o);
    o->cluster_id = cluster_id(k);
    o->voter_id = q->change.voter.key.id;
    o->voter_directory_id = q->change.voter.key.dir;
    return o;
}

static void *update_voter(struct kraft *k, struct arena *a, const struct raft_request *q)
{
    struct kp_update_raft_voter_request *o = arena_alloc(a, sizeof *o);
    const struct raft_voter *v = &q->change.voter;
    kp_update_raft_voter_request_init(o);
    o->cluster_id = cluster_id(k);
    o->current_leader_epoch = q->epoch;
    o->voter_id = v->key.id;
    o->voter_directory_id = v->key.dir;
    o->k_raft_version_feature.min_supported_version = v->version_min;
    o->k_raft_version_feature.max_supported_version = v->version_max;
    PUT_ENDPOINTS(a, v->endpoints, v->endpoints_n, o->listeners, o->listeners_n);
    return o;
}

static void *api_versions(struct kraft *k, struct arena *a, const struct raft_request *q)
{
    struct kp_api_versions_request *o = arena_alloc(a, sizeof *o);
    (void)k, (void)q;
    kp_api_versions_request_init(o);
    o->client_software_name = slice_cstr("moldau");
    o->client_software_version = slice_cstr("1");
    return o;
}

static const struct {
    int16_t key;
    void *(*make)(struct kraft *k, struct arena *a, const struct raft_request *q);
    size_t response;
} apis[RAFT_APIS_N] = {
    [RAFT_VOTE] = {KP_API_VOTE, vote, sizeof(struct kp_vote_response)},
    [RAFT_BEGIN_QUORUM_EPOCH] = {KP_API_BEGIN_QUORUM_EPOCH, begin_epoch,
                                 sizeof(struct kp_begin_quorum_epoch_response)},
    [RAFT_END_QUORUM_EPOCH] = {KP_API_END_QUORUM_EPOCH, end_epoch,
                               sizeof(struct kp_end_quorum_epoch_response)},
    [RAFT_FETCH] = {KP_API_FETCH, fetch, sizeof(struct kp_fetch_response)},
    [RAFT_FETCH_SNAPSHOT] = {KP_API_FETCH_SNAPSHOT, fetch_snapshot,
                             sizeof(struct kp_fetch_snapshot_response)},
    [RAFT_ADD_VOTER] = {KP_API_ADD_RAFT_VOTER, add_voter, sizeof(struct kp_add_raft_voter_response)},
    [RAFT_REMOVE_VOTER] = {KP_API_REMOVE_RAFT_VOTER, remove_voter,
                           sizeof(struct kp_remove_raft_voter_response)},
    [RAFT_UPDATE_VOTER] = {KP_API_UPDATE_RAFT_VOTER, update_voter,
                           sizeof(struct kp_update_raft_voter_response)},
    [RAFT_API_VERSIONS] = {KP_API_API_VERSIONS, api_versions, sizeof(struct kp_api_versions_response)},
};

struct kraft_call *kraft_call_new(struct kraft *k, const struct raft_send *s)
{
    struct kraft_call *x = xcalloc(1, sizeof *x);
    x->k = k;
    x->id = s->id;
    x->api = s->request.api;
    arena_init(&x->arena);
    client_call_init(&x->call);
    x->call.key = apis[x->api].key;
    x->call.req = apis[x->api].make(k, &x->arena, &s->request);
    x->call.resp = x->response = arena_zalloc(&x->arena, 1, apis[x->api].response);
    list_push_back(&k->calls, &x->link);
    return x;
}

void kraft_call_free(struct kraft_call *x)
{
    list_remove(&x->link);
    client_call_fini(&x->call);
    arena_fini(&x->arena);
    free(x);
}

/* ---- answers ---- */
/* Where the leader is, if the answer's endpoints tell. Some messages have a port of 16 bits, some of 32. */
static void leader_at(struct raft_answer *out, struct arena *a, int32_t id, struct slice host, int64_t port)
{
    if (id != out->leader_id || port <= 0 || port > UINT16_MAX) return;
    struct raft_endpoint *e = arena_zalloc(a, 1, sizeof *e);
    *e = (struct raft_endpoint){KP_EMPTY, arena_slice_dup(a, host), (uint16_t)port};
    out->endpoints = e;
    out->endpoints_n = 1;
}
#define LEADER_AT(out, a, node, node_n)                                                                      \
    for (int32_t i_ = 0; i_ < (node_n); i_++)                                                                \
        leader_at(out, a, (node)[i_].node_id, (node)[i_].host, (node)[i_].port);

/* Vote, BeginQuorumEpoch and EndQuorumEpoch. part: of their one partition, or the answer is malformed. */
#define ONE_ANSWER(part, r, out)                                                                             \
    if ((r)->error_code) {                                                                                   \
        (out)->error = (r)->error_code;                                                                      \
        return;                                                                                              \
    }                                                                                                        \
    if ((r)->topics_n != 1 || (r)->topics[0].partitions_n != 1) {                                            \
        (out)->error = KERR_INVALID_REQUEST;                                                                 \
        return;                                                                                              \
    }                                                                                                        \
    part = &(r)->topics[0].partitions[0];                                                                    \
    (out)->error = part->error_code;                                                                         \
    (out)->epoch = part->leader_epoch;                                                                       \
    (out)->leader_id = part->leader_id

static void vote_read(const struct kp_vote_response *r, struct arena *a, struct raft_answer *out)
{
    const struct kp_vote_response_partition_data *p;
    ONE_ANSWER(p, r, out);
    out->vote_granted = p->vote_granted;
    LEADER_AT(out, a, r->node_endpoints, r->node_endpoints_n)
}
static void begin_read(const struct kp_begin_quorum_epoch_response *r, struct arena *a,
                       struct raft_answer *out)
{
    const struct kp_begin_quorum_epoch_response_partition_data *p;
    ONE_ANSWER(p, r, out);
    LEADER_AT(out, a, r->node_endpoints, r->node_endpoints_n)
}
static void end_read(const struct kp_end_quorum_epoch_response *r, struct arena *a, struct raft_answer *out)
{
    const struct kp_end_quorum_epoch_response_partition_data *p;
    ONE_ANSWER(p, r, out);
    LEADER_AT(out, a, r->node_endpoints, r->node_endpoints_n)
}

static void fetch_read(const struct kp_fetch_response *r, struct arena *a, struct raft_answer *out)
{
    out->fetch.diverging = out->fetch.snapshot = (struct raft_point){.offset = -1, .epoch = -1};
    out->fetch.high_watermark = -1;
    out->error = r->error_code;
    if (out->error) return;
    if (r->responses_n != 1 || r->responses[0].partitions_n != 1) {
        out->error = KERR_INVALID_REQUEST;
        return;
    }
    const struct kp_fetch_response_partition_data *p = &r->responses[0].partitions[0];
    out->error = p->error_code;
    out->epoch = p->current_leader.leader_epoch;
    out->leader_id = p->current_leader.leader_id;
    out->fetch.high_watermark = p->high_watermark;
    if (p->diverging_epoch.epoch >= 0)
        out->fetch.diverging = (struct raft_point){p->diverging_epoch.end_offset, p->diverging_epoch.epoch};
    if (p->snapshot_id.end_offset >= 0)
        out->fetch.snapshot = (struct raft_point){p->snapshot_id.end_offset, p->snapshot_id.epoch};
    out->fetch.has_records = p->records.s.n > 0;
    LEADER_AT(out, a, r->node_endpoints, r->node_endpoints_n)
}

static void snapshot_read_part(const struct kp_fetch_snapshot_response *r, struct arena *a,
                               struct raft_answer *out)
{
    const struct kp_fetch_snapshot_response_partition_snapshot *p;
    out->error = r->error_code;
    if (out->error) return;
    if (r->topics_n != 1 || r->topics[0].partitions_n != 1) {
        out->error = KERR_INVALID_REQUEST;
        return;
    }
    p = &r->topics[0].partitions[0];
    out->error = p->error_code;
    out->epoch = p->current_leader.leader_epoch;
    out->leader_id = p->current_leader.leader_id;
    out->snapshot.id = (struct raft_point){p->snapshot_id.end_offset, p->snapshot_id.epoch};
    out->snapshot.size = p->size;
    out->snapshot.position = p->position;
    out->snapshot.bytes = (int64_t)p->unaligned_records.s.n;
    LEADER_AT(out, a, r->node_endpoints, r->node_endpoints_n)
}

static void versions_read(const struct kp_api_versions_response *r, struct raft_answer *out)
{
    out->error = r->error_code;
    for (int32_t i = 0; i < r->supported_features_n; i++)
        if (slice_eq_cstr(r->supported_features[i].name, "kraft.version")) {
            out->versions.min = r->supported_features[i].min_version;
            out->versions.max = r->supported_features[i].max_version;
        }
}

static void updated_read(const struct kp_update_raft_voter_response *r, struct raft_answer *out)
{
    out->error = r->error_code;
    out->epoch = r->current_leader.leader_epoch;
    out->leader_id = r->current_leader.leader_id;
}

void kraft_answer_read(struct kraft_call *x, int rc, struct arena *a, struct raft_answer *out)
{
    *out = (struct raft_answer){.epoch = -1, .leader_id = -1};
    if (rc) {
        out->error = KERR_NETWORK_EXCEPTION;
        out->connection_refused = x->call.connection_refused;
        return;
    }
    switch (x->api) {
    case RAFT_VOTE:
        vote_read(x->response, a, out);
        break;
    case RAFT_BEGIN_QUORUM_EPOCH:
        begin_read(x->response, a, out);
        break;
    case RAFT_END_QUORUM_EPOCH:
        end_read(x->response, a, out);
        break;
    case RAFT_FETCH:
        fetch_read(x->response, a, out);
        break;
    case RAFT_FETCH_SNAPSHOT:
        snapshot_read_part(x->response, a, out);
        break;
    case RAFT_API_VERSIONS:
        versions_read(x->response, out);
        break;
    case RAFT_ADD_VOTER:
        out->error = ((const struct kp_add_raft_voter_response *)x->response)->error_code;
        break;
    case RAFT_REMOVE_VOTER:
        out->error = ((const struct kp_remove_raft_voter_response *)x->response)->error_code;
        break;
    case RAFT_UPDATE_VOTER:
        updated_read(x->response, out);
        break;
    case RAFT_UPGRADE:
    case RAFT_APIS_N:
        ASSERT(false);
    }
}

struct slice kraft_answer_bytes(const struct kraft_call *x)
{
    const struct kp_fetch_response *f = x->response;
    const struct kp_fetch_snapshot_response *s = x->response;
    if (x->api == RAFT_FETCH) return f->responses[0].partitions[0].records.s;
    ASSERT(x->api == RAFT_FETCH_SNAPSHOT);
    return s->topics[0].partitions[0].unaligned_records.s;
}
