#include "lag/metrics.h"

#include "lag/answer_int.h"
#include "lag/json.h"
#include "lag/outlook.h"

#include <stdlib.h>

#define PAGE_PIECE 65536

/* What rows are made of: the labels in front of a partition's number and behind it are written once for all
 * partitions of a group in a topic. */
struct rows {
    struct metrics_page *page;
    const struct family *family;
    int cluster;
    struct slice name; /* of the group or topic */
    int64_t now_ms;
    struct strbuf *out;
    struct strbuf head, tail;
};
typedef void rows_cb(struct rows *r);
typedef double value_cb(const struct judge_group *g, const struct judge_partition *p);
struct family {
    const char *set; /* in metrics.names */
    const char *name, *help;
    rows_cb *rows;
    value_cb *value; /* of Burrow's */
};

/* ---- rows ---- */
/* label: with what stands before it, such as {cluster or ,topic */
static void add_label(struct strbuf *b, const char *label, struct slice value)
{
    strbuf_add_cstr(b, label);
    strbuf_add_cstr(b, "=\"");
    strbuf_add_label(b, value);
    strbuf_add_char(b, '"');
}
static void add_value(struct strbuf *b, double x)
{
    if (x == (double)(int64_t)x) lag_json_whole(b, (int64_t)x);
    else strbuf_printf(b, "%.3f", x);
    strbuf_add_char(b, '\n');
}
static void rows_begin(struct rows *r)
{
    strbuf_reset(&r->head);
    strbuf_reset(&r->tail);
    strbuf_add_cstr(&r->head, r->family->name);
}
static void row(struct rows *r, int32_t partition, double value)
{
    strbuf_add(r->out, r->head.s, r->head.n);
    if (partition >= 0) lag_json_whole(r->out, partition);
    if (r->tail.n) strbuf_add(r->out, r->tail.s, r->tail.n);
    add_value(r->out, value);
}
static const struct lag_cluster *cluster_of(const struct rows *r)
{
    return &r->page->api->store->clusters[r->cluster];
}
/* Names of others have no cluster in them: one is added where there are several. */
static bool several(const struct rows *r)
{
    return r->page->api->store->clusters_n > 1;
}

/* ---- Burrow's ---- */
static double group_lag(const struct judge_group *g, const struct judge_partition *p)
{
    (void)p;
    return (double)(int64_t)(g->total_lag & INT64_MAX);
}
static double group_status(const struct judge_group *g, const struct judge_partition *p)
{
    (void)p;
    return g->status;
}
static double partition_offset(const struct judge_group *g, const struct judge_partition *p)
{
    (void)g;
    return (double)p->end.offset;
}
static double partition_lag(const struct judge_group *g, const struct judge_partition *p)
{
    (void)g;
    return (double)(int64_t)(p->current_lag & INT64_MAX);
}
static double partition_status(const struct judge_group *g, const struct judge_partition *p)
{
    (void)g;
    return p->status;
}
static const struct judge_group *judged(struct rows *r)
{
    const struct judge_group *g = lag_api_judge(r->page->api, r->cluster, r->name, r->now_ms);
    return g->status == JUDGE_NOTFOUND ? NULL : g;
}
/* Without a measurement there is no sample. Only a bad status stays, so that its alert does not resolve. */
static bool is_withheld(const struct rows *r, enum lag_gap gap, enum judge_status status)
{
    bool is_status = r->family->value == group_status || r->family->value == partition_status;
    return gap && !r->page->api->judge.burrow && !(is_status && status > JUDGE_OK);
}
static void group_rows(struct rows *r)
{
    const struct judge_group *g = judged(r);
    if (!g || is_withheld(r, g->gap, g->status)) return;
    rows_begin(r);
    add_label(&r->head, "{cluster", slice_cstr(cluster_of(r)->name));
    add_label(&r->head, ",consumer_group", r->name);
    strbuf_add_cstr(&r->tail, "} ");
    row(r, -1, r->family->value(g, NULL));
}
static void judged_rows(struct rows *r, bool full)
{
    const struct judge_group *g = judged(r);
    const struct lag_name *topic = NULL;
    for (int i = 0; g && i < g->partitions_n; i++) {
        const struct judge_partition *p = &g->partitions[i];
        if ((full && (p->complete < 1 || !p->commits_n)) || is_withheld(r, p->gap, p->status)) continue;
        if (p->topic != topic) {
            topic = p->topic;
            rows_begin(r);
            add_label(&r->head, "{cluster", slice_cstr(cluster_of(r)->name));
            add_label(&r->head, ",consumer_group", r->name);
            strbuf_add_cstr(&r->head, ",partition=\"");
            add_label(&r->tail, "\",topic", lag_name_slice(topic));
            strbuf_add_cstr(&r->tail, "} ");
        }
        row(r, p->partition, r->family->value(g, p));
    }
}
static void partition_rows(struct rows *r)
{
    judged_rows(r, false);
}
static void full_partition_rows(struct rows *r)
{
    judged_rows(r, true);
}
static void topic_rows(struct rows *r)
{
    const struct lag_store *s = r->page->api->store;
    const struct lag_topic *t = lag_store_topic(s, r->cluster, r->name);
    rows_begin(r);
    add_label(&r->head, "{cluster", slice_cstr(cluster_of(r)->name));
    strbuf_add_cstr(&r->head, ",partition=\"");
    add_label(&r->tail, "\",topic", r->name);
    strbuf_add_cstr(&r->tail, "} ");
    for (int32_t i = 0; t && i < t->partitions_n; i++) {
        struct lag_log_ends ends = lag_topic_ends(s, t, i);
        if (ends.n) row(r, i, (double)ends.v[ends.n - 1]);
    }
}

