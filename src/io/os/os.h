/* The seam to the world: clock, entropy, files, sockets, mailboxes, a pool for blocking work. Everything
 * outside src/io/os reaches the world through here, so that a simulator can supply another one.
 *
 * One `struct os` belongs to one shard and is used by that shard's thread only, except where a line says "any
 * thread". Functions return 0 or a count, or a negative ERR_*; after an ERR_ from a file call os_why() names
 * the operating system's reason. */
#ifndef MOLDAU_OS_H
#define MOLDAU_OS_H

#include "base/err.h"
#include "base/list.h"

#include <sys/types.h>
#include <sys/uio.h>

struct os;

/* ---- clock and entropy ---- */
/* Milliseconds since the epoch, as records carry. May step. */
int64_t os_wall_ms(struct os *os);
/* Monotonic nanoseconds, as of the start of the loop's turn (cheap). */
int64_t os_mono_ns(struct os *os);
/* The same clock now, to measure work within a turn. */
int64_t os_exact_ns(struct os *os);
static inline int64_t os_mono_ms(struct os *os)
{
    return os_mono_ns(os) / 1000000;
}
void os_entropy(struct os *os, void *p, size_t n);

/* ---- files: any thread ---- */
enum {
    OS_READ = 1,
    OS_WRITE = 2,
    OS_CREATE = 4, /* create if missing */
    OS_EXCL = 8,   /* fail with ERR_EXISTS if it is there */
    OS_TRUNCATE = 16,
    OS_APPEND = 32, /* what is written goes to the end, whatever offset is named */
};
struct os_stat {
    int64_t size;
    int64_t mtime_ms;
    bool is_dir;
};
typedef int os_dir_cb(void *arg, const char *name, bool is_dir);

int os_open(struct os *os, const char *path, int flags) MUST_USE; /* a file handle >= 0 */
void os_close(struct os *os, int fd);
/* Reads up to n bytes; fewer only at the end of the file. A pipe ignores the offset. */
ssize_t os_pread(struct os *os, int fd, void *p, size_t n, int64_t off) MUST_USE;
/* Like os_pread, but gives ERR_BUSY instead of waiting for a disk. */
ssize_t os_pread_cached(struct os *os, int fd, void *p, size_t n, int64_t off) MUST_USE;
/* Brings a range into the page cache, if possible without copying it. It may reach past the end of the file.
 * Blocks. A sandbox should let it write to OS_NULL_DEVICE. */
#define OS_NULL_DEVICE "/dev/null"
int os_cache_range(struct os *os, int fd, int64_t off, int64_t bytes) MUST_USE;
/* Like os_pread, but past the page cache if possible, for bytes that are not read again. It overwrites up to
 * OS_DIRECT_SLACK_BYTES behind p + n. Nobody else may use fd meanwhile. */
#define OS_DIRECT_SLACK_BYTES ((size_t)3 * 4096)
ssize_t os_pread_direct(struct os *os, int fd, void *p, size_t n, int64_t off) MUST_USE;
/* Writes everything or fails; what a failed call left behind is unknown. */
int os_pwritev(struct os *os, int fd, struct iovec *iov, int iov_n, int64_t off) MUST_USE;
int os_pwrite(struct os *os, int fd, const void *p, size_t n, int64_t off) MUST_USE;
/* Copies up to n bytes to the same offset of another file, inside the kernel and if possible past the page
 * cache, and returns their number. It fails where the file systems cannot do that, so callers fall back to
 * reading and writing. */
ssize_t os_copy_range(struct os *os, int from_fd, int to_fd, int64_t off, size_t n) MUST_USE;
int os_fdatasync(struct os *os, int fd) MUST_USE;
/* Before a sync: writes back a range in small steps, so that the disk's queue stays short for others.
 * Between them it pauses, for at most pauses_ns in all. It makes nothing durable, but its failure is that of
 * a sync, and is not reported again. */
int os_write_back(struct os *os, int fd, int64_t from, int64_t end, int64_t pauses_ns) MUST_USE;
/* Writes back what is dirty and forgets the rest of the page cache: reads then show what the disk has.
 * Blocks. */
