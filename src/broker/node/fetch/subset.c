/* Invariants
 * 1. A settled part is subscribed, or in its subset's list `changed`.
 * 2. awaited_bytes is positive exactly while the subset is ARMED and on its shard.
 * 3. A recall arrives after the message that armed the subset, and has ended before it is armed again. */
#include "fetch/subset.h"
#include "fetch/fetch.h"
#include "base/grow.h"

#include <stdlib.h>

#define PLENTY_BYTES INT32_MAX /* ends any wait */

void fetch_part_list(struct fetch_part *x)
{
    struct fetch_subset *fs = x->subset;
    if (x->listed) return;
    x->listed = true;
    fs->parts = grown(fs->parts, fs->parts_n, &fs->parts_cap, sizeof(struct fetch_part *));
    fs->parts[fs->parts_n++] = x;
}

void fetch_part_invalidate(struct fetch_part *x)
{
    x->settled_offset = -1;
    fetch_part_list(x);
}

/* ---- on its shard ---- */
static void subset_gain(struct fetch_subset *fs, int64_t bytes)
{
    fs->gained_bytes += bytes;
    if (!fs->awaited_bytes || fs->gained_bytes < fs->awaited_bytes) return;
    fs->awaited_bytes = 0;
    /* Posted, so that it sees all appends of this turn and does not run inside one. */
    os_post(fs->shard->os, fs->shard->os, &fs->read);
}

static void part_changed_cb(struct part_subscription *s, const struct part *p, enum part_change change)
{
    struct fetch_part *x = CONTAINER_OF(s, struct fetch_part, subscription);
    struct fetch_subset *fs = x->subset;
    if (!list_linked(&x->in_changed)) list_push_back(&fs->changed, &x->in_changed);
    if (change == PART_COMMITTED || (change == PART_GREW && s->remote)) return;
    int64_t bytes = change == PART_GREW ? max_i64(log_bytes_after(p->log, x->place), 1) : PLENTY_BYTES;
    if (bytes >= fs->min_bytes) { /* further appends need not pay for this reader */
        bytes = PLENTY_BYTES;
        part_unsubscribe(s);
    }
    if (bytes <= x->gained_bytes) return;
    subset_gain(fs, bytes - x->gained_bytes);
    x->gained_bytes = bytes;
}

void fetch_part_subscribe(struct fetch_part *x, struct part *p)
{
    const struct fetch *f = x->subset->fetch;
    x->place =
        f->min_bytes > 1 ? log_place_after(p->log, x->want->offset, &x->range) : (struct log_place){-1, 0};
    x->gained_bytes = 0;
    x->subscription.follower = f->reader.replica >= 0;
    bool passed_over =
        !x->range.seg && x->want->offset == x->end_offset && x->end_offset < log_end_offset(p->log);
    if (f->express_bytes && !passed_over) {
        x->end_offset = log_end_offset(p->log);
        x->end_place = log_place_after(p->log, x->end_offset, &(struct log_range){0});
    }
    x->subscription.remote = x->pending;
    x->subscription.presence =
        x->subscription.follower && fetch_part_settled(x) ? &x->subset->presence : NULL;
    part_subscribe(p, &x->subscription);
}

void fetch_subset_confirm(struct fetch_subset *fs, const struct shard *s)
{
    const struct fetch *f = fs->fetch;
    VERIFY(s->id == fs->shard_id && !fs->dropped);
    if (f->reader.replica < 0) return;
    fs->presence = (struct part_presence){f->reader.replica, os_mono_ns(s->os),
                                          parts_heard_ns(&s->broker->parts, f->made_after_ns)};
}

static void subset_free_dropped(struct fetch_subset *fs)
{
    while (fs->dropped) {
        struct fetch_part *x = fs->dropped;
        fs->dropped = x->next_dropped;
        part_unsubscribe(&x->subscription);
        list_remove(&x->in_changed);
        aborted_txns_fini(&x->aborted);
        free(x);
    }
}

static int part_compare(const void *a, const void *b)
{
    const struct fetch_part *const *x = a, *const *y = b;
    return ((*x)->want->rank > (*y)->want->rank) - ((*x)->want->rank < (*y)->want->rank);
}

void fetch_subset_collect(struct fetch_subset *fs, struct shard *s)
{
    ASSERT(s->id == fs->shard_id);
    fs->shard = s;
    fs->min_bytes = fs->fetch->min_bytes;
    subset_free_dropped(fs);
    for (struct list *l; (l = list_pop_front(&fs->changed)) != NULL;)
        fetch_part_invalidate(LIST_ENTRY(l, struct fetch_part, in_changed));
    fs->gained_bytes = 0;
    fs->current = true;
    int sorted = 1;
    while (sorted < fs->parts_n && part_compare(&fs->parts[sorted - 1], &fs->parts[sorted]) < 0) sorted++;
    if (sorted < fs->parts_n)
        qsort(fs->parts, (size_t)fs->parts_n, sizeof(struct fetch_part *), part_compare);
}

