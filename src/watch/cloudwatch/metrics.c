/* The metrics that Amazon MSK has of a group in a topic. Their values come from series.h. */
#include "cloudwatch/cloudwatch_int.h"
#include "base/text.h"

#include <math.h>
#include <stdlib.h>

#define LISTED_MAX 500      /* of a page */
#define STATISTICS_MAX 1440 /* datapoints of GetMetricStatistics, as there */
#define QUERIES_MAX 500
#define DATAPOINTS_MAX 100800 /* of GetMetricData */

const char *metric_unit(enum rule_metric which)
{
    return which <= RULE_MAX_OFFSET_LAG ? "Count" : "Seconds";
}
bool metric_has_unit(enum rule_metric which, const json_t *o)
{
    const char *unit = wire_text(o, "Unit");
    return !unit || strcmp(unit, metric_unit(which)) == 0;
}
void metric_check_unit(const json_t *o, struct strbuf *why)
{
    static const char *const plain[] = {"Seconds", "Microseconds", "Milliseconds", "Percent", "None"};
    static const char *const amounts[] = {"Count",     "Bytes",     "Kilobytes", "Megabytes",
                                          "Gigabytes", "Terabytes", "Bits",      "Kilobits",
                                          "Megabits",  "Gigabits",  "Terabits"};
    const char *unit = wire_text(o, "Unit");
    if (!unit || why->n) return;
    size_t n = strcspn(unit, "/");
    for (size_t i = 0; i < NELEMS(plain); i++)
        if (strcmp(unit, plain[i]) == 0) return;
    for (size_t i = 0; i < NELEMS(amounts); i++)
        if (slice_eq_cstr(slice_of(unit, n), amounts[i]) && (!unit[n] || strcmp(unit + n, "/Second") == 0))
            return;
    strbuf_add_cstr(why, "Unit must be one of CloudWatch's units, such as Count or Seconds.");
}
bool metric_is_period(int64_t seconds)
{
    return seconds > 0 && (seconds % 60 == 0 || (seconds <= 30 && seconds % 10 == 0));
}
json_t *metric_dimensions(const char *cluster, struct slice group, struct slice topic)
{
    return json_pack("[{s:s, s:s}, {s:s, s:s%}, {s:s, s:s%}]", "Name", "Cluster Name", "Value", cluster,
                     "Name", "Consumer Group", "Value", (const char *)group.p, group.n, "Name", "Topic",
                     "Value", (const char *)topic.p, topic.n);
}
/* Names in the configuration have no capitals, those of Amazon MSK may. */
static int cluster_of(const struct cloudwatch *c, const char *name)
{
    const struct lag_store *s = &c->monitor->store;
    int i = s->clusters_n - 1;
    while (i >= 0 && strcasecmp(s->clusters[i].name, name) != 0) i--;
    return i;
}
bool metric_read(const struct cloudwatch *c, const json_t *o, struct metric *out, struct strbuf *why)
{
    const char *space = wire_text(o, "Namespace"), *name = wire_text(o, "MetricName");
    const json_t *dimensions = json_object_get(o, "Dimensions"), *one;
    int which = 0;
    size_t i;
    *out = (struct metric){.cluster = -1};
    while (name && rule_metric_names[which] && strcmp(rule_metric_names[which], name) != 0) which++;
    if (!space || strcmp(space, "AWS/Kafka") != 0 || !name || !rule_metric_names[which]) {
        strbuf_add_cstr(why, "moldau lag has these metrics, in the namespace AWS/Kafka:");
        for (i = 0; rule_metric_names[i]; i++)
            strbuf_printf(why, "%s %s", i ? "," : "", rule_metric_names[i]);
        strbuf_add_char(why, '.');
        return false;
    }
    json_array_foreach(dimensions, i, one)
    {
        const char *key = wire_text(one, "Name"), *value = wire_text(one, "Value");
        if (!key || !value) continue;
        if (strcmp(key, "Cluster Name") == 0) out->cluster_name = value;
        if (strcmp(key, "Consumer Group") == 0) out->group = value;
        if (strcmp(key, "Topic") == 0) out->topic = value;
    }
    if (json_array_size(dimensions) != 3 || !out->cluster_name || !out->group || !out->topic) {
        strbuf_printf(why, "The dimensions of %s are Cluster Name, Consumer Group and Topic.", name);
        return false;
    }
    out->which = (enum rule_metric)which;
    out->cluster = cluster_of(c, out->cluster_name);
    return true;
}

