/* The remote store of a run. It refuses requests, is away for minutes, stalls, loses requests and responses,
 * and completes a put again long after it was answered. */
#include "cluster_int.h"
#include "node.h"
#include "store/store_memory.h"
#include "tier/tier_int.h"
#include "tiers.h"
#include "work_share.h"

#include <stdio.h>
#include <stdlib.h>

#define LATE_NS (100 * SIM_S)
#define SETTLE_NS (400 * SIM_S)
#define CLOCK_SKEW_NS (3000 * SIM_S) /* between two machines, at most */
#define WHY_BYTES 300

struct sim_tiers tiers;
static struct {
    struct tiered_place place;
    const bool *quiet;
    uint32_t fault_chance;
    int64_t last_late_ns; /* when the last late put arrives */
    bool looking;         /* the simulator itself uses the store */
    bool hasty, cramped, lagging;
} the;

/* ---- faults ---- */
struct late_put {
    char *key;
    struct strbuf bytes;
};

static bool object_get(const char *key, struct strbuf *out)
{
    struct strbuf why = {0};
    the.looking = true;
    int rc = store_get(the.place.store.memory, key, SIZE_MAX / 2, out, &why);
    the.looking = false;
    strbuf_fini(&why);
    return rc == 0;
}

static void late_put_free(struct late_put *x)
{
    strbuf_fini(&x->bytes);
    free(x->key);
    free(x);
}

static void late_put_arrives(void *arg, uint64_t tag)
{
    struct late_put *x = arg;
    struct strbuf why = {0};
    (void)tag;
    the.looking = true;
    if (store_put(the.place.store.memory, x->key, strbuf_slice(&x->bytes), &why)) world_fail("%s", why.s);
    the.looking = false;
    tiers.store_faults++;
    late_put_free(x);
}

/* The request was a put if the object is there now. */
static void late_put_leaves(void *arg, uint64_t tag)
{
    struct late_put *x = arg;
    (void)tag;
    if (!object_get(x->key, &x->bytes)) {
        late_put_free(x);
        return;
    }
    int64_t at = world.now_ns + (int64_t)world_below(LATE_NS);
    the.last_late_ns = max_i64(the.last_late_ns, at);
    world_at(at, late_put_arrives, x, 0);
}

static enum store_fault fault_of(void *arg, const char *key)
{
    (void)arg;
    if (the.looking || *the.quiet) return STORE_FAULT_NONE;
    world_trace(60, hash_bytes(0, key, strlen(key)));
    if (world.now_ns < tiers.away_until_ns) return STORE_FAULT_REFUSED;
    /* The brokers wait for late puts by their wall clocks. */
    if (world_chance(the.fault_chance) && !doom_steps_clocks()) {
        struct late_put *x = xcalloc(1, sizeof *x);
        x->key = xstrdup(key);
        if (object_get(key, &x->bytes)) late_put_free(x);
        else world_at(world.now_ns, late_put_leaves, x, 0);
    }
    if (!world_chance(the.fault_chance)) return STORE_FAULT_NONE;
    tiers.store_faults++;
    return world_below(20) == 0 ? STORE_FAULT_REFUSED
           : world_below(2)     ? STORE_FAULT_REQUEST_LOST
                                : STORE_FAULT_RESPONSE_LOST;
}

static int64_t stall_ns(void)
{
    if (*the.quiet || !world_chance(the.fault_chance / 16)) return 0;
    tiers.store_faults++;
    return (int64_t)world_below(world_below(30) ? SIM_S : 40 * SIM_S);
}

static void outage(void *arg, uint64_t tag)
{
    (void)arg, (void)tag;
    if (*the.quiet) return;
    tiers.store_faults++;
    tiers.away_until_ns = world.now_ns + (int64_t)world_below(world_below(3) ? 10 * SIM_S : 150 * SIM_S);
    world_at(tiers.away_until_ns + (int64_t)world_below(200 * SIM_S), outage, NULL, 0);
}

void tiers_start(const bool *quiet)
{
    static const uint32_t chances[] = {10000, 100000, 250000};
    the.quiet = quiet;
    the.fault_chance = tiers.alone ? 300000 : chances[world_below(NELEMS(chances))];
    the.hasty = world_below(3);
    the.cramped = world_below(2);
    the.lagging = world_below(4) == 0;
    the.place = (struct tiered_place){
        .store = {.url = "memory", .memory = store_memory_open(fault_of, NULL), .dots = true},
        .key_prefix = "",
        .chunk_bytes = 1000,
        .compress = world_below(4) == 0};
    world.tiers = &the.place;
    world.stall_ns = stall_ns;
    if (world_below(2)) world_at((int64_t)world_below(200 * SIM_S), outage, NULL, 0);
}

