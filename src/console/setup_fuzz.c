#include "console/setup.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct setup s = {0};
    struct strbuf why = {0};
    int rc = setup_read(&s, "etc/console.toml", slice_of(data, n), &why);
    ASSERT(rc ? why.n : s.clusters_n);
    strbuf_fini(&why);
    arena_fini(&s.arena);
    return 0;
}
