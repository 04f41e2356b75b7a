/* Plants memory bugs in each of moldau's own allocators, and checks that ASan reports them. The test lies here
 * because kp_writer is the highest of them. */
#include "base/arena.h"
#include "base/buf.h"
#include "base/i64s.h"
#include "base/poison.h"
#include "base/strbuf.h"
#include "base/test.h"
#include "kp/kp.h"

#include <sys/wait.h>
#include <unistd.h>

/* The sanitizer is detected at link time, so that a wrong POISONING fails the test. */
extern void asan_init(void) __asm__("__asan_init") __attribute__((weak));

/* Returns true if ASan ends a child that writes the byte at p. A build without ASan must not poison. */
static bool write_is_reported(void *p)
{
    if (!asan_init) return !POISONING;
    FILE *log = tmpfile();
    ASSERT(log);
    pid_t child = fork();
    ASSERT(child >= 0);
    if (child == 0) {
        dup2(fileno(log), STDERR_FILENO);
        *(volatile char *)p = 1;
        _exit(0);
    }
    int status;
    ASSERT(waitpid(child, &status, 0) == child);
    char report[1024] = "";
    ssize_t n = pread(fileno(log), report, sizeof report - 1, 0);
    fclose(log);
    return status != 0 && n > 0 && strstr(report, "ERROR: AddressSanitizer");
}

/* Returns true if exactly n bytes at p are usable. */
static bool ends_after(void *p, size_t n)
{
    memset(p, 1, n);
    return write_is_reported((char *)p + n);
}

TEST(an_overflow_by_one_byte_in_an_arena_is_reported)
{
    static const size_t sizes[] = {0, 1, 8, 15, 16, 1008, 70001};
    struct arena a = {0};
    for (size_t i = 0; i < NELEMS(sizes); i++) {
        char *p = arena_alloc(&a, sizes[i]), *next = arena_alloc(&a, 16);
        CHECK(ends_after(p, sizes[i]));
        CHECK(!asan_init || !write_is_reported(next));
    }
    arena_fini(&a);
}

TEST(an_arena_with_its_callers_memory_is_checked_too)
{
    char memory[256];
    struct arena a;
    arena_init_with(&a, memory, sizeof memory);
    char *p = arena_alloc(&a, 16);
    CHECK(ends_after(p, 16));
    arena_fini(&a);
    CHECK(write_is_reported(p));
    memset(memory, 0, sizeof memory);
}

TEST(use_after_the_reset_of_an_arena_is_reported)
{
    struct arena a = {0};
    char *small = arena_alloc(&a, 8);
    arena_reset(&a);
    CHECK(ends_after(arena_alloc(&a, 8), 8));
    CHECK(write_is_reported(small));
    char *large = arena_alloc(&a, 1 << 20);
    arena_reset(&a);
    CHECK(write_is_reported(large));
    arena_fini(&a);
}

TEST(overflow_and_late_use_of_a_pooled_buffer_are_reported)
{
    struct buf_pool pool = {0};
    for (size_t n = 1001; n > 0; n /= 50) {
        struct buf *b = buf_pool_new(&pool, n);
        CHECK(ends_after(b->data, n));
        buf_put(b);
        CHECK(write_is_reported(b->data));
        CHECK(write_is_reported(&b->refs));
    }
    buf_pool_fini(&pool);
}

TEST(use_of_the_spare_room_of_a_strbuf_is_reported)
{
    struct strbuf b = {0};
    strbuf_printf(&b, "%20d", 1);
    CHECK(ends_after(b.s, 21));
    strbuf_reset(&b);
    CHECK(ends_after(b.s, 1));
    strbuf_fini(&b);
}

TEST(use_of_the_spare_room_of_a_writer_is_reported)
{
    struct kp_writer w;
    kp_writer_init(&w, 8);
    CHECK(ends_after(kp_put(&w, 3), 3));
    CHECK(ends_after(kp_put(&w, 10), 10));
    kp_writer_reset(&w);
    CHECK(write_is_reported(w.p));
    kp_writer_fini(&w);
}

TEST(use_of_the_spare_room_of_an_array_is_reported)
{
    struct i64s l = {0};
    for (int i = 0; i < 6; i++) i64s_add(&l, i);
    CHECK(ends_after(l.v, 6 * sizeof *l.v));
    i64s_fini(&l);
}

TEST_MAIN
