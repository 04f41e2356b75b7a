/* Appends: their checks, their write at the end of a turn, and the wait until they are as safe as was asked.
 * part.c has the invariants.
 *
 *   part_append -> wait_flush --part_flush--> done (acks=1)
 *                                         \-> wait_sync --part_release_synced--> done (acks=all)
 *                                          \--with followers--> wait_replicas --part_advance--> done
 *
 * commit.c and sync.c are between wait_sync and its release, replicas.c is what followers are for. */
#include "part/part_int.h"
#include "base/logline.h"
#include "part/import.h"
#include "part/remote.h"
#include "part/snapshot.h"
#include "part/validate.h"

#include <stdio.h>
#include <stdlib.h>

static int check_marker(const struct part *p, const struct part_append *a, const struct batch_head *h)
{
    int type;
    int32_t coordinator_epoch;
    int rc = batch_control(a->records.p, h, &type, &coordinator_epoch);
    return rc ? rc : producers_check_marker(&p->producers, h, coordinator_epoch, a->transaction_version);
}

/* Both lists are in the order of offsets; a batch that is sent again comes after others have. */
void part_wait_in_order(struct list *l, struct part_append *a)
{
    struct list *at = l;
    while (at->prev != l && LIST_ENTRY(at->prev, struct part_append, link)->last_offset > a->last_offset)
        at = at->prev;
    list_insert_before(at, &a->link);
}

static void append_ends(struct part *p, struct part_append *a, int err)
{
    a->err = err;
    free(a->owned);
    a->owned = NULL;
    a->done(a, p->home->shard);
}

bool part_wants_sync(const struct part *p, const struct part_append *a)
{
    return p->home->sync == PART_SYNC_ALWAYS || part_flush_due(p, a->last_offset + 1) ||
           (a->acks_all && !a->unsynced && part_syncs_acks_all(p));
}

bool part_syncs_acks_all(const struct part *p)
{
    return p->home->sync == PART_SYNC_AUTO ? part_alone(p) : p->home->sync != PART_SYNC_NEVER;
}

/* Seen before: the first answer again, once that batch is as safe as asked. */
static void answer_again(struct part *p, struct part_append *a, const struct producer_batch *dup)
{
    a->base_offset = dup->last_offset - dup->offset_delta;
    a->last_offset = dup->last_offset;
    a->append_time_ms = dup->time_ms;
    if (dup->last_offset >= log_flushed_offset(p->log)) part_wait_in_order(&p->wait_flush, a);
    else if (part_wants_sync(p, a) && dup->last_offset >= part_durable(p)) {
        part_wait_in_order(&p->wait_sync, a);
        part_make_durable(p);
    } else part_wait_replicas(p, a);
}

void part_await(struct part *p, struct part_append *a)
{
    list_init(&a->link);
    a->acks_all = true;
    a->producer_id = -1;
    answer_again(p, a, &(struct producer_batch){.last_offset = log_end_offset(p->log) - 1});
}

/* Whether the batch may follow what its producer sent. 1: it did so before, and dup tells what became of it.
 */
static int check_producer(struct part *p, const struct part_append *a, const struct batch_head *h,
                          struct producer_batch *dup)
{
    if (h->producer_id < 0) return 0;
    if (a->internal && !(h->attributes & BATCH_CONTROL)) { /* a coordinator's: it counts no batches */
        const struct producer *e = producers_find(&p->producers, h->producer_id);
        return e && h->producer_epoch < e->epoch ? ERR_INVALID_PRODUCER_EPOCH : 0;
    }
    if (h->attributes & BATCH_CONTROL) return check_marker(p, a, h);
    int rc = producers_check(&p->producers, h, dup);
    if (rc != ERR_OUT_OF_ORDER_SEQUENCE_NUMBER) return rc;
    /* The sequences in between may have gone to a successor, and this error would tell the client of a loss.
     * A leader that has reported its full or stalled disk is replaced at once, while its confirmation still
     * lasts. */
    bool resigning = (p->full || (p->awaited_ns && p->lost_told_ns > p->awaited_ns)) && p->lost_told_ns &&
                     p->isr && p->isr->in_sync_n > 1;
    return resigning || !part_confirmed(p) ? ERR_NOT_LEADER_OR_FOLLOWER : rc;
}

/* Its place in the log, in the batch itself and in h. */
static void stamp(struct part *p, struct part_append *a, struct batch_head *h, int64_t now)
{
    uint8_t *b = (uint8_t *)(uintptr_t)a->records.p;
    int64_t delta = h->last_offset - h->base_offset;
    h->base_offset = log_end_offset(p->log);
    h->last_offset = h->base_offset + delta;
    h->leader_epoch = p->leader_epoch;
    store_be64(b, (uint64_t)h->base_offset);
    store_be32(b + BATCH_AT_EPOCH, (uint32_t)h->leader_epoch);
    if (p->cfg.message_timestamp_log_append && !a->internal) {
        store_be16(b + BATCH_AT_ATTRIBUTES, (uint16_t)(h->attributes | BATCH_LOG_APPEND_TIME));
        store_be64(b + BATCH_AT_MAX_TIME, (uint64_t)now);
        store_be32(b + BATCH_AT_CRC,
                   crc32c(0, b + BATCH_AT_ATTRIBUTES, (size_t)h->bytes - BATCH_AT_ATTRIBUTES));
        a->append_time_ms = now;
    }
    h->max_time_ms = (int64_t)load_be64(b + BATCH_AT_MAX_TIME);
}