/* ---- a group's topics, as others and we ourselves have them ---- */
static const struct lag_group *group_of(struct rows *r)
{
    return lag_store_group(r->page->api->store, r->cluster, r->name, r->now_ms);
}
static struct lag_observation observed(const struct rows *r, const struct lag_group_topic *t)
{
    return lag_observe_topic(r->page->api->store, r->cluster, t, r->now_ms);
}
/* MSK has one name for all, and a label for what it is. */
static void msk_begin(struct rows *r, const char *what, struct slice topic, bool partitions)
{
    rows_begin(r);
    add_label(&r->head, "{groupId", r->name);
    add_label(&r->head, ",name", slice_cstr(what));
    if (several(r)) add_label(&r->head, ",cluster", slice_cstr(cluster_of(r)->name));
    if (partitions) strbuf_add_cstr(&r->head, ",partition=\"");
    add_label(&r->tail, partitions ? "\",topic" : ",topic", topic);
    strbuf_add_cstr(&r->tail, "} ");
}
static void msk_rows(struct rows *r)
{
    static const char *const names[] = {"OffsetLag", "EstimatedTimeLag", "RollingEstimatedTimeLag"};
    const struct lag_store *s = r->page->api->store;
    const struct lag_group *g = group_of(r);
    for (int i = 0; g && i < g->topics_n; i++) {
        const struct lag_group_topic *t = &g->topics[i];
        struct slice topic = lag_name_slice(t->name);
        const struct lag_topic *log = lag_store_topic(s, r->cluster, topic);
        bool whole = t->minute.known && !observed(r, t).gap;
        const struct {
            const char *name;
            double value;
        } sums[] = {{"SumOffsetLag", (double)t->minute.sum},
                    {"MaxOffsetLag", (double)t->minute.max},
                    {"EstimatedMaxTimeLag", (double)t->minute.max_s},
                    {"RollingEstimatedTimeLagMax", (double)t->minute.rolling_max_s}};
        for (size_t k = 0; whole && k < NELEMS(sums); k++) {
            msk_begin(r, sums[k].name, topic, false);
            row(r, -1, sums[k].value);
        }
        for (size_t k = 0; k < NELEMS(names); k++) {
            msk_begin(r, names[k], topic, true);
            for (int32_t at = 0; at < t->partitions_n; at++) {
                struct outlook o;
                outlook_of(s, log, &t->partitions[at], at, r->now_ms, &o);
                if (o.lag.records < 0) continue;
                row(r, at,
                    k == 0   ? (double)o.lag.records
                    : k == 1 ? outlook_drain_s(&o)
                             : outlook_rolling_drain_s(&o));
            }
        }
    }
}

