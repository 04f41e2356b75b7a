/* What happens to the machines of a cluster.
 *
 * A record is acknowledged when two replicas have it, in memory at least. So any number of processes may be
 * killed, but only one machine may lose its page cache before all replicas are in sync again. With default
 * settings, the replicas have it on their disks, so all may. */
#include "cluster_int.h"
#include "work_share.h"
#include "cluster.h"
#include "base/logline.h"
#include "part/part.h"
#include "tiers.h"

#include <stdio.h>

#define CUE_PAUSE (10 * SIM_S) /* between the end of one cued fault and the next */

enum doom {
    KILL,
    POWER,
    STOP,
    PAUSE,
    APART,
    DEAF,
    LINK,
    FULL,
    SLOW,
    SICK,
    WIRES,
    CLOCK,
    ALL,
    /* Some runs have these on top of the others. */
    STOP_ALL,
    SLOW_NAMES,
    NO_NAMES,
    DOOMS_N
};
static const char *const names[DOOMS_N] = {"kill -9",
                                           "power loss",
                                           "stop",
                                           "pause",
                                           "apart from the others",
                                           "hears nobody",
                                           "a link is down",
                                           "a full disk",
                                           "a slow disk",
                                           "a disk that fails",
                                           "broken connections",
                                           "clock step",
                                           "kill -9 of all",
                                           "stop of all",
                                           "slow lookups",
                                           "failing lookups"};
static int64_t mean_ns;
static uint32_t kinds; /* a bit for each that this run has */

/* ---- starting ---- */
static void rise(void *arg, uint64_t tag)
{
    struct peer *n = arg;
    (void)tag;
    if (n->machine->up || world.failed) return;
    if (n->struck_until_ns == INT64_MAX) return; /* it has been lost since this start was planned */
    if (machine_start(n->machine, &n->conf)) return;
    int64_t well_ns = max_i64(n->machine->full_until_ns, n->machine->sick_until_ns);
    if (world.now_ns < well_ns) world_at(well_ns + (int64_t)world_below(3 * SIM_S), rise, n, 0);
    else world_fail("node %d does not start: %s", n->id, n->machine->why);
}
static void rise_within(struct peer *n, int64_t ns)
{
    int64_t at = world.now_ns + (int64_t)world_below((uint64_t)ns);
    n->struck_until_ns = max_i64(n->struck_until_ns, at);
    world_at(at, rise, n, 0);
}
/* Who went down by itself, or has stopped, comes back. */
static void watch(void *arg, uint64_t tag)
{
    char why[200];
    (void)arg, (void)tag;
    for (int i = 0; i < cluster.n; i++) {
        struct peer *n = &cluster.nodes[i];
        if (n->machine->up || n->struck_until_ns > world.now_ns) continue;
        rise_within(n, 5 * SIM_S);
    }
    if (check_whole(why))
        for (int i = 0; i < cluster.n; i++) cluster.nodes[i].dark = false;
    world_at(world.now_ns + 2 * SIM_S, watch, NULL, 0);
}

