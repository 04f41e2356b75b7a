/* Private to moldau top: top_sample.c reads the brokers' counters, top_rates.c turns two samples into rates,
 * and top.c prints them. */
#ifndef MOLDAU_TOP_INT_H
#define MOLDAU_TOP_INT_H

#include "base/arena.h"
#include "base/strbuf.h"

enum top_measure { TOP_RECORDS_IN, TOP_BYTES_IN, TOP_BYTES_OUT, TOP_REQUESTS, TOP_MEASURES_N };
enum top_list { TOP_TOPICS, TOP_PARTITIONS, TOP_CLIENTS, TOP_USERS, TOP_LISTS_N };

/* One broker's counters for a partition or a client. */
struct top_reading {
    bool is_client;
    struct slice name; /* a topic or a user; null: the total of all clients */
    struct slice client_id;
    int32_t partition;
    int64_t serial;                 /* a counter starts again when this changes */
    int64_t values[TOP_MEASURES_N]; /* -1: unknown */
};
struct top_broker {
    int32_t id;
    int64_t at_ms;
    /* Not zero if the broker counts traffic itself; a reading that it leaves out is then 0. Otherwise the
     * readings are the end offsets and sizes of the partitions that it leads. */
    struct uuid incarnation;
    struct top_reading *readings; /* on the heap, in the order of top_reading_cmp */
    size_t readings_n, readings_cap;
};
struct top_sample {
    struct arena arena;
    struct top_broker *brokers; /* those that responded */
    int32_t brokers_n;
    int32_t *silent, silent_n; /* the ids of the others */
    struct strbuf notes;       /* what is missing and why, a sentence a line */
};
struct top_row {
    struct slice name, client_id; /* as in a reading; a null name stands for all that are not tracked */
    int32_t partition;
    double rates[TOP_MEASURES_N]; /* per second; negative: unknown */
};
struct top_rows {
    struct top_row *v; /* on the heap, the busiest first */
    size_t n, cap;
};

struct admin;
/* out must be zeroed. An error leaves its reason in a->why. */
int top_sample_take(struct admin *a, struct top_sample *out) MUST_USE;
/* Leaves it zeroed. */
void top_sample_clear(struct top_sample *s);

int top_reading_cmp(const void *a, const void *b);
/* The rows borrow their names from `now`, to whose notes this may add. Idle ones are left out. */
void top_rates(const struct top_sample *before, struct top_sample *now, struct top_rows lists[TOP_LISTS_N]);
/* The sum of a broker's partitions, idle or not. */
void top_broker_rates(const struct top_sample *before, const struct top_broker *now,
                      double rates[TOP_MEASURES_N]);

#endif
