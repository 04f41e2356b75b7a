/* What nodes of the metadata quorum ask each other: Vote, BeginQuorumEpoch, EndQuorumEpoch, Fetch and
 * FetchSnapshot of the metadata log, AddRaftVoter, RemoveRaftVoter, UpdateRaftVoter. The core of the quorum
 * answers (controller/kraft.h); here its answers get Kafka's form. Only on controller listeners, whose
 * connections live on shard 0. */
#include "api/handlers.h"
#include "controller/controller.h"
#include "controller/kraft.h"
#include "kp/add_raft_voter.h"
#include "kp/begin_quorum_epoch.h"
#include "kp/end_quorum_epoch.h"
#include "kp/fetch.h"
#include "kp/fetch_snapshot.h"
#include "kp/remove_raft_voter.h"
#include "kp/update_raft_voter.h"
#include "kp/vote.h"

#include <stdlib.h>

#define WAIT_MS_MAX 60000
#define BYTES_MAX (8 << 20)

struct asking {
    struct kraft_asked a;
    struct req *r;
};

static void drop_records(struct req *r)
{
    free((void *)(uintptr_t)((struct asking *)r->cleanup_arg)->a.records.p);
}

static struct asking *asking_new(struct req *r, enum raft_api api,
                                 void (*done)(struct kraft_asked *, struct shard *))
{
    struct asking *x = arena_zalloc(&r->arena, 1, sizeof *x);
    x->r = r;
    x->a.done = done;
    x->a.asked.request.api = api;
    x->a.asked.request.epoch = -1;
    x->a.asked.request.from.id = x->a.asked.request.to.id = -1;
    r->cleanup = drop_records;
    r->cleanup_arg = x;
    return x;
}

/* 0, or what the whole request is refused with. */
static int16_t refused(struct req *r, struct slice cluster_id)
{
    if (!api_authorize_cluster(r, ACL_CLUSTER_ACTION)) return KERR_CLUSTER_AUTHORIZATION_FAILED;
    if (cluster_id.p && !slice_eq_cstr(cluster_id, req_broker(r)->node->cluster_id))
        return KERR_INCONSISTENT_CLUSTER_ID;
    return 0;
}

static bool is_metadata(struct slice topic, int32_t partitions_n, int32_t index)
{
    return slice_eq_cstr(topic, METADATA_TOPIC) && partitions_n == 1 && index == 0;
}

/* Where the leader is, at the listener that the asker came by. */
static const struct raft_endpoint *leader_at(struct req *r, int32_t leader_id)
{
    return kraft_leader_at(req_broker(r), leader_id, slice_cstr(r->conn->listener->name));
}
#define PUT_LEADER(r, leader, to, to_n)                                                                      \
    do {                                                                                                     \
        const struct raft_endpoint *e_ = leader_at(r, leader);                                               \
        if (!e_) break;                                                                                      \
        (to) = arena_zalloc(&(r)->arena, 1, sizeof *(to));                                                   \
        (to_n) = 1;                                                                                          \
        (to)->node_id = (leader);                                                                            \
        (to)->host = e_->host;                                                                               \
        (to)->port = e_->port;                                                                               \
    } while (0)

/* Endpoints of a request as the core has them. */
#define TAKE_ENDPOINTS(r, from, from_n, to, to_n)                                                            \
    do {                                                                                                     \
        struct raft_endpoint *e_ = arena_zalloc(&(r)->arena, (size_t)(from_n), sizeof *e_);                  \
        for (int32_t i_ = 0; i_ < (from_n); i_++)                                                            \
            e_[i_] = (struct raft_endpoint){(from)[i_].name, (from)[i_].host, (from)[i_].port};              \
        (to) = e_;                                                                                           \
        (to_n) = (from_n);                                                                                   \
    } while (0)

/* An answer about the one partition there is; `fill` sets the fields of p. */
#define REPLY_ONE(r, api, answer, p, fill)                                                                   \
    do {                                                                                                     \
        struct kp_##api##_response out_;                                                                     \
        struct kp_##api##_response_topic_data t_;                                                            \
        struct kp_##api##_response_partition_data p;                                                         \
        kp_##api##_response_init(&out_);                                                                     \
        kp_##api##_response_topic_data_init(&t_);                                                            \
        kp_##api##_response_partition_data_init(&p);                                                         \
        t_.topic_name = slice_cstr(METADATA_TOPIC);                                                          \
        t_.partitions = &p, t_.partitions_n = 1;                                                             \
        out_.topics = &t_, out_.topics_n = 1;                                                                \
        p.error_code = (answer)->error;                                                                      \
        p.leader_id = (answer)->leader_id;                                                                   \
        p.leader_epoch = (answer)->epoch;                                                                    \
        fill;                                                                                                \
        PUT_LEADER(r, (answer)->leader_id, out_.node_endpoints, out_.node_endpoints_n);                      \
        API_REPLY(r, api, &out_);                                                                            \
    } while (0)