int part_append_to_log(struct part *p, const uint8_t *batch, const struct batch_head *h, int64_t now)
{
    struct log *l = p->log;
    const struct log_seg *before = log_active_segment(l);
    int rc = log_append(l, batch, h, now);
    if (rc || log_active_segment(l) == before) return rc;
    p->snapshot_pos = 0;
    if (part_snapshot(p, log_active_segment(l)->base_offset))
        logline(LOG_WARN, log_directory(l),
                "cannot write a producer snapshot: %s; a restart after a crash will read more", os_why());
    return 0;
}

static void append_failed(struct part *p, struct part_append *a, int rc)
{
    char why[96];
    snprintf(why, sizeof why, "%s", os_why());
    if (err_passes(rc)) part_no_room(p, rc, why);
    append_ends(p, a, ERR_KAFKA_STORAGE_ERROR);
    if (!err_passes(rc)) part_fault(p, "write_error", "a write", why);
}

/* It is in the log: what follows from that, and who waits for the flush. */
static void appended(struct part *p, struct part_append *a, const struct batch_head *h)
{
    struct aborted_txn aborted;
    if (h->producer_id >= 0) {
        a->producer_id = h->producer_id;
        producers_remember(&p->producers, h->producer_id, &a->producer_was);
        if (producers_note(&p->producers, a->records.p, h, &aborted)) log_note_abort(p->log, &aborted);
    }
    p->home->messages_in += h->last_offset - h->base_offset + 1;
    p->home->bytes_in += h->bytes;
    if ((p->home->uncut_bytes += h->bytes) >= SHARD_TURN_BYTES) {
        p->home->uncut_bytes = 0;
        os_cut_turn(p->home->shard->os); /* what is written at its end shall not have left the cache */
    }
    a->base_offset = h->base_offset;
    a->last_offset = h->last_offset;
    if (a->acks_all) p->awaited_below = h->last_offset + 1;
    list_push_back(&p->wait_flush, &a->link);
    if (!list_linked(&p->in_dirty)) list_push_back(&p->home->dirty, &p->in_dirty);
}

void part_append(struct part *p, struct part_append *a)
{
    struct batch_head h;
    struct producer_batch dup;
    struct recompression how;
    ASSERT(p->magic == PART_MAGIC);
    int64_t now = os_wall_ms(p->home->shard->os);
    list_init(&a->link);
    if (p->holding && !log_faulted(p->log)) {
        list_push_back(&p->held, &a->link);
        return;
    }
    a->base_offset = -1;
    a->append_time_ms = -1;
    a->producer_id = -1;
    a->log_start_offset = log_start_offset(p->log);
    int rc = log_faulted(p->log)                ? ERR_KAFKA_STORAGE_ERROR
             : !part_leads(p)                   ? ERR_NOT_LEADER_OR_FOLLOWER
             : a->acks_all && part_under_min(p) ? ERR_NOT_ENOUGH_REPLICAS
             : !a->internal && part_isolated(p) ? ERR_NOT_LEADER_OR_FOLLOWER
             : a->owned                         ? batch_head_parse(a->records, &h)
                                                : validate_batch(p, a, &h, now);
    if (rc == 0) rc = part_skip_lost(p);
    if (rc == 0 && part_own_epoch(p) && (rc = part_admit_own(p, a)) == 1) {
        append_ends(p, a, 0);
        return;
    }
    if (rc == 0 && (rc = check_producer(p, a, &h, &dup)) == 1) {
        answer_again(p, a, &dup);
        return;
    }
    if (rc == 0 && !a->internal && !a->owned && recompress_plan(&p->cfg, &h, &how))
        rc = a->too_large ? a->too_large : recompress_batch(&how, a, &h);
    if (rc) {
        append_ends(p, a, rc);
        return;
    }
    stamp(p, a, &h, now);
    p->producers.now_ms = now;
    rc = part_append_to_log(p, a->records.p, &h, now);
    if (rc) append_failed(p, a, rc);
    else appended(p, a, &h);
}

static void part_flush(struct part *p)
{
    bool more = log_pending_bytes(p->log) > 0;
    int rc = log_flush(p->log);
    if (rc) (void)part_failed(p, rc, "a write");
    else if (more && p->full) part_room_again(p);
    if (log_faulted(p->log)) return;
    part_advance(p); /* no room for the last does not undo those before */
    bool sync = p->home->sync == PART_SYNC_ALWAYS;
    int waiters_n = 0;
    /* Those who are told may append anew, which is for the next flush; and so is what was appended by those
     * who were refused. */
    int64_t written = log_flushed_offset(p->log);
    while (!list_empty(&p->wait_flush)) {
        struct part_append *a = LIST_ENTRY(p->wait_flush.next, struct part_append, link);
        if (a->last_offset >= written) break;
        if (part_wants_sync(p, a)) {
            list_remove(&a->link);
            part_wait_in_order(&p->wait_sync, a);
            p->in_wide_request |= a->has_siblings;
            if (!a->patient) p->urgent_below = a->last_offset + 1;
            waiters_n += !a->patient;
            sync = true;
        } else part_wait_replicas(p, a);
    }
    gather_count(&p->gather, os_mono_ns(p->home->shard->os), waiters_n);
    if (sync) part_make_durable(p);
    else part_write_behind(p);
    part_count_waiters(p, waiters_n);
    part_flush_schedule(p);
    part_fire_watches(p);
}

void parts_end_of_turn(struct parts *ps)
{
    struct list *l;
    while ((l = list_pop_front(&ps->dirty)) != NULL) part_flush(LIST_ENTRY(l, struct part, in_dirty));
    parts_commit(ps);
    if (ps->files.cache.ring && !timer_armed(&ps->cache_trim))
        timer_set_ms(ps->shard, &ps->cache_trim, CACHE_TRIM_MS);
}
