/* The records and the manifest are those that Apache Kafka 4.3.1 and Aiven's plug-in 1.0.0 wrote for one
 * segment. */
#include "base/percent.h"
#include "base/test.h"
#include "store/store_memory.h"
#include "tiered/ledger.h"
#include "tiered/lineage.h"
#include "tiered/tiered_int.h"

#define SEGMENT "02743729938abe8e45eea14904d226b439fc0000000000ce7819f8b4f8404697f1359caeef4c1000"
#define KEY "t-NymTir6ORe6hSQTSJrQ5_A/0/00000000000000000000-zngZ-LT4QEaX8TWcru9MEA"
#define LOG_BYTES 700001

static const char started[] =
    "010000" SEGMENT "0000000000000000000000000000000f00000001000001a2b0a754ff000001a2b0a75d77"
    "020000000000000000000000000000003f4d000001000101";
static const char finished[] = "010100" SEGMENT "00000001000001a2b0a77028000100";
static const char manifest[] =
    "{\"version\":\"1\",\"chunkIndex\":{\"type\":\"fixed\",\"originalChunkSize\":4194304,"
    "\"originalFileSize\":16205,"
    "\"transformedChunkSize\":4194304,\"finalTransformedChunkSize\":16205},"
    "\"segmentIndexes\":{\"offset\":{\"position\":0,\"size\":0},\"timestamp\":{\"position\":0,\"size\":12},"
    "\"producerSnapshot\":{\"position\":12,\"size\":56},\"leaderEpoch\":{\"position\":68,\"size\":8},"
    "\"transaction\":null},\"compression\":false,\"remoteLogSegmentMetadata\":{\"remoteLogSegmentId\":{"
    "\"topicIdPartition\":{\"topicId\":\"NymTir6ORe6hSQTSJrQ5_A\",\"topicPartition\":{\"topic\":\"t\","
    "\"partition\":0}},"
    "\"id\":\"zngZ-LT4QEaX8TWcru9MEA\"},\"startOffset\":0,\"endOffset\":15,\"maxTimestampMs\":1798260086015,"
    "\"brokerId\":1,\"eventTimestampMs\":1798260088183,\"segmentLeaderEpochs\":{\"0\":0},\"txnIdxEmpty\":"
    "true}}";

/* Every test may use these. */
static struct arena arena;
static struct strbuf text, why;

static struct slice unhex(const char *hex)
{
    size_t n = strlen(hex) / 2;
    uint8_t *p = arena_alloc(&arena, n);
    for (size_t i = 0; i < n; i++)
        p[i] = (uint8_t)(hex_digit((uint8_t)hex[2 * i]) * 16 + hex_digit((uint8_t)hex[2 * i + 1]));
    return slice_of(p, n);
}

static struct tiered_event event_of(const char *hex)
{
    struct tiered_event e;
    ASSERT(tiered_event_read(unhex(hex), &arena, &e) == 0);
    return e;
}

static bool writes_as(const struct tiered_event *e, const char *hex)
{
    strbuf_reset(&text);
    tiered_event_write(e, &text);
    return slice_eq(strbuf_slice(&text), unhex(hex));
}

TEST(kafkas_records_are_read_and_written_alike)
{
    struct tiered_event e = event_of(started), update = event_of(finished);
    CHECK(e.kind == TIERED_EVENT_NEW && e.state == TIERED_COPY_STARTED && e.txn_index_empty && !e.custom.p);
    CHECK(e.end_offset == 15 && e.bytes == 16205 && e.epochs_n == 1 && e.max_time_ms == 1798260086015);
    CHECK(update.kind == TIERED_EVENT_UPDATE && update.state == TIERED_COPY_FINISHED);
    CHECK(writes_as(&e, started));
    CHECK(writes_as(&update, finished));
}

TEST(the_ledger_follows_a_segment_until_it_is_deleted)
{
    struct tiered_ledger l = {0};
    struct tiered_event e = event_of(finished);
    tiered_ledger_add(&l, unhex(finished));
    CHECK(!tiered_ledger_find(&l, e.id.segment));
    tiered_ledger_add(&l, unhex(started));
    tiered_ledger_add(&l, unhex(finished));
    tiered_ledger_add(&l, unhex(started));
    CHECK_INT(tiered_ledger_find(&l, e.id.segment)->state, TIERED_COPY_FINISHED);
    e.state = TIERED_DELETE_FINISHED;
    strbuf_reset(&text);
    tiered_event_write(&e, &text);
    tiered_ledger_add(&l, strbuf_slice(&text));
    CHECK(l.segments.n == 0 && l.unreadable == 0);
    tiered_ledger_fini(&l);
}

