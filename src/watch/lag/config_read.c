#include "lag/config_int.h"
#include "base/spelling.h"
#include "base/url.h"
#include "base/text.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

#define EDITS_MAX 2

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

/* ---- unknown names ---- */

bool conf_resembles(const char *name, const char *known)
{
    return spelling_distance(slice_cstr(name), slice_cstr(known), EDITS_MAX + 1) <= EDITS_MAX;
}

const char *conf_guard_resembled(const char *name)
{
    static const char *const guards[] = {
        "client-profile", "tls",       "sasl",     "iam",      "command-config",  "cafile",
        "certfile",       "keyfile",   "username", "password", "token",           "credentials",
        "allowed-hosts",  "auth-type", "extra-ca", "headers",  "group-allowlist", "group-denylist"};
    const char *found = NULL;
    for (size_t i = 0; i < NELEMS(guards); i++) {
        if (strcmp(name, guards[i]) == 0) return guards[i];
        /* Two edits turn almost any short word into another. */
        bool comparable = strlen(guards[i]) > 3 || strlen(name) == 3;
        if (!found && comparable && conf_resembles(name, guards[i])) found = guards[i];
    }
    return found;
}

static bool section_guards(const struct conf_section *s)
{
    static const char *const kinds[] = {"client-profile", "tls", "sasl", "iam", "httpserver"};
    for (size_t i = 0; i < NELEMS(kinds); i++)
        if (strcmp(s->of, kinds[i]) == 0) return true;
    return false;
}

/* Burrow ignores unknown names, and its files may have some. One that may be meant as a guard is refused. */
static void unknown_report(struct conf_reader *r, const struct conf_section *s, const char *name)
{
    const char *guard = conf_guard_resembled(name);
    if (strcmp(name, "group-whitelist") == 0 || strcmp(name, "group-blacklist") == 0)
        conf_refuse(r, s, name, "this setting was renamed to group-%slist",
                    name[6] == 'w' ? "allow" : "deny");
    else if (guard && strcmp(name, guard) == 0)
        conf_refuse(r, s, name, "this setting belongs in another section");
    else if (guard) conf_refuse(r, s, name, "there is no such setting; did you mean %s?", guard);
    else if (section_guards(s) || strcmp(name, "profile") == 0 || strcmp(name, "allowlist") == 0 ||
             strcmp(name, "denylist") == 0)
        conf_refuse(r, s, name, "there is no such setting; correct or remove it");
    else conf_note(r, s, name, "there is no such setting; it has no effect");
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

/* ---- values ---- */

static void set_one(struct conf_reader *r, const struct conf_section *s, const struct form_field *set,
                    void *into)
{
    const struct toml *given = toml_get(s->table, set->name), *near = given ? given : s->table;
    const char *text =
        (given && r->from->firm) || set->kind == FORM_PAIRS ? NULL : from_environment(r, s, set->name);
    bool many = set->kind == FORM_TEXTS || set->kind == FORM_PAIRS;
    if (!text && !given && many) return;
    if (!text && !given) text = set->otherwise ? set->otherwise : set->kind == FORM_REAL ? "0" : "";

    const struct toml value =
        text ? (struct toml){TOML_TEXT, near ? near->line : 1, set->name, .u.text = slice_cstr(text)}
             : *given;
    struct form x = {.arena = &r->c->arena,
                     .path = r->from->path,
                     .why = r->why,
                     .style = FORM_BURROW,
                     .section = arena_printf(&r->c->arena, "[%s%s%s]", s->of, *s->name ? "." : "", s->name),
                     .rc = r->failed};
    struct form_texts list;
    if (!many) form_read_value(&x, &value, set, into);
    else {
        form_read_value(&x, &value, &(struct form_field){.kind = set->kind}, &list);
        *(struct lag_texts *)(void *)((char *)into + set->at) = (struct lag_texts){list.v, (int)list.n};
    }
    r->failed = x.rc != 0;
}

void conf_read(struct conf_reader *r, const struct conf_section *s, const struct form_field *settings,
               size_t n, void *into)
{
    for (const struct toml *t = s->table ? s->table->u.in.first : NULL; t; t = t->next) {
        size_t i = 0;
        while (i < n && strcmp(settings[i].name, t->key) != 0) i++;
        if (i == n) unknown_report(r, s, t->key);
    }
    for (size_t i = 0; i < n; i++) set_one(r, s, &settings[i], into);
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
    struct in6_addr ip;
    const struct url u = url_split(slice_cstr(s));
    if (u.server.n != strlen(s) || u.host.n >= sizeof host || url_port(&u) < 0 || !isdigit(*u.port.p))
        return false;
    snprintf(host, sizeof host, "%.*s", (int)u.host.n, (const char *)u.host.p);
    return *s == '[' ? inet_pton(AF_INET6, host, &ip) == 1 : *host ? host_name(host) : blank;
}