void tiers_settings(struct conf *c)
{
    static const char *const all[][2] = {
        {"remote.log.storage.system.enable", "true"},
        {"rlmm.config.remote.log.metadata.topic.num.partitions", "2"},
        {"rlmm.config.remote.log.metadata.topic.replication.factor", "3"},
        {"remote.log.manager.task.interval.ms", "10000"},
        {"auto.create.topics.enable", "false"}, /* a deleted topic must not come back */
        {"remote.log.manager.task.retry.backoff.max.ms", "5000"}};
    static const char *const hasty[][2] = {{"remote.log.manager.task.interval.ms", "2000"}};
    static const char *const cramped[][2] = {{"moldau.remote.cache.bytes", "100000"},
                                             {"remote.log.manager.copier.thread.pool.size", "1"},
                                             {"remote.log.reader.threads", "2"},
                                             {"remote.log.manager.copy.max.bytes.per.second", "20000"},
                                             {"remote.log.manager.fetch.max.bytes.per.second", "200000"}};
    static const char *const skipping[][2] = {{"follower.fetch.last.tiered.offset.enable", "true"}};
    /* A share group writes little, and reads old records only when they are delivered again. */
    static const char *const shared[][2] = {{"log.local.retention.ms", "1"},
                                            {"remote.log.manager.task.interval.ms", "1000"}};
    node_settings(c, all, NELEMS(all));
    if (the.hasty) node_settings(c, hasty, NELEMS(hasty));
    if (the.cramped) node_settings(c, cramped, NELEMS(cramped));
    if (sharing.on) node_settings(c, shared, NELEMS(shared));
    if (!the.lagging) node_settings(c, skipping, NELEMS(skipping));
}

/* ---- the end ---- */
struct part *tiers_leader(const char *topic, int32_t index)
{
    struct part *best = NULL;
    for (const struct peer *n = cluster.nodes; n < cluster.nodes + cluster.brokers_n; n++)
        for (int k = 0; n->machine->run && !n->machine->ended && k < n->machine->loops_n; k++)
            MAP_FOREACH(it, struct part, p, &n->machine->run->brokers[k].parts.map)
    if (p->index == index && part_leads(p) && strcmp(p->topic, topic) == 0 &&
        (!best || p->leader_epoch > best->leader_epoch))
        best = p;
    return best;
}

/* Returns whether a replica has done its local work, and its leader the remote work. */
static bool replica_rests(struct tier_part *tp, const struct part *p, char *why)
{
    const struct tier_view v = tier_view(tp, p);
    const struct log_seg *first = log_segment(p->log, 0);
    int n = snprintf(why, WHY_BYTES, "%s on node %d: ", log_directory(p->log), tp->tiers->b->node->id);
    const char *flaw = NULL, *block = tp->copy.why ? tp->copy.why : tp->local_delete.why;
    if (tier_covered_to(&v, v.start_offset) < v.local_start_offset)
        flaw = "records are neither local nor remote";
    else if (part_leads(p) &&
             tier_covered_to(&v, v.local_start_offset) < log_active_segment(p->log)->base_offset)
        flaw = "a closed segment is not uploaded";
    else if (log_segments_n(p->log) > 1 && v.local_bytes - first->size >= p->cfg.local_retention_bytes &&
             p->cfg.local_retention_bytes >= 0 &&
             tier_covered_to(&v, v.local_start_offset) >= log_segment(p->log, 1)->base_offset)
        flaw = "an uploaded segment stays beyond local retention";
    for (size_t i = 0; part_leads(p) && i < tp->catalog.n; i++)
        if (tp->catalog.v[i].state == TIERED_COPY_FINISHED && tp->catalog.v[i].end_offset < v.start_offset)
            flaw = "a remote segment below the start offset stays";
    if (flaw)
        snprintf(why + n, WHY_BYTES - (size_t)n, "%s (%s)", flaw,
                 block ? block : "nothing is said to block it");
    return !flaw;
}

