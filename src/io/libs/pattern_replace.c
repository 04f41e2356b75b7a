/* Replacements as in Java's Matcher, for the rules that map principals to names. */
#include "libs/pattern_int.h"
#include "base/text.h"

#include <ctype.h>
#include <stdlib.h>

/* Includes group 0, which is the whole match. */
static int groups_count(const struct pattern *p)
{
    uint32_t n = 0;
    pcre2_pattern_info(p->code, PCRE2_INFO_CAPTURECOUNT, &n);
    return (int)n + 1;
}

static bool is_reference(const char *s)
{
    return s[0] == '$' && (isdigit((uint8_t)s[1]) || (s[1] == '{' && strchr(s, '}')));
}

/* Moves *at to the reference's last byte, and returns its group, which is negative for an unknown name. A
 * number takes as many digits as still give a group. */
static int reference_take(const struct pattern *p, const char **at)
{
    const char *s = *at + 1;
    int group = *s - '0';
    if (*s == '{') {
        *at = strchr(s, '}');
        char *name = xstrndup(s + 1, (size_t)(*at - s - 1));
        group = pcre2_substring_number_from_name(p->code, (PCRE2_SPTR)name);
        free(name);
        return group;
    }
    while (isdigit((uint8_t)s[1]) && group * 10 + (s[1] - '0') < groups_count(p))
        group = group * 10 + (*++s - '0');
    *at = s;
    return group;
}

bool pattern_replacement_is_valid(const struct pattern *p, const char *with)
{
    for (; *with; with++) {
        if (*with == '$') {
            int group = is_reference(with) ? reference_take(p, &with) : -1;
            if (group < 0 || group >= groups_count(p)) return false;
        } else if (*with == '\\' && !*++with) return false;
    }
    return true;
}

static bool replacement_add(const struct pattern *p, const char *with, PCRE2_SPTR subject,
                            const size_t *spans, struct strbuf *out)
{
    for (; *with; with++) {
        if (!is_reference(with)) {
            with += *with == '\\' && with[1];
            strbuf_add_char(out, *with);
            continue;
        }
        int group = reference_take(p, &with);
        if (group < 0) return false;
        size_t at = 2 * (size_t)group;
        if (group < groups_count(p) && spans[at] != PCRE2_UNSET)
            strbuf_add(out, subject + spans[at], spans[at + 1] - spans[at]);
    }
    return true;
}

static enum pattern_result code_replace(const struct pattern *p, struct slice text, const char *with,
                                        bool every, struct strbuf *out)
{
    pcre2_match_data *data = pcre2_match_data_create((uint32_t)groups_count(p), NULL);
    const size_t *spans = pcre2_get_ovector_pointer(data);
    PCRE2_SPTR subject = pattern_subject(text);
    struct strbuf replaced = {0};
    enum pattern_result result = PATTERN_NO;
    size_t copied = 0;

    for (size_t from = 0; from <= text.n && (result == PATTERN_NO || (every && result == PATTERN_YES));) {
        int rc = pcre2_match(p->code, subject, text.n, from, 0, data, p->context);
        if (rc != PCRE2_ERROR_NOMATCH) result = pattern_result_of(rc);
        if (rc < 0) break;
        strbuf_add(&replaced, subject + copied, spans[0] - copied);
        if (!replacement_add(p, with, subject, spans, &replaced)) result = PATTERN_TOO_COMPLEX;
        from = copied = spans[1];
        if (spans[0] == spans[1]) /* an empty match is replaced once */
            from += from == text.n || p->flags & PATTERN_BYTES ? 1 : utf8_len(subject + from, text.n - from);
    }

    strbuf_add(&replaced, subject + copied, text.n - copied);
    if (result == PATTERN_YES) strbuf_add_slice(out, strbuf_slice(&replaced));
    strbuf_fini(&replaced);
    pcre2_match_data_free(data);
    return result;
}

enum pattern_result pattern_replace(const struct pattern *p, struct slice text, const char *with, bool every,
                                    struct strbuf *out)
{
    if (!pattern_needs_bytes(p, text)) return code_replace(p, text, with, every, out);
    struct pattern *bytewise = pattern_for_bytes(p);
    enum pattern_result result =
        bytewise ? code_replace(bytewise, text, with, every, out) : PATTERN_TOO_COMPLEX;
    pattern_free(bytewise);
    return result;
}

/* The groups are the letters of living alphabets for which Java's result is not simply the other case. */
static int unicode_change_case(struct strbuf *text, size_t from, bool upper)
{
    const char *letter = upper ? "(ß)|(ı)|\\p{Ll}" : "(İ)|((?<=\\p{L&})Σ(?!\\p{L&}))|\\p{Lu}";
    const char *with = upper ? "${1:+SS:${2:+I:\\U$0}}" : "${1:+i\u0307:${2:+ς:\\L$0}}";
    struct pattern *p;
    int rc = pattern_compile(slice_cstr(letter), PATTERN_PCRE, PATTERN_SEARCH, &p, NULL);
    if (rc) return rc;

    size_t n = 2 * text->n + 1; /* a letter of two bytes may become one of three */
    uint8_t *changed = xmalloc(n);
    rc = pcre2_substitute(p->code, (PCRE2_SPTR)text->s + from, text->n - from, 0,
                          PCRE2_SUBSTITUTE_GLOBAL | PCRE2_SUBSTITUTE_EXTENDED, NULL, p->context,
                          (PCRE2_SPTR)with, strlen(with), changed, &n);
    if (rc >= 0) {
        text->n = from;
        strbuf_add(text, changed, n);
    }
    free(changed);
    pattern_free(p);
    return rc < 0 ? ERR_FORMAT : 0;
}

int pattern_change_case(struct strbuf *text, size_t from, bool upper)
{
    bool ascii = true;
    for (size_t i = from; i < text->n; i++) {
        uint8_t c = (uint8_t)text->s[i];
        if (c < 0x80) text->s[i] = (char)(upper ? toupper(c) : tolower(c));
        else ascii = false;
    }
    if (ascii || !text_is_utf8(slice_of(text->s + from, text->n - from), NULL)) return 0;
    return unicode_change_case(text, from, upper);
}
