/* The metrics of mirrors, summed over the partitions that this broker leads. */
#ifndef MOLDAU_MIRROR_GAUGES_H
#define MOLDAU_MIRROR_GAUGES_H

#include "base/strbuf.h"

struct mirror_gauge {
    char *name;
    int64_t partitions, problems, copied_bytes, lag, lag_ms;
    bool paused;
    bool lag_unknown, age_unknown; /* for some partition; the series is then left out */
};
struct mirror_gauges {
    struct mirror_gauge *v;
    int n, cap;
};
/* Returns a mirror's sums, which start at zero. They are valid until the next call. */
struct mirror_gauge *mirror_gauge_of(struct mirror_gauges *g, const char *name);
/* Adds the series to out, and empties g. */
void mirror_gauges_take(struct mirror_gauges *g, struct strbuf *out);

#endif
