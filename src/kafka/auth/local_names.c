/* A rule is of a form that can be read from left to right; only the patterns in it are regular expressions.
 */
#include "auth/local_names.h"
#include "base/text.h"
#include "libs/pattern.h"

#include <ctype.h>
#include <stdlib.h>

#define PARTS_MAX 2 /* of a principal, besides its realm */

struct local_rule {
    bool usual;              /* DEFAULT */
    int parts;               /* of the principals that it is for */
    char *format;            /* $0 is the realm, $1 the first part */
    struct pattern *whole;   /* NULL: any */
    struct pattern *pattern; /* NULL: nothing is replaced */
    char *replacement;
    bool every;
    char to_case; /* 'L', 'U', 0 */
};
struct local_names {
    char *realm;
    struct local_rule *rules;
    int n;
};

/* ---- rules ---- */
/* What stands before c, which is taken too; NULL: there is no c. */
static char *before(const char **p, char c)
{
    const char *end = strchr(*p, c);
    if (!end) return NULL;
    char *s = xstrndup(*p, (size_t)(end - *p));
    *p = end + 1;
    return s;
}
/* Each $ is followed by a number that principals of this rule have. */
static bool format_known(const char *format, int parts)
{
    for (const char *p = strchr(format, '$'); p; p = strchr(p, '$')) {
        if (!isdigit((unsigned char)*++p) || text_leading_i64(p, INT64_MAX) > parts) return false;
    }
    return true;
}
/* Behind "RULE:". What is wrong, NULL: nothing. */
static const char *rule_read(const char *p, struct local_rule *u, struct strbuf *why)
{
    static const char form[] =
        "expected DEFAULT or RULE:[PARTS:FORMAT](PATTERN)s/PATTERN/REPLACEMENT/g, optionally with /L or /U";
    const char *end = p + 1;
    if (*p != '[' || !isdigit((unsigned char)p[1])) return form;
    int64_t parts = text_take_i64(&end, 0);
    p = end + 1;
    if (*end != ':' || parts > INT32_MAX || !(u->format = before(&p, ']'))) return form;
    u->parts = (int)parts;
    if (u->parts && u->parts <= PARTS_MAX && !format_known(u->format, u->parts))
        return "it refers to a component that does not exist";
    if (*p == '(') {
        p++;
        char *whole = before(&p, ')');
        u->whole = whole ? pattern_of_setting(whole, PATTERN_JAVA, 0, why) : NULL;
        free(whole);
        if (!u->whole) return why->n ? "" : form;
    }
    if (strncmp(p, "s/", 2) == 0) {
        p += 2;
        char *pattern = before(&p, '/');
        u->replacement = pattern ? before(&p, '/') : NULL;
        u->pattern = u->replacement ? pattern_of_setting(pattern, PATTERN_JAVA, PATTERN_SEARCH, why) : NULL;
        free(pattern);
        if (!u->pattern) return why->n ? "" : form;
        if (!pattern_replacement_is_valid(u->pattern, u->replacement))
            return "its replacement names a group that the pattern does not have";
        if (*p == 'g') u->every = *p++;
    }
    if (*p == '/') p++;
    if (*p == 'L' || *p == 'U') u->to_case = *p++;
    return *p ? form : NULL;
}
static int add_rule(struct local_names *n, const char *text, struct strbuf *why)
{
    struct strbuf fault;
    strbuf_init(&fault);
    n->rules = xrealloc(n->rules, (size_t)(n->n + 1) * sizeof *n->rules);
    struct local_rule *u = &n->rules[n->n++];
    *u = (struct local_rule){.usual = strncmp(text, "DEFAULT", 7) == 0};
    const char *wrong = "it is neither DEFAULT nor a RULE:";
    if (u->usual) wrong = text[7] ? "unexpected text after DEFAULT" : NULL;
    else if (strncmp(text, "RULE:", 5) == 0) wrong = rule_read(text + 5, u, &fault);
    if (wrong) strbuf_printf(why, "the rule %s is invalid: %s%s", text, wrong, strbuf_cstr(&fault));
    strbuf_fini(&fault);
    return wrong ? ERR_INVALID_CONFIG : 0;
}
int local_names_new(const char *text, const char *realm, struct local_names **out, struct strbuf *why)
{
    struct local_names *n = xcalloc(1, sizeof *n);
    int rc = 0;
    n->realm = xstrdup(realm);
    while (isspace((unsigned char)*text)) text++;
    for (const char *p = text; *p && rc == 0;) {
        size_t len = strcspn(p, ","), end = len;
        while (end && isspace((unsigned char)p[end - 1])) end--;
        char *rule = xstrndup(p, end);
        rc = add_rule(n, rule, why);
        free(rule);
        p += len + (p[len] != 0);
        while (isspace((unsigned char)*p)) p++;
    }
    if (rc) local_names_free(n);
    else *out = n;
    return rc;
}
void local_names_free(struct local_names *n)
{
    if (!n) return;
    for (int i = 0; i < n->n; i++) {
        struct local_rule *u = &n->rules[i];
        pattern_free(u->whole);
        pattern_free(u->pattern);
        free(u->format);
        free(u->replacement);
    }
    free(n->rules);
    free(n->realm);
    free(n);
}

