#include "tiered/objects.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct arena a = {0};
    struct strbuf once = {0}, twice = {0}, key = {0};
    struct tiered_event e, again;
    struct tiered_id id;
    int64_t start_offset;
    const char *suffix;
    if (tiered_event_read(slice_of(data, n), &a, &e) == 0 && e.kind != TIERED_EVENT_OTHER) {
        tiered_event_write(&e, &once);
        ASSERT(tiered_event_read(strbuf_slice(&once), &a, &again) == 0);
        tiered_event_write(&again, &twice);
        ASSERT(slice_eq(strbuf_slice(&once), strbuf_slice(&twice)));
        tiered_key(&(struct tiered_place){.key_prefix = ""}, &e.id, e.start_offset, e.custom, &key);
        ASSERT(strlen(key.s) == key.n);
        strbuf_add_cstr(&key, TIERED_SUFFIX_LOG);
        ASSERT(tiered_key_parse(key.s, &id, &start_offset, &suffix) || e.custom.n);
    }
    strbuf_fini(&key);
    strbuf_fini(&twice);
    strbuf_fini(&once);
    arena_fini(&a);
    return 0;
}
