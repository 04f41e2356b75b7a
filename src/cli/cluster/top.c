/* moldau top: the busiest topics, partitions, clients and users of any Kafka cluster. */
#include "cluster/top_int.h"
#include "base/text.h"
#include "cli/commands.h"
#include "connections/admin.h"
#include "options/usage.h"
#include "os/blocking.h"
#include "output/report.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <unistd.h>

#define CALL_TIMEOUT_MS 7000 /* a lookup takes 5 s if the first name server is down */
#define ROWS 10
#define FRAME_LINES 12 /* of a screen without rows */
#define CLEAR_SCREEN "\033[H\033[2J"

static const struct {
    const char *title, *json;
} list_names[TOP_LISTS_N] = {
    {"TOPIC", "topics"}, {"PARTITION", "partitions"}, {"CLIENT (USER)", "clients"}, {"USER", "users"}};

struct view {
    bool json, terminal;
    int64_t limit; /* 0: what fits */
};

/* Whether some broker counts clients. */
static bool sample_has_clients(const struct top_sample *s)
{
    for (int32_t i = 0; i < s->brokers_n; i++)
        if (!uuid_is_zero(s->brokers[i].incarnation)) return true;
    return false;
}

/* ---- text ---- */
static void rate_print(double rate, bool bytes)
{
    static const char *const units[] = {"B", "kB", "MB", "GB", "TB"};
    char text[48] = "-";
    size_t unit = 0;
    for (; bytes && rate >= 1000 && unit + 1 < NELEMS(units); unit++) rate /= 1000;
    if (rate >= 0 && bytes) snprintf(text, sizeof text, "%.*f %s", unit > 0, rate, units[unit]);
    else if (rate >= 0) snprintf(text, sizeof text, "%.*f", rate > 0 && rate < 10, rate);
    printf(" %11s", text);
}

static void row_print(enum top_list list, const struct top_row *r)
{
    struct strbuf name = {0};
    rate_print(r->rates[TOP_BYTES_IN], true);
    rate_print(r->rates[TOP_BYTES_OUT], true);
    rate_print(r->rates[TOP_RECORDS_IN], false);
    if (list >= TOP_CLIENTS) rate_print(r->rates[TOP_REQUESTS], false);
    else printf(" %11s", "");
    if (!r->name.p) strbuf_add_cstr(&name, "(others)");
    else if (list == TOP_CLIENTS) {
        text_add_printable(&name, r->client_id);
        strbuf_add_cstr(&name, " (");
        text_add_printable(&name, r->name);
        strbuf_add_char(&name, ')');
    } else text_add_printable(&name, r->name);
    if (list == TOP_PARTITIONS) strbuf_printf(&name, "-%d", r->partition);
    printf("  %s\n", strbuf_cstr(&name));
    strbuf_fini(&name);
}

static size_t view_rows(const struct view *v, int lists_n)
{
    struct winsize size;
    if (v->limit) return (size_t)v->limit;
    if (!v->terminal || ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) || !size.ws_row) return ROWS;
    return (size_t)max_i64((size.ws_row - FRAME_LINES) / lists_n, 1);
}

static void text_print(const struct view *v, const struct top_sample *s, const struct top_rows *lists)
{
    int lists_n = sample_has_clients(s) ? TOP_LISTS_N : TOP_CLIENTS;
    size_t rows = view_rows(v, lists_n);
    if (v->terminal) fputs(CLEAR_SCREEN, stdout);
    for (int l = 0; l < lists_n; l++) {
        printf(" %11s %11s %11s %11s  %s\n", "IN/s", "OUT/s", "RECORDS/s",
               l >= TOP_CLIENTS ? "REQUESTS/s" : "", list_names[l].title);
        for (size_t i = 0; i < min_size(rows, lists[l].n); i++) row_print((enum top_list)l, &lists[l].v[i]);
        if (!lists[l].n) printf("%50s(no traffic)\n", "");
        putchar('\n');
    }
    for (struct slice notes = strbuf_slice(&s->notes); notes.n;) {
        struct strbuf line = {0};
        text_add_printable(&line, text_take_until(&notes, '\n'));
        printf("Note: %s\n", strbuf_cstr(&line));
        strbuf_fini(&line);
    }
}

/* ---- JSON ---- */
static void rates_set(json_t *row, const double *rates, int n)
{
    static const char *const fields[TOP_MEASURES_N] = {"records_in_per_s", "bytes_in_per_s",
                                                       "bytes_out_per_s", "requests_per_s"};
    for (int m = 0; m < n; m++)
        json_object_set_new(row, fields[m], rates[m] < 0 ? json_null() : json_real(rates[m]));
}

