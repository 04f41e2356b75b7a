/* An experiment as a file says it (TOML): a topic, what is sent to it when, and who consumes.
 *
 *     title = "Five partitions, two weeks without consumers"
 *     topic = "Topic_P5"
 *     partitions = 5
 *     reset = ["latest", "earliest", "none"]      # one run for each
 *     scale-to = [8, 5]                           # the most consumers of phases that are scaled
 *     consumers = "tutorial"                      # or "moldau" or "share": see enum worker_style
 *
 *     [phase.first]            # phases follow one another
 *     send = 1000              # records at its beginning, or
 *     send-after = "1m"        # when consumers have been running for so long,
 *     gathered = 13            # so many of them first and the others a second later, as a producer begins
 *     work = [0, 10]           # of so many seconds each
 *     run = 8                  # consumers; "auto": between run-min (1) and scale-to, on SumOffsetLag;
 *                              # [1, 8, 1]: one after the other, whatever the lag,
 *     each = "3m"              # for so long each, the last one to the end
 *     until = "done"           # all records were worked on; or a duration, such as "14d"
 *     most = "6h"              # but no longer
 */
#ifndef MOLDAU_EXPERIMENT_SCENARIO_H
#define MOLDAU_EXPERIMENT_SCENARIO_H

#include "base/arena.h"
#include "experiment/worker.h"

#define SCENARIO_PHASES_MAX 8
#define SCENARIO_STEPS_MAX 8
struct scenario_phase {
    const char *name;
    int32_t send, gathered, work_low, work_high;
    int64_t send_after_ms;
    int32_t run[SCENARIO_STEPS_MAX]; /* consumers, one after the other */
    int run_n;
    int64_t each_ms;
    bool scaled; /* between run_min and run_max, on SumOffsetLag */
    int32_t run_min, run_max;
    int32_t stop_after; /* records worked on, then all consumers stop; 0: never */
    int64_t daily_ms;   /* consumers run so long a day; 0: all the time */
    bool until_done;
    int64_t most_ms;
};
struct scenario {
    struct arena arena;
    const char *title, *question, *topic; /* question: what it answers; "" */
    int32_t partitions;
    bool keys;
    enum consumer_reset resets[3];
    int resets_n;
    enum worker_style styles[3];
    int styles_n;
    int32_t scale_to[4];
    int scale_to_n;
    struct scenario_phase *phases;
    int phases_n;
};
/* ERR_INVALID_CONFIG with "PATH:LINE: sentence" in why. Either way scenario_fini frees it. */
int scenario_read(struct scenario *p, const char *path, struct slice text, struct strbuf *why) MUST_USE;
void scenario_fini(struct scenario *p);
const char *scenario_reset_name(enum consumer_reset r);
const char *scenario_style_name(enum worker_style s);

#endif
