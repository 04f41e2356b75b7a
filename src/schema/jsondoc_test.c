/* jsondoc_fuzz.c compares the reader with Jansson's. These are the texts on which the two must differ. */
#include "base/hash.h"
#include "base/test.h"
#include "schema/decimal.h"
#include "schema/jsondoc.h"

#include <stdlib.h>

static struct strbuf output;

/* Returns the document as it is printed, or the error. */
static const char *reread(struct slice text, struct jsondoc doc)
{
    struct trail t;
    strbuf_reset(&output);
    trail_init(&t, &output);
    json_t *v = jsondoc_read(&doc, text, true, &t);
    if (v) jsondoc_print(&doc, v, 0, &output);
    jsondoc_fini(&doc);
    return strbuf_cstr(&output);
}

TEST(numbers_keep_their_spelling_and_keys_their_nul)
{
    const char *text = "{\"a\\u0000b\":[1.50,18446744073709551616,1e999,-0.0]}";
    CHECK_STR(reread(slice_cstr(text), (struct jsondoc){.huge_numbers = true}), text);
    CHECK_STR(reread(slice_cstr("1e999"), (struct jsondoc){0}),
              "invalid JSON in line 1: real number overflow");
}

TEST(an_error_is_not_hidden_by_what_only_jansson_refuses)
{
    CHECK_STR(
        reread(slice_cstr("/* a\n*/ {\"\\u0000\": 18446744073709551616,\n\"b\" true}"), (struct jsondoc){0}),
        "invalid JSON in line 3: ':' expected near 'true'");
}

TEST(a_repeated_key_is_found_under_any_spelling)
{
    struct slice text = slice_cstr("{\"a\":1,\"b\":2,\"\\u0061\":3}");
    CHECK_STR(reread(text, (struct jsondoc){0}), "{\"a\":3,\"b\":2}");
    CHECK(strstr(reread(text, (struct jsondoc){.unique_keys = true}), "duplicate object key"));
    CHECK(strstr(reread(slice_cstr("{\"\\u0000\":1,\"\\u0000\":2}"), (struct jsondoc){.unique_keys = true}),
                 "duplicate object key"));
}

TEST(a_zero_byte_after_a_number_is_refused)
{
    CHECK_STR(reread(slice_of("[\n1\0]", 5), (struct jsondoc){0}), "invalid JSON in line 2: invalid token");
}

TEST(a_text_is_checked_strictly_without_a_tree)
{
    static const char *const invalid[] = {"",         "[1,]",        "01",    "NaN",
                                          "\"\t\"",   "\"\\x\"",     "{} 1",  "{\"a\"}",
                                          "\"\xff\"", "\"\\ud800\"", "/**/1", "\xef\xbb\xbf{}"};
    char deep[2 * 2049];
    for (size_t i = 0; i < NELEMS(invalid); i++) CHECK(!jsondoc_is_valid(slice_cstr(invalid[i])));
    CHECK(jsondoc_is_valid(slice_cstr(" {\"a\":[1.5e3,-0,true,null,\"\\u00e9\"],\"a\":{}}\n")));
    memset(deep, '[', sizeof deep / 2);
    memset(deep + sizeof deep / 2, ']', sizeof deep / 2);
    CHECK(jsondoc_is_valid(slice_of(deep + 1, sizeof deep - 2)));
    CHECK(!jsondoc_is_valid(slice_of(deep, sizeof deep)));
}

TEST(short_numbers_are_rounded_as_by_strtod)
{
    uint64_t random = test_seed(1);
    for (int i = 0; i < 20000; i++) {
        char text[48];
        struct decimal number;
        random = hash_u64(random + 1);
        snprintf(text, sizeof text, "%s%llu.%llue%d", i % 2 ? "-" : "",
                 (unsigned long long)(random >> (34 + i % 30)), (unsigned long long)(random % (1u << i % 29)),
                 i % 61 - 30);
        CHECK(decimal_parse(slice_cstr(text), &number));
        double ours = decimal_real(&number, text), theirs = strtod(text, NULL);
        CHECK(memcmp(&ours, &theirs, sizeof ours) == 0);
    }
}

TEST_MAIN
