#include "experiment/outcome.h"

#include <stdio.h>

void outcome_point(struct outcome *o, const struct outcome_point *p)
{
    if (o->points_n && p->at_ms - o->points[o->points_n - 1].at_ms < o->point_ms) return;
    if (o->points_n == OUTCOME_POINTS_MAX) {
        for (int i = 0; i < OUTCOME_POINTS_MAX / 2; i++) o->points[i] = o->points[2 * i];
        o->points_n /= 2;
        o->point_ms *= 2;
    }
    o->points[o->points_n++] = *p;
}

void outcome_fill(struct outcome *o, const struct ledger *l)
{
    for (int i = 0; i < o->phases_n; i++)
        ledger_sum(l, o->phases[i].from_ms, i + 1 < o->phases_n ? o->phases[i + 1].from_ms : INT64_MAX,
                   &o->phases[i].sum);
    o->consumers_n = l->consumers_n;
    o->looks = l->looks;
    o->strangers = l->strangers;
    memcpy(o->consumers, l->consumers, sizeof o->consumers);
    for (int i = 0; i < l->events_n; i++) {
        const struct ledger_event *e = &l->events[i];
        struct outcome_cause *c = &o->causes[e->cause];
        if (!c->times++) c->first_ms = e->at_ms;
        c->n = max_i64(c->n, e->n);
        c->ms = max_i64(c->ms, e->ms);
        c->sum += e->n;
    }
}

/* ---- why ---- */
static void span(char out[32], int64_t ms)
{
    int64_t s = ms / 1000;
    if (ms < 0) snprintf(out, 32, "-");
    else if (s < 120) snprintf(out, 32, "%lld s", (long long)s);
    else if (s < 7200) snprintf(out, 32, "%lld min", (long long)(s / 60));
    else if (s < 172800) snprintf(out, 32, "%.1f h", (double)s / 3600);
    else snprintf(out, 32, "%.1f days", (double)s / 86400);
}

static int share_why(const struct outcome *o, char (*out)[320], int out_n)
{
    const struct outcome_cause *join = &o->causes[LEDGER_SHARE_REFUSED],
                               *accept = &o->causes[LEDGER_COMMIT_REFUSED];
    int n = 0;
    int64_t crowded = 0;
    for (int i = 0; i < o->phases_n; i++) crowded += o->phases[i].sum.crowded;
    if (join->times && n < out_n)
        snprintf(out[n++], 320, "%lld consumers could not join the share group (%s).", (long long)join->times,
                 kafka_error_name((int)join->n));
    if (accept->times && n < out_n)
        snprintf(out[n++], 320, "%lld acknowledgements failed (%s).", (long long)accept->times,
                 kafka_error_name((int)accept->n));
    if (crowded && n < out_n)
        snprintf(
            out[n++], 320,
            "Members of a share group work in the same partition by design, so records finish out of order.");
    return n;
}

