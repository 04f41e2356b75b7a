#include "part/writer.h"
#include "log/journal.h"
#include "part/gather.h"

#include <stdio.h>
#include <stdlib.h>

#define SEATS_MAX 8 /* one thread copies their frames, and each sync waits for the slowest answer */
#define PACE_NS 2000000
#define FILL_BYTES ((size_t)256 << 10)

struct writer {
    struct list link;
    struct parts *home;
    int dir;
    const char *root;
    enum { NONE, MAKING, MADE } state;
    char *path;
    int fd;
    uint64_t run;
    int64_t bytes;
    struct place {
        struct writer_seat *seat;
        bool opens, wishes, has_frame;
        bool is_open; /* from its first wish: until then, its message may still be on the way */
    } places[SEATS_MAX];
    int awaited_n; /* answers */
    bool urgent;   /* one of the wishes is */
    bool busy;     /* the job runs */
    int64_t paced_until_ns;
    struct gather gather;
    struct timer pace;
    struct os_job job;
    int rc;
    char why[WRITER_WHY_BYTES];
};

struct wish {
    struct os_msg msg;
    struct writer *writer;
    int place;
    bool urgent, everybody;
    int64_t new_waiters_n;
};

/* A start reads no more of a file. */
static int seats_max(int64_t region_bytes)
{
    return (int)max_i64(min_i64((int64_t)JOURNAL_BYTES_MAX / max_i64(region_bytes, 1), SEATS_MAX), 1);
}

static int writer_shard(int shard, int64_t region_bytes)
{
    return shard - shard % seats_max(region_bytes);
}

static int place_of(const struct writer_seat *s)
{
    return s->home->shard->id % seats_max(s->home->journal_bytes);
}

static void send_to_writer(struct writer_seat *s, struct os_msg *m)
{
    shard_send(s->home->shard, writer_shard(s->home->shard->id, s->home->journal_bytes), m);
}

static void send_to_seat(struct writer *w, int place, void (*run)(struct os_msg *m, void *owner))
{
    struct writer_seat *s = w->places[place].seat;
    s->rc = w->rc;
    if (w->rc) memcpy(s->why, w->why, sizeof s->why);
    s->msg.run = run;
    shard_send(w->home->shard, w->home->shard->id + place, &s->msg);
}

/* ---- the file ---- */
static void make_run(struct os_job *j)
{
    struct writer *w = CONTAINER_OF(j, struct writer, job);
    struct os *os = w->home->shard->os;
    int64_t total, usable;
    /* The logs need the last of the space more than the journal does. */
    if (os_disk_usage(os, w->root, &total, &usable) == 0 && usable < 2 * w->bytes) {
        w->rc = ERR_NOSPACE;
        return;
    }
    uint8_t *zeros = xcalloc(1, FILL_BYTES);
    char guard[4200];
    snprintf(guard, sizeof guard, "%s/" JOURNAL_GUARD, w->root);
    w->rc = os_mkdir(os, guard);
    w->fd =
        w->rc && w->rc != ERR_EXISTS ? w->rc : os_open(os, w->path, OS_READ | OS_WRITE | OS_CREATE | OS_EXCL);
    w->rc = w->fd < 0 ? w->fd : 0;
    /* Blocks that are there already: a sync then has only data to write. */
    for (int64_t at = 0; w->rc == 0 && at < w->bytes; at += (int64_t)FILL_BYTES)
        w->rc = os_pwrite(os, w->fd, zeros, (size_t)min_i64((int64_t)FILL_BYTES, w->bytes - at), at);
    if (w->rc == 0) w->rc = os_fdatasync(os, w->fd);
    if (w->rc == 0) w->rc = os_fsync_dir(os, w->root);
    if (w->rc) {
        snprintf(w->why, sizeof w->why, "%s", os_why());
        if (w->fd >= 0) {
            os_close(os, w->fd);
            (void)!os_unlink(os, w->path); /* if it stays, the next start removes it */
        }
        w->fd = -1;
    }
    free(zeros);
}

static void opened(struct os_msg *m, void *owner)
{
    struct writer_seat *s = CONTAINER_OF(m, struct writer_seat, msg);
    (void)owner;
    s->opened(s);
}

static void tell_opened(struct writer *w)
{
    for (int i = 0; i < SEATS_MAX; i++) {
        struct place *p = &w->places[i];
        if (!p->opens) continue;
        p->opens = false;
        p->seat->writer = w;
        p->seat->run = w->run;
        p->seat->path = w->path;
        send_to_seat(w, i, opened);
    }
}

