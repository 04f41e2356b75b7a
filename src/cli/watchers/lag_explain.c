/* moldau lag explain GROUP: why a group is behind or stuck, and what to change. */
#include "watchers/lag_int.h"
#include "admin/group_pace.h"

#include <stdio.h>
#include <stdlib.h>

#define TEXT(s) (int)(s).n, (const char *)(s).p

struct findings {
    int n;
};
static void found(struct findings *f, const char *fmt, ...) PRINTF_LIKE(2, 3);
static void found(struct findings *f, const char *fmt, ...)
{
    va_list ap;
    f->n++;
    printf("- ");
    va_start(ap, fmt);
    tool_vline(fmt, ap);
    va_end(ap);
}

static void of_members(struct findings *f, const struct group_pace *p)
{
    const struct group_state *g = &p->group;
    if (!g->members_n)
        found(f, "The group has no members. Its offsets are kept for offsets.retention.minutes (7 days by "
                 "default) after the last member left; after that, auto.offset.reset decides where a new "
                 "member starts.");
    else if (!slice_eq_cstr(g->state, "Stable"))
        found(f,
              "The group is rebalancing (%.*s). If this persists, a member is still processing: each has "
              "max.poll.interval.ms (5 minutes by default) to finish one poll.",
              TEXT(g->state));
    if (g->members_n > p->busy && slice_eq_cstr(g->state, "Stable"))
        found(f,
              "%d of its %d members have no partition: there are %d partitions, and one member reads each.",
              g->members_n - p->busy, g->members_n, p->n);
}
static void of_partitions(struct findings *f, const struct group_pace *p)
{
    int32_t none = 0, stuck = 0, nobodys = 0;
    const struct pace_partition *example = NULL;
    for (int32_t i = 0; i < p->n; i++) {
        const struct pace_partition *x = &p->v[i];
        int64_t lag = x->committed >= 0 && x->end >= 0 ? x->end - x->committed : 0;
        none += x->committed < 0;
        if (x->committed >= 0 && x->start > x->committed)
            found(f,
                  "%.*s-%d: retention has deleted %lld records that the group never read (its offset is "
                  "%lld, the log begins at %lld). Raise retention.ms or retention.bytes of the topic, or "
                  "consume faster; the next poll starts according to auto.offset.reset.",
                  TEXT(x->tp.topic), x->tp.part, (long long)(x->start - x->committed),
                  (long long)x->committed, (long long)x->start);
        if (x->committed >= 0 && x->end >= 0 && x->committed > x->end)
            found(f,
                  "%.*s-%d: the committed offset %lld is past the log end %lld: the topic was recreated. "
                  "Reset the offsets (consumer-groups --reset-offsets).",
                  TEXT(x->tp.topic), x->tp.part, (long long)x->committed, (long long)x->end);
        if (lag <= 0 || x->done) continue;
        if (!x->member) nobodys++;
        else if (!stuck++) example = x;
    }
    if (none && none == p->n && p->group.members_n)
        found(f, "The group has members but has never committed an offset: the first records are failing or "
                 "still in progress, or the application does not commit (enable.auto.commit=false). A new "
                 "member will start according to auto.offset.reset.");
    else if (none)
        found(f, "%d partitions have no committed offset: auto.offset.reset decides where reading starts.",
              none);
    if (nobodys && p->group.members_n)
        found(f, "%d partitions with lag are not assigned to any member.", nobodys);
    if (stuck)
        found(f,
              "%d partitions have lag, a member, and no commit in %.0f s; %.*s-%d is at offset %lld with "
              "%.*s%.*s. Either one record or one poll takes longer than that, or commits are refused "
              "because the member was removed from the group (max.poll.interval.ms): fetch fewer records per "
              "poll (max.poll.records), commit after each, or allow more time.",
              stuck, p->seconds, TEXT(example->tp.topic), example->tp.part, (long long)example->committed,
              TEXT(example->member->client_id), TEXT(example->member->host));
}
static void of_share_group(struct findings *f, const struct group_pace *p)
{
    int32_t none = 0, stuck = 0;
    for (int32_t i = 0; i < p->n; i++) {
        const struct pace_partition *x = &p->v[i];
        none += x->committed < 0;
        stuck += x->member && x->committed >= 0 && x->end > x->committed && !x->done;
        if (x->committed >= 0 && x->start > x->committed)
            found(f,
                  "%.*s-%d: retention has deleted records that the group had not finished. Raise "
                  "retention.ms or retention.bytes of the topic, or add members.",
                  TEXT(x->tp.topic), x->tp.part);
    }
    if (!p->group.members_n) found(f, "The share group has no members. New members will resume its work.");
    if (p->group.members_n > p->busy)
        found(f, "%d of its %d members have no partition. If this persists, run moldau doctor.",
              p->group.members_n - p->busy, p->group.members_n);
    if (none)
        found(f,
              "%d partitions have no start offset yet: the group's share.auto.offset.reset decides where "
              "reading starts.",
              none);
    if (stuck)
        found(f,
              "%d partitions have lag and members, but no record was finished in %.0f s. Either a poll takes "
              "longer than that, or members release their records, or locks expire first: lower "
              "max.poll.records with share.acquire.mode=record_limit, or raise the group's "
              "share.record.lock.duration.ms.",
              stuck, p->seconds);
}
static void of_pace(struct findings *f, const struct group_pace *p)
{
    double in = (double)p->arrived / p->seconds, out = (double)p->done / p->seconds;
    if (p->lag && p->done && in > out)
        found(f,
              "%.1f records arrive per second and %.1f are processed, so the lag grows. moldau advise TOPIC "
              "estimates how many consumers you need.",
              in, out);
    else if (p->lag && p->done && out > in)
        found(f, "The group is catching up: at this rate the lag will be gone in %.0f s.",
              (double)p->lag / (out - in));
}

