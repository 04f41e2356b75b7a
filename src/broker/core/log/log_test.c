/* The log against a model: a list of batches. */
#include "base/test.h"
#include "base/prng.h"
#include "base/strbuf.h"
#include "kp/batch.h"
#include "log/log_int.h"
#include "log/txn_index.h"

#include <sys/stat.h>
#include <unistd.h>

TEST_MAIN

#define BATCHES_MAX 4000

struct model {
    struct {
        int64_t base, last, max_time, bytes;
        uint32_t crc;
        int32_t epoch;
    } b[BATCHES_MAX];
    int n;
    int32_t epoch; /* of the next batch */
    int64_t start;
};

static char dir[64];
static struct log_files files;
static struct log_cfg cfg = {.segment_bytes = 20000,
                             .segment_ms = INT64_MAX,
                             .segment_index_bytes = 1 << 20,
                             .index_interval_bytes = 700,
                             .retention_ms = -1,
                             .retention_bytes = -1,
                             .clean_delete = true};

static void fresh_dir(const char *name)
{
    static uint64_t own; /* another run may be under way */
    if (!own) os_entropy(NULL, &own, sizeof own);
    snprintf(dir, sizeof dir, "/tmp/moldau-log-test-%llx-%s", (unsigned long long)own, name);
    (void)!os_remove_tree(NULL, dir);
    log_files_init(&files, 4);
}

static struct log *reopen(struct log *old, bool clean, int64_t recovery_point, struct log_open_opts *o)
{
    struct log *l = NULL;
    if (old) log_free(old);
    *o = (struct log_open_opts){
        .clean = clean, .recovery_point = recovery_point, .start_offset = -1, .replay_from = INT64_MAX};
    return log_open(NULL, &files, dir, &cfg, o, &l) == 0 ? l : NULL;
}

static bool append(struct log *l, struct model *m, struct prng *r)
{
    struct batch_builder b;
    struct kp_writer w;
    struct batch_head h;
    uint8_t value[2000];
    int records = 1 + (int)prng_below(r, 5);
    batch_builder_init(&b);
    kp_writer_init(&w, 0);
    for (int i = 0; i < records; i++) {
        size_t n = prng_below(r, sizeof value / 4);
        memset(value, (int)prng_next(r), n);
        batch_add(&b, 1000000 + (int64_t)m->n * 10 + (int64_t)prng_below(r, 30), (struct slice){0},
                  slice_of(value, n), NULL, 0);
    }
    b.base_offset = l->end_offset;
    b.leader_epoch = m->epoch;
    bool ok = batch_finish(&b, &w) == 0 && batch_head_parse(kp_writer_slice(&w), &h) == 0 &&
              log_append(l, w.p, &h, 0) == 0 && log_flush(l) == 0;
    if (ok) {
        m->b[m->n].epoch = m->epoch;
        m->b[m->n].base = h.base_offset;
        m->b[m->n].last = h.last_offset;
        m->b[m->n].max_time = h.max_time_ms;
        m->b[m->n].bytes = h.bytes;
        m->b[m->n++].crc = h.crc;
    }
    batch_builder_fini(&b);
    kp_writer_fini(&w);
    return ok;
}

/* The batches of a range are those of the model from the one that holds offset on. */
static bool range_is(struct log *l, const struct model *m, const struct log_range *range, int64_t offset,
                     int64_t max)
{
    (void)l;
    int i = 0;
    while (i < m->n && m->b[i].last < offset) i++;
    int64_t at = range->pos, end = range->pos + range->bytes;
    int count = 0;
    while (at < end) {
        uint8_t head[BATCH_HEAD_BYTES];
        struct batch_head h;
        if (os_pread(NULL, range->seg->fd, head, sizeof head, at) != sizeof head) return false;
        int rc = batch_head_parse(slice_of(head, sizeof head), &h);
        if ((rc && rc != ERR_EOF) || i >= m->n || h.base_offset != m->b[i].base || h.crc != m->b[i].crc)
            return false;
        at += h.bytes;
        i++;
        count++;
    }
    return at == end && count > 0 && (range->bytes <= max || count == 1);
}

static bool reads_agree(struct log *l, const struct model *m, struct prng *r, int times)
{
    for (int k = 0; k < times; k++) {
        int64_t span = l->end_offset - m->start,
                offset = m->start + (int64_t)prng_below(r, (uint64_t)span + 1),
                max = 1 + (int64_t)prng_below(r, 30000);
        struct log_range range;
        if (log_read(l, offset, INT64_MAX, max, true, &range)) return false;
        if (offset == l->end_offset) {
            if (range.seg) return false;
            continue;
        }
        if (!range.seg) return false;
        bool ok = range_is(l, m, &range, offset, max);
        log_seg_put(range.seg);
        if (!ok) return false;
    }
    return true;
}

