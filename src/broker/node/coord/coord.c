#include "coord/coord.h"
#include "base/backoff.h"
#include "coord/groups.h"
#include "coord/shares.h"
#include "coord/txns.h"
#include "base/hash.h"

#include <stdlib.h>

#define COMMITTED_POLL_MS_MAX 200
#define LOAD_BYTES (1 << 20)              /* read at a time */
#define LOAD_AT_ONCE 16                   /* reads at a start, before others have their turn */
#define LOAD_BODY_MAX ((size_t)256 << 20) /* what a compressed batch may grow to */

static const struct coord_kind *const kinds[] = {&groups_kind, &txns_kind, &shares_kind};

struct coords {
    struct broker *b;
    struct list all;
    struct list gone; /* without a partition, until what they have under way has ended */
    struct coord *nobody[NELEMS(kinds)];
    /* The call whose request is being stepped; NULL once it is answered, when its memory may be gone. */
    struct coord_call *stepping;
};
struct coord_out {
    struct part_append append;
    struct list link;
    struct coord *coord;
    uint64_t token;
    uint8_t *bytes;
};

void coord_close(struct coord *c)
{
    list_remove(&c->link);
    c->kind->close(c);
}

/* ---- appends ---- */
static void out_ended(struct coord_out *x)
{
    struct coord *c = x->coord;
    uint64_t token = x->token;
    int err = x->append.err;
    free(x->bytes);
    free(x);
    c->appends--;
    if (!c->gone) c->kind->appended(c, token, err);
    else if (c->appends == 0) coord_close(c);
}
static void append_done(struct part_append *a, struct shard *s)
{
    struct coord_out *x = CONTAINER_OF(a, struct coord_out, append);
    (void)s;
    if (x->coord->flushing) list_push_back(&x->coord->ended, &x->link);
    else out_ended(x);
}

void coord_append(struct coord *c, const struct coord_batch *as, int64_t now_ms, const struct batch_pair *v,
                  size_t n)
{
    struct coord_out *x = xcalloc(1, sizeof *x);
    struct batch_builder b;
    struct kp_writer w;
    size_t bytes;
    batch_builder_init(&b);
    kp_writer_init(&w, 256);
    if (as->producer_id >= 0) {
        b.attributes = BATCH_TRANSACTIONAL;
        b.producer_id = as->producer_id;
        b.producer_epoch = as->producer_epoch;
        b.base_sequence = -1;
    }
    for (size_t i = 0; i < n; i++) batch_add(&b, now_ms, v[i].key, v[i].value, NULL, 0);
    int rc = batch_finish(&b, &w);
    ASSERT(rc == 0); /* nothing is compressed */
    batch_builder_fini(&b);
    x->bytes = kp_writer_take(&w, &bytes);
    x->append.records = slice_of(x->bytes, bytes);
    x->append.acks_all = true;
    x->append.internal = true;
    x->append.done = append_done;
    x->coord = c;
    x->token = as->token;
    list_init(&x->link);
    list_push_back(&c->out, &x->link);
}

void coord_flush(struct coord *c)
{
    struct list *l;
    if (c->flushing) return; /* the outer one goes on until nothing is left */
    c->flushing = true;
    do {
        while ((l = list_pop_front(&c->out)) != NULL) {
            c->appends++;
            part_append(c->part, &LIST_ENTRY(l, struct coord_out, link)->append);
        }
        l = list_pop_front(&c->ended);
        if (l) out_ended(LIST_ENTRY(l, struct coord_out, link));
    } while (l || !list_empty(&c->out));
    c->flushing = false;
}

void coord_deadline(struct coord *c, int64_t mono_ms)
{
    struct shard *s = c->b->shard;
    if (!c->part || c->gone || c->load_at >= 0) return;
    if (mono_ms == INT64_MAX) timer_cancel(s, &c->timer);
    else timer_set_ms(s, &c->timer, max_i64(mono_ms - os_mono_ns(s->os) / 1000000, 0));
}
static void deadline(struct timer *t, struct shard *s)
{
    struct coord *c = CONTAINER_OF(t, struct coord, timer);
    if (c->load_at < 0) {
        c->kind->tick(c);
        return;
    }
    c->appends++;
    c->load_more.run(&c->load_more, s);
}

