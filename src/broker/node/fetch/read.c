/* Fetch on the shard of the partitions: reading and warming them.
 *
 *   READ -> read_on --cold index pages--> log_warm (pool) -> read_on
 *                  \--unverified records (log/verify.h)--> warm_run (pool) -> home
 *                   \-> home */
#include "fetch/fetch.h"
#include "replica/throttle.h"
#include "host/hosted.h"
#include "part/remote.h"
#include "ctl/ids.h"
#include "os/page_cache.h"

#include <stdio.h>
#include <stdlib.h>

/* Consumers that know of racks may read from a follower (KIP-392). */
#define FETCH_FROM_FOLLOWERS 11

/* Where the log of a fetcher whose last record has this epoch parts from ours (KIP-595); 0 or
 * ERR_OFFSET_OUT_OF_RANGE. */
static int check_last_epoch(struct fetch_part *x, struct part *p)
{
    int32_t epoch;
    int64_t end;
    if (x->want->last_epoch < 0) return 0;
    part_end_of_epoch(p, x->want->last_epoch, &epoch, &end);
    if (epoch < 0) return ERR_OFFSET_OUT_OF_RANGE;
    if (epoch < x->want->last_epoch || end < x->want->offset) {
        x->diverging.epoch = epoch;
        x->diverging.end_offset = end;
    }
    return 0;
}

static struct slice rack_of(const struct broker *b, int32_t id)
{
    const struct image_broker *x = image_broker(&b->image, id);
    return x ? x->rack : (struct slice){0};
}

/* The replica in this rack that has what is asked for, and the most of all there; -1: it is this leader, or
 * there is none (Kafka's RackAwareReplicaSelector). */
static int32_t nearer(const struct broker *b, const struct part *p, struct slice rack, int64_t offset)
{
    int64_t most = -1;
    int32_t id = -1;
    if (!rack.p || !part_leads(p) || !p->isr || slice_eq(rack_of(b, b->node->id), rack)) return -1;
    for (int i = 0; i < p->isr->n; i++) {
        const struct isr_replica *r = &p->isr->v[i];
        if (!r->in_sync || r->away || r->start_offset > offset || r->end_offset < offset ||
            r->end_offset <= most)
            continue;
        if (!slice_eq(rack_of(b, r->id), rack)) continue;
        most = r->end_offset;
        id = r->id;
    }
    return id;
}

/* Whether new records may never reach this replica. */
static bool is_left_behind(const struct broker *b, const struct part *p, int32_t asker)
{
    if (part_leads(p)) return part_cut_off(p);
    if (asker != -1) return false; /* replica-verification wants to see its lag */
    const struct image_topic *t = image_topic_by_id(&b->image, p->topic_id);
    const struct image_part *ip = t && p->index < t->parts_n ? &t->parts[p->index] : NULL;
    return !ip || !ids_have(ids_of(ip->isr, ip->isr_n), b->node->id) ||
           os_mono_ns(b->shard->os) >= b->parts.session_ends_ns;
}

/* Whether its copies wait for room in the leader's rate, or for another replica's repair. */
static bool held_back(const struct broker *b, const struct part *p, int32_t replica)
{
    int64_t until_ns;
    return replica >= 0 && !isr_has(p->isr, replica) &&
           (throttle_holds(b, p, THROTTLE_LEADER, &until_ns) ||
            isr_awaits_repair(p->isr, replica, os_mono_ns(b->shard->os), b->parts.lag_max_ns));
}

/* Followers copy only local records, and an empty one may skip those that are uploaded (KIP-1023). */
static bool must_skip(const struct broker *b, struct part *p, const struct fetch *f,
                      const struct fetch_want *want)
{
    if (!part_tiered(p) || want->offset < log_start_offset(p->log)) return false;
    if (part_is_remote(p, want->offset)) return true;
    return conf_bool(&b->conf, CONF_FOLLOWER_FETCH_LAST_TIERED_OFFSET_ENABLE) && f->reader.may_skip &&
           want->last_epoch < 0 && p->home->remote->copied_end(p) > want->offset;
}

static void drop_range(struct fetch_part *x)
{
    if (x->range.seg) log_seg_put(x->range.seg);
    x->range = (struct log_range){0};
    x->aborted.n = 0;
}