static bool times_agree(struct log *l, const struct model *m, struct prng *r, int times)
{
    for (int k = 0; k < times; k++) {
        int64_t t = 999990 + (int64_t)prng_below(r, (uint64_t)m->n * 10 + 60);
        struct log_range range;
        int i = 0;
        while (i < m->n && (m->b[i].max_time < t || m->b[i].last < m->start)) i++;
        if (log_find_time(l, t, 0, &range)) return false;
        if ((range.seg == NULL) != (i == m->n)) return false;
        if (!range.seg) continue;
        bool ok = range.bytes == m->b[i].bytes && range_is(l, m, &range, m->b[i].base, range.bytes);
        log_seg_put(range.seg);
        if (!ok) return false;
    }
    return true;
}

TEST(random_operations_agree_with_a_list_of_batches)
{
    for (uint64_t seed = 1; seed <= 6; seed++) {
        struct prng r;
        struct model m = {.n = 0};
        struct log_open_opts o;
        prng_init(&r, test_seed(seed));
        fresh_dir("model");
        struct log *l = reopen(NULL, true, 0, &o);
        CHECK(l);
        while (m.n < 1200) {
            uint64_t what = prng_below(&r, 100);
            if (what < 80) CHECK(append(l, &m, &r));
            else if (what < 94) CHECK(reads_agree(l, &m, &r, 5));
            else if (what < 96 && m.n) CHECK(times_agree(l, &m, &r, 3));
            else if (what < 97) CHECK(log_roll(l, 0) == 0);
            else if (what < 98 && m.n) {
                int64_t to = m.start + (int64_t)prng_below(&r, (uint64_t)(l->end_offset - m.start) / 4 + 1);
                CHECK(log_advance_start(l, to, 0) == 0);
                m.start = to;
                CHECK_INT(l->start_offset, to);
            } else if (what < 99) {
                CHECK(log_close(l, true) == 0);
                int64_t end = l->end_offset;
                l = reopen(l, true, 0, &o);
                CHECK(l);
                CHECK_INT(l->end_offset, end);
                CHECK(log_advance_start(l, m.start, 0) == 0);
            } else {
                int64_t end =
                    l->end_offset; /* a crash of the process: files as written, indexes as flushed */
                l = reopen(l, false, (int64_t)prng_below(&r, (uint64_t)end + 1), &o);
                CHECK(l);
                CHECK_INT(l->end_offset, end);
                CHECK(!o.cut[0]);
                CHECK(log_advance_start(l, m.start, 0) == 0);
            }
        }
        CHECK(reads_agree(l, &m, &r, 300));
        CHECK(times_agree(l, &m, &r, 100));
        log_free(l);
        CHECK(os_remove_tree(NULL, dir) == 0);
    }
}

TEST(a_damaged_batch_is_cut_with_all_that_follows)
{
    for (uint64_t seed = 1; seed <= 40; seed++) {
        struct prng r;
        struct model m = {.n = 0};
        struct log_open_opts o;
        char path[200];
        prng_init(&r, test_seed(seed));
        fresh_dir("damage");
        struct log *l = reopen(NULL, true, 0, &o);
        CHECK(l);
        for (int i = 0; i < 60; i++) CHECK(append(l, &m, &r));
        /* Flip one byte of one segment, after the offset and length of its first batch. */
        struct log_seg *s = l->segs[prng_below(&r, (uint64_t)l->segs_n)];
        int64_t at = 12 + (int64_t)prng_below(&r, (uint64_t)s->size - 12), base = s->base_offset, pos = 0;
        int first = 0;
        while (m.b[first].base < base) first++;
        int hit = first;
        while (pos + m.b[hit].bytes <= at) pos += m.b[hit++].bytes;
        int64_t in_batch = at - pos;
        snprintf(path, sizeof path, "%s/%020lld.log", dir, (long long)base);
        int fd = os_open(NULL, path, OS_WRITE);
        uint8_t c;
        CHECK(os_pread(NULL, fd, &c, 1, at) == 1);
        c ^= (uint8_t)(1 + prng_below(&r, 255));
        CHECK(os_pwrite(NULL, fd, &c, 1, at) == 0);
        os_close(NULL, fd);
        l = reopen(l, false, 0, &o);
        CHECK(l);
        /* The leader epoch lies outside the checksum: damage there is not seen, as in Kafka. */
        bool epoch = in_batch >= BATCH_AT_EPOCH && in_batch < BATCH_AT_MAGIC;
        if (!epoch) {
            CHECK(o.cut[0]);
            CHECK(l->end_offset <= m.b[hit].base || in_batch < BATCH_AT_EPOCH);
            CHECK_INT(l->end_offset, in_batch < 8 ? l->end_offset : m.b[hit].base);
        }
        CHECK(append(l, &(struct model){.n = 0}, &r)); /* it goes on from there */
        log_free(l);
        CHECK(os_remove_tree(NULL, dir) == 0);
    }
}