/* ---- loading ---- */
static int load_batch(struct coord *c, struct slice bytes, const struct batch_head *h)
{
    struct record_iter it;
    struct record rec;
    struct kp_writer scratch;
    struct slice body;
    if (h->attributes & BATCH_CONTROL) {
        int type;
        int32_t epoch;
        int rc = batch_control(bytes.p, h, &type, &epoch);
        bool ends = rc == 0 && (type == CONTROL_COMMIT || type == CONTROL_ABORT);
        if (ends && c->kind->marker) c->kind->marker(c, h->producer_id, type == CONTROL_COMMIT);
        return rc;
    }
    kp_writer_init(&scratch, 0);
    int rc = batch_body(bytes.p, h, LOAD_BODY_MAX, &scratch, &body);
    if (rc == 0) record_iter_init(&it, h, body);
    while (rc == 0 && record_next(&it, &rec))
        if (rec.key.p)
            rc = c->kind->load(c, rec.key, rec.value,
                               h->attributes & BATCH_TRANSACTIONAL ? h->producer_id : -1);
    if (rc == 0) rc = it.err;
    kp_writer_fini(&scratch);
    return rc;
}

/* A load is not repeated, so one failed read already calls for another replica. */
static int load_note_read(struct part *p, int rc)
{
    if (rc == ERR_CORRUPT_MESSAGE) part_note_read(p, rc, NULL);
    else if (rc == ERR_IO || rc == ERR_NOENT)
        part_note_damage(p, log_end_offset(p->log), "its coordinator cannot read it");
    return rc;
}

/* The next bytes of the log. */
static int load_some(struct coord *c)
{
    struct part *p = c->part;
    struct log_range range;
    struct batch_head h;
    int64_t before = c->load_at;
    int rc = log_read(p->log, c->load_at, log_flushed_offset(p->log), LOAD_BYTES, true, &range);
    if (rc) return load_note_read(p, rc);
    if (!range.seg) {
        /* No batch up to the end: compaction took them, or the power did before anybody was told of them. */
        c->load_at = log_flushed_offset(p->log);
        return log_config(p->log)->clean_compact ? 0 : ERR_CORRUPT_MESSAGE;
    }
    uint8_t *b = xmalloc((size_t)range.bytes);
    rc = load_note_read(p, log_read_verified(&range, b));
    log_seg_put(range.seg);
    struct slice left = slice_of(b, (size_t)range.bytes);
    while (rc == 0 && left.n && batch_head_parse(left, &h) == 0) {
        if (h.last_offset >= c->load_at) rc = load_batch(c, slice_of(left.p, (size_t)h.bytes), &h);
        if (rc) break;
        c->load_at = h.last_offset + 1;
        left = slice_of(left.p + h.bytes, left.n - (size_t)h.bytes);
    }
    free(b);
    return rc == 0 && c->load_at == before ? ERR_CORRUPT_MESSAGE : rc; /* nor all of it */
}

static void load_more(struct os_msg *m, void *owner)
{
    struct coord *c = CONTAINER_OF(m, struct coord, load_more);
    struct part *p = c->part;
    struct shard *s = owner;
    int rc = 0;
    c->appends--;
    if (c->gone) {
        if (c->appends == 0) coord_close(c);
        return;
    }
    /* After a change of leader, the shard has other clients to serve. */
    int reads = c->b->serving ? 1 : LOAD_AT_ONCE;
    log_set_nowait(p->log, c->b->serving && c->load_warm.tries < LOG_WARM_TRIES);
    while (reads-- > 0 && rc == 0 && c->load_at < log_flushed_offset(p->log)) rc = load_some(c);
    log_set_nowait(p->log, false);
    if (rc == ERR_BUSY) {
        c->appends++; /* the job leads here */
        log_warm(p->log, &c->load_warm);
        return;
    }
    c->load_warm.tries = 0;
    if (rc == 0 && c->load_at < log_flushed_offset(p->log)) {
        c->appends++; /* the message leads here */
        os_cut_turn(s->os);
        os_post(s->os, s->os, m);
        return;
    }
    if (rc == 0 && c->kind->loads_only_committed && p->high_watermark < log_flushed_offset(p->log)) {
        timer_set_ms(s, &c->timer, backoff_after_ms(++c->load_waits, 1, COMMITTED_POLL_MS_MAX));
        return;
    }
    if (rc == 0) {
        c->load_at = -1;
        c->kind->loaded(c);
        return;
    }
    p->fenced = "damaged";
    logline(LOG_ERROR, p->topic,
            "partition %d: loading stopped at offset %lld: %s; its coordinator stays unavailable to avoid "
            "serving stale state",
            p->index, (long long)c->load_at, err_text(rc));
    c->load_at = -1;
    c->kind->unload(c);
}

