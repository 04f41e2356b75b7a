/* Elections: every change of role and epoch happens here, by `enter`.
 *
 *   raft_unattached   from any role: a higher epoch, or a lost pre-vote without a leader to go back to
 *   stand             -> PROSPECTIVE: the election timeout of UNATTACHED, the fetch timeout of FOLLOWER, or a
 *                        candidate that did not win in time
 *   run               -> CANDIDATE: a majority would vote for this node; a new epoch
 *   lead              -> LEADER: a majority did
 *   follow            -> FOLLOWER: a leader is known, with its endpoints
 *   raft_resign       -> RESIGNED: of the leader alone; also what a leader finds itself to be after a restart
 *
 * 1. An epoch never goes back, and in each this node votes once, whatever happens to it in between.
 * 2. Who stands has its whole log on the disk: after a crash it may be voted for again without a second look.
 * 3. Where a leader is known, so are endpoints to reach it.
 * 4. A voter that starts with an empty log supports only the longest log, until it has caught up. */
#include "raft/raft_int.h"
#include "base/backoff.h"

/* The voters of a new quorum start at about the same time, so one is reported as missing only after this many
 * attempts at an election. */
#define QUIET_STANDS 10
/* A node that has just started may belong to a quorum in which nobody leads yet. So its first election
 * timeout is short, and doubles with each attempt. A pre-vote disturbs no leader. */
#define FIRST_TIMEOUT_MS 20
/* The other voters need a moment to notice that the leader has ended, or they would refuse a pre-vote. */
#define NOTICE_MS 30

static const struct raft_key nobody = {.id = -1};

int64_t raft_fetch_timeout(const struct raft *r)
{
    return r->now + max_i64(1, r->conf.fetch_timeout_ms);
}
/* Never over at once, or a step could not end. */
static int64_t election_timeout(struct raft *r)
{
    int64_t ms = max_i64(1, r->conf.election_timeout_ms);
    if (!r->has_met && r->role != RAFT_RESIGNED && raft_is_voter(r))
        ms = backoff_after_ms(r->stands_n + 1ll, FIRST_TIMEOUT_MS, ms);
    return r->now + ms + (int64_t)prng_below(&r->prng, (uint64_t)ms);
}

static void enter(struct raft *r, enum raft_role role)
{
    bool led = r->role == RAFT_LEADER;
    r->role = role;
    r->calls_n = 0;
    r->snapshot = (struct raft_point){.offset = -1};
    r->has_fetched = r->stores_fetched = false;
    r->told_committed = -1;
    if (led) raft_lead_left(r);
    if (role != RAFT_RESIGNED) raft_replicas_reset(r); /* it still tells who has most of its log */
}

void raft_unattached(struct raft *r, int32_t epoch)
{
    ASSERT(epoch >= r->election.epoch);
    /* Who was waiting for an election goes on waiting, or a stream of epochs would keep it from ever
     * standing. */
    if (r->role == RAFT_FOLLOWER || r->role == RAFT_LEADER || r->role == RAFT_RESIGNED)
        r->timer_ms = election_timeout(r);
    if (epoch > r->election.epoch) r->election = (struct raft_election){epoch, -1, nobody, false};
    enter(r, RAFT_UNATTACHED);
}
static void follow(struct raft *r, int32_t epoch, int32_t leader_id, const struct raft_endpoint *at,
                   int32_t n)
{
    ASSERT(n > 0 && leader_id != r->conf.self.key.id);
    if (epoch > r->election.epoch) r->election = (struct raft_election){epoch, -1, nobody, false};
    if (r->election.leader_id != leader_id) r->leader_resigned = false;
    r->election.leader_id = leader_id;
    if (at != r->leader_endpoints) {
        struct arena old = r->leader_arena;
        arena_init(&r->leader_arena);
        r->leader_endpoints = raft_endpoints_copy(&r->leader_arena, at, n);
        r->leader_endpoints_n = n;
        arena_fini(&old);
    }
    r->timer_ms = raft_fetch_timeout(r);
    if (r->leader_resigned) r->timer_ms = min_i64(r->timer_ms, election_timeout(r));
    r->renew_ms = raft_fetch_timeout(r);
    enter(r, RAFT_FOLLOWER);
}
static void stand(struct raft *r)
{
    enter(r, RAFT_PROSPECTIVE);
    r->stands_n++;
    r->timer_ms = election_timeout(r);
}
static void run(struct raft *r)
{
    r->election = (struct raft_election){r->election.epoch + 1, -1, r->conf.self.key, false};
    enter(r, RAFT_CANDIDATE);
    r->timer_ms = election_timeout(r);
}
void raft_resign(struct raft *r)
{
    ASSERT(r->role == RAFT_LEADER);
    enter(r, RAFT_RESIGNED);
    r->timer_ms = election_timeout(r);
}