TEST(damage_below_the_recovery_point_is_reported_and_not_cut)
{
    for (int clean = 0; clean < 2; clean++) {
        struct prng r;
        struct model m = {.n = 0};
        struct log_open_opts o;
        struct os_stat st;
        char path[LOG_PATH_MAX];
        prng_init(&r, test_seed(1));
        fresh_dir("synced");
        struct log *l = reopen(NULL, true, 0, &o);
        while (m.n < 10) CHECK(l && append(l, &m, &r));
        int64_t end = l->end_offset, size = log_active(l)->size, last = size - m.b[9].bytes;
        log_path(l, log_active(l)->base_offset, "log", path, sizeof path);
        CHECK(log_close(l, true) == 0);
        log_free(l);
        int fd = os_open(NULL, path, OS_WRITE);
        CHECK(os_pwrite(NULL, fd, "\x7f", 1, last + BATCH_AT_MAGIC) == 0);
        os_close(NULL, fd);
        o = (struct log_open_opts){
            .clean = clean, .recovery_point = end, .start_offset = -1, .replay_from = INT64_MAX};
        CHECK_INT(log_open(NULL, &files, dir, &cfg, &o, &l), ERR_FORMAT);
        CHECK(strstr(o.cut, "had already been synced"));
        CHECK(os_stat(NULL, path, &st) == 0);
        CHECK_INT(st.size, size);
        CHECK(os_remove_tree(NULL, dir) == 0);
    }
}

/* A roll failed on a full disk, the old segment grew, and a power failure brought the new file back. */
TEST(an_empty_segment_inside_another_is_removed)
{
    struct prng r;
    struct model m = {.n = 0};
    struct log_open_opts o;
    struct os_stat st;
    char path[LOG_PATH_MAX];
    prng_init(&r, test_seed(1));
    fresh_dir("unbegun");
    struct log *l = reopen(NULL, true, 0, &o);
    while (m.n < 60) CHECK(l && append(l, &m, &r));
    int64_t end = l->end_offset;
    int segs_n = l->segs_n;
    CHECK(segs_n > 1 && l->segs[1]->base_offset > m.b[3].base);
    log_path(l, m.b[3].base, "log", path, sizeof path);
    os_close(NULL, os_open(NULL, path, OS_WRITE | OS_CREATE));
    l = reopen(l, false, 0, &o);
    CHECK(l);
    CHECK_INT(l->end_offset, end);
    CHECK_INT(l->segs_n, segs_n);
    CHECK_INT(os_stat(NULL, path, &st), ERR_NOENT);
    CHECK(reads_agree(l, &m, &r, 100));
    log_free(l);
    CHECK(os_remove_tree(NULL, dir) == 0);
}

TEST(retention_by_size_keeps_at_least_that_much)
{
    struct prng r;
    static struct model m;
    struct log_open_opts o;
    prng_init(&r, test_seed(9));
    fresh_dir("retention");
    struct log *l = reopen(NULL, true, 0, &o);
    CHECK(l);
    for (int i = 0; i < 500; i++) CHECK(append(l, &m, &r));
    l->cfg.retention_bytes = 50000;
    int64_t before = log_bytes(l);
    CHECK(log_retain(l, 0, l->end_offset) > 0);
    CHECK(log_bytes(l) >= 50000 && log_bytes(l) < before && log_bytes(l) < 75000);
    CHECK_INT(l->start_offset, l->segs[0]->base_offset);
    struct log_range range;
    CHECK_INT(log_read(l, l->start_offset - 1, INT64_MAX, 1, true, &range), ERR_OFFSET_OUT_OF_RANGE);
    l->cfg.retention_bytes = -1;
    l->cfg.retention_ms = 1;
    CHECK(log_retain(l, INT64_MAX / 2, l->end_offset) > 0);
    CHECK_INT(l->start_offset, l->end_offset);
    log_free(l);
    CHECK(os_remove_tree(NULL, dir) == 0);
}

