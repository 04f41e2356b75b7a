/* What comes and goes, in any order: a full disk, failed reads; and what stays. */
#include "base/test.h"
#include "os/os.h"
#include "part/import.h"
#include "part/part_int.h"
#include "part/part_test_rig.h"
#include "part/snapshot.h"

#include <errno.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

TEST_MAIN

#define EVENTS 6
enum { FULL, ROOM, READ_FAILS, READ_WORKS, KINDS };

static void play(struct part *p, int order)
{
    bool full = false, failed = false;
    p->full = NULL;
    p->read_failed = false;
    for (int i = 0; i < EVENTS; i++, order /= KINDS) {
        switch (order % KINDS) {
        case FULL:
            part_no_room(p, ERR_NOSPACE, "it is full");
            full = true;
            break;
        case ROOM: /* only told of after that */
            if (full) part_room_again(p);
            full = false;
            break;
        case READ_FAILS:
            part_note_read(p, ERR_IO, "it broke");
            failed = true;
            break;
        case READ_WORKS:
            part_note_read(p, 0, NULL);
            failed = false;
            break;
        }
        const char *want = full ? "disk_full" : failed ? "read_error" : NULL;
        CHECK(part_fenced(p) == want || (want && part_fenced(p) && strcmp(part_fenced(p), want) == 0));
    }
}

/* Appends that append anew when they are told, as a coordinator does. */
struct anew {
    struct part_append append;
    struct part *part;
    struct anew *next; /* appended when this one is told; NULL: none */
    uint8_t *bytes;
    int told;
};

static void anew_told(struct part_append *a, struct shard *s)
{
    struct anew *x = CONTAINER_OF(a, struct anew, append);
    (void)s;
    x->told++;
    if (x->next) part_append(x->part, &x->next->append);
}

static void anew_init(struct anew *x, struct part *p, struct anew *next)
{
    struct batch_builder b;
    struct kp_writer w;
    size_t n;
    batch_builder_init(&b);
    kp_writer_init(&w, 0);
    batch_add(&b, 1000, slice_cstr("k"), slice_cstr("v"), NULL, 0);
    CHECK_INT(batch_finish(&b, &w), 0);
    batch_builder_fini(&b);
    x->bytes = kp_writer_take(&w, &n);
    x->append = (struct part_append){
        .records = slice_of(x->bytes, n), .acks_all = true, .internal = true, .done = anew_told};
    x->part = p;
    x->next = next;
    x->told = 0;
}

/* No file can be opened: what waits to be written is refused, and what was appended by those who were told so
 * is not taken for written. It is not for good either. */
TEST(without_files_appends_are_refused_and_go_on_later)
{
    struct os_pool *pool = os_linux_pool_new(2);
    struct os *os = os_linux_new(pool);
    static struct shard shard, *peers[1] = {&shard};
    static struct parts parts;
    struct part *p, *q;
    char root[] = "/tmp/moldau-fault-test-XXXXXX";
    struct conf_topic cfg = part_test_conf(1 << 20, 4096);
    struct log_open_opts o = {.clean = true, .start_offset = -1};
    struct anew other, first, second, third;
    struct rlimit was, none;
    CHECK(mkdtemp(root) != NULL);
    shard_init(&shard, 0, 1, peers, os);
    parts_init(&parts, &shard, PART_SYNC_NEVER, INT64_MAX, 1);
    CHECK_INT(part_open(&parts, root, 0, (struct uuid){{8}}, "t", 0, &cfg, 0, false, &o, &p), 0);
    o = (struct log_open_opts){.clean = true, .start_offset = -1};
    CHECK_INT(part_open(&parts, root, 0, (struct uuid){{9}}, "q", 0, &cfg, 0, false, &o, &q), 0);
    anew_init(&other, q, NULL); /* one file is all that may be open: this closes that of p */
    part_append(q, &other.append);
    parts_end_of_turn(&parts);
    CHECK_INT(other.told, 1);

    anew_init(&third, p, NULL);
    anew_init(&second, p, &third);
    anew_init(&first, p, &second);
    CHECK_INT(getrlimit(RLIMIT_NOFILE, &was), 0);
    none = was;
    none.rlim_cur = 3;
    part_append(p, &first.append);
    CHECK_INT(setrlimit(RLIMIT_NOFILE, &none), 0);
    parts_end_of_turn(&parts); /* first is refused, then second, then third */
    CHECK_INT(setrlimit(RLIMIT_NOFILE, &was), 0);
    CHECK(first.told == 1 && second.told == 1 && third.told == 1);
    CHECK_INT(first.append.err, ERR_KAFKA_STORAGE_ERROR);
    CHECK_INT(third.append.err, ERR_KAFKA_STORAGE_ERROR);
    CHECK(!log_faulted(p->log) && strcmp(part_fenced(p), "no_files") == 0);
    CHECK_INT(log_end_offset(p->log), 0);

    first.next = NULL;
    part_append(p, &first.append);
    parts_end_of_turn(&parts);
    CHECK_INT(first.append.err, 0);
    CHECK_INT(p->high_watermark, 1);
    CHECK(part_fenced(p) == NULL);
    parts_check(&parts);
    free(other.bytes), free(first.bytes), free(second.bytes), free(third.bytes);
    part_remove(p, 0, -1);
    part_remove(q, 0, -1);
    CHECK_INT(os_remove_tree(os, root), 0);
    os_linux_free(os);
    os_linux_pool_free(pool);
}

