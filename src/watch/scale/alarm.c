#include "scale/alarm.h"

#include <stdlib.h>

#define REASON_VALUES 5 /* the newest ones say enough */
#define MINUTE_MS 60000
#define HOUR_MS 3600000
#define DAY_MS (24 * HOUR_MS)
#define STEPS_MAX 10000 /* of all periods; there are not so many in what CloudWatch allows */

const char *const alarm_statistic_names[] = {"Average", "Minimum", "Maximum", "Sum", "SampleCount", NULL};
const char *const alarm_comparison_names[] = {"GreaterThanOrEqualToThreshold", "GreaterThanThreshold",
                                              "LessThanThreshold", "LessThanOrEqualToThreshold", NULL};
const char *const alarm_missing_names[] = {"missing", "ignore", "breaching", "notBreaching", NULL};

const char *alarm_state_name(enum alarm_state s)
{
    static const char *const names[] = {"INSUFFICIENT_DATA", "OK", "ALARM"};
    return names[s];
}

void alarm_init(struct alarm *a, const struct alarm_conf *conf, int64_t now_ms)
{
    ASSERT(conf->period_ms > 0 && conf->datapoints > 0 && conf->datapoints <= conf->periods &&
           conf->periods <= ALARM_PERIODS_MAX);
    int64_t step = conf->period_ms > DAY_MS / conf->periods ? HOUR_MS : MINUTE_MS, periods = conf->periods;
    if (conf->period_ms % step || conf->period_ms / step > STEPS_MAX / (periods + ALARM_MORE))
        step = conf->period_ms;
    *a = (struct alarm){.conf = *conf, .step_ms = step, .step = now_ms / step};
    a->in_period = (int)(conf->period_ms / step);
    a->steps_max = a->in_period * (conf->periods + ALARM_MORE);
    a->steps = xcalloc((size_t)a->steps_max, sizeof *a->steps);
}
void alarm_fini(struct alarm *a)
{
    free(a->steps);
    a->steps = NULL;
}

void alarm_period_join(struct alarm_period *p, const struct alarm_period *more)
{
    if (!more->samples) return;
    if (!p->samples || more->least < p->least) p->least = more->least;
    if (!p->samples || more->most > p->most) p->most = more->most;
    p->sum += more->sum;
    p->samples += more->samples;
}
void alarm_period_add(struct alarm_period *p, double value)
{
    alarm_period_join(p, &(struct alarm_period){value, value, value, 1});
}
/* How many have begun since the start, as far as there is room. */
static int periods_n(const struct alarm *a)
{
    return (a->steps_n + a->in_period - 1) / a->in_period;
}
/* 0: the one that ends now; 1: the one before it, … */
static struct alarm_period period_at(const struct alarm *a, int i)
{
    struct alarm_period p = {0};
    int end = (i + 1) * a->in_period;
    for (int at = i * a->in_period; at < end && at < a->steps_n; at++) alarm_period_join(&p, &a->steps[at]);
    return p;
}

void alarm_sample(struct alarm *a, double value)
{
    alarm_period_add(&a->open, value);
}
void alarm_sample_failed(struct alarm *a)
{
    a->doubted_step = a->step + a->steps_max;
}

double alarm_value(enum alarm_statistic s, const struct alarm_period *p)
{
    switch (s) {
    case ALARM_AVERAGE:
        return p->sum / (double)p->samples;
    case ALARM_MINIMUM:
        return p->least;
    case ALARM_MAXIMUM:
        return p->most;
    case ALARM_SUM:
        return p->sum;
    case ALARM_SAMPLES:
        return (double)p->samples;
    }
    return 0;
}
static bool breaches(const struct alarm_conf *c, double v)
{
    switch (c->comparison) {
    case ALARM_GREATER_EQUAL:
        return v >= c->threshold;
    case ALARM_GREATER:
        return v > c->threshold;
    case ALARM_LESS:
        return v < c->threshold;
    case ALARM_LESS_EQUAL:
        return v <= c->threshold;
    }
    return false;
}
bool alarm_is_above(const struct alarm_conf *c, double value)
{
    return breaches(c, value) == (c->comparison == ALARM_GREATER || c->comparison == ALARM_GREATER_EQUAL);
}

