/* Small backups in memory. `./simulate --backup` tries random ones, with faults. */
#include "backup/audit.h"
#include "backup/plan.h"
#include "backup/upkeep.h"
#include "backup/writer.h"
#include "base/test.h"
#include "kp/batch.h"
#include "store/store_memory.h"

#define PRODUCER 7
enum { A, B, PARTITIONS };

/* A writer that backs up one topic. */
struct source {
    struct backup_writer writer;
    struct kp_backup_point_partition parts[PARTITIONS];
    struct strbuf why;
};

static void source_open(struct source *x, struct store *s)
{
    struct arena a = {0};
    struct kp_backup_point point;
    *x = (struct source){.writer.store = s};
    ASSERT(backup_writer_open(&x->writer, &a, &point, &x->why) == 0);
    for (int i = 0; i < PARTITIONS; i++)
        if (point.topics_n) x->parts[i] = point.topics->partitions[i];
        else backup_stream_start(&x->writer, &x->parts[i], 0, 1);
    arena_fini(&a);
}

static void source_close(struct source *x)
{
    backup_writer_close(&x->writer);
    strbuf_fini(&x->why);
}

static void source_finish(struct source *x)
{
    store_close(x->writer.store);
    source_close(x);
}

/* Copies one record or marker. The kind is that of an event. */
static void source_add(struct source *x, int part, int kind, int16_t epoch, int64_t time_ms)
{
    static const uint8_t value[6];
    struct batch_builder b;
    struct kp_writer w = {0};
    batch_builder_init(&b);
    b.base_offset = x->parts[part].copied_offset;
    b.attributes = BATCH_TRANSACTIONAL;
    b.producer_id = PRODUCER;
    b.producer_epoch = epoch;
    if (kind == BACKUP_RECORDS) batch_add(&b, time_ms, KP_EMPTY, KP_EMPTY, NULL, 0);
    else batch_add_control(&b, time_ms, (int16_t)kind, slice_of(value, sizeof value));
    ASSERT(batch_finish(&b, &w) == 0);
    ASSERT(backup_writer_add(&x->writer, &x->parts[part], kp_writer_slice(&w), &x->why) == 0);
    kp_writer_fini(&w);
    batch_builder_fini(&b);
}

/* Copies one partition's part of a transaction of the old protocol, whose record has an old event time. */
static void piece_add(struct source *x, int part, int64_t marker_ms)
{
    source_add(x, part, BACKUP_RECORDS, 0, 1);
    source_add(x, part, BACKUP_COMMIT, 0, marker_ms);
}

static int source_commit_at(struct source *x, int64_t time_ms, int64_t end_a, int64_t end_b)
{
    struct kp_backup_point_topic t = {
        .name = slice_cstr("t"), .replication_factor = 1, .partitions = x->parts, .partitions_n = PARTITIONS};
    const struct kp_backup_point point = {
        .cluster_id = KP_EMPTY, .time_ms = time_ms, .topics = &t, .topics_n = 1};
    x->parts[A].end_offset = end_a;
    x->parts[B].end_offset = end_b;
    return backup_writer_commit(&x->writer, &point, true, &x->why);
}

static int source_commit(struct source *x, int64_t time_ms)
{
    return source_commit_at(x, time_ms, x->parts[A].copied_offset, x->parts[B].copied_offset);
}

static int source_expire(struct source *x, int64_t since_ms)
{
    struct backup_tally deleted = {0};
    return backup_expire(x->writer.store, since_ms, &deleted, &x->why);
}

static int batches_spell(void *texts, struct backup_part *part, struct slice in, struct strbuf *why)
{
    struct batch_head h;
    (void)why;
    for (; batch_head_parse(in, &h) == 0; in = slice_of(in.p + h.bytes, in.n - (size_t)h.bytes)) {
        int kind = BACKUP_RECORDS;
        int32_t coordinator_epoch;
        ASSERT(batch_crc_ok(in.p, h.bytes));
        if (h.attributes & BATCH_CONTROL) ASSERT(batch_control(in.p, &h, &kind, &coordinator_epoch) == 0);
        strbuf_add_char((struct strbuf *)texts + part->index, "ACr"[kind]);
    }
    return 0;
}

