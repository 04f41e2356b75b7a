/* Kafka's names are those that Prometheus' JMX exporter gives to its BrokerTopicMetrics. As in Kafka, only a
 * partition's leader reports its sizes, so they can be added up over all brokers. */
#include "metrics/tier_gauges.h"
#include "base/grow.h"
#include "metrics/gauges.h"
#include "tier/status.h"

#include <stdlib.h>

#define TOPICS "kafka_server_brokertopicmetrics_"
#define BLOCKED "moldau_remote_blocked"
#define FAULTS "moldau_remote_failing_partitions"

/* A series, and where its int64_t lies in a struct. */
struct series {
    const char *name;
    size_t at;
    const char *help;
};
#define COUNT(field) offsetof(struct tier_counts, field)
static const struct series counters[] = {
    {TOPICS "remotecopyrequests_total", COUNT(copies), "Segments that were uploaded."},
    {TOPICS "remotecopybytes_total", COUNT(copy_bytes), "Bytes of those segments."},
    {TOPICS "remotecopyerrors_total", COUNT(copy_errors), "Uploads that failed."},
    {TOPICS "remotefetchrequests_total", COUNT(fetches), "Downloads from tiered storage."},
    {TOPICS "remotefetchbytes_total", COUNT(fetch_bytes), "Bytes of those downloads."},
    {TOPICS "remotefetcherrors_total", COUNT(fetch_errors), "Downloads that failed."},
    {TOPICS "remotedeleterequests_total", COUNT(deletes), "Remote segments that were deleted."},
    {TOPICS "remotedeleteerrors_total", COUNT(delete_errors), "Deletions of remote segments that failed."},
    {TOPICS "buildremotelogauxstaterequests_total", COUNT(seeds),
     "Replicas that began after the uploaded records."},
    {TOPICS "buildremotelogauxstateerrors_total", COUNT(seed_errors),
     "Failed attempts to begin a replica there."},
    {"moldau_remote_cache_hits_total", COUNT(cache_hits), "Remote reads that the cache served."},
    {"moldau_remote_cache_misses_total", COUNT(cache_misses), "Remote reads that needed a download."},
    {"moldau_remote_cache_bytes", COUNT(cache_bytes), "Bytes in the cache for remote reads."},
};
#define STATUS(field) offsetof(struct tier_status, field)
static const struct series sizes[] = {
    {TOPICS "remotelogsizebytes", STATUS(remote_bytes), "Bytes in tiered storage."},
    {TOPICS "remotelogmetadatacount", STATUS(remote_segments), "Segments in tiered storage."},
    {TOPICS "remotecopylagbytes", STATUS(copy_lag_bytes), "Bytes of closed segments that are not uploaded."},
    {TOPICS "remotecopylagsegments", STATUS(copy_lag_segments), "Closed segments that are not uploaded."},
    {TOPICS "remotedeletelagbytes", STATUS(delete_lag_bytes),
     "Bytes of remote segments that await deletion."},
    {TOPICS "remotedeletelagsegments", STATUS(delete_lag_segments), "Remote segments that await deletion."},
};

struct row {
    const char *topic;
    int64_t values[NELEMS(sizes)];
};
struct tier_gauges {
    int64_t counts[NELEMS(counters)], failing;
    struct arena names;
    struct row *rows; /* one for each led partition */
    size_t rows_n, rows_cap;
    struct strbuf blocked;
};

static int64_t series_value(const struct series *s, const void *from)
{
    int64_t value;
    memcpy(&value, (const char *)from + s->at, sizeof value);
    return value;
}

static void block_add(struct tier_gauges *g, const struct part *p, const char *work, struct tier_block b)
{
    if (b.code)
        strbuf_printf(&g->blocked, BLOCKED "{topic=\"%s\",partition=\"%d\",work=\"%s\",reason=\"%s\",} %d\n",
                      p->topic, p->index, work, b.code, b.fault ? 2 : 1);
}

static void partition_visit(struct tier_gauges *g, const struct part *p)
{
    struct tier_status s;
    if (!tier_status(p, &s)) return;
    block_add(g, p, "copy", s.copy);
    block_add(g, p, "local_delete", s.local_delete);
    block_add(g, p, "remote_delete", s.remote_delete);
    g->failing += s.copy.fault || s.local_delete.fault || s.remote_delete.fault;
    if (!part_leads(p)) return;
    g->rows = grown_z(g->rows, g->rows_n, &g->rows_cap, sizeof *g->rows);
    struct row *row = &g->rows[g->rows_n++];
    row->topic = arena_strndup(&g->names, p->topic, strlen(p->topic));
    for (size_t i = 0; i < NELEMS(sizes); i++) row->values[i] = s.known ? series_value(&sizes[i], &s) : -1;
}

void tier_gauges_visit(struct tier_gauges **g, const struct broker *b)
{
    const struct tier_counts *counts = tier_counts(b);
    if (!counts) return;
    if (!*g) *g = xcalloc(1, sizeof **g);
    for (size_t i = 0; i < NELEMS(counters); i++) (*g)->counts[i] += series_value(&counters[i], counts);
    MAP_FOREACH(it, const struct part, p, &b->parts.map) partition_visit(*g, p);
}

static int row_order(const void *a, const void *b)
{
    return strcmp(((const struct row *)a)->topic, ((const struct row *)b)->topic);
}

/* A negative value is not known. */
static int64_t sum_of(int64_t a, int64_t b)
{
    return a < 0 || b < 0 ? -1 : a + b;
}

/* One series for each topic, and one without a label for their sum. An unknown one is left out. */
static void size_write(const struct tier_gauges *g, size_t column, struct strbuf *out)
{
    int64_t of_topic = 0, total = 0;
    gauges_head(out, sizes[column].name, "gauge", sizes[column].help);
    for (size_t i = 0; i < g->rows_n; i++) {
        of_topic = sum_of(of_topic, g->rows[i].values[column]);
        if (i + 1 < g->rows_n && row_order(&g->rows[i], &g->rows[i + 1]) == 0) continue;
        if (of_topic >= 0)
            strbuf_printf(out, "%s{topic=\"%s\",} %lld\n", sizes[column].name, g->rows[i].topic,
                          (long long)of_topic);
        total = sum_of(total, of_topic);
        of_topic = 0;
    }
    if (total >= 0) strbuf_printf(out, "%s %lld\n", sizes[column].name, (long long)total);
}

void tier_gauges_take(struct tier_gauges *g, bool with_partitions, struct strbuf *out)
{
    if (!g) return;
    for (size_t i = 0; i < NELEMS(counters); i++) {
        gauges_head(out, counters[i].name, strstr(counters[i].name, "_total") ? "counter" : "gauge",
                    counters[i].help);
        strbuf_printf(out, "%s %lld\n", counters[i].name, (long long)g->counts[i]);
    }
    if (g->rows_n) qsort(g->rows, g->rows_n, sizeof *g->rows, row_order);
    for (size_t i = 0; i < NELEMS(sizes); i++) size_write(g, i, out);
    gauges_head(out, FAULTS, "gauge", "Partitions whose uploads or deletions are blocked by a fault.");
    strbuf_printf(out, FAULTS " %lld\n", (long long)g->failing);
    gauges_head(out, BLOCKED, "gauge",
                "What a partition's next upload or deletion waits for: 2 for a fault, otherwise 1.");
    if (with_partitions) strbuf_add_slice(out, strbuf_slice(&g->blocked));
    strbuf_fini(&g->blocked);
    arena_fini(&g->names);
    free(g->rows);
    free(g);
}
