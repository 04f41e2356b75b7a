#include "lag/json.h"
#include "base/text.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

void lag_json_unsigned(struct strbuf *b, uint64_t x)
{
    char digits[20];
    size_t at = sizeof digits;
    do digits[--at] = (char)('0' + x % 10);
    while (x /= 10);
    strbuf_add(b, digits + at, sizeof digits - at);
}

void lag_json_whole(struct strbuf *b, int64_t x)
{
    if (x < 0) strbuf_add_char(b, '-');
    lag_json_unsigned(b, x < 0 ? -(uint64_t)x : (uint64_t)x);
}

void lag_json_single(struct strbuf *b, float x)
{
    char text[64];
    if (x == 0 || x == 1 || !isfinite(x)) {
        strbuf_add_char(b, x == 1 ? '1' : '0');
        return;
    }
    /* Parts of windows, most of the time: hundredths have no shorter digits. */
    int hundredths = x > 0 && x < 1 ? (int)(x * 100 + 0.5f) : 0;
    if (hundredths && (float)hundredths / 100 == x) {
        strbuf_add_cstr(b, "0.");
        strbuf_add_char(b, (char)('0' + hundredths / 10));
        if (hundredths % 10) strbuf_add_char(b, (char)('0' + hundredths % 10));
        return;
    }
    int digits = 0;
    do snprintf(text, sizeof text, "%.*e", digits, (double)x);
    while (strtof(text, NULL) != x && ++digits < 9);
    int exponent = (int)text_leading_i64(strchr(text, 'e') + 1, 0);
    if (exponent >= -6 && exponent < 21)
        snprintf(text, sizeof text, "%.*f", digits > exponent ? digits - exponent : 0, (double)x);
    strbuf_add_cstr(b, text);
}

void lag_json_commit(struct strbuf *b, const struct lag_commit *c)
{
    strbuf_add_cstr(b, "{\"offset\":");
    lag_json_whole(b, c->offset);
    strbuf_add_cstr(b, ",\"timestamp\":");
    lag_json_whole(b, c->time_ms);
    strbuf_add_cstr(b, ",\"observedAt\":");
    lag_json_whole(b, lag_commit_observed_ms(c));
    strbuf_add_cstr(b, ",\"lag\":");
    if (c->lag == LAG_UNKNOWN) strbuf_add_cstr(b, "null");
    else lag_json_unsigned(b, c->lag);
    strbuf_add_char(b, '}');
}

void lag_json_partition(struct strbuf *b, const struct judge_partition *p)
{
    strbuf_add_cstr(b, "{\"topic\":");
    strbuf_add_json(b, lag_name_slice(p->topic));
    strbuf_add_cstr(b, ",\"partition\":");
    lag_json_whole(b, p->partition);
    strbuf_add_cstr(b, ",\"owner\":");
    strbuf_add_json(b, lag_name_slice(p->owner));
    strbuf_add_cstr(b, ",\"client_id\":");
    strbuf_add_json(b, lag_name_slice(p->client));
    strbuf_add_cstr(b, ",\"status\":\"");
    strbuf_add_cstr(b, judge_status_name(p->status));
    strbuf_add_cstr(b, "\",\"start\":");
    if (p->commits_n) {
        lag_json_commit(b, &p->start);
        strbuf_add_cstr(b, ",\"end\":");
        lag_json_commit(b, &p->end);
    } else {
        strbuf_add_cstr(b, "null,\"end\":null");
    }
    strbuf_add_cstr(b, ",\"current_lag\":");
    lag_json_unsigned(b, p->current_lag);
    strbuf_add_cstr(b, ",\"complete\":");
    lag_json_single(b, p->complete);
    strbuf_add_char(b, '}');
}

void lag_json_partitions(struct strbuf *b, const struct judge_group *g, bool all)
{
    strbuf_add_char(b, '[');
    bool first = true;
    for (int i = 0; i < g->partitions_n; i++) {
        if (!all && g->partitions[i].status <= JUDGE_OK) continue;
        if (!first) strbuf_add_char(b, ',');
        first = false;
        lag_json_partition(b, &g->partitions[i]);
    }
    strbuf_add_char(b, ']');
}

void lag_json_group(struct strbuf *b, const char *cluster, struct slice group, const struct judge_group *g,
                    bool all)
{
    strbuf_add_cstr(b, "{\"cluster\":");
    strbuf_add_json(b, slice_cstr(cluster));
    strbuf_add_cstr(b, ",\"group\":");
    strbuf_add_json(b, group);
    strbuf_add_cstr(b, ",\"status\":\"");
    strbuf_add_cstr(b, judge_status_name(g->status));
    strbuf_add_cstr(b, "\",\"complete\":");
    lag_json_single(b, g->complete);
    strbuf_add_cstr(b, ",\"partitions\":");
    lag_json_partitions(b, g, all);
    strbuf_add_cstr(b, ",\"partition_count\":");
    lag_json_whole(b, g->partitions_n);
    strbuf_add_cstr(b, ",\"maxlag\":");
    if (g->max_lag < 0) strbuf_add_cstr(b, "null");
    else lag_json_partition(b, &g->partitions[g->max_lag]);
    strbuf_add_cstr(b, ",\"totallag\":");
    lag_json_unsigned(b, g->total_lag);
    if (g->gap) strbuf_printf(b, ",\"unmeasured\":\"%s\"", lag_gap_text(g->gap));
    strbuf_add_char(b, '}');
}