#define REFUSE(r, api, error)                                                                                \
    do {                                                                                                     \
        struct kp_##api##_response out_;                                                                     \
        kp_##api##_response_init(&out_);                                                                     \
        out_.error_code = (error);                                                                           \
        API_REPLY(r, api, &out_);                                                                            \
    } while (0)

/* ---- Vote ---- */
static void vote_done(struct kraft_asked *a, struct shard *zero)
{
    struct req *r = CONTAINER_OF(a, struct asking, a)->r;
    const struct raft_answer *w = &a->asked.answer;
    (void)zero;
    REPLY_ONE(r, vote, w, p, p.vote_granted = !w->error && w->vote_granted);
}

void api_vote(struct req *r)
{
    struct kp_vote_request in;
    if (!API_READ(r, vote, &in)) return;
    int16_t error = refused(r, in.cluster_id);
    const struct kp_vote_request_partition_data *p = in.topics_n == 1 ? in.topics[0].partitions : NULL;
    if (!error &&
        (!p || !is_metadata(in.topics[0].topic_name, in.topics[0].partitions_n, p->partition_index)))
        error = KERR_INVALID_REQUEST;
    if (error) {
        REFUSE(r, vote, error);
        return;
    }
    struct asking *x = asking_new(r, RAFT_VOTE, vote_done);
    struct raft_request *q = &x->a.asked.request;
    q->epoch = p->replica_epoch;
    q->from = (struct raft_key){p->replica_id, p->replica_directory_id};
    q->to = (struct raft_key){in.voter_id, p->voter_directory_id};
    q->vote.last = (struct raft_point){p->last_offset, p->last_offset_epoch};
    q->vote.pre_vote = p->pre_vote;
    q->vote.voter_ids_n = (int32_t)min_i64(p->voter_ids_n, RAFT_VOTER_IDS_MAX);
    for (int32_t i = 0; i < q->vote.voter_ids_n; i++) q->vote.voter_ids[i] = p->voter_ids[i];
    kraft_ask(req_broker(r), &x->a);
}

/* ---- BeginQuorumEpoch ---- */
static void begin_done(struct kraft_asked *a, struct shard *zero)
{
    struct req *r = CONTAINER_OF(a, struct asking, a)->r;
    (void)zero;
    REPLY_ONE(r, begin_quorum_epoch, &a->asked.answer, p, (void)0);
}

void api_begin_quorum_epoch(struct req *r)
{
    struct kp_begin_quorum_epoch_request in;
    if (!API_READ(r, begin_quorum_epoch, &in)) return;
    int16_t error = refused(r, in.cluster_id);
    const struct kp_begin_quorum_epoch_request_partition_data *p =
        in.topics_n == 1 ? in.topics[0].partitions : NULL;
    if (!error &&
        (!p || !is_metadata(in.topics[0].topic_name, in.topics[0].partitions_n, p->partition_index)))
        error = KERR_INVALID_REQUEST;
    if (error) {
        REFUSE(r, begin_quorum_epoch, error);
        return;
    }
    struct asking *x = asking_new(r, RAFT_BEGIN_QUORUM_EPOCH, begin_done);
    struct raft_request *q = &x->a.asked.request;
    q->epoch = p->leader_epoch;
    q->from.id = p->leader_id;
    q->to = (struct raft_key){in.voter_id, p->voter_directory_id};
    TAKE_ENDPOINTS(r, in.leader_endpoints, in.leader_endpoints_n, q->leader.endpoints, q->leader.endpoints_n);
    kraft_ask(req_broker(r), &x->a);
}

/* ---- EndQuorumEpoch ---- */
static void end_done(struct kraft_asked *a, struct shard *zero)
{
    struct req *r = CONTAINER_OF(a, struct asking, a)->r;
    (void)zero;
    REPLY_ONE(r, end_quorum_epoch, &a->asked.answer, p, (void)0);
}

