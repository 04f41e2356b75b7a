/* Restores into any cluster, by producing the committed records again.
 *
 * A partition's n-th such record gets offset n. That translates a group's position exactly, and lets an
 * interrupted restore go on at the partition's end, once its records have been compared with the backup's.
 *
 * Restores of the same records act as the same idempotent producer, and a record's sequence number is its
 * offset. So if two run at once, the broker appends each record only once, and refuses a run that has fallen
 * behind. Any other restore is another producer, whose records show as offsets that are not the expected
 * ones.
 */
#include "copies/pull.h"
#include "copies/restore.h"
#include "base/grow.h"
#include "base/hash.h"
#include "client/producer.h"
#include "os/blocking.h"

#include <stdlib.h>

#define PRODUCER_ID_MIN ((int64_t)0x4d53 << 48) /* brokers assign IDs from 0 upwards */
#define BATCH_BYTES (512 << 10)
#define QUEUED_BYTES_MAX ((size_t)8 << 20)
#define UNPACKED_BYTES_MAX ((size_t)256 << 20)
#define RECORD_OVERHEAD_BYTES (BATCH_HEAD_BYTES + 24) /* in a batch of its own */

/* A partition's arg. */
struct produced {
    int64_t count;     /* of the records that the replay has passed */
    int64_t present;   /* the end of the cluster's partition before this run */
    int64_t run_start, run_end;       /* of its last records that have no gap between them */
    uint32_t present_crc, backup_crc; /* of those, and of the backup's in their place */
    bool matches;
    struct kp_backup_point_position *
        *positions; /* sorted; those before `translated` have their new offsets */
    int positions_n, positions_cap, translated;
    int32_t epoch; /* of the last batch that they were compared with */
};
struct topic_producer {
    struct producer producer;
    struct restore_topic *topic;
    int64_t batch_bytes_max;
    bool queued, disturbed;
    bool needs_codec; /* a queued record may fit max.message.bytes only in the present codec */
};
struct producing {
    struct restore *restore;
    struct topic_producer *producers; /* as the restore's topics; NULL while checking */
    struct arena bodies;              /* of the queued records */
    struct kp_writer scratch;
};

static uint32_t record_crc(uint32_t before, const struct record *r)
{
    return crc32c(
        crc32c(crc32c(before + (uint32_t)r->key.n + (uint32_t)(r->value.n << 16), r->key.p, r->key.n),
               r->value.p, r->value.n),
        r->headers.p, r->headers.n);
}

/* ---- producing ---- */
static void batch_acknowledged(struct producer *p, int32_t partition, int64_t base_offset, int32_t count)
{
    struct topic_producer *t = CONTAINER_OF(p, struct topic_producer, producer);
    struct restore_range *range = &t->topic->ranges[partition];
    t->disturbed |= base_offset >= 0 && base_offset != range->end;
    range->end += count;
}

static int topic_flush(struct admin *a, struct topic_producer *t)
{
    int64_t since_ms = 0;
    int rc;
    do rc = producer_flush_wait(&t->producer);
    while (cluster_retries(a, rc, &since_ms));
    t->queued = t->needs_codec = false;
    strbuf_reset(&a->why);
    if (rc && t->producer.error == KERR_OUT_OF_ORDER_SEQUENCE_NUMBER)
        strbuf_printf(&a->why, "another restore is writing to %.*s. Run this one again when that has ended",
                      SLICE_ARGS(t->topic->name));
    else if (rc)
        strbuf_printf(&a->why, "%.*s-%d cannot be written: %s", SLICE_ARGS(t->topic->name),
                      t->producer.failed_partition, t->producer.why);
    if (rc || !t->disturbed) return rc;
    strbuf_printf(&a->why, "another producer is writing to %.*s. Stop it, and delete the topic",
                  SLICE_ARGS(t->topic->name));
    return ERR_EXISTS;
}

