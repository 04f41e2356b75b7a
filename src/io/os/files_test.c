/* Reading past the page cache and into it, deleting in steps, locks, and links. */
#include "base/prng.h"
#include "base/test.h"
#include "os/os.h"
#include "os/shrink.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/sendfile.h>
#include <sys/statfs.h>
#include <sys/wait.h>
#include <unistd.h>

TEST_MAIN

#define FILE_BYTES 100003

TEST(a_direct_read_takes_any_range_and_address)
{
    static uint8_t bytes[FILE_BYTES];
    char path[] = "/tmp/moldau-files-test-XXXXXX";
    struct prng r;
    prng_init(&r, test_seed(1));
    for (size_t i = 0; i < sizeof bytes; i++) bytes[i] = (uint8_t)prng_next(&r);
    int fd = mkstemp(path);
    CHECK(fd >= 0 && os_unlink(NULL, path) == 0 && os_pwrite(NULL, fd, bytes, sizeof bytes, 0) == 0);
    for (int i = 0; i < 300; i++) {
        size_t off = prng_below(&r, FILE_BYTES), shift = prng_below(&r, 4096);
        if (i % 3 == 0) off -= off % 4096;
        size_t n = i % 5 ? prng_below(&r, 30000) : FILE_BYTES - off, there = min_size(n, FILE_BYTES - off);
        uint8_t *p = xmalloc(shift + n + OS_DIRECT_SLACK_BYTES);
        bool same = os_pread_direct(NULL, fd, p + shift, n, (int64_t)off) == (ssize_t)there &&
                    memcmp(p + shift, bytes + off, there) == 0;
        free(p);
        CHECK(same);
    }
    CHECK_INT(os_pread(NULL, fd, bytes + 1, 7, 3), 7);
    os_close(NULL, fd);
}

TEST(a_cached_range_is_read_without_waiting)
{
    static uint8_t bytes[4 << 20];
    char path[] = "/tmp/moldau-files-test-XXXXXX";
    int fd = mkstemp(path), unreadable = open(path, O_WRONLY);
    CHECK(fd >= 0 && os_unlink(NULL, path) == 0 && os_pwrite(NULL, fd, bytes, sizeof bytes, 0) == 0);
    for (int64_t n = 3; n < (int64_t)sizeof bytes; n *= 100) {
        int64_t off = (int64_t)sizeof bytes - n;
        CHECK_INT(os_settle(NULL, fd), 0);
        CHECK_INT(os_cache_range(NULL, fd, off, 2 * n), 0);
        CHECK_INT(os_pread_cached(NULL, fd, bytes, (size_t)n, off), n);
        CHECK_INT(os_cache_range(NULL, unreadable, off, n), ERR_IO);
    }
    os_close(NULL, fd);
    os_close(NULL, unreadable);
}

#define LARGE_BYTES ((5 << 20) + 12345)

/* Returns a descriptor of a new file that holds only the letter x. */
static int large_file(char *path)
{
    static uint8_t bytes[LARGE_BYTES];
    memset(bytes, 'x', sizeof bytes);
    int fd = mkstemp(path);
    return os_pwrite(NULL, fd, bytes, sizeof bytes, 0) ? -1 : fd;
}

static bool is_freed_in_steps(int fd)
{
    struct statfs fs;
    return sysconf(_SC_PAGESIZE) == 4096 && fstatfs(fd, &fs) == 0 && fs.f_type == EXT4_SUPER_MAGIC &&
           (uint64_t)fs.f_bavail * (uint64_t)fs.f_bsize >= 1u << 30 && fs.f_bavail >= fs.f_blocks / 10;
}