struct foreign { /* names of labels */
    const char *group, *topic, *partition;
};
static const struct foreign exporter = {"{consumergroup", ",topic", ",partition=\""},
                            minion = {"{group_id", ",topic_name", ",partition_id=\""};
static void foreign_rows(struct rows *r, const struct foreign *f, bool lag, bool partitions)
{
    const struct lag_store *s = r->page->api->store;
    const struct lag_group *g = group_of(r);
    for (int i = 0; g && i < g->topics_n; i++) {
        const struct lag_group_topic *t = &g->topics[i];
        const struct lag_topic *log = lag_store_topic(s, r->cluster, lag_name_slice(t->name));
        double sum = 0;
        bool any = false;
        rows_begin(r);
        add_label(&r->head, f->group, r->name);
        if (several(r)) add_label(&r->head, ",cluster", slice_cstr(cluster_of(r)->name));
        add_label(&r->head, f->topic, lag_name_slice(t->name));
        if (partitions) strbuf_add_cstr(&r->head, f->partition);
        strbuf_add_cstr(&r->tail, partitions ? "\"} " : "} ");
        for (int32_t at = 0; at < t->partitions_n; at++) {
            const struct lag_partition *p = &t->partitions[at];
            int64_t records = lag_observe_partition(s, log, p, at, r->now_ms).records;
            if (records < 0) continue;
            double x = (double)(lag ? records : lag_position(p));
            if (partitions) row(r, at, x);
            sum += x;
            any = true;
        }
        if (!partitions && any && !observed(r, t).gap) row(r, -1, sum);
    }
}
static void exporter_offsets(struct rows *r)
{
    foreign_rows(r, &exporter, false, true);
}
static void exporter_offset_sums(struct rows *r)
{
    foreign_rows(r, &exporter, false, false);
}
static void exporter_lags(struct rows *r)
{
    foreign_rows(r, &exporter, true, true);
}
static void exporter_lag_sums(struct rows *r)
{
    foreign_rows(r, &exporter, true, false);
}
static void minion_offset_sums(struct rows *r)
{
    foreign_rows(r, &minion, false, false);
}
static void minion_lag_sums(struct rows *r)
{
    foreign_rows(r, &minion, true, false);
}
static void minion_lags(struct rows *r)
{
    foreign_rows(r, &minion, true, true);
}

