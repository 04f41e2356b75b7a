/* librdkafka matches a subscription itself, with the C library's POSIX expressions. Names of topics have only
 * 65 different characters, so any class can be written as the list of those that our matcher accepts. */
#include "libs/pattern_lexer.h"

#include <stdlib.h>

#define UNROLLED_BYTES_MAX 65536
#define REFERENCE_MAX 9
/* The hyphen comes last, where it stands for itself. */
#define ALPHABET "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_.-"

struct posix {
    struct strbuf *out;
    int groups_n;                     /* in POSIX, every group captures */
    int numbers[REFERENCE_MAX + 1];   /* POSIX's number for each of Java's */
    size_t starts[PATTERN_DEPTH_MAX]; /* of the open groups in out */
    size_t anchor_at;                 /* of the last anchor */
    int open[PATTERN_DEPTH_MAX];      /* the groups around this token; 0 for one that captures nothing */
};

static bool members_list(const struct pattern_token *t, char members[static sizeof ALPHABET])
{
    struct pattern *p;
    if (pattern_compile(strbuf_slice(&t->pcre), PATTERN_PCRE, t->caseless ? PATTERN_CASELESS : 0, &p, NULL))
        return false;
    enum pattern_result found = PATTERN_NO;
    for (const char *c = ALPHABET; *c && found != PATTERN_TOO_COMPLEX; c++) {
        found = pattern_match(p, slice_of(c, 1));
        if (found == PATTERN_YES) *members++ = *c;
    }
    pattern_free(p);
    return found != PATTERN_TOO_COMPLEX;
}

static bool posix_character_add(const struct pattern_token *t, struct strbuf *out)
{
    char members[sizeof ALPHABET] = "";
    if (t->pcre.n == 1 && !t->caseless) strbuf_add_char(out, *t->pcre.s);
    else if (!members_list(t, members)) return false;
    else if (!members[0]) strbuf_add_char(out, '!'); /* no name has one */
    else if (!members[1]) strbuf_add_cstr(out, members[0] == '.' ? "\\." : members);
    else strbuf_printf(out, "[%s]", members);
    return true;
}

static bool posix_anchor_add(const struct pattern_token *t, struct strbuf *out)
{
    static const char *const spellings[][2] = {{"\\A", "^"}, {"\\G", "^"}, {"\\z", "$"}, {"\\Z", "$"}};
    const char *text = t->pcre.s;
    for (size_t i = 0; i < NELEMS(spellings); i++)
        if (strcmp(text, spellings[i][0]) == 0) text = spellings[i][1];
    strbuf_add_cstr(out, text);
    return !t->repeated;
}

static bool posix_token_add(struct posix *p, const struct pattern_lexer *x)
{
    const struct pattern_token *t = &x->token;
    switch (t->kind) {
    case TOKEN_CHARACTER:
        return posix_character_add(t, p->out);
    case TOKEN_ANCHOR:
        p->anchor_at = p->out->n;
        return posix_anchor_add(t, p->out);
    case TOKEN_REFERENCE:
        if (t->group > REFERENCE_MAX || !p->numbers[t->group]) return false;
        for (int i = 0; i < x->depth; i++)
            if (p->open[i] == t->group) return false;
        strbuf_printf(p->out, "\\%d", p->numbers[t->group]);
        return true;
    case TOKEN_CAPTURE:
    case TOKEN_GROUP:
        if (++p->groups_n <= REFERENCE_MAX && t->kind == TOKEN_CAPTURE)
            p->numbers[x->captures_n] = p->groups_n;
        p->open[x->depth - 1] = t->kind == TOKEN_CAPTURE ? x->captures_n : 0;
        p->starts[x->depth - 1] = p->out->n;
        strbuf_add_char(p->out, '(');
        return true;
    case TOKEN_CLOSE:
    case TOKEN_OR:
        strbuf_add_char(p->out, *t->pcre.s);
        return true;
    case TOKEN_MODES:
        return true;
    case TOKEN_OTHER:
    case TOKEN_SPECIAL_GROUP:
        break;
    }
    return false;
}

/* glibc loses the anchors of a group when it copies that for a repetition, so the copies are written out. */
static bool posix_counts_add(struct posix *p, const struct pattern_lexer *x)
{
    const struct pattern_token *t = &x->token;
    int copies = t->most < 0 ? t->least + 1 : t->most;
    if (t->kind != TOKEN_CLOSE || copies < 2 || p->anchor_at <= p->starts[x->depth]) {
        pattern_token_add_counts(t, p->out);
        return true;
    }

    char *group = xstrdup(p->out->s + p->starts[x->depth]);
    p->out->n = p->starts[x->depth];
    for (int i = 0; i < copies && p->out->n < UNROLLED_BYTES_MAX; i++)
        strbuf_printf(p->out, "%s%s", group, i < t->least ? "" : t->most < 0 ? "*" : "?");
    free(group);

    /* The copies change the groups' numbers, so no reference may follow. */
    memset(p->numbers, 0, sizeof p->numbers);
    p->groups_n = REFERENCE_MAX;
    return p->out->n < UNROLLED_BYTES_MAX;
}

int pattern_to_posix(struct slice text, unsigned flags, struct strbuf *out, struct strbuf *why)
{
    bool whole = !(flags & PATTERN_SEARCH), expressible = true;
    struct posix p = {out, .groups_n = whole};
    struct pattern_lexer x;
    pattern_lexer_init(&x, text, PATTERN_JAVA, PATTERN_TOPICS);

    if (whole) strbuf_add_cstr(out, "^(");
    while (expressible && pattern_lexer_next(&x)) {
        expressible = posix_token_add(&p, &x) && x.token.greed != '+' && posix_counts_add(&p, &x);
    }
    if (whole) strbuf_add_cstr(out, ")$");

    if (!expressible)
        x.problem = "a subscription cannot have look-around, atomic groups, possessive repetitions, repeated "
                    "anchors, \\R, \\X, or references other than \\1 to \\9";
    if (x.problem) strbuf_add_cstr(why, x.problem);
    pattern_lexer_fini(&x);
    return x.problem ? ERR_INVALID_REGULAR_EXPRESSION : 0;
}
