#include "metrics/loops.h"

static const struct {
    const char *name, *help;
    size_t offset;
    double unit;
} loop_counters[] = {
    {"moldau_shard_turns_total", "Turns of the shard's event loop.", offsetof(struct shard_counts, turns), 1},
    {"moldau_shard_busy_seconds_total", "Time spent in turns.", offsetof(struct shard_counts, busy_ns), 1e9},
    {"moldau_shard_slow_turns_total",
     "Turns that took over 5 ms, during which the shard's other requests waited.",
     offsetof(struct shard_counts, slow_turns), 1},
    {"moldau_shard_slow_turn_seconds_total", "Time spent in those turns.",
     offsetof(struct shard_counts, slow_ns), 1e9},
    {"moldau_shard_local_messages_total", "Pieces of work that belonged to the shard that had them.",
     offsetof(struct shard_counts, messages_local), 1},
    {"moldau_shard_remote_messages_total", "Pieces of work that the shard sent to another one.",
     offsetof(struct shard_counts, messages_remote), 1},
};

void loops_write(const struct shard_counts *counts, int n, struct strbuf *out)
{
    for (size_t k = 0; k < NELEMS(loop_counters); k++) {
        const char *name = loop_counters[k].name;
        strbuf_printf(out, "# HELP %s %s\n# TYPE %s counter\n", name, loop_counters[k].help, name);
        for (int i = 0; i < n; i++) {
            int64_t value;
            memcpy(&value, (const char *)&counts[i] + loop_counters[k].offset, sizeof value);
            strbuf_printf(out, "%s{shard=\"%d\",} %.*f\n", name, i, loop_counters[k].unit > 1 ? 6 : 1,
                          (double)value / loop_counters[k].unit);
        }
    }
}
