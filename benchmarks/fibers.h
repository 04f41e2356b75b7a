/* Many clients in one thread. Each is written as if it blocked, and gives way while it waits for a socket or
 * for time. With a thread for each client, a small machine would mostly measure its own scheduler. */
#ifndef MOLDAU_BENCH_FIBERS_H
#define MOLDAU_BENCH_FIBERS_H

#include "base/list.h"
#include "bench.h"

#include <sys/epoll.h>
#include <ucontext.h>

#define FIBER_STACK_BYTES ((size_t)32 << 10)

struct fiber {
    ucontext_t context;
    void (*run)(void *arg);
    void *arg;
    struct list in_sleepers;
    int64_t wake_ns;
    bool reading;
};

static struct {
    ucontext_t main;
    struct fiber *current; /* NULL: the main program runs */
    struct list sleepers;  /* the earliest first */
    int epoll_fd, running_n;
} fibers;

static inline void fiber_schedule(struct fiber *f, int64_t wake_ns)
{
    struct list *at = &fibers.sleepers;
    f->wake_ns = wake_ns;
    while (at->prev != &fibers.sleepers && LIST_ENTRY(at->prev, struct fiber, in_sleepers)->wake_ns > wake_ns)
        at = at->prev;
    list_insert_before(at, &f->in_sleepers);
}

static inline void fiber_sleep_ms(long ms)
{
    fiber_schedule(fibers.current, now_ns() + ms * 1000000);
    swapcontext(&fibers.current->context, &fibers.main);
}

static inline void fiber_await_input(void)
{
    if (!fibers.current) return;
    fibers.current->reading = true;
    swapcontext(&fibers.current->context, &fibers.main);
}

static inline void fiber_main(void)
{
    fibers.current->run(fibers.current->arg);
    fibers.running_n--;
}

/* Adds a client that reads from fd. It starts in the next fibers_turn. */
static inline void fiber_add(struct fiber *f, int fd, void (*run)(void *arg), void *arg)
{
    if (!await_input) {
        await_input = fiber_await_input;
        fibers.epoll_fd = epoll_create1(0);
        list_init(&fibers.sleepers);
    }
    *f = (struct fiber){.run = run, .arg = arg};
    if (epoll_ctl(fibers.epoll_fd, EPOLL_CTL_ADD, fd, &(struct epoll_event){EPOLLIN, {.ptr = f}}))
        give_up("a connection cannot be watched");
    getcontext(&f->context);
    f->context.uc_stack = (stack_t){.ss_sp = xmalloc(FIBER_STACK_BYTES), .ss_size = FIBER_STACK_BYTES};
    f->context.uc_link = &fibers.main;
    makecontext(&f->context, fiber_main, 0);
    fiber_schedule(f, 0);
    fibers.running_n++;
}

static inline void fiber_resume(struct fiber *f)
{
    f->reading = false;
    fibers.current = f;
    swapcontext(&fibers.main, &f->context);
    fibers.current = NULL;
}

/* Runs the clients that can go on, waiting up to a millisecond. Returns false once all have ended. */
static inline bool fibers_turn(void)
{
    struct epoll_event events[1024];
    for (int64_t now = now_ns(); !list_empty(&fibers.sleepers);) {
        struct fiber *f = LIST_ENTRY(fibers.sleepers.next, struct fiber, in_sleepers);
        if (f->wake_ns > now) break;
        list_remove(&f->in_sleepers);
        fiber_resume(f);
    }
    int n = epoll_wait(fibers.epoll_fd, events, NELEMS(events), 1);
    for (int i = 0; i < n; i++) {
        struct fiber *f = events[i].data.ptr;
        if (!f->reading) give_up("the broker closed the connection");
        fiber_resume(f);
    }
    return fibers.running_n > 0;
}

#endif