/* ---- faults ---- */
static void cut_off(struct peer *n, bool both, int64_t until_ns)
{
    for (int i = 0; i < cluster.n; i++) {
        struct machine *other = cluster.nodes[i].machine;
        if (other == n->machine) continue;
        machines_part_one_way(other, n->machine, until_ns);
        if (both) machines_part_one_way(n->machine, other, until_ns);
    }
}
static void kill_all(void)
{
    for (int i = 0; i < cluster.n; i++) {
        machine_kill(cluster.nodes[i].machine, cluster_defaults);
        rise_within(&cluster.nodes[i], 10 * SIM_S);
    }
}
static void stop_one(void *arg, uint64_t tag)
{
    (void)tag;
    if (!cluster.quiet) machine_stop(arg);
}
/* The signals come within a millisecond, or within up to two seconds. */
static void stop_all(int64_t until_ns)
{
    uint64_t spread_ns = (uint64_t)SIM_MS << world_below(12);
    for (struct peer *n = cluster.nodes; n < cluster.nodes + cluster.n; n++) {
        n->struck_until_ns = max_i64(n->struck_until_ns, until_ns);
        world_at(world.now_ns + (int64_t)world_below(spread_ns), stop_one, n->machine, 0);
    }
}
static void nothing(void *arg, uint64_t tag)
{
    (void)arg, (void)tag;
}
static bool may_happen(const struct peer *n, enum doom what)
{
    if (cluster_defaults || (what != POWER && what != SICK)) return true;
    for (int i = 0; i < cluster.n; i++)
        if (cluster.nodes[i].dark && &cluster.nodes[i] != n) return false;
    return true;
}
/* What was given up stays so until the next start. */
static void mend(void *arg, uint64_t tag)
{
    struct peer *n = arg;
    (void)tag;
    if (!n->machine->up) return;
    machine_kill(n->machine, false);
    rise_within(n, 5 * SIM_S);
}
static void strike(struct peer *n, enum doom what, int64_t until)
{
    struct machine *m = n->machine;
    logline(LOG_INFO, "sim", "%.3f s: node %d: %s, for %.1f s", (double)world.now_ns / 1e9, n->id,
            names[what], (double)(until - world.now_ns) / 1e9);
    sharing.machine_faults++;
    switch (what) {
    case POWER:
        n->dark = true;
        machine_kill(m, true);
        rise_within(n, until - world.now_ns + 1);
        break;
    case KILL:
        machine_kill(m, false);
        rise_within(n, until - world.now_ns + 1);
        break;
    case STOP:
        machine_stop(m);
        break;
    case PAUSE:
        m->paused_until_ns = until;
        world_at(until, nothing, NULL, 0);
        break;
    case APART:
    case DEAF:
        cut_off(n, what == APART, until);
        break;
    case LINK:
        machines_part(m, cluster.nodes[(n - cluster.nodes + 1) % cluster.n].machine, until);
        break;
    case FULL:
        m->full_until_ns = until;
        break;
    case SLOW:
        m->slow_until_ns = until;
        break;
    case SICK:
        n->dark = true; /* what a failed sync left behind is not on the disk */
        m->sick_until_ns = until;
        world_at(until, mend, n, 0);
        break;
    case WIRES:
        wires_cut_clients(m);
        return;
    case CLOCK:
        m->wall_offset_ms = (int64_t)world_below(3000000) - 1500000;
        return;
    case ALL:
        kill_all();
        return;
    case STOP_ALL:
        stop_all(until);
        return;
    case SLOW_NAMES:
        m->slow_names_until_ns = until;
        return;
    case NO_NAMES:
        m->no_names_until_ns = until;
        return;
    case DOOMS_N:
        ASSERT(false);
    }
    n->struck_until_ns = max_i64(n->struck_until_ns, until);
}

static void fate(void *arg, uint64_t tag)
{
    int struck = 0;
    (void)arg, (void)tag;
    if (cluster.quiet || world.failed) return;
    struct peer *n = &cluster.nodes[world_below((uint64_t)cluster.n)];
    enum doom what = (enum doom)world_below(STOP_ALL);
    for (int i = 0; i < cluster.n; i++) struck += cluster.nodes[i].struck_until_ns > world.now_ns;
    if ((kinds & 1u << what) && may_happen(n, what) &&
        (struck < (cluster.n < 5 ? 1 : 2) || world_below(20) == 0))
        strike(n, what, world.now_ns + (int64_t)world_below(world_below(3) ? 5 * SIM_S : 60 * SIM_S));
    world_at(world.now_ns + (int64_t)world_below((uint64_t)(2 * mean_ns)), fate, NULL, 0);
}

static void blackout(void *arg, uint64_t tag)
{
    (void)arg, (void)tag;
    if (cluster.quiet || world.failed) return;
    strike(cluster.nodes, ALL, world.now_ns);
    world_at(world.now_ns + (int64_t)world_below(120 * SIM_S), blackout, NULL, 0);
}