static int all_flush(void *arg, struct strbuf *why)
{
    struct producing *x = arg;
    int rc = 0;
    (void)why; /* it is the admin's */
    for (int32_t i = 0; rc == 0 && x->producers && i < x->restore->topics_n; i++)
        if (x->producers[i].queued) rc = topic_flush(x->restore->admin, &x->producers[i]);
    if (rc == 0) arena_fini(&x->bodies);
    return rc;
}

static struct topic_producer *producer_of(const struct producing *x, const struct backup_part *part)
{
    return &x->producers[(struct restore_topic *)part->topic->arg - x->restore->topics];
}

static void record_queue(struct producing *x, struct backup_part *part, const struct record *r)
{
    struct topic_producer *t = producer_of(x, part);
    struct producer_record out = {part->index,
                                  r->time_ms,
                                  r->key,
                                  r->value,
                                  arena_zalloc(&x->bodies, (size_t)r->headers_n, sizeof *out.headers),
                                  0};
    for (struct slice rest = r->headers; out.headers_n < r->headers_n; out.headers_n++)
        record_header_next(&rest, &out.headers[out.headers_n].name, &out.headers[out.headers_n].value);
    producer_add(&t->producer, &out);
    t->queued = true;
}

static int position_order(const void *a, const void *b)
{
    int64_t x = (*(struct kp_backup_point_position *const *)a)->offset,
            y = (*(struct kp_backup_point_position *const *)b)->offset;
    return (x > y) - (x < y);
}

static void positions_sort(struct produced *p)
{
    if (p->translated < p->positions_n)
        qsort(p->positions + p->translated, (size_t)(p->positions_n - p->translated),
              sizeof(struct kp_backup_point_position *), position_order);
}

/* Lowers the positions that belong to records which this batch has replaced. */
static void positions_retract(struct restore *r, struct backup_part *part, const struct batch_head *h)
{
    struct produced *p = part->arg;
    if (p->translated == p->positions_n || h->leader_epoch == p->epoch) return;
    const struct stamp topic = restore_route(r, part->topic->arg, (struct restore_range){0}).from;
    p->epoch = h->leader_epoch;
    for (int i = p->translated; i < p->positions_n; i++)
        if (commit_is_stale(p->positions[i]->metadata, &topic, h))
            p->positions[i]->offset = min_i64(p->positions[i]->offset, h->base_offset);
    positions_sort(p);
}

static void positions_translate(struct produced *p, int64_t up_to_offset)
{
    for (; p->translated < p->positions_n && p->positions[p->translated]->offset <= up_to_offset;
         p->translated++)
        p->positions[p->translated]->offset = p->count;
}

static void record_take(struct producing *x, struct backup_part *part, const struct record *r)
{
    struct produced *p = part->arg;
    positions_translate(p, r->offset);
    if (x->producers && p->count >= p->present) record_queue(x, part, r);
    if (!x->producers && p->count >= p->run_start) p->backup_crc = record_crc(p->backup_crc, r);
    if (++p->count < p->present || x->producers) return;
    if (p->count == p->present) p->matches = p->run_end == p->present && p->backup_crc == p->present_crc;
    else part->next = part->end; /* a check needs only the first record that the cluster lacks */
}

static int codec_follow(struct producing *x, const struct backup_part *part, const struct batch_head *h,
                        size_t unpacked_bytes)
{
    if (!x->producers || !batch_codec(h)) return 0;
    struct topic_producer *t = producer_of(x, part);
    int rc =
        t->needs_codec && batch_codec(h) != t->producer.conf.codec ? topic_flush(x->restore->admin, t) : 0;
    t->producer.conf.codec = batch_codec(h);
    t->needs_codec |= (int64_t)unpacked_bytes + BATCH_HEAD_BYTES > t->batch_bytes_max;
    return rc;
}

