#include "log/old_format.h"
#include "kp/legacy.h"
#include "kp/batch_head.h"

#include <stdio.h>

#define MESSAGE_BYTES_MIN 14 /* after the length: checksum, magic, attributes, and two lengths */

bool old_format_is_at(struct os *os, int fd, int64_t pos)
{
    uint8_t b[4096];
    if (os_pread(os, fd, b, BATCH_AT_MAGIC + 1, pos) != BATCH_AT_MAGIC + 1 || b[BATCH_AT_MAGIC] > 1)
        return false;
    int64_t length = (int32_t)load_be32(b + BATCH_AT_LENGTH), end = pos + BATCH_PREFIX_BYTES + length;
    uint32_t stored = load_be32(b + BATCH_PREFIX_BYTES), crc = 0;
    if (length < MESSAGE_BYTES_MIN) return false;

    for (pos += BATCH_AT_MAGIC; pos < end;) {
        ssize_t n = os_pread(os, fd, b, (size_t)min_i64(sizeof b, end - pos), pos);
        if (n <= 0) return false;
        crc = legacy_crc(crc, slice_of(b, (size_t)n));
        pos += n;
    }
    return crc == stored;
}

struct search {
    struct os *os;
    const char *dir;
    struct strbuf *out;
    bool found;
};

static int segment_search_cb(void *arg, const char *name, bool is_dir)
{
    struct search *s = arg;
    char path[4400];
    if (is_dir || s->found || strspn(name, "0123456789") != 20 || strcmp(name + 20, ".log") != 0) return 0;
    snprintf(path, sizeof path, "%s/%s", s->dir, name);
    int fd = os_open(s->os, path, OS_READ);
    if (fd < 0) return 0; /* a running broker may have removed it */
    s->found = old_format_is_at(s->os, fd, 0);
    os_close(s->os, fd);
    return 0;
}

static int partition_search_cb(void *arg, const char *name, bool is_dir)
{
    const struct search *parent = arg;
    char path[4200];
    snprintf(path, sizeof path, "%s/%s", parent->dir, name);
    struct search s = {.os = parent->os, .dir = path};
    if (is_dir && os_list_dir(s.os, path, segment_search_cb, &s) == 0 && s.found)
        strbuf_printf(parent->out,
                      "%s has " OLD_FORMAT_TEXT "; let them expire, or mirror the topic instead\n", path);
    return 0;
}

int old_format_report(struct os *os, const char *log_dir, struct strbuf *out)
{
    return os_list_dir(os, log_dir, partition_search_cb,
                       &(struct search){.os = os, .dir = log_dir, .out = out});
}
