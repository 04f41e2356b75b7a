/* A step: the event, then the role's turn until it wants nothing more, then what has to be on the disk.
 *
 * 1. What is stored is told by comparison: no path can change epoch, leader or vote without an effect.
 * 2. Each request is answered once. Those that wait are in `parked` or in `change`.
 * 3. A deadline lies ahead, or it is now because this step's effects change the log. */
#include "raft/raft_int.h"
#include "base/grow.h"

#include <stdlib.h>

#define TURNS_MAX 16 /* of one step; an only voter takes four to lead */

void raft_effects_init(struct raft_effects *e)
{
    *e = (struct raft_effects){.truncate_to = -1, .snapshot = {.offset = -1}, .deadline_ms = INT64_MAX};
    e->control.kraft_version = -1;
    e->awaited_id = e->ended_id = e->rival_id = -1;
    arena_init(&e->arena);
}
void raft_effects_fini(struct raft_effects *e)
{
    free(e->answered);
    free(e->sends);
    arena_fini(&e->arena);
}

struct raft *raft_new(const struct raft_conf *conf, const struct raft_log *log)
{
    struct raft *r = xcalloc(1, sizeof *r);
    arena_init(&r->conf_arena);
    arena_init(&r->leader_arena);
    arena_init(&r->known.arena);
    list_init(&r->parked);
    r->conf = *conf;
    r->conf.self = raft_voter_copy(&r->conf_arena, &conf->self);
    r->conf.voters = raft_voters_copy(&r->conf_arena, &conf->voters);
    r->log = *log;
    prng_init(&r->prng, conf->seed);
    r->election = (struct raft_election){.leader_id = -1, .voted = {.id = -1}};
    r->committed = r->told_committed = -1;
    r->snapshot.offset = r->installing.offset = -1;
    return r;
}
void raft_free(struct raft *r)
{
    if (r->change.pending) arena_fini(&r->change.arena);
    raft_records_fini(r);
    arena_fini(&r->leader_arena);
    arena_fini(&r->known.arena);
    arena_fini(&r->conf_arena);
    i64s_fini(&r->blank.heard);
    free(r->replicas);
    free(r->calls);
    free(r);
}

struct raft_point raft_log_end(const struct raft *r)
{
    return r->log.end(r->log.arg);
}

/* ---- requests ---- */
void raft_answer(struct raft *r, struct raft_asked *a, int16_t error)
{
    struct raft_effects *e = r->e;
    a->answer.error = error;
    a->answer.epoch = r->election.epoch;
    a->answer.leader_id = r->election.leader_id;
    e->answered = grown_z(e->answered, e->answered_n, &e->answered_cap, sizeof(struct raft_asked *));
    e->answered[e->answered_n++] = a;
}
static void asked(struct raft *r, struct raft_asked *a)
{
    list_init(&a->link);
    a->answer = (struct raft_answer){.leader_id = -1};
    switch (a->request.api) {
    case RAFT_VOTE:
        raft_vote_asked(r, a);
        break;
    case RAFT_BEGIN_QUORUM_EPOCH:
        raft_begin_asked(r, a);
        break;
    case RAFT_END_QUORUM_EPOCH:
        raft_end_asked(r, a);
        break;
    case RAFT_FETCH:
        raft_fetch_asked(r, a);
        break;
    case RAFT_FETCH_SNAPSHOT:
        raft_fetch_snapshot_asked(r, a);
        break;
    case RAFT_ADD_VOTER:
    case RAFT_REMOVE_VOTER:
    case RAFT_UPDATE_VOTER:
        raft_change_asked(r, a);
        break;
    case RAFT_UPGRADE:
        raft_upgrade_asked(r, a);
        break;
    case RAFT_API_VERSIONS:
    case RAFT_APIS_N:
        ASSERT(false); /* nobody asks the core for these */
    }
}

