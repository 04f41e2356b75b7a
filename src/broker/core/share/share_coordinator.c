#include "share/share_coordinator.h"
#include "base/grow.h"
#include "kp/share_snapshot_record.h"
#include "kp/share_update_record.h"

#include <stdlib.h>

struct entry {
    struct share_key key;
    struct share_progress progress;
    int32_t snapshot_epoch, updates;
    int64_t snapshot_ms, offset;
    bool deleted;       /* it stays until its tombstone is committed */
    bool unsure;        /* an append failed */
    int writes;         /* under way */
    struct write *last; /* the newest one, while it is under way */
};
struct write {
    struct list link;
    uint64_t token;
    struct entry *entry;
    int64_t snapshot_offset; /* -1: an update or a tombstone */
    struct list ops;
};

void share_coordinator_step_init(struct share_coordinator_step *s)
{
    *s = (struct share_coordinator_step){0};
    list_init(&s->answered);
    arena_init(&s->arena);
}

void share_coordinator_step_fini(struct share_coordinator_step *s)
{
    free(s->records);
    arena_fini(&s->arena);
}

/* ---- entries ---- */
static bool entry_eq(const void *value, const void *key)
{
    return share_key_eq(&((const struct entry *)value)->key, key);
}

static struct entry *entry_find(const struct share_coordinator *k, const struct share_key *key)
{
    return map_get(&k->entries, share_key_hash(k->seed, key), key, entry_eq);
}

static struct entry *entry_new(struct share_coordinator *k, const struct share_key *key, int64_t offset)
{
    struct entry *e = xmalloc(sizeof *e);
    *e = (struct entry){.key = *key, .snapshot_epoch = -1, .offset = offset};
    e->key.group = slice_own(key->group);
    map_put(&k->entries, share_key_hash(k->seed, key), e);
    return e;
}

static void entry_free(struct entry *e)
{
    slice_drop(&e->key.group);
    free(e->progress.state_batches);
    free(e);
}

static void entry_remove(struct share_coordinator *k, struct entry *e)
{
    map_del(&k->entries, share_key_hash(k->seed, &e->key), &e->key, entry_eq);
    entry_free(e);
}

static void entry_restart(struct entry *e, int32_t state_epoch, int64_t start_offset)
{
    free(e->progress.state_batches);
    e->progress = (struct share_progress){.state_epoch = state_epoch,
                                          .leader_epoch = e->progress.leader_epoch,
                                          .writer_epoch = SHARE_UNREAD,
                                          .start_offset = max_i64(start_offset, -1),
                                          .delivery_complete_count = start_offset < 0 ? -1 : 0};
    e->deleted = false;
}

/* ---- verification ---- */
#ifdef MOLDAU_VERIFY
static int record_load(struct share_coordinator *k, struct batch_pair record, int64_t offset,
                       struct arena *a);

static void replay(struct share_coordinator *k, struct batch_pair record, int64_t offset)
{
    struct arena a;
    if (!k->replayed) share_coordinator_init(k->replayed = xmalloc(sizeof *k), k->seed);
    arena_init(&a);
    (void)record_load(k->replayed, record, offset, &a);
    arena_fini(&a);
}

/* A failed append may be missing from the log, so nothing may build on it (invariant 2). */
static void replay_lose(struct share_coordinator *k, const struct entry *e)
{
    struct entry *stored = entry_find(k->replayed, &e->key);
    if (stored) entry_remove(k->replayed, stored);
}

/* Whether the log has the entry's state (1 and 2), in a snapshot that a cut at e->offset spares (3). */
static bool replay_agrees(const struct share_coordinator *k, const struct entry *e)
{
    const struct entry *stored = entry_find(k->replayed, &e->key);
    if (!stored || e->deleted) return !stored && e->deleted;
    const struct share_progress *a = &stored->progress, *b = &e->progress;
    bool same = stored->offset >= e->offset && a->state_epoch == b->state_epoch &&
                a->writer_epoch == b->writer_epoch && a->start_offset == b->start_offset &&
                a->state_batches_n == b->state_batches_n;
    for (int32_t i = 0; same && i < a->state_batches_n; i++) {
        const struct share_batch *x = &a->state_batches[i], *y = &b->state_batches[i];
        same = x->first_offset == y->first_offset && x->last_offset == y->last_offset &&
               x->delivery_state == y->delivery_state && x->delivery_count == y->delivery_count;
    }
    return same;
}
#else
#define replay(k, record, offset) ((void)0)
#define replay_lose(k, e) ((void)0)
#endif

