/* Files on their way out.
 *
 *   trash_add -> items, by due time --timer--> remove (pool) -> freed
 *                                    ^-- pause <--+ (steps of a large file)
 *
 * One is removed at a time: reads on the pool, and a stop, must not wait for all that are due. Pauses between
 * the steps leave the disk to the syncs that acknowledgements wait for. They end when a file is overdue or
 * the disk is nearly full, so that removing keeps up with any load. A directory goes back to the items after
 * each of its large files. */
#include "part/trash.h"
#include "base/logline.h"
#include "base/strbuf.h"
#include "os/confine.h"
#include "os/shrink.h"

#include <stdlib.h>

#define OVERDUE_NS 10000000000ll
#define PAUSE_FACTOR 3 /* times the duration of a step */

struct trash_item {
    struct list link;
    struct os_job job;
    struct os *os;
    struct trash *trash;
    int64_t due_ns;
    bool tree, overdue;
    bool has_more;   /* the tree still has a name */
    int fd;          /* of a file that has no name any more; -1: none */
    int64_t step_ns; /* when the current step began */
    char *path;
};

/* Stops at the first file that is to be freed in steps. os_remove_tree meets any error again. */
static int entry_unlink(void *arg, const char *name, bool is_dir)
{
    struct trash_item *x = arg;
    struct strbuf path = {0};
    if (is_dir) return 0;
    strbuf_printf(&path, "%s/%s", x->path, name);
    x->has_more = os_unlink_held(x->os, strbuf_cstr(&path), &x->fd) == 0 && x->fd >= 0;
    strbuf_fini(&path);
    return x->has_more;
}

static int tree_remove(struct trash_item *x)
{
    return os_list_dir(x->os, x->path, entry_unlink, x) > 0 ? 0 : os_remove_tree(x->os, x->path);
}

static void remove_run(struct os_job *j)
{
    struct trash_item *x = CONTAINER_OF(j, struct trash_item, job);
    if (x->fd >= 0) {
        if (!x->overdue && os_shrink(x->os, x->fd)) return;
        os_close(x->os, x->fd);
        x->fd = -1;
        return;
    }
    x->has_more = false;
    /* An earlier release may have left a link, whose target can be in use again. */
    int rc = x->tree && !os_is_link(x->path) ? tree_remove(x) : os_unlink_held(x->os, x->path, &x->fd);
    if (rc && rc != ERR_NOENT) logline(LOG_ERROR, x->path, "cannot remove a deleted file: %s", os_why());
}

static void item_free(struct trash_item *x)
{
    if (x->fd >= 0) os_close(x->os, x->fd);
    list_remove(&x->link);
    free(x->path);
    free(x);
}

static void trash_arm(struct trash *t)
{
    if (t->removing || list_empty(&t->items)) return;
    timer_set(t->shard, &t->timer, LIST_ENTRY(t->items.next, struct trash_item, link)->due_ns);
}

static void item_insert(struct trash *t, struct trash_item *x, int64_t due_ns)
{
    struct list *at = &t->items;
    x->due_ns = due_ns;
    /* Delays are mostly the same, so the place is mostly the end. */
    while (at->prev != &t->items && LIST_ENTRY(at->prev, struct trash_item, link)->due_ns > due_ns)
        at = at->prev;
    list_insert_before(at, &x->link);
}

static void remove_done(struct os_job *j, void *owner)
{
    struct trash_item *x = CONTAINER_OF(j, struct trash_item, job);
    struct trash *t = x->trash;
    int64_t now_ns = os_mono_ns(x->os);
    (void)owner;
    if (x->fd >= 0) {
        timer_set(t->shard, &t->timer,
                  min_i64(now_ns + PAUSE_FACTOR * (now_ns - x->step_ns), x->due_ns + OVERDUE_NS));
        return;
    }
    if (x->has_more) item_insert(t, x, now_ns);
    else item_free(x);
    t->removing = NULL;
    trash_arm(t);
}

static void fire(struct timer *timer, struct shard *s)
{
    struct trash *t = CONTAINER_OF(timer, struct trash, timer);
    if (!t->removing) t->removing = LIST_ENTRY(list_pop_front(&t->items), struct trash_item, link);
    struct trash_item *x = t->removing;
    x->step_ns = os_mono_ns(s->os);
    if (x->tree && x->fd < 0) x->due_ns = x->step_ns; /* each of its files has its own time */
    x->overdue = x->step_ns >= x->due_ns + OVERDUE_NS;
    os_submit(s->os, &x->job);
}

void trash_init(struct trash *t, struct shard *s)
{
    *t = (struct trash){.shard = s, .timer.fire = fire};
    list_init(&t->items);
}

void trash_add(struct trash *t, char *path_take, bool tree, int64_t delay_ms)
{
    struct shard *s = t->shard;
    struct trash_item *x = xcalloc(1, sizeof *x);
    list_init(&x->link);
    x->os = s->os;
    x->trash = t;
    x->path = path_take;
    x->tree = tree;
    x->fd = -1;
    x->job.lengthy = tree;
    x->job.run = remove_run;
    x->job.done = remove_done;
    item_insert(t, x, os_mono_ns(s->os) + min_i64(max_i64(delay_ms, 0), INT64_MAX / 4000000) * 1000000);
    trash_arm(t);
}

void trash_fini(struct trash *t)
{
    timer_cancel(t->shard, &t->timer);
    LIST_FOREACH(l, &t->items) item_free(LIST_ENTRY(l, struct trash_item, link));
    if (t->removing) item_free(t->removing);
}
