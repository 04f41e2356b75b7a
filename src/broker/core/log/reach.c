#include "log/reach.h"
#include "base/text.h"
#include "log/log_int.h"

#include <stdio.h>
#include <stdlib.h>

static int last_segment_cb(void *arg, const char *name, bool is_dir)
{
    int64_t *base_offset = arg;
    if (!is_dir && strspn(name, "0123456789") == 20 && strcmp(name + 20, ".log") == 0)
        *base_offset = max_i64(*base_offset, text_leading_i64(name, INT64_MAX));
    return 0;
}

/* Returns a descriptor or an error. *size is 0 if it is unknown. */
static int open_sized(struct os *os, const char *dir, int64_t base_offset, const char *suffix, int64_t *size)
{
    char path[LOG_PATH_MAX];
    struct os_stat st;
    snprintf(path, sizeof path, "%s/%020lld.%s", dir, (long long)base_offset, suffix);
    int fd = os_open(os, path, OS_READ);
    *size = fd >= 0 && os_fstat(os, fd, &st) == 0 ? st.size : 0;
    return fd;
}

static int64_t last_indexed_position(struct os *os, const char *dir, int64_t base_offset)
{
    uint8_t entry[8];
    int64_t size;
    int fd = open_sized(os, dir, base_offset, "index", &size);
    if (fd < 0) return 0;
    bool found = size >= 8 && os_pread(os, fd, entry, 8, size - size % 8 - 8) == 8;
    os_close(os, fd);
    return found ? load_be32(entry + 4) : 0;
}

bool log_reaches(struct os *os, const char *dir, int64_t offset)
{
    int64_t base_offset = -1, size;
    if (os_list_dir(os, dir, last_segment_cb, &base_offset) || base_offset < 0) return false;
    if (base_offset >= offset) return true;
    int64_t pos = last_indexed_position(os, dir, base_offset);
    int fd = open_sized(os, dir, base_offset, "log", &size);
    if (fd < 0) return false;
    uint8_t head[BATCH_HEAD_BYTES];
    bool reached = false;
    while (!reached && os_pread(os, fd, head, sizeof head, pos) == (ssize_t)sizeof head) {
        struct batch_head h;
        int rc = batch_head_parse(slice_of(head, sizeof head), &h);
        if (rc && rc != ERR_EOF) break;
        pos += h.bytes;
        reached = pos <= size && h.last_offset >= offset - 1;
    }
    os_close(os, fd);
    return reached;
}