/* ---- winning ---- */
/* The new epoch begins with a record of its own: nothing older is known to be committed before that one is.
 */
static void lead(struct raft *r)
{
    struct raft_effects *e = r->e;
    struct raft_voters v = raft_voters_now(r);
    struct raft_key *all = arena_zalloc(&e->arena, (size_t)v.n, sizeof *all);
    struct raft_key *granting = arena_zalloc(&e->arena, (size_t)v.n, sizeof *granting);
    ASSERT(!e->append_control);
    e->append_control = true;
    e->control.leader_change = true;
    for (size_t i = 0; i < r->replicas_n; i++) {
        all[e->control.all_n++] = r->replicas[i].key;
        if (r->replicas[i].vote == GRANTED) granting[e->control.granting_n++] = r->replicas[i].key;
    }
    e->control.all = all;
    e->control.granting = granting;
    const struct raft_voter *me = raft_voter_of(&v, r->conf.self.key.id);
    int16_t version = raft_version_now(r);
    if (version > 0 && me && (raft_voters_offset(r) == -1 || !raft_voter_same(me, &r->conf.self))) {
        e->control.kraft_version = version; /* the log has no voters yet, or this one has moved */
        e->control.voters = raft_voters_copy(&e->arena, &v);
        struct raft_voter *mine = (struct raft_voter *)raft_voter_of(&e->control.voters, me->key.id);
        *mine = raft_voter_copy(&e->arena, &r->conf.self);
    }
    r->election = (struct raft_election){r->election.epoch, r->conf.self.key.id, nobody, false};
    r->epoch_start = raft_log_end(r).offset;
    enter(r, RAFT_LEADER);
    r->stands_n = 0;
    r->blank.active = false;
    r->has_met = true;
    raft_majority_heard(r);
}

static bool has_lost_records(const struct raft *r)
{
    return !raft_point_reaches(raft_log_end(r), r->conf.commit_mark);
}
static bool can_stand(const struct raft *r)
{
    return raft_may_stand(r) && !has_lost_records(r) && !r->stopping && r->installing.offset < 0 &&
           r->synced == raft_log_end(r).offset && r->election.epoch < INT32_MAX;
}
/* A voter that starts with an empty log may have lost its disk, and with it records that were committed on
 * the strength of its copy. Some other voter has those, and without a leader each of them asks for votes. So
 * it waits until all have asked, and then supports only the longest log. That holds for a new quorum too,
 * which looks the same as one in which most voters have lost their disks. The voters
 * of a dynamic quorum may have changed since the formatting, so it waits for those that the candidate names
 * too. Apache Kafka names none. */
static void note_candidate(struct raft *r, const struct raft_request *q)
{
    struct raft_voters v = raft_voters_now(r);
    bool may_be_voter = raft_voter_of(&v, q->from.id) || q->vote.voter_ids_n || raft_version_now(r) >= 1;
    if (!r->blank.active || !may_be_voter) return;
    if (!i64s_has(&r->blank.heard, q->from.id)) i64s_add(&r->blank.heard, q->from.id);
    if (!raft_point_reaches(q->vote.last, r->blank.longest)) return;
    r->blank.longest = q->vote.last;
    r->blank.longest_id = q->from.id;
}
static bool may_support(const struct raft *r, struct raft_point last, const int32_t *named, int32_t named_n)
{
    struct raft_voters v = raft_voters_now(r);
    if (!r->blank.active || !raft_is_voter(r)) return true;
    for (int32_t i = 0; i < v.n + named_n; i++) {
        int32_t id = i < v.n ? v.v[i].key.id : named[i - v.n];
        if (id == r->conf.self.key.id || i64s_has(&r->blank.heard, id)) continue;
        if (last.offset > 0 || r->stands_n > QUIET_STANDS) r->e->awaited_id = id;
        return false;
    }
    if (raft_point_reaches(last, r->blank.longest)) return true;
    r->e->awaited_id = r->blank.longest_id;
    return false;
}

