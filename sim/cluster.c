/* A cluster's run: faults for some time, never of so many nodes that acknowledged records could be gone, then
 * none, and by then all replicas must be in sync again and everything that was begun must end well.
 *
 *   cluster_load.c    clients, and what they know
 *   cluster_check.c   what must be true of the nodes among each other, at any time
 *   cluster_fate.c    what happens to the machines */
#include "cluster.h"
#include "cluster_int.h"
#include "work_share.h"
#include "node.h"
#include "sim_int.h"
#include "tiers.h"
#include "variant.h"

#include <stdio.h>
#include <stdlib.h>

#define CONTROLLER_PORT 9093
#define HEAL_WITHIN (180 * SIM_S)
#define LASTING_ROUNDS 4
#define SETTINGS_BYTES 600

struct cluster cluster;
bool cluster_healing, cluster_recovers, cluster_endures, cluster_congested, cluster_damaged, cluster_defaults;

/* ---- setting it up ---- */
/* What one run has for all of its nodes. */
struct plan {
    char voters[SETTINGS_BYTES];
    bool hasty, small;
};
/* Each node draws its own, since safety must not depend on them, nor on their being the same. */
static void draw_failover_times(struct conf *conf)
{
    static const char *const sessions[] = {"1000", "3000", "3000", "9000"}, *const gone[] = {"100", "1000"};
    const char *const times[][2] = {{"moldau.broker.session.ms", sessions[world_below(NELEMS(sessions))]},
                                    {"moldau.broker.gone.ms", gone[world_below(NELEMS(gone))]}};
    node_settings(conf, times, NELEMS(times));
}

static void configure(struct peer *n, const struct plan *plan)
{
    static const char *const needed[][2] = {{"controller.listener.names", "CONTROLLER"}, {"log.dirs", "/d1"}};
    static const char *const all[][2] = {
        {"min.insync.replicas", "2"},
        {"moldau.ack.sync", "auto"}, /* replication alone must keep what is acknowledged */
        {"log.index.size.max.bytes", "256"},
        {"log.index.interval.bytes", "512"},
        {"log.retention.ms", "-1"},
        {"offsets.topic.num.partitions", "2"},
        {"transaction.state.log.num.partitions", "2"},
        {"log.flush.offset.checkpoint.interval.ms", "20000"},
        {"file.delete.delay.ms", "5000"},
        {"group.initial.rebalance.delay.ms", "1000"},
    };
    static const char *const hasty[][2] = {{"broker.session.timeout.ms", "3000"},
                                           {"broker.heartbeat.interval.ms", "500"},
                                           {"replica.lag.time.max.ms", "5000"}};
    static const char *const patient[][2] = {{"broker.session.timeout.ms", "60000"}};
    static const char *const small[][2] = {{"metadata.log.max.record.bytes.between.snapshots", "400"},
                                           {"metadata.max.retention.bytes", "500"}};
    static const char *const healing[][2] = {{"log.dirs", "/d1,/d2"},
{"moldau.balance.enable", "true"},
                                             {"moldau.balance.away.ms", "5000"},
                                             {"moldau.balance.interval.ms", "5000"},
                                             {"moldau.reassignment.rate", "50000"}};
    char listeners[200], id[12];
    snprintf(id, sizeof id, "%d", n->id);
    int at = 0;
    if (n->broker)
        at = snprintf(listeners, sizeof listeners, "PLAINTEXT://%s:%d%s", n->machine->name, SIM_PORT,
                      n->controller ? "," : "");
    if (n->controller)
        snprintf(listeners + at, sizeof listeners - (size_t)at, "CONTROLLER://%s:%d", n->machine->name,
                 CONTROLLER_PORT);
    const char *const own[][2] = {{"node.id", id},
                                  {"process.roles", !n->controller ? "broker"
                                                    : n->broker    ? "broker,controller"
                                                                   : "controller"},
                                  {"listeners", listeners},
                                  {"controller.quorum.voters", plan->voters}};
    conf_init(&n->conf);
    node_settings(&n->conf, own, NELEMS(own));
    node_settings(&n->conf, needed, NELEMS(needed));
    if (cluster_defaults) {
        node_settings_end(&n->conf);
        return;
    }
    node_settings(&n->conf, all, NELEMS(all));
    if (cluster_congested) congested_settings(&n->conf);
    else if (cluster_damaged) damaged_settings(&n->conf);
    else if (plan->hasty) node_settings(&n->conf, hasty, NELEMS(hasty));
    else draw_failover_times(&n->conf);
    if (doom_is("stop-all")) node_settings(&n->conf, patient, NELEMS(patient));
    if (plan->small) node_settings(&n->conf, small, NELEMS(small));
    if (cluster_healing) node_settings(&n->conf, healing, NELEMS(healing));
    if (sharing.on) share_settings(&n->conf);
    if (tiers.on) tiers_settings(&n->conf);
    variant_settings(&n->conf);
    node_settings_end(&n->conf);
}

