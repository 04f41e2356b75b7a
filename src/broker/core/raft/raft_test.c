/* Whole quorums under a seed: nodes that crash and lose what was not synced or their whole disk, a network
 * that loses, delays, repeats, reorders and parts, voters that come and go, snapshots. After a while of that
 * everything heals, and a leader has to bring all nodes to one log.
 *
 * Checked at each step: an epoch has one leader; what is committed stays, and is the same everywhere; no
 * node's high watermark goes back while it lives; voters change one at a time. */
#include "base/prng.h"
#include "raft/raft_test_rig.h"

TEST_MAIN

#define MESSAGES_MAX 256
#define SETS_MAX 1024
#define EPOCHS_MAX 4096
#define NEVER INT64_MAX

struct set {
    int32_t n;
    struct raft_voter v[NODES_MAX];
};
struct message {
    int64_t at;
    int from, to;
    bool is_answer;
    uint64_t id;
    int64_t life; /* of who asked */
    struct raft_request q;
    struct raft_answer a;
    struct raft_key keys[NODES_MAX];
    struct record records[4];
    int records_n;
};
struct ask {
    struct raft_asked asked; /* first */
    struct message m;
    struct ask *next;
};
struct node {
    int id;
    bool up, member; /* member: it has a controller's endpoints */
    bool stops;      /* it was told to, and goes on until it crashes */
    int64_t life, hw;
    int64_t deadline; /* of the core; of a node that is down: when it starts */
    struct raft *r;
    struct raft_election election; /* on the disk */
    struct test_log log;
    int64_t durable;
    int64_t sync_at, sync_to; /* NEVER: none is under way */
    struct record fetched[4]; /* of the answer that is stepped */
    int fetched_n;
    struct ask *asks;
    int16_t version_max;
    int64_t owes; /* after it has lost its disk: the offset at which it has everything again */
};
struct world {
    struct prng dice;
    int64_t now;
    int n;
    bool dynamic, calm;
    int32_t election_ms; /* short: several stand at once */
    struct node nodes[NODES_MAX];
    struct raft_voter first[NODES_MAX]; /* the voters it begins with */
    int first_n;
    struct message messages[MESSAGES_MAX]; /* under way */
    int messages_n;
    bool parted[NODES_MAX][NODES_MAX];
    struct set sets[SETS_MAX];
    int sets_n;
    struct record committed[LOG_MAX];
    int64_t committed_n;
    int leaders[EPOCHS_MAX]; /* id + 1 */
    int64_t mischief_at;
    uint64_t peace;  /* out of so many things that happen, one is a crash */
    bool quiet;      /* clients are, too */
    uint32_t values; /* that clients have appended */
    const char *wrong;
    int changes, elections, installs, cuts, lost_disks;
};

static void wrong(struct world *w, const char *what)
{
    if (!w->wrong) w->wrong = what;
}
static uint64_t roll(struct world *w, uint64_t n)
{
    return prng_below(&w->dice, n);
}
static bool one_in(struct world *w, uint64_t n)
{
    return !w->calm && roll(w, n) == 0;
}
static struct raft_voter voter_of(const struct world *w, int id)
{
    return (struct raft_voter){key_of(id), &places[id], 1, 0, w->nodes[id].version_max};
}