/* Returns the error message, or the partitions with a letter for each batch: r for a record, C for a commit
 * marker and A for an abort marker. The text is valid until the next call for this source. */
static const char *restored(struct source *x, int64_t time_ms)
{
    struct backup_plan plan = {0};
    struct strbuf texts[PARTITIONS] = {0};
    strbuf_reset(&x->why);
    int rc = backup_plan_open(&plan, x->writer.store, (struct backup_moment){.time_ms = time_ms}, &x->why);
    if (rc == 0) plan.topics->wanted = true;
    if (rc == 0) rc = backup_plan_make(&plan, &x->why);
    if (rc == 0)
        rc = backup_plan_replay(&plan, &(struct backup_visitor){batches_spell, NULL, texts}, &x->why);
    if (rc == 0) strbuf_printf(&x->why, "%s|%s", strbuf_cstr(&texts[A]), strbuf_cstr(&texts[B]));
    if (plan.estimated) strbuf_add_cstr(&x->why, " estimated");
    for (int i = 0; i < PARTITIONS; i++) strbuf_fini(&texts[i]);
    backup_plan_close(&plan);
    return strbuf_cstr(&x->why);
}

static void finding_add(void *text, const char *finding)
{
    strbuf_printf(text, "%s;", finding);
}

static const char *verified(struct source *x)
{
    struct backup_tally read = {0};
    struct strbuf why = {0};
    strbuf_reset(&x->why);
    if (backup_verify(x->writer.store, finding_add, &x->why, &read, &why) == 0)
        strbuf_add_cstr(&x->why, "sound");
    strbuf_fini(&why);
    return strbuf_cstr(&x->why);
}

TEST(a_transaction_with_a_marker_beyond_the_cut_is_aborted_everywhere)
{
    struct source x;
    source_open(&x, store_memory_open(NULL, NULL));
    piece_add(&x, B, 100);
    piece_add(&x, A, 101);
    piece_add(&x, A, 200);
    piece_add(&x, B, 201);
    CHECK_INT(source_commit_at(&x, 200, 4, 3), 0);
    CHECK_STR(restored(&x, 0), "rCrA|rCr");
    CHECK_INT(source_commit(&x, 300), 0);
    CHECK_STR(restored(&x, 0), "rCrC|rCrC");
    CHECK_STR(restored(&x, 100), "r|rAr");
    source_finish(&x);
}

TEST(markers_of_one_millisecond_stay_together)
{
    struct source x;
    source_open(&x, store_memory_open(NULL, NULL));
    piece_add(&x, A, 100);
    piece_add(&x, B, 101);
    piece_add(&x, A, 101);
    CHECK_INT(source_commit_at(&x, 200, 3, 2), 0);
    CHECK_STR(restored(&x, 0), "rAr|rA");
    source_finish(&x);
}

TEST(a_pause_stands_in_for_an_unknown_boundary)
{
    struct source x;
    source_open(&x, store_memory_open(NULL, NULL));
    piece_add(&x, B, 100);
    piece_add(&x, A, 50000);
    piece_add(&x, B, 50001);
    CHECK_INT(source_commit_at(&x, 50000, 2, 3), 0);
    CHECK_STR(restored(&x, 0), "rA|rCr estimated");
    source_finish(&x);
}

TEST(a_very_late_marker_is_not_taken_for_the_next_transaction)
{
    struct source x;
    source_open(&x, store_memory_open(NULL, NULL));
    piece_add(&x, A, 90000);
    source_add(&x, A, BACKUP_RECORDS, 0, 90010);
    source_add(&x, B, BACKUP_RECORDS, 0, 90010);
    source_add(&x, A, BACKUP_COMMIT, 0, 90020);
    source_add(&x, B, BACKUP_COMMIT, 0, 125000);
    CHECK_INT(source_commit(&x, 130000), 0);
    CHECK_STR(restored(&x, 110000), "rCrA|r");
    source_finish(&x);
}

