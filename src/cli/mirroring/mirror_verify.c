/* `moldau mirror --verify`: reads each partition from both clusters, and compares the batches. Where
 * compaction has rewritten a batch on either side, the records that both still have are compared instead,
 * and a second pass compares the last value of each key. */
#include "mirroring/mirror_int.h"
#include "base/hash.h"
#include "base/map.h"
#include "client/reader.h"
#include "os/blocking.h"

#include <stdio.h>
#include <stdlib.h>

#define EMPTY_FETCHES_MAX 60 /* below the high watermark, as quotas and tiered storage cause them */
#define CATCH_UP_MS 5000     /* for a copy to reach its source's end; once one fails, no other is awaited */
#define POLL_MS 20

/* One partition of one cluster. */
struct side {
    struct reader reader;
    struct reader_partition *partition;
    struct reader_batch batch;
    bool has_batch;
    struct strbuf why;
};
struct tally {
    int64_t batches, bytes, compacted, partitions, failed;
    int64_t patience_ms;
};

static bool side_failed(struct side *s)
{
    int16_t error = s->reader.error ? s->reader.error : s->partition->error;
    if (s->reader.rc) strbuf_add_cstr(&s->why, s->reader.why);
    else if (error) strbuf_add_cstr(&s->why, kafka_error_text(error));
    else if (s->partition->malformed) strbuf_add_cstr(&s->why, "a batch is malformed");
    return s->why.n > 0;
}

/* Moves to READER_EARLIEST or READER_LATEST, and returns that offset, or -1 with why. */
static int64_t side_seek(struct side *s, int64_t which)
{
    if (s->why.n) return -1;
    reader_seek(&s->reader, which, NULL);
    (void)reader_wait(&s->reader);
    if (!side_failed(s) && s->partition->offset < 0) strbuf_add_cstr(&s->why, "its offsets are not known");
    return s->why.n ? -1 : s->partition->offset;
}

/* Returns the partition's start offset, or -1 with why. */
static int64_t side_open(struct side *s, struct client *c, struct slice topic, int32_t index)
{
    *s = (struct side){0};
    reader_init(&s->reader, c,
                (struct reader_conf){
                    .node = READER_LEADER, .wait_ms = 500, .bytes_min = 1, .partition_bytes_max = 4 << 20});
    s->partition = reader_add(&s->reader, topic, index, 0);
    return side_seek(s, READER_EARLIEST);
}

static void side_close(struct side *s)
{
    reader_fini(&s->reader);
    strbuf_fini(&s->why);
}

/* Moves to the next batch that has records and begins below end. */
static void side_next(struct side *s, int64_t end)
{
    struct reader_partition *p = s->partition;
    s->has_batch = false;
    for (int empty = 0; !s->why.n;) {
        if (reader_next_batch(p, &s->batch)) {
            empty = 0;
            s->has_batch = s->batch.head.base_offset < end;
            if (s->batch.head.count || !s->has_batch) return;
            s->has_batch = false;
            continue;
        }
        if (side_failed(s) || p->offset >= end ||
            (empty && p->received &&
             p->offset >= (s->reader.conf.read_committed ? p->last_stable_offset : p->high_watermark)))
            return;
        if (empty++ == EMPTY_FETCHES_MAX) strbuf_add_cstr(&s->why, "its fetches return nothing");
        s->reader.conf.wait_ms =
            empty > 1 ? 5000 : 500; /* before 3.8, Kafka cancels a remote read after it */
        reader_fetch(&s->reader, NULL);
        (void)reader_wait(&s->reader);
    }
}

static bool bytes_equal(struct slice a, struct slice b)
{
    return !a.p == !b.p && slice_eq(a, b);
}

static bool common_records_equal(struct reader_batch *a, struct reader_batch *b)
{
    struct record x, y;
    bool more_x = reader_next_record(a, &x), more_y = reader_next_record(b, &y);
    while (more_x && more_y) {
        int64_t at_x = x.offset, at_y = y.offset;
        if (at_x == at_y && !(x.time_ms == y.time_ms && bytes_equal(x.key, y.key) &&
                              bytes_equal(x.value, y.value) && slice_eq(x.headers, y.headers)))
            return false;
        if (at_x <= at_y) more_x = reader_next_record(a, &x);
        if (at_y <= at_x) more_y = reader_next_record(b, &y);
    }
    return !a->err && !b->err;
}