int outcome_why(const struct outcome *o, char (*out)[320], int out_n)
{
    const struct outcome_cause *c = o->causes;
    char at[32], work[32];
    int n = 0;
    if (o->style == WORKER_SHARE) return share_why(o, out, out_n);
    if (c[LEDGER_POLL_LATE].times && n < out_n) {
        span(at, c[LEDGER_POLL_LATE].first_ms);
        snprintf(
            out[n++], 320,
            "%lld times, first after %s, a poll returned more work than max.poll.interval.ms (5 min) allows, "
            "up to %lld records at once: the consumer was removed while it worked, its commit was refused, "
            "and the same records were redelivered. To avoid this, poll fewer records or commit after each.",
            (long long)c[LEDGER_POLL_LATE].times, at, (long long)c[LEDGER_POLL_LATE].n);
    }
    if (c[LEDGER_COMMIT_REFUSED].times && !c[LEDGER_POLL_LATE].times && n < out_n)
        snprintf(out[n++], 320, "%lld commits were refused (%s): the group had rebalanced meanwhile.",
                 (long long)c[LEDGER_COMMIT_REFUSED].times,
                 kafka_error_name((int)c[LEDGER_COMMIT_REFUSED].n));
    if (c[LEDGER_RESET_LATEST].times && n < out_n) {
        span(at, c[LEDGER_RESET_LATEST].first_ms);
        snprintf(out[n++], 320,
                 "After %s the group had no committed offset, and auto.offset.reset=latest began at the end: "
                 "%lld waiting records were skipped and never processed.",
                 at, (long long)c[LEDGER_RESET_LATEST].sum);
    }
    if (c[LEDGER_RESET_EARLIEST].times && n < out_n) {
        span(at, c[LEDGER_RESET_EARLIEST].first_ms);
        snprintf(out[n++], 320,
                 "After %s partitions had no committed offset, and auto.offset.reset=earliest began at the "
                 "start: up to %lld finished records per partition were redelivered.",
                 at, (long long)c[LEDGER_RESET_EARLIEST].n);
    }
    if (c[LEDGER_NO_OFFSET].times && n < out_n) {
        span(at, c[LEDGER_NO_OFFSET].first_ms);
        snprintf(out[n++], 320,
                 "%lld consumers exited immediately, the first after %s: there was no committed offset, and "
                 "auto.offset.reset=none treats that as an error.",
                 (long long)c[LEDGER_NO_OFFSET].times, at);
    }
    if (c[LEDGER_RETENTION].times && n < out_n) {
        span(work, c[LEDGER_RETENTION].first_ms);
        snprintf(out[n++], 320, "%lld records were deleted by retention before they were processed.",
                 (long long)c[LEDGER_RETENTION].sum);
    }
    int64_t times = 0, still_ms = 0;
    for (int i = 0; i < o->consumers_n; i++) {
        times += o->consumers[i].rebalances;
        still_ms += o->consumers[i].rebalance_ms;
    }
    if (times && still_ms / times >= 1000 && n < out_n) {
        span(at, still_ms / times);
        snprintf(out[n++], 320,
                 "In each rebalance a consumer paused for %s on average: eager rebalances wait until every "
                 "member has finished its last poll.",
                 at);
    }
    int64_t crowded = 0, idle = 0, idle_ms = 0;
    for (int i = 0; i < o->phases_n; i++) {
        crowded += o->phases[i].sum.crowded;
        idle += o->phases[i].idle;
        idle_ms += o->phases[i].idle_ms;
    }
    if (crowded && n < out_n) {
        char seen[100] = "";
        if (o->looks)
            snprintf(seen, sizeof seen,
                     " In %lld of %lld samples of --describe, the partition belonged to another consumer.",
                     (long long)o->strangers, (long long)o->looks);
        snprintf(out[n++], 320,
                 "%lld records were started while another consumer worked in the same partition: it had not "
                 "noticed its removal from the group.%s",
                 (long long)crowded, seen);
    }
    if (idle && n < out_n) {
        span(at, idle_ms);
        snprintf(out[n++], 320,
                 "%lld times a consumer was idle for over a minute while records of a partition waited, %s "
                 "in total.",
                 (long long)idle, at);
    }
    return n;
}

/* ---- as text ---- */
static void row(struct strbuf *out, const struct scenario *s, const struct outcome *o, int i)
{
    const struct outcome_phase *p = &o->phases[i];
    const struct ledger_sum *m = &p->sum;
    char took[32], share[16] = "-";
    span(took, m->end_ms < 0 ? -1 : m->end_ms - m->begin_ms);
    if (p->most > 1 && m->runs) snprintf(share, sizeof share, "%.0f%%", m->uneven * 100);
    strbuf_printf(out, "  %-9s %-9s %-8.8s %5d %7lld %7lld %9lld %7lld %8lld %10lld %6d  %-9s %9d %7s\n",
                  scenario_reset_name(o->reset), scenario_style_name(o->style), s->phases[i].name,
                  o->scale_to, (long long)m->produced, (long long)m->once, (long long)m->repeated,
                  (long long)m->never, (long long)m->runs, (long long)m->crowded, p->idle, took, p->most,
                  share);
}
void outcome_text(struct strbuf *out, const struct scenario *s, const struct outcome *o, int n)
{
    char why[OUTCOME_WHYS_N][320];
    strbuf_printf(out, "%s\n", s->title);
    if (*s->question) strbuf_printf(out, "%s\n", s->question);
    strbuf_printf(out, "  %-9s %-9s %-8s %5s %7s %7s %9s %7s %8s %10s %6s  %-9s %9s %7s\n", "reset",
                  "consumers", "phase", "up to", "sent", "once", "repeated", "never", "work", "two hands",
                  "idle", "last done", "at once", "uneven");
    for (int k = 0; k < n; k++) {
        if (o[k].failed) strbuf_printf(out, "  the simulation failed: %s\n", o[k].failure);
        for (int i = 0; i < o[k].phases_n; i++)
            if (o[k].phases[i].sum.produced) row(out, s, &o[k], i);
        int whys = outcome_why(&o[k], why, NELEMS(why));
        for (int i = 0; i < whys; i++) strbuf_printf(out, "    %s\n", why[i]);
    }
    strbuf_add_char(out, '\n');
}

