/* Names and labels are those of Amazon MSK's open monitoring, that is of Prometheus' JMX exporter in front of
 * Apache Kafka; what Kafka has no name for begins with moldau_. jmx_metrics.c adds the lower-case names.
 *
 * One message visits each shard and collects its numbers. The page also has the metrics that clients push,
 * which otlp.c decodes and telemetry.c keeps on shard 0, and the names that dashboards use
 * (jmx_metrics.c). */
#include "metrics/gauges.h"
#include "controller/controller.h"
#include "metrics/jmx_metrics.h"
#include "metrics/loops.h"
#include "metrics/tally.h"
#include "metrics/telemetry.h"
#include "metrics/tier_gauges.h"
#include "metrics/warnings.h"
#include "host/unopened.h"

#include <stdlib.h>

static void add_fenced(struct strbuf *b, const char *topic, int32_t index, const char *reason)
{
    strbuf_printf(b, "moldau_partition_fenced{topic=\"%s\",partition=\"%d\",reason=\"%s\",} 1.0\n", topic,
                  index, reason);
}

static void put(struct strbuf *b, const char *name, const char *label, int64_t value)
{
    strbuf_printf(b, "%s{name=\"%s\",} %lld.0\n", name, label, (long long)value);
}

void gauges_head(struct strbuf *b, const char *name, const char *type, const char *help)
{
    strbuf_printf(b, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
}

/* Each API's times, as Kafka's histograms have them. */
static void write_times(struct strbuf *t, struct gauges *g)
{
    static const struct {
        const char *attribute;
        double part;
    } parts[] = {{"50thPercentile", 0.5},
                 {"95thPercentile", 0.95},
                 {"99thPercentile", 0.99},
                 {"999thPercentile", 0.999}};
    static const char *const more[] = {"Count", "Mean", "Max"};
    for (size_t k = 0; k < NELEMS(more) + NELEMS(parts); k++) {
        const char *attribute = k < NELEMS(more) ? more[k] : parts[k - NELEMS(more)].attribute;
        strbuf_printf(t,
                      "# HELP kafka_network_RequestMetrics_%s "
                      "kafka.network:name=TotalTimeMs,type=RequestMetrics,attribute=%s\n"
                      "# TYPE kafka_network_RequestMetrics_%s untyped\n",
                      attribute, attribute, attribute);
        for (int16_t key = 0; key <= KP_API_KEY_MAX; key++) {
            const struct net_times *x = g->times[key];
            if (!x || !kp_api_find(key)) continue;
            double v = k == 0   ? (double)x->n
                       : k == 1 ? (double)x->sum_us / (double)x->n / 1000
                       : k == 2 ? (double)x->most_us / 1000
                                : net_times_part(x, parts[k - NELEMS(more)].part);
            strbuf_printf(t, "kafka_network_RequestMetrics_%s{name=\"TotalTimeMs\",request=\"%s\",} %.3f\n",
                          attribute, kp_api_find(key)->name, v);
        }
    }
}

static struct cluster_counts count_cluster(const struct broker *b)
{
    struct cluster_counts c = {0};
    MAP_FOREACH(it, const struct image_topic, t, &b->image.by_id)
    {
        c.topics++;
        c.partitions += t->parts_n;
        for (int32_t k = 0; k < t->parts_n; k++) {
            const struct image_part *p = &t->parts[k];
            c.leaderless += p->leader < 0;
            c.unpreferred += p->replicas_n && p->leader != p->replicas[0];
            c.under_replicated += p->leader == b->node->id && p->isr_n < p->replicas_n - p->adding_n;
        }
    }
    for (int i = 0; i < b->image.brokers_n; i++) c.fenced_brokers += b->image.brokers[i].fenced;
    c.active_brokers = b->image.brokers_n - c.fenced_brokers;
    return c;
}

/* On shard 0, when all have told. */
static void write(struct broker *b, struct gauges *g)
{
    struct strbuf *t = g->text;
    static const char manager[] = "kafka_server_ReplicaManager_Value", log[] = "kafka_log_LogManager_Value",
                      controller[] = "kafka_controller_KafkaController_Value",
                      rates[] = "kafka_server_BrokerTopicMetrics_Count";
    const struct cluster_counts *c = &g->cluster;
    gauges_head(t, manager, "untyped", "kafka.server:name=None,type=ReplicaManager,attribute=Value");
    put(t, manager, "PartitionCount", g->partitions);
    put(t, manager, "LeaderCount", g->leaders);
    put(t, manager, "OfflineReplicaCount", g->offline + c->leaderless);
    put(t, manager, "UnderReplicatedPartitions", c->under_replicated);
    gauges_head(t, log, "untyped", "kafka.log:name=None,type=LogManager,attribute=Value");
    put(t, log, "OfflineLogDirectoryCount", g->offline_dirs);
    gauges_head(t, controller, "untyped", "kafka.controller:name=None,type=KafkaController,attribute=Value");
    put(t, controller, "ActiveControllerCount", controller_decides(b));
    put(t, controller, "ActiveBrokerCount", c->active_brokers);
    put(t, controller, "FencedBrokerCount", c->fenced_brokers);
    put(t, controller, "GlobalTopicCount", c->topics);
    put(t, controller, "GlobalPartitionCount", c->partitions);
    put(t, controller, "OfflinePartitionsCount", g->offline + c->leaderless);
    gauges_head(t, rates, "untyped", "kafka.server:name=None,type=BrokerTopicMetrics,attribute=Count");
    put(t, rates, "MessagesInPerSec", g->messages_in);
    put(t, rates, "BytesInPerSec", g->bytes_in);
    put(t, rates, "BytesOutPerSec", g->bytes_out);
    gauges_head(t, "moldau_share_partitions", "gauge",
                "Partitions that share groups are consuming from this broker, once for each group.");
    strbuf_printf(t, "moldau_share_partitions %lld\n", (long long)g->queues);
    gauges_head(t, "moldau_share_skipped_records_total", "counter",
                "Offsets from a share group's first unfinished record on that were deleted.");
    strbuf_printf(t, "moldau_share_skipped_records_total %lld\n", (long long)g->queues_skipped);
    gauges_head(
        t, "moldau_partition_fenced", "gauge",
        "Partitions that return KAFKA_STORAGE_ERROR for some or all requests, by reason; see the log for "
        "details.");
    if (g->fenced.n) strbuf_add(t, g->fenced.s, g->fenced.n);
    for (int i = 0; i < GRP_NOTES_N; i++) {
        gauges_head(t, tally_name((enum grp_note_kind)i), "counter", tally_help((enum grp_note_kind)i));
        strbuf_add_slice(t, strbuf_slice(&g->groups[i]));
    }
    for (int i = 0; i < QUOTA_GAUGES_N; i++) {
        gauges_head(t, quota_gauges[i].name, "untyped", quota_gauges[i].help);
        strbuf_add_slice(t, strbuf_slice(&g->quotas[i]));
    }
    write_times(t, g);
    loops_write(g->loops, b->shard->n, t);
    gauges_head(t, "kafka_server_socket_server_metrics_connection_count", "untyped",
                "Number of open connections.");
    strbuf_printf(t, "kafka_server_socket_server_metrics_connection_count{listener=\"all\",} %lld.0\n",
                  (long long)g->connections);
    gauges_head(t, "kafka_log_LogCleanerManager_Value", "untyped",
                "kafka.log:name=None,type=LogCleanerManager,attribute=Value");
    strbuf_printf(t, "kafka_log_LogCleanerManager_Value{name=\"max-dirty-percent\",} %.1f\n", g->dirty);
    gauges_head(t, "process_open_fds", "gauge", "Number of open file descriptors.");
    strbuf_printf(t, "process_open_fds %d.0\n", os_open_files());
    gauges_head(t, "process_resident_memory_bytes", "gauge", "Resident memory size in bytes.");
    strbuf_printf(t, "process_resident_memory_bytes %lld.0\n", (long long)os_resident_bytes());
    telemetry_write(b, t);
    mirror_gauges_take(&g->mirrors, t);
}

static void write_on_pool(struct os_job *j)
{
    struct gauges *g = CONTAINER_OF(j, struct gauges, job);
    warnings_write_disks(g->zero->shard->os, g->zero->node, g->text);
    jmx_metrics_finish(g->jmx, g->text);
    tier_gauges_take(g->tiers, g->with_partitions, g->text);
}

static void written(struct os_job *j, void *owner)
{
    struct gauges *g = CONTAINER_OF(j, struct gauges, job);
    (void)owner;
    g->done(g);
}

static void finish(struct os_msg *m, void *owner)
{
    struct gauges *g = CONTAINER_OF(m, struct gauges, msg);
    struct broker *b = ((struct shard *)owner)->broker;
    g->cluster = count_cluster(b);
    for (int i = 0; i < b->node->dirs_n; i++)
        g->offline_dirs += !b->node->dirs[i].online || i64s_has(&b->failing_dirs, i);
    write(b, g);
    jmx_metrics_write_node(g->jmx, b, g);
    warnings_write(b, g->text);
    g->zero = b;
    for (size_t i = 0; i < NELEMS(g->times); i++) free(g->times[i]);
    free(g->loops);
    strbuf_fini(&g->fenced);
    for (int i = 0; i < GRP_NOTES_N; i++) strbuf_fini(&g->groups[i]);
    for (int i = 0; i < QUOTA_GAUGES_N; i++) strbuf_fini(&g->quotas[i]);
    g->job = (struct os_job){.run = write_on_pool, .done = written};
    os_submit(b->shard->os, &g->job);
}

static void visit(struct os_msg *m, void *owner)
{
    struct shard *s = owner;
    struct broker *b = s->broker;
    struct gauges *g = CONTAINER_OF(m, struct gauges, msg);
    MAP_FOREACH(it, struct part, p, &b->parts.map)
    {
        g->partitions++;
        if (log_faulted(p->log)) g->offline++;
        else g->leaders += part_leads(p);
        if (part_fenced(p)) add_fenced(&g->fenced, p->topic, p->index, part_fenced(p));
    }
    LIST_FOREACH(l, &b->unopened)
    {
        const struct unopened *u = LIST_ENTRY(l, struct unopened, link);
        g->partitions++;
        g->offline++;
        add_fenced(&g->fenced, u->topic, u->index, u->reason);
    }
    for (int i = 0; b->coords && i < GRP_NOTES_N; i++)
        tally_write(b->tally, (enum grp_note_kind)i, &g->groups[i]);
    for (int i = 0; i < QUOTA_GAUGES_N; i++) quotas_write(b, &quota_gauges[i], &g->quotas[i]);
    if (s->id == 0) g->loops = xcalloc((size_t)s->n, sizeof *g->loops);
    g->loops[s->id] = s->counts;
    const struct net *net = s->net;
    g->queues += (int64_t)b->queues.n;
    g->queues_skipped += b->queues_skipped;
    g->connections += net->conns_n;
    if (b->cleaner.dirtiest * 100 > g->dirty) g->dirty = b->cleaner.dirtiest * 100;
    for (size_t i = 0; i < NELEMS(net->times); i++) {
        if (!net->times[i]) continue;
        if (!g->times[i]) g->times[i] = xcalloc(1, sizeof *g->times[i]);
        net_times_add(g->times[i], net->times[i]);
    }
    g->messages_in += b->parts.messages_in;
    g->bytes_in += b->parts.bytes_in;
    g->bytes_out += b->bytes_out;
    jmx_metrics_visit(g->jmx, b);
    tier_gauges_visit(&g->tiers, b);
    if (b->mirror_gauges) b->mirror_gauges(b, &g->mirrors);
    int next = s->id + 1 < s->n ? s->id + 1 : 0;
    if (next == 0) m->run = finish;
    shard_send(s, next, m);
}

void gauges_ask(struct os *zero, struct gauges *g)
{
    strbuf_init(&g->fenced);
    for (int i = 0; i < GRP_NOTES_N; i++) strbuf_init(&g->groups[i]);
    for (int i = 0; i < QUOTA_GAUGES_N; i++) strbuf_init(&g->quotas[i]);
    g->jmx = jmx_metrics_new(g->with_partitions);
    g->tiers = NULL;
    g->msg.run = visit;
    os_post_any(zero, &g->msg);
}