static json_t *brokers_json(const struct top_sample *before, const struct top_sample *now)
{
    json_t *all = json_array();
    for (int32_t i = 0; i < now->brokers_n + now->silent_n; i++) {
        double rates[TOP_MEASURES_N] = {-1, -1, -1, -1};
        if (i < now->brokers_n) top_broker_rates(before, &now->brokers[i], rates);
        int32_t id = i < now->brokers_n ? now->brokers[i].id : now->silent[i - now->brokers_n];
        rates_set(report_add(all, "{s:i}", "id", id), rates, TOP_REQUESTS);
    }
    return all;
}

static json_t *rows_json(enum top_list list, const struct top_rows *rows, size_t limit)
{
    json_t *all = json_array();
    for (const struct top_row *r = rows->v; json_array_size(all) < min_size(limit, rows->n); r++) {
        json_t *row = report_add(all, "{s:o}", list < TOP_CLIENTS ? "topic" : "user", report_text(r->name));
        if (list == TOP_PARTITIONS) json_object_set_new(row, "partition", json_integer(r->partition));
        if (list == TOP_CLIENTS) json_object_set_new(row, "client_id", report_text(r->client_id));
        rates_set(row, r->rates, list < TOP_CLIENTS ? TOP_REQUESTS : TOP_MEASURES_N);
    }
    return all;
}

static void json_print(const struct view *v, const struct top_sample *before, const struct top_sample *s,
                       const struct top_rows *lists)
{
    json_t *all = json_object();
    for (int l = 0; l < TOP_LISTS_N; l++)
        json_object_set_new(all, list_names[l].json,
                            l >= TOP_CLIENTS && !sample_has_clients(s)
                                ? json_null()
                                : rows_json((enum top_list)l, &lists[l], v->limit ? (size_t)v->limit : ROWS));
    json_object_set_new(all, "brokers", brokers_json(before, s));
    json_object_set_new(all, "notes", report_lines(strbuf_cstr(&s->notes)));
    report_print("o", all);
}

static void view_show(const struct view *v, const struct top_sample *before, struct top_sample *now)
{
    struct top_rows lists[TOP_LISTS_N] = {0};
    top_rates(before, now, lists);
    if (v->json) json_print(v, before, now, lists);
    else text_print(v, now, lists);
    for (int l = 0; l < TOP_LISTS_N; l++) free(lists[l].v);
    if (fflush(stdout)) cli_die("moldau top: cannot write the output");
}

/* count 0: until it is interrupted. It then outlasts an outage of the cluster. */
static int top_run(struct admin *a, const struct view *v, int64_t interval_ms, int64_t count)
{
    struct top_sample before = {0}, now = {0};
    int rc = top_sample_take(a, &before);
    for (int64_t shown = 0; rc == 0 && (!count || shown < count); shown++) {
        os_sleep_ms(interval_ms);
        if ((rc = top_sample_take(a, &now)) == 0) {
            view_show(v, &before, &now);
            top_sample_clear(&before);
            before = now;
            now = (struct top_sample){0};
        } else if (!count) {
            if (v->terminal) fputs(CLEAR_SCREEN, stdout);
            fflush(stdout);
            fprintf(stderr, "moldau top: %s; retrying\n", strbuf_cstr(&a->why));
            rc = 0;
        }
        top_sample_clear(&now);
    }
    top_sample_clear(&before);
    return rc;
}

int top_main(int argc, char **argv)
{
    struct cli_option o[] = {
        USAGE_VALUE("bootstrap-server", "comma-separated broker addresses, as host:port"),
        USAGE_VALUE("command-config", "a properties file for the client"),
        USAGE_VALUE("interval", "seconds over which rates are measured (default: 2)"),
        USAGE_VALUE("count",
                    "exit after this many updates; 0 for never (default: 0 in a terminal, otherwise 1)"),
        USAGE_VALUE("limit", "rows in each list (default: what fits the terminal, otherwise 10)"),
        REPORT_OPTION,
        {0},
    };
    struct admin a;
    usage_parse(argc, argv, "moldau top: show the busiest topics, partitions, clients and users", o, NULL,
                NULL);
    const char *bootstrap = usage_required(o, "bootstrap-server");
    struct view v = {.json = report_wanted(cli_value(o, "output"), true),
                     .limit = usage_number(o, "limit", 0, 1, INT32_MAX)};
    v.terminal = !v.json && isatty(STDOUT_FILENO);
    int64_t interval_ms = usage_number(o, "interval", 2, 1, 3600) * 1000;
    int64_t count = usage_number(o, "count", !v.terminal, 0, INT32_MAX);
    if (v.json && count != 1) usage_error("--output json prints one measurement, so --count must be 1");
    int rc = admin_open(&a, o, bootstrap, NULL);
    if (!properties_get(&a.props, "request.timeout.ms"))
        a.c.timeout_ms = min_i64(a.timeout_ms, CALL_TIMEOUT_MS);
    if (rc == 0) rc = top_run(&a, &v, interval_ms, count);
    if (rc) fprintf(stderr, "moldau top: %s\n", strbuf_cstr(&a.why));
    admin_close(&a);
    return rc != 0;
}
