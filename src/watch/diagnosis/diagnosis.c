/* Each kind of finding is reported at most once, with the number of its partitions and one example. Among
 * findings of one level, causes come before their symptoms. docs/CONSOLE.md lists the rules. */
#include "diagnosis/diagnosis.h"
#include "base/strbuf.h"

#include <stdlib.h>

#define LOOP_DROPOUTS 2   /* one is an ordinary restart */
#define LOOP_DEPARTURES 4 /* owners that commit other partitions are weaker evidence */
#define HOT_RECORDS 100
#define HOT_FACTOR 3
#define COMMIT_S 10 /* a lag of so many seconds' work may only be waiting for the next commit */
#define TREND_FACTOR 1.2
#define SEND_BACK_GROUP "moldau-send-back"
#define HOUR_MS INT64_C(3600000)
#define RETENTION_MS_DEFAULT (HOUR_MS * 24 * 7)

/* Arguments for "%.*s", "%.*s-%d" and "%d %s". */
#define TEXT(s) (int)(s).n, (s).n ? (const char *)(s).p : ""
#define NAME(p) TEXT((p)->topic), (p)->partition
#define PARTITIONS_HAVE(n) (n), (n) == 1 ? "partition has" : "partitions have"

static void finding_add(struct diagnosis *d, enum diagnosis_level level, const char *title,
                        const char *remedy, const char *fmt, ...) PRINTF_LIKE(5, 6);
static void finding_add(struct diagnosis *d, enum diagnosis_level level, const char *title,
                        const char *remedy, const char *fmt, ...)
{
    ASSERT(d->n < DIAGNOSIS_FINDINGS_MAX);
    int at = d->n++;
    for (; at && d->v[at - 1].level < level; at--) d->v[at] = d->v[at - 1];
    d->v[at] = (struct diagnosis_finding){level, title, NULL, remedy};
    if (!d->arena) return;

    struct strbuf text = {0};
    va_list ap;
    va_start(ap, fmt);
    strbuf_vprintf(&text, fmt, ap);
    va_end(ap);
    d->v[at].problem = arena_strndup(d->arena, text.s, text.n);
    strbuf_fini(&text);
}

static const char *duration_text(const struct diagnosis *d, double seconds)
{
    if (!d->arena) return "";
    if (seconds < 120) return arena_printf(d->arena, "%.0f s", seconds);
    if (seconds < 7200) return arena_printf(d->arena, "%.0f minutes", seconds / 60);
    if (seconds < 172800) return arena_printf(d->arena, "%.0f hours", seconds / 3600);
    return arena_printf(d->arena, "%.0f days", seconds / 86400);
}

/* ---- counting ---- */
struct tally {
    int32_t n;
    const struct diagnosis_partition *first;
};
/* Sums are doubles, because a broker's offsets can overflow an integer. */
struct census {
    struct tally unmeasured, uncommitted, unstarted, lost, at_risk, past_end, stalled, waiting, unowned;
    struct tally looping, suspect; /* with a committed offset, and without */
    double lag, left, lost_records, unstarted_records;
    int64_t commit_ms; /* the longest */
    bool stable, moving;
};

static bool tally_if(struct tally *t, const struct diagnosis_partition *p, bool applies)
{
    if (applies && !t->n++) t->first = p;
    return applies;
}

/* Returns, for each member, the age of the backlog that it is working off, or 0. A partition that has waited
 * no longer than that is waiting its turn, which is no stall. The caller frees the array. */
static int64_t *members_backlog_ms(const struct diagnosis_group *g)
{
    int64_t *backlog_ms = xcalloc((size_t)g->members_n + 1, sizeof *backlog_ms);
    for (int32_t i = 0; i < g->n; i++) {
        const struct diagnosis_partition *p = &g->v[i];
        if (!p->owner || !p->done || p->stalled_ms >= g->patience_ms) continue;
        bool backlog = (double)diagnosis_unread(p) * g->seconds > (double)p->done * COMMIT_S;
        int64_t *age_ms = &backlog_ms[p->owner - g->members];
        if (backlog || (double)p->done > (double)p->arrived * TREND_FACTOR)
            *age_ms = max_i64(*age_ms, p->age_ms);
    }
    return backlog_ms;
}

static bool partition_loops(const struct diagnosis_group *g, const struct diagnosis_partition *p)
{
    return p->dropouts >= LOOP_DROPOUTS ||
           (p->passed_over && p->departures >= LOOP_DEPARTURES && p->waited_ms >= g->patience_ms);
}

