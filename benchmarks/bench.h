/* What the clients here share: clocks, the broker's CPU time, key=value arguments, connections, request
 * headers. What goes wrong ends the program with one line. */
#ifndef MOLDAU_BENCH_H
#define MOLDAU_BENCH_H

#include "base/grow.h"
#include "base/i64s.h"
#include "kp/kp.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

_Noreturn static inline void give_up(const char *what)
{
    fprintf(stderr, "%s: %s\n", program_invocation_short_name, what);
    exit(1);
}

static inline int64_t clock_ns(clockid_t id)
{
    struct timespec ts;
    clock_gettime(id, &ts);
    return (int64_t)ts.tv_sec * 1000000000 + ts.tv_nsec;
}
static inline int64_t now_ns(void)
{
    return clock_ns(CLOCK_MONOTONIC);
}
static inline int64_t wall_ms(void)
{
    return clock_ns(CLOCK_REALTIME) / 1000000;
}

/* Seconds of CPU that a process has used; pid 0: none. */
static inline double cpu_of(long pid)
{
    clockid_t clock;
    struct timespec t;
    if (!pid || clock_getcpuclockid((pid_t)pid, &clock) || clock_gettime(clock, &t)) return 0;
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

/* Of sorted times in nanoseconds; 0 if there are none. */
static inline double quantile_ms(const struct i64s *sorted, double q)
{
    return sorted->n ? (double)sorted->v[(size_t)((double)(sorted->n - 1) * q)] / 1e6 : 0;
}

struct option {
    const char *name;
    long *v;
};
/* key=value arguments: topic is a name, the others are numbers. */
static inline void take_options(char **args, int n, const char **topic, const struct option *options,
                                size_t options_n)
{
    for (int i = 0; i < n; i++) {
        char *eq = strchr(args[i], '=');
        if (!eq) exit(2);
        struct slice name = slice_of(args[i], (size_t)(eq - args[i]));
        if (slice_eq_cstr(name, "topic")) *topic = eq + 1;
        for (size_t k = 0; k < options_n; k++)
            if (slice_eq_cstr(name, options[k].name)) *options[k].v = strtol(eq + 1, NULL, 10);
    }
}

/* Always to this machine: of HOST:PORT only the port counts. */
static inline int connect_to(const char *address)
{
    const char *colon = strchr(address, ':');
    if (!colon) give_up("write the address as HOST:PORT");
    int fd = socket(AF_INET, SOCK_STREAM, 0), one = 1;
    struct sockaddr_in a = {.sin_family = AF_INET,
                            .sin_port = htons((uint16_t)strtol(colon + 1, NULL, 10)),
                            .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    char host[INET_ADDRSTRLEN];
    snprintf(host, sizeof host, "%.*s", (int)(colon - address), address);
    if (strcmp(host, "localhost") != 0 && inet_pton(AF_INET, host, &a.sin_addr) != 1)
        give_up("HOST must be an IPv4 address");
    if (fd < 0 || connect(fd, (struct sockaddr *)&a, sizeof a)) give_up("cannot connect");
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
    return fd;
}

/* A frame of a version that is not flexible: its length, to be set by end_frame, and the header. */
static inline void begin_frame(struct kp_writer *w, int16_t key, int16_t version)
{
    kp_write_i32(w, 0);
    kp_write_i16(w, key);
    kp_write_i16(w, version);
    kp_write_i32(w, 1);
    kp_write_string(w, 0, slice_cstr(program_invocation_short_name));
}
static inline void end_frame(struct kp_writer *w)
{
    kp_writer_patch_i32(w, 0, (int32_t)w->n - 4);
}

static inline void receive(int fd, void *to, size_t n)
{
    uint8_t *at = to;
    for (ssize_t r; n; at += r, n -= (size_t)r)
        if ((r = recv(fd, at, n, 0)) <= 0) give_up("the broker closed the connection");
}

/* If set, it is called between a request and its response (fibers.h). */
static void (*await_input)(void);

/* Receives the beginning of the only response that is due: at least its length, and normally all of it. */
static inline size_t receive_head(int fd, uint8_t *to, size_t room)
{
    if (await_input) await_input();
    ssize_t got = recv(fd, to, room, 0);
    if (got <= 0) give_up("the broker closed the connection");
    if (got < 4) receive(fd, to + got, 4 - (size_t)got);
    return max_size((size_t)got, 4);
}

/* A connection that asks one thing after the other. An answer's parts live until the next one. */
struct asker {
    int fd;
    struct kp_writer out;
    struct arena arena;
    uint8_t *in;
    size_t in_cap;
};
static inline void asker_open(struct asker *a, const char *address)
{
    a->fd = connect_to(address);
    a->in = xmalloc(a->in_cap = 4096);
    kp_writer_init(&a->out, 4096);
    arena_init(&a->arena);
}
static inline void asker_begin(struct asker *a, int16_t key, int16_t version)
{
    kp_writer_reset(&a->out);
    begin_frame(&a->out, key, version);
    kp_write_i8(&a->out, 0); /* tags */
}
static inline struct kp_reader asker_ask(struct asker *a)
{
    end_frame(&a->out);
    if (send(a->fd, a->out.p, a->out.n, MSG_NOSIGNAL) != (ssize_t)a->out.n)
        give_up("a request could not be sent");
    size_t got = receive_head(a->fd, a->in, a->in_cap), n = (size_t)load_be32(a->in) + 4;
    if (n < max_size(got, 9) || n > 64 << 20) give_up("an answer of a strange length");
    if (n > a->in_cap) a->in = xrealloc(a->in, a->in_cap = n);
    receive(a->fd, a->in + got, n - got);
    arena_fini(&a->arena);
    arena_init(&a->arena);
    return kp_reader_of(slice_of(a->in + 9, n - 9));
}
/* In a flexible version: name is the request's in kp/. */
#define ASK(a, key, version, name, q, r)                                                                     \
    do {                                                                                                     \
        asker_begin(a, key, version);                                                                        \
        kp_##name##_request_write(&(a)->out, version, q);                                                    \
        struct kp_reader in_ = asker_ask(a);                                                                 \
        if (kp_##name##_response_read(&in_, &(a)->arena, version, r))                                        \
            give_up("an answer that cannot be read");                                                        \
    } while (0)

#endif
