#include "lag/pattern.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>
#include <stdlib.h>

struct lag_pattern {
    pcre2_code *code;
};

/* "(?" opens what PCRE2 knows and RE2 does not, unless one of these follows. */
static bool group_known(const char *s)
{
    if (*s == ':' || (s[0] == 'P' && s[1] == '<')) return true;
    if (*s == '<') return s[1] != '=' && s[1] != '!';
    size_t flags = strspn(s, "imsU-");
    return flags && (s[flags] == ')' || s[flags] == ':');
}

/* What RE2 refuses and PCRE2 would take; NULL: nothing. */
static const char *beyond_re2(const char *s)
{
    bool in_class = false;
    for (; *s; s++) {
        if (*s == '\\') {
            if (!*++s) break; /* the compiler tells */
            if (!in_class && ((*s >= '1' && *s <= '9') || strchr("gkKGRXZNHVhcEe", *s)))
                return "this escape sequence";
        } else if (in_class) {
            if (s[0] == '[' && s[1] == ':') s += 2;
            in_class = *s != ']';
        } else if (*s == '[') {
            in_class = true;
            if (s[1] == '^') s++;
            if (s[1] == ']') s++;
        } else if (s[0] == '(' && s[1] == '*') {
            return "(*";
        } else if (s[0] == '(' && s[1] == '?' && !group_known(s + 2)) {
            return "look-around";
        }
    }
    return NULL;
}

struct lag_pattern *lag_pattern_new(const char *text, struct strbuf *why)
{
    const char *no = beyond_re2(text);
    if (no) {
        strbuf_printf(why, "\"%s\" is not a valid RE2 regular expression: %s is not supported", text, no);
        return NULL;
    }
    int err;
    PCRE2_SIZE at;
    pcre2_code *code = pcre2_compile((PCRE2_SPTR)text, PCRE2_ZERO_TERMINATED,
                                     PCRE2_UTF | PCRE2_DOLLAR_ENDONLY, &err, &at, NULL);
    if (!code) {
        char said[200];
        pcre2_get_error_message(err, (PCRE2_UCHAR *)said, sizeof said);
        strbuf_printf(why, "\"%s\" is not a regular expression: %s, at character %zu", text, said, at + 1);
        return NULL;
    }
    struct lag_pattern *p = xmalloc(sizeof *p);
    p->code = code;
    return p;
}

void lag_pattern_free(struct lag_pattern *p)
{
    if (p) pcre2_code_free(p->code);
    free(p);
}

bool lag_pattern_in(const struct lag_pattern *p, struct slice text)
{
    /* This way of matching follows all paths at once, so that no group's name makes it slow. */
    int room[4096];
    pcre2_match_data *m = pcre2_match_data_create(1, NULL);
    if (!m) return false;
    int rc = pcre2_dfa_match(p->code, text.n ? text.p : (PCRE2_SPTR) "", text.n, 0, PCRE2_DFA_SHORTEST, m,
                             NULL, room, NELEMS(room));
    pcre2_match_data_free(m);
    return rc >= 0;
}

bool lag_lists_want(const void *lists, struct slice group)
{
    const struct lag_lists *l = lists;
    if (l->allow && !lag_pattern_in(l->allow, group)) return false;
    return !l->deny || !lag_pattern_in(l->deny, group);
}

void lag_lists_fini(struct lag_lists *l)
{
    lag_pattern_free(l->allow);
    lag_pattern_free(l->deny);
    *l = (struct lag_lists){0};
}
