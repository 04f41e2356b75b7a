/* Commits: the batches of many partitions made durable by one sync of a journal (log/journal.h), which is
 * what acks=all waits for. The partitions' own files are synced behind it, in their time. This file manages
 * one shard's region of the journal, and writer.c writes the frames of several shards.
 *
 * After a crash, part_restore copies missing records from the journals to the logs. server/last_run.c
 * removes the old journals once those logs are synced.
 *
 * Invariants
 * 1. At most one round runs for a log directory of a shard; who comes meanwhile waits for the next one.
 * 2. What a partition has between log_synced_offset and durable_offset is in the journal, whole and in
 *    order: a round takes what lies above durable_offset, and the first one begins where a sync of the files
 *    ended.
 * 3. The region has two halves. One is written to anew only when no partition is held in it: each was synced
 *    beyond what the half has of it. Those syncs are started in step with the filling of the other half.
 *    If that is full first, rounds wait: a sync for each write would only take the disk from them.
 * 4. After any failure nothing is written to the region any more: it is kept as it is for the next start.
 * 5. The journals of earlier runs stay until each partition that they name was synced by itself beyond what
 *    they have of it. One sync of the whole directory would be faster, but who is told of its failure? The
 *    partition's next sync succeeds, and the records are not there.
 * 6. Rounds go on across a roll, before the new segment's name is durable. Recovery ends the log at the first
 *    thing that is missing, and by 2 the journal continues from there. That needs a first segment whose name
 *    is durable (part_is_anchored), and which stays until another's is (log_may_drop_below).
 * 7. After a truncation, a move or a removal, every entry of the partition comes with a mark that voids the
 *    earlier ones. So replay never puts later records on top of truncated ones.
 *
 *   NONE --enough have asked--> MAKING --made--> ON --any failure--> OFF
 *     ^---no room, or no file left---+
 *
 * A partition is synced by itself (sync.c) if there is no journal, if a round cannot take its records, or if
 * they are large and a single sync of its own will do. */
#include "part/part_int.h"
#include "base/hash.h"
#include "base/logline.h"
#include "kp/batch.h"
#include "log/journal.h"
#include "log/txn_index.h"
#include "part/writer.h"

#include <stdio.h>
#include <stdlib.h>

#define ASKED_MIN 16 /* a broker that is hardly used needs no journal */
#define ROUND_PARTS_MAX 256
#define ROUND_BYTES_MAX ((size_t)2 << 20)
#define FRAME_KEPT_BYTES ((size_t)512 << 10)
#define LARGE_BYTES ((int64_t)64 << 10) /* more are written twice for too little */
#define BURST_ROUNDS 2
#define TAIL_SEGS_MAX 8
#define FREED_AT_PERCENT 66 /* when a half is so full, all syncs that free the other have been started */
#define ROUNDS_IN_HALF 4

struct round {
    struct commit *c;
    struct kp_writer frame;
    int n;
    struct round_part { /* one for each segment of a partition's tail */
        struct part *p;
        struct log_seg *seg;
        int64_t from, to;
        int64_t target;   /* the offset that becomes durable; -1 unless this is the partition's last */
        size_t unread_at; /* where in the frame the pool has to put its bytes; 0: they are there */
    } v[ROUND_PARTS_MAX];
};

struct commit {
    struct parts *home;
    struct writer_seat seat;
    enum { NONE, MAKING, ON, OFF } state;
    int asked_n;
    int64_t half_bytes, at, end; /* at, end: in the half that is written to */
    int half;
    struct list asked, held[2]; /* struct part */
    struct list freeing;        /* those of held[!half] move here when their sync is started */
    int64_t left_n, started_n;  /* how many that half held when it was left, and how many have moved */
    bool full;                  /* the next round needs that half */
    struct round *round;        /* kept from one to the next */
    bool busy;                  /* a round runs */
    bool called;                /* the writer awaits an answer */
    bool urgent;                /* somebody in `asked` must not be paced */
    bool wide;                  /* somebody in `asked` also waits for other partitions */
    enum { UNTOLD, WISHED, URGED } told; /* what the writer knows of `asked` */
};

static size_t round_bytes_max(const struct commit *c)
{
    return min_size(ROUND_BYTES_MAX, (size_t)c->half_bytes / ROUNDS_IN_HALF);
}