static void make_done(struct os_job *j, void *owner)
{
    struct writer *w = CONTAINER_OF(j, struct writer, job);
    (void)owner;
    w->state = MADE;
    if (err_passes(w->rc)) { /* another time */
        w->state = NONE;
        free(w->path);
        w->path = NULL;
    }
    tell_opened(w);
}

static void make(struct writer *w)
{
    struct strbuf b;
    os_entropy(w->home->shard->os, &w->run, sizeof w->run);
    strbuf_init(&b);
    strbuf_printf(&b, "%s/" JOURNAL_PREFIX "%016llx", w->root, (unsigned long long)w->run);
    w->path = b.s;
    w->state = MAKING;
    w->job.run = make_run;
    w->job.done = make_done;
    os_submit(w->home->shard->os, &w->job);
}

static void pace_over(struct timer *t, struct shard *s);

static struct writer *writer_of(struct parts *ps, const struct writer_seat *s)
{
    LIST_FOREACH(l, &ps->writers)
    if (LIST_ENTRY(l, struct writer, link)->dir == s->dir) return LIST_ENTRY(l, struct writer, link);

    struct writer *w = xmalloc(sizeof *w);
    int seats_n = (int)min_i64(seats_max(ps->journal_bytes), ps->shard->n - ps->shard->id);
    *w = (struct writer){.home = ps,
                         .dir = s->dir,
                         .root = s->root,
                         .fd = -1,
                         .bytes = seats_n * s->bytes,
                         .pace.fire = pace_over};
    list_push_back(&ps->writers, &w->link);
    return w;
}

static void open_there(struct os_msg *m, void *owner)
{
    struct writer_seat *s = CONTAINER_OF(m, struct writer_seat, msg);
    struct writer *w = writer_of(s->home->parts_of(owner), s);
    w->places[place_of(s)].seat = s;
    w->places[place_of(s)].opens = true;
    if (w->state == NONE) make(w);
    else if (w->state == MADE && !w->busy) tell_opened(w);
}

void writer_open(struct writer_seat *s)
{
    s->msg.run = open_there;
    send_to_writer(s, &s->msg);
}

void writers_free(struct parts *ps)
{
    LIST_FOREACH(l, &ps->writers)
    {
        struct writer *w = LIST_ENTRY(l, struct writer, link);
        timer_cancel(ps->shard, &w->pace);
        if (w->fd >= 0) os_close(ps->shard->os, w->fd);
        free(w->path);
        free(w);
    }
}

/* ---- syncs ---- */
static void called(struct os_msg *m, void *owner)
{
    struct writer_seat *s = CONTAINER_OF(m, struct writer_seat, msg);
    (void)owner;
    s->reports = s->gather_planned;
    s->called(s);
}

static int64_t writer_now_ns(const struct writer *w)
{
    return os_mono_ns(w->home->shard->os);
}

static bool is_paced(const struct writer *w)
{
    return !w->urgent && writer_now_ns(w) < w->paced_until_ns;
}

/* Calls those whose frames have been written, and those who wish if the call takes all records. */
static void call_seats(struct writer *w, enum writer_takes takes, bool written)
{
    unsigned whom = 0;
    if (takes != WRITER_TAKES_NONE) w->urgent = false;
    timer_cancel(w->home->shard, &w->pace);
    for (int i = 0; i < SEATS_MAX; i++) {
        struct place *p = &w->places[i];
        if (p->has_frame ? !written : !p->wishes || takes != WRITER_TAKES_ALL) continue;
        p->has_frame = p->wishes = false;
        p->seat->takes = takes;
        p->seat->gather_planned = gather_is_planned(&w->gather);
        whom |= 1u << i;
        w->awaited_n++;
    }
    for (int i = 0; i < SEATS_MAX; i++)
        if (whom >> i & 1) send_to_seat(w, i, called);
}

static void write_run(struct os_job *j)
{
    struct writer *w = CONTAINER_OF(j, struct writer, job);
    struct os *os = w->home->shard->os;
    if (w->rc) return;
    for (int i = 0; i < SEATS_MAX && w->rc == 0; i++) {
        if (!w->places[i].has_frame) continue;
        struct writer_seat *s = w->places[i].seat;
        struct slice frame;
        w->rc = s->seal(s, os, &frame);
        if (w->rc == 0) w->rc = os_pwrite(os, w->fd, frame.p, frame.n, i * s->bytes + s->pos);
    }
    if (w->rc == 0) w->rc = os_fdatasync(os, w->fd);
    if (w->rc) snprintf(w->why, sizeof w->why, "%s", os_why());
}

