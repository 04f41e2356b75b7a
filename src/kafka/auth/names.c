#include "auth/names.h"
#include "libs/pattern.h"

#include <ctype.h>
#include <stdlib.h>

struct rule {
    struct pattern *pattern; /* NULL: DEFAULT */
    char *replacement;
    char to_case; /* 'L', 'U', 0 */
};
struct name_rules {
    struct rule *rules;
    int n;
};

/* Up to a '/' that no backslash stands before; moves *p behind it. NULL: there is none. */
static char *part(const char **p)
{
    struct strbuf b;
    strbuf_init(&b);
    for (const char *s = *p; *s; s++) {
        if (s[0] == '\\' && s[1] == '/') strbuf_add_char(&b, *++s);
        else if (*s == '/') {
            *p = s + 1;
            return b.s ? b.s : xstrdup("");
        } else strbuf_add_char(&b, *s);
    }
    strbuf_fini(&b);
    return NULL;
}
/* Behind "RULE:". */
static int add_rule(struct name_rules *r, const char **p, struct strbuf *why)
{
    char *pattern = part(p), *replacement = pattern ? part(p) : NULL;
    struct rule u = {.replacement = replacement};
    if (!replacement)
        strbuf_add_cstr(why, "a rule must be RULE:pattern/replacement/, optionally followed by L or U");
    else {
        u.pattern = pattern_of_setting(pattern, PATTERN_JAVA, 0, why);
        if (**p == 'L' || **p == 'U') u.to_case = *(*p)++;
    }
    free(pattern);
    if (!u.pattern) {
        free(replacement);
        return ERR_INVALID_CONFIG;
    }
    r->rules = xrealloc(r->rules, (size_t)(r->n + 1) * sizeof *r->rules);
    r->rules[r->n++] = u;
    return 0;
}
int name_rules_new(const char *text, struct name_rules **out, struct strbuf *why)
{
    struct name_rules *r = xcalloc(1, sizeof *r);
    int rc = 0;
    for (const char *p = text; *p && rc == 0;) {
        if (*p == ',' || isspace((unsigned char)*p)) p++;
        else if (strncmp(p, "DEFAULT", 7) == 0) {
            p += 7;
            r->rules = xrealloc(r->rules, (size_t)(r->n + 1) * sizeof *r->rules);
            r->rules[r->n++] = (struct rule){0};
        } else if (strncmp(p, "RULE:", 5) == 0) {
            p += 5;
            rc = add_rule(r, &p, why);
        } else {
            strbuf_printf(why, "%.40s is neither DEFAULT nor a RULE:", p);
            rc = ERR_INVALID_CONFIG;
        }
    }
    if (rc) name_rules_free(r);
    else *out = r;
    return rc;
}
void name_rules_free(struct name_rules *r)
{
    if (!r) return;
    for (int i = 0; i < r->n; i++) {
        pattern_free(r->rules[i].pattern);
        free(r->rules[i].replacement);
    }
    free(r->rules);
    free(r);
}

static enum pattern_result rule_apply(const struct rule *u, const char *dn, struct strbuf *out)
{
    size_t before = out->n;
    enum pattern_result found = pattern_replace(u->pattern, slice_cstr(dn), u->replacement, false, out);
    if (found == PATTERN_YES && u->to_case && pattern_change_case(out, before, u->to_case == 'U'))
        return PATTERN_TOO_COMPLEX;
    return found;
}
bool name_rules_apply(const struct name_rules *r, const char *dn, struct strbuf *out)
{
    for (int i = 0; r && i < r->n; i++) {
        if (r->rules[i].pattern) {
            /* After an error, a later rule must not give the certificate another name. */
            enum pattern_result found = rule_apply(&r->rules[i], dn, out);
            if (found != PATTERN_NO) return found == PATTERN_YES;
            continue;
        }
        strbuf_add_cstr(out, dn);
        return true;
    }
    if (!r) strbuf_add_cstr(out, dn);
    return !r;
}