static bool is_large(const struct commit *c, int64_t bytes)
{
    return bytes > min_i64(LARGE_BYTES, (int64_t)round_bytes_max(c) / 2);
}

/* Each holds a segment open meanwhile. */
static int round_parts_max(const struct commit *c)
{
    return (int)min_i64(ROUND_PARTS_MAX, max_i64(1, c->home->files.open_max / 16));
}

/* ---- the file ---- */
static void off(struct commit *c, const char *why)
{
    c->state = OFF;
    logline(LOG_WARN, c->seat.path, "journal disabled (%s); each partition is now synced separately", why);
}

/* The first half ends early, at random. Shards with equal loads would otherwise all sync their partitions at
 * the same moments, and fill the disk's queue in spite of each one's pauses. */
static int64_t first_end(const struct commit *c)
{
    uint64_t choices = (uint64_t)(c->half_bytes / 2 / JOURNAL_BLOCK_BYTES) + 1;
    uint64_t unused = hash_u64(c->seat.run + (uint64_t)c->home->shard->id) % choices;
    return c->half_bytes - (int64_t)unused * JOURNAL_BLOCK_BYTES;
}

static void opened(struct writer_seat *s)
{
    struct commit *c = CONTAINER_OF(s, struct commit, seat);
    c->state = ON;
    if (err_passes(s->rc)) { /* another time */
        c->state = NONE;
        c->asked_n = 0;
    } else if (s->rc) off(c, s->why);
    else c->end = first_end(c);
}

static void called(struct writer_seat *s);
static int round_seal(struct writer_seat *s, struct os *os, struct slice *frame);

static struct commit *commit_of(const struct part *p)
{
    struct part_root *r = &p->home->roots[p->dir];
    if (r->commit || p->home->journal_bytes == 0) return r->commit;
    struct commit *c = r->commit = xcalloc(1, sizeof *c);
    c->home = p->home;
    c->half_bytes = p->home->journal_bytes / 2 / JOURNAL_BLOCK_BYTES * JOURNAL_BLOCK_BYTES;
    c->seat = (struct writer_seat){.home = p->home,
                                   .dir = p->dir,
                                   .root = p->root,
                                   .bytes = 2 * c->half_bytes,
                                   .opened = opened,
                                   .called = called,
                                   .seal = round_seal};
    list_init(&c->asked);
    list_init(&c->freeing);
    list_init(&c->held[0]);
    list_init(&c->held[1]);
    return c;
}

void commit_free(struct commit *c)
{
    if (!c) return;
    if (c->round) kp_writer_fini(&c->round->frame);
    free(c->round);
    free(c);
}

/* ---- the halves ---- */
static bool other_half_is_free(const struct commit *c)
{
    return list_empty(&c->held[!c->half]) && list_empty(&c->freeing);
}

static void free_other_half(struct commit *c)
{
    int other = !c->half;
    int64_t due_n = c->full ? c->left_n : 1 + c->left_n * c->at * 100 / (c->half_bytes * FREED_AT_PERCENT);
    for (struct list *l; c->started_n < due_n && (l = list_pop_front(&c->held[other])) != NULL;) {
        struct part *p = CONTAINER_OF(l, struct part, in_half[other]);
        list_push_back(&c->freeing, l);
        c->started_n++;
        p->sync_due = max_i64(p->sync_due, p->half_end[other]);
        part_start_sync(p);
    }
}

/* Returns false if the other half is still needed. */
static bool change_halves(struct commit *c)
{
    c->full = !other_half_is_free(c);
    if (c->full) return false;
    c->left_n = c->started_n = 0;
    LIST_FOREACH(l, &c->held[c->half]) c->left_n++;
    c->half = !c->half;
    c->at = 0;
    c->end = c->half_bytes;
    return true;
}

/* A log whose truncation was interrupted cannot be synced until it is reopened. Nobody waits for that. */
static bool is_blocked(const struct commit *c)
{
    if (!c->full || list_empty(&c->freeing)) return false;
    return log_faulted(CONTAINER_OF(c->freeing.next, struct part, in_half[!c->half])->log);
}

void part_release_halves(struct part *p)
{
    for (int h = 0; h < 2; h++)
        if (log_synced_offset(p->log) >= p->half_end[h]) list_remove(&p->in_half[h]);
}