/* ---- checkers ---- */
static bool record_same(const struct record *a, const struct record *b)
{
    return a->epoch == b->epoch && a->kind == b->kind && a->value == b->value;
}
static void check_committed(struct world *w, struct node *x, int64_t hw)
{
    if (hw < x->hw) wrong(w, "a high watermark went back");
    for (int64_t i = x->hw < 0 ? 0 : x->hw; i < hw; i++) {
        if (i >= w->committed_n) w->committed[w->committed_n++] = x->log.at[i];
        else if (!record_same(&w->committed[i], &x->log.at[i])) wrong(w, "what was committed has changed");
    }
    x->hw = hw;
}
static void check_node(struct world *w, struct node *x)
{
    struct raft_status s;
    raft_status(x->r, &s);
    check_committed(w, x, s.high_watermark);
    if (s.role != RAFT_LEADER) return;
    int *leader = &w->leaders[s.epoch];
    if (*leader && *leader != x->id + 1) wrong(w, "two leaders in an epoch");
    w->elections += !*leader;
    *leader = x->id + 1;
}
static bool has(const struct set *s, int id)
{
    for (int i = 0; i < s->n; i++)
        if (s->v[i].key.id == id) return true;
    return false;
}
static void check_change(struct world *w, const struct node *x, const struct set *next)
{
    int64_t at = x->log.end;
    struct set now = {.n = w->first_n};
    int changed = 0;
    memcpy(now.v, w->first, sizeof now.v);
    while (at > 0 && x->log.at[at - 1].kind != VOTERS) at--;
    if (at > 0) now = w->sets[x->log.at[at - 1].value];
    for (int i = 0; i < w->n; i++) changed += has(&now, i) != has(next, i);
    if (changed > 1) wrong(w, "two voters changed at once");
    if (changed && at > x->hw) wrong(w, "voters changed again before the last change was committed");
    w->changes += changed;
}

/* ---- a node ---- */
static void step(struct world *w, struct node *x, struct raft_event *ev);

/* That takes longer than any message or timeout. */
static void disk_replaced(const struct world *w, struct node *x)
{
    x->log.start = x->log.end = x->durable = 0;
    x->election = (struct raft_election){0, -1, {.id = -1}, false};
    x->hw = -1;
    x->owes = w->committed_n;
    x->deadline = w->now + 5000;
}
static void node_crash(struct world *w, struct node *x)
{
    if (!x->up) return;
    x->up = false;
    raft_free(x->r);
    while (x->asks) {
        struct ask *a = x->asks;
        x->asks = a->next;
        free(a);
    }
    x->log.end = x->durable + (int64_t)roll(w, (uint64_t)(x->log.end - x->durable + 1));
    x->deadline = w->now + 1 + (int64_t)roll(w, roll(w, 2) ? 4000 : 100);
    x->sync_at = NEVER;
    if (x->hw >= x->owes || !x->owes) x->owes = 0;
    else disk_replaced(w, x); /* with part of the log, its next start could not tell what it lacks */
}
static void tell_record(struct world *w, struct node *x, const struct record *rec, int64_t offset)
{
    struct raft_event ev = {.type = RAFT_VERSION_RECORD, .record = {.offset = offset, .kraft_version = 1}};
    if (rec->kind == VERSION) step(w, x, &ev);
    if (rec->kind != VOTERS) return;
    ev.type = RAFT_VOTERS_RECORD;
    ev.record.voters = (struct raft_voters){w->sets[rec->value].v, w->sets[rec->value].n};
    step(w, x, &ev);
}
/* The last of each kind, as a snapshot has them. */
static void tell_snapshot(struct world *w, struct node *x, int64_t end)
{
    struct raft_event ev = {.type = RAFT_VERSION_RECORD, .record = {.offset = end - 1, .kraft_version = 1}};
    int64_t i = end;
    if (!w->dynamic) return;
    step(w, x, &ev);
    while (i > 0 && x->log.at[i - 1].kind != VOTERS) i--;
    ev.type = RAFT_VOTERS_RECORD;
    ev.record.voters = (struct raft_voters){w->first, w->first_n};
    if (i > 0)
        ev.record.voters =
            (struct raft_voters){w->sets[x->log.at[i - 1].value].v, w->sets[x->log.at[i - 1].value].n};
    step(w, x, &ev);
}
static void node_start(struct world *w, struct node *x)
{
    struct raft_voter self = voter_of(w, x->id);
    if (!x->member) self.endpoints_n = 0;
    struct raft_conf conf = {.self = self,
                             .bootstrap_n = w->dynamic  ? w->n
                                            : x->member ? 0
                                                        : w->first_n,
                             .auto_join = w->dynamic && x->id % 2,
                             .election_timeout_ms = w->election_ms,
                             .election_backoff_max_ms = w->election_ms,
                             .fetch_timeout_ms = 1000,
                             .request_timeout_ms = 1000,
                             .retry_backoff_ms = 20,
                             .seed = roll(w, UINT64_MAX)};
    struct raft_log log = log_of(&x->log);
    if (!w->dynamic) conf.voters = (struct raft_voters){w->first, w->first_n};
    x->up = true;
    x->stops = false;
    x->life++;
    x->hw = -1;
    x->durable = x->log.end;
    x->sync_at = NEVER;
    x->r = raft_new(&conf, &log);
    tell_snapshot(w, x, x->log.start);
    for (int64_t i = x->log.start; i < x->log.end; i++) tell_record(w, x, &x->log.at[i], i);
    struct raft_event ev = {.type = RAFT_START, .start = {x->election, x->log.end}};
    step(w, x, &ev);
}