TEST(what_passes_does_not_leave_a_fence)
{
    struct os_pool *pool = os_linux_pool_new(2);
    struct os *os = os_linux_new(pool);
    static struct shard shard, *peers[1] = {&shard}; /* what hangs on them lives as long as the process */
    static struct parts parts;
    struct part *p;
    char root[] = "/tmp/moldau-fault-test-XXXXXX";
    struct conf_topic cfg = part_test_conf(1 << 20, 4096);
    struct log_open_opts o = {.clean = true, .start_offset = -1};
    CHECK(mkdtemp(root) != NULL);
    shard_init(&shard, 0, 1, peers, os);
    parts_init(&parts, &shard, PART_SYNC_NEVER, INT64_MAX, 8);
    CHECK_INT(part_open(&parts, root, 0, (struct uuid){{9}}, "t", 0, &cfg, 0, false, &o, &p), 0);
    int orders = 1;
    for (int i = 0; i < EVENTS; i++) orders *= KINDS;
    for (int order = 0; order < orders; order++) play(p, order);
    p->full = "disk_full";
    p->fenced = "damaged"; /* which is for good */
    CHECK(strcmp(part_fenced(p), "damaged") == 0);
    part_room_again(p);
    CHECK(strcmp(part_fenced(p), "damaged") == 0);
    part_remove(p, 0, -1);
    CHECK_INT(os_remove_tree(os, root), 0);
    os_linux_free(os);
    os_linux_pool_free(pool);
}

/* One partition in a folder of its own, on a loop that runs only when the test lets it. */
struct stage {
    struct os_pool *pool;
    struct shard shard, *peers[1];
    struct parts parts;
    struct part *p;
    char root[40];
};

static void stage_init(struct stage *t, int32_t segment_bytes)
{
    struct conf_topic cfg = part_test_conf(segment_bytes, 4096);
    struct log_open_opts o = {.clean = true, .start_offset = -1};
    *t = (struct stage){
        .pool = os_linux_pool_new(2), .peers = {&t->shard}, .root = "/tmp/moldau-fault-test-XXXXXX"};
    CHECK(mkdtemp(t->root) != NULL);
    shard_init(&t->shard, 0, 1, t->peers, os_linux_new(t->pool));
    parts_init(&t->parts, &t->shard, PART_SYNC_NEVER, INT64_MAX, 16);
    t->parts.files.dropped = NULL;
    CHECK_INT(part_open(&t->parts, t->root, 0, (struct uuid){{8}}, "t", 0, &cfg, 0, false, &o, &t->p), 0);
}

static void stage_fini(struct stage *t)
{
    parts_fini(&t->parts);
    CHECK_INT(os_remove_tree(t->shard.os, t->root), 0);
    shard_fini(&t->shard);
    os_linux_free(t->shard.os);
    os_linux_pool_free(t->pool);
}

static int stage_append(struct stage *t)
{
    struct anew x;
    anew_init(&x, t->p, NULL);
    part_append(t->p, &x.append);
    parts_end_of_turn(&t->parts);
    ASSERT(x.told == 1);
    free(x.bytes);
    return x.append.err;
}

TEST(an_interrupted_wipe_is_finished_later)
{
    static struct stage t;
    struct rlimit was, none;
    stage_init(&t, 100);
    for (int i = 0; i < 3; i++) CHECK_INT(stage_append(&t), 0);
    t.p->role = PART_FOLLOWER;
    CHECK_INT(log_close(t.p->log, false), 0);
    CHECK_INT(getrlimit(RLIMIT_NOFILE, &was), 0);
    none = was;
    none.rlim_cur = 3;
    CHECK_INT(setrlimit(RLIMIT_NOFILE, &none), 0);
    int rc = part_restart_at(t.p, 10);
    bool early = part_reopen(t.p);
    CHECK_INT(setrlimit(RLIMIT_NOFILE, &was), 0);
    CHECK(rc == ERR_NOFILES && !early && log_faulted(t.p->log));
    CHECK(part_reopen(t.p));
    CHECK(!log_faulted(t.p->log) && log_segments_n(t.p->log) == 1 &&
          log_segment(t.p->log, 0)->base_offset == 10);
    CHECK_INT(log_end_offset(t.p->log), 10);
    stage_fini(&t);
}