int os_settle(struct os *os, int fd) MUST_USE;
int os_ftruncate(struct os *os, int fd, int64_t size) MUST_USE;
/* A hint: allocates disk space for a range that is about to be appended. The file's size does not change. */
void os_reserve(struct os *os, int fd, int64_t off, int64_t bytes);
/* A hint: frees the space that is allocated beyond the file's end. Nobody may write to the file meanwhile. */
void os_unreserve(struct os *os, int fd);
int os_fstat(struct os *os, int fd, struct os_stat *out) MUST_USE;
int os_stat(struct os *os, const char *path, struct os_stat *out) MUST_USE;
int os_rename(struct os *os, const char *from, const char *to) MUST_USE;
int os_unlink(struct os *os, const char *path) MUST_USE;
int os_rmdir(struct os *os, const char *path) MUST_USE;
/* One level; an existing directory is ERR_EXISTS. */
int os_mkdir(struct os *os, const char *path) MUST_USE;
/* Makes names in a directory durable. */
int os_fsync_dir(struct os *os, const char *path) MUST_USE;
/* Makes everything durable that was written below a directory, names included, in one go: for a stop, where a
 * sync of each of many thousand files would take minutes. Blocks. */
int os_sync_tree(struct os *os, const char *path) MUST_USE;
int os_list_dir(struct os *os, const char *path, os_dir_cb *cb, void *arg) MUST_USE;
/* Exclusive lock on an open file until it is closed; ERR_BUSY if another process holds it. */
int os_lock(struct os *os, int fd) MUST_USE;
/* Creates a file if necessary, and locks it until *fd is closed. ERR_BUSY: another process has it. */
int os_lock_path(const char *path, int *fd) MUST_USE;
/* Total and free bytes of the file system that holds path. */
int os_disk_usage(struct os *os, const char *path, int64_t *total, int64_t *usable) MUST_USE;
const char *os_why(void);

/* Whole-file helpers built on the calls above. */
struct strbuf;
int os_read_file(struct os *os, const char *path, size_t max, struct strbuf *out) MUST_USE;
/* Writes path.tmp, syncs it, renames it over path, syncs the directory. */
int os_write_file_atomic(struct os *os, const char *path, const void *p, size_t n) MUST_USE;
/* The same without the syncs: for who calls os_sync_tree, or can do without the file. */
int os_write_file_over(struct os *os, const char *path, const void *p, size_t n) MUST_USE;
/* With its parents; their names are durable. */
int os_mkdir_p(struct os *os, const char *path) MUST_USE;
/* The absolute path without links, on the heap; NULL if there is no such file. Never simulated. */
char *os_real_path(const char *path);
/* After a failed sync the page cache shows records that the disk does not have, and no later sync writes them
 * (Rebello et al., "Can Applications Recover from fsync Failures?", 2020). A mark in the directory lets the
 * next start know; it is in the page cache like them, which is enough: when the power fails they are gone
 * too. */
void os_mark_unsettled(struct os *os, const char *dir);
/* If dir has that mark: settles every file below it, then removes the mark. */
int os_settle_marked(struct os *os, const char *dir, bool *was) MUST_USE;
/* Once dir is ours: room for the mark, which may be needed when there is none. */
void os_prepare_mark(struct os *os, const char *dir);
/* Removes a directory and what is in it (one level of files, or deeper). */
int os_remove_tree(struct os *os, const char *path) MUST_USE;
/* Empties a directory, or makes it. One that exists is never missing in between. */
int os_make_empty_dir(struct os *os, const char *path) MUST_USE;

/* ---- messages between shards ---- */
/* Caller-owned; from os_post until run is called it belongs to the receiver. */
struct os_msg {
    struct os_msg *next;
    void (*run)(struct os_msg *m, void *owner); /* owner: what the receiving loop was given */
    /* Much work: a sleeping receiver is woken for it. Otherwise the sender's thread may run it in the
     * receiver's place. */
    bool apart;
};
/* Queues for `to`; delivered at the end of the sender's turn, in order for a pair of loops. */
void os_post(struct os *from, struct os *to, struct os_msg *m);
/* The same from a thread that is not a loop: delivered at once. */
void os_post_any(struct os *to, struct os_msg *m);
/* The same, but if the loop sleeps, the caller's thread runs it in its place (a visit): for who waits for the
 * outcome, and would else wait for two threads to wake up. */