static void write_done(struct os_job *j, void *owner)
{
    struct writer *w = CONTAINER_OF(j, struct writer, job);
    (void)owner;
    w->busy = false;
    tell_opened(w);
    gather_sync_ended(&w->gather, writer_now_ns(w));
    if (w->gather.until_ns) call_seats(w, WRITER_TAKES_NONE, true);
    else call_seats(w, is_paced(w) ? WRITER_TAKES_URGENT : WRITER_TAKES_ALL, true);
}

static void go_on(struct writer *w)
{
    struct shard *s = w->home->shard;
    bool has_frame = false, wished = false;
    int64_t waiters_n = 0;
    if (w->busy || w->awaited_n) return;
    for (int i = 0; i < SEATS_MAX; i++) {
        if (w->places[i].has_frame) waiters_n += w->places[i].seat->framed_waiters_n;
        has_frame |= w->places[i].has_frame;
        wished |= w->places[i].wishes && !w->places[i].has_frame;
    }
    if (wished && gather_holds(&w->gather, writer_now_ns(w))) timer_set(s, &w->pace, w->gather.until_ns);
    else if (wished && (has_frame || !is_paced(w))) call_seats(w, WRITER_TAKES_ALL, false);
    else if (wished) timer_set(s, &w->pace, w->paced_until_ns);
    else if (has_frame) {
        w->busy = true;
        w->paced_until_ns = writer_now_ns(w) + PACE_NS;
        gather_sync_began(&w->gather, writer_now_ns(w), waiters_n);
        w->job = (struct os_job){.run = write_run, .done = write_done, .durability = true, .visits = true};
        os_submit(s->os, &w->job);
    }
}

static void pace_over(struct timer *t, struct shard *s)
{
    (void)s;
    go_on(CONTAINER_OF(t, struct writer, pace));
}

static void wish_there(struct os_msg *m, void *owner)
{
    struct wish x = *CONTAINER_OF(m, struct wish, msg);
    (void)owner;
    free(CONTAINER_OF(m, struct wish, msg));
    x.writer->places[x.place].wishes = x.writer->places[x.place].is_open = true;
    for (int i = 0; x.everybody && !x.writer->busy && i < SEATS_MAX; i++)
        x.writer->places[i].wishes |= x.writer->places[i].is_open;
    x.writer->urgent |= x.urgent;
    gather_count(&x.writer->gather, writer_now_ns(x.writer), x.new_waiters_n);
    go_on(x.writer);
}

/* A wish can cross a call, so it cannot use the seat's message. */
void writer_wish(struct writer_seat *s, bool urgent, bool everybody)
{
    struct wish *x = xmalloc(sizeof *x);
    *x = (struct wish){.msg.run = wish_there,
                       .writer = s->writer,
                       .place = place_of(s),
                       .urgent = urgent,
                       .everybody = everybody,
                       .new_waiters_n = s->waiters_n - s->told_waiters_n};
    s->told_waiters_n = s->waiters_n;
    send_to_writer(s, &x->msg);
}

bool writer_lacks_count(const struct writer_seat *s)
{
    return s->reports && s->told_waiters_n < s->waiters_n;
}

static void answer_there(struct os_msg *m, void *owner)
{
    struct writer_seat *s = CONTAINER_OF(m, struct writer_seat, msg);
    struct writer *w = s->writer;
    struct place *p = &w->places[place_of(s)];
    (void)owner;
    p->has_frame = s->pos >= 0;
    p->wishes = s->has_more; /* the answer covers a wish that crossed the call */
    w->awaited_n--;
    gather_count(&w->gather, writer_now_ns(w), s->new_waiters_n);
    go_on(w);
}

void writer_answer(struct writer_seat *s, int64_t pos, bool has_more)
{
    s->pos = pos;
    s->has_more = has_more;
    s->framed_waiters_n = s->waiters_n;
    s->new_waiters_n = s->waiters_n - s->told_waiters_n;
    if (!has_more) s->waiters_n = 0;
    s->told_waiters_n = s->waiters_n;
    s->msg.run = answer_there;
    send_to_writer(s, &s->msg);
}
