#include "metrics/jmx_metrics.h"
#include "metrics/traffic.h"
#include "controller/controller.h"
#include "base/grow.h"
#include "metrics/gauges.h"
#include "raft/raft.h"
#include "controller/kraft.h"

#include <stdlib.h>

#define TOPICS "kafka_server_brokertopicmetrics_"
#define REPLICAS "kafka_server_replicamanager_"
#define CONTROLLER "kafka_controller_kafkacontroller_"
#define RAFT "kafka_server_raftmetrics_"
#define REQUESTS "kafka_network_requestmetrics_"

struct family {
    const char *name, *help;
};
static const struct family topic_families[TRAFFIC_KINDS_N] = {
    {TOPICS "messagesin_total", "Records from producers."},
    {TOPICS "bytesin_total", "Record bytes from producers."},
    {TOPICS "bytesout_total", "Record bytes sent to consumers."},
    {TOPICS "totalproducerequests_total", "Produce requests, once for each partition."},
    {TOPICS "failedproducerequests_total", "Failed produce requests, once for each partition."},
    {TOPICS "totalfetchrequests_total", "Fetch requests, once for each partition."},
    {TOPICS "failedfetchrequests_total", "Failed fetch requests, once for each partition."},
};
enum {
    SIZE,
    START_OFFSET,
    END_OFFSET,
    REPLICAS_N,
    IN_SYNC_N,
    UNDER_REPLICATED,
    AT_MIN_ISR,
    UNDER_MIN_ISR,
    COLUMNS_N
};
static const struct family partition_families[COLUMNS_N] = {
    {"kafka_log_log_size", "Bytes in the replica's segments."},
    {"kafka_log_log_logstartoffset", "The replica's first offset."},
    {"kafka_log_log_logendoffset", "The replica's next offset."},
    {"kafka_cluster_partition_replicascount", "Replicas; 0 on followers."},
    {"kafka_cluster_partition_insyncreplicascount", "In-sync replicas; 0 on followers."},
    {"kafka_cluster_partition_underreplicated", "1 on the leader if a replica is out of sync."},
    {"kafka_cluster_partition_atminisr", "1 on the leader if exactly min.insync.replicas are in sync."},
    {"kafka_cluster_partition_underminisr", "1 on the leader if fewer than min.insync.replicas are in sync."},
};
_Static_assert((int)TRAFFIC_KINDS_N <= (int)COLUMNS_N, "a row holds a topic or a partition");

struct row {
    const char *topic;
    int32_t partition; /* -1 in the row of a topic */
    int64_t values[COLUMNS_N];
};
struct rows {
    struct row *v;
    size_t n, cap;
};
struct jmx_metrics {
    bool with_partitions;
    struct arena names;
    struct rows topics, partitions;
    int64_t traffic[TRAFFIC_KINDS_N], replication_bytes_in, replication_bytes_out;
    int64_t under_replicated, at_min_isr, under_min_isr;
};

/* ---- collecting ---- */

struct jmx_metrics *jmx_metrics_new(bool with_partitions)
{
    struct jmx_metrics *d = xcalloc(1, sizeof *d);
    d->with_partitions = with_partitions;
    arena_init(&d->names);
    return d;
}

static void rows_add(struct jmx_metrics *d, struct rows *rows, struct row row)
{
    row.topic = arena_strndup(&d->names, row.topic, strlen(row.topic));
    rows->v = grown_z(rows->v, rows->n, &rows->cap, sizeof row);
    rows->v[rows->n++] = row;
}

static void visit_partition(struct jmx_metrics *d, const struct broker *b, const struct part *p)
{
    const struct image_topic *t = image_topic_by_id(&b->image, p->topic_id);
    if (!t || p->index >= t->parts_n) return;
    const struct image_part *m = &t->parts[p->index];
    struct row row = {
        p->topic, p->index, {log_bytes(p->log), log_start_offset(p->log), log_end_offset(p->log)}};
    if (part_leads(p)) {
        int64_t min_isr = min_i64(p->cfg.min_insync_replicas, m->replicas_n);
        row.values[REPLICAS_N] = m->replicas_n - m->adding_n;
        row.values[IN_SYNC_N] = m->isr_n;
        row.values[UNDER_REPLICATED] = m->isr_n < row.values[REPLICAS_N];
        row.values[AT_MIN_ISR] = m->isr_n == min_isr;
        row.values[UNDER_MIN_ISR] = m->isr_n < min_isr;
    }
    d->under_replicated += row.values[UNDER_REPLICATED];
    d->at_min_isr += row.values[AT_MIN_ISR];
    d->under_min_isr += row.values[UNDER_MIN_ISR];
    if (d->with_partitions) rows_add(d, &d->partitions, row);
}