TEST(open_files_stay_within_the_limit)
{
    struct prng r;
    static struct model m;
    struct log_open_opts o;
    prng_init(&r, test_seed(11));
    fresh_dir("files");
    struct log *l = reopen(NULL, true, 0, &o);
    CHECK(l);
    for (int i = 0; i < 600; i++) CHECK(append(l, &m, &r));
    CHECK(l->segs_n > 8);
    CHECK(reads_agree(l, &m, &r, 500));
    CHECK(files.open_n <= 4);
    log_free(l);
    CHECK_INT(files.open_n, 0);
    CHECK(os_remove_tree(NULL, dir) == 0);
}

TEST(retention_does_not_believe_a_time_index_that_lies)
{
    struct prng r;
    struct model m = {0};
    struct log_open_opts o;
    char path[200];
    fresh_dir("time-lies");
    prng_init(&r, test_seed(7));
    struct log *l = reopen(NULL, false, 0, &o);
    CHECK(l != NULL);
    for (int i = 0; i < 200; i++) CHECK(append(l, &m, &r));
    CHECK(l->segs_n > 3);
    CHECK_INT(log_close(l, true), 0);
    int64_t segs = l->segs_n, times = l->segs[1]->time_n;
    CHECK(times > 0);
    for (int i = 0; i < 2; i++) {
        snprintf(path, sizeof path, "%s/%020lld.timeindex", dir, (long long)l->segs[i]->base_offset);
        int fd = os_open(NULL, path, OS_WRITE);
        CHECK(fd >= 0);
        uint8_t zero[8] = {0}; /* the epoch */
        CHECK_INT(os_pwrite(NULL, fd, zero, 8, (int64_t)(l->segs[i]->time_n - 1) * 12), 0);
        os_close(NULL, fd);
    }
    l = reopen(l, true, l->end_offset, &o);
    CHECK(l != NULL && l->segs_n == segs && l->segs[0]->max_time_ms == 0);
    l->cfg.retention_ms = 1000000;
    CHECK_INT(log_retain(l, 1900000, l->end_offset), 0);
    CHECK(l->segs[0]->max_time_ms > 1000000);
    CHECK(log_retain(l, 100000000, l->end_offset) > 0);
    log_free(l);
    CHECK(os_remove_tree(NULL, dir) == 0);
}

TEST(an_index_that_leads_astray_hides_no_record)
{
    struct prng r;
    static struct model m;
    struct log_open_opts o;
    char path[200];
    fresh_dir("index-lies");
    prng_init(&r, test_seed(9));
    struct log *l = reopen(NULL, false, 0, &o);
    CHECK(l != NULL);
    for (int i = 0; i < 100; i++) CHECK(append(l, &m, &r));
    CHECK(l->segs_n > 1);
    CHECK_INT(log_close(l, true), 0);
    for (int round = 0; round < 200; round++) {
        struct log_seg *s = l->segs[0];
        uint8_t c, was;
        CHECK(s->index_n > 3);
        snprintf(path, sizeof path, "%s/%020lld.index", dir, (long long)s->base_offset);
        int64_t at = (int64_t)prng_below(&r, (uint64_t)s->index_n * 8);
        int fd = os_open(NULL, path, OS_WRITE);
        CHECK(fd >= 0 && os_pread(NULL, fd, &was, 1, at) == 1);
        c = was ^ (uint8_t)(1 << prng_below(&r, 8));
        CHECK_INT(os_pwrite(NULL, fd, &c, 1, at), 0);
        os_close(NULL, fd);
        l = reopen(l, true, l->end_offset, &o);
        CHECK(l != NULL && reads_agree(l, &m, &r, 50));
        if (l->segs[0]->index_n) {
            fd = os_open(NULL, path, OS_WRITE); /* it was not noticed: put it right */
            CHECK(fd >= 0);
            CHECK_INT(os_pwrite(NULL, fd, &was, 1, at), 0);
            os_close(NULL, fd);
        } else CHECK_INT(os_unlink(NULL, path), ERR_NOENT);
        l = reopen(l, true, l->end_offset, &o);
        CHECK(l != NULL && l->segs[0]->index_n > 3);
    }
    log_free(l);
    CHECK(os_remove_tree(NULL, dir) == 0);
}

