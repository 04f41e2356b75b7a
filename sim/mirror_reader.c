#include "mirror_reader.h"
#include "client/cursor.h"

#include <stdlib.h>

#define PARTITIONS_MAX 2
#define WAIT_MS 5000
#define REFRESH_MS 10000

struct mirror_reader {
    struct machine *machine;
    struct cursors set;
    struct cursor cursors[PARTITIONS_MAX];
    struct strbuf logs[PARTITIONS_MAX];
};

static int reader_event_cb(struct cursors *set, struct cursor *c, const struct cursor_event *e)
{
    struct strbuf *log = &CONTAINER_OF(set, struct mirror_reader, set)->logs[c->index];
    for (struct reader_batch b; cursor_next_batch(c, &b);) strbuf_add_slice(log, b.bytes);
    if (e->kind == CURSOR_DELETED) world_fail("a cursor has passed offsets that were never deleted");
    if (e->kind != CURSOR_DIVERGED) return 0;

    strbuf_reset(log);
    cursor_move(c, 0);
    cursor_read(c, INT64_MAX);
    return 0;
}

struct mirror_reader *mirror_reader_start(const char *bootstrap, const char *topic, int32_t partitions)
{
    ASSERT(partitions <= PARTITIONS_MAX);
    struct mirror_reader *r = xcalloc(1, sizeof *r);
    struct cursors_conf conf = {.convert = reader_convert,
                                .waits = true,
                                .wait_ms = WAIT_MS,
                                .patience_ms = CURSORS_ENDLESS,
                                .refresh_ms = REFRESH_MS,
                                .event = reader_event_cb};
    struct strbuf why = {0};
    r->machine = machine_new();
    struct shard *shard = machine_run(r->machine);
    machine_enter(r->machine);
    /* A patient client reconnects without a word, so only the new connection shows a restart. */
    int rc =
        client_new(shard, &(struct client_conf){.bootstrap = bootstrap, .timeout_ms = 3 * (int64_t)WAIT_MS},
                   &conf.client, &why);
    ASSERT(rc == 0);

    cursors_init(&r->set, shard, &conf);
    for (int32_t i = 0; i < partitions; i++) {
        r->cursors[i] = (struct cursor){.topic = slice_cstr(topic), .index = i};
        cursors_add(&r->set, &r->cursors[i]);
        cursor_read(&r->cursors[i], INT64_MAX);
    }
    return r;
}

struct slice mirror_reader_log(const struct mirror_reader *r, int32_t index)
{
    return strbuf_slice(&r->logs[index]);
}

void mirror_reader_stop(struct mirror_reader *r)
{
    machine_kill(r->machine, false);
    for (int i = 0; i < PARTITIONS_MAX; i++) strbuf_fini(&r->logs[i]);
}