TEST(invalid_records_are_refused)
{
    const struct tiered_epoch falling[] = {{2, 0}, {1, 5}};
    struct tiered_event wrong[6], e;
    struct slice whole = unhex(started);
    for (size_t i = 0; i < NELEMS(wrong); i++) wrong[i] = event_of(started);
    wrong[0].id.topic = slice_cstr("../t");
    wrong[1].start_offset = 16;
    wrong[2].bytes = -1;
    wrong[3].epochs_n = 0;
    wrong[4].epochs = falling;
    wrong[4].epochs_n = 2;
    wrong[5].id.partition = -1;
    for (size_t i = 0; i < NELEMS(wrong); i++) {
        strbuf_reset(&text);
        tiered_event_write(&wrong[i], &text);
        CHECK_INT(tiered_event_read(strbuf_slice(&text), &arena, &e), ERR_FORMAT);
    }
    while (whole.n--) CHECK_INT(tiered_event_read(whole, &arena, &e), ERR_FORMAT);
}

/* The leader of epoch 2 was elected uncleanly: it continued epoch 0 at offset 150, and had never seen
 * epoch 1. */
TEST(the_newest_leaders_epochs_choose_among_overlapping_segments)
{
    static const struct tiered_epoch zero[] = {{0, 0}}, one[] = {{0, 50}, {1, 100}}, late[] = {{0, 90}},
                                     two[] = {{2, 150}}, last[] = {{2, 300}};
    const struct tiered_event v[] = {{.start_offset = 50, .end_offset = 399, .epochs = one, .epochs_n = 2},
                                     {.start_offset = 0, .end_offset = 59, .epochs = zero, .epochs_n = 1},
                                     {.start_offset = 90, .end_offset = 169, .epochs = late, .epochs_n = 1},
                                     {.start_offset = 150, .end_offset = 199, .epochs = two, .epochs_n = 1},
                                     {.start_offset = 300, .end_offset = 349, .epochs = last, .epochs_n = 1}};
    const struct tiered_piece wanted[] = {
        {&v[1], 10, 60}, {&v[0], 60, 100}, {&v[2], 100, 150}, {&v[3], 150, 200}, {&v[4], 300, 350}};
    struct tiered_piece pieces[NELEMS(v)];
    struct tiered_history h;
    for (size_t i = 0; i < NELEMS(v); i++) pieces[i].segment = &v[i];
    CHECK(tiered_is_newer(&v[4], &v[0]) && tiered_is_newer(&v[4], &v[3]));
    CHECK_INT(tiered_history_read(slice_cstr("0\n2\n2 10\n0 150\n"), &v[4], &arena, &h), ERR_FORMAT);
    CHECK_INT(tiered_history_read(slice_cstr("0\n2\n0 10\n2 150\n"), &v[4], &arena, &h), 0);
    CHECK_INT(tiered_pieces_choose(&h, pieces, NELEMS(v)), NELEMS(wanted));
    CHECK(memcmp(pieces, wanted, sizeof wanted) == 0);
}

static const char *key_of(const char *prefix, const char *custom)
{
    struct tiered_event e = event_of(started);
    strbuf_reset(&text);
    tiered_key(&(struct tiered_place){.key_prefix = prefix}, &e.id, 0, unhex(custom), &text);
    return text.s;
}

TEST(custom_metadata_overrides_the_prefix_and_the_key)
{
    CHECK_STR(key_of("p", ""), "p" KEY);
    CHECK_STR(key_of("p", "01000107"), "p" KEY);
    CHECK_STR(key_of("p", "02000107010303712f"), "q/" KEY);
    CHECK_STR(key_of("p", "01010101"), KEY);
    CHECK_STR(key_of("p", "010202026b"), "pk");
    CHECK_STR(key_of("p", "020202026b"), "p" KEY);
}

TEST(a_key_is_parsed)
{
    struct tiered_event e = event_of(started);
    struct tiered_id id;
    int64_t start;
    const char *suffix;
    CHECK(tiered_key_parse("a-" KEY ".indexes", &id, &start, &suffix));
    CHECK(slice_eq_cstr(id.topic, "a-t") && uuid_eq(id.segment, e.id.segment) &&
          uuid_eq(id.topic_id, e.id.topic_id));
    CHECK_STR(suffix, ".indexes");
    CHECK(!tiered_key_parse(KEY ".tmp", &id, &start, &suffix) &&
          !tiered_key_parse("x/" KEY ".log", &id, &start, &suffix));
}