/* ---- records ---- */
static void snapshot_write(struct share_coordinator_step *s, struct entry *e, struct kp_writer *w)
{
    e->snapshot_epoch = e->snapshot_epoch == INT32_MAX ? 0 : e->snapshot_epoch + 1;
    e->snapshot_ms = s->now_ms;
    e->updates = 0;
    struct kp_share_snapshot_value v = {.snapshot_epoch = e->snapshot_epoch,
                                        .state_epoch = e->progress.state_epoch,
                                        .leader_epoch = e->progress.leader_epoch,
                                        .writer_epoch = e->progress.writer_epoch,
                                        .start_offset = e->progress.start_offset,
                                        .delivery_complete_count = e->progress.delivery_complete_count,
                                        .create_timestamp = s->now_ms,
                                        .write_timestamp = s->now_ms};
    SHARE_COPY_BATCHES(&s->arena, &v, &e->progress);
    kp_share_snapshot_value_write(w, 0, &v);
}

static void update_write(struct share_coordinator_step *s, struct entry *e,
                         const struct share_progress *change, struct kp_writer *w)
{
    struct kp_share_update_value v = {.snapshot_epoch = e->snapshot_epoch,
                                      .leader_epoch = e->progress.leader_epoch,
                                      .writer_epoch = e->progress.writer_epoch,
                                      .start_offset = e->progress.start_offset,
                                      .delivery_complete_count = e->progress.delivery_complete_count};
    e->updates++;
    SHARE_COPY_BATCHES(&s->arena, &v, change);
    kp_share_update_value_write(w, 0, &v);
}

/* change: what an update would have; NULL for a snapshot or a tombstone. */
static void entry_log(struct share_coordinator *k, struct share_coordinator_step *s, struct entry *e,
                      const struct share_progress *change)
{
    const struct kp_share_snapshot_key key = {e->key.group, e->key.topic, e->key.partition};
    bool update = change && !e->unsure && e->updates < s->updates_max;
    struct kp_writer w;
    kp_writer_init(&w, 256);
    kp_write_i16(&w, update ? KP_SHARE_UPDATE_KEY_TYPE : KP_SHARE_SNAPSHOT_KEY_TYPE);
    kp_share_snapshot_key_write(&w, 0, &key); /* both keys have the same fields */
    size_t key_bytes = w.n;
    kp_write_i16(&w, 0);
    if (update) update_write(s, e, change, &w);
    else if (!e->deleted) snapshot_write(s, e, &w);
    struct slice all = arena_slice_dup(&s->arena, kp_writer_slice(&w));
    struct batch_pair pair = {.key = slice_of(all.p, key_bytes)};
    if (!e->deleted) pair.value = slice_of(all.p + key_bytes, all.n - key_bytes);
    kp_writer_fini(&w);
    s->records = grown_z(s->records, s->records_n, &s->records_cap, sizeof *s->records);
    s->records[s->records_n++] = (struct share_coordinator_record){++k->tokens, pair};
    replay(k, pair, s->log_end);
    VERIFY(replay_agrees(k, e));

    struct write *x = e->last = xmalloc(sizeof *x);
    *x = (struct write){
        .token = k->tokens, .entry = e, .snapshot_offset = update || e->deleted ? -1 : s->log_end};
    list_init(&x->ops);
    list_push_back(&k->writes, &x->link);
    e->writes++;
    e->unsure = false;
    k->changed = true;
}

static void write_end(struct share_coordinator_step *s, struct write *x, int16_t error)
{
    LIST_FOREACH(l, &x->ops) LIST_ENTRY(l, struct share_op, link)->error = error;
    list_splice(&s->answered, &x->ops);
    list_remove(&x->link);
    free(x);
}

void share_coordinator_appended(struct share_coordinator *k, struct share_coordinator_step *s, uint64_t token,
                                int16_t error)
{
    LIST_FOREACH(l, &k->writes)
    {
        struct write *x = LIST_ENTRY(l, struct write, link);
        struct entry *e = x->entry;
        if (x->token != token) continue;
        if (error) replay_lose(k, e);
        if (error) e->unsure = k->changed = true;
        else e->offset = max_i64(e->offset, x->snapshot_offset);
        if (e->last == x) e->last = NULL;
        /* This record may build on one that failed. */
        write_end(s, x, !error && e->unsure ? (int16_t)KERR_COORDINATOR_NOT_AVAILABLE : error);
        if (--e->writes == 0 && e->deleted && !e->unsure) entry_remove(k, e);
        return;
    }
}