static void extra_fault(void *arg, uint64_t tag)
{
    (void)arg, (void)tag;
    if (cluster.quiet || world.failed) return;
    struct peer *n = &cluster.nodes[world_below((uint64_t)cluster.n)];
    enum doom what = (enum doom)(STOP_ALL + world_below(DOOMS_N - STOP_ALL));
    strike(n, what, world.now_ns + (int64_t)world_below(what == STOP_ALL ? 20 * SIM_S : 60 * SIM_S));
    world_at(world.now_ns + (int64_t)world_below(60 * SIM_S), extra_fault, NULL, 0);
}

/* ---- what went wrong elsewhere ---- */
/* Histories in which other systems lost or doubled records, or stood still, in their own order. */
enum whom { LEADER, FOLLOWER, OTHER_FOLLOWER, EACH };
struct scene {
    int at_s; /* since LOAD is there */
    enum whom who;
    enum doom what;
    int for_s;
};
static const struct scenario {
    const char *name;
    struct scene scenes[16]; /* to the one at 0 */
} scenarios[] = {
    /* The leader is the last in sync when its power goes, and is the first that is back: Kafka before KIP-966
     * made it lead, without what was committed. */
    {"last-standing", {{20, FOLLOWER, KILL, 60}, {21, OTHER_FOLLOWER, KILL, 60}, {50, LEADER, POWER, 1}}},
    /* Both in-sync replicas crash, and only the follower keeps its page cache. */
    {"double-crash", {{20, OTHER_FOLLOWER, KILL, 120}, {40, FOLLOWER, KILL, 2}, {40, LEADER, POWER, 2}}},
    /* A leader that hears nobody goes on beside the new one, which dies as the old one is heard again. */
    {"two-leaders", {{20, LEADER, APART, 40}, {55, FOLLOWER, KILL, 20}, {90, LEADER, DEAF, 40}}},
    /* The last replica in sync is cut off and replaced, and clients that reconnect still come to it. */
    {"deposed-alone",
     {{20, FOLLOWER, STOP, 8},
      {22, OTHER_FOLLOWER, STOP, 6},
      {24, LEADER, DEAF, 70},
      {60, LEADER, WIRES, 0},
      {64, LEADER, WIRES, 0},
      {68, LEADER, WIRES, 0},
      {72, LEADER, WIRES, 0},
      {76, LEADER, WIRES, 0},
      {80, LEADER, WIRES, 0},
      {84, LEADER, WIRES, 0},
      {88, LEADER, WIRES, 0}}},
    /* Coordinators that move while they load: clients of Redpanda and Bufstream stood still for ever, or saw
     * aborted records (Jepsen, 2022 and 2024). */
    {"restless",
     {{20, LEADER, STOP, 1},
      {24, FOLLOWER, KILL, 2},
      {29, OTHER_FOLLOWER, STOP, 1},
      {33, LEADER, PAUSE, 6},
      {41, FOLLOWER, STOP, 1},
      {46, LEADER, KILL, 2},
      {51, OTHER_FOLLOWER, PAUSE, 6},
      {60, LEADER, STOP, 1}}},
    /* Leaders freeze until they are replaced, and wake to the requests that waited for them. */
    {"sleepers",
     {{10, LEADER, PAUSE, 25},
      {40, LEADER, PAUSE, 25},
      {70, LEADER, PAUSE, 50},
      {125, LEADER, PAUSE, 50},
      {180, LEADER, PAUSE, 25},
      {210, LEADER, PAUSE, 25},
      {240, LEADER, PAUSE, 45}}},
    /* An upgrade under load, twice. */
    {"rolling", {{20, EACH, STOP, 25}, {150, EACH, STOP, 25}}},
};
/* Histories in which moldau once failed. After its scenes have prepared the ground, a cue says when the
 * decisive fault comes. */