TEST(the_plugins_manifest_is_read_and_written_alike)
{
    struct tiered_manifest *m;
    CHECK_INT(tiered_manifest_read(slice_cstr(manifest), &m, &why), 0);
    CHECK(writes_as(tiered_manifest_event(m), started));
    strbuf_reset(&text);
    CHECK_INT(tiered_manifest_write(m, &text), 0);
    CHECK_STR(text.s, manifest);
    tiered_manifest_free(m);
}

TEST(an_encrypted_segment_is_refused_by_name)
{
    struct tiered_manifest *m;
    const char *encrypted = arena_printf(&arena, "{\"encryption\":{\"dataKey\":\"k:AA==\"},%s", manifest + 1);
    CHECK_INT(tiered_manifest_read(slice_cstr(encrypted), &m, &why), ERR_FORMAT);
    CHECK(strstr(why.s, "encrypted"));
}

/* A segment in a temporary directory, uploaded. */
struct upload {
    char dir[32];
    struct store *store;
    struct tiered_place place;
    struct tiered_event event;
    struct slice indexes[TIERED_INDEXES_N];
    uint8_t *log;
    int fd;
};

static const char *upload_path(const struct upload *u, const char *name)
{
    return arena_printf(&arena, "%s/%s", u->dir, name);
}

static int upload_run(struct upload *u)
{
    return tiered_upload(u->store, &u->place, &u->event, u->fd, u->indexes, &why);
}

static void upload_init(struct upload *u, struct store *memory, int32_t chunk_bytes, bool compress)
{
    *u = (struct upload){
        .dir = "/tmp/moldau-tiered-XXXXXX",
        .place = {{.dots = true, .memory = memory, .marker = ".marker"}, "", chunk_bytes, compress},
        .event = event_of(started),
        .indexes = {{0}, slice_cstr("time"), slice_cstr("producers"), slice_cstr("epochs")},
        .log = arena_alloc(&arena, LOG_BYTES)};
    ASSERT(mkdtemp(u->dir));
    u->place.store.url = upload_path(u, "store");
    u->event.bytes = LOG_BYTES;
    for (size_t i = 0; i < LOG_BYTES; i++) u->log[i] = (uint8_t)(i * i / 1001);
    u->fd = os_open(NULL, upload_path(u, "segment"), OS_READ | OS_WRITE | OS_CREATE);
    ASSERT(os_pwrite(NULL, u->fd, u->log, LOG_BYTES, 0) == 0);
    ASSERT(os_mkdir(NULL, u->place.store.url) == 0);
    ASSERT(os_write_file_over(NULL, upload_path(u, "store/.marker"), "", 0) == 0);
    ASSERT(store_open(NULL, &u->place.store, &u->store, &why) == 0);
    ASSERT(upload_run(u) == 0);
}

static void upload_fini(struct upload *u)
{
    store_close(u->store);
    os_close(NULL, u->fd);
    ASSERT(os_remove_tree(NULL, u->dir) == 0);
}

static void upload_read_back(const struct upload *u)
{
    static const size_t ranges[][2] = {{0, LOG_BYTES},   {0, 1},           {99999, 2},
                                       {100000, 100000}, {123456, 400000}, {LOG_BYTES - 1, 1}};
    struct tiered_manifest *m;
    struct tiered_indexes indexes = {0};
    CHECK_INT(tiered_manifest_get(u->store, KEY, &m, &why), 0);
    CHECK_INT(tiered_manifest_log_bytes(m), LOG_BYTES);
    CHECK_INT(tiered_indexes_get(u->store, KEY, m, &indexes, &why), 0);
    for (int i = 0; i < TIERED_INDEXES_N; i++) CHECK(slice_eq(indexes.v[i], u->indexes[i]));
    for (size_t i = 0; i < NELEMS(ranges); i++) {
        CHECK_INT(tiered_log_get(u->store, KEY, m, (int64_t)ranges[i][0], ranges[i][1], &text, &why), 0);
        CHECK(slice_eq(strbuf_slice(&text), slice_of(u->log + ranges[i][0], ranges[i][1])));
    }
    CHECK_INT(tiered_log_get(u->store, KEY, m, LOG_BYTES, 1, &text, &why), ERR_FORMAT);
    CHECK_INT(store_put(u->store, KEY ".log", slice_cstr("short"), &why), 0);
    CHECK_INT(tiered_log_get(u->store, KEY, m, 0, 100, &text, &why), ERR_FORMAT);
    indexes.bytes.s[2] ^= 1;
    CHECK_INT(store_put(u->store, KEY ".indexes", strbuf_slice(&indexes.bytes), &why), 0);
    CHECK_INT(tiered_indexes_get(u->store, KEY, m, &indexes, &why), ERR_FORMAT);
    CHECK_INT(tiered_delete(u->store, KEY, &why), 0);
    CHECK_INT(tiered_delete(u->store, KEY, &why), 0);
    CHECK_INT(tiered_log_get(u->store, KEY, m, 0, 100, &text, &why), ERR_NOENT);
    strbuf_fini(&indexes.bytes);
    tiered_manifest_free(m);
}