static void tally(const struct raft *r, bool *won, bool *lost)
{
    int32_t n = 0, granted = 0, rejected = 0;
    for (size_t i = 0; i < r->replicas_n; i++) {
        n++;
        granted += r->replicas[i].vote == GRANTED;
        rejected += r->replicas[i].vote == REJECTED;
    }
    *won = granted > n / 2;
    *lost = n - rejected <= n / 2;
}
static void ask_for_votes(struct raft *r)
{
    struct raft_voters v = raft_voters_now(r);
    struct raft_request q = {
        .api = RAFT_VOTE,
        .epoch = r->election.epoch,
        .from = r->conf.self.key,
        .vote = {.last = raft_log_end(r), .pre_vote = r->role == RAFT_PROSPECTIVE},
    };
    for (int32_t i = 0; raft_version_now(r) > 0 && i < v.n && i < RAFT_VOTER_IDS_MAX; i++)
        q.vote.voter_ids[q.vote.voter_ids_n++] = v.v[i].key.id;
    for (int32_t i = 0; i < v.n; i++) {
        struct replica *p = raft_replica(r, &v.v[i].key);
        struct raft_dest to = raft_dest_voter(&v.v[i]);
        q.to = v.v[i].key;
        if (p->vote == UNDECIDED && raft_can_call(r, &to)) raft_call(r, &to, &q);
    }
}
/* Back to the leader that it had lost sight of, if nobody else has led since. */
void raft_stand_down(struct raft *r)
{
    int32_t epoch = r->election.epoch, leader_id = r->election.leader_id;
    if (leader_id < 0) raft_unattached(r, epoch);
    else follow(r, epoch, leader_id, r->leader_endpoints, r->leader_endpoints_n);
}
static bool nominee_turn(struct raft *r)
{
    bool won, lost, late = r->now >= r->timer_ms;
    tally(r, &won, &lost);
    won = won && may_support(r, raft_log_end(r), NULL, 0);
    if (won && r->role == RAFT_PROSPECTIVE) run(r);
    else if (won) lead(r);
    else if (r->role == RAFT_CANDIDATE && late) stand(r); /* a loser waits until then */
    else if (r->role == RAFT_PROSPECTIVE && (lost || late)) raft_stand_down(r);
    else {
        if (!lost) ask_for_votes(r);
        /* The voters that it knows may all have moved, or been replaced. */
        if (r->role == RAFT_PROSPECTIVE && r->stands_n > 1) raft_fetch_bootstrap(r, r->stands_n);
        return false;
    }
    return true;
}

/* ---- resigning ---- */
static int by_log_end(const struct replica *a, const struct replica *b)
{
    return (a->log_end < b->log_end) - (a->log_end > b->log_end);
}
/* Who should stand first: who has most of the log. */
static int32_t successors(const struct raft *r, struct raft_key *out)
{
    const struct replica **v = arena_zalloc(&r->e->arena, r->replicas_n, sizeof *v);
    int32_t n = 0;
    for (size_t i = 0; i < r->replicas_n; i++) {
        const struct replica *p = &r->replicas[i];
        if (!p->voter || p->key.id == r->conf.self.key.id) continue;
        int32_t at = n++;
        for (; at > 0 && by_log_end(v[at - 1], p) > 0; at--) v[at] = v[at - 1];
        v[at] = p;
    }
    for (int32_t i = 0; i < n; i++) out[i] = v[i]->key;
    return n;
}
static bool resigned_turn(struct raft *r)
{
    struct raft_voters v = raft_voters_now(r);
    if (r->now >= r->timer_ms && !r->stopping && r->election.epoch < INT32_MAX) {
        raft_unattached(r, r->election.epoch + 1); /* so that nobody takes this node for the leader */
        return true;
    }
    struct raft_key *keys = arena_zalloc(&r->e->arena, (size_t)v.n, sizeof *keys);
    struct raft_request q = {
        .api = RAFT_END_QUORUM_EPOCH,
        .epoch = r->election.epoch,
        .from = r->conf.self.key,
        .to = nobody,
        .leader = {r->conf.self.endpoints, r->conf.self.endpoints_n, keys, successors(r, keys)},
    };
    for (int32_t i = 0; i < v.n; i++) {
        struct replica *p = raft_replica(r, &v.v[i].key);
        struct raft_dest to = raft_dest_voter(&v.v[i]);
        if (v.v[i].key.id != r->conf.self.key.id && !p->knows && raft_can_call(r, &to)) raft_call(r, &to, &q);
    }
    return false;
}

