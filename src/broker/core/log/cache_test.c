#include "log/cache.h"
#include "base/prng.h"
#include "base/test.h"

TEST_MAIN

#define RING_BYTES ((int64_t)64 << 10)

struct file {
    struct log_cached cached;
    int64_t size;
    uint64_t seed;
};

static uint8_t byte_at(const struct file *f, int64_t pos)
{
    return (uint8_t)(((uint64_t)pos + f->seed) * 0x9e3779b97f4a7c15u >> 56);
}

static void append(struct log_cache *c, struct file *f, int64_t bytes)
{
    static uint8_t data[RING_BYTES];
    for (int64_t i = 0; i < bytes; i++) data[i] = byte_at(f, f->size + i);
    const struct iovec halves[] = {{data, (size_t)(bytes / 2)},
                                   {data + bytes / 2, (size_t)(bytes - bytes / 2)}};
    log_cache_add(c, &f->cached, halves, 2, f->size, bytes);
    f->size += bytes;
}

static bool hits(const struct log_cache *c, struct file *f, int64_t pos, int64_t bytes)
{
    static uint8_t data[RING_BYTES];
    if (!log_cache_read(c, &f->cached, data, pos, bytes)) return false;
    for (int64_t i = 0; i < bytes; i++) ASSERT(data[i] == byte_at(f, pos + i));
    return true;
}

TEST(memory_is_held_only_while_files_are_written_and_read)
{
    struct log_cache c = {.bytes = RING_BYTES};
    struct file f = {0};
    append(&c, &f, 100);
    CHECK(!c.ring && !hits(&c, &f, 0, 100));
    append(&c, &f, 100);
    append(&c, &f, 100);
    CHECK(hits(&c, &f, 100, 200) && !hits(&c, &f, 99, 2) && !hits(&c, &f, 299, 2));
    CHECK(!log_cache_trim(&c) && hits(&c, &f, 150, 10));
    CHECK(log_cache_trim(&c) && !hits(&c, &f, 150, 10));
    append(&c, &f, 100);
    CHECK(hits(&c, &f, 300, 100) && !hits(&c, &f, 200, 200));
    for (int i = 0; i < 100; i++) append(&c, &f, 1);
    CHECK(!hits(&c, &f, f.size - 1, 1));
    log_cache_fini(&c);
}

TEST(old_writes_are_forgotten_while_new_ones_come)
{
    struct log_cache c = {.bytes = RING_BYTES};
    struct file f = {0};
    CHECK(!hits(&c, &f, 0, 100));
    for (int i = 0; i < 2; i++) {
        append(&c, &f, 100);
        CHECK(!log_cache_trim(&c));
    }
    CHECK(!hits(&c, &f, 0, 100) && hits(&c, &f, 100, 100));
    log_cache_fini(&c);
}

TEST(a_write_that_was_resumed_is_not_kept)
{
    struct log_cache c = {.bytes = RING_BYTES};
    struct file f = {0};
    uint8_t rest[40] = {0};
    CHECK(!hits(&c, &f, 0, 10));
    log_cache_add(&c, &f.cached, &(struct iovec){rest, sizeof rest}, 1, 0, 100);
    CHECK(!hits(&c, &f, 0, 10));
    log_cache_fini(&c);
}

TEST(a_hit_has_the_bytes_of_its_file_through_wraps_gaps_and_trims)
{
    struct log_cache c = {.bytes = RING_BYTES};
    struct file files[20] = {0};
    struct prng r;
    int hits_n = 0;
    prng_init(&r, test_seed(1));
    for (size_t i = 0; i < NELEMS(files); i++) files[i].seed = prng_next(&r);
    for (int i = 0; i < 10000; i++) {
        struct file *f = &files[prng_below(&r, NELEMS(files))];
        append(&c, f, 1 + (int64_t)prng_below(&r, i % 20 ? 400 : 2 * LOG_CACHE_WRITE_BYTES_MAX));
        uint64_t back = 1 + prng_below(&r, (uint64_t)min_i64(f->size, 2000));
        hits_n += hits(&c, f, f->size - (int64_t)back, 1 + (int64_t)prng_below(&r, back));
        if (i % 1000 == 0) log_cache_fini(&c);
    }
    CHECK(hits_n > 2000 && hits_n < 8000);
    log_cache_fini(&c);
}