void api_end_quorum_epoch(struct req *r)
{
    struct kp_end_quorum_epoch_request in;
    if (!API_READ(r, end_quorum_epoch, &in)) return;
    int16_t error = refused(r, in.cluster_id);
    const struct kp_end_quorum_epoch_request_partition_data *p =
        in.topics_n == 1 ? in.topics[0].partitions : NULL;
    if (!error &&
        (!p || !is_metadata(in.topics[0].topic_name, in.topics[0].partitions_n, p->partition_index)))
        error = KERR_INVALID_REQUEST;
    if (error) {
        REFUSE(r, end_quorum_epoch, error);
        return;
    }
    struct asking *x = asking_new(r, RAFT_END_QUORUM_EPOCH, end_done);
    struct raft_request *q = &x->a.asked.request;
    int32_t n = r->version ? p->preferred_candidates_n : p->preferred_successors_n;
    struct raft_key *keys = arena_zalloc(&r->arena, (size_t)n, sizeof *keys);
    for (int32_t i = 0; i < n; i++) {
        keys[i].id = r->version ? p->preferred_candidates[i].candidate_id : p->preferred_successors[i];
        if (r->version) keys[i].dir = p->preferred_candidates[i].candidate_directory_id;
    }
    q->epoch = p->leader_epoch;
    q->from.id = p->leader_id;
    q->leader.candidates = keys;
    q->leader.candidates_n = n;
    TAKE_ENDPOINTS(r, in.leader_endpoints, in.leader_endpoints_n, q->leader.endpoints, q->leader.endpoints_n);
    kraft_ask(req_broker(r), &x->a);
}

/* ---- Fetch ---- */
static void fetch_done(struct kraft_asked *a, struct shard *zero)
{
    struct req *r = CONTAINER_OF(a, struct asking, a)->r;
    const struct raft_answer *w = &a->asked.answer;
    struct kp_fetch_response out;
    struct kp_fetch_response_fetchable_topic t;
    struct kp_fetch_response_partition_data p;
    kp_fetch_response_init(&out);
    kp_fetch_response_fetchable_topic_init(&t);
    kp_fetch_response_partition_data_init(&p);
    t.topic = slice_cstr(METADATA_TOPIC);
    t.topic_id = METADATA_TOPIC_ID;
    t.partitions = &p, t.partitions_n = 1;
    out.responses = &t, out.responses_n = 1;
    p.error_code = w->error;
    p.high_watermark = w->fetch.high_watermark;
    p.last_stable_offset = w->fetch.high_watermark;
    p.log_start_offset = zero->broker->ctl ? kraft_log_start(zero->broker) : -1;
    p.current_leader = (struct kp_fetch_response_leader_id_and_epoch){w->leader_id, w->epoch};
    if (!w->error && w->fetch.diverging.offset >= 0)
        p.diverging_epoch =
            (struct kp_fetch_response_epoch_end_offset){w->fetch.diverging.epoch, w->fetch.diverging.offset};
    if (!w->error && w->fetch.snapshot.offset >= 0)
        p.snapshot_id =
            (struct kp_fetch_response_snapshot_id){w->fetch.snapshot.offset, w->fetch.snapshot.epoch};
    p.aborted_transactions_n = -1;
    p.preferred_read_replica = -1;
    p.records.s = a->records.n ? a->records : KP_EMPTY;
    PUT_LEADER(r, w->leader_id, out.node_endpoints, out.node_endpoints_n);
    API_REPLY(r, fetch, &out);
}

