/* Look-ups that do not wait for a disk: what is not in the page cache is read on the pool first. */
#include "log/log_int.h"
#include "log/verify.h"

#include <stdlib.h>

#define WARM_BYTES (64 << 10)

ssize_t log_pread(struct log_seg *s, const char *suffix, int fd, void *p, size_t n, int64_t pos)
{
    struct log *l = s->log;
    if (fd == s->fd && log_read_recent(s, p, pos, (int64_t)n)) return (ssize_t)n;
    if (!l->nowait) return os_pread(l->os, fd, p, n, pos);
    size_t got = 0;
    /* A short answer is the end of the file or of what is cached; the next look tells which. */
    while (got < n) {
        ssize_t r = os_pread_cached(l->os, fd, (char *)p + got, n - got, pos + (int64_t)got);
        if (r == 0) break;
        if (r == ERR_BUSY) {
            l->cold = (struct log_cold){.base_offset = s->base_offset,
                                        .suffix = suffix,
                                        .seg = s->cached ? s : NULL,
                                        .pos = pos + (int64_t)got,
                                        .n = (int64_t)(n - got)};
        }
        if (fd == s->fd && r < (ssize_t)(n - got) && pos + (int64_t)got + max_i64(r, 0) < s->size)
            log_note_loaded(s); /* the kernel has begun to read ahead */
        if (r < 0) return r;
        got += (size_t)r;
    }
    return (ssize_t)got;
}

void log_set_nowait(struct log *l, bool nowait)
{
    l->nowait = nowait;
}

void log_warm_instead(struct log *l, int64_t pos, int64_t bytes)
{
    l->cold.pos = pos;
    l->cold.n = bytes;
}

static void warm_run(struct os_job *j)
{
    struct log_warm *w = CONTAINER_OF(j, struct log_warm, job);
    int fd = w->seg ? w->seg->fd : os_open(w->os, w->path, OS_READ);
    if (fd < 0) return; /* removed meanwhile, or out of files: the next try says so */
    if (os_cache_range(w->os, fd, w->pos, max_i64(w->n, WARM_BYTES)))
        w->tries = INT16_MAX; /* the look-up meets the error itself */
    if (!w->seg) os_close(w->os, fd);
}

/* The look-up meets any error itself, once it has used up its tries. */
static void verify_run(struct os_job *j)
{
    struct log_warm *w = CONTAINER_OF(j, struct log_warm, job);
    struct log_check check;
    (void)!log_check_range(&(struct log_range){.seg = w->seg, .pos = w->pos, .bytes = w->n}, &check);
    w->n = check.sound_bytes;
    if (!w->n) w->tries = INT16_MAX;
}

static void warm_done(struct os_job *j, void *owner)
{
    struct log_warm *w = CONTAINER_OF(j, struct log_warm, job);
    free(w->path);
    w->path = NULL;
    if (w->verifies && w->n) log_note_verified(w->seg, w->pos, w->n);
    if (w->seg) log_seg_put(w->seg);
    w->again(w, owner);
}

void log_warm(struct log *l, struct log_warm *w)
{
    char path[LOG_PATH_MAX];
    w->os = l->os;
    w->seg = l->cold.seg;
    w->verifies = l->cold.verifies;
    if (!w->seg) log_path(l, l->cold.base_offset, l->cold.suffix, path, sizeof path);
    w->path = w->seg ? NULL : xstrdup(path);
    if (w->seg) log_seg_get(w->seg);
    w->pos = l->cold.pos;
    w->n = l->cold.n;
    w->tries++;
    w->job.run = w->verifies ? verify_run : warm_run;
    w->job.done = warm_done;
    os_submit(l->os, &w->job);
}
