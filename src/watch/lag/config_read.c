#include "lag/config_int.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

/* ---- sentences ---- */

static void sentence(const struct conf_reader *r, struct strbuf *b, const struct conf_section *s,
                     const char *setting, const char *fmt, va_list ap)
{
    const struct toml *at = setting ? toml_get(s->table, setting) : NULL;
    if (!at) at = s->table;
    strbuf_printf(b, "%s:%d: [%s%s%s]", r->from->path, at ? at->line : 1, s->of, *s->name ? "." : "",
                  s->name);
    if (setting) strbuf_printf(b, " %s", setting);
    strbuf_add_cstr(b, ": ");
    strbuf_vprintf(b, fmt, ap);
}

void *conf_refuse(struct conf_reader *r, const struct conf_section *s, const char *setting, const char *fmt,
                  ...)
{
    va_list ap;
    va_start(ap, fmt);
    if (!r->failed) sentence(r, r->why, s, setting, fmt, ap);
    va_end(ap);
    r->failed = true;
    return NULL;
}

void conf_note(struct conf_reader *r, const struct conf_section *s, const char *setting, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    sentence(r, r->notes, s, setting, fmt, ap);
    va_end(ap);
    strbuf_add_char(r->notes, '\n');
}

/* ---- the environment ---- */

static const char *from_environment(const struct conf_reader *r, const struct conf_section *s,
                                    const char *setting)
{
    struct strbuf name = {0};
    const char *found = NULL;
    strbuf_printf(&name, "%s_%s%s%s_%s=", r->c->env_prefix, s->of, *s->name ? "_" : "", s->name, setting);
    for (char *c = name.s; *c; c++) {
        if (*c >= 'a' && *c <= 'z') *c = (char)(*c & ~0x20);
        if (*c == '.' || *c == '-') *c = '_';
    }
    for (const char *const *e = r->from->environment; e && *e && !found; e++)
        if (strncmp(*e, name.s, name.n) == 0 && (*e)[name.n]) found = *e + name.n;
    strbuf_fini(&name);
    return found;
}

bool conf_given(const struct conf_reader *r, const struct conf_section *s, const char *setting)
{
    return toml_get(s->table, setting) || from_environment(r, s, setting);
}

/* ---- values; a number in quotes is a number, one text a list of one, as Burrow has it ---- */

/* NULL: a list or a table. */
static const char *scalar(struct conf_reader *r, const struct toml *t)
{
    switch (t->type) {
    case TOML_TEXT:
        return (const char *)t->u.text.p;
    case TOML_WHOLE:
        return arena_printf(&r->c->arena, "%lld", (long long)t->u.whole);
    case TOML_REAL:
        return arena_printf(&r->c->arena, "%.17g", t->u.real);
    case TOML_FLAG:
        return t->u.flag ? "true" : "false";
    default:
        return NULL;
    }
}

static bool flag_from(const char *text, bool *out)
{
    static const char *const yes[] = {"1", "t", "T", "true", "TRUE", "True"};
    static const char *const no[] = {"0", "f", "F", "false", "FALSE", "False", ""};
    for (size_t i = 0; i < NELEMS(yes); i++)
        if (strcmp(text, yes[i]) == 0) return *out = true;
    *out = false;
    for (size_t i = 0; i < NELEMS(no); i++)
        if (strcmp(text, no[i]) == 0) return true;
    return false;
}

static void set_whole(struct conf_reader *r, const struct conf_section *s, const struct conf_setting *set,
                      const char *text, int64_t *out)
{
    char *end;
    errno = 0;
    *out = strtoll(text, &end, 10);
    if (*end || errno) conf_refuse(r, s, set->name, "\"%s\" is not a whole number", text);
    else if ((set->least || set->most) && *out < set->least)
        conf_refuse(r, s, set->name, "%s is too small; the minimum is %lld", text, (long long)set->least);
    else if (set->most && *out > set->most)
        conf_refuse(r, s, set->name, "%s is too large; the maximum is %lld", text, (long long)set->most);
}

static void set_scalar(struct conf_reader *r, const struct conf_section *s, const struct conf_setting *set,
                       const char *text, void *out)
{
    char *end;
    if (set->kind == CONF_TEXT) {
        *(const char **)out = text;
    } else if (set->kind == CONF_WHOLE) {
        set_whole(r, s, set, text, out);
    } else if (set->kind == CONF_FLAG) {
        if (!flag_from(text, out)) conf_refuse(r, s, set->name, "\"%s\" is neither true nor false", text);
    } else {
        *(double *)out = strtod(text, &end);
        if (*end || !*text) conf_refuse(r, s, set->name, "\"%s\" is not a number", text);
    }
}

static void texts_add(struct conf_reader *r, struct lag_texts *l, const char *text)
{
    if ((l->n & (l->n - 1)) == 0) { /* room for 1, 2, 4, … */
        const char **v = arena_zalloc(&r->c->arena, l->n ? (size_t)l->n * 2 : 1, sizeof *v);
        if (l->n) memcpy(v, l->v, (size_t)l->n * sizeof *v);
        l->v = v;
    }
    l->v[l->n++] = text;
}

static void texts_split(struct conf_reader *r, struct lag_texts *l, const char *text)
{
    for (size_t n; *(text += strspn(text, " \t\r\n")); text += n) {
        n = strcspn(text, " \t\r\n");
        texts_add(r, l, arena_strndup(&r->c->arena, text, n));
    }
}

