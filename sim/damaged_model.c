#include "damaged_model.h"
#include "disk_int.h"
#include "sim_int.h"
#include "base/hash.h"
#include "part/read.h"

#include <stdio.h>

#define BATCH_BYTES_MAX 512
#define CLOCKS_DIFFER_MS 2000

struct part *table_replica(const struct table *t, const struct peer *n)
{
    const struct machine *m = n->machine;
    for (int k = 0; m->run && !m->ended && k < m->loops_n; k++) {
        MAP_FOREACH(it, struct part, p, &m->run->brokers[k].parts.map)
        {
            if (strcmp(p->topic, t->name) == 0) return p;
        }
    }
    return NULL;
}

uint64_t table_hash(struct slice bytes)
{
    return bytes.p ? hash_bytes(0, bytes.p, bytes.n) | 1 : 0;
}

/* ---- reading a replica ---- */
struct reading {
    struct batch_head head;
    struct entry entry;
    bool is_empty; /* compaction has left only its header */
};

/* Reads the batch at or after an offset. Returns false if a consumer would stop there. */
static bool batch_read(struct part *p, int64_t offset, enum part_isolation isolation, struct reading *out)
{
    uint8_t bytes[BATCH_BYTES_MAX];
    struct aborted_txns aborted = {0};
    struct log_range range;
    struct batch_head *h = &out->head;
    struct entry *e = &out->entry;
    const struct part_read read = {
        offset, isolation, 1, true, isolation == PART_READ_UNCOMMITTED ? NULL : &aborted, false};
    if (part_read(p, &read, &range) || !range.seg) return false;
    ssize_t n = os_pread(range.seg->os, range.seg->fd, bytes, sizeof bytes, range.pos);
    log_seg_put(range.seg);
    bool sound = n > 0 && !batch_head_parse(slice_of(bytes, (size_t)n), h) && batch_crc_ok(bytes, h->bytes);
    *e = (struct entry){.time_ms = h->max_time_ms, .producer_id = h->producer_id, .epoch = h->leader_epoch};
    for (size_t i = 0; sound && i < aborted.n; i++)
        e->aborted |=
            aborted.v[i].producer_id == h->producer_id && aborted.v[i].first_offset <= h->base_offset;
    aborted_txns_fini(&aborted);
    if (!sound) return false;

    struct record_iter it;
    struct record r;
    int32_t coordinator_epoch;
    int type;
    record_iter_init(&it, h, slice_of(bytes + BATCH_HEAD_BYTES, (size_t)h->bytes - BATCH_HEAD_BYTES));
    out->is_empty = !record_next(&it, &r);
    e->is_marker = h->attributes & BATCH_CONTROL;
    if (out->is_empty) return true;
    e->key = table_hash(r.key);
    e->value = table_hash(r.value);
    if (e->is_marker)
        e->aborted = !batch_control(bytes, h, &type, &coordinator_epoch) && type == CONTROL_ABORT;
    else if (h->attributes & BATCH_TRANSACTIONAL) e->marker = INT64_MAX;
    return true;
}

static void entries_learn(struct table *t, struct part *leader)
{
    struct reading r;
    while (t->entries_n < leader->high_watermark &&
           batch_read(leader, t->entries_n, PART_READ_UNCOMMITTED, &r)) {
        if (r.head.base_offset != t->entries_n || r.head.last_offset != t->entries_n) {
            world_fail("%s has committed a gap at offset %lld", t->name, (long long)t->entries_n);
            return;
        }
        ASSERT(t->entries_n < TABLE_RECORDS_MAX);
        for (struct entry *e = t->entries; r.entry.is_marker && e < t->entries + t->entries_n; e++) {
            if (e->marker != INT64_MAX || e->producer_id != r.entry.producer_id) continue;
            e->marker = t->entries_n;
            e->aborted = r.entry.aborted;
        }
        t->entries[t->entries_n++] = r.entry;
    }
}

/* ---- oracle 2 ---- */
#define DIFFERS(...) (snprintf(why, 200, __VA_ARGS__), false)

/* Checks what the indexes and the epochs say about one batch. */
static bool batch_agrees(const struct table *t, const struct part *p, const struct reading *r, char why[200])
{
    long long at = r->head.base_offset;
    const struct entry *e = &t->entries[at];
    if (log_epoch_of(p->log, at) != r->entry.epoch)
        return DIFFERS("offset %lld counts for epoch %d instead of %d", at, log_epoch_of(p->log, at),
                       r->entry.epoch);
    if (r->is_empty || e->is_marker || r->entry.key != e->key || r->entry.value != e->value) return true;
    if (r->entry.aborted != (e->aborted && e->marker < log_end_offset(p->log)))
        return DIFFERS("offset %lld counts as %s", at, r->entry.aborted ? "aborted" : "committed");
    return true;
}

