#include "console/status.h"
#include "base/grow.h"
#include "lag/outlook.h"

#include <stdlib.h>
#include <strings.h>

#define PATIENCE_MS 60000
#define RATE_MS 60000

/* ---- the facts ---- */
struct facts {
    struct diagnosis_group group; /* the caller frees its partitions */
    int cap;
    enum lag_gap gap;
    const struct roster *roster;
    int64_t now_ms;
    int64_t oldest_ms, newest_ms; /* among the partitions' last commits; 0: there is none */
};

static bool topic_has_commit(const struct lag_group_topic *t)
{
    for (int32_t i = 0; t && i < t->partitions_n; i++)
        if (t->partitions[i].commits_n) return true;
    return false;
}

/* t: the group's commits in this topic; may be NULL. */
static void facts_add_topic(struct facts *f, const struct cluster *c, struct slice name,
                            const struct lag_group_topic *t)
{
    const struct lag_store *store = &c->console->store;
    const struct lag_topic *log = lag_store_topic(store, watch_cluster(c->watch), name);
    const struct watched_topic *listed = watch_topic(c->watch, name);
    for (int32_t i = 0; listed && i < listed->partitions_n; i++) {
        f->group.v = grown(f->group.v, f->group.n, &f->cap, sizeof *f->group.v);
        struct diagnosis_partition *x = &f->group.v[f->group.n++];
        *x = (struct diagnosis_partition){.topic = name,
                                          .partition = i,
                                          .start = listed->partitions[i].start,
                                          .end = listed->partitions[i].end,
                                          .committed = -1,
                                          .owner = roster_owners(f->roster, name, i).first};
        const struct lag_partition none = {0}, *p = t && i < t->partitions_n ? &t->partitions[i] : &none;
        struct outlook o;
        outlook_of(store, log, p, i, f->now_ms, &o);
        x->committed = o.committed;
        x->at_risk = o.fate == UNREAD_AT_RISK;
        /* The lag leaves out transaction markers. A first commit has no lag until the next round. */
        if (o.lag.records >= 0) x->end = (int64_t)((uint64_t)o.committed + (uint64_t)o.lag.records);
        else if (!o.lag.gap) x->committed = -1;
        else if (o.lag.gap != LAG_GAP_PAST_END) x->end = -1;

        int64_t commit_ms = p->commits_n ? p->commits[p->commits_n - 1].time_ms : 0;
        if (commit_ms > 0 && (!f->oldest_ms || commit_ms < f->oldest_ms)) f->oldest_ms = commit_ms;
        f->newest_ms = max_i64(f->newest_ms, commit_ms);
    }
}

/* A classic group's offsets age from when its last member left, which was not before its last commit. Those
 * of the newer types age from their own commits. */
static int64_t facts_unused_ms(const struct facts *f)
{
    if (!f->newest_ms) return 0;
    bool classic = f->roster->key == KP_API_DESCRIBE_GROUPS;
    return max_i64(f->now_ms - (classic ? max_i64(f->newest_ms, f->roster->occupied_ms) : f->oldest_ms), 0);
}

static void facts_gather(struct facts *f, struct cluster *c, const struct roster *r)
{
    *f = (struct facts){.roster = r, .now_ms = os_wall_ms(c->console->shard.os)};
    f->group = (struct diagnosis_group){.unknown = r->unknown,
                                        .name = r->name,
                                        .state = r->state,
                                        .share = r->key == KP_API_SHARE_GROUP_DESCRIBE,
                                        .epoch = r->epoch,
                                        .members = r->members,
                                        .members_n = r->members_n,
                                        .busy = r->busy,
                                        .patience_ms = PATIENCE_MS,
                                        .retention_ms = group_survey_retention_ms(c->survey)};

    const struct lag_group *g =
        lag_store_group(&c->console->store, watch_cluster(c->watch), r->name, f->now_ms);
    for (int i = 0; g && i < g->topics_n; i++)
        if (topic_has_commit(&g->topics[i]))
            facts_add_topic(f, c, lag_name_slice(g->topics[i].name), &g->topics[i]);
    for (size_t i = 0; i < r->partitions_n; i++) {
        struct slice topic = r->partitions[i].topic;
        if (i && slice_eq(topic, r->partitions[i - 1].topic)) continue;
        if (!g || !topic_has_commit(lag_group_topic(g, topic))) facts_add_topic(f, c, topic, NULL);
    }
    f->group.unused_ms = facts_unused_ms(f);

    /* An offset past the end has a finding of its own. */
    struct lag_observation o =
        lag_observe(&c->console->store, watch_cluster(c->watch), r->name, (struct slice){0}, f->now_ms);
    f->gap = o.gap;
    if (!o.gap || o.gap == LAG_GAP_PAST_END) return;
    if (o.state == LAG_STATE_UNKNOWN) f->group.unknown = lag_gap_text(o.gap);
    else f->group.partial = lag_gap_text(o.gap);
}

