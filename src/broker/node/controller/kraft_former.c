/* After a recovery, the voters that were given up for lost may return and elect one of their own. They know
 * nothing of the new quorum, so its leader keeps announcing itself to every registered controller that does
 * not follow it. That reaches one well before its first election timeout.
 *
 * A controller whose quorum works refuses. This node may then be a copy of a live cluster, so it stops
 * announcing: otherwise it would capture the next controller that restarts. */
#include "controller/kraft_int.h"
#include "ctl/recovery.h"
#include "kp/register_controller_record.h"

#include <stdlib.h>

#define ANNOUNCE_MS 200
#define SILENT_MS 2000
#define ANNOUNCE_CALL UINT64_MAX

_Static_assert(RECOVERY_EPOCH_LEAP >= 2 * RAFT_LEAP_MIN,
               "the leap of an outdated copy must be recognized too");

static bool needs_telling(struct kraft *k, int32_t id, const struct raft_replica *v, int32_t n)
{
    int64_t now = os_mono_ms(k->c->zero->shard->os);
    for (int32_t i = 0; i < n; i++)
        if (v[i].key.id == id && (v[i].is_voter || now - v[i].fetch_ms < SILENT_MS)) return false;
    LIST_FOREACH(l, &k->calls)
    {
        if (LIST_ENTRY(l, struct kraft_call, link)->call.node == id) return false;
    }
    return id != k->c->zero->node->id;
}

static void announce(struct timer *t, struct shard *s)
{
    struct kraft *k = CONTAINER_OF(t, struct kraft, announce);
    struct raft_status st;
    struct raft_replica *replicas;
    struct arena a = {0};
    int n;
    raft_status(k->raft, &st);
    if (!k->c->active || st.role != RAFT_LEADER) return;
    int32_t replicas_n = kraft_replicas(s->broker, &a, &replicas);
    struct image_fact **facts = image_facts(&s->broker->image, IMAGE_CONTROLLER, &n);
    for (int i = 0; i < n; i++) {
        struct kp_register_controller_record r;
        if (ctl_read(image_fact_record(facts[i]), &kp_register_controller_record_message, &a, &r) ||
            !r.end_points_n || !needs_telling(k, r.controller_id, replicas, replicas_n))
            continue;
        struct raft_endpoint *at = arena_zalloc(&a, (size_t)r.end_points_n, sizeof *at);
        for (int32_t j = 0; j < r.end_points_n; j++)
            at[j] = (struct raft_endpoint){r.end_points[j].name, r.end_points[j].host, r.end_points[j].port};
        /* The core does not know this call, and ignores its answer. */
        kraft_send(k, &(struct raft_send){
                          .id = ANNOUNCE_CALL,
                          .endpoints = at,
                          .endpoints_n = r.end_points_n,
                          .node_id = r.controller_id,
                          .timeout_ms = SILENT_MS,
                          .request = {.api = RAFT_BEGIN_QUORUM_EPOCH,
                                      .epoch = st.epoch,
                                      .from.id = st.leader_id,
                                      .to.id = -1,
                                      .leader = {.endpoints = st.endpoints, .endpoints_n = st.endpoints_n}}});
    }
    free(facts);
    arena_fini(&a);
    timer_set_ms(s, t, ANNOUNCE_MS);
}

void kraft_announce_answered(struct kraft *k, const struct kraft_call *x, const struct raft_answer *a)
{
    struct raft_status st;
    if (x->id != ANNOUNCE_CALL || a->error != KERR_INVALID_REQUEST || a->leader_id < 0) return;
    raft_status(k->raft, &st);
    if (!raft_epoch_leaps(a->epoch, st.epoch)) return;
    timer_cancel(k->c->zero->shard, &k->announce);
    logline(
        LOG_ERROR, "controller",
        "node %d still has a working quorum from before the recovery, so the old voters are no longer "
        "contacted. If this node runs on a copy, stop it; otherwise stop them, and restart this node first",
        x->call.node);
}

void kraft_announce(struct kraft *k)
{
    k->announce.fire = announce;
    if (recoveries_before(k->applied)) timer_set_ms(k->c->zero->shard, &k->announce, 0);
}