/* ---- as JSON ---- */
static void json_phase(struct strbuf *out, const char *name, const struct outcome_phase *p)
{
    const struct ledger_sum *m = &p->sum;
    strbuf_add_cstr(out, "{\"name\":");
    strbuf_add_json(out, slice_cstr(name));
    strbuf_printf(
        out,
        ",\"from_ms\":%lld,\"to_ms\":%lld,\"sent\":%lld,\"once\":%lld,\"repeated\":%lld,\"never\":%lld,"
        "\"work\":%lld,\"two_hands\":%lld,\"idle\":%d,\"idle_ms\":%lld,\"begin_ms\":%lld,\"end_ms\":%lld,"
        "\"consumers\":%d,\"uneven\":%.3f}",
        (long long)p->from_ms, (long long)p->to_ms, (long long)m->produced, (long long)m->once,
        (long long)m->repeated, (long long)m->never, (long long)m->runs, (long long)m->crowded, p->idle,
        (long long)p->idle_ms, (long long)m->begin_ms, (long long)m->end_ms, p->most, m->uneven);
}
void outcome_json(struct strbuf *out, const struct scenario *s, const struct outcome *o)
{
    char why[OUTCOME_WHYS_N][320];
    int whys = outcome_why(o, why, NELEMS(why));
    strbuf_add_cstr(out, "{\"title\":");
    strbuf_add_json(out, slice_cstr(s->title));
    strbuf_add_cstr(out, ",\"question\":");
    strbuf_add_json(out, slice_cstr(s->question));
    strbuf_add_cstr(out, ",\"topic\":");
    strbuf_add_json(out, slice_cstr(s->topic));
    strbuf_printf(out,
                  ",\"partitions\":%d,\"reset\":\"%s\",\"consumers\":\"%s\",\"scale_to\":%d,\"seed\":%llu",
                  s->partitions, scenario_reset_name(o->reset), scenario_style_name(o->style), o->scale_to,
                  (unsigned long long)o->seed);
    if (o->looks)
        strbuf_printf(out, ",\"looks\":%lld,\"strangers\":%lld", (long long)o->looks,
                      (long long)o->strangers);
    if (o->failed) {
        strbuf_add_cstr(out, ",\"failure\":");
        strbuf_add_json(out, slice_cstr(o->failure));
    }
    strbuf_add_cstr(out, ",\"phases\":[");
    for (int i = 0; i < o->phases_n; i++) {
        if (i) strbuf_add_char(out, ',');
        json_phase(out, s->phases[i].name, &o->phases[i]);
    }
    strbuf_add_cstr(out, "],\"why\":[");
    for (int i = 0; i < whys; i++) {
        if (i) strbuf_add_char(out, ',');
        strbuf_add_json(out, slice_cstr(why[i]));
    }
    strbuf_add_cstr(out, "],\"each\":[");
    for (int i = 0; i < o->consumers_n; i++)
        strbuf_printf(out,
                      "%s{\"from_ms\":%lld,\"to_ms\":%lld,\"records\":%d,\"busy_ms\":%lld,\"rebalances\":%d,"
                      "\"rebalance_ms\":%lld}",
                      i ? "," : "", (long long)o->consumers[i].started_ms,
                      (long long)o->consumers[i].ended_ms, o->consumers[i].done,
                      (long long)o->consumers[i].busy_ms, o->consumers[i].rebalances,
                      (long long)o->consumers[i].rebalance_ms);
    /* time, lag, records done, consumers */
    strbuf_add_cstr(out, "],\"points\":[");
    for (int i = 0; i < o->points_n; i++)
        strbuf_printf(out, "%s[%lld,%lld,%lld,%d]", i ? "," : "", (long long)o->points[i].at_ms,
                      (long long)o->points[i].lag, (long long)o->points[i].done, o->points[i].consumers);
    strbuf_add_cstr(out, "]}");
}