/* Returns what differs first, or NULL. *at is its offset. */
static const char *compare(struct side *copy, struct side *source, int64_t end, bool compacted,
                           struct tally *t, int64_t *at)
{
    side_next(copy, end);
    side_next(source, end);
    while ((copy->has_batch || source->has_batch) && !copy->why.n && !source->why.n) {
        int64_t here = copy->has_batch ? copy->batch.head.base_offset : INT64_MAX;
        int64_t there = source->has_batch ? source->batch.head.base_offset : INT64_MAX;
        *at = min_i64(here, there);
        if (here <= there && !batch_crc_ok(copy->batch.bytes.p, copy->batch.head.bytes))
            return "the copy is damaged";
        if (here != there && !compacted)
            return here < there ? "the source lacks a batch" : "the copy lacks a batch";
        /* From the checksum on. A leader epoch may have been raised. */
        bool same = here == there && copy->batch.bytes.n == source->batch.bytes.n &&
                    memcmp(copy->batch.bytes.p + BATCH_AT_CRC, source->batch.bytes.p + BATCH_AT_CRC,
                           copy->batch.bytes.n - BATCH_AT_CRC) == 0;
        if (here == there && !same && !(compacted && common_records_equal(&copy->batch, &source->batch)))
            return "the batches differ";
        t->batches += same;
        t->bytes += same ? copy->batch.head.bytes : 0;
        t->compacted += !same;
        if (here <= there) side_next(copy, end);
        if (there <= here) side_next(source, end);
    }
    return NULL;
}

/* ---- the last value of each key ---- */
/* A key whose last value so far is on one side only. */
struct lone_key {
    uint64_t hash;
    int64_t offsets[2]; /* in the copy and in the source; -1: none */
};

static bool lone_key_eq(const void *value, const void *key)
{
    return ((const struct lone_key *)value)->hash == *(const uint64_t *)key;
}

/* side: the only one that has the record, or -1 if it settles the key. */
static void key_note(struct map *keys, const struct record *r, int side)
{
    if (!r->key.p) return; /* compaction drops it */
    uint64_t hash = hash_bytes(0, r->key.p, r->key.n);
    struct lone_key *k = map_get(keys, hash, &hash, lone_key_eq);
    if (!k && side < 0) return;
    if (!k) {
        map_put(keys, hash, k = xmalloc(sizeof *k));
        *k = (struct lone_key){hash, {-1, -1}};
    }
    if (side >= 0) k->offsets[side] = r->value.p ? r->offset : -1;
    if (side < 0 || max_i64(k->offsets[0], k->offsets[1]) < 0) free(map_del(keys, hash, &hash, lone_key_eq));
}

/* Takes the next committed record below end; after the last one, its offset is INT64_MAX. */
static void side_record(struct side *s, int64_t end, struct record *out)
{
    while (!s->has_batch || !reader_next_record(&s->batch, out)) {
        if (s->has_batch && s->batch.err) strbuf_add_cstr(&s->why, "a batch is damaged");
        side_next(s, end);
        if (s->has_batch) continue;
        *out = (struct record){.offset = INT64_MAX};
        return;
    }
}

static const char *compare_keys(struct side *copy, struct side *source, int64_t start, int64_t *at)
{
    struct side *sides[] = {copy, source};
    struct record r[2];
    struct map keys;
    const char *difference = NULL;
    map_init(&keys);
    copy->reader.conf.read_committed = source->reader.conf.read_committed = true;
    int64_t end = side_seek(copy, READER_LATEST);
    end = min_i64(end, side_seek(source, READER_LATEST));
    for (int i = 0; i < 2; i++) {
        sides[i]->partition->offset = start;
        sides[i]->has_batch = false;
        side_record(sides[i], end, &r[i]);
    }
    for (int64_t offset; (offset = min_i64(r[0].offset, r[1].offset)) < INT64_MAX;) {
        int first = r[1].offset < r[0].offset;
        key_note(&keys, &r[first], r[0].offset == r[1].offset ? -1 : first);
        for (int i = 0; i < 2; i++)
            if (r[i].offset == offset) side_record(sides[i], end, &r[i]);
    }
    /* Compaction may have dropped a value in favor of one that was written meanwhile. */
    int64_t later_end = keys.n ? side_seek(source, READER_LATEST) : end;
    source->partition->offset = end;
    for (side_record(source, later_end, r); r->offset < INT64_MAX; side_record(source, later_end, r))
        key_note(&keys, r, -1);
    MAP_FOREACH(it, struct lone_key, k, &keys)
    {
        int side = k->offsets[1] > k->offsets[0];
        if (!difference || k->offsets[side] < *at) {
            *at = k->offsets[side];
            difference = side ? "the copy lacks the last value of a key" : "a key is alive only in the copy";
        }
        free(k);
    }
    map_fini(&keys);
    return copy->why.n || source->why.n ? NULL : difference;
}

