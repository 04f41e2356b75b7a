/* Members that all join a group at once: the time until each has its share, and nobody moves any more. A
 * member has its own connection; it asks at once whenever it has something to say, and else each
 * `beat` ms.
 *
 *   members HOST:PORT key=value...
 *   topic=t (with as many partitions as members) members=100 consumer=0 (1: KIP-848) beat=500 pid=N (broker,
 * for its CPU)
 *
 * Prints one JSON object. */
#include "fibers.h"
#include "kp/consumer_group_heartbeat.h"
#include "kp/find_coordinator.h"
#include "kp/heartbeat.h"
#include "kp/join_group.h"
#include "kp/sync_group.h"

static struct {
    const char *topic;
    long members, consumer, beat, turn, pid;
} o = {"t", 100, 0, 500, 0, 0};

struct member {
    struct fiber fiber;
    struct asker link;
    char id[128], group[64];
    int32_t epoch;
    int settled; /* the generation in which it has its share; 0: it has none */
};

static void find(struct member *m)
{
    struct kp_find_coordinator_request q;
    struct kp_find_coordinator_response r;
    kp_find_coordinator_request_init(&q);
    q.key = slice_cstr(m->group);
    for (;; usleep(10000)) {
        ASK(&m->link, 10, 3, find_coordinator, &q, &r);
        if (!r.error_code) return;
    }
}

/* ---- the classic protocol ---- */
static void join(struct member *m)
{
    struct kp_join_group_request q;
    struct kp_join_group_response r;
    struct kp_join_group_request_protocol p = {slice_cstr("bench"), slice_cstr("all")};
    kp_join_group_request_init(&q);
    q.group_id = slice_cstr(m->group);
    q.session_timeout_ms = 45000;
    q.rebalance_timeout_ms = 300000;
    q.protocol_type = slice_cstr("bench");
    q.protocols = &p;
    q.protocols_n = 1;
    do {
        q.member_id = slice_cstr(m->id);
        ASK(&m->link, 11, 7, join_group, &q, &r);
        if (r.member_id.n)
            snprintf(m->id, sizeof m->id, "%.*s", (int)r.member_id.n, (const char *)r.member_id.p);
    } while (r.error_code);
    m->epoch = r.generation_id;

    struct kp_sync_group_request s;
    struct kp_sync_group_response done;
    struct kp_sync_group_request_assignment *all = xcalloc((size_t)r.members_n + 1, sizeof *all);
    for (int32_t i = 0; i < r.members_n; i++) {
        all[i].member_id = r.members[i].member_id;
        all[i].assignment = slice_cstr("one");
    }
    kp_sync_group_request_init(&s);
    s.group_id = slice_cstr(m->group);
    s.generation_id = m->epoch;
    s.member_id = slice_cstr(m->id);
    s.protocol_type = s.protocol_name = slice_cstr("bench");
    s.assignments = all;
    s.assignments_n = r.members_n;
    ASK(&m->link, 14, 5, sync_group, &s, &done);
    free(all);
    if (!done.error_code) m->settled = m->epoch;
}
static void classic(struct member *m)
{
    struct kp_heartbeat_request q;
    struct kp_heartbeat_response r;
    join(m);
    for (;;) {
        fiber_sleep_ms(o.beat);
        kp_heartbeat_request_init(&q);
        q.group_id = slice_cstr(m->group);
        q.generation_id = m->epoch;
        q.member_id = slice_cstr(m->id);
        ASK(&m->link, 12, 4, heartbeat, &q, &r);
        if (!r.error_code) continue;
        m->settled = 0;
        join(m);
    }
}

/* ---- KIP-848 ---- */
static void consumer(struct member *m)
{
    struct kp_consumer_group_heartbeat_request q;
    struct kp_consumer_group_heartbeat_response r;
    struct kp_consumer_group_heartbeat_request_topic_partitions has = {0};
    struct slice topic = slice_cstr(o.topic);
    int32_t *owned = xcalloc((size_t)o.members, sizeof *owned);
    bool news = true;
    has.partitions = owned;
    for (;;) {
        kp_consumer_group_heartbeat_request_init(&q);
        q.group_id = slice_cstr(m->group);
        q.member_id = slice_cstr(m->id);
        q.member_epoch = m->epoch;
        q.rebalance_timeout_ms = m->epoch ? -1 : 300000;
        q.subscribed_topic_names = m->epoch ? NULL : &topic;
        q.subscribed_topic_names_n = m->epoch ? -1 : 1;
        q.topic_partitions = news || !m->epoch ? &has : NULL;
        q.topic_partitions_n = !m->epoch ? 0 : news ? has.partitions_n > 0 : -1;
        ASK(&m->link, 68, 1, consumer_group_heartbeat, &q, &r);
        if (r.error_code) give_up("a heartbeat was refused");
        m->epoch = r.member_epoch;
        news = r.assignment != NULL;
        if (news) {
            has.partitions_n = 0;
            if (r.assignment->topic_partitions_n) {
                has.topic_id = r.assignment->topic_partitions[0].topic_id;
                has.partitions_n = r.assignment->topic_partitions[0].partitions_n;
                memcpy(owned, r.assignment->topic_partitions[0].partitions,
                       (size_t)has.partitions_n * sizeof *owned);
            }
        } else fiber_sleep_ms(o.beat);
        m->settled = has.partitions_n == 1;
    }
}

static void run(void *arg)
{
    if (o.consumer) consumer(arg);
    else classic(arg);
}
static bool all_settled(const struct member *all)
{
    for (long i = 0; i < o.members; i++)
        if (!all[i].settled || all[i].settled != all[0].settled) return false;
    return true;
}

int main(int argc, char **argv)
{
    const struct option options[] = {{"members", &o.members},
                                     {"consumer", &o.consumer},
                                     {"beat", &o.beat},
                                     {"turn", &o.turn},
                                     {"pid", &o.pid}};
    if (argc < 2) return 2;
    take_options(argv + 2, argc - 2, &o.topic, options, NELEMS(options));
    struct member *all = xcalloc((size_t)o.members, sizeof *all);
    for (long i = 0; i < o.members; i++) {
        struct member *m = &all[i];
        snprintf(m->group, sizeof m->group, "bench-%ld-%ld-%ld", o.members, o.consumer, o.turn);
        if (o.consumer) snprintf(m->id, sizeof m->id, "member-%ld", i);
        asker_open(&m->link, argv[1]);
        fiber_add(&m->fiber, m->link.fd, run, m);
    }
    for (long i = 0; i < o.members; i++) find(&all[i]); /* as real members do before they join */
    double cpu = cpu_of(o.pid), own = cpu_of(getpid());
    int64_t start = now_ns();
    while (!all_settled(all)) {
        if (now_ns() - start > 120000000000) give_up("the group is not stable after two minutes");
        fibers_turn();
    }
    printf("{\"stable_ms\": %.1f, \"cpu_s\": %.3f, \"own_ms\": %.1f}\n", (double)(now_ns() - start) / 1e6,
           cpu_of(o.pid) - cpu, 1000 * (cpu_of(getpid()) - own));
    fflush(stdout);
    _exit(0);
}