static const struct regression {
    struct scenario scenario;
    cue_fn *cue;
    enum doom what;
    int for_s;
} regressions[] = {
    /* A clean stop overtakes the sync that was to write the leader epochs. */
    {{.name = "overtaken-sync"}, cue_epochs_queued, STOP, 5},
    /* A follower's disk fills up just as it must truncate its log, or with --share restart it. */
    {{"full-follower", {{5, LEADER, APART, 30}, {55, FOLLOWER, KILL, 40}}}, cue_follower_must_cut, FULL, 10},
    /* A leader that is cut off syncs records that nobody else has, and then must give them up. */
    {{"synced-orphans", {{5, LEADER, APART, 55}}}, .cue = cue_cut_below_checkpoint},
    /* With --share, a broker is killed when it has deleted records that it never synced. */
    {{.name = "deleted-unsynced"}, cue_start_beyond_synced, KILL, 2},
    /* The power fails again and again while logs have unsynced ends, which recovery must cut for good. */
    {{.name = "torn-tails"}, cue_unsynced_tail, POWER, 2},
    /* A power loss takes the end of a compacted log's segment, and leaves the next segment. */
    {{.name = "compacted-gap"}, cue_compacted_gap, POWER, 2},
    /* Producers that have written to a new leader come back to the old one, which has not heard of it. */
    {{"stale-producers", {{5, LEADER, FULL, 20}, {35, LEADER, APART, 20}}}, .cue = cue_replaced_leader},
    /* With tiers, a broker loses the metadata topic while its partitions wait for their turn to upload. */
    {{.name = "queued-uploads"}, cue_upload_queued, APART, 20},
    /* A leader is cut off between a transaction's records and its marker. */
    {{.name = "lost-markers"}, cue_marker_due, APART, 16},
    /* A broker freezes between learning of its election and taking the lead. */
    {{"late-election", {{10, LEADER, KILL, 2}, {55, LEADER, KILL, 2}}}, cue_election_due, PAUSE, 25},
    /* A broker crashes, starts where no controller hears it, and is stopped. */
    {{.name = "early-stop"}, cue_stop_before_recovery, KILL, 1},
    /* With --aging, all crash before a checkpoint has the start offset for which objects were deleted. */
    {{.name = "forgotten-start"}, cue_remote_expired, ALL, 10},
    /* With --aging, two replicas that cannot reach each other lead in turn, and both upload. */
    {{.name = "rival-uploads"}, cue_own_epoch_uploaded, PAUSE, 15},
    /* Requests are addressed to a frozen broker that has already been fenced. */
    {{"late-requests", {{5, LEADER, PAUSE, 40}}}, .cue = cue_fenced_asked},
    /* All nodes are stopped together, and the last ones find no controller. */
    {{"stop-all", {{5, LEADER, STOP_ALL, 15}, {35, LEADER, STOP_ALL, 15}, {65, LEADER, STOP_ALL, 15}}},
     .cue = NULL},
    /* Every lookup takes longer than a request to the quorum may, while the nodes start and restart. */
    {{"slow-lookups", {{5, EACH, STOP, 15}}}, .cue = NULL},
    /* With --lasting, the disk of the active controller fills up, and the metadata log's reserve is gone. */
    {{.name = "full-controller"}, .cue = NULL},
};
static const struct regression *regression;
static const struct scenario *scenario;
static int64_t scene_from_ns;