bool part_journal_is_full(const struct part *p)
{
    const struct commit *c = p->dir < p->home->roots_n ? p->home->roots[p->dir].commit : NULL;
    return c && c->full;
}

bool part_journal_wants_sync(const struct part *p)
{
    int64_t synced = log_synced_offset(p->log);
    if (synced < max_i64(p->sync_due, p->owed)) return true;
    return synced < p->durable_offset && log_active_segment(p->log)->base_offset >= synced; /* it rolled */
}

/* ---- rounds ---- */
/* The end of a log that is not durable yet. */
struct tail {
    int first, segs_n; /* see log_segment */
    int64_t pos;       /* in the first */
    int64_t bytes;
};

/* Returns false if it is empty, if its place is not known, or if replay could not restore it. */
static bool tail_find(const struct part *p, struct tail *t)
{
    const struct log *l = p->log;
    if (log_faulted(l) || p->durable_seg < 0 || p->durable_offset < p->gap_end || !part_is_anchored(p))
        return false;

    const struct log_seg *s;
    *t = (struct tail){.first = log_segments_n(l)};
    do {
        if (t->first == 0 || t->segs_n++ == TAIL_SEGS_MAX) return false;
        s = log_segment(l, --t->first);
        t->bytes += s->size;
    } while (s->base_offset > p->durable_offset);

    if (s->base_offset < p->durable_offset) {
        if (s->base_offset != p->durable_seg) return false;
        t->pos = p->durable_pos;
    }
    t->bytes -= t->pos;
    return log_seg_is_original(s) && t->bytes > 0;
}

/* Small writes pile up during a stall. A sync of their segment would prolong it, because it also has to write
 * everything that earlier rounds took. */
static bool tail_is_burst(const struct part *p, const struct tail *t)
{
    return p->large_rounds < BURST_ROUNDS &&
           part_unsynced_bytes(p, log_active_segment(p->log)) > 2 * t->bytes;
}

static bool journal_takes(const struct commit *c, const struct part *p, struct tail *t)
{
    if (c->state != ON || is_blocked(c) || !tail_find(p, t) || (size_t)t->bytes > round_bytes_max(c))
        return false;
    return !is_large(c, t->bytes) || !part_sync_is_single(p) || tail_is_burst(p, t);
}

void part_make_durable(struct part *p)
{
    struct commit *c = log_faulted(p->log) ? NULL : commit_of(p);
    /* Before the journal is asked, which would take the first few appends and keep the senders apart. */
    if (p->committing || part_sync_gathers(p)) return;
    if (c && (list_empty(&p->wait_sync) || part_durable(p) < p->urgent_below)) c->urgent = true;
    if (c) c->wide |= p->in_wide_request;
    p->in_wide_request = false;
    if (list_linked(&p->in_commit)) return;
    if (c && journal_takes(c, p, &(struct tail){0})) {
        list_push_back(&c->asked, &p->in_commit);
        return;
    }
    if (c && c->state == NONE && ++c->asked_n >= ASKED_MIN) {
        c->state = MAKING;
        writer_open(&c->seat);
    }
    part_start_sync(p);
}

bool part_count_waiters(struct part *p, int n)
{
    bool journaled = p->committing || list_linked(&p->in_commit);
    if (journaled) commit_of(p)->seat.waiters_n += n;
    return journaled;
}

void part_note_durable(struct part *p, int64_t offset, int64_t seg, int64_t pos)
{
    if (offset < p->durable_offset) return;
    p->durable_offset = offset;
    p->durable_seg = seg;
    p->durable_pos = pos;
}

void part_leave_journal(struct part *p)
{
    list_remove(&p->in_commit);
    for (int h = 0; h < 2; h++) list_remove(&p->in_half[h]);
    p->durable_seg = p->synced_seg = -1;
    p->sync_due = 0;
    p->journal_cut = p->home->journal_sequence;
}

void part_stop_journal(struct part *p)
{
    struct commit *c = p->home->roots_n > p->dir ? p->home->roots[p->dir].commit : NULL;
    if (c && c->state == ON) off(c, "a partition failed");
}

