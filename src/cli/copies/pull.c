#include "copies/pull.h"

#define FETCH_PARTITIONS_MAX 2000

int pull_event(struct pull *p, struct cursor *part, const struct cursor_event *e)
{
    if (e->kind == CURSOR_DIVERGED)
        return cluster_refused(p->admin, KERR_OFFSET_OUT_OF_RANGE, slice_cstr("the source has truncated it"),
                               "%.*s-%d changed while it was read", SLICE_ARGS(part->topic), part->index);
    if (e->kind != CURSOR_UNREADABLE || !e->final) return 0;
    if (part->missing) {
        cursor_close(part);
        return 0;
    }
    if (e->cause == CURSOR_DAMAGED)
        return cluster_refused(p->admin, KERR_CORRUPT_MESSAGE, slice_cstr("it is damaged"),
                               "%.*s-%d has a batch at offset %lld that cannot be read",
                               SLICE_ARGS(part->topic), part->index, (long long)part->offset);

    strbuf_reset(&p->admin->why);
    if (e->cause != CURSOR_NO_CLUSTER)
        strbuf_printf(&p->admin->why, "%.*s-%d cannot be read: ", SLICE_ARGS(part->topic), part->index);
    strbuf_add_cstr(&p->admin->why, e->why);
    return e->rc;
}

static int pull_event_cb(struct cursors *set, struct cursor *part, const struct cursor_event *e)
{
    struct pull *p = CONTAINER_OF(set, struct pull, set);
    if (!set->conf.patience_ms) return 0; /* see pull_list_since */
    return (p->event ? p->event : pull_event)(p, part, e);
}

void pull_open(struct pull *p)
{
    cursors_init(&p->set, NULL,
                 &(struct cursors_conf){.client = p->admin->c.client,
                                        .convert = reader_convert,
                                        .partitions_max = FETCH_PARTITIONS_MAX,
                                        .patience_ms = max_i64(2 * (int64_t)p->admin->timeout_ms, 1),
                                        .event = pull_event_cb});
    for (size_t i = 0; i < p->parts_n; i++) cursors_add(&p->set, &p->parts[i]);
    cluster_forget(p->admin);
}

void pull_close(struct pull *p)
{
    if (p->set.conf.client) cursors_fini(&p->set);
    p->set = (struct cursors){0};
}

int pull_list(struct pull *p, int64_t time_ms)
{
    for (size_t i = 0; i < p->parts_n; i++) cursor_list(&p->parts[i], time_ms);
    return cursors_finish(&p->set);
}

void pull_list_since(struct pull *p, int64_t time_ms)
{
    int64_t patience_ms = p->set.conf.patience_ms;
    p->set.conf.patience_ms = 0;
    int rc = pull_list(p, time_ms);
    ASSERT(rc == 0);
    p->set.conf.patience_ms = patience_ms;
}

void pull_range(struct cursor *part, int64_t from, int64_t to)
{
    cursor_stop(part);
    cursor_move(part, from);
    if (from < to) cursor_read(part, to);
}
