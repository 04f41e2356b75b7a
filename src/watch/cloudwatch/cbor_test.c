/* Items as RFC 8949 has them in its appendix A, and as SDKs send them. */
#include "cloudwatch/cbor.h"
#include "base/test.h"

#include <stdlib.h>

TEST_MAIN

#define READS(bytes, json) reads(slice_of(bytes, sizeof bytes - 1), json)
/* json NULL: it is refused. */
static bool reads(struct slice bytes, const char *json)
{
    json_t *v = cbor_read(bytes);
    char *text = v ? json_dumps(v, JSON_COMPACT | JSON_ENCODE_ANY) : NULL;
    bool same = json && text ? strcmp(text, json) == 0 : !json && !text;
    free(text);
    json_decref(v);
    return same;
}
static bool is_time(const char *name)
{
    return *name == 'T';
}

TEST(items_are_read_whatever_their_length_is_written_as)
{
    CHECK(READS("\x17", "23") && READS("\x18\x64", "100") && READS("\x1a\x00\x0f\x42\x40", "1000000"));
    CHECK(READS("\x1b\x7f\xff\xff\xff\xff\xff\xff\xff", "9223372036854775807") && READS("\x38\x63", "-100"));
    CHECK(READS("\xf9\x3e\x00", "1.5") && READS("\xf9\xc4\x00", "-4.0") &&
          READS("\xf9\x04\x00", "6.103515625e-5"));
    CHECK(READS("\xfa\x47\xc3\x50\x00", "100000.0") &&
          READS("\xfb\xc0\x10\x66\x66\x66\x66\x66\x66", "-4.0999999999999996"));
    CHECK(READS("\x62\xc3\xbc", "\"\xc3\xbc\"") && READS("\x7f\x65strea\x64ming\xff", "\"streaming\""));
    CHECK(READS("\x82\x01\x82\x02\x03", "[1,[2,3]]") &&
          READS("\x9f\x01\x9f\x02\xff\xf5\xff", "[1,[2],true]"));
    CHECK(READS("\xa2\x61"
                "a\x01\x61"
                "b\xf6",
                "{\"a\":1}") &&
          READS("\xbf\x61"
                "a\xc1\x01\xff",
                "{\"a\":1}"));
}
TEST(what_is_cut_off_or_has_no_word_in_json_is_refused)
{
    CHECK(READS("", NULL) && READS("\x18", NULL) &&
          READS("\x62"
                "a",
                NULL) &&
          READS("\x01\x01", NULL));
    CHECK(READS("\x9b\xff\xff\xff\xff\xff\xff\xff\xff\x01", NULL) && READS("\x9f\x01", NULL) &&
          READS("\xff", NULL));
    CHECK(READS("\x1b\x80\x00\x00\x00\x00\x00\x00\x00", NULL) &&
          READS("\x41"
                "a",
                NULL) &&
          READS("\xa1\x01\x01", NULL));
    CHECK(READS("\xf9\x7c\x00", NULL) && READS("\xfb\x7f\xf8\x00\x00\x00\x00\x00\x00", NULL) &&
          READS("\x61\xff", NULL));
    char deep[100];
    memset(deep, 0x81, sizeof deep);
    CHECK(reads(slice_of(deep, sizeof deep), NULL));
}
TEST(times_are_written_with_their_tag)
{
    static const char bytes[] =
        "\xa2\x61T\x82\xc1\x01\xc1\x19\x01\x00\x61n\x82\x20\xfb\x3f\xf8\x00\x00\x00\x00\x00\x00";
    json_t *v = json_pack("{s:[i, i], s:[i, f]}", "T", 1, 256, "n", -1, 1.5);
    struct strbuf out = {0};
    cbor_write(v, is_time, &out);
    CHECK(out.n == sizeof bytes - 1 && memcmp(out.s, bytes, out.n) == 0);
    json_decref(v);
    strbuf_fini(&out);
}
