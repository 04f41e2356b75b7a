#include "metrics/mirror_gauges.h"
#include "base/grow.h"
#include "metrics/gauges.h"

#include <stdlib.h>

struct mirror_gauge *mirror_gauge_of(struct mirror_gauges *g, const char *name)
{
    for (int i = 0; i < g->n; i++)
        if (strcmp(g->v[i].name, name) == 0) return &g->v[i];
    g->v = grown(g->v, g->n, &g->cap, sizeof *g->v);
    g->v[g->n] = (struct mirror_gauge){.name = xstrdup(name)};
    return &g->v[g->n++];
}

static const struct {
    const char *name, *type, *help;
} series[] = {
    {"moldau_mirror_partitions", "gauge", "Mirrored partitions that this broker leads."},
    {"moldau_mirror_paused", "gauge", "Whether the mirror is paused."},
    {"moldau_mirror_problems", "gauge", "Problems that `moldau mirror --describe` lists."},
    {"moldau_mirror_copied_bytes_total", "counter", "Bytes of batches copied from the source."},
    {"moldau_mirror_lag_records", "gauge",
     "Offsets that the source has and the copies lack; absent if unknown."},
    {"moldau_mirror_lag_seconds", "gauge", "Longest time since a copy had everything; absent if unknown."},
    {"moldau_mirror_lag_unknown", "gauge", "Whether a sum of the brokers' lags would lack a part."},
};

void mirror_gauges_take(struct mirror_gauges *g, struct strbuf *out)
{
    for (size_t k = 0; g->n && k < NELEMS(series); k++) {
        gauges_head(out, series[k].name, series[k].type, series[k].help);
        for (const struct mirror_gauge *m = g->v; m < g->v + g->n; m++) {
            bool has_lag = m->partitions && !m->lag_unknown;
            bool has_age = !m->age_unknown && (has_lag || m->lag_ms);
            const double values[NELEMS(series)] = {(double)m->partitions,
                                                   m->paused,
                                                   (double)m->problems,
                                                   (double)m->copied_bytes,
                                                   has_lag ? (double)m->lag : -1,
                                                   has_age ? (double)m->lag_ms / 1000 : -1,
                                                   m->lag_unknown};
            if (values[k] < 0) continue;
            strbuf_printf(out, "%s{mirror=\"", series[k].name);
            strbuf_add_label(out, slice_cstr(m->name));
            strbuf_printf(out, "\",} %.15g\n", values[k]);
        }
    }
    for (int i = 0; i < g->n; i++) free(g->v[i].name);
    free(g->v);
    *g = (struct mirror_gauges){0};
}