void os_post_visit(struct os *to, struct os_msg *m);
/* What ends a turn of this loop when another thread ran its messages while it slept; gives the time at which
 * the loop must be awake (mono; INT64_MAX: no matter). */
void os_on_visit(struct os *os, int64_t (*visit)(void *owner), void *owner);

/* ---- blocking work ---- */
struct os_job {
    struct os_msg msg;
    struct os *home;
    struct os_job *next;
    /* Somebody's acknowledgement waits for it: it does not stand behind reads, cleaning and copies. */
    bool durability;
    /* If the loop sleeps when the job ends, the pool's thread may run `done` in its place (a visit). */
    bool visits;
    /* It must not hold up other jobs, so it gets a thread of its own. The caller bounds their number. */
    bool lengthy;
    void (*run)(struct os_job *j);               /* on a pool thread */
    void (*done)(struct os_job *j, void *owner); /* back on the loop that submitted */
};
void os_submit(struct os *os, struct os_job *j);
/* Lets another thread have the processor. A job that works through megabytes calls it after every
 * OS_YIELD_BYTES, or a loop that wakes up would wait for the time slices of all such jobs. Unlike a lower
 * priority, this needs no privilege and cannot starve the job. */
#define OS_YIELD_BYTES (256 << 10)
void os_yield(void);

/* ---- sockets: readiness ---- */
struct os_sock {
    int fd; /* -1: closed */
    uint8_t interest;
    bool in_poll, unheard;
    struct os_sock *next_unheard;
    void (*ready)(struct os_sock *s, unsigned events, void *owner);
};
/* OS_CLOSED: the other side sends no more, or is gone; there may still be bytes of it. Told again and again,
 * like the others. */
enum { OS_READABLE = 1, OS_WRITABLE = 2, OS_CLOSED = 4 };

/* Binds and listens; host "" is every address. Port 0 picks one; *port_out says which. ERR_NOENT: the host
 * has no address. */
int os_listen(struct os *os, struct os_sock *s, const char *host, uint16_t port, uint16_t *port_out) MUST_USE;
/* Sets SO_SNDBUF and SO_RCVBUF of a connection, or of those that a listener accepts later. A size below 1
 * leaves the choice to the kernel. */
void os_sock_buffers(struct os *os, int fd, int64_t send_bytes, int64_t receive_bytes);
/* The name by which this machine is known to others: the one that its address leads back to, else its
 * address. */
void os_host_name(struct os *os, char *out, size_t n);
/* A new connection's handle (non-blocking, no delay) or ERR_BUSY when none waits; ERR_NOMEM when no file is
 * left for it. peer gets "ip:port". */
int os_accept(struct os *os, struct os_sock *listener, char *peer, size_t peer_n) MUST_USE;
/* The addresses of a host as numbers, as many as fit; how many, or ERR_NOENT. Blocks: pool only. */
#define OS_ADDRESS_BYTES 64
int os_resolve(struct os *os, const char *host, char (*out)[OS_ADDRESS_BYTES], int out_n) MUST_USE;
/* Begins a connection to an address in numbers (ERR_FORMAT: it is none; ERR_IO: it cannot begin). s becomes
 * writable when the connection stands or has failed; os_connected says which: 0, ERR_REFUSED or ERR_IO. */
int os_connect(struct os *os, struct os_sock *s, const char *address, uint16_t port) MUST_USE;
int os_connected(struct os *os, struct os_sock *s) MUST_USE;
/* Begins to watch a handle on this loop; interest 0 parks it. */
int os_sock_attach(struct os *os, struct os_sock *s, int fd, unsigned interest) MUST_USE;
/* If the kernel has no memory to watch it, it is asked again until it has. */
void os_sock_interest(struct os *os, struct os_sock *s, unsigned interest);
/* Bytes moved; 0 is end of stream (recv); ERR_BUSY: would wait; ERR_IO: the connection is gone. */
ssize_t os_recv(struct os *os, struct os_sock *s, void *p, size_t n) MUST_USE;
ssize_t os_sendv(struct os *os, struct os_sock *s, const struct iovec *iov, int iov_n, bool more) MUST_USE;
ssize_t os_sendfile(struct os *os, struct os_sock *s, int fd, int64_t off, size_t n) MUST_USE;
void os_sock_close(struct os *os, struct os_sock *s);
/* Makes the close discard undelivered bytes, which the kernel would otherwise retransmit for minutes. */
void os_sock_discard_on_close(struct os *os, struct os_sock *s);

