#include "mirror/dropped.h"
#include "base/hash.h"
#include "log/copy.h"
#include "part/dir.h"

#include <stdio.h>
#include <stdlib.h>

#define JOBS_MAX 16

struct dropped {
    struct os_job job;
    struct os *os;
    char *dir;
    int64_t next;           /* the first offset that is not saved */
    struct log_range range; /* has a segment while the job runs */
    int *running;
    bool abandoned;
    int rc;
    char why[160];
};

/* The same records get the same name, so that a second attempt replaces what the first has left. */
static char *directory_of(const struct part *p, int64_t from)
{
    const int64_t records[] = {from, log_end_offset(p->log), log_last_epoch(p->log)};
    const char *dir = log_directory(p->log);
    struct uuid id = p->topic_id;
    store_be64(id.b + 8, hash_bytes(load_be64(id.b + 8), records, sizeof records));
    return part_dir_name_with(dir, strlen(dir), id, "stray");
}

static void save_run(struct os_job *j)
{
    struct dropped *d = CONTAINER_OF(j, struct dropped, job);
    d->rc = log_copy_range(d->os, &d->range, d->dir);
    if (d->rc) snprintf(d->why, sizeof d->why, "%s", os_why());
}

static void save_done(struct os_job *j, void *owner)
{
    struct dropped *d = CONTAINER_OF(j, struct dropped, job);
    (void)owner;
    --*d->running;
    log_seg_put(d->range.seg);
    d->range.seg = NULL;
    if (d->rc == 0) d->next = d->range.next_offset;
    if (d->abandoned) dropped_free(d);
}

static int save_next(struct dropped *d, struct part *p)
{
    int rc = log_read(p->log, d->next, INT64_MAX, INT32_MAX, true, &d->range);
    if (rc) snprintf(d->why, sizeof d->why, "%s", err_text(rc));
    if (rc || !d->range.seg) return rc;

    ++*d->running;
    d->job = (struct os_job){.run = save_run, .done = save_done};
    os_submit(d->os, &d->job);
    return ERR_BUSY;
}

int dropped_save(struct dropped **state, struct part *p, int64_t from, int *running)
{
    struct dropped *d = *state;
    char *dir = directory_of(p, from);
    if (d && strcmp(d->dir, dir) == 0) free(dir);
    else {
        dropped_free(d);
        *state = d = xcalloc(1, sizeof *d);
        *d = (struct dropped){.os = p->home->shard->os, .dir = dir, .next = from, .running = running};
    }

    if (d->range.seg) return ERR_BUSY;
    int rc = d->rc;
    d->rc = 0;
    if (rc || d->next >= log_end_offset(p->log)) return rc;
    return *running < JOBS_MAX ? save_next(d, p) : ERR_BUSY;
}

const char *dropped_directory(const struct dropped *d)
{
    return d->dir;
}

const char *dropped_why(const struct dropped *d)
{
    return d->why;
}

void dropped_free(struct dropped *d)
{
    if (!d) return;
    d->abandoned = true;
    if (d->range.seg) return;
    free(d->dir);
    free(d);
}
