#include "libs/pattern_int.h"

#include "base/prng.h"
#include "base/strbuf.h"
#include "base/test.h"

#define INVALID (-1)

static int match(enum pattern_dialect dialect, const char *pattern, const char *text)
{
    struct pattern *p;
    if (pattern_new_for_topics(slice_cstr(pattern), dialect, &p)) return INVALID;
    int result = (int)pattern_match(p, slice_cstr(text));
    pattern_free(p);
    return result;
}

TEST(a_near_miss_does_not_match)
{
    static const char *const rows[][3] = {{".*-events", "pay-events", "pay-events-pii"},
                                          {"prod\\..*\\.v1", "prod.a.v1", "prod.a.v10"},
                                          {"orders|.*-audit", "orders", "orders-eu"},
                                          {"orders.+?", "orders-tmp", "orders"},
                                          {"pii\\.[\\w-]+", "pii.users", "pii.\\"},
                                          {"\\p{Ll}+", "orders", "Orders"},
                                          {"\\Qa.b", "a.b", "a-b"},
                                          {"\\Q(?=[[\\E.", "(?=[[x", "x"},
                                          {"(?i)ev-[[:digit:]]{1,2}", "EV-12", "ev-123"},
                                          {"[\\w-.]+", "a-b.c", "a,"},
                                          {"[.a-z.]+", "a.b", "a-b"},
                                          {"[[:alpha:]+*]", "a", "1"},
                                          {"a", "a", "a\n"}};
    for (enum pattern_dialect d = PATTERN_RE2; d <= PATTERN_JAVA; d++) {
        for (size_t i = 0; i < NELEMS(rows); i++) {
            CHECK_INT(match(d, rows[i][0], rows[i][1]), PATTERN_YES);
            CHECK_INT(match(d, rows[i][0], rows[i][2]), PATTERN_NO);
        }
        CHECK_INT(match(d, "a)|(b", "a"), INVALID);
    }
}

TEST(each_dialect_has_its_own_syntax)
{
    CHECK_INT(match(PATTERN_JAVA, "(?!tmp).*", "orders"), PATTERN_YES);
    CHECK_INT(match(PATTERN_RE2, "(?!tmp).*", "orders"), INVALID);
    CHECK_INT(match(PATTERN_JAVA, "[a-z&&b]", "a"), PATTERN_NO);
    CHECK_INT(match(PATTERN_JAVA, "[a-z&&[b]c&&d]", "b"), PATTERN_YES);
    CHECK_INT(match(PATTERN_JAVA, "[a-z&&[b]c&&d]", "c"), PATTERN_NO);
    CHECK_INT(match(PATTERN_JAVA, "\\<pii.*", "pii.users"), INVALID);
    CHECK_INT(match(PATTERN_JAVA, ".*pii\\>", "a.pii"), INVALID);
    CHECK_INT(match(PATTERN_JAVA, "\\bpii.*", "pii.users"), PATTERN_YES);
    CHECK_INT(match(PATTERN_JAVA, "a{,2}", "a"), INVALID);
    CHECK_INT(match(PATTERN_JAVA, "[a[b]]", "a"), PATTERN_YES);
}

static bool spend(void *arg, size_t bytes)
{
    (void)arg;
    (void)bytes;
    return true;
}

static int search(enum pattern_dialect dialect, unsigned flags, const char *pattern, const char *text)
{
    struct pattern *p;
    if (pattern_compile(slice_cstr(pattern), dialect, flags | PATTERN_SEARCH, &p, NULL)) return INVALID;
    int result =
        (int)(dialect == PATTERN_JSON_SCHEMA ? pattern_match_metered(p, slice_cstr(text), NULL, spend)
                                             : pattern_match(p, slice_cstr(text)));
    pattern_free(p);
    return result;
}

TEST(characters_outside_ascii_can_be_matched)
{
    static const char *const negations[] = {"^\\S$", "^\\D$", "^\\W$", "^\\H$", "^\\V$", "^\\N$"};
    for (size_t i = 0; i < NELEMS(negations); i++)
        CHECK_INT(search(PATTERN_PCRE, PATTERN_BULK, negations[i], "ü"), PATTERN_YES);
    CHECK_INT(search(PATTERN_JSON_SCHEMA, 0, "^[\\x{0400}-\\u{4FF}]+$", "да"), PATTERN_YES);
    CHECK_INT(search(PATTERN_JSON_SCHEMA, 0, "^[^\\x{60}]+$", "x60"), PATTERN_YES);
    CHECK_INT(search(PATTERN_JSON_SCHEMA, 0, "^[^\\x{60}]+$", "`"), PATTERN_NO);
}