TEST(records_below_the_log_start_do_not_count_as_synced_after_a_crash)
{
    struct prng r;
    struct model m = {.n = 0};
    struct log_open_opts o;
    prng_init(&r, test_seed(1));
    fresh_dir("start");
    struct log *l = reopen(NULL, true, 0, &o);
    while (m.n < 20) CHECK(l && append(l, &m, &r));
    log_free(l);
    o = (struct log_open_opts){
        .recovery_point = m.b[5].base, .start_offset = m.b[15].base, .replay_from = INT64_MAX};
    CHECK_INT(log_open(NULL, &files, dir, &cfg, &o, &l), 0);
    CHECK_INT(l->start_offset, m.b[15].base);
    CHECK_INT(l->synced_offset, m.b[5].base);
    log_free(l);
    CHECK(os_remove_tree(NULL, dir) == 0);
}

TEST(recovery_keeps_no_batch_whose_offset_is_too_high)
{
    struct prng r;
    struct model m = {.n = 0};
    struct log_open_opts o;
    char path[128];
    uint8_t base[8];
    prng_init(&r, test_seed(1));
    fresh_dir("high");
    struct log *l = reopen(NULL, true, 0, &o);
    while (l && m.n < 3) CHECK(append(l, &m, &r));
    CHECK(l);
    log_free(l);
    snprintf(path, sizeof path, "%s/%020d.log", dir, 0);
    int fd = os_open(NULL, path, OS_WRITE);
    store_be64(base, (uint64_t)m.b[1].base + 1);
    CHECK_INT(os_pwrite(NULL, fd, base, sizeof base, m.b[0].bytes), 0);
    os_close(NULL, fd);

    CHECK(!reopen(NULL, false, m.b[2].base, &o));
    CHECK((l = reopen(NULL, false, 0, &o)) != NULL);
    CHECK_INT(l->end_offset, m.b[1].base);
    log_free(l);
    CHECK(os_remove_tree(NULL, dir) == 0);
}

TEST(a_gap_in_a_compacted_log_ends_it_only_if_the_caller_says_so)
{
    struct prng r;
    struct model m = {.n = 0};
    struct log_open_opts o;
    struct log_cfg compacted = cfg;
    char path[128];
    compacted.clean_compact = true;
    prng_init(&r, test_seed(1));
    fresh_dir("gap");
    struct log *l = reopen(NULL, true, 0, &o);
    while (l && l->segs_n < 3) CHECK(append(l, &m, &r));
    CHECK(l);
    int64_t from = l->segs[1]->base_offset, to = l->segs[2]->base_offset, end = l->end_offset;
    const struct {
        bool losses;
        int64_t gaps_up_to, recovery_point, end;
    } cases[] = {{false, -1, 0, end}, {true, to, 0, end}, {true, -1, to, end}, {true, to - 1, 0, from}};
    log_free(l);
    snprintf(path, sizeof path, "%s/%020lld.log", dir, (long long)from);
    CHECK_INT(os_write_file_atomic(NULL, path, "", 0), 0);
    for (size_t i = 0; i < NELEMS(cases); i++) {
        o = (struct log_open_opts){.recovery_point = cases[i].recovery_point,
                                   .gaps_are_losses = cases[i].losses,
                                   .gaps_up_to = cases[i].gaps_up_to,
                                   .replay_from = INT64_MAX};
        CHECK_INT(log_open(NULL, &files, dir, &compacted, &o, &l), 0);
        CHECK_INT(l->end_offset, cases[i].end);
        log_free(l);
    }
    CHECK(os_remove_tree(NULL, dir) == 0);
}

/* ---- leader epochs ---- */

static bool append_in_epoch(struct log *l, struct model *m, struct prng *r, int32_t epoch, uint64_t batches)
{
    m->epoch = epoch;
    while (batches--)
        if (!append(l, m, r)) return false;
    return true;
}

static bool epochs_agree(const struct log *l, const struct model *m)
{
    log_check(l);
    for (int i = 0; i < m->n; i++)
        if (m->b[i].base >= m->start && log_epoch_of(l, m->b[i].base) != m->b[i].epoch) return false;
    return l->end_offset == m->b[m->n - 1].last + 1;
}

