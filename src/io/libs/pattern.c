#include "libs/pattern_int.h"
#include "base/text.h"
#include "libs/pattern_lexer.h"

#include <stdlib.h>

#define UNTRUSTED_BYTES_MAX 4096
#define UNTRUSTED_STEPS_MAX 100000 /* some milliseconds */
#define UNTRUSTED_BULK_STEPS_MAX 1000000
#define UNTRUSTED_WORKSPACE 1000
#define STEPS_MAX 10000000
#define WORKSPACE 4096
#define METERED_HEAP_KIB_MAX 32768

/* ---- compiling ---- */
/* Compiles p->source. Returns 0 or PCRE2's error. */
static int source_compile(struct pattern *p, uint32_t options, uint32_t newline)
{
    int error;
    size_t at;
    if (p->flags & PATTERN_CASELESS) options |= PCRE2_CASELESS;
    if (!(p->flags & PATTERN_BYTES))
        options |= PCRE2_UTF | (p->flags & PATTERN_BULK ? PCRE2_MATCH_INVALID_UTF : 0);

    pcre2_compile_context *context = pcre2_compile_context_create(NULL);
    pcre2_set_newline(context, newline);
    if (p->dialect != PATTERN_LITERAL)
        pcre2_set_compile_extra_options(context, PCRE2_EXTRA_ALLOW_SURROGATE_ESCAPES);
    p->code =
        pcre2_compile(pattern_subject(strbuf_slice(&p->source)), p->source.n, options, &error, &at, context);
    pcre2_compile_context_free(context);
    return p->code ? 0 : error;
}

static int error_report(int error, struct strbuf *why)
{
    uint8_t message[200];
    if (!error) return 0;
    pcre2_get_error_message(error, message, sizeof message);
    strbuf_add_cstr(why, (const char *)message);
    return ERR_INVALID_REGULAR_EXPRESSION;
}

/* PCRE2_ENDANCHORED would not do for the end: with it, pcre2_dfa_match accepts a prefix if another path is
 * alive there. */
static void source_set(struct pattern *p, struct slice text)
{
    strbuf_reset(&p->source);
    if (!(p->flags & PATTERN_SEARCH)) strbuf_add_cstr(&p->source, "\\A(?:");
    strbuf_add_slice(&p->source, text);
    if (!(p->flags & PATTERN_SEARCH)) strbuf_add_cstr(&p->source, ")\\z");
}

static int verbatim_compile(struct pattern *p, struct strbuf *why)
{
    source_set(p, strbuf_slice(&p->text));
    return error_report(
        source_compile(p, p->dialect == PATTERN_LITERAL ? PCRE2_LITERAL : 0, PCRE2_NEWLINE_LF), why);
}

/* Prepares the end of a repeated group, which begins at `start` in out. */
static void group_adjust(const struct pattern_token *t, size_t start, struct strbuf *out)
{
    /* PCRE2 10.42 takes a pattern that begins with (a|^b){0} for an anchored one. */
    if (t->most == 0) strbuf_add_char(out, '|');
    if (t->greed != '+') return;

    /* In Java, each round of a possessive repetition is atomic too. */
    char *group = xstrdup(out->s + start);
    out->n = start;
    strbuf_printf(out, "(?>%s)", group);
    free(group);
}

static void token_translate(const struct pattern_token *t, struct strbuf *out)
{
    struct slice text = strbuf_slice(&t->pcre);
    bool grouped = t->repeated && t->kind == TOKEN_ANCHOR;
    if (grouped) strbuf_add_cstr(out, "(?:");
    strbuf_add_slice(out, text);
    if (grouped) strbuf_add_char(out, ')');

    /* pcre2_dfa_match keeps a path for each count of x+, so a long name would fill its workspace; xx* needs
     * only two. */
    if (t->repeated && t->kind == TOKEN_CHARACTER && t->least == 1 && t->most < 0) {
        strbuf_add_slice(out, text);
        strbuf_add_char(out, '*');
    } else pattern_token_add_counts(t, out);
    if (t->greed) strbuf_add_char(out, t->greed);
}

static int translated_compile(struct pattern *p, struct strbuf *why)
{
    struct pattern_lexer x;
    struct strbuf body = {0};
    pattern_lexer_init(&x, strbuf_slice(&p->text), p->dialect, p->flags);
    if (p->flags & PATTERN_UNTRUSTED && p->text.n > UNTRUSTED_BYTES_MAX) x.problem = "it is too long";
    for (size_t starts[PATTERN_DEPTH_MAX] = {0}; pattern_lexer_next(&x);) {
        if (pattern_token_opens(&x.token)) starts[x.depth - 1] = body.n;
        if (x.token.kind == TOKEN_CLOSE && x.token.repeated) group_adjust(&x.token, starts[x.depth], &body);
        token_translate(&x.token, &body);
    }
    source_set(p, strbuf_slice(&body));

    int rc = ERR_INVALID_REGULAR_EXPRESSION;
    uint32_t options = x.java ? 0 : PCRE2_NO_AUTO_CAPTURE | PCRE2_DOLLAR_ENDONLY | PCRE2_ALT_CIRCUMFLEX;
    if (x.backtracks) options |= PCRE2_NO_AUTO_POSSESS; /* it can lose a match before an atomic group */
    if (x.problem) strbuf_add_cstr(why, x.problem);
    else
        rc = error_report(source_compile(p, options, x.java ? PCRE2_NEWLINE_ANYCRLF : PCRE2_NEWLINE_LF), why);
    p->regular = rc == 0 && !x.backtracks;
    strbuf_fini(&body);
    pattern_lexer_fini(&x);
    return rc;
}

