/* Alarms on a metric, with the semantics of Amazon CloudWatch: samples are gathered into periods, the last
 * periods judged M out of N, and missing periods filled in or not as the alarm says. A pure core: samples and
 * time go in, a state comes out.
 *
 * Periods end now, not when the clock has a round number: one of half an hour is judged each minute, over the
 * last thirty. Where all periods together are longer than a day that happens each hour, and where they are
 * shorter than a minute, or no whole number of minutes, at the end of each.
 *
 * Source: Amazon CloudWatch User Guide, "Configuring how CloudWatch alarms treat missing data"; its two
 * tables are in alarm_test.c. */
#ifndef MOLDAU_SCALE_ALARM_H
#define MOLDAU_SCALE_ALARM_H

#include "base/strbuf.h"

#define ALARM_PERIODS_MAX 8640 /* evaluation periods: a day of ten seconds each */
#define ALARM_MORE 2           /* older periods that are looked at where newer ones are missing */

enum alarm_state { ALARM_INSUFFICIENT_DATA, ALARM_OK, ALARM_ALARM };
enum alarm_statistic { ALARM_AVERAGE, ALARM_MINIMUM, ALARM_MAXIMUM, ALARM_SUM, ALARM_SAMPLES };
enum alarm_comparison { ALARM_GREATER_EQUAL, ALARM_GREATER, ALARM_LESS, ALARM_LESS_EQUAL };
enum alarm_missing { ALARM_MISSING, ALARM_IGNORE, ALARM_BREACHING, ALARM_NOT_BREACHING };

struct alarm_conf {
    enum alarm_statistic statistic;
    enum alarm_comparison comparison;
    enum alarm_missing missing;
    double threshold;
    int64_t period_ms;
    int periods, datapoints; /* N and M: 1 <= M <= N <= ALARM_PERIODS_MAX */
};
struct alarm_period {
    double sum, least, most;
    int64_t samples; /* 0: missing */
};
struct alarm {
    struct alarm_conf conf;
    enum alarm_state state;
    /* Steps are what time is cut into: from one judgement to the next. */
    int64_t step_ms, step;            /* step: the number of the one that samples go into, time / step_ms */
    struct alarm_period open, *steps; /* steps: those that are over, the newest first */
    int steps_n, steps_max;           /* since the start, as far as there is room */
    int in_period;                    /* steps of a period */
    int64_t doubted_step;             /* until this step, the range includes a failed observation */
    int unobserved;                   /* periods of the evaluation range */
};
/* The datapoints that a scaling policy acts on: those that agree with the alarm's state, or else all. */
struct alarm_evidence {
    struct alarm_period values;
    double newest; /* of all */
    bool agrees;
};

void alarm_period_add(struct alarm_period *p, double value);
void alarm_period_join(struct alarm_period *p, const struct alarm_period *more);
/* Of a period with samples. */
double alarm_value(enum alarm_statistic s, const struct alarm_period *p);
/* Returns true if the value is on the upper side of the threshold, where a lower bound is proof enough. */
bool alarm_is_above(const struct alarm_conf *c, double value);

void alarm_init(struct alarm *a, const struct alarm_conf *conf, int64_t now_ms);
void alarm_fini(struct alarm *a);
/* Time goes first: alarm_tick. */
void alarm_sample(struct alarm *a, double value);
/* The metric could not be observed just now. */
void alarm_sample_failed(struct alarm *a);
/* Closes the steps that are over and judges. True: the state has changed. */
bool alarm_tick(struct alarm *a, int64_t now_ms);
/* Replaces alarm_sample and alarm_tick. range has N + ALARM_MORE periods, the newest first; `unobserved` of
 * the empty ones are not known to be missing. Returns false, and keeps the state, if these could decide it.
 */
bool alarm_evaluate(struct alarm *a, const struct alarm_period *range, int unobserved);
/* Why it is in its state: the newest datapoints, how many of them breach the threshold and how many have to,
 * as StateReason has it at CloudWatch. */
void alarm_reason(const struct alarm *a, struct strbuf *out);
/* Values are added from the newest on. */
void alarm_evidence_add(struct alarm_evidence *e, const struct alarm_conf *c, enum alarm_state state,
                        double value);
struct alarm_evidence alarm_evidence(const struct alarm *a);
/* When the open step ends. */
int64_t alarm_due_ms(const struct alarm *a);
/* When the next sample is due. It counts from the start of a step, so that each gets the same number. */
int64_t alarm_sample_due_ms(const struct alarm *a, int64_t now_ms, int64_t every_ms);
const char *alarm_state_name(enum alarm_state s);
/* CloudWatch's, in the order of their enums; NULL is behind the last one. */
extern const char *const alarm_statistic_names[], *const alarm_comparison_names[],
                                                      *const alarm_missing_names[];

#endif