TEST(a_missing_or_outdated_list_of_epochs_is_rebuilt)
{
    static const char *const texts[] = {NULL, "", "0\n1\n0 0\n", "0\n4\n0 0\n2"};
    struct prng r;
    struct model m = {.n = 0};
    struct log_open_opts o;
    char path[128];
    prng_init(&r, test_seed(1));
    fresh_dir("epochs");
    snprintf(path, sizeof path, "%s/" LOG_EPOCHS_FILE, dir);
    struct log *l = reopen(NULL, true, 0, &o);
    for (int32_t epoch = 0; epoch < 8; epoch += 2) CHECK(l && append_in_epoch(l, &m, &r, epoch, 70));
    for (size_t i = 0; i < 2 * NELEMS(texts); i++) {
        const char *text = texts[i / 2];
        CHECK_INT(log_close(l, true), 0);
        CHECK_INT(text ? os_write_file_over(NULL, path, text, strlen(text)) : os_unlink(NULL, path), 0);
        l = reopen(l, i % 2, l->end_offset, &o);
        CHECK(l && epochs_agree(l, &m));
    }
    CHECK_INT(log_advance_start(l, m.start = m.b[m.n - 1].base, 0), 0);
    CHECK_INT(log_close(l, true), 0);
    o = (struct log_open_opts){
        .clean = true, .recovery_point = l->end_offset, .start_offset = m.start, .replay_from = INT64_MAX};
    log_free(l);
    CHECK_INT(log_open(NULL, &files, dir, &cfg, &o, &l), 0);
    CHECK(epochs_agree(l, &m) && !l->epochs_dirty);
    log_free(l);
    CHECK(os_remove_tree(NULL, dir) == 0);
}

/* A follower cuts its log, copies other records, and crashes before the list is written again. */
TEST(epochs_that_were_cut_do_not_return_after_a_crash)
{
    for (uint64_t seed = 1; seed <= 40; seed++) {
        struct prng r;
        struct model m = {.n = 0};
        struct log_open_opts o;
        prng_init(&r, test_seed(seed));
        fresh_dir("cut-epochs");
        struct log *l = reopen(NULL, true, 0, &o);
        CHECK(l && append_in_epoch(l, &m, &r, 2, 40) && append_in_epoch(l, &m, &r, 5, 3));
        CHECK_INT(log_close(l, false), 0);
        m.n = 40 - (int)prng_below(&r, 3);
        CHECK_INT(log_cut(l, m.b[m.n].base), 0);
        l = reopen(l, false, m.b[m.n].base, &o);
        for (int32_t epoch = 2; epoch <= 6; epoch += 2)
            CHECK(l && append_in_epoch(l, &m, &r, epoch, prng_below(&r, 2) * prng_below(&r, 50)));
        l->synced_offset = l->end_offset;
        CHECK_INT(log_note_progress(l), 0);
        l = reopen(l, false, log_recovery_point(l), &o);
        CHECK(l && epochs_agree(l, &m));
        log_free(l);
        CHECK(os_remove_tree(NULL, dir) == 0);
    }
}

static bool grow_to(struct log *l, struct model *m, struct prng *r, int64_t bytes)
{
    while (log_active(l)->size < bytes)
        if (!append(l, m, r)) return false;
    return true;
}

TEST(space_is_reserved_only_for_a_busy_segment_and_freed_when_it_rolls)
{
    struct prng r;
    struct model m = {.n = 0};
    struct log_open_opts o;
    struct stat st;
    prng_init(&r, test_seed(1));
    fresh_dir("reserve");
    struct log *l = reopen(NULL, true, 0, &o);
    CHECK(l);
    l->cfg.segment_bytes = 2 << 20; /* steps of 512 KiB */
    struct log_seg *s = log_active(l);
    CHECK(grow_to(l, &m, &r, 100000));
    s->tail->step_ms -= 3600000;
    CHECK(grow_to(l, &m, &r, 600000));
    CHECK_INT(s->tail->reserved_end, 0);
    CHECK(grow_to(l, &m, &r, 1100000));
    CHECK(s->tail->reserved_end > 1500000);
    CHECK(fstat(s->fd, &st) == 0 && st.st_size == s->size);
    CHECK_INT(log_roll(l, 0), 0);
    CHECK(fstat(s->fd, &st) == 0 && st.st_size == s->size && st.st_blocks * 512 < 1300000);
    log_free(l);
    CHECK(os_remove_tree(NULL, dir) == 0);
}