static void append(struct world *w, struct node *x, struct record rec)
{
    if (x->log.end == LOG_MAX) abort();
    x->log.at[x->log.end++] = rec;
    if (x->sync_at != NEVER) return;
    x->sync_at = w->now + (int64_t)roll(w, one_in(w, 20) ? 3000 : 5);
    x->sync_to = x->log.end;
}
static void sync_done(struct world *w, struct node *x)
{
    struct raft_event ev = {.type = RAFT_LOG_MOVED, .synced = x->sync_to};
    x->durable = x->sync_to;
    x->sync_at = x->durable < x->log.end ? w->now + 1 : NEVER;
    x->sync_to = x->log.end;
    step(w, x, &ev);
}

/* ---- the network ---- */
static void post(struct world *w, const struct message *m)
{
    for (int copies = one_in(w, 20) ? 2 : 1; copies > 0; copies--) {
        if (w->messages_n == MESSAGES_MAX || one_in(w, 15)) continue;
        struct message *to = &w->messages[w->messages_n++];
        *to = *m;
        to->at = w->now + 1 + (int64_t)roll(w, one_in(w, 10) ? 2500 : 10);
    }
}
static void send(struct world *w, const struct node *x, const struct raft_send *s)
{
    struct message m = {.from = x->id, .to = s->node_id, .id = s->id, .life = x->life, .q = s->request};
    if (s->bootstrap >= 0) m.to = s->bootstrap;
    else if (s->endpoints_n != 1 || s->endpoints[0].port != s->node_id)
        wrong(w, "a request to another's endpoint");
    if (m.q.api == RAFT_BEGIN_QUORUM_EPOCH || m.q.api == RAFT_END_QUORUM_EPOCH) {
        m.q.leader.endpoints = &places[x->id];
        for (int i = 0; i < m.q.leader.candidates_n; i++) m.keys[i] = m.q.leader.candidates[i];
    }
    if (m.q.api == RAFT_ADD_VOTER || m.q.api == RAFT_REMOVE_VOTER || m.q.api == RAFT_UPDATE_VOTER)
        m.q.change.voter.endpoints = &places[m.q.change.voter.key.id];
    post(w, &m);
}
/* What the shell adds to an answer: records, pieces of a snapshot, the leader's endpoints. */
static void complete(struct world *w, const struct node *x, struct message *m)
{
    const struct raft_point id = log_snapshot((void *)&x->log);
    const struct raft_point *want = &m->q.snapshot.id;
    if (m->a.leader_id >= 0) m->a.endpoints = &places[m->a.leader_id];
    m->a.endpoints_n = m->a.leader_id >= 0;
    if (m->a.error) return;
    if (m->q.api == RAFT_FETCH && m->a.fetch.diverging.offset < 0 && m->a.fetch.snapshot.offset < 0) {
        int most = 1 + (int)roll(w, 4);
        for (int64_t i = m->q.fetch.at.offset; i < x->log.end && m->records_n < most; i++)
            m->records[m->records_n++] = x->log.at[i];
        m->a.fetch.has_records = m->records_n > 0;
    }
    if (m->q.api != RAFT_FETCH_SNAPSHOT) return;
    if (id.offset != want->offset || id.epoch != want->epoch) m->a.error = KERR_SNAPSHOT_NOT_FOUND;
    m->a.snapshot.id = id;
    m->a.snapshot.size = 30;
    m->a.snapshot.position = m->q.snapshot.position;
    m->a.snapshot.bytes = 10;
}
static void answer(struct world *w, struct node *x, struct raft_asked *asked)
{
    struct ask *a = (struct ask *)asked, **at = &x->asks;
    struct message m = a->m;
    while (*at != a) at = &(*at)->next;
    *at = a->next;
    m.from = a->m.to;
    m.to = a->m.from;
    m.is_answer = true;
    m.a = asked->answer;
    complete(w, x, &m);
    free(a);
    if (m.id) post(w, &m);
}
static void ask(struct world *w, struct node *x, const struct message *m)
{
    struct ask *a = xcalloc(1, sizeof *a);
    a->m = *m;
    a->asked.request = m->q;
    if (m->q.api == RAFT_BEGIN_QUORUM_EPOCH || m->q.api == RAFT_END_QUORUM_EPOCH)
        a->asked.request.leader.candidates = a->m.keys;
    a->next = x->asks;
    x->asks = a;
    struct raft_event ev = {.type = RAFT_ASKED, .asked = &a->asked};
    step(w, x, &ev);
}
static void deliver(struct world *w, struct message *slot)
{
    struct message m = *slot;
    struct node *x = &w->nodes[m.to];
    *slot = w->messages[--w->messages_n];
    if (!x->up || w->parted[m.from][m.to]) return;
    if (m.is_answer) {
        if (m.life != x->life) return; /* its connection is gone */
        struct raft_event ev = {.type = RAFT_ANSWERED, .answered = {m.id, m.a}};
        memcpy(x->fetched, m.records, sizeof x->fetched);
        x->fetched_n = m.records_n;
        step(w, x, &ev);
    } else if (m.q.api == RAFT_API_VERSIONS) {
        m.to = m.from;
        m.from = x->id;
        m.is_answer = true;
        m.a = (struct raft_answer){.epoch = -1, .leader_id = -1, .versions = {0, x->version_max}};
        post(w, &m);
    } else {
        ask(w, x, &m);
    }
}