/* ---- names ---- */
struct principal {
    struct slice part[PARTS_MAX + 1]; /* the realm, then its parts */
    int parts;
    bool has_realm;
};
static bool principal_read(struct slice in, struct principal *p)
{
    const uint8_t *at = in.n ? memchr(in.p, '@', in.n) : NULL;
    *p = (struct principal){.has_realm = at != NULL, .parts = 1};
    if (!at) { /* as it is */
        p->part[1] = in;
        return true;
    }
    size_t n = (size_t)(at - in.p);
    p->part[0] = slice_of(at + 1, in.n - n - 1);
    const uint8_t *slash = memchr(in.p, '/', n);
    p->part[1] = slice_of(in.p, slash ? (size_t)(slash - in.p) : n);
    if (slash) p->part[p->parts = 2] = slice_of(slash + 1, n - p->part[1].n - 1);
    for (int i = 0; i <= p->parts; i++)
        for (size_t k = 0; k < p->part[i].n; k++) /* A backslash: one of the others is part of a name. */
            if (strchr("/@\\", p->part[i].p[k])) return false;
    return true;
}
static bool simple(const struct strbuf *b)
{
    return !strpbrk(strbuf_cstr(b), "/@");
}
/* Writes what the rule makes of it; false: it is not for it. */
static enum pattern_result rule_apply(const struct local_names *n, const struct local_rule *u,
                                      const struct principal *p, struct strbuf *out)
{
    struct strbuf base;
    if (u->usual) {
        if (!slice_eq_cstr(p->part[0], n->realm)) return PATTERN_NO;
        strbuf_add_slice(out, p->part[1]);
        return PATTERN_YES;
    }
    if (u->parts != p->parts) return PATTERN_NO;
    strbuf_init(&base);
    for (const char *f = u->format; *f;) {
        if (*f++ == '$') strbuf_add_slice(&base, p->part[text_take_i64(&f, 0)]);
        else strbuf_add_char(&base, f[-1]);
    }
    struct slice text = strbuf_slice(&base);
    enum pattern_result found = u->whole ? pattern_match(u->whole, text) : PATTERN_YES, replaced = PATTERN_NO;
    if (found == PATTERN_YES && u->pattern)
        replaced = pattern_replace(u->pattern, text, u->replacement, u->every, out);
    if (found == PATTERN_YES && replaced == PATTERN_NO) strbuf_add_slice(out, text);
    strbuf_fini(&base);
    return replaced == PATTERN_TOO_COMPLEX ? replaced : found;
}
bool local_names_apply(const struct local_names *n, struct slice principal, struct strbuf *out,
                       struct strbuf *why)
{
    struct principal p;
    if (!principal_read(principal, &p)) {
        strbuf_add_cstr(why, "its name has more than two parts and a realm");
        return false;
    }
    if (!p.has_realm) {
        strbuf_add_slice(out, principal);
        return true;
    }
    for (int i = 0; i < n->n; i++) {
        const struct local_rule *u = &n->rules[i];
        strbuf_reset(out);
        enum pattern_result found = rule_apply(n, u, &p, out);
        if (found == PATTERN_NO) continue;
        if (found == PATTERN_TOO_COMPLEX) {
            strbuf_printf(why, "rule %d of sasl.kerberos.principal.to.local.rules is too complex to match",
                          i + 1);
            return false;
        }
        if (!simple(out)) {
            strbuf_printf(
                why,
                "rule %d of sasl.kerberos.principal.to.local.rules maps it to %s, which is not a simple name",
                i + 1, strbuf_cstr(out));
            return false;
        }
        if (!u->to_case || pattern_change_case(out, 0, u->to_case == 'U') == 0) return true;
        strbuf_add_cstr(why, "the case of its name cannot be changed without PCRE2");
        return false;
    }
    strbuf_add_cstr(why, "no rule of sasl.kerberos.principal.to.local.rules matches it");
    return false;
}