/* ---- operations ---- */
static int16_t op_error(const struct share_coordinator_step *s, const struct entry *e, struct share_op *op)
{
    bool by_leader = op->type == SHARE_READ || op->type == SHARE_WRITE;
    bool has_state_epoch = op->type == SHARE_WRITE || op->type == SHARE_INITIALIZE;
    /* Earlier releases could store a negative state epoch, which the leader repeats in its writes. */
    bool repeats = e && op->type == SHARE_WRITE && op->in.state_epoch == e->progress.state_epoch;
    if (op->key.partition < 0) op->why = "The partition id cannot be a negative number.";
    else if (by_leader && op->in.leader_epoch < 0) op->why = "The leader epoch cannot be a negative number.";
    else if (has_state_epoch && op->in.state_epoch < 0 && !repeats)
        op->why = "The state epoch cannot be a negative number.";
    else if (by_leader && !e)
        op->why = op->type == SHARE_READ ? "Read operation on uninitialized share partition not allowed."
                                         : "Write operation on uninitialized share partition not allowed.";
    if (op->why) return KERR_INVALID_REQUEST;
    if (e && by_leader && op->in.leader_epoch < e->progress.leader_epoch) return KERR_FENCED_LEADER_EPOCH;
    if (e) {
        /* A higher epoch in a write is that of an earlier group with the same name. */
        if (op->type == SHARE_WRITE && op->in.state_epoch != e->progress.state_epoch)
            return KERR_FENCED_STATE_EPOCH;
        if (op->type == SHARE_WRITE && op->in.with_writer && e->progress.writer_epoch == SHARE_UNREAD)
            return KERR_FENCED_STATE_EPOCH;
        if (op->type == SHARE_INITIALIZE && op->in.state_epoch < e->progress.state_epoch)
            return KERR_FENCED_STATE_EPOCH;
    }
    return s->exists(s->arg, op->key.topic, op->key.partition) ? KERR_NONE : KERR_UNKNOWN_TOPIC_OR_PARTITION;
}

static void op_write(struct share_coordinator *k, struct share_coordinator_step *s, struct entry *e,
                     struct share_op *op)
{
    struct share_progress *p = &e->progress;
    /* Only a leader's first write cuts, so that a late repeat erases nothing. */
    bool cut = op->in.cut_offset >= 0 && p->writer_epoch >= 0 && p->writer_epoch < op->in.leader_epoch &&
               share_cut(p, op->in.cut_offset);
    op->error = err_kafka(share_merge(p, &op->in));
    if (!op->error) p->writer_epoch = op->in.leader_epoch;
    if (cut || !op->error) entry_log(k, s, e, cut ? NULL : &op->in);
}

static void op_apply(struct share_coordinator *k, struct share_coordinator_step *s, struct entry *e,
                     struct share_op *op)
{
    switch (op->type) {
    case SHARE_INITIALIZE:
        /* Without an offset it only makes sure that the key exists: a late repeat must not erase progress. */
        if (e->deleted || op->in.start_offset >= 0) entry_restart(e, op->in.state_epoch, op->in.start_offset);
        entry_log(k, s, e, NULL);
        break;
    case SHARE_READ:
        /* The record fences earlier leaders, and its commit proves that the answer is current. */
        e->progress.leader_epoch = op->in.leader_epoch;
        if (e->progress.writer_epoch == SHARE_UNREAD) e->progress.writer_epoch = -1;
        op->out = e->progress;
        SHARE_COPY_BATCHES(op->arena, &op->out, &e->progress);
        entry_log(k, s, e, &(struct share_progress){0});
        break;
    case SHARE_WRITE:
        op_write(k, s, e, op);
        break;
    case SHARE_DELETE:
        e->deleted = true;
        entry_log(k, s, e, NULL);
        break;
    case SHARE_SUMMARIZE:
        if (!e->deleted) op->out = e->progress;
        op->out.state_batches = NULL;
        op->out.state_batches_n = 0;
        break;
    }
}

void share_coordinator_ask(struct share_coordinator *k, struct share_coordinator_step *s, struct share_op *op)
{
    struct entry *e = entry_find(k, &op->key);
    op->why = NULL;
    op->out = (struct share_progress){.start_offset = -1, .delivery_complete_count = -1, .writer_epoch = -1};
    op->error = k->refusal;
    if (!op->error) op->error = op_error(s, e && !e->deleted ? e : NULL, op);
    if (!op->error && !e && op->type == SHARE_INITIALIZE) {
        e = entry_new(k, &op->key, s->log_end);
        entry_restart(e, op->in.state_epoch, -1);
    }
    if (!op->error && e) op_apply(k, s, e, op);
    if (!op->in.with_writer) op->out.writer_epoch = -1;
    list_push_back(!op->error && e && e->last ? &e->last->ops : &s->answered, &op->link);
}