/* A new owner gets its own time, unless those before it have passed the partition over. */
static int64_t partition_stalled_ms(const struct diagnosis_partition *p)
{
    return p->passed_over ? p->waited_ms : p->stalled_ms;
}

static struct census census_of(const struct diagnosis_group *g)
{
    struct census c = {.stable = slice_eq_cstr(g->state, "Stable")};
    int64_t *backlog_ms = members_backlog_ms(g);
    for (int32_t i = 0; i < g->n; i++) {
        const struct diagnosis_partition *p = &g->v[i];
        if (tally_if(&c.unmeasured, p, p->end < 0)) continue;
        bool waits = diagnosis_unread(p) > 0;
        tally_if(p->committed < 0 ? &c.suspect : &c.looping, p, waits && !g->share && partition_loops(g, p));
        if (tally_if(&c.unstarted, p, waits && p->committed < 0))
            c.unstarted_records += (double)diagnosis_unread(p);
        if (tally_if(&c.uncommitted, p, p->committed < 0)) continue;

        c.lag += (double)diagnosis_unread(p);
        if (tally_if(&c.lost, p, p->start > p->committed))
            c.lost_records += (double)(p->start - p->committed);
        tally_if(&c.at_risk, p, p->at_risk);
        tally_if(&c.past_end, p, !g->share && p->committed > p->end);
        tally_if(&c.unowned, p, waits && !p->owner);

        int64_t patience_ms = max_i64(g->patience_ms, 2 * p->commit_ms);
        bool overdue = waits && p->waited_ms >= patience_ms;
        c.left += (double)(overdue ? diagnosis_unread(p) : p->left);
        c.commit_ms = max_i64(c.commit_ms, p->commit_ms);
        c.moving |= (p->done && p->stalled_ms < patience_ms) || (waits && p->commit_ms && !overdue);
        if (!overdue) continue;
        int64_t stalled_ms = partition_stalled_ms(p);
        if (!tally_if(&c.stalled, p,
                      p->owner && stalled_ms >= g->patience_ms &&
                          stalled_ms > backlog_ms[p->owner - g->members]))
            tally_if(&c.waiting, p, p->owner || p->departures > 1 || g->standalone);
    }
    free(backlog_ms);
    return c;
}

/* ---- the rules ---- */
static void loops_check(struct diagnosis *d, const struct census *c)
{
    const char *remedy =
        "Usually the records of one poll take longer than max.poll.interval.ms, so the member is "
        "removed and its commit is refused: lower max.poll.records, or raise max.poll.interval.ms. "
        "If the consumers crash instead, look for the error in their output.";
    const struct diagnosis_partition *p = c->looping.first;
    if (p)
        finding_add(d, DIAGNOSIS_ERROR, "Redelivery loop", remedy,
                    "The same records are delivered again and again. %d %s lost one owner after another "
                    "without a commit; in %.*s-%d, this happened at least %d times in a row.",
                    PARTITIONS_HAVE(c->looping.n), NAME(p), p->departures);
    else if ((p = c->suspect.first) != NULL)
        finding_add(
            d, DIAGNOSIS_WARNING, "Possible redelivery loop", remedy,
            "%d %s lost one owner after another before any commit; in %.*s-%d, this happened at least "
            "%d times in a row. That is harmless if auto.offset.reset=latest left them nothing to read. "
            "Otherwise, the same records may be delivered again and again.",
            PARTITIONS_HAVE(c->suspect.n), NAME(p), p->departures);
}

static void stalls_check(struct diagnosis *d, const struct diagnosis_group *g, const struct census *c)
{
    const struct diagnosis_partition *p = c->stalled.first;
    if (!p || c->looping.n) return;
    enum diagnosis_level level = c->moving ? DIAGNOSIS_WARNING : DIAGNOSIS_ERROR;
    const char *title = c->moving ? "Partly stalled" : "Stalled",
               *time = duration_text(d, (double)partition_stalled_ms(p) / 1000);
    if (g->share)
        finding_add(
            d, level, title,
            "Either a poll takes longer than that, or members release their records, or locks expire "
            "first: lower max.poll.records with share.acquire.mode=record_limit, or raise the group's "
            "share.record.lock.duration.ms.",
            "%d %s lag and members, but no record was finished in %s.", PARTITIONS_HAVE(c->stalled.n), time);
    else
        finding_add(
            d, level, title,
            "Either one record or one poll takes longer than that, or commits are refused because the "
            "member was removed from the group (max.poll.interval.ms): fetch fewer records per poll "
            "(max.poll.records), commit after each, or allow more time. It is harmless if the consumer "
            "merely commits less often (auto.commit.interval.ms).",
            "%d %s lag, a member, and no commit in %s; %.*s-%d is at offset %lld with %.*s%.*s.",
            PARTITIONS_HAVE(c->stalled.n), time, NAME(p), (long long)p->committed, TEXT(p->owner->client_id),
            TEXT(p->owner->host));
}