/* Controllers of their own, or none: then every node is both. */
static void draw_shape(void)
{
    static const int shapes[][2] = {{3, 0}, {3, 0}, {3, 0}, {3, 0}, {3, 1}, {3, 3}, {5, 0}, {6, 3}};
    static const int roomy[][2] = {{4, 1}, {4, 3}, {5, 0}, {6, 3}};
    const int *shape =
        cluster_healing ? roomy[world_below(NELEMS(roomy))] : shapes[world_below(NELEMS(shapes))];
    if (cluster_congested || cluster_damaged || cluster_defaults) shape = shapes[0];
    cluster.brokers_n = shape[0];
    cluster.controllers_n = shape[1] ? shape[1] : shape[0];
    cluster.n = shape[0] + shape[1];
    for (int i = 0; i < cluster.n; i++)
        cluster.nodes[i] = (struct peer){.machine = machine_new(),
                                         .id = i + 1,
                                         .broker = i < shape[0],
                                         .controller = !shape[1] || i >= shape[0]};
    bool drops = world_below(2); /* then only timers show that a node has ended */
    for (int i = 0; i < cluster.n; i++) cluster.nodes[i].machine->drops = drops;
}

static void set_up(void)
{
    struct plan plan = {.hasty = world_below(2), .small = world_below(2)};
    size_t at = 0;
    draw_shape();
    for (int i = 0; i < cluster.n; i++)
        if (cluster.nodes[i].controller)
            at += (size_t)snprintf(plan.voters + at, sizeof plan.voters - at, "%s%d@%s:%d", at ? "," : "",
                                   cluster.nodes[i].id, cluster.nodes[i].machine->name, CONTROLLER_PORT);
    for (int i = 0; i < cluster.n && !world.failed; i++) {
        cluster.nodes[i].machine->wall_offset_ms = (int64_t)world_below(4000) - 2000;
        configure(&cluster.nodes[i], &plan);
        if (!world.failed) node_format(cluster.nodes[i].machine, cluster.nodes[i].id, "/d1");
        if (!world.failed && (cluster_healing || cluster_damaged))
            node_format(cluster.nodes[i].machine, cluster.nodes[i].id, "/d2");
    }
}

/* ---- its phases ---- */
void cluster_run_until(int64_t ns, bool (*enough)(void))
{
    while (world.now_ns < ns && !world.failed && !(enough && enough()))
        if (!world_step()) world_fail("nothing is left to happen");
}
static bool whole(void)
{
    char why[200];
    return check_whole(why);
}
static void heal(void)
{
    char why[200];
    cluster_run_until(world.now_ns + HEAL_WITHIN, whole);
    if (world.failed || check_whole(why)) return;
    check_tell();
    world_fail("the cluster is not whole again after %lld s without faults: %s",
               (long long)(HEAL_WITHIN / SIM_S), why);
}
static void settle(void)
{
    char who[200];
    cluster_run_until(world.now_ns + HEAL_WITHIN, load_settled);
    load_tell(who, sizeof who);
    if (!world.failed && !load_settled())
        world_fail("work that was begun did not end within %lld s without faults: %s",
                   (long long)(HEAL_WITHIN / SIM_S), who);
}

static struct peer *lost;
static bool evacuated(void)
{
    return check_replicas_on(lost, 2) == 0; /* a sole replica has no source */
}
static bool even(void)
{
    int32_t low = INT32_MAX, high = 0;
    for (int i = 0; i < cluster.brokers_n; i++) {
        low = (int32_t)min_i64(low, check_replicas_on(&cluster.nodes[i], 1));
        high = (int32_t)max_i64(high, check_replicas_on(&cluster.nodes[i], 1));
    }
    return low >= 0 && high - low <= 1 && whole();
}
/* The controller has to move a lost broker's replicas to the others, and give it its share when it returns.
 */