/* ---- ListMetrics ---- */
struct listing {
    const json_t *in;
    json_t *all;
    long from, at; /* so many were on earlier pages; so many have been seen */
};
static bool dimension_fits(const json_t *wanted, const json_t *dimensions)
{
    const char *name = wire_text(wanted, "Name"), *value = wire_text(wanted, "Value");
    size_t i;
    json_t *one;
    json_array_foreach(dimensions, i, one)
    {
        if (name && strcmp(name, wire_text(one, "Name")) == 0)
            return !value || (i ? strcmp : strcasecmp)(value, wire_text(one, "Value")) == 0;
    }
    return false;
}
/* False: the page is full. */
static bool list_topic(struct listing *l, const char *cluster, struct slice group, struct slice topic)
{
    const char *space = wire_text(l->in, "Namespace"), *name = wire_text(l->in, "MetricName");
    json_t *dimensions = metric_dimensions(cluster, group, topic), *wanted;
    bool fits = dimensions && (!space || strcmp(space, "AWS/Kafka") == 0), room = true;
    size_t k;
    json_array_foreach(json_object_get(l->in, "Dimensions"), k, wanted)
    {
        fits = fits && dimension_fits(wanted, dimensions);
    }
    for (int i = 0; fits && room && rule_metric_names[i]; i++) {
        if ((name && strcmp(name, rule_metric_names[i]) != 0) || l->at++ < l->from) continue;
        room = json_array_size(l->all) < LISTED_MAX;
        if (room)
            json_array_append_new(l->all, json_pack("{s:s, s:s, s:O}", "Namespace", "AWS/Kafka", "MetricName",
                                                    rule_metric_names[i], "Dimensions", dimensions));
    }
    json_decref(dimensions);
    return room;
}
void list_metrics(struct call *k)
{
    struct lag_store *s = &k->cloudwatch->monitor->store;
    const char *token = wire_text(k->wire.in, "NextToken");
    struct listing l = {
        .in = k->wire.in, .all = json_array(), .from = min_i64(max_i64(text_i64_or(token, 0), 0), INT32_MAX)};
    int64_t now = monitor_now_ms(k->cloudwatch->monitor);
    bool room = true;
    for (int i = 0; i < s->clusters_n && room; i++) {
        int n;
        struct lag_group **groups = lag_store_groups(s, i, &n);
        for (int g = 0; g < n && room; g++)
            for (int t = 0; t < groups[g]->topics_n && room; t++) {
                struct slice group = lag_name_slice(groups[g]->name),
                             topic = lag_name_slice(groups[g]->topics[t].name);
                const struct lag_observation o = lag_observe_topic(s, i, &groups[g]->topics[t], now);
                if (o.records >= 0 || lag_gap_is_failure(o.gap))
                    room = list_topic(&l, s->clusters[i].name, group, topic);
            }
        free(groups);
    }
    json_t *out = json_pack("{s:o}", "Metrics", l.all);
    char next[24];
    snprintf(next, sizeof next, "%ld", l.from + LISTED_MAX);
    if (!room) json_object_set_new(out, "NextToken", json_string(next));
    cloudwatch_done(k, out);
}

/* ---- values ---- */
struct datapoint {
    int64_t time_s;
    struct alarm_period values;
};
/* One metric over some time, and who gets its datapoints, the oldest first. */
struct reading {
    struct call *call;
    struct metric metric;
    int64_t from_s, to_s, period_s;
    bool has_unit;
    void (*done)(struct reading *s, const struct datapoint *v, int n);
    /* ---- of GetMetricData ---- */
    const json_t *query;
    size_t at;
    json_t *results;
};
static void reading_free(struct reading *s)
{
    json_decref(s->results);
    free(s);
}

static void reading_begin_cb(void *arg, const struct history_datapoint *stored, int stored_n)
{
    struct reading *s = arg;
    if (stored_n < 0) {
        cloudwatch_refuse(s->call, 500, "InternalServiceError", "The history cannot be read.");
        reading_free(s);
        return;
    }
    struct datapoint *v = xcalloc((size_t)((s->to_s - s->from_s) / s->period_s + 1), sizeof *v);
    int n = 0;
    for (int64_t t = s->from_s; t < s->to_s; t += s->period_s) {
        v[n] = (struct datapoint){
            t, series_summary(stored, stored_n, s->metric.which, t, min_i64(t + s->period_s, s->to_s))};
        n += v[n].values.samples > 0;
    }
    s->done(s, v, n);
    free(v);
}
static void reading_begin(struct reading *s)
{
    struct cloudwatch *c = s->call->cloudwatch;
    int64_t age_days = (os_wall_ms(c->shard->os) / 1000 - s->from_s) / 86400;
    /* Periods count from StartTime, which CloudWatch rounds by its age. */
    s->from_s -= s->from_s % (age_days >= 63 ? 3600 : age_days >= 15 ? 300 : min_i64(s->period_s, 60));
    if (s->metric.cluster < 0 || !s->has_unit || !*s->metric.topic) reading_begin_cb(s, NULL, 0);
    else sampler_read(c->sampler, &s->metric, s->from_s, s->to_s, reading_begin_cb, s);
}

