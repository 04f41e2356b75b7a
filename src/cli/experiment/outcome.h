/* What came of one run, in a shape of fixed size that can go through a pipe, and how it is told. */
#ifndef MOLDAU_EXPERIMENT_OUTCOME_H
#define MOLDAU_EXPERIMENT_OUTCOME_H

#include "experiment/ledger.h"
#include "experiment/scenario.h"

#define OUTCOME_POINTS_MAX 480

struct outcome_phase {
    int64_t from_ms, to_ms;
    int32_t most;          /* consumers at once */
    int32_t idle;          /* how often a consumer stood idle for over a minute while records waited */
    int64_t idle_ms;       /* all those together */
    struct ledger_sum sum; /* of what was sent in it */
};
struct outcome_point {        /* a moment of a run while somebody works or should */
    int64_t at_ms, lag, done; /* done: records worked on at least once */
    int32_t consumers;
};
struct outcome {
    /* which run */
    int scenario; /* its place in the caller's list */
    enum consumer_reset reset;
    enum worker_style style;
    int32_t scale_to;
    uint64_t seed;
    /* what came of it */
    bool failed;
    char failure[400]; /* of the simulation itself */
    struct outcome_phase phases[SCENARIO_PHASES_MAX];
    int phases_n;
    struct ledger_consumer consumers[LEDGER_CONSUMERS_MAX];
    int consumers_n;
    struct outcome_cause {
        int64_t times, n, ms, first_ms; /* n, ms: the largest */
        int64_t sum;                    /* of all n */
    } causes[LEDGER_CAUSES_N];
    struct outcome_point points[OUTCOME_POINTS_MAX];
    int points_n;
    int64_t point_ms;         /* between two points; set before the first */
    int64_t looks, strangers; /* at the group with --describe: ledger.h; 0 in simulated time */
};
/* Adds a point if the last one is point_ms old; when there is no room, every second one goes. */
void outcome_point(struct outcome *o, const struct outcome_point *p);
void outcome_fill(struct outcome *o, const struct ledger *l);

/* Rows and reasons of all runs of one scenario, for a terminal. */
void outcome_text(struct strbuf *out, const struct scenario *s, const struct outcome *o, int n);
void outcome_json(struct strbuf *out, const struct scenario *s, const struct outcome *o);
#define OUTCOME_WHYS_N (LEDGER_CAUSES_N + 3)
/* Why what nobody wanted has happened: a sentence each; how many. */
int outcome_why(const struct outcome *o, char (*out)[320], int out_n);

#endif
