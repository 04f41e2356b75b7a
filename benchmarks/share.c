/* Eight members of a share group accept all records of one partition. Each has a thread and a connection,
 * and acknowledges with its next fetch. Before that, the first member of the group and then a later one wait
 * for their first records, obeying the heartbeat interval as clients do.
 *
 *   share HOST:PORT topic=t group=0 records=N poll=500 pid=BROKER
 *
 * The group share-GROUP must start at the earliest offset. Prints one JSON object. */
#include "bench.h"
#include "kp/share_fetch.h"
#include "kp/share_group_heartbeat.h"

#include <pthread.h>
#include <stdatomic.h>

#define MEMBERS 8
#define RANGES_MAX 1000

static struct {
    const char *topic;
    long group, records, poll, pid;
} o = {"t", 0, 0, 500, 0};
static atomic_long accepted;

struct member {
    pthread_t thread;
    struct asker link;
    struct kp_share_fetch_request q;
    struct kp_share_fetch_request_fetch_topic topic;
    struct kp_share_fetch_request_fetch_partition partition;
    struct kp_share_fetch_request_acknowledgement_batch acks[RANGES_MAX];
    long held;
};

static void member_join(struct member *m)
{
    struct slice topic = slice_cstr(o.topic);
    struct kp_share_group_heartbeat_request q = {m->q.group_id, m->q.member_id, 0, {0}, &topic, 1};
    for (struct kp_share_group_heartbeat_response r;;
         usleep((useconds_t)r.heartbeat_interval_ms * 1000 + 1000)) {
        ASK(&m->link, 76, 1, share_group_heartbeat, &q, &r);
        q.member_epoch = r.member_epoch;
        if (!r.assignment || !r.assignment->topic_partitions_n) continue;
        m->topic = (struct kp_share_fetch_request_fetch_topic){r.assignment->topic_partitions[0].topic_id,
                                                               &m->partition, 1};
        m->partition.acknowledgement_batches = m->acks;
        return;
    }
}

static void member_fetch(struct member *m)
{
    static int8_t accept = 1;
    struct kp_share_fetch_response r;
    ASK(&m->link, 78, 2, share_fetch, &m->q, &r);
    const struct kp_share_fetch_response_partition_data *p = r.responses_n ? r.responses[0].partitions : NULL;
    if (r.error_code || (p && (p->acknowledge_error_code || p->acquired_records_n > RANGES_MAX)))
        give_up("a fetch failed");
    accepted += m->held;
    m->held = 0;
    m->q.share_session_epoch++;
    m->partition.acknowledgement_batches_n = p ? p->acquired_records_n : 0;
    for (int32_t i = 0; p && i < p->acquired_records_n; i++) {
        const struct kp_share_fetch_response_acquired_records *a = &p->acquired_records[i];
        m->acks[i] = (struct kp_share_fetch_request_acknowledgement_batch){a->first_offset, a->last_offset,
                                                                           &accept, 1};
        m->held += a->last_offset - a->first_offset + 1;
    }
}

static void *member_run(void *arg)
{
    while (accepted < o.records) member_fetch(arg);
    return NULL;
}

int main(int argc, char **argv)
{
    const struct option options[] = {
        {"group", &o.group}, {"records", &o.records}, {"poll", &o.poll}, {"pid", &o.pid}};
    static struct member all[MEMBERS];
    double first_ms[MEMBERS];
    struct arena a;
    if (argc < 2) return 2;
    take_options(argv + 2, argc - 2, &o.topic, options, NELEMS(options));
    arena_init(&a);
    for (int i = 0; i < MEMBERS; i++) {
        struct member *m = &all[i];
        m->q = (struct kp_share_fetch_request){.group_id = slice_cstr(arena_printf(&a, "share-%ld", o.group)),
                                               .member_id = slice_cstr(arena_printf(&a, "member-%d", i)),
                                               .max_wait_ms = 100,
                                               .min_bytes = 1,
                                               .max_bytes = 50 << 20,
                                               .max_records = 1,
                                               .batch_size = (int32_t)o.poll,
                                               .topics = &m->topic,
                                               .topics_n = 1};
        int64_t start = now_ns();
        asker_open(&m->link, argv[1]);
        for (member_join(m); !m->held;) member_fetch(m);
        first_ms[i] = (double)(now_ns() - start) / 1e6;
        m->q.max_records = (int32_t)o.poll;
    }
    double cpu = cpu_of(o.pid);
    int64_t start = now_ns();
    for (int i = 0; i < MEMBERS; i++)
        if (pthread_create(&all[i].thread, NULL, member_run, &all[i]))
            give_up("a thread could not be started");
    for (int i = 0; i < MEMBERS; i++) pthread_join(all[i].thread, NULL);
    printf("{\"records_s\": %.0f, \"records_cpu_s\": %.0f, \"first_ms\": %.2f, \"later_ms\": %.2f}\n",
           (double)accepted * 1e9 / (double)(now_ns() - start),
           (double)accepted / (cpu_of(o.pid) - cpu + 1e-3), first_ms[0], first_ms[MEMBERS - 1]);
    return 0;
}
