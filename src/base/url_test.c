#include "base/test.h"
#include "base/url.h"

TEST_MAIN

static void part_add(struct strbuf *out, struct slice part)
{
    strbuf_add_slice(out, part.p ? part : slice_cstr("-"));
    strbuf_add_char(out, ' ');
}

TEST(a_url_or_an_address_is_split_into_its_parts)
{
    static const char *const cases[][2] = {
        {"https://ann:a@b@host:8081/x?y=a@b:1", "https ann:a@b host 8081 /x?y=a@b:1 8081"},
        {"http://host?next=http://other", "http - host - ?next=http://other -1"},
        {"SASL_SSL://[::1]:9093", "SASL_SSL - ::1 9093  9093"},
        {"[::1]", "- - ::1 -  -1"},
        {":0", "- -  0  0"},
        {"host:65536", "- - host 65536  -1"},
        {"host:9x", "- - host 9x  -1"},
        {"", "- -  -  -1"},
    };
    for (size_t i = 0; i < NELEMS(cases); i++) {
        struct strbuf parts = {0};
        const struct url u = url_split(slice_cstr(cases[i][0]));
        const struct slice all[] = {u.scheme, u.login, u.host, u.port, u.rest};
        for (size_t k = 0; k < NELEMS(all); k++) part_add(&parts, all[k]);
        strbuf_printf(&parts, "%d", url_port(&u));
        CHECK_STR(strbuf_cstr(&parts), cases[i][1]);
        strbuf_fini(&parts);
    }
    CHECK(url_is_web("HTTPS://host"));
    CHECK(!url_is_web("https:/host"));
    CHECK(!url_has_scheme("https://host", "http"));
}
