#include "server/placeholders.h"
#include "auth/jaas.h"
#include "base/hash.h"

#include <stdlib.h>

struct last_value {
    char *placeholder;
    bool removed; /* the provider lacked the key when it last responded */
    struct strbuf value;
};

static void secret_set(struct strbuf *b, struct slice value)
{
    if (b->n) explicit_bzero(b->s, b->n);
    strbuf_reset(b);
    strbuf_add_slice(b, value);
}

static void secret_fini(struct strbuf *b)
{
    secret_set(b, (struct slice){0});
    strbuf_fini(b);
}

void placeholders_fini(struct placeholders *all)
{
    MAP_FOREACH(it, struct last_value, last, &all->last_values)
    {
        secret_fini(&last->value);
        free(last->placeholder);
        free(last);
    }
    map_fini(&all->last_values);
    strbuf_fini(&all->kept);
    strbuf_fini(&all->removed);
}

static bool last_value_is(const void *last, const void *placeholder)
{
    return slice_eq_cstr(*(const struct slice *)placeholder, ((const struct last_value *)last)->placeholder);
}

/* Returns NAME if the placeholder is the whole password in user_NAME="...", and otherwise null. */
static struct slice placeholder_user(const struct provided *p)
{
    const char *end = (const char *)p->placeholder.p;
    char quote = end[p->placeholder.n];
    if ((quote != '"' && quote != '\'') || end == p->text || *--end != quote) return (struct slice){0};
    while (end > p->text && strchr("= \t", end[-1])) end--;
    const char *name = end;
    while (name > p->text && !strchr(" \t\r\n", name[-1])) name--;
    return strncmp(name, "user_", 5) == 0 ? slice_of(name + 5, (size_t)(end - name - 5)) : (struct slice){0};
}

/* A stray quote in one password would make the list of all users unreadable. */
static int password_check(struct provided *p)
{
    struct strbuf text = {0};
    struct jaas j;
    char quote = (char)p->placeholder.p[p->placeholder.n];
    strbuf_printf(&text, "module required user=%c%s%c;", quote, strbuf_cstr(&p->value), quote);
    int rc = jaas_read(strbuf_slice(&text), &j, &p->why);
    jaas_fini(&j);
    secret_fini(&text);
    return rc;
}

static void line_add_once(struct strbuf *lines, const struct strbuf *line)
{
    if (!strstr(strbuf_cstr(lines), strbuf_cstr(line))) strbuf_printf(lines, "%s\n", strbuf_cstr(line));
}

void placeholders_review(void *arg, struct provided *p)
{
    struct placeholders *all = arg;
    uint64_t hash = hash_bytes(0, p->placeholder.p, p->placeholder.n);
    struct last_value *last = map_get(&all->last_values, hash, &p->placeholder, last_value_is);
    struct slice user = placeholder_user(p);
    if (p->rc == 0 && user.p && last) p->rc = password_check(p);
    bool removed = user.p && p->rc == ERR_NOENT;

    if (p->rc && !removed) {
        if (!last || (!user.p && last->removed && !last->value.n)) return;
        line_add_once(&all->kept, &p->why);
        secret_set(&p->value, user.p && last->removed ? (struct slice){0} : strbuf_slice(&last->value));
        p->rc = 0;
        return;
    }
    if (!last) {
        last = xcalloc(1, sizeof *last);
        last->placeholder = xstrndup(p->placeholder.p, p->placeholder.n);
        map_put(&all->last_values, hash, last);
    }
    last->removed = removed;
    if (removed) { /* PLAIN accepts no empty password */
        strbuf_printf(&p->why, "; user %.*s cannot log in", (int)user.n, (const char *)user.p);
        line_add_once(&all->removed, &p->why);
        p->rc = 0;
    } else secret_set(&last->value, strbuf_slice(&p->value));
}