static int batches_take(void *arg, struct backup_part *part, struct slice batches, struct strbuf *why)
{
    struct producing *x = arg;
    struct batch_head h;
    for (; batch_head_parse(batches, &h) == 0;
         batches = slice_of(batches.p + h.bytes, batches.n - (size_t)h.bytes)) {
        struct record_iter records;
        struct slice body;
        positions_retract(x->restore, part, &h);
        if (!h.count || !backup_batch_is_committed(part, &h)) continue;
        kp_writer_reset(&x->scratch);
        int rc = batch_body(batches.p, &h, UNPACKED_BYTES_MAX, &x->scratch, &body);
        if (rc == 0 && (rc = codec_follow(x, part, &h, body.n)) != 0) return rc;
        if (rc == 0) {
            record_iter_init(&records, &h, batch_codec(&h) ? arena_slice_dup(&x->bodies, body) : body);
            for (struct record r; record_next(&records, &r);)
                if (r.offset >= part->start) record_take(x, part, &r);
            rc = records.err;
        }
        if (rc)
            strbuf_printf(why, "the batch at offset %lld of %.*s-%d cannot be unpacked",
                          (long long)h.base_offset, SLICE_ARGS(part->topic->stored->name), part->index);
        if (rc == 0 && x->bodies.total_bytes > QUEUED_BYTES_MAX) rc = all_flush(x, why);
        if (rc) return rc;
    }
    return 0;
}

static int replay(struct producing *x)
{
    struct restore *r = x->restore;
    for (struct restore_topic *t = r->topics; t < r->topics + r->topics_n; t++)
        for (struct backup_part *part = t->from->parts; part < t->from->parts + t->from->parts_n; part++) {
            struct produced *p = part->arg;
            p->count = 0;
            part->next = x->producers || p->present ? part->start : part->end;
        }
    int rc =
        backup_plan_replay(&r->plan, &(struct backup_visitor){batches_take, all_flush, x}, &r->admin->why);
    kp_writer_fini(&x->scratch);
    arena_fini(&x->bodies);
    return rc;
}

/* ---- topics that exist ---- */
static int present_note(struct pull *pull, struct cursor *part, const struct cursor_event *e)
{
    struct produced *p = part->arg;
    if (e->kind != CURSOR_BATCHES) return pull_event(pull, part, e);
    for (struct reader_batch b; cursor_next_batch(part, &b);)
        for (struct record r; reader_next_record(&b, &r) && r.offset < p->present;) {
            if (r.offset != p->run_end) p->run_start = r.offset;
            p->present_crc = record_crc(r.offset == p->run_start ? 0 : p->present_crc, &r);
            p->run_end = r.offset + 1;
        }
    return 0;
}

static int ends_read(struct restore *r, struct pull *pull)
{
    pull_open(pull);
    int rc = pull_list(pull, READER_LATEST);
    for (struct cursor *part = pull->parts; rc == 0 && part < pull->parts + pull->parts_n; part++) {
        ((struct produced *)part->arg)->present = max_i64(part->listed, 0);
        pull_range(part, 0, part->listed);
    }
    if (rc == 0) rc = cursors_finish(&pull->set);
    pull_close(pull);
    return rc ? rc : replay(&(struct producing){.restore = r});
}

static int topic_refuse(struct restore *r, const struct restore_topic *t, const char *problem)
{
    strbuf_printf(&r->admin->why, "topic %.*s exists, and has %s. Delete it, or use --rename or --exclude.",
                  SLICE_ARGS(t->name), problem);
    return ERR_TOPIC_ALREADY_EXISTS;
}

static int produce_check(struct restore *r)
{
    struct pull pull = {.admin = r->admin, .event = present_note};
    size_t n = 0;
    for (int32_t i = 0; i < r->topics_n; i++) n += (size_t)r->topics[i].existing_partitions;
    pull.parts = arena_zalloc(&r->arena, n, sizeof *pull.parts);
    for (struct restore_topic *t = r->topics; t < r->topics + r->topics_n; t++) {
        struct produced *all = arena_zalloc(&r->arena, (size_t)t->from->parts_n, sizeof *all);
        if (t->existing_partitions && t->existing_partitions != t->from->parts_n)
            return topic_refuse(r, t, "another number of partitions");
        for (int32_t i = 0; i < t->from->parts_n; i++) {
            t->from->parts[i].arg = &all[i];
            if (t->existing_partitions)
                pull.parts[pull.parts_n++] =
                    (struct cursor){.topic = t->name, .topic_id = t->id, .index = i, .arg = &all[i]};
        }
    }
    int rc = n ? ends_read(r, &pull) : 0;
    for (struct restore_topic *t = r->topics; t < r->topics + r->topics_n; t++) {
        t->has_all_records = t->existing_partitions > 0;
        for (int32_t i = 0; rc == 0 && i < t->existing_partitions; i++) {
            const struct backup_part *part = &t->from->parts[i];
            const struct produced *p = part->arg;
            t->has_all_records &= p->present ? p->count == p->present : part->start >= part->end;
            if (p->present && !p->matches) rc = topic_refuse(r, t, "other records");
            t->was_produced |= p->present > 0;
            r->was_produced |= t->was_produced;
        }
    }
    return rc;
}

