/* Any bytes as the indexes of a remote segment, and as damage to its records. The first four bytes are the
 * sizes of four indexes, and the fifth is how many bytes of the records are changed. */
#include "kp/batch.h"
#include "store/store_memory.h"
#include "tier/cache.h"

#include <stdio.h>
#include <stdlib.h>

#define BATCHES 40

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static void records_make(struct kp_writer *w, struct kp_reader *r, int changes)
{
    struct batch_builder b;
    batch_builder_init(&b);
    for (int i = 0; i < BATCHES; i++) {
        batch_builder_reset(&b);
        b.base_offset = i;
        batch_add(&b, i, (struct slice){0}, slice_cstr("value"), NULL, 0);
        ASSERT(batch_finish(&b, w) == 0);
    }
    batch_builder_fini(&b);
    for (uint8_t *p = (uint8_t *)(uintptr_t)kp_writer_slice(w).p; changes-- > 0 && kp_left(r) >= 3;) {
        size_t at = kp_read_u16(r) % w->n;
        p[at] = (uint8_t)kp_read_i8(r);
    }
}

static void objects_put(struct store *s, const uint8_t sizes[4], struct slice records, struct slice indexes)
{
    static const char *const names[] = {"offset", "timestamp", "producerSnapshot", "transaction"};
    struct strbuf m = {0}, why = {0};
    strbuf_printf(&m,
                  "{\"version\":\"1\",\"compression\":false,\"chunkIndex\":{\"type\":\"fixed\","
                  "\"originalChunkSize\":%zu,"
                  "\"originalFileSize\":%zu,\"transformedChunkSize\":%zu,\"finalTransformedChunkSize\":%zu},"
                  "\"segmentIndexes\":{",
                  records.n, records.n, records.n, records.n);
    for (int i = 0, at = 0; i < 4; at += sizes[i++])
        strbuf_printf(&m, "\"%s\":{\"position\":%d,\"size\":%d},", names[i], at, sizes[i]);
    strbuf_add_cstr(&m, "\"leaderEpoch\":{\"position\":0,\"size\":0}}}");
    ASSERT(store_put(s, "k" TIERED_SUFFIX_MANIFEST, strbuf_slice(&m), &why) == 0);
    ASSERT(store_put(s, "k" TIERED_SUFFIX_LOG, records, &why) == 0 &&
           store_put(s, "k" TIERED_SUFFIX_INDEXES, indexes, &why) == 0);
    strbuf_fini(&m);
}

static int load(struct tier_entry *e, const struct tier_entry *outline, struct tier_key key)
{
    static char name[] = "k";
    struct strbuf buffer = {0};
    e->key = key;
    e->name = name;
    e->end_offset = BATCHES - 1;
    e->dir = getenv("TMPDIR") ? getenv("TMPDIR") : "/tmp";
    e->job.store = outline->job.store;
    e->job.buffer = &buffer;
    int rc = tier_entry_run(&e->job);
    ASSERT(rc == 0 || (tier_is_damage(rc) && e->job.why.n));
    e->job.buffer = NULL;
    strbuf_fini(&buffer);
    strbuf_fini(&e->job.why);
    return rc;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    if (n < 5) return 0;
    struct kp_reader r = kp_reader_of(slice_of(data + 5, n - 5));
    struct kp_writer records;
    kp_writer_init(&records, 0);
    records_make(&records, &r, data[4] % 4);
    struct tier_entry outline = {.job.store = store_memory_open(NULL, NULL), .bytes = (int64_t)records.n};
    struct tier_entry window = {.outlined = &outline, .window.file.fd = -1}, found = {.outlined = &outline};
    objects_put(outline.job.store, data, kp_writer_slice(&records), slice_of(r.p, kp_left(&r)));
    if (load(&outline, &outline, (struct tier_key){.kind = TIER_OUTLINE}) == 0) {
        int rc = load(&window, &outline, (struct tier_key){.kind = TIER_WINDOW, .to = BATCHES});
        ASSERT(data[4] % 4 || (rc == 0 && window.window.file.size == (int64_t)records.n));
        os_close(NULL, window.window.file.fd);
        if (load(&found, &outline, (struct tier_key){.kind = TIER_FOUND, .which = 20, .to = BATCHES}) == 0)
            ASSERT(found.found.offset < BATCHES);
    }
    free(window.window.marks);
    free(outline.outline.spans);
    aborted_txns_fini(&outline.outline.aborted);
    tiered_manifest_free(outline.outline.manifest);
    store_close(outline.job.store);
    kp_writer_fini(&records);
    return 0;
}
