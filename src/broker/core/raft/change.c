/* Voters that are added, removed or renewed (KIP-853).
 *
 * 1. One change at a time, and each of one voter: any majority of the old set and any of the new one then
 * have a voter in common. The last record of voters has to be committed, and so has a record of this epoch:
 * what an earlier leader began may otherwise still come to count.
 * 2. Who is added has fetched, and had caught up, within the last hour, and speaks the kraft.version of now.
 */
#include "raft/raft_int.h"

#define CAUGHT_UP_MS 3600000
#define INTRODUCE_TIMEOUTS 5 /* fetch timeouts, within which a voter tells a new leader of itself */

void raft_change_end(struct raft *r, int16_t error, const char *why)
{
    if (!r->change.pending) return;
    r->change.pending = false;
    arena_fini(&r->change.arena);
    if (!r->change.asked) return;
    struct raft_asked *a = r->change.asked;
    r->change.asked = NULL;
    a->answer.why = why;
    raft_answer(r, a, error);
}

/* KERR_*, or 0 if voters may change now. */
static int16_t change_error(const struct raft *r, const char **why)
{
    *why = NULL;
    int16_t error = raft_leader_error(r, r->election.epoch);
    if (error) return error;
    *why = "another change of voters is in progress";
    if (r->change.pending) return KERR_REQUEST_TIMED_OUT;
    *why = "the leader has committed nothing in its epoch yet";
    if (!raft_established(r)) return KERR_REQUEST_TIMED_OUT;
    *why = "with kraft.version 0, the voters are fixed by the configuration";
    if (raft_version_now(r) < 1) return KERR_UNSUPPORTED_VERSION;
    *why = "the last change of voters is not committed yet";
    if (raft_voters_offset(r) >= r->committed) return KERR_REQUEST_TIMED_OUT;
    *why = NULL;
    return KERR_NONE;
}
static void refuse(struct raft *r, struct raft_asked *a, int16_t error, const char *why)
{
    a->answer.why = why;
    raft_answer(r, a, error);
}
static void change_begin(struct raft *r, struct raft_asked *a)
{
    r->change.pending = true;
    r->change.upgrades = false;
    r->change.asked = a;
    r->change.call = 0;
    r->change.offset = -1;
    r->change.until_ms = r->now + max_i64(1, r->conf.request_timeout_ms);
    arena_init(&r->change.arena);
    r->change.voter = raft_voter_copy(&r->change.arena, &a->request.change.voter);
}
/* The set of now without `out`, and with `in`; each may be NULL. */
static void append_voters(struct raft *r, const struct raft_voter *out, const struct raft_voter *in)
{
    struct raft_effects *e = r->e;
    struct raft_voters now = raft_voters_now(r);
    struct raft_voter *v = arena_zalloc(&e->arena, (size_t)now.n + 1, sizeof *v);
    int32_t n = 0;
    for (int32_t i = 0; i < now.n; i++)
        if (!out || now.v[i].key.id != out->key.id) v[n++] = raft_voter_copy(&e->arena, &now.v[i]);
    if (in) v[n++] = raft_voter_copy(&e->arena, in);
    ASSERT(!e->append_control && n > 0);
    e->append_control = true;
    e->control.voters = (struct raft_voters){v, n};
}

static void add_asked(struct raft *r, struct raft_asked *a)
{
    const struct raft_voter *v = &a->request.change.voter;
    struct raft_voters now = raft_voters_now(r);
    struct raft_dest to = raft_dest_voter(v);
    if (raft_voter_of(&now, v->key.id)) {
        refuse(r, a, KERR_DUPLICATE_VOTER, "a voter with this id is already in the set");
    } else if (!raft_can_call(r, &to)) {
        refuse(r, a, KERR_REQUEST_TIMED_OUT, "the new voter does not respond");
    } else {
        struct raft_request q = {.api = RAFT_API_VERSIONS, .epoch = -1, .from = {.id = -1}, .to = {.id = -1}};
        change_begin(r, a);
        r->change.call = raft_call(r, &to, &q);
    }
}
static void remove_asked(struct raft *r, struct raft_asked *a)
{
    struct raft_voters now = raft_voters_now(r);
    const struct raft_voter *old = raft_voter_of(&now, a->request.change.voter.key.id);
    if (!old || !uuid_eq(old->key.dir, a->request.change.voter.key.dir)) {
        refuse(r, a, KERR_VOTER_NOT_FOUND, NULL);
    } else if (now.n == 1) {
        refuse(r, a, KERR_VOTER_NOT_FOUND, "the last voter cannot be removed");
    } else {
        change_begin(r, a);
        append_voters(r, &r->change.voter, NULL);
    }
}
static void update_asked(struct raft *r, struct raft_asked *a)
{
    const struct raft_voter *v = &a->request.change.voter;
    struct raft_voters now = raft_voters_now(r);
    const struct raft_voter *old = raft_voter_of(&now, v->key.id);
    int16_t version = raft_version_now(r);
    if (v->version_min > version || v->version_max < version) {
        refuse(r, a, KERR_INVALID_REQUEST, "the voter does not support the kraft.version of the quorum");
    } else if (!old || !raft_key_fits(&old->key, &v->key)) {
        refuse(r, a, KERR_VOTER_NOT_FOUND, NULL);
    } else {
        append_voters(r, old, v);
        raft_answer(r, a, KERR_NONE); /* when appended */
    }
}
/* ---- from the configuration's voters to the log's ---- */
static void note_known(struct raft *r, const struct raft_voter *v)
{
    struct arena a;
    struct raft_voters was = r->known.voters;
    arena_init(&a);
    struct raft_voter *all = arena_zalloc(&a, (size_t)was.n + 1, sizeof *all);
    int32_t n = 0;
    for (int32_t i = 0; i < was.n && r->known.epoch == r->election.epoch; i++)
        if (was.v[i].key.id != v->key.id) all[n++] = raft_voter_copy(&a, &was.v[i]);
    all[n++] = raft_voter_copy(&a, v);
    arena_fini(&r->known.arena);
    r->known.arena = a;
    r->known.epoch = r->election.epoch;
    r->known.voters = (struct raft_voters){all, n};
}
static void upgrade(struct raft *r);
static void introduced(struct raft *r, struct raft_asked *a)
{
    const struct raft_voter *v = &a->request.change.voter;
    if (!raft_voter_of(&r->conf.voters, v->key.id)) refuse(r, a, KERR_VOTER_NOT_FOUND, NULL);
    else {
        note_known(r, v);
        raft_answer(r, a, KERR_NONE);
        if (r->change.pending && r->change.upgrades) upgrade(r);
    }
}
/* As soon as every voter is known. */
static void upgrade(struct raft *r)
{
    struct raft_voters now = raft_voters_now(r);
    struct raft_voter *v = arena_zalloc(&r->e->arena, (size_t)now.n, sizeof *v);
    for (int32_t i = 0; i < now.n; i++) {
        const struct raft_voter *one = raft_voter_of(&r->known.voters, now.v[i].key.id);
        if (!one) return;
        if (one->version_max < 1) {
            raft_change_end(r, KERR_INVALID_UPDATE_VERSION, "a voter does not support kraft.version 1");
            return;
        }
        v[i] = raft_voter_copy(&r->e->arena, one);
    }
    r->change.upgrades = false;
    r->e->append_control = true;
    r->e->control.kraft_version = 1;
    r->e->control.voters = (struct raft_voters){v, now.n};
}
void raft_upgrade_asked(struct raft *r, struct raft_asked *a)
{
    int16_t error = raft_leader_error(r, r->election.epoch);
    if (!error && !raft_established(r)) error = KERR_REQUEST_TIMED_OUT;
    if (error || r->change.pending || raft_version_now(r) >= 1) {
        refuse(r, a, r->change.pending ? KERR_REQUEST_TIMED_OUT : error, NULL);
        return;
    }
    change_begin(r, a);
    r->change.upgrades = true;
    r->change.until_ms = r->now + INTRODUCE_TIMEOUTS * max_i64(1, r->conf.fetch_timeout_ms);
    note_known(r, &r->conf.self);
    upgrade(r);
}