/* The newest datapoints that are there, up to N of them, wherever in the range they are. */
struct points {
    double v[REASON_VALUES]; /* of the first ones */
    int n, bad, oldest_bad;  /* oldest_bad: which period it was; -1: none is bad */
    int missing, unknown;    /* the rest of the N: observed without a sample, and not observed */
};
static struct points points_of(const struct alarm *a)
{
    struct points p = {.oldest_bad = -1};
    for (int i = 0; i < periods_n(a) && p.n < a->conf.periods; i++) {
        const struct alarm_period x = period_at(a, i);
        if (!x.samples) continue;
        if (p.n < REASON_VALUES) p.v[p.n] = alarm_value(a->conf.statistic, &x);
        p.n++;
        if (!breaches(&a->conf, alarm_value(a->conf.statistic, &x))) continue;
        p.bad++;
        p.oldest_bad = i;
    }
    p.unknown = (int)max_i64(a->unobserved - ALARM_MORE, 0);
    p.missing = a->conf.periods - p.n - p.unknown;
    return p;
}
static bool is_decided(const struct alarm_conf *c, const struct points *p)
{
    int bad = p->bad + (c->missing == ALARM_BREACHING ? p->missing : 0);
    return bad >= c->datapoints || bad + p->unknown < c->datapoints;
}
static enum alarm_state judge(const struct alarm *a)
{
    const struct alarm_conf *c = &a->conf;
    const struct points p = points_of(a);
    if (!is_decided(c, &p)) return a->state;
    bool in_outage = a->step < a->doubted_step && !period_at(a, 0).samples;
    if (in_outage && a->state == ALARM_ALARM) return a->state;
    /* A total that lacks samples is only a lower bound. Too few samples are what SampleCount is to find. */
    bool less = c->comparison == ALARM_LESS || c->comparison == ALARM_LESS_EQUAL;
    bool lacks_samples = a->step < a->doubted_step - (int64_t)ALARM_MORE * a->in_period;
    bool is_total = c->statistic == ALARM_SUM || (c->statistic == ALARM_SAMPLES && !less);
    bool must_fire = in_outage && c->missing == ALARM_BREACHING;
    if (is_total && lacks_samples && !must_fire && less != (a->state == ALARM_ALARM)) return a->state;
    if (c->missing == ALARM_BREACHING) return p.bad + p.missing >= c->datapoints ? ALARM_ALARM : ALARM_OK;
    if (p.bad >= c->datapoints) return ALARM_ALARM;
    if (p.n == c->periods || c->missing == ALARM_NOT_BREACHING) return ALARM_OK;
    if (!p.n) return c->missing == ALARM_IGNORE ? a->state : ALARM_INSUFFICIENT_DATA;
    if (p.bad < p.n) return ALARM_OK;
    /* A backlog may have arrived unseen, so a few low values do not stand for the whole time. */
    if (less && a->step < a->doubted_step) return a->state;
    /* All that is known is bad, but there is not enough of it: it counts once it is as old as M periods. */
    return c->missing == ALARM_MISSING && p.oldest_bad + 1 >= c->datapoints ? ALARM_ALARM : a->state;
}

void alarm_reason(const struct alarm *a, struct strbuf *out)
{
    static const char *const compared[] = {"at or above", "above", "below", "at or below"};
    const struct alarm_conf *c = &a->conf;
    const struct points p = points_of(a);
    long long period_s = c->period_ms / 1000;
    int missing = p.missing, since_start = (int)min_i64(periods_n(a), c->periods - p.unknown);
    if (p.n) {
        strbuf_printf(out, "%d of the last %d datapoints of %lld s [", p.bad, p.n, period_s);
        for (int i = 0; i < p.n && i < REASON_VALUES; i++)
            strbuf_printf(out, "%s%.15g", i ? ", " : "", p.v[i]);
        strbuf_printf(out, "%s] %s %s the threshold %.15g (%d needed for ALARM)",
                      p.n > REASON_VALUES ? ", …" : "", p.bad == 1 ? "was" : "were", compared[c->comparison],
                      c->threshold, c->datapoints);
    } else strbuf_printf(out, "no datapoint in %d periods of %lld s", since_start, period_s);
    if (missing && (c->missing == ALARM_BREACHING || c->missing == ALARM_NOT_BREACHING))
        strbuf_printf(out, "; %d missing count as %sbreaching", missing,
                      c->missing == ALARM_BREACHING ? "" : "not ");
    else if (p.n && since_start > p.n) strbuf_printf(out, "; %d missing", since_start - p.n);
    if (p.unknown) strbuf_printf(out, "; %d not observed", p.unknown);
}

void alarm_evidence_add(struct alarm_evidence *e, const struct alarm_conf *c, enum alarm_state state,
                        double value)
{
    bool agrees = breaches(c, value) != (state == ALARM_OK);
    if (!e->values.samples) e->newest = value;
    if (agrees && !e->agrees) e->values = (struct alarm_period){0};
    e->agrees |= agrees;
    if (agrees == e->agrees) alarm_period_add(&e->values, value);
}
struct alarm_evidence alarm_evidence(const struct alarm *a)
{
    struct alarm_evidence e = {0};
    for (int i = 0, n = 0; i < periods_n(a) && n < a->conf.periods; i++) {
        const struct alarm_period x = period_at(a, i);
        n += x.samples > 0;
        if (x.samples) alarm_evidence_add(&e, &a->conf, a->state, alarm_value(a->conf.statistic, &x));
    }
    return e;
}

bool alarm_evaluate(struct alarm *a, const struct alarm_period *range, int unobserved)
{
    a->in_period = 1;
    a->steps_n = a->conf.periods + ALARM_MORE;
    memcpy(a->steps, range, (size_t)a->steps_n * sizeof *range);
    a->unobserved = unobserved;
    a->state = judge(a);
    const struct points p = points_of(a);
    return is_decided(&a->conf, &p);
}
bool alarm_tick(struct alarm *a, int64_t now_ms)
{
    int64_t now = now_ms / a->step_ms, over = now - a->step;
    enum alarm_state was = a->state;
    if (over <= 0) return false; /* also a clock that was set back */
    for (int64_t i = 0; i < min_i64(over, a->steps_max + 1); i++) {
        memmove(a->steps + 1, a->steps, (size_t)(a->steps_max - 1) * sizeof *a->steps);
        a->steps[0] = i == 0 ? a->open : (struct alarm_period){0};
        if (a->steps_n < a->steps_max) a->steps_n++;
        a->unobserved = a->conf.periods + ALARM_MORE - periods_n(a);
        a->state = judge(a);
    }
    a->open = (struct alarm_period){0};
    a->step = now;
    return a->state != was;
}
int64_t alarm_due_ms(const struct alarm *a)
{
    return (a->step + 1) * a->step_ms;
}
int64_t alarm_sample_due_ms(const struct alarm *a, int64_t now_ms, int64_t every_ms)
{
    int64_t in_step = now_ms % a->step_ms;
    return now_ms - in_step + min_i64((in_step / every_ms + 1) * every_ms, a->step_ms);
}