static enum part_isolation isolation_of(const struct fetch *f)
{
    return f->reader.replica >= 0 ? PART_READ_REPLICA
           : f->reader.committed  ? PART_READ_COMMITTED
                                  : PART_READ_UNCOMMITTED;
}

/* As in Kafka, a consumer is told a changed log start or high watermark only along with records. No append
 * would add to remote records. */
static bool is_urgent(const struct fetch_part *x)
{
    return x->err || x->trimmed || x->undated || x->diverging.epoch != -1 || x->nearer >= 0 ||
           (x->remote && x->range.bytes);
}

/* A consumer that goes on at the end of what it may read needs no read there. A follower does, to report its
 * progress, and so does whoever has its offset compared with an epoch. */
static int64_t settled_offset(const struct fetch *f, const struct fetch_part *x, const struct part *p)
{
    int64_t limit = part_read_limit(p, isolation_of(f));
    bool each_offset = f->reader.replica >= 0 || x->want->last_epoch >= 0;
    if (is_urgent(x) || x->remote || x->pending || limit < x->log_start || limit < x->want->offset) return -1;
    if (f->reader.replica >= 0 && !isr_has(p->isr, f->reader.replica)) return -1; /* each read may admit it */
    if (f->reader.replica == -1 && part_end_is_unknown(p)) return -1;
    return each_offset && x->want->offset != limit ? -1 : limit;
}

/* A read ends with a whole batch, and within one segment. Waiting would not make such a range longer. So, as
 * in Kafka, it counts as filling its room, and in an older segment as enough. */
static int64_t unread_bytes(const struct fetch_subset *fs, const struct fetch_part *x, const struct part *p)
{
    int64_t next = x->range.seg ? x->range.next_offset : x->want->offset;
    if (x->pending || (fs->first && !x->range.seg) || next >= part_read_limit(p, isolation_of(fs->fetch)))
        return 0;
    if (x->range.seg && x->range.seg != log_active_segment(p->log)) return fs->min_bytes;
    return max_i64(min_i64(x->want->max_bytes, fs->budget) - x->range.bytes, 0);
}

static void follower_inform(struct fetch_part *x, const struct part *p)
{
    x->log_start = part_decided_start(p);
    if (x->range.seg && p->awaited_below < log_end_offset(p->log)) x->awaited_below = p->awaited_below;
    if (p->purge_point > x->want->offset) x->purge_point = p->purge_point;
}

/* The first partition with records gives at least one batch, however large; the others what room there is
 * (KIP-74). */
