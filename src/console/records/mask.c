#include "records/mask.h"
#include "base/text.h"
#include "libs/pattern.h"
#include "base/json_text.h"

#include <ctype.h>
#include <stdlib.h>

#define ESCAPE_LEVELS_MAX 8
/* Spaces, dashes and dots of all kinds. This is also a character class, so the hyphen comes last. */
#define SEPARATORS                                                                                           \
    " \t\r\n_./\\\\:+~\u00a0\u00ad\u00b7\u2002\u2003\u2007\u2009\u200a\u200b\u2010\u2011\u2012\u2013"        \
    "\u2014\u202f\u2060\u2212\u3000\u30fb\uff0d\uff0e\uff3f-"
/* A gap may follow any letter, since cardnumber does not tell where its words end. URLs and XML escape it.
 * It is defined once, because the size of a pattern is limited. */
#define GAP_DEFINITION "(?(DEFINE)((?:_x0020_|&nbsp;|%2[0bdef]|%5f|%c2%a0|[" SEPARATORS "])*))"
#define GAP "(?1)"
/* A word ends where letters with case end, or where the case changes, as in oldIban and SEPAIban. Scripts
 * without case also go without spaces, so their letters do not continue a word. */
#define CASE_CHANGE "(?-i:(?<=\\p{Ll})(?=\\p{Lu})|(?<=\\p{Lu})(?=\\p{Lu}\\p{Ll}))"
#define WORD_START "(?:(?<!\\p{L&})|(?<=%[0-9a-f]{2})|" CASE_CHANGE ")"
#define WORD_END "(?:(?!\\p{L&})|" CASE_CHANGE ")"

/* Takes the next character that is not a separator. */
static bool character_take(struct slice *rest, struct slice *out)
{
    while (rest->n) {
        *out = slice_of(rest->p, max_size(utf8_len(rest->p, rest->n), 1));
        *rest = slice_of(rest->p + out->n, rest->n - out->n);
        if (!memmem(SEPARATORS, sizeof SEPARATORS, out->p, out->n)) return true;
    }
    return false;
}

static void field_add(struct strbuf *pattern, const char *field)
{
    size_t start = pattern->n;
    for (struct slice rest = slice_cstr(field), c; character_take(&rest, &c);) {
        if (pattern->n > start) strbuf_add_cstr(pattern, GAP);
        if (*c.p < 0x80 && !isalnum(*c.p)) strbuf_add_char(pattern, '\\');
        strbuf_add_slice(pattern, c);
    }
}

void mask_init(struct mask *m)
{
    struct strbuf pattern = {0};
    strbuf_add_cstr(&pattern, WORD_START "(?:(*FAIL)");
    for (size_t i = 0; i < m->fields_n; i++) {
        strbuf_add_char(&pattern, '|');
        field_add(&pattern, m->fields[i]);
    }
    strbuf_add_cstr(&pattern, ")" WORD_END GAP_DEFINITION);
    m->words = NULL;
    if (pattern_compile(strbuf_slice(&pattern), PATTERN_PCRE,
                        PATTERN_SEARCH | PATTERN_CASELESS | PATTERN_BULK, &m->words, NULL))
        m->all = true;
    m->key |= m->all;
    m->nameless |= m->all;
    strbuf_fini(&pattern);
}

void mask_fini(const struct mask *m)
{
    if (m) pattern_free(m->words);
}

static bool word_found_in(const struct mask *m, struct slice text)
{
    return m->all || (text.n && pattern_match(m->words, text) != PATTERN_NO);
}

/* Letters and line ends may be escaped, and again for each string that the JSON was put into. */
bool mask_found_in(const struct mask *m, struct slice text)
{
    struct strbuf held = {0};
    bool found = word_found_in(m, text);
    for (int i = 0; !found && i < ESCAPE_LEVELS_MAX && text.n && memchr(text.p, '\\', text.n); i++) {
        struct strbuf plainer = {0};
        json_text_unescape(&plainer, text);
        strbuf_fini(&held);
        held = plainer;
        if (held.n == text.n) break;
        text = strbuf_slice(&held);
        found = word_found_in(m, text);
    }
    strbuf_fini(&held);
    return found;
}

bool mask_hides_name(const struct mask *m, struct slice name)
{
    for (size_t i = 0; i < name.n; i++)
        if (name.p[i] && strchr("=:\"'<", name.p[i])) return mask_found_in(m, name);
    return false;
}

bool mask_hides_header(const struct mask *m, struct slice name)
{
    /* The error texts of dead letters, and their raw copies, can have a field's value without its name. */
    static const char *const endings[] = {"exception-message",
                                          "exception.message",
                                          "exception_message",
                                          "errors.message",
                                          "stacktrace",
                                          "dead-letter-reason",
                                          "dead-letter-cause",
                                          "moldau_dlt-stderr",
                                          "deserialization-failure-reason",
                                          "deserialization-failure-cause",
                                          "delayed-retry-reason",
                                          "delayed-retry-cause",
                                          "deserialization-failure-data",
                                          "deserialization-failure-key-data",
                                          "deserialization-failure-value-data"};
    for (size_t i = 0; i < NELEMS(endings); i++) {
        size_t n = strlen(endings[i]);
        if (name.n >= n && strncasecmp((const char *)name.p + name.n - n, endings[i], n) == 0) return true;
    }
    return mask_found_in(m, name);
}

void mask_json(const struct mask *m, struct slice json, struct strbuf *out)
{
    struct strbuf scratch = {0};
    struct slice string, hidden;
    while (json.n) {
        const uint8_t *quote = memchr(json.p, '"', json.n);
        size_t n = quote ? (size_t)(quote - json.p) : json.n;
        strbuf_add(out, json.p, n);
        json = slice_of(json.p + n, json.n - n);
        if (!json_text_take(&json, &string)) break;
        struct slice content = json_text_content(string, &scratch);
        bool found = mask_found_in(m, content), name = json_text_is(json, ':');
        bool shown = !found || (name && !mask_hides_name(m, content));
        strbuf_add_slice(out, shown ? string : slice_cstr("\"" MASK_TEXT "\""));
        if (!found || !name) continue;
        strbuf_add_cstr(out, ":\"" MASK_TEXT "\"");
        json = slice_of(json.p + 1, json.n - 1);
        if (!json_text_take(&json, &hidden)) break;
    }
    strbuf_fini(&scratch);
}
