#include "base/form.h"
#include "base/err.h"
#include "base/text.h"

#include <math.h>
#include <stdlib.h>
#include <strings.h>

#define SECONDS_MAX 100000000
#define UNITS_MAX 100000
#define BLANKS " \t\r\n"

void form_refuse(struct form *x, const struct toml *at, const char *fmt, ...)
{
    va_list ap;
    if (x->rc) return;
    x->rc = ERR_INVALID_CONFIG;
    strbuf_printf(x->why, "%s:%d: ", x->path, at->line);
    if (x->section) strbuf_printf(x->why, "%s ", x->section);
    va_start(ap, fmt);
    strbuf_vprintf(x->why, fmt, ap);
    va_end(ap);
}

void form_fail(struct form *x, const struct toml *at, const char *subject, const char *problem)
{
    form_refuse(x, at, "%s %s", subject, problem);
}

/* ---- single values ---- */
/* Returns NULL if the style does not take the value for a text. */
static const char *text_of(const struct form *x, const struct toml *t)
{
    if (t->type == TOML_TEXT) return (const char *)t->u.text.p;
    if (x->style != FORM_BURROW) return NULL;
    if (t->type == TOML_WHOLE) return arena_printf(x->arena, "%lld", (long long)t->u.whole);
    if (t->type == TOML_REAL) return arena_printf(x->arena, "%.17g", t->u.real);
    return t->type != TOML_FLAG ? NULL : t->u.flag ? "true" : "false";
}

/* Returns NULL unless the style takes the value for a number or flag in quotes. */
static const char *quoted_of(const struct form *x, const struct toml *t)
{
    return x->style == FORM_MOLDAU ? NULL : text_of(x, t);
}

static bool whole_of(const struct form *x, const struct toml *t, int64_t *out)
{
    const char *quoted = quoted_of(x, t);
    *out = t->type == TOML_WHOLE ? t->u.whole : 0;
    if (t->type == TOML_WHOLE) return true;
    return quoted && (*quoted ? text_i64(slice_cstr(quoted), out) : x->style == FORM_BURROW);
}

static int64_t whole_read(struct form *x, const struct toml *t, const struct form_field *f)
{
    int64_t n;
    bool is_bounded = f->least || f->most;
    if (whole_of(x, t, &n) && (!is_bounded || (n >= f->least && n <= f->most))) return n;
    if (!is_bounded) form_fail(x, t, t->key, "must be a whole number");
    else
        form_refuse(x, t, "%s must be a whole number from %lld to %lld", t->key, (long long)f->least,
                    (long long)f->most);
    return f->least;
}

static double real_read(struct form *x, const struct toml *t)
{
    const char *quoted = quoted_of(x, t);
    char *end = NULL;
    double n = t->type == TOML_REAL ? t->u.real : t->type == TOML_WHOLE ? (double)t->u.whole : NAN;
    if (quoted && *quoted) n = strtod(quoted, &end);
    if (!isfinite(n) || (end && *end)) form_fail(x, t, t->key, "must be a number");
    return n;
}

static bool flag_read(struct form *x, const struct toml *t)
{
    static const char *const words[] = {"false", "true", "0", "1", "f", "t", ""}; /* from "0" on, Burrow's */
    const char *quoted = quoted_of(x, t);
    if (t->type == TOML_FLAG) return t->u.flag;
    for (size_t i = 0; quoted && i < (x->style == FORM_BURROW ? NELEMS(words) : 2); i++)
        if (strcasecmp(quoted, words[i]) == 0) return i % 2;
    form_fail(x, t, t->key, "must be true or false");
    return false;
}

/* Returns -1 unless the value is a number of seconds, or a text such as 90s, 5m, 6h or 14d. */
static int64_t duration_of(const struct form *x, const struct toml *t)
{
    static const char units[] = "smhd";
    static const int64_t units_ms[] = {1000, 60000, 3600000, 86400000};
    int64_t n;
    if (whole_of(x, t, &n)) return n >= 0 && n < SECONDS_MAX ? n * 1000 : -1;
    if (t->type != TOML_TEXT || !t->u.text.n) return -1;
    const struct slice number = slice_of(t->u.text.p, t->u.text.n - 1);
    const char *unit = strchr(units, t->u.text.p[number.n]);
    return unit && text_i64(number, &n) && n >= 0 && n < UNITS_MAX ? n * units_ms[unit - units] : -1;
}