/* Runs on the shard, which has most of the bytes in memory. */
static void round_compose(struct round *r)
{
    journal_begin(&r->frame, r->c->seat.run, ++r->c->home->journal_sequence);
    for (struct round_part *x = r->v; x < r->v + r->n; x++) {
        if (x->p->journal_cut && x->target >= 0)
            journal_add_cut(&r->frame, x->p->topic_id, x->p->index, x->p->journal_cut);
        uint8_t *room = journal_add(&r->frame, x->p->topic_id, x->p->index, (size_t)(x->to - x->from));
        if (!log_read_recent(x->seg, room, x->from, x->to - x->from))
            x->unread_at = (size_t)(room - r->frame.p);
    }
}

static int round_seal(struct writer_seat *s, struct os *os, struct slice *frame)
{
    struct round *r = CONTAINER_OF(s, struct commit, seat)->round;
    for (const struct round_part *x = r->v; x < r->v + r->n; x++) {
        size_t n = (size_t)(x->to - x->from);
        if (!x->unread_at) continue;
        ssize_t got = os_pread(os, x->seg->fd, r->frame.p + x->unread_at, n, x->from);
        if (got != (ssize_t)n) return got < 0 ? (int)got : ERR_IO;
    }
    journal_end(&r->frame);
    *frame = kp_writer_slice(&r->frame);
    return 0;
}

/* Releases the round's partitions. Without `written`, the journal is off, and they sync their own files. */
static void round_end(struct round *r, bool written)
{
    struct commit *c = r->c;
    for (const struct round_part *x = r->v; x < r->v + r->n; x++) {
        struct part *p = x->p;
        int64_t seg = x->seg->base_offset;
        ASSERT(p->magic == PART_MAGIC && p->committing);
        log_seg_put(x->seg);
        if (x->target < 0) continue;

        p->committing = false;
        if (!p->doomed && written) {
            part_note_durable(p, x->target, seg, x->to);
            p->half_end[c->half] = x->target;
            /* It keeps its place, so that the oldest writes are synced first. */
            if (log_synced_offset(p->log) < x->target && !list_linked(&p->in_half[c->half]))
                list_push_back(&c->held[c->half], &p->in_half[c->half]);
            part_release_synced(p);
        }
        if (!p->doomed && !list_empty(&p->wait_sync)) part_make_durable(p);
        if (!p->doomed && (!written || part_journal_wants_sync(p))) part_start_sync(p);
        part_unpin(p);
    }
    r->n = 0;
}

static void called(struct writer_seat *s)
{
    struct commit *c = CONTAINER_OF(s, struct commit, seat);
    struct round *r = c->round;
    c->called = true;
    if (s->rc && c->state == ON) off(c, s->why);
    if (!c->busy) return;

    c->busy = false;
    round_end(r, s->rc == 0);
    if (r->frame.cap > FRAME_KEPT_BYTES && list_empty(&c->asked)) {
        kp_writer_fini(&r->frame);
        kp_writer_init(&r->frame, 0);
    }
}

/* Returns false, and adds nothing, if a segment cannot be opened. */
static bool round_add(struct round *r, struct part *p, const struct tail *t)
{
    int before = r->n;
    for (int i = 0; i < t->segs_n; i++) {
        struct log_seg *s = log_segment(p->log, t->first + i);
        int64_t from = i ? 0 : t->pos;
        if (from == s->size) continue;
        if (log_seg_open(s)) {
            while (r->n > before) log_seg_put(r->v[--r->n].seg);
            return false;
        }
        log_seg_get(s);
        r->v[r->n++] = (struct round_part){p, s, from, s->size, -1, 0};
    }

    int64_t target = r->v[r->n - 1].target = log_flushed_offset(p->log);
    log_note_journaled(p->log, target);
    part_pin(p);
    p->committing = true;
    p->large_rounds = is_large(r->c, t->bytes) ? (int)min_i64(p->large_rounds + 1, BURST_ROUNDS) : 0;
    /* After this sync, its large writes can bypass the journal again. */
    if (p->large_rounds && !part_sync_is_single(p)) p->sync_due = target;
    return true;
}

