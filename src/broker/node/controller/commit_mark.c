#include "controller/commit_mark.h"

#include <stdio.h>

#define MARK_BYTES 16

/* The checksum covers the cluster's id, so a mark is void in a directory that was formatted for another. */
static void mark_encode(const struct node *node, struct raft_point mark, uint8_t out[MARK_BYTES])
{
    store_be64(out, (uint64_t)mark.offset);
    store_be32(out + 8, (uint32_t)mark.epoch);
    store_be32(out + 12, crc32c(crc32c(0, node->cluster_id, strlen(node->cluster_id)), out, 12));
}

struct raft_point commit_mark_read(struct os *os, const struct node *node, const char *name)
{
    struct raft_point mark = {0};
    struct strbuf file = {0};
    uint8_t expected[MARK_BYTES];
    char path[4200];
    snprintf(path, sizeof path, "%s/%s", node->meta_dir, name);
    if (os_read_file(os, path, 2 * MARK_BYTES, &file) == 0 && file.n == MARK_BYTES) {
        const uint8_t *bytes = strbuf_slice(&file).p;
        const struct raft_point found = {(int64_t)load_be64(bytes), (int32_t)load_be32(bytes + 8)};
        mark_encode(node, found, expected);
        if (memcmp(bytes, expected, MARK_BYTES) == 0) mark = found;
    }
    strbuf_fini(&file);
    return mark;
}

int commit_mark_write(struct os *os, const struct node *node, const char *name, int *fd,
                      struct raft_point mark)
{
    uint8_t bytes[MARK_BYTES];
    if (*fd < 0) {
        char path[4200];
        snprintf(path, sizeof path, "%s/%s", node->meta_dir, name);
        if ((*fd = os_open(os, path, OS_WRITE | OS_CREATE)) < 0) return *fd;
    }
    mark_encode(node, mark, bytes);
    return os_pwrite(os, *fd, bytes, MARK_BYTES, 0);
}

int commit_mark_raise(struct os *os, const struct node *node, struct raft_point end)
{
    const struct raft_point mark = commit_mark_read(os, node, COMMIT_MARK_FILE);
    int fd = -1,
        rc = commit_mark_write(os, node, COMMIT_MARK_FILE, &fd, raft_point_reaches(mark, end) ? mark : end);
    if (rc == 0) rc = os_fdatasync(os, fd);
    if (fd >= 0) os_close(os, fd);
    return rc ? rc : os_fsync_dir(os, node->meta_dir);
}