static int64_t duration_read(struct form *x, const struct toml *t, const struct form_field *f)
{
    int64_t ms = duration_of(x, t);
    if (ms < 0) form_fail(x, t, t->key, "must be a duration: 30s, 5m, 2h, 1d, or a number of seconds");
    else if (ms < f->least * 1000)
        form_refuse(x, t, "%s must be at least %lld s", t->key, (long long)f->least);
    return ms;
}

static unsigned choice_read(struct form *x, const struct toml *t, const struct form_field *f)
{
    const char *text = text_of(x, t), *all = "";
    for (unsigned i = 0; f->choices[i]; i++) {
        if (text && strcasecmp(f->choices[i], text) == 0) return i;
        all = arena_printf(x->arena, "%s%s%s", all, i ? ", " : "", f->choices[i]);
    }
    form_refuse(x, t, "%s must be one of %s", t->key, all);
    return 0;
}

static const char *text_read(struct form *x, const struct toml *t, enum form_kind kind)
{
    const char *text = text_of(x, t), *slash = strrchr(x->path, '/');
    if (!text)
        form_fail(x, t, t->key, kind == FORM_PATH ? "must be a path in quotes" : "must be text in quotes");
    else if (kind == FORM_NAME && !text[strspn(text, BLANKS)])
        form_fail(x, t, t->key, "must not have an empty name");
    else if (kind == FORM_PATH && slash && *text != '/')
        return arena_printf(x->arena, "%.*s%s", (int)(slash + 1 - x->path), x->path, text);
    return text ? text : "";
}

/* ---- lists ---- */
static size_t entries_of(const struct toml *t)
{
    size_t n = 0;
    for (t = t->u.in.first; t; t = t->next) n++;
    return n;
}

static struct form_texts words_of(struct form *x, const char *text)
{
    struct form_texts out = {.v = arena_zalloc(x->arena, strlen(text) / 2 + 2, sizeof *out.v)};
    if (x->style != FORM_BURROW) out.v[out.n++] = text;
    for (size_t n; x->style == FORM_BURROW && *(text += strspn(text, BLANKS)); text += n) {
        n = strcspn(text, BLANKS);
        out.v[out.n++] = arena_strndup(x->arena, text, n);
    }
    return out;
}

static struct form_texts texts_read(struct form *x, const struct toml *t, bool pairs)
{
    const char *single = pairs ? NULL : quoted_of(x, t);
    if (single) return words_of(x, single);
    bool is_list = t->type == (pairs ? TOML_TABLE : TOML_ARRAY);
    struct form_texts out = {
        .v = arena_zalloc(x->arena, 2 * (is_list ? entries_of(t) : 0) + 1, sizeof *out.v)};
    if (!is_list)
        form_fail(x, t, t->key,
                  pairs ? "must be a table such as { name = \"value\" }"
                        : "must be a list such as [\"a\", \"b\"]");

    for (const struct toml *e = is_list ? t->u.in.first : NULL; e; e = e->next) {
        const char *text = text_of(x, e);
        if (!text) form_fail(x, e, t->key, "must list texts in quotes");
        if (text && pairs) out.v[out.n++] = e->key;
        if (text) out.v[out.n++] = text;
    }
    return out;
}

void form_read_value(struct form *x, const struct toml *t, const struct form_field *f, void *element)
{
    void *to = (char *)element + f->at;
    switch (f->kind) {
    case FORM_TEXT:
    case FORM_NAME:
    case FORM_PATH:
        *(const char **)to = text_read(x, t, f->kind);
        break;
    case FORM_FLAG:
        *(bool *)to = flag_read(x, t);
        break;
    case FORM_INT32:
        *(int32_t *)to = (int32_t)whole_read(x, t, f);
        break;
    case FORM_INT64:
        *(int64_t *)to = whole_read(x, t, f);
        break;
    case FORM_REAL:
        *(double *)to = real_read(x, t);
        break;
    case FORM_DURATION:
        *(int64_t *)to = duration_read(x, t, f);
        break;
    case FORM_CHOICE:
        *(unsigned *)to = choice_read(x, t, f);
        break;
    case FORM_TEXTS:
    case FORM_PAIRS:
        *(struct form_texts *)to = texts_read(x, t, f->kind == FORM_PAIRS);
        break;
    case FORM_SECTION:
        if (t->type != TOML_TABLE) form_fail(x, t, t->key, "must be a section");
        break;
    case FORM_OTHER:
        f->read(x, t, element);
        break;
    }
}