static bool transactions_agree(const struct table *t, const struct part *p, char why[200])
{
    int64_t start = log_start_offset(p->log), end = log_end_offset(p->log);
    for (int64_t at = 0; at < end; at++) {
        const struct entry *e = &t->entries[at];
        const struct producer *x = e->marker ? producers_find(&p->producers, e->producer_id) : NULL;
        bool is_open = x && x->txn_first_offset >= 0;
        if (is_open ? e->marker < end : e->marker >= end && at >= start)
            return DIFFERS("the transaction of offset %lld counts as %s", (long long)at,
                           is_open ? "open" : "ended");
    }
    return true;
}

static bool start_agrees(const struct table *t, const struct copy *c, struct part *p, char why[200])
{
    int64_t end = log_end_offset(p->log), start = log_start_offset(p->log);
    if (!c->rewound && start < min_i64(c->start, end))
        return DIFFERS("it starts at offset %lld instead of %lld", (long long)start, (long long)c->start);
    if (!c->rewound && p->clean_offset > max_i64(c->clean, 0))
        return DIFFERS("it counts as compacted up to %lld instead of %lld", (long long)p->clean_offset,
                       (long long)c->clean);

    struct reading r;
    for (int64_t at = start; at < end; at = r.head.last_offset + 1) {
        if (!batch_read(p, at, PART_READ_REPLICA, &r))
            return DIFFERS("offset %lld cannot be read", (long long)at);
        if (r.head.base_offset >= t->entries_n || r.entry.epoch != t->entries[r.head.base_offset].epoch)
            return true; /* the rest was never committed */
        if (!batch_agrees(t, p, &r, why)) return false;
    }
    return end > t->entries_n || transactions_agree(t, p, why);
}

/* ---- oracle 3 ---- */
static int64_t deletable_below(const struct table *t)
{
    int64_t below = t->released;
    int64_t expired_ms =
        SIM_EPOCH_MS + world.wall_offset_ms + world.now_ns / SIM_MS + CLOCKS_DIFFER_MS - TABLE_RETENTION_MS;
    while (t->kind == TABLE_EXPIRING && below < t->entries_n && t->entries[below].time_ms <= expired_ms)
        below++;
    return below;
}

static bool name_ends_with(const char *name, const char *end)
{
    return strlen(name) >= strlen(end) && strcmp(name + strlen(name) - strlen(end), end) == 0;
}

static void segments_scan(const struct table *t, const struct inode *dir, bool *stored)
{
    for (const struct name *x = dir->names.v; x < dir->names.v + dir->names.n; x++) {
        struct slice left = slice_of(x->inode->data, (size_t)x->inode->size);
        struct batch_head h;
        for (; name_ends_with(x->name, ".log") && !batch_head_parse(left, &h);
             left = slice_of(left.p + h.bytes, left.n - (size_t)h.bytes))
            if (h.base_offset >= 0 && h.base_offset < t->entries_n)
                stored[h.base_offset] |= h.leader_epoch == t->entries[h.base_offset].epoch;
    }
}

/* Old files and unfinished copies count too. */
void table_check_files(struct table *t, const struct peer *n, bool excused)
{
    bool stored[TABLE_RECORDS_MAX] = {0}, *before = t->copies[n - cluster.nodes].stored;
    const struct names *roots = &n->machine->disk->root->names;
    if (t->kind == TABLE_COMPACTED) return;
    for (int i = 0; i < roots->n; i++) {
        const struct names *dirs = &roots->v[i].inode->names;
        for (const struct name *x = dirs->v; x < dirs->v + dirs->n; x++)
            if (strncmp(x->name, t->name, strlen(t->name)) == 0 && !name_ends_with(x->name, "-delete"))
                segments_scan(t, x->inode, stored);
    }

    for (int64_t at = deletable_below(t); !excused && at < t->entries_n; at++)
        if (before[at] && !stored[at])
            world_fail("node %d has removed offset %lld of %s without a reason", n->id, (long long)at,
                       t->name);
    memcpy(before, stored, sizeof stored);
}

