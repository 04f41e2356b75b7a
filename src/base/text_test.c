#include "base/props.h"
#include "base/test.h"
#include "base/text.h"

TEST_MAIN

static void add_setting(struct strbuf *out, const struct props *p)
{
    strbuf_printf(out, "%d.%d %s=%s|", p->document, p->line, strbuf_cstr(&p->name), strbuf_cstr(&p->value));
}

/* All settings of a file, "DOCUMENT.LINE NAME=VALUE|" each. */
static const char *settings(const void *file, size_t n)
{
    static char all[1000];
    struct props p;
    struct strbuf out;
    int rc;
    strbuf_init(&out);
    props_init(&p, slice_of(file, n));
    while ((rc = props_next(&p)) != 0)
        if (rc > 0) add_setting(&out, &p);
        else strbuf_printf(&out, "%d bad|", p.line);
    snprintf(all, sizeof all, "%s", strbuf_cstr(&out));
    props_fini(&p);
    strbuf_fini(&out);
    return all;
}
#define SETTINGS(text) settings(text, sizeof text - 1)

TEST(properties_are_read_as_java_reads_them)
{
    CHECK_STR(SETTINGS("a=1\n! no\n  b : 2 \r\nc d\re\\=f=\\u0041\\n\\t\\q\n#---\ng = x\\\r\n   y\n\\"),
              "0.1 a=1|0.3 b=2 |0.4 c=d|0.5 e=f=A\n\tq|1.7 g=xy|1.9 =|");
    CHECK_STR(SETTINGS("a \\\n  = 1"), "0.1 a=1|");
    CHECK_STR(SETTINGS("a=\\ud83d\\ude00\\ud83dx\nb=\\u12x\nc=3"),
              "0.1 a=\xf0\x9f\x98\x80\xef\xbf\xbdx|2 bad|0.3 c=3|");
}

TEST(properties_are_utf8_unless_a_mark_names_another_encoding)
{
    CHECK_STR(SETTINGS("\xef\xbb\xbf"
                       "a=\xc3\xbc"),
              "0.1 a=\xc3\xbc|");
    CHECK_STR(SETTINGS("a=b\xfcro\n"), "1 bad|");
    CHECK_STR(SETTINGS("# b\xfcro\na=b\\u00fcro\n"), "0.2 a=b\xc3\xbcro|");
    CHECK_STR(SETTINGS("\xff\xfe"
                       "a\0=\0\xfc\0\n\0b\0=\0\x3d\xd8\x00\xde"),
              "0.1 a=\xc3\xbc|0.2 b=\xf0\x9f\x98\x80|");
    CHECK_STR(SETTINGS("\xfe\xff\0a\0=\0\xfc"), "0.1 a=\xc3\xbc|");
    CHECK_STR(SETTINGS("a\0=\0"
                       "1\0"),
              "1 bad|");
    CHECK_STR(SETTINGS("\xff\xfe"
                       "a\0=\0\n\0\x3d\xd8x\0"),
              "2 bad|");
    CHECK_STR(SETTINGS("\xff\xfe"), "");
}

/* Returns the text, or the reason. */
static const char *decoded(const void *file, size_t n, const char *encoding)
{
    static char result[200];
    struct strbuf text = {0}, why = {0};
    int rc = text_decode(slice_of(file, n), encoding, &text, &why);
    snprintf(result, sizeof result, "%s", strbuf_cstr(rc ? &why : &text));
    strbuf_fini(&text);
    strbuf_fini(&why);
    return result;
}
#define DECODED(text, encoding) decoded(text, sizeof text - 1, encoding)

TEST(a_file_that_does_not_decode_is_refused_with_its_line)
{
    CHECK_STR(DECODED("", NULL), "");
    CHECK_STR(DECODED("\xef\xbb\xbfx\xc3\xbc", NULL), "x\xc3\xbc");
    CHECK_STR(DECODED("\xff\xfe\0\0\xfc\0\0\0", NULL), "\xc3\xbc");
    CHECK_STR(DECODED("x\n\x80", "WINDOWS-1252"), "x\n\xe2\x82\xac");
    CHECK_STR(DECODED("x\0", "UTF-16LE"), "x");
    CHECK_STR(DECODED("x\n\x80", NULL), "2: the file is not UTF-8; save it as UTF-8");
    CHECK_STR(DECODED("x\n\n\xc3", NULL), "3: the file is not UTF-8; save it as UTF-8");
    CHECK_STR(DECODED("x\0y\0", NULL), "1: the file has a zero byte, as in UTF-16; save it as UTF-8");
    CHECK_STR(DECODED("x", "nope"), "1: this system cannot read the encoding nope; save the file as UTF-8");
}

TEST(numbers_are_digits_and_nothing_else)
{
    static const char *const bad[] = {"", "-", "44s", "44_000", " 1", "1 ", "0x1", "9223372036854775808"};
    int64_t v = 0;
    CHECK(text_i64(slice_cstr("044000"), &v));
    CHECK_INT(v, 44000);
    CHECK(text_i64(slice_cstr("-9223372036854775808"), &v));
    CHECK_INT(v, INT64_MIN);
    CHECK(text_i64(slice_cstr("+9223372036854775807"), &v));
    CHECK_INT(v, INT64_MAX);
    for (size_t i = 0; i < NELEMS(bad); i++) CHECK(!text_i64(slice_cstr(bad[i]), &v));
}

TEST(a_leading_number_is_taken_or_left)
{
    const char *at = " -12:9223372036854775808";
    CHECK_INT(text_take_i64(&at, 7), -12);
    CHECK_INT(text_take_i64(&at, 7), 7);
    CHECK_INT(*at++, ':');
    CHECK_INT(text_take_i64(&at, 7), 7);
    CHECK_INT(*at, '9');
    CHECK_INT(text_i64_or("12x", 7), 7);
    CHECK_INT(text_i64_or(NULL, 7), 7);
}

TEST(places_and_odd_characters_are_shown)
{
    static const char text[] = "a\n\xc3\xbc\x1b[2J\xc2\x9bx\xff\x7f";
    struct strbuf b;
    struct text_place at = text_place(slice_cstr(text), 5);
    int line = 0;
    CHECK_INT(at.line, 2);
    CHECK_INT(at.column, 3);
    CHECK(!text_is_utf8(slice_cstr(text), &line));
    CHECK_INT(line, 2);
    strbuf_init(&b);
    text_add_printable(&b, slice_cstr(text));
    CHECK_STR(b.s, "a?\xc3\xbc?[2J?x??");
    strbuf_fini(&b);
}

TEST(names_of_a_list_lose_their_blanks)
{
    struct slice list = slice_cstr(" a b, ,c\t,,d "), name;
    CHECK(text_take_name(&list, &name) && slice_eq_cstr(name, "a b"));
    CHECK(text_take_name(&list, &name) && slice_eq_cstr(name, "c"));
    CHECK(text_take_name(&list, &name) && slice_eq_cstr(name, "d"));
    CHECK(!text_take_name(&list, &name));
}
