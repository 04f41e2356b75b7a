/* Reads a template into a tree and walks it. What stands between {{ and }} is a pipeline; `a | f b` is f b a,
 * so that a pipeline is one expression. Variables have numbered places, of which 0 is $, the notice. */
#include "lag/template.h"

#include "lag/template_int.h"

#include <errno.h>
#include <stdlib.h>

#define DEPTH_MAX 50
#define ARGS_MAX 16
#define VARIABLES_MAX 32
#define STEPS_MAX 2000000
#define OUT_BYTES_MAX ((size_t)1 << 20)

enum expr_type { E_VALUE, E_DOT, E_VARIABLE, E_FIELD, E_CALL };
struct expr {
    enum expr_type type;
    int line, place, args_n;
    struct tv value;
    struct slice name;
    struct expr *of;   /* E_FIELD: whose; with arguments it is a method */
    struct expr *args; /* chained by next */
    struct expr *next;
};
enum node_type { N_TEXT, N_PRINT, N_SET, N_IF, N_WITH, N_RANGE };
struct node {
    enum node_type type;
    struct node *next, *body, *other;
    struct slice text;
    struct expr *pipe;
    int place, key_place; /* of variables; -1: none */
};
struct lag_template {
    struct arena arena;
    struct node *first;
};

/* ---- reading ---- */

struct reader {
    struct arena *arena;
    const char *at, *end, *counted;
    int line, depth;
    struct slice variables[VARIABLES_MAX];
    int variables_n;
    bool trim; /* the last action ended in -}} */
    struct strbuf *why;
    bool failed;
};

static int line_now(struct reader *r)
{
    for (; r->counted < r->at; r->counted++) r->line += *r->counted == '\n';
    return r->line;
}

static void *fail(struct reader *r, const char *sentence, struct slice about)
{
    if (!r->failed) {
        strbuf_printf(r->why, "%d: ", line_now(r));
        if (about.p) strbuf_printf(r->why, "%.*s: ", (int)min_size(about.n, 60), (const char *)about.p);
        strbuf_add_cstr(r->why, sentence);
    }
    r->failed = true;
    return NULL;
}
#define FAIL(r, sentence) fail(r, sentence, (struct slice){0})

static int peek(const struct reader *r, size_t i)
{
    return (size_t)(r->end - r->at) > i ? (unsigned char)r->at[i] : -1;
}

