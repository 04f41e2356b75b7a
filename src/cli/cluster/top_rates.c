/* Counters are compared broker by broker, and only then added up. A leader that moves, or a broker that
 * restarts, therefore never looks like traffic. A sum with an unknown part is unknown. */
#include "cluster/top_int.h"
#include "base/grow.h"

#include <stdlib.h>

#define ORDER(a, b) (((a) > (b)) - ((a) < (b)))

/* A null name comes before the empty one. */
static int name_cmp(struct slice a, struct slice b)
{
    return !a.p || !b.p ? ORDER(a.p != NULL, b.p != NULL) : slice_cmp(a, b);
}

int top_reading_cmp(const void *a, const void *b)
{
    const struct top_reading *x = a, *y = b;
    int order = ORDER(x->is_client, y->is_client);
    if (!order) order = ORDER(x->serial, y->serial);
    if (!order) order = name_cmp(x->name, y->name);
    return order ? order : ORDER(x->partition, y->partition);
}

static int row_name_cmp(const void *a, const void *b)
{
    const struct top_row *x = a, *y = b;
    int order = name_cmp(x->name, y->name);
    if (!order) order = name_cmp(x->client_id, y->client_id);
    return order ? order : ORDER(x->partition, y->partition);
}

static double rate_known(const struct top_row *r, enum top_measure m)
{
    return r->rates[m] > 0 ? r->rates[m] : 0;
}

static int row_load_cmp(const void *a, const void *b)
{
    const struct top_row *x = a, *y = b;
    int order = ORDER(rate_known(y, TOP_BYTES_IN) + rate_known(y, TOP_BYTES_OUT),
                      rate_known(x, TOP_BYTES_IN) + rate_known(x, TOP_BYTES_OUT));
    if (!order) order = ORDER(y->rates[TOP_RECORDS_IN], x->rates[TOP_RECORDS_IN]);
    if (!order) order = ORDER(y->rates[TOP_REQUESTS], x->rates[TOP_REQUESTS]);
    return order ? order : row_name_cmp(a, b);
}

static void rows_add(struct top_rows *rows, struct top_row row)
{
    rows->v = grown_z(rows->v, rows->n, &rows->cap, sizeof row);
    rows->v[rows->n++] = row;
}

static bool row_is_idle(const struct top_row *r)
{
    for (int m = 0; m < TOP_MEASURES_N; m++)
        if (r->rates[m] > 0) return false;
    return true;
}

static void rows_finish(struct top_rows *rows)
{
    size_t merged = 0, busy = 0;
    if (!rows->n) return;
    qsort(rows->v, rows->n, sizeof *rows->v, row_name_cmp);
    for (size_t i = 0; i < rows->n; i++) {
        if (!merged || row_name_cmp(&rows->v[merged - 1], &rows->v[i])) {
            rows->v[merged++] = rows->v[i];
            continue;
        }
        double *sum = rows->v[merged - 1].rates, *more = rows->v[i].rates;
        for (int m = 0; m < TOP_MEASURES_N; m++) sum[m] = sum[m] < 0 || more[m] < 0 ? -1 : sum[m] + more[m];
    }
    for (size_t i = 0; i < merged; i++)
        if (!row_is_idle(&rows->v[i])) rows->v[busy++] = rows->v[i];
    rows->n = busy;
    qsort(rows->v, rows->n, sizeof *rows->v, row_load_cmp);
}

/* A size that has shrunk hides what was written meanwhile. */
static int64_t reading_growth(const struct top_broker *before, const struct top_reading *was,
                              const struct top_reading *now, int m)
{
    int64_t from = was ? was->values[m] : uuid_is_zero(before->incarnation) ? -1 : 0;
    return from < 0 || now->values[m] < from ? -1 : now->values[m] - from;
}

static void broker_compare(const struct top_broker *before, const struct top_broker *now,
                           struct top_rows lists[TOP_LISTS_N])
{
    double seconds = (double)max_i64(now->at_ms - before->at_ms, 1) / 1000, untracked[TOP_MEASURES_N] = {0};
    for (size_t i = 0; i < now->readings_n; i++) {
        const struct top_reading *r = &now->readings[i], *was = NULL;
        struct top_row row = {.name = r->name, .client_id = r->client_id, .partition = r->partition};
        if (before->readings_n)
            was = bsearch(r, before->readings, before->readings_n, sizeof *r, top_reading_cmp);
        for (int m = 0; m < TOP_MEASURES_N; m++) {
            double grown_by = (double)reading_growth(before, was, r, m);
            row.rates[m] = grown_by < 0 ? -1 : grown_by / seconds;
            if (r->is_client && grown_by > 0) untracked[m] += r->name.p ? -grown_by : grown_by;
        }
        if (!r->name.p) continue;
        rows_add(&lists[r->is_client ? TOP_CLIENTS : TOP_PARTITIONS], row);
        row.client_id = (struct slice){0};
        row.partition = 0;
        rows_add(&lists[r->is_client ? TOP_USERS : TOP_TOPICS], row);
    }
    struct top_row others = {0};
    for (int m = 0; m < TOP_MEASURES_N; m++) others.rates[m] = untracked[m] > 0 ? untracked[m] / seconds : 0;
    rows_add(&lists[TOP_CLIENTS], others);
    rows_add(&lists[TOP_USERS], others);
}

/* NULL if the broker was missing then, or has restarted since. */
static const struct top_broker *broker_before(const struct top_sample *before, const struct top_broker *now)
{
    for (const struct top_broker *b = before->brokers; b < before->brokers + before->brokers_n; b++)
        if (b->id == now->id && uuid_eq(b->incarnation, now->incarnation)) return b;
    return NULL;
}

void top_broker_rates(const struct top_sample *before, const struct top_broker *now,
                      double rates[TOP_MEASURES_N])
{
    const struct top_broker *was = broker_before(before, now);
    struct top_rows lists[TOP_LISTS_N] = {0};
    if (was) broker_compare(was, now, lists);
    for (int m = 0; m < TOP_MEASURES_N; m++) {
        rates[m] = !was || (m >= TOP_BYTES_OUT && uuid_is_zero(now->incarnation)) ? -1 : 0;
        for (size_t i = 0; rates[m] >= 0 && i < lists[TOP_PARTITIONS].n; i++) {
            double more = lists[TOP_PARTITIONS].v[i].rates[m];
            rates[m] = more < 0 ? -1 : rates[m] + more;
        }
    }
    for (int l = 0; l < TOP_LISTS_N; l++) free(lists[l].v);
}

void top_rates(const struct top_sample *before, struct top_sample *now, struct top_rows lists[TOP_LISTS_N])
{
    for (int32_t i = 0; i < now->brokers_n; i++) {
        const struct top_broker *b = &now->brokers[i], *was = broker_before(before, b);
        if (was) broker_compare(was, b, lists);
        else strbuf_printf(&now->notes, "Broker %d has just appeared, so its traffic is missing.\n", b->id);
    }
    for (int l = 0; l < TOP_LISTS_N; l++) rows_finish(&lists[l]);
}