TEST(a_name_that_is_not_utf8_can_match)
{
    CHECK_INT(match(PATTERN_RE2, "secret-.*", "secret-\xff"), PATTERN_YES);
    CHECK_INT(match(PATTERN_RE2, "secret-.*", "public-\xff"), PATTERN_NO);
    CHECK_INT(match(PATTERN_RE2, "\\x{100}|.*", "\xff"), PATTERN_TOO_COMPLEX);
}

TEST(a_long_list_of_names_matches)
{
    struct strbuf list = {0};
    for (int i = 0; i < 300; i++) strbuf_printf(&list, "%s(^t-%d$)", i ? "|" : "", i);
    CHECK_INT(match(PATTERN_RE2, list.s, "t-299"), PATTERN_YES);
    CHECK_INT(match(PATTERN_RE2, list.s, "t-300"), PATTERN_NO);
    strbuf_fini(&list);
}

TEST(exceeding_the_bound_is_not_a_mismatch)
{
    const char *name = "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaab";
    CHECK_INT(match(PATTERN_RE2, "(a|aa)+|.*b", name), PATTERN_YES);
    CHECK_INT(match(PATTERN_JAVA, "(?!x)(a|aa)+|.*b", name), PATTERN_TOO_COMPLEX);
}

TEST(ordinary_patterns_are_decided_for_the_longest_names)
{
    static const char *const patterns[] = {"([a-z]+_?)+", ".*\\w+.*-dlq|orders", "(\\w+\\.?)+-dlq",
                                           "([a-z_]+[.]?)+-dlq"};
    char name[250];
    memset(name, 'a', sizeof name);
    memcpy(name + sizeof name - 4, ".v1", 4);
    for (enum pattern_dialect d = PATTERN_RE2; d <= PATTERN_JAVA; d++)
        for (size_t i = 0; i < NELEMS(patterns); i++) CHECK_INT(match(d, patterns[i], name), PATTERN_NO);
}

/* PCRE2's backtracking on the pattern as it was typed is the reference. */
TEST(the_translation_keeps_the_meaning)
{
    static const char *const parts[] = {"a",   "b",     "-",    ".",     "+",   "+",   "*",        "?",
                                        "|",   "(",     ")",    "[",     "]",   "^",   "$",        "\\",
                                        "\\w", "[a-b]", "[^.]", "{1,2}", "\\Q", "\\E", "[:alpha:]"};
    struct prng r;
    prng_init(&r, test_seed(1));
    pcre2_match_data *data = pcre2_match_data_create(1, NULL);
    for (int i = 0; i < 20000; i++) {
        struct strbuf pattern = {0};
        char name[5] = "";
        for (uint64_t k = 1 + prng_below(&r, 6); k--;)
            strbuf_add_cstr(&pattern, parts[prng_below(&r, NELEMS(parts))]);
        for (uint64_t k = prng_below(&r, sizeof name); k--;) name[k] = "aab-."[prng_below(&r, 5)];

        bool may_nest = strchr(pattern.s, '[') != strrchr(pattern.s, '['); /* PCRE2 has no nested classes */
        int error, ours = match(i % 2 && !may_nest ? PATTERN_JAVA : PATTERN_RE2, pattern.s, name);
        size_t at;
        pcre2_code *code = pcre2_compile((PCRE2_SPTR)pattern.s, pattern.n, PCRE2_ANCHORED | PCRE2_ENDANCHORED,
                                         &error, &at, NULL);
        bool negates_late = strstr(pattern.s, "\\E^") != NULL; /* only PCRE2 reads [\Q\E^ as [^ */
        if (code && ours != INVALID && !negates_late &&
            ours != (pcre2_match(code, (PCRE2_SPTR)name, strlen(name), 0, 0, data, NULL) >= 0))
            CHECK_STR(pattern.s, "a pattern with the same result");
        pcre2_code_free(code);
        strbuf_fini(&pattern);
    }
    pcre2_match_data_free(data);
}

TEST_MAIN