static bool error_is_size(int error)
{
    return error == PCRE2_ERROR_PATTERN_TOO_LARGE || error == PCRE2_ERROR_QUANTIFIER_TOO_BIG;
}

static int json_schema_compile(struct pattern *p, struct strbuf *why)
{
    /* PCRE2 copies a repeated group, so large bounds are dropped until the pattern fits. */
    static const size_t repeats_max[] = {UINT16_MAX, 999, 99, 9};
    int error = PCRE2_ERROR_PATTERN_TOO_LARGE;
    for (size_t i = 0; i < NELEMS(repeats_max) && error_is_size(error); i++) {
        strbuf_reset(&p->source);
        size_t exact = pattern_schema_translate(strbuf_cstr(&p->text), repeats_max[i], &p->source);
        error = source_compile(p, PCRE2_ALT_BSUX | PCRE2_AUTO_CALLOUT | PCRE2_NEVER_BACKSLASH_C,
                               PCRE2_NEWLINE_LF);
        p->characters_max = error ? -1 : (int64_t)min_size(exact, INT64_MAX);
    }

    const char *source = strbuf_cstr(&p->source);
    bool exceeds_pcre2 =
        error_is_size(error) || error == PCRE2_ERROR_LOOKBEHIND_NOT_FIXED_LENGTH ||
        (error == PCRE2_ERROR_UNKNOWN_UNICODE_PROPERTY && (strstr(source, "{In") || strstr(source, "{java")));
    return exceeds_pcre2 ? 0 : error_report(error, why);
}

static int dialect_compile(struct pattern *p, struct strbuf *why)
{
    if (p->dialect == PATTERN_JSON_SCHEMA) return json_schema_compile(p, why);
    if (p->dialect == PATTERN_LITERAL) p->flags |= PATTERN_SEARCH;
    if (p->dialect == PATTERN_LITERAL || p->dialect == PATTERN_PCRE) return verbatim_compile(p, why);
    return translated_compile(p, why);
}

/* With PCRE2_MATCH_INVALID_UTF, the compiled \D, \S and \W of PCRE2 10.42 match nothing outside ASCII. */
static bool jit_is_right(struct slice source)
{
    for (size_t i = 1; i < source.n; i++)
        if (source.p[i - 1] == '\\' && memchr("DSW", source.p[i], 3)) return false;
    return true;
}

int pattern_compile(struct slice text, enum pattern_dialect dialect, unsigned flags, struct pattern **out,
                    struct strbuf *why)
{
    struct strbuf reason = {0};
    struct pattern *p = xmalloc(sizeof *p);
    *p = (struct pattern){.dialect = dialect, .flags = flags, .characters_max = INT64_MAX};
    strbuf_add_slice(&p->text, text);
    int rc = dialect_compile(p, &reason);
    if (rc && why) strbuf_add_slice(why, strbuf_slice(&reason));
    strbuf_fini(&reason);
    if (rc) {
        pattern_free(p);
        return rc;
    }

    /* If this fails, the pattern is interpreted. */
    if (flags & PATTERN_BULK && jit_is_right(strbuf_slice(&p->source)))
        pcre2_jit_compile(p->code, PCRE2_JIT_COMPLETE);
    uint32_t untrusted_steps = flags & PATTERN_BULK ? UNTRUSTED_BULK_STEPS_MAX : UNTRUSTED_STEPS_MAX;
    p->context = pcre2_match_context_create(NULL);
    pcre2_set_match_limit(p->context, flags & PATTERN_UNTRUSTED ? untrusted_steps : STEPS_MAX);
    *out = p;
    return 0;
}

int pattern_new_for_topics(struct slice text, enum pattern_dialect dialect, struct pattern **out)
{
    if (dialect == PATTERN_RE2) return pattern_new(text, out);
    return pattern_compile(text, dialect, PATTERN_TOPICS, out, NULL);
}

struct pattern *pattern_of_setting(const char *text, enum pattern_dialect dialect, unsigned flags,
                                   struct strbuf *why)
{
    struct pattern *p = NULL;
    struct strbuf reason = {0};
    if (pattern_compile(slice_cstr(text), dialect, flags, &p, &reason) == ERR_INVALID_REGULAR_EXPRESSION)
        strbuf_printf(why, "\"%s\" is not a regular expression: ", text);
    if (!p) strbuf_add_slice(why, strbuf_slice(&reason));
    strbuf_fini(&reason);
    return p;
}

int pattern_new(struct slice text, struct pattern **out)
{
    return pattern_compile(text, PATTERN_RE2, PATTERN_UNTRUSTED, out, NULL);
}