static void load_warmed(struct log_warm *w, void *owner)
{
    load_more(&CONTAINER_OF(w, struct coord, load_warm)->load_more, owner);
}

/* ---- life ---- */
static struct coord *coord_new(struct broker *b, const struct coord_kind *k)
{
    struct coord *c = k->open(b);
    c->kind = k;
    c->b = b;
    c->timer.fire = deadline;
    c->load_more.run = load_more;
    c->load_warm.again = load_warmed;
    c->load_at = -1;
    list_init(&c->link);
    list_init(&c->out);
    list_init(&c->ended);
    return c;
}

struct coords *coords_new(struct broker *b)
{
    struct coords *cs = xcalloc(1, sizeof *cs);
    cs->b = b;
    list_init(&cs->all);
    list_init(&cs->gone);
    for (size_t i = 0; i < NELEMS(kinds); i++) {
        cs->nobody[i] = coord_new(b, kinds[i]);
        kinds[i]->unload(cs->nobody[i]);
    }
    return cs;
}
void coords_free(struct coords *cs)
{
    struct list *l;
    list_splice(&cs->all, &cs->gone);
    while ((l = list_pop_front(&cs->all)) != NULL) {
        struct coord *c = LIST_ENTRY(l, struct coord, link);
        timer_cancel(cs->b->shard, &c->timer);
        coord_close(c);
    }
    for (size_t i = 0; i < NELEMS(kinds); i++) kinds[i]->close(cs->nobody[i]);
    free(cs);
}

void coords_partition_opened(struct coords *cs, struct part *p)
{
    for (size_t i = 0; i < NELEMS(kinds); i++) {
        if (strcmp(p->topic, kinds[i]->topic) != 0) continue;
        struct coord *c = coord_new(cs->b, kinds[i]);
        c->part = p;
        c->load_at = p->lost_start >= 0 ? p->lost_start : log_local_start_offset(p->log);
        list_push_back(&cs->all, &c->link);
        c->appends++;
        load_more(&c->load_more, cs->b->shard);
    }
}
void coords_partition_closing(struct coords *cs, struct part *p)
{
    LIST_FOREACH(l, &cs->all)
    {
        struct coord *c = LIST_ENTRY(l, struct coord, link);
        if (c->part != p) continue;
        c->kind->unload(c);
        timer_cancel(cs->b->shard, &c->timer);
        list_remove(&c->link);
        list_push_back(&cs->gone, &c->link);
        c->gone = true;
        if (c->appends == 0) coord_close(c); /* else what is under way frees it at its end */
    }
}

void coords_transaction_ended(struct coords *cs, struct uuid topic_id, int32_t partition, int64_t producer_id,
                              bool commit)
{
    LIST_FOREACH(l, &cs->all)
    {
        struct coord *c = LIST_ENTRY(l, struct coord, link);
        if (c->part->index == partition && uuid_eq(c->part->topic_id, topic_id) && c->load_at < 0 &&
            c->kind->marker)
            c->kind->marker(c, producer_id, commit);
    }
}
void coords_each(struct coords *cs, const struct coord_kind *kind, void (*cb)(struct coord *c, void *arg),
                 void *arg)
{
    LIST_FOREACH(l, &cs->all)
    if (LIST_ENTRY(l, struct coord, link)->kind == kind) cb(LIST_ENTRY(l, struct coord, link), arg);
}

int32_t coord_partition(const struct broker *b, const char *topic, struct slice name)
{
    struct image_topic *t = image_topic(&b->image, slice_cstr(topic));
    if (!t || t->parts_n == 0) return -1;
    int32_t h = java_string_hash(name);
    return (h == INT32_MIN ? 0 : h < 0 ? -h : h) % t->parts_n;
}

int32_t coords_here(const struct broker *b, const char *topic, struct arena *a, int32_t **partitions)
{
    const struct image_topic *t = image_topic(&b->image, slice_cstr(topic));
    int32_t n = 0;
    *partitions = arena_zalloc(a, t ? (size_t)t->parts_n : 0, sizeof **partitions);
    for (int32_t i = 0; t && i < t->parts_n; i++)
        if (t->parts[i].leader < 0 || t->parts[i].leader == b->node->id) (*partitions)[n++] = i;
    return n;
}

int32_t coord_node(const struct broker *b, const char *topic, struct slice name)
{
    const struct image_topic *t = image_topic(&b->image, slice_cstr(topic));
    int32_t index = coord_partition(b, topic, name);
    return index < 0 ? -1 : t->parts[index].leader;
}