/* Takes waiting partitions in their order, and returns the bytes of their records. */
static size_t round_gather(struct round *r)
{
    struct commit *c = r->c;
    size_t bytes = 0;
    while (!list_empty(&c->asked)) {
        struct part *p = LIST_ENTRY(c->asked.next, struct part, in_commit);
        struct tail t = {0};
        bool taken = log_pending_bytes(p->log) == 0 && journal_takes(c, p, &t);
        size_t with = bytes + (size_t)t.bytes + (p->journal_cut ? JOURNAL_CUT_BYTES : 0);
        if (taken) {
            int n = r->n + t.segs_n;
            bool room = !c->full && (int64_t)journal_frame_bytes((size_t)n, with) <= c->end - c->at;
            if (r->n && (!room || with > round_bytes_max(c) || n > round_parts_max(c))) break;
            if (!room && !change_halves(c)) break;
        }
        list_remove(&p->in_commit);
        if (taken && round_add(r, p, &t)) bytes = with;
        else if (part_durable(p) < log_flushed_offset(p->log)) part_start_sync(p);
    }
    return bytes;
}

/* Returns the place of its frame in the region, or -1 if it has nothing to write. */
static int64_t start_round(struct commit *c)
{
    struct round *r = c->round;
    if (!r) {
        r = c->round = xcalloc(1, sizeof *r);
        kp_writer_init(&r->frame, 0);
        r->c = c;
    }
    size_t bytes = round_gather(r);
    if (c->state != ON) round_end(r, false); /* a partition failed meanwhile (4) */
    if (!r->n) return -1;

    int64_t pos = c->half * c->half_bytes + c->at;
    c->at += (int64_t)journal_frame_bytes((size_t)r->n, bytes);
    ASSERT(c->at <= c->end);
    round_compose(r);
    c->busy = true;
    return pos;
}

static bool has_work(const struct commit *c)
{
    return c->state == ON && !list_empty(&c->asked) && (!c->full || other_half_is_free(c));
}

static void answer(struct commit *c)
{
    enum writer_takes takes = c->seat.takes;
    bool starts = has_work(c) && (takes == WRITER_TAKES_ALL || (takes == WRITER_TAKES_URGENT && c->urgent));
    int64_t pos = starts ? start_round(c) : -1;
    bool has_more = pos < 0 && has_work(c);
    c->urgent = c->urgent && !list_empty(&c->asked);
    c->called = c->wide = false;
    c->told = has_more ? WISHED : UNTOLD;
    writer_answer(&c->seat, pos, has_more);
}

/* The writer may be on this shard, and then calls at once. A seat whose round runs will be called anyway. */
static void talk_to_writer(struct commit *c)
{
    for (;;) {
        if (c->called) answer(c);
        else if (!c->busy && has_work(c) && c->told < (c->urgent ? URGED : WISHED)) {
            c->told = c->urgent ? URGED : WISHED;
            writer_wish(&c->seat, c->urgent, c->wide);
        } else if (c->state == ON && writer_lacks_count(&c->seat)) writer_wish(&c->seat, c->urgent, false);
        else return;
    }
}

void part_commit_check(const struct part *p)
{
    const struct commit *c = p->home->roots_n > p->dir ? p->home->roots[p->dir].commit : NULL;
    ASSERT(p->durable_offset <= log_flushed_offset(p->log));
    ASSERT(!p->committing || (c && c->busy));
    for (int h = 0; h < 2; h++)
        ASSERT(!list_linked(&p->in_half[h]) || (c && p->half_end[h] <= log_flushed_offset(p->log)));
}

void parts_commit_check(const struct parts *ps)
{
    for (int i = 0; i < ps->roots_n; i++) {
        const struct commit *c = ps->roots[i].commit;
        if (!c) continue;
        ASSERT(c->at >= 0 && c->at <= c->end && c->end <= c->half_bytes);
        ASSERT(!c->busy || (c->round && c->round->n > 0));
        ASSERT(!c->called && (c->busy || c->full || c->told || list_empty(&c->asked)));
    }
}

void parts_commit(struct parts *ps)
{
    for (int i = 0; i < ps->roots_n; i++) {
        struct commit *c = ps->roots[i].commit;
        if (!c) continue;
        bool waits = !c->busy && !list_empty(&c->asked);
        talk_to_writer(c);
        if (!waits) continue;
        if (c->state == ON) free_other_half(c);
        struct list *l;
        while ((c->state != ON || is_blocked(c)) && (l = list_pop_front(&c->asked)) != NULL)
            part_start_sync(CONTAINER_OF(l, struct part, in_commit));
    }
}

