/* What the metrics page says, gathered from every shard by one message that goes around. */
#ifndef MOLDAU_GAUGES_H
#define MOLDAU_GAUGES_H

#include "limits/quotas.h"
#include "grp/grp.h"
#include "metrics/mirror_gauges.h"
#include "net/net.h"

/* From the metadata. */
struct cluster_counts {
    int64_t topics, partitions, leaderless, unpreferred, active_brokers, fenced_brokers;
    int64_t under_replicated; /* among the partitions that this node leads */
};
/* Caller-owned until done, which runs on shard 0. */
struct gauges {
    struct os_msg msg;
    struct strbuf *text; /* Prometheus' text format is appended */
    void (*done)(struct gauges *g);
    bool with_partitions; /* also the series of each partition */
    struct jmx_metrics *jmx;
    struct os_job job;
    const struct broker *zero; /* the job reads only what never changes */
    struct cluster_counts cluster;
    struct shard_counts *loops; /* one for each shard */
    /* sums */
    int64_t partitions, leaders, queues, offline, messages_in, bytes_in, bytes_out;
    int64_t connections, offline_dirs, queues_skipped;
    double dirty; /* the largest part of a compacted log that is not clean, in percent */
    struct net_times *times[KP_API_KEY_MAX + 1];
    struct mirror_gauges mirrors;
    struct tier_gauges *tiers;
    struct strbuf fenced, groups[GRP_NOTES_N], quotas[QUOTA_GAUGES_N];
};
/* Posts itself to shard 0, from any thread. */
void gauges_ask(struct os *zero, struct gauges *g);
/* The HELP and TYPE lines of a metric. */
void gauges_head(struct strbuf *b, const char *name, const char *type, const char *help);

#endif
