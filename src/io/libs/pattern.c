#include "libs/pattern.h"
#include "base/logline.h"
#include "os/library.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>
#include <stdlib.h>

#define TEXT_BYTES_MAX 4096
#define STEPS_MAX 100000 /* some milliseconds */
#define WORKSPACE 1000
#define REPEATS_MAX 1000 /* RE2's */

#define CALLS(X)                                                                                             \
    X(pcre2_compile_8)                                                                                       \
    X(pcre2_code_free_8)                                                                                     \
    X(pcre2_dfa_match_8)                                                                                     \
    X(pcre2_match_data_create_8)                                                                             \
    X(pcre2_match_data_free_8)                                                                               \
    X(pcre2_match_context_create_8)                                                                          \
    X(pcre2_match_context_free_8)                                                                            \
    X(pcre2_set_match_limit_8)
struct pcre {
#define X(call) __typeof__(&call) call;
    CALLS(X)
#undef X
};
struct pattern {
    struct pcre pcre;
    pcre2_code *code;
    pcre2_match_data *data;
    pcre2_match_context *context;
};

static int load(struct pcre *p)
{
#define X(call) #call,
    static const char *const names[] = {CALLS(X)};
#undef X
    struct strbuf why;
    strbuf_init(&why);
    int rc = os_library("libpcre2-8.so.0", "PCRE2 (libpcre2-8-0)", names, NELEMS(names), p, &why);
    if (rc) logline(LOG_ERROR, "server", "a regular expression cannot be matched: %s", strbuf_cstr(&why));
    strbuf_fini(&why);
    return rc ? ERR_UNKNOWN_SERVER_ERROR : 0;
}

/* RE2, which Kafka's brokers use, has no look-around, no references back, no atomic groups and no recursion;
 * where PCRE2 would take them, a client would be told by one broker what the other does not know. */
static bool outside_re2(struct slice s)
{
    bool set = false, quantified = false;
    for (size_t i = 0; i < s.n; i++) {
        uint8_t c = s.p[i], next = i + 1 < s.n ? s.p[i + 1] : 0;
        bool quantifier = false;
        if (c == '\\') {
            if (!set && next && strchr("123456789kgKRXhHvVNGZ", next)) return true;
            i++;
        } else if (set) set = c != ']';
        else if (c == '[') {
            set = true;
            if (next == '^') i++;
            if (i + 1 < s.n && s.p[i + 1] == ']') i++; /* in front it stands for itself */
        } else if (c == '(' && next == '*') return true;
        else if (c == '(' && next == '?') {
            size_t at = i + 2;
            if (at < s.n && s.p[at] == 'P') at++;
            uint8_t kind = at < s.n ? s.p[at] : 0, then = at + 1 < s.n ? s.p[at + 1] : 0;
            if (kind == '<' ? then == '=' || then == '!' : !kind || !strchr(":imsU-", kind)) return true;
            i++;
        } else if (c == '{') {
            int times = 0;
            for (size_t k = i + 1; k < s.n && s.p[k] >= '0' && s.p[k] <= '9' && times <= REPEATS_MAX; k++)
                times = times * 10 + (s.p[k] - '0');
            if (times > REPEATS_MAX) return true;
        } else if (c == '*' || c == '+' || c == '?' || c == '}') {
            if (quantified && c != '?' && c != '}') return true;
            quantifier = true;
        }
        quantified = quantifier;
    }
    return false;
}

int pattern_new(struct slice text, struct pattern **out)
{
    struct pattern *p = xcalloc(1, sizeof *p);
    int rc = load(&p->pcre), error;
    size_t at;
    if (rc == 0 && (text.n > TEXT_BYTES_MAX || outside_re2(text))) rc = ERR_INVALID_REGULAR_EXPRESSION;
    if (rc == 0)
        p->code = p->pcre.pcre2_compile_8(
            text.n ? text.p : (PCRE2_SPTR) "", text.n,
            PCRE2_ANCHORED | PCRE2_ENDANCHORED | PCRE2_UTF | PCRE2_NO_AUTO_CAPTURE, &error, &at, NULL);
    if (rc == 0 && !p->code) rc = ERR_INVALID_REGULAR_EXPRESSION;
    if (rc) {
        pattern_free(p);
        return rc;
    }
    p->data = p->pcre.pcre2_match_data_create_8(1, NULL);
    p->context = p->pcre.pcre2_match_context_create_8(NULL);
    p->pcre.pcre2_set_match_limit_8(p->context, STEPS_MAX);
    *out = p;
    return 0;
}
void pattern_free(struct pattern *p)
{
    if (!p) return;
    if (p->code) p->pcre.pcre2_code_free_8(p->code);
    if (p->data) p->pcre.pcre2_match_data_free_8(p->data);
    if (p->context) p->pcre.pcre2_match_context_free_8(p->context);
    free(p);
}
bool pattern_fits(const struct pattern *p, struct slice text)
{
    int workspace[WORKSPACE];
    return p->pcre.pcre2_dfa_match_8(p->code, text.n ? text.p : (PCRE2_SPTR) "", text.n, 0, 0, p->data,
                                     p->context, workspace, WORKSPACE) >= 0;
}
