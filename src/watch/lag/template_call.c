/* The functions of templates: Go's own and Burrow's. */
#include "lag/template_int.h"

#include <stdio.h>

typedef bool fn_cb(struct tv_run *r, struct slice name, const struct tv *v, int n, struct tv *out);

static struct tv taken(struct tv_run *r, struct strbuf *b)
{
    struct tv v = tv_text(arena_slice_dup(r->arena, strbuf_slice(b)));
    strbuf_fini(b);
    return v;
}

/* Made of these; what has been escaped is as good as the template's own. */
static struct tv printed(struct tv_run *r, struct strbuf *b, const struct tv *v, int n)
{
    struct tv out = taken(r, b);
    out.whose = TV_TEMPLATES;
    for (int i = 0; i < n && r->escape == TV_PLAIN; i++)
        if (tv_whose(&v[i]) < out.whose) out.whose = tv_whose(&v[i]);
    return out;
}

static bool whole_in(const struct tv *v, __int128 *out)
{
    if (v->type == TV_WHOLE) *out = v->u.whole;
    else if (v->type == TV_UNSIGNED || v->type == TV_LAG) *out = v->u.u;
    else if (v->type == TV_STATUS) *out = v->u.status;
    else return false;
    return true;
}

static bool real_in(const struct tv *v, double *out)
{
    __int128 w;
    bool is_whole = whole_in(v, &w);
    if (!is_whole && v->type != TV_REAL && v->type != TV_SINGLE) return false;
    *out = is_whole ? (double)w : v->u.real;
    return true;
}

static bool one_of(char verb, const char *verbs)
{
    return verb && strchr(verbs, verb);
}

/* %d %s %v %q %x %t and the verbs of reals, with flags, width and precision. */
static void print_verb(unsigned how, struct strbuf *b, const char *spec, char verb, const struct tv *v)
{
    char fmt[40];
    __int128 w;
    double x;
    struct strbuf text = {0};
    if (one_of(verb, "dxXoc") && whole_in(v, &w)) {
        snprintf(fmt, sizeof fmt, "%%%sll%c", spec, verb == 'c' ? 'd' : verb);
        strbuf_printf(b, fmt, (long long)w);
    } else if (one_of(verb, "feEgG") && real_in(v, &x)) {
        snprintf(fmt, sizeof fmt, "%%%s%c", spec, verb);
        strbuf_printf(b, fmt, x);
    } else if (one_of(verb, "svqt")) {
        if (verb == 'q')
            tv_print_json(NULL, &text, v->type == TV_TEXT || v->type == TV_STATUS ? v : &(struct tv){0});
        else tv_print_escaped(how, &text, v, true);
        /* + and # ask Go for more names, 0 for zeros: no text has any of them. */
        snprintf(fmt, sizeof fmt, "%%%ss", spec + strspn(spec, "+#0 "));
        strbuf_printf(b, fmt, strbuf_cstr(&text));
    } else {
        strbuf_printf(b, "%%!%c(", verb);
        tv_print_escaped(how, b, v, true);
        strbuf_add_char(b, ')');
    }
    strbuf_fini(&text);
}

/* Flags, width and precision, as far as they stand at i; a width beyond 999 is cut. */
static size_t print_spec(struct slice f, size_t i, char spec[16])
{
    size_t n = 0;
    for (int part = 0; part < 3; part++) {
        static const char *const may[] = {"+-# 0", "0123456789", "0123456789"};
        if (part == 2) {
            if (i >= f.n || f.p[i] != '.') break;
            spec[n++] = (char)f.p[i++];
        }
        for (int kept = 0; i < f.n && one_of((char)f.p[i], may[part]); i++)
            if (kept++ < 3) spec[n++] = (char)f.p[i];
    }
    spec[n] = 0;
    return i;
}

static bool fn_printf(struct tv_run *r, struct slice name, const struct tv *v, int n, struct tv *out)
{
    if (!n || v->type != TV_TEXT) return tv_refuse(r, name, "the first argument must be a format string");
    struct strbuf b = {0};
    struct slice f = v->u.text;
    int arg = 1;
    for (size_t i = 0; i < f.n; i++) {
        if (f.p[i] != '%') {
            strbuf_add_char(&b, (char)f.p[i]);
            continue;
        }
        char spec[16];
        i = print_spec(f, i + 1, spec);
        char verb = i < f.n ? (char)f.p[i] : '!';
        if (verb == '%') strbuf_add_char(&b, '%');
        else if (arg >= n) strbuf_printf(&b, "%%!%c(MISSING)", verb);
        else print_verb(r->escape, &b, spec, verb, &v[arg++]);
    }
    *out = printed(r, &b, v, n);
    return true;
}

static bool fn_print(struct tv_run *r, struct slice name, const struct tv *v, int n, struct tv *out)
{
    bool line = name.n == 7;
    struct strbuf b = {0};
    for (int i = 0; i < n; i++) {
        if (i && (line || (v[i].type != TV_TEXT && v[i - 1].type != TV_TEXT))) strbuf_add_char(&b, ' ');
        tv_print_escaped(r->escape, &b, &v[i], true);
    }
    if (line) strbuf_add_char(&b, '\n');
    *out = printed(r, &b, v, n);
    return true;
}