void status_sample(struct cluster *c, struct roster *r)
{
    struct facts f;
    facts_gather(&f, c, r);
    if (f.gap != LAG_GAP_PENDING)
        progress_step(&r->progress, &f.group, RATE_MS, os_mono_ms(c->console->shard.os));
    free(f.group.v);
}

/* ---- the findings ---- */
static bool group_reads_topics(const struct listed_group *g)
{
    static const char *const types[] = {"classic", "consumer", "share", "streams"};
    for (size_t i = 0; i < NELEMS(types); i++)
        if (strcasecmp(g->type, types[i]) == 0) return true;
    return false;
}

static void group_diagnose(struct cluster *c, const struct listed_group *g, struct arena *arena,
                           struct diagnosis *out)
{
    const struct roster *r = group_survey_roster(c->survey, g->name);
    struct facts f = {.group = {.unknown = "its members have not been described yet"}};
    if (r) {
        facts_gather(&f, c, r);
        progress_fill(&r->progress, &f.group, os_mono_ms(c->console->shard.os));
    } else if (cluster_hides_group(c, g->name)) f.group.unknown = lag_gap_text(LAG_GAP_GROUP_DENIED);
    diagnosis_run(&f.group, arena, out);
    free(f.group.v);
}

enum diagnosis_level status_level(struct cluster *c, const struct listed_group *g)
{
    struct diagnosis d;
    if (!group_reads_topics(g)) return DIAGNOSIS_DETAIL;
    group_diagnose(c, g, NULL, &d);
    return d.n ? d.v[0].level : DIAGNOSIS_DETAIL;
}

json_t *status_findings(struct cluster *c, const struct listed_group *g)
{
    static const char *const levels[] = {
        [DIAGNOSIS_NOTE] = "note", [DIAGNOSIS_WARNING] = "warning", [DIAGNOSIS_ERROR] = "error"};
    struct arena arena = {0};
    struct diagnosis d;
    if (!g || !group_reads_topics(g)) return json_null();
    group_diagnose(c, g, &arena, &d);

    json_t *all = json_array();
    for (const struct diagnosis_finding *x = d.v; x < d.v + d.n && x->level > DIAGNOSIS_DETAIL; x++)
        json_array_append_new(all, json_pack("{s:s, s:s, s:o, s:s}", "level", levels[x->level], "title",
                                             x->title, "problem", json_of_text(slice_cstr(x->problem)),
                                             "remedy", x->remedy));
    arena_fini(&arena);
    return all;
}

static void row_add_owner(json_t *row, const struct roster *r)
{
    const char *topic;
    int partition;
    if (json_unpack(row, "{s:s, s:i}", "topic", &topic, "partition", &partition)) return;
    const struct roster_owners owners = roster_owners(r, slice_cstr(topic), partition);
    const struct diagnosis_member *m = owners.first;
    json_t *owner = m ? json_pack("{s:o, s:o, s:o}", "member_id", json_of_text(m->id), "client_id",
                                  json_of_text(m->client_id), "host", json_of_text(m->host))
                      : json_null();
    json_object_set_new(row, "owner", owner);
    json_object_set_new(row, "owners", json_integer(owners.n));
}

void status_group(struct ask *a)
{
    lags_group(a);
    if (a->status) return;
    const char *name = ask_text(a, "group", "");
    const struct roster *r = group_survey_roster(a->cluster->survey, name);
    const json_t *rows = json_object_get(a->result, "partitions");
    for (size_t i = 0; r && !r->unknown && i < json_array_size(rows); i++)
        row_add_owner(json_array_get(rows, i), r);
    ask_put(a, "{s:o, s:b}", "findings", status_findings(a->cluster, cluster_group(a->cluster, name)),
            "measuring", group_survey_busy(a->cluster->survey));
}