static void own_row(struct rows *r, const struct lag_group_topic *t, double value)
{
    rows_begin(r);
    add_label(&r->head, "{cluster", slice_cstr(cluster_of(r)->name));
    add_label(&r->head, ",consumer_group", r->name);
    add_label(&r->tail, ",topic", lag_name_slice(t->name));
    strbuf_add_cstr(&r->tail, "} ");
    row(r, -1, value);
}
static void own_rows(struct rows *r, bool fate)
{
    const struct lag_store *s = r->page->api->store;
    const struct lag_group *g = group_of(r);
    for (int i = 0; g && i < g->topics_n; i++) {
        const struct lag_group_topic *t = &g->topics[i];
        const struct lag_topic *log = lag_store_topic(s, r->cluster, lag_name_slice(t->name));
        double worst = 0;
        bool gap = observed(r, t).gap, unknown = false, unsure = false;
        for (int32_t at = 0; at < t->partitions_n; at++) {
            struct outlook o;
            bool followed = fate && t->partitions[at].unread; /* it may have a fate without a lag */
            if (!gap && !followed &&
                lag_observe_partition(s, log, &t->partitions[at], at, r->now_ms).records <= 0)
                continue;
            outlook_of(s, log, &t->partitions[at], at, r->now_ms, &o);
            double x = fate ? (double)o.fate : (double)o.behind_ms / 1000;
            if (x > worst) worst = x;
            unknown |= x < 0;
            unsure |= fate && o.fate_unknown;
        }
        unknown |= (gap || unsure) && !(fate && worst > 0); /* a known risk keeps its alert */
        if (!unknown) own_row(r, t, worst); /* the unknown one may be the worst */
    }
}
static void own_uncommitted(struct rows *r)
{
    const struct lag_group *g = group_of(r);
    for (int i = 0; g && i < g->topics_n; i++) {
        struct lag_observation o = observed(r, &g->topics[i]);
        if (!o.gap) own_row(r, &g->topics[i], o.uncommitted);
    }
}
static void own_states(struct rows *r)
{
    const struct lag_group *g = group_of(r);
    for (int i = 0; g && i < g->topics_n; i++)
        own_row(r, &g->topics[i], LAG_STATE_MEASURED - observed(r, &g->topics[i]).state);
}
static void cluster_row(struct rows *r, double value)
{
    rows_begin(r);
    add_label(&r->head, "{cluster", slice_cstr(cluster_of(r)->name));
    strbuf_add_cstr(&r->tail, "} ");
    row(r, -1, value);
}
static void cluster_blind(struct rows *r)
{
    const struct lag_name *group;
    enum lag_gap gap = lag_cluster_gap(r->page->api->store, r->cluster, NULL, NULL, r->now_ms, &group);
    cluster_row(r, gap >= LAG_GAP_STALE ? 2 : gap != LAG_GAP_NONE || !cluster_of(r)->measured_ms);
}
static void cluster_age(struct rows *r)
{
    int64_t measured_ms = cluster_of(r)->measured_ms;
    if (measured_ms) cluster_row(r, (double)max_i64(r->now_ms - measured_ms, 0) / 1000);
}
static void own_seconds(struct rows *r)
{
    own_rows(r, false);
}
static void own_fates(struct rows *r)
{
    own_rows(r, true);
}

static const struct family families[] = {
    {"burrow", "burrow_kafka_consumer_current_offset",
     "The group's last committed offset, for partitions with a full window", full_partition_rows,
     partition_offset},
    {"burrow", "burrow_kafka_consumer_lag_total", "The group's total lag in messages", group_rows, group_lag},
    {"burrow", "burrow_kafka_consumer_partition_lag", "The group's lag in the partition, in messages",
     partition_rows, partition_lag},
    {"burrow", "burrow_kafka_consumer_status", "1 OK, 2 WARN, 3 ERR", group_rows, group_status},
    {"burrow", "burrow_kafka_topic_partition_offset", "The partition's log end offset", topic_rows, NULL},
    {"burrow", "burrow_kafka_topic_partition_status",
     "1 OK, 2 WARN, 4 STOP, 5 STALL, 6 REWIND, for partitions with a full window", full_partition_rows,
     partition_status},
    {"moldau", "moldau_group_behind_seconds", "The age of the oldest record that the group has not read",
     own_seconds, NULL},
    {"moldau", "moldau_group_data",
     "0 safe, 1 unread records are about to be deleted, 2 unread records were deleted", own_fates, NULL},
    {"moldau", "moldau_group_uncommitted_partitions",
     "Partitions with records or an owner but no commit, which the lag does not include", own_uncommitted,
     NULL},
    {"moldau", "moldau_group_lag_state", "0 measured, 1 partial, 2 unknown", own_states, NULL},
    {"moldau", "moldau_lag_blind", "0 all lags are measured, 1 some are not, 2 none is", cluster_blind, NULL},
    {"moldau", "moldau_lag_age_seconds", "The time since any lag was last measured", cluster_age, NULL},
    {"msk", "kafka_consumer_group_ConsumerLagMetrics_Value",
     "Lag as reported by Amazon MSK, in messages and in seconds", msk_rows, NULL},
    {"kafka_exporter", "kafka_consumergroup_current_offset", "The group's committed offset", exporter_offsets,
     NULL},
    {"kafka_exporter", "kafka_consumergroup_current_offset_sum",
     "The sum of the group's committed offsets over all partitions", exporter_offset_sums, NULL},
    {"kafka_exporter", "kafka_consumergroup_lag", "The group's lag in the partition, in messages",
     exporter_lags, NULL},
    {"kafka_exporter", "kafka_consumergroup_lag_sum", "The group's lag in the topic, in messages",
     exporter_lag_sums, NULL},
    {"kminion", "kminion_kafka_consumer_group_topic_offset_sum",
     "The sum of the group's committed offsets in the topic", minion_offset_sums, NULL},
    {"kminion", "kminion_kafka_consumer_group_topic_lag", "The group's lag in the topic, in messages",
     minion_lag_sums, NULL},
    {"kminion", "kminion_kafka_consumer_group_topic_partition_lag",
     "The group's lag in the partition, in messages", minion_lags, NULL},
};