static void stop_next(void *arg, uint64_t i)
{
    (void)arg;
    int64_t every = (int64_t)(i >> 32) * SIM_S, at = (int64_t)(i & 0xffffffff);
    if (at >= cluster.n || cluster.quiet) return;
    strike(&cluster.nodes[at], STOP, world.now_ns);
    world_at(world.now_ns + every, stop_next, NULL, i + 1);
}
static void play(void *arg, uint64_t i)
{
    const struct scene *s = &scenario->scenes[i];
    (void)arg;
    if (!cluster.made || !check_replica(0)) {
        world_at(world.now_ns + SIM_S, play, NULL, i);
        return;
    }
    if (!scene_from_ns) scene_from_ns = world.now_ns;
    if (!s->at_s || cluster.quiet) return;
    int64_t at = scene_from_ns + s->at_s * SIM_S;
    if (world.now_ns < at) {
        world_at(at, play, NULL, i);
        return;
    }
    if (s->who == EACH) stop_next(NULL, (uint64_t)s->for_s << 32);
    else strike(check_replica((int)s->who), s->what, world.now_ns + s->for_s * SIM_S);
    play(NULL, i + 1);
}
bool doom_named(const char *name)
{
    for (size_t i = 0; i < NELEMS(scenarios); i++)
        if (strcmp(scenarios[i].name, name) == 0) scenario = &scenarios[i];
    for (size_t i = 0; i < NELEMS(regressions); i++)
        if (strcmp(regressions[i].scenario.name, name) == 0) regression = &regressions[i];
    if (regression) scenario = &regression->scenario;
    return scenario;
}
bool doom_is(const char *name)
{
    return scenario && strcmp(scenario->name, name) == 0;
}
void doom_turned(struct peer *n)
{
    static int64_t again_ns;
    if (!regression || !regression->cue || !(cluster.made || tiers.alone)) return;
    bool may_strike = !cluster.quiet && world.now_ns >= again_ns && may_happen(n, regression->what);
    for (int k = 0; k < n->machine->loops_n; k++) {
        MAP_FOREACH(it, struct part, p, &n->machine->run->brokers[k].parts.map)
        {
            if (!p->log || log_faulted(p->log) || !regression->cue(n, p, may_strike)) continue;
            int64_t until_ns = world.now_ns + regression->for_s * SIM_S;
            again_ns = until_ns + CUE_PAUSE;
            strike(n, regression->what, until_ns);
            return;
        }
    }
}

/* ---- its part of a run ---- */
void doom_start(void)
{
    for (int i = 0; i < cluster.n && doom_is("slow-lookups"); i++)
        cluster.nodes[i].machine->slow_names_until_ns = SIM_FOREVER;
    if (scenario) {
        for (int i = 0; i < cluster.n; i++) rise_within(&cluster.nodes[i], 2 * SIM_S);
        world_at(world.now_ns + 3 * SIM_S, watch, NULL, 0);
        world_at(world.now_ns + 3 * SIM_S, play, NULL, 0);
        return;
    }
    /* Each run has some kinds of faults and not others, so that rare ones do not drown. */
    for (int i = 0; i < STOP_ALL; i++) kinds |= (uint32_t)(world_below(2) != 0) << i;
    if (world_below(4)) kinds &= ~(1u << ALL);
    kinds |= 1u << (world_below(2) ? KILL : POWER);
    if (cluster_defaults) world_at(world.now_ns + (int64_t)world_below(60 * SIM_S), blackout, NULL, 0);
    mean_ns = SIM_S << world_below(5);
    for (int i = 0; i < cluster.n; i++) rise_within(&cluster.nodes[i], 2 * SIM_S);
    world_at(world.now_ns + 3 * SIM_S, watch, NULL, 0);
    world_at(world.now_ns + (int64_t)world_below(60 * SIM_S), fate, NULL, 0);
    if (world.seed % 4 == 0) world_at(world.now_ns + (int64_t)world_below(60 * SIM_S), extra_fault, NULL, 0);
}
void doom_end(void)
{
    machines_join();
    for (int i = 0; i < cluster.n; i++) {
        struct peer *n = &cluster.nodes[i];
        n->struck_until_ns = 0;
        n->machine->paused_until_ns = n->machine->full_until_ns = 0;
        n->machine->slow_until_ns = n->machine->sick_until_ns = 0; /* mend still comes */
        n->machine->no_names_until_ns = 0;
        if (!scenario) n->machine->slow_names_until_ns = 0;
    }
}
bool doom_steps_clocks(void)
{
    return kinds & 1u << CLOCK;
}
