/* The lag of groups in records and in time, now and in the lag monitor's history. */
#include "console/console_int.h"
#include "lag/outlook.h"
#include "monitor/record.h"

#define CHART_POINTS 200
#define YEAR_S (365 * INT64_C(86400))

/* Where a group starts without an offset depends on its consumers' settings. So a lag that leaves out such
 * records is shown as partial, although it was measured. */
static void observation_describe(struct lag_observation o, bool uncommitted, json_t *to)
{
    const char *reason = NULL;
    if (o.records < 0) {
        o.state = LAG_STATE_UNKNOWN;
        reason = "the group has no offset yet";
    } else if (uncommitted) {
        o.state = LAG_STATE_PARTIAL;
        reason = "the group has no offset in some partitions with records";
    }
    json_object_update_new(to, json_pack("{s:o, s:s, s:s?}", "lag", json_of_count(o.records), "lag_state",
                                         lag_state_name(o.state), "lag_reason",
                                         o.gap ? lag_gap_text(o.gap) : reason));
}

void lags_describe(const struct lag_total *sum, json_t *to)
{
    observation_describe(sum->observed, sum->uncommitted, to);
    json_object_set_new(to, "behind_ms", json_of_count(sum->behind_ms));
    json_object_set_new(to, "uncommitted", json_integer(sum->uncommitted));
}

static void row_add(json_t *rows, const struct lag_group_topic *t, int32_t partition, const struct outlook *o)
{
    json_t *row =
        json_pack("{s:o, s:i, s:o, s:o, s:o, s:o, s:s}", "topic", json_of_text(lag_name_slice(t->name)),
                  "partition", partition, "offset", json_of_count(o->committed), "start",
                  json_of_count(o->log_start), "end", json_of_count(o->log_end), "behind_ms",
                  json_of_count(o->behind_ms), "fate", unread_fate_name(o->fate));
    observation_describe(o->lag, false, row);
    json_array_append_new(rows, row);
}

static bool topic_is_read(const struct lag_group_topic *t)
{
    for (int32_t i = 0; i < t->partitions_n; i++)
        if (t->partitions[i].commits_n || t->partitions[i].fetched || t->partitions[i].owner) return true;
    return false;
}

static void topic_total(const struct cluster *c, const struct lag_group_topic *t, int64_t now_ms,
                        struct lag_total *sum, json_t *rows)
{
    const struct lag_store *store = &c->console->store;
    const struct lag_topic *log = lag_store_topic(store, watch_cluster(c->watch), lag_name_slice(t->name));
    const struct lag_partition none = {0};
    if (!topic_is_read(t)) return;

    sum->reads = true;
    for (int32_t i = 0; i < t->partitions_n || (log && i < log->partitions_n); i++) {
        struct outlook o;
        outlook_of(store, log, i < t->partitions_n ? &t->partitions[i] : &none, i, now_ms, &o);
        if (o.lag.gap && o.lag.gap != LAG_GAP_PAST_END) o.log_end = -1;
        if (o.lag.records > 0) sum->behind_ms = max_i64(sum->behind_ms, o.behind_ms);
        sum->uncommitted += o.lag.uncommitted && o.log_end != o.log_start;
        if (rows) row_add(rows, t, i, &o);
    }
}

static struct lag_total group_total(struct cluster *c, const char *group, const char *topic, json_t *rows)
{
    struct lag_store *store = &c->console->store;
    int64_t now_ms = os_wall_ms(c->console->shard.os);
    const struct lag_group *g = lag_store_group(store, watch_cluster(c->watch), slice_cstr(group), now_ms);
    struct lag_total sum = {.observed = {.records = -1}, .behind_ms = -1, .group = g};
    for (int i = 0; g && i < g->topics_n; i++)
        if (!topic || strcmp(topic, g->topics[i].name->s) == 0)
            topic_total(c, &g->topics[i], now_ms, &sum, rows);
    if (topic && !sum.reads) return sum;

    sum.observed = lag_observe(store, watch_cluster(c->watch), slice_cstr(group), slice_cstr(topic), now_ms);
    if (sum.observed.records < 0) sum.behind_ms = -1;
    if (lag_measured(sum.observed) == 0 && !sum.uncommitted) sum.behind_ms = 0;
    return sum;
}

struct lag_total lags_total(struct cluster *c, const char *group, const char *topic)
{
    return group_total(c, group, topic, NULL);
}

void lags_group(struct ask *a)
{
    const char *name = ask_text(a, "group", "");
    if (!ask_needs(a, ROLE_SEE, name)) return;
    const struct listed_group *g = cluster_group(a->cluster, name);
    json_t *rows = json_array();
    struct lag_total sum = group_total(a->cluster, name, NULL, rows);
    ask_put(a, "{s:o, s:o, s:o, s:o, s:I}", "type", json_of_text(slice_cstr(g ? g->type : NULL)), "state",
            json_of_text(slice_cstr(g ? g->state : NULL)), "measured_ms",
            json_of_count(sum.observed.time_ms ? sum.observed.time_ms : -1), "partitions", rows, "now_ms",
            (json_int_t)os_wall_ms(a->console->shard.os));
    lags_describe(&sum, a->result);
    lists_freshness(a);
}

static void history_answered(void *arg, int status, struct strbuf *json)
{
    struct ask *a = arg;
    if (status == 200) strbuf_add_slice(&a->data, strbuf_slice(json));
    else ask_fail(a, status, "the lag history cannot be read; see the console's log");
    ask_reply(a);
}

void lags_history(struct ask *a)
{
    int64_t now_s = os_wall_ms(a->console->shard.os) / 1000,
            span_s = ask_number(a, "seconds", 3600, 60, YEAR_S);
    const struct history_question q = {.cluster =
                                           a->console->store.clusters[watch_cluster(a->cluster->watch)].name,
                                       .group = ask_text(a, "group", ""),
                                       .topic = ask_text(a, "topic", NULL),
                                       .partitions = true,
                                       .from_s = now_s - span_s,
                                       .to_s = now_s + 1,
                                       .step_s = span_s / CHART_POINTS};
    if (ask_needs(a, ROLE_SEE, q.group)) history_ask_points(a->console->history, &q, history_answered, a);
    else ask_reply(a);
}

/* A cluster that is away leaves a gap. */
void lags_record(struct console *c)
{
    int64_t now_ms = os_wall_ms(c->shard.os);
    if (now_ms / 60000 == c->minute) return;
    c->minute = now_ms / 60000;
    struct history_batch *b = history_batch_new(now_ms);
    outlook_minute(&c->store, now_ms);
    for (struct cluster *x = c->clusters; x < c->clusters + c->clusters_n; x++)
        if (!x->is_deleted) record_points(b, &c->store, watch_cluster(x->watch));
    history_write(c->history, b);
}