TEST(a_cut_that_fails_after_dropping_segments_is_finished_later)
{
    static struct stage t;
    struct rlimit was, none;
    stage_init(&t, 100);
    for (int i = 0; i < 3; i++) CHECK_INT(stage_append(&t), 0);
    t.p->role = PART_FOLLOWER;
    CHECK_INT(log_close(t.p->log, false), 0);
    CHECK_INT(getrlimit(RLIMIT_NOFILE, &was), 0);
    none = was;
    none.rlim_cur = 3;
    CHECK_INT(setrlimit(RLIMIT_NOFILE, &none), 0); /* the directory cannot be opened for its sync */
    int rc = part_truncate(t.p, 1);
    CHECK_INT(setrlimit(RLIMIT_NOFILE, &was), 0);
    CHECK(rc == ERR_NOFILES && log_faulted(t.p->log));
    CHECK(part_reopen(t.p));
    CHECK_INT(log_end_offset(t.p->log), 1);
    stage_fini(&t);
}

TEST(only_the_first_snapshot_of_a_tiered_log_is_synced_when_it_is_written)
{
    static struct stage t;
    for (int i = 0; i < 4; i++) {
        bool tiered = i & 1, first = i & 2;
        char path[4200], temporary[sizeof path + 4];
        stage_init(&t, 100);
        CHECK_INT(stage_append(&t), 0);
        CHECK_INT(part_roll(t.p, 0), 0);
        if (first) CHECK_INT(log_advance_start(t.p->log, 1, 0), 0);
        CHECK_INT(log_segment(t.p->log, 0)->base_offset, first);
        struct log_cfg cfg = *log_config(t.p->log);
        cfg.tiered = tiered;
        log_configure(t.p->log, &cfg);
        t.p->snapshot_offset = 0; /* as after a move to another directory */

        part_snapshot_path(log_directory(t.p->log), 1, path, sizeof path);
        snprintf(temporary, sizeof temporary, "%s.tmp", path);
        CHECK_INT(symlink("/dev/null", temporary), 0); /* it can be written, but not synced */
        CHECK_INT(part_close(t.p), tiered && first ? ERR_IO : 0);
        CHECK_INT(access(temporary, F_OK), tiered && first ? 0 : -1);
        stage_fini(&t);
    }
}

static bool directory_syncs_fail;

/* Replaces that of the C library, which only the sync of a directory uses. */
int fsync(int fd)
{
    if (!directory_syncs_fail) return (int)syscall(SYS_fsync, fd);
    errno = EIO;
    return -1;
}

static bool stage_is_marked(const struct stage *t)
{
    char path[4200];
    snprintf(path, sizeof path, "%s/.moldau-sync-failed", t->root);
    return access(path, F_OK) == 0;
}

static void stage_tier(struct stage *t)
{
    struct log_cfg cfg = *log_config(t->p->log);
    cfg.tiered = true;
    log_configure(t->p->log, &cfg);
}

TEST(a_failed_sync_of_the_first_snapshot_faults_a_tiered_log)
{
    static struct stage t;
    enum { ROLL, DELETION, IMPORT, WAYS_N };
    for (int way = 0; way < WAYS_N; way++) {
        stage_init(&t, 100);
        CHECK_INT(stage_append(&t), 0);
        CHECK_INT(log_advance_start(t.p->log, 1, 0), 0);
        stage_tier(&t);
        t.p->snapshot_offset = way == DELETION ? -1 : 0; /* any that is void */
        t.p->cfg.importing = way == IMPORT;

        directory_syncs_fail = true;
        int rc = way == ROLL       ? part_roll(t.p, 0)
                 : way == DELETION ? part_delete_records(t.p, 1)
                                   : part_import(t.p, &(struct part_import){.start_offset = 10});
        directory_syncs_fail = false;
        CHECK_INT(rc, ERR_KAFKA_STORAGE_ERROR);
        CHECK(log_faulted(t.p->log) && stage_is_marked(&t));
        CHECK_INT(part_close(t.p), ERR_IO); /* it does not try again */
        stage_fini(&t);
    }
}

TEST(a_failed_sync_of_the_directory_in_a_truncation_marks_it_for_the_next_start)
{
    static struct stage t;
    for (int i = 0; i < 4; i++) {
        bool tiered = i & 1, wipes = i & 2;
        stage_init(&t, 100);
        for (int k = 0; k < 3; k++) CHECK_INT(stage_append(&t), 0);
        t.p->role = PART_FOLLOWER;
        if (tiered) stage_tier(&t);

        directory_syncs_fail = true;
        int rc = wipes ? part_restart_at(t.p, 10) : part_truncate(t.p, 1);
        directory_syncs_fail = false;
        CHECK_INT(rc, ERR_IO);
        CHECK(log_faulted(t.p->log) && stage_is_marked(&t));
        CHECK(!part_reopen(t.p));
        stage_fini(&t);
    }
}