/* A broker votes for nobody, so no epoch binds it: one that it has no record of, and in which it hears no
 * leader, may be one that never was. Those who vote will tell it of theirs. */
static bool forget_epoch(struct raft *r)
{
    int32_t epoch = raft_log_end(r).epoch;
    if (r->conf.self.endpoints_n || r->election.epoch <= epoch || r->installing.offset >= 0) return false;
    if (r->role == RAFT_FOLLOWER) r->e->disbelief = "named a leader that does not respond as the leader";
    r->election = (struct raft_election){epoch, -1, nobody, false};
    r->timer_ms = election_timeout(r);
    enter(r, RAFT_UNATTACHED);
    return true;
}

bool raft_role_turn(struct raft *r)
{
    bool late = r->now >= r->timer_ms;
    if (late && (r->role == RAFT_UNATTACHED || r->role == RAFT_FOLLOWER) && forget_epoch(r)) return true;
    switch (r->role) {
    case RAFT_UNATTACHED:
        if (can_stand(r) && (late || raft_is_only_voter(r))) return stand(r), true;
        raft_fetch(r); /* to find out who leads */
        return false;
    case RAFT_FOLLOWER:
        if (late && can_stand(r)) return stand(r), true;
        if (late) r->has_fetched = false; /* or it would refuse every pre-vote */
        return raft_follow_turn(r);
    case RAFT_PROSPECTIVE:
    case RAFT_CANDIDATE:
        return nominee_turn(r);
    case RAFT_LEADER:
        return raft_lead_turn(r);
    case RAFT_RESIGNED:
        return resigned_turn(r);
    }
    return false;
}

/* ---- what others say ---- */
bool raft_learn(struct raft *r, int32_t epoch, int32_t leader_id, const struct raft_endpoint *at, int32_t n,
                bool live)
{
    ASSERT(epoch >= r->election.epoch);
    struct raft_voters v = raft_voters_now(r);
    if (leader_id >= 0 && n == 0) { /* it speaks a version without them */
        const struct raft_voter *l = raft_voter_of(&v, leader_id);
        at = l ? l->endpoints : NULL;
        n = l ? l->endpoints_n : 0;
    }
    if (leader_id == r->conf.self.key.id) {
        bool leads = epoch == r->election.epoch && r->election.leader_id == leader_id;
        if (!leads)
            r->e->disbelief = "wrongly reports this node as the leader: another broker uses this node id, or "
                              "this one has lost its disk";
        return leads;
    }
    if (epoch > r->election.epoch) {
        if (leader_id >= 0 && n > 0) follow(r, epoch, leader_id, at, n);
        else raft_unattached(r, epoch);
        return true;
    }
    if (leader_id < 0 || leader_id == r->election.leader_id) {
        bool back = live && r->role != RAFT_FOLLOWER && leader_id >= 0;
        if (n > 0 && leader_id >= 0 && (back || n > r->leader_endpoints_n))
            follow(r, epoch, leader_id, at, n);
        return true;
    }
    if (r->election.leader_id >= 0) return false;
    if (n > 0) follow(r, epoch, leader_id, at, n);
    return true;
}

static bool quorum_works(const struct raft *r)
{
    return raft_established(r) || (r->role == RAFT_FOLLOWER && r->has_fetched && r->now < r->timer_ms);
}
/* KERR_* of a request that sets up or ends a leader. A leap in a request may come from a recovered copy of
 * this cluster. One in an answer is believed, since it comes from an address that this node chose. */
static int16_t nominee_error(const struct raft *r, const struct raft_request *q)
{
    if (q->epoch < r->election.epoch) return KERR_FENCED_LEADER_EPOCH;
    if (raft_epoch_leaps(r->election.epoch, q->epoch) && quorum_works(r)) return KERR_INVALID_REQUEST;
    return q->from.id < 0 || !raft_epoch_can_be(r, q->epoch) ? KERR_INVALID_REQUEST : KERR_NONE;
}
static bool for_me(const struct raft *r, const struct raft_request *q)
{
    struct raft_key me = r->conf.self.key;
    return q->to.id < 0 || (q->to.id == me.id && (uuid_is_zero(q->to.dir) || uuid_eq(q->to.dir, me.dir)));
}