/* ---- tables ---- */
/* KEDA's lagThreshold arrives in lower case. */
bool form_key_is(const struct form *x, const struct toml *t, const char *name)
{
    for (const char *key = t->key;; name++, key++) {
        if (x->style == FORM_KEDA && *name == '-' && *key != '-') name++;
        if (*name != *key) return false;
        if (!*name) return true;
    }
}

static void unknown_refuse(struct form *x, const struct toml *table, const struct toml *t,
                           const struct form_field *fields)
{
    const char *all = "";
    for (const struct form_field *f = fields; f->name; f++)
        all = arena_printf(x->arena, "%s%s%s", all, f > fields ? ", " : "", f->name);
    if (t->type == TOML_TABLE && x->in_named)
        form_refuse(x, t, "%s is not a setting here; a name with a dot needs quotes: \"%s.%s\"", t->key,
                    table->key, t->key);
    else form_refuse(x, t, "%s is not a setting here; there are %s", t->key, all);
}

void form_read_table(struct form *x, const struct toml *table, const struct form_field *fields, void *element)
{
    for (const struct toml *t = table->u.in.first; t && x->rc == 0; t = t->next) {
        const struct form_field *f = fields;
        while (f->name && !form_key_is(x, t, f->name)) f++;
        if (f->name) form_read_value(x, t, f, element);
        else unknown_refuse(x, table, t, fields);
        for (const struct toml *earlier = table->u.in.first; f->name && earlier != t; earlier = earlier->next)
            if (form_key_is(x, earlier, f->name))
                form_refuse(x, t, "%s and %s are the same setting", earlier->key, t->key);
    }
    for (const struct form_field *f = fields; f->name; f++)
        if (f->required && !toml_get(table, f->name)) form_fail(x, table, f->name, "is missing");
}

size_t form_count_sections(struct form *x, const struct toml *all)
{
    if (x->rc || !all) return 0;
    const struct toml *t = all->type == TOML_TABLE ? all->u.in.first : all;
    while (t && t->type == TOML_TABLE) t = t->next;
    if (t) form_refuse(x, t, "the section needs a name, as in [%s.main]", all->key);
    return t ? 0 : entries_of(all);
}

void *form_read_sections(struct form *x, const struct toml *all, const struct form_field *fields, size_t size,
                         size_t *n, void (*check)(struct form *x, const struct toml *t, void *element))
{
    size_t sections_n = form_count_sections(x, all);
    if (!sections_n) return NULL;
    char *v = arena_zalloc(x->arena, sections_n, size);
    x->in_named = true;
    for (const struct toml *t = all->u.in.first; t && x->rc == 0; t = t->next) {
        void *element = v + size * (*n)++;
        *(const char **)element = t->key;
        form_read_table(x, t, fields, element);
        if (x->rc == 0 && check) check(x, t, element);
    }
    x->in_named = false;
    return v;
}

void form_check_prefix(struct form *x, const struct toml *t, const char *prefix)
{
    if (strpbrk(prefix, "*^$[(|, "))
        form_fail(x, t, prefix, "must be the beginning of a name, not a pattern");
}

const struct toml *form_parse(struct form *x, struct slice text)
{
    struct strbuf problem = {0};
    const struct toml *root = toml_parse(x->arena, text, &problem);
    if (!root) {
        strbuf_printf(x->why, "%s:%s", x->path, strbuf_cstr(&problem));
        x->rc = ERR_INVALID_CONFIG;
    }
    strbuf_fini(&problem);
    return root;
}