void raft_change_asked(struct raft *r, struct raft_asked *a)
{
    const struct raft_request *q = &a->request;
    const char *why = NULL;
    const struct raft_voter *v = &q->change.voter;
    bool sound =
        v->key.id >= 0 && !uuid_is_zero(v->key.dir) && (q->api == RAFT_REMOVE_VOTER || v->endpoints_n > 0);
    int16_t error = q->api == RAFT_UPDATE_VOTER ? raft_leader_error(r, q->epoch) : KERR_NONE;
    if (q->api == RAFT_UPDATE_VOTER) sound &= v->version_min >= 0 && v->version_min <= v->version_max;
    if (!error) error = raft_leader_error(r, r->election.epoch);
    if (!error && !sound) refuse(r, a, KERR_INVALID_REQUEST, "the voter in the request is incomplete");
    else if (!error && q->api == RAFT_UPDATE_VOTER && raft_version_now(r) < 1) introduced(r, a);
    else if (error || (error = change_error(r, &why)) != 0) refuse(r, a, error, why);
    else if (q->api == RAFT_ADD_VOTER) add_asked(r, a);
    else if (q->api == RAFT_REMOVE_VOTER) remove_asked(r, a);
    else update_asked(r, a);
}

static bool caught_up(struct raft *r, const struct raft_key *key)
{
    const struct replica *p = raft_replica(r, key);
    return p && p->caught_up_ms >= 0 && p->fetch_ms > r->now - CAUGHT_UP_MS;
}
void raft_versions_answered(struct raft *r, const struct call *c, const struct raft_answer *a)
{
    int16_t version = raft_version_now(r);
    if (a->error) raft_call_failed(r, c);
    if (r->role != RAFT_LEADER || !r->change.pending || r->change.call != c->id) return;
    r->change.call = 0;
    if (a->error) {
        raft_change_end(r, KERR_REQUEST_TIMED_OUT, "the new voter does not respond");
    } else if (a->versions.min > version || a->versions.max < version) {
        raft_change_end(r, KERR_INVALID_REQUEST,
                        "the new voter does not support the kraft.version of the quorum");
    } else if (!caught_up(r, &r->change.voter.key)) {
        raft_change_end(r, KERR_REQUEST_TIMED_OUT, "the new voter lags behind");
    } else {
        r->change.voter.version_min = a->versions.min;
        r->change.voter.version_max = a->versions.max;
        append_voters(r, NULL, &r->change.voter);
    }
}

/* The record is in the log. */
void raft_change_appended(struct raft *r, int64_t offset)
{
    if (r->role != RAFT_LEADER || !r->change.pending || r->change.call || r->change.offset >= 0) return;
    r->change.offset = offset;
    struct raft_asked *a = r->change.asked;
    if (!a || a->request.api != RAFT_ADD_VOTER || a->request.change.ack_when_committed) return;
    r->change.asked = NULL;
    raft_answer(r, a, KERR_NONE);
}
void raft_change_turn(struct raft *r)
{
    if (!r->change.pending) return;
    if (r->change.offset >= 0 && r->committed > r->change.offset) raft_change_end(r, KERR_NONE, NULL);
    else if (r->now >= r->change.until_ms)
        raft_change_end(
            r, KERR_REQUEST_TIMED_OUT,
            r->change.upgrades ? "not every controller in controller.quorum.voters has made contact" : NULL);
}