/* ---- effects ---- */
static void append_control(struct world *w, struct node *x, const struct raft_effects *e)
{
    struct raft_status s;
    int64_t from = x->log.end;
    raft_status(x->r, &s);
    if (e->control.leader_change) append(w, x, (struct record){s.epoch, LEADER_CHANGE, (uint32_t)x->id});
    if (e->control.kraft_version >= 0) append(w, x, (struct record){s.epoch, VERSION, 1});
    if (e->control.voters.n) {
        struct set *to = &w->sets[w->sets_n];
        if (w->sets_n == SETS_MAX) abort();
        for (int i = 0; i < e->control.voters.n; i++) {
            to->v[to->n++] = e->control.voters.v[i];
            to->v[i].endpoints = &places[to->v[i].key.id];
        }
        check_change(w, x, to);
        append(w, x, (struct record){s.epoch, VOTERS, (uint32_t)w->sets_n++});
    }
    for (int64_t i = from; i < x->log.end; i++) tell_record(w, x, &x->log.at[i], i);
}
static void install(struct world *w, struct node *x, struct raft_point id)
{
    struct raft_event ev = {.type = RAFT_INSTALLED, .synced = id.offset};
    if (id.offset > w->committed_n || w->committed[id.offset - 1].epoch != id.epoch)
        wrong(w, "a snapshot of what is not committed");
    memcpy(x->log.at, w->committed, (size_t)id.offset * sizeof x->log.at[0]);
    x->log.start = x->log.end = x->durable = id.offset;
    x->sync_at = NEVER;
    w->installs++;
    tell_snapshot(w, x, id.offset);
    step(w, x, &ev);
}
static void step(struct world *w, struct node *x, struct raft_event *ev)
{
    struct raft_effects e;
    struct record fetched[4];
    int fetched_n = x->fetched_n;
    if (!x->up) return; /* it fell over in a step within a step */
    memcpy(fetched, x->fetched, sizeof fetched);
    ev->now_ms = w->now;
    raft_effects_init(&e);
    raft_step(x->r, ev, &e);
    x->deadline = e.deadline_ms;
    if (e.persists) x->election = e.election;
    if (e.truncate_to >= 0) {
        if (e.truncate_to < x->hw) wrong(w, "cut below the high watermark");
        x->log.end = e.truncate_to;
        x->durable = min_i64(x->durable, x->log.end);
        x->sync_at = NEVER;
        w->cuts++;
        if (x->durable < x->log.end) wrong(w, "cut before it was synced");
    }
    int64_t from = x->log.end;
    if (one_in(w, 5000)) node_crash(w, x); /* with half of it done */
    for (int i = 0; x->up && e.append_fetched && i < fetched_n; i++) append(w, x, fetched[i]);
    for (int64_t i = from; e.append_fetched && i < from + fetched_n; i++) tell_record(w, x, &x->log.at[i], i);
    if (x->up && e.snapshot_complete) install(w, x, e.snapshot);
    if (x->up && e.append_control) append_control(w, x, &e);
    for (size_t i = 0; x->up && i < e.answered_n; i++) answer(w, x, e.answered[i]);
    for (size_t i = 0; x->up && i < e.sends_n; i++) send(w, x, &e.sends[i]);
    if (x->up) check_node(w, x);
    if (e.persists && one_in(w, 30)) node_crash(w, x); /* an election must not be decided twice */
    raft_effects_fini(&e);
}