/* ---- the loop ---- */
/* Waits for sockets, messages or until deadline_ns (mono; INT64_MAX: none), then delivers what came. */
void os_turn(struct os *os, int64_t deadline_ns, void *owner);
/* Enough of what is being delivered, sockets or messages: those that wait besides the one at hand come in the
 * next turn. So neither kind keeps the other waiting, and a turn's data stays in the processor's cache. */
void os_cut_turn(struct os *os);
/* Sends off the messages posted in this turn; os_turn does it before it waits. */
void os_flush_posts(struct os *os);

/* ---- the real one
 * ------------------------------------------------------------------------------------------ */
struct os_pool;
/* At least two: the first does nothing but what durability waits for. */
struct os_pool *os_linux_pool_new(int threads);
/* A further pool of the same size for other loops, which counts its connections with the first. Call it
 * before any loop runs, and free the first pool last. */
struct os_pool *os_linux_pool_beside(struct os_pool *first);
void os_linux_pool_free(struct os_pool *p);
struct os *os_linux_new(struct os_pool *pool);
void os_linux_free(struct os *os);
/* The loop's next turn may be taken by another thread. */
void os_linux_hand_over(struct os *os);
/* Whether a job or a message is still on its way to this loop. */
bool os_linux_busy(struct os *os);
/* Moves this loop's clocks away from the system's. mono_ms must not be negative. */
void os_linux_shift_clocks(struct os *os, int64_t wall_ms, int64_t mono_ms);
/* os_listen for who has no loop: the listening handle. */
int os_listen_plain(const char *host, uint16_t port, uint16_t *port_out) MUST_USE;
/* A port of 127.0.0.1 that nobody listens on now; 0: there is none. */
uint16_t os_free_port(void);
/* Threads, for those who run loops. */
struct os_thread;
struct os_thread *os_thread_start(void (*run)(void *arg), void *arg);
/* The same with the system's usual size of stack, for a thread that calls a host program's functions. */
struct os_thread *os_thread_start_roomy(void (*run)(void *arg), void *arg);
/* As os_thread_start, with all signals blocked: in a library, signals belong to the host program. */
struct os_thread *os_thread_start_masked(void (*run)(void *arg), void *arg);
void os_thread_join(struct os_thread *t);
int os_cpu_count(void);
/* So many files the logs may keep open; the rest of the process's limit is for connections, and some for what
 * is open for a moment. It grows with the number of pools. */
int os_log_files_max(const struct os_pool *first);
/* Enlarges the kernel's table of open files. Call it before the first thread starts. */
void os_reserve_descriptors(void);
int64_t os_resident_bytes(void);
int os_open_files(void);
struct os_usage {
    int64_t cpu_us, disk_read_bytes, disk_written_bytes;
};
struct os_usage os_process_usage(void);
/* SIGTERM and SIGINT become a message. Block them before the first thread starts, then say where they go. */
void os_block_stop_signals(void);
void os_on_stop_signal(struct os *to, struct os_msg *m);
/* With a last word: `again` is what a second signal becomes; a second later the process ends, if it has not
 * by then. */
void os_on_stop_signals(struct os *to, struct os_msg *m, struct os_msg *again);
/* Ends the process at once; nothing is written any more. */
_Noreturn void os_exit(int code);
/* One line to the error stream, whole, from any thread. */
void os_write_stderr(const char *p, size_t n);
int64_t os_boot_wall_ms(void);
/* Large blocks go back to the system when they are freed, small ones only when there are megabytes of them.
 */
void os_tune_heap(void);
/* For threads that allocate and free buffers of a few megabytes all the time: they share one heap and reuse
 * those buffers, until os_trim_heap returns what is free to the system. */
void os_share_heap(void);
void os_trim_heap(void);
/* Files and folders that are made from now on are this user's alone, unless the umask is another than shells
 * and systemd have by themselves (022, 002): then somebody has chosen it. Programs that are started inherit
 * it. Before the first thread. */
void os_files_private(void);
/* The same for one file, which is made if it is not there. Whoever opens it then tells what is wrong. */
void os_make_private(const char *path);

#endif