static void waits_check(struct diagnosis *d, const struct census *c)
{
    const struct diagnosis_partition *p = c->waiting.first;
    if (!p) return;
    finding_add(d, DIAGNOSIS_NOTE, "Waiting partitions",
                "Its owner may be new, or busy with another partition. If this lasts, check whether the "
                "record at that offset blocks it, or a poll takes longer than max.poll.interval.ms.",
                "%d %s lag and no commit in %s; %.*s-%d is at offset %lld.", PARTITIONS_HAVE(c->waiting.n),
                duration_text(d, (double)p->waited_ms / 1000), NAME(p), (long long)p->committed);
}

static void logs_check(struct diagnosis *d, const struct census *c)
{
    const char *keep = "Raise retention.ms or retention.bytes of the topic, or consume faster.";
    const struct diagnosis_partition *p = c->lost.first;
    if (p)
        finding_add(
            d, DIAGNOSIS_ERROR, "Records lost", keep,
            "Retention has deleted records that the group never read, %.0f in all. In %.*s-%d, its "
            "offset is %lld and the log begins at %lld, so auto.offset.reset decides where reading resumes.",
            c->lost_records, NAME(p), (long long)p->committed, (long long)p->start);

    p = c->at_risk.first;
    if (p)
        finding_add(d, DIAGNOSIS_ERROR, "Records at risk", keep,
                    "%d %s records that retention is about to delete before they are read, as in %.*s-%d.",
                    PARTITIONS_HAVE(c->at_risk.n), NAME(p));

    p = c->past_end.first;
    if (p)
        finding_add(d, DIAGNOSIS_ERROR, "Offset past the end",
                    "Reset the offsets (consumer-groups --reset-offsets).",
                    "%.*s-%d: the committed offset %lld is past the log end %lld: the topic was recreated or "
                    "truncated.",
                    NAME(p), (long long)p->committed, (long long)p->end);
}

static void expiry_check(struct diagnosis *d, const struct diagnosis_group *g, const struct census *c)
{
    int64_t retention_ms = g->retention_ms ? g->retention_ms : RETENTION_MS_DEFAULT,
            left_ms = retention_ms - g->unused_ms;
    if (g->members_n || g->share || c->uncommitted.n == g->n || left_ms > retention_ms / 4) return;
    finding_add(
        d, DIAGNOSIS_WARNING, "Offsets expiring",
        "Run a consumer that commits, set the offsets again, or raise offsets.retention.minutes. Once "
        "they are gone, auto.offset.reset makes a new member skip the waiting records or repeat old ones.",
        "The group's offsets may expire %s%s. %s them for %s after their last use.",
        left_ms > 0 ? "in " : "at any moment", left_ms > 0 ? duration_text(d, (double)left_ms / 1000) : "",
        g->retention_ms ? "The brokers keep" : "By default, brokers keep",
        duration_text(d, (double)retention_ms / 1000));
}

static void idle_check(struct diagnosis *d, const struct diagnosis_group *g)
{
    int32_t idle = g->members_n - g->busy;
    if (idle <= 0) return;
    if (g->share || !g->n)
        finding_add(d, DIAGNOSIS_WARNING, "Idle consumers",
                    "If this persists, check that their topics exist, and run moldau doctor.",
                    "%d of its %d members have no partition.", idle, g->members_n);
    else
        finding_add(
            d, DIAGNOSIS_WARNING, "Idle consumers",
            g->members_n > g->n
                ? "Run no more consumers than there are partitions, or add partitions. If the order of "
                  "records does not matter, a share group lets all of them work."
                : "Check the members' subscriptions, and choose an assignor that balances across "
                  "topics, which the range assignor does not.",
            "%d of its %d members have no partition: the group reads %d %s, and a partition has only one "
            "reader.",
            idle, g->members_n, g->n, g->n == 1 ? "partition" : "partitions");
}