/* ---- what happens to them ---- */
static void client_appends(struct world *w, struct node *x)
{
    struct raft_status s;
    raft_status(x->r, &s);
    if (!s.ready || w->quiet || x->log.end > LOG_MAX / 2) return;
    append(w, x, (struct record){s.epoch, DATA, ++w->values});
    struct raft_event ev = {.type = RAFT_LOG_MOVED, .synced = x->durable};
    step(w, x, &ev);
}
static void clients_append(struct world *w)
{
    for (int i = 0; i < w->n; i++)
        if (w->nodes[i].up) client_appends(w, &w->nodes[i]);
}
static void admin_asks(struct world *w, struct node *x)
{
    int id = (int)roll(w, (uint64_t)w->n);
    bool adds = roll(w, 2);
    struct message m = {.from = x->id, .to = x->id, .q = {.epoch = -1, .from = {.id = -1}, .to = {.id = -1}}};
    m.q.api = adds ? RAFT_ADD_VOTER : RAFT_REMOVE_VOTER;
    m.q.change.voter = voter_of(w, id);
    m.q.change.ack_when_committed = roll(w, 2);
    /* A voter with an empty log cannot tell whether it has lost one, so it would wait for a removed voter. */
    for (int i = 0; !adds && i < w->first_n; i++)
        if (i != id && (!w->nodes[i].log.end || w->nodes[i].election.catching_up)) return;
    if (w->dynamic) ask(w, x, &m);
}
static void snapshot_taken(struct world *w, struct node *x)
{
    struct raft_event ev = {.type = RAFT_TRIMMED};
    if (x->hw <= x->log.start) return;
    x->log.start = x->hw;
    step(w, x, &ev);
}
static void network_parts(struct world *w)
{
    bool heals = roll(w, 2);
    for (int i = 0; i < w->n; i++)
        for (int j = 0; j < w->n; j++) w->parted[i][j] = !heals && i != j && roll(w, 3) == 0;
}
/* A leader rather than another, for that is where it hurts. */
static struct node *victim(struct world *w)
{
    int at = (int)roll(w, (uint64_t)w->n);
    for (int i = 0; i < w->n && roll(w, 4); i++) {
        struct node *x = &w->nodes[(at + i) % w->n];
        struct raft_status s = {.role = RAFT_UNATTACHED};
        if (x->up) raft_status(x->r, &s);
        if (s.role == RAFT_LEADER) return x;
    }
    return &w->nodes[at];
}
/* One voter at a time, once all have more than a new quorum's first records. */
static void disk_lost(struct world *w, struct node *x)
{
    if (w->dynamic || w->first_n < 2 || !x->member) return;
    for (int i = 0; i < w->first_n; i++)
        if (w->nodes[i].hw <= max_i64(w->nodes[i].owes, 3)) return;
    node_crash(w, x);
    disk_replaced(w, x);
    w->lost_disks++;
    struct node *best = x; /* may now have the only copy of a committed record, and is away for even longer */
    for (int i = 0; i < w->first_n; i++)
        if (w->nodes[i].hw > best->hw) best = &w->nodes[i];
    node_crash(w, best);
    best->deadline = w->now + 8000;
}
static void mischief(struct world *w)
{
    struct node *x = victim(w);
    struct raft_event resign = {.type = RAFT_RESIGN, .resign = {-1, .stopping = roll(w, 2)}};
    uint64_t what = roll(w, w->peace);
    if (what == 0) network_parts(w);
    if (!x->up) return;
    if (what == 1) node_crash(w, x);
    else if (what == 2) x->stops |= resign.resign.stopping, step(w, x, &resign);
    else if (what == 3) disk_lost(w, &w->nodes[roll(w, (uint64_t)w->n)]);
    else if (what < 7) snapshot_taken(w, x);
    else if (what < 16) admin_asks(w, x);
    else client_appends(w, x);
}

