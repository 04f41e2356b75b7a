/* How values look as text and as JSON, and times in Go's layouts. */
#include "lag/template_int.h"

#include "lag/json.h"

#include <stdio.h>
#include <time.h>

/* ---- times, in the words of Go's reference time: Mon Jan 2 15:04:05 MST 2006; always UTC ---- */

struct layout_word {
    const char *go, *strftime; /* NULL: see time_word */
};
/* Of words that begin alike the longest comes first. */
static const struct layout_word layout_words[] = {
    {"January", "%B"}, {"Jan", "%b"},  {"Monday", "%A"},     {"Mon", "%a"},      {"MST", "UTC"},
    {"2006", "%Y"},    {"002", "%j"},  {"01", "%m"},         {"02", "%d"},       {"03", "%I"},
    {"04", "%M"},      {"05", "%S"},   {"06", "%y"},         {"15", "%H"},       {"_2", "%e"},
    {"PM", "%p"},      {"pm", NULL},   {"1", NULL},          {"2", NULL},        {"3", NULL},
    {"4", NULL},       {"5", NULL},    {"-07:00", "+00:00"}, {"-0700", "+0000"}, {"-07", "+00"},
    {"Z07:00", "Z"},   {"Z0700", "Z"}, {"Z07", "Z"},
};

static void time_word(struct strbuf *b, const char *word, const struct tm *tm)
{
    int hour = tm->tm_hour % 12 ? tm->tm_hour % 12 : 12;
    if (*word == 'p') strbuf_add_cstr(b, tm->tm_hour < 12 ? "am" : "pm");
    else
        strbuf_printf(b, "%d",
                      *word == '1'   ? tm->tm_mon + 1
                      : *word == '2' ? tm->tm_mday
                      : *word == '3' ? hour
                      : *word == '4' ? tm->tm_min
                                     : tm->tm_sec);
}

/* As in Go, no digit may follow the zeros or nines, so the ".01" of "02.01.2006" is a month. */
static bool time_is_fraction(struct slice layout)
{
    const uint8_t *p = layout.p;
    if (layout.n < 2 || (p[0] != '.' && p[0] != ',') || (p[1] != '0' && p[1] != '9')) return false;
    size_t n = 2;
    while (n < layout.n && p[n] == p[1]) n++;
    return n == layout.n || p[n] < '0' || p[n] > '9';
}

/* .000 or .999 behind the seconds: milliseconds with so many digits, without zeros at the end for nines. */
static size_t time_fraction(struct strbuf *b, struct slice layout, int ms)
{
    size_t n = 1;
    while (n < layout.n && n < 10 && layout.p[n] == layout.p[1]) n++;
    char digits[16];
    snprintf(digits, sizeof digits, "%c%03d000000", layout.p[0], ms);
    digits[n] = 0;
    if (layout.p[1] == '9')
        for (size_t i = n; i-- && (digits[i] == '0' || i == 0);) digits[i] = 0;
    strbuf_add_cstr(b, digits);
    return n;
}

void tv_print_time(struct strbuf *b, int64_t ms, struct slice layout)
{
    int64_t s = ms / 1000 - (ms % 1000 < 0);
    struct tm tm;
    time_t t = (time_t)s;
    if (!gmtime_r(&t, &tm)) return;
    for (size_t i = 0; i < layout.n;) {
        struct slice rest = slice_of(layout.p + i, layout.n - i);
        const struct layout_word *w = layout_words, *end = w + NELEMS(layout_words);
        while (w < end && (strlen(w->go) > rest.n || memcmp(w->go, rest.p, strlen(w->go)) != 0)) w++;
        if (time_is_fraction(rest)) {
            i += time_fraction(b, rest, (int)((ms % 1000 + 1000) % 1000));
        } else if (w == end) {
            strbuf_add_char(b, (char)layout.p[i++]);
        } else {
            char out[32];
            if (w->strftime) strbuf_add(b, out, strftime(out, sizeof out, w->strftime, &tm));
            else time_word(b, w->go, &tm);
            i += strlen(w->go);
        }
    }
}

