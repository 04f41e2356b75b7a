/* The experiments that come with the program: files of the folder scenarios, as bytes of it. */
#ifndef MOLDAU_EXPERIMENT_SCENARIOS_H
#define MOLDAU_EXPERIMENT_SCENARIOS_H

#include "base/strbuf.h"

/* X(label, name) */
#define SCENARIOS(X)                                                                                         \
    X(from_java, "Topic_from_java")                                                                          \
    X(p5, "Topic_P5")                                                                                        \
    X(p10, "Topic_P10")                                                                                      \
    X(p100, "Topic_P100")                                                                                    \
    X(p5_zero, "Topic_P5_zero")                                                                              \
    X(p5_one, "Topic_P5_one")                                                                                \
    X(p5_up_100, "Topic_P5_up-100")                                                                          \
    X(p5_up_1000, "Topic_P5_up-1000")                                                                        \
    X(p100_ten, "Topic_P100-ten")                                                                            \
    X(side_by_side, "side-by-side")                                                                          \
    X(queue, "queue")                                                                                        \
    X(incident, "incident")

struct scenario_file {
    const char *name;
    struct slice text;
};
/* The page of a report. runs: what outcome_json tells of each, in an array. */
void scenario_report(struct strbuf *out, struct slice runs);
/* The same of experiments with acknowledgements (acks.h). */
void scenario_acks_report(struct strbuf *out, struct slice cases);
/* In the order of the list; false at its end. */
bool scenario_file(int i, struct scenario_file *out);

#endif