/* ---- records that the topic would refuse ---- */
struct limits {
    int64_t bytes, oldest_ms, newest_ms;
    bool needs_key;
};

static struct limits limits_of(const struct restore_topic *t)
{
    const struct kp_backup_point_setting *v = t->result.settings;
    int32_t n = t->result.settings_n;
    int64_t now = os_now_wall_ms(),
            before_ms = state_setting_number(v, n, "message.timestamp.before.max.ms", INT64_MAX),
            after_ms = state_setting_number(v, n, "message.timestamp.after.max.ms", INT64_MAX);
    if (!t->last_setting.name.p &&
        slice_eq_cstr(state_setting(v, n, "message.timestamp.type"), "LogAppendTime"))
        before_ms = after_ms = INT64_MAX;
    return (struct limits){.bytes = state_setting_number(v, n, "max.message.bytes", INT32_MAX),
                           .oldest_ms = now - max_i64(before_ms, 0),
                           .newest_ms = now + min_i64(after_ms, INT64_MAX - now),
                           .needs_key = state_has_policy(v, n, "compact")};
}

/* Returns the value of --set that the record needs, or NULL. */
static const char *record_needs(struct restore *r, const struct limits *l, const struct batch_head *h,
                                const struct record *x)
{
    if (l->needs_key && !x->key.p) return "cleanup.policy=delete --set retention.ms=-1";
    if (x->time_ms >= 0 && x->time_ms < l->oldest_ms)
        return "message.timestamp.before.max.ms=9223372036854775807";
    if (x->time_ms > l->newest_ms) return "message.timestamp.after.max.ms=9223372036854775807";
    if (min_i64(h->bytes, (int64_t)(x->key.n + x->value.n + x->headers.n) + RECORD_OVERHEAD_BYTES) <=
        l->bytes)
        return NULL;
    return arena_printf(&r->arena, "max.message.bytes=%d", (int)h->bytes);
}

static int batches_check(void *arg, struct backup_part *part, struct slice batches, struct strbuf *why)
{
    struct producing *x = arg;
    const struct restore_topic *t = part->topic->arg;
    const struct limits limits = limits_of(t);
    struct batch_head h;
    for (; batch_head_parse(batches, &h) == 0;
         batches = slice_of(batches.p + h.bytes, batches.n - (size_t)h.bytes)) {
        struct record_iter records;
        struct slice body;
        kp_writer_reset(&x->scratch);
        if (!h.count || !backup_batch_is_committed(part, &h) ||
            batch_body(batches.p, &h, UNPACKED_BYTES_MAX, &x->scratch, &body))
            continue;
        record_iter_init(&records, &h, body);
        for (struct record r; record_next(&records, &r);) {
            struct produced *p = part->arg;
            const char *needed = r.offset < part->start || p->count++ < p->present
                                     ? NULL
                                     : record_needs(x->restore, &limits, &h, &r);
            if (!needed) continue;
            strbuf_printf(
                why, "%.*s-%d would refuse the record at offset %lld. Restore it with --topic and --set %s",
                SLICE_ARGS(t->name), part->index, (long long)r.offset, needed);
            return ERR_INVALID_RECORD;
        }
    }
    return 0;
}

