/* Regular expressions. Every step of a match is charged to the trail: PCRE2's own limit starts anew at each
 * position of the text. A valid pattern that exceeds PCRE2 is accepted, and only a text that cannot be
 * checked against it is refused.
 *
 * As in JavaScript, [ and && within a class are plain characters. With a repetition that is too large to
 * compile, texts longer than its bound are refused. All texts are refused by a pattern of many kilobytes,
 * a lookbehind of unbounded length or with several ranges, or an uncommon Unicode block. */
#include "schema/jsonschema.h"
#include "base/text.h"
#include "schema/dialect.h"

#include <stdlib.h>

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

#define HEAP_KIB_MAX 32768

struct jsonschema_pattern {
    pcre2_code *code;        /* NULL: it exceeds PCRE2 */
    const char *source;      /* as compiled */
    size_t exact_characters; /* the code is right for texts up to this length */
    struct jsonschema_pattern *next;
};

struct progress {
    struct trail *trail;
    const char *pattern;
    size_t position;
};

void jsonschema_fini(struct jsonschema *j)
{
    for (struct jsonschema_pattern *p = j->patterns; p; p = p->next) pcre2_code_free(p->code);
}

static int pattern_compile(struct jsonschema_pattern *p, struct arena *a, struct slice pattern,
                           size_t repeats_max)
{
    struct strbuf source = {0};
    int error;
    size_t at;
    pcre2_compile_context *context = pcre2_compile_context_create(NULL);
    pcre2_set_compile_extra_options(context, PCRE2_EXTRA_ALLOW_SURROGATE_ESCAPES);
    p->exact_characters = dialect_translate(pattern, repeats_max, &source);
    p->source = arena_strndup(a, strbuf_cstr(&source), source.n);
    p->code = pcre2_compile((PCRE2_SPTR)p->source, source.n,
                            PCRE2_UTF | PCRE2_ALT_BSUX | PCRE2_AUTO_CALLOUT | PCRE2_NEVER_BACKSLASH_C, &error,
                            &at, context);
    pcre2_compile_context_free(context);
    strbuf_fini(&source);
    return p->code ? 0 : error;
}

static bool is_too_large(int error)
{
    return error == PCRE2_ERROR_PATTERN_TOO_LARGE || error == PCRE2_ERROR_QUANTIFIER_TOO_BIG;
}

static bool is_beyond_pcre2(int error, const char *source)
{
    return is_too_large(error) || error == PCRE2_ERROR_LOOKBEHIND_NOT_FIXED_LENGTH ||
           (error == PCRE2_ERROR_UNKNOWN_UNICODE_PROPERTY &&
            (strstr(source, "{In") || strstr(source, "{java")));
}

bool jsonschema_compile(struct schema *s, struct slice pattern, struct trail *t)
{
    /* PCRE2 copies a repeated group, so large bounds are dropped until the pattern fits. */
    static const size_t repeats_max[] = {UINT16_MAX, 999, 99, 9};
    if (lookup_get(&s->names, &s->json->patterns, pattern)) return true;
    struct jsonschema_pattern *p = arena_zalloc(&s->names.arena, 1, sizeof *p);
    int error = PCRE2_ERROR_PATTERN_TOO_LARGE;
    size_t bytes = 0;
    for (size_t i = 0; i < NELEMS(repeats_max) && is_too_large(error); i++) {
        error = pattern_compile(p, &s->names.arena, pattern, repeats_max[i]);
        bytes += strlen(p->source);
    }
    if (error && !is_beyond_pcre2(error, p->source)) {
        uint8_t reason[120];
        pcre2_get_error_message(error, reason, sizeof reason);
        return trail_fail(t, "invalid pattern \"%.100s\": %s", (const char *)pattern.p, (const char *)reason);
    }
    p->next = s->json->patterns;
    s->json->patterns = p;
    lookup_put(&s->names, &s->json->patterns, pattern, p);
    if (p->code) pcre2_pattern_info(p->code, PCRE2_INFO_SIZE, &bytes);
    return trail_spend(t, bytes / 4);
}

/* How much text the next item may read and then fail on, which no later position would show. */
static size_t item_reach(const char *item, size_t n, size_t rest)
{
    const char *count = memrchr(item, '{', n);
    bool backreference = n > 1 && *item == '\\' && strchr("123456789gk", item[1]);
    return backreference ? rest : count ? min_size(strtoul(count + 1, NULL, 10), rest) : 0;
}

static int progress_cb(pcre2_callout_block *block, void *arg)
{
    struct progress *p = arg;
    size_t from = p->position;
    p->position = block->current_position;
    size_t reach = item_reach(p->pattern + block->pattern_position, block->next_item_length,
                              block->subject_length - p->position);
    return trail_spend_bytes(p->trail, max_size(from, p->position) - from + reach + block->next_item_length)
               ? 0
               : PCRE2_ERROR_CALLOUT;
}

static bool pattern_applies(const struct jsonschema_pattern *p, struct slice pattern, struct slice text,
                            struct trail *t)
{
    size_t characters = 0;
    for (size_t i = 0; text.n > p->exact_characters && i < text.n; i++)
        characters += (text.p[i] & 0xc0) != 0x80;
    if (p->code && characters <= p->exact_characters) return true;
    struct strbuf reason = {0};
    trail_add_path(t, &reason);
    strbuf_printf(&reason, "%sthe pattern \"", reason.n ? ": " : "");
    text_add_printable(&reason, slice_of(pattern.p, min_size(pattern.n, 100)));
    strbuf_add_cstr(&reason, "\" cannot be checked");
    if (p->code) strbuf_printf(&reason, " against more than %zu characters", p->exact_characters);
    trail_abort(t, reason.s);
    strbuf_fini(&reason);
    return false;
}

bool jsonschema_matches(const struct schema *s, struct slice pattern, struct slice text, struct trail *t)
{
    const struct jsonschema_pattern *p = lookup_get(&s->names, &s->json->patterns, pattern);
    if (!trail_spend_bytes(t, text.n + pattern.n) || !p || !pattern_applies(p, pattern, text, t))
        return false;
    struct progress progress = {t, p->source, 0};
    pcre2_match_context *context = pcre2_match_context_create(NULL);
    pcre2_match_data *data = pcre2_match_data_create(1, NULL);
    pcre2_set_callout(context, progress_cb, &progress);
    pcre2_set_heap_limit(context, HEAP_KIB_MAX);
    int rc = pcre2_match(p->code, text.p, text.n, 0, 0, data, context);
    pcre2_match_data_free(data);
    pcre2_match_context_free(context);
    return rc >= 0 ||
           (rc != PCRE2_ERROR_NOMATCH && trail_abort(t, "a pattern needs too much memory for this text"));
}

bool jsonschema_key_matches(const struct schema *s, const char *pattern, const char *key, struct trail *t)
{
    struct strbuf scratch = {0};
    bool matches = jsonschema_matches(s, slice_cstr(pattern), jsondoc_key_text(key, &scratch), t);
    strbuf_fini(&scratch);
    return matches;
}