static void read_part(struct broker *b, const struct fetch *f, struct fetch_part *x, struct fetch_subset *fs,
                      bool nowait)
{
    struct part *p;
    x->range = (struct log_range){0};
    x->copy = NULL;
    x->aborted.n = 0;
    x->diverging.epoch = -1;
    x->diverging.end_offset = -1;
    x->high_watermark = x->last_stable = x->log_start = -1;
    x->nearer = -1;
    x->remote = x->pending = x->trimmed = x->undated = x->damaged = false;
    x->purge_point = 0;
    x->awaited_below = INT64_MAX;
    x->settled_offset = -1;
    part_unsubscribe(&x->subscription);
    x->err = hosted_part(b, x->want->topic->id, x->want->index,
                         x->want->leader_epoch < 0 ? -1 : x->want->leader_epoch,
                         f->reader.replica >= 0 || f->r->version < FETCH_FROM_FOLLOWERS, &p);
    if (x->err) return;
    x->damaged = f->reader.replica >= 0 && p->damaged_below;
    x->err = f->reader.replica < 0 && p->cfg.hidden ? ERR_REPLICA_NOT_AVAILABLE : check_last_epoch(x, p);
    if (x->err == 0 && f->reader.replica >= 0 && x->diverging.epoch == -1 && must_skip(b, p, f, x->want)) {
        x->err = ERR_OFFSET_MOVED_TO_TIERED_STORAGE;
        p->home->remote->await_follower(p);
    }
    /* OFFSET_OUT_OF_RANGE would make a reader skip the lost records, and a follower discard its own. */
    if (!x->err && x->want->offset >= part_decided_start(p) && x->want->offset < log_start_offset(p->log))
        x->err = ERR_KAFKA_STORAGE_ERROR;
    if (x->err) return;
    bool caught_up = x->want->offset == log_end_offset(p->log); /* as most partitions of a fetch are */
    if (!caught_up && x->diverging.epoch == -1 && !held_back(b, p, f->reader.replica)) {
        int64_t max = min_i64(x->want->max_bytes, x->express ? fs->express_budget : fs->budget);
        const struct part_read read = {.offset = x->want->offset,
                                       .isolation = isolation_of(f),
                                       .max_bytes = max_i64(max, 0),
                                       .at_least_one = fs->first,
                                       .aborted = f->reader.committed ? &x->aborted : NULL,
                                       .awaited =
                                           f->reader.replica >= 0 && isr_has(p->isr, f->reader.replica)};
        part_read_begin(p, !nowait);
        x->err = part_read(p, &read, &x->range);
        part_read_end(p, x->err);
        if (x->err == ERR_BUSY) {
            drop_range(x);
            return;
        }
        x->remote = part_is_remote(p, read.offset);
        x->pending = x->err == PART_PENDING;
        if (x->pending) x->err = 0;
        if (x->err && x->err != ERR_OFFSET_OUT_OF_RANGE) x->err = ERR_KAFKA_STORAGE_ERROR;
        if (x->err == 0 && x->range.seg && max < 0)
            x->err = ERR_UNKNOWN_SERVER_ERROR; /* Kafka has no error of its own for it */
        if (x->err == 0 && x->range.bytes > f->room) x->err = ERR_MESSAGE_TOO_LARGE;
        if (x->err == 0 && fs->min_bytes > 1) fs->unread_bytes += unread_bytes(fs, x, p);
    }
    if (x->err) {
        drop_range(x);
        return;
    }
    /* It has everything below, or it would not ask for this. */
    if (f->reader.replica >= 0 && x->diverging.epoch == -1 &&
        (x->err = part_followed(p, f->reader.replica, f->reader.replica_epoch, x->want->offset,
                                f->made_after_ns)) != 0) {
        drop_range(x);
        return;
    }
    x->high_watermark = p->high_watermark;
    x->last_stable = part_last_stable_offset(p);
    x->log_start = log_start_offset(p->log);
    if (f->reader.replica >= 0) follower_inform(x, p);
    x->trimmed = f->reader.replica >= 0 &&
                 isr_starts_at(p->isr, f->reader.replica, x->want->follower_start, x->log_start);
    x->undated = f->reader.replica >= 0 &&
                 os_mono_ns(b->shard->os) - f->made_after_ns > b->parts.confirm_ns &&
                 topic_is_internal(slice_cstr(p->topic));
    /* A consumer at its end would wait here for ever, while others write to another leader. */
    if (f->reader.replica < 0 && !x->range.seg && os_mono_ns(b->shard->os) >= f->deadline_ns &&
        is_left_behind(b, p, f->reader.replica))
        x->err = ERR_NOT_LEADER_OR_FOLLOWER;
    /* A new leader's high watermark may be too low, and a consumer would take it for the end (KIP-207). */
    else if (f->reader.replica == -1 && !x->range.seg && f->r->version >= FETCH_FROM_FOLLOWERS &&
             part_end_is_unknown(p) && !part_under_min(p) && os_mono_ns(b->shard->os) >= f->deadline_ns)
        x->err = ERR_OFFSET_NOT_AVAILABLE;
    x->nearer = nearer(b, p, f->rack, x->want->offset);
    if (log_faulted(p->log)) x->err = ERR_KAFKA_STORAGE_ERROR; /* by an append that part_followed set off */
    if (x->nearer >= 0 || x->err) drop_range(x);
    x->settled_offset = settled_offset(f, x, p);
    if (!x->err) fetch_part_subscribe(x, p);
    if (!x->range.seg) return;
    if (f->reader.replica >= 0) throttle_count(b, p, THROTTLE_LEADER, x->range.bytes);
    if (f->reader.replica >= 0 && isr_served(p->isr, f->reader.replica, os_mono_ns(b->shard->os)))
        scrub_suspect(&b->scrub, p, x->want->offset, x->range.bytes);
    fs->first = false;
    if (x->express) fs->express_budget = max_i64(fs->express_budget - x->range.bytes, 0);
    else fs->budget = max_i64(fs->budget - x->range.bytes, 0);
}

/* A range that leaves by sendfile costs four system calls and a packet of its own, and keeps its file open.
 * Small ones are cheaper to copy into the response. The limit for a whole fetch is less than a socket's
 * buffer takes, so that slow consumers do not hold memory. */