static void add_traffic(int64_t *to, const int64_t *counts)
{
    for (int i = 0; i < TRAFFIC_KINDS_N; i++) to[i] += counts[i];
}

void jmx_metrics_visit(struct jmx_metrics *d, struct broker *b)
{
    MAP_FOREACH(it, const struct part, p, &b->parts.map) visit_partition(d, b, p);
    MAP_FOREACH(it, const struct topic_traffic, x, &b->traffic->topics)
    {
        const struct image_topic *t = image_topic_by_id(&b->image, x->id);
        add_traffic(d->traffic, x->counts);
        if (!t) continue;
        struct row row = {.topic = t->name, .partition = -1};
        add_traffic(row.values, x->counts);
        rows_add(d, &d->topics, row);
    }
    add_traffic(d->traffic, b->traffic->deleted.counts);
    d->replication_bytes_in += b->parts.copied_bytes;
    d->replication_bytes_out += b->traffic->replication_bytes_out;
}

/* ---- the node ---- */

static void write_head(struct strbuf *out, const char *name, const char *help)
{
    gauges_head(out, name, strcmp(strrchr(name, '_'), "_total") == 0 ? "counter" : "gauge", help);
}

static void write_one(struct strbuf *out, const char *name, int64_t value, const char *help)
{
    write_head(out, name, help);
    strbuf_printf(out, "%s %lld\n", name, (long long)value);
}

static void write_replicas(const struct jmx_metrics *d, const struct broker *b, const struct gauges *g)
{
    struct strbuf *t = g->text;
    write_one(t, REPLICAS "partitioncount", g->partitions, "Replicas on this broker.");
    write_one(t, REPLICAS "leadercount", g->leaders, "Partitions that this broker leads.");
    write_one(t, REPLICAS "offlinereplicacount", g->offline, "Replicas that a disk error took offline.");
    write_one(t, REPLICAS "underreplicatedpartitions", d->under_replicated,
              "Led partitions with a replica out of sync.");
    write_one(t, REPLICAS "atminisrpartitioncount", d->at_min_isr, "Led partitions at min.insync.replicas.");
    write_one(t, REPLICAS "underminisrpartitioncount", d->under_min_isr,
              "Led partitions below min.insync.replicas.");
    write_one(t, REPLICAS "isrshrinks_total", b->isr_shrinks,
              "Times that the ISR of a led partition shrank.");
    write_one(t, REPLICAS "isrexpands_total", b->isr_expands, "Times that the ISR of a led partition grew.");
    write_one(t, TOPICS "replicationbytesin_total", d->replication_bytes_in,
              "Record bytes copied from leaders.");
    write_one(t, TOPICS "replicationbytesout_total", d->replication_bytes_out,
              "Record bytes sent to followers.");
    write_one(t, "kafka_log_logmanager_offlinelogdirectorycount", g->offline_dirs,
              "Log directories that are offline.");
    write_one(t, "kafka_log_logcleanermanager_max_dirty_percent", (int64_t)g->dirty,
              "The largest uncompacted part of a log.");
}

/* Dashboards add these up over all nodes, so only the active controller reports the cluster's numbers. */
static void write_controller(const struct broker *b, const struct gauges *g)
{
    struct strbuf *t = g->text;
    bool active = controller_decides(b);
    const struct cluster_counts c = active ? g->cluster : (struct cluster_counts){0};
    write_one(t, CONTROLLER "activecontrollercount", active, "1 on the active controller.");
    write_one(t, CONTROLLER "activebrokercount", c.active_brokers, "Brokers that are not fenced.");
    write_one(t, CONTROLLER "fencedbrokercount", c.fenced_brokers, "Fenced brokers.");
    write_one(t, CONTROLLER "globaltopiccount", c.topics, "Topics in the cluster.");
    write_one(t, CONTROLLER "globalpartitioncount", c.partitions, "Partitions in the cluster.");
    write_one(t, CONTROLLER "offlinepartitionscount", c.leaderless + (conf_alone(&b->conf) ? g->offline : 0),
              "Partitions without a working leader.");
    write_one(t, CONTROLLER "preferredreplicaimbalancecount", c.unpreferred,
              "Partitions that their first replica does not lead.");
    write_one(t, "kafka_controller_controllerstats_uncleanleaderelections_total", b->unclean_elections,
              "Elections by this controller that may have lost records.");
}

static void write_quorum(const struct broker *b, struct strbuf *t)
{
    struct raft_status s;
    int64_t end_offset = controller_status(b, &s);
    write_one(t, RAFT "current_leader", s.leader_id, "The quorum's leader, or -1.");
    write_one(t, RAFT "current_epoch", s.epoch, "The quorum's epoch.");
    write_one(t, RAFT "high_watermark", s.high_watermark, "The metadata log's high watermark, or -1.");
    write_one(t, RAFT "log_end_offset", end_offset, "The metadata log's next offset.");
    write_one(t, "kafka_server_brokermetadatametrics_last_applied_record_offset",
              conf_alone(&b->conf) ? b->image.offset : kraft_applied(b) - 1,
              "The last metadata record that this node has applied.");
}