TEST(clocks_do_not_matter_if_each_transaction_has_an_epoch)
{
    struct source x;
    source_open(&x, store_memory_open(NULL, NULL));
    source_add(&x, A, BACKUP_RECORDS, 0, 5000);
    source_add(&x, B, BACKUP_RECORDS, 0, 5000);
    source_add(&x, A, BACKUP_COMMIT, 1, 4000);
    source_add(&x, B, BACKUP_COMMIT, 1, 5001);
    CHECK_INT(source_commit_at(&x, 5000, 2, 1), 0);
    CHECK_STR(restored(&x, 0), "rA|r");
    source_finish(&x);
}

TEST(an_imported_producer_with_the_same_id_keeps_its_transactions_in_a_point_without_origins)
{
    struct source x;
    source_open(&x, store_memory_open(NULL, NULL));
    for (int16_t epoch = 0; epoch < 3; epoch++) {
        source_add(&x, A, BACKUP_RECORDS, epoch, 1);
        source_add(&x, A, BACKUP_COMMIT, (int16_t)(epoch + 1), 100 + epoch);
    }
    for (int part = A; part < PARTITIONS; part++) {
        source_add(&x, part, BACKUP_RECORDS, 1, 1);
        source_add(&x, part, BACKUP_COMMIT, 2, 9000 + part);
    }
    CHECK_INT(source_commit_at(&x, 9000, 8, 1), 0);
    CHECK_STR(restored(&x, 0), "rCrCrCrA|r");
    CHECK_STR(restored(&x, 100), "rCr|r");
    source_finish(&x);
}

TEST(a_partition_that_the_next_point_replaces_holds_transactions_back)
{
    struct source x;
    source_open(&x, store_memory_open(NULL, NULL));
    piece_add(&x, A, 100);
    CHECK_INT(source_commit(&x, 200), 0);
    backup_stream_start(&x.writer, &x.parts[A], 0, 400);
    piece_add(&x, A, 100);
    piece_add(&x, A, 300);
    source_add(&x, B, BACKUP_RECORDS, 0, 299);
    source_add(&x, B, BACKUP_COMMIT, 0, 300);
    CHECK_INT(source_commit(&x, 400), 0);
    CHECK_STR(restored(&x, 350), "rC|rA");
    CHECK_STR(restored(&x, 400), "rCrC|rC");
    source_finish(&x);
}

TEST(a_second_writer_is_refused_even_after_its_step_has_expired)
{
    struct source x, late;
    source_open(&x, store_memory_open(NULL, NULL));
    CHECK_INT(source_commit(&x, 100), 0);
    for (int64_t steps = 1; steps <= 3; steps++) {
        source_open(&late, x.writer.store);
        for (int64_t i = 0; i < steps; i++) {
            CHECK_INT(source_commit(&x, 100 * x.writer.step), 0);
            if (steps > 1) CHECK_INT(source_expire(&x, INT64_MAX), 0);
        }
        piece_add(&late, A, 1000);
        CHECK_INT(source_commit(&late, 1000), ERR_EXISTS);
        CHECK(strstr(strbuf_cstr(&late.why), "another process is writing"));
        source_close(&late);
    }
    CHECK_STR(verified(&x), "sound");
    source_finish(&x);
}

TEST(expiry_deletes_only_what_retention_has_removed)
{
    struct source x;
    struct store_listing packs = {0};
    source_open(&x, store_memory_open(NULL, NULL));
    for (int64_t i = 0; i < 4; i++) {
        piece_add(&x, A, 100 * i + 50);
        backup_stream_trim(&x.parts[A], 2 * i - 2);
        CHECK_INT(source_commit(&x, 100 * i + 100), 0);
    }
    CHECK_INT(source_expire(&x, 350), 0);
    CHECK_INT(store_list(x.writer.store, "data/", &packs, &x.why), 0);
    CHECK_INT(packs.n, 3);
    CHECK_STR(restored(&x, 350), "rCrCrC|");
    CHECK_STR(verified(&x), "sound");
    store_listing_fini(&packs);
    source_finish(&x);
}

