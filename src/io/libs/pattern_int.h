/* A compiled pattern. */
#ifndef MOLDAU_PATTERN_INT_H
#define MOLDAU_PATTERN_INT_H

#include "libs/pattern.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

struct pattern {
    enum pattern_dialect dialect;
    unsigned flags;
    struct strbuf text, source; /* as given, and as compiled */
    bool regular;               /* it has only what RE2 has, so all its paths can be followed at once */
    int64_t characters_max;
    pcre2_code *code; /* NULL only if characters_max is -1 */
    pcre2_match_context *context;
};

/* Whether p cannot read the text, because that is not UTF-8. */
bool pattern_needs_bytes(const struct pattern *p, struct slice text);
/* Compiles p again with PATTERN_BYTES. Returns NULL if that fails. */
struct pattern *pattern_for_bytes(const struct pattern *p);
static inline PCRE2_SPTR pattern_subject(struct slice text)
{
    return text.n ? text.p : (PCRE2_SPTR) "";
}
static inline enum pattern_result pattern_result_of(int rc)
{
    return rc >= 0 ? PATTERN_YES : rc == PCRE2_ERROR_NOMATCH ? PATTERN_NO : PATTERN_TOO_COMPLEX;
}

/* ---- pattern_schema.c ---- */
/* Upper bounds of repetitions above repeats_max are left out. Returns the lowest such bound, or SIZE_MAX: the
 * result means the same as the pattern for texts of up to that many characters. */
size_t pattern_schema_translate(const char *pattern, size_t repeats_max, struct strbuf *out);
/* Adds the members of a class that stand for Java's or JavaScript's \p{name}. */
void pattern_property_add(struct strbuf *out, struct slice name, bool negated);

#endif
