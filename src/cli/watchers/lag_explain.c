/* moldau lag explain GROUP: why a group is behind or stuck, and what to change. */
#include "watchers/lag_int.h"
#include "groups/group_pace.h"
#include "diagnosis/progress.h"
#include "os/blocking.h"

#include <stdio.h>
#include <stdlib.h>

#define SAMPLES_MAX 60
#define TEXT(s) (int)(s).n, (const char *)(s).p

static struct diagnosis_group facts_of(struct arena *a, const struct group_pace *p)
{
    const struct group_state *g = &p->group;
    struct diagnosis_member *members = arena_zalloc(a, (size_t)g->members_n, sizeof *members);
    struct diagnosis_partition *v = arena_zalloc(a, (size_t)p->n, sizeof *v);
    for (int32_t i = 0; i < g->members_n; i++)
        members[i] = (struct diagnosis_member){g->members[i].id, g->members[i].client_id, g->members[i].host};
    for (int32_t i = 0; i < p->n; i++) {
        const struct pace_partition *x = &p->v[i];
        v[i] = (struct diagnosis_partition){.topic = x->tp.topic,
                                            .partition = x->tp.part,
                                            .start = x->start,
                                            .end = x->end,
                                            .committed = x->committed,
                                            .owner = x->member ? &members[x->member - g->members] : NULL};
    }
    return (struct diagnosis_group){.name = g->id,
                                    .state = g->state,
                                    .share = p->share,
                                    .members = members,
                                    .members_n = g->members_n,
                                    .busy = p->busy,
                                    .v = v,
                                    .n = p->n,
                                    .epoch = g->modern ? g->epoch : 0};
}

/* Samples the group for so many seconds. `last` and `facts` describe it at the end. */
static int group_follow(struct admin *a, struct slice group, int64_t seconds, struct group_pace *last,
                        struct diagnosis_group *facts)
{
    struct progress progress = {0};
    int64_t pause_ms = seconds * 1000 / min_i64(seconds, SAMPLES_MAX), end_ms = 0;
    int rc;
    while ((rc = group_pace_sample(a, group, last)) == 0) {
        int64_t now_ms = last->first.ms;
        if (!end_ms) end_ms = now_ms + seconds * 1000;
        const struct diagnosis_group before = *facts;
        *facts = facts_of(&a->c.arena, last);
        facts->patience_ms = seconds * 1000;
        if (!facts->n) { /* a group without commits names its partitions only while they have owners */
            facts->v = before.v;
            facts->n = before.n;
            for (int32_t i = 0; i < facts->n; i++) facts->v[i].owner = NULL;
        }

        progress_step(&progress, facts, INT64_MAX, now_ms);
        progress_fill(&progress, facts, now_ms);
        if (now_ms >= end_ms) break;
        os_sleep_ms(min_i64(pause_ms, end_ms - now_ms));
    }
    progress_fini(&progress);
    return rc;
}

static void summary_print(const char *group, const struct diagnosis_group *g, int64_t records)
{
    bool known = false, partial = false;
    for (int32_t i = 0; i < g->n; i++) {
        const struct diagnosis_partition *p = &g->v[i];
        known |= p->committed >= 0 && p->end >= 0;
        partial |= p->end < 0 || (p->committed < 0 && p->end != p->start);
    }
    char lag[40] = "lag not known";
    if (known) snprintf(lag, sizeof lag, "lag %s%lld", partial ? "at least " : "", (long long)records);
    tool_line("%s: %.*s, %d members, %d partitions, %s", group, TEXT(g->state), g->members_n, g->n, lag);
}

/* Prints the counters that moldau's brokers keep about this group, and returns their number. */
static int counters_print(const char *page, const char *group)
{
    static const struct {
        const char *name, *means;
    } known[] = {
        {"moldau_group_commits_refused_total",
         "commits were refused: the member had been removed, or the group had rebalanced. Its records went "
         "to others and were processed twice"},
        {"moldau_group_members_idle_total",
         "times a member left because its application did not poll for max.poll.interval.ms: fetch fewer "
         "records per poll (max.poll.records) or allow more time"},
        {"moldau_group_members_absent_total",
         "members were removed because they did not rejoin in time (max.poll.interval.ms)"},
        {"moldau_group_members_silent_total", "members were removed because no heartbeat arrived for "
                                              "session.timeout.ms: their processes died or stalled"},
        {"moldau_group_offsets_expired_total", "committed offsets have expired (offsets.retention.minutes): "
                                               "the group restarted according to auto.offset.reset"},
    };
    int n = 0;
    struct strbuf want;
    strbuf_init(&want);
    for (size_t i = 0; i < NELEMS(known); i++) {
        strbuf_reset(&want);
        strbuf_printf(&want, "\n%s{group=\"", known[i].name);
        strbuf_add_label(&want, slice_cstr(group));
        strbuf_add_cstr(&want, "\",} ");
        const char *at = strstr(page, strbuf_cstr(&want));
        n += at != NULL;
        if (at) tool_line("- Since the broker started, %.0f %s.", strtod(at + want.n, NULL), known[i].means);
    }
    strbuf_fini(&want);
    return n;
}

int lag_explain(const struct cli_option *options, const char *group)
{
    struct admin a;
    struct group_pace p;
    struct diagnosis_group facts = {0};
    struct strbuf page;
    strbuf_init(&page);
    int64_t seconds = tool_number(options, "seconds", 5, 1, 3600);
    int rc = admin_open(&a, options, cli_bootstrap(options), NULL);
    if (rc == 0) rc = group_follow(&a, slice_cstr(group), seconds, &p, &facts);
    if (rc == 0 && cli_given(options, "metrics"))
        rc = lag_get_page(cli_value(options, "metrics"), &page, &a.why);
    if (rc == 0) {
        struct diagnosis d;
        diagnosis_run(&facts, &a.c.arena, &d);
        summary_print(group, &facts, p.lag);
        for (int i = 0; i < d.n; i++)
            tool_line("- %s%s%s", d.v[i].problem, *d.v[i].remedy ? " " : "", d.v[i].remedy);
        if (!counters_print(strbuf_cstr(&page), group) && !d.n) printf("- No problems found.\n");
    } else fprintf(stderr, "moldau lag: %s\n", strbuf_cstr(&a.why));
    strbuf_fini(&page);
    admin_close(&a);
    return rc ? 1 : 0;
}
