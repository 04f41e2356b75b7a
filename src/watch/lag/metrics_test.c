#include "lag/metrics.h"

#include "base/test.h"

#define T0 1700000000000

static bool page_has(struct lag_api *api, const char *line)
{
    struct metrics_page page;
    struct strbuf text = {0};
    metrics_begin(&page, api, NULL);
    while (metrics_more(&page, 1, T0, &text)) {
    }
    metrics_end(&page);
    bool found = strstr(strbuf_cstr(&text), line) != NULL;
    strbuf_fini(&text);
    return found;
}

TEST(a_group_that_waits_for_its_measurement_counts_as_not_measured)
{
    const struct lag_config_from from = {
        .path = "lag.toml", .text = slice_cstr("[cluster.c]\nclass-name = \"kafka\"\nservers = [\"a:1\"]\n")};
    const struct slice group = slice_cstr("g");
    struct strbuf notes = {0}, why = {0};
    struct lag_config config;
    struct lag_store s;
    struct lag_api api;
    CHECK_INT(lag_config_read(&config, &from, &notes, &why), 0);
    lag_store_init(&s, &(struct lag_store_config){0});
    lag_store_add_cluster(&s, "c");
    lag_api_init(&api, &s, &config, "host");
    s.clusters->measured_ms = T0;
    s.clusters->expires_ms = T0 + 1000;
    CHECK(page_has(&api, "moldau_lag_blind{cluster=\"c\"} 0"));

    lag_store_expect(&s, 0, LAG_GROUP, group);
    lag_store_expected(&s, 0, LAG_GROUP, group)->gap = LAG_GAP_PENDING;
    CHECK(page_has(&api, "moldau_lag_blind{cluster=\"c\"} 1"));

    lag_api_fini(&api);
    lag_store_fini(&s);
    lag_config_fini(&config);
    strbuf_fini(&notes);
    strbuf_fini(&why);
}

TEST_MAIN