void pattern_free(struct pattern *p)
{
    if (!p) return;
    if (p->code) pcre2_code_free(p->code);
    if (p->context) pcre2_match_context_free(p->context);
    strbuf_fini(&p->text);
    strbuf_fini(&p->source);
    free(p);
}

int64_t pattern_characters_max(const struct pattern *p)
{
    return p->characters_max;
}

size_t pattern_bytes(const struct pattern *p)
{
    size_t bytes = 4 * p->source.n; /* without code, this stands for the attempts to compile it */
    if (p->code) pcre2_pattern_info(p->code, PCRE2_INFO_SIZE, &bytes);
    return bytes;
}

/* ---- matching ---- */
bool pattern_needs_bytes(const struct pattern *p, struct slice text)
{
    return !(p->flags & (PATTERN_BYTES | PATTERN_BULK)) && !text_is_utf8(text, NULL);
}

struct pattern *pattern_for_bytes(const struct pattern *p)
{
    struct pattern *bytewise;
    return pattern_compile(strbuf_slice(&p->text), p->dialect, p->flags | PATTERN_BYTES, &bytewise, NULL)
               ? NULL
               : bytewise;
}

static int all_paths_match(const struct pattern *p, struct slice text, pcre2_match_data *data)
{
    int workspace[WORKSPACE];
    return pcre2_dfa_match(p->code, pattern_subject(text), text.n, 0, PCRE2_DFA_SHORTEST, data, p->context,
                           workspace, p->flags & PATTERN_UNTRUSTED ? UNTRUSTED_WORKSPACE : WORKSPACE);
}

static enum pattern_result code_match(const struct pattern *p, struct slice text)
{
    pcre2_match_data *data = pcre2_match_data_create(1, NULL);
    int rc = p->regular ? all_paths_match(p, text, data) : PCRE2_ERROR_DFA_WSSIZE;
    /* A long list of names has too many paths to follow at once, but needs little backtracking. */
    if (rc < PCRE2_ERROR_NOMATCH)
        rc = pcre2_match(p->code, pattern_subject(text), text.n, 0, 0, data, p->context);
    pcre2_match_data_free(data);
    return pattern_result_of(rc);
}

enum pattern_result pattern_match(const struct pattern *p, struct slice text)
{
    ASSERT(p->dialect != PATTERN_JSON_SCHEMA);
    if (!pattern_needs_bytes(p, text)) return code_match(p, text);
    struct pattern *bytewise = pattern_for_bytes(p);
    enum pattern_result result = bytewise ? code_match(bytewise, text) : PATTERN_TOO_COMPLEX;
    pattern_free(bytewise);
    return result;
}

enum pattern_result pattern_find(const struct pattern *p, struct slice text, size_t from, struct slice *out)
{
    pcre2_match_data *data = pcre2_match_data_create(1, NULL);
    const size_t *span = pcre2_get_ovector_pointer(data);
    int rc = pcre2_match(p->code, pattern_subject(text), text.n, from, PCRE2_NOTEMPTY, data, p->context);
    if (rc >= 0) *out = slice_of(text.p + span[0], span[1] - span[0]);
    pcre2_match_data_free(data);
    return pattern_result_of(rc);
}

/* ---- Metering. PCRE2's own limit starts anew at each position of the text. ---- */
struct meter {
    bool (*spend)(void *arg, size_t bytes);
    void *arg;
    const char *source;
    size_t position;
};

/* Returns how much text the next item may read and then fail on, which no later position would show. */
static size_t item_reach(const char *item, size_t n, size_t rest)
{
    const char *count = memrchr(item, '{', n);
    if (count && memchr(count, ']', n - (size_t)(count - item))) count = NULL; /* it is within a class */
    bool backreference = n > 1 && *item == '\\' && strchr("123456789gk", item[1]);
    return backreference ? rest : count ? min_size((size_t)text_leading_i64(count + 1, 0), rest) : 0;
}

static int meter_cb(pcre2_callout_block *block, void *arg)
{
    struct meter *m = arg;
    size_t from = m->position;
    m->position = block->current_position;
    size_t reach = item_reach(m->source + block->pattern_position, block->next_item_length,
                              block->subject_length - m->position);
    return m->spend(m->arg, max_size(from, m->position) - from + reach + block->next_item_length)
               ? 0
               : PCRE2_ERROR_CALLOUT;
}

enum pattern_result pattern_match_metered(const struct pattern *p, struct slice text, void *arg,
                                          bool (*spend)(void *arg, size_t bytes))
{
    struct meter meter = {spend, arg, p->source.n ? p->source.s : "", 0};
    pcre2_match_context *context = pcre2_match_context_create(NULL);
    pcre2_match_data *data = pcre2_match_data_create(1, NULL);
    pcre2_set_callout(context, meter_cb, &meter);
    pcre2_set_heap_limit(context, METERED_HEAP_KIB_MAX);
    int rc = pcre2_match(p->code, pattern_subject(text), text.n, 0, 0, data, context);
    pcre2_match_data_free(data);
    pcre2_match_context_free(context);
    return pattern_result_of(rc);
}