/* A sole voter that is taken for an earlier disk of its node has founded a second quorum of that cluster. The
 * two logs may have the same epochs, so neither could be repaired from the other. Only a recovery may do so.
 */
static bool is_of_another_quorum(const struct raft *r, const struct raft_request *q)
{
    return q->to.id == r->conf.self.key.id && !for_me(r, q) && raft_is_only_voter(r) &&
           !raft_epoch_leaps(q->epoch, r->election.epoch);
}

/* The other quorum must not learn this node's epoch, or it would follow it. */
static void turn_away(struct raft *r, struct raft_asked *a)
{
    raft_answer(r, a, KERR_INVALID_VOTER_KEY);
    a->answer.epoch = a->request.epoch;
    a->answer.leader_id = -1;
}

static bool up_to_date(const struct raft *r, const struct raft_request *q)
{
    const struct raft_point last = q->vote.last;
    return raft_point_reaches(last, raft_log_end(r)) && raft_point_reaches(last, r->conf.commit_mark) &&
           may_support(r, last, q->vote.voter_ids, q->vote.voter_ids_n);
}
static bool can_grant(const struct raft *r, const struct raft_request *q)
{
    bool fits = up_to_date(r, q);
    if (r->role == RAFT_LEADER || !r->conf.self.endpoints_n) return false;
    if (q->vote.pre_vote) return fits && !(r->role == RAFT_FOLLOWER && r->has_fetched);
    if (r->role != RAFT_UNATTACHED && r->role != RAFT_PROSPECTIVE) return false;
    if (r->election.voted.id >= 0) return raft_key_fits(&r->election.voted, &q->from);
    return r->election.leader_id < 0 && fits;
}
void raft_vote_asked(struct raft *r, struct raft_asked *a)
{
    const struct raft_request *q = &a->request;
    int32_t above = q->vote.pre_vote ? q->epoch : q->epoch - 1; /* a candidate's epoch has no records yet */
    bool sound = q->vote.last.offset >= 0 && q->vote.last.epoch >= 0 && q->vote.last.epoch <= above;
    int16_t error = sound ? nominee_error(r, q) : KERR_INVALID_REQUEST;
    a->answer.vote_granted = false;
    if (is_of_another_quorum(r, q)) {
        turn_away(r, a);
        return;
    }
    if (error) {
        raft_answer(r, a, error);
        return;
    }
    if (q->epoch > r->election.epoch) raft_unattached(r, q->epoch);
    if (!for_me(r, q)) {
        raft_answer(r, a, KERR_INVALID_VOTER_KEY);
        return;
    }
    note_candidate(r, q);
    a->answer.vote_granted = can_grant(r, q);
    if (a->answer.vote_granted && !q->vote.pre_vote && r->election.voted.id < 0) {
        r->election.voted = q->from;
        r->timer_ms = election_timeout(r); /* it has as good a chance as this node */
    }
    raft_answer(r, a, KERR_NONE);
}
void raft_vote_answered(struct raft *r, const struct call *c, const struct raft_answer *a)
{
    if (a->error == KERR_UNSUPPORTED_VERSION && r->role == RAFT_PROSPECTIVE) {
        run(r); /* a voter that knows no pre-vote: do as it does */
        return;
    }
    if (!raft_answer_counts(r, c, a) || (r->role != RAFT_PROSPECTIVE && r->role != RAFT_CANDIDATE)) return;
    for (size_t i = 0; i < r->replicas_n; i++)
        if (r->replicas[i].key.id == c->node_id) r->replicas[i].vote = a->vote_granted ? GRANTED : REJECTED;
}

void raft_begin_asked(struct raft *r, struct raft_asked *a)
{
    const struct raft_request *q = &a->request;
    int16_t error = nominee_error(r, q);
    if (is_of_another_quorum(r, q)) {
        r->e->rival_id = q->from.id;
        turn_away(r, a);
        return;
    }
    if (!error && !raft_learn(r, q->epoch, q->from.id, q->leader.endpoints, q->leader.endpoints_n, true))
        error = KERR_INVALID_REQUEST;
    if (!error && !for_me(r, q)) error = KERR_INVALID_VOTER_KEY;
    raft_answer(r, a, error);
}

