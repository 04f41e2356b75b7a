/* Linked into every program of the sanitizer builds. It copies all that a sanitizer prints into the file that
 * TEST_REPORTS names, where tests/lib/processes.py reads it. So a test also learns of a failure in a process
 * that a script or a supervisor started, or whose output was discarded.
 *
 * The file is mapped at the start, because later the process may be in its sandbox or out of descriptors. */
#include <fcntl.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#define HOOK __attribute__((visibility("default"), no_sanitize("address", "thread", "undefined")))
/* A failed assertion aborts, and so becomes a report with a backtrace. No command exits with 99. */
#define OPTIONS "exitcode=99:handle_abort=1:handle_sigill=1:handle_sigtrap=1"

static struct reports {
    _Atomic uint64_t written; /* bytes, including those that did not fit */
    char text[(4 << 20) - 8];
} *reports;

static int exit_code;

static void exit_note(int code, void *arg)
{
    (void)arg;
    exit_code = code;
}

__attribute__((constructor)) static void reporter_init(void)
{
    on_exit(exit_note, NULL);
    const char *path = getenv("TEST_REPORTS");
    int fd = path ? open(path, O_RDWR | O_CLOEXEC) : -1;
    if (fd < 0) return;
    if (lseek(fd, 0, SEEK_END) == sizeof *reports) {
        void *p = mmap(NULL, sizeof *reports, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
        if (p != MAP_FAILED) reports = p;
    }
    close(fd);
}

HOOK void __sanitizer_on_print(const volatile char *text);
HOOK int __lsan_is_turned_off(void);
HOOK const char *__asan_default_options(void);
HOOK const char *__ubsan_default_options(void);
HOOK const char *__tsan_default_options(void);

/* The text is volatile so that the loops do not become calls that the sanitizer intercepts. */
void __sanitizer_on_print(const volatile char *text)
{
    if (!reports) return;
    uint64_t n = 0;
    while (text[n]) n++;
    uint64_t at = atomic_fetch_add(&reports->written, n);
    for (uint64_t i = 0; i < n && at + i < sizeof reports->text; i++) reports->text[at + i] = text[i];
}

/* A command that refuses or fails exits on the spot. Every other end must leave no leak, also the 143 that
 * follows SIGTERM. */
int __lsan_is_turned_off(void)
{
    return exit_code == 1 || exit_code == 2;
}

/* To release memory, the allocator would read the clock, which deadlocks under libfaketime. The guess
 * at the bounds of a loaded library's thread-local storage can be wrong, and then crashes the leak checker. */
const char *__asan_default_options(void)
{
    return OPTIONS ":print_cmdline=1:detect_odr_violation=0:allocator_release_to_os_interval_ms=-1"
                   ":intercept_tls_get_addr=0";
}

const char *__ubsan_default_options(void)
{
    return OPTIONS ":print_stacktrace=1";
}

const char *__tsan_default_options(void)
{
    return OPTIONS;
}
