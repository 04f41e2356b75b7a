#include "auth/jaas.h"
#include "base/test.h"

TEST_MAIN

static int read_text(const char *text, struct jaas *j)
{
    struct strbuf why;
    strbuf_init(&why);
    int rc = jaas_read(slice_cstr(text), j, &why);
    ASSERT((rc == 0) == (why.n == 0) && !strstr(strbuf_cstr(&why), "secret"));
    strbuf_fini(&why);
    return rc;
}

TEST(options_are_read_as_java_reads_them)
{
    struct jaas j;
    CHECK_INT(
        read_text(
            "org.example.Module required\n  user_alice=\"a;b = \\\"c\\\"\" plain=x single='\"' empty=\"\";",
            &j),
        0);
    CHECK_STR(j.module, "org.example.Module");
    CHECK_INT(j.options_n, 4);
    CHECK_STR(jaas_option(&j, "user_alice"), "a;b = \"c\"");
    CHECK_STR(jaas_option(&j, "plain"), "x");
    CHECK_STR(jaas_option(&j, "single"), "\"");
    CHECK_STR(jaas_option(&j, "empty"), "");
    CHECK(!jaas_option(&j, "user"));
    jaas_fini(&j);
    CHECK_INT(read_text("M REQUIRED;", &j), 0);
    CHECK_INT(j.options_n, 0);
    jaas_fini(&j);
}
TEST(what_is_cut_short_is_refused)
{
    static const char whole[] = "M required a=\"secret\" b=\"secret\";";
    struct jaas j;
    char part[sizeof whole];
    for (size_t n = 0; n < sizeof whole - 1; n++) {
        memcpy(part, whole, n);
        part[n] = 0;
        CHECK(read_text(part, &j) != 0);
    }
    static const char *const bad[] = {"M always;", "M required a;", "M required a=;", "M required =b;",
                                      "M required a \"b\";"};
    for (size_t i = 0; i < NELEMS(bad); i++) {
        if (read_text(bad[i], &j) == 0) printf("  taken: %s\n", bad[i]);
        CHECK(read_text(bad[i], &j) != 0);
    }
}
