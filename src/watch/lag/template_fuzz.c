/* Any text as a template; one that is read is run on a notice. */
#include "lag/template.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct strbuf why = {0}, out = {0};
    struct lag_template *t = lag_template_new(slice_of(data, n), &why);
    ASSERT(t || why.n);
    if (t) {
        struct lag_name *topic = xcalloc(1, sizeof *topic + 1);
        struct judge_partition p[2] = {{.topic = topic, .status = JUDGE_STALL, .commits_n = 1},
                                       {.topic = topic, .status = JUDGE_WARN, .current_lag = UINT64_MAX}};
        struct judge_group g = {.status = JUDGE_ERR, .partitions = p, .partitions_n = 2, .max_lag = 1};
        const char *extras[] = {"b", "1", "a", ""};
        struct lag_notice notice = {.cluster = "c",
                                    .group = slice_cstr("g"),
                                    .id = "i",
                                    .start_ms = INT64_MIN,
                                    .extras = extras,
                                    .extras_n = 4,
                                    .result = &g};
        int rc = lag_template_run(t, &notice, (enum lag_place)(n % 4), &out, &why);
        ASSERT(rc == 0 || why.n);
        free(topic);
    }
    lag_template_free(t);
    strbuf_fini(&why);
    strbuf_fini(&out);
    return 0;
}
