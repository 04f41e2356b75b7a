#include "controller/reserve.h"
#include "os/allocate.h"

#include <stdio.h>

#define RECORDS_BYTES (256 << 10) /* thousands of changes */
#define PARTITION_BYTES 1024      /* its replicas leave one by one as their disks fill */
#define RECORDS_BYTES_MAX (64 << 20)
#define STEP_BYTES_MIN 4096
#define ELECTION_BYTES 1024
#define SPARE_NAME "quorum-state.spare"

void reserve_size(struct reserve *r, const struct image *im, const struct log *l)
{
    int64_t partitions = 0, grown = r->log_bytes ? log_bytes(l) - r->log_bytes : 0;
    MAP_FOREACH(it, const struct image_topic, t, &im->by_id) partitions += t->parts_n;
    r->log_bytes = log_bytes(l);
    /* The image lacks the newest records, which may create partitions of some 100 bytes each. */
    int64_t bytes = partitions * PARTITION_BYTES + max_i64(grown, 0) * (PARTITION_BYTES / 128);
    r->bytes = min_i64(RECORDS_BYTES + bytes, RECORDS_BYTES_MAX);
}

void reserve_records(struct os *os, int fd, int64_t bytes)
{
    struct os_stat st;
    if (os_fstat(os, fd, &st)) return;
    if (bytes < 2 * RECORDS_BYTES) bytes = RECORDS_BYTES;
    if (os_allocate(os, fd, st.size, bytes)) return;

    /* Some file systems give all or nothing. A truncation frees what was left, and only that is to be had. */
    for (int64_t have = 0, step = bytes / 2; step >= STEP_BYTES_MIN; step /= 2)
        if (os_allocate(os, fd, st.size + have, step)) have += step;
}

static int spare_open(struct os *os, const char *path)
{
    int fd = os_open(os, path, OS_WRITE | OS_CREATE);
    if (fd >= 0) os_allocate(os, fd, 0, ELECTION_BYTES);
    return fd;
}

void reserve_election(struct os *os, const char *dir)
{
    char spare[4200];
    snprintf(spare, sizeof spare, "%s/" SPARE_NAME, dir);
    int fd = spare_open(os, spare);
    if (fd >= 0) os_close(os, fd);
}

static int spare_write(struct os *os, const char *path, struct slice text)
{
    int fd = spare_open(os, path);
    if (fd < 0) return fd;
    int rc = os_pwrite(os, fd, text.p, text.n, 0);
    if (rc == 0) rc = os_ftruncate(os, fd, (int64_t)text.n);
    if (rc == 0) rc = os_fdatasync(os, fd);
    os_close(os, fd);
    return rc;
}

int reserve_write_election(struct os *os, const char *dir, struct slice text)
{
    char path[4200], spare[4200];
    snprintf(path, sizeof path, "%s/quorum-state", dir);
    snprintf(spare, sizeof spare, "%s/" SPARE_NAME, dir);
    int rc = os_write_file_atomic(os, path, text.p, text.n);
    if (rc != ERR_NOSPACE) return rc;
    rc = os_fsync_dir(os, dir); /* after an unsynced exchange, the disk has the spare as quorum-state */
    if (rc == 0) rc = spare_write(os, spare, text);
    if (rc == 0) rc = os_exchange(os, spare, path);
    return rc ? rc : os_fsync_dir(os, dir);
}

int reserve_close_log(struct os *os, struct log *l, bool sync)
{
    int rc = log_flush(l);
    if (rc) return rc;
    rc = log_close(l, sync);
    if (rc != ERR_NOSPACE) return rc; /* a segment's failed sync is ERR_IO */
    rc = 0;
    for (int i = 0; sync && rc == 0 && i < log_segments_n(l); i++) {
        rc = log_seg_open(log_segment(l, i));
        if (rc == 0) rc = os_fdatasync(os, log_segment(l, i)->fd);
    }
    return rc;
}
