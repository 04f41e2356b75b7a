/* Lets a test stop and advance the clock of a program. clock.py compiles and preloads it.
 *
 * The file $CLOCK_FILE holds one number of nanoseconds. If it is negative, the clock stands still at its
 * absolute value; otherwise the clock runs that far ahead. $CLOCK_WALL selects the wall clock instead of the
 * monotonic ones, and $CLOCK_ALL makes all of them show the same time. A change of the number wakes the
 * program's event loops. */
#include <fcntl.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define SECOND_NS 1000000000
#define CHECK_MS 20

static const _Atomic int64_t *control;
static bool is_wall, is_all;

__attribute__((constructor)) static void clock_init(void)
{
    int fd = open(getenv("CLOCK_FILE"), O_RDONLY);
    is_wall = getenv("CLOCK_WALL");
    is_all = getenv("CLOCK_ALL");
    control = mmap(NULL, sizeof *control, PROT_READ, MAP_SHARED, fd, 0);
    if (control == MAP_FAILED) abort();
    close(fd);
}

int clock_gettime(clockid_t id, struct timespec *t)
{
    if (id == CLOCK_MONOTONIC_RAW || id == CLOCK_MONOTONIC_COARSE) id = CLOCK_MONOTONIC;
    if (id == CLOCK_REALTIME && is_all) id = CLOCK_MONOTONIC;
    int rc = (int)syscall(SYS_clock_gettime, id, t);
    if (rc || !control || id != (is_wall ? CLOCK_REALTIME : CLOCK_MONOTONIC)) return rc;
    int64_t set = *control, ns = set < 0 ? -set : t->tv_sec * SECOND_NS + t->tv_nsec + set;
    *t = (struct timespec){ns / SECOND_NS, ns % SECOND_NS};
    return 0;
}

int epoll_wait(int fd, struct epoll_event *events, int events_max, int timeout_ms)
{
    int64_t set = control ? *control : 0;
    for (;; timeout_ms -= CHECK_MS) {
        bool is_last = timeout_ms <= CHECK_MS; /* without a timeout, no timer is set */
        int n = epoll_pwait(fd, events, events_max, is_last ? timeout_ms : CHECK_MS, NULL);
        if (n || is_last || (control && *control != set)) return n;
    }
}
