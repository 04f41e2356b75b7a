/* A backup is outside input. The fuzzer's input is a series of objects, each a 16-bit length and its bytes:
 * the pack, the index and the point of step 1, then those of step 2. Checksums are corrected, so that the
 * contents reach the code behind them. */
#include "backup/plan.h"
#include "backup/upkeep.h"
#include "backup/writer.h"
#include "store/store_memory.h"

#define STEPS 2
#define STEP_MS 1000 /* point N has the time N * STEP_MS in its name */

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static struct slice object_take(struct slice *in)
{
    if (in->n < 2) return slice_of(in->p, 0);
    struct slice object = slice_of(in->p + 2, (size_t)min_i64(load_be16(in->p), (int64_t)in->n - 2));
    *in = slice_of(object.p + object.n, in->n - 2 - object.n);
    return object;
}

static struct slice object_seal(const char *magic, struct slice body, struct kp_writer *out)
{
    kp_writer_reset(out);
    kp_write_raw(out, slice_cstr(magic));
    kp_write_i32(out, 0);
    kp_write_i32(out, (int32_t)crc32c(crc32c(0, out->p, out->n), body.p, body.n));
    kp_write_raw(out, body);
    return kp_writer_slice(out);
}

static void object_put(struct store *s, struct backup_key key, struct slice bytes)
{
    struct strbuf why = {0};
    ASSERT(store_put(s, key.text, bytes, &why) == 0);
}

/* Each of the index's packs gets the same bytes. */
static void index_put(struct store *s, int64_t step, struct slice pack, struct slice body)
{
    struct arena a = {0};
    struct kp_writer bytes = {0};
    struct kp_backup_index index;
    const char *problem;
    if (backup_index_decode(arena_slice_dup(&a, object_seal("moldauBI", body, &bytes)), &a, &index,
                            &problem) == 0) {
        for (int32_t i = 0; i < index.packs_n && i < 4; i++) {
            size_t at = 0;
            for (int32_t k = 0; k < index.packs[i].chunks_n; k++) {
                struct kp_backup_index_chunk *c = &index.packs[i].chunks[k];
                if (at + (size_t)c->bytes <= pack.n) c->crc = crc32c(0, pack.p + at, (size_t)c->bytes);
                at += (size_t)c->bytes;
            }
            object_put(s, backup_key_of_pack(step, index.run, i), pack);
        }
        backup_index_encode(&index, &bytes);
    }
    if (body.n) object_put(s, backup_key_of_index(step), kp_writer_slice(&bytes));
    kp_writer_fini(&bytes);
    arena_fini(&a);
}

/* The part's arg is the offset after its last batch. */
static int batches_check(void *arena, struct backup_part *part, struct slice in, struct strbuf *why)
{
    struct batch_head h;
    (void)why;
    for (; in.n; in = slice_of(in.p + h.bytes, in.n - (size_t)h.bytes)) {
        if (!part->arg) part->arg = arena_zalloc(arena, 1, sizeof(int64_t));
        int64_t *next = part->arg;
        ASSERT(batch_head_parse(in, &h) == 0);
        ASSERT(h.base_offset >= *next);
        ASSERT(h.last_offset >= part->start && h.base_offset < part->end);
        *next = h.last_offset + 1;
        (void)backup_batch_is_committed(part, &h);
    }
    return 0;
}

static int moment_restore(struct store *s, struct backup_moment moment)
{
    struct backup_plan plan = {.tells_committed = moment.time_ms % 2};
    struct arena a = {0};
    struct strbuf why = {0};
    int rc = backup_plan_open(&plan, s, moment, &why);
    for (int32_t i = 0; rc == 0 && i < plan.topics_n; i++) {
        plan.topics[i].wanted = i != 1;
        ASSERT(backup_plan_topic(&plan, plan.topics[i].stored->name) == &plan.topics[i]);
    }
    if (rc == 0) rc = backup_plan_make(&plan, &why);
    if (rc == 0) rc = backup_plan_replay(&plan, &(struct backup_visitor){batches_check, NULL, &a}, &why);
    ASSERT(!rc == !why.n);
    backup_plan_close(&plan);
    strbuf_fini(&why);
    arena_fini(&a);
    return rc;
}

static void finding_check(void *arg, const char *finding)
{
    (void)arg;
    ASSERT(*finding);
}

static void backup_maintain(struct store *s)
{
    struct backup_writer w = {.store = s};
    struct backup_tally tally = {0};
    struct kp_backup_point point;
    struct arena a = {0};
    struct strbuf why = {0};
    int rc = backup_verify(s, finding_check, NULL, &tally, &why);
    ASSERT(!rc == !why.n);
    if (backup_writer_open(&w, &a, &point, &why) == 0)
        ASSERT(backup_writer_commit(&w, &point, false, &why) == 0);
    backup_writer_close(&w);
    strbuf_reset(&why);
    rc = backup_expire(s, INT64_MAX, &tally, &why);
    ASSERT(!rc == !why.n);
    strbuf_fini(&why);
    arena_fini(&a);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct store *s = store_memory_open(NULL, NULL);
    struct slice in = slice_of(data, n);
    struct kp_writer bytes = {0};
    for (int64_t step = 1; step <= STEPS; step++) {
        struct slice pack = object_take(&in), index = object_take(&in), point = object_take(&in);
        index_put(s, step, pack, index);
        if (point.n)
            object_put(s, backup_key_of_point((struct backup_entry){step, step * STEP_MS}),
                       object_seal("moldauBP", point, &bytes));
    }
    for (int64_t time_ms = 1; time_ms < STEPS * STEP_MS; time_ms += STEP_MS * 3 / 4 + 1)
        moment_restore(s, (struct backup_moment){.time_ms = time_ms});
    moment_restore(s, (struct backup_moment){0});
    backup_maintain(s);
    kp_writer_fini(&bytes);
    store_close(s);
    return 0;
}