/* ---- what a start puts back ---- */
static int restore_batch(struct part *p, struct slice in, int64_t now_ms, int64_t *bytes)
{
    struct log *l = p->log;
    struct batch_head h;
    struct aborted_txn aborted;
    int rc = batch_head_parse(in, &h);
    *bytes = rc ? 0 : h.bytes;
    if (rc) return ERR_FORMAT;
    if (h.base_offset < log_end_offset(l)) return 0;
    if (h.base_offset > log_end_offset(l) || !batch_crc_ok(in.p, h.bytes)) return ERR_FORMAT;
    /* Another broker had the directory meanwhile, and wrote other records there. */
    if (log_last_epoch(l) >= 0 && h.leader_epoch < log_last_epoch(l)) return ERR_FORMAT;
    if ((rc = part_append_to_log(p, in.p, &h, now_ms)) != 0) return rc;
    if (h.producer_id >= 0 && producers_note(&p->producers, in.p, &h, &aborted)) log_note_abort(l, &aborted);
    return 0;
}

static bool entry_continues(const struct journal_entry *e, const struct log *l)
{
    struct batch_head h;
    for (size_t at = 0; !batch_head_parse(slice_of(e->batches.p + at, e->batches.n - at), &h);
         at += (size_t)h.bytes)
        if (h.base_offset == log_end_offset(l))
            return log_last_epoch(l) < 0 || h.leader_epoch >= log_last_epoch(l);
    return false;
}

/* Passes all entries that begin within the log, and returns the newest that continues it, or NULL. An older
 * one has records that were truncated since. Later records on top of those would hide the divergence. */
static const struct journal_entry *entry_next(const struct journal_entry *e, size_t n, size_t *at,
                                              const struct part *p)
{
    const struct log *l = p->log;
    const struct journal_entry *newest = NULL;
    for (; *at < n && e[*at].first_offset <= log_end_offset(l); ++*at)
        if (e[*at].sequence > (newest ? newest->sequence : p->journal_cut) && entry_continues(&e[*at], l))
            newest = &e[*at];
    return newest;
}

int part_restore(struct part *p, const struct journal *j, int64_t start_offset)
{
    size_t n;
    const struct journal_entry *e = journal_find(j, p->topic_id, p->index, &n);
    struct log *l = p->log;
    int64_t from = log_end_offset(l), now_ms = os_wall_ms(p->home->shard->os), bytes;
    size_t at = 0;
    int rc = 0;
    p->journal_cut = journal_find_cut(j, p->topic_id, p->index);
    for (const struct journal_entry *next; rc == 0 && (next = entry_next(e, n, &at, p)) != NULL;)
        for (struct slice in = next->batches; in.n && rc == 0;
             in = slice_of(in.p + bytes, in.n - (size_t)bytes))
            rc = restore_batch(p, in, now_ms, &bytes);
    if (rc == ERR_FORMAT || (rc == 0 && at < n)) {
        logline(LOG_WARN, log_directory(l), "the journal has a gap at offset %lld",
                (long long)log_end_offset(l));
        rc = 0;
    }
    if (rc == 0 && n && log_synced_offset(l) < log_end_offset(l)) {
        p->owed = log_end_offset(l);
        log_note_journaled(l, p->owed);
        p->home->owing_n++;
    }
    if (rc || log_end_offset(l) == from) return rc;
    /* This also flushes. Opening the log could not put its start beyond what the files had. */
    if ((rc = log_advance_start(l, min_i64(start_offset, log_end_offset(l)), now_ms)) != 0) return rc;
    logline(LOG_INFO, log_directory(l), "restored offsets %lld to %lld from the journal", (long long)from,
            (long long)log_end_offset(l) - 1);
    p->high_watermark = log_flushed_offset(l);
    producers_committed(&p->producers, p->high_watermark);
    return 0;
}

static void tell_paid(struct parts *ps)
{
    void (*paid)(void *) = ps->paid;
    if (ps->owing_n || !paid) return;
    ps->paid = NULL;
    paid(ps->paid_arg);
}

void part_pay(struct part *p, bool gone)
{
    struct parts *ps = p->home;
    if (!p->owed || (!gone && log_synced_offset(p->log) < p->owed)) return;
    p->owed = 0;
    ps->owing_n--;
    tell_paid(ps);
}

void parts_pay(struct parts *ps)
{
    size_t at = 0;
    for (struct part *p; ps->owing_n && (p = map_next(&ps->map, &at)) != NULL;)
        if (p->owed) part_start_sync(p);
    tell_paid(ps);
}
