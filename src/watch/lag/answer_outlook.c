/* /v1/groups: lag in seconds, speeds and forecasts. Numbers that are not known, and times that never come,
 * are null. */
#include "lag/answer_int.h"

#include "lag/json.h"
#include "lag/outlook.h"

#include <stdlib.h>

/* Over all partitions of a group: the sums, and the worst of what cannot be added up. */
struct total {
    int64_t behind_ms, lost_ms;
    bool unknown; /* how far it is behind, in one partition */
    double produced, consumed, gone_s;
    enum unread_fate fate;
    bool fate_unknown;
};
static void total_add(struct total *t, const struct outlook *o)
{
    t->behind_ms = max_i64(t->behind_ms, o->behind_ms);
    t->unknown |= o->lag.records >= 0 && o->behind_ms < 0;
    t->lost_ms = min_i64(t->lost_ms, o->lost_ms);
    if (o->produced > 0) t->produced += o->produced;
    if (o->consumed > 0) t->consumed += o->consumed;
    if (o->lag.records >= 0 && (o->gone_s < 0 || t->gone_s < 0)) t->gone_s = -1;
    else if (o->gone_s > t->gone_s) t->gone_s = o->gone_s;
    if (o->fate > t->fate) t->fate = o->fate;
    t->fate_unknown |= o->fate_unknown;
}

/* ,"name":12.3 */
static void add_number(struct strbuf *b, const char *name, double x)
{
    if (x < 0) strbuf_printf(b, ",\"%s\":null", name);
    else strbuf_printf(b, ",\"%s\":%.*f", name, x < 1000 ? 3 : 0, x);
}
static void add_whole(struct strbuf *b, const char *name, int64_t x)
{
    if (x < 0) strbuf_printf(b, ",\"%s\":null", name);
    else strbuf_printf(b, ",\"%s\":%lld", name, (long long)x);
}
static void add_fate(struct strbuf *b, enum unread_fate fate, bool unknown, int64_t lost_ms, int64_t now_ms)
{
    if (unknown && fate == UNREAD_SAFE) strbuf_add_cstr(b, ",\"data\":null");
    else strbuf_printf(b, ",\"data\":\"%s\"", unread_fate_name(fate));
    add_number(b, "lost_in_seconds", lost_ms == INT64_MAX ? -1 : (double)max_i64(lost_ms - now_ms, 0) / 1000);
}

/* Trouble that was seen still counts, but OK needs a measurement. */
static void add_lag(struct strbuf *b, enum judge_status status, struct lag_observation o)
{
    strbuf_printf(b, ",\"status\":\"%s\"",
                  status == JUDGE_OK && o.gap ? "UNKNOWN" : judge_status_name(status));
    add_whole(b, "lag", o.records);
    strbuf_printf(b, ",\"state\":\"%s\"", lag_state_name(o.state));
    if (o.gap) strbuf_printf(b, ",\"reason\":\"%s\"", lag_gap_text(o.gap));
    else strbuf_add_cstr(b, ",\"reason\":null");
}

static void add_partition(struct strbuf *b, const struct judge_partition *p, const struct outlook *o,
                          int64_t now_ms)
{
    static const char *const how[] = {"unknown", "measured", "estimated", "at least"};
    strbuf_add_cstr(b, "{\"topic\":");
    strbuf_add_json(b, lag_name_slice(p->topic));
    strbuf_printf(b, ",\"partition\":%d", p->partition);
    add_lag(b, p->status, o->lag);
    add_whole(b, "committed", o->committed);
    add_whole(b, "log_start", o->log_start);
    add_whole(b, "log_end", o->log_end);
    add_number(b, "behind_seconds", (double)o->behind_ms / 1000);
    strbuf_printf(b, ",\"behind\":\"%s\"", how[o->how]);
    add_number(b, "produced_per_second", o->produced);
    add_number(b, "consumed_per_second", o->consumed);
    add_number(b, "gone_in_seconds", o->gone_s);
    add_fate(b, o->fate, o->lag.gap || o->fate_unknown, o->lost_ms, now_ms);
    strbuf_add_cstr(b, ",\"client_id\":");
    strbuf_add_json(b, lag_name_slice(p->client));
    strbuf_add_char(b, '}');
}