/* ---- printing ---- */

void tv_print_inside(struct strbuf *b, const struct tv *v)
{
    if (v->type == TV_NIL) strbuf_add_cstr(b, "<nil>");
    else tv_print(b, v);
}

static void print_many(struct strbuf *b, const struct tv *v)
{
    struct tv key, value;
    strbuf_add_cstr(b, v->type == TV_MAP ? "map[" : "[");
    for (int i = 0, n = 0; tv_element(v, &i, &key, &value); n++) {
        if (n) strbuf_add_char(b, ' ');
        if (v->type == TV_MAP) {
            tv_print(b, &key);
            strbuf_add_char(b, ':');
        }
        tv_print_inside(b, &value);
    }
    strbuf_add_char(b, ']');
}

void tv_print(struct strbuf *b, const struct tv *v)
{
    switch (v->type) {
    case TV_NIL:
        strbuf_add_cstr(b, "<no value>");
        break;
    case TV_TEXT:
        strbuf_add_slice(b, v->u.text);
        break;
    case TV_WHOLE:
        lag_json_whole(b, v->u.whole);
        break;
    case TV_UNSIGNED:
        lag_json_unsigned(b, v->u.u);
        break;
    case TV_LAG:
        strbuf_printf(b, "{%llu}", (unsigned long long)v->u.u);
        break;
    case TV_REAL:
        strbuf_printf(b, "%g", v->u.real);
        break;
    case TV_SINGLE:
        lag_json_single(b, (float)v->u.real);
        break;
    case TV_FLAG:
        strbuf_add_cstr(b, v->u.flag ? "true" : "false");
        break;
    case TV_STATUS:
        strbuf_add_cstr(b, judge_status_name(v->u.status));
        break;
    case TV_TIME:
        tv_print_time(b, v->u.whole, slice_cstr("2006-01-02 15:04:05.999 -0700 MST"));
        break;
    case TV_LIST:
    case TV_MAP:
        print_many(b, v);
        break;
    case TV_PARTITION:
        lag_json_partition(b, v->u.partition);
        break;
    case TV_COMMIT:
        lag_json_commit(b, v->u.commit);
        break;
    case TV_NOTICE:
        lag_json_group(b, v->u.notice->cluster, v->u.notice->group, v->u.notice->result, false);
        break;
    case TV_RESULT:
    case TV_PARTITIONS:
        lag_json_partitions(b, v->u.result, false);
        break;
    }
}

void tv_print_json(const struct lag_notice *notice, struct strbuf *b, const struct tv *v)
{
    struct tv key, value;
    switch (v->type) {
    case TV_NIL:
        strbuf_add_cstr(b, "null");
        break;
    case TV_TEXT:
        strbuf_add_json(b, v->u.text);
        break;
    case TV_STATUS:
        strbuf_add_json(b, slice_cstr(judge_status_name(v->u.status)));
        break;
    case TV_LAG:
        lag_json_unsigned(b, v->u.u);
        break;
    case TV_TIME:
        strbuf_add_char(b, '"');
        tv_print(b, v);
        strbuf_add_char(b, '"');
        break;
    case TV_RESULT:
        lag_json_group(b, notice->cluster, notice->group, v->u.result, false);
        break;
    case TV_LIST:
    case TV_MAP:
        strbuf_add_char(b, v->type == TV_MAP ? '{' : '[');
        for (int i = 0, n = 0; tv_element(v, &i, &key, &value); n++) {
            if (n) strbuf_add_char(b, ',');
            if (v->type == TV_MAP) {
                strbuf_add_json(b, key.u.text);
                strbuf_add_char(b, ':');
            }
            tv_print_json(notice, b, &value);
        }
        strbuf_add_char(b, v->type == TV_MAP ? '}' : ']');
        break;
    default:
        tv_print(b, v);
        break;
    }
}