/* ---- calls ----
 *
 *   coord_call_send -> call_there --answered in that step, or later--> call_home -> done
 *                          \--not yet--> taken_home                       ^
 *   coord_call_cancel -> cancel_there -> cancel_home ----------------------+
 *
 * A message that is under way leads to the call, so done waits until cancel_msg is home. taken_msg was sent
 * before the answer and comes before it. */
static struct coord *nobody(struct coords *cs, const struct coord_kind *k)
{
    size_t i = 0;
    while (kinds[i] != k) i++;
    return cs->nobody[i];
}
struct coord *coord_of(struct coords *cs, const struct coord_kind *k, int32_t partition)
{
    LIST_FOREACH(l, &cs->all)
    {
        struct coord *c = LIST_ENTRY(l, struct coord, link);
        if (c->kind == k && c->part->index == partition) return c;
    }
    return nobody(cs, k);
}

/* An answer from memory would be wrong if another node has become the coordinator. */
static bool decides(const struct coord *c)
{
    return !c->part || part_confirmed(c->part);
}

static void call_ended(struct coord_call *c)
{
    if (!c->answered || c->cancelling) return;
    c->magic = 0;
    c->done(c);
}
static void call_home(struct os_msg *m, void *owner)
{
    (void)owner;
    struct coord_call *c = CONTAINER_OF(m, struct coord_call, msg);
    ASSERT(c->magic == COORD_CALL_MAGIC);
    c->answered = true;
    call_ended(c);
}
static void taken_home(struct os_msg *m, void *owner)
{
    (void)owner;
    struct coord_call *c = CONTAINER_OF(m, struct coord_call, taken_msg);
    ASSERT(c->magic == COORD_CALL_MAGIC);
    c->taken(c);
}

void coord_call_answer(struct coord_call *c, struct shard *there, const void *response)
{
    struct coords *cs = there->broker->coords;
    if (cs && cs->stepping == c) cs->stepping = NULL;
    c->response = response;
    c->msg.run = call_home;
    shard_send(there, c->home, &c->msg);
}

static void call_there(struct os_msg *m, void *owner)
{
    struct shard *s = owner;
    struct coord_call *c = CONTAINER_OF(m, struct coord_call, msg);
    ASSERT(c->magic == COORD_CALL_MAGIC);
    struct coords *cs = s->broker->coords;
    struct coord_call *before = cs->stepping;
    cs->stepping = c->taken ? c : NULL;
    struct coord *at = coord_of(cs, c->kind, c->partition);
    bool refuses = !decides(at);
    if (refuses) part_shed_silent(at->part);
    if (refuses && c->kind->refused) c->kind->refused(at);
    c->step(c, refuses ? nobody(cs, c->kind) : at);
    struct coord_call *waits = cs->stepping;
    cs->stepping = before;
    if (!waits) return;
    waits->taken_msg.run = taken_home;
    shard_send(s, waits->home, &waits->taken_msg);
}

static void cancel_home(struct os_msg *m, void *owner)
{
    (void)owner;
    struct coord_call *c = CONTAINER_OF(m, struct coord_call, cancel_msg);
    ASSERT(c->magic == COORD_CALL_MAGIC);
    c->cancelling = false;
    call_ended(c);
}
static void cancel_there(struct os_msg *m, void *owner)
{
    struct shard *s = owner;
    struct coord_call *c = CONTAINER_OF(m, struct coord_call, cancel_msg);
    ASSERT(c->magic == COORD_CALL_MAGIC);
    /* If the coordinator is gone by now it has answered. */
    c->cancel(c, coord_of(s->broker->coords, c->kind, c->partition));
    m->run = cancel_home;
    shard_send(s, c->home, m);
}
void coord_call_cancel(struct broker *b, struct coord_call *c)
{
    if (c->answered || c->cancelling || !c->cancel) return;
    c->cancelling = true;
    c->cancel_msg.run = cancel_there;
    shard_send(b->shard, c->shard, &c->cancel_msg);
}

void coord_call_send(struct broker *b, struct coord_call *c, int32_t partition)
{
    struct image_topic *t = image_topic(&b->image, slice_cstr(c->kind->topic));
    c->magic = COORD_CALL_MAGIC;
    c->partition = partition;
    arena_init(&c->arena);
    c->msg.run = call_there;
    c->home = b->shard->id;
    c->shard = t ? broker_part_shard(b, t->id, partition) : b->shard->id;
    shard_send(b->shard, c->shard, &c->msg);
}
