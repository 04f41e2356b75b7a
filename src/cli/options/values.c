#include "options/values.h"
#include "base/err.h"
#include "base/text.h"
#include "libs/pattern.h"

#include <stdio.h>
#include <stdlib.h>

void tool_usage_error(const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    vfprintf(stderr, fmt, ap);
    va_end(ap);
    fprintf(stderr, "\nUse --help to list the options.\n");
    exit(1);
}

/* ---- names ---- */
struct name_filter {
    struct pattern *pattern;
};

int name_filter_new(struct name_filter **out, const char *text, struct strbuf *why)
{
    struct strbuf b = {0};
    bool counting = false; /* in {1,3} */
    for (const char *p = text; *p; p++) {
        if (strchr("\"' \t\r\n", *p)) continue;
        counting = *p == '{' || (counting && *p != '}');
        strbuf_add_char(&b, *p == ',' && !counting ? '|' : *p);
    }

    struct pattern *pattern;
    int rc = pattern_new_for_topics(strbuf_slice(&b), PATTERN_JAVA, &pattern);
    strbuf_fini(&b);
    if (rc) {
        strbuf_printf(why, "%s is an invalid regex.", text);
        return rc;
    }
    *out = xmalloc(sizeof **out);
    (*out)->pattern = pattern;
    return 0;
}

void name_filter_free(struct name_filter *f)
{
    if (f) pattern_free(f->pattern);
    free(f);
}

bool name_filter_match(const struct name_filter *f, struct slice name)
{
    enum pattern_result found = f ? pattern_match(f->pattern, name) : PATTERN_YES;
    if (found == PATTERN_TOO_COMPLEX)
        cli_die("The regular expression is too complex to match against %.*s.", (int)name.n, name.p);
    return found == PATTERN_YES;
}

bool parse_i64(const char *s, int64_t *out)
{
    return text_i64(slice_cstr(s), out);
}

int64_t tool_number(const struct cli_option *o, const char *name, int64_t otherwise, int64_t min, int64_t max)
{
    const char *v = cli_value(o, name);
    int64_t n;
    if (!v) return otherwise;
    if (!parse_i64(v, &n) || n < min || n > max)
        tool_usage_error("--%s takes a whole number from %lld to %lld, not '%s'", name, (long long)min,
                         (long long)max, v);
    return n;
}

double tool_fraction(const struct cli_option *o, const char *name, double otherwise, double min, double max)
{
    const char *v = cli_value(o, name);
    char *end;
    if (!v) return otherwise;
    double x = strtod(v, &end);
    if (end == v || *end || !(x >= min && x <= max))
        tool_usage_error("--%s takes a number from %g to %g, not '%s'", name, min, max, v);
    return x;
}
