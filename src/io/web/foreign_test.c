#include "web/foreign.h"
#include "base/test.h"

TEST(only_the_servers_own_pages_and_programs_write)
{
    static const struct {
        const char *method, *origin, *fetch_site;
        bool foreign;
    } rows[] = {{"POST", NULL, NULL, false}, /* curl */
                {"POST", "http://lag:8000", NULL, false},
                {"POST", "http://LAG:8000", "same-origin", false},
                {"POST", "https://lag.example", "same-origin", false}, /* behind a proxy with another name */
                {"POST", NULL, "none", false},
                {"POST", "http://evil.example", NULL, true},
                {"POST", "http://lag:8001", NULL, true},
                {"POST", "null", NULL, true},
                {"POST", "http://lag:8000", "cross-site", true},
                {"POST", NULL, "same-site", true},
                {"DELETE", "http://evil.example", NULL, true},
                {"GET", "http://evil.example", "cross-site", false}};
    for (size_t i = 0; i < NELEMS(rows); i++)
        CHECK_INT(foreign_write(
                      &(struct web_asked){rows[i].method, "lag:8000", rows[i].origin, rows[i].fetch_site}),
                  rows[i].foreign);
}

TEST(a_server_answers_to_its_own_names)
{
    static const char own[] = "10.1.2.3,,other.example, lag.example.com";
    static const char *const good[] = {"127.0.0.1:8000",
                                       "[::1]:8000",
                                       "10.1.2.3",
                                       "localhost:1",
                                       "monitor:8000",
                                       "lag.ns.svc:8000",
                                       "a.localhost",
                                       "LAG.example.com:80",
                                       "a.local",
                                       "lag.example.com.:8",
                                       "nas.lan",
                                       "registry.kafka:8081",
                                       ""};
    static const char *const bad[] = {"evil.example",     "rebound.example:8000", "1.2.3.4.example",
                                      "xlag.example.com", "local.example",        "a.notlocal"};
    for (size_t i = 0; i < NELEMS(good); i++) CHECK(!foreign_host(good[i], own));
    for (size_t i = 0; i < NELEMS(bad); i++) {
        CHECK(foreign_host(bad[i], own));
        CHECK(!foreign_host(bad[i], "*"));
    }
    CHECK(!foreign_host(NULL, own));
}

TEST(an_allowed_name_matches_or_is_refused)
{
    static const char *const good[] = {"", "*", "a.example, b.example.,", "10.1.2.3", "::1", "[::1]"};
    static const char *const bad[] = {"a.example:8081",   "a.example,*.b.example", ".a.example",         "*.",
                                      "http://a.example", "http://a.example:80",   "a.example b.example"};
    for (size_t i = 0; i < NELEMS(good); i++) CHECK(foreign_names_are_valid(good[i]));
    for (size_t i = 0; i < NELEMS(bad); i++) CHECK(!foreign_names_are_valid(bad[i]));
    CHECK(!foreign_host("b.example:80", "a.example, b.example."));
}

TEST_MAIN