static void members_check(struct diagnosis *d, const struct diagnosis_group *g, const struct census *c)
{
    if (g->standalone)
        finding_add(d, DIAGNOSIS_NOTE, "Commits without members", "",
                    "The group has no members, but its offsets have advanced. That is normal for consumers "
                    "that choose their partitions with assign().");
    else if (!g->members_n)
        finding_add(d, c->lag > 0 ? DIAGNOSIS_WARNING : DIAGNOSIS_NOTE, "No consumers",
                    g->share
                        ? "New members will resume its work."
                        : "Start a consumer before the offsets expire (offsets.retention.minutes, 7 days "
                          "by default); after that, auto.offset.reset decides where a new member starts.",
                    "The %sgroup has no members%s.", g->share ? "share " : "",
                    c->lag > 0 ? ", and records are waiting" : "");
    else if (slice_eq_cstr(g->state, "NotReady"))
        finding_add(d, DIAGNOSIS_WARNING, "Not ready", "Check that the topics of its topology exist.",
                    "The streams group cannot assign its tasks yet.");
    else if (!c->stable)
        finding_add(
            d, DIAGNOSIS_WARNING, "Rebalancing",
            "If this persists, a member is still processing: each has max.poll.interval.ms (5 minutes "
            "by default) to finish one poll.",
            "The group is rebalancing (%.*s).", TEXT(g->state));
    else idle_check(d, g);

    if (c->stable && c->unowned.first)
        finding_add(d, DIAGNOSIS_WARNING, "Unassigned partitions",
                    "Check the members' subscriptions. If the group no longer reads the topic, delete its "
                    "offsets there (--delete-offsets).",
                    "%d %s lag but no member, as in %.*s-%d.", PARTITIONS_HAVE(c->unowned.n),
                    NAME(c->unowned.first));
}

static void commits_check(struct diagnosis *d, const struct diagnosis_group *g, const struct census *c)
{
    bool never = c->uncommitted.n == g->n;
    enum diagnosis_level level = c->unstarted.n ? DIAGNOSIS_WARNING
                                 : never        ? DIAGNOSIS_NOTE
                                                : DIAGNOSIS_DETAIL;
    if (!c->uncommitted.n) return;
    if (g->share)
        finding_add(d, level, "No start offset",
                    "The group's share.auto.offset.reset decides where reading starts.",
                    "%d %s no start offset yet.", PARTITIONS_HAVE(c->uncommitted.n));
    else if (never && g->members_n)
        finding_add(d, level, "No commit yet",
                    c->unstarted.n
                        ? "Check whether the first records are failing or still in progress, whether the "
                          "application commits (enable.auto.commit), and whether auto.offset.reset=latest "
                          "made it skip them."
                        : "Its topics are empty. A new member will start according to auto.offset.reset.",
                    "The group has members but has never committed an offset, so its lag is unknown.");
    else
        finding_add(
            d, level, "Missing commits",
            "There, auto.offset.reset decides where reading starts. Set the offsets to choose for yourself.",
            "%d %s no committed offset.", PARTITIONS_HAVE(c->uncommitted.n));
}

static double partition_records(const struct diagnosis_partition *p)
{
    return p->start >= 0 && p->end > p->start ? (double)(p->end - p->start) : 0;
}

/* Takes the partitions of one topic, and returns whether one is hot. Most of the lag is not enough for that:
 * the last partition that a group works off has all of it. */
static bool skew_check(struct diagnosis *d, const struct diagnosis_partition *v, int32_t n, double seconds)
{
    const struct diagnosis_partition *worst = v;
    double lag = 0, worst_lag = 0, arrived = 0, records = 0;
    for (const struct diagnosis_partition *p = v; p < v + n; p++) {
        double own = p->committed >= 0 ? (double)diagnosis_unread(p) : 0;
        if (p->end < 0) return false;
        if (own > worst_lag) {
            worst = p;
            worst_lag = own;
        }
        lag += own;
        arrived += (double)p->arrived;
        records += partition_records(p);
    }
    if (n < 2 || worst_lag < HOT_RECORDS || worst_lag <= lag / 2 || records <= 0) return false;
    if (worst_lag * seconds < (double)worst->done * COMMIT_S) return false;

    bool recent = arrived >= HOT_RECORDS;
    double part = recent ? (double)worst->arrived / arrived : partition_records(worst) / records;
    if (part < HOT_FACTOR * (1 - part) / (n - 1)) return false;
    finding_add(
        d, DIAGNOSIS_WARNING, "Hot partition",
        "More consumers will not help, because a partition has only one reader. Give the records keys "
        "with many different values: those with the same key, or a burst without keys, go to one partition.",
        "%.*s-%d is one of %d partitions, but has %.0f%% of the topic's lag and %.0f%% of its %srecords.",
        NAME(worst), n, 100 * worst_lag / lag, 100 * part, recent ? "new " : "");
    return true;
}