TEST(a_segment_stays_while_the_journal_needs_it_to_continue_from)
{
    struct prng r;
    struct model m = {.n = 0};
    struct log_open_opts o;
    prng_init(&r, test_seed(1));
    fresh_dir("journaled");
    struct log *l = reopen(NULL, true, 0, &o);
    CHECK(l && append(l, &m, &r));
    int64_t second = l->end_offset;
    log_note_synced(l, second);
    CHECK(log_roll(l, 0) == 0 && append(l, &m, &r));
    log_note_journaled(l, l->end_offset);

    CHECK_INT(log_advance_start(l, second, 0), 0);
    CHECK_INT(log_start_offset(l), second);
    CHECK_INT(log_segments_n(l), 2);
    CHECK(log_may_drop_below(l, l->end_offset));

    log_note_synced(l, l->end_offset);
    CHECK_INT(log_drop_below(l, second), 0);
    CHECK_INT(log_segments_n(l), 1);
    log_free(l);
    CHECK(os_remove_tree(NULL, dir) == 0);
}

TEST(a_cut_first_syncs_the_sealed_segments_that_rely_on_the_journal)
{
    for (int journaled = 0; journaled < 2; journaled++) {
        struct prng r;
        struct model m = {.n = 0};
        struct log_open_opts o;
        int ends[2];
        prng_init(&r, test_seed(1));
        fresh_dir("cut/t-0"); /* a failed sync leaves a mark in the parent */
        CHECK_INT(os_mkdir_p(NULL, dir), 0);
        struct log *l = reopen(NULL, true, 0, &o);
        CHECK(l && append(l, &m, &r) && log_roll(l, 0) == 0 && append(l, &m, &r) && append(l, &m, &r));
        if (journaled) log_note_journaled(l, l->end_offset);

        CHECK(pipe(ends) == 0 && dup2(ends[0], l->segs[0]->fd) >= 0); /* a pipe cannot be synced */
        CHECK_INT(log_close(l, false), 0);
        CHECK_INT(log_cut(l, m.b[2].base), journaled ? ERR_IO : 0);

        close(ends[0]);
        close(ends[1]);
        log_free(l);
        *strrchr(dir, '/') = 0;
        CHECK(os_remove_tree(NULL, dir) == 0);
    }
}

TEST(a_fence_in_the_active_segment_hides_no_later_record)
{
    static struct model m;
    struct log_open_opts o;
    struct log_range range;
    struct prng r;
    prng_init(&r, test_seed(1));
    fresh_dir("fence");
    struct log *l = reopen(NULL, true, 0, &o);
    CHECK(l && append(l, &m, &r) && log_fence(l, 0, 0) && append(l, &m, &r));
    CHECK_INT(log_read(l, m.b[1].base, INT64_MAX, 1, true, &range), 0);
    CHECK_INT(range.bytes, m.b[1].bytes);
    log_seg_put(range.seg);
    log_free(l);
    CHECK(os_remove_tree(NULL, dir) == 0);
}

TEST(segments_that_were_remote_are_not_missed_once_tiering_is_off)
{
    static struct model m;
    struct log_open_opts o = {.start_offset = -1, .replay_from = INT64_MAX, .inventory = true};
    struct log_cfg tiered = cfg;
    struct log *l;
    struct prng r;
    prng_init(&r, test_seed(1));
    fresh_dir("untiered");
    tiered.tiered = true;
    CHECK(log_open(NULL, &files, dir, &tiered, &o, &l) == 0);
    CHECK(append(l, &m, &r) && log_roll(l, 0) == 0 && append(l, &m, &r));
    CHECK(log_drop_below(l, m.b[1].base) == 0 && log_close(l, true) == 0 && log_has_inventory(l));
    log_free(l);

    CHECK(log_open(NULL, &files, dir, &cfg, &o, &l) == 0);
    CHECK_INT(log_start_offset(l), m.b[1].base);
    CHECK_INT(log_findings(l)->lost_start, -1);
    log_free(l);
    CHECK(os_remove_tree(NULL, dir) == 0);
}

TEST(closing_a_tiered_log_syncs_its_epochs_before_it_replaces_them)
{
    for (int tiered = 0; tiered < 2; tiered++) {
        struct prng r;
        struct model m = {.n = 0};
        struct log_open_opts o;
        struct log_cfg chosen = cfg;
        char path[LOG_PATH_MAX];
        prng_init(&r, test_seed(1));
        fresh_dir("unsynced-epochs");
        struct log *l = reopen(NULL, true, 0, &o);
        CHECK(l && append(l, &m, &r) && log_epochs_dirty(l));
        chosen.tiered = tiered;
        log_configure(l, &chosen);

        snprintf(path, sizeof path, "%s/" LOG_EPOCHS_FILE ".tmp", dir);
        CHECK_INT(symlink("/dev/null", path), 0); /* it can be written, but not synced */
        CHECK_INT(log_close(l, false), tiered ? ERR_IO : 0);
        CHECK_INT(access(path, F_OK), tiered ? 0 : -1);

        log_free(l);
        CHECK(os_remove_tree(NULL, dir) == 0);
    }
}