/* ---- partitions ---- */
/* Returns the copy's end, once that has reached the source's or the patience has run out. */
static int64_t end_await(struct side *copy, int64_t source_end, struct tally *t)
{
    int64_t end;
    for (; (end = side_seek(copy, READER_LATEST)) >= 0 && end < source_end && t->patience_ms > 0;
         t->patience_ms -= POLL_MS)
        os_sleep_ms(POLL_MS);
    return end;
}

static void verify_partition(struct admin *a, struct admin *from, const struct mirror_topic *topic,
                             int32_t index, struct tally *t)
{
    const struct kp_mirror_status_response_progress *progress = topic->partitions[index];
    struct slice name = topic->copy->name;
    struct side copy, source;
    bool stopped = topic->copy->stopped.p || (progress && progress->fatal);
    int64_t at = 0, compacted = t->compacted, patience_ms = t->patience_ms;
    int64_t copy_start = side_open(&copy, a->c.client, name, index);
    int64_t source_start = side_open(&source, from->c.client, name, index);
    int64_t source_end = side_seek(&source, READER_LATEST), start = max_i64(copy_start, source_start);
    if (!progress && !copy.why.n) strbuf_add_cstr(&copy.why, "no leader reports on it");
    int64_t end = end_await(&copy, stopped || !progress || progress->problem.p ? 0 : source_end, t);
    if (end >= source_end) t->patience_ms = patience_ms;
    copy.partition->offset = source.partition->offset = start;
    const char *difference = compare(&copy, &source, end, topic->copy->compacted, t, &at);
    if (!difference && t->compacted > compacted) difference = compare_keys(&copy, &source, start, &at);
    if (!difference && !copy.why.n && !source.why.n) {
        at = source_start < copy_start ? source_start : end;
        if (source_start < copy_start) difference = "the copy lacks the source's first records";
        else if (stopped) difference = "the copy has stopped";
        else if (end < source_end) difference = "the copy lacks the records from there on";
        else if (end > source_end && end > side_seek(&source, READER_LATEST) && !source.why.n)
            difference = "the source ends earlier";
    }
    if (difference)
        printf("%.*s-%d differs at offset %lld: %s.\n", MIRROR_TEXT(name), index, (long long)at, difference);
    else if (copy.why.n || source.why.n)
        printf("%.*s-%d cannot be read %s: %s.\n", MIRROR_TEXT(name), index,
               copy.why.n ? "here" : "at the source", copy.why.n ? copy.why.s : source.why.s);
    t->failed += difference || copy.why.n || source.why.n;
    t->partitions++;
    side_close(&copy);
    side_close(&source);
}

int mirror_verify(struct admin *a, const struct mirror_survey *s, const char *source_config)
{
    struct admin from;
    struct tally t = {.patience_ms = s->mirror->state == MIRROR_ACTIVE ? CATCH_UP_MS : 0};
    const char *source = arena_printf(&a->c.arena, "%.*s", MIRROR_TEXT(s->mirror->source));
    if (mirror_source_open(&from, s->mirror, source_config))
        cli_die("Cannot read the source at %s: %s\nBrokers never reveal its login, so --verify needs "
                "--source-config "
                "too.",
                source, strbuf_cstr(&from.why));
    for (int32_t i = 0; i < s->mirror->copies_n; i++) {
        const struct mirror_topic *topic = &s->topics[i];
        bool gone = topic->copy->num_partitions && topic->partitions[0] && topic->partitions[0]->gone;
        if (gone)
            printf("Topic %.*s is not compared: it was deleted at the source.\n",
                   MIRROR_TEXT(topic->copy->name));
        for (int32_t k = 0; !gone && k < topic->copy->num_partitions; k++)
            verify_partition(a, &from, topic, k, &t);
    }
    printf("Partitions that match the source: %lld of %lld. Equal batches: %lld, with %lld bytes.\n",
           (long long)(t.partitions - t.failed), (long long)t.partitions, (long long)t.batches,
           (long long)t.bytes);
    if (t.compacted)
        printf("Batches that compaction has changed on either side: %lld.\n", (long long)t.compacted);
    t.failed += !mirror_state_compare(a, &from, s);
    admin_close(&from);
    return t.failed > 0;
}
