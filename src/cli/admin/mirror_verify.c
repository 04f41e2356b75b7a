/* `moldau mirror --verify`: reads each partition from both clusters, and compares the batches. Where
 * compaction has rewritten a batch on either side, the records that both still have are compared instead. */
#include "admin/mirror_int.h"
#include "client/reader.h"

#include <stdio.h>

#define EMPTY_FETCHES_MAX 60 /* below the high watermark, as quotas and tiered storage cause them */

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
};

static bool side_failed(struct side *s)
{
    int16_t error = s->reader.error ? s->reader.error : s->partition->error;
    if (s->reader.rc) strbuf_add_cstr(&s->why, s->reader.why);
    else if (error) strbuf_add_cstr(&s->why, kafka_error_text(error));
    else if (s->partition->malformed) strbuf_add_cstr(&s->why, "a batch is malformed");
    return s->why.n > 0;
}

/* Returns the partition's start offset, or -1 with why. */
static int64_t side_open(struct side *s, struct client *c, struct slice topic, int32_t index)
{
    *s = (struct side){0};
    reader_init(&s->reader, c,
                (struct reader_conf){
                    .node = READER_LEADER, .wait_ms = 500, .bytes_min = 1, .partition_bytes_max = 4 << 20});
    s->partition = reader_add(&s->reader, topic, index, 0);
    reader_seek(&s->reader, READER_EARLIEST, NULL);
    (void)reader_wait(&s->reader);
    if (!side_failed(s) && s->partition->offset < 0)
        strbuf_add_cstr(&s->why, "its start offset is not known");
    return s->why.n ? -1 : s->partition->offset;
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
        if (side_failed(s) || p->offset >= end || (empty && p->received && p->offset >= p->high_watermark))
            return;
        if (empty++ == EMPTY_FETCHES_MAX) strbuf_add_cstr(&s->why, "its fetches return nothing");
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

static void verify_partition(struct admin *a, struct admin *from, const struct mirror_topic *topic,
                             int32_t index, struct tally *t)
{
    const struct kp_mirror_status_response_progress *progress = topic->partitions[index];
    struct slice name = topic->copy->name;
    struct side copy, source;
    int64_t at = 0, start = side_open(&copy, a->c.client, name, index);
    start = max_i64(start, side_open(&source, from->c.client, name, index));
    copy.partition->offset = source.partition->offset = start;
    if (!progress && !copy.why.n) strbuf_add_cstr(&copy.why, "no leader reports on it");
    const char *difference =
        progress && !copy.why.n && !source.why.n
            ? compare(&copy, &source, progress->high_watermark, topic->copy->compacted, t, &at)
            : NULL;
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
    const struct cli_option options[] = {
        {"command-config", true, NULL, &source_config, source_config != NULL}, {0}};
    struct admin from;
    struct tally t = {0};
    const char *source = arena_printf(&a->c.arena, "%.*s", MIRROR_TEXT(s->mirror->source));
    if (admin_open(&from, options, source, NULL))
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
    admin_close(&from);
    return t.failed > 0;
}