#define ABORTS_N 1000

/* Every tenth offset is a marker. Most transactions are short, and a few span several blocks of the index. */
static struct aborted_txn abort_of(int64_t i)
{
    int64_t last = 10 * i + 9, long_first = i / 300 * 3000;
    if (i % 300 == 200) return (struct aborted_txn){1, long_first, last, last + 1};
    return (struct aborted_txn){2, last - 5, last, i % 300 < 200 ? long_first : last + 1};
}

static bool aborts_agree(struct log *l, int64_t n, int64_t from, int64_t to)
{
    struct aborted_txns got = {0};
    size_t at = 0;
    bool ok = log_aborted(l, from, to, &got) == 0;
    for (int64_t i = 0; ok && i < n; i++) {
        struct aborted_txn t = abort_of(i);
        if (t.last_offset >= from && t.first_offset < to)
            ok = at < got.n && memcmp(&got.v[at++], &t, sizeof t) == 0;
    }
    ok &= at == got.n;
    aborted_txns_fini(&got);
    return ok;
}

static bool producer_id_flip(const struct log *l, int64_t entry)
{
    char path[LOG_PATH_MAX];
    uint8_t byte = 0;
    int64_t pos = entry * TXN_INDEX_ENTRY_BYTES + 9;
    log_path(l, 0, "txnindex", path, sizeof path);
    int fd = os_open(NULL, path, OS_READ | OS_WRITE);
    bool ok =
        os_pread(NULL, fd, &byte, 1, pos) == 1 && os_pwrite(NULL, fd, &(uint8_t){byte ^ 4}, 1, pos) == 0;
    os_close(NULL, fd);
    return ok;
}

static int aborts_error(struct log *l, int64_t entry)
{
    struct aborted_txns got = {0};
    int rc = log_aborted(l, 10 * entry, 10 * entry + 10, &got);
    aborted_txns_fini(&got);
    return rc;
}

TEST(a_growing_transaction_index_yields_the_aborts_of_any_range)
{
    struct prng r;
    struct log_open_opts o;
    prng_init(&r, test_seed(1));
    fresh_dir("aborts");
    struct log *l = reopen(NULL, true, 0, &o);
    CHECK(l);
    for (int64_t n = 1; n <= ABORTS_N; n++) {
        struct aborted_txn t = abort_of(n - 1);
        CHECK_INT(txn_index_put(log_active(l), &t), 0);
        for (int k = 0; k < 5 && n % 500 < 300; k++) {
            int64_t from = (int64_t)prng_below(&r, (uint64_t)(10 * n + 20));
            CHECK(aborts_agree(l, n, from, from + 1 + (int64_t)prng_below(&r, k ? 30 : 3000)));
        }
    }
    log_free(l);
    CHECK(os_remove_tree(NULL, dir) == 0);
}

TEST(a_read_checks_the_part_of_a_transaction_index_that_it_uses_and_reads_no_other)
{
    struct log_open_opts o;
    fresh_dir("damaged-aborts");
    struct log *l = reopen(NULL, true, 0, &o);
    CHECK(l);
    for (int64_t i = 0; i < ABORTS_N; i++) {
        struct aborted_txn t = abort_of(i);
        CHECK_INT(txn_index_put(log_active(l), &t), 0);
    }

    CHECK(producer_id_flip(l, 0));
    CHECK_INT(aborts_error(l, ABORTS_N - 1), ERR_CORRUPT_MESSAGE); /* the first read checks everything */
    CHECK(producer_id_flip(l, 0));
    CHECK_INT(aborts_error(l, ABORTS_N - 1), 0);

    for (int64_t i = 0; i < ABORTS_N; i++) {
        CHECK(producer_id_flip(l, i));
        CHECK_INT(aborts_error(l, i), ERR_CORRUPT_MESSAGE);
        CHECK_INT(aborts_error(l, i < ABORTS_N / 2 ? ABORTS_N - 1 : 0), 0);
        CHECK(producer_id_flip(l, i));
    }
    log_free(l);
    CHECK(os_remove_tree(NULL, dir) == 0);
}
