/* The input is a manifest, then a zero byte, then the contents of the two other objects. */
#include "base/text.h"
#include "store/store_memory.h"
#include "tiered/lineage.h"
#include "tiered/tiered_int.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static void manifest_use(struct store *s, const struct tiered_manifest *m, struct strbuf *why)
{
    struct tiered_indexes indexes = {0};
    struct tiered_manifest *again;
    struct strbuf bytes = {0};
    struct tiered_piece piece = {.segment = m->event};
    struct tiered_history history;
    struct arena a = {0};
    int64_t from = m->log_bytes / 3;
    size_t wanted = (size_t)min_i64(m->log_bytes - from, 1 << 16);
    if (tiered_indexes_get(s, "k", m, &indexes, why) == 0)
        for (int i = 0; i < TIERED_INDEXES_N; i++) strbuf_add_slice(&bytes, indexes.v[i]);
    if (m->event && tiered_history_read(indexes.v[TIERED_INDEX_EPOCHS], m->event, &a, &history) == 0 &&
        tiered_pieces_choose(&history, &piece, 1))
        ASSERT(piece.start >= m->event->start_offset && piece.end <= m->event->end_offset + 1);
    arena_fini(&a);
    if (wanted && tiered_log_get(s, "k", m, from, wanted, &bytes, why) == 0) ASSERT(bytes.n == wanted);
    strbuf_reset(&bytes);
    if (m->event && tiered_manifest_write(m, &bytes) == 0) {
        ASSERT(tiered_manifest_read(strbuf_slice(&bytes), &again, why) == 0);
        ASSERT(again->event && again->log_bytes == m->log_bytes);
        tiered_manifest_free(again);
    }
    strbuf_fini(&bytes);
    strbuf_fini(&indexes.bytes);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct store *s = store_memory_open(NULL, NULL);
    struct slice rest = slice_of(data, n), text = text_take_until(&rest, 0);
    struct tiered_manifest *m = NULL;
    struct strbuf why = {0};
    ASSERT(store_put(s, "k" TIERED_SUFFIX_MANIFEST, text, &why) == 0);
    ASSERT(store_put(s, "k" TIERED_SUFFIX_INDEXES, rest, &why) == 0);
    ASSERT(store_put(s, "k" TIERED_SUFFIX_LOG, rest, &why) == 0);
    if (tiered_manifest_get(s, "k", &m, &why) == 0) manifest_use(s, m, &why);
    tiered_manifest_free(m);
    strbuf_fini(&why);
    store_close(s);
    return 0;
}
