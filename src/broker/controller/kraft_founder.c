/* A node that has founded a cluster without being sure of its bootstrap address leaves a mark
 * (server/founding.h). While that exists, it keeps asking that address who leads. If the answer is not this
 * node, it was meant to join another, and it exits instead of serving a second cluster, or at least says so.
 */
#include "controller/kraft_int.h"

#include <stdio.h>

#define ASK_MS 1000
#define ASK_AGAIN_MS 5000 /* after its own answer, since several nodes can share the name */
#define ASK_RARELY_MS 60000
#define LEADERLESS_ASKS_MAX 5
#define ESTABLISHED_MS (24 * 3600000) /* an older cluster may well be the real one, so it never exits */
#define FOUNDER_CALL (UINT64_MAX - 1)

static void mark_path(const struct kraft *k, char out[static 4200])
{
    snprintf(out, 4200, "%s/" KRAFT_DOUBT_FILE, k->c->zero->node->meta_dir);
}

static void doubt_end(struct kraft *k)
{
    char path[4200];
    mark_path(k, path);
    if (os_unlink(k->c->zero->shard->os, path)) logline(LOG_WARN, path, "cannot remove it: %s", os_why());
}

static bool has_other_voters(const struct kraft *k)
{
    struct raft_status st;
    raft_status(k->raft, &st);
    return st.voters.n != 1 || st.voters.v[0].key.id != k->c->zero->node->id;
}

/* A vote in epoch 0 changes nothing, and its refusal names the leader. The core ignores the answer. */
static void ask(struct timer *t, struct shard *s)
{
    const struct raft_send vote = {
        .id = FOUNDER_CALL,
        .timeout_ms = 5 * ASK_MS,
        .request = {.api = RAFT_VOTE, .from.id = s->broker->node->id, .to.id = -1}};
    kraft_send(CONTAINER_OF(t, struct kraft, founder), &vote);
}

void kraft_founder_answered(struct kraft *k, const struct kraft_call *x, const struct raft_answer *a)
{
    char what[400], path[4200], advice[4600];
    const struct broker *b = k->c->zero;
    if (x->id != FOUNDER_CALL) return;
    bool is_own = a->leader_id == b->node->id, is_stranger = a->error == KERR_INCONSISTENT_CLUSTER_ID;
    bool established = os_wall_ms(b->shard->os) - k->founded_ms > ESTABLISHED_MS;
    k->leaderless_asks = a->leader_id < 0 ? k->leaderless_asks + 1 : 0;
    /* For example, its certificate may not cover the name. */
    bool is_futile = k->answers_itself && k->leaderless_asks > LEADERLESS_ASKS_MAX;
    if (has_other_voters(k) || (established && (is_stranger || is_futile))) {
        doubt_end(k);
        return;
    }
    k->answers_itself |= is_own;
    client_redial(k->client, x->call.node);
    bool rarely = established || is_futile || a->error == KERR_CLUSTER_AUTHORIZATION_FAILED;
    timer_set_ms(b->shard, &k->founder, rarely ? ASK_RARELY_MS : k->answers_itself ? ASK_AGAIN_MS : ASK_MS);
    if (is_own || (a->leader_id < 0 && !is_stranger)) return;

    mark_path(k, path);
    snprintf(what, sizeof what, "this node has founded its own cluster, but another controller runs at %s:%d",
             b->conf.bootstrap->host, b->conf.bootstrap->port);
    /* Behind a shared name, both may be in doubt, and only one should exit. */
    if (established || (k->answers_itself && a->leader_id > b->node->id)) {
        logline(LOG_ERROR, "controller", "%s; node %d leads a second cluster, so stop one of them", what,
                a->leader_id);
        return;
    }
    snprintf(advice, sizeof advice,
             "to join it, move this node's directories aside, and format new ones with that cluster's id and "
             "--no-initial-controllers (in a container, set KAFKA_INITIAL_CONTROLLERS=none). To go on alone, "
             "or to read what was written here, remove %s",
             path);
    controller_die(what, advice);
}

void kraft_founder_start(struct kraft *k)
{
    char path[4200];
    struct os_stat st;
    struct shard *s = k->c->zero->shard;
    if (k->c->zero->conf.bootstrap_n != 1) return;
    mark_path(k, path);
    k->founder.fire = ask;
    if (os_stat(s->os, path, &st)) return;
    k->founded_ms = st.mtime_ms;
    k->answers_itself = st.size > 0;
    timer_set_ms(s, &k->founder, 0);
}
