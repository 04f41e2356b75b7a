/* Members that join a streams group at once: the time until each runs its share of 100 tasks. The topology
 * reads a topic of 50 partitions, repartitions it and keeps a store. A member has a thread and a connection.
 * It reports new tasks at once, and otherwise asks every `beat` ms.
 *
 *   streams HOST:PORT topic=t group=0 app=0 (names the internal topics) beat=2
 *
 * Prints one JSON object. */
#include "bench.h"
#include "kp/find_coordinator.h"
#include "kp/streams_group_heartbeat.h"

#include <pthread.h>
#include <stdatomic.h>

#define MEMBERS 10
#define PARTITIONS 50

static struct {
    const char *topic;
    long group, app, beat;
} o = {"t", 0, 0, 2};

struct member {
    pthread_t thread;
    struct asker link;
    struct kp_streams_group_heartbeat_request q;
    struct kp_streams_group_heartbeat_request_task_ids tasks[2];
    atomic_int tasks_n;
};

/* The tasks point into the response, which lives until the next request has been sent. */
static void member_take(struct member *m, const struct kp_streams_group_heartbeat_response *r)
{
    int n = 0;
    m->q.member_epoch = r->member_epoch;
    m->q.topology = NULL;
    m->q.active_tasks_n = (int32_t)min_i64(r->active_tasks_n, NELEMS(m->tasks));
    m->q.standby_tasks_n = m->q.warmup_tasks_n = r->active_tasks_n < 0 ? -1 : 0;
    for (int32_t i = 0; i < m->q.active_tasks_n; i++) {
        const struct kp_streams_group_heartbeat_response_task_ids *t = &r->active_tasks[i];
        m->tasks[i] = (struct kp_streams_group_heartbeat_request_task_ids){t->subtopology_id, t->partitions,
                                                                           t->partitions_n};
        n += t->partitions_n;
    }
    if (r->active_tasks_n >= 0) m->tasks_n = n;
}

static void *member_run(void *arg)
{
    struct member *m = arg;
    for (;;) {
        struct kp_streams_group_heartbeat_response r;
        ASK(&m->link, 88, 0, streams_group_heartbeat, &m->q, &r);
        if (r.error_code && m->q.member_epoch) give_up("a heartbeat was refused");
        if (!r.error_code) member_take(m, &r);
        if (r.active_tasks_n < 0) usleep((useconds_t)o.beat * 1000);
    }
    return NULL;
}

static void wait_for_coordinator(struct member *m)
{
    const struct kp_find_coordinator_request q = {.key = m->q.group_id};
    for (struct kp_find_coordinator_response r;; usleep(10000)) {
        ASK(&m->link, 10, 3, find_coordinator, &q, &r);
        if (!r.error_code) return;
    }
}

int main(int argc, char **argv)
{
    const struct option options[] = {{"group", &o.group}, {"app", &o.app}, {"beat", &o.beat}};
    struct member all[MEMBERS] = {0};
    struct arena a;
    if (argc < 2) return 2;
    take_options(argv + 2, argc - 2, &o.topic, options, NELEMS(options));
    arena_init(&a);
    struct slice source = slice_cstr(o.topic);
    struct kp_streams_group_heartbeat_request_topic_info through = {
        .name = slice_cstr(arena_printf(&a, "%ld-repartition", o.app))};
    struct kp_streams_group_heartbeat_request_topic_info store = {
        .name = slice_cstr(arena_printf(&a, "%ld-changelog", o.app))};
    struct kp_streams_group_heartbeat_request_subtopology subs[] = {{.subtopology_id = slice_cstr("0"),
                                                                     .source_topics = &source,
                                                                     .source_topics_n = 1,
                                                                     .repartition_sink_topics = &through.name,
                                                                     .repartition_sink_topics_n = 1},
                                                                    {.subtopology_id = slice_cstr("1"),
                                                                     .repartition_source_topics = &through,
                                                                     .repartition_source_topics_n = 1,
                                                                     .state_changelog_topics = &store,
                                                                     .state_changelog_topics_n = 1}};
    struct kp_streams_group_heartbeat_request_topology topology = {0, subs, NELEMS(subs)};
    for (int i = 0; i < MEMBERS; i++) {
        struct slice id = slice_cstr(arena_printf(&a, "member-%d", i));
        all[i].q = (struct kp_streams_group_heartbeat_request){
            .group_id = slice_cstr(arena_printf(&a, "streams-%ld", o.group)),
            .member_id = id,
            .process_id = id,
            .rebalance_timeout_ms = 300000,
            .topology = &topology,
            .active_tasks = all[i].tasks};
        asker_open(&all[i].link, argv[1]);
    }
    wait_for_coordinator(&all[0]);
    int64_t start = now_ns();
    for (int i = 0; i < MEMBERS; i++)
        if (pthread_create(&all[i].thread, NULL, member_run, &all[i]))
            give_up("a thread could not be started");
    for (int settled = 0; settled < MEMBERS;) {
        if (now_ns() - start > 120000000000) give_up("the group is not stable after two minutes");
        usleep(200);
        settled = 0;
        for (int i = 0; i < MEMBERS; i++) settled += all[i].tasks_n == 2 * PARTITIONS / MEMBERS;
    }
    printf("{\"stable_ms\": %.1f}\n", (double)(now_ns() - start) / 1e6);
    fflush(stdout);
    _exit(0);
}
