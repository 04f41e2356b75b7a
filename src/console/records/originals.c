#include "records/originals.h"
#include "base/grow.h"

#include <stdlib.h>

#define PATIENCE_MS 8000
#define UNPACKED_BYTES_MAX (256 << 20)

struct original_partition {
    struct cursor cursor;
    bool is_unreadable;
};

static void batch_forget(struct originals *o)
{
    arena_reset(&o->bytes);
    o->records_n = 0;
    o->current = NULL;
}

/* Returns false if the batch is damaged or too large. */
static bool batch_keep(struct originals *o, struct reader_batch *b)
{
    for (struct record r; reader_next_record(b, &r);) {
        r.key = arena_slice_dup(&o->bytes, r.key);
        r.value = arena_slice_dup(&o->bytes, r.value);
        r.headers = arena_slice_dup(&o->bytes, r.headers);
        o->records = grown(o->records, o->records_n, &o->records_cap, sizeof *o->records);
        o->records[o->records_n++] = r;
    }
    return !b->err;
}

static bool is_final_answer(const struct cursor_event *e)
{
    return e->cause == CURSOR_TOPIC_DELETED || e->cause == CURSOR_TOPIC_REPLACED ||
           e->rc == ERR_UNKNOWN_TOPIC_OR_PARTITION || e->rc == ERR_TOPIC_AUTHORIZATION_FAILED;
}

static int original_event_cb(struct cursors *set, struct cursor *c, const struct cursor_event *e)
{
    struct originals *o = CONTAINER_OF(set, struct originals, set);
    struct reader_batch b;
    if (e->kind == CURSOR_UNREADABLE && !e->final && !is_final_answer(e)) return 0;
    if (e->kind == CURSOR_BATCHES && cursor_next_batch(c, &b)) {
        if (!batch_keep(o, &b)) o->records_n = 0;
        o->end = c->offset;
    }
    cursor_stop(c);
    if (e->kind != CURSOR_UNREADABLE || e->cause == CURSOR_DAMAGED) return 0;

    o->current->is_unreadable = is_final_answer(e);
    if (is_final_answer(e)) return 0;
    strbuf_printf(o->why, "the original records in %.*s-%d cannot be read: %s", (int)c->topic.n,
                  (const char *)c->topic.p, c->index, e->why);
    return e->rc ? e->rc : ERR_IO;
}

static void fetch_adjust_cb(struct cursors *set, struct reader *r)
{
    (void)set;
    r->conf.unpacked_bytes_max = UNPACKED_BYTES_MAX;
}

static struct original_partition *partition_of(struct originals *o, struct slice topic, int32_t index)
{
    struct arena *a = &o->partitions.arena;
    if (!o->set.conf.client)
        cursors_init(&o->set, NULL,
                     &(struct cursors_conf){.client = o->caller->client,
                                            .convert = reader_convert,
                                            .read_committed = true,
                                            .partition_bytes_max = 1,
                                            .patience_ms = PATIENCE_MS,
                                            .event = original_event_cb,
                                            .adjust = fetch_adjust_cb});

    struct strbuf name = {0};
    strbuf_printf(&name, "%d %.*s", index, (int)topic.n, (const char *)topic.p);
    struct original_partition *p = lookup_get(&o->partitions, NULL, strbuf_slice(&name));
    if (!p) {
        p = arena_zalloc(a, 1, sizeof *p);
        p->cursor = (struct cursor){.topic = arena_slice_dup(a, topic), .index = index};
        cursors_add(&o->set, &p->cursor);
        lookup_put(&o->partitions, NULL, strbuf_slice(&name), p);
    }
    strbuf_fini(&name);
    return p;
}

static int offset_cmp(const void *offset, const void *record)
{
    int64_t a = *(const int64_t *)offset, b = ((const struct record *)record)->offset;
    return (a > b) - (a < b);
}

int originals_get(struct originals *o, struct slice topic, int32_t partition, int64_t offset,
                  const struct record **out, struct strbuf *why)
{
    struct original_partition *p = partition_of(o, topic, partition);
    int rc = 0;
    *out = NULL;
    if (p->is_unreadable) return 0;
    if (p != o->current || offset < o->first || offset >= o->end) {
        batch_forget(o);
        o->current = p;
        o->first = o->end = offset;
        o->why = why;
        cursor_move(&p->cursor, offset);
        cursor_read(&p->cursor, INT64_MAX);
        rc = cursors_finish(&o->set);
    }
    if (rc == 0 && o->records_n)
        *out = bsearch(&offset, o->records, (size_t)o->records_n, sizeof *o->records, offset_cmp);
    return rc;
}

void originals_fini(struct originals *o)
{
    if (o->set.conf.client) cursors_fini(&o->set);
    lookup_fini(&o->partitions);
    arena_fini(&o->bytes);
    free(o->records);
}