TEST(damage_is_named)
{
    struct source x;
    struct strbuf bytes = {0};
    source_open(&x, store_memory_open(NULL, NULL));
    struct store *s = x.writer.store;
    piece_add(&x, A, 100);
    CHECK_INT(source_commit(&x, 100), 0);
    piece_add(&x, B, 101);
    CHECK_INT(source_commit_at(&x, 101, 2, 0), 0);
    struct backup_key index = backup_key_of_index(2), pack = backup_key_of_pack(1, x.writer.index.run, 0);

    CHECK_INT(store_get(s, pack.text, 1000, &bytes, &x.why), 0);
    CHECK_INT(store_put(s, pack.text, slice_of(bytes.s, bytes.n - 1), &x.why), 0);
    CHECK(strstr(restored(&x, 0), "it is truncated"));
    bytes.s[0] ^= 1;
    CHECK_INT(store_put(s, pack.text, strbuf_slice(&bytes), &x.why), 0);
    CHECK(strstr(restored(&x, 0), "fails its checksum"));
    CHECK(strstr(verified(&x), "fails its checksum"));
    bytes.s[0] ^= 1;
    CHECK_INT(store_put(s, pack.text, strbuf_slice(&bytes), &x.why), 0);

    /* This index has only what lies beyond the ends, but that shows a split transaction. */
    CHECK_STR(restored(&x, 0), "rA|");
    CHECK_INT(store_delete(s, index.text, &x.why), 0);
    CHECK_STR(restored(&x, 0), "memory is damaged: no index has offsets 0 to 1 of t-1");
    CHECK_STR(verified(&x), "point 2 lacks records of t-1;");
    strbuf_fini(&bytes);
    source_finish(&x);
}

TEST(verifying_names_exactly_the_partitions_that_a_pack_has_lost)
{
    struct source x;
    struct strbuf bytes = {0};
    source_open(&x, store_memory_open(NULL, NULL));
    struct store *s = x.writer.store;
    piece_add(&x, A, 100);
    piece_add(&x, B, 100);
    CHECK_INT(source_commit(&x, 100), 0);
    struct backup_key pack = backup_key_of_pack(1, x.writer.index.run, 0);
    CHECK_INT(store_get(s, pack.text, 1000, &bytes, &x.why), 0);
    CHECK_INT(store_put(s, pack.text, slice_of(bytes.s, bytes.n - 1), &x.why), 0);
    CHECK(strstr(verified(&x), "lacks records of t-1;"));
    bytes.s[0] ^= 1;
    CHECK_INT(store_put(s, pack.text, strbuf_slice(&bytes), &x.why), 0);
    CHECK(strstr(verified(&x), "lacks records of t-0;"));
    CHECK_INT(store_delete(s, pack.text, &x.why), 0);
    CHECK(strstr(verified(&x), "lacks records of t-0, t-1;"));
    strbuf_fini(&bytes);
    source_finish(&x);
}

TEST(an_audit_in_parts_tells_a_loss_from_what_expires_meanwhile)
{
    struct source x;
    struct backup_audit audit = {0};
    struct kp_backup_point_topic t = {.partitions = x.parts, .partitions_n = PARTITIONS};
    int calls = 0;
    source_open(&x, store_memory_open(NULL, NULL));
    struct store *s = x.writer.store;
    for (int64_t step = 1; step <= 5; step++) {
        piece_add(&x, step <= 3 ? A : B, step);
        CHECK_INT(source_commit(&x, step), 0);
    }
    CHECK_INT(store_delete(s, backup_key_of_pack(4, x.writer.index.run, 0).text, &x.why), 0);
    CHECK_INT(backup_audit_begin(&audit, s, &(struct kp_backup_point){.topics = &t, .topics_n = 1}, &x.why),
              0);
    backup_stream_trim(&x.parts[A], 4);
    for (; audit.running && calls < 10; calls++) {
        piece_add(&x, A, 100 + calls);
        CHECK_INT(source_commit(&x, 100 + calls), 0);
        CHECK_INT(source_expire(&x, INT64_MAX), 0);
        CHECK_INT(backup_audit_continue(&audit, 1, &x.why), 0);
    }
    CHECK_INT(calls, 5);
    CHECK(backup_audit_loss(&audit, x.parts[A].stream, 3));
    CHECK(!backup_audit_loss(&audit, x.parts[A].stream, 4));
    CHECK(backup_audit_loss(&audit, x.parts[B].stream, 1));
    CHECK(!backup_audit_loss(&audit, x.parts[B].stream, 2));
    backup_audit_fini(&audit);
    source_finish(&x);
}

TEST_MAIN