void api_fetch_metadata(struct req *r)
{
    struct kp_fetch_request in;
    if (!API_READ(r, fetch, &in)) return;
    int16_t error = refused(r, in.cluster_id);
    const struct kp_fetch_request_topic *t = in.topics_n == 1 ? in.topics : NULL;
    bool named = t && (r->version >= 13 ? uuid_eq(t->topic_id, METADATA_TOPIC_ID)
                                        : slice_eq_cstr(t->topic, METADATA_TOPIC));
    if (!error && (!named || t->partitions_n != 1 || t->partitions[0].partition))
        error = KERR_INVALID_REQUEST;
    if (error) {
        REFUSE(r, fetch, error);
        return;
    }
    const struct kp_fetch_request_partition *p = t->partitions;
    struct asking *x = asking_new(r, RAFT_FETCH, fetch_done);
    struct raft_request *q = &x->a.asked.request;
    q->epoch = p->current_leader_epoch;
    q->from.id = r->version >= 15 ? in.replica_state.replica_id : in.replica_id;
    q->from.dir = p->replica_directory_id;
    if (q->from.id >= 0) controller_node_seen(req_broker(r), r->conn, q->from.id);
    kraft_note_reload(req_broker(r), q->from.id, in.reload_fails);
    kraft_note_authorizer(req_broker(r), q->from.id, in.lacks_authorizer);
    q->fetch.at = (struct raft_point){p->fetch_offset, p->last_fetched_epoch};
    q->fetch.high_watermark = r->version >= 18 ? p->high_watermark : INT64_MAX;
    q->fetch.wait_ms = in.max_wait_ms < WAIT_MS_MAX ? in.max_wait_ms : WAIT_MS_MAX;
    x->a.bytes_max = max_i64(1, min_i64(p->partition_max_bytes, BYTES_MAX));
    kraft_ask(req_broker(r), &x->a);
}

/* ---- FetchSnapshot ---- */
static void fetch_snapshot_done(struct kraft_asked *a, struct shard *zero)
{
    struct req *r = CONTAINER_OF(a, struct asking, a)->r;
    const struct raft_answer *w = &a->asked.answer;
    struct kp_fetch_snapshot_response out;
    struct kp_fetch_snapshot_response_topic_snapshot t;
    struct kp_fetch_snapshot_response_partition_snapshot p;
    (void)zero;
    kp_fetch_snapshot_response_init(&out);
    kp_fetch_snapshot_response_topic_snapshot_init(&t);
    kp_fetch_snapshot_response_partition_snapshot_init(&p);
    t.name = slice_cstr(METADATA_TOPIC);
    t.partitions = &p, t.partitions_n = 1;
    out.topics = &t, out.topics_n = 1;
    p.error_code = w->error;
    p.current_leader = (struct kp_fetch_snapshot_response_leader_id_and_epoch){w->leader_id, w->epoch};
    p.snapshot_id.end_offset = a->asked.request.snapshot.id.offset;
    p.snapshot_id.epoch = a->asked.request.snapshot.id.epoch;
    p.unaligned_records.s = KP_EMPTY;
    if (!w->error) {
        p.size = w->snapshot.size;
        p.position = w->snapshot.position;
        p.unaligned_records.s = a->records;
    }
    PUT_LEADER(r, w->leader_id, out.node_endpoints, out.node_endpoints_n);
    API_REPLY(r, fetch_snapshot, &out);
}

void api_fetch_snapshot(struct req *r)
{
    struct kp_fetch_snapshot_request in;
    if (!API_READ(r, fetch_snapshot, &in)) return;
    int16_t error = refused(r, in.cluster_id);
    const struct kp_fetch_snapshot_request_partition_snapshot *p =
        in.topics_n == 1 ? in.topics[0].partitions : NULL;
    if (!error && (!p || !is_metadata(in.topics[0].name, in.topics[0].partitions_n, p->partition)))
        error = KERR_UNKNOWN_TOPIC_OR_PARTITION;
    if (error) {
        REFUSE(r, fetch_snapshot, error);
        return;
    }
    struct asking *x = asking_new(r, RAFT_FETCH_SNAPSHOT, fetch_snapshot_done);
    struct raft_request *q = &x->a.asked.request;
    q->epoch = p->current_leader_epoch;
    q->from = (struct raft_key){in.replica_id, p->replica_directory_id};
    q->snapshot.id = (struct raft_point){p->snapshot_id.end_offset, p->snapshot_id.epoch};
    q->snapshot.position = p->position;
    x->a.bytes_max = max_i64(1, min_i64(in.max_bytes, BYTES_MAX));
    kraft_ask(req_broker(r), &x->a);
}

/* ---- changes of voters ---- */
/* False: the answer says why not. Other nodes pass it on to the controller; one that is alone answers itself,
 * on a shard that has no quorum, and perhaps has none at all. */
static bool may_change_voters(struct req *r, struct slice cluster_id, struct raft_answer *w)
{
    const char *own = req_broker(r)->node->cluster_id;
    if (!api_authorize_cluster(r, ACL_ALTER)) w->error = KERR_CLUSTER_AUTHORIZATION_FAILED;
    else if (cluster_id.p && !slice_eq_cstr(cluster_id, own)) w->error = KERR_INCONSISTENT_CLUSTER_ID;
    else if (!r->conn->listener->controller) {
        w->error = KERR_UNSUPPORTED_VERSION;
        w->why = "This is a standalone node: send the request to its controller listener.";
    }
    return !w->error;
}

