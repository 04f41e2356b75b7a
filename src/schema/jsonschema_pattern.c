/* Regular expressions. Every step of a match is charged to the trail: PCRE2's own limit starts anew at each
 * position of the text. */
#include "schema/jsonschema.h"

#include <stdlib.h>

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

#define HEAP_KIB_MAX 32768

struct jsonschema_pattern {
    pcre2_code *code;
    const char *source; /* as compiled */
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

/* Java and JavaScript read the hyphen in [\w-.] literally. PCRE2 refuses it unless it is escaped. */
static const char *hyphens_escape(struct arena *a, const char *p)
{
    char *source = arena_zalloc(a, 2 * strlen(p) + 1, 1);
    for (char *to = source; *p;) {
        if ((*to++ = *p++) != '\\' || !*p) continue;
        *to++ = *p++;
        if (*p == '-' && strchr("dDsSwW", p[-1])) *to++ = '\\';
    }
    return source;
}

bool jsonschema_compile(struct schema *s, const char *pattern, struct trail *t)
{
    struct slice text = slice_cstr(pattern);
    int error;
    size_t at, bytes;
    if (lookup_get(&s->names, &s->json->patterns, text)) return true;
    const char *source = hyphens_escape(&s->names.arena, pattern);
    pcre2_code *code = pcre2_compile(
        (PCRE2_SPTR)source, strlen(source),
        PCRE2_UTF | PCRE2_ALT_BSUX | PCRE2_AUTO_CALLOUT | PCRE2_NEVER_BACKSLASH_C, &error, &at, NULL);
    if (!code) {
        uint8_t reason[120];
        pcre2_get_error_message(error, reason, sizeof reason);
        return trail_fail(t, "invalid pattern \"%.100s\": %s", pattern, (const char *)reason);
    }
    struct jsonschema_pattern *p = arena_alloc(&s->names.arena, sizeof *p);
    *p = (struct jsonschema_pattern){code, source, s->json->patterns};
    s->json->patterns = p;
    lookup_put(&s->names, &s->json->patterns, text, p);
    pcre2_pattern_info(code, PCRE2_INFO_SIZE, &bytes);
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

bool jsonschema_matches(const struct schema *s, const char *pattern, struct slice text, struct trail *t)
{
    const struct jsonschema_pattern *p = lookup_get(&s->names, &s->json->patterns, slice_cstr(pattern));
    if (!trail_spend_bytes(t, text.n + strlen(pattern)) || !p) return false;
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