int64_t share_coordinator_sweep(struct share_coordinator *k, struct share_coordinator_step *s,
                                int64_t cold_ms)
{
    int64_t needed = s->log_end;
    bool changed = k->changed, all = true;
    /* With one key cold all are renewed, or they would take turns for ever. */
    bool cold = false;
    MAP_FOREACH(it, struct entry, e, &k->entries) cold |= e->snapshot_ms <= s->now_ms - cold_ms;
    MAP_FOREACH(it, struct entry, e, &k->entries)
    {
        needed = min_i64(needed, e->offset);
        e->deleted |= !s->exists(s->arg, e->key.topic, e->key.partition);
        if (e->deleted || (changed && cold)) entry_log(k, s, e, NULL);
        else all = false;
    }
    if (all) k->changed = false;
    return needed;
}

/* ---- loading ---- */
static int snapshot_load(struct entry *e, struct kp_reader *r, struct arena *a, int64_t offset)
{
    struct kp_share_snapshot_value v;
    if (kp_share_snapshot_value_read(r, a, 0, &v)) return ERR_FORMAT;
    struct share_progress p = {.start_offset = v.start_offset};
    SHARE_COPY_BATCHES(a, &p, &v);
    entry_restart(e, v.state_epoch, v.start_offset);
    e->progress.leader_epoch = (int32_t)max_i64(e->progress.leader_epoch, v.leader_epoch);
    e->progress.writer_epoch = v.writer_epoch;
    e->snapshot_epoch = v.snapshot_epoch;
    e->snapshot_ms = v.write_timestamp;
    e->updates = 0;
    e->offset = offset;
    return share_merge(&e->progress, &p);
}

static int update_load(struct entry *e, struct kp_reader *r, struct arena *a)
{
    struct kp_share_update_value v;
    if (kp_share_update_value_read(r, a, 0, &v)) return ERR_FORMAT;
    struct share_progress p = {.start_offset = v.start_offset};
    SHARE_COPY_BATCHES(a, &p, &v);
    e->progress.leader_epoch = (int32_t)max_i64(e->progress.leader_epoch, v.leader_epoch);
    e->progress.writer_epoch = v.writer_epoch;
    e->updates++;
    return share_merge(&e->progress, &p);
}

static int record_load(struct share_coordinator *k, struct batch_pair record, int64_t offset, struct arena *a)
{
    struct kp_reader kr = kp_reader_of(record.key), vr = kp_reader_of(record.value);
    struct kp_share_snapshot_key stored;
    int16_t type = kp_read_i16(&kr);
    bool snapshot = type == KP_SHARE_SNAPSHOT_KEY_TYPE;
    if (!snapshot && type != KP_SHARE_UPDATE_KEY_TYPE) return 0; /* of a later release */
    if (kp_share_snapshot_key_read(&kr, a, 0, &stored)) return ERR_FORMAT;
    const struct share_key key = {stored.group_id, stored.topic_id, stored.partition};
    struct entry *e = entry_find(k, &key);
    if (!record.value.p) {
        if (e && snapshot) entry_remove(k, e);
        return 0;
    }
    if (kp_read_i16(&vr) != 0 || vr.err) return ERR_FORMAT;
    if (snapshot) return snapshot_load(e ? e : entry_new(k, &key, offset), &vr, a, offset);
    return e ? update_load(e, &vr, a) : 0; /* the log was cut behind its snapshot: a newer one follows */
}

int share_coordinator_load(struct share_coordinator *k, struct batch_pair record, int64_t offset)
{
    struct arena a;
    arena_init(&a);
    int rc = record_load(k, record, offset, &a);
    arena_fini(&a);
    replay(k, record, offset);
    k->changed = true;
    return rc ? ERR_FORMAT : 0;
}

void share_coordinator_init(struct share_coordinator *k, uint64_t seed)
{
    *k = (struct share_coordinator){.refusal = KERR_COORDINATOR_LOAD_IN_PROGRESS, .seed = seed};
    map_init(&k->entries);
    list_init(&k->writes);
}

void share_coordinator_unload(struct share_coordinator *k, struct share_coordinator_step *s)
{
    k->refusal = KERR_NOT_COORDINATOR;
    LIST_FOREACH(l, &k->writes) write_end(s, LIST_ENTRY(l, struct write, link), k->refusal);
    MAP_FOREACH(it, struct entry, e, &k->entries) entry_free(e);
    map_fini(&k->entries);
    map_init(&k->entries);
    if (k->replayed) share_coordinator_unload(k->replayed, s);
    free(k->replayed);
    k->replayed = NULL;
}