static bool fn_len(struct tv_run *r, struct slice name, const struct tv *v, int n, struct tv *out)
{
    *out = tv_whole(n == 1 ? tv_length(v) : -1);
    return out->u.whole >= 0 || tv_refuse(r, name, "one string, list or map is expected");
}

static bool fn_index(struct tv_run *r, struct slice name, const struct tv *v, int n, struct tv *out)
{
    if (!n) return tv_refuse(r, name, "a list or a map is expected");
    struct tv at = v[0], key;
    for (int i = 1; i < n; i++) {
        if (at.type == TV_MAP && v[i].type == TV_TEXT) {
            const struct tv *found = tv_map_find(&at, v[i].u.text);
            at = found ? *found : tv_text(slice_of("", 0));
            continue;
        }
        __int128 skip;
        int next = 0;
        if (!whole_in(&v[i], &skip) || tv_length(&at) < 0 || at.type == TV_TEXT || at.type == TV_MAP)
            return tv_refuse(r, name, "a list and a number, or a map and a string, are expected");
        if (skip < 0 || skip >= tv_length(&at)) {
            *out = (struct tv){0};
            return true;
        }
        struct tv value;
        do tv_element(&at, &next, &key, &value);
        while (skip--);
        at = value;
    }
    *out = at;
    return true;
}

/* -1, 0, 1; 2: these two cannot be compared. */
static int compare(const struct tv *a, const struct tv *b)
{
    __int128 x, y;
    double p, q;
    if (whole_in(a, &x) && whole_in(b, &y)) return (x > y) - (x < y);
    if (real_in(a, &p) && real_in(b, &q)) return (p > q) - (p < q);
    if (a->type == TV_TEXT && b->type == TV_TEXT) {
        int c = slice_cmp(a->u.text, b->u.text);
        return (c > 0) - (c < 0);
    }
    if (a->type == TV_FLAG && b->type == TV_FLAG) return a->u.flag - b->u.flag;
    if (a->type == TV_NIL || b->type == TV_NIL) return a->type != b->type;
    return 2;
}

static bool fn_compare(struct tv_run *r, struct slice name, const struct tv *v, int n, struct tv *out)
{
    bool eq = slice_eq_cstr(name, "eq"), yes = false;
    if (n < 2 || (n > 2 && !eq)) return tv_refuse(r, name, "two values are expected");
    for (int i = 1; i < n && !yes; i++) {
        int c = compare(&v[0], &v[i]);
        if (c == 2) return tv_refuse(r, name, "a number and a string cannot be compared");
        if (eq) yes = c == 0;
        else if (name.p[0] == 'n') yes = c != 0;
        else yes = name.p[0] == 'l' ? c < 0 : c > 0;
        if (name.p[0] != 'n' && name.p[1] == 'e') yes |= c == 0;
    }
    *out = (struct tv){.type = TV_FLAG, .u.flag = yes};
    return true;
}

/* Nobody has decided on the way: the last value is it. */
static bool fn_last(struct tv_run *r, struct slice name, const struct tv *v, int n, struct tv *out)
{
    if (!n) return tv_refuse(r, name, "a value is expected");
    *out = v[n - 1];
    return true;
}

static bool fn_not(struct tv_run *r, struct slice name, const struct tv *v, int n, struct tv *out)
{
    if (n != 1) return tv_refuse(r, name, "one value is expected");
    *out = (struct tv){.type = TV_FLAG, .u.flag = !tv_true(v)};
    return true;
}

static bool fn_maths(struct tv_run *r, struct slice name, const struct tv *v, int n, struct tv *out)
{
    __int128 a, b;
    if (n != 2 || !whole_in(&v[0], &a) || !whole_in(&v[1], &b))
        return tv_refuse(r, name, "two whole numbers are expected");
    *out = (struct tv){0};
    if (name.p[0] == 'd' && b == 0) return true;
    __int128 x = name.p[0] == 'a' ? a + b : name.p[0] == 'd' ? a / b : a - b;
    if (slice_eq_cstr(name, "multiply")) x = (__int128)((unsigned __int128)a * (unsigned __int128)b);
    *out = tv_whole((int64_t)(uint64_t)x);
    return true;
}

static bool fn_json(struct tv_run *r, struct slice name, const struct tv *v, int n, struct tv *out)
{
    if (n != 1) return tv_refuse(r, name, "one value is expected");
    struct strbuf b = {0};
    tv_print_json(r->notice, &b, v);
    *out = taken(r, &b);
    return true;
}

static bool fn_maxlag(struct tv_run *r, struct slice name, const struct tv *v, int n, struct tv *out)
{
    if (n != 1 || (v->type != TV_PARTITION && v->type != TV_NIL))
        return tv_refuse(r, name, "a partition is expected");
    *out = tv_unsigned(v->type == TV_NIL ? 0 : v->u.partition->current_lag);
    return true;
}