TEST(shrinking_a_deleted_file_spares_the_bytes_that_are_being_sent)
{
    char path[] = "/tmp/moldau-files-test-XXXXXX", sent[8192];
    int fd = large_file(path), held, ends[2], steps = 0;
    bool in_steps = is_freed_in_steps(fd);
    CHECK(pipe(ends) == 0);
    for (off_t mb = 1; mb <= 5; mb++)
        CHECK_INT(sendfile(ends[1], fd, &(off_t){(mb << 20) - 4096}, sizeof sent), sizeof sent);
    close(fd);

    CHECK_INT(os_unlink_held(NULL, path, &held), 0);
    CHECK(access(path, F_OK) != 0 && (held >= 0) == in_steps);
    while (held >= 0 && os_shrink(NULL, held)) steps++;
    CHECK_INT(steps, in_steps ? 2 : 0);
    if (held >= 0) close(held);

    for (int mb = 1; mb <= 5; mb++)
        CHECK(read(ends[0], sent, sizeof sent) == sizeof sent && !memchr(sent, 0, sizeof sent));
    close(ends[0]);
    close(ends[1]);
    CHECK(os_unlink_held(NULL, path, &held) == ERR_NOENT && held == -1);
}

TEST(a_deleted_file_is_not_shrunk_while_it_is_open_or_has_another_name)
{
    char path[] = "/tmp/moldau-files-test-XXXXXX", other[sizeof path + 8];
    int held;
    close(large_file(path));
    snprintf(other, sizeof other, "%s.other", path);

    CHECK(symlink(path, other) == 0 && os_unlink_held(NULL, other, &held) == 0 && held == -1);
    CHECK(link(path, other) == 0 && os_unlink_held(NULL, other, &held) == 0 && held == -1);
    int reader = open(path, O_RDONLY);
    CHECK(reader >= 0 && os_unlink_held(NULL, path, &held) == 0 && held == -1);
    CHECK_INT(lseek(reader, 0, SEEK_END), LARGE_BYTES);
    close(reader);
}

/* As Java locks a file, in another process. */
static bool kafka_can_lock(const char *path)
{
    int status, child = fork();
    if (child == 0) {
        int fd = open(path, O_RDWR);
        _exit(fd < 0 || lockf(fd, F_TLOCK, 0) != 0);
    }
    return waitpid(child, &status, 0) == child && status == 0;
}

TEST(a_lock_excludes_both_kinds_even_after_a_rival_in_this_process_has_given_up)
{
    char path[] = "/tmp/moldau-files-test-XXXXXX";
    int fd = mkstemp(path), rival = open(path, O_RDWR);
    CHECK_INT(os_lock(NULL, fd), 0);
    CHECK_INT(os_lock(NULL, rival), ERR_BUSY);
    CHECK(flock(rival, LOCK_EX | LOCK_NB) < 0);
    close(rival);
    CHECK(!kafka_can_lock(path));
    close(fd);
    CHECK(kafka_can_lock(path) && unlink(path) == 0);
}

TEST(either_kind_of_lock_excludes_ours)
{
    for (int kind = 0; kind < 2; kind++) {
        char path[] = "/tmp/moldau-files-test-XXXXXX";
        int fd = mkstemp(path), rival = open(path, O_RDWR);
        CHECK(rival >= 0 && unlink(path) == 0);
        CHECK((kind ? flock(rival, LOCK_EX) : lockf(rival, F_TLOCK, 0)) == 0);
        CHECK_INT(os_lock(NULL, fd), ERR_BUSY);
        close(rival);
        CHECK_INT(os_lock(NULL, fd), 0);
        close(fd);
    }
}

TEST(removing_a_tree_spares_what_its_links_lead_to)
{
    char tree[] = "/tmp/moldau-files-test-XXXXXX", other[] = "/tmp/moldau-files-test-XXXXXX", path[100];
    CHECK(mkdtemp(tree) && mkdtemp(other));
    snprintf(path, sizeof path, "%s/link", tree);
    CHECK(symlink(other, path) == 0);
    snprintf(path, sizeof path, "%s/file", other);
    CHECK_INT(os_write_file_over(NULL, path, "x", 1), 0);
    CHECK_INT(os_remove_tree(NULL, tree), 0);
    CHECK(unlink(path) == 0 && rmdir(other) == 0);
}

TEST(a_file_never_takes_the_place_of_a_closed_stream)
{
    close(STDIN_FILENO);
    int fd = os_open(NULL, OS_NULL_DEVICE, OS_WRITE);
    CHECK(fd > STDERR_FILENO && dup(fd) == STDIN_FILENO);
    close(fd);
}

TEST(an_empty_path_is_no_directory)
{
    CHECK_INT(os_mkdir_p(NULL, ""), ERR_NOENT);
}