/* The first successor stands at once, each further one waits twice as long, who is not named longest. */
static int64_t succession_ms(const struct raft *r, const struct raft_request *q)
{
    int32_t n = q->leader.candidates_n, at = 0;
    int64_t most = r->conf.election_backoff_max_ms;
    while (at < n && !raft_key_fits(&q->leader.candidates[at], &r->conf.self.key)) at++;
    if (at == 0 && n > 0) return 0;
    if (at >= n || n > 31) return most;
    return min_i64(most, (most >> (n - 1)) << (at - 1));
}
void raft_leader_resigned(struct raft *r, int64_t stand_after_ms)
{
    r->timer_ms = min_i64(r->timer_ms, r->now + stand_after_ms);
    /* A leader that has restarted with the others does not know whose log is the longest. */
    if (!r->has_met) r->timer_ms = min_i64(r->timer_ms, election_timeout(r));
    r->leader_resigned = true;
    r->has_fetched = false; /* otherwise it would refuse the successor's pre-vote */
}
/* The voters stand in the order of their ids, far enough apart for one election over slow links. The pre-vote
 * keeps a leader that a majority still reaches. An observer begins to ask around. */
void raft_leader_refuses(struct raft *r)
{
    struct raft_voters v = raft_voters_now(r);
    int64_t before = 0;
    for (int32_t i = 0; i < v.n; i++)
        before += v.v[i].key.id < r->conf.self.key.id && v.v[i].key.id != r->election.leader_id;
    r->e->ended_id = r->election.leader_id;
    raft_leader_resigned(r,
                         NOTICE_MS + (raft_is_voter(r) ? before * r->conf.election_backoff_max_ms / 3 : 0));
}
void raft_end_asked(struct raft *r, struct raft_asked *a)
{
    const struct raft_request *q = &a->request;
    int16_t error = nominee_error(r, q);
    if (!error && !raft_learn(r, q->epoch, q->from.id, q->leader.endpoints, q->leader.endpoints_n, false))
        error = KERR_INVALID_REQUEST;
    if (!error && r->role == RAFT_FOLLOWER && r->election.leader_id == q->from.id)
        raft_leader_resigned(r, succession_ms(r, q));
    raft_answer(r, a, error);
}

/* ---- the start ---- */
void raft_start(struct raft *r, const struct raft_election *stored)
{
    struct raft_point end = raft_log_end(r);
    struct raft_voters v = raft_voters_now(r);
    int32_t leader_id = stored->leader_id;
    r->election = r->stored = *stored;
    /* A commit mark says what a log has lost. A new disk may have been given the former directory ID. */
    r->blank.active = stored->catching_up || (end.offset == 0 && r->conf.commit_mark.offset <= 0);
    struct raft_point marked = r->log.end_of_epoch(r->log.arg, r->conf.commit_mark.epoch);
    if (marked.epoch == r->conf.commit_mark.epoch && marked.offset >= r->conf.commit_mark.offset)
        r->once_committed = r->conf.commit_mark.offset;
    r->timer_ms = election_timeout(r);
    enter(r, RAFT_UNATTACHED);
    if (stored->epoch < end.epoch) { /* the file was lost */
        r->election = (struct raft_election){end.epoch, -1, nobody, false};
    } else if (leader_id == r->conf.self.key.id && leader_id >= 0) {
        enter(r, RAFT_RESIGNED); /* what it wrote in this epoch may be gone, and must not be written twice */
        r->timer_ms = election_timeout(r);
    } else if (leader_id >= 0) {
        const struct raft_voter *l = raft_voter_of(&v, leader_id);
        r->election.leader_id = -1;
        if (l && l->endpoints_n) follow(r, stored->epoch, leader_id, l->endpoints, l->endpoints_n);
    } else if (stored->voted.id >= 0 && raft_key_fits(&stored->voted, &r->conf.self.key) && can_stand(r) &&
               stored->epoch > end.epoch) {
        enter(r, RAFT_CANDIDATE); /* whoever voted for it does so again */
    }
    if (r->role != RAFT_CANDIDATE && raft_is_only_voter(r) && can_stand(r)) stand(r);
}