static void lose_a_broker(void)
{
    if (world.failed) return;
    lost = &cluster.nodes[world_below((uint64_t)cluster.brokers_n)];
    lost->struck_until_ns = INT64_MAX;
    machine_kill(lost->machine, false);
    cluster_run_until(world.now_ns + HEAL_WITHIN, evacuated);
    if (!world.failed && !evacuated())
        world_fail("node %d still has replicas after it has been away for long", lost->id);
    lost->struck_until_ns = 0;
    cluster_run_until(world.now_ns + HEAL_WITHIN, even);
    if (!world.failed && !even())
        world_fail("the replicas are not even after node %d has come back", lost->id);
}

/* The other two must have every record, and take new ones. */
static void lose_a_node(void)
{
    if (world.failed) return;
    lost = &cluster.nodes[world_below((uint64_t)cluster.n)];
    lost->struck_until_ns = INT64_MAX;
    machine_kill(lost->machine, true);
    load_again();
    settle();
    lost->struck_until_ns = 0;
}

static void lose_the_quorum(void)
{
    if (world.failed) return;
    recovery_leave_behind();
    for (uint64_t rounds = world_below(3); rounds && cluster.controllers_n > 1; rounds--) {
        load_again();
        settle();
    }
    load_again();
    cluster_run_until(world.now_ns + (int64_t)world_below(SIM_S), NULL);
    recovery_perform();
    cluster_run_until(world.now_ns + HEAL_WITHIN, recovery_leads);
    doom_end();
    heal();
    settle();
}

static void endure_a_fault(void)
{
    char who[200];
    heal();
    if (world.failed) return;
    const char *fault = lasting_begin();
    load_follow();
    for (int round = 0; round < LASTING_ROUNDS && !world.failed; round++) {
        load_again();
        load_administer();
        cluster_run_until(world.now_ns + HEAL_WITHIN, load_settled);
        load_tell(who, sizeof who);
        if (world.failed || !*who) continue;
        check_tell();
        world_fail("no progress while %s: %s", fault, who);
    }
    lasting_end();
    heal();
}

static void share_run(struct machine *const *brokers, int64_t seconds)
{
    move_start(brokers);
    share_start(brokers, cluster.brokers_n, LOAD, &cluster.made, &cluster.quiet);
    doom_start();
    cluster_run_until(world.now_ns + seconds * SIM_S, NULL);
    cluster.quiet = true;
    doom_end();
    heal();
    share_finish();
    if (tiers.on) tiers_finish();
}

static void aging_run(struct machine *const *brokers, int64_t seconds)
{
    aging_start(brokers);
    doom_start();
    cluster_run_until(world.now_ns + seconds * SIM_S, NULL);
    cluster.quiet = true;
    doom_end();
    heal();
    aging_finish();
    tiers_finish();
}

void cluster_run(int64_t seconds)
{
    static struct machine *brokers[NODES_MAX];
    if (tiers.on) tiers_start(&cluster.quiet);
    set_up();
    if (world.failed) return;
    for (int i = 0; i < cluster.brokers_n; i++) brokers[i] = cluster.nodes[i].machine;
    check_start();
    if (cluster_congested || cluster_damaged) {
        if (cluster_damaged) damaged_run();
        else congested_run(brokers);
        heal();
        return;
    }
    variant_quotas(brokers, cluster.brokers_n);
    if (sharing.on || tiers.alone) {
        (sharing.on ? share_run : aging_run)(brokers, seconds);
        return;
    }
    load_start();
    if (tiers.on) aging_start(brokers);
    doom_start();
    cluster_run_until(world.now_ns + seconds * SIM_S, NULL);

    cluster.quiet = true;
    load_quiet();
    doom_end();
    heal();
    settle();
    if (cluster_healing) lose_a_broker();
    if (cluster_defaults) lose_a_node();
    if (cluster_endures) endure_a_fault();
    if (cluster_recovers) lose_the_quorum();
    load_again(); /* a cluster that is whole takes new records */
    settle();
    heal();
    load_read();
    cluster_run_until(world.now_ns + HEAL_WITHIN, load_all_read);
    if (!world.failed && !load_all_read()) world_fail("the partitions cannot be read to their ends");
    if (!world.failed) load_check();
    if (!world.failed) check_equal();
    if (!world.failed && tiers.on) aging_finish();
    if (!world.failed && tiers.on) tiers_finish();
}