static bool blank(int c)
{
    return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

static void blanks(struct reader *r)
{
    while (blank(peek(r, 0))) r->at++;
}

static bool letter(int c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_' || c >= 0x80;
}

static struct slice word(struct reader *r)
{
    const char *from = r->at;
    while (letter(peek(r, 0)) || (r->at > from && peek(r, 0) >= '0' && peek(r, 0) <= '9')) r->at++;
    return slice_of(from, (size_t)(r->at - from));
}

/* }} or -}}; taken: also goes past it. */
static bool action_end(struct reader *r, bool taken)
{
    blanks(r);
    bool trims = peek(r, 0) == '-' && peek(r, 1) == '}' && peek(r, 2) == '}' && blank(r->at[-1]);
    if (!trims && !(peek(r, 0) == '}' && peek(r, 1) == '}')) return false;
    if (taken) {
        r->at += trims ? 3 : 2;
        r->trim = trims;
    }
    return true;
}

static struct expr *expr_new(struct reader *r, enum expr_type type)
{
    struct expr *e = arena_zalloc(r->arena, 1, sizeof *e);
    e->type = type;
    e->line = line_now(r);
    return e;
}

static struct expr *quoted(struct reader *r)
{
    char quote = *r->at++;
    struct expr *e = expr_new(r, E_VALUE);
    char *out = arena_alloc(r->arena, (size_t)(r->end - r->at) + 1);
    size_t n = 0;
    for (;; r->at++) {
        int c = peek(r, 0);
        if (c < 0 || (c == '\n' && quote != '`')) return FAIL(r, "unterminated string");
        if (c == quote) break;
        if (c == '\\' && quote != '`') {
            static const char from[] = "ntr\\\"'", to[] = "\n\t\r\\\"'";
            r->at++;
            const char *known = peek(r, 0) > 0 ? strchr(from, peek(r, 0)) : NULL;
            if (!known) return FAIL(r, "only the escapes \\n \\t \\r \\\\ \\\" \\' are supported");
            c = (unsigned char)to[known - from];
        }
        out[n++] = (char)c;
    }
    r->at++;
    e->value = (struct tv){.type = TV_TEXT, .whose = TV_TEMPLATES, .u.text = slice_of(out, n)};
    return e;
}

static struct expr *number(struct reader *r)
{
    char text[40];
    size_t n = 0;
    while (n < sizeof text - 1 && peek(r, 0) > 0 && strchr("0123456789+-.eExXabcdfABCDF", peek(r, 0)))
        text[n++] = *r->at++;
    text[n] = 0;
    struct expr *e = expr_new(r, E_VALUE);
    char *end;
    errno = 0;
    e->value = (struct tv){.type = TV_WHOLE, .u.whole = strtoll(text, &end, 0)};
    if (n && !*end && !errno) return e;
    e->value = (struct tv){.type = TV_REAL, .u.real = strtod(text, &end)};
    return n && !*end ? e : FAIL(r, "this is not a number");
}

static struct expr *pipeline(struct reader *r);

static struct expr *variable(struct reader *r)
{
    r->at++;
    struct slice name = word(r);
    struct expr *e = expr_new(r, E_VARIABLE);
    for (int i = r->variables_n - 1; i >= 0; i--) {
        e->place = i;
        if (slice_eq(r->variables[i], name)) return e;
    }
    return fail(r, "there is no such variable", name);
}

static struct expr *name_or_function(struct reader *r)
{
    struct slice name = word(r);
    struct expr *e = expr_new(r, E_VALUE);
    e->name = name;
    if (slice_eq_cstr(name, "true") || slice_eq_cstr(name, "false")) {
        e->value = (struct tv){.type = TV_FLAG, .u.flag = name.n == 4};
    } else if (!slice_eq_cstr(name, "nil")) {
        e->type = E_CALL;
        if (!tv_function_known(name)) return fail(r, "there is no such function", name);
    }
    return e;
}

static struct expr *operand(struct reader *r)
{
    struct expr *e;
    int c = peek(r, 0);
    if (c == '(') {
        r->at++;
        e = pipeline(r);
        blanks(r);
        if (r->failed || peek(r, 0) != ')') return FAIL(r, ") is missing");
        r->at++;
    } else if (c == '.' && !(peek(r, 1) >= '0' && peek(r, 1) <= '9')) {
        e = expr_new(r, E_DOT);
        if (!letter(peek(r, 1))) r->at++;
    } else if (c == '$') {
        e = variable(r);
    } else if (c == '"' || c == '`') {
        e = quoted(r);
    } else if (letter(c)) {
        e = name_or_function(r);
    } else if (c == '-' || c == '+' || c == '.' || (c >= '0' && c <= '9')) {
        e = number(r);
    } else {
        return FAIL(r, "a value is expected here");
    }
    while (!r->failed && peek(r, 0) == '.' && letter(peek(r, 1))) {
        r->at++;
        struct expr *f = expr_new(r, E_FIELD);
        f->of = e;
        f->name = word(r);
        e = f;
    }
    return r->failed ? NULL : e;
}

static void argument(struct reader *r, struct expr *to, struct expr *arg)
{
    if (!arg) return;
    bool method = to->type == E_FIELD && slice_eq_cstr(to->name, "Format");
    if ((to->type != E_CALL && !method) || to->args_n == ARGS_MAX) {
        FAIL(r, "wrong number of arguments");
        return;
    }
    struct expr **at = &to->args;
    while (*at) at = &(*at)->next;
    *at = arg;
    to->args_n++;
}

static struct expr *command(struct reader *r)
{
    blanks(r);
    bool bracket = peek(r, 0) == '(';
    struct expr *e = operand(r);
    while (!r->failed && !action_end(r, false) && !strchr("|),:=", peek(r, 0) > 0 ? peek(r, 0) : '|')) {
        if (!blank(r->at[-1])) return FAIL(r, "a space is missing between two values");
        if (bracket && e->type == E_CALL) return FAIL(r, "an expression in parentheses takes no arguments");
        argument(r, e, operand(r));
    }
    return r->failed ? NULL : e;
}

static struct expr *pipeline(struct reader *r)
{
    if (++r->depth > DEPTH_MAX) return FAIL(r, "the expression is nested too deeply");
    struct expr *e = command(r);
    for (int links = 0; !r->failed && (blanks(r), peek(r, 0) == '|'); links++) {
        r->at++;
        struct expr *f = command(r);
        if (!r->failed) argument(r, f, e);
        if (links > DEPTH_MAX) return FAIL(r, "this pipeline is too long");
        e = f;
    }
    r->depth--;
    return r->failed ? NULL : e;
}

static int declare(struct reader *r, struct slice name)
{
    if (r->variables_n == VARIABLES_MAX) {
        FAIL(r, "there are too many variables");
        return -1;
    }
    r->variables[r->variables_n] = name;
    return r->variables_n++;
}

/* $x := pipeline, $i, $x := pipeline (range), $x = pipeline, or a pipeline alone. */
static void assignment(struct reader *r, struct node *n)
{
    const char *from = r->at;
    struct slice names[2];
    int names_n = 0;
    while (names_n < 2 && (blanks(r), peek(r, 0) == '$')) {
        r->at++;
        names[names_n++] = word(r);
        blanks(r);
        if (peek(r, 0) != ',') break;
        r->at++;
    }
    bool declares = peek(r, 0) == ':' && peek(r, 1) == '=';
    if (!names_n || (!declares && peek(r, 0) != '=')) {
        r->at = from;
        n->pipe = pipeline(r);
        return;
    }
    if (names_n == 2 && n->type != N_RANGE) {
        FAIL(r, "only range yields two values");
        return;
    }
    const char *value_at = r->at + (declares ? 2 : 1);
    if (!declares) {
        r->at = from;
        struct expr *v = variable(r);
        n->place = v ? v->place : -1;
    }
    r->at = value_at;
    n->pipe = pipeline(r);
    if (names_n == 2) n->key_place = declare(r, names[0]);
    if (declares) n->place = declare(r, names[names_n - 1]);
    if (n->type == N_PRINT) n->type = N_SET;
}

enum list_end { END_OF_TEXT, END_END, END_ELSE };
static enum list_end node_list(struct reader *r, struct node **to);

/* Behind the word if, with or range: its pipeline, what is in it, and what is in its else. */
static void block(struct reader *r, struct node *n)
{
    int variables_n = r->variables_n;
    assignment(r, n);
    if (!r->failed && !action_end(r, true)) FAIL(r, "}} is missing");
    if (r->failed || ++r->depth > DEPTH_MAX) {
        FAIL(r, "blocks are nested too deeply");
        return;
    }
    enum list_end end = node_list(r, &n->body);
    if (!r->failed && end == END_ELSE) {
        struct slice more = word(r);
        if (slice_eq_cstr(more, "if") || slice_eq_cstr(more, "with")) {
            /* {{else if x}}: one end closes both */
            n->other = arena_zalloc(r->arena, 1, sizeof *n);
            *n->other = (struct node){.type = more.n == 2 ? N_IF : N_WITH, .place = -1, .key_place = -1};
            block(r, n->other);
            end = END_END;
        } else if (more.n || !action_end(r, true)) {
            FAIL(r, "}} is missing after else");
        } else {
            end = node_list(r, &n->other);
        }
    }
    if (!r->failed && end != END_END) FAIL(r, "{{end}} is missing");
    r->variables_n = variables_n;
    r->depth--;
}

/* Plain text up to the next {{, without the blanks that {{- and -}} take. */
static void text(struct reader *r, struct node ***to)
{
    const char *from = r->at, *open = memmem(r->at, (size_t)(r->end - r->at), "{{", 2);
    if (r->trim)
        while (from < r->end && blank(*from)) from++;
    r->trim = false;
    const char *until = open ? open : r->end;
    r->at = open ? open + 2 : r->end;
    if (open && peek(r, 0) == '-' && blank(peek(r, 1))) {
        r->at += 2;
        while (until > from && blank(until[-1])) until--;
    }
    if (until <= from) return;
    struct node *n = arena_zalloc(r->arena, 1, sizeof *n);
    n->text = slice_of(from, (size_t)(until - from));
    **to = n;
    *to = &n->next;
}

static bool comment(struct reader *r)
{
    if (peek(r, 0) != '/' || peek(r, 1) != '*') return false;
    const char *end = memmem(r->at + 2, (size_t)(r->end - r->at - 2), "*/", 2);
    if (!end) return !FAIL(r, "unterminated comment");
    r->at = end + 2;
    if (!action_end(r, true)) FAIL(r, "}} is missing after a comment");
    return true;
}

static enum list_end node_list(struct reader *r, struct node **to)
{
    static const struct {
        const char *word;
        enum node_type type;
    } blocks[] = {{"if", N_IF}, {"with", N_WITH}, {"range", N_RANGE}};
    while (!r->failed) {
        text(r, &to);
        if (r->at == r->end) return END_OF_TEXT;
        blanks(r);
        if (comment(r)) continue;
        const char *from = r->at;
        struct slice first = word(r);
        if (slice_eq_cstr(first, "end")) {
            if (!action_end(r, true)) FAIL(r, "}} is missing after end");
            return END_END;
        }
        blanks(r);
        if (slice_eq_cstr(first, "else")) return END_ELSE;
        struct node *n = arena_zalloc(r->arena, 1, sizeof *n);
        *n = (struct node){.type = N_PRINT, .place = -1, .key_place = -1};
        for (size_t i = 0; i < NELEMS(blocks); i++)
            if (slice_eq_cstr(first, blocks[i].word)) n->type = blocks[i].type;
        if (n->type == N_PRINT) {
            r->at = from;
            assignment(r, n);
            if (!r->failed && !action_end(r, true)) FAIL(r, "}} is missing");
        } else {
            block(r, n);
        }
        *to = n;
        to = &n->next;
    }
    return END_OF_TEXT;
}

/* ---- walking ---- */

struct walker {
    struct tv_run run;
    struct tv variables[VARIABLES_MAX];
    int steps, line; /* line: of what went wrong */
    struct strbuf *out;
    size_t out_max;
    struct tv_place place;
};

static bool step(struct walker *w, int line)
{
    if (w->line) return false;
    if (w->steps-- > 0 && w->out->n <= w->out_max) return true;
    strbuf_add_cstr(w->run.why, "the template exceeds the execution or output limit");
    w->line = line;
    return false;
}

static bool eval(struct walker *w, const struct expr *e, const struct tv *dot, struct tv *out);

static bool eval_call(struct walker *w, const struct expr *e, const struct tv *dot, struct tv *out)
{
    struct tv args[ARGS_MAX + 1];
    int n = 0;
    struct slice name = e->name;
    if (e->type == E_FIELD) {
        /* A method is a function whose first argument is its object. */
        if (!eval(w, e->of, dot, &args[n++])) return false;
    }
    for (const struct expr *a = e->args; a; a = a->next) {
        if (!eval(w, a, dot, &args[n])) return false;
        /* The rest does not matter then, and may be wrong. */
        bool decided = (slice_eq_cstr(name, "and") && !tv_true(&args[n])) ||
                       (slice_eq_cstr(name, "or") && tv_true(&args[n]));
        if (decided) {
            *out = args[n];
            return true;
        }
        n++;
    }
    return tv_call(&w->run, name, args, n, out);
}

static bool eval(struct walker *w, const struct expr *e, const struct tv *dot, struct tv *out)
{
    if (!step(w, e->line)) return false;
    bool ok = true;
    struct tv of;
    switch (e->type) {
    case E_VALUE:
        *out = e->value;
        break;
    case E_DOT:
        *out = *dot;
        break;
    case E_VARIABLE:
        *out = w->variables[e->place];
        break;
    case E_FIELD:
        if (e->args_n) ok = eval_call(w, e, dot, out);
        else ok = eval(w, e->of, dot, &of) && tv_field(&w->run, &of, e->name, out);
        break;
    case E_CALL:
        ok = eval_call(w, e, dot, out);
        break;
    }
    if (!ok && !w->line) w->line = e->line;
    return ok;
}

static void walk(struct walker *w, const struct node *n, const struct tv *dot);

static void walk_range(struct walker *w, const struct node *n, const struct tv *over, const struct tv *dot)
{
    struct tv key, value;
    int64_t count = 0;
    for (int i = 0; !w->line && tv_element(over, &i, &key, &value); count++) {
        if (over->type != TV_MAP) key = (struct tv){.type = TV_WHOLE, .u.whole = count};
        if (n->place >= 0) w->variables[n->place] = value;
        if (n->key_place >= 0) w->variables[n->key_place] = key;
        if (!step(w, n->pipe->line)) return;
        walk(w, n->body, &value);
    }
    if (!count) walk(w, n->other, dot);
}

static void print(struct walker *w, const struct tv *v)
{
    size_t had = w->out->n;
    tv_print_escaped(w->run.escape, w->out, v, false);
    if (w->out->n > had && tv_whose(v) == TV_TEMPLATES)
        tv_place_follow(&w->place, slice_of(w->out->s + had, w->out->n - had));
}
static void walk(struct walker *w, const struct node *n, const struct tv *dot)
{
    for (; n && !w->line; n = n->next) {
        struct tv v = {0};
        if (n->type == N_TEXT) {
            strbuf_add_slice(w->out, n->text);
            tv_place_follow(&w->place, n->text);
            continue;
        }
        w->run.escape = n->type == N_PRINT ? tv_place_escape(&w->place) : TV_PLAIN;
        if (!eval(w, n->pipe, dot, &v)) return;
        if (n->place >= 0 && n->type != N_RANGE) w->variables[n->place] = v;
        if (n->type == N_PRINT) print(w, &v);
        else if (n->type == N_RANGE) walk_range(w, n, &v, dot);
        else if (n->type != N_SET)
            walk(w, tv_true(&v) ? n->body : n->other, n->type == N_WITH && tv_true(&v) ? &v : dot);
    }
}

int lag_template_run(const struct lag_template *t, const struct lag_notice *notice, enum lag_place place,
                     struct strbuf *out, struct strbuf *why)
{
    struct arena arena;
    struct strbuf sentence = {0};
    struct tv dot = {.type = TV_NOTICE, .u.notice = notice};
    struct walker w = {.run = {&arena, notice, &sentence, TV_PLAIN},
                       .steps = STEPS_MAX,
                       .out = out,
                       .place = {.kind = place}};
    size_t had = out->n;
    w.out_max = had + OUT_BYTES_MAX;
    w.variables[0] = dot;
    arena_init(&arena);
    walk(&w, t->first, &dot);
    arena_fini(&arena);
    if (w.line) {
        strbuf_printf(why, "%d: %s", w.line, strbuf_cstr(&sentence));
        out->n = had;
        if (out->s) out->s[had] = 0;
    }
    strbuf_fini(&sentence);
    return w.line ? -1 : 0;
}

/* Names that do not exist show only when a template runs: once with a partition in trouble, once without. */
static int try_out(const struct lag_template *t, struct strbuf *why)
{
    struct lag_name *topic = xcalloc(1, sizeof *topic + 1);
    struct judge_partition p = {.topic = topic,
                                .status = JUDGE_STOP,
                                .complete = 1,
                                .commits_n = 2,
                                .start = {.lag = 1},
                                .end = {.lag = 1},
                                .current_lag = 1};
    struct judge_group bad = {.status = JUDGE_ERR, .partitions = &p, .partitions_n = 1, .total_lag = 1};
    struct judge_group good = {.status = JUDGE_OK, .complete = 1, .max_lag = -1};
    struct lag_notice n = {.cluster = "c", .group = slice_cstr("g"), .id = "i", .result = &bad};
    struct strbuf out = {0};
    int rc = lag_template_run(t, &n, LAG_PLACE_BODY, &out, why);
    n.result = &good;
    if (!rc) rc = lag_template_run(t, &n, LAG_PLACE_BODY, &out, why);
    strbuf_fini(&out);
    free(topic);
    return rc;
}

struct lag_template *lag_template_new(struct slice source, struct strbuf *why)
{
    struct lag_template *t = xcalloc(1, sizeof *t);
    arena_init(&t->arena);
    source =
        arena_slice_dup(&t->arena, source.n ? source : slice_of("", 0)); /* names stay where they stand */
    const char *p = (const char *)source.p;
    struct reader r = {.arena = &t->arena, .at = p, .counted = p, .end = p + source.n, .line = 1, .why = why};
    r.variables[r.variables_n++] = slice_of("", 0); /* $ */
    enum list_end end = node_list(&r, &t->first);
    if (!r.failed && end != END_OF_TEXT) FAIL(&r, "unmatched {{end}} or {{else}}");
    if (!r.failed && !try_out(t, why)) return t;
    lag_template_free(t);
    return NULL;
}

void lag_template_free(struct lag_template *t)
{
    if (t) arena_fini(&t->arena);
    free(t);
}
