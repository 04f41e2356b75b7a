#include "base/ini.h"
#include "base/text.h"

#include <strings.h>

void ini_init(struct ini *i, struct slice file)
{
    *i = (struct ini){.text = text_skip_mark(file)};
}

static struct slice trim(struct slice s)
{
    while (s.n && (*s.p == ' ' || *s.p == '\t')) s.p++, s.n--;
    while (s.n && (s.p[s.n - 1] == ' ' || s.p[s.n - 1] == '\t' || s.p[s.n - 1] == '\r')) s.n--;
    return s;
}

static struct slice take_row(struct ini *i)
{
    const uint8_t *end = memchr(i->text.p, '\n', i->text.n);
    size_t n = end ? (size_t)(end - i->text.p) : i->text.n;
    struct slice row = slice_of(i->text.p, n);
    i->text = slice_of(i->text.p + n + !!end, i->text.n - n - !!end);
    i->line++;
    return trim(row);
}

enum ini_row ini_next(struct ini *i)
{
    struct slice row = {0};
    while (i->text.n && (!row.n || *row.p == '#' || *row.p == ';')) row = take_row(i);
    i->name = i->value = (struct slice){0};
    if (!row.n || *row.p == '#' || *row.p == ';') return INI_END;
    const uint8_t *close = *row.p == '[' ? memchr(row.p, ']', row.n) : NULL;
    if (close) {
        i->section = trim(slice_of(row.p + 1, (size_t)(close - row.p) - 1));
        return INI_SECTION;
    }
    size_t at = 0;
    while (at < row.n && row.p[at] != '=' && row.p[at] != ':') at++;
    if (*row.p == '[') return INI_OPEN_HEADER;
    if (at == row.n) return INI_ODD;
    i->name = trim(slice_of(row.p, at));
    i->value = trim(slice_of(row.p + at + 1, row.n - at - 1));
    return INI_SETTING;
}

bool ini_is(const struct ini *i, const char *name)
{
    return i->name.n == strlen(name) && strncasecmp((const char *)i->name.p, name, i->name.n) == 0;
}