static void write_requests(const struct gauges *g)
{
    static const char *const quantiles[] = {"0.50", "0.75", "0.95", "0.98", "0.99", "0.999"};
    struct strbuf *t = g->text;
    write_head(t, REQUESTS "requests_total", "Requests answered.");
    for (int16_t key = 0; key <= KP_API_KEY_MAX; key++)
        if (g->times[key] && kp_api_find(key))
            strbuf_printf(t, REQUESTS "requests_total{request=\"%s\",} %lld\n", kp_api_find(key)->name,
                          (long long)g->times[key]->n);
    write_head(t, "moldau_request_seconds_total", "Time from requests to their responses.");
    for (int16_t key = 0; key <= KP_API_KEY_MAX; key++)
        if (g->times[key] && kp_api_find(key))
            strbuf_printf(t, "moldau_request_seconds_total{request=\"%s\",} %.6f\n", kp_api_find(key)->name,
                          (double)g->times[key]->sum_us / 1e6);
    write_head(t, REQUESTS "totaltimems", "Milliseconds from request to response, since the node started.");
    for (int16_t key = 0; key <= KP_API_KEY_MAX; key++)
        for (size_t i = 0; g->times[key] && kp_api_find(key) && i < NELEMS(quantiles); i++)
            strbuf_printf(t, REQUESTS "totaltimems{request=\"%s\",quantile=\"%s\",} %.3f\n",
                          kp_api_find(key)->name, quantiles[i],
                          net_times_part(g->times[key], strtod(quantiles[i], NULL)));
}

static void write_process(struct strbuf *t)
{
    const struct os_usage u = os_process_usage();
    write_head(t, "process_cpu_seconds_total", "User and system CPU time.");
    strbuf_printf(t, "process_cpu_seconds_total %.3f\n", (double)u.cpu_us / 1e6);
    write_one(t, "kafka_server_kafkaserver_linux_disk_read_bytes", u.disk_read_bytes,
              "Bytes read from disks.");
    write_one(t, "kafka_server_kafkaserver_linux_disk_write_bytes", u.disk_written_bytes,
              "Bytes written to disks.");
}

void jmx_metrics_write_node(const struct jmx_metrics *d, struct broker *b, const struct gauges *g)
{
    if (b->conf.is_broker) write_replicas(d, b, g);
    write_controller(b, g);
    write_quorum(b, g->text);
    write_requests(g);
    write_process(g->text);
}

/* ---- topics and partitions ---- */

static int row_cmp(const void *a, const void *b)
{
    const struct row *x = a, *y = b;
    int order = strcmp(x->topic, y->topic);
    return order ? order : x->partition - y->partition;
}

/* Sorts the rows, and adds up those that several shards have for one topic. */
static void rows_merge(struct rows *rows)
{
    size_t n = 0;
    if (rows->n) qsort(rows->v, rows->n, sizeof *rows->v, row_cmp);
    for (const struct row *r = rows->v; rows->n; rows->n--, r++) {
        if (!n || row_cmp(&rows->v[n - 1], r)) rows->v[n++] = *r;
        else if (r->partition < 0) add_traffic(rows->v[n - 1].values, r->values);
    }
    rows->n = n;
}

static void rows_write(const struct rows *rows, int column, const char *name, struct strbuf *out)
{
    for (size_t i = 0; i < rows->n; i++) {
        const struct row *r = &rows->v[i];
        long long value = r->values[column];
        if (r->partition < 0) strbuf_printf(out, "%s{topic=\"%s\",} %lld\n", name, r->topic, value);
        else
            strbuf_printf(out, "%s{topic=\"%s\",partition=\"%d\",} %lld\n", name, r->topic, r->partition,
                          value);
    }
}

void jmx_metrics_finish(struct jmx_metrics *d, struct strbuf *out)
{
    rows_merge(&d->topics);
    rows_merge(&d->partitions);
    for (int i = 0; i < TRAFFIC_KINDS_N; i++) {
        write_one(out, topic_families[i].name, d->traffic[i], topic_families[i].help);
        rows_write(&d->topics, i, topic_families[i].name, out);
    }
    for (int i = 0; d->partitions.n && i < COLUMNS_N; i++) {
        write_head(out, partition_families[i].name, partition_families[i].help);
        rows_write(&d->partitions, i, partition_families[i].name, out);
    }
    free(d->topics.v);
    free(d->partitions.v);
    arena_fini(&d->names);
    free(d);
}
