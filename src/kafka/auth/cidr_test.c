#include "auth/cidr.h"
#include "base/test.h"

TEST_MAIN

TEST(a_range_holds_its_own_addresses_only)
{
    static const char *const cases[][3] = {
        /* range, inside, outside */
        {"10.0.0.0/8", "10.255.255.255", "11.0.0.0"},
        {"10.1.2.200/25", "10.1.2.128", "10.1.2.127"},
        {"010.000.0.100/32", "10.0.0.100", "10.0.0.101"},
        {"0.0.0.0/0", "1.2.3.4", "0:0:0:0:0:0:0:1"},
        {"::/0", "fe80:0:0:0:0:0:0:1%2", "1.2.3.4"},
        {"2001:db8::/33", "2001:db8:7fff::", "2001:db8:8000::"},
        {"[::1]/128", "0:0:0:0:0:0:0:1", "::"},
    };
    for (size_t i = 0; i < NELEMS(cases); i++) {
        CHECK(cidr_contains(slice_cstr(cases[i][0]), slice_cstr(cases[i][1])));
        CHECK(!cidr_contains(slice_cstr(cases[i][0]), slice_cstr(cases[i][2])));
    }
}

TEST(malformed_ranges_are_refused)
{
    static const char *const cases[] = {"",
                                        "/",
                                        "/8",
                                        "10.0.0.0",
                                        "10.0.0.0/",
                                        "10.0.0/8",
                                        "10.0.0.256/8",
                                        "10.0.0.0/33",
                                        "10.0.0.0/-1",
                                        "::/129",
                                        "::/4294967296",
                                        "::/1/1",
                                        "::ffff:1.2.3.4/8",
                                        "localhost/8"};
    for (size_t i = 0; i < NELEMS(cases); i++) CHECK(!cidr_valid(slice_cstr(cases[i])));
}