int restore_produce_check_records(struct restore *r)
{
    struct producing x = {.restore = r};
    for (struct restore_topic *t = r->topics; t < r->topics + r->topics_n; t++) {
        const struct limits l = limits_of(t);
        for (struct backup_part *part = t->from->parts; part < t->from->parts + t->from->parts_n; part++) {
            bool suspect = l.needs_key || l.oldest_ms > 0 || part->newest_ms > l.newest_ms ||
                           part->batch_bytes > l.bytes;
            part->next = suspect ? part->start : part->end;
            ((struct produced *)part->arg)->count = 0;
        }
    }
    strbuf_reset(&r->admin->why);
    int rc = backup_plan_replay(&r->plan, &(struct backup_visitor){batches_check, NULL, &x}, &r->admin->why);
    kp_writer_fini(&x.scratch);
    return rc;
}

/* ---- the run ---- */
static void positions_collect(struct restore *r)
{
    const struct kp_backup_point *point = &r->changes;
    for (int32_t i = 0; i < point->groups_n; i++)
        for (int32_t k = 0; k < point->groups[i].positions_n; k++) {
            const struct kp_backup_point_position *at = &point->groups[i].positions[k];
            struct produced *p = restore_topic_named(r, at->topic)->from->parts[at->partition].arg;
            p->positions = grown(p->positions, p->positions_n, &p->positions_cap,
                                 sizeof(struct kp_backup_point_position *));
            p->positions[p->positions_n++] = &point->groups[i].positions[k];
        }
}

static int64_t producer_id_of(const struct restore *r, const struct restore_topic *t)
{
    const struct slice name = t->from->stored->name;
    uint64_t h =
        hash_bytes((uint64_t)r->plan.step, r->plan.point.backup_id.b, sizeof r->plan.point.backup_id.b);
    h = hash_bytes(h ^ (uint64_t)r->plan.time_ms, name.p, name.n);
    return PRODUCER_ID_MIN + (int64_t)(h >> 16);
}

static void producer_open(struct restore *r, struct restore_topic *t, struct topic_producer *out)
{
    out->topic = t;
    out->batch_bytes_max = limits_of(t).bytes;
    producer_init(&out->producer, r->admin->c.client,
                  &(struct producer_conf){
                      .topic = t->name,
                      .partitions_n = t->from->parts_n,
                      .node = PRODUCER_LEADER,
                      .delivery = PRODUCER_IDEMPOTENT,
                      .acks = -1,
                      .broker_timeout_ms = r->admin->timeout_ms,
                      .batch_bytes = (size_t)min_i64(BATCH_BYTES, max_i64(limits_of(t).bytes / 2, 1)),
                      .acknowledged = batch_acknowledged});
    for (int32_t i = 0; i < t->from->parts_n; i++) {
        struct produced *p = t->from->parts[i].arg;
        t->ranges[i].end = p->present;
        producer_resume(&out->producer, producer_id_of(r, t), i, (int32_t)(p->present & INT32_MAX));
        positions_sort(p);
    }
}

static int produce_run(struct restore *r)
{
    struct producing x = {.restore = r,
                          .producers = arena_zalloc(&r->arena, (size_t)r->topics_n, sizeof *x.producers)};
    int rc = 0;
    for (int32_t at = 0, n; rc == 0 && at < r->topics_n; at += n) {
        n = restore_topics_at_once(r, at);
        rc = restore_topics_create(r, &r->topics[at], n, NULL);
    }
    if (rc) return rc;
    positions_collect(r);
    for (int32_t i = 0; i < r->topics_n; i++) producer_open(r, &r->topics[i], &x.producers[i]);
    rc = replay(&x);
    for (int32_t i = 0; i < r->topics_n; i++) {
        producer_fini(&x.producers[i].producer);
        for (int32_t k = 0; k < r->topics[i].from->parts_n; k++) {
            struct produced *p = r->topics[i].from->parts[k].arg;
            positions_translate(p, INT64_MAX);
            free(p->positions);
        }
    }
    if (rc == 0) rc = restore_groups(r);
    return rc ? rc : restore_settings_finish(r);
}

const struct restore_method restore_by_producing = {produce_check, produce_run};