/* Counters of moldau's brokers about this group, each with what it means. */
static void of_metrics(struct findings *f, const char *page, const char *group)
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
    struct strbuf want;
    strbuf_init(&want);
    for (size_t i = 0; i < NELEMS(known); i++) {
        strbuf_reset(&want);
        strbuf_printf(&want, "\n%s{group=\"", known[i].name);
        strbuf_add_label(&want, slice_cstr(group));
        strbuf_add_cstr(&want, "\",} ");
        const char *at = strstr(page, strbuf_cstr(&want));
        if (at) found(f, "Since the broker started, %.0f %s.", strtod(at + want.n, NULL), known[i].means);
    }
    strbuf_fini(&want);
}

int lag_explain(const struct cli_option *options, const char *group)
{
    struct admin a;
    struct group_pace p;
    struct findings f = {0};
    struct strbuf page;
    strbuf_init(&page);
    int64_t ms = tool_number(options, "seconds", 5, 1, 3600) * 1000;
    int rc = admin_open(&a, options, cli_bootstrap(options), NULL);
    if (rc == 0) rc = group_pace(&a, slice_cstr(group), (struct slice){0}, ms, &p);
    if (rc == 0 && cli_given(options, "metrics"))
        rc = lag_get_page(cli_value(options, "metrics"), &page, &a.why);
    if (rc == 0) {
        bool known = false;
        for (int32_t i = 0; i < p.n; i++) known |= p.v[i].committed >= 0;
        char lag[40] = "lag not known";
        if (known) snprintf(lag, sizeof lag, "lag %lld", (long long)p.lag);
        tool_line("%s: %.*s, %d members, %d partitions, %s", group, TEXT(p.group.state), p.group.members_n,
                  p.n, lag);
        if (p.share) of_share_group(&f, &p);
        else {
            of_members(&f, &p);
            of_partitions(&f, &p);
        }
        of_pace(&f, &p);
        if (page.n) of_metrics(&f, strbuf_cstr(&page), group);
        if (!f.n) printf("- No problems found.\n");
    } else fprintf(stderr, "moldau lag: %s\n", strbuf_cstr(&a.why));
    strbuf_fini(&page);
    admin_close(&a);
    return rc ? 1 : 0;
}
