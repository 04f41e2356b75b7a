#include "base/test.h"
#include "base/toml.h"

TEST_MAIN

TEST(invalid_files_are_refused_with_their_line)
{
    static const char *const cases[][2] = {
        {"[cluster]\nlocal.port = 1\n[cluster.local]\n",
         "3: this section was begun above, by a name with a dot"},
        {"[cluster]\nlocal.port = 1\n[cluster.local.tls]\n", ""},
        {"[cluster.local.tls]\n[cluster]\n[cluster.local]\n", ""},
        {"[cluster.local]\n[cluster]\nlocal.port = 1\n", "3: nothing can be added to that table here"},
        {"a = 07:32\n", "1: dates and times are not supported"},
        {"[user]\n[user]\n", "2: this section appears twice"},
        {"user = { }\n[user.ann]\n", "2: nothing can be added to a table in { }"},
        {"\"\"\"port\"\"\" = 1\n", "1: a name cannot stand in triple quotes"},
        {"\"\" = 1\n", ""},
        {"port = 1 # \x1b[2J\n", "1: a comment contains a control character"},
        {"host = 'a\rb'\n", "1: a string contains a control character"},
        {"host = 'a\r\n", "1: unterminated string"},
        {"text = '''a\r\nb'''\r\n", ""},
        {"port = 1\r", "1: a carriage return (CR) alone ends this line; save the file with LF or CRLF"},
        {"\n# b\xfcro\n", "2: the file is not UTF-8; save it as UTF-8"},
    };
    for (size_t i = 0; i < NELEMS(cases); i++) {
        struct arena a = {0};
        struct strbuf why = {0};
        CHECK_INT(toml_parse(&a, slice_cstr(cases[i][0]), &why) != NULL, !*cases[i][1]);
        CHECK_STR(strbuf_cstr(&why), cases[i][1]);
        strbuf_fini(&why);
        arena_fini(&a);
    }
}