/* ---- answers ---- */
bool raft_answer_counts(struct raft *r, const struct call *c, const struct raft_answer *a)
{
    int32_t epoch = r->election.epoch;
    bool leaderless = r->election.leader_id < 0;
    bool sent_away = a->error == KERR_FENCED_LEADER_EPOCH || a->error == KERR_NOT_LEADER_OR_FOLLOWER;
    if (!raft_epoch_can_be(r, a->epoch)) r->e->disbelief = "reports an impossible epoch";
    else if (a->epoch >= epoch && a->error != KERR_UNKNOWN_LEADER_EPOCH) {
        bool news = a->epoch > epoch || (leaderless && a->leader_id >= 0);
        if (news || sent_away)
            news &= raft_learn(r, a->epoch, a->leader_id, a->endpoints, a->endpoints_n, false);
        if (a->epoch == epoch && !sent_away && !a->error) return true;
        if (news && r->election.leader_id >= 0) return false;
        /* A leader that stops may be gone before it has reconnected to send its EndQuorumEpoch. */
        bool resigned = a->error == KERR_NOT_LEADER_OR_FOLLOWER && c->node_id == r->election.leader_id;
        int64_t half_ms = max_i64(r->conf.election_backoff_max_ms / 2, 0);
        if (resigned && !r->leader_resigned && c->api == RAFT_FETCH && r->role == RAFT_FOLLOWER &&
            raft_is_voter(r))
            raft_leader_resigned(r, half_ms + (int64_t)prng_below(&r->prng, (uint64_t)half_ms + 1));
    }
    raft_call_failed(r, c); /* asked again at once, it would say the same */
    return false;
}
static void end_answered(struct raft *r, const struct call *c, const struct raft_answer *a)
{
    if (!raft_answer_counts(r, c, a) || r->role != RAFT_RESIGNED) return;
    for (size_t i = 0; i < r->replicas_n; i++)
        if (r->replicas[i].key.id == c->node_id) r->replicas[i].knows = true;
}
static void answered(struct raft *r, uint64_t id, const struct raft_answer *a)
{
    struct call c;
    if (!raft_call_take(r, id, &c)) return;
    switch (c.api) {
    case RAFT_VOTE:
        raft_vote_answered(r, &c, a);
        break;
    case RAFT_END_QUORUM_EPOCH:
        end_answered(r, &c, a);
        break;
    case RAFT_FETCH:
        raft_fetch_answered(r, &c, a);
        break;
    case RAFT_FETCH_SNAPSHOT:
        raft_snapshot_answered(r, &c, a);
        break;
    case RAFT_API_VERSIONS:
        raft_versions_answered(r, &c, a);
        break;
    case RAFT_BEGIN_QUORUM_EPOCH:
        (void)raft_answer_counts(r, &c, a);
        break;
    case RAFT_UPDATE_VOTER:
        if (raft_answer_counts(r, &c, a) || a->error == KERR_UNSUPPORTED_VERSION)
            r->introduced_epoch = r->election.epoch;
        break;
    case RAFT_ADD_VOTER:
    case RAFT_REMOVE_VOTER: /* the log will tell */
    case RAFT_UPGRADE:
    case RAFT_APIS_N:
        break;
    }
}

/* ---- the log ---- */
static void log_moved(struct raft *r, int64_t synced)
{
    ASSERT(synced <= raft_log_end(r).offset);
    r->synced = max_i64(r->synced, synced);
    if (r->role == RAFT_LEADER) raft_commit(r);
    else raft_follow_committed(r);
    if (!r->stores_fetched || r->synced < raft_log_end(r).offset) return;
    /* It has asked nothing while it waited for its disk, so the leader has not been silent. */
    r->stores_fetched = false;
    if (r->leader_resigned) return;
    r->has_fetched = true;
    r->timer_ms = raft_fetch_timeout(r);
}
static void installed(struct raft *r, int64_t synced)
{
    ASSERT(r->installing.offset >= 0 && raft_log_end(r).offset == r->installing.offset);
    raft_records_cut(r, r->installing.offset);
    raft_records_trim(r, r->installing.offset);
    raft_replicas_renew(r);
    r->synced = synced;
    r->committed = max_i64(r->committed, r->installing.offset);
    r->installing.offset = -1;
}
static void refused(struct raft *r)
{
    raft_refused(r);
    r->installing.offset = r->snapshot.offset = -1;
    if (r->role != RAFT_LEADER) return;
    if (raft_log_end(r).offset <= r->epoch_start) raft_resign(r); /* it cannot even begin */
    else if (r->change.offset < 0) raft_change_end(r, KERR_KAFKA_STORAGE_ERROR, NULL);
}

static void resign(struct raft *r, int32_t epoch, bool stopping)
{
    r->stopping |= stopping;
    bool stands = r->role == RAFT_PROSPECTIVE || r->role == RAFT_CANDIDATE;
    if (stands && r->stopping) raft_stand_down(r);
    if (r->role == RAFT_LEADER && (r->stopping || epoch < 0 || epoch == r->election.epoch)) raft_resign(r);
}

static void handle(struct raft *r, const struct raft_event *ev)
{
    switch (ev->type) {
    case RAFT_VOTERS_RECORD:
        raft_voters_told(r, ev->record.offset, &ev->record.voters);
        raft_replicas_renew(r);
        raft_change_appended(r, ev->record.offset);
        break;
    case RAFT_VERSION_RECORD:
        raft_version_told(r, ev->record.offset, ev->record.kraft_version);
        break;
    case RAFT_START:
        ASSERT(!r->started);
        r->started = true;
        r->synced = ev->start.synced;
        raft_start(r, &ev->start.election);
        break;
    case RAFT_TICK:
        break;
    case RAFT_ASKED:
        asked(r, ev->asked);
        break;
    case RAFT_ANSWERED:
        answered(r, ev->answered.id, &ev->answered.answer);
        break;
    case RAFT_LOG_MOVED:
        log_moved(r, ev->synced);
        break;
    case RAFT_REFUSED:
        refused(r);
        break;
    case RAFT_UNSOUND:
        raft_unsound(r, ev->unsound);
        break;
    case RAFT_INSTALLED:
        installed(r, ev->synced);
        break;
    case RAFT_TRIMMED:
        raft_records_trim(r, r->log.start(r->log.arg));
        break;
    case RAFT_RESIGN:
        resign(r, ev->resign.epoch, ev->resign.stopping);
        break;
    }
}

