/* The end of a run with --lasting. One node gets a fault that does not end until the others have shown that
 * they do all kinds of work without it. */
#include "cluster_int.h"
#include "sim_int.h"
#include "base/logline.h"

#include <stdio.h>

#define RESTART_NS (100 * SIM_MS) /* systemd's default */
#define REPLACED_WITHIN (2 * SIM_S)

enum fault { FULL, FAILING, SLOW, STALLED, FROZEN, DEAF, MUTE, CRASHING, STARVED, FAULTS_N };
static const char *const names[FAULTS_N] = {
    "has a full disk", "has a failing disk",  "has a slow disk", "has a stalled disk", "is frozen",
    "hears no node",   "is heard by no node", "keeps crashing",  "has no descriptors"};
static struct peer *victim;
static enum fault fault;

static void crash(void *arg, uint64_t tag);

static void restart(void *arg, uint64_t tag)
{
    (void)arg, (void)tag;
    if (!victim || world.failed) return;
    if (!machine_start(victim->machine, &victim->conf))
        world_fail("node %d does not start: %s", victim->id, victim->machine->why);
    world_at(world.now_ns + SIM_S + (int64_t)world_below(10 * SIM_S), crash, NULL, 0);
}

static void crash(void *arg, uint64_t tag)
{
    (void)arg, (void)tag;
    if (!victim) return;
    machine_kill(victim->machine, false);
    world_at(world.now_ns + RESTART_NS, restart, NULL, 0);
}

static const struct image_broker *registration(const struct peer *n)
{
    const struct peer *active = check_controller();
    return active ? image_broker(&active->machine->run->brokers[0].image, n->id) : NULL;
}

static void replaced_check(void *arg, uint64_t epoch)
{
    const struct image_broker *b = registration(arg);
    if (b && !b->fenced && b->epoch == (int64_t)epoch)
        world_fail("node %d was restarted at once, and its former process still counts as alive", b->id);
}

static struct peer *victim_draw(uint64_t role)
{
    for (;; role = world_below(3)) {
        struct peer *n = role == 0   ? check_controller()
                         : role == 1 ? check_replica(0)
                                     : &cluster.nodes[world_below((uint64_t)cluster.n)];
        if (n && (!n->controller || cluster.controllers_n > 1)) return n;
    }
}

/* Its next process reaches the quorum at once, and no refused connection tells that the former has ended. */
static void victim_choose_silent_voter(void)
{
    for (struct peer *n = cluster.nodes; n < cluster.nodes + cluster.n; n++)
        if (n->broker && n->controller && n != check_controller() && cluster.controllers_n > 2) victim = n;
    victim->machine->drops = true;
}

const char *lasting_begin(void)
{
    static char text[100];
    /* Consecutive seeds go through every fault in every role, which chance would take far longer to do. The
     * first turn is the active controller's full disk. Most crashes of other nodes go to a voter. */
    bool full_controller = doom_is("full-controller");
    uint64_t turn = full_controller ? 0 : world.seed - 1;
    uint64_t role = turn / FAULTS_N % 3;
    victim = victim_draw(role);
    fault = (enum fault)(turn % FAULTS_N);
    if (fault == CRASHING && role && world_below(4)) victim_choose_silent_voter();
    struct machine *m = victim->machine;
    int64_t *const until_ns[FAULTS_N] = {[FULL] = &m->full_until_ns,
                                         [FAILING] = &m->sick_until_ns,
                                         [SLOW] = &m->slow_until_ns,
                                         [STALLED] = &m->stalled_until_ns,
                                         [FROZEN] = &m->paused_until_ns};
    bool active = victim == check_controller();
    snprintf(text, sizeof text, "node %d%s %s", victim->id, active ? ", the active controller," : "",
             names[fault]);
    logline(LOG_INFO, "sim", "%.3f s: from now on, %s", (double)world.now_ns / 1e9, text);
    victim->struck_until_ns = INT64_MAX;
    victim->dark |= fault == FAILING;
    m->reserves_last = fault == FULL && !full_controller && world_below(2);
    m->starved = fault == STARVED;
    if (m->starved) wires_cut_clients(m);
    if (until_ns[fault]) *until_ns[fault] = SIM_FOREVER;
    for (struct peer *n = cluster.nodes; n < cluster.nodes + cluster.n; n++) {
        if (n != victim && fault == DEAF) machines_part_one_way(n->machine, m, SIM_FOREVER);
        if (n != victim && fault == MUTE) machines_part_one_way(m, n->machine, SIM_FOREVER);
    }
    if (fault == CRASHING && victim->broker && !active)
        world_at(world.now_ns + REPLACED_WITHIN, replaced_check, victim,
                 (uint64_t)registration(victim)->epoch);
    if (fault == CRASHING) crash(NULL, 0);
    return text;
}

void lasting_end(void)
{
    if (fault == FAILING || fault == FROZEN) machine_kill(victim->machine, false);
    victim->machine->stalled_until_ns = 0;
    victim->machine->starved = false;
    victim = NULL;
    doom_end();
}