/* ---- a run ---- */
static void nodes_start(struct world *w)
{
    for (int i = 0; i < w->n; i++) {
        struct node *x = &w->nodes[i];
        x->id = i;
        x->member = w->dynamic || i < w->first_n;
        x->version_max = 1;
        x->election = (struct raft_election){0, -1, {.id = -1}, false};
        if (i < w->first_n) w->first[i] = voter_of(w, i);
    }
    for (int i = 0; i < w->n; i++) node_start(w, &w->nodes[i]);
}
static void world_init(struct world *w, uint64_t seed)
{
    *w = (struct world){.n = 0};
    prng_init(&w->dice, test_seed(seed));
    w->dynamic = roll(w, 2);
    w->election_ms = roll(w, 2) ? 60 : 1000;
    w->peace = 20 + roll(w, roll(w, 2) ? 10 : 200);
    w->first_n = 1 + (int)roll(w, 5);
    w->n = w->first_n + (int)roll(w, 3);
    nodes_start(w);
}
static void node_wakes(struct world *w, struct node *x)
{
    struct raft_event tick = {.type = RAFT_TICK};
    if (x->up) {
        step(w, x, &tick);
        return;
    }
    x->version_max = (int16_t)(1 + roll(w, 2)); /* another program now */
    node_start(w, x);
}
/* Until then, or until something is wrong. */
static void play(struct world *w, int64_t until)
{
    while (w->now < until && !w->wrong) {
        int64_t next = w->mischief_at;
        for (int i = 0; i < w->n; i++)
            next = min_i64(next, min_i64(w->nodes[i].deadline, w->nodes[i].sync_at));
        for (int i = 0; i < w->messages_n; i++) next = min_i64(next, w->messages[i].at);
        w->now = max_i64(w->now, next);
        if (w->mischief_at <= w->now) {
            w->mischief_at = w->now + 1 + (int64_t)roll(w, 40);
            if (w->calm) clients_append(w);
            else mischief(w);
        }
        for (int i = 0; i < w->n; i++) {
            struct node *x = &w->nodes[i];
            if (x->up && x->sync_at <= w->now) sync_done(w, x);
            if (x->deadline <= w->now) node_wakes(w, x);
        }
        for (int i = 0; i < w->messages_n; i++)
            if (w->messages[i].at <= w->now) deliver(w, &w->messages[i]);
    }
}