static bool fn_time(struct tv_run *r, struct slice name, const struct tv *v, int n, struct tv *out)
{
    __int128 ms = 0;
    bool is_time = n == 2 && v->type == TV_TIME;
    if (n != 2 || v[1].type != TV_TEXT || (!is_time && !whole_in(&v[0], &ms)))
        return tv_refuse(r, name, "a time and a layout are expected");
    struct strbuf b = {0};
    tv_print_time(&b, is_time ? v->u.whole : (int64_t)ms, v[1].u.text);
    *out = taken(r, &b);
    out->whose = v[1].whose;
    return true;
}

static bool fn_counts(struct tv_run *r, struct slice name, const struct tv *v, int n, struct tv *out)
{
    static const struct {
        const char *name;
        enum judge_status status;
    } kinds[] = {{"rewind", JUDGE_REWIND},
                 {"stall", JUDGE_STALL},
                 {"stop", JUDGE_STOP},
                 {"unknown", JUDGE_ERR},
                 {"warn", JUDGE_WARN}};
    if (n != 1 || v->type != TV_PARTITIONS) return tv_refuse(r, name, ".Result.Partitions is expected");
    struct tv_pair *m = arena_zalloc(r->arena, NELEMS(kinds), sizeof *m);
    for (size_t i = 0; i < NELEMS(kinds); i++) {
        m[i] = (struct tv_pair){slice_cstr(kinds[i].name), tv_whole(0)};
        for (int j = 0; j < v->u.result->partitions_n; j++)
            m[i].value.u.whole += v->u.result->partitions[j].status == kinds[i].status;
    }
    *out = (struct tv){.type = TV_MAP, .n = NELEMS(kinds), .u.map = m};
    return true;
}

/* Partitions stand sorted by topic, so that one seen already was the last. */
static bool fn_topics(struct tv_run *r, struct slice name, const struct tv *v, int n, struct tv *out)
{
    static const enum judge_status sorted[] = {JUDGE_REWIND, JUDGE_STALL, JUDGE_STOP, JUDGE_WARN};
    if (n != 1 || v->type != TV_PARTITIONS) return tv_refuse(r, name, ".Result.Partitions is expected");
    const struct judge_group *g = v->u.result;
    struct tv_pair *m = arena_zalloc(r->arena, NELEMS(sorted), sizeof *m);
    int kinds_n = 0;
    for (size_t i = 0; i < NELEMS(sorted); i++) {
        struct tv *topics = NULL;
        int topics_n = 0;
        const struct lag_name *last = NULL;
        for (int j = 0; j < g->partitions_n; j++) {
            const struct judge_partition *p = &g->partitions[j];
            if (p->status != sorted[i] || p->topic == last) continue;
            if (!topics) topics = arena_zalloc(r->arena, (size_t)(g->partitions_n - j), sizeof *topics);
            topics[topics_n++] = tv_text(lag_name_slice(p->topic));
            last = p->topic;
        }
        if (topics_n)
            m[kinds_n++] = (struct tv_pair){slice_cstr(judge_status_name(sorted[i])),
                                            {.type = TV_LIST, .n = topics_n, .u.list = topics}};
    }
    *out = (struct tv){.type = TV_MAP, .n = kinds_n, .u.map = m};
    return true;
}

static const struct function {
    const char *name;
    fn_cb *call;
    bool needs; /* its arguments: without one of them it has no value either */
} functions[] = {
    {"printf", fn_printf, false},
    {"print", fn_print, false},
    {"println", fn_print, false},
    {"jsonencoder", fn_json, false},
    {"eq", fn_compare, false},
    {"ne", fn_compare, false},
    {"and", fn_last, false},
    {"or", fn_last, false},
    {"not", fn_not, false},
    {"maxlag", fn_maxlag, false},
    {"lt", fn_compare, true},
    {"le", fn_compare, true},
    {"gt", fn_compare, true},
    {"ge", fn_compare, true},
    {"len", fn_len, true},
    {"index", fn_index, true},
    {"add", fn_maths, true},
    {"minus", fn_maths, true},
    {"multiply", fn_maths, true},
    {"divide", fn_maths, true},
    {"formattimestamp", fn_time, true},
    {"Format", fn_time, true}, /* {{.Start.Format "..."}} */
    {"partitioncounts", fn_counts, true},
    {"topicsbystatus", fn_topics, true},
};

static const struct function *function(struct slice name)
{
    for (size_t i = 0; i < NELEMS(functions); i++)
        if (slice_eq_cstr(name, functions[i].name)) return &functions[i];
    return NULL;
}

bool tv_function_known(struct slice name)
{
    return function(name) && name.p[0] >= 'a';
}

bool tv_call(struct tv_run *r, struct slice name, const struct tv *args, int args_n, struct tv *out)
{
    const struct function *f = function(name);
    if (!f) return tv_refuse(r, name, "this takes no arguments");
    /* What a notice lacks (a partition with the most lag, when there is none) leaves a gap in its text; Go
     * would give up. */
    *out = (struct tv){0};
    for (int i = 0; f->needs && i < args_n; i++)
        if (args[i].type == TV_NIL) return true;
    return f->call(r, name, args, args_n, out);
}