static void add_done(struct kraft_asked *a, struct shard *zero)
{
    struct req *r = CONTAINER_OF(a, struct asking, a)->r;
    const struct raft_answer *w = &a->asked.answer;
    struct kp_add_raft_voter_response out;
    (void)zero;
    kp_add_raft_voter_response_init(&out);
    out.error_code = w->error;
    if (w->error) out.error_message = slice_cstr(w->why ? w->why : kafka_error_text(w->error));
    API_REPLY(r, add_raft_voter, &out);
}

void api_add_raft_voter(struct req *r)
{
    struct kp_add_raft_voter_request in;
    if (!API_READ(r, add_raft_voter, &in)) return;
    struct asking *x = asking_new(r, RAFT_ADD_VOTER, add_done);
    struct raft_request *q = &x->a.asked.request;
    if (!may_change_voters(r, in.cluster_id, &x->a.asked.answer)) {
        add_done(&x->a, r->net->shard);
        return;
    }
    q->change.ack_when_committed = in.ack_when_committed;
    q->change.voter.key = (struct raft_key){in.voter_id, in.voter_directory_id};
    TAKE_ENDPOINTS(r, in.listeners, in.listeners_n, q->change.voter.endpoints, q->change.voter.endpoints_n);
    kraft_ask(req_broker(r), &x->a);
}

static void remove_done(struct kraft_asked *a, struct shard *zero)
{
    struct req *r = CONTAINER_OF(a, struct asking, a)->r;
    const struct raft_answer *w = &a->asked.answer;
    struct kp_remove_raft_voter_response out;
    (void)zero;
    kp_remove_raft_voter_response_init(&out);
    out.error_code = w->error;
    if (w->error) out.error_message = slice_cstr(w->why ? w->why : kafka_error_text(w->error));
    API_REPLY(r, remove_raft_voter, &out);
}

void api_remove_raft_voter(struct req *r)
{
    struct kp_remove_raft_voter_request in;
    if (!API_READ(r, remove_raft_voter, &in)) return;
    struct asking *x = asking_new(r, RAFT_REMOVE_VOTER, remove_done);
    if (!may_change_voters(r, in.cluster_id, &x->a.asked.answer)) {
        remove_done(&x->a, r->net->shard);
        return;
    }
    x->a.asked.request.change.voter.key = (struct raft_key){in.voter_id, in.voter_directory_id};
    kraft_ask(req_broker(r), &x->a);
}

static void update_done(struct kraft_asked *a, struct shard *zero)
{
    struct req *r = CONTAINER_OF(a, struct asking, a)->r;
    const struct raft_answer *w = &a->asked.answer;
    const struct raft_endpoint *e = leader_at(r, w->leader_id);
    struct kp_update_raft_voter_response out;
    (void)zero;
    kp_update_raft_voter_response_init(&out);
    out.error_code = w->error;
    out.current_leader.leader_id = w->leader_id;
    out.current_leader.leader_epoch = w->epoch;
    if (e) {
        out.current_leader.host = e->host;
        out.current_leader.port = e->port;
    }
    API_REPLY(r, update_raft_voter, &out);
}

void api_update_raft_voter(struct req *r)
{
    struct kp_update_raft_voter_request in;
    if (!API_READ(r, update_raft_voter, &in)) return;
    int16_t error = refused(r, in.cluster_id);
    if (error) {
        REFUSE(r, update_raft_voter, error);
        return;
    }
    struct asking *x = asking_new(r, RAFT_UPDATE_VOTER, update_done);
    struct raft_request *q = &x->a.asked.request;
    q->epoch = in.current_leader_epoch;
    q->change.voter.key = (struct raft_key){in.voter_id, in.voter_directory_id};
    q->change.voter.version_min = in.k_raft_version_feature.min_supported_version;
    q->change.voter.version_max = in.k_raft_version_feature.max_supported_version;
    TAKE_ENDPOINTS(r, in.listeners, in.listeners_n, q->change.voter.endpoints, q->change.voter.endpoints_n);
    kraft_ask(req_broker(r), &x->a);
}
