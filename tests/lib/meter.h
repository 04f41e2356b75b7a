/* Counts the work of a server's loops, which unlike their time does not depend on the machine or its load.
 *
 * The objects of V=tsan report each memory access to the sanitizer's runtime. meter.py compiles this file and
 * links it in place of that runtime. An access is one step. The C library is not instrumented, so its costly
 * functions are wrapped and have a price in steps. Compression and OpenSSL are not counted.
 *
 * A stretch is what a loop does between two polls of its sockets, or what a visit does while it holds the
 * loop. Every connection of the loop waits for that long. */
#include <fcntl.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

/* The file $METER_FILE, which the test reads and resets. */
static struct {
    _Atomic uint64_t longest, total;
} *meter;
static _Thread_local uint64_t steps;
static _Thread_local bool is_loop;
static _Thread_local void *visited;

__attribute__((constructor)) static void meter_init(void)
{
    int fd = open(getenv("METER_FILE"), O_RDWR);
    meter = mmap(NULL, sizeof *meter, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (meter == MAP_FAILED) abort();
    close(fd);
}

/* ---- stretches ---- */
static void stretch_end(void)
{
    if (steps > meter->longest) meter->longest = steps;
    meter->total += steps;
}

int __real_epoll_wait(int fd, void *events, int n, int timeout_ms);
int __wrap_epoll_wait(int fd, void *events, int n, int timeout_ms)
{
    if (is_loop) stretch_end();
    is_loop = true;
    steps = 0;
    return __real_epoll_wait(fd, events, n, timeout_ms);
}

/* Only a visit tries a lock. */
int __real_pthread_mutex_trylock(void *lock);
int __wrap_pthread_mutex_trylock(void *lock)
{
    int rc = __real_pthread_mutex_trylock(lock);
    if (rc || is_loop) return rc;
    visited = lock;
    steps = 0;
    return 0;
}

int __real_pthread_mutex_unlock(void *lock);
int __wrap_pthread_mutex_unlock(void *lock)
{
    if (lock == visited) {
        stretch_end();
        visited = NULL;
    }
    return __real_pthread_mutex_unlock(lock);
}

/* clang-format off */
/* The release build does not run these checks, which walk the whole shard. */
void __wrap_parts_check(void *parts) {}
void __wrap_net_check(void *net) {}
void __wrap_grp_check(void *shard) {}

/* ---- the C library ---- */
/* All these functions take integers and pointers, which travel in registers whatever their number. */
#define PRICE(name, price) \
    long __real_##name(long, long, long, long, long, long); \
    long __wrap_##name(long a, long b, long c, long d, long e, long f) \
    { \
        long result = __real_##name(a, b, c, d, e, f); \
        steps += (uint64_t)(price); \
        return result; \
    }
#define BYTES(n) (4 + (n) / 16)
#define SYSCALL 1000
#define NAME_CHANGE 10000
PRICE(memcpy, BYTES(c)) PRICE(memmove, BYTES(c)) PRICE(memset, BYTES(c)) PRICE(memcmp, BYTES(c))
PRICE(memchr, BYTES(result ? result - a : c)) PRICE(strlen, BYTES(result)) PRICE(strcmp, 4)
PRICE(malloc, 20) PRICE(calloc, 20 + BYTES(a * b)) PRICE(realloc, 20) PRICE(vsnprintf, 50)
PRICE(recv, SYSCALL + BYTES(result)) PRICE(sendmsg, SYSCALL + BYTES(result)) PRICE(sendfile, SYSCALL)
PRICE(read, SYSCALL + BYTES(result)) PRICE(pread, SYSCALL + BYTES(result)) PRICE(preadv2, SYSCALL + BYTES(result))
PRICE(write, SYSCALL + BYTES(result)) PRICE(pwrite, SYSCALL + BYTES(result)) PRICE(pwritev, SYSCALL + BYTES(result))
PRICE(stat, SYSCALL) PRICE(fstat, SYSCALL) PRICE(statvfs, SYSCALL) PRICE(opendir, SYSCALL) PRICE(getrandom, SYSCALL)
PRICE(open, b & O_CREAT ? NAME_CHANGE : SYSCALL) PRICE(mkdir, NAME_CHANGE) PRICE(rename, NAME_CHANGE)
PRICE(unlink, NAME_CHANGE) PRICE(rmdir, NAME_CHANGE) PRICE(fsync, NAME_CHANGE) PRICE(fdatasync, NAME_CHANGE)

int __wrap_snprintf(char *to, size_t n, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    int length = vsnprintf(to, n, format, args); /* which is wrapped too */
    va_end(args);
    return length;
}

/* ---- the sanitizer's interface ---- */
void __tsan_init(void) {}
void __tsan_func_entry(void *caller) { steps++; }
void __tsan_func_exit(void) {}
void __tsan_read_range(void *p, size_t n) { steps += 1 + n / 16; }
void __tsan_write_range(void *p, size_t n) { steps += 1 + n / 16; }
void __tsan_atomic_thread_fence(int order) { atomic_thread_fence(memory_order_seq_cst); }

#define ACCESS(bytes) \
    void __tsan_read##bytes(void *p) { steps++; } \
    void __tsan_write##bytes(void *p) { steps++; } \
    void __tsan_unaligned_read##bytes(void *p) { steps++; } \
    void __tsan_unaligned_write##bytes(void *p) { steps++; }
ACCESS(1) ACCESS(2) ACCESS(4) ACCESS(8) ACCESS(16)

#define CHANGE(bits, T, op) T __tsan_atomic##bits##_##op(_Atomic T *p, T v) { return atomic_##op(p, v); }
#define SWAP(bits, T, op) int __tsan_atomic##bits##_##op(_Atomic T *p, T *old, T v) { return atomic_##op(p, old, v); }
#define ATOMIC(bits, T) \
    T __tsan_atomic##bits##_load(_Atomic T *p) { return *p; } \
    void __tsan_atomic##bits##_store(_Atomic T *p, T v) { *p = v; } \
    CHANGE(bits, T, exchange) CHANGE(bits, T, fetch_add) CHANGE(bits, T, fetch_sub) \
    CHANGE(bits, T, fetch_and) CHANGE(bits, T, fetch_or) \
    SWAP(bits, T, compare_exchange_weak) SWAP(bits, T, compare_exchange_strong)
ATOMIC(8, uint8_t) ATOMIC(16, uint16_t) ATOMIC(32, uint32_t) ATOMIC(64, uint64_t)