/* ---- the page ---- */
static bool takes_open_metrics(const char *accept)
{
    return accept && strstr(accept, "application/openmetrics-text");
}
void metrics_begin(struct metrics_page *m, struct lag_api *api, const char *accept)
{
    *m = (struct metrics_page){.api = api, .open = takes_open_metrics(accept)};
}
const char *metrics_content_type(const struct metrics_page *m)
{
    return m->open ? "application/openmetrics-text; version=1.0.0; charset=utf-8"
                   : "text/plain; version=0.0.4; charset=utf-8; escaping=underscores";
}

static void names_drop(struct metrics_page *m)
{
    for (int i = m->names_at; i < m->names_n; i++) lag_name_drop(m->api->store, m->names[i]);
    free(m->names);
    m->names = NULL;
    m->names_n = m->names_at = 0;
}
/* Things that begin with their name become their names, held: the store may change between two pieces. */
static void names_take(struct metrics_page *m, bool topics)
{
    struct lag_name ***v = topics ? (void *)lag_store_topics(m->api->store, m->cluster, &m->names_n)
                                  : (void *)lag_store_groups(m->api->store, m->cluster, &m->names_n);
    m->names = xmalloc((size_t)m->names_n * sizeof *m->names + 1);
    for (int i = 0; i < m->names_n; i++) {
        m->names[i] = *v[i];
        lag_name_hold(m->names[i]);
    }
    m->names_at = 0;
    free(v);
}
static bool wanted(const struct lag_config *c, const char *set)
{
    for (int i = 0; i < c->metric_names.n; i++)
        if (strcmp(c->metric_names.v[i], set) == 0) return true;
    return false;
}

bool metrics_more(struct metrics_page *m, size_t bytes, int64_t now_ms, struct strbuf *out)
{
    const struct lag_store *s = m->api->store;
    struct rows r = {.page = m, .now_ms = now_ms, .out = out};
    size_t until = out->n + bytes;
    while (!m->ended && out->n < until) {
        const struct family *f = &families[m->family];
        if (m->family == NELEMS(families)) {
            if (m->open) strbuf_add_cstr(out, "# EOF\n");
            m->ended = true;
        } else if (!wanted(m->api->config, f->set) || (m->cluster == s->clusters_n && !m->names)) {
            m->family++;
            m->cluster = 0;
        } else if (!m->names) {
            if (!m->cluster) strbuf_printf(out, "# HELP %s %s\n# TYPE %s gauge\n", f->name, f->help, f->name);
            if (f->rows == cluster_blind || f->rows == cluster_age) {
                r.family = f;
                r.cluster = m->cluster++;
                f->rows(&r);
            } else names_take(m, f->rows == topic_rows);
        } else if (m->names_at == m->names_n) {
            names_drop(m);
            m->cluster++;
        } else {
            struct lag_name *name = m->names[m->names_at++];
            r.family = f;
            r.cluster = m->cluster;
            r.name = lag_name_slice(name);
            f->rows(&r);
            lag_name_drop(m->api->store, name);
        }
    }
    strbuf_fini(&r.head);
    strbuf_fini(&r.tail);
    return !m->ended;
}
void metrics_end(struct metrics_page *m)
{
    names_drop(m);
}

/* The whole page at once, for who has no way to take pieces. */
void answer_metrics(struct lag_question *q)
{
    struct metrics_page m;
    metrics_begin(&m, q->api, NULL);
    q->out->status = 200;
    q->out->content_type = metrics_content_type(&m);
    while (metrics_more(&m, PAGE_PIECE, q->now_ms, &q->out->body)) continue;
    metrics_end(&m);
}