static int statistic_of(const char *name)
{
    int i = 0;
    while (name && alarm_statistic_names[i] && strcmp(alarm_statistic_names[i], name) != 0) i++;
    return name && alarm_statistic_names[i] ? i : -1;
}
/* StartTime, EndTime, Period and Unit. */
static bool read_span(struct reading *s, const json_t *in, const json_t *has_period, int64_t most,
                      struct strbuf *why)
{
    double period = 0;
    s->from_s = wire_time_s(in, "StartTime");
    s->to_s = wire_time_s(in, "EndTime");
    if (s->from_s < 0 || s->to_s <= s->from_s) strbuf_add_cstr(why, "StartTime must be before EndTime.");
    else if (!wire_number(has_period, "Period", &period) || period < 1 || period > 86400 * 366 ||
             period != floor(period) || !metric_is_period((int64_t)period))
        strbuf_add_cstr(why, "Period must be 10, 20, 30, or a multiple of 60.");
    else if ((s->to_s - s->from_s) / (int64_t)period > most)
        strbuf_printf(why,
                      "That would be more than %lld datapoints: use a longer Period or a shorter time range.",
                      (long long)most);
    else s->period_s = (int64_t)period;
    metric_check_unit(has_period, why);
    s->has_unit = metric_has_unit(s->metric.which, has_period);
    return !why->n;
}

/* ---- GetMetricStatistics ---- */
static void statistics_done(struct reading *s, const struct datapoint *v, int n)
{
    const json_t *wanted = json_object_get(s->call->wire.in, "Statistics");
    json_t *all = json_array(), *name;
    for (int i = 0; i < n; i++) {
        json_t *one = json_pack("{s:I, s:s}", "Timestamp", (json_int_t)v[i].time_s, "Unit",
                                metric_unit(s->metric.which));
        size_t k;
        json_array_foreach(wanted, k, name)
        {
            const char *text = json_string_value(name);
            json_object_set_new(
                one, text, json_real(alarm_value((enum alarm_statistic)statistic_of(text), &v[i].values)));
        }
        json_array_append_new(all, one);
    }
    cloudwatch_done(s->call,
                    json_pack("{s:s, s:o}", "Label", rule_metric_names[s->metric.which], "Datapoints", all));
    reading_free(s);
}
void get_metric_statistics(struct call *k)
{
    const json_t *in = k->wire.in, *wanted = json_object_get(in, "Statistics"), *name;
    struct reading *s = xcalloc(1, sizeof *s);
    struct strbuf why = {0};
    size_t i;
    s->call = k;
    s->done = statistics_done;
    if (metric_read(k->cloudwatch, in, &s->metric, &why)) read_span(s, in, in, STATISTICS_MAX, &why);
    bool well = json_array_size(wanted) > 0;
    json_array_foreach(wanted, i, name)
    {
        well = well && statistic_of(json_string_value(name)) >= 0;
    }
    if (!why.n && !well)
        strbuf_add_cstr(&why,
                        "Statistics must be one or more of Average, Minimum, Maximum, Sum and SampleCount.");
    if (why.n) {
        cloudwatch_refuse(k, 400, "InvalidParameterValue", "%s", why.s);
        reading_free(s);
    } else reading_begin(s);
    strbuf_fini(&why);
}

/* ---- GetMetricData: one query after the other ---- */
static bool read_query(struct reading *s, struct strbuf *why)
{
    const json_t *stat = json_object_get(s->query, "MetricStat");
    const char *id = wire_text(s->query, "Id");
    int64_t queries_n = (int64_t)json_array_size(json_object_get(s->call->wire.in, "MetricDataQueries"));
    if (!id || !stat || json_object_get(s->query, "Expression"))
        strbuf_add_cstr(why, "Each query must have an Id and a MetricStat; expressions are not supported.");
    else if (statistic_of(wire_text(stat, "Stat")) < 0)
        strbuf_printf(why, "%s: Stat must be Average, Minimum, Maximum, Sum or SampleCount.", id);
    else if (metric_read(s->call->cloudwatch, json_object_get(stat, "Metric"), &s->metric, why))
        read_span(s, s->call->wire.in, stat, max_i64(DATAPOINTS_MAX / queries_n, HISTORY_POINTS_MAX), why);
    return !why->n;
}
/* Datapoints are counted through all queries; a page has MaxDatapoints of them, and NextToken is how many
 * were on earlier ones. */
