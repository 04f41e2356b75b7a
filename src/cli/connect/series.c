#include "connect/series.h"

#include <ctype.h>
#include <string.h>

#define DIGITS "0123456789"

/* Returns the rest of `a` if it begins like `b` except for the numbers, or NULL. */
static const char *name_skip_alike(const char *a, const char *b)
{
    while (*a && *b) {
        size_t i = strspn(a, DIGITS), k = strspn(b, DIGITS);
        if (!i != !k || (!i && *a != *b)) return NULL;
        a += i ? i : 1;
        b += k ? k : 1;
    }
    return *b ? NULL : a;
}

static bool names_are_alike(const char *a, const char *b)
{
    const char *rest = name_skip_alike(a, b);
    return rest && !*rest;
}

static bool splits_number(const char *name, size_t at)
{
    return at && isdigit((unsigned char)name[at - 1]) && isdigit((unsigned char)name[at]);
}

/* These two return the bytes that both names have, in whole numbers. */
static size_t common_prefix_n(const char *a, const char *b)
{
    size_t n = 0;
    while (a[n] && a[n] == b[n]) n++;
    while (splits_number(a, n) || splits_number(b, n)) n--;
    return n;
}

static size_t common_suffix_n(const char *a, const char *b)
{
    size_t a_n = strlen(a), b_n = strlen(b), max = min_size(a_n, b_n) - common_prefix_n(a, b), n = 0;
    while (n < max && a[a_n - n - 1] == b[b_n - n - 1]) n++;
    while (n && (splits_number(a, a_n - n) || splits_number(b, b_n - n))) n--;
    return n;
}

struct series series_of(const char *configured, const char *current, const char *rotated)
{
    struct series s = {.current = current, .rotated = rotated};
    if (strcmp(configured, current) != 0 && (!rotated || names_are_alike(current, rotated)))
        s.link = configured;
    return s;
}

static bool has_number_after(const char *name, const char *stem, size_t n)
{
    return strncmp(name, stem, n) == 0 && name[n] && strchr(".-_", name[n]) &&
           isdigit((unsigned char)name[n + 1]);
}

/* Whether the link may have pointed to this name, or to the file that was compressed into it. */
static bool may_be_target(const struct series *s, const char *name)
{
    const char *end = name_skip_alike(name, s->current);
    size_t suffix_n = common_suffix_n(s->link, s->current);
    return end && common_prefix_n(name, s->current) >= common_prefix_n(s->link, s->current) &&
           (size_t)(end - name) >= suffix_n &&
           strncmp(end - suffix_n, s->link + strlen(s->link) - suffix_n, suffix_n) == 0;
}

/* Whether a name departs from the current one where and as the rotated one does, whatever follows. */
static bool begins_as_rotated(const struct series *s, const char *name)
{
    size_t n = common_prefix_n(s->current, s->rotated);
    if (strncmp(name, s->rotated, n) != 0 || !name[n] || !strstr(name + n, s->current + n)) return false;
    return name[n] == s->rotated[n] ||
           (isdigit((unsigned char)name[n]) && isdigit((unsigned char)s->rotated[n]));
}

bool series_resembles(const struct series *s, const char *name)
{
    if (s->link ? may_be_target(s, name) : s->rotated && begins_as_rotated(s, name)) return true;
    if (strcmp(s->current, "current") == 0 && name[0] == '@') return true; /* svlogd, multilog and s6-log */
    const char *dot = strrchr(s->current, '.');
    size_t n = strlen(s->current);
    /* Where rotations add to the end of the name, app-2.log is a neighbor of app.log. */
    bool adds_to_end = s->rotated && strncmp(s->rotated, s->current, n) == 0;
    return (strncmp(name, s->current, n) == 0 && name[n] && strchr(".-_~", name[n])) ||
           (dot && !adds_to_end && has_number_after(name, s->current, (size_t)(dot - s->current)));
}