static void add_group(struct lag_question *q, int cluster, struct slice name, const struct judge_group *g,
                      bool partitions)
{
    const struct lag_store *s = q->api->store;
    const struct lag_group *known = lag_store_group(q->api->store, cluster, name, q->now_ms);
    struct strbuf rows = {0}, *b = &q->out->body;
    struct total total = {.behind_ms = 0, .lost_ms = INT64_MAX};
    for (int i = 0; known && i < g->partitions_n; i++) {
        const struct judge_partition *p = &g->partitions[i];
        struct slice topic = lag_name_slice(p->topic);
        const struct lag_group_topic *of = lag_group_topic(known, topic);
        if (!of || p->partition >= of->partitions_n) continue; /* it is a judgement that was kept */
        struct outlook o;
        outlook_of(s, lag_store_topic(s, cluster, topic), &of->partitions[p->partition], p->partition,
                   q->now_ms, &o);
        total_add(&total, &o);
        if (!partitions) continue;
        if (rows.n) strbuf_add_char(&rows, ',');
        add_partition(&rows, p, &o, q->now_ms);
    }
    strbuf_add_cstr(b, "{\"cluster\":");
    strbuf_add_json(b, slice_cstr(s->clusters[cluster].name));
    strbuf_add_cstr(b, ",\"group\":");
    strbuf_add_json(b, name);
    struct lag_observation lag = lag_observe(q->api->store, cluster, name, (struct slice){0}, q->now_ms);
    bool whole = lag_measured(lag) >= 0, unknown = lag.state == LAG_STATE_UNKNOWN;
    add_lag(b, g->status, lag);
    add_whole(b, "measured_at_ms", unknown ? -1 : lag.time_ms);
    add_number(b, "behind_seconds", whole && !total.unknown ? (double)total.behind_ms / 1000 : -1);
    add_number(b, "produced_per_second", lag.gap ? -1 : total.produced);
    add_number(b, "consumed_per_second", lag.gap ? -1 : total.consumed);
    add_number(b, "gone_in_seconds", whole ? total.gone_s : -1);
    add_fate(b, total.fate, lag.gap || total.fate_unknown, total.lost_ms, q->now_ms);
    add_whole(b, "uncommitted_partitions", unknown ? -1 : lag.uncommitted);
    if (partitions) {
        strbuf_add_cstr(b, ",\"partitions\":[");
        strbuf_add_slice(b, strbuf_slice(&rows));
        strbuf_add_char(b, ']');
    }
    strbuf_add_char(b, '}');
    strbuf_fini(&rows);
}

void answer_json(struct lag_question *q, int status)
{
    answer_origin(q);
    q->out->status = status;
    q->out->content_type = "application/json";
}
void answer_missing(struct lag_question *q, const char *what)
{
    answer_json(q, 404);
    strbuf_printf(&q->out->body, "{\"error\":\"there is no such %s\"}", what);
}

void answer_outlook(struct lag_question *q)
{
    int cluster = lag_store_cluster_like(q->api->store, q->names[0]);
    const struct judge_group *g = cluster < 0 ? NULL : lag_api_judge(q->api, cluster, q->names[1], q->now_ms);
    if (!g || g->status == JUDGE_NOTFOUND) {
        answer_missing(q, cluster < 0 ? "cluster" : "group");
        return;
    }
    answer_json(q, 200);
    add_group(q, cluster, q->names[1], g, true);
}

void answer_outlooks(struct lag_question *q)
{
    int n, cluster = lag_store_cluster_like(q->api->store, q->names[0]);
    if (cluster < 0) {
        answer_missing(q, "cluster");
        return;
    }
    answer_json(q, 200);
    struct lag_group **v = lag_store_groups(q->api->store, cluster, &n);
    strbuf_add_cstr(&q->out->body, "{\"groups\":[");
    bool first = true;
    for (int i = 0; i < n; i++) {
        struct lag_name *name = v[i]->name;
        lag_name_hold(name); /* judging may find that it has expired */
        const struct judge_group *g = lag_api_judge(q->api, cluster, lag_name_slice(name), q->now_ms);
        if (g->status != JUDGE_NOTFOUND) {
            if (!first) strbuf_add_char(&q->out->body, ',');
            add_group(q, cluster, lag_name_slice(name), g, false);
            first = false;
        }
        lag_name_drop(q->api->store, name);
    }
    const struct lag_name *group;
    enum lag_gap gap = lag_cluster_gap(q->api->store, cluster, NULL, NULL, q->now_ms, &group);
    strbuf_add_char(&q->out->body, ']');
    if (gap) strbuf_printf(&q->out->body, ",\"unmeasured\":\"%s\"", lag_gap_text(gap));
    strbuf_add_char(&q->out->body, '}');
    free(v);
}