/* ---- what the step comes to ---- */
static void sooner(const struct raft *r, int64_t *t, int64_t at)
{
    if (at > r->now && at < *t) *t = at;
}
static int64_t deadline(const struct raft *r)
{
    int64_t t = INT64_MAX;
    if (r->again) return r->now;
    if (r->role != RAFT_LEADER || !raft_is_only_voter(r)) sooner(r, &t, r->timer_ms);
    sooner(r, &t, r->pause_ms);
    if (r->role == RAFT_FOLLOWER) sooner(r, &t, r->renew_ms);
    for (size_t i = 0; i < r->calls_n; i++) sooner(r, &t, r->calls[i].until_ms);
    if (r->role != RAFT_LEADER) return t;
    for (size_t i = 0; i < r->replicas_n && r->replicas[i].voter; i++) sooner(r, &t, r->replicas[i].begin_ms);
    LIST_FOREACH(l, (struct list *)&r->parked)
    sooner(r, &t, LIST_ENTRY(l, struct raft_asked, link)->until_ms);
    if (r->change.pending) sooner(r, &t, r->change.until_ms);
    return t;
}
static bool election_same(const struct raft_election *a, const struct raft_election *b)
{
    return a->epoch == b->epoch && a->leader_id == b->leader_id && a->voted.id == b->voted.id &&
           uuid_eq(a->voted.dir, b->voted.dir) && a->catching_up == b->catching_up;
}
/* What must be true between steps. */
#ifdef MOLDAU_VERIFY
static void raft_check(const struct raft *r)
{
    ASSERT(r->election.epoch >= r->stored.epoch || !r->conf.self.endpoints_n);
    ASSERT((r->role == RAFT_LEADER || r->role == RAFT_RESIGNED) ==
           (r->election.leader_id == r->conf.self.key.id && r->conf.self.key.id >= 0));
    ASSERT(r->role != RAFT_UNATTACHED || r->election.leader_id < 0);
    ASSERT(r->role != RAFT_FOLLOWER || (r->election.leader_id >= 0 && r->leader_endpoints_n > 0));
    ASSERT(r->role == RAFT_LEADER || (list_empty(&r->parked) && !r->change.pending));
    if (r->installing.offset >= 0) return; /* the log may have another end already */
    ASSERT(r->synced <= raft_log_end(r).offset && r->committed <= raft_log_end(r).offset);
}
#else
#define raft_check(r) ((void)0)
#endif
void raft_step(struct raft *r, const struct raft_event *ev, struct raft_effects *e)
{
    struct raft_status before, after;
    int turns = 0;
    ASSERT(r->started || ev->type <= RAFT_START);
    raft_status(r, &before);
    r->now = max_i64(r->now, ev->now_ms);
    r->e = e;
    r->again = false;
    r->timer_ms += ev->paused_ms;
    /* After a long pause, requests have timed out, and their connections have to be made again. */
    if (ev->paused_ms > r->conf.fetch_timeout_ms / 2 && (r->role == RAFT_LEADER || r->has_fetched))
        r->timer_ms = max_i64(r->timer_ms, raft_fetch_timeout(r) + r->conf.fetch_timeout_ms / 2);
    raft_calls_expire(r);
    handle(r, ev);
    while (r->started && raft_role_turn(r)) ASSERT(++turns < TURNS_MAX);
    if (!r->started) return;
    raft_check(r);
    r->election.catching_up = r->blank.active && r->election.epoch > 0 && r->conf.self.endpoints_n;
    e->persists = !election_same(&r->election, &r->stored);
    if (e->persists) ASSERT(r->election.epoch >= r->stored.epoch || !r->conf.self.endpoints_n);
    e->election = r->stored = r->election;
    raft_status(r, &after);
    e->changed = before.role != after.role || before.epoch != after.epoch ||
                 before.leader_id != after.leader_id || before.high_watermark != after.high_watermark ||
                 before.leader_high_watermark != after.leader_high_watermark;
    e->deadline_ms = deadline(r);
    r->e = NULL;
}

void raft_status(const struct raft *r, struct raft_status *out)
{
    bool leads = r->role == RAFT_LEADER || r->role == RAFT_RESIGNED;
    *out = (struct raft_status){
        .role = r->role,
        .epoch = r->election.epoch,
        .leader_id = r->election.leader_id,
        .high_watermark = r->committed,
        .leader_high_watermark = raft_established(r) ? r->committed : r->told_committed,
        .ready = raft_established(r),
        .epoch_start = r->epoch_start,
        .sure_until_ms = raft_is_only_voter(r) ? INT64_MAX : r->sure_until_ms,
        .is_voter = raft_is_voter(r),
        .kraft_version = raft_version_now(r),
        .voters = raft_voters_now(r),
    };
    if (out->leader_id < 0) return;
    out->endpoints = leads ? r->conf.self.endpoints : r->leader_endpoints;
    out->endpoints_n = leads ? r->conf.self.endpoints_n : r->leader_endpoints_n;
}