static json_t *data_page(const json_t *in, const json_t *results)
{
    const char *token = wire_text(in, "NextToken");
    double most = DATAPOINTS_MAX;
    size_t from = (size_t)max_i64(text_i64_or(token, 0), 0), at = 0, i, k;
    (void)wire_number(in, "MaxDatapoints", &most); /* it has been looked at before */
    size_t to = from + (size_t)most;
    json_t *out = json_pack("{s:[]}", "MetricDataResults"), *one;
    json_array_foreach(results, i, one)
    {
        static const char *const lists[] = {"Timestamps", "Values"};
        size_t n = json_array_size(json_object_get(one, "Values")), end = at + n;
        if (n ? end > from && at < to : !from) {
            json_t *part = json_copy(one);
            size_t first = max_size(from, at) - at, last = min_size(to, end) - at;
            for (size_t l = 0; l < NELEMS(lists) && (first || last < n); l++) {
                json_t *some = json_array();
                for (k = first; k < last; k++)
                    json_array_append(some, json_array_get(json_object_get(one, lists[l]), k));
                json_object_set_new(part, lists[l], some);
            }
            if (last < n) json_object_set_new(part, "StatusCode", json_string("PartialData"));
            json_array_append_new(json_object_get(out, "MetricDataResults"), part);
        }
        at = end;
    }
    char next[24];
    snprintf(next, sizeof next, "%zu", to);
    if (at > to) json_object_set_new(out, "NextToken", json_string(next));
    return out;
}
static void data_next(struct reading *s)
{
    const json_t *in = s->call->wire.in;
    struct strbuf why = {0};
    s->query = json_array_get(json_object_get(in, "MetricDataQueries"), s->at++);
    if (!s->query) {
        cloudwatch_done(s->call, data_page(in, s->results));
        reading_free(s);
    } else if (!read_query(s, &why)) {
        cloudwatch_refuse(s->call, INVALID, "%s", why.s);
        reading_free(s);
    } else reading_begin(s);
    strbuf_fini(&why);
}
static void data_done(struct reading *s, const struct datapoint *v, int n)
{
    const char *order = wire_text(s->call->wire.in, "ScanBy"), *label = wire_text(s->query, "Label");
    bool rising = order && strcmp(order, "TimestampAscending") == 0;
    int statistic = statistic_of(wire_text(json_object_get(s->query, "MetricStat"), "Stat"));
    json_t *times = json_array(), *values = json_array();
    for (int i = 0; i < n; i++) {
        const struct datapoint *x = &v[rising ? i : n - 1 - i];
        json_array_append_new(times, json_integer(x->time_s));
        json_array_append_new(values, json_real(alarm_value((enum alarm_statistic)statistic, &x->values)));
    }
    json_t *one = json_pack("{s:s, s:s, s:o, s:o, s:s}", "Id", wire_text(s->query, "Id"), "Label",
                            label ? label : rule_metric_names[s->metric.which], "Timestamps", times, "Values",
                            values, "StatusCode", "Complete");
    if (wire_flag(s->query, "ReturnData", true)) json_array_append_new(s->results, one);
    else json_decref(one);
    data_next(s);
}
void get_metric_data(struct call *k)
{
    size_t n = json_array_size(json_object_get(k->wire.in, "MetricDataQueries"));
    if (!n || n > QUERIES_MAX) {
        cloudwatch_refuse(k, INVALID, "MetricDataQueries are 1 to %d.", QUERIES_MAX);
        return;
    }
    const char *token = wire_text(k->wire.in, "NextToken");
    double most = 1;
    if (!wire_number(k->wire.in, "MaxDatapoints", &most)) most = 0;
    if (most < 1 || most > DATAPOINTS_MAX || most != floor(most)) {
        cloudwatch_refuse(k, INVALID, "MaxDatapoints must be a whole number from 1 to %d.", DATAPOINTS_MAX);
        return;
    }
    if (token && (!*token || token[strspn(token, "0123456789")] || strlen(token) > 9)) {
        cloudwatch_refuse(k, 400, "InvalidNextToken", "NextToken must come from an earlier response.");
        return;
    }
    struct reading *s = xcalloc(1, sizeof *s);
    *s = (struct reading){.call = k, .done = data_done, .results = json_array()};
    data_next(s);
}