void table_observe(struct table *t, struct peer *n)
{
    struct part *p = table_replica(t, n);
    struct copy *c = &t->copies[n - cluster.nodes];
    char why[200];
    if (!p) return;
    if (part_leads(p) || (c->led && c->life == n->machine->life)) entries_learn(t, p);
    c->led = part_leads(p); /* it can commit and resign in one turn */
    if (p->damaged_below && !c->harmed)
        world_fail("node %d takes its whole replica of %s for damaged", n->id, t->name);
    if (c->life && c->life != n->machine->life && !c->records_harmed && !p->damaged_below &&
        !start_agrees(t, c, p, why))
        world_fail("node %d has misjudged %s at its start: %s", n->id, t->name, why);
    if (part_decided_start(p) != c->start && part_decided_start(p) > deletable_below(t))
        world_fail("node %d has deleted %s below offset %lld without a reason", n->id, t->name,
                   (long long)part_decided_start(p));
    /* A batch with a wrong epoch looks like divergence, and the leader's word is a reason. */
    for (int64_t at = log_end_offset(p->log); p->damaged_below && at < min_i64(c->end, t->entries_n); at++)
        c->stored[at] = false;
    c->end = log_end_offset(p->log);
    c->life = n->machine->life;
    c->start = part_decided_start(p);
    /* A cleaning may end after the last turn that is observed. */
    c->clean = p->cleaning ? log_active_segment(p->log)->base_offset : p->clean_offset;
    c->rewound = false;
}

/* ---- oracle 1 ---- */
struct state {
    struct {
        uint64_t key, value;
    } v[TABLE_RECORDS_MAX];
    int n;
};

static void state_apply(struct state *s, const struct entry *e)
{
    int i = 0;
    if (e->is_marker || e->aborted) return;
    while (i < s->n && s->v[i].key != e->key) i++;
    s->n += i == s->n;
    s->v[i].key = e->key;
    s->v[i].value = e->value;
}

static uint64_t state_sum(const struct state *s)
{
    uint64_t sum = 0;
    for (int i = 0; i < s->n; i++) sum += s->v[i].value ? hash_u64(s->v[i].key ^ hash_u64(s->v[i].value)) : 0;
    return sum;
}

static bool time_agrees(const struct part *p, const struct reading *r, int64_t *newest_ms, char why[200])
{
    struct log_range found;
    if (r->entry.time_ms <= *newest_ms) return true;
    *newest_ms = r->entry.time_ms;
    int rc = log_find_time(p->log, *newest_ms, 0, &found);
    if (found.seg) log_seg_put(found.seg);
    return (!rc && found.next_offset == r->head.last_offset + 1) ||
           DIFFERS("a search by time misses offset %lld", (long long)r->head.base_offset);
}

static bool records_agree(const struct table *t, struct part *p, char why[200])
{
    static struct state wanted, found;
    int64_t start = log_start_offset(p->log), newest_ms = -1;
    if (part_fenced(p) || p->health != REPLICA_WHOLE) return DIFFERS("its repair has not finished");
    if (log_end_offset(p->log) != t->entries_n || start < t->deleted)
        return DIFFERS("it has the offsets %lld to %lld", (long long)start,
                       (long long)log_end_offset(p->log) - 1);

    struct reading r;
    wanted.n = found.n = 0;
    for (int64_t at = start; at < t->entries_n; at = r.head.last_offset + 1) {
        bool gaps = t->kind == TABLE_COMPACTED;
        if (!batch_read(p, at, PART_READ_COMMITTED, &r) ||
            r.head.base_offset >= (gaps ? t->entries_n : at + 1))
            return DIFFERS("a reader stops at offset %lld", (long long)at);
        if (!gaps && r.entry.epoch != t->entries[at].epoch)
            return DIFFERS("offset %lld has another epoch", (long long)at);
        if (!batch_agrees(t, p, &r, why) || !time_agrees(p, &r, &newest_ms, why)) return false;
        if (!r.is_empty) state_apply(&found, &r.entry);
    }
    for (int64_t at = start; at < t->entries_n; at++) state_apply(&wanted, &t->entries[at]);
    return state_sum(&found) == state_sum(&wanted) ||
           DIFFERS("its keys have other values than were committed");
}

bool table_agrees(const struct table *t, const struct peer *n, char why[200])
{
    char detail[200];
    struct part *p = table_replica(t, n);
    world.machine = n->machine;
    return !p || records_agree(t, p, detail) || DIFFERS("%s on node %d: %.150s", t->name, n->id, detail);
}