static void set_many(struct conf_reader *r, const struct conf_section *s, const struct conf_setting *set,
                     const struct toml *t, struct lag_texts *out)
{
    bool pairs = set->kind == CONF_PAIRS;
    if (t->type != (pairs ? TOML_TABLE : TOML_ARRAY)) {
        const char *text = pairs ? NULL : scalar(r, t);
        if (text) texts_split(r, out, text);
        else
            conf_refuse(r, s, set->name,
                        pairs ? "write { name = \"value\", ... }" : "a list of strings is expected");
        return;
    }
    for (const struct toml *in = t->u.in.first; in; in = in->next) {
        const char *text = scalar(r, in);
        if (!text) {
            conf_refuse(r, s, set->name, "strings are expected, not lists or tables");
            return;
        }
        if (pairs) texts_add(r, out, in->key);
        texts_add(r, out, text);
    }
}

static void set_one(struct conf_reader *r, const struct conf_section *s, const struct conf_setting *set,
                    void *out)
{
    const struct toml *t = toml_get(s->table, set->name);
    const char *text = t && r->from->firm ? NULL : from_environment(r, s, set->name);
    bool many = set->kind == CONF_TEXTS || set->kind == CONF_PAIRS;
    if (many) {
        if (text && set->kind == CONF_TEXTS) texts_split(r, out, text);
        else if (t) set_many(r, s, set, t, out);
        return;
    }
    if (!text && t) {
        text = scalar(r, t);
        if (!text) conf_refuse(r, s, set->name, "one value is expected, not a list or a table");
    }
    if (!text) text = set->deflt ? set->deflt : set->kind == CONF_WHOLE || set->kind == CONF_REAL ? "0" : "";
    set_scalar(r, s, set, text, out);
}

void conf_read(struct conf_reader *r, const struct conf_section *s, const struct conf_setting *settings,
               size_t n, void *into)
{
    for (const struct toml *t = s->table ? s->table->u.in.first : NULL; t; t = t->next) {
        size_t i = 0;
        while (i < n && strcmp(settings[i].name, t->key) != 0) i++;
        if (i < n) continue;
        if (strcmp(t->key, "group-whitelist") == 0 || strcmp(t->key, "group-blacklist") == 0)
            conf_refuse(r, s, t->key, "this setting was renamed to group-%slist",
                        t->key[6] == 'w' ? "allow" : "deny");
        else conf_note(r, s, t->key, "there is no such setting; it has no effect");
    }
    for (size_t i = 0; i < n; i++) set_one(r, s, &settings[i], (char *)into + settings[i].at);
}

void *conf_sections(struct conf_reader *r, const char *of, size_t size, int *n,
                    struct conf_section **sections)
{
    const struct toml *all = toml_get(r->file, of);
    struct conf_section top = {of, "", all};
    *n = 0;
    if (all && all->type != TOML_TABLE)
        return conf_refuse(r, &(struct conf_section){of, "", NULL}, NULL, "write [%s.NAME]", of);
    for (const struct toml *t = all ? all->u.in.first : NULL; t; t = t->next) {
        if (t->type != TOML_TABLE)
            return conf_refuse(r, &top, t->key, "write [%s.NAME] above the settings", of);
        ++*n;
    }
    struct conf_section *s = *sections = arena_zalloc(&r->c->arena, (size_t)*n + 1, sizeof *s);
    for (const struct toml *t = all ? all->u.in.first : NULL; t; t = t->next)
        *s++ = (struct conf_section){of, t->key, t};
    return arena_zalloc(&r->c->arena, (size_t)*n + 1, size);
}

/* ---- host:port ---- */

static bool label(const char *s, size_t n)
{
    if (!n || n > 63 || s[0] == '-' || s[n - 1] == '-') return false;
    for (size_t i = 0; i < n; i++)
        if (!((s[i] | 0x20) >= 'a' && (s[i] | 0x20) <= 'z') && !(s[i] >= '0' && s[i] <= '9') && s[i] != '-')
            return false;
    return true;
}

static bool host_name(const char *s)
{
    if (!s[strspn(s, "0123456789.")]) {
        struct in_addr ip;
        return inet_pton(AF_INET, s, &ip) == 1;
    }
    const char *_ = strchr(s, '_'); /* names of Docker's services have one */
    if (_) return label(s, (size_t)(_ - s)) && label(_ + 1, strlen(_ + 1));
    for (;; s++) {
        size_t n = strcspn(s, ".");
        if (!label(s, n)) return false;
        s += n;
        if (!*s) return true;
    }
}

bool conf_host_port(const char *s, bool blank)
{
    char host[300];
    const char *colon = strrchr(s, ':');
    if (!colon || (size_t)(colon - s) >= sizeof host) return false;
    size_t digits = strspn(colon + 1, "0123456789");
    if (!digits || colon[1 + digits] || digits > 5 || atoi(colon + 1) > 65535) return false;
    snprintf(host, sizeof host, "%.*s", (int)(colon - s), s);
    if (*host == '[') {
        struct in6_addr ip;
        size_t n = strlen(host);
        if (host[n - 1] != ']') return false;
        host[n - 1] = 0;
        return inet_pton(AF_INET6, host + 1, &ip) == 1;
    }
    return *host ? host_name(host) : blank;
}