#define COPY_RANGE_BYTES_MAX ((int64_t)32 << 10)
#define COPY_FETCH_BYTES_MAX ((int64_t)128 << 10)

static bool range_is_small(const struct fetch_part *x, int64_t room)
{
    return x->range.seg && x->range.bytes <= min_i64(room, COPY_RANGE_BYTES_MAX);
}

/* Returns whether `to` has sound batches. Even a read that fails makes the kernel load pages. */
static bool range_copy(const struct log_range *r, struct os *os, uint8_t *to)
{
    if (log_read_recent(r->seg, to, r->pos, r->bytes)) return true;
    if (os_pread_cached(os, r->seg->fd, to, (size_t)r->bytes, r->pos) == r->bytes &&
        log_sound_bytes(slice_of(to, (size_t)r->bytes), &(int64_t){0}) == r->bytes)
        return true;
    log_note_loaded(r->seg);
    return false;
}

static void copy_small_ranges(struct fetch_subset *fs, struct shard *s)
{
    int64_t room = COPY_FETCH_BYTES_MAX / fs->fetch->subsets_n, total = 0;
    for (int i = 0; i < fs->parts_n; i++)
        if (range_is_small(fs->parts[i], room - total)) total += fs->parts[i]->range.bytes;
    if (!total) return;
    uint8_t *to = fs->copies = xmalloc((size_t)total);
    for (int i = 0; i < fs->parts_n && total; i++) {
        struct fetch_part *x = fs->parts[i];
        if (!range_is_small(x, total)) continue;
        if (!range_copy(&x->range, s->os, to)) continue;
        log_seg_put(x->range.seg);
        x->range.seg = NULL;
        x->copy = to;
        to += x->range.bytes;
        total -= x->range.bytes;
    }
}

static void warm_run(struct os_job *j)
{
    struct fetch_subset *fs = CONTAINER_OF(j, struct fetch_subset, warm);
    for (int i = 0; i < fs->parts_n; i++) {
        struct fetch_part *x = fs->parts[i];
        if (!x->range.seg || !x->unverified) continue;
        x->check_rc = log_check_range(&x->range, &x->check);
        if (x->check_rc && x->check_rc != ERR_CORRUPT_MESSAGE)
            snprintf(fs->why, sizeof fs->why, "%s",
                     x->check_rc == ERR_EOF ? "the file is shorter than it was" : os_why());
    }
}

static struct fetch_found sum_up(const struct fetch_subset *fs)
{
    struct fetch_found found = {.unread_bytes = fs->unread_bytes};
    for (int i = 0; i < fs->parts_n; i++) {
        const struct fetch_part *x = fs->parts[i];
        found.bytes += x->range.bytes;
        found.files_n += x->range.seg != NULL;
        found.urgent |= is_urgent(x);
        found.pending |= x->pending;
    }
    return found;
}

static void send_home(struct fetch_subset *fs, struct shard *s)
{
    fs->found = sum_up(fs);
    fetch_subset_confirm(fs, s);
    fs->read.run = fs->fetch->read_done;
    /* Sending that much in a visit would leave one core idle, and this shard's clients waiting. */
    fs->read.apart = fs->found.bytes >= NET_BULK_BYTES;
    shard_send(s, fs->fetch->r->net->shard->id, &fs->read);
}

static struct part *part_of(const struct fetch_part *x)
{
    return parts_find(&x->subset->shard->broker->parts, x->want->topic->id, x->want->index);
}

/* A truncation or compaction may have replaced the segment meanwhile. */
static void check_report(const struct fetch_part *x, const char *why)
{
    struct log_seg *seg = x->range.seg;
    struct part *p = part_of(x);
    if (x->check.sound_bytes) log_note_verified(seg, x->range.pos, x->check.sound_bytes);
    if (!p || seg->cached || seg->doomed || seg->log != p->log) return;
    if (x->check_rc == ERR_CORRUPT_MESSAGE)
        part_fence(p, seg->base_offset, x->range.pos + x->check.sound_bytes,
                   x->check.sound_bytes ? x->check.next_offset : x->want->offset, LOG_BAD_BATCH);
    else part_note_read(p, x->check_rc ? ERR_IO : 0, why);
}

