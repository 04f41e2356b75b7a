/* Bytes of a history that somebody has written to: whatever they say, the store stays sound. */
#include "lag/keep.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n);
int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
    struct lag_store s;
    struct slice g = slice_cstr("g"), t = slice_cstr("t"), in = slice_of(p, n);
    lag_store_init(&s, &(struct lag_store_config){.intervals = 3});
    lag_store_add_cluster(&s, "c");
    for (int i = 0; i < 4; i++) lag_store_log_end(&s, 0, t, i, 4, 1000 * i);
    lag_store_refreshed(&s, 0, 1700000000000);
    struct lag_commit_event e = {
        .group = g, .topic = t, .partition = 2, .offset = 5, .order = 9, .time_ms = 1700000000000};
    if (lag_store_commit(&s, 0, &e, e.time_ms) != LAG_TAKEN) abort();
    bool windows = keep_windows_back(&s, 0, g, t, in);
    bool pace = keep_pace_back(&s, 0, t, in, 1700000000000);
    ASSERT(!windows || !pace);
    lag_store_check(&s);
    pace_check(&lag_store_topic(&s, 0, t)->pace);
    lag_store_refreshed(&s, 0, 1700000010000);
    lag_store_fini(&s);
    return 0;
}