static void subset_free_cb(struct os_msg *m, void *owner)
{
    (void)owner;
    struct fetch_subset *fs = CONTAINER_OF(m, struct fetch_subset, read);
    subset_free_dropped(fs);
    free(fs->parts);
    free(fs);
}

static void subset_arm_cb(struct os_msg *m, void *owner)
{
    struct fetch_subset *fs = CONTAINER_OF(m, struct fetch_subset, read);
    fs->shard = owner;
    fs->read = (struct os_msg){.run = fetch_on_read};
    fs->awaited_bytes = fs->wanted_bytes;
    fetch_subset_confirm(fs, owner);
    subset_gain(fs, fs->current || list_empty(&fs->changed) ? 0 : PLENTY_BYTES);
}

static void subset_recall_cb(struct os_msg *m, void *owner)
{
    struct fetch_subset *fs = CONTAINER_OF(m, struct fetch_subset, recall);
    if (!fs->awaited_bytes) {
        m->run = fs->fetch->recall_missed;
        shard_send(owner, fs->fetch->r->net->shard->id, m);
        return;
    }
    fs->awaited_bytes = 0;
    fs->recalled = true;
    fs->read.run = fs->fetch->read_done;
    if (fs->recall_reads) fetch_on_read(&fs->read, owner);
    else shard_send(owner, fs->fetch->r->net->shard->id, &fs->read);
}

/* ---- at home ---- */
struct fetch_subset *fetch_subset_new(int shard_id)
{
    struct fetch_subset *fs = xcalloc(1, sizeof *fs);
    fs->shard_id = shard_id;
    fs->presence.replica = -1;
    list_init(&fs->changed);
    return fs;
}

void fetch_subset_free(struct fetch_subset *fs, struct shard *home)
{
    ASSERT(!fs->away && !fs->members_n);
    fs->read = (struct os_msg){.run = subset_free_cb};
    shard_send(home, fs->shard_id, &fs->read);
}

struct fetch_part *fetch_part_new(struct fetch_subset *fs, struct fetch_want *w)
{
    struct fetch_part *x = xmalloc(sizeof *x);
    *x = (struct fetch_part){
        .want = w, .subset = fs, .end_place.segment = -1, .subscription.changed = part_changed_cb};
    list_init(&x->subscription.link);
    list_init(&x->in_changed);
    fs->members_n++;
    fetch_part_invalidate(x);
    return x;
}

void fetch_part_drop(struct fetch_part *x)
{
    struct fetch_subset *fs = x->subset;
    ASSERT(!fs->away && !x->range.seg);
    x->want = NULL;
    x->next_dropped = fs->dropped;
    fs->dropped = x;
    fs->members_n--;
}

void fetch_subset_unlist(struct fetch_subset *fs)
{
    while (fs->parts_n) fs->parts[--fs->parts_n]->listed = false;
}

void fetch_subset_begin(struct fetch_subset *fs, struct fetch *f)
{
    int n = 0;
    ASSERT(!fs->away);
    for (int i = 0; i < fs->parts_n; i++) {
        struct fetch_part *x = fs->parts[i];
        x->listed = x->want && !fetch_part_settled(x);
        if (x->listed) fs->parts[n++] = x;
    }
    fs->parts_n = n;
    fs->fetch = f;
    fs->current = fs->shard_id == f->r->net->shard->id;
    fs->lookup.tries = 0;
}

bool fetch_subset_outdated(const struct fetch_subset *fs, const struct shard *home)
{
    if (fs->dropped || (fs->shard_id == home->id && !list_empty(&fs->changed))) return true;
    for (int i = 0; i < fs->parts_n; i++)
        if (!fetch_part_settled(fs->parts[i])) return true;
    return false;
}

static void subset_leave(struct fetch_subset *fs)
{
    ASSERT(!fs->away && !fs->found.bytes);
    fs->away = true;
    fs->recalled = false;
    fs->read = (struct os_msg){.run = fetch_on_read};
}

void fetch_subset_send(struct fetch_subset *fs, struct shard *home)
{
    subset_leave(fs);
    shard_send(home, fs->shard_id, &fs->read);
}

void fetch_subset_arm(struct fetch_subset *fs, struct shard *home, int64_t bytes)
{
    ASSERT(bytes > 0 && bytes <= PLENTY_BYTES);
    subset_leave(fs);
    fs->wanted_bytes = bytes;
    fs->read.run = subset_arm_cb;
    if (fs->shard_id == home->id) subset_arm_cb(&fs->read, home);
    else shard_send(home, fs->shard_id, &fs->read);
}

bool fetch_subset_disarm(struct fetch_subset *fs)
{
    if (!fs->awaited_bytes) return false;
    fs->awaited_bytes = 0;
    fs->away = false;
    return true;
}

void fetch_subset_recall(struct fetch_subset *fs, struct shard *home, bool reads)
{
    fs->recall_reads = reads;
    fs->recall = (struct os_msg){.run = subset_recall_cb};
    shard_send(home, fs->shard_id, &fs->recall);
}