static void warm_done(struct os_job *j, void *owner)
{
    struct fetch_subset *fs = CONTAINER_OF(j, struct fetch_subset, warm);
    for (int i = 0; i < fs->parts_n; i++) {
        struct fetch_part *x = fs->parts[i];
        if (!x->range.seg || !x->unverified) continue;
        check_report(x, fs->why);
        if (!x->check_rc) continue;
        x->err = ERR_KAFKA_STORAGE_ERROR; /* told in the answer instead of a broken connection */
        drop_range(x);
        fetch_part_invalidate(x);
    }
    send_home(fs, owner);
}

/* Returns true if any range has to be checked. */
static bool ranges_classify(struct fetch_subset *fs, struct os *os)
{
    bool any = false;
    for (int i = 0; i < fs->parts_n; i++) {
        struct fetch_part *x = fs->parts[i];
        const struct log_range *r = &x->range;
        if (!r->seg) continue;
        if (!os_is_cached(os, r->seg->fd, r->pos, r->bytes)) log_note_loaded(r->seg);
        any |= x->unverified = !log_is_verified(r->seg, r->pos, r->bytes);
    }
    return any;
}

static void read_on(struct fetch_subset *fs, struct shard *s);
static void looked_up(struct log_warm *w, void *owner)
{
    read_on(CONTAINER_OF(w, struct fetch_subset, lookup), owner);
}

static void read_on(struct fetch_subset *fs, struct shard *s)
{
    struct fetch *f = fs->fetch;
    for (; fs->at < fs->parts_n; fs->at++) {
        struct fetch_part *x = fs->parts[fs->at];
        if (fetch_part_settled(x)) continue;
        read_part(s->broker, f, x, fs, fs->lookup.tries < LOG_WARM_TRIES + f->set->parts_n);
        if (x->err != ERR_BUSY) continue;
        fs->lookup.again = looked_up;
        log_warm(part_of(x)->log, &fs->lookup);
        return;
    }
    bool records = !fs->first;
    if (records) copy_small_ranges(fs, s);
    if (!records || !ranges_classify(fs, s->os)) {
        send_home(fs, s);
        return;
    }
    fs->warm.run = warm_run;
    fs->warm.done = warm_done;
    os_submit(s->os, &fs->warm);
}

/* Returns how much a follower lacks of a partition, or INT64_MAX if that is not known without a read. */
static int64_t backlog_bytes(const struct fetch_part *x)
{
    const struct part *p = x->want->offset < x->end_offset ? NULL : part_of(x);
    return p ? log_bytes_after(p->log, x->end_place) : INT64_MAX;
}

static int backlog_compare(const void *a, const void *b)
{
    const struct fetch_part *const *x = a, *const *y = b;
    return ((*x)->backlog_bytes > (*y)->backlog_bytes) - ((*x)->backlog_bytes < (*y)->backlog_bytes);
}

/* The express budget goes to the shortest backlogs, so that a write does not wait for another partition's
 * burst. */
static void express_choose(struct fetch_subset *fs)
{
    int64_t left = fs->express_budget;
    size_t n = 0;
    for (int i = 0; i < fs->parts_n; i++) {
        struct fetch_part *x = fs->parts[i];
        x->backlog_bytes = fs->express_budget && !fetch_part_settled(x) ? backlog_bytes(x) : INT64_MAX;
        x->express = x->backlog_bytes <= fs->express_budget;
        if (x->express) left -= x->backlog_bytes;
    }
    if (left >= 0) return;

    struct fetch_part **short_ones = xcalloc((size_t)fs->parts_n, sizeof(struct fetch_part *));
    for (int i = 0; i < fs->parts_n; i++)
        if (fs->parts[i]->express) short_ones[n++] = fs->parts[i];
    qsort(short_ones, n, sizeof(struct fetch_part *), backlog_compare);
    while (left < 0) {
        short_ones[--n]->express = false;
        left += short_ones[n]->backlog_bytes;
    }
    free(short_ones);
}

void fetch_on_read(struct os_msg *m, void *owner)
{
    struct shard *s = owner;
    struct fetch_subset *fs = CONTAINER_OF(m, struct fetch_subset, read);
    struct fetch *f = fs->fetch;
    ASSERT(f->magic == FETCH_MAGIC);
    fetch_subset_collect(fs, s);
    fs->at = 0;
    fs->budget = f->max_bytes;
    fs->express_budget = f->express_bytes / f->subsets_n;
    express_choose(fs);
    fs->first = true;
    fs->unread_bytes = 0;
    read_on(fs, s);
}