static enum store_fault every_other_cb(void *arg, const char *key)
{
    (void)key;
    return ++*(int *)arg % 2 ? STORE_FAULT_REQUEST_LOST : STORE_FAULT_NONE;
}

TEST(a_segment_is_read_back_and_its_damage_is_noticed)
{
    int attempts = 0;
    struct store *memory = store_memory_open(every_other_cb, &attempts);
    for (int i = 0; i < 8; i++) {
        struct upload u;
        upload_init(&u, i & 1 ? memory : NULL, i & 2 ? 100000 : 4 << 20, i & 4);
        upload_read_back(&u);
        upload_fini(&u);
    }
    store_close(memory);
}

TEST(a_topic_may_begin_with_a_dot_but_no_key_leaves_the_store)
{
    struct upload u;
    struct store_listing all = {0};
    upload_init(&u, NULL, 1000, false);
    u.event.id.topic = slice_cstr(".part-t");
    CHECK_INT(upload_run(&u), 0);
    CHECK_INT(store_list(u.store, "", &all, &why), 0);
    CHECK_INT(all.n, 6);
    CHECK_INT(tiered_delete(u.store, "../segment", &why), ERR_INVALID_REQUEST);
    CHECK_INT(store_delete(u.store, ".marker", &why), ERR_INVALID_REQUEST);
    store_listing_fini(&all);
    upload_fini(&u);
}

TEST(deleting_a_segment_removes_what_a_crash_left_of_its_upload)
{
    struct upload u;
    struct os_stat st;
    upload_init(&u, NULL, 1000, false);
    const char *log = upload_path(&u, "store/" KEY ".log"), *name = strrchr(log, '/') + 1;
    const char *left = arena_printf(&arena, "%.*s.part-%s", (int)(name - log), log, name);
    CHECK_INT(os_rename(NULL, log, left), 0);
    CHECK_INT(upload_run(&u), 0);
    CHECK_INT(os_rename(NULL, log, left), 0);
    CHECK_INT(tiered_delete(u.store, KEY, &why), 0);
    CHECK_INT(os_stat(NULL, left, &st), ERR_NOENT);
    upload_fini(&u);
}

TEST(an_unmounted_directory_fails_as_a_store)
{
    struct upload u;
    struct tiered_manifest *m;
    upload_init(&u, NULL, 1000, false);
    CHECK_INT(os_remove_tree(NULL, u.place.store.url), 0);
    for (int mount_point = 0; mount_point < 2; mount_point++) {
        CHECK_INT(tiered_manifest_get(u.store, KEY, &m, &why), ERR_IO);
        CHECK_INT(tiered_delete(u.store, KEY, &why), ERR_IO);
        CHECK_INT(upload_run(&u), ERR_IO);
        CHECK_INT(mount_point ? os_rmdir(NULL, u.place.store.url) : os_mkdir(NULL, u.place.store.url), 0);
    }
    upload_fini(&u);
}

static enum store_fault cancel_cb(void *arg, const char *key)
{
    if (strcmp(key, "hangs") != 0) return STORE_FAULT_NONE;
    ASSERT(!atomic_exchange((atomic_bool *)arg, true));
    return STORE_FAULT_REQUEST_LOST;
}

TEST(a_cancelled_store_makes_no_further_attempt)
{
    struct upload u;
    atomic_bool cancelled = false;
    struct store *memory = store_memory_open(cancel_cb, &cancelled);
    upload_init(&u, memory, 1000, false);
    store_cancel_by(u.store, &cancelled);
    CHECK_INT(store_delete(u.store, "hangs", &why), ERR_IO);
    CHECK_INT(upload_run(&u), ERR_IO);
    upload_fini(&u);
    store_close(memory);
}

TEST_MAIN