/* Counts the objects that a catalog should have. */
static bool catalog_rests(struct tier_part *tp, size_t *objects, char *why)
{
    static const char *const suffixes[] = {TIERED_SUFFIX_LOG, TIERED_SUFFIX_INDEXES, TIERED_SUFFIX_MANIFEST};
    const struct tier_catalog *c = &tp->catalog;
    const struct part *p = c->n ? tiers_leader(c->topic, c->partition) : NULL;
    bool there = true, wanted = p && part_tiered(p) && uuid_eq(p->topic_id, c->topic_id);
    struct strbuf key = {0}, bytes = {0};
    for (const struct tier_segment *s = c->v; there && s < c->v + c->n; s++) {
        char *name = tier_key(tp, s);
        snprintf(why, WHY_BYTES, "%s %s", name,
                 !wanted                            ? "belongs to no tiered topic"
                 : s->state != TIERED_COPY_FINISHED ? "is neither finished nor forgotten"
                                                    : "lacks an object");
        there = wanted && s->state == TIERED_COPY_FINISHED;
        for (size_t i = 0; there && i < NELEMS(suffixes); i++, ++*objects) {
            strbuf_reset(&key);
            strbuf_printf(&key, "%s%s", name, suffixes[i]);
            there = object_get(key.s, &bytes);
        }
        free(name);
    }
    strbuf_fini(&key);
    strbuf_fini(&bytes);
    return there;
}

static bool node_rests(const struct machine *m, size_t *objects, char *why)
{
    snprintf(why, WHY_BYTES, "%s is down", m->name);
    if (!m->run || m->ended) return false;
    for (int k = 0; k < m->loops_n; k++) {
        if (!m->run->brokers[k].tiers) return false;
        MAP_FOREACH(it, struct tier_part, tp, &m->run->brokers[k].tiers->parts)
        {
            const struct part *p = tier_hosted(tp);
            if (!catalog_rests(tp, objects, why) || (p && !replica_rests(tp, p, why))) return false;
        }
    }
    return true;
}

static bool all_rests(char *why)
{
    struct store_listing all = {0};
    struct strbuf failure = {0};
    bool rests = store_list(the.place.store.memory, "", &all, &failure) == 0;
    for (int i = 0; rests && i < cluster.brokers_n; i++) {
        size_t objects = 0;
        world.machine = cluster.nodes[i].machine;
        rests = node_rests(world.machine, &objects, why);
        if (!rests || objects == all.n) continue;
        snprintf(why, WHY_BYTES, "the store has %zu objects, of which node %d knows %zu", all.n, i + 1,
                 objects);
        rests = false;
    }
    store_listing_fini(&all);
    strbuf_fini(&failure);
    return rests;
}

static void run_for(int64_t ns)
{
    for (int64_t until = world.now_ns + ns; world.now_ns < until && !world.failed;)
        if (!world_step()) world_fail("nothing is left to happen");
}

/* Lets time pass for the wall clocks alone, which is much cheaper than simulating it. */
static void clocks_jump(int64_t ns)
{
    for (int i = 0; i < cluster.n; i++) cluster.nodes[i].machine->wall_offset_ms += ns / SIM_MS;
}

/* Returns true if objects of deleted topics are left, and no broker can know of any of these deletions.
 * The operator's setting applies to all topics, so it would hide objects that are left for another reason. */
static bool operator_is_needed(void)
{
    bool needed = false;
    for (const struct peer *n = cluster.nodes; n < cluster.nodes + cluster.brokers_n; n++)
        for (int k = 0; n->machine->run && !n->machine->ended && k < n->machine->loops_n; k++) {
            struct tiers *t = n->machine->run->brokers[k].tiers;
            if (!t) continue;
            MAP_FOREACH(it, struct tier_part, tp, &t->parts)
            {
                if (!tp->purge || !tp->catalog.n) continue;
                if (!aging_is_forgotten(tp->catalog.topic)) return false;
                needed = true;
            }
        }
    return needed;
}

static bool rest_await(char *why)
{
    for (int64_t until = world.now_ns + SETTLE_NS; !world.failed && !all_rests(why); run_for(10 * SIM_S)) {
        if (world.now_ns > until) return false;
        clocks_jump(CLOCK_SKEW_NS / 10);
    }
    return true;
}

void tiers_finish(void)
{
    char why[WHY_BYTES] = "";
    while (world.now_ns < the.last_late_ns && !world.failed) run_for(SIM_S);
    bool rests = rest_await(why);
    if (!rests && operator_is_needed()) {
        aging_delete_unclaimed();
        rests = rest_await(why);
    }
    if (!rests) world_fail("tiered storage does not come to rest: %s", why);
}