static void topics_check(struct diagnosis *d, const struct diagnosis_group *g)
{
    if (g->share || !g->members_n) return;
    for (int32_t from = 0, to = 0; from < g->n; from = to) {
        while (to < g->n && slice_eq(g->v[to].topic, g->v[from].topic)) to++;
        if (skew_check(d, g->v + from, to - from, g->seconds)) return;
    }
}

static void trend_check(struct diagnosis *d, const struct diagnosis_group *g, const struct census *c)
{
    if (c->lag <= 0) return;
    if (!c->moving || g->trend.seconds <= 0) {
        if (!d->n || d->v[0].level == DIAGNOSIS_DETAIL)
            finding_add(
                d, DIAGNOSIS_NOTE, "Awaiting a commit",
                g->share ? ""
                         : "If this lasts, check that each poll is processed within max.poll.interval.ms.",
                "Records are waiting, and it is too early to tell whether the group is making progress.");
        return;
    }

    double in = g->trend.arrived / g->trend.seconds, out = g->trend.done / g->trend.seconds;
    bool backlog = c->left > out * COMMIT_S, lasting = g->trend.seconds * 1000 >= (double)g->patience_ms;
    if (c->left <= 0) {
        if (c->commit_ms > COMMIT_S * 1000)
            finding_add(d, DIAGNOSIS_DETAIL, "Keeping up", "",
                        "The group keeps up. Its lag only waits for a commit, which comes about every %s.",
                        duration_text(d, (double)c->commit_ms / 1000));
    } else if (in > out)
        finding_add(d,
                    backlog && lasting && in > out * TREND_FACTOR ? DIAGNOSIS_WARNING
                    : backlog                                     ? DIAGNOSIS_NOTE
                                                                  : DIAGNOSIS_DETAIL,
                    "Falling behind", "Run moldau advise TOPIC to estimate how many consumers you need.",
                    "In the %s up to the last commit, %.1f records arrived per second and %.1f were "
                    "processed, so the lag has grown.",
                    duration_text(d, g->trend.seconds), in, out);
    else if (out > in && (g->members_n || g->standalone) && !c->stalled.n)
        finding_add(d, backlog ? DIAGNOSIS_NOTE : DIAGNOSIS_DETAIL, "Catching up", "",
                    "The group is catching up: at this rate the lag will be gone in %s%s.",
                    duration_text(d, (c->lag + c->unstarted_records) / (out - in)),
                    c->unstarted.n ? ", if it also reads the partitions without a commit from their start"
                                   : "");
}

bool diagnosis_is_send_back(struct slice group)
{
    size_t n = strlen(SEND_BACK_GROUP);
    return group.n >= n && memcmp(group.p, SEND_BACK_GROUP, n) == 0 && (group.n == n || group.p[n] == '.');
}

void diagnosis_run(const struct diagnosis_group *g, struct arena *arena, struct diagnosis *out)
{
    const char *restore =
        "Check that the brokers are running, and that this login may describe the group and its topics.";
    *out = (struct diagnosis){.arena = arena};
    if (g->unknown) {
        finding_add(out, DIAGNOSIS_WARNING, "Unknown", restore, "The group cannot be checked: %s.",
                    g->unknown);
        return;
    }

    if (!g->members_n && diagnosis_is_send_back(g->name)) {
        finding_add(out, DIAGNOSIS_NOTE, "Send back's place",
                    "If its offsets expire or are deleted, the next run sends all letters again.",
                    "This group needs no consumers: it only stores how far dead letters were sent back. Its "
                    "lag counts the newer letters.");
        return;
    }

    const struct census c = census_of(g);
    if (g->partial)
        finding_add(out, DIAGNOSIS_WARNING, "Partly unknown", restore, "The lag may be higher: %s.",
                    g->partial);
    else if (c.unmeasured.first)
        finding_add(out, DIAGNOSIS_WARNING, "Partly unknown", restore,
                    "The lag may be higher: %d %s no known log end, as in %.*s-%d.",
                    PARTITIONS_HAVE(c.unmeasured.n), NAME(c.unmeasured.first));
    loops_check(out, &c);
    stalls_check(out, g, &c);
    logs_check(out, &c);
    if (c.looping.n) return; /* members that come and go, and missing commits, are its symptoms */

    expiry_check(out, g, &c);
    members_check(out, g, &c);
    topics_check(out, g);
    commits_check(out, g, &c);
    trend_check(out, g, &c);
    waits_check(out, &c);
}
