#include "base/form.h"
#include "base/err.h"

void form_fail(struct form *x, const struct toml *at, const char *subject, const char *problem)
{
    if (x->rc == 0) strbuf_printf(x->why, "%s:%d: %s %s", x->path, at->line, subject, problem);
    x->rc = ERR_INVALID_CONFIG;
}

static size_t entries_of(const struct toml *t)
{
    size_t n = 0;
    for (t = t ? t->u.in.first : NULL; t; t = t->next) n++;
    return n;
}

static void texts_read(struct form *x, const struct toml *t, struct form_texts *out)
{
    out->v = arena_zalloc(x->arena, entries_of(t), sizeof *out->v);
    for (const struct toml *e = t->u.in.first; e; e = e->next) {
        if (e->type == TOML_TEXT) out->v[out->n++] = (const char *)e->u.text.p;
        else form_fail(x, e, t->key, "must list texts in quotes");
    }
}

static void field_read(struct form *x, const struct toml *t, enum form_kind kind, void *to)
{
    static const enum toml_type types[] = {TOML_TEXT,  TOML_TEXT,  TOML_FLAG,
                                           TOML_WHOLE, TOML_ARRAY, TOML_TABLE};
    static const char *const expected[] = {"must be text in quotes",
                                           "must be a path in quotes",
                                           "must be true or false",
                                           "must be a positive number of seconds",
                                           "must be a list such as [\"a\", \"b\"]",
                                           "must be a section"};
    const char *slash = strrchr(x->path, '/');
    if (t->type != types[kind] || (kind == FORM_SECONDS && (t->u.whole < 1 || t->u.whole > INT32_MAX)))
        form_fail(x, t, t->key, expected[kind]);
    else if (kind == FORM_FLAG) *(bool *)to = t->u.flag;
    else if (kind == FORM_SECONDS) *(int64_t *)to = t->u.whole;
    else if (kind == FORM_TEXTS) texts_read(x, t, to);
    else if (kind != FORM_SECTION) {
        int folder = kind == FORM_PATH && slash && t->u.text.p[0] != '/' ? (int)(slash + 1 - x->path) : 0;
        *(const char **)to = arena_printf(x->arena, "%.*s%s", folder, x->path, (const char *)t->u.text.p);
    }
}

void form_read_table(struct form *x, const struct toml *table, const struct form_field *fields, void *to)
{
    const char *unknown = "is not a setting here; there are";
    for (const struct form_field *f = fields; f->name; f++)
        unknown = arena_printf(x->arena, "%s%s %s", unknown, f > fields ? "," : "", f->name);
    for (const struct toml *t = table->u.in.first; t; t = t->next) {
        const struct form_field *f = fields;
        while (f->name && strcmp(f->name, t->key) != 0) f++;
        if (f->name) field_read(x, t, f->kind, (char *)to + f->at);
        else if (t->type == TOML_TABLE && x->in_named)
            form_fail(x, t, t->key,
                      arena_printf(x->arena,
                                   "is not a setting here; a name with a dot needs quotes: \"%s.%s\"",
                                   table->key, t->key));
        else form_fail(x, t, t->key, unknown);
    }
    for (const struct form_field *f = fields; f->name; f++)
        if (f->required && !toml_get(table, f->name)) form_fail(x, table, f->name, "is missing");
}

void *form_read_sections(struct form *x, const struct toml *all, const struct form_field *fields, size_t size,
                         size_t *n, void (*check)(struct form *x, const struct toml *t, void *element))
{
    if (x->rc || !all) return NULL;
    char *v = arena_zalloc(x->arena, entries_of(all), size);
    x->in_named = true;
    for (const struct toml *t = all->u.in.first; t && x->rc == 0; t = t->next) {
        void *element = v + size * (*n)++;
        *(const char **)element = t->key;
        if (t->type == TOML_TABLE) form_read_table(x, t, fields, element);
        else
            form_fail(x, t, "the section needs a name, as in", arena_printf(x->arena, "[%s.main]", all->key));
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
