/* Requests that leave: one at a time to each node. A node that does not answer in time, or badly, is left
 * alone for controller.quorum.retry.backoff.ms. What was asked in another role or epoch is forgotten with it,
 * so an answer always belongs to the role that gets it. */
#include "raft/raft_int.h"
#include "base/grow.h"

static struct call *call_to(const struct raft *r, const struct raft_dest *to)
{
    for (size_t i = 0; i < r->calls_n; i++)
        if (r->calls[i].node_id == to->node_id && r->calls[i].bootstrap == to->bootstrap) return &r->calls[i];
    return NULL;
}
bool raft_can_call(const struct raft *r, const struct raft_dest *to)
{
    return !call_to(r, to);
}
bool raft_calls_any(const struct raft *r)
{
    for (size_t i = 0; i < r->calls_n; i++)
        if (r->calls[i].id) return true;
    return false;
}
struct raft_dest raft_dest_voter(const struct raft_voter *v)
{
    return (struct raft_dest){v->key.id, -1, v->endpoints, v->endpoints_n};
}

/* The effects have to live longer than what the core lets go in its next step. */
static struct raft_request request_copy(struct arena *a, const struct raft_request *q)
{
    struct raft_request to = *q;
    if (q->api == RAFT_BEGIN_QUORUM_EPOCH || q->api == RAFT_END_QUORUM_EPOCH) {
        struct raft_key *keys = arena_zalloc(a, (size_t)q->leader.candidates_n, sizeof *keys);
        if (q->leader.candidates_n)
            memcpy(keys, q->leader.candidates, (size_t)q->leader.candidates_n * sizeof *keys);
        to.leader.candidates = keys;
        to.leader.endpoints = raft_endpoints_copy(a, q->leader.endpoints, q->leader.endpoints_n);
    }
    if (q->api == RAFT_ADD_VOTER || q->api == RAFT_REMOVE_VOTER || q->api == RAFT_UPDATE_VOTER)
        to.change.voter = raft_voter_copy(a, &q->change.voter);
    return to;
}
uint64_t raft_call(struct raft *r, const struct raft_dest *to, const struct raft_request *q)
{
    ASSERT(raft_can_call(r, to));
    uint64_t id = ++r->call_id;
    r->calls = grown_z(r->calls, r->calls_n, &r->calls_cap, sizeof *r->calls);
    r->calls[r->calls_n++] =
        (struct call){to->node_id, to->bootstrap, id, q->api, r->now + r->conf.request_timeout_ms};
    struct raft_effects *e = r->e;
    e->sends = grown_z(e->sends, e->sends_n, &e->sends_cap, sizeof *e->sends);
    e->sends[e->sends_n++] =
        (struct raft_send){.id = id,
                           .bootstrap = to->bootstrap,
                           .endpoints = raft_endpoints_copy(&e->arena, to->endpoints, to->endpoints_n),
                           .endpoints_n = to->endpoints_n,
                           .node_id = to->node_id,
                           .request = request_copy(&e->arena, q),
                           .timeout_ms = r->conf.request_timeout_ms};
    return id;
}

bool raft_call_take(struct raft *r, uint64_t id, struct call *out)
{
    for (size_t i = 0; id && i < r->calls_n; i++) {
        if (r->calls[i].id != id) continue;
        *out = r->calls[i];
        r->calls[i] = r->calls[--r->calls_n];
        return true;
    }
    return false;
}
void raft_call_failed(struct raft *r, const struct call *c)
{
    struct raft_dest to = {.node_id = c->node_id, .bootstrap = c->bootstrap};
    if (!raft_can_call(r, &to)) return;
    r->calls = grown_z(r->calls, r->calls_n, &r->calls_cap, sizeof *r->calls);
    r->calls[r->calls_n++] =
        (struct call){c->node_id, c->bootstrap, 0, c->api, r->now + r->conf.retry_backoff_ms};
}
void raft_calls_expire(struct raft *r)
{
    for (size_t i = 0; i < r->calls_n;) {
        struct call *c = &r->calls[i];
        if (c->until_ms > r->now) i++;
        else if (c->id)
            *c = (struct call){c->node_id, c->bootstrap, 0, c->api, r->now + r->conf.retry_backoff_ms};
        else *c = r->calls[--r->calls_n];
    }
}
