/* The page for Prometheus, in pieces: what is asked for a piece goes on where the last one ended, so that a
 * page of any length takes little room. Names are those of Burrow, of Amazon MSK's open monitoring, of
 * kafka_exporter and of KMinion, as the configuration has it, and our own (docs/LAG.md). */
#ifndef MOLDAU_LAG_METRICS_H
#define MOLDAU_LAG_METRICS_H

#include "lag/answer.h"

struct metrics_page {
    struct lag_api *api;
    bool open;               /* OpenMetrics 1.0, else Prometheus' text */
    size_t family;           /* where it is: the metric, */
    int cluster;             /* the cluster, */
    struct lag_name **names; /* of its groups or topics, held, */
    int names_n, names_at;   /* and the next one of them */
    bool ended;
};
/* accept: what the request says it takes; NULL: nothing. */
void metrics_begin(struct metrics_page *m, struct lag_api *api, const char *accept);
const char *metrics_content_type(const struct metrics_page *m);
/* Appends a piece of at least so many bytes, unless the page ends before. False: that was the end. */
bool metrics_more(struct metrics_page *m, size_t bytes, int64_t now_ms, struct strbuf *out);
void metrics_end(struct metrics_page *m);

#endif