/* Everything heals; one leader brings all to one log that grows. */
static void check_calm(struct world *w)
{
    struct raft_status s;
    int leaders = 0;
    int64_t committed = w->committed_n;
    w->calm = true;
    memset(w->parted, 0, sizeof w->parted);
    for (int i = 0; i < w->n; i++)
        if (w->nodes[i].stops) node_crash(w, &w->nodes[i]);
    play(w, w->now + 16000);
    if (w->committed_n <= committed) wrong(w, "nothing is committed any more");
    w->quiet = true;
    play(w, w->now + 4000);
    for (int i = 0; i < w->n && !w->wrong; i++) {
        const struct node *x = &w->nodes[i];
        if (!x->up) wrong(w, "a node is down");
        raft_status(x->r, &s);
        leaders += s.role == RAFT_LEADER;
        if (x->hw != w->committed_n || x->log.end != x->hw) wrong(w, "a node lacks the end of the log");
    }
    if (leaders != 1) wrong(w, "there is not one leader");
}
static void world_fini(struct world *w)
{
    for (int i = 0; i < w->n; i++) node_crash(w, &w->nodes[i]);
}
static uint64_t number_of(const char *name, uint64_t other)
{
    const char *v = getenv(name);
    return v ? strtoull(v, NULL, 10) : other;
}

/* RAFT_SEED=n: this one alone; RAFT_SEEDS=n: so many. */
TEST(quorums_agree_whatever_happens)
{
    uint64_t seed = number_of("RAFT_SEED", 1),
             end = number_of("RAFT_SEED", 0) ? seed + 1 : seed + number_of("RAFT_SEEDS", 150);
    struct world *w = xcalloc(1, sizeof *w), sum = {.n = 0};
    for (; seed < end && !w->wrong; seed++) {
        world_init(w, seed);
        play(w, 30000);
        check_calm(w);
        world_fini(w);
        if (w->wrong)
            printf("  RAFT_SEED=%llu: %s, at %lld ms\n", (unsigned long long)seed, w->wrong,
                   (long long)w->now);
        sum.elections += w->elections, sum.changes += w->changes, sum.installs += w->installs,
            sum.cuts += w->cuts, sum.lost_disks += w->lost_disks;
    }
    bool sound = !w->wrong;
    free(w);
    printf("  %d elections, %d changes of voters, %d snapshots, %d cuts, %d lost disks\n", sum.elections,
           sum.changes, sum.installs, sum.cuts, sum.lost_disks);
    CHECK(sound);
}
/* Its election timeouts must not have taken the others to a higher epoch (KIP-996). */
TEST(a_node_that_was_cut_off_leaves_the_leader_alone)
{
    struct world *w = xcalloc(1, sizeof *w);
    struct raft_status before, after;
    prng_init(&w->dice, test_seed(1));
    w->first_n = w->n = 3;
    w->election_ms = 1000;
    w->calm = true;
    nodes_start(w);
    play(w, 10000);
    raft_status(w->nodes[0].r, &before);
    int away = (before.leader_id + 1) % 3;
    for (int i = 0; i < 3; i++) w->parted[i][away] = w->parted[away][i] = i != away;
    play(w, 20000);
    memset(w->parted, 0, sizeof w->parted);
    play(w, 30000);
    w->quiet = true;
    play(w, 32000);
    raft_status(w->nodes[away].r, &after);
    bool all = w->nodes[away].hw == w->committed_n;
    world_fini(w);
    free(w);
    CHECK(before.leader_id >= 0 && all);
    CHECK_INT(after.leader_id, before.leader_id);
    CHECK_INT(after.epoch, before.epoch);
}
