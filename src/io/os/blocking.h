/* Calls that wait, for tools: one connection, one request at a time. Not for shards. */
#ifndef MOLDAU_BLOCKING_H
#define MOLDAU_BLOCKING_H

#include "base/strbuf.h"
#include "os/os.h"

/* A connected handle or ERR_IO (os_why tells). */
int os_connect_wait(const char *host, uint16_t port, int64_t timeout_ms) MUST_USE;
int os_send_wait(int fd, const void *p, size_t n, int64_t timeout_ms) MUST_USE;
/* Exactly n bytes; ERR_EOF if the peer closed, ERR_REQUEST_TIMED_OUT if nothing came in time. */
int os_recv_wait(int fd, void *p, size_t n, int64_t timeout_ms) MUST_USE;
/* What is there, at most n bytes, once there is something; 0 at the end. */
ssize_t os_recv_some_wait(int fd, void *p, size_t n, int64_t timeout_ms) MUST_USE;
void os_close_wait(int fd);
/* Ends a connection that somebody else owns, who sees its end and closes it. */
void os_hang_up(int fd);
/* The other side has closed it, or at least says no more. */
bool os_peer_closed(int fd);
/* A descriptor that becomes readable when eight bytes, the number 1, are written to it. */
int os_event_new(void) MUST_USE;
void os_event_set(int fd);
void os_event_clear(int fd);
void os_event_free(int fd);
/* Until it is readable, at most so long; -1: for ever. */
void os_event_wait(int fd, int64_t ms);
/* Until one of two is. */
void os_event_wait_two(int one, int other, int64_t ms);
/* False for a pipe, a socket or a terminal. */
bool os_stdout_is_file(void);
/* As readlink, for the path under which the kernel knows an open file. */
ssize_t os_fd_path(int fd, char *out, size_t n);
void os_sleep_ms(int64_t ms);
/* What a shell's command says, at most max bytes; ERR_IO: it failed. */
int os_output(const char *command, size_t max, struct strbuf *out) MUST_USE;
int64_t os_now_wall_ms(void);
int64_t os_now_mono_ms(void);
/* To be asked at each signal, also in its handler: whether it came right behind the one before. `timeout`
 * signals a program and then its group, which is one wish and not the impatience of a second one. */
bool os_signal_is_twin(void);
/* The same, some milliseconds late: at a fifth of the price, for who asks millions of times a second. */
int64_t os_now_mono_rough_ms(void);

#endif
